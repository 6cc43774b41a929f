"""The second line names the cause of two faults at once, and its advice ends them.

With HIVE_KEY_PAIRS=N, N generated pairs of keys are played for each speed and size, from the seed HIVE_KEY_SEED. Each pair and its
screen are printed."""

import contextlib
import json
import os
import random
import time

import pytest
from cluster import await_
from key_pairs import QUEENS, Move, Player, generate_move
from terminal import run_hivetop

PAIRS = int(os.environ.get("HIVE_KEY_PAIRS", "0"))
NUMBERS = range(PAIRS or 2)
BATCH = 4  # pairs on one cluster; many more would exceed the time limit of a test
SEED = os.environ.get("HIVE_KEY_SEED", "1")
SETTINGS = [(slow, size) for slow in (0, 20) for size in ((80, 24), (120, 35))]


def start(state, open_terminal, *options, drones=3, size=(120, 35)):
    state.cluster(len(QUEENS), drones, *options)
    terminal = open_terminal(state.environment, columns=size[0], rows=size[1])
    terminal.start()
    terminal.await_text("^ WELL")
    return Player(state, terminal)


@pytest.mark.parametrize("first", NUMBERS[::BATCH])
@pytest.mark.parametrize(("slow", "size"), SETTINGS if PAIRS else SETTINGS[:1])
def test_the_advice_repairs_generated_pairs(state, open_terminal, slow, size, first):
    player = start(state, open_terminal, *(("--election-timeout", "150-300") if PAIRS else ()), size=size)
    for number in NUMBERS[first:][:BATCH]:
        generator = random.Random(f"{SEED} {slow} {size} {number}")
        moves = [generate_move(generator), generate_move(generator)]
        state.order("slow", str(slow or "off"))
        state.order("load", "off")
        for move in moves:
            player.play(move)
            time.sleep(generator.choice((0.5, 2, 6)) if PAIRS else 0.5)  # the user watches
        print(f"\n=== {slow} {size} {number}: {moves}\n{player.terminal.text()}")
        print("advised:", *player.follow_advice(), flush=True)


@pytest.mark.parametrize(
    ("moves", "shown"),
    [
        ([Move("|", ("q3",)), Move("X", ("q1", "q2"))], "Esc unmark"),
        ([Move("X", ("d1", "d2"))], "the link d. - d. is cut"),
        ([Move("F", ("q2", "q3"), "5s"), Move("K", ("q1",))], "links of q2 and q3 are slow, q1 is down.* X heal"),
        ([Move("F", ("d1",), "lose 100%")], "DRONES 2/3"),
    ],
    ids=["marks", "drones", "slow_majority", "total_loss"],
)
def test_the_cause_is_named_and_the_advice_works(state, open_terminal, moves, shown):
    player = start(state, open_terminal, size=(160, 35))
    for move in moves:
        player.play(move)
    player.terminal.await_text(shown)
    player.follow_advice()


@pytest.mark.parametrize("drones", [0, 1])
def test_a_delay_that_slow_motion_covers_is_named_and_healed(state, open_terminal, drones):
    player = start(state, open_terminal, drones=drones)
    player.play(Move("F", ("q2",), "50ms"))
    player.play(Move("W"))
    player.terminal.await_text("slow motion covers the delay of q2 .* X heal")
    assert "X" in player.follow_advice()
    assert json.loads(state.order("links", "--json"))["slow"] == 20


def test_a_harmless_fault_is_named_but_scripts_find_the_cluster_well(state, open_terminal):
    player = start(state, open_terminal, drones=2, size=(80, 24))
    state.order("slow", "20")

    def health():
        result = run_hivetop("--json", "--require-well", "--timeout=20", environment=state.environment)
        assert result.returncode == 0, result.stderr
        return json.loads(result.stdout)["health"]["text"]

    before = health()
    for fault, shown in (
        ("cut d1 d2", "the link d1 - d2 is cut"),
        ("delay d2 others 20ms", "messages of d2 are delayed"),
        ("delay q2 others 20ms", "slow motion covers the delay of q2"),
    ):
        state.order(*fault.split())
        player.terminal.await_text(f"{shown} .*X heal")
        assert health() == before
        assert "X" in player.follow_advice()


def press_at_pace(terminal, gap_s, *keys):
    """Lets tmux time the keys, since the start of another client can take longer than a pause between words."""
    terminal.tmux(*(word for key in keys for word in ("send-keys", key, ";", "run-shell", "-d", str(gap_s), ";")))


@pytest.mark.parametrize("gap_s", [0.5, 1.5])
def test_commands_act_after_a_dialog(state, open_terminal, gap_s):
    terminal = start(state, open_terminal, drones=0).terminal
    terminal.press(":", "q2", "Enter", "?")
    terminal.await_text("Terminate|SIGTERM")
    press_at_pace(terminal, gap_s, "E", "K")
    terminal.await_text("Kill q2")
    press_at_pace(terminal, gap_s, "N", "|")
    terminal.await_text(r"Yes \(y\)")
    press_at_pace(terminal, gap_s, "Y", "E", "X")
    terminal.await_text("x=1")
    terminal.await_text("WELL")


def test_a_typed_yes_only_answers(state, open_terminal):
    terminal = start(state, open_terminal, drones=1).terminal
    terminal.press(":", "q2", "Enter", "K")
    terminal.await_text("Kill q2")
    press_at_pace(terminal, 0.2, "Y", "E", "S", "Enter")
    await_(lambda: not state.node("q2")["pid"], "q2 is killed")
    terminal.press("I")
    screen = terminal.await_text("sorted by").string
    assert "example" not in screen and "x=1" not in screen, screen


def test_a_handover_that_fails_says_that_it_began(state, open_terminal):
    player = start(state, open_terminal, "--election-timeout", "2000-2100", drones=0)
    leader, _ = player.terminal.leader()
    follower = "q2" if leader == "q1" else "q1"
    state.order("delay", follower, "others", "1500ms")

    def has_begun():
        """The leader refuses to begin until the first delayed replies have arrived."""
        player.play(Move("L", (follower,)))
        with contextlib.suppress(AssertionError):
            return player.terminal.await_text("the handover began, but", 5)

    await_(has_begun, "a handover begins")
    player.terminal.await_text(f"after the attempted handover to {follower}, q. won the election")
