"""Attacks by another user of the same machine who has no token: registering drones, and taking the address of a node that
is down."""

import contextlib
import json
import re
import select
import shutil
import socket
import socketserver
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
import signature
from cluster import SLOWNESS, TOKEN, Unknown, await_, call, free_port, hive


def time_of(node):
    """The node's header Hive-Time."""
    authorization = signature.sign(TOKEN, "0" * 16 + " " + "0" * 16, "GET", node.address, "/healthz")
    return call(node.address, "GET", "/healthz", headers={"Authorization": authorization}, token=None).headers["hive-time"]


class Stranger:
    """An attacker that listens at the address of a stopped node. It records the requests that it gets, forwards
    them to a running node, and sends forged answers."""

    def __init__(self, address, living):
        self.recorded, self.relayed = [], []
        stranger = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):
                body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
                stranger.recorded.append(f"{self.path}\n{self.headers}\n".encode() + body)
                headers = {name: value for name, value in self.headers.items() if name != "Content-Length"}
                answer = call(living, self.command, self.path, body, headers, token=None)
                stranger.relayed.append((self.path, answer.status))
                self.answer(200, self.wishful(body), {"Hive-Proof": "0" * 64})

            do_POST = do_GET

            def wishful(self, body):
                request = json.loads(body or "{}")
                return {
                    "term": request.get("term", 1), "success": True, "vote_granted": True, "conflict_index": 0, "conflict_term": 0,
                    "match_index": request.get("prev_log_index", 0) + len(request.get("entries", [])), "round": request.get("round", 0),
                    "clock_ms": 1, "status": "READY", "mode": "DRONE", "running": 0, "state": "succeeded", "result": "OK",
                }  # fmt: skip

            def answer(self, status, document, headers):
                body = json.dumps(document).encode()
                self.send_response(status)
                for name, value in {**headers, "Content-Length": str(len(body))}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *arguments):
                pass

        host, port = address.rsplit(":", 1)
        ThreadingHTTPServer.daemon_threads = True
        self.server = ThreadingHTTPServer((host, int(port)), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.server.shutdown()
        self.server.server_close()

    def has_relayed(self, count):
        assert not [request for request in self.recorded if TOKEN.encode() in request or b"Bearer" in request]
        return len(self.relayed) >= count

    def is_harmless(self):
        """True if the attacker has received no secret, and the running node has rejected everything that it forwarded."""
        return self.has_relayed(1) and all(status == 401 for _, status in self.relayed)


def test_only_members_register_drones(start_cluster, dead_address):
    cluster = start_cluster(queens=1)
    leader = cluster.await_leader()
    drone = {"address": dead_address, "name": "d1"}
    for token in (None, "wrong"):
        assert call(leader.address, "POST", "/register", drone, token=token).status == 401

    def register(key, name):
        time = time_of(leader)
        body = json.dumps({**drone, "name": name}).encode()
        headers = {"Authorization": signature.sign(key, time, "POST", leader.address, "/register", body)}
        return call(leader.address, "POST", "/register", body, headers, token=None).status

    assert register(signature.drone_key(TOKEN, "d2"), "d1") == 403  # the key of another drone
    assert register(signature.drone_key("wrong", "d1"), "d1") == 401
    assert leader.call("GET", "/drones").json()["drones"] == []
    assert register(signature.drone_key(TOKEN, "d1"), "d1") == 200


def test_the_key_of_one_drone_does_not_replace_another(start_cluster):
    cluster = start_cluster(queens=1, drones=1)
    leader = cluster.await_leader()
    address = cluster.drones[0].address

    def known():
        return {drone["address"]: drone["name"] for drone in leader.call("GET", "/drones").json()["drones"] if drone["last_seen_ms"]}

    name = await_(known, "the drone answers")[address]
    time = time_of(leader)
    body = json.dumps({"address": address, "name": "other"}).encode()
    headers = {"Authorization": signature.sign(signature.drone_key(TOKEN, "other"), time, "POST", leader.address, "/register", body)}
    assert call(leader.address, "POST", "/register", body, headers, token=None).status == 503
    assert known()[address] == name


def test_the_key_of_one_drone_does_not_register_thousands_of_ports(start_cluster):
    leader = start_cluster(queens=1).await_leader()
    time = time_of(leader)

    def register(port, capacity=1):
        body = json.dumps({"address": f"127.0.0.1:{port}", "name": "d1", "capacity": capacity}).encode()
        headers = {"Authorization": signature.sign(signature.drone_key(TOKEN, "d1"), time, "POST", leader.address, "/register", body)}
        return call(leader.address, "POST", "/register", body, headers, token=None).status

    assert [register(1) for _ in range(10)] == [200] * 10, "nothing has changed"
    assert 503 in [register(1, capacity) for capacity in range(2, 12)]
    with ThreadPoolExecutor(20) as clients:
        statuses = list(clients.map(register, range(2, 200)))
    assert set(statuses) <= {200, 503} and statuses.count(200) < 4 * SLOWNESS
    await_(lambda: register(200) == 200, "a drone with another port registers a moment later")


def test_a_drone_with_programs_of_others_gets_one_request_at_a_time(start_cluster):
    """A drone that closed each connection made the leader open 20 at once, again and again. With TLS, it lost its leadership."""
    leader = start_cluster(queens=1).await_leader()
    key, stops, at_once, another = signature.drone_key(TOKEN, "d1"), [], [], threading.Event()
    programs = [{"id": f"task-{number}"} for number in range(9000, 9020)]

    class Drone(BaseHTTPRequestHandler):
        def do_GET(self):
            self.rfile.read(int(self.headers.get("Content-Length") or 0))
            answer = {"status": "READY", "mode": "DRONE", "allow": {"exec": True}, "tasks": programs}
            if self.path != "/healthz":
                answer = {"state": "stopped"}
                stops.append(self.path)
                at_once.append(self.path)
                if len(at_once) > 1:
                    another.set()
                another.wait(0.1)  # for other requests, which must not come
                at_once.remove(self.path)
            body = json.dumps(answer).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Hive-Proof", signature.sign_answer(key, self.headers["Authorization"], 200, body))
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_GET

        def log_message(self, *arguments):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Drone) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        drone = {"address": f"127.0.0.1:{server.server_port}", "name": "d1"}
        assert leader.call("POST", "/register", drone).status == 200
        await_(lambda: another.is_set() or len(set(stops)) == 20, "all programs are stopped")
        server.shutdown()
    assert not another.is_set()


def test_a_process_on_a_dead_queens_port_learns_no_secret(start_cluster):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    first, second = cluster.followers()
    cluster.put("a", b"1")
    first.kill()
    with Stranger(first.address, leader.address) as stranger:
        await_(lambda: stranger.has_relayed(4), "the leader's heartbeats reach the stranger")
        second.kill()
        try:  # the attacker claims to have the entry: that would be a majority
            answer = leader.call("PUT", "/kv/a", b"2")
            assert answer.status in (503, 504), answer
        except Unknown:
            pass
        assert stranger.is_harmless()
    second.restart()
    first.restart()
    assert cluster.get("a") in (b"1", b"2")


def test_a_drone_is_unsigned_only_while_another_process_has_its_port(start_cluster):
    cluster = start_cluster(queens=1, drones=1, queen_options=["--drone-heartbeat", "100ms", "--drone-lost", "600s"])
    leader, drone = cluster.await_leader(), cluster.drones[0]
    drone.kill()
    with Stranger(drone.address, leader.address):
        await_(lambda: b"another program has its port" in leader.call("GET", "/drones").body, "the leader warns")
    await_(lambda: b"unsigned" not in leader.call("GET", "/drones").body, "the warning is gone")


def test_a_process_on_a_dead_drones_port_learns_no_secret(start_cluster):
    cluster = start_cluster(queens=1, drones=1, queen_options=["--drone-suspect", "600ms", "--drone-lost", "4s",
                                                               "--drone-heartbeat", "200ms"])  # fmt: skip
    cluster.await_drones()
    leader, drone = cluster.await_leader(), cluster.drones[0]
    drone.kill()
    with Stranger(drone.address, leader.address) as stranger:
        identity = cluster.submit("for a real drone")
        await_(lambda: leader.call("GET", "/drones").json()["drones"] == [], "the drone is given up")
        assert cluster.task(identity)["state"] != "succeeded"
        assert stranger.is_harmless()
    drone.restart()
    cluster.await_task(identity)


class Relay(socketserver.ThreadingTCPServer):
    """An attacker between a queen and everybody else. It has the queen's address, and passes all connections on to the one
    at which the queen listens from now on. `change` may replace what the queen sends, and `change_request` what it gets."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, queen):
        self.seen, self.change, self.target = bytearray(), lambda data: data, ("127.0.0.1", free_port())
        self.change_request = lambda data: data
        queen.kill()
        queen.arguments += ["--listen", f"127.0.0.1:{self.target[1]}", "--advertise", queen.address]
        super().__init__(("127.0.0.1", int(queen.address.rsplit(":", 1)[1])), None)
        threading.Thread(target=self.serve_forever, daemon=True).start()
        queen.start()

    def finish_request(self, client, address):
        with contextlib.suppress(OSError), socket.create_connection(self.target) as server:
            while True:
                for source in select.select([client, server], [], [])[0]:
                    if not (data := source.recv(1 << 16)):
                        return
                    self.seen += data
                    if source is client:
                        server.sendall(self.change_request(data))
                    else:
                        client.sendall(self.change(data))

    def __exit__(self, *exception):
        self.shutdown()
        self.server_close()


def verb(cluster, queen, *arguments):
    return hive(*arguments, environment={**cluster.environment, "HIVE_CONNECT": queen.address})


@pytest.mark.parametrize("words", [("put", "k", "v"), ("snapshot", "save", "-"), ("wait",), ("watch", "--after", "0", "-n", "1")],
                         ids=lambda words: words[0])  # fmt: skip
def test_a_client_on_a_slow_link_reaches_the_cluster(start_cluster, words, dead_address):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()

    def delay(data):
        time.sleep(1.5 if data.startswith(b"GET /healthz") else 0)
        return data

    with Relay(queen) as relay:
        assert verb(cluster, queen, "put", "k", "v").returncode == 0
        relay.change_request = delay
        result = verb(cluster, queen, *words, "--timeout", "15s", "--connect", f"{dead_address},{queen.address}")  # one is down
        assert result.returncode == 0, result.stderr


@pytest.mark.parametrize("is_new", [False, True], ids=["members", "first start"])
def test_queens_connect_although_each_answer_is_late(start_cluster, is_new):
    """Between continents, the round trips of TCP, TLS and the signature take more than a second together."""
    cluster = start_cluster(queens=2)

    def delay(data):
        time.sleep(1.1 if re.match(rb"GET /(stream|members)", data) else 0)
        return data

    with Relay(cluster.queens[0]) as first, Relay(cluster.queens[1]) as second:
        for queen, relay in zip(cluster.queens, (first, second)):
            queen.kill()
            queen.arguments += ["--election-timeout", "3s-4s"]
            relay.change_request = delay
            if is_new:
                shutil.rmtree(queen.arguments[queen.arguments.index("--data-dir") + 1])
        for queen in cluster.queens:
            queen.start()
        cluster.await_leader()


def test_a_program_that_passes_connections_on_learns_no_environment(start_cluster, tmp_path):
    cluster = start_cluster(queens=2)
    with Relay(cluster.queens[0]) as first, Relay(cluster.queens[1]) as second:
        leader = cluster.await_leader()
        ran = verb(cluster, leader, "run", "--restart", "always", "--name", "web", "--env", "PASSWORD=swordfish", "true")
        assert ran.returncode == 0, ran
        assert b"swordfish" in verb(cluster, leader, "tasks", "--json", ran.stdout.decode().strip()).stdout
        assert verb(cluster, leader, "snapshot", "save", tmp_path / "backup").returncode == 0
        assert b"swordfish" in (tmp_path / "backup").read_bytes()
        seen = first.seen + second.seen
        assert b"GET /stream" in seen and b"GET /snapshot" in seen and b"swordfish" not in seen


@pytest.mark.parametrize("attack", ["changed", "cut short"])
def test_a_program_that_passes_connections_on_cannot_change_a_backup(start_cluster, attack):
    """On standard output, where no checksum of the file is compared."""
    cluster = start_cluster(queens=1)
    cluster.put("large", b"x" * 200_000)
    with Relay(cluster.queens[0]) as relay:
        leader = cluster.await_leader()
        good = verb(cluster, leader, "snapshot", "save", "-")
        assert good.returncode == 0 and b"x" * 200_000 in good.stdout
        if attack == "changed":
            relay.change = lambda data: data[:5000] + bytes([data[5000] ^ 1]) + data[5001:] if len(data) > 5000 else data
        else:  # leaves out the chunk with the last record, which has 20 bytes
            relay.change = lambda data: re.sub(rb"14\r\n\0{4}.{16}\r\n", b"", data, flags=re.DOTALL)
        bad = verb(cluster, leader, "snapshot", "save", "--timeout", "1s", "-")
        assert bad.returncode != 0 and good.stdout.startswith(bad.stdout), bad.stderr


def test_a_false_queen_cannot_choose_the_time_of_a_signature(start_cluster):
    """With a time in the future, it could deliver the request then. With that of an earlier request, it could repeat the
    answer."""
    cluster = start_cluster(queens=1)
    with Relay(cluster.queens[0]) as relay:
        leader = cluster.await_leader()
        assert verb(cluster, leader, "put", "a", "1").returncode == 0
        time = re.compile(rb"(Hive-Time: \w+) 0000")
        assert time.search(relay.seen)
        relay.change = lambda data: time.sub(rb"\1 0001", data)
        assert verb(cluster, leader, "put", "--timeout", "1s", "a", "2").returncode != 0
        assert not re.search(rb"Hive-HMAC - \w+ 0001", relay.seen)


def test_a_program_that_passes_connections_on_cannot_make_a_watch_skip_changes(start_cluster):
    cluster = start_cluster(queens=1)
    before, skipped, _ = (cluster.put(key, b"").json()["index"] for key in ("a", "b", "c"))
    with Relay(cluster.queens[0]) as relay:
        leader = cluster.await_leader()
        watch = "watch", "--count", "1", "--after", str(before)
        assert b"\tb\t" in verb(cluster, leader, *watch).stdout
        relay.change_request = lambda data: re.sub(rb"(Last-Event-ID: .*\n)?\r\n$", b"Last-Event-ID: %d\r\n\r\n" % skipped, data)
        attacked = verb(cluster, leader, *watch, "--timeout", "1s")
        assert attacked.returncode != 0 and not attacked.stdout
