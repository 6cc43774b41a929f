"""Drones that are short of disk space or descriptors, and the limits of programs."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import resource
import shutil
import signal
import subprocess

import pytest
from cluster import PATIENCE_S, SLOWNESS, await_
from hosts import as_process_1
from programs import (
    IMPATIENT,
    alive,
    await_program,
    instances_of,
    remove_control_group,
    restart_as_process_1,
    run,
    run_to_end,
    start_drone,
    supervisor,
    verb,
)


def test_a_drone_with_more_programs_than_half_of_its_descriptors_notices_their_end(cluster):
    """It watched two descriptors for each, also if one was closed, and poll() takes no more than there may be."""
    [drone] = cluster.drones
    drone.kill()
    drone.descriptors = 100
    drone.arguments += ["--capacity", "100"]
    drone.start()
    for _ in range(55):  # one by one, so that the queen needs only one connection
        identity, _ = run(cluster, "sleep", "600")
        cluster.await_task(identity, "running")
    assert verb(cluster, "stop", identity).returncode == 0
    cluster.await_task(identity, "stopped")


def test_a_drone_that_cannot_begin_tasks_gives_them_to_others(cluster):
    """As with a disk that hangs. Here, nobody reads what it prints."""
    reading, writing = os.pipe()
    os.set_blocking(writing, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(writing, bytes(4096))
    os.set_blocking(writing, True)
    stuck = cluster.drones[0]
    stuck.wrapper = ["sh", "-c", f'exec "$@" > /proc/{os.getpid()}/fd/{writing}', "sh"]
    stuck.restart()
    await_(lambda: stuck.health()["queen"], "it has registered again")
    cluster.await_drones()  # a suspect drone would get none of the programs
    cluster.await_task(cluster.submit("a text that is never printed"), "assigned")
    identities = [run(cluster, "true")[0] for _ in range(3)]
    start_drone(cluster)
    for identity in identities:
        cluster.await_task(identity, "succeeded")
    await_(lambda: b"stalled: " in verb(cluster, "drones").stdout, "the list of drones has a note")
    os.close(reading)


def test_a_drone_that_cannot_start_programs_does_not_fail_them(cluster):
    """As with a full or read-only disk. It has no tasks, so it would get every new one."""
    limit = ["prlimit", f"--pid={cluster.drones[0].process.pid}"]
    subprocess.run([*limit, "--fsize=0:"], check=True)
    identity, _ = run(cluster, "true")
    await_(lambda: "its log says why" in (cluster.task(identity).get("waiting_for") or ""), "it waits for a drone")
    await_(lambda: [event["state"] for event in cluster.task(identity)["events"]].count("pending") > 1, "it was refused again")
    assert cluster.queens[0].log_text().count("drone does not accept tasks") == 1
    start_drone(cluster)
    cluster.await_drones()
    cluster.await_task(identity)
    for _ in range(5):
        assert verb(cluster, "run", "--wait", "true").returncode == 0
    subprocess.run([*limit, "--fsize=unlimited:"], check=True)
    await_(lambda: cluster.task(run_to_end(cluster))["drone"] == cluster.drones[0].address, "the first one has recovered")


def test_a_program_does_not_begin_if_its_status_cannot_be_written(cluster):
    """A later drone could neither find it nor stop it. The other files of the task are smaller."""
    limit = ["prlimit", f"--pid={cluster.drones[0].process.pid}"]
    subprocess.run([*limit, "--fsize=110:"], check=True)
    identity, mark = run(cluster, "sleep", "600")
    await_(lambda: [event["state"] for event in cluster.task(identity)["events"]].count("pending"), "it was refused")
    assert not alive(mark)
    subprocess.run([*limit, "--fsize=unlimited:"], check=True)
    await_program(cluster, identity, mark)


def test_run_waits_without_an_error_while_the_drone_refuses_the_task(cluster):
    """There is no output yet that could be read."""
    limit = ["prlimit", f"--pid={cluster.drones[0].process.pid}"]
    subprocess.run([*limit, "--fsize=1:"], check=True)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(verb, cluster, "run", "--wait", "--name", "refused", "echo", "hello")
        await_(lambda: verb(cluster, "tasks", "refused").stdout.count(b"did not accept it") >= 2, "it was refused twice")
        subprocess.run([*limit, "--fsize=unlimited:"], check=True)
    result = waiting.result()
    assert (result.returncode, result.stdout) == (0, b"hello\n") and b"cannot read" not in result.stderr


def test_the_end_of_a_program_is_reported_while_the_disk_is_full(start_cluster, mount_disk, tmp_path):
    """Otherwise a dead instance of a service would not be replaced."""
    disk = mount_disk(tmp_path / "disk", "size=1m,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk))
    identity, mark = run(cluster, "sleep", "600")
    [program] = await_program(cluster, identity, mark)
    with pytest.raises(OSError):
        (disk / "filler").write_bytes(bytes(2 << 20))
    os.kill(program, signal.SIGKILL)
    assert cluster.await_task(identity, "failed")["signal"] == signal.SIGKILL


def test_the_files_of_many_short_programs_do_not_fill_a_small_disk(start_cluster, mount_disk, tmp_path):
    disk = mount_disk(tmp_path / "disk", "size=1m,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk), "--capacity", "2")
    for _ in range(60):
        assert verb(cluster, "run", "--wait", "--", "echo", "hello").returncode == 0
    assert shutil.disk_usage(disk).free > 256 * 1024


def test_the_files_of_old_programs_do_not_use_up_the_inodes(start_cluster, mount_disk, tmp_path):
    disk = mount_disk(tmp_path / "disk", "size=100m,nr_inodes=100,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk), "--capacity", "2")
    for _ in range(25):
        assert verb(cluster, "run", "--wait", "--", "true").returncode == 0


@pytest.mark.parametrize("free", [0, 4, 6, 7, 8, 15, 16])
def test_a_program_runs_or_waits_however_few_inodes_are_left(start_cluster, mount_disk, tmp_path, free):
    disk = mount_disk(tmp_path / "disk", "size=100m,nr_inodes=50,mode=700")
    cluster = start_cluster(queens=1, queen_options=[*IMPATIENT, "--drone-lost", f"{3 * SLOWNESS}s"])
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk))
    cluster.await_drones()
    earlier, _ = run(cluster, "echo", "earlier")
    cluster.await_task(earlier)
    await_(lambda: not (disk / "tasks" / f"{earlier}.1" / "work").exists(), "its directory is removed")
    fillers = [disk / f"filler-{number}" for number in range(os.statvfs(disk).f_favail - free)]
    for filler in fillers:
        filler.touch()
    identity, _ = run(cluster, "echo", "hello")
    await_(lambda: {event["state"] for event in cluster.task(identity)["events"]} & {"pending", "succeeded", "failed", "lost"},
           "the drone has tried it")  # fmt: skip
    for filler in fillers:
        filler.unlink()
    cluster.await_task(identity, "succeeded")
    assert verb(cluster, "logs", identity).stdout == b"hello\n"
    assert verb(cluster, "logs", earlier).stdout == b"earlier\n"


def test_a_drone_whose_last_outputs_fill_its_disk_recovers(start_cluster, mount_disk, tmp_path):
    disk = mount_disk(tmp_path / "disk", "size=1m,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk))
    identity, _ = run(cluster, "head", "-c", "700000", "/dev/zero")
    cluster.await_task(identity)
    with pytest.raises(OSError):
        (disk / "filler").write_bytes(bytes(1 << 20))
    cluster.await_task(run(cluster, "true")[0], "succeeded")
    assert b"700000 bytes are missing" in verb(cluster, "logs", identity).stderr
    assert (disk / "tasks" / f"{identity}.1" / "status").exists(), "the leader may not have had it"


def test_old_outputs_do_not_fill_a_small_disk(start_cluster, mount_disk, tmp_path):
    disk = mount_disk(tmp_path / "disk", "size=8m,mode=700")
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec", "--data-dir", str(disk), "--capacity", "2")
    for _ in range(12):
        assert verb(cluster, "run", "--wait", "--", "head", "-c", "1000000", "/dev/zero").returncode == 0
    with pytest.raises(OSError):
        (disk / "filler").write_bytes(bytes(8 << 20))
    assert verb(cluster, "run", "--wait", "--", "true").returncode == 0


def test_a_restarted_drone_deletes_outputs_in_the_order_of_their_ends(start_cluster, mount_disk, tmp_path):
    """A long program has the lowest id, but may have the newest result."""
    disk = mount_disk(tmp_path / "disk", "size=8m,mode=700")
    cluster = start_cluster(queens=1, queen_options=["--drone-lost", "60s"])
    drone = cluster.add_drone("--allow", "exec", "--data-dir", str(disk), "--capacity", "2")

    def write_a_megabyte():
        identity, _ = run(cluster, "--", "head", "-c", "1000000", "/dev/zero")
        cluster.await_task(identity)
        return identity

    long, _ = run(cluster, "--", "sh", "-c", f"until [ -e {tmp_path}/go ]; do sleep 0.1; done; echo result")
    short = [write_a_megabyte() for _ in range(3)]
    (tmp_path / "go").touch()
    cluster.await_task(long)
    drone.restart()
    while verb(cluster, "logs", short[0]).returncode == 0 or len(short) == 3:
        short.append(write_a_megabyte())
        assert len(short) < 8
    assert verb(cluster, "logs", long).stdout == b"result\n"


def test_the_end_of_a_program_is_reported_once_there_is_room_for_it(cluster):
    identity, mark = run(cluster, "sleep", "600")
    [program] = await_program(cluster, identity, mark)
    process, directory = supervisor(cluster, identity)
    limit = ["prlimit", f"--pid={process}"]
    subprocess.run([*limit, "--fsize=10:"], check=True)  # like a quota
    os.kill(program, signal.SIGKILL)
    await_(lambda: os.path.exists(os.path.join(directory, "status.new")), "the supervisor has tried to write it")
    subprocess.run([*limit, "--fsize=unlimited:"], check=True)
    assert cluster.await_task(identity, "failed")["signal"] == signal.SIGKILL


@pytest.fixture
def control_group():
    """A cgroup for a drone, if this process may make one; else None."""
    root = "/sys/fs/cgroup"
    path = f"{root}/hive-test-{os.getpid()}"
    try:
        with open(f"{root}/cgroup.subtree_control", encoding="utf-8") as file:
            has_limits = {"cpu", "memory"} <= set(file.read().split())
        if has_limits:
            os.mkdir(path)
    except OSError:
        has_limits = False
    yield path if has_limits else None
    if has_limits:
        remove_control_group(f"{path}/hive")
        remove_control_group(path)


def running_detail(cluster, identity):
    return next(event["detail"] for event in cluster.task(identity)["events"] if event["state"] == "running")


def make_control_group(name):
    """It may lack controllers."""
    with open("/proc/mounts", encoding="utf-8") as mounts:
        roots = [line.split()[1] for line in mounts if line.split()[2] == "cgroup2"]
    group = f"{roots[0] if roots else '/nowhere'}/hive-{name}-{os.getpid()}"
    try:
        os.mkdir(group)
    except OSError as error:
        pytest.skip(f"no control groups here: {error}")
    return group


def test_a_drone_that_is_process_1_leaves_the_group_of_its_container(cluster):
    """The kernel allows no processes in a group that limits its subgroups."""
    as_process_1()
    group, drone = make_control_group("container"), cluster.drones[0]
    enter = ["sh", "-c", 'echo 0 > "$0/cgroup.procs"; exec "$@"', group]
    as_root = ["sh", "-c", 'umount "$0" && mount -t cgroup2 none "$0" && exec "$@"', os.path.dirname(group)]
    first = restart_as_process_1(drone, *enter, "unshare", "--cgroup", *as_root)
    run_to_end(cluster)
    left = pathlib.Path(group, "cgroup.procs").read_text(encoding="utf-8")
    os.kill(first, signal.SIGTERM)
    drone.process.wait(PATIENCE_S)
    remove_control_group(f"{group}/hive")
    remove_control_group(group)
    assert left == ""


@pytest.mark.parametrize(("version", "reason"), [
    ("systemd 252 (252.38-1~deb12u1)", "systemd 252 is older than 254"),
    ("systemd 254 (254.1-1)", "unit does not have DelegateSubgroup=hive"),
    ("", "needs systemd 254 or newer, and DelegateSubgroup=hive"),
])  # fmt: skip
def test_a_drone_makes_no_groups_in_which_systemd_could_not_restart_it(cluster, tmp_path, version, reason):
    """The kernel allows no processes in a group that limits its subgroups."""
    (tmp_path / "systemctl").write_text(f"#!/bin/sh\necho '{version}'\n")
    (tmp_path / "systemctl").chmod(0o755)
    group, drone = make_control_group("unit"), cluster.drones[0]
    drone.control_group, drone.wrapper = group, ["sh", "-c", 'PATH=$0:$PATH SYSTEMD_EXEC_PID=$$ exec "$@"', str(tmp_path)]
    drone.restart()
    identity, mark = run(cluster, "--memory", "50", "--", "sleep", "600")
    [pid] = await_program(cluster, identity, mark)
    for process in (pid, drone.process.pid):
        with open(f"/proc/{process}/cgroup", encoding="utf-8") as file:
            assert file.read().partition("0::")[2].strip().endswith(os.path.basename(group))
    assert reason in running_detail(cluster, identity)
    assert drone.terminate() == 0
    remove_control_group(group)


def test_a_program_is_limited_to_what_it_reserves_or_its_task_says_that_it_is_not(control_group, cluster):
    cluster.drones[0].control_group = control_group
    cluster.drones[0].restart()
    identity, mark = run(cluster, "--cpus", "0.5", "--memory", "50", "--", "sleep", "600")
    pids = await_program(cluster, identity, mark)
    detail = running_detail(cluster, identity)
    if detail:
        assert "not limited to the CPUs and memory" in detail
        assert detail in verb(cluster, "tasks", identity).stdout.decode()
        pytest.skip(detail)
    with open(f"/proc/{pids[0]}/cgroup", encoding="utf-8") as file:
        group = "/sys/fs/cgroup" + file.read().partition("0::")[2].strip()
    limits = []
    for name in ("memory.max", "cpu.max"):
        with open(f"{group}/{name}", encoding="utf-8") as file:
            limits.append(file.read().strip())
    assert limits == [str(50 * 1024 * 1024), "50000 100000"]
    assert verb(cluster, "stop", identity).returncode == 0
    cluster.await_task(identity, "stopped")
    assert not os.path.exists(group)
    # 'tail' keeps the last line, which has 200 MB.
    result = verb(cluster, "run", "--wait", "--memory", "50", "--", "sh", "-c", "head -c 200000000 /dev/zero | tail; true")
    assert result.returncode == 137 and b"out of memory" in result.stderr, result


def test_a_drone_and_a_queen_work_on_a_file_system_that_reports_no_size(start_cluster, tmp_path):
    ram = tmp_path / "ram"
    ram.mkdir()
    if subprocess.run(["mount", "-t", "ramfs", "none", ram], capture_output=True, check=False).returncode:
        pytest.skip("cannot mount a disk here")
    try:
        cluster = start_cluster(queens=1, queen_options=["--data-dir", str(ram / "queen")])
        drone = cluster.add_drone("--allow", "exec", "--data-dir", str(ram / "drone"))
        cluster.await_drones()
        assert verb(cluster, "run", "--wait", "--", "echo", "a").stdout == b"a\n"
        assert not drone.health().get("warnings") and not cluster.queens[0].health()["warnings"]
        assert cluster.stop()
    finally:
        subprocess.run(["umount", "--lazy", ram], check=True)


def test_a_drone_without_descriptors_does_not_report_a_program_as_lost(cluster, tmp_path):
    identity, mark = run(cluster, "sh", "-c", f"until [ -e {tmp_path}/go ]; do sleep 0.05; done")
    await_program(cluster, identity, mark)
    process = supervisor(cluster, identity)[0]
    with without_descriptors(cluster.drones[0]):
        (tmp_path / "go").touch()
        await_(lambda: not os.path.exists(f"/proc/{process}"), "the drone has noticed the end")
    assert verb(cluster, "tasks", "--wait", identity).returncode == 0


@contextlib.contextmanager
def without_descriptors(node):
    limits = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (4, limits[1]))
    yield
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limits)


def test_a_drone_without_descriptors_reports_a_start_later(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec", "--data-dir", f"{tmp_path}/data")
    identity, _ = run(cluster, "--check", f"test -e {tmp_path}/go", "--", "sleep", "600")
    await_(lambda: cluster.task(identity)["started"], "the drone watches the program")
    pipes = await_(lambda: count_pipes(drone), "no descriptor is closed while they are counted")
    with without_descriptors(drone):
        (tmp_path / "go").touch()
        await_(lambda: count_pipes(drone) < pipes, "the drone has noticed that it is healthy")
    cluster.await_task(identity, "running")


def count_pipes(node):
    directory = f"/proc/{node.process.pid}/fd"
    return sum(os.path.realpath(f"{directory}/{name}").count("pipe:") for name in os.listdir(directory))


def test_a_drone_that_is_stopped_without_descriptors_ends_its_programs_later(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec", "--data-dir", f"{tmp_path}/data")
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    with without_descriptors(drone):
        drone.process.terminate()
        await_(lambda: "stopping" in drone.log_text(), "it has the signal")
        log = drone.log_text()
        drone.process.send_signal(signal.SIGUSR1)  # is logged only after the first attempt to end them
        await_(lambda: "level" in drone.log_text()[len(log):], "it has tried")
    assert drone.process.wait(PATIENCE_S) == 0 and not alive(mark)


def test_a_drone_without_descriptors_for_the_programs_that_it_finds_does_not_start(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec", "--capacity", "40", "--data-dir", f"{tmp_path}/data")
    service, _ = run(cluster, "--replicas", "40", "--", "sleep", "600")
    running = await_(lambda: len(tasks := instances_of(cluster, service)) == 40 and tasks, "all run")
    drone.kill()
    drone.descriptors = 48
    drone.start()
    assert drone.process.wait(PATIENCE_S) == 1 and "cannot take over the programs" in drone.log_text()
    for task in running:
        assert json.loads((tmp_path / f"data/tasks/{task['id']}.1/status").read_text())["state"] == "running"
    drone.descriptors = None
    drone.start()
    await_(lambda: drone.health()["running"] == 40, "it has taken them over")
