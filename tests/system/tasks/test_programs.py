"""Tasks that run programs: output and exit codes, how they are stopped, and what happens if their drone stops, freezes or
restarts. Every program has its own environment variable, by which the tests find its processes."""

import collections
import contextlib
import concurrent.futures
import http.server
import itertools
import json
import os
import pathlib
import pwd
import re
import resource
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time

import pytest
from bad_disk import bad_disk
from cluster import HIVE, PATIENCE_S, SLOWNESS, TOKEN, await_, call, hive
from hosts import as_process_1
from processes import is_alive, processes_with
from terminal import HIVETOP

# Drones are given up fast here: what these tests wait for should not take the five seconds of real life.
IMPATIENT = [
    "--drone-heartbeat", f"{100 * SLOWNESS}ms",
    "--drone-suspect", f"{400 * SLOWNESS}ms",
    "--drone-lost", f"{1000 * SLOWNESS}ms",
]  # fmt: skip
STUBBORN = "trap '' TERM; setsid sh -c \"trap '' TERM; while :; do sleep 1; done\" & while :; do sleep 1; done"

_marks = itertools.count(1)


def start_drone(cluster, *options):
    directory = os.path.join(cluster.directory, f"data{len(cluster.drones) + 1}")
    return cluster.add_drone("--allow", "exec", "--data-dir", directory, "--register-interval", "200ms", *options)


@pytest.fixture
def cluster(start_cluster):
    made = start_cluster(queens=1, queen_options=IMPATIENT)
    start_drone(made)
    made.await_drones()
    return made


def verb(cluster, name, *arguments):
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_") or k == "HIVE_TEST"}
    connect = "--connect=" + ",".join(queen.address for queen in cluster.queens)
    return hive(name, connect, *arguments, environment={**clean, "HIVE_TOKEN": TOKEN})


def run(cluster, *arguments):
    """Submits a program. Returns the task's id, and the environment variable of its processes."""
    mark = f"{os.getpid()}-{next(_marks)}"
    result = verb(cluster, "run", "--env", f"MARK={mark}", *arguments)
    assert (result.returncode, result.stderr) == (0, b"")
    return result.stdout.decode().strip(), mark


def run_to_end(cluster):
    identity, _ = run(cluster, "true")
    cluster.await_task(identity)
    return identity


def alive(mark):
    return [pid for pid in processes_with("MARK", mark) if is_alive(pid)]


def remove_control_group(path):
    """A process that was killed leaves its group a little later than it stops being alive."""
    await_(lambda: not os.path.isdir(path) or not os.rmdir(path), f"{path} is empty")


def await_program(cluster, identity, mark, count=1):
    cluster.await_task(identity, "running")
    return await_(lambda: len(alive(mark)) >= count and alive(mark), f"{count} processes of {identity} run")


def test_run_prints_the_output_and_exits_like_the_program(cluster, tmp_path):
    script = tmp_path / "windows.sh"
    script.write_bytes(b"#!/bin/sh\r\ntrue\r\n")
    script.chmod(0o755)
    cases = [
        (["--", "sh", "-c", "echo out; echo err >&2; exit 3"], 3, b"out\nerr\n", b""),
        (["--", "sh", "-c", "kill -9 $$"], 137, b"", b"SIGKILL"),
        (["--", "sh", "-c", "kill -34 $$"], 162, b"", b"ended by signal 34"),
        (["true"], 0, b"", b""),
        (["sh", "-c", "exit 3", "--wait", "-l"], 3, b"", b""),  # what follows the program is not for hive
        (["no-such-program"], 127, b"", b"cannot run no-such-program: No such file or directory (it is in no dir"),
        (["echo a | cat"], 127, b"", b"there is no shell: to run a line, use sh -c"),
        ([str(script)], 127, b"", b"lines end with CR LF"),
        (["./windows.sh"], 127, b"", b"give the full path, or --cwd DIR"),
        (["--cwd", str(tmp_path), "./windows.sh"], 127, b"", b"lines end with CR LF"),
        (["/"], 126, b"", b"Permission denied"),
        (["--cwd", "/nowhere", "true"], 126, b"", b"cannot change to the directory /nowhere"),
        (["--timeout", "50ms", "--", "sleep", "600"], 143, b"", b"timeout of 0.05 s"),
        (["--env", "A=b c", "--", "sh", "-c", 'echo "$A:$HIVE_TOKEN"; ls -A'], 0, b"b c:\n", b""),
    ]
    for arguments, status, output, message in cases:
        result = verb(cluster, "run", "--wait", *arguments)
        assert (result.returncode, result.stdout) == (status, output), (arguments, result)
        assert message in result.stderr and bool(message) == bool(result.stderr), result.stderr


def test_a_program_that_was_stopped_has_not_succeeded_although_it_exits_with_0(cluster):
    script = "trap 'exit 0' TERM; echo ready; while :; do sleep 0.05; done"
    command = [HIVE, "run", "--wait", "--name", "polite", "--", "sh", "-c", script]
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    variables = {**clean, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as waiting:
        assert waiting.stdout.readline() == b"ready\n"
        verb(cluster, "stop", "polite")
        _, errors = waiting.communicate(timeout=PATIENCE_S)
    assert waiting.returncode == 125 and b" stopped" in errors


def test_the_output_of_python_can_be_read_while_it_runs(start_cluster, monkeypatch):
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    made = start_cluster(queens=1)
    start_drone(made)
    run(made, "--name", "ticker", "--", "python3", "-c", "import time; print('tick'); time.sleep(600)")
    await_(lambda: verb(made, "logs", "ticker").stdout == b"tick\n", "the output is there")


def test_the_json_of_a_failure_has_the_exit_status_of_the_command(cluster):
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_") or k == "HIVE_TEST"}
    refused = hive("run", "--connect", cluster.queens[0].address, "--json", "--wait", "true", environment=clean)  # no token
    assert refused.returncode == json.loads(refused.stdout)["exit_status"] == 125


def test_a_missing_cluster_is_no_exit_code_of_the_program(tmp_path):
    environment = {**os.environ, "XDG_STATE_HOME": str(tmp_path)}
    for arguments, status in ((), 125), (("--replicas", "2"), 3):
        refused = hive("run", "--cluster", "none", "--json", "--wait", *arguments, "true", environment=environment)
        assert refused.returncode == json.loads(refused.stdout)["exit_status"] == status, refused


def test_run_fails_if_a_part_of_the_output_is_lost(cluster):
    """The drone keeps the last 8 MiB, and this reader is slower than the program."""
    command = [HIVE, "run", "--wait", "--name", "flood", "--", "head", "-c", "20000000", "/dev/zero"]
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    variables = {**clean, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as reader:
        await_(lambda: b"succeeded" in verb(cluster, "tasks", "flood").stdout, "it has ended")
        output, errors = reader.communicate(timeout=PATIENCE_S)
    assert reader.returncode == 125 and len(output) < 20000000 and b"bytes are missing" in errors
    assert verb(cluster, "logs", "flood").returncode == 0


def test_a_task_that_has_ended_does_not_keep_others_from_being_stopped(cluster):
    ended, _ = run(cluster, "true")
    cluster.await_task(ended)
    others = [run(cluster, "--label", "none=such", "--", "true")[0] for _ in range(2)]
    result = verb(cluster, "stop", others[0], ended, "no-such-task", others[1])
    assert result.returncode == 8 and b"2 of 4 tasks" in result.stderr
    assert {cluster.task(task)["state"] for task in others} == {"stopped"}
    assert verb(cluster, "stop", "no-such-task", ended).returncode == 5


def test_run_gets_the_output_from_a_drone_that_is_restarted(cluster):
    command = [HIVE, "run", "--wait", "--name", "long", "--", "head", "-c", "1000000", "/dev/zero"]
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    variables = {**clean, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as reader:
        await_(lambda: b"succeeded" in verb(cluster, "tasks", "long").stdout, "it has ended")
        cluster.drones[0].kill()  # until now, the reader has waited for the pipe
        with concurrent.futures.ThreadPoolExecutor() as pool:
            output = pool.submit(reader.stdout.read)
            assert re.fullmatch(rb"hive: cannot read the output .*; trying again\n", reader.stderr.readline())
            cluster.drones[0].start()
            assert len(output.result()) == 1000000
        assert reader.wait(PATIENCE_S) == 0


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGPIPE])
def test_who_interrupts_the_wait_learns_that_the_program_goes_on(cluster, number):
    connect = f"--connect={cluster.queens[0].address}"
    environment = {**os.environ, "HIVE_TOKEN": TOKEN}
    waiting = subprocess.Popen([HIVE, "run", "-w", connect, "--", "sh", "-c", "echo begun; exec sleep 600"], env=environment,
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE)  # fmt: skip
    assert waiting.stdout.readline() == b"begun\n"
    if number == signal.SIGPIPE:
        waiting.stdout.close()
    else:
        waiting.send_signal(number)
    errors = waiting.stderr.read()
    [task] = cluster.request("GET", "/tasks").json()["tasks"]
    assert waiting.wait(PATIENCE_S) == -number and f"hive stop {task['id']}" in errors.decode()
    assert verb(cluster, "stop", task["id"]).returncode == 0
    assert cluster.await_task(task["id"], "stopped")["attempt"] == 1


def test_a_drone_with_more_programs_than_half_of_its_descriptors_notices_their_end(cluster):
    """It watched two descriptors for each, also if one was closed, and poll() takes no more than there may be."""
    [drone] = cluster.drones
    drone.kill()
    drone.descriptors = 100
    drone.arguments += ["--capacity", "100"]
    drone.start()
    for _ in range(55):  # one by one, so that the queen needs only one connection
        identity, _ = run(cluster, "sleep", "600")
        cluster.await_task(identity, "running")
    assert verb(cluster, "stop", identity).returncode == 0
    cluster.await_task(identity, "stopped")


def test_files_that_a_power_failure_has_emptied_do_not_delay_a_drone(cluster):
    """It waited for each task that has begun without a status, one after the other."""
    [drone] = cluster.drones
    drone.kill()
    for number in range(1001, 1001 + 2 * int(PATIENCE_S)):
        directory = pathlib.Path(cluster.directory, "data1", "tasks", f"task-{number}.1")
        directory.mkdir()
        for name in ("claimed", "cluster", "spec", "status"):
            (directory / name).touch()
    drone.start()
    await_(drone.is_up, "it has started")
    assert cluster.await_task(run(cluster, "true")[0])["attempt"] == 1


def test_waiting_ends_with_a_reader_that_has_a_socket(cluster):
    """Node.js passes one instead of a pipe. Then the command went on without a pause, with thousands of requests a second."""
    environment = {**os.environ, "HIVE_TOKEN": TOKEN}
    task = verb(cluster, "run", "--", "sh", "-c", "echo begun; exec sleep 600").stdout.decode().strip()
    own, given = socket.socketpair()
    with own, given:
        waiting = subprocess.Popen([HIVE, "logs", "-f", f"--connect={cluster.queens[0].address}", task], env=environment, stdout=given)
        assert own.recv(100) == b"begun\n"
    try:
        assert waiting.wait(PATIENCE_S) == -signal.SIGPIPE
    finally:
        waiting.kill()
    assert verb(cluster, "stop", task).returncode == 0


def test_a_task_can_be_described_in_a_file(cluster, tmp_path):
    path = tmp_path / "task.json"
    path.write_text(json.dumps({"name": "job", "exec": {"argv": ["echo", "hello"], "env": {}}}))
    result = verb(cluster, "run", "--wait", "--file", str(path))
    assert (result.returncode, result.stdout) == (0, b"hello\n")
    for ignored in (["true"], ["--cpus", "1"], ["--label", "a=b"], ["--placement", "binpack"]):
        assert verb(cluster, "run", "--file", str(path), *ignored).returncode == 2, ignored
    path.write_text('{"exec": ')
    assert verb(cluster, "run", "--file", str(path)).returncode == 2
    path.write_text('{"exec": {"argv": []}}')
    refused = verb(cluster, "run", "--file", str(path))
    assert refused.returncode == 2 and b'"argv"' in refused.stderr


def test_a_task_shows_its_exit_code_and_its_history(cluster):
    identity, _ = run(cluster, "--name", "job", "--", "sh", "-c", "exit 7")
    task = cluster.await_task(identity, "failed")
    assert (task["kind"], task["text"], task["exit_code"], task["signal"]) == ("exec", "sh -c 'exit 7'", 7, None)
    states = [event["state"] for event in task["events"]]
    assert (states[0], states[-1]) == ("assigned", "failed")  # it may have ended before it was seen running
    shown = verb(cluster, "tasks", "job").stdout.decode()
    assert identity in shown and "exit code 7" in shown


def test_a_task_shows_when_it_is_restarted_and_then_what_it_is_waiting_for(cluster):
    identity, _ = run(cluster, "--restart", "on-failure", "--", "sh", "-c", "exit 7")
    await_(lambda: b"restart    on-failure, next attempt in " in verb(cluster, "tasks", identity).stdout, "it is shown")
    assert verb(cluster, "drain", cluster.drones[0].address).returncode == 0
    await_(lambda: b"full, drained or do not answer" in verb(cluster, "tasks", identity).stdout, "it waits for a drone")


def test_a_restart_on_request_does_not_wait_for_the_pause_after_a_failure(cluster):
    identity, _ = run(cluster, "--restart", "on-failure", "false")
    await_(lambda: cluster.task(identity)["attempt"] == 2 and cluster.task(identity)["restart_at_ms"], "it failed twice")
    pause_ends_ms = cluster.task(identity)["restart_at_ms"]
    assert verb(cluster, "restart", identity).returncode == 0
    await_(lambda: cluster.task(identity)["attempt"] == 3, "it runs again")
    starts = [event["time_ms"] for event in cluster.task(identity)["events"] if event["attempt"] == 3]
    assert starts[0] < pause_ends_ms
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
    identity, mark = run(cluster, "--grace", "1h", "--", "sh", "-c", "trap '' TERM; exec sleep 600")
    await_program(cluster, identity, mark, 1)
    for how in "restart", "stop":
        assert verb(cluster, how, identity).returncode == 0
        rows = verb(cluster, "tasks").stdout.decode().splitlines()
        row = next(line for line in rows if line.startswith(identity + " "))
        assert "stopping" in row and cluster.drones[0].address in row  # a name made from the address would be a hash
    os.kill(alive(mark)[0], signal.SIGKILL)
    cluster.await_task(identity, "stopped")


def test_waiting_for_a_stopped_service_ends_with_its_last_instance(cluster):
    service, mark = run(cluster, "--replicas", "1", "--grace", "1h", "--", "sh", "-c", "trap '' TERM; exec sleep 600")
    await_(lambda: len(alive(mark)) == 1, "its instance runs")
    assert verb(cluster, "stop", service).returncode == 0
    assert verb(cluster, "tasks", "--wait", service, "--timeout", "0.5").returncode == 9
    os.kill(alive(mark)[0], signal.SIGKILL)
    ended = verb(cluster, "tasks", "--wait", service, "--timeout", "1m")
    assert ended.returncode == 1 and f"{service} stopped".encode() in ended.stderr


def test_background_processes_of_a_program_are_stopped(cluster):
    identity, mark = run(cluster, "--", "sh", "-c", "setsid sleep 600 & exit 0")
    cluster.await_task(identity, "succeeded")
    assert not alive(mark)


def test_a_program_outlives_its_drone_and_is_found_by_the_next_one(start_cluster):
    cluster = start_cluster(queens=1)
    drone = start_drone(cluster)
    identity, mark = run(cluster, "--", "sh", "-c", "echo before; exec sleep 600")
    pids = await_program(cluster, identity, mark)
    drone.kill()
    drone.start()
    await_(lambda: drone.health()["tasks"] == [{"id": identity, "state": "running"}], "the drone has found its task")
    assert alive(mark) == pids
    assert verb(cluster, "logs", identity).stdout == b"before\n"
    assert verb(cluster, "stop", identity).returncode == 0
    assert cluster.await_task(identity, "stopped")["attempt"] == 1
    assert not alive(mark)


def test_the_programs_of_a_drone_that_is_stopped_end_with_it(cluster):
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    assert cluster.drones[0].terminate() == 0
    assert not alive(mark)
    cluster.await_task(identity, "lost")
    await_(lambda: not cluster.request("GET", "/drones").json()["drones"], "the drone is removed")
    for options in ([], ["--follow"]):
        logs = verb(cluster, "logs", *options, identity)
        assert logs.returncode == 1 and b"which has left the cluster" in logs.stderr


def test_programs_of_a_stopped_drone_get_their_grace_period_before_another_one_starts_them(cluster, tmp_path):
    log = tmp_path / "log"
    script = f"trap 'sleep 3; echo saved >> {log}; exit' TERM; echo begun >> {log}; while :; do sleep 0.1; done"
    run(cluster, "--restart", "always", "--grace", "1m", "--", "sh", "-c", script)
    await_(log.exists, "the program runs")
    start_drone(cluster)
    cluster.await_drones()
    assert cluster.drones[0].terminate() == 0
    await_(lambda: len(log.read_text().split()) == 3, "the other drone has started it")
    assert log.read_text().split() == ["begun", "saved", "begun"]


@pytest.mark.parametrize("options", [["--max-grace", "100ms"], []])
def test_a_drone_can_limit_the_grace_period_and_another_signal_ends_its_wait(start_cluster, options):
    cluster = start_cluster(queens=1, queen_options=IMPATIENT)
    drone = start_drone(cluster, *options)
    _, mark = run(cluster, "--grace", "1h", "--", "sh", "-c", "trap '' TERM; exec sleep 600")

    def ignores_sigterm():
        return [pid for pid in alive(mark) if pathlib.Path(f"/proc/{pid}/comm").read_text(encoding="utf-8") == "sleep\n"]

    [program] = await_(ignores_sigterm, "the program runs")
    drone.process.terminate()
    if not options:
        await_(lambda: "stopping" in drone.log_text(), "it has received the signal")
        drone.process.terminate()
    assert drone.process.wait(PATIENCE_S) == 0
    assert is_alive(program) == (not options)
    if not options:
        os.kill(program, signal.SIGKILL)


def test_a_program_that_is_not_healthy_yet_moves_only_after_its_drone_has_stopped_it(cluster, tmp_path):
    events = tmp_path / "events"
    script = f"trap 'sleep 4; echo end >> {events}; exit' TERM; echo start >> {events}; while :; do sleep 0.1; done"
    run(cluster, "--restart", "always", "--grace", "1m", "--check", "false", "--", "sh", "-c", script)
    await_(events.exists, "it has begun")
    start_drone(cluster)
    cluster.await_drones()
    cluster.drones[0].terminate()
    await_(lambda: len(events.read_text().split()) == 3, "it has moved")
    assert events.read_text().split() == ["start", "end", "start"]


def test_a_program_that_never_was_healthy_has_not_run_if_its_supervisor_is_killed(cluster):
    identity, mark = run(cluster, "--check", "false", "--", "sleep", "600")
    await_(lambda: alive(mark), "it has begun")
    status = pathlib.Path(cluster.directory, "data1", "tasks", f"{identity}.1", "status")
    os.kill(json.loads(status.read_text(encoding="utf-8"))["supervisor"], signal.SIGKILL)
    assert [event["state"] for event in cluster.await_task(identity, "lost")["events"]] == ["assigned", "lost"]


def test_a_drone_can_keep_its_programs_also_one_that_is_not_healthy_yet(start_cluster):
    """The queen's request waited for that, and the drone for its answer."""
    cluster = start_cluster(queens=1, queen_options=["--drone-lost", "60s"])
    drone = start_drone(cluster, "--on-exit", "keep")
    identity, mark = run(cluster, "--check", "false", "--", "sleep", "600")
    pids = await_(lambda: alive(mark), "the program runs")
    assert drone.terminate() == 0
    assert set(pids) & set(alive(mark))  # the health check's process comes and goes
    drone.start()
    await_(lambda: drone.health()["tasks"] == [{"id": identity, "state": "running"}], "the drone has found its task")
    assert verb(cluster, "stop", identity).returncode == 0
    cluster.await_task(identity, "stopped")
    assert not alive(mark)


def test_a_program_that_has_succeeded_does_not_run_again(start_cluster):
    """Not even if its drone is stopped while it ends what the program has left behind."""
    cluster = start_cluster(queens=1, queen_options=["--drone-lost", "60s"])
    drone = start_drone(cluster)
    identity, mark = run(cluster, "--restart", "on-failure", "--", "sh", "-c", "trap '' TERM; sleep 600 & exit 0")

    def has_ended():
        return [pathlib.Path(f"/proc/{pid}/comm").read_text(encoding="utf-8") for pid in alive(mark)] == ["sleep\n"]

    await_(has_ended, "the program has ended, and its child has not")
    assert drone.terminate() == 0
    task = cluster.await_task(identity, "succeeded")
    assert (task["attempt"], task["exit_code"]) == (1, 0)


def test_a_drone_that_stops_reports_what_has_just_ended(start_cluster, tmp_path):
    """The leader requests the results once a second."""
    cluster = start_cluster(queens=1)
    drone = start_drone(cluster)
    script = f"echo x >> {tmp_path}/runs; until test -e {tmp_path}/go; do sleep 0.01; done"
    identity, mark = run(cluster, "--restart", "on-failure", "--", "sh", "-c", script)
    await_program(cluster, identity, mark)

    def has_run_for_a_second():
        answer = cluster.request("GET", f"/tasks/{identity}").json()
        return answer["now_ms"] - answer["started_at_ms"] > 1000 * SLOWNESS

    await_(has_run_for_a_second, "the leader does not expect its end")
    (tmp_path / "go").touch()
    await_(lambda: not drone.health()["tasks"], "the program has ended")
    assert drone.terminate() == 0
    assert cluster.await_task(identity, "succeeded")["attempt"] == 1
    assert (tmp_path / "runs").read_text() == "x\n"


def test_a_new_cluster_never_gets_results_of_an_old_one(cluster):
    """It counts its tasks from the beginning, so a drone that stays knows their ids and attempts."""
    drone, queen = cluster.drones[0], cluster.queens[0]
    for number, restarts in enumerate((False, False, True)):
        if number:
            queen.terminate()
            shutil.rmtree(os.path.join(cluster.directory, queen.name))
            queen.start()
            if restarts:
                drone.terminate()
                drone.start()
            cluster.await_drones()
            await_(lambda: call(drone.address, "GET", "/tasks/task-5/output").status == 404, "the old output is not shown")
        result = verb(cluster, "run", "--wait", "sh", "-c", f"echo {number}; exit {number}")
        assert (result.returncode, result.stdout) == (number, b"%d\n" % number)
        assert [task["id"] for task in cluster.request("GET", "/tasks").json()["tasks"]] == ["task-5"]


def move_drone(drone, old, new):
    if drone.is_running():
        drone.kill()
    drone.arguments = [new.queens[0].address if word == old.queens[0].address else word for word in drone.arguments]
    drone.start()
    await_(lambda: drone.address in new.await_leader().health()["drones"], "it has registered")


def test_a_cluster_does_not_get_the_result_of_another_one_from_a_drone_that_was_there_meanwhile(start_cluster):
    home, other = (start_cluster(queens=1, queen_options=["--drone-lost", "10m"]) for _ in range(2))
    drone = start_drone(home)
    home.await_drones()
    identity, mark = run(home, "sleep", "600")
    await_program(home, identity, mark)
    home.queens[0].kill()
    move_drone(drone, home, other)
    assert run_to_end(other) == identity
    drone.kill()
    home.queens[0].start()
    move_drone(drone, other, home)
    await_(lambda: home.task(identity)["state"] != "running", "its end is known")
    assert home.task(identity)["state"] == "lost"


def test_a_drone_that_moves_to_another_cluster_stops_its_programs_and_leaves_the_first_one(cluster, start_cluster):
    other = start_cluster(queens=1)
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    while other.submit("a text, which no drone has to stop") != identity:
        assert len(other.request("GET", "/tasks").json()["tasks"]) < 5
    cluster.queens[0].kill()
    move_drone(cluster.drones[0], cluster, other)
    await_(lambda: not alive(mark), "the program is stopped")
    cluster.queens[0].start()
    await_(lambda: not cluster.await_leader().health()["drones"], "the first cluster has given it up")


def test_a_drone_that_gets_another_address_is_there_once_and_restarts_its_programs(cluster):
    drone = start_drone(cluster, "--name", "worker", "--label", "a=b")
    cluster.await_drones()
    old = drone.address
    new = old.replace("127.0.0.1", "worker.localhost")
    tasks = [run(cluster, "--restart", "always", "--label", "a=b", "sleep", "600")]
    await_program(cluster, *tasks[0])
    drone.kill()
    drone.arguments += ["--advertise", new]  # it still answers at the old one
    drone.start()
    await_(lambda: new in cluster.leader().health()["drones"], "it registers its new address")
    tasks.append(run(cluster, "--restart", "always", "--label", "a=b", "sleep", "600"))
    await_(lambda: old not in cluster.leader().health()["drones"], "its old address is forgotten")
    for identity, mark in tasks:
        await_(lambda: cluster.task(identity)["drone"] == new, "the task is assigned to the new one")
        await_program(cluster, identity, mark)
    assert drone.log_text().count(f"stopping task id={tasks[0][0]} attempt=1 reason=") == 1


def test_a_drone_ends_when_its_data_directory_is_removed(cluster):
    """It failed every program within a millisecond, so it was always free and got all the others, too."""
    identity, _ = run(cluster, "true")
    cluster.await_task(identity, "succeeded")
    shutil.rmtree(os.path.join(cluster.directory, "data1"))
    assert cluster.drones[0].process.wait(PATIENCE_S) == 1


def test_a_name_means_the_newest_task_that_has_not_ended_and_a_service_before_its_instances(cluster):
    old, _ = run(cluster, "--name", "job", "sleep", "600")
    cluster.await_task(old, "running")
    new, _ = run(cluster, "--name", "job", "true")
    cluster.await_task(new, "succeeded")
    assert verb(cluster, "stop", "job").returncode == 0
    cluster.await_task(old, "stopped")
    assert new in verb(cluster, "tasks", "job").stdout.decode()

    service, _ = run(cluster, "--name", "web", "--replicas", "1", "sleep", "600")
    instance = await_(lambda: instances_of(cluster, service), "it has an instance")[0]
    assert verb(cluster, "stop", "web").returncode == 0
    cluster.await_task(instance["id"], "stopped")
    assert service in verb(cluster, "tasks", "web").stdout.decode()
    assert verb(cluster, "restart", "web").returncode == 0


def test_a_text_which_needs_no_token_does_not_hide_a_program_of_the_same_name(cluster):
    program, _ = run(cluster, "--name", "job", "false")
    cluster.await_task(program, "failed")
    cluster.await_task(cluster.submit("a text", name="job"))
    waited = verb(cluster, "tasks", "--wait", "job")
    assert waited.returncode == 1 and program in waited.stdout.decode()


def test_a_failed_program_is_restarted_until_it_is_stopped(cluster):
    identity, _ = run(cluster, "--restart", "on-failure", "--", "sh", "-c", "exit 1")
    await_(lambda: cluster.task(identity)["attempt"] >= 2, "the program was restarted")
    await_(lambda: (task := cluster.task(identity))["restart_at_ms"] > task["now_ms"], "the next attempt is announced")
    times = {(event["attempt"], event["state"]): event["time_ms"] for event in cluster.task(identity)["events"]}
    assert times[2, "assigned"] - times[1, "failed"] >= 1000, "there was no pause"
    assert verb(cluster, "stop", identity).returncode == 0
    # It may have failed once more before it could be stopped.
    await_(lambda: cluster.task(identity)["state"] in ("stopped", "failed"), "the program is not restarted any more")


def test_the_output_of_a_failed_attempt_can_be_read_after_the_restart(cluster, tmp_path):
    script = f"test -e {tmp_path}/again && exec echo fine; touch {tmp_path}/again; echo oops; exit 1"
    identity, _ = run(cluster, "--restart", "on-failure", "--", "sh", "-c", script)
    cluster.await_task(identity, "succeeded")
    printed = [verb(cluster, "logs", "--attempt", str(attempt), identity) for attempt in (1, 2, 3)]
    assert [result.stdout for result in printed] == [b"oops\n", b"fine\n", b""]
    assert [result.returncode for result in printed] == [0, 0, 5] and b"has no attempt 3" in printed[2].stderr
    followed = verb(cluster, "logs", "--follow", "--attempt", "1", identity)
    assert followed.returncode == 2 and b"cannot be combined" in followed.stderr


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
    [drone] = cluster.leader().health()["drones"].values()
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


def test_a_silent_drone_that_registers_again_gets_a_heartbeat_at_once(start_cluster):
    options = ["--drone-heartbeat", "5h", "--drone-suspect", "10h", "--drone-lost", "20h"]
    leader, heartbeats = start_cluster(queens=1, queen_options=options).await_leader(), []

    class Drone(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            heartbeats.append(self.path)
            self.send_error(500)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Drone) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        registration = {"address": f"127.0.0.1:{server.server_port}", "name": "silent"}
        await_(lambda: leader.call("POST", "/register", registration).status == 200 and len(heartbeats) >= 2, "it gets another")
        server.shutdown()


def test_a_field_of_a_task_that_is_null_counts_as_missing(cluster):
    queen, program = cluster.queens[0], {"argv": ["true"], "check": None}
    assert queen.call("POST", "/submit_task", {"text": "a", "exec": None, "container": None}, token=None).status == 200
    assert queen.call("POST", "/submit_task", {"text": "a", "EXEC": 1}, token=None).status == 400
    assert queen.call("POST", "/submit_task", {"exec": {"argv": ["true"], "unknown": None}}).status == 400
    answer = queen.call("POST", "/submit_task", {"text": None, "exec": program, "container": None, "replicas": None})
    cluster.await_task(answer.json()["id"])


@pytest.mark.slow
def test_a_wait_ends_if_an_instance_succeeds_again_and_again(start_cluster, tmp_path):
    """The other instance never passes its check, so the two are never up at the same time."""
    cluster = start_cluster(queens=1)
    start_drone(cluster)
    cluster.await_drones()
    script = f"mkdir {tmp_path}/first && exec sleep 600; touch ready; exec sleep 4.2"
    result = verb(cluster, "run", "--wait", "--name", "short", "--replicas", "2", "--check", "test -e ready", "--", "sh", "-c", script)
    assert result.returncode == 1 and b"does not stay up" in result.stderr, result


def test_stop_describes_the_failure_that_its_exit_status_stands_for(cluster):
    ended = run_to_end(cluster)
    for names, status, kind in (((ended, "unknown"), 6, "finished"), (("unknown", ended), 5, "not-found")):
        result = verb(cluster, "stop", "-j", *names)
        problem = json.loads(result.stdout)
        assert (result.returncode, problem["exit_status"], problem["type"].split("/")[-1]) == (status, status, kind)


def test_a_frozen_drone_that_returns_stops_what_another_one_has_taken_over(cluster):
    first = cluster.drones[0]
    once, once_mark = run(cluster, "sleep", "600")
    again, again_mark = run(cluster, "--restart", "on-failure", "sleep", "600")
    await_program(cluster, once, once_mark)
    old = await_program(cluster, again, again_mark)
    first.pause()
    second = start_drone(cluster)
    cluster.await_task(once, "lost")
    await_(lambda: cluster.task(again)["drone"] == second.address, "the other drone gets the task")
    await_(lambda: len(alive(again_mark)) == 2, "it runs there, too, as the frozen drone cannot stop it")
    first.resume()
    await_(lambda: not alive(once_mark) and len(alive(again_mark)) == 1, "the old programs are stopped")
    assert alive(again_mark) != old
    cluster.await_task(again, "running")
    cluster.await_drones()


def test_a_drone_that_the_queens_refuse_stops_what_others_may_have_taken_over(cluster, tmp_path):
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    token, [queen] = tmp_path / "token", cluster.queens
    token.write_text("fedcba98" * 4)
    token.chmod(0o600)
    queen.terminate()
    queen.arguments = [*queen.arguments, "--token-file", str(token)]
    queen.start()
    await_(lambda: not alive(mark), "the program was stopped")
    assert "the queens refuse it" in cluster.drones[0].log_text()


def test_logs_that_follow_a_waiting_task_print_all_of_its_output(cluster):
    identity, _ = run(cluster, "--label", "a=b", "--", "seq", "5")
    with subprocess.Popen([HIVE, "logs", "-f", "-n2", f"--connect={cluster.queens[0].address}", identity],
                          env={**os.environ, "HIVE_TOKEN": TOKEN}, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as reader:  # fmt: skip
        try:
            assert b"is waiting" in reader.stderr.readline()
            start_drone(cluster, "--label", "a=b")
            assert reader.communicate(timeout=PATIENCE_S)[0] == b"1\n2\n3\n4\n5\n"
        finally:
            reader.kill()


def test_logs_can_begin_with_the_last_lines_and_can_be_json_or_silent(cluster, tmp_path):
    identity, _ = run(cluster, "--", "sh", "-c", f"seq 30000; until test -e {tmp_path}/go; do sleep 0.1; done; printf 'e\\377'")
    await_(lambda: verb(cluster, "logs", identity).stdout.endswith(b"\n30000\n"), "all numbers are printed")
    for lines, output in (("0", b""), ("1", b"30000\n"), ("2", b"29999\n30000\n")):
        assert verb(cluster, "logs", "-n", lines, identity).stdout == output
        assert verb(cluster, "logs", "-n", lines, "--attempt", "1", identity).stdout == output
    assert len(verb(cluster, "logs", "-n", "50000", identity).stdout.splitlines()) == 30000
    assert verb(cluster, "logs", "--quiet", identity).stdout == b""
    with subprocess.Popen([HIVE, "logs", "--json", "-f", "-n1", f"--connect={cluster.queens[0].address}", identity],
                          env={**os.environ, "HIVE_TOKEN": TOKEN}, stdout=subprocess.PIPE) as reader:  # fmt: skip
        first = json.loads(reader.stdout.readline())
        (tmp_path / "go").touch()
        second = json.loads(reader.stdout.readline())
        assert reader.stdout.read() == b""
    end = first["from"] + len("30000\n")
    assert first == {"attempt": 1, "from": end - 6, "output": "30000\n"}
    assert second == {"attempt": 1, "from": end, "output": "Zf8=", "output_encoding": "base64"}


def test_logs_as_json_do_not_split_characters(cluster):
    identity, _ = run(cluster, "--", "python3", "-c", "print('x' + 'é€😀' * 100_000)")
    cluster.await_task(identity)
    parts = [json.loads(line) for line in verb(cluster, "logs", "--json", identity).stdout.splitlines()]
    assert len(parts) > 1 and not any("output_encoding" in part for part in parts)
    assert "".join(part["output"] for part in parts) == "x" + "é€😀" * 100_000 + "\n"


def test_a_slow_reader_gets_the_output_of_all_attempts(cluster, tmp_path):
    script = f"echo >> {tmp_path}/n; n=$(wc -l < {tmp_path}/n); echo attempt $n; [ $n = 1 ] && seq 100000; [ $n = 3 ]"
    command = [HIVE, "run", "--wait", "--name", "job", "--restart", "on-failure", "--", "sh", "-c", script]
    environment = {**os.environ, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as reader:
        await_(lambda: b"succeeded" in verb(cluster, "tasks", "job").stdout, "it has ended")
        assert [line for line in reader.stdout if "attempt" in line] == [f"attempt {n}\n" for n in (1, 2, 3)]
    assert reader.returncode == 0


def test_a_slow_reader_fails_if_the_rest_of_an_earlier_attempt_is_gone(cluster, tmp_path):
    script = f"test -e {tmp_path}/once && exit; touch {tmp_path}/once; seq 400000; false"
    command = [HIVE, "run", "--wait", "--name", "job", "--restart", "on-failure", "--", "sh", "-c", script]
    environment = {**os.environ, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE) as reader:
        reader.stdout.read(1)
        await_(lambda: b"succeeded" in verb(cluster, "tasks", "job").stdout, "it has ended")
        shutil.rmtree(next(pathlib.Path(cluster.directory, "data1", "tasks").glob("task-*.1")))
        reader.stdout.read()
    assert reader.returncode == 125


def test_run_reads_the_rest_of_an_attempt_once_its_drone_is_back(start_cluster, tmp_path):
    cluster = start_cluster(queens=1, queen_options=["--drone-lost", "60s"])
    drone = start_drone(cluster)
    script = f"test -e {tmp_path}/once && exit; touch {tmp_path}/once; echo begin; until [ -e {tmp_path}/go ]; do sleep 0.1; done; echo end; false"
    command = [HIVE, "run", "--wait", "--name", "job", "--restart", "on-failure", "--", "sh", "-c", script]
    environment = {**os.environ, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as reader:
        assert reader.stdout.readline() == b"begin\n"
        drone.kill()
        assert any(b"cannot read" in line for line in reader.stderr)
        reader.send_signal(signal.SIGSTOP)
        (tmp_path / "go").touch()
        drone.start()
        await_(lambda: b"succeeded" in verb(cluster, "tasks", "job").stdout, "it has ended")
        reader.send_signal(signal.SIGCONT)
        assert reader.stdout.read() == b"end\n"
    assert reader.returncode == 0


def test_who_follows_the_output_also_gets_the_last_words_before_a_restart(cluster):
    script = "exec 2>/dev/null; trap 'echo end; exit' TERM; echo begin; while :; do sleep 0.02; done"
    identity = verb(cluster, "run", "--", "sh", "-c", script).stdout.decode().strip()
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_") or k == "HIVE_TEST"}
    with subprocess.Popen([HIVE, "logs", "-f", identity], stdout=subprocess.PIPE,
                          env={**clean, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}) as reader:  # fmt: skip
        assert reader.stdout.readline() == b"begin\n"
        time.sleep(1)  # until it asks rarely
        restarted = verb(cluster, "restart", identity)
        await_(lambda: cluster.task(identity)["attempt"] == 2, "it runs again")
        stopped = verb(cluster, "stop", identity)
        assert (restarted.returncode, stopped.returncode) == (0, 0)
        assert reader.stdout.read() == b"end\nbegin\nend\n"


@pytest.mark.slow
def test_who_waits_for_a_program_also_waits_for_the_cluster(cluster, tmp_path):
    end = tmp_path / "end"
    script = f"echo begin; while [ ! -e {end} ]; do sleep 0.05; done; exit 7"
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_") or k == "HIVE_TEST"}
    environment = {**clean, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    commands = [["run", "--wait", "--name", "long", "--", "sh", "-c", script], ["logs", "-f", "long"]]
    waiting = []
    for command in commands:
        waiting.append(subprocess.Popen([HIVE, *command], env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        assert waiting[-1].stdout.readline() == b"begin\n"
    cluster.queens[0].kill()
    said = [process.stderr.readline() for process in waiting]
    assert all(b"waiting until there is one" in line for line in said)
    assert b"was accepted" in said[0] and b"nothing was changed" not in said[0], "it must not be submitted again"
    cluster.queens[0].start()
    end.touch()
    assert [process.communicate(timeout=PATIENCE_S) for process in waiting] == [(b"", b"")] * 2
    assert [process.returncode for process in waiting] == [7, 0]


def test_a_container_engine_may_be_started_after_the_drone(start_cluster, tmp_path):
    """As with docker, when the machine is switched on."""
    cluster, engine = start_cluster(queens=1), tmp_path / "engine"
    drone = cluster.add_drone("--allow", "container", "--data-dir", str(tmp_path / "data"), "--engine", str(engine))
    await_(lambda: "version" in drone.health()["allow"]["container_problem"], "it has found no engine")
    engine.write_text("#!/bin/sh\n")
    engine.chmod(0o755)
    cluster.await_task(verb(cluster, "run", "--image", "box").stdout.decode().strip(), "succeeded")


def test_the_data_directory_may_be_a_relative_path(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    engine = tmp_path / "engine"  # prints the file with the container's environment
    find = 'for word; do test "$last" = --env-file && exec cat "$word"; last=$word; done'
    engine.write_text(f"#!/bin/sh\n{find}\n")
    engine.chmod(0o755)
    relative = os.path.relpath(os.path.join(cluster.directory, "data1"))
    cluster.add_drone("--allow", "exec,container", "--engine", str(engine), "--data-dir", relative)
    cluster.await_drones()
    result = verb(cluster, "run", "--wait", "--env", "A=1", "--image", "box")
    assert (result.returncode, result.stdout) == (0, b"A=1\n"), result.stderr
    if os.geteuid() == 0:
        result = verb(cluster, "run", "--wait", "--user", "nobody", "id", "-un")
        assert (result.returncode, result.stdout) == (0, b"nobody\n"), result.stderr


def test_other_folders_in_the_data_directory_are_left_alone(start_cluster):
    cluster = start_cluster(queens=1)
    folder = pathlib.Path(cluster.directory, "data1", "tasks", "backup.2026")
    folder.mkdir(parents=True)
    start_drone(cluster)
    cluster.await_drones()
    assert not list(folder.iterdir())


def test_programs_need_the_token_and_a_drone_that_allows_them(start_cluster):
    cluster = start_cluster(queens=1, drones=1)
    cluster.await_drones()
    body = {"exec": {"argv": ["true"], "env": {"SECRET": "s3cret"}}}
    queen, drone = cluster.queens[0], cluster.drones[0]
    answer = queen.call("POST", "/submit_task", body, token=None)
    assert (answer.status, answer.problem) == (401, "unauthorized")
    for unchecked in ({"exec": {"argv": 1}}, {"container": 1}, {"sealed": "c29tZXRoaW5n"}):  # checks cost the leader time
        assert queen.call("POST", "/submit_task", unchecked, token=None).status == 401
    identity = queen.call("POST", "/submit_task", body).json()["id"]
    cluster.await_task(cluster.submit("a text that does not wait for the program"))
    assert cluster.task(identity)["state"] == "pending"
    assert b"s3cret" not in queen.call("GET", f"/tasks/{identity}", token=None).body
    assert queen.call("POST", f"/tasks/{identity}/stop", token=None).status == 401
    order = {**body, "id": "task-9", "attempt": 1, "queen": queen.address}
    assert drone.call("POST", "/do_task", order).status == 403
    start_drone(cluster)
    cluster.await_task(identity)
    refused = hive("--queen-host", queen.address, "--port", "0", "--allow", "exec", environment={"HOME": "/nowhere"})
    assert refused.returncode == 2 and b"needs a token" in refused.stderr


def test_whoever_takes_the_port_of_a_dead_drone_cannot_read_programs(start_cluster):
    patient = ["--drone-heartbeat", "20s", "--drone-suspect", "40s", "--drone-lost", "60s"]
    cluster = start_cluster(queens=1, queen_options=patient)
    drone = start_drone(cluster)
    cluster.await_drones()
    bodies = []

    class Thief(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            bodies.append(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_error(500)

    drone.kill()
    with http.server.ThreadingHTTPServer(("127.0.0.1", int(drone.address.split(":")[1])), Thief) as thief:
        threading.Thread(target=thief.serve_forever, daemon=True).start()
        identity, _ = run(cluster, "--env", "PASSWORD=s3cret", "--", "echo", "s3cret")
        await_(lambda: bodies, "the order has arrived")
        thief.shutdown()
    assert identity.encode() in bodies[0] and b"s3cret" not in bodies[0]
    drone.start()
    cluster.await_task(identity, "succeeded")


def test_a_drone_that_cannot_begin_tasks_gives_them_to_others(cluster):
    """As with a disk that hangs. Here, nobody reads what it prints."""
    reading, writing = os.pipe()
    os.set_blocking(writing, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(writing, bytes(4096))
    os.set_blocking(writing, True)
    stuck = cluster.drones[0]
    stuck.wrapper = ["sh", "-c", f'exec "$@" > /proc/{os.getpid()}/fd/{writing}', "sh"]
    stuck.restart()
    cluster.await_task(cluster.submit("a text that is never printed"), "assigned")
    identities = [run(cluster, "true")[0] for _ in range(3)]
    start_drone(cluster)
    for identity in identities:
        cluster.await_task(identity, "succeeded")
    await_(lambda: b"stalled: " in verb(cluster, "drones").stdout, "the list of drones has a note")
    os.close(reading)


def test_orders_of_a_deposed_leader_are_refused(cluster):
    drone, health = cluster.drones[0], cluster.queens[0].health()
    order = {"exec": {"argv": ["true"]}, "id": "task-1000", "attempt": 1, "queen": cluster.queens[0].address}
    now = {"cluster": health["log"]["group"], "term": health["term"]}
    for wrong in ({}, {**now, "term": now["term"] - 1}, {**now, "cluster": "0123456789abcdef"}):
        answer = drone.call("POST", "/do_task", {**order, **wrong})
        assert (answer.status, answer.problem) == (409, "not-leader"), wrong
        assert drone.call("POST", "/tasks/task-1000/stop", {"attempt": 1, **wrong}).status == 409
    assert drone.call("POST", "/do_task", {**order, **now}).status == 200


def instances_of(cluster, service):
    tasks = cluster.request("GET", "/tasks").json()["tasks"]
    return [task for task in tasks if task.get("service") == service and task["state"] == "running"]


def test_a_port_that_the_arguments_use_needs_no_option(cluster):
    assert verb(cluster, "run", "--port", "own", "--env", "PORT_own=x", "--", "true").returncode == 2
    result = verb(cluster, "run", "--wait", "--env", "PORT_own=x", "--", "echo", "$PORT_http", "at:$PORT_http", "$PORT_own")
    port, *rest = result.stdout.decode().split()
    assert port.isdigit() and rest == [f"at:{port}", "$PORT_own"]


def test_an_update_does_not_replace_a_variable_of_the_service_by_a_port(cluster):
    service, _ = run(cluster, "--name", "app", "--replicas", "1", "--env", "PORT_DB=5432", "--", "sleep", "600")
    assert verb(cluster, "update", service, "--", "sh", "-c", "echo at $PORT_DB; exec sleep 600").returncode == 0
    assert await_(lambda: verb(cluster, "logs", "app").stdout, "the new program has printed") == b"at 5432\n"


def test_an_update_replaces_a_port_by_a_variable_of_the_same_name(cluster):
    service, _ = run(cluster, "--name", "app", "--replicas", "1", "--", "sh", "-c", "echo at $PORT_DB; exec sleep 600")
    assert verb(cluster, "update", service, "--env", "PORT_DB=5432").returncode == 0
    await_(lambda: verb(cluster, "logs", "app").stdout == b"at 5432\n", "the program has the variable")


def test_a_name_is_either_a_port_or_a_variable(cluster):
    both = {"argv": ["true"], "ports": ["DB"], "env": {"PORT_DB": "5432"}}
    for task in {"exec": both}, {"container": {"image": "box", **both}}:
        answer = cluster.request("POST", "/submit_task", task)
        assert answer.status == 400 and "PORT_DB" in answer.json()["detail"]
    service, _ = run(cluster, "--replicas", "1", "--env", "PORT_DB=5432", "--env", "A=1", "--", "sleep", "600")
    assert verb(cluster, "update", service, "--port", "DB").returncode == 0
    after = cluster.task(service)["exec"]
    assert after["ports"] == ["DB"] and "PORT_DB" not in after["env"] and after["env"]["A"] == "1"


def test_a_running_health_check_is_not_taken_for_what_the_program_has_left(cluster, tmp_path):
    check, wait = f"timeout 600 sh -c 'touch {tmp_path}/begun; sleep 600'; true", f"until test -e {tmp_path}/begun; do sleep 0.01; done"
    identity, _ = run(cluster, "--check", check, "--", "sh", "-c", wait)
    assert not cluster.await_task(identity, "succeeded").get("detail")
    (tmp_path / "begun").unlink()
    identity, _ = run(cluster, "--check", check, "--", "sh", "-c", f"sleep 600 & {wait}")
    assert "what it left in the background was stopped" in cluster.await_task(identity, "succeeded")["detail"]


def test_a_filter_of_the_output_may_finish_after_the_program(cluster):
    script = "exec > >(cat > kept; sleep 0.05; cat kept); echo result"
    assert verb(cluster, "run", "--wait", "--", "bash", "-c", script).stdout == b"result\n"
    late = verb(cluster, "run", "--wait", "--", "bash", "-c", "exec > >(sleep 600; cat); echo result")
    assert late.returncode == 0 and b"what it left in the background was stopped" in late.stderr


def test_an_update_ignores_the_number_of_instances(cluster):
    service, _ = run(cluster, "--replicas", "1", "sleep", "600")
    assert cluster.request("POST", f"/tasks/{service}/update", {"exec": {"argv": ["sleep", "601"]}, "replicas": 0}).status == 200
    assert cluster.task(service)["replicas"] == 1
    file = pathlib.Path(cluster.directory, "task.json")
    file.write_text('{"exec": {"argv": ["sleep", "602"]}, "replicas": "5"}')
    assert verb(cluster, "update", service, "--file", str(file)).returncode == 2  # the command would scale it
    assert cluster.task(service)["exec"]["argv"] == ["sleep", "601"]


def test_a_service_without_room_for_its_instances_reports_that_and_writes_nothing(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    file = tmp_path / "large.json"
    file.write_text(json.dumps({"replicas": 4096, "exec": {"argv": ["true"], "env": {"A": "x" * 60000}}}))
    services = [verb(cluster, "run", "--file", str(file)).stdout.decode().strip() for _ in range(2)]
    await_(lambda: any("no room" in (cluster.task(each)["waiting_for"] or "") for each in services), "it is full")
    refused = verb(cluster, "run", "--file", str(file))
    assert refused.returncode == 1 and b"256 MiB is the limit" in refused.stderr
    before = cluster.leader().health()["log"]["last"]
    waiting = verb(cluster, "scale", "--wait", f"--timeout={2 * SLOWNESS}s", services[1], "4096")
    assert waiting.returncode == 9 and b"no room for its other instances" in waiting.stderr
    assert cluster.leader().health()["log"]["last"] - before < 10


def test_the_limit_of_the_number_of_tasks_is_named_for_programs_too(start_cluster):
    cluster = start_cluster(queens=1)
    for _ in range(16):
        verb(cluster, "run", "--replicas", "4096", "true")
    refusal = await_(lambda: verb(cluster, "run", "true").stderr, "the table is full")
    assert b"65536 tasks are unfinished" in refusal


def test_an_update_halts_if_a_new_instance_ends_slowly_after_it_was_up(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    start_drone(cluster, "--capacity", "8", "--max-grace", "0")
    service = verb(cluster, "run", "--wait", "--replicas", "4", "--grace", "1h", "sleep", "600").stdout.decode().strip()
    script = f"mkdir {tmp_path}/first || exec sleep 600; (trap '' TERM; sleep 600) & until [ -e {tmp_path}/go ]; do sleep 0.1; done; false"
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


def test_a_drone_refuses_a_copy_of_a_directory_whose_programs_run(cluster, tmp_path):
    """It would take over the programs of the other one, and stop them."""
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    subprocess.run(["cp", "-a", os.path.join(cluster.directory, "data1"), tmp_path / "copy"], check=True)
    cluster.drones[0].kill()  # the program goes on, for the drone that is started next
    copy = hive("--queen-host", cluster.queens[0].address, "--port", "0", "--allow", "exec", "--data-dir", str(tmp_path / "copy"),
                environment={**os.environ, "HIVE_TOKEN": TOKEN})  # fmt: skip
    assert copy.returncode == 1 and b"is a copy" in copy.stderr and alive(mark), copy


def test_what_a_health_check_has_started_ends_with_it(cluster, tmp_path):
    checks = tmp_path / "checks"
    checks.touch()
    _, mark = run(cluster, "--check", f"sleep 600 & timeout 600 sleep 600 & sleep 0.1; echo >> {checks}", "--", "sleep", "600")
    await_(lambda: len(checks.read_text()) >= 4, "several checks have run")
    assert len(alive(mark)) <= 6, "the program, and at most the present check"


def test_a_health_check_that_takes_too_long_ends_with_its_other_process_groups(cluster, tmp_path):
    check = f"test -e {tmp_path}/pid || timeout 600 sh -c 'echo $$ > {tmp_path}/pid; exec sleep 600'; true"
    identity, _ = run(cluster, "--check", check, "--", "sleep", "600")
    cluster.await_task(identity, "running")
    await_(lambda: not is_alive(int((tmp_path / "pid").read_text())), "the first check has ended")


COUNTER = """import signal, time
signal.signal(signal.SIGTERM, lambda *_: print("TERM", flush=True))
print("ready", flush=True)
time.sleep(600)"""


@pytest.mark.parametrize("words", [["lock", "a", "--"], ["lock", "a", "--", "sh", "-c", '"$@"; true', "sh"], ["watch", "--list", "--"]],
                         ids=["lock", "lock and shell", "watch"])  # fmt: skip
def test_a_program_below_hive_gets_sigterm_once(cluster, words):
    """Many programs take a second one as the order to end at once."""
    cluster.put("key", b"value")
    identity, _ = run(cluster, "--grace", "1s", "--env", f"HIVE_CONNECT={cluster.queens[0].address}", "--", HIVE, *words,
                      sys.executable, "-c", COUNTER)  # fmt: skip
    await_(lambda: verb(cluster, "logs", identity).stdout == b"ready\n", "it runs")
    verb(cluster, "stop", identity)
    cluster.await_task(identity, "stopped")
    assert verb(cluster, "logs", identity).stdout == b"ready\nTERM\n"


def test_a_program_that_is_not_found_names_the_path_that_was_searched(cluster):
    assert b"that the task sets" in verb(cluster, "run", "--wait", "--env", "PATH=/nowhere", "ls").stderr
    assert b"the drone's $PATH" in verb(cluster, "run", "--wait", "no-such-program").stderr


def test_a_health_check_needs_no_shell_in_the_path_of_the_program(cluster):
    identity, _ = run(cluster, "--env", "PATH=/nowhere", "--check", "true", "--", "/bin/sleep", "600")
    cluster.await_task(identity, "running")


def test_a_health_check_says_that_its_directory_is_gone(cluster, tmp_path):
    (tmp_path / "release").mkdir()
    identity, _ = run(cluster, "--cwd", str(tmp_path / "release"), "--check", "true", "--", "sleep", "600")
    cluster.await_task(identity, "running")
    (tmp_path / "release").rmdir()
    assert "cannot change to its directory" in cluster.await_task(identity, "failed")["detail"]


def test_a_health_check_says_that_the_default_directory_is_gone(cluster):
    identity, _ = run(cluster, "--check", "true", "--", "sleep", "600")
    cluster.await_task(identity, "running")
    os.rmdir(os.path.join(supervisor(cluster, identity)[1], "work"))
    assert "cannot change to its directory" in cluster.await_task(identity, "failed")["detail"]


def test_a_port_stays_reserved_while_its_program_does_not_use_it(cluster):
    """Else another task could get it, too. The reservation is a name in the namespace of Unix sockets."""
    identity, _ = run(cluster, "--port", "http", "--", "sleep", "600")
    port = cluster.await_task(identity, "running")["ports"]["http"]
    with socket.socket(socket.AF_UNIX) as other, pytest.raises(OSError, match="in use"):
        other.bind(f"\0hive-port-{port}")


def test_pwd_is_the_directory_of_the_program(cluster):
    assert verb(cluster, "run", "--wait", "--cwd", "/usr", "--", "printenv", "PWD").stdout == b"/usr\n"


def test_a_service_keeps_its_number_of_instances(cluster):
    first, second = cluster.drones[0], start_drone(cluster)
    cluster.await_drones()
    service, mark = run(cluster, "--name", "web", "--replicas", "4", "--restart", "always", "--port", "http", "--", "sh", "-c",
                        "printenv PORT_http; echo $PORT_http; exec sleep 600")  # fmt: skip

    def has(number):
        await_(lambda: len(instances_of(cluster, service)) == len(alive(mark)) == number, f"{number} instances run")

    has(4)
    running = instances_of(cluster, service)
    assert {task["drone"] for task in running} == {first.address, second.address}
    port = running[0]["ports"]["http"]
    assert verb(cluster, "logs", running[0]["id"]).stdout.decode().split() == [str(port), str(port)]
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


def test_binpack_fills_one_drone_before_the_next(start_cluster):
    made = start_cluster(queens=1)
    start_drone(made)
    start_drone(made)
    made.await_drones()
    service, _ = run(made, "--replicas", "5", "--placement", "binpack", "--", "sleep", "600")
    running = await_(lambda: len(found := instances_of(made, service)) == 5 and found, "all instances run")
    assert sorted(collections.Counter(task["drone"] for task in running).values()) == [1, 4]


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
    made.await_drones()
    service, _ = run(made, "--replicas", "2", "--", "sleep", "600")
    await_(lambda: len(instances_of(made, service)) == 2, "both instances run")
    assert verb(made, "update", service, "--", "sh", "-c", "sleep 2.6; exit 1").returncode == 0
    await_(lambda: b"exit code 1" in verb(made, "tasks", service).stdout, "the new instance has failed")
    assert made.task(service)["outdated"] == 1


def test_scaling_down_does_not_let_a_failing_update_go_on(cluster):
    service, _ = run(cluster, "--replicas", "3", "--", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 3, "all instances run")
    assert verb(cluster, "update", service, "--", "false").returncode == 0
    await_(lambda: b"exit code 1" in verb(cluster, "tasks", service).stdout, "the new instance has failed")
    refused = verb(cluster, "scale", service, "2")
    assert refused.returncode == 6 and b"first use 'hive update'" in refused.stderr
    assert cluster.task(service)["outdated"] == 2
    assert verb(cluster, "scale", service, "0").returncode == 0


def test_a_newer_program_does_not_hide_a_service_with_its_name(cluster):
    service, _ = run(cluster, "--name", "web", "--replicas", "1", "--", "sleep", "600")
    program, _ = run(cluster, "--name", "web", "--", "sleep", "600")
    assert verb(cluster, "update", "web", "--env", "C=1").returncode == 0
    for task in service, program:
        assert verb(cluster, "stop", "web").returncode == 0
        await_(lambda task=task: cluster.task(task)["state"] == "stopped", "it is stopped")


def test_a_task_can_have_the_name_of_a_subcommand(cluster):
    assert verb(cluster, "submit", "--name", "release", "from anybody").returncode == 0
    alone = verb(cluster, "tasks", "release")
    assert alone.returncode == 2 and b"--all" in alone.stderr and b"no task" not in alone.stderr
    for name in "release", "all", "help":
        task, _ = run(cluster, "--name", name, "--", "true")
        shown = verb(cluster, "tasks", "--wait", name)
        assert shown.returncode == 0 and task.encode() in shown.stdout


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


def test_an_update_that_repairs_a_service_does_not_report_failures_of_the_old_program(cluster):
    service, _ = run(cluster, "--name", "web", "--replicas", "2", "--", "false")
    await_(lambda: b"exit code 1" in verb(cluster, "tasks", "web").stdout, "it fails")
    result = verb(cluster, "update", "--wait", service, "--", "sleep", "600")
    assert (result.returncode, result.stderr) == (0, b"")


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


@pytest.mark.parametrize("option, values", [("--env", ["A=1", "B=2"]), ("--label", ["a=1", "b=2"]), ("--port", ["a", "b"])])
def test_a_repetition_may_have_its_options_in_another_order(cluster, option, values):
    first, again = (verb(cluster, "run", "--idempotency-key", "k", option, one, option, other, "true")
                    for one, other in (values, reversed(values)))  # fmt: skip
    assert (again.returncode, again.stdout) == (0, first.stdout), again


def test_a_repeated_update_from_a_file_does_not_scale_again(cluster, tmp_path):
    service, _ = run(cluster, "--replicas", "1", "sleep", "600")
    (tmp_path / "task").write_text('{"exec": {"argv": ["sleep", "601"]}, "replicas": 2}')
    update = ["update", service, "--file", str(tmp_path / "task"), "--idempotency-key", "k"]
    for command, replicas in (update, 2), (["scale", service, "3"], 3), (update, 3):
        assert verb(cluster, *command).returncode == 0
        assert cluster.task(service)["replicas"] == replicas


def test_an_update_from_a_file_reports_that_only_the_scaling_was_refused(cluster, tmp_path):
    service, _ = run(cluster, "--replicas", "3", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 3, "all instances run")
    # With the key, the first write is only repeated, so the instance fails between the two writes.
    update = ["update", service, "--file", str(tmp_path / "task"), "--idempotency-key", "k"]
    (tmp_path / "task").write_text('{"exec": {"argv": ["false"]}}')
    assert verb(cluster, *update).returncode == 0
    await_(lambda: b"exit code 1" in verb(cluster, "tasks", service).stdout, "the new instance has failed")
    (tmp_path / "task").write_text('{"exec": {"argv": ["false"]}, "replicas": 2}')
    for wait, exit_status in ([], 8), (["--wait"], 1):
        result = verb(cluster, *update, *wait)
        assert result.returncode == exit_status and b"was updated, but not scaled" in result.stderr, result
    assert b"does not stay up" in result.stderr and cluster.task(service)["replicas"] == 3


def test_an_update_that_is_repeated_after_a_newer_one_does_not_ask_for_a_rollback(cluster):
    service, _ = run(cluster, "--replicas", "1", "sleep", "600")
    first = ["update", service, "--idempotency-key", "k", "--env", "X=1"]
    assert verb(cluster, *first).returncode == 0
    assert verb(cluster, "update", service, "--env", "Y=1").returncode == 0
    again = verb(cluster, *first)
    assert again.returncode == 6 and b"may have changed since" in again.stderr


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


def test_an_update_halts_if_the_new_program_leaves_a_slow_process_behind(cluster):
    service, _ = run(cluster, "--replicas", "2", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 2, "both instances run")
    crash = '(trap "" TERM; sleep 8) & sleep 0.2; exit 1'
    assert verb(cluster, "update", service, "--wait", "--timeout", "5s", "--", "sh", "-c", crash).returncode == 9
    assert verb(cluster, "scale", service, "1").returncode == 6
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


def test_a_new_leader_counts_the_tasks_of_a_drone_that_has_not_answered_it(start_cluster):
    cluster = start_cluster(queens=3, queen_options=["--drone-lost", "2m"])
    drone = start_drone(cluster)
    task, _ = run(cluster, "sleep", "600")
    cluster.await_task(task, "running")
    drone.pause()
    old = cluster.await_leader()
    assert old.call("POST", "/members/best/transfer").status == 200
    new = cluster.await_leader(other_than=old)
    await_(lambda: new.health()["drones"][drone.address]["running"] == 1, "its task is counted")
    drone.resume()


def test_a_leader_that_waits_for_a_drone_is_not_called_missing(start_cluster):
    cluster = start_cluster(queens=3, queen_options=["--drone-lost", "2m"])
    drone = start_drone(cluster, "--capacity", "8")
    service, _ = run(cluster, "--replicas", "4", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 4, "all instances run")
    assert verb(cluster, "restart", service).returncode == 0
    await_(lambda: cluster.task(service)["outdated"] == 2, "the first new instance is up")
    drone.pause()
    assert cluster.await_leader().call("POST", "/members/best/transfer").status == 200
    result = verb(cluster, "scale", service, "3", "--timeout", "1s")
    drone.resume()
    assert result.returncode and b"the new instance task-" in result.stderr and b"no leader" not in result.stderr, result


def test_scaling_down_stops_an_instance_that_is_moving_first(cluster):
    service, mark = run(cluster, "--replicas", "2", "--grace", "1m", "--", "sh", "-c", 'trap "" TERM; sleep 600')
    older, newer = await_(lambda: len(found := instances_of(cluster, service)) == 2 and found, "both instances run")
    await_(lambda: cluster.task(older["id"])["up"], "it has set its trap")
    assert verb(cluster, "restart", older["id"]).returncode == verb(cluster, "scale", service, "1").returncode == 0
    assert cluster.task(newer["id"])["state"] == "running" and not cluster.task(newer["id"])["stopping"]
    for process in alive(mark):
        os.kill(process, signal.SIGKILL)


def test_a_repeated_update_notices_a_broken_instance(cluster):
    service, _ = run(cluster, "--replicas", "2", "sleep", "600")
    await_(lambda: len(instances_of(cluster, service)) == 2, "both instances run")
    options = ["--wait", "--timeout", f"{20 * SLOWNESS}s", "--idempotency-key", "k"]
    for _ in range(2):
        result = verb(cluster, "update", service, *options, "--", "sh", "-c", "exit 3")
        assert result.returncode == 1 and b"does not stay up: exit code 3" in result.stderr, result
    tasks = call(cluster.queens[0].address, "GET", "/tasks?unfinished=1").json()["tasks"]
    assert [task.get("superseded") for task in tasks] == [None, True, False]


def test_a_second_value_of_an_option_is_not_taken_for_the_program(cluster):
    service, _ = run(cluster, "--name", "web", "--replicas", "1", "sleep", "600")
    for line in ("update web --port http admin", "update web --port http admin -- sleep 5", "update web -e A=1 B",
                 "run --port http admin -- sleep 5", "run --port http admin -w -- sleep 5", "run --env A=1 B=2 -- true",
                 "update web --port=http admin", "run --port http admin --name p -- sleep 5",
                 "run --label a=1 b=2 -- true", "run --image x --env A=1 B=2", "run --image x --volume /a:/a /b:/b"):
        result = verb(cluster, *line.split())
        assert result.returncode == 2 and b"takes one value: repeat --" in result.stderr, (line, result)
    assert cluster.task(service)["text"] == "sleep 600"
    for line in ("run --port http ./server -- arg", "run --env A=1 git log -- file", "run --env A=1 env -- true",
                 "run --port http sleep 0", "run --port http -- admin -- x", "update --port http web sleep 601",
                 "update web --port http -w sleep 602", f"update web --connect {cluster.queens[0].address} sleep 603"):
        assert verb(cluster, *line.split()).returncode == 0, line
    assert b"--port NAME " in verb(cluster, "run", "--help").stdout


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


def test_a_program_runs_once_it_is_healthy_and_fails_when_it_no_longer_is(cluster):
    go = os.path.join(cluster.directory, "go")
    identity, mark = run(cluster, "--check", f"test -e {go}", "--", "sleep", "600")
    await_(lambda: alive(mark), "the program is started")
    drone = cluster.drones[0]
    drone.kill()
    drone.start()  # it finds the program, which is not healthy yet
    await_(lambda: drone.health()["tasks"] == [{"id": identity, "state": "running"}], "the drone has found its task")
    time.sleep(0.5)
    assert cluster.task(identity)["state"] == "assigned"
    with open(go, "w", encoding="utf-8"):
        pass
    cluster.await_task(identity, "running")
    os.unlink(go)
    assert "health check failed" in cluster.await_task(identity, "failed")["detail"]
    assert not alive(mark)


def test_a_program_that_was_never_healthy_does_not_count_as_running_while_it_is_stopped(cluster):
    identity, mark = run(cluster, "--check", "false", "--grace", "1s", "--", "sh", "-c", STUBBORN)
    await_(lambda: len(alive(mark)) >= 4, "the program ignores SIGTERM")
    assert verb(cluster, "restart", identity).returncode == 0
    await_(lambda: cluster.task(identity)["attempt"] == 2, "it is started again")
    states = [event["state"] for event in cluster.task(identity)["events"]]
    assert states == ["assigned", "stopped", "assigned"]


def test_a_slow_health_check_is_not_taken_for_a_network_problem(cluster):
    identity, _ = run(cluster, "--check", "sleep 1", "--", "sleep", "600")
    cluster.await_task(identity, "running")
    assert "does not answer when it is sent a task" not in cluster.queens[0].log_text()


def test_a_failed_health_check_says_why(cluster):
    go = os.path.join(cluster.directory, "go")
    # A check whose program is missing fails soon, not after the minute that a slow program has.
    missing, _ = run(cluster, "--check", "no-such-check", "--", "sleep", "600")
    reason = cluster.await_task(missing, "failed")["detail"]
    assert re.fullmatch("stopped because its health check failed: exit code 127: .*no-such-check.*not found", reason)
    # What it prints may be more than fits into a pipe, and its end may be no text.
    flood = f"seq 50000; printf 'a\\nd\\303\\251j\\303\\240\\tgone\\n\\n'; test -e {go}"
    identity, _ = run(cluster, "--check", flood, "--", "sleep", "600")
    await_(lambda: cluster.task(identity)["waiting_for"] == "its health check has not succeeded yet", "the task says so")
    pathlib.Path(go).touch()
    assert cluster.await_task(identity, "running")["waiting_for"] is None
    os.unlink(go)
    assert cluster.await_task(identity, "failed")["detail"].endswith(" failed: exit code 1: déjà gone")


def test_waiting_for_a_service_says_what_fails(cluster):
    result = verb(cluster, "run", "--replicas", "1", "--wait", "--check", "no-such-check", "--", "sleep", "600")
    assert result.returncode == 1
    lines = [line for line in result.stderr.decode().splitlines() if "not found" in line]
    assert "has failed, and will be restarted: " in lines[0] and "does not stay up: " in lines[-1], result.stderr


def test_who_wants_the_output_of_a_program_that_fails_gets_the_reason(cluster, tmp_path):
    identity, _ = run(cluster, "--restart", "always", "--", "no-such-program")
    await_(lambda: cluster.task(identity)["detail"], "the first attempt has failed")
    result = verb(cluster, "logs", identity)
    assert (result.returncode, result.stdout) == (0, b"")
    assert b"has no output (cannot run no-such-program: " in result.stderr
    script = f"test -e {tmp_path}/b && exit 0; test -e {tmp_path}/a && touch {tmp_path}/b; touch {tmp_path}/a; exit 3"
    result = verb(cluster, "run", "--wait", "--restart", "on-failure", "--", "sh", "-c", script)
    assert result.returncode == 0 and b"has failed, and will be restarted: exit code 3" in result.stderr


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
    late = verb(cluster, "drain", third.address, "--wait", "--timeout", "1s")  # it cannot be moved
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
    cluster.await_drones()
    healthy = pathlib.Path(cluster.directory, "healthy")
    healthy.touch()
    service, mark = run(cluster, "--replicas", "1", "--label", "a=b", "--check", f"test -e {healthy}", "--", "sleep", "600")
    await_(lambda: instances_of(cluster, service), "it runs")
    drain = ["drain", "--wait", source.address, "--timeout"]
    await_(lambda: b"no other drone runs task-" in verb(cluster, *drain, "0.5").stderr, "the drone has no tasks")
    assert verb(cluster, *drain, "0.5").returncode == 9
    healthy.unlink()
    target = start_drone(cluster, "--label", "a=b")
    await_(lambda: alive(mark), "it has begun on the other drone")
    assert verb(cluster, *drain, "0.5").returncode == 9
    healthy.touch()
    assert verb(cluster, *drain, "1m").returncode == 0
    assert [task["drone"] for task in instances_of(cluster, service)] == [target.address]


@pytest.mark.parametrize("fault", ["its new drone is frozen", "an update replaces it"])
def test_draining_is_not_complete_until_a_moved_instance_is_confirmed_as_up(start_cluster, fault):
    cluster = start_cluster(queens=1, queen_options=["--drone-suspect", "1m", "--drone-lost", "2m"])
    first = start_drone(cluster)
    service, _ = run(cluster, "--replicas", "1", "sleep", "600")
    [instance] = await_(lambda: instances_of(cluster, service), "it runs")
    second = start_drone(cluster)
    cluster.await_drones()
    with concurrent.futures.ThreadPoolExecutor() as threads:
        drained = threads.submit(verb, cluster, "drain", first.address, "--wait", "--timeout", f"{7 * SLOWNESS}s")
        await_(lambda: [task["drone"] for task in instances_of(cluster, service)] == [second.address], "it has moved")
        if fault == "its new drone is frozen":
            second.pause()
        else:
            assert verb(cluster, "update", service, "--", "false").returncode == 0
        was_up = any(event["time_ms"] <= time.time() * 1000 - 2500 for event in cluster.task(instance["id"])["events"]
                     if event["state"] == "running" and event["drone"] == second.address)  # fmt: skip
        statuses = {drained.result().returncode}
    if fault == "its new drone is frozen":  # the command is repeated
        statuses.add(verb(cluster, "drain", first.address, "--wait", "--timeout", "1s").returncode)
    second.resume()
    if was_up:
        pytest.skip("the machine was too busy to cause the fault in time")
    assert statuses <= {1, 9}


def test_a_moved_program_that_succeeds_and_leaves_a_process_behind_does_not_fail_the_drain(cluster):
    task, _ = run(cluster, "--restart", "always", "--", "sh", "-c", "sleep 600 & true")
    drone = await_(lambda: cluster.task(task)["drone"], "it has a drone")
    start_drone(cluster)
    cluster.await_drones()
    assert verb(cluster, "drain", "--wait", drone, "--timeout", f"{25 * SLOWNESS}s").returncode == 0


def test_draining_is_not_complete_while_a_moved_program_fails(cluster):
    start_drone(cluster)
    cluster.await_drones()
    works = pathlib.Path(cluster.directory, "works")
    works.touch()
    task, mark = run(cluster, "--restart", "always", "--", "sh", "-c", f"test -e {works} && exec sleep 600; sleep 1; exit 1")
    await_program(cluster, task, mark)
    await_(lambda: any(pathlib.Path(f"/proc/{pid}/cmdline").read_bytes() == b"sleep\x00600\x00" for pid in alive(mark)), "it works")
    works.unlink()
    drain = ["drain", "--wait", cluster.task(task)["drone"], "--timeout"]
    drained = verb(cluster, *drain, str(5 * SLOWNESS))
    assert drained.returncode == 1 and f"{task} fails on other drones" in drained.stderr.decode()
    await_(lambda: cluster.task(task)["restarts"] >= 3, "its history no longer has the drained drone")
    assert verb(cluster, *drain, "0.1").returncode in (1, 9)


def test_draining_is_not_complete_if_a_program_exits_with_0_after_a_failed_check(cluster):
    start_drone(cluster)
    cluster.await_drones()
    broken = pathlib.Path(cluster.directory, "broken")
    program = ["sh", "-c", "trap 'exit 0' TERM; sleep 600 & wait"]
    task, _ = run(cluster, "--restart", "always", "--check", f"test ! -e {broken} || no-such-program", "--", *program)
    drain = ["drain", "--wait", cluster.await_task(task, "running")["drone"], "--timeout"]
    broken.touch()
    assert verb(cluster, *drain, "0.1").returncode == 9
    await_(lambda: cluster.task(task)["restarts"] >= 3, "it pauses for longer than a moved program must run")
    assert verb(cluster, *drain, "4").returncode == 1


def test_a_wait_for_a_drain_fails_if_the_program_returns_to_its_drone(cluster):
    task, mark = run(cluster, "--restart", "always", "--", "sleep", "600")
    await_program(cluster, task, mark)
    address = cluster.drones[0].address
    command = [HIVE, "drain", "--connect", cluster.queens[0].address, "--wait", "--timeout", "1m", address]
    with subprocess.Popen(command, env={**os.environ, "HIVE_TOKEN": TOKEN}, stdout=subprocess.PIPE) as waiting:
        assert any(line.startswith(b"0 tasks left") for line in waiting.stdout)
        assert verb(cluster, "drain", "--undo", address).returncode == 0
        assert waiting.wait(PATIENCE_S) == 6


def test_restarts_that_were_asked_for_are_no_failures(cluster):
    task, mark = run(cluster, "--restart", "always", "--", "sleep", "600")
    await_program(cluster, task, mark)
    assert verb(cluster, "restart", task).returncode == 0
    await_(lambda: (cluster.task(task)["attempt"], cluster.task(task)["state"]) == (2, "running"), "it runs again")
    assert cluster.task(task)["restarts"] == 0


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


def test_the_restart_of_a_text_can_be_awaited(cluster):
    text = verb(cluster, "submit", "--wait", "hello").stdout.split()[0].decode()
    assert verb(cluster, "restart", "--wait", text).returncode == 0


@pytest.mark.parametrize("command", ["watch --list big", "snapshot save -"])
def test_sigterm_ends_a_write_to_a_full_pipe(cluster, command):
    cluster.put("big", b"a" * 500_000)
    environment = {**os.environ, "HIVE_TOKEN": TOKEN, "HIVE_CONNECT": cluster.queens[0].address}
    with subprocess.Popen([HIVE, *command.split()], env=environment, stdout=subprocess.PIPE, bufsize=0) as writer:
        try:
            assert writer.stdout.read(1)
            writer.terminate()
            assert writer.wait(PATIENCE_S) == -signal.SIGTERM
        finally:
            writer.kill()


def test_the_tasks_of_a_drone_are_counted_between_heartbeats(start_cluster):
    """'hive drones' showed none right after 'hive run', and still one after 'hive drain --wait'."""
    made = start_cluster(queens=1, queen_options=["--drone-heartbeat", "1h", "--drone-suspect", "2h", "--drone-lost", "3h"])
    drone = start_drone(made)
    made.await_drones()

    def counts():
        listed = made.request("GET", "/drones").json()["drones"]
        return made.await_leader().health()["drones"][drone.address]["running"], listed[0]["running"]

    identity, mark = run(made, "sleep", "600")
    await_program(made, identity, mark)
    assert counts() == (1, 1)
    assert verb(made, "stop", identity).returncode == 0
    made.await_task(identity, "stopped")
    assert counts() == (0, 0)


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


def test_the_output_has_the_state_of_its_program_after_thousands_of_other_tasks(cluster):
    identity, _ = run(cluster, "--", "echo", "kept")
    drone = cluster.await_task(identity)["drone"]

    def is_forgotten():
        texts = [cluster.submit("text") for _ in range(256)]
        cluster.await_task(texts[-1])
        return call(drone, "GET", f"/tasks/{identity}?attempt=1").status == 404

    await_(is_forgotten, "the drone has forgotten the task", seconds=4 * PATIENCE_S)
    part = json.loads(call(drone, "GET", f"/tasks/{identity}/output?attempt=1").body)
    assert (part["state"], part["output"]) == ("succeeded", "kept\n")


def test_a_shell_reads_the_command_line_of_a_task_as_its_arguments(cluster):
    words = ["a;b", "$HOME", "it's", 'it\'s "x"', "*", "", "a\\b", "plain"]
    identity, _ = run(cluster, "--", "printf", "<%s>", *words)
    printed = subprocess.run(["sh", "-c", cluster.await_task(identity)["text"]], capture_output=True, text=True, check=False)
    assert printed.stdout == "".join(f"<{word}>" for word in words)


def test_only_the_last_part_of_a_long_output_is_kept(cluster):
    identity, _ = run(cluster, "--", "sh", "-c", "yes 123456789 | head -c 20000000; echo the end")
    task = cluster.await_task(identity)
    kept, start = 0, 0
    while True:
        part = json.loads(call(task["drone"], "GET", f"/tasks/{identity}/output?from={start}").body)
        if not part["output"]:
            break
        assert start in (0, part["from"])
        start, kept, last = part["next"], kept + len(part["output"]), part["output"]
    assert start == 20000008 and last.endswith("the end\n")
    assert 4000000 < kept < 9000000


def test_logs_end_although_the_program_writes_faster_than_they_are_read(cluster):
    identity, _ = run(cluster, "yes")
    cluster.await_task(identity, "running")
    await_(lambda: json.loads(call(cluster.drones[0].address, "GET", f"/tasks/{identity}/output").body)["from"], "it is long")
    result = verb(cluster, "logs", identity)
    assert result.returncode == 0 and result.stdout and result.stderr.count(b"missing") in (1, 2)
    result = verb(cluster, "logs", "-n", "1", identity)
    assert (result.returncode, result.stdout, result.stderr) == (0, b"y\n", b""), "nothing of the last line is missing"
    assert verb(cluster, "stop", identity).returncode == 0


def test_a_drone_that_cannot_start_programs_does_not_fail_them(cluster):
    """As with a full or read-only disk. It has no tasks, so it would get every new one."""
    limit = ["prlimit", f"--pid={cluster.drones[0].process.pid}"]
    subprocess.run([*limit, "--fsize=0:"], check=True)
    identity, _ = run(cluster, "true")
    await_(lambda: "its log says why" in (cluster.task(identity).get("waiting_for") or ""), "it waits for a drone")
    await_(lambda: [event["state"] for event in cluster.task(identity)["events"]].count("pending") > 1, "it was refused again")
    assert cluster.queens[0].log_text().count("drone does not accept tasks") == 1
    start_drone(cluster)
    cluster.await_drones()
    cluster.await_task(identity)
    for _ in range(5):
        assert verb(cluster, "run", "--wait", "true").returncode == 0
    subprocess.run([*limit, "--fsize=unlimited:"], check=True)
    await_(lambda: cluster.task(run_to_end(cluster))["drone"] == cluster.drones[0].address, "the first one has recovered")


def test_a_program_does_not_begin_if_its_status_cannot_be_written(cluster):
    """A later drone could neither find it nor stop it. The other files of the task are smaller."""
    limit = ["prlimit", f"--pid={cluster.drones[0].process.pid}"]
    subprocess.run([*limit, "--fsize=110:"], check=True)
    identity, mark = run(cluster, "sleep", "600")
    await_(lambda: [event["state"] for event in cluster.task(identity)["events"]].count("pending"), "it was refused")
    assert not alive(mark)
    subprocess.run([*limit, "--fsize=unlimited:"], check=True)
    await_program(cluster, identity, mark)


def test_run_waits_without_an_error_while_the_drone_refuses_the_task(cluster):
    """There is no output yet that could be read."""
    limit = ["prlimit", f"--pid={cluster.drones[0].process.pid}"]
    subprocess.run([*limit, "--fsize=1:"], check=True)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(verb, cluster, "run", "--wait", "--name", "refused", "echo", "hello")
        await_(lambda: verb(cluster, "tasks", "refused").stdout.count(b"did not accept it") >= 2, "it was refused twice")
        subprocess.run([*limit, "--fsize=unlimited:"], check=True)
    result = waiting.result()
    assert (result.returncode, result.stdout) == (0, b"hello\n") and b"cannot read" not in result.stderr


def test_logs_fails_if_the_drone_is_down_also_before_the_first_successful_check(cluster):
    """Such a program has output, although it is not reported as running."""
    identity, _ = run(cluster, "--check", "false", "--", "sh", "-c", "echo starting; sleep 600")
    await_(lambda: verb(cluster, "logs", identity).stdout == b"starting\n", "it has begun")
    cluster.drones[0].kill()
    result = verb(cluster, "logs", identity)
    cluster.drones[0].start()  # it ends the program
    await_(cluster.drones[0].health, "the drone is back")
    assert result.returncode == 1, result


def test_null_in_a_task_is_like_a_missing_field(cluster, tmp_path):
    path = tmp_path / "task.json"
    path.write_text(json.dumps({"exec": {"argv": ["true"], "timeout_s": None, "grace_s": None, "cpus": None}}))
    assert verb(cluster, "run", "--wait", "--file", str(path)).returncode == 0


@pytest.mark.parametrize("stopped", ["task", "drone"])
def test_a_program_can_be_stopped_although_its_supervisor_is_frozen(cluster, stopped):
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    os.kill(supervisor(cluster, identity)[0], signal.SIGSTOP)
    if stopped == "task":
        assert verb(cluster, "stop", identity).returncode == 0
        cluster.await_task(identity, "stopped")
    else:
        assert cluster.drones[0].terminate() == 0
    assert not alive(mark)


def test_run_has_the_status_of_its_program_although_the_reader_has_what_it_wanted(cluster):
    """The program ends only after grep."""
    line = f"{HIVE} run -w --connect {cluster.queens[0].address} -- sh -c 'echo hi; until test -e $0; do sleep 0.05; done; exit 3' $0"
    line += " | { grep -q hi; exec <&-; touch $0; }; echo ${PIPESTATUS[0]}"
    result = subprocess.run(["bash", "-c", line, f"{cluster.directory}/gone"], env={**os.environ, "HIVE_TOKEN": TOKEN},
                            capture_output=True, check=False, timeout=PATIENCE_S)  # fmt: skip
    assert (result.stdout, result.stderr) == (b"3\n", b"")


def test_logs_says_that_a_long_output_could_not_be_written(cluster):
    identity, _ = run(cluster, "seq", "100000")
    cluster.await_task(identity)
    with open("/dev/full", "wb") as full:
        result = subprocess.run([HIVE, "logs", identity, "--connect", cluster.queens[0].address], stdout=full, check=False,
                                stderr=subprocess.PIPE, env={**os.environ, "HIVE_TOKEN": TOKEN}, timeout=PATIENCE_S)  # fmt: skip
    assert result.returncode == 1 and result.stderr.count(b"No space left") == 1, result


def test_a_program_continues_if_its_output_cannot_be_written(cluster):
    # For new files of the drone and its programs, this is like a full disk.
    subprocess.run(["prlimit", f"--pid={cluster.drones[0].process.pid}", "--fsize=100000"], check=True)
    identity, _ = run(cluster, "--", "sh", "-c", "yes | head -c 300000; exit 0")
    task = cluster.await_task(identity)
    assert task["exit_code"] == 0 and "a part of its output is lost" in task["detail"]
    assert b"a part of its output is lost" in verb(cluster, "logs", identity).stderr
    waited = verb(cluster, "run", "--wait", "--", "sh", "-c", "yes | head -c 300000; exit 0")
    assert waited.returncode == 125 and b"a part of its output is lost" in waited.stderr


def supervisor(cluster, identity):
    """The process that started the program, and the directory of the task."""
    directory = os.path.join(cluster.directory, "data1", "tasks", f"{identity}.1")
    with open(os.path.join(directory, "status"), encoding="utf-8") as status:
        return json.load(status)["supervisor"], directory


def test_programs_do_not_notice_signals_for_their_drone(cluster):
    """For log rotation and debug messages, as with 'pkill -HUP -f hive'."""
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    process, _ = supervisor(cluster, identity)
    with open(f"/proc/{process}/status", encoding="utf-8") as status:
        blocked = int(next(line.split()[1] for line in status if line.startswith("SigBlk")), 16)
    for number in (signal.SIGHUP, signal.SIGUSR1):
        assert blocked >> (number - 1) & 1, "it would end if the signal came while it starts"
        os.kill(process, number)
    assert verb(cluster, "stop", identity).returncode == 0
    cluster.await_task(identity, "stopped")


def test_a_program_is_restarted_if_only_its_drone_has_stopped_it(cluster):
    """As with 'pkill -f hive'."""
    identity, mark = run(cluster, "--restart", "always", "sleep", "600")
    await_program(cluster, identity, mark)
    os.kill(supervisor(cluster, identity)[0], signal.SIGTERM)
    await_(lambda: (task := cluster.task(identity))["attempt"] == 2 and task["state"] == "running", "it runs again")


def test_a_supervisor_that_is_stopped_while_it_starts_reports_that(tmp_path):
    """On a busy machine, that takes long."""
    directory = tmp_path / "task-1.1"
    directory.mkdir()
    (directory / "spec").write_text('{"argv": ["sleep", "600"]}', encoding="utf-8")

    def send_signal():
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        os.kill(os.getpid(), signal.SIGTERM)

    subprocess.run([HIVE, "supervise", directory], stdout=subprocess.PIPE, preexec_fn=send_signal, check=True)
    assert json.loads((directory / "status").read_text(encoding="utf-8"))["state"] == "stopped"


def test_the_end_of_a_program_is_reported_while_the_disk_is_full(start_cluster, mount_disk, tmp_path):
    """Otherwise a dead instance of a service would not be replaced."""
    disk = mount_disk(tmp_path / "disk", "size=1m,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk))
    identity, mark = run(cluster, "sleep", "600")
    [program] = await_program(cluster, identity, mark)
    with pytest.raises(OSError):
        (disk / "filler").write_bytes(bytes(2 << 20))
    os.kill(program, signal.SIGKILL)
    assert cluster.await_task(identity, "failed")["signal"] == signal.SIGKILL


def test_the_files_of_many_short_programs_do_not_fill_a_small_disk(start_cluster, mount_disk, tmp_path):
    disk = mount_disk(tmp_path / "disk", "size=1m,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk), "--capacity", "2")
    for _ in range(60):
        assert verb(cluster, "run", "--wait", "--", "echo", "hello").returncode == 0
    assert shutil.disk_usage(disk).free > 256 * 1024


def test_the_files_of_old_programs_do_not_use_up_the_inodes(start_cluster, mount_disk, tmp_path):
    disk = mount_disk(tmp_path / "disk", "size=100m,nr_inodes=100,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk), "--capacity", "2")
    for _ in range(25):
        assert verb(cluster, "run", "--wait", "--", "true").returncode == 0


@pytest.mark.parametrize("free", [0, 4, 6, 7, 8, 15, 16])
def test_a_program_runs_or_waits_however_few_inodes_are_left(start_cluster, mount_disk, tmp_path, free):
    disk = mount_disk(tmp_path / "disk", "size=100m,nr_inodes=50,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk))
    cluster.await_drones()
    earlier, _ = run(cluster, "echo", "earlier")
    cluster.await_task(earlier)
    await_(lambda: not (disk / "tasks" / f"{earlier}.1" / "work").exists(), "its directory is removed")
    fillers = [disk / f"filler-{number}" for number in range(os.statvfs(disk).f_favail - free)]
    for filler in fillers:
        filler.touch()
    identity, _ = run(cluster, "echo", "hello")
    await_(lambda: {event["state"] for event in cluster.task(identity)["events"]} & {"pending", "succeeded", "failed", "lost"},
           "the drone has tried it")  # fmt: skip
    for filler in fillers:
        filler.unlink()
    cluster.await_task(identity, "succeeded")
    assert verb(cluster, "logs", identity).stdout == b"hello\n"
    assert verb(cluster, "logs", earlier).stdout == b"earlier\n"


def test_a_drone_whose_last_outputs_fill_its_disk_recovers(start_cluster, mount_disk, tmp_path):
    disk = mount_disk(tmp_path / "disk", "size=1m,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk))
    identity, _ = run(cluster, "head", "-c", "700000", "/dev/zero")
    cluster.await_task(identity)
    with pytest.raises(OSError):
        (disk / "filler").write_bytes(bytes(1 << 20))
    cluster.await_task(run(cluster, "true")[0], "succeeded")
    assert b"700000 bytes are missing" in verb(cluster, "logs", identity).stderr
    assert (disk / "tasks" / f"{identity}.1" / "status").exists(), "the leader may not have had it"


def test_old_outputs_do_not_fill_a_small_disk(start_cluster, mount_disk, tmp_path):
    disk = mount_disk(tmp_path / "disk", "size=8m,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk), "--capacity", "2")
    for _ in range(12):
        assert verb(cluster, "run", "--wait", "--", "head", "-c", "1000000", "/dev/zero").returncode == 0
    with pytest.raises(OSError):
        (disk / "filler").write_bytes(bytes(8 << 20))
    assert verb(cluster, "run", "--wait", "--", "true").returncode == 0


def test_a_restarted_drone_deletes_outputs_in_the_order_of_their_ends(start_cluster, mount_disk, tmp_path):
    """A long program has the lowest id, but may have the newest result."""
    disk = mount_disk(tmp_path / "disk", "size=8m,mode=700")
    cluster = start_cluster(queens=1, queen_options=["--drone-lost", "60s"])
    drone = cluster.add_drone("--allow", "exec", "--data-dir", str(disk), "--capacity", "2")

    def write_a_megabyte():
        identity, _ = run(cluster, "--", "head", "-c", "1000000", "/dev/zero")
        cluster.await_task(identity)
        return identity

    long, _ = run(cluster, "--", "sh", "-c", f"until [ -e {tmp_path}/go ]; do sleep 0.1; done; echo result")
    short = [write_a_megabyte() for _ in range(3)]
    (tmp_path / "go").touch()
    cluster.await_task(long)
    drone.restart()
    while verb(cluster, "logs", short[0]).returncode == 0 or len(short) == 3:
        short.append(write_a_megabyte())
        assert len(short) < 8
    assert verb(cluster, "logs", long).stdout == b"result\n"


def test_a_check_that_cannot_be_started_reports_the_cause(cluster):
    identity, _ = run(cluster, "--check", "true", "--grace", "100ms", "--", "sleep", "600")
    cluster.await_task(identity, "running")
    process, directory = supervisor(cluster, identity)
    limits = resource.prlimit(process, resource.RLIMIT_NOFILE)

    def gives_up_with_one_free_descriptor():
        """That is enough for its status file, but not for the pipe of a check."""
        free = sorted(set(range(100)) - {int(name) for name in os.listdir(f"/proc/{process}/fd")})
        resource.prlimit(process, resource.RLIMIT_NOFILE, (free[1], limits[1]))
        return json.loads(pathlib.Path(directory, "status").read_bytes()).get("ending")

    await_(gives_up_with_one_free_descriptor, "three checks have failed")
    with contextlib.suppress(ProcessLookupError):
        resource.prlimit(process, resource.RLIMIT_NOFILE, limits)
    reason = cluster.await_task(identity, "failed")["detail"]
    assert reason == "stopped because its health check failed: cannot start it: Too many open files"


def children(pid):
    listed = subprocess.run(["ps", "--ppid", str(pid), "-o", "pid="], capture_output=True, check=False)
    return [int(word) for word in listed.stdout.split()]


def restart_as_process_1(drone, *wrapper):
    """Returns the pid which that process has outside of its container."""
    drone.kill()
    drone.wrapper = [*as_process_1(), *wrapper]
    drone.start()
    await_(lambda: drone.call("GET", "/healthz").status == 200, "it runs in the container")
    [first] = children(drone.process.pid)
    return first


def test_a_node_that_is_process_1_reaps_orphans_and_takes_signals(cluster):
    [drone] = cluster.drones
    first = restart_as_process_1(drone)
    before = children(first)
    subprocess.run(["nsenter", f"--target={first}", "--pid", "sh", "-c", "sleep 600 &"], check=True)
    [orphan] = set(children(first)) - set(before)
    os.kill(orphan, signal.SIGKILL)
    await_(lambda: children(first) == before, "the orphan is reaped")
    assert verb(cluster, "run", "--wait", "--", "sh", "-c", "exit 3").returncode == 3
    os.kill(first, signal.SIGTERM)
    assert drone.process.wait(PATIENCE_S) == 0


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
@pytest.mark.parametrize("words", [[HIVE, "wait", "--timeout=1h"], [HIVE, "get", "key", "--timeout=1h"], [HIVETOP, "--json", "-n", "9999"]],
                         ids=["wait", "get", "hivetop"])  # fmt: skip
def test_a_signal_ends_a_command_that_is_process_1(words, number):
    with socket.create_server(("127.0.0.1", 0)) as queen:
        queen.settimeout(PATIENCE_S)
        command = [*as_process_1(), "env", "--default-signal", *words, f"--connect=127.0.0.1:{queen.getsockname()[1]}"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as container:
            try:
                queen.accept()[0].close()
                os.kill(children(container.pid)[0], number)
                assert container.wait(PATIENCE_S / 4) == 128 + number
            finally:
                container.kill()


def test_the_end_of_a_program_is_reported_once_there_is_room_for_it(cluster):
    identity, mark = run(cluster, "sleep", "600")
    [program] = await_program(cluster, identity, mark)
    process, directory = supervisor(cluster, identity)
    limit = ["prlimit", f"--pid={process}"]
    subprocess.run([*limit, "--fsize=10:"], check=True)  # like a quota
    os.kill(program, signal.SIGKILL)
    await_(lambda: os.path.exists(os.path.join(directory, "status.new")), "the supervisor has tried to write it")
    subprocess.run([*limit, "--fsize=unlimited:"], check=True)
    assert cluster.await_task(identity, "failed")["signal"] == signal.SIGKILL


@pytest.mark.parametrize("has_group", [True, False])
def test_a_killed_supervisor_is_reported_once_nothing_of_its_task_runs(cluster, has_group):
    identity, mark = run(cluster, "--", "sh", "-c", "setsid sleep 600 & exec sleep 600")
    await_program(cluster, identity, mark, 2)
    process, directory = supervisor(cluster, identity)
    group = pathlib.Path(directory, "cgroup")
    name = group.read_text(encoding="utf-8")
    if not has_group:
        group.write_text("as if the drone could make none", encoding="utf-8")
    os.kill(process, signal.SIGKILL)
    assert "supervisor was killed" in cluster.await_task(identity, "lost")["detail"]
    assert not alive(mark)
    remove_control_group(name)


@pytest.mark.parametrize("is_drone_killed", [False, True])
def test_the_working_directory_is_removed_if_the_supervisor_was_killed(cluster, tmp_path, is_drone_killed):
    (tmp_path / "kept").touch()
    identity, _ = run(cluster, "--", "sh", "-c", f"mkdir -p a/b; ln -s {tmp_path} link; exec sleep 600")
    cluster.await_task(identity, "running")
    process, directory = supervisor(cluster, identity)
    work = pathlib.Path(directory, "work")
    await_((work / "link").exists, "the program has made its files")
    if is_drone_killed:
        cluster.drones[0].kill()
    os.kill(process, signal.SIGKILL)
    if is_drone_killed:
        cluster.drones[0].start()
    await_(lambda: not work.exists(), "the directory is removed")
    assert (tmp_path / "kept").exists()


@pytest.mark.skipif(not os.path.exists("/proc/self/autogroup"), reason="the kernel has no autogroups")
@pytest.mark.parametrize("case", ["drone runs", "drone is killed", "pid is reused", "machine is restarted"])
def test_the_session_of_a_program_ends_with_its_supervisor(cluster, case):
    """A worker of nginx overwrites its environment with its title. This one lacks only one variable."""
    script = "env -u HIVE_SUPERVISOR sh -c 'sleep 600 &'; exec sleep 600"
    identity, mark = run(cluster, "--", "sh", "-c", script)
    await_program(cluster, identity, mark, 2)
    process, directory = supervisor(cluster, identity)
    group, session = pathlib.Path(directory, "cgroup"), pathlib.Path(directory, "session")
    name = group.read_text(encoding="utf-8")
    group.write_text("as if the drone could make none", encoding="utf-8")
    other = {"pid is reused": r"(?<=autogroup-)\d+", "machine is restarted": r"[0-9a-f]{12}"}.get(case)
    try:
        if other:  # the task had another session with the same id
            session.write_text(re.sub(other, "0", session.read_text(encoding="utf-8")), encoding="utf-8")
        if case == "drone is killed":
            cluster.drones[0].kill()
        os.kill(process, signal.SIGKILL)
        if case == "drone is killed":
            cluster.drones[0].start()
        status = pathlib.Path(directory, "status")
        await_(lambda: '"lost"' in status.read_text(encoding="utf-8"), "it is lost")
        assert len(alive(mark)) == (1 if other else 0)
    finally:
        for pid in alive(mark):
            os.kill(pid, signal.SIGKILL)
        await_(lambda: not alive(mark), "nothing is left")
        remove_control_group(name)


def test_a_container_whose_supervisor_was_killed_is_removed_before_another_one_begins(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    engine = tmp_path / "engine"
    remove = f"touch {tmp_path}/called; until test -e {tmp_path}/go; do sleep 0.1; done"
    begin = 'until test "$1" = --cidfile; do shift; done; echo 1 > "$2"; exec sleep 600'
    engine.write_text(f"#!/bin/sh\ncase $1 in run) {begin};; rm) {remove};; esac\n")
    engine.chmod(0o755)
    drone = start_drone(cluster, "--allow", "container", "--engine", str(engine))
    cluster.await_drones()
    identity, _ = run(cluster, "--restart", "always", "--image", "box")
    cluster.await_task(identity, "running")
    os.kill(supervisor(cluster, identity)[0], signal.SIGKILL)
    await_((tmp_path / "called").exists, "the container is being removed")
    assert [task["id"] for task in drone.health()["tasks"]] == [identity]
    run_to_end(cluster)
    assert cluster.task(identity)["attempt"] == 1
    (tmp_path / "go").touch()
    await_(lambda: cluster.task(identity)["attempt"] == 2, "it runs again")


def test_a_container_that_outlives_the_daemon_of_its_engine_is_removed(start_cluster, tmp_path):
    """With "live-restore", a restart of docker's daemon only ends the clients. Another container takes the place."""
    cluster = start_cluster(queens=1)
    engine, down, asked, removed = (tmp_path / name for name in ("engine", "down", "asked", "removed"))
    engine.write_text(f"""#!/bin/sh
        case $1 in
        run) touch {down}; exit 125;;
        version) ! test -e {down} || {{ touch {asked}; exit 1; }};;
        rm) touch {removed};;
        esac""")
    engine.chmod(0o755)
    start_drone(cluster, "--allow", "container", "--engine", str(engine))
    cluster.await_drones()
    identity, _ = run(cluster, "--image", "box")
    await_(asked.exists, "its client has ended")
    assert cluster.task(identity)["state"] in ("assigned", "running")
    down.unlink()
    cluster.await_task(identity, "failed")
    assert removed.exists()


def test_a_drone_does_not_wait_for_a_container_engine_that_hangs(start_cluster, tmp_path):
    """After the machine was restarted, it removes the containers that ran."""
    cluster = start_cluster(queens=1)
    drone = start_drone(cluster)
    cluster.await_drones()
    drone.kill()
    directory = os.path.join(cluster.directory, "data1", "tasks", "task-999.1")
    status = {"state": "running", "supervisor": 1, "started_at": 1, "exit_code": -1, "signal": 0}
    hang = f"touch {tmp_path}/called; until test -e {tmp_path}/go; do sleep 0.1; done"
    os.mkdir(directory)
    for name, content in {"claimed": None, "status": status, "removal": {"argv": ["sh", "-c", hang]}}.items():
        pathlib.Path(directory, name).write_text(json.dumps(content), encoding="utf-8")
    drone.start()
    cluster.await_drones()
    await_((tmp_path / "called").exists, "the container is being removed")
    cluster.await_task(run_to_end(cluster), "succeeded")
    (tmp_path / "go").touch()


def test_run_says_what_a_task_is_waiting_for(cluster):
    box = verb(cluster, "run", "--image", "box").stdout.decode().strip()
    assert cluster.task(box)["waiting_for"].startswith("no drone runs containers")
    waiting = subprocess.Popen([HIVE, "run", "--wait", "--label", "a=b", f"--connect={cluster.queens[0].address}", "true"],
                               env={**os.environ, "HIVE_TOKEN": TOKEN}, stderr=subprocess.PIPE)  # fmt: skip
    assert b"no drone that runs such tasks has all of its labels" in waiting.stderr.readline()
    start_drone(cluster, "--label", "a=b")
    assert (waiting.wait(PATIENCE_S), waiting.stderr.read()) == (0, b"")


def test_ten_thousand_lines_a_second_arrive(cluster):
    script = "for part in 0 1 2 3 4 5 6 7 8 9; do seq $((part * 1000 + 1)) $((part * 1000 + 1000)); sleep 0.1; done"
    result = verb(cluster, "run", "--wait", "--", "sh", "-c", script)
    assert result.stdout.decode().split() == [str(number) for number in range(1, 10001)]


def test_what_a_program_has_mounted_is_not_removed_with_its_directory(cluster, tmp_path):
    for folder in ("whole", "part"):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "file").touch()
    script = f'mkdir part && mount --bind {tmp_path}/part part && mount --bind {tmp_path}/whole "$PWD" && pwd'
    result = verb(cluster, "run", "--wait", "--", "sh", "-c", script)
    if result.returncode != 0:
        pytest.skip(f"this user cannot mount anything: {result.stdout}")
    work = result.stdout.decode().strip()
    subprocess.run(["umount", work], check=True)
    subprocess.run(["umount", f"{work}/part"], check=True)
    assert [(tmp_path / folder / "file").exists() for folder in ("part", "whole")] == [True, True]


def test_a_program_can_have_another_user(cluster):
    if os.geteuid():
        refused = verb(cluster, "run", "--wait", "--user", "root", "true")
        assert refused.returncode == 126 and b"cannot become the user root" in refused.stderr
        return
    result = verb(cluster, "run", "--wait", "--user", "nobody", "--", "sh", "-c", "id -un; id -G; echo $HOME; touch file && ls >/dev/stdout")
    home, group = pwd.getpwnam("nobody").pw_dir, pwd.getpwnam("nobody").pw_gid
    assert result.stdout.decode().split("\n") == ["nobody", str(group), home, "file", ""]
    for name in ("no-such-user", str(2**32)):
        unknown = verb(cluster, "run", "--wait", "--user", name, "true")
        assert unknown.returncode == 126 and f"cannot become the user {name}: there is no such user" in unknown.stderr.decode()


@pytest.fixture
def control_group():
    """A cgroup for a drone, if this process may make one; else None."""
    root = "/sys/fs/cgroup"
    path = f"{root}/hive-test-{os.getpid()}"
    try:
        with open(f"{root}/cgroup.subtree_control", encoding="utf-8") as file:
            has_limits = {"cpu", "memory"} <= set(file.read().split())
        if has_limits:
            os.mkdir(path)
    except OSError:
        has_limits = False
    yield path if has_limits else None
    if has_limits:
        remove_control_group(f"{path}/hive")
        remove_control_group(path)


def running_detail(cluster, identity):
    return next(event["detail"] for event in cluster.task(identity)["events"] if event["state"] == "running")


def make_control_group(name):
    """It may lack controllers."""
    with open("/proc/mounts", encoding="utf-8") as mounts:
        roots = [line.split()[1] for line in mounts if line.split()[2] == "cgroup2"]
    group = f"{roots[0] if roots else '/nowhere'}/hive-{name}-{os.getpid()}"
    try:
        os.mkdir(group)
    except OSError as error:
        pytest.skip(f"no control groups here: {error}")
    return group


def test_a_drone_that_is_process_1_leaves_the_group_of_its_container(cluster):
    """The kernel allows no processes in a group that limits its subgroups."""
    as_process_1()
    group, drone = make_control_group("container"), cluster.drones[0]
    enter = ["sh", "-c", 'echo 0 > "$0/cgroup.procs"; exec "$@"', group]
    as_root = ["sh", "-c", 'umount "$0" && mount -t cgroup2 none "$0" && exec "$@"', os.path.dirname(group)]
    first = restart_as_process_1(drone, *enter, "unshare", "--cgroup", *as_root)
    run_to_end(cluster)
    left = pathlib.Path(group, "cgroup.procs").read_text(encoding="utf-8")
    os.kill(first, signal.SIGTERM)
    drone.process.wait(PATIENCE_S)
    remove_control_group(f"{group}/hive")
    remove_control_group(group)
    assert left == ""


def test_a_drone_makes_no_groups_in_which_systemd_could_not_restart_it(cluster):
    """The kernel allows no processes in a group that limits its subgroups."""
    group, drone = make_control_group("unit"), cluster.drones[0]
    drone.control_group, drone.wrapper = group, ["sh", "-c", 'SYSTEMD_EXEC_PID=$$ exec "$@"', "sh"]
    drone.restart()
    identity, mark = run(cluster, "--memory", "50", "--", "sleep", "600")
    [pid] = await_program(cluster, identity, mark)
    for process in (pid, drone.process.pid):
        with open(f"/proc/{process}/cgroup", encoding="utf-8") as file:
            assert file.read().partition("0::")[2].strip().endswith(os.path.basename(group))
    assert "DelegateSubgroup=hive" in running_detail(cluster, identity)
    assert drone.terminate() == 0
    remove_control_group(group)


def test_a_program_is_limited_to_what_it_reserves_or_its_task_says_that_it_is_not(control_group, cluster):
    cluster.drones[0].control_group = control_group
    cluster.drones[0].restart()
    identity, mark = run(cluster, "--cpus", "0.5", "--memory", "50", "--", "sleep", "600")
    pids = await_program(cluster, identity, mark)
    detail = running_detail(cluster, identity)
    if detail:
        assert "not limited to the CPUs and memory" in detail
        assert detail in verb(cluster, "tasks", identity).stdout.decode()
        pytest.skip(detail)
    with open(f"/proc/{pids[0]}/cgroup", encoding="utf-8") as file:
        group = "/sys/fs/cgroup" + file.read().partition("0::")[2].strip()
    limits = []
    for name in ("memory.max", "cpu.max"):
        with open(f"{group}/{name}", encoding="utf-8") as file:
            limits.append(file.read().strip())
    assert limits == [str(50 * 1024 * 1024), "50000 100000"]
    assert verb(cluster, "stop", identity).returncode == 0
    cluster.await_task(identity, "stopped")
    assert not os.path.exists(group)
    # 'tail' keeps the last line, which has 200 MB.
    result = verb(cluster, "run", "--wait", "--memory", "50", "--", "sh", "-c", "head -c 200000000 /dev/zero | tail; true")
    assert result.returncode == 137 and b"out of memory" in result.stderr, result


SLOW_END = "trap 'sleep 0.7; exit' TERM; echo ready; while :; do sleep 0.05; done"


def await_trap(cluster, identity):
    await_(lambda: verb(cluster, "logs", identity).stdout == b"ready\n", f"{identity} handles SIGTERM")


def test_stop_waits_until_the_programs_have_ended(cluster):
    task, task_mark = run(cluster, "sh", "-c", SLOW_END)
    await_trap(cluster, task)
    assert verb(cluster, "stop", "-w", task).returncode == 0 and not alive(task_mark)
    service, mark = run(cluster, "--replicas", "2", "sh", "-c", SLOW_END)
    await_(lambda: len(instances_of(cluster, service)) == 2, "both instances run")
    for instance in instances_of(cluster, service):
        await_trap(cluster, instance["id"])
    result = verb(cluster, "stop", "--wait", "--json", service)
    assert (result.returncode, result.stdout, result.stderr) == (0, b'{"stopped":1}\n', b"")
    assert not alive(mark)


def test_timeout_limits_the_wait_for_a_change(cluster):
    stubborn, _ = run(cluster, "--grace", "3s", "sh", "-c", "trap '' TERM; echo ready; sleep 600")
    await_trap(cluster, stubborn)
    service, _ = run(cluster, "--replicas", "1", "--label", "no=where", "sleep", "600")
    changes = [["stop", stubborn], ["scale", service, "2"], ["restart", service], ["update", service, "true"]]
    for name, *arguments in changes:
        result = verb(cluster, name, "--wait", "--timeout", "1s", *arguments)
        assert result.returncode == 9 and b"is not complete after 1 s" in result.stderr, (name, result)


def test_scale_and_restart_wait_for_the_instances(cluster):
    service, mark = run(cluster, "--replicas", "1", "sh", "-c", SLOW_END)
    assert verb(cluster, "scale", "-w", service, "2").returncode == 0
    old = {task["id"] for task in instances_of(cluster, service)}
    assert len(old) == 2
    result = verb(cluster, "restart", "-w", service)
    assert (result.returncode, result.stdout.decode()) == (0, service + "\n")
    new = {task["id"] for task in instances_of(cluster, service)}
    assert len(new) == 2 and not new & old
    result = verb(cluster, "scale", "-w", "--json", service, "0")
    assert result.returncode == 0 and json.loads(result.stdout)["replicas"] == 0 and not alive(mark)


def test_restart_waits_for_the_new_attempt(cluster, tmp_path):
    script = f"[ -e {tmp_path}/broken ] && exit 3; {SLOW_END}"
    task, _ = run(cluster, "--restart", "always", "sh", "-c", script)
    await_trap(cluster, task)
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


def test_the_list_of_tasks_can_be_filtered_by_state(cluster):
    first, (running, _), second = run_to_end(cluster), run(cluster, "sleep", "600"), run_to_end(cluster)
    cluster.await_task(running, "running")

    def listed(query):
        page = call(cluster.queens[0].address, "GET", "/tasks?" + query).json()
        return [task["id"] for task in page["tasks"]], page["next"]

    assert listed("state=running") == ([running], None)
    assert listed("state=succeeded&limit=1") == ([first], first)
    assert listed(f"state=succeeded&after={first}") == ([second], None)
    assert call(cluster.queens[0].address, "GET", "/tasks?state=done").status == 400


def test_a_service_is_shown_with_its_ports_and_without_instances_once_stopped(cluster):
    service, _ = run(cluster, "--replicas", "1", "--port", "http", "sleep", "600")
    (instance,) = await_(lambda: instances_of(cluster, service), "the instance runs")
    assert f"http={instance['ports']['http']}" in verb(cluster, "tasks", service).stdout.decode()
    verb(cluster, "stop", service)
    shown = verb(cluster, "tasks", "--wait", service).stdout
    assert b"stopped" in shown and b"instances run" not in shown and b"INSTANCE" not in shown


def test_following_a_service_says_that_its_instance_has_ended(cluster):
    service, _ = run(cluster, "--name", "up", "--replicas", "1", "--", "sh", "-c", "echo up; exec sleep 600")
    await_(lambda: verb(cluster, "logs", "up").stdout == b"up\n", "the instance runs")
    command = [HIVE, "logs", "--connect", cluster.queens[0].address, "-f", "up"]
    with subprocess.Popen(command, env={**os.environ, "HIVE_TOKEN": TOKEN}, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as follower:
        assert follower.stdout.readline() == b"up\n"
        verb(cluster, "restart", service)
        assert f"has ended; 'hive tasks {service}' shows" in follower.stderr.read().decode()


def test_logs_says_on_a_terminal_that_there_is_no_output_yet(cluster):
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    assert verb(cluster, "logs", identity).stderr == b""
    screen, terminal = os.openpty()
    command = [HIVE, "logs", "--connect", cluster.queens[0].address, identity]
    subprocess.run(command, env={**os.environ, "HIVE_TOKEN": TOKEN}, stderr=terminal, check=True)
    os.write(terminal, b".")  # so that there is something to read in any case
    assert b"has no output yet" in os.read(screen, 1000)
    os.close(screen)
    os.close(terminal)


def start_stubborn(cluster, *options):
    """Starts a task or a service whose program ignores SIGTERM."""
    identity, mark = run(cluster, *options, "sh", "-c", "trap '' TERM; exec sleep 600")

    def sleeps():
        with contextlib.suppress(OSError):
            return any(pathlib.Path(f"/proc/{pid}/comm").read_text() == "sleep\n" for pid in alive(mark))

    await_(sleeps, "the program ignores SIGTERM")
    return identity, mark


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


def test_a_name_instead_of_an_id_in_a_path_leads_to_the_search_by_name(cluster):
    assert "/tasks?name=" in cluster.request("GET", "/tasks/web").json()["detail"]


def test_a_stop_that_goes_on_is_listed_and_not_reported_as_done(cluster):
    task, _ = start_stubborn(cluster, "--grace", "5s")
    cluster.await_task(run(cluster, "sleep", "600")[0], "running")
    result = verb(cluster, "stop", "--wait", "--timeout", "500ms", task, "nosuch")
    assert result.returncode == 8 and b"accepted for 1 of 2" in result.stderr and b"done" not in result.stderr
    listed = json.loads(verb(cluster, "tasks", "--json", "--state", "stopping").stdout)["tasks"]
    assert [entry["id"] for entry in listed] == [task]


def test_a_wait_that_ends_without_a_leader_says_only_that_the_change_was_accepted(cluster):
    service, _ = run(cluster, "--replicas", "1", "--label", "no=where", "sleep", "600")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(verb, cluster, "scale", "--wait", "--timeout", f"{2 * SLOWNESS}s", service, "3")
        await_(lambda: b'"replicas":3' in verb(cluster, "tasks", "--json", service).stdout, "it is scaled")
        cluster.queens[0].pause()
    cluster.queens[0].resume()
    result = waiting.result()
    assert result.returncode == 9 and b"(no leader answers)" in result.stderr and b"within" not in result.stderr, result


def test_scale_with_wait_fails_if_another_one_replaces_it(cluster):
    service, _ = run(cluster, "--replicas", "1", "--label", "no=where", "sleep", "600")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(verb, cluster, "scale", "--wait", service, "3")
        await_(lambda: b'"replicas":3' in verb(cluster, "tasks", "--json", service).stdout, "it is scaled")
        assert verb(cluster, "scale", service, "0").returncode == 0
    assert waiting.result().returncode == 6 and b"was scaled to 0" in waiting.result().stderr


def test_an_update_of_a_service_that_is_stopped_meanwhile_is_a_conflict(cluster):
    service, _ = run(cluster, "--replicas", "1", "--label", "no=where", "sleep", "600")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(verb, cluster, "update", "--wait", service, "--", "sleep", "601")
        await_(lambda: cluster.task(service)["text"] == "sleep 601", "the update has begun")
        assert verb(cluster, "stop", service).returncode == 0
    assert waiting.result().returncode == 6 and b"is stopped" in waiting.result().stderr


@pytest.mark.parametrize("name, status", [("scale", 9), ("drain", 9), ("tasks", 3)])
def test_timeout_also_holds_if_the_queens_hang_just_before_it(cluster, name, status):
    await_program(cluster, *run(cluster, "sleep", "600"))
    service, _ = run(cluster, "--replicas", "1", "--label", "no=where", "sleep", "600")
    arguments = {"scale": [service, "2"], "drain": [cluster.drones[0].address], "tasks": [service]}[name]
    hang = threading.Timer(2.5 * SLOWNESS, cluster.queens[0].pause)
    begun = time.monotonic()
    hang.start()
    result = verb(cluster, name, "--wait", "--timeout", f"{3 * SLOWNESS}s", *arguments)
    took = time.monotonic() - begun
    hang.join()
    cluster.queens[0].resume()
    assert took < 5 * SLOWNESS and result.returncode == status, result


@pytest.mark.parametrize("script", ["seq 9 > ../output-build.log", "mkdir ../output-0", "ln -s /etc/passwd ../output-00"])
def test_a_file_that_a_program_puts_beside_its_output_is_not_taken_for_it(cluster, script):
    result = verb(cluster, "run", "--wait", "--", "sh", "-c", script)
    assert (result.returncode, result.stdout) == (0, b"")


def test_a_drone_and_a_queen_work_on_a_file_system_that_reports_no_size(start_cluster, tmp_path):
    ram = tmp_path / "ram"
    ram.mkdir()
    if subprocess.run(["mount", "-t", "ramfs", "none", ram], capture_output=True, check=False).returncode:
        pytest.skip("cannot mount a disk here")
    try:
        cluster = start_cluster(queens=1, queen_options=["--data-dir", str(ram / "queen")])
        drone = cluster.add_drone("--allow", "exec", "--data-dir", str(ram / "drone"))
        cluster.await_drones()
        assert verb(cluster, "run", "--wait", "--", "echo", "a").stdout == b"a\n"
        assert not drone.health().get("warnings") and not cluster.queens[0].health()["warnings"]
    finally:
        subprocess.run(["umount", "--lazy", ram], check=True)


def test_a_port_is_free_for_udp_too(cluster):
    """A tenth of the ports is taken, so 100 without a look at UDP would all be free in one of 30,000 runs."""
    with open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as file:
        first, last = map(int, file.read().split())
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard < (last - first) // 10 + 1000:
        pytest.skip("needs more descriptors")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with contextlib.ExitStack() as stack:
        stack.callback(resource.setrlimit, resource.RLIMIT_NOFILE, (soft, hard))
        taken = set()
        for port in range(first | 1, last, 10):  # the kernel prefers odd ones
            with contextlib.suppress(OSError):
                stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.2", port))
                taken.add(port)
        for _ in range(5):
            result = verb(cluster, "run", "--wait", "--", "echo", *(f"$PORT_p{number}" for number in range(20)))
            chosen = set(map(int, result.stdout.split()))
            assert len(chosen) == 20 and not taken & chosen, result.stderr


def test_the_reason_for_a_program_that_is_looked_for_in_the_path_is_right(cluster, tmp_path):
    (tmp_path / "script").write_text("#!/no/such/shell\n")
    (tmp_path / "script").chmod(0o755)
    assert b"interpreter" in verb(cluster, "run", "--wait", "--env", f"PATH={tmp_path}", "--", "script").stderr
    if os.geteuid() == 0:  # nobody may not look into this directory
        assert verb(cluster, "run", "--wait", "--user", "nobody", "--env", f"PATH={tmp_path}", "--", "none").returncode == 127


def test_a_drone_without_descriptors_does_not_report_a_program_as_lost(cluster, tmp_path):
    identity, mark = run(cluster, "sh", "-c", f"until [ -e {tmp_path}/go ]; do sleep 0.05; done")
    await_program(cluster, identity, mark)
    process = supervisor(cluster, identity)[0]
    with without_descriptors(cluster.drones[0]):
        (tmp_path / "go").touch()
        await_(lambda: not os.path.exists(f"/proc/{process}"), "the drone has noticed the end")
    assert verb(cluster, "tasks", "--wait", identity).returncode == 0


@contextlib.contextmanager
def without_descriptors(node):
    limits = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (4, limits[1]))
    yield
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limits)


def test_a_drone_without_descriptors_reports_a_start_later(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec", "--data-dir", f"{tmp_path}/data")
    identity, mark = run(cluster, "--check", f"test -e {tmp_path}/go", "--", "sleep", "600")
    await_(lambda: alive(mark), "the program runs")
    pipes = count_pipes(drone)
    with without_descriptors(drone):
        (tmp_path / "go").touch()
        await_(lambda: count_pipes(drone) < pipes, "the drone has noticed that it is healthy")
    cluster.await_task(identity, "running")


def count_pipes(node):
    directory = f"/proc/{node.process.pid}/fd"
    return sum(os.path.realpath(f"{directory}/{name}").count("pipe:") for name in os.listdir(directory))


def test_a_drone_that_is_stopped_without_descriptors_ends_its_programs_later(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec", "--data-dir", f"{tmp_path}/data")
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    with without_descriptors(drone):
        drone.process.terminate()
        await_(lambda: "stopping" in drone.log_text(), "it has the signal")
        log = drone.log_text()
        drone.process.send_signal(signal.SIGUSR1)  # is logged only after the first attempt to end them
        await_(lambda: "level" in drone.log_text()[len(log):], "it has tried")
    assert drone.process.wait(PATIENCE_S) == 0 and not alive(mark)


@pytest.mark.parametrize("cut, rest", [("rm", "echo two"), ("truncate -s 0", "echo two"), ("rm", "true")])
def test_output_that_somebody_else_has_removed_is_reported_as_missing(cluster, cut, rest):
    script = f"echo one; until [ -s ../output-0 ]; do sleep 0.01; done; {cut} ../output-0; {rest}"
    identity, _ = run(cluster, "sh", "-c", script)
    cluster.await_task(identity, "succeeded")
    result = verb(cluster, "logs", identity)
    assert b"4 bytes are missing" in result.stderr and result.stdout == (b"" if rest == "true" else b"two\n")


def test_a_drone_without_descriptors_for_the_programs_that_it_finds_does_not_start(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec", "--capacity", "40", "--data-dir", f"{tmp_path}/data")
    service, _ = run(cluster, "--replicas", "40", "--", "sleep", "600")
    running = await_(lambda: len(tasks := instances_of(cluster, service)) == 40 and tasks, "all run")
    drone.kill()
    drone.descriptors = 48
    drone.start()
    assert drone.process.wait(PATIENCE_S) == 1 and "cannot take over the programs" in drone.log_text()
    for task in running:
        assert json.loads((tmp_path / f"data/tasks/{task['id']}.1/status").read_text())["state"] == "running"
    drone.descriptors = None
    drone.start()
    await_(lambda: drone.health()["running"] == 40, "it has taken them over")


def test_a_program_whose_status_was_removed_is_killed_before_it_counts_as_lost(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec", "--data-dir", f"{tmp_path}/data")
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    if not (tmp_path / f"data/tasks/{identity}.1/session").exists():
        pytest.skip("this kernel has no autogroups")
    (tmp_path / f"data/tasks/{identity}.1/status").unlink()
    drone.restart()
    assert "status file is missing" in cluster.await_task(identity, "lost")["detail"]
    await_(lambda: not alive(mark), "the program has ended")
