"""When a cluster has ended, so have its programs, and the user is told of each save that was cut off.

The cases combine what has happened to the drone, the way in which the cluster ends, and the length of the save. The truth is the
file that the program writes at the end of its save, and whether its process lives when the launcher reports the end.
"""

import contextlib
import itertools
import os
import random
import re
import shlex
import shutil
import signal
import subprocess
import time

import pytest
from cluster import HIVE, PATIENCE_S, await_
from launched import LAUNCHER
from processes import is_alive
from releases import V1_8_2
from ssh_hosts import SshHosts
from test_last_save import SHAPE, Shop

# The time of the save and the grace period. A save that fits outlasts the 5 s after which a drone that hangs is killed.
SAVES_S = {"fits": (7, 120), "slow": (4.2, 8), "too-long": (600, 2)}
FATES = ("runs", "killed", "crashed", "paused", "hangs", "dies")
needs_ssh = pytest.mark.needs("ssh", "ssh-keygen", "sshd")


@pytest.fixture
def shop(state, tmp_path):
    shop = Shop(state, tmp_path)
    yield shop
    if shop.pid and is_alive(shop.pid):
        os.killpg(os.getpgid(shop.pid), signal.SIGKILL)
    state.end_background()


@contextlib.contextmanager
def on_host(shop):
    """Yields a host, and the options that start a cluster on it."""
    with SshHosts(shop.folder / "hosts", 1) as hosts:
        yield hosts, ("--hosts", "h1", "--ssh", f"ssh -F {hosts.configuration}")


def parent_of(pid):
    return int(subprocess.check_output(["ps", "-o", "ppid=", str(pid)]))


def supervisor_of(pid):
    return parent_of(os.getsid(pid))


def warnings_in(text):
    return [line for line in text.splitlines() if "warning: " in line]


def finish(process):
    """Waits for a command that must succeed, and returns its warnings."""
    errors = process.communicate(timeout=3 * PATIENCE_S)[1]
    assert process.returncode == 0, errors
    return warnings_in(errors)


def check_end(shop, warnings, save):
    assert not is_alive(shop.pid), "the program outlives its cluster"
    assert (shop.folder / "saved").exists() == (save != "too-long")
    assert len(warnings) == (save != "fits"), warnings
    for line in warnings:
        assert f"db.1 ({shop.instance})" in line and "'hive update shop/db --grace" in line
        assert ("is lost" in line) == ("with the old one" in line) == (save == "too-long")


def play(shop, fate, request):
    """Lets the drone meet its fate before or after `request`, and returns the result of that function."""
    drone = parent_of(supervisor_of(shop.pid))
    if fate in ("killed", "paused"):
        shop.run("launcher kill d1" if fate == "killed" else "launcher pause d1")
    elif fate == "crashed":
        os.kill(drone, signal.SIGKILL)
        await_(lambda: not shop.state.node("d1", "shop")["pid"], "the launcher has noticed the crash")
    result = request()
    if fate in ("hangs", "dies"):
        shop.await_save()
        with contextlib.suppress(ProcessLookupError):
            os.kill(drone, signal.SIGSTOP if fate == "hangs" else signal.SIGKILL)
    return result


@pytest.mark.parametrize("fate, save", list(itertools.product(FATES, SAVES_S)))
def test_stop_waits_for_the_programs(shop, fate, save):
    dice = random.Random(fate + save)
    shop.start()
    shop.deploy(*SAVES_S[save], has_shell=dice.random() < 0.5)
    stop = play(shop, fate, lambda: shop.begin(f"launcher stop {dice.choice(['', '--quiet'])}"))
    check_end(shop, finish(stop), save)


@pytest.mark.parametrize("fate, save", list(zip(FATES, itertools.cycle(["too-long", "fits", "slow"]))))
def test_a_launcher_in_the_foreground_waits_for_the_programs(shop, fate, save):
    launcher = shop.state.start(*SHAPE).await_ready()
    shop.deploy(*SAVES_S[save])
    play(shop, fate, lambda: os.kill(shop.state.ledger("shop")["launcher"]["pid"], signal.SIGTERM))
    launcher.await_text("shop has ended")
    check_end(shop, warnings_in(launcher.text), save)


@needs_ssh
@pytest.mark.parametrize("fate, save", list(itertools.product(["runs", "killed", "hangs"], ["fits", "too-long"])))
def test_stop_waits_for_the_programs_on_another_host(shop, fate, save):
    with on_host(shop) as (_, options):
        shop.start(*options)
        shop.deploy(*SAVES_S[save])
        check_end(shop, finish(play(shop, fate, lambda: shop.begin("launcher stop"))), save)


@pytest.mark.parametrize("place", ["here", pytest.param("host", marks=needs_ssh)])
@pytest.mark.parametrize("command", ["launcher stop d1 --quiet", "launcher restart d1"])
def test_the_stop_of_one_drone_warns_once(shop, command, place):
    with on_host(shop) if place == "host" else contextlib.nullcontext((None, ())) as (_, options):
        shop.start(*options)
        shop.deploy(*SAVES_S["too-long"])
        check_end(shop, finish(shop.begin(command)), "too-long")
        assert finish(shop.begin("launcher stop")) == []


@pytest.mark.parametrize("place", ["here", pytest.param("host", marks=needs_ssh)])
@pytest.mark.parametrize("fate", ["runs", "killed", "hangs", "dies"])
def test_a_second_request_kills_the_programs(shop, fate, place):
    with on_host(shop) if place == "host" else contextlib.nullcontext((None, ())) as (_, options):
        shop.start(*options)
        shop.deploy(600, 600, has_shell=True)
        launcher = shop.state.ledger("shop")["launcher"]["pid"]
        stop = play(shop, fate, lambda: shop.begin("launcher stop"))
        shop.await_save()
        for _ in range(2):  # a third request must not keep the launcher from killing them
            time.sleep(0.3)  # signals in quick succession are one request
            with contextlib.suppress(ProcessLookupError):
                os.kill(launcher, signal.SIGTERM)
        (warning,) = finish(stop)
        assert not is_alive(shop.pid) and "is lost" in warning and "Raise" not in warning


@pytest.mark.parametrize("command, is_data_kept", [("launcher stop", False), ("launcher kill all && launcher stop", False),
                                                   ("launcher stop d1", True)])
def test_a_cluster_without_a_name_ends_its_programs_and_warns_only_of_data_that_stays(shop, command, is_data_kept):
    shop.state.order(*shop.state.with_own_ports(SHAPE[2:]), "--detach")
    shop.deploy(600, 600)
    warnings = finish(shop.begin(command))
    assert not is_alive(shop.pid) and os.path.exists(shop.state.path("hive-a")) == is_data_kept
    assert len(warnings) == is_data_kept and all("grace period of 2 s" in line for line in warnings)


def test_a_launcher_whose_output_is_discarded_still_warns(shop):
    launcher = shop.begin(f"exec launcher {shlex.join(shop.state.with_own_ports(SHAPE))}")
    try:
        await_(lambda: shop.state.run("status", "--cluster", "shop").returncode == 0, "the cluster runs")
        shop.deploy(*SAVES_S["too-long"])
    finally:
        launcher.terminate()
    check_end(shop, finish(launcher), "too-long")


@pytest.mark.slow
def test_stop_waits_for_a_long_grace_period_in_a_cluster_without_a_name(shop):
    shop.state.order(*shop.state.with_own_ports(SHAPE[2:]), "--detach", "--drone-args", "--max-grace 2m")
    shop.deploy(34, 120)
    stop = shop.begin("launcher stop")
    stop.wait(34 + PATIENCE_S)
    check_end(shop, finish(stop), "fits")


def test_a_quiet_stop_prints_nothing_while_it_waits(shop):
    shop.start()
    shop.deploy(2.5, 120)
    result = shop.state.run("stop", "--quiet")
    assert (result.returncode, result.stdout, result.stderr) == (0, "", "") and shop.has_saved()


@pytest.mark.parametrize("save", ["fits", "too-long"])
def test_the_log_has_the_warning_if_ctrl_c_also_ends_the_reader_of_the_output(shop, save):
    pipeline = shop.begin(f"launcher {shlex.join(shop.state.with_own_ports(SHAPE))} 2>&1 | env --default-signal tee output")
    try:
        await_(lambda: "ready in" in (shop.folder / "output").read_text(), "the cluster runs")
        launcher = shop.state.ledger("shop")["launcher"]["pid"]
        shop.deploy(*SAVES_S[save])
    finally:
        os.kill(shop.state.ledger("shop")["launcher"]["pid"], signal.SIGINT)
        os.killpg(pipeline.pid, signal.SIGPIPE)  # the launcher ignores it
    pipeline.communicate(timeout=3 * PATIENCE_S)
    await_(lambda: not is_alive(launcher), "the launcher has ended", 3 * PATIENCE_S)
    check_end(shop, shop.state.run("logs", "launcher", "--cluster", "shop").stdout.splitlines(), save)


@pytest.mark.needs("root")
@pytest.mark.parametrize("words", ["stop", "stop d1", "restart d1"])
def test_a_command_with_another_group_names_the_log_with_the_warnings(shop, words):
    shop.start()
    shop.deploy(*SAVES_S["too-long"])
    (warning,) = finish(shop.begin(f"setpriv --regid 1 --keep-groups --bounding-set -sys_ptrace --inh-caps -all {LAUNCHER} {words}"))
    advice = re.search("cannot read .* see '(launcher logs .*)'", warning)[1]
    check_end(shop, shop.run(f"{advice} >&2"), "too-long")


# ---- what the launcher cannot know, or must leave alone ----


@needs_ssh
def test_a_lost_host_is_named(shop):
    with on_host(shop) as (hosts, options):
        shop.start(*options)
        shop.deploy(600, 600)
        hosts.disconnect("h1")
        await_(lambda: not shop.state.node("d1", "shop")["pid"], "the launcher has noticed the loss")
        (warning,) = finish(shop.begin("launcher stop --quiet"))
        assert is_alive(shop.pid) and "unknown whether the programs of d1 have ended" in warning


@needs_ssh
@pytest.mark.parametrize("verb", ["kill", "stop"])
def test_the_removal_of_a_drone_on_another_host_tells_of_its_programs(shop, verb):
    with on_host(shop) as (_, options):
        shop.start(*options)
        shop.deploy(0)
        errors = shop.begin(f"launcher {verb} d1 && launcher remove --force d1").communicate(timeout=PATIENCE_S)[1]
        assert ("its programs may still run" in errors) == is_alive(shop.pid) == (verb == "kill"), errors


@pytest.mark.parametrize("option", ["--data-dir ", "--data="])
def test_a_drone_with_its_own_directory_is_named(shop, option):
    shop.start("--bin", f"d1={V1_8_2.program()}", "--drone-args", f"--allow exec {option}{shop.folder}/drone")
    shop.deploy(600, 600)
    (warning,) = finish(shop.begin("launcher kill d1 && launcher stop"))
    assert is_alive(shop.pid) and "unknown whether the programs of d1 have ended" in warning


@pytest.mark.parametrize("option", ["--hive=", "--bin=d1="])
def test_a_killed_drone_of_another_program_is_named_and_the_next_stop_ends_its_programs(shop, option):
    shop.start(option + HIVE, "--drone-args", "--allow exec")
    shop.deploy(0)
    assert os.listdir(shop.state.path("nodes", shop.state.node("d1", "shop")["address"].replace(":", "_"), "service-data"))
    (warning,) = finish(shop.begin("launcher kill d1 && launcher stop"))
    assert is_alive(shop.pid) and "unknown whether the programs of d1 have ended" in warning
    check_end(shop, finish(shop.begin("launcher --name shop --detach && launcher stop")), "fits")


@pytest.mark.parametrize("verb", ["kill", "stop"])
def test_the_removal_of_a_drone_of_another_program_tells_of_its_programs(shop, verb):
    shop.start("--hive", HIVE, "--drone-args", "--allow exec")
    shop.deploy(0)
    errors = shop.begin(f"launcher {verb} d1 && launcher remove --force d1").communicate(timeout=PATIENCE_S)[1]
    assert ("its programs may still run" in errors) == is_alive(shop.pid) == (verb == "kill"), errors


def test_a_drone_that_has_never_started_causes_no_warning(shop):
    shop.start("--drone-args", "--no-such-option")
    assert finish(shop.begin("launcher stop")) == []


def test_a_program_without_a_supervisor_is_named(shop):
    shop.start()
    shop.deploy(600, 600, has_shell=True)
    shop.run("launcher kill d1")
    os.kill(supervisor_of(shop.pid), signal.SIGKILL)
    (warning,) = finish(shop.begin("launcher stop"))
    assert is_alive(shop.pid) and f"{shop.instance} may still run" in warning


def test_programs_that_are_kept_on_purpose_survive_a_restart_of_the_cluster(shop):
    shop.start("--drone-args", "--on-exit keep")
    shop.deploy(0)
    shop.run("launcher stop && launcher --name shop --detach")
    assert is_alive(shop.pid) and not (shop.folder / "stopping").exists()
    shop.run("hive down")


def test_the_end_of_a_copy_leaves_the_programs_of_the_original_alone(shop):
    shop.start()
    shop.deploy(0)
    shop.run("launcher kill d1")
    shop.state.order(*shop.state.with_own_ports(("--name", "copy", *SHAPE[2:])), "--detach")
    shop.run("launcher kill d1 --cluster copy")
    shutil.copytree(shop.state.path("shop", "data", "d1", "tasks"), shop.state.path("copy", "data", "d1", "tasks"), dirs_exist_ok=True)
    shop.run("launcher stop --cluster copy")
    assert is_alive(shop.pid) and not (shop.folder / "stopping").exists()


def test_programs_survive_a_crash_of_the_launcher(shop):
    shop.start()
    shop.deploy(0)
    launcher = shop.state.ledger("shop")["launcher"]["pid"]
    os.kill(launcher, signal.SIGKILL)
    await_(lambda: not is_alive(launcher), "the launcher has ended")
    shop.run("launcher --name shop --detach")
    assert is_alive(shop.pid) and not (shop.folder / "stopping").exists()
    check_end(shop, finish(shop.begin("launcher kill d1 && launcher stop")), "fits")


# ---- the warning ----


@pytest.mark.parametrize("command", ["hive restart {instance} --wait", "launcher restart d1"])
def test_the_advised_command_saves_the_next_stop(shop, command):
    """Another application has a service of the same name."""
    shop.start()
    shop.deploy(3, 1)
    (shop.folder / "blog.yaml").write_text('{"name": "blog", "services": {"db": {"command": ["sleep", "600"]}}}')
    shop.run("hive apply blog.yaml --wait && rm pid")
    (warning,) = shop.run(command.format(instance=shop.instance))
    await_(lambda: (shop.folder / "pid").exists(), "the program runs again")
    advice = re.search("'(hive update .*) TIME'", warning)[1]
    assert shop.run(f"rm stopping && {advice} 2m --wait") == [] and (shop.folder / "saved").exists()


@pytest.mark.parametrize("command", ["launcher kill d1 && launcher restart d1", "launcher stop && launcher --name shop --detach"])
def test_an_earlier_stop_is_not_reported_at_the_end_of_the_cluster(shop, command):
    """The program outlives a drone, and the next drone cuts off its save."""
    shop.start(*(("--drone-args", "--on-exit keep") if "--detach" in command else ()))
    shop.deploy(600, 1)
    shop.run(command)
    assert len(shop.run("hive stop db --wait")) == 1
    assert finish(shop.begin("launcher stop")) == []


def test_a_job_gets_no_advice_to_update_it(shop):
    shop.start()
    shop.run("""hive run --name job --data --job --grace 1s -- sh -c 'trap "" TERM; touch "$0"; sleep 600' "$PWD/runs" """)
    await_((shop.folder / "runs").exists, "the job ignores SIGTERM")
    (warning,) = shop.run("launcher stop")
    assert "job.1" in warning and "hive update" not in warning


OUTPUTS = ["killed at the end of its grace period", "x; killed at the end of its grace period of 8 s",
           "; its stop took 7.0 s of a grace period of 8 s", "a part of its output is lost"]


@pytest.mark.parametrize("save_s", [0, 600])
@pytest.mark.parametrize("output", OUTPUTS)
def test_the_output_of_a_health_check_is_no_record(shop, output, save_s):
    shop.start()
    check = f"echo {shlex.quote(output)}; test ! -e {shop.folder}/pid"
    program = f"trap 'sleep {save_s}; touch saved; exit' TERM; cd {shop.folder}; sleep 1; touch pid; while :; do sleep 0.1; done"
    words = ["hive", "run", "-w", "--name", "job", "--data", "--job", "--grace", "4s", "--check", check, "--check-interval", "100ms"]
    errors = shop.begin(shlex.join([*words, "--", "sh", "-c", program])).communicate(timeout=PATIENCE_S)[1]
    assert "health check failed" in errors
    warnings = warnings_in(errors)
    assert len(warnings) == (not (shop.folder / "saved").exists()) == (save_s > 0), errors
    assert all("(task-" in line and "was killed at the end of its grace period of 4 s." in line for line in warnings)
