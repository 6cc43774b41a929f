#!/usr/bin/env python3
"""Measures how many mutants of a correct Raft `launcher check` reports, and prints a table in Markdown.

lab_mutator.go makes the mutants from tests/lib/lab_raft.go. Each is checked until its first failure. The results are
kept in a file, with the scenarios that each mutant has passed, and a later run does only what is missing there. So
`--only no-faults` sorts out many mutants cheaply, and --again tries a better check on the survivors alone.

lab_survivors.txt says why a survivor is harmless, or cannot be tested. The exit status is 1 if a mutant is neither
reported nor listed there.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.insert(0, str(ROOT / "tests/lib"))
from labs import SCENARIOS, write_lab  # noqa: E402

BUILD = pathlib.Path(os.environ.get("HIVE_BUILD", ROOT / "build")).resolve()
FAILED_LINE = re.compile(r"\S+ +(BROKEN|CRASHED|NO PROGRESS) ")
FAILURES = ("broken", "crashed", "no_progress")  # a busy machine can cause only the last one
BREACH = re.compile(r"The (lab forbids|paper requires)")  # the warnings that fail a check with --strict
ROUNDS = 3  # for the scenarios that were not tested, or whose stall did not recur

Json = dict[str, Any]


def generate() -> tuple[str, dict[str, Json]]:
    """Returns the correct source, and the edit of each mutant by its name."""
    words = ["go", "run", str(HERE / "lab_mutator.go"), "--", str(ROOT / "tests/lib/lab_raft.go")]
    made = json.loads(subprocess.run(words, stdout=subprocess.PIPE, check=True).stdout)
    return made["source"], {edit["name"]: edit for edit in made["mutants"]}


def mutate(source: str, edits: list[Json]) -> str:
    for edit in sorted(edits, key=lambda edit: -edit["start"]):
        source = source[:edit["start"]] + edit["text"] + source[edit["end"]:]
    return source


def in_batches(edits: list[Json]) -> list[list[Json]]:
    """Divides the edits into few batches, in each of which no two edits overlap."""
    batches: list[list[Json]] = []
    for edit in sorted(edits, key=lambda edit: edit["start"]):
        batch = next((batch for batch in batches if batch[-1]["end"] <= edit["start"]), None)
        if batch:
            batch.append(edit)
        else:
            batches.append([edit])
    return batches


def read_excuses() -> dict[str, str]:
    """Returns the heading under which lab_survivors.txt lists each mutant."""
    excuses, heading = {}, ""
    for line in (HERE / "lab_survivors.txt").read_text().splitlines():
        if line.startswith("["):
            heading = line.strip("[]")
        elif line.startswith("    "):
            excuses[line.strip()] = heading
    return excuses


def check(options: argparse.Namespace, package: pathlib.Path, scenarios: list[str]) -> Json:
    """Runs a check up to its first failure, and returns its report, which is empty if the lab does not compile."""
    words = [options.launcher, "check", ".", "--json", f"--only={','.join(scenarios)}", f"--timeout={options.timeout}",
             f"--jobs={options.scenario_jobs}", f"--artifacts={package}/artifacts"]
    with tempfile.TemporaryFile() as report:
        with subprocess.Popen(words, cwd=package, stdout=report, stderr=subprocess.PIPE, text=True) as launcher:
            for line in launcher.stderr or []:
                if FAILED_LINE.match(line):
                    launcher.terminate()
        report.seek(0)
        return dict(json.loads(report.read() or "{}"))


def find_failure(options: argparse.Namespace, package: pathlib.Path, report: Json) -> Json:
    """Returns what the report holds against a mutant, if anything. A stall counts only if it recurs alone."""
    failures = [run for kind in FAILURES for run in report["scenarios"] if run["result"] == kind]
    if failures and failures[0]["result"] == "no_progress":
        failures = [run for run in check(options, package, [failures[0]["name"]])["scenarios"] if run["result"] in FAILURES]
    if failures:
        return {"result": failures[0]["result"], "reason": f"in {failures[0]['name']}, {failures[0]['reason']}"}
    breaches = [warning for warning in report["warnings"] if BREACH.search(warning)]
    return {"result": "warning", "reason": breaches[0]} if breaches else {}


def judge(options: argparse.Namespace, source: str, scenarios: list[str], passed: list[str]) -> Json:
    """Runs those of the scenarios that the source has not passed yet, and returns its result."""
    with tempfile.TemporaryDirectory(prefix="hive-mutant-") as top:
        package = write_lab(pathlib.Path(top), 2025, source=source)
        for _ in range(ROUNDS):
            if not (due := [name for name in scenarios if name not in passed]):
                break
            if not (report := check(options, package, due)):
                return {"result": "not_compiled"}
            if failure := find_failure(options, package, report):
                return failure
            passed = passed + [run["name"] for run in report["scenarios"]
                               if run["result"] == "passed" or (run["result"] == "skipped" and report["finished"])]
    return {"result": "survived" if set(passed) == set(SCENARIOS) else "undecided", "passed": passed}


def print_table(results: dict[str, Json]) -> bool:
    """Prints how many mutants had each result, and returns true if all are reported or explained."""
    excuses = read_excuses()
    counts: collections.Counter[str] = collections.Counter()
    unexplained = [name for name, found in results.items() if "passed" in found and name not in excuses]
    for name, found in results.items():
        counts[found["result"] + (", " + excuses.get(name, "unexplained") if "passed" in found else "")] += 1
    print("| result | mutants |\n|---|---|")
    for result, count in sorted(counts.items()):
        print(f"| {result.replace('_', ' ')} | {count} |")
    for name in unexplained:
        print(f"unexplained: {name}", file=sys.stderr)
    return not unexplained


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pattern", nargs="?", default="", help="only the mutants whose names match this regular expression")
    parser.add_argument("--list", action="store_true", help="print the names, and check nothing")
    parser.add_argument("--again", action="store_true", help="forget which scenarios the survivors have passed")
    parser.add_argument("--only", type=lambda text: text.split(","), default=SCENARIOS, help="scenarios, separated by commas")
    parser.add_argument("--together", action="store_true",
                        help="check many harmless mutants in one program; if that fails, they stay undecided")
    parser.add_argument("--results", type=pathlib.Path, default=BUILD / "lab-mutants.jsonl")
    parser.add_argument("--launcher", type=os.path.abspath, default=BUILD / "bin/launcher")
    parser.add_argument("--timeout", default="20s", help="of the check")
    parser.add_argument("--jobs", type=int, default=1, help="mutants at once")
    parser.add_argument("--scenario-jobs", type=int, default=4, help="scenarios of a mutant at once")
    return parser.parse_args()


def main() -> int:
    options = read_options()
    source, edits = generate()
    names = [name for name in edits if re.search(options.pattern, name)]
    if options.list:
        print("\n".join(names))
        return 0
    options.results.touch()
    results: dict[str, Json] = {name: {"result": "undecided", "passed": []} for name in names}
    results |= {found["name"]: found for found in map(json.loads, options.results.read_text().splitlines())}
    due = [name for name in names if "passed" in results[name] and (options.again or results[name]["result"] == "undecided")]
    excuses = read_excuses()
    joint = [name for name in due if options.together and excuses.get(name) == "harmless"]
    batches = [[edits[name]] for name in due if name not in joint] + in_batches([edits[name] for name in joint])
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool, options.results.open("a") as file:
        futures = {}
        for batch in batches:
            passed = [] if options.again or len(batch) > 1 else results[batch[0]["name"]]["passed"]
            futures[pool.submit(judge, options, mutate(source, batch), options.only, passed)] = batch
        try:
            for future in concurrent.futures.as_completed(futures):
                found, batch = future.result(), futures[future]
                for name in (edit["name"] for edit in batch):
                    print(f"{found['result']:12} {name}", found.get("reason", ""), sep="    ", file=sys.stderr, flush=True)
                    if len(batch) == 1 or "passed" in found:
                        results[name] = {"name": name, **found}
                        print(json.dumps(results[name]), file=file, flush=True)
        finally:
            pool.shutdown(cancel_futures=True)
    return 0 if print_table({name: results[name] for name in names}) else 1


if __name__ == "__main__":
    sys.exit(main())
