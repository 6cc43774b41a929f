"""The drawing of real elections: its arrows are read from the text, and compared with the events of the queens."""

import json
import re

import pytest
from cluster import await_, free_ports
from terminal import run_hivetop

CALM = ("--election-timeout", "1000-2000")  # a busy machine starts no election of its own
TO_ASCII = str.maketrans("◄►✓█", "<>Y#")


def read_arrows(text):
    """The last round as ("asked", candidate, voter) and ("voted", voter, candidate)."""
    lines = text.translate(TO_ASCII).splitlines()
    top = next((at for at, line in enumerate(lines) if re.match(r" +q1 +q2 ", line)), None)
    if top is None:
        return set()
    lanes = {match[0]: match.start() for match in re.finditer(r"q\d", lines[top])}
    arrows = set()
    for line in (line.ljust(200) for line in lines[top:]):
        if re.search("split vote in|no winner in", line):
            arrows.clear()
        if not re.match(r" +[\d.]+ m?s  ", f" {line}") or "would" in line:
            continue
        heads = [name for name, column in lanes.items() if line[column - 1] == ">" or line[column + 1] == "<"]
        for name, column in lanes.items():
            if line[column] in "CY":
                arrows |= {("asked" if line[column] == "C" else "voted", name, head) for head in heads}
    return arrows


def agrees(state, text, term):
    events = [event for event in json.loads(state.order("events", "--json"))["events"] if event.get("term") == term]
    votes = {("voted", event["node"], event["peer"]) for event in events if event["event"] == "voted"}
    needed = votes | {("asked", candidate, voter) for _, voter, candidate in votes}
    refused = {("asked", event["peer"], event["node"]) for event in events if event["event"] == "refused"}
    return votes and needed <= read_arrows(text) <= needed | refused


def watch(state, open_terminal, *arguments, environment=""):
    state.cluster(5, 0, *CALM)
    terminal = open_terminal(state.environment, columns=100, rows=50)
    terminal.start(*arguments, environment=environment)
    terminal.await_queens(5)
    return terminal


@pytest.mark.parametrize("locale", ["C.UTF-8", "C"])
def test_the_arrows_are_the_votes_of_the_queens(state, open_terminal, locale):
    terminal = watch(state, open_terminal, environment=f"LC_ALL={locale}")
    old, term = terminal.leader()
    state.order("kill", old)
    new, term = terminal.await_leader_after(term)
    terminal.await_text(f"ELECTION of term {term}: {new} won in .* ago")
    terminal.await_text(f"{old}, the leader, is killed")
    await_(lambda: agrees(state, terminal.text(), term), "the screen has the votes")
    await_(lambda: agrees(state, state.order("why").partition("The events")[0], term), "'why' has the votes")
    assert terminal.text().isascii() == (locale == "C")


def test_a_minority_is_shown_until_it_is_back(state, open_terminal):
    terminal = watch(state, open_terminal)
    leader, term = terminal.leader()
    one, other = [name for name in ("q1", "q2", "q3") if name != leader][:2]
    for _ in range(2):  # the second attempt has the same term
        state.order("partition", f"{one},{other}")
        terminal.await_text("tries in vain: 2 of 3 needed votes")
        terminal.await_text(f"{one}, {other} are cut off")
        state.order("heal")
        terminal.await_text(f"ELECTION of term {term}: {leader} won")


def test_recordings_and_exports_have_a_transfer(state, open_terminal, tmp_path):
    recording = str(tmp_path / "recording")
    terminal = watch(state, open_terminal, "--record", recording)
    old, term = terminal.leader()
    new = "q2" if old == "q1" else "q1"
    state.order("transfer", new)
    terminal.await_text(f"ELECTION of term {term + 1}: {new} won in .* ago")
    terminal.press("q")
    terminal.await_prompt()

    assert run_hivetop("--replay", recording, "--export", str(tmp_path / "a.svg")).returncode == 0
    assert f"{old} hands the leadership to {new}" in (tmp_path / "a.svg").read_text()
    terminal.start("--replay", recording, "--frozen")
    terminal.await_text("QUEENS")
    terminal.press("0", "v")
    terminal.await_text("CLUSTER")
    terminal.type("," * 20)
    terminal.await_text("REPLAY step 1 of")
    terminal.await_text("take over")


def test_the_leader_is_killed_in_the_picture(state, open_terminal):
    terminal = watch(state, open_terminal)
    old, term = terminal.leader()
    terminal.select(old)
    terminal.press("v", "K")
    terminal.await_text(f"Kill {old}")
    terminal.press("y")
    terminal.await_leader_after(term)
    terminal.await_text(rf"(?s)REPLAY step.*{old} DOWN.*{old}, the leader, is killed")
    terminal.press("R")
    terminal.await_text("queens 5/5")
    terminal.await_text(f"{old} follower")


def test_the_leader_is_paused_and_resumed_in_the_picture(state, open_terminal):
    terminal = watch(state, open_terminal)
    old, term = terminal.leader()
    terminal.select(old)
    terminal.press("v", "P")
    terminal.await_text(f"Pause {old}")
    terminal.press("y")
    terminal.await_leader_after(term)
    terminal.await_text(rf"(?s)REPLAY step.*{old} PAUSED.*{old}, the leader, is paused")
    terminal.press("P")
    terminal.await_text("queens 5/5")
    terminal.await_text(f"{old} follower")


def test_a_queen_is_killed_and_restarted_from_its_log(state, open_terminal):
    terminal = watch(state, open_terminal)
    terminal.select("q1")
    terminal.press("l")
    terminal.await_text("K kill  R restart  f filter")
    terminal.press("Tab")
    terminal.await_text("(?i)logs? (of )?q2")
    terminal.press("K")
    terminal.await_text("Kill q2")
    terminal.press("y")
    terminal.await_text("q2 DOWN")
    terminal.press("l", "R")
    terminal.await_queens(5)


@pytest.mark.needs("etcd")
def test_an_election_of_etcd_has_no_arrows(state, open_terminal):
    state.order("--system", "etcd", "--detach", "--queens", "3", "--port-queens", str(free_ports(9)))
    terminal = open_terminal(state.environment, columns=100, rows=40)
    terminal.start()
    old, term = await_(terminal.leader, "there is a leader")
    state.order("kill", old)
    new, term = terminal.await_leader_after(term)
    terminal.await_text(rf"(?s)votes are not reported.*{old}, the leader, is killed.*{new} wins and leads term {term}")
    assert not set("◄►✓●") & set(terminal.text())
