"""Clusters in the background: `launcher --detach`, and `launcher attach` without a node, which shows them again."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import threading

import pytest
from cluster import PATIENCE_S, SLOWNESS, await_, hive
from launched import LAUNCHER, STUBBORN
from preload import build_library
from processes import free_ports, is_alive, pause_between_requests
from virtual_clock import VirtualClock


@pytest.fixture
def background(state):
    """The state directory; its clusters are ended afterwards."""
    yield state
    state.end_background()


def launcher_pid(state, cluster="hive-a"):
    return state.ledger(cluster)["launcher"]["pid"]


def test_detach_returns_when_the_cluster_is_ready_and_stop_ends_it(background):
    state = background
    said = state.order("--detach", "--queens", "3", "--drones", "1")
    assert re.search(r"ready in \d+ ms: leader q", said)
    assert "hive-a runs in the background: 'launcher stop --cluster hive-a' ends it" in said
    assert "'hivetop --cluster hive-a' shows it" in said
    ledger = state.ledger()
    assert ledger["running"] and {node["state"] for node in ledger["nodes"]} == {"running"}
    pid = ledger["launcher"]["pid"]
    assert os.getsid(pid) == pid, "it does not end with a terminal"
    assert {os.readlink(f"/proc/{pid}/fd/{number}") for number in (1, 2)} == {state.path("hive-a", "logs", "launcher.log")}
    state.order("kill", "d1")
    assert re.search(r"^launcher \S+Z error d1: killed \(pid \d+\)$", state.order("logs", "launcher"), re.MULTILINE)
    assert "hive-a has ended" in state.order("stop")
    assert not is_alive(pid) and state.clusters() == []


def test_a_pipe_is_closed_and_a_named_cluster_can_be_started_again(background):
    state, port = background, free_ports(1)  # no other cluster takes it while this one is stopped
    subprocess.run(["sh", "-c", f"{LAUNCHER} --detach --name lab --queens 1 --drones 0 --port-queens {port} | cat"],
                   env=state.environment, timeout=PATIENCE_S, check=True, stdout=subprocess.DEVNULL)  # fmt: skip
    refusal = state.refused("--detach", "--name", "lab", status=6)
    assert "is already running" in refusal and "'hivetop --cluster lab' shows it" in refusal
    state.order("stop", "--cluster", "lab")
    state.order("--detach", "--name", "lab")
    assert state.node("q1", "lab")["starts"] == 2


@pytest.mark.parametrize("option", ["--hive=", "--bin=q1="])
def test_queens_that_die_at_the_first_start_end_it(background, option):
    """One is enough: a new cluster forms once all of its queens are up."""
    state = background
    result = state.run("--detach", "--queens", "3", "--drones", "0", option + state.script("#!/bin/sh\nexit 7\n"))
    assert result.returncode == 1 and "a new cluster needs all of its nodes" in result.stderr, result
    assert re.search(r"q1 +died \(pid \d+, exit status 7\)", result.stdout)
    assert state.clusters() == []


ANSWERING = """#!{python}
import contextlib, socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[sys.argv.index("--listen") + 1].split(":")[1])))
while True:
    with contextlib.suppress(OSError), server.accept()[0] as client:
        client.recv(4096)
        client.sendall({answer!r})
"""


@pytest.mark.parametrize("answer", [b'HTTP/1.0 200 OK\r\n\r\n{"health": true}', b"HTTP/1.0 404 No\r\n\r\n", b"hello\n"])
def test_a_node_whose_health_cannot_be_read_ends_it(background, answer):
    program = background.script(ANSWERING.format(python=sys.executable, answer=answer))
    launcher = background.start("--detach", "--queens", "1", "--drones", "0", "--hive", program)
    assert launcher.await_end() == 1 and "cannot use the answers of q1: /healthz: " in launcher.text
    assert background.clusters() == []


def test_queens_that_die_at_a_later_start_end_it(background):
    state = background
    state.order("--detach", "--name", "lab", "--queens", "3", "--drones", "0", "--port-queens", str(free_ports(3)))
    state.order("stop", "--cluster", "lab")
    result = state.run("--detach", "--name", "lab", "--hive", state.script("#!/bin/sh\nexit 7\n"))
    assert result.returncode == 1 and "there is no majority left" in result.stderr, result


@pytest.mark.slow
def test_a_queen_that_is_no_longer_a_member_is_not_waited_for(background):
    state = background
    state.order("--detach", "--name", "lab", "--queens", "3", "--drones", "0", "--port-queens", str(free_ports(3)))
    assert hive("members", "remove", state.node("q2", "lab")["address"], environment=state.environment).returncode == 0
    state.order("stop")
    said = state.order("--detach", "--name", "lab")
    assert re.search(r"q2 +is not ready: \w", said) and "runs in the background" in said


def skip_to_end(launcher, clock, step_s):
    for _ in range(PATIENCE_S):
        with contextlib.suppress(subprocess.TimeoutExpired):
            launcher.process.wait(1)
            break
        clock.skip(step_s)
    return launcher.await_end()


def test_a_start_without_a_leader_fails_in_the_end(background, tmp_path):
    state, clock = background, VirtualClock(tmp_path, "launcher")
    state.order("--detach", "--name", "lab", "--queens", "3", "--drones", "0", "--port-queens", str(free_ports(3)))
    state.order("stop")
    for queen in ("q1", "q2"):
        shutil.rmtree(state.path("lab", "data", queen))
    state.environment.update(clock.environment)
    launcher = state.start("--detach", "--name", "lab")
    assert skip_to_end(launcher, clock, 10) == 1 and "the queens elect no leader" in launcher.text


@pytest.mark.parametrize("has_data", [False, True])
def test_a_node_that_never_answers_ends_it(background, tmp_path, has_data):
    state, clock = background, VirtualClock(tmp_path, "launcher")
    options = ["--detach", "--name", "lab", "--queens", "1", "--drones", "0", "--port-queens", str(free_ports(1))]
    if has_data:
        state.order(*options)
        state.order("stop")
    state.environment.update(clock.environment)
    launcher = state.start(*options, "--hive", state.script("#!/bin/sh\nexec sleep 1000\n"))
    assert skip_to_end(launcher, clock, 600) == 1 and "q1 has not answered" in launcher.text


# For the process in the foreground, 100 s pass between two looks at the clock.
HURRY = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static pid_t foreground;

__attribute__((constructor)) static void begin(void)
{
    foreground = getpid();
    unsetenv("LD_PRELOAD");
}

int clock_gettime(clockid_t id, struct timespec *now)
{
    static int looks;
    int result = ((int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime"))(id, now);
    now->tv_sec += id == CLOCK_MONOTONIC && getpid() == foreground ? 100 * looks++ : 0;
    return result;
}
"""


@pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer wants to be the first library")
def test_a_slow_start_is_waited_for(background, tmp_path):
    state = background
    state.environment["LD_PRELOAD"] = build_library(tmp_path, "hurry", HURRY)
    assert "runs in the background" in state.order("--detach", "--queens", "1", "--drones", "0")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_signals_end_it_while_it_starts(background, number):
    state = background
    launcher = state.start("--detach", "--queens", "3", "--drones", "0", "--hive", state.script(STUBBORN))
    await_(lambda: os.path.exists(state.path("hive-a", "logs", "q3.log")), "the nodes are started")
    state.await_stubborn("q1", "q2", "q3")
    pid = launcher_pid(state)
    launcher.signal(number)
    launcher.await_text("stopping q1, q2, q3")
    if number != signal.SIGHUP:
        pause_between_requests()
        launcher.signal(number)
        launcher.await_text("killing q1, q2, q3")
    assert launcher.await_end() == 1
    assert not is_alive(pid) and state.clusters() == []


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGHUP, signal.SIGKILL, None])
def test_attach_shows_the_cluster_and_ends_it_with_the_terminal(background, number):
    """If `attach` itself is killed, the cluster continues; None: the launcher is killed instead."""
    state, lines = background, []
    state.order("--detach", "--queens", "2", "--drones", "1")
    pid = launcher_pid(state)
    with subprocess.Popen([LAUNCHER, "attach"], env=state.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True) as attach:  # fmt: skip
        reader = threading.Thread(target=lambda: lines.extend(attach.stdout), daemon=True)
        reader.start()
        await_(lambda: "Ctrl-C here ends it" in "".join(lines), "it is attached")
        state.order("kill", "d1")
        await_(lambda: "error d1: killed" in "".join(lines), "events are shown")
        os.kill(attach.pid if number else pid, number or signal.SIGKILL)
        assert attach.wait(PATIENCE_S) == (-number if number == signal.SIGKILL else 0)
        reader.join(PATIENCE_S)
    if number == signal.SIGKILL:
        assert state.ledger()["running"]
    elif number:
        assert number == signal.SIGHUP or "stopping q1, q2" in "".join(lines)
        assert "hive-a has ended" in lines[-1]
        assert not is_alive(pid) and state.clusters() == []


def test_attach_shows_as_many_earlier_lines_as_requested(background):
    state = background
    state.order("--detach", "--queens", "1", "--drones", "2")
    state.order("kill", "d1")
    state.order("kill", "d2")
    attach = state.start("attach", "-n", "1")
    attach.await_text("d2: killed")
    assert "d1: killed" not in attach.text and attach.end() == 0
