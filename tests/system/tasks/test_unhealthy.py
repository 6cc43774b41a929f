"""An instance whose check fails or hangs gets no connections, long before it is restarted."""

import json
import os
import signal
import socket
import sys

from cluster import PATIENCE_S, await_, free_port
from programs import alive, instances_of, run, start_drone, verb

# Sends its pid to every client. SIGUSR1 makes its check hang, or answer again.
SERVER = """import contextlib, os, signal, socket
signal.signal(signal.SIGUSR1, lambda *_: os.remove("hung") if os.path.exists("hung") else open("hung", "w").close())
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
open("ready", "w").close()
while True:
    with server.accept()[0] as client, contextlib.suppress(ConnectionError):  # a drone resets its probes
        client.sendall(b"%d" % os.getpid())
"""
CHECK = "while test -e hung; do sleep 0.1; done; test -e ready"


def test_a_hung_instance_is_taken_out_unless_none_is_better(start_cluster):
    cluster, port = start_cluster(queens=1), free_port()
    start_drone(cluster)
    service, _ = run(cluster, "--name=web", "--replicas=2", f"--publish=http={port}", "--env=PORT=$PORT_http", "--check", CHECK,
                     "--check-timeout=1h", "--check-interval=200ms", "--", sys.executable, "-S", "-c", SERVER)

    def reached():
        pids = set()
        for _ in range(6):
            with socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S) as client:
                pids.add(int(client.recv(20)))
        return pids

    def await_state(pids, running):
        def holds():
            [listed] = cluster.request("GET", "/services").json()["services"]
            counts = (cluster.task(service)["running"], listed["running"], len(listed["endpoints"]["http"]))
            return counts == (running, running, len(pids)) and reached() == pids
        await_(holds, f"{pids} get connections")

    await_(lambda: len(instances_of(cluster, service)) == 2, "both are ready")
    first, second = await_(lambda: len(pids := reached()) == 2 and pids, "both get connections")
    os.kill(first, signal.SIGUSR1)
    await_state({second}, 1)
    assert b"unhealthy" in verb(cluster, "tasks", "web").stdout
    cluster.queens[0].kill()
    cluster.queens[0].start()
    await_(lambda: "fails its health check" in cluster.task(service).get("progress", ""), "a new leader knows it, too")
    await_state({second}, 1)
    os.kill(second, signal.SIGUSR1)
    await_state({first, second}, 0)
    os.kill(first, signal.SIGUSR1)
    await_state({first}, 1)


def test_a_program_is_stopped_after_its_retries(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    start_drone(cluster)
    slow, mark = run(cluster, "--cwd", tmp_path, "--check", "echo >> slow", "--check-interval=1h", "sleep", "600")
    cluster.await_task(slow, "running")
    check = "echo >> runs; test $(wc -l < runs) = 1"
    task, _ = run(cluster, "--cwd", tmp_path, "--check", check, "--check-retries=25", "--check-interval=50ms", "sleep", "600")
    assert "health check failed" in cluster.await_task(task, "failed")["detail"]
    assert ((tmp_path / "runs").read_text(), (tmp_path / "slow").read_text()) == ("\n" * 26, "\n")
    assert alive(mark) and not json.loads(verb(cluster, "tasks", slow, "--json").stdout)["unhealthy"]
