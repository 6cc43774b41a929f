"""`launcher run`: a cluster around one command."""

import json
import os
import pathlib
import re
import signal

import pytest
from cluster import await_
from launched import LAUNCHER
from processes import is_alive

BIN = os.path.dirname(LAUNCHER)
SMALL = ("run", "--queens", "1", "--drones", "0")


@pytest.fixture(autouse=True)
def programs_on_path(state):
    state.environment["PATH"] = f"{BIN}:{os.environ['PATH']}"


def run(state, script, *options, status=0):
    result = state.run(*SMALL, *options, "--", "sh", "-ec", script)
    assert result.returncode == status, result
    return result


def kept(result):
    return pathlib.Path(re.search("the logs are kept in (.*)", result.stderr)[1])


def test_the_command_uses_its_own_cluster_and_nothing_is_left(state):
    state.cluster(1)
    state.environment.update(HIVE_CLUSTER="hive-a", HIVE_CONNECT=state.node("q1")["address"], HIVE_TOKEN="another")
    script = 'hive run --wait -- true >/dev/null 2>&1; echo "$HIVE_URL"; launcher status --json; sleep 600 & echo $!'
    result = run(state, script, "--drones", "1")
    url, status, sleeper = result.stdout.splitlines()
    queen, drone = json.loads(status)["nodes"]
    assert url == f"http://{queen['address']}" and result.stderr == ""
    assert not any(map(is_alive, (queen["pid"], drone["pid"], int(sleeper))))
    assert state.clusters() == ["hive-a"] and os.listdir(state.home) == ["hive"]


def test_hivetop_in_the_command_knows_the_launcher_unless_it_is_sent_elsewhere(state):
    assert " q1 " in run(state, "hivetop --once").stdout
    state.cluster(1)
    assert " q1 " not in run(state, f"HIVE_CONNECT={state.node('q1')['address']} hivetop --once").stdout


def test_twenty_at_once_do_not_disturb_each_other(state):
    script = 'hive put key "$0"; echo waiting; read -r go; test "$(hive get key)" = "$0"'
    runs = [state.start(*SMALL, "sh", "-ec", script, str(number)) for number in range(20)]
    for launcher in runs:
        launcher.await_text("waiting")
    for launcher in runs:
        os.write(launcher.process.stdin.fileno(), b"\n")
    assert [launcher.await_end() for launcher in runs] == [0] * 20
    assert state.clusters() == []


def test_a_failure_keeps_the_logs_and_a_recording_up_to_its_end(state):
    directory = kept(run(state, "launcher add drone; exit 42", status=42))
    assert directory.parent == pathlib.Path(state.home, "hive-runs") and state.clusters() == []
    assert "started" in (directory / "d1.log").read_text()
    replay = state.run("--replay", directory / "recording.jsonl", "--json", program=f"{BIN}/hivetop")
    assert replay.returncode == 0 and '"d1"' in replay.stdout, replay


def test_they_are_kept_even_if_the_command_stops_the_cluster(state, tmp_path):
    directory = kept(run(state, "launcher stop; kill -9 $$", "--artifacts", tmp_path / "new", status=137))
    assert directory.parent == tmp_path / "new" and "started" in (directory / "q1.log").read_text()


def test_only_the_last_hundred_failures_are_kept(state):
    runs = pathlib.Path(state.home, "hive-runs")
    names = ["0-mine", *(f"{1900 + year}-01-01T000000Z-lab" for year in range(100))]
    for name in names:
        (runs / name).mkdir(parents=True)
    run(state, "false", status=1)
    assert set(names) - set(os.listdir(runs)) == {names[1]}


def test_chaos_is_repeated_by_its_seed_and_writes_no_keys(state):
    def first_fault(*seed):
        script = 'until grep -q delay "$XDG_STATE_HOME/hive/$HIVE_CLUSTER/logs/chaos.log"; do sleep 0.1; done; '
        script += "hive get --prefix '' --keys-only; exit 42"
        result = run(state, script, "--queens=3", "--chaos", "--kinds=delay", *seed, status=42)
        seed = (kept(result) / "seed").read_text().strip()
        assert f"--seed {seed}\n" in result.stderr and re.search("[1-9].* injected", result.stderr)
        assert result.stdout == ""
        assert "chaos.log" in result.stderr
        return seed, re.search("delay.*", (kept(result) / "chaos.log").read_text())[0]

    seed, fault = first_fault()
    assert first_fault("--seed", seed) == (seed, fault)


@pytest.mark.parametrize("seed", ["1", "5"])
def test_a_first_fault_at_0_is_in_effect_when_the_command_starts(state, seed):
    """With the second seed, the fault is for the leader."""
    script = 'cat "$XDG_STATE_HOME/hive/$HIVE_CLUSTER/cluster.json"'
    result = run(state, script, "--queens=3", "--chaos", "--kinds=pause", "--every=1h", "--first-fault=0", "--seed", seed)
    assert "1 fault was injected" in result.stderr
    assert [node["state"] for node in json.loads(result.stdout)["nodes"]].count("paused") == 1


def test_a_harsh_run_can_begin_without_a_majority_and_keeps_the_status_of_the_command(state):
    options = ("--queens=3", "--chaos", "--harsh", "--kinds=kill", "--first-fault=0")
    result = run(state, "hive put a 1 --timeout 1s || exit 42", *options, status=42)
    assert "warning" not in result.stderr
    assert float(re.search(r"the majority was lost for (\d+\.\d) s", result.stderr)[1]) >= 1


def test_the_outage_of_a_harsh_run_waits_for_a_queen_that_an_earlier_fault_has_taken(state):
    """Only the outage kills two queens at once."""
    script = 'until grep -q "kill q.,q." "$XDG_STATE_HOME/hive/$HIVE_CLUSTER/logs/chaos.log"; do sleep 0.1; done'
    result = run(state, script, "--queens=3", "--chaos", "--harsh", "--kinds=kill", "--seed=1")
    assert "warning" not in result.stderr


def test_a_command_that_ends_before_the_first_fault_gets_a_warning_and_keeps_its_status(state):
    result = run(state, "hive put a 1", "--queens=3", "--chaos", "--harsh", "--every=200ms", "--first-fault=1h")
    assert "0 faults were injected" in result.stderr
    assert "ended before the first fault, which was due after 3600.0 s; --first-fault" in result.stderr


def test_a_command_that_ends_before_the_outage_gets_a_warning(state):
    script = 'until [ -s "$XDG_STATE_HOME/hive/$HIVE_CLUSTER/logs/chaos.log" ]; do sleep 0.05; done; exit 42'
    result = run(state, script, "--queens=3", "--chaos", "--harsh", "--kinds=pause", "--seed=1", status=42)
    had_outage = bool(re.search("pause q.,q.", (kept(result) / "chaos.log").read_text()))  # only on a very busy machine
    assert ("ended before the outage of --harsh" in result.stderr) != had_outage


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_signals_end_the_command_and_the_cluster(state, number):
    launcher = state.start(*SMALL, "sh", "-c", "echo pid $$; exec sleep 600")
    pid = int(launcher.await_text(r"pid (\d+)\n")[1])
    launcher.signal(number)
    assert launcher.await_end() == (-number if number == signal.SIGKILL else 128 + number)
    await_(lambda: not is_alive(pid) and not state.processes() and not state.clusters(), "all have ended")


@pytest.mark.parametrize(("words", "status", "message"), [
    ([], 2, "COMMAND"),
    (["--seed=1", "echo"], 2, "need --chaos"),
    (["--first-fault=0", "echo"], 2, "needs --chaos"),
    (["--chaos", "echo"], 2, "--harsh"),
    (["--detach", "echo"], 2, "unknown option"),
    (["--queen-args=--mistyped", "echo"], 1, "unknown option '--mistyped'"),
    (["/no/such/program"], 127, "cannot run /no/such/program"),
    (["/"], 126, "cannot run /"),
])
def test_errors_name_the_reason(state, words, status, message):
    result = state.run(*SMALL, *words)
    assert (result.returncode, result.stdout) == (status, "") and message in result.stderr, result
