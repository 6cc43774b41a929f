"""What an everyday deploy meets: other runs of hive apply, a migration, a mistake, and several services with data."""

import json
import random
import re
import signal
import subprocess
import time

import pytest
from cluster import HIVE, PATIENCE_S, TOKEN, await_, hive
from data_apps import WAIT, do
from programs import start_drone
from releases import V1_4, V1_5, V1_6, V1_7, V1_8
from stale_proxy import StaleProxy

ON_SSD = {"drone_labels": ["disk=ssd"]}
DONE = {"command": ["true"]}
RECOVERY_S = 60 + 2 * PATIENCE_S  # a service that has crashed has to run for a minute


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

    def start(self, *options, client=HIVE, link=None, **sections):
        """Starts `hive apply`, with both of its outputs in one pipe."""
        command = [client, "apply", "--connect", (link or self.cluster.queens[0]).address, self.write(**sections), *options]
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

    def server(self, version, **keys):
        """A service that records its start, and is healthy only while the file `healthy` exists."""
        command = ["sh", "-c", "echo $VERSION >> starts; exec sleep 600"]
        return program(version, command=command, working_dir=str(self.folder), check={"command": "test -e healthy"}, **keys)

    def starts(self):
        return (self.folder / "starts").read_text().split()

    def heal_servers(self):
        (self.folder / "healthy").touch()

    def fragile(self, **keys):
        """A service that crashes again and again while the file `broken` exists. With the file `slow`, each crash takes 4 s."""
        script = "[ ! -e slow ] || sleep 4; until [ -e broken ]; do sleep 0.05; done; exit 3"
        return program(0, command=["sh", "-c", script], working_dir=str(self.folder), **keys)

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


def await_end(run, status, seconds=2 * PATIENCE_S):
    """Returns the rest of the output of a run, which must end with this status."""
    try:
        run.wait(seconds)
    except subprocess.TimeoutExpired:
        run.kill()
    output = run.stdout.read()
    assert run.wait() == status, output
    return output


def ask_leader(shop, application):
    """Returns the leader's answer to the report of a run that concerns no other."""
    report = {"application": application, "phase": "done", "names": [], "jobs": [], "prunes": False}
    return shop.cluster.request("POST", "/applies", report).json()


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


@pytest.mark.slow
@pytest.mark.parametrize("worker", [{}, {"depends_on": ["db"]}], ids=["all changes made", "a change left"])
@pytest.mark.parametrize("repair", [1, 3], ids=["the last good file", "a fix"])
def test_a_deploy_that_fails_its_check_is_replaced_and_does_not_succeed(shop, repair, worker):
    def services(version, check):
        return {"db": program(version, data=True, check={"command": check}), "worker": program(version, **worker)}

    shop.apply(*WAIT, services=services(1, "true"))
    bad = shop.start("--wait", services=services(2, "false"))
    await_line(bad, "health check has not succeeded")
    said = shop.apply(f"--timeout={PATIENCE_S if worker else 1}s", services=services(repair, "true"))
    assert f"waiting for an earlier apply of shop, which is at 'db': to stop that deploy instead, interrupt its command (process {bad.pid} " in said
    assert shop.versions("db", "worker") == [repair, repair]
    assert "is ready" not in await_end(bad, 6)


def test_two_healthy_files_both_run_in_their_order(shop):
    first = shop.start("--wait", services={"web": shop.server(1)})
    await_line(first, "web: created")
    second = shop.start("--wait", services={"web": shop.server(2)})
    await_line(second, "waiting for an earlier apply")
    shop.heal_servers()
    await_end(first, 0)
    await_end(second, 0)
    assert shop.starts() == ["1", "2"]


def test_both_migrations_run_if_the_first_file_still_waits_for_its_database(shop):
    def release(version):
        return {"services": {"db": shop.server(0)}, "jobs": shop.migration(version, depends_on=["db"])}

    shop.finish_migrations()
    first = shop.start("--wait", **release(1))
    await_line(first, "db: created")
    second = shop.start("--wait", **release(2))
    await_line(second, "waiting for an earlier apply")
    shop.heal_servers()
    await_end(first, 0)
    await_end(second, 0)
    assert shop.migrations() == ["begin 1", "end 1", "begin 2", "end 2"]


@pytest.mark.slow
def test_a_rolling_update_and_a_slow_stop_count_as_progress(shop):
    """Each of the two takes longer than a run may stand still."""
    stubborn = {"command": ["sh", "-c", "trap '' TERM; exec sleep 600"], "stop_grace_period": "12s", "data": True}
    shop.apply(*WAIT, services={"db": program(0, **stubborn), "web": program(0, replicas=4)})
    services = {"db": program(1, data=True), "web": program(1, replicas=4, depends_on=["db"]), "last": program(1, depends_on=["web"])}
    first = shop.start("--wait", services=services)
    await_line(first, "db: updated")
    second = shop.start("--timeout=1s", services={"last": program(2)})
    await_end(first, 0)
    await_end(second, 0)
    assert shop.versions("last") == [2]


CHANGES_BY_HAND = {"update": ["update", "web", "--env", "VERSION=2"], "scale": ["scale", "web", "1"]}


@pytest.mark.parametrize("change", CHANGES_BY_HAND)
def test_an_apply_fails_if_its_service_is_changed_before_it_is_awaited(shop, change):
    deploy = shop.start("--wait", services={"db": shop.server(0), "web": program(1, replicas=2)})
    await_line(deploy, "web: created")
    do(shop.cluster, *CHANGES_BY_HAND[change])
    shop.heal_servers()
    assert "is ready" not in await_end(deploy, 6).replace("is ready, and", "")


@pytest.mark.slow
def test_a_service_whose_new_replicas_crash_fails_the_deploy_before_the_migration_ends(shop):
    def web(replicas):
        return {"web": program(0, command=["sh", "-c", "mkdir only-one && exec sleep 600"], working_dir=str(shop.folder), replicas=replicas)}

    shop.apply(*WAIT, services=web(1))
    assert "does not stay up" in await_end(shop.start("--wait", services=web(2), jobs=shop.migration(1)), 1)


def start_behind_fragile_api(shop):
    """Starts a deploy that has seen `api` up, and waits for `web`."""
    deploy = shop.start("--wait", services={"api": shop.fragile(), "web": shop.server(1, depends_on=["api"])})
    await_line(deploy, "web: created")
    (shop.folder / "broken").touch()
    return deploy


@pytest.mark.slow
def test_an_apply_fails_if_a_service_that_was_up_keeps_crashing_at_its_end(shop):
    deploy = start_behind_fragile_api(shop)
    await_(lambda: shop.task("api")["obstacle"] == "failing", "api has crashed three times")
    shop.heal_servers()
    said = await_end(deploy, 1)
    assert "does not stay up" in said and "shop is ready" not in said


def crash_worker_during_migration(shop, client=HIVE, *options, **other_services):
    """Returns a deploy that has seen `worker` up and waits for its migration, while `worker` pauses after three crashes."""
    deploy = shop.start("--wait", *options, client=client, services={"worker": shop.fragile(), **other_services},
                        jobs=shop.migration(1, depends_on=["worker", *other_services]))
    await_line(deploy, "migrate: created")
    (shop.folder / "broken").touch()
    await_(lambda: shop.task("worker")["obstacle"] == "failing", "the worker has crashed three times")
    return deploy


def let_worker_recover(shop):
    (shop.folder / "broken").unlink()
    shop.finish_migrations()


@pytest.mark.slow
@pytest.mark.parametrize("release", [V1_6, V1_8, None], ids=["1.6.0", "1.8.0", "present"])
def test_a_worker_that_recovers_after_the_migration_does_not_fail_the_deploy(shop, release):
    deploy = crash_worker_during_migration(shop, release.program() if release else HIVE)
    let_worker_recover(shop)
    said = await_end(deploy, 0, RECOVERY_S)
    if not release:
        assert said.endswith("shop is ready\n") and shop.task("worker")["shortfall"] is None


@pytest.mark.slow
@pytest.mark.parametrize("release, status", [(V1_8, 0), (None, 1)], ids=["1.8.0 is wrong", "present"])
def test_a_worker_that_crashes_later_in_its_minute_fails_the_deploy(shop, release, status):
    deploy = crash_worker_during_migration(shop, release.program() if release else HIVE)
    let_worker_recover(shop)
    await_line(deploy, "worker runs again")
    (shop.folder / "broken").touch()
    await_end(deploy, status)


@pytest.mark.slow
@pytest.mark.parametrize("release", [V1_8, None], ids=["1.8.0", "present"])
def test_a_timeout_during_the_minute_of_a_recovery_fails_no_deploy(shop, release):
    """The attempt begins in about the 11th second, and has outlasted the previous one and its pause in the 15th."""
    deploy = crash_worker_during_migration(shop, release.program() if release else HIVE, "--timeout=45s")
    let_worker_recover(shop)
    said = await_end(deploy, 0)
    assert release or said.endswith("shop runs, but not as wanted: see 'hive apps'\n")


LATER_COMMANDS = {
    "apply": lambda shop: shop.apply(services={"worker": shop.fragile()}, jobs=shop.migration(2)),
    "update": lambda shop: do(shop.cluster, "update", "worker", "--env", "VERSION=2"),
    "restart": lambda shop: do(shop.cluster, "restart", "worker"),
    "loss of the drone": lambda shop: shop.cluster.drones[0].kill(),
}


@pytest.mark.slow
@pytest.mark.parametrize("later", LATER_COMMANDS)
def test_only_a_crash_fails_the_deploy_during_the_minute_of_a_recovery(shop, later):
    deploy = crash_worker_during_migration(shop, api=program(0))
    let_worker_recover(shop)
    await_line(deploy, "worker runs again")
    LATER_COMMANDS[later](shop)
    assert "runs, but not as wanted" in await_end(deploy, 0, RECOVERY_S)


@pytest.mark.slow
def test_a_shortfall_that_has_passed_by_the_last_look_does_not_count(shop):
    """`api` runs again when the jobs end, so it only gets a warning. Its minute is over before that of the worker."""
    api = program(0, command=["sh", "-c", "until [ -e api-broken ]; do sleep 0.05; done; exit 3"], working_dir=str(shop.folder))
    deploy = crash_worker_during_migration(shop, api=api)
    (shop.folder / "api-broken").touch()
    await_(lambda: shop.task("api")["obstacle"] == "failing", "api has crashed three times")
    (shop.folder / "api-broken").unlink()
    await_(lambda: shop.task("api")["phase"] == "steady", "api is up again")
    await_pause(shop, 5)
    let_worker_recover(shop)
    said = await_end(deploy, 0, RECOVERY_S)
    assert "warning: api is failing" in said and said.endswith("shop is ready\n")


def ending_api(shop, status):
    """A service that ends with this status whenever it finds the file `api-ends`."""
    script = f"until [ -e api-ends ]; do sleep 0.05; done; [ {status} != 0 ] || sleep 4; exit {status}"
    return program(0, command=["sh", "-c", script], working_dir=str(shop.folder))


@pytest.mark.slow
@pytest.mark.parametrize("api_status, status", [(3, 1), (0, 0)], ids=["it crashes", "it ends on purpose"])
def test_another_service_that_begins_to_crash_during_a_recovery_fails_the_deploy(shop, api_status, status):
    deploy = crash_worker_during_migration(shop, api=ending_api(shop, api_status))
    let_worker_recover(shop)
    await_line(deploy, "worker runs again")
    (shop.folder / "api-ends").touch()
    assert ("api does not stay up" in await_end(deploy, status, RECOVERY_S)) == bool(status)


@pytest.mark.slow
@pytest.mark.parametrize("release", [V1_8, None], ids=["1.8.0 is wrong", "present"])
def test_a_worker_that_is_awaited_after_the_migration_gets_one_more_attempt(shop, release):
    """The pruning comes before the minute of the recovery, so the timeout cannot fail it."""
    shop.finish_migrations()
    shop.apply(*WAIT, services={"worker": shop.fragile(depends_on=["migrate"]), "former": program(0)}, jobs=shop.migration(0))
    (shop.folder / "go").unlink()
    deploy = shop.start("--wait", "--prune", "--timeout=65s", client=release.program() if release else HIVE,
                        services={"worker": shop.fragile(depends_on=["migrate"])}, jobs=shop.migration(1))
    await_line(deploy, "worker: unchanged")
    (shop.folder / "broken").touch()
    await_pause(shop, 4)
    let_worker_recover(shop)
    said = await_end(deploy, 1 if release else 0, RECOVERY_S)
    assert ("does not stay up" if release else "former: stopped") in said


def await_pause(shop, restarts):
    """Waits until the worker has crashed `restarts` times. Its pause then takes 2 ** (restarts - 1) seconds."""
    def pauses():
        return any(task.get("restarts", 0) >= restarts for task in shop.cluster.request("GET", "/tasks").json()["tasks"])
    await_(pauses, f"the worker has crashed {restarts} times")


@pytest.mark.slow
@pytest.mark.parametrize("release", [V1_7, None], ids=["1.7.0", "present"])
def test_a_worker_that_crashes_only_after_it_counts_as_up_fails_the_deploy(shop, release):
    deploy = crash_worker_during_migration(shop, release.program() if release else HIVE)
    await_pause(shop, 4)
    (shop.folder / "slow").touch()
    shop.finish_migrations()
    assert "does not stay up" in await_end(deploy, 1)


@pytest.mark.slow
@pytest.mark.parametrize("release", [V1_7, None], ids=["1.7.0", "present"])
def test_a_worker_that_is_still_down_at_the_timeout_fails_the_deploy(shop, release):
    """The fifth pause lasts from the 18th to the 34th second of the deploy, or is later on a busy machine."""
    deploy = crash_worker_during_migration(shop, release.program() if release else HIVE, "--timeout=33s")
    await_pause(shop, 5)
    shop.finish_migrations()
    await_end(deploy, 1)


@pytest.mark.slow
def test_an_attempt_that_is_too_young_at_the_timeout_is_no_recovery(shop):
    """The attempt begins in the 38th second, and would have to last until the 58th. The attempt before it lasts 4 s, because
    one that ends at once may never be reported as running."""
    deploy = crash_worker_during_migration(shop, HIVE, "--timeout=48s")
    await_pause(shop, 4)
    (shop.folder / "slow").touch()
    await_pause(shop, 5)
    (shop.folder / "broken").unlink()
    shop.finish_migrations()
    assert "no recovery" in await_end(deploy, 1)


@pytest.mark.slow
def test_an_apply_fails_if_the_crashed_worker_already_waits_for_a_drone(shop):
    deploy = crash_worker_during_migration(shop)
    do(shop.cluster, "drain", shop.cluster.drones[0].address)
    await_(lambda: shop.task("worker")["obstacle"] == "room", "the worker's next attempt is due")
    shop.finish_migrations()
    await_end(deploy, 1)


@pytest.mark.slow
def test_an_apply_fails_if_no_drone_takes_the_attempt_that_it_awaits(shop):
    deploy = crash_worker_during_migration(shop)
    shop.finish_migrations()
    # On a busy machine, the next attempt can fail before the drain. The status is 1 then, too.
    if any("waiting for its next attempt" in line for line in deploy.stdout):
        do(shop.cluster, "drain", shop.cluster.drones[0].address)
    await_end(deploy, 1)


@pytest.mark.slow
def test_an_apply_does_not_judge_a_service_again_that_has_another_description_now(shop):
    deploy = start_behind_fragile_api(shop)
    do(shop.cluster, "update", "api", "--label", "no=where")
    shop.heal_servers()
    assert "shop is ready" in await_end(deploy, 0)


@pytest.mark.slow
@pytest.mark.parametrize("web", [{}, {"depends_on": ["migrate"]}], ids=["api is awaited first", "the job is awaited first"])
def test_a_hotfix_goes_on_beside_a_long_job_that_an_earlier_apply_only_awaits(shop, web):
    def release(api, migration):
        return {"services": {"web": program(0, **web), "api": program(api)}, "jobs": shop.migration(migration)}

    shop.finish_migrations()
    shop.apply(*WAIT, **release(0, 0))
    (shop.folder / "go").unlink()
    first = shop.start("--wait", **release(1, 1))
    await_(lambda: "begin 1" in shop.migrations(), "the job runs")
    await_(lambda: any(run.get("pid") == first.pid and not run["changes_left"] for run in ask_leader(shop, "shop")["others"]),
           "the first run has made its changes")
    hotfix = shop.start(**release(2, 1))
    assert "hive stop" not in await_end(hotfix, 0)
    assert shop.versions("api") == [2] and first.poll() is None
    shop.finish_migrations()
    await_end(first, 0)
    assert shop.migrations()[2:] == ["begin 1", "end 1"]


@pytest.mark.slow
def test_a_rolling_update_is_progress_while_its_apply_awaits_a_job(shop):
    """The job is awaited first, since `web` depends on it. The five instances of `api` take more than 15 s."""

    def release(api, migration):
        services = {"web": program(0, depends_on=["migrate"]), "api": program(api, replicas=5)}
        return {"services": services, "jobs": shop.migration(migration)}

    shop.finish_migrations()
    shop.apply(*WAIT, **release(0, 0))
    (shop.folder / "go").unlink()
    first = shop.start("--wait", **release(1, 1))
    await_line(first, "api: updated")
    second = shop.start(**release(2, 1))
    await_(lambda: shop.task("api")["outdated"] <= 2 or second.poll() is not None, "most instances are replaced")
    await_end(second, 0)
    shop.finish_migrations()
    assert "shop is ready" in await_end(first, 0)


def test_the_rollback_that_a_queued_apply_names_ends_a_bad_deploy(shop):
    shop.apply(*WAIT, services={"web": program(1)})
    bad = shop.start("--wait", services={"web": shop.server(2)})
    await_line(bad, "web: updated")
    queued = shop.start("--wait", services={"web": program(1)})
    assert "'hive rollback SERVICE'" in await_line(queued, "waiting for an earlier apply")
    do(shop.cluster, "rollback", "web")
    assert "another update of web has replaced" in await_end(bad, 6)
    assert "web: unchanged" in await_end(queued, 0)


def test_an_apply_says_that_it_has_stopped_a_job_before_its_end(shop):
    shop.apply(jobs={"migrate": program(0, **ON_SSD)})
    assert "before its end" not in shop.apply(jobs=shop.migration(1)), "the first job never began"
    await_(lambda: shop.migrations() and shop.task("migrate")["state"] == "running", "the migration runs")
    cut_short = shop.task("migrate")["id"]
    said = shop.apply(*WAIT, jobs={"migrate": program(2, **DONE)})
    assert "migrate: replaced" in said and f"the job migrate was stopped before its end: see 'hive logs {cut_short}'" in said
    assert shop.migrations() == ["begin 1"]
    assert "before its end" not in shop.apply(*WAIT, jobs={"migrate": program(3, **DONE)})


class SlowLink(StaleProxy):
    """Records the paths of all requests, and delays the first pieces of an upload beyond the time between two reports."""

    paths = ()

    def receive(self, path):
        self.paths += (path,)
        if re.search("/pieces/[0-3]\\b", path):
            time.sleep(0.6)


def test_a_run_reports_during_a_slow_upload(shop):
    """Otherwise a later run would take it for dead, and overtake it."""
    (shop.folder / "blob").write_bytes(random.Random(1).randbytes(3_000_000))
    link = SlowLink(shop.cluster.queens[0].address, {}, TOKEN)
    path = shop.write(services={"web": program(1, files=["blob"])})
    applied = hive("apply", "--connect", link.address, path, environment=shop.cluster.environment)
    link.close()
    assert applied.returncode == 0, applied
    pieces = [number for number, path in enumerate(link.paths) if "/pieces/" in path]
    assert "/applies" in link.paths[pieces[0]:pieces[-1]], link.paths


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
    assert "would be replaced" in shop.apply("--dry-run", jobs=shop.migration(3))
    shop.finish_migrations()
    await_end(first, 0)
    await_end(second, 0)
    assert shop.migrations() == ["begin 1", "end 1", "begin 2", "end 2"]


@pytest.mark.slow
def test_an_apply_with_a_timeout_goes_on_beside_a_long_migration_unless_it_would_stop_it(shop):
    shop.apply(services={"web": program(1)})
    first = shop.start("--wait", **shop.release(2))
    await_(shop.migrations, "the migration runs")
    assert "try again later" in shop.apply("--timeout=1s", jobs=shop.migration(3), status=6)
    assert "try again later" in shop.apply("--timeout=1s", services={"db": program(9)}, status=6)
    assert "web: unchanged" in shop.apply("--timeout=1s", services={"web": program(1)})
    shop.finish_migrations()
    assert "a later apply of shop has taken over" in await_end(first, 6)
    assert shop.versions("web") == [1] and shop.migrations() == ["begin 2", "end 2"]


def test_the_same_file_waits_only_until_its_timeout_if_it_would_change_what_a_running_migration_needs(shop):
    first = shop.start("--wait", jobs=shop.migration(1, depends_on=["db"]), services={"db": program(0)})
    await_(shop.migrations, "the migration runs")
    do(shop.cluster, "scale", "db", "2")
    second = shop.start("--wait", "--timeout=2s", jobs=shop.migration(1, depends_on=["db"]), services={"db": program(0)})
    assert "waiting for the running job migrate" in await_end(second, 9)
    assert shop.task("db")["replicas"] == 2
    shop.finish_migrations()
    await_end(first, 0)


@pytest.mark.slow
@pytest.mark.parametrize("election", ["none", "before the good file", "after the good file"])
def test_the_good_file_stays_if_it_is_applied_during_a_migration(shop, election):
    shop.heal_servers()
    good = {"web": shop.server(1)}
    shop.apply(*WAIT, services=good)
    first = shop.start("--wait", services={"web": shop.server(2, depends_on=["migrate"])}, jobs=shop.migration(2))
    await_(shop.migrations, "the migration runs")
    if election == "before the good file":
        first.send_signal(signal.SIGSTOP)  # so that the later run is the first to reach the new leader
        shop.cluster.queens[0].restart()
    second = shop.start("--wait", services=good)
    await_(lambda: any(run.get("pid") == second.pid for run in ask_leader(shop, "shop")["others"]), "the leader knows the second run")
    first.send_signal(signal.SIGCONT)
    if election == "after the good file":
        shop.cluster.queens[0].restart()
    shop.finish_migrations()
    await_end(first, 0)
    await_end(second, 0)
    assert shop.starts() == ["1", "2", "1"] and shop.migrations() == ["begin 2", "end 2"]


@pytest.mark.slow
def test_a_leader_knows_all_runs_five_seconds_after_its_election(shop):
    def is_complete():
        return ask_leader(shop, "other")["complete"]

    assert is_complete() or shop.cluster.queens[0].health()["term"] > 1
    shop.cluster.queens[0].restart()
    shop.cluster.await_leader()
    assert not is_complete()
    shop.cluster.queens[0].restart()
    leader = shop.cluster.await_leader()
    await_(lambda: leader.health()["now_ms"] - leader.health()["transitions"][-1]["time_ms"] > 5000, "it has led for 5 s")
    assert is_complete()


@pytest.mark.slow
@pytest.mark.xdist_group("releases")
@pytest.mark.parametrize("old", ["earlier", "later"])
def test_a_migration_is_not_ended_beside_a_client_of_1_5(shop, old):
    clients = {"earlier": HIVE, "later": HIVE, old: V1_5.program()}
    first = shop.start("--wait", client=clients["earlier"], **shop.release(1))
    await_(shop.migrations, "the first migration runs")
    second = shop.start("--wait", client=clients["later"], **shop.release(2))
    await_line(second, "waiting for the running job migrate")
    with pytest.raises(subprocess.TimeoutExpired):
        first.wait(12)  # longer than a run may stand still
    shop.finish_migrations()
    await_end(second, 0)
    await_end(first, 0 if old == "earlier" else 6)
    assert shop.versions("web") == [2] and shop.migrations() == ["begin 1", "end 1", "begin 2", "end 2"]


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
    first.wait()
    second = shop.start("--wait", **shop.release(1))
    assert second.stdout.readline() == "db: unchanged\n"  # without a wait for the run that has ended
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


@pytest.mark.slow
@pytest.mark.parametrize("web", [{}, {"depends_on": ["db"]}], ids=["all changes made", "a change left"])
def test_the_same_file_succeeds_twice_although_a_service_takes_long_to_start(shop, web):
    services = {"db": shop.server(0), "web": program(0, **web)}
    first = shop.start("--wait", services=services)
    await_line(first, "health check has not succeeded")
    second = shop.start("--wait", services=services)
    shop.apply("--wait", "--timeout=12s", services=services, status=9)
    shop.heal_servers()
    await_end(first, 0)
    assert "created" not in await_end(second, 0)


@pytest.mark.slow
def test_a_fix_ends_a_broken_deploy_and_its_repetition(shop):
    broken = {"db": shop.server(1), "web": program(1, depends_on=["db"])}
    first = shop.start("--wait", services=broken)
    await_line(first, "db: created")
    second = shop.start("--wait", services=broken)
    await_line(second, "waiting for an earlier apply")
    shop.apply(*WAIT, services={"db": program(2), "web": program(2, depends_on=["db"])})
    await_end(first, 6)
    assert "db: unchanged" not in await_end(second, 6), "the repetition gets no turn of its own"
    assert shop.versions("db", "web") == [2, 2]


@pytest.mark.slow
def test_a_job_that_the_good_file_leaves_alone_does_not_hold_it_up(shop):
    bad = shop.start("--wait", services={"web": shop.server(2)}, jobs=shop.migration(2))
    await_(shop.migrations, "the job runs")
    await_end(shop.start("--wait", services={"web": program(1)}), 0)
    await_end(bad, 6)
    assert shop.task("migrate")["state"] == "running"


def test_neither_a_refused_file_nor_a_repetition_without_changes_disturbs_a_slow_deploy(shop):
    do(shop.cluster, "run", "--name=taken", "--replicas=1", "sleep", "600")
    shop.apply(services={"former": program(0)})
    services = {"db": shop.server(0)}
    slow = shop.start("--wait", "--prune", services=services)
    await_line(slow, "db: created")
    assert "waiting" not in shop.apply(services={**services, "taken": program(0)}, status=6)
    assert "waiting" not in shop.apply("--timeout=5s", services=services)
    shop.heal_servers()
    assert "former: stopped" in await_end(slow, 0)


@pytest.mark.slow
def test_a_file_that_is_refused_late_does_not_end_a_stuck_deploy(shop):
    """The refused run gets its list of tasks only after the stuck run has read the leader's list of runs."""
    do(shop.cluster, "run", "--name=taken", "--replicas=1", "sleep", "600")
    services = {"db": shop.server(0), "web": program(0, depends_on=["db"])}
    watched, held = (SlowLink(shop.cluster.queens[0].address, {}, TOKEN) for _ in range(2))
    slow = shop.start("--wait", link=watched, services=services)
    await_(lambda: any(run.get("stuck") for run in ask_leader(shop, "shop")["others"]), "the deploy is stuck")

    def hold_listing(path):
        if path.startswith("/tasks?"):
            reports = watched.paths.count("/applies")
            await_(lambda: watched.paths.count("/applies") >= reports + 2 or slow.poll() is not None, "the deploy has reported")

    held.receive = hold_listing
    refused = shop.start("--timeout=1m", link=held, services={**services, "taken": program(0)})
    assert "'taken' exists" in await_end(refused, 6)
    shop.heal_servers()
    assert "web: created" in await_end(slow, 0)
    watched.close()
    held.close()


@pytest.mark.slow
def test_an_apply_that_was_overtaken_succeeds_if_its_services_come_up_as_it_describes_them(shop):
    first = shop.start("--wait", services={"db": shop.server(0)})
    await_line(first, "db: created")
    shop.apply(services={"db": shop.server(0), "web": program(2)})
    shop.heal_servers()
    await_end(first, 0)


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
    assert "a later apply of shop has taken over" in await_end(stuck, 6)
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
    assert "waiting" not in shop.apply(services={"other": program(5)})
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
    assert "a later apply of shop has taken over" in await_end(first, 6)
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


def test_a_restore_names_the_jobs_that_may_have_changed_the_data(shop):
    shop.finish_migrations()
    shop.apply(*WAIT, jobs={"older": DONE})
    jobs = {"older": DONE, "dump": {**DONE, "data": True}, "nightly": {**DONE, **SCHEDULE}, **shop.migration(1, depends_on=["db"])}
    release = {"services": {"db": program(0, data=True)}, "jobs": jobs}
    shop.apply(*WAIT, **release)
    for name in "db.1", "dump.1":
        do(shop.cluster, "data", "save", name, f"{shop.folder}/{name}.tar")
    assert "--wait shop/dump" not in do(shop.cluster, "data", "restore", "dump.1", f"{shop.folder}/dump.1.tar")
    commands = re.findall(r"'hive (restart .*?) --connect .*?'", do(shop.cluster, "data", "restore", "db.1", f"{shop.folder}/db.1.tar"))
    assert set(commands) - {"restart --wait shop/dump"} == {"restart --wait shop/migrate"}
    assert "migrate: unchanged" in shop.apply(*WAIT, **release) and len(shop.migrations()) == 2
    do(shop.cluster, "restart", "--wait", "shop/migrate")
    assert "migrate: unchanged" in shop.apply(*WAIT, **release) and len(shop.migrations()) == 4
