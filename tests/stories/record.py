"""What the user's own programs have really done, by which each status of `hive apply --wait` is judged.

The servers and the migration append a line to the file `record` when they become ready, end, begin or succeed. So does the
script `deploy`, before and after it runs the apply. A part is a name with its version, such as db=3.

A program takes as many seconds as its file delay-PART says. A server does so only at its first start, unless it is broken.
"""

import collections
import dataclasses
import os

from shell import Wrong

BROKEN_S = 9999
# The signal that stops a program can also end the command date, which then prints nothing.
NOTE = 'note() { until now=$(date +%s); do :; done; echo "$now $1 $$ $2" >>"$HIVE_STORY/record"; }'
SERVER = ["sh", "-c", f"""{NOTE}; part=$0=$VERSION; delay=$HIVE_STORY/delay-$part; trap 'note ended $part; exit' TERM
touch "$HIVE_STORY/started-$VERSION"
if [ -e "$delay" ]; then sleep $(cat "$delay") & wait; rm "$delay"; fi
note ready $part; touch ready; sleep 9999 & wait"""]
IS_READY = {"command": "test -e ready"}
MIGRATION = ["sh", "-c", f"""{NOTE}; part=migrate=$SCHEMA; cd "$HIVE_STORY"; note begun $part; touch begun-$SCHEMA
[ ! -e delay-$part ] || sleep $(cat delay-$part)
while [ -e slow-$SCHEMA ]; do sleep 0.3; done
note succeeded $part; touch migrated-$SCHEMA"""]
# ./deploy FILE PART…
DEPLOY = f"""#!/bin/sh
{NOTE}
file=$1; shift; note apply "$*"; hive apply "$file" --wait; status=$?; note exit $status; exit $status"""

Line = collections.namedtuple("Line", "time_s event pid words")


@dataclasses.dataclass
class Run:
    """One apply, and the parts that were ready or had succeeded at some time between its start and its end."""

    parts: list
    seen: set
    status: int = None


def read(shell):
    with open(os.path.join(shell.home, "record"), "a+", encoding="utf-8") as file:
        file.seek(0)
        fields = [line.split() for line in file if line.endswith("\n")]
    return [Line(int(time_s), event, pid, words) for time_s, event, pid, *words in fields]


def find_runs(lines):
    good, runs = {}, []  # the part of each server that is ready and of each job that has succeeded; all runs with their pids
    for line in lines:
        if line.event in ("ready", "succeeded"):
            good[line.pid] = line.words[0]
        elif line.event == "ended":
            good.pop(line.pid, None)
        elif line.event == "apply":
            runs.append((line.pid, Run(line.words, set())))
        for pid, run in runs:
            if run.status is None and (line.event, line.pid) == ("exit", pid):
                run.status = int(line.words[0])
            elif run.status is None:
                run.seen.update(good.values())
    return [run for _, run in runs]


def check_statuses(shell):
    """Each apply that has exited with 0 must have seen all the parts of its own file."""
    for run in find_runs(read(shell)):
        missing = [part for part in run.parts if part not in run.seen]
        if run.status == 0 and missing:
            raise Wrong("status", f"the apply of {' '.join(run.parts)} exits with 0, although {' and '.join(missing)} did not run meanwhile")


def longest_standstill_s(lines):
    """Returns the longest time between two of these lines in which no server became ready or ended, and no job was running."""
    longest, jobs, since_s = 0, set(), lines[0].time_s
    for line in lines:
        if not jobs:
            longest = max(longest, line.time_s - since_s)
        if line.event == "begun":
            jobs.add(line.pid)
        elif line.event == "succeeded":
            jobs.discard(line.pid)
        if line.event not in ("apply", "exit"):
            since_s = line.time_s
    return longest
