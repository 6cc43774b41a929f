"""Idle data is copied between an application and no application, but not between two applications."""

import json

import pytest
from cluster import await_
from data_apps import MIGRATION, WAIT, advice, application, await_starts, await_waiting, do, folder_of, listing, run_alone, starts, store_of
from programs import start_drone, verb

pytestmark = pytest.mark.cluster(queen=["--drone-lost", "60s"], drone=["--name", "first"])


def owners(cluster):
    return [each["application"] for each in listing(cluster)["directories"]]


def test_data_follows_a_service_into_an_application(cluster, tmp_path):
    run_alone(cluster)
    folder = await_starts(cluster, ["alone"])
    do(cluster, "stop", "db")  # its instance may still run
    shop = application(cluster, "shop", MIGRATION)
    assert "gets a copy of the data db.1" in do(cluster, "apply", shop, *WAIT)
    await_starts(cluster, ["alone", "shop"])
    assert starts(folder) == ["alone"] and ", copied for shop/db.1" in do(cluster, "data")
    do(cluster, "data", "save", "db.1", str(tmp_path / "db.tar"))  # the name alone means the heir
    await_starts(cluster, ["alone", "shop", "shop"])
    do(cluster, "apply", application(cluster, "blog"))
    await_starts(cluster, ["blog"], "blog/db.1")


def test_data_follows_a_service_out_of_an_application_but_not_into_another(cluster):
    shop = application(cluster, "shop", MIGRATION)
    do(cluster, "apply", shop, *WAIT)
    do(cluster, "down", shop)
    assert "which belongs to shop" in run_alone(cluster)
    folder = await_starts(cluster, ["shop", "alone"])
    do(cluster, "stop", "--wait", "db")
    page = cluster.request("GET", "/data?limit=1").json()
    assert [each["name"] for each in cluster.request("GET", f"/data?after={page['next']}").json()["directories"]] == ["shop/db.1"]
    assert "gets a copy" not in do(cluster, "apply", application(cluster, "blog"))
    await_waiting(cluster, f"'hive data adopt blog/db.1 first {folder.name}' takes the files away from /db.1")


@pytest.mark.parametrize("name", ["/db.1", "db.1"])
def test_a_script_that_deletes_its_own_data_spares_that_of_an_application(cluster, name):
    shop = application(cluster, "shop", MIGRATION)
    do(cluster, "apply", shop, *WAIT)
    folder = await_starts(cluster, ["shop"])
    do(cluster, "down", shop)
    run_alone(cluster)
    await_starts(cluster, ["shop", "alone"])
    do(cluster, "stop", "--wait", "db")
    do(cluster, "data", "delete", name)
    await_(lambda: "" not in [owner or "" for owner in owners(cluster)], "it is deleted")
    applied = do(cluster, "apply", shop, *WAIT)
    assert await_starts(cluster, ["shop"] * 2) == folder and "migrate: unchanged" in applied


@pytest.mark.parametrize("choice", ["own", "heir"])
def test_a_service_that_returns_waits_if_its_heir_has_used_a_copy(cluster, choice):
    """The application may have been a preview, or the service may have moved there and back."""
    run_alone(cluster)
    own = await_starts(cluster, ["alone"])
    do(cluster, "stop", "--wait", "db")
    do(cluster, "apply", application(cluster, "preview"))
    copy = await_starts(cluster, ["alone", "preview"])
    do(cluster, "down", application(cluster, "preview"))
    assert starts(own) == ["alone"]
    run_alone(cluster)
    reason = await_waiting(cluster, "preview/db.1 has used a copy of its data")
    chosen = own if choice == "own" else copy
    do(cluster, *advice(reason, f"adopt /db.1 first {chosen.name}"))
    await_(lambda: starts(chosen)[1:][-1:] == ["alone"], "it starts on that copy")
    assert starts(own)[0] == "alone" and starts(copy)[:2] == ["alone", "preview"]


def look(cluster, script="cat starts", *options):
    """The words that a job without an application prints in the data of db."""
    result = verb(cluster, "run", "-w", "--job", "--name=db", "--data", *options, "--", "sh", "-c", f'cd "$HIVE_DATA"; {script}')
    assert result.returncode == 0, result
    return result.stdout.decode().split()


def test_a_job_that_only_reads_leaves_nothing_behind(cluster):
    shop = application(cluster, "shop", MIGRATION)
    for count in range(1, 4):
        applied = do(cluster, "apply", shop, *WAIT)
        assert "adopt" not in applied and (count == 1 or "migrate: unchanged" in applied)
        folder = await_starts(cluster, ["shop"] * count)
        assert owners(cluster) == ["shop"] and list(folder.parent.glob("db.1*")) == [folder]
        do(cluster, "down", shop)
        assert look(cluster) == look(cluster, "touch lock; rm lock; cat starts") == ["shop"] * count


def test_an_application_whose_data_is_deleted_after_a_look_starts_empty(cluster):
    shop = application(cluster, "shop")
    do(cluster, "apply", shop)
    (await_starts(cluster, ["shop"]) / "files/starts").write_text("old\n")
    do(cluster, "down", shop)
    assert look(cluster) == ["old"]
    do(cluster, "data", "delete", "shop/db.1")
    await_(lambda: "shop" not in owners(cluster), "the data is deleted")
    do(cluster, "apply", shop, *WAIT)
    await_starts(cluster, ["shop"], "shop/db.1")


RETURNS = {"job": ["--job", "true"], "service": ["sleep", "600"]}


@pytest.mark.parametrize("is_job_last", [False, True], ids=["the service had it last", "a job had it last"])
@pytest.mark.parametrize("returning", RETURNS)
def test_the_unchanged_copy_of_a_service_outlasts_its_original(cluster, tmp_path, returning, is_job_last):
    """The user tries a task of the service's name outside the application, and then deletes that task's data."""
    look(cluster, "echo rows > starts")
    shop = tmp_path / "shop.yaml"
    shop.write_text("name: shop\nservices:\n  db: {command: [sleep, '600'], data: true}\n")
    do(cluster, "apply", str(shop), *WAIT)
    do(cluster, "down", str(shop))
    if is_job_last:
        assert look(cluster, "cat starts", "--env", "HIVE_APPLICATION=shop") == ["rows"]
    trial = json.loads(verb(cluster, "run", "--name=db", "--data", "--json", *RETURNS[returning]).stdout)["id"]
    await_(lambda: "either could be meant" in do(cluster, "tasks", trial) or "shop" not in owners(cluster), "the trial is decided")
    do(cluster, "stop", "--wait", trial)
    do(cluster, "data", "delete", "/db.1")
    await_(lambda: None not in owners(cluster), "the original is deleted")
    do(cluster, "apply", str(shop), *WAIT)
    assert starts(folder_of(cluster)) == ["rows"]


@pytest.mark.parametrize("change", [
    "touch new", "rm starts", "chmod +x starts", "mkdir folder",
    "cp -p starts ../time; echo SHOP > starts; touch -r ../time starts",  # only the contents differ
])
def test_an_owner_waits_after_any_change_of_its_copy(cluster, change):
    shop = application(cluster, "shop")
    do(cluster, "apply", shop)
    await_starts(cluster, ["shop"])
    do(cluster, "down", shop)
    look(cluster, change)
    copy = folder_of(cluster)
    do(cluster, "apply", shop)
    await_waiting(cluster, "either could be meant")
    assert copy.exists()


def test_a_job_works_on_the_data_of_the_application_that_it_names(cluster):
    shop = application(cluster, "shop")
    do(cluster, "apply", shop)
    await_starts(cluster, ["shop"])
    do(cluster, "down", shop)
    look(cluster, "echo job >> starts", "--env", "HIVE_APPLICATION=shop")
    do(cluster, "apply", shop)
    await_starts(cluster, ["shop", "job", "shop"])
    assert owners(cluster) == ["shop"]


def test_an_heir_stays_one_when_its_application_is_renamed(cluster, tmp_path):
    run_alone(cluster)
    await_starts(cluster, ["alone"])
    do(cluster, "stop", "--wait", "db")
    do(cluster, "apply", application(cluster, "shop"))
    copy = await_starts(cluster, ["alone", "shop"])
    do(cluster, "down", application(cluster, "shop"))
    do(cluster, "data", "adopt", "store/db.1", "first", copy.name)
    do(cluster, "apply", application(cluster, "store"))
    await_starts(cluster, ["alone", "shop", "store"], "store/db.1")
    do(cluster, "data", "save", "db.1", str(tmp_path / "db.tar"))  # the name alone still means the heir
    await_starts(cluster, ["alone", "shop", "store", "store"], "store/db.1")
    do(cluster, "down", application(cluster, "store"))
    run_alone(cluster)
    do(cluster, *advice(await_waiting(cluster, "store/db.1 has used a copy"), f"adopt /db.1 first {copy.name}"))
    await_starts(cluster, ["alone", "shop", "store", "store", "alone"])


def test_a_renamed_application_names_the_data_that_it_does_not_get(cluster):
    assert "other data" not in do(cluster, "apply", application(cluster, "shop"))
    await_starts(cluster, ["shop"])
    do(cluster, "down", application(cluster, "shop"))
    assert "other data of this name exists: shop/db.1" in do(cluster, "apply", application(cluster, "store"))
    await_starts(cluster, ["store"], "store/db.1")
    assert "other data" not in do(cluster, "apply", application(cluster, "store", "    replicas: 1\n    ports: [sql]\n"))


def test_a_job_names_the_original_while_its_own_copy_is_being_deleted(cluster):
    shop = application(cluster, "shop")
    do(cluster, "apply", shop)
    await_starts(cluster, ["shop"])
    do(cluster, "down", shop)
    look(cluster)
    cluster.drones[0].pause()
    do(cluster, "data", "delete", "/db.1")
    assert "which is new; other data of this name exists: shop/db.1" in do(cluster, "run", "--job", "--name=db", "--data", "true")
    cluster.drones[0].resume()


def test_the_given_file_is_restored_if_its_owner_has_never_had_an_heir(cluster, tmp_path):
    shop = application(cluster, "shop")
    do(cluster, "apply", shop)
    await_starts(cluster, ["shop"])
    look(cluster, "echo job > starts")  # beside the service, the job starts empty
    do(cluster, "restart", "--wait", "shop/db")
    do(cluster, "down", shop)
    do(cluster, "backup", str(tmp_path / "backups"))
    do(cluster, "data", "delete", "/db.1")
    await_(lambda: owners(cluster) == ["shop"], "the data of the job is deleted")
    (given,) = tmp_path.glob("backups/*/db.1.tar")
    assert "shop+db.1.tar" in do(cluster, "data", "restore", "db.1", str(given))
    assert starts(folder_of(cluster)) == ["job"]


def test_a_single_job_cannot_empty_the_data_of_an_application(cluster, tmp_path):
    path = tmp_path / "shop.yaml"
    path.write_text("name: shop\njobs:\n  dump: {command: [touch, $HIVE_DATA/rows], data: true}\n")
    do(cluster, "apply", str(path), *WAIT)
    folder = folder_of(cluster, "dump.1")
    do(cluster, "run", "-w", "--job", "--name=dump", "--data", "rm", "$HIVE_DATA/rows")
    assert (folder / "files/rows").exists() and folder_of(cluster, "shop/dump.1") == folder


@pytest.mark.needs("root")
def test_an_heir_waits_if_there_is_no_room_for_a_copy(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = start_drone(cluster, "--name", "first")
    cluster.await_drones()
    drone.terminate()
    drone.wrapper = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=3m,mode=700 none "$0" && exec "$@"', str(store_of(drone))]
    drone.start()
    job = ["run", "-w", "--job", "--name=db", "--data", "--", "sh", "-c"]
    do(cluster, *job, 'head -c 2000000 /dev/urandom > "$HIVE_DATA/rows"')
    do(cluster, "apply", application(cluster, "shop"))
    do(cluster, *advice(await_waiting(cluster, "cannot be copied for it (the data needs 1.9M"), "adopt"))
    do(cluster, "apply", application(cluster, "shop"), *WAIT)
    assert "rows" in do(cluster, "exec", "db", "--", "sh", "-c", 'ls "$HIVE_DATA"') and owners(cluster) == ["shop"]


def test_a_service_waits_if_two_applications_have_its_name(cluster):
    for name in "shop", "blog":
        do(cluster, "apply", application(cluster, name))
        await_starts(cluster, [name], f"{name}/db.1" if name == "blog" else "db.1")
        do(cluster, "down", application(cluster, name))
    run_alone(cluster)
    reason = await_waiting(cluster, "'hive data adopt /db.1 first ")
    assert "'hive data abandon /db.1' starts it empty" in reason
    do(cluster, "data", "abandon", "/db.1")
    await_starts(cluster, ["alone"], "/db.1")
    do(cluster, "stop", "--wait", "db")

    shop = application(cluster, "shop", MIGRATION)
    do(cluster, "apply", shop, *WAIT)
    await_starts(cluster, ["shop"] * 2, "shop/db.1")  # it keeps its own
    do(cluster, "down", shop)
    do(cluster, "data", "delete", "shop/db.1")
    await_(lambda: "shop" not in owners(cluster), "it is deleted")
    assert "migrate: replaced" in do(cluster, "apply", shop, *WAIT)
    await_starts(cluster, ["shop"], "shop/db.1")  # and a deletion means that it starts empty


def test_waiting_for_a_program_with_data_says_that_it_is_a_service(cluster):
    assert "--job" in do(cluster, "run", "-w", "--name=db", "--data", "sleep", "600")


def test_only_the_current_copy_is_copied(cluster):
    run_alone(cluster)
    folder = await_starts(cluster, ["alone"])
    do(cluster, "stop", "--wait", "db")
    cluster.drones[0].terminate()
    cluster.await_drones(start_drone(cluster, "--name", "second"))
    do(cluster, "apply", application(cluster, "shop"))
    await_waiting(cluster, "first has the data /db.1")
    cluster.drones[0].start()
    assert await_starts(cluster, ["alone", "shop"]).parent == folder.parent


def test_a_copy_that_is_torn_since_the_leader_has_seen_it_is_not_copied(cluster):
    """The test sends the leader's request itself, since a report of the drone could come first."""
    run_alone(cluster)
    folder = await_starts(cluster, ["alone"])
    do(cluster, "stop", "--wait", "db")
    await_(lambda: not (folder / "in-use").exists(), "the drone has released it")
    queen, drone = cluster.await_leader(), cluster.drones[0]
    (seen,) = drone.call("GET", "/copies").json()["copies"]
    order = {"cluster": drone.health()["cluster"], "term": queen.health()["term"], "clone": True,
             "seen": seen, "copy": {**seen, "directory": "db.1-heir"}}
    (folder / "in-use").write_text("of another folder")
    assert drone.call("POST", "/copies", order).status == 409
    (folder / "in-use").unlink()
    await_(lambda: drone.call("POST", "/copies", order).status == 200, "the same request succeeds with whole files")
