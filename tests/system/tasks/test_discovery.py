"""GET /services, hive services, and the metrics of services."""

import json

import pytest
from cluster import await_
from programs import instances_of, run, start_drone, verb


def test_only_ready_instances_are_listed_in_every_format(start_cluster):
    cluster = start_cluster(queens=1)
    start_drone(cluster, "--capacity", "8")

    def get(path):
        return cluster.request("GET", path).json()

    assert [get(f"/services{form}") for form in ("", "/traefik", "/prometheus")] == [{"services": []}, {}, []]
    web, _ = run(cluster, "-n", "web", "--replicas", "2", "--port", "http,admin", "--", "sleep", "600")
    sick, _ = run(cluster, "-n", "sick", "--replicas", "1", "--port", "http", "--check", "false", "--", "sleep", "600")
    plain, _ = run(cluster, "--replicas", "1", "--", "sleep", "600")
    await_(lambda: sum(task["started"] for task in get("/tasks")["tasks"]) == 4, "all have started")
    await_(lambda: [service["running"] for service in get("/services")["services"]] == [2, 0, 1], "they are ready")
    addresses = {task["id"]: f"127.0.0.1:{task['ports']['http']}" for task in instances_of(cluster, web)}

    rows = [line.split() for line in verb(cluster, "services", "--port", "http").stdout.decode().splitlines()]
    assert rows[1:] == [["web", "2/2", "http", "-", *addresses.values()], ["sick", "0/1", "http", "-", "-"],
                        [plain, "1/1", "-", "-", "-"]]
    balancers = get("/services/traefik")["http"]["services"]
    assert sorted(balancers) == ["sick-http", "web-admin", "web-http"]
    assert balancers["web-http"] == {"loadBalancer": {"servers": [{"url": f"http://{at}"} for at in addresses.values()]}}
    assert json.loads(verb(cluster, "services", "web", "--port", "http", "--format", "prometheus").stdout) == [
        {"targets": [at], "labels": {"service": "web", "__meta_hive_port": "http", "__meta_hive_task": task}}
        for task, at in addresses.items()]
    metrics = cluster.request("GET", "/metrics").body.decode()
    for name, task, wanted, ready in (("web", web, 2, 2), ("sick", sick, 1, 0)):
        assert f'hive_service_wanted_instances{{service="{name}",task="{task}"}} {wanted}\n' in metrics
        assert f'hive_service_ready_instances{{service="{name}",task="{task}"}} {ready}\n' in metrics

    verb(cluster, "stop", "web")
    assert get("/services/prometheus") == [] and verb(cluster, "services", "web").returncode == 5


@pytest.mark.parametrize("port", [8000, "8000", "127.0.0.1:8000"])
def test_published_ports_are_shown_in_one_form(start_cluster, port):
    cluster = start_cluster(queens=1)  # without a drone, nothing listens
    program = {"argv": ["serve"], "ports": ["http"], "publish": {"http": port}}
    assert cluster.request("POST", "/submit_task", {"name": "web", "replicas": 1, "exec": program}).json()["id"]
    assert cluster.request("GET", "/services").json()["services"][0]["publish"] == {"http": "127.0.0.1:8000"}
    assert verb(cluster, "services").stdout.split()[5:] == [b"web", b"0/1", b"http", b"127.0.0.1:8000", b"-"]
