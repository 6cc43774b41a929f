"""Requests for one node: kill, stop, pause, resume and restart, as verbs and over the control socket."""

import json
import os
import re
import shutil
import signal
import sys
import threading

from bad_disk import bad_disk
from cluster import PATIENCE_S, await_
from launched import LAUNCHER, STUBBORN, control
from processes import is_alive, is_stopped


def test_a_node_that_dies_is_reported_with_the_end_of_its_log_and_stays_down(state):
    launcher = state.cluster(3)
    before = state.node("q2")
    os.kill(before["pid"], signal.SIGABRT)
    launcher.await_text(rf"q2 +died \(pid {before['pid']}, SIGABRT.*\); the end of .*/logs/q2\.log:\n    \S")
    dead = await_(lambda: (node := state.node("q2"))["signal"] and node, "the cluster file has its exit status")
    assert (dead["state"], dead["pid"], dead["signal"]) == ("dead", 0, signal.SIGABRT)
    with open(f"/proc/{launcher.process.pid}/task/{launcher.process.pid}/children", encoding="utf-8") as children:
        assert sorted(children.read().split()) == sorted(map(str, state.pids())), "there are no zombies"
    assert "q2 is running" in state.order("restart", "q2")
    after = state.node("q2")
    assert (after["state"], after["address"], after["starts"]) == ("running", before["address"], 2)
    launcher.await_text(r"q2 +ready after \d+ ms")


def test_kill_stop_pause_resume_and_restart(state):
    state.cluster(3, 1)
    pid = state.node("q1")["pid"]
    for verb, said, is_paused in (("pause", f"q1 is paused (pid {pid})", True), ("resume", f"q1 is running (pid {pid})", False)):
        assert said in state.order(verb, "q1")
        assert is_stopped(pid) == is_paused and state.node("q1")["state"] == ("paused" if is_paused else "running")
        assert said.split(" (")[0] in state.order(verb, "q1", status=6)

    state.order("pause", "q1")  # a paused node ends cleanly, too
    for verb, word, end in (("stop", "stopped", (0, None)), ("kill", "killed", (None, signal.SIGKILL))):
        assert f"q1 is {word}" in state.order(verb, "q1")
        node = state.node("q1")
        assert not is_alive(pid) and (node["state"], node["exit_code"], node["signal"]) == ("stopped", *end)
        assert f"q1 is {word}" in state.order(verb, "q1", status=6)
        assert "q1 is running" in state.order("restart", "q1")
        pid = state.node("q1")["pid"]

    state.order("kill", "q1", "q2")
    assert [state.node(name)["state"] for name in ("q1", "q2", "q3")] == ["stopped", "stopped", "running"]
    said = state.order("restart", "q1", "q9", "q2", status=8)  # a mistake does not keep the others down
    assert all(text in said for text in ("q1 is running", "no node 'q9'", "q2 is running")), said
    assert "no node 'q9'" in state.order("kill", "q9", status=5)
    assert "did you mean 'kill'" in state.order("kil", "q1", status=2)
    assert "NODE" in state.order("kill", status=2)

    state.order("pause", "q1,q2")
    assert state.order("resume", "all").count("is running") == 2  # the others need nothing
    assert "all: nothing to do" in state.order("resume", "all")
    assert state.order("kill", "q1", "queens").count("is killed") == 3 and state.node("d1")["state"] == "running"
    assert state.order("restart", "all").count("is running") == 4
    assert "several nodes" in state.order("wipe", "all", status=5)


def test_one_request_signals_several_nodes(state):
    state.cluster(3)
    state.order("kill", "q2")
    status, answer = control(state, "POST", "/nodes/q1,q2,q3/kill")
    assert status == 200 and [(node["name"], node["pid"]) for node in answer["nodes"]] == [("q1", 0), ("q3", 0)]


def test_the_exit_status_says_if_only_some_nodes_were_changed(state):
    state.cluster(1, 2)
    state.order("kill", "d1")
    assert [state.start("kill", "d1", "d2").await_end() for _ in range(2)] == [8, 6]


def test_a_node_that_is_added_during_a_partition_is_said_to_reach_both_sides(state):
    state.cluster(3)
    state.order("partition", "follower")
    added = state.start("add", "drone")
    assert added.await_end() == 0 and "do not apply to new nodes" in added.text


def test_a_drone_whose_data_directory_was_removed_can_be_restarted(state):
    state.cluster(1, 1)
    shutil.rmtree(state.path("hive-a/data/d1"))
    assert "d1 is running" in state.order("restart", "d1")


def test_a_state_that_could_not_be_saved_is_saved_later(state):
    launcher = state.cluster(1, 1)
    path = state.path("hive-a", "cluster.json")
    os.rename(path, path + ".saved")
    os.mkdir(path)
    with open(path + ".saved", encoding="utf-8") as file:
        d1 = json.load(file)["nodes"][1]
    os.kill(d1["pid"], signal.SIGKILL)
    launcher.await_text("cluster.json is a directory")
    os.rmdir(path)
    await_(lambda: os.path.exists(path) and state.node("d1")["state"] == "dead", "the file has the change")


def test_status_warns_that_a_full_disk_can_make_it_out_of_date(state, tmp_path):
    state.cluster(1)
    assert state.run("status").stderr == ""
    state.environment.update(bad_disk(tmp_path, free_mb=0))
    assert "may be out of date" in state.run("status").stderr


def test_directories_that_were_moved_to_another_disk_can_be_wiped_and_pruned(state, tmp_path):
    def move(path, name):
        shutil.move(path, tmp_path / name)
        os.symlink(tmp_path / name, path)

    assert state.cluster(3, 0, "--name", "lab").end() == 0
    move(state.path("lab", "data", "q1"), "q1")
    move(state.path("lab"), "lab")
    (tmp_path / "q1" / "old").touch()
    launcher = state.start("--name", "lab").await_ready()
    state.order("wipe", "q1")
    assert os.path.islink(state.path("lab", "data", "q1")) and not (tmp_path / "q1" / "old").exists()
    assert launcher.end() == 0
    shutil.copytree(state.path("lab"), state.path("copy"), symlinks=True)
    for name in ("lab", "copy"):  # each would change the log of the other
        assert f"{tmp_path / 'q1'} is also the data directory of" in state.refused("--name", name)
    state.order("prune", "copy", "--yes")
    assert os.listdir(tmp_path / "q1")
    assert f"remains in {tmp_path / 'q1'}\n" in state.order("prune", "lab", "--yes")
    assert state.clusters() == [] and os.listdir(tmp_path / "lab" / "data" / "q2")


def test_a_second_link_to_a_cluster_neither_starts_nor_removes_it(state, tmp_path):
    assert state.cluster(1, 0, "--name", "lab").end() == 0
    shutil.move(state.path("lab"), tmp_path / "disk")
    for name in ("lab", "copy"):  # as after 'cp -a'
        os.symlink(tmp_path / "disk", state.path(name))
    assert "is also the data directory of" in state.refused("--name", "copy")
    assert "remains in" in state.order("prune", "copy", "--yes")
    assert state.clusters() == ["lab"] and os.listdir(state.path("lab", "data", "q1"))


def test_a_node_inherits_nothing_of_its_launcher(state):
    script = state.script(
        f"""#!{sys.executable}
import json, os
fds = {{fd: os.readlink(f"/proc/self/fd/{{fd}}") for fd in range(256) if os.path.exists(f"/proc/self/fd/{{fd}}")}}
print(json.dumps([os.getpid(), os.getpgrp(), fds, open("/proc/self/status").read()]))
raise SystemExit(3)
"""
    )
    ignoring = state.script(f"#!/bin/sh\ntrap '' USR2\nexec {LAUNCHER} \"$@\"\n")  # the launcher inherits that
    launcher = state.start("--queens", "1", "--drones", "0", "--hive", script, program=ignoring)
    launcher.await_text(r"q1 +died \(pid \d+, exit status 3\)")
    log = state.path("hive-a", "logs", "q1.log")
    with open(log, encoding="utf-8") as file:
        pid, group, descriptors, status = json.load(file)
    assert pid == group
    assert descriptors == {"0": "/dev/null", "1": log, "2": log}
    # SIGHUP waits until the node can handle it.
    assert int(re.search(r"SigBlk:\s+(\w+)", status)[1], 16) & ~(1 << signal.SIGHUP - 1) == 0
    assert not int(re.search(r"SigIgn:\s+(\w+)", status)[1], 16) & 1 << signal.SIGUSR2 - 1


def test_a_request_can_be_for_one_process_only(state):
    state.cluster(1, 1)
    status, ledger = control(state, "GET", "/cluster")
    with open(state.path("hive-a", "cluster.json"), encoding="utf-8") as file:
        assert status == 200 and ledger == json.load(file)
    node = next(node for node in ledger["nodes"] if node["name"] == "d1")
    process = {"pid": node["pid"], "started_at": node["started_at"]}
    for method, path, body, expected in (
        ("POST", "/nodes/d1/kill", process | {"pid": node["pid"] + 1}, 409),
        ("POST", "/nodes/d1/kill", process | {"started_at": node["started_at"] + 1}, 409),
        ("POST", "/nodes/d1/kill", {"pid": "x"}, 400),
        ("POST", "/nodes/d1/explode", None, 404),
        ("GET", "/nodes/d1/kill", None, 405),
    ):
        status, problem = control(state, method, path, body)
        assert status == problem["status"] == expected
    assert is_alive(node["pid"])
    status, answer = control(state, "POST", "/nodes/d1/kill", process)
    assert status == 200 and answer["result"] == "OK" and answer["node"]["state"] == "stopped"
    assert not is_alive(node["pid"])


def test_a_kill_replaces_a_slow_restart(state):
    launcher = state.start("--queens", "1", "--drones", "0", "--hive", state.script(STUBBORN))
    state.await_stubborn("q1")
    answers = []
    restart = threading.Thread(target=lambda: answers.append(control(state, "POST", "/nodes/q1/restart")))
    restart.start()
    await_(lambda: "being ended" in control(state, "POST", "/nodes/q1/resume")[1]["detail"], "the restart has begun")
    assert control(state, "POST", "/nodes/q1/pause")[0] == 409
    assert control(state, "POST", "/nodes/q1/kill")[0] == 200
    restart.join(PATIENCE_S)
    assert answers[0][0] == 409, answers
    assert launcher.process.poll() is None
