"""Published ports whose instances are on other machines."""

import socket
import sys

import pytest
from cluster import PATIENCE_S, await_
from hosts import needs_hosts, open_network
from programs import IMPATIENT, instances_of, run, start_drone, verb

PORT = 7000
# Sends its port, and then reads without an answer.
SERVER = """import contextlib, os, socket
server, clients = socket.create_server(("", int(os.environ["PORT_db"]))), []
while True:
    clients.append(server.accept()[0])
    with contextlib.suppress(ConnectionError):  # a drone resets its probes
        clients[-1].sendall(os.environ["PORT_db"].encode())
"""


@pytest.fixture
def network():
    with open_network(2) as made:
        yield made


def publish_from_afar(network, start_cluster, *options, drone_options=()):
    """The first host forwards to an instance on the second."""
    cluster = start_cluster(queens=1, hosts=network.hosts, queen_options=[*IMPATIENT, "--insecure"], drone_options=["--insecure"])
    start_drone(cluster)
    start_drone(cluster, "--label=far=yes", *drone_options)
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


@needs_hosts
@pytest.mark.parametrize("is_in_range", [True, False])
def test_a_firewall_needs_only_the_range_of_the_option(network, start_cluster, is_in_range):
    network.hosts[1].run("nft add table inet wall ; add chain inet wall in { type filter hook input priority 0 ; } ; add rule inet",
                         "wall in iifname eth0 tcp flags & (syn | ack) == syn tcp dport != { 5001 , 20000-20003 } drop")
    cluster = publish_from_afar(network, start_cluster, drone_options=["--task-ports=20000-20003"] * is_in_range)
    with await_(lambda: socket.create_connection((network.hosts[0].ip, PORT), PATIENCE_S), "the port is published") as client:
        if is_in_range:
            assert 20000 <= int(client.recv(5)) <= 20003
        else:
            await_(lambda: b"connection timed out" in verb(cluster, "drones").stdout, "it warns")
