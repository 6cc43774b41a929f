"""A cluster of `launcher --replica`."""

import http.client
import json
import pathlib
import urllib.parse

from cluster import PATIENCE_S, await_
from processes import free_ports


class Replicas:
    def __init__(self, state, command, *options, count=3):
        self.state, self.port = state, free_ports(count)
        self.names = [f"r{number + 1}" for number in range(count)]
        self.launcher = state.start("--replica", command, "--queens", str(count), "--port-queens", str(self.port), *options)
        self.launcher.await_text("ready in", 4 * PATIENCE_S)  # the launcher may first compile a lab

    def send(self, name, path, value=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port + self.names.index(name), timeout=PATIENCE_S)
        connection.request("PUT" if value else "GET", urllib.parse.quote(path), value and value.encode())
        return connection

    def request(self, name, path, value=None):
        """The status and text of the answer to one request."""
        response = self.send(name, path, value).getresponse()
        return response.status, response.read().decode()

    def health(self, name):
        return json.loads(self.request(name, "/healthz")[1])

    def leader(self, without=None):
        def find():
            return next((name for name in self.names if name != without and self.health(name)["raft_state"] == "LEADER"), None)

        return await_(find, "there is a leader")

    def call(self, key, value=None, without=None):
        """Repeats a put or get until it succeeds. None: there is no such key."""

        def attempt():
            answer = self.request(self.leader(without), f"/kv/{key}", value)
            return answer[0] in (200, 404) and answer

        status, text = await_(attempt, "the request succeeds")
        return text if status == 200 else None

    def log(self, name, kind="log"):
        return pathlib.Path(self.state.path(self.state.clusters()[0], "logs", f"{name}.{kind}")).read_text(errors="replace")

    def await_log(self, name, text, kind="log"):
        await_(lambda: text in self.log(name, kind), f"{name}.{kind} has '{text}'")
