"""The key-value store over HTTP: reads, writes, conditions, listings, and exact answers if an outcome is unknown."""

import base64
import contextlib
import subprocess
import threading
import urllib.parse

import pytest
from cluster import PATIENCE_S, TOKEN, Unknown, await_, decode_entry, kv_path

KEY_BYTES = 512
VALUE_BYTES = 1024 * 1024


def conditions(if_match=None, if_none_match=None):
    headers = {"If-Match": if_match, "If-None-Match": if_none_match}
    return {name: value for name, value in headers.items() if value is not None}


# ---- one key ----


def test_a_value_is_created_read_replaced_and_deleted(shared):
    created = shared.put("life/a", b"one")
    assert created.status == 201
    assert created.json() == {"key": "life/a", "index": int(created.etag.strip('"'))}

    read = shared.request("GET", "/kv/life/a")
    assert (read.status, read.body, read.etag) == (200, b"one", created.etag)
    assert read.headers["content-type"] == "application/octet-stream"

    replaced = shared.put("life/a", b"two")
    assert replaced.status == 200
    assert replaced.json()["index"] > created.json()["index"]
    assert shared.get("life/a") == b"two"

    deleted = shared.delete("life/a")
    assert deleted.status == 200 and deleted.json()["index"] > replaced.json()["index"]
    assert shared.request("GET", "/kv/life/a").problem == "not-found"
    again = shared.delete("life/a")
    assert (again.status, again.problem) == (404, "not-found")


@pytest.mark.parametrize(
    "value",
    [b"", b"\0", bytes(range(256)), b"\r\n\r\n", b"x" * VALUE_BYTES],
    ids=["empty", "nul", "all bytes", "line ends", "the largest"],
)
def test_values_with_any_bytes_are_returned_unchanged(shared, value):
    assert shared.put("value", value).status in (200, 201)
    assert shared.get("value") == value


@pytest.mark.parametrize(
    "key",
    ["a", "a/b/c", "/", "//", "a/", "with space", "grün/蜂/🐝", "?#%&+", "a%2Fb", "..", "../../x", "k" * KEY_BYTES],
)
def test_keys_with_unusual_characters(shared, key):
    assert shared.put(key, key.encode()).status == 201
    assert shared.get(key) == key.encode()
    assert key in [e["key"] for e in shared.list(prefix=key)["entries"]]
    assert shared.delete(key).status == 200


def test_a_key_may_hold_any_byte_but_nul(shared):
    every_byte = bytes(range(1, 256))
    path = "/kv/bytes/" + "".join(f"%{byte:02X}" for byte in every_byte)
    assert shared.request("PUT", path, b"x").status == 201
    assert shared.request("GET", path.replace("%C", "%c")).body == b"x"
    assert [decode_entry(e)[0] for e in shared.entries("bytes/")] == [b"bytes/" + every_byte]
    for method in ("PUT", "GET", "DELETE"):
        answer = shared.request(method, "/kv/bytes/a%00b", b"x" if method == "PUT" else None)
        assert (answer.status, answer.problem) == (400, "bad-request")


def test_a_part_of_a_value_is_refused(shared):
    """As from 'curl -C 6 -T FILE'. It would replace the whole value."""
    shared.put("whole", b"0123456789")
    assert shared.request("PUT", "/kv/whole", b"6789", headers={"Content-Range": "bytes 6-9/10"}).status == 400
    assert shared.request("PUT", "/kv/whole", b"ab", headers={"Content-Range": "bytes 0-1/2"}).status == 200


def test_a_head_request_returns_the_size_without_the_value(shared):
    shared.put("head", b"12345")
    answer = shared.request("HEAD", "/kv/head")
    assert (answer.status, answer.body, answer.headers["content-length"]) == (200, b"", "5")


# ---- conditions ----


def test_if_match_writes_only_if_the_value_is_unchanged(shared):
    first = shared.put("cas", b"1")
    second = shared.put("cas", b"2", conditions(if_match=first.etag))
    assert second.status == 200
    stale = shared.put("cas", b"3", conditions(if_match=first.etag))
    assert (stale.status, stale.problem, stale.etag) == (412, "conflict", second.etag)
    assert stale.json()["detail"].endswith(f"index {second.json()['index']}")
    assert shared.get("cas") == b"2"
    assert shared.delete("cas", conditions(if_match=first.etag)).status == 412
    assert shared.delete("cas", conditions(if_match=second.etag)).status == 200
    gone = shared.put("cas", b"4", conditions(if_match=second.etag))
    assert (gone.status, gone.etag) == (412, None)


def test_if_match_star_writes_only_where_the_key_exists(shared):
    assert shared.put("star", b"1", conditions(if_match="*")).status == 412
    assert shared.get("star") is None
    shared.put("star", b"1")
    assert shared.put("star", b"2", conditions(if_match="*")).status == 200


def test_if_none_match_writes_only_where_the_key_does_not_exist(shared):
    created = shared.put("new", b"1", conditions(if_none_match="*"))
    assert created.status == 201
    refused = shared.put("new", b"2", conditions(if_none_match="*"))
    assert (refused.status, refused.etag) == (412, created.etag)
    assert shared.get("new") == b"1"
    shared.delete("new")
    assert shared.put("new", b"3", conditions(if_none_match="*")).status == 201


@pytest.mark.parametrize(
    "headers",
    [
        conditions(if_match="never"),
        conditions(if_match='"12'),
        conditions(if_match='W/"12"'),
        conditions(if_match=""),
        conditions(if_match="-1"),
        conditions(if_match="99999999999999999999999"),
        conditions(if_none_match='"12"'),
        conditions(if_match='"1"', if_none_match="*"),
    ],
    ids=str,
)
def test_invalid_conditions_are_refused(shared, headers):
    answer = shared.put("senseless", b"1", headers)
    assert (answer.status, answer.problem) == (400, "bad-request")
    assert shared.get("senseless") is None


def test_increments_by_compare_and_set_through_all_queens_are_never_lost(shared):
    shared.put("counter", b"0")
    workers, increments = 4, 25
    failures = []

    def increment(queen):
        for _ in range(increments):
            while True:
                read = shared.request("GET", "/kv/counter", via=queen)
                value = str(int(read.body) + 1).encode()
                try:
                    written = shared.put("counter", value, conditions(if_match=read.etag), via=queen)
                except Unknown as error:
                    failures.append(error)
                    return
                if written.status == 200:
                    break
                assert written.status == 412

    threads = [threading.Thread(target=increment, args=(shared.queens[i % 3],)) for i in range(workers)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not failures
    assert shared.get("counter") == str(workers * increments).encode()


# ---- listings ----


@pytest.fixture(scope="module")
def listed(shared):
    for number in range(25):
        shared.put(f"list/{number:02}", str(number).encode())
    shared.put("lisu", b"behind")
    shared.put("lis", b"before")
    return shared


def test_a_prefix_lists_its_keys_in_order(listed):
    page = listed.list(prefix="list/")
    assert [e["key"] for e in page["entries"]] == [f"list/{n:02}" for n in range(25)]
    assert [e["value"] for e in page["entries"]] == [str(n) for n in range(25)]
    assert all(e["changes"] == 1 and e["index"] > 0 for e in page["entries"])
    assert page["next"] is None


def test_pages_add_up_to_the_whole_list(listed):
    keys, after = [], ""
    while after is not None:
        page = listed.list(prefix="list/", limit=7, after=after)
        assert len(page["entries"]) <= 7
        keys += [e["key"] for e in page["entries"]]
        after = page["next"]
    assert keys == [f"list/{n:02}" for n in range(25)]


def test_a_listing_continues_after_a_key_that_was_deleted(listed):
    listed.put("gap/1", b"")
    listed.put("gap/2", b"")
    listed.put("gap/3", b"")
    after = listed.list(prefix="gap/", limit=2)["next"]
    listed.delete(after)
    assert [e["key"] for e in listed.list(prefix="gap/", after=after)["entries"]] == ["gap/3"]


def test_a_version_counts_the_writes_of_a_key(listed):
    for _ in range(3):
        listed.put("version", b"x")
    assert listed.list(prefix="version")["entries"][0]["changes"] == 3


def test_keys_and_values_that_are_no_text_are_listed_in_base64(listed):
    listed.request("PUT", "/kv/binary/%fe", b"\xff\x00")
    (entry,) = listed.list(prefix="binary/")["entries"]
    assert decode_entry(entry) == (b"binary/\xfe", b"\xff\x00")
    assert (entry["key_encoding"], base64.b64decode(entry["key"])) == ("base64", b"binary/\xfe")


def test_next_leads_through_all_pages_with_any_bytes_in_keys(listed):
    tails = [b"base64:YQ==", b"base64:no", b"\x01", b"\x01\x01", b"\x01a", b" ", b"%", b"&", b"+", b"a", b"a\x01", b"\xfe", b"\xff", b"\xff\x01"]
    keys = [b"odd/" + tail for tail in tails]
    for key in keys:
        listed.request("PUT", "/kv/" + urllib.parse.quote(key, safe="/"), b"")
    for limit in (1, 2, 5):
        found, after = [], ""
        while after is not None and len(found) <= len(keys):
            query = urllib.parse.urlencode({"prefix": "odd/", "limit": limit, "after": after})
            page = listed.request("GET", f"/kv?{query}").json()
            found += [decode_entry(e)[0] for e in page["entries"]]
            after = page["next"]
        assert found == sorted(keys)
    answer = listed.request("GET", "/kv?after=base64:!")
    assert (answer.status, answer.problem) == (400, "bad-request")


def test_a_listing_continues_after_a_key_with_any_bytes(listed):
    listed.request("PUT", "/kv/raw/%fe", b"")
    listed.request("PUT", "/kv/raw/%ff", b"")
    page = listed.request("GET", "/kv?prefix=raw/&after=raw/%fe").json()
    assert [decode_entry(e)[0] for e in page["entries"]] == [b"raw/\xff"]


@pytest.mark.parametrize("query", ["limit=0", "limit=-1", "limit=1001", "limit=ten", "limit=", "consistency=maybe"])
def test_invalid_queries_are_refused(listed, query):
    answer = listed.request("GET", f"/kv?{query}")
    assert (answer.status, answer.problem) == (400, "bad-request")


@pytest.mark.parametrize("path", ["/kv?values", "/tasks?unfinished", "/watch?list"])
def test_a_flag_with_an_unknown_word_is_refused(listed, path):
    answer = listed.request("GET", f"{path}=maybe")
    assert (answer.status, answer.problem) == (400, "bad-request")


def test_flags_can_be_words(listed):
    """As Python's libraries write them."""
    assert "value" not in listed.request("GET", "/kv?values=False").json()["entries"][0]
    assert "value" in listed.request("GET", "/kv?values=True").json()["entries"][0]
    assert "value" not in listed.request("GET", "/kv?values=no").json()["entries"][0]
    assert "value" in listed.request("GET", "/kv?values=yes").json()["entries"][0]


def test_the_name_of_a_flag_alone_means_yes(listed):
    assert "value" in listed.request("GET", "/kv?values").json()["entries"][0]


def test_a_full_store_refuses_writes_and_accepts_deletes(start_cluster):
    cluster = start_cluster(queens=1, queen_options=["--max-store-bytes", "5000"])
    assert cluster.put("a", b"x" * 4000).status == 201
    answer = cluster.request("PUT", "/kv/b", b"x" * 1000)
    assert (answer.status, answer.problem) == (429, "full")
    assert "4001 bytes, and 5000" in answer.json()["detail"]
    assert "quota" in [warning["type"] for warning in cluster.request("GET", "/healthz").json()["warnings"]]
    assert cluster.delete("a").status == 200
    assert "quota" not in [warning["type"] for warning in cluster.request("GET", "/healthz").json()["warnings"]]
    assert cluster.put("b", b"x" * 1000).status == 201


def test_a_full_store_answers_a_repeated_write_as_before(start_cluster):
    cluster = start_cluster(queens=1, queen_options=["--max-store-bytes", "5000"])
    write = "PUT", "/kv/a", b"x" * 4000, {"Idempotency-Key": "first"}
    assert cluster.request(*write).status == 201
    assert cluster.delete("a").status == 200 and cluster.put("b", b"x" * 4000).status == 201
    assert cluster.request(*write).status == 201 and cluster.get("a") is None


# ---- who answers ----


def test_followers_redirect_clients_that_want_it(shared):
    leader = shared.await_leader()
    for follower in shared.followers():
        for method, path in [
            ("PUT", "/kv/some%20key?x=1&forward=0"),
            ("GET", "/kv/some%20key?forward=0"),
            ("DELETE", "/kv/a/b%2Fc?forward=0"),
            ("GET", "/kv?prefix=a%26b&limit=3&forward=0"),
            ("GET", "/tasks?limit=1&forward=0"),
            ("GET", "/drones?forward=0"),
        ]:
            answer = follower.call(method, path, b"v" if method == "PUT" else None)
            assert answer.status == 307, answer
            assert answer.headers["location"] == f"http://{leader.address}{path}"


def test_curl_finds_the_leader_by_itself(shared):
    def curl(*arguments):
        command = ["curl", "-sS", "-L", "--max-time", str(PATIENCE_S), "-H", f"Authorization: Bearer {TOKEN}"]
        return subprocess.run([*command, *arguments], stdout=subprocess.PIPE, check=True).stdout

    for number, queen in enumerate(shared.queens):
        url = f"http://{queen.address}/kv/curl/{number}"
        curl("-X", "PUT", "--data-binary", f"value {number}", url)
        assert curl(url) == f"value {number}".encode()


def test_stale_reads_are_answered_by_every_queen(shared):
    written = shared.put("stale", b"1")
    for queen in shared.queens:

        def has_arrived(queen=queen):
            answer = queen.call("GET", "/kv/stale?consistency=stale")
            return (answer.status, answer.body, answer.etag) == (200, b"1", written.etag)

        await_(has_arrived, f"{queen} has it")
        assert "stale" in [e["key"] for e in queen.call("GET", "/kv?prefix=stale&consistency=stale").json()["entries"]]


def age_of(answer):
    """The maximum age of the data of a stale read; None if the queen does not know it."""
    assert answer.status == 200, answer
    age = answer.headers["hive-data-age-ms"]
    return None if age == "unknown" else int(age)


def test_stale_reads_have_a_maximum_age(start_cluster):
    cluster = start_cluster(queens=3)
    cluster.put("a", b"1")
    leader, (one, other) = cluster.await_leader(), cluster.followers()
    paths = ["/kv/a?consistency=stale", "/kv?consistency=stale", "/tasks?consistency=stale", "/drones?consistency=stale"]
    for queen in cluster.queens:
        cluster.await_caught_up(queen)
        for path in paths:
            await_(lambda queen=queen, path=path: age_of(queen.call("GET", path)) is not None, f"{queen} knows how old {path} is")
            assert age_of(queen.call("GET", path)) < 10_000
    assert "hive-data-age-ms" not in cluster.request("GET", "/kv/a").headers
    leader.kill()
    other.kill()
    first = age_of(one.call("GET", paths[0]))
    await_(lambda: age_of(one.call("GET", paths[0])) > first + 300, "what the lonely one has gets older")
    one.restart()
    await_(one.is_up, "it is up again")
    assert one.call("GET", paths[1]).problem == "no-data", "no leader has confirmed its log since its start"


def test_without_a_majority_nothing_is_promised(start_cluster):
    cluster = start_cluster(queens=3)
    cluster.put("a", b"1")
    leader = cluster.await_leader()
    for queen in cluster.followers():
        cluster.await_caught_up(queen)
        queen.kill()
    await_(lambda: leader.health()["raft_state"] != "LEADER", "the lonely leader has stepped down")
    calls = ["PUT /kv/a", "GET /kv/a", "DELETE /kv/a", "GET /kv", "GET /tasks", "GET /drones"]
    for method, path in (call.split() for call in calls):
        answer = leader.call(method, path, b"2" if method == "PUT" else None)
        assert (answer.status, answer.problem) == (503, "no-leader"), answer
        assert int(answer.headers["retry-after"]) >= 1
    stale = leader.call("GET", "/kv/a?consistency=stale")
    assert (stale.status, stale.body) == (200, b"1")
    assert age_of(stale) is not None, "what it knew as the leader, it still knows"
    health = leader.health()
    assert (health["status"], health["leader"]) == ("NOT_READY", None)

    cluster.queens[0 if cluster.queens[0] is not leader else 1].start()
    assert cluster.get("a") == b"1"


def test_an_unconfirmed_write_is_unknown_and_later_applied_or_not(start_cluster):
    cluster = start_cluster(queens=3, queen_options=["--request-timeout", "1s"])
    outcome = None
    for attempt in range(10):  # the leader may step down before the write arrives; then there is nothing to see
        leader = cluster.await_leader()
        followers = cluster.followers()
        for queen in followers:
            queen.pause()
        outcome = leader.call("PUT", f"/kv/doubt/{attempt}", b"x")
        for queen in followers:
            queen.resume()
        if outcome.status == 504:
            break
        assert outcome.status in (307, 503), outcome
    assert (outcome.status, outcome.problem) == (504, "unknown-outcome")
    key = f"doubt/{attempt}"

    def write_another():
        with contextlib.suppress(Unknown):  # the timeout is short, and the followers may begin an election
            return cluster.put("after", b"")

    await_(write_another, "a later write is confirmed")  # from here on it is either applied or lost
    value = cluster.get(key)
    assert value in (None, b"x")
    for queen in cluster.queens:
        cluster.await_caught_up(queen)
        answer = queen.call("GET", kv_path(key) + "?consistency=stale")
        assert answer.status == (404 if value is None else 200)


def test_writes_to_a_drone_are_refused_with_a_hint(shared):
    for method in ("GET", "PUT", "DELETE"):
        answer = shared.drones[0].call(method, "/kv/a", b"1" if method == "PUT" else None)
        assert (answer.status, answer.problem) == (400, "wrong-mode")


@pytest.mark.parametrize("query", ["ttl=5", "ttl_s=0", "ttl_s=5s", "ttl_s=5&lease=1"])
def test_a_time_to_live_is_never_ignored(shared, query):
    assert shared.request("PUT", f"/kv/short?{query}", b"1").problem == "bad-request"
    assert shared.request("GET", "/kv/short").status == 404


@pytest.mark.parametrize("lease, status", [("abc", 400), ("", 400), ("999999", 404)])
def test_a_malformed_lease_is_not_taken_for_one_that_has_ended(shared, lease, status):
    assert shared.request("PUT", f"/kv/malformed-lease?lease={lease}", b"x").status == status
