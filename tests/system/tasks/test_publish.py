"""Published ports forward TCP connections to the ready instances."""

import os
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from cluster import PATIENCE_S, await_, free_port
from programs import IMPATIENT, instances_of, run, start_drone, verb

# Sends its port, then echoes. After "deaf", it refuses connections. SIGTERM ends it at once.
SERVER = """import os, socket, threading
server = socket.create_server(("127.0.0.1", int(os.environ["PORT_echo"])))
def serve(client):
    with client:
        client.sendall(b"%5d" % server.getsockname()[1])
        while data := client.recv(65536):
            if data == b"deaf":
                server.shutdown(socket.SHUT_RD)
            client.sendall(data)
try:
    while True:
        threading.Thread(target=serve, args=server.accept()[:1]).start()
except OSError:
    threading.Event().wait()
"""


def is_refused(host, port):
    with socket.socket() as client:
        return client.connect_ex((host, port)) != 0


class Echo:
    def __init__(self, start_cluster, drones=1, replicas=1, port=None, **options):
        self.cluster, self.port = start_cluster(queens=1, **options), port or free_port()
        for _ in range(drones):
            start_drone(self.cluster)
        self.cluster.await_drones()
        self.id, _ = run(self.cluster, "--name=echo", f"--replicas={replicas}", f"--publish=echo={self.port}",
                         "--check-tcp", "--lost-after=1m", "--", sys.executable, "-S", "-c", SERVER)
        await_(lambda: len(self.ports()) == replicas, "all instances are ready")
        if not port:
            await_(lambda: self.reached() == self.ports(), "all instances get connections")

    def ports(self):
        return {task["ports"]["echo"] for task in instances_of(self.cluster, self.id)}

    def connect(self):
        return socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE_S)

    def reached(self):
        found = set()
        for _ in range(12):
            with self.connect() as client:
                found.add(int(client.recv(5)))
        return found

    def holds_port(self, drone):
        with open("/proc/net/tcp", encoding="ascii") as table:
            inodes = {row[9] for row in map(str.split, table) if (row[1], row[3]) == (f"0100007F:{self.port:04X}", "0A")}
        held = {os.readlink(entry) for entry in list(os.scandir(f"/proc/{drone.process.pid}/fd"))}
        return len(inodes) == 1 and f"socket:[{inodes.pop()}]" in held


def test_a_large_stream_arrives_whole_after_the_client_has_closed_its_half(start_cluster):
    data = os.urandom(24 << 20)
    with Echo(start_cluster).connect() as client, ThreadPoolExecutor() as pool, client.makefile("rb") as stream:
        sent = pool.submit(lambda: (client.sendall(data), client.shutdown(socket.SHUT_WR)))
        is_whole = b"".join(iter(lambda: stream.read(512), b""))[5:] == data
        sent.result()
    assert is_whole


def test_an_instance_that_refuses_is_skipped(start_cluster):
    echo = Echo(start_cluster, replicas=2)
    ports = echo.ports()
    echo.cluster.queens[0].kill()
    with echo.connect() as client:
        deaf = int(client.recv(5))
        client.sendall(b"deaf")
        assert client.recv(4) == b"deaf"
    assert echo.reached() >= ports - {deaf}


def test_a_stop_closes_the_port_first_and_waits_for_connections_but_not_for_ever(start_cluster):
    echo = Echo(start_cluster)
    with echo.connect() as client:
        client.recv(5)
        began = time.monotonic()
        assert echo.cluster.request("POST", f"/tasks/{echo.id}/stop").status == 200
        await_(lambda: is_refused("127.0.0.1", echo.port), "the port is closed")
        client.sendall(b"x")
        assert (client.recv(1), client.recv(1)) == (b"x", b"")
        assert time.monotonic() - began > 4.9


def test_clients_wait_while_the_only_instance_is_replaced(start_cluster):
    echo = Echo(start_cluster)
    old = echo.ports()
    assert verb(echo.cluster, "update", "echo", "--order=stop-first").returncode == 0
    with ThreadPoolExecutor() as pool:  # await_ would hide a failure
        replaced = pool.submit(await_, lambda: echo.ports() - old, "the new instance is ready")
        while not replaced.done():
            echo.reached()
    assert echo.reached() == replaced.result()


def test_the_port_is_on_loopback_until_an_update_moves_it(start_cluster):
    echo = Echo(start_cluster)
    assert is_refused("127.0.0.2", echo.port)
    assert verb(echo.cluster, "update", "echo", f"--publish=echo=127.0.0.2:{echo.port}").returncode == 0
    await_(lambda: is_refused("127.0.0.1", echo.port), "the old address is closed")
    with await_(lambda: socket.create_connection(("127.0.0.2", echo.port), PATIENCE_S), "the new one is open") as client:
        assert int(client.recv(5)) in echo.ports()


def test_any_one_drone_of_a_machine_serves_the_port_without_queens(start_cluster):
    echo = Echo(start_cluster, drones=2)
    ports, drones = echo.ports(), echo.cluster.drones
    await_(lambda: all(map(echo.holds_port, drones)), "both have the port")
    await_(lambda: len({drone.health()["allow"]["published"] for drone in drones}) == 1, "both have the table")
    echo.cluster.queens[0].kill()
    for drone in drones:
        drone.pause()
        assert echo.reached() == ports
        drone.kill()
        assert echo.reached() == ports
        drone.start()
        await_(lambda drone=drone: echo.holds_port(drone), "it has the port again")


def test_the_instance_of_a_lost_drone_serves_if_there_is_no_other(start_cluster):
    echo = Echo(start_cluster, drones=2, queen_options=IMPATIENT)
    [instance] = instances_of(echo.cluster, echo.id)
    lost, other = sorted(echo.cluster.drones, key=lambda drone: drone.address != instance["drone"])
    await_(lambda: echo.holds_port(other), "the other drone has the port")
    before = other.health()["allow"]["published"]
    lost.kill()
    await_(lambda: other.health()["allow"]["published"] != before, "the loss is in the table")
    assert echo.reached() == {instance["ports"]["echo"]}
    lost.start()
    echo.cluster.await_drones()


def test_a_port_in_use_is_reported_and_taken_once_it_is_free(start_cluster):
    port = free_port()
    with socket.create_server(("127.0.0.1", port)):
        echo = Echo(start_cluster, port=port)
        warning = f"cannot publish echo at 127.0.0.1:{port}: Address already in use".encode()
        await_(lambda: warning in verb(echo.cluster, "drones").stdout, "the drone warns")
        result = verb(echo.cluster, "scale", "--wait", "echo", "1")
        assert result.returncode == 8 and warning in result.stderr
        other = verb(echo.cluster, "run", "-w", "--replicas=1", f"--publish=a={free_port()}", "--", "sleep", "600")
        assert other.returncode == 0
    await_(lambda: echo.reached() == echo.ports(), "the port is served")
    await_(lambda: warning not in verb(echo.cluster, "drones").stdout, "the warning ends")
    await_(lambda: verb(echo.cluster, "scale", "--wait", "echo", "1").returncode == 0, "the wait succeeds")


def test_a_second_task_cannot_publish_the_port_but_a_request_can_be_repeated(shared):
    task = {"name": "first", "exec": {"argv": ["true"], "ports": ["a"], "publish": {"a": 8000}}}
    answers = [shared.request("POST", "/submit_task", task, {"Idempotency-Key": "once"}).json() for _ in range(2)]
    assert answers[0]["id"] == answers[1]["id"]
    result = verb(shared, "run", "--publish=b=localhost:8000", "--", "true")
    assert result.returncode and b"127.0.0.1:8000 is already published by first" in result.stderr


def test_ports_beyond_the_limit_are_refused(start_cluster):
    cluster = start_cluster(queens=1)

    def publishing(first, count):
        return [f"--publish=p{port}={20000 + first + port}" for port in range(count)]

    for first in range(0, 240, 20):
        assert verb(cluster, "run", "--replicas=1", *publishing(first, 20), "--", "true").returncode == 0
    assert b"the limit is 256" in verb(cluster, "run", "--replicas=1", *publishing(240, 17), "--", "true").stderr
    assert verb(cluster, "run", "--name=last", "--replicas=1", *publishing(240, 16), "--", "true").returncode == 0
    assert verb(cluster, "update", "last", *publishing(300, 16)).returncode == 0
    assert b"the limit is 256" in verb(cluster, "update", "last", *publishing(300, 17)).stderr


@pytest.mark.parametrize("publish", [{"c": 80}, {"a": 0}, {"a": 1.5}, {"a": "web:80"}, {"a": 80, "b": "127.0.0.1:80"}, [80]])
def test_a_wrong_description_is_refused(shared, publish):
    answer = shared.request("POST", "/submit_task", {"exec": {"argv": ["true"], "ports": ["a", "b"], "publish": publish}})
    assert answer.status == 400 and answer.json()["detail"].startswith('"publish"')


@pytest.mark.parametrize("value", ["8000", "8000:80", "http=", "=80", "http=65536"])
def test_a_wrong_option_shows_the_right_form(shared, value):
    result = verb(shared, "run", f"--publish={value}", "--", "true")
    assert result.returncode == 2 and b"such as http=8000" in result.stderr
