"""`hive replica`: a key-value store in a network that loses messages, splits, and kills replicas."""

import os
import socket
import subprocess

import pytest
from datagram_network import CONFIGURATIONS, NEVER, NOBODY, Configuration, Network, Request

HIVE = os.path.join(os.environ["HIVE_BUILD"], "bin", "hive")
COMMAND = [HIVE, "replica", "--election-timeout", "400ms-800ms", "--heartbeat", "150ms"]


@pytest.mark.slow
@pytest.mark.parametrize("name", [
    "reads", "followers-killed", "partitions", "drops-30-leader-killed", "all-at-once",
])  # fmt: skip
def test_every_request_is_answered_and_no_read_is_stale(name):
    configuration = CONFIGURATIONS[name]._replace(requests=150)
    with Network(COMMAND, configuration, delay_s=0.002) as network:
        network.run(seconds=5)
        assert network.problem() is None
        kills = sum("kill" in event for _, event in configuration.events)
        assert len(network.done) + len(network.lost) == 151 and (kills or not network.lost)
        assert network.counts["fail"] == network.counts["duplicates"] == 0
        assert network.counts["messages"] < 20000 * 150 / 500


def test_a_leader_without_a_majority_neither_answers_nor_keeps_its_clients():
    # It still believes that it leads for some time after the others have elected another one.
    with Network([*COMMAND, "--election-timeout", "300ms-2s"]) as network:
        network.call("key", "old")
        leader = network.await_leader()
        majority = [name for name in network.replicas if name != leader][:3]
        reader, writer = list(network.clients)[:2]
        network.split(*majority)
        network.run_until(lambda: network.leader not in (leader, NOBODY))
        network.clients[writer], network.clients[reader] = network.leader, leader
        write = network.request(writer, "key", "new")
        network.run_until(lambda: write.ended < NEVER)
        read = network.request(reader, "key")
        network.run_until(lambda: read.ended < NEVER)
        assert read.value == "new" and network.side

        network.run_until(lambda: network.replicas[leader].leader == NOBODY)
        network.clients[reader] = leader
        network.latencies.clear()
        read = network.request(reader, "key")
        network.run_until(lambda: read.ended < NEVER)
        assert network.latencies[0] < 2, "it was not sent away at once, but after an election timeout"


def test_writes_that_a_new_leader_has_replaced_are_answered_without_further_writes():
    with Network(COMMAND) as network:
        network.call("key", "value")
        old = network.await_leader()
        network.split(*[name for name in network.replicas if name != old][:3])
        network.clients = dict.fromkeys(network.clients, old)
        writes = [network.request(client, client, "value") for client in network.clients]
        network.run_until(lambda: network.leader not in (old, NOBODY))
        # Repetitions would fill the new leader's log up to the indexes of the other writes.
        network.send = lambda request: None
        network.heal()
        network.run_until(lambda: not network.pending, limit_s=20)
        assert network.counts["redirect"] >= len(writes) and all(write.ended == NEVER for write in writes)


def test_the_course_calls_it_3700kvstore(tmp_path):
    (tmp_path / "3700kvstore").symlink_to(HIVE)
    with Network([str(tmp_path / "3700kvstore")]) as network:
        assert network.call("absent") == ""
        network.call("a \"key\"", "välue\n")
        assert network.call("a \"key\"") == "välue\n"


def test_datagrams_that_are_no_messages_are_ignored():
    with Network(COMMAND) as network:
        network.call("key", "value")
        start = '{"src": "0001", "dst": "0000", "leader": "0001", "type": '
        for text in ("", "{", "[]", "{}", start + '"other"}', start + '"append", "term": 99}'):
            for name in network.replicas:
                network.deliver(name, text)
        assert network.call("key") == "value"


def test_what_cannot_be_stored_fails_and_harms_nobody():
    with Network(COMMAND) as network:
        network.call("key", "value")
        network.request(next(iter(network.clients)), "k" * 600, "value")
        network.run_until(lambda: network.counts["fail"] > 0)
        network.pending.clear()  # the client would try again for ever
        network.call("big", "v" * 45000)
        assert network.call("big") == "v" * 45000


def test_with_a_data_directory_all_replicas_can_be_restarted(tmp_path):
    command = [*COMMAND, "--data-dir", str(tmp_path / "data")]
    with Network(command) as network:
        network.call("key", "value")
    with Network(command) as network:
        assert network.call("key") == "value"
    command += ["1", "0000", "0001", "0007"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "other members" in done.stderr


def test_a_replica_ends_when_nobody_listens_any_more():
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as network:
        network.bind(("127.0.0.1", 0))
        process = subprocess.Popen([*COMMAND, str(network.getsockname()[1]), "0000", "0001", "0002"])
        assert b"hello" in network.recv(65535)
    assert process.wait(timeout=60) == 0


@pytest.mark.parametrize("arguments, error", [
    (["40001"], "argument"),
    (["0", "0000"], "'0' is no port"),
    (["40001", "FFFF"], "'FFFF' is no id"),
    (["40001", "000G"], "'000G' is no id"),
    (["40001", "0000", "0001", "0001"], "two replicas have the id 0001"),
    (["--heartbeat", "300ms", "40001", "0000"], "--heartbeat must be at most half"),
])  # fmt: skip
def test_mistakes_in_the_command_line_are_explained(arguments, error):
    done = subprocess.run([*COMMAND, *arguments], capture_output=True, text=True, check=False)
    assert done.returncode != 0 and error in done.stderr


def history(*operations):
    """A network that has seen (key, value, "put" or "get", beginning, end)."""
    network = Network.__new__(Network)
    network.configuration, network.lost, network.pending, network.done = Configuration(), [], {}, []
    for key, value, kind, began, ended in operations:
        request = Request("0100", key, value, began)
        request.is_put, request.ended = kind == "put", ended
        (network.done if ended < NEVER else network.lost).append(request)
    return network


def test_the_check_finds_stale_reads():
    old, new, lost = ("k", "old", "put", 1, 2), ("k", "new", "put", 3, 4), ("k", "new", "put", 3, NEVER)
    for operations in (
        [old, new, ("k", "new", "get", 5, 6)],
        [old, new, ("k", "old", "get", 3, 6)],  # read before the write took effect
        [old, lost, ("k", "old", "get", 4, 5), ("k", "new", "get", 6, 7)],
    ):
        assert history(*operations).problem() is None
    for operations in (
        [old, new, ("k", "old", "get", 5, 6)],
        [old, ("k", "", "get", 3, 4)],
        [old, lost, ("k", "new", "get", 4, 5), ("k", "old", "get", 6, 7)],
        [("k", "other", "get", 3, 4)],
    ):
        assert history(*operations).problem()
