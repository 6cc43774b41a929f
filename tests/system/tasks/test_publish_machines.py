"""Published ports whose instances are on other machines."""

import socket
import sys

import pytest
from cluster import PATIENCE_S, await_
from hosts import needs_hosts, open_network
from programs import IMPATIENT, instances_of, run, start_drone

PORT = 7000
# Sends its port, and then reads without an answer.
SERVER = """import os, socket
server, clients = socket.create_server(("", int(os.environ["PORT_db"]))), []
while True:
    clients.append(server.accept()[0])
    clients[-1].sendall(os.environ["PORT_db"].encode())
"""


@pytest.fixture
def network():
    with open_network(2) as made:
        yield made


def publish_from_afar(network, start_cluster, *options):
    """The first host forwards to an instance on the second."""
    cluster = start_cluster(queens=1, hosts=network.hosts, queen_options=[*IMPATIENT, "--insecure"], drone_options=["--insecure"])
    start_drone(cluster)
    start_drone(cluster, "--label=far=yes")
    cluster.await_drones()
    service, _ = run(cluster, "--name=db", "--replicas=1", f"--publish=db=0.0.0.0:{PORT}", "--label=far=yes", *options, "--",
                     sys.executable, "-S", "-c", SERVER)
    await_(lambda: instances_of(cluster, service), "it runs")
    return cluster


def connect(host):
    client = await_(lambda: socket.create_connection((host.ip, PORT), timeout=PATIENCE_S), "the port is published")
    assert client.recv(5)
    return client


@needs_hosts
@pytest.mark.parametrize("options", [[], ["--data"]], ids=["given-up", "awaited"])
def test_connections_to_a_machine_without_power_are_reset(network, start_cluster, options):
    publish_from_afar(network, start_cluster, *options)
    with connect(network.hosts[0]) as waiting, connect(network.hosts[0]) as sending:
        network.cut(network.hosts[1])
        sending.sendall(b"a request")
        for client in (waiting, sending):
            with pytest.raises(ConnectionResetError):
                client.recv(1)
