"""Supervisors that are killed or get signals, engines that fail, and nodes that are process 1."""

import json
import os
import pathlib
import re
import signal
import socket
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, await_
from hosts import as_process_1
from programs import (
    ATTENTIVE,
    alive,
    await_program,
    children,
    remove_control_group,
    restart_as_process_1,
    run,
    run_to_end,
    start_drone,
    supervisor,
    verb,
)
from terminal import HIVETOP


def test_a_container_engine_may_be_started_after_the_drone(start_cluster, tmp_path):
    """As with docker, when the machine is switched on."""
    cluster, engine = start_cluster(queens=1), tmp_path / "engine"
    drone = cluster.add_drone("--allow", "container", "--data-dir", str(tmp_path / "data"), "--engine", str(engine))
    await_(lambda: "version" in drone.health()["allow"]["container_problem"], "it has found no engine")
    engine.write_text("#!/bin/sh\n")
    engine.chmod(0o755)
    cluster.await_task(verb(cluster, "run", "--image", "box").stdout.decode().strip(), "succeeded")


@pytest.mark.parametrize("stopped", ["task", "drone"])
def test_a_program_can_be_stopped_although_its_supervisor_is_frozen(cluster, stopped):
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    os.kill(supervisor(cluster, identity)[0], signal.SIGSTOP)
    if stopped == "task":
        assert verb(cluster, "stop", identity).returncode == 0
        cluster.await_task(identity, "stopped")
    else:
        assert cluster.drones[0].terminate() == 0
    assert not alive(mark)


def test_a_timeout_ends_a_program_that_has_frozen_its_supervisor(cluster):
    identity, mark = run(cluster, "--timeout=1s", "--", "sh", "-c", "kill -STOP $PPID; exec sleep 600")
    assert "timeout" in cluster.await_task(identity, "failed")["detail"]
    assert not alive(mark)


def test_programs_do_not_notice_signals_for_their_drone(cluster):
    """For log rotation and debug messages, as with 'pkill -HUP -f hive'."""
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    process, _ = supervisor(cluster, identity)
    with open(f"/proc/{process}/status", encoding="utf-8") as status:
        blocked = int(next(line.split()[1] for line in status if line.startswith("SigBlk")), 16)
    for number in (signal.SIGHUP, signal.SIGUSR1):
        assert blocked >> (number - 1) & 1, "it would end if the signal came while it starts"
        os.kill(process, number)
    assert verb(cluster, "stop", identity).returncode == 0
    cluster.await_task(identity, "stopped")


def test_a_supervisor_that_is_stopped_while_it_starts_reports_that(tmp_path):
    """On a busy machine, that takes long."""
    directory = tmp_path / "task-1.1"
    directory.mkdir()
    (directory / "spec").write_text('{"argv": ["sleep", "600"]}', encoding="utf-8")

    def send_signal():
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        os.kill(os.getpid(), signal.SIGTERM)

    subprocess.run([HIVE, "supervise", directory], stdout=subprocess.PIPE, preexec_fn=send_signal, check=True)
    assert json.loads((directory / "status").read_text(encoding="utf-8"))["state"] == "stopped"


def test_a_node_that_is_process_1_reaps_orphans_and_takes_signals(cluster):
    [drone] = cluster.drones
    first = restart_as_process_1(drone)
    before = children(first)
    subprocess.run(["nsenter", f"--target={first}", "--pid", "sh", "-c", "sleep 600 &"], check=True)
    [orphan] = set(children(first)) - set(before)
    os.kill(orphan, signal.SIGKILL)
    await_(lambda: children(first) == before, "the orphan is reaped")
    assert verb(cluster, "run", "--wait", "--", "sh", "-c", "exit 3").returncode == 3
    os.kill(first, signal.SIGTERM)
    assert drone.process.wait(PATIENCE_S) == 0


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
@pytest.mark.parametrize("words", [[HIVE, "wait", "--timeout=1h"], [HIVE, "get", "key", "--timeout=1h"], [HIVETOP, "--json", "-n", "9999"]],
                         ids=["wait", "get", "hivetop"])  # fmt: skip
def test_a_signal_ends_a_command_that_is_process_1(words, number):
    with socket.create_server(("127.0.0.1", 0)) as queen:
        queen.settimeout(PATIENCE_S)
        command = [*as_process_1(), "env", "--default-signal", *words, f"--connect=127.0.0.1:{queen.getsockname()[1]}"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as container:
            try:
                queen.accept()[0].close()
                os.kill(children(container.pid)[0], number)
                assert container.wait(PATIENCE_S / 4) == 128 + number
            finally:
                container.kill()


@pytest.mark.parametrize("has_group", [True, False])
def test_a_killed_supervisor_is_reported_once_nothing_of_its_task_runs(cluster, has_group):
    identity, mark = run(cluster, "--", "sh", "-c", "setsid sleep 600 & exec sleep 600")
    await_program(cluster, identity, mark, 2)
    process, directory = supervisor(cluster, identity)
    group = pathlib.Path(directory, "cgroup")
    name = group.read_text(encoding="utf-8")
    if not has_group:
        group.write_text("as if the drone could make none", encoding="utf-8")
    os.kill(process, signal.SIGKILL)
    assert "supervisor was killed" in cluster.await_task(identity, "lost")["detail"]
    assert not alive(mark)
    remove_control_group(name)


@pytest.mark.parametrize("is_drone_killed", [False, True])
def test_the_working_directory_is_removed_if_the_supervisor_was_killed(cluster, tmp_path, is_drone_killed):
    (tmp_path / "kept").touch()
    identity, _ = run(cluster, "--", "sh", "-c", f"mkdir -p a/b; ln -s {tmp_path} link; exec sleep 600")
    cluster.await_task(identity, "running")
    process, directory = supervisor(cluster, identity)
    work = pathlib.Path(directory, "work")
    await_((work / "link").exists, "the program has made its files")
    if is_drone_killed:
        cluster.drones[0].kill()
    os.kill(process, signal.SIGKILL)
    if is_drone_killed:
        cluster.drones[0].start()
    await_(lambda: not work.exists(), "the directory is removed")
    assert (tmp_path / "kept").exists()


@pytest.mark.skipif(not os.path.exists("/proc/self/autogroup"), reason="the kernel has no autogroups")
@pytest.mark.parametrize("case", ["drone runs", "drone is killed", "pid is reused", "machine is restarted"])
def test_the_session_of_a_program_ends_with_its_supervisor(cluster, case):
    """A worker of nginx overwrites its environment with its title. This one lacks only one variable."""
    script = "env -u HIVE_SUPERVISOR sh -c 'sleep 600 &'; echo ready; exec sleep 600"
    identity, mark = run(cluster, "--", "sh", "-c", script)
    await_(lambda: verb(cluster, "logs", identity).stdout == b"ready\n", "the worker is born, and its parent has ended")
    await_program(cluster, identity, mark, 2)
    process, directory = supervisor(cluster, identity)
    group, session = pathlib.Path(directory, "cgroup"), pathlib.Path(directory, "session")
    name = group.read_text(encoding="utf-8")
    group.write_text("as if the drone could make none", encoding="utf-8")
    other = {"pid is reused": r"(?<=autogroup-)\d+", "machine is restarted": r"[0-9a-f]{12}"}.get(case)
    try:
        if other:  # the task had another session with the same id
            session.write_text(re.sub(other, "0", session.read_text(encoding="utf-8")), encoding="utf-8")
        if case == "drone is killed":
            cluster.drones[0].kill()
        os.kill(process, signal.SIGKILL)
        if case == "drone is killed":
            cluster.drones[0].start()
        status = pathlib.Path(directory, "status")
        await_(lambda: '"lost"' in status.read_text(encoding="utf-8"), "it is lost")
        assert len(alive(mark)) == (1 if other else 0)
    finally:
        for pid in alive(mark):
            os.kill(pid, signal.SIGKILL)
        await_(lambda: not alive(mark), "nothing is left")
        remove_control_group(name)


def test_a_container_whose_supervisor_was_killed_is_removed_before_another_one_begins(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    engine = tmp_path / "engine"
    remove = f"touch {tmp_path}/called; until test -e {tmp_path}/go; do sleep 0.1; done"
    begin = 'until test "$1" = --cidfile; do shift; done; echo 1 > "$2"; exec sleep 600'
    engine.write_text(f"#!/bin/sh\ncase $1 in run) {begin};; rm) {remove};; esac\n")
    engine.chmod(0o755)
    drone = start_drone(cluster, "--allow", "container", "--engine", str(engine))
    cluster.await_drones()
    identity, _ = run(cluster, "--restart", "always", "--image", "box")
    cluster.await_task(identity, "running")
    os.kill(supervisor(cluster, identity)[0], signal.SIGKILL)
    await_((tmp_path / "called").exists, "the container is being removed")
    assert [task["id"] for task in drone.health()["tasks"]] == [identity]
    run_to_end(cluster)
    assert cluster.task(identity)["attempt"] == 1
    (tmp_path / "go").touch()
    await_(lambda: cluster.task(identity)["attempt"] == 2, "it runs again")


def test_a_container_that_outlives_the_daemon_of_its_engine_is_removed(start_cluster, tmp_path):
    """With "live-restore", a restart of docker's daemon only ends the clients. Another container takes the place."""
    cluster = start_cluster(queens=1)
    engine, down, asked, removed = (tmp_path / name for name in ("engine", "down", "asked", "removed"))
    engine.write_text(f"""#!/bin/sh
        case $1 in
        run) touch {down}; exit 125;;
        version) ! test -e {down} || {{ touch {asked}; exit 1; }};;
        rm) touch {removed};;
        esac""")
    engine.chmod(0o755)
    start_drone(cluster, "--allow", "container", "--engine", str(engine))
    cluster.await_drones()
    identity, _ = run(cluster, "--image", "box")
    await_(asked.exists, "its client has ended")
    assert cluster.task(identity)["state"] in ("assigned", "running")
    down.unlink()
    cluster.await_task(identity, "failed")
    assert removed.exists()


def test_a_drone_does_not_wait_for_a_container_engine_that_hangs(start_cluster, tmp_path):
    """After the machine was restarted, it removes the containers that ran."""
    cluster = start_cluster(queens=1)
    drone = start_drone(cluster)
    drone.kill()
    directory = os.path.join(cluster.directory, "data1", "tasks", "task-999.1")
    status = {"state": "running", "supervisor": 1, "started_at": 1, "exit_code": -1, "signal": 0}
    hang = f"touch {tmp_path}/called; until test -e {tmp_path}/go; do sleep 0.1; done"
    os.mkdir(directory)
    for name, content in {"claimed": None, "status": status, "removal": {"argv": ["sh", "-c", hang]}}.items():
        pathlib.Path(directory, name).write_text(json.dumps(content), encoding="utf-8")
    drone.start()
    cluster.await_drones()
    await_((tmp_path / "called").exists, "the container is being removed")
    cluster.await_task(run_to_end(cluster), "succeeded")
    (tmp_path / "go").touch()


@pytest.mark.parametrize("on_term", ["-", "''"], ids=["its client ends", "its client hangs"])
def test_a_cluster_is_not_well_while_a_container_cannot_be_killed(start_cluster, tmp_path, on_term):
    cluster, engine = start_cluster(queens=1), tmp_path / "engine"
    hang = f"touch {tmp_path}/$1; until test -e {tmp_path}/go; do sleep 0.1; done"
    engine.write_text(f"#!/bin/sh\ntrap {on_term} TERM\ncase $1 in run | rm) {hang};; esac\n")
    engine.chmod(0o755)
    start_drone(cluster, "--allow", "container", "--engine", str(engine))
    identity = verb(cluster, "run", "--image", "box", "--grace", "1s").stdout.decode().strip()

    def is_well():
        command = [HIVETOP, "--once", "--require-well", cluster.queens[0].address]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    await_(lambda: (tmp_path / "run").exists() and is_well(), "the engine's client runs")
    verb(cluster, "stop", identity)
    warning = f"unkillable: {identity} does not end".encode()
    await_(lambda: warning in verb(cluster, "status").stdout, "the drone warns", 15 + PATIENCE_S)
    assert not is_well()
    (tmp_path / "go").touch()
    cluster.await_task(identity, "stopped")
    await_(is_well, "the warning is gone")


def start_with_engine(start_cluster, path, on_run, *options):
    cluster = start_cluster(queens=1, queen_options=ATTENTIVE)
    path.write_text(f"#!/bin/sh\ncase $1 in run) {on_run};; esac\n")
    path.chmod(0o755)
    start_drone(cluster, "--allow", "container", "--engine", str(path), *options)
    return cluster


def test_a_container_that_exits_with_125_has_run_although_the_engine_removes_its_id(start_cluster, tmp_path):
    """As podman 5 does."""
    begin = 'until test "$1" = --cidfile; do shift; done; echo 1 > "$2"'
    end = f'until test -e {tmp_path}/go; do sleep 0.05; done; rm "$2"; exit 125'
    cluster = start_with_engine(start_cluster, tmp_path / "engine", f"{begin}; {end}")
    identity, _ = run(cluster, "--image", "box")
    cluster.await_task(identity, "running")
    (tmp_path / "go").touch()
    assert cluster.await_task(identity, "failed")["detail"] == "exit code 125"


def test_an_engine_gets_only_limits_that_docker_accepts(start_cluster, tmp_path):
    cluster = start_with_engine(start_cluster, tmp_path / "engine", 'echo "$@"', "--cpus", "2000")
    for cpus, memory, limits in [
        ("0.001", "4", "--cpus 0.01 --memory 6m"),
        ("0.5", "7", "--cpus 0.5 --memory 7m"),
        ("2000", "7", f"--cpus {os.cpu_count()} --memory 7m"),
    ]:
        assert limits in verb(cluster, "run", "-w", "--image", "box", "--cpus", cpus, "--memory", memory).stdout.decode()
