"""Plays pairs of hivetop's keys that change the cluster, and then does only what the second line advises. The launcher's list of
links and the nodes' own /healthz judge whether that has repaired everything."""

import contextlib
import dataclasses
import json
import re
import time
import urllib.request

from cluster import PATIENCE_S, await_

QUEENS = ("q1", "q2", "q3", "q4", "q5")
DRONES = ("d1", "d2", "d3")
QUESTION = r"Yes \(y\)|To confirm, type (\S+) and"
ADVICE = r"  (Esc|X|R|P|p) (?:unmark|heal|restart|resume|select)"
NO_QUESTION_S = 2  # after this time, a key that may be refused is taken to be so


@dataclasses.dataclass(frozen=True)
class Move:
    key: str
    nodes: tuple = ()  # one node is selected, and several are marked
    typed: str = ""  # into the key's menu


def generate_move(random):
    key = random.choice("KKTPPR||XXFFFFFVVLWEO")
    count = 2 if key == "X" else 1 if key in "LE" else 0 if key in "WO" else random.choice((1, 1, 1, 2, 2, 4))
    nodes = random.sample(QUEENS if key in "VLE" or random.random() < 0.6 else QUEENS + DRONES, count)
    return Move(key, tuple(nodes), random.choice(("", "", "300ms", "1s", "lose", "lose 100%")) if key == "F" else "")


class Player:
    def __init__(self, state, terminal):
        self.state, self.terminal = state, terminal
        self.touched = set()

    def play(self, move):
        """Marks stay afterwards, as they do for a user. Without marks, Escape does nothing."""
        terminal = self.terminal
        if move.nodes:
            terminal.press("Escape")
        for name in move.nodes:
            terminal.press(":", name, "Enter", *["Space"] * (len(move.nodes) > 1))
        terminal.press(move.key)
        if move.key == "F":
            terminal.await_text("Spoil the links")
            terminal.type(move.typed + "\r")
        may_not_ask = move.key in "VL" or not self.touched.isdisjoint(move.nodes)
        self.touched.update(move.nodes)
        if move.key not in "WEO":
            with contextlib.suppress(*[AssertionError] * may_not_ask):
                terminal.await_text(QUESTION, NO_QUESTION_S if may_not_ask else None)
            self.confirm()

    def confirm(self):
        """After y, hivetop asks for the name, too, if the majority has come to depend on the node."""
        while question := re.search(QUESTION, self.terminal.text()):
            self.terminal.type(f"{question[1]}\r" if question[1] else "y")
            await_(lambda: question[0] not in self.terminal.text(), "the question is answered")

    def faults(self):
        links = json.loads(self.state.order("links", "--json"))
        found = [f"{link['from']}-{link['to']}" for link in links["links"]]
        for node in self.state.ledger()["nodes"]:
            try:
                with urllib.request.urlopen(f"http://{node['address']}/healthz", timeout=1) as answer:
                    health = json.load(answer)
            except OSError:
                found.append(f"{node['name']} is not up")
                continue
            slow_ms = 20 * links["slow"] if node["role"] == "queen" else 0
            if health["status"] != "READY" or any(
                rule["cut"] or rule["loss_percent"] or rule["delay_ms"] != slow_ms for rule in health["faults"]
            ):
                found.append(f"{node['name']} is not well")
        return found

    def follow_advice(self):
        """Returns the keys that were advised."""
        keys = []
        deadline = time.monotonic() + 3 * PATIENCE_S
        while time.monotonic() < deadline:
            screen = self.terminal.text()
            line = screen.splitlines()[1]
            if re.search(QUESTION, screen):  # the node came back just before the key
                keys.append("n")
                self.terminal.press("n")
            elif advice := re.search(ADVICE, line):
                keys.append(advice[1])
                self.terminal.press(advice[1].replace("Esc", "Escape"))
            elif line.startswith(" WELL") and not self.faults():
                self.touched.clear()
                return keys
            with contextlib.suppress(AssertionError):
                await_(lambda line=line: self.terminal.lines()[1] != line, "the second line changes", 1)
        raise AssertionError(f"after {keys}, these are left: {self.faults()}\n{self.terminal.text()}")
