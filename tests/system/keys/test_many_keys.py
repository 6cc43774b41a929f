"""Deleting by prefix, more watchers than connections, and progress on a terminal."""

import contextlib
import http.client
import json
import random
import socket
import time

import http2
import pytest
from cluster import HIVE, PATIENCE_S, TOKEN, await_, free_port, hive
from needs import open_files
from releases import V1_0
from watcher import Watch


def fill(cluster, prefix, count):
    keys = [f"{prefix}{number:05}" for number in range(count)]
    for first in range(0, count, 128):
        puts = [{"op": "put", "key": key, "value": "v"} for key in keys[first:first + 128]]
        assert cluster.request("POST", "/txn", {"success": puts}).status == 200
    return keys


def run(cluster, *arguments):
    result = hive(*arguments, "--connect", cluster.followers()[0].address, environment=cluster.environment)
    assert (result.returncode, result.stderr) == (0, b"")
    return result.stdout.decode()


def test_many_keys_are_deleted_with_few_entries_and_watchers_get_each(shared):
    keys = fill(shared, "old/", 5000)
    shared.put("older", b"stays")
    assert run(shared, "get", "--prefix", "old/", "--keys-only").split() == keys
    assert set(shared.request("GET", "/kv?prefix=older&changes=0").json()["entries"][0]) == {"key", "value", "index"}
    with Watch(shared.followers()[0], prefix="old") as watch:
        watch.next("start")
        assert run(shared, "del", "--prefix", "old/") == "5000 deleted\n"
        events = [watch.next("delete") for _ in keys]
    assert [event.key.decode() for event in events] == keys
    assert sum(event.id is not None for event in events) == 3
    assert [entry["key"] for entry in shared.entries("old")] == ["older"]


def test_a_repeated_request_deletes_no_newer_key(shared):
    fill(shared, "again/", 2)
    request = ("DELETE", "/kv?prefix=again/", None, {"Idempotency-Key": "again"})
    first = shared.request(*request, via=shared.followers()[0]).json()
    assert (first["count"], first["next"]) == (2, None)
    shared.put("again/new", b"stays")
    assert shared.request(*request).json() == first
    assert shared.get("again/new") == b"stays"


def test_a_doubtful_request_deletes_nothing(shared):
    shared.put("kept", b"1")
    for query in ("", "prefix=", "prefx=k", "all=0", "all=1&prefix=x", "prefix=k&limit=1", "prefix=" + "k" * 513,
                  "all=1&prefx=x", "prefix=k&dry_run", "all="):
        assert shared.request("DELETE", f"/kv?{query}").problem == "bad-request", query
    assert shared.request("DELETE", "/kv?prefix=k", headers={"If-Match": '"1"'}).status == 400
    assert shared.get("kept") == b"1"


@pytest.mark.xdist_group("releases")
def test_deleting_by_prefix_works_during_an_upgrade(start_cluster):
    cluster = start_cluster(queens=3, program=V1_0.program())
    fill(cluster, "old/", 200)
    assert run(cluster, "del", "--prefix", "old/") == "200 deleted\n"
    fill(cluster, "old/", 200)
    old = cluster.await_leader()
    for queen in cluster.followers():
        queen.program = HIVE
        queen.restart()
        cluster.await_caught_up(queen)
    old.terminate()
    cluster.await_leader(other_than=old)
    assert cluster.request("DELETE", "/kv?prefix=old/").problem == "too-old"
    assert run(cluster, "del", "--prefix", "old/") == "200 deleted\n"
    old.start()
    cluster.await_caught_up(old)
    assert cluster.entries("old/", queen=old) == []


def receive_until(client, *texts):
    received = b""
    while not any(text in received for text in texts):
        part = client.recv(4096)
        assert part, received
        received += part
    return received


def test_watchers_get_the_spare_descriptors_and_leave_all_connections_to_others(start_cluster):
    places, reserved = 2100, 8448
    with open_files(places + reserved):
        cluster = start_cluster(queens=1, descriptors=places + reserved)
    queen = cluster.await_leader()
    cluster.put("a", b"0")
    with open_files(places + reserved), contextlib.ExitStack() as stack:

        def watch():
            client = stack.enter_context(socket.create_connection(queen.address.split(":"), PATIENCE_S))
            client.sendall(f"GET /watch HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {TOKEN}\r\n\r\n".encode())
            return client if b"event: start" in receive_until(client, b"event: start", b"open files") else None

        clients = [watch() for _ in range(places)]
        assert all(clients) and not watch()
        assert cluster.put("a", b"1").status == 200
        for client in clients:
            receive_until(client, b"event: put")
        clients[0].close()
        await_(watch, "its place is free")


def read_values(answer, count):
    """Returns the next keys of a watch with their values."""
    values = {}
    while len(values) < count:
        line = answer.readline()
        assert line, "the watch has ended"
        if line.startswith(b'data: {"key"'):
            event = json.loads(line.removeprefix(b"data: "))
            values[event["key"]] = event["value"]
    return values


@pytest.mark.parametrize("seed, is_listing", [(1, True), (2, False)])
def test_idle_watchers_leave_the_budget_for_answers_to_others(start_cluster, seed, is_listing):
    """Together, the watchers get more than the 128 MB for clients without the token. They begin in groups, so none is slow."""
    generator = random.Random(seed)
    total_bytes, count = generator.randrange(29_000, 31_000), generator.randrange(1, 9)
    values = {f"k{number}": generator.randbytes(total_bytes // count // 2).hex() for number in range(count)}
    watchers = 135_000_000 // total_bytes
    descriptors = 2 * watchers + 8448
    with open_files(descriptors), contextlib.ExitStack() as stack:
        cluster = start_cluster(queens=1, descriptors=descriptors)
        address = cluster.await_leader().address
        puts = [{"op": "put", "key": key, "value": value} for key, value in values.items()]
        index = cluster.request("POST", "/txn", {"success": puts}).json()["index"]
        answers = []
        while missing := watchers - len(answers):
            clients = [http.client.HTTPConnection(address, timeout=PATIENCE_S) for _ in range(min(missing, 100))]
            for client in clients:
                stack.callback(client.close)
                client.request("GET", "/watch?list=1" if is_listing else f"/watch?after={index - 1}")
            for client in clients:
                answers.append(client.getresponse())
                assert read_values(answers[-1], count) == values
        cluster.put("next", b"change")
        for answer in answers:
            assert read_values(answer, 1) == {"next": "change"}


@pytest.mark.needs("h2")
@pytest.mark.parametrize("seed", [1, 2])
def test_listings_that_wait_for_the_budget_do_not_block_each_other(start_cluster, seed):
    """The second page of each listing waits behind changes of the first one, and those pages together exceed the budget."""
    generator = random.Random(seed)
    cluster = start_cluster(queens=1)
    cluster.put("a", b"a" * 140_000)
    cluster.put("b", b"\x01" * generator.randrange(900_000, 1_000_000))  # six times as long in JSON
    with contextlib.closing(http2.Session(cluster.await_leader().address, window=1000)) as session:
        numbers = [session.begin("GET", "/watch?list=1", token=None) for _ in range(generator.randrange(24, 28))]
        streams = [session.streams[number] for number in numbers]
        session.until(lambda: all(stream.body for stream in streams))
        changes = [generator.randbytes(33_000).hex().encode() for _ in range(generator.randrange(4, 8))]
        for value in changes:
            cluster.put("a", value)
        cluster.put("c", b"last")
        for number in numbers:
            session.frames.increment_flow_control_window(2**24, number)
        deadline = time.monotonic() + PATIENCE_S
        for stream in streams:  # On a busy machine, the queen may reset some as slow readers.
            while stream.reset is None and b"event: listed" not in stream.body[-1000:]:
                assert time.monotonic() < deadline, "a watch is open, but its listing does not end"
                session.receive()
    bodies = [stream.body for stream in streams if stream.reset is None]
    assert bodies
    for body in bodies:
        assert all(value in body for value in changes)
        assert body.count(b'"key":"b"') == body.count(b'"value":"last"') == 1


def test_progress_is_shown_only_on_a_terminal_and_is_erased(open_terminal, start_cluster):
    waited = hive("wait", "--connect", f"127.0.0.1:{free_port()}", "--timeout", "1s")
    assert waited.returncode and b"\r" not in waited.stderr
    cluster = start_cluster(queens=1)
    terminal = open_terminal(cluster.environment)
    terminal.type(f"{HIVE} wait --drones 1 --timeout 10m --connect {cluster.await_leader().address}; echo status=$?")
    terminal.press("Enter")
    terminal.await_text("waiting: ")
    cluster.add_drone()
    terminal.await_text(r"(?m)^status=0 *$")
    assert "waiting: " not in terminal.text()
