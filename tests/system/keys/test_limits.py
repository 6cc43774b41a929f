"""Invalid requests: too large, too small, too slow, or malformed. The status says what is wrong, other clients are served
meanwhile, and the node keeps running."""

import concurrent.futures
import contextlib
import json
import os
import socket
import subprocess
import time

import pytest
from cluster import PATIENCE_S, await_, kv_path
from needs import open_files

MIB = 1024 * 1024
HUGE_BYTES = 100 * MIB


@pytest.fixture(scope="module")
def node(shared):
    """The leader, because its failure would matter most."""
    return shared.await_leader()


@pytest.fixture(autouse=True)
def everybody_survives(shared):
    pids = {n.name: n.process.pid for n in shared.nodes}
    yield
    for each in shared.nodes:
        await_(each.is_up, f"{each} is up")
    assert pids == {n.name: n.process.pid for n in shared.nodes}
    assert shared.put("alive", b"yes").status in (200, 201)


def connect(node):
    host, port = node.address.split(":")
    return socket.create_connection((host, int(port)), timeout=PATIENCE_S)


def exchange(node, data):
    """Sends raw bytes. Returns what the node sends until it closes the connection, or has answered."""
    with connect(node) as connection:
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            connection.sendall(data)
        return receive(connection)


def receive(connection):
    answer = b""
    with contextlib.suppress(ConnectionResetError):
        while True:
            head, separator, body = answer.partition(b"\r\n\r\n")
            if separator and len(body) >= announced(head):
                return answer
            piece = connection.recv(65536)
            if not piece:
                return answer
            answer += piece
    return answer


def announced(head):
    for line in head.lower().split(b"\r\n"):
        if line.startswith(b"content-length:"):
            return int(line.split(b":")[1])
    return 0


def status_of(answer):
    """The status of the first answer; None: the connection was closed without one."""
    return int(answer.split(b" ", 2)[1]) if answer.startswith(b"HTTP/1.") else None


def problem_of(answer):
    problem = json.loads(answer.partition(b"\r\n\r\n")[2])
    assert problem["title"] and problem["detail"] and problem["status"] == status_of(answer)
    return problem["type"].rsplit("/", 1)[-1]


# ---- too much ----

BODIES = [
    ("PUT", "/kv/huge"),
    ("POST", "/submit_task"),
    ("POST", "/register"),
    ("POST", "/do_task"),
    ("POST", "/append_entries"),
    ("GET", "/healthz"),
]


@pytest.mark.parametrize("method,path", BODIES)
def test_a_body_of_100_mb_is_too_large(shared, node, method, path):
    with connect(node) as connection:
        head = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {shared.token}\r\n"
        connection.sendall(f"{head}Content-Length: {HUGE_BYTES}\r\n\r\n".encode())
        piece, sent = b"x" * MIB, 0
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            while sent < HUGE_BYTES:
                connection.sendall(piece)
                sent += len(piece)
        answer = receive(connection)
    assert status_of(answer) == 413
    assert problem_of(answer) == "payload-too-large"


def test_curl_reads_its_413_for_100_mb(node, tmp_path):
    path = tmp_path / "huge"
    with open(path, "wb") as huge:
        huge.truncate(HUGE_BYTES)
    for extra in ([], ["-H", "Expect:"], ["-H", "Transfer-Encoding: chunked"]):
        command = ["curl", "-sS", "-o", "/dev/null", "-w", "%{http_code}", "-T", str(path), *extra]
        command.append(f"http://{node.address}/kv/huge")
        output = subprocess.run(command, stdout=subprocess.PIPE, timeout=PATIENCE_S, check=False).stdout
        assert output == b"413", extra


def test_a_value_may_have_a_mebibyte_and_not_a_byte_more(shared):
    assert shared.put("limit", b"x" * MIB).status in (200, 201)
    answer = shared.put("limit", b"x" * (MIB + 1))
    assert (answer.status, answer.problem) == (413, "payload-too-large")
    assert shared.get("limit") == b"x" * MIB
    shared.delete("limit")


def test_a_long_request_for_a_certificate_is_not_read(node):
    """One of 16 kB took the leader's loop a second, and every drone may send them."""
    answer = node.call("POST", "/certificates", {"request": "x" * 2048, "host": "127.0.0.1", "name": "d"})
    assert (answer.status, answer.problem) == (413, "payload-too-large")


def test_a_body_that_claims_more_than_exists_is_refused_unread(node):
    answer = exchange(node, b"PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9223372036854775807\r\n\r\nxxx")
    assert status_of(answer) == 413


def test_chunks_without_end_are_cut_off(node):
    with connect(node) as connection:
        connection.sendall(b"PUT /kv/chunked HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n")
        chunk = b"%x\r\n" % MIB + b"x" * MIB + b"\r\n"
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            for _ in range(300):
                connection.sendall(chunk)
        assert status_of(receive(connection)) in (413, None)


def test_a_key_may_have_512_bytes_and_not_one_more(shared):
    assert shared.put("k" * 512, b"1").status in (200, 201)
    for key in ("k" * 513, "k" * 5000, "蜂" * 171):
        for method in ("PUT", "GET", "DELETE"):
            answer = shared.request(method, kv_path(key), b"1" if method == "PUT" else None)
            assert (answer.status, answer.problem) == (414, "uri-too-long")
    assert shared.put("蜂" * 170, b"1").status in (200, 201)


@pytest.mark.parametrize("size", [10_000, 20_000, 100_000, 2_000_000])
def test_an_address_that_is_too_long_is_refused(node, size):
    for path in ("/kv/" + "a" * size, "/kv?prefix=" + "a" * size):
        answer = exchange(node, f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        assert status_of(answer) == 414, answer[:200]


def too_long_with_its_host(node, method, path):
    """A request whose path and query are short enough."""
    return f"{method} http://{node.address}{(path + '&x=').ljust(4090, 'a')} HTTP/1.1\r\nHost: {node.address}\r\n\r\n".encode()


def test_a_write_that_is_refused_as_too_long_has_no_effect(shared, node):
    shared.put("kept", b"1")
    assert status_of(exchange(node, too_long_with_its_host(node, "DELETE", "/kv/kept?y"))) == 414
    assert shared.put("later", b"1").status in (200, 201) and shared.get("kept") == b"1"


def test_refused_requests_leave_no_connections_behind(node):
    """The requests exceed the time of one turn of the event loop, so the server would suspend some of them."""

    def opened():
        folder = f"/proc/{node.process.pid}/fd"
        targets = set()
        for name in os.listdir(folder):
            with contextlib.suppress(FileNotFoundError):
                targets.add(os.readlink(f"{folder}/{name}"))
        return targets

    before = opened()  # a slow node is still closing the connections of earlier tests
    connections = [connect(node) for _ in range(300)]
    await_(lambda: len(opened() - before) >= 290, "they are accepted")
    node.pause()
    for connection in connections:
        connection.sendall(too_long_with_its_host(node, "GET", "/openapi.json?y"))
    node.resume()
    for connection in connections:
        with connection:
            assert status_of(receive(connection)) == 414
    await_(lambda: len(opened() - before) < 10, "they are closed")


@pytest.mark.parametrize(
    "headers",
    ["X: " + "a" * 100_000, "\r\n".join(f"X-{n}: {n}" for n in range(5000))],
    ids=["one large", "many"],
)
def test_headers_that_are_too_large_are_refused(node, headers):
    answer = exchange(node, f"GET /healthz HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n\r\n".encode())
    assert status_of(answer) in (413, 431)


def test_idle_connections_do_not_block_new_clients(shared, node):
    with open_files(1600), contextlib.ExitStack() as stack:
        for _ in range(1400):
            stack.enter_context(connect(node))
        assert shared.put("many", b"1", via=node).status in (200, 201)
        assert node.is_up()


# ---- nonsense ----


@pytest.mark.parametrize(
    "length", [b"-1", b"-104857600", b"1x", b"", b"0x10", b"1 1", b"99999999999999999999999999", b"+1"], ids=repr
)
def test_a_content_length_that_is_no_number_is_a_bad_request(node, length):
    head = b"POST /submit_task HTTP/1.1\r\nHost: localhost\r\nContent-Length: " + length + b"\r\n\r\n"
    answer = exchange(node, head + b'{"text":"a"}')
    assert status_of(answer) in (400, 413), answer


@pytest.mark.parametrize(
    "data",
    [
        b"\x00" * 1000 + b"\r\n\r\n",
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + bytes(range(256)) + b"\r\n\r\n",
        b"hello\r\n\r\n",
        b"GET\r\n\r\n",
        b"GET / HTTP/9.9\r\n\r\n",
        b"GET healthz HTTP/1.1\r\nHost: localhost\r\n\r\n",
        b"GET /kv/%zz HTTP/1.1\r\nHost: localhost\r\n\r\n",
        b"GET /kv/%f HTTP/1.1\r\nHost: localhost\r\n\r\n",
        b"GET /kv?prefix=%g0 HTTP/1.1\r\nHost: localhost\r\n\r\n",
        b"PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        b"PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n\r\n",
    ],
    ids=lambda data: repr(data[:40]),
)
def test_invalid_http_is_refused(node, data):
    with connect(node) as connection:
        connection.settimeout(1)  # some of it may be the start of something: then the node waits, and is right
        connection.sendall(data)
        try:
            status = status_of(receive(connection))
        except TimeoutError:
            status = None
        assert status in (400, 413, 431, 505, None)


def test_two_lengths_that_differ_are_refused(node):
    """A proxy in front may use the other length. Then the rest is read as another client's request."""
    for first, second in ((1, 2), (2, 1)):
        lengths = f"Content-Length: {first}\r\nContent-Length: {second}\r\n"
        answer = exchange(node, f"PUT /kv/lengths HTTP/1.1\r\nHost: localhost\r\n{lengths}\r\nab".encode())
        assert status_of(answer) == 400


# ---- requests that two programs could read in two ways ----


@pytest.mark.parametrize("request_", [
    b"PUT /kv/two HTTP/1.1\r\nHost: localhost\r\nContent-Length : 0\r\n\r\n",
    b"PUT /kv/two HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n\r\n0\r\n\r\n",
    b"GET /healthz HTTP/1.1\r\nHost: localhost\r\nX: a\rContent-Length: 12\r\n\r\n",
    b"GET /healthz HTTP/1.1\r\nHost: localhost\r\nX: a\0b\r\n\r\n",
    b"GET /kv/a\0b HTTP/1.1\r\nHost: localhost\r\n\r\n",
    b"GET /healthz HTTP/1.1\r\n\r\n",
    b"GET /healthz HTTP/1.1\r\nHost: localhost\r\nHost: localhost\r\n\r\n",
], ids=["blank before a colon", "two encodings", "bare CR", "NUL in a header", "NUL in a path", "no host", "two hosts"])
def test_ambiguous_requests_are_refused(node, request_):
    assert status_of(exchange(node, request_)) in (400, None)  # libmicrohttpd 1.0 only closes some connections


# ---- web pages in a browser on this machine ----

PAGES = {
    "a form of another site": ("localhost", "Origin: http://attacker.example\r\nSec-Fetch-Site: cross-site\r\n", 403),
    "a name of a stranger that leads here": ("attacker.example", "", 421),
}


@pytest.mark.parametrize("host,headers,status", PAGES.values(), ids=PAGES.keys())
def test_web_pages_are_refused_on_every_route(shared, host, headers, status):
    for each in (shared.await_leader(), shared.drones[0]):
        for method, path in [("GET", "/healthz"), ("GET", "/kv/a"), ("PUT", "/kv/a"), ("POST", "/submit_task"), ("GET", "/watch"),
                             ("POST", "/members"), ("POST", "/register"), ("POST", "/do_task"), ("GET", "/nothing")]:  # fmt: skip
            body = "" if method == "GET" else "Content-Type: text/plain\r\nContent-Length: 2\r\n\r\n{}"
            head = f"{method} {path} HTTP/1.1\r\nHost: {host}\r\nAuthorization: Bearer {shared.token}\r\n{headers}"
            answer = exchange(each, (head + (body or "\r\n")).encode())
            assert status_of(answer) == status, (method, path, answer)


def test_a_web_page_adds_no_member(start_cluster, dead_address):
    """In a group without a token, a form on a web page could add a voter that received a copy of the log."""
    queen = start_cluster(queens=1, token=None).await_leader()
    body = f'{{"id": "77", "address": "{dead_address}", "kind": "learner"}}'

    def send(*headers):
        command = ["curl", "-sS", "-o", "/dev/null", "-w", "%{http_code}", "-d", body, *headers, f"http://{queen.address}/members"]
        return subprocess.run(command, stdout=subprocess.PIPE, timeout=PATIENCE_S, check=True).stdout

    assert send("-H", "Content-Type: text/plain", "-H", "Origin: http://attacker.example") == b"403"
    assert len(queen.call("GET", "/members").json()["configuration"]["members"]) == 1
    assert send() == b"200"  # a person


# ---- what is not there ----


@pytest.mark.parametrize(
    "path",
    ["/", "/nothing", "/healthz/", "/healthz/x", "/kvx", "/kv/", "//healthz", "/tasks/a/b", "/../healthz", "/HEALTHZ"],
)
def test_unknown_paths_are_not_found(shared, path):
    for each in shared.nodes:
        answer = each.call("GET", path)
        assert (answer.status, answer.problem) == (404, "not-found"), answer


@pytest.mark.parametrize(
    "method,path,allowed",
    [
        ("POST", "/healthz", {"GET", "HEAD"}),
        ("GET", "/register", {"POST"}),
        ("GET", "/submit_task", {"POST"}),
        ("GET", "/do_task", {"POST"}),
        ("POST", "/kv/a", {"GET", "HEAD", "PUT", "DELETE"}),
        ("DELETE", "/tasks", {"GET", "HEAD"}),
        ("BREW", "/drones", {"GET", "HEAD"}),
    ],
)
def test_wrong_methods_are_refused_with_the_allowed_ones(shared, method, path, allowed):
    for each in shared.nodes:
        answer = each.call(method, path)
        assert (answer.status, answer.problem) == (405, "method-not-allowed"), answer
        assert set(answer.headers["allow"].replace(" ", "").split(",")) == allowed


def test_raft_requests_need_the_token(shared, node):
    for path in ("/request_vote", "/append_entries"):
        for token in (None, "wrong"):
            answer = node.call("POST", path, {}, token=token)
            assert (answer.status, answer.problem) == (401, "unauthorized")
            assert answer.headers["www-authenticate"] == "Bearer"


@pytest.mark.parametrize("path", ["/request_vote", "/append_entries"])
@pytest.mark.parametrize("body", [b"", b"{}", b"hello", b'{"term": -1}', b'{"term": "1"}', b"[" * 10000], ids=repr)
def test_invalid_raft_requests_change_nothing(shared, node, path, body):
    before = node.health()
    answer = node.call("POST", path, body)
    assert (answer.status, answer.problem) == (400, "bad-request")
    after = node.health()
    assert (after["term"], after["leader"]) == (before["term"], before["leader"])


def forged_append(term, receiver):
    return {"term": term, "receiver_id": receiver, "leader_id": 7, "leader": "127.0.0.1:1", "prev_log_index": 0,
            "prev_log_term": 0, "leader_commit": 0, "round": 0, "entries": []}


def forged_piece(term, receiver):
    return {"term": term, "receiver_id": receiver, "leader_id": 7, "leader": "127.0.0.1:1", "file_bytes": 100,
            "last_included_index": 2**40, "last_included_term": 1, "offset": 0, "data": "eA=="}


@pytest.mark.parametrize("path,forged", [("/append_entries", forged_append), ("/install_snapshot", forged_piece)])
def test_a_forged_term_does_not_use_up_the_terms(shared, path, forged):
    """JSON numbers are exact up to 2^53. A group whose term reached that could never elect a leader again."""
    term = shared.await_leader().health()["term"]
    for each in shared.nodes[:3]:
        for far in (2**53, 2**53 - 1, 2**53 - 2, 2**52):
            answer = each.call("POST", path, forged(far, int(each.health()["id"])))
            assert (answer.status, answer.problem) == (400, "bad-request")
    assert shared.put("forged", b"no").status in (200, 201)
    assert all(each.health()["term"] < term + 2**32 for each in shared.nodes[:3])


def test_a_heartbeat_by_hand_does_not_look_like_lost_data(start_cluster):
    """Only the heartbeats of a real leader name what a queen has acknowledged. A queen that believed others would
    never lead again, and advise to remove its data."""
    queen = start_cluster(queens=1).await_leader()
    term = queen.health()["term"] + 1
    heartbeat = forged_append(term, int(queen.health()["id"])) | {"prev_log_index": 100, "prev_log_term": 1}
    answer = queen.call("POST", "/append_entries", heartbeat)
    assert (answer.status, answer.json()["success"]) == (200, False)
    await_(lambda: queen.health()["term"] > term and queen.health()["raft_state"] == "LEADER", "the queen leads again")


# ---- too slow ----


def test_incomplete_requests_do_not_block_other_clients(shared, node):
    halves = [
        b"G",
        b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n",
        b"PUT /kv/half HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n",
        b"PUT /kv/half HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\nhalf of it",
        b"PUT /kv/half HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n64\r\nhalf",
        b"PUT /kv/half HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\nExpect: 100-continue\r\n\r\n",
    ]
    with contextlib.ExitStack() as stack:
        for half in halves * 10:
            connection = stack.enter_context(connect(node))
            connection.sendall(half)
        start = time.monotonic()
        for number in range(50):
            assert shared.put(f"served/{number}", b"1", via=node).status in (200, 201)
            assert node.health()["status"] == "READY"
        assert time.monotonic() - start < PATIENCE_S / 2
    assert shared.get("half") is None


def test_a_request_that_comes_byte_by_byte_is_served(node):
    request = b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"
    with connect(node) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for byte in request:
            connection.sendall(bytes([byte]))
        assert status_of(receive(connection)) == 200


def test_clients_that_disconnect_in_the_middle_of_a_request_are_harmless(node):
    def vanish(number):
        connection = connect(node)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\1\0\0\0\0\0\0\0")  # close with a reset
        head = b"PUT /kv/vanished HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\n"
        connection.sendall(head + b"12345"[: number % 6])
        connection.close()

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(vanish, range(200)))


def test_requests_in_a_row_on_one_connection_are_answered_in_order(node):
    with connect(node) as connection:
        for number in range(20):
            value = b"%04d" % number
            connection.sendall(b"PUT /kv/row HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\n" + value)
            assert status_of(receive(connection)) in (200, 201)
            connection.sendall(b"GET /kv/row HTTP/1.1\r\nHost: localhost\r\n\r\n")
            assert receive(connection).endswith(value)


def test_a_write_whose_answer_would_not_fit_beside_its_headers_is_not_applied(start_cluster):
    leader = start_cluster(queens=1).await_leader()
    host, port = leader.address.split(":")
    cookies = [f"Cookie: a={'0' * size}\r\n" for size in range(6000, 8200, 20)]
    many = ["a: b\r\n" * count for count in range(150, 260)]
    padded = [f"a:{' ' * count}b\r\n" for count in range(15800, 16100, 50)]
    trailers = [f"Transfer-Encoding: chunked\r\n\r\n0\r\n{fields}" for fields in many + [f"a: {'0' * 16000}\r\n"] + padded]
    for number, headers in enumerate(cookies + many + trailers):
        with socket.create_connection((host, int(port)), PATIENCE_S) as client:
            client.sendall(f"PUT /kv/{number} HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n".encode())
            try:
                is_confirmed = client.recv(12) == b"HTTP/1.1 201"
            except ConnectionResetError:
                is_confirmed = False
        assert is_confirmed or number > 0
        assert (leader.call("GET", f"/kv/{number}").status == 200) == is_confirmed, len(headers)
