"""The file in which tests/run keeps the last time of each test: "SECONDS RESULT NAME", the slowest first.

Results are those of the last run, which began at the file's modification time. Other tests have "earlier" instead.
"""

import collections
import os
import re

Timing = collections.namedtuple("Timing", "seconds result name")


def read(path):
    """Leaves out damaged lines, so their tests have not passed."""
    with open(path, encoding="utf-8", errors="replace") as file:
        rows = re.findall(r"^ *(\d+\.\d+) (\w+) +(.+)\n", file.read(), re.MULTILINE)
    return [Timing(float(seconds), result, name) for seconds, result, name in rows]


def passed(path):
    return {timing.name for timing in read(path) if timing.result == "passed"}


def update(path, timings, began_s):
    earlier = [timing._replace(result="earlier") for timing in read(path)] if os.path.exists(path) else []
    latest = {timing.name: timing for timing in earlier + timings}
    partial = f"{path}.{os.getpid()}"
    with open(partial, "w", encoding="utf-8") as file:
        for seconds, result, name in sorted(latest.values(), reverse=True):
            file.write(f"{seconds:7.2f} {result:7} {name}\n")
    os.utime(partial, (began_s, began_s))
    os.replace(partial, path)
