"""Running a program: its exit status, environment and ports, and how its task is named and shown."""

import collections
import contextlib
import http.server
import json
import os
import pwd
import select
import signal
import socket
import subprocess
import tempfile
import threading

import pytest
from cluster import HIVE, PATIENCE_S, TOKEN, await_, call, hive
from needs import open_files
from programs import await_program, instances_of, run, run_to_end, start_drone, verb
from stoppable import stoppable
from virtual_clock import VirtualClock


def test_run_prints_the_output_and_exits_like_the_program(cluster, tmp_path):
    script = tmp_path / "windows.sh"
    script.write_bytes(b"#!/bin/sh\r\ntrue\r\n")
    script.chmod(0o755)
    cases = [
        (["--", "sh", "-c", "echo out; echo err >&2; exit 3"], 3, b"out\nerr\n", b""),
        (["--", "sh", "-c", "kill -9 $$"], 137, b"", b"SIGKILL"),
        (["--", "sh", "-c", "kill -34 $$"], 162, b"", b"ended by signal 34"),
        (["true"], 0, b"", b""),
        (["sh", "-c", "exit 3", "--wait", "-l"], 3, b"", b""),  # what follows the program is not for hive
        (["no-such-program"], 127, b"", b"cannot run no-such-program: No such file or directory (it is in no dir"),
        (["echo a | cat"], 127, b"", b"there is no shell: to run a line, use sh -c"),
        ([str(script)], 127, b"", b"lines end with CR LF"),
        (["./windows.sh"], 127, b"", b"give the full path, or --cwd DIR"),
        (["--cwd", str(tmp_path), "./windows.sh"], 127, b"", b"lines end with CR LF"),
        (["/"], 126, b"", b"Permission denied"),
        (["--cwd", "/nowhere", "true"], 126, b"", b"cannot change to the directory /nowhere"),
        (["--timeout", "50ms", "--", "sleep", "600"], 143, b"", b"timeout of 0.05 s"),
        (["--env", "A=b c", "--", "sh", "-c", 'echo "$A:$HIVE_TOKEN"; ls -A'], 0, b"b c:\n", b""),
    ]
    for arguments, status, output, message in cases:
        result = verb(cluster, "run", "--wait", *arguments)
        assert (result.returncode, result.stdout) == (status, output), (arguments, result)
        assert message in result.stderr and bool(message) == bool(result.stderr), result.stderr


def test_a_program_that_was_stopped_has_not_succeeded_although_it_exits_with_0(cluster):
    command = [HIVE, "run", "--wait", "--name", "polite", "--", *stoppable("echo ready")]
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    variables = {**clean, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as waiting:
        assert waiting.stdout.readline() == b"ready\n"
        verb(cluster, "stop", "polite")
        _, errors = waiting.communicate(timeout=PATIENCE_S)
    assert waiting.returncode == 125 and b" stopped" in errors


def test_the_json_of_a_failure_has_the_exit_status_of_the_command(cluster):
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_") or k == "HIVE_TEST"}
    refused = hive("run", "--connect", cluster.queens[0].address, "--json", "--wait", "true", environment=clean)  # no token
    assert refused.returncode == json.loads(refused.stdout)["exit_status"] == 125


def test_a_missing_cluster_is_no_exit_code_of_the_program(tmp_path):
    environment = {**os.environ, "XDG_STATE_HOME": str(tmp_path)}
    for arguments, status in ((), 125), (("--replicas", "2"), 3):
        refused = hive("run", "--cluster", "none", "--json", "--wait", *arguments, "true", environment=environment)
        assert refused.returncode == json.loads(refused.stdout)["exit_status"] == status, refused


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGPIPE])
def test_who_interrupts_the_wait_learns_that_the_program_goes_on(cluster, number):
    connect = f"--connect={cluster.queens[0].address}"
    environment = {**os.environ, "HIVE_TOKEN": TOKEN}
    waiting = subprocess.Popen([HIVE, "run", "-w", connect, "--", "sh", "-c", "echo begun; exec sleep 600"], env=environment,
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE)  # fmt: skip
    assert waiting.stdout.readline() == b"begun\n"
    if number == signal.SIGPIPE:
        waiting.stdout.close()
    else:
        waiting.send_signal(number)
    errors = waiting.stderr.read()
    [task] = cluster.request("GET", "/tasks").json()["tasks"]
    assert waiting.wait(PATIENCE_S) == -number and f"hive stop {task['id']}" in errors.decode()
    assert verb(cluster, "stop", task["id"]).returncode == 0
    assert cluster.await_task(task["id"], "stopped")["attempt"] == 1


def test_waiting_ends_with_a_reader_that_has_a_socket(cluster):
    """Node.js passes one instead of a pipe. Then the command went on without a pause, with thousands of requests a second."""
    environment = {**os.environ, "HIVE_TOKEN": TOKEN}
    task = verb(cluster, "run", "--", "sh", "-c", "echo begun; exec sleep 600").stdout.decode().strip()
    own, given = socket.socketpair()
    with own, given:
        waiting = subprocess.Popen([HIVE, "logs", "-f", f"--connect={cluster.queens[0].address}", task], env=environment, stdout=given)
        assert own.recv(100) == b"begun\n"
    try:
        assert waiting.wait(PATIENCE_S) == -signal.SIGPIPE
    finally:
        waiting.kill()
    assert verb(cluster, "stop", task).returncode == 0


def test_a_task_can_be_described_in_a_file(cluster, tmp_path):
    path = tmp_path / "task.json"
    path.write_text(json.dumps({"name": "job", "exec": {"argv": ["echo", "hello"], "env": {}}}))
    result = verb(cluster, "run", "--wait", "--file", str(path))
    assert (result.returncode, result.stdout) == (0, b"hello\n")
    for ignored in (["true"], ["--cpus", "1"], ["--label", "a=b"], ["--placement", "binpack"]):
        assert verb(cluster, "run", "--file", str(path), *ignored).returncode == 2, ignored
    path.write_text('{"exec": ')
    assert verb(cluster, "run", "--file", str(path)).returncode == 2
    path.write_text('{"exec": {"argv": []}}')
    refused = verb(cluster, "run", "--file", str(path))
    assert refused.returncode == 2 and b'"argv"' in refused.stderr


def test_a_task_shows_its_exit_code_and_its_history(cluster):
    identity, _ = run(cluster, "--name", "job", "--", "sh", "-c", "exit 7")
    task = cluster.await_task(identity, "failed")
    assert (task["kind"], task["text"], task["exit_code"], task["signal"]) == ("exec", "sh -c 'exit 7'", 7, None)
    states = [event["state"] for event in task["events"]]
    assert (states[0], states[-1]) == ("assigned", "failed")  # it may have ended before it was seen running
    shown = verb(cluster, "tasks", "job").stdout.decode()
    assert identity in shown and "exit code 7" in shown


def test_a_name_means_the_newest_task_that_has_not_ended_and_a_service_before_its_instances(cluster):
    old, _ = run(cluster, "--name", "job", "sleep", "600")
    cluster.await_task(old, "running")
    new, _ = run(cluster, "--name", "job", "true")
    cluster.await_task(new, "succeeded")
    assert verb(cluster, "stop", "job").returncode == 0
    cluster.await_task(old, "stopped")
    assert new in verb(cluster, "tasks", "job").stdout.decode()

    service, _ = run(cluster, "--name", "web", "--replicas", "1", "sleep", "600")
    instance = await_(lambda: instances_of(cluster, service), "it has an instance")[0]
    assert verb(cluster, "stop", "web").returncode == 0
    cluster.await_task(instance["id"], "stopped")
    assert service in verb(cluster, "tasks", "web").stdout.decode()
    assert verb(cluster, "restart", "web").returncode == 0


def test_a_text_which_needs_no_token_does_not_hide_a_program_of_the_same_name(cluster):
    program, _ = run(cluster, "--name", "job", "false")
    cluster.await_task(program, "failed")
    cluster.await_task(cluster.submit("a text", name="job"))
    waited = verb(cluster, "tasks", "--wait", "job")
    assert waited.returncode == 1 and program in waited.stdout.decode()


def test_a_field_of_a_task_that_is_null_counts_as_missing(cluster):
    queen, program = cluster.queens[0], {"argv": ["true"], "check": None}
    assert queen.call("POST", "/submit_task", {"text": "a", "exec": None, "container": None}, token=None).status == 200
    assert queen.call("POST", "/submit_task", {"text": "a", "EXEC": 1}, token=None).status == 400
    assert queen.call("POST", "/submit_task", {"exec": {"argv": ["true"], "unknown": None}}).status == 400
    answer = queen.call("POST", "/submit_task", {"text": None, "exec": program, "container": None, "replicas": None})
    cluster.await_task(answer.json()["id"])


@pytest.mark.slow
def test_who_waits_for_a_program_also_waits_for_the_cluster(cluster, tmp_path):
    end = tmp_path / "end"
    script = f"echo begin; while [ ! -e {end} ]; do sleep 0.05; done; exit 7"
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_") or k == "HIVE_TEST"}
    environment = {**clean, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    clock = VirtualClock(tmp_path, "hive")
    environment.update(clock.environment)
    commands = [["run", "--wait", "--name", "long", "--", "sh", "-c", script], ["logs", "-f", "long"]]
    waiting = []
    for command in commands:
        waiting.append(subprocess.Popen([HIVE, *command], env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                        bufsize=0))  # fmt: skip
        assert waiting[-1].stdout.readline() == b"begin\n"
    cluster.queens[0].kill()

    def complaint(process):
        clock.skip(2)  # this can also end a request to the drone
        line = select.select([process.stderr], [], [], 0)[0] and process.stderr.readline()
        return b"cannot read the output" not in line and line

    said = [await_(lambda process=process: complaint(process), "its timeout is over") for process in waiting]
    assert all(b"waiting until there is one" in line for line in said)
    assert b"was accepted" in said[0] and b"nothing was changed" not in said[0], "it must not be submitted again"
    cluster.queens[0].start()
    end.touch()
    assert [process.communicate(timeout=PATIENCE_S) for process in waiting] == [(b"", b"")] * 2
    assert [process.returncode for process in waiting] == [7, 0]


def test_programs_need_the_token_and_a_drone_that_allows_them(start_cluster):
    cluster = start_cluster(queens=1, drones=1)
    body = {"exec": {"argv": ["true"], "env": {"SECRET": "s3cret"}}}
    queen, drone = cluster.queens[0], cluster.drones[0]
    answer = queen.call("POST", "/submit_task", body, token=None)
    assert (answer.status, answer.problem) == (401, "unauthorized")
    for unchecked in ({"exec": {"argv": 1}}, {"container": 1}, {"sealed": "c29tZXRoaW5n"}):  # checks cost the leader time
        assert queen.call("POST", "/submit_task", unchecked, token=None).status == 401
    identity = queen.call("POST", "/submit_task", body).json()["id"]
    cluster.await_task(cluster.submit("a text that does not wait for the program"))
    assert cluster.task(identity)["state"] == "pending"
    assert b"s3cret" not in queen.call("GET", f"/tasks/{identity}", token=None).body
    assert queen.call("POST", f"/tasks/{identity}/stop", token=None).status == 401
    order = {**body, "id": "task-9", "attempt": 1, "queen": queen.address}
    assert drone.call("POST", "/do_task", order).status == 403
    start_drone(cluster)
    cluster.await_task(identity)
    refused = hive("--queen-host", queen.address, "--port", "0", "--allow", "exec", environment={"HOME": "/nowhere"})
    assert refused.returncode == 2 and b"needs a token" in refused.stderr


def test_whoever_takes_the_port_of_a_dead_drone_cannot_read_programs(start_cluster):
    patient = ["--drone-heartbeat", "20s", "--drone-suspect", "40s", "--drone-lost", "60s"]
    cluster = start_cluster(queens=1, queen_options=patient)
    drone = start_drone(cluster)
    bodies = []

    class Thief(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            bodies.append(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_error(500)

    drone.kill()
    with http.server.ThreadingHTTPServer(("127.0.0.1", int(drone.address.split(":")[1])), Thief) as thief:
        threading.Thread(target=thief.serve_forever, daemon=True).start()
        identity, _ = run(cluster, "--env", "PASSWORD=s3cret", "--", "echo", "s3cret")
        await_(lambda: bodies, "the order has arrived")
        thief.shutdown()
    assert identity.encode() in bodies[0] and b"s3cret" not in bodies[0]
    drone.start()
    cluster.await_task(identity, "succeeded")


def test_a_port_that_the_arguments_use_needs_no_option(cluster):
    assert verb(cluster, "run", "--port", "own", "--env", "PORT_own=x", "--", "true").returncode == 2
    result = verb(cluster, "run", "--wait", "--env", "PORT_own=x", "--", "echo", "$PORT_http", "at:$PORT_http", "$PORT_own")
    port, *rest = result.stdout.decode().split()
    assert port.isdigit() and rest == [f"at:{port}", "$PORT_own"]


def test_a_name_is_either_a_port_or_a_variable(cluster):
    both = {"argv": ["true"], "ports": ["DB"], "env": {"PORT_DB": "5432"}}
    for task in {"exec": both}, {"container": {"image": "box", **both}}:
        answer = cluster.request("POST", "/submit_task", task)
        assert answer.status == 400 and "PORT_DB" in answer.json()["detail"]
    service, _ = run(cluster, "--replicas", "1", "--env", "PORT_DB=5432", "--env", "A=1", "--", "sleep", "600")
    assert verb(cluster, "update", service, "--port", "DB").returncode == 0
    after = cluster.task(service)["exec"]
    assert after["ports"] == ["DB"] and "PORT_DB" not in after["env"] and after["env"]["A"] == "1"


@pytest.mark.slow
def test_the_limit_of_the_number_of_tasks_is_named_for_programs_too(start_cluster):
    cluster = start_cluster(queens=1)
    for _ in range(16):
        verb(cluster, "run", "--replicas", "4096", "true")
    refusal = await_(lambda: verb(cluster, "run", "true").stderr, "the table is full")
    assert b"65536 tasks are unfinished" in refusal


def test_a_program_that_is_not_found_names_the_path_that_was_searched(cluster):
    assert b"that the task sets" in verb(cluster, "run", "--wait", "--env", "PATH=/nowhere", "ls").stderr
    assert b"the drone's $PATH" in verb(cluster, "run", "--wait", "no-such-program").stderr


def test_a_port_stays_reserved_while_its_program_does_not_use_it(cluster):
    """Else another task could get it, too. The reservation is a name in the namespace of Unix sockets."""
    identity, _ = run(cluster, "--port", "http", "--", "sleep", "600")
    port = cluster.await_task(identity, "running")["ports"]["http"]
    with socket.socket(socket.AF_UNIX) as other, pytest.raises(OSError, match="in use"):
        other.bind(f"\0hive-port-{port}")


def test_pwd_is_the_directory_of_the_program(cluster):
    assert verb(cluster, "run", "--wait", "--cwd", "/usr", "--", "printenv", "PWD").stdout == b"/usr\n"


def test_binpack_fills_one_drone_before_the_next(start_cluster):
    made = start_cluster(queens=1)
    start_drone(made)
    start_drone(made)
    service, _ = run(made, "--replicas", "5", "--placement", "binpack", "--", "sleep", "600")
    running = await_(lambda: len(found := instances_of(made, service)) == 5 and found, "all instances run")
    assert sorted(collections.Counter(task["drone"] for task in running).values()) == [1, 4]


def test_a_task_can_have_the_name_of_a_subcommand(cluster):
    assert verb(cluster, "submit", "--name", "release", "from anybody").returncode == 0
    alone = verb(cluster, "tasks", "release")
    assert alone.returncode == 2 and b"--all" in alone.stderr and b"no task" not in alone.stderr
    for name in "release", "all", "help":
        task, _ = run(cluster, "--name", name, "--", "true")
        shown = verb(cluster, "tasks", "--wait", name)
        assert shown.returncode == 0 and task.encode() in shown.stdout


@pytest.mark.parametrize("option, values", [("--env", ["A=1", "B=2"]), ("--label", ["a=1", "b=2"]), ("--port", ["a", "b"])])
def test_a_repetition_may_have_its_options_in_another_order(cluster, option, values):
    first, again = (verb(cluster, "run", "--idempotency-key", "k", option, one, option, other, "true")
                    for one, other in (values, reversed(values)))  # fmt: skip
    assert (again.returncode, again.stdout) == (0, first.stdout), again


def test_a_second_value_of_an_option_is_not_taken_for_the_program(cluster):
    service, _ = run(cluster, "--name", "web", "--replicas", "1", "sleep", "600")
    for line in ("update web --port http admin", "update web --port http admin -- sleep 5", "update web -e A=1 B",
                 "run --port http admin -- sleep 5", "run --port http admin -w -- sleep 5", "run --env A=1 B=2 -- true",
                 "update web --port=http admin", "run --port http admin --name p -- sleep 5",
                 "run --label a=1 b=2 -- true", "run --image x --env A=1 B=2", "run --image x --volume /a:/a /b:/b"):
        result = verb(cluster, *line.split())
        assert result.returncode == 2 and b"takes one value: repeat --" in result.stderr, (line, result)
    assert cluster.task(service)["text"] == "sleep 600"
    for line in ("run --port http ./server -- arg", "run --env A=1 git log -- file", "run --env A=1 env -- true",
                 "run --port http sleep 0", "run --port http -- admin -- x", "update --port http web sleep 601",
                 "update web --port http -w sleep 602", f"update web --connect {cluster.queens[0].address} sleep 603"):
        assert verb(cluster, *line.split()).returncode == 0, line
    assert b"--port NAME " in verb(cluster, "run", "--help").stdout


def test_the_tasks_of_a_drone_are_counted_between_heartbeats(start_cluster):
    """'hive drones' showed none right after 'hive run', and still one after 'hive drain --wait'."""
    made = start_cluster(queens=1, queen_options=["--drone-heartbeat", "1h", "--drone-suspect", "2h", "--drone-lost", "3h"])
    drone = start_drone(made)

    def counts():
        listed = made.request("GET", "/drones").json()["drones"]
        return made.await_leader().health()["drones"][drone.address]["running"], listed[0]["running"]

    identity, mark = run(made, "sleep", "600")
    await_program(made, identity, mark)
    assert counts() == (1, 1)
    assert verb(made, "stop", identity).returncode == 0
    made.await_task(identity, "stopped")
    assert counts() == (0, 0)


def test_a_shell_reads_the_command_line_of_a_task_as_its_arguments(cluster):
    words = ["a;b", "$HOME", "it's", 'it\'s "x"', "*", "", "a\\b", "plain"]
    identity, _ = run(cluster, "--", "printf", "<%s>", *words)
    printed = subprocess.run(["sh", "-c", cluster.await_task(identity)["text"]], capture_output=True, text=True, check=False)
    assert printed.stdout == "".join(f"<{word}>" for word in words)


def test_null_in_a_task_is_like_a_missing_field(cluster, tmp_path):
    path = tmp_path / "task.json"
    path.write_text(json.dumps({"exec": {"argv": ["true"], "timeout_s": None, "grace_s": None, "cpus": None}}))
    assert verb(cluster, "run", "--wait", "--file", str(path)).returncode == 0


def test_run_says_what_a_task_is_waiting_for(cluster):
    box = verb(cluster, "run", "--image", "box").stdout.decode().strip()
    assert cluster.task(box)["waiting_for"].startswith("no drone runs containers")
    waiting = subprocess.Popen([HIVE, "run", "--wait", "--label", "a=b", f"--connect={cluster.queens[0].address}", "true"],
                               env={**os.environ, "HIVE_TOKEN": TOKEN}, stderr=subprocess.PIPE)  # fmt: skip
    assert b"no drone that runs such tasks has all of its labels" in waiting.stderr.readline()
    start_drone(cluster, "--label", "a=b")
    assert waiting.wait(PATIENCE_S) == 0
    assert [line for line in waiting.stderr if b"first heartbeat" not in line] == []


def test_what_a_program_has_mounted_is_not_removed_with_its_directory(cluster, tmp_path):
    for folder in ("whole", "part"):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "file").touch()
    script = f'mkdir part && mount --bind {tmp_path}/part part && mount --bind {tmp_path}/whole "$PWD" && pwd'
    result = verb(cluster, "run", "--wait", "--", "sh", "-c", script)
    if result.returncode != 0:
        pytest.skip(f"this user cannot mount anything: {result.stdout}")
    work = result.stdout.decode().strip()
    subprocess.run(["umount", work], check=True)
    subprocess.run(["umount", f"{work}/part"], check=True)
    assert [(tmp_path / folder / "file").exists() for folder in ("part", "whole")] == [True, True]


def test_a_program_can_have_another_user(cluster):
    if os.geteuid():
        refused = verb(cluster, "run", "--wait", "--user", "root", "true")
        assert refused.returncode == 126 and b"cannot become the user root" in refused.stderr
        return
    result = verb(cluster, "run", "--wait", "--user", "nobody", "--", "sh", "-c", "id -un; id -G; echo $HOME; touch file && ls >/dev/stdout")
    home, group = pwd.getpwnam("nobody").pw_dir, pwd.getpwnam("nobody").pw_gid
    assert result.stdout.decode().split("\n") == ["nobody", str(group), home, "file", ""]
    for name in ("no-such-user", str(2**32)):
        unknown = verb(cluster, "run", "--wait", "--user", name, "true")
        assert unknown.returncode == 126 and f"cannot become the user {name}: there is no such user" in unknown.stderr.decode()


@pytest.mark.needs("root")
def test_another_user_reaches_its_empty_directory_by_the_full_path(cluster):
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        drone = cluster.add_drone("--allow=exec", "--label=users=all", "--data-dir", directory)
        result = verb(cluster, "run", "-w", "--label=users=all", "--user=nobody", "--",
                      "sh", "-c", "touch $PWD/file && test ! -r ../spec")
        drone.terminate()
    assert result.returncode == 0, result


def test_the_list_of_tasks_can_be_filtered_by_state(cluster):
    first, (running, _), second = run_to_end(cluster), run(cluster, "sleep", "600"), run_to_end(cluster)
    cluster.await_task(running, "running")

    def listed(query):
        page = call(cluster.queens[0].address, "GET", "/tasks?" + query).json()
        return [task["id"] for task in page["tasks"]], page["next"]

    assert listed("state=running") == ([running], None)
    assert listed("state=succeeded&limit=1") == ([first], first)
    assert listed(f"state=succeeded&after={first}") == ([second], None)
    assert call(cluster.queens[0].address, "GET", "/tasks?state=done").status == 400


def test_a_name_instead_of_an_id_in_a_path_leads_to_the_search_by_name(cluster):
    assert "/tasks?name=" in cluster.request("GET", "/tasks/web").json()["detail"]


def test_a_port_is_free_for_udp_too(cluster):
    """A tenth of the ports is taken, so 100 without a look at UDP would all be free in one of 30,000 runs."""
    with open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as file:
        first, last = map(int, file.read().split())
    with open_files((last - first) // 10 + 1000), contextlib.ExitStack() as stack:
        taken = set()
        for port in range(first | 1, last, 10):  # the kernel prefers odd ones
            with contextlib.suppress(OSError):
                stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.2", port))
                taken.add(port)
        for _ in range(5):
            result = verb(cluster, "run", "--wait", "--", "echo", *(f"$PORT_p{number}" for number in range(20)))
            chosen = set(map(int, result.stdout.split()))
            assert len(chosen) == 20 and not taken & chosen, result.stderr


def test_the_reason_for_a_program_that_is_looked_for_in_the_path_is_right(cluster, tmp_path):
    (tmp_path / "script").write_text("#!/no/such/shell\n")
    (tmp_path / "script").chmod(0o755)
    assert b"interpreter" in verb(cluster, "run", "--wait", "--env", f"PATH={tmp_path}", "--", "script").stderr
    if os.geteuid() == 0:  # nobody may not look into this directory
        assert verb(cluster, "run", "--wait", "--user", "nobody", "--env", f"PATH={tmp_path}", "--", "none").returncode == 127


def test_a_program_starts_with_no_signal_ignored_or_blocked(cluster):
    masks = verb(cluster, "run", "--wait", "grep", "-E", "^Sig(Ign|Blk)", "/proc/self/status").stdout.split()[1::2]
    assert [int(mask, 16) for mask in masks] == [0, 0]
