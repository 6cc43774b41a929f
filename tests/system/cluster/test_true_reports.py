"""Failed schedules, lost drones, missing leaders and memory are reported as they are."""

import json
import re
import sys
import time

from cluster import await_
from hosts import SUBNET, needs_hosts, open_network
from programs import run, start_drone, verb
from terminal import run_hivetop

MIB = 1024 * 1024


def warnings(node):
    return {warning["type"]: warning["detail"] for warning in node.health()["warnings"]}


def await_frame(queen, pattern):
    def shows():
        frame = run_hivetop("--once", "--connect", queen.address).stdout.decode()
        return re.search(pattern, " ".join(frame.split()))

    await_(shows, f"hivetop shows {pattern}")


def restart_from_snapshot(cluster):
    queen = cluster.await_leader()
    assert queen.call("GET", "/snapshot").status == 200
    queen.restart()
    cluster.get("anything")


def test_a_schedule_reports_its_failures_and_its_last_success(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    queen, disk = cluster.await_leader(), tmp_path / "disk"
    start_drone(cluster)
    cluster.await_drones()
    verb(cluster, "run", "--name=backup", "--schedule=0 0 29 2 *", "--", "test", "-e", str(disk)).check_returncode()

    def back_up(state):
        cluster.await_task(verb(cluster, "restart", "backup").stdout.decode().strip(), state)

    def figures():
        text = queen.call("GET", "/metrics").body.decode()
        names = "failed_runs", "last_success_timestamp_seconds"
        return [float(re.search(rf'hive_schedule_{name}{{schedule="backup",.*}} (.*)', text)[1]) for name in names]

    for _ in range(4):
        back_up("failed")
    assert figures() == [4, 0]
    await_frame(queen, "DEGRADED.*backup has failed in its last run [(]4 in a row[)]")

    disk.touch()
    before = time.time()
    back_up("succeeded")
    after = time.time()
    await_(lambda: "tasks-run-failed" not in warnings(queen), "the warning has ended")

    disk.unlink()
    back_up("failed")
    restart_from_snapshot(cluster)
    failed_runs, last_success = figures()
    assert failed_runs == 1 and before - 1 < last_success < after + 1
    await_(lambda: warnings(queen).get("tasks-run-failed") == "backup has failed in its last run", "it warns again")


def test_a_lost_drone_is_listed_until_it_returns(start_cluster):
    timers = ["--drone-heartbeat=50ms", "--drone-suspect=300ms", "--drone-lost=1s"]
    cluster = start_cluster(queens=1, drones=1, queen_options=timers)
    (queen,), (drone,) = cluster.queens, cluster.drones
    cluster.await_drones()
    drone.kill()
    await_(lambda: not queen.health()["drones"], "the drone is removed")
    restart_from_snapshot(cluster)
    assert re.search(rf"{drone.address} +lost ", verb(cluster, "status").stdout.decode())
    status = json.loads(verb(cluster, "status", "--json").stdout)
    assert not status["drones"] and [lost["address"] for lost in status["lost_drones"]] == [drone.address]
    await_frame(queen, "DEGRADED.*1 drone is lost")
    drone.start()
    await_(lambda: not queen.health()["lost_drones"], "it has returned")


def test_only_a_drone_that_is_lost_can_be_forgotten(start_cluster):
    cluster = start_cluster(queens=1, drones=1)
    (queen,), (drone,) = cluster.queens, cluster.drones
    cluster.await_drones()
    assert verb(cluster, "drones", "--forget", drone.address).returncode == 5
    assert cluster.request("DELETE", f"/drones/{drone.address}/loss").status == 404
    drone.kill()
    (lost,) = await_(lambda: queen.health()["lost_drones"], "it is lost")
    verb(cluster, "drones", "--forget", lost["name"]).check_returncode()
    restart_from_snapshot(cluster)
    assert not queen.health()["lost_drones"]


def test_a_drone_that_is_stopped_is_named_but_not_lost(start_cluster):
    cluster = start_cluster(queens=1, drones=1, queen_options=["--drone-suspect=10m", "--drone-lost=20m"])
    queen = cluster.await_leader()
    stopped = start_drone(cluster, "--name=m3")
    cluster.await_drones()
    task, _ = run(cluster, "--", "sleep", "600")
    cluster.await_task(task, "running")
    assert stopped.terminate() == 0
    await_(lambda: len(queen.health()["drones"]) == 1, "it has left")
    restart_from_snapshot(cluster)
    await_frame(queen, "WELL .*the drone m3 was stopped")
    assert not queen.health()["lost_drones"]
    assert re.search(rf"{stopped.address} +stopped .* m3 ", verb(cluster, "status").stdout.decode())
    stopped.start()
    await_frame(queen, "WELL all queens and drones are up")
    await_(lambda: stopped.health()["queen"], "it knows that it is registered")
    assert stopped.terminate() == 0
    await_(lambda: len(queen.health()["drones"]) == 1, "it has left again")
    assert [drone["name"] for drone in json.loads(verb(cluster, "status", "--json").stdout)["stopped_drones"]] == ["m3"]
    verb(cluster, "drones", "--forget", "m3").check_returncode()
    assert not queen.health()["stopped_drones"]


def test_a_new_leader_names_a_stopped_drone(start_cluster):
    """As when a machine with the leader and a drone is shut down."""
    cluster = start_cluster(queens=3, drones=1)
    stopped = cluster.add_drone("--name=m3")
    cluster.await_drones()
    await_(lambda: "registered queen=" in stopped.log_text(), "it knows that it is registered")
    assert stopped.terminate() == 0
    old = cluster.await_leader()
    await_(lambda: stopped.address not in old.health()["drones"], "it has left")  # a drone waits only briefly for that
    old.terminate()
    cluster.get("anything")  # a new leader applies the last entries of the old one only with its own first
    assert cluster.await_leader(other_than=old).health()["last_stopped_drone"] == "m3"


@needs_hosts
def test_drones_that_only_the_leader_reaches_are_well_unless_they_warn(start_cluster):
    with open_network(2) as network:
        cluster = start_cluster(queens=1, hosts=network.hosts, queen_options=["--insecure"], drone_options=["--insecure"])
        start_drone(cluster)
        start_drone(cluster)
        cluster.await_drones()
        network.hosts[1].run("nft add table inet wall ; add chain inet wall in { type filter hook input priority 0 ; } ; add rule",
                             f"inet wall in ip saddr {SUBNET}.100 drop")  # fmt: skip
        assert run_hivetop("--require-well", "--timeout=20s", cluster.queens[0].address).returncode == 0
        cluster.drones[1].terminate()
        cluster.drones[1].arguments += ["--allow=container", "--engine=/nonexistent"]
        cluster.drones[1].start()
        await_frame(cluster.queens[0], "DEGRADED .*a drone may have a warning")


def test_a_mistyped_program_is_down_before_it_counts_as_failing(start_cluster):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    start_drone(cluster)
    cluster.await_drones()

    def problems():
        return {kind: text for kind, text in warnings(queen).items() if kind.startswith("tasks-")}

    def first_warnings():
        service, _ = run(cluster, "--name=web", "--replicas=1", "--", "slep", "600")
        first = await_(problems, "it warns")
        verb(cluster, "stop", service).check_returncode()
        cluster.await_task(service, "stopped")
        await_(lambda: not problems(), "the warning has ended")
        return first

    # A busy machine can miss the seconds before the third failure.
    await_(lambda: first_warnings() == {"tasks-down": "web is not up (0 of 1 ready)"}, "it is down")


def test_services_that_do_not_serve_are_not_well(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    queen, sick = cluster.await_leader(), tmp_path / "sick"
    start_drone(cluster)
    cluster.await_drones()
    run(cluster, "--name=big", "--replicas=1", "--cpus=1000", "--", "sleep", "600")
    await_frame(queen, "DEGRADED.*big is not up")
    verb(cluster, "stop", "big").check_returncode()

    check = f"while test -e {sick}; do sleep 0.1; done"
    web, _ = run(cluster, "--name=web", "--replicas=1", "--check", check, "--check-timeout=1h", "--", "sleep", "600")
    await_(lambda: cluster.task(web)["running"], "it is ready")
    sick.touch()
    await_frame(queen, "DEGRADED.*web fails its health check")
    assert b"tasks-unhealthy" in verb(cluster, "status").stdout
    sick.unlink()
    await_(lambda: not {"tasks-down", "tasks-unhealthy"} & set(warnings(queen)), "the warnings have ended")

    verb(cluster, "drain", cluster.drones[0].address).check_returncode()
    await_frame(queen, "DEGRADED.*every drone is drained")


def test_a_drone_tells_a_missing_leader_from_missing_queens(start_cluster):
    cluster = start_cluster(queens=2, drones=1)
    cluster.await_drones()
    for queen, warning in zip(cluster.queens, ("no-leader", "no-queen"), strict=True):
        queen.kill()
        await_(lambda wanted=warning: list(warnings(cluster.drones[0])) == [wanted], f"the drone warns of {warning}")


FORKS = """
import os, pathlib, sys, time
folder = pathlib.Path(sys.argv[1])
data = bytearray(b"x") * (100 << 20)
for _ in range(8):
    if not os.fork():
        time.sleep(600)
        os._exit(0)
own = b"y" * (30 << 20)
while not (folder / "write").exists():
    time.sleep(0.1)
data[::4096] = bytes(len(data) // 4096)
time.sleep(600)
"""


def test_memory_that_forks_share_counts_once_until_it_is_written(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    start_drone(cluster)
    cluster.await_drones()
    task, _ = run(cluster, "--", sys.executable, "-Sc", FORKS, str(tmp_path))

    def await_memory(mib):
        def fits():
            return mib <= cluster.task(task).get("usage", {}).get("memory_bytes", 0) / MIB < mib + 40

        await_(fits, f"it has {mib} MiB and the interpreter", seconds=60)

    await_memory(130)
    (tmp_path / "write").touch()
    await_memory(230)


def test_a_nul_in_a_transaction_is_refused_with_a_remedy_that_works(start_cluster, tmp_path):
    cluster, path = start_cluster(queens=1), tmp_path / "txn.json"

    def put(**value):
        path.write_text(json.dumps({"success": [{"op": "put", "key": "k", **value}]}))
        return verb(cluster, "txn", "--file", str(path))

    refused = put(value="a\0b")
    assert refused.returncode == 2 and b'"value_encoding" to "base64"' in refused.stderr
    assert put(value="YQBi", value_encoding="base64").returncode == 0
    assert cluster.get("k") == b"a\0b"
