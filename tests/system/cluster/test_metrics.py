"""GET /metrics, and the alerts that use it."""

import json
import os
import re
import subprocess

import pytest
from cluster import ROOT, await_

DASHBOARD = os.path.join(ROOT, "share", "prometheus", "hive.dashboard.json")
RULES = os.path.join(ROOT, "share", "prometheus", "hive.rules.yml")
LINE = re.compile(r'([a-z_]+)(?:\{([a-z]+="[^"]*")\})? ([0-9.e+-]+)')


def metrics(node):
    """The values by name, and by name{label}. Checks the format."""
    text = node.call("GET", "/metrics").body.decode()
    values, described = {}, set()
    for line in text.splitlines():
        if line.startswith("# "):
            described.add(line.split()[2])
            continue
        name, label, value = LINE.fullmatch(line).groups()
        assert name in described or re.sub("_(bucket|sum|count)$", "", name) in described, line
        assert (name, label) not in values, line
        values[name, label] = float(value)
    return values


def test_metrics_follow_the_cluster(start_cluster):
    cluster = start_cluster(queens=3, drones=1)
    leader = cluster.await_leader()
    before = metrics(leader)
    for i in range(10):
        cluster.put(f"k{i}", "v")
    after = metrics(leader)
    assert after["hive_keys", None] == before["hive_keys", None] + 10
    assert after["hive_raft_commit_index", None] >= before["hive_raft_commit_index", None] + 10
    assert after["hive_disk_sync_seconds_count", None] > before["hive_disk_sync_seconds_count", None]
    assert after["hive_disk_sync_seconds_bucket", 'le="+Inf"'] == after["hive_disk_sync_seconds_count", None]
    assert sorted(metrics(queen)["hive_raft_is_leader", None] for queen in cluster.queens) == [0, 0, 1]
    assert after["hive_raft_is_voter", None] == 1
    assert metrics(cluster.drones[0])["hive_drone_is_ready", None] in (0, 1)
    leader.kill()
    cluster.await_leader(other_than=leader)
    await_(lambda: all(metrics(queen)["hive_raft_leader_changes_total", None] >= 2 for queen in cluster.live_queens()),
           "the change is counted")  # fmt: skip


def dashboard_queries():
    with open(DASHBOARD, encoding="utf-8") as file:
        panels = json.load(file)["panels"]
    return [target["expr"] for panel in panels for target in panel.get("targets", [])]


def test_alerts_and_the_dashboard_use_metrics_that_exist(start_cluster):
    cluster = start_cluster(queens=1)
    names = {name for name, _ in metrics(cluster.await_leader())} | {"hive_raft_peer_lag_entries", "hive_warning"}
    names.add("hive_schedule_failed_runs")  # see test_true_reports.py
    with open(RULES, encoding="utf-8") as file:
        text = re.sub("summary: .*", "", file.read()) + "".join(dashboard_queries())
    assert set(re.findall(r"hive_[a-z_]+", text)) <= names


# What a healthy cluster of three reports for half an hour, and what makes each alert fire. The numbers are
# those of promtool: 3x120 is 3 and 120 times 3 again, four times a minute.
HEALTHY = {
    'up{job="hive",instance="a"}': "1x120",
    'hive_raft_has_leader{job="hive",instance="a"}': "1x120",
    'hive_raft_voters{job="hive",instance="a"}': "3x120",
    'hive_raft_leader_changes_total{job="hive",instance="a"}': "1x60 2x60",
    'hive_raft_peer_lag_entries{job="hive",instance="a",peer="b"}': "0x60 20000x8 0x52",
    'hive_queen_is_ready{job="hive",instance="a"}': "1x120",
    'hive_queen_is_ready{job="hive",instance="b"}': "1x120",
    'hive_queen_is_ready{job="hive",instance="c"}': "1x60 0x4 1x56",
    'hive_queen_is_ready{job="hive",instance="learner"}': "1x120",
    'hive_raft_is_voter{job="hive",instance="learner"}': "0x120",
    **{f'hive_raft_is_voter{{job="hive",instance="{name}"}}': "1x120" for name in "abc"},
    'hive_disk_sync_seconds_bucket{job="hive",instance="a",le="0.01"}': "0+100x120",
    'hive_disk_sync_seconds_bucket{job="hive",instance="a",le="0.5"}': "0+100x120",
    'hive_disk_sync_seconds_bucket{job="hive",instance="a",le="+Inf"}': "0+100x120",
    'hive_keys_bytes{job="hive",instance="a"}': "500x120",
    'hive_keys_limit_bytes{job="hive",instance="a"}': "1000x120",
    'hive_tasks_waiting_seconds{job="hive",instance="a"}': "5x120",
    'hive_schedule_failed_runs{job="hive",instance="a",schedule="backup"}': "0x120",
}
TROUBLE = {
    "HiveNoLeader": {'hive_raft_has_leader{job="hive",instance="a"}': "1x60 0x60"},
    "HiveNoMajorityToSpare": {'hive_queen_is_ready{job="hive",instance="c"}': "1x60 _x60"},
    "HiveNodeDown": {'up{job="hive",instance="a"}': "1x60 0x60"},
    "HiveQueenNotReady": {'hive_queen_is_ready{job="hive",instance="c"}': "0x120"},
    "HiveManyElections": {'hive_raft_leader_changes_total{job="hive",instance="a"}': "1+1x120"},
    "HiveQueenBehind": {'hive_raft_peer_lag_entries{job="hive",instance="a",peer="b"}': "20000x120"},
    "HiveSlowDisk": {'hive_disk_sync_seconds_bucket{job="hive",instance="a",le="0.01"}': "0x120"},
    "HiveStoreAlmostFull": {'hive_keys_bytes{job="hive",instance="a"}': "900x120"},
    "HiveTasksWaiting": {'hive_tasks_waiting_seconds{job="hive",instance="a"}': "0+15x120"},
    "HiveScheduleFailing": {'hive_schedule_failed_runs{job="hive",instance="a",schedule="backup"}': "0x60 1x60"},
    "HiveWarning": {'hive_warning{job="hive",instance="a",type="low-space"}': "1x120"},
}


def firing(alert, series, count, times=("29m",)):
    """A test for promtool: the number of these alerts that fire at each time."""
    query = f'count(ALERTS{{alertname=~"{alert}",alertstate="firing"}})'
    return {
        "interval": "15s",
        "input_series": [{"series": name, "values": values} for name, values in {**HEALTHY, **series}.items()],
        "promql_expr_test": [
            {"expr": query, "eval_time": time, "exp_samples": [{"labels": "{}", "value": count}] if count else []}
            for time in times
        ],
    }


@pytest.mark.needs("promtool")
def test_each_alert_fires_for_its_trouble_and_none_without(tmp_path):
    subprocess.run(["promtool", "check", "rules", RULES], check=True)
    with open(RULES, encoding="utf-8") as file:
        assert set(re.findall("alert: (.*)", file.read())) == set(TROUBLE)
    tests = [firing(alert, series, 1) for alert, series in TROUBLE.items()]
    tests += [firing(".*", {}, 0, ("5m", "16m", "17m", "29m"))]  # while a queen restarts and catches up, too
    tests += [firing("HiveNoLeader", {'hive_raft_has_leader{job="hive",instance="a"}': "1x60 _x60"}, 1)]  # all are down
    path = tmp_path / "tests.yml"
    path.write_text(json.dumps({"rule_files": [os.path.abspath(RULES)], "evaluation_interval": "15s", "tests": tests}))
    result = subprocess.run(["promtool", "test", "rules", path], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.needs("promtool")
def test_promtool_accepts_metrics_and_queries(start_cluster, tmp_path):
    text = start_cluster(queens=1).await_leader().call("GET", "/metrics").body
    subprocess.run(["promtool", "check", "metrics"], input=text, check=True)
    rules = [{"record": f"query_{number}", "expr": query} for number, query in enumerate(dashboard_queries())]
    (tmp_path / "rules.yml").write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
    subprocess.run(["promtool", "check", "rules", tmp_path / "rules.yml"], check=True)


def test_the_page_says_what_to_do_about_each_alert():
    with open(os.path.join(ROOT, "docs", "alerts.md"), encoding="utf-8") as file:
        assert set(re.findall("^## (Hive.*)", file.read(), re.MULTILINE)) == set(TROUBLE)


def test_the_dashboard_has_rates_with_the_default_scrape_interval():
    """That is one minute, and a rate needs several samples."""
    windows = [window for query in dashboard_queries() for window in re.findall(r"\[(\d+)([smh])\]", query)]
    assert windows and min(int(number) * {"s": 1, "m": 60, "h": 3600}[unit] for number, unit in windows) >= 4 * 60
