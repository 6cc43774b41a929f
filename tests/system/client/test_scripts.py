"""What scripts rely on, in every command that waits or prints: Ctrl-C ends loops, lost output is an error, nothing stays when a
pipeline has ended, with --json there is one document, and several addresses and times are written in one way."""

import json
import os
import signal
import socket
import subprocess

import pytest
from cluster import BUILD, HIVE, PATIENCE_S, Cluster, await_
from launched import LAUNCHER

HIVETOP = os.path.join(BUILD, "bin", "hivetop")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    options = {"queen_options": Cluster.calm_timers(), "drone_options": ["--allow", "exec", "--capacity", "99"]}  # Ctrl-C leaves tasks
    with Cluster(tmp_path_factory.mktemp("scripts"), queens=1, drones=1, **options) as cluster:
        cluster.await_drones()
        cluster.environment["HIVE_CONNECT"] = cluster.queens[0].address
        cluster.environment["XDG_STATE_HOME"] = cluster.directory
        run(cluster, "hive put a 1; hive run --name sleeper -- sh -c 'echo a; exec sleep 1000'")
        cluster.await_task(cluster.request("GET", "/tasks").json()["tasks"][0]["id"], "running")
        yield cluster


def run(cluster, command, **options):
    """A line of a shell script. What a pipeline leaves behind keeps its output open, and so is noticed."""
    environment = {**cluster.environment, "PATH": f"{BUILD}/bin:{os.environ['PATH']}"}
    return subprocess.run(["bash", "-c", command], env=environment, capture_output=True, text=True, timeout=PATIENCE_S,
                          check=False, **options)  # fmt: skip


WAITING = [
    "hive watch", "hive watch --key a -- cat", "hive logs -f sleeper", "hive tasks --wait", "hive run --wait -- sleep 1000",
    "hive submit --wait --timeout 1h x", "hive wait --drones 9 --timeout 1h",
]  # fmt: skip


@pytest.mark.parametrize("command", [*WAITING[:5], "hive wait --drones 9 --timeout 1h", "hive lock a -- sleep 1000", "hive put a 1 NOWHERE",
                                     "hive snapshot save x NOWHERE", "hivetop --json -n 1000"])  # fmt: skip
def test_ctrl_c_ends_a_command_and_the_loop_around_it(cluster, command, dead_address):
    words = [BUILD + "/bin/" + command.split()[0], *command.removesuffix(" NOWHERE").split()[1:]]
    words += ("--connect", dead_address, "--timeout", "1h") if command.endswith("NOWHERE") else ()
    process = subprocess.Popen(words, env=cluster.environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def is_waiting():  # the program has begun, and sleeps
        with open(f"/proc/{process.pid}/stat", encoding="utf-8") as stat:
            return os.readlink(f"/proc/{process.pid}/exe") == words[0] and stat.read().rpartition(")")[2].split()[0] == "S"

    try:
        await_(is_waiting, "the program waits")
        process.send_signal(signal.SIGINT)
        status = process.wait(PATIENCE_S)
    finally:
        process.kill()
    assert status == -signal.SIGINT  # a shell reports 130, and ends its loops, which it does not after exit(130)


@pytest.mark.parametrize("command", WAITING)
def test_nothing_stays_when_the_pipeline_has_ended(cluster, command):
    # A submitted text can be done before the client first waits. The client then reports a change whose output was lost.
    status_of_lost_output = 8 if command.startswith("hive submit") else 1
    for prefix in "", "trap '' PIPE;":  # a service of systemd ignores SIGPIPE
        result = run(cluster, f"set -o pipefail; {prefix} {command} | true")
        has_lost_output = result.returncode == status_of_lost_output and "cannot write to standard output" in result.stderr
        assert result.returncode in (0, 128 + signal.SIGPIPE) or has_lost_output, result


def test_a_launcher_ends_with_the_reader_of_its_output(state):
    result = subprocess.run(["bash", "-c", f"{LAUNCHER} --queens 1 --drones 0 | head -n 1"], env=state.environment, timeout=PATIENCE_S,
                            capture_output=True, text=True, check=False)  # fmt: skip
    assert "cluster hive-a" in result.stdout
    assert state.clusters() == []


def test_a_launcher_ends_with_a_reader_that_has_a_socket(state):
    """Such as a test suite in Node.js, which would leave the cluster behind when it crashes."""
    own, given = socket.socketpair()
    with own, given:
        process = state.start("--queens", "1", "--drones", "0", terminal=given).process
        await_(lambda: b"ready in" in own.recv(4096), "the cluster is ready")
    assert process.wait(PATIENCE_S) == 0
    assert state.clusters() == []


@pytest.mark.parametrize("verb", ["get", "del"])
def test_a_missing_key_is_named(cluster, verb):
    """A script may read many."""
    assert run(cluster, f"hive {verb} missing/key").stderr == "hive: no such key: missing/key\n"
    assert json.loads(run(cluster, f"hive {verb} --json $'\\xff'").stdout)["status"] == 404


def test_watch_does_not_wait_for_ever_if_its_program_is_missing(cluster):
    assert run(cluster, "hive watch --list a --").returncode == 2


@pytest.mark.parametrize("command", ["hive logs sleeper", "hive watch --list", "hive status --json", "hivetop --once", "hive tasks"])
def test_lost_output_has_a_message(cluster, command):
    result = run(cluster, f"{command} > /dev/full")
    assert result.returncode == 1 and "write" in result.stderr, result


@pytest.mark.parametrize(("command", "status"), [
    ("hive status --connect NOWHERE", 3),
    ("hive get nothing", 5),
    ("hive put a 2 --if-match 1", 6),
    ("hive members promote $HIVE_CONNECT", 6),
    ("hive wait", 0),
    ("hive wait --drones 9 --timeout 0.1", 3),
    ("hivetop --cluster nothing", 3),
    ("hivetop --replay /nothing", 1),
    ("launcher status --cluster nothing", 3),
])  # fmt: skip
def test_json_is_one_document_also_for_errors(cluster, command, status, dead_address):
    result = run(cluster, f"{command} --json".replace("NOWHERE", dead_address))
    assert result.returncode == status, result
    document = json.loads(result.stdout)
    if status and "hive status" not in command:
        assert document["exit_status"] == status and document["detail"]


def test_addresses_and_times_are_written_in_one_way(cluster, dead_address):
    address = cluster.queens[0].address
    for several in (f"{address},{dead_address}", f"{address} {dead_address}", f"{dead_address}, {address}"):
        for command in (f"hive get a --connect '{several}'", f"HIVE_CONNECT='{several}' hive get a",
                        f"hivetop --once --connect '{several}'"):  # fmt: skip
            assert run(cluster, command).returncode == 0, command
    for command in ("hive wait --drones 9 --timeout", f"hivetop --once --connect {dead_address} --timeout"):
        assert run(cluster, f"{command} 0.01").returncode == 3, command
    assert run(cluster, "hive lease --json renew $(hive lease grant 10)").returncode == 0
    assert "from 100ms to 24h, not '1w'" in run(cluster, "hive put a 1 --ttl 1w").stderr


@pytest.mark.parametrize(("words", "status"), [("get a", 1), ("if a absent then put a 1 else get a", 6), ("put b 1 get a", 8)])
def test_a_transaction_whose_output_is_lost_says_if_it_has_changed_something(cluster, words, status):
    assert run(cluster, f"hive txn {words} > /dev/full").returncode == status


def test_every_program_obeys_the_name_of_a_cluster(cluster):
    for command in ("hive get a", "launcher kill leader", "launcher status", "hivetop --once"):
        result = run(cluster, f"unset HIVE_CONNECT; HIVE_CLUSTER=nothing {command}")
        assert result.returncode == 3 and "$HIVE_CLUSTER: there is no cluster named 'nothing'" in result.stderr, result


def test_a_quiet_task_has_no_id(cluster):
    assert run(cluster, "hive run --quiet -- true").stdout == ""


def test_a_refusal_says_what_is_wrong_with_this_task(cluster):
    task = run(cluster, "hive run --name ended -- true").stdout.strip()
    run(cluster, "hive tasks --wait ended")
    assert f"{task} has already ended\n" in run(cluster, "hive stop ended").stderr
    assert f"{task} is no service" in run(cluster, "hive scale ended 3").stderr
    service = run(cluster, "hive run --name twice --replicas 1 -- sleep 600").stdout.strip()
    run(cluster, "hive stop --wait twice")
    assert f"{service} has ended: 'hive restart'" in run(cluster, "hive scale twice 3").stderr
    run(cluster, "hive run --name twice --replicas 1 -- sleep 600")
    assert "another service has its name now" in run(cluster, f"hive restart {service}").stderr
    run(cluster, "hive stop --wait twice")


def test_of_several_tasks_those_that_were_not_stopped_are_named(cluster):
    run(cluster, "hive run --name over --wait -- true; hive run --name goes-on -- sleep 60")
    result = run(cluster, "hive stop over goes-on nowhere")
    assert result.returncode == 8 and "done for 1 of 3 tasks; the others: over, nowhere\n" in result.stderr, result


def test_an_interactive_container_is_refused(cluster):
    result = run(cluster, "hive run -it alpine sh")
    assert result.returncode == 2 and "unknown option '-i' in '-it'" in result.stderr, result


def test_a_variable_is_not_taken_for_a_program(cluster):
    run(cluster, "hive run --name steady --replicas 1 -- sleep 60")
    for command in ("hive run A=1 env", "hive update steady A=1"):
        result = run(cluster, command)
        assert result.returncode == 2 and "use --env NAME=VALUE" in result.stderr, result
    assert "cannot run ./A=1" in run(cluster, "hive run --wait ./A=1").stderr


def test_every_program_explains_its_environment_and_files():
    for program, names in ((HIVE, ["HIVE_CONNECT", "HIVE_TLS_CA", "HIVE_FENCE", "openapi.json", "nodes/HOST_PORT"]),
                           (HIVETOP, ["HIVE_TOKEN", "XDG_CONFIG_HOME", "hivetop.conf"]), (LAUNCHER, ["HIVE_CLUSTER", ".lesson"])):  # fmt: skip
        page = subprocess.run([program, "--generate-man"], capture_output=True, text=True, check=True).stdout
        explained = page.partition(".SH ENVIRONMENT")[2].partition(".SH SEE ALSO")[0]
        for name in [".SH FILES", "XDG_STATE_HOME", "NO_COLOR", "cluster.json", *names]:
            assert name in explained, (program, name)


@pytest.mark.parametrize("port", ["8080", "8080:80"])
def test_the_port_of_a_program_is_a_name(cluster, port):
    result = run(cluster, f"hive run --port {port} -- true")
    assert result.returncode == 2 and "--port takes a name" in result.stderr


def test_a_launcher_whose_reader_has_ended_before_its_first_line_leaves_nothing(state):
    reading, writing = os.pipe()
    os.close(reading)
    with open(writing, "wb") as output:
        subprocess.run([LAUNCHER, "--queens", "1", "--drones", "0"], env=state.environment, stdout=output, timeout=PATIENCE_S, check=False)
    assert state.clusters() == []
