"""The Go lab of 6.824 and 6.5840 under `launcher check` and `launcher --replica`, with a stand-in for a solution."""

import json
import pathlib
import re
import shlex
import signal
import subprocess
import time
import xml.etree.ElementTree

import pytest
from cluster import PATIENCE_S, SLOWNESS, await_
from labs import UNAVAILABLE, check, use_go, write_lab
from launched import LAUNCHER
from replicas import Replicas
from terminal import Terminal


@pytest.fixture
def lab(state, tmp_path):
    use_go(state)
    return tmp_path / "my labs"


def contents(top):
    return {path: path.is_file() and path.read_bytes() for path in top.rglob("*")}


@pytest.mark.parametrize("year, folder", [(2018, "src/raft"), (2020, "src"), (2022, "."), (2025, "src/raft1")])
def test_one_command_checks_the_lab_and_changes_no_file(state, lab, year, folder):
    if year == 2020:  # Go allows no spaces with relative imports
        lab = lab.with_name("labs")
    write_lab(lab, year)
    before = contents(lab)
    result = check(state, lab / folder, ".", "--only=no-faults,cas,isolated-write", "--jobs=2", "--json", f"--timeout={4 * SLOWNESS}s")
    assert result.returncode == 7, result
    report = json.loads(result.stdout)
    assert [found["result"] for found in report["scenarios"]] == ["passed", "skipped", "broken"] and not report["warnings"], result
    assert "without a majority" in report["scenarios"][2]["reason"] and report["scenarios"][2]["repeat"].endswith(" .")
    assert contents(lab) == before
    unused = "tester1/annotation.go raft1/server.go" if year == 2025 else "raft/config.go"
    assert f"\nnot used, since the adapter takes their place: labrpc/labrpc.go {unused}\n" in result.stderr, result


@pytest.mark.parametrize("year, path", [(2022, "raft/persister.go"), (2025, "tester1/persister.go")])
def test_the_labs_own_persister_is_used(state, lab, year, path):
    """The solution saves nil once it has a snapshot, and its persister then keeps the old one."""
    package = write_lab(lab, year, "rf.save(rf.persister.ReadSnapshot())", "rf.save(nil)")
    persister, saving = lab / "src" / path, "p.raftstate, p.snapshot = "
    persister.write_text(persister.read_text().replace(saving, "if snapshot == nil { snapshot = p.snapshot }; " + saving))
    result = check(state, package, ".", "--only=no-faults")
    assert result.returncode == 0 and "persister" not in result.stderr, result


@pytest.mark.parametrize("old, new", [('import "sync"\n', 'import "sync"\n' + UNAVAILABLE), (" sync.Mutex", " *sync.Mutex")],
                         ids=["does-not-build", "needs-a-constructor"])
def test_a_persister_that_cannot_be_used_is_named(state, lab, old, new):
    package = write_lab(lab, 2022)
    (package / "persister.go").write_text((package / "persister.go").read_text().replace(old, new))
    result = check(state, package, ".", "--only=no-faults")
    assert result.returncode == 0 and re.search("not used, .* raft/persister.go", result.stderr), result


def test_snapshots_can_be_left_out(state, lab):
    package = write_lab(lab, 2022, 'fmt.Println("snapshot at", index)', 'panic(fmt.Sprint("unfinished at ", index))')
    result = check(state, package, ".", "--only=no-faults")
    assert result.returncode == 1 and "exited with status 2" in result.stdout and f"{package}/raft.go:" in result.stdout, result
    assert check(state, package, ".", "--only=no-faults", "--no-snapshots").returncode == 0


def test_one_panic_is_explained_once(state, lab):
    """The addresses and the index in the output differ from run to run."""
    package = write_lab(lab, 2022, "	var state bytes.Buffer\n", "	var state bytes.Buffer\n	_ = make([]int, 1)[rf.last()/2*os.Getpid()]\n")
    words = ".", "--only=no-faults,leader-killed,duplicates"
    report = json.loads(check(state, package, *words, "--json").stdout)
    assert [(found["result"], found["cause"]) for found in report["scenarios"]] == [("crashed", 0)] * 3, report
    text = check(state, package, *words).stdout
    assert text.count("panic: ") == 1 and "alike     no-faults, leader-killed, duplicates\n" in text, text


def test_two_panics_through_one_helper_are_two_failures(state, lab):
    package = write_lab(lab, 2022, "func (rf *Raft) save(snapshot []byte) {", """func assert(isTrue bool) {
        if !isTrue { panic("assertion failed") }
    }
    func (rf *Raft) save(snapshot []byte) {
        folder, _ := os.Getwd()
        assert(rf.last() < 2 || !bytes.Contains([]byte(folder), []byte("/leader-killed/")))
        assert(rf.last() < 3)""")
    report = json.loads(check(state, package, ".", "--only=no-faults,leader-killed,duplicates", "--json").stdout)
    assert [(found["result"], found["cause"]) for found in report["scenarios"]] == [("crashed", 0), ("crashed", 1), ("crashed", 0)], report


@pytest.mark.parametrize("method, named", [
    ("", "applyCh delivered"),
    ("func (rf *Raft) CondInstallSnapshot(int, int, []byte) bool { return true }", "CondInstallSnapshot accepted"),
    ("func (rf *Raft) CondInstallSnapshot(int, int, []byte) bool { return rf.me != 0 }", None),
], ids=["delivered", "accepted", "only-offered"])
def test_a_snapshot_that_moves_the_service_backwards_fails_only_a_strict_check(state, lab, method, named):
    state.environment["LAB_FAULT"] = "old-snapshot"
    package = write_lab(lab, 2022, "func Make(", f"{method}\n\nfunc Make(")
    words = ".", "--only=no-faults", "--json", "--junit=junit.xml"
    for options, status in ([], 0), (["--strict"], 8 if named else 0):
        result = check(state, package, *words, *options)
        report = json.loads(result.stdout)
        assert result.returncode == status and report["ok"] == (status == 0) and report["scenarios"][0]["result"] == "passed", result
        assert len(report["warnings"]) == bool(named), report
        assert not named or f"{named} the snapshot of index 10 after index 15, at r" in report["warnings"][0], report
        assert len(xml.etree.ElementTree.parse(package / "junit.xml").findall(".//error")) == bool(status)


def first_run(state, package, fault, scenario="no-faults", reason=""):
    """A stall is awaited briefly, and again with patience if that was too short for the machine."""
    state.environment["LAB_FAULT"] = fault
    for timeout in 2, 20 * SLOWNESS:
        result = check(state, package, ".", f"--only={scenario}", "--json", f"--timeout={timeout}s")
        found, = json.loads(result.stdout)["scenarios"]
        if re.search(reason, found["reason"] or ""):
            break
    assert re.search(reason, found["reason"] or ""), found
    assert result.returncode == {"skipped": 0, "broken": 7}.get(found["result"], 1), result
    return found


BREACHES = {
    "twice": ("no-faults", "broken", "delivered index 2 twice", "once and in order"),
    "gap": ("no-faults", "broken", "delivered index 3 after 1", "once and in order"),
    "wrong-index": ("no-faults", "broken", r"Start returned index 0 .* with index 1, at r1 \(peer 0\)", "Start returns"),
    "wrong-term": ("no-faults", "broken", "Start returned term -1, but GetState reports term 42", "Start returns"),
    "start-anywhere": ("no-faults", "broken", "the peer does not lead", "Start returns"),
    "no-op": ("no-faults", "broken", "type int with index 1", "no no-op"),
    "two-leaders": ("no-faults", "broken", r"^two leaders in term 42: r1 r3 \(peers 0 2\)", "one leader"),
    "other-command": ("no-faults", "broken", r"two commands with index \d+, at .*r2", "the same command"),
    "other-snapshot": ("no-faults", "broken", "never passed to Snapshot", "index of a snapshot"),
    "drops-snapshot": ("backlog", "broken", "replaced by an empty one", "at each save"),
    "no-trimming": ("backlog", "broken", r"still has entry \d+ after Snapshot", "neither older entries"),
    "snapshot-in-state": ("backlog", "broken", "a copy of the snapshot", "nor the snapshot"),
    "followers-never-apply": ("no-faults", "no_progress", r"r2 r3 r4 r5 \(peers 1 2 3 4\) did not apply", "also a follower"),
    "gives-up": ("duplicates", "no_progress", "did not apply", "also a follower"),
    "old-term": ("no-faults", "no_progress", "did not settle on a leader", "at all peers"),
}


@pytest.mark.parametrize("fault", BREACHES)
def test_the_broken_clause_of_the_contract_is_named(state, lab, fault):
    scenario, result, reason, clause = BREACHES[fault]
    found = first_run(state, write_lab(lab, 2025), fault, scenario, reason)
    assert found["result"] == result and clause in found["contradicted"] and found["section"] == "", found


@pytest.mark.parametrize("fault, reason", [
    ("skeleton", "no peer called another one, and GetState reported no leader"),
    ("only-elections", "^a leader was elected, and Start accepted commands, but applyCh delivered none$"),
    ("endless-repair", "no put succeeded"),  # the requests of the check do not renew its deadline
])
def test_a_stall_is_described_without_a_guess(state, lab, fault, reason):
    found = first_run(state, write_lab(lab, 2022), fault, reason=reason)
    assert found["result"] == "no_progress" and found["seen"] and not found["rule"] and not found["hints"], found


def test_a_breach_before_the_first_reply_skips_no_graded_scenario(state, lab):
    state.environment["LAB_FAULT"] = "no-op"
    report = json.loads(check(state, write_lab(lab, 2022), ".", "--only=no-faults,leader-killed", "--json").stdout)
    assert [found["result"] for found in report["scenarios"]] == ["broken", "broken"] and report["finished"], report


def test_a_deadlock_shows_where_the_goroutines_wait(state, lab):
    state.environment["LAB_FAULT"] = "holds-lock"
    found, = json.loads(check(state, write_lab(lab, 2022), ".", "--only=no-faults", "--json", "--timeout=10m").stdout)["scenarios"]
    assert found["result"] == "no_progress" and "Snapshot(10)" in found["reason"], found
    assert re.search(r"chan send in \(\*Raft\).apply, raft.go:\d+\n.*Lock in \(\*Raft\).Snapshot", found["waiting"], re.DOTALL), found
    assert any("goroutine" in log.read_text() for log in pathlib.Path(found["logs"]).glob("*.log"))


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["start-calls", "start-prints"])
def test_a_wait_for_the_launcher_is_not_timed(state, lab, tmp_path, fault):
    state.environment.update(LAB_FAULT=fault, LAB_FOLDER=str(tmp_path))
    launcher = state.start("check", shlex.quote(str(write_lab(lab, 2022))), "--only=no-faults")
    await_((tmp_path / "started").exists, "Start was called", 4 * PATIENCE_S)
    launcher.signal(signal.SIGSTOP)
    (tmp_path / "stopped").touch()
    time.sleep(7)  # longer than a method may take
    launcher.signal(signal.SIGCONT)
    assert launcher.await_end() == 0, launcher.text


def test_a_leader_stays_in_the_minority_until_start_has_returned(state, lab):
    state.environment["LAB_FAULT"] = "start-waits"
    found, = json.loads(check(state, write_lab(lab, 2022), ".", "--only=isolated-write", "--json", "--timeout=10m").stdout)["scenarios"]
    assert "Start did not return" in " ".join([found["reason"], *found["hints"]]), found
    starts = [(int(number), log.name) for log in pathlib.Path(found["logs"]).glob("*.log")
              for number in re.findall(r"started \{\S+ (\d+)", log.read_text())]
    assert max(starts)[1] == "r1.log", "the scenario went on without waiting"


def test_a_field_in_lower_case_is_named_but_fails_nothing_by_itself(state, lab):
    package = write_lab(lab, 2022, "Term, PrevIndex int", "term, PrevIndex int")
    assert not first_run(state, package, "only-elections", reason="lower case: Copy.term$")["rule"]
    state.environment["LAB_FAULT"] = ""
    result = check(state, package, ".", "--only=no-faults")
    assert result.returncode == 0 and re.search("warning .*Copy.term", result.stdout), result


def test_restarts_are_tested_once_the_lab_saves_anything(state, lab):
    package = write_lab(lab, 2022)
    assert first_run(state, package, "saves-nothing", "restarted-log", "saves nothing yet")["result"] == "skipped"
    assert first_run(state, package, "", "restarted-log", "without a majority")["result"] == "broken"


@pytest.mark.parametrize("old, new, named", [
    ("CommandIndex", "Index", "an ApplyMsg with CommandIndex int"),
    ("func (rf *Raft) Start(command interface{})", "type Op interface{}\nfunc (rf *Raft) Start(command Op)", "Start(command interface{})"),
], ids=["2017", "named-type"])
def test_an_unknown_interface_is_refused(state, lab, old, new, named):
    package = write_lab(lab, 2022, old, new)
    (package / "types.go").write_text((package / "types.go").read_text().replace(old, new))
    result = check(state, package, ".")
    assert result.returncode == 2 and named in result.stderr and "no-faults" not in result.stdout, result


def test_the_check_builds_what_go_builds(state, lab):
    """The solution uses a function of the lab's persister, and one of its network."""
    package = write_lab(lab, 2022, "var state bytes.Buffer", "var state bytes.Buffer; clone(snapshot); labrpc.Count()")
    (package / "persister.go").write_text((package / "persister.go").read_text() + "func clone(data []byte) []byte { return data }\n")
    (package / "config.go").unlink()
    (lab / "src/go.mod").write_text("module 6.824\n\ngo 1.15\n")
    (lab / "src/labrpc/labrpc.go").write_text("package labrpc\ntype ClientEnd struct{ name string }\nfunc Count() {}\n"
                                              "func (e *ClientEnd) Call(method string, args interface{}, reply interface{}) bool { return false }\n")
    result = check(state, package, ".", "--only=no-faults")
    assert result.returncode == 0 and not result.stderr, result
    (package / "util.go").write_text("package raft\nvar unfinished int = missing\n")
    error = subprocess.run(["go", "build"], cwd=package, env=state.environment, capture_output=True, text=True, check=False).stderr
    result = check(state, package, ".")
    assert "undefined: missing" in error and result.returncode == 2 and result.stderr == error + "launcher: cannot build the lab\n", result


def test_a_failure_without_faults_ends_a_check_on_a_terminal(state, lab):
    package = write_lab(lab, 2022)
    state.environment["LAB_FAULT"] = "holds-lock"
    terminal = Terminal(state.environment, rows=70)
    try:
        terminal.type(f"{LAUNCHER} check '{package}'\n")
        await_(lambda: "1 NO PROGRESS, 26 skipped" in terminal.text(), "the check has ended", 2 * PATIENCE_S)
        assert re.search(r"no-faults: .*waiting .*watch +hivetop", terminal.text(), re.DOTALL)
        assert re.findall(r"^(.*?) +skipped +(.*)", terminal.text(), re.MULTILINE) == [("the rest", "the program failed without faults")]
    finally:
        terminal.close()


def test_the_picture_has_the_numbers_of_the_peers(state, lab):
    state.environment["LAB_FAULT"] = "two-leaders"
    result = check(state, write_lab(lab, 2022), ".", "--only=no-faults")
    assert re.search(r"\n    peer 0    1    2    3    4\n         r1   r2   r3   r4   r5   you\n", result.stdout), result


def test_peers_draw_different_numbers_whatever_the_seed_is(state, lab):
    package = write_lab(lab, 2022, "	rf.applied = rf.stored.Base\n	for", "	rand.Seed(1)\n	for")
    source = (package / "raft.go").read_text().replace('"sync"', '"sync"; "math/rand"')
    (package / "raft.go").write_text(source.replace("return 42, rf.me == 0\n", 'fmt.Println("drew", rand.Int63()); return 42, rf.me == 0\n'))
    replicas = Replicas(state, str(package))
    assert len({await_(lambda: re.search(r"drew (\d+)\n", replicas.log(name)), "it has drawn")[1] for name in replicas.names}) == 3


def test_errors_of_the_compiler_are_shown(state, lab):
    package = write_lab(lab, 2025, "return 42, rf.me == 0", "return term, rf.me == 0")
    result = check(state, package, ".")
    assert result.returncode == 2 and "raft.go:" in result.stderr and "undefined: term" in result.stderr, result
    assert "undefined: term" in state.refused("--replica", str(package))


def test_a_cluster_shows_the_lab_and_survives_a_restart(state, lab):
    replicas = Replicas(state, str(write_lab(lab, 2025)))
    assert replicas.leader() == "r1" and replicas.health("r1")["term"] == 42
    replicas.await_log("r1", "r1>r2 AppendCopies Term=42", "messages")
    state.order("kill", "r3")
    for number in range(12):
        replicas.call(f"key {number}", f'value "{number}"', without="r3")
    replicas.await_log("r1", "snapshot at 10")
    state.order("restart", "r3")
    replicas.await_log("r3", "r3>r1 InstallSnapshotReply Term=42", "messages")
    await_(lambda: replicas.health("r3")["log"]["applied"] >= 12, "r3 has caught up")
    state.order("kill", "r1")
    state.order("restart", "r1")
    assert [replicas.call(f"key {number}") for number in (0, 11)] == ['value "0"', 'value "11"']


@pytest.mark.parametrize("year", [2020, 2022, 2025])
def test_a_missing_function_make_is_named(state, tmp_path, year):
    package = write_lab(tmp_path, year, "func Make(", "func New(")
    assert "function Make" in state.refused("check", str(package), status=2)


def test_what_is_missing_is_named(state, tmp_path):
    assert "raft/ or raft1/" in state.refused("check", str(tmp_path), status=2)
    assert "folder of a lab" in state.refused("check", "--no-snapshots", "true", status=2)
    package = write_lab(tmp_path, 2022)
    assert "not '--fast'" in state.refused("check", f"{package} --fast", status=2)
    (tmp_path / "bin").mkdir()
    for name in "grep", "dirname":
        (tmp_path / "bin" / name).symlink_to(f"/usr/bin/{name}")
    state.environment["PATH"] = str(tmp_path / "bin")
    assert "needs Go" in state.refused("check", str(package), status=2)
