"""Programs end in every way, and drones get every verb of the launcher. After each step, the last line about each program must
agree with `hive tasks`. test_hivetop_moves.py applies the same judge after random steps."""

import os
import re
import signal
import time

import pytest
from cluster import await_, hive
from last_lines import about, await_agreement, hivetop_lines, launcher_lines, listed_tasks, newest_by_name, state_of
from programs import IMPATIENT
from stoppable import stoppable

SLEEP = ("--", "sleep", "600")
PATIENT = ("--lost-after", "10m")
SERVICE = ("run", "--name", "nap", "--replicas")


class User:
    """A cluster with one queen, and the commands of its user."""

    def __init__(self, state, drones=1, loses_drones=False):
        self.state = state
        state.cluster(1, drones, *(["--queen-args", " ".join(IMPATIENT)] if loses_drones else []))

    def hive(self, *arguments):
        result = hive(*arguments, environment=self.state.environment)
        assert result.returncode == 0, result
        return result.stdout.decode().strip()

    def settle(self, attempt=1, **wanted):
        """Waits until the newest task of each name has the wanted state, judges the lines, and returns them."""

        def is_settled(tasks):
            newest = newest_by_name(tasks)
            return all(state_of(newest[name]) == word and newest[name]["attempt"] >= attempt for name, word in wanted.items())

        return await_agreement(self.state, is_settled)


def test_a_program_whose_process_or_supervisor_is_killed_runs_again(state, tmp_path):
    user, pids = User(state, drones=2), tmp_path / "pids"
    user.hive(*SERVICE, "1", "--", "sh", "-c", f"echo $$ $PPID >>{pids}; exec sleep 600")

    def kill(attempt, column):
        user.settle(attempt, nap="running")
        row = await_(lambda: pids.read_text().splitlines()[attempt - 1:], "the program has recorded its process")[0]
        os.kill(int(row.split()[column]), signal.SIGKILL)
        return about("nap", user.settle(attempt + 1, nap="running"))

    assert re.fullmatch(r"nap has failed on d\d with signal 9\nnap runs again on d\d", "\n".join(kill(1, column=0)[1:]))
    kill(2, column=1)
    user.hive("scale", "nap", "0")
    user.settle(nap="stopped")
    user.hive("scale", "nap", "1")
    user.settle(nap="running")
    user.hive("stop", "nap")
    user.settle(nap="stopped")


@pytest.mark.parametrize(("program", "word", "words"), [("true", "exited", "does not stay up"), ("false", "failed", "several times")])
def test_a_crash_loop_keeps_one_line_until_an_update_ends_it(state, program, word, words):
    user = User(state)
    user.hive(*SERVICE, "1", "--", "sh", "-c", f"sleep 0.3; {program}")
    (line,) = [line for line in about("nap", user.settle(3, nap=word)) if "has started" not in line]
    assert words in line
    user.hive("update", "nap", *SLEEP)
    user.settle(nap="running")


def test_a_new_attempt_does_not_change_the_line_of_a_crash_loop(state, tmp_path):
    user = User(state)
    user.hive(*SERVICE, "1", "--", "sh", "-c", f"cd {tmp_path}; mkdir 1 || mkdir 2 || exec sleep 600; sleep 0.5; exit 1")
    (task,) = await_(lambda: [task for task in listed_tasks(state) if (task["state"], task["attempt"]) == ("running", 3)],
                     "the third attempt runs")  # fmt: skip
    loop = "nap has failed several times, last on d1 with exit code 1"
    for read_lines in (launcher_lines, hivetop_lines):
        lines = [line for line in about("nap", read_lines(state)) if "has started" not in line]
        may_have_lasted = time.time() - task["started_at_ms"] / 1000 > 9
        assert lines == [loop] or (may_have_lasted and lines[0] == loop)


@pytest.mark.parametrize("is_scheduled", [False, True])
def test_a_later_run_ends_the_bad_news_about_a_job(state, tmp_path, is_scheduled):
    user = User(state)
    schedule = ["--schedule", f"0 3 1 {(time.gmtime().tm_mon + 5) % 12 + 1} *"] if is_scheduled else []
    run = ("run", "--name", "backup", *schedule, "--", "sh", "-c", f"! mkdir {tmp_path}/tried")
    if is_scheduled:
        user.hive(*run)
        run = ("restart", "backup")
    for word, count in [("failed", 1), ("succeeded", 2), ("succeeded", 2)]:
        user.hive(*run)
        assert len(about("backup", user.settle(backup=word))) == count


def test_a_job_that_was_unreachable_ends_with_its_success(state, tmp_path):
    user = User(state, loses_drones=True)
    user.hive("run", "--name", "one", *PATIENT, "--", "sh", "-c", f"until test -e {tmp_path}/end; do sleep 0.1; done")
    user.settle(one="running")
    for verb, word in [("pause", "unreachable"), ("resume", "running")]:
        state.order(verb, "d1")
        user.settle(one=word)
    (tmp_path / "end").touch()
    user.settle(one="succeeded")


def test_a_service_runs_after_its_failed_update_is_undone(state):
    user = User(state)
    user.hive(*SERVICE, "1", "--order", "start-first", "--wait", *SLEEP)
    user.hive("update", "nap", "--", "false")
    user.settle(nap="stopped")


def test_each_end_of_a_job_is_named(state, tmp_path):
    user = User(state)
    passes_once = ("--check", f"mkdir {tmp_path}/checked", "--check-retries", "1", "--check-interval", "100ms")
    for name, arguments, words in [
        ("late", ("--timeout", "200ms", *SLEEP), "on d1: timed out"),
        ("sick", (*passes_once, *SLEEP), "on d1: health check failed"),
        ("unready", ("--check", "false", "--start-timeout", "1s", *SLEEP), "on d1: health check failed"),
        ("ended", ("--", "sh", "-c", "kill $$"), "on d1 with signal 15"),
        ("wrong", ("--", "sh", "-c", "exit 3"), "on d1 with exit code 3"),
        ("absent", ("--", "/no/such/program"), "on d1"),
    ]:
        user.hive("run", "--name", name, *arguments)
        assert words in about(name, user.settle(**{name: "failed"}))[-1]
    user.hive("run", "--name", "retried", "--restart", "on-failure", "--", "sh", "-c", f"! mkdir {tmp_path}/tried")
    user.hive("run", "--name", "good", "--", "true")
    user.hive("run", "--name", "long", *SLEEP)
    user.settle(retried="succeeded", good="succeeded", long="running")
    user.hive("stop", "long")
    assert not about("good", user.settle(long="stopped"))


def test_a_service_without_a_name_has_the_id_that_was_printed(state):
    service = User(state, drones=3).hive("run", "--replicas", "3", *SLEEP)
    await_(lambda: f"{service} has started on d1, d2 and d3" in await_agreement(state), "one line has the start")


def test_the_stop_of_a_drone_is_one_decision_although_its_instances_end_one_by_one(state, tmp_path):
    user = User(state)
    stop = f"mkdir {tmp_path}/first || until [ $(wc -l <{tmp_path}/starts) -gt 2 ]; do sleep 0.1; done"
    user.hive(*SERVICE, "2", "--", *stoppable(f"echo >>{tmp_path}/starts", stop))
    await_(lambda: (tmp_path / "starts").read_text() == "\n\n", "both instances run")
    await_agreement(state, lambda tasks: [task["state"] for task in tasks].count("running") == 2)
    state.order("add", "drone")
    state.order("stop", "d1")
    lines = await_agreement(state, lambda tasks: [task.get("drone_name") for task in tasks].count("d2") == 2)
    assert [line.split(" d")[0] for line in about("nap", lines)] == ["nap has started on", "leader q1", "nap has moved from"]


def test_programs_that_cannot_move_follow_their_drone_through_every_verb(state):
    user = User(state, loses_drones=True)
    user.hive(*SERVICE, "1", *PATIENT, *SLEEP)
    user.hive("run", "--name", "job", *PATIENT, *SLEEP)
    user.settle(nap="running", job="running")
    for fault, repair in [("kill d1", "restart d1"), ("pause d1", "resume d1"), ("partition d1", "heal"), ("cut d1 q1", "heal"),
                          ("lose d1 q1 100%", "heal"), ("delay d1 q1 10s", "heal")]:  # fmt: skip
        state.order(*fault.split())
        user.settle(nap="unreachable", job="unreachable")
        state.order(*repair.split())
        user.settle(nap="running", job="running")
    for order, word in [("stop d1", "waiting"), ("restart d1", "running"), ("wipe d1", "running"), ("remove d1", "waiting"),
                        ("add drone", "running")]:  # fmt: skip
        state.order(*order.split())
        user.settle(nap=word, job="lost")


def test_a_drone_keeps_its_name_after_it_was_drained_and_stopped(state):
    user = User(state)
    user.hive(*SERVICE, "1", *SLEEP)
    user.settle(nap="running")
    user.hive("drain", "--force", "d1")
    user.settle(nap="waiting")
    state.order("stop", "d1")
    state.order("add", "drone")
    assert "moved from d1 to d2" in about("nap", user.settle(2, nap="running"))[-1]


def test_the_screen_follows_the_programs_of_a_dead_drone(state, open_terminal):
    user = User(state, loses_drones=True)
    terminal = open_terminal(state.environment, columns=100, rows=40)
    terminal.start()
    user.hive("run", "--name", "first", "--", "false")
    terminal.await_text("first has failed")  # hivetop now follows the decisions
    user.hive("run", "--name", "job", *PATIENT, *SLEEP)
    user.hive("run", "--name", "hasty", "--lost-after", "1s", *SLEEP)
    user.settle(job="running", hasty="running")
    state.order("kill", "d1")
    terminal.press("t")
    terminal.await_text(r"unreachable .* job: ")
    user.settle(job="unreachable", hasty="lost")
    state.order("restart", "d1")
    terminal.await_text(r"running .* job: ")
    terminal.press("t", "e")
    terminal.await_text("the old copy on d1 has ended")
    user.settle(job="running")
