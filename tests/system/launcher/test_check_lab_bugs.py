"""`launcher check` with a real Raft behind the lab's adapter: each scenario convicts its typical bug, or is skipped."""

import json
import pathlib
import re

import pytest
from cluster import ROOT, SLOWNESS
from labs import RAFT, check, use_go, write_lab

MANUAL = pathlib.Path(ROOT, "docs/your-raft.md").read_text()
SCENARIOS = re.findall(r"^\| `([a-z0-9-]+)` \|", MANUAL, re.MULTILINE)
ROUNDS = 4  # an election that a scenario did not plan can hide a bug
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


def run_scenarios(state, package, names, *options):
    result = check(state, package, ".", f"--only={','.join(names)}", "--jobs=5", "--json", *options)
    return json.loads(result.stdout)


def convict(state, package, bugs, result, *options):
    """Runs each scenario with its own bug, all in one check, and repeats those that have not convicted it."""
    state.environment["LAB_FAULT"] = ",".join(f"{name}:{switch}" for name, (switches, _) in bugs.items() for switch in switches.split(","))
    missed = dict.fromkeys(bugs)
    for _ in range(ROUNDS):
        runs = run_scenarios(state, package, missed, *options)["scenarios"]
        assert all(run["section"] for run in runs if TWO_COMMANDS in (run["reason"] or "")), "scripts give marks by the rule under test"
        missed = {run["name"]: (run["result"], run["reason"]) for run in runs
                  if run["result"] != result or bugs[run["name"]][1] not in run["reason"]}
        if not missed:
            break
    assert not missed


def test_each_scenario_has_a_bug_or_is_skipped():
    assert sorted([*BUGS, *STALLS, *SKIPPED, "random"]) == sorted(SCENARIOS)


@pytest.mark.slow
@pytest.mark.parametrize("bugs", [BUGS, OTHER_BUGS, BUGS_WITH_ONE_CALL], ids=["typical", "other", "one-call"])
def test_each_scenario_convicts_its_bug(state, package, bugs):
    convict(state, package, bugs, "broken")


@pytest.mark.slow
def test_each_scenario_of_progress_convicts_its_bug(state, package):
    convict(state, package, STALLS, "no_progress", f"--timeout={4 * SLOWNESS}s")


@pytest.mark.slow
def test_without_a_bug_nothing_is_accused_and_skipped_scenarios_test_no_rule(state, package):
    report = run_scenarios(state, package, SCENARIOS)
    results = {run["name"]: run["result"] for run in report["scenarios"]}
    assert report["ok"] and not report["warnings"] and [name for name in results if results[name] == "skipped"] == SKIPPED, report
    assert {rule["result"] for rule in report["rules"] if rule["section"] == "8"} == {"not_tested"}, report
    for _ in range(ROUNDS):
        if untested := [name for name in results if results[name] == "not_tested"]:
            results.update((run["name"], run["result"]) for run in run_scenarios(state, package, untested)["scenarios"])
    assert set(results.values()) == {"passed", "skipped"}, results


@pytest.mark.slow
def test_a_scenario_has_not_passed_if_its_late_reply_finds_no_call(state, package):
    state.environment["LAB_FAULT"] = "long-rest,old-replies"
    run, = run_scenarios(state, package, ["late-replies"], "--timeout=2m")["scenarios"]
    assert run["result"] == "not_tested" and run["reason"] == "a call failed before its late reply arrived", run


def test_the_heading_is_the_fact_and_no_rule_is_guessed(state, package):
    """The follower answers its client from the wrong entry, so the history is not linearizable either."""
    state.environment["LAB_FAULT"] = "probe,commit-beyond"
    for _ in range(ROUNDS):
        if "BROKEN" in (text := check(state, package, ".", "--only=restarted-log,misled-follower", "--jobs=2").stdout):
            break
    assert re.search(r"\n[a-z-]+: two commands with index \d+, at .*\n  contract  All peers deliver", text, re.DOTALL), text
    assert not re.search(r"linearizable|Section|lesson|test failed|contradicted", text), text


def test_a_stalled_repair_shows_a_rejected_append(state, package):
    state.environment["LAB_FAULT"] = "reject-in-place"
    for _ in range(ROUNDS):
        run, = run_scenarios(state, package, ["divergent-log"], f"--timeout={3 * SLOWNESS}s")["scenarios"]
        if "negative" in (run.get("seen") or "") and run["faults"]:
            break
    example = re.search(r"\n(r\d)>(r\d) (AppendEntries Term=\d+ PrevLogIndex=\d+ PrevLogTerm=\d+ LeaderCommit=\d+)\n"
                        r"\2>\1 (AppendEntriesReply Term=\d+ NextIndex=\d+)\n", run["seen"])
    assert run["result"] == "no_progress" and example, run
    leader, follower, append, reply = example.groups()
    assert f"{leader}>{follower} {append} " in pathlib.Path(run["logs"], f"{leader}.messages").read_text()
    assert f"{follower}>{leader} {reply} Success=false" in pathlib.Path(run["logs"], f"{follower}.messages").read_text()


def test_the_manual_leaves_data_races_to_the_race_detector():
    assert "`go test -race`" in MANUAL
