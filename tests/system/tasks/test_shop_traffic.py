"""The example application, with real redis, answers every request while it and its cluster change."""

import contextlib
import os
import pathlib
import shutil

import pytest
from certificates import Authority
from cluster import PATIENCE_S, ROOT, SLOWNESS, await_, call, free_port, hive
from hosts import needs_hosts, open_network
from programs import start_drone
from traffic import Traffic, visit

pytestmark = pytest.mark.slow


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
        result = hive(*arguments, f"--timeout={2 * PATIENCE_S}s", environment=environment, timeout=3 * PATIENCE_S)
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
    shop, port, database = Shop(start_cluster()), free_port(), free_port()
    shop.edit("hive.yaml", "6379", str(database))
    shop.edit("hive.yaml", "http: 8000", f"http: {port}")
    check_that_no_request_fails(shop, [f"127.0.0.1:{port}"] * 3)


@pytest.fixture
def hosts():
    with open_network(3) as network:
        yield network.hosts


@needs_hosts
def test_on_three_hosts_with_tls(hosts, start_cluster, tmp_path):
    authority = Authority(tmp_path)
    tls = authority.options(hosts=[host.ip for host in hosts])
    timers = ["--election-timeout", f"{2 * SLOWNESS}-{4 * SLOWNESS}s"]  # on a busy machine, a handshake can take over a second
    shop = Shop(start_cluster(hosts=hosts, queen_options=[*tls, *timers], drone_options=tls, authority=authority.path))
    shop.edit("hive.yaml", "--bind, 127.0.0.1", '--protected-mode, "no"')
    shop.edit("hive.yaml", "http: 8000", 'http: "0.0.0.0:8000"')
    shop.edit("secrets.env", "SHOP_KEY", "LISTEN=0.0.0.0\nSHOP_KEY")
    check_that_no_request_fails(shop, [f"{host.ip}:8000" for host in hosts])
