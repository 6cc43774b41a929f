"""What README.md promises for `make run`. `make test-platforms` runs this on each platform."""

import re

from cluster import await_, hive
from launched import LAUNCHER
from processes import is_alive


def test_start_kill_election_restart_and_stop(state, open_terminal):
    terminal = open_terminal(state.environment, columns=120, rows=40)
    terminal.type(f"{LAUNCHER} --queens 5 --drones 3 --top; echo status-$?")
    terminal.press("Enter")
    terminal.await_queens(5)
    terminal.await_text("Try it: press K to kill the leader")
    pids = {node["name"]: node["pid"] for node in state.ledger()["nodes"]}
    term = terminal.leader()[1]
    terminal.press("K")
    killed = terminal.await_text(r"Kill (q\d)")[1]
    terminal.press("y")
    terminal.await_text(f"{killed} DOWN")
    await_(lambda: not is_alive(pids[killed]), f"{killed} has ended")
    if (leader := terminal.leader()) is None or leader[0] == killed:
        terminal.await_leader_after(term)
    terminal.press("R")
    terminal.await_queens(5)

    run = hive("run", "--wait", "--", "echo", "on a drone", environment=state.environment)
    assert run.returncode == 0 and re.search("on a drone", str(run.stdout)), run

    left = state.pids()
    terminal.press("q")
    terminal.await_text("y +stop it")
    terminal.press("y")
    terminal.await_text("status-0")
    assert [pid for pid in left if is_alive(pid)] == []
