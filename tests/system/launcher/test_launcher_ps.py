"""`launcher ps`, `status` and `prune`: running clusters, and what is left of others."""

import json
import os
import pty
import signal
import subprocess
import time

from cluster import PATIENCE_S, await_, hive
from launched import LAUNCHER
from processes import is_stopped


def listed(state):
    """The output of ps, by cluster."""
    return {cluster["name"]: cluster for cluster in json.loads(state.order("ps", "--json"))}


def kill(state, launcher, cluster):
    pids = state.pids(cluster)
    launcher.signal(signal.SIGKILL)
    launcher.process.wait()
    await_(lambda: all(not os.path.exists(f"/proc/{pid}") for pid in pids), "the nodes have ended")


def test_ps_and_status_show_running_ended_and_dead_clusters(state):
    for order in (("status", "--json"), ("links", "--json"), ("events", "--json"), ("status", "--wrong", "--json")):
        problem = json.loads(state.order(*order, status=2 if "--wrong" in order else 3).splitlines()[0])
        assert problem["detail"] and problem["exit_status"] == (2 if "--wrong" in order else 3)
    assert "no clusters" in state.order("ps") and json.loads(state.order("ps", "--json")) == []
    first = state.cluster(3, 2)
    state.cluster(1, 0, "--name", "kept").end()
    killed = state.cluster(3, 1, "--name", "lab")
    for order in (("pause", "d1", "--cluster", "hive-a"), ("kill", "d2", "--cluster", "hive-a"),
                  ("kill", "q1", "--cluster", "lab"), ("stop", "d1", "--cluster", "lab"),
                  ("pause", "q2", "--cluster", "lab")):  # fmt: skip
        state.order(*order)
    kill(state, killed, "lab")

    clusters = listed(state)
    assert list(clusters) == ["hive-a", "kept", "lab"]
    running = clusters["hive-a"]
    assert (running["state"], running["keep"], running["launcher_pid"]) == ("running", False, first.process.pid)
    assert running["queens"] == {"up": 3, "total": 3} and running["drones"] == {"up": 0, "total": 2}
    assert running["leader_name"] in ("q1", "q2", "q3") and running["term"] >= 1
    assert running["leader"] == state.node(running["leader_name"])["address"]
    assert json.loads(hive("status", "--json", "--cluster", "hive-a", environment=state.environment).stdout)["leader_name"] == running["leader_name"]
    ledger = state.ledger()
    assert (ledger["leader"], ledger["leader_name"]) == (running["leader"], running["leader_name"])
    assert running["directory"] == state.path("hive-a") and running["created_at_ms"] <= time.time() * 1000
    assert (clusters["kept"]["state"], clusters["lab"]["state"]) == ("ended", "dead")
    assert "leader" not in clusters["lab"] and clusters["lab"]["queens"] == {"up": 0, "total": 3}

    lines = [line.split() for line in state.order("ps").splitlines()]
    assert lines[0] == ["CLUSTER", "STATE", "QUEENS", "DRONES", "LEADER", "TERM", "AGE", "DIRECTORY"]
    assert lines[1][:6] == ["hive-a", "running", "3/3", "0/2", running["leader_name"], str(running["term"])]
    assert lines[2][:6] == ["kept", "ended", "0/1", "0/0", "-", "-"]
    assert lines[3][-1] == state.path("lab")

    nodes = {node["name"]: node for node in json.loads(state.order("status", "--cluster", "lab", "--json", status=3))["nodes"]}
    assert (nodes["q1"]["exit_code"], nodes["q1"]["signal"]) == (None, signal.SIGKILL)
    assert (nodes["d1"]["exit_code"], nodes["d1"]["signal"]) == (0, None) and nodes["d1"]["exit_status"] == 0
    text = state.order("status", "--cluster", "lab", status=3)
    assert "is dead" in text and str(killed.process.pid) in text
    assert [line.split()[2] for line in text.splitlines()[2:]] == ["killed", "paused", "running", "stopped"]

    os.kill(state.pids()[0], signal.SIGSTOP)
    await_(lambda: is_stopped(state.pids()[0]), "q1 has stopped")
    begin = time.monotonic()
    assert listed(state)["hive-a"]["queens"] == {"up": 2, "total": 3}
    assert time.monotonic() - begin < PATIENCE_S / 2, "a paused queen does not block it"


def test_prune_removes_unnamed_dead_clusters(state):
    state.cluster(1)
    state.cluster(1, 0, "--name", "lab").end()
    state.cluster(1, 0, "--name", "work")
    kill(state, state.cluster(1), "hive-b")
    assert state.order("prune").splitlines() == [f"removed hive-b ({state.path('hive-b')})"]
    assert "nothing to remove; with --all, also named clusters" in state.order("prune")
    assert "cluster work is running: end it first" in state.order("prune", "work", "--yes", status=6)
    assert "removed lab" in state.order("prune", "--all", "--yes")
    assert {name: cluster["queens"]["up"] for name, cluster in listed(state).items()} == {"hive-a": 1, "work": 1}


def test_prune_asks_before_it_removes_named_clusters(state):
    state.cluster(1, 0, "--name", "lab").end()
    os.makedirs(state.path("broken"))
    with open(state.path("broken", "cluster.json"), "w", encoding="utf-8") as ledger:
        ledger.write("{")
    output = state.run("ps", "--json")
    assert json.loads(output.stdout)[0] == {"name": "broken", "state": "damaged"} and "damaged" in output.stderr
    assert "nothing to remove" in state.order("prune")
    assert "use --yes" in state.order("prune", "--all", status=2) and "use --yes" in state.order("prune", "lab", status=2)
    assert "no cluster named 'other'" in state.order("prune", "other", "--yes", status=5)
    assert "removed broken" in state.order("prune", "broken", "--yes")
    for answer, status, clusters in ((b"n\n", 1, ["lab"]), (b"\n", 1, ["lab"]), (b"y\n", 0, [])):
        screen, terminal = pty.openpty()
        os.write(screen, answer)
        result = subprocess.run([LAUNCHER, "prune", "lab"], env=state.environment, stdin=terminal, capture_output=True,
                                text=True, timeout=PATIENCE_S, check=False)  # fmt: skip
        os.close(terminal)
        os.close(screen)
        assert "Permanently delete it? [y/N]" in result.stdout and state.path("lab") in result.stdout
        assert (result.returncode, state.clusters()) == (status, clusters), result


def test_control_characters_of_a_cluster_file_are_escaped(state):
    state.cluster(1, 0, "--name", "lab").end()
    with open(state.path("lab", "cluster.json"), encoding="utf-8") as file:
        content = json.load(file)
    for field in "name", "address", "state":
        with open(state.path("lab", "cluster.json"), "w", encoding="utf-8") as file:
            json.dump(content | {"nodes": [content["nodes"][0] | {field: "\x1b[2J"}]}, file)
        for verb in ("ps",), ("status", "--cluster", "lab"):
            output = state.run(*verb)
            assert "\x1b" not in output.stdout + output.stderr, (field, verb)
