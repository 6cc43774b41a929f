"""Changes of the group while it works: joining, learners, removal, leadership transfer, and requests that are rejected."""

import base64
import random
import resource
import shutil
import socket
import struct
import time

import pytest
from cluster import SLOWNESS, TOKEN, Cluster, await_, call, free_port, hive
from members import Writer, await_kind, await_vote, group, identity, keys_at, kind, members, new_queen, verb, verb_ok, wipe

CALM = {"queen_options": Cluster.calm_timers()}


# ---- coming ----


@pytest.mark.parametrize("via", ["leader", "follower"])
def test_a_queen_joins_by_herself_while_others_write(start_cluster, via):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    term = leader.health()["term"]
    entrance = leader if via == "leader" else cluster.followers()[0]
    with Writer(cluster) as writer:
        writer.await_more(50)
        fourth = new_queen(cluster, "--join", entrance.address)
        fourth.start()
        await_kind(cluster, fourth, "voter")
        writer.await_more(50)
        acknowledged = writer.stop()
    cluster.await_caught_up(fourth)
    assert keys_at(cluster, fourth) >= set(acknowledged)
    assert leader.health()["term"] == term, "nobody was elected because of it"
    health = fourth.health()
    assert health["standing"] == "voter" and health["reason"] is None and health["status"] == "READY"
    # It was not one of the first members, and knows all members nevertheless.
    assert len(group(fourth)["configuration"]["members"]) == 4
    # Its vote counts: without two of four there is no majority, without one there is.
    gone, also_gone = [q for q in cluster.queens if q not in (leader, fourth)]
    gone.kill()
    assert cluster.put("three-of-four", b"1").status == 201
    also_gone.kill()
    await_(lambda: leader.call("PUT", "/kv/two-of-four", b"1").status in (503, 504), "two of four are too few")
    gone.start()
    await_(lambda: cluster.await_leader().call("PUT", "/kv/again", b"1").status in (200, 201), "three of four are enough")


def test_a_queen_joins_although_the_first_one_that_it_asks_never_answers(start_cluster):
    """Such as a machine that hangs, and is being replaced."""
    cluster = start_cluster(queens=1)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        second = new_queen(cluster, "--join", f"127.0.0.1:{silent.getsockname()[1]}", cluster.await_leader().address)
        second.start()
        while True:  # a request that arrives, and whose answer is lost
            connection, _ = silent.accept()
            if connection.recv(65536).startswith(b"POST /members"):
                break
            connection.close()
        connection.close()
        await_kind(cluster, second, "voter")


def test_a_joining_queen_that_is_killed_continues_after_its_restart(start_cluster):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    value = b"x" * 200_000
    for i in range(100):
        cluster.put(f"w{i}", value)
    fourth = new_queen(cluster, "--join", leader.address)
    for _ in range(3):
        fourth.start()
        await_(fourth.is_up, "it is up")
        time.sleep(random.uniform(0, 0.05))
        fourth.kill()
    fourth.start()
    await_kind(cluster, fourth, "voter")
    assert identity(fourth) == members(cluster)[fourth.address]["id"]
    cluster.await_caught_up(fourth)
    assert len(keys_at(cluster, fourth)) == 100


def test_an_ipv6_address_can_be_spelled_in_any_way(start_cluster):
    cluster = start_cluster(queens=1, **CALM)
    leader = cluster.await_leader()
    port = free_port()
    result = verb(cluster, "add", f"[0::1]:{port}", "--timeout", "100ms", via=leader)
    assert f"no answer from [::1]:{port}" in result.stderr.decode(), result  # the signature covers this spelling


def test_a_standby_is_added_by_hand(start_cluster):
    cluster = start_cluster(queens=3)
    fourth = new_queen(cluster, "--standby")
    fourth.start()
    await_(lambda: "waiting to be added" in (fourth.health()["reason"] or ""), "it says what it waits for")
    assert fourth.health()["status"] == "NOT_READY" and fourth.health()["standing"] == "none"
    result = verb(cluster, via=fourth)
    assert result.returncode == 3 and "has not joined a group yet" in result.stderr.decode(), result
    printed = verb_ok(cluster, "add", fourth.address, "--wait", via=cluster.queens[0])
    assert f"{fourth.address} has caught up and is a voter" in printed
    assert kind(cluster, fourth) == "voter"
    listed = verb_ok(cluster)
    assert listed.count(" voter ") == 4 and listed.count("LEADER") == 1 and identity(fourth) in listed


def test_adding_does_not_trust_the_list_of_a_queen_that_is_no_member(start_cluster):
    cluster = start_cluster(queens=1, **CALM)
    leader = cluster.await_leader()
    removed, blank, new = (new_queen(cluster, "--standby") for _ in range(3))
    for queen in removed, blank, new:
        queen.start()
        await_(queen.is_up, "it is up")
    verb_ok(cluster, "add", removed.address, "--wait", via=leader)
    verb_ok(cluster, "remove", removed.address, via=leader)
    await_(lambda: removed.health()["standing"] == "removed" and not removed.health()["leader"], "it knows of its removal")
    environment = {**cluster.environment, "HIVE_TOKEN": TOKEN}
    added = hive("members", "add", "--wait", "--json", f"--connect={removed.address},{leader.address}", new.address,
                 environment=environment)  # fmt: skip
    assert added.returncode == 0 and new.health()["standing"] != "none", added
    again = hive("members", "add", "--timeout", "1", f"--connect={blank.address}", new.address, environment=environment)
    assert again.returncode == 3 and b"another group" not in again.stderr, again


@pytest.mark.parametrize("is_restarted", [False, True])
def test_a_queen_that_was_removed_from_another_cluster_cannot_join_with_its_log(start_cluster, is_restarted):
    """The two logs have the same indexes and terms, so it would keep the other cluster's entries."""
    cluster, other = start_cluster(queens=1), start_cluster(queens=2)
    other.put("a", b"other")
    [stranger] = other.followers()
    verb_ok(other, "remove", stranger.address)
    await_(lambda: stranger.health()["standing"] == "removed", "it knows of its removal")
    if is_restarted:  # nothing of its log is applied then
        stranger.restart()
        await_(stranger.is_up, "it is back")
    refused = verb(cluster, "add", stranger.address)
    assert refused.returncode == 6 and b"a member of another group" in refused.stderr, refused
    member = {"id": identity(stranger), "address": stranger.address, "kind": "learner"}
    assert cluster.request("POST", "/members", member).status == 200
    await_(lambda: "in another group" in cluster.queens[0].log_text(), "it refuses the leader")
    assert stranger.health()["leader"] != cluster.queens[0].address


def test_a_new_queen_that_two_clusters_add_at_once_follows_only_one(start_cluster):
    """Both leaders are connected before it has the first entry of either."""
    clusters = [start_cluster(queens=1, **CALM) for _ in range(2)]
    leaders = [cluster.await_leader() for cluster in clusters]
    new = new_queen(clusters[0], "--standby")
    new.start()
    await_(new.is_up, "it is up")
    member = {"id": identity(new), "address": new.address, "kind": "learner"}
    for number, cluster in enumerate(clusters):
        cluster.put("owner", b"%d" % number)
    new.pause()  # it accepts both connections in one turn then
    for cluster in clusters:
        assert cluster.request("POST", "/members", member).status == 200
    new.resume()
    refused = await_(lambda: [leader for leader in leaders if "in another group" in leader.log_text()], "one is refused")
    [winner] = [cluster for cluster in clusters if cluster.queens[0] not in refused]
    winner.put("later", b"1")
    winner.await_caught_up(new)
    assert new.health()["log"]["group"] == winner.queens[0].health()["log"]["group"]


def test_a_member_that_follows_another_cluster_is_refused_as_the_leader(start_cluster):
    """Each of two clusters lists both new queens, and has got one of them."""
    ours, other = (start_cluster(queens=1, **CALM) for _ in range(2))
    new = {cluster: new_queen(cluster, "--standby") for cluster in (ours, other)}
    for cluster, queen in new.items():
        queen.start()
        await_(queen.is_up, "it is up")
        verb_ok(cluster, "add", queen.address, "--wait", via=cluster.queens[0])
    for cluster, queen in ((ours, new[other]), (other, new[ours])):
        member = {"id": identity(queen), "address": queen.address, "kind": "learner"}
        assert cluster.request("POST", "/members", member).status == 200
    ours.await_caught_up(new[ours])
    verb_ok(other, "transfer", new[other].address, via=other.queens[0])
    await_(lambda: "in another group" in new[other].log_text(), "it is refused")
    assert new[ours].health()["leader"] == ours.queens[0].address


def test_a_queen_that_failed_in_the_first_election_follows_a_leader_that_joined_later(start_cluster, tmp_path):
    """Its log has the first members in another term than that of the others, so it has another hash."""
    cluster = start_cluster(queens=0, **CALM)
    failed, second, third = (new_queen(cluster) for _ in range(3))
    directory, alone = failed.arguments[4], [*failed.arguments, "--standby"]
    for queen in cluster.queens:
        queen.arguments += ["--queen-list", *(other.address for other in cluster.queens)]
    failed.start()
    await_(failed.is_up, "it has an id")
    shutil.copytree(directory, tmp_path / "empty")
    second.start()
    third.start()
    founders = group(cluster.await_leader())["founding"]["members"]
    cluster.put("a", b"1")
    failed.kill()
    later = cluster.add_queen("--join", second.address)
    await_kind(cluster, later, "voter")
    verb_ok(cluster, "transfer", later.address)

    wipe(failed)
    shutil.copytree(tmp_path / "empty", directory)
    address, failed.address = failed.address, f"127.0.0.1:{free_port()}"  # where the leader does not find it
    arguments, failed.arguments = failed.arguments, [word.replace(address, failed.address) for word in alone]
    failed.start()
    await_(failed.is_up, "it is up")
    term = later.health()["term"]
    data = b"\1\3" + b"".join(struct.pack("<QBH", int(m["id"]), 1, len(m["address"])) + m["address"].encode() for m in founders)
    entries = [{"term": term, "type": 1, "data": ""}, {"term": term, "type": 3, "data": base64.b64encode(data).decode()}]
    append = {"term": term, "receiver_id": int(identity(failed)), "leader_id": int(identity(second)), "entries": entries,
              "prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0, "round": 0}  # fmt: skip
    assert failed.call("POST", "/append_entries", append).json()["success"]
    failed.address, failed.arguments = address, arguments
    failed.restart()
    await_(lambda: failed.call("GET", "/kv/a?consistency=stale").body == b"1", "it has the leader's log")


def test_a_removed_queen_is_added_again_although_it_knows_none_of_the_members(start_cluster):
    cluster = start_cluster(queens=1, **CALM)
    first = last = cluster.await_leader()
    for _ in range(2):
        successor = new_queen(cluster, "--join", last.address)
        successor.start()
        await_vote(successor)
        verb_ok(cluster, "remove", last.address, via=successor)
        last = successor
    verb_ok(cluster, "add", first.address, "--wait", via=last)


def test_the_wait_for_a_new_queen_ends_with_the_timeout(start_cluster):
    cluster = start_cluster(queens=1, queen_options=["--enable-faults"])
    leader = cluster.await_leader()
    second = new_queen(cluster, "--standby")
    second.start()
    await_(second.is_up, "it is up")
    assert leader.call("PUT", "/faults", {"rules": [{"to": second.address, "cut": True}]}).status == 200
    result = verb(cluster, "add", second.address, "--wait", "--timeout", f"{3 * SLOWNESS}s", via=cluster.queens[0])
    assert result.returncode == 9 and b"has not caught up after" in result.stderr, result


def test_a_learner_learns_until_it_is_promoted(start_cluster):
    cluster = start_cluster(queens=3)
    fourth = new_queen(cluster, "--standby")
    fourth.start()
    verb_ok(cluster, "add", fourth.address, "--learner", "--wait", via=cluster.queens[0])
    cluster.put("a", b"1")
    cluster.await_caught_up(fourth)
    deadline = time.monotonic() + 1
    while time.monotonic() < deadline:
        assert kind(cluster, fourth) == "learner"
        assert fourth.health()["raft_state"] == "LEARNER"
    # A learner has no vote: the two that are left are a majority of three.
    cluster.followers()[0].kill()
    assert cluster.put("b", b"1").status == 201
    refused = verb(cluster, "transfer", fourth.address)
    assert refused.returncode == 6 and "vote" in refused.stderr.decode(), refused
    printed = verb_ok(cluster, "promote", identity(fourth))
    assert "is a voter now" in printed
    assert kind(cluster, fourth) == "voter" and fourth.health()["raft_state"] == "FOLLOWER"


def test_five_grow_to_six_and_shrink_to_four(start_cluster):
    """A sixth queen joins while clients write. Then two old ones are removed, one of them the leader."""
    cluster = start_cluster(queens=5)
    leader = cluster.await_leader()
    with Writer(cluster) as writer:
        writer.await_more(20)
        sixth = new_queen(cluster, "--join", leader.address)
        sixth.start()
        await_kind(cluster, sixth, "voter")
        gone = [leader, next(q for q in cluster.queens if q not in (leader, sixth))]
        for queen in gone:
            verb_ok(cluster, "remove", queen.address, via=sixth)
            writer.await_more(20)
            assert queen.terminate() == 0
        acknowledged = writer.stop()
    assert set(members(cluster)) == {q.address for q in cluster.queens if q not in gone}
    cluster.await_caught_up(sixth)
    assert keys_at(cluster, sixth) >= set(acknowledged)


# ---- going ----


@pytest.mark.parametrize("change", ["remove", "promote"])
def test_a_change_that_needs_a_queen_that_has_just_died_is_refused(start_cluster, change):
    """The group would have no leader until that queen is back."""
    cluster = start_cluster(queens=3 if change == "remove" else 1, queen_options=["--election-timeout", f"{SLOWNESS}s"])
    leader = cluster.await_leader()
    if change == "remove":
        dead, member = cluster.followers()
    else:
        dead = member = new_queen(cluster, "--standby")
        dead.start()
        await_(dead.is_up, "it is up")
        verb_ok(cluster, "add", dead.address, "--learner", "--wait", via=leader)
    cluster.await_caught_up(dead)
    dead.pause()  # as if its machine had died: the connections stay open
    refused = verb(cluster, change, member.address, "--timeout", f"{30 * SLOWNESS}", via=leader)
    dead.kill()
    assert refused.returncode == 6, refused
    assert leader.call("PUT", "/kv/a", b"1").status == 201


def test_a_removed_leader_steps_down_and_does_not_disturb_the_others(start_cluster):
    cluster = start_cluster(queens=4)
    removed = cluster.await_leader()
    cluster.put("a", b"1")
    verb_ok(cluster, "remove", identity(removed))
    new_leader = await_(lambda: cluster.leader(other_than=removed), "another one leads")
    assert removed.address not in members(cluster)
    listed = verb_ok(cluster, via=removed).splitlines()
    assert any(new_leader.address in line and "LEADER" in line for line in listed), "'hive members' asks the leader"

    def says_so():
        health = removed.health()
        return health["standing"] == "removed" and "removed" in health["reason"] and health["status"] == "NOT_READY"

    await_(says_so, "it says that it was removed")
    await_(lambda: "was removed from the group" in removed.log_text(), "and its log does")
    for restarts in range(2):
        leader = cluster.leader()
        before = leader.health()["transitions"][-1]
        own_term = removed.health()["term"]
        time.sleep(1.5 * SLOWNESS)
        assert removed.health()["term"] <= max(own_term, leader.health()["term"])
        assert removed.health()["raft_state"] != "LEADER"
        if leader.health()["transitions"][-1] != before:
            # On a busy machine there may be elections, but never because of the removed queen.
            assert "removed" not in str(leader.health()["transitions"])
        assert removed.address not in members(cluster), "it does not come back by itself"
        if restarts == 0:
            removed.restart()
            await_(says_so, "it still knows")
    assert cluster.put("b", b"1").status == 201
    await_(says_so, "it still says that it was removed")
    for queen in cluster.queens:
        if queen is not removed:
            queen.kill()  # else `wait` finds the leader through them
    for command in ("put", "a", "1"), ("wait",):
        result = hive(*command, "--connect", removed.address, "--timeout", "1s", environment=cluster.environment)
        assert result.returncode == 3 and f"{removed.address} was removed from the cluster" in result.stderr.decode(), result
    for path in "/kv/a", "/tasks", "/watch":
        answer = removed.call("GET", path)
        assert answer.status == 503 and "was removed from the cluster" in answer.json()["detail"], path


def test_a_queen_removed_while_it_was_down_is_notified_by_the_others(start_cluster):
    cluster = start_cluster(queens=4)
    removed = cluster.followers()[0]
    removed.kill()
    verb_ok(cluster, "remove", removed.address)
    leader = cluster.await_leader()
    term = leader.health()["term"]
    removed.start()
    await_(lambda: removed.health()["standing"] == "removed", "its votes are refused with the reason")
    assert "removed" in removed.health()["reason"]
    assert leader.health()["term"] == term
    # After it was added again, it is a normal member, with the log that it has.
    verb_ok(cluster, "add", removed.address, "--wait", via=leader)
    assert kind(cluster, removed) == "voter"
    await_(lambda: removed.health()["standing"] == "voter" and removed.health()["reason"] is None, "all is well")


@pytest.mark.parametrize("snapshots", [False, True], ids=["whole-log", "snapshots"])
def test_a_learner_removed_while_it_was_down_is_notified_and_can_be_added_again(start_cluster, snapshots):
    """A learner requests no votes, which would be refused. So it polls GET /members, and does not rejoin by itself."""
    options = ["--snapshot-entries", "10"] if snapshots else []
    cluster = start_cluster(queens=3, queen_options=options)
    leader = cluster.await_leader()
    learner = new_queen(cluster, "--standby")
    learner.start()
    await_(learner.is_up, "it is up")
    verb_ok(cluster, "add", learner.address, "--learner", "--wait", via=leader)
    for i in range(30):
        cluster.put(f"w{i}", b"x")
    cluster.await_caught_up(learner)
    if snapshots:
        await_(lambda: learner.health()["log"]["snapshot"] > 10, "it has a snapshot of its own")
    learner.kill()
    verb_ok(cluster, "remove", learner.address, via=leader)
    learner.arguments.remove("--standby")
    learner.arguments += ["--join", leader.address]
    learner.start()
    await_(lambda: learner.health()["standing"] == "removed", "it is told")
    assert "hive members add" in learner.health()["reason"] and "empty" in learner.health()["reason"]
    deadline = time.monotonic() + 1
    while time.monotonic() < deadline:
        assert learner.address not in members(cluster)
    verb_ok(cluster, "add", learner.address, "--wait", via=leader)
    assert kind(cluster, learner) == "voter"
    await_(lambda: learner.health()["standing"] == "voter" and learner.health()["reason"] is None, "all is well")


# ---- while a snapshot is on its way ----


def start_joiner_with_a_full_disk(start_cluster):
    """A group, and a joining queen whose files cannot grow beyond a part of the snapshot."""
    cluster = start_cluster(queens=3, queen_options=["--snapshot-entries", "10"])
    leader = cluster.await_leader()
    for i in range(30):
        cluster.put(f"w{i}", b"x" * 200_000)
    await_(lambda: leader.health()["log"]["first"] > 10, "the leader has let go of the beginning")
    joiner = new_queen(cluster, "--join", leader.address)
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (2_000_000, hard))
    try:
        joiner.start()
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))

    def says_what_hinders_it():
        reason = joiner.health()["reason"] or ""
        return "cannot install the leader's snapshot" in reason and "the log is on its way" in reason

    await_(says_what_hinders_it, "it says what hinders it")
    return cluster, leader, joiner


def test_a_joining_queen_reports_a_full_disk_until_there_is_space(start_cluster):
    cluster, _, joiner = start_joiner_with_a_full_disk(start_cluster)
    resource.prlimit(joiner.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    await_kind(cluster, joiner, "voter")
    await_(lambda: joiner.health()["standing"] == "voter" and joiner.health()["reason"] is None, "all is well")


def test_a_joining_queen_removed_during_its_snapshot_transfer_stays_removed(start_cluster):
    cluster, leader, joiner = start_joiner_with_a_full_disk(start_cluster)
    verb_ok(cluster, "remove", joiner.address, via=leader)
    await_(lambda: joiner.health()["standing"] == "removed", "it is told")
    assert "hive members add" in joiner.health()["reason"]
    assert "was removed from the group" in joiner.log_text()
    joiner.restart()
    await_(lambda: joiner.health()["standing"] == "removed", "it asks again, as it has nothing but its id")
    assert joiner.address not in members(cluster)
    joiner.kill()
    wipe(joiner)  # as its message says
    joiner.start()
    await_kind(cluster, joiner, "voter")
    await_(lambda: joiner.health()["standing"] == "voter" and joiner.health()["reason"] is None, "all is well")


@pytest.mark.parametrize("snapshots", [False, True], ids=["whole-log", "snapshots"])
def test_a_joining_queen_that_was_removed_does_not_join_again(start_cluster, snapshots):
    """Even though --join is still on its command line."""
    options = ["--snapshot-entries", "10"] if snapshots else []
    cluster = start_cluster(queens=3, queen_options=options)
    leader = cluster.await_leader()
    for i in range(50):
        cluster.put(f"w{i}", b"x")
    fourth = new_queen(cluster, "--join", leader.address)
    fourth.start()
    await_kind(cluster, fourth, "voter")
    for i in range(50):
        cluster.put(f"w{i}", b"y")
    cluster.await_caught_up(fourth)
    if snapshots:
        await_(lambda: fourth.health()["log"]["snapshot"] > 50, "it has a snapshot of its own")
    verb_ok(cluster, "remove", fourth.address, via=leader)
    await_(lambda: fourth.health()["standing"] == "removed", "it knows")
    fourth.restart()
    await_(lambda: fourth.health()["standing"] == "removed", "it still knows")
    deadline = time.monotonic() + 1
    while time.monotonic() < deadline:
        assert fourth.address not in members(cluster)


# ---- handing over ----


def test_leadership_is_transferred_to_the_chosen_queen(start_cluster):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    term = leader.health()["term"]
    target = cluster.followers()[0]
    by_name = target.address.replace("127.0.0.1", "localhost")
    assert f"{target.address} is the leader now" in verb_ok(cluster, "transfer", by_name, via=leader)
    assert cluster.await_leader() is target
    for via in (target, leader):
        assert f"{target.address} is the leader now" in verb_ok(cluster, "transfer", target.address, via=via)
    assert target.health()["term"] == term + 1, "one election, the planned one"
    verb_ok(cluster, "transfer", identity(leader), via=leader)
    assert cluster.await_leader() is leader
    assert "is the leader now" in verb_ok(cluster, "transfer")
    assert cluster.await_leader() is not leader


def test_writes_continue_during_transfers(start_cluster):
    cluster = start_cluster(queens=3)
    with Writer(cluster) as writer:
        for _ in range(5):
            writer.await_more(10)
            verb_ok(cluster, "transfer")
        writer.await_more(10)
        acknowledged = writer.stop()
    queen = cluster.followers()[0]
    cluster.await_caught_up(queen)
    assert keys_at(cluster, queen) >= set(acknowledged)


def reasons_of(queen):
    return [transition["reason"] for transition in queen.health()["transitions"]]


@pytest.mark.parametrize("queens", [2, 3])
def test_a_leader_transfers_its_leadership_before_it_stops(start_cluster, queens):
    cluster = start_cluster(queens=queens, queen_options=Cluster.calm_timers())
    leader = cluster.await_leader()
    cluster.put("a", b"1")
    others = [q for q in cluster.queens if q is not leader]
    assert leader.terminate() == 0
    await_(lambda: any("leadership transfer" in reasons_of(q) for q in others), "another one was asked to lead")


def test_a_leader_that_died_is_noticed_at_once(start_cluster):
    """By its closed and refused connections, not by the election timeout."""
    cluster = start_cluster(queens=3, queen_options=["--election-timeout", "2s-3s"])
    leader = cluster.await_leader()
    cluster.put("a", b"1")
    followers = cluster.followers()
    for queen in followers:
        cluster.await_caught_up(queen)
    leader.kill()
    await_(lambda: any("leader process ended" in reasons_of(q) for q in followers), "a follower has noticed")
    cluster.await_leader(other_than=leader)
    assert cluster.put("b", b"1").status in (200, 201)


def test_a_lease_does_not_outlast_the_shorter_timeouts_of_other_queens(start_cluster):
    cluster = start_cluster(queens=3, queen_options=["--read-lease", "--enable-faults"])
    slow, *others = cluster.queens
    slow.terminate()
    slow.arguments += ["--election-timeout", f"{5 * SLOWNESS}s-{6 * SLOWNESS}s"]
    slow.start()
    await_(lambda: verb(cluster, "transfer", slow.address).returncode == 0, "the queen with the long timeout leads")
    assert cluster.put("a", b"old", via=slow).status == 201 and cluster.get("a", via=slow) == b"old"
    for queen, peers in (slow, others), *((other, [slow]) for other in others):
        assert queen.call("PUT", "/faults", {"rules": [{"to": peer.address, "cut": True} for peer in peers]}).status == 200
    await_(lambda: any(other.call("PUT", "/kv/a?forward=0", b"new").status == 200 for other in others), "another one leads")
    assert slow.call("GET", "/kv/a").status == 503


def test_reads_by_lease_wait_for_the_timeout(start_cluster):
    """If reads rely on the lease, no other queen may be elected before the lease has expired."""
    cluster = start_cluster(queens=3, queen_options=["--election-timeout", "1s-2s", "--read-lease"])
    leader = cluster.await_leader()
    cluster.put("a", b"1")
    assert cluster.get("a", via=leader) == b"1"
    start = time.monotonic()
    leader.kill()
    cluster.await_leader(other_than=leader)
    assert time.monotonic() - start > 0.7
    assert cluster.get("a") == b"1"


# ---- what is refused ----


def test_wrong_changes_are_refused_with_advice(start_cluster, tmp_path, dead_address):
    cluster = start_cluster(queens=2, drones=1)
    leader = cluster.await_leader()
    follower = next(q for q in cluster.queens if q is not leader)
    with Cluster(tmp_path / "other", queens=1) as other:
        other.await_leader()
        stranger = other.queens[0]
        cases = [
            (["remove", dead_address], 5, "no member has this id or address"),
            (["promote", "123"], 5, "no member has this id or address"),
            (["promote", follower.address], 6, "already"),
            (["transfer", dead_address], 5, "no member"),
            (["add", follower.address], 6, "already"),
            (["add", cluster.drones[0].address], 1, "is not a queen"),
            (["add", stranger.address], 6, "is a member of another group"),
            (["add", dead_address, "--timeout", "300ms"], 3, "no answer from"),
            (["add"], 2, "address"),
            (["frob"], 2, "frob"),
        ]
        for arguments, status, message in cases:
            for via in (leader, follower):
                result = verb(cluster, *arguments, via=via)
                assert result.returncode == status, (arguments, result)
                assert message in result.stderr.decode(), (arguments, result)
    verb_ok(cluster, "remove", follower.address)
    last = verb(cluster, "remove", leader.address, via=leader)
    assert last.returncode == 6 and "this is the last voter" in last.stderr.decode(), last
    no_token = {name: value for name, value in cluster.environment.items() if name != "HIVE_TOKEN"}
    refused = hive("members", "remove", leader.address, "--connect", leader.address, environment=no_token)
    assert refused.returncode == 1 and "token" in refused.stderr.decode(), refused


def test_invalid_member_requests_are_refused(start_cluster, dead_address):
    cluster = start_cluster(queens=2, drones=1)
    leader = cluster.await_leader()
    follower = next(q for q in cluster.queens if q is not leader)
    fine = {"id": "77", "address": dead_address, "kind": "learner"}
    wrong = [
        ("", "object"),
        ({}, '"id"'),
        (fine | {"id": 77}, '"id"'),
        (fine | {"id": "0"}, '"id"'),
        (fine | {"id": "x"}, '"id"'),
        (fine | {"address": "nowhere"}, '"address"'),
        (fine | {"address": "127.0.0.1:0"}, '"address"'),
        (fine | {"kind": "voter"}, '"kind"'),
        (fine | {"kind": 1}, '"kind"'),
    ]
    for body, message in wrong:
        answer = leader.call("POST", "/members", body)
        assert answer.status == 400 and answer.problem == "bad-request" and message in answer.json()["detail"], answer
    # Each address belongs to one queen, and these are running.
    for queen, address in [(leader, leader.address), (follower, follower.address), (leader, follower.address)]:
        answer = queen.call("POST", "/members", fine | {"address": address})
        assert answer.status == 409 and answer.problem == "address-taken", answer
    for method, path in [("POST", "/members"), ("DELETE", "/members/77"), ("POST", "/members/77/promote"),
                         ("POST", "/members/best/transfer")]:
        body = fine if path == "/members" else None
        assert follower.call(method, path, body, token=None).status == 401
        assert call(leader.address, method, path, body, token="wrong" + TOKEN).status == 401
        path += "?forward=0"
        answer = follower.call(method, path, body)
        assert answer.status == 307 and answer.headers["location"] == f"http://{leader.address}{path}", answer
        assert cluster.drones[0].call(method, path, body).problem == "wrong-mode"
    assert leader.call("DELETE", "/members/77").status == 404
    assert leader.call("DELETE", "/members").status == 405
    assert leader.call("GET", "/members", token=None).status == 200
    # A learner that does not run has no effect, and can be removed again.
    answer = leader.call("POST", "/members", fine)
    assert answer.status == 200 and answer.json()["id"] == "77" and answer.json()["index"] > 0, answer
    assert leader.call("POST", "/members", fine).problem == "already-member"
    assert leader.call("POST", "/members/77/promote").problem == "not-caught-up"
    assert cluster.put("a", b"1").status == 201
    assert members(cluster)[dead_address]["kind"] == "learner"
    assert leader.call("DELETE", f"/members/{dead_address}").status == 200
    assert len(members(cluster)) == 2


def test_a_live_queen_keeps_its_address_also_with_rare_heartbeats(start_cluster):
    cluster = start_cluster(queens=3, queen_options=["--heartbeat", "2s", "--election-timeout", "6-8s"])
    leader = cluster.await_leader()
    follower = cluster.followers()[0]
    cluster.await_caught_up(follower)

    def silence_ms():
        health = leader.health()
        return health["now_ms"] - next(p["last_ack_ms"] for p in health["peers"] if p["address"] == follower.address)

    await_(lambda: 1100 < silence_ms() < 1700, "the last heartbeat is more than a second ago")
    answer = leader.call("POST", "/members", {"id": "77", "address": follower.address})
    assert answer.problem == "address-taken", answer
    for queen in cluster.queens:  # with these timers, a leader that stops waits long for a successor
        queen.kill()


def test_a_new_leader_does_not_take_a_queen_that_has_not_replied_yet_for_dead(start_cluster):
    cluster = start_cluster(queens=3, queen_options=["--election-timeout", f"{8 * SLOWNESS}s"])
    old = cluster.await_leader()
    new, slow = cluster.followers()
    cluster.await_caught_up(new)
    slow.pause()
    verb_ok(cluster, "transfer", new.address, via=old)
    answer = new.call("POST", "/members", {"id": "77", "address": slow.address})
    slow.resume()
    assert answer.problem == "too-early", answer
    for queen in cluster.queens:  # with these timers, a leader that stops waits long for a successor
        queen.kill()


def test_a_queen_that_is_too_old_for_the_group_is_refused(start_cluster, dead_address):
    cluster = start_cluster(queens=1)
    leader = cluster.await_leader()
    queen = {"id": "77", "address": dead_address, "kind": "joining"}  # what version 0.3.0 sends
    answer = leader.call("POST", "/members", queen, headers={"Hive-Node": queen["address"]})
    assert (answer.status, answer.problem) == (409, "too-old")
    assert "upgrade" in answer.json()["detail"]
