"""Helpers for tests that run programs on drones. Every program has its own environment variable, by which the tests find
its processes."""

import itertools
import json
import os
import shutil
import subprocess

from cluster import SLOWNESS, TOKEN, await_, has_heard, hive
from hosts import as_process_1
from processes import is_alive, processes_with
from stoppable import stoppable

# The leader hears from its drones often, but a busy machine does not cost it one.
ATTENTIVE = ["--drone-heartbeat", f"{200 * SLOWNESS}ms", "--drone-suspect", f"{4 * SLOWNESS}s", "--drone-lost", f"{5 * SLOWNESS}s"]
# For tests that wait for the loss of a drone.
IMPATIENT = ["--drone-heartbeat", f"{200 * SLOWNESS}ms", "--drone-suspect", f"{SLOWNESS}s", "--drone-lost", f"{2 * SLOWNESS}s"]

STUBBORN = "trap '' TERM; setsid sh -c \"trap '' TERM; while :; do sleep 1; done\" & while :; do sleep 1; done"
SLOW_END = stoppable("echo ready", "sleep 0.7")

_marks = itertools.count(1)


def start_drone(cluster, *options, wait=True):
    """A drone that runs programs. Returns when the leader has heard from it, or it has ended."""
    directory = os.path.join(cluster.directory, f"data{len(cluster.drones) + 1}")
    drone = cluster.add_drone("--allow", "exec", "--data-dir", directory, "--register-interval", "200ms", *options)
    if wait:
        await_(lambda: not drone.is_running() or has_heard(cluster.await_leader(), [drone]), f"{drone} is a healthy drone")
    return drone


def verb(cluster, name, *arguments):
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_") or k == "HIVE_TEST"}
    connect = "--connect=" + ",".join(queen.address for queen in cluster.queens)
    return hive(name, connect, *arguments, environment={**clean, "HIVE_TOKEN": TOKEN})


def run(cluster, *arguments):
    """Submits a program. Returns the task's id, and the environment variable of its processes."""
    mark = f"{os.getpid()}-{next(_marks)}"
    result = verb(cluster, "run", "--env", f"MARK={mark}", *arguments)
    assert (result.returncode, result.stderr) == (0, b"")
    return result.stdout.decode().strip(), mark


def run_to_end(cluster):
    identity, _ = run(cluster, "true")
    cluster.await_task(identity)
    return identity


def alive(mark):
    return [pid for pid in processes_with("MARK", mark) if is_alive(pid)]


def remove_control_group(path):
    """A process that was killed leaves its group a little later than it stops being alive."""
    await_(lambda: not os.path.isdir(path) or not os.rmdir(path), f"{path} is empty")


def remove_while_in_use(path):
    """A node may create or rename a file in the directory meanwhile."""
    await_(lambda: shutil.rmtree(path, ignore_errors=True) or not os.path.exists(path), f"{path} is removed")


def await_program(cluster, identity, mark, count=1):
    cluster.await_task(identity, "running")
    return await_(lambda: len(pids := alive(mark)) >= count and pids, f"{count} processes of {identity} run")


def instances_of(cluster, service):
    tasks = cluster.request("GET", "/tasks").json()["tasks"]
    return [task for task in tasks if task.get("service") == service and task["state"] == "running"]


def supervisor(cluster, identity):
    """The process that started the program, and the directory of the task."""
    directory = os.path.join(cluster.directory, "data1", "tasks", f"{identity}.1")
    with open(os.path.join(directory, "status"), encoding="utf-8") as status:
        return json.load(status)["supervisor"], directory


def children(pid):
    listed = subprocess.run(["ps", "--ppid", str(pid), "-o", "pid="], capture_output=True, check=False)
    return [int(word) for word in listed.stdout.split()]


def restart_as_process_1(drone, *wrapper):
    """Returns the pid which that process has outside of its container."""
    drone.kill()
    drone.wrapper = [*as_process_1(), *wrapper]
    drone.start()
    await_(lambda: drone.call("GET", "/healthz").status == 200, "it runs in the container")
    [first] = children(drone.process.pid)
    return first


def start_stubborn(cluster, *options, count=1):
    """Starts a task or a service. Returns when `count` programs survive SIGTERM, and the leader knows that they run."""
    identity, mark = run(cluster, *options, "--", *stoppable("echo ready", "exec sleep 600"))

    def running():
        tasks = instances_of(cluster, identity) or [cluster.task(identity)]
        return [task for task in tasks if task["state"] == "running" and "replicas" not in task]

    for task in await_(lambda: len(tasks := running()) == count and tasks, f"{count} programs run"):
        await_handler(cluster, task["id"])
    await_(lambda: len(alive(mark)) == count, "only the programs are left")
    return identity, mark


def await_handler(cluster, identity):
    """Waits until a program has printed that it handles SIGTERM, and the leader knows that it runs."""
    cluster.await_task(identity, "running")
    await_(lambda: verb(cluster, "logs", identity).stdout == b"ready\n", f"{identity} handles SIGTERM")


def start_with_drone(start_cluster, queen=ATTENTIVE, drone=()):
    """One queen, and one drone that runs programs, with these options."""
    made = start_cluster(queens=1, queen_options=queen)
    start_drone(made, *drone)
    return made
