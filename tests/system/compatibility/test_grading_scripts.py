"""A script that grades a Go lab with `launcher check` of 1.7.0 decides the same today."""

import json
import pathlib
import subprocess

import pytest
from labs import RAFT, use_go, write_lab
from launched import LAUNCHER
from releases import V1_7

# Followers report term 0 for a while, and no peer restarts.
GET_STATE = "return rf.Term, rf.role == leader"
FALLING_TERM = "if rf.role == follower && rf.last() > 2 && rf.last() < 10 { return 0, false }; " + GET_STATE


@pytest.mark.slow
@pytest.mark.parametrize("release", [V1_7, None], ids=["1.7.0", "now"])
def test_a_term_that_falls_gets_the_same_marks(state, tmp_path, release):
    use_go(state)
    package = write_lab(tmp_path, 2025, GET_STATE, FALLING_TERM, RAFT)
    launcher = release.program("launcher") if release else LAUNCHER
    command = [launcher, "check", package, "--only=no-faults", "--strict", "--json", "--timeout=1m", "--artifacts", tmp_path / "runs"]
    result = subprocess.run(command, env=state.environment, capture_output=True, text=True, check=False)
    report = json.loads(result.stdout)
    run, = report["scenarios"]
    assert (result.returncode, report["ok"], run["result"], run["reason"]) == (8, False, "passed", None), result
    assert set(run) == {"name", "result", "duration_ms", "acknowledged", "reason", "seed"}
    assert [rule["name"] for rule in report["rules"] if rule["result"] == "suspected"] == ["term and vote are stored"]
    warning, = report["warnings"]
    assert warning.startswith("in no-faults, GetState reported term 0") and "The paper requires" in warning

    # 1.7.0 names the wrong rule, and deletes the logs.
    assert ("saves its term" if release else "never falls") in warning
    assert any(tmp_path.glob("runs/.*/no-faults/*/logs")) == (release is None)
    assert subprocess.check_output(["ls", tmp_path / "runs"]) == b"", "a script takes each directory for a failure"


@pytest.mark.slow
@pytest.mark.parametrize("release", [V1_7, None], ids=["1.7.0", "now"])
def test_checks_with_only_warnings_displace_no_failure(state, tmp_path, release):
    use_go(state)
    package = write_lab(tmp_path, 2025, GET_STATE, FALLING_TERM, RAFT)
    runs = pathlib.Path(state.home, "hive-runs")
    failures = [f"2020-01-01T000000Z-check-{number:02}" for number in range(99)]
    for name in failures:
        (runs / name).mkdir(parents=True)
        (runs / f".{name}").mkdir()  # of earlier warnings
    command = [release.program("launcher") if release else LAUNCHER, "check", package, "--only=late-message", "--json", "--timeout=1m"]
    named = set()
    for options in ["--repeat=2"], []:
        report = json.loads(subprocess.check_output(command + options, env=state.environment))
        named |= {pathlib.Path(breach["recording"]) for breach in report.get("breaches", [])}
    assert subprocess.check_output(["ls", runs], text=True).split() == failures
    assert set(runs.rglob("recording.jsonl")) == named
    assert release or (named and len(list(runs.glob(".*"))) <= 100)
