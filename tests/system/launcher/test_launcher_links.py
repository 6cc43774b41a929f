"""Faults on links between nodes. In most tests, the nodes are fakes that only keep the rules."""

import json
import os
import re
import sys
import time
import urllib.request

import pytest
from cluster import PATIENCE_S, await_, hive
from launched import control
from processes import free_ports

FAKE = os.path.join(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))), "lib", "fake_node.py")
CUT = {"cut": True, "delay_ms": 0, "jitter_ms": 0, "loss_percent": 0}


def health(state, name):
    with urllib.request.urlopen(f"http://{state.node(name)['address']}/healthz", timeout=PATIENCE_S) as answer:
        return json.load(answer)


class Lab:
    """A cluster of fakes. `rules` are the rules that each node has: {"q1": {"q2": rule}}."""

    def __init__(self, state, queens=3, drones=2):
        self.state, self.order = state, state.order
        port = free_ports(queens + drones)
        script = state.script(f'#!/bin/sh\nexec {sys.executable} {FAKE} "$@"\n')
        state.environment |= {"MOODS": state.home, "LEADER": f"127.0.0.1:{port}"}
        state.cluster(queens, drones, "--port-queens", str(port), "--port-drones", str(port + queens), "--hive", script)

    def mood(self, name, mood):
        """The node refuses requests, or does not answer; None: it works again."""
        path = os.path.join(self.state.home, f"{name}.mood")
        if mood:
            with open(path, "w", encoding="utf-8") as file:
                file.write(mood)
        else:
            os.remove(path)

    @property
    def rules(self):
        names = {node["address"]: node["name"] for node in self.state.ledger()["nodes"]}
        rules = {name: health(self.state, name)["faults"] for name in names.values()}
        assert all(len({rule["to"] for rule in of_one}) == len(of_one) for of_one in rules.values())
        return {name: {names[rule.pop("to")]: rule for rule in of_one} for name, of_one in rules.items() if of_one}

    def await_rules(self, expected):
        await_(lambda: self.rules == expected, "the nodes have their rules")


@pytest.fixture
def lab(state):
    return Lab(state)


def test_faults_are_combined_until_they_are_healed(lab):
    assert lab.order("cut", "q1", "q2") == "q1     <-> q2      cut\n"
    assert lab.rules == {"q1": {"q2": CUT}, "q2": {"q1": CUT}}
    assert lab.order("heal", "q1", "q3") == "nothing to heal\nq1     <-> q2      cut\n"
    assert lab.order("heal", "q2", "q1") == "healed\nno faults on any link\n" and lab.rules == {}
    assert lab.order("heal") == "nothing to heal\nno faults on any link\n"
    lab.order("cut", "q1", "q2", "--one-way")
    assert lab.rules == {"q1": {"q2": CUT}}
    assert re.findall(r"(\w+) +-> (\w+)", lab.order("links")) == [("q1", "q2")]
    lab.order("heal")

    lab.order("delay", "q1", "d1", "50ms±10")
    lab.order("lose", "d1", "q1", "2.5%")
    rule = {"cut": False, "delay_ms": 50, "jitter_ms": 10, "loss_percent": 2.5}
    assert lab.rules == {"q1": {"d1": rule}, "d1": {"q1": rule}}
    assert lab.order("links") == "q1     <-> d1      50 ms ± 10 ms, loses 2.5 %\n"
    lab.order("delay", "q1", "d1", "0", "--one-way")
    assert lab.rules == {"q1": {"d1": rule | {"delay_ms": 0, "jitter_ms": 0}}, "d1": {"q1": rule}}
    lab.order("lose", "q1", "d1", "0%")
    assert lab.rules == {"d1": {"q1": rule | {"loss_percent": 0}}}
    described = re.findall(r"the link q1 - d1 was (.+)", lab.order("events"))
    assert described == ["delayed", "no longer delayed", "no longer lossy"]


def test_the_status_shows_faults_on_links_and_slow_motion(lab):
    assert "links" not in lab.order("status") and "slow motion" not in lab.order("status")
    for fault in ("cut", "q1", "q2", "--one-way"), ("delay", "q1", "d1", "50ms"), ("lose", "q2", "q3", "5%"), ("partition", "d2"):
        lab.order(*fault)
        assert lab.order("status").endswith("('launcher heal' removes them):\n" + lab.order("links"))
        lab.order("heal")
    lab.order("slow", "5")
    assert "slow motion: 5 times" in lab.order("status") and "links" not in lab.order("status")


def test_quiet_verbs_print_only_errors(lab):
    for verb in ("kill", "d1"), ("restart", "d1"), ("wipe", "d1"), ("cut", "q1", "q2"), ("partition", "q3"), ("heal",):
        assert lab.order(*verb, "-q") == ""
    assert lab.order("cut", "--quiet", "q1", "q2") == "" and lab.rules == {"q1": {"q2": CUT}, "q2": {"q1": CUT}}
    assert "q9" in lab.order("kill", "-q", "q9", status=5)


def test_nodes_can_be_named_by_role(lab):
    lab.order("cut", "leader", "queens")
    assert lab.rules == {"q1": {"q2": CUT, "q3": CUT}, "q2": {"q1": CUT}, "q3": {"q1": CUT}}
    lab.order("heal")
    lab.order("cut", "drones", "follower", "--one-way")
    assert lab.rules in [{"d1": {queen: CUT}, "d2": {queen: CUT}} for queen in ("q2", "q3")]
    lab.order("heal")
    lab.order("cut", "random", "random")
    (one, its), (other, others) = lab.rules.items()
    assert its == {other: CUT} and others == {one: CUT}
    lab.order("cut", "all", "all")
    assert {name: len(rules) for name, rules in lab.rules.items()} == dict.fromkeys(("q1", "q2", "q3", "d1", "d2"), 4)
    lab.order("heal", "q1")
    assert {name: len(rules) for name, rules in lab.rules.items()} == dict.fromkeys(("q2", "q3", "d1", "d2"), 3)


def test_a_chosen_node_is_none_of_the_other_nodes_of_the_request(lab):
    for _ in range(8):
        assert lab.order("cut", "follower", "q2") == "q3     <-> q2      cut\n"
        lab.order("heal")
        for side in ("follower,follower", "follower,q2"):
            lab.order("partition", side)
            assert set(lab.rules["q1"]) == {"q2", "q3"}
            lab.order("heal")
    assert "a link needs two nodes" in lab.order("cut", "q1", "leader", status=2)


def test_a_partition_separates_nodes_from_all_others(lab):
    assert lab.order("partition", "q1,d1") == "q1     <-> q2, q3, d2  cut\nd1     <-> q2, q3, d2  cut\n"
    away = {"q1": CUT, "d1": CUT}
    assert lab.rules == {"q1": {"q2": CUT, "q3": CUT, "d2": CUT}, "d1": {"q2": CUT, "q3": CUT, "d2": CUT},
                         "q2": away, "q3": away, "d2": away}  # fmt: skip
    lab.order("partition", "q2")
    assert set(lab.rules["q2"]) == {"q1", "d1", "q3", "d2"} and set(lab.rules["q3"]) == {"q1", "d1", "q2"}
    assert "no other nodes" in lab.order("partition", "all", status=6)


def test_a_node_gets_its_rules_when_it_is_back(lab):
    lab.order("cut", "q1", "q2")
    for again in ("restart", "wipe"):
        lab.order(again, "q3")
        lab.order(again, "q2")
        lab.await_rules({"q1": {"q2": CUT}, "q2": {"q1": CUT}})
    assert "not in force" not in lab.order("links")
    lab.order("heal")

    lab.order("kill", "q2")
    lab.order("pause", "q3")
    said = lab.order("cut", "q1", "queens")
    assert "q2 is down or paused" in said and "q3 is down or paused" in said
    assert re.search("q2 +-> q1 +cut  .not in force yet", said) and re.search("q1 +-> q2, q3 +cut\n", said)
    lab.order("resume", "q3")
    lab.order("restart", "q2")
    lab.await_rules({"q1": {"q2": CUT, "q3": CUT}, "q2": {"q1": CUT}, "q3": {"q1": CUT}})
    await_(lambda: "not in force" not in lab.order("links"), "all have confirmed it")


def test_a_removed_node_leaves_no_rules(lab):
    lab.order("cut", "d1", "queens")
    lab.order("remove", "d1")
    lab.await_rules({})
    assert "no faults on any link" in lab.order("links")
    lab.order("add", "drone")  # it may have the same address
    assert lab.rules == {}


def test_a_node_that_does_not_confirm_is_named_and_gets_the_rules_again(lab):
    lab.mood("q2", "refuse")
    assert "q2 rejected the fault: faults are not enabled here" in lab.order("cut", "q1", "q2", status=6)
    lab.mood("q2", "silent")
    assert "q2 has not confirmed" in lab.order("cut", "q1", "q2", status=4)
    assert "not in force yet" in lab.order("links")
    lab.mood("q2", None)
    lab.await_rules({"q1": {"q2": CUT}, "q2": {"q1": CUT}})


def test_invalid_links_are_refused(lab):
    for arguments, status, message in (
        (("cut", "q1", "q1"), 2, "only one"),
        (("cut", "q1", "q9"), 5, "no node 'q9'"),
        (("delay", "q1", "q2", "soon"), 2, "50ms"),
        (("lose", "q1", "q2", "101%"), 2, "0% to 100%"),
        (("delay", "q1", "q2"), 2, "A B TIME"),
    ):
        assert message in lab.order(*arguments, status=status)
    ends = {"from": "q1", "to": "q2"}
    for body in ({}, ends | {"kind": "bend"}, {"kind": "cut", "from": "q1"}, ends | {"kind": "delay", "delay_ms": -1},
                 ends | {"kind": "delay"}, ends | {"kind": "lose", "percent": 101},
                 ends | {"kind": "cut", "one_way": "yes"}):  # fmt: skip
        assert control(lab.state, "POST", "/links", body)[0] == 400, body
    assert lab.rules == {}


def test_links_over_the_control_socket(lab):
    body = {"kind": "delay", "from": "q1", "to": "q2", "one_way": True, "delay_ms": 20, "jitter_ms": 5}
    status, answer = control(lab.state, "POST", "/links", body)
    link = {"from": "q1", "to": "q2", "cut": False, "delay_ms": 20, "jitter_ms": 5, "loss_percent": 0, "in_force": True}
    assert status == 200 and answer["links"] == [link] and answer["changed"] == ["q1"] and answer["pending"] == []
    assert control(lab.state, "GET", "/links")[1]["links"] == json.loads(lab.order("links", "--json"))["links"] == [link]
    assert json.loads(lab.order("status", "--json"))["links"] == [link]
    assert control(lab.state, "GET", "/cluster")[1]["can_fault"]
    assert control(lab.state, "DELETE", "/links?from=q1&to=q2")[1]["links"] == []
    assert json.loads(lab.order("status", "--json"))["links"] == []


def test_the_control_socket_refuses_a_field_that_appears_twice(lab):
    status, answer = control(lab.state, "POST", "/links", '{"kind": "cut", "from": "q1", "to": "q2", "to": "q3"}')
    assert status == 400 and "appears twice" in answer["detail"]


# ---- with real nodes ----


def test_a_disconnected_leader_is_replaced_and_follows_after_the_heal(state):
    state.cluster(3)
    cut = state.order("cut", "leader", "queens")
    old = re.fullmatch(r"(q\d) +<-> q\d, q\d  cut\n", cut)[1]

    def new_leader():
        return [name for name in {"q1", "q2", "q3"} - {old} if health(state, name)["raft_state"] == "LEADER"]

    new = await_(new_leader, "there is another leader")[0]
    await_(lambda: health(state, old)["raft_state"] != "LEADER", "the old one has stepped down")
    state.order("restart", old)
    await_(lambda: len(health(state, old)["faults"]) == 2, "it is disconnected again")
    assert "no faults on any link" in state.order("heal")
    await_(lambda: health(state, old)["leader"] == state.node(new)["address"], "it follows")


def test_without_a_cluster_the_client_says_how_to_start_one(state):
    assert "no cluster is running: 'launcher --top' starts one" in state.order("client", status=3)


def test_a_client_shows_what_became_of_each_write(state):
    state.cluster(3)
    leader = re.search(r"acknowledged by (q\d) after", state.order("client", "--count", "1", "--timeout", "10s"))[1]
    state.order("partition", leader)
    said = state.order("client", "--at", leader, "--count", "2", "--every", "1ms", "--timeout", "100ms")
    assert "0 acknowledged" in said and len(re.findall("refused|unknown", said)) == 4, said
    events = json.loads(state.order("events", "--json"))["events"]
    assert f"the client at {leader}: write 1 " in " ".join(event["text"] for event in events)
    other = {"q1": "q2"}.get(leader, "q1")
    await_(lambda: health(state, other)["leader"] not in ("", None, state.node(leader)["address"]), "there is another leader")
    assert "3 acknowledged, 0 refused" in state.order("client", "--at", other, "-n", "3", "-e", "1ms", "--timeout", "10s")
    state.order("kill", leader)
    assert "refused: no connection" in state.order("client", "--at", leader, "-n", "1", "--timeout", "50ms")
    assert "no queen 'q9'" in state.order("client", "--at", "q9", status=5)


def test_a_client_ends_with_the_cluster(state):
    state.cluster(1)
    client = state.start("client")
    client.await_text("acknowledged")
    assert "the cluster goes on without nodes" in state.order("stop", "all")
    state.order("stop")
    assert client.await_end() == 0 and "hive-a has ended" in client.text


def test_a_delay_is_in_both_directions(state):
    state.cluster(3, 0, "--election-timeout", "900-1200ms")
    state.order("delay", "queens", "queens", "60ms")
    begin = time.monotonic()
    assert hive("put", "a", "1", environment=state.environment).returncode == 0
    assert time.monotonic() - begin > 2 * 0.058  # timers count whole milliseconds


def test_without_faults_links_cannot_be_changed(state):
    state.cluster(1, 1, "--no-faults")
    assert not state.ledger()["can_fault"]
    assert "--no-faults" in state.order("cut", "q1", "d1", status=6)
    assert "no faults on any link" in state.order("heal")
