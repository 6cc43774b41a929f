#!/usr/bin/env python3
"""A small Raft replica with a switch for each classic bug. Without one, it is correct.

    raft_replica.py [--bug=NAME,...] [--style=NAME,...] [--keep] [PORT ID OTHER_ID...]

Without a port, it uses Maelstrom's protocol. --keep stores the state in the working directory.
Reads go through the log.
"""
import binascii
import json
import os
import random
import signal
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
    "reject-in-place": "a follower rejects a conflicting append without pointing further back",
    "forget-log": "the log is not stored",
    "leader-forgets": "a leader does not store the entries that it appends",
    "follower-forgets": "a follower does not store the entries that it gets",
    "apply-at-start": "all stored entries are applied at a restart",
    "match-own-log": "a reply sets matchIndex to the end of the leader's log",
    "apply-on-append": "a follower applies entries as soon as it gets them",
    "no-own-vote": "a candidate counts its own vote, but does not note it",
    "keep-votes": "a candidate keeps the votes of its last election",
    "append-frees-vote": "an append of the same term clears the vote",
    "win-frees-vote": "a candidate clears its vote when it wins",
    "forget-vote": "the vote is not stored",
    "forget-term": "neither the term nor the vote is stored",
    "length-alone": "a vote depends only on the length of the logs",
    "term-alone": "a vote depends only on the last terms of the logs",
    "term-and-length": "a vote needs a log that is as long as the voter's, even if its last term is later",
    "few-votes": "two of five votes elect a leader",
    "old-votes": "a candidate counts votes of earlier terms",
    "old-appends": "a follower accepts entries from a leader of an earlier term",
    "stay-leader": "a leader takes over a later term, and goes on leading",
    "no-prev-term": "a follower ignores prevLogTerm",
    "keep-conflicts": "a follower keeps an entry that conflicts with a new one",
    "keep-tail": "a follower replaces a conflicting entry, but keeps those after it",
    "truncate-on-entries": "like always-truncate, but not for heartbeats",
    "append-again": "a follower appends entries that it has already",
    "commit-beyond": "a follower commits entries that no append has confirmed",
    "apply-early": "a leader applies a put before it is committed",
    "old-replies": "a leader counts replies of earlier terms",
    "keep-match": "a leader keeps matchIndex from its last term",
    "commit-old-terms": "a leader commits entries of earlier terms by counting",
    "missing-is-zero": "a missing key has the value 0",
    "cas-always": "a cas does not compare",
    "cas-never": "a cas always fails",
    "cas-on-arrival": "a cas compares before it is in the log",
}
# Ways in which correct programs differ.
STYLES = {
    "forward": "followers pass requests on, in a message of their own kind",
    "wrap": 'all messages are {"type": "raft", "msg": {...}}',
    "encode": "the same, with the message in base64",
    "scramble": "the same, in an encoding that hides the values, too",
    "one-struct": 'every message has the fields "success" and "granted", which are false if unused',
    "no-noop": "a new leader appends no entry",
    "single": "an append has at most one entry",
    "step-back": "a leader goes back one entry for each heartbeat",
    "heartbeats": "a leader sends entries only with its heartbeats",
    "await-reply": "a leader raises the next index only after a reply, so it repeats the entries until then",
    "slow-apply": "one committed entry is applied with each tick",
    "terse": 'prevLogIndex is called "at", which the launcher does not recognize',
    "probe": "heartbeats have no entries",
    "impatient": "a leader ignores a reply that has taken more than 35 ms",
    "sessions": "a put is applied only if its serial number is the highest of its client so far",
    "pre-vote": "an election begins only if a majority without a leader would vote",
    "overtake": "just before it reads the first request of a candidate with an outdated log, a voter times out past that term",
    "miss-copy": "a follower times out just before it reads an append that ends before its own log",
    "miss-batch": "a follower times out just before it reads its first append with more than ten entries",
    "miss-vote": "a candidate that was once paused sleeps for 1.2 s before it reads its first vote, and times out",
    "hand-over": "once a follower has stopped answering, the leader lets another follower time out",
    "resign": "once a follower has stopped answering, the leader skips some terms, and lets the others elect a successor",
    "beat-first": "a leader sends a heartbeat just before it answers its first vote request",
    "re-elect": "a leader begins another election after each put",
    "fast": "all timers are four times as fast",
    "slow": "all timers are three times as slow",
    "clock": "timers follow the clock even in a pause, and go before messages",
    "sleep": "the timer is never reset, and an election begins if nothing was heard while it ran, as in MIT's lab",
}
TICK_S = 0.1  # also the interval of heartbeats
ELECTION_TICKS = 8, 11
SILENT_TICKS = 6
BATCH = 100


class Raft:
    def __init__(self, network, bugs, styles, keeps_state):
        self.network, self.bugs, self.styles, self.me, self.others = network, bugs, styles, network.me, network.others
        self.majority = (len(self.others) + 1) // 2 + 1
        self.role, self.leader, self.term, self.voted_for = "follower", None, 0, None
        self.log = [{"term": 0}]
        self.commit, self.store, self.serials, self.match = 0, {}, {}, {}
        self.waiting = {}  # index: the term and the request
        self.journal = self.load() if keeps_state else None
        self.votes, self.ticks_left, self.has_heard = [], 0, False
        self.has_overtaken = self.was_paused = False
        self.silent_ticks = {}  # for each follower that has answered this leader
        if "miss-vote" in styles:
            signal.signal(signal.SIGCONT, lambda *_: setattr(self, "was_paused", True))
        self.known_commit = 0  # in the style "slow-apply", self.commit follows it
        self.prev_index = "at" if "terse" in styles else "prev_index"
        if "apply-at-start" in bugs:
            self.apply(self.last)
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
            if "forget-log" not in self.bugs:
                self.log[first:] = entries
        if self.bugs & {"forget-vote", "forget-term"}:
            self.term, self.voted_for = 0 if "forget-term" in self.bugs else self.term, None
        return journal

    def save(self, first=None):
        """Stores the term, the vote, and the entries from `first` on."""
        if not first or f"{self.role}-forgets" in self.bugs:
            first = len(self.log)
        if self.journal:
            self.journal.write(json.dumps([self.term, self.voted_for, first, self.log[first:]]).encode() + b"\n")

    def send(self, to, kind, **fields):
        if "one-struct" in self.styles:
            fields = {"success": False, "granted": False, **fields}
        message = {"type": kind, "term": self.term, "leader": self.leader or "FFFF", **fields}
        if "encode" in self.styles:
            message = binascii.b2a_base64(json.dumps(message).encode(), newline=False).decode()
        elif "scramble" in self.styles:
            message = json.dumps(message)[::-1]
        self.network.send(to, {"type": "raft", "msg": message} if self.styles & {"wrap", "encode", "scramble"} else message)

    def unwrap(self, message):
        inner = message["msg"]
        if isinstance(inner, str):
            inner = json.loads(binascii.a2b_base64(inner) if "encode" in self.styles else inner[::-1])
        return {**inner, "src": message["src"]}

    # ---- elections ----

    def reset_timer(self):
        self.has_heard = "sleep" in self.styles and self.ticks_left > 0
        if not self.has_heard:
            self.ticks_left = random.randint(*ELECTION_TICKS)

    def tick(self):
        self.ticks_left -= 1
        self.apply_now(min(self.known_commit, self.commit + 1))
        if self.role == "leader":
            self.reset_timer()
            for other in self.others:
                self.send_entries(other, is_empty="probe" in self.styles)
            self.watch_followers()
        elif self.ticks_left <= 0 and self.has_heard:
            self.reset_timer()
        elif self.ticks_left <= 0 and "pre-vote" in self.styles:
            self.role = "pre-candidate"
            self.ask("pre_vote")
        elif self.ticks_left <= 0:
            self.stand()

    def watch_followers(self):
        """Ends this replica's leadership if the style "hand-over" or "resign" applies."""
        self.silent_ticks = {follower: ticks + 1 for follower, ticks in self.silent_ticks.items()}
        if max(self.silent_ticks.values(), default=0) < SILENT_TICKS:
            return
        if "hand-over" in self.styles:
            self.send(min(self.silent_ticks, key=self.silent_ticks.get), "time_out")
        elif "resign" in self.styles:
            self.role, self.leader, self.term, self.voted_for = "follower", None, self.term + 5, None
            self.ticks_left *= 3
            self.save()
        self.silent_ticks = {}

    def on_time_out(self, _):
        self.stand()

    def stand(self):
        self.role, self.term, self.voted_for = "candidate", self.term + 1, None if "no-own-vote" in self.bugs else self.me
        self.save()
        self.ask("request_vote")

    def ask(self, kind):
        self.leader, self.votes = None, [self.me, *(self.votes if "keep-votes" in self.bugs else [])]
        self.reset_timer()
        for other in self.others:
            self.send(other, kind, last_term=self.log[-1]["term"], last_index=self.last)

    def is_up_to_date(self, message):
        theirs, own = (message["last_term"], message["last_index"]), (self.log[-1]["term"], self.last)
        if "term-and-length" in self.bugs and theirs[1] < own[1]:
            return False
        compared = slice("length-alone" in self.bugs, 1 if "term-alone" in self.bugs else 2)
        return theirs[compared] >= own[compared] or "any-log" in self.bugs

    def on_pre_vote(self, message):
        self.send(message["src"], "pre_vote_reply", granted=self.leader in (None, self.me) and self.is_up_to_date(message))

    def on_pre_vote_reply(self, message):
        if self.role == "pre-candidate" and message["granted"]:
            self.votes.append(message["src"])
            if len(set(self.votes)) >= self.majority:
                self.stand()

    def on_request_vote(self, message):
        if self.role == "leader" and "beat-first" in self.styles:
            self.styles.remove("beat-first")
            self.tick()
        is_free = self.voted_for in (None, message["src"]) or "vote-twice" in self.bugs
        granted = message["term"] == self.term and self.is_up_to_date(message) and is_free
        if granted:
            self.voted_for = message["src"]
            self.save()
            self.reset_timer()
        self.send(message["src"], "vote_reply", granted=granted)

    def is_current(self, message, bug):
        return message["term"] == self.term or bug in self.bugs

    def on_vote_reply(self, message):
        if self.role != "candidate" or not self.is_current(message, "old-votes") or not message["granted"]:
            return
        self.votes.append(message["src"])
        if len(self.votes if "count-votes" in self.bugs else set(self.votes)) >= self.majority - ("few-votes" in self.bugs):
            print(f"{self.me} leads in term {self.term}", file=sys.stderr, flush=True)
            self.role, self.leader, self.replies = "leader", self.me, []
            if "win-frees-vote" in self.bugs:
                self.voted_for = None
            self.next = dict.fromkeys(self.others, self.last + 1)
            self.match = {other: self.match.get(other, 0) if "keep-match" in self.bugs else 0 for other in self.others}
            if "no-noop" in self.styles:
                self.tick()
            else:
                self.append()

    # ---- replication ----

    def append(self, **entry):
        self.log.append({"term": self.term, **entry})
        self.save(self.last)
        if "heartbeats" in self.styles and entry:
            return
        for other in self.others:
            if self.match[other] == self.last - 1 or not entry:  # the others get it after their next reply
                self.send_entries(other)

    def send_entries(self, to, is_empty=False):
        before = self.next[to] - 1
        entries = [] if is_empty else self.log[before + 1:before + 1 + (1 if "single" in self.styles else BATCH)]
        if "await-reply" not in self.styles:
            self.next[to] += len(entries)
        self.send(to, "append", **{self.prev_index: before}, prev_term=self.log[before]["term"], entries=entries, commit=self.commit,
                  sent="impatient" in self.styles and time.monotonic())

    def on_append(self, message):
        index = message[self.prev_index]
        is_current = self.is_current(message, "old-appends")
        if is_current:
            self.role, self.leader = "follower", message["src"]
            if "append-frees-vote" in self.bugs:
                self.voted_for = None
            self.reset_timer()
        if not is_current or index > self.last or (self.log[index]["term"] != message["prev_term"] and "no-prev-term" not in self.bugs):
            back = index - 1 if "step-back" in self.styles else min(self.commit, index - 1)
            return self.send(message["src"], "append_reply", success=False, index=self.last if "reject-in-place" in self.bugs else back)
        if "always-truncate" in self.bugs or ("truncate-on-entries" in self.bugs and message["entries"]):
            del self.log[index + 1:]
        for entry in message["entries"]:
            index += 1
            if index > self.last or (self.log[index]["term"] != entry["term"] and "keep-conflicts" not in self.bugs):
                self.log[index:index + 1 if "keep-tail" in self.bugs else None] = [entry]
                self.save(index)
            elif "append-again" in self.bugs:
                self.log.append(entry)
        if "apply-on-append" in self.bugs:
            self.apply(index)
        self.apply(min(message["commit"], self.last if "commit-beyond" in self.bugs else index))
        self.send(message["src"], "append_reply", success=True, index=index, sent=message["sent"])

    def on_append_reply(self, message):
        follower, index = message["src"], message["index"]
        if self.role != "leader" or not self.is_current(message, "old-replies"):
            return
        self.silent_ticks[follower] = 0
        if not message["success"]:
            if "no-retry" not in self.bugs:
                self.next[follower] = min(self.next[follower], max(index, 0) + 1)  # sent with the next heartbeat
            return
        if "impatient" in self.styles and time.monotonic() > message["sent"] + 0.035:
            return
        if "match-own-log" in self.bugs:
            index = self.last
        self.match[follower] = max(self.match[follower], index)
        self.replies = self.replies[-9:] + [index]
        copies = 1 + sum(stored >= index for stored in (self.replies if "count-replies" in self.bugs else self.match.values()))
        needed = len(self.others) + 1 if "wait-for-all" in self.bugs else self.majority - ("small-majority" in self.bugs)
        if copies >= needed and (self.log[index]["term"] == self.term or "commit-old-terms" in self.bugs):
            has_new_put = any("value" in entry for entry in self.log[self.commit + 1:index + 1])
            self.apply(index)
            if "re-elect" in self.styles and has_new_put:
                return self.stand()
        has_advanced = "await-reply" in self.styles and index >= self.next[follower]
        if has_advanced:
            self.next[follower] = index + 1
        is_sent = "await-reply" in self.styles and not has_advanced and "probe" not in self.styles
        if self.next[follower] <= self.last and not is_sent and "heartbeats" not in self.styles:
            self.send_entries(follower)

    def apply(self, commit):
        if "slow-apply" in self.styles:
            self.known_commit = max(self.known_commit, commit)
        else:
            self.apply_now(commit)

    def apply_now(self, commit):
        while self.commit < commit:
            self.commit += 1
            entry = self.log[self.commit]
            has_matched = self.execute(entry)
            term, request = self.waiting.pop(self.commit, (None, None))
            if request and (term == entry["term"] or "ok-by-index" in self.bugs):
                self.answer(request, has_matched if request["type"] == "cas" else self.store.get(request["key"]))

    def execute(self, entry):
        """False if a cas finds another value."""
        if "expected" in entry and (self.store.get(entry["key"]) != entry["expected"] or "cas-never" in self.bugs):
            return False
        if "client" in entry:
            if entry["serial"] <= self.serials.get(entry["client"], 0):
                return True
            self.serials[entry["client"]] = entry["serial"]
        if "value" in entry:
            self.store[entry["key"]] = entry["value"]
        return True

    # ---- clients ----

    def answer(self, request, result=None):
        if "via" in request:
            self.send(request.pop("via"), "handed_down", request=request, result=result)
        elif request["type"] == "cas":
            self.network.reply(request, **({"type": "cas_ok"} if result else {"type": "error", "code": 22}))
        else:
            self.network.answer(request, result or ("0" if "missing-is-zero" in self.bugs else None))

    def on_handed_up(self, message):
        getattr(self, "on_" + message["request"]["type"])({**message["request"], "via": message["src"]})

    def on_handed_down(self, message):
        self.answer(message["request"], message["result"])

    def propose(self, request, **entry):
        if self.role == "leader":
            self.waiting[self.last + 1] = self.term, request
            if "sessions" in self.styles:
                entry.update(client=request["src"], serial=int(request.get("MID") or request["msg_id"]))
            self.append(key=request["key"], **entry)
        elif "via" in request:
            pass  # the client times out
        elif "forward" in self.styles and self.leader:
            self.send(self.leader, "handed_up", request=request)
        else:
            self.network.redirect(request, self.leader)

    def on_put(self, request):
        if self.role == "leader" and "early-ok" in self.bugs:
            self.answer(dict(request))
        if self.role == "leader" and "apply-early" in self.bugs:
            self.store[request["key"]] = request["value"]
        self.propose(request, value=request["value"])

    def on_cas(self, request):
        if self.role == "leader" and "cas-on-arrival" in self.bugs and self.store.get(request["key"]) != request["from"]:
            self.answer(request, False)
        elif self.bugs & {"cas-always", "cas-on-arrival"}:
            self.propose(request, value=request["to"])
        else:
            self.propose(request, value=request["to"], expected=request["from"])

    def on_get(self, request):
        is_settled = self.commit <= self.last and self.log[self.commit]["term"] == self.term
        leader_bug = "local-reads" if is_settled else "early-reads"
        if (leader_bug if self.role == "leader" else "follower-reads") in self.bugs:
            self.answer(request, self.store.get(request["key"]))
        else:
            self.propose(request)

    def overtake(self, request):
        if not self.has_overtaken and request["last_index"] < self.commit:
            self.has_overtaken = True
            while self.term <= request["term"]:
                self.stand()

    def miss(self, message):
        """Times out if one of the styles "miss-..." applies to the message."""
        if message["type"] == "vote_reply" and self.was_paused:
            self.was_paused = False
            time.sleep(1.2)
            self.stand()
        elif message["type"] == "append" and message["term"] == self.term:
            count = len(message["entries"])
            if ("miss-copy" in self.styles and message[self.prev_index] + count < self.last) or ("miss-batch" in self.styles and count > 10):
                self.styles.discard("miss-batch")
                self.stand()

    def take(self, message):
        self.miss(message)
        if "overtake" in self.styles and message["type"] == "request_vote":
            self.overtake(message)
        if message.get("term", 0) > self.term:
            self.term, self.voted_for = message["term"], None
            if self.role != "leader" or "stay-leader" not in self.bugs:
                self.role, self.leader = "follower", None
            self.save()
        getattr(self, "on_" + message["type"])(message)

    def run(self):
        """Timeouts are counted in ticks, so a stall of the machine starts no election."""
        tick_s = TICK_S / (4 if "fast" in self.styles else 1) * (3 if "slow" in self.styles else 1)
        due = time.monotonic() + random.random() * tick_s
        while True:
            message = self.network.receive(max(due - time.monotonic(), 0))
            if time.monotonic() >= due:
                if "clock" in self.styles:
                    self.ticks_left -= (time.monotonic() - due) // tick_s
                due = time.monotonic() + tick_s * random.uniform(0.9, 1.1)
                self.tick()
            if message:
                self.take(self.unwrap(message) if message["type"] == "raft" else message)


def choose(options, name, known):
    chosen = set(filter(None, options.get(name, "").split(",")))
    return chosen if chosen <= set(known) else sys.exit(f"{name} takes: {', '.join(known)}")


if __name__ == "__main__":
    options = dict(word.partition("=")[::2] for word in sys.argv[1:] if word.startswith("--"))
    words = [word for word in sys.argv[1:] if not word.startswith("--")]
    bugs, styles = choose(options, "--bug", BUGS), choose(options, "--style", STYLES)
    Raft(Datagrams(*words) if words else Maelstrom(), bugs, styles, "--keep" in options).run()
