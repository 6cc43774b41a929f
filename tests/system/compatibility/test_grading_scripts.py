"""A script that grades a Go lab with `launcher check` of 1.7.0 decides the same today."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess

import pytest
from labs import RAFT, use_go, write_lab
from launched import LAUNCHER
from releases import V1_7

# Followers report term 0 for a while, and no peer restarts.
GET_STATE = "return rf.Term, rf.role == leader"
FALLING_TERM = "if rf.role == follower && rf.last() > 2 && rf.last() < 10 { return 0, false }; " + GET_STATE
AS_PROCESS_1 = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child", "--mount-proc"]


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


@pytest.fixture
def contained_check(state):
    """Starts checks that all have the same pid, as in containers."""
    if subprocess.run([*AS_PROCESS_1, "true"], capture_output=True, check=False).returncode:
        pytest.skip("missing: process namespaces")
    with contextlib.ExitStack() as checks:
        def start(*words):
            command = [*AS_PROCESS_1, LAUNCHER, "check", "--only=no-faults", "--json", "--timeout=1m", *words]
            check = subprocess.Popen(command, env=state.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True)
            checks.enter_context(check)
            checks.callback(check.kill)
            return check
        yield start


def pause(check):
    """Pauses a check once it has chosen its directories, and returns it."""
    assert check.stderr.readline().startswith(b"checking")
    os.killpg(check.pid, signal.SIGSTOP)
    return check


def resume(check):
    """Lets a paused check run to its end, and returns its report."""
    os.killpg(check.pid, signal.SIGCONT)
    return json.loads(check.communicate()[0])


@pytest.mark.slow
def test_a_check_that_passes_spares_the_warnings_of_another_with_its_pid(state, tmp_path, contained_check):
    """Both checks start in the same second. Their --artifacts is a folder in which every user may write."""
    use_go(state)
    faulty = write_lab(tmp_path / "faulty", 2025, GET_STATE, FALLING_TERM, RAFT)
    correct = write_lab(tmp_path / "correct", 2025, source=RAFT)
    for number in range(20):
        runs = tmp_path / f"runs-{number}"
        runs.mkdir()
        runs.chmod(0o1777)
        warned, passing = (pause(contained_check(package, "--artifacts", runs)) for package in (faulty, correct))
        if any(runs.glob("[0-9]*-check-*.2")):
            break
    else:
        pytest.fail("no two checks have started in the same second")
    breach, = resume(warned)["breaches"]
    assert not resume(passing)["warnings"]
    assert any(pathlib.Path(breach["logs"]).glob("*.log")) and pathlib.Path(breach["recording"]).exists()
    assert len(list(runs.iterdir())) == 1, "the check that has passed leaves nothing"


def test_checks_that_start_at_once_get_their_own_directories(tmp_path, contained_check):
    runs = tmp_path / "runs"
    checks = [contained_check("sleep 600", "--artifacts", runs, "--junit", tmp_path / f"{number}.xml") for number in range(8)]
    for check in checks:
        pause(check)
    assert len(list(runs.glob("[0-9]*"))) == len(checks)
