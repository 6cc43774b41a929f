"""A service keeps its ten instances while queens and drones are killed, frozen and cut off, alone and several at once.

HIVE_TURMOIL_SECONDS=120 makes the test longer, and HIVE_TURMOIL_SEED repeats the faults that a failed test has printed."""

import collections
import os
import random
import re
import time

import pytest
from cluster import SLOWNESS, await_
from processes import is_alive, processes_with
from programs import alive, run, start_drone, verb

SECONDS = float(os.environ.get("HIVE_TURMOIL_SECONDS", 12 * SLOWNESS))
SEED = int(os.environ.get("HIVE_TURMOIL_SEED", random.randrange(1 << 32)))
INSTANCES = 10
# A drone that a busy machine loses is one more fault.
TIMERS = [f"--drone-heartbeat={100 * SLOWNESS}ms", f"--drone-suspect={400 * SLOWNESS}ms", f"--drone-lost={SLOWNESS}s"]


class Faults:
    """Injects one set of faults after another. Some are shorter than the time after which a drone is lost, some longer."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.dice = random.Random(SEED)
        self.count = collections.Counter()
        self.start = time.monotonic()

    def cut(self, faults):
        """Drops everything between nodes that are cut off and all others, and what mute ones send. Without any, heals the
        network."""
        cut, mute = ([node for node, how in faults if how == kind] for kind in ("cut", "mute"))
        for node in self.cluster.nodes:
            others = [other for other in self.cluster.nodes if other is not node]
            targets = [other for other in others if node in cut + mute or other in cut]
            rules = {"rules": [{"to": target.address, "cut": True} for target in targets]}
            assert node.call("PUT", "/faults", rules).status == 200

    def inject(self):
        leader = self.cluster.leader()
        victims = self.dice.sample(self.cluster.drones, self.dice.choice([0, 1, 1, 1, 2, 3]))
        if not victims or self.dice.random() < 0.5:
            victims.append(leader or self.cluster.queens[0])
        faults = [(node, self.dice.choice(["kill", "freeze", "cut", "mute"])) for node in victims]
        duration = self.dice.choice([0.3, 0.9, 1.5, 2.5]) * SLOWNESS
        print(f"{time.monotonic() - self.start:6.2f} s:", ", ".join(f"{how} {node.name}" for node, how in faults), f"for {duration} s")
        self.cut(faults)
        for node, how in faults:
            self.count[how] += 1
            {"kill": node.kill, "freeze": node.pause}.get(how, lambda: None)()
        time.sleep(duration)
        for node, how in faults:
            {"kill": node.start, "freeze": node.resume}.get(how, lambda: None)()
        for node, _ in faults:
            await_(node.is_up, f"{node} is up")
        self.cut([])
        time.sleep(self.dice.choice([0, 0.2, 1]) * SLOWNESS)


def instances(cluster, service):
    """{(task, attempt)} of the instances that should run, according to the queens."""
    tasks = cluster.request("GET", "/tasks").json()["tasks"]
    return sorted((task["id"], task["attempt"]) for task in tasks
                  if task.get("service") == service and task["state"] == "running")  # fmt: skip


def supervisors(cluster):
    """The same of the supervisors that are there."""
    found = []
    for pid in processes_with("HIVE_TEST", os.environ["HIVE_TEST"]):
        try:
            with open(f"/proc/{pid}/cmdline", encoding="utf-8") as file:
                words = file.read().split("\0")
        except OSError:
            continue
        if len(words) > 2 and words[1] == "supervise" and words[2].startswith(cluster.directory) and is_alive(pid):
            found.append(re.fullmatch(r".*/(task-\d+)\.(\d+)", words[2]).groups())
    return sorted((task, int(attempt)) for task, attempt in found)


def check_history(cluster, identity):
    """Every attempt but the present one has an end, and a reason for it."""
    task = cluster.task(identity)
    ends = {event["attempt"]: event for event in task["events"] if event["state"] not in ("assigned", "running")}
    first = task["events"][0]["attempt"]  # older events are dropped
    for attempt in range(first, task["attempt"]):
        assert ends[attempt]["detail"] and ends[attempt]["drone"], task["events"]
    if task["state"] != "pending":  # a busy machine can lose a drone at any time
        assert task["attempt"] not in ends, task["events"]


@pytest.mark.elections
def test_a_service_survives_all_kinds_of_faults(start_cluster):
    print(f"HIVE_TURMOIL_SEED={SEED} HIVE_TURMOIL_SECONDS={SECONDS}")
    cluster = start_cluster(queens=3, queen_options=[*TIMERS, "--enable-faults"])
    for _ in range(3):
        start_drone(cluster, "--capacity", "8", "--enable-faults")
    service, mark = run(cluster, "--name", "web", "--replicas", str(INSTANCES), "--", "sleep", "600")
    await_(lambda: len(instances(cluster, service)) == INSTANCES, "all instances run")
    faults = Faults(cluster)
    while time.monotonic() < faults.start + SECONDS:
        faults.inject()

    def state():
        return instances(cluster, service), supervisors(cluster), len(alive(mark))

    def is_repaired():
        wanted, running, programs = state()
        return len(wanted) == INSTANCES == programs and wanted == running

    try:
        await_(is_repaired, "exactly the instances of the service run")
    finally:
        print(f"{dict(faults.count)}; instances, supervisors, programs: {state()}")
    wanted = instances(cluster, service)
    for identity, _ in wanted:
        check_history(cluster, identity)
    assert verb(cluster, "stop", "web").returncode == 0
    await_(lambda: state() == ([], [], 0), "nothing of the service is left")
