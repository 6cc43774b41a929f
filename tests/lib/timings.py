"""The file in which tests/run keeps the last result of each test: "SECONDS RESULT NAME", the slowest first."""

import collections
import os

Timing = collections.namedtuple("Timing", "seconds result name")


def read(path):
    with open(path, encoding="utf-8") as file:
        rows = [line.strip().split(None, 2) for line in file]
    return [Timing(float(seconds), result, name) for seconds, result, name in rows]


def passed(path):
    return {timing.name for timing in read(path) if timing.result == "passed"}


def update(path, timings):
    earlier = read(path) if os.path.exists(path) else []
    latest = {timing.name: timing for timing in earlier + timings}
    partial = f"{path}.{os.getpid()}"
    with open(partial, "w", encoding="utf-8") as file:
        for seconds, result, name in sorted(latest.values(), reverse=True):
            file.write(f"{seconds:7.2f} {result:7} {name}\n")
    os.replace(partial, path)
