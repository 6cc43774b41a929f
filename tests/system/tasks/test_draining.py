"""Draining a drone: its programs move to others."""

import json
import os
import pathlib
import subprocess
import threading
import time

import pytest
from cluster import HIVE, PATIENCE_S, SLOWNESS, TOKEN, await_
from programs import alive, await_program, instances_of, run, start_drone, verb
from stoppable import stoppable


def drain_briefly(cluster, address, timeout="0.5"):
    """The timeout also limits each request, so the command is repeated if the leader was too slow to report any progress."""

    def try_to_drain():
        result = verb(cluster, "drain", "--wait", address, "--timeout", timeout)
        return (result.returncode not in (3, 4, 9) or b"is not drained after" in result.stderr) and result

    return await_(try_to_drain, "the leader answers in time")


def test_a_drained_drone_gives_its_programs_to_others(cluster):
    first, second = cluster.drones[0], start_drone(cluster, "--name", "other")
    cluster.await_drones()
    once, once_mark = run(cluster, "--label", "a=b", "--", "sleep", "600")
    again, mark = run(cluster, "--restart", "always", "--", "sleep", "600")
    await_program(cluster, again, mark)
    source = cluster.node_at(cluster.task(again)["drone"])
    target = second if source is first else first
    drained = verb(cluster, "drain", source.address, "--wait", "--timeout", "1m")
    assert drained.returncode == 0 and drained.stdout.splitlines()[-1].startswith(b"0 tasks left on ")
    assert source.health()["running"] == 0
    await_(lambda: cluster.task(again)["drone"] == target.address, "the task has moved")
    await_program(cluster, again, mark)
    assert len(alive(mark)) == 1
    assert b"draining" in verb(cluster, "drones").stdout
    assert b"draining" in verb(cluster, "status").stdout
    assert verb(cluster, "drain", "--undo", source.address).returncode == 0
    assert b"draining" not in verb(cluster, "drones").stdout
    assert verb(cluster, "drain", target.address, "nobody").returncode == 5
    assert b"draining" not in verb(cluster, "drones").stdout
    # Meanwhile, the other one waits for a drone with its label.
    assert "labels" in cluster.task(once)["waiting_for"] and not alive(once_mark)
    third = start_drone(cluster, "--label", "a=b")
    cluster.await_task(once, "running")
    assert cluster.task(once)["drone"] == third.address
    late = drain_briefly(cluster, third.address, "1s")  # it cannot be moved
    assert late.returncode == 9 and late.stdout.startswith(b"1 task left on "), late.stderr
    everywhere = [drone.address for drone in cluster.drones]
    assert verb(cluster, "drain", *everywhere).returncode == 0
    assert verb(cluster, "drones").stdout.count(b"draining") == 3
    assert json.loads(verb(cluster, "drain", "--undo", "--json", *everywhere).stdout) == {"result": "OK"}
    assert b"draining" not in verb(cluster, "drones").stdout


def test_a_name_that_several_drones_have_is_not_enough_to_drain_one(cluster):
    twins = [start_drone(cluster, "--name", "twin").address for _ in range(2)]
    cluster.await_drones()
    refused = verb(cluster, "drain", "twin")
    assert refused.returncode == 2 and all(address in refused.stderr.decode() for address in twins)
    assert not any(drone["draining"] for drone in cluster.request("GET", "/drones").json()["drones"])
    assert verb(cluster, "drain", twins[0]).returncode == 0


def test_a_drone_is_drained_once_others_run_its_programs(cluster):
    """Otherwise a script that restarts one machine after the other could stop all instances of a service."""
    source = start_drone(cluster, "--label", "a=b")
    healthy = pathlib.Path(cluster.directory, "healthy")
    healthy.touch()
    service, mark = run(cluster, "--replicas", "1", "--label", "a=b", "--check", f"test -e {healthy}", "--", "sleep", "600")
    await_(lambda: instances_of(cluster, service), "it runs")
    await_(lambda: b"keeps running, and its replacement is waiting" in drain_briefly(cluster, source.address).stderr, "it waits")
    assert drain_briefly(cluster, source.address).returncode == 9
    healthy.unlink()
    target = start_drone(cluster, "--label", "a=b")
    await_(lambda: target.health()["running"] and alive(mark), "it has begun on the other drone")
    assert drain_briefly(cluster, source.address).returncode == 9
    healthy.touch()
    assert verb(cluster, "drain", "--wait", source.address, "--timeout", "1m").returncode == 0
    assert [task["drone"] for task in instances_of(cluster, service)] == [target.address]


@pytest.mark.parametrize("fault", ["its new drone is frozen", "an update replaces it"])
def test_draining_is_not_complete_until_a_moved_instance_is_confirmed_as_up(start_cluster, tmp_path, fault):
    cluster = start_cluster(queens=1, queen_options=["--drone-suspect", "1m", "--drone-lost", "2m"])
    first = start_drone(cluster)
    script = "mkdir first || { trap '' TERM; touch moved; }; until test -e end; do sleep 0.1; done"
    service, _ = run(cluster, "--replicas=1", "--grace=10m", f"--cwd={tmp_path}", "--", "sh", "-c", script)
    await_((tmp_path / "first").exists, "it runs")
    second = start_drone(cluster)
    cluster.await_drones()
    assert verb(cluster, "drain", first.address).returncode == 0
    await_((tmp_path / "moved").exists, "it has moved")
    [instance] = await_(lambda: instances_of(cluster, service), "it runs again")
    try:
        if fault == "its new drone is frozen":
            second.pause()
            if time.time() * 1000 - instance["started_at_ms"] > 2500:
                pytest.skip("the machine was too busy to cause the fault in time")
            await_(lambda: cluster.task(service)["now_ms"] - instance["started_at_ms"] > 3000, "it is old enough")
        else:
            assert verb(cluster, "update", service, "--", "false").returncode == 0
            await_(lambda: cluster.task(instance["id"])["stopping"], "it is being stopped")
        assert drain_briefly(cluster, first.address, f"{SLOWNESS}s").returncode == 9
    finally:
        (tmp_path / "end").touch()
        second.resume()


def test_a_moved_program_that_succeeds_and_leaves_a_process_behind_does_not_fail_the_drain(cluster):
    task, _ = run(cluster, "--restart", "always", "--", "sh", "-c", "sleep 600 & true")
    drone = await_(lambda: cluster.task(task)["drone"], "it has a drone")
    start_drone(cluster)
    cluster.await_drones()
    assert verb(cluster, "drain", "--wait", drone, "--timeout", f"{25 * SLOWNESS}s").returncode == 0


def test_draining_is_not_complete_while_a_moved_program_fails(cluster):
    start_drone(cluster)
    works = pathlib.Path(cluster.directory, "works")
    works.touch()
    task, mark = run(cluster, "--restart", "always", "--", "sh", "-c", f"test -e {works} && exec sleep 600; sleep 1; exit 1")
    await_program(cluster, task, mark)
    await_(lambda: any(pathlib.Path(f"/proc/{pid}/cmdline").read_bytes() == b"sleep\x00600\x00" for pid in alive(mark)), "it works")
    works.unlink()
    source = cluster.task(task)["drone"]
    drained = drain_briefly(cluster, source, str(5 * SLOWNESS))
    assert drained.returncode == 1 and f"{task} fails on other drones" in drained.stderr.decode()
    await_(lambda: cluster.task(task)["restarts"] >= 3, "its history no longer has the drained drone")
    assert drain_briefly(cluster, source, "2").returncode in (1, 9)


def test_draining_is_not_complete_if_a_program_exits_with_0_after_a_failed_check(cluster):
    start_drone(cluster)
    broken = pathlib.Path(cluster.directory, "broken")
    task, _ = run(cluster, "--restart", "always", "--check", f"test ! -e {broken} || no-such-program", "--", *stoppable())
    source = cluster.await_task(task, "running")["drone"]
    broken.touch()
    assert drain_briefly(cluster, source, "2").returncode in (1, 9)
    await_(lambda: cluster.task(task)["restarts"] >= 3, "it pauses for longer than a moved program must run")
    assert drain_briefly(cluster, source, "4").returncode == 1


def test_a_wait_for_a_drain_that_is_undone_fails(cluster):
    task, mark = run(cluster, "--", "sleep", "600")
    await_program(cluster, task, mark)
    address = cluster.drones[0].address
    command = [HIVE, "drain", "--connect", cluster.queens[0].address, "--wait", "--timeout", "1m", address]
    with subprocess.Popen(command, env={**os.environ, "HIVE_TOKEN": TOKEN}, stdout=subprocess.PIPE) as waiting:
        assert waiting.stdout.readline().startswith(b"1 task left")
        assert verb(cluster, "drain", "--undo", address).returncode == 0
        assert verb(cluster, "stop", task).returncode == 0
        assert waiting.wait(PATIENCE_S) == 6


def test_draining_goes_on_if_the_drone_is_lost_meanwhile(cluster):
    task, mark = run(cluster, "--restart", "always", "sleep", "600")
    await_program(cluster, task, mark)
    source, target = cluster.drones[0], start_drone(cluster)
    cluster.await_drones()
    source.pause()
    result = verb(cluster, "drain", "--wait", "--timeout", "1m", source.address)
    source.resume()
    assert result.returncode == 0 and b"was lost in the meantime" in result.stderr, result
    assert cluster.task(task)["drone"] == target.address


def test_draining_fails_if_a_program_is_lost_with_the_drone(cluster):
    task, mark = run(cluster, "sleep", "600")
    await_program(cluster, task, mark)
    cluster.drones[0].pause()
    result = verb(cluster, "drain", "--wait", "--timeout", "1m", cluster.drones[0].address)
    cluster.drones[0].resume()
    assert result.returncode == 1 and b"may still run" in result.stderr, result


def test_draining_fails_if_the_drone_is_stopped_with_a_program(cluster):
    task, mark = run(cluster, "sleep", "600")
    await_program(cluster, task, mark)
    command = [HIVE, "drain", "--connect", cluster.queens[0].address, "--wait", "--timeout", "1m", cluster.drones[0].address]
    with subprocess.Popen(command, env={**os.environ, "HIVE_TOKEN": TOKEN}, stdout=subprocess.PIPE) as drain:
        while b"task left" not in drain.stdout.readline():
            assert drain.poll() is None
        cluster.drones[0].terminate()
        assert drain.wait(PATIENCE_S) == 1


def test_drones_that_are_drained_together_share_the_timeout(cluster):
    go, freed, timeout_s = os.path.join(cluster.directory, "go"), [], 3
    drones = [start_drone(cluster, "--label", f"a={number}").address for number in (1, 2)]
    cluster.await_drones()
    for number, program in ((1, f"until test -e {go}; do sleep 0.05; done"), (2, "sleep 600")):
        identity, _ = run(cluster, "--label", f"a={number}", "--", "sh", "-c", program)
        cluster.await_task(identity, "running")

    def free_the_first():
        freed.append(time.monotonic())
        with open(go, "w", encoding="utf-8"):
            pass

    timer = threading.Timer(timeout_s - 0.5, free_the_first)
    timer.start()
    late = verb(cluster, "drain", *drones, "--wait", "--timeout", f"{timeout_s}s")
    ended = time.monotonic()
    timer.join()
    assert late.returncode == 9, late.stderr
    assert ended < freed[0] + timeout_s, "the second one got a timeout of its own"


def test_wait_can_leave_out_drained_drones(start_cluster):
    cluster = start_cluster(queens=1)
    drone = start_drone(cluster)
    assert verb(cluster, "wait", "--drones=1", "--undrained").returncode == 0
    assert verb(cluster, "drain", drone.address).returncode == 0
    assert verb(cluster, "wait", "--drones=1").returncode == 0
    assert verb(cluster, "wait", "--drones=1", "--undrained", "--timeout=2s").returncode == 3
