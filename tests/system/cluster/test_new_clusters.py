"""How queens form a group: all at once, one late, one emptied. Acknowledged writes are never lost."""

import subprocess
import time

import pytest
from cluster import HIVE, PATIENCE_S, Cluster, await_, call, free_port, hive
from members import Writer, group, identity, keys_at, members, new_queen, wipe


def test_first_members_agree_and_are_in_every_log(start_cluster):
    cluster = start_cluster(queens=5)
    leader = cluster.await_leader()
    cluster.put("a", b"1")
    for queen in cluster.queens:
        cluster.await_caught_up(queen)
    answers = [group(queen) for queen in cluster.queens]
    assert len({answer["id"] for answer in answers}) == 5
    # Queens that the new leader has reached first have the members from the log.
    founding = [answer["founding"] for answer in answers if answer["founding"]]
    assert founding and all(one == founding[0] for one in founding)
    assert {m["address"] for m in founding[0]["members"]} == {q.address for q in cluster.queens}
    for queen, answer in zip(cluster.queens, answers):
        assert answer["address"] == queen.address and answer["standing"] == "voter"
        assert answer["configuration"]["index"] > 0
        assert {m["id"] for m in answer["configuration"]["members"]} == {a["id"] for a in answers}
        assert answer["leader"] == leader.address


def test_a_queen_alone_is_a_group(start_cluster):
    cluster = start_cluster(queens=1)
    assert cluster.put("a", b"1").status == 201
    cluster.queens[0].restart()
    assert cluster.get("a") == b"1"


def test_ids_belong_to_disks(start_cluster):
    cluster = start_cluster(queens=3)
    before = {queen: identity(queen) for queen in cluster.queens}
    for queen in cluster.queens:
        queen.restart()
        await_(queen.is_up, f"{queen} is up")
    assert before == {queen: identity(queen) for queen in cluster.queens}


def test_queens_wait_for_a_missing_first_member_and_name_it(tmp_path):
    with Cluster(tmp_path, queens=0, queen_options=Cluster.calm_timers()) as cluster:
        addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        cluster.queens = [cluster._queen(i, addresses) for i in range(3)]
        first, second, late = cluster.queens
        first.start()
        second.start()

        def is_waiting(queen):
            health = queen.health()
            assert health["status"] == "NOT_READY" and health["leader"] is None
            return health["reason"] and f"waiting for {late.address} (connection refused)" in health["reason"]

        for queen in (first, second):
            await_(lambda queen=queen: is_waiting(queen), f"{queen} says whom it waits for")
            await_(lambda queen=queen: late.address in queen.log_text(), "and logs it")
            assert group(queen)["configuration"]["members"] == [] and group(queen)["founding"] is None
            answer = queen.call("PUT", "/kv/a", b"1")
            assert answer.status == 503 and answer.problem == "no-leader", answer
        late.start()
        cluster.await_leader()
        assert cluster.put("a", b"1").status == 201
        await_(lambda: all(queen.health()["reason"] is None for queen in cluster.queens), "also the last one follows")
        waiting = [line for line in first.log_text().splitlines() if "waiting for" in line]
        assert len(waiting) == 1, waiting


def test_a_first_member_that_starts_late_takes_part(tmp_path):
    """It has answered the others, and its id is in the first configuration, but it was paused while the group was formed."""
    with Cluster(tmp_path, queens=0, queen_options=Cluster.calm_timers()) as cluster:
        addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        cluster.queens = [cluster._queen(i, addresses) for i in range(3)]
        first, second, late = cluster.queens
        late.start()
        await_(late.is_up, "it is up")
        own = identity(late)
        late.pause()  # its next rounds follow those of the others, whose requests wait in its backlog
        first.start()
        second.start()
        await_(first.is_up, "first is up")
        await_(second.is_up, "second is up")
        late.resume()
        cluster.await_leader()
        cluster.put("a", b"1")
        cluster.await_caught_up(late)
        assert own == identity(late)
        assert own in {m["id"] for m in group(first)["configuration"]["members"]}


@pytest.mark.parametrize("victim_leads", [True, False], ids=["leader", "follower"])
def test_a_queen_with_an_emptied_disk_rejoins_as_a_new_member(start_cluster, victim_leads):
    cluster = start_cluster(queens=3)
    leader = cluster.await_leader()
    victim = leader if victim_leads else next(q for q in cluster.queens if q is not leader)
    old = identity(victim)
    with Writer(cluster) as writer:
        writer.await_more(50)
        victim.kill()
        wipe(victim)
        victim.start()
        writer.await_more(50)
        await_(lambda: victim.health()["standing"] == "voter", f"{victim} votes again")
        writer.await_more(50)
        acknowledged = writer.stop()
    new = identity(victim)
    assert new != old
    assert {m["id"] for m in members(cluster).values()} == {identity(q) for q in cluster.queens}
    # Its new vote counts: one of the others can fail now, and nothing is lost.
    gone = next(q for q in cluster.queens if q is not victim)
    gone.kill()
    cluster.await_leader(other_than=gone)
    cluster.put("after", b"1")
    cluster.await_caught_up(victim)
    assert keys_at(cluster, victim) >= set(acknowledged)


def test_queens_with_emptied_disks_never_form_a_second_group(start_cluster):
    cluster = start_cluster(queens=3)
    cluster.put("precious", b"1")
    keeper, emptied = cluster.followers()
    down = cluster.await_leader()
    for queen in cluster.queens:
        cluster.await_caught_up(queen)
    emptied.kill()  # first, because it could elect the other one as leader before both are killed
    down.kill()
    wipe(emptied)
    emptied.start()
    # It learns about the group from the remaining queen, which cannot add it without a majority.
    await_(lambda: "to join" in (emptied.health()["reason"] or ""), "it says what it waits for")
    deadline = time.monotonic() + 1
    while time.monotonic() < deadline:
        assert group(emptied)["founding"] is None
        assert emptied.health()["raft_state"] != "LEADER"
    # If no queen knows the group, it waits, too.
    keeper.kill()
    await_(lambda: "waiting for" in (emptied.health()["reason"] or ""), "it waits for the founders")
    assert group(emptied)["founding"] is None
    keeper.start()
    down.start()
    await_(lambda: emptied.health()["standing"] == "voter", f"{emptied} is a member again")
    assert cluster.get("precious") == b"1"


def test_an_alias_of_the_own_address_is_not_another_queen(tmp_path):
    with Cluster(tmp_path, queens=0) as cluster:
        first = new_queen(cluster)
        port = first.address.rsplit(":", 1)[1]
        first.arguments += ["--queen-list", f"127.0.0.2:{port}", f"localhost:{port}"]
        # It listens on all addresses of 127/8, and is given one of them.
        first.arguments += ["--listen", f"0.0.0.0:{port}", "--advertise", first.address, "--insecure"]
        first.start()
        cluster.await_leader()
        assert len(members(cluster)) == 1


def test_a_restored_backup_is_a_group_of_one(start_cluster, tmp_path):
    cluster = start_cluster(queens=3)
    cluster.put("a", b"1")
    answer = cluster.request("GET", "/snapshot")
    assert answer.status == 200, answer
    backup = tmp_path / "backup"
    backup.write_bytes(answer.body)
    with Cluster(tmp_path / "restored", queens=0) as restored:
        queen = new_queen(restored, "--restore", str(backup))
        queen.start()
        restored.await_leader()
        assert restored.get("a") == b"1"
        assert list(members(restored)) == [queen.address]
        assert identity(queen) not in {identity(q) for q in cluster.queens}
        restored.put("b", b"2")
        queen.restart()  # with --restore still among its options
        assert restored.get("b") == b"2"

        cluster.put("a", b"other")
        backup.write_bytes(cluster.request("GET", "/snapshot").body)
        queen.restart()
        assert queen.process.wait(PATIENCE_S) == 1, "another backup is neither restored over the data, nor ignored"
        assert "leave out --restore" in queen.log_tail(1)

        backup.unlink()
        queen.start()
        assert (restored.get("a"), restored.get("b")) == (b"1", b"2")


@pytest.mark.parametrize(
    "arguments,message",
    [
        (["--join", "127.0.0.1:1", "--queen-list", "127.0.0.1:2"], "cannot be combined"),
        (["--standby", "--restore", "file"], "cannot be combined"),
        (["--join", "127.0.0.1:8080"], "this queen's own address"),
    ],
)
def test_contradicting_options_are_refused(arguments, message):
    result = hive("--queen", *arguments)
    assert result.returncode == 2 and message in result.stderr.decode(), result


def test_a_file_that_is_no_backup_is_refused(tmp_path):
    bad = tmp_path / "bad"
    bad.write_bytes(b"this is no snapshot" * 100)
    address = f"127.0.0.1:{free_port()}"
    for file in (bad, tmp_path / "missing"):
        result = hive(
            "--queen", "--listen", address, "--data-dir", str(tmp_path / "data"), "--restore", str(file), timeout=PATIENCE_S
        )
        assert result.returncode == 1 and str(file) in result.stderr.decode(), result
    with pytest.raises(ConnectionRefusedError):
        call(address, "GET", "/healthz")


def test_a_drone_is_reached_soon_after_its_name_has_got_another_address(tmp_path):
    hosts = tmp_path / "hosts"
    hosts.write_text("127.0.0.2 moving\n")
    private = ["unshare", "--map-root-user", "--mount", "sh", "-c", f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh"]
    if subprocess.run([*private, "getent", "hosts", "moving"], capture_output=True, check=False).returncode:
        pytest.skip("the names of machines cannot be changed here")
    port = free_port()
    with Cluster(tmp_path, queens=1) as cluster:
        [queen] = cluster.queens
        queen.kill()
        queen.wrapper = private
        queen.start()
        for host in "127.0.0.2", "127.0.0.3":
            hosts.write_text(f"{host} moving\n")
            command = [*private, HIVE, "--listen", f"{host}:{port}", "--advertise", f"moving:{port}", "--insecure",
                       "--queen-host", queen.address, "--data-dir", str(tmp_path / "drone")]  # fmt: skip
            with subprocess.Popen(command, env=cluster.environment) as drone:
                try:
                    cluster.await_leader()
                    cluster.await_task(cluster.submit("hello"))
                finally:
                    drone.kill()


def test_a_name_can_have_addresses_at_which_no_queen_listens(tmp_path):
    """Such as one for IPv6, which comes first."""
    hosts = tmp_path / "hosts"
    hosts.write_text("127.0.0.1 localhost\n::1 twofold\n127.0.0.1 twofold\n")
    private = ["unshare", "--map-root-user", "--mount", "sh", "-c", f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh"]
    found = subprocess.run([*private, "getent", "ahosts", "twofold"], capture_output=True, text=True, check=False).stdout
    if not found.startswith("::1") or "127.0.0.1" not in found:
        pytest.skip("the names of machines cannot be changed here")
    with Cluster(tmp_path, queens=0, queen_options=Cluster.calm_timers()) as cluster:
        addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        names = [address.replace("127.0.0.1", "twofold") for address in addresses]
        for number, address in enumerate(addresses):
            queen = cluster._queen(number, addresses)
            options = queen.arguments[: queen.arguments.index("--queen-list")]
            queen.arguments = [*options, "--advertise", names[number], "--queen-list", *names]
            queen.wrapper = private
            queen.start()
            cluster.queens.append(queen)
        await_(lambda: "other machines cannot reach this node" in cluster.queens[0].log_text(), "it says where it listens")
        followed = await_(lambda: call(addresses[0], "GET", "/healthz").json()["leader"], "there is a leader")
        cluster.queens[names.index(followed)].kill()
        other = addresses[followed == names[0]]
        await_(lambda: call(other, "GET", "/healthz").json()["leader"] not in (None, followed), "another one follows")


def test_a_joining_queen_whose_address_was_corrected_reports_the_one_that_the_group_knows(start_cluster, tmp_path):
    leader = start_cluster(queens=1, token=None).await_leader()
    port, wrong = free_port(), f"127.0.0.1:{free_port()}"
    command = [HIVE, "--queen", "--port", str(port), "--data-dir", tmp_path / "data", "--join", leader.address]
    with subprocess.Popen([*command, "--advertise", wrong], stderr=subprocess.DEVNULL) as queen:
        await_(lambda: wrong.encode() in leader.call("GET", "/members").body, "it is a member")
        queen.terminate()
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as queen:
        try:
            await_(lambda: f"knows this queen as {wrong}" in (call(f"127.0.0.1:{port}", "GET", "/healthz").json()["reason"] or ""),
                   "it explains why it gets no log")  # fmt: skip
        finally:
            queen.terminate()
