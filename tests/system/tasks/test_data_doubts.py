"""If data may exist or be needed, a service waits and a copy stays, until the user decides."""

import shutil

import pytest
from cluster import await_
from data_apps import WAIT, advice, application, await_starts, await_waiting, do, folder_of, listing, starts, store_of
from programs import ATTENTIVE, start_drone

pytestmark = pytest.mark.cluster(queen=["--drone-lost", "60s"], drone=["--name", "old"])


def start_shop(cluster):
    do(cluster, "apply", application(cluster, "shop"))
    return await_starts(cluster, ["shop"])


def test_a_restored_cluster_creates_no_folder_until_its_drones_are_confirmed(cluster, tmp_path):
    queen, drone = cluster.queens[0], cluster.drones[0]
    do(cluster, "data", "confirm")  # it does not outlast a restore
    do(cluster, "snapshot", "save", str(tmp_path / "backup"))
    folder = start_shop(cluster)
    drone.terminate()
    queen.terminate()
    queen.arguments += ["--data-dir", str(tmp_path / "restored"), "--restore", str(tmp_path / "backup")]
    queen.start()
    cluster.await_drones(start_drone(cluster, "--name", "new"))
    for name in ("shop", "blog"):
        do(cluster, "apply", application(cluster, name))
    confirm = advice(await_waiting(cluster, "restored from a backup"), "confirm")
    assert queen.call("POST", "/data/confirm", token=None).status == 401
    drone.start()
    adopt = advice(await_waiting(cluster, "the copy on old is old (the cluster has no record"), "adopt")
    assert not listing(cluster)["directories"]
    assert "--force" in do(cluster, "data", "discard", "db.1", "old", status=6)
    do(cluster, *confirm)
    await_starts(cluster, ["blog"])
    do(cluster, *adopt)
    assert await_starts(cluster, ["shop"] * 2, "shop/db.1") == folder


def test_an_emptied_folder_is_not_used_until_its_files_are_back(cluster, tmp_path):
    folder = start_shop(cluster)
    do(cluster, "stop", "--wait", "db")
    await_((folder / "filled").exists, "the drone has seen the files")
    (folder / "files/tables/empty").mkdir(parents=True)
    shutil.move(folder / "files/starts", tmp_path / "starts")
    await_(lambda: "db.1 on old is away (its folder was emptied)" in do(cluster, "status"), "it warns")
    assert "'hive data restore'" in do(cluster, "status")
    do(cluster, "apply", application(cluster, "shop"))
    await_waiting(cluster, "its data on old is away (its folder was emptied)")
    assert not starts(folder)
    shutil.move(tmp_path / "starts", folder / "files/starts")
    await_starts(cluster, ["shop"] * 2)


def test_an_emptied_folder_can_be_adopted(cluster):
    folder = start_shop(cluster)
    do(cluster, "stop", "--wait", "db")
    (folder / "files/starts").unlink()
    do(cluster, "apply", application(cluster, "shop"))
    do(cluster, *advice(await_waiting(cluster, "emptied"), "adopt"))
    assert await_starts(cluster, ["shop"]) == folder


def test_a_service_may_remove_all_its_files_while_it_runs(cluster):
    folder = start_shop(cluster)
    do(cluster, "restart", "db")
    await_starts(cluster, ["shop"] * 2)
    (folder / "files/starts").unlink()  # as a queue does with its last message
    do(cluster, "restart", "db")
    assert await_starts(cluster, ["shop"]) == folder


def test_single_jobs_share_their_data_and_may_remove_it(cluster):
    def run_job(script):
        return do(cluster, "run", "-w", "--job", "--name=dump", "--data", "--", "sh", "-c", f'cd "$HIVE_DATA"; {script}')

    run_job("echo rows > dump")
    assert "rows" in run_job("cat dump; rm dump")
    assert "again" in run_job("echo again")
    assert "--job" in do(cluster, "run", "--job", "--replicas=1", "true", status=2)


def test_an_application_does_not_overlook_data_that_was_restored_under_its_name_alone(cluster, tmp_path):
    start_shop(cluster)
    do(cluster, "down", application(cluster, "shop"))
    do(cluster, "data", "save", "db.1", str(tmp_path / "db.tar"))
    do(cluster, "data", "delete", "db.1")
    await_(lambda: not listing(cluster)["directories"], "it is deleted")
    do(cluster, "data", "restore", "db.1", str(tmp_path / "db.tar"), "old")
    do(cluster, "apply", application(cluster, "shop"))
    await_starts(cluster, ["shop"] * 2)


def test_a_copy_that_was_replaced_on_purpose_is_listed_without_a_warning(cluster, tmp_path):
    old = start_shop(cluster)
    discard = ["data", "discard", "db.1", "old"]
    do(cluster, "down", application(cluster, "shop"))
    do(cluster, *discard, old.name, "--force", status=5)  # it is the current one
    do(cluster, "data", "save", "db.1", str(tmp_path / "db.tar"))
    do(cluster, "data", "restore", "db.1", str(tmp_path / "db.tar"))
    middle = folder_of(cluster)
    do(cluster, "data", "restore", "db.1", str(tmp_path / "db.tar"))
    new = folder_of(cluster)
    await_(lambda: do(cluster, "data").count("old (replaced by a restore or an adoption), last used 20") == 2, "both are listed")
    assert {(copy["condition"], copy["replaced"]) for copy in listing(cluster)["copies"]} == {("outdated", True)}
    assert "a copy of" not in do(cluster, "data") + do(cluster, "status")
    assert "2 such copies" in do(cluster, *discard, status=6)
    assert cluster.drones[0].call("DELETE", f"/copies/{old.name}?generation=1").status == 409
    do(cluster, *discard, middle.name)
    assert not middle.exists() and starts(new) == ["shop"]

    new.rename(tmp_path / "away")
    await_(lambda: listing(cluster)["directories"][0]["condition"] == "missing", "the old copy is the last one")
    assert "--force" in do(cluster, *discard, status=6) and old.exists()
    do(cluster, *discard, "--force")
    await_(lambda: not listing(cluster)["copies"], "it is deleted")


@pytest.mark.parametrize("is_noticed", [True, False])
def test_the_copy_of_a_machine_that_was_away_at_a_restore_is_protected(start_cluster, tmp_path, is_noticed):
    cluster = start_cluster(queens=1, queen_options=ATTENTIVE)
    first = start_drone(cluster, "--name", "first")
    folder = start_shop(cluster)
    cluster.await_drones(start_drone(cluster, "--name", "second"))
    do(cluster, "data", "save", "db.1", str(tmp_path / "db.tar"))
    await_starts(cluster, ["shop"] * 2)
    written_s = int((folder / "files/starts").stat().st_mtime)
    first.kill()
    if is_noticed:
        do(cluster, "down", application(cluster, "shop"))
        await_(lambda: listing(cluster)["directories"][0]["condition"] == "unknown", "the drone is away")
    do(cluster, "data", "restore", "db.1", str(tmp_path / "db.tar"), "second", *WAIT[1:])
    first.start()
    (copy,) = await_(lambda: [each for each in listing(cluster)["copies"] if "used_at_ms" in each], "the old copy is listed")
    assert (copy["condition"], copy["used_at_ms"]) == ("replaced", written_s * 1000)
    status, listed = do(cluster, "status"), do(cluster, "data")
    assert "on first is old (replaced by a restore or an adoption), last used" in status and "discard" not in status + listed
    refusal = do(cluster, "data", "discard", "db.1", "first", status=6)
    assert "--force" in refusal and copy["advice"] in refusal and copy["advice"] in listed

    if is_noticed:  # following the advice ends it
        do(cluster, *advice(listed, "adopt shop/db.1"))
        await_(lambda: "a copy of" not in do(cluster, "status") + do(cluster, "data"), "no advice is left")
        assert folder_of(cluster) == folder and len(listing(cluster)["copies"]) == 1
        return
    do(cluster, *advice(listed, "adopt /old-db.1"))
    assert "shop\nshop" in do(cluster, "run", "-w", "--job", "--name=old-db", "--data", "cat", "$HIVE_DATA/starts")
    assert folder_of(cluster) != folder and not listing(cluster)["copies"]


def test_a_copy_that_was_replaced_on_purpose_raises_no_warning_after_a_machine_is_lost(cluster, tmp_path):
    replaced = start_shop(cluster)
    second = start_drone(cluster, "--name", "second")
    cluster.await_drones(second)
    do(cluster, "down", application(cluster, "shop"))
    do(cluster, "data", "save", "db.1", str(tmp_path / "db.tar"))
    do(cluster, "data", "restore", "db.1", str(tmp_path / "db.tar"), "second")
    await_(lambda: (replaced / "dismissed").exists(), "the drone has recorded the replacement")
    second.terminate()
    await_(lambda: listing(cluster)["directories"][0]["condition"] == "unknown", "the drone is away")
    do(cluster, "data", "restore", "db.1", str(tmp_path / "db.tar"), "old")
    await_(lambda: "a copy of" not in do(cluster, "status") + do(cluster, "data"), "there is no warning")
    second.start()
    await_(lambda: "a copy of db.1 on second" in do(cluster, "status"), "it warns of the copy that was away")
    do(cluster, "data", "adopt", "db.1", "old", replaced.name)
    await_(lambda: not (replaced / "dismissed").exists(), "the copy is current again")


def test_new_data_follows_a_drone_that_returns_with_an_empty_directory(start_cluster):
    """The leader assigns the task before a heartbeat has shown it the new directory."""
    cluster = start_cluster(queens=1, queen_options=["--drone-heartbeat", "4s", "--drone-suspect", "30s", "--drone-lost", "60s"])
    drone = start_drone(cluster)
    do(cluster, "run", "-w", "true")
    drone.kill()
    shutil.rmtree(store_of(drone))
    do(cluster, "apply", application(cluster, "shop"))
    drone.start()
    await_starts(cluster, ["shop"])
    await_(lambda: listing(cluster)["directories"][0]["condition"] == "current", "it is found")


def test_a_proxy_keeps_its_service_when_another_application_takes_the_name(cluster):
    def balancers(query=""):
        services = cluster.request("GET", f"/services/traefik{query}").json()["http"]["services"]
        return {name: service["loadBalancer"]["servers"] for name, service in services.items()}

    do(cluster, "apply", application(cluster, "shop", "    ports: [sql]\n"))
    shop = await_(lambda: balancers()["db-sql"], "it is ready")
    assert balancers() == {"db-sql": shop} and balancers("?full_names=1") == {"shop/db-sql": shop}
    do(cluster, "apply", application(cluster, "blog", "    ports: [sql]\n"))
    both = {"shop/db-sql": shop, "blog/db-sql": await_(lambda: balancers()["blog/db-sql"], "it is ready")}
    assert balancers("?full_names=1") == both and balancers() == {**both, "db-sql": shop}
    assert "write shop/db or blog/db" in do(cluster, "services", "db", status=2)
