"""The Go lab of 6.824 and 6.5840 under `launcher check` and `launcher --replica`, with a stand-in for a solution."""

import json
import os
import pathlib
import re
import subprocess

import pytest
from cluster import ROOT, SLOWNESS, await_
from launched import LAUNCHER
from needs import need, path_of
from replicas import Replicas

STAND_IN = pathlib.Path(ROOT, "tests/lib/lab_stand_in.go").read_text()
APPLY_MSG = "type ApplyMsg struct { CommandValid, SnapshotValid bool; Command interface{}; CommandIndex, SnapshotIndex int; Snapshot []byte }\n"
UNAVAILABLE = 'import _ "example.invalid/checker"\n'


def write_lab(top, year, old="", new=""):
    """The files that the adapter must replace or leave out cannot be compiled. Returns the folder of the package."""
    prefix = {2018: "", 2020: "../", 2022: "6.824/", 2025: "6.5840/"}[year]
    files = {"labrpc/labrpc.go": "package labrpc\n" + UNAVAILABLE}
    if year > 2020:
        files["go.mod"] = f"module {prefix[:-1]}\n\ngo 1.15\n\nrequire example.invalid/checker v1.0.0\n"
    if year < 2025:
        package, words = "raft", ["", "Persister", "ApplyMsg", "*Raft"]
        files["raft/persister.go"] = "package raft\n" + UNAVAILABLE + "type Persister struct{}\n"
        files["raft/config.go"] = "package raft\ntype config struct{ t *testing.T }\n"
        files["raft/types.go"] = "package raft\n" + APPLY_MSG
    else:
        package, words = "raft1", ['; "6.5840/raftapi"; tester "6.5840/tester1"', "tester.Persister", "raftapi.ApplyMsg", "raftapi.Raft"]
        files["raftapi/raftapi.go"] = "package raftapi\ntype Raft interface { Start(interface{}) (int, int, bool); GetState() (int, bool) }"
        files["raftapi/types.go"] = "package raftapi\n" + APPLY_MSG
        files["tester1/annotation.go"] = "package tester\n" + UNAVAILABLE
        files["raft1/server.go"] = "package raft\ntype rfsrv struct{ ts *Test }\n"
    assert old in STAND_IN
    source = STAND_IN.replace(old, new).replace("// IMPORTS", f'"{prefix}labrpc"{words[0]}')
    files[f"{package}/raft.go"] = source.replace("PERSISTER", words[1]).replace("APPLYMSG", words[2]).replace("RESULT", words[3])
    for name, text in files.items():
        (top / "src" / name).parent.mkdir(parents=True, exist_ok=True)
        (top / "src" / name).write_text(text)
    return top / "src" / package


@pytest.fixture
def lab(state, tmp_path):
    need("go")
    cache = subprocess.run([path_of("go"), "env", "GOCACHE"], capture_output=True, text=True, check=True).stdout.strip()
    state.environment.update(PATH=f"{os.path.dirname(path_of('go'))}:{os.environ['PATH']}", GOCACHE=cache)
    return tmp_path / "my labs"


def check(state, folder, *words):
    return subprocess.run([LAUNCHER, "check", *words], cwd=folder, env=state.environment, capture_output=True, text=True, check=False)


def contents(top):
    return {path: path.is_file() and path.read_bytes() for path in top.rglob("*")}


@pytest.mark.parametrize("year, folder", [(2018, "src/raft"), (2020, "src"), (2022, "."), (2025, "src/raft1")])
def test_one_command_checks_the_lab_and_changes_no_file(state, lab, year, folder):
    if year == 2020:  # Go allows no spaces with relative imports
        lab = lab.with_name("labs")
    write_lab(lab, year)
    before = contents(lab)
    result = check(state, lab / folder, ".", "--only=answers,cas,isolated-write", "--jobs=2", "--json", f"--timeout={4 * SLOWNESS}s")
    assert result.returncode == 7, result
    report = json.loads(result.stdout)
    assert [found["result"] for found in report["scenarios"]] == ["passed", "passed", "broken"] and not report["warnings"], result
    assert "without a majority" in report["scenarios"][2]["reason"] and report["scenarios"][2]["repeat"].endswith(" .")
    assert contents(lab) == before


def test_snapshots_can_be_left_out(state, lab):
    package = write_lab(lab, 2022, 'fmt.Println("snapshot at", index)', 'panic(fmt.Sprint("unfinished at ", index))')
    result = check(state, package, ".", "--only=no-faults")
    assert result.returncode == 1 and "exited with status 2" in result.stdout and f"{package}/raft.go:" in result.stdout, result
    assert check(state, package, ".", "--only=no-faults", "--no-snapshots").returncode == 0


def test_a_gap_in_the_applied_entries_is_named(state, lab):
    result = check(state, write_lab(lab, 2025, "CommandIndex: rf.applied}", "CommandIndex: 2 * rf.applied}"), ".", "--only=no-faults")
    assert result.returncode == 1 and "delivered index 2 after 0" in result.stdout, result


def test_peers_draw_different_numbers_whatever_the_seed_is(state, lab):
    package = write_lab(lab, 2022, "	rf.applied = rf.stored.Base\n	for", "	rand.Seed(1)\n	for")
    source = (package / "raft.go").read_text().replace('"sync"', '"sync"; "math/rand"')
    (package / "raft.go").write_text(source.replace("{ return 42,", '{ fmt.Println("drew", rand.Int63()); return 42,'))
    replicas = Replicas(state, str(package))
    assert len({await_(lambda: re.search(r"drew (\d+)\n", replicas.log(name)), "it has drawn")[1] for name in replicas.names}) == 3


def test_errors_of_the_compiler_are_shown(state, lab):
    package = write_lab(lab, 2025, "return 42, rf.me == 0", "return term, rf.me == 0")
    result = check(state, package, ".")
    assert result.returncode == 2 and "raft.go:" in result.stderr and "undefined: term" in result.stderr, result
    assert "left out: server.go\n" in result.stderr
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
