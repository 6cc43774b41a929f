"""Playback in hivetop: the last hour, recordings, recordings of the simulator, and saved settings."""

import fcntl
import json
import os
import re
import signal
import time
import subprocess

import pytest

from cluster import BUILD, PATIENCE_S, await_
from terminal import HIVETOP, run_hivetop

SIMULATOR = os.path.join(BUILD, "sim", "simulator")


def header(terminal):
    return terminal.lines()[0]


def press_until(terminal, key, pattern):
    """Presses keys like a user who searches: the next key follows when the screen shows the effect of the last one."""
    for _ in range(100):
        before = terminal.text()
        if re.search(pattern, before, re.MULTILINE):
            return
        terminal.press(key)
        await_(lambda: terminal.text() != before, f"{key} does something")
    raise AssertionError(f"'{pattern}' does not show after many {key}; the screen:\n{terminal.text()}")


def await_seconds_of(terminal, leader):
    """Waits until there are some seconds of history."""
    terminal.await_text(rf"^.. {leader} .*█{{4}}")


def test_the_past_can_be_looked_at(start_local, open_terminal):
    cluster = start_local(queens=3, drones=1)
    terminal = open_terminal(cluster.environment, columns=110, rows=90)  # with room for the events, also after split votes
    terminal.start("-d", "0.2")
    terminal.await_text(r"leader q\d, term")
    first, term = terminal.leader()
    await_seconds_of(terminal, first)
    cluster.signal(first, signal.SIGKILL)
    second, later = terminal.await_lasting_leader_after(term)
    assert second != first
    terminal.await_text(rf"{second} became leader of term {later}")

    terminal.rewind_until(rf"leader {first}, term {term} .*FROZEN")
    terminal.press("K")
    terminal.await_text("this is the past")
    assert f"{second} became leader of term {later}" not in terminal.text()
    assert "LEADER" in terminal.row(first) and "DOWN" not in terminal.row(first)
    shown = header(terminal)
    terminal.press("z")  # playback continues from there, to the election, and to the present
    terminal.await_text(rf"leader {second}, term {later} .*PAST")
    assert header(terminal) != shown

    terminal.press("0")
    terminal.await_text(rf"leader {second}, term {later} .*LIVE")
    terminal.press("{")
    terminal.await_text(rf"FROZEN(.*\n)*.*ELECTION of term (?!{term}:)\d+: q\d won")
    terminal.press("}")
    terminal.await_text("no later election")
    terminal.press("]")
    terminal.press("0")
    terminal.press("z")
    terminal.await_text("FROZEN")
    terminal.press("z")
    terminal.await_text("LIVE")
    press_until(terminal, "[", "the history goes back only ")


def test_the_timeline_has_a_pause_from_before_the_start(start_local, open_terminal):
    cluster = start_local(queens=3, drones=0)
    cluster.launcher("pause", "q2")
    time.sleep(3)  # the length of the pause: in a cell of one second, an election would hide it
    cluster.launcher("resume", "q2")
    terminal = open_terminal(cluster.environment, columns=110, rows=34)
    terminal.start()
    terminal.await_text(r"^ *q2 .*z")


def test_recording_continues_while_the_display_is_frozen(start_local, open_terminal):
    cluster = start_local(queens=3, drones=0)
    terminal = open_terminal(cluster.environment)
    terminal.start("-d", "0.2")
    terminal.await_text(r"leader q\d, term")
    await_seconds_of(terminal, terminal.leader()[0])
    terminal.press("z")
    terminal.await_text("(?s)FROZEN.*z go on")  # the frame is there down to its last line
    frozen = terminal.lines()[2:]  # the first line shows how long ago that was, and the second one the present
    victim = next(name for name in ("q1", "q2", "q3") if "LEADER" not in terminal.row(name))
    cluster.signal(victim, signal.SIGKILL)
    await_(lambda: cluster.nodes()[victim]["state"] == "dead", f"{victim} is dead")
    terminal.await_text(rf"now: +! AT RISK .*{victim} is down.* 0 back to now")
    assert terminal.lines()[2:] == frozen
    terminal.press("0")
    terminal.await_text(rf"^.. {victim} DOWN")
    terminal.rewind_until(rf"^.. {victim} follower")


TIMES = ("time_ms", "age_ms", "last_seen_ms", "round_trip_us")


def without_times(frame):
    """A frame without its times, which come from two clocks, and without what is reported in microseconds: if several
    answers arrive in one millisecond, a frame may show only some of them, and a recording has all."""
    if isinstance(frame, dict):
        return {name: without_times(value) for name, value in frame.items() if name not in TIMES}
    return [without_times(item) for item in frame] if isinstance(frame, list) else frame


def test_a_recording_shows_what_was_shown(start_local, tmp_path):
    cluster = start_local(queens=3, drones=2)
    recording = tmp_path / "lesson.jsonl"
    watcher = subprocess.Popen(
        [HIVETOP, "--record", recording, "--json", "-n", "15", "-d", "0.2"], env=cluster.environment,
        stdout=subprocess.PIPE, bufsize=0)  # fmt: skip
    frames = [json.loads(watcher.stdout.readline())]  # communicate() would miss what a buffer has read ahead
    cluster.launcher("kill", frames[0]["leader_name"])
    cluster.launcher("pause", "d1")
    frames += [json.loads(line) for line in watcher.communicate(timeout=PATIENCE_S)[0].splitlines()]
    assert len(frames) == 15 and watcher.returncode == 0
    assert any(frame["leader_name"] != frames[0]["leader_name"] for frame in frames)
    start_ms = json.loads(recording.read_text().splitlines()[0])["start_unix_ms"]
    for frame in frames:
        shown = []
        # Two clocks are read one after the other, between which a busy machine may do something else.
        for jitter_ms in sorted({*range(-20, 21), *range(-200, 201, 10)}, key=abs):
            at_ms = frame["time_ms"] - start_ms + jitter_ms
            result = run_hivetop("--replay", str(recording), "--json", "--at", f"{at_ms}ms")
            assert result.returncode == 0 and not result.stderr
            shown.append(without_times(json.loads(result.stdout)))
            if shown[-1] == without_times(frame):
                break
        assert without_times(frame) in shown


def test_a_recording_has_what_the_launcher_did_before(start_local, tmp_path):
    cluster = start_local(queens=3, drones=1)
    recording = str(tmp_path / "late.jsonl")
    cluster.launcher("kill", "q2")
    cluster.launcher("restart", "q2")
    cluster.launcher("kill", "q3")
    cluster.launcher("pause", "d1")
    live = run_hivetop("--record", recording, "--once", environment=cluster.environment).stdout.decode()
    played = run_hivetop("--replay", recording, "--once").stdout.decode()
    events = r"\w+ (?:was killed|was started|was paused|went down)"
    assert {"q2 was killed", "q2 was started", "d1 was paused"} <= set(re.findall(events, live)), live
    assert re.findall(events, played) == re.findall(events, live)


def test_a_recording_is_good_however_it_ends(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=3, drones=0)
    recording = tmp_path / "cut.jsonl"
    terminal = open_terminal(cluster.environment)
    terminal.start("--record", str(recording), "-d", "0.2")
    terminal.await_queens(3)
    await_(lambda: recording.read_text().count('"health"') > 12, "it is written as it goes")
    os.kill(terminal.program(), signal.SIGKILL)
    recording.write_bytes(recording.read_bytes()[:-7])
    result = run_hivetop("--replay", str(recording), "--once")
    assert result.returncode == 0 and b"queens 3/3" in result.stdout and b"REPLAY" in result.stdout


def test_a_pipe_that_is_not_read_does_not_stop_the_dashboard(start_local, open_terminal, tmp_path):
    cluster, pipe = start_local(queens=3, drones=0), tmp_path / "pipe"
    os.mkfifo(pipe)
    with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        fcntl.fcntl(reader, fcntl.F_SETPIPE_SZ, 4096)
        terminal = open_terminal(cluster.environment)
        terminal.start("--record", str(pipe), "-d", "0.1")
        terminal.await_queens(3)
        cluster.launcher("kill", "leader")
        terminal.await_text("queens 2/3")
        terminal.press("q")
        os.set_blocking(reader.fileno(), True)
        (tmp_path / "read.jsonl").write_bytes(reader.read())
    assert b"queens 2/3" in run_hivetop("--replay", str(tmp_path / "read.jsonl"), "--once").stdout


def test_a_disk_that_is_full_ends_the_recording_not_the_dashboard(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=3, drones=0)
    terminal = open_terminal(cluster.environment)
    terminal.run("ulimit -f 48")  # room for the first answers, also if there were several elections
    terminal.start("--record", str(tmp_path / "full.jsonl"), "-d", "0.1")
    terminal.await_text("recording stopped: File too large")
    terminal.await_text("LIVE")
    terminal.press("q")
    terminal.await_prompt()
    terminal.await_text("^hivetop: recording stopped")
    result = run_hivetop("--replay", str(tmp_path / "full.jsonl"), "--once")
    assert result.returncode == 0 and b"queens 3/3" in result.stdout
    result = cluster.hivetop("--once", "--record", "/dev/full")
    assert result.returncode == 1 and b"No space left" in result.stderr


@pytest.fixture(scope="module")
def film(tmp_path_factory):
    path = tmp_path_factory.mktemp("films") / "42.jsonl"
    subprocess.run([SIMULATOR, "--seed", "42", "--trace", path], check=True, timeout=PATIENCE_S, stdout=subprocess.DEVNULL)
    return path


def test_a_recording_of_the_simulator_is_replayed(film, open_terminal):
    terminal = open_terminal(columns=100, rows=30)
    terminal.start("--replay", str(film))
    terminal.await_text(r"leader queen-\d:1, term .*REPLAY 0:0[1-9]")
    terminal.press("Space")
    terminal.await_text(r"FROZEN 0:0")
    shown = header(terminal)
    terminal.press("]")
    await_(lambda: header(terminal) != shown, "it goes forward")
    for key, speed in [("+", " x2"), ("-", r"\d$"), ("-", " /2"), ("+", r"\d$")]:
        terminal.press(key)
        terminal.await_text(r"FROZEN 0:0\S+" + speed)
    terminal.press("0")
    terminal.await_text(r"FROZEN (\S+)/\1")
    terminal.await_text("all is well")
    end = header(terminal)
    terminal.press("[")
    await_(lambda: header(terminal) != end, "it goes back")
    press_until(terminal, "}", "no later election")
    press_until(terminal, "{", "no earlier election")
    terminal.press("K")
    terminal.await_text("a recording cannot be changed")
    terminal.press("C")
    terminal.await_text("has only one cluster")
    terminal.press("Space")
    terminal.await_text("REPLAY")
    terminal.press("q")
    terminal.await_prompt()

    terminal.start("--replay", str(film), "--speed", "64")
    terminal.await_text(r"FROZEN (\S+)/\1 x64")  # it stops at the end


def test_single_frames_of_a_recording_are_printed(film):
    lines = run_hivetop("--replay", str(film), "--json", "-n", "3", "-d", "5").stdout.splitlines()
    times = [json.loads(line)["time_ms"] for line in lines]
    assert [time - times[0] for time in times] == [0, 5000, 10000]
    assert json.loads(lines[2])["leader_name"].startswith("queen-")
    ends = [run_hivetop("--replay", str(film), "--once", *arguments).stdout for arguments in ([], ["--at", "1h"])]
    last_event = re.compile(rb"\ds +all is well")
    assert ends[0] == ends[1] and last_event.search(ends[0])
    assert not last_event.search(run_hivetop("--replay", str(film), "--once", "--at", "12.5s").stdout)


def test_a_damaged_recording_is_reported_with_its_line(film, tmp_path, open_terminal):
    lines = film.read_text().splitlines(keepends=True)
    damaged = tmp_path / "damaged.jsonl"
    damaged.write_text("".join(lines[:99]) + lines[99][:20] + "\n" + "".join(lines[100:]))
    result = run_hivetop("--replay", str(damaged), "--once")
    assert result.returncode == 1
    assert b"line 100 is damaged" in result.stderr and b"damaged.jsonl" in result.stderr and b"all is well" in result.stdout
    terminal = open_terminal(dict(os.environ), columns=200)
    terminal.start("--replay", str(damaged), "--at", "1h")
    terminal.await_text("all is well")
    terminal.press("q")
    terminal.await_text("line 100 is damaged")

    damaged.write_text(film.read_text().replace('"raft_state":"', '"raft_state":"\\u001b]0;', 1))
    result = run_hivetop("--replay", str(damaged), "--once")
    assert rb"\x1b]0;" in result.stderr and b"\x1b" not in result.stderr

    for content, why in [("", b"not a recording"), ("hello\n", b"not a recording"),
                         ('{"type":"header","format":"hive-trace","version":9}\n', b"version 9")]:  # fmt: skip
        damaged.write_text(content)
        result = run_hivetop("--replay", str(damaged), "--once")
        assert result.returncode == 1 and why in result.stderr and not result.stdout
    assert b"No such file" in run_hivetop("--replay", str(tmp_path / "nowhere"), "--once").stderr
    assert run_hivetop("--replay", "/dev/null", "--once").returncode == 1


def test_command_lines_that_contradict_themselves():
    for arguments, why in [
        (["--replay", "x", "--connect", "a:1"], b"--connect"),
        (["--replay", "x", "--cluster", "a"], b"--cluster"),
        (["--replay", "x", "--record", "y"], b"--record"),
        (["--replay", "x", "--speed", "0"], b"--speed takes"),
        (["--replay", "x", "--speed", "nan"], b"--speed takes"),
        (["--replay", "x", "--speed", "2s"], b"--speed takes"),
        (["--speed", "2"], b"--replay"),
        (["--at", "2s"], b"--replay"),
        (["--config", "x", "--no-config"], b"--no-config"),
    ]:
        result = run_hivetop("--once", *arguments)
        assert result.returncode == 2 and why in result.stderr, arguments


def test_a_setting_is_saved_if_ctrl_c_follows_at_once(open_terminal, tmp_path, dead_address):
    terminal = open_terminal()
    terminal.start("--connect", dead_address)
    terminal.await_text("LIVE 500ms")
    terminal.press(">")
    terminal.await_text("sorted by state")
    terminal.press("C-c")
    terminal.await_prompt()
    assert (tmp_path / "config" / "hive" / "hivetop.conf").read_text() == "sort = state\n"


def test_settings_are_saved(open_terminal, tmp_path, dead_address):
    config = tmp_path / "config" / "hive" / "hivetop.conf"
    terminal = open_terminal()
    terminal.start("--connect", dead_address)
    terminal.await_text("LIVE 500ms")
    terminal.press("+")
    terminal.press(">")
    terminal.await_text("sorted by state")
    await_(config.exists, "it is written")
    await_(lambda: config.read_text() == "interval = 1000ms\nsort = state\n", "what changed is written, and only that")
    assert os.listdir(config.parent) == ["hivetop.conf"]
    terminal.press("q")
    terminal.await_prompt()

    config.write_text("# mine\n" + config.read_text() + "later = 1\n")
    terminal.start("--connect", dead_address)
    terminal.await_text("LIVE 1s")
    terminal.press("+")
    await_(lambda: config.read_text() == "# mine\ninterval = 2000ms\nsort = state\nlater = 1\n", "the rest stays")
    terminal.press("q")
    terminal.await_prompt()

    terminal.start("--connect", dead_address, "-d", "0.2")  # only this time
    terminal.await_text("LIVE 200ms")
    terminal.press(">")
    await_(lambda: "sort = term\n" in config.read_text(), "the order is written")
    assert "interval = 2000ms\n" in config.read_text()
    terminal.press("q")
    terminal.await_prompt()

    terminal.start("--connect", dead_address, "--no-config")
    terminal.await_text("LIVE 500ms")
    before = config.read_text()
    terminal.press("+")
    terminal.await_text("LIVE 1s")
    assert config.read_text() == before
    terminal.press("q")
    terminal.await_prompt()

    config.write_text("interval = 2\nsort = sideways\n")
    terminal.start("--connect", dead_address)
    terminal.await_text("hivetop.conf:2: sort cannot be 'sideways'")
    terminal.await_text("LIVE 2s")
    terminal.press("+")
    terminal.await_text("settings were not saved")
    assert config.read_text() == "interval = 2\nsort = sideways\n"


def test_once_reports_mistakes_in_settings_and_applies_a_given_file(start_local, tmp_path):
    environment = {**start_local(queens=3, drones=0).environment, "XDG_CONFIG_HOME": str(tmp_path / "settings")}
    config = tmp_path / "settings" / "hive" / "hivetop.conf"
    config.parent.mkdir(parents=True)
    config.write_text("Reverse = yes\nintervall = 2s\n")
    for options, order in ([], "123"), (["--config", config], "321"):
        result = subprocess.run([HIVETOP, "--once", *options], env=environment, capture_output=True, text=True, check=True)
        assert "hivetop.conf:2: unknown setting 'intervall'" in result.stderr
        assert "".join(re.findall(r"(?m)^\W*q(\d) ", result.stdout)[:3]) == order, result.stdout


def test_a_pipe_that_closes_ends_it_quietly(start_local):
    cluster = start_local(queens=3, drones=0)
    for kind in ("--json", "--once"):
        result = subprocess.run(
            ["sh", "-c", f"{HIVETOP} {kind} -n 1000 -d 0.1 | head -n 1"], env=cluster.environment,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=PATIENCE_S, check=False)  # fmt: skip
        assert result.stdout.count(b"\n") == 1 and not result.stderr


def test_a_named_pipe_is_no_recording(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    result = subprocess.run([HIVETOP, "--replay", tmp_path / "pipe", "--once"], capture_output=True, check=False, timeout=PATIENCE_S)
    assert b"is not a regular file" in result.stderr
