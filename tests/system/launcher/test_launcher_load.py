"""The launcher's own traffic, in its status and in hivetop."""

import contextlib
import json
import sys

import pytest
from cluster import HIVE, ROOT, await_
from replicas import Replicas
from terminal import HIVETOP, Terminal


def figures(state):
    return json.loads(state.order("status", "--json"))["load"]


def await_writes(state, count):
    wanted = figures(state)["acknowledged"] + count
    await_(lambda: figures(state)["acknowledged"] >= wanted, f"{count} more writes")


def top(state, *options):
    return state.run("--once", *options, program=HIVETOP).stdout


def test_load_continues_through_faults_and_is_recorded(state, tmp_path):
    state.cluster(3, 0, "--load", "200")
    await_writes(state, 110)
    assert "\nload: " in state.order("status")
    listing = ("get", "--prefix", "launcher-load/", "--keys-only")
    await_(lambda: len(state.run(*listing, program=HIVE).stdout.splitlines()) == 100, "all keys")

    for fault, remedy in (("pause leader", "resume all"), ("cut leader queens", "heal")):
        before = figures(state)["failovers"]
        state.order(*fault.split())
        await_(lambda: figures(state)["failovers"] > before, "a write at the new leader")
        await_writes(state, 10)
        state.order(*remedy.split())

    recording = str(tmp_path / "recording")
    live = json.loads(top(state, "--json", "--record", recording))["load"]
    assert live["rate"] == 200 and live["failovers"] >= 2
    assert json.loads(top(state, "--json", "--replay", recording))["load"] == live
    assert "failover gap" in top(state, "--replay", recording)

    assert "off, light, heavy" in state.order("load", "much", status=2)
    state.order("load", "off")
    assert figures(state) is None and "CLIENT" not in top(state)


def test_a_key_changes_the_load(state):
    state.cluster(1)
    with contextlib.closing(Terminal(state.environment)) as terminal:
        terminal.start()
        terminal.await_text("LEADER")
        terminal.press("O")
        terminal.await_text("CLIENT")
        assert figures(state)["rate"] == 20
        terminal.press("O")
        await_(lambda: figures(state)["rate"] == 1000, "it is heavy")


@pytest.mark.parametrize("protocol", ["udp", "maelstrom"])
def test_replicas_get_load(state, protocol):
    Replicas(state, f"{sys.executable} {ROOT}/tests/lib/raft_replica.py", "--protocol", protocol, "--load", "light")
    await_writes(state, 5)
    assert "launcher check" in state.order("chaos", status=2)
