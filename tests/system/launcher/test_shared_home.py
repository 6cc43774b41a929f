"""A state directory that several machines share, without locks between them."""

import json
import pathlib

import pytest


def start_as(state, cluster, *options, **machine):
    """What a cluster looks like on another machine: no process, and no lock."""
    launcher = state.cluster(1, 0, *options)
    launcher.process.kill()
    launcher.await_end()
    record = pathlib.Path(state.path(cluster, "machine.json"))
    record.write_text(json.dumps({**json.loads(record.read_text()), **machine}))
    return record


ELSEWHERE = {"name": "far-away", "boot_id": "another"}


def test_a_cluster_of_another_machine_is_not_removed(state):
    start_as(state, "hive-a", **ELSEWHERE)
    assert state.cluster(1).end() == 0
    assert "nothing to remove" in state.order("prune", "--all", "--yes")
    assert "machine far-away" in state.order("prune", "hive-a", status=6)
    assert "machine far-away" in state.order("status", status=3)
    assert [row["state"] for row in json.loads(state.order("ps", "--json"))] == ["remote"]


def test_a_named_one_is_not_started_twice(state):
    record = start_as(state, "lab", "--name", "lab", **ELSEWHERE)
    assert f"delete {record}" in state.refused("--name", "lab", status=6)
    record.unlink()
    assert state.start("--name", "lab").await_ready().end() == 0
    assert not record.exists(), "any machine may start it now"


@pytest.mark.parametrize("changed", ELSEWHERE)
def test_a_reboot_or_a_new_name_does_not_make_another_machine(state, changed):
    start_as(state, "hive-a", **{changed: ELSEWHERE[changed]})
    assert "removed hive-a" in state.order("prune")
