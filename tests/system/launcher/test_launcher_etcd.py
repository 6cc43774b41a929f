"""The launcher with the etcd on PATH."""

import json
import os
import re
import shutil
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, ROOT, await_, free_ports
from launched import LAUNCHER

needs_etcd = pytest.mark.needs("etcd", "etcdctl")
ETCD = ("--system", "etcd")
QUICK = ("--election-timeout", "500-1000ms")


def start(state, members, *options):
    ports = free_ports(3 * (members + 2))
    return state.order(*ETCD, *QUICK, "--detach", "--queens", str(members), "--port-queens", str(ports), *options)


def etcdctl(state, *words, at=None):
    """Repeats the command through elections."""
    endpoints = at or json.loads(state.order("env", "--json"))["ETCDCTL_ENDPOINTS"]

    def attempt():
        result = state.run("--endpoints", endpoints, *words, program="etcdctl")
        return result.returncode == 0 and result

    return await_(attempt, f"etcdctl {words}").stdout


def voters(state):
    members = json.loads(etcdctl(state, "member", "list", "-w", "json"))["members"]
    return {member.get("name"): member["ID"] for member in members if not member.get("isLearner")}


def insist(state, *words):
    """The launcher refuses these during an election, which a busy machine can cause."""
    await_(lambda: state.run(*words).returncode == 0, f"launcher {words}")


def turn_logins_on(state):
    etcdctl(state, "user", "add", "root:secret")
    etcdctl(state, "user", "grant-role", "root", "root")
    etcdctl(state, "auth", "enable")


@needs_etcd
@pytest.mark.slow
def test_with_logins_a_wipe_is_refused_before_the_member_is_stopped(state):
    start(state, 3)
    turn_logins_on(state)
    before = state.node("e2")
    for options in (), ("--force",):
        await_(lambda options=options: "needs a login" in state.order("wipe", "e2", *options, status=6), "the refusal")
        assert state.node("e2")["pid"] == before["pid"] and not state.node("e2").get("wiping")

    etcdctl(state, "--user", "root:secret", "auth", "disable")
    members = voters(state)
    insist(state, "wipe", "e2")
    await_(lambda: voters(state).get("e2") not in (None, members["e2"]), "e2 is a new member")


@needs_etcd
@pytest.mark.slow
def test_members_are_added_wiped_and_removed(state):
    start(state, 1)
    etcdctl(state, "put", "a", "kept")
    assert state.order("add", "member", "2").count("is a voter") == 2
    before = await_(lambda: len(found := voters(state)) == 3 and found, "three voters")
    insist(state, "wipe", "e1")
    await_(lambda: voters(state).get("e1") not in (None, before["e1"]), "e1 is a new member")
    assert etcdctl(state, "get", "a", at=state.node("e1")["address"]) == "a\nkept\n"

    await_(lambda: state.run("transfer", "e2").returncode == 0 and state.ledger().get("leader_name") == "e2", "e2 leads")
    insist(state, "remove", "e2")
    await_(lambda: set(voters(state)) == {"e1", "e3"}, "e2 is gone")
    refusal = state.order("wipe", "e1", status=6)
    assert "member" in refusal and "queen" not in refusal


@needs_etcd
@pytest.mark.slow
def test_a_named_cluster_continues_even_if_a_member_has_lost_its_data(state):
    start(state, 3, "--name", "lab", "--queen-args", "--max-txn-ops 7")
    etcdctl(state, "put", "a", "kept")
    state.order("kill", "members")
    state.order("restart", "all")
    etcdctl(state, "put", "b", "1")
    state.order("stop")
    assert "did not end" not in state.order("logs", "launcher")
    assert "lab runs etcd, not Hive" in state.refused("--name", "lab", "--system", "hive", status=2)

    shutil.rmtree(state.path("lab", "data", "e3"))
    state.order("--name", "lab", "--detach")
    assert etcdctl(state, "get", "a", at=state.node("e3", "lab")["address"]) == "a\nkept\n"
    with open(f"/proc/{state.node('e1', 'lab')['pid']}/cmdline", encoding="utf-8") as file:
        assert file.read().endswith("--max-txn-ops\0" "7\0")


@needs_etcd
@pytest.mark.slow
def test_a_member_joins_while_the_first_is_cut_off(state):
    start(state, 3, "--queen-args=--pre-vote")
    etcdctl(state, "put", "a", "kept")
    state.order("partition", "e1")
    state.run("add", "member")  # on a busy machine, it may return before the end
    assert etcdctl(state, "get", "a", at=state.node("e4")["address"]) == "a\nkept\n"


@needs_etcd
def test_verbs_use_its_words_or_say_why_they_cannot_work(state):
    state.environment["TZ"] = "America/St_Johns"
    said = start(state, 1) + "".join(state.order(*words.split()) for words in ("pause e1", "status", "resume e1", "events"))
    assert "member" in said and not re.search("queen|drone", said)
    assert state.ledger()["system"] == json.loads(state.order("ps", "--json"))[0]["system"] == "etcd"
    assert "became leader" in state.order("logs", "--since", "30m")
    terminal = state.run("-qc", f"{LAUNCHER} logs e1", "/dev/null", program="script").stdout
    assert re.search(r" info \w+ became leader", terminal)
    for words in ("slow", "split-vote", "time-out follower", "why", "add drone"):
        assert "does not work with etcd: " in state.order(*words.split(), status=6)
    assert "lessons need Hive" in state.run("lesson", "leader-crash", "--auto", "--cluster", "hive-a").stderr
    assert "does not run Hive" in state.run("get", "a", program=HIVE).stderr


@needs_etcd
def test_run_ignores_the_variables_of_another_cluster(state):
    state.environment.update(ETCD_NAME="other", ETCD_PROXY="on", ETCDCTL_CACERT="/missing", HIVE_TOKEN="other")
    script = 'etcdctl --dial-timeout 20s --command-timeout 20s put a 1; echo "${HIVE_TOKEN-unset}"'
    options = ("--etcd", shutil.which("etcd"), *QUICK, "--queens", "1", "--log-level", "warning")
    assert state.order("run", *options, "--", "sh", "-ec", script) == "OK\nunset\n"
    assert state.clusters() == []


@needs_etcd
def test_an_option_that_etcd_refuses_is_named(state):
    assert "not defined: -bogus" in state.order("run", *ETCD, "--queens", "1", "--queen-args=--bogus", "true", status=1)


def test_a_start_that_cannot_work_says_why(state):
    for option in ("--drones=1", "--slow", "--restore=x", "--apply=x", "--hosts=x", "--hive=x"):
        assert f"{option.split('=')[0]} does not apply to etcd: " in state.refused(*ETCD, option, status=2)
    assert "must be hive" in state.refused("--system", "other", status=2)
    state.environment["PATH"] = state.home
    assert "etcd-server" in state.refused(*ETCD)


def test_env_and_transfer_also_work_with_hive(state):
    state.cluster(2)
    script = 'eval "$("$0" env)"; echo "$HIVE_CLUSTER $HIVE_URL"'
    assert state.run("-c", script, LAUNCHER, program="sh").stdout == f"hive-a http://{state.node('q1')['address']}\n"
    for name in ("q1", "q2"):
        await_(lambda: state.run("transfer", name).returncode == 0 and state.ledger().get("leader_name") == name, name)


@needs_etcd
@pytest.mark.needs("patroni")
@pytest.mark.slow
def test_patroni_keeps_its_primary_until_the_majority_is_lost(state):
    state.environment["PATH"] = f"{os.path.dirname(LAUNCHER)}:{os.environ['PATH']}"
    command = [LAUNCHER, "run", *ETCD, "--queens", "3", f"{ROOT}/share/examples/patroni/failover.sh", str(free_ports(4))]
    result = subprocess.run(command, env=state.environment, capture_output=True, text=True, timeout=8 * PATIENCE_S)
    assert result.returncode == 0 and "a primary again" in result.stdout, result.stdout + result.stderr
