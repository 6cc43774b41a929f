"""Scripts around `hive apply` that work in 1.2.0 and 1.3.0, with the exit statuses that they have there."""

import json
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, TOKEN, free_port, hive
from data_apps import WAIT, do

SLEEP = {"command": ["sleep", "600"]}
TYPING_ERROR = {"drone_labels": ["typing=error"]}


def write(path, **sections):
    path.write_text(json.dumps({"name": "shop", **sections}))
    return str(path)


@pytest.fixture
def start_apply(cluster, tmp_path):
    """Returns once `hive apply --wait` has made its first change."""
    started = []

    def start(**sections):
        command = [HIVE, "apply", "--wait", "--connect", cluster.queens[0].address, write(tmp_path / "first.yaml", **sections)]
        started.append(subprocess.Popen(command, env=cluster.environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        assert started[-1].stdout.readline().endswith(": created\n")
        return started[-1]

    yield start
    for process in started:
        process.kill()
        process.communicate()


def test_an_apply_with_a_short_timeout_follows_one_that_was_killed(cluster, start_apply, tmp_path):
    start_apply(jobs={"migrate": SLEEP}).kill()
    assert "web: created" in do(cluster, "apply", write(tmp_path / "hive.yaml", services={"web": SLEEP}), "--timeout=5s")


@pytest.mark.slow
@pytest.mark.parametrize("jobs", [{"worker": {"command": ["sleep", "601"]}}, {"other": {"command": ["true"]}}], ids=["replaced", "pruned"])
def test_an_apply_ends_a_job_that_runs_for_ever(cluster, tmp_path, jobs):
    first = json.loads(do(cluster, "apply", write(tmp_path / "hive.yaml", jobs={"worker": SLEEP}), "--json"))["tasks"][0]["id"]
    cluster.await_task(first, "running")
    do(cluster, "apply", write(tmp_path / "hive.yaml", jobs=jobs), "--prune", "--timeout=5s")
    assert cluster.task(first)["state"] == "stopped"


@pytest.mark.slow
def test_a_script_gives_up_on_a_migration_that_hangs_and_applies_the_good_file(cluster, tmp_path):
    do(cluster, "apply", write(tmp_path / "hive.yaml", jobs={"migrate": SLEEP}), "--wait", "--timeout=2s", status=9)
    good = write(tmp_path / "hive.yaml", jobs={"migrate": {"command": ["true"]}})
    assert "migrate: replaced" in do(cluster, "apply", good, "--wait", f"--timeout={PATIENCE_S}s")


def test_a_job_of_the_application_restarts_one_of_its_services(cluster, tmp_path):
    restart = [HIVE, "restart", "--connect", cluster.queens[0].address, "db"]
    job = {"command": restart, "environment": {"HIVE_TOKEN": TOKEN}, "depends_on": ["db"]}
    services = {"db": SLEEP, "web": {**SLEEP, "depends_on": ["reload"]}}
    assert "web: created" in do(cluster, "apply", write(tmp_path / "hive.yaml", services=services, jobs={"reload": job}))


def test_an_apply_repairs_the_dependency_for_which_another_waits(cluster, start_apply, tmp_path):
    web = {**SLEEP, "depends_on": ["db"]}
    first = start_apply(services={"db": {**SLEEP, **TYPING_ERROR}, "web": web})
    assert "is waiting" in first.stderr.readline()
    do(cluster, "apply", write(tmp_path / "hive.yaml", services={"db": SLEEP, "web": web}), f"--timeout={PATIENCE_S}s")
    assert first.wait(PATIENCE_S) == 6


def test_an_apply_repairs_a_job_that_cannot_start(cluster, start_apply, tmp_path):
    first = start_apply(jobs={"migrate": {"command": ["true"], **TYPING_ERROR}})
    do(cluster, "apply", write(tmp_path / "hive.yaml", jobs={"migrate": {"command": ["true"]}}), *WAIT)
    assert first.wait(PATIENCE_S) == 1


def test_a_job_frees_the_port_of_a_later_service(cluster, tmp_path):
    port = free_port()
    do(cluster, "run", "--name=legacy", "--replicas=1", f"--publish=http={port}", "sleep", "600")
    cutover = {"command": [HIVE, "stop", "--connect", cluster.queens[0].address, "legacy"], "environment": {"HIVE_TOKEN": TOKEN}}
    web = {**SLEEP, "publish": {"http": port}, "depends_on": ["cutover"]}
    assert "web: created" in do(cluster, "apply", write(tmp_path / "hive.yaml", services={"web": web}, jobs={"cutover": cutover}))


def test_the_ports_of_a_service_without_instances_do_not_count(tmp_path):
    services = {f"s{i}": {**SLEEP, "publish": {f"p{j}": 1000 + 16 * i + j for j in range(16)}} for i in range(17)}
    services["s16"]["replicas"] = 0
    assert hive("apply", "--check", write(tmp_path / "hive.yaml", services=services)).returncode == 0
