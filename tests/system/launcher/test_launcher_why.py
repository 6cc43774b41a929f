"""What happened in a cluster, and why: from the events of all queens and of the launcher."""

import json
import os
import re
import signal

from cluster import HIVE, PATIENCE_S, await_, call
from launched import ELECTION
from test_launcher_links import Lab


def explain(state, *term):
    """The chain of the last election, as (event, node, peer)."""
    result = state.run("why", "--json", *term)
    events = json.loads(result.stdout)["events"] if result.returncode == 0 else []
    times = [event["time_us"] for event in events]
    assert times == sorted(times)
    return [(event["event"], event.get("node"), event.get("peer")) for event in events]


def await_election(state, first):
    """Waits for an election that begins with this event."""

    def has_cause():
        chain = explain(state)
        return chain and chain[0][:2] == first and chain[-1][0] == "leader" and chain

    return await_(has_cause, f"a new leader, because {first}")


def leader(state):
    """Not from the events: a queen that was cut off may have asked for votes since."""
    return await_(lambda: json.loads(state.order("ps", "--json"))[0].get("leader_name"), "there is a leader")


def test_an_election_is_explained_by_what_happened_to_the_leader(state):
    state.cluster(3)
    for verb, event in (("kill", "killed"), ("pause", "paused")):
        old = leader(state)
        state.order(verb, old)
        chain = await_election(state, (event, old))
        new = chain[-1][1]
        voter = next(queen for queen in ("q1", "q2", "q3") if queen not in (old, new))
        for step in (("pre-vote", new, old), ("candidate", new, None), ("voted", voter, new), ("got-vote", new, voter)):
            assert step in chain
        text = state.order("why")
        assert f"{voter} votes for {new} in term" in text and f"{new} has 2 of 2 needed votes" in text
        state.order("restart" if verb == "kill" else "resume", old)
        await_(lambda: f"{old} follows {new}" in state.order("events"), f"{old} follows {new}")  # noqa: B023


def test_an_election_keeps_the_members_of_its_time(state):
    state.cluster(3)
    old = leader(state)
    state.order("remove", old)
    new = await_(lambda: leader(state) != old and leader(state), "the next leader")
    term = str(json.loads(state.order("why", "--json"))["events"][-1]["term"])
    voter = next(queen for queen in ("q1", "q2", "q3") if queen not in (old, new))
    state.order("add", "queen", "2")
    state.order("remove", voter)

    text = state.order("why", term)
    assert text.splitlines()[2].split() == ["q1", "q2", "q3"]
    assert f"{voter} votes for {new}" in text and f"{new} has 2 of 2 needed votes" in text
    # The old leader may be stopped before its handover has arrived.
    assert re.search(f"{old}(, the leader,)? was removed, and (hands over|stops)", text)
    assert re.search(f"{old}(, which was removed|.* after its removal)", state.order("events"))
    assert all(event["text"] for event in json.loads(state.order("events", "--json"))["events"])


def cut_off_a_follower(state, elected):
    """Until it asks for votes in vain."""
    lonely = next(queen for queen in ("q1", "q2", "q3") if queen != elected)
    state.order("cut", lonely, "queens")
    is_cut = f"{lonely} was cut off"
    await_(lambda: f"{lonely} starts a pre-vote" in state.order("events").partition(is_cut)[2], "it tries in vain")


def test_attempts_of_a_queen_that_is_cut_off_do_not_hide_the_election(state):
    state.cluster(3)
    elected = leader(state)
    cut_off_a_follower(state, elected)
    assert explain(state)[-1][:2] == ("leader", elected)


def test_commands_and_signals_of_others_are_events_too(state):
    state.cluster(3)
    old = leader(state)
    state.order("cut", old, "queens")
    chain = await_election(state, ("cut", old))
    assert chain[-1][1] != old
    await_(lambda: f"{old} lost the majority and stepped down" in state.order("events"), f"{old} steps down")
    state.order("heal")
    assert "all links were healed" in state.order("events")
    old = leader(state)
    os.kill(state.node(old)["pid"], signal.SIGKILL)
    await_election(state, ("died", old))


def test_events_of_other_machines_are_shown_in_the_order_of_one_clock(state):
    Lab(state, queens=1, drones=1)
    state.order("pause", "d1")
    elected, paused = sorted(json.loads(state.order("events", "--json"))["events"], key=lambda event: event["event"])
    assert (elected["event"], paused["event"]) == ("leader", "paused")
    assert 0 < elected["time_us"] - paused["time_us"] < 1000000 * PATIENCE_S, "and not an hour"


def test_terms_without_an_election_are_not_explained(state):
    state.cluster(1)
    assert "became leader of term 1" in state.order("why", "1")
    assert "no queen that answers remembers" in state.order("why", "99", status=5)
    assert "not a term" in state.order("why", "now", status=2)


def test_without_a_queen_that_answers_the_messages_say_so(state):
    state.cluster(2)
    assert "use 'launcher add queen' first" in state.order("wipe", "q1", status=6)
    state.order("kill", "queens")
    assert "no queen answers" in state.order("why", status=3)
    for verb in ("remove", "wipe"):
        assert "no queen answers" in state.order(verb, "q1", status=6)


def duration_ms(state):
    """From the loss of the last leader to the election of the next one."""
    chain = json.loads(state.run("why", "--json").stdout)["events"]
    return (chain[-1]["time_us"] - chain[0]["time_us"]) / 1000


def test_elections_are_slow_and_fast_again(state):
    state.cluster(3, 0, "--slow", "5", "--election-timeout", "300-600ms", "--heartbeat", "50ms")
    await_(lambda: state.ledger()["slow"] == 5, "the slow motion has begun")
    for node in state.ledger()["nodes"]:
        await_(lambda: call(node["address"], "GET", "/healthz", token=None).json().get("slow") == 5, "each queen is slow")
    old = leader(state)
    state.order("kill", old)
    await_election(state, ("killed", old))
    assert duration_ms(state) > 1000, "the others wait for their timeouts"
    assert "normal speed" in state.order("slow", "off")
    assert state.ledger()["slow"] == 0
    assert "neither" in state.order("slow", "down", status=2)


def test_a_drone_joins_in_slow_motion(state):
    """The leader's answer takes longer than a drone waits at normal speed."""
    state.cluster(3, 0, "--slow", "30")
    assert "has joined" in state.order("add", "drone")


def test_a_read_through_a_follower_succeeds_in_the_slowest_motion(state):
    """It takes 8 s, which is more than an attempt gets at normal speed."""
    state.cluster(3)
    state.order("transfer", "q3")
    assert state.run("put", "greeting", "hello", program=HIVE).returncode == 0
    state.order("slow", "100")
    assert state.run("get", "greeting", program=HIVE).stdout.strip() == "hello"
    assert "within 1 s" in state.run("get", "greeting", "--timeout", "1s", program=HIVE).stderr
    state.order("slow", "off")


def test_a_vote_is_split_on_purpose(state):
    state.cluster(5, 0, "--election-timeout", ELECTION)
    cut_off_a_follower(state, leader(state))
    state.order("heal")
    text = state.order("split-vote")
    old = re.findall(r"(q\d) was paused", state.order("events"))[-1]
    term = int(re.search(r"term (\d+): split vote, nobody won", text)[1])
    assert text.count(f"is a candidate in term {term}, and votes for itself") == 4
    assert int(re.search(r"became leader of term (\d+)\n", text)[1]) > term
    assert leader(state) != old and state.node(old)["state"] == "running"
    assert state.ledger()["slow"] == 0


def test_queens_show_their_log_and_their_messages(state):
    state.cluster(3)
    nodes = state.ledger()["nodes"]
    for node in nodes:  # only the leader takes it
        call(node["address"], "PUT", "/kv/a", "\x1bä\n".encode() * 20, token=None)
    for node in nodes:
        await_(lambda: call(node["address"], "GET", "/log", token=None).json()["commit"] >= 1, "it knows of a commit")
        log = call(node["address"], "GET", "/log", token=None).json()
        assert log["entries"][0] == {"index": 1, "term": log["entries"][0]["term"], "text": "no-op"}
        assert all(entry["text"].isprintable() for entry in log["entries"])
        motion = call(node["address"], "GET", "/motion", token=None).json()
        assert {message["kind"] for message in motion["messages"]} & {"heartbeat", "yes"}
