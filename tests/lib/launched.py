"""The launcher for tests: a single one and its output, several in one state directory, and whole clusters."""

import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import uuid

from cluster import BUILD, HIVE, PATIENCE_S, SLOWNESS, Cluster, await_, call, has_settled
from processes import free_ports, is_alive, pause_between_requests
from terminal import run_hivetop

LAUNCHER = os.path.join(BUILD, "bin", "launcher")
READY = r"ready in \d+ ms: leader q\d+, term \d+, \d+ drones?"
ELECTION = f"{150 * SLOWNESS}-{300 * SLOWNESS}ms"
CALM_ELECTION = Cluster.calm_timers()[1]
MAX_NODES = 8  # of each role, with those that a test adds

# Runs as a node that ignores SIGTERM.
STUBBORN = f"""#!{sys.executable}
import signal
signal.signal(signal.SIGTERM, signal.SIG_IGN)
print("stubborn", flush=True)
while True:
    signal.pause()
"""


def await_settled(said):
    """The launcher reports a cluster as ready once all queens know a leader, which may not have committed anything yet."""

    def leads_and_has_settled(address):
        health = call(address, "GET", "/healthz", token=None).json()
        return health["raft_state"] == "LEADER" and has_settled(health)

    await_(lambda: any(map(leads_and_has_settled, re.findall(r"queen +http://(\S+)", said))), "all queens have the whole log")


class Launcher:
    """A launcher and its output. `program` is a launcher beside other programs."""

    def __init__(self, state, *arguments, program=LAUNCHER, terminal=None, prepare=None):
        self.state = state
        self.lines = []
        self.process = subprocess.Popen(
            [program, *arguments],
            stdin=terminal if terminal is not None else subprocess.PIPE,
            stdout=terminal if terminal is not None else subprocess.PIPE,
            stderr=terminal if terminal is not None else subprocess.STDOUT,
            env=state.environment,
            start_new_session=terminal is not None,
            preexec_fn=prepare,
        )
        if terminal is None:
            self.reader = threading.Thread(target=self._read, daemon=True)
            self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            self.lines.append(line.decode())

    @property
    def text(self):
        return "".join(self.lines)

    def await_text(self, pattern, seconds=None):
        try:
            return await_(lambda: re.search(pattern, self.text), f"the launcher says '{pattern}'", seconds)
        except AssertionError as error:
            raise AssertionError(f"{error}; it said:\n{self.text}") from None

    def await_ready(self):
        self.await_text(READY)
        return self

    def signal(self, number):
        self.process.send_signal(number)

    def await_end(self):
        """Its exit status."""
        status = self.process.wait(PATIENCE_S)
        self.reader.join(PATIENCE_S)
        return status

    def end(self):
        self.signal(signal.SIGINT)
        return self.await_end()


class State:
    """A state directory for one test, and the launchers that use it. Its path is short, because that of a Unix socket has
    room for 107 bytes."""

    def __init__(self, election=CALM_ELECTION):
        self.election = election
        self.home = tempfile.mkdtemp(prefix="hive-")
        self.directory = os.path.join(self.home, "hive")
        self.environment = {**os.environ, "XDG_STATE_HOME": self.home}
        self.environment.pop("HIVE_TOKEN", None)
        self.launchers = []

    def with_own_ports(self, arguments):
        """The launcher does not reserve the ports of a cluster that is stopped, or of a node that runs another program than
        hive. The launchers of other tests could take the default ones in the meantime."""
        exists = "--name" in arguments and os.path.exists(self.path(arguments[arguments.index("--name") + 1]))
        if exists or "--port-queens" in arguments:
            return arguments
        return (*arguments, "--port-queens", str(free_ports(MAX_NODES)), "--port-drones", str(free_ports(MAX_NODES)))

    def start(self, *arguments, **options):
        if "--hive" in arguments or "--name" in arguments:
            arguments = self.with_own_ports(arguments)
        self.launchers.append(Launcher(self, *arguments, **options))
        return self.launchers[-1]

    def cluster(self, queens=3, drones=0, *arguments, **options):
        """Starts a cluster, and returns its launcher when the cluster is ready."""
        if queens > 1 and not any(word.startswith(("--election-timeout", "--slow", "--system", "--replica")) for word in arguments):
            arguments = ("--election-timeout", self.election, *arguments)
        arguments = self.with_own_ports(("--queens", str(queens), "--drones", str(drones), *arguments))
        launcher = self.start(*arguments, **options).await_ready()
        # Other programs may report no log, and one under load does not rest.
        if queens > 1 and not any(word.startswith(("--hive", "--system", "--replica", "--load")) for word in arguments):
            await_settled(launcher.text)
        return launcher

    def refused(self, *arguments, status=1):
        """The error message of a launcher that must not start."""
        result = self.run(*arguments)
        assert result.returncode == status, result
        return result.stderr

    def run(self, *arguments, program=LAUNCHER, timeout_s=PATIENCE_S):
        return subprocess.run(
            [program, *arguments],
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=timeout_s,
            check=False,
        )

    def order(self, *arguments, status=0, timeout_s=PATIENCE_S):
        result = self.run(*arguments, timeout_s=timeout_s)
        assert result.returncode == status, result
        return result.stdout + result.stderr

    def path(self, cluster, *parts):
        return os.path.join(self.directory, cluster, *parts)

    def ledger(self, cluster="hive-a"):
        result = self.run("status", "--json", "--cluster", cluster)
        ledger = json.loads(result.stdout)
        assert result.returncode == (0 if ledger["running"] else 3), result
        return ledger

    def node(self, name, cluster="hive-a"):
        return next(node for node in self.ledger(cluster)["nodes"] if node["name"] == name)

    def await_stubborn(self, *nodes, cluster="hive-a"):
        """Waits until these nodes, which run STUBBORN, ignore SIGTERM, and the cluster file has their pids."""
        for node in nodes:
            log = self.path(cluster, "logs", f"{node}.log")
            await_(lambda: "stubborn" in open(log, encoding="utf-8").read(), f"{node} runs")
            await_(lambda: self.node(node, cluster)["pid"], f"the cluster file has the pid of {node}")

    def pids(self, cluster="hive-a"):
        return [node["pid"] for node in self.ledger(cluster)["nodes"] if node["pid"]]

    def clusters(self):
        return sorted(name for name in os.listdir(self.directory) if not name.startswith("."))

    def processes(self):
        """The command lines of all processes that name this directory or write to it, by pid."""
        found = {}
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open(f"/proc/{pid}/cmdline", "rb") as file:
                    words = file.read()
                output = os.readlink(f"/proc/{pid}/fd/1")
            except (FileNotFoundError, ProcessLookupError, PermissionError):
                continue
            if self.home.encode() in words or output.startswith(self.home):
                found[int(pid)] = words
        return found

    def end_background(self):
        """Stops clusters whose launchers are not children of the test."""
        for cluster in json.loads(self.run("ps", "--json").stdout):
            pid = cluster.get("launcher_pid")
            if cluster["state"] == "running":
                os.kill(pid, signal.SIGTERM)
            await_(lambda: not pid or not is_alive(pid), "a launcher has ended")  # noqa: B023

    def program_beside(self, **scripts):
        """A copy of the launcher, in a directory with the real hive and these scripts."""
        directory = tempfile.mkdtemp(dir=self.home)
        shutil.copy(LAUNCHER, directory)
        os.symlink(HIVE, os.path.join(directory, "hive"))
        for name, text in scripts.items():
            self.script(text, os.path.join(directory, name))
        return os.path.join(directory, "launcher")

    def script(self, text, path=None):
        path = path or os.path.join(self.home, f"script-{len(os.listdir(self.home))}")
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(path, 0o755)
        return path

    def close(self):
        for launcher in self.launchers:
            if launcher.process.poll() is None:
                launcher.process.kill()
                launcher.process.wait()
        # The children of a killed launcher, such as ssh, may still remove or write their own files.
        await_(lambda: shutil.rmtree(self.home, ignore_errors=True) or not os.path.exists(self.home), "the directory is gone")


def control(state, method, path, body=None, cluster="hive-a", headers=None):
    """Sends a request over the control socket. Returns (status, JSON)."""
    connection = http.client.HTTPConnection("launcher")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.settimeout(PATIENCE_S)
    connection.sock.connect(state.path(cluster, "control.sock"))
    connection.request(method, path, body=body if body is None or isinstance(body, str) else json.dumps(body), headers=headers or {})
    response = connection.getresponse()
    answer = json.loads(response.read())
    connection.close()
    return response.status, answer


class Local:
    """A cluster of the launcher, for tests of hivetop. q1 has won the first election, so the screens are the same in each run."""

    def __init__(self, directory, queens=3, drones=2, election=CALM_ELECTION):
        self.environment = dict(os.environ, XDG_STATE_HOME=str(directory / "state"))
        self.environment.pop("HIVE_CONNECT", None)
        port = free_ports(queens + drones)
        command = [LAUNCHER, "--queens", str(queens), "--drones", str(drones), "--port-queens", str(port), "--port-drones",
                   str(port + queens), "--election-timeout", election, "--heartbeat", f"{40 * SLOWNESS}ms"]
        # A transfer of the leadership would be faster, but some runs would then show its term and its events.
        while "leader q1, term 1," not in self._start(command, directory / "launcher.log"):
            self.stop(at_once=True)
        await_settled(self.said())

    def _start(self, command, log):
        """Returns the line which says that the cluster is ready."""
        self.log = open(log, "w+", encoding="utf-8")  # noqa: SIM115
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log, env=self.environment)
        try:
            return await_(lambda: re.search(READY, self.said()), "the cluster is ready")[0]
        except AssertionError:
            self.stop()
            raise

    def said(self):
        with open(self.log.name, encoding="utf-8") as file:
            return file.read()

    def nodes(self):
        path = os.path.join(self.environment["XDG_STATE_HOME"], "hive", "hive-a", "cluster.json")
        with open(path, encoding="utf-8") as file:
            return {node["name"]: node for node in json.load(file)["nodes"]}

    def request(self, method, path, body=None):
        """The body of the leader's answer. A write is applied once, also during an election."""
        with open(os.path.join(self.environment["XDG_STATE_HOME"], "hive", "hive-a", "token"), encoding="ascii") as file:
            headers = {"Authorization": f"Bearer {file.read().strip()}"}
        if method != "GET":
            headers["Idempotency-Key"] = uuid.uuid4().hex
        if isinstance(body, dict):
            body, headers["Content-Type"] = json.dumps(body), "application/json"

        def attempt():
            for address in (node["address"] for name, node in self.nodes().items() if name.startswith("q")):
                with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE_S)) as connection:
                    connection.request(method, path, body, headers)
                    answer = connection.getresponse()
                    if answer.status not in (307, 503, 504):
                        return answer.status, answer.read()
            return None

        status, data = await_(attempt, "a leader answers")
        assert status // 100 == 2, data
        return data

    def signal(self, name, number):
        os.kill(self.nodes()[name]["pid"], number)

    def launcher(self, *arguments):
        subprocess.run([LAUNCHER, *arguments], env=self.environment, check=True, timeout=PATIENCE_S,
                       stdout=subprocess.DEVNULL)  # fmt: skip

    def hivetop(self, *arguments, **options):
        return run_hivetop(*arguments, environment=self.environment, **options)

    def stop(self, at_once=False):
        self.process.send_signal(signal.SIGINT)
        if at_once:
            await_(lambda: self.process.poll() is not None or "kills them at once" in self.said(), "the launcher is stopping")
            pause_between_requests()
            self.process.send_signal(signal.SIGINT)
        try:
            self.process.wait(PATIENCE_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.log.close()
