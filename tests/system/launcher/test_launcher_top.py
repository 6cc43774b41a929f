"""The launcher with the dashboard in its terminal (--top)."""

import os
import re
import signal
import time

import pytest
from cluster import await_, hive
from launched import CALM_ELECTION, LAUNCHER, READY, STUBBORN
from processes import is_alive


def test_without_a_terminal_one_frame_is_printed(state):
    result = state.run("--queens", "3", "--drones", "1", "--election-timeout", CALM_ELECTION, "--top")
    assert result.returncode == 0, result
    for name in ("hive-a", "q1", "q2", "q3", "d1", "LEADER"):
        assert name in result.stdout
    program = state.program_beside(hivetop='#!/bin/sh\necho "frame of $*"\n')
    result = state.run("--queens", "3", "--drones", "1", "--top", program=program)
    assert (result.returncode, result.stdout) == (0, "frame of --cluster hive-a --once\n"), result
    assert re.search(READY, result.stderr) and "hive-a has ended" in result.stderr
    assert state.clusters() == []


@pytest.mark.parametrize("end, status, message", [("kill -INT $$", 0, ""), ("exit 4", 1, "hivetop ended with status 4")])
def test_the_cluster_ends_with_the_frame(state, end, status, message):
    program = state.program_beside(hivetop=f"#!/bin/sh\n{end}\n")
    launcher = state.start("--queens", "1", "--drones", "0", "--top", program=program)
    assert launcher.await_end() == status and message in launcher.text
    assert state.clusters() == []


def test_a_dashboard_that_hangs_does_not_block_the_end(state):
    program, took_s = state.program_beside(hivetop=STUBBORN), []
    for is_repeated in (False, True):
        launcher = state.start("--queens", "1", "--drones", "0", "--top", program=program)
        launcher.await_text("stubborn")
        begin = time.monotonic()
        launcher.signal(signal.SIGINT)
        while launcher.process.poll() is None:
            if is_repeated:
                launcher.signal(signal.SIGINT)
            time.sleep(0.05)
        took_s.append(time.monotonic() - begin)
    assert took_s[1] < took_s[0], "a second Ctrl-C skips the grace time"
    assert state.clusters() == []


@pytest.fixture
def dashboard(state, open_terminal):
    """The dashboard of `launcher --top`, on a terminal."""
    terminal = open_terminal(state.environment)
    terminal.type(f"{LAUNCHER} --queens 1 --drones 0 --top; echo status-$?")
    terminal.press("Enter")
    terminal.await_text("QUEENS 1/1")  # only on the dashboard: the launcher prints the leader, too
    terminal.await_text("leader q1")
    yield terminal
    state.end_background()


def test_quitting_can_end_the_cluster(state, dashboard):
    """Version 0.3.0 ended it without a question, also if q was pressed to leave the log."""
    dashboard.press("l")
    dashboard.await_text("^═ LOGS q1")
    dashboard.press("q")
    dashboard.await_text("^─ WHAT HAPPENED")
    dashboard.press("q")
    dashboard.await_text("y +stop it")
    assert state.node("q1")["state"] == "running"
    dashboard.press("y")
    dashboard.await_text("^status-0")
    assert re.search(r"stopping q1.*hive-a has ended", dashboard.text(), re.DOTALL)
    assert state.clusters() == []


def test_quitting_can_leave_the_cluster_running(state, dashboard):
    pid = state.ledger()["launcher"]["pid"]
    dashboard.press("q")
    dashboard.await_text("d +keep it")
    dashboard.press("d")
    dashboard.await_text("^hive-a runs in the background")
    dashboard.await_text("^status-0")
    state.order("restart", "q1")
    assert is_alive(pid) and "hive-a has ended" in state.order("stop")


def test_ctrl_backslash_ends_the_launcher_only_after_the_dashboard(state, dashboard):
    """Else the shell takes the terminal before the dashboard has restored it."""
    front = dashboard.program()
    os.kill(front, signal.SIGQUIT)
    dashboard.press("l")
    dashboard.await_text("^═ LOGS q1")
    assert is_alive(front)
    dashboard.press("C-\\")
    dashboard.await_text("status-131")


def test_the_cluster_continues_if_the_dashboard_dies(state, dashboard):
    front = dashboard.program()
    with open(f"/proc/{front}/task/{front}/children", encoding="ascii") as file:
        os.kill(int(file.read().split()[-1]), signal.SIGKILL)  # the first child is the launcher in the background
    for line in ("^launcher: hivetop ended with signal 9", "^hive-a runs in the background", "^status-1"):
        dashboard.await_text(line)
    assert state.ledger()["running"]


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM, None])
def test_the_cluster_ends_with_the_launcher_or_the_terminal(state, dashboard, number):
    pids = state.pids()
    if number:
        os.kill(dashboard.program(), number)
        dashboard.await_text("status-" if number == signal.SIGTERM else "")
        flags = "#{alternate_on} #{cursor_flag} #{mouse_any_flag}"
        await_(lambda: dashboard.tmux("display-message", "-p", flags).strip() == "0 1 0", "the terminal is restored")
    else:
        dashboard.tmux("kill-session")
    await_(lambda: not any(map(is_alive, pids)) and state.clusters() == [], "the cluster has ended")


def test_a_second_cluster_names_the_first_and_how_to_choose(state, open_terminal):
    assert "Already running" not in state.order("--detach", "--queens", "1", "--drones", "0")
    advice = "Already running: hive-a. To use this cluster, give hive --cluster hive-b, or set HIVE_CLUSTER=hive-b"
    terminal = open_terminal(state.environment, columns=120)
    terminal.type(f"{LAUNCHER} --queens 1 --drones 0 --top")
    terminal.press("Enter")
    terminal.await_text(f"(?s)QUEENS 1/1.*{advice}")
    hive("put", "--cluster", "hive-b", "a", "1", environment=state.environment)
    assert "Already running: hive-a, hive-b." in state.order("--detach", "--queens", "1", "--drones", "0")
    state.end_background()
