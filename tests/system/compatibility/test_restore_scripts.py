"""Scripts around `hive restore`, on 1.7.0 and on this version: drills, real losses, and backups of two nights.

Each test has its own network, so the clusters of other tests are not on its machine. The rows of the databases are read from their files.
"""

import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile

import pytest
from cluster import BUILD, PATIENCE_S, await_
from hosts import needs_hosts, open_network
from releases import V1_7

pytestmark = [needs_hosts, pytest.mark.slow]
on_both_versions = pytest.mark.parametrize("release", [V1_7, None], ids=["1.7.0", "current"])
WAIT = f"--timeout {PATIENCE_S}s"
AS_OTHER_USER = "setpriv --reuid 65534 --regid 65534 --clear-groups"
PORT = 5432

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
INVOICES = f"while sleep 0.2; do pwd > /dev/tcp/127.0.0.1/{PORT}; done"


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

    def deploy(self, cluster="--cluster shop", port=PORT, jobs=None):
        """Applies the application, and makes a backup. Without a port, the application has only its database."""
        services = {"db": {"command": [sys.executable, "-c", DATABASE, "$PORT_db"], "data": True, "check": {"tcp": True}}}
        if port:
            services["db"]["publish"] = {"db": port}
            services["invoices"] = {"command": ["bash", "-c", INVOICES]}
        (self.home / "hive.yaml").write_text(json.dumps({"name": "shop", "services": services, "jobs": jobs or {}}))
        self.run(f"hive apply --wait {cluster} {WAIT} && hive backup backups {cluster} {WAIT}")

    def restore(self, status=0):
        """Runs the manual's commands, and returns the result of `hive restore`."""
        self.launch("restored", "--restore backups")
        return self.run(f"hive restore backups --cluster restored {WAIT}", status)

    def rows(self, directory):
        return "".join(path.read_text() for path in self.home.glob(f"{directory}/**/service-data/*/files/rows"))

    def states(self):
        return {task["state"] for task in json.loads(self.run("hive tasks --json --cluster restored").stdout)["tasks"]}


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
    machine.run(f"{V1_7.program('launcher')} --name shop --queens 1 --drones 1 --detach")
    machine.deploy()
    refusal = machine.restore(status=6)
    assert "restored shop/db.1" in refusal.stdout and f"127.0.0.1:{PORT}" in refusal.stderr
    assert "held" in machine.states() and machine.states() <= {"held", "stopped"}

    machine.run("launcher stop --cluster shop && launcher restart d1 --cluster restored")
    machine.run(f"hive wait --drones 1 --cluster restored {WAIT} && launcher --name shop --detach")
    await_(lambda: order("real order"), "the port is served again")
    assert "real order" in machine.rows("hive/shop") and "real order" not in machine.rows("hive/restored")
    assert "/restored/" not in machine.rows("hive/shop")

    machine.run("hive tasks release --all --cluster restored")
    await_(lambda: "/restored/" in machine.rows("hive/shop"), "the user has got what the refusal warned of")


def test_a_real_drone_that_stops_during_the_check_does_not_lose_its_port(machine):
    machine.launch("shop")
    machine.deploy()
    machine.launch("restored", "--restore backups")
    restore = machine.start(f"hive restore backups --cluster restored {WAIT} 2> errors")
    await_(lambda: "waiting" in (machine.home / "errors").read_text(), "the restore has found the real drone")
    machine.run("launcher stop --cluster shop")
    assert restore.wait(3 * PATIENCE_S) == 6
    machine.run(f"hive restore backups --cluster restored {WAIT}")
    await_(lambda: "/restored/" in machine.rows("hive/restored"), "the repeated command has released the tasks")


@on_both_versions
def test_a_drill_without_a_published_port_runs_beside_the_real_cluster(machine):
    machine.launch("shop")
    machine.deploy(port=None)
    assert not machine.restore().stderr
    await_(lambda: "running" in machine.states(), "the database runs")


@on_both_versions
def test_a_real_loss_is_restored_beside_an_unrelated_cluster(machine):
    machine.launch("shop")
    machine.deploy()
    machine.launch("toy")
    machine.run("launcher stop --cluster shop")
    assert not machine.restore().stderr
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
    queen = machine.start(f"{AS_OTHER_USER} env -C {other_home} XDG_STATE_HOME={other_home}/state ./hive --queen --port 9000")
    machine.run(f"hive wait --connect 127.0.0.1:9000 {WAIT}")
    machine.launch("restored", "--restore backups")
    with socket.create_server(("127.0.0.1", 543)):
        refusal = machine.run(f"setpriv --bounding-set=-all --inh-caps=-all hive restore backups --cluster restored {WAIT}", status=6)
    assert f"process {queen.pid}" in refusal.stderr and "held" in machine.states()


@on_both_versions
def test_an_old_drone_that_still_has_the_port_rejoins_after_a_real_loss(machine):
    """The script restores as soon as a new drone is there, which is some seconds before the old one changes over."""
    machine.launch("toy")
    machine.environment.update(HIVE_CONNECT="127.0.0.1:9000", HIVE_TOKEN="the-token-of-the-real-cluster")
    queen = machine.start("hive --queen --port 9000 --data-dir lost")
    machine.start("hive --queen-host 127.0.0.1:9000 --port 9001 --allow exec --data-dir drone")
    machine.run(f"hive run --wait --name web --replicas 1 --publish http={PORT} -- {sys.executable} -m http.server '$PORT_http'")
    machine.run(f"hive backup backups {WAIT}")
    queen.kill()
    queen.wait()
    machine.start("hive --queen --port 9000 --data-dir new --restore backups")
    machine.start("hive --queen-host 127.0.0.1:9000 --port 9002 --allow exec --data-dir new-drone")
    restored = machine.run(f"hive wait --drones 1 {WAIT} && hive restore backups {WAIT}")
    assert "2 tasks released" in restored.stdout and "warning" not in restored.stderr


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
    migrate = {"command": ["bash", "-c", f"exec 3<> /dev/tcp/127.0.0.1/{PORT}; echo migrated >&3; grep ok <&3"], "depends_on": ["db"]}
    machine.launch("shop")
    machine.deploy()
    machine.deploy(jobs={"migrate": migrate})
    machine.run("launcher stop --cluster shop && truncate -s 100 backups/000002_*/shop+db.1.tar")
    machine.restore(status=1)
    if release:  # A queen of that release does not report its backup.
        for client in release, None:
            assert not machine.run(f"{programs_of(client)}/hive restore backups/000001_* {WAIT}").stderr
        return
    machine.run("launcher stop && launcher --name restored --detach")
    mixed = machine.run(f"hive wait --drones 1 {WAIT} && hive restore backups/000001_* {WAIT}")
    assert "backups/000001_" in mixed.stdout and "started from another backup" in mixed.stderr
    await_(lambda: order("order"), "the database runs")
    assert "migrated" not in machine.rows("hive/restored")
    machine.run(re.search("'(hive restart .*?)'", mixed.stderr)[1])
    assert "migrated" in machine.rows("hive/restored")
