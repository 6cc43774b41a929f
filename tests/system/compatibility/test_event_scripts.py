"""Scripts that read the events about programs in 1.7.0, and hivetop 1.7.0 with newer queens and recordings."""

import json
import os

import pytest
from cluster import BUILD, await_, call
from last_lines import listed_tasks
from releases import V1_7


@pytest.mark.parametrize("queens", ["1.7.0", "current"])
def test_scripts_still_find_a_failure_after_the_service_runs_again(state, tmp_path, queens):
    builds = {"1.7.0": V1_7.build(), "current": BUILD}

    def output(version, name, *arguments):
        result = state.run(*arguments, program=os.path.join(builds[version], "bin", name))
        assert result.stdout, result
        return result.stdout

    def shows_failure(version, *arguments):
        events = json.loads(output(version, "hivetop", "--json", *arguments).splitlines()[-1])["events"]
        return any(event["level"] == "bad" and "has failed on d1" in event["text"] for event in events)

    state.cluster(1, 1, "--hive", os.path.join(builds[queens], "bin", "hive"), "--drone-args", "--allow exec")
    # The first attempt passes only its first check.
    check = ("--check", f"mkdir {tmp_path}/first || test -e {tmp_path}/well", "--check-retries", "1")
    program = f"mkdir {tmp_path}/tried || touch {tmp_path}/well; exec sleep 600"
    output(queens, "hive", "run", "--replicas", "1", *check, "--", "sh", "-c", program)
    (instance,) = await_(lambda: [task for task in listed_tasks(state) if (task["state"], task["attempt"]) == ("running", 2)],
                         "the second attempt runs")  # fmt: skip

    lists = [json.loads(output(version, "launcher", "events", "--json"))["events"] for version in builds]
    lists.append(call(state.node("q1")["address"], "GET", "/decisions", token=None).json()["decisions"])
    for events in lists:
        failures = [(each["name"], each["drone"], each["signal"]) for each in events if each["event"] == "program-failed"]
        assert failures == [(instance["id"], "d1", 15)]
    for writer in builds:
        recording = tmp_path / writer
        await_(lambda: recording.unlink(missing_ok=True) or shows_failure(writer, "--record", recording), "hivetop has the failure")  # noqa: B023
        assert all(shows_failure(reader, "--replay", recording) for reader in builds)


@pytest.mark.parametrize("version", ["1.7.0", "current"])
def test_each_event_about_a_program_has_a_drone_after_stops_without_one(state, version):
    programs = os.path.join(V1_7.build() if version == "1.7.0" else BUILD, "bin")

    def output(name, *arguments):
        result = state.run(*arguments, program=os.path.join(programs, name))
        assert result.returncode == 0, result
        return result.stdout

    state.cluster(1, 1, "--hive", os.path.join(programs, "hive"), "--drone-args", "--allow exec")
    output("hive", "run", "--name", "loop", "--replicas", "1", "--", "false")
    await_(lambda: any(task.get("restart_at_ms") for task in listed_tasks(state)), "the service is between two attempts")
    output("hive", "drain", "--force", "d1")
    output("hive", "run", "--name", "unplaced", "--", "true")
    output("hive", "stop", "loop")
    output("hive", "stop", "unplaced")
    decisions = call(state.node("q1")["address"], "GET", "/decisions", token=None).json()["decisions"]
    for events in (decisions, json.loads(output("launcher", "events", "--json"))["events"]):
        assert {each["drone"] for each in events if each["event"].startswith(("program-", "drone-"))} == {"d1"}
