"""The launcher and hivetop on one terminal, in a shell with job control."""

import os
import signal
import socket
import time

import pytest
from cluster import await_
from launched import LAUNCHER
from terminal import HIVETOP

OFFER = "^Enter opens hivetop"


@pytest.fixture
def shell(state, open_terminal):
    yield open_terminal(state.environment, rows=40, shell=("bash", "--norc"))
    state.end_background()


def start(state, shell, ending=""):
    shell.type(f"{LAUNCHER} {' '.join(state.with_own_ports(('--queens', '3', '--drones', '0')))}{ending}\n")
    shell.await_text("ready in")


def test_a_launcher_in_the_background_keeps_its_events_for_the_foreground(state, shell):
    start(state, shell, " &")
    state.order("kill", "q2")
    assert "killed" not in shell.run("true")
    state.order("kill", "q3")
    shell.type("echo $((6 * 7))\n")
    shell.await_text("^42")
    assert "killed" not in shell.text()
    shell.type("fg\n")
    shell.await_text(rf"q2 +killed[\s\S]*q3 +killed[\s\S]*{OFFER}")


@pytest.mark.parametrize("key", ["q", "C-c"])
def test_enter_opens_hivetop_and_quitting_returns_to_the_events(state, shell, key):
    start(state, shell)
    shell.await_text(OFFER)
    shell.press("Enter")
    shell.await_queens(3)
    state.order("kill", "q2")
    shell.await_text("QUEENS 2/3")
    shell.press(key)
    shell.await_text(rf"ready in[\s\S]*q2 +killed[\s\S]*{OFFER}")
    shell.press("Enter")
    shell.await_text("QUEENS 2/3")
    state.order("stop")
    shell.await_text("hive-a has ended")
    assert shell.tmux("display-message", "-p", "#{alternate_on} #{mouse_any_flag}").strip() == "0 0"


def test_enter_also_opens_hivetop_for_a_launcher_that_is_attached(state, shell):
    start(state, shell, " --detach")
    shell.type(f"{LAUNCHER} attach\n")
    shell.await_text(OFFER)
    shell.press("Enter")
    shell.await_queens(3)
    state.order("kill", "q2")
    shell.press("q")
    shell.await_text(rf"q2.* killed[\s\S]*{OFFER}")


def test_hivetop_says_that_the_launcher_is_suspended(state, shell):
    start(state, shell)
    shell.press("C-z")
    shell.await_text("Stopped")
    shell.type(f"{HIVETOP}\n")
    shell.await_text("LAUNCHER SUSPENDED.*'bg'")
    shell.press("K")
    pid = int(shell.await_text(r"kill -CONT (\d+)'")[1])
    os.kill(pid, signal.SIGCONT)
    shell.await_text("WELL")


@pytest.mark.parametrize("verbs", [["kill"], ["kill", "restart"]])
def test_a_leader_that_died_while_hivetop_was_suspended_is_not_shown_to_have_led(state, shell, verbs):
    state.cluster(3)
    shell.start("--connect", state.node("q1")["address"])
    shell.await_queens(3)
    port = shell.leader()[0]
    leader = next(node["name"] for node in state.ledger()["nodes"] if node["address"].endswith(port))
    shell.await_text(rf"{port} .*████")
    shell.press("C-z")
    shell.await_text("Stopped")
    state.order(verbs[0], leader)
    time.sleep(3)  # the length of the gap
    for verb in verbs[1:]:
        state.order(verb, leader)
    shell.type("fg\n")
    shell.await_text(rf"{port} .*█ +[x─]")


def test_a_request_that_has_expired_is_not_carried_out(state):
    state.cluster(1)
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(state.path("hive-a", "control.sock"))
        control.sendall(b"POST /nodes/q1/kill HTTP/1.1\r\nHost: launcher\r\nHive-Expires: 1\r\n\r\n")
        assert control.recv(4096).startswith(b"HTTP/1.1 503")
    assert state.node("q1")["state"] == "running"


def test_hivetop_recovers_from_the_output_of_other_programs(state, shell):
    state.cluster(3)
    shell.start()
    shell.await_queens(3)
    with open(shell.tmux("display-message", "-p", "#{pane_tty}").strip(), "w", encoding="ascii") as device:
        device.write("\033]2;written\033\\" + "foreign\r\n" * 50)
    await_(lambda: shell.tmux("display-message", "-p", "#{pane_title}").strip() == "written", "tmux has the output")
    await_(lambda: "foreign" not in shell.text() and "WHAT HAPPENED" in shell.text(), "the screen is whole again")


@pytest.mark.parametrize("is_configured", [False, True])
def test_hivetop_can_be_limited_to_ascii(state, shell, tmp_path, is_configured):
    state.cluster(3)
    (tmp_path / "config").write_text("ascii = on\n")
    shell.start(f"--config={tmp_path}/config" if is_configured else "--ascii")
    shell.await_queens(3)
    shell.press("v")
    shell.await_text("CLUSTER")
    assert shell.text().isascii()
