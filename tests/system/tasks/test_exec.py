"""hive exec runs a command beside a program."""

import os
import pathlib
import signal
import subprocess

import pytest
from certificates import Authority
from cluster import HIVE, PATIENCE_S, TOKEN, await_, hive
from programs import alive, instances_of, run, start_drone, verb
from terminal import Terminal


class Web:
    def __init__(self, start_cluster, *options):
        self.cluster = start_cluster(queens=1, queen_options=["--drone-suspect=30s", "--drone-lost=60s"])
        self.drone = start_drone(self.cluster)
        self.id, self.mark = run(self.cluster, "--name=web", "--replicas=1", *options, "--", "sleep", "600")
        [self.instance] = await_(lambda: instances_of(self.cluster, self.id), "it runs")
        self.environment = {**self.cluster.environment, "HIVE_CONNECT": self.cluster.queens[0].address}

    def exec(self, *words, stdin=b""):
        return hive("exec", "web", *words, environment=self.environment, stdin=stdin)

    def start(self, script):
        """Returns once the script has printed a line."""
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        command = ["env", "--default-signal", HIVE, "exec", "--timeout=5m", "web", "sh", "-c", script]
        client = subprocess.Popen(command, env=self.environment, **pipes)
        assert client.stdout.readline()
        return client


@pytest.fixture
def web(start_cluster):
    return Web(start_cluster)


def test_a_command_has_the_directory_and_variables_of_the_instance(start_cluster, tmp_path):
    (tmp_path / "page").write_text("first\n")
    web = Web(start_cluster, "--data", "--env=PORT=$PORT_http", "--env=BOTH=$HIVE_DATA:$PORT_http", f"--copy={tmp_path}/page")
    port = web.instance["ports"]["http"]
    assert f"\0PORT={port}\0" in pathlib.Path(f"/proc/{alive(web.mark)[0]}/environ").read_text()
    result = web.exec("sh", "-c", 'cat >> page; echo $PORT "${BOTH#$HIVE_DATA}" $HIVE_TOKEN; echo no >&2; exit 7', stdin=b"more")
    assert (result.returncode, result.stdout.decode(), result.stderr) == (7, f"{port} :{port}\n", b"no\n")
    assert web.exec("cat", "page").stdout == b"first\nmore"
    assert web.exec("--interactive=no", "cat", stdin=b"unread").stdout == b""
    assert web.exec("sh", "-c", "kill -9 $$").returncode == 137
    missing = web.exec("no-such-program")
    assert missing.returncode == 127 and b"cannot run no-such-program" in missing.stderr
    assert verb(web.cluster, "logs", "web").stdout == b""


@pytest.mark.needs("root")
def test_a_command_has_the_user_of_the_instance(start_cluster):
    assert Web(start_cluster, "--user=nobody").exec("sh", "-c", "touch a && id -un > /dev/stdout").stdout == b"nobody\n"


def test_a_command_works_with_tls(start_cluster, tmp_path):
    authority = Authority(tmp_path)
    cluster = start_cluster(queens=1, queen_options=authority.options(), authority=authority.path)
    start_drone(cluster, *authority.options("drone", unit="drone"))
    environment = {**cluster.environment, "HIVE_CONNECT": cluster.queens[0].address, "HIVE_TLS_CA": authority.path}
    task = hive("run", "sleep", "600", environment=environment).stdout.decode().strip()
    cluster.await_task(task, "running")
    assert hive("exec", task, "cat", environment=environment, stdin=b"text").stdout == b"text"


def test_large_streams_arrive_whole(web):
    data = os.urandom(3 << 20)
    result = web.exec("tee", "/dev/stderr", stdin=data)
    assert result.returncode == 0 and result.stdout == data and result.stderr == data
    assert web.exec("head", "-c", "5", stdin=data).stdout == data[:5]
    assert web.exec("--tty", "seq", "100000").stdout.split(b"\r\n")[:-1] == [b"%d" % (n + 1) for n in range(100000)]


def test_a_terminal_gets_keys_and_its_size_and_is_restored(web):
    terminal = Terminal(web.environment)
    try:
        terminal.type(f'a=$(stty -g); {HIVE} exec web env PS1=in:$((1+1)) sh; s=$?; test "$a" = "$(stty -g)" && echo back:$s\n')
        terminal.await_text("in:2")
        terminal.resize(100, 30)
        terminal.type("sh -c 'until stty size | grep 100; do sleep 0.1; done; exec sleep 600'\n")
        terminal.await_text("30 100")
        terminal.press("C-c")
        await_(lambda: len(alive(web.mark)) == 2, "only the program and the shell run")
        terminal.type("exit 3\n")
        terminal.await_text("back:3")
    finally:
        terminal.close()


def test_a_terminal_has_the_modes_of_the_client(web):
    terminal = Terminal(web.environment)
    try:
        terminal.type(f"stty iutf8 erase '#'; {HIVE} exec web sh -c 'echo in:$((1+1)); head -1 | od -An -tx1'\n")
        terminal.await_text("in:2")
        terminal.type("a\xe9#b\n")
        terminal.await_text(" 61 62 0a")
    finally:
        terminal.close()


def test_a_command_ends_with_its_client(web):
    with web.start("trap 'exit 4' INT; echo; while :; do sleep 0.1; done") as client:
        client.send_signal(signal.SIGINT)
        assert client.wait(PATIENCE_S) == 4
    with web.start("trap '' HUP; setsid sleep 600 & echo; wait") as client:
        client.terminate()
        assert client.wait(PATIENCE_S) == 128 + signal.SIGTERM
    with web.start("yes") as client:
        client.stdout.close()
        assert client.wait(PATIENCE_S) == 128 + signal.SIGPIPE
    assert web.exec("sh", "-c", "sleep 600 &").returncode == 0
    await_(lambda: len(alive(web.mark)) == 1, "only the program runs", seconds=30 + PATIENCE_S)


def test_a_command_survives_its_drone_and_ends_with_its_instance(start_cluster):
    web = Web(start_cluster, "--grace=1h")
    with web.start("trap '' TERM HUP; echo; cat") as client:
        web.drone.kill()
        client.stdin.write(b"meanwhile\n")
        client.stdin.flush()
        web.drone.start()
        assert client.stdout.readline() == b"meanwhile\n"
        assert verb(web.cluster, "stop", "--wait", "web").returncode == 0
        assert client.wait(PATIENCE_S) == 125 and web.instance["id"].encode() in client.stderr.read()
    assert not alive(web.mark)
    ended = web.exec("true")
    assert ended.returncode == 125 and b"no program that runs" in ended.stderr


def test_requests_need_the_token_and_can_be_repeated(web):
    def post(body, token=TOKEN, name="a"):
        return web.drone.call("POST", f"/tasks/{web.instance['id']}/commands/{name}", body, token=token)

    def done(body):
        return await_(lambda: (answer := post(body).json()).get("served") and answer, f"{body} is done")

    start = {"argv": ["sh", "-c", "echo started >> log; cat >> log"]}
    assert post(start, token=None).status == 401
    assert [post(body).status for body in ({"argv": []}, {"argv": [1]}, {"other": 1}, {"read": 1})] == [400, 400, 400, 404]
    assert post(start, name=".a").status == 400
    for body in start, {"write": 1, "input": "once"}, {"write": 2, "input": ""}, {"read": 1}:
        assert done(body) == done(body)
    assert post({"read": 5}).status == post({"write": 3, "input": "late"}).status == 400
    post({"signal": 1})
    await_(lambda: post({}).status == 404, "the session has ended")
    post(start)
    assert web.exec("cat", "log").stdout == b"started\nonce"
    del web.environment["HIVE_TOKEN"]
    refused = web.exec("true")
    assert refused.returncode == 125 and b"token" in refused.stderr


def test_a_command_can_make_room_on_a_full_disk(start_cluster, mount_disk, tmp_path):
    cluster = start_cluster(queens=1)
    disk = mount_disk(tmp_path / "disk", "size=64m,mode=700")
    cluster.add_drone("--allow=exec", f"--data-dir={disk}/drone")
    service, _ = run(cluster, "--name=db", "--data", "--replicas=1", "--", "sleep", "600")
    await_(lambda: instances_of(cluster, service), "it runs")
    assert b"No space" in verb(cluster, "exec", "db", "sh", "-c", 'cat /dev/zero > "$HIVE_DATA/large"').stderr
    assert verb(cluster, "exec", "db", "sh", "-c", 'ls "$HIVE_DATA"').stdout == b"large\n"
    assert verb(cluster, "exec", "db", "sh", "-c", 'rm "$HIVE_DATA/large"').returncode == 0
    links = [path for path in disk.glob("drone/tasks/*/commands/*") if path.is_symlink()]
    await_(lambda: links and not any(link.exists() for link in links), "nothing stays in memory")
