"""Simulated network faults: rules in the nodes drop and delay messages between nodes. Clients notice only the
consequences."""

import concurrent.futures
import time

import pytest
from cluster import PATIENCE_S, SLOWNESS, await_, hive
from programs import IMPATIENT


@pytest.fixture
def start_faulty(start_cluster):
    def start(queen_options=(), drone_options=(), **options):
        return start_cluster(queen_options=["--enable-faults", *queen_options],
                             drone_options=["--enable-faults", *drone_options], **options)

    return start


def set_faults(node, *rules):
    answer = node.call("PUT", "/faults", {"rules": list(rules)})
    assert answer.status == 200, answer


def cut(a, *others):
    """In both directions: a rule on each node."""
    set_faults(a, *({"to": other.address, "cut": True} for other in others))
    for other in others:
        set_faults(other, {"to": a.address, "cut": True})


def heal(cluster):
    for node in cluster.nodes:
        if node.is_running():
            set_faults(node)


def state(node):
    return node.health()["raft_state"]


def await_equal_logs(cluster):
    def are_equal():
        logs = [queen.health()["log"] for queen in cluster.queens]
        return len({(log["last"], log["commit"], log["applied"]) for log in logs}) == 1

    await_(are_equal, "all logs are equal")


def test_a_follower_that_only_the_leader_cannot_reach_does_not_fill_its_log(start_faulty):
    """The others refuse to elect it, several times a second."""
    cluster = start_faulty(queens=5)
    leader, lonely = cluster.await_leader(), cluster.followers()[0]
    cut(leader, lonely)
    refusals = set()

    def has_tried_often():
        refusals.update(t["time_ms"] for t in lonely.health()["transitions"] if t["reason"] == "lost the pre-vote")
        return len(refusals) >= 10

    await_(has_tried_often, "it was refused ten times")
    assert 1 <= lonely.log_text().count("lost the pre-vote") < 5  # once or twice, unless a busy machine causes real elections
    heal(cluster)
    cluster.await_caught_up(lonely)


def test_a_disconnected_leader_steps_down_with_a_reason_and_follows_when_healed(start_faulty):
    cluster = start_faulty(queens=3)
    old = cluster.await_leader()
    term = old.health()["term"]
    others = [queen for queen in cluster.queens if queen is not old]
    cut(old, *others)
    new = cluster.await_leader(other_than=old)
    assert new.health()["term"] > term
    await_(lambda: state(old) != "LEADER", "the old leader has stepped down")
    health = old.health()
    assert health["status"] == "NOT_READY"
    assert health["reason"], health
    assert any("majority" in (t["reason"] or "") for t in health["transitions"]), health["transitions"]
    assert {rule["to"] for rule in health["faults"]} == {other.address for other in others}
    assert all(rule["cut"] for rule in health["faults"])
    assert cluster.put("a", b"1", via=new).status == 201
    heal(cluster)
    assert old.health()["faults"] == []
    await_(lambda: [state(queen) for queen in cluster.queens].count("LEADER") == 1, "one queen leads")
    await_equal_logs(cluster)
    assert cluster.get("a") == b"1"


def test_a_disconnected_queen_answers_its_clients(start_faulty):
    cluster = start_faulty(queens=3)
    follower = cluster.followers()[0]
    assert cluster.put("a", b"1").status == 201
    cluster.await_caught_up(follower)
    cut(follower, *(queen for queen in cluster.queens if queen is not follower))
    assert follower.call("GET", "/kv/a?consistency=stale").body == b"1"
    assert follower.health()["address"] == follower.address


def test_a_leader_that_receives_nothing_steps_down(start_faulty):
    """In one direction: the followers receive the leader's messages, but their replies are lost."""
    cluster = start_faulty(queens=3)
    old = cluster.await_leader()
    term = old.health()["term"]
    for other in cluster.queens:
        if other is not old:
            set_faults(other, {"to": old.address, "cut": True})
    await_(lambda: any(t["term"] >= term and t["state"] == "FOLLOWER" and "majority" in (t["reason"] or "")
                       for t in old.health()["transitions"]), "the leader steps down for want of a quorum")
    heal(cluster)
    cluster.await_leader()
    assert cluster.put("a", b"1").status == 201
    await_equal_logs(cluster)


def test_a_follower_that_receives_nothing_does_not_disturb_the_leader(start_faulty):
    """In one direction: the leader's messages to one follower are lost. It requests votes, and the others refuse."""
    cluster = start_faulty(queens=3)
    leader = cluster.await_leader()
    follower = cluster.followers()[0]
    term = leader.health()["term"]
    set_faults(leader, {"to": follower.address, "cut": True})
    await_(lambda: state(follower) == "CANDIDATE", "the follower misses its leader")
    await_(lambda: b" PRE-VOTE " in hive("status", "--connect", leader.address).stdout, "it is shown")
    assert cluster.put("a", b"1", via=leader).status == 201
    heal(cluster)
    await_(lambda: state(follower) == "FOLLOWER" and follower.health()["leader"], "the follower is back")
    await_equal_logs(cluster)
    assert {queen.health()["term"] for queen in cluster.queens} == {term}


def test_the_status_names_a_queen_that_the_leader_does_not_hear(start_faulty):
    """In one direction: the follower gets the leader's messages, so by itself it seems healthy."""
    cluster = start_faulty(queens=3)
    leader, follower = cluster.await_leader(), cluster.followers()[0]
    set_faults(follower, {"to": leader.address, "cut": True})

    def notes():
        rows = hive("status", "--connect", leader.address).stdout.decode().splitlines()
        return [row for row in rows if "no answers" in row]

    await_(notes, "there is a note")
    assert len(notes()) == 1 and state(follower) == "FOLLOWER" and follower.health()["reason"] is None
    heal(cluster)
    await_(lambda: not notes(), "the note is gone")


@pytest.mark.parametrize("is_healed", [True, False])
def test_healing_a_link_or_lowering_its_delay_releases_its_delayed_messages(start_faulty, is_healed):
    """Packet loss delays some for most of a minute, and all others would wait behind them."""
    cluster = start_faulty(queens=2)
    leader = cluster.await_leader()
    follower = next(queen for queen in cluster.queens if queen is not leader)
    set_faults(leader, {"to": follower.address, "delay_ms": 60000})
    last = leader.health()["log"]["last"]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        write = pool.submit(leader.call, "PUT", "/kv/a", b"1")
        await_(lambda: leader.health()["log"]["last"] > last, "the entry is on its way")
        set_faults(leader, *([] if is_healed else [{"to": follower.address, "delay_ms": 1}]))
        assert write.result().status == 201


def test_a_delay_slows_writes_down(start_faulty):
    delay_ms = 150
    round_trip_s = 2 * (delay_ms - 2) / 1000  # timers count whole milliseconds
    cluster = start_faulty(queens=3)
    leader = cluster.await_leader()
    assert cluster.put("a", b"1", via=leader).status == 201
    others = [queen for queen in cluster.queens if queen is not leader]
    set_faults(leader, *({"to": other.address, "delay_ms": delay_ms} for other in others))
    for other in others:
        set_faults(other, {"to": leader.address, "delay_ms": delay_ms})
    start = time.monotonic()
    assert leader.call("PUT", "/kv/a", b"2").status == 200
    assert time.monotonic() - start >= round_trip_s
    start = time.monotonic()
    assert leader.call("GET", "/kv/a").body == b"2"  # needs a quorum
    assert time.monotonic() - start >= round_trip_s
    assert leader.health()["raft_state"] == "LEADER"
    heal(cluster)
    await_equal_logs(cluster)


def test_writes_succeed_although_one_message_in_three_is_lost(start_faulty):
    cluster = start_faulty(queens=3, queen_options=["--request-timeout", "20s"])
    cluster.await_leader()
    for queen in cluster.queens:
        set_faults(queen, *({"to": other.address, "loss_percent": 30} for other in cluster.queens if other is not queen))
    for i in range(3):
        await_(lambda: written(cluster, f"k{i}"), f"write {i} is acknowledged", seconds=3 * PATIENCE_S)
    heal(cluster)
    assert [cluster.get(f"k{i}") for i in range(3)] == [b"v"] * 3
    await_equal_logs(cluster)


def written(cluster, key):
    """One attempt at each queen. By chance, lost messages can leave the cluster without a leader for a long time."""
    return any(queen.call("PUT", f"/kv/{key}", b"v").status in (200, 201) for queen in cluster.queens)


def test_a_disconnected_drone_is_suspect_then_lost_and_registers_again(start_faulty):
    cluster = start_faulty(queens=3, drones=2, queen_options=[*IMPATIENT, f"--drone-lost={4 * SLOWNESS}s"])
    drone, other = cluster.drones
    cut(drone, *cluster.queens)

    def seen():
        return cluster.await_leader().health()["drones"]

    await_(lambda: seen()[drone.address]["state"] == "suspect", "the drone is suspect")
    await_(lambda: drone.address not in seen(), "the drone is lost")
    cluster.await_drones(other)
    task = cluster.submit("to whom it may concern")
    await_(lambda: cluster.task(task)["state"] == "succeeded", "the other drone does the task")
    heal(cluster)
    cluster.await_drones()


def test_the_death_of_a_leader_is_not_noticed_through_a_cut(start_faulty):
    """If the leader dies, closed connections report it within milliseconds. Here both followers are cut off from the
    leader, so they wait for their election timeouts, which are long."""
    cluster = start_faulty(queens=3, queen_options=["--election-timeout", "2000-2500ms", "--heartbeat", "50ms"])
    leader = cluster.await_leader()
    others = [queen for queen in cluster.queens if queen is not leader]
    cut(leader, *others)
    leader.kill()
    new = cluster.await_leader(other_than=leader)
    reasons = [t["reason"] for t in new.health()["transitions"] if t["state"] == "CANDIDATE"]
    assert reasons and not any("process" in reason or "gone" in reason for reason in reasons), reasons
    for other in others:
        assert "the leader's process has ended" not in other.log_text()


@pytest.mark.parametrize("role", ["queen", "drone"])
def test_without_the_option_nothing_can_be_set(start_cluster, role):
    cluster = start_cluster(queens=1, drones=1)
    node = cluster.queens[0] if role == "queen" else cluster.drones[0]
    for method, body in (("PUT", {"rules": []}), ("GET", None)):
        answer = node.call(method, "/faults", body)
        assert (answer.status, answer.problem) == (403, "faults-disabled")
        assert "--enable-faults" in answer.json()["detail"]
    assert "faults" not in node.health()


def test_fault_rules_need_the_token_and_are_checked(start_faulty):
    cluster = start_faulty(queens=1)
    queen = cluster.queens[0]
    await_(queen.is_up, "the queen is up")
    rules = {"rules": [{"to": "127.0.0.1:1", "cut": False, "delay_ms": 50, "jitter_ms": 10, "loss_percent": 12.5}]}
    for token in (None, "wrong"):
        assert queen.call("PUT", "/faults", rules, token=token).status == 401
    assert queen.health()["faults"] == []
    assert queen.call("PUT", "/faults", rules).json() == rules
    for bad in (b"", b"[]", {"rules": 1}, {"rules": [{"to": "q1"}]}, {"rules": [{"to": "127.0.0.1:1", "loss_percent": 101}]},
                {"rules": [{"to": "127.0.0.1:1", "delay_ms": -1}]}):
        answer = queen.call("PUT", "/faults", bad)
        assert (answer.status, answer.problem) == (400, "bad-request"), answer
    assert queen.call("GET", "/faults").json() == rules
    assert queen.health()["faults"] == rules["rules"]
    queen.restart()
    await_(queen.is_up, "the queen is back")
    assert queen.health()["faults"] == []


def wait(cluster, *options):
    return hive("wait", "--connect", ",".join(queen.address for queen in cluster.queens), *options,
                environment=cluster.environment)  # fmt: skip


@pytest.mark.parametrize("check", ["wait", "readyz"])
def test_a_restarted_queen_is_awaited_until_it_has_caught_up(start_faulty, check):
    """Only then may the next one be restarted. Constant writes do not prevent that."""
    cluster = start_faulty()
    leader, follower = cluster.await_leader(), cluster.followers()[0]
    follower.kill()
    cluster.fill((f"key-{i}", b"x" * 1000000) for i in range(20))
    commit = leader.health()["log"]["commit"]
    set_faults(leader, {"to": follower.address, "delay_ms": 400})
    follower.start()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        if check == "wait":
            ready = pool.submit(lambda: wait(cluster, "--queens", "3").returncode == 0)
        else:
            ready = pool.submit(await_, lambda: follower.call("GET", "/readyz").status == 200, "it is ready")
        while not ready.done():
            cluster.put("load", b"1", via=leader)
    assert ready.result() and follower.health()["log"]["commit"] >= commit
    for _ in range(20):  # it is always behind by the delay
        cluster.put("load", b"1", via=leader)
        assert follower.call("GET", "/readyz").status == 200


def test_wait_counts_only_queens_that_answer_the_leader(start_faulty):
    cluster = start_faulty()
    leader, followers = cluster.await_leader(), cluster.followers()
    assert wait(cluster, "--queens", "3").returncode == 0
    assert wait(cluster, "--timeout", "1ms").returncode == 0
    set_faults(followers[0], {"to": leader.address, "cut": True})
    waiting = wait(cluster, "--queens", "3", "--timeout", "0.3")
    assert waiting.returncode == 3 and b"2 of 3 queens" in waiting.stderr
    assert wait(cluster, "--queens", "2").returncode == 0


def test_wait_does_not_count_learners(start_faulty):
    """They do not help if the next voter is restarted."""
    cluster = start_faulty(queens=1)
    leader, learner = cluster.await_leader(), cluster.add_queen("--standby")
    await_(learner.is_up, "the new queen is up")
    added = hive("members", "add", learner.address, "--learner", "--connect", leader.address, environment=cluster.environment)
    assert added.returncode == 0, added.stderr
    await_(lambda: learner.call("GET", "/readyz").status == 200, "it has caught up")
    waiting = wait(cluster, "--queens", "2", "--timeout", "0.5")
    assert waiting.returncode == 3 and b"1 of 2 queens" in waiting.stderr


def test_wait_does_not_trust_a_leader_that_has_just_lost_its_majority(start_faulty):
    cluster = start_faulty()
    for follower in cluster.followers():
        follower.kill()
    waiting = wait(cluster, "--timeout", "0.1", "--json")
    assert waiting.returncode == 3 and b"/no-leader" in waiting.stdout
