"""Scripts around `hive restore`, on 1.7.0 and on this version: drills, real losses, and backups of two nights.

Each test has its own network, so the clusters of other tests are not on its machine. The rows of the databases are read from their files.
"""

import json
import os
import pathlib
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile

import pytest
from cluster import BUILD, PATIENCE_S, ROOT, SLOWNESS, await_
from hosts import needs_hosts, open_network
from releases import V1_7, V1_8

pytestmark = [needs_hosts, pytest.mark.slow]
on_both_versions = pytest.mark.parametrize("release", [V1_7, None], ids=["1.7.0", "current"])
WAIT = f"--timeout {PATIENCE_S}s"
AS_OTHER_USER = "setpriv --reuid 65534 --regid 65534 --clear-groups"
PORT = 5432
CHECK = {"tcp": True, "interval": "200ms", "retries": 50}

DATABASE = """
import os, socket
server = socket.create_server(("0.0.0.0", int(os.environ["PORT_db"])))
while True:
    with server.accept()[0] as client, open(os.environ["HIVE_DATA"] + "/rows", "ab", 0) as rows:
        try:
            rows.write(client.recv(1000))
            client.sendall(b"ok")
        except OSError:
            pass
"""
# Each invoice has the directory of its writer, which contains the name of the writer's cluster.
INVOICES = "while sleep 0.2; do pwd > /dev/tcp/127.0.0.1/{port}; done"
JOBS = {"migrate": {"command": ["bash", "-c", f"exec 3<> /dev/tcp/127.0.0.1/{PORT}; echo migrated >&3; grep ok <&3"], "depends_on": ["db"]}}


def programs_of(release):
    return pathlib.Path(release.build() if release else BUILD, "bin")


class Machine:
    def __init__(self, home, release, other_host):
        self.home, self.other_host = pathlib.Path(home), other_host
        path = f"{programs_of(release)}:{os.environ['PATH']}"
        self.environment = {"HIVE_TEST": os.environ["HIVE_TEST"], "XDG_STATE_HOME": home, "PATH": path}

    def run(self, line, status=0):
        result = subprocess.run(["sh", "-c", line], env=self.environment, cwd=self.home, stdin=subprocess.DEVNULL,
                                capture_output=True, text=True, timeout=3 * PATIENCE_S, check=False)  # fmt: skip
        assert status in (None, result.returncode), result
        return result

    def start(self, line):
        return subprocess.Popen(["sh", "-c", f"exec {line}"], env=self.environment, cwd=self.home, stdin=subprocess.DEVNULL)

    def launch(self, name, options=""):
        self.run(f"launcher --name {name} --queens 1 --drones 1 --detach {options}")

    def deploy(self, port=PORT, jobs=None):
        """Applies the application, and makes a backup. Without a port, the application has only its database."""
        services = {"db": {"command": [sys.executable, "-c", DATABASE, "$PORT_db"], "data": True, "check": CHECK}}
        if port:
            services["db"]["publish"] = {"db": port}
            services["invoices"] = {"command": ["bash", "-c", INVOICES.format(port=port)]}
        (self.home / "hive.yaml").write_text(json.dumps({"name": "shop", "services": services, "jobs": jobs or {}}))
        if jobs or not port:
            self.run(f"hive apply --wait --cluster shop {WAIT}")
        else:  # This saves the seconds for which --wait watches a new service.
            self.run(f"hive apply --cluster shop {WAIT}")
            await_(lambda: "/shop/" in self.rows("hive/shop"), "the database gets invoices")
        self.run(f"hive backup backups --cluster shop {WAIT}")

    def restore(self, status=0):
        """Runs the manual's commands, and returns the result of `hive restore`."""
        self.launch("restored", "--restore backups")
        return self.run(f"hive restore backups --cluster restored {WAIT}", status)

    def start_restore(self, arguments):
        """Returns the process of `hive restore` once it waits for another node, or has ended."""
        restore = self.start(f"hive restore {arguments} 2> errors")
        await_(lambda: restore.poll() is not None or "waiting" in self.errors(), "the restore has checked the ports", 3 * PATIENCE_S)
        return restore

    def errors(self):
        return (self.home / "errors").read_text()

    def lose_queen(self):
        """Backs up a cluster that publishes the port, and kills its only queen. Returns the drone, which survives."""
        self.environment.update(HIVE_CONNECT="127.0.0.1:9000", HIVE_TOKEN="the-token-of-the-real-cluster")
        queen = self.start("hive --queen --port 9000 --data-dir lost")
        drone = self.start("hive --queen-host 127.0.0.1:9000 --port 9001 --allow exec --data-dir drone")
        self.run(f"hive wait --drones 1 {WAIT}")
        self.run(f"hive run --wait --name web --replicas 1 --publish http={PORT} -- {sys.executable} -m http.server '$PORT_http'")
        self.run(f"hive backup backups {WAIT}")
        await_(is_published, "the drone has the port")
        queen.kill()
        queen.wait()
        return drone

    def lose_queen_of_database(self):
        """Backs up the application, adds a row, and kills the only queen. Returns the drone, which survives with that row."""
        self.environment.update(HIVE_CONNECT="127.0.0.1:9000", HIVE_TOKEN="the-token-of-the-real-cluster")
        queen = self.start("hive --queen --port 9000 --data-dir lost")
        drone = self.start("hive --queen-host 127.0.0.1:9000 --port 9001 --allow exec --data-dir drone")
        self.run(f"hive wait --drones 1 {WAIT}")
        database = shlex.join([sys.executable, "-c", DATABASE, "$PORT_db"])
        self.run(f"hive run --wait --name db --replicas 1 --data --publish db={PORT} -- {database}")
        await_(lambda: order("before the backup"), "the database runs")
        self.run(f"hive backup backups {WAIT}")
        await_(lambda: order("after the backup"), "the database runs again")
        queen.kill()
        queen.wait()
        return drone

    def rows(self, directory):
        return "".join(path.read_text() for path in self.home.glob(f"{directory}/**/service-data/*/files/rows"))

    def states(self, cluster="restored"):
        return {task["state"] for task in json.loads(self.run(f"hive tasks --json --cluster {cluster}").stdout)["tasks"]}


@pytest.fixture
def release():
    return None


@pytest.fixture
def machine(state, release):
    with open_network(1) as network:
        yield Machine(state.home, release, network.hosts[0])


@pytest.fixture
def other_home():
    """A directory of another user, with the program of 1.7.0."""
    with tempfile.TemporaryDirectory(dir="/tmp", ignore_cleanup_errors=True) as home:
        shutil.copy(V1_7.program(), home)
        os.chown(home, 65534, 65534)
        os.chmod(home, 0o755)
        yield home


def is_published():
    with socket.create_connection(("127.0.0.1", PORT), PATIENCE_S):
        return True


def order(text):
    """Writes a row through the published port, and returns whether a database has acknowledged it."""
    with socket.create_connection(("127.0.0.1", PORT), PATIENCE_S) as connection:
        connection.sendall(f"{text}\n".encode())
        return connection.recv(2) == b"ok"


@pytest.mark.parametrize("release", [V1_7], ids=str)
def test_a_drill_of_the_older_release_writes_to_the_real_database(machine):
    machine.launch("shop")
    machine.deploy()
    machine.restore()
    await_(lambda: "/restored/" in machine.rows("hive/shop"), "the real database has an invoice of the drill")


def test_a_drill_leaves_the_real_database_and_its_port_alone(machine):
    """During the check, the real drone restarts. While it is down, one drone of the drill restarts, and another one joins."""
    machine.run(f"{V1_7.program('launcher')} --name shop --queens 1 --drones 1 --detach")
    machine.deploy()
    machine.deploy(jobs=JOBS)
    machine.launch("restored", "--restore backups")
    restore = machine.start_restore(f"backups/000001_* --cluster restored {WAIT}")
    machine.run("launcher stop --cluster shop && launcher add drone --cluster restored && launcher restart d1 --cluster restored")
    machine.run(f"hive wait --drones 2 --cluster restored {WAIT} && launcher --name shop --detach")
    assert restore.wait(3 * PATIENCE_S) == 6
    assert "hive restart" not in machine.errors(), "the job would migrate the real database"
    reason, drill, loss = machine.errors().splitlines()[-3:]
    assert f"a drone of another cluster had the port 127.0.0.1:{PORT}" in reason
    assert drill.startswith("hive: if this is a drill, stop the restored cluster now") and "release" not in drill
    assert loss.startswith("hive: after a real loss") and "--queen-host" in loss
    assert "held" in machine.states() and machine.states() <= {"held", "stopped", "succeeded"}
    await_(lambda: order("real order"), "the port is served again")
    assert "real order" in machine.rows("hive/shop") and "real order" not in machine.rows("hive/restored")
    assert "/restored/" not in machine.rows("hive/shop")

    machine.run("hive tasks release --all --cluster restored")
    await_(lambda: "/restored/" in machine.rows("hive/shop"), "the user has got what the refusal warned of")


@on_both_versions
def test_a_drill_without_a_published_port_runs_beside_the_real_cluster(machine):
    """The script is the manual's. Its reader expects only results on standard output."""
    section = pathlib.Path(ROOT, "docs/backups.md").read_text(encoding="utf-8").partition("## Rehearse a restore")[2]
    start, restore, stop = re.search(r"(?s)```sh\n(.*?)```", section)[1].splitlines()
    machine.launch("shop")
    machine.deploy(port=None)
    machine.run(f"{start} --queens 1 --drones 1")
    restored = machine.run(f"{restore} {WAIT}")
    assert re.fullmatch(r"restored shop/db.1 on d1\n[12] tasks? released\n", restored.stdout) and "warning" not in restored.stderr
    assert not machine.run(f"{restore} {WAIT} --quiet 2>&1").stdout
    await_(lambda: "running" in machine.states("drill"), "the database runs")
    machine.run(stop)
    machine.run(f"hive wait --drones 1 --cluster shop {WAIT}")


@on_both_versions
def test_a_real_loss_is_restored_beside_an_unrelated_cluster(machine):
    machine.launch("shop")
    machine.deploy()
    machine.launch("toy")
    machine.run("launcher stop --cluster shop")
    assert "warning" not in machine.restore().stderr
    await_(lambda: "/restored/" in machine.rows("hive/restored"), "the restored database gets invoices")


@on_both_versions
def test_a_port_of_another_program_does_not_fail_the_restore(machine, release):
    machine.launch("shop")
    machine.deploy()
    machine.run("launcher stop --cluster shop")
    with socket.create_server(("0.0.0.0", PORT)):
        warnings = machine.restore().stderr
    assert bool(re.search(f"warning: .*127.0.0.1:{PORT}", warnings)) == (release is None)
    await_(lambda: "/restored/" in machine.rows("hive/restored"), "the restored database has got the port")


def test_a_client_without_privileges_finds_the_queen_of_another_user(machine, other_home):
    """The program with the port stands for a proxy of the real cluster. The client may not bind a port as low as this one."""
    machine.launch("shop")
    machine.deploy(port=543)
    machine.run("launcher stop --cluster shop")
    machine.start(f"{AS_OTHER_USER} env -C {other_home} XDG_STATE_HOME={other_home}/state ./hive --queen --port 9000")
    machine.run(f"hive wait --connect 127.0.0.1:9000 {WAIT}")
    machine.launch("restored", "--restore backups")
    with socket.create_server(("127.0.0.1", 543)):
        refusal = machine.run(f"setpriv --bounding-set=-all --inh-caps=-all hive restore backups --cluster restored {WAIT}", status=6)
    assert "an unknown program had the port 127.0.0.1:543" in refusal.stderr and "process" not in refusal.stderr
    assert "held" in machine.states()


@on_both_versions
def test_an_old_drone_that_still_has_the_port_rejoins_after_a_real_loss(machine):
    """The script restores as soon as a new drone is there, which is some seconds before the old one changes over.

    Its --timeout is shorter than that change takes.
    """
    machine.launch("toy")
    machine.lose_queen()
    machine.start("hive --queen --port 9000 --data-dir new --restore backups")
    machine.start("hive --queen-host 127.0.0.1:9000 --port 9002 --allow exec --data-dir new-drone")
    restored = machine.run(f"hive wait --drones 1 {WAIT} && hive restore backups --timeout {4 * SLOWNESS}s")
    assert "2 tasks released" in restored.stdout and "warning" not in restored.stderr


@on_both_versions
def test_an_old_drone_is_given_the_new_queen_during_the_restore(machine):
    drone = machine.lose_queen()
    machine.environment.update(HIVE_CONNECT="127.0.0.1:9010")
    machine.start("hive --queen --port 9010 --data-dir new --restore backups")
    restore = machine.start_restore(f"backups {WAIT}")
    drone.kill()
    drone.wait()
    machine.start("hive --queen-host 127.0.0.1:9010 --port 9001 --allow exec --data-dir drone")
    assert restore.wait(3 * PATIENCE_S) == 0, machine.errors()


@pytest.mark.parametrize("release, is_repeated", [(V1_8, True), (None, True), (None, False)], ids=["1.8.0", "repeated", "waiting"])
def test_a_restore_warns_of_the_newer_rows_of_a_drone_that_joins_late(machine, release, is_repeated):
    """The backup goes to a fresh drone. The old one joins after the refusal, or while the restore waits for it."""
    drone = machine.lose_queen_of_database()
    machine.environment.update(HIVE_CONNECT="127.0.0.1:9010")
    machine.start("hive --queen --port 9010 --data-dir new --restore backups")
    machine.start("hive --queen-host 127.0.0.1:9010 --port 9002 --allow exec --data-dir fresh")
    machine.run(f"hive wait --drones 1 {WAIT}")
    restore = machine.start_restore(f"backups {WAIT} > results")
    if is_repeated:
        assert restore.wait(3 * PATIENCE_S) == 6 and "a copy of" not in machine.errors()
    drone.kill()
    drone.wait()
    machine.start("hive --queen-host 127.0.0.1:9010 --port 9001 --allow exec --data-dir drone")
    if is_repeated:
        machine.run(f"hive wait --drones 2 {WAIT}")
        restore = machine.start(f"hive restore backups {WAIT} > results 2> errors")
    assert restore.wait(3 * PATIENCE_S) == 0, machine.errors()
    assert re.fullmatch(r"(kept|restored) db.1 on .*\n2 tasks released\n", (machine.home / "results").read_text())
    warning = await_(lambda: machine.run("hive data").stderr, "the old drone has reported its copy")
    if release:  # The statuses and results above are the same in 1.8.0, but the warning is missing.
        assert warning not in machine.errors()
        return
    assert warning in machine.errors()
    quiet, as_json = (machine.run(f"hive restore backups {WAIT} {option}") for option in ("--quiet", "--json"))
    assert quiet.stderr == as_json.stderr == warning and not quiet.stdout
    assert set(json.loads(as_json.stdout)) == {"backup", "restored", "kept", "released"}

    await_(lambda: order("on the backup"), "the database runs on the backup")
    machine.run(re.search("'(hive data adopt .*?)'", warning)[1])
    await_(lambda: order("adopted") and "adopted" in machine.rows("drone"), "the database runs on the old drone")
    assert "after the backup" in machine.rows("drone") and "on the backup" in machine.rows("fresh")
    assert "a copy of" not in machine.run(f"hive restore backups {WAIT}").stderr, "the user has chosen"


@on_both_versions
def test_a_drill_on_another_machine_can_be_directed_from_a_real_one(machine):
    machine.launch("shop")
    machine.deploy()
    machine.environment.update(HIVE_CONNECT="10.0.0.1:8080", HIVE_TOKEN="the-token-of-the-drill")
    there = " ".join(machine.other_host.enter)
    machine.start(f"{there} hive --queen --listen 10.0.0.1:8080 --insecure --data-dir queen --restore backups")
    machine.start(f"{there} hive --queen-host 10.0.0.1:8080 --listen 10.0.0.1:5001 --insecure --allow exec --data-dir restored")
    machine.run(f"hive wait --drones 1 {WAIT} && hive restore backups {WAIT}")
    await_(lambda: "/restored/" in machine.rows("restored"), "the database of the drill gets invoices")
    assert "/restored/" not in machine.rows("hive/shop")


@on_both_versions
def test_the_data_of_monday_goes_into_the_cluster_of_tuesday(machine, release):
    machine.launch("shop")
    machine.deploy()
    machine.deploy(jobs=JOBS)
    machine.run("launcher stop --cluster shop && truncate -s 100 backups/000002_*/shop+db.1.tar")
    machine.restore(status=1)
    if release:  # A queen of that release does not report its backup.
        for client in release, None:
            assert "warning" not in machine.run(f"{programs_of(client)}/hive restore backups/000001_* {WAIT}").stderr
        return
    machine.run("launcher stop && launcher --name restored --detach")
    machine.environment.update(HIVE_CLUSTER="shop")  # The advice must not rely on the default.
    machine.run(f"hive wait --drones 1 --cluster restored {WAIT}")
    for outcome in "restored", "kept":
        mixed = machine.run(f"hive restore backups/000001_* --cluster restored {WAIT}")
        assert f"{outcome} shop/db.1" in mixed.stdout and "shop/migrate" in mixed.stderr
        await_(lambda: order("order"), "the database runs")
    assert "using the backup backups/000001_" in mixed.stderr and "started from a newer backup" in mixed.stderr
    assert "migrated" not in machine.rows("hive/restored")
    machine.run(re.search("'(hive restart .*?)'", mixed.stderr)[1])
    assert "migrated" in machine.rows("hive/restored")


def test_no_job_is_named_for_data_that_is_newer_than_the_cluster(machine):
    machine.launch("shop")
    machine.deploy(jobs=JOBS)
    machine.run(f"hive backup backups {WAIT} && launcher stop")
    machine.launch("restored", "--restore backups/000001_*")
    warnings = machine.run(f"hive restore backups {WAIT}").stderr
    assert "migrated" in machine.rows("hive/restored") and "hive restart" not in warnings
    assert "started from an older backup" in warnings
