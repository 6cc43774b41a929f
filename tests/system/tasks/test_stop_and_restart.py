"""Stopping and restarting programs, on request and by their policy."""

import concurrent.futures
import json
import os
import shlex
import signal
import sys
import threading
import time

import pytest
from cluster import HIVE, SLOWNESS, await_
from programs import (SLOW_END, STUBBORN, alive, await_handler, await_program, instances_of, run, run_to_end, start_drone,
                      start_stubborn, supervisor, verb)


def test_a_task_that_has_ended_does_not_keep_others_from_being_stopped(cluster):
    ended, _ = run(cluster, "true")
    cluster.await_task(ended)
    others = [run(cluster, "--label", "none=such", "--", "true")[0] for _ in range(2)]
    result = verb(cluster, "stop", others[0], ended, "no-such-task", others[1])
    assert result.returncode == 8 and b"2 of 4 tasks" in result.stderr
    assert {cluster.task(task)["state"] for task in others} == {"stopped"}
    assert verb(cluster, "stop", "no-such-task", ended).returncode == 5


def test_a_task_shows_when_it_is_restarted_and_then_what_it_is_waiting_for(cluster):
    identity, _ = run(cluster, "--restart", "on-failure", "--", "sh", "-c", "exit 7")
    await_(lambda: b"restart    on-failure, next attempt in " in verb(cluster, "tasks", identity).stdout, "it is shown")
    assert verb(cluster, "drain", cluster.drones[0].address).returncode == 0
    await_(lambda: b"full, drained or do not answer" in verb(cluster, "tasks", identity).stdout, "it waits for a drone")


def test_a_restart_on_request_does_not_wait_for_the_pause_after_a_failure(cluster):
    identity, _ = run(cluster, "--restart", "on-failure", "false")
    paused = await_(lambda: (task := cluster.task(identity))["restart_at_ms"] > task["now_ms"] + 3000 and task, "a long pause")
    attempt = paused["attempt"] + 1
    assert verb(cluster, "restart", identity).returncode == 0
    await_(lambda: cluster.task(identity)["attempt"] == attempt, "it runs again")
    starts = [event["time_ms"] for event in cluster.task(identity)["events"] if event["attempt"] == attempt]
    assert starts[0] < paused["restart_at_ms"]
    await_(lambda: cluster.task(identity)["restart_at_ms"], "it has failed again")
    verb(cluster, "stop", identity)
    assert not cluster.await_task(identity, "stopped")["restart_at_ms"]


def test_a_wait_for_a_restart_ends_if_a_program_that_runs_regularly_succeeds(cluster):
    identity, _ = run(cluster, "--restart", "always", "true")
    await_(lambda: cluster.task(identity)["restart_at_ms"], "it has run")
    result = verb(cluster, "restart", "--wait", identity)
    assert (result.returncode, result.stderr) == (0, b"")


def test_all_processes_of_a_stopped_task_end_even_if_they_ignore_sigterm(cluster):
    identity, mark = run(cluster, "--name", "stubborn", "--grace", "100ms", "--", "sh", "-c", STUBBORN)
    await_program(cluster, identity, mark, 4)
    assert verb(cluster, "stop", "stubborn").returncode == 0
    cluster.await_task(identity, "stopped")
    assert not alive(mark)
    assert verb(cluster, "stop", "stubborn").returncode == 6  # it has ended
    assert verb(cluster, "stop", "unknown").returncode == 5


def test_a_task_that_is_being_stopped_is_not_listed_as_running(cluster):
    identity, mark = start_stubborn(cluster, "--grace", "1h")
    for how in "restart", "stop":
        assert verb(cluster, how, identity).returncode == 0
        rows = verb(cluster, "tasks").stdout.decode().splitlines()
        row = next(line for line in rows if line.startswith(identity + " "))
        assert "stopping" in row and cluster.drones[0].address in row  # a name made from the address would be a hash
    os.kill(alive(mark)[0], signal.SIGKILL)
    cluster.await_task(identity, "stopped")


def test_waiting_for_a_stopped_service_ends_with_its_last_instance(cluster):
    service, mark = start_stubborn(cluster, "--replicas", "1", "--grace", "1h")
    assert verb(cluster, "stop", service).returncode == 0
    assert verb(cluster, "tasks", "--wait", service, "--timeout", "0.5").returncode == 9
    os.kill(alive(mark)[0], signal.SIGKILL)
    ended = verb(cluster, "tasks", "--wait", service, "--timeout", "1m")
    assert ended.returncode == 1 and f"{service} stopped".encode() in ended.stderr


def test_background_processes_of_a_program_are_stopped(cluster):
    identity, mark = run(cluster, "--", "sh", "-c", "setsid sleep 600 & exit 0")
    cluster.await_task(identity, "succeeded")
    assert not alive(mark)


def test_a_failed_program_is_restarted_until_it_is_stopped(cluster):
    identity, _ = run(cluster, "--restart", "on-failure", "--", "sh", "-c", "exit 1")
    await_(lambda: cluster.task(identity)["attempt"] >= 2, "the program was restarted")
    await_(lambda: (task := cluster.task(identity))["restart_at_ms"] > task["now_ms"], "the next attempt is announced")
    times = {(event["attempt"], event["state"]): event["time_ms"] for event in cluster.task(identity)["events"]}
    assert times[2, "assigned"] - times[1, "failed"] >= 1000, "there was no pause"
    assert verb(cluster, "stop", identity).returncode == 0
    # It may have failed once more before it could be stopped.
    await_(lambda: cluster.task(identity)["state"] in ("stopped", "failed"), "the program is not restarted any more")


def test_a_program_that_fails_on_one_drone_is_restarted_on_another(cluster):
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    start_drone(cluster)  # the emptiest one, also after each failure
    cluster.await_drones()
    program = "case $PWD in */data2/*) exit 1; esac; exec sleep 600"
    identity, mark = run(cluster, "--restart", "on-failure", "--", "sh", "-c", program)
    await_(lambda: (task := cluster.task(identity))["state"] == "running" and task["drone"] == cluster.drones[0].address,
           "it runs on the other drone")  # fmt: skip


def test_a_program_is_restarted_on_request(cluster):
    identity, mark = run(cluster, "--name", "job", "--cpus", "0.5", "--memory", "10", "sleep", "600")
    [before] = await_program(cluster, identity, mark)
    [drone] = cluster.await_leader().health()["drones"].values()
    assert (drone["cpus_used"], drone["memory_used_mb"]) == (0.5, 10)
    assert verb(cluster, "restart", "job").stdout.decode().strip() == identity
    await_(lambda: alive(mark) not in ([], [before]), "another process runs")
    assert cluster.await_task(identity, "running")["attempt"] == 2
    verb(cluster, "stop", identity)
    cluster.await_task(identity, "stopped")
    assert cluster.request("GET", "/tasks?unfinished=1").json()["tasks"] == []
    again = verb(cluster, "restart", identity).stdout.decode().strip()
    assert again != identity
    assert cluster.await_task(again, "running")["name"] == "job"


def test_stop_describes_the_failure_that_its_exit_status_stands_for(cluster):
    ended = run_to_end(cluster)
    for names, status, kind in (((ended, "unknown"), 6, "finished"), (("unknown", ended), 5, "not-found")):
        result = verb(cluster, "stop", "-j", *names)
        problem = json.loads(result.stdout)
        assert (result.returncode, problem["exit_status"], problem["type"].split("/")[-1]) == (status, status, kind)


COUNTER = """import signal, time
signal.signal(signal.SIGTERM, lambda *_: print("TERM", flush=True))
print("ready", flush=True)
time.sleep(600)"""


@pytest.mark.parametrize("words", [["lock", "a", "--"], ["lock", "a", "--", "sh", "-c", '"$@"; true', "sh"], ["watch", "--list", "--"]],
                         ids=["lock", "lock and shell", "watch"])  # fmt: skip
def test_a_program_below_hive_gets_sigterm_once(cluster, words):
    """Many programs take a second one as the order to end at once."""
    cluster.put("key", b"value")
    identity, _ = run(cluster, "--grace", "3s", "--env", f"HIVE_CONNECT={cluster.queens[0].address}", "--", HIVE, *words,
                      sys.executable, "-c", COUNTER)  # fmt: skip
    await_(lambda: verb(cluster, "logs", identity).stdout == b"ready\n", "it runs")
    verb(cluster, "stop", identity)
    cluster.await_task(identity, "stopped")
    assert verb(cluster, "logs", identity).stdout == b"ready\nTERM\n"


def test_restarts_that_were_asked_for_are_no_failures(cluster):
    task, mark = run(cluster, "--restart", "always", "--", "sleep", "600")
    await_program(cluster, task, mark)
    assert verb(cluster, "restart", task).returncode == 0
    await_(lambda: (cluster.task(task)["attempt"], cluster.task(task)["state"]) == (2, "running"), "it runs again")
    assert cluster.task(task)["restarts"] == 0


def test_the_restart_of_a_text_can_be_awaited(cluster):
    text = verb(cluster, "submit", "--wait", "hello").stdout.split()[0].decode()
    assert verb(cluster, "restart", "--wait", text).returncode == 0


def test_a_program_is_restarted_if_only_its_drone_has_stopped_it(cluster):
    """As with 'pkill -f hive'."""
    identity, mark = run(cluster, "--restart", "always", "sleep", "600")
    await_program(cluster, identity, mark)
    os.kill(supervisor(cluster, identity)[0], signal.SIGTERM)
    await_(lambda: (task := cluster.task(identity))["attempt"] == 2 and task["state"] == "running", "it runs again")


def test_stop_waits_until_the_programs_have_ended(cluster):
    task, task_mark = run(cluster, "--", *SLOW_END)
    await_handler(cluster, task)
    assert verb(cluster, "stop", "-w", task).returncode == 0 and not alive(task_mark)
    service, mark = run(cluster, "--replicas", "2", "--", *SLOW_END)
    await_(lambda: len(instances_of(cluster, service)) == 2, "both instances run")
    for instance in instances_of(cluster, service):
        await_handler(cluster, instance["id"])
    result = verb(cluster, "stop", "--wait", "--json", service)
    assert (result.returncode, result.stdout, result.stderr) == (0, b'{"stopped":1}\n', b"")
    assert not alive(mark)


def test_timeout_limits_the_wait_for_a_change(cluster):
    stubborn, mark = start_stubborn(cluster, "--grace", "1h")
    first, second, third = (run(cluster, "--replicas", "1", "--label", "no=where", "sleep", "600")[0] for _ in range(3))
    changes = [["stop", stubborn], ["scale", first, "2"], ["restart", second], ["update", third, "true"]]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = list(pool.map(lambda words: verb(cluster, words[0], "--wait", "--timeout", "4s", *words[1:]), changes))
    os.kill(alive(mark)[0], signal.SIGKILL)
    for result in results:
        assert result.returncode == 9 and b"is not complete after 4 s" in result.stderr, result


def test_restart_waits_for_the_new_attempt(cluster, tmp_path):
    script = f"[ -e {tmp_path}/broken ] && exit 3; exec {shlex.join(SLOW_END)}"
    task, _ = run(cluster, "--restart", "always", "sh", "-c", script)
    await_handler(cluster, task)
    result = verb(cluster, "restart", "-w", "--json", task)
    shown = json.loads(result.stdout)
    assert (result.returncode, shown["attempt"], shown["state"]) == (0, 2, "running")
    (tmp_path / "broken").touch()
    result = verb(cluster, "restart", "-w", task)
    assert result.returncode == 1 and b"does not stay up: exit code 3" in result.stderr
    for program, status in (("true", 0), ("false", 1)):
        ended, _ = run(cluster, program)
        verb(cluster, "tasks", "--wait", ended)
        assert verb(cluster, "restart", "-w", ended).returncode == status


def test_stop_with_wait_can_be_repeated(cluster):
    ended = run_to_end(cluster)
    _, mark = start_stubborn(cluster, "--name", "web", "--replicas", "1", "--grace", "2s")
    assert verb(cluster, "stop", "web").returncode == 0
    for names in ["web"], ["web"], [ended, run(cluster, "sleep", "600")[0], "web"]:
        result = verb(cluster, "stop", "--wait", *names)
        assert (result.returncode, result.stderr) == (0, b"") and not alive(mark)
    assert verb(cluster, "stop", ended).returncode == 6
    assert verb(cluster, "stop", "--wait", "task-999").returncode == 5


def test_stop_with_wait_fails_for_a_task_that_was_lost(cluster):
    task, mark = run(cluster, "sleep", "600")
    await_program(cluster, task, mark)
    cluster.drones[0].pause()
    cluster.await_task(task, "lost")
    result = verb(cluster, "stop", "--wait", task)
    cluster.drones[0].resume()
    assert result.returncode == 1 and b"may still run: its drone was lost" in result.stderr


@pytest.mark.parametrize("words", ["down FILE", "stop --wait db", "scale --wait db 0"])
def test_a_stop_warns_if_an_instance_may_still_run_on_a_lost_drone(cluster, tmp_path, words):
    file, mark = tmp_path / "hive.yaml", f"{os.getpid()}-{tmp_path.name}"
    db = {"command": ["sleep", "600"], "data": True, "environment": {"MARK": mark}}
    file.write_text(json.dumps({"name": "shop", "services": {"db": db}}))
    assert verb(cluster, "apply", str(file)).returncode == 0
    await_(lambda: json.loads(verb(cluster, "tasks", "db", "--json").stdout)["running"], "db runs")
    cluster.drones[0].pause()
    result = verb(cluster, *words.replace("FILE", str(file)).split())
    later_down = verb(cluster, "down", str(file))
    still_runs = alive(mark)
    cluster.drones[0].resume()
    for each in (result, later_down):
        assert still_runs and each.returncode == 0 and each.stderr.count(b"warning: db may still run on") == 1, each
    await_(lambda: not alive(mark), "the drone stops it, as the warning says")
    cluster.await_drones()
    assert verb(cluster, "down", str(file)).stderr == b""


@pytest.mark.slow
@pytest.mark.parametrize("options", ["--replicas=1", "--restart=always"])
def test_a_stop_warns_of_a_program_that_was_moved_from_a_lost_drone_until_that_returns(cluster, options):
    task, mark = run(cluster, "--name=web", options, "sleep", "600")
    await_(lambda: json.loads(verb(cluster, "tasks", "--json", "--state=running").stdout)["tasks"], "it runs")
    first = set(alive(mark))
    start_drone(cluster)
    cluster.drones[0].pause()
    await_(lambda: any(each["attempt"] == 2 for each in json.loads(verb(cluster, "tasks", "--json").stdout)["tasks"]), "it has moved")
    result = verb(cluster, "stop", "--wait", task)
    still_runs = first & set(alive(mark))
    cluster.drones[0].resume()
    assert still_runs and result.returncode == 0 and b"warning: web may still run on" in result.stderr, result
    await_(lambda: not alive(mark), "the drone stops it")
    cluster.await_drones()
    assert verb(cluster, "stop", "--wait", task).stderr == b""


def test_a_stop_that_goes_on_is_listed_and_not_reported_as_done(cluster):
    task, mark = start_stubborn(cluster, "--grace", "1h")
    cluster.await_task(run(cluster, "sleep", "600")[0], "running")
    result = verb(cluster, "stop", "--wait", "--timeout", "3s", task, "nosuch")
    assert result.returncode == 8 and b"accepted for 1 of 2" in result.stderr and b"done" not in result.stderr
    listed = json.loads(verb(cluster, "tasks", "--json", "--state", "stopping").stdout)["tasks"]
    assert [entry["id"] for entry in listed] == [task]
    os.kill(alive(mark)[0], signal.SIGKILL)


def test_a_wait_that_ends_without_a_leader_says_only_that_the_change_was_accepted(cluster):
    service, _ = run(cluster, "--replicas", "1", "--label", "no=where", "sleep", "600")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(verb, cluster, "scale", "--wait", "--timeout", f"{4 * SLOWNESS}s", service, "3")
        await_(lambda: b'"replicas":3' in verb(cluster, "tasks", "--json", service).stdout, "it is scaled")
        cluster.queens[0].pause()
    cluster.queens[0].resume()
    result = waiting.result()
    assert result.returncode == 9 and b"(no leader answers)" in result.stderr and b"within" not in result.stderr, result


@pytest.mark.parametrize("name, status", [("scale", 9), ("drain", 9), ("tasks", 3)])
def test_timeout_also_holds_if_the_queens_hang_just_before_it(cluster, name, status):
    await_program(cluster, *run(cluster, "sleep", "600"))
    service, _ = run(cluster, "--replicas", "1", "--label", "no=where", "sleep", "600")
    arguments = {"scale": [service, "2"], "drain": [cluster.drones[0].address], "tasks": [service]}[name]
    hang = threading.Timer(4 * SLOWNESS, cluster.queens[0].pause)
    begun = time.monotonic()
    hang.start()
    result = verb(cluster, name, "--wait", "--timeout", f"{6 * SLOWNESS}s", *arguments)
    took = time.monotonic() - begun
    hang.join()
    cluster.queens[0].resume()
    assert took < 9.5 * SLOWNESS and result.returncode == status, result  # a request with a timeout of its own ends after 10 s
