"""Faults on the links between etcd's members, and chaos and load on etcd."""

import json
import re
import signal
import urllib.request

import pytest
from cluster import PATIENCE_S, await_, free_ports
from terminal import HIVETOP

pytestmark = [pytest.mark.needs("etcd"), pytest.mark.slow]
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
KEY = {"key": "aw=="}


class Etcd:
    def __init__(self, state, *options):
        self.state = state
        state.order("--system", "etcd", "--election-timeout", "500-1000ms", "--queen-args=--pre-vote", "--detach",
                    "--queens", "3", "--port-queens", str(free_ports(12)), *options)
        self.addresses = {node["name"]: node["address"] for node in state.ledger()["nodes"]}

    def fetch(self, name, path, data=None, timeout=PATIENCE_S):
        with OPENER.open(f"http://{self.addresses[name]}{path}", data, timeout) as response:
            return response.read().decode()

    def attempt(self, name, method, body, timeout=2):
        try:
            return json.loads(self.fetch(name, f"/v3/{method}", json.dumps(body).encode(), timeout))
        except OSError:
            return {}

    def call(self, name, method, body):
        return await_(lambda: self.attempt(name, method, body), f"{method} at {name}")

    def raft(self, name):
        return json.loads(self.fetch(name, "/debug/vars"))["raft.status"]

    def metric(self, name, metric):
        return sum(map(float, re.findall(rf"^{metric}\S* (\S+)$", self.fetch(name, "/metrics"), re.MULTILINE)))

    def await_no_leader(self, name):
        await_(lambda: self.raft(name)["lead"] == "0", f"{name} has no leader")

    def await_commits(self, name, count):
        wanted = self.raft(name)["commit"] + count
        await_(lambda: self.raft(name)["commit"] >= wanted, f"{count} more entries at {name}")


def test_a_cut_stops_everything_until_it_is_healed(state):
    etcd = Etcd(state, "--load")
    lease = {"ID": etcd.call("e1", "lease/grant", {"TTL": 600})["ID"]}

    def is_renewed(name):
        return etcd.attempt(name, "lease/keepalive", lease).get("result", {}).get("TTL") == "600"

    await_(lambda: all(map(is_renewed, etcd.addresses)), "all members renew the lease")
    # A follower forwards renewals for as long as it knows a leader.
    state.order("cut", "follower", "members")
    senders = [link["from"] for link in json.loads(state.order("links", "--json"))["links"]]
    victim, other = max(senders, key=senders.count), min(senders, key=senders.count)
    assert etcd.raft(victim)["raftState"] == "StateLeader" or not is_renewed(victim)
    etcd.await_no_leader(victim)
    commit = etcd.raft(victim)["commit"]
    etcd.await_commits(other, 20)
    assert etcd.raft(victim)["commit"] == commit
    await_(lambda: re.search("cut", "".join(state.run("--once", program=HIVETOP).stdout.splitlines()[:6])), "hivetop")

    state.order("heal")
    await_(lambda: etcd.raft(victim)["commit"] >= commit + 20 and is_renewed(victim), "it is back")
    with pytest.raises(OSError):  # this process is no member
        OPENER.open(f"http://127.0.0.1:{state.node(victim)['peer_port']}/version", timeout=PATIENCE_S)
    assert "refused, " in state.order("client", "--count", "1") and state.ledger()["load"]["acknowledged"] > 0


def test_a_snapshot_passes_through_the_relay(state):
    etcd = Etcd(state, "--queen-args=--snapshot-count=5")
    value = "abcd" * 300000
    for size in [4] * 10 + [len(value)]:
        etcd.call("e1", "kv/put", {**KEY, "value": value[:size]})
    # After a restart, the log begins at the last snapshot.
    state.order("kill", "members")
    state.order("restart", "all")
    etcd.call("e1", "kv/range", KEY)
    await_(lambda: state.run("wipe", "e3").returncode == 0, "e3 is wiped")
    assert etcd.call("e3", "kv/range", KEY)["kvs"][0]["value"] == value
    assert etcd.metric("e3", "etcd_network_snapshot_receive_success") >= 1


@pytest.mark.parametrize("options, is_linearizable", [((), True), (("--stale-reads",), False)])
def test_chaos_finds_stale_reads_only_if_they_are_serializable(state, options, is_linearizable):
    etcd = Etcd(state)
    chaos = state.start("chaos", "--for", "10m", "--every", "500ms", "--kinds", "delay", "--seed", "1", *options)
    chaos.await_text("delay")
    state.order("cut", "e3", "members")
    etcd.await_no_leader("e3")
    etcd.await_commits("e1", 60)
    if options:  # the majority has changed the keys; now readers see what e3 has
        reads = etcd.metric("e3", "etcd_mvcc_range_total")
        await_(lambda: etcd.metric("e3", "etcd_mvcc_range_total") > reads + 40, "reads at e3")
    chaos.signal(signal.SIGINT)
    assert chaos.await_end() == (-signal.SIGINT if is_linearizable else 7), chaos.text
    assert ("all checks passed" if is_linearizable else "NOT LINEARIZABLE") in chaos.text and "queen" not in chaos.text
