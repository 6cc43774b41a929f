"""Exported recordings: every format shows the frames that hivetop shows, and nothing from the cluster gets out of its place."""

import json
import os
import re
import signal
import xml.etree.ElementTree as ElementTree

import pytest

from browser import needs_browser, open_page
from cluster import await_
from terminal import run_hivetop

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
HOSTILE = """</text></svg><script>document.title = "bad"</script><img src=x onerror='document.title="bad"'> & \\u2028"""
EVENT_MS = 7000
COLUMNS, ROWS = 80, 24
needs_asciinema = pytest.mark.needs("asciinema")


def write_recording(path, length_ms=None, text=HOSTILE):
    """A recording of 14 s with one more event, whose text is hostile; it can be made longer."""
    with open(os.path.join(ROOT, "tests", "recordings", "hivetop-1.0.jsonl"), encoding="utf-8") as file:
        lines = file.read().splitlines()
    event = {"type": "event", "time_ms": EVENT_MS, "level": "warning", "text": text}
    at = next(i for i, line in enumerate(lines) if i and json.loads(line)["time_ms"] > EVENT_MS)
    lines.insert(at, json.dumps(event))
    if length_ms:
        lines.append(json.dumps({"type": "launcher", "time_ms": length_ms, "up": True}))
    path.write_text("\n".join(lines) + "\n", encoding="utf-8")
    return path


def export(recording, kind, *arguments):
    path = recording.with_suffix(kind)
    result = run_hivetop("--replay", str(recording), "--export", str(path), "--size", f"{COLUMNS}x{ROWS}", *arguments)
    assert result.returncode == 0 and not result.stderr, result.stderr
    return path


def shown_by_hivetop(recording, text):
    """What hivetop prints for the moment that this frame names."""
    position, end = re.search(r"REPLAY 0:(\S+)/0:(\S+)", text).groups()
    at = [] if position == end else ["--at", f"{position}s"]
    return run_hivetop("--replay", str(recording), "--once", *at).stdout.decode()


def common_part(text):
    """What an export has in common with --once. That has no election, but also the figures that say nothing."""
    header, health, *_ = text.splitlines()
    nodes = re.findall(r"^ . [qd]\d .{0,28}", text, re.MULTILINE)  # up to the commit index
    events = re.findall(r"^ +\d+s . .{0,50}", text.split("WHAT HAPPENED")[1], re.MULTILINE)
    return [re.sub(r" \+0/s", "", header).split(), *(line.rstrip() for line in (health, *nodes, *events))]


def text_of(elements):
    """The text of a drawing in rows and columns."""
    grid = [[" "] * COLUMNS for _ in range(ROWS)]
    for element in elements:
        column, row = (int(element.get("x")) - 12) // 8, (int(element.get("y")) - 25) // 17
        assert int(element.get("textLength")) == 8 * len(element.text)
        grid[row][column : column + len(element.text)] = element.text
    return "\n".join("".join(row).rstrip() for row in grid).rstrip()


def visible(group, share):
    """The group shows at this part of the animation's time."""
    animate = group.find("{*}animate")
    if animate is None:
        return group.get("display") != "none"
    assert animate.get("calcMode") == "discrete" and animate.get("attributeName") == "display"
    steps = list(zip(map(float, animate.get("keyTimes").split(";")), animate.get("values").split(";")))
    assert steps[0][0] == 0 and steps == sorted(steps, key=lambda step: step[0])
    return [value for start, value in steps if start <= share][-1] == "inline"


def test_a_picture_shows_every_frame_as_hivetop_does(tmp_path):
    recording = write_recording(tmp_path / "talk.jsonl")
    root = ElementTree.parse(export(recording, ".svg")).getroot()
    groups = root.findall("{*}g")
    starts = {float(share) for animate in root.findall("{*}g/{*}animate") for share in animate.get("keyTimes").split(";")}
    root_tags = {element.tag.split("}")[1] for element in root.iter()}
    assert root_tags == {"svg", "style", "rect", "g", "animate", "text"}  # no script, and nothing from elsewhere
    frames = []
    for share in sorted(starts):
        frames.append(text_of(text for group in groups if visible(group, share + 1e-6) for text in group.findall("{*}text")))
        assert common_part(frames[-1]) == common_part(shown_by_hivetop(recording, frames[-1]))
    assert len(frames) > 10 and "q1 became leader" in frames[-1] and HOSTILE[:20] in frames[-1]
    assert "q1 wins and leads term 1" in frames[-1]
    still = text_of(text for group in groups if group.get("display") != "none" for text in group.findall("{*}text"))
    assert still == frames[-1]


def test_a_terminal_recording_follows_the_format(tmp_path):
    recording = write_recording(tmp_path / "talk.jsonl")
    header, *events = map(json.loads, export(recording, ".cast").read_text(encoding="utf-8").splitlines())
    assert (header["version"], header["width"], header["height"]) == (2, COLUMNS, ROWS)
    assert abs(header["timestamp"] - 1797542957) <= 1 and header["title"] == "hivetop: demo"
    times = [at for at, _, _ in events]
    assert times[0] == 0 and times == sorted(times)
    assert {kind for _, kind, _ in events} == {"o", "m"}
    assert HOSTILE in [text for _, kind, text in events if kind == "m"]
    assert all("\033[1;1H" in text for _, kind, text in events[:1]) and "\033[?25h" in events[-1][2]


@pytest.mark.parametrize("start", ["", "x"])
def test_exported_texts_are_utf8_without_control_characters(tmp_path, start):
    recording = write_recording(tmp_path / "talk.jsonl", text=start + "a\033]0;b\a\u009b\u202e" + "é" * 300)
    markers = [text for _, kind, text in map(json.loads, export(recording, ".cast").read_text("utf-8").splitlines()[1:]) if kind == "m"]
    assert any("éé" in text for text in markers) and all(text.isprintable() for text in markers)
    assert not set("\033\u009b\u202e") & set(export(recording, ".html").read_text("utf-8"))


@needs_asciinema
def test_asciinema_plays_it(tmp_path, open_terminal):
    recording = write_recording(tmp_path / "talk.jsonl")
    path = export(recording, ".cast")
    terminal = open_terminal(dict(os.environ), columns=COLUMNS, rows=ROWS)
    terminal.type(f"asciinema play -s 20 {path}")
    terminal.press("Enter")
    terminal.await_text(r"REPLAY (\S+)/\1")
    wanted = common_part(run_hivetop("--replay", str(recording), "--once").stdout.decode())
    await_(lambda: common_part(terminal.text()) == wanted, "it ends alike")


@needs_browser
def test_a_browser_plays_the_page(tmp_path):
    recording = write_recording(tmp_path / "talk.jsonl")
    with open_page(f"file://{export(recording, '.html')}") as page:
        await_(lambda: page.run("frame") > 0, "it plays")
        page.press(" ")
        frame = page.run("frame")
        page.press("ArrowRight")
        assert page.run("frame") == frame + 1
        page.press("ArrowLeft")
        page.press("ArrowLeft")
        assert page.run("frame") == max(frame - 1, 0)
        texts = page.run("[...document.querySelectorAll('li span')].map(span => span.textContent)")
        button = f"document.querySelectorAll('li button')[{texts.index(HOSTILE)}]"
        page.run(f"{button}.click()")
        shown = page.run("""[...document.querySelectorAll('#screen g')].filter(group => group.style.display != 'none')
                            .map(group => group.textContent).join('\\n')""")
        assert "REPLAY 0:07" in shown and HOSTILE[:20] in shown
        page.press(" ")
        await_(lambda: page.run(f"frame > {button}.dataset.frame"), "it goes on")
        assert page.run("document.title") == "hivetop: demo" and page.run("document.querySelector('img')") is None


@needs_browser
def test_a_browser_plays_the_picture(tmp_path):
    recording = write_recording(tmp_path / "talk.jsonl")
    with open_page(f"file://{export(recording, '.svg')}") as page:
        page.run("document.documentElement.pauseAnimations()")
        shown = """[...document.querySelectorAll('g')].filter(group => getComputedStyle(group).display != 'none')
                   .map(group => group.textContent).join('\\n')"""
        for seconds, position in ((0, r"REPLAY 0:00\.0"), (5, r"REPLAY 0:0[56]\.\d")):
            page.run(f"document.documentElement.setCurrentTime({seconds + 0.01})")
            await_(lambda: re.search(position, page.run(shown)), f"{position} shows after {seconds} s")


def length_s(recording, *arguments):
    return json.loads(export(recording, ".cast", *arguments).read_text(encoding="utf-8").splitlines()[-1])[0]


@pytest.mark.parametrize("kind", [".cast", ".svg"])
def test_combining_characters_are_exported(tmp_path, kind):
    text = "cafe\u0301"
    lines = export(write_recording(tmp_path / "accent.jsonl", text=text), kind).read_text(encoding="utf-8").splitlines()
    frames = [json.loads(line)[2] for line in lines[1:] if json.loads(line)[1] == "o"] if kind == ".cast" else lines
    assert any(text in frame and (kind == ".cast" or "textLength" in frame) for frame in frames)


def test_times_without_events_are_short(tmp_path):
    short = length_s(write_recording(tmp_path / "short.jsonl"))
    hour = write_recording(tmp_path / "long.jsonl", length_ms=3600000)
    assert short < length_s(hour) < short + 6
    assert length_s(hour, "--speed", "2") < length_s(hour) * 0.6
    assert length_s(hour, "--at", "59m") < 6


def write_note(terminal, text):
    terminal.press("m")
    terminal.await_text("^note:")
    terminal.type(text)
    terminal.press("Enter")


def notes_in(path):
    lines = map(json.loads, path.read_text(encoding="utf-8").splitlines())
    return [(line["time_ms"], line["text"]) for line in lines if line["type"] == "note"]


def test_notes_are_recorded(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=1, drones=0)
    recording = tmp_path / "talk.jsonl"
    terminal = open_terminal(cluster.environment)
    terminal.start("--record", str(recording))
    terminal.await_queens(1)
    write_note(terminal, "watch the term")
    terminal.await_text('" watch the term')
    await_(lambda: [text for _, text in notes_in(recording)] == ["watch the term"], "the note is in the file")


def test_what_was_seen_can_be_saved_afterwards(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=1, drones=0)
    terminal = open_terminal(cluster.environment)
    terminal.run(f"cd {tmp_path}")
    terminal.start()
    terminal.await_queens(1)
    write_note(terminal, "watch the term")
    terminal.await_text('" watch the term')
    terminal.press("s")
    terminal.await_text("save the last hour as: hive-a.jsonl")
    terminal.press("Enter")
    terminal.await_text("saved: play it with")
    recording = tmp_path / "hive-a.jsonl"
    assert [text for _, text in notes_in(recording)] == ["watch the term"]
    shown = run_hivetop("--replay", str(recording), "--once").stdout.decode()
    assert "queens 1/1" in shown and '" watch the term' in shown
    before = recording.read_bytes()
    terminal.press("s")
    terminal.await_text("save the last hour as: hive-a.jsonl")
    terminal.press("Enter")
    terminal.await_text("hive-a.jsonl already exists")
    assert recording.read_bytes() == before


def test_elections_from_before_the_start_are_saved_too(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=3, drones=1)
    terminal = open_terminal(cluster.environment, columns=120, rows=50)
    terminal.run(f"cd {tmp_path}")
    terminal.start()
    terminal.await_queens(3)
    cluster.launcher("partition", "leader")
    await_(lambda: terminal.text().count("became leader") >= 2, "there was another election")
    cluster.launcher("heal")
    terminal.press("q")
    terminal.await_prompt()
    cluster.signal("d1", signal.SIGSTOP)  # the history begins once it has timed out: after the queens' events
    terminal.start()
    terminal.await_text("d1 .*PAUSED")
    await_(lambda: terminal.text().count("became leader") >= 2, "both elections are shown")
    terminal.press("s")
    terminal.await_text("save the last hour as: hive-a.jsonl")
    terminal.press("Enter")
    terminal.await_text("saved: play it with")
    shown = run_hivetop("--replay", str(tmp_path / "hive-a.jsonl"), "--once").stdout.decode()
    assert shown.count("became leader") >= 2, shown


def test_notes_are_added_to_a_recording_and_exported(open_terminal, tmp_path):
    recording = write_recording(tmp_path / "talk.jsonl")
    before = recording.read_text(encoding="utf-8").splitlines()
    terminal = open_terminal(dict(os.environ), columns=COLUMNS, rows=ROWS)
    terminal.start("--replay", str(recording), "--at", "9s", "--speed", "0.0625")
    terminal.press("z")
    terminal.await_text("FROZEN 0:09")
    write_note(terminal, "<now> it is back")
    terminal.await_text("the note is in the recording now")
    terminal.await_text('" <now> it is back')
    terminal.press("q")
    [(at_ms, text)] = notes_in(recording)
    assert 9000 <= at_ms < 10000 and text == "<now> it is back"
    after = recording.read_text(encoding="utf-8").splitlines()
    times = [json.loads(line).get("time_ms", 0) for line in after]
    assert times == sorted(times) and [line for line in after if '"note"' not in line] == before

    events = [json.loads(line) for line in export(recording, ".cast").read_text(encoding="utf-8").splitlines()[1:]]
    assert text in [label for _, kind, label in events if kind == "m"]
    captions = [at for at, kind, output in events if kind == "o" and re.search(rf"\033\[{ROWS};1H[^H]* {text} +(\033|$)", output)]
    assert len(captions) == 1
    assert "&#60;now&#62; it is back" in export(recording, ".html").read_text(encoding="utf-8")


def test_a_recording_that_still_grows_gets_no_notes(open_terminal, tmp_path):
    recording = write_recording(tmp_path / "talk.jsonl")
    terminal = open_terminal(dict(os.environ), columns=COLUMNS, rows=ROWS)
    terminal.start("--replay", str(recording))
    terminal.await_text("REPLAY")
    with open(recording, "a", encoding="utf-8") as file:
        file.write('{"type":"launcher","time_ms":20000,"up":true}\n')
    write_note(terminal, "lost")
    terminal.await_text("Is it still being recorded")
    assert not notes_in(recording)


def test_a_recording_that_does_not_grow_but_is_still_open_gets_no_notes(start_local, open_terminal, tmp_path):
    cluster, recording = start_local(queens=1, drones=0), tmp_path / "slow.jsonl"
    recorder = open_terminal(cluster.environment)
    recorder.start("--record", str(recording))
    recorder.await_queens(1)
    await_(lambda: recording.exists() and '"health"' in recording.read_text(encoding="utf-8"), "it has recorded")
    pid = recorder.program()
    os.kill(pid, signal.SIGSTOP)
    terminal = open_terminal(dict(os.environ), columns=COLUMNS, rows=ROWS)
    terminal.start("--replay", str(recording))
    terminal.await_text("REPLAY")
    write_note(terminal, "lost")
    terminal.await_text("still being recorded")
    os.kill(pid, signal.SIGCONT)


def test_an_export_keeps_the_events_of_a_cluster_that_was_watched_before_another_one(tmp_path):
    recording = write_recording(tmp_path / "two.jsonl", text="of the first cluster")
    lines = [json.loads(line) for line in recording.read_text(encoding="utf-8").splitlines()]
    later_ms = lines[-1]["time_ms"] + 2000
    with open(recording, "a", encoding="utf-8") as file:
        for line in lines[1:]:  # the same again: its first election is as old as that of the first cluster
            if "health" in line:
                line["health"]["now_ms"] += later_ms
            if line["type"] != "event":
                print(json.dumps({**line, "time_ms": line["time_ms"] + later_ms}).replace('"demo"', '"other"'), file=file)
    events = [json.loads(line) for line in export(recording, ".cast").read_text(encoding="utf-8").splitlines()[1:]]
    assert "of the first cluster" in [label for _, kind, label in events if kind == "m"]


@pytest.mark.parametrize("jump_ms", [600000, -600000])
def test_an_export_keeps_the_events_from_before_a_jump_of_the_clock(tmp_path, jump_ms):
    recording = write_recording(tmp_path / "jump.jsonl", text="before")
    with open(recording, "r+", encoding="utf-8") as file:
        now_ms = json.loads(file.readlines()[0])["start_unix_ms"] + 20000
        print(json.dumps({"type": "clock", "time_ms": 20000, "unix_ms": now_ms + jump_ms}), file=file)
        print(json.dumps({"type": "event", "time_ms": 25000, "level": "warning", "text": "after"}), file=file)
    events = [json.loads(line) for line in export(recording, ".cast").read_text(encoding="utf-8").splitlines()[1:]]
    assert [label for _, kind, label in events if kind == "m" and label in ("before", "after")] == ["before", "after"]


@pytest.mark.parametrize("arguments, why", [
    (["--export", "x.svg"], "--export needs --replay"),
    (["--replay", "x", "--export", "x.gif"], "ends in .cast, .svg or .html"),
    (["--replay", "x", "--export", "x.svg", "--once"], "cannot be combined"),
    (["--replay", "x", "--export", "x.svg", "--size", "100"], "--size takes a size"),
    (["--replay", "x", "--size", "100x30"], "--size needs --export"),
])  # fmt: skip
def test_wrong_options_are_refused(arguments, why):
    result = run_hivetop(*arguments)
    assert result.returncode == 2 and why in result.stderr.decode()
