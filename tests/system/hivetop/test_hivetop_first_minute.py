"""What a new user sees and presses first."""

import os
import re

import pytest
from cluster import BUILD, await_, hive
from launched import LAUNCHER
from programs import IMPATIENT


def test_the_leader_is_selected_and_the_next_tip_follows_at_once(start_local, open_terminal):
    cluster = start_local(queens=3, drones=0)
    terminal = open_terminal(cluster.environment)
    cluster.launcher("transfer", "q2")
    terminal.start()
    terminal.await_text("Try it: press K to kill the leader")
    leader, term = terminal.leader()
    terminal.press("K")
    terminal.await_text(f"Kill {leader} ")
    terminal.press("y")
    terminal.await_leader_after(term)
    # The confirmation must be gone as soon as the screen shows the state in which the next step makes sense.
    screen = terminal.await_text(rf"(?s)leader (?!{leader})q\d, .*{leader} DOWN.*K kill  R restart").string
    assert f"\n {leader} killed" not in screen, screen
    terminal.await_text("Try it: press R")
    terminal.press("R")
    screen = terminal.await_text("Try it: (select .* then )?press E").string
    assert f"\n {leader} restarted" not in screen, screen


def follow_tip(terminal):
    """Waits for the one tip, and does what it says. If its key opens a question, the answer is yes."""
    found = terminal.await_text(r"Try it: (?:select (\S+) with the arrow keys, then )?press (.+?) to\s")
    assert found.string.count("Try it") == 1, found.string
    if found[1]:
        terminal.select(found[1])
    key, *answers = found[2].split(" and ")
    terminal.type(key)
    await_(lambda: f"press {found[2]} to" not in terminal.text(), "the key has had its effect")
    if "Yes (y)" in terminal.text():
        terminal.type(answers[0] if answers else "y")


def follow_last_tip(terminal):
    """Presses the keys that the tip names, and types its command."""
    keys, command = terminal.await_text(r"Try it: press (q.*?) to .* then run\s+'([^']+)'").groups()
    terminal.press("q")
    # The launcher takes Ctrl-C once hivetop has ended. It then prints the tour's events, and repeats its offer.
    if terminal.await_text("(?s)y +stop it|d1 +killed.*Enter opens hivetop")[0].startswith("y"):
        terminal.press("y")
    if "Ctrl-C" in keys:
        terminal.press("C-c")
    terminal.await_prompt()
    terminal.type(f"clear; {' '.join(command.split())}\n")
    terminal.await_text("^first-election ")


@pytest.mark.parametrize(
    "options, columns, rows", [("--queens 5 --drones 3 --top", 80, 24), ("", 120, 36)], ids=["make-run", "plain-launcher"]
)
def test_the_tips_alone_lead_through_the_tour_to_the_lessons(state, open_terminal, tmp_path, options, columns, rows):
    terminal = open_terminal(state.environment, columns=columns, rows=rows)
    (tmp_path / "build").symlink_to(os.path.abspath(BUILD))
    terminal.type(f"cd {tmp_path}; {LAUNCHER} {options} --election-timeout {state.election}\n")
    if not options:
        terminal.await_text("Enter opens hivetop")
        terminal.press("Enter")
    for sight in (
        r"(?s)DOWN.*ELECTION of term \d+: q\d won",
        r"queens 5/5.*\n WELL",
        "WRITE x=1: committed",
        "WRITE x=2: (waits|outcome unknown)",
        "WRITE x=2: replaced",
    ):
        follow_tip(terminal)
        terminal.await_text(sight)

    screen = terminal.await_text(r"x is (\S+?);? ")
    assert screen.string.count(screen[1]) == 1
    assert hive("get", screen[1], environment=state.environment).stdout.strip() == b"1"
    if columns >= 120:
        terminal.await_text(r"(^ q\d .* t\d+ x=1 .*\n){5}")
    terminal.await_text("press W, v and E")
    terminal.press("W")
    terminal.await_text("press v and E")
    terminal.press("v", "E")
    terminal.await_text("x=3 committed")
    terminal.press("W", "v")

    terminal.await_text("press S and Enter")
    terminal.press("S")
    terminal.await_text("^run on a drone:")
    terminal.press("Enter")
    terminal.await_text("example has started on d1, d2 and d3")
    follow_tip(terminal)
    terminal.await_text(r"example has moved from d1 to d\d, [\d.]+ s after d1 was killed")
    drone, index = terminal.await_text(r"leader q\d decided: example goes to (d\d) \(log entry (\d+), on a majority\)").groups()
    follow_tip(terminal)
    terminal.await_text(rf"^ +{index} +t\d+ +example goes to {drone} +committed, on q1 q2 q3 q4 q5")
    terminal.press("r")
    follow_tip(terminal)
    follow_last_tip(terminal)


def test_actions_apply_to_the_marked_nodes(start_local, open_terminal):
    cluster = start_local(queens=5, drones=0)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(5)
    terminal.press("g", "Space", "Space", "K")
    terminal.await_text(r"Kill q1,q2\?")
    terminal.press("y")
    terminal.await_text("^ (q1, q2|q2, q1) killed")
    terminal.await_text("q1 DOWN.*\n.*q2 DOWN")
    assert [name for name, node in cluster.nodes().items() if node["state"] != "running"] == ["q1", "q2"]
    terminal.press("R")
    terminal.await_queens(5)
    terminal.press("Space", "K")
    terminal.await_text("No majority will be left: only 2 of 5")


def test_a_key_spreads_a_crowded_service(state, open_terminal):
    state.start("--queens", "1", "--drones", "1", "--queen-args", " ".join(IMPATIENT[:2])).await_ready()
    run = hive("run", "--name", "nap", "--replicas", "2", "--wait", "--", "sleep", "600", environment=state.environment)
    assert run.returncode == 0, run
    state.order("add", "drone")
    terminal = open_terminal(state.environment)
    terminal.start()
    terminal.await_text("DEGRADED .* B spread")
    terminal.await_text(r"\s+".join("'hive restart' spreads them".split()))
    terminal.press("B")
    terminal.await_text(r"Restart task-\d+ \(nap\)\?")
    terminal.press("y")
    await_(lambda: all("nap" in terminal.row(name) for name in ("d1", "d2")), "each drone has an instance")
    terminal.await_text("^ WELL")


def test_logs_name_nodes_and_output_keeps_only_its_colours(state, open_terminal):
    state.start("--queens", "1", "--drones", "1").await_ready()
    hive("run", "-w", "--", "printf", r"\033[2J\033]2;title\007\033[31m%s\033[m plain\n", "red", environment=state.environment)
    terminal = open_terminal(state.environment)
    terminal.start()
    terminal.await_queens(1)
    terminal.press("G", "l")
    terminal.await_text("registered queen=q1")
    terminal.press("t")
    terminal.await_text("succeeded")
    terminal.press("o")
    terminal.await_text("OUTPUT.*\n.*red plain$")
    assert re.search(r"\x1b\[31mred\x1b\[[\d;]*m", terminal.text("-e"))
    assert terminal.tmux("display-message", "-p", "#{pane_title}").strip() != "title"
