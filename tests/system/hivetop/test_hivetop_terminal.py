"""hivetop and its terminal: all sizes and types, restored settings, a stopped hivetop, and a terminal that is not read."""

import os
import re
import signal
import subprocess
import time

import pytest

from cluster import PATIENCE_S, SLOWNESS, await_
from processes import is_alive
from strangers import Stranger, stranger
from terminal import HIVETOP, RawTerminal


def test_every_size_is_fine_while_it_runs(start_local, open_terminal):
    cluster = start_local(queens=5, drones=3)
    terminal = open_terminal(cluster.environment)
    terminal.start("-d", "20")  # so that only the resize can cause it
    terminal.await_queens(5)

    def is_drawn(columns, rows):
        lines = terminal.lines()
        has_footer = "? help" in lines[rows - 1] if len(lines) >= rows else False
        return has_footer and "leader" in lines[0] and terminal.selected() == terminal.leader()[0]

    for columns, rows in [(160, 50), (40, 10), (80, 24), (60, 15), (200, 60), (40, 8)]:
        terminal.resize(columns, rows)
        await_(lambda: is_drawn(columns, rows), f"the screen fills {columns}x{rows}")
    terminal.resize(20, 5)
    await_(lambda: re.match(r" WELL   5/5   \*q\d", terminal.lines()[0]), "one line tells it all")
    assert not any(terminal.lines()[1:])
    terminal.resize(80, 24)
    await_(lambda: is_drawn(80, 24), "and back")


@pytest.mark.parametrize("way", ["q", "C-c", "TERM", "HUP", "INT", "SEGV", "ABRT", "BUS", "FPE", "QUIT", "USR1"])
def test_the_terminal_is_as_it_was_after(way, open_terminal, dead_address):
    terminal = open_terminal()
    before = terminal.modes()
    terminal.start("--connect", dead_address)
    terminal.await_text("UNKNOWN")
    assert terminal.tmux("display-message", "-p", "#{alternate_on} #{cursor_flag}").split() == ["1", "0"]
    pid = terminal.program()
    if way in ("q", "C-c"):
        terminal.press(way)
    else:
        os.kill(pid, getattr(signal, "SIG" + way))
    terminal.await_prompt()
    assert terminal.modes() == before
    assert "alive-2" in terminal.run("echo alive-$((1+1))")


def test_control_c_cancels_a_prompt_and_then_quits(open_terminal, dead_address):
    terminal = open_terminal()
    before = terminal.modes()
    terminal.start("--connect", dead_address)
    terminal.await_text("UNKNOWN")
    for _ in range(2):
        terminal.press("s")
        terminal.await_text("save the last hour as:")
        terminal.press("C-c")
        await_(lambda: "save the last hour as:" not in terminal.text(), "the prompt is closed")
    terminal.press("C-c")
    terminal.await_prompt()
    assert terminal.modes() == before


@pytest.mark.parametrize("way", ["q", "TERM", "SEGV", "USR1", "ALRM", "TSTP"])
def test_the_terminal_no_longer_marks_pasted_text_after(way, dead_address):
    with RawTerminal("--connect", dead_address) as terminal:
        terminal.await_output(b"\033[?2004h")
        if way == "q":
            terminal.write(b"q")
        else:
            os.kill(terminal.pid, getattr(signal, "SIG" + way))
        terminal.await_output(b"\033[?2004l")


def test_the_screen_returns_if_the_signal_to_stop_has_no_effect(dead_address):
    """Without a shell, the process group is orphaned, and the kernel does not stop it."""
    with RawTerminal("--connect", dead_address) as terminal:
        terminal.await_output(b"\033[?2004h")
        os.kill(terminal.pid, signal.SIGTSTP)
        terminal.await_output(b"\033[?2004h")


def test_stopping_and_going_on(open_terminal, dead_address):
    terminal = open_terminal()
    before = terminal.modes()
    terminal.start("--connect", dead_address)
    terminal.await_text("UNKNOWN")
    terminal.press("C-z")
    terminal.await_text("Stopped")
    assert terminal.modes() == before
    terminal.type("fg")
    terminal.press("Enter")
    terminal.await_text(r"^ hivetop +queens 0")
    terminal.press("?")
    terminal.await_text("hivetop: keys")
    terminal.press("Escape")
    terminal.await_text(r"^ hivetop +queens 0")
    terminal.press("q")
    terminal.await_prompt()
    terminal.await_text(r"end-\d+-0\nready\$ fg$")  # the prompt is below the earlier lines
    assert terminal.modes() == before


def test_stopping_with_the_program_that_started_it(open_terminal, dead_address):
    """As in `make run`: the shell notices that the other program has stopped, and not that hivetop has."""
    terminal = open_terminal()
    before = terminal.modes()
    terminal.start("--connect", dead_address, "|| true)", environment="(")
    for _ in range(5):
        terminal.await_text("^ hivetop +queens 0")
        terminal.press("C-z")
        terminal.await_text("Stopped")
        assert terminal.modes() == before
        terminal.type("fg")
        terminal.press("Enter")
    terminal.await_text("^ hivetop +queens 0")
    terminal.press("q")
    terminal.await_prompt()


def test_in_the_background_it_leaves_the_terminal_alone(open_terminal):
    with stranger() as address:
        terminal = open_terminal(columns=120)  # so that the whole message is visible
        terminal.start("--connect", address, "-d", "0.1")
        terminal.await_text("UNKNOWN")
        pid = terminal.program()
        terminal.press("C-z")
        terminal.await_text(r"(?s)Stopped.*ready\$")
        before, seen = terminal.text(), Stranger.number
        os.kill(pid, signal.SIGCONT)
        await_(lambda: Stranger.number > seen + 10, "it asks on")  # each answer would change the message
        assert terminal.text() == before
        terminal.type("fg")
        terminal.press("Enter")
        terminal.await_text("^ hivetop +queens 0")
        terminal.press("q")
        terminal.await_prompt()


def test_it_can_be_ended_while_it_is_stopped(open_terminal, dead_address):
    terminal = open_terminal()
    before = terminal.modes()
    terminal.start("--connect", dead_address)
    terminal.await_text("UNKNOWN")
    pid = terminal.program()
    terminal.press("C-z")
    terminal.await_text("Stopped")
    os.kill(pid, signal.SIGTERM)
    os.kill(pid, signal.SIGCONT)
    await_(lambda: not is_alive(pid), "it has ended")
    assert terminal.modes() == before


def test_it_continues_after_sigstop(open_terminal, dead_address):
    terminal = open_terminal(shell=("bash", "--norc", "--noprofile"))  # sh would not read its line in these modes
    terminal.start("--connect", dead_address)
    terminal.await_text("UNKNOWN")
    os.kill(terminal.program(), signal.SIGSTOP)
    terminal.await_text("Stopped")
    terminal.type("fg")
    terminal.press("Enter")
    terminal.await_text(r"^─ WHAT HAPPENED")
    await_(lambda: terminal.lines()[0].startswith(" hivetop   queens 0"), "the screen is whole again")
    terminal.press("q")
    terminal.await_prompt()


def test_different_terminal_types(open_terminal, dead_address):
    terminal = open_terminal()
    for settings in ("TERM=unheard-of", "TERM=", "TERM=vt100", "TERM=xterm LINES=7 COLUMNS=11", "TERM=linux LC_ALL=C"):
        terminal.start("--connect", dead_address, environment=settings)
        terminal.await_text(r"^ hivetop +queens 0/\? +leader unknown +LIVE 500ms")
        await_(lambda: "? help" in terminal.lines()[23], "all lines are used")
        terminal.press("q")
        terminal.await_prompt()
    output = terminal.run(f"TERM=dumb {HIVETOP} --connect {dead_address}")
    assert 'a terminal of type "dumb" cannot show a screen; use --once' in output


def colour_codes(terminal):
    return set(re.findall(r"\033\[[0-9;]*?([34]\d(?:;5;\d+)?)[;m]", terminal.text("-e"))) - {"39", "49"}


def test_colours_follow_the_terminal_and_the_users_wish(open_terminal, dead_address):
    terminal = open_terminal()
    found = {}
    for settings in ("TERM=tmux-256color", "TERM=screen", "TERM=tmux-256color NO_COLOR=1"):
        terminal.start("--connect", dead_address, environment=settings)
        terminal.await_text("DOWN")
        found[settings] = colour_codes(terminal)
        terminal.press("q")
        terminal.await_prompt()
    many, few, none = found.values()
    assert any(";5;" in code for code in many)
    assert few and not any(";5;" in code for code in few)
    assert not none


def test_a_terminal_with_direct_colours_gets_the_same_ones_as_rgb(open_terminal, tmp_path, dead_address):
    rgb = "2;%p1%{65536}%/%d;%p1%{256}%/%{255}%&%d;%p1%{255}%&%dm"
    entry = f"direct|with RGB,\n RGB, colors#0x1000000, ccc@, setaf=\\E[38;{rgb}, setab=\\E[48;{rgb}, use=tmux-256color,\n"
    subprocess.run(["tic", "-x", "-o", tmp_path, "-"], input=entry, text=True, check=True)
    terminal = open_terminal()
    terminal.start("--connect", dead_address, environment=f"TERMINFO={tmp_path} TERM=direct")
    terminal.await_text("DOWN")
    colours = set(re.findall(r"[34]8;2;(\d+;\d+;\d+)", terminal.text("-e")))
    assert {"68;68;68", "255;135;95"} <= colours  # of the title, and of what is down
    assert not any(colour.startswith("0;0;") for colour in colours)


def fill(terminal):
    """Draws much more than a terminal buffers: each key opens or closes the help."""
    assert terminal.read(PATIENCE_S)
    for _ in range(400):
        terminal.write(b"?")
        time.sleep(0.005)


def test_a_terminal_that_is_not_read_does_not_prevent_the_end(start_cluster):
    cluster = start_cluster(queens=3)
    with RawTerminal("--connect", cluster.queens[0].address, "-d", "0.1") as terminal:
        fill(terminal)
        os.kill(terminal.pid, signal.SIGTERM)
        await_(terminal.has_ended, "it has ended", 5 * SLOWNESS)
        assert os.WTERMSIG(terminal.status) == signal.SIGTERM
    with RawTerminal("--connect", cluster.queens[0].address, "-d", "0.1") as terminal:
        fill(terminal)
        terminal.write(b"qq")
        terminal.await_end()
        assert os.WEXITSTATUS(terminal.status) == 0


def await_polls():
    seen = Stranger.number
    await_(lambda: Stranger.number > seen + 10, "it polls on")


@pytest.mark.parametrize("button", [0, 1, 2, 66])
def test_the_mouse_does_not_stop_the_polls(button):
    with stranger() as address, RawTerminal("--connect", address, "-d", "0.1") as terminal:
        terminal.await_output(b"WHAT HAPPENED")
        for end in "Mm":  # pressed, and released
            terminal.write(f"\033[<{button};30;20{end}".encode())
            await_polls()


def test_a_stopped_terminal_does_not_stop_the_polls():
    with stranger() as address, RawTerminal("--connect", address, "-d", "0.1") as terminal:
        terminal.await_output(b"WHAT HAPPENED")
        fill(terminal)
        await_polls()  # in the middle of a frame
        terminal.write(b"\x13")  # ^S
        await_(lambda: not terminal.read(0.3), "the terminal has stopped")
        await_polls()
        terminal.write(b"c")
        assert not terminal.read(0.3)
        terminal.write(b"\x11")  # ^Q
        terminal.await_output(b"hash")  # of the safety checks
        terminal.write(b"qq")
        terminal.await_end()


@pytest.mark.parametrize("way", ["q", "TERM", "TSTP"])
def test_a_stopped_terminal_is_restored(way, dead_address):
    with RawTerminal("--connect", dead_address) as terminal:
        terminal.await_output(b"UNKNOWN")
        terminal.write(b"\x13")  # ^S
        await_(lambda: not terminal.read(0.6), "the terminal has stopped")
        if way == "q":
            terminal.write(b"q")
        else:
            os.kill(terminal.pid, getattr(signal, "SIG" + way))
        terminal.await_output(b"\033[?1049l")
