"""`launcher --restore`: a cluster from a backup."""

import pytest
from cluster import await_, hive


def run(state, *words):
    result = hive(*words, environment=state.environment)
    assert result.returncode == 0, result
    return result.stdout.decode()


@pytest.fixture
def backup(state, tmp_path):
    """With a key, and a program that has not run yet."""
    original = state.cluster(1)
    run(state, "put", "a", "1")
    run(state, "run", "--", "touch", str(tmp_path / "ran"))
    run(state, "snapshot", "save", str(tmp_path / "backup"))
    assert original.end() == 0
    return tmp_path / "backup"


def test_all_queens_get_the_data_and_tasks_are_held(state, backup):
    launcher = state.cluster(3, 1, "--restore", str(backup))
    assert "hive tasks release --all" in launcher.text
    backup.unlink()
    state.order("kill", "q1")
    assert run(state, "get", "a") == "1"
    state.order("restart", "q1")
    assert not backup.with_name("ran").exists()
    run(state, "tasks", "release", "--all")
    await_(backup.with_name("ran").exists, "the program has run")
    assert launcher.end() == 0


def test_a_named_cluster_is_restored_only_once(state, backup):
    launcher = state.cluster(1, 0, "--name", "lab", "--restore", str(backup))
    run(state, "put", "a", "2")
    assert launcher.end() == 0
    assert "replaces no data" in state.refused("--name", "lab", "--restore", str(backup), status=6)
    state.start("--name", "lab").await_ready()
    assert run(state, "get", "a") == "2"


def test_a_damaged_backup_leaves_no_cluster(state, backup):
    backup.write_bytes(backup.read_bytes()[:-9])
    launcher = state.start("--name", "lab", "--queens", "3", "--drones", "0", "--restore", str(backup))
    assert launcher.await_end() == 1 and "cannot restore" in launcher.text and str(backup) in launcher.text
    assert state.clusters() == []
