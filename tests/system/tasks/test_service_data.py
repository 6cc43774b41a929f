"""Services with --data: their directories last, tie them to a drone, and go only on request."""

import json
import pathlib
import subprocess
import tempfile

import pytest
from cluster import HIVE, await_
from programs import alive, start_drone, verb
from stoppable import stoppable
from virtual_clock import VirtualClock

# Prints what has happened in its directory so far.
DATABASE = stoppable('echo start >> "$0/log"; cat "$0/log"', 'sleep 0.2; echo end >> "$0/log"')
RUN = ["run", "--name", "db", "--data", "--replicas", "1"]
PROGRAM = ["--", *DATABASE, "$HIVE_DATA"]


@pytest.fixture
def cluster(cluster):
    """db runs on one of two drones."""
    start_drone(cluster)
    assert verb(cluster, *RUN, *PROGRAM).returncode == 0
    await_runs(cluster, 1)
    return cluster


def await_runs(cluster, count):
    log = b"start\nend\n" * (count - 1) + b"start\n"
    await_(lambda: verb(cluster, "logs", "db").stdout == log, f"it runs for time {count}, without an overlap")


def data(cluster):
    return json.loads(verb(cluster, "data", "--json").stdout)["directories"]


def logs(cluster):
    return list(pathlib.Path(cluster.directory).glob("data*/service-data/*/files/log"))


def test_data_outlives_updates_and_its_service_until_it_is_deleted(cluster):
    assert verb(cluster, "update", "db", "--env", "A=b").returncode == 0
    await_runs(cluster, 2)
    refused = verb(cluster, "data", "delete", "db.1")
    assert refused.returncode and b"is in use" in refused.stderr
    assert verb(cluster, "stop", "--wait", "db").returncode == 0
    assert verb(cluster, *RUN, *PROGRAM).returncode == 0
    await_runs(cluster, 3)
    assert verb(cluster, "stop", "--wait", "db").returncode == 0
    name, user, _, directory, *_ = verb(cluster, "data").stdout.decode().splitlines()[1].split()
    assert (name, user) == ("db.1", "-") and str(logs(cluster)[0].parent).endswith(directory)
    assert verb(cluster, "data", "delete", "db.1").returncode == 0
    await_(lambda: not data(cluster) and not logs(cluster), "it is deleted")
    assert [verb(cluster, "data", "delete", *name).returncode for name in (["db.1"], ["x" * 99], [])] == [5, 5, 2]


def test_an_instance_waits_for_its_drone_until_its_data_is_abandoned(cluster):
    [before] = data(cluster)
    drone = cluster.node_at(before["drone"])
    drone.terminate()
    await_(lambda: drone.address not in cluster.await_leader().health()["drones"], "the drone is lost")
    assert "data" in cluster.await_task(before["task"], "pending")["waiting_for"]
    drone.start()
    await_runs(cluster, 2)
    drone.terminate()
    assert verb(cluster, "data", "abandon", "db.1").returncode == 0
    await_runs(cluster, 1)
    assert data(cluster)[0]["drone"] != drone.address and len(logs(cluster)) == 2


def test_each_instance_has_its_own_data_which_scaling_down_keeps(cluster):
    assert verb(cluster, "scale", "db", "3").returncode == 0
    await_(lambda: len(logs(cluster)) == 3, "all have begun")
    assert verb(cluster, "scale", "db", "1").returncode == 0
    await_(lambda: sum(bool(each["task"]) for each in data(cluster)) == 1, "two have ended")
    pages = [cluster.request("GET", f"/data?limit=2&after={after}").json() for after in ("", "db.2")]
    assert [[each["name"] for each in page["directories"]] for page in pages] == [["db.1", "db.2"], ["db.3"]]
    assert [page["next"] for page in pages] == ["db.2", None] and len(logs(cluster)) == 3


def test_a_service_stays_with_its_data_through_stop_and_start_of_a_named_cluster(state):
    for count in (1, 2, 3):
        launcher = state.cluster(1, 3, "--name", "lab")
        if count == 1:
            assert state.run(*RUN, *PROGRAM, program=HIVE).returncode == 0
        await_(lambda: state.run("logs", "db", program=HIVE).stdout.count("start") == count, "it has its data")
        assert launcher.end() == 0


def test_the_program_of_a_killed_drone_does_not_outlive_its_cluster_for_ever(state, tmp_path):
    clock = VirtualClock(tmp_path, "hive")
    state.environment.update(clock.environment)
    launcher = state.cluster(1, 1, "--name", "lab")
    state.run(*RUN, f"--env=MARK={state.home}", *PROGRAM, program=HIVE)
    await_(lambda: alive(state.home), "it runs")
    state.order("kill", "d1")
    assert launcher.end() == 0
    clock.skip(60)
    await_(lambda: not alive(state.home), "it has ended")


@pytest.mark.needs("root")
def test_another_user_reaches_its_data_and_nothing_else_of_the_drone(start_cluster):
    cluster = start_cluster(queens=1)
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        drone = cluster.add_drone("--allow", "exec", "--data-dir", directory)
        script = (f"touch $HIVE_DATA/a; cd {directory}; test -r tasks/drone && echo readable; "
                  "ls -m $HIVE_DATA . tasks 2>&-; exec sleep 600")
        assert verb(cluster, *RUN, "--user", "nobody", "--", "sh", "-c", script).returncode == 0
        listed = await_(lambda: verb(cluster, "logs", "db").stdout.split(), "it has looked")
        second = ["run", "--name=second", "--data", "--replicas=1", "--user=daemon", "--", "sh", "-c", script]
        assert verb(cluster, *second).returncode == 0
        await_(lambda: verb(cluster, "logs", "second").stdout, "another one has looked")
        drone.terminate()

        def who_enters(path):
            return [user for user in ("nobody", "daemon", "bin")
                    if subprocess.run(["sh", "-c", 'cd "$0"', path], user=user, check=False).returncode == 0]  # fmt: skip

        assert who_enters(directory) == ["nobody", "daemon"]
        assert who_enters(listed[0].removesuffix(b"/files:")) == ["nobody"]
    assert listed[0].endswith(b"/files:") and listed[1:] == [b"a"]


def test_hollow_drones_play_services_with_data(start_cluster):
    cluster = start_cluster(queens=1)
    cluster.add_hollow(3)
    assert verb(cluster, *RUN, "--port", "db", "--check-tcp", "--", "database").returncode == 0
    cluster.await_task(await_(lambda: data(cluster), "it has a drone")[0]["task"], "running")
    assert verb(cluster, "stop", "--wait", "db").returncode == verb(cluster, "data", "delete", "db.1").returncode == 0
    await_(lambda: not data(cluster), "it is deleted")
