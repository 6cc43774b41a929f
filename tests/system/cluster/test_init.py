"""hive members init: queens that only ever have --join form a cluster once, on request."""

import shutil

from cluster import await_, hive


def start_empty_with_join(cluster, queens):
    for queen in cluster.queens:
        queen.kill()
    for queen in cluster.queens:
        shutil.rmtree(queen.arguments[queen.arguments.index("--data-dir") + 1], ignore_errors=True)
        queen.arguments = ["--join" if word == "--queen-list" else word for word in queen.arguments]
    for queen in queens:
        queen.start()
        await_(queen.is_up, f"{queen} is up")


def init(cluster, queen, timeout="25s"):
    return hive("members", "init", "--connect", queen.address, "--timeout", timeout, environment=cluster.environment)


def members(queen):
    return queen.call("GET", "/members").json()["configuration"]["members"]


def test_a_cluster_is_formed_once_and_only_on_request(start_cluster):
    cluster = start_cluster(queens=3)
    start_empty_with_join(cluster, cluster.queens)
    assert init(cluster, cluster.queens[0]).returncode == 0
    cluster.put("a", b"1")
    for queen in cluster.queens:
        cluster.await_caught_up(queen)
        assert init(cluster, queen).returncode == 0
        assert [member["kind"] for member in members(queen)] == 3 * ["voter"]
    cluster.queens[0].kill()
    assert cluster.get("a") == b"1"
    cluster.queens[0].start()
    cluster.await_caught_up(cluster.queens[0])

    start_empty_with_join(cluster, cluster.queens)
    for queen in cluster.queens:
        await_(lambda: "no member of a group yet" in queen.log_text().rpartition(" started ")[2], "it waits")
        assert members(queen) == []


def test_it_waits_for_every_queen_and_two_requests_form_one_cluster(start_cluster):
    cluster = start_cluster(queens=3)
    *early, late = cluster.queens
    start_empty_with_join(cluster, early)
    for queen in early:
        await_(lambda: f"waiting for {late.address}".encode() in init(cluster, queen, "300ms").stderr, "it is named")
        assert members(queen) == []
    late.start()
    cluster.put("a", b"1")
    for queen in cluster.queens:
        cluster.await_caught_up(queen)
    assert len({queen.health()["log"]["group"] for queen in cluster.queens}) == 1


def test_a_standby_queen_forms_no_cluster(start_cluster):
    cluster = start_cluster(queens=0)
    queen = cluster.add_queen("--standby")
    result = init(cluster, queen)
    assert result.returncode == 6 and b"existing cluster" in result.stderr, result
    assert members(queen) == []
