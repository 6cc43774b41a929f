"""`launcher check` with a real Raft behind the lab's adapter: each scenario convicts its typical bug, or is skipped."""

import json
import pathlib
import re
import time

import pytest
from check_pictures import judge_pictures
from cluster import ROOT, SLOWNESS
from labs import RAFT, check, use_go, write_lab

MANUAL = pathlib.Path(ROOT, "docs/your-raft.md").read_text()
SCENARIOS = re.findall(r"^\| `([a-z0-9-]+)` \|", MANUAL, re.MULTILINE)
JOBS = 5
ROUNDS_S = 150 * SLOWNESS  # the round that begins last must still end within the time limit of a test
PICTURE_TOLERANCE_S = 0.3 * SLOWNESS  # less than an election takes
TWO_COMMANDS, TWO_LEADERS, NO_MAJORITY = "two commands with index", "two leaders in term", "without a majority"

# By scenario: the switches of tests/lib/lab_raft.go, and what the check must have seen.
BUGS = {
    "deposed-append": ("old-appends", TWO_COMMANDS),
    "isolated-write": ("small-majority", NO_MAJORITY),
    "stale-follower": ("any-log", TWO_COMMANDS),
    "longer-log": ("length-alone", TWO_COMMANDS),
    "divergent-log": ("no-prev-term", TWO_COMMANDS),
    "misled-follower": ("apply-on-append", TWO_COMMANDS),
    "repaired-voter": ("keep-tail", TWO_COMMANDS),
    "figure-8": ("commit-old-terms", TWO_COMMANDS),
    "duplicates": ("count-replies", NO_MAJORITY),
    "late-message": ("always-truncate", TWO_COMMANDS),
    "slow-replies": ("match-own-log", NO_MAJORITY),
    "late-replies": ("old-replies", NO_MAJORITY),
    "late-votes": ("old-votes", TWO_COMMANDS),
    "duplicate-votes": ("count-votes", TWO_COMMANDS),
    "two-candidates": ("vote-twice", TWO_LEADERS),
    "own-vote": ("no-own-vote", TWO_LEADERS),
    "restart": ("follower-forgets", TWO_COMMANDS),
    "restarted-log": ("apply-at-start", TWO_COMMANDS),
    "restarted-voters": ("forget-vote", TWO_LEADERS),
}
OTHER_BUGS = {
    "deposed-append": ("go-on-as-follower", TWO_COMMANDS),
    "divergent-log": ("probe,commit-beyond", TWO_COMMANDS),
    "late-replies": ("keep-match", NO_MAJORITY),
    "two-candidates": ("append-frees-vote", TWO_LEADERS),
}
# A leader that has one open call for each follower needs the scenario to decide when that call returns.
BUGS_WITH_ONE_CALL = {
    "deposed-append": ("one-call,repeat-as-follower", TWO_COMMANDS),
    "slow-replies": ("one-call,match-own-log", NO_MAJORITY),
    "late-replies": ("one-call,old-replies", NO_MAJORITY),
}
STALLS = {
    "no-faults": ("timer-runs-on", "did not settle on a leader"),
    "leader-killed": ("wait-for-all", "no put succeeded"),
    "backlog": ("no-install", "no put succeeded"),
}
SKIPPED = ["answers", "cas", "deposed-read", "killed-after-ok"]


@pytest.fixture
def package(state, tmp_path):
    use_go(state)
    return write_lab(tmp_path, 2025, source=RAFT)


def rounds():
    """Yields as long as there is time for another try. An election that a scenario did not plan can hide a bug or prevent the
    situation, and a busy machine has many such elections, so no fixed number of tries is enough."""
    deadline = time.monotonic() + ROUNDS_S
    while time.monotonic() < deadline:
        yield


def in_groups(names):
    """Splits the names into groups whose scenarios can all run at once, so that a round of a test is short."""
    return [names[start:start + JOBS] for start in range(0, len(names), JOBS)]


def run_scenarios(state, package, names, *options):
    result = check(state, package, ".", f"--only={','.join(names)}", f"--jobs={JOBS}", "--json", *options)
    return json.loads(result.stdout)


def convict(state, package, bugs, result, *options):
    """Runs each scenario with its own bug, all in one check, and repeats those that have not convicted it."""
    state.environment["LAB_FAULT"] = ",".join(f"{name}:{switch}" for name, (switches, _) in bugs.items() for switch in switches.split(","))
    missed = dict.fromkeys(bugs)
    for _ in rounds():
        runs = run_scenarios(state, package, missed, "--junit=junit.xml", *options)["scenarios"]
        assert not judge_pictures(package / "junit.xml", PICTURE_TOLERANCE_S)[1]
        assert all(run["section"] for run in runs if TWO_COMMANDS in (run["reason"] or "")), "scripts give marks by the rule under test"
        missed = {run["name"]: (run["result"], run["reason"]) for run in runs
                  if run["result"] != result or not run["acknowledged"] or bugs[run["name"]][1] not in run["reason"]}
        if not missed:
            break
    assert not missed


def test_each_scenario_has_a_bug_or_is_skipped():
    assert sorted([*BUGS, *STALLS, *SKIPPED, "random"]) == sorted(SCENARIOS)


@pytest.mark.slow
@pytest.mark.parametrize("bugs", [
    *(pytest.param({name: BUGS[name] for name in group}, id=f"from-{group[0]}") for group in in_groups(list(BUGS))),
    pytest.param(OTHER_BUGS, id="other"),
    pytest.param(BUGS_WITH_ONE_CALL, id="one-call"),
])
def test_each_scenario_convicts_its_bug(state, package, bugs):
    convict(state, package, bugs, "broken")


@pytest.mark.slow
@pytest.mark.parametrize("name", STALLS)
def test_each_scenario_of_progress_convicts_its_bug(state, package, name):
    convict(state, package, {name: STALLS[name]}, "no_progress", f"--timeout={4 * SLOWNESS}s")


@pytest.mark.slow
@pytest.mark.parametrize("names", in_groups([name for name in SCENARIOS if name not in SKIPPED]), ids=lambda names: f"from-{names[0]}")
def test_without_a_bug_each_scenario_passes(state, package, names):
    for _ in rounds():
        report = run_scenarios(state, package, names, "--timeout=1m")
        assert report["ok"], report
        assert all("a backlog of 1000 was not tested" in warning for warning in report["warnings"]), report  # on a busy machine
        if not (names := [run["name"] for run in report["scenarios"] if run["result"] != "passed"]):
            break
    assert not names, report


def test_skipped_scenarios_test_no_rule(state, package):
    """These are all the scenarios that exercise a rule of section 8."""
    report = run_scenarios(state, package, ["no-faults", *SKIPPED], "--timeout=1m")
    assert [run["result"] for run in report["scenarios"]] == ["passed"] + ["skipped"] * len(SKIPPED), report
    assert {rule["result"] for rule in report["rules"]} == {"not_tested"}, report


@pytest.mark.slow
@pytest.mark.parametrize("name, switches, reason", [
    ("late-replies", "long-rest,old-replies", "a call failed before its late reply arrived"),
    ("deposed-append", "leader-ignores-votes", "the old leader did not step down"),
], ids=["no-open-call", "not-deposed"])
def test_a_scenario_has_not_passed_if_its_situation_did_not_arise(state, package, name, switches, reason):
    state.environment["LAB_FAULT"] = switches
    for _ in rounds():
        run, = run_scenarios(state, package, [name], "--timeout=2m")["scenarios"]
        if run["result"] == "passed" or run["reason"] == reason:
            break
    assert (run["result"], run["reason"]) == ("not_tested", reason), run


def test_the_heading_is_the_fact_and_no_rule_is_guessed(state, package):
    """The follower answers its client from the wrong entry, so the history is not linearizable either."""
    state.environment["LAB_FAULT"] = "probe,commit-beyond"
    for _ in rounds():
        if "BROKEN" in (text := check(state, package, ".", "--only=restarted-log,misled-follower", "--jobs=2").stdout):
            break
    assert re.search(r"\n[a-z-]+: two commands with index \d+, at .*\n  contract  All peers deliver", text, re.DOTALL), text
    assert not re.search(r"linearizable|Section|lesson|test failed|contradicted", text), text


def test_a_stalled_repair_shows_a_rejected_append(state, package):
    state.environment["LAB_FAULT"] = "reject-in-place"
    for _ in rounds():
        run, = run_scenarios(state, package, ["divergent-log"], f"--timeout={3 * SLOWNESS}s")["scenarios"]
        example = re.search(r"\n(r\d)>(r\d) (AppendEntries Term=\d+ PrevLogIndex=\d+ PrevLogTerm=\d+ LeaderCommit=\d+)\n"
                            r"\2>\1 (AppendEntriesReply Term=\d+ NextIndex=\d+)\n", run.get("seen") or "")
        if example and run["faults"]:
            break
    assert run["result"] == "no_progress" and example, run
    leader, follower, append, reply = example.groups()
    assert f"{leader}>{follower} {append} " in pathlib.Path(run["logs"], f"{leader}.messages").read_text()
    assert f"{follower}>{leader} {reply} Success=false" in pathlib.Path(run["logs"], f"{follower}.messages").read_text()


@pytest.mark.slow
def test_the_restart_scenario_provokes_a_snapshot_that_moves_the_service_backwards(state, package):
    state.environment["LAB_FAULT"] = "old-snapshots"
    for _ in rounds():
        if (report := run_scenarios(state, package, ["restart"], "--timeout=1m"))["warnings"]:
            break
    assert re.match(r"in restart, applyCh delivered the snapshot of index \d+ after index \d+", report["warnings"][0]), report


def test_the_manual_tells_teachers_about_the_raft_in_the_tests():
    assert "`tests/lib/lab_raft.go`" in MANUAL.partition("## Grading")[2].partition("\n## ")[0]


def test_the_manual_leaves_data_races_to_the_race_detector():
    assert "`go test -race`" in MANUAL
