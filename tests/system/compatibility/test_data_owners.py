"""Data of 1.1.0 gets its owner without anything moving or running again."""

import pathlib
import shutil

import pytest
from cluster import HIVE, await_
from data_apps import MIGRATION, WAIT, application, await_starts, await_waiting, do, folder_of, listing, run_alone, starts, store_of
from programs import start_drone, verb
from releases import V1_1, V1_2, V1_3, V1_4, each_release
from terminal import run_hivetop

pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("releases")]

UNCHANGED = "db: unchanged\nmigrate: unchanged\nseed: unchanged\n"


def start_shop(start_cluster, queens):
    cluster = start_cluster(queens=queens, queen_options=["--drone-lost", "60s"], program=V1_1.program())
    cluster.await_drones(start_drone(cluster, "--name", "first"))
    shop = application(cluster, "shop", MIGRATION)
    do(cluster, "apply", shop, *WAIT)
    return cluster, shop, await_starts(cluster, ["shop"])


def upgrade(node):
    """Its programs keep running."""
    node.program = HIVE
    node.restart()
    await_(node.is_up, f"{node} is up")


def await_owner(cluster):
    def found():
        return [(each.get("application"), each.get("condition")) for each in listing(cluster)["directories"]]

    await_(lambda: found() == [("shop", "current")], "it has its owner")


@pytest.mark.parametrize("drone_first", [False, True])
def test_running_data_gets_its_owner_node_by_node(start_cluster, drone_first):
    cluster, shop, folder = start_shop(start_cluster, queens=3)
    *others, last = [*cluster.drones, *cluster.queens] if drone_first else [*cluster.queens, *cluster.drones]
    for node in others:
        upgrade(node)
        do(cluster, "wait", "--queens", "3")
        assert do(cluster, "apply", shop) == UNCHANGED and starts(folder) == ["shop"]
    do(cluster, "restart", "db")  # while the versions are mixed
    await_starts(cluster, ["shop"] * 2)
    upgrade(last)
    await_owner(cluster)
    assert do(cluster, "apply", shop) == UNCHANGED and starts(folder) == ["shop"] * 2
    do(cluster, "restart", "shop/db")
    assert await_starts(cluster, ["shop"] * 3) == folder


def test_a_move_from_or_to_an_old_drone_leaves_the_instance_running(start_cluster):
    cluster, _, folder = start_shop(start_cluster, queens=1)
    second = start_drone(cluster, "--name", "second")
    upgrade(cluster.queens[0])
    cluster.await_drones()
    assert "upgrade" in do(cluster, "data", "move", "db.1", "second", "--timeout=3s", status=3)
    upgrade(cluster.drones[0])
    await_owner(cluster)
    assert "upgrade" in do(cluster, "data", "move", "db.1", "second", status=1) and starts(folder) == ["shop"]
    upgrade(second)
    do(cluster, "data", "move", "db.1", "second")
    assert await_starts(cluster, ["shop"] * 2).parent == store_of(second)


def test_data_begins_on_a_drone_that_has_just_been_upgraded(start_cluster):
    """The leader assigns the instance before it learns that the drone marks data now."""
    cluster = start_cluster(queens=1, queen_options=["--drone-heartbeat", "2s", "--drone-suspect", "30s", "--drone-lost", "60s"])
    cluster.program = V1_1.program()
    upgrade(start_drone(cluster))
    do(cluster, "apply", application(cluster, "shop"))
    await_starts(cluster, ["shop"])
    await_owner(cluster)


def test_stopped_data_keeps_its_application_and_its_drone(start_cluster):
    cluster, shop, folder = start_shop(start_cluster, queens=1)
    do(cluster, "down", shop)
    first = cluster.drones[0]
    first.terminate()
    shutil.copytree(store_of(first), store_of(first).parent.with_name("data2") / "service-data")
    upgrade(cluster.queens[0])
    upgrade(start_drone(cluster, "--name", "second"))
    assert do(cluster, "apply", shop) == UNCHANGED.replace("unchanged", "created", 1)
    await_waiting(cluster, "the copy on second is old (the cluster has no record")
    upgrade(first)
    await_owner(cluster)
    assert await_starts(cluster, ["shop"] * 2) == folder
    do(cluster, "apply", application(cluster, "blog"))
    await_starts(cluster, ["blog"], "blog/db.1")


def test_an_application_gets_data_whose_last_user_had_none(start_cluster):
    cluster, shop, folder = start_shop(start_cluster, queens=1)
    do(cluster, "down", shop)
    run_alone(cluster)
    await_starts(cluster, ["shop", "alone"])
    do(cluster, "stop", "--wait", "db")
    for node in cluster.queens + cluster.drones:
        upgrade(node)
    assert "migrate: unchanged" in do(cluster, "apply", shop)
    await_starts(cluster, ["shop", "alone", "shop"])
    assert starts(folder) == ["shop", "alone"]


@pytest.mark.parametrize("last", ["queen", "drone"])
def test_an_heir_waits_until_all_nodes_can_make_its_copy(start_cluster, last):
    cluster = start_cluster(queens=3, queen_options=["--drone-lost", "60s"], program=V1_3.program())
    cluster.await_drones(start_drone(cluster, "--name", "first"))
    run_alone(cluster)
    folder = await_starts(cluster, ["alone"])
    do(cluster, "stop", "--wait", "db")
    *others, old = [*cluster.drones, *cluster.queens] if last == "queen" else [*cluster.queens, *cluster.drones]
    for node in others:
        upgrade(node)
        do(cluster, "wait", "--queens", "3")
    if last == "queen":
        old.terminate()  # so it does not lead
    cluster.await_leader()
    do(cluster, "apply", application(cluster, "shop"))
    await_waiting(cluster, "hive data adopt shop/db.1 first")
    if last == "drone":
        old.terminate()
    old.program = HIVE
    old.start()
    await_starts(cluster, ["alone", "shop"])
    assert starts(folder) == ["alone"]


def test_an_owner_waits_if_its_drone_cannot_compare_the_copy_of_its_heir(start_cluster):
    cluster = start_cluster(queens=1, program=V1_4.program())
    cluster.await_drones(start_drone(cluster, "--name", "first"))
    upgrade(cluster.queens[0])
    shop = application(cluster, "shop")
    do(cluster, "apply", shop)
    await_starts(cluster, ["shop"])
    do(cluster, "down", shop)
    do(cluster, "run", "-w", "--job", "--name=db", "--data", "touch", "$HIVE_DATA/new")
    do(cluster, "apply", shop)
    await_waiting(cluster, "either could be meant")
    assert (folder_of(cluster) / "files/new").exists()


@pytest.mark.parametrize("release", [V1_2, V1_3, None], ids=str)
def test_a_single_job_runs_beside_a_service_that_has_moved_into_an_application(start_cluster, release):
    cluster = start_cluster(queens=1, program=release.program() if release else HIVE)
    start_drone(cluster)
    run_alone(cluster)
    await_starts(cluster, ["alone"])
    do(cluster, "stop", "--wait", "db")
    do(cluster, "apply", application(cluster, "shop"), *WAIT)
    do(cluster, "run", "-w", "--job", "--name=db", "--data", "--", "sh", "-c", 'echo job >> "$0/starts"', "$HIVE_DATA")
    assert starts(folder_of(cluster, "/db.1"))[-1] == "job" and starts(folder_of(cluster, "shop/db.1"))[-1] == "shop"


def test_nobody_is_advised_to_discard_what_an_earlier_version_has_replaced(start_cluster, tmp_path):
    cluster = start_cluster(queens=1, program=V1_3.program())
    cluster.await_drones(start_drone(cluster, "--name", "first"))
    run_alone(cluster)
    folder = await_starts(cluster, ["alone"])
    do(cluster, "data", "save", "db.1", str(tmp_path / "db.tar"))
    do(cluster, "data", "restore", "db.1", str(tmp_path / "db.tar"))
    upgrade(cluster.queens[0])
    await_(lambda: listing(cluster)["copies"], "the drone has reported")
    listed = do(cluster, "data")
    assert "old (replaced" in listed and "discard" not in listed
    do(cluster, "data", "discard", "db.1", "first")
    assert not folder.exists()


@each_release(since=V1_1)
@pytest.mark.parametrize("ending", ["return", "confirm"])
def test_releasing_all_tasks_is_enough_once_the_drones_are_back(start_cluster, tmp_path, release, ending):
    cluster = start_cluster(queens=1, program=release.program())
    cluster.await_drones(start_drone(cluster, "--name", "first"), start_drone(cluster, "--name", "second"))
    do(cluster, "snapshot", "save", str(tmp_path / "backup"))
    cluster = start_cluster(queens=1, queen_options=["--restore", str(tmp_path / "backup")])
    cluster.await_drones(start_drone(cluster, "--name", "first"))
    assert "'hive data confirm'" in do(cluster, "tasks", "release", "--all")
    assert "'hive data confirm', or for second" in do(cluster, "status")
    await_(lambda: b"'hive data confirm'" in run_hivetop("--json", cluster.queens[0].address).stdout, "hivetop names the step")
    do(cluster, "apply", application(cluster, "shop"))
    await_waiting(cluster, "hive data confirm")
    if ending == "return":
        start_drone(cluster, "--name", "second")
    else:
        do(cluster, "data", "confirm")
    await_starts(cluster, ["shop"])
    assert "confirm" not in do(cluster, "status") + do(cluster, "tasks", "release", "--all")


def test_only_a_restore_by_this_version_needs_a_confirmation(start_cluster, tmp_path):
    cluster = start_cluster(queens=1, program=V1_1.program())
    first, second = str(tmp_path / "first"), str(tmp_path / "second")
    do(cluster, "snapshot", "save", first)
    cluster = start_cluster(queens=1, queen_options=["--restore", first], program=V1_1.program())
    do(cluster, "snapshot", "save", second)
    upgrade(cluster.queens[0])
    cluster.program = HIVE
    start_drone(cluster)
    await_(lambda: verb(cluster, "run", "--stop-signal=INT", "true").returncode == 0, "the cluster has the new format")
    do(cluster, "apply", application(cluster, "shop"))
    await_starts(cluster, ["shop"])

    cluster = start_cluster(queens=1, queen_options=["--restore", second])
    cluster.await_drones(start_drone(cluster))
    do(cluster, "apply", application(cluster, "shop"))
    await_waiting(cluster, "hive data confirm")
    await_(lambda: "hive data confirm" in do(cluster, "status"), "the status names the step")


def test_a_drone_of_1_4_is_not_asked_to_compare_a_copy(start_cluster):
    """Such a drone would take the request for one to clone. It is paused here, so that its refusal cannot hide a request."""
    cluster = start_cluster(queens=1)
    cluster.await_drones(cluster.add_drone("--allow=exec", f"--data-dir={cluster.directory}/old", "--name=first", program=V1_4.program()))
    shop = application(cluster, "shop")
    do(cluster, "apply", shop, *WAIT)
    do(cluster, "down", shop)
    do(cluster, "run", "-w", "--job", "--name=db", "--data", "--", "sh", "-c", 'echo job >> "$HIVE_DATA/starts"')
    copy = cluster.request("GET", "/data/db.1").json()["directory"]
    cluster.drones[0].pause()
    do(cluster, "apply", shop)
    assert "either could be meant" in await_waiting(cluster, "of its data")
    cluster.drones[0].resume()
    assert starts(pathlib.Path(cluster.directory, "old", "service-data", copy)) == ["shop", "job"]
