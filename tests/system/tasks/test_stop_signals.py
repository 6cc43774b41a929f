"""Which signal stops a program, and which of its processes get it."""

import sys

import pytest
from cluster import await_
from programs import alive, run, start_drone, verb

# On a signal, it lets its job finish, or with "all" waits for its death. It leaves another child behind.
WORKER = """import signal, subprocess, sys
job, other = subprocess.Popen(["cat"], stdin=subprocess.PIPE), subprocess.Popen(["sleep", "600"])
signal.pthread_sigmask(signal.SIG_BLOCK, signals := {signal.SIGTERM, signal.SIGINT})
print("ready")
number = signal.sigwait(signals)
if sys.argv[1] == "main":
    job.stdin.close()
print(number.name, job.wait(), other.poll() if sys.argv[1] == "main" else other.wait())
"""


@pytest.mark.parametrize(("name", "processes", "expected"), [
    ("int", "all", "SIGINT -2 -2"), ("SIGTERM", "main", "SIGTERM 0 None"), ("2", "main", "SIGINT 0 None")])
def test_the_stop_signal_reaches_the_chosen_processes(start_cluster, name, processes, expected):
    cluster = start_cluster(queens=1)
    start_drone(cluster)
    options = ["--stop-signal", name, "--stop-processes", processes, "--grace=1h"]
    task, mark = run(cluster, *options, sys.executable, "-S", "-c", WORKER, processes)
    await_(lambda: verb(cluster, "logs", task).stdout, "it is ready")
    assert verb(cluster, "stop", "--wait", task).returncode == 0
    assert verb(cluster, "logs", task).stdout.decode() == f"ready\n{expected}\n"
    assert not alive(mark)


def test_an_unknown_signal_is_refused(start_cluster):
    cluster = start_cluster(queens=1)
    for name in "SIGNONE", "SIG", "0", "65":
        result = verb(cluster, "run", "--stop-signal", name, "true")
        assert result.returncode == 2 and b"such as SIGINT" in result.stderr
