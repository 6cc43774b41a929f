"""Lessons: all shipped ones pass on a live cluster; a failed one is reported and leaves the cluster running."""

import json
import os
import re
import signal
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, SLOWNESS, await_, hive
from launched import LAUNCHER
from processes import is_alive

SHIPPED = os.path.join(os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))), "share", "lessons")
LESSONS = sorted(name[: -len(".lesson")] for name in os.listdir(SHIPPED) if name.endswith(".lesson"))


@pytest.fixture
def lesson(state, tmp_path):
    """lesson("NAME", …): runs it. Another text is the content of a file."""

    def run(lesson, *arguments, status=0):
        if "\n" in lesson:
            (tmp_path / "mine.lesson").write_text(lesson, encoding="utf-8")
            lesson = str(tmp_path / "mine.lesson")
        result = subprocess.run([LAUNCHER, "lesson", lesson, *arguments], env=state.environment, stdin=subprocess.DEVNULL,
                                capture_output=True, text=True, timeout=4 * PATIENCE_S, check=False)  # fmt: skip
        assert result.returncode == status, result
        return result.stdout + result.stderr

    return run


def test_the_list_has_them_all(state):
    assert len(LESSONS) == 14
    listed = json.loads(state.order("lesson", "--json"))
    assert sorted(lesson["name"] for lesson in listed) == LESSONS and listed[0]["name"] == "first-election"
    text = state.order("lesson")
    assert all(lesson["about"] and lesson["title"] in text for lesson in listed) and "starts one" in text


@pytest.mark.parametrize("name", [name for name in LESSONS if name != "scheduler"])
def test_a_shipped_lesson_passes(state, lesson, name):
    """With long timeouts, because checks are about leaders, and the machine may be busy."""
    with open(os.path.join(SHIPPED, f"{name}.lesson"), encoding="utf-8") as file:
        text = file.read()
    queens = int(re.search(r"^queens (\d+)$", text, re.MULTILINE)[1])
    options = re.findall(r"^options --queen-args (.*--snapshot.*)$", text, re.MULTILINE)
    timeout_ms = 200 if re.search("do (slow|split-vote)", text) else 450 * SLOWNESS  # it runs in slow motion
    state.cluster(queens, 0, "--election-timeout", f"{timeout_ms}-{2 * timeout_ms}ms",
                  *(f"--queen-args={option.strip(chr(34))}" for option in options))  # fmt: skip
    said = lesson(name, "--auto", "--cluster", "hive-a")
    assert "checks passed" in said and ("is not undone" in said) == (name == "membership")
    if name in ("first-election", "leader-crash", "minority-partition", "split-vote", "vote-refused"):
        assert "wins and leads term" in said, "the election is drawn"
    if name == "vote-refused":
        assert re.search(r"refuses q\d: outdated log", said)
    assert "$" not in re.sub(r"  \$ (launcher|hive) ", "", said) and "{" not in said, "no variables or JSON for students"


@pytest.mark.slow
def test_the_lesson_on_the_scheduler_passes_and_leaves_no_program(state):
    state.cluster(3, 3, "--election-timeout", f"{450 * SLOWNESS}-{900 * SLOWNESS}ms")
    lesson = state.start("lesson", "scheduler", "--auto", "--cluster", "hive-a")
    assert lesson.process.wait(12 * PATIENCE_S) == 0, lesson.text
    lesson.await_end()
    assert "-- sh -c 'while " in lesson.text, "the command is shown as a shell would need it"
    both = re.search(r"still writes \(record.programs: (d\d):(\d+) (d\d):(\d+),", " ".join(lesson.text.split()))
    assert both[1] != both[3] and both[2] != both[4]
    await_(lambda: not is_alive(int(both[2])) and not is_alive(int(both[4])), "both copies have ended")
    assert not os.path.exists(state.path("hive-a", "lesson-record"))


def test_the_record_shows_processes_and_not_what_the_queens_believe(state, tmp_path):
    """The test kills the process behind the back of the paused drone, and its old lines stay in the file."""
    steps = """hive run --name t --replicas 1 --env R=$record -- sh -c 'while sleep 0.1; do echo $$$$ "$$PWD"; done >> "$$R"'
await record.programs has d1: within 30s
await leader.assigned.t is d1
do pause d1
pause
await record.count is 0
claim record.drones is ""
claim leader.assigned.t is d1
never leader.assigned.other is-not d1 within 100ms
"""
    (tmp_path / "mine.lesson").write_text(f"title T\nqueens 1\ndrones 1\n{steps}", encoding="utf-8")
    state.cluster(1, 1, "--queen-args=--drone-lost 10m")
    lesson = state.start("lesson", tmp_path / "mine.lesson", "--cluster", "hive-a")
    pid = int(lesson.await_text(r"(?s)d1:(\d+).*d1 is paused")[1])
    assert os.readlink(f"/proc/{pid}/cwd").startswith(os.path.realpath(state.node("d1")["data_directory"]))
    os.kill(pid, signal.SIGKILL)
    lesson.process.stdin.write(b"\n")
    lesson.process.stdin.close()
    assert lesson.await_end() == 0 and "all 6 checks passed" in lesson.text, lesson.text


@pytest.mark.slow
def test_the_refusal_is_drawn_at_the_pace_of_a_reader(state, lesson):
    """A queen reports a pre-vote that it repeats only once, and by then that is long ago."""
    with open(os.path.join(SHIPPED, "vote-refused.lesson"), encoding="utf-8") as file:
        text = file.read().replace("\nask ", "\nnever 1 > 2 within 11s\nask ")
    state.cluster(3, 0, "--election-timeout", f"{450 * SLOWNESS}-{900 * SLOWNESS}ms")
    assert re.search(r"refuses q\d: outdated log", lesson(text, "--auto", "--cluster", "hive-a"))


def test_only_entries_that_were_dropped_during_the_lesson_count(state, lesson):
    state.cluster(5, 0, "--election-timeout", f"{450 * SLOWNESS}-{900 * SLOWNESS}ms")
    assert re.search(r"q\d.dropped: \d", lesson("log-repair", "--auto", "--cluster", "hive-a"))
    checks = "".join(f'claim q{i}.dropped is ""\nclaim q{i}.refused is ""\n' for i in range(1, 6))
    lesson(f"title T\nqueens 5\n{checks}", "--auto", "--cluster", "hive-a")


def test_hivetop_gives_no_tips_until_the_lesson_has_ended(state, tmp_path, open_terminal):
    (tmp_path / "mine.lesson").write_text("title T\nsay Wait.\npause\n", encoding="utf-8")
    state.cluster(3)
    terminal = open_terminal(state.environment)
    terminal.type(f"{LAUNCHER} top")
    terminal.press("Enter")
    for end in (lambda process: process.stdin.close(), lambda process: process.kill()):
        terminal.await_text("Try it")
        lesson = state.start("lesson", tmp_path / "mine.lesson", "--cluster", "hive-a")
        lesson.await_text("Wait")
        await_(lambda: "WELL" in (text := terminal.text()) and "Try it" not in text, "the tip is gone")
        end(lesson.process)
        lesson.await_end()
    terminal.await_text("Try it")


def test_a_failed_check_ends_it_and_restores_the_cluster(state, lesson):
    state.cluster(3)
    steps = "do pause leader\ndo kill follower\ndo cut q1 q2\nclaim 1 > 2 -- one is more\nsay never printed\n"
    said = lesson(f"title T\nawait leader\n{steps}", "--auto", "--cluster", "hive-a", status=1)
    assert "FAILED one is more" in said and "never printed" not in said
    await_(lambda: all(node["state"] == "running" for node in state.ledger()["nodes"]), "all nodes run again")
    assert json.loads(state.order("links", "--json"))["links"] == []


def test_lessons_of_the_user_and_errors(state, lesson, tmp_path):
    state.cluster(1)
    assert "FAILED" not in lesson("title T\nqueens 1\npause\nclaim 1 > 2\n", "--cluster", "hive-a"), "the end of the input ends it"
    steps = "hive run -- sleep 1\nclaim $status is 0\nhive run sleep 1\nclaim $status is 0\n"
    lesson(f"title T\nqueens 1\nawait leader\n{steps}", "--auto", "--cluster", "hive-a")
    assert hive("tasks", environment=state.environment).stdout.count(b"sleep 1\n") == 2
    assert "needs exactly 5 queens" in lesson("leader-crash", "--auto", "--cluster", "hive-a", status=6)
    assert "mine.lesson:3: unknown instruction 'dance'" in lesson("title T\nsay a\ndance\n", "--check", status=1)
    assert ":3: no earlier line sets $odl" in lesson("title T\nlet old = 1\nclaim 1 is-not $odl\n", "--check", status=1)
    assert "sets $old-1" in lesson("title T\nlet old = 1\nnever $old-1 is 1\n", "--check", status=1)
    lesson("title T\nsay a\n", "--check")
    lesson("no-such-lesson", status=5)
    said = lesson("title T\nqueens 1\ndo lesson leader-crash\n", "--auto", "--cluster", "hive-a", status=1)
    assert "cannot start another" in said
    os.makedirs(tmp_path / "hive" / "lessons")
    (tmp_path / "hive" / "lessons" / "found.lesson").write_text("title Mine\nqueens 1\nawait leader\n", encoding="utf-8")
    state.environment["XDG_DATA_HOME"] = str(tmp_path)
    assert "found" in state.order("lesson")
    assert "Mine: all 1 checks passed" in lesson("found", "--auto", "--cluster", "hive-a")


def test_a_cluster_with_more_queens_than_the_lesson_tells_of_is_refused(state, lesson):
    """The first lesson killed three of five, and then failed."""
    state.cluster(5)
    assert "needs exactly 3 queens" in lesson("first-election", "--auto", "--cluster", "hive-a", status=6)


def test_it_does_not_go_on_with_another_cluster_of_that_name(state, tmp_path):
    path = tmp_path / "mine.lesson"
    path.write_text("title T\nqueens 1\nsay Wait.\npause\ndo kill q1\n", encoding="utf-8")
    lesson = state.start("lesson", path)
    lesson.await_text("Wait")
    state.order("stop")
    state.cluster(1)
    lesson.process.stdin.write(b"\n")
    lesson.process.stdin.close()
    assert lesson.await_end() == 1 and "the cluster has ended" in lesson.text
    assert state.node("q1")["state"] == "running"


@pytest.mark.parametrize("step", ["claim leader == q1", "await leader within 1parsec", "never within 1s", "await a within infs"])
def test_malformed_conditions_are_found_before_the_lesson_runs(lesson, step):
    assert "mine.lesson:2: " in lesson(f"title T\n{step}\n", "--check", status=1)


@pytest.mark.parametrize("step", ["never $a.raft_stat is LEADER", "claim q1.term is q2.trem", "await min.log.comit > 1",
                                  "let b = leader.term.x", "let old-leader = leader", "never all.kv.k is different",
                                  "let b = $a.raft_stat", "never leader.term < $a.trem", "never follower.1.up is no",
                                  "never follower.term > 1"])  # fmt: skip
def test_a_name_that_would_always_be_empty_is_refused(lesson, step):
    assert "mine.lesson:3: " in lesson(f"title T\nlet a = leader\n{step}\n", "--check", status=1)


def test_two_dollar_signs_stand_for_one(lesson):
    text = "title T\nqueens 1\nlet a = x\nsay $$PORT_http and $$$a\n"
    assert "$PORT_http and $x" in lesson(text, "--auto")


def test_no_check_passes_because_the_cluster_has_ended(state, tmp_path):
    path = tmp_path / "mine.lesson"
    path.write_text("title T\nqueens 1\nsay Wait.\nnever leaders > 1 within 20s\n", encoding="utf-8")
    state.cluster(1)
    lesson = state.start("lesson", path, "--auto", "--cluster", "hive-a")
    lesson.await_text("Wait")
    state.order("stop")
    assert lesson.await_end() == 1 and "the cluster has ended" in lesson.text


def test_its_own_cluster_ends_with_the_lesson(state, lesson, tmp_path):
    assert "checks passed" in lesson("title T\nqueens 3\nawait leader\n", "--auto")
    assert state.clusters() == []
    path = tmp_path / "long.lesson"
    path.write_text("title T\nqueens 1\nnever 1 > 2 within 60s\n", encoding="utf-8")
    with subprocess.Popen([LAUNCHER, "lesson", path, "--auto"], env=state.environment, stdout=subprocess.DEVNULL) as process:
        await_(lambda: os.path.exists(state.path("hive-a", "cluster.json")), "its cluster starts")
        pids = await_(state.pids, "its node runs")
        process.send_signal(signal.SIGKILL)
    await_(lambda: not any(is_alive(pid) for pid in pids) and state.clusters() == [], "the cluster has ended")


def test_a_command_at_the_end_does_not_end_its_cluster(state, tmp_path, open_terminal):
    (tmp_path / "mine.lesson").write_text("title T\nqueens 1\nawait leader\n", encoding="utf-8")
    terminal = open_terminal(state.environment)
    terminal.type(f"{LAUNCHER} lesson {tmp_path}/mine.lesson")
    terminal.press("Enter")
    terminal.await_text("Enter: end it")
    terminal.type("launcher kill leader")
    terminal.press("Enter")
    terminal.await_text(r"(?s)kill leader\n.*Enter: end it")
    assert state.clusters() == ["hive-a"]
    terminal.press("Enter")
    await_(lambda: state.clusters() == [], "the cluster has ended")


@pytest.mark.slow
def test_a_slow_start_is_explained_and_waited_for(state, tmp_path):
    go = tmp_path / "go"
    program = state.script(f'#!/bin/sh\nwhile [ ! -e {go} ]; do sleep 0.1; done\nexec {HIVE} "$@"\n')
    (tmp_path / "mine.lesson").write_text(f"title T\nqueens 1\noptions --hive {program}\nawait leader\n", encoding="utf-8")
    with subprocess.Popen([LAUNCHER, "lesson", tmp_path / "mine.lesson", "--auto"], env=state.environment, text=True,
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as lesson:  # fmt: skip
        assert re.search("not ready after 10 s: no leader, waiting for q1", lesson.stderr.readline())
        go.touch()
        assert lesson.wait(PATIENCE_S) == 0


def test_a_lesson_wraps_between_words_and_draws_an_election_once(state, open_terminal, tmp_path):
    words = "unbroken " * 12
    lesson = tmp_path / "narrow.lesson"
    lesson.write_text(f"title Narrow\nqueens 3\nawait leader\nsay {words}\nask {words}\nwrong {words}\nright no\ndo why --brief\n")
    text = open_terminal(state.environment, columns=50, rows=70).run(f"{LAUNCHER} lesson {lesson} --auto")
    assert text.count("unbroken") == 36
    assert "Election of term" in text and "became leader" not in text
