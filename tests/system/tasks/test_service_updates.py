"""Updates of services."""

import concurrent.futures
import json
import os
import pathlib
import subprocess

import pytest
from bad_disk import bad_disk
from cluster import HIVE, PATIENCE_S, SLOWNESS, TOKEN, await_, call
from programs import instances_of, run, start_drone, verb


def stubborn_child(seconds):
    """Shell commands. The child ignores SIGTERM from its birth, so no signal can come too early."""
    return f"trap '' TERM; sleep {seconds} & trap - TERM"


def test_an_update_does_not_replace_a_variable_of_the_service_by_a_port(cluster):
    service, _ = run(cluster, "--name", "app", "--replicas", "1", "--env", "PORT_DB=5432", "--", "sleep", "600")
    assert verb(cluster, "update", service, "--", "sh", "-c", "echo at $PORT_DB; exec sleep 600").returncode == 0
    assert await_(lambda: verb(cluster, "logs", "app").stdout, "the new program has printed") == b"at 5432\n"


def test_an_update_replaces_a_port_by_a_variable_of_the_same_name(cluster):
    service, _ = run(cluster, "--name", "app", "--replicas", "1", "--", "sh", "-c", "echo at $PORT_DB; exec sleep 600")
    assert verb(cluster, "update", service, "--env", "PORT_DB=5432").returncode == 0
    await_(lambda: verb(cluster, "logs", "app").stdout == b"at 5432\n", "the program has the variable")


def test_an_update_ignores_the_number_of_instances(cluster):
    service, _ = run(cluster, "--replicas", "1", "sleep", "600")
    assert cluster.request("POST", f"/tasks/{service}/update", {"exec": {"argv": ["sleep", "601"]}, "replicas": 0}).status == 200
    assert cluster.task(service)["replicas"] == 1
    file = pathlib.Path(cluster.directory, "task.json")
    file.write_text('{"exec": {"argv": ["sleep", "602"]}, "replicas": "5"}')
    assert verb(cluster, "update", service, "--file", str(file)).returncode == 2  # the command would scale it
    assert cluster.task(service)["exec"]["argv"] == ["sleep", "601"]


def test_an_update_halts_if_a_new_instance_ends_slowly_after_it_was_up(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    start_drone(cluster, "--capacity", "8", "--max-grace", "0")
    service = verb(cluster, "run", "--wait", "--replicas", "4", "--grace", "1h", "sleep", "600").stdout.decode().strip()
    script = f"mkdir {tmp_path}/first || exec sleep 600; {stubborn_child(600)}; until [ -e {tmp_path}/go ]; do sleep 0.1; done; false"
    assert verb(cluster, "update", service, "--", "sh", "-c", script).returncode == 0

    def new_instances():
        tasks = cluster.request("GET", "/tasks?unfinished=1").json()["tasks"]
        return [task for task in tasks if task.get("service") == service and not task.get("superseded")]

    first = await_(lambda: [task["id"] for task in new_instances() if task.get("up")], "the first new one is up")[0]
    (tmp_path / "go").touch()
    await_(lambda: not cluster.task(first)["up"], "the leader knows that it is ending")
    assert cluster.task(first)["state"] == "running" and cluster.task(service)["outdated"]


def test_an_update_makes_a_container_of_a_program_only_with_a_whole_description(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    service = verb(cluster, "run", "--replicas", "1", "--env", "A=1", "sleep", "600").stdout.decode().strip()
    refused = verb(cluster, "update", service, "--image", "box")
    assert refused.returncode == 2 and b"--file" in refused.stderr
    for description in ({"exec": None, "container": {"image": "box"}}, {"exec": {"argv": ["true"]}, "container": None}):
        (tmp_path / "old.json").write_text(json.dumps(description))  # as from jq '{exec, container}'
        assert verb(cluster, "update", service, "--file", str(tmp_path / "old.json")).returncode == 0
        assert all(bool(cluster.task(service).get(kind)) == bool(value) for kind, value in description.items())


@pytest.mark.slow
def test_an_update_replaces_one_instance_after_the_other_and_stops_if_one_fails(cluster):
    service, _ = run(cluster, "--name", "web", "--replicas", "2", "--", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 2, "both instances run")
    assert verb(cluster, "update", "web", "--", "no-such-program").returncode == 0
    await_(lambda: cluster.task(service)["outdated"] == 1, "the first one is replaced")
    broken = verb(cluster, "update", "--wait", "web", "--", "no-such-program")
    assert broken.returncode == 1 and b"does not stay up: cannot run no-such-program: No such file" in broken.stderr
    assert verb(cluster, "update", "--wait", "web", "--", "sleep", "601").returncode == 0
    assert [task["text"] for task in instances_of(cluster, service)] == ["sleep 601"] * 2
    assert b"is a service" in verb(cluster, "logs", "--follow", service).stderr
    for wait in [], ["--wait"]:
        again = verb(cluster, "run", "--name", "web", "--replicas", "2", *wait, "--", "sleep", "600")  # not a second one
        assert again.returncode == 6 and b"'hive update' changes" in again.stderr
    assert b"one of 2 instances: 'hive tasks web'" in verb(cluster, "logs", "web").stderr  # each has its own output
    assert verb(cluster, "update", service, "--name", "x", "--", "true").returncode == 2
    for placement in "binpack", "spread":  # also back to the default
        assert verb(cluster, "update", "--wait", service, "--placement", placement).returncode == 0
    limited = verb(cluster, "run", "--replicas", "2", "--wait", "--timeout", "1m", "--", "sleep", "600")
    assert b"timeout(1)" in limited.stderr and b"Try" in limited.stderr  # it does not limit the wait


def test_an_update_does_not_go_on_after_an_instance_that_ends_just_before_it_counts_as_up(start_cluster):
    made = start_cluster(queens=1, queen_options=["--drone-heartbeat", "5s", "--drone-suspect", "10s", "--drone-lost", "20s"])
    start_drone(made)
    service, _ = run(made, "--replicas", "2", "--", "sleep", "600")
    await_(lambda: len(instances_of(made, service)) == 2, "both instances run")
    assert verb(made, "update", service, "--", "sh", "-c", "sleep 2.6; exit 1").returncode == 0
    await_(lambda: b"exit code 1" in verb(made, "tasks", service).stdout, "the new instance has failed")
    outdated = made.task(service)["outdated"]
    tasks = made.request("GET", "/tasks").json()["tasks"]
    new = next(task["id"] for task in tasks if task.get("service") and "exit" in task["text"])
    first = pathlib.Path(made.directory, "data1", "tasks", f"{new}.1")
    lasted_s = (first / "status").stat().st_mtime - (first / "session").stat().st_mtime
    assert outdated == 1 or lasted_s > 2.9, "only a program that a busy machine has delayed may count as up"


def test_a_service_can_be_scaled_down_while_its_update_fails(cluster):
    service, _ = run(cluster, "--replicas", "3", "--", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 3, "all instances run")
    assert verb(cluster, "update", service, "--", "false").returncode == 0
    await_(lambda: b"exit code 1" in verb(cluster, "tasks", service).stdout, "the new instance has failed")
    healthy = [task["id"] for task in instances_of(cluster, service) if task["text"] == "sleep 600"]
    assert verb(cluster, "scale", service, "2").returncode == 0
    await_(lambda: cluster.task(service)["phase"] == "steady", "the update is rolled back", seconds=2 * PATIENCE_S)
    assert [task["text"] for task in instances_of(cluster, service)] == ["sleep 600"] * 2
    assert instances_of(cluster, service)[0]["id"] in healthy


def test_an_update_keeps_the_options_that_it_does_not_name(cluster, tmp_path):
    options = ["--env", "A=1", "--env", "B=1", "--check", "true", "--memory", "10", "--port", "http", "--cwd", "/"]
    service, _ = run(cluster, "--name", "web", "--replicas", "1", *options, "--", "sleep", "600")
    before = cluster.task(service)["exec"]
    assert verb(cluster, "update", "web", "--env", "B=2", "--memory", "20", "--", "sleep", "601", "$PORT_admin").returncode == 0
    expected = {**before, "argv": ["sleep", "601", "$PORT_admin"], "env": {**before["env"], "B": "2"}, "memory_mb": 20}
    after = cluster.task(service)["exec"]
    assert {**after, "ports": sorted(after["ports"])} == {**expected, "ports": ["admin", "http"]}
    assert verb(cluster, "update", "web", "--cwd", "/tmp").returncode == 0  # the same program
    assert cluster.task(service)["exec"] == {**after, "cwd": "/tmp"}
    assert verb(cluster, "update", "web").returncode == 2
    whole = tmp_path / "web.json"
    whole.write_text('{"name": "web", "replicas": 2, "exec": {"argv": ["sleep", "602"]}}')
    assert verb(cluster, "update", "--wait", "web", "--file", str(whole)).returncode == 0
    assert cluster.task(service)["exec"] == {"argv": ["sleep", "602"]}
    assert [task["text"] for task in instances_of(cluster, service)] == ["sleep 602"] * 2


def test_an_update_that_repairs_a_service_does_not_report_failures_of_the_old_program(cluster, tmp_path):
    service, _ = run(cluster, "--name", "web", "--replicas", "2", "--", "false")
    await_(lambda: b"exit code 1" in verb(cluster, "tasks", "web").stdout, "it fails")
    command = [HIVE, "update", "--connect", cluster.queens[0].address, "--wait", service, "--check", f"test -e {tmp_path}/go",
               "--", "sleep", "600"]  # fmt: skip
    with subprocess.Popen(command, env={**os.environ, "HIVE_TOKEN": TOKEN}, stderr=subprocess.PIPE) as update:
        said = update.stderr.readline()  # a quick update reports nothing
        (tmp_path / "go").touch()
        said += update.stderr.read()
    assert update.returncode == 0 and b"web updating: " in said and b"exit code" not in said, said


def test_an_update_that_was_replaced_by_another_one_has_failed(cluster):
    service, _ = run(cluster, "--name", "web", "--replicas", "1", "--", "sleep", "600")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        first = pool.submit(verb, cluster, "update", "--wait", "web", "--", "sleep", "601")
        await_(lambda: cluster.task(service)["text"] == "sleep 601", "the first update has begun")
        assert verb(cluster, "update", "--wait", "web", "--", "sleep", "602").returncode == 0
        assert first.result().returncode == 6 and b"another update" in first.result().stderr


def test_the_first_start_of_a_service_notices_an_update(cluster):
    command = [HIVE, "run", "--connect", cluster.queens[0].address, "-w", "--replicas", "1", "--label", "no=where", "true"]
    with subprocess.Popen(command, env={**os.environ, "HIVE_TOKEN": TOKEN}, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as first:
        service = first.stdout.readline().decode().strip()
        try:
            assert b"is waiting" in first.stderr.readline()
            assert verb(cluster, "update", service, "--", "false").returncode == 0
            assert first.wait(PATIENCE_S) == 6
        finally:
            first.kill()
    assert verb(cluster, "scale", service, "0").returncode == 0
    assert b"is scaled to 0" in verb(cluster, "update", "--wait", service, "--", "true").stderr
    assert verb(cluster, "stop", service).returncode == 0
    assert not cluster.await_task(service, "stopped")["stopping"]


@pytest.mark.parametrize("waiting, other", [("restart -w web", "update web -- true"), ("scale -w web 2", "update web -- true"),
                                            ("update -w web -- false", "scale web 0")])  # fmt: skip
def test_every_wait_notices_that_its_change_was_replaced(cluster, waiting, other):
    run(cluster, "--name", "web", "--replicas", "1", "--label", "no=where", "sleep", "600")
    environment = {**os.environ, "HIVE_TOKEN": TOKEN, "HIVE_CONNECT": cluster.queens[0].address}
    with subprocess.Popen([HIVE, *waiting.split()], env=environment, stderr=subprocess.PIPE) as first:
        try:
            assert b"is waiting" in first.stderr.readline()
            assert verb(cluster, *other.split()).returncode == 0
            assert first.wait(PATIENCE_S) == 6
            assert (b"was scaled, but" in first.stderr.read()) == waiting.startswith("scale")
        finally:
            first.kill()


def test_a_repeated_update_from_a_file_does_not_scale_again(cluster, tmp_path):
    service, _ = run(cluster, "--replicas", "1", "sleep", "600")
    (tmp_path / "task").write_text('{"exec": {"argv": ["sleep", "601"]}, "replicas": 2}')
    update = ["update", service, "--file", str(tmp_path / "task"), "--idempotency-key", "k"]
    for command, replicas in (update, 2), (["scale", service, "3"], 3), (update, 3):
        assert verb(cluster, *command).returncode == 0
        assert cluster.task(service)["replicas"] == replicas


def test_an_update_from_a_file_reports_that_only_the_scaling_was_refused(cluster, tmp_path):
    service, _ = run(cluster, "--replicas", "1", "sleep", "600")
    # With the key, the first write is only repeated, and the second one is refused since it differs.
    update = ["update", service, "--file", str(tmp_path / "task"), "--idempotency-key", "k"]
    (tmp_path / "task").write_text('{"exec": {"argv": ["false"]}, "replicas": 1}')
    assert verb(cluster, *update).returncode == 0
    (tmp_path / "task").write_text('{"exec": {"argv": ["false"]}, "replicas": 2}')
    for wait, exit_status in ([], 8), (["--wait"], 1):
        result = verb(cluster, *update, *wait)
        assert result.returncode == exit_status and b"was updated, but not scaled" in result.stderr, result
    assert b"does not stay up" in result.stderr and cluster.task(service)["replicas"] == 1


def test_an_update_that_is_repeated_after_a_newer_one_does_not_ask_for_a_rollback(cluster):
    service, _ = run(cluster, "--replicas", "1", "sleep", "600")
    first = ["update", service, "--idempotency-key", "k", "--env", "X=1"]
    assert verb(cluster, *first).returncode == 0
    assert verb(cluster, "update", service, "--env", "Y=1").returncode == 0
    again = verb(cluster, *first)
    assert again.returncode == 6 and b"may have changed since" in again.stderr


@pytest.mark.slow
def test_an_update_halts_while_the_directory_of_a_crashed_program_is_removed(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    cluster.environment = {**cluster.environment, **bad_disk(tmp_path, rmdir_ms=8000)}
    start_drone(cluster)
    service, _ = run(cluster, "--replicas", "2", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 2, "both instances run")
    assert verb(cluster, "update", service, "--", "sh", "-c", "sleep 0.2; exit 1").returncode == 0
    states = []

    def has_failed():
        new = [task for task in cluster.request("GET", "/tasks").json()["tasks"] if task.get("service") and "exit" in task["text"]]
        states.extend(task.get("up") for task in new)
        return any(task["attempt"] > 1 or task["state"] == "pending" and task["detail"] for task in new)

    await_(has_failed, "the end is reported", seconds=2 * PATIENCE_S)
    assert False in states and True not in states
    cluster.drones[0].kill()  # it would remove more directories first


def test_an_update_halts_if_the_new_program_leaves_a_slow_process_behind(cluster):
    service, _ = run(cluster, "--replicas", "2", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 2, "both instances run")
    crash = f"{stubborn_child(8)}; sleep 0.2; exit 1"
    assert verb(cluster, "update", service, "--wait", "--timeout", "5s", "--", "sh", "-c", crash).returncode == 9
    assert cluster.task(service)["outdated"] == 1


def test_an_update_halts_if_the_end_of_the_new_program_is_not_reported(start_cluster):
    cluster = start_cluster(queens=1, queen_options=["--drone-suspect", "1m", "--drone-lost", "2m"])
    drone = start_drone(cluster)
    service, _ = run(cluster, "--replicas", "2", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 2, "both instances run")
    assert verb(cluster, "update", service, "--", "sh", "-c", "sleep 2; exit 1").returncode == 0
    new = await_(lambda: [task for task in instances_of(cluster, service) if not task["superseded"]], "a new one runs")[0]
    drone.pause()
    await_(lambda: cluster.task(new["id"])["now_ms"] > new["started_at_ms"] + 4500, "it seems to have run for long enough")
    outdated = cluster.task(service)["outdated"]
    drone.resume()
    assert outdated == 1


def test_a_repeated_update_notices_a_broken_instance(cluster):
    service, _ = run(cluster, "--replicas", "2", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 2, "both instances run")
    options = ["--wait", "--timeout", f"{20 * SLOWNESS}s", "--idempotency-key", "k"]
    for _ in range(2):
        result = verb(cluster, "update", service, *options, "--", "sh", "-c", "exit 3")
        assert result.returncode == 1 and b"does not stay up: exit code 3" in result.stderr, result
    tasks = call(cluster.queens[0].address, "GET", "/tasks?unfinished=1").json()["tasks"]
    assert [task.get("superseded") for task in tasks] == [None, False, False]


def test_an_update_of_a_service_that_is_stopped_meanwhile_is_a_conflict(cluster):
    service, _ = run(cluster, "--replicas", "1", "--label", "no=where", "sleep", "600")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(verb, cluster, "update", "--wait", service, "--", "sleep", "601")
        await_(lambda: cluster.task(service)["text"] == "sleep 601", "the update has begun")
        assert verb(cluster, "stop", service).returncode == 0
    assert waiting.result().returncode == 6 and b"is stopped" in waiting.result().stderr
