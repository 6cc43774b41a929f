"""The output of programs, as 'hive logs' and 'hive run --wait' read it."""

import concurrent.futures
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

import pytest
from cluster import HIVE, PATIENCE_S, TOKEN, await_, call
from programs import await_program, run, start_drone, verb
from stoppable import stoppable


def test_the_output_of_python_can_be_read_while_it_runs(start_cluster, monkeypatch):
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    made = start_cluster(queens=1)
    start_drone(made)
    run(made, "--name", "ticker", "--", "python3", "-c", "import time; print('tick'); time.sleep(600)")
    await_(lambda: verb(made, "logs", "ticker").stdout == b"tick\n", "the output is there")


def test_run_gets_the_output_from_a_drone_that_is_restarted(cluster):
    command = [HIVE, "run", "--wait", "--name", "long", "--", "head", "-c", "1000000", "/dev/zero"]
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_")}
    variables = {**clean, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as reader:
        await_(lambda: b"succeeded" in verb(cluster, "tasks", "long").stdout, "it has ended")
        cluster.drones[0].kill()  # until now, the reader has waited for the pipe
        with concurrent.futures.ThreadPoolExecutor() as pool:
            output = pool.submit(reader.stdout.read)
            assert re.fullmatch(rb"hive: cannot read the output .*; trying again\n", reader.stderr.readline())
            cluster.drones[0].start()
            assert len(output.result()) == 1000000
        assert reader.wait(PATIENCE_S) == 0


def test_the_output_of_a_failed_attempt_can_be_read_after_the_restart(cluster, tmp_path):
    script = f"test -e {tmp_path}/again && exec echo fine; touch {tmp_path}/again; echo oops; exit 1"
    identity, _ = run(cluster, "--restart", "on-failure", "--", "sh", "-c", script)
    cluster.await_task(identity, "succeeded")
    printed = [verb(cluster, "logs", "--attempt", str(attempt), identity) for attempt in (1, 2, 3)]
    assert [result.stdout for result in printed] == [b"oops\n", b"fine\n", b""]
    assert [result.returncode for result in printed] == [0, 0, 5] and b"has no attempt 3" in printed[2].stderr
    followed = verb(cluster, "logs", "--follow", "--attempt", "1", identity)
    assert followed.returncode == 2 and b"cannot be combined" in followed.stderr


def test_logs_that_follow_a_waiting_task_print_all_of_its_output(cluster):
    identity, _ = run(cluster, "--label", "a=b", "--", "seq", "5")
    with subprocess.Popen([HIVE, "logs", "-f", "-n2", f"--connect={cluster.queens[0].address}", identity],
                          env={**os.environ, "HIVE_TOKEN": TOKEN}, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as reader:  # fmt: skip
        try:
            assert b"is waiting" in reader.stderr.readline()
            start_drone(cluster, "--label", "a=b")
            assert reader.communicate(timeout=PATIENCE_S)[0] == b"1\n2\n3\n4\n5\n"
        finally:
            reader.kill()


def test_logs_can_begin_with_the_last_lines_and_can_be_json_or_silent(cluster, tmp_path):
    identity, _ = run(cluster, "--", "sh", "-c", f"seq 30000; until test -e {tmp_path}/go; do sleep 0.1; done; printf 'e\\377'")
    await_(lambda: verb(cluster, "logs", identity).stdout.endswith(b"\n30000\n"), "all numbers are printed")
    for lines, output in (("0", b""), ("1", b"30000\n"), ("2", b"29999\n30000\n")):
        assert verb(cluster, "logs", "-n", lines, identity).stdout == output
        assert verb(cluster, "logs", "-n", lines, "--attempt", "1", identity).stdout == output
    assert len(verb(cluster, "logs", "-n", "50000", identity).stdout.splitlines()) == 30000
    assert verb(cluster, "logs", "--quiet", identity).stdout == b""
    with subprocess.Popen([HIVE, "logs", "--json", "-f", "-n1", f"--connect={cluster.queens[0].address}", identity],
                          env={**os.environ, "HIVE_TOKEN": TOKEN}, stdout=subprocess.PIPE) as reader:  # fmt: skip
        first = json.loads(reader.stdout.readline())
        (tmp_path / "go").touch()
        second = json.loads(reader.stdout.readline())
        assert reader.stdout.read() == b""
    end = first["from"] + len("30000\n")
    assert first == {"attempt": 1, "from": end - 6, "output": "30000\n"}
    assert second == {"attempt": 1, "from": end, "output": "Zf8=", "output_encoding": "base64"}


def test_logs_as_json_do_not_split_characters(cluster):
    identity, _ = run(cluster, "--", "python3", "-c", "print('x' + 'é€😀' * 100_000)")
    cluster.await_task(identity)
    parts = [json.loads(line) for line in verb(cluster, "logs", "--json", identity).stdout.splitlines()]
    assert len(parts) > 1 and not any("output_encoding" in part for part in parts)
    assert "".join(part["output"] for part in parts) == "x" + "é€😀" * 100_000 + "\n"


def test_a_slow_reader_gets_the_output_of_all_attempts(cluster, tmp_path):
    script = f"echo >> {tmp_path}/n; n=$(wc -l < {tmp_path}/n); echo attempt $n; [ $n = 1 ] && seq 100000; [ $n = 3 ]"
    command = [HIVE, "run", "--wait", "--name", "job", "--restart", "on-failure", "--", "sh", "-c", script]
    environment = {**os.environ, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as reader:
        await_(lambda: b"succeeded" in verb(cluster, "tasks", "job").stdout, "it has ended")
        assert [line for line in reader.stdout if "attempt" in line] == [f"attempt {n}\n" for n in (1, 2, 3)]
    assert reader.returncode == 0


def test_a_slow_reader_fails_if_the_rest_of_an_earlier_attempt_is_gone(cluster, tmp_path):
    script = f"test -e {tmp_path}/once && exit; touch {tmp_path}/once; seq 400000; false"
    command = [HIVE, "run", "--wait", "--name", "job", "--restart", "on-failure", "--", "sh", "-c", script]
    environment = {**os.environ, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE) as reader:
        reader.stdout.read(1)
        await_(lambda: b"succeeded" in verb(cluster, "tasks", "job").stdout, "it has ended")
        shutil.rmtree(next(pathlib.Path(cluster.directory, "data1", "tasks").glob("task-*.1")))
        reader.stdout.read()
    assert reader.returncode == 125


def test_run_reads_the_rest_of_an_attempt_once_its_drone_is_back(start_cluster, tmp_path):
    cluster = start_cluster(queens=1, queen_options=["--drone-lost", "60s"])
    drone = start_drone(cluster)
    script = f"test -e {tmp_path}/once && exit; touch {tmp_path}/once; echo begin; until [ -e {tmp_path}/go ]; do sleep 0.1; done; echo end; false"
    command = [HIVE, "run", "--wait", "--name", "job", "--restart", "on-failure", "--", "sh", "-c", script]
    environment = {**os.environ, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as reader:
        assert reader.stdout.readline() == b"begin\n"
        await_(lambda: b"running" in verb(cluster, "tasks", "job").stdout, "the queen knows of the start")
        drone.kill()
        assert any(b"cannot read" in line for line in reader.stderr)
        reader.send_signal(signal.SIGSTOP)
        (tmp_path / "go").touch()
        drone.start()
        await_(lambda: b"succeeded" in verb(cluster, "tasks", "job").stdout, "it has ended")
        reader.send_signal(signal.SIGCONT)
        assert reader.stdout.read() == b"end\n"
    assert reader.returncode == 0


def test_who_follows_the_output_also_gets_the_last_words_before_a_restart(cluster):
    identity, _ = run(cluster, "--", *stoppable("echo begin", "echo end"))
    clean = {k: v for k, v in os.environ.items() if not k.startswith("HIVE_") or k == "HIVE_TEST"}
    with subprocess.Popen([HIVE, "logs", "-f", identity], stdout=subprocess.PIPE,
                          env={**clean, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TOKEN": TOKEN}) as reader:  # fmt: skip
        assert reader.stdout.readline() == b"begin\n"
        time.sleep(1)  # until it asks rarely
        restarted = verb(cluster, "restart", identity)
        assert reader.stdout.readline() + reader.stdout.readline() == b"end\nbegin\n"
        stopped = verb(cluster, "stop", identity)
        assert (restarted.returncode, stopped.returncode) == (0, 0)
        assert reader.stdout.read() == b"end\n"


def test_a_filter_of_the_output_may_finish_after_the_program(cluster):
    script = "exec > >(cat > kept; sleep 0.05; cat kept); echo result"
    assert verb(cluster, "run", "--wait", "--", "bash", "-c", script).stdout == b"result\n"
    late = verb(cluster, "run", "--wait", "--", "bash", "-c", "exec > >(sleep 600; cat); echo result")
    assert late.returncode == 0 and b"what it left in the background was stopped" in late.stderr


def test_who_wants_the_output_of_a_program_that_fails_gets_the_reason(cluster, tmp_path):
    identity, _ = run(cluster, "--restart", "always", "--", "no-such-program")
    result = await_(lambda: (logs := verb(cluster, "logs", identity)).stderr and logs, "it is between two attempts")
    assert (result.returncode, result.stdout) == (0, b"")
    assert b"has no output (cannot run no-such-program: " in result.stderr
    script = f"test -e {tmp_path}/b && exit 0; test -e {tmp_path}/a && touch {tmp_path}/b; touch {tmp_path}/a; exit 3"
    result = verb(cluster, "run", "--wait", "--restart", "on-failure", "--", "sh", "-c", script)
    assert result.returncode == 0 and b"has failed, and will be restarted: exit code 3" in result.stderr


@pytest.mark.parametrize("command", ["watch --list big", "snapshot save -"])
def test_sigterm_ends_a_write_to_a_full_pipe(cluster, command):
    cluster.put("big", b"a" * 500_000)
    environment = {**os.environ, "HIVE_TOKEN": TOKEN, "HIVE_CONNECT": cluster.queens[0].address}
    with subprocess.Popen([HIVE, *command.split()], env=environment, stdout=subprocess.PIPE, bufsize=0) as writer:
        try:
            assert writer.stdout.read(1)
            writer.terminate()
            assert writer.wait(PATIENCE_S) == -signal.SIGTERM
        finally:
            writer.kill()


@pytest.mark.slow
def test_the_output_has_the_state_of_its_program_after_thousands_of_other_tasks(cluster):
    identity, _ = run(cluster, "--", "echo", "kept")
    drone = cluster.await_task(identity)["drone"]
    connection = http.client.HTTPConnection(drone, timeout=PATIENCE_S)
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
    for number in range(4096):  # without the queen, which would sync each one
        order = {"text": "text", "id": f"text-{number}", "attempt": 1, "queen": cluster.queens[0].address}
        connection.request("POST", "/do_task", json.dumps(order), headers)
        connection.getresponse().read()
    connection.close()
    assert call(drone, "GET", f"/tasks/{identity}?attempt=1").status == 404
    part = json.loads(call(drone, "GET", f"/tasks/{identity}/output?attempt=1").body)
    assert (part["state"], part["output"]) == ("succeeded", "kept\n")


def test_only_the_last_part_of_a_long_output_is_kept(cluster):
    identity, _ = run(cluster, "--", "sh", "-c", "yes 123456789 | head -c 20000000; echo the end")
    task = cluster.await_task(identity)
    kept, start = 0, 0
    while True:
        part = json.loads(call(task["drone"], "GET", f"/tasks/{identity}/output?from={start}").body)
        if not part["output"]:
            break
        assert start in (0, part["from"])
        start, kept, last = part["next"], kept + len(part["output"]), part["output"]
    assert start == 20000008 and last.endswith("the end\n")
    assert 4000000 < kept < 9000000


def test_logs_end_although_the_program_writes_faster_than_they_are_read(cluster):
    identity, _ = run(cluster, "yes")
    cluster.await_task(identity, "running")
    await_(lambda: json.loads(call(cluster.drones[0].address, "GET", f"/tasks/{identity}/output").body)["from"], "it is long")
    result = verb(cluster, "logs", identity)
    assert result.returncode == 0 and result.stdout and b"bytes are missing" in result.stderr
    result = verb(cluster, "logs", "-n", "1", identity)
    assert (result.returncode, result.stdout, result.stderr) == (0, b"y\n", b""), "nothing of the last line is missing"
    assert verb(cluster, "stop", identity).returncode == 0


def test_logs_fails_if_the_drone_is_down_also_before_the_first_successful_check(cluster):
    """Such a program has output, although it is not reported as running."""
    identity, _ = run(cluster, "--check", "false", "--", "sh", "-c", "echo starting; sleep 600")
    await_(lambda: verb(cluster, "logs", identity).stdout == b"starting\n", "it has begun")
    cluster.drones[0].kill()
    result = verb(cluster, "logs", identity)
    cluster.drones[0].start()  # it ends the program
    await_(cluster.drones[0].health, "the drone is back")
    assert result.returncode == 1, result


def test_run_has_the_status_of_its_program_although_the_reader_has_what_it_wanted(cluster):
    """The program ends only after grep."""
    line = f"{HIVE} run -w --connect {cluster.queens[0].address} -- sh -c 'echo hi; until test -e $0; do sleep 0.05; done; exit 3' $0"
    line += " | { grep -q hi; exec <&-; touch $0; }; echo ${PIPESTATUS[0]}"
    result = subprocess.run(["bash", "-c", line, f"{cluster.directory}/gone"], env={**os.environ, "HIVE_TOKEN": TOKEN},
                            capture_output=True, check=False, timeout=PATIENCE_S)  # fmt: skip
    assert (result.stdout, result.stderr) == (b"3\n", b"")


def test_logs_says_that_a_long_output_could_not_be_written(cluster):
    identity, _ = run(cluster, "seq", "100000")
    cluster.await_task(identity)
    with open("/dev/full", "wb") as full:
        result = subprocess.run([HIVE, "logs", identity, "--connect", cluster.queens[0].address], stdout=full, check=False,
                                stderr=subprocess.PIPE, env={**os.environ, "HIVE_TOKEN": TOKEN}, timeout=PATIENCE_S)  # fmt: skip
    assert result.returncode == 1 and result.stderr.count(b"No space left") == 1, result


def test_a_program_continues_if_its_output_cannot_be_written(cluster):
    # For new files of the drone and its programs, this is like a full disk.
    subprocess.run(["prlimit", f"--pid={cluster.drones[0].process.pid}", "--fsize=100000"], check=True)
    identity, _ = run(cluster, "--", "sh", "-c", "yes | head -c 300000; exit 0")
    task = cluster.await_task(identity)
    assert task["exit_code"] == 0 and "a part of its output is lost" in task["detail"]
    assert b"a part of its output is lost" in verb(cluster, "logs", identity).stderr
    waited = verb(cluster, "run", "--wait", "--", "sh", "-c", "yes | head -c 300000; exit 0")
    assert waited.returncode == 125 and b"a part of its output is lost" in waited.stderr


def test_ten_thousand_lines_a_second_arrive(cluster):
    script = "for part in 0 1 2 3 4 5 6 7 8 9; do seq $((part * 1000 + 1)) $((part * 1000 + 1000)); sleep 0.1; done"
    result = verb(cluster, "run", "--wait", "--", "sh", "-c", script)
    assert result.stdout.decode().split() == [str(number) for number in range(1, 10001)]


def test_following_a_service_says_that_its_instance_has_ended(cluster):
    service, _ = run(cluster, "--name", "up", "--replicas", "1", "--", "sh", "-c", "echo up; exec sleep 600")
    await_(lambda: verb(cluster, "logs", "up").stdout == b"up\n", "the instance runs")
    command = [HIVE, "logs", "--connect", cluster.queens[0].address, "-f", "up"]
    with subprocess.Popen(command, env={**os.environ, "HIVE_TOKEN": TOKEN}, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as follower:
        assert follower.stdout.readline() == b"up\n"
        verb(cluster, "restart", service)
        assert f"has ended; 'hive tasks {service}' shows" in follower.stderr.read().decode()


def test_logs_says_on_a_terminal_that_there_is_no_output_yet(cluster):
    identity, mark = run(cluster, "sleep", "600")
    await_program(cluster, identity, mark)
    assert verb(cluster, "logs", identity).stderr == b""
    screen, terminal = os.openpty()
    command = [HIVE, "logs", "--connect", cluster.queens[0].address, identity]
    subprocess.run(command, env={**os.environ, "HIVE_TOKEN": TOKEN}, stderr=terminal, check=True)
    os.write(terminal, b".")  # so that there is something to read in any case
    assert b"has no output yet" in os.read(screen, 1000)
    os.close(screen)
    os.close(terminal)


@pytest.mark.parametrize("script", ["seq 9 > ../output-build.log", "mkdir ../output-0", "ln -s /etc/passwd ../output-00"])
def test_a_file_that_a_program_puts_beside_its_output_is_not_taken_for_it(cluster, script):
    result = verb(cluster, "run", "--wait", "--", "sh", "-c", script)
    assert (result.returncode, result.stdout) == (0, b"")


@pytest.mark.parametrize("cut, rest", [("rm", "echo two"), ("truncate -s 0", "echo two"), ("rm", "true")])
def test_output_that_somebody_else_has_removed_is_reported_as_missing(cluster, cut, rest):
    script = f"echo one; until [ -s ../output-0 ]; do sleep 0.01; done; {cut} ../output-0; {rest}"
    identity, _ = run(cluster, "sh", "-c", script)
    cluster.await_task(identity, "succeeded")
    result = verb(cluster, "logs", identity)
    assert b"4 bytes are missing" in result.stderr and result.stdout == (b"" if rest == "true" else b"two\n")
