"""Helpers for tests of membership: queens that join later, the members as queens report them, emptied data directories,
and a client that remembers which writes were acknowledged."""

import os
import shutil
import threading

from cluster import Node, Unknown, await_, free_port, has_settled, hive


def new_queen(cluster, *options, name=None):
    """Another queen, with its own data directory and address. Not started."""
    name = name or f"q{len(cluster.queens) + 1}"
    address = f"127.0.0.1:{free_port()}"
    arguments = ["--queen", "--listen", address, "--data-dir", os.path.join(cluster.directory, name)]
    node = Node(
        name, "queen", address, [*arguments, *cluster.queen_options, *options], cluster.directory, cluster.environment
    )
    cluster.queens.append(node)
    return node


def group(node):
    """GET /members of a queen."""
    answer = node.call("GET", "/members")
    assert answer.status == 200, answer
    return answer.json()


def members(cluster):
    """{address: member}, according to the leader."""
    return {m["address"]: m for m in group(cluster.await_leader())["configuration"]["members"]}


def identity(node):
    return group(node)["id"]


def kind(cluster, node):
    member = members(cluster).get(node.address)
    return member and member["kind"]


def committed_kind(queen, node):
    """The kind of `node` according to `queen`, or None during a change. A change shows before it is committed; until then, the
    leader refuses others, and a crash can undo it."""
    answer = group(queen)
    if answer["commit_index"] < answer["configuration"]["index"]:
        return None
    return next((m["kind"] for m in answer["configuration"]["members"] if m["address"] == node.address), None)


def await_kind(cluster, node, wanted):
    await_(lambda: committed_kind(cluster.await_leader(), node) == wanted, f"{node} is {wanted}")


def await_vote(queen):
    """Asks the queen itself, so most queens that the test has started may be gone."""
    await_(lambda: queen.is_up() and committed_kind(queen, queen) == "voter", f"{queen} has a vote")


def await_stored(cluster):
    """Waits until all followers have the whole log on disk. A queen applies a committed entry before it has stored it."""
    await_(lambda: has_settled(cluster.await_leader().health()), "all followers have stored the log")


def wipe(node):
    """Empties the data directory of a queen that does not run."""
    assert not node.is_running()
    directory = node.arguments[node.arguments.index("--data-dir") + 1]
    shutil.rmtree(directory)


def verb(cluster, *arguments, via=None):
    """`hive members …` with the cluster's token."""
    via = via or cluster.live_queens()[0]
    return hive("members", *arguments, "--connect", via.address, environment=cluster.environment)


def verb_ok(cluster, *arguments, via=None):
    result = verb(cluster, *arguments, via=via)
    assert result.returncode == 0, result
    return result.stdout.decode()


class Writer:
    """Writes the keys w0, w1, … until it is stopped, and remembers which writes were acknowledged."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.acknowledged = []
        self.error = None
        self._is_ending = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def _run(self):
        number = 0
        try:
            while not self._is_ending.is_set():
                key = f"w{number}"
                number += 1
                try:
                    answer = self.cluster.put(key, key.encode())
                except Unknown:
                    continue
                assert answer.status in (200, 201), answer
                self.acknowledged.append(key)
        except Exception as error:  # pylint: disable=broad-except
            self.error = error

    def await_more(self, count):
        """Waits until `count` more writes are acknowledged."""
        wanted = len(self.acknowledged) + count
        await_(lambda: self.error or len(self.acknowledged) >= wanted, f"{count} more writes are acknowledged")

    def stop(self):
        """Stops the client. Returns the keys of all acknowledged writes."""
        self._is_ending.set()
        self._thread.join()
        if self.error:
            raise self.error
        return self.acknowledged

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._is_ending.set()
        self._thread.join()


def keys_at(cluster, queen):
    """The keys of a Writer that this queen has in its own state."""
    return {entry["key"] for entry in cluster.entries("w", queen)}


def move(node, address=None):
    """Gives a node that does not run another address."""
    old, node.address = node.address, address or f"127.0.0.1:{free_port()}"
    node.arguments[node.arguments.index(old)] = node.address
