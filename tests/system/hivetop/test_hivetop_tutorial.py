"""The tutorial from its first key to its last, in one terminal of 80x24."""

import os
import re

from cluster import ROOT
from launched import LAUNCHER


def read_part(number):
    with open(os.path.join(ROOT, "docs", "tutorial.md"), encoding="utf-8") as file:
        return file.read().split("## Part ")[number]


def keys_of_the_tutorial():
    text = " ".join(read_part(1).split())
    return [key for keys in re.findall(r"[Pp]ress `(.)`(?: and `(.)`)?", text) for key in keys if key]


def follow_second_part(terminal):
    *commands, stop = re.findall(r"^\$ (.*)", read_part(2), re.MULTILINE)
    terminal.await_prompt()
    terminal.run(f"PATH={os.path.dirname(LAUNCHER)}:$PATH")
    for command in commands:
        screen = terminal.run(command)
        assert re.search(r"end-\d+-0", screen), screen
    terminal.start()
    screen = terminal.await_text("nap has moved from d1").string
    assert "CLIENT" not in screen, screen
    drone, index = terminal.await_text(r"decided: nap goes to (d\d) \(log entry (\d+)").groups()
    terminal.press("r")
    terminal.await_text(rf"(?s)d1 is lost .* {index} +t\d+ +nap goes to {drone} +committed.* nap runs on {drone}")
    terminal.press("q", "q")
    terminal.await_prompt()
    assert "has ended" in terminal.run(stop)


def test_the_keys_of_the_tutorial_do_what_it_says(state, open_terminal):
    keys = keys_of_the_tutorial()
    terminal = open_terminal(state.environment)

    def press(key, *effects):
        assert keys.pop(0) == key
        terminal.type(key)
        for effect in effects:
            terminal.await_text(effect)

    def harm_the_leader(key, question, cause, remedy):
        terminal.await_text("^ WELL")
        name, term = terminal.leader()
        terminal.select(name)
        press(key, f"{question} {name}", r"Yes \(y\)")
        press("y")
        terminal.await_lasting_leader_after(term)
        if not terminal.has_one_winner_after(term):
            state.order(remedy, name)
            keys[:0] = key, "y"
            return harm_the_leader(key, question, cause, remedy)
        terminal.await_text(f"{name}, the leader, is {cause}")
        terminal.await_text("wins and leads")
        return name

    terminal.type(f"{LAUNCHER} --top --election-timeout {state.election}\n")
    terminal.await_text("Try it: press K")
    terminal.type("?")
    for key in {*keys, "S"} - {"y", "d"}:  # answers, which their questions show
        terminal.await_text(f"^ {re.escape(key)} ")
    terminal.type("q")
    press("E", "WRITE x=1: committed", "answers the client: success")

    name = harm_the_leader("K", "Kill", "killed", "restart")
    leader, _ = terminal.leader()
    terminal.select(next(other for other in ("q1", "q2", "q3") if other not in (name, leader)))
    press("E", "WRITE x=2: committed")
    terminal.select(name)
    press("R", f"{name} follower")
    terminal.type("e")
    terminal.await_text(f"{name} answers; .* guesses next index")
    terminal.await_text(f"{name} has caught up with .* to match index")
    terminal.type("e")
    terminal.await_text("QUEENS")
    name = harm_the_leader("P", "Pause", "paused", "resume")
    press("P", f"{name} follower")

    terminal.await_text("^ WELL")
    name, _ = terminal.leader()
    terminal.select(name)
    press("|", f"Cut off {name}", r"write to it \(E\)")
    press("E")
    value = 3
    # A machine that stalls for an election timeout lets the leader step down first. Then the tip says to try again.
    while terminal.await_text(rf"WRITE x={value}: (waits at 1 of 5|no answer yet|outcome unknown|refused)")[1] == "refused":
        terminal.type("X")
        terminal.await_text("^ WELL")
        name, _ = terminal.leader()
        terminal.select(name)
        terminal.type("|")
        terminal.await_text(r"write to it \(E\)")
        terminal.type("E")
        value += 1
    terminal.await_text("is elected for term")
    terminal.await_text('answers "unknown"')
    terminal.await_text(f"{name} pre-vote .*pppp")  # for so long that a step into the past cannot skip it
    press("r", rf"^>{name} .* t\d+ x={value}\?")
    press("r", "QUEENS 4/5")
    press("X", f"{name} replaces x={value}", "Nobody was lied to", "^ WELL")

    press("W", "SLOW x20")
    press("v", "CLUSTER .* live")
    press("E", f"x={value + 1} committed")
    press("W", "normal speed")
    press("v", "QUEENS 5/5")
    press("O", r"CLIENT +[1-9]\d* writes/s")
    terminal.resize(119, 24)  # the line has room for its key then
    press("O", "CLIENT .* O stop load")
    terminal.resize(80, 24)
    press("O", r"(?s)\A(?!.*CLIENT).*q quit")
    press("[", "FROZEN")
    terminal.rewind_until(f"{name} pre-vote")
    press("0", "LIVE")

    terminal.await_text("^ WELL")
    name, term = terminal.leader()
    follower = "q2" if name == "q1" else "q1"
    for end in (name, follower):
        terminal.select(end)
        terminal.press("Space")
        terminal.await_text(rf"\+{end} ")
    press("X", "Cut the link")
    press("y", "is cut")
    terminal.press("Escape")
    terminal.await_text(r"(?s)\A(?!.*\+q\d )")
    terminal.select(name)
    press("E", f"WRITE x={value + 2}: committed")
    terminal.select(follower)
    press("V", f"Time out {follower}")
    press("y", f"refuses? {follower}: outdated log")
    assert terminal.await_lasting_leader_after(term)[0] != follower
    press("X", "^ WELL")

    press("q", "keep it running")
    press("d", "runs in the background")
    assert not keys
    follow_second_part(terminal)
