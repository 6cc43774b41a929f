"""How the launcher starts clusters, with names and ports of their own, and why it refuses to."""

import http.client
import json
import os
import re
import resource
import shutil
import signal
import stat
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, VARIANT, hive
from launched import CALM_ELECTION, LAUNCHER
from processes import free_ports, is_alive, listener


def test_the_default_cluster_and_its_file(state):
    launcher = state.start()
    launcher.await_text(r"ready in \d+ ms: leader q[1-5], term \d+, 3 drones")
    ledger = state.ledger()
    assert ledger["running"] and not ledger["keep"] and ledger["launcher"]["pid"] == launcher.process.pid
    assert [node["name"] for node in ledger["nodes"]] == ["q1", "q2", "q3", "q4", "q5", "d1", "d2", "d3"]
    for node in ledger["nodes"]:
        assert node["state"] == "running" and node["starts"] == 1 and is_alive(node["pid"])
        assert f"http://{node['address']}" in launcher.text
        connection = http.client.HTTPConnection(node["address"], timeout=PATIENCE_S)
        connection.request("GET", "/healthz")
        assert json.loads(connection.getresponse().read())["pid"] == node["pid"]
    with open(state.path("hive-a", "token"), encoding="utf-8") as token:
        assert re.fullmatch("[0-9a-f]{64}", token.read())
    for name, mode in (("token", 0o600), ("control.sock", 0o600), ("", 0o700)):
        assert stat.S_IMODE(os.stat(state.path("hive-a", name)).st_mode) == mode
    assert launcher.end() == 0


def test_thirty_two_queens_get_longer_timers(state):
    state.start("--queens", "32", "--drones", "0").await_text("32 queens: election timeout 600-1200 ms, heartbeat")


@pytest.mark.skipif(VARIANT == "tsan", reason="32 queens are too slow under ThreadSanitizer")
def test_thirty_two_queens_elect_a_leader(state):
    """With the default timers they need half a processor, which a busy machine does not give them."""
    result = state.run("--detach", "--queens", "32", "--drones", "0", "--election-timeout", "4s-8s", "--heartbeat", "1s")
    try:
        assert result.returncode == 0, result.stdout[-2000:] + result.stderr
        assert json.loads(state.order("ps", "--json"))[0]["queens"] == {"up": 32, "total": 32}
    finally:
        state.run("stop")
    assert state.clusters() == [] and not state.processes()


def test_clusters_get_names_and_ports_of_their_own(state):
    first, second = (state.start("--queens", "3", "--drones", "1", "--election-timeout", CALM_ELECTION) for _ in range(2))
    first.await_ready()
    second.await_ready()
    assert state.clusters() == ["hive-a", "hive-b"]
    state.order("kill", "q1", "--cluster", "hive-a")
    state.start("--queens", "1", "--drones", "0").await_ready()  # it does not get the port of a node that is down
    assert len({node["address"] for name in state.clusters() for node in state.ledger(name)["nodes"]}) == 9
    assert "q1 is running" in state.order("restart", "q1", "--cluster", "hive-a")
    assert "hive-a, hive-b" in state.order("status", status=2) and "hive-a, hive-b" in state.order("kill", "q1", status=2)
    assert "HIVE_CLUSTER" in state.order("status", status=2)
    state.order("stop", "--cluster", "hive-a")
    state.order("stop", "--cluster", "hive-c")
    shown = state.order("status")
    leader = next(row["leader_name"] for row in json.loads(state.order("ps", "--json")) if row["name"] == "hive-b")
    assert "cluster hive-b is running" in shown and re.findall(r"^(\S+) +leader ", shown, re.MULTILINE) == [leader]
    assert state.cluster(1).text.startswith("cluster hive-a ")


@pytest.mark.parametrize("variable", [None, "HIVE_CLUSTER", "HIVE_CONNECT"])
def test_a_task_that_calls_hive_uses_its_own_cluster(state, variable):
    state.cluster(1)
    clean = dict(state.environment)
    if variable:
        state.environment[variable] = "hive-a" if variable == "HIVE_CLUSTER" else state.node("q1")["address"]
    state.cluster(1, 1)
    result = hive("run", "--cluster", "hive-b", "--wait", "--", HIVE, "put", "a", "1", environment=clean)
    assert result.returncode == 0, result
    values = [hive("get", "a", "--cluster", name, environment=clean).stdout for name in ("hive-a", "hive-b")]
    assert values == [b"", b"1"]


def run_as_task(state, script, *options):
    """The output of a script on a drone of hive-a."""
    script = f"PATH={os.path.dirname(HIVE)}:$PATH; exec 2>&1; {script}"
    result = hive("run", "--cluster", "hive-a", "--wait", *options, "--", "sh", "-c", script, environment=state.environment)
    assert result.returncode == 0, result
    return result.stdout.decode()


def test_a_task_that_starts_a_cluster_has_to_choose_one(state):
    state.cluster(1, 1)
    other_task = f"hive run --cluster hive-a --wait -- sh -c '{HIVE} put other 1 && {HIVE} status'"
    output = run_as_task(state, f"""launcher --detach --queens 1 --drones 0; hive put a 1; echo put $?; launcher stop;
        echo stop $?; {other_task}; launcher stop --cluster hive-b; hive put later 1""".replace("\n", ""))  # fmt: skip
    assert "put 2\n" in output and "stop 2\n" in output and output.count("several clusters are running") == 2
    assert re.search(r"^127.* q1\b", output, re.MULTILINE), "hive status has the names of its queens"
    values = [hive("get", key, environment=state.environment).stdout for key in ("a", "other", "later")]
    assert values == [b"", b"1", b"1"]


def test_a_task_can_have_a_state_directory_of_its_own(state):
    state.cluster(1, 1)
    script = "launcher --detach --name lab --queens 1 --drones 0 && hive put a 1 && launcher stop"
    run_as_task(state, script, "--env", f"XDG_STATE_HOME={state.home}/private")
    assert hive("get", "a", environment=state.environment).returncode == 5


@pytest.mark.parametrize("variable, value, warns", [
    ("HIVE_CLUSTER", "other", True), ("HIVE_CLUSTER", "hive-a", False), ("HIVE_CLUSTER", "", False),
    ("HIVE_CONNECT", "127.0.0.1:1", True), ("HIVE_CONNECT", "localhost:{port}", False), ("HIVE_CONNECT", "", False),
])  # fmt: skip
def test_detach_warns_if_the_environment_chooses_another_cluster(state, variable, value, warns):
    port = free_ports(1)
    state.environment[variable] = value.format(port=port)
    result = state.run("--detach", "--queens", "1", "--drones", "0", "--port-queens", str(port))
    state.order("stop", "--cluster", "hive-a")
    assert (f"warning: ${variable}" in result.stderr) == warns, result


def test_hive_status_has_the_names_of_the_queens(state):
    state.cluster(3)
    state.order("kill", "q2")
    names = {node["address"]: node["name"] for node in state.ledger()["nodes"]}
    table = hive("status", environment=state.environment).stdout.decode()
    titles, *rows = [line.split() for line in table.splitlines()]
    assert {row[0]: row[titles.index("NAME")] for row in rows} == names
    queens = json.loads(hive("status", "--json", environment=state.environment).stdout)["queens"]
    assert {queen["address"]: queen["name"] for queen in queens} == names


def test_a_forgotten_address_is_named(state):
    """Somebody who has exported HIVE_CONNECT for another cluster wonders why the one on this machine does not answer."""
    hint = b"to use the cluster 'hive-a' on this machine, unset HIVE_CONNECT\n"
    gone = {**state.environment, "HIVE_CONNECT": f"127.0.0.1:{free_ports(1)}"}
    assert hint not in hive("status", environment=gone).stderr
    state.cluster(1)
    queen = {**state.environment, "HIVE_CONNECT": state.ledger()["nodes"][0]["address"]}
    for environment, arguments in (gone, ["status"]), (gone, ["get", "a", "--timeout", "300ms"]), (queen, ["run", "true"]):
        result = hive(*arguments, environment=environment)
        assert result.returncode and result.stderr.endswith(hint), result.stderr
    named = hive("status", "--connect", gone["HIVE_CONNECT"], environment=gone)
    assert named.returncode == 3 and hint not in named.stderr


def test_a_chosen_port_that_is_in_use_is_an_error(state):
    port = free_ports(1)
    with listener(port):
        for option in ("--port-queens", "--port-drones"):
            assert f"port {port} of 127.0.0.1 is in use" in state.refused(option, str(port))
            assert f"port {port} of 127.0.0.1 is in use" in state.refused("--detach", option, str(port))
    assert state.clusters() == []


def test_a_named_cluster_keeps_nodes_ports_and_data(state):
    launcher = state.cluster(3, 1, "--name", "lab")
    first = state.ledger("lab")
    assert first["keep"]
    assert hive("put", "--cluster", "lab", "greeting", "hello", environment=state.environment).returncode == 0
    assert f"is already running: its launcher is process {launcher.process.pid}" in state.refused("--name", "lab", status=6)
    assert launcher.end() == 0 and "its data is kept" in launcher.text

    ended = state.ledger("lab")
    assert not ended["running"] and {node["state"] for node in ended["nodes"]} == {"stopped"}
    assert "'launcher --top --name lab' starts it again" in state.order("status", status=3)
    assert b"--top --name NAME' starts one of these again: lab" in hive("get", "a", environment=state.environment).stderr
    assert "3 queens and 1 drones" in state.refused("--name", "lab", "--queens", "5")
    port = int(first["nodes"][0]["address"].rsplit(":", 1)[1])
    with listener(port):
        assert f"port {port} of q1 in cluster lab" in state.refused("--name", "lab")

    launcher = state.start("--name", "lab").await_ready()
    second = state.ledger("lab")
    assert [(n["name"], n["address"]) for n in second["nodes"]] == [(n["name"], n["address"]) for n in first["nodes"]]
    assert [node["starts"] for node in second["nodes"]] == [2, 2, 2, 2]
    launcher.signal(signal.SIGKILL)
    launcher.process.wait()
    launcher = state.start("--name", "lab").await_ready()
    assert "was not ended cleanly" in launcher.text
    assert hive("get", "--cluster", "lab", "greeting", environment=state.environment).stdout == b"hello"
    assert launcher.end() == 0


def test_a_copied_cluster_has_data_of_its_own(state):
    def change(name, value):
        launcher = state.cluster(1, 0, "--name", name) if name == "lab" else state.start("--name", name).await_ready()
        before = hive("get", "--cluster", name, "owner", environment=state.environment).stdout
        assert hive("put", "--cluster", name, "owner", value, environment=state.environment).returncode == 0
        assert {node["data_directory"] for node in state.ledger(name)["nodes"]} == {state.path(name, "data", "q1")}
        assert launcher.end() == 0
        return before

    change("lab", "lab")
    shutil.copytree(state.path("lab"), state.path("copy"))
    assert change("copy", "copy") == b"lab"
    assert state.start("--name", "lab").await_ready()
    assert hive("get", "--cluster", "lab", "owner", environment=state.environment).stdout == b"lab"


def test_directories_that_cannot_be_used_do_not_matter_to_others(state):
    os.makedirs(state.path("unreadable", "cluster.json"))
    os.makedirs(state.path("hive-a", "launcher.lock"))  # as if another user had made it
    launcher = state.cluster(1, 0)
    assert "cluster hive-b" in launcher.text
    assert "unreadable/cluster.json" in launcher.text and "hive-a/launcher.lock" in launcher.text


# ---- errors ----


@pytest.mark.parametrize(
    "arguments, status, message",
    [
        (("--hive", "/nonexistent/hive"), 1, "cannot run /nonexistent/hive: No such file or directory"),
        (("--hive", __file__), 1, "cannot run"),
        (("--detach", "--hive", "/nonexistent"), 1, "cannot run /nonexistent"),
        (("--bin", "q9=/bin/true"), 1, "no node 'q9'"),
        (("--bin", "q1=/nonexistent"), 1, "cannot run /nonexistent"),
        (("--name", "../x"), 1, "invalid cluster name"),
        (("--name", "x" * 64), 1, "invalid cluster name"),
        (("--queens", "3", "--port-queens", "65534"), 1, "only"),
        (("--bin", "q1"), 2, "NODE=PATH"),
        (("--env", "X"), 2, "NAME=VALUE"),
        (("--env", "=X"), 2, "NAME=VALUE"),
        (("--queen-args", "'open"), 2, "missing closing quote"),
        (("--detach", "--top"), 2, "--top needs this terminal"),
        (("--slow", "--no-faults"), 2, "--slow works by injecting faults"),
        (("--tmux", "--top"), 2, "leave out --top"),
        (("--queens", "65"), 2, "64"),
        (("--queens", "0"), 2, "--help"),
        (("--queens", "x"), 2, "--help"),
        (("--drones", "-1"), 2, "--help"),
        (("--port-queens", "70000"), 2, "--help"),
        (("--detach=maybe",), 2, "--help"),
        (("--tmux", "extra"), 2, "--help"),
        (("nonsense",), 2, "--help"),
        (("--restore", "missing"), 1, "cannot read the backup 'missing'"),
        (("--name", "lab", "--restore=/"), 1, "no complete backup"),
        (("--name", "lab", "--restore=/dev/null"), 1, "not a regular file"),
        (("--restore",), 2, "needs a value"),
        (("restore", "backup"), 2, "launcher --restore FILE"),
        (("logs", "-n", "x"), 2, "--help"),
        (("logs", "--since", "yesterday"), 2, "--help"),
        (("attach", "q1", "q2"), 2, "--help"),
        (("ps", "extra"), 2, "--help"),
        (("prune", "--everything"), 2, "--help"),
        (("status",), 3, "no cluster"),
        (("stop",), 3, "no cluster"),
    ],
)
def test_errors_name_the_reason_and_leave_nothing(state, arguments, status, message):
    result = state.run(*arguments)
    assert (result.returncode, result.stdout) == (status, "") and message in result.stderr, result
    assert "--connect" not in result.stderr
    assert not os.path.exists(state.directory) or state.clusters() == []


def test_missing_programs_are_named(state):
    broken = state.script("#!/nonexistent/interpreter\n")
    assert f"cannot run {broken}: No such file or directory (the file exists, but the inter" in state.refused("--hive", broken)
    program = state.program_beside()
    os.unlink(os.path.join(os.path.dirname(program), "hive"))
    result = state.run(program=program)
    assert result.returncode == 1 and "build it with make, or name another with --hive" in result.stderr
    result = state.run("--top", program=state.program_beside())
    assert result.returncode == 1 and "/hivetop: No such file" in result.stderr
    assert state.clusters() == []


def test_limits_of_the_system_are_reported(state):
    for files in range(14, 24):  # each fails at another step, and none may leave anything behind
        limit = lambda files=files: resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        result = subprocess.run([LAUNCHER, "--queens", "5"], env=state.environment, preexec_fn=limit, capture_output=True,
                                text=True, timeout=PATIENCE_S, check=False)  # fmt: skip
        assert result.returncode == 1 and "Too many open files" in result.stderr + result.stdout, result
        assert not os.path.exists(state.directory) or state.clusters() == [], files
    state.environment["XDG_STATE_HOME"] = os.path.join(state.home, "x" * 100)
    assert "set XDG_STATE_HOME to a shorter directory" in state.refused()


@pytest.fixture
def small_disk(state, mount_disk):
    """The state directory is on a disk of 64 KiB."""
    path = mount_disk(os.path.join(state.home, "disk"), "size=64k")
    state.environment["XDG_STATE_HOME"] = path
    state.directory = os.path.join(path, "hive")
    return path


def test_a_full_disk_is_reported(state, small_disk):
    result = state.run("--detach", "--queens", "1", "--drones", "0")
    assert result.returncode == 1 and "No space left on device" in result.stdout, result
    assert state.clusters() == []
    with pytest.raises(OSError, match="No space"), open(os.path.join(small_disk, "filler"), "wb") as filler:
        filler.write(b"x" * 100_000)
    assert "No space left on device" in state.refused()
    assert state.clusters() == []
