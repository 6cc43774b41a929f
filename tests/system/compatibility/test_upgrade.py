"""A cluster moves from the last release to this version, one node after the other, while clients write and read."""

import pytest
from cluster import HIVE, SLOWNESS, TOKEN, await_, hive
from history import check
from releases import Missing, last_release
from turmoil import Turmoil

TIMERS = ["--election-timeout", f"{300 * SLOWNESS}-{600 * SLOWNESS}ms", "--snapshot-entries", "100"]


@pytest.fixture(scope="module")
def release():
    try:
        return last_release()
    except Missing as reason:
        pytest.skip(str(reason))


def longest_gap(history):
    """Between two acknowledged writes, in seconds."""
    ends = sorted(operation.end for operation in history if operation.kind == "put" and operation.result)
    return max(after - before for before, after in zip(ends, ends[1:]))


@pytest.mark.slow
@pytest.mark.xdist_group("upgrade")
@pytest.mark.parametrize(("token", "leader_first"), [(None, False), (TOKEN, True)], ids=["leader-last", "token-leader-first"])
def test_no_write_is_lost_in_an_upgrade(start_cluster, tmp_path, release, token, leader_first):
    cluster = start_cluster(queens=3, drones=2, token=token, queen_options=TIMERS, program=release)
    cluster.await_leader()
    turmoil = Turmoil(cluster, keys=4)
    tasks = []

    def upgrade(node):
        node.terminate()
        node.program = HIVE
        node.start()
        await_(node.is_up, f"{node} is up")

    def upgrade_all():
        queens = [*cluster.followers(), cluster.await_leader()]
        for queen in reversed(queens) if leader_first else queens:
            if not leader_first:  # as docs/upgrades.md describes it
                waiting = hive("wait", "--queens", "3", "--connect", queen.address, environment=cluster.environment)
                assert waiting.returncode == 0, waiting.stderr
            upgrade(queen)
            for via in cluster.queens:
                assert cluster.put(f"via-{via.name}", b"1", via=via).status in (200, 201)
            tasks.append(cluster.submit(f"after {queen.name}"))
        for drone in cluster.drones:
            upgrade(drone)

    turmoil.run_during(upgrade_all)
    print(turmoil.summary(), f"longest gap {longest_gap(turmoil.history):.1f} s")
    problem = check(turmoil.history, tmp_path / "history")
    assert problem is None, f"{problem}\n{turmoil.summary()}"
    turmoil.check_copies()
    for task in tasks:
        cluster.await_task(task)


@pytest.mark.slow
@pytest.mark.xdist_group("upgrade")
def test_the_status_says_why_an_old_drone_gets_no_tasks(start_cluster, release):
    cluster = start_cluster(queens=1, drones=1, program=release)
    queen = cluster.await_leader()

    def status():
        return hive("status", "--connect", queen.address, environment=cluster.environment).stdout.decode()

    for node, expected in (queen, "version 0.3.0"), (cluster.drones[0], "healthy"):
        await_(node.is_up, f"{node} is up")
        node.terminate()
        node.program = HIVE
        node.start()
        shown = await_(lambda expected=expected: expected in (text := status()) and text, expected)
        assert "firewall" not in shown
    assert "0.3.0" not in shown
