"""A launcher's cluster on a machine that has joined another one. The launcher's comes first, and no command hides that."""

import json
import os
import pathlib
import re
import subprocess

import pytest
from cluster import BUILD, PATIENCE_S, ROOT, await_
from hosts import needs_hosts, open_network

pytestmark = needs_hosts
QUEEN = "10.0.0.1:8080"
NOTICE = rf"using the launcher's cluster toy\b.* --connect {QUEEN}, .* --cluster toy\n"


class Machine:
    """A machine with the only queen of the real cluster. The key `cluster` has the name of each cluster."""

    def __init__(self, host, home):
        self.host, self.home = host, pathlib.Path(home)
        self.environment = {"HIVE_TEST": os.environ["HIVE_TEST"], "XDG_STATE_HOME": home, "PATH": f"{BUILD}/bin:{os.environ['PATH']}"}
        self.queen = subprocess.Popen([*host.enter, "hive", "--queen", "--listen", QUEEN], env=self.environment)
        await_(lambda: self.run("hive put cluster real", status=None).returncode == 0, "the queen leads")

    def run(self, line, status=0):
        result = subprocess.run([*self.host.enter, "sh", "-c", line], env=self.environment, cwd=self.home, stdin=subprocess.DEVNULL,
                                capture_output=True, text=True, timeout=PATIENCE_S, check=False)  # fmt: skip
        assert status in (None, result.returncode), result
        return result

    def launch(self, name="toy"):
        started = self.run(f"launcher --name {name} --queens 1 --drones 1 --detach")
        self.run(f"hive put --cluster {name} cluster {name}")
        return started

    def saved_clusters(self, folder="backups"):
        return [json.loads(path.read_text())["cluster"] for path in sorted(self.home.glob(f"{folder}/*/contents.json"))]


@pytest.fixture
def machine(state):
    with open_network(1) as network:
        yield Machine(network.hosts[0], state.home)


def line_of(page, pattern):
    return re.search(pattern, pathlib.Path(ROOT, "docs", page).read_text(encoding="utf-8"))[1]


def test_each_command_says_which_cluster_it_has_taken_and_its_advice_works(machine):
    assert not machine.run("hive get cluster").stderr
    started = machine.launch()
    assert f"--connect {QUEEN}" in started.stderr and "joined" not in started.stdout
    for command in ["hive get cluster", "hive put --quiet a 1", "hive status --json", "hive wait --drones 1", "hive run -w -- true",
                    "hive tasks", "hivetop --require-well", "hivetop --json"]:  # fmt: skip
        result = machine.run(command)
        assert len(re.findall(NOTICE, result.stderr)) == 1 and "joined cluster" not in result.stdout.lower(), result
    assert len(re.findall(NOTICE, machine.run("hive wait --drones 2 --timeout 1s", status=3).stderr)) == 1
    assert machine.run("hive get cluster").stdout == "toy"
    for command, cluster in [(f"hive get cluster --connect {QUEEN}", "real"), (f"HIVE_CONNECT={QUEEN} hive get cluster", "real"),
                             ("hive get cluster --cluster toy", "toy"), ("HIVE_CLUSTER=toy hive get cluster", "toy")]:  # fmt: skip
        result = machine.run(command)
        assert (result.stdout, result.stderr) == (cluster, "")
    assert not machine.run("hivetop --once --cluster toy").stderr
    assert "joined" not in machine.run("hive run -w --cluster toy -- hive get cluster 2>&1").stdout, "a task means its own cluster"

    assert f"--connect {QUEEN}" in machine.run("launcher run --queens 1 --drones 0 -- true").stderr
    machine.launch("other")
    for command in "hive get cluster", "hivetop --once":
        assert re.search(f"other, toy.* --connect {QUEEN}", machine.run(command, status=2).stderr)


def test_a_machine_with_only_a_launcher_gets_no_notice(machine):
    machine.queen.terminate()
    machine.queen.wait()
    machine.run("rm -r hive/nodes")
    assert not machine.launch().stderr
    assert not machine.run("hive get cluster && hivetop --once").stderr


def test_a_drill_adds_no_backup_to_those_of_the_real_cluster(machine):
    cron = line_of("backups.md", r"\* \S*/(hive backup .*)").replace("/mnt/", "")
    machine.run("hive backup backups")
    machine.run("launcher --name toy --queens 1 --drones 0 --restore backups --detach && hive restore backups")
    (real,) = machine.saved_clusters()
    refusal = machine.run("hive backup backups --keep 1 --quiet", status=6)
    assert "another cluster" in refusal.stderr and re.search(NOTICE, refusal.stderr)
    assert not machine.run(cron).stderr
    assert machine.saved_clusters() == [real, real]

    machine.run("hive backup own && hive backup own && hive backup backups --cluster toy")
    toy, again = machine.saved_clusters("own")
    assert toy == again != real and machine.saved_clusters() == [real, real, toy]


def test_the_line_for_monitoring_watches_the_real_cluster(machine):
    monitoring = line_of("alerts.md", r"(?m)^(hivetop --require-well.*)").partition(",")[0]
    machine.launch()
    assert not machine.run(monitoring).stderr
    machine.queen.kill()
    machine.run(f"{monitoring} --timeout 1s", status=3)


def test_the_dashboard_keeps_showing_that_it_is_not_of_the_joined_cluster(machine, open_terminal):
    machine.launch()
    terminal = open_terminal(machine.environment, shell=(*machine.host.enter, "sh"))
    terminal.start()
    terminal.await_text("using the launcher's cluster toy")
    terminal.press("Down")
    await_(lambda: "using the launcher's" not in terminal.text(), "a key removes the message")
    assert "toy (NOT THE JOINED CLUSTER)" in terminal.lines()[0]


def test_the_dashboard_shows_that_also_after_a_choice_among_several_launchers(machine, open_terminal):
    machine.launch()
    machine.launch("other")
    terminal = open_terminal(machine.environment, shell=(*machine.host.enter, "sh"))
    terminal.start()
    terminal.await_text("toy")
    terminal.press("Down", "Enter")
    await_(lambda: "toy (NOT THE JOINED CLUSTER)" in terminal.lines()[0], "the header marks the chosen cluster")


def test_a_user_who_forgets_sudo_is_told_of_the_service(state, tmp_path):
    """The service's home is closed to other users. Root without capabilities stands for such a user."""
    (tmp_path / "hive").mkdir(mode=0)

    def run(line):
        as_user = f"mount --bind {tmp_path} /var/lib && exec setpriv --bounding-set=-all --inh-caps=-all {BUILD}/bin/{line}"
        result = state.run("--mount", "sh", "-c", as_user, program="unshare")
        assert result.returncode == 0, result
        return result.stderr

    assert "sudo" in run("launcher --queens 1 --drones 0 --detach")
    for command in "hive put a 1", "hivetop --require-well":
        assert re.search("using the launcher's cluster hive-a.* sudo.* --cluster hive-a\n", run(command))
        assert not run(f"{command} --cluster hive-a")
    run(f"hive backup {state.home}/backups")
    run("launcher stop")
    run("launcher --queens 1 --drones 0 --detach")
    run(f"hive backup {state.home}/backups")  # without sudo, that has never meant the service's cluster
