"""A database saves when it is stopped. A save that fits its grace period ends, and one that is slow or cut off is reported.

The cases combine the ways to stop an instance with the lengths of its save. The file that the program writes at the end of its
save is the truth.
"""

import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import shlex
import signal
import subprocess
import time

import pytest
from cluster import HIVE, PATIENCE_S, await_
from containers import ENGINE_ARGS, import_image, needs_podman, open_engine
from launched import LAUNCHER
from processes import has_signal, is_alive, pause_between_requests, processes_with
from releases import V1_8_2
from ssh_hosts import SshHosts
from stoppable import stoppable

PERIOD_S = 8
SAVES_S = {"short": 0, "long": 4.2, "too-long": 600}
RECORDS = {"long": r"its stop took \d\.\d s of a grace period of 8 s", "too-long": "killed at the end of its grace period of 8 s"}
# Only the first stop is slow. The arguments are a folder and the time of the save.
SAVE = 'cd "$0"; test -e stopping && exit; echo > stopping; sleep "$1" && echo > saved'
SHAPE = ("--name", "shop", "--queens", "1", "--drones", "1")


class Shop:
    """A named cluster with the service db."""

    def __init__(self, state, folder):
        self.state, self.folder = state, folder
        self.instance = self.pid = None
        state.environment.update(HIVE_TEST_SHOP=str(folder), PATH=f"{os.path.dirname(HIVE)}:{os.environ['PATH']}")

    def start(self, *options):
        self.state.order(*self.state.with_own_ports(SHAPE), "--detach", *options)

    def begin(self, command):
        return subprocess.Popen(command, shell=True, cwd=self.folder, env=self.state.environment, text=True, start_new_session=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)

    def run(self, command, status=0):
        """Returns the command's warnings about the grace period."""
        process = self.begin(command)
        errors = process.communicate(timeout=3 * PATIENCE_S)[1]
        assert process.returncode == status, errors
        return [line for line in errors.splitlines() if "stop_grace_period" in line]

    def ask(self, *words):
        return json.loads(self.state.run(*words, "--json", program=HIVE).stdout)

    def write(self, file, **services):
        (self.folder / file).write_text(json.dumps({"name": "shop", "services": services}))

    def deploy(self, save_s, period_s=PERIOD_S, has_shell=False, **keys):
        command = [*stoppable('echo $PPID > "$0/pid"', SAVE), str(self.folder), str(save_s)]
        script = self.state.script(f"#!/bin/sh\n{'' if has_shell else 'exec '}{shlex.join(command)}\nexit\n")
        service = {"command": [script], "data": True, "stop_grace_period": f"{period_s}s", **keys}
        self.write("hive.yaml", db=service)
        self.write("changed.yaml", db={**service, "environment": {"A": "1"}})
        self.write("raised.yaml", db={**service, "stop_grace_period": "2m"})
        self.write("other.yaml", web={"command": ["sleep", "600"]})
        self.run("hive apply --wait")
        self.await_start()

    def await_start(self):
        self.pid = int(await_((self.folder / "pid").read_text, "the program handles SIGTERM"))
        (self.instance,) = [task["id"] for task in self.ask("tasks")["tasks"] if task["state"] == "running"]

    def await_save(self):
        await_((self.folder / "stopping").exists, "the save has begun")

    def has_saved(self):
        await_(lambda: not is_alive(self.pid), "the program has ended", 2 * PATIENCE_S)
        return (self.folder / "saved").exists()

    def history(self):
        """Returns how the first attempt has ended. Starts the cluster and its drone if they are stopped."""
        if not self.state.ledger("shop")["running"]:
            self.state.order("--name", "shop", "--detach")
        elif not self.state.node("d1", "shop")["pid"]:
            self.state.order("restart", "d1")

        def ends():
            return [event for event in self.ask("tasks", self.instance)["events"] if event["state"] not in ("assigned", "running")]

        return await_(ends, "the history has the end")[0]["detail"] or ""

    def check_records(self, save):
        assert self.has_saved() == (save != "too-long")
        for text in self.history(), pathlib.Path(self.state.path("shop", "logs", "d1.log")).read_text():
            assert re.search(RECORDS[save], text) if save in RECORDS else "grace period" not in text, text

    def check_warnings(self, warnings, save):
        assert len(warnings) == (save in RECORDS), warnings
        for line in warnings:
            assert f"db.1 ({self.instance})" in line and re.search(RECORDS[save], line)
            assert ("is lost" in line) == ("stop_signal" in line) == (save == "too-long")


@pytest.fixture
def shop(state, tmp_path):
    yield Shop(state, tmp_path)
    state.end_background()


# ---- each way to stop an instance ----

WAITING = {
    "backup": "hive backup backups --quiet",
    "save": "hive data save db.1 db.tar --quiet",
    "move": "launcher add drone && hive data move db.1 d2 --quiet --timeout 1m",
    "restore": "tar cf db.tar hive.yaml && hive data restore db.1 db.tar --quiet --timeout 1m",
    "stop": "hive stop db --wait --quiet",
    "stop-instance": "hive stop {instance} --wait --json",
    "restart": "hive restart db --wait --quiet",
    "restart-instance": "hive restart {instance} --wait",
    "scale": "hive scale db 0 --wait --quiet",
    "update": "hive update db --env A=2 --wait --quiet",
    "apply": "hive apply changed.yaml --wait --quiet",
    "prune": "hive apply other.yaml --prune --wait",
    "down": "hive down --quiet",
    "drain": "hive drain d1 --force --wait --quiet --timeout 1m",
}
OTHERS = {"drone": "launcher stop d1", "drone-again": "launcher restart d1", "cluster": "launcher stop"}
WAYS = WAITING | OTHERS


@pytest.mark.parametrize("save", SAVES_S)
@pytest.mark.parametrize("way", WAYS)
def test_a_stop_is_reported_as_it_was(shop, way, save):
    shop.start()
    shop.deploy(SAVES_S[save], has_shell=random.Random(way + save).random() < 0.5)
    warnings = shop.run(WAYS[way].format(instance=shop.instance))
    shop.check_records(save)
    if way in WAITING:
        shop.check_warnings(warnings, save)
    if way in ("backup", "restart-instance", "drone-again"):
        assert shop.run("hive backup later && hive update db --env B=1 --wait") == [], "these stops were quick"


def overlaps():
    """Each way comes first once, and second once."""
    dice, ways = random.Random(183), list(WAYS)
    dice.shuffle(ways)
    return list(zip(ways, ways[1:] + ways[:1], itertools.cycle(RECORDS)))


@pytest.mark.parametrize("first, second, save", overlaps())
def test_a_second_stop_does_not_shorten_or_hide_the_first(shop, first, second, save):
    shop.start()
    shop.deploy(SAVES_S[save], has_shell=True)
    commands = {first: shop.begin(WAYS[first].format(instance=shop.instance))}
    shop.await_save()
    commands[second] = shop.begin(WAYS[second].format(instance=shop.instance))
    for way in commands.keys() & OTHERS:
        commands[way].wait(2 * PATIENCE_S)
    shop.check_records(save)
    for process in commands.values():  # one of them may wait for what the other has undone
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.communicate()


def test_a_backup_warns_of_a_kill_and_is_still_made(shop):
    shop.start()
    shop.deploy(600, period_s=0.2, has_shell=True)
    (warning,) = shop.run("hive backup backups --quiet && hive snapshot verify backups")
    assert "killed at the end of its grace period of 0.2 s" in warning and not shop.has_saved()


def test_a_rollback_warns(shop):
    shop.start()
    shop.deploy(600, period_s=1)
    shop.run("touch stopping && rm pid && hive update db --env A=1 --wait && rm stopping")
    shop.await_start()
    (warning,) = shop.run("hive rollback db --wait")
    assert f"({shop.instance}) was killed" in warning


def test_a_job_that_is_killed_after_its_timeout_gets_the_warning(shop):
    shop.start()
    (warning,) = shop.run("""hive run -w --name job --data --job --timeout 3s --grace 1s -- sh -c 'trap "" TERM; sleep 600'""", 137)
    assert "was killed" in warning


@pytest.mark.parametrize("reason", ["check", "supervisor"])
def test_a_kill_is_recorded_if_no_command_has_requested_the_stop(shop, reason):
    shop.start()
    shop.deploy(600, check={"command": f"test ! -e {shop.folder}/ill", "interval": "200ms"})
    if reason == "check":
        (shop.folder / "ill").touch()
    else:
        os.kill(int(subprocess.check_output(["ps", "-o", "ppid=", str(shop.pid)])), signal.SIGTERM)
    shop.check_records("too-long")


def test_a_health_check_that_hangs_does_not_make_a_stop_slow(shop):
    shop.start()
    check = f"cd {shop.folder}; test -e hang || exit 0; trap '' TERM; touch hangs; sleep 600"
    shop.deploy(0, check={"command": check, "interval": "200ms", "timeout": "1m"})
    (shop.folder / "hang").touch()
    await_((shop.folder / "hangs").exists, "the check hangs")
    assert shop.run("hive stop db --wait") == []
    shop.check_records("short")


def test_a_wait_that_ends_without_a_leader_requests_no_history(shop):
    shop.start()
    shop.deploy(600, 600)
    with shop.begin("hive stop db --wait --timeout 8s") as stop:
        shop.await_save()
        shop.run("launcher kill q1")
        (message,) = stop.stderr
    assert stop.returncode == 9 and "no leader answers" in message
    shop.run("launcher kill d1")
    os.killpg(shop.pid, signal.SIGKILL)  # otherwise, the end of the cluster would wait for the save


def test_nothing_changes_for_a_task_without_data(shop):
    shop.start()
    shop.deploy(600, period_s=1, data=False)
    assert shop.run("hive update db --grace 1h --wait") == []
    assert not shop.has_saved() and shop.history() == "ended by SIGKILL"


@needs_podman
@pytest.mark.parametrize("is_raised", [False, True])
def test_a_container_follows_both_rules(shop, is_raised):
    with open_engine() as engine:
        import_image(engine, "box", ("sh", "sleep"))
        shop.start("--drone-args", f"--allow container --engine '{engine}' '--engine-args={ENGINE_ARGS}'")
        save_s = 4 if is_raised else 600
        (shop.folder / "db").write_text(f"trap '{SAVE}; exit' TERM; echo 1 > /mnt/pid; while :; do sleep 0.1; done")
        shop.run(f"hive run -w --name db --data --grace 1s --image box --volume {shop.folder}:/mnt -- sh -c '. /mnt/db' /mnt {save_s}")
        shop.await_start()
        warnings = shop.run("hive update db --grace 2m --wait" if is_raised else "hive backup backups")
        assert (shop.folder / "saved").exists() == is_raised
        assert len(warnings) == shop.history().count("killed at the end") == (not is_raised)
        shop.run("launcher stop")


# ---- an update changes the period ----


@pytest.mark.parametrize("period_s, command", [(1, "hive update db --grace 2m --wait"), (1, "hive apply raised.yaml --wait"),
                                               (120, "hive update db --grace 1s --wait")])
def test_a_replaced_instance_gets_the_longer_period(shop, period_s, command):
    shop.start()
    shop.deploy(3, period_s)
    assert shop.run(command) == [] and shop.has_saved()


@pytest.mark.parametrize("way", ["save", "restart", "drone-again"])
def test_an_update_raises_the_period_of_a_stop_that_is_under_way(shop, way):
    shop.start()
    shop.deploy(PERIOD_S + 2)
    with shop.begin(WAYS[way]):
        shop.await_save()
        shop.run("hive update db --grace 2m")
        assert shop.has_saved()


@pytest.mark.parametrize("old", ["q1", "d1"])
def test_a_cluster_with_an_older_node_still_updates(shop, old):
    """The launcher gives another program no options for tasks."""
    drone = ["--drone-args", f"--allow exec --data-dir {shop.folder}/drone"] if old == "d1" else []
    shop.start("--bin", f"{old}={V1_8_2.program()}", *drone)
    shop.deploy(600, period_s=1)
    assert len(shop.run("hive update db --grace 2m --wait")) == (old == "q1")


# ---- signals ----


def terminate(pid):
    """Sends SIGTERM, and waits until the process has received it, so that a later one is not merged with it."""
    with contextlib.suppress(ProcessLookupError, FileNotFoundError):
        os.kill(pid, signal.SIGTERM)
        await_(lambda: not is_alive(pid) or not has_signal(pid, "ShdPnd", signal.SIGTERM), "the signal is received")


def shut_down(pids, seed):
    """Sends each process one SIGTERM. The pauses let processes react before the next ones get their signals."""
    dice, pids = random.Random(seed), sorted(pids, reverse=seed == 1)
    if seed > 1:
        dice.shuffle(pids)
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)
        time.sleep(dice.choice([0.01, 0.1, 0.3]))


def start_in_terminal(shop, open_terminal, view):
    shop.state.environment["TMUX_TMPDIR"] = shop.state.home
    terminal = open_terminal(shop.state.environment, columns=160, rows=50)
    terminal.type(f"env -u TMUX {LAUNCHER} {' '.join(shop.state.with_own_ports(SHAPE))} {view}")
    terminal.press("Enter")
    terminal.await_text("QUEENS 1/1" if view else "ready in")
    return terminal


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("view", ["", "--top", "--tmux"])
def test_a_shutdown_lets_the_save_end(shop, open_terminal, view, seed):
    start_in_terminal(shop, open_terminal, view)
    shop.deploy(7, 120, has_shell=seed % 2)
    launcher = shop.state.ledger("shop")["launcher"]["pid"]
    shut_down(processes_with("HIVE_TEST_SHOP", shop.folder), seed)
    await_(lambda: not is_alive(launcher), "the launcher has ended", 2 * PATIENCE_S)
    assert (shop.folder / "saved").exists()


@pytest.mark.needs("ssh", "ssh-keygen", "sshd")
@pytest.mark.parametrize("event, seed", [*itertools.product(["host", "launcher", "both"], range(2)), ("crash", 0)])
def test_a_shutdown_lets_the_save_end_on_another_host(shop, event, seed):
    with SshHosts(shop.folder / "hosts", 1) as hosts:
        shop.start("--hosts", "h1", "--ssh", f"ssh -F {hosts.configuration}")
        shop.deploy(12, 120)
        local, remote = processes_with("HIVE_TEST_SHOP", shop.folder), hosts.processes("h1")
        if event == "crash":
            os.kill(shop.state.ledger("shop")["launcher"]["pid"], signal.SIGKILL)
        else:
            shut_down({"host": remote, "launcher": local, "both": {*local, *remote}}[event], seed)
        assert shop.has_saved()


@pytest.mark.parametrize("view, exit_by", [("", "close"), ("--top", "keys"), ("--top", "close"), ("--tmux", "keys"), ("--tmux", "session")])
def test_leaving_the_view_during_a_stop_lets_the_save_end(shop, open_terminal, view, exit_by):
    terminal = start_in_terminal(shop, open_terminal, view)
    shop.deploy(7, 120)
    if exit_by == "keys":
        terminal.press("q")
        terminal.await_text("y +stop it")
    with shop.begin("launcher stop") as stop:
        shop.await_save()
        if exit_by == "keys":
            terminal.press("y")
        elif exit_by == "close":
            terminal.tmux("kill-server")
        else:
            shop.run("env -u TMUX tmux kill-session")
        assert shop.has_saved() and stop.wait(PATIENCE_S) == 0


def test_a_drone_that_hangs_is_killed_without_its_programs(shop):
    shop.start()
    shop.deploy(10, 18)
    drone = shop.state.node("d1", "shop")["pid"]
    with shop.begin("launcher stop") as stop:
        shop.await_save()
        os.kill(drone, signal.SIGSTOP)
        errors = stop.communicate(timeout=3 * PATIENCE_S)[1]
    assert stop.returncode == 0 and (shop.folder / "saved").exists(), errors
    for _ in range(2):
        assert "its stop took" in shop.history()
        shop.run("launcher stop")
    assert pathlib.Path(shop.state.path("shop", "logs", "d1.log")).read_text().count("slow stop of a task with data") == 1


@pytest.mark.parametrize("first, second", [("launcher", "launcher"), ("stop", "launcher"), ("top", "top"), ("stop", "kill"),
                                           ("keys", "ctrl-c"), ("drone", "drone")])
def test_the_user_can_still_cut_the_save_short(shop, open_terminal, first, second):
    terminal = start_in_terminal(shop, open_terminal, "--top")
    shop.deploy(600, 600)
    launcher, drone = shop.state.ledger("shop")["launcher"]["pid"], shop.state.node("d1", "shop")["pid"]
    requests = {
        "launcher": lambda: terminate(launcher),
        "top": lambda: terminate(terminal.program()),
        "drone": lambda: terminate(drone),
        "stop": lambda: shop.begin("launcher stop d1 2>&1" if second == "kill" else "launcher stop 2>&1"),
        "kill": lambda: shop.run("launcher kill d1"),
        "keys": lambda: (terminal.press("q"), terminal.await_text("y +stop it"), terminal.press("y")),
        "ctrl-c": lambda: terminal.press("C-c"),
    }
    requests[first]()
    shop.await_save()
    pause_between_requests()
    requests[second]()
    await_(lambda: not is_alive(drone), "the drone has ended")
    if second in ("kill", "drone"):
        shop.run("launcher stop")
    assert not shop.has_saved()
    await_(lambda: not is_alive(launcher), "the launcher has ended")
    assert re.search("killed at the end .* shortened", shop.history())
