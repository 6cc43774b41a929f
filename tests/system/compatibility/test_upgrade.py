"""A cluster moves from a release to this version, one node after the other, while clients write and read."""

import contextlib
import pathlib

import pytest
from cluster import HIVE, PATIENCE_S, TOKEN, Cluster, await_, connect, hive
from history import check
from programs import alive, instances_of, run, start_drone, verb
from releases import RELEASES, V0_3, V1_0, V1_2, V1_3, each_release
from turmoil import Turmoil

SNAPSHOTS = ["--snapshot-entries", "100"]


def upgrade(node):
    node.terminate()
    node.program = HIVE
    node.start()
    await_(node.is_up, f"{node} is up")


def longest_gap(history):
    """Between two acknowledged writes, in seconds."""
    ends = sorted(operation.end for operation in history if operation.kind == "put" and operation.result)
    return max(after - before for before, after in zip(ends, ends[1:]))


@pytest.mark.slow
@pytest.mark.xdist_group("releases")
@pytest.mark.parametrize(("release", "token", "leader_first"), [
    *(pytest.param(release, TOKEN, True, id=f"{release}-token-leader-first") for release in RELEASES),
    pytest.param(RELEASES[-1], None, False, id=f"{RELEASES[-1]}-leader-last")])  # fmt: skip
def test_no_write_is_lost_in_an_upgrade(start_cluster, tmp_path, release, token, leader_first):
    cluster = start_cluster(queens=3, drones=2, token=token, queen_options=SNAPSHOTS, program=release.program())
    cluster.await_leader()
    turmoil = Turmoil(cluster, keys=4)
    tasks = []

    def upgrade_all():
        queens = [*cluster.followers(), cluster.await_leader()]
        for queen in reversed(queens) if leader_first else queens:
            if not leader_first:  # as docs/upgrades.md describes it
                waiting = hive("wait", "--queens", "3", "--connect", queen.address, environment=cluster.environment)
                assert waiting.returncode == 0, waiting.stderr
            upgrade(queen)
            cluster.get("via-q1")  # a new leader can be deposed, and lose a write, until it has served a read
            for via in cluster.queens:
                assert cluster.put(f"via-{via.name}", b"1", via=via).status in (200, 201)
            tasks.append(cluster.submit(f"after {queen.name}"))
        for drone in cluster.drones:
            upgrade(drone)

    turmoil.run_during(upgrade_all)
    print(turmoil.summary(), f"longest gap {longest_gap(turmoil.history):.1f} s")
    problem = check(turmoil.history, tmp_path / "history")
    assert problem is None, f"{problem}\n{turmoil.summary()}"
    turmoil.check_copies()
    for task in tasks:
        cluster.await_task(task)


@pytest.mark.slow
@pytest.mark.xdist_group("releases")
def test_the_status_says_why_an_old_drone_gets_no_tasks(start_cluster):
    cluster = start_cluster(queens=1, drones=1, program=V0_3.program())
    queen = cluster.await_leader()

    def status():
        return hive("status", "--connect", queen.address, environment=cluster.environment).stdout.decode()

    for node, expected in (queen, "version 0.3.0"), (cluster.drones[0], "healthy"):
        await_(node.is_up, f"{node} is up")
        node.terminate()
        node.program = HIVE
        node.start()
        shown = await_(lambda expected=expected: expected in (text := status()) and text, expected)
        assert "has not answered" not in shown
    assert "0.3.0" not in shown


@pytest.mark.slow
@pytest.mark.xdist_group("releases")
@each_release(since=V1_0)
def test_services_keep_running_in_an_upgrade(start_cluster, release):
    patient = ["--drone-suspect", "30s", "--drone-lost", "60s"]
    cluster = start_cluster(queens=3, queen_options=[*SNAPSHOTS, *patient], program=release.program())
    crashed, drained = start_drone(cluster), start_drone(cluster)
    cluster.await_drones()
    service, mark = run(cluster, "--name", "web", "--replicas", "2", "--port", "http", "--check", "true", "sleep", "600")

    def instances():
        return {task["id"]: (task["drone"], task["attempt"], task["ports"]) for task in instances_of(cluster, service)}

    def do(*words):
        result = verb(cluster, *words)
        assert result.returncode == 0, result
        return result.stdout

    def assert_untouched():
        assert do("run", "--wait", "echo", "works") == b"works\n"
        if release >= V1_2:
            assert {do("exec", instance, "echo", "works") for instance in before} == {b"works\n"}
        assert instances() == before and processes <= set(alive(mark))

    def programs():
        return {pid for pid in alive(mark) if pathlib.Path(f"/proc/{pid}/comm").read_text(encoding="utf-8") == "sleep\n"}

    await_(lambda: len(instances()) == 2, "both instances run")
    before, processes = instances(), await_(lambda: len(now := programs()) == 2 and now, "their programs are found")
    assert len(processes) == len({drone for drone, _, _ in before.values()}) == 2
    for queen in [*cluster.followers(), cluster.await_leader()]:
        upgrade(queen)
        do("wait", "--queens", "3")
        assert_untouched()

    crashed.program = HIVE  # it adopts the program, whose supervisor stays of the old version
    crashed.restart()
    await_(crashed.is_up, "the drone is back")
    assert_untouched()

    do("drain", drained.address, "--wait", "--timeout", f"{PATIENCE_S}s")
    upgrade(drained)
    do("drain", drained.address, "--undo")
    assert len(processes & set(alive(mark))) == 1

    do("update", "web", "--env", "NEW=1")
    await_(lambda: len(now := programs()) == 2 and not now & processes, "the old programs are replaced")
    do("stop", "--wait", "web")
    await_(lambda: not alive(mark), "no program is left")


@pytest.mark.slow
@pytest.mark.xdist_group("releases")
def test_a_follower_can_be_watched_under_a_leader_without_signatures(start_cluster):
    cluster = start_cluster(queens=1, program=V0_3.program())
    follower = cluster.add_queen("--standby")
    await_(follower.is_up, "it is up")
    upgrade(follower)
    member = {"id": follower.health()["id"], "address": follower.address, "kind": "learner"}
    assert cluster.request("POST", "/members", member, via=cluster.queens[0]).status == 200

    def status_of(path):
        with contextlib.closing(connect(follower.address, None)) as connection:
            connection.request("GET", path, headers={"Authorization": f"Bearer {TOKEN}"})
            return connection.getresponse().status

    await_(lambda: (status_of("/watch"), status_of("/snapshot")) == (200, 307), "it serves watches, and redirects backups")


@pytest.mark.slow
@pytest.mark.xdist_group("releases")
def test_a_queen_of_1_3_does_not_take_a_stopped_drone_for_lost(start_cluster):
    cluster = start_cluster(queens=3, drones=1, queen_options=Cluster.calm_timers(), program=V1_3.program())
    cluster.await_drones()
    new, old, _ = cluster.queens
    upgrade(new)
    await_(lambda: verb(cluster, "members", "transfer", new.address) and cluster.await_leader() is new, "the new version leads")
    (drone,) = cluster.drones
    upgrade(drone)
    await_(lambda: drone.health()["queen"] == new.address, "the drone has registered")
    drone.terminate()
    await_(lambda: not new.health()["drones"], "it has left")
    cluster.await_caught_up(old)
    await_(lambda: not old.health()["lost_drones"], "it is not listed")
