"""Nodes are added to a running cluster, removed and wiped: queens join and leave its members."""

import concurrent.futures
import json
import os
import pathlib
import re
import signal
import sys
import threading
import time
import urllib.request

import pytest
from cluster import HIVE, PATIENCE_S, await_, call, hive
from launched import CALM_ELECTION, STUBBORN, control
from processes import free_ports, is_alive
from terminal import HIVETOP

CALM = ("--election-timeout", CALM_ELECTION)
ROOM = 6  # ports for nodes that are added


def start(state, *arguments, queens=3, drones=0):
    port = free_ports(queens + drones + ROOM)
    return state.cluster(queens, drones, "--port-queens", str(port), "--port-drones", str(port + queens), *CALM, *arguments)


def run(state, *arguments, cluster="hive-a"):
    """The output of `hive`."""
    result = hive(*arguments, "--cluster", cluster, environment=state.environment)
    assert result.returncode == 0, result
    return result.stdout.decode()


def members(state, cluster="hive-a"):
    """Address -> (kind, id) of all members, from the leader."""

    def listed():
        answer = json.loads(run(state, "members", "--json", cluster=cluster))
        return answer["leader"] and {m["address"]: (m["kind"], m["id"]) for m in answer["configuration"]["members"]}

    return await_(listed, "there is a leader")


def voters(state, cluster="hive-a"):
    return {address for address, (kind, _) in members(state, cluster).items() if kind == "voter"}


def names(state, cluster="hive-a"):
    return [node["name"] for node in state.ledger(cluster)["nodes"]]


def address(state, name, cluster="hive-a"):
    return state.node(name, cluster)["address"]


def leader_of(state, name):
    """The leader, according to this queen."""
    with urllib.request.urlopen(f"http://{address(state, name)}/healthz", timeout=PATIENCE_S) as answer:
        return json.load(answer)["leader"]


# ---- add ----


def test_an_added_queen_has_a_vote_when_the_request_is_answered(state):
    launcher = start(state, drones=1)
    run(state, "put", "a", "1")
    said = state.order("add", "queen")
    assert f"q4 ({address(state, 'q4')}) has joined, and is a voter" in said
    assert address(state, "q4") in voters(state) and len(voters(state)) == 4
    assert names(state) == ["q1", "q2", "q3", "q4", "d1"]
    launcher.await_text(r"q4 +started on .*")
    with open(f"/proc/{state.node('q4')['pid']}/cmdline", encoding="utf-8") as file:
        assert "--join" in file.read().split("\0"), "it cannot form a second cluster"
    # Two of four voters are no majority, three are.
    state.order("kill", "q1")
    state.order("kill", "q2")
    assert hive("put", "b", "1", "--timeout", "1s", environment=state.environment).returncode in (3, 4)
    state.order("restart", "q2")
    run(state, "put", "b", "2")
    assert launcher.end() == 0 and state.clusters() == []


def test_added_nodes_get_ports_of_their_own(state):
    start(state, drones=1)
    start(state, queens=1)
    for node in ("q2", "d1"):
        state.order("kill", node, "--cluster", "hive-a")
    assert state.order("add", "queen", "2", "--cluster", "hive-a").count("has joined, and is a voter") == 2
    assert state.order("add", "drone", "2", "--cluster", "hive-a").count("has joined") == 2
    state.order("add", "queen", "2", "--cluster", "hive-b")
    assert names(state) == ["q1", "q2", "q3", "q4", "q5", "d1", "d2", "d3"]
    assert len({node["address"] for name in state.clusters() for node in state.ledger(name)["nodes"]}) == 11
    assert len(voters(state)) == 5 and len(voters(state, "hive-b")) == 3
    for node in ("q2", "d1"):
        state.order("restart", node, "--cluster", "hive-a")
    listed = run(state, "drones")
    assert all(address(state, drone) in listed for drone in ("d1", "d2", "d3"))


@pytest.mark.slow
@pytest.mark.slow
def test_a_queen_that_cannot_join_yet_reports_the_reason(state):
    start(state)
    state.order("kill", "q1")
    state.order("kill", "q2")
    said = state.order("add", "queen", status=4)
    assert re.search(r"started, but not ready after 15 s; still waiting: q4 \(asking .* to join the group", said)
    state.order("restart", "q1")
    await_(lambda: address(state, "q4") in voters(state), "q4 has a vote")


def test_invalid_nodes_are_not_added(state):
    launcher = state.start("--queens", "1", "--drones", "0", "--hive", state.script(STUBBORN))
    state.await_stubborn("q1")
    assert "have not formed a cluster yet" in state.order("add", "queen", status=3)
    assert "neither 'queen' nor 'drone'" in state.order("add", "king", status=2)
    for count in ("0", "x", "2x"):
        assert "is not a valid number of nodes" in state.order("add", "queen", count, status=2)
    assert "the limit is 64" in state.order("add", "queen", "64", status=6)
    for body in ({"role": "king"}, {"role": "queen", "count": 0}, {}):
        assert control(state, "POST", "/nodes", body)[0] == 400
    assert names(state) == ["q1"]
    launcher.signal(signal.SIGINT)
    assert launcher.end() == 0


def test_a_node_that_dies_at_its_start_is_reported(state):
    script = state.script(f'#!/bin/sh\n[ -e {state.home}/broken ] && exit 1\nexec {HIVE} "$@"\n')
    start(state, "--hive", script, queens=1)
    with open(os.path.join(state.home, "broken"), "w", encoding="utf-8"):
        assert "q2 died; its log: " in state.order("add", "queen", status=1)
        assert "q1 died in the meantime; its log: " in state.order("restart", "q1", status=1)
    assert [node["state"] for node in state.ledger()["nodes"]] == ["dead", "dead"]
    os.remove(os.path.join(state.home, "broken"))
    assert "q1 is running" in state.order("restart", "q1")
    state.order("restart", "q2")
    await_(lambda: address(state, "q2") in voters(state), "q2 joins nevertheless")


def test_the_reason_why_a_node_cannot_be_started_is_reported(state):
    """It is not in the node's log, since no process has run."""
    script = state.script(f'#!/bin/sh\n[ -e {state.home}/broken ] && exit 1\nexec {HIVE} "$@"\n')
    start(state, "--hive", script, queens=1)
    os.chmod(script, 0o600)
    assert re.search("q2 could not be started: .*Permission denied", state.order("add", "queen", status=1))
    assert re.search("q1 could not be started: .*Permission denied", state.order("restart", "q1", status=1))
    os.chmod(script, 0o700)
    pathlib.Path(state.home, "broken").touch()
    assert "q1 died in the meantime; its log: " in state.order("restart", "q1", status=1)


# ---- remove ----


def test_a_removed_leader_leaves_the_members_and_the_disk(state):
    launcher = start(state, drones=1)
    run(state, "put", "a", "1")
    before = {node["name"]: node for node in state.ledger()["nodes"]}
    gone = re.match(r"(q\d) \(chosen as 'leader'\) is removed", state.order("remove", "leader"))[1]
    assert "d1 is removed" in state.order("remove", "d1")
    launcher.await_text(r"d1 +stopped \(pid \d+, exit status 0\)")
    for name in (gone, "d1"):
        node = before.pop(name)
        assert not is_alive(node["pid"]) and not os.path.exists(node["data_directory"]) and not os.path.exists(node["log_path"])
    assert names(state) == list(before) and voters(state) == {node["address"] for node in before.values()}
    assert "no node" in state.order("restart", gone, status=5)
    state.order("add", "queen")  # another member, although it may have the same name and port
    assert len(voters(state)) == 3 and run(state, "get", "a") == "1"
    assert launcher.end() == 0 and state.clusters() == []


@pytest.mark.parametrize("slowly", [("slow", "10"), ("slow", "60"), ("delay", "queens", "queens", "200ms")])
def test_a_removed_leader_hands_over_although_its_messages_take_long(state, slowly):
    start(state)
    run(state, "put", "a", "1")
    state.order(*slowly)
    state.order("remove", "leader", timeout_s=3 * PATIENCE_S)
    await_(lambda: "was removed, and hands over" in state.run("why").stdout, "the last election is a handover")


def drone_names(state, key):
    return sorted(drone["name"] for drone in json.loads(run(state, "status", "--json"))[key])


def health_text(state):
    return json.loads(state.run("--json", program=HIVETOP).stdout)["health"]["text"]


def test_removed_drones_are_not_lost_but_one_of_another_owner_is(state):
    start(state, queens=1, drones=4)
    queen = state.node("q1")["address"]
    options = ["--listen", f"127.0.0.1:{free_ports(1)}", "--name=other", "--token-file", state.path("hive-a", "token")]
    other = state.start("--queen-host", queen, *options, program=HIVE)
    await_(lambda: "other" in drone_names(state, "drones"), "it has registered")
    other.signal(signal.SIGKILL)
    state.order("kill", "d2")
    await_(lambda: drone_names(state, "lost_drones") == ["d2", "other"], "both are lost")
    await_(lambda: "1 drone is lost" in health_text(state), "hivetop counts the one without a row")

    state.order("kill", "d3")
    for name in ("d3", "d2", "d4"):  # dead, lost and running
        state.order("remove", name)
    assert drone_names(state, "drones") == ["d1"] and drone_names(state, "lost_drones") == ["other"]
    run(state, "drones", "--forget", "other")
    for arguments in ([], [queen]):
        assert state.run("--once", "--require-well", *arguments, program=HIVETOP).returncode == 0


def test_two_are_removed_at_once_and_one_that_is_down(state):
    """The queens accept one change at a time, so the second request waits."""
    start(state, queens=5)
    answers = []
    threads = [threading.Thread(target=lambda n=n: answers.append(control(state, "DELETE", f"/nodes/{n}")))
               for n in ("q1", "q2")]  # fmt: skip
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert [status for status, _ in answers] == [200, 200], answers
    state.order("kill", "q3")
    state.order("remove", "q3")
    assert names(state) == ["q4", "q5"]
    assert set(members(state)) == {node["address"] for node in state.ledger()["nodes"]}


@pytest.mark.parametrize("verb", ["remove", "wipe"])
def test_a_follower_counts_that_has_yet_to_hear_of_the_new_leader(state, verb):
    start(state)
    state.order("delay", "queens", "queens", "100ms")
    state.order("kill", "leader")
    [dead] = [node["name"] for node in state.ledger()["nodes"] if not node["pid"]]
    others = [address(state, name) for name in names(state) if name != dead]
    await_(lambda: any(call(each, "GET", "/healthz", token=None).json()["raft_state"] == "LEADER" for each in others), "one has won")
    state.order(verb, dead)


def test_a_removal_that_would_cost_the_majority_is_refused(state):
    start(state)
    state.order("kill", "q1")
    for verb in ("remove", "wipe"):
        refusal = state.order(verb, "q2", status=6)
        assert "no majority" in refusal and "--force" in refusal
    assert state.node("q2")["state"] == "running" and len(members(state)) == 3
    state.order("remove", "q1")
    state.order("remove", "leader")
    (last,) = names(state)
    assert "the last queen" in state.order("remove", last, status=6)
    assert "no majority" in state.order("wipe", last, status=6)
    run(state, "put", "still", "there")


@pytest.mark.slow
def test_a_removal_that_is_not_confirmed_has_an_unknown_outcome_and_can_be_repeated(state):
    start(state)
    gone = next(name for name in names(state) if address(state, name) != leader_of(state, name))
    state.order("slow", "100")
    leader = leader_of(state, gone)

    def count_members():
        with urllib.request.urlopen(f"http://{leader}/members", timeout=PATIENCE_S) as answer:
            return len(json.load(answer)["configuration"]["members"])

    # The links must work for the empty entry before the change, and fail before the change has arrived. A message takes
    # 2 s and its reply 1 s, which leaves 2 s of the request's timeout, and 2 s for the cut.
    state.order("delay", "leader", "queens", "1s", "--one-way")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        removal = pool.submit(state.order, "remove", gone, status=4, timeout_s=3 * PATIENCE_S)
        await_(lambda: count_members() == 2, "the change is appended")
        state.order("cut", "leader", "queens")
    assert "may still take effect" in removal.result()
    state.order("heal")
    state.order("slow", "off")
    run(state, "put", "a", "1")
    state.order("remove", gone)
    assert gone not in names(state) and voters(state) == {address(state, name) for name in names(state)}


def test_a_queen_that_is_cut_off_does_not_count_for_the_majority_of_a_wipe(state):
    start(state)
    state.order("partition", "q3")
    await_(lambda: not leader_of(state, "q3"), "it is alone")
    others = address(state, "q1"), address(state, "q2")
    await_(lambda: leader_of(state, "q1") == leader_of(state, "q2") in others, "one of the others leads")
    assert "no majority" in state.order("wipe", "q2", status=6)
    expiry = {"Hive-Expires": str(int(time.monotonic() * 1000) + 2500)}  # like hivetop's, it passes while the launcher waits
    status, problem = control(state, "POST", "/nodes/q2/wipe", headers=expiry)
    assert status == 409 and "no majority" in problem["detail"]


def test_messages_to_a_queen_that_is_added_in_slow_motion_are_slow_too(state):
    start(state)
    state.order("slow", "2")
    state.order("add", "queen")
    token = pathlib.Path(state.path("hive-a", "token")).read_text(encoding="ascii").strip()

    def delayed():
        return [rule["to"] for rule in call(address(state, "q1"), "GET", "/faults", token=token).json()["rules"]]

    await_(lambda: address(state, "q4") in delayed(), "q1 delays its messages to q4")


def test_force_removes_a_queen_without_a_majority(state):
    start(state)
    state.order("kill", "q1")
    state.order("kill", "q2")
    await_(lambda: not leader_of(state, "q3"), "there is no leader")
    assert "no majority" in state.order("remove", "q2", status=6)
    said = state.order("remove", "q2", "--force")
    assert "q2 is removed" in said and "whether it is still a member" in said
    assert names(state) == ["q1", "q3"]
    state.order("restart", "q1")
    assert len(members(state)) == 3


def test_a_wiped_queen_rejoins_as_another_member(state):
    start(state, drones=1)
    for i in range(20):
        run(state, "put", f"k{i}", "x")
    before, pids, wiped = members(state), state.pids(), address(state, "q2")
    assert "q2 is running" in state.order("wipe", "q2") and "d1 is running" in state.order("wipe", "d1")
    after = members(state)
    assert after[wiped][0] == "voter" and after[wiped][1] != before[wiped][1]
    assert after | {wiped: before[wiped]} == before
    assert [old == new for old, new in zip(pids, state.pids())] == [True, False, True, False]
    state.order("kill", "q1")  # q2 has a vote and all keys
    assert run(state, "get", "k19") == "x"


def at_once(state, *requests):
    """The statuses of requests that are sent at the same time."""
    with concurrent.futures.ThreadPoolExecutor(len(requests)) as pool:
        return sorted(pool.map(lambda request: control(state, *request)[0], requests))


def test_wipes_at_the_same_time_keep_the_data(state):
    start(state)
    run(state, "put", "a", "1")
    for _ in range(3):
        statuses = at_once(state, *[("POST", f"/nodes/{name}/wipe") for name in ("q1", "q2", "q3")])
        assert statuses[0] == 200 and set(statuses) <= {200, 409}
        assert run(state, "get", "a") == "1"


def test_a_wipe_that_fails_is_made_up_for_at_the_next_start(state):
    launcher = start(state, "--name", "lab", queens=1, drones=1)
    data = pathlib.Path(state.path("lab", "data", "d1"))

    def fail_to_wipe():
        state.order("kill", "d1")
        (data / "old").touch()
        data.rename(f"{data}.real")
        data.touch()  # it is no directory
        state.order("wipe", "d1", status=1)
        data.unlink()
        pathlib.Path(f"{data}.real").rename(data)
        assert (data / "old").exists()

    fail_to_wipe()
    state.order("restart", "d1")
    assert not (data / "old").exists()
    (data / "new").touch()
    state.order("restart", "d1")
    assert (data / "new").exists(), "it is wiped once"

    fail_to_wipe()
    assert launcher.end() == 0
    state.start("--name", "lab", *CALM).await_ready()
    assert not (data / "old").exists()


# ---- clusters with a name ----


def test_a_kept_cluster_starts_again_with_its_present_members(state):
    launcher = start(state, "--name", "lab", drones=1)
    run(state, "put", "greeting", "hello", cluster="lab")
    for order in (("add", "queen", "2"), ("remove", "q1"), ("wipe", "q2"), ("add", "drone"), ("remove", "d1")):
        state.order(*order)
    group, nodes = members(state, "lab"), [(n["name"], n["address"]) for n in state.ledger("lab")["nodes"]]
    assert launcher.end() == 0
    launcher = state.start("--name", "lab", *CALM).await_ready()
    assert [(n["name"], n["address"]) for n in state.ledger("lab")["nodes"]] == nodes
    assert names(state, "lab") == ["q2", "q3", "q4", "q5", "d2"] and members(state, "lab") == group
    assert run(state, "get", "greeting", cluster="lab") == "hello"
    assert launcher.end() == 0


def test_a_kept_cluster_without_data_forms_anew(state):
    launcher = start(state, "--name", "lab")
    before = members(state, "lab")
    assert launcher.end() == 0
    for queen in ("q1", "q2", "q3"):
        assert os.listdir(state.path("lab", "data", queen))
        os.system(f"rm -r '{state.path('lab', 'data', queen)}'/*")
    state.start("--name", "lab", *CALM).await_ready()
    after = members(state, "lab")
    assert set(after) == set(before) and after != before


# ---- words for nodes ----


def is_agreed(leaders):
    return len(leaders) == 1 and all(leaders)


def test_leader_follower_and_random_are_looked_up_for_each_request(state):
    start(state)
    leader, wrong = leader_of(state, "q1"), {"pid": 1}
    assert control(state, "POST", "/nodes/leader/kill", wrong)[0] == control(state, "POST", "/nodes/leader/wipe", wrong)[0] == 409
    name = re.match(r"(q\d) \(chosen as 'leader'\) is paused", state.order("pause", "leader"))[1]
    assert address(state, name) == leader
    # The launcher waits 3 s for a leader. The longer timers of a sanitized build let an election take more.
    other = "q2" if name == "q1" else "q1"
    await_(lambda: leader_of(state, other) not in (None, "", leader), "the other queens have elected a leader")
    second = re.match(r"(q\d) \(chosen as 'leader'\) is paused", state.order("pause", "leader"))
    assert second and second[1] != name
    assert "there is no leader" in state.order("kill", "leader", status=6)
    assert "there is no leader" in state.order("remove", "leader", status=6)
    assert "neither leader nor follower" in state.order("resume", "leader", status=6)
    state.order("resume", name)
    assert re.match(r"q\d \(chosen as 'random'\) is running", state.order("resume", "random"))
    assert "no suitable node" in state.order("resume", "random", status=6)
    await_(lambda: is_agreed({leader_of(state, queen) for queen in ("q1", "q2", "q3")}), "all queens follow one leader")
    assert re.match(r"q\d \(chosen as 'follower'\) is stopped", state.order("stop", "follower"))
    status, answer = control(state, "POST", "/nodes/leader/restart")
    assert status == 200 and answer["target"] == "leader" and answer["node"]["starts"] == 2
    assert "several nodes" in state.order("remove", "queens", status=5)


# ---- options for nodes ----


def test_nodes_with_programs_arguments_and_variables_of_their_own(state):
    out = os.path.join(state.home, "started")
    other = state.script(  # records how it was started
        f"#!{sys.executable}\nimport json, os, sys\n"
        f"with open({out!r} + '-' + str(os.getpid()), 'w') as file:\n"
        f"    json.dump([sys.argv[1:], dict(os.environ)], file)\n"
        f"os.execv({HIVE!r}, [{HIVE!r}] + sys.argv[1:])\n"
    )
    state.environment["SHADE"] = "inherited"
    start(state, "--bin", f"q2={other}", "--bin", f"d1={other}", "--env", "SHADE=blue, or green", "--env", "B=1", "--env", "B=2",
          "--queen-args", "--read-lease --snapshot-entries 77", "--queen-args=--log-format 'json'", "--drone-args",
          "--capacity 9", drones=1)  # fmt: skip
    assert [node.get("program") for node in state.ledger()["nodes"]] == [None, other, None, other]
    for name, expected in (("q2", "--read-lease --snapshot-entries 77 --log-format json"), ("d1", "--capacity 9")):
        with open(f"{out}-{state.node(name)['pid']}", encoding="utf-8") as file:
            arguments, environment = json.load(file)
        assert " ".join(arguments).endswith(expected), arguments
        assert environment["SHADE"] == "blue, or green" and environment["B"] == "2"
    assert json.loads(run(state, "drones", "--json"))["drones"][0]["capacity"] == 9
    state.order("restart", "q2")
    assert os.path.exists(f"{out}-{state.node('q2')['pid']}"), "the same program again"


# ---- a launcher that does not answer ----


def test_a_request_to_a_suspended_launcher_fails_at_once(state):
    launcher = start(state, queens=1)
    launcher.signal(signal.SIGSTOP)
    try:
        begin = time.monotonic()
        for order in (("kill", "q1"), ("add", "queen"), ("stop",), ("links",)):
            assert f"(process {launcher.process.pid}) is suspended" in state.order(*order, status=3)
        assert state.ledger()["links"] is None
        assert time.monotonic() - begin < PATIENCE_S / 2
    finally:
        launcher.signal(signal.SIGCONT)
    assert "q1 is killed" in state.order("kill", "q1")


def test_pending_requests_are_answered_when_the_cluster_ends(state):
    launcher = start(state)
    state.order("pause", "q2")
    state.order("pause", "q3")
    answers = []
    thread = threading.Thread(target=lambda: answers.append(control(state, "POST", "/nodes", {"role": "queen"})))
    thread.start()
    launcher.await_text(r"q4 +started")
    assert launcher.end() == 0
    thread.join()
    assert answers[0][0] == 504 and "stopping" in answers[0][1]["detail"]


def test_members_are_known_by_the_names_that_status_prints(state):
    start(state)
    run(state, "wait", "--queens", "3")
    leader = json.loads(run(state, "status", "--json"))["leader_name"]
    other = "q2" if leader == "q1" else "q1"
    assert state.node(other)["address"] in run(state, "members", "transfer", other)


def test_a_drone_with_data_of_services_is_removed_only_by_force(state):
    state.cluster(1, 1)
    script = 'echo precious > "$HIVE_DATA/file"; exec sleep 600'
    assert state.run("run", "-n", "db", "--data", "--replicas", "1", "--", "sh", "-c", script, program=HIVE).returncode == 0
    store = pathlib.Path(state.node("d1")["data_directory"], "service-data")
    [file] = await_(lambda: list(store.glob("*/files/file")), "the service has written")
    assert str(store) in state.order("remove", "d1", status=6)
    state.order("kill", "all")
    assert "--force" in state.order("remove", "d1", status=6) and file.exists()
    state.order("remove", "d1", "--force")
    assert not store.exists()
