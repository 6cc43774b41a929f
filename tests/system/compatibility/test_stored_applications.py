"""The second promise for projects, the owners and copies of data, archives and whole backups, and what is known of drones."""

import contextlib
import re
import types

import pytest
from cluster import BUILD, HIVE, await_
from data_apps import WAIT, application, await_starts, do, listing, run_alone
from lab import Lab, assert_contains
from launched import State
from members import move
from processes import releasing_ports
from programs import await_program, run, start_drone
from releases import RELEASES, V1_2, V1_3, V1_4, each_release

pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("releases")]

APPLICATIONS = "early", "late"  # in a snapshot, and in the log after it


def tree(lab, name, folder):
    """Names, types, modes, links and contents, as the instance sees them."""
    script = f'cd {folder} && find . -mindepth 1 -printf "%p %y %m %l\\n" -type f -exec cksum {{}} +'
    await_(lambda: lab.run(f"hive exec {name}/db -- true").returncode == 0, "the instance runs")
    return sorted(lab.do(f"hive exec {name}/db -- sh -c '{script}'").splitlines())


def failed_runs(lab):
    metrics = lab.call("GET", "/metrics").body.decode()
    return dict(re.findall(r'hive_schedule_failed_runs{schedule="(.*?)".*} (.*)', metrics))


def deploy(lab, name):
    """Leaves two revisions of a project, an outdated and an abandoned copy, and a failed run. Returns the trees."""
    revisions = []
    for version in "first", "second":
        lab.write_project(name, version)
        lab.do(f"hive apply --wait {name}.yaml")
        revisions.append(tree(lab, name, name))
    lab.do(f"hive exec {name}/db -- cp -a {name} $HIVE_DATA")
    lab.do(f"hive data save {name}/db.1 {name}.tar")
    lab.do(f"hive data restore {name}/db.1 {name}.tar d1")
    lab.do(f"hive run --wait --job --data --name gone-{name} -- touch $HIVE_DATA/file")
    lab.do(f"hive data abandon gone-{name}.1")
    lab.do(f"hive restart {name}/report")
    await_(lambda: set(failed_runs(lab).values()) == {"1"}, "the run has failed")
    return types.SimpleNamespace(revisions=revisions, data=tree(lab, name, "$HIVE_DATA"))


def records(lab):
    """Without what changes when an instance starts."""
    await_(lambda: {each["condition"] for each in lab.json("hive data")["directories"]} == {"current"}, "all data is found")
    data = lab.json("hive data")
    for entry in data["directories"]:
        entry.pop("used_at_ms", None)
        if entry["name"].endswith("db.1"):
            del entry["generation"], entry["task"], entry["busy"]
            entry.pop("copy_generation", None)
    return {"data": data, "failed_runs": failed_runs(lab)}


@pytest.fixture(scope="module", params=[release for release in RELEASES if release >= V1_2], ids=str)
def stored(request):
    with releasing_ports(), contextlib.closing(State()) as state:
        lab = Lab(state, request.param.build()).start("--queens", "1", "--drones", "1")
        trees = {"early": deploy(lab, "early")}
        assert lab.call("GET", "/snapshot").status == 200
        trees["late"] = deploy(lab, "late")
        made = types.SimpleNamespace(new=Lab(state, BUILD), trees=trees, records=records(lab))
        assert sorted(copy["condition"] for copy in made.records["data"]["copies"]) == ["abandoned"] * 2 + ["outdated"] * 2
        lab.back_up_and_stop()
        yield made


def assert_files_are_whole(lab, stored):
    for name, trees in stored.trees.items():
        first, second = trees.revisions
        assert first != second and len(trees.data) > len(second)
        assert tree(lab, name, "$HIVE_DATA") == trees.data
        assert tree(lab, name, name) == second
        assert {task["action"] for task in lab.json(f"hive apply {stored.new.home}/{name}.yaml")["tasks"]} == {"keep"}
        lab.do(f"hive rollback --wait {name}/db")
        assert tree(lab, name, name) == first


def test_a_named_cluster_keeps_its_projects_and_copies(stored):
    lab = stored.new.start()
    assert_contains(records(lab), stored.records, ignored={"bytes", "advice"})  # sizes are measured later; advice is for people
    assert_files_are_whole(lab, stored)
    lab.stop()


def test_a_backup_and_its_archives_are_restored(stored, state):
    lab = Lab(state, BUILD).start("--queens", "1", "--drones", "1", "--restore", str(stored.new.home / "backup"))
    for name in APPLICATIONS:
        assert lab.json(f"hive data restore {name}/db.1 {stored.new.home}/{name}.tar d1")["has_checksum"]
    lab.do("hive tasks release --all")
    assert_files_are_whole(lab, stored)
    lab.stop()


@each_release(since=V1_2)
def test_lost_drones_stay_listed(start_cluster, release):
    options = ["--drone-suspect", "1500ms", "--drone-lost", "2s"]
    cluster = start_cluster(queens=1, drones=2, queen_options=options, program=release.program())
    queen, (early, late) = cluster.await_leader(), cluster.drones

    def lost():
        return {drone["address"] for drone in queen.health()["lost_drones"]}

    cluster.await_drones()
    early.kill()
    await_(lambda: early.address in lost(), "the first drone is lost")
    assert queen.call("GET", "/snapshot").status == 200
    late.kill()
    await_(lambda: late.address in lost(), "the second drone is lost")
    queen.program = HIVE
    queen.arguments += ["--drone-lost", "1h"]  # so it cannot lose them anew
    queen.restart()
    await_(lambda: lost() == {early.address, late.address}, "both are still listed")


@each_release(since=V1_4)
@pytest.mark.parametrize("place", ["log", "snapshot"])
def test_a_stopped_drone_stays_listed(start_cluster, release, place):
    cluster = start_cluster(queens=1, drones=1, program=release.program())
    queen, (drone,) = cluster.await_leader(), cluster.drones

    def is_listed():
        health = queen.health()
        return [each["address"] for each in health["stopped_drones"]] == [drone.address] and not health["lost_drones"]

    drone.terminate()
    await_(is_listed, "the drone is listed as stopped")
    if place == "snapshot":
        assert queen.call("GET", "/snapshot").status == 200
    queen.program = HIVE
    queen.restart()
    await_(is_listed, "it still is")


@each_release(since=V1_4)
def test_a_backup_names_what_it_has_left_out(state, release):
    with contextlib.closing(State()) as former:
        old = Lab(former, release.build()).start("--queens", "1", "--drones", "1")
        for name in "kept", "cache":
            old.do(f"hive run --wait --job --data --name {name} -- touch $HIVE_DATA/file")
        old.do(f"hive backup {state.home}/backups --exclude cache.1")
    new = Lab(state, BUILD).start("--queens", "1", "--drones", "1", "--restore", f"{state.home}/backups")
    report = new.json("hive restore backups")
    assert report["restored"] == ["/kept.1"] and [entry["name"] for entry in report["left_out"]] == ["/cache.1"]
    new.stop()


@each_release(since=V1_3)
def test_a_whole_backup_is_restored(state, release):
    with contextlib.closing(State()) as former:
        old = Lab(former, release.build()).start("--queens", "1", "--drones", "1")
        trees = deploy(old, "shop")
        old.do("hive put colour blue")
        old.do(f"hive backup {state.home}/backups")
    new = Lab(state, BUILD).start("--queens", "1", "--drones", "1", "--restore", f"{state.home}/backups")
    assert sorted(new.json("hive restore backups")["restored"]) == ["shop/db.1", "shop/dump.1"]
    assert (tree(new, "shop", "$HIVE_DATA"), tree(new, "shop", "shop")) == (trees.data, trees.revisions[-1])
    assert new.do("hive get colour").strip() == "blue"
    new.stop()


@each_release(since=V1_3)
@pytest.mark.parametrize("place", ["log", "snapshot"])
def test_a_moved_drone_and_inherited_data_stay(start_cluster, release, place):
    """At the end, only the drone's record of its registration tells the queen which drone has moved again."""
    cluster = start_cluster(queens=1, queen_options=["--drone-lost", "1h"], program=release.program())
    queen, drone = cluster.await_leader(), start_drone(cluster)
    run_alone(cluster)
    await_starts(cluster, ["alone"])
    do(cluster, "stop", "--wait", "db")
    do(cluster, "apply", application(cluster, "shop"), *WAIT)
    folder = await_starts(cluster, ["alone", "shop"])
    job, mark = run(cluster, "sleep", "600")
    await_program(cluster, job, mark)

    def known():
        cluster.await_drones()
        await_(lambda: {each["drone"] for each in listing(cluster)["directories"]} == {drone.address}, "the data has moved")
        task = cluster.task(job)
        data = [(each["application"], each["generation"], each.get("copied_for")) for each in listing(cluster)["directories"]]
        return task["drone"] == drone.address, task["attempt"], task["drone_hostname"], data

    drone.kill()
    move(drone)
    drone.start()
    before = known()
    if place == "snapshot":
        assert queen.call("GET", "/snapshot").status == 200
    drone.kill()
    queen.program = drone.program = HIVE
    queen.restart()
    assert cluster.task(job)["drone"] == drone.address
    move(drone)
    drone.start()
    assert known() == before and before[:2] == (True, 1)
    assert await_starts(cluster, ["alone", "shop"]) == folder
