"""The cluster is WELL only if what was asked for is observed, and a drone that fails does not keep data from its service."""

import json
import os
import re
import sys
import time

import pytest
from cluster import PATIENCE_S, await_, free_port
from hosts import needs_hosts, open_network
from moves import Moves
from programs import run, start_drone, verb
from terminal import run_hivetop


def hive(cluster, *arguments, status=0):
    result = verb(cluster, *map(str, arguments))
    assert result.returncode == status, result
    return (result.stdout + result.stderr).decode()


def await_verdict(cluster, kind, state):
    """/healthz, the metrics, 'hive status' and hivetop agree. Returns the leader's sentence."""
    queen = cluster.await_leader()

    def agrees():
        health = queen.health()
        top = json.loads(run_hivetop("--json", "--connect", queen.address).stdout)["health"]
        counted = re.findall(r'hive_shortfalls{kind="(.*)"} [1-9]', queen.call("GET", "/metrics").body.decode())
        said = re.findall("Not everything runs as wanted: (.*)[.]", hive(cluster, "status"))
        if (health["shortfall"], top["state"], top["well"]) != (kind, state, not kind):
            return None
        return counted[-1:] == ([kind] if kind else []) and said == ([health["shortfall_detail"]] if kind else []) and health

    return await_(agrees, f"all report {kind}, and hivetop {state}")["shortfall_detail"]


def state_in_apps(cluster):
    return hive(cluster, "apps").splitlines()[1].split()[2]


def test_a_first_start_is_calm_and_a_start_after_a_power_cut_is_not(start_cluster, tmp_path):
    cluster, ready = start_cluster(queens=1), tmp_path / "ready"
    drone = start_drone(cluster)
    run(cluster, "--name=web", "--env=HIVE_APPLICATION=shop", "--replicas=2", "--check", f"test -e {ready}",
        "--check-interval=100ms", "--check-retries=1000", "--", "sleep", "600")  # fmt: skip
    assert await_verdict(cluster, "starting", "STARTING") == "web is starting (0 of 2 ready)"
    assert state_in_apps(cluster) == "starting" and not cluster.await_leader().health()["warnings"]
    assert run_hivetop("--require-well", "--timeout=3s", cluster.queens[0].address).returncode == 0, "as in 1.2.0"
    ready.touch()
    await_verdict(cluster, None, "WELL")
    assert state_in_apps(cluster) == "up"

    assert drone.terminate() == 0  # with its programs
    cluster.queens[0].kill()
    ready.unlink()
    cluster.queens[0].start()
    drone.start()
    assert await_verdict(cluster, "down", "DEGRADED") == "web is not up (0 of 2 ready)"
    assert state_in_apps(cluster) == "down"
    assert run_hivetop("--require-well", "--timeout=1s", cluster.queens[0].address).returncode == 6
    ready.touch()
    await_verdict(cluster, None, "WELL")


def write_application(path, migration):
    job = f"jobs:\n  migrate:\n    command: [{migration}]\n" if migration else ""
    needs = "    depends_on: [migrate]\n" if migration else ""
    path.write_text(f"name: shop\n{job}services:\n  web:\n    command: [sleep, '600']\n{needs}")


@pytest.mark.parametrize("remedy", ["repair", "remove", "down"])
def test_a_failed_migration_counts_until_it_is_no_longer_wanted(start_cluster, tmp_path, remedy):
    cluster, file = start_cluster(queens=1), tmp_path / "hive.yaml"
    start_drone(cluster)
    write_application(file, "'false'")
    hive(cluster, "apply", file, status=1)
    assert await_verdict(cluster, "failed", "DEGRADED") == "migrate has failed, so its application is incomplete"
    write_application(file, None if remedy == "remove" else "'true'")
    hive(cluster, "down" if remedy == "down" else "apply", file)
    cluster.await_leader().restart()
    await_verdict(cluster, None, "WELL")


SERVER = """import os, socket, sys
server = socket.create_server((sys.argv[1], int(os.environ["PORT_http"])))
while server.accept():
    pass
"""


def test_an_instance_that_drones_cannot_reach_counts_before_any_client(start_cluster):
    cluster = start_cluster(queens=1)
    start_drone(cluster)
    command = ["--", sys.executable, "-S", "-c", SERVER]
    web, _ = run(cluster, "--name=web", "--env=HIVE_APPLICATION=shop", "--replicas=1", f"--publish=http={free_port()}",
                 *command, "127.0.0.2")  # fmt: skip
    assert "at the address of its drone" in await_verdict(cluster, "unreached", "DEGRADED")
    assert state_in_apps(cluster) == "unreached" and "firewall" not in cluster.task(web)["progress"]
    assert cluster.task(web)["obstacle"] is None, "--wait of earlier releases would fail"
    hive(cluster, "update", "web", "--wait", *command, "127.0.0.1")
    await_verdict(cluster, None, "WELL")


def apply_service(cluster, tmp_path, service, status=0):
    (tmp_path / "hive.yaml").write_text(json.dumps({"name": "shop", "services": {"web": service}}))
    return hive(cluster, "apply", tmp_path / "hive.yaml", "--wait", status=status)


def test_an_application_is_ready_only_once_its_published_port_works(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    start_drone(cluster)
    service = {"command": [sys.executable, "-S", "-c", SERVER, "127.0.0.2"], "publish": {"http": free_port()}}
    said = apply_service(cluster, tmp_path, service)
    assert "is ready" not in said and "web is unreached" in said and "shop runs, but not as wanted" in said
    service["command"][-1] = "127.0.0.1"
    apply_service(cluster, tmp_path, service)
    await_verdict(cluster, None, "WELL")
    assert apply_service(cluster, tmp_path, service) == "web: unchanged\nshop is ready\n"


def test_an_application_is_not_ready_between_the_crashes_of_a_service(start_cluster, tmp_path):
    cluster, works = start_cluster(queens=1), tmp_path / "works"
    start_drone(cluster)
    service = {"command": ["sh", "-c", f"test -e {works} && exec sleep 600"]}
    assert "does not stay up" in apply_service(cluster, tmp_path, service, status=1)
    works.touch()
    await_(lambda: json.loads(hive(cluster, "tasks", "web", "--json"))["phase"] == "steady", "it is up", 2 * PATIENCE_S)
    said = apply_service(cluster, tmp_path, service)
    assert "is ready" not in said and "web is failing" in said


@needs_hosts
def test_a_firewall_between_drones_counts_until_it_is_opened(start_cluster):
    with open_network(2) as network:
        network.hosts[1].run("nft add table inet wall ; add chain inet wall in { type filter hook input priority 0 ; } ; add rule",
                             "inet wall in iifname eth0 tcp flags & (syn | ack) == syn tcp dport != 5001 drop")  # fmt: skip
        cluster = start_cluster(queens=1, hosts=network.hosts, queen_options=["--insecure"], drone_options=["--insecure"])
        start_drone(cluster)
        start_drone(cluster, "--label=far=yes")
        run(cluster, "--name=web", "--replicas=1", "--publish=http=8000", "--label=far=yes", "--",
            sys.executable, "-S", "-c", SERVER, "0.0.0.0")  # fmt: skip
        assert "cannot connect to an instance" in await_verdict(cluster, "unreached", "DEGRADED")
        network.hosts[1].run("nft delete table inet wall")
        await_verdict(cluster, None, "WELL")


@pytest.mark.parametrize("step", ["copying", "verified"])
def test_a_service_returns_to_its_drone_once_the_target_of_its_move_is_lost(start_cluster, step):
    moves = Moves(start_cluster(queens=1, queen_options=["--drone-heartbeat=1s", "--drone-suspect=2s", "--drone-lost=3s"]))
    client = moves.begin_until("copying" if step == "copying" else "unpacked", "move", "db.1", "new", "--timeout=10m")
    try:
        assert await_verdict(moves.cluster, "moving", "CHANGING") == "db is moving with its data (0 of 1 ready)"
        assert json.loads(moves.hive("tasks", "db", "--json"))["phase"] == "moving"
        if step == "verified":
            moves.cluster.queens[0].pause()
            moves.open_gates()
            await_(lambda: len(moves.folders("db*")) == 2, "the copy is verified")
            time.sleep(0.2)  # the client asks for the switch; if it is late, the result must be the same
        moves.target.pause()  # like a machine without power, it sends no reset
        moves.cluster.queens[0].resume()
        message = client.communicate(timeout=PATIENCE_S)[1]
        assert b"stays on old" in message and client.returncode == 3
        await_(lambda: moves.log() == ["start", "end", "start"], "the service runs again")
        assert moves.data()["drone_name"] == "old"
    finally:
        client.kill()
        moves.open_gates()
        moves.target.resume()


def test_a_change_is_calm_only_while_it_makes_progress(start_cluster):
    """All three take their minute side by side: a hold without progress, one with it, and a drain that data blocks."""
    cluster = start_cluster(queens=1)
    names = ["hangs", "copies", "drained"]
    for name in names:
        start_drone(cluster, f"--name={name}", f"--label=for={name}")
        hive(cluster, "run", "--wait", f"--name={name}", "--data", "--replicas=1", f"--label=for={name}", "--", "sleep", "600")
    hive(cluster, "drain", "drained")

    def renew_and_judge():
        for name, query in ("hangs", ""), ("copies", "?progress=1"):
            assert cluster.request("POST", f"/data/{name}.1/hold{query}", {"ttl_ms": 600_000}).status == 200
        time.sleep(0.5)
        return [json.loads(hive(cluster, "tasks", name, "--json"))["shortfall"] for name in names]

    assert renew_and_judge() == 3 * ["changing"]
    await_(lambda: renew_and_judge() == ["stalled", "changing", "stalled"], "two have stalled", 60 + PATIENCE_S)
    assert "has made no progress" in await_verdict(cluster, "stalled", "DEGRADED")
    assert run_hivetop("--require-well", "--timeout=1s", cluster.queens[0].address).returncode == 6


def test_a_slow_save_reports_its_progress(start_cluster):
    moves = Moves(start_cluster(queens=1))
    (moves.files() / "large").write_bytes(os.urandom(30_000_000))
    with moves.begin("save", "db.1", "-") as client:
        assert client.stdout.read(1)
        end = time.monotonic() + 65
        while time.monotonic() < end:
            assert client.stdout.read(100_000)
            time.sleep(0.25)
        assert moves.cluster.await_leader().health()["shortfall"] == "changing"
        client.communicate(timeout=PATIENCE_S)
    assert client.returncode == 0


@pytest.mark.parametrize("leaves_file", [False, True])
def test_data_binds_a_service_only_once_it_has_files(start_cluster, tmp_path, leaves_file):
    cluster = start_cluster(queens=1)
    start_drone(cluster, "--name=first")
    cluster.await_drones()
    script = f'case "$HIVE_DATA" in */data1/*) {"touch $HIVE_DATA/file;" * leaves_file} exit 1;; esac; exec sleep 600'
    db, _ = run(cluster, "--name=db", "--data", "--replicas=1", "--check", 'case "$HIVE_DATA" in */data1/*) false;; esac',
                "--", "sh", "-c", script)  # fmt: skip

    def failures():
        return sum(task["restarts"] for task in cluster.request("GET", "/tasks").json()["tasks"] if task.get("service") == db)

    await_(failures, "it has failed")
    start_drone(cluster, "--name=second")
    cluster.await_drones()
    if leaves_file:
        before = failures()
        await_(lambda: failures() > before, "it fails again")
    else:
        await_verdict(cluster, None, "WELL")
    listing = json.loads(hive(cluster, "data", "--json"))
    assert [data["drone_name"] for data in listing["directories"]] == ["first" if leaves_file else "second"]
    assert not listing["copies"]
