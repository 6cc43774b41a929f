"""Benchmark of a published port, beside HAProxy in TCP mode with one thread. Both forward to the same web server, which
is another HAProxy with a fixed answer."""

import pathlib
import re
import shutil
import statistics
import subprocess

import cluster as harness

CONNECTIONS = (1, 64, 256)
KINDS = {"keep-alive": [], "one request": ["-H", "Connection: close"]}
SETTINGS = """global
    nbthread 1
    maxconn 4000
defaults
    timeout connect 5s
    timeout client 1m
    timeout server 1m
"""
SERVER = """frontend web
    mode http
    bind "127.0.0.1:${PORT_http}"
    http-request return status 200 content-type text/plain string hello
"""
PROXY = """listen relay
    mode tcp
    bind 127.0.0.1:{port}
    server web 127.0.0.1:{target}
"""


def requests_per_second(port, arguments):
    out = subprocess.run(["wrk", "-t1", *arguments, f"http://127.0.0.1:{port}/"], check=True, capture_output=True, text=True).stdout
    assert "Socket errors" not in out and "Non-2xx" not in out, out
    return float(re.search(r"Requests/sec:\s*(\S+)", out)[1])


def compare(options, ports):
    for port in ports:
        harness.await_(lambda port=port: harness.call(f"127.0.0.1:{port}", "GET", "/", token=None).body == b"hello", "it answers")
    print(f"\nrelay: requests per second, median of {options.rounds} rounds of {options.seconds} s")
    print(f"{'connections':>18} {'direct':>9} {'HAProxy':>9} {'Hive':>9} {'Hive/HAProxy':>13}")
    for kind, headers in KINDS.items():
        for connections in options.connections or CONNECTIONS:
            arguments = [f"-c{connections}", f"-d{options.seconds}s", *headers]
            rounds = [[requests_per_second(port, arguments) for port in ports] for _ in range(options.rounds)]
            direct, theirs, ours = map(statistics.median, zip(*rounds))
            print(f"{kind:<12}{connections:>6} {direct:9.0f} {theirs:9.0f} {ours:9.0f} {ours / theirs:13.0%}", flush=True)


def relay(options, directory):
    haproxy = shutil.which("haproxy") or shutil.which("/usr/sbin/haproxy")
    if not haproxy:
        print("\nrelay: skipped, as haproxy is missing; on Debian: apt-get install haproxy")
        return
    folder, ours, theirs = pathlib.Path(directory, "relay"), harness.free_port(), harness.free_port()
    with harness.Cluster(folder, queens=1) as hive:
        hive.add_drone("--allow", "exec", "--data-dir", folder / "drone")
        hive.await_drones()
        (folder / "server.cfg").write_text(SETTINGS + SERVER)
        server = {"argv": [haproxy, "-f", f"{folder}/server.cfg"], "ports": ["http"], "publish": {"http": ours}, "check_tcp": True}
        task = hive.request("POST", "/submit_task", {"exec": server}).json()["id"]
        direct = hive.await_task(task, "running")["ports"]["http"]
        (folder / "proxy.cfg").write_text(SETTINGS + PROXY.format(port=theirs, target=direct))
        with subprocess.Popen([haproxy, "-f", folder / "proxy.cfg"]) as proxy:
            try:
                compare(options, (direct, theirs, ours))
            finally:
                proxy.terminate()
