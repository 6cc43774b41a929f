"""Snapshots: taken while the queen works, loaded at the start, and sent to queens that are far behind; and the planned
stop of a leader."""

import base64
import contextlib
import glob
import http.client
import os
import re
import time

import pytest

from cluster import PATIENCE_S, SLOWNESS, TOKEN, await_, call, hive

TINY = ["--snapshot-entries", "50"]


def data_of(node):
    return node.arguments[node.arguments.index("--data-dir") + 1]


def log_of(node):
    return node.health()["log"]


def fill(cluster, keys, value_bytes=20, prefix="k"):
    cluster.fill((f"{prefix}{number:05}", b"v" * value_bytes) for number in range(keys))


def contents(queen, cluster):
    return [(e["key"], e.get("value")) for e in cluster.entries(queen=queen)]


def test_a_queen_far_behind_is_sent_a_snapshot(start_cluster):
    cluster = start_cluster(queens=3, queen_options=TINY)
    leader = cluster.await_leader()
    late, other = cluster.followers()
    fill(cluster, 10)
    cluster.await_caught_up(late)
    late.kill()
    fill(cluster, 600)
    last = log_of(late_of := leader)["last"]
    assert last > 600
    await_(lambda: log_of(leader)["first"] > 100, "the leader has let go of what the late one needs")
    late.start()
    cluster.await_caught_up(late)
    assert "snapshot installed" in late.log_text()
    assert log_of(late)["snapshot"] > 100
    cluster.await_caught_up(other)
    assert contents(late, cluster) == contents(other, cluster)
    assert cluster.await_leader() is late_of
    # It is a normal member: it votes, and can lead.
    fill(cluster, 5, prefix="after")
    leader.kill()
    other.kill()
    other.start()
    cluster.await_leader(other_than=leader)
    assert cluster.get("after00004") == b"v" * 20


@pytest.mark.slow
def test_a_large_value_that_is_written_again_and_again_takes_little_room(start_cluster):
    """Version 0.3.0 kept 5,000 entries of the log, however large: 440 MB here."""
    if SLOWNESS > 1:
        pytest.skip("a sanitizer keeps what was freed")
    queen = start_cluster(queens=1).await_leader()
    host, port = queen.address.split(":")
    connection = http.client.HTTPConnection(host, int(port), timeout=PATIENCE_S)
    for number in range(400):
        connection.request("PUT", "/kv/same", body=bytes([number % 256]) * 1_000_000, headers={"Authorization": f"Bearer {TOKEN}"})
        answer = connection.getresponse()
        assert answer.status in (200, 201), answer.read()
        answer.read()
    connection.close()

    def used_mb():
        with open(f"/proc/{queen.process.pid}/status", encoding="ascii") as status:
            memory_kb = int(re.search(r"VmRSS:\s+(\d+)", status.read())[1])
        disk = 0
        for path in glob.glob(data_of(queen) + "/*"):
            with contextlib.suppress(FileNotFoundError):  # a file that is being replaced
                disk += os.stat(path).st_blocks * 512
        return memory_kb // 1000, disk // 1_000_000

    await_(lambda: max(used_mb()) < 300, f"the old values are gone (MB in memory, on disk: {used_mb()})", seconds=10)


def test_a_damaged_snapshot_is_replaced_at_once(start_cluster):
    """Without further writes, version 0.3.0 sent the damaged file repeatedly until the next regular snapshot."""
    cluster = start_cluster(queens=3, queen_options=TINY)
    leader = cluster.await_leader()
    late = cluster.followers()[0]
    late.kill()
    for _ in range(3):  # the same keys, so that the state stays small, and a snapshot is due after every 50 entries
        fill(cluster, 100)

    def has_the_last_one():  # no other one is being written, which would replace the damaged one
        log = log_of(leader)
        return log["first"] > 100 and log["last"] - log["snapshot"] < 50

    await_(has_the_last_one, "the leader has let go of what the late one needs")

    def damage():
        newest = max(glob.glob(os.path.join(data_of(leader), "snapshot-*[0-9]")))
        with open(newest, "r+b") as snapshot:
            snapshot.seek(os.path.getsize(newest) // 2)
            snapshot.write(b"damage")

    damage()
    late.start()
    cluster.await_caught_up(late)
    assert "a new snapshot is being taken" in leader.log_text()
    assert "snapshot installed" in late.log_text()
    # The same for backups.
    assert leader.call("GET", "/snapshot").status == 200
    damage()
    answer = leader.call("GET", "/snapshot")
    assert (answer.status, answer.problem) == (503, "busy")
    assert await_(lambda: leader.call("GET", "/snapshot").status == 200, "there is a good backup")


def test_a_missing_snapshot_is_replaced_for_a_backup(start_cluster):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    fill(cluster, 1)
    assert queen.call("GET", "/snapshot").status == 200
    for path in glob.glob(os.path.join(data_of(queen), "snapshot-*")):
        os.remove(path)
    await_(lambda: queen.call("GET", "/snapshot").status == 200, "there is a backup")
    assert "a new snapshot is being taken" in queen.log_text()


@pytest.mark.parametrize("size", [0, 40])
def test_a_damaged_snapshot_is_reported_at_the_start(start_cluster, size):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    for prefix in "ab":
        fill(cluster, 5, prefix=prefix)
        assert queen.call("GET", "/snapshot").status == 200
    queen.kill()
    newest = max(glob.glob(os.path.join(data_of(queen), "snapshot-*[0-9]")))
    os.truncate(newest, size)
    queen.start()
    cluster.await_leader()
    assert len(cluster.entries()) == 10
    assert queen.log_text().count(f"{newest} is damaged") == 1


def test_a_group_restarts_from_its_snapshots_and_keeps_two(start_cluster):
    cluster = start_cluster(queens=3, queen_options=TINY)
    fill(cluster, 500)
    for queen in cluster.queens:
        await_(lambda q=queen: log_of(q)["snapshot"] > 100, "each queen takes its own")
        await_(lambda q=queen: len(glob.glob(os.path.join(data_of(q), "snapshot-*"))) == 2, "two are kept")
        queen.kill()
    for queen in cluster.queens:
        queen.start()
    leader = cluster.await_leader()
    assert len(cluster.entries()) == 500
    for queen in cluster.queens:
        cluster.await_caught_up(queen)
        recovered = [line for line in queen.log_text().splitlines() if "log recovered" in line][-1]
        assert int(recovered.split("snapshot=")[1].split()[0]) > 100
        assert contents(queen, cluster) == contents(leader, cluster)


def incoming_bytes(node):
    sizes = []
    for path in glob.glob(os.path.join(data_of(node), "*incoming*")):
        try:
            sizes.append(os.path.getsize(path))
        except FileNotFoundError:
            pass
    return max(sizes, default=0)


def test_a_broken_snapshot_transfer_is_continued_and_delays_no_writes(start_cluster):
    cluster = start_cluster(queens=3, queen_options=[*TINY, "--enable-faults"])
    leader = cluster.await_leader()
    term = leader.health()["term"]
    late = cluster.followers()[0]
    late.kill()
    fill(cluster, 120, value_bytes=300_000)
    assert leader.call("GET", "/snapshot").status == 200  # so that no newer snapshot replaces the one that is sent
    await_(lambda: log_of(leader)["first"] > 20, "a snapshot stands for what the late one lacks")
    slow_link = {"to": late.address, "delay_ms": 150}  # at full speed, the transfer can end between two looks
    assert leader.call("PUT", "/faults", {"rules": [slow_link]}).status == 200
    late.start()
    await_(lambda: incoming_bytes(late) > 5_000_000 or "snapshot installed" in late.log_text(), "the stream is on its way")
    assert cluster.put("meanwhile", b"1", via=leader).status == 201
    late.kill()
    before = incoming_bytes(late)
    assert before > 5_000_000
    late.start()
    seen = []

    def has_grown():
        seen.append(incoming_bytes(late))
        return seen[-1] > before

    await_(has_grown, "the transfer goes on")
    assert leader.call("PUT", "/faults", {"rules": []}).status == 200
    await_(lambda: "snapshot installed" in late.log_text(), "the snapshot is installed")
    assert min(size for size in seen if size) >= before - 2 * 1024 * 1024, "it began anew"
    cluster.await_caught_up(late)
    assert late.call("GET", "/kv/meanwhile?consistency=stale").body == b"1"
    assert leader.health()["term"] == term, "heartbeats waited behind the snapshot"


def test_a_snapshot_that_cannot_be_written_is_reported_once(start_cluster):
    cluster = start_cluster(queens=1, queen_options=TINY)
    queen = cluster.await_leader()
    obstacle = os.path.join(data_of(queen), "snapshot.tmp")
    os.mkdir(obstacle)
    fill(cluster, 200)
    text = await_(lambda: queen.log_text() if "cannot write a snapshot" in queen.log_text() else None, "it is said")
    time.sleep(1.5 * SLOWNESS)  # so that there is another attempt
    fill(cluster, 60)
    assert queen.log_text().count("cannot write a snapshot") == text.count("cannot write a snapshot") == 1
    assert log_of(queen)["snapshot"] == 0 and log_of(queen)["first"] == 1
    assert "cannot write a snapshot: " in queen.health()["reason"]
    os.rmdir(obstacle)

    def has_one():
        fill(cluster, 1)
        return log_of(queen)["snapshot"] > 0

    await_(has_one, "the next one is taken", seconds=60)
    assert "can be written again" in queen.log_text()
    assert queen.health()["reason"] is None


def piece(queen, data=b"", **changes):
    body = {
        "term": 10_000,
        "receiver_id": int(queen.health()["id"]),
        "leader_id": 77,
        "leader": "127.0.0.1:1",
        "last_included_index": 100_000,
        "last_included_term": 3,
        "file_bytes": 1000,
        "offset": 0,
        "data": base64.b64encode(data).decode(),
    }
    return queen.call("POST", "/install_snapshot", body | changes)


def test_invalid_snapshot_pieces_are_refused(start_cluster):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    cluster.put("a", b"1")
    assert piece(queen, receiver_id=1).status == 400
    assert piece(queen, data=b"x" * 10, offset=995).status == 400
    assert queen.call("POST", "/install_snapshot", b"{").status == 400
    assert call(queen.address, "POST", "/install_snapshot", {}, token=None).status == 401
    # An old one needs no file at all.
    answer = piece(queen, last_included_index=1)
    assert answer.status == 200 and answer.json()["match_index"] >= 1
    # Pieces must arrive in order. The answer says which is next.
    answer = piece(queen, data=b"x" * 10, offset=500)
    assert answer.status == 200 and answer.json() == {"term": 10_000, "next_offset": 0, "match_index": 0}
    assert piece(queen, data=b"x" * 600).json()["next_offset"] == 600
    assert piece(queen, data=b"x" * 600).json()["next_offset"] == 600
    assert piece(queen, data=b"x" * 400, offset=600).status == 503
    assert "cannot install the leader's snapshot" in queen.log_text()
    assert cluster.get("a") == b"1"
    queen.restart()
    assert cluster.get("a") == b"1"


def test_the_last_queen_of_a_group_stops_at_once(start_cluster):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    assert queen.terminate() == 0
    assert "handed over" not in queen.log_text()


def test_a_queen_without_a_majority_reports_why_it_is_not_ready(start_cluster):
    """This reason lasts for one election timeout."""
    cluster = start_cluster(queens=3, queen_options=["--election-timeout", f"{3 * SLOWNESS}-{4 * SLOWNESS}s"])
    leader = cluster.await_leader()
    for queen in cluster.queens:
        if queen is not leader:
            queen.kill()
    await_(lambda: leader.health()["reason"] == "lost contact with the majority", "it knows")
    health = leader.health()
    assert (health["status"], health["leader"], health["raft_state"] != "LEADER") == ("NOT_READY", None, True)
    assert "reason=\"lost contact with the majority\"" in leader.log_text()


def test_verifying_a_pipe_is_a_usage_error():
    """With 1, a script would take the backup for damaged."""
    assert hive("snapshot", "verify", "-").returncode == 2
