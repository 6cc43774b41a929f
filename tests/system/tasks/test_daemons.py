"""Nodes and launchers in the background: SIGHUP, log rotation, and open files."""

import contextlib
import fcntl
import os
import signal
import subprocess
import termios

import pytest

from cluster import HIVE, PATIENCE_S, await_, call, free_port
from launched import LAUNCHER
from processes import is_alive
from programs import remove_while_in_use


@contextlib.contextmanager
def started(*command, has_terminal=False, is_nohup=False, **options):
    """A process in its own session."""
    screen, terminal = os.openpty()

    def prepare():
        os.setsid()
        signal.signal(signal.SIGHUP, signal.SIG_IGN if is_nohup else signal.SIG_DFL)
        if has_terminal:
            fcntl.ioctl(terminal, termios.TIOCSCTTY, 0)

    process = subprocess.Popen(command, preexec_fn=prepare, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                               **{"stderr": subprocess.DEVNULL, **options})  # fmt: skip
    try:
        yield process
    finally:
        process.kill()
        process.wait()
        os.close(screen)
        os.close(terminal)


def is_up(address):
    return call(address, "GET", "/healthz").status == 200


@pytest.mark.parametrize("is_nohup", [False, True])
def test_the_end_of_its_terminal_ends_a_node_unless_nohup_started_it(tmp_path, is_nohup):
    address = f"127.0.0.1:{free_port()}"
    command = (HIVE, "--queen", "--listen", address, "--data-dir", str(tmp_path / "data"))
    with started(*command, has_terminal=True, is_nohup=is_nohup, stderr=subprocess.PIPE) as node:
        await_(lambda: is_up(address), "it runs")
        node.send_signal(signal.SIGHUP)
        if is_nohup:
            node.terminate()
        output = node.communicate(timeout=PATIENCE_S)[1]
        assert node.returncode == 0 and f"signal={'TERM' if is_nohup else 'HUP'}".encode() in output


def test_a_node_without_a_terminal_reopens_its_log(tmp_path):
    """Version 0.3.0 ended at SIGHUP, which log rotation sends."""
    address = f"127.0.0.1:{free_port()}"
    log = tmp_path / "queen.log"
    command = (HIVE, "--queen", "--listen", address, "--data-dir", str(tmp_path / "data"), "--log-file", str(log))
    with started(*command) as node:
        await_(lambda: is_up(address), "it runs")
        log.rename(tmp_path / "queen.log.1")
        node.send_signal(signal.SIGHUP)
        await_(log.exists, "the log is reopened")
        node.terminate()
        assert node.wait(PATIENCE_S) == 0
    assert "stopped" in log.read_text() and "started" in (tmp_path / "queen.log.1").read_text()


@pytest.mark.parametrize("is_nohup", [False, True])
def test_the_end_of_its_terminal_ends_a_launcher_unless_nohup_started_it(state, is_nohup):
    command = (LAUNCHER, "--queens", "1", "--drones", "0")
    with started(*command, has_terminal=True, is_nohup=is_nohup, env=state.environment) as launcher:
        await_(lambda: os.path.exists(state.path("hive-a", "cluster.json")) and state.node("q1")["state"] == "running", "it runs")
        launcher.send_signal(signal.SIGHUP)
        if is_nohup:
            assert "q1 is running" in state.order("restart", "q1")
            launcher.terminate()
        assert launcher.wait(PATIENCE_S) == 0


def test_a_launcher_in_the_background_reopens_all_logs(state):
    state.order("--detach", "--queens", "1", "--drones", "1")
    pid = state.ledger()["launcher"]["pid"]
    logs = [state.path("hive-a", "logs", f"{name}.log") for name in ("launcher", "q1", "d1")]
    try:
        state.order("kill", "d1")
        state.order("restart", "d1")
        for log in logs:
            os.rename(log, log + ".1")
        os.kill(pid, signal.SIGHUP)
        await_(lambda: all(map(os.path.exists, logs)), "the logs are reopened")
        state.order("kill", "d1")
        with open(logs[0], encoding="utf-8") as file:
            assert "d1: killed" in file.read()
    finally:
        state.end_background()
    assert not is_alive(pid)


def test_a_launcher_in_the_background_keeps_nothing_of_its_caller_open(state):
    """It kept a lock (flock) of the calling script as long as the cluster ran."""
    lock = os.path.join(state.home, "lock")
    subprocess.run(["bash", "-c", f'exec 7>{lock} 63>&7; flock 7; "$0" --detach --queens 1 --drones 1', LAUNCHER],
                   env=state.environment, check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE_S)  # fmt: skip
    try:
        with open(lock, "w", encoding="utf-8") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    finally:
        state.end_background()


def test_the_cluster_ends_with_a_launcher_that_is_killed_while_it_waits(state):
    """The caller gets no output, so it could not know about the cluster."""
    program = state.script("#!/bin/sh\nexec sleep 1000\n")
    launcher = state.start("--detach", "--queens", "3", "--drones", "0", "--hive", program)
    await_(lambda: os.path.exists(state.path("hive-a", "cluster.json")) and len(state.pids()) == 3, "the nodes are started")
    pids = [*state.pids(), state.ledger()["launcher"]["pid"]]
    launcher.process.kill()
    await_(lambda: not any(map(is_alive, pids)), "all have ended")
    assert state.clusters() == []


# ---- directories that are gone ----


@pytest.mark.parametrize("part", ["all", "its log"])
def test_a_queen_ends_when_its_data_directory_is_removed(tmp_path, part):
    """Version 0.3.0 continued with deleted files."""
    address = f"127.0.0.1:{free_port()}"
    data = tmp_path / "data"
    queen = subprocess.Popen([HIVE, "--queen", "--listen", address, "--data-dir", str(data)], stderr=subprocess.PIPE, text=True)
    try:
        await_(lambda: call(address, "GET", "/healthz").json()["status"] == "READY", "it leads")
        if part == "all":
            remove_while_in_use(data)
        else:
            next(data.glob("segment-*")).rename(tmp_path / "elsewhere")
            with contextlib.suppress(ConnectionError):  # it may end before it answers
                call(address, "PUT", "/kv/a", b"1")
        output = queen.communicate(timeout=PATIENCE_S)[1]
    finally:
        queen.kill()
    assert queen.returncode == 1 and f"the data directory {data} was removed" in output


def test_a_cluster_ends_when_its_directory_is_removed(state):
    """64 queens continued for an hour, and no tool could find them."""
    state.order("--detach", "--queens", "3", "--drones", "1")
    pids = [state.ledger()["launcher"]["pid"], *state.pids()]
    remove_while_in_use(state.path("hive-a"))
    await_(lambda: not any(map(is_alive, pids)), "all have ended")
    assert state.clusters() == []


def test_signals_that_the_caller_has_blocked_or_ignored_work(state):
    """Version 0.3.0 waited for ever for nodes that had ended."""

    def prepare():
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM, signal.SIGINT, signal.SIGCHLD})

    launcher = state.start("--queens", "1", "--drones", "1", prepare=prepare).await_ready()
    state.order("kill", "d1")
    launcher.signal(signal.SIGTERM)
    assert launcher.await_end() == 0
