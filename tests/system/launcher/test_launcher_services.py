"""What services with data need of the launcher: their grace period, a way to their directory, and no loss by mistake."""

import json
import os
import signal
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, await_
from launched import LAUNCHER
from processes import is_alive, pause_between_requests
from stoppable import stoppable

# After SIGTERM, it needs until the file "go" appears.
SLOW = stoppable("echo $PPID", 'cd "$0"; touch stopping; until [ -e go ]; do sleep 0.05; done; touch saved')


def start_service(state, *arguments):
    """Returns its first output."""
    result = state.run("run", "--name=db", "--replicas=1", "--data", *arguments, program=HIVE)
    assert result.returncode == 0, result
    return await_(lambda: state.run("logs", "db", program=HIVE).stdout, "it has started")


def start_slow(state, tmp_path):
    launcher = state.cluster(1, 1, "--name", "shop")
    return launcher, int(start_service(state, "--grace=10m", "--", *SLOW, str(tmp_path)))


def begin(state, *arguments):
    return subprocess.Popen([LAUNCHER, *arguments], env=state.environment, stderr=subprocess.PIPE, text=True,
                            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))  # fmt: skip


def read_until(process, text):
    assert any(text in line for line in process.stderr), f"it never printed '{text}'"


def test_a_program_of_a_named_cluster_gets_its_grace_period(state, tmp_path):
    launcher, _ = start_slow(state, tmp_path)
    stop = begin(state, "stop")
    read_until(stop, "programs get their grace period")
    read_until(stop, "d1 (7 s)")  # longer than a node gets
    launcher.await_text("waits for the grace period of 1 program")
    (tmp_path / "go").touch()
    assert stop.wait(PATIENCE_S) == launcher.await_end() == 0
    assert (tmp_path / "saved").exists() and "killing" not in launcher.text


def test_the_restart_of_a_drone_waits_for_the_grace_period(state, tmp_path):
    launcher, _ = start_slow(state, tmp_path)
    restart = begin(state, "restart", "d1")
    with pytest.raises(subprocess.TimeoutExpired):
        restart.wait(11)  # longer than a request takes otherwise
    (tmp_path / "go").touch()
    assert restart.wait(PATIENCE_S) == 0 and (tmp_path / "saved").exists()
    assert launcher.end() == 0


@pytest.mark.parametrize("place", ["launcher", "stop"])
def test_a_second_interrupt_kills_the_programs(state, tmp_path, place):
    launcher, pid = start_slow(state, tmp_path)
    process = launcher.process if place == "launcher" else begin(state, "stop")
    if place == "stop":
        read_until(process, "waiting for")
    process.send_signal(signal.SIGINT)
    if place == "stop":
        read_until(process, "a second Ctrl-C")
    await_((tmp_path / "stopping").exists, "it has got SIGTERM")
    pause_between_requests()
    process.send_signal(signal.SIGINT)
    process.wait(PATIENCE_S)
    await_(lambda: not is_alive(pid), "the program is killed")
    assert not (tmp_path / "saved").exists()


@pytest.mark.needs("root")
@pytest.mark.parametrize("may_mount", [True, False])
def test_another_user_reaches_its_data_but_no_secret_of_the_cluster(state, may_mount):
    program = LAUNCHER
    if not may_mount:
        os.chmod(state.home, 0o711)
        program = state.script(f'#!/bin/sh\nexec setpriv --bounding-set -sys_admin {LAUNCHER} "$@"\n')
    elif subprocess.run(["unshare", "--mount", "true"], check=False).returncode:
        pytest.skip("needs the right to mount")
    launcher = state.cluster(1, 1, "--name", "shop", program=program)
    files = [os.path.join(where, name) for where, _, names in os.walk(state.directory) for name in names]
    assert state.path("shop", "token") in files
    script = """touch "$HIVE_DATA/a" && echo readable: $(for f; do [ -r "$f" -o -w "$f" ] && echo "$f"; done)
                exec sleep 600"""
    assert start_service(state, "--user=nobody", "--", "sh", "-c", script, "sh", *files) == "readable:\n"
    [data] = json.loads(state.run("data", "--json", program=HIVE).stdout)["directories"]
    assert os.path.exists(state.path("shop", "data", "d1", "service-data", data["directory"], "files", "a"))
    assert os.stat(state.home).st_mode & 0o777 == (0o700 if may_mount else 0o711)
    assert launcher.end() == 0
