"""Entries for the users' own state machines: `hive append`, and the programs of --state-machine."""

import base64
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time

import pytest
from cluster import HIVE, SLOWNESS, Cluster, Unknown, await_, has_settled

EXAMPLES = os.path.join(os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))), "share", "examples")
COUNTER = f"{sys.executable} {EXAMPLES}/counter.py"


def append(cluster, entry, key=None, **options):
    headers = {"Idempotency-Key": key} if key else {}
    return cluster.request("POST", "/entries", entry, headers, **options)


def hive(cluster, *arguments):
    addresses = ",".join(queen.address for queen in cluster.queens)
    return subprocess.run([HIVE, *arguments[:1], "--connect", addresses, *arguments[1:]], env=cluster.environment,
                          capture_output=True, text=True, check=False)  # fmt: skip


def program_of(queen):
    """The pid of its state machine program."""
    children = pathlib.Path(f"/proc/{queen.process.pid}/task/{queen.process.pid}/children")
    return int(await_(lambda: children.read_text().split(), f"{queen} has started its program")[0])


# ---- without a program ----


def test_an_entry_is_a_statement_for_the_key_value_store(shared):
    assert hive(shared, "append", "PUT", "pizzatoppings", "pepperoni", "cheddar").stdout == (
        'Success! Set "pizzatoppings" to: pepperoni cheddar\n'
    )
    assert shared.get("pizzatoppings") == b"pepperoni cheddar"
    assert hive(shared, "append", "GET", "pizzatoppings").stdout == "pepperoni cheddar\n"
    assert hive(shared, "append", "DELETE", "pizzatoppings").returncode == 0
    again = hive(shared, "append", "DELETE", "pizzatoppings")
    assert again.returncode == 1 and "No such key" in again.stderr
    for option in ([], ["--json"]):
        refused = hive(shared, "append", *option, "hello")
        assert refused.returncode == 1 and "PUT KEY VALUE" in refused.stderr


def test_entries_are_listed_in_pages(shared):
    texts = [b"one", "two \N{HONEYBEE}".encode(), b"\xff\x00", b""]
    answers = [append(shared, text).json() for text in texts]
    assert all("error" in answer and answer["term"] > 0 for answer in answers)
    found, start = [], answers[0]["index"]
    while start:
        page = shared.request("GET", f"/entries?from={start}&to={answers[-1]['index']}&limit=2").json()
        found += page["entries"]
        start = page["next"]
    assert [entry["index"] for entry in found] == [answer["index"] for answer in answers]
    decoded = [base64.b64decode(e["entry"]) if "entry_encoding" in e else e["entry"].encode() for e in found]
    assert decoded == texts
    assert shared.request("GET", "/entries?from=x").status == 400


def test_a_repeated_entry_is_applied_once(shared):
    answers = [append(shared, b"PUT once x", key="the same") for _ in range(2)]
    assert answers[0].json() == answers[1].json()
    assert answers[1].headers["idempotency-replayed"] == "true"


# ---- with a program ----


@pytest.fixture
def start_counters(start_cluster):
    def start(command=COUNTER, **options):
        return start_cluster(queen_options=["--state-machine", command, *Cluster.calm_timers()], **options)

    return start


def test_the_program_answers_and_continues_after_its_end(start_counters):
    cluster = start_counters()
    assert hive(cluster, "append", "add", "visits", "2").stdout == "2\n"
    assert hive(cluster, "append", "nonsense").returncode == 1
    leader = cluster.await_leader()
    assert leader.call("POST", "/entries", b"add visits 1", token=None).status == 401
    os.kill(program_of(leader), signal.SIGKILL)
    assert hive(cluster, "append", "add", "visits", "3").stdout == "5\n"
    answers = [append(cluster, b"add visits 1", key="retry").json() for _ in range(2)]
    assert answers[0]["result"] == answers[1]["result"] == 6


# Its state is the file "applied". It applies an entry only once the file "go" exists.
ON_DISK = """
import json, os, sys, time
applied = open("applied", "a+")
applied.seek(0)
print(json.dumps({"index": int(["0", *applied][-1])}), flush=True)
for line in sys.stdin:
    with open("begun", "a") as begun:
        print(os.getpid(), file=begun)
    for _ in range(6000):
        if not os.path.exists("go"):
            time.sleep(0.01)
    print(json.loads(line)["index"], file=applied, flush=True)
    applied.seek(0)
    print(json.dumps({"result": len(list(applied))}), flush=True)
"""


@pytest.mark.parametrize("victim", ["queen", "shell"])
def test_two_copies_of_the_program_never_share_its_state(start_cluster, tmp_path, victim):
    (tmp_path / "program.py").write_text(ON_DISK)
    options = ["--state-machine", f"{sys.executable} {tmp_path}/program.py; true", "--request-timeout", "500ms"]
    queen = start_cluster(queens=1, queen_options=options).await_leader()
    directory = pathlib.Path(queen.arguments[queen.arguments.index("--data-dir") + 1], "state-machine")

    def add():
        return queen.call("POST", "/entries", b"x", headers={"Idempotency-Key": "a"})

    def copies():
        return len((directory / "begun").read_text().split()) if (directory / "begun").exists() else 0

    await_(lambda: add().status == 504 and copies() == 1, "the program has begun")
    assert "repeat the request" in add().json()["detail"]
    if victim == "queen":
        queen.restart()
    else:
        os.kill(program_of(queen), signal.SIGKILL)
    await_(lambda: copies() == 2 or "still runs" in queen.log_text(), "the queen has tried to start it again")
    (directory / "go").touch()
    await_(lambda: queen.is_up() and queen.call("POST", "/entries", b"y").status == 200, "the program works")
    applied = (directory / "applied").read_text().split()
    assert len(applied) == len(set(applied))
    assert victim == "queen" or copies() == len(applied) + 1, "the first copy was killed"


def test_a_result_that_is_no_longer_known_is_not_worth_a_repetition(start_counters):
    cluster = start_counters(queens=1)
    assert append(cluster, b"add x 1", key="old").json()["result"] == 1
    for _ in range(1000):
        append(cluster, b"get x")
    answer = cluster.await_leader().call("POST", "/entries", b"add x 1", headers={"Idempotency-Key": "old"})
    assert answer.status == 504 and b"no longer known" in answer.body and b"repeat" not in answer.body


def test_a_program_can_answer_with_any_entry(start_counters, tmp_path):
    echo = tmp_path / "echo.py"
    echo.write_text(
        "import json, sys\n"
        "print('{\"index\": 0}', flush=True)\n"
        "for line in sys.stdin:\n"
        "    print(json.dumps({'result': json.loads(line).get('entry')}), flush=True)\n"
    )
    cluster = start_counters(f"{sys.executable} {echo}", queens=1)
    assert append(cluster, b'text "\\\n\x01').json()["result"] == 'text "\\\n\x01'
    for entry in (b"not UTF-8 \xff", b"a\0b"):
        assert append(cluster, entry).json()["result"] == base64.b64encode(entry).decode()


def test_a_result_that_cannot_be_read_fails_only_its_own_request(start_counters, tmp_path):
    echo = tmp_path / "echo.py"
    echo.write_text(
        "import json, sys\n"
        "print('{\"index\": 0}', flush=True)\n"
        "for line in sys.stdin:\n"
        "    entry = json.loads(line).get('entry', 'null')\n"
        "    print(json.dumps({'result': 'x' * 20000000 if entry == 'all' else json.loads(entry)}), flush=True)\n"
    )
    cluster = start_counters(f"{sys.executable} {echo}", queens=1)
    assert append(cluster, b"1").json()["result"] == 1
    for entry in (rb'"\ud83d"', rb'"\u0000"', b"NaN", b"all"):
        answer = cluster.await_leader().call("POST", "/entries", entry)
        assert answer.status == 504 and b"could not be read" in answer.body
        assert append(cluster, b"2").json()["result"] == 2


def test_the_example_refuses_a_sum_that_it_cannot_report(start_counters):
    assert "15 digits" in append(start_counters(queens=1), b"add x 9007199254740993").json()["error"]


def test_a_queen_whose_program_works_leads(start_cluster):
    options = ["--state-machine", f"test ! -e broken && exec {COUNTER}", "--request-timeout", "1s", *Cluster.calm_timers()]
    cluster = start_cluster(queens=3, queen_options=options)
    old = cluster.await_leader()

    def add(key):  # it can take longer than a request waits
        return await_(lambda: old.call("POST", "/entries", b"add x 1", headers={"Idempotency-Key": key}).json().get("result"), key)

    assert add("first") == 1
    directory = old.arguments[old.arguments.index("--data-dir") + 1]
    with open(os.path.join(directory, "state-machine", "broken"), "w", encoding="ascii"):
        os.kill(program_of(old), signal.SIGKILL)
    assert add("second") == 2
    assert cluster.await_leader() is not old


def test_entries_that_wait_for_a_broken_program_are_a_warning(start_cluster):
    options = ["--state-machine", f"test ! -e broken && exec {COUNTER}", *Cluster.calm_timers()]
    cluster = start_cluster(queens=3, queen_options=options)
    queen = cluster.followers()[0]
    directory = queen.arguments[queen.arguments.index("--data-dir") + 1]
    broken = os.path.join(directory, "state-machine", "broken")
    with open(broken, "w", encoding="ascii"):
        os.kill(program_of(queen), signal.SIGKILL)
    for _ in range(68):  # their result is an error
        append(cluster, b"x" * 1_000_000)
    [warning] = await_(lambda: [each for each in queen.health()["warnings"] if each["type"] == "state-machine"], "it warns")
    assert "64 MB" in warning["detail"]
    assert "state-machine: 64 MB" in hive(cluster, "status").stdout
    assert queen.call("POST", "/entries", b"get x").status == 200, "the leader's program works"
    assert hive(cluster, "members", "transfer", queen.address).returncode == 0
    await_(lambda: queen.call("POST", "/entries", b"get x").status == 200, "a queen whose program works leads again")
    assert cluster.await_leader() is not queen
    os.remove(broken)
    await_(lambda: not queen.health()["warnings"], "the program has caught up")


def test_entries_for_a_program_that_was_removed_do_not_stop_the_cluster(start_cluster):
    """Its entries stay, and others behind them. With 256 MB, other queens would take no more changes."""
    queen = start_cluster(queens=1, queen_options=["--state-machine", COUNTER]).await_leader()
    await_(lambda: queen.call("POST", "/entries", b"add x 1").status == 200, "it is applied")
    queen.terminate()
    option = queen.arguments.index("--state-machine")
    del queen.arguments[option : option + 2]
    queen.start()
    await_(lambda: queen.call("POST", "/entries", b"PUT key 1").status == 200, "it leads")
    answers = [queen.call("POST", "/entries", b"PUT key " + b"x" * 1_000_000) for _ in range(70)]
    assert (answers[60].status, answers[-1].status) == (200, 429)
    assert b"start the queens with --state-machine again" in answers[-1].body
    assert queen.call("PUT", "/kv/key", b"2").status == 200


def test_a_slow_program_delays_answers_and_no_elections(start_counters, tmp_path):
    slow = tmp_path / "slow"
    slow.write_text(f"#!/bin/sh\n{COUNTER} | while read -r line; do sleep 0.3; echo \"$line\"; done\n")
    slow.chmod(0o755)
    cluster = start_counters(str(slow))
    leader = cluster.await_leader()
    term = leader.health()["term"]
    start = time.monotonic()
    answers = [append(cluster, b"add x 1").json()["result"] for _ in range(4)]
    assert answers == [1, 2, 3, 4] and time.monotonic() - start >= 1.2
    assert cluster.put("key", b"value").status == 201
    assert leader.health()["term"] == term


def test_a_program_that_violates_the_protocol_is_reported(start_counters):
    cluster = start_counters("echo hello; cat", queens=1)
    leader = cluster.await_leader()
    with pytest.raises(Unknown, match="has not answered it in time"):
        append(cluster, b"x", timeout=20 * SLOWNESS)
    assert "does not follow the protocol" in leader.log_text()
    assert "the state machine program has not answered" in hive(cluster, "append", "x").stderr
    assert cluster.put("key", b"value").status == 201


def test_a_program_that_never_sends_its_first_line_is_reported(start_cluster):
    cluster = start_cluster(queens=1, queen_options=["--state-machine", "cat", "--request-timeout", "100ms"])
    leader = cluster.await_leader()
    await_(lambda: "has not sent its first line" in leader.log_text(), "it is in the log")


def test_a_program_with_the_state_of_another_cluster_is_reported(start_cluster):
    command = "echo '{\"index\": 1000}'; exec sleep 600"
    cluster = start_cluster(queens=1, queen_options=["--state-machine", command, "--request-timeout", "100ms"], wait=False)
    await_(lambda: "its state is that of another cluster" in cluster.queens[0].log_text(), "it is reported")


def test_a_new_queen_gets_the_state_of_the_program(start_counters):
    """The entries before it are no longer in the log, nor kept."""
    cluster = start_counters()
    append(cluster, b"add x 7")
    for _ in range(25):  # more than is kept; their result is an error
        append(cluster, b"x" * 1_000_000)
    await_(lambda: cluster.request("GET", "/entries?from=1").status == 410, "the first entries are removed")
    leader = cluster.await_leader()
    assert leader.call("GET", "/snapshot").status == 200
    new = cluster.add_queen("--join", leader.address)
    await_(lambda: any(m["address"] == new.address and m["kind"] == "voter"
                       for m in cluster.request("GET", "/members").json()["configuration"]["members"]), "it votes")  # fmt: skip
    cluster.await_caught_up(new)
    assert hive(cluster, "members", "transfer", new.address).returncode == 0
    assert cluster.await_leader() is new
    assert hive(cluster, "append", "get", "x").stdout == "7\n"


@pytest.mark.slow
def test_counts_are_linearizable_while_programs_and_leaders_die(start_counters):
    """Each addition is repeated until its result is known. So the results are 1 to N, and an addition that began after the end
    of another one has a greater result."""
    cluster = start_counters()
    cluster.await_leader()
    history, stop = [], threading.Event()

    def add(client):
        for number in range(1000):
            if stop.is_set():
                return
            start = time.monotonic()
            while True:
                with contextlib.suppress(Unknown):
                    answer = append(cluster, b"add n 1", key=f"{client}-{number}", timeout=10 * SLOWNESS)
                    assert answer.status == 200, answer
                    history.append((start, time.monotonic(), answer.json()["result"]))
                    break

    clients = [threading.Thread(target=add, args=(client,)) for client in range(4)]
    for client in clients:
        client.start()
    for round_ in range(6):
        done = len(history)
        await_(lambda done=done: len(history) > done + 20, "additions succeed")
        leader = cluster.await_leader()
        if round_ % 2:
            leader.kill()
            cluster.await_leader(other_than=leader)
            leader.start()
            await_(leader.is_up, f"{leader} is up")
        else:
            for queen in cluster.live_queens():
                os.kill(program_of(queen), signal.SIGKILL)
    stop.set()
    for client in clients:
        client.join()
    assert sorted(result for _, _, result in history) == list(range(1, len(history) + 1))
    by_start = sorted(history)
    ends = sorted(history, key=lambda entry: entry[1])
    highest, ended = 0, 0
    for start, _, result in by_start:
        while ended < len(ends) and ends[ended][1] < start:
            highest = max(highest, ends[ended][2])
            ended += 1
        assert result > highest, "an addition does not include an earlier one"


@pytest.fixture(scope="module")
def file_store(tmp_path_factory):
    flags = subprocess.run(["pkg-config", "--cflags", "--libs", "libcjson"], capture_output=True, text=True, check=True).stdout
    program = str(tmp_path_factory.mktemp("program") / "file_store")
    subprocess.run(["cc", f"{EXAMPLES}/file_store.c", "-o", program, *flags.split()], check=True)
    return program


def test_the_file_store_restores_many_large_files(file_store, tmp_path):
    with subprocess.Popen([file_store], cwd=tmp_path, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:

        def ask(**message):
            program.stdin.write(json.dumps(message) + "\n")
            program.stdin.flush()
            return json.loads(program.stdout.readline())["result"]

        assert program.stdout.readline() == '{"index":0}\n'
        for number in range(20):
            ask(index=number + 1, entry=f"PUT {number} " + 1_000_000 * "x")
        ask(snapshot="state")
        ask(restore="state", index=20)
        assert len(ask(index=21, entry="GET 19")) == 1_000_000


def test_the_file_store_keeps_files(start_counters, file_store):
    cluster = start_counters(file_store)
    assert hive(cluster, "append", "PUT", "notes", "remember the milk").returncode == 0
    for queen in cluster.queens:
        path = os.path.join(cluster.directory, queen.name, "state-machine", "files", "notes")
        await_(lambda path=path: os.path.exists(path), f"{queen} has the file")
    for queen in cluster.queens:
        queen.kill()
    for queen in cluster.queens:
        queen.start()
    assert json.loads(hive(cluster, "append", "--json", "GET", "notes").stdout)["result"] == "remember the milk"


def test_the_way_of_an_entry_is_traced(shared):
    index = shared.put("traced", b"x").json()["index"]
    for queen in shared.queens:
        await_(lambda queen=queen: queen.health()["log"]["applied"] >= index, f"{queen} has applied it")
    leader = shared.await_leader()
    await_(lambda: has_settled(leader.health()), "all queens have confirmed it")
    steps = json.loads(hive(shared, "trace", "--json", str(index)).stdout)["steps"]
    times = {(step["queen"], step["step"], step.get("peer")): step["time_us"] for step in steps}
    assert [step["time_us"] for step in steps] == sorted(times.values())
    for queen in shared.queens:
        at = [times[queen.address, step, None] for step in ("appended", "synced", "committed", "applied")]
        assert at[0] <= at[1] and at[2] <= at[3]
        if queen is not leader:
            confirmed = times[leader.address, "confirmed", queen.address]
            assert times[leader.address, "sent", queen.address] <= at[0] and at[1] <= confirmed
    committed = times[leader.address, "committed", None]
    assert sum(times[queen.address, "synced", None] <= committed for queen in shared.queens) >= 2
    assert times[leader.address, "received", None] <= committed <= times[leader.address, "answered", None]
    assert hive(shared, "trace", "999999").returncode == 5
