"""`launcher check`: each bug of a replica is found and explained, and a correct replica is not accused."""

import concurrent.futures
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import xml.etree.ElementTree

import pytest
from cluster import ROOT, SLOWNESS, await_
from launched import LAUNCHER
from processes import processes_with
from raft_replica import BUGS
from terminal import Terminal

BIN = os.path.dirname(LAUNCHER)
PYTHON = shlex.join([sys.executable, "-SB"])
REPLICA = f"{PYTHON} {shlex.quote(f'{ROOT}/tests/lib/raft_replica.py')}"
SKELETON = pathlib.Path(ROOT, "share/examples/replica.py")
SCENARIOS = re.findall(r"^\| `([a-z-]+)` \|", pathlib.Path(ROOT, "docs/your-raft.md").read_text(), re.MULTILINE)
SEED = "105"  # first cuts off the leader, and then has the other kinds of faults
both_protocols = pytest.mark.parametrize("protocol", ["udp", "maelstrom"])

# The bug, its scenario, the result, and words of the rule that is suggested.
FINDINGS = [
    ("wait-for-all", "leader-killed", "no_progress", "Any majority"),
    ("no-retry", "backlog", "no_progress", "earlier entries"),
    ("follower-reads", "no-faults", "broken", "Only the leader"),
    ("local-reads", "deposed-read", "broken", "still leads"),
    ("early-ok", "isolated-write", "broken", "only after a majority"),
    ("small-majority", "isolated-write", "broken", "only after a majority"),
    ("ok-by-index", "isolated-write", "broken", "overwrites"),
    ("any-log", "stale-follower", "broken", "up to date"),
    ("early-reads", "killed-after-ok", "broken", "its own term"),
    ("count-replies", "duplicates", "broken", "counts once"),
    ("always-truncate", "late-message", "broken", "only if they conflict"),
    ("count-votes", "duplicate-votes", "broken", "each voter once"),
    ("vote-twice", "two-candidates", "broken", "one candidate"),
    ("forget-log", "restart", "broken", "stored"),
    ("local-reads", "random", "broken", "still leads"),
]


@pytest.fixture(autouse=True)
def own_directory(state, tmp_path, monkeypatch):
    state.environment["PATH"] = f"{BIN}:{os.environ['PATH']}"
    monkeypatch.chdir(tmp_path)


def run(state, *words):
    return subprocess.run(words, env=state.environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)


def check(state, program, scenario, *options):
    result = run(state, "launcher", "check", program, "--only", scenario, "--json", "--seed", SEED, *options)
    report = json.loads(result.stdout)
    found, = report["scenarios"]
    assert result.returncode == {"passed": 0, "broken": 7}.get(found["result"], 1) and report["ok"] == (result.returncode == 0), result
    return found


def side_by_side(function, cases):
    """The replicas mostly wait."""
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        return list(pool.map(function, cases))


def changed_skeleton(old, new):
    assert old in SKELETON.read_text()
    pathlib.Path("changed.py").write_text(SKELETON.read_text().replace(old, new))
    return f"{PYTHON} changed.py"


@pytest.mark.slow
@both_protocols
def test_each_bug_is_found_by_its_scenario(state, protocol):
    def find(finding):
        bug, scenario, result, rule = finding
        patience = [f"--timeout={8 * SLOWNESS}s"] if result == "no_progress" else []
        for _ in range(3):  # an election that the scenario did not plan can hide a bug, or show it in another way
            found = check(state, f"{REPLICA} --keep --bug={bug}", scenario, "--keeps-state", "--protocol", protocol, *patience)
            if found["result"] == result and rule in (found["rule"] or "") and found["acknowledged"]:
                break
        assert found["result"] == result and rule in found["rule"] and found["acknowledged"], f"{bug}: {found}"
        assert os.path.exists(f"{ROOT}/share/lessons/{found['lesson']}.lesson")

    assert {finding[0] for finding in FINDINGS} == set(BUGS) and {finding[1] for finding in FINDINGS} == set(SCENARIOS)
    side_by_side(find, FINDINGS if protocol == "udp" else FINDINGS[2::4])  # the scenarios are the same for both


@pytest.mark.slow
@pytest.mark.parametrize("program, protocol", [(f"{REPLICA} --keep", "maelstrom"), ("hive replica --data-dir data", "udp")], ids=["python", "hive"])
def test_a_correct_replica_passes_and_leaves_nothing(state, program, protocol):
    for found in side_by_side(lambda name: check(state, program, name, "--keeps-state", "--timeout=1m", "--protocol", protocol), SCENARIOS):
        assert found["result"] == "passed" and found["acknowledged"] >= 4, str(found)
    assert not os.listdir(f"{state.home}/hive-runs") and not os.listdir()
    await_(lambda: not processes_with("XDG_STATE_HOME", state.home), "no process is left")


def test_a_failure_is_explained_with_commands_that_work(state):
    result = run(state, "launcher", "check", "--only", "deposed-read", "--artifacts", os.path.abspath("my runs"), "--junit=junit.xml",
                 f"{REPLICA} --bug=local-reads")
    story = r"put key 1 = (\d+) .*splits into \[(r\d)\].*put key 1 = .*get key 1 at \2: \1 .*section 8 .*launcher lesson stale-leader"
    assert result.returncode == 7 and re.search(story, result.stdout, re.DOTALL), result
    assert xml.etree.ElementTree.parse("junit.xml").find(".//testcase/failure").text in result.stdout
    parts = dict(re.findall(r"^  (repeat|watch|logs) +(.*)", result.stdout, re.MULTILINE))
    assert any("leads in term" in log.read_text() for log in pathlib.Path(parts["logs"]).glob("*.log"))
    screen = run(state, *shlex.split(parts["watch"]), "--once").stdout
    assert screen.count("LEADER") == 2 and "not linearizable" in screen and "heals" not in screen, screen
    terminal = Terminal(state.environment)
    try:
        terminal.start(parts["watch"].removeprefix("hivetop"))
        terminal.await_text("FROZEN")
        terminal.await_text("not linearizable")
        assert "heals" not in terminal.text()
    finally:
        terminal.close()
    assert run(state, *shlex.split(parts["repeat"])).returncode == 7


@both_protocols
def test_the_skeleton_works_without_faults_and_only_the_first_ok_counts(state, protocol):
    line = 'self.network.answer(message, self.store.get(message["key"]))'
    program = changed_skeleton(line, f"self.network.redirect(message, None); {line}; self.network.answer(message, 'wrong')")
    assert check(state, program, "no-faults", "--protocol", protocol)["result"] == "passed"


@pytest.mark.parametrize("protocol, result", [("udp", "passed"), ("maelstrom", "broken")])
def test_only_a_definite_error_promises_that_a_put_has_no_effect(state, protocol, result):
    """Of the puts of key 2, only the second is acknowledged, and the first takes effect after it."""
    program = changed_skeleton('self.store[message["key"]] = message["value"]', """puts = self.store.setdefault(f"puts {message['key']}", [])
            puts.append(message["value"])
            self.store[message["key"]] = puts[0 if int(message["key"]) == 2 else -1]
            if int(message["key"]) == 2 and len(puts) != 2:
                return self.network.redirect(message, None)""")
    assert check(state, program, "no-faults", "--protocol", protocol)["result"] == result


def test_a_crash_shows_the_end_of_the_output(state):
    result = run(state, "launcher", "check", "--junit", "junit.xml", "--", "sh", "-c", r"seq 100; printf '<&\033[2J\377 last words\n'; exit 3")
    assert result.returncode == 1 and "exited with status 3" in result.stdout, result
    assert re.search(r" 100\n.*last words", result.stdout) and " 50\n" not in result.stdout and "\033" not in result.stdout
    suite = xml.etree.ElementTree.parse("junit.xml").find("testsuite")
    assert [case.get("name") for case in suite] == SCENARIOS and " <&" in suite.find("testcase/error").text
    assert (suite.get("errors"), suite.get("skipped")) == ("1", str(len(SCENARIOS) - 1))
    assert re.search("restart +skipped +needs --keeps-state", result.stdout)


def test_silence_is_no_progress(state):
    found = check(state, "sh -c 'sleep 600'", "no-faults", "--timeout", "200ms")
    assert (found["result"], found["reason"]) == ("no_progress", 'r1 sent no "hello" in 0.2 s')


def test_an_interrupted_scenario_has_not_passed(state):
    launcher = state.start("check", "--timeout", "10m", f"sh -c 'touch {state.home}/started; sleep 600'")
    await_(lambda: os.path.exists(f"{state.home}/started"), "the program runs")
    launcher.signal(signal.SIGTERM)
    assert launcher.await_end() == 128 + signal.SIGTERM and "\n0 passed" in launcher.text
    await_(lambda: not processes_with("XDG_STATE_HOME", state.home), "no process is left")


def test_wrong_command_lines_are_refused(state):
    assert ", ".join(SCENARIOS) in state.refused("check", "--only", "stale", "true", status=2)
    assert "--keeps-state" in state.refused("check", "--only", "restart", "true", status=2)
    assert "missing" in state.refused("check", "./missing", status=2)
    assert "nowhere" in state.refused("check", "--junit", "nowhere/junit.xml", "true")
