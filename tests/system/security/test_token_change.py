"""The token of a cluster is changed without an interruption: two can be valid at once."""

from cluster import TOKEN, await_, call
from signature import drone_key, sign

OLD, NEW = TOKEN, "fedcba98" * 4


def test_the_token_is_changed_while_the_cluster_works(start_cluster, tmp_path):
    cluster = start_cluster(queens=3, drones=1, drone_options=["--allow", "exec"])
    files = {}
    for token in (OLD, NEW):
        files[token] = tmp_path / token
        files[token].write_text(token + "\n")
        files[token].chmod(0o600)
    cluster.await_drones()
    original = {node: list(node.arguments) for node in cluster.nodes}
    for first, second in ((OLD, NEW), (NEW, OLD), (NEW, None)):
        for node in cluster.nodes:
            node.arguments = [*original[node], "--token-file", str(files[first])]
            if second:
                node.arguments += ["--second-token-file", str(files[second])]
            node.terminate()
            node.start()
            cluster.token = first if second else NEW
            cluster.await_leader()
            assert cluster.put("a", first.encode()).status in (200, 201)
        cluster.await_ready()
        task = cluster.request("POST", "/submit_task", {"exec": {"argv": ["true"]}}).json()["id"]
        cluster.await_task(task)
        for queen in cluster.queens:
            for token in (OLD, NEW):
                is_valid = token in (first, second)
                assert call(queen.address, "GET", "/kv/a", token=token).status == (200 if is_valid else 401)


def test_a_drone_with_a_key_and_a_second_token_accepts_only_its_own_keys(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    for name, secret in (("key", drone_key(OLD, "d1")), ("second", NEW)):
        (tmp_path / name).write_text(secret + "\n")
        (tmp_path / name).chmod(0o600)
    drone = cluster.add_drone("--name", "d1", "--allow", "exec", "--data-dir", str(tmp_path / "data"),
                              "--token-file", str(tmp_path / "key"), "--second-token-file", str(tmp_path / "second"))  # fmt: skip
    await_(drone.is_up, "it is up")
    path = "/tasks/task-1/output?attempt=1&from=0"

    def get(name, time):
        signed = {"Authorization": sign(drone_key(NEW, name), time, "GET", drone.address, path)}
        return call(drone.address, "GET", path, headers=signed)

    time = get("d1", "0" * 16 + " " + "0" * 16).headers["hive-time"]
    assert (get("d1", time).status, get("d2", time).status) == (404, 401)


def test_a_follower_serves_no_watch_or_backup_that_the_leader_has_not_confirmed(start_cluster, tmp_path):
    """Only the follower has got the new token so far."""
    cluster = start_cluster(queens=1)
    leader = cluster.await_leader()
    (tmp_path / "new").write_text(NEW)
    (tmp_path / "new").chmod(0o600)
    follower = cluster.add_queen("--standby", "--second-token-file", str(tmp_path / "new"))
    await_(follower.is_up, "it is up")
    member = {"id": follower.health()["id"], "address": follower.address, "kind": "learner"}
    assert cluster.request("POST", "/members", member, via=leader).status == 200
    cluster.await_caught_up(follower)

    def get(path, time):
        return call(follower.address, "GET", path, headers={"Authorization": sign(NEW, time, "GET", follower.address, path)})

    for path in "/snapshot", "/watch":
        assert get(path, get(path, "0" * 16 + " " + "0" * 16).headers["hive-time"]).status == 503
