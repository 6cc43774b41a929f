"""The client commands: their output for people and for programs, and their exit statuses."""

import json
import os
import pty
import re
import socket
import subprocess
import termios
import time

import pytest
from cluster import BUILD, HIVE, PATIENCE_S, TOKEN, await_, free_port, hive

OK, FAILED, USAGE, UNAVAILABLE, UNKNOWN, NOT_FOUND, CONFLICT, BROKEN, INCOMPLETE, PENDING = range(10)
BRIEFLY = "--timeout=2s"  # it is to expire, but only after the nodes have answered


def environment(**changes):
    """The environment without settings for other clusters."""
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    return {**clean, "XDG_STATE_HOME": "/nonexistent", "HIVE_TOKEN": TOKEN, **changes}


def connect(cluster):
    return "--connect=" + ",".join(queen.address for queen in cluster.queens)


@pytest.fixture
def run(shared):
    """run("put", "a", "1"): runs the command on the shared cluster. Returns (exit status, output, errors)."""

    def run_verb(verb, *arguments, stdin=b""):
        result = hive(verb, connect(shared), *arguments, stdin=stdin, environment=environment())
        return result.returncode, result.stdout.decode(errors="surrogateescape"), result.stderr.decode()

    return run_verb


@pytest.fixture
def run_json(run):
    def run_verb(*arguments, stdin=b""):
        status, output, errors = run(*arguments, "--json", stdin=stdin)
        assert (status, errors) == (OK, ""), errors
        assert output.count("\n") == 1
        return json.loads(output)

    return run_verb


# ---- put, get, del ----


def test_a_value_is_put_got_and_deleted(run):
    status, output, errors = run("put", "v/a", "hello")
    assert (status, errors) == (OK, "") and re.fullmatch(r"created at index \d+\n", output)
    assert re.fullmatch(r"updated at index \d+\n", run("put", "v/a", "hello")[1])
    assert run("get", "v/a") == (OK, "hello", "")
    status, output, errors = run("del", "v/a")
    assert (status, errors) == (OK, "") and re.fullmatch(r"deleted at index \d+\n", output)
    assert run("get", "v/a")[0] == NOT_FOUND
    status, output, errors = run("del", "v/a")
    assert (status, output) == (NOT_FOUND, "") and errors.startswith("hive: ")


def test_values_go_through_pipes_byte_for_byte(shared, run):
    value = bytes(range(256)) * 100
    assert run("put", "v/pipe", stdin=value)[0] == OK
    assert shared.get("v/pipe") == value
    assert hive("get", connect(shared), "v/pipe", environment=environment()).stdout == value
    assert run("put", "v/pipe", "-", stdin=b"dash")[0] == OK
    assert run("get", "v/pipe")[1] == "dash"
    assert run("put", "v/empty", "")[0] == OK
    assert shared.get("v/empty") == b""


def on_terminal(*arguments, **changes):
    """The output of the command if its standard output is a terminal."""
    master, terminal = pty.openpty()
    attributes = termios.tcgetattr(terminal)
    attributes[1] &= ~termios.OPOST  # line ends stay as they are
    termios.tcsetattr(terminal, termios.TCSANOW, attributes)
    subprocess.run([HIVE, *arguments], stdout=terminal, check=True, env=environment(**changes))
    os.close(terminal)
    output = b""
    try:
        while piece := os.read(master, 65536):
            output += piece
    except OSError:  # this is how reading from a closed terminal ends
        pass
    os.close(master)
    return output


def test_a_terminal_gets_no_control_characters(shared, run):
    value = "a\tb\n\x1b]0;title\x07\x9b2J\u65e5".encode()
    assert run("put", "v/terminal", stdin=value)[0] == OK
    get = ("get", connect(shared), "v/terminal")
    utf8, ascii_only = {"LC_ALL": "C.UTF-8"}, {"LC_ALL": "C"}
    assert on_terminal(*get, **utf8) == b"a\tb\n\\x1b]0;title\\x07\\xc2\\x9b2J\xe6\x97\xa5\n"
    assert on_terminal(*get, **ascii_only) == b"a\tb\n\\x1b]0;title\\x07\\xc2\\x9b2J\\xe6\\x97\\xa5\n"
    for name, locale, like in (("LANG", "xx_XX.utf8@euro", utf8), ("LC_CTYPE", "UTF-8", utf8), ("LANG", "xx_XX", ascii_only)):
        not_installed = {"LC_ALL": "", "LC_CTYPE": "", name: locale}
        assert on_terminal(*get, **not_installed) == on_terminal(*get, **like)
    printed = on_terminal(*get, "--json", **utf8)
    assert not re.search(rb"[\x00-\x09\x0b-\x1f\x7f]|\xc2[\x80-\x9f]", printed) and json.loads(printed)["value"].encode() == value
    assert hive(*get, environment=environment()).stdout == value


def test_standard_input_may_be_a_socket(shared):
    """As for programs that Node.js starts: they cannot open /dev/stdin."""
    for words in (["put", connect(shared), "socket/a"], ["txn", connect(shared), "put", "socket/b", "-"]):
        ours, theirs = socket.socketpair()
        ours.sendall(b"value")
        ours.close()
        with theirs:
            subprocess.run([HIVE, *words], stdin=theirs, env=environment(), stdout=subprocess.DEVNULL, check=True)
    assert shared.get("socket/a") == shared.get("socket/b") == b"value"


def test_a_person_who_gave_no_value_is_asked_for_one(shared):
    master, terminal = pty.openpty()
    with subprocess.Popen([HIVE, "put", connect(shared), "v/typed"], stdin=terminal, stderr=subprocess.PIPE, stdout=subprocess.DEVNULL,
                          env=environment()) as put:  # fmt: skip
        assert b"Ctrl-D" in put.stderr.readline()
        os.write(master, b"typed\n\x04")
        assert put.wait(PATIENCE_S) == OK
    os.close(master)
    os.close(terminal)
    assert shared.get("v/typed") == b"typed\n"


def test_a_person_who_submits_a_text_learns_that_nothing_runs(shared):
    master, terminal = pty.openpty()
    submit = subprocess.run([HIVE, "submit", connect(shared), "sleep", "5"], stdout=subprocess.PIPE, stderr=terminal,
                            env=environment(), check=True)  # fmt: skip
    assert submit.stdout.startswith(b"task-") and b"to run a program, use 'hive run'" in os.read(master, 1000)
    os.close(master)
    os.close(terminal)


def test_a_person_who_lists_tasks_learns_how_to_see_why_one_has_failed(start_cluster):
    cluster = start_cluster(queens=1, drones=1, drone_options=["--allow", "exec"])

    def errors(*options):
        master, terminal = pty.openpty()
        subprocess.run([HIVE, "tasks", connect(cluster), *options], stdout=terminal, stderr=terminal, env=environment(), check=True)
        os.write(terminal, b"end")
        output = b""
        while not output.endswith(b"end"):
            output += os.read(master, 65536)
        os.close(master)
        os.close(terminal)
        return re.findall(r"'hive tasks .*\w", output.decode())

    def start(*arguments):
        return hive("run", connect(cluster), *arguments, environment=environment()).stdout.decode().split()[0]

    cluster.await_task(start("--", "true"))
    assert not errors()
    failed = start("--", "pyhton3")
    cluster.await_task(failed, "failed")
    assert errors() == [f"'hive tasks {failed}' shows why it has failed"]
    waiting = start("--memory", "1000000", "--", "true")
    assert errors() == [f"'hive tasks {waiting}' shows why it waits"]
    assert not errors("--json") and not hive("tasks", connect(cluster), environment=environment()).stderr


def test_index_0_as_a_condition_points_to_if_absent(run):
    status, _, errors = run("put", "--if-match", "0", "v/zero", "1")
    assert status == USAGE and "--if-absent" in errors
    assert run("get", "v/zero")[0] == NOT_FOUND


def test_a_value_that_is_too_large_is_refused_and_not_cut(shared, run):
    status, output, errors = run("put", "v/large", stdin=b"x" * (1024 * 1024 + 1))
    assert (status, output) == (FAILED, "") and "1048576" in errors
    assert shared.get("v/large") is None
    assert run("put", "v/large", stdin=b"x" * 1024 * 1024)[0] == OK


@pytest.mark.parametrize("key", ["a b", "ü/蜂", "..", "../x", "?", "#", "%41", "-", "a//b", "a/"])
def test_odd_keys_are_keys(shared, run, key):
    assert run("put", "--", key, "odd")[0] == OK
    assert shared.get(key) == b"odd"
    assert run("get", "--", key)[1] == "odd"
    assert run("del", "--", key)[0] == OK
    assert shared.get(key) is None


def test_conditions_end_with_a_status_of_their_own(run, run_json):
    created = run_json("put", "v/cas", "1", "--if-absent")
    assert created == {"key": "v/cas", "index": created["index"], "created": True}
    assert run("put", "v/cas", "2", "--if-absent")[0] == CONFLICT
    updated = run_json("put", "v/cas", "2", f"--if-match={created['index']}")
    assert updated["created"] is False and updated["index"] > created["index"]
    status, _, errors = run("put", "v/cas", "3", f"--if-match={created['index']}")
    assert status == CONFLICT and f"last changed at index {updated['index']}" in errors
    assert run("del", "v/cas", f"--if-match={created['index']}")[0] == CONFLICT
    assert run("get", "v/cas")[1] == "2"
    assert run("del", "v/cas", f"--if-match={updated['index']}")[0] == OK


@pytest.mark.parametrize("line", ["del --prefix x/ --prefix y/", "get --prefix=x/ --prefix y/", "tasks -s failed --state lost",
                                  "watch --list -n 1 --key a --key b"])  # fmt: skip
def test_a_second_selection_does_not_silently_replace_the_first(run, line):
    assert run("put", "b", "1")[0] == OK
    status, _, errors = run(*line.split())
    assert status == 2 and "only once" in errors


def test_keys_are_listed_and_removed_by_prefix(run, run_json):
    for key in ("many/a", "many/b c", "manyfold", "lines/\nmanyfold", "lines/manyfold\n"):
        assert run("put", key, "value")[0] == OK
    assert run("get", "--prefix", "many/", "--keys-only") == (OK, "many/a\nmany/b c\n", "")
    # A part of a key must not look like another key, for example to "xargs hive del".
    assert run("get", "--prefix", "lines/", "--keys-only")[1] == "lines/\\nmanyfold\nlines/manyfold\\n\n"
    assert [set(entry) for entry in run_json("get", "--prefix", "many/a", "--keys-only")["entries"]] == [{"key", "index", "changes", "version"}]
    start = run_json("get", "manyfold")["index"]
    assert run_json("del", "--prefix", "many/") == {"deleted": 2, "spared": []}
    changes = [line.split("\t") for line in run("watch", "many/", "--after", str(start), "-n", "2")[1].splitlines()]
    assert [change[1] for change in changes] == ["delete"] * 2 and changes[0][0] == changes[1][0]  # in one step
    assert run("get", "--prefix", "many", "--keys-only")[1] == "manyfold\n"
    assert run("del", "--prefix", "many/")[1] == "0 deleted\n"
    assert run("del", "manyfold", "--prefix", "many")[0] == run("del")[0] == run("del", "--all", "manyfold")[0] == USAGE
    status, _, errors = run("del", "--prefix", "")
    assert status == USAGE and "--all" in errors and run("get", "manyfold")[1] == "value"
    for first in (0, 100):  # more than one step can remove
        assert run("txn", *(word for i in range(first, first + 100) for word in ("put", f"steps/{i}", "x")))[0] == OK
    assert run("del", "--prefix", "steps/") == (OK, "200 deleted\n", "")


def test_with_json_errors_are_json_on_standard_output(run, dead_address):
    def problem(*arguments):
        status, output, errors = run(*arguments, "--json")
        assert errors and output.count("\n") == 1
        document = json.loads(output)
        assert document["exit_status"] == status and document["detail"]
        return status, document["type"].rpartition("/")[2], document

    assert problem("get", "v/none")[:2] == (NOT_FOUND, "not-found")
    index = json.loads(run("put", "v/json", "1", "--json")[1])["index"]
    status, kind, document = problem("put", "v/json", "2", "--if-absent")
    assert (status, kind, document["index"], document["status"]) == (CONFLICT, "conflict", index, 412)
    assert problem("put", "v/absent", "2", "--if-match=1")[2]["index"] is None
    assert problem("get")[:2] == problem("get", "--unknown")[:2] == (USAGE, "bad-request")
    nobody = hive("submit", "x", f"--connect={dead_address}", "--timeout=50ms", "--json", environment=environment())
    assert nobody.returncode == json.loads(nobody.stdout)["exit_status"] == UNAVAILABLE
    status = hive("status", f"--connect={dead_address}", "--json", environment=environment())
    assert status.returncode == UNAVAILABLE and json.loads(status.stdout)["leader"] is None  # one document


def test_quiet_verbs_print_errors_alone(run):
    assert run("put", "v/quiet", "1", "--quiet") == run("get", "v/quiet", "-q") == (OK, "", "")
    status, output, errors = run("get", "v/none", "--quiet")
    assert (status, output) == (NOT_FOUND, "") and errors


def test_tasks_are_listed_by_state(run, run_json):
    task = run("submit", "--wait", "by state")[1].strip()
    assert task in [entry["id"] for entry in run_json("tasks", "--state", "succeeded")["tasks"]]
    assert run_json("tasks", "--state=failed")["tasks"] == []
    assert run("tasks", "--state", "broken")[0] == run("tasks", task, "--state=failed")[0] == USAGE
    assert run("put", "v/cas", "x", "--if-match=1", "--if-absent")[0] == USAGE


def test_a_value_as_json_has_its_index(run, run_json):
    index = run_json("put", "v/json", "wörter")["index"]
    assert run_json("get", "v/json") == {"key": "v/json", "value": "wörter", "index": index}
    run("put", "v/json", stdin=b"\xff\xfe")
    assert run_json("get", "v/json")["value"] == "//4="
    assert run_json("del", "v/json")["key"] == "v/json"


def test_keys_are_listed_by_prefix_all_of_them(shared, run, run_json):
    for number in range(60):  # more than one page of the verb
        shared.put(f"v/list/{number:02}", str(number).encode())
    entries = run_json("get", "--prefix", "v/list/")["entries"]
    assert [e["key"] for e in entries] == [f"v/list/{n:02}" for n in range(60)]
    status, output, errors = run("get", "--prefix", "v/list/")
    assert (status, errors) == (OK, "")
    assert [line.split()[0] for line in output.splitlines()[1:]] == [f"v/list/{n:02}" for n in range(60)]
    assert run_json("get", "--prefix", "nothing/")["entries"] == []


def test_listings_do_not_act_on_the_terminal(shared, run):
    shared.put("v/esc\x1b[2J", b"\x1b]0;title\x07\nsecond line")
    output = run("get", "--prefix", "v/esc")[1]
    assert "\x1b" not in output and "\x07" not in output
    assert len(output.splitlines()) == 2


def test_columns_are_aligned_with_wide_characters(shared, run):
    for key in ("wide/aa", "wide/\u8702", "wide/\u8702\u8702"):
        shared.put(key, b"here")
    lines = run("get", "--prefix", "wide/")[1].splitlines()[1:]
    assert len({line.index("here") + line.count("\u8702") for line in lines}) == 1, lines


def test_wait_does_not_count_a_drone_that_was_just_killed(start_cluster):
    """The leader takes it for healthy until it has missed several heartbeats."""
    cluster = start_cluster(queens=1, drones=2)
    wait = ("wait", "--connect", cluster.await_leader().address, "--drones")
    assert hive(*wait, "2", environment=cluster.environment).returncode == OK
    cluster.drones[0].kill()
    waiting = hive(*wait, "2", BRIEFLY, environment=cluster.environment)
    assert waiting.returncode == UNAVAILABLE and b"of 2 drones" in waiting.stderr
    assert hive(*wait, "1", environment=cluster.environment).returncode == OK


def test_update_lists_only_its_own_options():
    options = hive("update", "--help-all").stdout.decode().partition("\nOptions")[2]
    assert "--env" in options and not re.search(r"--name|--replicas|default: an|exit code", options)
    assert not re.search(r"\((10s|spread|UTC)\)", options)  # what is not given stays, so no default applies


@pytest.mark.parametrize("start", [["run"], ["update", "web"], ["--queen-host", "127.0.0.1:1"]])
def test_a_wrong_amount_of_memory_is_answered_with_the_unit(start):
    assert b"number of megabytes" in hive(*start, "--memory", "0.5").stderr


def test_a_script_waits_for_queens_and_removes_all_keys(start_cluster):
    cluster = start_cluster(queens=3)
    follower = cluster.followers()[0]
    connect = ("--connect", cluster.await_leader().address)
    assert hive("wait", "--queens", "3", *connect, environment=cluster.environment).returncode == OK
    follower.kill()
    waiting = hive("wait", "--queens", "3", BRIEFLY, *connect, environment=cluster.environment)
    assert waiting.returncode == UNAVAILABLE and b"2 of 3 queens are ready" in waiting.stderr
    waiting = hive("wait", "--drones", "5", BRIEFLY, "--json", *connect, environment=cluster.environment)
    assert json.loads(waiting.stdout)["type"].endswith("/not-ready")
    follower.start()
    assert hive("wait", "--queens", "3", *connect, environment=cluster.environment).returncode == OK
    for key in "ab":
        cluster.put(key, b"1")
    assert hive("del", "--all", *connect, environment=cluster.environment).stdout == b"2 deleted\n"


def test_a_stale_read_needs_no_leader(start_cluster):
    cluster = start_cluster(queens=3)
    cluster.put("a", b"1")
    last, *others = cluster.queens
    cluster.await_caught_up(last)
    for other in others:
        other.kill()
    await_(lambda: last.health()["leader"] is None, "no leader is known")
    arguments = [f"--connect={last.address}", BRIEFLY, "a"]
    assert hive("get", *arguments, "--stale", environment=environment()).stdout == b"1"
    result = hive("get", *arguments, environment=environment())
    assert (result.returncode, result.stdout) == (UNAVAILABLE, b"")
    assert result.stderr.count(b"nothing was changed") == 1, result.stderr


# ---- submit, tasks, drones, status ----


def test_a_task_is_submitted_and_awaited(shared, run, run_json):
    shared.await_drones()
    status, output, errors = run("submit", "--wait", "hello", "verbs")
    assert (status, errors) == (OK, "") and re.fullmatch(r"task-\d+\n", output)
    identity = output.strip()
    assert any(f"{identity}: hello verbs" in drone.printed() for drone in shared.drones)

    task = run_json("tasks", identity)
    assert (task["id"], task["state"], task["text"]) == (identity, "succeeded", "hello verbs")
    shown = run("tasks", identity)[1]
    assert identity in shown and "succeeded" in shown and task["drone"] in shown

    submitted = run_json("submit", "--name", "named", "x")
    assert submitted["result"] == "OK"
    assert run_json("tasks", submitted["id"])["name"] == "named"
    assert re.search(r"^submitted +\S+T\d\d:\d\d:\d\dZ ", run("tasks", submitted["id"])[1], re.MULTILINE)
    assert run_json("submit", "--wait", "y")["state"] == "succeeded"


def test_a_wait_that_times_out_has_its_own_exit_status(start_cluster):
    """Scripts repeat commands that have failed. Then the task was run several times."""
    cluster = start_cluster(queens=1)
    result = hive("submit", connect(cluster), "--wait", BRIEFLY, "x", environment=environment())
    assert result.returncode == PENDING and result.stdout.startswith(b"task-"), result
    assert result.stdout.decode().strip() in result.stderr.decode()


def test_tasks_are_listed(shared, run, run_json):
    shared.await_drones()
    identity = shared.submit("in the list\nof tasks")
    shared.await_task(identity)
    assert identity in [task["id"] for task in run_json("tasks")["tasks"]]
    line = next(line for line in run("tasks")[1].splitlines() if line.startswith(identity + " "))
    assert "succeeded" in line and "in the list\\nof tasks" in line
    assert run("submit", "--name", "named", "x")[0] == OK
    assert run_json("tasks", "--wait", "named")["name"] == "named"


def test_a_task_that_does_not_exist_has_its_own_status(run):
    assert run("tasks", "task-999999")[0] == NOT_FOUND
    assert run("tasks", "nonsense")[0] == NOT_FOUND


def test_if_the_only_address_is_dead_the_commands_ask_for_others():
    for verb in (["status"], ["get", "key"], ["put", "key", "value"]):
        result = hive(*verb, "--timeout", "300ms", "--connect", f"127.0.0.1:{free_port()}", environment=environment())
        assert result.returncode == 3 and b"name them, too: --connect A,B" in result.stderr


def test_drones_are_listed(shared, run, run_json):
    shared.await_drones()
    listed = {drone["address"]: drone for drone in run_json("drones")["drones"]}
    assert set(listed) == {drone.address for drone in shared.drones}
    output = run("drones")[1]
    for drone in shared.drones:
        assert re.search(rf"^{re.escape(drone.address)} .*healthy.* {re.escape(drone.address)}$", output, re.MULTILINE)


def test_status_shows_all_queens_and_drones_from_any_of_them(shared, run_json):
    shared.await_drones()
    for queen in shared.queens:
        result = hive("status", f"--connect={queen.address}", environment=environment())
        assert result.returncode == OK
        output = result.stdout.decode()
        assert output.count("LEADER\n") + output.count("LEADER ") >= 1
        for node in shared.nodes:
            assert node.address in output
    status = run_json("status")
    assert status["leader"] == shared.await_leader().address
    assert {queen["address"] for queen in status["queens"]} == {queen.address for queen in shared.queens}
    assert {drone["address"] for drone in status["drones"]} == {drone.address for drone in shared.drones}


def test_a_queen_counts_once_whatever_it_is_called(shared, run_json):
    port = shared.await_leader().address.rsplit(":", 1)[1]
    queens = run_json("status", "--connect", f"localhost:{port}")["queens"]
    assert sorted(queen["address"] for queen in queens) == sorted(queen.address for queen in shared.queens)
    missing = hive("wait", "--connect", f"localhost:{port}", "--queens", str(len(shared.queens) + 1), "--timeout=100ms")
    assert missing.returncode == UNAVAILABLE


def test_status_shows_dead_and_unresponsive_nodes(start_cluster):
    cluster = start_cluster(queens=5)
    dead, hanging = cluster.followers()[:2]
    dead.kill()
    hanging.pause()
    start = time.monotonic()
    result = hive("status", connect(cluster), BRIEFLY, environment=environment())
    assert time.monotonic() - start < PATIENCE_S / 2
    assert result.returncode == OK
    lines = {line.split()[0]: line for line in result.stdout.decode().splitlines() if line}
    assert "unreachable" in lines[dead.address] and "unreachable" in lines[hanging.address]

    cluster.await_leader().kill()
    result = hive("status", connect(cluster), BRIEFLY, environment=environment())
    assert result.returncode == UNAVAILABLE
    assert b"majority" in result.stderr


# ---- finding the cluster ----


def test_any_node_leads_to_the_leader(shared):
    for node in shared.nodes:
        result = hive("put", f"--connect={node.address}", "v/any", node.name, environment=environment())
        assert result.returncode == OK, result
        assert shared.get("v/any") == node.name.encode()


def test_the_environment_may_name_the_queens(shared):
    addresses = ",".join(queen.address for queen in shared.queens)
    assert hive("put", "v/environment", "1", environment=environment(HIVE_CONNECT=addresses)).returncode == OK
    result = hive("put", "v/environment", "1", environment=environment(HIVE_CONNECT="nonsense"))
    assert result.returncode == USAGE and b"HIVE_CONNECT" in result.stderr


def test_without_a_cluster_the_verbs_explain_how_to_start_one(tmp_path):
    for verb in (["get", "a"], ["put", "a", "1"], ["del", "a"], ["submit", "a"], ["tasks"], ["drones"], ["status"]):
        result = hive(*verb, environment=environment(XDG_STATE_HOME=str(tmp_path)))
        assert (result.returncode, result.stdout) == (UNAVAILABLE, b""), result
        assert b"launcher" in result.stderr


def test_exit_status_3_if_nothing_listens(tmp_path):
    address = f"127.0.0.1:{free_port()}"
    for verb in (["get", "a"], ["put", "a", "1"], ["del", "a"], ["submit", "a"], ["tasks"], ["drones"], ["status"]):
        result = hive(*verb, f"--connect={address}", "--timeout", "200ms", environment=environment())
        assert result.returncode == UNAVAILABLE, result
        assert address in (result.stdout + result.stderr).decode()
        assert (b"nothing was changed" in result.stderr) == (verb[0] in ("put", "del", "submit"))  # not of a read


def test_dead_and_hanging_queens_are_passed_over(start_cluster):
    cluster = start_cluster(queens=5)
    dead, hanging = cluster.followers()[:2]
    dead.kill()
    hanging.pause()
    order = [dead, hanging] + [queen for queen in cluster.queens if queen not in (dead, hanging)]
    result = hive("put", "--connect=" + ",".join(queen.address for queen in order), "a", "1", environment=environment())
    assert result.returncode == OK, result


def test_a_write_waits_for_the_next_leader(start_cluster):
    cluster = start_cluster(queens=3)
    for number in range(3):
        leader = cluster.await_leader()
        leader.kill()
        result = hive("put", connect(cluster), "a", str(number), environment=environment())
        assert result.returncode == OK, result
        assert cluster.get("a") == str(number).encode()
        leader.start()
        await_(leader.is_up, "it is up again")


def test_a_write_whose_answer_is_lost_is_unknown(start_cluster):
    """Sent to a leader that is cut off: the write may or may not be applied, and the command says so."""
    cluster = start_cluster(queens=3, queen_options=["--request-timeout", "1s"])
    for _ in range(10):  # the leader may step down before the write arrives
        leader = cluster.await_leader()
        followers = cluster.followers()
        for queen in followers:
            queen.pause()
        result = hive("put", f"--connect={leader.address}", "a", "1", "--timeout", "3s", environment=environment())
        for queen in followers:
            queen.resume()
        if result.returncode == UNKNOWN:
            break
        assert result.returncode == UNAVAILABLE, result
    assert result.returncode == UNKNOWN
    assert b"hive get a" in result.stderr


def test_something_else_that_listens_there_is_no_cluster():
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = f"127.0.0.1:{server.getsockname()[1]}"
        result = hive("get", f"--connect={address}", "a", "--timeout", "300ms", environment=environment())
    assert result.returncode == UNAVAILABLE


@pytest.mark.parametrize(
    "arguments",
    [
        ["put"],
        ["put", "a", "b", "c"],
        ["get"],
        ["get", "a", "b"],
        ["get", "a", "--prefix", "b"],
        ["del"],
        ["submit"],
        ["tasks", "a", "b"],
        ["drones", "a"],
        ["status", "a"],
        ["get", "a", "--connect", "nowhere"],
        ["get", "a", "--timeout", "soon"],
        ["status", "--connect=127.0.0.1:1", "127.0.0.1:2"],  # with put, the second word is the key
        ["get", "a", "--bogus"],
        ["put", "a", "1", "--if-match", "x"],
    ],
    ids=" ".join,
)
def test_wrong_uses_end_with_2(shared, arguments):
    result = hive(*arguments, environment=environment(HIVE_CONNECT=shared.queens[0].address))
    assert (result.returncode, result.stdout) == (USAGE, b""), result
    assert b"hive" in result.stderr


def test_a_pipe_closed_by_its_reader_is_a_failure(shared):
    shared.put("v/big", b"x" * 1024 * 1024)
    with open("/dev/full", "wb") as full:
        result = subprocess.run(
            [HIVE, "get", connect(shared), "v/big"], stdout=full, stderr=subprocess.PIPE, env=environment(), check=False
        )
    assert result.returncode == FAILED and b"standard output" in result.stderr
    with open("/dev/full", "wb") as full:  # but a change that was made did not fail
        result = subprocess.run(
            [HIVE, "put", connect(shared), "v/full", "1"], stdout=full, stderr=subprocess.PIPE, env=environment(), check=False
        )
    assert result.returncode == INCOMPLETE and b"do not repeat it" in result.stderr
    assert shared.get("v/full") == b"1"


def test_shells_can_complete_keys_tasks_and_words(shared, run):
    assert run("put", "offer/key", "1")[0] == OK
    task = run("submit", "--name", "offered", "x")[1].strip()
    addresses = ",".join(queen.address for queen in shared.queens)

    def offers(*words):
        result = hive("--complete", *words, environment=environment(HIVE_CONNECT=addresses))
        return [line.split("\t")[0] for line in result.stdout.decode().splitlines()]

    def listed(*words):  # completion waits for the cluster only half a second
        return set(await_(lambda: offers(*words), "there are offers"))

    assert "offer/key" in listed("get", "off") and {task, "offered"} <= listed("tasks", "")
    shared.await_task(task)
    service = run("run", "--name", "offered-service", "--replicas", "1", "--label", "none=such", "--", "true")[1].strip()
    waiting = run("run", "--name", "offered-program", "--label", "none=such", "--", "true")[1].strip()
    offered = {"offered", "offered-service", "offered-program", task, service, waiting}
    assert offered & listed("stop", "") == offered - {"offered", task}
    assert offered & listed("scale", "") == {"offered-service", service}
    assert offers("tasks", "release", "") == []
    assert run("stop", service, waiting)[0] == OK
    assert offers("lock", "deploy", "--", "") == offers("lock", "deploy", "") == offers("run", "--", "") == [":command"]
    assert offers("lock", "deploy", "--", "ls", "-") == offers("run", "ls", "-") == [":file"]
    assert offers("members", "") == ["add", "init", "promote", "remove", "transfer"]
    members, drones = {queen.address for queen in shared.queens}, {drone.address for drone in shared.drones}
    assert listed("members", "remove", "") == members and offers("members", "add", "") == []
    assert drones < listed("drain", "") and not members & listed("drain", "")
    lease = run("lease", "grant", "60")[1].strip()
    assert lease in listed("lease", "renew", "") and offers("lease", "grant", "") == []
    assert lease in listed("put", "--lease", "") and "offer/key" in listed("watch", "--key", "")
    assert offers("snapshot", "--timeout", "1s", "save", "x") == [":file"]
    assert offers("put", "offer/key", "") == []


def test_completion_offers_no_key_that_a_shell_would_run(shared):
    """bash inserts what is offered without quotes."""
    hostile = ["$(reboot)", "`reboot`", ";reboot", "'", '"', "\\", "&", "|", ">x", "*", "!1", " x", "\x9b1m", "\x1b[1m"]
    keys = [f"plain{text}" for text in hostile] + ["--all", ":file", "~root", "plain/café:1"]
    for key in keys:
        shared.put(key, b"1")
    addresses = ",".join(queen.address for queen in shared.queens)
    offered = await_(lambda: hive("--complete", "get", "", environment=environment(HIVE_CONNECT=addresses)).stdout, "there are offers")
    assert [key for key in keys if f"{key}\t" in offered.decode().splitlines()] == ["plain/café:1"]


def test_files_of_the_joined_cluster_that_may_not_be_read_are_named(tmp_path):
    """As for another user of a queen's machine, with a link to its files."""
    files, link = tmp_path / "files", tmp_path / "hive" / ".joined"
    files.mkdir(mode=0o000)
    link.parent.mkdir()
    link.symlink_to(files)
    as_user = ["setpriv", "--bounding-set=-dac_override,-dac_read_search", "--"] if os.geteuid() == 0 else []
    for words in (["hive", "get", "a"], ["hive", "status"], ["hivetop", "--once"]):
        command = [*as_user, os.path.join(BUILD, "bin", words[0]), *words[1:]]
        result = subprocess.run(command, env=environment(XDG_STATE_HOME=str(tmp_path)), capture_output=True, text=True, check=False)
        assert result.returncode and "Permission denied" in result.stderr and ".joined/connect" in result.stderr, result
    files.chmod(0o700)
    link.unlink()
    assert "no cluster of 'launcher' is running" in hive("get", "a", environment=environment(XDG_STATE_HOME=str(tmp_path))).stderr.decode()


def test_a_variable_that_is_not_set_changes_nothing(shared, run):
    """hive stop "$task" stopped the newest task without a name, for example."""
    task = run("run", "--label", "none=such", "--", "true")[1].strip()
    for words in (["stop", ""], ["restart", task, ""], ["scale", "", "3"], ["update", "", "--", "true"], ["lock", "", "true"],
                  ["elect", "", "--", "true"], ["drain", ""], ["members", "remove", ""], ["tasks", "release", ""],
                  ["get", ""], ["del", ""], ["put", "", "x"]):  # fmt: skip
        status, output, errors = run(*words)
        assert (status, output) == (USAGE, "") and "an argument is empty" in errors, (words, errors)
    assert json.loads(run("tasks", task, "--json")[1])["state"] == "pending"
    for option in ("--connect", "--cluster"):  # another cluster would be changed
        result = hive("del", "--all", option, "", environment=environment(HIVE_CONNECT=shared.queens[0].address))
        assert result.returncode == USAGE and f"{option} is empty".encode() in result.stderr, result
    for words in (["watch", "--key", ""], ["run", "--check", "", "--", "true"], ["run", "--name", "", "true"]):
        status, _, errors = run(*words)
        assert status == USAGE and f"{words[1]} is empty" in errors, (words, errors)
    for key in ("", " ", "a ", " a"):  # HTTP drops spaces at the ends of a header
        assert run("put", "--idempotency-key", key, "a", "1")[0] == USAGE, key
    assert run("lock", "deploy", "--", "test", "-z", "")[0] == OK
    assert run("stop", task)[0] == OK
