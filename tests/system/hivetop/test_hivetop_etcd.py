"""The dashboard on an etcd that no launcher has started."""

import contextlib
import json
import os
import re
import select
import socket
import socketserver
import subprocess

import pytest

from certificates import Authority
from cluster import PATIENCE_S, await_, free_port, free_ports
from needs import need
from strangers import Stranger, serve
from terminal import HIVETOP, run_hivetop

ROOT = "--user=root:se:cret"
WORDS_OF_HIVE = re.compile("queen|drone|task", re.IGNORECASE)


class Etcd:
    """Members m1, m2, … Their processes end with the test."""

    def __init__(self, directory, count=1, options=(), scheme="http", access=(), host="127.0.0.1"):
        need("etcd", "etcdctl")
        self.directory, self.options, self.scheme, self.access = directory, options, scheme, list(access)
        self.addresses, self.peers, self.processes = {}, {}, {}
        for i in range(count):
            self.plan(f"m{i + 1}")
        for name in self.addresses:
            self.start(name)
        self.address = self.addresses["m1"].replace("127.0.0.1", host)
        self.control("put", "greeting", "hello")

    def plan(self, name):
        self.addresses[name], self.peers[name] = f"127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"

    def start(self, name, *options):
        url = f"{self.scheme}://{self.addresses[name]}"
        with open(self.directory / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(
                ["etcd", "--name", name, "--data-dir", self.directory / name, "--bcrypt-cost=4", "--strict-reconfig-check=false",
                 "--listen-client-urls", url, "--advertise-client-urls", url,
                 "--listen-peer-urls", self.peers[name], "--initial-advertise-peer-urls", self.peers[name],
                 "--initial-cluster", ",".join(map("=".join, self.peers.items())), *self.options, *options],
                stdout=log, stderr=log)  # fmt: skip

    def attempt(self, *arguments):
        command = ["etcdctl", f"--endpoints={self.scheme}://{self.address}", f"--command-timeout={PATIENCE_S}s"]
        return subprocess.run([*command, *self.access, *arguments], capture_output=True, text=True, check=False)

    def control(self, *arguments):
        return await_(lambda: (result := self.attempt(*arguments)).returncode == 0 and result, f"{arguments} works").stdout

    def index(self):
        """Once the member has published its version, which is its last entry of its own accord."""
        await_(lambda: re.search("set (the )?initial cluster version", (self.directory / "m1.log").read_text()), "etcd is idle")
        return json.loads(self.control("endpoint", "status", "-w", "json"))[0]["Status"]["raftIndex"]

    def require_users(self):
        self.control("user", "add", "root:se:cret")
        self.control("auth", "enable")


def watch(*arguments, **variables):
    """The last frame."""
    result = run_hivetop("--json", "-d", "0.1", f"--timeout={PATIENCE_S / 2}", *arguments, environment=os.environ | variables)
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout.splitlines()[-1])


def tunnel(address, received, only_grpc=False):
    """Another address for a member. `received` gets all that clients send."""

    class Tunnel(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.create_connection(tuple(address.split(":"))) as member:
                if only_grpc and self.request.recv(3, socket.MSG_PEEK) != b"PRI":
                    return
                while data := (sender := select.select([self.request, member], [], [])[0][0]).recv(65536):
                    (self.request if sender is member else member).sendall(data)
                    received.extend(b"" if sender is member else data)

    return serve(Tunnel)


def test_members_are_found_and_an_election_is_shown_and_recorded(tmp_path, open_terminal):
    etcd = Etcd(tmp_path, 3)
    recording = str(tmp_path / "etcd.jsonl")
    terminal = open_terminal(columns=160, rows=50)
    terminal.start("--connect", etcd.address, "--record", recording)
    terminal.await_text("WELL +all members are up; the cluster survives 1 more failure")
    assert not WORDS_OF_HIVE.search(terminal.text())
    terminal.press("?")
    terminal.await_text("hivetop: keys")
    assert not WORDS_OF_HIVE.search(terminal.text())
    terminal.press("q", "L")
    terminal.await_text("changes are off; start hivetop with --allow-changes")

    leader, term = await_(terminal.leader, "there is a leader")
    etcd.processes[leader].kill()
    successor, term = terminal.await_leader_after(term)
    terminal.await_text(f"AT RISK .*{leader} is down")
    terminal.await_text(f"{successor} became leader in term {term}")
    etcd.start(leader)
    terminal.await_text(f"{leader} is up")
    terminal.await_text("WELL")
    terminal.press("[")
    terminal.await_text("(?s)FROZEN.*MEMBERS")
    terminal.press("0", "q")
    terminal.await_prompt()

    frame = watch("--replay", recording)
    assert frame["system"] == "etcd" and frame["consensus"]["holds"] and frame["consensus"]["leaders"] >= 2
    assert {member["name"]: member["address"] for member in frame["queens"]} == etcd.addresses
    for member in frame["queens"]:
        assert "pid" not in member and ("last" in member) == (member["raft_state"] == "LEADER")
    assert run_hivetop("--replay", recording, "--export", str(tmp_path / "etcd.cast")).returncode == 0
    assert "MEMBERS 2/3" in (tmp_path / "etcd.cast").read_text()


def test_a_learner_is_promoted_and_made_leader_over_grpc(tmp_path, open_terminal):
    etcd = Etcd(tmp_path, options=["--enable-grpc-gateway=false"])
    terminal = open_terminal()
    terminal.start(etcd.address, "--allow-changes")
    terminal.await_text("members 1/1")
    etcd.plan("m2")
    added = json.loads(etcd.control("member", "add", "m2", "--learner", "--peer-urls", etcd.peers["m2"], "-w", "json"))
    terminal.await_text("was added to the cluster")
    etcd.start("m2", "--initial-cluster-state=existing")
    terminal.await_text(r"(?s)members 1/1.*WELL.*m2 learner")
    etcd.control("member", "promote", f"{added['member']['ID']:x}")
    terminal.await_text(r"(?s)members 2/2.*m2 was promoted")
    terminal.press("G", "Enter")
    terminal.await_text(f"DETAILS m2 {etcd.addresses['m2']}")
    terminal.press("Enter")
    follower = "m2" if await_(terminal.leader, "there is a leader")[0] == "m1" else "m1"
    terminal.select(follower)
    terminal.press("L")
    terminal.await_text(r"\[ No \(n\) \]")
    terminal.press("y")
    terminal.await_text(f"(?s)leader {follower}, term.*{follower} made leader")


def test_watching_writes_nothing_and_sends_no_secret(tmp_path):
    etcd = Etcd(tmp_path)
    etcd.index()
    index, received = watch(etcd.address)["commit"], bytearray()
    with tunnel(etcd.address, received) as address:
        while received.count(b"/debug/vars") < 10:
            frame = watch(address, "-n", "12", HIVE_TOKEN="ab" * 32, ETCDCTL_USER="root:se:cret")
    assert [(member["address"], member["commit"]) for member in frame["queens"]] == [(address, index)]
    assert frame["queens"][0]["usage"]["data_bytes"] > 0
    assert b"/healthz" in received and not re.search(b"(?i)authorization|cret|/health |alarm|/tasks|/events", received)

    with tunnel(etcd.address, received, only_grpc=True) as address:
        frame = watch(ETCDCTL_ENDPOINTS=address, XDG_STATE_HOME=str(tmp_path))
    assert (frame["leader_name"], frame["commit"], frame["consensus"]["holds"]) == ("m1", index, None)
    assert "last" not in frame["queens"][0] and "memory_bytes" not in frame["queens"][0]["usage"]


def test_client_certificates(tmp_path):
    authority = Authority(tmp_path)
    cert, key, ca = authority.options()[1::2]
    access = ["--cacert", ca, "--cert", cert, "--key", key]
    options = ["--cert-file", cert, "--key-file", key, "--trusted-ca-file", ca, "--client-cert-auth"]
    etcd = Etcd(tmp_path, options=options, scheme="https", access=access)
    index = etcd.index()
    assert watch(etcd.address, *access, "-n", "10")["commit"] == index
    for address in etcd.address, f"https://{etcd.address}":
        assert watch(address, ETCDCTL_CACERT=ca, ETCDCTL_CERT=cert, ETCDCTL_KEY=key)["queens"][0]["last"] == index
    assert etcd.index() == index

    def refusal(*arguments):
        return run_hivetop("--once", "--timeout=0.5", etcd.address, *arguments).stderr.decode()

    other = Authority(tmp_path, "other").path
    await_(lambda: "another CA" in refusal("--cacert", other, *access[2:]), "the member is not trusted")
    await_(lambda: "--cert" in refusal("--cacert", ca), "the missing certificate is named")
    await_(lambda: "--cacert" in refusal(), "TLS is suggested")
    screen = run_hivetop("--once", etcd.address, "--timeout=3").stdout.decode()
    assert re.search("(?s)UNKNOWN +cannot connect.*--cacert", screen) and "NO WRITES" not in screen
    assert "given together" in refusal("--cert", cert)


def test_the_authorities_of_the_machine_verify_the_name_that_was_given(tmp_path):
    cert, key, ca = Authority(tmp_path).options(hosts=["localhost"])[1::2]
    options = ["--cert-file", cert, "--key-file", key]
    etcd = Etcd(tmp_path, options=options, scheme="https", access=["--cacert", ca], host="localhost")
    assert watch(f"https://{etcd.address}", SSL_CERT_FILE=ca)["leader_name"] == "m1"
    assert watch(etcd.address, ETCDCTL_CACERT=ca)["leader_name"] == "m1"
    environment = os.environ | {"SSL_CERT_FILE": Authority(tmp_path, "other").path}

    def refusal(*arguments):
        return run_hivetop("--once", "--timeout=0.5", *arguments, environment=environment).stderr.decode()

    await_(lambda: "--cacert, or HIVE_TLS_CA" in refusal(f"https://{etcd.address}"), "the authority is unknown")
    await_(lambda: "another address" in refusal(etcd.addresses["m1"], "--cacert", ca), "the number is not the name")


@pytest.mark.parametrize("options", [["--user=root:sesame"], ["--user", "root", "--password", "sesame"]])
def test_the_password_leaves_the_command_line(options):
    with serve(Stranger) as address:
        with subprocess.Popen([HIVETOP, "--json", "-n", "999", "--timeout=0", address, *options], stdout=subprocess.PIPE) as top:
            top.stdout.readline()
            with open(f"/proc/{top.pid}/cmdline", encoding="utf-8") as file:
                command = file.read()
            top.kill()
    assert "root" in command and "sesame" not in command


@pytest.mark.needs("etcd", "etcdctl")
def test_a_member_that_the_launcher_has_not_added_is_shown(state):
    state.order("--system", "etcd", "--detach", "--queens", "1", "--port-queens", str(free_ports(3)))
    own, other = state.node("e1")["address"], f"127.0.0.1:{free_port()}"

    def is_shown():
        state.run("--endpoints", own, "member", "add", "x", "--learner", f"--peer-urls=http://{other}", program="etcdctl")
        return {member["address"] for member in json.loads(state.run("--json", program=HIVETOP).stdout)["queens"]} == {own, other}

    await_(is_shown, "it has a row")


def test_an_alarm_is_the_headline(tmp_path, open_terminal):
    etcd = Etcd(tmp_path, options=["--quota-backend-bytes=100000"])
    terminal = open_terminal()
    terminal.start(etcd.address)
    terminal.await_text("WELL")
    assert "space exceeded" in etcd.attempt("put", "large", "x" * 100000).stderr
    terminal.await_text("NO WRITES .*alarm NOSPACE on m1")
    assert watch(etcd.address)["alarms"] == ["alarm NOSPACE on m1"]
    etcd.control("alarm", "disarm")
    terminal.await_text("(?s)WELL.*alarm NOSPACE on m1 has ended")


def test_users_hide_neither_an_alarm_nor_the_loss_of_the_majority(tmp_path):
    etcd = Etcd(tmp_path, 3, options=["--quota-backend-bytes=100000"])
    leader = watch(etcd.address)["leader_name"]
    follower = next(name for name in etcd.addresses if name != leader)
    etcd.require_users()
    arguments = etcd.addresses[follower], ROOT
    assert watch(*arguments, "--require-well")["quorum"]["up"] == 3
    assert "space exceeded" in etcd.attempt(ROOT, "put", "large", "x" * 100000).stderr
    await_(lambda: "alarm disarm" in watch(*arguments)["health"]["text"], "the alarm is shown with its remedy")
    etcd.control(ROOT, "alarm", "disarm")
    await_(lambda: not watch(*arguments)["alarms"], "the alarm has ended")
    for name in etcd.addresses.keys() - {follower}:
        etcd.processes[name].kill()
    await_(lambda: watch(*arguments, "--timeout=6")["health"]["state"] in ("NO MAJORITY", "NO WRITES"), "the loss is shown")


def test_only_named_addresses_get_the_password_and_the_token():
    """These members require a user even for their status."""
    requests = []

    class Member(Stranger):
        ANSWERS = [(404, b"")]

        def do_POST(self):
            body, token = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), self.headers["Authorization"]
            requests.append((self.headers["Host"], body.get("password") or token))
            members = [{"ID": str(i), "name": f"m{i}", "clientURLs": [f"http://{at}"]} for i, at in ((1, named), (2, listed))]
            if "password" in body:
                reply = {"token": "ticket"} if body["password"] == "right" else {"code": 3, "message": "authentication failed"}
            elif token == "ticket":
                reply = {"header": {"member_id": "1"}, "leader": "1", "members": members}
            else:
                reply = {"code": 3, "message": "etcdserver: user name is empty"}
            self.send_response(400 if "code" in reply else 200)
            self.end_headers()
            self.wfile.write(json.dumps(reply).encode())

    with serve(Member) as named, serve(Member) as listed:
        frame = watch(named, "--user", "root:right", "-n", "3")
        assert frame["leader_name"] == "m1" and requests.count((named, "right")) == 1
        assert {secret for address, secret in requests if address == listed} == {None}

        def is_rejected():
            requests.clear()
            return b"the login has failed" in run_hivetop("--once", "--timeout=0.7", named, "--user", "root:wrong").stderr

        await_(is_rejected, "the password is rejected")
        assert requests.count((named, "wrong")) == 1


@pytest.mark.parametrize("gateway", ["true", "false"])
def test_one_login_serves_the_keys(tmp_path, open_terminal, gateway):
    etcd = Etcd(tmp_path, options=[f"--enable-grpc-gateway={gateway}"])
    etcd.index()
    etcd.require_users()
    index = watch(etcd.address)["commit"]
    terminal = open_terminal()
    terminal.start(etcd.address, "--user", "root")
    terminal.await_text("Password:")
    terminal.type("se:cret\n")
    terminal.await_text("WELL")
    terminal.press("b")
    terminal.await_text("greeting.*hello")
    assert watch(etcd.address)["commit"] == index + 1


def answer(number, **fields):
    peers = [{"address": f"h:{i}", "kind": "voter", "match": 9, "state": "replicate"} for i in (1, 2, 3) if i != number]
    health = {"mode": "QUEEN", "status": "READY", "id": str(number), "address": f"h:{number}", "started_at": 1, "term": 2,
              "raft_state": "LEADER" if number == 1 else "FOLLOWER", "leader": "h:1", "peers": peers,
              "log": {"commit": 9, "group": "a" * 16}}  # fmt: skip
    return {"type": "health", "node": f"h:{number}", "up": True, "health": health | fields}


ALL = [answer(1), answer(2), answer(3)]


@pytest.mark.parametrize("lines, sentence", [
    ([*ALL, answer(3, status="NOT_READY", leader="", reason_code="election-timeout")], "AT RISK .*:3: does not follow :1"),
    ([*ALL, answer(3, raft_state="LEADER")], "SAFETY VIOLATION .*both led term 2"),
    ([*ALL, answer(3, log={"commit": 8})], "SAFETY VIOLATION .*went back from commit 9"),
    ([*ALL, answer(3, log={"commit": 8}, started_at=2)], "WELL"),
    ([answer(1), {"type": "health", "node": "h:2", "error": -110}, {"type": "health", "node": "h:3", "error": -110}], "UNKNOWN"),
], ids=["isolated", "two leaders", "commit falls", "restart", "only the leader is reachable"])  # fmt: skip
def test_the_sentence_on_health(tmp_path, lines, sentence):
    header = {"type": "header", "format": "hive-trace", "version": 1, "every_answer": True, "system": "etcd"}
    path = tmp_path / "recording"
    path.write_text("".join(json.dumps(line | {"time_ms": i}) + "\n" for i, line in enumerate([header, *lines])))
    assert re.search(sentence, run_hivetop("--once", "--replay", str(path)).stdout.decode())
