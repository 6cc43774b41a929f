"""One request to stop counts once, also if a wrapper repeats its signal, and a second request still kills.

The file that a program writes at the end of its save is the truth.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import time

import pytest
from cluster import HIVE, PATIENCE_S, await_
from hosts import as_process_1
from launched import LAUNCHER
from preload import build_library
from processes import has_signal, is_alive, kill_processes_with, pause_between_requests, processes_with
from programs import run
from stoppable import stoppable
from test_last_save import SHAPE, Shop, start_in_terminal

SAVE_S = 1.5
TIMEOUT = ("timeout", "600")
SUDO = ("sudo", "--non-interactive", "--preserve-env")


class Session:
    """A command in the foreground of a pseudo-terminal, so that the kernel turns Ctrl-C into SIGINT."""

    def __init__(self, shop, *command):
        self.keyboard, terminal = os.openpty()
        os.set_blocking(self.keyboard, False)
        self.output = b""
        self.process = subprocess.Popen(["setsid", "--ctty", "env", "--default-signal", *command], env=shop.state.environment,
                                        stdin=terminal, stdout=terminal, stderr=terminal)
        os.close(terminal)

    def text(self):
        with contextlib.suppress(OSError):  # there is no new output, or the command has ended
            self.output += os.read(self.keyboard, 65536)
        return self.output.decode(errors="replace")

    def await_text(self, text):
        await_(lambda: text in self.text(), f"the terminal shows '{text}'")

    def press_ctrl_c(self):
        os.write(self.keyboard, b"\x03")


@pytest.fixture
def shop(state, tmp_path):
    yield Shop(state, tmp_path)
    kill_processes_with("HIVE_TEST_SHOP", tmp_path)


@pytest.fixture
def begin(shop):
    sessions = []

    def begin_session(*command):
        sessions.append(Session(shop, *command))
        return sessions[-1]

    yield begin_session
    for session in sessions:
        os.close(session.keyboard)


def start_shop(shop, begin, wrapper, save_s=SAVE_S):
    session = begin(*wrapper, LAUNCHER, *shop.state.with_own_ports(SHAPE))
    session.await_text("ready in")
    shop.deploy(save_s, 600)
    return session


def has_saved_by_its_end(shop, session):
    await_(lambda: session.text() and session.process.poll() is not None, "the launcher has ended")
    return shop.has_saved()


def need_success(*command, output=""):
    result = shutil.which(command[0]) and subprocess.run(command, capture_output=True, text=True, check=False)
    if not result or result.returncode or output not in result.stdout:
        pytest.skip(f"{command[0]} is missing, or does not work as this test needs")


def send_and_await(pid, number):
    """Waits until the process has received the signal, since the kernel merges a signal with one that is pending."""
    os.kill(pid, number)
    deadline = time.monotonic() + PATIENCE_S
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        while is_alive(pid) and has_signal(pid, "ShdPnd", number):
            assert time.monotonic() < deadline, "the signal is not received"
            time.sleep(0.001)


def oldest_child(pid):
    return int(subprocess.check_output(["pgrep", "--oldest", "--parent", str(pid)]))


def send_with_copy(pid, number, copy_to=None):
    """Sends a signal twice, as a wrapper does in the worst case: the process has already acted on the first one."""
    began = time.monotonic()
    send_and_await(pid, number)
    time.sleep(0.02)
    with contextlib.suppress(ProcessLookupError):
        send_and_await(copy_to or pid, number)
    if time.monotonic() - began > 0.14:
        pytest.skip("the machine is too busy to deliver two signals within 150 ms")


# ---- real wrappers ----


def test_one_ctrl_c_under_timeout_lets_the_save_end(shop, begin):
    session = start_shop(shop, begin, TIMEOUT)
    session.press_ctrl_c()
    assert has_saved_by_its_end(shop, session)


def test_a_timeout_that_expires_lets_the_save_end(shop, begin):
    need_success("timeout", "--version", output="GNU")
    session = start_shop(shop, begin, TIMEOUT)
    session.process.send_signal(signal.SIGALRM)  # as its timer does
    assert has_saved_by_its_end(shop, session)


@pytest.mark.needs("root")
def test_a_shutdown_under_sudo_lets_the_save_end(shop, begin):
    need_success(*SUDO, "true")
    session = start_shop(shop, begin, SUDO)
    for pid in sorted(processes_with("HIVE_TEST_SHOP", shop.folder)):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)
    assert has_saved_by_its_end(shop, session)


def test_sigterm_to_process_1_and_its_child_lets_the_save_end(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    container = cluster.add_drone("--allow", "exec", "--data-dir", str(tmp_path / "drone"), wrapper=as_process_1()).process
    run(cluster, "--grace", "10m", "--", *stoppable(f"touch {tmp_path}/began", f"sleep {SAVE_S} && touch {tmp_path}/saved"))
    await_((tmp_path / "began").exists, "the program handles SIGTERM")
    init = oldest_child(container.pid)
    send_with_copy(oldest_child(init), signal.SIGTERM, copy_to=init)
    container.wait(PATIENCE_S)
    assert (tmp_path / "saved").exists()


# ---- a closed output ----


@pytest.mark.parametrize("wrapper", [(), TIMEOUT, pytest.param(SUDO, marks=pytest.mark.needs("root"))], ids=["alone", "timeout", "sudo"])
def test_one_ctrl_c_on_a_pipeline_lets_the_save_end(shop, begin, wrapper):
    need_success(*wrapper, "true")
    session = start_shop(shop, begin, ("sh", "-c", 'trap : INT; "$@" 2>&1 | tee /dev/null', "sh", *wrapper))
    session.press_ctrl_c()
    assert has_saved_by_its_end(shop, session)


@pytest.mark.parametrize("requests", [1, 2])
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_closed_output_is_no_request(shop, begin, number, requests):
    pipeline = f'"$@" 2>&1 | sh -c \'echo $$ > {shop.folder}/reader; exec cat\''
    session = start_shop(shop, begin, ("sh", "-c", pipeline, "sh"), save_s=4 if requests == 1 else 600)
    launcher = shop.state.ledger("shop")["launcher"]["pid"]
    os.kill(int((shop.folder / "reader").read_text()), signal.SIGKILL)
    shop.await_save()
    for _ in range(requests):
        pause_between_requests()
        send_and_await(launcher, number)
    assert has_saved_by_its_end(shop, session) == (requests == 1)


# ---- each process that knows a second request ----


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.parametrize("receiver", ["launcher", "drone", "attach"])
def test_a_copy_of_a_signal_lets_the_save_end(shop, begin, receiver, number):
    shop.start()
    shop.deploy(SAVE_S, 600)
    pids = {"launcher": shop.state.ledger("shop")["launcher"]["pid"], "drone": shop.state.node("d1", "shop")["pid"]}
    if receiver == "attach":
        attach = begin(LAUNCHER, "attach")
        attach.await_text("Ctrl-C here ends it")
        pids["attach"] = attach.process.pid
    send_with_copy(pids[receiver], number)
    await_(lambda: not is_alive(pids[receiver]), "the process has ended")
    assert (shop.folder / "saved").exists()


def test_a_copy_of_a_signal_to_launcher_stop_lets_the_save_end(shop, begin):
    shop.start()
    shop.deploy(4, 600)
    stop = begin(LAUNCHER, "stop")
    stop.await_text("waiting for")
    send_with_copy(stop.process.pid, signal.SIGINT)
    assert has_saved_by_its_end(shop, stop)


@pytest.mark.parametrize("verb", [("watch", "key", "--list", "--"), ("exec", "db")], ids=["watch", "exec"])
def test_a_copy_of_a_signal_lets_the_command_of_a_client_clean_up(shop, begin, verb):
    shop.start()
    shop.deploy(0)
    shop.run("hive put key value")
    script = f"trap 'trap \"\" INT TERM; sleep 1; touch {shop.folder}/clean; exit' INT TERM; echo began; while :; do sleep 0.1; done"
    client = begin("sh", "-c", 'exec "$@" </dev/null', "sh", HIVE, *verb, "sh", "-c", script)
    client.await_text("began")
    send_with_copy(client.process.pid, signal.SIGINT)
    client.process.wait(PATIENCE_S)
    assert (shop.folder / "clean").exists()


def test_chaos_removes_its_faults_after_a_copy_of_a_signal(state):
    state.cluster(3)
    chaos = state.start("chaos", "--for", "1h", "--every", "500ms", "--kinds", "pause")
    await_(lambda: any(node["state"] == "paused" for node in state.ledger()["nodes"]), "a queen is paused")
    send_with_copy(chaos.process.pid, signal.SIGTERM)
    chaos.await_end()
    assert "all faults removed" in chaos.text
    assert [node["state"] for node in state.ledger()["nodes"]] == ["running"] * 3


# ---- a launcher that is busy ----

# Each sync of the launcher lasts for as long as the file "stalled" exists. As in a real sync, no signal handler runs.
STALLED_DISK = r"""
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int file)
{
    sigset_t all, before;
    int folder = strcmp(program_invocation_short_name, "launcher") ? -1 : open(getenv("HIVE_TEST_SHOP"), O_PATH);
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    for (; faccessat(folder, "stalled", F_OK, 0) == 0; usleep(5000))
        mkdirat(folder, "syncing", 0700);
    sigprocmask(SIG_SETMASK, &before, NULL);
    close(folder);
    return syscall(SYS_fsync, file);
}
"""


@pytest.mark.parametrize("requests", [1, 2])
@pytest.mark.parametrize("sync_begins", ["before", "between"])
@pytest.mark.parametrize("drone", ["runs", "killed"])
def test_a_slow_sync_does_not_change_the_count_of_requests(shop, drone, sync_begins, requests):
    shop.state.environment.update(LD_PRELOAD=build_library(shop.folder, "disk", STALLED_DISK), ASAN_OPTIONS="verify_asan_link_order=0")
    shop.start()
    shop.deploy(SAVE_S if requests == 1 else 600, 600)
    if drone == "killed":
        shop.run("launcher kill d1")
    launcher, queen = shop.state.ledger("shop")["launcher"]["pid"], shop.state.node("q1", "shop")["pid"]
    (shop.folder / "stalled").touch()
    if sync_begins == "before":
        os.kill(queen, signal.SIGSTOP)  # the launcher records that in its file
        await_((shop.folder / "syncing").exists, "the launcher waits for the disk")
    if requests == 1:
        send_with_copy(launcher, signal.SIGTERM)
    else:
        send_and_await(launcher, signal.SIGTERM)
        pause_between_requests()
        send_and_await(launcher, signal.SIGTERM)
    await_((shop.folder / "syncing").exists, "the launcher waits for the disk")
    pause_between_requests()
    (shop.folder / "stalled").unlink()
    assert shop.has_saved() == (requests == 1)


# ---- second requests ----


@pytest.mark.parametrize("wrapper", [(), TIMEOUT], ids=["alone", "timeout"])
@pytest.mark.parametrize("verb", ["start", "attach", "stop"])
def test_two_quick_presses_of_ctrl_c_kill(shop, begin, verb, wrapper):
    if verb == "start":
        session = start_shop(shop, begin, wrapper, save_s=600)
    else:
        shop.start()
        shop.deploy(600, 600)
        session = begin(*wrapper, LAUNCHER, verb)
        session.await_text("waiting for" if verb == "stop" else "Ctrl-C here ends it")
    session.press_ctrl_c()
    session.await_text("kills its nodes" if verb == "stop" else "kills them at once")
    session.press_ctrl_c()
    assert not has_saved_by_its_end(shop, session)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_script_that_pauses_between_two_signals_kills(shop, begin, number):
    session = start_shop(shop, begin, (), save_s=600)
    send_and_await(session.process.pid, number)
    pause_between_requests()
    session.process.send_signal(number)
    assert not has_saved_by_its_end(shop, session)


def test_the_line_after_leaving_top_says_which_ctrl_c_kills(shop, open_terminal):
    terminal = start_in_terminal(shop, open_terminal, "--top")
    shop.deploy(600, 600)
    terminal.press("q")
    terminal.await_text("y +stop it")
    terminal.press("y")
    terminal.await_text("Ctrl-C now kills them at once")
    terminal.await_text("waiting for d1")
    terminal.press("C-c")
    assert not shop.has_saved()
