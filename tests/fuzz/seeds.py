"""Writes valid inputs to DIRECTORY/TARGET/, for the fuzzers that would take too long to find one."""

import json
import pathlib
import struct
import sys

from http2 import DATA, END_HEADERS, END_STREAM, HEADERS, RESET, SETTINGS, WINDOW_UPDATE, frame, head
from projects import Project, entry

TESTS = pathlib.Path(__file__).parents[1]
PROJECT = Project()


def u32(*numbers):
    return struct.pack(f"<{len(numbers)}I", *numbers)


def u64(*numbers):
    return struct.pack(f"<{len(numbers)}Q", *numbers)


def encoded(value):
    if isinstance(value, dict):
        value = json.dumps(value, separators=(",", ":"))
    return value.encode() if isinstance(value, str) else value


def texts(*values):
    return b"".join(u32(len(encoded(value))) + encoded(value) for value in values)


def command(kind, *fields):
    """See hive/state/command.c."""
    body = bytes([1, kind]) + u64(1000) + b"".join(fields)
    return bytes([len(body)]) + body


def logs():
    upgrade, always = b"\0", b"\0"
    spec = {"data": True, "env": {"HIVE_APPLICATION": "a"}}
    service = command(3, texts("d:1", "d", "1", ""), u32(9)) + command(9, texts("db", "exec"), b"\2", u32(1), texts(spec))
    service += command(26, u64(2), u32(1), u64(0), u32(1, 1, 1, 0, 0))
    started = upgrade + service + command(42, u64(3), texts("d:1", "s"), u64(0)) + command(43, texts("db.1"), u64(4))
    held = started + command(44, texts("db.1"), always, u32(500))
    uploaded = upgrade + command(39, texts(PROJECT.id, PROJECT.index))
    uploaded += b"".join(command(40, texts(PROJECT.id), u32(number), texts("piece")) for number in range(2))
    return [
        service + command(31, u64(3), texts("d:1", "s")) + upgrade + command(4, texts("d:1")),
        held + command(45, texts("a/db.1"), always, texts("d:1", "s", "db.1-b"), u64(7)) + command(34, texts("db.1")),
        uploaded + command(35, texts("job", "exec"), b"\0", texts({"project": PROJECT.id}, "@daily", "")) + command(41, u32(0)),
    ]


def dump():
    """Format 5 with one data location. See hive/state/dump.c."""
    head = b"hivedump" + u32(5) + u64(9, *[0] * 13) + u32(5) + u64(*[0] * 6, 1, 0)
    return head + b"\7" + texts(u64(3) + b"\0" + texts("db.1", "db.1-a", "s", "d:1", "d") + b"\0" + u64(4, 4, 4, 0) + texts("a"))


def conversation(window):
    frames = frame(SETTINGS, payload=struct.pack(">HI", 4, window))
    for number, path in enumerate(["/", "/s", "/s?e=1", "/"]):
        frames += frame(HEADERS, END_HEADERS | END_STREAM, 2 * number + 1, head("GET", path))
    frames += frame(RESET, 0, 7, bytes(4)) + frame(WINDOW_UPDATE, 0, 3, struct.pack(">I", 500))
    return frames + frame(HEADERS, END_HEADERS, 9, head("POST", "/") + b"\0\1x\1c") + frame(DATA, END_STREAM, 9, b"body")


APPLICATION = """name: a
services:
  db: {command: db --port $PORT_db, data: true, publish: {db: 6379}, stop_signal: INT, mem_limit: 1G, cpus: 0.5}
  web:
    image: web
    ports: [http]
    environment: [PORT=$PORT_http]
    check: {http: /, interval: 1s, retries: 2}
    volumes: ["/a:/b:ro"]
    depends_on: [db]
jobs:
  save: {command: [sh, -c, ls], schedule: 0 3 * * *, restart: on-failure, timeout: 1m, drone_labels: [a=b]}
"""
COPY = {"directory": "db.1-a", "identity": {"application": "a", "name": "db.1", "generation": 4}, "flaw": "torn", "bytes": 1}
MEMBERS = [{"ID": f"{i}", "name": "m", "clientURLs": ["http://0.0.0.0:1"], "peerURLs": [f"https://m{i}:2"]} for i in (1, 2)]

SEEDS = {
    "application": [APPLICATION],
    "checksums": [f"{'0f' * 32}  snapshot\n{'9a' * 32}  tls/ca.pem\n", f"\ufeff# a\r\n{'AB' * 32} *./shop+db.1.tar\r\nb"],
    "description": [
        {"argv": ["a"], "env": {"A": "$PORT_http"}, "data": True, "project": PROJECT.id, "stop_signal": "INT", "cpus": 0.5},
        {"argv": ["a"], "ports": ["http"], "publish": {"http": 80}, "check_http": "/", "check_retries": 2, "grace_s": 1},
        {"image": "a", "mounts": ["/a:/b"], "labels": ["a=b"], "network": "host", "memory_mb": 9, "order": "stop-first"},
    ],
    "description_names": [{"data": True, "env": {"HIVE_APPLICATION": "a"}}],
    "documents": [
        {"digest": "1", "copies": [COPY], "more": True},
        {"copy": COPY, "seen": COPY, "new": True},
        {"id": "1", "state": "done", "total_bytes": 1, "directory": "db.1", "incoming": True},
    ],
    "env_file": ["# a\nexport A=1 # b\nB=\"a\\n${A:-x}\nb\"\nC='$A'\nD=${E-${A:+y}}$$\n"],
    "etcd_report": [
        {
            "status": {"leader": "1", "dbSize": "9", "dbSizeQuota": "10", "errors": ["memberID:2 alarm:NOSPACE"]},
            "raft": {"lead": "1", "vote": "2", "term": 2, "progress": {"2": {"match": 1, "state": "StateProbe"}}},
            "members": MEMBERS,
        }
    ],
    "http2": [conversation(7), conversation(1000)],
    "launcher_crash": [
        "panic: a\n\ngoroutine 7 [running]:\nraft.assert(...)\n\t/a/util.go:9\nraft.(*Raft).tick(0xc0)\n\t/a/raft.go:4 +0x2c\n",
        'Traceback (most recent call last):\n  File "/a/raft.py", line 4, in load\n  File "/a/raft.py", line 9, in check\nKeyError: 1\n',
        "thread 'main' panicked at src/log.rs:12:5:\nindex out of bounds\n",
        "Exception in thread main\n\tat raft.Util.check(Util.java:4)\n\tat termAt (/a/raft.js:20:17)\n",
    ],
    "project": [PROJECT.index, entry("d", "a") + entry("f", "a/b") + entry("l", "c", content=b"a"), "/a/**/*.c\n!b/\n"],
    "recording": [
        (TESTS / "recordings/hivetop-1.0.jsonl").read_bytes(),
        '{"type":"header","format":"hive-trace","version":1}\n'
        '{"type":"task_names","time_ms":1,"tasks":[{"task":8,"name":"nap"}]}\n'
        '{"type":"decisions","time_ms":2,"node":"a:1","decisions":['
        '{"index":5,"term":1,"time_us":1,"event":"drone-lost","drone":"d1"},'
        '{"index":6,"term":1,"time_us":2,"event":"program-reassigned","task_number":8,"drone":"d2","former":"d1"},'
        '{"index":7,"term":1,"time_us":3,"event":"program-moved","task_number":8,"drone":"d2","former":"d1"},'
        '{"index":8,"term":1,"time_us":4,"event":"program-failed","task_number":8,"drone":"d2","signal":9}]}\n',
    ],
    "state_commands": logs(),
    "state_dump": [dump()],
    "tar_label": [(bytes(156) + b"g" + bytes(100) + b"ustar hive-data 1 0123456789abcdef 5 1\n").ljust(1024, b"\0")],
}

for target, seeds in SEEDS.items():
    folder = pathlib.Path(sys.argv[1], f"{target}_fuzz")
    folder.mkdir(parents=True, exist_ok=True)
    for position, seed in enumerate(seeds):
        (folder / f"seed-{position}").write_bytes(encoded(seed))
