"""What a cluster keeps from one start to the next."""

import os
import pathlib

import pytest
from cluster import HIVE


def start_lab(state, *options):
    """Starts and ends it. Returns the launcher's output, and the queen's command line and environment."""
    launcher = state.cluster(1, 0, "--name", "lab", *options)
    process = pathlib.Path(f"/proc/{state.node('q1', 'lab')['pid']}")
    words, variables = (os.fsdecode((process / name).read_bytes()).split("\0") for name in ("cmdline", "environ"))
    assert launcher.end() == 0
    return launcher.text, words, set(variables)


def test_options_are_kept_and_printed(state):
    odd = "ODD=it's \"a\"\n\\ $b, \udcff"
    first = start_lab(state, "--env", "DB=prod", "--env", odd, "--election-timeout", "1s-2s", "--heartbeat", "70ms",
                      "--log-level", "debug", "--no-faults", "--queen-args", "--snapshot-entries '77'")
    text, words, variables = start_lab(state)
    assert words == first[1] and {"DB=prod", odd} <= variables
    assert "--env=DB=prod" in text and "--forget all" in text


def test_new_options_win_and_kept_ones_can_be_dropped(state):
    start_lab(state, "--env", "DB=prod", "--env", "DB2=x", "--log-level", "debug", "--no-faults")
    _, words, variables = start_lab(state, "--env", "DB=test", "--log-level", "info", "--heartbeat", "30ms", "--slow")
    assert {"DB=test", "DB2=x"} <= variables and "DB=prod" not in variables
    assert "debug" not in words and "--enable-faults" in words
    _, words, variables = start_lab(state, "--forget", "env")
    assert "DB=test" not in variables and "30ms" in words
    start_lab(state, "--forget", "all")
    assert "kept options" not in start_lab(state)[0]


def test_a_kept_flag_can_be_switched_off(state):
    assert "--enable-faults" not in start_lab(state, "--no-faults")[1]
    assert "--enable-faults" in start_lab(state, "--no-faults=no")[1]


def test_programs_are_found_from_another_directory_and_may_lose_their_node(state, monkeypatch):
    monkeypatch.chdir(os.path.dirname(HIVE))
    launcher = state.cluster(1, 1, "--name", "lab", "--hive", "hive", "--bin", "d1=hive")
    state.order("remove", "d1")
    assert launcher.end() == 0
    monkeypatch.chdir("/")
    assert f"--hive={os.path.realpath(HIVE)}\n" in start_lab(state)[0]


def test_options_that_fail_are_not_kept_and_a_damaged_file_is_named(state):
    start_lab(state, "--queen-args", "--read-lease")
    state.refused("--name", "lab", "--detach", "--queen-args", "--mistyped")
    assert "--read-lease" in start_lab(state)[1]
    file = pathlib.Path(state.path("lab", "options"))
    for damage in ("--top", "--heartbeat=often", "'--env"):
        file.write_text(damage)
        assert str(file) in state.refused("--name", "lab", status=2)
    start_lab(state, "--forget", "all")


@pytest.mark.parametrize(("options", "message"), [(["env"], "needs --name"), (["envy", "--name=lab"], "not 'envy'")])
def test_what_cannot_be_forgotten(state, options, message):
    assert message in state.refused("--forget", *options, status=2)


def test_ctrl_c_says_that_it_deletes_the_data(state):
    launcher = state.cluster(1)
    assert "its data is deleted when it ends; --name" in launcher.text
    assert launcher.end() == 0
    assert "its data is deleted (a cluster started with --name" in launcher.lines[-1]
