"""What a new user types first, and what the launcher prints then."""

import re
import subprocess

from cluster import HIVE, await_
from launched import CALM_ELECTION, LAUNCHER


def test_start_works_and_each_new_leader_is_printed(state):
    launcher = state.start("start", "--queens", "3", "--drones", "0", "--election-timeout", CALM_ELECTION)
    launcher.await_ready()
    for verb in ("transfer",), ("kill", "leader"):
        state.order(*verb)
        found = await_(lambda: re.search(r"leader (q\d), term (\d+)", state.run("top").stdout), "a queen leads")
        launcher.await_text(f"{found[1]} +is the leader of term {found[2]}")


def test_top_starts_a_cluster_only_if_none_was_named(state):
    assert "LEADER" in state.order("top")
    assert "missing" in state.order("top", "--cluster", "missing", status=3)
    assert state.clusters() == []


def test_no_other_word_leads_to_a_destructive_verb(state):
    harmful = "mean '(del|down|drain|kill|prune|remove|stop|wipe)'"
    for word in "step", "shop", "show", "setup", "pipe", "wide", "fill", "remote", "prone", "delete":
        assert not re.search(harmful, state.order(word, status=2))
    for word in "delete", "rm", "unset", "cordon", "uncordon":
        said = subprocess.run([HIVE, word], env=state.environment, capture_output=True, text=True, check=False).stderr
        assert "unknown verb" in said and not re.search(harmful, said)
    assert "did you mean 'stop'" in state.order("sotp", status=2)


def test_no_line_of_a_lesson_scrolls_away_unseen(state, open_terminal, tmp_path):
    lesson = tmp_path / "long.lesson"
    lesson.write_text("title Long\nqueens 1\n" + "".join(f"say Line {n}.\n\n" for n in range(9)) + "do status\npause\n")
    terminal = open_terminal(state.environment, rows=8)
    terminal.type(f"{LAUNCHER} lesson {lesson}\n")
    pages = [""]

    def next_page():
        text = terminal.text()
        return text != pages[-1] and text.splitlines()[-1].startswith("[Enter: ") and text

    while "Enter: continue" not in pages[-1]:
        pages.append(await_(next_page, "the lesson waits"))
        terminal.press("Enter")
    for text in "To watch", *(f"Line {n}." for n in range(9)), "$ launcher status", "q1":
        assert text in "".join(pages)
