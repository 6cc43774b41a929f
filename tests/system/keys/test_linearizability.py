"""The operations of clients are linearizable while queens are killed, paused and restarted. HIVE_TURMOIL_SECONDS=60 makes
the test longer; `tests/bench/linearizability` repeats it."""

import os

import pytest
from cluster import SLOWNESS
from history import Operation, check
from turmoil import Turmoil

SECONDS = float(os.environ.get("HIVE_TURMOIL_SECONDS", 5 * SLOWNESS))


@pytest.mark.elections
def test_the_history_of_clients_under_faults_is_linearizable(start_cluster, tmp_path):
    cluster = start_cluster(queens=5)
    turmoil = Turmoil(cluster, keys=6)
    turmoil.run(SECONDS, more_than=100)
    print(turmoil.summary())
    problem = check(turmoil.history, tmp_path / "history")
    assert problem is None, f"{problem}\n{turmoil.summary()}"
    turmoil.check_copies()
    assert turmoil.counts["put"] > 100 and turmoil.counts["get"] > 100, "too little happened to mean anything"


def test_one_wrong_answer_is_found(tmp_path):
    history = []
    # One after the other: the kind, the value, the condition, the answer (None: it was lost), and
    # a wrong one.
    for kind, value, condition, right, wrong in [
        ("get", None, None, {"status": "missing"}, {"status": "ok", "index": 5, "value": "a"}),
        ("put", "a", "absent", {"status": "ok", "index": 5, "created": True}, {"status": "conflict"}),
        ("get", None, None, {"status": "ok", "index": 5, "value": "a"}, {"status": "ok", "index": 5, "value": "nobody's"}),
        ("put", "b", 5, {"status": "ok", "index": 7}, {"status": "ok", "index": 7, "created": True}),
        ("put", "c", 5, {"status": "conflict", "index": 7}, {"status": "ok", "index": 8}),
        ("get", None, None, {"status": "ok", "index": 7, "value": "b"}, {"status": "ok", "index": 5, "value": "a"}),
        ("put", "d", None, None, None),
        ("get", None, None, {"status": "ok", "index": 9, "value": "d"}, {"status": "missing"}),
        ("delete", None, "exists", {"status": "ok", "index": 12}, {"status": "missing"}),
        ("delete", None, None, {"status": "missing"}, {"status": "ok", "index": 13}),
    ]:
        start = len(history)
        operation = Operation("k", kind, start, value=value, condition=condition)
        if right:
            operation = operation._replace(end=start + 0.5, result=wrong)
            assert check([*history, operation], tmp_path / "wrong"), operation
        history.append(operation._replace(result=right))
    assert check(history, tmp_path / "right") is None
    later = history[0]._replace(start=20, end=21)
    assert check([*history, later._replace(key="other")], tmp_path / "keys") is None
    assert check([*history, history[1]._replace(key="other", value="z"), later._replace(key="other")], tmp_path / "keys")
