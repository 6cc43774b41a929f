"""The keys F and V of hivetop, judged by what the launcher and the queens report."""

import json

import pytest
from cluster import await_, free_ports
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


def test_a_typed_loss_applies_between_the_marked_nodes_and_all_others(state, open_terminal):
    terminal = watch(state, open_terminal)
    terminal.select("q2")
    terminal.press("Space", "Space", "F", "Down", "0.5%", "Enter")
    confirm(terminal, "Lose 0.5% of the packets of q2,q3")
    terminal.await_text("made lossy between q2, q3 and q1 by you")
    losses = {(link["from"], link["to"]): link["loss_percent"] for link in links_of(state)}
    assert losses == dict.fromkeys([("q1", "q2"), ("q2", "q1"), ("q1", "q3"), ("q3", "q1")], 0.5)


def test_the_last_release_replays_a_recording_with_these_keys(state, open_terminal, tmp_path):
    recording = str(tmp_path / "faults.jsonl")
    terminal = watch(state, open_terminal, "--record", recording)
    terminal.press("F", "5ms", "Enter")
    confirm(terminal, "Delay the packets")
    terminal.await_text("delayed .* by you")
    terminal.press("q")
    terminal.await_prompt()
    arguments = ("--no-config", "--replay", recording, "--once")
    assert "by you" in state.run(*arguments, program=HIVETOP).stdout
    old = state.run(*arguments, program=V1_8_3.program("hivetop"))
    assert (old.returncode, old.stderr) == (0, "")
    assert "links were delayed" in old.stdout
    assert "damaged" not in old.stdout
