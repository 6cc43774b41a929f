"""Runs `launcher check` while its replicas stall at random, as they do on an overloaded machine."""

import contextlib
import os
import pathlib
import random
import re
import signal
import subprocess
import threading

MEAN_GAP_S = 2
SCAN_S = 0.25


def children_of(pid):
    children = []
    with contextlib.suppress(OSError):
        for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
            children += map(int, (thread / "children").read_text().split())
    return children


def status_of(pid, field):
    return re.search(rf"^{field}:\s+(\S+)", pathlib.Path(f"/proc/{pid}/status").read_text(), re.MULTILINE)[1]


def stall_repeatedly(pid, longest_s, ended):
    """Stalls a replica until it ends. A replica that its scenario has paused, before a stall or during it, stays paused."""
    with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
        process = os.pidfd_open(pid)
        stack.callback(os.close, process)
        while not ended.wait(random.expovariate(1 / MEAN_GAP_S)):
            is_replica = pathlib.Path(f"/proc/{pid}/cwd").readlink().parent.name == "data"  # and not the build of a lab
            if not is_replica or status_of(pid, "State") == "T":
                continue
            signal.pidfd_send_signal(process, signal.SIGSTOP)
            ended.wait(random.uniform(0, longest_s))
            has_second_stop = status_of(pid, "State") == "T" and int(status_of(pid, "ShdPnd"), 16) & 1 << (signal.SIGSTOP - 1)
            if not has_second_stop:
                signal.pidfd_send_signal(process, signal.SIGCONT)


def run_with_stalls(words, longest_s, **options):
    """Runs the launcher, stops each replica about every 2 s for up to `longest_s`, and returns the launcher's output."""
    ended, known = threading.Event(), set()
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, **options) as launcher:
        try:
            while True:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    return launcher.communicate(timeout=SCAN_S if longest_s else None)[0]
                for pid in {pid for guard in children_of(launcher.pid) for pid in children_of(guard)} - known:
                    known.add(pid)
                    threading.Thread(target=stall_repeatedly, args=(pid, longest_s, ended)).start()
        finally:
            ended.set()
