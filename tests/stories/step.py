"""The list of steps. A step is a function that takes the user, and leaves the database running.

Steps throw no dice, and whether one is possible depends only on what the user knows. So a seed is the same story on each release,
and the names of its steps are enough to repeat it.
"""

import collections

Step = collections.namedtuple("Step", "take is_possible weight")
STEPS = {}


def step(is_possible=lambda known: True, weight=1):
    """Adds a function to STEPS. A step with a higher weight is drawn more often."""

    def register(function):
        STEPS[function.__name__] = Step(function, is_possible, weight)
        return function

    return register


def in_application(known):
    return bool(known.owner)
