"""`launcher chaos`: faults are injected while clients use a cluster, and the results are checked."""

import contextlib
import json
import os
import re
import resource
import shutil
import signal

import pytest
from cluster import HIVE, SLOWNESS, await_
from launched import CALM_ELECTION, ELECTION
from processes import free_ports, is_alive
from stale_proxy import StaleProxy

KINDS = {"kill", "pause", "stop", "wipe", "cut", "delay", "lose", "transfer"}


def start(state, *arguments):
    return state.cluster(3, 0, "--port-queens", str(free_ports(3)), "--election-timeout", ELECTION, *arguments)


def finish(chaos, status=0, seconds=120):
    assert chaos.process.wait(seconds * SLOWNESS) == status, chaos.text
    chaos.await_end()


def report_of(chaos, **expected):
    """The JSON at the end of its output."""
    finish(chaos, **expected)
    return json.loads(re.search(r"^{.*}$", chaos.text, re.MULTILINE).group())


def await_writes_during_faults(chaos):
    """Waits until the progress shows more writes than at the end of the first fault, apart from those then under way."""
    before = int(chaos.await_text(r"ended: .* (\d+) acknowledged")[1])
    await_(lambda: int(re.findall(r"(\d+) acknowledged", chaos.text)[-1]) > before + 5, "writes are acknowledged")


@pytest.mark.slow
def test_a_temporary_cluster_survives_all_kinds_of_faults(state):
    chaos = state.start("chaos", "--for", f"{8 * SLOWNESS}s", "--every", f"{500 * SLOWNESS}ms", "--seed", "11", "--json")
    chaos.await_text("chaos on cluster")
    pids = state.pids()
    assert len(pids) == 5
    report = report_of(chaos, seconds=240)
    assert report["ok"] and report["linearizable"] and report["recovered"] and report["logs_equal"], report
    assert report["findings"] == ""
    assert report["seed"] == 11 and report["ran_ms"] >= 8000 * SLOWNESS
    assert set(report["faults"]) == KINDS
    assert sum(report["faults"].values()) + report["left_out"] == len(report["plan"]) >= 8
    assert sum(count > 0 for count in report["faults"].values()) >= 4
    # The first election may have begun before the run.
    assert report["elections"] >= 1 and report["terms"]["last"] >= report["terms"]["first"] + report["elections"] - 1
    gaps = report["leaderless"]
    assert 0 < gaps["p50_ms"] <= gaps["max_ms"] <= gaps["total_ms"] < report["ran_ms"]
    assert report["writes"]["acknowledged"] > 0 and report["writes"]["lost"] == 0
    assert 0 < report["writes"]["longest_silence_ms"] < report["ran_ms"] + report["recovered_ms"]
    assert report["reads"]["answered"] > 0
    assert not any(is_alive(pid) for pid in pids) and state.clusters() == []


def test_a_running_cluster_gets_the_same_faults_with_the_same_seed_and_is_restored(state):
    start(state)
    run = ("chaos", "--for", "3s", "--every", "500ms", "--seed", "5", "--kinds", "kill,pause,cut,transfer", "--json")
    first, second = (report_of(state.start(*run)) for _ in range(2))
    assert first["plan"] == second["plan"]
    assert first["plan"] and all(fault["fault"].split()[0] in ("kill", "pause", "cut", "transfer") for fault in first["plan"])
    chaos = state.start("chaos", "--for", "1h", "--every", "1s", "--kinds", "kill,pause")
    await_writes_during_faults(chaos)
    chaos.signal(signal.SIGINT)
    finish(chaos, status=-signal.SIGINT)
    assert re.search(r"all checks passed\n  faults      \d+: ", chaos.text), chaos.text
    assert [node["state"] for node in state.ledger()["nodes"]] == ["running"] * 3
    assert "no faults on any link" in state.order("links")
    keys = state.run("get", "--prefix", "chaos/", "--cluster", "hive-a", program=HIVE)
    assert (keys.returncode, keys.stdout.count("\n")) == (0, 1), "its keys are deleted"


def test_a_fault_that_was_refused_does_not_count(state):
    state.cluster(2, 0, "--election-timeout", ELECTION)  # so a wipe would cost the majority
    report = report_of(state.start("chaos", "--harsh", "--kinds", "wipe", "--for", "4s", "--every", "1s", "--json"), status=8)
    assert not any(report["faults"].values()) and report["left_out"] == len(report["plan"]) > 0


@pytest.mark.parametrize("fault", [("partition", "follower"), ("delay", "q1", "queens", "30s")])
def test_a_cluster_with_faults_on_its_links_is_refused(state, fault):
    """It could not recover at the end, nor elect a leader after a split vote."""
    start(state)
    state.order(*fault)
    for arguments in (("chaos", "--for", "1s"), ("split-vote",)):
        refused = state.start(*arguments)
        assert refused.await_end() == 6 and "run 'launcher heal' first" in refused.text


def test_a_run_without_a_fault_does_not_pass(state):
    start(state)
    said = state.order("chaos", "--for", "5s", "--every", "1m", status=8)
    assert "the checks could not decide" in said and "no fault was injected" in said
    chaos = state.start("chaos", "--for", "1h", "--every", "30m")
    chaos.await_text("chaos on cluster")
    chaos.signal(signal.SIGINT)
    finish(chaos, status=-signal.SIGINT)  # so that a loop in a shell ends
    assert "all checks passed" not in chaos.text
    keys = state.run("get", "--prefix", "chaos/", "--cluster", "hive-a", program=HIVE)
    assert (keys.returncode, keys.stdout.count("\n")) == (0, 1), "its keys are deleted"


@contextlib.contextmanager
def behind_proxies(state, kind_of_proxy):
    """Meanwhile, the cluster 'stale' leads to the queens of the running cluster, through proxies."""
    others = {}
    # The same cluster under another name, and without its token: proxies can change only answers that
    # are not signed.
    shutil.copytree(state.path("hive-a"), state.path("stale"), ignore=shutil.ignore_patterns("*.sock", "data", "logs", "token"))
    os.symlink(state.path("hive-a", "control.sock"), state.path("stale", "control.sock"))
    with open(state.path("stale", "cluster.json"), encoding="utf-8") as file:
        ledger = json.load(file)
    with open(state.path("hive-a", "token"), encoding="ascii") as file:
        token = file.read().strip()
    proxies = [kind_of_proxy(node["address"], others, token) for node in ledger["nodes"]]
    for node in ledger["nodes"]:
        node["address"] = others[node["address"]]
    ledger["name"] = "stale"
    with open(state.path("stale", "cluster.json"), "w", encoding="utf-8") as file:
        json.dump(ledger, file)
    yield
    for proxy in proxies:
        proxy.close()


def report_behind(state, kind_of_proxy):
    start(state)
    with behind_proxies(state, kind_of_proxy):
        chaos = state.start("chaos", "--cluster", "stale", "--for", "3s", "--every", "1s", "--kinds", "transfer", "--json")
        return report_of(chaos, status=7)


@pytest.mark.slow
def test_a_leader_that_reads_without_asking_the_majority_is_detected(state):
    """A real one can be caught only for about 100 ms, which a busy machine may not allow. So these queens answer from their own
    data at any time, but only if the read may not be forwarded, as for the client that tests an isolated leader."""

    class Hasty(StaleProxy):
        def change(self, path, headers, body):
            return headers, body

        def reroute(self, method, path):
            return path.replace("?forward=0", "?consistency=stale") if method == "GET" else path

    start(state)
    with behind_proxies(state, Hasty):
        for _ in range(4):  # the seed cuts the leader off three times, unless there is none at that moment
            chaos = state.start("chaos", "--cluster", "stale", "--for", "9s", "--every", "2s", "--kinds", "cut", "--seed", "3")
            if chaos.process.wait(120 * SLOWNESS) == 7:
                break
    finish(chaos, status=7)
    assert "NOT LINEARIZABLE" in chaos.text


def test_stale_reads_are_detected(state):
    report = report_behind(state, StaleProxy)
    assert report["linearizable"] is False and report["ok"] is False
    assert report["recovered"] and report["writes"]["acknowledged"] > 10
    assert "read v" in report["findings"] or "read ->" in report["findings"], report["findings"]


def test_two_leaders_in_one_term_are_detected(state):
    class FormerLeader(StaleProxy):
        def change(self, path, headers, body):
            if not path.startswith("/healthz"):
                return headers, body
            health = json.loads(body)
            health["transitions"][0].update(state="LEADER", term=1)
            return headers, json.dumps(health).encode()

    report = report_behind(state, FormerLeader)
    assert re.search(r"q\d and q\d have both led term 1\n", report["findings"]), report
    assert report["linearizable"] and report["logs_equal"] and not report["ok"]


def test_errors_and_a_launcher_that_dies(state):
    said = state.order("chaos", "--kinds", "kill,explode", status=2)
    assert "unknown kind of fault 'explode'" in said and "starting" not in said
    launcher = start(state, "--no-faults")
    assert "started with --no-faults" in state.order("chaos", "--kinds", "cut", status=6)
    assert "no cluster" in state.order("chaos", "--cluster", "nowhere", status=3)
    state.order("kill", "q1")
    assert "2 of 3 queens are up" in state.order("chaos", "--kinds", "kill,pause", "--for", "1s", status=6)
    state.order("restart", "q1")
    chaos = state.start("chaos", "--for", "1h", "--every", "1s", "--kinds", "kill,pause")
    chaos.await_text("acknowledged")
    launcher.process.kill()
    launcher.process.wait()
    finish(chaos, status=1, seconds=40)
    assert re.search("the cluster did not recover: the launcher of hive-a .* has ended", chaos.text)


@pytest.mark.parametrize("how", ["SIGABRT", "exit status 1"])
def test_a_queen_that_crashes_fails_the_run(state, how):
    start(state)
    chaos = state.start("chaos", "--for", "1h", "--every", "500ms", "--kinds", "delay")
    chaos.await_text(r"\d\.\ds  delay")
    if how == "SIGABRT":
        os.kill(state.pids()[1], signal.SIGABRT)
    else:
        resource.prlimit(state.pids()[1], resource.RLIMIT_FSIZE, (1000, 1000))  # it cannot write its log
    chaos.await_text("q2 died by itself")
    chaos.signal(signal.SIGINT)
    finish(chaos, status=1)
    assert re.search(rf"A QUEEN CRASHED\n(.*\n)*q2 died by itself: {how}", chaos.text), chaos.text


def test_a_run_whose_only_writes_come_after_the_faults_does_not_pass(state):
    start(state)
    state.order("kill", "q1", "q2")
    chaos = state.start("chaos", "--for", "2s", "--every", "500ms", "--kinds", "delay", "--seed", "1")
    chaos.await_text("waiting up to")
    chaos.signal(signal.SIGINT)  # the next test waits for the whole time
    chaos.await_text("all faults removed")
    state.order("restart", "q1")
    finish(chaos, status=-signal.SIGINT)
    assert "the checks could not decide" in chaos.text and "no write was acknowledged" in chaos.text


def test_writes_before_the_first_fault_do_not_make_a_run_pass(state):
    start(state)
    chaos = state.start("chaos", "--for", f"{4 * SLOWNESS}s", "--every", f"{3 * SLOWNESS}s", "--kinds", "delay", "--seed", "1", "--json")
    await_(lambda: state.run("get", "--prefix", "chaos/", "--keys-only", "--cluster", "hive-a", program=HIVE).stdout, "it has written")
    chaos.signal(signal.SIGSTOP)
    assert "  delay" not in chaos.text, "the test is too slow"
    state.order("kill", "q1", "q2")
    chaos.signal(signal.SIGCONT)
    chaos.await_text("all faults removed")
    state.order("restart", "q1", "q2")
    report = report_of(chaos, status=8)
    assert report["faults"]["delay"] == 1 and report["writes"]["acknowledged"] > 1
    assert report["writes"]["acknowledged_during_faults"] == 0


def test_a_fault_just_before_the_end_stays_until_the_cluster_has_acknowledged_a_write(state):
    """The plan pauses the leader for the last 62 ms, which is far too short for an election."""
    state.cluster(3, 0, "--election-timeout", CALM_ELECTION)
    report = report_of(state.start("chaos", "--for", "2s", "--every", "1500ms", "--kinds", "pause", "--seed", "17", "--json"))
    assert report["plan"] == [{"at_ms": 1938, "until_ms": 2000, "fault": "pause leader"}]
    assert report["writes"]["acknowledged_during_faults"] > 0
    assert report["terms"]["last"] > report["terms"]["first"], "a successor has acknowledged the write"


def test_a_last_fault_that_leaves_no_majority_ends_on_time(state):
    """Each fault takes the only queen down, and the last one lasts until the end."""
    state.cluster(1, 0)
    report = report_of(state.start("chaos", "--harsh", "--for", "1s", "--every", "200ms", "--kinds", "kill", "--seed", "1", "--json"))
    assert report["plan"][-1]["until_ms"] == 1000 and report["writes"]["acknowledged_during_faults"] > 0


@pytest.mark.parametrize("kind", ["kill", "pause", "stop", "cut"])
def test_a_harsh_run_takes_the_majority_down_and_reports_for_how_long(state, kind):
    """The clients are the judge: they get no acknowledgement for at least that time."""
    state.cluster(5, 0, "--port-queens", str(free_ports(5)), "--election-timeout", ELECTION)
    chaos = state.start("chaos", "--harsh", "--kinds", kind, "--for", f"{6 * SLOWNESS}s", "--every", "1h", "--json")
    report = report_of(chaos)
    lost = report["majority_lost"]
    assert report["faults"][kind] == lost["count"] == 1 and report["linearizable"] and report["recovered"]
    assert 0 < lost["max_ms"] == lost["total_ms"] < report["writes"]["longest_silence_ms"] + 500 * SLOWNESS


def test_a_queen_that_was_down_from_the_start_may_become_the_leader(state):
    start(state)
    state.order("kill", "q1")
    chaos = state.start("chaos", "--for", "1h", "--every", "500ms", "--kinds", "delay", "--seed", "1")
    chaos.await_text(r"ended: delay.* [1-9]\d* acknowledged")
    state.order("restart", "q1")
    await_(lambda: state.run("members", "transfer", "q1", "--cluster", "hive-a", program=HIVE).returncode == 0,
           "q1 to become the leader")
    chaos.signal(signal.SIGINT)
    chaos.await_text("linearizable")
    assert "did not recover" not in chaos.text


def test_a_single_queen_has_no_links_to_cut(state):
    state.cluster(1, 0)
    state.order("chaos", "--harsh", "--kinds", "cut", "--for", "2s", "--every", "500ms", status=6)


@pytest.mark.parametrize("kind, moment", [("cut", "  cut"), ("kill", "  ended: kill")])
def test_a_queen_that_exits_during_or_after_a_fault_fails_the_run(state, kind, moment):
    start(state)
    chaos = state.start("chaos", "--for", "1h", "--every", "5s", "--kinds", kind, "--seed", "3")
    chaos.await_text(rf"\ds{moment} q\d")
    name = re.search(rf"\ds{moment} (q\d)", chaos.text)[1]
    data = state.path("hive-a", "data", name)
    os.rename(data, f"{data}.away")
    chaos.await_text(f"{name} died by itself")
    os.rename(f"{data}.away", data)
    chaos.signal(signal.SIGINT)
    finish(chaos, status=1)


def test_a_queen_that_was_down_from_the_start_is_named(state):
    state.cluster(5, 0, "--port-queens", str(free_ports(5)), "--election-timeout", ELECTION)
    state.order("kill", "q2")
    words = ("chaos", "--for", f"{3 * SLOWNESS}s", "--every", "500ms", "--kinds", "delay")
    chaos = state.start(*words)
    finish(chaos)
    assert "all running queens" in chaos.text and "not checked q2, which was down from the start" in chaos.text
    assert report_of(state.start(*words, "--json"))["not_checked"] == ["q2"]
