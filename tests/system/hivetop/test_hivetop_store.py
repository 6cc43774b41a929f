"""The keys of the store on the dashboard, for Hive and for etcd."""

import base64
import json
import re
import signal
import urllib.request

import pytest
from cluster import PATIENCE_S, await_, free_ports


def send(address, method, path, body=None):
    data = json.dumps(body).encode() if isinstance(body, dict) else body
    request = urllib.request.Request(f"http://{address}{path}", data, method=method)
    with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
        return answer.read()


def confirm(terminal, question, outcome):
    terminal.await_text(re.escape(question))
    terminal.press("y")
    terminal.await_text(outcome)


def choose_prefix(terminal, prefix):
    terminal.press("/", "C-u")
    terminal.type(prefix)
    terminal.press("Enter")
    terminal.await_text(rf"^>. {prefix}")


def browse(terminal):
    """The cluster has a binary key, "config", and user/000 to user/299."""
    terminal.press("b")
    terminal.await_text(r"^>  bin/\\xff\\x1b\[2J +3 +\d+ +\\x00\\x01\\xff")
    terminal.press("Enter")
    terminal.await_text(r"000000  00 01 ff")
    terminal.press("Enter", "End")
    terminal.await_text(r"^>  user/299 +1 ")
    terminal.press("PageUp", "PageUp")
    terminal.await_text(r"^>  user/261 +1 ")
    choose_prefix(terminal, "config")
    terminal.press("Enter")
    terminal.await_text(r'^   "password": "sesame"$')


def change(terminal):
    """Replaces the open value, deletes another key, and writes one that is not on the screen."""
    terminal.press("P", "Enter", "C-u")
    terminal.type("sesame 2")
    terminal.press("Enter")
    confirm(terminal, "Put the key config?", r"as text.*\n sesame 2")
    choose_prefix(terminal, "user/007")
    terminal.press("D")
    confirm(terminal, "Delete the key user/007?", "No key starts with this prefix")
    terminal.press("P", "C-u")
    terminal.type("config")
    terminal.press("Enter", "3", "Enter")
    confirm(terminal, "Put the key config?", "the key config written")
    choose_prefix(terminal, "config")
    terminal.await_text(r"^>. config +1 +\d+ +\w+ +3$")
    terminal.press("Enter")
    terminal.await_text("its lease ends in 2h")


def test_keys_of_hive_are_browsed_changed_and_compared(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=3, drones=0)
    terminal = open_terminal(cluster.environment)
    terminal.start("--record", str(tmp_path / "recording"))
    terminal.await_queens(3)
    cluster.request("PUT", "/kv/bin/%FF%1B%5B2J", b"\0\1\xff")
    cluster.request("PUT", "/kv/config?ttl_s=9000", {"password": "sesame"})
    cluster.request("PUT", "/kv/lock/job?ttl_s=9000", b"builder" + b"." * 999)
    for first in range(0, 300, 50):
        puts = [{"op": "put", "key": f"user/{number:03}", "value": "x"} for number in range(first, first + 50)]
        cluster.request("POST", "/txn", {"success": puts})
    (entry,) = json.loads(cluster.request("GET", "/kv?prefix=lock/&values=0&preview=1"))["entries"]
    assert (entry["value_bytes"], entry["preview"]) == (1006, "builder".ljust(256, "."))
    browse(terminal)

    leader = await_(terminal.leader, "a leader shows")[0]
    stale, other = sorted(set(cluster.nodes()) - {leader})
    terminal.await_text(rf"^. +{stale} .*password")
    cluster.launcher("partition", stale)
    change(terminal)
    terminal.await_text(rf'^ ! {stale} .* STALE: {{"password"')

    cluster.signal(leader, signal.SIGSTOP)
    cluster.signal(other, signal.SIGKILL)
    terminal.await_text(rf"VALUE on {stale}, as JSON")
    choose_prefix(terminal, "lock/")
    terminal.await_text(rf"lock/job +1006 +{entry['index']} +{entry['lease']} +held by builder")
    terminal.await_text(f"from {stale}, may be stale")
    terminal.press("q", "q")
    terminal.await_prompt()
    cluster.signal(leader, signal.SIGKILL)
    recording = (tmp_path / "recording").read_text()
    assert "the key config written by you" in recording and "sesame" not in recording


@pytest.mark.needs("etcd")
def test_keys_of_etcd_are_browsed_without_writing_to_its_log(state, open_terminal):
    def call(path, body):
        return json.loads(send(state.node("e1")["address"], "POST", f"/v3/{path}", body))

    def pair(key, value):
        return {"key": base64.b64encode(key).decode(), "value": base64.b64encode(value).decode()}

    state.start("--system", "etcd", "--queens", "1", "--port-queens", str(free_ports(9))).await_text("ready in")
    call("kv/put", pair(b"bin/\xff\033[2J", b"\0\1\xff"))
    for lease in (0xBB, 0xAA):
        call("lease/grant", {"ID": lease, "TTL": 9000})
        call("kv/put", {**pair(b"job/%x" % lease, b""), "lease": lease})
    call("kv/put", {**pair(b"config", b'{"password": "sesame"}'), "lease": 0xAA})
    for first in range(0, 300, 100):
        call("kv/txn", {"success": [{"request_put": pair(b"user/%03d" % (first + i), b"x")} for i in range(100)]})
    terminal = open_terminal(state.environment)
    await_(lambda: b"not_decided" not in send(state.node("e1")["address"], "GET", "/version"), "etcd has logged its version")
    index = call("maintenance/status", {})["raftIndex"]
    terminal.start()
    terminal.await_text("LEADER")
    browse(terminal)
    choose_prefix(terminal, "job/")
    terminal.await_text(r"job/aa .* aa +waits for the lock\n +job/bb .* bb +holds the lock")
    terminal.press("Enter")
    terminal.await_text("its lease ends in 2h")
    assert call("maintenance/status", {})["raftIndex"] == index
    choose_prefix(terminal, "config")
    terminal.press("Enter")
    change(terminal)
