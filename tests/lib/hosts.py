"""Hosts on one machine: network namespaces with an address each, on one switch. The packets between them can be dropped.

The thread that makes a Network is moved to a further host, whose packets are never dropped. So whatever it calls and starts from
there on reaches all hosts. Nothing has a name outside, and everything is gone once the processes in it have ended.
"""

import contextlib
import ctypes
import os
import socket
import subprocess
import threading

import pytest

CLONE_NEWNET = 0x40000000
SUBNET = "10.0.0"

_libc = ctypes.CDLL(None, use_errno=True)
needs_hosts = pytest.mark.needs("root", "ip", "tc", "nft")


def _check(result):
    if result:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def _current_namespace():
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


class Host:
    """`name` is also that of its port at the switch."""

    def __init__(self, name, number):
        self.name, self.ip = name, f"{SUBNET}.{number}"
        _check(_libc.unshare(CLONE_NEWNET))
        self.namespace = _current_namespace()

    @property
    def enter(self):
        """The beginning of a command line: the program runs on this host."""
        return ["nsenter", f"--net=/proc/{os.getpid()}/fd/{self.namespace}", "--"]

    def run(self, *words):
        subprocess.run([*self.enter, *" ".join(words).split()], check=True, capture_output=True)

    def change_ip(self, number):
        """It gets another address, as from DHCP."""
        self.run("ip address flush dev eth0")
        self.ip = f"{SUBNET}.{number}"
        self.run(f"ip address add {self.ip}/24 dev eth0")


class Capture:
    """The packets at a port of the switch, from now until `stop`, which returns them."""

    def __init__(self, port):
        self._socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.ntohs(3))  # all protocols
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16 << 20)
        self._socket.bind((port, 0))
        self._socket.settimeout(0.1)
        self._is_over = False
        self._packets = []
        self._thread = threading.Thread(target=self._record, daemon=True)
        self._thread.start()

    def _record(self):
        while not self._is_over:
            try:
                self._packets.append(self._socket.recv(65536))
            except TimeoutError:
                pass
            except OSError:  # the host is gone
                return

    def stop(self):
        self._is_over = True
        self._thread.join()
        self._socket.close()
        return b"".join(self._packets)


class Network:
    def __init__(self, count):
        self.home = _current_namespace()
        self.hosts = []
        self.namespaces = [self.home]
        try:
            self.switch = self._add("switch", 0)
            self.switch.run("ip link add name switch type bridge")
            self.switch.run("ip link set switch up")
            self.hosts = [self._connect(f"h{number}", number) for number in range(1, count + 1)]
            self._connect("admin", 100)  # where this thread remains
            self.switch.run("nft add table bridge faults")
            self.switch.run("nft add chain bridge faults links { type filter hook forward priority 0 ; }")
        except BaseException:
            self.close()
            raise

    def _add(self, name, number):
        host = Host(name, number)
        self.namespaces.append(host.namespace)
        return host

    def _connect(self, name, number):
        host = self._add(name, number)
        self.switch.run(f"ip link add {name} type veth peer name eth0 netns /proc/{os.getpid()}/fd/{host.namespace}")
        self.switch.run(f"ip link set {name} master switch up")
        host.run(f"ip address add {host.ip}/24 dev eth0")
        host.run("ip link set lo up")
        host.run("ip link set eth0 up")
        return host

    def close(self):
        """Moves this thread back. No more nodes can be started on the hosts."""
        _check(_libc.setns(self.home, CLONE_NEWNET))
        while self.namespaces:
            os.close(self.namespaces.pop())

    def capture(self, host):
        """Records all packets to and from this host."""
        _check(_libc.setns(self.switch.namespace, CLONE_NEWNET))
        try:
            return Capture(host.name)
        finally:
            _check(_libc.setns(self.namespaces[-1], CLONE_NEWNET))

    def _drop(self, *rule):
        self.switch.run("nft add rule bridge faults links", *rule, "drop")

    def cut(self, host):
        """Separates this host from the others."""
        others = "{" + ",".join(other.name for other in self.hosts if other is not host) + "}"
        self._drop(f"iifname {host.name} oifname {others}")
        self._drop(f"iifname {others} oifname {host.name}")

    def block_connections(self, client, server):
        """Like a firewall that allows them in the other direction only."""
        self._drop(f"iifname {client.name} oifname {server.name} tcp flags & (syn | ack) == syn")

    def lose(self, percent):
        """Drops that many of the packets between hosts."""
        self._drop(f"iifname != admin oifname != admin numgen random mod 100 < {percent}")

    def delay(self, milliseconds):
        """Delays all packets to the hosts. Raises CalledProcessError if the kernel cannot do that."""
        for host in self.hosts:
            self.switch.run(f"tc qdisc add dev {host.name} root netem delay {milliseconds}ms")

    def heal(self):
        self.switch.run("nft flush chain bridge faults links")


def open_network(count):
    """A Network for `with`. Skips the test if there can be none."""
    try:
        return contextlib.closing(Network(count))
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"there can be no network namespaces here: {error}")


def as_process_1():
    """The words before a command that run it as in a container. Skips the test if that is impossible."""
    words = ["unshare", "--pid", "--kill-child", "--mount-proc"]
    if subprocess.run([*words, "true"], capture_output=True, check=False).returncode:
        pytest.skip("no pid namespace can be made here")
    return words
