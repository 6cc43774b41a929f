"""The table of the fields of a task, and a valid value for each."""

import json
import subprocess

from cluster import BUILD

# Clients turn these into other fields, or make them from others. They have tests of their own.
OF_CLIENT = {"env_file", "env_file_expand", "project"}

# As an option, in an application file, and in JSON. Only a field with rules beyond its type needs its name here.
BY_TYPE = {
    "flag": ("yes", True, True),
    "text": ("/a", "/a", "/a"),
    "count": ("2", 2, 2),
    "megabytes": ("1g", "1g", 1024),
    "time": ("1500ms", "1.5s", 1.5),
    "cpus": ("500m", 0.5, 0.5),
    "port": ("80", 80, 80),
    "list": ("/a:/b", ["/a:/b"], ["/a:/b"]),
    "set": ("b,a", ["b", "a"], ["a", "b"]),
    "files": ("page", ["page"], [{"path": "page", "content": "text"}]),
}
BY_NAME = {
    "name": ("web",) * 3,
    "argv": ("", "serve", ["serve"]),
    "env": ("A=b=c", {"A": "b=c"}, {"A": "b=c", "HIVE_APPLICATION": "shop"}),
    "labels": ("b=1,a=1", ["b=1", "a=1"], ["a=1", "b=1"]),
    "publish": ("a=8000", {"a": 8000}, {"a": "8000"}),
    "schedule": ("0 4 29 2 *",) * 3,
    "stop_signal": ("SIGINT",) * 3,
    "timezone": ("Europe/Berlin",) * 3,
}


def table():
    return json.loads(subprocess.check_output([f"{BUILD}/bin/hive", "--generate-fields"]))


def example(field):
    if field["choices"]:
        return (field["choices"][1],) * 3
    return BY_NAME.get(field["name"]) or BY_TYPE[field["type"]]
