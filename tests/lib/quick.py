"""Reads tests/system/quick.txt, the list of the system tests that `make test` runs."""

import functools
import pathlib

SYSTEM = pathlib.Path(__file__).resolve().parents[1] / "system"


@functools.cache
def chosen():
    """For the path of each listed file, the beginnings of the names of its quick tests."""
    files = {}
    for line in (SYSTEM / "quick.txt").read_text().splitlines():
        words = line.partition("#")[0].split()
        if words:
            beginnings = files.setdefault(SYSTEM / words[0], [])
            beginnings += ["test_" + word.removesuffix("*") for word in words[1:]]
    return files


def beginnings_in(path):
    return tuple(chosen().get(pathlib.Path(path).resolve(), ()))
