"""Folders like those of the Go lab of 6.824 and 6.5840, with a stand-in for a solution."""

import os
import pathlib
import re
import subprocess

from cluster import ROOT
from launched import LAUNCHER
from needs import need, path_of

STAND_IN = pathlib.Path(ROOT, "tests/lib/lab_stand_in.go").read_text()
RAFT = pathlib.Path(ROOT, "tests/lib/lab_raft.go").read_text()
PERSISTER = pathlib.Path(ROOT, "share/lab/persister.go").read_text()
MANUAL = pathlib.Path(ROOT, "docs/your-raft.md").read_text()
SCENARIOS = re.findall(r"^\| `([a-z0-9-]+)` \|", MANUAL, re.MULTILINE)
APPLY_MSG = "type ApplyMsg struct { CommandValid, SnapshotValid bool; Command interface{}; CommandIndex, SnapshotIndex int; Snapshot []byte }\n"
UNAVAILABLE = 'import _ "example.invalid/checker"\n'


def write_lab(top, year, old="", new="", source=STAND_IN):
    """Writes a lab of that year, with `old` replaced by `new` in the source, and returns the folder of its package.

    The files that the adapter must leave out cannot be compiled."""
    prefix = {2018: "", 2020: "../", 2022: "6.824/", 2025: "6.5840/"}[year]
    files = {"labrpc/labrpc.go": "package labrpc\n" + UNAVAILABLE}
    if year > 2020:
        files["go.mod"] = f"module {prefix[:-1]}\n\ngo 1.15\n\nrequire example.invalid/checker v1.0.0\n"
    if year < 2025:
        package, words = "raft", ["", "Persister", "ApplyMsg", "*Raft"]
        files["raft/persister.go"] = PERSISTER.replace("package tester", "package raft")
        files["raft/config.go"] = "package raft\ntype config struct{ t *testing.T }\n"
        files["raft/types.go"] = "package raft\n" + APPLY_MSG
    else:
        package, words = "raft1", ['; "6.5840/raftapi"; tester "6.5840/tester1"', "tester.Persister", "raftapi.ApplyMsg", "raftapi.Raft"]
        files["raftapi/raftapi.go"] = "package raftapi\ntype Raft interface { Start(interface{}) (int, int, bool); GetState() (int, bool) }"
        files["raftapi/types.go"] = "package raftapi\n" + APPLY_MSG
        files["tester1/annotation.go"] = "package tester\n" + UNAVAILABLE
        files["tester1/persister.go"] = PERSISTER
        files["raft1/server.go"] = "package raft\ntype rfsrv struct{ ts *Test }\n"
    assert old in source
    source = source.replace(old, new).replace("// IMPORTS", f'"{prefix}labrpc"{words[0]}')
    files[f"{package}/raft.go"] = source.replace("PERSISTER", words[1]).replace("APPLYMSG", words[2]).replace("RESULT", words[3])
    for name, text in files.items():
        (top / "src" / name).parent.mkdir(parents=True, exist_ok=True)
        (top / "src" / name).write_text(text)
    return top / "src" / package


def use_go(state):
    """Lets the launcher find Go and the user's build cache, or skips the test."""
    need("go")
    cache = subprocess.run([path_of("go"), "env", "GOCACHE"], capture_output=True, text=True, check=True).stdout.strip()
    state.environment.update(PATH=f"{os.path.dirname(path_of('go'))}:{os.environ['PATH']}", GOCACHE=cache)


def check(state, folder, *words):
    return subprocess.run([LAUNCHER, "check", *words], cwd=folder, env=state.environment, capture_output=True, text=True, check=False)
