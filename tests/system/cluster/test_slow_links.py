"""Real nodes behind delays that last. The simulator (tests/sim/progress_checks.c) has the general rules, but no connections."""

import json
import re
import urllib.request

from cluster import PATIENCE_S, await_, hive


def health(state, name):
    with urllib.request.urlopen(f"http://{state.node(name)['address']}/healthz", timeout=PATIENCE_S) as answer:
        return json.load(answer)


def start_queens(state, election_timeout):
    """Starts three queens, and returns the names of the leader and of its followers."""
    state.cluster(3, 0, "--election-timeout", election_timeout)
    return sorted(("q1", "q2", "q3"), key=lambda name: health(state, name)["raft_state"] != "LEADER")


def write_and_await(state, leader, follower):
    """Writes a key, and waits until the follower has applied it, which is a round trip after it has received the entry."""
    done = hive("put", "a", "1", "--timeout", "15s", environment=state.environment)
    assert done.returncode == 0, done
    last = health(state, leader)["log"]["last"]
    await_(lambda: health(state, follower)["log"]["applied"] >= last, f"{follower} has applied entry {last}")


def test_a_majority_that_needs_a_slow_follower_commits_each_write(state):
    # The delay is many times the shortest timeout. The longest one keeps the leader in office on a busy machine.
    leader, slow, other = start_queens(state, "150-5000ms")
    state.order("delay", slow, "others", "800ms")
    write_and_await(state, leader, slow)
    state.order("kill", other)
    for _ in range(2):
        write_and_await(state, leader, slow)


def test_a_queen_that_restarts_behind_a_long_delay_catches_up(state):
    leader, slow, _ = start_queens(state, "700-1000ms")  # a longer one would also give connections more time
    state.order("delay", slow, "others", "1500ms")
    state.order("kill", slow)
    state.order("restart", slow)
    write_and_await(state, leader, slow)


def test_a_drone_logs_that_its_registration_times_out(state):
    """A round of attempts takes a second for each queen, so the warning must not wait for several rounds."""
    state.cluster(7, 1)
    state.order("delay", "d1", "others", "700ms")
    warning = "no queen can register this drone now .*timed out after"
    await_(lambda: re.search(warning, state.order("logs", "d1")), "d1 logs the timeout")
