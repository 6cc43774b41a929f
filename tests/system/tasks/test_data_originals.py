"""Backups, restores and drains of a service that has moved into an application, and has left an original behind."""

import json
import os

import pytest
from cluster import await_
from data_apps import WAIT, advice, application, await_starts, await_waiting, do, folder_of, listing, run_alone, starts
from programs import start_drone

pytestmark = pytest.mark.cluster(queen=["--drone-lost", "60s"], drone=["--name", "first"])


@pytest.fixture(autouse=True)
def move_into_shop(cluster):
    run_alone(cluster)
    await_starts(cluster, ["alone"])
    do(cluster, "stop", "--wait", "db")
    do(cluster, "apply", application(cluster, "shop"))
    await_starts(cluster, ["alone", "shop"])


def back_up(cluster, tmp_path, *options):
    """Returns the directory of the backup."""
    do(cluster, "backup", str(tmp_path / "backups"), *options)
    return max((tmp_path / "backups").glob("0*"))


def restore_all(start_cluster, backup):
    restored = start_cluster(queens=1, queen_options=["--restore", str(backup)])
    restored.await_drones(start_drone(restored, "--name", "first"))
    do(restored, "restore", str(backup))
    return restored


def test_a_backup_restores_both_owners_and_the_original_stays_one(cluster, start_cluster, tmp_path):
    do(cluster, "down", application(cluster, "shop"))
    restored = restore_all(start_cluster, back_up(cluster, tmp_path))
    assert starts(folder_of(restored)) == ["alone", "shop"] and starts(folder_of(restored, "/db.1")) == ["alone"]
    run_alone(restored)
    await_waiting(restored, "shop/db.1 has used a copy")


def test_a_backup_can_leave_out_the_heir_by_its_listed_name(cluster, tmp_path):
    (saved,) = back_up(cluster, tmp_path, "--exclude=db.1").glob("*.tar")
    assert "shop" not in saved.name


def test_the_advice_for_an_original_that_was_left_out_spares_the_heir(cluster, start_cluster, tmp_path):
    whole = back_up(cluster, tmp_path)
    partial = back_up(cluster, tmp_path, "--exclude=/db.1")
    restored = start_cluster(queens=1, queen_options=["--restore", str(partial)])
    restored.await_drones(start_drone(restored, "--name", "first"))
    warning = do(restored, "restore", str(partial))
    heir = folder_of(restored)
    do(restored, *(str(whole / "db.1.tar") if word == "FILE" else word for word in advice(warning, "restore")), "first")
    assert folder_of(restored) == heir and starts(folder_of(restored, "/db.1")) == ["alone"]


def test_the_name_alone_restores_the_rows_that_were_in_use(cluster, tmp_path):
    do(cluster, "down", application(cluster, "shop"))
    original = str(back_up(cluster, tmp_path) / "db.1.tar")
    (folder_of(cluster) / "files/starts").write_text("mistake")
    assert "shop+db.1.tar" in do(cluster, "data", "restore", "db.1", original)
    assert starts(folder_of(cluster)) == ["alone", "shop"]
    assert "shop+db.1.tar" in do(cluster, "data", "restore", "shop/db.1", original)
    assert starts(folder_of(cluster)) == ["alone"]


def test_the_file_of_the_name_alone_is_restored_if_its_rows_were_in_use(cluster, tmp_path):
    do(cluster, "down", application(cluster, "shop"))
    do(cluster, "data", "delete", "/db.1")
    await_(lambda: len(listing(cluster)["directories"]) == 1, "it is deleted")
    run_alone(cluster)
    copy = await_starts(cluster, ["alone", "shop", "alone"])
    do(cluster, "stop", "--wait", "db")
    backup = back_up(cluster, tmp_path)
    do(cluster, "data", "adopt", "shop/db.1", "first", copy.name)
    do(cluster, "data", "restore", "db.1", str(backup / "db.1.tar"))
    assert starts(folder_of(cluster)) == ["alone", "shop", "alone"]


def test_a_job_on_the_original_is_no_decision_against_the_heir(cluster):
    do(cluster, "run", "-w", "--job", "--name=db", "--data", "true")
    do(cluster, "down", application(cluster, "shop"))
    run_alone(cluster)
    own = folder_of(cluster, "/db.1")
    do(cluster, *advice(await_waiting(cluster, "shop/db.1 has used a copy"), f"adopt /db.1 first {own.name}"))
    await_starts(cluster, ["alone", "alone"], "/db.1")


def test_an_original_is_not_restored_for_another_owner_by_its_name_alone(cluster, tmp_path):
    do(cluster, "down", application(cluster, "shop"))
    original = str(back_up(cluster, tmp_path) / "db.1.tar")
    do(cluster, "data", "adopt", "store/db.1", "first", folder_of(cluster).name)
    assert "shop+db.1.tar" in do(cluster, "data", "restore", "db.1", original, status=6)
    assert starts(folder_of(cluster, "store/db.1")) == ["alone", "shop"]


def test_the_last_use_of_an_original_is_not_that_of_its_move(cluster):
    def last_uses():
        return [each.get("used_at_ms") for each in listing(cluster)["directories"]]

    cluster.await_drones(start_drone(cluster, "--name", "second"))
    do(cluster, "down", application(cluster, "shop"))
    for path in [folder_of(cluster, "/db.1") / "files", folder_of(cluster, "/db.1") / "files/starts"]:
        os.utime(path, (1000, 1000))
    do(cluster, "data", "move", "/db.1", "second")
    await_(lambda: all(last_uses()), "both are measured")
    original, heir = last_uses()
    assert original == 1000 * 1000 < heir


def test_deleting_an_original_is_no_wish_to_start_empty(cluster):
    def delete_own_data():
        do(cluster, "data", "delete", "/db.1")
        await_(lambda: len(listing(cluster)["directories"]) == 1, "it is deleted")

    delete_own_data()
    do(cluster, "down", application(cluster, "shop"))
    run_alone(cluster)
    await_starts(cluster, ["alone", "shop", "alone"])
    do(cluster, "stop", "--wait", "db")
    delete_own_data()  # but deleting the data that was in use is one
    run_alone(cluster)
    await_starts(cluster, ["alone"], "/db.1")


def test_an_original_that_cannot_be_deleted_does_not_block_its_owner(cluster):
    first = cluster.drones[0]
    cluster.await_drones(start_drone(cluster, "--name", "second"))
    do(cluster, "data", "move", "db.1", "second")
    first.terminate()
    do(cluster, "data", "delete", "/db.1")
    do(cluster, "down", application(cluster, "shop"))
    run_alone(cluster)
    do(cluster, *advice(await_waiting(cluster, "shop/db.1 has used a copy"), "adopt"))
    await_starts(cluster, ["alone", "shop", "shop", "alone"])


def test_an_original_on_a_retired_machine_fails_no_backup(cluster, start_cluster, tmp_path):
    first = cluster.drones[0]
    cluster.await_drones(start_drone(cluster, "--name", "second"))
    do(cluster, "data", "move", "db.1", "second")
    last = back_up(cluster, tmp_path)
    assert "this data stays on first: /db.1." in do(cluster, "drain", "first", *WAIT)
    first.terminate()
    backup = back_up(cluster, tmp_path, "--keep=1")
    (left_out,) = json.loads((backup / "contents.json").read_text())["left_out"]
    assert (left_out["name"], left_out["last_backup"]) == ("/db.1", last.name) and last.exists()

    restored = restore_all(start_cluster, backup)
    await_(lambda: len(starts(folder_of(restored))) == 5, "the heir has started on the restored files")
    assert "data" not in do(restored, "status")
    back_up(restored, tmp_path)
    do(restored, "down", application(restored, "shop"))
    run_alone(restored)
    reason = await_waiting(restored, "shop/db.1 has used a copy")
    assert "its own" not in reason
    do(restored, *advice(reason, "adopt"))
    await_(lambda: starts(folder_of(restored))[-2:] == ["shop", "alone"], "the service continues with the rows of the heir")
