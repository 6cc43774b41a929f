"""What works, but not as it should, has a name in /healthz and `hive status`; and a leader that cannot write snapshots lets
another queen lead."""

import contextlib
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import time
from datetime import datetime

import pytest
from bad_disk import bad_disk
from cluster import ROOT, await_, free_port, hive
from virtual_clock import VirtualClock
from programs import run

TINY = ["--snapshot-entries", "50"]


def warnings(queen):
    return {warning["type"]: warning["detail"] for warning in queen.health()["warnings"]}


def block_snapshots(queen):
    """It cannot write any from now on."""
    os.mkdir(os.path.join(queen.arguments[queen.arguments.index("--data-dir") + 1], "snapshot.tmp"))


def status_of(cluster):
    return hive("status", "--connect", cluster.queens[0].address, environment=cluster.environment).stdout.decode()


def test_a_queen_on_loopback_warns_of_members_that_may_be_on_other_machines(start_cluster):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    for number, (host, is_warned) in enumerate([("localhost", False), ("[::1]", False), ("other.localhost", True)]):
        member = {"id": str(number + 1), "address": f"{host}:{free_port()}", "kind": "learner"}
        await_(lambda member=member: queen.call("POST", "/members", member).status == 200, "it is added")
        assert ("loopback" in warnings(queen)) == is_warned


def test_the_status_says_that_all_drones_are_gone(start_cluster):
    """Lost drones are no longer listed, and the warning about waiting tasks takes a minute."""
    cluster = start_cluster(queens=1)
    assert "drone" not in status_of(cluster).lower(), "a key-value store needs none"
    assert hive("submit", "hello", "--connect", cluster.queens[0].address, environment=cluster.environment).returncode == 0
    assert "There is no drone. Tasks that wait for one: 1." in status_of(cluster)


@pytest.mark.parametrize(("disk", "name"), [({"sync_ms": 600}, "slow-disk"), ({"free_mb": 100}, "low-space")])
def test_a_bad_disk_is_named(start_cluster, tmp_path, disk, name):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    cluster.put("a", b"1")
    assert warnings(queen) == {}
    queen.environment = {**queen.environment, **bad_disk(tmp_path, **disk)}
    queen.restart()
    cluster.await_leader()

    def is_named():
        queen.call("PUT", "/kv/a", b"1")
        return name in warnings(queen)

    await_(is_named, f"{name} is a warning")
    assert f"{name}: {warnings(queen)[name][:3]}" in status_of(cluster)


def test_a_nearly_full_disk_refuses_new_data_instead_of_ending_the_queen(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    cluster.put("old", b"1")
    queen.environment = {**queen.environment, **bad_disk(tmp_path, free_mb=3)}
    queen.restart()
    cluster.await_leader()
    refusal = await_(lambda: next((a for a in [queen.call("PUT", "/kv/new", b"1")] if a.status == 429), None), "writes are refused")
    assert refusal.json()["type"].endswith("/full") and "disk" in refusal.json()["detail"]
    assert cluster.get("old") == b"1"
    for operation, status in ({"op": "put", "key": "new", "value": "1"}, 429), ({"op": "delete", "key": "old"}, 200):
        assert queen.call("POST", "/txn", json.dumps({"success": [operation]}).encode()).status == status
    assert queen.call("DELETE", "/kv/old").status == 404


def test_a_nearly_full_disk_takes_large_transactions_only_if_they_delete_keys(start_cluster, tmp_path):
    """Their conditions go into the log, too, and filled the rest of the disk."""
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    keys = [f"{number:0500}" for number in range(100)]
    assert cluster.request("POST", "/txn", {"success": [{"op": "put", "key": key, "value": ""} for key in keys]}).status == 200
    assert queen.call("PUT", "/kv/early", b"1", headers={"Idempotency-Key": "early"}).status == 201
    queen.environment = {**queen.environment, **bad_disk(tmp_path, free_mb=3)}
    queen.restart()
    cluster.await_leader()
    await_(lambda: queen.call("PUT", "/kv/new", b"1").status == 429, "writes are refused")
    deletes = {"success": [{"op": "delete", "key": key} for key in keys]}
    assert queen.call("POST", "/txn", {"compare": [{"key": "a", "value": "x" * 500000}], **deletes}).status == 429
    statuses = [queen.call("POST", "/txn", deletes, headers={"Idempotency-Key": key}).status for key in ("first", "first", "second")]
    assert statuses == [200, 200, 429]
    # A known key gets its answer from the stored results. It does not open the log to other requests.
    last = queen.health()["log"]["last"]
    assert queen.call("POST", "/txn", deletes, headers={"Idempotency-Key": "first"}).status == 200
    assert queen.call("POST", "/txn", {"failure": deletes["success"], **deletes}, headers={"Idempotency-Key": "first"}).status == 422
    assert queen.call("PUT", "/kv/early", b"1", headers={"Idempotency-Key": "early"}).status == 201
    assert queen.health()["log"]["last"] == last


def test_snapshots_make_room_on_a_nearly_full_disk(start_cluster, tmp_path):
    cluster = start_cluster(queens=1, queen_options=TINY)
    queen = cluster.await_leader()
    queen.environment = {**queen.environment, **bad_disk(tmp_path, free_mb=1000)}
    queen.restart()
    cluster.await_leader()
    directory = queen.arguments[queen.arguments.index("--data-dir") + 1]

    def snapshots():
        return [name for name in os.listdir(directory) if re.match(r"snapshot-\d", name)]

    def has_two():
        cluster.put("a", b"1")
        return len(snapshots()) == 2

    await_(has_two, "the last two are kept")
    bad_disk(tmp_path, free_mb=3)
    queen.call("PUT", "/kv/a", b"2")
    await_(lambda: "cannot write a snapshot" in queen.log_text(), "the rest is for the log")
    await_(lambda: len(snapshots()) == 1, "the older one is removed")
    assert "disk is full" in queen.call("GET", "/snapshot").json()["detail"]
    bad_disk(tmp_path, free_mb=30)
    queen.call("DELETE", "/kv/a")
    await_(lambda: "snapshots can be written again" in queen.log_text(), "another attempt follows")
    assert len(snapshots()) == 1 and queen.call("PUT", "/kv/a", b"3").status == 429


@pytest.mark.parametrize("free_mb, interval", [(30, "10m"), (70, "10m"), (1000, "1s")], ids=["full", "low", "with room"])
def test_deleting_keys_makes_room(start_cluster, tmp_path, free_mb, interval):
    cluster = start_cluster(queens=1, queen_options=["--snapshot-interval", interval])
    queen = cluster.await_leader()
    queen.environment = {**queen.environment, **bad_disk(tmp_path, free_mb=1000)}
    queen.restart()
    for number in range(10):
        cluster.put(f"k{number}", bytes(1_000_000))
    directory = pathlib.Path(queen.arguments[queen.arguments.index("--data-dir") + 1])

    def newest_bytes():
        with contextlib.suppress(FileNotFoundError, ValueError):
            return max(directory.glob("snapshot-[0-9]*")).stat().st_size
        return 0

    assert cluster.request("GET", "/snapshot").status == 200 and newest_bytes() > 10_000_000
    bad_disk(tmp_path, free_mb=free_mb)
    await_(lambda: bool(queen.health()["warnings"]) == (free_mb < 1000), "it knows the free space")
    for number in range(10):
        assert queen.call("DELETE", f"/kv/k{number}").status == 200
    await_(lambda: 0 < newest_bytes() < 2_000_000, "a small one has replaced it")


def test_a_snapshot_after_deletions_waits_until_it_fits(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    queen.environment = {**queen.environment, **bad_disk(tmp_path, free_mb=1000)}
    queen.restart()
    for number in range(20):
        cluster.put(f"k{number}", bytes(1_000_000))
    assert cluster.request("GET", "/snapshot").status == 200
    before = queen.health()["log"]["snapshot"]
    bad_disk(tmp_path, free_mb=70)  # 6 MB more than the reserve
    await_(lambda: queen.health()["warnings"], "it knows the free space")
    indexes = [queen.call("DELETE", f"/kv/k{number}").json()["index"] for number in range(15)]
    await_(lambda: queen.health()["log"]["snapshot"] > before, "there is a new snapshot")
    assert queen.health()["log"]["snapshot"] >= indexes[13]


@pytest.fixture
def small_disk(mount_disk, tmp_path):
    """A disk of 20 MB, for 60 files."""
    return mount_disk(tmp_path / "disk", "size=20m,nr_inodes=60")


def queen_on(disk, start_cluster):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    queen.terminate()
    queen.arguments[queen.arguments.index("--data-dir") + 1] = str(disk / "queen")
    queen.start()
    cluster.await_leader()
    cluster.put("a", b"1")
    return cluster, queen


def fill_with(path):
    with open(path, "wb", buffering=0) as file, pytest.raises(OSError, match="space"):
        while file.write(bytes(4096)):
            pass


@pytest.mark.parametrize("file", ["queen/snapshot.tmp", "of-another-program"])
def test_a_queen_starts_on_a_full_disk(start_cluster, small_disk, file):
    cluster, queen = queen_on(small_disk, start_cluster)
    queen.kill()
    fill_with(small_disk / file)
    queen.start()
    cluster.await_leader()
    assert cluster.get("a") == b"1"


def test_a_queen_without_writes_notices_that_its_disk_fills_up(start_cluster, mount_disk, tmp_path):
    disk = mount_disk(tmp_path / "disk", "size=1g")
    _, queen = queen_on(disk, start_cluster)
    written_ms = queen.health()["uptime_ms"]
    await_(lambda: queen.health()["uptime_ms"] > written_ms + 2500, "the look that follows a write is over")
    assert "low-space" not in warnings(queen)
    subprocess.run(["mount", "-o", "remount,size=20m", disk], check=True)
    await_(lambda: "low-space" in warnings(queen), "it warns")


@pytest.mark.parametrize("size", [20_000, 200_000, 1_000_000])
def test_a_queen_that_fills_a_small_disk_refuses_new_data_and_stays_up(start_cluster, mount_disk, tmp_path, size):
    cluster, queen = queen_on(mount_disk(tmp_path / "disk", "size=16m"), start_cluster)
    answers = (queen.call("PUT", f"/kv/{number}", bytes(size)) for number in range(20_000_000 // size))
    assert next(answer for answer in answers if answer.status != 201).problem == "full"
    assert cluster.get("0") == bytes(size)
    assert cluster.delete("0").status == 200


def test_a_disk_without_inodes_is_full(start_cluster, small_disk):
    cluster, queen = queen_on(small_disk, start_cluster)
    with pytest.raises(OSError, match="space"):
        for number in itertools.count():
            (small_disk / str(number)).touch()
    await_(lambda: queen.call("PUT", "/kv/new", b"1").status == 429, "writes are refused")
    assert cluster.get("a") == b"1" and "low-space" in warnings(queen)


def test_a_drone_with_a_full_disk_finds_its_programs_again(start_cluster, small_disk):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec", "--data-dir", str(small_disk / "drone"))
    cluster.await_drones()
    identity, _ = run(cluster, "--", "sleep", "1000")
    cluster.await_task(identity, "running")
    drone.kill()
    fill_with(small_disk / "other")
    drone.start()
    await_(lambda: "task goes on" in drone.log_text(), "the program is found")
    cluster.await_drones()
    assert cluster.task(identity)["state"] == "running"


def test_a_leader_with_a_nearly_full_disk_lets_another_one_lead(start_cluster, tmp_path):
    cluster = start_cluster(queens=3)
    disks = {queen: tmp_path / str(number) for number, queen in enumerate(cluster.queens)}
    for queen, disk in disks.items():
        disk.mkdir()
        queen.environment = {**queen.environment, **bad_disk(disk, free_mb=1000)}
        queen.restart()
        cluster.await_leader()
    old = cluster.await_leader()
    bad_disk(disks[old], free_mb=3)

    def has_moved():
        old.call("PUT", "/kv/a", b"1")  # the space is looked at after each write
        return cluster.leader() not in (None, old)

    await_(has_moved, "another queen leads")
    cluster.put("a", b"2")
    assert old.is_up()

    def pauses_grow():
        leader = cluster.await_leader()
        leader.call("DELETE", "/kv/a")
        lines = [line for line in leader.log_text().splitlines() if "offering the leadership" in line]
        times = [datetime.fromisoformat(line.split()[0].rstrip("Z")).timestamp() for line in lines[-4:]]
        pauses = [after - before for before, after in itertools.pairwise(times)]
        return len(pauses) == 3 and pauses[0] > 0.5 and all(b > 1.7 * a for a, b in itertools.pairwise(pauses))

    for disk in disks.values():
        bad_disk(disk, free_mb=3)
    await_(pauses_grow, "each offer delays requests, and nobody accepts it")


def test_a_drone_with_a_full_disk_is_named(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec", "--data-dir", str(tmp_path / "drone"))
    warning = b'hive_warning{type="low-space"} 1'
    cluster.await_drones()
    assert warning not in drone.call("GET", "/metrics").body
    drone.environment = {**drone.environment, **bad_disk(tmp_path, free_mb=3)}
    drone.restart()
    await_(drone.is_up, "it is up again")
    await_(lambda: warning in drone.call("GET", "/metrics").body, "its metrics have a warning")
    note = await_(lambda: cluster.request("GET", "/drones").json()["drones"][0]["warnings"], "the leader knows it")
    assert note[0]["type"] == "low-space" and note[0]["detail"].startswith("3 MB are free")
    assert "low-space: 3 MB are free" in status_of(cluster)
    listed = hive("drones", "--connect", cluster.queens[0].address, environment=cluster.environment)
    assert b"low-space: 3 MB are free" in listed.stdout


def test_texts_leave_the_queens_some_space(start_cluster, tmp_path):
    """Users without the token filled the disk through the logs of the drones."""
    cluster = start_cluster(queens=1, drones=1)
    drone = cluster.drones[0]
    drone.environment = {**drone.environment, **bad_disk(tmp_path, free_mb=100)}
    drone.restart()
    cluster.await_drones()
    identity = cluster.submit("does not fit")
    assert "No space left" in cluster.await_task(identity, "failed")["detail"]
    bad_disk(tmp_path, free_mb=1000)
    cluster.await_task(cluster.submit("fits"), "succeeded")
    assert "does not fit" not in drone.log_text()


def test_another_token_is_named_on_both_sides(start_cluster):
    cluster = start_cluster(queens=3)
    stranger = cluster.await_leader()
    stranger.kill()
    other = cluster.await_leader(other_than=stranger)
    stranger.environment = {**stranger.environment, "HIVE_TOKEN": "f" * 32}
    stranger.start()
    await_(lambda: "wrong-token" in warnings(stranger), "it knows")
    await_(lambda: stranger.address in warnings(other).get("wrong-token", ""), "so do the others")
    stranger.kill()
    stranger.environment = cluster.environment
    stranger.start()
    await_(lambda: not warnings(stranger) and not warnings(other), "all is well")


def test_the_age_of_the_oldest_waiting_task_is_known(start_cluster):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    assert queen.health()["tasks"]["waiting_ms"] == 0
    task = cluster.submit("nobody does this")
    assert cluster.task(task)["waiting_for"] == "there is no drone"
    assert queen.call("GET", "/tasks").json()["tasks"][0]["waiting_for"] == "there is no drone"
    first = await_(lambda: queen.health()["tasks"]["waiting_ms"], "it waits")
    await_(lambda: queen.health()["tasks"]["waiting_ms"] > first, "it still does")
    cluster.add_drone()
    await_(lambda: queen.health()["tasks"]["waiting_ms"] == 0, "it is done")


def test_a_program_that_ran_before_waits_only_since_then(start_cluster):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec")
    cluster.await_drones()
    queen = cluster.await_leader()
    identity, _ = run(cluster, "--restart", "always", "--", "sleep", "600")

    def age_ms():
        task = cluster.task(identity)
        return task["now_ms"] - task["submitted_at_ms"]

    cluster.await_task(identity, "running")
    await_(lambda: age_ms() > 1000, "it has run for a while")
    before = age_ms()
    cluster.request("POST", f"/drones/{drone.address}/drain?force=1")
    waited = await_(lambda: queen.health()["tasks"]["waiting_ms"], "it waits for another drone")
    assert waited <= age_ms() - before


def test_a_program_that_fails_again_and_again_is_named(start_cluster):
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec")
    cluster.await_drones()
    queen = cluster.await_leader()
    identity, _ = run(cluster, "--name", "crashy", "--restart", "always", "--", "false")
    await_(lambda: warnings(queen) == {"tasks-failing": "crashy does not stay up"}, "it is a warning")
    assert cluster.task(identity)["attempt"] >= 3
    assert "tasks-failing: crashy" in status_of(cluster)
    run(cluster, "--restart", "always", "--", "false")
    await_(lambda: warnings(queen)["tasks-failing"] == "crashy does not stay up, like 1 more", "both are")
    for task in cluster.request("GET", "/tasks").json()["tasks"]:
        cluster.request("POST", f"/tasks/{task['id']}/stop")
    await_(lambda: not warnings(queen), "all is well")
    run(cluster, "--name", "web", "--replicas", "2", "--", "false")
    await_(lambda: warnings(queen) == {"tasks-failing": "web does not stay up (0 of 2 ready)"}, "it is one service")


def test_the_task_that_waits_longest_is_named_after_a_failing_program(start_cluster, tmp_path):
    cluster, clock = start_cluster(queens=1), VirtualClock(tmp_path, "hive")
    queen = cluster.await_leader()
    queen.environment = {**queen.environment, **clock.environment}
    queen.restart()
    cluster.await_leader()
    for name in ("first", "second"):
        run(cluster, "--name", name, "--cpus", "1000", "--", "true")
    assert "tasks-waiting" not in warnings(queen)
    clock.skip(60)
    cluster.add_drone("--allow", "exec")
    cluster.await_drones()
    run(cluster, "--name", "crashy", "--restart", "always", "--", "false")
    await_(lambda: set(warnings(queen)) == {"tasks-failing", "tasks-waiting"}, "both are reported")
    failing, waiting = warnings(queen).values()
    assert failing == "crashy does not stay up"
    assert waiting == "first has had no drone for over a minute, like 1 more"


def test_a_program_that_never_became_healthy_is_named_after_one_long_attempt(start_cluster):
    cluster = start_cluster(queens=1)
    cluster.add_drone("--allow", "exec")
    cluster.await_drones()
    queen = cluster.await_leader()
    identity, _ = run(cluster, "--name", "slow", "--restart", "always", "--check", "false", "--", "sh", "-c", "sleep 10.1; exit 1")
    await_(lambda: warnings(queen) == {"tasks-failing": "slow does not stay up"}, "it is a warning")
    assert cluster.task(identity)["attempt"] <= 2, "it does not take three failures"
    await_(lambda: cluster.task(identity)["attempt"] == 2, "it begins again")
    time.sleep(1.2)  # the tasks are looked at each second
    assert "tasks-failing" in warnings(queen)


def test_a_queen_with_room_for_snapshots_leads(start_cluster):
    cluster = start_cluster(queens=3, queen_options=TINY)
    leader = cluster.await_leader()
    full = [leader, cluster.followers()[0]]
    good = next(queen for queen in cluster.queens if queen not in full)
    for queen in full:
        block_snapshots(queen)

    def good_one_leads():
        cluster.put("a", b"1")
        return cluster.leader() is good

    await_(good_one_leads, "the leader has left")


def test_the_level_of_the_log_changes_while_a_node_runs(start_cluster):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    for level in ("debug", "info"):
        queen.process.send_signal(signal.SIGUSR1)
        await_(lambda level=level: f"log level changed to={level}" in queen.log_text(), f"the level is {level}")


def test_each_warning_is_explained():
    with open(os.path.join(ROOT, "docs", "alerts.md"), encoding="utf-8") as page:
        text = page.read()
    source = subprocess.run(["grep", "-ho", 'warn(status, "[a-z-]*"', "-r", os.path.join(ROOT, "hive")], text=True,
                            stdout=subprocess.PIPE, check=True).stdout  # fmt: skip
    names = [line.split('"')[1] for line in source.splitlines()]
    names += ["no-containers", "no-leader", "no-queen", "stalled", "unkillable", "unpublished"]
    assert len(names) >= 8 and all(f"| `{name}` |" in text for name in names)
    with open(os.path.join(ROOT, "hive", "queen", "status.c"), encoding="utf-8") as file:
        function = re.search(r"^static struct reason reason\(.*?^}", file.read(), re.MULTILINE | re.DOTALL)[0]
    reasons = [reason.partition(":")[0] for reason in re.findall(r'HIVE_REASON_\w+,\s+"([^"\n]+)"', function)]
    assert len(reasons) == 5 and all(f"`{reason}" in text for reason in reasons), reasons


def test_a_backup_comes_from_any_queen_that_can_make_one(start_cluster, tmp_path):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    index = cluster.put("a", b"1").json()["index"]
    block_snapshots(leader)
    save = ["snapshot", "save", "--json", "--connect", leader.address]
    saved = hive(*save, str(tmp_path / "a"), environment=cluster.environment)
    assert saved.returncode == 0 and json.loads(saved.stdout)["index"] >= index, saved.stderr
    for queen in cluster.queens:
        if queen is not leader:
            block_snapshots(queen)
    cluster.put("a", b"2")
    refused = hive(*save, str(tmp_path / "b"), environment=cluster.environment)
    assert refused.returncode == 1 and b"no backup: cannot make a snapshot" in refused.stderr, refused
