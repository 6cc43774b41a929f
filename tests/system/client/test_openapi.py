"""The description of the API, /openapi.json, is valid, and says exactly what nodes answer: every route is called, an answer may only
have fields that are described, and every field that is described must have been in an answer."""

import base64
import json
import os
import re
import subprocess

import jsonschema
import pytest
from cluster import BUILD, HIVE, ROOT, TOKEN, Cluster, await_, free_port
from needs import need, path_of
from projects import Project, packed
from watcher import Watch

with open(os.path.join(BUILD, "share", "hive", "openapi.json"), encoding="utf-8") as file:
    DESCRIPTION = json.load(file)
SCHEMAS = DESCRIPTION["components"]["schemas"]

# Fields that this test may not cause: tasks in containers need an engine, entries are dropped by chance, an
# event has a `node` only in the launcher's own file, and only a program's drone and leader see that it is `ending`.
UNSEEN = {("TaskDetails", "container"), ("Event", "node"), ("Event", "from"), ("Event", "to"), ("Outcome", "ending")}
UNSEEN |= {("Outcome", "restarts")}  # only after a time without a leader
UNSEEN |= {("Data", "stranded"), ("Outcome", "empty_data")}  # see test_shortfalls.py
UNSEEN |= {("Data", "copied_for"), ("OtherCopy", "replaced"), ("OtherCopy", "dismissed")}  # see test_data_heirs.py and test_data_doubts.py
UNSEEN |= {("Registered", "pass_digest"), ("Registered", "second_pass_digest")}  # only with TLS
UNSEEN |= {("Mark", "only_compare"), ("Data", "used_at_ms")}  # only for an heir; only once the drone has measured the copy
UNSEEN |= {("Released", "awaited_drone"), ("QueenHealth", "backup_index")}  # only after a restore
UNSEEN |= {("DroneHealth", "hostname")}  # not on loopback
UNSEEN |= {("Decision", name) for name in ("former", "partial", "exit_code", "signal")}  # see test_hivetop_moves.py
UNSEEN |= {("Decision", "cause"), ("Decision", "task_count")}  # see test_hivetop_endings.py
UNSEEN |= {("Allowed", "unreached")}  # it depends on the time of a probe

# Headers of HTTP itself, and those that only Hive's own programs need. The others are described.
USUAL_HEADERS = {"allow", "cache-control", "connection", "content-disposition", "content-length", "content-type", "date",
                 "cross-origin-resource-policy", "x-frame-options",
                 "hive-time", "transfer-encoding", "upgrade", "www-authenticate", "x-accel-buffering"}  # fmt: skip

def resolve(part):
    """The schema, parameter or response that `part` is or refers to, and its name."""
    name = None
    while "$ref" in part:
        path = part["$ref"].removeprefix("#/").split("/")
        part, name = DESCRIPTION, path[-1]
        for step in path:
            part = part[step]
    return part, name

def closed(schema):
    """The same schema, but unknown fields are errors."""
    if isinstance(schema, list):
        return [closed(item) for item in schema]
    if not isinstance(schema, dict):
        return schema
    schema = {name: closed(item) for name, item in schema.items()}
    if isinstance(schema.get("properties"), dict) and schema.get("type") == "object":
        schema.setdefault("additionalProperties", False)
    return schema

CLOSED = {"components": closed(DESCRIPTION["components"])}

def errors_of(schema, value):
    validator = jsonschema.Draft202012Validator({**closed(schema), **CLOSED})
    return [f"{'/'.join(map(str, error.absolute_path))}: {error.message}" for error in validator.iter_errors(value)]

class Api:
    """Calls nodes, and compares requests and answers with the description."""

    def __init__(self):
        self.seen = set()  # (name of the schema, field)
        self.called = {}  # operation: statuses
        self.headers = set()  # of those that are described

    def find(self, method, path):
        path, _, query = path.partition("?")
        for template, item in DESCRIPTION["paths"].items():
            pattern = re.sub(r"\\{key\\}", ".+", re.escape(template))
            pattern = re.sub(r"\\{\w+\\}", "[^/]+", pattern)
            if re.fullmatch(pattern, path) and method.lower() in item:
                return item[method.lower()], query
        raise AssertionError(f"{method} {path} is not described")

    def check(self, schema, value, name=None):
        errors = errors_of(schema, value)
        assert not errors, (errors, value)
        self.note(schema, value, name)

    def note(self, schema, value, name=None):
        """Remembers which fields the value has."""
        for choice in schema.get("anyOf", ()):
            if not errors_of(choice, value):
                self.note(choice, value, name)
        schema, found = resolve(schema)
        name = found or name
        if isinstance(value, dict):
            for field, item in value.items():
                inner = schema.get("properties", {}).get(field)
                if inner is not None:
                    self.seen.add((name, field))
                self.note(inner or schema.get("additionalProperties") or {}, item, f"{name}.{field}")
        for item in value if isinstance(value, list) else ():
            self.note(schema.get("items", {}), item, name)

    def call(self, node, method, path, body=None, status=200, headers=None, **options):
        operation, query = self.find(method, path)
        allowed = {resolve(parameter)[0]["name"] for parameter in operation["parameters"]}
        used = {part.partition("=")[0] for part in query.split("&") if part} | set(headers or {})
        assert used <= allowed, (method, path, used - allowed)
        content = operation.get("requestBody", {}).get("content", {})
        assert body is None or content, f"{method} {path} has no body"
        if "application/json" in content and body is not None:
            self.check(content["application/json"]["schema"], body)
        answer = node.call(method, path, body, headers=headers, **options)
        assert answer.status == status, (method, path, answer)
        self.check_answer(operation, answer)
        return answer

    def check_answer(self, operation, answer):
        responses = operation["responses"]
        response, _ = resolve(responses.get(str(answer.status), responses["default"]))
        assert str(answer.status) in responses, answer
        self.called.setdefault(operation["operationId"], set()).add(str(answer.status))
        headers = {name.lower() for name in response.get("headers", ())}
        unknown = {name.lower() for name in answer.headers} - USUAL_HEADERS - headers
        assert not unknown, (operation["operationId"], answer.status, unknown)
        self.headers |= headers & {name.lower() for name in answer.headers}
        media = answer.headers.get("content-type", "").partition(";")[0]
        assert media in response["content"], (media, operation)
        if media.endswith("json"):
            self.check(response["content"][media]["schema"], answer.json())

def test_the_document_is_valid():
    need("openapi-spec-validator")
    validator = path_of("openapi-spec-validator")
    result = subprocess.run([validator, "-"], input=json.dumps(DESCRIPTION), capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr

def test_a_key_that_is_there_twice_fails_every_test():
    with pytest.raises(AssertionError, match="twice: .'to'."):
        json.loads('[{"parameters": {"to": 1, "from": 2, "to": 3}}]')


def test_every_name_is_explained_and_every_reference_leads_somewhere():
    printed = subprocess.run([HIVE, "--generate-openapi"], capture_output=True, text=True, check=True)
    assert json.loads(printed.stdout) == DESCRIPTION
    names = [operation["operationId"] for item in DESCRIPTION["paths"].values() for operation in item.values()]
    assert len(names) == len(set(names))

    def visit(part, way):
        if isinstance(part, list):
            for item in part:
                visit(item, way)
        if not isinstance(part, dict):
            return
        if isinstance(part.get("$ref"), str):
            resolve(part)
        for field, schema in part.get("properties", {}).items() if part.get("type") == "object" else ():
            is_explained = not isinstance(schema, dict) or schema.get("description") or resolve(schema)[0].get("description")
            assert is_explained, f"{way}.{field} has no description"
        for item in part.values():
            visit(item, way)

    visit(DESCRIPTION["paths"], "paths")
    for name, schema in SCHEMAS.items():
        jsonschema.Draft202012Validator.check_schema(schema)
        visit(schema, name)

# Names that stay although they have two types: docs/api.md lists them, too.
TWO_TYPES = {"drones", "tasks", "status", "next", "to", "exec", "container", "success", "succeeded", "result", "leader", "version"}

def type_of(schema):
    schema, _ = resolve(schema)
    if "anyOf" in schema:
        (schema,) = (choice for choice in schema["anyOf"] if choice != {"type": "null"})
        return type_of(schema)
    type_name = schema.get("type", "any")
    return "integer" if type_name == "number" else type_name

def test_a_name_has_one_type():
    types = {}
    for name, schema in SCHEMAS.items():
        if name not in ("NewTask", "PrometheusTargets") and not name.startswith("task_"):  # Prometheus has its own names
            for field, inner in schema.get("properties", {}).items():
                types.setdefault(field, set()).add(type_of(inner))
    assert {name for name, found in types.items() if len(found) > 1} == TWO_TYPES

def test_a_state_machine_program_may_answer_any_json():
    for result in ("text", 3, None, {"counters": [1, 2]}):
        assert not errors_of({"$ref": "#/components/schemas/Applied"}, {"index": 1, "term": 1, "result": result})

def copies_of_data(api, queen, drone):
    await_(lambda: api.call(queen, "GET", "/data/db.1").json()["condition"] == "current", "it is marked")
    data = api.call(queen, "POST", "/data/db.1/hold", {"ttl_ms": 60000}).json()
    api.call(queen, "GET", f"/tasks/{data['task']}")
    api.call(queen, "GET", "/tasks?name=shop/db")
    api.call(queen, "POST", "/data/db.1/hold?holder=script", {"ttl_ms": 60000, "generation": data["generation"]})
    await_(lambda: not api.call(queen, "GET", "/data/db.1").json()["busy"], "its instance has stopped")
    api.call(queen, "POST", "/data/confirm")
    report = {"application": "shop", "phase": "done", "names": ["db"], "jobs": ["db"], "prunes": False, "changed": True,
              "queued": {"names": ["db"], "prunes": False}, "changes_left": False, "stuck": False, "at_entry": "db", "file_digest": "0",
              "jobs_need": ["db"], "tentative": True, "pid": 1, "client_host": "host", "pid_namespace": "1"}
    for _ in range(2):  # the second run sees the first
        api.call(queen, "POST", "/applies", report)
    api.call(queen, "POST", "/data/db.1/adopt", {name: data[name] for name in ("drone", "directory", "generation")})
    copy = {"directory": "other.1-1", "identity": {"application": "shop", "name": "other.1", "generation": 1}, "bytes": 0}
    order = {"cluster": drone.health()["cluster"], "term": queen.health()["term"], "starting": False, "for_container": False}
    api.call(drone, "POST", "/copies", {**order, "copy": copy, "seen": copy}, status=409)
    api.call(drone, "POST", "/copies", {**order, "copy": copy, "seen": copy, "clone": True, "store": "another"}, status=409)
    api.call(drone, "POST", "/copies", {**order, "copy": {**copy, "directory": "../a"}, "new": True}, status=400)
    api.call(drone, "POST", "/copies", {**order, "copy": copy, "new": True})
    api.call(drone, "GET", "/copies?after=a")
    await_(lambda: any("used_at_ms" in each for each in api.call(queen, "GET", "/data").json()["copies"]), "the leader lists it")

def raft(api, receiver, leader):
    """The RPCs, from a candidate and a leader of the first term, which is over."""
    sender, to = int(leader.health()["id"]), int(receiver.health()["id"])
    api.call(receiver, "POST", "/request_vote",
             {"term": 1, "receiver_id": to, "candidate_id": sender, "last_log_index": 0, "last_log_term": 0, "pre_vote": True,
              "transfer": False, "configuration_index": 0})  # fmt: skip
    old = {"term": 1, "receiver_id": to, "leader_id": sender}
    entry = {"term": 1, "type": 1, "data": ""}
    api.call(receiver, "POST", "/append_entries",
             {**old, "prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0, "round": 0, "echo_ms": 0, "age_ms": 0,
              "time_ms": 0, "entries": [entry]})  # fmt: skip
    api.call(receiver, "POST", "/install_snapshot",
             {**old, "last_included_index": 1, "last_included_term": 1, "file_bytes": 1, "offset": 0,
              "data": base64.b64encode(b"x").decode()})  # fmt: skip
    api.call(receiver, "POST", "/timeout_now", old)

def stream(api, queen, other):
    """Only a queen can sign this request. All that the cluster does here goes through such connections."""
    api.call(queen, "GET", f"/stream?from={other.health()['id']}&to={queen.health()['id']}", status=403)
    api.called["stream"].add("101")

def joining(api, queen):
    """This cluster has no authority. test_joining.py has one that does."""
    api.call(queen, "GET", "/ca", status=404)
    api.call(queen, "POST", "/join_tokens", {"replace": True}, status=409)
    api.call(queen, "POST", "/certificates", {"request": "", "host": "a", "name": "b"}, status=409)
    for name in ("get_authority", "make_join_tokens", "issue_certificate"):
        api.called[name].add("200")
    api.seen |= {(name, field) for name in ("JoinTokens", "Certificate") for field in SCHEMAS[name]["properties"]}

def keys(api, queen):
    api.call(queen, "PUT", "/kv/a", b"1", status=201, headers={"If-None-Match": "*", "Idempotency-Key": "k1"})
    api.call(queen, "PUT", "/kv/a", b"1", status=201, headers={"If-None-Match": "*", "Idempotency-Key": "k1"})
    api.call(queen, "PUT", "/kv/a?forward=0", b"1", status=307)
    api.call(queen, "PUT", "/kv/a", b"2", headers={"If-Match": "*"})
    api.call(queen, "PUT", "/kv/a", b"3", headers={"If-Match": '"1"'}, status=412)
    api.call(queen, "PUT", "/kv/%FF", b"\xff", status=201)
    api.call(queen, "PUT", "/kv/short?ttl_s=60", b"", status=201)
    api.call(queen, "GET", "/kv/a?consistency=stale")
    api.call(queen, "GET", "/kv/nothing", status=404)
    api.call(queen, "GET", "/kv?prefix=a&limit=1&after=0&values=0&forward=0&consistency=stale")
    api.call(queen, "GET", "/kv?limit=1")
    api.call(queen, "GET", "/kv")
    api.call(queen, "GET", "/kv?preview=1")
    api.call(queen, "PUT", "/kv/%FF%FF", b"", status=201)
    api.call(queen, "GET", "/kv?prefix=%FF&limit=1")
    api.call(queen, "DELETE", "/kv/%FF%FF")
    api.call(queen, "DELETE", "/kv/a")
    for number in range(65):
        api.call(queen, "PUT", f"/kv/lock/%FF{number}?ttl_s=600", b"", status=201)
    api.call(queen, "DELETE", "/kv?prefix=lock/&after=a")
    api.call(queen, "DELETE", "/kv?all=0", status=400)

    lease = api.call(queen, "POST", "/leases", {"ttl_s": 60}, status=201).json()["lease"]
    binary = {"value": "/w==", "value_encoding": "base64"}
    steps = [{"op": "put", "key": "a", **binary}, {"op": "put", "key": "b", "value": "", "lease": lease},
             {"op": "put", "key": "c", "value": "", "ttl_s": 60}, {"op": "delete", "key": "/w==", "key_encoding": "base64"}]
    api.call(queen, "POST", "/txn", {"compare": [{"key": "a", "exists": False}, {"key": "short", "value": ""}], "success": steps})
    compare = [{"key": "/w==", "key_encoding": "base64", **binary}, {"key": "a", "index": 1}]
    get = {"compare": compare, "failure": [{"op": "get", "key": "a"}, {"op": "get", "key": "nothing"}]}
    api.call(queen, "POST", "/txn", get)
    api.call(queen, "PUT", f"/kv/leased?lease={lease}", b"", status=201)
    api.call(queen, "GET", f"/leases/{lease}")
    api.call(queen, "GET", "/leases?limit=1")
    api.call(queen, "POST", f"/leases/{lease}/renew")
    api.call(queen, "DELETE", f"/leases/{lease}")
    api.call(queen, "GET", "/leases/4711", status=404)

def entries(api, queen):
    index = api.call(queen, "POST", "/entries", b"PUT b 1").json()["index"]
    api.call(queen, "POST", "/entries", b"GET b")
    api.call(queen, "POST", "/entries", b"GET nothing")
    api.call(queen, "POST", "/entries", b"PUT b \xff")
    api.call(queen, "POST", "/entries", b"\xff")
    api.call(queen, "POST", "/entries", b"GET \xfe")
    api.call(queen, "GET", "/entries?limit=1")
    api.call(queen, "GET", f"/entries?from={index}&to={index + 9}")
    api.call(queen, "GET", f"/entries/{index}/trace")

def projects(api, queen):
    project = Project()
    for path, body in ((project.path, project.index), (f"{project.path}/pieces/1", packed(b"text"))):
        api.call(queen, "GET", path, status=404)
        api.call(queen, "PUT", f"{path}?sealed=0", body)
        assert api.call(queen, "GET", f"{path}?task=task-1").body == body

def tasks(api, cluster, queen):
    drone = cluster.drones[0]
    text = api.call(queen, "POST", "/submit_task", {"text": "hello", "name": "greeting"}).json()["id"]
    cluster.await_task(text)
    program = {"cpus": 0.1, "memory_mb": 1, "argv": ["sh", "-c", "echo hello; printf '\\377'; exec sleep 1000"], "ports": ["http"]}
    container = {"image": "box"}
    running = api.call(queen, "POST", "/submit_task", {"exec": program, "restart": "on-failure"}).json()["id"]
    task = cluster.await_task(running, "running")
    on = cluster.node_at(task["drone"])
    api.call(queen, "GET", f"/tasks/{running}?consistency=stale")
    api.call(on, "GET", f"/tasks/{running}?attempt=1")
    await_(lambda: api.call(on, "GET", f"/tasks/{running}/output?attempt=1&from=0").json()["next"] > 6, "there is output")
    api.call(on, "POST", f"/tasks/{running}/input?attempt=1", {"from": 0, "input": "/w==", "input_encoding": "base64"})
    api.call(on, "POST", f"/tasks/{running}/input", {"from": 1, "input": ""}, status=409)
    api.call(on, "POST", f"/tasks/{running}/input", {"sealed": "c29tZXRoaW5n"}, status=400)
    commands(api, cluster, queen)
    piped = api.call(queen, "POST", "/submit_task", {"exec": {"argv": ["true"], "pipe": True}}).json()["id"]
    api.call(cluster.node_at(cluster.await_task(piped)["drone"]), "GET", f"/tasks/{piped}/output?stderr=1&hold=1")
    api.call(queen, "POST", f"/tasks/{running}/restart")
    published = program | {"publish": {"http": free_port()}}
    service = api.call(queen, "POST", "/submit_task", {"exec": published, "replicas": 1}).json()["id"]
    await_(lambda: "usage" in api.call(queen, "GET", f"/tasks/{service}").json(), "it is measured")
    await_(lambda: any("usage" in task for task in api.call(queen, "GET", "/tasks").json()["tasks"]), "the list has that, too")
    await_(lambda: any("programs" in api.call(node, "GET", "/healthz").json()["usage"] for node in cluster.drones), "so has a drone")
    await_(lambda: api.call(queen, "GET", "/services/prometheus").json(), "an instance is ready")
    api.call(queen, "GET", "/services/traefik?port=http&full_names=1")
    api.call(queen, "GET", f"/services?name={service}")
    api.call(queen, "POST", f"/tasks/{service}/update", {"exec": {"argv": ["sleep", "1000"]}})
    api.call(queen, "POST", f"/tasks/{text}/update", {"container": container}, status=409)
    api.call(queen, "POST", f"/tasks/{service}/rollback", {"revision": 1})
    api.call(queen, "GET", f"/tasks/{service}")
    api.call(queen, "POST", f"/tasks/{service}/scale", {"replicas": 2})
    instance = await_(lambda: [task for task in api.call(queen, "GET", "/tasks").json()["tasks"] if task.get("service")], "it runs")
    api.call(queen, "GET", f"/tasks/{instance[0]['id']}")
    yearly = {"exec": {"argv": ["true"]}, "schedule": "@yearly", "timezone": "UTC", "restart": "never"}
    schedule = api.call(queen, "POST", "/submit_task", {"name": "yearly", **yearly}).json()["id"]
    api.call(queen, "POST", f"/tasks/{schedule}/update", yearly)
    run = api.call(queen, "POST", f"/tasks/{schedule}/restart").json()["id"]
    for path in (f"/tasks/{schedule}", f"/tasks/{run}", "/tasks?name=yearly"):
        api.call(queen, "GET", path)
    api.call(queen, "POST", f"/tasks/{schedule}/stop")
    api.call(queen, "POST", "/tasks/all/release")
    api.call(queen, "POST", f"/tasks/{text}/release", status=409)
    api.call(queen, "POST", "/submit_task", {"exec": {"argv": ["true"], "cpus": 1000000}})
    api.call(queen, "GET", "/tasks?limit=2&unfinished=1&name=none&state=running")
    api.call(queen, "GET", "/tasks")
    order = {"text": "by hand", "id": "task-4711", "attempt": 1, "queen": queen.address}
    api.call(drone, "POST", "/do_task", order)
    del order["text"]
    stranger = {**order, "cluster": "0" * 16, "term": 1, "instance": True}
    api.call(drone, "POST", "/do_task", {**stranger, "exec": program}, status=409)
    api.call(drone, "POST", "/do_task", {**stranger, "container": container}, status=409)
    api.call(drone, "POST", "/do_task", {**stranger, "sealed": "c29tZXRoaW5n"}, status=400)
    api.call(drone, "POST", "/tasks/task-4711/stop", {"attempt": 1, "cluster": "", "term": 0}, status=409)
    keeper = {"argv": ["true"], "data": True, "env": {"HIVE_APPLICATION": "shop"}}
    database = api.call(queen, "POST", "/submit_task", {"name": "db", "replicas": 1, "exec": keeper})
    await_(lambda: api.call(queen, "GET", "/data?heir=shop").json()["directories"], "it has a drone")
    api.call(queen, "DELETE", "/data/db.1", status=409)
    copies_of_data(api, queen, drone)
    api.call(queen, "POST", f"/tasks/{database.json()['id']}/stop")
    api.call(queen, "DELETE", "/data/db.1?abandon=1")
    health, term = drone.health(), queen.health()["term"]
    terms = {"protocol": 2, "keep_ms": 0, "restart": "always", "data": "db.1", "store": health["allow"]["store"],
             "generation": 0}  # fmt: skip
    api.call(drone, "DELETE", f"/data/db.1?cluster={health['cluster']}&term={term}&generation=0")
    listener = {"address": f"127.0.0.1:{free_port()}", "name": "web", "targets": [drone.address], "backups": [drone.address]}
    table = {"cluster": health["cluster"], "term": term, "index": 1, "digest": "ab", "listeners": [listener], "detail": ""}
    api.call(drone, "POST", "/publish", table)
    api.call(drone, "POST", f"/projects/{'0' * 64}/prefetch?task={running}")
    published = {"argv": ["sleep", "600"], "cpus": 1000000, "ports": ["http"], "publish": {"http": drone.address}}
    api.call(queen, "POST", "/submit_task", {"exec": published})
    await_(lambda: api.call(drone, "GET", "/healthz").json()["allow"].get("unopened"), "it finds the port in use")
    leaders = {**order, **terms, "id": "task-4712", "cluster": health["cluster"], "term": term}
    api.call(drone, "POST", "/do_task", {**leaders, "exec": {"argv": ["sleep", "600"], "check": "false"}})
    api.call(drone, "GET", "/healthz")
    api.call(queen, "GET", "/healthz")
    for task in (running, service):
        api.call(queen, "POST", f"/tasks/{task}/stop")
        await_(lambda task=task: cluster.task(task)["state"] == "stopped", "the task is stopped")
        api.call(queen, "GET", f"/tasks/{task}")
    api.call(on, "GET", f"/tasks/{running}?attempt=1")

def commands(api, cluster, queen):
    program = {"argv": ["sleep", "600"], "check": "test ! -e broken", "check_interval_s": 0.1, "check_retries": 100000}
    task = api.call(queen, "POST", "/submit_task", {"exec": program}).json()["id"]
    drone, path = cluster.node_at(cluster.await_task(task, "running")["drone"]), f"/tasks/{task}/commands/a"
    api.call(drone, "POST", path, {"read": 1}, status=404)
    api.call(drone, "POST", path, {"sealed": "c29tZXRoaW5n"}, status=400)
    api.call(drone, "POST", path, {"argv": ["touch", "broken"], "terminal": "xterm", "rows": 24, "columns": 80})
    await_(lambda: drone.call("POST", path, {}).status == 200, "the command has started")
    await_(lambda: api.call(drone, "POST", path, {"read": 1}).json(), "the command has ended")
    api.call(drone, "POST", path, {"write": 1, "input": "/w==", "input_encoding": "base64"})
    api.call(drone, "POST", path, {"signal": 1})
    await_(lambda: api.call(drone, "GET", f"/tasks/{task}").json().get("unhealthy"), "its check fails")
    api.call(queen, "POST", f"/tasks/{task}/stop")

def drones(api, cluster, queen):
    api.call(queen, "GET", "/drones?limit=1")
    job = api.call(queen, "POST", "/submit_task", {"exec": {"argv": ["sleep", "600"]}}).json()["id"]
    address = cluster.await_task(job, "running")["drone"]
    api.call(queen, "POST", f"/drones/{address}/drain?force=1")
    assert api.call(queen, "GET", f"/drones/{address}/drain").json()["task"] == job
    await_(lambda: queen.health()["drones"][address].get("draining"), "the drone is drained")
    unwell = cluster.add_drone("--allow", "container", "--data-dir", f"{cluster.directory}/unwell", "--engine", "/nowhere")
    await_(lambda: queen.health()["drones"].get(unwell.address, {}).get("warnings"), "a drone warns")
    api.call(queen, "GET", "/healthz")
    api.call(queen, "DELETE", f"/drones/{address}/drain")
    by_hand = {"hostname": "m1", "address": f"127.0.0.1:{free_port()}", "name": "by-hand", "capacity": 1, "version": "1"}

    def shows_its_host():  # it never answers, so it is soon lost
        api.call(queen, "POST", "/register", by_hand)
        return api.call(queen, "GET", "/healthz").json()["drones"].get(by_hand["address"], {}).get("hostname") == "m1"

    await_(shows_its_host, "the leader shows the host of a drone")

def transfers(api, drone):
    def await_state(path, state):
        await_(lambda: api.call(drone, "GET", path).json()["state"] == state, f"it is {state}")

    archive = subprocess.run(["tar", "-cC", ROOT, "--owner=0", "LICENSE"], capture_output=True, check=True).stdout
    path = "/transfers/" + api.call(drone, "POST", "/transfers", {"directory": "a.1-1", "incoming": True, "name": "a"}).json()["id"]
    api.call(drone, "PUT", f"{path}/archive", archive)
    api.call(drone, "PUT", f"{path}/archive?from=1", b"", status=409)
    api.call(drone, "PUT", f"{path}/archive?from={len(archive)}", b"")
    await_state(path, "done")
    path = "/transfers/" + api.call(drone, "POST", "/transfers", {"directory": "a.1-1"}).json()["id"]
    await_state(path, "copying")
    assert b"LICENSE" in api.call(drone, "GET", f"{path}/archive").body
    api.call(drone, "DELETE", path)
    api.call(drone, "DELETE", "/copies/a.1-1")

def members(api, cluster, leader):
    new = cluster.add_queen("--standby")
    identity = await_(lambda: api.call(new, "GET", "/members").json()["id"], "the new queen answers")
    api.call(leader, "POST", "/members", {"id": identity, "address": new.address, "kind": "learner", "format": 1000})
    await_(lambda: new.health()["standing"] == "learner", "the new queen is a member")
    cluster.await_caught_up(new)
    api.call(leader, "GET", "/members")
    api.call(leader, "POST", "/init")
    api.call(leader, "POST", f"/members/{identity}/promote")
    api.call(leader, "DELETE", f"/members/{identity}")
    api.call(leader, "DELETE", "/members/4711", status=404)
    api.call(leader, "POST", "/members/best/transfer")
    return cluster.await_leader()

def faults(api, queen):
    rule = {"to": f"127.0.0.1:{free_port()}", "cut": False, "delay_ms": 1, "jitter_ms": 1, "loss_percent": 0.5}
    api.call(queen, "PUT", "/faults", {"rules": [rule], "slow": 2, "tie": False})
    api.call(queen, "GET", "/faults")
    api.call(queen, "GET", "/healthz?drones=0")
    api.call(queen, "PUT", "/faults", {"rules": []})

def time_out(api, cluster, leader):
    api.call(leader, "POST", "/faults/time_out", status=409)
    follower = cluster.followers()[0]
    api.call(follower, "POST", "/faults/time_out")
    term = follower.health()["term"]
    await_(lambda: leader.health()["term"] >= term, "the old leader has stepped down")
    return cluster.await_leader()

def watch(api, cluster, queen, early):
    events = api.find("GET", "/watch")[0]["responses"]["200"]["content"]["text/event-stream"]["x-events"]
    names = set()

    def read(stream, last):
        for event in stream.until(last):
            names.add(event.name)
            api.check(events[event.name], event.data)

    with Watch(queen) as stream:
        read(stream, "start")
        api.call(queen, "PUT", "/kv/%FE", b"\xff", status=201)
        api.call(queen, "DELETE", "/kv/%FE")
        read(stream, "delete")
    cluster.fill((f"many/{i}", b"%d" % i) for i in range(100))
    await_(lambda: queen.health()["log"]["snapshot"] > early, "a snapshot was taken")
    queen.restart()
    cluster.await_leader()
    cluster.await_caught_up(queen)
    with Watch(queen, early) as stream:
        read(stream, "listed")
    assert names == set(events)
    api.called["watch"] = {"200"}

def warnings(api, queen):
    queen.kill()
    queen.environment = {**queen.environment, "HIVE_TOKEN": "f" * 32}
    queen.start()
    await_(lambda: queen.health()["warnings"], "it warns of the wrong token")
    api.call(queen, "GET", "/healthz", token=None)

def test_every_answer_is_as_described(start_cluster):
    cluster = start_cluster(queens=3, drones=2, drone_options=["--allow", "exec,container", "--engine", "true", "--enable-faults"],
                            queen_options=["--enable-faults", "--snapshot-entries", "50", *Cluster.calm_timers()])
    api, leader = Api(), cluster.await_leader()
    cluster.await_drones()
    follower = cluster.followers()[0]
    early = int(cluster.put("early", b"").etag.strip('"'))
    for path in ("/openapi.json", "/healthz", "/readyz", "/leader", "/metrics", "/log", "/motion", "/events", "/events?after=1"):
        api.call(leader, "GET", path, token=None if path == "/healthz" else TOKEN)
    api.call(follower, "GET", "/leader", status=503)
    keys(api, follower)
    entries(api, leader)
    projects(api, follower)
    tasks(api, cluster, leader)
    drones(api, cluster, leader)
    api.call(leader, "GET", "/decisions?after=1")
    transfers(api, cluster.drones[0])
    stream(api, follower, leader)
    joining(api, leader)
    faults(api, follower)
    leader = time_out(api, cluster, leader)
    leader = members(api, cluster, leader)
    raft(api, cluster.followers()[0], leader)
    api.call(leader, "GET", "/snapshot")
    watch(api, cluster, cluster.followers()[0], early)
    unready = cluster.add_queen("--standby")
    await_(unready.is_up, "the queen answers")
    api.call(unready, "GET", "/readyz", status=503)
    lost = await_(lambda: api.call(leader, "GET", "/healthz").json()["lost_drones"], "the drone that never ran is lost")
    api.call(leader, "DELETE", f"/drones/{lost[0]['address']}/loss")
    warnings(api, cluster.queens[0])
    check_coverage(api)

def check_coverage(api):
    operations = [operation for item in DESCRIPTION["paths"].values() for operation in item.values()]
    for operation in operations:
        good = {status for status, response in operation["responses"].items() if "$ref" not in response}
        assert good <= api.called.get(operation["operationId"], set()), f"{operation['operationId']} was not called"
    assert api.headers == {"etag", "hive-data-age-ms", "idempotency-replayed", "location"}
    described = {(name, field) for name, schema in SCHEMAS.items() if not name.startswith(("task_", "NewTask"))
                 for field in schema.get("properties", {})}  # fmt: skip
    assert UNSEEN <= described <= api.seen | UNSEEN, f"never seen: {sorted(described - api.seen - UNSEEN)}"

def test_every_route_is_described():
    with open(os.path.join(ROOT, "hive", "api", "routes.c"), encoding="utf-8") as source:
        routes = set(re.findall(r'^    {"([A-Z]+)", "([^"]+)"', source.read(), re.MULTILINE))
    described = {(method.upper(), path) for path, item in DESCRIPTION["paths"].items() for method in item}
    text = ""
    for name in ("api.md", "internals/node-api.md"):
        with open(os.path.join(ROOT, "docs", name), encoding="utf-8") as page:
            text += page.read()
    missing = [path for _, path in routes if not re.search(re.escape(path.replace("...", "KEY")) + "[`?]", text)]
    assert not missing, f"docs/api.md does not mention {missing}"
    assert described == {(method, re.sub(r"/([A-Z]+)", lambda m: f"/{{{m[1].lower()}}}", path).replace("...", "{key}")) for method, path in routes}
