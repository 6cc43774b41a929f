"""Uses a cluster as scripts do, and notes the statuses, headers and JSON fields that they can rely on.

The text of a step names it in the recorded interfaces, so add steps, but do not change them. The state at each step must
not depend on timing. Steps for the features of a new release go into a function of their own, in PARTS.
"""

import collections
import contextlib
import json
import re
import shlex

from cluster import await_
from lab import Lab
from launched import State, control
from raft_bugs import replica
from releases import V0_3, V1_0, V1_1, V1_2, V1_3, V1_4, V1_7

TYPES = {bool: "flag", int: "number", float: "number", str: "text", list: "list", dict: "object"}
HEADERS = {"etag", "allow", "hive-data-age-ms", "idempotency-replayed"}
# Their values depend on timing, such as the course of the last election, and may be null.
SOMETIMES_NULL = {"voted_for", "note", "reason", "reason_code", "last_ack_ms", "shortfall", "shortfall_detail"}


def fields(value, path=""):
    """'.nodes[].pid:number' for each field; without the type if it is null. An address as a name becomes '*'."""
    if path:
        is_typed = value is not None and path.rpartition(".")[2] not in SOMETIMES_NULL
        yield f"{path}:{TYPES[type(value)]}" if is_typed else path
    if isinstance(value, dict):
        for name, member in value.items():
            yield from fields(member, f"{path}.{'*' if ':' in name else name}")
    elif isinstance(value, list):
        for element in value:
            yield from fields(element, path + "[]")


class Tour:
    def __init__(self, lab):
        self.lab = lab
        self.seen = collections.defaultdict(set)
        self.names = {}  # for {NAME} in steps

    def command(self, line):
        """Returns the last document of a command with --json."""
        result = self.lab.run(line.format(**self.names))
        self.seen[line].add(f"exit={result.returncode}")
        text, document = result.stdout if "--json" in line else "", None
        while text := text.lstrip():
            document, end = json.JSONDecoder().raw_decode(text)
            self.seen[line].update(fields(document))
            text = text[end:]
        return document

    def commands(self, lines):
        for line in lines.strip().splitlines():
            self.command(line.strip())

    def request(self, line, body=None, headers=None, node="leader"):
        answer = self.lab.call(*line.format(**self.names).split(), body, headers, node)
        seen = self.seen[" ".join([node, line, *(headers or ())])]
        seen.update({f"status={answer.status}"}, HEADERS & set(answer.headers))
        if "json" in answer.headers.get("content-type", ""):
            seen.update(fields(answer.json()))
        if answer.problem:
            seen.add(f"problem={answer.problem}")
        return answer

    def control(self, line, body=None):
        status, document = control(self.lab.state, *line.split(), body, cluster="lab")
        self.seen[f"control.sock {line}"].update({f"status={status}"}, fields(document))


def keys(tour):
    tour.request("PUT /kv/a", b"1")
    tour.request("PUT /kv/a", b"2", {"If-None-Match": "*"})
    tour.request("PUT /kv/a", b"2", {"If-Match": "*"})
    for _ in range(2):
        tour.request("PUT /kv/binary", b"\xff\0", {"Idempotency-Key": "once"})
    tour.request("PUT /kv/b%FF", b"\xff")
    tour.request("PUT /kv/b%FF%FF", b"")
    for path in "/kv", "/kv?limit=1", "/kv?prefix=b%FF&limit=1", "/kv?limit=0", "/kv/a?consistency=stale", "/kv/missing":
        tour.request(f"GET {path}")
    tour.request("POST /kv/a")
    tour.request("DELETE /kv/b%FF%FF")
    tour.commands("""
        hive watch --list --count 3 --json
        hive watch --after 1 --count 6 --json
        hive put c 1 --json
        hive put c 1 --if-absent --json
        hive put c 1 --if-match 1
        hive get c --json
        hive get c --stale
        hive get binary --json
        hive get --prefix '' --json
        hive get missing --json
        hive del c --json
        hive del missing
        hive snapshot save backup --json
        hive snapshot save backup
        hive snapshot verify backup --json
    """)


def texts(tour):
    tour.names["task"] = tour.command("hive submit hello --name greeting --wait --json")["id"]
    tour.command("hive submit hello again --json")
    tour.request("POST /submit_task", {"text": "hello", "name": "third"})
    await_(lambda: {task["state"] for task in tour.lab.json("hive tasks")["tasks"]} == {"succeeded"}, "all are done")
    for path in "/tasks", "/tasks?limit=1", "/tasks/{task}", "/tasks/task-99999", "/drones":
        tour.request(f"GET {path}")
    tour.commands("""
        hive tasks --json
        hive tasks {task} --json
        hive tasks task-99999
        hive drones --json
    """)


def observation(tour):
    for node in "leader", "d1":
        tour.request("GET /healthz", node=node)
    tour.request("GET /kv/a", node="d1")
    tour.request("GET /members")
    tour.request("GET /snapshot")
    tour.control("GET /cluster")
    tour.commands("""
        hive status --json
        hive status --connect {q1},{q2}
        hive status --connect {q1} {q2}
        hive members --json
        hivetop --json --interval 5
        hivetop --once --connect {q1} {q2}
        launcher ps --json
        launcher status --json
        launcher lesson --json
        launcher logs q1 q2 -n 5 --since 5m
    """)


def leases_and_entries(tour):
    tour.names["lease"] = tour.command("hive lease grant 1h --json")["lease"]
    tour.names["index"] = tour.command("hive append PUT entry 1 --json")["index"]
    tour.commands("""
        hive trace {index} --json
        hive put leased 1 --lease {lease} --json
        hive get --prefix leased --keys-only --json
        hive lease renew {lease} --json
        hive lease --json
        hive lease revoke {lease} --json
        hive txn --json if a value 2 then put t/1 1 get binary del entry
        hive txn --json if a absent then put t/2 1 else get a
        hive del --prefix t/ --json
        hive lock job -- sh -c 'test $HIVE_FENCE -gt 0 && exit 42'
        hive elect job -- true
        hive watch --key a --list --count 1 -- true
        hive wait --queens 3 --drones 1 --json
        hive wait --drones 2 --timeout 100ms --json
    """)


def programs(tour):
    tour.commands("""
        hive run --name job --wait -- sh -c 'echo output; exit 42'
        hive tasks job --json
        hive logs job --json
        hive run --name web --replicas 1 --port http --wait --json -- sleep 600
        hive tasks web --json
        hive tasks --state running --json
        hive update web --env A=1 --json
        hive restart web --json
        hive scale web 0 --json
        hive stop web --wait --json
        hive drain d1 --json
        hive drain d1 --undo --json
    """)
    variables = tour.lab.do("hive run --wait --port http -- env")
    tour.seen["environment of a task"].update(re.findall(r"(?m)^(HIVE_\w+|PORT\w*)=", variables))


def applications(tour):
    tour.lab.write_application()
    tour.commands("""
        hive apply --check
        hive apply --dry-run --json
        hive apply --wait --json
        hive tasks leap-day --json
        hive update store --env A=1 --wait --json
        hive rollback store --to 99
        hive rollback store --wait --json
        hive tasks store --json
        hive logs store --all --json
        hive services --json
        hive data --json
        hive data delete store.1
    """)
    for path in "/services", "/services/traefik", "/services/prometheus", "/data":
        tour.request(f"GET {path}")
    metrics(tour)
    tour.commands("""
        hive down --json
        hive data delete store.1 --json
    """)


def prefixes(tour):
    tour.request("PUT /kv/p/1", b"1")
    tour.request("GET /kv?prefix=p/&preview=1&changes=0")
    tour.request("DELETE /kv?prefix=p/")


def testing(tour):
    tour.names["hive"] = tour.lab.build / "bin/hive"
    tour.commands("""
        launcher env --json
        launcher load light
        launcher load off
        launcher run --queens 1 --drones 0 -- sh -c 'exit 42'
        launcher check --only no-faults --json -- {hive} replica
        launcher check --only no-faults --json -- false
    """)
    variables = tour.lab.do("launcher run --queens 1 --drones 0 -- env")
    tour.seen["environment of launcher run"].update(re.findall(r"(?m)^(HIVE_\w+)=", variables))


def projects(tour):
    tour.lab.write_project("blog")
    tour.commands("""
        hive apply blog.yaml --wait --json
        hive apps --json
        hive apps missing --json
        hive tasks blog/db --json
        hive exec blog/db -- sh -c 'test $PORT -gt 0 && test -L blog/link && exit 42'
        hive exec blog/db -- /missing
        hive exec missing -- true
        hive update blog/report --run-timeout 1h --json
        hive update blog/report --unset run-timeout --json
    """)
    tour.request("GET /services?full_names=1")
    tour.request(f"GET /projects/{'0' * 64}")
    tour.request("GET /log?after=1")


def await_sizes(lab):
    def is_measured():
        data = lab.json("hive data")
        return data["copies"] and all(each["bytes"] is not None for each in data["directories"] + data["copies"])

    await_(is_measured, "all copies have a size")


def copies(tour):
    """Of the data of `projects`."""
    tour.lab.do("launcher add drone")
    tour.commands("""
        hive data save blog/dump.1 dump.tar --json
        hive data save blog/dump.1 dump.tar
        hive data move blog/dump.1 d2 --json
        hive data restore blog/dump.1 dump.tar d1 --json
    """)
    await_sizes(tour.lab)
    tour.request("GET /data/blog%2Fdump.1")
    tour.request("POST /data/blog%2Fdump.1/hold", {"ttl_ms": 0})
    tour.request("POST /data/blog%2Fdump.1/adopt", {"drone": "d2", "generation": 1})
    tour.request("POST /data/confirm")
    tour.request("GET /transfers/missing", node="d1")
    tour.commands("""
        hive data --json
        hive data discard blog/dump.1 d2 --json
        hive data adopt blog/dump.1 d1 --json
        hive data abandon blog/dump.1 --json
        hive data confirm --json
        hive down blog.yaml
        launcher remove d2
        hive drones --forget d2 --json
    """)


def whole_backups(tour):
    tour.commands("""
        hive run --name kept --data --env A=$PORT_a --env-without-ports A --wait --json -- sleep 600
        hive tasks kept --json
        hive exec kept -- sh -c 'test "$A" = \\$PORT_a && touch $HIVE_DATA/file'
        hive backup backups --keep 1 --json
        hive backup /dev/null/backups --json
        hive restore backups --json
        hive stop kept --wait
        hive data delete kept.1
    """)
    tour.names["backups"] = tour.lab.home / "backups"
    saved = tour.lab
    with contextlib.closing(State()) as state:
        tour.lab = Lab(state, saved.build).start("--queens", "1", "--drones", "2", "--restore", str(tour.names["backups"]))
        tour.commands("""
            hive restore {backups} --json
            hive tasks release --all --json
            hivetop --once --ascii
            launcher why --brief
            launcher pause d1 d2
            launcher kill d1 d2
        """)
    tour.lab = saved


def heirs(tour):
    """In a cluster of its own, since it ends the drone."""
    saved = tour.lab
    with contextlib.closing(State()) as state:
        tour.lab = Lab(state, saved.build).start("--queens", "1", "--drones", "1")
        tour.lab.write_project("heir")
        tour.commands("""
            hive run --name db --job --data --wait -- touch $HIVE_DATA/file
            hive apply heir.yaml --wait
            hive data save heir/dump.1 replaced.tar
            hive data restore heir/dump.1 replaced.tar d1
        """)
        await_sizes(tour.lab)
        tour.request("GET /data/%2Fdb.1")
        tour.request("GET /data/heir%2Fdump.1")
        tour.request("GET /log?dropped=1")
        tour.command("hive backup partial --exclude /db.1 --json")
        tour.lab.do("launcher stop d1")
        await_(lambda: tour.lab.call("GET", "/healthz").json()["stopped_drones"], "the drone is listed as stopped")
        tour.request("GET /healthz")
    tour.lab = saved


def moves(tour):
    """In a cluster of its own, so that it has only the decisions about this service."""
    saved = tour.lab
    with contextlib.closing(State()) as state:
        tour.lab = Lab(state, saved.build).start("--queens", "1", "--drones", "2")
        tour.commands("""
            hive run --name nap --replicas 2 --wait -- sleep 600
            hive drain d1 --wait
        """)
        await_(lambda: "program-moved" in tour.lab.do("launcher events --json"), "the move is reported")
        tour.request("GET /decisions")
        tour.request("GET /decisions?after=soon")
        tour.command("launcher events --json --cluster lab")
    tour.lab = saved


def verdicts(tour):
    tour.names["broken"] = shlex.quote(replica("missing-is-zero"))
    report = tour.command("launcher check --only answers --strict --protocol maelstrom --first-id 0 --json {broken}")
    tour.names["recording"] = report["scenarios"][0].get("recording")
    tour.command("hivetop --require-well --replay {recording}")


def elections(tour):
    for line in "launcher why --json", "launcher events --json":
        tour.command(line)


def metrics(tour):
    for node in "leader", "d1":
        text = tour.request("GET /metrics", node=node).body.decode()
        seen = tour.seen[f"{node} GET /metrics"]
        seen.update(f"{name}:{kind}" for name, kind in re.findall(r"(?m)^# TYPE (\w+) (\w+)", text))
        for name, labels in re.findall(r"(?m)^(\w+){(.*)}", text):
            seen.update(f"{name}{{{label}}}" for label in re.findall(r'(\w+)="', labels))


def faults(tour):
    tour.commands("""
        launcher delay q1 d1 5
        launcher delay q1 d1 5ms+-1
        launcher delay q1 d1 5~20%
        launcher lose q1 d1 1
        launcher cut q2 d1 --one-way
        launcher links --json
    """)
    tour.request("GET /faults", node="q1")
    tour.control("GET /links")
    tour.control("POST /links", {"kind": "cut", "from": "q1", "to": "d1"})
    tour.control("DELETE /links")
    tour.request("PUT /faults", {"rules": []})
    tour.command("launcher heal")


def chaos(tour):
    """The verdict of so short a run depends on the machine's load, so only the fields count."""
    line = "launcher chaos --for 1s --every 400ms --kinds transfer --seed 1 --json"
    tour.seen[line].update(fields(json.loads(tour.lab.run(line).stdout)))


def members(tour):
    tour.command("hive members transfer --json")
    tour.request("POST /members/best/transfer")
    tour.request("DELETE /members/1")
    tour.control("POST /nodes", {"role": "drone", "count": 1})
    tour.control("DELETE /nodes/d2")
    tour.control("POST /nodes/d1/kill")
    tour.names["follower"] = min({tour.names["q1"], tour.names["q2"]} - {tour.lab.address("leader")})
    tour.commands("""
        hive members remove {follower} --json
        launcher status --cluster lab --json
        launcher kill q9
        launcher stop
        launcher status --json --cluster lab
        hive get a --cluster lab
    """)


# In this order, each with the first release that has its features.
PARTS = [(keys, V0_3), (texts, V0_3), (observation, V0_3), (metrics, V1_0), (elections, V1_0),
         (leases_and_entries, V1_0), (programs, V1_0), (applications, V1_1), (prefixes, V1_1), (testing, V1_1),
         (projects, V1_2), (copies, V1_2), (whole_backups, V1_3), (heirs, V1_4), (moves, V1_7), (verdicts, V1_2),
         (faults, V0_3), (chaos, V0_3), (members, V0_3)]


def behaviour(build, release):
    """{step: what was seen} of the programs in `build`, for the features that `release` has."""
    with contextlib.closing(State()) as state:
        tour = Tour(Lab(state, build).start("--queens", "3", "--drones", "1"))
        tour.names = {node: tour.lab.address(node) for node in ("q1", "q2")}
        for part, since in PARTS:
            if release >= since:
                part(tour)
        return tour.seen
