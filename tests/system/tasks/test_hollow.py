"""Clusters with many drones: `hive --hollow N` plays them in one process."""

import collections
import concurrent.futures

import pytest
from cluster import SLOWNESS, Cluster, await_

HALF = 100
TIMERS = [*Cluster.calm_timers(), "--drone-heartbeat", f"{500 * SLOWNESS}ms", "--drone-suspect", f"{2 * SLOWNESS}s",
          "--drone-lost", f"{4 * SLOWNESS}s"]


@pytest.fixture(scope="module")
def hive(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("hollow"), queens=3, queen_options=TIMERS) as cluster:
        cluster.add_hollow(HALF)
        cluster.add_hollow(HALF, "--name", "other")
        await_(lambda: len(reporting(cluster)) == 2 * HALF, "all drones report")
        yield cluster


def drones(hive):
    return hive.request("GET", "/drones").json()["drones"]


def all_pages(hive, path, name):
    page = hive.request("GET", path).json()
    found = page[name]
    while page["next"]:
        page = hive.request("GET", f"{path}&after={page['next']}").json()
        found += page[name]
    return found


def reporting(hive):
    return [drone for drone in drones(hive) if drone["last_seen_ms"]]


def run(hive, *argv, **fields):
    answer = hive.request("POST", "/submit_task", {"exec": {"argv": argv}, **fields})
    assert answer.status == 200, answer
    return answer.json()["id"]


def unfinished(hive):
    tasks = all_pages(hive, "/tasks?limit=1000", "tasks")
    return [task for task in tasks if task["state"] in ("pending", "assigned", "running") and task["drone"]]


def lost(hive):
    return [line for queen in hive.queens for line in queen.log_text().splitlines() if "drone is lost" in line]


def test_each_has_a_name_and_an_address(hive):
    names = {drone["name"] for drone in drones(hive)}
    assert len(names) == 2 * HALF
    assert {f"other-{number}" for number in range(1, HALF + 1)} <= names


def test_they_play_tasks(hive):
    hive.await_task(hive.submit("a text"))
    done = hive.await_task(run(hive, "no-such-program"))
    assert done["exit_code"] == 0
    assert done["submitted_at_ms"] <= done["started_at_ms"] <= done["finished_at_ms"]  # it was never seen running
    long = run(hive, "sleep", "3600")
    hive.await_task(long, "running")
    assert hive.request("POST", f"/tasks/{long}/stop", {}).status == 200
    hive.await_task(long, "stopped")
    short = hive.await_task(run(hive, "sleep", "0.3"))
    assert short["finished_at_ms"] - short["submitted_at_ms"] >= 250  # the leader may learn late of its start


def test_a_service_is_spread_and_moves_if_its_drones_are_killed(hive):
    service = run(hive, "server", replicas=2 * HALF)

    def are_running():
        running = [task for task in unfinished(hive) if task["service"] == service and task["state"] == "running"]
        return collections.Counter(task["drone"] for task in running) if len(running) == 2 * HALF else None

    # One each, unless a busy machine has made some of them suspect at the wrong moment.
    assert len(await_(are_running, "all instances run")) > HALF
    assert not lost(hive)
    hive.drones[1].kill()
    await_(lambda: len(drones(hive)) == HALF, "the killed drones are removed")
    assert len(await_(are_running, "all instances run on the others")) > HALF / 2
    assert lost(hive)  # the log has only some of many equal messages


def test_answers_with_many_drones_are_complete(start_cluster):
    """The queen makes them in several parts. These drones need not exist."""
    hive = start_cluster(queens=1, queen_options=["--drone-lost", "10m"])
    leader = hive.await_leader()
    addresses = [f"127.0.0.9:{port}" for port in range(10000, 11100)]
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        answers = pool.map(lambda address: leader.call("POST", "/register", {"address": address}).status, addresses)
        assert set(answers) == {200}
    assert list(leader.health()["drones"]) == addresses
    assert [drone["address"] for drone in all_pages(hive, "/drones?limit=300", "drones")] == addresses
    assert len(drones(hive)) == 1000
