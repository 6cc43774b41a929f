"""Transactions: POST /txn and `hive txn`."""

import json
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from cluster import TOKEN, Unknown, await_, hive
from watcher import Watch

SMILE = "/wD+"  # no text


def txn(cluster, success=(), compare=(), failure=(), **options):
    return cluster.request(
        "POST", "/txn", {"compare": list(compare), "success": list(success), "failure": list(failure)}, **options
    )


def put(key, value, **more):
    return {"op": "put", "key": key, "value": value, **more}


def get(key):
    return {"op": "get", "key": key}


# ---- the API ----


def test_a_transaction_with_the_fingerprint_of_another_one_is_refused(start_cluster):
    """The queen read the result of the first as that of the second, and crashed. The value was computed so that
    both have the same fingerprint."""
    cluster = start_cluster(queens=1)
    for _ in range(9):
        cluster.put("b", b"1")
    options = {"headers": {"Idempotency-Key": "k"}}
    assert txn(cluster, [put("a", "1"), put("b", "1")], **options).status == 200
    collision = put("c", "Wlqgq02TPES1lFpaWlpaWg==", value_encoding="base64")
    assert txn(cluster, [get("a")], failure=[collision], **options).status == 422


def test_operations_are_done_together_at_any_queen(shared):
    for queen in shared.queens:
        shared.put("txn/a", b"1")
        old = shared.put("txn/b", b"1").json()["index"]
        answer = txn(shared, [put("txn/a", "2"), get("txn/b"), {"op": "delete", "key": "txn/b"}, get("txn/none")],
                     compare=[{"key": "txn/b", "index": old}, {"key": "txn/a", "value": "1"}], via=queen)  # fmt: skip
        index = answer.json()["index"]
        assert answer.json() == {
            "succeeded": True,
            "index": index,
            "unmet": None,
            "results": [
                {"key": "txn/a", "created": False},
                {"key": "txn/b", "value": "1", "index": old},
                {"key": "txn/b", "deleted": True},
                {"key": "txn/none", "value": None, "index": None},
            ],
        }
        assert [(e["key"], e["value"], e["index"]) for e in shared.entries("txn/")] == [("txn/a", "2", index)]


def test_spaces_at_the_end_of_a_header_are_ignored(shared):
    for queen in shared.queens:
        assert queen.call("PUT", f"/kv/spaces/{queen.name}", b"1", headers={"If-None-Match": "* \t"}).status == 201
        assert queen.call("HEAD", "/snapshot", token=f"{TOKEN} ").status == 200


def test_the_log_says_what_it_is(shared):
    index = txn(shared, [put("log/a", "1")]).json()["index"]
    entries = {entry["index"]: entry["text"] for entry in shared.await_leader().call("GET", "/log").json()["entries"]}
    assert entries[index] == "transaction"
    lease = shared.request("POST", "/leases", {"ttl_s": 600}).json()["lease"]
    assert shared.request("DELETE", f"/leases/{lease}").status == 200
    texts = [entry["text"] for entry in shared.await_leader().call("GET", "/log").json()["entries"]]
    assert "new lease" in texts and f"end lease {lease}" in texts


def test_a_comparison_that_does_not_hold_is_reported_with_the_index(shared):
    index = shared.put("unmet/a", b"1").json()["index"]
    answer = txn(shared, [put("unmet/a", "2")], [{"key": "unmet/a", "exists": False}], [put("unmet/b", "3")]).json()
    assert (answer["succeeded"], answer["unmet"]) == (False, {"key": "unmet/a", "index": index})
    assert answer["results"] == [{"key": "unmet/b", "created": True}]
    assert (shared.get("unmet/a"), shared.get("unmet/b")) == (b"1", b"3")
    absent = txn(shared, compare=[{"key": "unmet/none", "exists": True}]).json()
    assert absent["unmet"] == {"key": "unmet/none", "index": None}


def test_a_repeated_transaction_gets_the_first_answer(shared):
    shared.put("repeated", b"1")
    for i in range(3):
        answer = txn(shared, [get("repeated"), put("repeated", "2")], headers={"Idempotency-Key": "txn-1"})
        assert answer.json()["results"][0]["value"] == "1"
        assert (answer.headers.get("idempotency-replayed") == "true") == (i > 0)
    assert txn(shared, [put("repeated", "3")], headers={"Idempotency-Key": "txn-1"}).problem == "key-reused"


def test_a_transaction_that_reads_too_much_is_not_told_to_try_again(shared):
    shared.put("much", b"x" * 600_000)
    answer = txn(shared, [get("much"), get("much")], headers={"Idempotency-Key": "txn-much"})
    assert answer.status == 429 and "retry-after" not in answer.headers and "again" not in answer.json()["detail"]


def test_a_repeated_entry_that_reads_has_the_index_of_its_value(shared):
    for value in ("1", "2"):
        written = shared.request("POST", "/entries", f"PUT entry {value}".encode()).json()
        read = shared.request("POST", "/entries", b"GET entry", {"Idempotency-Key": "entry-1"}).json()
        assert read["result"] == value and read["index"] > written["index"]


def test_a_repeated_transaction_that_only_reads_reads_again(shared):
    for value in ("1", "2"):
        shared.put("read-again", value.encode())
        answer = txn(shared, [get("read-again")], headers={"Idempotency-Key": "txn-2"})
        assert answer.json()["results"][0]["value"] == value


def test_keys_and_values_can_be_any_bytes(shared):
    binary = {"key": SMILE, "key_encoding": "base64"}
    value = {"value": SMILE, "value_encoding": "base64"}
    assert txn(shared, [{"op": "put", **binary, **value}], [{**binary, "exists": False}]).problem == "bad-request"  # a NUL
    binary["key"] = "/w=="
    assert txn(shared, [{"op": "put", **binary, **value}], [{**binary, "exists": False}]).json()["succeeded"]
    answer = txn(shared, [{"op": "get", **binary}], [{**binary, **value}]).json()
    assert answer["results"] == [{**binary, **value, "index": answer["index"] - 1}]
    shared.request("DELETE", "/kv/%FF")


def test_null_is_like_a_missing_field(shared):
    assert txn(shared, [put("unleased", "1", ttl_s=None, lease=None)]).status == 200
    assert not shared.entries("unleased")[0].get("lease")


def test_keys_share_a_lease(shared):
    answer = txn(shared, [put("leased/a", "1", ttl_s=100), put("leased/b", "2", ttl_s=100)]).json()
    assert {entry["lease"] for entry in shared.entries("leased/")} == {answer["index"]}
    assert txn(shared, [put("leased/c", "3", lease=answer["index"])]).status == 200
    shared.request("DELETE", f"/leases/{answer['index']}")
    refused = txn(shared, [put("leased/other", "1"), put("leased/d", "4", lease=answer["index"])])
    assert (refused.status, refused.problem) == (404, "not-found")
    assert "leased/other" not in [entry["key"] for entry in shared.entries("leased/")]


def test_no_key_is_left_when_the_end_of_its_lease_is_answered(shared):
    for attempt in range(10):
        lease = txn(shared, [put(f"ended/{number}", "1", ttl_s=100) for number in range(20)]).json()["index"]
        assert shared.request("DELETE", f"/leases/{lease}").json() == {"lease": lease}
        assert shared.entries("ended/") == []


@pytest.mark.parametrize("document, advice", [
    ({"then": []}, "unknown field"),
    ({"success": [put("a", "1"), {"op": "delete", "key": "a"}]}, "must not change the same key twice"),
    ({"success": [{"op": "increment", "key": "a"}]}, 'success[0]: "op" must be'),
    ({"success": [put("a", "1"), put("", "1")]}, 'success[1]: "key" must have'),
    ({"success": [{"op": "put", "key": "a"}]}, '"value" is missing'),
    ({"success": [{**get("a"), "value": "1"}]}, "unknown field"),
    ({"success": [put("a", "1", ttl_s=1), put("b", "1", ttl_s=2)]}, "share a lease"),
    ({"success": [put("a", "1", ttl_s=1, lease=2)]}, "not both"),
    ({"success": [get("a")] * 129}, "more than 128"),
    ({"compare": [{"key": "a"}]}, "one of"),
    ({"compare": [{"key": "a", "index": 1, "exists": True}]}, "one of"),
    ({"compare": [{"key": "a", "index": -1}]}, "whole number"),
    ({"compare": ["a"]}, "must be an object"),
    ({"success": [{**get("a"), "key_encoding": "hex"}]}, '"key_encoding" must be "base64"'),
    ({"success": [{**get("?"), "key_encoding": "base64"}]}, '"key" is not base64'),
])  # fmt: skip
def test_mistakes_are_named(shared, document, advice):
    answer = shared.request("POST", "/txn", document)
    assert (answer.status, answer.problem) == (400, "bad-request")
    assert advice in answer.json()["detail"]


def test_watchers_cannot_resume_within_a_transaction(shared):
    with Watch(shared.queens[0], prefix="together/") as watch:
        watch.next("start")
        index = txn(shared, [put("together/a", "1"), put("apart", "2"), put("together/b", "3")]).json()["index"]
        first, second = watch.next("put"), watch.next("put")
    assert (first.key, first.index, second.key, second.index) == (b"together/a", index, b"together/b", index)
    assert first.id != str(index) and second.id == str(index)


def test_transfers_keep_the_sum_while_leaders_fail(start_cluster):
    """Each transfer reads two accounts and writes both if they have not changed; it is repeated if the answer was lost."""
    cluster = start_cluster(queens=3)
    txn(cluster, [put(f"account/{i}", "100") for i in range(3)])
    is_over, done, wrong = threading.Event(), [0, 0, 0], []

    def transfer(number):
        while not is_over.is_set():
            source, target = f"account/{number}", f"account/{(number + 1) % 3}"
            try:
                accounts = txn(cluster, [get(f"account/{i}") for i in range(3)]).json()["results"]
                balances = {account["key"]: account for account in accounts}
                if sum(int(account["value"]) for account in accounts) != 300:
                    wrong.append(accounts)
                compare = [{"key": key, "index": balances[key]["index"]} for key in (source, target)]
                success = [put(source, str(int(balances[source]["value"]) - 1)),
                           put(target, str(int(balances[target]["value"]) + 1))]  # fmt: skip
                done[number] += txn(cluster, success, compare).json()["succeeded"]
            except Unknown:
                pass

    threads = [threading.Thread(target=transfer, args=(number,), daemon=True) for number in range(3)]
    for thread in threads:
        thread.start()
    for _ in range(2):
        leader, before = cluster.await_leader(), sum(done)
        leader.kill()
        leader.start()
        cluster.await_leader()
        await_(lambda before=before: sum(done) >= before + 20 or wrong, "the transfers go on")
    is_over.set()
    for thread in threads:
        thread.join()
    assert not wrong


# ---- the command ----


@pytest.fixture
def run(shared):
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    environment = {**clean, "HIVE_TOKEN": TOKEN, "HIVE_CONNECT": shared.queens[0].address}

    def run(*arguments, status=0, stdin=b""):
        result = hive("txn", *arguments, environment=environment, stdin=stdin)
        assert result.returncode == status, result.stderr
        return result.stdout.decode(), result.stderr.decode()

    return run


def test_words_describe_a_transaction(shared, run):
    output, _ = run("put", "words/a", "-1", "put", "words/then", "x\ny", "get", "words/a")
    index = shared.entries("words/")[0]["index"]
    assert output == f"created at index {index}\n" * 2 + "\n"
    output, _ = run("if", "words/a", "value", "-1", "if", "words/a", "index", str(index), "if", "words/b", "absent", "then",
                    "del", "words/a", "del", "words/b", "get", "words/then", "put", "words/c", "-", stdin=b"\xff")  # fmt: skip
    assert output == f"deleted at index {index + 1}\nno such key\nx\ny\ncreated at index {index + 1}\n"
    assert shared.get("words/c") == b"\xff"
    run("if", "words/c", "value", "-", "put", "words/d", "1", stdin=b"\xff")
    _, errors = run("put", "words/d", "-", "put", "words/e", "-", stdin=b"2", status=2)  # the second one would be empty
    assert "only one value" in errors and shared.get("words/d") == b"1"


def test_a_condition_that_does_not_hold_has_the_status_of_compare_and_set(shared, run):
    index = shared.put("status/a", b"1").json()["index"]
    output, errors = run("if", "status/a", "absent", "put", "status/a", "2", "else", "get", "status/a", status=6)
    assert (output, errors) == ("1\n", f"hive: the condition was not met: status/a was last changed at index {index}\n")
    output, _ = run("--json", "if", "status/none", "exists", status=6)
    assert json.loads(output)["unmet"] == {"key": "status/none", "index": None}
    assert run("--quiet", "if", "status/a", "exists", "get", "status/a") == ("", "")


def test_all_keys_that_the_command_writes_go_with_a_lease(shared, run):
    run("--ttl", "100s", "put", "ttl/a", "1", "put", "ttl/b", "2")
    leases = {entry["lease"] for entry in shared.entries("ttl/")}
    assert len(leases) == 1
    run("--lease", str(*leases), "put", "ttl/c", "3")
    assert {entry.get("lease") for entry in shared.entries("ttl/")} == leases
    run("--lease", "1", "--ttl", "1s", "put", "ttl/d", "4", status=2)


def test_a_transaction_comes_from_a_file(shared, run, tmp_path):
    document = json.dumps({"success": [put("file/a", "1")]}).encode()
    (tmp_path / "txn.json").write_bytes(document)
    assert run("--file", str(tmp_path / "txn.json"))[0].startswith("created at")
    assert run("--file", "-", stdin=document)[0].startswith("updated at")
    run("--file", "-", status=2, stdin=b"{")
    refused = hive("txn", "--ttl", "1", "--file", str(tmp_path / "txn.json"), "--connect", shared.queens[0].address)
    assert refused.returncode == 2 and b'"ttl_s"' in refused.stderr
    run("--file", str(tmp_path / "none"), status=2)


@pytest.mark.parametrize("words", [
    [], ["put"], ["put", "a"], ["increment", "a"], ["if", "a"], ["if", "a", "is"], ["if", "a", "index", "x"], ["put", "a", "1", "if"],
    ["put", "a", "1", "else", "get", "a", "else", "get", "a"], ["put", "a", "1", "--json"], ["--file", "-", "get", "a"],
])  # fmt: skip
def test_wrong_words_are_a_usage_error(run, words):
    run(*words, status=2)


# ---- hive watch ----


class InterruptedQueen(BaseHTTPRequestHandler):
    """Its first answer to a watcher ends within a transaction."""

    resumed = []

    def do_GET(self):
        address = "%s:%d" % self.server.server_address
        health = {"status": "READY", "mode": "QUEEN", "pid": 1, "address": address, "raft_state": "LEADER", "term": 1,
                  "standing": "voter", "leader": address}  # fmt: skip
        events = ['event: put\ndata: {"key":"a","value":"1","index":11,"created":true}\n\n',
                  'event: put\nid: 11\ndata: {"key":"b","value":"2","index":11,"created":true}\n\n']  # fmt: skip
        is_watch = self.path.startswith("/watch")
        text = json.dumps(health)
        if is_watch:
            last_id = self.headers.get("Last-Event-ID")
            self.resumed.append(last_id)
            text = "".join(events) if last_id else 'event: start\nid: 10\ndata: {"index":10}\n\n' + events[0]
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream" if is_watch else "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *arguments):
        pass


@pytest.mark.parametrize("count", ["1", "2"])
def test_watch_prints_a_transaction_once_and_as_a_whole(count):
    """Otherwise a script that continues after the index of the last line would lose the rest."""
    InterruptedQueen.resumed.clear()
    server = ThreadingHTTPServer(("127.0.0.1", 0), InterruptedQueen)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    address = "%s:%d" % server.server_address
    result = hive("watch", "-n", count, environment={**clean, "HIVE_CONNECT": address})
    server.shutdown()
    assert (result.returncode, result.stdout) == (0, b"11\tput\ta\t1\n11\tput\tb\t2\n"), result.stderr
    assert InterruptedQueen.resumed == [None, "10"]


def test_without_the_token_no_body_has_more_values_than_a_transaction_needs(start_cluster):
    cluster = start_cluster(queens=1)
    lease = cluster.request("POST", "/leases", {"ttl_s": 600}).json()["lease"]  # a new leader is not ready at once
    leader = cluster.await_leader()
    puts = [{"op": "put", "key": str(number), "value": "", "lease": lease} for number in range(128)]
    compare = [{"key": str(number), "index": 0} for number in range(128)]
    assert leader.call("POST", "/txn", {"compare": compare, "success": puts, "failure": puts}, token=None).status == 200
    for path in ("/txn", "/leases", "/submit_task"):
        assert "too many values" in leader.call("POST", path, {"a": [0] * 5000}, token=None).json()["detail"]
        assert "too many values" not in leader.call("POST", path, {"a": [0] * 5000}).json()["detail"]
