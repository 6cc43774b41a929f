"""Listening sockets: the launcher keeps its nodes' ports, and a node takes over a socket that it is started with."""

import contextlib
import os
import re
import signal
import socket
import subprocess

import pytest

from cluster import HIVE, PATIENCE_S, await_, call
from launched import State

SMALL = ("--queens", "1", "--drones", "1")


def can_take(port):
    with socket.socket() as thief:
        thief.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            thief.bind(("127.0.0.1", port))
            thief.listen()
        except OSError:
            return False
        return True


def is_refused(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) != 0


def port_of(node):
    return int(node["address"].rpartition(":")[2])


def test_clusters_that_start_at_the_same_moment_get_ports_of_their_own():
    """Each in its own state directory, as those of several users are."""
    with contextlib.ExitStack() as stack:
        states = [stack.enter_context(contextlib.closing(State())) for _ in range(4)]
        launchers = [state.start(*SMALL) for state in states]
        ports = []
        for state, launcher in zip(states, launchers):
            launcher.await_ready()
            ports += [port_of(node) for node in state.ledger()["nodes"]]
        assert len(set(ports)) == 2 * len(states), ports
        for launcher in launchers:
            launcher.signal(signal.SIGINT)
        assert [launcher.await_end() for launcher in launchers] == [0] * len(states)


def test_the_port_of_a_node_that_is_down_is_refused_to_everybody(state):
    state.start(*SMALL).await_ready()
    for name in ("q1", "d1"):
        port = port_of(state.node(name))
        for order in ("kill", "stop"):
            assert not is_refused(port) and not can_take(port)
            state.order(order, name)
            assert is_refused(port) and not can_take(port)
            state.order("restart", name)


def test_a_node_with_a_program_of_its_own_opens_its_socket_itself(state):
    """As those of version 0.3.0 do."""
    program = state.script(f'#!/bin/sh\nunset LISTEN_FDS\nexec {HIVE} "$@"\n')
    state.start("--queens", "2", "--drones", "0", "--bin", f"q2={program}").await_ready()
    port = port_of(state.node("q2"))
    state.order("kill", "q2")
    assert is_refused(port) and not can_take(port)
    state.order("restart", "q2")
    assert not is_refused(port)


# ---- a node that is started with a socket, as by systemd ----


def activated(listener, *arguments, sockets=1, **options):
    """A queen that gets `listener` as descriptor 3."""
    command = f'exec 3<&{listener.fileno()} {listener.fileno()}<&-; LISTEN_FDS={sockets} LISTEN_PID=$$ exec "$0" "$@"'
    if listener.fileno() == 3:
        command = command.partition("; ")[2]
    return subprocess.Popen(["bash", "-c", command, HIVE, "--queen", *arguments], pass_fds=[listener.fileno()], **options)


def test_a_queen_listens_on_the_socket_that_it_is_started_with(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        early = socket.create_connection(("127.0.0.1", port))
        early.sendall(b"GET /healthz HTTP/1.1\r\nHost: 127.0.0.1:%d\r\n\r\n" % port)
        queen = activated(listener, "--data-dir", str(tmp_path / "data"))
    try:
        early.settimeout(PATIENCE_S)
        assert early.recv(4096).startswith(b"HTTP/1.1 200")  # a connection from before the start is answered
        early.close()
        await_(lambda: call(f"127.0.0.1:{port}", "GET", "/healthz").json()["leader"] == f"127.0.0.1:{port}", "it leads")
        with open(f"/proc/{queen.pid}/fdinfo/3", encoding="utf-8") as file:
            flags = int(re.search(r"flags:\s+(\d+)", file.read())[1], 8)
        assert flags & os.O_CLOEXEC
    finally:
        queen.terminate()
        assert queen.wait(PATIENCE_S) == 0
    assert is_refused(port)


def test_a_descriptor_that_is_no_listening_socket_is_refused(tmp_path):
    options = {"stderr": subprocess.PIPE, "text": True}
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.socket() as plain, socket.socket(type=socket.SOCK_DGRAM) as datagram:
        datagram.bind(("127.0.0.1", 0))
        cases = [
            (activated(plain, **options), "does not pass a listening TCP socket"),
            (activated(datagram, **options), "does not pass a listening TCP socket"),
            (activated(listener, sockets=2, **options), "passes 2 sockets"),
            (activated(listener, "--port", "1", **options), "leave out --listen, --port and --interface"),
        ]
        for process, words in cases:
            output = process.communicate(timeout=PATIENCE_S)[1]
            assert process.returncode == 2 and words in output, output


@pytest.mark.parametrize("pid", ["1", ""])
def test_a_socket_for_another_process_is_ignored(pid):
    """The variables may have been inherited from it."""
    environment = {**os.environ, "LISTEN_FDS": "1", "LISTEN_PID": pid}
    result = subprocess.run([HIVE, "--queen", "--port", "0"], env=environment, capture_output=True, text=True, check=False,
                            timeout=PATIENCE_S)  # fmt: skip
    assert "needs a fixed port" in result.stderr
