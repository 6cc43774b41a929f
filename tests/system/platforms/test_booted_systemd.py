"""The package for Debian on three machines that run systemd. The row `systemd` of share/tools/test-platforms prepares the root
file system and the packages, and names them in variables."""

import contextlib
import json
import os
import re
import shutil

import pytest
from booted import BootedMachine
from cluster import PATIENCE_S, Cluster, await_
from hosts import needs_hosts, open_network
from leak_page import steps

pytestmark = [needs_hosts, pytest.mark.skipif("HIVE_SYSTEMD_ROOT" not in os.environ, reason="run by make test-platforms ROWS=systemd")]

SETTINGS = "/etc/hive/hive.conf"
CALM = " ".join(Cluster.calm_timers())
ROWS = "".join(f"{number}\n" for number in range(1, 1001))


@pytest.fixture
def machines(tmp_path):
    with contextlib.ExitStack() as cleanup:
        network = cleanup.enter_context(open_network(3))
        cleanup.callback(shutil.rmtree, tmp_path / "machines")
        made = [BootedMachine(host, os.environ["HIVE_SYSTEMD_ROOT"], tmp_path / "machines" / host.name) for host in network.hosts]
        for machine in made:
            cleanup.callback(machine.close)
            machine.boot()
        yield made
        for machine in made:  # pytest shows this if the test has failed
            print(machine.run("journalctl --no-pager --lines=40 --unit='hive-*'").stdout)


def install(machine, variable):
    """Nobody answers questions, so this fails if dpkg asks what to do with a changed hive.conf."""
    shutil.copy(os.environ[variable], machine.path("/tmp/hive.deb"))
    machine.do("dpkg --install /tmp/hive.deb")


def configure(machine, node, options):
    settings = machine.path(SETTINGS)
    name = f"HIVE_{node.upper()}_OPTIONS"
    settings.write_text(re.sub(f"(?m)^{name}=.*", f"{name}={options}", settings.read_text()))


def tokens_of(machine):
    await_(lambda: machine.run("hive token").returncode == 0, "there are tokens")
    return json.loads(machine.do("hive token --json"))


def form_cluster(machines, pastes_tokens):
    """Follows the comments in hive.conf, or pastes the options that `hive token` prints. Starts a database on the second machine."""
    first = machines[0]
    configure(first, "queen", f"--listen {first.host.ip}:8080 {CALM}")
    first.do("systemctl enable --now hive-queen")
    tokens = tokens_of(first)
    for machine in machines:
        given = {}
        for node, user in ("queen", "hive"), ("drone", "hive-drone"):
            machine.do(f"echo {tokens[node]} | install -m 600 -o {user} /dev/stdin /etc/hive/{node}-token")
            given[node] = f"--token {tokens[node]}" if pastes_tokens else f"--token-file /etc/hive/{node}-token"
        if machine is not first:
            configure(machine, "queen", f"--join {first.host.ip}:8080 {given['queen']} {CALM}")
        configure(machine, "drone", f"--queen-host {first.host.ip}:8080 {given['drone']} --allow exec --label on={machine.host.name}")
        machine.do("systemctl enable --now hive-queen hive-drone")
    first.do(f"hive wait --queens 3 --drones 3 --timeout {PATIENCE_S}s")
    first.do(f"hive put greeting hello; hive run --wait --name db --data --label on={machines[1].host.name} -- sleep infinity")
    first.do("hive exec db -- sh -c 'seq 1000 >$HIVE_DATA/rows'")
    return tokens


def await_whole(machine):
    """All nodes work, and the key and the rows are there."""
    machine.do(f"hive wait --queens 3 --drones 3 --timeout {PATIENCE_S}s")
    assert machine.do("hive get greeting") == "hello"
    await_(lambda: machine.run("hive exec db -- sh -c 'cat $HIVE_DATA/rows'").stdout == ROWS, "the database has its rows")


def main_pid(machine, node):
    return int(machine.do(f"systemctl show --value --property=MainPID hive-{node}"))


def test_install_join_kill_reboot_new_secrets_and_purge(machines):
    first, second, third = machines
    for machine in machines:
        install(machine, "HIVE_PACKAGE")
        assert main_pid(machine, "queen") == 0, "the package starts no node"
        assert machine.run(f"setpriv --reuid hive-drone --regid hive-drone --clear-groups cat {SETTINGS}").returncode != 0
    form_cluster(machines, pastes_tokens=False)

    database = second.do("pgrep -x sleep")
    for node in "queen", "drone":
        killed = main_pid(second, node)
        second.do(f"kill -KILL {killed}")
        await_(lambda: main_pid(second, node) not in (0, killed), f"the {node} is started again")
    await_whole(first)
    assert second.do("pgrep -x sleep") == database, "programs outlive a crash of their drone"

    second.reboot()
    await_whole(second)

    old_token = first.path("/var/lib/hive/queen/tls/token").read_text()
    first.do(steps(1)[1][0])
    for machine in second, third:
        shutil.copytree(first.path("/root/secrets"), machine.path("/root/secrets"))
    for machine in machines:
        machine.do("systemctl stop hive-queen")
    for machine in machines:
        edit = f"sed -i '/^HIVE_QUEEN_OPTIONS=/s/--token-file [^ ]*//' {SETTINGS}"
        machine.do("\n".join(steps(3)[0]).replace(f"editor {SETTINGS}", edit))
    new_token = tokens_of(first)["drone"]
    third.do("rm /etc/hive/drone-token")  # as on a machine whose token was in hive.conf
    for machine in machines:
        machine.do("\n".join(steps(4)[0]).replace("editor ", f"echo {new_token} >"))
        assert machine.do("stat -c '%a %U' /etc/hive/drone-token").split() == ["600", "hive-drone"]
    first.do("\n".join(steps(5)[0]))
    await_whole(third)
    for machine in machines:
        client = f"HIVE_CONNECT={machine.host.ip}:8080 HIVE_TLS_CA=secrets/ca.pem hive get --stale greeting"
        assert machine.do(f"HIVE_TOKEN=$(cat secrets/token) {client}") == "hello"
        assert "token" in machine.run(f"HIVE_TOKEN={old_token} {client}").stderr

    second.do("apt-get purge --yes hive")
    assert second.run("pgrep -x 'hive|sleep'").stdout == ""
    assert [name for name in ("/etc/hive", "/var/lib/hive", "/var/lib/hive-drone") if second.path(name).exists()] == []


def test_upgrade_with_pasted_tokens_and_limits(machines):
    first, second, _ = machines

    def programs_find(token):
        """In their environment, in that of their drone, or in the settings."""
        search = f"env; cat /proc/{main_pid(second, 'drone')}/environ {SETTINGS}; true"
        return token in first.do(f"hive run --wait --label on={second.host.name} -- sh -c '{search}'")

    for machine in machines:
        install(machine, "HIVE_OLD_PACKAGE")
    tokens = form_cluster(machines, pastes_tokens=True)
    assert programs_find(tokens["queen"]), "the earlier package has this fault"
    for machine in machines:
        before = machine.path(SETTINGS).read_text(), main_pid(machine, "queen"), main_pid(machine, "drone")
        install(machine, "HIVE_PACKAGE")
        assert (machine.path(SETTINGS).read_text(), main_pid(machine, "queen"), main_pid(machine, "drone")) == before
        machine.do("systemctl restart hive-queen hive-drone")
        await_whole(machine)
    assert not programs_find(tokens["queen"]) and not programs_find(tokens["drone"])

    # The lines of docs/tasks.md. The last one stands for a copy of the earlier unit.
    second.do("""mkdir /etc/systemd/system/hive-drone.service.d
                 printf '%s\\n' [Service] 'Delegate=cpu memory' DelegateSubgroup=hive ProtectControlGroups=no UnsetEnvironment= \\
                     >/etc/systemd/system/hive-drone.service.d/limits.conf
                 systemctl daemon-reload
                 systemctl restart hive-drone""")
    await_whole(first)
    assert not programs_find(tokens["queen"])
    task = first.do(f"hive run --memory 50 --label on={second.host.name} -- sleep infinity").strip()
    await_(lambda: "running" in first.do(f"hive tasks {task}"), "the program with a limit runs")
    shown = first.do(f"hive tasks {task}")
    version = int(second.do("systemctl --version").split()[1])
    assert "does not have DelegateSubgroup" not in shown
    assert (f"systemd {version} is older than 254" in shown) == (version < 254), shown
