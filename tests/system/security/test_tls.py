"""TLS with certificates of the user's own: what is encrypted, and who is refused with which sentence."""

import contextlib
import json
import os
import pathlib
import socket
import ssl
import subprocess

import pytest
from certificates import SLOW_KEY, Authority, make_costly, make_long
from cluster import BUILD, PATIENCE_S, ROOT, SLOWNESS, TOKEN, await_, call, hive
from hosts import Network, needs_hosts
from processes import free_ports
from wrong_clock import wrong_clock

HOUR_S = 3600


def client(cluster, authority):
    """The environment of `hive` for this cluster."""
    addresses = " ".join(queen.address for queen in cluster.queens)
    return {**os.environ, "HIVE_CONNECT": addresses, "HIVE_TOKEN": cluster.token, "HIVE_TLS_CA": authority.path}


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path)


def test_a_cluster_with_certificates_of_its_own(authority, start_cluster):
    options = authority.options()
    cluster = start_cluster(queens=3, drones=1, queen_options=options, drone_options=options, authority=authority.path)
    leader = cluster.await_leader()
    environment = client(cluster, authority)
    big = os.urandom(500_000)
    assert hive("put", "big", "-", stdin=big, environment=environment).returncode == 0
    leader.kill()
    cluster.await_leader(other_than=leader)
    assert hive("get", "big", environment=environment).stdout == big
    assert hive("submit", "--wait", "hello", environment=environment).returncode == 0
    queen = cluster.live_queens()[0]
    curl = subprocess.run(["curl", "-sS", "--cacert", authority.path, f"https://{queen.address}/healthz"], capture_output=True, check=True)
    assert b'"status":"READY"' in curl.stdout
    subprocess.run([os.path.join(ROOT, "share/examples/health-check.sh"), queen.address], env=environment, check=True)


def test_a_request_for_a_new_handshake_is_refused(authority, start_cluster):
    cluster = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path)
    command = ["openssl", "s_client", "-brief", "-connect", cluster.queens[0].address]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as openssl:
        try:
            openssl.stdin.write(b"R\n")  # the input stays open, so only the queen can end the connection
            openssl.wait(PATIENCE_S)
        finally:
            openssl.kill()
        assert b"no renegotiation" in openssl.stderr.read()
    assert hive("put", "a", "1", environment=client(cluster, authority)).returncode == 0


def test_an_old_client_may_use_cbc_with_sha_1(authority, start_cluster):
    cluster = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path)
    host, port = cluster.queens[0].address.split(":")
    context = ssl.create_default_context(cafile=authority.path)
    context.set_ciphers("ECDHE-ECDSA-AES128-SHA")
    with context.wrap_socket(socket.create_connection((host, int(port)), PATIENCE_S), server_hostname=host) as connection:
        assert connection.cipher()[0] == "ECDHE-ECDSA-AES128-SHA"


def test_a_system_that_forbids_tls_1_2_is_named(authority, tmp_path):
    (tmp_path / "settings").write_text("[overrides]\ndisabled-version = tls1.2\n")
    environment = {**os.environ, "HIVE_TOKEN": TOKEN, "GNUTLS_SYSTEM_PRIORITY_FILE": str(tmp_path / "settings")}
    result = hive("--queen", f"--listen=127.0.0.1:{free_ports(1)}", "--data-dir", tmp_path / "data", *authority.options(),
                  environment=environment)
    assert result.returncode > 0 and b"needs TLS 1.2" in result.stderr, result


def test_data_is_restored_moved_and_saved(authority, start_cluster, tmp_path):
    options = authority.options()
    cluster = start_cluster(queens=1, queen_options=options, drone_options=options, authority=authority.path)
    for name in "ab":
        cluster.add_drone("--allow=exec", f"--name={name}", "--data-dir", tmp_path / name)
    cluster.await_drones()
    (tmp_path / "big").write_bytes(os.urandom(5_000_000))
    subprocess.run(["tar", "-cf", "big.tar", "big"], cwd=tmp_path, check=True)
    for words in (["restore", "db.1", tmp_path / "big.tar", "a"], ["move", "db.1", "b"], ["save", "db.1", "-"]):
        result = hive("data", *words, environment=client(cluster, authority))
        assert result.returncode == 0, result.stderr
    assert (tmp_path / "big").read_bytes() in result.stdout


@pytest.mark.parametrize("kind", ["ed25519", "rsa-pss"])
def test_other_kinds_of_keys_work(authority, start_cluster, kind):
    options = authority.options(key=["-newkey", kind, "-nodes"], unit="ops/OU=" + "w" * 64)
    cluster = start_cluster(queens=2, drones=1, queen_options=options, drone_options=options, authority=authority.path)
    assert cluster.put("a", b"1", via=cluster.followers()[0]).status == 201
    cluster.await_drones()


def refusal_at_the_start(options):
    ended = hive("--queen", "--port", "0", "--advertise", "127.0.0.1:1", *options)
    assert ended.returncode == 1
    return ended.stderr.decode()


def test_a_certificate_only_for_clients_is_refused_at_the_start(authority):
    assert "is not for servers" in refusal_at_the_start(authority.options(extension="extendedKeyUsage=clientAuth"))


def test_a_key_for_which_there_is_no_cipher_suite_is_refused_at_the_start(authority):
    assert "TLS cannot use the key" in refusal_at_the_start(authority.options(extension="keyUsage=keyEncipherment"))


def test_a_key_with_a_passphrase_is_refused_with_advice(authority):
    assert "has a passphrase" in refusal_at_the_start(authority.options(key=["-newkey", "ed25519", "-passout", "pass:word"]))


def test_a_missing_intermediate_certificate_is_named_and_can_be_added(authority, start_cluster):
    root = authority.path
    _, authority.path, _, authority.key, _, _ = authority.options("middle", extension="basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign")
    options = [*authority.options()[:-1], root]
    assert "an intermediate CA whose certificate must follow it" in refusal_at_the_start(options)
    with open(options[1], "ab") as chain:
        chain.write(pathlib.Path(authority.path).read_bytes())
    assert start_cluster(queens=2, queen_options=options, authority=root).put("a", b"1").status == 201


def test_the_authority_is_replaced_while_the_cluster_works(authority, start_cluster, tmp_path):
    other, both = Authority(tmp_path, "other"), tmp_path / "both.pem"
    both.write_bytes(b"".join((tmp_path / f"{one.name}.pem").read_bytes() for one in (authority, other)))
    old, new = authority.options(), other.options()
    cluster = start_cluster(queens=3, queen_options=old, authority=str(both))
    for number, options in enumerate(([*old[:-1], str(both)], [*new[:-1], str(both)], new)):
        for queen in cluster.queens:
            at = queen.arguments.index(old[0])
            queen.arguments[at : at + len(old)] = options
            queen.restart()
            cluster.await_leader()
            cluster.await_caught_up(queen)
            cluster.put(f"a{number}", b"1")


def test_nobody_gets_a_key_that_is_in_the_file_of_the_authority(authority, start_cluster):
    with open(authority.path, "a", encoding="ascii") as file, open(authority.key, encoding="ascii") as key:
        file.write(key.read())
    queen = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path).await_leader()
    curl = subprocess.run(["curl", "-sS", "--cacert", authority.path, f"https://{queen.address}/ca"], capture_output=True, check=True)
    assert b"BEGIN CERTIFICATE" in curl.stdout
    assert b"PRIVATE KEY" not in curl.stdout


def await_complaint(text, words, environment):
    """The client tries until its timeout, so that is short. On a busy machine, it may get no answer at all in this time."""
    await_(lambda: text in hive(*words, "--timeout", "1s", environment=environment).stderr, f"the client says {text}")


def test_a_client_without_tls_learns_what_it_lacks(authority, start_cluster):
    queen = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path).await_leader()
    answer = call(queen.address, "GET", "/kv/a")
    assert (answer.status, answer.problem) == (421, "tls-required")
    environment = {**os.environ, "HIVE_CONNECT": queen.address, "HIVE_TOKEN": TOKEN}
    for words in (["get", "a"], ["watch", "a"], ["wait"]):
        await_complaint(b"HIVE_TLS_CA", words, environment)
    assert b"HIVE_TLS_CA" in hive("status", environment=environment).stdout
    once = subprocess.run([os.path.join(BUILD, "bin", "hivetop"), "--once"], env=environment, capture_output=True, check=False)
    assert b"HIVE_TLS_CA" in once.stderr


def test_a_client_refuses_a_server_of_another_authority(authority, start_cluster, tmp_path):
    cluster = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path)
    environment = client(cluster, Authority(tmp_path, "other"))
    await_complaint(b"its certificate was signed by another CA than this cluster's", ["get", "a"], environment)
    other_host = start_cluster(queens=1, queen_options=authority.options("moved", ["10.1.2.3"]), wait=False)
    await_complaint(b"its certificate is for another address", ["get", "a"], client(other_host, authority))


def test_an_open_hivetop_knows_the_next_cluster_of_the_same_name(authority, start_cluster, tmp_path):
    cluster = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path)
    queen = cluster.await_leader()
    command = [os.path.join(BUILD, "bin", "hivetop"), "--json", "-n", "1000000", "-d", "0.1"]
    with subprocess.Popen(command, env=client(cluster, authority), stdout=subprocess.PIPE) as hivetop:
        try:
            await_(lambda: json.loads(hivetop.stdout.readline())["quorum"]["up"] == 1, "the queen is seen")
            queen.kill()
            await_(lambda: json.loads(hivetop.stdout.readline())["quorum"]["up"] == 0, "its end is seen")
            Authority(tmp_path).options()  # in the same files
            queen.start()
            await_(lambda: json.loads(hivetop.stdout.readline())["quorum"]["up"] == 1, "the new one is seen")
        finally:
            hivetop.kill()


@pytest.mark.parametrize(
    "kind, sentence",
    [
        ("other", "its certificate was signed by another CA than this cluster's"),
        ("old", "your certificate has expired"),
        ("units", "your certificate is that of a drone: it does not make you a queen"),
        ("drone", "your certificate is that of a drone: it does not make you a queen"),
    ],
)
def test_a_queen_with_a_wrong_certificate_is_refused(start_cluster, tmp_path, kind, sentence):
    """Although it has the token. The clock of the one with the old certificate is slow, or it would not start."""
    if kind == "old" and SLOWNESS > 1:
        pytest.skip("a sanitizer wants to be the first library")
    long_ago, environment = wrong_clock(tmp_path, -48 * HOUR_S), wrong_clock(tmp_path, -47 * HOUR_S)
    authority = Authority(tmp_path, environment=long_ago)
    good = authority.options("good", environment=long_ago)
    cluster = start_cluster(queens=1, queen_options=good, authority=authority.path)
    queen = cluster.await_leader()
    options = {
        "other": lambda: Authority(tmp_path, "other").options(),
        "old": lambda: authority.options("old", days=1, environment=long_ago),
        "units": lambda: authority.options("units", unit="ops/OU=drone/OU=west"),
        "drone": lambda: authority.options("drone", unit="drone"),
    }[kind]()
    cluster.queen_options = [*cluster.timers(), *options]
    if kind == "old":
        cluster.environment = {**cluster.environment, **environment}
    new = cluster.add_queen("--join", queen.address)
    await_(lambda: sentence in new.log_text(), f"it logs: {sentence}")
    assert len(queen.call("GET", "/members").json()["configuration"]["members"]) == 1


def test_a_member_logs_why_its_certificate_is_refused(authority, start_cluster):
    cluster = start_cluster(queens=2, queen_options=authority.options(), authority=authority.path)
    wrong = dict(zip(authority.options(), authority.options("drone", unit="drone")))
    queen = cluster.queens[0]
    queen.arguments = [wrong.get(word, word) for word in queen.arguments]
    queen.restart()
    await_(lambda: "your certificate is that of a drone" in queen.log_text(), "it logs the other queen's answer")


def test_who_is_refused_can_come_again_with_another_certificate(authority, start_cluster, tmp_path):
    queen = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path).await_leader()
    _, certificate, _, key, _, _ = Authority(tmp_path, "other").options()
    command = ["curl", "-sSi", "--cacert", authority.path, "--cert", certificate, "--key", key, f"https://{queen.address}/healthz"]
    answer = subprocess.run(command, capture_output=True, check=True, text=True).stdout
    assert "certificate-refused" in answer and "connection: close" in answer.lower()


def test_a_queen_that_returns_with_another_certificate_is_named_in_the_logs(authority, start_cluster, tmp_path):
    """Although it was down before, which has been logged already."""
    options = authority.options()
    cluster = start_cluster(queens=3, queen_options=options, authority=authority.path)
    leader = cluster.await_leader()
    other = next(queen for queen in cluster.queens if queen is not leader)
    other.kill()
    await_(lambda: "peer does not answer" in leader.log_text(), "the leader misses it")
    strange = dict(zip(options, Authority(tmp_path, "other").options()))
    other.arguments = [strange.get(word, word) for word in other.arguments]
    other.start()
    await_(lambda: "was signed by another CA" in leader.log_text(), "the leader says why it does not answer now")


def test_a_drone_registers_no_address_of_others(authority, start_cluster, dead_address):
    queen = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path).await_leader()
    _, certificate, _, key, _, _ = authority.options("drone", unit="drone")

    def register(address):
        command = ["curl", "-sSi", "--cacert", authority.path, "--cert", certificate, "--key", key, f"https://{queen.address}/register",
                   "-H", f"Authorization: Bearer {TOKEN}", "--json", json.dumps({"address": address})]  # fmt: skip
        return subprocess.run(command, capture_output=True, check=True, text=True).stdout

    assert '"result":"OK"' in register(dead_address)
    refusal = register("127.0.0.2:9")
    assert "certificate is not for its address, 127.0.0.2:9" in refusal
    assert "connection: close" in refusal.lower(), "after a renewal, it comes with the new certificate"


def test_a_node_whose_clock_is_behind_says_so(authority, tmp_path):
    """As a machine without a battery, before it has asked for the time."""
    if SLOWNESS > 1:
        pytest.skip("a sanitizer wants to be the first library")
    environment = {**os.environ, **wrong_clock(tmp_path, -48 * HOUR_S)}
    ended = hive("--queen", "--port", "0", "--advertise", "127.0.0.1:1", *authority.options(), environment=environment)
    assert ended.returncode == 1 and "not valid yet: check the clock of this machine" in ended.stderr.decode()


def test_certificates_that_expire_soon_are_named(start_cluster, tmp_path):
    """Nodes with certificates of the user's own refuse each other from one moment to the next."""
    if SLOWNESS > 1:
        pytest.skip("a sanitizer wants to be the first library")
    authority = Authority(tmp_path)  # for 100 days
    for days, number in ((40, 1), (90, 0)):
        options = authority.options(f"for-{days}", days=days)
        cluster = start_cluster(queens=1, drones=1, queen_options=options, drone_options=options, authority=authority.path)
        for node in (cluster.queens[0], cluster.drones[0]):
            node.environment = {**node.environment, **wrong_clock(tmp_path, 35 * 24 * HOUR_S)}
            node.restart()
            await_(node.is_up, f"{node} is up")
        cluster.await_leader()
        warnings = [warning["type"] for warning in cluster.queens[0].health()["warnings"]]
        assert warnings.count("certificate") == number
        for node in (cluster.queens[0], cluster.drones[0]):
            assert node.call("GET", "/metrics").body.count(b'hive_warning{type="certificate"} 1') == number


def test_a_node_does_not_start_with_a_useless_certificate(authority, tmp_path):
    def stderr(options):
        return hive("--queen", "--port", "0", "--advertise", "127.0.0.1:1", *options).stderr.decode()

    good = authority.options()
    old = authority.options("old", days=1, environment=wrong_clock(tmp_path, -48 * HOUR_S))
    assert "ca-old.pem has expired" in stderr(old)
    ended = Authority(tmp_path, "ended", environment=wrong_clock(tmp_path, -101 * 24 * HOUR_S))
    assert f"CA in {ended.path} has expired" in stderr(ended.options())
    assert "another CA" in stderr([*good[:4], "--tls-ca", Authority(tmp_path, "other").path])
    assert "does not belong to" in stderr([*good[:2], "--tls-key", old[3], *good[4:]])
    assert "give all three" in stderr(good[:4])
    assert "cannot be combined" in stderr([*good, "--insecure"])


@needs_hosts
def test_no_token_and_no_value_is_readable_between_machines(authority, start_cluster):
    try:
        network = Network(3)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"there can be no network namespaces here: {error}")
    try:
        options = authority.options(hosts=[host.ip for host in network.hosts])
        captures = [network.capture(host) for host in network.hosts]
        cluster = start_cluster(hosts=network.hosts, drones=3, queen_options=options, drone_options=options,
                                authority=authority.path)  # fmt: skip
        cluster.await_drones()
        environment = client(cluster, authority)
        assert hive("put", "name-of-a-key", "the-value-of-a-key", environment=environment).returncode == 0
        assert hive("submit", "--wait", "the-text-of-a-task", environment=environment).returncode == 0
        for queen in cluster.queens:
            cluster.await_caught_up(queen)
        packets = b"".join(capture.stop() for capture in captures)
        assert len(packets) > 100_000
        for text in (TOKEN, "name-of-a-key", "the-value-of-a-key", "the-text-of-a-task", "HTTP/1.1"):
            assert text.encode() not in packets
    finally:
        network.close()


def greeting():
    """The first message of a client, which makes the server sign its answer."""
    context = ssl.create_default_context()
    context.set_ecdh_curve("prime256v1")  # the server's own choice: else it first asks for another message
    sent = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), sent, server_hostname="127.0.0.1").do_handshake()
    return sent.read()


def test_many_handshakes_at_once_do_not_depose_the_leader(authority, start_cluster):
    """Everybody can begin one. A hundred with this key held the leader's loop for more than a second."""
    cluster = start_cluster(queens=3, queen_options=[*authority.options(key=SLOW_KEY), "--election-timeout", f"{600 * SLOWNESS}-{750 * SLOWNESS}ms"],
                            authority=authority.path)
    leader = cluster.await_leader()
    term = leader.health()["term"]
    host, port = leader.address.split(":")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S)) for _ in range(100)]
        data = greeting()
        for client in clients:
            client.sendall(data)
        assert leader.health()["term"] == term  # the newest comes first
        assert clients[0].recv(1)
    assert leader.health()["term"] == term


def test_answers_that_nobody_reads_do_not_use_up_the_descriptors(authority, start_cluster):
    """After its connection was closed, the rest of an answer waited for five seconds, and nothing limited these."""
    cluster = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path, descriptors=400)
    queen = cluster.await_leader()
    host, port = queen.address.split(":")
    context, most = ssl.create_default_context(cafile=authority.path), 0
    own = len(os.listdir(f"/proc/{queen.process.pid}/fd"))
    with contextlib.ExitStack() as stack:
        for _ in range(300):
            plain = stack.enter_context(socket.socket())
            plain.settimeout(PATIENCE_S)
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 88)  # so that the system's buffers are small
            plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2048)
            plain.connect((host, int(port)))
            client = stack.enter_context(context.wrap_socket(plain, server_hostname=host))
            client.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n" * 80)
            most = max(most, len(os.listdir(f"/proc/{queen.process.pid}/fd")))
    # Half of the limit is for connections, which take three each. The one that makes room is closed after the new one was
    # accepted, and the queen opens a file or two for a moment, as for /metrics.
    connections = 400 // 2 // 3
    assert 2 * connections < most <= own + 3 * (connections + 1) + 2


@pytest.mark.parametrize("make", [make_costly, make_long])
@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_a_certificate_that_is_costly_to_check_is_refused_at_once(authority, start_cluster, tmp_path, version, make):
    """With a longer key, or a certificate of this size, a single connection deposed the leader."""
    queen = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path).await_leader()
    host, port = queen.address.split(":")
    context = ssl.create_default_context(cafile=authority.path)
    context.maximum_version = version
    context.load_cert_chain(*make(tmp_path))
    with socket.create_connection((host, int(port)), PATIENCE_S) as plain, pytest.raises((ssl.SSLError, ConnectionError)):
        connection = context.wrap_socket(plain, server_hostname=host)
        connection.sendall(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
        assert not connection.recv(1000)
        raise ConnectionResetError  # the server has closed it without an answer
    assert queen.health()["status"] == "READY"


def test_a_client_refuses_certificates_that_take_long_to_read(authority, tmp_path):
    """A drone with such a chain behind its own certificate deposed one leader after the other."""
    _, certificate, _, key, _, _ = authority.options()
    long, _ = make_long(tmp_path)
    chain = tmp_path / "chain.pem"
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(PATIENCE_S)
        address = f"127.0.0.1:{server.getsockname()[1]}"
        environment = {**os.environ, "HIVE_CONNECT": address, "HIVE_TOKEN": TOKEN, "HIVE_TLS_CA": authority.path}
        for files, is_accepted in (([certificate], True), ([certificate, long], False)):
            chain.write_text("".join(pathlib.Path(file).read_text(encoding="ascii") for file in files))
            context.load_cert_chain(chain, key)
            with subprocess.Popen([f"{BUILD}/bin/hive", "get", "key"], env=environment, stderr=subprocess.DEVNULL) as client_process:
                try:
                    with context.wrap_socket(server.accept()[0], server_side=True) as connection:
                        assert bool(connection.recv(1000)) == is_accepted
                except (ssl.SSLError, ConnectionError):
                    assert not is_accepted
                client_process.kill()
