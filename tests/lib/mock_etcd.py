"""Members that answer on the JSON gateway as newer versions of etcd do.

As 3.5.30 was seen to do, they refuse the status and the members without a login, a login waits for a leader, and a learner
takes neither a login nor lists the members. As the source of 3.7 says, `keys_only` omits leases.
"""

import base64
import contextlib
import json
import threading

from strangers import Stranger, serve

METRICS = """#
etcd_server_version{server_version="3.7.1"} 1
etcd_server_quota_backend_bytes 1.048576e+06
etcd_mvcc_db_total_size_in_bytes %d
etcd_mvcc_db_total_size_in_use_in_bytes 16384
etcd_disk_wal_fsync_duration_seconds_sum 0.5
etcd_disk_wal_fsync_duration_seconds_count 250
etcd_server_is_learner %d
"""
PASSWORD = "pw"


class MockEtcd(contextlib.ExitStack):
    """The members have the ids 1, 2, 3. Tests change the attributes."""

    def __init__(self):
        super().__init__()
        self.leader, self.learners, self.frozen = 1, set(), set()
        self.has_users, self.has_vars, self.fails_logins = False, True, False
        self.alarms, self.size, self.keys, self.logins = [], 32768, {}, 0
        self.matches = {1: 9, 2: 9, 3: 9}
        self.ended = threading.Event()
        self.addresses = {number: self.enter_context(serve(self.handler(number))) for number in (1, 2, 3)}
        self.advertised = dict(self.addresses)
        self.callback(self.ended.set)

    def handler(self, number):
        cluster = self

        class Member(Stranger):
            def answer(self, status, text):
                if number in cluster.frozen:
                    cluster.ended.wait()
                with contextlib.suppress(OSError):
                    self.send_response(status)
                    self.end_headers()
                    self.wfile.write(text.encode())

            def do_GET(self):
                self.answer(*cluster.get(number, self.path))

            def do_POST(self):
                request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                reply = cluster.call(number, self.path.rsplit("/")[-1], request, self.headers["Authorization"])
                self.answer(400 if "code" in reply else 200, json.dumps(reply))

        return Member

    def get(self, number, path):
        if path == "/metrics":
            return 200, METRICS % (self.size, number in self.learners)
        if path != "/debug/vars" or not self.has_vars:
            return 404, ""
        progress = {other: {"match": at, "state": "StateReplicate"} for other, at in self.matches.items() if number == self.leader}
        raft = {"id": str(number), "lead": str(self.leader), "term": 2, "commit": 9, "progress": progress}
        return 200, json.dumps({"raft.status": raft})

    def call(self, number, method, request, token):
        if number in self.learners and method not in ("status", "range"):
            return {"code": 14, "message": "etcdserver: rpc not supported for learner"}
        if self.has_users and token != "ticket" and method != "authenticate":
            return {"code": 3, "message": "etcdserver: user name is empty"}
        header = {"header": {"cluster_id": "7", "member_id": str(number)}, "isLearner": number in self.learners}
        return header | getattr(self, f"on_{method}")(request)

    def on_authenticate(self, request):
        self.logins += 1
        if not self.leader:
            self.ended.wait()
        if self.fails_logins:
            return {"code": 14, "message": "etcdserver: request timed out"}
        if request["password"] != PASSWORD:
            return {"code": 3, "message": "etcdserver: authentication failed, invalid user ID or password"}
        return {"token": "ticket"}

    def on_status(self, _):
        return {"version": "3.7.1", "leader": str(self.leader), "raftTerm": "2", "raftIndex": "9", "errors": self.alarms}

    def on_list(self, _):
        members = [
            {"ID": str(number), "name": f"m{number}", "clientURLs": [f"http://{at}"], "isLearner": number in self.learners}
            for number, at in self.advertised.items()
        ]
        return {"members": members}

    def on_put(self, request):
        key = base64.b64decode(request["key"])
        self.keys[key] = (base64.b64decode(request["value"]), int(request["lease"]))
        return {}

    def on_range(self, request):
        first = base64.b64decode(request["key"])
        end = base64.b64decode(request.get("range_end", "")) or first + b"\0"
        pairs = []
        for key, (value, lease) in sorted(self.keys.items()):
            revision = str(list(self.keys).index(key) + 1)
            pair = {"key": base64.b64encode(key).decode(), "create_revision": revision, "mod_revision": revision}
            if not request.get("keys_only"):
                pair |= {"value": base64.b64encode(value).decode(), "lease": str(lease)}
            if first <= key and (key < end or end == b"\0"):
                pairs.append(pair)
        limit = int(request.get("limit", len(pairs)))
        return {"kvs": pairs[:limit], "more": len(pairs) > limit}
