"""An application goes through the steps of docs/upgrades.md, forwards and back. Nothing is lost, and no job runs again."""

import json
import pathlib
import socket
import subprocess
import sys

import pytest
from cluster import HIVE, PATIENCE_S, Cluster, await_, free_port
from data_apps import MIGRATION, WAIT, application, await_starts, do, folder_of, starts
from programs import start_drone, verb
from releases import RELEASES, V1_1, V1_2, V1_3, V1_4, each_release

pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("upgrades")]  # beside the group "releases", which is as long

OPTIONS = [*Cluster.calm_timers(), "--drone-suspect", "5m", "--drone-lost", "10m", "--snapshot-entries", "10"]

APPLICATION = """
name: shop
services:
  db:
    command: [{python}, code/db.py, $PORT_db]
    files: [code]
    data: true
    publish: {{db: {port}}}
jobs:
  migrate: {{command: [sh, code/migrate.sh, {runs}], files: [code], depends_on: [db]}}
  report: {{command: [sh, -c, 'echo report >> {runs}'], schedule: "0 3 29 2 *"}}
"""
SCRIPT = 'cat code/version >> "$1"\n'

# Each start records the version of the project. A connection sends a row, and gets all rows once that one is stored.
DATABASE = """
import os, pathlib, socket, sys
data = pathlib.Path(os.environ["HIVE_DATA"])
with open(data / "starts", "a") as starts:
    starts.write(pathlib.Path("code/version").read_text())
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    try:
        with server.accept()[0] as client:
            if row := client.makefile().readline():
                with open(data / "rows", "a") as rows:
                    rows.write(row)
                client.sendall(" ".join((data / "rows").read_text().split()).encode() + b"\\n")
    except OSError:
        pass
"""


@pytest.fixture(scope="module", autouse=True)
def built_releases():
    """Before the time limit of a test begins, since one needs them all."""
    for release in RELEASES:
        if release >= V1_1:
            release.build()


class Shop:
    """Three queens and two drones of a release, with the application and a record of what it should have done."""

    def __init__(self, start_cluster, release):
        self.client = release.program()
        self.cluster = start_cluster(queens=3, queen_options=OPTIONS, program=self.client)
        self.cluster.await_drones(start_drone(self.cluster), start_drone(self.cluster))
        self.home, self.port = pathlib.Path(self.cluster.directory), free_port()
        self.rows, self.starts, self.migrations = set(), [], []
        (self.home / "code").mkdir()
        (self.home / "code/db.py").write_text(DATABASE)
        (self.home / "code/migrate.sh").write_text(SCRIPT)
        (self.home / "hive.yaml").write_text(APPLICATION.format(python=sys.executable, port=self.port, runs=self.home / "runs"))
        self.deploy("first")

    def do(self, name, *words):
        connect = "--connect=" + ",".join(queen.address for queen in self.cluster.queens)
        result = subprocess.run([self.client, name, connect, *words], cwd=self.home, env=self.cluster.environment,
                                capture_output=True, text=True, timeout=2 * PATIENCE_S, check=False)  # fmt: skip
        assert result.returncode == 0, result
        return result.stdout

    def apply(self):
        """The names of what it has changed."""
        return {task["name"] for task in json.loads(self.do("apply", "--json", *WAIT))["tasks"] if task["action"] != "keep"}

    def deploy(self, version):
        (self.home / "code/version").write_text(f"{version}\n")
        assert self.apply() >= {"db", "migrate"}
        self.starts.append(version)
        self.migrations.append(version)
        self.assert_whole()

    def insert(self, row):
        """All rows, or None if this one was not acknowledged."""
        with socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE_S) as connection:
            connection.sendall(f"{row}\n".encode())
            answer = connection.makefile().readline()
        return set(answer.split()) if answer.endswith("\n") else None

    def assert_whole(self):
        """Also adds a row, so that each step has a new one to lose."""
        row = f"row{len(self.rows)}"
        self.rows.add(row)
        assert await_(lambda: self.insert(row), "the published port takes a row") == self.rows
        assert starts(folder_of(self.cluster)) == self.starts
        assert (self.home / "runs").read_text().split() == self.migrations

    def assert_unchanged_for(self, client):
        self.client = client
        assert not self.apply()
        self.assert_whole()

    @staticmethod
    def restart(node, program):
        assert node.terminate() == 0
        node.program = program
        node.start()
        await_(node.is_up, f"{node} is up")

    def leader_last(self):
        leader = self.cluster.await_leader()
        return sorted(self.cluster.queens, key=lambda queen: queen is leader)

    def change_queens(self, queens, program):
        for queen in queens:
            self.restart(queen, program)
            self.do("wait", "--queens=3", f"--timeout={PATIENCE_S}s")
            self.assert_whole()

    def change_drones(self, program):
        """The database stays with its data, so it starts once more."""
        home = self.cluster.request("GET", "/data/db.1").json()["drone"]
        for drone in self.cluster.drones:
            self.do("drain", drone.address, "--force", *WAIT)
            self.restart(drone, program)
            self.cluster.await_drones(drone)
            self.do("drain", drone.address, "--undo")
            if drone.address == home:
                self.starts.append(self.starts[-1])
            self.assert_whole()


@each_release(since=V1_1)
def test_an_application_is_upgraded_through_each_later_release(start_cluster, release):
    shop = Shop(start_cluster, release)
    for program in [*(later.program() for later in RELEASES if later > release), HIVE]:
        shop.change_queens(shop.leader_last(), program)
        shop.change_drones(program)
        shop.assert_unchanged_for(shop.client)
        shop.assert_unchanged_for(program)
    shop.deploy("second")
    shop.do("rollback", "shop/db", *WAIT)  # to the files that the release has stored
    shop.starts.append("first")
    shop.assert_whole()


@each_release(since=V1_3)
def test_the_backups_from_before_and_after_an_upgrade_are_restored(start_cluster, release):
    shop, saved = Shop(start_cluster, release), {}

    def back_up(name):
        saved[shop.home / name] = set(shop.rows), list(shop.starts)
        shop.do("backup", name, f"--timeout={PATIENCE_S}s")
        shop.starts.append("first")
        shop.assert_whole()

    back_up("before")
    shop.change_queens(shop.leader_last(), HIVE)
    shop.change_drones(HIVE)
    shop.client = HIVE
    back_up("after")
    for folder, (shop.rows, shop.starts) in saved.items():
        shop.do("down")  # which frees the published port
        shop.cluster.stop()
        shop.cluster = start_cluster(queens=1, queen_options=[*OPTIONS, f"--restore={folder}"])
        start_drone(shop.cluster)
        shop.do("restore", str(folder), f"--timeout={PATIENCE_S}s")
        shop.starts.append("first")
        shop.assert_unchanged_for(HIVE)


@each_release(since=V1_2)
def test_going_back_works_while_one_queen_has_never_run_this_version(start_cluster, release):
    """The release has an earlier state format, and must read the log, the snapshots and the drones' files of this version."""
    shop, old = Shop(start_cluster, release), release.program()
    upgraded = shop.leader_last()[:2]
    shop.change_queens(upgraded, HIVE)
    await_(lambda: verb(shop.cluster, "members", "transfer", upgraded[0].address).returncode == 0, "a new queen leads")
    shop.change_drones(HIVE)
    shop.assert_unchanged_for(HIVE)
    shop.deploy("second")

    shop.change_drones(old)
    shop.change_queens(upgraded, old)
    shop.assert_unchanged_for(old)


def test_going_back_to_1_4_works_after_all_nodes_have_run_this_version(start_cluster):
    shop, old = Shop(start_cluster, V1_4), V1_4.program()
    for program, version in (HIVE, "second"), (old, "third"):
        shop.change_queens(shop.leader_last(), program)
        shop.change_drones(program)
        shop.assert_unchanged_for(program)
        shop.deploy(version)


def test_this_client_backs_up_and_restores_a_cluster_of_1_2(start_cluster, tmp_path):
    """1.2.0 has no `hive backup`."""
    cluster = start_cluster(queens=1, queen_options=OPTIONS, program=V1_2.program())
    start_drone(cluster)
    shop = application(cluster, "shop", MIGRATION)
    do(cluster, "apply", shop, *WAIT)
    do(cluster, "backup", str(tmp_path / "backups"), f"--timeout={PATIENCE_S}s")
    cluster.stop()

    [snapshot] = tmp_path.glob("backups/*/snapshot")
    cluster = start_cluster(queens=1, queen_options=[*OPTIONS, f"--restore={snapshot}"], program=V1_2.program())
    start_drone(cluster)
    do(cluster, "restore", str(tmp_path / "backups"), f"--timeout={PATIENCE_S}s")
    await_starts(cluster, ["shop"] * 2)
    assert "migrate: unchanged" in do(cluster, "apply", shop, *WAIT)
