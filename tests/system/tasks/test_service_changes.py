"""The order of replacements, rollbacks, drains without room, and spreading."""

import json

import pytest
from cluster import await_
from programs import IMPATIENT, alive, instances_of, run, start_drone, verb
from releases import V1_0
from stoppable import stoppable

# Quick heartbeats, but a busy machine makes no drone suspect.
QUICK = ["--drone-heartbeat", "300ms", "--drone-suspect", "1m", "--drone-lost", "2m"]

pytestmark = pytest.mark.cluster(queen=QUICK, drone=["--capacity", "2"])


def start_service(cluster, name, replicas, *words):
    service, mark = run(cluster, "--name", name, "--replicas", str(replicas), *words)
    await_(lambda: cluster.task(service)["running"] == replicas, "all instances run")
    return service, mark


def test_stop_first_never_overlaps_and_keeps_its_room_from_waiting_jobs(cluster, tmp_path):
    program = stoppable(f"echo start >>{tmp_path}/log", f"sleep 0.5; echo end >>{tmp_path}/log")
    start_service(cluster, "db", 1, "--port", "db", "--order", "stop-first", "--", *program)
    await_((tmp_path / "log").exists, "it handles SIGTERM")
    jobs = [run(cluster, "sleep", "600")[0] for _ in range(2)]
    assert verb(cluster, "update", "--wait", "db", "--env", "A=1").returncode == 0
    await_(lambda: (tmp_path / "log").read_text().split() == ["start", "end", "start"], "the new program has begun after the end")
    assert cluster.task(jobs[1])["state"] == "pending"


def test_an_update_without_room_for_a_spare_stops_first_and_says_so(cluster):
    service, _ = start_service(cluster, "web", 1, "--port", "http", "--", "sleep", "600")
    cluster.await_task(run(cluster, "sleep", "600")[0], "running")
    result = verb(cluster, "update", "--wait", "--json", "web", "--", "sleep", "601")
    assert result.returncode == 0 and b"falling back to stop-first" in result.stderr, result
    assert json.loads(result.stdout)["stopped_first"]
    assert [task["text"] for task in instances_of(cluster, service)] == ["sleep 601"]


def test_an_update_that_no_drone_can_run_stops_nothing(cluster):
    service, _ = start_service(cluster, "web", 1, "sleep", "600")
    [instance] = instances_of(cluster, service)
    assert verb(cluster, "update", "web", "--label", "no=where").returncode == 0
    await_(lambda: cluster.task(service)["obstacle"] == "room", "the update waits")
    assert b"has all of its labels" in verb(cluster, "tasks", "web").stdout
    assert verb(cluster, "rollback", "--wait", "web").returncode == 0
    assert [(task["id"], task["superseded"]) for task in instances_of(cluster, service)] == [(instance["id"], False)]


def test_a_rollback_returns_to_the_previous_or_a_chosen_revision(cluster):
    service, _ = start_service(cluster, "web", 1, "sleep", "600")
    for wrong in [], ["--to", "7"]:
        refused = verb(cluster, "rollback", "web", *wrong)
        assert refused.returncode == 6 and b"no such revision" in refused.stderr, refused
    assert verb(cluster, "update", "--wait", "web", "--", "sleep", "601").returncode == 0
    for words, text, states in ([], "sleep 600", ["current", "undone"]), (["--to", "2"], "sleep 601", ["undone", "current"]):
        assert verb(cluster, "rollback", "web", *words).returncode == 0
        await_(lambda text=text: [task["text"] for task in instances_of(cluster, service)] == [text], "it runs")
        rows = verb(cluster, "tasks", "web").stdout.decode().split("REVISION")[1].splitlines()[1:3]
        assert [row.split()[2] for row in rows] == states


@pytest.mark.slow
def test_a_rollback_after_the_automatic_one_goes_further_back_only_on_request(cluster):
    service, _ = start_service(cluster, "web", 1, "sleep", "601")
    assert verb(cluster, "update", "--wait", "web", "--", "sleep", "602").returncode == 0
    assert verb(cluster, "update", "--wait", "web", "--", "false").returncode == 1
    refused = verb(cluster, "rollback", "web")
    assert refused.returncode == 6 and b"already undone" in refused.stderr and b"--to" in refused.stderr, refused
    assert cluster.task(service)["text"] == "sleep 602"
    assert verb(cluster, "rollback", "web", "--to=1").returncode == 0
    assert cluster.task(service)["text"] == "sleep 601"


def test_two_rollbacks_by_hand_go_two_revisions_back(cluster):
    service, _ = start_service(cluster, "web", 1, "sleep", "601")
    for seconds in "602", "603":
        assert verb(cluster, "update", "--wait", "web", "--", "sleep", seconds).returncode == 0
    for text in "sleep 602", "sleep 601":
        assert verb(cluster, "rollback", "--wait", "web").returncode == 0
        assert cluster.task(service)["text"] == text


def test_a_drain_without_room_stops_programs_only_by_force(cluster):
    service, mark = start_service(cluster, "web", 1, "--port", "http", "--", "sleep", "600")
    program, _ = run(cluster, "--restart", "always", "sleep", "600")
    address = cluster.await_task(program, "running")["drone"]
    result = verb(cluster, "drain", "--wait", "--timeout", "4s", address)
    assert result.returncode == 9 and b"keeps running" in result.stderr and b"--force" in result.stderr, result
    assert cluster.task(service)["running"] == 1 and cluster.task(program)["state"] == "running"
    assert verb(cluster, "drain", "--wait", "--force", address).returncode == 0
    assert not alive(mark) and cluster.task(program)["state"] == "pending"
    assert verb(cluster, "drain", "--undo", address).returncode == 0
    await_(lambda: cluster.task(service)["running"] == 1, "it runs again")


def test_a_drain_moves_only_as_many_programs_as_have_room(cluster):
    programs = [run(cluster, "--restart", "always", "sleep", "600")[0] for _ in range(2)]
    [source] = {cluster.await_task(program, "running")["drone"] for program in programs}
    target = start_drone(cluster, "--capacity", "1").address
    cluster.await_drones()
    assert verb(cluster, "drain", source).returncode == 0
    expected = {(source, "running", 1), (target, "running", 2)}
    await_(lambda: {(task["drone"], task["state"], task["attempt"]) for task in map(cluster.task, programs)} == expected,
           "one has moved")


def test_a_crowded_service_spreads_or_causes_a_warning(start_cluster):
    cluster = start_cluster(queens=1, queen_options=[*QUICK[2:], *IMPATIENT[:2]])
    start_drone(cluster)
    web, _ = start_service(cluster, "web", 2, "--port", "http", "--", "sleep", "600")
    worker, _ = start_service(cluster, "worker", 2, "sleep", "600")
    assert b"tasks-crowded" not in verb(cluster, "status").stdout
    start_drone(cluster)
    await_(lambda: b"tasks-crowded: instances of worker" in verb(cluster, "status").stdout, "it warns")
    both = sorted(drone.address for drone in cluster.drones)
    await_(lambda: sorted(task["drone"] for task in instances_of(cluster, web)) == both, "web has spread")
    assert len({task["drone"] for task in instances_of(cluster, worker)}) == 1
    assert verb(cluster, "restart", "worker").returncode == 0
    await_(lambda: sorted(task["drone"] for task in instances_of(cluster, worker)) == both, "worker has spread")
    await_(lambda: b"tasks-crowded" not in verb(cluster, "status").stdout, "the warning is gone")


def test_a_program_is_given_up_after_its_own_time(start_cluster):
    cluster = start_cluster(queens=1, queen_options=IMPATIENT)
    drone = start_drone(cluster)
    brief, patient = (run(cluster, "--lost-after", time, "sleep", "600")[0] for time in ("1s", "1h"))
    for task in brief, patient:
        cluster.await_task(task, "running")
    drone.pause()
    cluster.await_task(brief, "lost")
    assert b"unreachable" in verb(cluster, "tasks", patient).stdout
    assert verb(cluster, "stop", patient).returncode == 0
    cluster.await_task(patient, "lost")
    drone.resume()


def test_options_that_do_not_fit_are_refused(cluster):
    for words, reason in (("--data", b"--name"), ("--order stop-first", b"--replicas"),
                          ("--name a --data --order start-first", b"one directory")):
        result = verb(cluster, "run", *words.split(), "true")
        assert result.returncode == 2 and reason in result.stderr, result
    nameless, _ = run(cluster, "--replicas", "1", "sleep", "600")
    assert b"with a name" in verb(cluster, "update", nameless, "--data").stderr


@pytest.mark.slow
def test_waits_work_with_a_leader_that_reports_no_progress(start_cluster):
    cluster = start_cluster(queens=1, queen_options=QUICK, program=V1_0.program())
    source = start_drone(cluster)
    service = verb(cluster, "run", "--wait", "--replicas", "1", "sleep", "600").stdout.decode().strip()
    assert instances_of(cluster, service)[0]["up"]
    target = start_drone(cluster)
    assert verb(cluster, "drain", "--wait", "--timeout", "1m", source.address).returncode == 0
    assert [(task["drone"], task["up"]) for task in instances_of(cluster, service)] == [(target.address, True)]
    assert verb(cluster, "update", "--wait", service, "--", "false").returncode == 1
