"""A follower does not keep its clients waiting for a leader that has been replaced."""

import contextlib
import socket

import pytest

from cluster import TOKEN, Cluster, await_, connect


def drop_new_connections(paused):
    """Fills its listen queue. The kernel then drops a SYN, as it can while it closes the port of a dead process."""
    host, port = paused.address.split(":")
    with contextlib.suppress(TimeoutError):
        while True:
            socket.create_connection((host, int(port)), timeout=0.5).close()


def set_faults(queens, rules=(), slow=1):
    for queen in queens:
        assert queen.call("PUT", "/faults", {"rules": list(rules), "slow": slow}).status == 200


@pytest.mark.parametrize(("can_connect", "status"), [(False, 503), (True, 504)])
def test_a_forwarded_write_ends_with_the_election(start_cluster, can_connect, status):
    options = ["--enable-faults", "--request-timeout=10m", *Cluster.calm_timers()]
    cluster = start_cluster(queens=5, queen_options=options)
    leader, (follower, *others) = cluster.await_leader(), cluster.followers()
    cluster.put("a", b"old", via=leader)
    await_(lambda: all(queen.health()["standing"] == "voter" for queen in cluster.queens), "all can vote")
    # The follower notices neither the pause nor the election until these faults end.
    set_faults([follower], slow=50)
    set_faults(others, [{"to": follower.address, "cut": True}])
    leader.pause()
    if not can_connect:
        drop_new_connections(leader)
    with contextlib.closing(connect(follower.address, None)) as client:
        client.request("PUT", "/kv/a", b"new", {"Authorization": f"Bearer {TOKEN}"})
        for _ in range(3):  # after three more requests, it has read and forwarded the write
            follower.health()
        set_faults([follower, *others])
        answer = client.getresponse()
        assert answer.status == status and b"another queen leads now" in answer.read()
    leader.kill()
    assert cluster.get("a") == b"old"
