"""Leases, and what is built on them: `hive lock` and `hive elect`. Also `hive wait`, `/readyz` and `/leader`."""

import concurrent.futures
import contextlib
import glob
import http.client
import http.server
import json
import os
import re
import select
import signal
import socket
import subprocess
import sys
import threading
import time

import pytest
from cluster import HIVE, PATIENCE_S, SLOWNESS, await_, call, hive
from launched import LAUNCHER
from processes import free_ports, has_signal, is_alive
from virtual_clock import VirtualClock

# For tests that wait for the end of a lease. A holder loses its lock if it is held up for a third of this time.
SHORT = ("--ttl", "6s")


@pytest.fixture
def cluster(state):
    state.cluster(3)
    return state


def get(cluster, key):
    return hive("get", key, environment=cluster.environment)


def start(cluster, *arguments):
    return subprocess.Popen([HIVE, *arguments], env=cluster.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, text=True)  # fmt: skip


def children_of(pid):
    """The names of its child processes."""
    listed = subprocess.run(["ps", "--ppid", str(pid), "-o", "comm="], capture_output=True, text=True, check=False)
    return listed.stdout.split()


def await_job_control(pid):
    """`hive lock` takes that over a moment after it has started the command."""
    await_(lambda: has_signal(pid, "SigBlk", signal.SIGTSTP), "it watches the command")


def ask(address, path):
    connection = http.client.HTTPConnection(address, timeout=PATIENCE_S)
    connection.request("GET", path)
    return connection.getresponse()


def refused_requests(cluster):
    """How many requests the queens have refused so far: also those for a key that somebody else has."""
    texts = [ask(node["address"], "/metrics").read().decode() for node in cluster.ledger()["nodes"]]
    return sum(float(re.search(r'^hive_http_requests_total{status="4xx"} (.*)$', text, re.MULTILINE)[1]) for text in texts)


def end_of(process):
    output, errors = process.communicate(timeout=PATIENCE_S)
    return process.returncode, output, errors


def test_a_key_ends_with_its_lease_also_under_another_leader(cluster):
    lease = hive("lease", "grant", "6s", environment=cluster.environment).stdout.decode().strip()
    assert hive("put", "--lease", lease, "node", "up", environment=cluster.environment).returncode == 0
    cluster.order("kill", "leader")
    assert hive("lease", "renew", lease, environment=cluster.environment).returncode == 0
    assert get(cluster, "node").stdout == b"up"
    await_(lambda: get(cluster, "node").returncode == 5, "the key is gone")
    assert hive("lease", "renew", lease, environment=cluster.environment).returncode == 5
    assert hive("put", "--lease", lease, "node", "up", environment=cluster.environment).returncode == 5
    await_(lambda: lease not in hive("lease", environment=cluster.environment).stdout.decode(), "so is the lease")


def test_the_time_of_a_lease_runs_down_although_nothing_is_written(cluster):
    lease = hive("lease", "grant", "10s", environment=cluster.environment).stdout.decode().strip()

    def left_s():
        leases = json.loads(hive("lease", "--json", environment=cluster.environment).stdout)["leases"]
        return next(row["left_s"] for row in leases if str(row["lease"]) == lease)

    await_(lambda: left_s() < 9.5, "half a second has passed")
    assert hive("lease", "revoke", lease, environment=cluster.environment).returncode == 0


def test_a_lock_has_one_holder_at_a_time_and_rising_numbers(cluster, tmp_path):
    log = tmp_path / "log"
    command = f"echo + $HIVE_FENCE >> {log}; sleep 0.05; echo - $HIVE_FENCE >> {log}; exit 3"
    holders = [start(cluster, "lock", "job", "--", "sh", "-c", command) for _ in range(5)]
    assert [end_of(holder)[0] for holder in holders] == [3] * 5
    lines = log.read_text().split()
    fences = [int(number) for number in lines[1::2]]
    assert lines[0::2] == ["+", "-"] * 5 and fences[0::2] == fences[1::2] == sorted(set(fences))


def test_a_killed_holder_loses_the_lock_and_its_command(cluster, tmp_path):
    holder = start(cluster, "lock", *SHORT, "job", "--", "sh", "-c", f"echo $$ > {tmp_path}/pid; exec sleep 600")
    pid = await_(lambda: (tmp_path / "pid").exists() and (tmp_path / "pid").read_text().strip(), "it holds the lock")
    assert end_of(start(cluster, "lock", "--try", "job", "true"))[0] == 6
    assert end_of(start(cluster, "lock", "--timeout", "2.5", "job", "true"))[0] == 6
    holder.kill()
    holder.communicate()
    assert end_of(start(cluster, "lock", "job", "true"))[0] == 0
    await_(lambda: not is_alive(int(pid)), "its command has ended")


def test_a_holder_that_cannot_reach_the_cluster_ends_its_command_in_time(cluster, tmp_path):
    program = f"trap '' TERM; echo $$ > {tmp_path}/pid; while :; do sleep 0.05; done"
    holder = start(cluster, "lock", "--ttl", "3s", "job", "--", "sh", "-c", program)
    await_(lambda: (tmp_path / "pid").exists() and (tmp_path / "pid").read_text().strip(), "it holds the lock")
    for queen in ("q1", "q2", "q3"):
        cluster.order("pause", queen)
    status, _, errors = end_of(holder)
    assert status == 125 and "lost lock/job: sh was ended" in errors
    assert not is_alive(int((tmp_path / "pid").read_text()))


def test_an_election_is_won_while_the_first_queens_do_not_answer(cluster):
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        silent = [f"127.0.0.1:{server.getsockname()[1]}" for server in (first, second)]
        addresses = ",".join(silent + [node["address"] for node in cluster.ledger()["nodes"]])
        candidate = start(cluster, "elect", "--connect", addresses, "--ttl", "2s", "job", "echo", "elected")
        assert end_of(candidate)[:2] == (0, "elected\n")


def test_a_lock_is_taken_in_a_slow_cluster(cluster):
    cluster.order("slow", "50")
    assert end_of(start(cluster, "lock", "--ttl", "60s", "--timeout", "25s", "job", "echo", "held"))[:2] == (0, "held\n")


def test_a_lock_is_renewed_after_the_cluster_has_become_slow(cluster, tmp_path):
    """A write takes more than the first two seconds that a renewal gets."""
    script = f"{LAUNCHER} slow 60 >/dev/null; echo $HIVE_FENCE; until [ -e {tmp_path}/go ]; do sleep 0.1; done"
    clock = VirtualClock(tmp_path, "hive")
    cluster.environment.update(clock.environment)
    holder = start(cluster, "lock", "--ttl", "42s", "job", "sh", "-c", script)
    assert holder.stdout.readline()
    clock.skip(12)  # until shortly before the first renewal
    with pytest.raises(subprocess.TimeoutExpired):
        holder.wait(18)  # without a renewal, it gives up after two thirds of --ttl
    cluster.order("slow", "off")
    (tmp_path / "go").touch()
    assert end_of(holder)[0] == 0


def test_a_lock_that_cannot_be_released_is_reported(cluster):
    status, _, errors = end_of(start(cluster, "lock", "--ttl", "1h", "job", LAUNCHER, "kill", "q1", "q2", "q3"))
    assert status == 0 and "may stay taken for --ttl" in errors


def test_an_interrupted_election_ends_also_if_it_is_lost_meanwhile(cluster):
    script = "trap 'echo interrupted' INT; echo begun; while :; do sleep 0.05; done"
    candidate = start(cluster, "elect", "job", "sh", "-c", script)
    assert candidate.stdout.readline() == "begun\n"
    candidate.send_signal(signal.SIGINT)
    assert candidate.stdout.readline() == "interrupted\n"
    assert hive("del", "elect/job", environment=cluster.environment).returncode == 0
    assert end_of(candidate)[:2] == (125, "")


def test_a_command_that_ends_while_a_renewal_gets_no_answer_has_not_lost_the_lock(cluster):
    """It is given up after 8 s, when the second renewal has timed out."""
    began = time.monotonic()
    holder = start(cluster, "lock", "--ttl", "12s", "job", "sh", "-c", "echo begun; sleep 7.3; echo done")
    assert holder.stdout.readline() == "begun\n"
    cluster.order("pause", "queens")
    is_in_time = holder.stdout.readline() == "done\n" and time.monotonic() - began < 7.9
    status = end_of(holder)[0]
    if not is_in_time:
        pytest.skip("the machine was too busy to end the command in time")
    assert status == 0


def test_a_signal_during_a_renewal_ends_all_processes_of_the_command(cluster):
    script = "trap 'exit 1' TERM; (trap '' TERM; exec sleep 600) >/dev/null 2>&1 & echo $$ $!; wait"
    holder = start(cluster, "lock", "--ttl", "6s", "job", "sh", "-c", script)
    shell, worker = map(int, holder.stdout.readline().split())
    cluster.order("pause", "queens")
    time.sleep(2.3)  # renewals begin after a third of the time, and get no answer
    for pid in (holder.pid, shell):
        with contextlib.suppress(ProcessLookupError):  # between two renewals, the holder ends the shell at once
            os.kill(pid, signal.SIGTERM)
    cluster.order("resume", "queens")
    end_of(holder)
    is_left = is_alive(worker)
    if is_left:
        os.kill(worker, signal.SIGKILL)
    assert not is_left


def test_a_lost_lock_ends_all_processes_of_the_command(cluster, tmp_path):
    program = f"(trap '' TERM; echo $BASHPID > {tmp_path}/pid; while :; do sleep 0.05; done) & sleep 600"
    holder = start(cluster, "lock", "job", "--", "bash", "-c", program)
    pid = int(await_(lambda: (tmp_path / "pid").exists() and (tmp_path / "pid").read_text().strip(), "it holds the lock"))
    lease = hive("lease", environment=cluster.environment).stdout.decode().splitlines()[1].split()[0]
    assert hive("lease", "revoke", lease, environment=cluster.environment).returncode == 0
    assert end_of(holder)[0] == 125
    await_(lambda: not is_alive(pid), "the process in the background has ended, too")


CHAIN = "import os, time\nend = time.monotonic() + 20\nwhile time.monotonic() < end and not os.fork():\n    pass\nos._exit(0)"


@pytest.mark.parametrize("is_lost", [False, True])
def test_a_process_that_keeps_starting_its_successor_is_ended(cluster, is_lost):
    """None of them lives as long as a search in /proc takes. All have the pipe, so its end shows that none is left."""
    holder = start(cluster, "lock", *SHORT, "job", "--", "sh", "-c", '"$0" -c "$1"; echo; exec sleep 600', sys.executable, CHAIN)
    holder.stdout.readline()
    if is_lost:
        assert hive("del", "lock/job", environment=cluster.environment).returncode == 0
    else:
        holder.terminate()
    assert holder.wait(PATIENCE_S) == (125 if is_lost else 143)
    assert select.select([holder.stdout], [], [], 0)[0] and holder.stdout.read() == ""


def test_a_process_that_keeps_starting_its_successor_is_stopped_with_the_holder(cluster):
    program = "import os\nos.setsid()\n" + CHAIN
    command = [HIVE, "lock", *SHORT, "job", "--", "sh", "-c", '"$0" -c "$1"; echo; exec sleep 600', sys.executable, program]
    with subprocess.Popen(command, env=cluster.environment, stdout=subprocess.PIPE, process_group=0) as holder:

        def states():
            with open(f"/proc/{holder.pid}/task/{holder.pid}/children", encoding="ascii") as children:
                return [state_of(pid) for pid in children.read().split()]

        holder.stdout.readline()
        await_job_control(holder.pid)
        try:
            holder.send_signal(signal.SIGTSTP)
            await_(lambda: state_of(holder.pid) == "T", "it is stopped")
            await_(lambda: states().count("T") >= 2 and set(states()) <= {"T", "Z"}, "the shell and the chain are stopped")
        finally:
            holder.terminate()
            holder.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("verb", ["lock", "elect"])
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_a_signal_ends_a_command_that_is_stopped(cluster, verb, number):
    holder = start(cluster, verb, "job", "--", "sh", "-c", "echo $$; kill -STOP $$")
    pid = int(holder.stdout.readline())
    await_(lambda: state_of(pid) == "T", "it is stopped")
    holder.send_signal(number)
    assert end_of(holder)[0] == 128 + number


@pytest.mark.parametrize("case", ["waits", "ends-first", "lost"])
def test_a_stopped_process_of_the_command_can_clean_up(cluster, case):
    # After a loss, it gets SIGTERM from both hive and its parent.
    worker = "trap 'trap : TERM; echo cleaned; exit' TERM; echo $$; kill -STOP $$; while :; do sleep 0.05; done"
    trap = "trap 'kill $!; wait; exit 1' TERM;" if case != "ends-first" else ""
    holder = start(cluster, "lock", "--ttl", f"{6 * SLOWNESS}s", "job", "--", "sh", "-c", trap + 'sh -c "$0" & wait', worker)
    pid = int(holder.stdout.readline())
    await_(lambda: state_of(pid) == "T", "it is stopped")
    if case == "lost":
        assert hive("del", "lock/job", environment=cluster.environment).returncode == 0
    else:
        holder.terminate()
    assert end_of(holder)[1] == "cleaned\n"


def test_a_command_is_asked_once_to_end_when_the_lock_is_lost(cluster, tmp_path):
    """For many programs, a second SIGTERM means that they have no time to finish."""
    program = f"trap 'echo asked' TERM; echo > {tmp_path}/held; while :; do sleep 0.05; done"
    holder = start(cluster, "lock", "job", "--", "sh", "-c", program)
    await_((tmp_path / "held").exists, "it holds the lock")
    lease = hive("lease", environment=cluster.environment).stdout.decode().splitlines()[1].split()[0]
    assert hive("lease", "revoke", lease, environment=cluster.environment).returncode == 0
    assert end_of(holder)[:2] == (125, "asked\n")


@pytest.mark.parametrize("number, is_stubborn", [(signal.SIGTERM, False), (signal.SIGTERM, True), (signal.SIGHUP, False),
                                                 (signal.SIGQUIT, False), (signal.SIGUSR1, False)])  # fmt: skip
def test_a_stopped_holder_keeps_the_lock_until_all_processes_of_the_command_have_ended(cluster, tmp_path, number, is_stubborn):
    program = f"{'trap : TERM;' * is_stubborn} echo $$ > {tmp_path}/pid; while :; do sleep 0.05; done"
    script = f"bash -c '{program}' & wait"  # the shell does not pass signals on
    shell = ["env", "--default-signal=QUIT",  # which is ignored if the tests run in the background of a script
             "sh", "-c", f'sleep 600 & echo $! > {tmp_path}/older; exec "$@"', "sh"]  # its child is not of COMMAND
    holder = subprocess.Popen([*shell, HIVE, "lock", *SHORT, "job", "--", "sh", "-c", script], env=cluster.environment)
    pid = int(await_(lambda: (tmp_path / "pid").exists() and (tmp_path / "pid").read_text().strip(), "it holds the lock"))
    holder.send_signal(number)
    assert end_of(start(cluster, "lock", "job", "true"))[0] == 0
    assert not is_alive(pid)
    assert holder.wait(PATIENCE_S) == 128 + number
    os.kill(int((tmp_path / "older").read_text()), signal.SIGKILL)


def test_an_interactive_shell_may_leave_processes_behind_also_after_ctrl_c(cluster, open_terminal):
    """It takes the terminal for itself, so the signal does not reach hive."""
    terminal = open_terminal(cluster.environment)
    terminal.type(f"PS1=locked: {HIVE} lock job -- sh -i; echo ended-$?")
    terminal.press("Enter")
    terminal.await_text("^locked:")
    terminal.press("C-c")
    await_(lambda: len(re.findall("^locked:", terminal.text(), re.M)) == 2, "the shell prompts again")
    terminal.type("sleep 600 & echo pid-$!; exit 0")
    terminal.press("Enter")
    terminal.await_text("ended-0")
    pid = int(re.search(r"pid-(\d+)", terminal.text())[1])
    assert is_alive(pid)
    os.kill(pid, signal.SIGKILL)


def test_children_of_the_shell_do_not_end_the_wait(cluster, tmp_path):
    holder = start(cluster, "lock", "job", "--", "sh", "-c", f"echo > {tmp_path}/held; sleep 3")
    await_((tmp_path / "held").exists, "it holds the lock")
    command = ["sh", "-c", f"sleep 0.5 & exec {HIVE} lock job true"]
    assert subprocess.run(command, env=cluster.environment, check=False).returncode == 0
    assert end_of(holder)[0] == 0


def test_an_elected_program_is_started_again_after_an_outage(cluster, tmp_path):
    program = f"trap '' TERM; sleep 9 >&- 2>&- & trap - TERM; echo $HIVE_FENCE >> {tmp_path}/log; exec sleep 600"
    candidate = start(cluster, "elect", *SHORT, "--timeout", "3s", "boss", "--", "sh", "-c", program)
    await_(lambda: "sleep" in children_of(candidate.pid), "it runs")
    for queen in ("q1", "q2", "q3"):
        cluster.order("pause", queen)
    await_(lambda: "sleep" not in " ".join(children_of(candidate.pid)), "its program was ended")
    for queen in ("q1", "q2", "q3"):
        cluster.order("resume", queen)
    await_(lambda: len((tmp_path / "log").read_text().split()) == 2, "it is elected again")
    first, second = map(int, (tmp_path / "log").read_text().split())
    assert second > first
    candidate.terminate()
    end_of(candidate)


def test_a_candidate_waits_for_a_cluster_that_does_not_run_yet(cluster, tmp_path):
    """As after a power failure, when all machines start at once."""
    cluster.order("stop", "queens")
    candidate = start(cluster, "elect", "boss", "--", "sh", "-c", f"echo > {tmp_path}/begun; exec sleep 600")
    limited = start(cluster, "elect", "--timeout", "0.1", "boss", "true")
    assert "trying again until there is an answer: " in candidate.stderr.readline()
    assert end_of(limited)[0] == 3
    cluster.order("restart", "all")
    await_((tmp_path / "begun").exists, "it is elected")
    candidate.terminate()
    end_of(candidate)


def test_a_stopped_election_does_not_start_its_program_again(cluster, tmp_path):
    """As when the machine is shut down, and the queens end while the program still does."""
    program = f"cd {tmp_path}; trap 'echo >told' TERM; echo >begun; while :; do sleep 0.05; done"
    candidate = start(cluster, "elect", *SHORT, "boss", "--", "sh", "-c", program)
    await_((tmp_path / "begun").exists, "it runs")
    candidate.terminate()
    await_((tmp_path / "told").exists, "it is asked to end")
    for queen in ("q1", "q2", "q3"):
        cluster.order("pause", queen)
    assert end_of(candidate)[0] == 125


def test_an_elected_program_moves_to_the_next_candidate(cluster, tmp_path):
    candidates = []
    for name in ("one", "two"):
        program = f"echo {name} >> {tmp_path}/log; exec sleep 600"
        candidates.append(start(cluster, "elect", "boss", "--", "sh", "-c", program))
        await_(lambda: get(cluster, "elect/boss").returncode == 0 and (tmp_path / "log").read_text(), "somebody leads")
    assert (tmp_path / "log").read_text() == "one\n"
    candidates[0].send_signal(signal.SIGTERM)
    assert end_of(candidates[0])[0] == 128 + signal.SIGTERM
    await_(lambda: (tmp_path / "log").read_text() == "one\ntwo\n", "the other one takes over")
    candidates[1].send_signal(signal.SIGINT)
    assert end_of(candidates[1])[0] == -signal.SIGINT


@pytest.mark.parametrize("ignored, name", [(signal.SIGHUP, "HUP"), (signal.SIGINT, "INT")])
def test_a_candidate_that_ignores_a_signal_goes_on_waiting(cluster, ignored, name):
    """As with 'nohup hive elect' on two machines, whose users log out, and with '&' in a script that gets Ctrl-C."""
    leader = start(cluster, "elect", "job", "sleep", "600")
    await_(lambda: get(cluster, "elect/job").returncode == 0, "there is a leader")
    shell = ["sh", "-c", f"trap '' {name}; exec \"$@\"", "sh"]
    before = refused_requests(cluster)
    candidate = subprocess.Popen([*shell, HIVE, "elect", "job", "sleep", "600"], env=cluster.environment,
                                 stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)  # fmt: skip
    await_(lambda: refused_requests(cluster) > before, "it is a candidate")
    candidate.send_signal(ignored)
    leader.terminate()
    end_of(leader)
    await_(lambda: candidate.poll() is not None or "sleep" in children_of(candidate.pid), "it has been elected, or has ended")
    assert candidate.poll() is None
    candidate.terminate()
    candidate.wait(PATIENCE_S)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGHUP, signal.SIGUSR1])
def test_no_worker_outlives_the_lock_if_a_trap_ends_the_command(cluster, number):
    script = "trap 'exit 0' INT HUP; trap 'exit 1' USR1; sleep 600 >/dev/null 2>&1 & echo $!; wait"
    holder = start(cluster, "lock", "job", "--", "sh", "-c", script)
    worker = int(holder.stdout.readline())
    holder.send_signal(number)
    holder.communicate(timeout=PATIENCE_S)
    has_survived = is_alive(worker)
    if has_survived:
        os.kill(worker, signal.SIGKILL)
    assert not has_survived


def test_ready_and_leader_are_for_load_balancers(cluster):
    def statuses(path):
        return sorted(ask(node["address"], path).status for node in cluster.ledger()["nodes"])

    await_(lambda: statuses("/readyz") == [200, 200, 200] and statuses("/leader") == [200, 503, 503], "there is a leader")


def test_wait_returns_when_the_cluster_is_ready(state):
    waiting = subprocess.Popen([HIVE, "wait", "--drones", "1"], env=state.environment)
    assert subprocess.run([HIVE, "wait", "--timeout", "100ms"], env=state.environment, capture_output=True,
                          check=False).returncode == 3  # fmt: skip
    for wrong in (["--connect", "nowhere"], ["--cluster", ""]):  # waiting does not help
        result = subprocess.run([HIVE, "wait", *wrong], env=state.environment, capture_output=True, timeout=PATIENCE_S, check=False)
        assert result.returncode == 2 and wrong[0].encode() in result.stderr
    state.cluster(1, 1)
    assert waiting.wait(PATIENCE_S) == 0


@pytest.mark.needs("root")
@pytest.mark.parametrize("form", ["{} & wait", "exec {}"])
def test_a_process_that_cannot_be_killed_is_reported_and_awaited(cluster, form):
    """Like one that sudo has started. A second one must not begin beside it."""
    script = form.format("setpriv --reuid 65534 sh -c 'echo $$; exec sleep 600'")
    process = subprocess.Popen(["setpriv", "--bounding-set", "-kill", HIVE, "elect", "db", "--", "sh", "-c", script],
                               env=cluster.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)  # fmt: skip
    survivor = int(process.stdout.readline())
    hive("del", "elect/db", environment=cluster.environment)
    assert "cannot be killed" in process.stderr.readline()
    assert get(cluster, "elect/db").returncode == 5
    os.kill(survivor, signal.SIGKILL)
    assert "was ended" in process.stderr.readline()
    os.kill(int(process.stdout.readline()), signal.SIGKILL)  # it was elected again
    assert end_of(process)[0] == (128 + signal.SIGKILL if form.startswith("exec") else 0)


def state_of(pid):
    with open(f"/proc/{pid}/stat", encoding="ascii") as file:
        return file.read().rpartition(")")[2].split()[0]


def holder_of(pid):
    """The `hive` among its ancestors."""
    while not os.path.samefile(f"/proc/{pid}/exe", HIVE):
        pid = int(subprocess.check_output(["ps", "-o", "ppid=", str(pid)]))
    return pid


def start_on_terminal(terminal, line):
    """Returns the pid of the shell that `line` starts as its last program."""
    terminal.type(line + " sh -c 'echo pid-$$; exec sleep 600'")
    terminal.press("Enter")
    terminal.await_text(r"pid-\d+")
    return int(re.search(r"pid-(\d+)", terminal.text())[1])


@pytest.mark.parametrize("number", [signal.SIGTTIN, signal.SIGTTOU])
def test_all_processes_stop_if_a_background_job_uses_the_terminal(cluster, number):
    command = [HIVE, "lock", "--ttl", "1m", "a", "--", "sh", "-c", "setsid sh -c 'echo $$; exec sleep 60' & wait"]
    with subprocess.Popen(command, env=cluster.environment, stdout=subprocess.PIPE, process_group=0) as lock:
        other = int(lock.stdout.readline())
        await_job_control(lock.pid)
        try:
            await_(lambda: lock.send_signal(number) or state_of(lock.pid) == "T", "it is stopped")
            assert state_of(other) == "T"
        finally:
            lock.terminate()
            lock.send_signal(signal.SIGCONT)


def test_a_lock_is_kept_if_the_first_queen_does_not_reach_the_leader(cluster):
    first, _, leader = [node["address"] for node in cluster.ledger()["nodes"]]
    assert hive("members", "transfer", leader, environment=cluster.environment).returncode == 0
    ttl_s = 9 * SLOWNESS  # after a renewal without an answer, a sixth of it is left for another one
    with start(cluster, "lock", "--connect", f"{first},{leader}", "--ttl", f"{ttl_s}s", "a", "--", "sleep", str(ttl_s)) as lock:
        await_(lambda: children_of(lock.pid), "the command runs")
        cluster.order("cut", "--one-way", "q1", "q3")
        assert lock.wait(PATIENCE_S) == 0, lock.stderr.read()


def test_a_lock_gives_up_if_its_lease_is_always_over_before_the_answer(state):
    state.cluster(3, 0, "--election-timeout", "1-2s")
    state.order("delay", "leader", "queens", "200ms")
    result = hive("lock", "--ttl", "500ms", "--try", "--timeout", "2s", "a", "--", "true", environment=state.environment)
    assert result.returncode == 3 and b"more than half of --ttl" in result.stderr, result


def test_a_lock_that_gives_up_reports_an_earlier_request_that_may_have_taken_it():
    class Leader(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = b'{"status": "READY", "mode": "QUEEN", "raft_state": "LEADER", "term": 1}'
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_PUT(self):  # it dies without an answer
            server.shutdown()
            server.socket.close()

    with http.server.ThreadingHTTPServer(("127.0.0.1", free_ports(1)), Leader) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        result = hive("lock", f"--connect=127.0.0.1:{server.server_port}", "--timeout", "3s", "a", "--", "true")
    assert result.returncode == 4 and b"lock/a may stay taken" in result.stderr, result


def test_after_a_late_answer_a_lock_waits_for_its_rival():
    """The first request is granted when the lease is over. Then a rival has the key."""
    requests = []

    class Leader(http.server.BaseHTTPRequestHandler):
        def answer(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if self.path.startswith("/kv/"):
                requests.append(self.command)
            if self.command == "PUT":
                time.sleep(0.5)
            body = b'{"status": "READY", "mode": "QUEEN", "raft_state": "LEADER", "term": 1}'
            self.send_response(200)
            self.send_header("ETag", '"7"')
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_PUT = do_DELETE = answer

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Leader) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        result = hive("lock", f"--connect=127.0.0.1:{server.server_port}", "--ttl", "500ms", "--try", "a", "--", "true")
        server.shutdown()
    assert result.returncode == 6 and requests.count("DELETE") <= 1, (result, requests)


def test_those_who_wait_for_the_end_of_a_lease_append_one_entry_each(start_cluster):
    cluster = start_cluster(queens=1)
    lease = cluster.request("POST", "/leases", {"ttl_s": 600}).json()["lease"]  # a new leader is not ready at once
    leader = cluster.await_leader()
    for batch in range(100):
        puts = [{"op": "put", "key": f"{batch}/{number}", "value": "", "lease": lease} for number in range(64)]
        assert leader.call("POST", "/txn", {"success": puts}).status == 200
    last = leader.health()["log"]["last"]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        statuses = list(pool.map(lambda _: leader.call("DELETE", f"/leases/{lease}").status, range(8)))
    assert 200 in statuses and set(statuses) <= {200, 404} and leader.call("GET", "/kv").json()["entries"] == []
    assert leader.health()["log"]["last"] - last <= 6400 + 8 + 2  # the leader removes the empty lease


def test_the_end_of_a_lease_is_not_confirmed_while_it_has_keys(cluster):
    addresses = [node["address"] for node in cluster.ledger()["nodes"]]
    assert hive("members", "transfer", addresses[0], environment=cluster.environment).returncode == 0
    lease = call(addresses[0], "POST", "/leases", {"ttl_s": 600}, token=None).json()["lease"]
    for batch in range(100):
        puts = [{"op": "put", "key": f"{batch}/{number}", "value": "", "lease": lease} for number in range(64)]
        assert call(addresses[0], "POST", "/txn", {"success": puts}, token=None).status == 200
    cluster.order("delay", "q1", "queens", "20ms")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        ended = pool.submit(call, addresses[0], "DELETE", f"/leases/{lease}", token=None)
        await_(lambda: json.load(ask(addresses[0], f"/leases/{lease}"))["keys"] < 6400, "the first keys are deleted")
        cluster.order("partition", "q1")
        assert ended.result().status == 504


def test_fg_is_not_missed_while_the_command_is_being_suspended(cluster):
    """The outer one of two nested locks can stop the inner one at that moment."""
    command = [HIVE, "lock", "--ttl", "1m", "a", "--", "cat"]
    with subprocess.Popen(command, env=cluster.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, process_group=0) as lock:

        def is_suspending():
            return not has_signal(lock.pid, "ShdPnd", signal.SIGTSTP) and state_of(lock.pid) != "R"

        lock.stdin.write(b"runs\n")
        lock.stdin.flush()
        lock.stdout.readline()
        await_job_control(lock.pid)
        lock.send_signal(signal.SIGTSTP)
        while not is_suspending():  # without a pause, since that takes only 50 ms
            pass
        lock.send_signal(signal.SIGCONT)
        lock.stdin.close()
        try:
            assert lock.wait(PATIENCE_S) == 0
        finally:
            lock.kill()


def test_no_process_stays_stopped_if_the_command_has_ended_during_ctrl_z(cluster):
    script = "setsid sh -c 'echo $PPID $$; exec sleep 60' & wait"
    command = [HIVE, "lock", "--ttl", "1m", "a", "--", "sh", "-c", script]
    with subprocess.Popen(command, env=cluster.environment, stdout=subprocess.PIPE, process_group=0) as lock:
        shell, other = map(int, lock.stdout.readline().split())
        await_job_control(lock.pid)
        await_(lambda: lock.send_signal(signal.SIGTSTP) or state_of(lock.pid) == "T", "it is stopped")
        os.kill(shell, signal.SIGKILL)
        await_(lambda: not is_alive(shell), "the command has ended")
        lock.send_signal(signal.SIGCONT)
        lock.wait(PATIENCE_S)  # a stopped process would ignore SIGTERM, and keep the lock for most of --ttl
        assert not is_alive(other)


@pytest.mark.parametrize("wrapper", ["", """sh -c '"$@"; true' sh"""], ids=["directly", "in a script"])
def test_keys_reach_a_command_with_a_process_group_of_its_own(cluster, open_terminal, wrapper):
    """The terminal does not send them there. After Ctrl-Z, the command would run on without the lock."""
    terminal = open_terminal(cluster.environment)
    program = start_on_terminal(terminal, f"{HIVE} lock --ttl 1m a -- {wrapper} timeout 600")
    await_job_control(holder_of(program))
    terminal.press("C-z")
    await_(lambda: state_of(program) == "T", "it is stopped")
    terminal.press("fg", "Enter")
    await_(lambda: state_of(program) != "T", "it continues")
    if wrapper:
        os.kill(program, signal.SIGKILL)  # the shell waits for it, also after Ctrl-C
    else:
        terminal.press("C-c")
    await_(lambda: not is_alive(program) and get(cluster, "lock/a").returncode == 5, "it has ended, and the lock is free")


def test_the_command_ends_with_the_terminal_if_hive_leads_the_session(cluster, open_terminal):
    terminal = open_terminal(cluster.environment)
    program = start_on_terminal(terminal, f"exec {HIVE} lock --ttl 1m a --")
    terminal.tmux("kill-window")
    await_(lambda: not is_alive(program) and get(cluster, "lock/a").returncode == 5, "it has ended, and the lock is free")


def test_the_command_is_not_started_after_a_signal(start_cluster, tmp_path):
    queen = start_cluster(queens=1).await_leader()
    queen.pause()
    process = subprocess.Popen([HIVE, "lock", "--connect", queen.address, "a", "--", "touch", tmp_path / "ran"],
                               env={**os.environ, "HIVE_SUPERVISOR": f"{os.getpid()}.1"})  # fmt: skip

    def has_connection():
        return any("socket" in os.readlink(path) for path in glob.glob(f"/proc/{process.pid}/fd/*"))

    await_(has_connection, "it asks for the lock")
    process.terminate()
    queen.resume()
    assert process.wait(PATIENCE_S) == 128 + signal.SIGTERM and not (tmp_path / "ran").exists()
