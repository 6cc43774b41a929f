"""The drawing of real elections and writes: it is read from the text, and compared with the events of the queens."""

import functools
import json
import re

import pytest
from cluster import await_, call, free_ports, hive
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


def kill_leader(state, terminal, kill=None):
    """Returns the old leader, the new one and its term, once that election is the only one since the kill."""
    while True:
        old, term = terminal.await_leader_after(0)
        (kill or functools.partial(state.order, "kill"))(old)
        new, later = terminal.await_lasting_leader_after(term)
        if terminal.has_one_winner_after(term):
            return old, new, later
        state.order("restart", old)
        terminal.await_queens(5)


@pytest.mark.parametrize("locale", ["C.UTF-8", "C"])
def test_the_arrows_are_the_votes_of_the_queens(state, open_terminal, locale):
    terminal = watch(state, open_terminal, environment=f"LC_ALL={locale}")
    old, new, term = kill_leader(state, terminal)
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

    def kill(leader):
        terminal.press("Escape")  # the picture of an earlier attempt
        terminal.await_text("QUEENS")
        terminal.select(leader)
        terminal.press("v", "K")
        terminal.await_text(f"Kill {leader}")
        terminal.press("y")

    old, _, _ = kill_leader(state, terminal, kill)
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


def watch_leader(state, open_terminal, *arguments):
    """Also returns the leader and a follower."""
    terminal = watch(state, open_terminal, *arguments)
    leader, _ = terminal.leader()
    return terminal, leader, "q2" if leader == "q1" else "q1"


def events(state, kind):
    lists = [call(state.node(f"q{n}")["address"], "GET", "/events", token=None).json()["events"] for n in range(1, 6)]
    return [event for listed in lists for event in listed if event["event"] == kind]


def value(state):
    return hive("get", "launcher-load/x", environment=state.environment).stdout.decode().strip()


def test_a_write_is_followed_to_its_commit_also_in_a_recording(state, open_terminal, tmp_path):
    recording = str(tmp_path / "recording")
    terminal, leader, follower = watch_leader(state, open_terminal, "--record", recording)
    terminal.select(follower)
    terminal.press("E")
    rows = [f"{follower} does not lead, and redirects it", f"{leader} appends it to its log as entry", "[3-5] of 5: committed",
            f"{leader} answers the client: success", "5 of 5", f"{leader}'s next message says: \\d+ is committed"]
    for row in ["WRITE x=1: committed in .* ago", *rows, "x is launcher-load/x"]:
        terminal.await_text(row)
    index = int(re.search(r"as entry (\d+)", terminal.text())[1])
    await_(lambda: len(events(state, "committed")) == 5, "all queens know of the commit")
    assert {event["to"] for event in events(state, "committed") + events(state, "stored")} == {index}
    assert hive("get", "--prefix", "", "--keys-only", environment=state.environment).stdout.split() == [b"launcher-load/x"]
    assert value(state) == "1"
    terminal.press("q")
    terminal.await_prompt()

    assert run_hivetop("--replay", recording, "--export", str(tmp_path / "a.svg")).returncode == 0
    assert "WRITE x=1: committed" in (tmp_path / "a.svg").read_text()
    terminal.start("--replay", recording, "--frozen")
    terminal.await_text("QUEENS")
    terminal.press("0")
    for row in rows:
        terminal.await_text(row)


def test_the_copies_that_are_counted_are_those_that_hive_trace_has_on_disk(state, open_terminal):
    terminal, leader, _ = watch_leader(state, open_terminal)
    names = {state.node(f"q{n}")["address"]: f"q{n}" for n in range(1, 6)}
    terminal.select(leader)
    for number in range(1, 4):
        terminal.press("E")
        index, rows, count = terminal.await_text(rf"(?s)WRITE x={number}: .*as entry (\d+)(.*)(\d) of 5: committed").groups()
        steps = call(state.node(leader)["address"], "GET", f"/entries/{index}/trace", token=None).json()["steps"]
        on_disk = [names.get(step.get("peer"), leader) for step in steps if step["step"] in ("synced", "confirmed")]
        counted = []
        for queens, copies in re.findall(r"((?:q\d, )*q\d) ha(?:s|ve) it on disk: (\d) of 5", rows):
            counted += queens.split(", ")
            assert set(counted) == set(on_disk[:int(copies)])
        assert len(counted) == int(count) >= 3


def test_a_write_at_a_leader_that_is_cut_off_is_replaced(state, open_terminal):
    terminal, leader, _ = watch_leader(state, open_terminal)
    terminal.select(leader)
    terminal.press("|")
    terminal.await_text(r"then write to it \(E\)")
    terminal.press("E")
    for row in ("no copy is confirmed", f"{leader} has it on disk: 1 of 5", "is elected for term", 'answers "unknown"',
                "WRITE x=1: outcome unknown"):
        terminal.await_text(row)
    terminal.await_text(f"{leader} has no majority and steps down")
    terminal.press("E")
    terminal.await_text(f"{leader} does not take it: it knows no leader")
    state.order("heal")
    for row in ("WRITE x=1: replaced, never committed", f"{leader} replaces x=1", rf"{leader} answers; q\d guesses next index",
                f"{leader} has caught up", "Nobody was lied to"):
        terminal.await_text(row)
    assert not events(state, "committed") and value(state) == ""


def test_a_decided_write_takes_no_more_steps_and_leaves_the_panel_to_an_election(state, open_terminal):
    terminal, leader, follower = watch_leader(state, open_terminal)
    state.order("kill", follower)
    terminal.select(leader)
    terminal.press("E")
    index = int(terminal.await_text(r"as entry (\d+)")[1])
    terminal.await_text("answers the client: success")
    state.order("restart", follower)
    terminal.await_text(f"{follower} has caught up with {leader} to match index {index}")
    terminal.await_text("WRITE x=1: committed .* ago")
    assert "next index" not in terminal.text()
    state.order("wipe", leader)
    terminal.await_text(f"{leader} has caught up with")
    terminal.await_text(r"ELECTION of term \d+: q\d won")


def test_the_entry_travels_in_slow_motion(state, open_terminal):
    terminal, leader, _ = watch_leader(state, open_terminal)
    terminal.select(leader)
    terminal.press("W")
    terminal.await_text("SLOW x20")
    terminal.press("v")
    terminal.await_text("CLUSTER .* live")

    def is_under_way():
        picture = terminal.text().partition("WRITE x=")[0]
        if re.search(r"x=\d+ committed", picture):  # the messages were missed
            terminal.press("E")
        return re.search(r"x=\d+(?! in the log| committed|\d)", picture)

    terminal.press("E")
    await_(is_under_way, "a message carries the entry")
    await_(lambda: len(re.findall(r"x=\d+ committed", terminal.text())) == 5, "all queens know of the commit")
