"""Benchmarks of plain load: writes and linearizable reads, side by side with etcd if it is installed, and with a probe."""

import base64
import json
import os
import shutil
import statistics
import subprocess

import cluster as harness

HERE = os.path.dirname(os.path.abspath(__file__))
CONNECTIONS = (1, 16, 64, 128, 200, 256, 1000)


def wrk(url, connections, kind, what, seconds, token=None, run="0"):
    command = ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "-s", os.path.join(HERE, "load.lua")]
    if token:
        command += ["-H", f"Authorization: Bearer {token}"]
    out = subprocess.run([*command, url, "--", kind, what, run], check=True, capture_output=True, text=True).stdout
    return json.loads(out.splitlines()[-1])


class Etcd:
    """Three etcd members with their defaults, and the URL of their leader."""

    def __init__(self, directory):
        names = ["e1", "e2", "e3"]
        ports = {name: (harness.free_port(), harness.free_port()) for name in names}
        group = ",".join(f"{name}=http://127.0.0.1:{peer}" for name, (_, peer) in ports.items())
        self.clients = {name: f"http://127.0.0.1:{client}" for name, (client, _) in ports.items()}
        self.processes = []
        for name, (client, peer) in ports.items():
            log = open(os.path.join(directory, name + ".log"), "wb")  # noqa: SIM115 (lives with the process)
            self.processes.append(
                subprocess.Popen(
                    ["etcd", "--name", name, "--data-dir", os.path.join(directory, name), "--initial-cluster", group]
                    + ["--listen-client-urls", f"http://127.0.0.1:{client}"]
                    + ["--advertise-client-urls", f"http://127.0.0.1:{client}"]
                    + ["--listen-peer-urls", f"http://127.0.0.1:{peer}"]
                    + ["--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}"],
                    stdout=log,
                    stderr=log,
                )
            )
        self.leader = harness.await_(self.find_leader, "etcd has a leader", 30)

    def find_leader(self):
        for url in self.clients.values():
            answer = harness.call(url.removeprefix("http://"), "POST", "/v3/maintenance/status", b"{}", token=None)
            status = answer.json() if answer.status == 200 else {}
            if status.get("leader") and status["leader"] == status["header"]["member_id"]:
                return url
        return None

    def check(self):
        key = base64.b64encode(b"k0000-000001").decode()
        answer = harness.call(self.leader.removeprefix("http://"), "POST", "/v3/kv/range", {"key": key}, token=None)
        assert answer.status == 200 and answer.json().get("count") == "1", answer

    def stop(self):
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            process.wait(20)


class Probe:
    """A program that replicates writes to two others without consensus: how fast that can be on this machine. It is run as
    PROGRAM f PORT FILE for each follower, and as PROGRAM l PORT FILE PORT PORT for the leader."""

    def __init__(self, program, directory):
        os.makedirs(directory)
        ports = [harness.free_port() for _ in range(3)]
        arguments = [["f", ports[0], "log0"], ["f", ports[1], "log1"], ["l", ports[2], "log2", *ports[:2]]]
        self.processes = []
        for each in arguments:
            self.processes.append(subprocess.Popen([os.path.abspath(program), *map(str, each)], cwd=directory,
                                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))  # fmt: skip
            if each[0] == "f":
                harness.await_(lambda port=each[1]: is_listening(port), "the probe's follower listens", 60)
        self.leader = f"http://127.0.0.1:{ports[2]}"
        harness.await_(lambda: is_listening(ports[2]), "the probe's leader listens", 60)

    def stop(self):
        for process in self.processes:
            process.kill()
            process.wait(20)


def is_listening(port):
    """Without connecting: the probe's followers accept one connection only."""
    with open("/proc/net/tcp", encoding="ascii") as file:
        return any(line.split()[1].endswith(f":{port:04X}") and line.split()[3] == "0A" for line in file.readlines()[1:])


def median(results, field):
    return statistics.median(result[field] for result in results)


def fill(url, kind, token):
    """What is read must be there. Each run of wrk begins with the first key, so one run must write them all."""
    for seconds in 1, 4, 16:
        if wrk(url, 16, kind, "writes", seconds, token)["per_second"] * seconds >= 3000:
            return
    raise SystemExit(f"{kind} is too slow to write its keys")


def measure(options, directory, what):
    """(system, connections) -> what wrk said in each round."""
    hive = harness.Cluster(os.path.join(directory, f"hive-{what}"), queens=3)
    os.makedirs(os.path.join(directory, f"etcd-{what}"))
    etcd = Etcd(os.path.join(directory, f"etcd-{what}")) if shutil.which("etcd") else None
    probe = Probe(options.probe, os.path.join(directory, "probe")) if options.probe and what == "writes" else None
    results = {}
    try:
        fill("http://" + hive.await_leader().address, "hive", hive.token)
        if etcd:
            fill(etcd.leader, "etcd", None)
        for _ in range(options.rounds):
            for connections in options.connections or CONNECTIONS:
                systems = [("hive", "http://" + hive.await_leader().address, hive.token)]
                if etcd:
                    systems.append(("etcd", etcd.leader, None))
                if probe:
                    systems.append(("probe", probe.leader, None))
                for name, url, token in systems:
                    kind = "etcd" if name == "etcd" else "hive"
                    result = wrk(url, connections, kind, what, options.seconds, token)
                    results.setdefault((connections, name), []).append(result)
        assert hive.get("k0000-000001") == b"v" * 64
        if etcd:
            etcd.check()
    finally:
        hive.stop()
        for other in (etcd, probe):
            if other:
                other.stop()
    return results


def print_table(options, what, title, results):
    print(f"{what}: {title}, 3 nodes, medians of {options.rounds} rounds of {options.seconds} s")
    print(f"{'connections':>11}  {'':6}{what + '/s':>9}{'p50 ms':>9}{'p99 ms':>9}{'errors':>8}   hive is")
    for (connections, name), rows in results.items():
        line = f"{connections:>11}  {name:6}{median(rows, 'per_second'):>9.0f}{median(rows, 'p50_ms'):>9.2f}"
        line += f"{median(rows, 'p99_ms'):>9.2f}{sum(row['errors'] for row in rows):>8}"
        if name != "hive":
            pairs = zip(results[(connections, "hive")], rows)
            line += f"   {statistics.median(h['per_second'] / other['per_second'] for h, other in pairs):.2f} times as fast"
        print(line)
    if not shutil.which("etcd"):
        print("(etcd is not installed: nothing to compare with; on Debian: apt-get install etcd-server)")


def writes(options, directory):
    print_table(options, "writes", "64-byte values", measure(options, directory, "writes"))


def reads(options, directory):
    print_table(options, "reads", "linearizable, of 64-byte values", measure(options, directory, "reads"))
