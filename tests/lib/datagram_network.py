#!/usr/bin/env python3
"""A simulated network for `hive replica`: starts the replicas, plays their clients, and carries all messages,
or loses them. See docs/datagrams.md.

    tests/lib/datagram_network.py [--seconds 30] [--jobs 4] [NAME...]    # a table of results
"""

import argparse
import collections
import concurrent.futures
import contextlib
import hashlib
import heapq
import itertools
import json
import os
import random
import selectors
import socket
import statistics
import subprocess
import sys
import time
from typing import NamedTuple

NOBODY = "FFFF"
REPLICAS, CLIENTS = 5, 8
NEVER = float("inf")
SO_RCVBUFFORCE = 33  # Linux; for root


class Configuration(NamedTuple):
    """What happens in a run. Times of events are parts of its length."""

    reads: float = 0.2
    drops: float = 0.0
    events: tuple = ()  # (time, name of a method of Network)
    requests: int = 500


def partitions(kind, *times):
    """Pairs of times: the network splits, and is whole again."""
    return tuple((at, kind if number % 2 == 0 else "heal") for number, at in enumerate(times))


CONFIGURATIONS = {
    "reads": Configuration(reads=0.8),
    "writes": Configuration(),
    "drops-5": Configuration(drops=0.05),
    "drops-10": Configuration(drops=0.10),
    "drops-15": Configuration(drops=0.15),
    "follower-killed": Configuration(events=((0.5, "kill_follower"),)),
    "followers-killed": Configuration(events=((0.33, "kill_follower"), (0.67, "kill_follower"))),
    "leader-killed": Configuration(events=((0.33, "kill_leader"),), requests=400),
    "leaders-killed": Configuration(events=((0.27, "kill_leader"), (0.6, "kill_leader")), requests=300),
    "easy-partition": Configuration(events=partitions("split_around_leader", 0.17, 0.33), requests=400),
    "easy-partitions": Configuration(
        events=partitions("split_around_leader", 0.17, 0.33, 0.6, 0.77), requests=300),
    "partition": Configuration(events=partitions("split", 0.17, 0.33), requests=400),
    "partitions": Configuration(events=partitions("split", 0.17, 0.33, 0.6, 0.77), requests=300),
    "drops-partitions-kill": Configuration(
        drops=0.10, events=(*partitions("split", 0.17, 0.27, 0.4, 0.5), (0.67, "kill_leader")), requests=250),
    "drops-leaders-killed": Configuration(
        drops=0.15, events=((0.27, "kill_leader"), (0.6, "kill_leader")), requests=300),
    "drops-30-leader-killed": Configuration(drops=0.30, events=((0.17, "kill_leader"),), requests=200),
    "all-at-once": Configuration(
        drops=0.10, events=(*partitions("split", 0.17, 0.27, 0.4, 0.5, 0.63, 0.7), (0.83, "kill_leader")),
        requests=300),
}  # fmt: skip


class Replica:
    """A process, and the socket at which the network receives its messages."""

    def __init__(self, name, others, command, **options):
        self.name = name
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        for option in (socket.SO_RCVBUF, SO_RCVBUFFORCE):  # on a busy machine, the system would drop messages
            with contextlib.suppress(PermissionError):
                self.socket.setsockopt(socket.SOL_SOCKET, option, 4 << 20)
        self.socket.bind(("127.0.0.1", 0))
        self.address = None  # known from its first message on
        self.leader = NOBODY  # according to its last message
        port = str(self.socket.getsockname()[1])
        self.process = subprocess.Popen([*command, port, name, *others], **options)

    def send(self, text):
        if self.address:
            self.socket.sendto(text.encode(), self.address)

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.socket.close()


class Request:
    """One get or put, with all its attempts."""

    def __init__(self, client, key, value, began):
        self.client, self.key, self.value, self.began = client, key, value, began
        self.is_put = value is not None
        self.ended = self.sent = NEVER
        self.to = None


class Network:
    def __init__(self, command, configuration=Configuration(), seed=None, delay_s=0.0, **options):
        """`command` starts a replica once PORT ID OTHERS… are added; `options` are those of Popen."""
        self.configuration, self.delay_s = configuration, delay_s
        self.random = random.Random(seed)
        names = [f"{number:04X}" for number in range(REPLICAS)]
        self.replicas = {name: Replica(name, [other for other in names if other != name], command, **options)
                         for name in names}  # fmt: skip
        # … and whom each one takes for the leader.
        self.clients = {f"{0x100 + number:04X}": NOBODY for number in range(CLIENTS)}
        self.selector = selectors.DefaultSelector()
        for replica in self.replicas.values():
            self.selector.register(replica.socket, selectors.EVENT_READ, replica)
        self.leader, self.side = NOBODY, None
        self.later, self.order = [], itertools.count()  # (time, …, function)
        self.pending, self.done, self.lost = {}, [], []
        self.counts, self.latencies = collections.Counter(), []

    def __enter__(self):
        self.run_until(lambda: all(replica.address for replica in self.replicas.values()))
        return self

    def __exit__(self, *_):
        self.selector.close()
        for replica in self.replicas.values():
            replica.kill()

    # ---- time ----

    def at(self, when, function, *arguments):
        heapq.heappush(self.later, (when, next(self.order), function, arguments))

    def run_until(self, condition, limit_s=60):
        """Carries messages until the condition holds."""
        end = time.monotonic() + limit_s
        while not condition():
            assert time.monotonic() < end, f"timed out with {len(self.pending)} requests, {dict(self.counts)}"
            wait = min(0.1, self.later[0][0] - time.monotonic()) if self.later else 0.1
            for key, _ in self.selector.select(max(0, wait)):
                self.receive(key.data)
            while self.later and self.later[0][0] <= time.monotonic():
                _, _, function, arguments = heapq.heappop(self.later)
                function(*arguments)

    # ---- messages ----

    def receive(self, replica):
        data, replica.address = replica.socket.recvfrom(65535)
        text = data.decode()
        message = json.loads(text)
        assert message["src"] == replica.name and len(message["dst"]) == len(message["leader"]) == 4, text
        self.counts[message["type"]] += 1
        if message["type"] == "hello":
            assert message == {"src": replica.name, "dst": NOBODY, "leader": NOBODY, "type": "hello"}, text
            return
        replica.leader = message["leader"]
        if not self.side or replica.name in self.side:
            self.leader = message["leader"]
        if message["dst"] in self.clients:
            self.answer(message)
            return
        self.counts["messages"] += 1
        is_cut = self.side and (replica.name in self.side) != (message["dst"] in self.side)
        if not is_cut and self.random.random() >= self.configuration.drops:
            arrival = time.monotonic() + self.random.uniform(0, self.delay_s)
            self.at(arrival, self.deliver, message["dst"], text)

    def deliver(self, name, text):
        if name in self.replicas:
            self.replicas[name].send(text)

    def send(self, request):
        """To the leader that the client knows, or to any replica."""
        known = self.clients[request.client]
        request.to = known if known in self.replicas else self.random.choice(list(self.replicas))
        request.sent = time.monotonic()
        identity = f"{self.random.getrandbits(64):016x}"
        self.pending[identity] = request
        message = {"src": request.client, "dst": request.to, "leader": known, "type": "get", "MID": identity}
        message["key"] = request.key
        if request.is_put:
            message.update(type="put", value=request.value)
        self.deliver(request.to, json.dumps(message))

    def answer(self, message):
        request = self.pending.pop(message["MID"], None)
        if not request:
            self.counts["duplicates"] += 1
            return
        self.clients[request.client] = message["leader"]
        self.latencies.append(time.monotonic() - request.sent)
        if message["type"] != "ok":
            self.send(request)
            return
        request.ended = time.monotonic()
        if not request.is_put:
            request.value = message["value"]
        self.done.append(request)

    # ---- clients ----

    def request(self, client, key, value=None):
        """A put, or a get without a value."""
        request = Request(client, key, value, time.monotonic())
        self.send(request)
        return request

    def call(self, key, value=None):
        """The same, until it is answered. Returns the value of a get."""
        request = self.request(next(iter(self.clients)), key, value)
        self.run_until(lambda: request.ended < NEVER)
        return request.value

    def await_leader(self):
        """The last message may be from a replica that has not heard of the leader yet."""
        self.run_until(lambda: self.leader != NOBODY)
        return self.leader

    def random_request(self, number):
        client, key = self.random.choice(list(self.clients)), f"key-{self.random.randrange(40)}"
        is_get = self.random.random() < self.configuration.reads
        self.request(client, key, None if is_get else hashlib.md5(str(number).encode()).hexdigest())

    # ---- events ----

    def kill(self, name):
        replica = self.replicas.pop(name)
        self.selector.unregister(replica.socket)
        replica.kill()
        self.lost += [request for request in self.pending.values() if request.to == name]
        self.pending = {identity: request for identity, request in self.pending.items() if request.to != name}

    def kill_leader(self):
        """Or nobody while there is none."""
        if self.leader in self.replicas:
            self.kill(self.leader)

    def kill_follower(self):
        self.kill(self.random.choice([name for name in self.replicas if name != self.leader]))

    def split(self, *members):
        """A majority, with `members`, can no longer reach the others. The clients can reach all."""
        others = [name for name in self.replicas if name not in members]
        self.side = {*members, *self.random.sample(others, REPLICAS // 2 + 1 - len(members))}
        if not members:
            self.clients = dict.fromkeys(self.clients, NOBODY)

    def split_around_leader(self):
        self.split(*(name for name in self.replicas if name == self.leader))

    def heal(self):
        self.side = None

    # ---- whole runs ----

    def run(self, seconds):
        """Requests and events for this time. Ends when everything that can be answered is."""
        self.call("first", "value")  # there is a leader
        start, requests = time.monotonic(), self.configuration.requests
        for number in range(requests):
            self.at(start + seconds * number / requests, self.random_request, number)
        for part, name in self.configuration.events:
            self.at(start + seconds * part, getattr(self, name))
        self.run_until(lambda: not self.later and not self.pending, seconds + 60)

    def result(self):
        median_ms = statistics.median(self.latencies) * 1000
        counts = [self.counts[name] for name in ("fail", "redirect", "messages")]
        return [len(self.done), len(self.lost), *counts, median_ms]

    def problem(self):
        """None, or a key whose history is not linearizable (Gibbons and Korach, 1997). No value is written
        twice. From the first end to the last beginning of its put and gets, if that is later, the key had
        this value. No other value may have such a time that overlaps, or all its operations within it."""
        zones = collections.defaultdict(lambda: collections.defaultdict(lambda: [NEVER, -NEVER]))
        requests = self.done + self.lost + list(self.pending.values())
        written = {(request.key, request.value) for request in requests if request.is_put}
        for request in self.done:
            if request.value and (request.key, request.value) not in written:
                return f"{request.key} has a value that nobody wrote"
            zone = zones[request.key][request.value]
            zone[:] = min(zone[0], request.ended), max(zone[1], request.began)
        for key, of_key in zones.items():
            of_key[""][0] = -NEVER  # the beginning
            held = sorted(zone for zone in of_key.values() if zone[0] < zone[1])
            for (_, end), (start, _) in zip(held, held[1:]):
                if start < end:
                    return f"{key} had two values at a time"
            for end, start in of_key.values():
                if end >= start and any(first < start and end < last for first, last in held):
                    return f"{key} was written while it had another value"
        return None


def measure(name, command, seconds):
    with Network(command, CONFIGURATIONS[name], stderr=subprocess.DEVNULL) as network:
        network.run(seconds)
        return network.result(), network.problem()


def main():
    root = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
    parser = argparse.ArgumentParser(description="Runs replicas in a network that loses messages.")
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(CONFIGURATIONS))
    parser.add_argument("--seconds", type=float, default=30, help="length of a run (30)")
    parser.add_argument("--jobs", type=int, default=4, help="runs at once (4)")
    parser.add_argument("--replica", default=f"{root}/build/bin/hive replica", help="the command to test")
    options = parser.parse_args()
    names = options.names or list(CONFIGURATIONS)
    print(f"{'':24}answered  lost  failed  redirected  messages  median")
    problems = 0
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as executor:
        command = options.replica.split()
        results = executor.map(lambda name: measure(name, command, options.seconds), names)
        for name, (result, problem) in zip(names, results):
            problems += problem is not None
            print("{:24}{:8}{:6}{:8}{:12}{:10}{:5.1f} ms".format(name, *result), problem or "", flush=True)
    return problems > 0


if __name__ == "__main__":
    sys.exit(main())
