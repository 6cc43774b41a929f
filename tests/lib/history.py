"""What clients have done, as they saw it, and whether it is linearizable: build/tests/check_history decides (hive/common/history/).

    problem = check(operations, path)    # None, or what is wrong; `path` keeps the history
"""

import json
import os
import subprocess
from typing import NamedTuple, Optional

from cluster import BUILD, PATIENCE_S

CHECKER = os.path.join(BUILD, "tests", "check_history")
NEVER = float("inf")


class Operation(NamedTuple):
    """`result` is None if the outcome of a write is unknown. Otherwise it has a "status" ("ok", "missing" or "conflict"), the
    "index" of the entry if there is one, the "value" that was read, and "created". Each put has a value of its own.
    Operations that certainly had no effect (refused writes, reads without an answer) are not part of a history."""

    key: str
    kind: str  # get, put or delete
    start: float  # seconds
    end: float = NEVER
    value: Optional[str] = None  # of a put
    condition: object = None  # None, "absent", "exists" or an index
    result: Optional[dict] = None
    client: str = ""


def numbers(names):
    return {name: number for number, name in enumerate(sorted(names))}


def lines(operations):
    """The beginnings and answers in order of time. Operations that end and begin at the same moment overlap."""
    operations = sorted(operations, key=lambda operation: operation.start)
    keys, clients = numbers({o.key for o in operations}), numbers({o.client for o in operations})
    puts = {o.value: number for number, o in enumerate(operations, 1) if o.kind == "put"}
    events = []
    for number, o in enumerate(operations, 1):
        call = {"key": keys[o.key], "client": clients[o.client], "type": o.kind}
        if isinstance(o.condition, int):
            call |= {"condition": "index", "condition_index": o.condition}
        elif o.condition:
            call["condition"] = o.condition
        events.append((o.start, 0, number, call))
        if o.result:
            answer = {name: value for name, value in o.result.items() if name != "value" and value is not None}
            events.append((o.end, 1, number, {**answer, "answers": number, "seen": puts.get(o.result.get("value"), 0)}))
    start = min((o.start for o in operations), default=0)
    for time, _, _, event in sorted(events, key=lambda event: event[:3]):
        yield json.dumps({"at_us": int((time - start) * 1e6), **event}) + "\n"


def check(operations, path):
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(lines(operations))
    result = subprocess.run([CHECKER, path], stdout=subprocess.PIPE, text=True, timeout=4 * PATIENCE_S, check=False)
    assert result.returncode in (0, 1), result
    return f"{result.stdout}\n{CHECKER} {path} shows it again" if result.returncode else None
