"""Benchmarks of plain load: writes and linearizable reads, side by side with etcd and nginx if installed."""

import contextlib
import json
import os
import shutil
import statistics
import subprocess
import tempfile

import cluster as harness
from certificates import Authority
from contenders import Etcd, Hive, Nginx

HERE = os.path.dirname(os.path.abspath(__file__))
IN_FLIGHT = (1, 64, 256)
# name: (number of keys, whether clients and nodes use TLS)
SETTINGS = {"one-key": (1, False), "many-keys": (1000, False), "tls": (1, True)}


def wrk(url, connections, what, seconds, token=None, run="0"):
    command = ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "-s", os.path.join(HERE, "load.lua")]
    if token:
        command += ["-H", f"Authorization: Bearer {token}"]
    out = subprocess.run([*command, url, "--", what, run], check=True, capture_output=True, text=True).stdout
    return json.loads(out.splitlines()[-1])


def median(results, field):
    return statistics.median(result[field] for result in results)


def start_systems(options, directory, what, keys, with_tls):
    def folder():
        return tempfile.mkdtemp(dir=directory)

    authority = Authority(folder()) if with_tls else None
    yield Hive("HTTP/1.1", harness.HIVE, folder(), keys, authority)
    yield Hive("HTTP/2", harness.HIVE, folder(), keys, authority, is_http2=True)
    if options.baseline:
        yield Hive("baseline", options.baseline, folder(), keys, authority)
    if shutil.which(options.etcd):
        yield Etcd(options.etcd, folder(), keys, authority)
    if what == "reads" and shutil.which(options.nginx):
        yield Nginx(options.nginx, folder(), authority)


def measure(options, directory, what, keys, with_tls):
    """(requests in flight, system) -> the figures of each round."""
    results, systems = {}, []
    with contextlib.ExitStack() as stack:
        for system in start_systems(options, directory, what, keys, with_tls):
            stack.callback(system.stop)
            systems.append(system)
        for _ in range(options.rounds):
            for in_flight in options.connections or IN_FLIGHT:
                for system in systems:
                    results.setdefault((in_flight, system.name), []).append(system.measure(what, keys, in_flight, options.seconds))
    return results


def compare(options, directory, what, title):
    if not shutil.which("h2load"):
        raise SystemExit("bench: h2load is missing; on Debian: apt-get install nghttp2-client")
    print(f"{what}: {title}, 3 nodes, medians of {options.rounds} rounds of {options.seconds} s")
    print(f"{'in flight':>19}  {'':12}{what + '/s':>9}{'p50 ms':>9}{'p99 ms':>9}{'errors':>8}   Hive is, over HTTP/1.1 and HTTP/2")
    for setting in options.settings or SETTINGS:
        results = measure(options, directory, what, *SETTINGS[setting])
        for (in_flight, name), rows in results.items():
            line = f"{setting:10}{in_flight:>9}  {name:12}{median(rows, 'per_second'):>9.0f}{median(rows, 'p50_ms'):>9.2f}"
            line += f"{median(rows, 'p99_ms'):>9.2f}{sum(row['errors'] for row in rows):>8}"
            ratios = [statistics.median(own["per_second"] / other["per_second"] for own, other in zip(results[in_flight, each], rows))
                      for each in ("HTTP/1.1", "HTTP/2")]
            line += f"   {ratios[0]:.2f} and {ratios[1]:.2f} times as fast"
            print(line, flush=True)
    if not shutil.which(options.etcd):
        print(f"({options.etcd} is not installed: nothing to compare with; on Debian: apt-get install etcd-server)")


def writes(options, directory):
    compare(options, directory, "writes", "64-byte values")


def reads(options, directory):
    compare(options, directory, "reads", "linearizable, of 64-byte values")
    if not shutil.which(options.nginx):
        print(f"({options.nginx} is not installed, so its rows are missing; on Debian: apt-get install nginx)")
