"""The launcher's verbs as process 1 of a container, which gets only the signals that it handles."""

import os
import signal
import subprocess

import pytest
from cluster import PATIENCE_S
from launched import LAUNCHER

UNSHARE = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child", "--mount-proc"]


def test_following_the_logs_ends_on_sigterm(state):
    if subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode:
        pytest.skip("missing: process namespaces")
    script = '"$0" --detach --queens 1 --drones 0 >/dev/null && exec "$0" logs -f'
    command = [*UNSHARE, "sh", "-c", script, LAUNCHER]
    with subprocess.Popen(command, env=state.environment, stdout=subprocess.PIPE) as container:
        try:
            assert container.stdout.readline()
            first = subprocess.check_output(["ps", "-o", "pid=", "--ppid", str(container.pid)])
            os.kill(int(first), signal.SIGTERM)
            assert container.wait(PATIENCE_S) == 128 + signal.SIGTERM
        finally:
            container.kill()
