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
from check_pictures import judge_pictures
from cluster import PATIENCE_S, ROOT, SLOWNESS, await_
from launched import LAUNCHER
from processes import processes_with
from raft_bugs import FINDINGS, replica
from raft_replica import BUGS
from terminal import Terminal

BIN = os.path.dirname(LAUNCHER)
PYTHON = shlex.join([sys.executable, "-SB"])
SKELETON = pathlib.Path(ROOT, "share/examples/replica.py")
SCENARIOS = re.findall(r"^\| `([a-z0-9-]+)` \|", pathlib.Path(ROOT, "docs/your-raft.md").read_text(), re.MULTILINE)
SEED = "105"  # first cuts off the leader, and then has the other kinds of faults
PICTURE_TOLERANCE_S = 0.3 * SLOWNESS  # less than an election takes
both_protocols = pytest.mark.parametrize("protocol", ["udp", "maelstrom"])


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
    assert result.returncode == {"passed": 0, "not_tested": 0, "skipped": 0, "broken": 7}.get(found["result"], 1), result
    assert report["ok"] == (result.returncode == 0), result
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
@pytest.mark.parametrize("protocol, style, bugs", [
    ("maelstrom", "", {finding.scenario: bug for bug, finding in FINDINGS.items()}.values()),
    ("udp", "forward,encode,no-noop", ["local-reads", "no-prev-term", "commit-old-terms", "truncate-on-entries"]),
    ("maelstrom", "no-noop,clock,sleep", ["forget-vote", "win-frees-vote"]),
], ids=["each-scenario", "other-style", "like-the-lab"])
def test_bugs_are_found_by_their_scenarios(state, protocol, style, bugs):
    """A sample of tests/bench/verdicts.py."""

    def find(bug):
        scenario, rule, result, _ = FINDINGS[bug]
        patience = [f"--timeout={8 * SLOWNESS}s"] if result == "no_progress" else []
        for _ in range(4):  # an election that the scenario did not plan can hide a bug, or show it in another way
            found = check(state, replica(bug, style), scenario, "--keeps-state", "--protocol", protocol, f"--junit={bug}.xml", *patience)
            named = found.get("rule") or ""
            if found["result"] == result and rule in named and found["acknowledged"]:
                break
        assert found["result"] == result and rule in named and found["acknowledged"], f"{bug}: {found}"
        assert os.path.exists(f"{ROOT}/share/lessons/{found['lesson']}.lesson") and found["section"] if rule else not named
        if "encode" not in style:  # the log must show the values
            assert not judge_pictures(f"{bug}.xml", PICTURE_TOLERANCE_S)[1]

    assert set(FINDINGS) == set(BUGS) and {finding.scenario for finding in FINDINGS.values()} == set(SCENARIOS) - {"random"}
    side_by_side(find, bugs)


@pytest.mark.slow
@pytest.mark.parametrize("program, protocol", [(replica(style="forward,wrap,sessions"), "maelstrom"), ("hive replica --data-dir data", "udp")],
                         ids=["python", "hive"])
def test_a_correct_replica_passes_and_leaves_nothing(state, program, protocol):
    def pass_(name):
        for _ in range(3):
            found = check(state, program, name, "--keeps-state", "--timeout=1m", "--protocol", protocol)
            if found["result"] != "not_tested":
                break
        assert found["result"] == "passed" and found["acknowledged"] >= 4, str(found)

    side_by_side(pass_, [name for name in SCENARIOS if name != "cas" or protocol == "maelstrom"])
    assert not os.listdir(f"{state.home}/hive-runs") and not os.listdir()
    await_(lambda: not processes_with("XDG_STATE_HOME", state.home), "no process is left")


@pytest.mark.slow
@pytest.mark.parametrize("bug", ["commit-old-terms", "forget-vote"])
def test_elections_are_steered_if_leaders_send_entries_only_after_a_reply(state, bug):
    """As in etcd's library."""

    def reach(seeded):
        for _ in range(4):
            found = check(state, replica(seeded, "encode,probe"), FINDINGS[bug].scenario, "--keeps-state", "--protocol=maelstrom")
            if found["result"] == "broken" or (not seeded and found["result"] != "not_tested"):
                break
        return found["result"]

    assert side_by_side(reach, ["", bug]) == ["passed", "broken"]


@pytest.mark.slow
def test_a_forgotten_vote_does_not_pass_because_the_program_starts_slowly(state):
    """A replica times out while the voters start, and the encoded messages do not show its new term."""
    pathlib.Path("slow.sh").write_text(f'sleep 3; exec {replica("forget-vote", "encode")} "$@"')
    found = check(state, f"sh {os.path.abspath('slow.sh')}", "restarted-voters", "--keeps-state", "--protocol=maelstrom", "--timeout=1m")
    assert found["result"] in ("not_tested", "broken"), found


@pytest.mark.slow
@pytest.mark.parametrize("scenario, bug", [("stale-follower", "any-log"), ("repaired-voter", "keep-tail")])
def test_a_refusal_by_a_voter_that_was_a_candidate_twice_is_no_pass(state, scenario, bug):
    runs = side_by_side(lambda _: check(state, replica(bug, "overtake"), scenario, "--timeout=1m"), range(3))
    assert {found["result"] for found in runs} - {"not_tested"} == {"broken"}, runs


def changing_program(folder, first, later):
    """Returns a program that runs the command `first` at the first start of each replica, and `later` from then on."""
    folder.mkdir()
    (folder / "start.sh").write_text(f'mkdir "{folder}/started-$2" && exec {first} "$@"; exec {later} "$@"')
    return f"sh {folder}/start.sh"


@pytest.mark.slow
@pytest.mark.parametrize("bug, style", [("always-truncate", "miss-copy"), ("old-replies", "miss-batch"), ("forget-vote", "miss-vote")])
def test_a_bug_does_not_pass_because_a_replica_times_out_before_the_decisive_message(state, tmp_path, bug, style):
    """Each replica has the style only at its first start, so a further attempt can find the bug."""
    program = changing_program(tmp_path / "late", replica(bug, style), replica(bug))
    found = check(state, program, FINDINGS[bug].scenario, "--keeps-state", "--timeout=1m")
    assert found["result"] != "passed" and found["acknowledged"], found


@pytest.mark.slow
@pytest.mark.parametrize("bug, style", [("old-votes", "hand-over"), ("count-votes", "resign")])
def test_an_unplanned_election_is_noticed_in_encoded_messages(state, tmp_path, bug, style):
    """The election makes the bug harmless in the first attempt. A busy machine can hide the bug in other ways, so there are three runs."""
    for number in range(3):
        program = changing_program(tmp_path / str(number), replica(bug, f"encode,{style}"), replica(bug, "encode"))
        found = check(state, program, FINDINGS[bug].scenario, "--keeps-state", "--timeout=1m")
        if found["result"] == "broken":
            break
    assert found["result"] == "broken", found


@pytest.mark.slow
@pytest.mark.parametrize("scenario", ["repaired-voter", "duplicate-votes", "own-vote"])
def test_unused_fields_are_not_taken_for_refused_votes(state, scenario):
    for _ in range(4):
        found = check(state, replica(style="one-struct"), scenario, "--keeps-state", "--timeout=1m")
        if found["result"] != "not_tested":
            break
        assert "planned votes" not in found["reason"], found
    assert found["result"] == "passed", found


@pytest.mark.slow
def test_a_heartbeat_does_not_hide_the_second_vote_of_a_winner(state):
    program = replica("win-frees-vote", "encode,beat-first")
    runs = side_by_side(lambda _: check(state, program, "two-candidates"), range(5))
    assert "broken" in [found["result"] for found in runs], runs


@pytest.mark.slow
def test_late_messages_test_nothing_if_their_leader_was_elected_again(state):
    found = check(state, replica(style="re-elect"), "late-message", "--timeout=1m")
    assert found["result"] == "not_tested", found


@pytest.mark.slow
def test_two_leaders_are_the_heading_and_the_rule_is_not_guessed(state):
    for _ in range(4):  # an election that the scenario did not plan can hide the bug
        text = run(state, "launcher", "check", "--only=two-candidates", replica("vote-twice")).stdout
        if re.search(r"\ntwo-candidates: two leaders in term \d+", text):
            break
    assert re.search(r"\ntwo-candidates: two leaders in term .*\n  result +not linearizable", text, re.DOTALL), text
    assert not re.search("Section|lesson|contradicted", text), text


@pytest.mark.slow
def test_a_put_that_arrives_after_the_next_split_gets_a_row_of_its_own(state):
    """The old leader repeats its put until it gets a reply, so the put reaches another replica when the network changes."""
    for _ in range(4):  # an election that the scenario did not plan can hide the bug
        if check(state, replica("apply-on-append", "await-reply"), "misled-follower", "--junit=junit.xml")["result"] == "broken":
            break
    rows, faults = judge_pictures("junit.xml", PICTURE_TOLERANCE_S)
    assert any(re.match(r"\d+ reaches r", row.text) for row in rows) and not faults, "\n".join(faults)


def test_a_failure_is_explained_with_commands_that_work(state):
    result = run(state, "launcher", "check", "--only", "deposed-read", "--artifacts", os.path.abspath("my runs"), "--junit=junit.xml",
                 replica("local-reads"))
    story = (r"put key 1 = (\d+) .*splits into \[(r\d)\].*put key 1 = .*"
             r"get key 1 at \2\n.*\2 answers \1: WRONG.*Section 8 .*launcher lesson stale-leader")
    assert result.returncode == 7 and re.search(story, result.stdout, re.DOTALL), result
    assert xml.etree.ElementTree.parse("junit.xml").find(".//testcase/failure").text in result.stdout
    parts = dict(re.findall(r"^  (repeat|watch|logs) +(.*)", result.stdout, re.MULTILINE))
    assert any("leads in term" in log.read_text() for log in pathlib.Path(parts["logs"]).glob("*.log"))
    screen = run(state, *shlex.split(parts["watch"]), "--once").stdout
    assert screen.count("LEADER") == 2 and "not linearizable" in screen and "heals" not in screen, screen
    seconds = int(re.search(r"--at (\d+)ms", parts["watch"])[1]) // 1000
    assert re.search(rf"SAFETY VIOLATION +00:0\d:({seconds % 60:02}|{(seconds + 1) % 60:02}|{(seconds - 1) % 60:02}) not lin", screen), screen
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


def test_a_client_has_one_open_request(state):
    """Followers never answer, and end if a client has not waited for that."""
    program = changed_skeleton("self.network.redirect(message, self.leader)", 'assert self.store.setdefault(message["src"], message) is message')
    assert check(state, program, "no-faults", "--protocol", "maelstrom")["result"] == "passed"


def test_what_was_not_tested_fails_only_a_strict_check(state):
    program = changed_skeleton('elif message["type"] == "get":', 'elif {"get": True}[message["type"]]:')
    words = "launcher", "check", program, "--protocol=maelstrom", "--only=cas", "--junit=junit.xml"
    for options, status, element in ([], 0, "skipped"), (["--strict"], 8, "error"):
        result = run(state, *words, *options)
        assert result.returncode == status and "0 passed, 1 not tested" in result.stdout and "no fault seen" not in result.stdout, result
        assert "first cas" in xml.etree.ElementTree.parse("junit.xml").find(f".//{element}").get("message")


def test_a_situation_that_cannot_be_verified_has_not_passed(state):
    assert check(state, replica(style="scramble"), "figure-8")["result"] == "not_tested"


def test_repeated_failures_are_explained_once(state):
    program = changed_skeleton('self.store.get(message["key"])', 'self.store.get(message["key"], 0 if message["key"] == 3 else None)')
    words = "launcher", "check", program, "--protocol=maelstrom", "--only=answers", "--repeat=2", "--seed=7"
    text = run(state, *words).stdout
    assert text.count("WRONG") == 1 and "answers (2 of 2)" in text and "contradicted   a get returns the last put" in text, text
    report = json.loads(run(state, *words, "--json").stdout)
    assert [(found["seed"], found["cause"], found["section"]) for found in report["scenarios"]] == [(7, 0, "8"), (8, 0, "8")]
    assert len({found["recording"] for found in report["scenarios"]}) == 2


def test_a_failure_without_faults_is_explained_once_if_the_check_goes_on(state):
    program = changed_skeleton('self.store.get(message["key"])', '"wrong"')
    text = run(state, "launcher", "check", program, "--only=no-faults", "--repeat=2").stdout
    assert text.endswith("0 passed, 2 BROKEN\n") and text.count("WRONG") == 1, text


SLIPS = {
    "mid": ("udp", '"MID": request', '"mid": request', '"mid" instead of "MID"', '"mid": "'),
    "val": ("udp", '{"value": value', '{"val": value', 'another field than "value"', '"val": "7'),
    "type": ("maelstrom", '"write_ok"', '"read_ok"', 'instead of "write_ok"', "read_ok"),
    "string": ("maelstrom", "value=value", "value=str(value)", "another type", '"value": "7'),
    "dest": ("maelstrom", 'self.send(request["src"], {"in', 'self.send("c1", {"in', "went to another client", '"dest": "c1"'),
    "dst": ("udp", 'self.send(request["src"], {"type": "ok"', 'self.send("1001", {"type": "ok"', "went to another client", '"dst": "1001"'),
    "seen-ids": ("maelstrom", 'self.store[message["key"]] = message["value"]',
                 'self.store[message["key"]] = self.store.setdefault(message["msg_id"], message["value"])', 'the same "msg_id"', ""),
    "old-value": ("maelstrom", 'self.store.get(message["key"])', 'self.store.get(message["key"], 700000001 + (self.store[1] + 50000000) % 99000000)',
                  "files outside the working directory", ""),
    "flush": ("maelstrom", ", flush=True", "", "flush it", ""),
    "maelstrom": ("udp", "if sys.argv[1:] else", "if False else", "use --protocol maelstrom", ""),
    "udp": ("maelstrom", "if sys.argv[1:] else", "if True else", "use --protocol udp", ""),
    "n0": ("maelstrom", "min(network.me, *network.others)", '{id: id for id in [network.me, *network.others]}["n0"]', "use --first-id 0", ""),
}


@pytest.mark.parametrize("slip", SLIPS)
def test_a_slip_is_named_without_a_rule_of_raft(state, slip):
    protocol, old, new, reason, quote = SLIPS[slip]
    state.environment.pop("PYTHONUNBUFFERED", None)
    for timeout in 2, 20 * SLOWNESS:  # the first may be too short to start
        found = check(state, changed_skeleton(old, new), "answers", "--protocol", protocol, f"--timeout={timeout}s")
        if reason in found["reason"]:
            break
    assert reason in found["reason"] and quote in (found["message"] or "") and not found["rule"], found


def check_all(state, program, *options):
    result = run(state, "launcher", "check", program, "--json", "--protocol=maelstrom", *options)
    report = json.loads(result.stdout)
    return [found["result"] for found in report["scenarios"]], report


def test_open_requests_that_are_kept_by_their_id_alone_are_named(state):
    source = pathlib.Path(ROOT, "tests/lib/raft_replica.py").read_text()
    for old, new in [("= self.term, request\n", '= self.term, request["msg_id"]; BUGS[request["msg_id"]] = request\n'),
                     ("            if request and (", "            request = BUGS.pop(request, None)\n            if request and ("),
                     ("os.path.realpath(__file__)", repr(f"{ROOT}/tests/lib/raft_replica.py"))]:
        assert old in source
        source = source.replace(old, new)
    pathlib.Path("by_id.py").write_text(source)
    for _ in range(3):  # an election hides it
        if (found := check(state, f"{PYTHON} by_id.py", "answers", "--protocol=maelstrom"))["result"] != "passed":
            break
    assert 'the same "msg_id"' in found["reason"] and not found["rule"], found


def test_text_on_standard_output_passes_with_a_warning(state):
    program = changed_skeleton("self.on_message(message)", "print({'got': 1}); self.on_message(message)")
    result = run(state, "launcher", "check", program, "--protocol=maelstrom", "--only=no-faults", "--junit=junit.xml")
    assert result.returncode == 0 and re.search(r"warning +Maelstrom would not accept.*\n.*{'got': 1}", result.stdout), result
    assert "Maelstrom" in xml.etree.ElementTree.parse("junit.xml").find(".//system-err").text
    assert "warning" not in run(state, "launcher", "check", program, "--only=no-faults").stdout


def test_scenarios_run_side_by_side(state):
    """After the first scenario and the start that looks for shared files, replicas wait for those of two other runs."""
    program = changed_skeleton("self.leader = min(network.me, *network.others)", f"""self.leader = "n1"
        os.makedirs(f"{state.home}/starts/{{network.me}}/{{os.getpid()}}")
        while len(os.listdir(f"{state.home}/starts/{{network.me}}")) in (3, 4):
            select.select([], [], [], 0.05)""")
    results, report = check_all(state, program, "--only=no-faults", "--repeat=4", "--jobs=3", "--seed=1")
    assert results == ["passed"] * 4 and report["finished"] and not report["warnings"], report
    assert [found["seed"] for found in report["scenarios"]] == [1, 2, 3, 4]


@pytest.mark.parametrize("binds", ["True", "network.me == max(network.me, *network.others) and not time.sleep(0.5)"],
                         ids=["at-once", "after-the-others-serve"])
def test_a_program_with_fixed_ports_is_not_accused(state, binds):
    program = changed_skeleton("self.network = network", f"""self.network, self.port = network, socket.socket(socket.AF_UNIX)
        import time
        if {binds}:
            self.port.bind("\\0{state.home}" + network.me)""")
    results, report = check_all(state, program, "--only=no-faults", "--repeat=4", "--jobs=3")
    assert results == ["passed"] * 4 and "fixed ports" in report["warnings"][0], report


def test_a_program_with_a_fixed_folder_is_not_accused(state):
    """It remembers the highest id of each client, also from one check to the next."""
    program = shlex.join(["sh", "-c", f"cd {state.home} && exec {replica(style='sessions')}"])
    results, report = check_all(state, program, "--only=no-faults", "--repeat=3", "--jobs=3")
    assert results == ["passed"] * 3 and "files outside the working directory" in report["warnings"][0], report
    assert check(state, program, "no-faults", "--protocol=maelstrom")["result"] == "passed"


def test_the_second_stall_ends_only_a_check_that_is_not_graded(state):
    words = f"{PYTHON} {SKELETON}", "--only=no-faults,leader-killed,deposed-read,stale-follower", "--jobs=1", f"--timeout={3 * SLOWNESS}s"
    text, (results, report) = side_by_side(lambda start: start(), [lambda: run(state, "launcher", "check", *words).stdout,
                                                                   lambda: check_all(state, *words)])
    assert text.endswith("1 passed, 2 NO PROGRESS, 1 skipped; the check did not finish\n") and "  rule " not in text, text
    assert results == ["passed"] + ["no_progress"] * 3 and report["finished"], report
    stall = report["scenarios"][1]
    seconds = float(re.search(r" in (.*) s,", stall["reason"])[1])
    assert [stall[name] for name in ("rule", "section", "lesson", "contradicted")] == ["", "", "", None], stall
    assert abs(stall["at_ms"] - stall["faults"][-1]["at_ms"] - 1000 * seconds) < 1000, stall


@pytest.mark.slow
def test_a_repair_that_does_not_advance_is_no_progress(state):
    def judge(case):
        for _ in range(3):  # on a busy machine, the replicas may not even start within this timeout
            found = check(state, replica(*case[:2]), case[2], "--protocol=maelstrom", f"--timeout={4 * SLOWNESS}s")
            if found["result"] != "no_progress" or found["seen"]:
                break
        return found

    stuck = side_by_side(judge, [("reject-in-place", "", "divergent-log"), ("reject-in-place", "encode", "divergent-log"),
                                 ("no-retry", "", "backlog")])
    assert all(found["result"] == "no_progress" and "no put succeeded" in found["reason"] for found in stuck), stuck


@pytest.mark.slow
def test_the_backlog_is_sized_by_the_pace_of_the_repair(state):
    """A sample of `tests/bench/verdicts.py slow`. The messages of these leaders do not show that their repairs advance."""

    def judge(style):
        results, report = check_all(state, replica(style=style), "--only=backlog")
        assert results in (["passed"], ["not_tested"]) and report["ok"], report
        return report["warnings"]

    warnings = side_by_side(judge, ["step-back,probe,terse", "step-back,scramble"])
    assert re.search(r"in backlog, a follower caught up with only \d+\.\d puts a second", str(warnings)), warnings


@pytest.mark.slow
def test_a_backlog_that_stays_small_for_lack_of_commits_gets_a_warning(state):
    """This leader repairs a log quickly, but commits only three times a second."""
    results, report = check_all(state, replica(style="slow,heartbeats"), "--only=backlog", "--timeout=1m")
    assert results in (["passed"], ["not_tested"]), report
    assert re.search(r"in backlog, only \d+\.\d puts a second were acknowledged", str(report["warnings"])), report


@pytest.mark.slow
def test_a_repair_that_never_ends_reaches_the_limit(state):
    program = changed_skeleton("self.on_message(message)", """self.store["next"] = self.store.get("next", 10 ** 6) - ("key" in message)
                "key" in message and self.network.send("FFFF", {"type": "append", "prev_index": self.store["next"]})
                message.get("key") == "1" and self.on_message(message)""")
    for _ in range(3):  # on a busy machine, the replicas may not even start within this timeout
        if "its limit" in (found := check(state, program, "no-faults", "--timeout=2s"))["reason"]:
            break
    assert found["reason"] == "the scenario did not end within its limit of 60 s", found


def test_the_first_failure_fills_the_last_screen(state):
    """The long paths leave no room for the whole picture."""
    terminal = Terminal(state.environment)
    try:
        terminal.type(shlex.join(["launcher", "check", "--only=deposed-read,isolated-write", "--artifacts", os.path.abspath("a" * 40),
                                  replica("local-reads,early-ok")]) + "\n")
        await_(lambda: re.search(r"\n\d passed.*\nready", terminal.text()), "the check has ended", 4 * PATIENCE_S)
        assert re.search(r"^deposed-read: (.|\n)* r1 +r2 (.|\n)*WRONG(.|\n)*watch +hivetop", terminal.text(), re.MULTILINE), terminal.text()
    finally:
        terminal.close()


def test_a_leader_that_gives_up_on_slow_replies_is_not_accused(state):
    found = check(state, replica(style="impatient"), "killed-after-ok", f"--timeout={8 * SLOWNESS}s")
    assert found["result"] in ("passed", "not_tested"), found


def test_a_rule_has_no_fault_only_if_no_run_of_its_scenarios_has_failed(state):
    program = changed_skeleton('self.store[message["key"]] = message["value"]', f"""self.store[message["key"]] = message["value"]
            os.makedirs(f"{state.home}/leaders/{{os.getpid()}}", exist_ok=True)
            assert len(os.listdir("{state.home}/leaders")) < 2 or message["key"] == 1""")
    results, report = check_all(state, program, "--only=answers", "--repeat=2", "--jobs=1")
    assert results == ["passed", "crashed"] and "exercised" not in {rule["result"] for rule in report["rules"]}, report
    assert "no fault seen  a get returns the last put" in run(state, "launcher", "check", f"{PYTHON} {SKELETON}", "--only=answers").stdout


def test_no_progress_comes_with_what_was_seen(state):
    program = changed_skeleton("self.on_message(message)", '"key" in message and self.network.send("FFFF", {"type": "request_vote"})')
    seen = check(state, program, "no-faults", "--timeout=2s")["seen"] or check(state, program, "no-faults")["seen"]
    assert re.match(r"\d+ requests for votes, no reply\n", seen)


@pytest.mark.parametrize("field, ending", [("granted", r", \1 of them negative"), ("unusual", "")], ids=["known", "unknown"])
def test_refusals_are_counted_only_if_they_are_recognized(state, field, ending):
    ask = '"key" in message and self.network.send("FFFF", {"type": "vote"})'
    refuse = f'message["type"] == "vote" and self.network.send(message["src"], dict(type="vote_reply", {field}=False))'
    program = changed_skeleton("self.on_message(message)", f"{ask}; {refuse}")
    seen = check(state, program, "no-faults", "--timeout=2s")["seen"] or check(state, program, "no-faults")["seen"]
    assert re.match(rf"\d+ requests for votes, (\d+) replies{ending}\n", seen)


def test_a_crash_shows_the_end_of_the_output(state):
    result = run(state, "launcher", "check", "--junit", "junit.xml", "--", "sh", "-c", r"seq 100; printf '<&\033[2J\377 last words\n'; exit 3")
    assert result.returncode == 1 and "exited with status 3" in result.stdout, result
    assert re.search(r" 100\n.*last words", result.stdout) and " 50\n" not in result.stdout and "\033" not in result.stdout
    suite = xml.etree.ElementTree.parse("junit.xml").find("testsuite")
    assert [case.get("name") for case in suite] == SCENARIOS and " <&" in suite.find("testcase/error").text
    assert (suite.get("errors"), suite.get("skipped")) == ("1", str(len(SCENARIOS) - 1))
    assert re.findall(r"^(.*?) +skipped +(.*)", result.stdout, re.MULTILINE) == [("the rest", "the program served no request")], result
    assert suite.find("testcase[@name='restart']/skipped").get("message") == "needs --keeps-state"


def test_crashes_at_one_line_are_one_failure(state):
    """The messages of the crashes differ, since they have the value of a put."""
    line = 'self.store[message["key"]] = message["value"]'
    program = changed_skeleton(line, f"""{line}
            assert message["key"] != 2 or "answers" in os.getcwd().split("/"), message
            assert message["key"] != 2, message""")
    results, report = check_all(state, program, "--only=no-faults,answers,leader-killed")
    assert results == ["crashed"] * 3 and [found["cause"] for found in report["scenarios"]] == [0, 1, 0], report


def test_silence_is_no_progress(state):
    found = check(state, "sh -c 'sleep 600'", "no-faults", "--timeout", "200ms")
    seconds = float(re.fullmatch(r'r1 sent no "hello" in (.*) s', found["reason"])[1])
    assert found["result"] == "no_progress" and 0.1 <= seconds <= found["duration_ms"] / 1000 + 0.1


@pytest.mark.parametrize("number, option, ending", [
    (signal.SIGTERM, "--strict", r"\n0 passed, \d+ skipped; the check did not finish\n"),
    (signal.SIGTERM, "--json", r'"ok":false.*"finished":false'),
    (signal.SIGKILL, "--json", ""),
], ids=["text", "json", "killed"])
def test_a_check_that_did_not_finish_is_never_green(state, number, option, ending):
    junit = os.path.abspath("junit.xml")
    launcher = state.start("check", "--timeout", "10m", "--junit", junit, option, f"sh -c 'touch {state.home}/started; sleep 600'")
    await_(lambda: os.path.exists(f"{state.home}/started"), "the program runs")
    launcher.signal(number)
    assert launcher.await_end() in (128 + number, -signal.SIGKILL) and re.search(ending, launcher.text), launcher.text
    suite = xml.etree.ElementTree.parse(junit).find("testsuite")
    assert suite.get("errors") == "1" and "did not finish" in suite.find("testcase/error").get("message")
    await_(lambda: not processes_with("XDG_STATE_HOME", state.home), "no process is left")


def test_wrong_command_lines_are_refused(state):
    assert ", ".join(SCENARIOS) in state.refused("check", "--only", "stale", "true", status=2)
    assert "--keeps-state" in state.refused("check", "--only", "restart", "true", status=2)
    assert "--protocol maelstrom" in state.refused("check", "--first-id", "0", "true", status=2)
    assert "launcher check 'java -jar raft.jar'" in state.refused("check", "--seed", "1", "java", "-jar", "raft.jar", status=2)
    assert "missing" in state.refused("check", "./missing", status=2)
    assert "nowhere" in state.refused("check", "--junit", "nowhere/junit.xml", "true")
