"""Machines on a network of namespaces, each with a host name and a home directory, on which a test types commands."""

import contextlib
import os
import pathlib
import select
import shutil
import signal
import subprocess

from cluster import HIVE, PATIENCE_S, await_
from processes import is_alive


class Machine:
    """A host of a network with a home directory of its own."""

    def __init__(self, host, directory):
        self.host, self.directory = host, directory
        directory.mkdir()
        self.environment = {name: value for name, value in os.environ.items() if name == "HIVE_TEST" or not name.startswith("HIVE_")}
        self.environment["XDG_STATE_HOME"] = str(directory)
        self.nodes = 0

    def hive(self, *words, program=HIVE):
        return subprocess.run([*self.host.enter, program, *words], env=self.environment, capture_output=True, text=True,
                              timeout=PATIENCE_S, check=False)  # fmt: skip

    def do(self, *words):
        """The output of a command that must succeed."""
        result = self.hive(*words)
        assert result.returncode == 0, (result.stderr, result.stdout, words)
        return result.stdout

    def start(self, *words, stdout=subprocess.DEVNULL, program=HIVE):
        """Starts a node, and returns its process and log."""
        self.nodes += 1
        log = self.directory / f"log{self.nodes}"
        named = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', self.host.name]
        with open(log, "wb") as file:
            process = subprocess.Popen([*self.host.enter, *named, program, *words], env=self.environment, stderr=file,
                                       stdout=stdout, stdin=subprocess.DEVNULL)  # fmt: skip
        return process, log

    def _processes(self):
        """All that were started on this host, and their descendants."""
        own, found = os.fstat(self.host.namespace).st_ino, []
        for path in pathlib.Path("/proc").glob("[0-9]*/ns/net"):
            with contextlib.suppress(OSError):
                if path.stat().st_ino == own:
                    found.append(int(path.parts[2]))
        return found

    def power_off(self):
        """An imitation: no packet leaves the host any more, and its processes are killed. Unsynced files are kept."""
        killed = set()

        def kill_all():
            pids = self._processes()
            killed.update(pids)
            for number in signal.SIGSTOP, signal.SIGKILL:  # so that none sees the end of another
                for pid in pids:
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, number)
            return not pids and not any(map(is_alive, killed))  # one that has left the host can still hold ports and locks

        self.host.run("ip link set eth0 down")
        await_(kill_all, f"nothing runs on {self.host.name}")

    def power_on(self, number=None):
        """With a number, it gets another address."""
        self.host.run("ip link set eth0 up")
        if number:
            self.host.change_ip(number)

    def erase(self):
        shutil.rmtree(self.directory / "hive")


def parse_commands(printed):
    """The words after `hive` in the commands for a queen and a drone."""
    return [line.split()[1:] for line in printed.splitlines() if line.startswith("  hive ")]


def commands(machine, *words):
    return parse_commands(await_(lambda: machine.hive("token", *words).stdout, "there are tokens"))


def read_commands(terminal):
    """What the first queen prints on its terminal."""
    shown = ""
    while "hive-drone-" not in shown or not shown.endswith("\n"):
        assert select.select([terminal], [], [], PATIENCE_S)[0], "the commands for other machines are missing"
        shown += os.read(terminal, 4096).decode()
    return shown
