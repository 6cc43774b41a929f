"""The simulator (tests/sim): a short campaign, and properties of the simulator itself: runs are repeatable, traces have
the documented format, and a failed run prints how to repeat it."""

import json
import os
import subprocess

import pytest
from cluster import SLOWNESS

SIMULATOR = os.path.join(os.environ["HIVE_BUILD"], "sim", "simulator")
HAS_SANITIZER = os.path.basename(os.environ["HIVE_BUILD"]) in ("asan", "tsan")
RUNS = 40 if HAS_SANITIZER else 150
PANEL_RUNS = 30 if HAS_SANITIZER else 75  # with fewer than 30, some claims never come up
LIMIT_S = 300 * SLOWNESS


def simulate(*options, limit_s=LIMIT_S):
    return subprocess.run([SIMULATOR, *options], capture_output=True, text=True, timeout=limit_s, check=False)


def test_many_runs_find_no_violation_and_reach_the_coverage():
    done = simulate("--runs", str(RUNS), "--first-seed", "1", "--no-shrink")
    assert done.returncode == 0, done.stdout + done.stderr
    assert f"{RUNS} runs" in done.stdout
    assert "BELOW" not in done.stdout


def test_a_few_runs_of_both_simulators_find_no_violation():
    done = simulate("--runs", "10", "--first-seed", "1001", "--no-shrink")
    assert done.returncode == 0 and "10 runs" in done.stdout, done.stdout + done.stderr
    assert simulate_services("--runs", "20")


@pytest.mark.parametrize("seed", ["42", "7"])
def test_a_run_is_the_same_when_it_is_repeated(seed):
    first, second = (simulate("--seed", seed, "--trace", "-", "--messages") for _ in range(2))
    assert first.returncode == 0, first.stderr
    assert first.stdout == second.stdout
    assert len(first.stdout) > 10000


def test_a_trace_is_lines_of_json_that_begin_and_end():
    lines = simulate("--seed", "42", "--trace", "-").stdout.splitlines()
    *records, summary = lines
    trace = [json.loads(line) for line in records]
    header, last = trace[0], trace[-1]
    assert (header["type"], header["format"], header["version"], header["seed"]) == ("header", "hive-trace", 1, "42")
    assert (last["type"], last["text"]) == ("end", "all is well")
    assert summary.startswith("seed 42: ")
    times = [record["time_ms"] for record in trace[1:]]
    assert times == sorted(times)
    healths = [record["health"] for record in trace if record["type"] == "health" and record["up"]]
    assert {"FOLLOWER", "CANDIDATE", "LEADER"} <= {health["raft_state"] for health in healths}
    for health in healths:
        assert {"first", "last", "commit", "applied", "snapshot"} == set(health["log"]) - {"group", "digests"}
        assert {"id", "term", "leader", "voted_for", "standing", "peers"} <= set(health)


def test_faults_can_be_left_out():
    all_of_them = simulate("--seed", "42", "--trace", "-").stdout
    some = simulate("--seed", "42", "--trace", "-", "--keep-faults", "0-2,5").stdout
    none = simulate("--seed", "42", "--trace", "-", "--keep-faults", "none").stdout
    numbers = lambda text: {json.loads(line)["fault"] for line in text.splitlines() if '"type":"fault"' in line}
    assert len(numbers(all_of_them)) > 6
    assert numbers(some) == {0, 1, 2, 5}
    assert numbers(none) == set()


def simulate_services(*options):
    program = os.path.join(os.path.dirname(SIMULATOR), "services")
    done = subprocess.run([program, *options], capture_output=True, text=True, timeout=LIMIT_S, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_services_keep_their_invariants_through_all_kinds_of_steps():
    counts = [int(line.split()[0]) for line in simulate_services("--runs", str(RUNS)).splitlines()]
    assert len(counts) >= 10 and min(counts) >= RUNS // 10


def test_a_program_that_has_ended_on_a_silent_drone_is_not_up_when_that_returns():
    assert "drone answers again" in simulate_services("--scenario", "silent-end", "--seed", "1")
    simulate_services("--scenario", "silent-end", "--runs", "20")


def test_a_run_of_services_is_the_same_when_it_is_repeated():
    assert simulate_services("--seed", "42") == simulate_services("--seed", "42")


def test_what_hivetop_shows_is_what_the_simulated_queens_did():
    program = os.path.join(os.path.dirname(SIMULATOR), "panels")
    done = subprocess.run([program, "--runs", str(PANEL_RUNS)], capture_output=True, text=True, timeout=LIMIT_S, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    # The report lists the claims that were checked. If one of these is missing, its sentence has changed.
    for claim in ("it on disk", "commits its own entry", "has caught up with", "agree on the duration", "{ stops once",
                  "queens %/%", "leader @, term", "the cluster survives", "No majority will be left",
                  "each voter has a lane", "a win has the needed votes", "a removal is drawn as the cause",
                  "the time of a vote", "the copy of a slow queen", "the election of a title", "links of @ are delayed"):
        assert claim in done.stdout
