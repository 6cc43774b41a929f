"""Followers let the leader answer what they cannot answer themselves, with the rights of the client and no others."""

import http.client
import json
import socket

import pytest
from cluster import SLOWNESS, TOKEN, call

PROGRAM = {"exec": {"argv": ["true"]}}


def same(cluster, method, path, body=None, **options):
    """Sends a request through a follower, and returns its answer, which must not be a redirect."""
    answer = cluster.followers()[0].call(method, path, body, **options)
    assert answer.status != 307, answer
    return answer


def test_clients_that_know_one_follower_can_do_everything(shared):
    created = same(shared, "PUT", "/kv/a%20b/c?x=1", b"one")
    assert created.status == 201 and created.json()["key"] == "a b/c"
    read = same(shared, "GET", "/kv/a%20b/c")
    assert (read.status, read.body, read.etag) == (200, b"one", created.etag)
    assert read.headers["content-type"] == "application/octet-stream"
    head = same(shared, "HEAD", "/kv/a%20b/c")
    assert (head.status, head.body, head.etag, head.headers["content-length"]) == (200, b"", created.etag, "3")
    assert same(shared, "GET", "/kv/none").problem == "not-found"
    assert [entry["key"] for entry in same(shared, "GET", "/kv?prefix=a%20b").json()["entries"]] == ["a b/c"]
    task = same(shared, "POST", "/submit_task", {"text": "hello"}).json()["id"]
    assert same(shared, "GET", f"/tasks/{task}").json()["text"] == "hello"
    assert same(shared, "DELETE", "/members/77").status == 404


def test_bytes_that_the_client_has_not_encoded_reach_the_leader(shared):
    shared.await_leader()
    host, port = shared.followers()[0].address.split(":")
    with socket.create_connection((host, int(port))) as connection:
        connection.sendall(f"PUT /kv/é HTTP/1.1\r\nHost: {host}\r\nAuthorization: Bearer {TOKEN}\r\n"
                           "Content-Length: 1\r\n\r\nx".encode())  # fmt: skip
        assert connection.recv(4096).startswith(b"HTTP/1.1 201")
    assert same(shared, "GET", "/kv/%C3%A9").body == b"x"


def test_followers_wait_longer_for_the_leader_in_slow_motion(start_cluster):
    cluster = start_cluster(queens=2, queen_options=["--enable-faults"])
    leader = cluster.await_leader()
    cluster.put("a", b"x")
    for queen, other in ((cluster.followers()[0], leader), (leader, cluster.followers()[0])):
        assert queen.call("PUT", "/faults", {"rules": [{"to": other.address, "delay_ms": 700}], "slow": 50}).status == 200
    assert same(cluster, "GET", "/kv/a").body == b"x"
    assert same(cluster, "HEAD", "/snapshot").status == 200


def test_conditions_and_idempotency_keys_are_forwarded(shared):
    first = same(shared, "PUT", "/kv/once", b"1", headers={"If-None-Match": "*", "Idempotency-Key": "forwarded"})
    again = same(shared, "PUT", "/kv/once", b"1", headers={"If-None-Match": "*", "Idempotency-Key": "forwarded"})
    assert first.status == again.status == 201 and first.etag == again.etag
    assert again.headers["idempotency-replayed"] == "true" and "idempotency-replayed" not in first.headers
    refused = same(shared, "PUT", "/kv/once", b"2", headers={"If-Match": '"1"'})
    assert (refused.problem, refused.etag) == ("conflict", first.etag)
    assert same(shared, "DELETE", "/kv/once", headers={"If-Match": first.etag}).status == 200


def test_large_and_streamed_bodies_arrive_whole(shared):
    value = bytes(range(256)) * 4096
    assert same(shared, "PUT", "/kv/large", value).status == 201
    assert same(shared, "GET", "/kv/large").body == value
    connection = http.client.HTTPConnection(shared.followers()[0].address)
    connection.request("PUT", "/kv/streamed", body=iter([b"a" * 1000, b"b"]), headers={"Authorization": f"Bearer {TOKEN}"})
    assert connection.getresponse().status == 201
    connection.close()
    assert shared.get("streamed") == b"a" * 1000 + b"b"


def test_nobody_gains_rights_by_being_forwarded(shared):
    """The leader shows the command line of a program to those alone who have the token."""
    leader, task = shared.await_leader(), same(shared, "POST", "/submit_task", PROGRAM).json()["id"]
    assert same(shared, "GET", f"/tasks/{task}").json()["exec"]["argv"] == ["true"]
    assert "exec" not in same(shared, "GET", f"/tasks/{task}", token=None).json()
    assert "exec" not in leader.call("GET", f"/tasks/{task}", token=None).json()
    assert same(shared, "POST", "/submit_task", PROGRAM, token=None).status == 401
    assert same(shared, "DELETE", "/members/77", token=None).status == 401
    assert same(shared, "GET", "/kv/a", token="f" * 32).status == 401
    assert same(shared, "PUT", "/kv/a", b"", headers={"Origin": "http://example.org"}).problem == "cross-site"


def test_a_request_is_forwarded_once_at_most(shared):
    """Whatever a client adds to the query: two queens that take each other for the leader would send it to and fro."""
    leader = shared.await_leader()
    for query in ("forward=0", "x=1&forward=0", "forward=0&forward=1", "forward=false"):
        answer = shared.followers()[0].call("GET", f"/kv/a?{query}")
        assert (answer.status, answer.problem) == (307, "not-leader")
        assert answer.headers["location"] == f"http://{leader.address}/kv/a?{query}"


def test_a_query_that_forwarding_would_make_too_long_is_refused(shared):
    path = "/kv/long?" + "&".join(64 * "a")
    assert shared.await_leader().call("PUT", path, b"").status == 201
    assert same(shared, "PUT", path, b"").problem == same(shared, "GET", path).problem == "uri-too-long"


def test_a_client_can_ask_for_forwarding(shared):
    """The parameter is a number, and a generated client may always send it."""
    shared.await_leader()
    follower = shared.followers()[0]
    assert follower.call("PUT", "/kv/asked?forward=1", b"yes").status in (200, 201)
    assert follower.call("GET", "/kv/asked?x=1&forward=true").body == b"yes"
    assert follower.call("GET", "/snapshot?forward=1").status == 200
    assert follower.call("GET", "/kv/asked?forward=2").status == 400


def test_the_drones_can_be_left_out_like_other_flags_are_turned_off(shared):
    leader = shared.await_leader()
    assert "drones" in leader.call("GET", "/healthz?drones=true").json()
    assert "drones" not in leader.call("GET", "/healthz?drones=false").json()


def test_a_leader_that_does_not_answer_leaves_a_write_unknown(start_cluster):
    timers = ["--election-timeout", f"{8 * SLOWNESS}s", "--request-timeout", "1s"]
    cluster = start_cluster(queens=3, queen_options=timers)
    leader = cluster.await_leader()
    follower = cluster.followers()[0]
    leader.pause()
    write = call(follower.address, "PUT", "/kv/a", b"1")
    read = call(follower.address, "GET", "/kv/a")
    assert (write.status, write.problem) == (504, "unknown-outcome")
    assert (read.status, read.problem) == (503, "no-quorum") and "retry-after" in read.headers
    assert json.loads(call(follower.address, "GET", "/healthz").body)["leader"]
    leader.kill()  # it would wait an election timeout for a successor


def test_a_follower_can_stop_while_the_leader_does_not_answer(start_cluster):
    cluster = start_cluster(queens=3, queen_options=["--election-timeout", f"{8 * SLOWNESS}s", "--request-timeout", "10m"])
    leader, follower = cluster.await_leader(), cluster.followers()[0]
    leader.pause()
    connection = http.client.HTTPConnection(follower.address)
    connection.request("PUT", "/kv/a", body=b"1", headers={"Authorization": f"Bearer {TOKEN}"})
    for _ in range(3):  # after three more requests, it has read and forwarded the write
        follower.health()
    assert follower.terminate() == 0
    answer = connection.getresponse()
    assert answer.status == 504 and b"unknown-outcome" in answer.read()
    connection.close()
    leader.kill()  # it would wait an election timeout for a successor


@pytest.mark.parametrize("method, header", [("GET", "Idempotency-Key"), ("PUT", "Last-Event-ID"), ("PUT", "If-Match")])
def test_an_empty_header_is_forwarded(shared, method, header):
    shared.put("empty-header", b"1")
    leader = shared.await_leader()
    follower = next(queen for queen in shared.queens if queen is not leader)
    body = b"2" if method == "PUT" else None
    statuses = [queen.call(method, "/kv/empty-header", body, headers={header: ""}).status for queen in (leader, follower)]
    assert statuses[0] == statuses[1]
