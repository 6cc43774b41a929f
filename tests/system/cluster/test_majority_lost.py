"""The majority is lost permanently: what the last queen shows, and how it continues alone with everything in its log. The
steps are those of docs/majority-lost.md."""

import contextlib
import glob
import json
import os
import shutil
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, SLOWNESS, Cluster, Node, await_, call, connect, free_port, hive
from members import await_stored, await_vote

KEYS = 120


def directory_of(queen):
    return queen.arguments[queen.arguments.index("--data-dir") + 1]


def run(queen, *arguments):
    environment = {k: v for k, v in queen.environment.items() if k not in ("HIVE_CONNECT", "XDG_STATE_HOME")}
    return hive(*arguments, environment={**environment, "HIVE_CONNECT": queen.address})


@pytest.fixture
def survivor(start_cluster):
    """One of three queens, restarted after the data directories of the others were deleted."""
    cluster = start_cluster(queens=3)
    for number in range(KEYS):
        cluster.put(f"k{number}", b"%d" % number)
    last = cluster.followers()[0]
    await_stored(cluster)
    for queen in cluster.queens:
        queen.kill()
        if queen is not last:
            shutil.rmtree(directory_of(queen))
    last.start()
    await_(last.is_up, "the last queen answers")
    yield cluster, last
    cluster.queens = [queen for queen in cluster.queens if queen.is_running()]


def force(queen, *options):
    queen.arguments += ["--force-new-cluster", *options]
    queen.start()
    await_(lambda: queen.health()["raft_state"] == "LEADER", f"{queen} leads alone")
    for option in ("--force-new-cluster", *options):
        queen.arguments.remove(option)


def has_all(queen):
    return all(call(queen.address, "GET", f"/kv/k{number}").body == b"%d" % number for number in range(KEYS))


def test_without_a_majority_nothing_is_called_complete(survivor, tmp_path):
    cluster, last = survivor
    # Its log has all entries, but no majority has confirmed them: "no such key" would be wrong.
    answer = last.call("GET", "/kv/k1?consistency=stale")
    assert (answer.status, answer.problem) == (503, "no-data")
    for _ in range(2):
        status = run(last, "status")
        assert status.returncode == 3
        message = status.stderr.decode()
        assert "3 voters 1 answers" in message and "a majority is 2" in message and "majority-lost" in message
        # The others may return with empty directories: they answer, but have no vote.
        for queen in cluster.queens:
            if queen is not last and not queen.is_running():
                queen.start()
                await_(queen.is_up, f"{queen} answers")


def test_a_queen_that_was_removed_while_it_was_down_does_not_count_as_a_voter(start_cluster):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    removed, other = cluster.followers()
    identity = removed.health()["id"]
    removed.kill()
    assert run(leader, "members", "remove", identity).returncode == 0
    cluster.put("after", b"the removal")
    other.kill()
    await_(lambda: leader.health()["raft_state"] != "LEADER", "the leader steps down")
    removed.start()
    await_(removed.is_up, "the removed queen answers")
    for queen in (leader, removed):
        message = run(queen, "status").stderr.decode()
        assert f"2 voters 1 answers ({leader.address})" in message, message


def test_an_old_leader_with_a_longer_log_does_not_decide_who_the_voters_are(start_cluster):
    cluster = start_cluster(queens=3)
    old = cluster.await_leader()
    others = cluster.followers()
    identity, last = old.health()["id"], old.health()["log"]["last"]
    for queen in others:
        queen.kill()
    with contextlib.ExitStack() as stack:
        for number in range(40):
            connection = stack.enter_context(contextlib.closing(connect(old.address, None)))
            connection.request("PUT", f"/kv/k{number}", b"")
        await_(lambda: old.health()["raft_state"] != "LEADER", "it steps down")
    longest = old.health()["log"]["last"]
    old.kill()
    for queen in others:
        queen.start()
    leader = cluster.await_leader()
    assert run(leader, "members", "remove", identity).returncode == 0
    if longest <= leader.health()["log"]["last"]:
        pytest.skip(f"the old leader has stepped down after only {longest - last} writes")
    cluster.followers()[0].kill()
    await_(lambda: leader.health()["raft_state"] != "LEADER", "the new leader steps down")
    old.start()
    await_(old.is_up, "the old one answers")
    assert "2 voters 1 answers" in run(old, "status").stderr.decode()


def test_a_stale_backup_reports_what_it_lacks(start_cluster, tmp_path):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    for number in range(KEYS):
        cluster.put(f"k{number}", b"%d" % number)
        if number == KEYS // 2:  # a snapshot that the queen takes by itself could have all entries
            assert leader.call("GET", "/snapshot").status == 200
    for queen in cluster.queens:
        if queen is not leader:
            queen.kill()
    leader.terminate()  # SIGKILL could lose its last entries: the followers alone can commit them
    leader.start()
    await_(leader.is_up, "the last queen answers")
    log = leader.health()["log"]
    assert log["applied"] < log["last"]
    path = tmp_path / "backup"
    saved = run(leader, "snapshot", "save", "--stale", str(path))
    assert saved.returncode == 8 and path.exists()
    assert f"{log['last'] - log['applied']} more" in saved.stderr.decode()
    assert not saved.stdout.startswith(b"saved " + str(path).encode())
    piped = run(leader, "snapshot", "save", "--stale", "-")
    assert (piped.returncode, piped.stdout, piped.stderr) == (8, path.read_bytes(), saved.stderr)

    # If the queen is stopped, everything can be saved.
    leader.kill()
    whole = tmp_path / "whole"
    saved = run(leader, "snapshot", "save", str(whole), "--data-dir", directory_of(leader), "--json")
    assert saved.returncode == 0, saved.stderr
    assert json.loads(saved.stdout)["index"] == log["last"]
    refused = run(leader, "snapshot", "save", "-", "--data-dir", directory_of(leader))
    assert (refused.returncode, refused.stdout) == (2, b""), "a pipe must not get anything else than a backup"
    address = f"127.0.0.1:{free_port()}"
    arguments = ["--queen", "--listen", address, "--data-dir", str(tmp_path / "new"), "--restore", str(whole)]
    restored = Node("restored", "queen", address, arguments, str(tmp_path), leader.environment)
    restored.start()
    await_(lambda: restored.health()["raft_state"] == "LEADER", "the restored queen leads")
    assert has_all(restored)
    restored.kill()


def test_a_single_queen_moves_to_another_address(start_cluster):
    cluster = start_cluster(queens=1)
    cluster.put("k", b"1")
    queen = cluster.queens[0]
    queen.kill()
    old, queen.address = queen.address, f"127.0.0.1:{free_port()}"
    queen.arguments = [queen.address if argument == old else argument for argument in queen.arguments]
    force(queen)
    assert call(queen.address, "GET", "/kv/k").body == b"1"
    queen.kill()
    queen.start()
    await_(lambda: queen.health()["raft_state"] == "LEADER", f"{queen} leads again without the option")


def test_the_last_queen_continues_alone_with_its_whole_log(survivor):
    cluster, last = survivor
    directory = directory_of(last)
    before = last.health()
    last.kill()
    shown = json.loads(run(last, "snapshot", "verify", directory, "--json").stdout)
    assert (shown["index"], len(shown["members"])) == (before["log"]["last"], 3)
    force(last)
    assert has_all(last)
    assert last.health()["id"] != before["id"]
    assert last.call("PUT", "/kv/new", b"1").status == 201
    assert os.path.exists(directory + ".old/identity"), "the old directory is kept"

    # Others can join with empty directories. Those with data of the old group are rejected.
    joined = cluster.add_queen("--join", last.address)
    await_vote(joined)
    await_(lambda: call(joined.address, "GET", "/kv/k7?consistency=stale").body == b"7", f"{joined} has the data")

    # The option may be left in a unit file: it must not split the group at the next restart.
    last.kill()
    joined.kill()
    last.arguments.append("--force-new-cluster")
    last.start()
    joined.start()
    await_(lambda: "LEADER" in (last.health()["raft_state"], joined.health()["raft_state"]), "the two elect a leader")
    await_(lambda: last.call("PUT", "/kv/later", b"1").status in (200, 201), "a write succeeds")
    await_(lambda: call(joined.address, "GET", "/kv/later?consistency=stale").body == b"1", "they are one group")


def test_the_data_stays_where_a_link_leads(survivor, tmp_path):
    _, last = survivor
    last.kill()
    disk = tmp_path / "disk"
    disk.mkdir()
    os.rename(directory_of(last), disk / "queen")
    os.symlink(disk / "queen", directory_of(last))
    last.arguments[last.arguments.index("--data-dir") + 1] += "/"  # as shells complete it
    force(last)
    assert has_all(last)
    assert sorted(os.listdir(disk)) == ["queen", "queen.old"] and os.path.islink(directory_of(last).rstrip("/"))


@pytest.mark.needs("root")
def test_root_leaves_the_files_to_the_user_of_the_queen(survivor, tmp_path):
    """Whose directory only root may read."""
    _, last = survivor
    last.kill()
    directory, nobody = directory_of(last), 65534

    def owners():
        return {os.stat(path).st_uid for path in [directory, *glob.glob(directory + "/**", recursive=True)]}

    for path in [directory, *glob.glob(directory + "/*")]:
        os.chown(path, nobody, nobody)
    assert run(last, "snapshot", "verify", directory).returncode == 0
    assert run(last, "snapshot", "save", str(tmp_path / "whole"), "--data-dir", directory).returncode == 0
    assert owners() == {nobody} and os.stat(tmp_path / "whole").st_uid == 0
    force(last)
    assert owners() == {nobody}


@pytest.mark.needs("root")
def test_data_on_a_read_only_disk_must_be_copied(survivor):
    _, last = survivor
    last.kill()
    directory = directory_of(last)
    read_only = 'mount --bind "$0" "$0" && mount -o remount,ro,bind "$0" && exec "$@"'
    command = ["unshare", "--mount", "sh", "-c", read_only, directory, HIVE, "snapshot", "verify", directory]
    refused = subprocess.run(command, capture_output=True, check=False)
    if b"mount" in refused.stderr:
        pytest.skip("a disk cannot be made read-only here")
    assert refused.returncode == 1 and b"copy it to another disk" in refused.stderr
    assert run(last, "snapshot", "verify", directory).returncode == 0


@pytest.mark.needs("root")
def test_a_mount_point_is_refused_without_leaving_a_copy(survivor):
    _, last = survivor
    last.kill()
    directory = directory_of(last)
    mounted = 'mount --bind "$0" "$0" && exec "$@"'
    command = ["unshare", "--mount", "sh", "-c", mounted, directory, HIVE, *last.arguments, "--force-new-cluster"]
    refused = subprocess.run(command, env=last.environment, capture_output=True, check=False, timeout=PATIENCE_S)
    if refused.stderr.startswith((b"mount:", b"unshare:")):
        pytest.skip("nothing can be mounted here")
    assert refused.returncode == 1 and b"save its log as a backup" in refused.stderr
    assert glob.glob(directory + ".new*") == []
    force(last)
    assert has_all(last)


@pytest.mark.parametrize("name", ["lock", "segment-0000000001"])
def test_a_link_in_the_directory_is_not_written_through(survivor, tmp_path, name):
    """Root runs this on the directory of the queen's user."""
    _, last = survivor
    last.kill()
    link, victim = os.path.join(directory_of(last), name), tmp_path / "victim"
    os.rename(link, victim)
    os.symlink(victim, link)
    before = victim.stat().st_mtime_ns
    assert run(last, "snapshot", "verify", directory_of(last)).returncode == 1
    assert victim.stat().st_mtime_ns == before


def test_an_unfinished_copy_is_explained(survivor):
    _, last = survivor
    last.kill()
    os.makedirs(directory_of(last) + ".new")
    result = hive("--queen", "--listen", last.address, "--data-dir", directory_of(last), "--force-new-cluster")
    assert result.returncode == 1 and f"{directory_of(last)} is unchanged".encode() in result.stderr, result


def test_what_a_killed_attempt_has_left_is_removed(survivor):
    _, last = survivor
    last.kill()
    users_own = directory_of(last) + ".new.backup"
    os.makedirs(users_own)
    os.makedirs(directory_of(last) + ".new.hive-work.tmp/backup.1.part")
    force(last)
    assert has_all(last) and glob.glob(directory_of(last) + ".new*") == [users_own]


def test_a_backup_that_does_not_fit_leaves_nothing(survivor, mount_disk, tmp_path):
    _, last = survivor
    last.kill()
    small = mount_disk(tmp_path / "small", "size=600k")
    saved = hive("snapshot", "save", str(small / "backup"), "--data-dir", directory_of(last))
    assert saved.returncode == 1 and b"No space left" in saved.stderr and not os.listdir(small)


def test_the_old_directory_gets_its_name_after_a_crash_between_the_renames(survivor):
    _, last = survivor
    last.kill()
    force(last)
    last.kill()
    os.rename(directory_of(last) + ".old", directory_of(last) + ".new")
    force(last)
    assert has_all(last) and os.path.isdir(directory_of(last) + ".old") and not os.path.exists(directory_of(last) + ".new")


def test_an_old_member_that_returns_stays_outside_the_new_group(start_cluster):
    cluster = start_cluster(queens=3)
    for number in range(KEYS):
        cluster.put(f"k{number}", b"%d" % number)
    (last, other), third = cluster.followers(), cluster.await_leader()
    await_stored(cluster)
    for queen in cluster.queens:
        queen.kill()
    force(last)
    other.start()
    third.start()  # these two are a majority of the old group, and elect a leader
    await_(lambda: third.health()["leader"] in (other.address, third.address), "the old ones elect a leader")
    assert call(third.address, "PUT", "/kv/old", b"1").status in (201, 307)
    assert last.health()["raft_state"] == "LEADER" and has_all(last)
    assert last.call("GET", "/kv/old").status == 404


def test_the_option_splits_no_group_later_also_if_it_had_nothing_to_change(start_cluster):
    cluster = start_cluster(queens=1)
    first = cluster.await_leader()
    cluster.put("a", b"1")  # the log is on disk
    first.kill()
    force(first)
    second = cluster.add_queen("--join", first.address)
    await_vote(second)
    second.kill()
    before = first.health()["id"]
    first.kill()
    first.arguments.append("--force-new-cluster")
    first.start()
    await_(first.is_up, "it has started")
    assert first.health()["id"] == before and first.health()["raft_state"] != "LEADER"


@pytest.mark.parametrize("text", ["", "garbage\n", "10", "100 5", "100 5\n\0", "0 0\n", 100 * "1"])
def test_a_damaged_record_of_a_loss_is_not_ignored(start_cluster, text):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    cluster.put("a", b"1")
    queen.kill()
    with open(os.path.join(directory_of(queen), "lost-entry"), "w", encoding="ascii") as file:
        file.write(text)
    refused = run(queen, *queen.arguments)
    assert refused.returncode == 1 and b"lost-entry" in refused.stderr
    force(queen)
    assert cluster.get("a") == b"1"


def test_an_old_copy_that_knows_of_its_loss_can_continue_alone(start_cluster):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    cluster.put("a", b"1")
    queen.kill()
    with open(os.path.join(directory_of(queen), "lost-entry"), "w", encoding="ascii") as file:
        file.write("100 5\n")
    force(queen)
    assert cluster.get("a") == b"1"


def test_a_majority_that_answers_is_not_left_behind(start_cluster):
    cluster = start_cluster(queens=3)
    cluster.put("a", b"1")
    last = cluster.followers()[0]
    cluster.await_caught_up(last)
    last.kill()
    refused = run(last, *last.arguments, "--force-new-cluster")
    assert refused.returncode == 1 and "the majority is not lost" in refused.stderr.decode()
    last.start()
    cluster.await_caught_up(last)


@pytest.mark.parametrize("voters", [1, 3])
def test_a_learner_does_not_count_itself_for_the_majority(start_cluster, voters):
    """One voter answers: that is a majority of one, but not of three."""
    cluster = start_cluster(queens=voters)
    leader = cluster.await_leader()
    learner = cluster.add_queen("--standby")
    await_(learner.is_up, f"{learner} answers")
    assert run(leader, "members", "add", learner.address, "--learner", "--wait").returncode == 0
    cluster.put("a", b"1")
    cluster.await_caught_up(learner)
    for queen in cluster.queens[1:]:
        queen.kill()
    if voters == 1:
        refused = run(learner, *learner.arguments, "--force-new-cluster")
        assert refused.returncode == 1 and "the majority is not lost" in refused.stderr.decode()
    else:
        force(learner)
    cluster.queens = [queen for queen in cluster.queens if queen.is_running()]


def test_an_older_copy_of_a_directory_is_noticed_by_the_group(start_cluster):
    """The copy is valid by itself. Only the leader can detect that this queen has acknowledged more entries since."""
    # The leader must stay in office while the copy starts. Queens that restart get shorter timers.
    cluster = start_cluster(queens=3, queen_options=["--election-timeout", f"{6 * SLOWNESS}-{8 * SLOWNESS}s"])
    for queen in cluster.queens:
        queen.arguments += Cluster.calm_timers()
    leader = cluster.await_leader()
    old, behind = cluster.followers()
    cluster.put("a", b"1")
    cluster.await_caught_up(old)
    old.kill()
    shutil.copytree(directory_of(old), directory_of(old) + ".copy")
    old.start()
    cluster.await_caught_up(old)
    behind.kill()
    for number in range(20):
        cluster.put(f"k{number}", b"x")  # on the disks of the leader and of `old`
    old.kill()
    shutil.rmtree(directory_of(old))
    os.rename(directory_of(old) + ".copy", directory_of(old))
    record = os.path.join(directory_of(old), "lost-entry")
    leader.pause()
    old.start()
    await_(old.is_up, f"{old} is back")
    os.mkdir(record)  # so that it cannot be written at first
    leader.resume()
    await_(lambda: "lacks entries" in (old.health()["reason"] or ""), f"{old} reports the loss")
    await_(lambda: "do not restart" in old.log_text(), "it cannot record that")
    os.rmdir(record)
    await_(lambda: os.path.exists(record), "it has tried again")
    # These two could elect a leader without the writes.
    leader.kill()
    old.restart()
    await_(old.is_up, f"{old} is back")
    assert "lacks entries" in old.health()["reason"]
    behind.start()
    await_(lambda: behind.health()["raft_state"] == "CANDIDATE", f"{behind} stands")
    assert {old.health()["raft_state"], behind.health()["raft_state"]} <= {"FOLLOWER", "CANDIDATE"}
    leader.start()
    assert cluster.get("k19") == b"x"
