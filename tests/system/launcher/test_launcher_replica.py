"""`launcher --replica`: a user's program as a cluster, and in hivetop."""

import json
import os
import pathlib
import re
import signal
import sys

import pytest
from cluster import ROOT, await_
from processes import is_alive, is_stopped
from replicas import Replicas
from terminal import Terminal, run_hivetop

RAFT = f"{sys.executable} {ROOT}/tests/lib/raft_replica.py"

# Runs the value of a put, and prints all other messages.
PUPPET = """
import json, os, socket, sys
port, me = int(sys.argv[1]), sys.argv[2]
net = socket.socket(type=socket.SOCK_DGRAM)
net.connect(("127.0.0.1", port))
def send(dst, type, **fields):
    net.send(json.dumps(dict(src=me, dst=dst, leader="0001", type=type, **fields)).encode())
print("pid", os.getpid())
send("FFFF", "hello")
send("FFFF", "hive_status")
while True:
    message = json.loads(net.recv(65535))
    if message["type"] == "put":
        send(message["src"], "ok", MID=message["MID"])
        send(message["src"], "fail", MID=message["MID"])
        exec(message["value"])
    else:
        print("got", message["type"])
"""


def puppets(state, directory, *options, count=3):
    """They are behind a script that uses a relative path, does not exec, and starts a daemon."""
    (directory / "puppet.py").write_text(PUPPET)
    state.script(f'#!/bin/sh\n(setsid sleep 1000 & echo pid $!)\n{sys.executable} -S puppet.py "$@"\n', directory / "my raft")
    return Replicas(state, "./my raft", "--replica-dir", str(directory), *options, count=count)


def do(cluster, name, code):
    assert cluster.request(name, "/kv/code", code)[0] in (200, 504)


def pids(cluster, name):
    await_(lambda: cluster.log(name).count("pid") == 2, "both processes run")
    return [int(pid) for pid in re.findall(r"pid (\d+)", cluster.log(name))]


@pytest.mark.parametrize("protocol", ["udp", "maelstrom"])
def test_a_write_survives_the_leader(state, protocol):
    cluster = Replicas(state, f"{RAFT} --keep", "--protocol", protocol)
    assert cluster.call("1") is None
    cluster.call("1", "5")
    old = cluster.leader()
    state.order("kill", old)
    assert cluster.call("1", without=old) == "5"
    assert cluster.health(cluster.leader(without=old))["term"] > 1
    state.order("restart", old)
    await_(lambda: cluster.health(old)["leader"], "it follows")
    assert "members are fixed" in state.run("remove", old).stderr


def test_the_leader_is_found_if_messages_have_no_names(state):
    cluster = Replicas(state, f"{RAFT} --style=forward,scramble", "--protocol", "maelstrom", "--first-id", "0")
    assert [cluster.health(name)["id"] for name in cluster.names] == ["n1", "n2", "n0"]
    old = cluster.leader()
    cluster.await_log(old, "leads in term")
    state.order("kill", old)
    cluster.await_log(cluster.leader(without=old), "leads in term")
    await_(lambda: f"leader {cluster.leader(without=old)}" in str(run_hivetop("--once", environment=state.environment).stdout), "it is shown")


def test_messages_are_relayed_with_faults(state, tmp_path):
    cluster = puppets(state, tmp_path)
    do(cluster, "r1", "send('FFFF', 'hello'); net.send(b'{oops'); send('0009', 'x'); send('FFFF', 'all'); send(me, 'own')")
    for name, text in ("r1", "got own"), ("r2", "got all"), ("r3", "got all"):
        cluster.await_log(name, text)
    assert "hello" not in cluster.log("r2") and "got all" not in cluster.log("r1")
    assert "not a JSON object: {oops" in cluster.log("r1") and '"dst" must be' in cluster.log("r1")
    for fault, fate in ("cut r1 r2", "cut"), ("lose r1 r2 100%", "lost"), ("delay r1 r2 60s", "60000 ms"):
        state.order(*fault.split())
        do(cluster, "r1", "send('0002', 'faulty')")
        cluster.await_log("r1", f"r1>r2 ({fate}) faulty", "messages")
        state.order("heal")
    state.order("delay", "r1", "r2", "20ms")
    do(cluster, "r1", "send('0002', 'large', text='x' * 65000)")
    cluster.await_log("r2", "got large")
    assert "faulty" not in cluster.log("r2")

    for name in "r1", "r2":
        do(cluster, name, "send('FFFF', 'hive_status', role='leader', term=4)")
        await_(lambda name=name: cluster.health(name)["term"] == 4, "its status is known")
    frame = run_hivetop("--once", environment=state.environment)
    assert frame.returncode == 0 and re.search("hint: r. and r. have both led term 4", str(frame.stdout))


def test_only_the_socket_of_the_replica_is_heard(state, tmp_path):
    cluster = puppets(state, tmp_path, count=1)
    do(cluster, "r1", "own, net = net, socket.socket(type=socket.SOCK_DGRAM); net.connect(own.getpeername())\n"
                      "send(me, 'foreign'); net = own; send(me, 'own')")  # fmt: skip
    cluster.await_log("r1", "not from the socket")
    cluster.await_log("r1", "got own")
    assert "foreign" not in cluster.log("r1")


def test_existing_files_are_not_shared_and_edits_arrive_with_a_restart(state, tmp_path):
    (tmp_path / "data").mkdir()
    for name in "vote", "data/log", "data/code":
        (tmp_path / name).write_text("old")
    (tmp_path / "large").write_bytes(bytes(5 << 20))
    cluster = puppets(state, tmp_path, count=2)
    do(cluster, "r1", "for name in 'vote', 'data/log', 'data/new': open(name, 'a').write('+r1')\nprint('written')")
    cluster.await_log("r1", "written")
    (tmp_path / "data/code").write_text("edited")
    state.order("restart", "r1")
    await_(lambda: cluster.log("r1").count("pid") == 4, "it runs again")
    first, second = (pathlib.Path(state.path("hive-a", "data", name)) for name in cluster.names)
    assert [(first / name).read_text() for name in ("vote", "data/log", "data/code")] == ["old+r1", "old+r1", "edited"]
    for other in second, tmp_path:
        assert (other / "vote").read_text() == (other / "data/log").read_text() == "old" and not (other / "data/new").exists()
    assert (first / "large").is_symlink()


def test_floods_are_bounded_and_a_crash_shows_its_output(state, tmp_path):
    cluster = puppets(state, tmp_path, count=1)
    do(cluster, "r1", "for _ in range(9000): send(me, 'storm', text='x' * 999); print('y' * 999)\n"
                      "print('z' * 9000000); open('mine', 'w').close(); 1 / 0")  # fmt: skip
    cluster.launcher.await_text(r"(?s)exit status 1.*ZeroDivisionError")
    sizes = [file.stat().st_size for file in pathlib.Path(state.path("hive-a", "logs")).glob("r1.*")]
    assert len(sizes) <= 4 and max(sizes) <= 2 << 20
    assert os.path.exists(state.path("hive-a", "data", "r1", "mine")) and not (tmp_path / "mine").exists()


def test_signals_reach_all_processes_and_none_is_left(state, tmp_path):
    cluster = puppets(state, tmp_path, "--name", "lab")
    first, second, third = (pids(cluster, name) for name in cluster.names)
    state.order("pause", "r1")
    await_(lambda: all(map(is_stopped, first)), "they are paused")
    state.order("resume", "r1")
    await_(lambda: not any(map(is_stopped, first)), "they run")
    state.order("pause", "r1", "r3")
    state.order("kill", "r1")
    state.order("stop", "r2")
    assert not any(map(is_alive, first + second))
    cluster.launcher.signal(signal.SIGKILL)
    await_(lambda: not any(map(is_alive, third)) and not state.processes(), "all have ended")
    state.start("--name", "lab").await_text("ready in")
    state.order("wipe", "r1", "--force")
    assert (tmp_path / "puppet.py").exists()


def test_a_cluster_without_a_leader_starts(state):
    program = state.script("""#!/bin/sh\necho '{"body": {"type": "init_ok"}}'; cat >&2\n""")
    cluster = Replicas(state, program, "--protocol", "maelstrom", count=1)
    assert "leader unknown" in cluster.launcher.text
    start = json.loads(cluster.log("r1").split(" ", 1)[1])
    assert start["body"] == {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n1"]}


def test_mistakes_are_explained(state, tmp_path):
    (tmp_path / "my raft").touch()
    assert "cannot run ./absent: No such file" in state.refused("--replica", "./absent -x")
    assert "chmod +x" in state.refused("--replica", f"{tmp_path}/my raft")
    assert "--replica COMMAND" in state.refused("--protocol", "udp", status=2)
    assert "udp or maelstrom" in state.refused("--replica", "true", "--protocol", "tcp", status=2)
    assert "its own options" in state.refused("--replica", "true", "--heartbeat", "5ms", status=2)
    options = state.with_own_ports(("--replica", state.script("#!/bin/sh\r\n"), "--detach", "--queens", "1"))[:-2]
    assert "CR LF" in state.order(*options, status=1)


def test_hivetop_shows_messages_and_output_live_and_in_recordings(state, tmp_path):
    cluster = puppets(state, tmp_path, count=2)
    do(cluster, "r1", "send('0000', 'append', term=7, entries=['honey']); send('0000', 'other'); print('my own line')")
    cluster.await_log("r1", "my own line")
    cluster.await_log("r1", "r1>r2 other", "messages")
    terminal = Terminal(state.environment)

    def look():
        terminal.await_text("leader r1, term 7")
        terminal.press("M")
        terminal.await_text(r'r1>r2 append .*term=7 entries=\["honey"\]')
        terminal.press("f", "other", "Enter")
        await_(lambda: "r1>r2 other" in (text := terminal.text()) and "r1>r2 append" not in text, "the list is filtered")
        terminal.press("l")
        terminal.await_text("my own line")
        await_(lambda: all(word in (tmp_path / "recording").read_text() for word in ("LEADER", "FOLLOWER")), "it is recorded")
        terminal.press("C-c")
        terminal.await_prompt()

    try:
        terminal.start("--record", f"{tmp_path}/recording")
        look()
        cluster.launcher.end()
        terminal.start("--replay", f"{tmp_path}/recording")
        look()
    finally:
        terminal.close()


def test_a_reply_is_listed_after_its_request(state, tmp_path):
    lines = [{"type": "header", "format": "hive-trace", "version": 1, "system": "replica", "start_unix_ms": 9000}]
    for name, text in ("r1", "900Z info reply"), ("r2", "100Z info request"):
        lines.append({"type": "node", "node": name, "role": "queen"})
        lines.append({"type": "log", "file": f"{name}.messages", "text": f"1970-01-01T00:00:01.000{text}\n"})
    (tmp_path / "recording").write_text("".join(json.dumps({**line, "time_ms": 0}) + "\n" for line in lines))
    terminal = Terminal(state.environment)
    try:
        terminal.start("--replay", f"{tmp_path}/recording")
        terminal.await_text("REPLICAS")
        terminal.press("M")
        terminal.await_text("request\n.*reply")
    finally:
        terminal.close()
