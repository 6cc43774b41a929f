"""The example application, with real redis, answers every request while it and its cluster change."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from certificates import Authority
from cluster import PATIENCE_S, ROOT, Cluster, await_, call, free_port, hive
from hosts import Network, needs_hosts
from programs import start_drone

pytestmark = pytest.mark.slow


def visit(address):
    answer = call(address, "GET", "/", token=None)
    assert answer.status == 200, answer
    return int(answer.body.split()[-1])


class Traffic:
    """One client for each address. Nothing is retried, and a failure ends the test."""

    def __init__(self, addresses):
        self.visits, self.end, self.pool = [], threading.Event(), ThreadPoolExecutor(len(addresses))
        self.clients = [self.pool.submit(self.send, address) for address in addresses]

    def send(self, address):
        while not self.end.wait(0.02):
            self.visits.append(visit(address))

    def goes_on(self, what):
        wanted = len(self.visits) + 60
        await_(lambda: len(self.visits) >= wanted or any(client.done() for client in self.clients), "requests are answered")
        assert not [client.exception() for client in self.clients if client.done()], what

    def close(self):
        self.end.set()
        self.pool.shutdown()


class Shop:
    def __init__(self, cluster):
        self.cluster = cluster
        self.folder = shutil.copytree(os.path.join(ROOT, "share/examples/shop"), pathlib.Path(cluster.directory, "shop"))
        self.edit("hive.yaml", "0 3 * * *", "0 3 29 2 *")
        for _ in range(3):
            start_drone(cluster)
        cluster.await_drones()

    def edit(self, name, old, new):
        text = (self.folder / name).read_text()
        assert old in text
        (self.folder / name).write_text(text.replace(old, new))

    def hive(self, *arguments, status=0):
        environment = {**self.cluster.environment, "HIVE_CONNECT": ",".join(queen.address for queen in self.cluster.queens)}
        if self.cluster.authority:
            environment["HIVE_TLS_CA"] = self.cluster.authority
        result = hive(*arguments, environment=environment, timeout=3 * PATIENCE_S)
        assert result.returncode == status, result

    def apply(self, status=0):
        self.hive("apply", self.folder / "hive.yaml", "--wait", status=status)

    def drones_of(self, name):
        tasks = self.cluster.request("GET", "/tasks?unfinished=1").json()["tasks"]
        return {task["drone"] for task in tasks if task.get("service") and task["name"] == name}


def change_the_application(shop, traffic, address):
    shop.edit("web.py", "visit %d", "guest %d")
    shop.apply()
    traffic.goes_on("an update")
    shop.edit("web.py", "import os", "import missing_module")
    shop.apply(status=1)
    traffic.goes_on("a broken update")
    word, number = call(address, "GET", "/", token=None).body.split()
    traffic.visits.append(int(number))
    assert word == b"guest"
    drained = min(shop.drones_of("web") - shop.drones_of("redis"))
    shop.hive("drain", "--wait", drained)
    assert drained not in shop.drones_of("web")
    traffic.goes_on("a drain")


def kill_the_queens(cluster, traffic):
    leader = cluster.await_leader()
    leader.kill()
    cluster.await_drones()
    traffic.goes_on("a killed leader")
    for queen in cluster.live_queens():
        queen.kill()
    await_(lambda: not any(drone.health()["queen"] for drone in cluster.drones), "the drones have noticed")
    traffic.goes_on("no queens")
    for queen in cluster.queens:
        queen.start()
    cluster.await_drones()
    traffic.goes_on("the return of the queens")


def check_that_no_request_fails(shop, addresses):
    shop.apply()
    with contextlib.closing(Traffic(addresses)) as traffic:
        change_the_application(shop, traffic, addresses[0])
        kill_the_queens(shop.cluster, traffic)
    for client in traffic.clients:
        client.result()
    count = len(traffic.visits)
    assert sorted(traffic.visits) == list(range(1, count + 1)), "redis has counted each request once"
    print(count, "requests")

    assert shop.cluster.stop()
    for node in shop.cluster.nodes:
        node.start()
    await_(lambda: call(addresses[0], "GET", "/", token=None).status == 200, "the shop is back")
    assert visit(addresses[0]) >= count + 2


def test_on_one_machine(start_cluster):
    shop, port, database = Shop(start_cluster(queen_options=Cluster.calm_timers())), free_port(), free_port()
    shop.edit("hive.yaml", "6379", str(database))
    shop.edit("hive.yaml", "http: 8000", f"http: {port}")
    check_that_no_request_fails(shop, [f"127.0.0.1:{port}"] * 3)


@pytest.fixture
def hosts():
    try:
        network = Network(3)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"there can be no network namespaces here: {error}")
    with contextlib.closing(network):
        yield network.hosts


@needs_hosts
def test_on_three_hosts_with_tls(hosts, start_cluster, tmp_path):
    authority = Authority(tmp_path)
    tls = authority.options(hosts=[host.ip for host in hosts])
    shop = Shop(start_cluster(hosts=hosts, queen_options=[*tls, *Cluster.calm_timers()], drone_options=tls, authority=authority.path))
    shop.edit("hive.yaml", "--bind, 127.0.0.1", '--protected-mode, "no"')
    shop.edit("hive.yaml", "http: 8000", 'http: "0.0.0.0:8000"')
    shop.edit("secrets.env", "SHOP_KEY", "LISTEN=0.0.0.0\nSHOP_KEY")
    check_that_no_request_fails(shop, [f"{host.ip}:8000" for host in hosts])
