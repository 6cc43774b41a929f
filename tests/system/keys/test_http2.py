"""What is special about HTTP/2. The API itself is tested over both protocols; see BOTH_PROTOCOLS in conftest.py."""

import contextlib
import ctypes
import itertools
import json
import re
import socket
import struct
import subprocess
import threading

import pytest
from certificates import Authority
from cluster import PATIENCE_S, TOKEN, Cluster, await_, connect
from http2 import CONTINUATION, END_HEADERS, END_STREAM, HEADERS, PING, PREFACE, PRIORITY, RESET, SETTINGS, Session, frame, head
from needs import need, open_files

INTERNAL_ERROR, REFUSED_STREAM, CANCEL = 2, 7, 8
INITIAL_WINDOW_SIZE, NO_RFC7540_PRIORITIES = 4, 9


@pytest.fixture
def leader(shared):
    return shared.await_leader()


@pytest.fixture
def open_session():
    need("h2")
    with contextlib.ExitStack() as stack:
        yield lambda node, **options: stack.enter_context(contextlib.closing(Session(node.address, **options)))


def curl(*words):
    command = ["curl", "-sS", "-H", f"Authorization: Bearer {TOKEN}", "-w", " %{http_code} %{http_version}", *words]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=PATIENCE_S).stdout


def test_only_a_client_that_asks_gets_it(leader):
    url = f"http://{leader.address}/kv/chosen"
    assert curl("--http2-prior-knowledge", "-X", "PUT", "-d", "yes", url).endswith(" 201 2")
    assert curl("--http2-prior-knowledge", url) == "yes 200 2"
    assert curl(url) == curl("--http2", url) == "yes 200 1.1"


@pytest.mark.parametrize(("header", "status"), [("Origin: http://example.invalid", 403), ("Accept: */*", 413)])
def test_curl_gets_the_reason_why_a_large_body_is_refused(leader, tmp_path, header, status):
    (tmp_path / "large").write_bytes(bytes(3_000_000))
    printed = curl("--http2-prior-knowledge", "-H", header, "-T", tmp_path / "large", f"http://{leader.address}/kv/large")
    assert printed.endswith(f" {status} 2")


def test_with_tls_a_client_that_offers_both_keeps_the_old_one(start_cluster, open_session, tmp_path):
    authority = Authority(tmp_path)
    queen = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path).await_leader()
    assert curl("--http2", "--cacert", authority.path, f"https://{queen.address}/healthz").endswith(" 200 1.1")
    session = open_session(queen, authority=authority.path)
    assert session.answer(session.begin("GET", "/healthz")).status == 200


def test_a_request_that_begins_like_the_preface_is_answered(leader):
    host, port = leader.address.split(":")
    with socket.create_connection((host, int(port)), timeout=PATIENCE_S) as client:
        client.sendall(b"PR")
        assert leader.is_up()
        client.sendall(b"OPFIND /kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n")
        assert client.recv(12) == b"HTTP/1.1 405"


@pytest.mark.parametrize(("method", "path", "headers", "status"), [
    ("GET", "/kv/a", {"Origin": "http://example.invalid"}, 403),
    ("GET", "/kv/a", {"Host": "example.invalid"}, 421),
    ("GET", "/kv/a", {"Cookie": "x" * 9000}, 431),
    ("GET", "/kv/" + "a" * 5000, {}, 414),
    ("PUT", "/kv/a", {"Content-Length": 2**30}, 413),
    ("PUT", "/kv/a", {"Content-Encoding": "gzip", "Expect": "100-continue"}, 415),
], ids=lambda value: value if isinstance(value, int) else "")
def test_a_refusal_has_its_reason_and_leaves_the_connection_open(leader, open_session, method, path, headers, status):
    session = open_session(leader)
    answer = session.answer(session.begin(method, path, headers, end=method == "GET"))
    assert answer.status == json.loads(answer.body)["status"] == status
    assert session.answer(session.begin("GET", "/healthz")).status == 200 and session.last_id is None


def test_an_upgrade_names_the_protocol_that_it_needs(start_cluster, open_session):
    queen = start_cluster(queens=1, token=None).await_leader()
    session = open_session(queen)
    answer = session.answer(session.begin("GET", f"/stream?from=1&to={queen.health()['id']}", token=None))
    assert answer.status == 426 and b"needs HTTP/1.1" in answer.body


def test_a_stream_that_is_not_read_holds_up_no_other(shared, leader, open_session):
    shared.put("large", b"x" * 1_000_000)
    session = open_session(leader, window=7)
    stuck, watch = session.begin("GET", "/kv/large"), session.begin("GET", "/watch?prefix=slow")
    half = session.begin("PUT", "/kv/half", end=False)
    session.until(lambda: session.streams[watch].body and session.streams[stuck].body)
    write = session.begin("PUT", "/kv/slow", end=False)
    session.frames.increment_flow_control_window(1000, write)
    session.send_body(write, b"1")
    assert session.answer(write).status == 201
    while b"event: put" not in (text := session.streams[watch].body):
        size = len(text)
        session.frames.increment_flow_control_window(7, watch)
        session.until(lambda size=size: len(text) > size)
    session.frames.increment_flow_control_window(1_000_000, stuck)
    assert session.answer(stuck).body == b"x" * 1_000_000 and session.streams[half].status is None


def test_an_answer_does_not_wait_behind_megabytes_of_others(shared, leader, open_session):
    shared.put("large", b"x" * 1_000_000)
    session = open_session(leader)
    session.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
    large = [session.streams[session.begin("GET", "/kv/large?consistency=stale")] for _ in range(4)]
    session.flush()
    assert all(leader.is_up() for _ in range(10))  # meanwhile it sends all that the system takes
    assert session.answer(session.begin("GET", "/healthz")).status == 200
    assert sum(len(stream.body) for stream in large) < 1_000_000


def download_together(cluster, session, headers):
    """Requests a megabyte with each of these headers, and lets all answers begin at once. Returns the number of bytes
    that each answer has when the first one ends. The session's window must be 0."""
    cluster.put("large", b"x" * 1_000_000)
    streams = [session.streams[session.begin("GET", "/kv/large", fields)] for fields in headers]
    session.until(lambda: all(stream.status == 200 for stream in streams))
    session.frames.update_settings({INITIAL_WINDOW_SIZE: 2**20})
    session.until(lambda: any(stream.has_ended for stream in streams))
    return [len(stream.body) for stream in streams]


@pytest.mark.parametrize("count", [2, 7])
@pytest.mark.parametrize("priority", [None, "u=0", "u=3", "u=7, i", "i=?0", "?"])
def test_answers_of_one_urgency_take_turns(shared, leader, open_session, count, priority):
    headers = {"priority": priority} if priority else {}
    assert min(download_together(shared, open_session(leader, window=0), [headers] * count)) > 800_000


def loaded_nghttp2(node):
    """Returns the major and minor version of the library in the node's process."""
    with open(f"/proc/{node.process.pid}/maps", encoding="utf-8") as maps:
        library = ctypes.CDLL(re.search(r"/.*/libnghttp2\.so.*", maps.read())[0])
    library.nghttp2_version.restype = ctypes.POINTER(ctypes.c_int)
    return divmod(library.nghttp2_version(0)[1] >> 8, 256)


def test_the_loaded_library_decides_on_the_kind_of_priorities(shared, leader, open_session):
    session, is_new = open_session(leader, window=0), loaded_nghttp2(leader) >= (1, 65)
    ordinary_bytes, _ = download_together(shared, session, [{}, {"priority": "u=0"}])
    assert (ordinary_bytes < 200_000) == is_new
    assert (NO_RFC7540_PRIORITIES in session.settings[0]) == is_new


@pytest.mark.parametrize("value_bytes", [5_000, 10_000, 16_384, 30_000])
def test_steady_reads_starve_no_download_and_no_watcher(shared, leader, open_session, value_bytes):
    if loaded_nghttp2(leader) < (1, 65):
        pytest.skip("older versions of nghttp2 order the answers by themselves")
    shared.put("steady", b"x" * value_bytes)
    shared.put("download", b"x" * 100_000)
    session = open_session(leader)
    session.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
    watcher = session.streams[session.begin("GET", "/watch?prefix=watched")]
    session.until(lambda: watcher.body)

    def begin_read(key):
        return session.begin("GET", f"/kv/{key}?consistency=stale")

    reads = [begin_read("steady") for _ in range(200)]  # their answers exceed the buffers of the sockets
    download = session.streams[begin_read("download")]
    session.until(lambda: download.status)
    shared.put("watched", b"changed")
    for _ in range(12 * len(reads)):  # the download has seven frames, and gets one in each round
        assert session.answer(reads.pop(0)).status == 200
        reads.append(begin_read("steady"))
    assert (len(download.body), b"event: put" in watcher.body) == (100_000, True)


def add_costly_listing(cluster):
    """Returns its path."""
    for number in range(4):
        cluster.put(f"costly/{number}", b"\1" * 100_000)
    return "/kv?prefix=costly/&consistency=stale"


def test_a_new_connection_does_not_wait_for_all_sessions(start_cluster, open_session):
    def refusals(metrics):
        return next(line for line in metrics.splitlines() if line.startswith(b'hive_http_requests_total{status="4xx"}'))

    cluster = start_cluster(queens=1)
    leader, costly = cluster.await_leader(), add_costly_listing(cluster)
    with contextlib.closing(connect(leader.address, None)) as newcomer:
        sessions = [open_session(leader) for _ in range(30)]
        for session in sessions:
            session.answer(session.begin("GET", "/healthz"))
        newcomer.connect()
        before = refusals(leader.call("GET", "/metrics").body)
        leader.pause()
        sessions[-1].begin("GET", "/no-route")
        for session in sessions:
            for _ in range(20):
                session.begin("HEAD", costly)
            session.flush()
        newcomer.request("GET", "/metrics", headers={"Authorization": f"Bearer {TOKEN}"})
        leader.resume()
        assert refusals(newcomer.getresponse().read()) == before


def test_costly_requests_hold_up_no_watcher(shared, leader, open_session):
    session, costly = open_session(leader), add_costly_listing(shared)
    watch = session.streams[session.begin("GET", "/watch?prefix=awaited")]
    session.until(lambda: watch.body)
    session.begin("PUT", "/kv/awaited")
    listings = [session.begin("HEAD", costly) for _ in range(200)]
    for _ in range(1000):  # the queen always has more of them than fit into a turn
        assert session.answer(listings.pop(0)).status == 200
        if b"event: put" in watch.body:
            return
        listings.append(session.begin("HEAD", costly))
        session.flush()
    pytest.fail("the event has not arrived")


def test_an_answer_that_is_cut_off_ends_with_an_error(start_cluster, open_session):
    """Node's client reports no error for CANCEL."""
    cluster = start_cluster(queens=1, descriptors=512)
    cluster.put("a", b"value")
    slow, other = (open_session(cluster.await_leader(), window=1) for _ in range(2))

    def begin_to_read(session):
        stream = session.streams[session.begin("GET", "/kv/a")]
        session.until(lambda: stream.status or stream.reset)
        return stream

    def cut_off():
        stream = begin_to_read(other)
        if stream.status != 200 and not stream.reset:
            other.frames.reset_stream(other.frames.highest_outbound_stream_id, CANCEL)
        slow.frames.ping(b"12345678")
        slow.receive()
        return [stream.reset for stream in slow.streams.values() if stream.reset is not None]

    for session in (slow, other):  # together, they take all 219 places
        for _ in range(110):
            begin_to_read(session)
    assert set(await_(cut_off, "a slow reader makes room")) == {INTERNAL_ERROR}


def test_a_client_may_cancel_many_streams(leader, open_session):
    """After 1,000, libnghttp2 would send a GOAWAY that omits the write, although it passes the write on."""
    session = open_session(leader)
    for _ in range(1100):
        session.frames.reset_stream(session.begin("PUT", "/kv/cancelled", end=False), CANCEL)
    assert session.answer(session.begin("PUT", "/kv/kept")).status == 201 and session.last_id is None


def test_no_write_is_taken_after_an_answer_that_ends_the_connection(start_cluster, open_session, tmp_path):
    authority = Authority(tmp_path)
    cluster = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path)
    _, certificate, _, key, _, _ = authority.options("drone", unit="drone")
    session = open_session(cluster.await_leader(), authority=authority.path, certificate=(certificate, key))
    refused = session.begin("POST", "/register", end=False)
    session.frames.send_data(refused, b'{"address": "127.0.0.2:9"}', end_stream=True)
    session.begin("PUT", "/kv/late")
    session.until(lambda: session.last_id is not None)
    assert session.last_id == refused and session.answer(refused).status == 403
    cluster.put("later", b"")
    assert cluster.request("GET", "/kv/late").status == 404


def test_streams_leave_room_for_the_cluster(start_cluster, open_session):
    cluster = start_cluster(descriptors=512)
    leader = cluster.await_leader()
    for queen in cluster.queens:
        session = open_session(queen, window=0)  # it does not wait for the announced limit
        numbers = [session.begin("PUT", "/kv/half", end=False) for _ in range(400)]
        session.until(lambda session=session: any(stream.reset for stream in session.streams.values()))
        assert REFUSED_STREAM in {session.streams[number].reset for number in numbers}
    assert all(queen.is_up() for queen in cluster.queens)
    leader.pause()
    cluster.await_leader(other_than=leader)
    leader.resume()


def put_all(session, count, token):
    """As many at once as the queen announces. Returns the statuses."""
    session.until(lambda: session.frames.remote_settings.max_concurrent_streams < 2**32)
    numbers = []
    while len(numbers) < count:
        room = session.frames.remote_settings.max_concurrent_streams - session.frames.open_outbound_streams
        begun = [session.begin("PUT", f"/kv/burst/{len(numbers) + i}", end=False, token=token)
                 for i in range(min(room, count - len(numbers)))]
        for number in begun:
            session.frames.send_data(number, b"v", end_stream=True)
        numbers += begun
        session.answer(numbers[-1])
    return {session.answer(number).status for number in numbers}


@pytest.mark.parametrize("token", [TOKEN, None], ids=["token", "anonymous"])
@pytest.mark.parametrize("has_tls", [False, True], ids=["plain", "tls"])
def test_a_burst_succeeds_at_any_queen(start_cluster, open_session, tmp_path, has_tls, token):
    authority = Authority(tmp_path) if has_tls else None
    path = authority and authority.path
    options = [*Cluster.calm_timers(), "--request-timeout", "20s", *(authority.options() if authority else [])]
    cluster = start_cluster(queen_options=options, authority=path)
    leader = cluster.await_leader()
    term = leader.health()["term"]
    assert put_all(open_session(leader, authority=path), 2000, token) == {201}
    assert put_all(open_session(cluster.followers()[0], authority=path), 2000, token) == {200}
    assert leader.health()["term"] == term


def count_connections_to(node):
    port = int(node.address.rsplit(":", 1)[1])
    with open("/proc/net/tcp", encoding="ascii") as table:
        return len({row[1] for row in map(str.split, table) if row[2].endswith(f":{port:04X}") and row[3] == "01"})


def test_a_follower_begins_few_handshakes_at_a_time(start_cluster, open_session, tmp_path):
    """With all at once, it missed the heartbeats, and refused the rest of a burst for lack of a leader."""
    authority = Authority(tmp_path)
    options = ["--election-timeout", "6s-7s", "--request-timeout", "20s", *authority.options()]
    cluster = start_cluster(queen_options=options, authority=authority.path)
    leader = cluster.await_leader()
    session = open_session(cluster.followers()[0], authority=authority.path)
    before = count_connections_to(leader)
    leader.pause()
    numbers = [session.begin("PUT", f"/kv/{i}") for i in range(100)]
    await_(lambda: session.flush() or count_connections_to(leader) > before, "the follower connects")
    for _ in range(3):  # turns of its loop
        session.answer(session.begin("GET", "/healthz"))
    opened = count_connections_to(leader) - before
    leader.resume()
    assert opened < 20
    assert {session.answer(number).status for number in numbers} == {201}


def test_a_head_that_is_taken_is_within_the_announced_size(leader, open_session):
    """Go's client sends no larger one."""
    session = open_session(leader)
    fields = {f"x-{i:02}": "v" * 150 for i in range(50)}
    assert session.answer(session.begin("GET", "/healthz", fields, token=None)).status == 200
    fields |= {":method": "GET", ":scheme": "http", ":path": "/healthz", ":authority": leader.address}
    size = sum(len(name) + len(value) + 32 for name, value in fields.items())
    assert size <= session.frames.remote_settings.max_header_list_size


def test_a_client_with_all_its_streams_leaves_room_for_others(start_cluster, open_session):
    queen = start_cluster(queens=1, descriptors=1024).await_leader()
    session = open_session(queen)
    session.answer(session.begin("GET", "/healthz", token=None))
    assert session.frames.remote_settings.max_concurrent_streams == 288
    numbers = [session.begin("PUT", "/kv/held", end=False, token=None) for _ in range(287)]
    session.answer(session.begin("GET", "/healthz", token=None))
    numbers.append(session.begin("PUT", "/kv/held", end=False, token=None))
    session.flush()
    other = open_session(queen)
    assert put_all(other, 30, None) == {201}
    for number in numbers:
        session.send_body(number, b"v")
    assert {session.answer(number).status for number in numbers} == {200, 201}


def test_watchers_do_not_use_up_the_announced_streams(start_cluster, open_session):
    with open_files(13_000):
        session = open_session(start_cluster(queens=1).await_leader())
    watchers = []
    while len(watchers) < 1000:
        watchers += [session.begin("GET", "/watch?prefix=none", token=None) for _ in range(200)]
        session.until(lambda: all(session.streams[number].status for number in watchers))
    assert {session.streams[number].status for number in watchers} == {200}
    assert put_all(session, 1000, None) == {201}
    assert len(session.settings) > 1
    assert all(INITIAL_WINDOW_SIZE in each for each in session.settings), "only this wakes the waiting requests of Go's client"
    for number in watchers:
        session.frames.reset_stream(number, CANCEL)
    session.until(lambda: session.frames.remote_settings.max_concurrent_streams == 768)


def test_a_stopping_queen_names_the_writes_that_it_has_not_taken(start_cluster, open_session):
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    session = open_session(queen)
    session.answer(session.begin("PUT", "/kv/first"))
    unfinished = session.begin("PUT", "/kv/unfinished", end=False)
    session.answer(last := session.begin("GET", "/healthz"))
    queen.process.terminate()
    session.until(lambda: session.last_id is not None)
    assert session.last_id == last
    with contextlib.suppress(OSError):  # it waits for only a second
        session.begin("PUT", "/kv/late")
        session.send_body(unfinished, b"")
        assert session.answer(unfinished).status == 503
    session.close()
    assert queen.process.wait(PATIENCE_S) == 0
    queen.start()
    assert [cluster.request("GET", f"/kv/{key}").status for key in ("first", "unfinished", "late")] == [200, 404, 404]


def requests(stream, path):
    return frame(HEADERS, END_HEADERS | END_STREAM, stream, head("GET", path))


LARGE_FIELD = b"\x40\x01x\x7f\xa1\x1e" + b"v" * 4000  # is added to the table; \xbe repeats it
FLOODS = {
    "resets": lambda stream: requests(stream, "/kv/a") + frame(RESET, 0, stream, struct.pack(">I", CANCEL)),
    "pings": lambda stream: frame(PING, payload=b"12345678"),
    "settings": lambda stream: frame(SETTINGS, payload=struct.pack(">HI", 4, stream % 1000)),
    "priorities": lambda stream: frame(PRIORITY, 0, stream, struct.pack(">IB", stream + 2, 1)),
    "continued-headers": lambda stream: frame(HEADERS, 0, 1, head("GET", "/")) if stream == 1 else frame(CONTINUATION, 0, 1),
    "repeated-headers": lambda stream: frame(HEADERS, END_HEADERS | END_STREAM, stream,
                                             head("GET", "/") + (LARGE_FIELD if stream == 1 else b"\xbe" * 10)),
    "closed-windows": lambda stream: requests(stream, "/kv/a"),
}


def flood(address, make, is_over):
    """Reads only at the end. Connects again if the queen closes the connection, or stops reading."""
    host, port = address.split(":")
    data = PREFACE + frame(SETTINGS, payload=struct.pack(">HI", 4, 0)) + b"".join(map(make, range(1, 12_000, 2)))
    for count in itertools.count():
        if count >= 3 and is_over():
            return
        with contextlib.suppress(OSError), socket.create_connection((host, int(port)), timeout=1) as client:
            client.sendall(data)
            client.shutdown(socket.SHUT_WR)
            while client.recv(1 << 20):
                pass


def resident_mb(node):
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) // 1024


@pytest.mark.parametrize("kind", FLOODS)
def test_a_flood_causes_no_election(start_cluster, kind):
    cluster = start_cluster(token=None)
    leader, is_over = cluster.await_leader(), threading.Event()
    cluster.put("a", b"x" * 10_000)
    term, before_mb = leader.health()["term"], resident_mb(leader)
    threads = [threading.Thread(target=flood, args=(leader.address, FLOODS[kind], is_over.is_set)) for _ in range(2)]
    for thread in threads:
        thread.start()
    try:
        for number in range(10):
            await_(lambda number=number: leader.call("PUT", "/kv/b", b"%d" % number, token=None).status < 300, "a write succeeds")
    finally:
        is_over.set()
        for thread in threads:
            thread.join()
    assert leader.health()["term"] == term
    assert resident_mb(leader) - before_mb < 100 or "san" in leader.program
