"""A named cluster, and the programs of one build that work on it."""

import json
import os
import pathlib
import random
import shlex
import subprocess

from cluster import PATIENCE_S, SLOWNESS, await_, call
from processes import free_ports

# The instance of "store" appends a line to its data at each start, and prints all of it.
APPLICATION = """
name: shop
services:
  store:
    command: [sh, store.sh]
    files: [store.sh]
    data: true
    publish: {{http: {port}}}
jobs:
  leap-day: {{command: ["true"], schedule: "0 3 29 2 *"}}
"""
STORE = 'echo started >> "$HIVE_DATA/starts"; cat "$HIVE_DATA/starts"; exec sleep 600\n'
PROJECT = """
name: {name}
services:
  db:
    command: [sleep, "600"]
    files: [{name}]
    data: true
    ports: [sql]
    environment: {{PORT: $PORT_sql}}
    stop_signal: SIGINT
    stop_processes: main
jobs:
  dump: {{command: [touch, $HIVE_DATA/dump], data: true}}
  report: {{command: ["false"], schedule: "0 3 29 2 *"}}
"""


def assert_contains(new, old, ignored=(), path=""):
    """The documents are equal, except that `new` may have more fields."""
    if isinstance(old, dict):
        for name in old.keys() - set(ignored):
            assert name in new, f"{path}.{name}"
            assert_contains(new[name], old[name], ignored, f"{path}.{name}")
    elif isinstance(old, list):
        assert len(new) == len(old), path
        for number, element in enumerate(old):
            assert_contains(new[number], element, ignored, f"{path}[{number}]")
    else:
        assert new == old, path


class Lab:
    def __init__(self, state, build):
        self.state = state
        self.build = pathlib.Path(build)
        self.home = pathlib.Path(state.home)
        self.launcher = None

    def start(self, *options):
        """The timers are long, so that a busy machine neither changes the leader nor loses a drone."""
        timers = ["--election-timeout", f"{1000 * SLOWNESS}ms-{1500 * SLOWNESS}ms"]
        timers += ["--queen-args", "--drone-suspect 30s --drone-lost 60s"]
        self.launcher = self.state.start("--name", "lab", *timers, *options, program=self.build / "bin/launcher")
        self.launcher.await_ready()
        return self

    def stop(self):
        assert self.launcher.end() == 0, self.launcher.text

    def back_up_and_stop(self):
        """A backup leaves a snapshot of everything. That is removed, or the next start would have no log to replay."""
        directory = pathlib.Path(self.json("launcher status")["nodes"][0]["data_directory"])
        earlier, = directory.glob("snapshot-*")
        self.do("hive snapshot save backup")
        self.stop()
        latest, = set(directory.glob("snapshot-*")) - {earlier}
        latest.unlink()

    def write_application(self):
        (self.home / "hive.yaml").write_text(APPLICATION.format(port=free_ports(1)), encoding="utf-8")
        (self.home / "store.sh").write_text(STORE, encoding="utf-8")

    def write_project(self, name, version="first"):
        """NAME.yaml, and a folder NAME that has each kind of entry and takes several pieces."""
        folder = self.home / name
        if not folder.exists():
            (folder / "empty").mkdir(parents=True)
            (folder / "large").write_bytes(random.Random(name).randbytes(300000) + bytes(100000))
            (folder / "private").touch(0o600)
            (folder / "link").symlink_to("version")
        (folder / "version").write_text(version, encoding="utf-8")
        (self.home / f"{name}.yaml").write_text(PROJECT.format(name=name), encoding="utf-8")

    def run(self, line):
        program, *arguments = shlex.split(line)
        environment = {**self.state.environment, "XDG_CONFIG_HOME": os.path.join(self.home, "config")}
        return subprocess.run([self.build / "bin" / program, *arguments], env=environment, cwd=self.home, input="",
                              capture_output=True, errors="replace", timeout=2 * PATIENCE_S, check=False)

    def do(self, line):
        """The output of a command that must succeed."""
        result = self.run(line)
        assert result.returncode == 0, result
        return result.stdout

    def json(self, line):
        return json.loads(self.do(line + " --json"))

    def address(self, node):
        if node == "leader":
            return await_(lambda: json.loads(self.run("hive status --json").stdout).get("leader"), "there is a leader")
        return next(entry["address"] for entry in self.json("launcher status")["nodes"] if entry["name"] == node)

    def call(self, method, path, body=None, headers=None, node="leader"):
        token = pathlib.Path(self.state.path("lab", "token")).read_text(encoding="ascii").strip()
        return call(self.address(node), method, path, body, headers, token=token)
