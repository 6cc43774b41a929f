#!/usr/bin/env python3
"""Measures the verdicts of `launcher check` by style of program, and prints a table in Markdown.

    verdicts.py bugs [BUG...]            how often each seeded bug is convicted by its scenario
    verdicts.py correct [SCENARIO...]    how often each scenario passes a correct program
    verdicts.py slow [SCENARIO...]       the same, with a column for each slow style that the paper allows
    verdicts.py lab [SCENARIO...]        how often each scenario convicts its bugs in the Raft for the Go lab

Each row runs in all combinations of the columns, --runs times. Unexpected results go to standard error, and their
evidence to build/verdicts. The exit status is 1 if a correct program was accused, or a bug was convicted in less than 9 of 10 runs.
"""

import argparse
import collections
import concurrent.futures
import itertools
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/lib"))
import lab_bugs  # noqa: E402
from raft_bugs import FINDINGS, replica  # noqa: E402
from raft_replica import STYLES  # noqa: E402

LAUNCHER = pathlib.Path(os.environ.get("HIVE_BUILD", ROOT / "build"), "bin/launcher").resolve()
EVIDENCE = LAUNCHER.parents[1] / "verdicts"
SCENARIOS = [*dict.fromkeys(finding.scenario for finding in FINDINGS.values()), "random"]
# The last styles also hide from the launcher that a repair advances.
SLOW_STYLES = ["step-back", "single", "heartbeats", "await-reply", "slow-apply", "step-back,single,heartbeats",
               "step-back,probe,terse", "step-back,single,heartbeats,scramble"]
FAILURES = {"broken", "crashed", "no_progress"}


def check(options, name, traits):
    """The result of one run, and whether it is the expected one."""
    bug, scenario, expected = (name, FINDINGS[name].scenario, FINDINGS[name].result) if options.table == "bugs" else ("", name, "passed")
    program = replica(bug, ",".join([*(trait for trait in traits if trait in [*STYLES, *SLOW_STYLES]), options.style]))
    words = [LAUNCHER, "check", "--json", "--artifacts", EVIDENCE, "--keeps-state", "--only", scenario, "--protocol", traits[-1], program]
    with tempfile.TemporaryDirectory() as empty:
        words += ["--timeout=6s"] if expected == "no_progress" else []
        found, = json.loads(subprocess.run(words, cwd=empty, capture_output=True, check=False).stdout)["scenarios"]
    if found["result"] != expected:
        print(name, *traits, f"- {found['result']}: {found['reason']}", found.get("logs", ""), file=sys.stderr, flush=True)
    elif found.get("logs"):
        shutil.rmtree(pathlib.Path(found["logs"]).parents[1])
    return found["result"], found["result"] == expected


def measure_lab(options):
    """Prints the results of each bug of lab_raft.go, and returns true if 9 of 10 runs that were tested convict each bug."""
    from labs import RAFT, write_lab  # noqa: PLC0415 (needs pytest)

    is_good = True
    print("| scenario | bug | results |\n|---|---|---|")
    with tempfile.TemporaryDirectory() as top:
        package = write_lab(pathlib.Path(top), 2025, source=RAFT)
        for bugs in lab_bugs.BUGS, lab_bugs.OTHER_BUGS, lab_bugs.BUGS_WITH_ONE_CALL, lab_bugs.STALLS:
            for name in (name for name in bugs if name in (options.names or bugs)):
                words = [LAUNCHER, "check", package, "--json", "--artifacts", top, "--only", name, f"--repeat={options.runs}",
                         f"--jobs={options.jobs}", *(["--timeout=6s"] if bugs is lab_bugs.STALLS else [])]
                environment = {**os.environ, "LAB_FAULT": bugs[name][0]}
                runs = json.loads(subprocess.run(words, env=environment, capture_output=True, check=False).stdout)["scenarios"]
                results = collections.Counter(run["result"] for run in runs)
                print(f"| {name} | {bugs[name][0]} |", ", ".join(f"{count} {result}" for result, count in results.most_common()), "|", flush=True)
                is_good &= results["passed"] <= 0.1 * (len(runs) - results["not_tested"])
    return is_good


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("table", choices=["bugs", "correct", "slow", "lab"])
    parser.add_argument("names", nargs="*")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--sample", type=int, help="only so many random combinations in each row")
    parser.add_argument("--jobs", type=int, default=4)
    parser.add_argument("--messages", default="plain,wrap,encode", help="columns for the format; there is also scramble")
    parser.add_argument("--style", default="", help="further styles of all runs, such as fast,clock")
    options = parser.parse_intermixed_args()
    if options.table == "lab":
        return not measure_lab(options)
    axes = [["redirect", "forward"], options.messages.split(","), ["noop", "no-noop"], ["udp", "maelstrom"]]
    if options.table == "slow":
        axes = [SLOW_STYLES, ["maelstrom"]]
    columns = [*itertools.chain(*axes), "all"]
    results, is_good, rows = collections.Counter(), True, {}
    print("| |", " | ".join(columns), "|\n" + "|---" * (len(columns) + 1) + "|")
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for name in options.names or (FINDINGS if options.table == "bugs" else SCENARIOS):
            cases = [traits for traits in itertools.product(*axes) if "maelstrom" in traits or not name.startswith("cas")]
            random.shuffle(cases)
            rows[name] = [((*traits, "all"), pool.submit(check, options, name, traits)) for traits in cases[:options.sample] * options.runs]
        for name, runs in rows.items():
            results.update(run.result()[0] for _, run in runs)
            cells = [[run.result()[1] for traits, run in runs if column in traits] for column in columns]
            print(f"| {name} |", " | ".join(f"{sum(cell)}/{len(cell)}" for cell in cells), "|", flush=True)
            is_good &= sum(cells[-1]) >= 0.9 * len(runs) if options.table == "bugs" else not FAILURES & set(results)
    print("\n" + ", ".join(f"{count} {result}" for result, count in results.most_common()))
    return not is_good


if __name__ == "__main__":
    sys.exit(main())
