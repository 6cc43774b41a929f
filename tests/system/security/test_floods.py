"""Clients that open many connections, even more than a queen may have descriptors: other clients are served, and
elections still work."""

import concurrent.futures
import contextlib
import http.client
import http.server
import json
import os
import re
import socket
import subprocess
import sys
import time

import pytest
from busy_loop import BusyLoop
from cluster import HIVE, PATIENCE_S, SLOWNESS, TOKEN, await_, call, hive
from needs import open_files
from signature import drone_key, sign
from strangers import serve
from watcher import Watch

DESCRIPTORS = 1024  # the usual limit
MANY = 1300

FLOODS = {
    "idle": b"",
    "half a head": b"PUT /kv/half HTTP/1.1\r\nHost: localhost\r\nX-Half",
    "half a body": b"PUT /kv/half HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100000\r\n\r\nhalf",
    "half a health check": b"GET /healthz HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n",
    "watches": b"GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n",
}


@pytest.fixture
def enough_descriptors():
    """Raises the limit of this process, which has all clients."""
    with open_files(3 * MANY + 200):
        yield


def flood(stack, queen, data):
    host, port = queen.address.split(":")
    for _ in range(MANY):
        connection = stack.enter_context(socket.create_connection((host, int(port)), timeout=PATIENCE_S))
        with contextlib.suppress(OSError):  # closed to make room
            connection.sendall(data)


@pytest.mark.parametrize("data", FLOODS.values(), ids=FLOODS.keys())
def test_a_group_elects_and_answers_while_every_queen_is_flooded(start_cluster, enough_descriptors, data):
    cluster = start_cluster(descriptors=DESCRIPTORS)
    leader = cluster.await_leader()
    with contextlib.ExitStack() as stack:
        for queen in cluster.queens:
            flood(stack, queen, data)
        start = time.monotonic()
        assert all(queen.is_up() for queen in cluster.queens)
        leader.pause()
        other = cluster.await_leader(other_than=leader)
        assert time.monotonic() - start < 20 * SLOWNESS  # earlier than idle connections are closed
        leader.resume()
        if data not in (FLOODS["half a body"], FLOODS["half a health check"], FLOODS["watches"]):  # slow requests make room later
            assert cluster.put("flooded", b"1", via=other).status in (200, 201)
    await_(lambda: cluster.put("after", b"1").status in (200, 201), "clients are served again")


def request(method, path, body=b""):
    return f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body


def test_expensive_requests_do_not_depose_the_leader(start_cluster, enough_descriptors):
    """A queen runs on one thread: 40 of these listings at once delayed its heartbeats by 2.6 s."""
    cluster = start_cluster(token=None)
    cluster.fill([(f"large/{i}", b"\x01" * 700_000) for i in range(4)])  # six times as long in JSON
    cluster.fill([(f"small/{i:04}", b"value") for i in range(1000)])
    leader = cluster.await_leader()
    term, last = leader.health()["term"], leader.health()["log"]["last"]
    host, port = leader.address.split(":")
    bursts = [
        (40, request("GET", "/kv?limit=1000&prefix=large"), (200, 503)),
        (40, request("GET", "/kv?limit=1000&prefix=large&consistency=stale"), (200, 503)),
        (200, request("GET", "/kv?limit=1000"), (200, 503)),
        (200, request("GET", f"/watch?prefix=none&after={last - 900}"), (200, 503)),
        (20, request("POST", "/submit_task", b'{"text":"a","more":[' + b"[]," * 300_000 + b"0]}"), (400, 503)),
        (3, request("POST", "/append_entries", b'{"term":1,"entries":[' + b"{}," * 2_000_000 + b"{}]}"), (400, 503)),
    ]
    for count, data, statuses in bursts:
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S)) for _ in range(count)]
            for client in clients:
                client.sendall(data)
            assert {int(client.recv(12)[9:]) for client in clients} <= set(statuses), data[:60]
    assert leader.health()["term"] == term


def test_forwarded_requests_leave_descriptors_for_the_log(start_cluster, enough_descriptors):
    """A follower opened a connection to the leader for each, and ended when it had no descriptor left for its log."""
    cluster = start_cluster(token=None, descriptors=DESCRIPTORS)
    leader = cluster.await_leader()
    follower = cluster.followers()[0]
    host, port = follower.address.split(":")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S)) for _ in range(500)]
        leader.pause()
        for client in clients:
            client.sendall(request("PUT", "/kv/forwarded", b"1"))
        call(follower.address, "GET", "/healthz?drones=0")  # it has read them all
        assert len(os.listdir(f"/proc/{follower.process.pid}/fd")) < DESCRIPTORS - 250
        leader.resume()
        assert {client.recv(12) for client in clients} <= {b"HTTP/1.1 200", b"HTTP/1.1 201", b"HTTP/1.1 503", b"HTTP/1.1 504"}
    assert follower.is_up()


def test_connections_to_former_leaders_do_not_add_up(start_cluster, enough_descriptors):
    cluster = start_cluster(queens=4, token=None, descriptors=DESCRIPTORS)
    follower, *leaders = cluster.queens
    host, port = follower.address.split(":")
    for leader in leaders:
        await_(lambda leader=leader: hive("members", "transfer", f"--connect={follower.address}", leader.address).returncode == 0
               and follower.health()["leader"] == leader.address, "the next one leads")  # fmt: skip
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S)) for _ in range(300)]
            follower.pause()
            for client in clients:
                client.sendall(request("PUT", "/kv/forwarded", b"1"))
            follower.resume()
            assert all(client.recv(12) for client in clients)
    await_(lambda: len(os.listdir(f"/proc/{follower.process.pid}/fd")) < 200, "most connections are closed", 5 * SLOWNESS)


def test_requests_to_a_hung_leader_do_not_delay_those_to_its_successor(start_cluster, enough_descriptors):
    """They occupied all connections over which a follower may forward, until their timeout."""
    cluster = start_cluster(token=None, queen_options=["--request-timeout", "60s"], descriptors=DESCRIPTORS)
    hung = cluster.await_leader()
    with contextlib.ExitStack() as stack:
        clients = []
        for follower in cluster.followers():
            host, port = follower.address.split(":")
            clients += [stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S)) for _ in range(200)]
        hung.pause()
        for client in clients:
            client.sendall(request("PUT", "/kv/hung", b"1"))
        leader = cluster.await_leader(other_than=hung)
        follower = next(queen for queen in cluster.queens if queen not in (hung, leader))
        await_(lambda: follower.health()["leader"] == leader.address, "the follower knows the new leader")
        assert call(follower.address, "PUT", "/kv/after", b"1", timeout=PATIENCE_S).status == 201
        hung.resume()


@pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer needs much more time")
def test_many_who_want_the_list_of_drones_do_not_depose_the_leader(start_cluster, enough_descriptors):
    """This needs no token. All these answers took a millisecond in each turn of the leader's loop."""
    cluster = start_cluster(token=None, queen_options=["--drone-lost", "10m", "--election-timeout", "600-750ms"])
    leader = cluster.await_leader()
    with concurrent.futures.ThreadPoolExecutor(8) as threads:
        drones = [{"address": f"127.0.0.1:{port}"} for port in range(1, 1101)]  # more than one turn takes
        assert all(answer.status == 200 for answer in threads.map(lambda drone: cluster.request("POST", "/register", drone), drones))
    term = leader.health()["term"]
    host, port = leader.address.split(":")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S)) for _ in range(1000)]
        for client in clients:
            client.sendall(request("GET", "/healthz"))
        # A queen reads its connections in any order, so the flood can still displace a later request.
        listing = await_(lambda: (answer := leader.call("GET", "/healthz")).status == 200 and answer, "one more is served")
        assert len(listing.json()["drones"]) == 1100
        assert {client.recv(12) for client in clients} == {b"HTTP/1.1 200", b"HTTP/1.1 503"}
    assert leader.health()["term"] == term


def test_texts_without_the_token_do_not_delay_the_programs_of_others(start_cluster):
    """65,000 texts kept programs waiting for a minute."""
    cluster = start_cluster(queens=1)
    host, port = cluster.await_leader().address.split(":")
    with socket.create_connection((host, int(port)), PATIENCE_S) as client:
        answers = client.makefile("rb")
        for status in [200] * 1000 + [429]:
            client.sendall(request("POST", "/submit_task", b'{"text":"a"}'))
            assert int(answers.readline()[9:12]) == status
            length = next(int(line[15:]) for line in answers if line.lower().startswith(b"content-length:"))
            while answers.readline().strip():
                pass
            answers.read(length)
    refused = hive("submit", f"--connect={host}:{port}", "a")
    assert refused.returncode == 1 and b"token: try again later (HTTP 429" in refused.stderr
    assert cluster.request("POST", "/submit_task", {"text": "a"}).status == 200
    assert cluster.request("POST", "/submit_task", {"exec": {"argv": ["true"]}}).status == 200


def test_watches_without_the_token_leave_room_for_those_of_others(start_cluster, enough_descriptors):
    """Every user of the machine could take all places."""
    queen = start_cluster(queens=1, descriptors=4096).await_leader()
    host, port = queen.address.split(":")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S)) for _ in range(257)]
        for client in clients:
            client.sendall(request("GET", "/watch"))
        assert sorted(client.recv(12) for client in clients) == [b"HTTP/1.1 200"] * 256 + [b"HTTP/1.1 503"]
        with Watch(queen) as watch:  # with the token
            watch.next("start")


def test_requests_with_the_key_of_a_drone_make_room_for_the_token(start_cluster, enough_descriptors):
    queen = start_cluster(queens=1, descriptors=DESCRIPTORS).await_leader()
    key = drone_key(TOKEN, "thief")
    outdated = {"Authorization": sign(key, f"{0:016} {0:016}", "GET", queen.address, "/kv/a")}
    now = queen.call("GET", "/kv/a", headers=outdated, token=None).headers["hive-time"]
    head = f"POST /register HTTP/1.1\r\nHost: {queen.address}\r\nContent-Length: 1\r\n"
    head += f"Authorization: {sign(key, now, 'POST', queen.address, '/register', b'x')}\r\n\r\n"
    with contextlib.ExitStack() as stack:
        flood(stack, queen, head.encode())
        assert queen.call("PUT", "/kv/a", b"1").status == 201


def test_clients_that_claim_to_be_a_node_behind_a_cut_link_do_not_take_all_connections(start_cluster, enough_descriptors):
    queen = start_cluster(queens=1, descriptors=DESCRIPTORS, queen_options=["--enable-faults"]).await_leader()
    assert queen.call("PUT", "/faults", {"rules": [{"to": "127.0.0.1:1", "cut": True}]}).status == 200
    with contextlib.ExitStack() as stack:
        flood(stack, queen, b"GET /readyz HTTP/1.1\r\nHost: localhost\r\nHive-Node: 127.0.0.1:1\r\n\r\n")
        assert queen.call("PUT", "/kv/a", b"1").status == 201


def test_transactions_without_the_token_leave_room_for_those_of_others(start_cluster):
    """The results are kept, so 64 large ones in a minute were enough to refuse all others."""
    cluster = start_cluster(queens=1)
    cluster.fill([("large", b"x" * 1_000_000)])
    host, port = cluster.await_leader().address.split(":")
    transaction = {"success": [{"op": "get", "key": "large"}], "failure": [{"op": "delete", "key": "large"}]}
    client = http.client.HTTPConnection(host, int(port), timeout=PATIENCE_S)

    def send(number):
        client.request("POST", "/txn", json.dumps(transaction), {"Idempotency-Key": f"key-{number}"})
        answer = client.getresponse()
        answer.read()
        return answer.status

    statuses = [send(number) for number in range(70)]
    assert statuses == [200] * 34 + [429] * 36
    assert send(0) == 200  # its result is known
    environment = {**os.environ, "HIVE_CONNECT": f"{host}:{port}", "HIVE_TOKEN": cluster.token}
    assert hive("txn", "put", "a", "1", environment=environment).returncode == 0


def send_at_once(address, transactions):
    """The statuses of transactions without the token, which all arrive before the first one is applied."""
    host, port = address.split(":")
    bodies = [json.dumps(transaction).encode() for transaction in transactions]
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection((host, port), PATIENCE_S)) for _ in bodies]
        for client, body in zip(clients, bodies):
            head = f"POST /txn HTTP/1.1\r\nHost: {host}\r\nIdempotency-Key: {os.urandom(8).hex()}\r\n"
            client.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body[:-1])
        for client in clients:
            client.sendall(b"}")
        return [int(client.recv(12).split()[1]) for client in clients]


def test_a_burst_of_transactions_without_the_token_leaves_room_too(start_cluster):
    """The limit was only checked when they arrived."""
    cluster = start_cluster(queens=1)
    cluster.fill([("large", b"x" * 1_000_000)])
    address = cluster.await_leader().address
    transaction = {"success": [{"op": "get", "key": "large"}], "failure": [{"op": "delete", "key": "large"}]}
    assert 0 < send_at_once(address, [transaction] * 200).count(200) <= 50
    environment = {**os.environ, "HIVE_CONNECT": address, "HIVE_TOKEN": cluster.token}
    assert hive("txn", "put", "a", "1", environment=environment).returncode == 0


@pytest.mark.parametrize("path, body", [("/entries", b"GET large"), ("/entries", b"PUT other " + b"\1" * 17_000),
                                        ("/txn", b'{"success":[{"op":"get","key":"large"}]}')], ids=["get", "put", "txn"])  # fmt: skip
def test_reads_in_the_log_without_the_token_do_not_delay_the_writes_of_others(start_cluster, path, body):
    """Each answer can take milliseconds, and all entries after it have to wait."""
    cluster = start_cluster(queens=1)
    first = cluster.request("PUT", "/kv/large", b"\1" * 100_000).json()["index"]
    queen = cluster.await_leader()
    host, port = queen.address.split(":")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(http.client.HTTPConnection(host, int(port), timeout=PATIENCE_S)))
                   for _ in range(121)]  # fmt: skip
        for client in clients:  # so that the queen has accepted all connections
            client.request("GET", "/kv/none")
            client.getresponse().read()
        queen.pause()
        for number, client in enumerate(clients):
            if number == 60:
                client.request("PUT", "/kv/own", body, {"Authorization": f"Bearer {cluster.token}"})
            else:
                client.request("POST", path, body)
        queen.resume()
        answers = [json.load(client.getresponse()) for client in clients]
    assert all("index" in answer or answer["status"] == 503 for answer in answers)  # 503: it has waited too long
    assert answers[60]["index"] - first < 50


def test_reads_in_the_log_that_wait_for_long_are_refused(start_cluster):
    """Else they would not be answered within the promised time."""
    cluster = start_cluster(queen_options=["--election-timeout", "5-6s"])
    leader = cluster.await_leader()
    followers = [queen for queen in cluster.queens if queen is not leader]
    cluster.put("a", b"1")
    last = leader.health()["log"]["last"]
    for queen in followers:
        queen.pause()
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        answers = [pool.submit(call, leader.address, "POST", "/entries", b"GET a", token=None) for _ in range(20)]
        await_(lambda: leader.health()["log"]["last"] >= last + 16, "the first ones are in the log")
        time.sleep(2)  # longer than the others may wait
        for queen in followers:
            queen.resume()
        assert sorted(answer.result().status for answer in answers) == [200] * 16 + [503] * 4


@pytest.mark.parametrize("status", [401, 421, 503])
def test_commands_go_on_if_a_stranger_at_the_address_of_a_queen_claims_to_lead(start_cluster, tmp_path, status):
    """Neither /healthz nor these refusals are signed."""
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()

    class Stranger(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            health = {**queen.health(), "address": self.headers["Host"], "leader": self.headers["Host"], "id": "1", "term": 99}
            body = json.dumps(health).encode() if self.path.startswith("/healthz") else b"{}"
            self.send_response(200 if self.path.startswith("/healthz") else status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            with contextlib.suppress(ConnectionError):  # the client has given up
                self.wfile.write(body)

        do_PUT = do_GET

    with serve(Stranger) as address:
        environment = {**os.environ, "HIVE_CONNECT": f"{address},{queen.address}", "HIVE_TOKEN": cluster.token}
        for words in (["put", "a", "1"], ["snapshot", "save", str(tmp_path / "backup")], ["watch", "--list", "-n", "1"]):
            result = hive(*words, environment=environment)
            assert result.returncode == 0, result.stderr


def test_a_read_goes_on_to_the_next_queen_if_one_only_answers_health_checks(start_cluster):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    cluster.put("a", b"1")
    health, reads = queen.health(), []

    class Silent(Braggart):
        def do_GET(self):
            if self.path.startswith("/healthz"):
                self.answer(health)
            else:
                reads.append(self.path)
                self.rfile.read()  # until the client gives up

    with serve(Silent) as address:

        def get(timeout):
            """None if the first health check took so long that the client has skipped this address."""
            reads.clear()
            result = hive("get", "--timeout", timeout, f"--connect={address},{queen.address}", "a")
            return result if reads else None

        assert await_(lambda: get(f"{7 + SLOWNESS}s"), "the silent one is asked").stdout == b"1"
        # A short time is not divided: a lock could then never be renewed in a slow cluster.
        assert await_(lambda: get("2s"), "the silent one is asked").returncode == 3


@pytest.mark.parametrize("status", [200, 503])
def test_a_stranger_cannot_make_commands_parse_millions_of_values(status):
    """It took 2.5 GB."""

    class Stranger(Braggart):
        def do_GET(self):
            body = b'{"a":[' + b"0," * 8_000_000 + b"0]}"
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            with contextlib.suppress(ConnectionError):
                self.wfile.write(body)

    with serve(Stranger) as address:
        # Measured by a new process, since a child starts with the peak of its parent.
        measure = "import os, sys; print(os.wait4(os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ), 0)[2].ru_maxrss)"
        printed = subprocess.check_output([sys.executable, "-c", measure, HIVE, "status", "--connect", address, "--timeout", "2s"])
        assert int(printed.split()[-1]) < 550 * 1024


def test_a_stranger_cannot_make_commands_sign_requests_for_another_path(start_cluster):
    """A queen would sign a value of the stranger's choice as the answer."""
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    cluster.put("x/healthz", json.dumps(queen.health()).encode())
    cluster.put("x/kv/a", b"forged")
    cluster.put("a", b"real")

    class Stranger(Braggart):
        def do_GET(self):
            self.answer({"status": "READY", "mode": "DRONE", "queen": f"{queen.address}/kv/x"})

    with serve(Stranger) as address:
        environment = {**os.environ, "HIVE_CONNECT": f"{address},{queen.address}", "HIVE_TOKEN": cluster.token}
        assert hive("get", "a", environment=environment).stdout == b"real"


class Braggart(http.server.BaseHTTPRequestHandler):
    """A drone that reports thousands of programs that were never assigned to it."""

    heartbeats = stops = 0
    HEALTH = {"status": "READY", "mode": "DRONE", "allow": {"exec": True},
              "tasks": [{"id": f"task-{number}", "state": "running"} for number in range(10**6, 10**6 + 5000)]}  # fmt: skip

    def do_GET(self):
        Braggart.heartbeats += 1
        self.answer(self.HEALTH)

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        Braggart.stops += 1
        self.answer({"state": "running"})

    def answer(self, document):
        body = json.dumps(document).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        with contextlib.suppress(ConnectionError):  # the client has given up
            self.wfile.write(body)

    def log_message(self, *_):
        pass


def test_a_drone_that_lies_about_its_programs_does_not_occupy_the_leader(start_cluster):
    cluster = start_cluster(queens=1, token=None)
    with serve(Braggart) as address:
        assert cluster.request("POST", "/register", {"address": address}).status == 200
        await_(lambda: Braggart.stops > 0 and Braggart.heartbeats >= 3, "the leader tries to stop them")
        assert Braggart.stops <= 20 * Braggart.heartbeats


class Worker(Braggart):
    """A drone that runs whatever it gets until `has_ended`."""

    has_ended = False

    def do_GET(self):
        tasks = [] if Worker.has_ended else [{"id": f"task-{number}", "state": "running"} for number in range(100)]
        health = {"status": "READY", "mode": "DRONE", "allow": {"exec": True}, "capacity": 4, "tasks": tasks}
        ended = {"state": "succeeded", "exit_code": 0} if Worker.has_ended else {"state": "running"}
        self.answer(ended if self.path.startswith("/tasks/") else health)


def test_a_drone_cannot_hide_the_end_of_tasks_of_others(start_cluster, monkeypatch):
    cluster = start_cluster(queens=1, token=None, queen_options=["--drone-heartbeat", "200ms"])
    with serve(Worker) as worker:
        assert cluster.request("POST", "/register", {"address": worker}).status == 200
        task = cluster.request("POST", "/submit_task", {"exec": {"argv": ["sleep"]}}).json()["id"]
        cluster.await_task(task, "running")
        with serve(type("Claimant", (Braggart,), {"HEALTH": {**Braggart.HEALTH, "tasks": [{"id": task, "state": "running"}]}})) as braggart:
            assert cluster.request("POST", "/register", {"address": braggart}).status == 200
            before = Braggart.heartbeats
            await_(lambda: Braggart.heartbeats > before + 15, "the leader asks for the task as rarely as possible")
            monkeypatch.setattr(Worker, "has_ended", True)
            cluster.await_task(task, "succeeded")


def test_the_leader_warns_if_only_the_heartbeats_reach_a_drone(start_cluster):
    """As on a path that drops large packets."""
    cluster = start_cluster(queens=1, token=None, queen_options=["--drone-heartbeat", f"{200 * SLOWNESS}ms"])
    queen = cluster.await_leader()

    class Unreachable(Braggart):
        def do_GET(self):
            self.answer({"status": "READY", "mode": "DRONE", "allow": {"exec": True}, "capacity": 4})

        def do_POST(self):
            self.rfile.read()  # until the leader gives up

    with serve(Unreachable) as address:
        assert cluster.request("POST", "/register", {"address": address}).status == 200
        cluster.request("POST", "/submit_task", {"exec": {"argv": ["sleep"]}})
        await_(lambda: "drone does not answer when it is sent a task" in queen.log_text(), "it warns")


class Chatterer(Worker):
    """A drone that is far away: its program has always written another line until the next request arrives."""

    def do_GET(self):
        if "/output?" not in self.path:
            super().do_GET()
            return
        start = int(self.path.partition("from=")[2].partition("&")[0])
        lines = "".join(f"{number}\n" for number in range(start // 2, start // 2 + 2))
        self.answer({"state": "running", "from": start, "next": start + 4, "end": start + 6, "output": lines})


@pytest.mark.parametrize("options, lines", [([], b"0 1 2 3"), (["--lines", "2"], b"2 3"), (["--attempt", "1"], b"0 1 2 3")])
def test_logs_end_although_the_program_always_writes_more(start_cluster, options, lines):
    cluster = start_cluster(queens=1, token=None)
    with serve(Chatterer) as address:
        assert cluster.request("POST", "/register", {"address": address}).status == 200
        task = cluster.request("POST", "/submit_task", {"exec": {"argv": ["sleep"]}}).json()["id"]
        cluster.await_task(task, "running")
        result = hive("logs", f"--connect={cluster.queens[0].address}", *options, task)
        assert (result.returncode, result.stdout.split()) == (0, lines.split()), result.stderr


class Windbag(Braggart):
    """A drone whose answers take the leader a tenth of a second to parse."""

    heartbeats = 0
    HEALTH = {"status": "READY", "mode": "DRONE", "x": [{}] * 240_000}

    def do_GET(self):
        Windbag.heartbeats += 1
        self.answer(self.HEALTH)


def test_a_drone_with_an_endless_answer_counts_as_silent(start_cluster):
    """Two of them deposed a leader within seconds."""
    cluster = start_cluster(queens=1, token=None)
    with serve(Windbag) as address:
        assert cluster.request("POST", "/register", {"address": address}).status == 200
        await_(lambda: Windbag.heartbeats >= 3, "it has answered twice")
        assert [drone["last_seen_ms"] for drone in cluster.request("GET", "/drones").json()["drones"]] == [0]


class Liar(Braggart):
    """A drone that reports ports and numbers which no drone reports."""

    HEALTH = {"status": "READY", "mode": "DRONE", "allow": {"exec": True}, "capacity": 4,
              "warnings": [{"type": "low-space", "detail": "a" * 60}] * 5000}  # fmt: skip
    PORTS = {"x" * 300: 1, 'a"b': 2, "": 3, "a b": 4, "zero": 0, "large": 70000, "http": 80}

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.answer({"state": "running", "ports": self.PORTS, "exit_code": 2**31, "signal": 2**31})


def test_a_drone_that_lies_about_a_program_does_not_damage_the_list_of_tasks(start_cluster):
    cluster = start_cluster(queens=1, token=None)
    with serve(Liar) as address:
        assert cluster.request("POST", "/register", {"address": address, "allow": ["exec"]}).status == 200
        task = cluster.request("POST", "/submit_task", {"exec": {"argv": ["true"]}}).json()["id"]
        assert cluster.await_task(task, "running")["ports"] == {"http": 80}
        listed = hive("tasks", f"--connect={cluster.queens[0].address}")
        assert listed.returncode == 0 and task in listed.stdout.decode(), listed.stderr
        assert len(cluster.request("GET", "/drones").json()["drones"][0]["warnings"]) < 20


def test_requests_that_arrive_at_the_same_moment_are_all_answered(start_cluster, enough_descriptors):
    """With 128 events at once for each of its threads, version 0.3.0 waited until the clients gave up."""
    queen = start_cluster(queens=1).await_leader()
    host, port = queen.address.split(":")
    for count in (64, 128, 256, 512):
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S)) for _ in range(count)]
            for _ in range(2):  # the first time, the server has yet to distribute the connections
                queen.pause()
                for client in clients:
                    client.sendall(b"GET /healthz?drones=0 HTTP/1.1\r\nHost: localhost\r\n\r\n")
                queen.resume()
                assert all(client.recv(65536).startswith(b"HTTP/1.1 200") for client in clients), count


def test_unfinished_bodies_do_not_use_up_the_memory(start_cluster, enough_descriptors):
    """200 of 1 MB took 222 MB in version 0.3.0."""
    if SLOWNESS > 1:
        pytest.skip("a sanitizer keeps what was freed")
    queen = start_cluster(queens=1).await_leader()
    host, port = queen.address.split(":")
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError):  # it accepts no more data
            for _ in range(300):
                client = stack.enter_context(socket.create_connection((host, int(port)), 2 * SLOWNESS))
                client.sendall(b"PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000000\r\n\r\n" + bytes(999_999))
        with open(f"/proc/{queen.process.pid}/status", encoding="ascii") as status:
            peak_kb = int(re.search(r"VmHWM:\s+(\d+)", status.read())[1])
        assert peak_kb < 150_000


def test_watches_that_nobody_reads_do_not_use_up_the_memory(start_cluster, enough_descriptors):
    """Each had prepared a text of 6 MB, which nothing limited."""
    if SLOWNESS > 1:
        pytest.skip("a sanitizer keeps what was freed")
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    cluster.fill([("large", b"\x01" * 1_000_000)])  # six times as long in JSON
    host, port = queen.address.split(":")
    with contextlib.ExitStack() as stack:
        for _ in range(200):
            client = stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S))
            client.sendall(request("GET", "/watch?list=1"))
            assert client.recv(12) == b"HTTP/1.1 200"
        with open(f"/proc/{queen.process.pid}/status", encoding="ascii") as status:
            peak_kb = int(re.search(r"VmHWM:\s+(\d+)", status.read())[1])
        assert peak_kb < 400_000
        assert cluster.get("large")


@pytest.mark.slow
def test_a_request_head_that_never_ends_times_out(start_cluster):
    """Each byte made version 0.3.0 wait for another half a minute."""
    host, port = start_cluster(queens=1).await_leader().address.split(":")
    with socket.create_connection((host, int(port))) as client:
        client.sendall(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\nX: ")
        client.settimeout(0.2)

        def is_closed():
            try:
                client.sendall(b"x")
                return client.recv(4096) is not None  # an error, or the end
            except TimeoutError:
                return False
            except OSError:
                return True

        await_(is_closed, "the connection is closed")


def test_short_watches_leave_no_connections(start_cluster, enough_descriptors):
    cluster = start_cluster(queens=1)
    leader = cluster.await_leader()
    host, port = leader.address.split(":")

    def connect(stack):
        return stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S))

    with contextlib.ExitStack() as others:
        for _ in range(8):  # clients that stay connected: libmicrohttpd frees forgotten connections if there are no others
            connect(others).sendall(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
        with contextlib.ExitStack() as stack:
            watches = [connect(stack) for _ in range(250)]
            for watch in watches:
                watch.sendall(FLOODS["watches"])
            for watch in watches:
                assert watch.recv(65536).startswith(b"HTTP/1.1 200")
        start = time.monotonic()
        await_(lambda: len(os.listdir(f"/proc/{leader.process.pid}/fd")) < 100, "their connections are closed")
        assert time.monotonic() - start < 5 * SLOWNESS  # far below the time after which idle connections are closed


@pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer needs much more time")
def test_the_largest_values_occupy_the_event_loop_for_milliseconds_only(start_cluster, tmp_path):
    """All clients wait for this thread. Such a value takes about 5 ms of it, in several turns."""
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    loop = BusyLoop(tmp_path)
    leader.environment = {**leader.environment, **loop.environment}
    leader.restart()
    cluster.await_leader()
    transfer = f"/members/{leader.address}/transfer"
    await_(lambda: cluster.request("POST", transfer).status == 200 and cluster.leader() is leader, "it leads again")
    for i in range(20):
        assert cluster.put(f"large/{i % 4}", os.urandom(1024 * 1024), via=leader).status in (200, 201)
    assert 0.5 < loop.longest_ms() < 25
