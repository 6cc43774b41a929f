"""Locks beside other clients: the order of waiters, and deletes of their keys."""

import json
import signal
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, SLOWNESS, await_, hive
from releases import V1_0, each_release

# With this lease, a holder that noticed a change only at its next renewal would outlast the test.
LONG = ("--ttl", "1h")


class Clients:
    def __init__(self, cluster):
        cluster.await_leader()
        self.cluster = cluster
        self.environment = {**cluster.environment, "HIVE_CONNECT": ",".join(queen.address for queen in cluster.queens)}

    def run(self, *arguments):
        return hive(*arguments, environment=self.environment)

    def start(self, script, *options, verb="lock", name="job", program=HIVE):
        return subprocess.Popen([program, verb, *options, name, "sh", "-c", script], env=self.environment, text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def hold(self, first=":", **options):
        """A holder that ends with its input."""
        holder = self.start(f"{first}; echo held; exec cat", *LONG, **options)
        assert holder.stdout.readline() == "held\n"
        return holder

    def tickets(self):
        return [entry["value"] for entry in self.cluster.entries("hive/waiters/")]

    def enqueue(self, *options, **more):
        """A waiter that prints its fencing number."""
        waiter = self.start("echo $HIVE_FENCE", *options, **more)
        await_(lambda: any(f"(pid {waiter.pid})" in ticket for ticket in self.tickets()), "it waits")
        return waiter


@pytest.fixture
def clients(start_cluster):
    return Clients(start_cluster(queens=1))


def finish(process):
    output = process.communicate(timeout=PATIENCE_S)[0]
    assert process.returncode == 0
    return output


@pytest.mark.parametrize("verb, count", [("lock", 20), ("elect", 5)])
def test_waiters_are_served_in_order_of_arrival(clients, verb, count):
    holder = clients.hold(verb=verb)
    waiters = [clients.enqueue(verb=verb) for _ in range(count)]
    finish(holder)
    waiters.append(clients.start("echo $HIVE_FENCE", verb=verb))  # it may find the key free
    fences = [int(finish(waiter)) for waiter in waiters]
    assert fences == sorted(fences)
    assert clients.cluster.entries() == [] and clients.cluster.request("GET", "/leases").json()["leases"] == []


def test_a_waiter_keeps_its_place_for_longer_than_its_ttl(clients):
    holder, ttl = clients.hold(), f"{5 * SLOWNESS}s"
    first, second = clients.enqueue("--ttl", ttl), clients.enqueue()
    clients.run("put", "--ttl", ttl, "timer", "")
    await_(lambda: clients.cluster.get("timer") is None, "that time has passed")
    finish(holder)
    assert int(finish(first)) < int(finish(second))


def test_a_frozen_waiter_is_passed_and_served_later(clients):
    holder = clients.hold()
    frozen, other = clients.enqueue("--ttl", f"{4 * SLOWNESS}s"), clients.enqueue()
    frozen.send_signal(signal.SIGSTOP)
    finish(holder)
    fence = int(finish(other))
    frozen.send_signal(signal.SIGCONT)
    assert int(finish(frozen)) > fence


def test_waiters_that_give_up_leave_the_queue(clients):
    holder, waiter = clients.hold(), clients.enqueue()
    waiter.terminate()
    assert waiter.wait(PATIENCE_S) == 128 + signal.SIGTERM
    assert clients.run("lock", "--timeout", "3s", "job", "true").returncode == 6
    assert clients.tickets() == []
    finish(holder)


def test_locks_with_a_common_prefix_are_independent(clients):
    longest = "job/" + "x" * 503
    holder, waiter = clients.hold(name=longest), clients.enqueue(name=longest)
    other = clients.hold()
    for process in holder, waiter, other:
        finish(process)


def test_bulk_deletes_spare_held_locks_and_their_waiters(clients):
    processes = [clients.hold(), clients.hold(verb="elect"), clients.enqueue()]
    before = clients.cluster.entries()
    clients.run("put", "lock/note", "no lease")
    clients.run("put", "--ttl", "1h", "other", "no lock")
    result = clients.run("del", "--prefix", "lock/")
    assert (result.returncode, result.stdout) == (0, b"1 deleted\n") and b"spared lock/job" in result.stderr
    result = json.loads(clients.run("del", "--all", "--json").stdout)
    assert result == {"deleted": 1, "spared": [{"key": "elect/job"}, {"key": "lock/job"}]}
    assert clients.cluster.entries() == before
    for process in processes:
        finish(process)


@pytest.mark.parametrize("first, change", [
    (":", "del lock/job"),
    (":", "put lock/job mine"),
    ("trap '' TERM", "txn del lock/job"),
    (f"{HIVE} put -q --lease $HIVE_FENCE lock/job/more 1", "del lock/job"),
], ids=["deleted", "replaced", "stubborn", "shared-lease"])
def test_a_holder_notices_at_once_that_its_key_is_gone(clients, first, change):
    holder = clients.hold(first)
    assert clients.run(*change.split()).returncode == 0
    assert holder.wait(PATIENCE_S) == 125


def test_a_holder_watches_another_queen_if_its_own_dies(start_cluster):
    clients = Clients(start_cluster(queens=3))
    holder = clients.hold()
    clients.cluster.await_leader().kill()
    assert clients.run("del", "lock/job").returncode == 0
    assert holder.wait(PATIENCE_S) == 125


def test_a_holder_may_write_its_key_with_its_lease(clients):
    holder = clients.hold(f"{HIVE} put -q --lease $HIVE_FENCE lock/job progress")
    assert clients.run("lock", "--timeout", "3s", "job", "true").returncode == 6
    finish(holder)


@pytest.mark.slow
@pytest.mark.xdist_group("releases")
@each_release(since=V1_0)
def test_old_and_new_clients_exclude_each_other(start_cluster, tmp_path, release):
    clients = Clients(start_cluster(queens=1, program=release.program()))
    script = f"echo + >> {tmp_path}/log; sleep 0.05; echo - >> {tmp_path}/log"
    for process in [clients.start(script, program=program) for program in [HIVE, release.program()] * 4]:
        finish(process)
    assert (tmp_path / "log").read_text().split() == ["+", "-"] * 8
