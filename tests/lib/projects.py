"""Projects without the client: a second implementation of their format, for tests of the routes."""

import hashlib
import struct


def entry(kind, path, mode=0o644, content=b""):
    """An entry of a listing. The content of a link is its target."""
    rest = {"f": struct.pack("<I", len(content)) + hashlib.sha256(content).digest(), "l": content + b"\0", "d": b""}
    return kind.encode() + struct.pack("<H", mode) + path.encode() + b"\0" + rest[kind]


def packed(piece):
    """A Zstandard frame with one block that is not compressed."""
    return struct.pack("<IBI", 0xFD2FB528, 0xA0, len(piece)) + (len(piece) << 3 | 1).to_bytes(3, "little") + piece


class Project:
    """Two pieces: the listing, and the contents."""

    def __init__(self, listing=entry("f", "a", content=b"text"), contents=b"text"):
        self.pieces = [listing, contents]
        rows = (hashlib.sha256(piece).digest() + struct.pack("<I", len(piece)) for piece in self.pieces)
        self.index = struct.pack("<II", 1, len(listing)) + b"".join(rows)
        self.id = hashlib.sha256(self.index).hexdigest()
        self.path = f"/projects/{self.id}"

    def upload(self, cluster):
        for number in cluster.request("PUT", self.path, self.index).json()["missing"]:
            assert cluster.request("PUT", f"{self.path}/pieces/{number}", packed(self.pieces[number])).status == 200

    def submit(self, cluster, *argv):
        return cluster.request("POST", "/submit_task", {"exec": {"argv": argv, "project": self.id}})


def stored_bytes(queen):
    lines = queen.call("GET", "/metrics").body.decode().splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith("hive_projects_bytes "))
