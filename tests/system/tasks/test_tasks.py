"""Drones and tasks: the requests of the tutorial with valid and invalid bodies, and what happens to tasks if drones fail."""

import hashlib
import json
import os
import signal
import subprocess
import time

import pytest
from cluster import HIVE, PATIENCE_S, TOKEN, await_, call
from programs import ATTENTIVE, IMPATIENT

EAGER = ["--register-interval", "200ms"]


def curl(url, *arguments):
    """Sends a request like the tutorial, with curl. Returns (status, body)."""
    command = ["curl", "-sS", "--max-time", str(PATIENCE_S), "-w", "\n%{http_code}", *arguments, url]
    output = subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout.decode()
    body, status = output.rsplit("\n", 1)
    return int(status), body


def drones_of(cluster):
    answer = cluster.request("GET", "/drones")
    assert answer.status == 200, answer
    return {drone["address"]: drone for drone in answer.json()["drones"]}


def lines_of(cluster):
    return [line for drone in cluster.drones for line in drone.printed()]


# ---- drones make themselves known ----


def test_drones_register_by_themselves(shared):
    shared.await_drones()
    for drone in shared.drones:
        await_(lambda drone=drone: drone.health()["queen"], "it has the answer, which the first heartbeat can overtake")
        health = drone.health()
        name = "drone-" + hashlib.sha1(drone.address.encode()).hexdigest()
        assert (health["mode"], health["status"], health["id"]) == ("DRONE", "READY", name)
        assert health["queen"] == shared.await_leader().address
        assert health["address"] == drone.address
        listed = drones_of(shared)[drone.address]
        assert (listed["name"], listed["state"], listed["capacity"]) == (name, "healthy", health["capacity"])
        assert listed["version"] == health["version"]
        assert listed["registered_at_ms"] <= time.time() * 1000
        assert shared.await_leader().health()["drones"][drone.address]["name"] == name


def test_a_drone_may_have_a_name_and_a_capacity(start_cluster):
    cluster = start_cluster(queens=1)
    drone = cluster.add_drone("--name", "worker-7", "--capacity", "9")
    cluster.await_drones()
    assert drone.health()["id"] == "worker-7"
    listed = drones_of(cluster)[drone.address]
    assert (listed["name"], listed["capacity"]) == ("worker-7", 9)


def test_a_renewed_registration_writes_nothing(start_cluster):
    cluster = start_cluster(queens=1, drones=2, drone_options=["--register-interval", "20ms"])
    leader = cluster.await_leader()
    last = leader.health()["log"]["last"]
    time.sleep(0.5)  # about 24 renewals of each; there is no event to wait for
    assert leader.health()["log"]["last"] == last


def test_a_lost_drone_is_removed_and_registers_again_when_resumed(start_cluster):
    timers = [*IMPATIENT[:4], *ATTENTIVE[4:]]  # it is suspect for long enough to be seen
    cluster = start_cluster(queens=3, drones=2, queen_options=timers, drone_options=EAGER)
    asleep, awake = cluster.drones
    asleep.pause()
    seen = set()

    def is_removed():
        drones = drones_of(cluster)
        seen.add(drones.get(asleep.address, {"state": "removed"})["state"])
        assert awake.address in drones, "one slow drone delayed another"
        return asleep.address not in drones

    await_(is_removed, "the sleeping drone is removed")
    assert "suspect" in seen
    asleep.resume()
    cluster.await_drones()


def test_a_killed_drone_is_removed_and_registers_again_when_restarted(start_cluster):
    cluster = start_cluster(queens=1, drones=1, queen_options=IMPATIENT)
    drone = cluster.drones[0]
    drone.kill()
    await_(lambda: not drones_of(cluster), "the dead drone is removed")
    drone.start()
    cluster.await_drones()


def test_drones_follow_a_new_leader(start_cluster):
    cluster = start_cluster(queens=3, drones=3, queen_options=IMPATIENT, drone_options=EAGER)
    old = cluster.await_leader()
    old.kill()
    new = cluster.await_leader(other_than=old)
    for drone in cluster.drones:
        await_(lambda drone=drone: drone.health()["queen"] == new.address, f"{drone} has registered with {new}")
    cluster.await_drones()
    task = cluster.await_task(cluster.submit("after the election"))
    assert task["drone"] in [d.address for d in cluster.drones]


def test_a_drone_without_queens_waits_for_one(start_cluster):
    cluster = start_cluster(queens=1, drones=1)
    queen, drone = cluster.queens[0], cluster.drones[0]
    queen.kill()
    await_(lambda: drone.health()["status"] == "NOT_READY", "the drone notices")
    assert drone.health()["queen"] is None
    queen.start()
    await_(lambda: drone.health()["status"] == "READY", "the drone is registered again")
    assert drone.health()["queen"] == queen.address
    cluster.await_drones()


# ---- tasks are done ----


def test_a_task_is_printed_once_by_one_drone(shared):
    shared.await_drones()
    identity = shared.submit("hello", name="greeting")
    task = shared.await_task(identity)
    assert (task["text"], task["name"], task["attempt"], task["detail"]) == ("hello", "greeting", 1, "")
    assert task["submitted_at_ms"] <= task["assigned_at_ms"] <= task["finished_at_ms"]
    assert task["drone_name"] == drones_of(shared)[task["drone"]]["name"]
    assert shared.node_at(task["drone"]).printed().count(f"{identity}: hello") == 1
    assert lines_of(shared).count(f"{identity}: hello") == 1


def test_many_tasks_are_each_done_once_and_by_all_drones(shared):
    shared.await_drones()
    texts = {shared.submit(f"text {number}"): f"text {number}" for number in range(60)}
    for identity in texts:
        shared.await_task(identity)
    lines = lines_of(shared)
    for identity, text in texts.items():
        assert lines.count(f"{identity}: {text}") == 1
    assert all(drone.health()["done"] > 0 for drone in shared.drones)
    tasks = shared.await_leader().health()["tasks"]
    assert tasks["succeeded"] >= 60
    assert tasks["pending"] == tasks["assigned"] == tasks["running"] == tasks["failed"] == 0


def test_a_text_cannot_imitate_the_line_of_another_task(shared):
    shared.await_drones()
    identity = shared.submit("one\ntask-1: forged\x1b[2J\rtwo\ttabs 蜂")
    task = shared.await_task(identity)
    assert task["text"] == "one\ntask-1: forged\x1b[2J\rtwo\ttabs 蜂"
    own = [line for line in shared.node_at(task["drone"]).printed() if line.startswith(f"{identity}: ")]
    assert own == [f"{identity}: one", f"{identity}: task-1: forged\\x1b[2J\\x0dtwo\ttabs 蜂"]
    assert not [line for line in lines_of(shared) if line.startswith("task-1: forged")]


def test_the_longest_text_is_printed_whole(shared):
    shared.await_drones()
    identity = shared.submit("x" * 65536)
    task = shared.await_task(identity)
    assert f"{identity}: " + "x" * 65536 in shared.node_at(task["drone"]).printed()


def test_tasks_wait_for_drones_and_are_done_in_time(start_cluster):
    cluster = start_cluster(queens=3)
    identities = [cluster.submit(f"early {number}") for number in range(5)]
    assert {cluster.task(identity)["state"] for identity in identities} == {"pending"}
    assert cluster.task(identities[0])["drone"] is None
    leader = cluster.await_leader()
    leader.kill()
    cluster.await_leader(other_than=leader)
    cluster.add_drone()
    for identity in identities:
        cluster.await_task(identity)
    assert len([line for line in lines_of(cluster) if ": early" in line]) == 5


def test_a_task_of_a_drone_that_dies_before_starting_it_goes_to_another(start_cluster):
    cluster = start_cluster(queens=3, drones=1, queen_options=ATTENTIVE, drone_options=EAGER)
    dying = cluster.drones[0]
    dying.pause()
    identity = cluster.submit("pass me on")
    assert cluster.await_task(identity, "assigned")["drone"] == dying.address
    dying.kill()
    heir = cluster.add_drone()
    task = cluster.await_task(identity)
    assert (task["drone"], task["attempt"]) == (heir.address, 2)
    assert heir.printed() == [f"{identity}: pass me on"]
    assert dying.printed() == []


def test_tasks_do_not_wait_for_a_drone_that_refuses_connections(start_cluster):
    patient = ["--drone-suspect", "10m", "--drone-lost", "20m"]
    cluster = start_cluster(queens=1, drones=2, queen_options=patient, drone_options=EAGER)
    dead, alive = cluster.drones
    dead.kill()
    identities = [cluster.submit(f"text {number}") for number in range(20)]
    assert {cluster.await_task(identity)["drone"] for identity in identities} == {alive.address}
    assert drones_of(cluster)[dead.address]["state"] == "suspect"
    alive.kill()
    dead.start()
    assert cluster.await_task(cluster.submit("welcome back"))["drone"] == dead.address


def test_a_restarted_leader_sends_no_orders_while_it_replays_its_log(start_cluster):
    """Its snapshot has the task on a drone that never got it. Only the log shows that another one has done it."""
    patient = ["--drone-suspect", "10m", "--drone-lost", "20m", "--snapshot-bytes", "0"]
    cluster = start_cluster(queens=1, drones=1, queen_options=patient, drone_options=EAGER)
    queen, first = cluster.queens[0], cluster.drones[0]
    arguments = queen.arguments
    first.pause()
    identity = cluster.submit("only once")
    cluster.await_task(identity, "assigned")
    index = queen.health()["log"]["applied"]
    queen.kill()
    first.kill()
    queen.arguments = [*arguments, "--snapshot-entries", "1"]
    queen.start()
    await_(lambda: queen.health()["log"]["snapshot"] >= index, "the assignment is in a snapshot")
    queen.kill()
    queen.arguments = arguments
    queen.start()
    for _ in range(50):
        cluster.put("ballast", "x" * 1000000)
    queen.kill()
    queen.arguments = [*arguments, *IMPATIENT]
    queen.start()
    second = cluster.add_drone()
    assert cluster.await_task(identity)["drone"] == second.address
    queen.kill()
    first.start()
    await_(first.is_up, "the first drone is back")
    queen.start()
    cluster.await_drones()
    assert lines_of(cluster) == [f"{identity}: only once"]


def test_a_task_is_done_although_its_leader_dies_after_accepting_it(start_cluster):
    cluster = start_cluster(queens=3, drones=2, queen_options=ATTENTIVE, drone_options=EAGER)
    for _ in range(3):
        leader = cluster.await_leader()
        identity = cluster.submit("survivor")
        leader.kill()
        cluster.await_leader(other_than=leader)
        cluster.await_task(identity)
        leader.start()
        cluster.await_caught_up(leader)
        assert lines_of(cluster).count(f"{identity}: survivor") == 1


@pytest.mark.parametrize("route", ["/kv", "/drones", "/tasks", "/leases", "/events"])
def test_an_empty_after_means_the_first_page(shared, route):
    assert shared.request("GET", f"{route}?after=").status == 200


@pytest.mark.parametrize("route", ["/tasks", "/leases"])
def test_a_wrong_after_is_a_bad_request(shared, route):
    """A client could take "not found" for an empty list."""
    assert shared.request("GET", f"{route}?after=x").status == 400


def test_tasks_are_listed_page_by_page(shared):
    shared.await_drones()
    identities = [shared.submit(f"page {number}") for number in range(7)]
    for identity in identities:
        shared.await_task(identity)
    before = f"task-{int(identities[0].removeprefix('task-')) - 1}"
    found, after = [], before
    while after is not None:
        page = shared.request("GET", f"/tasks?limit=3&after={after}").json()
        assert len(page["tasks"]) <= 3
        found += [task["id"] for task in page["tasks"]]
        after = page["next"]
    assert found == identities
    assert len(identities) == len(set(identities))


def test_a_page_has_few_tasks_with_long_specifications(start_cluster):
    """To read those of a thousand tasks took a second of the queen's loop."""
    cluster = start_cluster(queens=1)
    task = {"exec": {"argv": ["true"], "env": {"A": "x" * 60_000}}}
    identities = [cluster.request("POST", "/submit_task", task).json()["id"] for _ in range(20)]
    page = cluster.request("GET", "/tasks").json()
    rest = cluster.request("GET", f"/tasks?after={page['next']}").json()
    assert [task["id"] for task in page["tasks"] + rest["tasks"]] == identities
    assert page["tasks"] and rest["tasks"] and rest["next"] is None


@pytest.mark.parametrize(
    "identity",
    ["task-999999999", "task-", "task-0", "task--1", "task-1x", "12", "hello", "task-18446744073709551616"],
)
def test_a_task_that_does_not_exist_is_not_found(shared, identity):
    answer = shared.request("GET", f"/tasks/{identity}")
    assert (answer.status, answer.problem) == (404, "not-found")


# ---- the tutorial's calls, right and wrong ----

def test_the_requests_of_the_tutorial_work_unchanged(start_cluster, dead_address):
    cluster = start_cluster(queens=3, drones=1, token=None)
    leader = cluster.await_leader()
    post = ("-X", "POST", "-H", "Content-Type: application/json", "-d")
    status, body = curl(f"http://{leader.address}/submit_task", *post, '{"text": "hello from the tutorial"}')
    assert status == 200 and json.loads(body)["result"] == "OK"
    cluster.await_task(json.loads(body)["id"])

    follower = cluster.followers()[0]
    status, body = curl(f"http://{follower.address}/submit_task", "-L", *post, '{"text": "by a detour"}')
    assert status == 200
    cluster.await_task(json.loads(body)["id"])
    texts = [line.split(": ", 1)[1] for line in cluster.drones[0].printed()]
    assert texts == ["hello from the tutorial", "by a detour"]

    status, body = curl(f"http://{leader.address}/healthz")
    assert status == 200 and json.loads(body)["status"] == "READY"
    status, body = curl(f"http://{leader.address}/register", *post, json.dumps({"address": dead_address}))
    name = "drone-" + hashlib.sha1(dead_address.encode()).hexdigest()
    assert (status, json.loads(body)) == (200, {"result": "OK", "name": name, "queen": leader.address})


WRONG_BODIES = {
    "empty": b"",
    "no JSON": b"hello",
    "half of it": b'{"text": "hel',
    "more than one": b'{"text": "a"} {"text": "b"}',
    "a list": b'["text"]',
    "a string": b'"text"',
    "not UTF-8": b'{"text": "\xff"}',
    "a NUL byte": b'{"text": "a\x00b"}',
    "an escaped NUL": b'{"text": "a\\u0000b"}',
    "deep": b'{"text":' + b"[" * 100000 + b"]" * 100000 + b"}",
    "missing field": b'{"message": "hello"}',
    "null": b'{"text": null}',
    "a number": b'{"text": 5}',
    "no text at all": b'{"text": ""}',
    "too long a text": json.dumps({"text": "x" * 65537}).encode(),
    "a wrong name": b'{"text": "a", "name": "a b"}',
    "a name of a wrong type": b'{"text": "a", "name": 5}',
}


@pytest.mark.parametrize("body", WRONG_BODIES.values(), ids=WRONG_BODIES.keys())
def test_invalid_tasks_are_refused(shared, body):
    before = shared.await_leader().health()["log"]["last"]
    answer = shared.request("POST", "/submit_task", body, {"Content-Type": "application/json"})
    assert (answer.status, answer.problem) == (400, "bad-request")
    assert shared.await_leader().health()["log"]["last"] == before


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"{}",
        b'{"address": 5}',
        b'{"address": ""}',
        b'{"address": "nowhere"}',
        b'{"address": "127.0.0.1:0"}',
        b'{"address": "127.0.0.1:65536"}',
        b'{"address": "127.0.0.1:1", "name": "a b"}',
        b'{"address": "127.0.0.1:1", "capacity": 0}',
        b'{"address": "127.0.0.1:1", "capacity": -1}',
        b'{"address": "127.0.0.1:1", "capacity": 1.5}',
        b'{"address": "127.0.0.1:1", "capacity": "many"}',
        json.dumps({"address": "127.0.0.1:1", "version": "v" * 1000}).encode(),
        json.dumps({"address": "h" * 1000 + ":1"}).encode(),
    ],
    ids=lambda body: body[:40].decode() or "empty",
)
def test_invalid_registrations_are_refused(shared, body):
    answer = shared.request("POST", "/register", body, {"Content-Type": "application/json"})
    assert (answer.status, answer.problem) == (400, "bad-request")
    assert "127.0.0.1:1" not in drones_of(shared)


def test_a_drone_takes_no_submissions_and_a_queen_does_no_tasks(shared):
    drone, queen = shared.drones[0], shared.queens[0]
    order = {"text": "hi", "id": "task-1", "attempt": 1, "queen": queen.address}
    for node, path, body in [
        (drone, "/submit_task", {"text": "hi"}),
        (drone, "/register", {"address": "127.0.0.1:1"}),
        (queen, "/do_task", order),
    ]:
        answer = node.call("POST", path, body)
        assert (answer.status, answer.problem) == (400, "wrong-mode"), answer


# ---- who may give a drone work ----


def order(**changes):
    return {"text": "intruder", "id": "task-99999", "attempt": 1, "queen": "127.0.0.1:1"} | changes


def test_with_a_token_a_drone_takes_only_signed_orders(shared):
    drone = shared.drones[0]
    for token in (None, "wrong", "", TOKEN[:-1], TOKEN + "0"):
        answer = call(drone.address, "POST", "/do_task", order(), token=token)
        assert (answer.status, answer.problem) == (401, "unauthorized")
    for credentials in (f"Basic {TOKEN}", TOKEN, "Bearer"):
        answer = drone.call("POST", "/do_task", order(), headers={"Authorization": credentials})
        assert answer.status == 401
    assert not [line for line in drone.printed() if "intruder" in line]
    answer = drone.call("POST", "/do_task", order(text="friend", id="task-99998"))
    assert (answer.status, answer.json()) == (200, {"result": "OK", "id": "task-99998", "state": "succeeded"})


def test_without_a_token_any_local_process_can_send_orders(start_cluster):
    cluster = start_cluster(queens=1, drones=1, token=None)
    drone = cluster.drones[0]
    assert call(drone.address, "POST", "/do_task", order(), token=None).json()["state"] == "succeeded"
    cluster.await_task(cluster.submit("from a queen"))
    assert len(drone.printed()) == 2


def test_a_task_given_twice_is_done_once(shared):
    drone = shared.drones[0]
    for _ in range(3):
        answer = drone.call("POST", "/do_task", order(text="once", id="task-99997"))
        assert (answer.status, answer.json()["state"]) == (200, "succeeded")
    assert drone.printed().count("task-99997: once") == 1


@pytest.mark.parametrize(
    "changes",
    [
        {"id": None},
        {"id": "../x"},
        {"attempt": 0},
        {"attempt": "1"},
        {"queen": None},
        {"queen": "x"},
        {"queen": "127.0.0.1:0"},
        {"text": 1},
    ],
    ids=str,
)
def test_invalid_orders_are_refused(shared, changes):
    answer = shared.drones[0].call("POST", "/do_task", order(**changes))
    assert (answer.status, answer.problem) == (400, "bad-request")
    assert answer.json()["detail"].count(next(iter(changes))) >= 1


def test_tasks_are_listed_by_name(shared):
    ids = [shared.request("POST", "/submit_task", {"text": "x", "name": name}).json()["id"] for name in ("by-name", "by", "by-name")]
    listed = shared.request("GET", "/tasks?limit=1&name=by-name").json()
    assert [task["id"] for task in listed["tasks"]] == ids[:1]
    assert [t["id"] for t in shared.request("GET", f"/tasks?name=by-name&after={listed['next']}").json()["tasks"]] == ids[2:]


# ---- hive tasks --wait ----


def connected(cluster):
    clean = {name: value for name, value in os.environ.items() if not name.startswith("HIVE_") or name == "HIVE_TEST"}
    return {**clean, "HIVE_TOKEN": TOKEN, "HIVE_CONNECT": ",".join(queen.address for queen in cluster.queens)}


def test_the_list_of_tasks_can_be_followed_also_with_another_leader(start_cluster):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    first = cluster.submit("one")
    command = [HIVE, "tasks", "--wait"]
    with subprocess.Popen(command, env=connected(cluster), stdout=subprocess.PIPE, text=True) as process:

        def next_change():
            return process.stdout.readline().split()[:2]

        assert next_change() == ["ID", "STATE"]
        assert next_change() == [first, "pending"]
        leader.kill()
        cluster.await_leader(other_than=leader)  # a write that is forwarded to the dead one has an unknown outcome
        second = cluster.submit("two")
        assert next_change() == [second, "pending"]  # the first one has not changed
        cluster.add_drone()
        states = dict.fromkeys([first, second])
        while set(states.values()) != {"succeeded"}:
            identity, state = next_change()
            assert states[identity] != state
            states[identity] = state
        process.send_signal(signal.SIGINT)
    assert process.returncode == -signal.SIGINT


def test_on_a_terminal_the_list_of_tasks_is_replaced(start_cluster, open_terminal):
    cluster = start_cluster(queens=1)
    tasks = [cluster.submit("a text that is longer than the line " * 3) for _ in range(25)]
    terminal = open_terminal(connected(cluster), columns=80, rows=24)
    terminal.type(f"{HIVE} tasks -w")
    terminal.press("Enter")

    def whole_list(state):
        return await_(lambda: "\n4 more" in (text := terminal.text()) and text.count(state) == 21 and text, f"21 are {state}")

    whole_list("pending")
    cluster.add_drone()
    terminal.await_text(f"^{tasks[-1]} +succeeded")
    assert whole_list("succeeded").count("STATE") == 1
    terminal.press("C-c")
    terminal.type("echo status $?")
    terminal.press("Enter")
    terminal.await_text("status 130")
