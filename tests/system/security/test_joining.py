"""Machines that join a cluster with a token, and the certificates that the cluster makes for them."""

import base64
import hashlib
import http.server
import os
import pathlib
import pty
import shutil
import signal
import ssl
import subprocess
import threading
import time

import pytest
from certificates import Authority
from cluster import BUILD, HIVE, PATIENCE_S, SLOWNESS, TOKEN, Cluster, await_, free_port
from hosts import Network, needs_hosts
from machines import Machine, commands, read_commands
from preload import build_library
from wrong_clock import wrong_clock

HOUR_S = 3600

JOIN_S = 15  # a node that joins, or renews its certificate, waits this long for the queens


@pytest.fixture
def network():
    try:
        made = Network(3)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"there can be no network namespaces here: {error}")
    yield made
    made.close()


class CalmMachine(Machine):
    """Its queens have calm timers, like those of start_cluster."""

    def start(self, *words, **options):
        return super().start(*words, *(Cluster.calm_timers() if "--queen" in words else ()), **options)


@pytest.fixture
def machines(network, tmp_path):
    return [CalmMachine(host, tmp_path / host.name) for host in network.hosts]


@needs_hosts
def test_one_command_on_each_machine(machines, network):
    captures = [network.capture(host) for host in network.hosts]
    first, second, third = machines
    terminal, other_end = pty.openpty()
    first.start("--queen", "--listen", f"{first.host.ip}:8080", stdout=other_end)
    os.close(other_end)
    shown = read_commands(terminal)
    as_queen, as_drone = commands(first)
    assert f"  hive {' '.join(as_queen)}" in shown.splitlines()
    second.start(*as_queen)
    third.start(*as_queen)
    await_(lambda: first.hive("members").stdout.count("voter") == 3, "all queens have joined")
    as_drone = commands(first)[1]
    assert all(f"{machine.host.ip}:8080" in as_drone for machine in machines), "the drone knows all of them"
    drone, _ = third.start(*as_drone)
    for machine in machines:
        machine.do("wait", "--queens", "3")
    await_(lambda: first.hive("wait", "--drones", "1").returncode == 0, "the drone has registered")
    with open(f"/proc/{drone.pid}/cmdline", encoding="ascii") as command_line:
        assert as_drone[-1] not in command_line.read(), "other users cannot read the token"
    assert second.hive("put", "name-of-a-key", "the-value-of-a-key").returncode == 0
    assert third.hive("get", "name-of-a-key").stdout.strip() == "the-value-of-a-key"
    hivetop = os.path.join(BUILD, "bin", "hivetop")
    await_(lambda: "queens 3/3" in second.hive("--once", program=hivetop).stdout, "all queens answer hivetop in time")
    assert first.hive("submit", "--wait", "the-text-of-a-task").returncode == 0
    packets = b"".join(capture.stop() for capture in captures)
    secrets = [(first.directory / "hive" / ".joined" / "token").read_text(), *as_queen[-1].split("-")[3:4], *as_drone[-1].split("-")[3:4]]
    assert len(packets) > 50_000
    for text in (*secrets, "name-of-a-key", "the-value-of-a-key", "the-text-of-a-task", "PRIVATE KEY"):
        assert len(text) > 8 and text.encode() not in packets


SLOW_LINKS = """
#include <fcntl.h>
#include <unistd.h>

int symlink(const char *target, const char *path)
{
    int result = symlinkat(target, AT_FDCWD, path);
    sleep(2);
    return result;
}
"""


@needs_hosts
def test_a_machine_has_the_rights_of_its_queen_if_its_drone_starts_at_the_same_time(machines, tmp_path):
    first, second, _ = machines
    first.start("--queen", "--listen", f"{first.host.ip}:8080")
    as_queen, as_drone = commands(first)
    usual = second.environment
    second.environment = usual | {"LD_PRELOAD": build_library(tmp_path, "slow_links", SLOW_LINKS), "ASAN_OPTIONS": "verify_asan_link_order=0"}
    second.start(*as_drone)
    second.environment = usual
    await_(lambda: list(second.directory.glob("hive/.joined*")), "the drone has begun to make its link")
    second.start(*as_queen)
    first.do("wait", "--drones", "1", f"--timeout={PATIENCE_S}s")
    await_(lambda: second.hive("put", "a", "1").returncode == 0, "the machine may write")


@needs_hosts
def test_data_is_moved_saved_and_restored_between_machines(machines, network, tmp_path):
    first, second, third = machines

    def hive(verb, *words):
        result = first.hive(verb, f"--timeout={PATIENCE_S}s", *words)
        assert result.returncode == 0, result
        return result.stdout

    def tables(machine):
        return [path.read_text() for path in machine.directory.glob("hive/nodes/*/service-data/db.1-*/files/table")]

    first.start("--queen", "--listen", f"{first.host.ip}:8080")
    as_drone = [*commands(first)[1], "--allow=exec"]
    second.start(*as_drone, "--name=old")
    assert first.hive("run", "--wait", "--name=db", "--data", "--", "sleep", "infinity").returncode == 0
    third.start(*as_drone, "--name=new")
    hive("wait", "--drones=2")
    capture, table = network.capture(first.host), "a-row-of-the-table\n" * 200_000
    hive("exec", "db", "--", "sh", "-c", "yes a-row-of-the-table | head -n 200000 > $HIVE_DATA/table")
    assert "verified" in hive("data", "move", "db.1", "new")
    assert (tables(second), tables(third)) == ([], [table])
    hive("data", "save", "db.1", tmp_path / "db.tar")
    assert "verified" in hive("data", "restore", "db.1", tmp_path / "db.tar", "old")
    hive("data", "discard", "db.1", "new")
    assert (tables(second), tables(third)) == ([table], [])
    assert hive("exec", "db", "--", "sh", "-c", "wc -l < $HIVE_DATA/table") == "200000\n"
    packets = capture.stop()
    assert len(packets) > 50_000 and b"a-row-of-the-table" not in packets


@needs_hosts
def test_the_first_machine_finds_the_cluster_without_its_queen(machines):
    first, second, third = machines
    words = "--queen", "--listen", f"{first.host.ip}:8080"
    queen, _ = first.start(*words)
    as_queen = commands(first)[0]
    second.start(*as_queen)
    third.start(*as_queen)
    assert first.hive("wait", "--queens", "3").returncode == 0
    queen.kill()
    queen.wait()
    queen, _ = first.start(*words)
    assert first.hive("wait", "--queens", "3").returncode == 0
    queen.kill()
    queen.wait()
    result = first.hive("put", "a", "b")
    assert result.returncode == 0, result


@needs_hosts
def test_drones_without_a_fixed_port_join_although_their_list_begins_with_another_cluster(machines, tmp_path):
    first, second, third = machines
    for machine in (first, second):
        machine.start("--queen", "--listen", f"{machine.host.ip}:8080")
    as_drone = commands(first)[1]
    commands(second)
    as_drone.insert(as_drone.index("--queen-host") + 1, f"{second.host.ip}:8080")
    for number in range(2):
        third.start(*as_drone, "--port", "0", "--data-dir", str(tmp_path / f"drone{number}"))
    await_(lambda: first.hive("wait", "--drones", "2", "--timeout", "1s").returncode == 0, "both have registered")


@needs_hosts
def test_a_token_to_join_may_stay_in_the_environment(machines):
    """It is for nodes. Clients that took it for the cluster's own token would be refused."""
    first, second, _ = machines
    first.start("--queen", "--listen", f"{first.host.ip}:8080")
    *words, _, second.environment["HIVE_TOKEN"] = commands(first)[0]
    second.start(*words)
    assert second.hive("wait", "--queens", "2").returncode == 0
    result = second.hive("put", "a", "b")
    assert result.returncode == 0, result


@needs_hosts
def test_nodes_can_use_the_port_of_https(machines):
    """Firewalls often let nothing else pass. Clients omit it in the header Host, which is signed."""
    first, second, _ = machines
    first.start("--queen", "--listen", f"{first.host.ip}:443")
    second.start(*commands(first)[0], "--port", "443")
    assert second.hive("wait", "--queens", "2").returncode == 0
    assert second.hive("put", "a", "b").returncode == 0


@needs_hosts
def test_the_first_queen_prints_the_commands_also_if_it_could_not_listen_at_first(machines):
    first = machines[0]
    words = "--queen", "--listen", "10.99.0.1:8080"
    assert "cannot listen" in first.hive(*words).stderr
    subprocess.run([*first.host.enter, "ip", "address", "add", "10.99.0.1/24", "dev", "lo"], check=True)
    terminal, other_end = pty.openpty()
    first.start(*words, stdout=other_end)
    os.close(other_end)
    read_commands(terminal)


@needs_hosts
def test_queens_with_the_same_list_need_no_option_for_their_own_address(machines, tmp_path):
    (tmp_path / "token").write_text(TOKEN)
    (tmp_path / "token").chmod(0o600)
    queens = [f"{machine.host.ip}:8080" for machine in machines]
    for machine in machines:
        machine.start("--queen", "--insecure", "--token-file", str(tmp_path / "token"), "--queen-list", *queens)
        machine.environment["HIVE_CONNECT"] = queens[0]
    assert machines[1].hive("wait", "--queens", "3").returncode == 0


@needs_hosts
@pytest.mark.parametrize("words", ["--queen --insecure --queen-list", "--queen --join", "--queen-host"])
def test_without_a_network_a_node_ends_so_that_it_is_started_again(machines, words):
    """It would be alone on 127.0.0.1, and without TLS. Debian gives the name of the machine itself such an address."""
    for queens in ("192.0.2.1:8080", "localhost:9000,192.0.2.1:8080"):
        unreachable = machines[0].hive(*words.split(), queens)
        assert unreachable.returncode == 1 and "--listen" in unreachable.stderr


@needs_hosts
def test_tokens_give_no_more_than_they_say(machines):
    first, second, third = machines
    first.start("--queen", "--listen", f"{first.host.ip}:8080")
    as_queen, as_drone = commands(first)
    address, drone_token, queen_token = f"{first.host.ip}:8080", as_drone[-1], as_queen[-1]

    def refusal(*words):
        result = second.hive(*words)
        assert result.returncode in (1, 2), result
        return result.stderr

    assert "this token is for drones" in refusal("--queen", "--join", address, "--token", drone_token)
    assert "this token is for queens" in refusal("--queen-host", address, "--token", queen_token)
    assert "this node needs a token" in refusal("--queen", "--listen", f"{second.host.ip}:8080", "--join", address)
    # Somebody who writes "queen" on the drone's token has no right to it.
    forged = drone_token.replace("hive-drone", "hive-queen")
    assert "the token differs" in refusal("--queen", "--join", address, "--token", forged)
    elsewhere = queen_token[:-64] + "0" * 64
    assert "the token is for another cluster" in refusal("--queen", "--join", address, "--token", elsewhere)
    assert "only for the address from which it connects" in refusal(
        "--queen-host", address, "--token", drone_token, "--advertise", f"{third.host.ip}:5001")

    # Its key is that of its name, and reads the output of its programs.
    third.start(*as_drone, "--name", "worker")
    await_(lambda: first.hive("wait", "--drones", "1").returncode == 0, "a drone has registered")
    assert f"a drone named worker is registered at {third.host.ip}" in refusal(*as_drone, "--name", "worker")

    new_queen, new_drone = commands(first, "rotate")
    assert new_queen != as_queen and commands(first) == [new_queen, new_drone]
    assert "this token to join was replaced" in refusal("--queen", "--join", address, "--token", queen_token)
    second.start(*new_queen)
    second.do("wait", "--queens", "2")


@pytest.mark.parametrize("status, exit_status, message", [(200, 8, b"made nevertheless"), (504, 4, b"check with 'hive token'")])
def test_a_rotation_is_sent_once_and_not_reported_as_failed(status, exit_status, message):
    """If its output cannot be written, or its outcome is unknown."""
    rotations = []

    class Leader(http.server.BaseHTTPRequestHandler):
        def answer(self, code, body):
            self.send_response(code)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self):
            self.answer(200, b'{"status": "READY", "mode": "QUEEN", "raft_state": "LEADER", "term": 1}')

        def do_POST(self):
            rotations.append(self.rfile.read(int(self.headers["Content-Length"])))
            self.answer(status, b'{"queen": "q", "drone": "d", "queens": ["127.0.0.1:8080"]}')

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Leader) as server, open("/dev/full", "wb") as full:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        command = [HIVE, "token", "rotate", "--timeout", f"{10 * SLOWNESS}s", f"--connect=127.0.0.1:{server.server_port}"]
        clean = {name: value for name, value in os.environ.items() if name == "HIVE_TEST" or not name.startswith("HIVE_")}
        result = subprocess.run(command, env=clean, stdout=full, stderr=subprocess.PIPE, timeout=PATIENCE_S, check=False)
        server.shutdown()
    assert (result.returncode, len(rotations)) == (exit_status, 1) and message in result.stderr, result


@needs_hosts
def test_tokens_stay_good_if_all_keys_are_deleted(machines):
    first = machines[0]
    first.start("--queen", "--listen", f"{first.host.ip}:8080")
    tokens = commands(first)
    assert first.hive("put", "a", "1").returncode == 0
    assert first.hive("del", "--all").stdout == "1 deleted\n"
    key = "hive/join-tokens"
    for refused in (["del", key], ["put", key, "1"], ["txn", "del", key], ["append", "DELETE", key], ["append", "PUT", key, "1"]):
        assert "belongs to the cluster" in first.hive(*refused).stderr, refused
    assert commands(first) == tokens


def has_expired(certificate):
    """More than a second ago: until then, GnuTLS accepts it."""
    command = ["openssl", "x509", "-noout", "-checkend", "-2", "-in", str(certificate)]
    return subprocess.run(command, capture_output=True, check=False).returncode == 1


def test_a_node_that_joins_can_be_stopped(tmp_path, dead_address):
    """It tries for longer than this test waits."""
    token = f"hive-queen-1-{'0' * 32}-{'0' * 64}"
    command = [HIVE, "--queen", "--join", dead_address, "--listen", f"127.0.0.1:{free_port()}", "--token", token,
               "--data-dir", str(tmp_path / "data")]  # fmt: skip
    with subprocess.Popen(command, stderr=subprocess.PIPE) as queen:
        while b"joining" not in queen.stderr.readline():
            assert queen.poll() is None
        queen.terminate()
        try:
            assert queen.wait(JOIN_S / 2) == -signal.SIGTERM
        finally:
            queen.kill()
    first_process = ["unshare", "--pid", "--kill-child"]  # as in a container
    if subprocess.run([*first_process, "true"], capture_output=True, check=False).returncode:
        return
    with subprocess.Popen([*first_process, *command], stderr=subprocess.PIPE) as parent:
        try:
            while b"joining" not in parent.stderr.readline():
                assert parent.poll() is None
            subprocess.run(["pkill", "-TERM", "--parent", str(parent.pid)], check=True)
            assert parent.wait(JOIN_S / 2) == 128 + signal.SIGTERM
        finally:
            parent.kill()


@needs_hosts
@pytest.mark.slow
def test_a_drone_that_renews_its_certificate_can_be_stopped(machines):
    """The queen is frozen, so that it never answers."""
    first, second, _ = machines
    queen, _ = first.start("--queen", "--listen", f"{first.host.ip}:8080", "--certificate-lifetime", "6s")
    drone, log = second.start(*commands(first)[1])
    await_(lambda: "certificate renewed" in log.read_text(), "the drone runs")
    queen.send_signal(signal.SIGSTOP)
    certificate = next((second.directory / "hive" / "nodes").glob("*/tls/node.pem"))
    await_(lambda: has_expired(certificate), "it needs another one")
    drone.terminate()
    assert drone.wait(JOIN_S / 2) == 0


@needs_hosts
@pytest.mark.slow
def test_certificates_renew_themselves(machines, network):
    """Also those of nodes that were down when they expired."""
    first, second, _ = machines
    options = ("--certificate-lifetime", "6s")
    first.start("--queen", "--listen", f"{first.host.ip}:8080", *options)
    _, as_drone = commands(first)
    drone, log = second.start(*as_drone)
    await_(lambda: log.read_text().count("certificate renewed") >= 2, "the drone has renewed its certificate twice")
    drone.kill()
    drone.wait()
    certificate = next((second.directory / "hive" / "nodes").glob("*/tls/node.pem"))
    await_(lambda: has_expired(certificate), "its certificate has expired")
    # With this lifetime, the warning can come just before a renewal.
    await_(lambda: (status := first.hive("status")).returncode == 0 and "expire" not in status.stdout, "the queen has a new one")
    _, log = second.start("--queen-host", f"{first.host.ip}:8080", "--listen", f"{second.host.ip}:5001")
    await_(lambda: "registered" in log.read_text(), "the drone is back, without a token")


@needs_hosts
def test_a_running_drone_whose_certificate_expired_without_a_leader_gets_a_new_one(machines):
    first, second, _ = machines
    as_first = ("--queen", "--listen", f"{first.host.ip}:8080", "--certificate-lifetime", "6s")
    queen, _ = first.start(*as_first)
    _, as_drone = commands(first)
    _, log = second.start(*as_drone)
    await_(lambda: "certificate renewed" in log.read_text(), "the drone runs")
    queen.kill()
    queen.wait()
    certificate = next((second.directory / "hive" / "nodes").glob("*/tls/node.pem"))
    await_(lambda: has_expired(certificate), "its certificate has expired")
    first.start(*as_first)
    await_(lambda: not has_expired(certificate), "it has a new one")
    await_(lambda: first.hive("wait", "--drones", "1").returncode == 0, "it has registered again")


@needs_hosts
@pytest.mark.slow
def test_a_drone_renews_its_certificate_also_when_the_queens_of_its_options_are_gone(machines):
    first, second, third = machines
    lifetime = ("--certificate-lifetime", "6s")
    queen, _ = first.start("--queen", "--listen", f"{first.host.ip}:8080", *lifetime)
    as_queen, as_drone = commands(first)
    second.start(*as_queen, *lifetime)
    _, log = third.start(*as_drone)
    await_(lambda: first.hive("members").stdout.count("voter") == 2, "the second queen has a vote")
    await_(lambda: first.hive("members", "transfer", f"{second.host.ip}:8080").returncode == 0, "the second leads")
    await_(lambda: f"registered queen={second.host.ip}" in log.read_text(), "the drone knows the second")
    await_(lambda: second.hive("members", "remove", f"{first.host.ip}:8080").returncode == 0, "the first has left")
    queen.kill()
    queen.wait()
    renewed = log.read_text().count("certificate renewed")
    await_(lambda: log.read_text().count("certificate renewed") >= renewed + 2, "it renews its certificate")


@needs_hosts
@pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer wants to be the first library")
def test_a_drone_with_a_wrong_clock_does_not_ask_on_and_on(machines, tmp_path):
    """For it, new certificates are old ones."""
    first, second, _ = machines
    _, log = first.start("--queen", "--listen", f"{first.host.ip}:8080")
    _, as_drone = commands(first)
    second.environment.update(wrong_clock(tmp_path, 70 * 24 * HOUR_S))
    began = time.monotonic()
    second.start(*as_drone)
    for _ in range(20):
        assert first.hive("submit", "--wait", "text").returncode == 0
    assert 1 <= log.read_text().count("certificate issued") <= 4 + (time.monotonic() - began) // 10  # it asks every 10 s


@needs_hosts
@pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer wants to be the first library")
@pytest.mark.parametrize("days_ahead", [(0, 70, 0), (70, 0)], ids=["later", "from the beginning"])
def test_a_queen_renews_a_certificate_that_was_made_while_its_clock_was_ahead(machines, tmp_path, days_ahead):
    """It is not valid yet, so nobody accepts it. The authority's own, from the first start, is never renewed."""
    first, _, _ = machines
    as_first = ("--queen", "--listen", f"{first.host.ip}:8080")
    for days in days_ahead:
        first.environment.update(wrong_clock(tmp_path, days * 24 * HOUR_S))
        queen, log = first.start(*as_first)
        await_(lambda: queen.poll() is not None or "state=LEADER" in log.read_text(), "it leads, or has ended")
        assert queen.poll() is None, log.read_text()
        queen.kill()
        queen.wait()
    assert "certificate renewed" in log.read_text()


@needs_hosts
def test_a_drone_says_why_it_gets_no_new_certificate(machines):
    first, second, _ = machines
    first.start("--queen", "--listen", f"{first.host.ip}:8080")
    _, as_drone = commands(first)
    drone, log = second.start(*as_drone)
    await_(lambda: "registered" in log.read_text(), "the drone has joined")
    drone.terminate()
    drone.wait()
    second.environment["HIVE_TOKEN"] = "another-secret-word"
    drone, log = second.start(*as_drone[:2])
    await_(lambda: "certificate not renewed yet" in log.read_text(), "it logs the reason")
    assert "the token differs" in log.read_text()
    drone.terminate()
    drone.wait()
    second.environment["HIVE_TOKEN"] = (first.directory / "hive" / ".joined" / "token").read_text()
    drone, log = second.start(*as_drone[:2])
    await_(lambda: "certificate renewed" in log.read_text(), "the cluster's own token is good, too")
    assert "not renewed" not in log.read_text()
    assert first.hive("submit", "--wait", "text").returncode == 0
    with open(f"/proc/{drone.pid}/environ", encoding="utf-8") as variables:
        assert second.environment["HIVE_TOKEN"] not in variables.read(), "programs of tasks cannot read it there"


@needs_hosts
def test_a_queen_that_has_lost_its_certificate_keeps_its_authority(machines):
    first, second, _ = machines
    as_first = ("--queen", "--listen", f"{first.host.ip}:8080")
    queen, _ = first.start(*as_first)
    _, as_drone = commands(first)
    second.start(*as_drone)
    assert first.hive("submit", "--wait", "text").returncode == 0
    queen.terminate()
    queen.wait()
    files = first.directory / "hive" / ".joined"
    authority = (files / "ca.pem").read_text()
    (files / "node.pem").unlink()
    first.start(*as_first)
    assert first.hive("submit", "--wait", "text").returncode == 0, "its drone still trusts it"
    assert (files / "ca.pem").read_text() == authority


@needs_hosts
def test_a_drone_with_damaged_files_does_not_start_and_says_what_to_do(machines):
    """What is left of its key would be its password."""
    first, second, _ = machines
    first.start("--queen", "--listen", f"{first.host.ip}:8080")
    _, as_drone = commands(first)
    drone, _ = second.start(*as_drone)
    assert first.hive("submit", "--wait", "text").returncode == 0
    drone.terminate()
    drone.wait()
    files = next((second.directory / "hive" / "nodes").glob("*/tls"))
    for name, size in ("token", 0), ("ca.pem", 0), ("node-key.pem", 0), ("token", 8):
        whole = (files / name).read_bytes()
        (files / name).write_bytes(whole[:size])
        result = second.hive(*as_drone)
        assert result.returncode == 1 and name in result.stderr and f"delete {files}, and" in result.stderr, result
        (files / name).write_bytes(whole)
    (files / "second-token").write_text("drone:a")
    assert "second-token is damaged" in second.hive(*as_drone).stderr
    shutil.rmtree(files)
    second.start(*as_drone)
    assert first.hive("submit", "--wait", "text").returncode == 0


@needs_hosts
def test_a_queen_with_damaged_files_does_not_start_and_says_what_to_do(machines):
    """Without the key of the authority, it would run, but no node could join or renew its certificate."""
    first, second, _ = machines
    first.start("--queen", "--listen", f"{first.host.ip}:8080")
    as_queen, _ = commands(first)
    queen, _ = second.start(*as_queen)
    first.do("wait", "--queens", "2")
    queen.terminate()
    queen.wait()
    files = next((second.directory / "hive" / "nodes").glob("*/tls"))
    for name in "token", "ca.pem", "ca-key.pem":
        for damage in (lambda path: path.write_text("")), pathlib.Path.unlink:
            damage(files / name)
            result = second.hive(*as_queen)
            assert result.returncode == 1 and f"{name} is " in result.stderr and "from another queen" in result.stderr, result
            shutil.copy(first.directory / "hive" / ".joined" / name, files)
    authority = (files / "ca.pem").read_text()
    (files / "ca.pem").write_text(with_a_wrong_bit(authority))  # in its serial number
    assert "ca.pem is damaged: copy it" in second.hive(*as_queen).stderr
    (files / "ca.pem").write_text(authority)
    (files / "node-key.pem").write_text("")
    assert f"delete {files}/node.pem" in second.hive(*as_queen).stderr
    (files / "node.pem").unlink()
    second.start(*as_queen)
    await_(lambda: first.hive("put", "a", "1").returncode == 0, "the queen is back")


def with_a_wrong_bit(key):
    """The private number is changed, and the public key beside it is not."""
    begin, *lines, end = key.splitlines()
    data = bytearray(base64.b64decode("".join(lines)))
    data[20] ^= 1
    return f"{begin}\n{base64.encodebytes(data).decode()}{end}\n"


@needs_hosts
def test_the_first_queen_keeps_its_authority_if_other_files_are_lost_or_wrong(machines):
    first = machines[0]
    as_first = "--queen", "--listen", f"{first.host.ip}:8080"
    queen, _ = first.start(*as_first)
    await_(lambda: first.hive("put", "a", "1").returncode == 0, "it leads")
    queen.terminate()
    queen.wait()
    files = first.directory / "hive" / ".joined"
    key = (files / "ca-key.pem").read_text()
    shutil.copy(files / "node-key.pem", files / "ca-key.pem")
    assert "ca-key.pem is not the key of ca.pem" in first.hive(*as_first).stderr
    (files / "ca-key.pem").write_text(key)
    for name in "ca-key.pem", "node-key.pem":
        whole = (files / name).read_text()
        (files / name).write_text(with_a_wrong_bit(whole))
        assert f"{name} is damaged" in first.hive(*as_first).stderr
        (files / name).write_text(whole)
    (files / "node.pem").unlink()
    for name in "ca.pem", "ca-key.pem":
        (files / name).rename(files / f"{name}.away")
    assert "ca.pem is missing" in first.hive(*as_first).stderr
    for name in "ca.pem", "ca-key.pem":
        (files / f"{name}.away").rename(files / name)
    (files / "token").unlink()
    assert "token is missing" in first.hive(*as_first).stderr
    assert (files / "ca-key.pem").read_text() == key
    (files / "token").write_text("f")
    _, log = first.start(*as_first)
    await_(lambda: "the token is short" in log.read_text(), "it warns")


@needs_hosts
def test_a_queen_whose_join_was_interrupted_founds_no_second_cluster(machines, tmp_path):
    """It would have the same authority and token, so no client would notice."""
    first, second, _ = machines
    first.start("--queen", "--listen", f"{first.host.ip}:8080")
    as_queen = [*commands(first)[0], "--data-dir", str(tmp_path / "data")]
    blocker, log = second.start("--queen", "--listen", f"{second.host.ip}:8080", "--data-dir", str(tmp_path / "blocker"))
    await_(lambda: "started" in log.read_text(), "the port is taken")
    assert "cannot listen" in second.hive(*as_queen).stderr
    blocker.terminate()
    blocker.wait()
    for has_certificate in True, True, False:  # the second time, it has an empty log, too
        if not has_certificate:
            (tmp_path / "data" / "tls" / "node.pem").unlink()
        alone, log = second.start("--queen", "--listen", f"{second.host.ip}:8080", *as_queen[-2:])
        await_(lambda: "start it with --join" in log.read_text() or "group formed" in log.read_text(), "it decides")
        alone.terminate()
        alone.wait()
        assert "group formed" not in log.read_text()
    second.start(*as_queen)
    assert first.hive("wait", "--queens", "2").returncode == 0


@needs_hosts
def test_a_backup_becomes_a_cluster_that_others_can_join(machines, tmp_path):
    first, second, _ = machines
    address = f"{first.host.ip}:8080"
    queen, _ = first.start("--queen", "--listen", address)
    commands(first)
    assert first.hive("put", "a", "1").returncode == 0
    assert first.hive("snapshot", "save", str(tmp_path / "backup")).returncode == 0
    old = commands(first)[0]
    authority = first.directory / "hive" / "old.pem"
    authority.write_bytes((first.directory / "hive" / ".joined" / "ca.pem").read_bytes())
    queen.terminate()
    queen.wait()
    first.start("--queen", "--listen", address, "--data-dir", str(tmp_path / "new"), "--restore", str(tmp_path / "backup"))
    new = commands(first)[0]
    assert "another cluster" in second.hive(*old).stderr
    first.environment.update(HIVE_CONNECT=address, HIVE_TLS_CA=str(authority))
    assert "its certificate was signed by another CA than this cluster's" in first.hive("status").stdout
    second.start(*new)
    await_(lambda: second.hive("get", "a").stdout.strip() == "1", "the second machine has the restored state")


@needs_hosts
def test_the_last_queen_keeps_the_certificates_when_it_continues_alone(machines):
    first, second, third = machines
    options = ("--queen", "--listen", f"{first.host.ip}:8080")
    queen, _ = first.start(*options)
    as_queen, as_drone = commands(first)
    lost, _ = second.start(*as_queen)
    third.start(*as_drone)
    await_(lambda: first.hive("members").stdout.count("voter") == 2, "the second queen has a vote")
    first.do("wait", "--drones", "1")
    assert first.hive("put", "a", "1").returncode == 0
    for process in (lost, queen):
        process.kill()
        process.wait()
    shutil.rmtree(second.directory / "hive")
    first.start(*options, "--force-new-cluster")
    await_(lambda: first.hive("get", "a").stdout.strip() == "1", "the last queen continues")
    await_(lambda: first.hive("wait", "--drones", "1").returncode == 0, "its drone has come back")
    second.start(*commands(first)[0])
    await_(lambda: second.hive("get", "a").stdout.strip() == "1", "others can join it")


@needs_hosts
def test_a_restored_cluster_keeps_its_drones_if_it_gets_the_old_certificates(machines, tmp_path):
    first, _, third = machines
    old, new, backup = (tmp_path / name for name in ("old", "new", "backup"))
    options = ("--queen", "--listen", f"{first.host.ip}:8080", "--data-dir")
    queen, _ = first.start(*options, str(old))
    before = commands(first)
    third.start(*before[1])
    await_(lambda: first.hive("wait", "--drones", "1").returncode == 0, "the drone is there")
    queen.kill()
    queen.wait()
    assert first.hive("snapshot", "save", str(backup), "--data-dir", str(old)).returncode == 0
    new.mkdir()
    shutil.copytree(old / "tls", new / "tls")
    first.start(*options, str(new), "--restore", str(backup))
    await_(lambda: first.hive("wait", "--drones", "1").returncode == 0, "the drone has come back")
    assert commands(first)[0] != before[0], "the tokens to join may have been revoked after the backup"


@needs_hosts
def test_the_token_of_the_cluster_can_be_changed(machines, tmp_path):
    """With three restarts, as docs/operations.md says. The drone's key follows it, and the drone runs tasks all the time.
    Clients with either token can read their output."""
    first, second, _ = machines
    options = ("--queen", "--listen", f"{first.host.ip}:8080", "--data-dir", str(tmp_path / "queen"))
    queen, _ = first.start(*options)
    drone_options = [*commands(first)[1], "--allow", "exec"]
    drone, log = second.start(*drone_options)
    key = await_(lambda: next((second.directory / "hive" / "nodes").glob("*/tls/token"), None), "the drone has a key")
    first_key = key.read_text()
    (tmp_path / "old").write_bytes((tmp_path / "queen/tls/token").read_bytes())
    (tmp_path / "new").write_text("another-secret-word")
    steps = (["old", "new"], ["new", "old"], ["new"])
    for number, files in enumerate(steps):
        queen.terminate()
        queen.wait()
        given = [word for option, file in zip(("--token-file", "--second-token-file"), files)
                 for word in (option, str(tmp_path / file))]  # fmt: skip
        queen, _ = first.start(*options, *given)
        assert first.hive("submit", "--wait", "before").returncode == 0, f"step {number + 1}: the drone was not restarted yet"
        drone.terminate()
        drone.wait()
        drone, log = second.start(*drone_options)
        await_(lambda: "registered" in log.read_text(), f"the drone registers after step {number + 1}")
        assert (key.read_text() != first_key) == (files[0] == "new")
        assert first.hive("submit", "--wait", "after").returncode == 0, f"step {number + 1}"
        for file in files:
            first.environment["HIVE_TOKEN"] = (tmp_path / file).read_text()
            assert first.hive("run", "-w", "--", "echo", "text").stdout == "text\n", f"step {number + 1}, {file} token"
        del first.environment["HIVE_TOKEN"]
    drone.terminate()
    drone.wait()
    key.write_text(first_key)  # as if it had been off all the time
    second.environment["HIVE_TOKEN"] = "another-secret-word"
    drone, _ = second.start(*drone_options[:2])
    assert first.hive("submit", "--wait", "last").returncode == 0
    assert key.read_text() != first_key


def files_in(directory):
    return {file.name: file.read_bytes() for file in directory.iterdir()}


@needs_hosts
def test_a_drone_refuses_the_directory_of_a_queen(machines, tmp_path):
    first = machines[0]
    first.start("--queen", "--listen", f"{first.host.ip}:8080", "--data-dir", str(tmp_path / "queen"))
    as_drone = commands(first)[1]
    before = files_in(tmp_path / "queen/tls")
    for words in (as_drone, as_drone[:2]):
        drone, log = first.start(*words, "--data-dir", str(tmp_path / "queen"))
        await_(lambda d=drone, file=log: d.poll() is not None or "started" in file.read_text(), "it starts or ends")
        assert files_in(tmp_path / "queen/tls") == before
        assert drone.wait(PATIENCE_S) and "is the data directory of a queen" in log.read_text()


@needs_hosts
def test_a_queen_refuses_the_directory_of_a_drone(machines, tmp_path):
    first = machines[0]
    first.start("--queen", "--listen", f"{first.host.ip}:8080")
    directory = ("--data-dir", str(tmp_path / "drone"))
    drone, log = first.start(*commands(first)[1], *directory)
    await_(lambda: "started" in log.read_text(), "the drone has started")
    drone.terminate()
    drone.wait(PATIENCE_S)
    queen, log = first.start("--queen", "--listen", f"{first.host.ip}:8081", *directory)
    await_(lambda: queen.poll() is not None or "started" in log.read_text(), "it starts or ends")
    assert "is the data directory of a drone" in log.read_text()


@needs_hosts
def test_a_second_start_at_another_address_leaves_the_certificate_alone(machines, tmp_path):
    first = machines[0]
    options = ("--queen", "--listen", f"{first.host.ip}:8080", "--data-dir", str(tmp_path / "queen"))
    first.start(*options)
    commands(first)
    before = (tmp_path / "queen/tls/node.pem").read_text()
    second = first.hive(*options, "--advertise", "192.0.2.1:8080")
    assert (tmp_path / "queen/tls/node.pem").read_text() == before
    assert second.returncode == 1 and "is locked by process" in second.stderr


@needs_hosts
def test_a_queen_that_cannot_start_changes_nothing_for_clients(machines, tmp_path):
    first = machines[0]
    options = ("--queen", "--listen", f"{first.host.ip}:8080")
    first.start(*options, "--data-dir", str(tmp_path / "queen"))
    commands(first)
    (tmp_path / "new").write_text("another-secret-word")
    same_directory = ["--data-dir", str(tmp_path / "queen"), "--token-file", str(tmp_path / "new")]
    for more, reason in (([], "in use"), (same_directory, "is locked")):
        assert reason in first.hive(*options, *more).stderr
        result = first.hive("put", "a", "1")
        assert result.returncode == 0, (more, result)


@needs_hosts
def test_a_token_in_the_environment_does_not_replace_that_of_a_queen_by_accident(machines, tmp_path):
    """It may be there for the clients of another cluster."""
    first = machines[0]
    options = ("--queen", "--listen", f"{first.host.ip}:8080", "--data-dir", str(tmp_path / "queen"))
    stored = tmp_path / "queen/tls/token"

    def starts(token, *more):
        first.environment["HIVE_TOKEN"] = token
        queen, log = first.start(*options, *more)
        await_(lambda: queen.poll() is not None or " started " in log.read_text(), "it starts or ends")
        queen.terminate()
        queen.wait()
        return "$HIVE_TOKEN differs" not in log.read_text()

    assert starts("the-first-secret-word") and starts("the-first-secret-word")
    assert not starts("another-secret-word") and stored.read_text() == "the-first-secret-word"
    shutil.copy(stored, tmp_path / "old")
    assert starts("another-secret-word", "--second-token-file", str(tmp_path / "old"))
    assert stored.read_text() == "another-secret-word"
    stored.unlink()  # as on Kubernetes
    assert starts("the-third-secret-word") and stored.read_text() == "the-third-secret-word"


class FalseQueen(http.server.BaseHTTPRequestHandler):
    """Somebody on the way to the queen, who can answer in its place."""

    def do_GET(self):
        self.server.requests += 1
        self.send_response(self.server.status)
        self.send_header("Content-Length", str(len(self.server.answer)))
        self.end_headers()
        self.wfile.write(self.server.answer)

    def log_message(self, *_):
        pass


@pytest.fixture
def false_queen(tmp_path):
    """Answers GET /ca with `status` and `answer`. Its `token` has the digest of the right authority."""
    Authority(tmp_path, "right")
    options = Authority(tmp_path, "wrong").options()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(options[1], options[3])
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), FalseQueen)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    server.requests, server.status = 0, 200
    server.right, server.wrong = ((tmp_path / name).read_text() for name in ("right.pem", "wrong.pem"))
    digest = hashlib.sha256(ssl.PEM_cert_to_DER_cert(server.right)).hexdigest()
    server.token = f"hive-drone-7-{'0' * 32}-{digest}"
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield server
    server.shutdown()
    server.server_close()


def join(queen, directory, errors=subprocess.DEVNULL):
    """Starts a drone that joins."""
    words = ["--queen-host", f"127.0.0.1:{queen.server_port}", "--token", queen.token, "--port", str(free_port()), "--data-dir"]
    environment = {**os.environ, "XDG_STATE_HOME": str(directory)}
    return subprocess.Popen([HIVE, *words, str(directory / "drone")], stderr=errors, env=environment)


def test_who_joins_trusts_only_the_authority_of_its_token(false_queen, tmp_path):
    """Whatever else somebody has put into the answer."""
    false_queen.answer = f"{false_queen.right}{false_queen.wrong}".encode()
    node = join(false_queen, tmp_path)
    saved = tmp_path / "drone/tls/ca.pem"
    text = await_(lambda: saved.exists() and saved.read_text(), "it has a certificate of the authority")
    node.kill()
    node.wait()
    assert ssl.PEM_cert_to_DER_cert(text) == ssl.PEM_cert_to_DER_cert(false_queen.right)
    assert text.count("BEGIN") == 1


def test_who_joins_survives_an_empty_answer(false_queen, tmp_path):
    false_queen.answer = b""
    node = join(false_queen, tmp_path)
    await_(lambda: false_queen.requests > 1 or node.poll() is not None, "it asks again")
    assert node.poll() is None
    node.kill()
    node.wait()


def test_who_cannot_join_learns_the_reason_that_the_queen_gave(false_queen, tmp_path):
    """For example, the queen does not know the name by which it was called."""
    false_queen.status, false_queen.answer = 421, b'{"detail": "use its IP address"}'
    node = join(false_queen, tmp_path, errors=subprocess.PIPE)
    assert "use its IP address" in node.communicate(timeout=JOIN_S + PATIENCE_S)[1].decode()
    assert node.returncode == 1
