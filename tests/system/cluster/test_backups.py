"""Backups contain all acknowledged writes, damaged ones are rejected, and a new cluster can start from one."""

import ctypes
import http.client
import json
import os
import pathlib
import shutil
import signal
import stat
import struct
import subprocess
import threading

import pytest
from bad_disk import bad_disk
from cluster import HIVE, PATIENCE_S, SLOWNESS, TOKEN, Cluster, await_, call, decode_entry, free_port, hive
from watcher import Watch
from strangers import Stranger, serve


IN_MODIFY = 2


def environment(cluster=None):
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    clean = {**clean, "XDG_STATE_HOME": "/nonexistent", "HIVE_TOKEN": TOKEN}
    return {**clean, "HIVE_CONNECT": ",".join(q.address for q in cluster.queens)} if cluster else clean


def save(cluster, path, *options):
    return hive("snapshot", "save", str(path), *options, environment=environment(cluster))


def verify(path, *options):
    return hive("snapshot", "verify", str(path), *options, environment=environment())


def state_of(cluster):
    return {key: value for key, value in map(decode_entry, cluster.entries())}


def fill(cluster, count=100):
    for i in range(count):
        cluster.put(f"b/{i % 40}", os.urandom(i * 37 % 2000))
    cluster.delete("b/7")
    return state_of(cluster)


# ---- over HTTP ----


def test_a_backup_of_the_leader_has_all_acknowledged_writes(shared, tmp_path):
    leader = shared.await_leader()
    for i in range(20):
        index = shared.put("http/a", b"%d" % i).json()["index"]
        answer = leader.call("GET", "/snapshot")
        assert answer.status == 200 and answer.headers["content-type"] == "application/octet-stream"
        assert int(answer.headers["content-length"]) == len(answer.body)
        path = tmp_path / "snapshot"
        path.write_bytes(answer.body)
        assert json.loads(verify(path, "--json").stdout)["index"] >= index
    head = leader.call("HEAD", "/snapshot")
    assert (head.status, head.body) == (200, b"") and int(head.etag.strip('"')) >= index


def test_every_queen_sends_a_backup_with_all_acknowledged_writes(start_cluster, tmp_path):
    """Also one that hears from the leader late."""
    cluster = start_cluster(queens=3, queen_options=["--enable-faults"])
    leader = cluster.await_leader()
    late = cluster.followers()[0]
    assert leader.call("PUT", "/faults", {"rules": [{"to": late.address, "delay_ms": 100}]}).status == 200
    path = tmp_path / "snapshot"
    for i in range(3):
        index = cluster.put("http/a", b"%d" % i).json()["index"]
        answer = late.call("GET", "/snapshot")
        assert answer.status == 200 and int(answer.headers["content-length"]) == len(answer.body)
        path.write_bytes(answer.body)
        assert json.loads(verify(path, "--json").stdout)["index"] >= index
    redirect = late.call("GET", "/snapshot?forward=0")
    assert redirect.status == 307 and redirect.headers["location"] == f"http://{leader.address}/snapshot?forward=0"
    stale = late.call("GET", "/snapshot?consistency=stale")
    path.write_bytes(stale.body)
    assert stale.status == 200 and verify(path).returncode == 0


def test_a_follower_sends_no_backup_without_an_answer_of_the_leader(start_cluster):
    cluster = start_cluster(queens=3, queen_options=["--election-timeout", f"{8 * SLOWNESS}s"])
    leader, follower = cluster.await_leader(), cluster.followers()[0]
    leader.pause()
    answer = follower.call("GET", "/snapshot")
    assert (answer.status, answer.problem) == (503, "no-quorum") and "retry-after" in answer.headers
    leader.kill()  # it would wait an election timeout for a successor


def test_a_backup_that_breaks_off_does_not_look_complete(start_cluster):
    cluster = start_cluster(queens=3)
    for i in range(16):
        cluster.put(f"large/{i}", os.urandom(1 << 20))
    follower = cluster.followers()[0]
    connection = http.client.HTTPConnection(follower.address)
    connection.request("GET", "/snapshot", headers={"Authorization": f"Bearer {cluster.token}"})
    response = connection.getresponse()
    assert response.status == 200
    follower.kill()
    with pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
        response.read()
    connection.close()


def test_a_backup_gives_up_if_its_queen_stops_sending(start_cluster):
    cluster = start_cluster(queens=1)
    cluster.fill((f"large/{i}", os.urandom(1 << 20)) for i in range(40))  # more than the buffers of the sockets hold
    command = [HIVE, "snapshot", "save", f"--timeout={3 * SLOWNESS}s", "-"]
    with subprocess.Popen(command, env=environment(cluster), stdout=subprocess.PIPE, stderr=subprocess.PIPE) as saving:
        try:
            assert saving.stdout.read(1)
            cluster.queens[0].pause()
            errors = saving.communicate(timeout=PATIENCE_S)[1]
        finally:
            saving.kill()
    assert saving.returncode == 1 and b"has stopped sending" in errors


def test_a_backup_gives_up_if_its_queen_freezes_before_the_first_byte(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    unfinished = os.path.join(queen.arguments[queen.arguments.index("--data-dir") + 1], "snapshot.tmp")
    cluster.fill((f"large/{i}", os.urandom(1 << 20)) for i in range(50))
    hurried = save(cluster, "-", "--timeout=100ms")  # after the first byte, this limit applies
    assert hurried.stdout or b"has stopped sending" not in hurried.stderr, "a queen that is writing is not silent"
    cluster.put("a", b"1")
    command = [HIVE, "snapshot", "save", f"--timeout={SLOWNESS}s", str(tmp_path / "backup")]
    with subprocess.Popen(command, env=environment(cluster), stderr=subprocess.PIPE) as saving:
        try:
            while not os.path.exists(unfinished) and saving.poll() is None:
                pass
            queen.pause()
            assert saving.wait(PATIENCE_S) in (0, 3)  # 0: it was too fast to be paused
        finally:
            saving.kill()


def test_a_backup_needs_the_token_and_a_queen(shared):
    leader = shared.await_leader()
    assert call(leader.address, "GET", "/snapshot", token=None).status == 401
    assert call(leader.address, "GET", "/snapshot", token="f" * 32).status == 401
    assert shared.drones[0].call("GET", "/snapshot").problem == "wrong-mode"
    assert leader.call("GET", "/snapshot?consistency=perfect").problem == "bad-request"


def test_backups_during_writes_are_valid_and_cause_no_long_delay(shared, tmp_path):
    leader = shared.await_leader()
    is_over, slow = threading.Event(), []

    def write():
        i = 0
        while not is_over.is_set():
            i += 1
            answer = shared.put(f"beside/{i % 200}", os.urandom(20000))
            slow.append(answer.status)

    writer = threading.Thread(target=write)
    writer.start()
    for i in range(10):
        path = tmp_path / f"snapshot-{i}"
        path.write_bytes(leader.call("GET", "/snapshot").body)
        assert verify(path).returncode == 0, verify(path).stderr
    is_over.set()
    writer.join()
    assert set(slow) <= {200, 201}


# ---- the verb ----


@pytest.mark.needs("root")
def test_a_backup_that_another_user_has_planted_is_not_good(start_cluster, tmp_path):
    """--restore refuses it, too."""
    cluster = start_cluster(queens=1)
    path = tmp_path / "public" / "backup"
    path.parent.mkdir()
    assert save(cluster, path).returncode == 0
    os.chown(path, 65534, 65534)
    path.parent.chmod(0o1777)
    result = verify(path)
    assert result.returncode == 1 and b"belongs to another user" in result.stderr


def test_a_backup_is_saved_verified_and_restored(start_cluster, tmp_path):
    cluster = start_cluster(queens=3)
    state = fill(cluster)
    task = cluster.submit("hello")
    path = tmp_path / "backup"
    saved = save(cluster, path)
    assert saved.returncode == 0 and saved.stdout.startswith(f"saved {path}: index ".encode()), saved
    assert b"3 members" in saved.stdout and saved.stderr == b""
    assert path.stat().st_mode & 0o777 == 0o600
    assert sorted(os.listdir(tmp_path)) == ["backup", "cluster-1"]
    good = verify(path)
    assert good.returncode == 0 and good.stdout.replace(b"good:", b"saved") == saved.stdout
    told = json.loads(verify(path, "--json").stdout)
    assert told["bytes"] == path.stat().st_size and told["file"] == str(path) and told["term"] >= 1
    assert {m["address"] for m in told["members"]} == {q.address for q in cluster.queens}
    assert {m["kind"] for m in told["members"]} == {"voter"}
    cluster.put("b/after", b"the backup")
    with restored(tmp_path / "new", path) as other:
        other.await_leader()
        assert state_of(other) == state
        assert other.task(task)["text"] == "hello"
        both = ",".join(queen.address for queen in [*cluster.queens, *other.queens])
        shown = hive("status", "--connect", both, environment=environment(other)).stdout
        assert shown.count(b"this is another cluster than that of") in (1, 3), "its queen, or those of the old one"
        index = other.put("b/new", b"life goes on").json()["index"]
        assert index > told["index"]
        other.queens[0].restart()
        other.await_leader()
        assert other.get("b/new") == b"life goes on" and state_of(other).items() >= state.items()
        again = tmp_path / "again"
        assert save(other, again).returncode == 0
        assert len(json.loads(verify(again, "--json").stdout)["members"]) == 1


def test_a_restored_cluster_beside_the_original_does_not_repeat_its_tasks(start_cluster, tmp_path):
    """A backup contains the drones of the original cluster, and tasks that it is about to run."""
    cluster = start_cluster(queens=1)
    task = cluster.submit("pay invoice 1")  # there is no drone yet
    path = tmp_path / "backup"
    assert save(cluster, path).returncode == 0
    drone = cluster.add_drone()
    cluster.await_task(task)
    with restored(tmp_path / "new", path) as other:
        assert other.await_leader().health()["tasks"]["held"] == 1
        assert other.request("GET", "/drones").json()["drones"] == []
        own = other.add_drone()
        other.await_drones(own)
        fresh = other.submit("new work")
        other.await_task(fresh)
        assert other.task(task)["state"] == "held"
        assert own.printed() == [f"{fresh}: new work"]
        status = hive("status", environment=environment(other))
        assert b"held after a restore" in status.stdout
        offered = hive("--complete", "tasks", "release", "", environment=environment(other)).stdout
        assert offered.split() == [task.encode()]

        other.queens[0].restart()
        other.await_leader()
        assert other.task(task)["state"] == "held"
        refused = hive("tasks", "release", fresh, environment=environment(other))
        assert refused.returncode != 0 and b"not held" in refused.stderr
        assert other.queens[0].call("POST", "/tasks/all/release", token=None).status == 401  # could start programs
        result = hive("tasks", "release", "--all", environment=environment(other))
        assert (result.returncode, result.stdout) == (0, b"1 released\n"), result
        other.await_task(task)
        assert own.printed() == [f"{fresh}: new work", f"{task}: pay invoice 1"]
    assert drone.printed() == [f"{task}: pay invoice 1"]


def test_a_service_is_released_with_its_instances(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    service = hive("run", "--replicas", "2", "--", "true", environment=environment(cluster)).stdout.decode().strip()
    await_(lambda: cluster.task(service)["instances"] == 2, "it has its instances")
    path = tmp_path / "backup"
    assert save(cluster, path).returncode == 0
    with restored(tmp_path / "new", path) as other:
        assert other.await_leader().health()["tasks"]["held"] == 3
        assert f"hive tasks release {service}".encode() in hive("tasks", service, environment=environment(other)).stdout
        assert other.request("POST", f"/tasks/{service}/release").json()["released"] == 3


def test_held_tasks_do_not_count_as_moved_when_their_former_drone_is_drained(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--allow", "exec", "--data-dir", str(tmp_path / "drone"), "--register-interval", "200ms")
    task = hive("run", "--restart", "always", "sleep", "600", environment=environment(cluster)).stdout.decode().strip()
    cluster.await_task(task, "running")
    assert save(cluster, tmp_path / "backup").returncode == 0
    drone.terminate()
    with restored(tmp_path / "new", tmp_path / "backup") as other:
        drone.arguments = [other.await_leader().address if word == cluster.queens[0].address else word for word in drone.arguments]
        drone.start()
        await_(lambda: drone.address in other.await_leader().health()["drones"], "it has registered")
        assert hive("drain", "--wait", drone.address, environment=environment(other)).returncode == 0


def restored(directory, path):
    """A cluster of one queen that was started from a backup. Later starts omit --restore."""

    class Restored(Cluster):
        def _queen(self, index, addresses):
            node = super()._queen(index, addresses)
            begin, node.arguments = node.arguments, [*node.arguments, "--restore", str(path)]
            start = node.start

            def start_and_forget():
                start()
                node.arguments = begin
                node.start = start

            node.start = start_and_forget
            return node

    return Restored(directory, queens=1)


def _index(answer):
    return answer.json()["index"]


def test_watch_ids_of_a_lost_group_are_too_old_for_the_restored_one(start_cluster, tmp_path):
    lost = start_cluster(queens=1, queen_options=Cluster.calm_timers())  # another queen joins
    queen = lost.await_leader()
    for i in range(5):
        etag = lost.put(f"r/{i}", b"%d" % i).headers["etag"]
    backup = tmp_path / "backup"
    backup.write_bytes(queen.call("GET", "/snapshot").body)
    last = _index(lost.put("r/0", b"behind the backup"))
    lost_etag = lost.put("r/1", b"behind the backup").headers["etag"]
    ahead = _index(lost.put("r/lost", b"not known any more"))
    assert queen.terminate() == 0
    queen.arguments += ["--data-dir", str(tmp_path / "new"), "--restore", str(backup)]
    queen.start()
    lost.await_leader()
    for i in range(3):  # as many as the lost group wrote, and a few more: indexes that look alike would be met
        written = _index(lost.put(f"r/{i}", b"new"))
        # Clients that use an index of the lost group: it is not valid any more.
        assert lost.put("r/1", b"no", {"If-Match": lost_etag}).status == 412
    joiner = lost.add_queen("--join", queen.address)  # gets everything from the other one
    await_(joiner.is_up, "the queen that joins")
    lost.await_caught_up(joiner)
    for place in (last - 1, last, ahead, ahead + 1):
        with Watch(queen if place != ahead else joiner, place, prefix="r/") as watch:
            event = watch.next("too-old")
            assert event.data["oldest"] > ahead and event.id is None
            state = {e.key: e.value for e in watch.until("listed")[:-1]}
            assert state == {b"r/0": b"new", b"r/1": b"new", b"r/2": b"new", b"r/3": b"3", b"r/4": b"4"}
    assert lost.put("r/4", b"as it was", {"If-Match": etag}).status == 200  # what the backup has is what it was
    with Watch(queen, written, prefix="r/") as watch:  # ids of the new group are valid
        assert watch.next("put").value == b"as it was"
    result = hive("watch", "r/", "--json", "--after", str(last), "-n", "5", environment=environment(lost))
    assert result.returncode == 0 and b"does not have all changes" in result.stderr
    # Numbers are printed with all digits, not as 4.4e+14.
    listed = [json.loads(line, parse_float=lambda text: pytest.fail(text)) for line in result.stdout.splitlines()]
    assert [o["event"] for o in listed] == ["too-old"] + ["entry"] * 5


def test_a_backup_goes_through_a_pipe(shared, tmp_path):
    shared.put("pipe/a", b"1")
    result = save(shared, "-")
    assert result.returncode == 0 and result.stderr == b""
    path = tmp_path / "piped"
    path.write_bytes(result.stdout)
    assert verify(path).returncode == 0


def test_an_existing_file_is_replaced_only_with_force(shared, tmp_path):
    path = tmp_path / "backup"
    path.write_bytes(b"precious")
    refused = save(shared, path)
    assert refused.returncode == 6 and b"--force" in refused.stderr
    assert path.read_bytes() == b"precious" and os.listdir(tmp_path) == ["backup"]
    assert save(shared, path, "--force").returncode == 0
    assert verify(path).returncode == 0 and os.listdir(tmp_path) == ["backup"]


def test_backups_can_be_saved_on_network_file_systems(shared, tmp_path):
    disk = tmp_path / "disk"
    disk.mkdir()
    remote = {**environment(shared), **bad_disk(tmp_path, is_remote=True)}
    for path, options, status in [(disk / "a", [], 0), (disk / "a", [], 6), (disk / "a", ["--force"], 0)]:
        result = hive("snapshot", "save", str(path), *options, environment=remote)
        assert result.returncode == status, result
        assert verify(path).returncode == 0 and os.listdir(disk) == ["a"]


class Witness:
    """Detects writes to a file, and truncation, without opening it."""

    def __init__(self, path):
        self.libc = ctypes.CDLL(None, use_errno=True)
        self.file = self.libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        assert self.libc.inotify_add_watch(self.file, os.fsencode(path), IN_MODIFY) >= 0

    def has_seen(self):
        try:
            return bool(os.read(self.file, 65536))
        except BlockingIOError:
            return False
        finally:
            os.close(self.file)


def test_a_backup_that_is_replaced_is_taken_apart_before_the_verb_ends(shared, tmp_path):
    path = tmp_path / "backup"
    path.write_bytes(bytes(9 << 20))
    witness = Witness(path)
    assert save(shared, path, "--force").returncode == 0
    assert witness.has_seen()
    assert verify(path).returncode == 0


def test_force_replaces_regular_files_only(shared, tmp_path):
    path, link = tmp_path / "backup", tmp_path / "link"
    os.mkfifo(path)
    refused = save(shared, path, "--force")
    assert refused.returncode == 1 and b"is a pipe" in refused.stderr
    assert path.is_fifo() and os.listdir(tmp_path) == ["backup"]
    path.unlink()
    path.write_bytes(b"old")
    path.chmod(0o640)
    link.symlink_to(path)
    assert save(shared, link, "--force").returncode == 0
    assert link.is_symlink() and verify(path).returncode == 0
    assert stat.S_IMODE(path.stat().st_mode) == 0o640
    path.chmod(0o644)  # as after touch
    assert save(shared, link, "--force").returncode == 0
    assert stat.S_IMODE(path.stat().st_mode) == 0o600


@pytest.mark.parametrize("kept_by", ["hard link", "reader"])
def test_a_backup_that_is_replaced_stays_whole_for_others(shared, tmp_path, kept_by):
    path, other = tmp_path / "backup", tmp_path / "other"
    content = os.urandom(9 << 20)
    path.write_bytes(content)
    if kept_by == "hard link":
        other.hardlink_to(path)
    with path.open("rb") as reader:
        if kept_by != "reader":
            reader.close()
        assert save(shared, path, "--force").returncode == 0
        assert (reader.read() if kept_by == "reader" else other.read_bytes()) == content
    assert verify(path).returncode == 0


def test_only_what_is_no_file_leads_to_standard_output(shared, tmp_path):
    (tmp_path / "file").touch()
    assert save(shared, tmp_path / "file" / "backup").stderr.endswith(b"backup: Not a directory\n")
    for options in ([], ["--force"]):
        assert save(shared, "/dev/null", *options).stderr.endswith(b"name a regular file, or - for standard output\n")
    os.symlink("missing", tmp_path / "dangling")
    assert save(shared, tmp_path / "dangling").returncode == 6 and not (tmp_path / "missing").exists()


def test_a_failed_backup_leaves_no_file(shared, tmp_path):
    result = save(shared, tmp_path / "missing" / "backup")
    assert result.returncode == 1 and b"cannot write" in result.stderr
    shared.put("large", os.urandom(100000))
    full = subprocess.run(
        ["sh", "-c", f"ulimit -f 1; trap '' XFSZ; exec {HIVE} snapshot save {tmp_path}/backup"],
        env=environment(shared), stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=60, check=False,
    )
    assert full.returncode == 1 and b"File too large" in full.stderr
    assert os.listdir(tmp_path) == []


@pytest.mark.parametrize("place", ["header", "middle", "end", "cut", "longer", "empty"])
def test_a_damaged_backup_is_refused(shared, tmp_path, place):
    path = tmp_path / "backup"
    for i in range(20):
        shared.put(f"damage/{i}", os.urandom(500))
    assert save(shared, path).returncode == 0
    data = bytearray(path.read_bytes())
    if place == "cut":
        del data[-1:]
    elif place == "longer":
        data += b"\0"
    elif place == "empty":
        data.clear()
    else:
        at = {"header": 9, "middle": len(data) // 2, "end": len(data) - 1}[place]
        data[at] ^= 1
    path.write_bytes(data)
    bad = verify(path)
    assert bad.returncode == 1 and str(path).encode() in bad.stderr and bad.stdout == b""
    directory = tmp_path / "data"
    start = hive(
        "--queen", "--listen", f"127.0.0.1:{free_port()}", "--data-dir", str(directory), "--restore", str(path),
        environment=environment(),
    )
    assert start.returncode != 0 and str(path).encode() in start.stderr, start


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return struct.pack("<I", crc ^ 0xFFFFFFFF)


def test_a_backup_with_right_checksums_and_a_wrong_state_is_refused(start_cluster, tmp_path):
    """As if the memory of its queen had failed. store/snapshot_file.c describes the format."""
    path, directory = tmp_path / "backup", tmp_path / "data"
    assert save(start_cluster(queens=1), path).returncode == 0
    good = path.read_bytes()
    header = good[: 44 + struct.unpack_from("<I", good, 12)[0]]

    def with_dump(dump, header=header):
        size = struct.pack("<I", len(dump))
        start = header + size + crc32c(struct.pack("<Q", len(header)) + size + dump) + dump
        footer = bytes(4) + crc32c(start) + struct.pack("<Q", len(dump))
        return start + footer + crc32c(footer)

    dump = good[len(header) + 8 : -20]
    assert with_dump(dump) == good
    for offset, number in (24, 0), (24, 2**64 - 1), (16, 2**63):  # term and index
        wrong = header[:offset] + struct.pack("<Q", number) + header[offset + 8 : -4]
        path.write_bytes(with_dump(dump, wrong + crc32c(wrong)))
        assert verify(path).returncode == 1, (offset, number)
    path.write_bytes(with_dump(dump[:-1]))
    bad = verify(path)
    assert bad.returncode == 1 and str(path).encode() in bad.stderr and bad.stdout == b""
    words = ["--queen", "--port", str(free_port()), "--data-dir", str(directory), "--restore", str(path)]
    assert hive(*words, environment=environment()).returncode == 1
    assert not (directory / "identity").exists(), "another backup can still be restored there"


def test_errors_explain_what_to_do(shared, tmp_path):
    assert b"use 'hive --queen --restore FILE'" in hive("snapshot", "restore", "backup", environment=environment()).stderr
    missing = verify(tmp_path / "nothing")
    assert missing.returncode == 1 and b"nothing" in missing.stderr
    (tmp_path / "other").mkdir()
    assert b"no data of a queen" in verify(tmp_path / "other").stderr and os.listdir(tmp_path / "other") == []
    for arguments in (["save"], ["verify"], ["destroy", "x"], []):
        result = hive("snapshot", *arguments, environment=environment(shared))
        assert result.returncode == 2, arguments
    wrong = {**environment(shared), "HIVE_TOKEN": "f" * 32}
    result = hive("snapshot", "save", str(tmp_path / "x"), environment=wrong)
    assert result.returncode == 1 and b"token" in result.stderr


def test_a_backup_waits_for_a_leader_unless_it_is_stale(start_cluster, tmp_path):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    cluster.put("a", b"1")
    for queen in cluster.followers():
        queen.kill()
    await_(lambda: leader.health()["raft_state"] != "LEADER", "it has stepped down")
    result = save(cluster, tmp_path / "none", "--timeout", "500ms")
    assert result.returncode == 3 and b"no backup within 0.5 s" in result.stderr
    assert save(cluster, tmp_path / "stale", "--stale").returncode == 0
    assert verify(tmp_path / "stale").returncode == 0
    saving = subprocess.Popen(
        [HIVE, "snapshot", "save", str(tmp_path / "late")], env=environment(cluster), stdout=subprocess.PIPE
    )
    for queen in cluster.queens:
        if not queen.is_running():
            queen.start()
    assert saving.wait(30) == 0
    saving.stdout.close()
    assert verify(tmp_path / "late").returncode == 0


@pytest.mark.parametrize("number, status", [(signal.SIGINT, -signal.SIGINT), (signal.SIGHUP, 128 + signal.SIGHUP)])
def test_a_backup_that_is_interrupted_leaves_nothing(start_cluster, tmp_path, number, status):
    cluster = start_cluster(queens=1)
    cluster.queens[0].pause()
    saving = subprocess.Popen(
        [HIVE, "snapshot", "save", str(tmp_path / "x")], env=environment(cluster), stderr=subprocess.PIPE
    )
    await_(lambda: any(name.endswith(".part") for name in os.listdir(tmp_path)), "it has begun")
    saving.send_signal(number)
    _, errors = saving.communicate(timeout=30)
    assert saving.returncode == status and b"interrupted" in errors
    assert os.listdir(tmp_path) == ["cluster-1"]


def test_a_pipe_cannot_be_restored(tmp_path):
    os.mkfifo(tmp_path / "pipe", 0o600)
    queen = ("--queen", "--port", str(free_port()), "--data-dir", str(tmp_path / "new"))
    result = hive(*queen, "--restore", str(tmp_path / "pipe"))
    assert result.returncode == 1 and b"write the backup to a file first" in result.stderr


def test_a_stale_backup_is_not_saved_if_what_it_lacks_is_unknown(start_cluster, tmp_path):
    queen = start_cluster(queens=1).await_leader()
    backup = call(queen.address, "GET", "/snapshot", token=TOKEN).body

    class Queen(Stranger):
        def do_GET(self):
            is_late = self.path == "/healthz?drones=0"
            body = backup if self.path.startswith("/snapshot") else call(queen.address, "GET", self.path).body
            self.send_response(503 if is_late else 200)
            self.send_header("Content-Length", str(0 if is_late else len(body)))
            self.end_headers()
            self.wfile.write(b"" if is_late else body)

    with serve(Queen) as address:
        plain = {name: value for name, value in os.environ.items() if not name.startswith("HIVE_")}
        saved = hive("snapshot", "save", "--stale", "--timeout=1s", f"--connect={address}", str(tmp_path / "b"), environment=plain)
    assert b"no backup" in saved.stderr and not (tmp_path / "b").exists()


@pytest.mark.parametrize("name", ["founding", "identity", "log-end"])
def test_the_advice_for_a_damaged_small_file_rescues_the_data(start_cluster, tmp_path, name):
    cluster = start_cluster(queens=1)
    assert cluster.request("PUT", "/kv/k", b"the only copy").status == 201
    cluster.queens[0].kill()
    path = os.path.join(cluster.directory, "q1", name)
    os.truncate(path, 10)
    save = ("snapshot", "save", str(tmp_path / "backup"), "--data-dir", os.path.dirname(path))
    assert b"remove only this file" in hive(*save).stderr
    os.remove(path)
    saved = hive(*save)
    assert saved.returncode == 0 and b"the only copy" in (tmp_path / "backup").read_bytes()
    assert (b"cannot be detected" in saved.stderr) == (name == "log-end")
    if name == "log-end":
        os.remove(os.path.join(os.path.dirname(path), "identity"))
        assert hive("snapshot", "save", str(tmp_path / "without both"), *save[3:]).returncode == 0
    if name != "founding":  # no queen starts without it, also after the rescue
        verified = hive("snapshot", "verify", os.path.dirname(path))
        assert verified.returncode == 1 and b"save --data-dir" in verified.stderr


def test_a_rescue_creates_no_segment(start_cluster, tmp_path):
    """One in the present format would keep a queen from starting with a directory of 0.3.0."""
    cluster = start_cluster(queens=1)
    directory = pathlib.Path(cluster.directory, "q1")
    for number in range(7):
        cluster.put(f"k{number}", bytes(100_000))
    spare = directory / "segment-0000000002"
    await_(spare.exists, "the next segment is prepared")
    cluster.queens[0].terminate()
    spare.unlink()
    assert hive("snapshot", "save", str(tmp_path / "backup"), "--data-dir", str(directory)).returncode == 0
    assert not spare.exists()


def test_a_rescue_without_log_end_uses_a_snapshot_that_is_newer_than_the_log(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    directory, copy = pathlib.Path(cluster.directory, "q1"), tmp_path / "copy"
    cluster.put("a", b"1")
    shutil.copytree(directory, copy, ignore=shutil.ignore_patterns("log-end"))
    cluster.put("b", b"only in the snapshot")
    assert cluster.request("GET", "/snapshot").status == 200
    shutil.copy(max(directory.glob("snapshot-[0-9]*")), copy)
    assert hive("snapshot", "save", str(tmp_path / "backup"), "--data-dir", str(copy)).returncode == 0
    assert b"only in the snapshot" in (tmp_path / "backup").read_bytes()
