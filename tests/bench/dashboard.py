"""Benchmark of hivetop: how soon it shows a new leader, and what it costs at rest and while it animates."""

import argparse
import contextlib
import pathlib
import statistics
import time

from launched import State
from terminal import Terminal

SIZES = ((80, 24), (200, 55))
KILLS = 7
REST_S = 10
UNFOLDING_S = 2
REPLAY_S = 6


def processor_percent(pid: int, seconds: float) -> float:
    def used_ns() -> int:
        return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat"))

    before = used_ns()
    time.sleep(seconds)
    return (used_ns() - before) / 1e7 / seconds


def kill_leader(terminal: Terminal) -> tuple[str, float]:
    """Returns its name, and the milliseconds from the key y until the first line names another one."""
    name, term = terminal.leader()
    terminal.select(name)
    terminal.press("K")
    terminal.await_text(f"Kill {name}")
    time.sleep(0.2)
    start = time.monotonic()
    terminal.press("y")
    while not ((shown := terminal.leader()) and shown[1] > term):
        assert time.monotonic() < start + 10, terminal.text()
    return name, (time.monotonic() - start) * 1000


def measure(state: State, terminal: Terminal) -> str:
    terminal.start()
    terminal.await_queens(5)
    pid = terminal.program()
    delays, unfolding = [], []
    for _ in range(KILLS):
        name, delay = kill_leader(terminal)
        delays.append(delay)
        unfolding.append(processor_percent(pid, UNFOLDING_S))
        state.order("restart", name)
        terminal.await_queens(5)
    time.sleep(UNFOLDING_S)
    rest = processor_percent(pid, REST_S)
    terminal.press("v")
    replay = processor_percent(pid, REPLAY_S)
    delay = statistics.median(delays)
    return f"{delay:7.0f} ms {max(delays):5.0f} ms {rest:7.2f} % {statistics.median(unfolding):8.2f} % {replay:6.2f} %"


def dashboard(_options: argparse.Namespace, _directory: str) -> None:
    print(f"\ndashboard: 5 + 3 nodes with a light load; {KILLS} kills of the leader; percent of one core")
    print(f"{'size':<7}{'new leader':>10} {'slowest':>8} {'at rest':>9} {'unfolding':>10} {'in v':>8}")
    for columns, rows in SIZES:
        with contextlib.closing(State()) as state:
            state.cluster(5, 3, "--load")
            with contextlib.closing(Terminal(state.environment, columns, rows)) as terminal:
                print(f"{columns}x{rows}".ljust(7) + measure(state, terminal), flush=True)
