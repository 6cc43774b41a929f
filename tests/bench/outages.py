"""Benchmark of failover beside etcd, with the same timeouts and the same client, for a killed and for a frozen leader.

The client polls the other nodes until one reports that it leads, and writes there. A write to a follower of etcd would be
forwarded to the old leader, and measure the client's timeout."""

import collections
import contextlib
import itertools
import random
import shutil
import signal
import tempfile
import time

import cluster as harness
from changes import describe
from contenders import VALUE, Etcd, Hive

ELECTION_MS = 150  # both systems choose a timeout between this and its double
HEARTBEAT_MS = 30  # etcd allows at most a fifth of the election timeout
FAULTS = {"killed": signal.SIGKILL, "frozen": signal.SIGSTOP}


class FailingHive(Hive):
    def __init__(self, directory):
        timers = ["--election-timeout", f"{ELECTION_MS}-{2 * ELECTION_MS}ms", "--heartbeat", f"{HEARTBEAT_MS}ms"]
        super().__init__("hive", harness.HIVE, directory, 1, None, timers)
        self.nodes = self.cluster.queens

    def process_of(self, node):
        return node.process

    def start(self, node):
        node.start()

    def is_leader(self, node):
        return node.health()["raft_state"] == "LEADER"

    def applied(self, node):
        return node.health()["log"]["applied"]

    def write(self, node, key):
        return node.call("PUT", harness.kv_path(key), VALUE).status in (200, 201)

    def has(self, _node, key):
        return self.cluster.get(key) == VALUE


class FailingEtcd(Etcd):
    def __init__(self, program, directory):
        timers = [f"--election-timeout={ELECTION_MS}", f"--heartbeat-interval={HEARTBEAT_MS}"]
        super().__init__(program, directory, 1, None, [*timers, "--pre-vote"])  # as Hive, and the default since etcd 3.5
        self.nodes = self.clients

    def process_of(self, node):
        return self.processes[node]

    def applied(self, node):
        return self.call(node, "maintenance/status", {}).get("raftAppliedIndex")

    def write(self, node, key):
        return "header" in self.call(node, "kv/put", {"key": self.encode(key.encode()), "value": self.encode(VALUE)})

    def has(self, node, key):
        return self.call(node, "kv/range", {"key": self.encode(key.encode())}).get("count") == "1"


def await_rest(system):
    """Returns the leader once there is only one, and all nodes have applied the same entries."""

    def leader_at_rest():
        is_level = len({system.applied(node) for node in system.nodes}) == 1
        leaders = [node for node in system.nodes if system.is_leader(node)]
        return leaders[0] if is_level and len(leaders) == 1 else None

    return harness.await_(leader_at_rest, f"{system.name} is at rest")


def outage_ms(system, fault, key):
    """From the signal to the first write that another leader acknowledges."""
    await_rest(system)
    time.sleep(random.uniform(0.5, 0.6))  # links are up again, and the fault falls anywhere between two heartbeats
    leader = await_rest(system)
    process, others = system.process_of(leader), [node for node in system.nodes if node != leader]
    started = time.monotonic()
    process.send_signal(fault)
    try:
        while not any(system.is_leader(node) and system.write(node, key) for node in others):
            assert time.monotonic() - started < harness.PATIENCE_S, f"{system.name} has elected no leader"
            time.sleep(0.001)
        elapsed_ms = (time.monotonic() - started) * 1000
    finally:
        process.send_signal(signal.SIGCONT)
    if fault == signal.SIGKILL:
        process.wait()
        system.start(leader)
    harness.await_(lambda: system.has(await_rest(system), key), f"{system.name} has kept the acknowledged write")
    return elapsed_ms


def start_systems(options, directory):
    yield FailingHive(tempfile.mkdtemp(dir=directory))
    if shutil.which(options.etcd):
        yield FailingEtcd(options.etcd, tempfile.mkdtemp(dir=directory))
    else:
        print(f"({options.etcd} is not installed: nothing to compare with; on Debian: apt-get install etcd-server)")


def outage(options, directory):
    print(f"outage: 3 nodes, election timeout {ELECTION_MS}-{2 * ELECTION_MS} ms, heartbeats every {HEARTBEAT_MS} ms;"
          f" from the leader's fault to the next acknowledged write, {options.kills} times each")
    times, systems = collections.defaultdict(list), []
    with contextlib.ExitStack() as stack:
        for system in start_systems(options, directory):
            stack.callback(system.stop)
            systems.append(system)
        for fault, number, system in itertools.product(FAULTS, range(options.kills), systems):
            times[fault, system.name].append(outage_ms(system, FAULTS[fault], f"{fault}-{number}"))
    for (fault, name), values in times.items():
        print(f"  {fault}  {name:12} {describe(values, 'ms')}")
