#!/usr/bin/env python3
"""A small Raft replica with a switch for each classic bug. Without one, it is correct.

    raft_replica.py [--bug=NAME] [--keep] [PORT ID OTHER_ID...]

Without a port, it uses Maelstrom's protocol. --keep stores the state in the working directory.
Reads go through the log.
"""
import json
import os
import random
import sys
import time

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "..", "share", "examples"))
from replica import Datagrams, Maelstrom  # noqa: E402

BUGS = {
    "follower-reads": "a follower answers reads from its own state",
    "wait-for-all": "an entry is committed only when all replicas have it",
    "local-reads": "a leader answers reads without confirming that it still leads",
    "early-ok": "a write is acknowledged before it is replicated",
    "small-majority": "two of five replicas commit an entry",
    "ok-by-index": "a client is answered when its index is applied, even if another entry is there now",
    "any-log": "a vote does not depend on the candidate's log",
    "early-reads": "a new leader answers reads before it has committed an entry of its term",
    "always-truncate": "a follower deletes what follows the entries of a message, even without a conflict",
    "count-replies": "a leader counts replies instead of followers",
    "count-votes": "a candidate counts votes instead of voters",
    "vote-twice": "a replica votes for several candidates in one term",
    "no-retry": "a leader does not send earlier entries after a rejection",
    "forget-log": "the log is not stored",
}
TICK_S = 0.1  # also the interval of heartbeats
ELECTION_TICKS = 8, 11
BATCH = 100


class Raft:
    def __init__(self, network, bug, keeps_state):
        self.network, self.bug, self.me, self.others = network, bug, network.me, network.others
        self.majority = (len(self.others) + 1) // 2 + 1
        self.role, self.leader, self.term, self.voted_for = "follower", None, 0, None
        self.log = [{"term": 0}]
        self.commit, self.store = 0, {}
        self.waiting = {}  # index: the term and the request
        self.journal = self.load() if keeps_state else None
        self.reset_timer()

    @property
    def last(self):
        return len(self.log) - 1

    def load(self):
        journal = open(f"{self.me}.journal", "a+b", buffering=0)
        journal.seek(0)
        lines = journal.read().split(b"\n")[:-1]
        journal.truncate(sum(len(line) + 1 for line in lines))
        for line in lines:
            self.term, self.voted_for, first, entries = json.loads(line)
            if self.bug != "forget-log":
                self.log[first:] = entries
        return journal

    def save(self, first=None):
        """Stores the term, the vote, and the entries from `first` on."""
        first = first or len(self.log)
        if self.journal:
            self.journal.write(json.dumps([self.term, self.voted_for, first, self.log[first:]]).encode() + b"\n")

    def send(self, to, kind, **fields):
        self.network.send(to, {"type": kind, "term": self.term, "leader": self.leader or "FFFF", **fields})

    # ---- elections ----

    def reset_timer(self):
        self.ticks_left = random.randint(*ELECTION_TICKS)

    def tick(self):
        self.ticks_left -= 1
        if self.role == "leader":
            self.reset_timer()
            for other in self.others:
                self.send_entries(other)
        elif self.ticks_left <= 0:
            self.role, self.leader, self.term, self.voted_for = "candidate", None, self.term + 1, self.me
            self.votes = [self.me]
            self.save()
            self.reset_timer()
            for other in self.others:
                self.send(other, "request_vote", last_term=self.log[-1]["term"], last_index=self.last)

    def on_request_vote(self, message):
        is_current = (message["last_term"], message["last_index"]) >= (self.log[-1]["term"], self.last) or self.bug == "any-log"
        is_free = self.voted_for in (None, message["src"]) or self.bug == "vote-twice"
        granted = message["term"] == self.term and is_current and is_free
        if granted:
            self.voted_for = message["src"]
            self.save()
            self.reset_timer()
        self.send(message["src"], "vote_reply", granted=granted)

    def on_vote_reply(self, message):
        if self.role != "candidate" or message["term"] != self.term or not message["granted"]:
            return
        self.votes.append(message["src"])
        if len(self.votes if self.bug == "count-votes" else set(self.votes)) >= self.majority:
            print(f"{self.me} leads in term {self.term}", file=sys.stderr, flush=True)
            self.role, self.leader, self.replies = "leader", self.me, []
            self.next = dict.fromkeys(self.others, self.last + 1)
            self.match = dict.fromkeys(self.others, 0)
            if self.bug != "early-reads":
                self.append()

    # ---- replication ----

    def append(self, **entry):
        self.log.append({"term": self.term, **entry})
        self.save(self.last)
        for other in self.others:
            if self.match[other] == self.last - 1 or not entry:  # the others get it after their next reply
                self.send_entries(other)

    def send_entries(self, to):
        before = self.next[to] - 1
        entries = self.log[before + 1:before + 1 + BATCH]
        self.next[to] += len(entries)
        self.send(to, "append", prev_index=before, prev_term=self.log[before]["term"], entries=entries, commit=self.commit)

    def on_append(self, message):
        index = message["prev_index"]
        if message["term"] == self.term:
            self.role, self.leader = "follower", message["src"]
            self.reset_timer()
        if message["term"] < self.term or index > self.last or self.log[index]["term"] != message["prev_term"]:
            return self.send(message["src"], "append_reply", success=False, index=min(self.commit, index - 1))
        if self.bug == "always-truncate":
            del self.log[index + 1:]
        for entry in message["entries"]:
            index += 1
            if index > self.last or self.log[index]["term"] != entry["term"]:
                self.log[index:] = [entry]
                self.save(index)
        self.apply(min(message["commit"], index))
        self.send(message["src"], "append_reply", success=True, index=index)

    def on_append_reply(self, message):
        follower, index = message["src"], message["index"]
        if self.role != "leader" or message["term"] != self.term:
            return
        if not message["success"]:
            if self.bug != "no-retry":
                self.next[follower] = min(self.next[follower], max(index, 0) + 1)  # sent with the next heartbeat
            return
        self.match[follower] = max(self.match[follower], index)
        self.replies = self.replies[-9:] + [index]
        copies = 1 + sum(stored >= index for stored in (self.replies if self.bug == "count-replies" else self.match.values()))
        needed = {"wait-for-all": len(self.others) + 1, "small-majority": self.majority - 1}.get(self.bug, self.majority)
        if copies >= needed and self.log[index]["term"] == self.term:
            self.apply(index)
        if self.next[follower] <= self.last:
            self.send_entries(follower)

    def apply(self, commit):
        while self.commit < commit:
            self.commit += 1
            entry = self.log[self.commit]
            if "value" in entry:
                self.store[entry["key"]] = entry["value"]
            term, request = self.waiting.pop(self.commit, (None, None))
            if request and (term == entry["term"] or self.bug == "ok-by-index"):
                self.network.answer(request, self.store.get(request["key"]))

    # ---- clients ----

    def on_put(self, request):
        if self.role != "leader":
            return self.network.redirect(request, self.leader)
        if self.bug == "early-ok":
            self.network.answer(request)
        else:
            self.waiting[self.last + 1] = self.term, request
        self.append(key=request["key"], value=request["value"])

    def on_get(self, request):
        leads = self.role == "leader"
        is_settled = self.commit <= self.last and self.log[self.commit]["term"] == self.term
        if {"follower-reads": not leads, "local-reads": leads and is_settled, "early-reads": leads and not is_settled}.get(self.bug):
            self.network.answer(request, self.store.get(request["key"]))
        elif leads:
            self.waiting[self.last + 1] = self.term, request
            self.append(key=request["key"])
        else:
            self.network.redirect(request, self.leader)

    def run(self):
        """Timeouts are counted in ticks, so a stall of the machine starts no election."""
        due = time.monotonic() + random.random() * TICK_S
        while True:
            if message := self.network.receive(max(due - time.monotonic(), 0)):
                if message.get("term", 0) > self.term:
                    self.role, self.leader, self.term, self.voted_for = "follower", None, message["term"], None
                    self.save()
                getattr(self, "on_" + message["type"])(message)
            if time.monotonic() >= due:
                due = time.monotonic() + TICK_S * random.uniform(0.9, 1.1)
                self.tick()


if __name__ == "__main__":
    options = dict(word.partition("=")[::2] for word in sys.argv[1:] if word.startswith("--"))
    words = [word for word in sys.argv[1:] if not word.startswith("--")]
    if options.get("--bug") not in (None, *BUGS):
        sys.exit(f"--bug is one of: {', '.join(BUGS)}")
    Raft(Datagrams(*words) if words else Maelstrom(), options.get("--bug"), "--keep" in options).run()
