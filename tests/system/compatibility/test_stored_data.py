"""The second promise: what a release has stored opens, whole, in this version. The release itself writes the data, and
reports what it contains."""

import contextlib
import json
import shlex
import shutil
import types

import pytest
from cluster import BUILD, await_, call
from lab import Lab, assert_contains
from launched import State
from processes import releasing_ports
from raft_bugs import replica
from releases import RELEASES, V0_3, V1_0, V1_1, V1_2, each_release
from terminal import HIVETOP

pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("releases")]

FOR_PEOPLE = {"events", "note", "text", "reason"}
ONCE = {"Idempotency-Key": "once"}
VALUES = {"empty": b"", "gr%C3%BC%C3%9Fe": "Grüße".encode(), "%FF": bytes(range(256)), "large": b"0123456789" * 20000}


def write_each_kind(lab, release, name):
    for key, value in VALUES.items():
        assert lab.call("PUT", f"/kv/{name}/{key}", value).status == 201
    lines = [f"put {name} 1", f"put {name} 2", "put gone 1", "del gone", f"submit --wait --name {name} text"]
    if release >= V1_0:
        lines += [f"put --ttl 1h {name}/leased 1", f"txn put {name}/a 1 put {name}/b 2", f"append PUT {name}/entry 1",
                  f"run --wait --name job-{name} -- echo {name}"]
    if release >= V1_1:
        lines += ["put gone/1 1", "del --prefix gone/", "apply --wait", f"update store --wait --env PART={name}",
                  "rollback store --wait"]
    for line in lines:
        lab.do(f"hive {line}")


def application(request):
    """What does not depend on the instances."""
    store, job = (request("GET", f"/tasks?name={name}").json()["tasks"][0]["id"] for name in ("store", "leap-day"))
    store, job = (request("GET", f"/tasks/{task}").json() for task in (store, job))
    return {"store": {name: store[name] for name in ("revision", "revisions", "rolled_back_from")},
            "schedule": job["schedule"], "data": [entry["name"] for entry in request("GET", "/data").json()["directories"]]}


def contents(request, release):
    """All but services and their instances, which go on changing."""
    tasks = [task["id"] for task in request("GET", "/tasks").json()["tasks"] if task["state"] == "succeeded"]
    return {"keys": request("GET", "/kv?limit=1000").json(),
            "tasks": [request("GET", f"/tasks/{task}").json() for task in tasks],
            "application": application(request) if release >= V1_1 else None,
            "leases": request("GET", "/leases").json() if release >= V1_0 else None}


@pytest.fixture(scope="module", params=RELEASES, ids=str)
def stored(request):
    """A stopped cluster of a release. Each kind of data is both in a snapshot and in the log after it."""
    release = request.param
    with releasing_ports(), contextlib.closing(State()) as state:
        lab = Lab(state, release.build()).start("--queens", "1", "--drones", "1")
        lab.write_application()
        write_each_kind(lab, release, "early")
        queen = lab.address("q1")
        for number in range(100):
            call(queen, "PUT", f"/kv/filler/{number}", b"", token=None)
        assert lab.call("GET", "/snapshot").status == 200
        write_each_kind(lab, release, "late")
        once = lab.call("PUT", "/kv/once", b"1", ONCE).json()
        if release >= V1_0:
            lab.do("hive run --name web --replicas 2 --env COLOUR=blue -- sh -c 'echo $COLOUR; exec sleep 600'")
        lab.do("hivetop --json --count 3 --interval 0.1 --record recording")
        made = types.SimpleNamespace(release=release, old=lab, new=Lab(state, BUILD), once=once,
                                     contents=contents(lab.call, release), nodes=lab.json("launcher status")["nodes"],
                                     members=lab.json("hive members")["configuration"]["members"])
        assert len(made.contents["keys"]["entries"]) > 110 and made.contents["keys"]["next"] is None
        lab.back_up_and_stop()
        shutil.copytree(made.nodes[0]["data_directory"], lab.home / "data")
        yield made


def assert_whole(request, stored, *ignored):
    clocks = {"now_ms", "left_s", "time_ms", "submitted_at_ms", "assigned_at_ms", "started_at_ms", "finished_at_ms"}
    found = contents(request, stored.release)
    assert_contains(found, stored.contents, ignored={*clocks, *ignored})
    for new, old in zip(found["tasks"], stored.contents["tasks"]):
        assert new["finished_at_ms"] - new["submitted_at_ms"] == old["finished_at_ms"] - old["submitted_at_ms"]


def test_a_named_cluster_continues_with_its_data_directories(stored):
    lab = stored.new.start()
    assert_whole(lab.call, stored)
    assert_contains(lab.json("hive members")["configuration"]["members"], stored.members, ignored={"match_index"})
    of_the_process = {"pid", "started_at", "starts", "changed_at_ms", "changed_monotonic_ms", "program"}
    assert_contains(lab.json("launcher status")["nodes"], stored.nodes, ignored=of_the_process)
    assert lab.call("PUT", "/kv/once", b"1", ONCE).json() == stored.once
    if stored.release >= V1_0:
        assert lab.do("hive logs job-early") == "early\n"
        await_(lambda: lab.json("hive tasks web")["running"] == 2, "the service runs again")
        await_(lambda: "blue" in lab.run("hive logs web").stdout, "it has its variable")
    if stored.release >= V1_1:
        await_(lambda: lab.run("hive logs store").stdout == "started\n" * 6, "it has the data of five earlier starts")
    lab.stop()


@pytest.mark.parametrize("source", ["backup", "data"])
def test_a_backup_or_a_data_directory_is_restored(stored, start_cluster, source):
    backup = stored.new.home / source
    stored.new.do(f"hive snapshot verify {source}")
    if source == "data":
        backup = stored.new.home / "rescued"
        stored.new.do("hive snapshot save rescued --data-dir data")
    cluster = start_cluster(queens=1, queen_options=["--restore", str(backup)])
    assert_whole(cluster.request, stored, "cluster", "drone_name")  # it has a new id, and none of the old drones
    if stored.release >= V1_0:
        assert cluster.request("GET", "/tasks?name=web").json()["tasks"][0]["replicas"] == 2


def test_a_recording_shows_the_same_cluster(stored):
    old, new = (lab.json("hivetop --replay recording") for lab in (stored.old, stored.new))
    assert old["queens"][0]["commit"] > 100 and old["drones"][0]["done"] >= 2
    if stored.release == V0_3:
        old["leader_name"] = old.pop("leader")  # since 1.0.0, that is an address
    assert_contains(new, old, ignored=FOR_PEOPLE)


@each_release(since=V1_2)
def test_the_recording_of_a_failed_check_shows_its_violation(state, release):
    labs = Lab(state, release.build()), Lab(state, BUILD)
    report = labs[0].run(f"launcher check --only answers --json {shlex.quote(replica('missing-is-zero'))}")
    failure, = json.loads(report.stdout)["scenarios"]
    old, new = (lab.run(f"hivetop --json --replay {failure['recording']}") for lab in labs)
    assert new.returncode == old.returncode
    assert failure["reason"] in json.loads(new.stdout)["health"]["text"]
    assert_contains(json.loads(new.stdout), json.loads(old.stdout), ignored=FOR_PEOPLE)


@each_release(since=V1_0)
def test_the_settings_of_hivetop_are_read(open_terminal, dead_address, tmp_path, release):
    """The keys change settings step by step, so their result shows what was read."""
    terminal = open_terminal()

    def settings_after(program, name):
        terminal.type(f"clear; {program} --connect {dead_address} --config {tmp_path / name}\n")
        terminal.await_text("LIVE")
        terminal.press("+", ">")
        terminal.await_text("sorted by")
        terminal.press("C-c")
        terminal.await_prompt()
        return (tmp_path / name).read_text()

    first = settings_after(release.program("hivetop"), "old")
    (tmp_path / "new").write_text(first)
    second = settings_after(release.program("hivetop"), "old")
    assert len(set(second.splitlines()) - set(first.splitlines())) == 2
    assert settings_after(HIVETOP, "new") == second
