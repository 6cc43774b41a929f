"""A node is its data, not its address: queens and drones find each other after machines have left or moved."""

import json
import os
import shutil

import pytest
from cluster import PATIENCE_S, Cluster, await_
from hosts import needs_hosts, open_network
from machines import Machine, commands
from members import Writer, await_kind, identity, keys_at, members, move, new_queen, verb_ok, wipe
from programs import alive, await_program, run, start_drone, verb
from releases import V1_2
from terminal import HIVETOP


def await_addresses(cluster, ids):
    wanted = {queen.address: (ids[queen], "voter") for queen in cluster.queens}
    await_(lambda: {address: (member["id"], member["kind"]) for address, member in members(cluster).items()} == wanted,
           "the members have their new addresses")  # fmt: skip


def directory_of(node):
    return node.arguments[node.arguments.index("--data-dir") + 1]


# ---- queens ----


def test_a_queen_returns_at_a_new_address_and_is_needed_for_the_majority(start_cluster):
    cluster = start_cluster(queens=3)
    ids = {queen: await_(lambda queen=queen: identity(queen), "it is up") for queen in cluster.queens}
    with Writer(cluster) as writer:
        writer.await_more(20)
        moved, (lost, _) = cluster.await_leader(), cluster.followers()
        moved.kill()
        lost.kill()
        move(moved)
        moved.start()
        writer.await_more(20)
        acknowledged = writer.stop()
    await_addresses(cluster, ids)
    cluster.await_caught_up(moved)
    assert keys_at(cluster, moved) >= set(acknowledged)


@pytest.mark.parametrize("how", ["two move", "two swap", "all move"])
def test_several_queens_return_at_new_addresses(start_cluster, how):
    cluster = start_cluster(queens=3)
    cluster.put("a", b"1")
    ids = {queen: await_(lambda queen=queen: identity(queen), "it is up") for queen in cluster.queens}
    first, second, third = cluster.queens
    for queen in cluster.queens:
        cluster.await_caught_up(queen)
    for queen in cluster.queens:
        queen.kill()
    old = first.address
    move(first, second.address if how == "two swap" else None)
    move(second, old if how == "two swap" else None)
    if how == "all move":  # then somebody has to name one of them
        move(third)
        for queen in first, second:
            queen.arguments += ["--queen-list", third.address]
    for queen in cluster.queens:
        queen.start()
    await_addresses(cluster, ids)
    assert cluster.get("a") == b"1"
    for queen in cluster.queens:
        cluster.await_caught_up(queen)


def test_a_queen_without_a_vote_returns_at_a_new_address(start_cluster):
    cluster = start_cluster(queens=1)
    cluster.await_leader()
    learner = new_queen(cluster, "--standby")
    learner.start()
    await_(learner.is_up, "it is up")
    verb_ok(cluster, "add", "--learner", "--wait", learner.address)
    cluster.await_caught_up(learner)
    learner.kill()
    move(learner)
    learner.start()
    await_kind(cluster, learner, "learner")
    assert len(members(cluster)) == 2


def test_a_copy_of_a_running_queen_does_not_start(start_cluster):
    cluster = start_cluster(queens=1)
    cluster.put("a", b"1")
    original, copy = cluster.queens[0], new_queen(cluster)
    shutil.copytree(directory_of(original), directory_of(copy))
    copy.start()
    assert copy.process.wait(PATIENCE_S) == 1
    assert f"is a copy of the data of the queen that runs at {original.address}" in copy.log_text()


# ---- drones ----


def test_a_drone_returns_at_a_new_address_with_its_name_programs_and_drain(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = start_drone(cluster)
    cluster.await_drones()
    ended, _ = run(cluster, "echo", "earlier")
    cluster.await_task(ended, "succeeded")
    job, mark = run(cluster, "sh", "-c", f"until [ -e {tmp_path}/end ]; do sleep 0.05; done; echo done")
    await_program(cluster, job, mark)
    assert verb(cluster, "drain", drone.address).returncode == 0
    [before] = cluster.request("GET", "/drones").json()["drones"]
    drone.kill()
    move(drone)
    drone.start()
    cluster.await_drones()
    [after] = cluster.request("GET", "/drones").json()["drones"]
    assert (after["address"], after["name"], after["draining"], after["assigned"]) == (drone.address, before["name"], True, 1)
    assert not cluster.await_leader().health()["lost_drones"]
    (tmp_path / "end").touch()
    assert cluster.await_task(job, "succeeded")["attempt"] == 1
    assert [verb(cluster, "logs", task).stdout for task in (ended, job)] == [b"earlier\n", b"done\n"]


@needs_hosts
def test_a_node_whose_address_is_gone_logs_that_and_exits_under_a_watchdog(start_cluster, tmp_path):
    """The variables imitate systemd. A unit without a watchdog may not restart the node, which waits as in earlier releases."""
    with open_network(2) as network:
        cluster = start_cluster(queens=1, hosts=network.hosts, queen_options=["--insecure"], drone_options=["--insecure"])
        cluster.environment = {**cluster.environment, "NOTIFY_SOCKET": str(tmp_path / "notify")}
        plain = start_drone(cluster)
        cluster.environment = {**cluster.environment, "WATCHDOG_USEC": "30000000"}
        managed = start_drone(cluster, "--label=far=yes")
        managed.terminate()
        at = managed.arguments.index("--listen")
        del managed.arguments[at:at + 2]
        managed.start()
        job, mark = run(cluster, "--label=far=yes", "sleep", "600")
        processes = await_program(cluster, job, mark)

        for host in network.hosts:
            host.run("ip address flush dev eth0")
        assert managed.process.wait(PATIENCE_S) == 1 and "the address is gone" in managed.log_text()
        managed.start()
        assert managed.process.wait(PATIENCE_S) == 1, "with 2, systemd would give up"
        network.hosts[0].change_ip(1)
        for node in plain, cluster.queens[0]:
            await_(lambda node=node: "the address of this node is back" in node.log_text(), "it has waited")
            assert node.log_text().count("no longer has the address") == 1
        network.hosts[1].change_ip(7)
        managed.address = f"{network.hosts[1].ip}:5001"
        managed.start()
        await_(lambda: cluster.task(job)["drone"] == managed.address, "it has returned with its program")
        assert alive(mark) == processes and cluster.task(job)["attempt"] == 1


def test_a_drone_with_the_name_and_record_of_a_running_one_does_not_get_its_programs(start_cluster):
    cluster = start_cluster(queens=1)
    original = start_drone(cluster, "--name", "worker")
    job, mark = run(cluster, "sleep", "600")
    await_program(cluster, job, mark)
    os.mkdir(os.path.join(cluster.directory, "data2"))
    shutil.copy(os.path.join(directory_of(original), "registration"), os.path.join(cluster.directory, "data2"))
    start_drone(cluster, "--name", "worker")
    cluster.await_drones()
    assert cluster.task(job)["drone"] == original.address and alive(mark)


def start_drone_of(cluster, queen):
    """A drone whose options name only this queen. It has registered."""
    queens, cluster.queens = cluster.queens, [queen]
    drone = start_drone(cluster, wait=False)
    cluster.queens = queens
    cluster.await_drones(drone)
    await_(lambda: drone.health()["queen"], "it has registered")
    return drone


def test_a_drone_registers_without_the_queen_of_its_options(start_cluster):
    cluster = start_cluster(queens=3)
    first = cluster.await_leader()
    drone = start_drone_of(cluster, first)
    drone.kill()
    first.kill()
    drone.start()
    await_(lambda: drone.health()["queen"], "it has registered again")


@pytest.mark.parametrize("queens", [1, 3])
def test_a_first_queen_with_an_empty_directory_does_not_take_over_the_drones(start_cluster, queens):
    """With one queen, the drone would lose a program; with three, the cluster that comes back."""
    cluster = start_cluster(queens=queens)
    first, *others = cluster.queens
    cluster.await_leader()
    drone = start_drone_of(cluster, first)
    job, mark = run(cluster, *(["true"] if others else ["sleep", "600"]))
    cluster.await_task(job, "succeeded" if others else "running")
    for node in *cluster.queens, drone:
        node.kill()
    shutil.copytree(directory_of(first), f"{directory_of(first)}.kept")
    wipe(first)
    arguments, first.arguments = first.arguments, ["--queen", "--listen", first.address, "--data-dir", directory_of(first)]
    first.start()
    drone.start()
    await_(lambda: "another cluster, which began with an empty --data-dir" in json.dumps(first.health()["drones"]),
           "the new cluster shows why the drone stays away")  # fmt: skip
    assert not drone.health()["queen"] and (others or alive(mark))
    waited = verb(cluster, "wait", "--drones=1", "--timeout=3s")
    assert waited.returncode == 3 and b"0 of 1 drones" in waited.stderr
    first.kill()
    wipe(first)
    os.rename(f"{directory_of(first)}.kept", directory_of(first))
    first.arguments = arguments
    for queen in cluster.queens:
        queen.start()
    await_(lambda: drone.health()["queen"], "it is back in its cluster")
    assert others or (alive(mark) and cluster.task(job)["state"] == "running")


def test_an_idle_drone_changes_over_if_all_its_queens_were_replaced(start_cluster):
    cluster = start_cluster(queens=1)
    [queen], drone = cluster.queens, start_drone_of(cluster, cluster.await_leader())
    queen.kill()
    drone.kill()
    wipe(queen)
    queen.start()
    drone.start()
    await_(lambda: drone.health()["queen"], "it has registered")
    assert "this drone now belongs to another cluster" in drone.log_text()


# ---- machines ----


@pytest.fixture
def machines(tmp_path):
    with open_network(3) as network:
        yield [Machine(host, tmp_path / host.name) for host in network.hosts]


def first_queen(machine, *more):
    return machine.start("--queen", "--listen", f"{machine.host.ip}:8080", *more)


@needs_hosts
def test_a_node_names_the_directories_that_could_be_its_own(machines):
    machine = machines[0]
    machine.host.run("ip address add 10.0.0.21/24 dev eth0")
    for address in "10.0.0.1:8080", "10.0.0.21:8080":  # as long as a machine has both, they are two queens
        queen, log = machine.start("--queen", "--listen", address)
        await_(lambda log=log: "group formed" in log.read_text(), "it has a cluster of its own")
        machine.do("put", "address", address)
        queen.terminate()
        queen.wait()
    machine.host.change_ip(31)
    refused = machine.hive("--queen", "--listen", "10.0.0.31:8080")
    assert refused.returncode == 2 and "10.0.0.1_8080, 10.0.0.21_8080" in refused.stderr, refused
    shutil.rmtree(machine.directory / "hive/nodes/10.0.0.21_8080")
    _, log = first_queen(machine)
    await_(lambda: "a queen has a new address" in log.read_text(), "it continues")
    assert machine.do("get", "address").strip() == "10.0.0.1:8080"


@needs_hosts
@pytest.mark.slow
@pytest.mark.xdist_group("releases")
def test_the_directories_of_an_earlier_release_are_found(machines):
    first, second, _ = machines
    old, _ = first.start("--queen", "--listen", f"{first.host.ip}:8080", *Cluster.calm_timers(), program=V1_2.program())
    as_queen, as_drone = commands(first)
    typed = [*as_queen, *Cluster.calm_timers()], [*as_drone, "--allow=exec"]
    for words in typed:
        second.start(*words, program=V1_2.program())
    first.do("wait", "--queens=2", "--drones=1")
    first.do("run", "--wait", "--name=db", "--data", "--", "sh", "-c", "echo start >> $HIVE_DATA/starts; exec sleep infinity")
    second.power_off()
    old.terminate()
    old.wait()
    first_queen(first, *Cluster.calm_timers())
    second.power_on(22)
    for words in typed:
        second.start(*words)
    starts = second.directory.glob("hive/nodes/10.0.0.2_5001/service-data/db.1-*/files/starts")
    await_(lambda path=next(starts): path.read_text().split() == ["start"] * 2, "the database runs on its data")
    await_(lambda: sorted(line.split()[0] for line in first.do("members").splitlines()[1:]) == ["10.0.0.1:8080", "10.0.0.22:8080"],
           "it is the same queen")  # fmt: skip


@needs_hosts
def test_a_directory_of_another_cluster_is_left_alone(machines):
    first, second, _ = machines
    queen, _ = first_queen(second)
    commands(second)
    queen.terminate()
    queen.wait()
    second.host.change_ip(22)
    first_queen(first)
    second.start(*commands(first)[0])
    first.do("wait", "--queens", "2")


@needs_hosts
def test_a_client_remembers_the_queens_behind_hive_connect(machines):
    first, second, third = machines
    queen, _ = first_queen(first, *Cluster.calm_timers())
    as_queen = [*commands(first)[0], *Cluster.calm_timers()]
    second.start(*as_queen)
    second.start(*as_queen, "--port", "8081")
    first.do("wait", "--queens", "3")
    files = first.directory / "hive/.joined"
    third.environment.update(HIVE_CONNECT=f"{first.host.ip}:8080", HIVE_TLS_CA=str(files / "ca.pem"),
                             HIVE_TOKEN=(files / "token").read_text())  # fmt: skip
    third.do("put", "a", "1")
    queen.kill()
    assert third.do("get", "a").strip() == "1"
    assert third.hive("get", "a", "--connect", f"{first.host.ip}:8080", "--timeout", "500ms").returncode == 3


@needs_hosts
def test_drones_go_by_the_names_of_their_hosts(machines):
    first, second, third = machines
    first_queen(first)
    as_drone = [*commands(first)[1], "--allow=exec"]
    second.start(*as_drone)
    first.do("run", "--wait", "--name=db", "--data", "--", "sh", "-c", "touch $HIVE_DATA/file; exec sleep infinity")
    third.start(*as_drone)
    first.do("wait", "--drones=2")
    assert "moved db.1 to h3" in first.do("data", "move", "db.1", "h3")
    for listing in "drones", "tasks", "data", "status":
        assert " h3" in first.do(listing), listing
    assert " h3 " in first.hive("--once", program=HIVETOP).stdout
    assert [drone["name"] for drone in json.loads(first.hive("--json", program=HIVETOP).stdout)["drones"]] == [
        f"{machine.host.ip}:5001" for machine in (second, third)]  # fmt: skip
    third.power_off()
    first.do("drain", "H2")
    await_(lambda: " h3" not in first.do("drones"), "it is lost")
    assert " h3" in first.do("data") and "drone-" not in first.do("tasks") + first.do("data")
    assert "hive drones --forget h3" in first.hive("status").stdout
    first.do("drones", "--forget", "h3")
