"""Draws a story, plays it, and shortens one that ends wrong."""

import contextlib
import dataclasses
import itertools
import random

import backup_steps  # noqa: F401 (these modules fill STEPS)
import crash_steps  # noqa: F401
import deploy_steps  # noqa: F401
import machine_steps  # noqa: F401
import overlap_steps  # noqa: F401
import owner_steps  # noqa: F401
import record
import upgrade_steps
from processes import free_ports, releasing_ports
from shell import Shell, Wrong
from step import STEPS, name_of
from user import ALONE, MOST_QUEENS, Knowledge, User

BEGINNINGS = {"alone": ALONE, "shop": "shop"}  # the first word of a story, and the first owner of its database


@dataclasses.dataclass
class Ending:
    words: list  # the beginning, and the steps that were taken
    questions: int
    script: str
    kind: str = "right"  # or that of the Wrong
    text: str = ""

    def fault(self):
        """Returns what two endings share if they probably show the same fault."""
        return self.kind, name_of(self.words[-1])


def draw(seed, names):
    """Yields the beginning of a story, and then steps with these names without end."""
    dice = random.Random(seed)
    names = sorted(names)
    beginning = dice.choice(sorted(BEGINNINGS))
    can_begin_alone = any(STEPS[name].weight and STEPS[name].is_possible(Knowledge()) for name in names)
    yield beginning if can_begin_alone else "shop"
    while True:
        for name in dice.choices(names, [STEPS[name].weight for name in names], k=100):
            yield f"{name}:{dice.randrange(1_000_000)}" if STEPS[name].throws_dice else name


def take(user, word, earlier_programs):
    """Takes a step, judges the result, and writes a row, so that each state of the database differs from all earlier ones."""
    user.shell.comment(f"---- {word}")
    if word in BEGINNINGS:
        if earlier_programs:
            upgrade_steps.launch(user, earlier_programs)
        else:
            user.shell.run(user.launch_command())
        user.start(BEGINNINGS[word])
    elif STEPS[name_of(word)].throws_dice:
        STEPS[name_of(word)].take(user, random.Random(word))
    else:
        STEPS[word].take(user)
    record.check_statuses(user.shell)
    user.check_services()
    user.write_row()
    if not user.not_upgraded:  # 1.4.0 warns of a replaced copy
        user.check_health()


def describe_cluster(shell):
    with contextlib.suppress(Wrong):
        return shell.peek("hive data --timeout 2s; hive tasks --timeout 2s").said
    return ""


def play(programs, words, length, earlier_programs=None):
    """Plays the beginning and up to `length` steps on a new cluster. A step that is not possible at its turn is left out.

    With `earlier_programs`, the story begins on these, and its steps upgrade to `programs`.
    """
    with releasing_ports(), contextlib.closing(Shell(programs)) as shell:
        user = User(shell, free_ports(MOST_QUEENS + 2 + length))  # each step adds one drone at most
        taken = []
        try:
            for word in words:
                if len(taken) > length:
                    break
                if word in BEGINNINGS or STEPS[name_of(word)].is_possible(user.known):
                    taken.append(word)
                    take(user, word, earlier_programs)
        except Wrong as wrong:
            shell.comment(f"WRONG: {wrong}\n\n{describe_cluster(shell)}")
            return Ending(taken, user.questions, shell.script(), wrong.kind, str(wrong))
        return Ending(taken, user.questions, shell.script())


def play_seed(programs, seed, length, names, earlier_programs):
    if not earlier_programs:
        return play(programs, draw(seed, names), length)
    later_steps = itertools.islice(draw(seed, names), 1, 1 + length)
    words = [*upgrade_steps.draw(random.Random(seed)), *later_steps, *upgrade_steps.RESTORES]
    return play(programs, words, len(words), earlier_programs)


def shorten(programs, ending):
    """Leaves out runs of steps, first long ones and then single ones, as long as the story ends with the same fault."""
    size = len(ending.words) - 2
    while size > 0:
        first = 1
        while first + size < len(ending.words):
            words = ending.words[:first] + ending.words[first + size:]
            shorter = play(programs, words, len(words))
            if shorter.fault() == ending.fault():
                ending = shorter
            else:
                first += size
        size //= 2
    return ending
