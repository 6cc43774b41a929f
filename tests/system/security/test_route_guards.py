"""Who may call each route of a node. The routes come from the table of the source, and the expected guards from this file:
a route that is not named here must need the token."""

import http.client
import os
import pathlib
import re
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
import signature
from certificates import Authority
from cluster import PATIENCE_S, ROOT, TOKEN, await_, hive
from hosts import Network, needs_hosts

TABLE = pathlib.Path(ROOT, "hive/api/routes.c").read_text(encoding="utf-8")
ROUTES = {f"{method} {path}" for method, path in re.findall(r'{"([A-Z]+)",\s+"(/[^"]*)"', TABLE)}


def routes(**paths):
    return {f"{method} {path}" for method, text in paths.items() for path in text.split()}


OPEN = routes(GET="/healthz /readyz /metrics /leader /openapi.json /ca")
OPEN_ON_LOOPBACK = routes(
    GET="/members /faults /drones /tasks /tasks/ID /services /services/traefik /services/prometheus /data /data/NAME "
    "/kv /kv/... /leases /leases/ID /entries /entries/INDEX/trace /events /decisions /motion /log /watch",
    POST="/submit_task /txn /leases /leases/ID/renew /entries",
    PUT="/kv/...",
    DELETE="/kv /kv/... /leases/ID",
)
FOR_DRONES = routes(POST="/register /certificates", GET="/projects/PROJECT /projects/PROJECT/pieces/PIECE")
FOR_NODES = routes(
    GET="/stream /copies",
    POST="/request_vote /append_entries /install_snapshot /timeout_now /do_task /publish /copies /register "
    "/projects/PROJECT/prefetch",
)
BEARER = {"Authorization": f"Bearer {TOKEN}"}
TOO_LARGE = {"Content-Length": str(8 * 2**20 + 1), "Expect": "100-continue"}


def send(node, method, path, headers, certificate=()):
    if node.authority:
        context = ssl.create_default_context(cafile=node.authority)
        if certificate:
            context.load_cert_chain(*certificate)
        connection = http.client.HTTPSConnection(node.address, timeout=PATIENCE_S, context=context)
    else:
        connection = http.client.HTTPConnection(node.address, timeout=PATIENCE_S)
    try:
        connection.request(method, path, headers=headers)
        with connection.getresponse() as response:
            return response
    finally:
        connection.close()


def signed(node, key, method, path):
    time = "0" * 16 + " " + "0" * 16
    probe = {"Authorization": signature.sign(key, time, "GET", node.address, "/healthz")}
    time = send(node, "GET", "/healthz", probe).getheader("Hive-Time", time)
    return {"Authorization": signature.sign(key, time, method, node.address, path)}


def admitted(node, headers=None, key=None, certificate=()):
    """The routes whose guard lets this caller pass. Their limit then refuses the body, so nothing is carried out."""

    def passes(route):
        method, pattern = route.split()
        path = re.sub(r"[A-Z]+|\.\.\.", "1", pattern)
        credentials = signed(node, key, method, path) if key else headers or {}
        status = send(node, method, path, {**credentials, **TOO_LARGE}, certificate).status
        assert status in (401, 403, 413, 421), route
        return status == 413

    with ThreadPoolExecutor(4) as pool:
        return {route for route, has_passed in zip(ROUTES, pool.map(passes, ROUTES), strict=True) if has_passed}


def start(start_cluster, options=(), **settings):
    cluster = start_cluster(queens=1, queen_options=options, drone_options=options, **settings)
    drone = cluster.add_drone("--name=own", "--allow=exec")
    cluster.await_drones()
    return cluster.await_leader(), drone


def test_each_route_has_its_guard(start_cluster):
    assert len(ROUTES) == TABLE.count("HIVE_ACCESS_")
    queen, drone = start(start_cluster)
    for node in (queen, drone):
        assert admitted(node) == OPEN | OPEN_ON_LOOPBACK
        assert admitted(node, {"Authorization": "Bearer wrong"}) == OPEN
        assert admitted(node, BEARER) == ROUTES
    own, other = (signature.drone_key(TOKEN, name) for name in ("own", "other"))
    assert admitted(queen, key=own) == OPEN | FOR_DRONES
    assert admitted(drone, key=own) == ROUTES
    assert admitted(drone, key=other) == set()


def test_with_tls_the_routes_of_nodes_need_their_certificates(start_cluster, tmp_path):
    authority = Authority(tmp_path)
    of_queen, of_drone = authority.options(), authority.options("drone", unit="drone")
    for node in start(start_cluster, of_queen, authority=authority.path):
        assert admitted(node, BEARER) == ROUTES - FOR_NODES
        assert admitted(node, BEARER, certificate=(of_drone[1], of_drone[3])) == OPEN | OPEN_ON_LOOPBACK | FOR_DRONES
        assert admitted(node, certificate=(of_queen[1], of_queen[3])) == OPEN | OPEN_ON_LOOPBACK


def test_with_tls_the_key_of_a_drone_runs_no_command_and_copies_no_data(start_cluster, tmp_path):
    authority = Authority(tmp_path)
    (tmp_path / "second").write_text("the-second-token")
    options = [*authority.options(), "--second-token-file", str(tmp_path / "second")]
    queen, drone = start(start_cluster, options, authority=authority.path)
    environment = {**os.environ, "HIVE_CONNECT": queen.address, "HIVE_TOKEN": TOKEN, "HIVE_TLS_CA": authority.path}
    assert hive("run", "--name=web", "--", "sleep", "600", environment=environment).returncode == 0
    await_(lambda: queen.call("GET", "/tasks?state=running").json()["tasks"], "the program runs")
    for token in (TOKEN, "the-second-token"):
        assert hive("exec", "web", "--", "echo", "text", environment={**environment, "HIVE_TOKEN": token}).stdout == b"text\n"

    key = signature.drone_key(TOKEN, "own")
    own, other = ({"Hive-Pass": signature.drone_pass(TOKEN, node.address)} for node in (drone, queen))
    guarded = [route.split() for route in ROUTES if re.search("/transfers|/copies/|/commands/", route)]
    assert len(guarded) >= 7
    for method, path in guarded:
        by_key = signed(drone, key, method, path)
        for headers in (by_key, by_key | other, {"Authorization": f"Bearer {key}"}):
            assert send(drone, method, path, headers).status == 403, (method, path)
        for headers in (by_key | own, BEARER):
            assert send(drone, method, path, headers).status in (200, 400, 404), (method, path)


def test_with_tls_the_key_of_a_drone_gives_no_orders(start_cluster, tmp_path):
    authority = Authority(tmp_path)
    of_queen, of_drone = authority.options(), authority.options("drone", unit="drone")
    _, drone = start(start_cluster, of_queen, authority=authority.path)
    key = signature.drone_key(TOKEN, "own")
    for order in ("POST", "/tasks/task-1/stop"), ("DELETE", "/data/db.1"):
        by_key = signed(drone, key, *order)
        assert send(drone, *order, by_key).status == 403
        assert send(drone, *order, {"Authorization": f"Bearer {key}"}).status == 403
        assert send(drone, *order, by_key, (of_drone[1], of_drone[3])).status == 403
        # These are admitted, and then lack the leader's term.
        assert send(drone, *order, by_key, (of_queen[1], of_queen[3])).status == 400
        assert send(drone, *order, BEARER).status == 400


@pytest.mark.parametrize("page", [{"Origin": "http://other.example"}, {"Sec-Fetch-Site": "cross-site"}, {"Host": "other.example"}])
def test_web_pages_reach_no_route_of_a_cluster_without_a_token(start_cluster, page):
    cluster = start_cluster(queens=1, drones=1, token=None)
    for node in (*cluster.queens, *cluster.drones):
        assert admitted(node) == ROUTES
        assert admitted(node, page) == set()


@needs_hosts
def test_beyond_loopback_only_health_checks_need_no_token(start_cluster):
    try:
        network = Network(1)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"there can be no network namespaces here: {error}")
    try:
        for node in start(start_cluster, ["--insecure"], hosts=network.hosts):
            assert admitted(node) == OPEN
    finally:
        network.close()
