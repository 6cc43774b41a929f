"""Services stay up through updates, drains and upgrades, and jobs through the silence of their drone."""

import itertools
import os
import signal
import sys

import pytest
from cluster import HIVE, Cluster, await_, call
from programs import alive, await_program, run, start_drone, verb
from releases import V1_0
from virtual_clock import VirtualClock

# Records when it begins and ceases to accept requests.
SERVER = """import http.server, os, signal, sys, time
def record(change):
    with open(sys.argv[2], "a") as events:
        events.write(change + "\\n")
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(os.environ["VERSION"].encode())
if os.environ["VERSION"] == "broken":
    sys.exit(3)
time.sleep(0.5)
server = http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
signal.signal(signal.SIGTERM, lambda *_: (record("-1"), os._exit(0)))
record("+1")
server.serve_forever()
"""


def succeed(cluster, *arguments):
    result = verb(cluster, *arguments)
    assert result.returncode == 0, result


class Web:
    def __init__(self, cluster, replicas, check=("--check-http", "/")):
        self.cluster, self.replicas = cluster, replicas
        self.events = os.path.join(cluster.directory, "events")
        program = [sys.executable, "-S", "-c", SERVER, "$PORT_http", self.events]
        succeed(cluster, "run", "-w", "--name=web", f"--replicas={replicas}", "--env=VERSION=1", *check, "--", *program)

    def instances(self):
        tasks = self.cluster.request("GET", "/tasks?unfinished=1").json()["tasks"]
        return [task for task in tasks if task.get("service") and task["name"] == "web"]

    def await_version(self, version):
        def versions():
            ports = [(task.get("ports") or {}).get("http") for task in self.instances()]
            return [port and call(f"127.0.0.1:{port}", "GET", "/", token=None).body for port in ports]

        await_(lambda: versions() == [version] * self.replicas, f"all instances answer {version}")

    def serving(self):
        """How many instances have accepted requests after each change, from when all first did."""
        with open(self.events, encoding="utf-8") as events:
            return list(itertools.accumulate(map(int, events)))[self.replicas - 1:]


def start_with_drones(start_cluster, count, queens=1, **options):
    cluster = start_cluster(queens=queens, **options)
    for _ in range(count):
        start_drone(cluster)
    return cluster


def test_an_update_of_one_instance_leaves_no_moment_without_one(start_cluster):
    web = Web(start_with_drones(start_cluster, 1), 1)
    succeed(web.cluster, "update", "--wait", "web", "--env=VERSION=2")
    web.await_version(b"2")
    assert web.serving() == [1, 2, 1]


@pytest.mark.parametrize("replicas", [1, 3])
def test_a_broken_update_fails_and_the_old_instances_serve_on(start_cluster, replicas):
    web = Web(start_with_drones(start_cluster, 2), replicas)
    result = verb(web.cluster, "update", "--wait", "web", "--env=VERSION=broken")
    assert result.returncode == 1 and b"exit code 3" in result.stderr, result
    web.await_version(b"1")
    assert web.serving() == [replicas]


def test_a_broken_update_that_stops_first_returns_to_all_instances_by_itself(start_cluster):
    web = Web(start_with_drones(start_cluster, 2), 3)
    assert verb(web.cluster, "update", "--wait", "web", "--order=stop-first", "--env=VERSION=broken").returncode == 1
    web.await_version(b"1")
    assert web.serving() == [3, 2, 3]


@pytest.mark.slow
def test_draining_one_drone_and_then_the_other_keeps_all_instances(start_cluster):
    cluster = start_with_drones(start_cluster, 2)
    web = Web(cluster, 2)
    for drone, other in itertools.permutations(cluster.drones):
        succeed(cluster, "drain", "--undo", other.address)
        succeed(cluster, "drain", "--wait", "--timeout=1m", drone.address)
        assert [task["drone"] for task in web.instances()] == [other.address] * 2
    web.await_version(b"1")
    assert min(web.serving()) == 2


@pytest.mark.parametrize("leave, come_back", [("pause", "resume"), ("kill", "start")])
def test_jobs_run_once_and_count_although_their_drone_was_lost_for_a_while(start_cluster, tmp_path, leave, come_back):
    cluster = start_with_drones(start_cluster, 1)
    jobs = {}
    for name, options in {"early": [], "late": [], "unready": ["--check", "false"]}.items():
        script = f"echo {name}; until test -e {tmp_path}/{name}; do sleep 0.1; done; exit 7"
        jobs[name] = run(cluster, *options, "--", "sh", "-c", script)
    await_(lambda: all(cluster.task(identity)["started"] for identity, _ in jobs.values()), "all have started")
    start_drone(cluster)
    getattr(cluster.drones[0], leave)()
    await_(lambda: all(cluster.task(identity)["unreachable"] for identity, _ in jobs.values()), "the drone is lost")
    await_(lambda: b"is on a drone that does not answer, like 2 more" in verb(cluster, "status").stdout, "the status warns")
    (tmp_path / "early").touch()
    await_(lambda: not alive(jobs["early"][1]), "one has ended meanwhile")
    getattr(cluster.drones[0], come_back)()
    for name, (identity, _) in jobs.items():
        (tmp_path / name).touch()
        task = cluster.await_task(identity, "failed")
        assert (task["attempt"], task["exit_code"]) == (1, 7)
        assert verb(cluster, "logs", identity).stdout.decode() == f"{name}\n"
    await_(lambda: b"tasks-unreachable" not in verb(cluster, "status").stdout, "the warning is gone")


def test_programs_that_nothing_replaces_outlive_their_drone_for_minutes(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    clock = VirtualClock(tmp_path, "hive")
    cluster.environment = {**cluster.environment, **clock.environment}
    drone = start_drone(cluster)
    options = ["--replicas=1", "--restart=always", "--lost-after=1m", "--lost-after=3m"]
    *kept, early, late = [run(cluster, option, "sleep", "600")[1] for option in options]
    await_(lambda: cluster.await_leader().health()["tasks"]["running"] == len(options), "all run")
    pids = [alive(mark) for mark in kept]
    drone.kill()
    for mark in (early, late):
        clock.skip(110)
        await_(lambda mark=mark: not alive(mark), "the one whose time is over has ended")
    assert [alive(mark) for mark in kept] == pids
    clock.skip(110)
    await_(lambda: not any(map(alive, kept)), "they have ended after five minutes")


def test_an_instance_that_crashes_while_the_queens_are_down_is_restarted_and_reported(start_cluster):
    cluster = start_with_drones(start_cluster, 1)
    _, mark = run(cluster, "--replicas", "1", "--port", "db", "sleep", "600")
    [before] = await_(lambda: cluster.request("GET", "/tasks?state=running").json()["tasks"], "it runs")
    [old] = alive(mark)
    cluster.queens[0].kill()
    os.kill(old, signal.SIGKILL)
    new = await_(lambda: set(alive(mark)) - {old}, "the drone has restarted it")
    cluster.queens[0].start()
    await_(lambda: cluster.task(before["id"])["restarts"] == 1, "the leader knows")
    after = cluster.await_task(before["id"], "running")
    assert (after["attempt"], after["ports"], set(alive(mark))) == (1, before["ports"], new)


@pytest.mark.slow
@pytest.mark.parametrize("first", ["queens", "drones"])
def test_programs_keep_running_through_an_upgrade_from_1_0(start_cluster, first):
    options = {"queen_options": ["--drone-lost", "1m"], "drone_options": ["--on-exit", "keep"]}
    cluster = start_with_drones(start_cluster, 1, queens=3, program=V1_0.program(), **options)
    web = Web(cluster, 1, check=())
    web.await_version(b"1")
    job = run(cluster, "sleep", "600")
    pids = await_program(cluster, *job)
    for node in cluster.nodes if first == "queens" else reversed(cluster.nodes):
        assert node.terminate() == 0
        node.program = HIVE
        node.start()
        await_(node.is_up, "it is back")
        cluster.await_drones()
        assert verb(cluster, "run", "--wait", "--check", "true", "echo", "mixed").stdout == b"mixed\n"
    assert (web.serving(), alive(job[1])) == ([1], pids)
    succeed(cluster, "stop", "--wait", job[0])
    assert cluster.task(job[0])["attempt"] == 1 and not alive(job[1])
    update = ["update", "web", "--env=VERSION=2", "--check-tcp"]
    await_(lambda: verb(cluster, *update).returncode == 0, "the cluster has the new format")
    web.await_version(b"2")
    assert web.serving() == [1, 2, 1]


@pytest.mark.slow
def test_a_new_leader_updates_a_service_while_the_other_queens_have_version_1_0(start_cluster):
    calm = Cluster.calm_timers()
    cluster = start_with_drones(start_cluster, 1, queens=3, program=V1_0.program(), queen_options=calm)
    web = Web(cluster, 2, check=())
    new = cluster.followers()[0]
    new.program = HIVE
    new.restart()
    cluster.await_caught_up(new)
    await_(lambda: verb(cluster, "members", "transfer", new.address) and cluster.leader() is new, "it leads")
    assert verb(cluster, "update", "web", "--check-tcp").returncode != 0
    assert verb(cluster, "data", "abandon", "web.1").returncode != 0
    succeed(cluster, "update", "--wait", "web", "--env=VERSION=2")
    new.kill()
    web.await_version(b"2")
    assert min(web.serving()) >= 1
