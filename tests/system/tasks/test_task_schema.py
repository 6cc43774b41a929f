"""share/task.schema.json and the code accept the same tasks, and a refusal names the field."""

import json
import os

import jsonschema
from cluster import ROOT

with open(os.path.join(ROOT, "share", "task.schema.json"), encoding="utf-8") as file:
    SCHEMA = json.load(file)

LONG = "x" * 300

ACCEPTED = [
    {"text": "hello", "name": "a.b-c_1"},
    {"text": "hello", "$schema": "./task.schema.json"},
    {"exec": {"argv": ["true", ""]}, "name": "", "restart": "on-failure"},
    {"exec": {"argv": ["a"], "env": {"A": "", "B": "="}, "cwd": "/", "user": "0", "check": "true", "timeout_s": 0.001, "grace_s": 0,
              "ports": ["http", "A_1"], "cpus": 0.5, "memory_mb": 0, "labels": ["zone=a", "x="], "placement": "binpack"}, "replicas": 4096},
    {"exec": {"argv": ["a"], "ports": [], "labels": [], "env": {}, "cpus": 0, "memory_mb": 2147483647, "timeout_s": 31622400}},
    {"exec": {"argv": ["a"], "check_http": "/up?a=b", "check_port": 80, "check_timeout_s": 0.5, "start_timeout_s": 90}},
    {"container": {"image": "box", "check_tcp": True, "ports": ["a", "b"], "check_port": "b", "lost_after_s": 0}},
    {"exec": {"argv": ["a"], "data": True, "order": "stop-first"}, "replicas": 1, "name": "db"},
    {"container": {"image": "box"}},
    {"container": {"image": "box", "argv": ["a", ""], "env": {"A": "b c"}, "cwd": "/srv", "user": "1:1", "mounts": ["/a:/b:ro"],
                   "network": "none", "timeout_s": 9, "grace_s": 9.5, "check": "", "ports": ["p"], "cpus": 1, "memory_mb": 9,
                   "labels": ["a=b"], "placement": "spread"}, "restart": "always"},
    {"container": {"rootfs": "/srv/root", "argv": ["sh"]}},
]  # fmt: skip

# With the field that the answer names.
EXEC = [
    ({}, "argv"),
    ({"argv": []}, "argv"),
    ({"argv": [""]}, "argv"),
    ({"argv": "true"}, "argv"),
    ({"argv": ["true", 1]}, "argv"),
    ({"argv": ["a"], "env": {"A=B": "C"}}, "env"),
    ({"argv": ["a"], "env": {"": "C"}}, "env"),
    ({"argv": ["a"], "env": {"A": 1}}, "env"),
    ({"argv": ["a"], "env": ["A=B"]}, "env"),
    ({"argv": ["a"], "cwd": "here"}, "cwd"),
    ({"argv": ["a"], "user": ""}, "user"),
    ({"argv": ["a"], "user": "-u"}, "user"),
    ({"argv": ["a"], "user": 0}, "user"),
    ({"argv": ["a"], "check": ["true"]}, "check"),
    ({"argv": ["a"], "check_http": "health"}, "check_http"),
    ({"argv": ["a"], "check_http": "/a b"}, "check_http"),
    ({"argv": ["a"], "check_tcp": 80}, "check_tcp"),
    ({"argv": ["a"], "check_tcp": True, "check_port": 65536}, "check_port"),
    ({"argv": ["a"], "check": "true", "start_timeout_s": 0}, "start_timeout_s"),
    ({"argv": ["a"], "order": "any"}, "order"),
    ({"argv": ["a"], "data": "/srv"}, "data"),
    ({"argv": ["a"], "lost_after_s": -1}, "lost_after_s"),
    ({"argv": ["a"], "timeout_s": 0}, "timeout_s"),
    ({"argv": ["a"], "timeout_s": "5s"}, "timeout_s"),
    ({"argv": ["a"], "timeout_s": 31622401}, "timeout_s"),
    ({"argv": ["a"], "grace_s": -1}, "grace_s"),
    ({"argv": ["a"], "memory_mb": 2147483648}, "memory_mb"),
    ({"argv": ["a"], "memory": 1}, "memory"),
    ({"argv": ["a"], "cpus": "2"}, "cpus"),
    ({"argv": ["a"], "cpus": -1}, "cpus"),
    ({"argv": ["a"], "ports": ["a b"]}, "ports"),
    ({"argv": ["a"], "ports": [""]}, "ports"),
    ({"argv": ["a"], "ports": [f"p{number}" for number in range(21)]}, "ports"),
    ({"argv": ["a"], "ports": ["a", "b", "a"]}, "ports"),
    ({"argv": ["a"], "ports": [80]}, "ports"),
    ({"argv": ["a"], "labels": ["ssd"]}, "labels"),
    ({"argv": ["a"], "placement": "random"}, "placement"),
    ({"argv": ["a"], "placement": 1}, "placement"),
    ({"argv": ["a"], "image": "box"}, "image"),
]  # fmt: skip
CONTAINER = [
    ({}, "image"),
    ({"image": ""}, "image"),
    ({"image": "-v"}, "image"),
    ({"image": "box", "rootfs": "/srv", "argv": ["a"]}, "rootfs"),
    ({"rootfs": "/srv"}, "argv"),
    ({"rootfs": "/srv", "argv": []}, "argv"),
    ({"rootfs": "srv", "argv": ["a"]}, "rootfs"),
    ({"image": "box", "network": "-v"}, "network"),
    ({"image": "box", "argv": [1]}, "argv"),
    ({"image": "box", "mounts": "/a:/b"}, "mounts"),
    ({"image": "box", "mounts": ["./a:/b"]}, "mounts"),
    ({"image": "box", "mounts": ["/a"]}, "mounts"),
    ({"image": "box", "env": {"A": "b\nc"}}, "env"),
    ({"image": "box", "env": {"A\nB": "c"}}, "env"),
    ({"image": "box", "env": {"A": "b\r"}}, "env"),
    ({"image": "box", "env": {"A B": "c"}}, "env"),
    ({"image": "box", "env": {"#A": "c"}}, "env"),
    ({"image": "box", "rootfs": "/srv"}, "rootfs"),
    ({"image": "box", "env": {"A": 1}}, "env"),
    ({"image": "box", "cwd": "bin"}, "cwd"),
    ({"image": "box", "user": ""}, "user"),
    ({"image": "box", "volumes": []}, "volumes"),
]  # fmt: skip
REFUSED = [
    *[({"exec": spec}, field) for spec, field in EXEC],
    *[({"container": spec}, field) for spec, field in CONTAINER],
    ({}, "exec"),
    ({"name": "a"}, "text"),
    ({"text": ""}, "text"),
    ({"text": "a", "replicas": 2}, "replicas"),
    ({"text": "a", "exec": {"argv": ["a"]}}, "text"),
    ({"exec": {"argv": ["a"]}, "container": {"image": "a"}}, "container"),
    ({"exec": ["a"]}, "exec"),
    ({"container": "box"}, "container"),
    ({"exec": {"argv": ["a"]}, "name": "a b"}, "name"),
    ({"exec": {"argv": ["a"]}, "name": "a" * 64}, "name"),
    ({"exec": {"argv": ["a"]}, "name": "task-8"}, "name"),
    ({"exec": {"argv": ["a"]}, "restart": "sometimes"}, "restart"),
    ({"exec": {"argv": ["a"]}, "replicas": 0}, "replicas"),
    ({"exec": {"argv": ["a"]}, "replicas": 4097}, "replicas"),
    ({"exec": {"argv": ["a"]}, "replica": 2}, "replica"),
]  # fmt: skip
# JSON schema cannot limit the size of a whole.
TOO_LARGE = [
    ({"text": "x" * 65537}, "text"),
    ({"exec": {"argv": ["a", "x" * 65536]}}, "exec"),
    ({"exec": {"argv": ["a"], "ports": [LONG]}}, "ports"),
    ({"exec": {"argv": ["a"], "labels": [f"a={LONG}"]}}, "labels"),
]


def is_valid(task):
    return jsonschema.Draft202012Validator(SCHEMA).is_valid(task)


def refusal(shared, task):
    answer = shared.request("POST", "/submit_task", task)
    assert answer.status == 200 or (answer.status, answer.problem) == (400, "bad-request"), (task, answer)
    return "" if answer.status == 200 else answer.json()["detail"]


def test_the_schema_and_the_code_accept_the_same_tasks(shared):
    jsonschema.Draft202012Validator.check_schema(SCHEMA)
    for task in ACCEPTED:
        assert (refusal(shared, task), is_valid(task)) == ("", True), task
    for task, field in REFUSED:
        assert f'"{field}"' in refusal(shared, task), (task, refusal(shared, task))
        assert not is_valid(task), task
    for task, field in TOO_LARGE:
        assert f'"{field}"' in refusal(shared, task), (task, refusal(shared, task))


def test_the_schema_and_the_code_have_the_same_fields(shared):
    minimal = {"exec": {"argv": ["a"]}, "container": {"image": "a"}}
    for kind, spec in minimal.items():
        detail = refusal(shared, {kind: spec, "unknown": 1})
        others = {"text", "exec", "container"} - {kind}
        assert set(detail.partition("it can have: ")[2].split(", ")) == set(SCHEMA["properties"]) - others
