#!/usr/bin/env python3
"""Counters as a state machine for Hive: "add NAME N" and "get NAME" return the counter's value.

    hive --queen --state-machine /path/to/counter.py …
    hive append add visits 1

It keeps everything in memory. After a restart, it gets its last snapshot and the entries after it.
"""

import json
import signal
import sys

counters = {}


def apply(entry):
    words = entry.split()
    if len(words) == 3 and words[0] == "add":
        total = counters.get(words[1], 0) + int(words[2])
        if abs(total) >= 10**15:
            raise ValueError("a counter can have 15 digits")
        counters[words[1]] = total
    elif len(words) != 2 or words[0] != "get":
        raise ValueError("use: add NAME N, or get NAME")
    return counters.get(words[1], 0)


def handle(message):
    if "entry" in message:
        return apply(message["entry"])
    if "snapshot" in message:
        with open(message["snapshot"], "w", encoding="utf-8") as file:
            json.dump(counters, file)
    if "restore" in message:
        with open(message["restore"], encoding="utf-8") as file:
            counters.clear()
            counters.update(json.load(file))
    return None


signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # end without a message if the queen has ended
print(json.dumps({"index": 0}), flush=True)  # it knows no entry yet
for line in sys.stdin:
    try:
        answer = {"result": handle(json.loads(line))}
    except ValueError as error:
        answer = {"error": str(error)}
    print(json.dumps(answer), flush=True)
