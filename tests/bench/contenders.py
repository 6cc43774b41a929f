"""The systems that are compared, three nodes each, and how h2load drives them.

measure() returns the figures of one measurement, after it has checked that the requests had their effect."""

import base64
import contextlib
import itertools
import os
import re
import struct
import subprocess
import threading

import cluster as harness

VALUE = b"v" * 64


def key(number):
    return f"k{number:011}"


def write_file(directory, name, content):
    path = os.path.join(directory, name)
    with open(path, "wb") as file:
        file.write(content)
    return path


def h2load(directory, what, seconds, arguments):
    log = write_file(directory, "requests", b"")
    command = ["h2load", "--warm-up-time", "500ms", "--duration", str(seconds), "--log-file", log, *arguments]
    out = subprocess.run(command, check=True, capture_output=True, text=True, timeout=seconds + 60).stdout
    with open(log, encoding="ascii") as file:
        requests = [line.split() for line in file]
    times_ms = sorted(int(time_us) / 1000 for _, status, time_us in requests if status.startswith("2"))
    count = len(times_ms)
    errors = sum(status[0] not in "02" for _, status, _ in requests)  # 0: the status came during the warm-up
    assert count, out
    if what == "reads":  # gRPC reports errors with status 200, but without data
        assert int(re.search(r"\((\d+)\) data", out)[1]) >= 0.99 * count * len(VALUE), out
    return {"count": count, "per_second": count / seconds, "errors": errors,
            "p50_ms": times_ms[count // 2], "p99_ms": times_ms[count * 99 // 100]}


def http_load(directory, url, what, keys, in_flight, seconds, is_http2=False):
    urls = write_file(directory, "urls", "".join(f"{url}/kv/{key(i)}\n" for i in range(keys)).encode())
    shape = ["--npn-list=h2", "-c1", f"-m{in_flight}"] if is_http2 else ["--h1", f"-c{in_flight}"]
    arguments = [*shape, "-i", urls, "-H", f"Authorization: Bearer {harness.TOKEN}"]
    if what == "writes":
        arguments += ["-H", ":method: PUT", "-d", write_file(directory, "value", VALUE)]
    return h2load(directory, what, seconds, arguments)


class Hive:
    def __init__(self, name, program, directory, keys, authority, options=(), is_http2=False):
        self.is_http2 = is_http2
        self.name, self.directory, self.scheme = name, directory, "https" if authority else "http"
        tls, path = (authority.options(), authority.path) if authority else ([], None)
        self.cluster = harness.Cluster(directory, queens=3, program=program, queen_options=[*tls, *options], authority=path)
        self.cluster.fill((key(i), VALUE) for i in range(keys))

    def measure(self, what, keys, in_flight, seconds):
        leader = self.cluster.await_leader()
        before = leader.health()["log"]["applied"]
        result = http_load(self.directory, f"{self.scheme}://{leader.address}", what, keys, in_flight, seconds, self.is_http2)
        assert what == "reads" or leader.health()["log"]["applied"] - before >= result["count"]
        return result

    def stop(self):
        self.cluster.stop()


def grpc_frame(*fields):
    """A message whose fields 1, 2 … are these bytes, each shorter than 128."""
    message = b"".join(bytes([number << 3 | 2, len(field)]) + field for number, field in enumerate(fields, 1))
    return struct.pack(">BI", 0, len(message)) + message


@contextlib.contextmanager
def changing(path, frames):
    """h2load has one file for all bodies, and reads it for each request. This puts the next frame there every 2 ms."""
    is_over = threading.Event()

    def change():
        with open(path, "r+b", buffering=0) as file:
            for frame in itertools.cycle(frames):
                os.pwrite(file.fileno(), frame, 0)
                if is_over.wait(0.002 if len(frames) > 1 else None):
                    return

    thread = threading.Thread(target=change)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


class Etcd:
    """etcd with its defaults, over gRPC."""

    def __init__(self, program, directory, keys, authority, options=()):
        version = subprocess.run([program, "--version"], check=True, capture_output=True, text=True).stdout.split()[2]
        self.name, self.directory = f"etcd {version}", directory
        self.scheme, self.authority = ("https", authority.path) if authority else ("http", None)
        self.clients = [f"127.0.0.1:{harness.free_port()}" for _ in range(3)]
        peers = {f"e{i}": f"{self.scheme}://127.0.0.1:{harness.free_port()}" for i in range(3)}
        common = ["--initial-cluster", ",".join(f"{name}={url}" for name, url in peers.items()), *options]
        if authority:
            _, certificate, _, secret, _, _ = authority.options("etcd")
            common += ["--cert-file", certificate, "--key-file", secret, "--peer-cert-file", certificate,
                       "--peer-key-file", secret, "--peer-trusted-ca-file", authority.path]
        self.commands, self.processes = {}, {}
        for address, (name, peer) in zip(self.clients, peers.items()):
            client = f"{self.scheme}://{address}"
            command = [program, "--name", name, "--data-dir", os.path.join(directory, name), *common,
                       "--listen-client-urls", client, "--advertise-client-urls", client,
                       "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer]
            self.commands[address] = command
            self.start(address)
        leader = harness.await_(self.find_leader, "etcd has a leader")
        puts = [{"requestPut": {"key": self.encode(key(i).encode()), "value": self.encode(VALUE)}} for i in range(keys)]
        for first in range(0, keys, 100):
            assert self.call(leader, "kv/txn", {"success": puts[first:first + 100]})["succeeded"]

    def start(self, address):
        with open(os.path.join(self.directory, f"{address}.log"), "ab") as log:
            self.processes[address] = subprocess.Popen(self.commands[address], stdout=log, stderr=log)

    @staticmethod
    def encode(data):
        return base64.b64encode(data).decode()

    def call(self, address, name, body):
        return harness.call(address, "POST", f"/v3/{name}", body, token=None, authority=self.authority).json()

    def is_leader(self, address):
        status = self.call(address, "maintenance/status", {})
        return "leader" in status and status["leader"] == status["header"]["member_id"]

    def find_leader(self):
        return next(filter(self.is_leader, self.clients), None)

    def measure_once(self, what, keys, seconds, connections, streams):
        leader = harness.await_(self.find_leader, "etcd has a leader")
        before = int(self.call(leader, "maintenance/status", {})["header"]["revision"])
        method, rest = ("Put", [VALUE]) if what == "writes" else ("Range", [])
        frames = [grpc_frame(key(i).encode(), *rest) for i in range(keys)]
        body = write_file(self.directory, "frame", frames[0])
        with changing(body, frames):
            result = h2load(self.directory, what, seconds, [
                f"-c{connections}", f"-m{streams}", "-d", body, "-H", "content-type: application/grpc", "-H", "te: trailers",
                f"{self.scheme}://{leader}/etcdserverpb.KV/{method}"])
        if what == "writes":
            changed = self.call(leader, "kv/range", {"key": self.encode(b"k"), "range_end": self.encode(b"l"),
                                                     "min_mod_revision": before + 1, "keys_only": True})
            revision = int(changed["header"]["revision"])
            assert revision - before >= result["count"] and len(changed["kvs"]) > keys // 10
            self.call(leader, "kv/compaction", {"revision": revision, "physical": True})  # or later rounds would be slower
        return result

    def measure(self, what, keys, in_flight, seconds):
        """The better of one multiplexed connection and many."""
        results = [self.measure_once(what, keys, seconds, *shape) for shape in {(1, in_flight), (in_flight, 1)}]
        return max(results, key=lambda result: result["per_second"])

    def stop(self):
        for process in self.processes.values():
            process.kill()
            process.wait(20)


class Nginx:
    """One worker that sends a fixed answer: the practical limit of HTTP/1.1 on this machine."""

    name = "nginx"

    def __init__(self, program, directory, authority):
        port, tls = harness.free_port(), ""
        self.directory, self.url = directory, f"{'https' if authority else 'http'}://127.0.0.1:{port}"
        if authority:
            _, certificate, _, secret, _, _ = authority.options("nginx")
            tls = f"ssl; ssl_protocols TLSv1.3; ssl_certificate {certificate}; ssl_certificate_key {secret}"
        folders = " ".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        settings = f"""
            daemon off; worker_processes 1; pid nginx.pid;
            events {{ worker_connections 1000; }}
            http {{
                access_log off; keepalive_requests 1000000000; {folders}
                server {{ listen 127.0.0.1:{port} {tls}; return 200 {VALUE.decode()}; }}
            }}"""
        path = write_file(directory, "nginx.conf", settings.encode())
        self.process = subprocess.Popen([program, "-p", directory, "-c", path, "-e", "stderr"])
        harness.await_(lambda: is_listening(port), "nginx listens")

    def measure(self, what, keys, in_flight, seconds):
        return http_load(self.directory, self.url, what, keys, in_flight, seconds)

    def stop(self):
        self.process.terminate()
        self.process.wait(20)


def is_listening(port):
    with open("/proc/net/tcp", encoding="ascii") as file:
        return any(line.split()[1].endswith(f":{port:04X}") and line.split()[3] == "0A" for line in file.readlines()[1:])
