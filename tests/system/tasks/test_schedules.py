"""Programs that run at set times. The queens' clocks are set, so that no test waits for a due time."""

import calendar
import json
import os
import re
import time

import pytest
from cluster import SLOWNESS, TOKEN, await_, hive
from terminal import run_hivetop
from wrong_clock import wrong_clock


def attempt(cluster, name, *arguments):
    connect = "--connect=" + ",".join(queen.address for queen in cluster.queens)
    return hive(name, connect, *arguments, environment={**os.environ, "HIVE_TOKEN": TOKEN})


def verb(cluster, *arguments):
    result = attempt(cluster, *arguments)
    assert result.returncode == 0, result
    return result.stdout.decode()


def backup(cluster):
    return json.loads(verb(cluster, "tasks", "backup", "--json"))


def with_drone(cluster):
    cluster.add_drone("--allow", "exec", "--data-dir", f"{cluster.directory}/data")
    cluster.await_drones()
    return cluster


def july(day, hour):
    return calendar.timegm((2035, 7, day, hour, 0, 0))


@pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer wants to be the first library")
def test_one_run_is_made_up_and_the_next_leader_does_not_repeat_it(start_cluster):
    cluster = with_drone(start_cluster(queens=3, clocks=(july(1, 12) - int(time.time()),) * 3))
    verb(cluster, "run", "--name=backup", "--schedule=0 3 * * *", "--timezone=Europe/Berlin", "--", "echo", "saved")
    assert (backup(cluster)["next_run_at_ms"], backup(cluster)["last_run"]) == (july(2, 1) * 1000, None)
    for queen in cluster.queens:
        queen.kill()
    for queen in cluster.queens:
        queen.environment.update(wrong_clock(cluster.directory, july(5, 12) - int(time.time())))
        queen.start()
    cluster.await_leader()
    await_(lambda: backup(cluster)["last_run_state"] == "succeeded", "the run")
    assert verb(cluster, "logs", "backup") == "saved\n"
    leader = cluster.await_leader()
    leader.kill()
    cluster.await_leader(other_than=leader)
    verb(cluster, "run", "-w", "--", "true")
    shown = verb(cluster, "tasks", "backup")
    assert "next run   2035-07-06T01:00:00Z (in 1" in shown
    assert re.findall(r"(?m)^task-\d+ +\S+ +(\w+)", shown) == ["succeeded"], shown


@pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer wants to be the first library")
@pytest.mark.parametrize(("times", "delayed_minutes", "overdue_minutes"), [("*/10 * * * *", 11, 21), ("0 13 * * *", 110, 121)])
def test_a_run_that_hangs_is_reported(start_cluster, times, delayed_minutes, overdue_minutes):
    cluster = with_drone(start_cluster(queens=1, clocks=(july(1, 12) - int(time.time()),)))
    queen = cluster.await_leader()
    verb(cluster, "run", "--name=backup", f"--schedule={times}", "--", "sleep", "600")
    hung = verb(cluster, "restart", "backup").strip()
    cluster.await_task(hung, "running")

    def set_clock(minutes):
        queen.environment.update(wrong_clock(cluster.directory, july(1, 12) + 60 * minutes - int(time.time())))
        queen.restart()
        cluster.await_drones()

    def hivetop():
        return " ".join(run_hivetop("--once", "--connect", queen.address).stdout.decode().split())

    set_clock(delayed_minutes)
    waiting = verb(cluster, "run", "--cpus=1000", "--", "true").strip()
    await_(lambda: queen.health()["tasks"]["waiting_ms"], "the queen has checked its tasks")
    assert "overdue" not in verb(cluster, "status")
    verb(cluster, "stop", waiting)
    set_clock(overdue_minutes)
    await_(lambda: re.search("DEGRADED.*backup is overdue", hivetop()), "hivetop reports it")
    assert "tasks-run-overdue" in verb(cluster, "status")
    verb(cluster, "stop", hung)
    await_(lambda: backup(cluster)["last_run"] != hung and "overdue" not in verb(cluster, "status"), "the next run has begun")


def test_a_schedule_is_tried_updated_and_stopped(start_cluster):
    cluster = with_drone(start_cluster(queens=1))
    month = (time.gmtime().tm_mon + 5) % 12 + 1
    times = f"--schedule=0 3 1 {month} *"
    verb(cluster, "run", "--name=backup", times, "--timezone=Asia/Tokyo", "--restart=on-failure", "--", "echo", "one")
    for arguments, message in (
        (["logs", "-f", "backup"], "has not run yet"),
        (["run", "--name=backup", times, "--", "true"], "of this name"),
        (["run", "--name=backup", "--replicas=1", "--", "true"], "of this name"),
        (["run", times, "--", "true"], "needs a --name"),
        (["run", "--name=a", times, "--replicas=1", "--", "true"], "must end"),
        (["run", "--name=a", times, "-w", "--", "true"], "no end to wait for"),
        (["update", "backup", "--schedule=0 24 * * *"], "the hour"),
        (["update", "backup", "--timezone=Berlin"], "time zone"),
        (["scale", "backup", "2"], "is a schedule"),
    ):
        result = attempt(cluster, *arguments)
        assert result.returncode and message in result.stderr.decode(), result
    verb(cluster, "restart", "-w", "backup")
    assert verb(cluster, "logs", "-f", "backup") == verb(cluster, "logs", backup(cluster)["id"]) == "one\n"
    assert verb(cluster, "logs", "--all", "backup").endswith(" one\n")

    verb(cluster, "update", "-w", "backup", "--", "sleep", "600")
    verb(cluster, "update", "backup", f"--schedule=0 4 1 {month} *")
    wanted = {"schedule": f"0 4 1 {month} *", "timezone": "Asia/Tokyo", "restart": "on-failure", "text": "sleep 600"}
    assert wanted.items() <= backup(cluster).items()
    cluster.await_task(verb(cluster, "restart", "backup").strip(), "running")
    assert b"do not overlap" in attempt(cluster, "restart", "backup").stderr
    verb(cluster, "stop", "-w", "backup")
    assert {"state": "stopped", "last_run_state": "stopped", "next_run_at_ms": 0}.items() <= backup(cluster).items()
