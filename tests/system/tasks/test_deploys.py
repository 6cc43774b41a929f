"""What an everyday deploy meets: other runs of hive apply, a migration, a mistake, and several services with data."""

import json
import random
import re
import signal
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, await_
from data_apps import WAIT, do
from programs import start_drone
from releases import V1_4

ON_SSD = {"drone_labels": ["disk=ssd"]}
DONE = {"command": ["true"]}


def program(version, **keys):
    return {"command": ["sleep", "600"], "environment": {"VERSION": str(version)}, **keys}


class Shop:
    """An application on a cluster with one drone."""

    def __init__(self, cluster, folder):
        self.cluster, self.folder = cluster, folder
        self.files, self.runs = 0, []

    def write(self, **sections):
        self.files += 1
        path = self.folder / f"{self.files}.yaml"
        path.write_text(json.dumps({"name": "shop", **sections}))
        return str(path)

    def apply(self, *options, status=0, **sections):
        return do(self.cluster, "apply", self.write(**sections), *options, status=status)

    def start(self, *options, **sections):
        """Starts `hive apply`, with both of its outputs in one pipe."""
        command = [HIVE, "apply", "--connect", self.cluster.queens[0].address, self.write(**sections), *options]
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        self.runs.append(subprocess.Popen(command, env=self.cluster.environment, text=True, **pipes))
        return self.runs[-1]

    def task(self, name):
        return json.loads(do(self.cluster, "tasks", name, "--json"))

    def versions(self, *names):
        return [int(self.task(name)["exec"]["env"]["VERSION"]) for name in names]

    def migration(self, version, **keys):
        """A job that lasts until `finish_migrations` is called."""
        script = "echo begin $VERSION >> log; until [ -e go ]; do sleep 0.05; done; echo end $VERSION >> log"
        return {"migrate": program(version, command=["sh", "-c", script], working_dir=str(self.folder), **keys)}

    def migrations(self):
        log = self.folder / "log"
        return log.read_text().splitlines() if log.exists() else []

    def finish_migrations(self):
        (self.folder / "go").touch()

    def release(self, version, migration=None):
        """A database, a migration of it, and a service that needs both."""
        services = {"db": program(0), "web": program(version, depends_on=["migrate"])}
        return {"services": services, "jobs": self.migration(migration or version, depends_on=["db"])}


@pytest.fixture
def shop(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    cluster.await_drones(start_drone(cluster, "--capacity=16"))
    made = Shop(cluster, tmp_path)
    yield made
    for run in made.runs:
        run.kill()
        run.communicate()


def await_line(run, text):
    """Returns the next line of the run that contains the text."""
    return next(line for line in run.stdout if text in line)


def await_end(run, status):
    """Returns the rest of the output of a run, which must end with this status."""
    try:
        run.wait(2 * PATIENCE_S)
    except subprocess.TimeoutExpired:
        run.kill()
    output = run.stdout.read()
    assert run.wait() == status, output
    return output


def update_services_with_data(shop):
    """Gives three services on one drone new files, twice, and checks that each has started with them."""
    command = ["sh", "-c", "cat */version >> $HIVE_DATA/starts; exec sleep 600"]
    services = {name: {"command": command, "data": True, "files": [name]} for name in ("db", "queue", "index")}
    for version in "123":
        for name in services:
            (shop.folder / name).mkdir(exist_ok=True)
            (shop.folder / name / "blob").write_bytes(random.Random(name + version).randbytes(300_000))
            (shop.folder / name / "version").write_text(version)
        shop.apply(*WAIT, services=services)
    for name in services:
        assert do(shop.cluster, "exec", name, "--", "sh", "-c", "cat $HIVE_DATA/starts") == "123"


@pytest.mark.slow
def test_services_with_data_on_one_drone_get_their_files_ahead_once(shop):
    update_services_with_data(shop)
    log = shop.cluster.drones[0].log_text()
    assert log.count("fetched ahead") == 6
    assert re.findall(r"fetched_pieces\D+(\d+)", log)[3:] == 6 * ["0"]


@pytest.mark.slow
@pytest.mark.xdist_group("releases")
@pytest.mark.parametrize("old", ["queen", "drone"])
def test_services_with_data_are_updated_beside_a_node_of_1_4(start_cluster, tmp_path, old):
    programs = {"queen": HIVE, "drone": HIVE, old: V1_4.program()}
    cluster = start_cluster(queens=1, program=programs["queen"])
    cluster.await_drones(cluster.add_drone("--allow=exec", f"--data-dir={tmp_path}/drone", program=programs["drone"]))
    update_services_with_data(Shop(cluster, tmp_path))


def test_the_good_file_replaces_a_deploy_that_fails_its_check_at_once(shop):
    good = {"db": program(1, data=True, check={"command": "true"})}
    shop.apply(*WAIT, services=good)
    bad = shop.start("--wait", services={"db": program(2, data=True, check={"command": "false"})})
    await_line(bad, "health check has not succeeded")
    assert "waiting for" not in shop.apply(*WAIT, services=good)
    assert shop.versions("db") == [1]
    await_end(bad, 6)


def test_an_apply_writes_no_keys(shop):
    do(shop.cluster, "put", "hive/before", "1")
    shop.apply(*WAIT, jobs={"migrate": DONE})
    do(shop.cluster, "put", "hive/after", "2")
    events = do(shop.cluster, "watch", "hive/", "--after=0", "--count=2").splitlines()
    assert [line.split("\t")[2] for line in events] == ["hive/before", "hive/after"]


def test_an_apply_lets_a_migration_finish(shop):
    first = shop.start("--wait", jobs=shop.migration(1))
    await_(shop.migrations, "the first migration runs")
    second = shop.start("--wait", jobs=shop.migration(2))
    await_line(second, "waiting for the running job migrate")
    assert "try again later" in shop.apply("--wait", "--timeout=1s", jobs=shop.migration(3), status=6)
    assert "would be replaced" in shop.apply("--dry-run", jobs=shop.migration(3))
    shop.finish_migrations()
    await_end(first, 0)
    await_end(second, 0)
    assert shop.migrations() == ["begin 1", "end 1", "begin 2", "end 2"]


def test_the_good_file_takes_back_a_release_that_waits_for_its_first_migration(shop):
    good = {"web": program(1)}
    shop.apply(services=good)
    first = shop.start(services={"web": program(2, depends_on=["migrate"])}, jobs=shop.migration(2))
    await_(shop.migrations, "the migration runs")
    assert shop.apply(services=good) == "web: unchanged\nmigrate: no longer in the file; --prune stops it\n"
    shop.finish_migrations()
    assert "web: left to the later apply" in await_end(first, 0)
    assert shop.versions("web") == [1]


def test_the_named_command_ends_the_wait_for_a_migration(shop):
    first = shop.start("--wait", jobs=shop.migration(1))
    await_(shop.migrations, "the first migration runs")
    second = shop.start("--wait", jobs={"migrate": DONE})
    advice = re.search(r"'hive (.*?)'", await_line(second, "waiting for the running job"))
    do(shop.cluster, *advice[1].split())
    await_end(second, 0)
    assert shop.task("migrate")["exec"]["argv"] == DONE["command"]
    assert first.wait(PATIENCE_S) != 0


def test_two_applies_that_wait_behind_a_migration_do_not_wait_for_each_other(shop):
    first = shop.start("--wait", jobs=shop.migration(1))
    await_(shop.migrations, "the first migration runs")
    queued = []
    for version in 2, 3:
        queued.append(shop.start("--wait", jobs={"migrate": program(version, **DONE)}))
        await_line(queued[-1], "waiting for the running job")
    first.kill()
    for run in queued:
        await_end(run, 0)
    assert shop.versions("migrate") == [3]


def test_an_apply_continues_one_that_was_interrupted_during_the_migration(shop):
    first = shop.start("--wait", **shop.release(1))
    await_(shop.migrations, "the migration runs")
    first.send_signal(signal.SIGINT)
    second = shop.start("--wait", **shop.release(1))
    await_line(second, "migrate: unchanged")
    shop.finish_migrations()
    assert "web: created" in await_end(second, 0)
    assert shop.migrations() == ["begin 1", "end 1"]


@pytest.mark.slow
@pytest.mark.parametrize("options", [["--wait"], []], ids=["waiting", "plain"])
@pytest.mark.parametrize("migration", [1, 2], ids=["same migration", "new migration"])
@pytest.mark.parametrize("moment", ["db: created", "migrate: created"])
def test_of_two_healthy_applies_both_succeed_and_the_later_file_runs(shop, moment, migration, options):
    first = shop.start(*options, **shop.release(1))
    await_line(first, moment)
    second = shop.start(*options, **shop.release(2, migration))
    await_(shop.migrations, "a migration runs")
    shop.finish_migrations()
    await_end(first, 0)
    await_end(second, 0)
    assert shop.versions("web", "migrate") == [2, migration]
    log = shop.migrations()
    assert log[1::2] == [line.replace("begin", "end") for line in log[::2]] and len(set(log)) == len(log)


def test_an_apply_whose_slow_service_is_replaced_waits_for_the_later_one(shop):
    check = {"command": f"test -e {shop.folder}/go"}

    def services(version):
        needs_web = program(version, depends_on=["web"])
        return {"web": program(version, check=check), "worker": needs_web, "spare": {**needs_web, "replicas": 0}}

    first = shop.start("--wait", "--json", services=services(1))
    await_line(first, "health check has not succeeded")
    second = shop.start("--wait", services=services(2))
    await_line(first, "a later apply of shop has begun")
    (shop.folder / "go").touch()
    output = await_end(first, 0)
    assert shop.task("worker")["running"] == 1
    report = json.loads(output[output.index("{"):])["tasks"]
    assert [(task["name"], task["action"]) for task in report] == [("web", "create"), ("worker", "keep"), ("spare", "keep")]
    await_end(second, 0)
    assert shop.versions("web", "worker") == [2, 2]


@pytest.mark.slow
def test_two_applies_succeed_although_a_service_takes_long_to_start(shop):
    check = {"command": f"test -e {shop.folder}/go"}
    services = {"db": program(0, check=check), "web": program(0, depends_on=["db"])}
    first = shop.start("--wait", services=services)
    await_line(first, "health check has not succeeded")
    with pytest.raises(subprocess.TimeoutExpired):
        first.wait(15)
    second = shop.start("--wait", services=services)
    await_line(second, "db: unchanged")
    (shop.folder / "go").touch()
    await_end(first, 0)
    await_end(second, 0)


def test_an_apply_that_has_given_way_fails_if_the_later_update_is_rolled_back(shop):
    never = {"command": "false"}
    shop.apply(*WAIT, services={"web": program(0)})
    first = shop.start("--wait", services={"web": program(1, check=never)})
    await_line(first, "health check has not succeeded")
    shop.apply(services={"web": program(2, check=never)})
    await_line(first, "a later apply of shop has begun")
    do(shop.cluster, "rollback", "web", "--to=1")
    assert first.wait(PATIENCE_S) != 0
    assert shop.versions("web") == [0]


@pytest.mark.slow
def test_of_applies_that_start_together_one_whole_file_runs(shop):
    names = [f"s{i}" for i in range(6)]
    for first in range(0, 12, 3):
        script = f"echo $VERSION >> {shop.folder}/log"
        jobs = {"migrate": program(first, command=["sh", "-c", script])}
        files = [{"services": dict.fromkeys(names, program(first + i)), "jobs": jobs} for i in range(3)]
        for run in [shop.start("--wait", **sections) for sections in files]:
            await_end(run, 0)
        assert len(set(shop.versions(*names))) == 1
    assert shop.migrations() == ["0", "3", "6", "9"]


SCHEDULE = {"schedule": "0 3 29 2 *"}
LATER_CHANGES = {
    "a service": ({"services": {"web": program(1)}}, {"services": {"web": program(2)}}),
    "no change": ({"services": {"web": program(1)}}, {"services": {"web": program(0)}}),
    "replicas": ({"services": {"web": program(0, replicas=2)}}, {"services": {"web": program(0, replicas=3)}}),
    "a schedule": ({"jobs": {"backup": program(1, **SCHEDULE)}}, {"jobs": {"backup": program(2, **SCHEDULE)}}),
    "a job": ({"jobs": {"seed": program(1, **DONE)}}, {"jobs": {"seed": program(2, **DONE)}}),
}


@pytest.mark.slow
@pytest.mark.parametrize("has_created_db", [True, False], ids=["after a change", "before any"])
@pytest.mark.parametrize("change", LATER_CHANGES)
def test_an_apply_that_was_stuck_changes_nothing_after_a_later_one(shop, change, has_created_db):
    older, later = LATER_CHANGES[change]
    before = {"web": program(0)} if has_created_db else {"web": program(0), "db": program(0, **ON_SSD)}
    shop.apply(services=before, jobs={"backup": program(0, **SCHEDULE)})
    sections = {kind: {name: {**entry, "depends_on": ["db"]} for name, entry in older[kind].items()} for kind in older}
    sections.setdefault("services", {})["db"] = program(0, **ON_SSD)
    stuck = shop.start("--wait", **sections)
    await_line(stuck, "is waiting")
    shop.apply(*WAIT, **later)
    start_drone(shop.cluster, "--label=disk=ssd")
    assert "another command has taken over" in await_end(stuck, 6)
    assert "would" not in shop.apply("--dry-run", **later)


def test_an_apply_that_was_stuck_changes_nothing_after_a_later_one_that_a_new_leader_does_not_know(shop):
    shop.apply(services={"web": program(0)})
    stuck = shop.start(services={"db": program(0, **ON_SSD), "web": program(1, depends_on=["db"])})
    await_line(stuck, "is waiting")
    stuck.send_signal(signal.SIGSTOP)
    shop.apply(services={"web": program(2)})
    shop.cluster.queens[0].restart()
    stuck.send_signal(signal.SIGCONT)
    start_drone(shop.cluster, "--label=disk=ssd")
    assert "another command has taken over" in await_end(stuck, 6)
    assert shop.versions("web") == [2]


def test_other_commands_and_other_files_do_not_stop_a_deploy(shop):
    deploy = shop.start("--wait", **shop.release(1))
    await_(shop.migrations, "the migration runs")
    do(shop.cluster, "update", "db", "--env", "OTHER=1")
    do(shop.cluster, "run", "-w", "--job", "--name=report", "--env", "HIVE_APPLICATION=shop", "true")
    shop.apply(services={"other": program(5)})
    shop.finish_migrations()
    await_end(deploy, 0)
    assert shop.versions("web", "other") == [1, 5]


def test_an_apply_that_was_suspended_changes_nothing_after_a_later_one(shop):
    def services(version):
        return {"db": program(0), "web": program(version, depends_on=["db"])}

    first = shop.start(services=services(1))
    await_line(first, "db: created")
    first.send_signal(signal.SIGSTOP)
    shop.apply(*WAIT, services=services(2))
    first.send_signal(signal.SIGCONT)
    assert "another command has taken over" in await_end(first, 6)
    assert shop.versions("web") == [2]


@pytest.mark.slow
def test_the_same_file_is_applied_again_after_rollbacks_and_after_down(shop):
    for version in 1, 2, 3:
        shop.apply(*WAIT, services={"web": program(version)})
    for rollbacks in ["--to=2"], ["--to=2", "--to=1"], ["--to=2", "--to=1"]:
        for goal in rollbacks:
            do(shop.cluster, "rollback", "web", goal)
        assert "web: updated" in shop.apply(services={"web": program(3)})
        assert shop.versions("web") == [3]
    do(shop.cluster, "down", shop.write(services={"web": program(3)}))
    assert "web: created" in shop.apply(*WAIT, services={"web": program(3)})
