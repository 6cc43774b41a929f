"""`launcher --tmux`: hivetop and each node in panes of tmux."""

import fcntl
import os
import re
import shutil
import signal
import subprocess

import pytest
from cluster import PATIENCE_S, await_
from launched import LAUNCHER
from processes import is_alive

NODES = ("--queens", "3", "--drones", "2")


class Tmux:
    """A tmux server for the test, which the launcher uses like that of a user."""

    def __init__(self, state):
        self.state = state
        for name in ("TMUX", "TMUX_PANE"):
            state.environment.pop(name, None)
        state.environment["TMUX_TMPDIR"] = state.home
        state.environment["TERM"] = "xterm-256color"

    def run(self, *arguments):
        return subprocess.run(["tmux", *arguments], env=self.state.environment, timeout=PATIENCE_S, check=False,
                              capture_output=True, text=True)  # fmt: skip

    def lines(self, *arguments):
        return self.run(*arguments).stdout.splitlines()

    def windows(self):
        return self.lines("list-windows", "-a", "-F", "#{session_name}:#{window_name}")

    def panes(self, window="cluster"):
        """The panes' titles, by place."""
        places = (line.split(" ", 2) for line in
                  self.lines("list-panes", "-a", "-F", "#{window_name} #{pane_top},#{pane_left} #{pane_title}"))  # fmt: skip
        return {tuple(map(int, place.split(","))): title for name, place, title in places if name == window}

    def titles(self):
        return {title for window in {line.split(":")[1] for line in self.windows()} for title in self.panes(window).values()}

    def text(self, title):
        panes = (line.split(" ", 1) for line in self.lines("list-panes", "-a", "-F", "#{pane_id} #{pane_title}"))
        return next((self.run("capture-pane", "-p", "-J", "-t", pane).stdout for pane, name in panes if name == title), "")

    def await_launcher(self):
        """The program in its window ends the cluster with the session, and the reverse, but only once it has started."""
        await_(lambda: self.text("launcher: Ctrl-C ends the cluster").strip(), "the launcher's window shows its log")


@pytest.fixture
def tmux(state):
    tmux = Tmux(state)
    yield tmux
    state.end_background()
    tmux.run("kill-server")


def start(tmux, *arguments):
    """The pid of the launcher in the background."""
    result = tmux.state.run("--tmux", *arguments)
    assert result.returncode == 0 and "in a tmux session: 'tmux attach -t " in result.stdout, result
    tmux.await_launcher()
    return tmux.state.ledger(tmux.state.clusters()[-1])["launcher"]["pid"]


def await_no_windows(tmux, others=0):
    await_(lambda: len(tmux.windows()) == others, "the cluster's windows are closed")
    assert not [name for name in tmux.windows() if "hive" in name]


def test_hivetop_and_each_node_have_a_pane(tmux):
    start(tmux, *NODES)
    assert tmux.windows() == ["hive-a:cluster", "hive-a:logs-q1-q3", "hive-a:logs-d1-d2", "hive-a:launcher"]
    assert set(tmux.panes().values()) == {"hivetop"}
    assert set(tmux.panes("logs-d1-d2").values()) == {"d1", "d2"}
    await_(lambda: re.search("hive-a +queens 3/3", tmux.text("hivetop")), "hivetop shows the cluster")
    await_(lambda: "-- q2 is running" in tmux.text("q2"), "q2's pane shows its log")
    tmux.state.order("kill", "q2")
    await_(lambda: "-- q2 is killed" in tmux.text("q2"), "q2's pane shows its end")
    await_(lambda: "error q2: killed" in tmux.text("launcher: Ctrl-C ends the cluster"), "so does the launcher's window")
    assert tmux.lines("show-options", "-gwv", "pane-border-status") == ["off"], "other windows are unchanged"


@pytest.mark.parametrize("configuration", [
    "set -g destroy-unattached on; set -g exit-unattached on",  # version 0.3.0 could not start
    "set -g base-index 1; setw -g pane-base-index 1; set -g default-command 'sleep 9'; set -g default-shell /bin/false; "
    "set -g remain-on-exit on; set -g status off; setw -g automatic-rename on; new-session -d -s mine",
])  # fmt: skip
def test_it_works_with_any_tmux_conf(tmux, configuration):
    state = tmux.state
    state.environment["HOME"] = state.home
    with open(os.path.join(state.home, ".tmux.conf"), "w", encoding="utf-8") as file:
        file.write(configuration.replace("; ", "\n") + "\n")
    pid = start(tmux, "--queens", "1", "--drones", "0")
    assert tmux.titles() >= {"hivetop", "q1"}
    await_(lambda: "-- q1 is running" in tmux.text("q1"), "q1's pane shows its log")
    assert "hive-a has ended" in state.order("stop")
    await_(lambda: not is_alive(pid) and not [name for name in tmux.windows() if "hive-a" in name], "its windows are closed")


def test_a_lesson_has_hivetop_above_it_and_asks_until_the_answer_is_right(tmux, tmp_path):
    path = tmp_path / "mine.lesson"
    path.write_text("title Mine\nqueens 1\nawait leader\nlet boss = leader\nlook $boss\nask Who leads?\n"
                    "wrong Nobody -- $boss does\nright It is $boss\npause\n", encoding="utf-8")  # fmt: skip
    environment = " ".join(f"{name}='{tmux.state.environment[name]}'" for name in ("XDG_STATE_HOME", "HOME")
                           if name in tmux.state.environment)  # fmt: skip
    tmux.run("new-session", "-d", "-x", "100", "-y", "40", "-n", "class", f"env {environment} {LAUNCHER} lesson {path} --top")
    lesson, top = "class.{bottom}", "class.{top}"

    def shown(pane, *options):
        return tmux.run("capture-pane", "-p", *options, "-t", pane).stdout

    await_(lambda: "2  It is q1" in shown(lesson), "the question is there")
    await_(lambda: "\x1b[7mq1" in shown(top, "-e") and "queens 1/1" in shown(top), "hivetop highlights q1")
    tmux.run("send-keys", "-t", lesson, "1", "Enter")
    await_(lambda: "no: q1 does" in shown(lesson), "the answer is wrong")
    tmux.run("send-keys", "-t", lesson, "2", "Enter")
    await_(lambda: "Enter: continue" in shown(lesson), "the answer is right")
    tmux.run("send-keys", "-t", lesson, "Enter")
    await_(lambda: "0 of 1 questions answered right at once" in shown(lesson), "the lesson is over")
    assert tmux.state.clusters() == ["hive-a"], "the cluster stays until the student leaves"
    tmux.run("send-keys", "-t", lesson, "Enter")
    await_(lambda: tmux.state.clusters() == [] and tmux.windows() == [], "everything is closed")


def test_control_c_ends_a_lesson_with_its_cluster_and_hivetop(tmux, tmp_path):
    path = tmp_path / "mine.lesson"
    path.write_text("title Mine\nqueens 1\npause\n", encoding="utf-8")
    environment = " ".join(f"{name}='{tmux.state.environment[name]}'" for name in ("XDG_STATE_HOME", "HOME")
                           if name in tmux.state.environment)  # fmt: skip
    tmux.run("new-session", "-d", "-x", "100", "-y", "40", "-n", "class", f"env {environment} {LAUNCHER} lesson {path} --top")
    await_(lambda: "Enter: continue" in tmux.run("capture-pane", "-p", "-t", "class.{bottom}").stdout, "it waits")
    tmux.run("send-keys", "-t", "class.{bottom}", "C-c")
    await_(lambda: tmux.state.clusters() == [] and tmux.windows() == [], "everything is closed")


def test_a_lesson_in_another_terminal_goes_on(tmux, tmp_path, open_terminal):
    path = tmp_path / "mine.lesson"
    path.write_text("title T\nqueens 1\nawait leader\npause\n", encoding="utf-8")
    terminals = [open_terminal(tmux.state.environment) for _ in range(2)]
    for terminal in terminals:
        terminal.type(f"unset TMUX; {LAUNCHER} lesson {path} --top")
        terminal.press("Enter")
        terminal.await_text("Enter: continue")
    terminals[1].press("Enter")
    terminals[1].await_text("Enter: end it")
    terminals[1].press("Enter")
    terminals[1].await_text("exited")
    terminals[0].press("Enter")
    terminals[0].await_text("Enter: end it")
    tmux.run("detach-client", "-s", "lesson")
    await_(lambda: tmux.state.clusters() == [], "the lesson has ended with its terminal")


def test_a_lesson_that_fails_in_its_own_session_shows_why(tmux, tmp_path, open_terminal):
    path = tmp_path / "mine.lesson"
    path.write_text("title T\nqueens 1\noptions --no-such-option\npause\n", encoding="utf-8")
    terminal = open_terminal(tmux.state.environment)
    terminal.type(f"unset TMUX; {LAUNCHER} lesson {path} --top")
    terminal.press("Enter")
    terminal.await_text(r"(?s)no-such-option.*Enter: end it")
    terminal.press("Enter")
    await_(lambda: tmux.windows() == [], "the session has ended")


def test_a_lesson_that_cannot_be_shown_fails_and_leaves_nothing_behind(tmux):
    os.makedirs(tmux.state.directory, mode=0o700, exist_ok=True)
    missing = tmux.state.start("lesson", "first-election", "--top", "--cluster", "nope")
    assert missing.await_end() == 3 and "nope" in missing.text
    without_terminal = tmux.state.start("lesson", "first-election", "--top")
    assert without_terminal.await_end() == 1 and "needs a terminal" in without_terminal.text
    await_(lambda: tmux.state.clusters() == [] and tmux.windows() == [], "everything is closed")


def test_the_path_of_the_programs_may_have_an_equals_sign(tmux, tmp_path):
    programs = shutil.copytree(os.path.dirname(LAUNCHER), tmp_path / "a=b")
    subprocess.run([programs / "launcher", "--tmux", "--queens", "1", "--drones", "0"], env=tmux.state.environment,
                   check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE_S)  # fmt: skip
    await_(lambda: "queens 1/1" in tmux.run("capture-pane", "-p", "-t", "cluster.{top}").stdout, "hivetop runs")


def test_it_keeps_no_lock_of_the_caller_and_finds_another_name_for_the_session(tmux):
    lock = os.path.join(tmux.state.home, "lock")
    tmux.run("new-session", "-d", "-s", "lab_1")
    subprocess.run(["bash", "-c", f'exec 7>{lock}; flock 7; "$0" --tmux --name lab.1 --queens 1 --drones 0', LAUNCHER],
                   env=tmux.state.environment, check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE_S)  # fmt: skip
    with open(lock, "w", encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    assert {name.split(":")[0] for name in tmux.windows()} == {"lab_1", "lab_1-2"}
    assert "q1" in tmux.titles()


def test_the_cluster_ends_with_the_session_or_ctrl_c_in_its_window(tmux):
    pid = start(tmux, *NODES)
    tmux.run("kill-session", "-t", "=hive-a")
    await_(lambda: not is_alive(pid), "the launcher has ended")
    pid = start(tmux, "--queens", "1", "--drones", "0")
    await_(lambda: "Ctrl-C here ends it" in tmux.text("launcher: Ctrl-C ends the cluster"), "the window is there")
    tmux.run("send-keys", "-t", "=hive-a:launcher", "C-c")
    await_(lambda: not is_alive(pid) and not tmux.windows(), "cluster and session have ended")
    assert tmux.state.clusters() == []


def test_the_session_ends_with_the_cluster(tmux):
    tmux.run("new-session", "-d", "-s", "mine")
    pid = start(tmux, *NODES)
    assert "hive-a has ended" in tmux.state.order("stop") and not is_alive(pid)
    await_no_windows(tmux, others=1)
    os.kill(start(tmux, *NODES), signal.SIGKILL)
    await_no_windows(tmux, others=1)


def test_many_nodes_get_several_windows_and_new_ones_get_panes(tmux):
    start(tmux, "--queens", "3", "--drones", "12")
    nodes = {f"q{number}" for number in range(1, 4)} | {f"d{number}" for number in range(1, 13)}
    others = {"hivetop", "launcher: Ctrl-C ends the cluster"}
    assert tmux.titles() == nodes | others
    assert tmux.windows() == [f"hive-a:{name}" for name in ("cluster", "logs-q1-q3", *(f"logs-d{first}-d{first + 2}" for first in (1, 4, 7, 10)), "launcher")]
    assert min(map(int, tmux.lines("list-panes", "-a", "-F", "#{pane_height}"))) >= 4
    tmux.state.order("add", "drone", "2")
    await_(lambda: "-- d14 is running" in tmux.text("d14"), "new nodes have panes with their logs")
    tmux.state.order("remove", "d1")
    tmux.state.order("remove", "d14")
    await_(lambda: tmux.titles() == nodes - {"d1"} | {"d13"} | others, "panes of removed nodes are closed")
    tmux.state.order("add", "drone")
    await_(lambda: "d14" in tmux.titles(), "a new node with an old name has a pane")


def test_inside_tmux_it_uses_windows_of_that_session(tmux):
    tmux.run("new-session", "-d", "-s", "mine", "-x", "160", "-y", "50", "sh")
    tmux.run("send-keys", "-t", "=mine:", f"{LAUNCHER} --tmux --queens 1 --drones 1; echo status $?", "Enter")
    await_(lambda: "mine:hive-a" in tmux.windows()[1:2] and len(tmux.windows()) == 3, "three windows in one session")
    await_(lambda: "status 0" in tmux.run("capture-pane", "-p", "-t", "=mine:0").stdout, "the launcher has returned")
    assert set(tmux.panes("hive-a").values()) == {"hivetop", "q1", "d1"}
    tmux.await_launcher()
    tmux.state.order("stop")
    await_no_windows(tmux, others=1)


def test_on_a_terminal_the_session_is_shown_until_it_is_detached(tmux, open_terminal):
    outer = {name: value for name, value in tmux.state.environment.items() if name != "TMUX_TMPDIR"}
    terminal = open_terminal(outer, columns=100, rows=30)  # of another server
    for command in (f"export TMUX_TMPDIR={tmux.state.home}; unset TMUX",
                    f"{LAUNCHER} --tmux --queens 1 --drones 1; echo status $?"):  # fmt: skip
        terminal.type(command)
        terminal.press("Enter")
    terminal.await_text("^ hive-a +queens")
    tmux.run("detach-client", "-s", "=hive-a")
    terminal.await_text("hive-a keeps running: 'tmux attach -t hive-a' shows it again")
    terminal.await_text("status 0")
    assert tmux.state.ledger()["running"]
    terminal.type("tmux attach -t hive-a")
    terminal.press("Enter")
    terminal.await_text("^ hive-a +queens")
    tmux.state.order("stop")
    terminal.await_text("exited")


def test_the_server_exits_without_clients_if_the_user_wants_that(tmux, open_terminal):
    with open(os.path.join(tmux.state.home, ".tmux.conf"), "w", encoding="utf-8") as file:
        file.write("set -g exit-unattached on\n")
    outer = {name: value for name, value in tmux.state.environment.items() if name != "TMUX_TMPDIR"}
    terminal = open_terminal(outer, columns=100, rows=30)
    for command in (f"export TMUX_TMPDIR={tmux.state.home} HOME={tmux.state.home}; unset TMUX",
                    f"{LAUNCHER} --tmux --queens 1 --drones 0; echo status $?"):  # fmt: skip
        terminal.type(command)
        terminal.press("Enter")
    terminal.await_text("^ hive-a +queens")
    assert tmux.lines("show-options", "-s", "exit-unattached") == ["exit-unattached on"]
    tmux.await_launcher()
    tmux.run("detach-client", "-s", "=hive-a")
    terminal.await_text("hive-a has ended")


def test_a_missing_or_failing_tmux_is_reported(state, tmp_path):
    path = state.environment["PATH"]
    state.environment.pop("TMUX", None)
    for program in ("env", "sh"):
        os.symlink(shutil.which(program), tmp_path / program)
    state.environment["PATH"] = str(tmp_path)
    assert "this needs tmux, which is not installed: install it" in state.refused("--tmux")
    assert not os.path.exists(state.directory)
    state.script('#!/bin/sh\n[ "$1" = -V ] || { echo no server today; exit 1; }\n', tmp_path / "tmux")
    state.environment["PATH"] = f"{tmp_path}:{path}"
    assert "no server today" in state.refused("--tmux", "--queens", "1", "--drones", "0")
    assert state.clusters() == []


def test_quitting_hivetop_asks_and_leaves_the_session(tmux, open_terminal):
    terminal = open_terminal(tmux.state.environment, columns=120, rows=35)
    terminal.type(f"unset TMUX; {LAUNCHER} --tmux --queens 1 --drones 1; read line; tmux attach\n")
    for answer, outcome in ("d", "hive-a keeps running"), ("y", r"\[exited\]"):
        terminal.await_text("n shows the logs(.*\n)+.*q quit")
        terminal.press("q")
        terminal.await_text("Esc +back")
        terminal.press(answer)
        terminal.await_text(outcome)
        terminal.press("Enter")
    await_(lambda: tmux.state.clusters() == [] and tmux.windows() == [], "everything is closed")
