"""`launcher logs` and `launcher attach NODE`: the logs of all nodes as one, and of one node."""

import os
import pty
import re
import shutil
import signal
import subprocess
import threading
import time

import pytest
from cluster import PATIENCE_S, await_
from launched import LAUNCHER

TIME = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z"


@pytest.fixture
def follow(state):
    """follow("-f", …): a verb that continues to print; its lines are collected."""
    processes = []

    def start(*arguments, verb="logs"):
        process = subprocess.Popen([LAUNCHER, verb, *arguments], env=state.environment, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)  # fmt: skip
        process.lines = []
        process.reader = threading.Thread(target=lambda: process.lines.extend(process.stdout), daemon=True)
        process.reader.start()
        processes.append(process)
        return process

    yield start
    for process in processes:
        process.kill()
        process.wait()


def await_line(process, pattern):
    try:
        await_(lambda: re.search(pattern, "".join(process.lines), re.MULTILINE), f"'{pattern}' is printed")
    except AssertionError as error:
        raise AssertionError(f"{error}:\n{''.join(process.lines)}") from None


def await_end(process):
    """Its last line."""
    assert process.wait(PATIENCE_S) == 0
    process.reader.join(PATIENCE_S)
    return process.lines[-1]


def append(state, name, text):
    with open(state.path("hive-a", "logs", f"{name}.log"), "a", encoding="utf-8") as log:
        log.write(text)


def at(seconds):
    return f"2026-01-31T12:00:{seconds:06.3f}Z"


@pytest.fixture
def write_logs(state):
    """write_logs(q1="…"): the logs of a kept cluster that has ended."""
    assert state.cluster(2, 1, "--name", "lab").end() == 0

    def write(**texts):
        for name in ("q1", "q2", "d1"):
            with open(state.path("lab", "logs", f"{name}.log"), "w", encoding="utf-8") as log:
                log.write(texts.get(name, ""))

    return write


def test_lines_are_sorted_by_time_and_selected(state, write_logs):
    write_logs(
        q1=f"{at(1)} info one\n{at(4)} info four\n",
        q2=f"{at(2)} info two\n   of a stack\n   more of it\n{at(5)} error five\n",
        d1=f'{{"time":"{at(3)}","level":"info","event":"three"}}\n{at(5)} info last',
    )
    lines = [
        f"q1 {at(1)} info one",
        f"q2 {at(2)} info two",
        "q2    of a stack",
        "q2    more of it",
        f'd1 {{"time":"{at(3)}","level":"info","event":"three"}}',
        f"q1 {at(4)} info four",
        f"q2 {at(5)} error five",
        f"d1 {at(5)} info last",
    ]
    assert state.order("logs").splitlines() == lines
    assert state.order("logs", "-n", "3").splitlines() == lines[-3:]
    assert state.order("logs", "--lines", "1", "q1").splitlines() == [lines[5]]
    assert state.order("logs", "-n0") == ""
    assert state.order("logs", "q1", "d1").splitlines() == [line for line in lines if not line.startswith("q2")]
    assert "no node 'q9' in cluster lab" in state.order("logs", "q9", status=5)
    assert "is not running" in state.order("attach", "q1", status=3)
    assert "no cluster named 'other'" in state.order("logs", "--cluster", "other", status=3)

    write_logs(q1=f"{at(1)} info long ago\n{time.strftime('%Y-%m-%dT%H:%M:%S.000Z', time.gmtime())} info now\n")
    assert state.order("logs", "--since", "10m").split()[2:] == ["info", "now"]


def on_terminal(state, *arguments, **variables):
    """The output of a verb on a terminal."""
    screen, terminal = pty.openpty()
    environment = {**state.environment, "TERM": "xterm", **variables}
    environment = {name: value for name, value in environment.items() if value is not None}
    subprocess.run([LAUNCHER, *arguments], env=environment, stdout=terminal, timeout=PATIENCE_S, check=True)
    os.close(terminal)
    output = b""
    try:
        while data := os.read(screen, 65536):
            output += data
    except OSError:
        pass
    os.close(screen)
    return output.decode()


def test_lines_cannot_control_the_terminal_or_fill_the_memory(state, write_logs):
    write_logs(q1=f"{at(1)} error \x1b[2J\x07 \u009b2J grün \tend\n", d1=f"{at(2)} info fine\n")
    assert state.order("logs", "q1") == f"q1 {at(1)} error \\x1b[2J\\x07 \\xc2\\x9b2J grün \tend\n"
    coloured = on_terminal(state, "logs", NO_COLOR=None)
    names = re.findall(r"(\x1b\[\d+m)(q1|d1)\x1b\[0m ", coloured)
    assert [name for _, name in names] == ["q1", "d1"] and names[0][0] != names[1][0]
    assert "\x1b[31m error \\x1b[2J" in coloured
    assert "\x1b" not in on_terminal(state, "logs", NO_COLOR="1") + on_terminal(state, "logs", NO_COLOR=None, TERM="dumb")

    write_logs(q1=f"{at(1)} info " + "x" * 600_000 + "\n", q2=f"{at(2)} info short\n")
    lines = state.order("logs").splitlines()
    assert len(lines) >= 3 and max(map(len, lines)) < 300_000
    assert sum(line.count("x") for line in lines) == 600_000 and lines[-1] == f"q2 {at(2)} info short"


def test_follow_includes_new_nodes_and_replaced_files_until_the_cluster_ends(state, follow):
    state.cluster(1, 1)
    process = follow("-f")
    await_line(process, r"^d1 .* registered")
    append(state, "d1", f"{at(1)} info first half")  # q1 may still write lines of its own
    append(state, "q1", f"{at(1)} info whole\n")
    await_line(process, "^q1 .* info whole$")
    assert "first half" not in "".join(process.lines)
    append(state, "d1", ", second half\n")
    await_line(process, "^d1 .* info first half, second half$")
    log = state.path("hive-a", "logs", "q1.log")
    os.truncate(log, 0)
    append(state, "q1", f"{at(1)} info truncated\n")
    await_line(process, "^q1 .* info truncated$")
    process.send_signal(signal.SIGSTOP)  # it is too slow to see the last line before the file is replaced
    append(state, "q1", f"{at(1)} info last line\n")
    os.rename(log, log + ".1")
    append(state, "q1", f"{at(2)} info in another file\n")
    process.send_signal(signal.SIGCONT)
    await_line(process, "^q1 .* info in another file$")
    assert "last line" in "".join(process.lines)
    assert len(re.findall("info truncated", "".join(process.lines))) == 1
    state.order("add", "drone")
    await_line(process, "^d2 .* registered")
    state.order("remove", "d1")
    append(state, "d2", f"{at(2)} info still here\n")
    await_line(process, "still here")
    state.order("stop")
    assert "hive-a has ended" in await_end(process)
    assert re.search(rf"^d2 {TIME} info stopped$", "".join(process.lines), re.MULTILINE)


def test_follow_ends_with_its_reader_and_with_a_killed_cluster(state, follow):
    launcher = state.cluster(1)
    with subprocess.Popen([LAUNCHER, "logs", "-f"], env=state.environment, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline().startswith(b"q1 ")
        process.stdout.close()
        assert process.wait(PATIENCE_S) in (0, -signal.SIGPIPE)
    process = follow("-f")
    await_line(process, "^q1 ")
    launcher.signal(signal.SIGKILL)
    launcher.process.wait()
    shutil.rmtree(state.path("hive-a"))
    await_end(process)


def test_attach_follows_one_node_and_does_not_affect_it(state, follow):
    state.cluster(1, 2)
    assert "runs in the foreground" in state.order("attach", status=6)
    process = follow("d1", verb="attach")
    await_line(process, r"registered(.|\n)*^-- d1 is running \(pid \d+\), http://")
    state.order("pause", "d1")
    await_line(process, "^-- d1 is paused")
    state.order("kill", "d1")
    await_line(process, "^-- d1 is killed$")
    state.order("restart", "d1")
    await_line(process, r"^-- d1 is killed(.|\n)*^-- d1 is running")
    await_line(process, rf"^-- d1 is killed(.|\n)*^{TIME} info started")
    assert "q1 " not in "".join(process.lines) and "d2" not in "".join(process.lines)
    process.send_signal(signal.SIGINT)
    assert process.wait(PATIENCE_S) == -signal.SIGINT
    assert state.node("d1")["state"] == "running"
    again = follow("d1", verb="attach")
    await_line(again, "^-- d1 is running")
    state.order("remove", "d1")
    assert await_end(again) == "-- d1 is removed\n"


def test_there_can_be_more_logs_than_open_files(state):
    state.cluster(1)
    for number in range(40):
        append(state, f"d{number}", f"{at(number)} info drone {number}\n")
    logs = subprocess.run(["sh", "-c", f"ulimit -S -n 20; exec {LAUNCHER} logs"], env=state.environment, capture_output=True,
                          text=True, timeout=PATIENCE_S, check=True)  # fmt: skip
    assert all(f" info drone {number}\n" in logs.stdout for number in range(40))
