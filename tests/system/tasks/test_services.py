"""Services: their number of instances, scaling, and waiting for them."""

import concurrent.futures
import json
import os
import signal

import pytest
from cluster import SLOWNESS, await_
from programs import SLOW_END, alive, instances_of, run, start_drone, start_stubborn, verb


@pytest.mark.slow
def test_a_wait_ends_if_an_instance_succeeds_again_and_again(start_cluster, tmp_path):
    """The other instance never passes its check, so the two are never up at the same time."""
    cluster = start_cluster(queens=1)
    start_drone(cluster)
    script = f"mkdir {tmp_path}/first && exec sleep 600; touch ready; exec sleep 4.2"
    result = verb(cluster, "run", "--wait", "--name", "short", "--replicas", "2", "--check", "test -e ready", "--", "sh", "-c", script)
    assert result.returncode == 1 and b"does not stay up" in result.stderr, result


@pytest.mark.slow
def test_a_service_without_room_for_its_instances_reports_that_and_writes_nothing(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    file = tmp_path / "large.json"
    file.write_text(json.dumps({"replicas": 1, "exec": {"argv": ["true"], "env": {"A": "x" * 60000}}}))
    services = [verb(cluster, "run", "--file", str(file)).stdout.decode().strip() for _ in range(2)]
    for service in services:
        assert verb(cluster, "scale", service, "4096").returncode == 0
        await_(lambda: cluster.task(services[0])["instances"] == 4096, "the first one has its instances")
    await_(lambda: "no room" in (cluster.task(services[1])["waiting_for"] or ""), "it is full")
    refused = verb(cluster, "run", "--file", str(file))
    assert refused.returncode == 1 and b"256 MiB is the limit" in refused.stderr
    before = cluster.await_leader().health()["log"]["last"]
    waiting = verb(cluster, "scale", "--wait", f"--timeout={5 * SLOWNESS}s", services[1], "4096")
    assert waiting.returncode == 9 and b"no room for its other instances" in waiting.stderr
    assert cluster.await_leader().health()["log"]["last"] - before < 10


def test_a_service_keeps_its_number_of_instances(cluster):
    first, second = cluster.drones[0], start_drone(cluster)
    cluster.await_drones()
    service, mark = run(cluster, "--name", "web", "--replicas", "4", "--order=stop-first", "--restart", "always", "--port", "http", "--", "sh", "-c",
                        "printenv PORT_http; echo $PORT_http; exec sleep 600")  # fmt: skip

    def has(number):
        await_(lambda: len(instances_of(cluster, service)) == len(alive(mark)) == number, f"{number} instances run")

    has(4)
    running = instances_of(cluster, service)
    assert {task["drone"] for task in running} == {first.address, second.address}
    for task in running:
        line = b"%d\n" % task["ports"]["http"]
        await_(lambda task=task, line=line: verb(cluster, "logs", task["id"]).stdout == 2 * line, "it has printed its port")
    os.kill(alive(mark)[0], signal.SIGKILL)  # comes back after a second
    first.kill()
    cluster.await_drones(second)
    first.start()
    has(4)
    assert verb(cluster, "scale", "web", "2").returncode == 0
    has(2)
    shown = verb(cluster, "tasks", "web").stdout.decode()
    assert "2 of 2 instances run" in shown and all(task["id"] in shown for task in instances_of(cluster, service))
    assert verb(cluster, "scale", "web", "9").returncode == 0
    has(8)  # there is no room for another one
    shown = verb(cluster, "tasks", "web").stdout
    assert b"8 of 9 instances run" in shown and b"all drones that could run it are full" in shown
    assert verb(cluster, "stop", "web").returncode == 0
    has(0)


def test_a_newer_program_does_not_hide_a_service_with_its_name(cluster):
    service, _ = run(cluster, "--name", "web", "--replicas", "1", "--", "sleep", "600")
    program, _ = run(cluster, "--name", "web", "--", "sleep", "600")
    assert verb(cluster, "update", "web", "--env", "C=1").returncode == 0
    for task in service, program:
        assert verb(cluster, "stop", "web").returncode == 0
        await_(lambda task=task: cluster.task(task)["state"] == "stopped", "it is stopped")


@pytest.mark.parametrize("other", ["update b -- false", "scale b 0"])
def test_a_restart_of_two_services_notices_a_change_of_the_second(cluster, other):
    services = [run(cluster, "--name", name, "--replicas", "1", "sleep", "600")[0] for name in "ab"]
    [old] = await_(lambda: instances_of(cluster, services[1]), "b runs")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        restart = pool.submit(verb, cluster, "restart", "--wait", "a", "b")
        cluster.await_task(old["id"], "stopped")
        assert verb(cluster, *other.split()).returncode == 0
    assert restart.result().returncode == 6


def test_a_service_says_when_a_failed_instance_is_tried_again(cluster):
    service, _ = run(cluster, "--replicas", "1", "false")
    await_(lambda: b"exit code 1; next attempt in " in verb(cluster, "tasks", service).stdout, "it pauses")


def test_waiting_for_the_end_of_a_service_says_that_it_is_one(cluster):
    service, _ = run(cluster, "--replicas", "1", "sleep", "600")
    result = verb(cluster, "tasks", "--wait", "--timeout", "1s", service)
    assert result.returncode == 9 and b"it is a service" in result.stderr, result


def test_a_new_leader_does_not_take_a_healthy_instance_for_a_failing_one(start_cluster):
    cluster = start_cluster(queens=3, queen_options=["--drone-suspect", "1m", "--drone-lost", "2m"])
    start_drone(cluster, "--capacity", "8")
    service, _ = run(cluster, "--replicas", "4", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 4, "all instances run")
    assert verb(cluster, "restart", service).returncode == 0
    await_(lambda: cluster.task(service)["outdated"] == 2, "the first new instance is up")
    leader = cluster.await_leader()
    assert leader.call("POST", "/members/best/transfer").status == 200
    result = verb(cluster, "scale", service, "3")
    assert result.returncode == 0, result


def test_scaling_down_stops_an_instance_on_a_silent_drone_first(start_cluster):
    cluster = start_cluster(queens=1, queen_options=["--drone-lost", "2m"])
    drones = {drone.address: drone for drone in (start_drone(cluster), start_drone(cluster))}
    cluster.await_drones()
    service, _ = run(cluster, "--replicas", "2", "sleep", "600")
    older, newer = await_(lambda: len(found := instances_of(cluster, service)) == 2 and found, "both instances run")
    drones[older["drone"]].pause()
    await_(lambda: cluster.task(service)["obstacle"] == "drone", "its drone is suspect")
    assert verb(cluster, "scale", service, "1").returncode == 0
    await_(lambda: cluster.task(older["id"])["stopping"], "it is chosen")
    assert cluster.task(newer["id"])["state"] == "running"
    drones[older["drone"]].resume()


def test_scaling_down_stops_an_instance_that_is_moving_first(cluster):
    service, mark = start_stubborn(cluster, "--replicas", "2", "--grace", "1m", count=2)
    older, newer = instances_of(cluster, service)
    await_(lambda: cluster.task(older["id"])["up"], "it is up")
    assert verb(cluster, "restart", older["id"]).returncode == verb(cluster, "scale", service, "1").returncode == 0
    await_(lambda: cluster.task(service)["instances"] == 1, "one is chosen")
    assert cluster.task(newer["id"])["state"] == "running" and not cluster.task(newer["id"])["stopping"]
    for process in alive(mark):
        os.kill(process, signal.SIGKILL)


@pytest.mark.slow
def test_a_script_waits_for_a_service(cluster):
    go = os.path.join(cluster.directory, "go")
    service, mark = run(cluster, "--name", "web", "--replicas", "2", "--check", f"test -e {go}", "--", "sleep", "600")
    await_(lambda: len(alive(mark)) == 2, "both instances have begun")
    assert [cluster.task(service)[name] for name in ("instances", "running")] == [2, 0]
    assert verb(cluster, "stop", "web").returncode == 0
    result = verb(cluster, "run", "--replicas", "2", "--wait", "--json", "--", "sleep", "600")
    assert result.returncode == 0 and json.loads(result.stdout)["running"] == 2
    result = verb(cluster, "run", "--name", "one", "--replicas", "1", "--wait", "--", "false")
    assert (result.returncode, result.stdout[:5]) == (1, b"task-") and b"does not stay up: exit code 1" in result.stderr
    result = verb(cluster, "update", "--wait", "one", "--", "sh", "-c", "sleep 0.5; exit 3")  # it runs, but not for long
    assert result.returncode == 1 and b"does not stay up: exit code 3; see 'hive logs task-" in result.stderr
    for script, reason in [("exit 0", b"exit code 0"), ("sleep 600 &", b"exit code 0, but what it left in the background was stopped")]:
        result = verb(cluster, "update", "--wait", "one", "--", "sh", "-c", script)
        assert result.returncode == 1 and b"does not stay up: " + reason + b";" in result.stderr
        await_(lambda reason=reason: reason + b"; next attempt" in verb(cluster, "tasks", "one").stdout, "its list of instances says why, too")


def test_waiting_for_a_service_says_what_fails(cluster):
    result = verb(cluster, "run", "--replicas", "1", "--wait", "--check", "no-such-check", "--", "sleep", "600")
    assert result.returncode == 1
    lines = [line for line in result.stderr.decode().splitlines() if "not found" in line]
    assert "has failed, and will be restarted: " in lines[0] and "does not stay up: " in lines[-1], result.stderr


def test_scale_and_restart_wait_for_the_instances(cluster):
    service, mark = run(cluster, "--replicas", "1", "--", *SLOW_END)
    assert verb(cluster, "scale", "-w", service, "2").returncode == 0
    old = {task["id"] for task in instances_of(cluster, service)}
    assert len(old) == 2
    result = verb(cluster, "restart", "-w", service)
    assert (result.returncode, result.stdout.decode()) == (0, service + "\n")
    new = {task["id"] for task in instances_of(cluster, service)}
    assert len(new) == 2 and not new & old
    result = verb(cluster, "scale", "-w", "--json", service, "0")
    assert result.returncode == 0 and json.loads(result.stdout)["replicas"] == 0 and not alive(mark)


def test_a_service_is_shown_with_its_ports_and_without_instances_once_stopped(cluster):
    service, _ = run(cluster, "--replicas", "1", "--port", "http", "sleep", "600")
    (instance,) = await_(lambda: instances_of(cluster, service), "the instance runs")
    assert f"http={instance['ports']['http']}" in verb(cluster, "tasks", service).stdout.decode()
    verb(cluster, "stop", service)
    shown = verb(cluster, "tasks", "--wait", service).stdout
    assert b"stopped" in shown and b"instances run" not in shown and b"INSTANCE" not in shown


def test_scale_with_wait_fails_if_another_one_replaces_it(cluster):
    service, _ = run(cluster, "--replicas", "1", "--label", "no=where", "sleep", "600")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(verb, cluster, "scale", "--wait", service, "3")
        await_(lambda: b'"replicas":3' in verb(cluster, "tasks", "--json", service).stdout, "it is scaled")
        assert verb(cluster, "scale", service, "0").returncode == 0
    assert waiting.result().returncode == 6 and b"was scaled to 0" in waiting.result().stderr
