"""Actions on the dashboard, with keys and mouse, on real clusters in a real terminal."""

import json
import re
import time

import pytest

from cluster import HIVE, SLOWNESS, await_, hive
from launched import CALM_ELECTION
from preload import build_library
from processes import free_ports


def state_of(cluster, name):
    return cluster.nodes()[name]["state"]


def test_marks_menus_palette_and_clipboard(start_local, open_terminal):
    cluster = start_local(queens=3, drones=2)
    terminal = open_terminal(cluster.environment)
    terminal.tmux("set-option", "-s", "set-clipboard", "on")
    terminal.start()
    terminal.await_queens(3)

    terminal.press("/")
    terminal.type("d2")
    await_(lambda: terminal.selected() == "d2", "it finds d2")
    terminal.press("Enter", "y")
    terminal.await_text("copied the address of d2, if this terminal allows it")
    assert terminal.tmux("show-buffer") == cluster.nodes()["d2"]["address"]

    terminal.press("F9")
    terminal.await_text("Send to d2")
    terminal.press("j", "j", "Enter")
    terminal.await_text(r"Pause d2 \(pid \d+\)\?")
    terminal.press("y")
    await_(lambda: "PAUSED" in terminal.row("d2"), "d2 is paused")
    terminal.press(":")
    terminal.type("pause")
    terminal.await_text(" :pause")
    terminal.press("Enter")
    terminal.await_text("d2 was resumed by you")

    terminal.press("X")
    terminal.await_text(r"mark both with the space bar \(0 marked\)")
    terminal.press("g", "Space", "Space", "k")
    terminal.await_text(r"^>.\+q2 ")
    assert re.match(r" .\+q1 ", terminal.row("q1"))
    terminal.press("X")
    terminal.await_text(r"Cut the link q1 - q2\?")
    terminal.press("Escape")
    terminal.await_text("canceled: the link q1 - q2 was not changed")

    terminal.press("g", "Space", "T")  # only q2 stays marked
    terminal.await_text(r"Terminate q2 \(pid \d+\)\?")
    terminal.press("y")
    terminal.await_text("q2 was stopped by you")
    await_(lambda: "DOWN" in terminal.row("q2"), "q2 has ended")
    terminal.press("q")
    terminal.await_prompt()


def test_killing_the_last_majority_needs_a_stronger_confirmation(start_local, open_terminal):
    cluster = start_local(queens=3, drones=0)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(3)
    terminal.press("g", "K")
    terminal.await_text(r"Kill q1 .*\?")
    terminal.press("y")
    terminal.await_text(r"queens 2/3 +leader q\d")
    terminal.press("j", "K")
    terminal.await_text("No majority will be left: only 1 of 3 queens")
    terminal.press("y", "Enter")
    terminal.await_text('"y" is not q2; Esc cancels')
    terminal.press("Escape")
    terminal.await_text("canceled: q2 was not changed")
    assert state_of(cluster, "q2") == "running"
    terminal.press("K")
    terminal.await_text("To confirm, type q2 and press Enter:")
    terminal.type("q2")
    terminal.press("Enter")
    terminal.await_text("NO WRITES")
    await_(lambda: state_of(cluster, "q2") == "stopped", "it is ended by order")


def test_the_leadership_is_handed_over_and_nodes_are_added(start_local, open_terminal):
    cluster = start_local(queens=3, drones=1)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(3)
    leader = terminal.leader()[0]
    heir = next(name for name in ("q1", "q2") if name != leader)
    terminal.select(heir)
    terminal.press("L")
    terminal.await_text(rf"Hand the leadership to {heir}\?")
    terminal.press("y")
    terminal.await_text(rf"leader {heir}, term", 10 * SLOWNESS)
    terminal.await_text(f"{heir} made leader by you")

    terminal.press("A")
    terminal.await_text("Add a node")
    terminal.press("Enter")
    terminal.await_text(r"d2 added by you")
    await_(lambda: "idle" in terminal.row("d2"), "d2 works")
    terminal.press("A")
    terminal.await_text("Add a node")
    terminal.press("j", "Enter")
    terminal.await_text(r"q4 added by you")
    terminal.await_queens(4)
    assert cluster.nodes()["q4"]["role"] == "queen"


@pytest.mark.parametrize("keys, status", [("qy", 0), ("qd", 10), (["C-c", "C-c"], 0)])
def test_quitting_asks_whether_to_end_the_cluster(start_local, open_terminal, keys, status):
    cluster = start_local(queens=1, drones=0)
    terminal = open_terminal(cluster.environment)
    terminal.start("--ends-cluster")
    terminal.await_text("leader q1")
    terminal.press("l")
    terminal.await_text("^═ LOGS q1")
    terminal.press("q")  # closes one level
    terminal.await_text("^─ WHAT HAPPENED")
    terminal.press(keys[0])
    terminal.await_text("y +stop it and delete its data")
    terminal.press(keys[1])
    if keys[0] == keys[1]:  # so soon after the first, it may be a held key that repeats
        await_(lambda: terminal.program() is None or "too many keys" in terminal.text(), "it is answered")
        if terminal.program():
            terminal.press(keys[1])
    terminal.await_prompt()
    terminal.type("echo status-$?")
    terminal.press("Enter")
    terminal.await_text(f"status-{status}$")
    assert state_of(cluster, "q1") == "running"  # the launcher acts on the answer


TEXTS = ["Python\ny", "Kyoto\ny\n", "Ky", "Ajax\n\n", "Say Ky\nRy\nKy", "Xylo Ty Ly\n"]


def help_shows(terminal):
    terminal.press("?")
    try:
        return terminal.await_text("hivetop: keys", seconds=2)
    except AssertionError:
        terminal.press("Escape")  # a dialog ignores an Escape that comes before it is shown
        return None


@pytest.mark.parametrize("options", [["-p", "-r"], ["-r"], []], ids=["marked", "plain", "returns"])
def test_pasted_text_changes_nothing(start_local, open_terminal, options):
    """With terminals that mark pasted text, and with others."""
    cluster = start_local(queens=3, drones=1)
    before = cluster.nodes()
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(3)
    for text in TEXTS:
        terminal.tmux("set-buffer", text)
        terminal.tmux("paste-buffer", *options)
        if "-p" in options:
            terminal.await_text("^ pasted text was ignored")
        terminal.press("Escape")
        terminal.press("Escape")  # the dialog, the field
        # If the terminal sends both together, Escape and ? are one key (Alt-?), which does nothing.
        await_(lambda: help_shows(terminal), "the keys are explained")
        terminal.press("q")
        terminal.await_text("^[═─] QUEENS")
    assert not re.search("by you|submitted", terminal.text())
    assert cluster.nodes() == before


def test_text_is_pasted_and_edited_in_a_field(start_local, open_terminal):
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_text("leader q1")
    terminal.press("S")
    terminal.await_text("^run on a drone:")
    terminal.tmux("set-buffer", "Kyoto and Osaka\n")
    terminal.tmux("paste-buffer", "-p", "-r")
    terminal.await_text("^run on a drone: Kyoto and Osaka$")
    terminal.press("M-b", "C-Left", "x", "M-f", "C-Right", "y")
    terminal.await_text("^run on a drone: Kyoto xand Osakay$")
    terminal.press("Enter")
    terminal.await_text(r"task-\d+ submitted by you")


@pytest.mark.parametrize("locale, encoding, shown", [
    ("C", "utf-8", "gr????e an alle ??"), ("C.UTF-8", "utf-8", "grüße an alle é"),
    ("xx_XX.UTF-8", "utf-8", "grüße an alle é"),
    ("C.UTF-8", "latin-1", "gr\ufffd\ufffde an alle \ufffd")], ids=["ascii", "utf-8", "not-installed", "invalid"])  # fmt: skip
def test_pasted_text_is_whole_in_any_encoding(start_local, open_terminal, locale, encoding, shown):
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment)
    terminal.start(environment=f"LC_ALL={locale}")
    terminal.await_text("leader q1")
    terminal.press("S")
    terminal.await_text("^run on a drone:")
    # From tmux 3.7 on, paste-buffer would escape the invalid bytes.
    terminal.send_bytes("\033[200~grüße an alle é\033[201~".encode(encoding))
    terminal.await_text(f"^run on a drone: {re.escape(shown)}$")


def test_answers_typed_before_the_question_is_shown_are_ignored(start_local, open_terminal):
    cluster = start_local(queens=3, drones=1)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(3)
    terminal.select("d1")
    terminal.type("Py")  # both at once
    terminal.await_text(r"Pause d1 \(pid \d+\)\?")
    terminal.type("yoyo")
    terminal.await_text("^ too many keys at once")
    assert "Pause d1" in terminal.text() and state_of(cluster, "d1") == "running"
    terminal.press("y")
    await_(lambda: "PAUSED" in terminal.row("d1"), "d1 is paused")


# As on a busy machine: after writing the question, the program does not run again until the answer has arrived.
PREEMPTED = r"""
#define _GNU_SOURCE
#include <poll.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t write(int fd, const void *data, size_t bytes)
{
    ssize_t written = syscall(SYS_write, fd, data, bytes);
    if (fd == STDOUT_FILENO && written > 0 && memmem(data, written, "too?", 4))
        poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, -1);
    return written;
}
"""


@pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer wants to be the first library")
def test_an_answer_counts_as_soon_as_the_question_is_shown(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=1, drones=0)
    terminal = open_terminal(cluster.environment)
    terminal.start("--ends-cluster; echo status-$?", environment=f"LD_PRELOAD={build_library(tmp_path, 'preempted', PREEMPTED)}")
    terminal.await_text("leader q1")
    terminal.press("q")
    terminal.await_text(r"Stop the cluster \S+, too\?")
    terminal.press("d")
    terminal.await_text("^status-10$")


def test_the_second_click_of_two_is_no_answer(start_local, open_terminal):
    """The question about a signal appears under the pointer, its answers where the signals were."""
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(1)
    terminal.select("d1")  # the question about a queen is wider if it is the leader

    def click_signal(column, times):
        terminal.press("F9")
        terminal.await_text("(?s)Send to d1.*SIGSTOP")
        row = next(i for i, line in enumerate(terminal.lines()) if "SIGSTOP" in line)
        column = column or terminal.lines()[row].index("SIGSTOP")
        terminal.point(column, row, times=times)
        terminal.await_text(r"(?s)Pause d1 .*\?.*Yes")
        return row

    row = click_signal(None, 1)
    assert "[ No (n) ]" in terminal.lines()[row]
    yes = terminal.lines()[row].index("Yes")
    terminal.press("Escape")
    terminal.await_text("canceled: d1 was not changed")
    click_signal(yes, 2)
    terminal.press("Escape")
    terminal.await_text("canceled: d1 was not changed")


def test_read_only_refuses_all_that_changes(start_local, open_terminal):
    cluster = start_local(queens=1, drones=1)
    before = cluster.nodes()
    terminal = open_terminal(cluster.environment)
    terminal.start("--readonly")
    terminal.await_queens(1)
    for key, word in {"S": "Submit", "P": "Pause", "K": "Kill", "F9": "Signal", "A": "Add"}.items():
        terminal.press(key)
        terminal.await_text(f"^ {word}: this dashboard is read-only")
    terminal.press("q")
    terminal.await_prompt()
    assert cluster.nodes() == before


def test_another_cluster_can_be_watched(state, open_terminal):
    for name in ("blue", "red"):
        port = free_ports(3)
        state.start("--name", name, "-q", "1", "-d", "1" if name == "red" else "2", "--port-queens", str(port), "--port-drones",
                    str(port + 1), "--election-timeout", CALM_ELECTION).await_ready()  # fmt: skip
    terminal = open_terminal(state.environment)
    terminal.start("--cluster", "blue", "--ends-cluster")
    terminal.await_text("^ blue .*leader q1")
    terminal.await_text("DRONES 2/2")
    terminal.press("C")
    terminal.await_text("Clusters on this machine")
    terminal.await_text("blue +current")
    terminal.press("j", "Enter")
    terminal.await_text("^ red .*leader q1")
    terminal.await_text("DRONES 1/1")
    terminal.press("K")  # the action applies there
    terminal.await_text(rf"Kill q1 \(pid {json.dumps(state.node('q1', 'red')['pid'])}\)\?")
    terminal.press("Escape", "q")
    terminal.await_text("Stop the cluster blue, too")
    terminal.await_text("y +stop it and keep its data")
    terminal.press("d")
    terminal.await_prompt()

    terminal.start()  # without the name of a cluster
    terminal.await_text("Clusters on this machine")
    terminal.press("j", "Enter")
    terminal.await_text("^ red .*leader q1")
    terminal.press("q")
    terminal.await_prompt()


def test_the_mouse_selects_sorts_and_scrolls(start_local, open_terminal):
    cluster = start_local(queens=3, drones=2)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(3)
    terminal.await_text("2 idle, waiting for programs: d1 d2")
    await_(terminal.takes_mouse, "it takes the mouse")

    def line_of(name):
        return next(number for number, line in enumerate(terminal.lines()) if re.match(rf"[ >].[ +]{name} ", line))

    terminal.point(3, line_of("q3"))
    await_(lambda: terminal.selected() == "q3", "q3 is selected")
    row, line = next((row, line) for row, line in enumerate(terminal.lines()) if "programs: d1" in line)
    terminal.point(line.index("d1"), row)
    await_(lambda: terminal.selected() == "d1", "a click into the line of idle drones selects one")
    terminal.point(3, line_of("d1"), button=65)
    await_(lambda: terminal.selected() == "d2", "the wheel goes down")
    terminal.point(3, 2)  # the title of the sorted column: reverses the order
    terminal.await_text(r"^...q3 .*\n...q2 .*\n...q1 ")
    terminal.press("q")
    terminal.await_prompt()
    await_(lambda: not terminal.takes_mouse(), "it has let the mouse go")


def test_tmux_passes_on_a_click_beyond_column_222(start_local, open_terminal):
    cluster = start_local(queens=3, drones=0)
    terminal = open_terminal(cluster.environment, columns=500, rows=24)
    outer = open_terminal(columns=500, rows=25)  # the user's terminal, with a row for the status line of tmux
    outer.type(f"TMUX= TERM=xterm tmux -S {terminal.socket} attach\n")
    terminal.start()
    outer.await_queens(3)
    terminal.select("q1")
    terminal.press("P")
    outer.await_text(r"\[ No \(n\) \]")
    row, line = next((row, line) for row, line in enumerate(outer.lines(), 1) if "[ No (n) ]" in line)
    column = line.index("[ No (n) ]") + 3
    assert column > 223
    outer.type(f"\033[<0;{column};{row}M\033[<0;{column};{row}m")
    terminal.await_text("canceled: q1 was not changed")

    def has_sgr():
        return terminal.tmux("display-message", "-p", "#{mouse_sgr_flag}").strip() == "1"

    terminal.press("C-z")
    terminal.await_text("Stopped")
    assert not has_sgr()
    terminal.press("fg", "Enter")
    await_(has_sgr, "it asks for the encoding again")


def test_a_click_whose_column_the_terminal_cannot_report_is_ignored(start_local, open_terminal):
    cluster = start_local(queens=3, drones=0)
    terminal = open_terminal(cluster.environment, columns=260, rows=24)
    terminal.start()
    terminal.await_queens(3)
    await_(terminal.takes_mouse, "it takes the mouse")
    terminal.select("q1")
    terminal.point(222, 23)  # a key in the last row
    terminal.press("j")
    await_(lambda: terminal.selected() == "q2" and "WHAT HAPPENED" in terminal.text(), "the key has moved the selection")
    assert "?" not in terminal.text().replace("? help", "").replace("vote?", "")


@pytest.mark.parametrize("option", ["-M", "--no-mouse"])
def test_without_the_mouse_the_terminal_keeps_it(option, open_terminal, dead_address):
    terminal = open_terminal()
    terminal.start("--connect", dead_address, option)
    terminal.await_text("UNKNOWN")
    assert not terminal.takes_mouse()


def test_it_stays_open_while_the_cluster_is_replaced(state, open_terminal):
    """Clusters without a name are called hive-a again. The new one has another token, and tasks of its own."""
    terminal = open_terminal(state.environment)
    launcher = state.cluster(1, 1)
    terminal.start()
    terminal.await_queens(1)
    terminal.press("t")
    state.run("submit", "first", program=HIVE)
    terminal.await_text("first$")
    assert launcher.end() == 0
    launcher = state.cluster(1, 1)
    state.run("submit", "second", program=HIVE)
    terminal.await_text("second$")
    assert "first" not in terminal.text()
    assert launcher.end() == 0


def test_a_link_is_cut_and_healed(state, open_terminal):
    port = free_ports(3)
    state.start("-q", "3", "-d", "0", "--port-queens", str(port), "--election-timeout", CALM_ELECTION).await_ready()
    terminal = open_terminal(state.environment, rows=50)  # the attempts of q2 must leave room for the events
    terminal.start()
    terminal.await_queens(3)
    terminal.press("g", "Space", "Space", "X")
    terminal.await_text(r"Cut the link q1 - q2\?")
    terminal.press("y")
    terminal.await_text("the link q1 - q2 was cut by you")
    assert "q1" in state.order("links") and "cut" in state.order("links")

    def heals():
        """As soon as the nodes were heard to tell of it."""
        terminal.press("X")
        terminal.await_text(r"Cut the link q1 - q2\?|q1 - q2 was healed by you")
        is_known = "was healed" in terminal.text()
        if not is_known:
            terminal.press("n")
            terminal.await_text("was not changed")
        return is_known

    await_(heals, "X heals the link")
    assert "cut" not in state.order("links")
    terminal.press("q")
    terminal.await_prompt()


def test_mouse_reports_are_off_while_it_is_stopped(open_terminal, dead_address):
    terminal = open_terminal()
    terminal.start("--connect", dead_address)
    terminal.await_text("UNKNOWN")
    await_(terminal.takes_mouse, "it takes the mouse")
    terminal.press("C-z")
    await_(lambda: not terminal.takes_mouse(), "it lets the mouse go")
    terminal.await_text("Stopped")
    terminal.press("fg", "Enter")
    await_(terminal.takes_mouse, "it takes the mouse again")
    terminal.press("q")
    terminal.await_prompt()
    await_(lambda: not terminal.takes_mouse(), "it has let the mouse go")


@pytest.mark.parametrize("watched", ["panel", "small", "list"])
def test_without_a_leader_the_tasks_are_the_last_known_ones(watched, start_local, open_terminal):
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment, columns=120, rows=24 if watched == "small" else 36)

    def run(name, *program):
        assert hive("run", "--name", name, "--", *program, environment=cluster.environment).returncode == 0

    def line(text):
        """Without CPU and MEM, which come from the drone."""
        return next((re.sub(rf"( +\S+){{2}} {text}", "", line) for line in terminal.lines() if text in line), "")

    def age_of_list():
        return int(terminal.await_text(r"list is from (\d+)s")[1])

    run("old", "sleep", "500")
    terminal.start()
    terminal.await_queens(1)
    terminal.press("t")
    terminal.await_text(r"running .* old: sleep")
    terminal.press("q")
    terminal.await_text(r"busy .* old \d+s")
    if watched == "list":
        terminal.press("t")
    assert hive("stop", "old", environment=cluster.environment).returncode == 0
    await_(lambda: b"stopped" in hive("tasks", environment=cluster.environment).stdout, "it has stopped")
    run("new", "sleep", "501")
    terminal.await_text(r"running .* new: sleep" if watched == "list" else r"busy .* new \d+s")
    if watched == "panel":
        terminal.await_text(r"d1 +new\b")
        terminal.await_text("old: stopped")
    cluster.launcher("kill", "q1")
    terminal.await_text("NO WRITES")
    if watched == "list":
        terminal.press("q")
    if watched != "small":
        terminal.await_text(r"TASKS .* from \d+s ago")
        terminal.await_text("old: stopped")
    terminal.press("t")
    not_fetched = r"ended .* old: result not fetched, hivetop needs a leader"
    terminal.await_text(not_fetched if watched == "small" else r"stopped .* old: sleep")
    row = line("new: sleep")
    assert " running " in row
    age = age_of_list()
    await_(lambda: age_of_list() >= age + 2, "the list gets older")
    assert line("new: sleep") == row

    cluster.launcher("restart", "q1")
    terminal.await_text("TASKS 2 ")
    terminal.await_text(r"stopped .* old: sleep")
    await_(lambda: line("new: sleep") != row, "the times count again")


def test_without_a_leader_a_panel_that_was_hidden_has_the_last_known_tasks(start_local, open_terminal):
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment, columns=120, rows=36)
    assert hive("run", "--name", "old", "--", "sleep", "500", environment=cluster.environment).returncode == 0
    terminal.start()
    terminal.await_text(r"d1 +old\b")
    terminal.resize(120, 24)
    await_(lambda: "TASKS 0 done" not in terminal.text(), "the panel is hidden")
    assert hive("stop", "--wait", "old", environment=cluster.environment).returncode == 0
    assert hive("run", "--name", "new", "--", "sleep", "501", environment=cluster.environment).returncode == 0
    terminal.await_text(r"busy .* new \d+s")
    cluster.launcher("kill", "q1")
    terminal.await_text("NO WRITES")
    terminal.resize(120, 36)
    terminal.await_text(r"d1 +new\b")
    terminal.await_text("old: result not fetched")


def test_the_title_of_an_output_reports_a_silent_drone_and_the_end(start_local, open_terminal):
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment)
    submitted = hive("run", "--name", "job", "--", "sh", "-c", "echo hello; sleep 600", environment=cluster.environment)
    assert submitted.returncode == 0, submitted.stderr
    terminal.start()
    terminal.await_queens(1)
    terminal.press("t")
    terminal.await_text(r"^>task-\d+ +running")
    terminal.press("o")
    terminal.await_text("hello$")
    terminal.await_text(r"job, running \W+ following")
    cluster.launcher("pause", "d1")
    terminal.await_text(r"OUTPUT .* \(drone does not answer\)")
    cluster.launcher("resume", "d1")
    terminal.await_text(r"job, running \W+ following")
    assert hive("stop", "job", environment=cluster.environment).returncode == 0
    terminal.await_text(r"job, stopped \W+ end of output")


def test_output_that_looks_like_the_log_of_a_node_is_shown_as_it_is(start_local, open_terminal):
    cluster = start_local(queens=1, drones=1)
    line = '{"time":"2020-01-01T00:00:00.000Z","level":"error","event":"pay","ok":false}'
    assert hive("run", "--wait", "echo", line, environment=cluster.environment).returncode == 0
    terminal = open_terminal(cluster.environment, columns=120)
    terminal.start()
    terminal.await_queens(1)
    terminal.press("t")
    terminal.await_text(r"^>task-\d+ +succeeded")
    terminal.press("o")
    terminal.await_text("OUTPUT")
    terminal.await_text("^ +" + re.escape(line))


def test_a_task_is_stopped_restarted_and_its_output_followed(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment, columns=120)
    program = "trap 'printf \"last words\"; trap - TERM; kill $$' TERM; "
    program += f"echo line 1; until test -e {tmp_path}/more; do sleep 0.1; done; "
    program += "seq -f 'line %g' 2 40; while :; do sleep 0.1; done"
    submitted = hive("run", "--name", "job", "--", "sh", "-c", program, environment=cluster.environment)
    assert submitted.returncode == 0, submitted.stderr
    terminal.start()
    terminal.await_queens(1)
    await_(lambda: re.search(r"busy .* job \d+s ", terminal.row("d1")), "the drone's row names what it runs")
    time.sleep(2)  # so that the steps into the past, of one second, cannot skip this
    terminal.press("t")
    terminal.await_text(r"^>task-\d+ +running +d1 .* job: sh -c")

    terminal.press("o")
    terminal.await_text(r"OUTPUT task-\d+ job, running")
    terminal.await_text("^ +line 1$")  # its time is not known
    (tmp_path / "more").touch()
    terminal.await_text("line 40$")
    assert hive("restart", "job", environment=cluster.environment).returncode == 0
    terminal.press("f")  # what follows may have left the screen already
    terminal.type("~last|attempt")
    terminal.press("Enter")
    terminal.await_text("--- attempt 2 ---")
    terminal.await_text("last words$")  # the program has not ended that line
    terminal.press("Escape", "Escape")
    terminal.await_text("TASKS 1 ")
    await_(lambda: hive("logs", "job", environment=cluster.environment).stdout.endswith(b"line 40\n"), "attempt 2 has printed")

    terminal.press("T")
    terminal.await_text(r"Stop task-\d+ \(job\)\?")
    terminal.press("y")
    terminal.await_text(r"^>task-\d+ +stopped +SIGTERM +d1")
    terminal.press("o")
    terminal.await_text(r"^  line \d+$")  # no line has a time now, so there is no column for it
    terminal.press("q")
    terminal.await_text("TASKS 1 ")

    terminal.press("q")
    await_(lambda: "idle" in terminal.row("d1"), "the drone is idle")
    terminal.rewind_until(" d1 busy .* job ")  # in the past, the task has its name
    terminal.press("0", "t")
    terminal.await_text(r"^>task-\d+ +stopped")
    terminal.press("R")
    terminal.await_text(r"Restart task-\d+ \(job\)\?")
    terminal.press("y")
    terminal.await_text(r"task-\d+ \(job\) restarted as task-\d+")
    terminal.await_text(r"^>task-\d+ +running +d1")
    terminal.press("o")
    terminal.await_text("line 40$")
    terminal.press("Escape")
    terminal.await_text(r"^>task-\d+ +running +d1")
    cluster.launcher("kill", "d1")
    terminal.press("o")
    terminal.await_text("The output is on the drone d1, which does not answer")


@pytest.mark.parametrize("shown", ["all", "failed"])
def test_the_selection_follows_a_restarted_task_if_that_is_shown(shown, start_local, open_terminal, tmp_path):
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment, columns=120)
    flag = tmp_path / "flag"
    for name in ("old", "new"):
        program = ["sh", "-c", f"test -e {flag} && exec sleep 100"]
        ran = hive("run", "-w", "--name", name, "--", *program, environment=cluster.environment)
        assert ran.returncode == 1
    flag.touch()
    terminal.start()
    terminal.await_queens(1)
    terminal.press("t")
    terminal.await_text("TASKS 2 ")
    terminal.press("1" if shown == "all" else "4", "j", "R")
    terminal.await_text(r"Restart task-\d+ \(old\)\?")
    terminal.press("y")
    terminal.await_text("restarted as task-")
    terminal.await_text("TASKS 3 " if shown == "all" else "TASKS failed: 2 of 3 ")
    terminal.await_text(r"^>task-\d+ +running .* old: " if shown == "all" else r"^>task-\d+ +failed .* old: ")


def test_the_output_of_a_program_that_is_not_healthy_yet_is_shown(start_local, open_terminal):
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment, columns=120)
    program = "echo waiting for the database; exec sleep 100"
    submitted = hive("run", "--check", "false", "--", "sh", "-c", program, environment=cluster.environment)
    assert submitted.returncode == 0, submitted.stderr
    terminal.start()
    terminal.await_queens(1)
    terminal.press("t")
    terminal.await_text(r"^>task-\d+ +assigned")
    terminal.press("o")
    terminal.await_text("^ +waiting for the database$")


def test_the_output_of_a_failing_service_is_one_key_away(start_local, open_terminal):
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment, columns=120)
    service = ["--name", "web", "--replicas", "1", "--", "sh", "-c", "echo no database; exit 1"]
    assert hive("run", *service, environment=cluster.environment).returncode == 0
    terminal.start()
    terminal.await_queens(1)
    terminal.press("t")
    terminal.await_text("next attempt in")
    terminal.await_text(r"^>task-\d+ +service")
    terminal.press("o")
    terminal.await_text(" no database$")
