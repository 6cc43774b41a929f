"""The keys F and V of hivetop, judged by what the launcher and the queens report."""

import itertools
import json

import pytest
from cluster import await_, free_ports, hive
from releases import V1_8_3
from terminal import HIVETOP


def watch(state, open_terminal, *arguments, queens=3, options=()):
    if "etcd" in options:
        state.order(*options, "--detach", "--queens", str(queens), "--port-queens", str(free_ports(queens)))
    else:
        state.cluster(queens, 0, *options)
    terminal = open_terminal(state.environment)
    terminal.start(*arguments)
    terminal.await_text("^ WELL")
    return terminal


def links_of(state):
    return json.loads(state.order("links", "--json"))["links"]


def confirm(terminal, question):
    terminal.await_text(question)
    terminal.press("y")


@pytest.mark.parametrize(
    "options",
    [("--election-timeout", "1000-2000"), pytest.param(("--system", "etcd"), marks=pytest.mark.needs("etcd"))],
    ids=["hive", "etcd"],
)
def test_the_suggested_delay_deposes_the_leader_and_x_heals(state, open_terminal, options):
    terminal = watch(state, open_terminal, options=options)
    leader, term = terminal.leader()
    terminal.select(leader)
    terminal.press("F", "Enter")
    confirm(terminal, f"Delay the packets of {leader} by 2000 ms")
    terminal.await_leader_after(term)
    assert [(leader in (link["from"], link["to"]), link["delay_ms"]) for link in links_of(state)] == [(True, 2000)] * 4
    terminal.press("X")
    await_(lambda: not links_of(state), "the links are healed")
    terminal.await_text("^ WELL")


def test_a_typed_loss_applies_to_every_link_of_the_marked_nodes(state, open_terminal):
    terminal = watch(state, open_terminal)
    terminal.select("q2")
    terminal.press("Space", "Space", "F", "Down", "0.5%", "Enter")
    confirm(terminal, "Lose 0.5% of the packets of q2,q3")
    terminal.await_text("all links of q2, q3 were made lossy by you")
    losses = {(link["from"], link["to"]): link["loss_percent"] for link in links_of(state)}
    assert losses == dict.fromkeys(itertools.permutations(("q1", "q2", "q3"), 2), 0.5)


def wins_after(state, term):
    events = json.loads(state.order("events", "--json"))["events"]
    return [(event["node"], event["term"]) for event in events if event["event"] == "leader" and event["term"] > term]


def follower_of(leader):
    return "q2" if leader == "q1" else "q1"


def test_a_follower_that_is_timed_out_wins_the_next_term(state, open_terminal):
    terminal = watch(state, open_terminal)
    leader, term = terminal.leader()
    terminal.select(leader)
    terminal.press("V")
    terminal.await_text(f"{leader} cannot be timed out: it is the leader")
    follower = follower_of(leader)
    terminal.select(follower)
    terminal.press("V")
    confirm(terminal, rf"Time out {follower}\?")
    assert await_(lambda: wins_after(state, term), "a queen wins") == [(follower, term + 1)]
    screen = terminal.await_text(f"{follower} wins").string
    assert "timed out" in screen and "no heartbeat" not in screen, screen


def test_a_follower_that_lacks_a_write_is_refused_and_the_write_stays(state, open_terminal):
    terminal = watch(state, open_terminal, queens=5, options=("--election-timeout", "1000-2000"))
    leader, term = terminal.leader()
    follower = follower_of(leader)
    state.order("cut", leader, follower)
    terminal.select(leader)
    terminal.press("E")
    terminal.await_text("WRITE x=1: committed")
    terminal.select(follower)
    terminal.press("V")
    confirm(terminal, "Time out")
    (winner, won), *_ = await_(lambda: wins_after(state, term), "a queen wins")
    assert winner != follower and won > term + 1
    assert f"{follower}: outdated log" in state.order("why", str(won))
    assert hive("get", "launcher-load/x", environment=state.environment).stdout.strip() == b"1"


def test_marked_followers_run_in_the_same_term(state, open_terminal):
    terminal = watch(state, open_terminal, queens=5, options=("--slow",))
    _, term = terminal.leader()
    terminal.press("g", *["Space"] * 5, "V")
    confirm(terminal, r"Time out q\d,q\d,q\d,q\d\?")
    (_, won), *_ = await_(lambda: wins_after(state, term), "a queen wins")
    events = json.loads(state.order("events", "--json"))["events"]
    assert sum(event["event"] == "candidate" and event["term"] == term + 1 for event in events) == 4
    assert won > term + 1


def test_a_refusal_of_the_queen_is_shown_with_its_reason(state, open_terminal):
    terminal = watch(state, open_terminal, options=("--queen-args", "--read-lease"))
    leader, term = terminal.leader()
    terminal.select(follower_of(leader))
    terminal.press("V")
    confirm(terminal, "Time out")
    terminal.await_text(f"{follower_of(leader)} cannot be timed out: .*--read-lease")
    assert not wins_after(state, term)


def test_the_last_release_replays_a_recording_with_these_keys(state, open_terminal, tmp_path):
    recording = str(tmp_path / "faults.jsonl")
    terminal = watch(state, open_terminal, "--record", recording)
    terminal.press("F", "5ms", "Enter")
    confirm(terminal, "Delay the packets")
    terminal.await_text("delayed .* by you")
    leader, term = terminal.leader()
    terminal.select(follower_of(leader))
    terminal.press("V")
    confirm(terminal, "Time out")
    terminal.await_text(f"(?s)timed out by the user.*{follower_of(leader)} became leader of term {term + 1}")
    terminal.await_leader_after(term)  # the event can arrive before the poll that records the new role
    terminal.press("q")
    terminal.await_prompt()
    arguments = ("--no-config", "--replay", recording, "--once")
    assert "timed out by the user" in state.run(*arguments, program=HIVETOP).stdout
    old = state.run(*arguments, program=V1_8_3.program("hivetop"))
    assert (old.returncode, old.stderr) == (0, "")
    assert f"leader {follower_of(leader)}, term {term + 1}" in old.stdout
    assert "damaged" not in old.stdout
