"""Real queens whose syncs are slow or hang. The simulator has the general rules, but neither connections nor the disk's thread."""

import pathlib
import re
import subprocess
import time

import pytest
from bad_disk import bad_disk, set_sync_time
from cluster import await_

HANGS_MS = 3_600_000


@pytest.fixture
def cluster(start_cluster, tmp_path):
    cluster = start_cluster(queen_options=["--election-timeout", "600-3000ms"])
    for queen in cluster.queens:
        (tmp_path / queen.name).mkdir()
        queen.environment = {**queen.environment, **bad_disk(tmp_path / queen.name)}
        queen.restart()
    yield cluster.await_ready()
    for queen in cluster.queens:
        delay_syncs(queen, 0)


def delay_syncs(queen, sync_ms):
    set_sync_time(pathlib.Path(queen.environment["SYNC_MS"]).parent, sync_ms)


def received_bytes(queen):
    """Returns what the kernel has counted on the open connections to the queen."""
    sockets = subprocess.check_output(["ss", "--tcp", "--info", "--numeric", "src", queen.address], text=True)
    return sum(map(int, re.findall(r"bytes_received:(\d+)", sockets)))


@pytest.mark.needs("ss")
@pytest.mark.parametrize("sync_ms", [3000, HANGS_MS])
def test_a_follower_with_a_slow_disk_gets_each_entry_once(cluster, sync_ms):
    leader, slow = cluster.await_leader(), cluster.followers()[0]
    delay_syncs(slow, sync_ms)
    for number in range(5):
        cluster.put(f"key-{number}", bytes(200_000))
    await_(lambda: "peer refuses messages" in leader.log_text(), "a reply has waited too long for the disk")
    time.sleep(3)  # the time in which copies would arrive
    delay_syncs(slow, 0)
    cluster.await_caught_up(slow)
    assert 1_000_000 < received_bytes(slow) < 2_000_000


def test_a_follower_whose_disk_hangs_still_applies_new_entries(cluster):
    leader, hung = cluster.await_leader(), cluster.followers()[0]
    cluster.await_caught_up(hung)
    delay_syncs(hung, HANGS_MS)
    for number in range(50):
        cluster.put("a", b"%d" % number, via=leader)
    await_(lambda: hung.call("GET", "/kv/a?consistency=stale").body == b"49", "the follower has the last value")


def test_a_majority_commits_although_it_needs_a_follower_that_refuses_each_append(cluster):
    leader, (slow, other) = cluster.await_leader(), cluster.followers()
    other.kill()
    delay_syncs(slow, 2500)
    for value in b"1", b"2":
        leader.call("PUT", "/kv/a", value)  # the request can time out before the commit
        await_(lambda: leader.call("GET", "/kv/a").body == value, "the write is committed")


def test_slow_syncs_depose_no_leader(cluster):
    leader = cluster.await_leader()
    term = leader.health()["term"]
    for queen in cluster.queens:
        delay_syncs(queen, 850)  # two such syncs take longer than a leader waits for its disk
    for number in range(6):
        began = time.monotonic()
        assert leader.call("PUT", f"/kv/key-{number}", b"1").status == 201
        assert time.monotonic() - began >= 0.85
    assert leader.is_leading() and leader.health()["term"] == term


def test_a_leader_whose_disk_hangs_steps_down(cluster):
    leader = cluster.await_leader()
    delay_syncs(leader, HANGS_MS)
    cluster.put("a", b"1")
    cluster.await_leader(other_than=leader)
    assert "disk stalled" in leader.log_text()
