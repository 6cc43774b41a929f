"""Hosts for ssh: an sshd each, on an address of 127/8, with keys and a configuration of their own.

    with SshHosts(directory, 3) as hosts:      # or those of a network, see hosts.py
        subprocess.run(["ssh", "-F", hosts.configuration, "h1", "true"])
"""

import contextlib
import os
import random
import shutil
import signal
import subprocess

from cluster import await_
from needs import path_of
from processes import free_ports, is_alive, processes_with

SSHD = path_of("sshd")


def _sshd_below(parent):
    """The pids of the processes of sshd below this one. How many of them serve a connection depends on version and user."""
    children = subprocess.run(["pgrep", "--parent", str(parent), "^sshd"], capture_output=True, check=False).stdout
    return [pid for child in map(int, children.split()) for pid in [child, *_sshd_below(child)]]


class SshHosts:
    def __init__(self, directory, count=3, network=None):
        self.directory = str(directory)
        self.configuration = os.path.join(self.directory, "client")
        self.state = os.path.join(self.directory, "state")  # of all hosts
        prefix = f"127.{random.randint(1, 254)}.{random.randint(1, 254)}"
        self.names = [f"h{number}" for number in range(1, count + 1)]
        self.ips = [host.ip for host in network.hosts] if network else [f"{prefix}.{n}" for n in range(1, count + 1)]
        self.network = network
        self.port = free_ports(1)
        self.servers = {}

    def __enter__(self):
        os.makedirs(self.directory, exist_ok=True)
        if os.geteuid() == 0:
            os.makedirs("/run/sshd", mode=0o755, exist_ok=True)  # sshd demands it; the package's service makes it, too
        for key in ("host", "user"):
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self._path(key)], check=True)
        shutil.copy(self._path("user.pub"), self._path("authorized"))
        with open(self.configuration, "w", encoding="utf-8") as file:
            for name, ip in zip(self.names, self.ips):
                print(f"Host {name}\n HostName {ip}", file=file)
            print(f"Host *\n Port {self.port}\n IdentityFile {self._path('user')}\n IdentitiesOnly yes\n"
                  f" UserKnownHostsFile {self._path('known')}\n StrictHostKeyChecking accept-new\n LogLevel error", file=file)
        for name in self.names:
            self.start(name)
        return self

    def _path(self, name):
        return os.path.join(self.directory, name)

    def start(self, name):
        index = self.names.index(name)
        ip, enter = self.ips[index], self.network.hosts[index].enter if self.network else []
        variables = f"XDG_STATE_HOME={self.state} HIVE_TEST={os.environ['HIVE_TEST']} HIVE_TEST_HOST={self._path(name)}"
        variables += f" HOME={self.directory}"  # the user's .bashrc may be slow, and must not be killed halfway
        options = {"ListenAddress": f"{ip}:{self.port}", "HostKey": self._path("host"), "PidFile": "none", "UsePAM": "no",
                   "AuthorizedKeysFile": self._path("authorized"), "StrictModes": "no", "SetEnv": variables,
                   "PermitRootLogin": "yes",
                   # The shells of some people print something at each start.
                   "ForceCommand": 'echo "welcome, hive-user"; eval "$SSH_ORIGINAL_COMMAND"'}  # fmt: skip
        arguments = [f"-o{key}={value}" for key, value in options.items()]
        log = open(self._path(f"{name}.log"), "wb")  # noqa: SIM115: emptied, as it is read below
        self.servers[name] = subprocess.Popen([*enter, SSHD, "-D", "-e", "-f", "/dev/null", *arguments], stderr=log)
        log.close()
        await_(lambda: b"Server listening" in open(self._path(f"{name}.log"), "rb").read(), f"sshd of {name} listens")

    def disconnect(self, name):
        """No new connections, and an end of those that exist, as if the network had gone."""
        server = self.servers.pop(name)
        sessions = _sshd_below(server.pid)
        server.kill()
        server.wait()
        for pid in sessions:
            with contextlib.suppress(ProcessLookupError):  # a session that was ending
                os.kill(pid, signal.SIGKILL)

    def processes(self, name):
        return [pid for pid in processes_with("HIVE_TEST_HOST", self._path(name)) if is_alive(pid)]

    def describe(self, name):
        """The command lines of the processes that are left."""
        lines = []
        for pid in self.processes(name):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", encoding="utf-8") as file:
                lines.append(f"{pid}: {file.read().replace(chr(0), ' ')[:300]}")
        return "\n".join(lines)

    def files(self):
        return [os.path.join(place, file) for place, _, files in os.walk(self.state) for file in files]

    def __exit__(self, *_):
        for name in list(self.servers):
            self.disconnect(name)  # a session on a network that was cut would last for hours
        for name in self.names:  # the hosts shut down, or keepers would wait for a day
            for pid in self.processes(name):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGTERM)
