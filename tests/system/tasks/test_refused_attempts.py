"""`hive run --wait` follows a task whose first attempt ends while the command reads it. One server plays the leader and the drone,
as real nodes cannot be held at that point."""

import http.server
import json

import pytest
from cluster import hive
from strangers import serve


def follow(first_output, first_states):
    """The drone answers once for the first attempt. Then it has nothing of it, and the second attempt has succeeded."""

    class Node(http.server.BaseHTTPRequestHandler):
        has_answered = False

        def task(self):
            drone = {"drone": self.headers["Host"], "drone_name": "d1"}
            events = [{"time_ms": 1, "attempt": 1, "state": state, **drone} for state in first_states]
            now = {"attempt": 2, "state": "succeeded", "exit_code": 0} if self.has_answered else {"attempt": 1, "state": "assigned"}
            return {"id": "task-1", "exec": {"argv": ["true"]}, "restart": "never", "events": events, **drone, **now}

        def output(self):
            if "attempt=1" in self.path and self.has_answered:
                return None
            text = "second\n" if self.has_answered else first_output
            Node.has_answered = True
            start = 0 if "from=0" in self.path else len(text)
            return {"output": text[start:], "from": start, "next": len(text), "end": len(text)}

        def do_GET(self):
            if self.path.startswith("/tasks/"):
                self.answer(self.output() if "/output" in self.path else self.task())
            else:
                self.answer({"status": "READY", "mode": "QUEEN", "raft_state": "LEADER", "term": 1})

        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.answer({"result": "OK", "id": "task-1"})

        def answer(self, document):
            body = json.dumps(document or {}).encode()
            self.send_response(200 if document else 404)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with serve(Node) as address:
        return hive("run", "--connect", address, "--wait", "true")


def test_a_refused_attempt_has_no_output_that_could_be_missing():
    result = follow("", ["assigned", "pending"])
    assert (result.returncode, result.stdout) == (0, b"second\n") and b"cannot read" not in result.stderr, result


@pytest.mark.parametrize(("output", "states"), [("first\n", ["assigned", "pending"]), ("", ["assigned", "running", "pending"])],
                         ids=["printed", "started"])  # fmt: skip
def test_the_lost_output_of_an_attempt_that_has_run_is_reported(output, states):
    result = follow(output, states)
    assert (result.returncode, result.stdout) == (125, f"{output}second\n".encode()) and b"cannot read" in result.stderr, result
