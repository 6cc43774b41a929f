#!/usr/bin/env python3
"""Measures the verdicts of `launcher check` by style of program, and prints a table in Markdown.

    verdicts.py bugs [BUG...]              how often each seeded bug is convicted by its scenario
    verdicts.py correct [SCENARIO...]      how often each scenario passes a correct program
    verdicts.py slow [SCENARIO...]         the same, with a column for each slow style that the paper allows
    verdicts.py lab [SCENARIO...]          how often each scenario convicts its bugs in the Raft for the Go lab
    verdicts.py correct-lab [SCENARIO...]  how often each scenario passes that Raft without a bug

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
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/lib"))
import lab_bugs  # noqa: E402
from raft_bugs import FINDINGS, replica  # noqa: E402
from raft_replica import STYLES  # noqa: E402
from stalls import run_with_stalls  # noqa: E402

LAUNCHER = pathlib.Path(os.environ.get("HIVE_BUILD", ROOT / "build"), "bin/launcher").resolve()
EVIDENCE = LAUNCHER.parents[1] / "verdicts"
SCENARIOS = [*dict.fromkeys(finding.scenario for finding in FINDINGS.values()), "random"]
# The last styles also hide from the launcher that a repair advances.
SLOW_STYLES = ["step-back", "single", "heartbeats", "await-reply", "slow-apply", "step-back,single,heartbeats",
               "step-back,probe,terse", "step-back,single,heartbeats,scramble"]
FAILURES = {"broken", "crashed", "no_progress"}


def run_check(options, words, **settings):
    """Runs `launcher check` with these words, and returns its runs."""
    command = [LAUNCHER, "check", "--json", *(["--strict"] if options.strict else []), *words]
    return json.loads(run_with_stalls(command, options.stall, **settings))["scenarios"]


def check(options, name, traits):
    """The result of one run, and whether it is the expected one."""
    bug, scenario, expected = (name, FINDINGS[name].scenario, FINDINGS[name].result) if options.table == "bugs" else ("", name, "passed")
    program = replica(bug, ",".join([*(trait for trait in traits if trait in [*STYLES, *SLOW_STYLES]), options.style]))
    words = ["--artifacts", EVIDENCE, "--keeps-state", "--only", scenario, "--protocol", traits[-1], program]
    with tempfile.TemporaryDirectory() as empty:
        words += ["--timeout=6s"] if expected == "no_progress" else []
        found, = run_check(options, words, cwd=empty)
    if found["result"] != expected:
        print(name, *traits, f"- {found['result']}: {found['reason']}", found.get("logs", ""), file=sys.stderr, flush=True)
    elif found.get("logs"):
        shutil.rmtree(pathlib.Path(found["logs"]).parents[1])
    return found["result"], found["result"] == expected


def check_lab(options, package, bugs):
    """Runs each scenario of `bugs` with its own bug, all in one check. Returns the counts of the results by scenario."""
    results = {name: collections.Counter() for name in bugs if name in (options.names or bugs)}
    if not results:
        return results
    words = [package, "--artifacts", package.parents[1], "--only", ",".join(results), f"--repeat={options.runs}", f"--jobs={options.jobs}"]
    words += ["--timeout=6s"] if bugs is lab_bugs.STALLS else []
    for run in run_check(options, words, env={**os.environ, "LAB_FAULT": f"{lab_bugs.switches_for(bugs)},{options.style}"}):
        results[run["name"]][run["result"]] += 1
        if run["result"] == "not_tested" or (run["result"] in FAILURES and options.table == "correct-lab"):
            print(run["name"], f"- {run['result']}: {run['reason']}", file=sys.stderr, flush=True)
    return results


def measure_lab(options):
    """Prints the results for lab_raft.go. Returns true if 9 of 10 tested runs convict each bug, or if none accuses the correct Raft."""
    from labs import RAFT, write_lab  # noqa: PLC0415 (needs pytest)

    tables = [lab_bugs.BUGS, lab_bugs.OTHER_BUGS, lab_bugs.BUGS_WITH_ONE_CALL, lab_bugs.STALLS]
    if options.table == "correct-lab":
        tables = [dict.fromkeys([*lab_bugs.BUGS, *lab_bugs.STALLS, "random"], ("none", ""))]
    is_good = True
    print("| scenario | bug | results |\n|---|---|---|")
    with tempfile.TemporaryDirectory() as top:
        package = write_lab(pathlib.Path(top), 2025, source=RAFT)
        for bugs in tables:
            for name, results in check_lab(options, package, bugs).items():
                print(f"| {name} | {bugs[name][0]} |", ", ".join(f"{count} {result}" for result, count in results.most_common()), "|", flush=True)
                tested = sum(results.values()) - results["not_tested"]
                is_good &= results["passed"] <= 0.1 * tested if options.table == "lab" else not FAILURES & set(results)
    return is_good


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("table", choices=["bugs", "correct", "slow", "lab", "correct-lab"])
    parser.add_argument("names", nargs="*")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--sample", type=int, help="only so many random combinations in each row")
    parser.add_argument("--jobs", type=int, default=4)
    parser.add_argument("--messages", default="plain,wrap,encode", help="columns for the format; there is also scramble")
    parser.add_argument("--style", default="", help="further styles of all runs, such as fast,clock")
    parser.add_argument("--stall", type=float, default=0, metavar="SECONDS", help="stop each replica about every 2 s for up to so long")
    parser.add_argument("--strict", action="store_true", help="pass --strict to the check")
    options = parser.parse_intermixed_args()
    if options.table in ("lab", "correct-lab"):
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
