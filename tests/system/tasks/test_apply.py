"""hive apply and hive down make the cluster match a file."""

import json
import pathlib
import random
import re
import subprocess

import jsonschema
import pytest
from cluster import BUILD, ROOT, await_, free_ports
from programs import start_drone, verb
from stoppable import stoppable

SLEEP = {"command": ["sleep", 600]}
SCHEMA = json.loads(pathlib.Path(ROOT, "share/application.schema.json").read_text())


@pytest.fixture
def file(tmp_path):
    return tmp_path / "hive.yaml"


@pytest.fixture
def queens(start_cluster):
    made = start_cluster(queens=1)
    made.await_leader()
    return made


@pytest.fixture
def cluster(queens):
    start_drone(queens)
    queens.await_drones()
    return queens


def write(file, name="shop", **sections):
    jsonschema.validate({"name": name, **sections}, SCHEMA)
    file.write_text(json.dumps({"name": name, **sections}, indent="\t"))


def output(cluster, *arguments, status=0):
    result = verb(cluster, *map(str, arguments))
    assert result.returncode == status, result
    return (result.stderr if status else result.stdout).decode()


def task(cluster, name):
    return json.loads(output(cluster, "tasks", name, "--json"))


def check(file):
    return subprocess.run([f"{BUILD}/bin/hive", "apply", "--check"], cwd=file.parent, capture_output=True, text=True)


def test_only_differences_are_applied_and_secrets_are_not_shown(queens, file, tmp_path):
    web = {**SLEEP, "env_file": "a.env", "files": ["page"]}
    (tmp_path / "a.env").write_text("KEY=secret\nOLD=secret\n")
    (tmp_path / "page").write_text("secret")
    write(file, services={"web": web})
    assert output(queens, "apply", file) == "web: created\n"
    assert output(queens, "apply", file) == "web: unchanged\n"
    write(file, services={"web": {**web, "replicas": 2}})
    assert output(queens, "apply", file) == "web: updated\n  ~ replicas: 1 -> 2\n"
    assert (task(queens, "web")["revision"], task(queens, "web")["replicas"]) == (1, 2)
    (tmp_path / "a.env").write_text("KEY=other\n")
    (tmp_path / "page").write_text("other")
    differences = "  ~ variable KEY\n  - variable OLD\n  ~ file page\n"
    assert output(queens, "apply", file, "--dry-run") == "web: would be updated\n" + differences
    assert output(queens, "apply", file) == "web: updated\n" + differences
    assert task(queens, "web")["exec"]["env"] == {"HIVE_APPLICATION": "shop", "KEY": "other"}


def test_a_service_can_have_no_replicas(queens, file):
    def apply(replicas, *options):
        write(file, services={"web": {**SLEEP, "replicas": replicas}})
        return output(queens, "apply", file, *options)
    assert apply(0, "--wait") == "web: unchanged\nshop is ready\n"
    assert apply(2) == "web: created\n"
    assert apply(0, "--wait") == "web: updated\n  ~ replicas: 2 -> 0\nshop is ready\n"
    assert task(queens, "web")["replicas"] == 0
    assert apply(0) == "web: unchanged\n"
    assert apply(1) == "web: updated\n  ~ replicas: 0 -> 1\n"


def test_keys_mean_what_the_options_mean(queens, file):
    write(file, services={"a": {
        "image": "box", "command": "serve 'a b' $PORT_z", "volumes": ["/a:/b"], "network_mode": "host", "user": 7,
        "environment": ["A=b=c"], "working_dir": "/w", "ports": ["y", "x"], "cpus": 0.5, "mem_limit": "1g", "data": True,
        "check": {"http": "/", "port": "x", "timeout": 2, "start_timeout": "1m30s"}, "drone_labels": ["b=1", "a=1"],
        "placement": "binpack", "stop_grace_period": "100ms", "lost_after": "1h", "order": "stop-first", "restart": "always",
    }})
    output(queens, "apply", file)
    options = """--name b --image box --volume /a:/b --network host --user 7 --env A=b=c --env HIVE_APPLICATION=shop --cwd /w
        --port y,x --cpus 0.5 --memory 1g --data --check-http / --check-port x --check-timeout 2 --start-timeout 90
        --label b=1,a=1 --placement binpack --grace 100ms --lost-after 1h --order stop-first"""
    output(queens, "run", *options.split(), "--", "serve", "a b", "$PORT_z")
    assert task(queens, "a")["container"] == task(queens, "b")["container"]
    assert output(queens, "apply", file) == "a: unchanged\nb: no longer in the file; --prune stops it\n"


def test_values_keep_their_spelling_and_anchors_are_merged(queens, file, monkeypatch):
    monkeypatch.setenv("PASSED", "on")
    file.write_text("name: a\nx-all: &all {A: no, B: 0}\njobs:\n  j:\n    command: env\n"
                    "    environment: {B: 1.10, <<: *all, C: 007, PASSED}\n", encoding="utf-16")
    output(queens, "apply", file)
    assert task(queens, "j")["exec"]["env"] == {"HIVE_APPLICATION": "a", "A": "no", "B": "1.10", "C": "007", "PASSED": "on"}


def test_a_schedule_is_updated_or_replaced(queens, file):
    write(file, jobs={"j": {**SLEEP, "schedule": "0 3 29 2 *"}})
    output(queens, "apply", file, "--wait")
    assert output(queens, "apply", file) == "j: unchanged\n"
    write(file, jobs={"j": {**SLEEP, "schedule": "0  4 29 feb *", "restart": "on-failure"}})
    assert output(queens, "apply", file).startswith("j: updated\n")
    assert output(queens, "apply", file) == "j: unchanged\n"
    write(file, services={"j": SLEEP})
    assert output(queens, "apply", file).startswith("j: replaced\n")
    assert output(queens, "down", file) == "j: stopped\n"


def test_the_next_apply_continues_after_a_dependency_has_failed(cluster, file, tmp_path):
    write(file, services={"web": {**SLEEP, "depends_on": ["migrate"]}, "db": SLEEP},
          jobs={"migrate": {"command": ["rm", f"{tmp_path}/go"], "depends_on": ["db"]}})
    assert "the job migrate has not succeeded" in output(cluster, "apply", file, status=1)
    assert task(cluster, "db")["running"] == 1
    output(cluster, "tasks", "web", status=5)
    (tmp_path / "go").touch()
    assert output(cluster, "apply", file) == "db: unchanged\nmigrate: created\nweb: created\n"
    assert [each["action"] for each in json.loads(output(cluster, "apply", file, "--json"))["tasks"]] == ["keep"] * 3
    assert output(cluster, "down", file) == "web: stopped\ndb: stopped\n"


def test_only_own_tasks_are_stopped_and_data_is_kept(cluster, file):
    write(file, name="other", services={"theirs": SLEEP})
    output(cluster, "apply", file)
    output(cluster, "run", "--name=loose", "--replicas=1", "sleep", "600")
    write(file, services={"db": SLEEP, "theirs": SLEEP, "loose": SLEEP})
    assert "'loose' exists, but is no part of shop" in output(cluster, "apply", file, status=6)
    assert output(cluster, "down", file) == "shop is not running\n"
    write(file, services={"db": {**SLEEP, "data": True}})
    output(cluster, "apply", file)
    await_(lambda: task(cluster, "db")["running"] == 1, "it runs")
    write(file, jobs={"j": {"command": ["true"]}})
    assert output(cluster, "apply", file, "--prune", "--dry-run").endswith("db: would be stopped\n")
    assert output(cluster, "apply", file, "--prune") == "j: created\ndb: stopped\n"
    assert [task(cluster, name)["state"] for name in ("db", "theirs")] == ["stopped", "service"]
    assert "db.1" in output(cluster, "data")


def test_a_renamed_service_takes_over_its_port(queens, file):
    web = {**SLEEP, "publish": {"http": free_ports(1)}}
    write(file, services={"old": web, "new": web})
    assert "publish: 'old' publishes the same port" in output(queens, "apply", file, status=2)
    write(file, services={"old": web})
    output(queens, "apply", file)
    write(file, services={"new": web, "old": SLEEP})
    assert "'old' still publishes" in output(queens, "apply", file, status=6)
    write(file, services={"new": web})
    assert "add --prune" in output(queens, "apply", file, status=6)
    assert output(queens, "apply", file, "--prune") == "old: stopped\nnew: created\n"


def test_a_schedule_is_checked_without_a_cluster(file):
    file.write_text("name: a\njobs:\n  j:\n    command: a\n    schedule: 0 25 * * *\n")
    assert check(file).stderr.startswith("hive: hive.yaml:5: schedule: ")


ALIASES = "x-a: [&a0 x, " + ", ".join(f"&a{i + 1} [*a{i}, *a{i}, *a{i}]" for i in range(20)) + "]"


@pytest.mark.parametrize("line, cause", [
    ("build: .", "build: Hive does not support this key of Compose"),
    ("replica: 2", "did you mean 'replicas'"),
    ("replicas:", "has no value"),
    ("command: b", "is already in line 4"),
    ("ports: ['80:80']", "publish: {http: 8000}"),
    ("working_dir: here", "absolute path"),
    ("mem_limit: 512", "with its unit"),
    ("image: a:${TAG}", "does not substitute"),
    ("env_file: none.env", "none.env"),
    ("files: [none.py]", "none.py"),
    ("timeout: 1", "only for jobs"),
    ("depends_on: [db]", "no service or job 'db'"),
    ("depends_on: [web]", "depends on itself"),
    ("\tuser: a", "has a tab"),
    ("check:\u00a0{tcp: a: b}", "no-break space in line 5"),
    ("x-a: &a [*a]", "no complete anchor"),
    ("x-a: " + "[" * 40 + "]" * 40, "32 levels"),
    (ALIASES, "aliases expanded"),
], ids=lambda text: text[:12])
def test_a_mistake_gets_file_line_and_cause(file, line, cause):
    file.write_text(f"name: a\nservices:\n  web:\n    command: [a]\n    {line}\n")
    result = check(file)
    assert result.returncode == 2 and result.stderr.startswith("hive: hive.yaml:5: ") and cause in result.stderr, result


def test_a_damaged_file_is_accepted_or_gets_a_line(file):
    chance = random.Random(1)
    words = ("{ name: a , x-a: &a { command: [ a ] } , services: { b: { <<: *a , environment: [ A=b ] , ports: [ p ] , "
             "check: { tcp: yes } } , c: { image: i , depends_on: [ b ] } } }").split()
    statuses = set()
    for _ in range(60):
        changed = list(words)
        changed[chance.randrange(len(words))] = chance.choice([*words, *["~", "[]", "{}", "''", "*a", "b"] * 9])
        file.write_text(" ".join(changed))
        result = check(file)
        statuses.add(result.returncode)
        assert not result.returncode or re.match(r"hive: hive.yaml:\d+: \S", result.stderr), changed
    assert statuses == {0, 2}


def test_down_stops_together_what_nothing_depends_on(start_cluster, tmp_path):
    """`a` and `b` each end only after the other one has got its signal."""
    cluster = start_cluster(queens=1)
    cluster.await_drones(start_drone(cluster))

    def service(name, ending):
        command = stoppable(f"touch {tmp_path}/{name}", f"cd {tmp_path}; touch {name}.signal; {ending}; touch {name}.end")
        return {"command": command, "stop_grace_period": "10m"}

    services = {name: service(name, f"until test -e {other}.signal; do sleep 0.1; done") for name, other in ("ab", "ba")}
    services["db"] = service("db", "ls *.end > seen")
    services["a"]["depends_on"] = ["migrate"]
    jobs = {"migrate": {"command": "true", "depends_on": ["db"]}}
    (tmp_path / "hive.yaml").write_text(json.dumps({"name": "shop", "services": services, "jobs": jobs}))
    output(cluster, "apply", tmp_path / "hive.yaml")
    await_(lambda: all((tmp_path / name).exists() for name in services), "all handle their signal")
    assert output(cluster, "down", tmp_path / "hive.yaml") == "b: stopped\na: stopped\ndb: stopped\n"
    assert "a.end" in (tmp_path / "seen").read_text()


def test_what_the_leader_would_refuse_halfway_is_refused_first(queens, file):
    def publishing(count):
        return {f"s{i}": {**SLEEP, "publish": {f"p{j}": 1000 + 16 * i + j for j in range(16)}} for i in range(count)}

    output(queens, "run", "--publish", "http=999", "sleep", "600")
    for services, cause in (({"web": {**SLEEP, "publish": {"http": 999}}}, "already published by"), (publishing(16), "limit is 256")):
        write(file, services={"first": SLEEP, **services})
        for options in ["--dry-run"], []:
            assert cause in output(queens, "apply", file, *options, status=6)
    assert len(queens.request("GET", "/tasks").json()["tasks"]) == 1
    write(file, services=publishing(17))
    assert re.search(r"hive.yaml:\d+: publish: .* limit is 256", check(file).stderr)


@pytest.fixture
def start_apply(cluster, file):
    """Starts `hive apply --wait` for a file with these sections."""
    started = []

    def start(**sections):
        own = file.with_name(f"{len(started)}.yaml")
        write(own, **sections)
        command = [f"{BUILD}/bin/hive", "apply", "--wait", "--connect", cluster.queens[0].address, own]
        started.append(subprocess.Popen(command, env=cluster.environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        return started[-1]

    yield start
    for process in started:
        process.kill()
        process.communicate()


def test_the_last_line_of_a_wait_is_up_to_date(cluster, start_apply, tmp_path):
    process = start_apply(services={"web": {**SLEEP, "replicas": 3, "check": {"command": f"test -e {tmp_path}/go"}}})
    assert any("0 of 3 up" in line for line in process.stdout)
    (tmp_path / "go").touch()
    assert process.stdout.readlines()[-2:] == ["hive: web steady: 3 of 3 up\n", "shop is ready\n"]
