"""`hive watch`: its output, and how it continues on another queen."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from cluster import HIVE, PATIENCE_S, TOKEN, await_, hive
from processes import is_alive, pause_between_requests


def environment(cluster):
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    connect = ",".join(queen.address for queen in cluster.queens)
    return {**clean, "XDG_STATE_HOME": "/nonexistent", "HIVE_TOKEN": TOKEN, "HIVE_CONNECT": connect}


def index_of(answer):
    assert answer.status in (200, 201), answer
    return answer.json()["index"]


class Verb:
    """A `hive watch` process."""

    def __init__(self, cluster, *arguments, connect=None):
        variables = environment(cluster)
        if connect:
            variables["HIVE_CONNECT"] = connect.address
        command = [HIVE, "watch", *arguments]
        self.process = subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def line(self):
        return self.process.stdout.readline().decode()

    def end(self, number=signal.SIGINT):
        self.process.send_signal(number)
        output, errors = self.process.communicate(timeout=PATIENCE_S)
        return self.process.returncode, output.decode(), errors.decode()


def test_watch_prints_changes_and_ends_after_count(shared):
    first = index_of(shared.put("verb/a", b"before"))
    for i, value in enumerate([b"hello", b"tab\there \x1b[31m\xff"]):
        shared.put("verb/a", value)
    shared.delete("verb/a")
    result = hive("watch", "verb/", "--after", str(first), "-n", "3", environment=environment(shared))
    assert (result.returncode, result.stderr) == (0, b"")
    lines = [line.split("\t") for line in result.stdout.decode().splitlines()]
    assert [line[1:] for line in lines] == [
        ["put", "verb/a", "hello"],
        ["put", "verb/a", "tab\\there \\x1b[31m\\xff"],
        ["delete", "verb/a"],
    ]
    assert first < int(lines[0][0]) < int(lines[1][0]) < int(lines[2][0])
    result = hive("watch", "verb/", "--json", "--after", str(first), "-n", "3", environment=environment(shared))
    objects = [json.loads(line) for line in result.stdout.decode().splitlines()]
    assert [o["event"] for o in objects] == ["put", "put", "delete"]
    assert objects[0] == {"event": "put", "key": "verb/a", "value": "hello", "index": int(lines[0][0]), "created": False}
    assert objects[1]["value_encoding"] == "base64"


def test_watch_prints_the_largest_values(shared):
    value = "\x01" * 1024 * 1024
    index = index_of(shared.put("large/verb", value.encode()))
    result = hive("watch", "large/", "--after", str(index - 1), "-n", "1", "--json", environment=environment(shared))
    assert result.returncode == 0 and json.loads(result.stdout)["value"] == value


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_ends_watch_and_the_loops_of_shells(shared, number):
    shared.put("told/a", b"1")
    verb = Verb(shared, "told/", "--list")
    # A follower that has not applied the write yet lists nothing, and reports it as a change.
    assert verb.line().split("\t")[1:] in (["entry", "told/a", "1\n"], ["put", "told/a", "1\n"])
    status, _, errors = verb.end(number)
    assert (status, errors) == (-number, "")


@pytest.mark.parametrize("command", [[], ["--", "sh", "-c", "echo changed"]], ids=["printing", "with a command"])
def test_watch_in_the_background_of_a_script_is_spared_by_ctrl_c(shared, command):
    shared.put("spared/a", b"1")
    script = ["sh", "-c", 'trap "" INT; exec "$@"', "sh", HIVE, "watch", "--list", "spared/", *command]
    with subprocess.Popen(script, env=environment(shared), stdout=subprocess.PIPE) as watch:
        try:
            assert watch.stdout.readline()
            watch.send_signal(signal.SIGINT)
            for _ in range(3):
                shared.put("spared/a", b"2")
                assert watch.stdout.readline()
        finally:
            watch.kill()


def test_sigterm_ends_watch_as_the_first_process_of_a_container(shared):
    shared.put("first/a", b"1")
    command = ["unshare", "--pid", "--kill-child", HIVE, "watch", "--list", "first/"]
    with subprocess.Popen(command, env=environment(shared), stdout=subprocess.PIPE) as container:
        if not container.stdout.readline():
            pytest.skip("no pid namespace can be made here")
        try:
            os.kill(int(subprocess.check_output(["ps", "--ppid", str(container.pid), "-o", "pid="])), signal.SIGTERM)
            assert container.wait(PATIENCE_S) == 128 + signal.SIGTERM
        finally:
            container.kill()


def test_watch_continues_at_another_queen(start_cluster):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    environment_of_one = {**environment(cluster), "HIVE_CONNECT": leader.address}
    process = subprocess.Popen([HIVE, "watch", "f/", "--list", "--json"], env=environment_of_one, stdout=subprocess.PIPE)
    try:
        assert json.loads(process.stdout.readline())["event"] == "listed"
        values = []
        for i in range(30):
            if i == 10:
                leader.kill()  # the only queen that was given to the command
            if i == 20:
                leader.start()
                await_(leader.is_up, "it is back")
                next(q for q in cluster.queens if q is not leader).kill()
            cluster.put("f/a", b"%d" % i)
            values.append(json.loads(process.stdout.readline())["value"])
        assert values == [str(i) for i in range(30)]
    finally:
        process.kill()
        process.communicate()


@pytest.mark.slow
def test_watch_leaves_an_unresponsive_queen(start_cluster):
    cluster = start_cluster(queens=3)
    first = cluster.queens[0]
    verb = Verb(cluster, "p/", "--list", "--json")
    try:
        assert json.loads(verb.line())["event"] == "listed"
        first.pause()
        cluster.await_leader(other_than=first)
        index = index_of(cluster.put("p/a", b"1"))
        assert json.loads(verb.line())["index"] == index
        first.resume()
    finally:
        status, _, errors = verb.end()
    assert status == -signal.SIGINT, errors


def test_watch_reports_missed_changes(start_cluster):
    cluster = start_cluster(queens=1, queen_options=["--snapshot-entries", "50"])
    queen = cluster.await_leader()
    for i in range(120):
        cluster.put(f"k/{i % 3}", b"%d" % i)
    await_(lambda: queen.health()["log"]["snapshot"] > 10, "a snapshot was taken")
    queen.restart()
    cluster.await_leader()
    result = hive("watch", "k/", "--after", "3", "-n", "3", environment=environment(cluster))
    assert result.returncode == 0 and b"does not have all changes" in result.stderr
    assert [line.split("\t")[1:] for line in result.stdout.decode().splitlines()] == [
        ["entry", f"k/{i}", str(117 + i)] for i in range(3)
    ]


def events_of(verb, until):
    events = []
    while not events or events[-1]["event"] != until:
        events.append(json.loads(verb.line()))
        assert events[-1]["event"] in ("entry", until), [e["event"] for e in events]
    return events


@pytest.mark.parametrize("reason", ["list", "too-old"])
def test_watch_reports_when_a_listing_starts_again(start_cluster, reason):
    cluster = start_cluster(queens=3, queen_options=["--snapshot-entries", "20"])
    early = index_of(cluster.put("c/early", b"1"))
    expected = {"c/early": "1"}
    for i in range(24):  # more than all buffers in between can hold
        expected[f"c/{i:02}"] = chr(ord("a") + i) * 1024 * 1024
    cluster.fill((key, value.encode()) for key, value in expected.items())
    queen = cluster.followers()[0]
    await_(lambda: queen.health()["log"]["snapshot"] > early, "a snapshot was taken")
    queen.restart()
    cluster.await_caught_up(queen)
    arguments = ["--list"] if reason == "list" else ["--after", str(early)]
    verb = Verb(cluster, "c/", "--json", *arguments, connect=queen)
    try:
        if reason == "too-old":
            assert json.loads(verb.line())["event"] == "too-old"
        assert json.loads(verb.line())["event"] == "entry"
        queen.kill()
        cut_off = events_of(verb, "again")[:-1]
        assert len(cut_off) < len(expected) - 1
        # The other queens still have the events that were too old for that one. But resuming there would
        # report only changed keys.
        listing = events_of(verb, "listed")
        assert len(listing) == len(expected) + 1
        assert {e["key"]: e["value"] for e in listing[:-1]} == expected
        index = index_of(cluster.put("c/early", b"2"))
        change = json.loads(verb.line())
        assert (change["event"], change["index"]) == ("put", index) and index > listing[-1]["index"]
    finally:
        status, _, errors = verb.end()
    assert status == -signal.SIGINT and "was interrupted" in errors


def test_watch_gives_up_if_no_queen_answers(start_cluster):
    cluster = start_cluster(queens=3)
    for queen in cluster.queens[1:]:
        queen.kill()
    await_(lambda: not cluster.queens[0].health()["leader"], "nobody leads")
    result = hive("watch", "--timeout", "500ms", environment=environment(cluster))
    assert result.returncode == 3 and b"no queen to watch within 0.5 s" in result.stderr
    wrong = {**environment(cluster), "HIVE_TOKEN": "f" * 32}
    for queen in cluster.queens[1:]:
        queen.start()
    cluster.await_leader()
    result = hive("watch", environment=wrong)
    assert result.returncode == 1 and b"token" in result.stderr
    assert hive("watch", "--list", "--after", "3", environment=environment(cluster)).returncode == 2


def test_watch_ends_with_its_reader(shared):
    """`hive watch | head -1` ends with the first line, and not with the next change."""
    first = index_of(shared.put("w/reader", b"1"))
    verb = Verb(shared, "w/reader", "--after", str(first - 1))
    assert verb.line()
    verb.process.stdout.close()
    assert verb.process.wait(timeout=PATIENCE_S) == 0
    verb.process.stderr.close()


def test_watch_runs_a_program_at_each_change(shared, tmp_path):
    log = tmp_path / "log"
    script = f'echo "$HIVE_EVENT $HIVE_KEY $HIVE_INDEX $(cat)" >> {log}; kill -9 $$'
    shared.put("run/a", b"old")
    verb = Verb(shared, "--key", "run/a", "--list", "--count", "3", "--", "sh", "-c", script)
    await_(log.exists, "the existing key was seen")
    shared.put("run/ab", b"another key")
    indexes = [index_of(shared.put("run/a", b"new $value")), shared.delete("run/a").json()["index"]]
    output, errors = verb.process.communicate(timeout=PATIENCE_S)
    assert (verb.process.returncode, output, errors) == (0, b"", b"")
    assert log.read_text().splitlines()[1:] == [f"put run/a {indexes[0]} new $value", f"delete run/a {indexes[1]} "]


@pytest.mark.needs("root")
def test_a_program_gets_its_value_also_without_temporary_files(shared):
    """As in containers whose disk is read-only."""
    shared.put("read-only/a", b"value")
    read_only = 'mount --bind /tmp /tmp && mount -o remount,ro,bind /tmp && exec "$@"'
    command = [HIVE, "watch", "read-only/", "--list", "-n", "1", "--", "cat"]
    result = subprocess.run(["unshare", "--mount", "sh", "-c", read_only, "sh", *command], env=environment(shared),
                            capture_output=True, timeout=PATIENCE_S, check=False)  # fmt: skip
    if b"mount" in result.stderr:
        pytest.skip("a disk cannot be made read-only here")
    assert (result.returncode, result.stdout) == (0, b"value"), result.stderr


def test_a_program_that_ends_within_a_transaction_gets_the_rest_later(shared, tmp_path):
    """The changes of a transaction have the same index, so HIVE_INDEX does not say whether there are more."""
    place, log = tmp_path / "place", tmp_path / "log"
    place.write_text(str(index_of(shared.put("part/0", b""))))
    changes = [{"op": "put", "key": f"part/{i}", "value": ""} for i in (1, 2, 3)]
    assert shared.request("POST", "/txn", {"success": changes}).status == 200
    index_of(shared.put("part/4", b""))
    script = f'echo "$HIVE_KEY" >> {log}; echo "$HIVE_AFTER" > {place}; [ $HIVE_KEY != "$0" ] || kill $PPID'
    for last, status in (("part/1", 143), ("part/3", 143), ("part/4", 143)):
        command = ["watch", "part/", "--after", place.read_text().strip(), "--", "sh", "-c", script, last]
        assert hive(*command, environment=environment(shared)).returncode == status
    assert log.read_text().split() == ["part/1", "part/1", "part/2", "part/3", "part/4"]


def test_changes_of_other_keys_do_not_lower_the_index_after_which_to_continue(shared):
    changes = [{"op": "put", "key": key, "value": "1"} for key in ("single", "single.sum")]
    index = shared.request("POST", "/txn", {"success": changes}).json()["index"]
    command = ["watch", "--key", "single", "--after", str(index - 1), "-n", "1", "--", "sh", "-c", "echo $HIVE_AFTER"]
    assert hive(*command, environment=environment(shared)).stdout == b"%d\n" % index


class ListingQueen(BaseHTTPRequestHandler):
    """A key that is already listed changes before the listing is complete."""

    def do_GET(self):
        address = "%s:%d" % self.server.server_address
        text = json.dumps({"status": "READY", "mode": "QUEEN", "address": address, "raft_state": "LEADER", "term": 1,
                           "standing": "voter", "leader": address})  # fmt: skip
        if self.path.startswith("/watch"):
            text = "".join(f"event: {name}\n{more}data: {json.dumps(data)}\n\n" for name, more, data in [
                ("entry", "", {"key": "a", "value": "1", "index": 5}),
                ("put", "", {"key": "a", "value": "2", "index": 11}),
                ("entry", "", {"key": "b", "value": "1", "index": 6}),
                ("listed", "id: 11\n", {"index": 11}),
                ("put", "id: 12\n", {"key": "a", "value": "3", "index": 12}),
            ])  # fmt: skip
        self.send_response(200)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *arguments):
        pass


def test_a_program_cannot_continue_within_a_listing(tmp_path):
    """It would never get the keys that were not listed yet."""
    server = ThreadingHTTPServer(("127.0.0.1", 0), ListingQueen)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    variables = {**clean, "XDG_STATE_HOME": str(tmp_path), "HIVE_CONNECT": "%s:%d" % server.server_address}
    script = 'echo "$HIVE_EVENT $HIVE_KEY [$HIVE_AFTER]"'
    result = hive("watch", "--list", "-n", "4", "--", "sh", "-c", script, environment=variables)
    server.shutdown()
    assert result.stdout.decode().splitlines() == ["entry a []", "put a []", "entry b []", "put a [12]"], result.stderr


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_a_signal_ends_watch_and_its_program(shared, number):
    script = "trap 'echo cleaned up; exit' TERM; echo started; while :; do sleep 0.05; done"
    verb = Verb(shared, "sleep/", "--list", "--", "sh", "-c", script)
    shared.put("sleep/a", b"")
    assert verb.line() == "started\n"
    assert verb.end(number)[:2] == (128 + number, "cleaned up\n")


def test_a_second_signal_kills_a_program_that_does_not_end(shared):
    shared.put("stubborn/a", b"")
    verb = Verb(shared, "stubborn/", "--list", "--", "sh", "-c", "trap 'echo no' TERM; echo started; while :; do sleep 0.1; done")
    assert verb.line() == "started\n"
    verb.process.send_signal(signal.SIGTERM)
    assert verb.line() == "no\n"
    pause_between_requests()
    assert verb.end(signal.SIGTERM)[0] == 128 + signal.SIGTERM


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_a_signal_ends_all_processes_of_the_program(shared, number):
    shared.put("children/a", b"")
    child = "trap 'sleep 0.2; echo cleaned up; exit' TERM; echo $$; for i in $(seq 100); do sleep 0.05; done"
    verb = Verb(shared, "children/", "--list", "--", "sh", "-c", 'sh -c "$0"; true', child)
    pid = int(verb.line())
    verb.process.send_signal(number)
    assert verb.process.wait(PATIENCE_S) == 128 + number and not is_alive(pid)
    assert verb.process.communicate()[0] == b"cleaned up\n"


@pytest.mark.parametrize("script", ["(sleep 60 & echo $!); sleep 60", "setsid sleep 60 & echo $!; wait"])
@pytest.mark.parametrize("kill", [os.kill, os.killpg])
def test_a_signal_also_ends_orphans_of_the_program(shared, script, kill):
    shared.put("orphans/a", b"")
    command = [HIVE, "watch", "orphans/", "--list", "--", "sh", "-c", script]
    with subprocess.Popen(command, env=environment(shared), stdout=subprocess.PIPE, start_new_session=True) as watch:
        pid = int(watch.stdout.readline())
        kill(watch.pid, signal.SIGTERM)
        assert watch.wait(PATIENCE_S) == 128 + signal.SIGTERM and not is_alive(pid)


def test_daemons_of_the_program_do_not_stay_zombies(shared, tmp_path):
    """Scripts wait for the end of a daemon with kill -0."""
    shared.put("zombies/a", b"")
    shared.put("zombies/b", b"")
    stop = 'if [ -f "$0" ]; then kill $(cat "$0"); while kill -0 $(cat "$0") 2>&-; do sleep 0.01; done; fi'
    verb = Verb(shared, "zombies/", "--list", "--", "sh", "-c", stop + '; sleep 60 >&- 2>&- & echo $! | tee "$0"', tmp_path / "pid")
    first, second = int(verb.line()), int(verb.line())
    assert not os.path.exists(f"/proc/{first}")
    children = pathlib.Path(f"/proc/{verb.process.pid}/task/{verb.process.pid}/children")
    await_(lambda: children.read_text().split() == [str(second)], "the program has ended")
    os.kill(second, signal.SIGKILL)
    await_(lambda: not os.path.exists(f"/proc/{second}"), "the daemon is gone")
    assert verb.end(signal.SIGTERM)[0] == 128 + signal.SIGTERM


def test_a_signal_does_not_end_what_an_older_child_has_started(shared, tmp_path):
    """As in the entry point of a container: server & exec hive watch."""
    shared.put("older/a", b"")
    os.mkfifo(tmp_path / "go")
    script = '(read _ <go; sleep 60 & echo $!; wait) & exec "$0" watch older/ --list -- sh -c "echo >go; exec sleep 60"'
    with subprocess.Popen(["sh", "-c", script, HIVE], cwd=tmp_path, env=environment(shared), stdout=subprocess.PIPE) as watch:
        pid = int(watch.stdout.readline())
        watch.terminate()
        assert watch.wait(PATIENCE_S) == 128 + signal.SIGTERM and is_alive(pid)
        os.kill(pid, signal.SIGKILL)


def test_a_signal_to_all_processes_reaches_one_that_is_stopped(shared):
    """From a terminal, or as here from the supervisor of a task."""
    shared.put("stopped/a", b"")
    worker = "trap 'echo cleaned; exit' TERM; echo $$; kill -STOP $$; while :; do sleep 0.05; done"
    command = [HIVE, "watch", "stopped/", "--list", "--", "sh", "-c", 'trap : TERM; sh -c "$0"; true', worker]
    variables = {**environment(shared), "HIVE_SUPERVISOR": str(os.getpid())}
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, process_group=0) as watch:
        try:
            status = pathlib.Path(f"/proc/{int(watch.stdout.readline())}/stat")
            await_(lambda: ") T " in status.read_text(), "it is stopped")
            os.killpg(watch.pid, signal.SIGTERM)
            assert watch.communicate(timeout=PATIENCE_S)[0] == b"cleaned\n"
        finally:
            if watch.poll() is None:
                os.killpg(watch.pid, signal.SIGKILL)


def test_a_second_signal_kills_all_processes_of_the_program_but_not_of_earlier_runs(shared):
    shared.put("left/a", b"")
    shared.put("left/b", b"")
    child = "trap 'echo no' TERM; steps=$(seq 600); echo $$; for i in $steps; do sleep 0.05; done"
    script = 'if [ $HIVE_KEY = left/a ]; then sleep 60 >&- 2>&- & echo $!; else sh -c "$0"; fi; true'
    verb = Verb(shared, "left/", "--list", "--", "sh", "-c", script, child)
    daemon, pid = int(verb.line()), int(verb.line())
    verb.process.send_signal(signal.SIGTERM)
    assert verb.line() == "no\n"
    pause_between_requests()
    assert verb.end(signal.SIGTERM)[0] == 128 + signal.SIGTERM
    assert not is_alive(pid) and is_alive(daemon)
    os.kill(daemon, signal.SIGKILL)


def test_watch_ends_if_its_program_cannot_be_run(shared, tmp_path):
    shared.put("no/a", b"")
    shared.put("no/b", b"")
    command = ["watch", "no/", "--list"]
    result = hive(*command, "--", "no-such-program", environment=environment(shared))
    assert result.returncode == 127 and b"no-such-program" in result.stderr
    assert b"the watch ends" in result.stderr  # also if a script exits so
    script = tmp_path / "windows.sh"
    script.write_bytes(b"#!/bin/sh\r\ntrue\r\n")
    script.chmod(0o755)
    result = hive(*command, "--", str(script), environment=environment(shared))
    assert result.returncode == 127 and b"lines end with CR LF" in result.stderr
    assert hive(*command, "true", environment=environment(shared)).returncode == 2


def test_watch_lists_all_keys_if_the_cluster_was_made_anew(start_cluster):
    """The new cluster may be beyond the last index already."""
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    cluster.put("a", b"old")
    verb = Verb(cluster, "--key", "a", "--list")
    assert verb.line().endswith("a\told\n")
    verb.process.send_signal(signal.SIGSTOP)
    queen.kill()
    shutil.rmtree(queen.arguments[queen.arguments.index("--data-dir") + 1])
    queen.start()
    cluster.await_leader()
    cluster.put("a", b"new")
    for number in range(5):
        cluster.put("other", b"%d" % number)
    cluster.put("a", b"newer")
    verb.process.send_signal(signal.SIGCONT)
    assert verb.line().endswith("entry\ta\tnewer\n")
    assert "all current keys follow" in verb.end()[2]


def test_watch_reports_a_new_cluster_itself(start_cluster):
    """A queen would take the id for one of the future at first, and a follower would do so for 30 s."""
    cluster = start_cluster(queens=1)
    queen = cluster.await_leader()
    cluster.put("a", b"old")
    verb = Verb(cluster, "--key", "a", "--list", "--json")
    assert [json.loads(verb.line())["event"] for _ in range(2)] == ["entry", "listed"]
    verb.process.send_signal(signal.SIGSTOP)  # until the new cluster has an identity
    queen.kill()
    shutil.rmtree(queen.arguments[queen.arguments.index("--data-dir") + 1])
    queen.start()
    cluster.await_leader()
    verb.process.send_signal(signal.SIGCONT)
    assert json.loads(verb.line()) == {"event": "too-old", "oldest": 0}
    verb.end()


@pytest.mark.parametrize("number", [signal.SIGQUIT, signal.SIGUSR1, signal.SIGALRM, signal.SIGRTMIN])
@pytest.mark.parametrize("verb", [["watch", "any/", "--list"], ["lock", "any"]], ids=["watch", "lock"])
def test_no_signal_leaves_processes_of_the_program_behind(shared, verb, number, tmp_path):
    shared.put("any/a", b"")
    command = ["env", "--default-signal", HIVE, *verb, "--", "sh", "-c", "sleep 30 & echo $!; wait"]
    with subprocess.Popen(command, env=environment(shared), cwd=tmp_path, stdout=subprocess.PIPE) as process:
        pid = int(process.stdout.readline())
        process.send_signal(number)
        assert process.wait(PATIENCE_S) == 128 + number and not is_alive(pid)


def test_an_inherited_alarm_is_not_taken_for_a_signal_of_the_terminal(shared):
    command = [HIVE, "lock", "alarm", "--", "sleep", "30"]
    result = subprocess.run(command, env=environment(shared), preexec_fn=lambda: signal.alarm(3), check=False)
    assert result.returncode == 128 + signal.SIGALRM
