"""Without pidfds and close_range, as before Linux 5.3 or behind an old filter of a container."""

import os
import subprocess

import old_kernel
import pytest
from cluster import PATIENCE_S, await_, hive
from launched import LAUNCHER
from processes import is_alive


@pytest.mark.parametrize("error", ["ENOSYS", "EPERM"])
def test_nodes_and_programs_are_started_and_ended(state, error):
    launcher = state.cluster(1, 1, prepare=lambda: old_kernel.refuse(error))
    ask = {"environment": state.environment}
    assert hive("run", "--wait", "--", "sh", "-c", "exit 7", **ask).returncode == 7
    mark = os.path.join(state.home, "pid")
    assert hive("run", "--name", "nap", "--", "sh", "-c", f"echo $$ > {mark}; exec sleep 600", **ask).returncode == 0
    program = int(await_(lambda: os.path.exists(mark) and open(mark, encoding="ascii").read(), "the program runs"))
    drone = state.node("d1")["pid"]
    state.order("kill", "d1")
    assert not is_alive(drone)
    state.order("restart", "d1")
    log = state.path("hive-a", "logs", "d1.log")
    await_(lambda: "task goes on" in open(log, encoding="utf-8").read(), "the drone has adopted the program")
    assert is_alive(program)
    assert launcher.end() == 0
    assert not is_alive(program)


def test_a_cluster_in_the_background_keeps_no_file_of_its_caller_and_is_awaited(state):
    def run(*arguments, **options):
        subprocess.run([*old_kernel.prefix("ENOSYS"), LAUNCHER, *arguments], env=state.environment, timeout=PATIENCE_S,
                       stdout=subprocess.DEVNULL, check=True, **options)  # fmt: skip

    reader, writer = os.pipe2(os.O_NONBLOCK)
    run("--detach", "--queens", "1", "--drones", "0", pass_fds=[writer])
    os.close(writer)
    assert os.read(reader, 1) == b""
    os.close(reader)
    pids = state.pids()
    run("stop")
    assert not any(map(is_alive, pids))


def test_a_signal_that_fails_is_not_reported_as_an_action(state):
    launcher = state.cluster(1, 0, prepare=lambda: old_kernel.refuse("EPERM", old_kernel.NUMBERS))
    pid = state.node("q1")["pid"]
    for verb in ("kill", "pause", "restart"):
        result = state.run(verb, "q1")
        assert result.returncode != 0 and "q1 cannot be signalled: Operation not permitted" in result.stderr
    assert (state.node("q1")["pid"], state.node("q1")["state"]) == (pid, "running")
    with open(state.path("hive-a", "cluster.json"), encoding="utf-8") as file:
        assert '"killed"' not in file.read()
    launcher.end()
    assert "cannot be signalled" in launcher.text and "killed" not in launcher.text
