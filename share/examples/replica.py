#!/usr/bin/env python3
"""A skeleton for your own Raft. Network has both protocols; Replica is yours to write.

    launcher check ./replica.py
    launcher check --protocol maelstrom ./replica.py
"""
import json
import os
import select
import socket
import sys
from typing import Any, Optional

Message = dict[str, Any]


class Network:
    """Messages have "type" and "src". Those of clients are "get" with "key", and "put" with "key" and "value"."""
    me: str
    others: list[str]

    def send(self, to: str, message: Message) -> None:
        raise NotImplementedError

    def receive(self, timeout: float) -> Optional[Message]:
        """Returns the next message, or None after at most `timeout` seconds."""
        raise NotImplementedError

    def answer(self, request: Message, value: Any = None) -> None:
        """Acknowledges a put, or answers a get. None means that the key does not exist."""
        raise NotImplementedError

    def redirect(self, request: Message, leader: Optional[str]) -> None:
        """Refuses a request, so that the client tries another replica."""
        raise NotImplementedError


class Datagrams(Network):
    def __init__(self, port: str, me: str, *others: str):
        self.me, self.others = me, list(others)
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.connect(("127.0.0.1", int(port)))
        self.send("FFFF", {"type": "hello"})

    def send(self, to: str, message: Message) -> None:
        self.socket.send(json.dumps({"leader": "FFFF", **message, "src": self.me, "dst": to}).encode())

    def receive(self, timeout: float) -> Optional[Message]:
        return json.loads(self.socket.recv(65535)) if select.select([self.socket], [], [], timeout)[0] else None

    def answer(self, request: Message, value: Any = None) -> None:
        found = {"value": value or ""} if request["type"] == "get" else {}
        self.send(request["src"], {"type": "ok", "MID": request["MID"], "leader": self.me, **found})

    def redirect(self, request: Message, leader: Optional[str]) -> None:
        self.send(request["src"], {"type": "redirect", "MID": request["MID"], "leader": leader or "FFFF"})


class Maelstrom(Network):
    def __init__(self) -> None:
        self.unread = b""
        while not (init := self.receive(1)):
            pass
        self.me = init["node_id"]
        self.others = [node for node in init["node_ids"] if node != self.me]
        self.reply(init, type="init_ok")

    def send(self, to: str, message: Message) -> None:
        print(json.dumps({"src": self.me, "dest": to, "body": message}), flush=True)

    def receive(self, timeout: float) -> Optional[Message]:
        if b"\n" not in self.unread and select.select([0], [], [], timeout)[0]:
            self.unread += os.read(0, 65536) or sys.exit()
        if b"\n" not in self.unread:
            return None
        line, self.unread = self.unread.split(b"\n", 1)
        envelope = json.loads(line)
        kind = envelope["body"]["type"]
        return {**envelope["body"], "src": envelope["src"], "type": {"read": "get", "write": "put"}.get(kind, kind)}

    def reply(self, request: Message, **fields: Any) -> None:
        self.send(request["src"], {"in_reply_to": request["msg_id"], **fields})

    def answer(self, request: Message, value: Any = None) -> None:
        if request["type"] == "put":
            self.reply(request, type="write_ok")
        elif value is None:
            self.reply(request, type="error", code=20, text="no such key")
        else:
            self.reply(request, type="read_ok", value=value)

    def redirect(self, request: Message, leader: Optional[str]) -> None:
        self.reply(request, type="error", code=11, text="not the leader")


class Replica:
    """The first replica always leads, and replicates nothing. That passes only the scenario without faults."""

    def __init__(self, network: Network):
        self.network = network
        self.leader = min(network.me, *network.others)
        self.store: dict[Any, Any] = {}

    def on_message(self, message: Message) -> None:
        # Add RequestVote, AppendEntries and their replies here (figure 2 of the paper).
        if self.leader != self.network.me:
            self.network.redirect(message, self.leader)
        elif message["type"] == "put":
            self.store[message["key"]] = message["value"]
            self.network.answer(message)
        elif message["type"] == "get":
            self.network.answer(message, self.store.get(message["key"]))

    def check_timers(self) -> None:
        """Start elections and send heartbeats here."""

    def run(self) -> None:
        while True:
            if message := self.network.receive(0.01):
                self.on_message(message)
            self.check_timers()


if __name__ == "__main__":
    Replica(Datagrams(*sys.argv[1:]) if sys.argv[1:] else Maelstrom()).run()
