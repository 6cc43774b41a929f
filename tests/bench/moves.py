"""Benchmark of a move: from the death of a drone until its instance runs on another one, with the default timers."""

import argparse
import contextlib
import pathlib
import random
import time

from changes import describe
from cluster import await_, hive
from launched import State

MOVES = 10


def move(_options: argparse.Namespace, directory: str) -> None:
    """Each run of the program appends its start and its working directory, which names its drone, to a file."""
    record = pathlib.Path(directory) / "starts"
    delays_ms = []
    with contextlib.closing(State()) as state:
        state.cluster(5, 3)
        program = f'echo "$(date +%s.%N) $PWD" >>{record}; exec sleep 600'
        started = hive("run", "--name", "nap", "--replicas", "1", "--wait", "--", "sh", "-c", program, environment=state.environment)
        assert started.returncode == 0, started
        for count in range(1, MOVES + 1):
            drone = record.read_text().splitlines()[-1].split("/data/")[1].split("/")[0]
            time.sleep(2 + random.random())  # the kill may come at any moment between two heartbeats
            killed = time.time()
            state.order("kill", drone)
            await_(lambda count=count: record.read_text().count("\n") > count, "the program runs elsewhere")
            delays_ms.append((float(record.read_text().splitlines()[-1].split()[0]) - killed) * 1000)
            state.order("restart", drone)
    print(f"\nmove: {MOVES} kills of a drone, until its instance has started on another one: {describe(delays_ms, 'ms')}")
