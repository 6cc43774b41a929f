"""Clusters whose nodes run on other hosts, which the launcher reaches with ssh."""

import contextlib
import glob
import os
import random
import re
import signal
import socket
import ssl
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, VARIANT, await_, call, hive
from containers import pack_programs
from hosts import Network, needs_hosts
from launched import CALM_ELECTION, LAUNCHER, READY
from processes import free_ports
from ssh_hosts import SshHosts

pytestmark = [
    pytest.mark.needs("ssh", "ssh-keygen", "sshd"),
    pytest.mark.slow,
]


@pytest.fixture
def hosts(tmp_path):
    with SshHosts(tmp_path / "hosts", 3) as hosts:
        yield hosts


def options(hosts, *names):
    return ["--hosts", ",".join(names or hosts.names), "--ssh", f"ssh -F {hosts.configuration}"]


def start(state, hosts, *more):
    launcher = state.start(*options(hosts), *more)
    launcher.await_text(READY)
    return launcher


def await_nothing_left(hosts, *names):
    for name in names or hosts.names:
        try:
            await_(lambda name=name: not hosts.processes(name), f"no process is left on {name}")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{hosts.describe(name)}") from None
        assert not [file for file in hosts.files() if f"/{name}/" in file]


def await_secrets_removed(hosts, name):
    await_(lambda: not glob.glob(f"{hosts.state}/hive-hosts/*/{name}/run"), f"the nodes on {name} have ended")


def state_of(state, name):
    return state.node(name)["state"]


def test_nodes_on_other_hosts_are_controlled_like_local_ones(state, hosts):
    launcher = start(state, hosts, "--insecure", "--election-timeout", CALM_ELECTION,
                     "--ssh", f"ssh -F {hosts.configuration} -oLogLevel=info")
    assert "terminal will not be allocated" not in launcher.text
    nodes = state.ledger()["nodes"]
    assert [node["address"].rsplit(":", 1)[0] for node in nodes] == 2 * hosts.ips
    assert all(hosts.processes(name) for name in hosts.names)
    q1 = nodes[0]["address"]
    state.order("pause", "q1")
    assert state_of(state, "q1") == "paused"
    with pytest.raises(TimeoutError):
        call(q1, "GET", "/healthz", timeout=0.5)
    state.order("resume", "q1")
    state.order("kill", "q1")
    node = state.node("q1")
    assert (node["state"], node["signal"]) == ("stopped", signal.SIGKILL)
    with pytest.raises(ConnectionRefusedError):
        call(q1, "GET", "/healthz")
    assert "running" in state.order("restart", "q1")
    state.order("kill", "leader")
    assert "joined" in state.order("add", "queen", "2")
    assert len({node["address"] for node in state.ledger()["nodes"]}) == 8
    assert "started mode=QUEEN" in state.order("logs", "q5")
    assert "its data remains on its host" in state.order("remove", "d3")
    log = state.path("hive-a", "logs", "d1.log")
    os.rename(log, log + ".1")
    launcher.signal(signal.SIGHUP)
    await_(lambda: os.path.exists(log), "the log is opened again")
    state.order("stop", "d1")
    with open(log, encoding="utf-8") as file:
        assert "stopped" in file.read()
    assert launcher.end() == 0
    await_nothing_left(hosts)


@needs_hosts
def test_a_lesson_reads_keys_from_queens_on_other_hosts(state, tmp_path):
    """Beyond loopback, that needs the token."""
    with contextlib.closing(Network(3)) as network, SshHosts(tmp_path / "hosts", network=network) as hosts:
        launcher = start(state, hosts)
        assert hive("put", "a", "1", environment=state.environment).returncode == 0
        (tmp_path / "mine.lesson").write_text("title T\nawait q2.kv.a is 1\n", encoding="utf-8")
        state.order("lesson", str(tmp_path / "mine.lesson"), "--auto", "--cluster", "hive-a")
        assert launcher.end() == 0


def test_the_program_can_have_a_relative_path(state, hosts, monkeypatch):
    monkeypatch.chdir(os.path.dirname(HIVE))
    assert start(state, hosts, "--hive", "./hive").end() == 0


def test_only_the_certificates_of_queens_are_valid_for_loopback(state, hosts):
    start(state, hosts)
    context = ssl.create_default_context(cafile=os.path.join(state.ledger()["directory"], "ca.pem"))
    context.verify_flags = ssl.VERIFY_DEFAULT

    def names(node):
        host, port = state.node(node)["address"].rsplit(":", 1)
        with context.wrap_socket(socket.create_connection((host, port)), server_hostname=host) as connection:
            return {name for _, name in connection.getpeercert()["subjectAltName"]} - {host}

    assert names("q1") == {"localhost", "127.0.0.1"} and names("d1") == set()


def test_hivetop_kills_pauses_and_restarts_them(state, hosts, open_terminal):
    launcher = start(state, hosts)
    terminal = open_terminal(state.environment)
    terminal.start()
    terminal.await_queens(3)
    terminal.select("q2")
    terminal.press("P")
    terminal.await_text(r"Pause q2 .*\?")
    terminal.press("y")
    await_(lambda: "PAUSED" in terminal.row("q2"), "q2 is paused")
    terminal.press("K")
    terminal.await_text(r"Kill q2 .*\?")
    terminal.press("y")
    await_(lambda: "DOWN" in terminal.row("q2"), "q2 has ended")
    terminal.press("R")
    if "?" in terminal.await_text(r"Restart q2 .*\?|queens 3/3")[0]:  # the launcher has not heard of its end yet
        terminal.press("y")
    terminal.await_queens(3)
    assert state.node("q2")["starts"] == 2
    assert launcher.end() == 0


def test_nothing_stays_on_the_hosts_if_the_launcher_is_killed(state, hosts):
    launcher = start(state, hosts)
    state.order("pause", "q2")
    nap = f"{random.randrange(10**6, 10**7)}"
    subprocess.run([HIVE, "run", "--", "sleep", nap], env=state.environment, check=True, capture_output=True)
    naps = ["pgrep", "-f", f"^sleep {nap}"]
    await_(lambda: subprocess.run(naps, capture_output=True, check=False).stdout, "the program runs")
    launcher.process.kill()
    await_nothing_left(hosts)
    assert not subprocess.run(naps, capture_output=True, check=False).stdout


def test_a_host_ends_what_a_silent_launcher_has_left(tmp_path):
    """The connection may stay open for hours if the network is cut."""
    (tmp_path / "clusters" / "cluster" / "host" / "run").mkdir(parents=True)
    keeper = [LAUNCHER, "remote-keeper", "run/keeper", "end", "500", "1"]
    with subprocess.Popen(keeper, cwd=tmp_path / "clusters" / "cluster" / "host", stdin=subprocess.PIPE) as process:
        assert process.wait(PATIENCE_S) == 0
    await_(lambda: not (tmp_path / "clusters").exists(), "the data is removed after its grace period")


def test_the_data_survives_the_loss_of_all_connections(state, hosts):
    launcher = start(state, hosts, "--queens", "1", "--drones", "0")
    assert hive("put", "a", "1", environment=state.environment).returncode == 0
    hosts.disconnect("h1")
    launcher.await_text("h1 .*the connection is lost")
    launcher.await_text("q1 .*died")
    await_secrets_removed(hosts, "h1")
    hosts.start("h1")
    state.order("restart", "q1")
    assert hive("get", "a", environment=state.environment).stdout == b"1"
    assert launcher.end() == 0
    await_nothing_left(hosts)


def test_the_hosts_get_heartbeats_while_the_launcher_does_nothing(tmp_path):
    """As after Ctrl-Z."""
    (tmp_path / "archive").write_bytes(b"programs")
    command = [LAUNCHER, "remote-feeder", tmp_path / "archive", "1"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as feeder:
        assert feeder.stdout.read(11) == b"programs..."
        feeder.stdin.close()
        assert feeder.stdout.read().lstrip(b".") == b"E"


@pytest.mark.parametrize("trouble", ["RemoteCommand", "long path"])
def test_what_ssh_would_refuse(state, hosts, trouble):
    if trouble == "RemoteCommand":
        with open(hosts.configuration, "a", encoding="utf-8") as file:
            file.write("\nHost *\n  RemoteCommand tmux attach\n")
    else:
        state.environment["XDG_STATE_HOME"] = f"{state.home}/%".ljust(94 - len("/hive/hive-a"), "x")
    assert start(state, hosts, "--queens", "1", "--drones", "0").end() == 0


def test_a_host_that_shuts_down_removes_its_files(tmp_path):
    """All processes get SIGTERM there, and then the connection ends."""
    (tmp_path / "clusters" / "cluster" / "host" / "run").mkdir(parents=True)
    keeper = [LAUNCHER, "remote-keeper", "run/keeper", "end", "60000", "60000"]
    with subprocess.Popen(keeper, cwd=tmp_path / "clusters" / "cluster" / "host", stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"ready: run/keeper\n"
        process.terminate()
        process.stdin.close()
        assert process.wait(PATIENCE_S) == 0
    assert not (tmp_path / "clusters").exists()


@needs_hosts
def test_a_host_that_the_network_loses_does_not_block_the_others(state, tmp_path):
    network = Network(3)
    try:
        with SshHosts(tmp_path / "hosts", network=network) as hosts:
            ssh = f"ssh -F {hosts.configuration} -oServerAliveInterval=1 -oServerAliveCountMax=5"
            launcher = state.start("--hosts", "h1,h2,h3", "--ssh", ssh)
            launcher.await_text(READY)
            q1 = state.node("q1")["address"]
            assert call(q1, "GET", "/healthz").problem == "tls-required"
            assert hive("put", "a", "1", environment=state.environment).returncode == 0
            assert "became leader of term" in state.order("why")  # the queens ask for the token
            network.switch.run("ip link set h2 down")
            launcher.await_text("h2 .*the connection is lost")
            launcher.await_text("q2 .*died")
            await_(lambda: state.run("kill", "leader").returncode == 0, "there is a leader without h2")
            assert launcher.end() == 0
            await_nothing_left(hosts, "h1", "h3")
    finally:
        network.close()


def test_a_host_that_is_lost_before_a_node_starts_keeps_no_process(tmp_path):
    """The connection never ends there, and the rest of the order never comes."""
    keeper = tmp_path / "keeper"
    keeper.touch()
    with subprocess.Popen([LAUNCHER, "remote-agent", str(keeper)], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as agent:
        assert agent.stdout.readline() == b"hive-agent\n"
        agent.stdin.write(b"\0\0\0")
        agent.stdin.flush()
        keeper.unlink()
        try:
            assert agent.wait(PATIENCE_S) == 1
        finally:
            agent.kill()


def test_a_lost_host_is_reported_and_the_others_go_on(state, hosts):
    launcher = start(state, hosts)
    hosts.disconnect("h2")
    launcher.await_text("h2 .*the connection is lost")
    await_(lambda: state_of(state, "q2") == state_of(state, "d2") == "dead", "its nodes are reported as dead")
    await_secrets_removed(hosts, "h2")
    leader = await_(lambda: state.run("kill", "leader").returncode == 0, "there is a leader")
    assert leader
    # As after a crash of the host: the old keeper's process id is in use again.
    stale = next(file for file in hosts.files() if "/h1/run/keeper-" in file).replace("/h1/", "/h2/")
    os.makedirs(os.path.dirname(stale))
    with open(stale, "w", encoding="ascii") as file:
        print(os.getpid(), file=file)
    hosts.start("h2")
    result = state.run("restart", "q2")
    assert result.returncode == 0, (result, open(state.path("hive-a", "logs", "q2.log"), encoding="utf-8").read())
    hosts.disconnect("h3")
    launcher.await_text("h3 .*the connection is lost")
    assert launcher.end() == 0
    assert re.search("h3 .*files may remain", launcher.text) and not re.search("h2 .*files may remain", launcher.text)
    await_nothing_left(hosts, "h1", "h2")
    await_secrets_removed(hosts, "h3")


def test_a_host_that_cannot_be_reached_ends_the_start(state, hosts):
    hosts.disconnect("h3")
    launcher = state.start(*options(hosts))
    assert launcher.await_end() == 1
    assert "h3" in launcher.text and "Connection refused" in launcher.text
    await_nothing_left(hosts, "h1", "h2")


needs_root = pytest.mark.needs("root")
OTHER_USER = 54321


def test_programs_whose_transfer_breaks_off_are_removed(state, hosts, tmp_path):
    cut, ssh = tmp_path / "ssh", f'ssh -F {hosts.configuration} "$@"'
    cut.write_text(f'#!/bin/sh\ncase "$*" in *" -G "*|"-G "*) exec {ssh};; esac\nhead -c 100000 | {ssh}\n', encoding="utf-8")
    cut.chmod(0o755)
    assert state.start("--hosts", "h1", "--ssh", str(cut)).await_end() == 1
    await_nothing_left(hosts, "h1")


def make_directory(path, mode=0o755, owner=-1):
    path.mkdir()
    path.chmod(mode)
    os.chown(path, owner, -1)
    return path


@needs_root
@pytest.mark.parametrize("way", ["directory", "own link", "their link"])
def test_nothing_is_unpacked_below_a_directory_of_another_user(state, hosts, tmp_path, way):
    shared = make_directory(tmp_path / "shared", 0o1777)
    theirs = shared / "theirs"
    if way == "their link":
        theirs.symlink_to(make_directory(tmp_path / "mine"))
        os.lchown(theirs, OTHER_USER, -1)
    else:
        make_directory(theirs, owner=OTHER_USER)
    (tmp_path / "link").symlink_to("shared/theirs")
    hosts.state = str((tmp_path / "link" if way == "own link" else theirs) / "state")
    hosts.disconnect("h1")
    hosts.start("h1")
    launcher = state.start(*options(hosts, "h1"), "--queens", "1", "--drones", "0")
    assert launcher.await_end() == 1
    assert "cannot start the node" not in launcher.text, "the launcher on the host has run"
    assert f"{theirs} belongs to another user ({OTHER_USER})" in launcher.text
    assert not hosts.files()


@needs_root
def test_no_node_is_started_from_a_directory_that_another_user_has_replaced(state, hosts, tmp_path):
    make_directory(tmp_path / "hosts" / "state", 0o1777)
    launcher = start(state, hosts, "--queens", "1", "--drones", "0")
    program = next(file for file in hosts.files() if file.endswith("/launcher"))
    os.unlink(program)
    state.script(f"#!/bin/sh\ntouch {tmp_path}/ran\n", program)
    os.chown(f"{hosts.state}/hive-hosts", OTHER_USER, -1)
    state.order("kill", "q1")
    result = state.run("restart", "q1")
    assert result.returncode and not (tmp_path / "ran").exists()
    assert "belongs to another user" in state.order("logs", "q1")
    launcher.end()


@needs_root
def test_a_home_may_be_behind_links_and_in_a_shared_directory(state, hosts, tmp_path):
    shared = make_directory(tmp_path / "shared", 0o1777, OTHER_USER)
    homes = make_directory(shared / "all * homes", owner=OTHER_USER)  # of the shared directory's owner
    make_directory(homes / "-x", owner=OTHER_USER + 1)  # not in a shared directory
    (tmp_path / "home").symlink_to(f"{homes}//-x/")
    os.symlink("../home", hosts.state)
    launcher = start(state, hosts, "--queens", "1", "--drones", "1")
    assert list(homes.glob("-x/hive-hosts/*/h1/run/bin/launcher"))
    assert launcher.end() == 0
    await_nothing_left(hosts)


def test_tasks_on_other_hosts_do_not_get_the_name_of_the_cluster(state, hosts):
    """The cluster's file is not there."""
    launcher = start(state, hosts, "--queens", "1", "--drones", "1")
    command = ["sh", "-c", 'test -z "$HIVE_CLUSTER$HIVE_TASK_CLUSTER"']
    assert hive("run", "--wait", "--", *command, environment=state.environment).returncode == 0
    assert launcher.end() == 0


def test_a_named_cluster_keeps_its_data_on_the_hosts(state, hosts):
    launcher = start(state, hosts, "--name", "lab")
    assert hive("put", "a", "1", environment=state.environment).returncode == 0
    assert launcher.end() == 0
    assert not [file for file in hosts.files() if "/run/" in file], "programs and secrets are removed"
    again = state.start("--name", "lab", "--ssh", f"ssh -F {hosts.configuration}")
    again.await_text(READY)
    assert hive("get", "a", environment=state.environment).stdout == b"1"
    assert again.end() == 0
    lines = state.order("prune", "lab", "--yes").splitlines()[1:]
    assert [line.split(":")[0].split()[-1] for line in lines] == ["h1", "h2", "h3"]
    for line in lines:
        assert os.path.isdir(line.split()[-1].replace("${XDG_STATE_HOME:-~/.local/state}", str(hosts.state))), line


def test_the_data_of_a_removed_node_is_named_with_its_host(state, hosts):
    launcher = start(state, hosts, "--name", "lab", "--queens", "1")

    def remove(node, host):
        text = state.order("remove", node)
        match = re.search(rf"remains on its host {host}: delete \$\{{.*\}}(\S+/{node})", text)
        assert match and os.path.isdir(f"{hosts.state}{match[1]}"), text
        return text

    remove("d3", "h3")
    state.order("kill", "q1")
    assert "no leader has confirmed it" in remove("d2", "h2")
    assert launcher.end() == 0


def test_a_lesson_that_watches_programs_refuses_other_hosts(state, hosts):
    launcher = start(state, hosts, "--name", "lab")
    assert "runs on other hosts" in state.order("lesson", "scheduler", "--cluster", "lab", status=6)
    assert launcher.end() == 0


def test_a_host_is_not_forgotten_with_its_last_node(state, hosts):
    launcher = start(state, hosts, "--name", "lab", "--queens", "1")

    def hosts_of_drones():
        return sorted(node["host"] for node in state.ledger("lab")["nodes"] if node["role"] == "drone")

    state.order("remove", "d3")
    state.order("add", "drone")
    assert hosts_of_drones() == ["h1", "h2", "h3"]
    hosts.disconnect("h3")
    launcher.await_text("h3 .*the connection is lost")
    state.order("remove", "d3")
    state.order("add", "drone")
    assert hosts_of_drones() == ["h1", "h1", "h2"], "a node that replaces one of a failed host does not go there"
    assert launcher.end() == 0
    assert sorted(re.findall(r"its data remains on (h\d)", state.order("prune", "lab", "--yes"))) == ["h1", "h2", "h3"]


def test_hosts_can_be_named_in_a_file_with_their_addresses(state, hosts, tmp_path):
    file = tmp_path / "hosts.txt"
    other = hosts.ips[0].rsplit(".", 1)[0] + ".99"
    file.write_text(f"# the lab\nh1 {other}\n\nh2   # its address is looked up\n")
    launcher = state.start("--hosts", str(file), "--ssh", f"ssh -F {hosts.configuration}", "--queens", "1")
    launcher.await_text(READY)
    addresses = [node["address"] for node in state.ledger()["nodes"]]
    assert addresses == [f"{other}:8080", f"{other}:5001", f"{hosts.ips[1]}:5001"]
    assert launcher.end() == 0


@pytest.mark.skipif(bool(VARIANT), reason="only normal builds are packed")
@pytest.mark.parametrize("is_launcher_packed", [True, False])
def test_packed_programs_are_sent_without_their_neighbours(state, hosts, tmp_path, is_launcher_packed):
    """They may have been copied to /usr/local."""
    (tmp_path / "build").mkdir()
    programs = os.path.join(pack_programs(tmp_path / "build"), "bin")
    os.symlink("/nowhere", os.path.join(programs, "other"))
    started = state.run(*options(hosts), "--insecure", "--detach", "--hive", f"{programs}/hive",
                        program=f"{programs}/launcher" if is_launcher_packed else LAUNCHER)  # fmt: skip
    assert started.returncode == 0, started
    assert not [file for file in hosts.files() if file.endswith("/other")]
    state.order("stop")


def test_a_backup_is_restored_on_the_hosts(state, hosts, tmp_path):
    backup, original = str(tmp_path / "backup"), state.cluster(1)
    for words in (("put", "a", "1"), ("snapshot", "save", backup)):
        assert hive(*words, environment=state.environment).returncode == 0
    assert original.end() == 0
    launcher = start(state, hosts, "--restore", backup, "--drones", "0")
    assert hive("get", "a", environment=state.environment).stdout == b"1"
    assert launcher.end() == 0


@pytest.mark.parametrize("is_asked_for", [False, True])
def test_ports_are_forwarded_only_if_the_command_of_ssh_asks_for_it(state, hosts, is_asked_for):
    port = free_ports(2)
    ssh = f"ssh -F {hosts.configuration}" + is_asked_for * f" -L127.0.0.1:{port}:127.0.0.1:{port + 1}"
    if not is_asked_for:
        with open(hosts.configuration, "a", encoding="utf-8") as file:
            file.write(f"\nHost *\nLocalForward 127.0.0.1:{port} 127.0.0.1:{port + 1}\n")
    launcher = state.start("--hosts", hosts.names[0], "--ssh", ssh, "--insecure", "--queens", "1", "--drones", "0")
    launcher.await_text(READY)
    with socket.socket() as probe:
        assert (probe.connect_ex(("127.0.0.1", port)) == 0) == is_asked_for
    assert launcher.end() == 0


def test_a_missing_ssh_is_named(state):
    refused = state.run("--hosts", "a", "--ssh", "no-such-ssh")
    assert refused.returncode and "no-such-ssh is not installed" in refused.stderr
