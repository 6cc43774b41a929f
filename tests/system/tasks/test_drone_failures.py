"""What becomes of programs if their drone stops, freezes, restarts or moves to another cluster."""

import http.server
import json
import os
import pathlib
import shutil
import signal
import subprocess
import threading
import time

import pytest
from cluster import PATIENCE_S, SLOWNESS, TOKEN, await_, call, hive
from processes import is_alive, pause_between_requests
from programs import (
    IMPATIENT,
    alive,
    await_program,
    remove_while_in_use,
    run,
    run_to_end,
    start_drone,
    start_stubborn,
    start_with_drone,
    supervisor,
    verb,
)
from stoppable import stoppable

# A program takes longer to end than a silent drone takes to be lost, but a busy machine loses none.
LOST_SOON, END_S = [*IMPATIENT, "--drone-lost", f"{3 * SLOWNESS}s"], 4 * SLOWNESS


def test_files_that_a_power_failure_has_emptied_do_not_delay_a_drone(cluster):
    """A drone that waited for the status of each of these tasks in turn would not start in time."""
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


def test_a_program_outlives_its_drone_and_is_found_by_the_next_one(start_cluster):
    cluster = start_cluster(queens=1)
    drone = start_drone(cluster)
    identity, mark = run(cluster, "--", "sh", "-c", "echo before; exec sleep 600")
    pids = await_program(cluster, identity, mark)
    await_(lambda: pathlib.Path(f"/proc/{pids[0]}/cmdline").read_bytes() == b"sleep\x00600\x00", "it has printed")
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
    for options in ([], ["--follow", f"--timeout={2 * SLOWNESS}s"]):
        logs = verb(cluster, "logs", *options, identity)
        assert logs.returncode == 1 and b"which has left the cluster" in logs.stderr


@pytest.mark.cluster(queen=LOST_SOON)
def test_programs_of_a_stopped_drone_get_their_grace_period_before_another_one_starts_them(cluster, tmp_path):
    log = tmp_path / "log"
    program = stoppable(f"echo begun >> {log}", f"sleep {END_S}; echo saved >> {log}")
    run(cluster, "--restart", "always", "--grace", "1m", "--", *program)
    await_(log.exists, "the program runs")
    start_drone(cluster, "--max-grace", "100ms")
    cluster.await_drones()
    assert cluster.drones[0].terminate() == 0
    await_(lambda: len(log.read_text().split()) == 3, "the other drone has started it")
    assert log.read_text().split() == ["begun", "saved", "begun"]


@pytest.mark.parametrize("options", [["--max-grace", "100ms"], []])
def test_a_drone_can_limit_the_grace_period_and_another_signal_ends_its_wait(start_cluster, options):
    cluster = start_with_drone(start_cluster, drone=options)
    [drone] = cluster.drones
    _, mark = start_stubborn(cluster, "--grace", "1h")
    [program] = alive(mark)
    drone.process.terminate()
    if not options:
        await_(lambda: "stopping" in drone.log_text(), "it has received the signal")
        pause_between_requests()
        drone.process.terminate()
    assert drone.process.wait(PATIENCE_S) == 0
    assert is_alive(program) == (not options)
    if not options:
        os.kill(program, signal.SIGKILL)


@pytest.mark.cluster(queen=LOST_SOON)
def test_a_program_that_is_not_healthy_yet_moves_only_after_its_drone_has_stopped_it(cluster, tmp_path):
    events = tmp_path / "events"
    program = stoppable(f"echo start >> {events}", f"sleep {END_S}; echo end >> {events}")
    run(cluster, "--restart", "always", "--grace", "1m", "--check", "false", "--", *program)
    await_(events.exists, "it has begun")
    start_drone(cluster, "--max-grace", "100ms")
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
    """The queen's request is open until the program is healthy, and the drone must end without waiting for that."""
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
    drone = start_drone(cluster, "--max-grace", "100ms")
    identity, mark = run(cluster, "--restart", "on-failure", "--", "sh", "-c", "trap '' TERM; sleep 600 & exit 0")

    def has_ended():
        return [pathlib.Path(f"/proc/{pid}/comm").read_text(encoding="utf-8") for pid in alive(mark)] == ["sleep\n"]

    await_(has_ended, "the program has ended, and its child has not")
    assert drone.terminate() == 0
    task = cluster.await_task(identity, "succeeded")
    assert (task["attempt"], task["exit_code"]) == (1, 0)


def test_a_program_that_has_ended_unnoticed_keeps_its_result_when_its_drone_stops(start_cluster, tmp_path):
    """Its supervisor gets both signals at once, as on a busy machine."""
    cluster = start_cluster(queens=1, queen_options=["--drone-lost", "60s"])
    drone = start_drone(cluster)
    identity, mark = run(cluster, "--restart", "on-failure", "--", "sh", "-c", f"until test -e {tmp_path}/go; do sleep 0.01; done")
    await_program(cluster, identity, mark)
    os.kill(supervisor(cluster, identity)[0], signal.SIGSTOP)  # the drone resumes it with its signal
    (tmp_path / "go").touch()
    await_(lambda: not alive(mark), "the program has ended")
    assert drone.terminate() == 0
    assert cluster.await_task(identity, "succeeded")["attempt"] == 1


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


def test_logs_does_not_show_the_output_of_another_cluster_that_the_drone_has_joined(start_cluster):
    home, other = (start_cluster(queens=1, queen_options=["--drone-lost", "10m"]) for _ in range(2))
    drone = start_drone(home)
    home.await_drones()
    identity = run_to_end(home)
    move_drone(drone, home, other)
    assert other.await_task(run(other, "echo", "foreign")[0])["id"] == identity
    for options in ([], ["--attempt", "1"]):
        result = verb(home, "logs", *options, identity)
        assert (result.returncode, result.stdout) == (1, b"")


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


def test_a_drone_that_gets_another_address_is_there_once_and_keeps_its_programs(start_cluster):
    """The leader finds the new address in a heartbeat before the drone may register again."""
    cluster = start_cluster(queens=1, queen_options=[*IMPATIENT, "--drone-lost=10m"])
    drone = start_drone(cluster, "--name", "worker", "--label", "a=b")
    old = drone.address
    new = old.replace("127.0.0.1", "worker.localhost")
    tasks = [run(cluster, "--restart", "always", "--label", "a=b", "sleep", "600")]
    await_program(cluster, *tasks[0])
    drone.kill()
    drone.arguments += ["--advertise", new]  # it still answers at the old one
    drone.start()
    await_(lambda: new in cluster.await_leader().health()["drones"], "it registers its new address")
    tasks.append(run(cluster, "--restart", "always", "--label", "a=b", "sleep", "600"))
    await_(lambda: old not in cluster.await_leader().health()["drones"], "its old address is forgotten")
    for identity, mark in tasks:
        await_(lambda: cluster.task(identity)["drone"] == new, "the task is assigned to the new one")
        await_program(cluster, identity, mark)
    assert cluster.task(tasks[0][0])["attempt"] == 1 and "stopping task" not in drone.log_text()


def test_a_drone_ends_when_its_data_directory_is_removed(cluster):
    """Such a drone would fail each program at once, so it would always have room and get all other programs, too."""
    identity, _ = run(cluster, "true")
    cluster.await_task(identity, "succeeded")
    remove_while_in_use(os.path.join(cluster.directory, "data1"))
    assert cluster.drones[0].process.wait(PATIENCE_S) == 1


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


@pytest.mark.cluster(queen=IMPATIENT)
def test_refusals_that_are_not_signed_do_not_end_programs(cluster):
    """Any program can send them from the port of a queen that is down."""
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    [queen], refusals = cluster.queens, []

    class Refuser(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            refusals.append(time.monotonic())
            self.send_error(401)

    queen.kill()
    with http.server.HTTPServer(("127.0.0.1", int(queen.address.split(":")[1])), Refuser) as server:
        while len(refusals) < 2 or refusals[-2] - refusals[0] < 2.5 * SLOWNESS:  # beyond --drone-lost
            server.handle_request()
    assert alive(mark)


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


def test_orders_of_a_deposed_leader_are_refused(cluster):
    drone, health = cluster.drones[0], cluster.queens[0].health()
    order = {"exec": {"argv": ["true"]}, "id": "task-1000", "attempt": 1, "queen": cluster.queens[0].address}
    now = {"cluster": health["log"]["group"], "term": health["term"]}
    for wrong in ({}, {**now, "term": now["term"] - 1}, {**now, "cluster": "0123456789abcdef"}):
        answer = drone.call("POST", "/do_task", {**order, **wrong})
        assert (answer.status, answer.problem) == (409, "not-leader"), wrong
        assert drone.call("POST", "/tasks/task-1000/stop", {"attempt": 1, **wrong}).status == 409
    assert drone.call("POST", "/do_task", {**order, **now}).status == 200


def test_a_drone_refuses_a_copy_of_a_directory_whose_programs_run(cluster, tmp_path):
    """It would take over the programs of the other one, and stop them."""
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    subprocess.run(["cp", "-a", os.path.join(cluster.directory, "data1"), tmp_path / "copy"], check=True)
    cluster.drones[0].kill()  # the program goes on, for the drone that is started next
    copy = hive("--queen-host", cluster.queens[0].address, "--port", "0", "--allow", "exec", "--data-dir", str(tmp_path / "copy"),
                environment={**os.environ, "HIVE_TOKEN": TOKEN})  # fmt: skip
    assert copy.returncode == 1 and b"is a copy" in copy.stderr and alive(mark), copy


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
