"""Programs that change a running cluster for a while, such as lessons: what they have begun does not outlast them."""

import json
import signal
import subprocess

from cluster import await_
from launched import ELECTION, LAUNCHER

LESSON = """title T
queens 4
do pause leader
do kill follower
do stop d1
do cut q1 q2
do slow 3
await leader within 60s
"""


def states(state):
    return {node["name"]: node["state"] for node in state.ledger()["nodes"]}


def links(state):
    return {(link["from"], link["to"], link["cut"], link["delay_ms"]) for link in json.loads(state.order("links", "--json"))["links"]}


def test_a_killed_lesson_leaves_the_cluster_as_it_was(state, tmp_path):
    state.cluster(4, 1, "--election-timeout", ELECTION)
    state.order("delay", "q1", "q2", "20ms")
    state.order("stop", "q4")
    before = states(state), links(state)
    (tmp_path / "mine.lesson").write_text(LESSON, encoding="utf-8")
    with subprocess.Popen([LAUNCHER, "lesson", tmp_path / "mine.lesson", "--auto", "--cluster", "hive-a"], env=state.environment,
                          stdout=subprocess.DEVNULL) as lesson:  # fmt: skip
        await_(lambda: state.ledger()["slow"] == 3, "the lesson has changed all that it changes")
        assert sorted(states(state).values()) == ["paused", "running", "stopped", "stopped", "stopped"]
        assert ("q1", "q2", True, 20) in links(state)
        lesson.send_signal(signal.SIGKILL)
    await_(lambda: (states(state), links(state)) == before, f"the cluster is as before: {before}")
    assert state.ledger()["slow"] == 0 and before[0]["q4"] == "stopped"


def test_the_last_request_of_a_killed_lesson_is_not_carried_out(state, tmp_path):
    """It waits for a leader, and there is none before the lesson's changes are undone."""
    state.cluster(3, 0, "--election-timeout", ELECTION)
    (tmp_path / "mine.lesson").write_text("title T\ndo kill follower\ndo kill leader\ndo pause leader\n", encoding="utf-8")
    with subprocess.Popen([LAUNCHER, "lesson", tmp_path / "mine.lesson", "--auto", "--cluster", "hive-a"], env=state.environment,
                          stdout=subprocess.PIPE) as lesson:  # fmt: skip
        while b"pause leader" not in lesson.stdout.readline():
            pass
        for _ in range(5):
            state.order("links")  # each takes as long as sending that request
        lesson.send_signal(signal.SIGKILL)
    await_(lambda: set(states(state).values()) == {"running"}, "the queens are started again")
    for milliseconds in range(5):  # these wait for a leader, too
        state.order("delay", "leader", "follower", f"{milliseconds}ms")
    assert set(states(state).values()) == {"running"}


def test_after_ctrl_c_no_vote_is_split_any_more(state):
    state.cluster(3)
    with subprocess.Popen([LAUNCHER, "split-vote"], env=state.environment, stdout=subprocess.DEVNULL) as split_vote:
        await_(lambda: "paused" in states(state).values(), "the leader is paused")
        split_vote.send_signal(signal.SIGINT)
    await_(lambda: set(states(state).values()) == {"running"} and state.ledger()["slow"] == 0, "it is resumed")


def test_a_split_vote_ends_with_its_cluster(state):
    state.cluster(3)
    split_vote = state.start("split-vote")
    await_(lambda: "paused" in states(state).values(), "the leader is paused")
    state.order("stop")
    assert split_vote.await_end() != 0 and "second election" not in split_vote.text


def test_a_split_vote_needs_a_majority_without_the_leader(state):
    state.cluster(4, 0, "--election-timeout", ELECTION)
    state.order("kill", "follower")
    split_vote = state.start("split-vote")
    assert split_vote.await_end() == 6 and "a majority without the leader" in split_vote.text


def test_lessons_at_the_same_time_leave_nothing_behind(state, tmp_path):
    state.cluster(3, 0, "--election-timeout", ELECTION)

    def begin(slow, changes):
        path = tmp_path / f"{slow}.lesson"
        path.write_text(f"title T\n{changes}do slow {slow}\nawait leader within 60s\n", encoding="utf-8")
        lesson = subprocess.Popen([LAUNCHER, "lesson", path, "--auto", "--cluster", "hive-a"], env=state.environment,
                                  stdout=subprocess.DEVNULL)  # fmt: skip
        await_(lambda: state.ledger()["slow"] == slow, f"the lesson that slows the cluster {slow} times waits for a leader")
        return lesson

    # With one queen left, that could count as the leader for a moment, which would end the lesson.
    with begin(3, "do pause q1\ndo kill q2\ndo kill q3\n") as first, begin(5, ""):
        first.kill()
    await_(lambda: set(states(state).values()) == {"running"} and state.ledger()["slow"] == 0, "all is as before")
