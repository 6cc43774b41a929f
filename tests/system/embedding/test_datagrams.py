"""`hive replica`: a key-value store in a network that loses messages, splits, and kills replicas."""

import json
import re
import socket
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, await_
from replicas import Replicas

COMMAND = [HIVE, "replica", "--election-timeout", "400ms-800ms", "--heartbeat", "150ms"]


def replies(cluster, name, count):
    """The types of its replies, once it has got `count` requests, and has answered each of them exactly once."""

    def find():
        log = cluster.log(name, "messages")
        asked, answered = (sorted(re.findall(rf"{way}.* MID=(\d+)", log)) for way in ("client>", ">client"))
        return len(asked) >= count and asked == answered and re.findall(r">client (\w+)", log)

    return await_(find, "all requests are answered")


def test_every_request_is_answered_although_messages_are_lost(state):
    cluster = Replicas(state, " ".join(COMMAND), count=5)
    state.order("lose", "all", "all", "30%")
    old = cluster.leader()
    for number in range(20):
        cluster.call(number, f"value {number}")
    state.order("kill", old)
    assert all(cluster.call(number, without=old) == f"value {number}" for number in range(20))
    for name in set(cluster.names) - {old}:
        cluster.request(name, "/kv/0")
        assert "fail" not in replies(cluster, name, 1)
        await_(lambda name=name: cluster.health(name)["log"]["applied"] > 20, "its status shows the writes")
    assert sum(cluster.log(name, "messages").count(" info r") for name in cluster.names) < 2000


def test_a_leader_without_a_majority_redirects_reads_and_replaced_writes(state):
    cluster = Replicas(state, f"{HIVE} replica")
    old = cluster.leader()
    state.order("partition", old)
    writes = [cluster.send(old, f"/kv/{number}", "lost") for number in range(8)]
    cluster.call("key", "new", without=old)
    await_(lambda: not cluster.health(old)["leader"], "it has stepped down")
    assert cluster.request(old, "/kv/key")[0] == 503
    cluster.await_log(old, ">client redirect", "messages")
    state.order("heal")  # no further writes fill the new leader's log up to the indexes of the old ones
    assert set(replies(cluster, old, len(writes) + 1)) == {"redirect"}


def test_the_course_calls_it_3700kvstore(state, tmp_path):
    (tmp_path / "3700kvstore").symlink_to(HIVE)
    cluster = Replicas(state, str(tmp_path / "3700kvstore"))
    assert cluster.call("absent") is None
    cluster.call('a "key"', "välue\n")
    assert cluster.call('a "key"') == "välue\n"
    cluster.call("big", "v" * 45000)
    assert cluster.call("big") == "v" * 45000


def test_a_simulator_gets_only_replies_whatever_it_sends():
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as network:
        network.bind(("127.0.0.1", 0))
        network.settimeout(PATIENCE_S)
        process = subprocess.Popen([*COMMAND, str(network.getsockname()[1]), "0000"])
        hello, address = network.recvfrom(65535)
        assert json.loads(hello) == {"src": "0000", "dst": "FFFF", "leader": "FFFF", "type": "hello"}
        start = '{"src": "0001", "dst": "0000", "leader": "0001", "type": '
        for text in ("", "{", "[]", "{}", start + '"other"}', start + '"append", "term": 99}'):
            network.sendto(text.encode(), address)

        def put(key):
            network.sendto(f'{start}"put", "MID": "1", "key": "{key}", "value": "v"}}'.encode(), address)
            return json.loads(network.recv(65535))["type"]

        await_(lambda: put("k") != "redirect", "it leads")
        assert (put("k" * 600), put("k")) == ("fail", "ok")
        process.kill()
        process.wait()


def test_with_a_data_directory_all_replicas_can_be_restarted(state, tmp_path):
    command = [*COMMAND, "--data-dir", str(tmp_path / "data")]
    cluster = Replicas(state, " ".join(command))
    cluster.call("key", "value")
    state.order("kill", "all")
    state.order("restart", "all")
    assert cluster.call("key") == "value"
    cluster.launcher.end()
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
