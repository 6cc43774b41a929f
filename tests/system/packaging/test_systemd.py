"""Nodes as services of systemd, whose side of the notification socket is played here, and the units in share/systemd."""

import json
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import pytest
from cluster import HIVE, PATIENCE_S, ROOT, SLOWNESS, await_, free_port
from hosts import Network, as_process_1, needs_hosts
from needs import need

UNITS = os.path.join(ROOT, "share", "systemd")
WATCHDOG_MS = 100 * SLOWNESS


class Manager:
    """Receives what one node reports. The socket holds only ten messages, so a watchdog soon displaces all others."""

    def __init__(self, node, path, has_watchdog=False):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind("\0" + path[1:] if path[0] == "@" else path)
        self.socket.settimeout(PATIENCE_S)
        node.environment = {**node.environment, "NOTIFY_SOCKET": path}
        if has_watchdog:
            node.environment["WATCHDOG_USEC"] = str(1000 * WATCHDOG_MS)
        self.lines = []
        self.next = 0

    def await_line(self, *starts):
        """Returns the next line that begins with one of these."""
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            while self.next < len(self.lines):
                self.next += 1
                if self.lines[self.next - 1].startswith(starts):
                    return self.lines[self.next - 1]
            self.lines += self.socket.recv(4096).decode().splitlines()
        raise AssertionError(f"waited in vain for {starts}: {self.lines}")


@pytest.fixture
def watched(start_cluster, tmp_path):
    """Three queens that are not started, and the manager of the first one."""
    cluster = start_cluster(queens=3)
    cluster.stop()
    for queen in cluster.queens:
        shutil.rmtree(queen.arguments[queen.arguments.index("--data-dir") + 1], ignore_errors=True)
    manager = Manager(cluster.queens[0], str(tmp_path / "notify"))
    with manager.socket:
        yield cluster, manager


def test_the_first_queen_of_a_cluster_is_ready_without_the_others(watched):
    cluster, manager = watched
    first = cluster.queens[0]
    first.start()
    manager.await_line("READY=1")
    manager.await_line("RESTART_RESET=1")
    assert first.health()["status"] == "NOT_READY"
    manager.await_line("STATUS=not ready: ")


def test_a_queen_is_ready_once_it_has_a_leader(watched):
    cluster, manager = watched
    first = cluster.queens[0]
    for queen in cluster.queens:
        queen.start()
    cluster.await_leader()
    first.terminate()
    manager.await_line("STOPPING=1")
    first.start()
    manager.await_line("READY=1")
    assert first.health()["status"] == "READY"
    manager.await_line("STATUS=follows", "STATUS=leader")


def test_a_queen_without_a_majority_does_not_wait_for_ever(watched):
    """As when all machines are switched on again, one after the other."""
    cluster, manager = watched
    for queen in cluster.queens:
        queen.start()
    cluster.await_leader()
    manager.await_line("READY=1")
    cluster.stop()
    manager.await_line("STOPPING=1")
    cluster.queens[0].start()
    manager.await_line("READY=1")
    assert any(line.startswith("STATUS=not ready") for line in manager.lines), manager.lines
    cluster.queens[1].start()
    manager.await_line("STATUS=follows", "STATUS=leader")


def test_another_node_adds_no_lines_to_a_report(tmp_path):
    """A line such as WATCHDOG_USEC=1 would make systemd end the queen."""

    class Impostor(BaseHTTPRequestHandler):
        def do_POST(self):
            body = json.dumps({"detail": "busy\nWATCHDOG_USEC=1"}).encode()
            self.send_response(503)
            self.send_header("Content-Type", "application/problem+json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_POST

        def log_message(self, *arguments):
            pass

    joining = SimpleNamespace(environment={**os.environ, "XDG_STATE_HOME": str(tmp_path)})
    manager = Manager(joining, str(tmp_path / "notify"))
    with manager.socket, ThreadingHTTPServer(("127.0.0.1", 0), Impostor) as impostor:
        threading.Thread(target=impostor.serve_forever, daemon=True).start()
        words = [HIVE, "--queen", "--port", str(free_port()), "--join", f"127.0.0.1:{impostor.server_port}"]
        queen = subprocess.Popen(words, env=joining.environment, stderr=subprocess.DEVNULL)
        try:
            await_(lambda: "busy" in manager.await_line("STATUS="), "it reports the answer")
            assert not [line for line in manager.lines if line.startswith("WATCHDOG_USEC")]
        finally:
            queen.kill()
            queen.wait()
            impostor.shutdown()


def test_the_watchdog_also_works_for_process_1_of_a_container(start_cluster, tmp_path):
    [queen] = start_cluster(queens=1).queens
    queen.wrapper = [*as_process_1(), "env", "WATCHDOG_PID=1"]
    queen.kill()
    manager = Manager(queen, f"@{tmp_path}", has_watchdog=True)
    queen.start()
    with manager.socket:
        assert manager.await_line("WATCHDOG=1")
    queen.kill()


def test_the_watchdog_hears_of_the_event_loop(start_cluster, tmp_path):
    """Also of a drone, and at an address that is no file."""
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone()
    drone.kill()
    manager = Manager(drone, f"@{tmp_path}", has_watchdog=True)
    drone.start()
    manager.await_line("READY=1")
    for _ in range(3):
        manager.await_line("WATCHDOG=1")
    drone.pause()
    manager.socket.settimeout(0)
    with pytest.raises(BlockingIOError):
        while True:
            manager.socket.recv(4096)
    manager.socket.settimeout(5 * WATCHDOG_MS / 1000)
    with pytest.raises(TimeoutError):
        manager.socket.recv(4096)
    manager.socket.close()


def test_programs_of_a_node_do_not_report_for_it(start_cluster, tmp_path):
    cluster = start_cluster(queens=1, queen_options=["--state-machine", f"sh -c 'env > {tmp_path}/seen; exec cat'"])
    queen = cluster.queens[0]
    queen.kill()
    (tmp_path / "seen").unlink(missing_ok=True)
    with Manager(queen, str(tmp_path / "notify"), has_watchdog=True).socket:
        queen.start()
        seen = await_(lambda: (tmp_path / "seen").read_text(), "the program has started")
    assert "PATH=" in seen and "NOTIFY_SOCKET" not in seen and "WATCHDOG" not in seen


# ---- the units ----


def settings(name, start="", is_first=False):
    """{name: value} of the lines that begin so, in a unit or in the file with variables. A name can occur again: the last value,
    or the first one, counts."""
    with open(os.path.join(UNITS, name), encoding="utf-8") as file:
        lines = [line.removeprefix(start).strip() for line in file if line.startswith(start)]
    pairs = [line.split("=", 1) for line in lines if "=" in line and line[0] != "#"]
    return dict(reversed(pairs) if is_first else pairs)


def start_unit(unit, options, changes, host=None, state=None):
    """Runs the command line of a unit, with other addresses and files, and perhaps on another host."""
    command = settings(unit)["ExecStart"]
    for name, value in options.items():
        command = command.replace(f"${name}", value)
    for old, new in changes.items():
        command = command.replace(old, str(new))
    assert "$" not in command
    environment = {name: value for name, value in os.environ.items() if name != "HIVE_TOKEN"}
    if state:
        environment["XDG_STATE_HOME"] = str(state)
    return subprocess.Popen([*(host.enter if host else []), HIVE, *shlex.split(command)[1:]], env=environment)


def state_of(directory):
    """The environment for `hive` on a machine that has joined a cluster."""
    environment = {name: value for name, value in os.environ.items() if name != "HIVE_TLS_CA"}
    return {**environment, "XDG_STATE_HOME": str(directory)}


def await_ready_and_stop(processes, *options, state=None):
    environment = state_of(state) if state else None
    command = [HIVE, "wait", "--timeout", f"{PATIENCE_S}s", *options]
    assert subprocess.run(command, env=environment, check=False).returncode == 0
    for process in processes:
        process.send_signal(signal.SIGTERM)
    assert [process.wait(PATIENCE_S) for process in processes] == [0] * len(processes)


def test_the_units_start_a_cluster_on_one_machine(tmp_path):
    """With the configuration that is installed, but for the ports, which may be taken."""
    address = f"127.0.0.1:{free_port()}"
    changes = {"/var/lib/hive": tmp_path, "127.0.0.1:8080": address}
    queen = {"hive --queen": f"hive --queen --listen {address}"}
    drone = {"hive --data-dir": "hive --port 0 --data-dir"}
    options = settings("hive.conf")
    processes = [start_unit("hive-queen.service", options, changes | queen)]
    processes.append(start_unit("hive-drone.service", options, changes | drone))
    await_ready_and_stop(processes, "--connect", address, "--drones", "1")


@pytest.mark.parametrize("unit", ["hive-queen.service", "hive-drone.service"])
def test_the_units_try_until_the_network_is_there(unit, tmp_path):
    """After a power failure, addresses and names can come later than systemd thinks."""
    assert settings(unit)["StartLimitIntervalSec"] == "0" and settings(unit)["Restart"] == "on-failure"
    final = settings(unit)["RestartPreventExitStatus"].split()
    start = {"hive-queen.service": "", "hive-drone.service": "--queen-host 127.0.0.1:1 "}[unit]
    for options in ("--interface nope0", "--listen 192.0.2.1:8080", "--listen name.invalid:8080"):
        variables = {"HIVE_QUEEN_OPTIONS": start + options, "HIVE_DRONE_OPTIONS": start + options}
        status = start_unit(unit, variables, {"/var/lib/hive": tmp_path}).wait(PATIENCE_S)
        assert status > 0 and str(status) not in final, options


@needs_hosts
def test_the_examples_start_a_cluster_of_three_machines_and_restore_it(tmp_path):
    try:
        network = Network(3)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"there can be no network namespaces here: {error}")
    first, later, processes = settings("hive.conf", "#   ", is_first=True), settings("hive.conf", "#   "), []

    def start(number, node, options):
        home = tmp_path / str(number)
        changes = {"10.0.0.1": network.hosts[0].ip, "/var/lib/hive": home, "/etc/hive": tmp_path}
        processes.append(start_unit(f"hive-{node}.service", options, changes, network.hosts[number], home))

    def run(*words):
        command = [*network.hosts[0].enter, HIVE, *words]
        return subprocess.check_output(command, env=state_of(tmp_path / "0"), cwd=tmp_path)

    def follow(number, block):
        """There is no systemd here, and no user hive."""
        for line in block.splitlines():
            if not line.startswith(("systemctl ", "editor ", "chown ")):
                command = line.replace("/var/lib/hive", str(tmp_path / str(number)))
                subprocess.run(command, shell=True, cwd=tmp_path, check=True)

    def tokens():
        command = [*network.hosts[0].enter, HIVE, "token", "--json"]
        environment = state_of(tmp_path / "0")
        return json.loads(subprocess.run(command, env=environment, capture_output=True, check=False).stdout or "{}")

    try:
        start(0, "queen", first)
        made = await_(lambda: "queen" in tokens() and tokens(), "there are tokens")
        for node in ("queen", "drone"):
            (tmp_path / f"{node}-token").write_text(made[node])
            (tmp_path / f"{node}-token").chmod(0o600)
        for number in (1, 2):
            start(number, "queen", later)
        for number in (0, 1, 2):
            start(number, "drone", later)
        run("wait", "--queens", "3", "--drones", "3")
        run("put", "a", "saved")
        run("backup", "backups")

        with open(os.path.join(ROOT, "docs", "backups.md"), encoding="utf-8") as file:
            example = file.read().partition("If the queens are [services]")[2]
        on_all, on_one = re.findall(r"(?s)```sh\n(.*?)```", example)[:2]
        for number in (0, 1, 2):
            processes[0].terminate()
            assert processes.pop(0).wait(PATIENCE_S) == 0
            follow(number, on_all)
        follow(0, on_one)
        start(0, "queen", {"HIVE_QUEEN_OPTIONS": re.search(r"HIVE_QUEEN_OPTIONS=(.*)", on_one)[1]})
        (tmp_path / "queen-token").write_text(await_(lambda: tokens().get("queen"), "there are tokens again"))
        for number in (1, 2):
            start(number, "queen", later)
        run("wait", "--queens", "3")
        assert run("get", "a") == b"saved"
        await_ready_and_stop(processes, "--drones", "3", state=tmp_path / "0")
    finally:
        network.close()


@needs_hosts
def test_root_finds_the_cluster_of_the_service(tmp_path):
    """With certificates. /var/lib is another directory here."""
    try:
        network = Network(1)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"there can be no network namespaces here: {error}")
    (host,) = network.hosts
    state = tmp_path / "lib" / "hive" / ".local" / "state"  # the home of the unit's user is /var/lib/hive
    as_root = ["unshare", "--mount", "sh", "-c", f"mount --bind {tmp_path}/lib /var/lib && exec {HIVE} status"]
    try:
        options = {"HIVE_QUEEN_OPTIONS": f"--listen {host.ip}:8080"}
        queen = start_unit("hive-queen.service", options, {"/var/lib/hive": tmp_path}, host, state)
        environment = state_of(tmp_path / "root")
        await_(lambda: subprocess.run([*host.enter, *as_root], env=environment, check=False).returncode == 0, "root sees a leader")
        (state / "hive" / ".joined").unlink()  # as if this user could not read it, or the cluster had no certificates
        status = subprocess.run([*host.enter, *as_root], env=environment, capture_output=True, text=True, check=False)
        assert "a service here, use --connect 127.0.0.1:8080, or 'sudo hive'" in status.stderr
        queen.terminate()
        assert queen.wait(PATIENCE_S) == 0
    finally:
        network.close()


def test_programs_of_a_drone_cannot_read_the_data_of_a_queen():
    """The data of a queen contains the keys of the cluster."""
    queen, drone = settings("hive-queen.service"), settings("hive-drone.service")
    with open(os.path.join(ROOT, "share", "packaging", "debian", "hive.sysusers"), encoding="utf-8") as file:
        homes = {line.split()[1]: line.split()[-1] for line in file}
    assert queen["User"] != drone["User"] and queen["StateDirectoryMode"] == drone["StateDirectoryMode"] == "0700"
    for unit in (queen, drone):
        assert homes[unit["User"]] == f"/var/lib/{unit['StateDirectory']}"
        assert f"--data-dir {homes[unit['User']]}" in unit["ExecStart"]


def test_programs_of_a_drone_do_not_get_the_options_of_the_queen(start_cluster):
    """Both units read hive.conf, and a copy of an earlier unit passes all of it on."""
    cluster = start_cluster(queens=1, drones=1, drone_options=["--allow", "exec"])
    drone = cluster.drones[0]
    drone.environment = {**drone.environment, "HIVE_QUEEN_OPTIONS": "--token of-the-queens", "HIVE_DRONE_OPTIONS": "--allow exec"}
    drone.restart()
    command = [HIVE, "run", "--wait", "--connect", cluster.queens[0].address, "--", "sh", "-c", f"env; cat /proc/{drone.process.pid}/environ"]
    seen = subprocess.check_output(command, env={**os.environ, "HIVE_TOKEN": cluster.token})
    assert seen.count(b"HIVE_DRONE_OPTIONS=--allow exec") == 2 and b"of-the-queens" not in seen


@pytest.mark.parametrize(("unit", "limit"), [("hive-queen.service", 20), ("hive-drone.service", 50)])
def test_the_units_are_sandboxed(unit, limit):
    """The limits are those of `systemd-analyze security`, times ten: 100 is a service that may do everything."""
    need("systemd-analyze")
    command = ["systemd-analyze", "security", "--offline=true", "--no-pager", f"--threshold={limit}"]
    result = subprocess.run([*command, os.path.join(UNITS, unit)], capture_output=True, text=True, check=False)
    if "unrecognized option" in result.stderr:
        pytest.skip("systemd-analyze is too old")
    assert result.returncode == 0, result.stdout + result.stderr
