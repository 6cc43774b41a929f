"""Services and the use of resources in the dashboard, on a real cluster."""

import json
import re

from cluster import await_, hive
from terminal import run_hivetop


def confirm(terminal, question, *keys):
    terminal.press(*keys)
    terminal.await_text(question)
    terminal.press("y")


def test_a_service_is_watched_and_steered(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=1, drones=2)

    def verb(*arguments):
        result = hive(*arguments, environment=cluster.environment)
        assert result.returncode == 0, result
        return result.stdout.decode().strip()

    verb("run", "--name", "web", "--replicas", "1", "--", "sh", "-c", "echo first; exec sleep 600")
    terminal = open_terminal(cluster.environment)
    terminal.start("--record", str(tmp_path / "recording"))
    terminal.await_queens(1)
    terminal.press("t")
    terminal.await_text(r"task-\d+ +service +1/1 ready .*% .* web.*\n +task-\d+ +running")
    terminal.press("o")
    terminal.await_text(r"task-\d+ +\| first")
    verb("update", "web", "--", "sh", "-c", "printf sec; sleep 0.5; echo ond; exec sleep 600")
    terminal.await_text(r"task-\d+ +\| first\n.*task-\d+ +\| second")
    terminal.press("q")
    confirm(terminal, r"Roll back task-\d+ \(web\)\?", "U")
    await_(lambda: json.loads(verb("tasks", "web", "--json"))["rolled_back_from"] == 2, "it is rolled back")
    terminal.press("#", "0")
    terminal.await_text("number of instances: 0")
    confirm(terminal, "from 1 to 0", "Enter")
    terminal.await_text("0/0 ready")
    terminal.press("q")
    terminal.await_text("web: scaled from 1 to 0")
    verb("restart", "web")
    terminal.await_text("web: restart (began|is complete)")
    terminal.select("d1")
    confirm(terminal, r"Drain d1\?", "D")
    terminal.await_text("d1 is drained")
    confirm(terminal, r"Stop draining d1\?", "D")
    terminal.await_text("d1 takes tasks again")

    (tmp_path / "job.json").write_text(json.dumps({"exec": {"argv": ["sh", "-c", "printf $((6*7)); echo $((7*8)) >&2"], "pipe": True}}))
    job = verb("run", "--file", str(tmp_path / "job.json"))
    terminal.press("t", "g")
    terminal.await_text(f">{job} ")
    terminal.press("o")
    terminal.await_text(" 42$")
    terminal.await_text(" 56$")
    terminal.press("C-c")
    terminal.await_prompt()

    frame = json.loads(run_hivetop("--replay", str(tmp_path / "recording"), "--json").stdout)
    assert all(node["usage"]["memory_bytes"] > 0 for node in frame["queens"] + frame["drones"])
    events = " ".join(event["text"] for event in frame["events"])
    assert re.search("update to revision 2 began.*rollback to revision 1 began.*d1 is drained", events), events
