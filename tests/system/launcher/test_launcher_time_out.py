"""`launcher time-out`: a queen starts an election at once. The outcomes are read from the queens' own health."""

import json
import re

import pytest
from cluster import HIVE, await_
from launched import control
from releases import V1_8_3
from replicas import Replicas
from test_launcher_links import health
from test_launcher_replica import RAFT
from terminal import HIVETOP

FALSE_CAUSES = re.compile(r"heartbeat|transfer|hand(s|ed) (over|the)")


def roles(state):
    """Waits until all queens follow one leader and have its log. Returns that leader, the followers and the term."""
    queens = [node["name"] for node in state.ledger()["nodes"] if node["role"] == "queen"]

    def agreement():
        reports = {name: health(state, name) for name in queens}
        leaders = [name for name in queens if reports[name]["raft_state"] == "LEADER"]
        views = {(report["leader"], report["term"], report["log"]["last"], report["log"]["commit"]) for report in reports.values()}
        if len(leaders) != 1 or len(views) != 1:
            return None
        return leaders[0], [name for name in queens if name != leaders[0]], reports[leaders[0]]["term"]

    return await_(agreement, "all queens follow one leader")


def await_leader_after(state, queens, term):
    """Returns the first of these queens that leads a later term."""

    def find():
        reports = {name: health(state, name) for name in queens}
        return next((name for name, report in reports.items() if report["raft_state"] == "LEADER" and report["term"] > term), None)

    return await_(find, f"a queen leads a term after {term}")


def picture(state, *term):
    """The rows of the diagram of `launcher why`."""
    state.environment["LC_ALL"] = "C.UTF-8"
    return state.order("why", "--brief", *term).splitlines()


def row_with(rows, text):
    return next(row for row in rows if text in row)


def test_a_follower_wins_the_next_term_and_the_leader_steps_down(state):
    state.cluster(3)
    old, (chosen, _), term = roles(state)
    assert state.order("time-out", chosen) == f"{chosen} was timed out, and is a candidate in term {term + 1}\n"
    assert roles(state)[::2] == (chosen, term + 1)

    first = json.loads(state.order("why", "--json"))["events"][0]
    assert (first["event"], first["node"], first["reason_code"]) == ("candidate", chosen, "timed-out-by-user")
    text = state.order("why")
    assert f"{chosen} is timed out by the user" in text and f"{old} sees term {term + 1} and steps down" in text
    assert "pre-vote" not in text
    events = state.order("events")
    assert f"{chosen} was timed out by the user" in events and not FALSE_CAUSES.search(text + events)


def test_a_follower_with_an_outdated_log_is_refused_and_the_write_stays(state):
    state.cluster(5)
    old, (late, *others), term = roles(state)
    state.order("cut", old, late)
    assert state.run("put", "x", "kept", "--connect", state.node(old)["address"], program=HIVE).returncode == 0
    last = health(state, old)["log"]["last"]
    await_(lambda: all(health(state, name)["log"]["last"] >= last for name in others), "the other followers have the write")
    state.order("time-out", late)
    new = await_leader_after(state, [old, late, *others], term)
    assert new != late and health(state, new)["term"] > term + 1
    assert state.run("get", "x", "--connect", state.node(new)["address"], program=HIVE).stdout.strip() == "kept"

    rows = picture(state)
    assert f"{late} is timed out by the user" in rows[3]
    assert re.findall(r"q\d", row_with(rows, "outdated log")) == [*others, late]
    step_down = rows.index(row_with(rows, f"{old} sees term {term + 1} and steps down"))
    win = rows.index(row_with(rows, f"{new} wins"))
    assert "┃" in rows[3] and not any("┃" in row for row in rows[step_down:win])
    assert not FALSE_CAUSES.search(state.order("why"))


@pytest.mark.elections
def test_four_followers_split_the_votes_in_slow_motion(state):
    state.cluster(5, 0, "--election-timeout", "150-300ms")
    state.order("slow")
    old, followers, term = roles(state)
    assert state.order("time-out", "queens").splitlines() == [
        f"{name} was timed out, and is a candidate in term {term + 1}" for name in followers
    ]
    assert health(state, await_leader_after(state, [old, *followers], term))["term"] > term + 1

    rows = picture(state, str(term + 1))
    assert f"{', '.join(followers)} are timed out by the user" in rows[3]
    assert "┃" not in row_with(rows, f"split vote in term {term + 1}")
    assert not FALSE_CAUSES.search(state.order("why"))


@pytest.mark.elections
def test_a_time_out_during_an_election_is_the_cause_of_the_next_one(state):
    state.cluster(3, 0, "--election-timeout", "20s-30s")
    old, (first, second), term = roles(state)
    state.order("delay", first, "others", "1s")
    state.order("delay", second, old, "1s")
    state.order("time-out", first)
    await_(lambda: health(state, second)["term"] > term, "the other follower has the request for its vote")
    state.order("time-out", second)
    await_leader_after(state, [second], term + 1)
    assert f"{second} is timed out by the user" in picture(state, str(term + 2))[3]


def test_a_time_out_needs_no_leader(state):
    state.cluster(3, 0, "--election-timeout", "20s-30s")
    old, (chosen, _), term = roles(state)
    state.order("pause", old)
    state.order("time-out", chosen)
    assert health(state, await_leader_after(state, [chosen], term))["term"] == term + 1


def test_refusals_name_their_reason_and_start_no_election(state):
    state.cluster(5, 1)
    old, (paused, down, follower, _), term = roles(state)
    state.order("pause", paused)
    state.order("kill", down)
    for name, reason in ((old, "is the leader"), (paused, "is paused"), (down, "is down"), ("d1", "is a drone")):
        for words in ([name], [follower, name]):
            assert f"{name} cannot be timed out: it {reason}" in state.order("time-out", *words, status=6)
    assert f"{old} cannot be timed out" in state.order("time-out", "leader", status=6)
    assert "none of these nodes" in state.order("time-out", "drones", status=6)
    assert "has no node 'q9'" in state.order("time-out", follower, "q9", status=5)
    state.order("time-out", status=2)
    state.order("time-out", "", status=2)
    assert control(state, "POST", f"/nodes/{follower}/time-out", {"pid": 1})[0] == 409
    assert health(state, follower)["term"] == term
    assert re.fullmatch(r"q\d was timed out, .*\n", state.order("time-out", "random"))


def test_the_route_refuses_with_a_type_for_each_reason(start_cluster):
    def refusal(node, **options):
        answer = node.call("POST", "/faults/time_out", **options)
        return answer.status, answer.problem

    assert refusal(start_cluster(queens=1).queens[0]) == (403, "faults-disabled")
    assert refusal(start_cluster(["--enable-faults", "--read-lease"]).followers()[0]) == (409, "read-lease")
    cluster = start_cluster(["--enable-faults"], drones=1, drone_options=["--enable-faults"])
    leader = cluster.await_leader()
    assert refusal(leader) == (409, "already-leader")
    assert refusal(cluster.followers()[0], token=None)[0] == 401
    assert refusal(cluster.drones[0])[0] == 400
    new = cluster.add_queen("--standby")
    await_(new.is_up, "the new queen answers")
    assert refusal(new) == (409, "not-voter")
    member = {"id": new.health()["id"], "address": new.address, "kind": "learner", "format": 1000}
    assert leader.call("POST", "/members", member).status == 200
    await_(lambda: new.health()["standing"] == "learner", "the new queen is a learner")
    assert refusal(new) == (409, "not-voter")


def test_it_does_not_apply_to_a_replica(state):
    Replicas(state, RAFT, count=3)
    assert "it has no request that times a member out" in state.order("time-out", "follower", status=6)


@pytest.mark.parametrize(
    ("options", "reason"),
    [(["--queen-args=--read-lease"], "--read-lease rely on their timeouts"), (["--no-faults"], "started with --no-faults")],
    ids=["read-lease", "no-faults"],
)
def test_a_cluster_can_rule_it_out(state, options, reason):
    state.cluster(3, 0, *options)
    before = roles(state)
    assert state.order("time-out", "queens", status=6).count(reason) == 1
    assert roles(state) == before


def test_queens_of_1_8_3_vote_but_cannot_be_timed_out(state):
    mixed = f'#!/bin/sh\ncase "$*" in */q1*) exec {HIVE} "$@";; esac\nexec {V1_8_3.program()} "$@"\n'
    state.cluster(3, 0, "--hive", state.script(mixed))
    roles(state)
    state.order("transfer", "q2")
    term = roles(state)[2]
    assert "q3 cannot be timed out: it is too old" in state.order("time-out", "q3", status=6)
    assert roles(state)[::2] == ("q2", term)
    assert "q1 timed out; q3 cannot be timed out: it is too old" in state.order("time-out", "q1", "q3", status=8)
    assert roles(state)[::2] == ("q1", term + 1)
    assert "q1 is timed out by the user" in state.order("why")


@pytest.mark.parametrize("release", [V1_8_3, None], ids=["1.8.3", "present"])
def test_hivetop_shows_the_election_and_replays_it(state, open_terminal, tmp_path, release):
    program = release.program("hivetop") if release else HIVETOP
    recording = str(tmp_path / "recording")
    state.cluster(3)
    _, (chosen, _), term = roles(state)
    terminal = open_terminal(state.environment, columns=120, rows=35)
    terminal.start("--record", recording, program=program)
    terminal.await_queens(3)
    state.order("time-out", chosen)
    terminal.await_text(f"{chosen} wins and leads term {term + 1}")
    terminal.await_text("WELL")
    if not release:
        terminal.await_text(f"{chosen} is timed out by the user")
        terminal.await_text(f"{chosen} was timed out by the user")
    assert not re.search("no heartbeat|transfer|hand(s|ed) (over|the)|error", terminal.text())
    terminal.press("q")
    terminal.await_prompt()

    for reader in {program, HIVETOP}:
        result = state.run("--replay", recording, "--once", program=reader)
        assert (result.returncode, result.stderr) == (0, "") and f"term {term + 1}" in result.stdout
        assert reader != HIVETOP or release or "timed out by" in result.stdout
