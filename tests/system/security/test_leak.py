"""After the steps of docs/leak.md, the old secrets open nothing. test_booted_systemd.py follows them under systemd."""

import http.client
import json
import os
import re
import shutil
import ssl
import subprocess

import pytest
from certificates import Authority
from cluster import BUILD, HIVE, PATIENCE_S, TOKEN, Cluster, await_
from hosts import needs_hosts, open_network
from leak_page import preparation, steps
from machines import Machine, commands
from processes import name_of
from signature import sign
from wrong_clock import wrong_clock

DAY_S = 24 * 3600
JOIN_S = 15  # a drone that starts waits this long for a new certificate
REFUSED = (None, 401, 403)  # results of status_of
PATIENT = f"--timeout={PATIENCE_S}s"


class Server(Machine):
    """A machine with a queen and a drone, which are started by hand, and with the one shell into which a reader types the page."""

    def __init__(self, host, directory):
        super().__init__(host, directory)
        self.address = f"{host.ip}:8080"
        self.running, self.logs = {}, {}
        self.shell = None
        self.cluster_options = {"queen": [], "drone": []}  # those with which the node has joined, without the token

    def words_of(self, node, *options):
        usual = {"queen": ["--queen", "--listen", self.address, *Cluster.calm_timers()],
                 "drone": ["--allow=exec", "--on-exit=keep", f"--label=on={self.host.name}"]}  # fmt: skip
        return [*usual[node], "--data-dir", str(self.directory / node), *options]

    def start_node(self, node, *options):
        self.running[node], self.logs[node] = self.start(*self.words_of(node, *options))

    def stop_node(self, node):
        self.running[node].terminate()
        assert self.running.pop(node).wait(PATIENCE_S) == 0

    def refusal(self, node, *options):
        """The message of a node that must not start."""
        result = self.hive(*self.words_of(node, *options))
        assert result.returncode == 1, result
        return result.stderr

    def await_log(self, node, text):
        await_(lambda: text in self.logs[node].read_text(), f"the {node} of {self.host.name} logs '{text}'", PATIENCE_S + JOIN_S)

    def type(self, lines):
        """Runs the lines in the machine's shell, which keeps its variables. Each line must succeed."""
        if not self.shell:
            self.open_shell()
        for line in lines:
            print(f"{{ {line}\n}} </dev/null >&2; echo $?", file=self.shell.stdin, flush=True)
            if status := int(self.shell.stdout.readline()):
                raise subprocess.CalledProcessError(status, line)

    def open_shell(self, **variables):
        """Opens the shell with these variables, and types what the page has before its first step."""
        environment = {**self.environment, **variables, "PATH": f"{BUILD}/bin:{os.environ['PATH']}"}
        self.shell = subprocess.Popen([*self.host.enter, "bash"], cwd=self.directory, env=environment, stdin=subprocess.PIPE,
                                      stdout=subprocess.PIPE, text=True)  # fmt: skip
        nodes = {"8080": "queen", "5001": "drone"}
        for block in preparation():
            self.type(re.sub(r"~/\S*_(\d+)$", lambda path: str(self.directory / nodes[path[1]]), line) for line in block)


@pytest.fixture
def servers(tmp_path):
    with open_network(4) as network:
        servers = [Server(host, tmp_path / host.name) for host in network.hosts]
        yield servers
        for server in servers:
            if server.shell:
                server.shell.communicate()


def join_options(first):
    """The options with which a queen and a drone join."""
    as_queen, as_drone = commands(first)
    return as_queen[1:], as_drone


def form_cluster(first, *others):
    """Starts a queen and a drone on each server, and returns the options with which they have joined."""
    first.start_node("queen")
    as_queen, as_drone = join_options(first)
    for server in others:
        server.cluster_options["queen"] = as_queen[:-2]
        server.start_node("queen", *as_queen)
    for server in first, *others:
        server.cluster_options["drone"] = as_drone[:-2]
        server.start_node("drone", *as_drone)
    first.do("wait", f"--queens={1 + len(others)}", f"--drones={1 + len(others)}", PATIENT)
    return as_queen, as_drone


def make_secrets(first, *others):
    make, copy = steps(1)[1]
    first.type([make])
    assert copy.startswith("scp -rp secrets ")
    for server in others:
        shutil.copytree(first.directory / "secrets", server.directory / "secrets")


def replace_on_queens(first, *others):
    make_secrets(first, *others)
    for server in first, *others:
        server.stop_node("queen")
    for server in first, *others:
        server.type(steps(3)[1])
        server.start_node("queen", *server.cluster_options["queen"])


def replace_on_drone(server, first):
    """The drone keeps its options, and gets the new token from the machine `first`."""
    *_, token = join_options(first)[1]
    if "drone" in server.running:
        server.stop_node("drone")
    server.type(steps(4)[1])
    server.start_node("drone", *server.cluster_options["drone"], "--token", token)
    server.await_log("drone", "registered")


def start_database(first, host):
    first.do("run", "--wait", "--name=db", "--data", f"--label=on={host.name}", "--", "sleep", "infinity")
    first.do("exec", "db", "--", "sh", "-c", "seq 1000 >$HIVE_DATA/rows")


def await_rows(first):
    rows = await_(lambda: first.hive("exec", "db", "--", "sh", "-c", "cat $HIVE_DATA/rows").stdout, "the database answers")
    assert rows.split() == [str(number) for number in range(1, 1001)]


def status_of(address, method, path, secret, certificate=None):
    """The status of a request by a client that trusts any server, or None if the connection is refused. A drone's key signs
    the request. `certificate`: the client's files."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if certificate:
        context.load_cert_chain(*certificate)

    def send(authorization):
        connection = http.client.HTTPSConnection(address, context=context, timeout=PATIENCE_S)
        try:
            connection.request(method, path, headers={"Authorization": authorization})
            return connection.getresponse()
        finally:
            connection.close()

    try:
        if not secret.startswith("drone:"):
            return send(f"Bearer {secret}").status
        time = send(sign(secret, "0" * 16 + " " + "0" * 16, method, address, path)).getheader("hive-time")
        return send(sign(secret, time or "0" * 16 + " " + "0" * 16, method, address, path)).status
    except (ssl.SSLError, ConnectionError):
        return None


def forge_certificate(stolen, host):
    """The options of a node with a new certificate from the authority whose files are in `stolen`."""
    authority = Authority(stolen.parent.parent, "forged")
    shutil.copy(stolen / "ca.pem", authority.path)
    shutil.copy(stolen / "ca-key.pem", authority.key)
    return authority.options(hosts=[host.ip])


@needs_hosts
@pytest.mark.slow
def test_the_old_secrets_open_nothing_and_all_data_is_kept(servers):
    """The machine of the first queen, which the options of all other nodes name, is sold with its disk."""
    sold, *kept = servers
    first, second, _ = kept
    old_as_queen, old_as_drone = form_cluster(*servers)
    start_database(first, second.host)
    keys = {f"key{number}": f"value{number}" for number in range(10)}
    for key, value in keys.items():
        first.do("put", key, value)
    database = first.do("exec", "db", "--", "sh", "-c", "echo $HIVE_DATA").strip()
    programs = [pid for pid in second._processes() if name_of(pid) == "sleep"]
    sold.stop_node("drone")
    sold.stop_node("queen")
    queens_files, drones_files = sold.directory / "queen" / "tls", sold.directory / "drone" / "tls"
    old_token = (queens_files / "token").read_text()
    forged = forge_certificate(queens_files, sold.host)
    of_queen, of_drone = ((files / "node.pem", files / "node-key.pem") for files in (queens_files, drones_files))
    of_forger = forged[1], forged[3]
    renewal = "POST", "/certificates", (drones_files / "token").read_text()
    requests = []
    for server in kept:
        own_key = (server.directory / "drone" / "tls" / "token").read_text()  # it can be computed from the old token
        requests += [(server.address, "GET", "/kv/key0?consistency=stale", old_token),
                     (server.address, "PUT", "/kv/intruder", old_token),
                     (server.address, "GET", "/snapshot", old_token),
                     (server.address, "POST", "/join_tokens", old_token),
                     (server.address, *renewal),
                     (f"{server.host.ip}:5001", "GET", "/tasks/task-1/output?attempt=1&from=0", own_key)]  # fmt: skip
    attempts = [(*request, certificate) for request in requests for certificate in (None, of_queen, of_forger)]
    attempts += [(server.address, *renewal, of_drone) for server in kept]
    assert [attempt for attempt in attempts if status_of(*attempt) in REFUSED] == [], "before the remedy, each attempt passes"
    first.do("del", "intruder")

    sold.power_off()
    first.open_shell(HIVE_CONNECT=sold.address, HIVE_TOKEN=old_token, HIVE_TLS_CA=str(queens_files / "ca.pem"))  # of a former client
    first.type([line.replace("10.0.0.9:8080", sold.address) for line in steps(1)[0]])
    replace_on_queens(*kept)
    for server in kept:
        replace_on_drone(server, first)
    first.type(steps(5)[0])
    for server in kept:
        assert (server.directory / "queen" / "tls" / "token").read_text() == (first.directory / "secrets" / "token").read_text()
    sold.power_on()

    assert [attempt for attempt in attempts if status_of(*attempt) not in REFUSED] == []
    new_token = (first.directory / "secrets" / "token").read_text()
    statuses = [status_of(first.address, "GET", "/kv/key0", new_token, files) for files in (None, of_queen, of_drone, of_forger)]
    assert statuses == [200, 403, 403, 403], "the certificates are refused, whatever the token"
    # The CA's certificate is public, so the buyer can have the new one, and put its digest into the tokens to join.
    new_authority, new_digest = first.directory / "secrets" / "ca.pem", join_options(first)[0][-1][-64:]
    client = Machine(sold.host, sold.directory / "client")
    client.environment.update(HIVE_CONNECT=first.address, HIVE_TLS_CA=str(new_authority), HIVE_TOKEN=old_token)
    for words in ["get", "key0"], ["put", "intruder", "1"], ["exec", "db", "--", "true"], ["run", "--", "true"], ["token"]:
        result = client.hive(*words)
        assert result.returncode != 0 and "token" in result.stderr, result
    for node, (option, *_, token) in ("queen", old_as_queen), ("drone", old_as_drone):
        options, empty = (option, first.address, "--token"), ("--data-dir", str(sold.directory / f"empty-{node}"))
        assert "before its secrets were replaced" in sold.refusal(node, *options, token, *empty)
        assert "the token differs" in sold.refusal(node, *options, token[:-64] + new_digest, *empty)

    # Its nodes start from their directories, and another drone with the certificate that the old key has signed.
    sold.start_node("drone", *old_as_drone)
    (sold.directory / "both.pem").write_text(new_authority.read_text() + (queens_files / "ca.pem").read_text())
    _, log = sold.start("--queen-host", first.address, "--port=5002", "--allow=exec", f"--label=on={sold.host.name}",
                        "--token-file", str(queens_files / "token"), *forged[:-1], str(sold.directory / "both.pem"))  # fmt: skip
    task = first.do("run", f"--label=on={sold.host.name}", "--env=PASSWORD=made-after-the-leak", "--", "true").strip()
    first.do("put", "later", "made-after-the-leak")
    sold.await_log("drone", "no queen can register this drone")
    sold.start_node("queen", "--join", first.address)
    sold.await_log("queen", "signed by another CA")
    await_(lambda: "this drone is refused" in log.read_text(), "the drone with the forged certificate is refused")
    assert first.hive("members", "add", sold.address, "--timeout=2s").returncode != 0
    assert sold.host.ip not in first.do("members")
    assert "pending" in first.do("tasks", task)
    assert "registered" not in log.read_text() + sold.logs["drone"].read_text()
    assert not [path for path in sold.directory.rglob("*") if path.is_file() and b"made-after-the-leak" in path.read_bytes()]

    assert {key: second.do("get", key) for key in keys} == keys
    assert second.hive("get", "intruder").stdout == ""
    await_rows(first)
    assert first.do("exec", "db", "--", "sh", "-c", "echo $HIVE_DATA").strip() == database
    assert len(programs) == 1 and programs[0] in second._processes(), "the database was not restarted"


@needs_hosts
def test_a_forgotten_queen_and_a_drone_that_was_off_return(servers):
    """The drone has the database, and has changed its address since it got its name. The forgotten queen is the one that
    the options of all drones name."""
    forgotten, first, second, off = servers
    _, old_as_drone = form_cluster(forgotten, first, second)
    off.cluster_options["drone"] = old_as_drone[:-2]
    off.start_node("drone", *old_as_drone)
    start_database(first, off.host)
    off.power_off()
    off.power_on(44)
    off.start_node("drone", *old_as_drone)
    off.await_log("drone", "registered")
    await_rows(first)
    off.power_off()
    del off.running["drone"]

    replace_on_queens(first, second)
    for server in first, second, forgotten:
        replace_on_drone(server, first)
    first.do("put", "later", "1")
    assert "was signed by another CA" in first.hive("status").stdout
    assert first.hive("wait", "--queens=3", "--timeout=1s").returncode != 0, "the check of step 5 notices the queen"
    old_token = (forgotten.directory / "queen" / "tls" / "token").read_text()
    assert status_of(forgotten.address, "GET", "/kv/later?consistency=stale", old_token) == 404, "it serves only what it had before"
    forgotten.stop_node("queen")
    shutil.rmtree(forgotten.directory / "queen")
    forgotten.start_node("queen", *join_options(first)[0])
    first.do("wait", "--queens=3", PATIENT)

    off.power_on()
    message = off.refusal("drone", *join_options(first)[1])
    assert f"delete only {off.directory}/drone/tls" in message and "docs/leak.md" in message
    replace_on_drone(off, first)
    await_rows(first)


@needs_hosts
def test_a_queen_with_new_secrets_refuses_an_old_token_in_its_options(servers):
    first = servers[0]
    first.start_node("queen")
    old_join_token = join_options(first)[0][-1]
    old = shutil.copy(first.directory / "queen" / "tls" / "token", first.directory / "old")
    make_secrets(first)
    for check in steps(5)[0][:2]:  # they must notice a cluster that has kept its old secrets
        with pytest.raises(subprocess.CalledProcessError):
            first.type([check.replace("--queens 3 --drones 3", "--queens 1") + " --timeout 2s"])
    first.stop_node("queen")
    first.type(steps(3)[1])
    for options in ["--token-file", old], ["--second-token-file", old], ["--token", old_join_token]:
        assert "docs/leak.md" in first.refusal("queen", *options)
    first.environment["HIVE_TOKEN"] = old.read_text()
    assert "docs/leak.md" in first.refusal("queen")
    del first.environment["HIVE_TOKEN"]
    new = first.directory / "secrets" / "token"
    first.start_node("queen", "--token-file", new)
    first.do("wait", PATIENT)
    assert status_of(first.address, "GET", "/kv/a", old.read_text()) == 401


@needs_hosts
def test_an_old_token_does_not_return_at_a_later_start(servers):
    """The operator has started the queen without its token, and has forgotten the command in a crontab."""
    first = servers[0]
    old, changed = first.directory / "old", first.directory / "changed"
    old.write_text("the-token-that-has-leaked")
    changed.write_text("a-token-for-a-later-change")
    first.start_node("queen", "--token-file", old)
    join_options(first)
    replace_on_queens(first)
    join_options(first)
    first.stop_node("queen")
    assert "docs/leak.md" in first.refusal("queen", "--token-file", old)

    new = first.directory / "secrets" / "token"
    for token, second in (new, changed), (changed, new), (changed, None):  # the rounds of "Change the token"
        first.start_node("queen", "--token-file", token, *(["--second-token-file", second] if second else []))
        first.do("wait", PATIENT)
        assert status_of(first.address, "GET", "/kv/a", old.read_text()) == 401
        first.stop_node("queen")


@needs_hosts
def test_a_drone_finds_the_default_directory_of_its_earlier_address(servers):
    """As in docs/machines.md, the drone has no --data-dir."""
    first, moved = servers[:2]

    def start_drone(*options):
        moved.running["drone"], moved.logs["drone"] = moved.start(*join_options(first)[1], "--allow=exec", "--label=on=h2", *options)
        moved.await_log("drone", "registered")

    first.start_node("queen")
    start_drone()
    start_database(first, moved.host)
    moved.stop_node("drone")
    moved.host.change_ip(44)
    start_drone()
    replace_on_queens(first)
    moved.stop_node("drone")
    (directory,) = (moved.directory / "hive" / "nodes").iterdir()
    moved.type([f"DRONE_DIR={directory}", *steps(4)[1]])
    start_drone()
    assert list(directory.parent.iterdir()) == [directory]
    await_rows(first)

    # At the next leak, the operator forgets to delete tls, and then follows the drone's advice.
    shutil.rmtree(first.directory / "secrets")
    replace_on_queens(first)
    moved.stop_node("drone")
    start_drone()
    assert f"another CA than the token directory={directory}" in moved.logs["drone"].read_text()
    moved.stop_node("drone")
    moved.type(steps(4)[1])
    start_drone("--data-dir", directory)
    await_rows(first)


@needs_hosts
def test_an_expired_authority_is_named_and_replaced(servers, tmp_path):
    first = servers[0]
    _, old_as_drone = form_cluster(first)
    first.do("put", "a", "1")
    for node in "drone", "queen":
        first.stop_node(node)
    end = subprocess.check_output(["openssl", "x509", "-noout", "-enddate", "-dateopt", "iso_8601", "-in",
                                   first.directory / "queen" / "tls" / "ca.pem"], text=True).partition("=")[2][:10]  # fmt: skip
    first.environment.update(wrong_clock(tmp_path, 11 * 366 * DAY_S), ASAN_OPTIONS="verify_asan_link_order=0")
    for node, options in ("queen", []), ("drone", old_as_drone):
        message = first.refusal(node, *options).splitlines()[-1]
        assert f"{node}/tls/ca.pem has expired, on {end}" in message and "docs/leak.md" in message
    make_secrets(first)
    first.type(steps(3)[1])
    first.start_node("queen")
    replace_on_drone(first, first)
    assert first.do("get", "a") == "1"


@needs_hosts
def test_the_last_queen_gets_new_secrets_while_it_continues_alone(servers):
    first, lost = servers[:2]
    form_cluster(first, lost)
    first.do("put", "a", "1")
    old_token = (lost.directory / "queen" / "tls" / "token").read_text()
    make_secrets(first)
    first.stop_node("queen")
    first.type(steps(3)[1])
    first.start_node("queen", "--force-new-cluster")
    replace_on_drone(first, first)
    assert first.do("get", "a") == "1"
    assert status_of(first.address, "GET", "/kv/a", old_token) == 401


def test_a_cluster_with_certificates_of_its_own_gets_new_secrets(start_cluster, tmp_path):
    (tmp_path / "new").write_text("a-token-from-after-the-leak")
    old, new = Authority(tmp_path, "old"), Authority(tmp_path, "new")
    old_options, new_options = old.options(), new.options()
    cluster = start_cluster(queens=3, drones=1, queen_options=old_options, drone_options=old_options, authority=old.path)
    assert cluster.put("a", b"1").status == 201
    for node in cluster.nodes:
        node.terminate()
    for node in cluster.nodes:
        node.arguments += [*new_options, "--token-file", str(tmp_path / "new")]
        node.start()
    token = (tmp_path / "new").read_text()
    client = {"HIVE_CONNECT": cluster.queens[0].address, "HIVE_TLS_CA": new.path, "HIVE_TOKEN": token, "XDG_STATE_HOME": str(tmp_path)}
    subprocess.run([HIVE, "wait", "--queens=3", "--drones=1", PATIENT], env=client, check=True)
    assert subprocess.check_output([HIVE, "get", "a"], env=client) == b"1"
    for queen in cluster.queens:
        assert status_of(queen.address, "GET", "/snapshot", TOKEN) == 401
        assert status_of(queen.address, "GET", "/snapshot", token, (old_options[1], old_options[3])) == 403


def test_new_secrets_need_no_cluster_and_overwrite_nothing(tmp_path):
    def token(*words):
        environment = {"XDG_STATE_HOME": str(tmp_path), "HIVE_TOKEN": "the-old-token-of-the-cluster"}
        return subprocess.run([HIVE, "token", *words], cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)

    def secrets(name):
        return {(tmp_path / name / file).read_text() for file in ("token", "ca.pem", "ca-key.pem")}

    assert token("new", "a").returncode == 0
    assert json.loads(token("new", "b", "--json").stdout) == {"directory": "b"}
    made = secrets("a")
    assert not made & secrets("b")
    assert not [path for path in (tmp_path / "a", *(tmp_path / "a").iterdir()) if path.stat().st_mode & 0o077]
    assert token("new", "a").returncode == 1 and secrets("a") == made
    assert token("new", "no/such").returncode == 1
    assert [token(*words).returncode for words in (["new"], ["rotate", "c"], ["", "c"])] == [2, 2, 2]
