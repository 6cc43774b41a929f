"""Processes, from /proc, and free ports for tests."""

import contextlib
import os
import random
import signal
import socket
import time


def state_of(pid):
    """The state letter from /proc; "X" if there is no such process. One whose main thread has ended before the others looks like
    a zombie, but still runs."""
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
            fields = file.read().rsplit(")", 1)[1].split()
    except (FileNotFoundError, ProcessLookupError):
        return "X"
    state, threads = fields[0], int(fields[17])
    return "R" if state == "Z" and threads > 1 else state


def is_alive(pid):
    """True if the process exists and is not a zombie."""
    return state_of(pid) not in "ZX"


def is_stopped(pid):
    return state_of(pid) == "T"


def name_of(pid):
    """The name under which the process was started, or "" if it has ended. Its executable can have another name, as with uutils."""
    try:
        with open(f"/proc/{pid}/comm", encoding="utf-8") as file:
            return file.read().strip()
    except (FileNotFoundError, ProcessLookupError):
        return ""


def has_signal(pid, mask, number):
    """`mask`: a line of /proc/PID/status, such as SigBlk (blocked), SigCgt (handled) or ShdPnd (pending)."""
    with open(f"/proc/{pid}/status", encoding="utf-8") as status:
        bits = next(line.split()[1] for line in status if line.startswith(f"{mask}:"))
    return bool(int(bits, 16) >> (number - 1) & 1)


def pause_between_requests():
    """Waits as `kill; sleep 0.2; kill` does, since Hive takes signals within 150 ms for one request to stop. Call it once the first
    signal has been received."""
    time.sleep(0.2)


def processes_with(name, value):
    """The pids of all other processes that were started with this environment variable. Unlike the parent, group and
    session, the environment stays the same when a process becomes a daemon."""
    setting, found = f"{name}={value}".encode(), []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/environ", "rb") as file:
                if setting in file.read().split(b"\0") and int(pid) != os.getpid():
                    found.append(int(pid))
        except OSError:  # the process has ended, or belongs to another user
            pass
    return found


def kill_processes_with(name, value):
    """Kills all of them, with the processes that they start in the meantime, and waits for their end. Returns the command
    lines."""
    killed = {}
    while True:
        pids = [pid for pid in processes_with(name, value) if is_alive(pid)]
        if not pids:
            return list(killed.values())
        for pid in pids:
            with contextlib.suppress(OSError):
                with open(f"/proc/{pid}/cmdline", encoding="utf-8", errors="replace") as file:
                    killed.setdefault(pid, file.read().replace("\0", " ").strip())
                os.kill(pid, signal.SIGKILL)
        time.sleep(0.01)


_reserved_ports = {}


def reserve_port(port):
    """True if no process listens on the port, and no other test has reserved it. A reservation is a socket in the
    abstract namespace. It is visible to the tests of other checkouts, and ends with the test or its process."""
    if port in _reserved_ports:
        return False
    reservation = socket.socket(socket.AF_UNIX)
    try:
        reservation.bind(f"\0hive-test-port-{port}")
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", port))
    except OSError:
        reservation.close()
        return False
    _reserved_ports[port] = reservation
    return True


@contextlib.contextmanager
def releasing_ports():
    """Ends the reservations that are made within it. Each takes a descriptor, and select() accepts only the first 1,024."""
    before = set(_reserved_ports)
    yield
    for port in set(_reserved_ports) - before:
        _reserved_ports.pop(port).close()


def free_ports(count):
    """The first of `count` consecutive free ports. They are below the kernel's range for outgoing connections, so they
    are still free when a node restarts."""
    while True:
        first = random.randrange(11000, 30000 - count)
        if all(reserve_port(port) for port in range(first, first + count)):
            return first


def listener(port):
    """A socket that listens on this port of 127.0.0.1."""
    taken = socket.socket()
    taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    taken.bind(("127.0.0.1", port))
    taken.listen()
    return taken
