"""hivetop without a terminal: plain text and JSON, exit statuses, and invalid command lines."""

import json
import os
import re
import stat
import subprocess

import pytest

from cluster import PATIENCE_S, hive
from terminal import HIVETOP, run_hivetop


def test_once_prints_plain_text(start_local):
    cluster = start_local(queens=3, drones=2)
    result = cluster.hivetop("--once")
    assert result.returncode == 0 and not result.stderr
    lines = result.stdout.decode().splitlines()
    assert b"\033" not in result.stdout
    assert re.match(r" hive-a   queens 3/3   leader q\d, term \d+   commit \d+", lines[0])
    names = [re.search(r"[A-Z]{4,}|[qd]\d", line)[0] for line in lines[1:10]]
    assert names == ["WELL", "QUEENS", "q1", "q2", "q3", "DRONES", "d1", "d2", "WHAT"]
    assert len(lines) <= 24 and max(map(len, lines)) <= 80

    result = cluster.hivetop()
    assert result.returncode == 0
    assert result.stdout.decode().startswith(lines[0].partition("commit")[0])  # a new cluster still commits entries
    assert b"not a terminal" in result.stderr


def test_what_happened_before_the_start_is_listed_once(start_local):
    cluster = start_local(queens=3, drones=1)
    cluster.launcher("kill", "q1")
    text = cluster.hivetop("--once").stdout.decode()
    assert re.search(r"! q1 was killed$", text, re.MULTILINE)
    assert "went down" not in text


def test_transfers_are_no_sign_that_leaders_do_not_last(start_local):
    cluster = start_local(queens=3, drones=0)
    cluster.launcher("delay", "q1", "q2", "1ms")
    for _ in range(5):
        assert hive("members", "transfer", environment=cluster.environment).returncode == 0
    assert "do not last" not in cluster.hivetop("--once").stdout.decode()


def test_json_output_for_scripts(start_local):
    cluster = start_local(queens=3, drones=2)
    result = cluster.hivetop("--json", "-n", "3", "-d", "0.1")
    assert result.returncode == 0 and not result.stderr
    frames = [json.loads(line) for line in result.stdout.splitlines()]
    assert len(frames) == 3
    assert frames[0]["cluster"] == "hive-a" and frames[0]["leader_name"] in ("q1", "q2", "q3")
    assert frames[0]["quorum"] == {"queens": 3, "up": 3, "unseen": 0, "needed": 2, "spare": 1}
    assert {d["name"]: d["state"] for d in frames[0]["drones"]} == {"d1": "up", "d2": "up"}
    nodes = cluster.nodes()
    assert all(q["pid"] == nodes[q["name"]]["pid"] for q in frames[0]["queens"])
    assert frames[2]["time_ms"] - frames[0]["time_ms"] >= 190  # whole milliseconds, of two clocks


def test_without_a_cluster_hivetop_explains_how_to_start_one(tmp_path):
    environment = dict(os.environ, XDG_STATE_HOME=str(tmp_path))
    environment.pop("HIVE_CONNECT", None)
    for arguments in ([], ["--once"], ["--json"], ["--cluster", "nowhere"]):
        result = run_hivetop(*arguments, environment=environment)
        assert result.returncode == 3, arguments
        assert result.stderr.startswith(b"hivetop: ") and b"launcher" in result.stderr, result.stderr
        assert not result.stdout or json.loads(result.stdout)["exit_status"] == result.returncode


def test_exit_status_3_if_no_node_answers(dead_address):
    result = run_hivetop("--connect", dead_address, "--once", "--timeout", "2s")
    assert result.returncode == 3
    assert b" DOWN " in result.stdout and b"none of the 1 nodes answered" in result.stderr


@pytest.mark.parametrize("arguments", [["--interval", "0"], ["-d", "x"], ["--connect", "nonsense"], ["--what"], ["-n", "0"], ["extra"]])
def test_a_wrong_command_line_is_refused(arguments):
    result = run_hivetop(*arguments)
    assert result.returncode == 2, result.stderr
    assert result.stderr.startswith(b"hivetop: ")


def test_a_closed_standard_output_is_reported_and_does_not_damage_the_recording(start_local, tmp_path):
    cluster = start_local(queens=1, drones=0)
    recording = tmp_path / "recording.jsonl"
    result = subprocess.run(
        ["sh", "-c", 'exec "$0" "$@" >&-', HIVETOP, "--once", "--record", str(recording)],
        env=cluster.environment, stderr=subprocess.PIPE, check=False, timeout=PATIENCE_S)  # fmt: skip
    assert result.returncode == 1 and b"cannot write to standard output" in result.stderr
    for line in recording.read_text().splitlines():
        json.loads(line)


def test_a_recording_is_for_its_owner_alone(tmp_path, dead_address):
    recording = tmp_path / "recording.jsonl"
    run_hivetop("--connect", dead_address, "--timeout", "0", "--once", "--record", str(recording))
    assert stat.S_IMODE(recording.stat().st_mode) == 0o600 and recording.stat().st_size > 0
