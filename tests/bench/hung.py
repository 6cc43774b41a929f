"""How long an instance that hangs still gets connections."""

import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection

from cluster import Cluster, free_port
from programs import alive, start_drone, verb

PAUSE_S = 0.05
REQUESTS = 160
# With Python's backlog of 5, a frozen server would soon accept nothing, and be avoided without any check.
SERVER = """import http.server as web, sys
web.HTTPServer.request_queue_size = 511
web.HTTPServer(("127.0.0.1", int(sys.argv[1])), web.SimpleHTTPRequestHandler).serve_forever()
"""


def has_failed(port):
    connection = HTTPConnection("127.0.0.1", port, timeout=2)
    try:
        connection.request("GET", "/")
        return connection.getresponse().status != 200
    except OSError:
        return True
    finally:
        connection.close()


def measure(port, pid):
    """The seconds after the hang at which the failed requests were sent."""
    os.kill(pid, signal.SIGSTOP)
    began, sent = time.monotonic(), []
    with ThreadPoolExecutor(REQUESTS) as pool:
        for _ in range(REQUESTS):
            sent.append((time.monotonic() - began, pool.submit(has_failed, port)))
            time.sleep(PAUSE_S)
    os.kill(pid, signal.SIGCONT)
    return [at for at, failure in sent if failure.result()]


def hung(options, directory):
    os.mkdir(f"{directory}/hung")
    cluster, port = Cluster(f"{directory}/hung", queens=3, queen_options=Cluster.calm_timers()), free_port()
    mark = f"hung-{port}"
    try:
        for _ in range(3):
            start_drone(cluster)
        verb(cluster, "run", "--wait", "--replicas=3", f"--publish=http={port}", "--check-http=/", f"--env=MARK={mark}", "--",
             sys.executable, "-c", SERVER, "$PORT_http").check_returncode()
        for number in range(options.rounds):
            time.sleep(2.3)
            failed = measure(port, sorted(alive(mark))[number % 3])
            print(f"hung: {len(failed)} of {REQUESTS} requests failed, the last {max(failed, default=0):.1f} s after the hang")
    finally:
        cluster.stop()
