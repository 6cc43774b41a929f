"""The list of steps. A step is a function that takes the user, and leaves the database running.

A story is a list of words. A word is the name of a step, or NAME:SEED for a step that throws dice. Whether a step is possible
depends only on what the user knows. So a seed is the same story on each release, and its words are enough to repeat it.
"""

import collections

Step = collections.namedtuple("Step", "take is_possible weight throws_dice")
STEPS = {}


def step(is_possible=lambda known: True, weight=1, throws_dice=False):
    """Adds a function to STEPS. A step with a higher weight is drawn more often. One that throws dice gets them as an argument."""

    def register(function):
        STEPS[function.__name__] = Step(function, is_possible, weight, throws_dice)
        return function

    return register


def name_of(word):
    return word.partition(":")[0]


def in_application(known):
    return bool(known.owner)
