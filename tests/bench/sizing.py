"""Benchmarks of size: many keys, large values, a slow follower, many watchers, and memory under a long mixed load."""

import concurrent.futures
import contextlib
import importlib.util
import itertools
import json
import os
import random
import resource
import selectors
import socket
import statistics
import subprocess
import tempfile
import time

import cluster as harness
import http2
from changes import percentile
from drones import cpu_seconds, memory_mb

MIB = 1024 * 1024
HEAD = f"HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {harness.TOKEN}\r\n"


def three_queens(directory, **options):
    return harness.Cluster(tempfile.mkdtemp(dir=directory), queens=3, **options)


def open_socket(queen):
    return socket.create_connection(queen.address.rsplit(":", 1))


def term(hive):
    return hive.await_leader().health()["term"]


def memory(hive):
    return " ".join(f"{memory_mb(queen):.0f}" for queen in hive.queens) + " MB"


def report_memory(hive, options, what):
    at_once = memory(hive)
    time.sleep(options.rest)
    print(f"  memory after {what}: {at_once}; {options.rest} s later: {memory(hive)}", flush=True)


def load_keys(hive, count):
    """With one PUT each and in random order, which fragments memory more than transactions in order do."""
    missing = random.Random(1).sample(range(count), count)
    request = f"PUT /kv/k/%010d {HEAD}Content-Length: 100\r\n\r\n{'v' * 100}".encode()
    leader = hive.await_leader()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(open_socket(leader)) for _ in range(128)]
        while missing:
            sent = [(client, missing.pop()) for client in clients[:len(missing)]]
            for client, number in sent:
                client.sendall(request % number)
            for client, number in sent:
                answer = b""
                while not answer.endswith(b"}"):
                    part = client.recv(4096)
                    assert part, "the queen has closed a connection"
                    answer += part
                if not answer.startswith(b"HTTP/1.1 20"):
                    missing.append(number)


def time_verb(hive, *arguments):
    """Returns its output."""
    def clocks():
        return time.monotonic(), sum(os.times()[2:4]), sum(map(cpu_seconds, hive.queens)), term(hive)

    with tempfile.TemporaryFile() as output:
        before = clocks()
        subprocess.run([harness.HIVE, *arguments, "--connect", ",".join(queen.address for queen in hive.queens)],
                       env=hive.environment, stdout=output, check=True)
        seconds, client, queens, elections = (now - then for now, then in zip(clocks(), before))
        print(f"  hive {' '.join(arguments)}: {seconds:.2f} s; processor: client {client:.2f} s, all queens {queens:.2f} s; "
              f"{elections} elections", flush=True)
        output.seek(0)
        return output.read()


def keys(options, directory):
    print(f"keys: {options.keys} of 12 bytes with values of 100, on 3 queens")
    with three_queens(directory) as hive:
        load_keys(hive, options.keys)
        report_memory(hive, options, "loading")
        assert time_verb(hive, "get", "--prefix", "k/").count(b"\n") == options.keys + 1
        with contextlib.closing(harness.connect(hive.followers()[0].address, None)) as watcher:
            watcher.request("GET", "/watch?prefix=k/")
            events = (line for line in watcher.getresponse() if line.startswith(b"event:"))
            assert time_verb(hive, "del", "--prefix", "k/") == b"%d deleted\n" % options.keys
            assert all(line == b"event: delete\n" for line in itertools.islice(events, 1, options.keys))
            assert next(events) == b"event: delete\n"
        print("  a watcher that read only afterwards got every deletion")
        report_memory(hive, options, "deleting")


def write_large(hive, count):
    leader = hive.await_leader()
    for _ in range(count):
        harness.await_(lambda: leader.call("PUT", "/kv/large", b"v" * MIB).status < 300, "the value is written")


def small_writes_p99_ms(hive, large_per_second, seconds=8):
    def write_large_values():
        for _ in range(large_per_second * seconds):
            due = time.monotonic() + 1 / large_per_second
            write_large(hive, 1)
            time.sleep(max(0, due - time.monotonic()))

    leader, times_ms, end = hive.await_leader(), [], time.monotonic() + seconds
    with concurrent.futures.ThreadPoolExecutor() as pool:
        large = pool.submit(write_large_values)
        while (start := time.monotonic()) < end:
            assert leader.call("PUT", "/kv/small", b"v").status < 300
            times_ms.append(1000 * (time.monotonic() - start))
        large.result()
    return percentile(times_ms, 0.99)


def values(options, directory):
    print("values: 300 writes of 1 MiB to one key")
    with three_queens(directory, queen_options=harness.Cluster.calm_timers()) as hive:
        write_large(hive, 300)
        report_memory(hive, options, "them")
        slow = hive.followers()[0]
        slow.pause()
        write_large(hive, 40)
        for _ in range(52):  # it answers often enough for the leader to keep the log
            slow.resume()
            slow.health()
            slow.pause()
            write_large(hive, 5)
        slow.resume()
        report_memory(hive, options, "300 more with a slow follower")
        rounds = [(small_writes_p99_ms(hive, 0), small_writes_p99_ms(hive, 4)) for _ in range(options.rounds)]
        alone, beside = map(statistics.median, zip(*rounds))
        print(f"  p99 of small writes: {alone:.1f} ms alone, {beside:.1f} ms beside four large ones a second")


def open_watcher(queen, prefix):
    client = open_socket(queen)
    client.sendall(f"GET /watch?prefix={prefix} {HEAD}\r\n".encode())
    return client


def await_text(clients, text):
    for client in clients:
        received = b""
        while text not in received:
            received += client.recv(4096) or b"HTTP/1.1 5"
            assert b"HTTP/1.1 5" not in received, received


def watchers(options, directory):
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    print(f"watchers: {options.watchers} of the leader")
    with three_queens(directory) as hive, contextlib.ExitStack() as stack:
        leader, first_term, clients = hive.await_leader(), term(hive), []

        def write_us(key, count=2000):
            before = cpu_seconds(leader)
            hive.fill(itertools.repeat((key, b"v"), count))
            return f"{(cpu_seconds(leader) - before) / count * 1e6:.0f} us"

        print(f"  processor time of a write without watchers: {write_us('none')}")
        await_text([stack.enter_context(open_watcher(leader, "one"))], b"event: start")
        while missing := options.watchers - 1 - len(clients):
            more = [stack.enter_context(open_watcher(leader, "all")) for _ in range(min(missing, 200))]
            await_text(more, b"event: start")
            clients += more
        before = cpu_seconds(leader)
        time.sleep(10)
        print(f"  at rest: {(cpu_seconds(leader) - before) * 10:.1f} % of a processor, {memory_mb(leader):.0f} MB")
        print(f"  a write that matches none: {write_us('none')}; one: {write_us('one')}")
        started = time.monotonic()
        hive.put("all", b"v")
        await_text(clients, b"event: put")
        print(f"  a write reaches all others in {time.monotonic() - started:.2f} s; {term(hive) - first_term} elections")
    watchers_of_one_connection(options, directory)


def watchers_of_one_connection(options, directory):
    if not importlib.util.find_spec("h2"):
        print("  (HTTP/2 is left out; on Debian: apt-get install python3-h2)")
        return
    with three_queens(directory) as hive:
        leader, first_term = hive.await_leader(), term(hive)
        session = http2.Session(leader.address)
        streams = []

        def await_all(text):
            for stream in streams:
                session.until(lambda stream=stream: text in stream.body or stream.reset is not None)
                assert stream.status == 200

        while missing := options.watchers - len(streams):
            streams += [session.streams[session.begin("GET", "/watch?prefix=all")] for _ in range(min(missing, 200))]
            await_all(b"event: start")
        before = cpu_seconds(leader)
        time.sleep(10)
        print(f"  on one connection of HTTP/2: {(cpu_seconds(leader) - before) * 10:.1f} % of a processor, {memory_mb(leader):.0f} MB")
        started = time.monotonic()
        hive.put("all", b"v")
        await_all(b"event: put")
        print(f"  a write reaches all in {time.monotonic() - started:.2f} s; {term(hive) - first_term} elections")
        session.close()


class MixedLoad:
    """Its keys come from a fixed set, so the data stop growing within minutes."""

    def __init__(self, hive):
        self.hive, self.random = hive, random.Random(1)
        self.selector = selectors.DefaultSelector()
        self.connection, self.paused = None, None
        self.requests = self.failures = 0

    def send(self, method, path, body=b"", is_keyed=False):
        self.connection = self.connection or harness.connect(self.hive.await_leader().address, None)
        self.requests += 1
        headers = {"Authorization": f"Bearer {harness.TOKEN}", "Content-Type": "application/json"}
        self.connection.request(method, path, body, headers | ({"Idempotency-Key": str(self.requests)} if is_keyed else {}))
        answer = self.connection.getresponse()
        text = answer.read()
        assert answer.status in (200, 201, 404) or answer.status > 500, text
        self.failures += answer.status > 500

    def key(self):
        return f"mixed/{self.random.randrange(100)}/{self.random.randrange(300)}"

    def value(self):
        return "v" * int(2 ** self.random.uniform(3, 12))

    def write(self):
        puts = [{"op": "put", "key": key, "value": self.value()} for key in {self.key() for _ in range(30)}]
        self.send("POST", "/txn", json.dumps({"success": puts}))
        for _ in range(5):
            self.send("PUT", f"/kv/{self.key()}", self.value(), is_keyed=True)
        self.send("PUT", f"/kv/{self.key()}?ttl_s=20", self.value())
        self.send("DELETE", f"/kv/{self.key()}")
        self.send("POST", "/submit_task", json.dumps({"text": "text"}))

    def close_watcher(self, client):
        self.selector.unregister(client)
        client.close()

    def watch(self):
        for ready, _ in self.selector.select(0):
            if not ready.fileobj.recv(MIB):
                self.close_watcher(ready.fileobj)
        if len(self.selector.get_map()) >= 100:
            self.close_watcher(next(iter(self.selector.get_map().values())).fileobj)
        queen = self.random.choice(self.hive.live_queens())
        self.selector.register(open_watcher(queen, f"mixed/{self.random.randrange(100)}/"), selectors.EVENT_READ)

    def run_minute(self):
        """Returns the largest memory of a queen in each second."""
        started, samples = time.monotonic(), []
        for second in range(60):
            if second == 10:
                self.connection.close()
                self.connection, self.paused = None, self.random.choice(self.hive.followers())
                self.paused.pause()
            elif second == 30:
                self.paused.resume()
            self.send("PUT", f"/kv/large/{second % 10}", b"v" * self.random.randrange(MIB))
            if second % 10 == 0:
                self.send("DELETE", f"/kv?prefix=mixed/{self.random.randrange(100)}/")
            for _ in range(10):
                if time.monotonic() < started + second + 1:
                    self.write()
                    self.watch()
            samples.append(max(map(memory_mb, self.hive.queens)))
            time.sleep(max(0, started + second + 1 - time.monotonic()))
        return samples


def mixed(options, directory):
    print("mixed: MB of the largest queen\n  minute  least  mean  most  requests  failed  processor")
    with three_queens(directory, drones=1, queen_options=harness.Cluster.calm_timers()) as hive:
        load = MixedLoad(hive)
        for minute in range(1, options.minutes + 1):
            samples = load.run_minute()
            share = (sum(map(cpu_seconds, hive.nodes)) + time.process_time()) / (60 * minute)
            print(f"{minute:8}{min(samples):7.0f}{statistics.mean(samples):6.0f}{max(samples):6.0f}"
                  f"{load.requests:10}{load.failures:8}{share:11.0%}", flush=True)
        report_memory(hive, options, "the load")
