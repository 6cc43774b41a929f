"""Judges whether the last line about each program agrees with `hive tasks`. The judge reads the lines as a user does, and knows
nothing of the decisions behind them."""

import json
import re

from cluster import await_, hive
from terminal import run_hivetop

# What a line claims about its program. The first pattern that matches counts.
CLAIMS = {
    "partly running": r"in part",
    "running": r"has started|has moved|runs again|runs with all| reachable again|is complete",
    "unreachable": r"unreachable",
    "waiting": r"waits to run",
    "failed": r"(has|have) failed",
    "exited": r"has exited|does not stay up",
    "lost": r"(was|were) lost",
    "stopped": r"(has|have) stopped|scaled from \d+ to 0",
    "succeeded": r"(has|have) succeeded",
}


def claim_of(line):
    return next((claim for claim, pattern in CLAIMS.items() if re.search(pattern, line)), None)


def state_of(task):
    """The word of CLAIMS for a job or an instance."""
    if task.get("unreachable"):
        return "unreachable"
    if task["state"] != "pending":
        return task["state"]
    if not task.get("restart_at_ms"):
        return "waiting"
    return "failed" if task.get("detail") else "exited"


def about(name, lines, drones=()):
    """The lines about the state of a program that is on `drones`. Its old copies are no part of that state."""
    subjects = "|".join([name, *(f"every program on .*{drone}" for drone in drones)])
    return [line for line in lines if re.search(rf"(?<![\w-])({subjects})(?![\w-])", line) and "old cop" not in line]


def newest_by_name(tasks):
    """A name stands for its newest task, such as the last run of a schedule."""
    return {task.get("name") or task["id"]: task for task in sorted(tasks, key=lambda task: int(task["id"][5:]))}


def agrees(line, program, tasks):
    """Whether `line`, which is None if the program has no line, may be the last one about the program."""
    parts = [program]
    if program["state"] == "service":
        parts = [task for task in tasks if task.get("service") == program["id"] and not task.get("finished_at_ms")]
    states = {state_of(task) for task in parts} or {"stopped"}
    if line is None:
        return program["state"] != "service" and states <= {"running", "succeeded", "scheduled"}
    place = re.search(r"runs again (?:in part )?on (d\d+)", line)
    if place and place[1] not in [task.get("drone_name") for task in parts]:
        return False
    if "running" in states and len(states) > 1:
        states = states - {"running"} | {"partly running"}
    return claim_of(line) in states


def objections(lines, tasks):
    """What is wrong with these lines of a cluster that has settled."""
    found = [f"an address: {line}" for line in lines if claim_of(line) and re.search(r"\d:\d{4}", line)]
    for task in tasks:
        if task.get("service"):
            found += [f"the id of an instance: {line}" for line in about(task["id"], lines) if "hive logs" not in line]
    for name, task in newest_by_name(task for task in tasks if not task.get("service")).items():
        parts = [part for part in tasks if task["id"] in (part["id"], part.get("service")) and part["state"] == "running"]
        last = [None, *about(name, lines, [part.get("drone_name") for part in parts])][-1]
        if not last and task.get("finished_at_ms"):  # a line about several jobs names only the last one
            last = next((line for line in lines if line.startswith("several jobs") and claim_of(line) == task["state"]), None)
        if not agrees(last, task, tasks):
            found.append(f"the last line about {name}: {last}")
    return found


def listed_tasks(state):
    """The tasks of `hive tasks`. That list lacks the names of lost drones, so those come from the launcher."""
    names = {node["address"]: node["name"] for node in state.ledger()["nodes"]}
    tasks = json.loads(hive("tasks", "--json", environment=state.environment).stdout)["tasks"]
    return [task | {"drone_name": names.get(task["drone"])} if task.get("unreachable") else task for task in tasks]


def launcher_lines(state):
    """Also checks that each event has the fields that its like always had in 1.7.0."""
    for event in json.loads(state.run("events", "--json").stdout)["events"]:
        assert {"number", "time_us", "text"} <= set(event), event
        if event["event"].startswith("program-"):
            assert {"index", "term", "task_number", "name", "node", "drone"} <= set(event), event
    return [line.split("  ", 1)[1] for line in state.order("events").splitlines()]


def hivetop_lines(state):
    """The lines of a hivetop that is started now."""
    return [event["text"] for event in json.loads(run_hivetop("--json", environment=state.environment).stdout)["events"]]


def await_agreement(state, is_settled=lambda tasks: True, shown_lines=hivetop_lines):
    """Waits until the tasks have settled, and the lines of the launcher and of hivetop agree with them. Returns the launcher's."""
    seen = {}

    def agree():
        seen["tasks"] = tasks = listed_tasks(state)
        if not is_settled(tasks):
            return False
        seen["lines"] = launcher_lines(state)
        seen["objections"] = objections(seen["lines"], tasks) or objections(shown_lines(state), tasks)
        return not seen["objections"]

    try:
        await_(agree, "the last lines agree with the tasks")
    except AssertionError as error:
        states = [(task["id"], task.get("drone_name"), state_of(task)) for task in seen["tasks"]]
        raise AssertionError(f"{error}: {seen.get('objections')}\n{states}\n" + "\n".join(seen.get("lines", ()))) from None
    return seen["lines"]
