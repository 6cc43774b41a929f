"""`launcher check` with a real Raft behind the lab's adapter: each scenario convicts its typical bug, or is skipped."""

import contextlib
import json
import pathlib
import re
import shlex
import time

import pytest
from check_pictures import judge_pictures
from cluster import SLOWNESS, await_
from lab_bugs import BUGS, BUGS_WITH_ONE_CALL, MINOR_BUGS, OTHER_BUGS, STALLS, TWO_COMMANDS, switches_for
from labs import MANUAL, RAFT, SCENARIOS, check, use_go, write_lab
from launched import LAUNCHER
from terminal import Terminal

JOBS = 5
ROUNDS_S = 150 * SLOWNESS  # the round that begins last must still end within the time limit of a test
PICTURE_TOLERANCE_S = 0.3 * SLOWNESS  # less than an election takes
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
    state.environment["LAB_FAULT"] = switches_for(bugs)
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
    assert sorted({*BUGS, *STALLS, *SKIPPED, "random"}) == sorted(SCENARIOS)


@pytest.mark.slow
@pytest.mark.parametrize("bugs", [
    *(pytest.param({name: BUGS[name] for name in group}, id=f"from-{group[0]}") for group in in_groups(list(BUGS))),
    *(pytest.param({name: OTHER_BUGS[name] for name in group}, id=f"other-from-{group[0]}") for group in in_groups(list(OTHER_BUGS))),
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


@pytest.mark.slow
def test_a_minor_breach_is_a_warning_that_names_it(state, package):
    """The two bugs of timers get the same kind of warning, and a report has one of each kind."""
    suspected = set()
    state.environment["LAB_FAULT"] = switches_for(MINOR_BUGS)
    for names in [name for name in MINOR_BUGS if name != "own-vote"], ["own-vote"]:
        for _ in rounds():
            report = run_scenarios(state, package, names, "--timeout=12s")
            assert report["ok"], str(report)
            assert [breach["reason"] for breach in report["breaches"]] == report["warnings"]
            assert all(pathlib.Path(breach["recording"]).exists() for breach in report["breaches"])
            suspected |= {rule["name"] for rule in report["rules"] if rule["result"] == "suspected"}
            if not (names := [name for name in names if not re.search(f"in {name}, [^']*{MINOR_BUGS[name][1]}", str(report["warnings"]))]):
                break
        assert not names, report
    assert suspected == {"any majority makes progress", "commit on a majority", "leaders of earlier terms are rejected",
                         "term and vote are stored"}


def test_a_minor_breach_fails_a_strict_check(state, package):
    state.environment["LAB_FAULT"] = "candidate-forgets"
    for _ in rounds():
        if "warning" in (result := check(state, package, ".", "--only=restarted-log", "--strict")).stdout:
            break
    assert result.returncode == 8 and result.stdout.endswith("; --strict allows no term that a restart loses\n"), result
    assert "with a warning: a term that a restart loses\n" in result.stdout and ": WARNING: term that a restart loses\n" in result.stdout, result
    parts = dict(re.findall(r"^  (repeat|watch|logs) +(.*)", result.stdout, re.MULTILINE))
    assert "--only restarted-log" in parts["repeat"] and pathlib.Path(parts["logs"], "r1.messages").exists()
    assert "--strict" in shlex.split(parts["repeat"])
    assert "GetState reported term" in pathlib.Path(shlex.split(parts["watch"])[-1]).read_text()


@pytest.mark.slow
def test_the_logs_of_a_warning_outlast_further_attempts(state, tmp_path):
    """The scenario cannot depose this leader, so it makes three attempts. The term falls only until a warning is kept."""
    use_go(state)
    package = write_lab(tmp_path, 2025, "return rf.Term, rf.role == leader", """
        runs, _ := os.ReadDir(os.Getenv("RUNS")) // the hidden directory comes first
        if kept, _ := os.ReadDir(os.Getenv("RUNS") + "/" + runs[0].Name()); len(kept) == 0 && rf.role == follower && rf.last() == 2 {
            println("my own print")
            return 0, false
        }
        return rf.Term, rf.role == leader""", RAFT)
    state.environment["LAB_FAULT"] = "leader-ignores-votes"
    for number, _ in enumerate(rounds()):
        runs = state.environment["RUNS"] = str(tmp_path / f"runs-{number}")
        report = run_scenarios(state, package, ["deposed-append"], "--timeout=1m", "--artifacts", runs)
        if report["warnings"] and report["scenarios"][0]["result"] == "not_tested":
            break
    breach, = report["breaches"]
    assert breach["reason"].endswith("a term never falls"), breach
    logs = pathlib.Path(breach["logs"])
    assert any("my own print" in log.read_text() for log in logs.iterdir())
    assert {path.name for path in logs.parent.iterdir()} == {"logs", "recording.jsonl"}


@pytest.mark.slow
@pytest.mark.parametrize("options", [[], ["--no-snapshots"]], ids=["snapshots", "none"])
def test_a_failure_in_a_second_part_names_the_snapshots_that_were_taken(state, tmp_path, options):
    """The peers print each call of Snapshot. Only the second part has calls at other indexes than multiples of ten."""
    use_go(state)
    start = "Snapshot(index int, snapshot []byte) {"
    package = write_lab(tmp_path, 2025, start, start + 'println("compacted", index)', RAFT)
    state.environment["LAB_FAULT"] = "retry-when-deposed"
    for _ in rounds():
        text = check(state, package, ".", "--only=isolated-write", *options).stdout
        if not (logs := re.search(r"\n  logs +(.*)", text)):
            continue
        printed = {log.stem for log in pathlib.Path(logs[1]).iterdir() if re.search(r"compacted \d*[1-9]\b", log.read_text())}
        named = set(re.findall(r"r\d", "".join(re.findall(r"snapshots after every entry.*", text))))
        if "s  part 2: a deposed leader" in text and named == printed:  # a call can also follow the failure
            break
    assert "part 2 begins\n" in text and "\n  part 2    The plan: depose a leader" in text and "s  part 2: a deposed leader" in text, text
    assert named == printed and bool(named) != bool(options), text
    assert not named or f"  {' '.join(sorted(named))}: a snapshot after every entry" in text, text


@pytest.mark.slow
@pytest.mark.parametrize("name, fault, expected", [
    ("isolated-write", "retry-when-deposed", r"^isolated-write: .*: a snapshot after every entry.*\n  snapshots after every entry"),
    ("restart", "saves-old-snapshots", r"^  warning   in restart, .*: WARNING"),
], ids=["second-part", "warning"])
def test_an_explanation_fits_one_screen(state, package, name, fault, expected):
    state.environment["LAB_FAULT"] = fault
    for _ in rounds():
        with contextlib.closing(Terminal(state.environment)) as terminal:
            terminal.type(f"cd '{package}' && {LAUNCHER} check . --only={name} --artifacts=runs\n")
            await_(lambda shown=terminal.text: re.search(r"\n\d passed.*\nready", shown()), "the check has ended", ROUNDS_S)
            screen = terminal.text()
        if re.search(r"\n  snapshots |: WARNING", screen):
            break
    assert re.search(expected, screen, re.MULTILINE | re.DOTALL), screen


@pytest.mark.slow
def test_pre_votes_and_a_slow_leader_get_no_warning(state, package):
    state.environment["LAB_FAULT"] = "pre-vote,one-call,step-back,heartbeats"
    report = run_scenarios(state, package, [name for name in MINOR_BUGS if name != "restart"], "--timeout=1m")
    assert report["ok"] and not report["warnings"], report


@pytest.mark.slow
def test_the_puts_of_the_check_are_no_progress_of_a_repair(state, package):
    """A candidate that was left behind wins, and each put moves its rejected appends forward."""
    state.environment["LAB_FAULT"] = "count-refusals"
    for _ in rounds():
        report = run_scenarios(state, package, ["backlog"], f"--timeout={3 * SLOWNESS}s")
        run, = report["scenarios"]
        assert "advanced" not in (run["reason"] or "") and "its limit" not in (run["reason"] or ""), run
        if "of them negative\nthe last rejection" in (run.get("seen") or ""):
            break
    assert run["result"] == "no_progress" and "no put succeeded" in run["reason"], run


@pytest.mark.slow
@pytest.mark.parametrize("name, switches", [("restart", "follower-forgets"), ("repaired-voter", "keep-tail,slow-requests")])
def test_a_bug_is_found_in_every_run(state, package, name, switches):
    state.environment["LAB_FAULT"] = switches
    runs = run_scenarios(state, package, [name], f"--repeat={2 * JOBS}", "--timeout=1m")["scenarios"]
    assert {run["result"] for run in runs} - {"not_tested"} == {"broken"}, runs


def test_skipped_scenarios_test_no_rule(state, package):
    """These are all the scenarios that exercise a rule of section 8."""
    report = run_scenarios(state, package, ["no-faults", *SKIPPED], "--timeout=1m")
    assert [run["result"] for run in report["scenarios"]] == ["passed"] + ["skipped"] * len(SKIPPED), report
    assert {rule["result"] for rule in report["rules"]} == {"not_tested"}, report


@pytest.mark.slow
@pytest.mark.parametrize("name, switches, reason", [
    ("late-replies", "long-rest,old-replies", "a call failed before its late reply arrived"),
    ("deposed-append", "leader-ignores-votes", "the old leader did not step down"),
    ("late-replies", "check-quorum,one-call", "the leader stepped down while it had no majority"),
], ids=["no-open-call", "not-deposed", "stepped-down"])
def test_a_scenario_has_not_passed_if_its_situation_did_not_arise(state, package, name, switches, reason):
    state.environment["LAB_FAULT"] = switches
    for _ in rounds():
        run, = run_scenarios(state, package, [name], "--timeout=2m")["scenarios"]
        if run["result"] == "passed" or run["reason"] == reason:
            break
    assert (run["result"], run["reason"]) == ("not_tested", reason), run


@pytest.mark.slow
@pytest.mark.parametrize("switches", ["go-on-as-follower", "one-call,repeat-as-follower"])
def test_a_deposed_leader_does_not_pass_because_the_followers_time_out_before_its_append(state, tmp_path, switches):
    """The followers time out only in the first attempt, so a further attempt can find the bug."""
    use_go(state)
    package = write_lab(tmp_path, 2025, "index := args.PrevLogIndex\n", """index := args.PrevLogIndex
        if os.Mkdir(os.Getenv("MARKS")+string(rune('0'+rf.me)), 0o700) == nil {
            os.Mkdir("first-attempt", 0o700)
        }
        _, missing := os.Stat("first-attempt")
        if count := len(args.Entries); missing == nil && count > 0 && args.Entries[count-1].Term < rf.lastTerm() {
            for rf.Term <= args.Term {
                rf.campaign()
            }
        }
        """, RAFT)
    for number in range(3):
        state.environment.update(LAB_FAULT=switches, MARKS=str(tmp_path / f"started-{number}-"))
        run, = run_scenarios(state, package, ["deposed-append"])["scenarios"]
        if run["result"] != "passed" and run["acknowledged"]:
            break
    assert run["result"] != "passed" and run["acknowledged"], run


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
    assert re.match(r"in restart, .* snapshot of index \d+ .* index \d+, .* moves the service backwards", report["warnings"][0]), report


def test_the_manual_tells_teachers_about_the_raft_in_the_tests():
    assert "`tests/lib/lab_raft.go`" in MANUAL.partition("## Grading")[2].partition("\n## ")[0]


def test_the_manual_leaves_data_races_to_the_race_detector():
    assert "`go test -race`" in MANUAL
