"""What hivetop shows while a former leader is cut off."""

import contextlib

from cluster import Cluster


def test_the_logs_are_shown_where_they_diverge(start_cluster, open_terminal):
    cluster = start_cluster(queen_options=["--enable-faults", *Cluster.calm_timers()])
    old, others = cluster.await_leader(), cluster.followers()
    cluster.fill(("both", b"1") for _ in range(40))
    old.call("PUT", "/faults", {"rules": [{"to": other.address, "cut": True} for other in others], "slow": 50})
    for other in others:
        other.call("PUT", "/faults", {"rules": [{"to": old.address, "cut": True}]})
    with contextlib.suppress(TimeoutError):
        old.call("PUT", "/kv/alone", b"1", timeout=1)
    new = cluster.await_leader(other_than=old)
    cluster.fill(("later", b"1") for _ in range(100))

    terminal = open_terminal(cluster.environment, columns=120)
    terminal.start("--connect", new.address)
    terminal.await_text("LEADER")
    terminal.press("r")
    terminal.await_text(r"(?s)where the logs diverge(?=.*both=1 +alone=1)(?=.*both=1[^\n]*later=1)")
    for queen in cluster.queens:
        queen.call("PUT", "/faults", {"rules": [], "slow": 1})
    terminal.await_text("!was t")
    assert new.call("GET", "/log?after=x").status == 400
