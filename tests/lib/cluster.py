"""Real clusters for the system tests: queens and drones as processes of $HIVE_BUILD/bin/hive on loopback.

    with Cluster(directory, queens=3, drones=2) as cluster:
        leader = cluster.await_leader()
        cluster.put("a", b"1")
        leader.kill()
        cluster.await_leader(other_than=leader)

Tests wait for conditions, not for fixed times. Timeouts are long, so that tests get slower on a busy machine, but do not
fail.
"""

import base64
import http.client
import itertools
import json
import os
import random
import re
import signal
import ssl
import subprocess
import time
import urllib.parse

from processes import free_ports, has_signal
from wrong_clock import wrong_clock

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.abspath(os.environ.get("HIVE_BUILD", os.path.join(ROOT, "build")))
VARIANT = os.path.relpath(BUILD, os.path.join(ROOT, "build")).replace(".", "")
HIVE = os.path.join(BUILD, "bin", "hive")

# Sanitizers slow nodes down several times, so the nodes' timers and the timeouts of the tests are longer.
SLOWNESS = {"asan": 3, "tsan": 5}.get(os.path.basename(BUILD), 1)
PATIENCE_S = 30 * SLOWNESS
TOKEN = "0123456789abcdef0123456789abcdef"


def await_(condition, what, seconds=None):
    """Calls `condition` until its result is true, and returns that. A refused connection counts as false. The pauses
    between the calls get longer, to leave the processors to the nodes."""
    start = time.monotonic()
    deadline = start + (seconds or PATIENCE_S)
    last = None
    while True:
        try:
            last = condition()
            if last:
                return last
        except (OSError, http.client.HTTPException) as error:
            last = error
        if time.monotonic() > deadline:
            raise AssertionError(f"waited in vain until {what}; last seen: {last!r}")
        time.sleep(min(max(0.01, (time.monotonic() - start) / 20), 0.1))


def free_port():
    return free_ports(1)


class Answer:
    """An HTTP answer of a node."""

    def __init__(self, status, headers, body, address):
        self.status = status
        self.headers = {name.lower(): value for name, value in headers}
        self.body = body
        self.address = address

    def json(self):
        return json.loads(self.body)

    @property
    def problem(self):
        """The last part of the problem's type, if the answer is a valid problem document."""
        if self.headers.get("content-type", "").split(";")[0] != "application/problem+json":
            return None
        problem = self.json()
        if problem["status"] != self.status or not problem["title"] or not problem["detail"]:
            return None
        return problem["type"].rsplit("/", 1)[-1]

    @property
    def etag(self):
        return self.headers.get("etag")

    def __repr__(self):
        return f"<{self.status} from {self.address}: {self.body[:300]!r}>"


class Unknown(Exception):
    """A write was sent, and its outcome is unknown."""


def connect(address, authority, timeout=None):
    """`authority`: the file with the CA of a cluster that uses TLS, or None."""
    host, port = address.rsplit(":", 1)
    if not authority:
        return http.client.HTTPConnection(host, int(port), timeout=timeout or PATIENCE_S)
    context = ssl.create_default_context(cafile=authority)
    return http.client.HTTPSConnection(host, int(port), timeout=timeout or PATIENCE_S, context=context)


def call(address, method, path, body=None, headers=None, token=TOKEN, timeout=None, authority=None):
    """Sends an HTTP request to `address`. A body that is not bytes is sent as JSON."""
    headers = dict(headers or {})
    if body is not None and not isinstance(body, bytes):
        body = json.dumps(body).encode()
        headers.setdefault("Content-Type", "application/json")
    if token:
        headers.setdefault("Authorization", f"Bearer {token}")
    connection = connect(address, authority, timeout)
    try:
        connection.request(method, path, body=body, headers=headers)
        response = connection.getresponse()
        return Answer(response.status, response.getheaders(), response.read(), address)
    finally:
        connection.close()


def kv_path(key):
    return "/kv/" + urllib.parse.quote(key, safe="/")


class Node:
    """A queen or drone. Its standard output and error are appended to files over all its runs."""

    def __init__(self, name, role, address, arguments, directory, environment, program=HIVE):
        self.name = name
        self.role = role
        self.address = address
        self.arguments = arguments
        self.log_path = os.path.join(directory, name + ".log")
        self.out_path = os.path.join(directory, name + ".out")
        self.environment = environment
        self.descriptors = None  # limit on file descriptors that the node cannot raise
        self.control_group = None  # the directory of a cgroup in which it is started
        self.program = program
        self.authority = None  # the file with its CA, if it uses TLS
        self.host = None  # where it runs, if not on this one; see hosts.py
        self.wrapper = []  # a command that runs it
        self.process = None
        self.is_paused = False

    def __repr__(self):
        return f"<{self.name} {self.address}>"

    def start(self):
        assert not self.is_running()
        # No preexec_fn: with it, Python forks itself for each node, which takes longer than the
        # node's own start.
        limit = ["prlimit", f"--nofile={self.descriptors}"] if self.descriptors else []
        if self.control_group:
            limit += ["sh", "-c", 'echo $$ > "$0/cgroup.procs"; exec "$@"', self.control_group]
        if self.host:
            limit += self.host.enter
        limit += self.wrapper
        with open(self.log_path, "ab") as log, open(self.out_path, "ab") as out:
            self.process = subprocess.Popen(
                [*limit, self.program, *self.arguments],
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=log,
                env=self.environment,
            )
        self.is_paused = False

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def _signal(self, number):
        assert self.is_running(), f"{self} has ended: {self.log_tail()}"
        self.process.send_signal(number)

    def pause(self):
        """Sends SIGSTOP, and waits until all threads have stopped, which takes a moment on a busy machine."""
        self._signal(signal.SIGSTOP)
        await_(lambda: self._thread_states() == {"T"}, f"{self} has stopped")
        self.is_paused = True

    def _thread_states(self):
        tasks = f"/proc/{self.process.pid}/task"
        states = set()
        for task in os.listdir(tasks):
            with open(f"{tasks}/{task}/stat", encoding="utf-8") as stat:
                states.add(stat.read().rpartition(")")[2].split()[0])
        return states

    def handles_sigterm(self):
        """False in the first moments of a node, when the signal still ends it at once."""
        return has_signal(self.process.pid, "SigCgt", signal.SIGTERM)

    def resume(self):
        self._signal(signal.SIGCONT)
        self.is_paused = False

    def kill(self):
        """Sends SIGKILL, and waits until the process has ended."""
        self._signal(signal.SIGKILL)
        self.process.wait(PATIENCE_S)

    def terminate(self, number=signal.SIGTERM):
        """Sends SIGTERM, and returns the exit status."""
        self._signal(number)
        return self.process.wait(PATIENCE_S)

    def restart(self):
        if self.is_running():
            self.kill()
        self.start()

    def call(self, method, path, body=None, **options):
        return call(self.address, method, path, body, authority=self.authority, **options)

    def health(self, timeout=None):
        answer = self.call("GET", "/healthz", token=None, timeout=timeout)
        assert answer.status == 200, answer
        return answer.json()

    def is_up(self):
        answer = self.call("GET", "/healthz", token=None)
        return answer.status == 200 and answer.json()["pid"] == self.process.pid

    def is_leading(self):
        """False also if it does not say so at once."""
        try:
            return self.health(timeout=0.5).get("raft_state") == "LEADER"
        except (OSError, http.client.HTTPException, AssertionError):
            return False

    def log_text(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return log.read()

    def log_tail(self, lines=40):
        return "\n".join(self.log_text().splitlines()[-lines:])

    def printed(self):
        """The lines that it has written to standard output."""
        with open(self.out_path, encoding="utf-8") as out:
            return out.read().splitlines()


def has_heard(leader, drones):
    """True if these drones are healthy and have answered a heartbeat, so that the leader knows what they offer."""
    known = leader.health()["drones"]
    return {drone.address for drone in drones} <= {a for a, d in known.items() if d["state"] == "healthy" and d["last_seen_ms"] > 0}


def has_applied_its_log(health):
    """True if this leader has applied an entry of its term. Releases before 1.4.0 do not show that."""
    if not health["log"].get("terms"):
        return True
    term, first = map(int, re.match(r"(\d+):(\d+)", health["log"]["terms"]).groups())
    return term == health["term"] and health["log"]["applied"] >= first


def has_settled(health):
    """True if all queens have the whole log of this leader, and that is committed. Only then has a new cluster recorded its state
    format, which takes an entry and counts as a change of the members."""
    return {health["log"]["commit"], *(peer.get("match") for peer in health["peers"])} == {health["log"]["last"]}


class Cluster:
    """Queens q1… and drones d1…, started together. As a context manager, stops them all at the end, and checks their exit
    statuses and logs."""

    def __init__(self, directory, queens=3, drones=0, token=TOKEN, queen_options=(), drone_options=(), clocks=(),
                 descriptors=None, hosts=(), program=HIVE, authority=None):
        """`clocks`: the error of each queen's wall clock in seconds. `descriptors`: each node's limit on file
        descriptors. `hosts`: where the first queens and drones run, instead of on loopback (hosts.py). `program`: the hive
        that these nodes run first. `authority`: the file with their CA, if they use TLS; the options must give them
        certificates."""
        self.authority = authority
        self.directory = str(directory)
        self.token = token
        self.environment = {**os.environ, "HIVE_TOKEN": token or "", "XDG_STATE_HOME": os.path.join(self.directory, "state")}
        if not token:
            del self.environment["HIVE_TOKEN"]
        self.queen_options = [*self.timers(), *queen_options]
        self.drone_options = list(drone_options)
        os.makedirs(self.directory, exist_ok=True)
        self.hosts, self.program = hosts, program
        addresses = [self._address(i, 8080) for i in range(queens)]
        self.queens = [self._queen(i, addresses) for i in range(queens)]
        for queen, seconds in zip(self.queens, clocks):
            queen.environment = {**self.environment, **wrong_clock(self.directory, seconds)}
        self.drones = []
        for node, host in itertools.zip_longest(self.queens, hosts[:queens]):
            node.host = host
            node.descriptors = descriptors
            node.start()
        for _ in range(drones):
            self.add_drone()

    def _address(self, index, port):
        return f"{self.hosts[index].ip}:{port}" if index < len(self.hosts) else f"127.0.0.1:{free_port()}"

    @staticmethod
    def timers():
        """The default timers, except with a sanitizer."""
        if SLOWNESS == 1:
            return []
        return ["--election-timeout", f"{150 * SLOWNESS}-{300 * SLOWNESS}ms", "--heartbeat", f"{40 * SLOWNESS}ms"]

    @staticmethod
    def calm_timers():
        """Longer timers, so that a busy machine causes no election. They delay neither the first one, nor that after the end
        of a leader's process."""
        return ["--election-timeout", f"{600 * SLOWNESS}-{1200 * SLOWNESS}ms", "--heartbeat", f"{50 * SLOWNESS}ms"]

    def _node(self, *arguments):
        node = Node(*arguments, self.program)
        node.authority = self.authority
        return node

    def _queen(self, index, addresses):
        name = f"q{index + 1}"
        others = [a for a in addresses if a != addresses[index]]
        arguments = ["--queen", "--listen", addresses[index], "--data-dir", os.path.join(self.directory, name)]
        arguments += self.queen_options + (["--queen-list", *others] if others else [])
        return self._node(name, "queen", addresses[index], arguments, self.directory, self.environment)

    def add_drone(self, *options, wrapper=(), program=None):
        index = len(self.drones)
        name, address = f"d{index + 1}", self._address(index, 5001)
        arguments = [part for queen in self.queens for part in ("--queen-host", queen.address)]
        arguments += ["--listen", address, *self.drone_options, *options]
        node = self._node(name, "drone", address, arguments, self.directory, self.environment)
        node.host = self.hosts[index] if index < len(self.hosts) else None
        node.wrapper += wrapper
        node.program = program or node.program
        self.drones.append(node)
        node.start()
        return node

    def add_hollow(self, count, *options):
        """One process that plays `count` drones, with consecutive ports. It has an address of 127/8 for itself, as so many
        ports are seldom free on 127.0.0.1."""
        name = f"d{len(self.drones) + 1}"
        address = f"127.{random.randint(1, 254)}.{random.randint(1, 254)}.{random.randint(1, 254)}:10000"
        arguments = [part for queen in self.queens for part in ("--queen-host", queen.address)]
        arguments += ["--listen", address, "--hollow", str(count), *self.drone_options, *options]
        node = self._node(name, "drone", address, arguments, self.directory, self.environment)
        self.drones.append(node)
        node.start()
        return node

    def add_queen(self, *options):
        """A queen that is not a member yet. `options` say how it joins (--join, --standby)."""
        name = f"q{len(self.queens) + 1}"
        while any(queen.name == name for queen in self.queens):
            name += "x"
        address = f"127.0.0.1:{free_port()}"
        arguments = ["--queen", "--listen", address, "--data-dir", os.path.join(self.directory, name)]
        node = self._node(name, "queen", address, [*arguments, *self.queen_options, *options], self.directory, self.environment)
        self.queens.append(node)
        node.start()
        return node

    @property
    def nodes(self):
        return self.queens + self.drones

    def node_at(self, address):
        return next(node for node in self.nodes if node.address == address)

    def live_queens(self):
        return [queen for queen in self.queens if queen.is_running() and not queen.is_paused]

    # ---- who leads ----

    def leader(self, other_than=None):
        """The leader of the highest term, if a majority follows it and it has applied its log; else None."""
        healths = {}
        for queen in self.live_queens():
            try:
                healths[queen] = queen.health(timeout=2 * SLOWNESS)
            except (OSError, http.client.HTTPException):
                pass
        leaders = [q for q, h in healths.items() if h["raft_state"] == "LEADER" and q is not other_than]
        if not leaders:
            return None
        leader = max(leaders, key=lambda q: healths[q]["term"])
        agreeing = [
            h for h in healths.values() if h["leader"] == leader.address and h["term"] == healths[leader]["term"]
        ]
        is_ready = healths[leader]["status"] == "READY" and has_applied_its_log(healths[leader])
        return leader if len(agreeing) > len(self.queens) // 2 and is_ready else None

    def await_leader(self, other_than=None):
        return await_(lambda: self.leader(other_than), "a majority of queens follows one leader")

    def await_ready(self):
        """Waits until all queens follow one leader and have its log, and it has heard from all drones; or until a node has ended."""

        def is_ready():
            if not all(node.is_running() for node in self.nodes):
                return True
            leader = self.leader()
            return (leader and all(queen.health()["leader"] == leader.address for queen in self.queens)
                    and has_heard(leader, self.drones) and has_settled(leader.health()))

        if self.queens:
            await_(is_ready, "all nodes are ready")
        return self

    def followers(self):
        leader = self.await_leader()
        return [queen for queen in self.live_queens() if queen is not leader]

    def await_caught_up(self, node):
        """Waits until `node` has applied everything that the leader has committed now."""
        commit = self.await_leader().health()["log"]["commit"]
        await_(lambda: node.health()["log"]["applied"] >= commit, f"{node} has applied entry {commit}")

    def await_drones(self, *nodes):
        """Waits until these drones (or all) are healthy, according to the leader."""
        wanted = nodes or self.drones
        await_(lambda: has_heard(self.await_leader(), wanted), f"{wanted} are healthy drones")

    # ---- calls that find the leader ----

    def request(self, method, path, body=None, headers=None, via=None, timeout=None):
        """Sends a request, first to `via`, or to any queen. Follows redirects, and retries if there is no leader. Raises
        Unknown if the answer to a write was lost, took longer than `timeout`, or is "unknown-outcome"."""
        deadline = time.monotonic() + PATIENCE_S
        target, problem = via.address if via else None, "no queen is alive"
        while time.monotonic() < deadline:
            queens = self.live_queens()
            if not target and not queens:
                time.sleep(0.01)
                continue
            target = target or random.choice(queens).address
            try:
                answer = call(target, method, path, body, headers=headers, token=self.token, timeout=timeout,
                              authority=self.authority)
            except ConnectionRefusedError as error:
                target, problem = None, error
                time.sleep(0.01)
                continue
            except (OSError, http.client.HTTPException) as error:
                if method != "GET":
                    raise Unknown(f"{method} {path} to {target}: {error!r}") from error
                target, problem = None, error
                continue
            target = None
            if answer.status == 307:
                location = urllib.parse.urlsplit(answer.headers["location"])
                assert urllib.parse.urlunsplit(("", "", location.path, location.query, "")) == path, answer.headers
                target = location.netloc
            elif answer.status == 503:
                assert "retry-after" in answer.headers, answer
                problem = answer
                time.sleep(0.01)
            elif answer.status == 409 and answer.problem in ("too-early", "change-pending"):  # the members cannot change yet
                problem = answer
                time.sleep(0.01)
            elif answer.status == 504:
                raise Unknown(f"{method} {path}: {answer}")
            else:
                return answer
        raise AssertionError(f"no leader for {method} {path} in time; last: {problem!r}")

    def put(self, key, value, headers=None, via=None):
        return self.request("PUT", kv_path(key), value, headers, via=via)

    def fill(self, entries):
        """Writes many (key, value) over one connection, which is much faster."""
        headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        connection = connect(self.await_leader().address, self.authority)
        for key, value in entries:
            connection.request("PUT", kv_path(key), body=value, headers=headers)
            answer = connection.getresponse()
            body = answer.read()
            assert answer.status in (200, 201), body
        connection.close()

    def get(self, key, via=None):
        """The value, or None if the key does not exist."""
        answer = self.request("GET", kv_path(key), via=via)
        assert answer.status in (200, 404), answer
        return answer.body if answer.status == 200 else None

    def delete(self, key, headers=None):
        return self.request("DELETE", kv_path(key), headers=headers)

    def list(self, **query):
        path = "/kv" + ("?" + urllib.parse.urlencode(query) if query else "")
        answer = self.request("GET", path)
        assert answer.status == 200, answer
        return answer.json()

    def entries(self, prefix="", queen=None):
        """All entries of all pages. `queen`: as this queen has them, up to date or stale."""
        found, after = [], ""
        while after is not None:
            query = {"prefix": prefix, "limit": 1000, "after": after}
            if queen:
                query["consistency"] = "stale"
                page = queen.call("GET", "/kv?" + urllib.parse.urlencode(query)).json()
            else:
                page = self.list(**query)
            found += page["entries"]
            after = page["next"]
        return found

    def submit(self, text, name=None):
        """The new task's id."""
        body = {"text": text} | ({"name": name} if name else {})
        answer = self.request("POST", "/submit_task", body)
        assert answer.status == 200 and answer.json()["result"] == "OK", answer
        return answer.json()["id"]

    def task(self, identity):
        answer = self.request("GET", f"/tasks/{identity}")
        assert answer.status == 200, answer
        return answer.json()

    def await_task(self, identity, state="succeeded"):
        last = {}

        def task_in_state():
            last.update(self.task(identity))
            return last if last["state"] == state else None

        try:
            return await_(task_in_state, f"{identity} has {state}")
        except AssertionError as error:
            raise AssertionError(f"{error}: {last}") from None

    # ---- the end ----

    def stop(self):
        """Stops all nodes. Returns true if all that were running have stopped cleanly and in time."""
        running = [node for node in self.nodes if node.is_running()]
        starting = [node for node in running if not node.handles_sigterm()]
        for node in running:
            if node.is_paused:
                node.resume()
        groups = [running]
        if len(queens := self.live_queens()) > 1:  # drones and the leader would wait for queens that are stopping, too
            leaders = [queen for queen in queens if queen.is_leading()]
            groups = [[node for node in running if node not in queens], [queen for queen in queens if queen not in leaders], leaders]
        for group in groups:
            for node in group:
                node.process.terminate()
            for node in group:
                try:
                    node.process.wait(PATIENCE_S)
                except subprocess.TimeoutExpired:
                    node.kill()
        return all(node.process.returncode in ((0, -signal.SIGTERM) if node in starting else (0,)) for node in running)

    def complaints(self):
        """Lines in the nodes' logs that must never occur: sanitizer reports and failed assertions."""
        marks = ("Sanitizer", "runtime error:", "Assertion `")
        return [
            f"{node.name}: {line}"
            for node in self.nodes
            if os.path.exists(node.log_path)
            for line in node.log_text().splitlines()
            if any(mark in line for mark in marks)
        ]

    def __enter__(self):
        return self

    def __exit__(self, kind, value, traceback):
        clean = self.stop()
        complaints = self.complaints()
        assert not complaints, complaints
        if kind is None:
            statuses = {node.name: node.process.returncode for node in self.nodes if node.process}
            assert clean, f"a node did not end cleanly with SIGTERM: {statuses}"


def decode_entry(entry):
    """(key, value) of an entry of a listing, as bytes."""
    return decode_field(entry, "key"), decode_field(entry, "value")


def decode_field(data, name):
    """The bytes of a field that may be in base64."""
    return base64.b64decode(data[name]) if data.get(name + "_encoding") == "base64" else data[name].encode()


def hive(*arguments, environment=None, stdin=b"", timeout=None):
    """Runs `hive` and waits until it has ended."""
    return subprocess.run(
        [HIVE, *arguments],
        input=stdin,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env=environment,
        timeout=timeout or PATIENCE_S,
        check=False,
    )
