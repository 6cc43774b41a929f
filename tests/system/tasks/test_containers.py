"""Tasks that run in containers."""

import json
import os
import shutil
import signal
import subprocess
import time

import pytest
from cluster import HIVE, TOKEN, await_, hive
from containers import BUSYBOX, ENGINE_ARGS, import_image, needs_podman, open_engine
from processes import is_alive

pytestmark = needs_podman


@pytest.fixture(scope="module")
def engine():
    with open_engine() as command:
        import_image(command, "box", ("head", "tail", "sh", "echo", "env", "sleep", "cat", "pwd", "true"))
        yield command


def containers(engine):
    listed = subprocess.run([*engine.split(), "ps", "--all", "--quiet"], capture_output=True, check=True)
    return listed.stdout.split()


@pytest.fixture
def cluster(start_cluster, engine):
    made = start_cluster(queens=1)
    made.add_drone("--allow", "container", "--data-dir", f"{made.directory}/data", "--engine", engine,
                   f"--engine-args={ENGINE_ARGS}")  # fmt: skip
    made.await_drones()
    return made


def verb(cluster, name, *arguments):
    connect = f"--connect={cluster.queens[0].address}"
    return hive(name, connect, *arguments, environment={**os.environ, "HIVE_TOKEN": TOKEN})


def test_a_container_runs_like_a_program(cluster, engine, tmp_path):
    (tmp_path / "note").write_text("from the drone\n")
    script = "echo $A $PORT_http; pwd; cat /mnt/note; exit 3"
    result = verb(cluster, "run", "--wait", "--image", "box", "--env", "A=b c", "--port", "http", "--cwd", "/bin",
                  "--volume", f"{tmp_path}:/mnt:ro", "--", "sh", "-c", script)  # fmt: skip
    lines = result.stdout.decode().splitlines()
    assert (result.returncode, lines[1:]) == (3, ["/bin", "from the drone"]), result
    assert lines[0].startswith("b c ") and lines[0].split()[-1].isdigit()
    missing = verb(cluster, "run", "--wait", "--image", "no/such/image:1")
    assert missing.returncode == 125 and b"the engine could not start the container" in missing.stderr, missing
    killed = verb(cluster, "run", "--wait", "--image", "box", "--memory", "20", "--", "sh", "-c",
                  "head -c 60000000 /dev/zero | tail; exit $?")  # fmt: skip
    assert killed.returncode == 137 and b"perhaps because it was out of memory" in killed.stderr, killed
    assert containers(engine) == []


def test_a_container_can_have_input_or_a_terminal(cluster):
    command = [HIVE, "run", f"--connect={cluster.queens[0].address}", "--pipe", "--image", "box", "sh"]
    piped = subprocess.run(command, input=b"echo out; echo oops >&2", env={**os.environ, "HIVE_TOKEN": TOKEN},
                           capture_output=True, check=True)
    assert piped.stdout == b"out\n" and b"oops\n" in piped.stderr
    result = verb(cluster, "run", "--wait", "--tty", "--image", "box", "--", "sh", "-c", "test -t 1 && echo terminal")
    assert (result.returncode, result.stdout.split()) == (0, [b"terminal"])


@pytest.mark.parametrize("variable", ["A=x\r", "A=x\ny", "#B=1", " C=2"])
def test_a_variable_that_the_engine_would_change_is_refused(cluster, variable):
    result = verb(cluster, "run", "--wait", "--image", "box", "--env", variable, "--", "true")
    assert result.returncode and b'"env" of a container cannot' in result.stderr, result


def test_the_engine_keeps_no_copy_of_the_output_and_allows_no_swap(cluster, engine):
    identity = verb(cluster, "run", "--image", "box", "--memory", "20", "--grace", "0", "--", "sleep", "600").stdout.decode().strip()
    cluster.await_task(identity, "running")
    host = json.loads(subprocess.check_output([*engine.split(), "inspect", *containers(engine)]))[0]["HostConfig"]
    verb(cluster, "stop", identity)
    cluster.await_task(identity, "stopped")
    assert (host["LogConfig"]["Type"], host["MemorySwap"]) == ("none", host["Memory"])


def test_a_container_can_have_a_user_and_a_directory_instead_of_an_image(cluster, tmp_path):
    for folder in ("bin", "etc"):
        (tmp_path / "root" / folder).mkdir(parents=True)
    shutil.copy(BUSYBOX, tmp_path / "root" / "bin" / "busybox")
    result = verb(cluster, "run", "--wait", "--user", "65534:7", "--rootfs", str(tmp_path / "root"), "--", "/bin/busybox", "id")
    assert (result.returncode, result.stdout) == (0, b"uid=65534 gid=7 groups=7\n"), result


def test_a_directory_that_would_be_removed_is_not_mounted(cluster):
    """A relative one would be in the task's own directory. With a single path, the engine makes an empty one."""
    for volume in (".:/data", "./data:/data", "../data:/data", "/data"):
        result = verb(cluster, "run", "--wait", "--image", "box", "--volume", volume, "--",
                      "sh", "-c", "echo result > /data/result")  # fmt: skip
        assert result.returncode == 2 and b"full path" in result.stderr, result


def test_a_container_whose_image_is_being_pulled_does_not_run_yet(cluster, engine, tmp_path):
    """Otherwise an update would stop the old instances meanwhile."""
    slow, pulled = tmp_path / "engine", tmp_path / "pulled"
    slow.write_text(f"""#!/bin/sh
case "$*" in *" run "*) until [ -e {pulled} ]; do sleep 0.1; done ;; esac
exec "$@"
""")
    slow.chmod(0o755)
    cluster.add_drone("--allow", "container", "--data-dir", f"{cluster.directory}/slow", "--engine", f"{slow} {engine}",
                      f"--engine-args={ENGINE_ARGS}", "--label", "disk=slow")  # fmt: skip
    cluster.await_drones()
    for check in ([], ["--check", "true"]):
        pulled.unlink(missing_ok=True)
        identity = verb(cluster, "run", "--label", "disk=slow", "--image", "box", "--grace", "0", *check, "--", "sleep",
                        "600").stdout.decode().strip()  # fmt: skip
        cluster.await_task(identity, "assigned")
        time.sleep(1)
        task = cluster.task(identity)
        assert task["state"] == "assigned"
        assert check or "image is being pulled" in task["waiting_for"]
        pulled.touch()
        cluster.await_task(identity, "running")
        assert verb(cluster, "stop", identity).returncode == 0
        cluster.await_task(identity, "stopped")


def test_a_stopped_container_is_removed(cluster, engine):
    identity = verb(cluster, "run", "--image", "box", "--grace", "200ms", "--", "sleep", "600").stdout.decode().strip()
    cluster.await_task(identity, "running")
    await_(lambda: containers(engine), "the container is there")
    assert verb(cluster, "stop", identity).returncode == 0  # sleep is process 1 there, and ignores SIGTERM
    cluster.await_task(identity, "stopped")
    assert containers(engine) == []


def test_the_container_of_a_killed_supervisor_is_gone_when_its_task_is_lost(cluster, engine):
    identity = verb(cluster, "run", "--image", "box", "--", "sleep", "600").stdout.decode().strip()
    cluster.await_task(identity, "running")
    await_(lambda: containers(engine), "the container is there")
    with open(f"{cluster.directory}/data/tasks/{identity}.1/status", encoding="utf-8") as status:
        os.kill(json.load(status)["supervisor"], signal.SIGKILL)
    cluster.await_task(identity, "lost")
    assert containers(engine) == []


def test_what_the_engine_starts_for_all_containers_outlives_the_first_one(cluster, engine, tmp_path):
    """Such as the name server of a network."""
    wrapper, server = tmp_path / "engine", tmp_path / "server"
    wrapper.write_text(f"""#!/bin/sh
case "$*" in *" run "*) setsid sleep 60 >/dev/null 2>&1 & echo $! > {server} ;; esac
exec "$@"
""")
    wrapper.chmod(0o755)
    cluster.add_drone("--allow", "container", "--data-dir", f"{cluster.directory}/other", "--engine", f"{wrapper} {engine}",
                      f"--engine-args={ENGINE_ARGS}", "--label", "a=b")  # fmt: skip
    result = verb(cluster, "run", "--wait", "--label", "a=b", "--grace", "0", "--image", "box", "--", "true")
    assert result.returncode == 0 and is_alive(int(server.read_text()))
    os.kill(int(server.read_text()), signal.SIGKILL)


def test_a_container_that_is_stopped_before_its_start_is_removed(cluster, engine, tmp_path):
    """If podman gets SIGTERM then, it leaves the container, and exits with 0."""
    wrapper, created = tmp_path / "engine", tmp_path / "created"
    wrapper.write_text(f"""#!/bin/bash
[[ "$*" = *" run "* ]] || exec "$@"
trap 'exit 0' TERM
for word; do [ "$word" = run ] && words+=(create) || words+=("$word"); done
"${{words[@]}}" && touch {created}
while :; do sleep 0.1; done
""")
    wrapper.chmod(0o755)
    cluster.add_drone("--allow", "container", "--data-dir", f"{cluster.directory}/other", "--engine", f"{wrapper} {engine}",
                      f"--engine-args={ENGINE_ARGS}", "--label", "a=b")  # fmt: skip
    identity = verb(cluster, "run", "--label", "a=b", "--image", "box", "--", "true").stdout.decode().strip()
    await_(created.exists, "the container is there")
    assert verb(cluster, "stop", "--wait", identity).returncode == 0
    assert containers(engine) == []


def test_a_check_that_hangs_does_not_delay_the_end_of_a_container(cluster, tmp_path):
    script = "trap 'exit 0' TERM; echo ready; while :; do sleep 0.1; done"
    started = verb(cluster, "run", "--image", "box", "--grace", "1h", "--check", f"touch {tmp_path}/checks; sleep 600", "--",
                   "sh", "-c", script)  # fmt: skip
    identity = started.stdout.decode().strip()
    await_(lambda: (tmp_path / "checks").exists() and verb(cluster, "logs", identity).stdout, "the check hangs")
    verb(cluster, "stop", identity)
    cluster.await_task(identity, "stopped")


def test_daemons_of_a_check_end_with_the_container(cluster, tmp_path):
    check = f"setsid sleep 600 >/dev/null 2>&1 & echo $! > {tmp_path}/daemon; sleep 0.2; mv {tmp_path}/daemon {tmp_path}/pid"
    identity = verb(cluster, "run", "--image", "box", "--grace", "0", "--check", check, "--", "sleep", "600").stdout.decode().strip()
    cluster.await_task(identity, "running")
    daemon = int((tmp_path / "pid").read_text())
    assert verb(cluster, "stop", "--wait", identity).returncode == 0
    await_(lambda: not is_alive(daemon), "it is killed")


def test_an_engine_with_a_relative_path_is_reported(start_cluster):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "container", "--data-dir", f"{cluster.directory}/data", "--engine",
                              os.path.relpath(shutil.which("true")))  # fmt: skip
    await_(lambda: "absolute path" in drone.log_text(), "it is refused")


def test_a_drone_without_an_engine_reports_it(start_cluster):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "container", "--data-dir", f"{cluster.directory}/data", "--engine", "/nowhere")
    cluster.await_drones()
    allow = await_(lambda: "version" in drone.health()["allow"]["container_problem"] and drone.health()["allow"], "it has looked")
    assert (allow["exec"], allow["container"]) == (False, False)
    assert "/nowhere version" in allow["container_problem"]
    identity = verb(cluster, "run", "--image", "box").stdout.decode().strip()
    await_(lambda: "--allow container" in cluster.task(identity)["waiting_for"], "the task says what it waits for")
    await_(lambda: b"no-containers: " in verb(cluster, "drones").stdout, "the list of drones has a note")


@pytest.mark.parametrize("name", ["USR1", "TERM"])
def test_a_container_is_stopped_with_the_signal_of_its_image(cluster, engine, name):
    import_image(engine, name.lower(), ("sh", "sleep"), options=["--change", f"STOPSIGNAL=SIG{name}"])
    script = 'for name in USR1 TERM; do trap "echo $name; exit" $name; done; echo ready; while :; do sleep 0.1; done'
    verb(cluster, "run", "--name", "server", "--image", name.lower(), "--grace", "1h", "--", "sh", "-c", script)
    await_(lambda: verb(cluster, "logs", "server").stdout, "it handles the signals")
    assert verb(cluster, "stop", "--wait", "server").returncode == 0
    assert verb(cluster, "logs", "server").stdout.decode().split() == ["ready", name]
    assert containers(engine) == []


def test_a_container_keeps_its_data_whatever_its_user(cluster, engine):
    script = 'echo run >> "$0/log"; echo "${HIVE_DATA}" $(cat "$FILE"); exec sleep 600'
    verb(cluster, "run", "--name", "db", "--data", "--replicas", "1", "--image", "box", "--user", "65534", "--grace", "0",
         "--env", "FILE=$HIVE_DATA/log", "--", "sh", "-c", script, "$HIVE_DATA")  # fmt: skip
    await_(lambda: verb(cluster, "logs", "db").stdout == b"/hive-data run\n", "it has written")
    verb(cluster, "restart", "db")
    await_(lambda: verb(cluster, "logs", "db").stdout == b"/hive-data run run\n", "the next one has the file")
    await_(lambda: cluster.request("GET", "/tasks?state=running").json()["tasks"], "the leader knows that it runs")
    assert verb(cluster, "exec", "db", "--", "sh", "-c", "echo $HIVE_DATA").stdout == b"/hive-data\n"
    other = cluster.add_drone("--allow", "container", "--data-dir", f"{cluster.directory}/other", "--engine", engine,
                              f"--engine-args={ENGINE_ARGS}")  # fmt: skip
    cluster.await_drones(other)
    moved = verb(cluster, "data", "move", "db.1", other.address, "--timeout=60s")
    if os.geteuid() == 0:
        assert moved.returncode == 0, moved
    await_(lambda: verb(cluster, "logs", "db").stdout == b"/hive-data run run run\n", "it has the file after a move")


def test_a_drone_restarts_a_container_while_the_queens_are_down(cluster, tmp_path):
    script = "echo run >> /mnt/log; until test -e /mnt/go; do sleep 0.1; done; exit 1"
    started = verb(cluster, "run", "--restart", "on-failure", "--image", "box", "--grace", "0",
                   "--volume", f"{tmp_path}:/mnt", "--", "sh", "-c", script)  # fmt: skip
    cluster.await_task(started.stdout.decode().strip(), "running")
    cluster.queens[0].kill()
    (tmp_path / "go").touch()
    await_(lambda: (tmp_path / "log").read_text().count("run") > 1, "it has run again")


def test_a_container_takes_commands_a_port_in_a_variable_and_a_stop_signal(cluster):
    script = "trap 'echo got USR1; exit' USR1; echo ready; while :; do sleep 0.1; done"
    options = ["--image=box", "--cwd=/bin", "--env=PORT=$PORT_http", "--stop-signal=usr1", "--env=TEXT=$PORT_http",
               "--env-without-ports=TEXT"]
    task = verb(cluster, "run", *options, "sh", "-c", script).stdout.decode().strip()
    port = cluster.await_task(task, "running")["ports"]["http"]
    await_(lambda: verb(cluster, "logs", task).stdout, "it is ready")
    result = hive("exec", f"--connect={cluster.queens[0].address}", task, "sh", "-c", "pwd; echo $PORT $TEXT; cat; exit 3",
                  environment=cluster.environment, stdin=b"input")
    assert (result.returncode, result.stdout.decode()) == (3, f"/bin\n{port} $PORT_http\ninput"), result
    assert verb(cluster, "exec", "--tty", task, "sh", "-c", "test -t 0 && exit 4").returncode == 4
    keys = hive("exec", f"--connect={cluster.queens[0].address}", task, "head", "-c3", environment=cluster.environment,
                stdin=b"\x10\x11\x10")
    assert keys.stdout == b"\x10\x11\x10", "the engine does not take Ctrl-P and Ctrl-Q for itself"
    verb(cluster, "stop", "--wait", task)
    assert verb(cluster, "logs", task).stdout == b"ready\ngot USR1\n"
