"""The commands of docs/leak.md, for the tests that follow that page."""

import os
import re

from cluster import ROOT


def _page():
    with open(os.path.join(ROOT, "docs", "leak.md"), encoding="utf-8") as file:
        return file.read()


def _blocks(section):
    blocks = re.findall(r"(?s)```text\n(.*?)```", section)
    return [[line.partition("#")[0].strip() for line in block.splitlines()] for block in blocks]


def preparation():
    """The blocks of commands before the first step, in the form of `steps`."""
    return _blocks(_page().partition("\n## ")[0])


def steps(number):
    """The blocks of commands in the step with this number, each as a list of lines without comments."""
    return _blocks(_page().partition(f"\n## {number}. ")[2].partition("\n## ")[0])
