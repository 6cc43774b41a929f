"""A task starts only on the current copy of its own data, whatever was done to the folders."""

import json
import random
import shutil

import pytest
from cluster import await_
from data_apps import MIGRATION, WAIT, application, await_starts, await_waiting, do, folder_of, listing, starts, store_of
from programs import start_drone, verb

pytestmark = pytest.mark.cluster(drone=["--name", "old"])


@pytest.fixture
def cluster(cluster):
    """shop/db runs on the drone 'old'."""
    do(cluster, "apply", application(cluster, "shop"))
    await_starts(cluster, ["shop"])
    return cluster


def copy_to_new_drone(cluster):
    old = store_of(cluster.drones[0])
    shutil.copytree(old, old.parent.with_name("data2") / old.name)
    new = start_drone(cluster, "--name", "new")
    cluster.await_drones(new)
    return new


def other_copies(cluster):
    return [(copy["drone_name"], copy["condition"]) for copy in listing(cluster)["copies"]]


def test_an_old_copy_is_reported_and_used_only_once_it_is_adopted(cluster):
    old, old_folder = cluster.drones[0], folder_of(cluster)
    old.terminate()
    new = copy_to_new_drone(cluster)
    new_folder = await_starts(cluster, ["shop"] * 2)
    old.start()
    await_(lambda: other_copies(cluster) == [("old", "outdated")], "the old copy is listed")
    await_(lambda: f"'hive data discard shop/db.1 old {old_folder.name}'" in do(cluster, "data"), "it can be discarded")
    new.terminate()
    assert "'hive data adopt db.1 old'" in await_waiting(cluster, "on new, which is away, and the copy on old is old (another copy was used since)")
    new.start()
    assert await_starts(cluster, ["shop"] * 3) == new_folder and starts(old_folder) == ["shop"]

    do(cluster, "data", "adopt", "db.1", "old")
    assert await_starts(cluster, ["shop"] * 2) == old_folder
    await_(lambda: other_copies(cluster) == [("new", "outdated")], "the roles are swapped")
    do(cluster, "stop", "--wait", "db")
    do(cluster, "data", "delete", "db.1")
    await_(lambda: not listing(cluster)["directories"], "it is deleted")
    assert not old_folder.exists() and starts(new_folder) == ["shop"] * 3


def test_a_copy_of_data_in_use_does_not_take_its_place(cluster):
    copy_to_new_drone(cluster)
    cluster.drones[0].terminate()
    await_waiting(cluster, "the copy on new is old (copied while a program had it)")
    do(cluster, "data", "adopt", "db.1", "new")
    await_starts(cluster, ["shop"] * 2)


def rewrite_identity(folder, **changes):
    path = folder / "identity"
    path.write_text(json.dumps({**json.loads(path.read_bytes()), **changes}), encoding="utf-8")


@pytest.mark.parametrize(("condition", "spoil"), [
    ("missing", shutil.rmtree),
    ("missing", lambda folder: shutil.rmtree(folder / "files")),
    ("outdated", lambda folder: rewrite_identity(folder, generation=1)),
    ("outdated", lambda folder: (folder / "identity").unlink()),
    ("foreign", lambda folder: rewrite_identity(folder, application="blog")),
    ("damaged", lambda folder: (folder / "identity").write_bytes(b"{"))])  # fmt: skip
def test_an_instance_waits_until_the_right_folder_is_back(cluster, tmp_path, condition, spoil):
    folder = folder_of(cluster)
    do(cluster, "stop", "--wait", "db")
    shutil.copytree(folder, tmp_path / "saved")
    spoil(folder)
    before = starts(folder)
    do(cluster, "apply", application(cluster, "shop"))
    group = "away" if condition == "missing" else "old"
    assert "'hive data abandon db.1'" in await_waiting(cluster, f"its data on old is {group} (")
    assert listing(cluster)["directories"][0]["condition"] == condition and starts(folder) == before
    shutil.rmtree(folder, ignore_errors=True)
    shutil.move(tmp_path / "saved", folder)
    await_starts(cluster, ["shop"] * 2)


@pytest.mark.parametrize(("choice", "count"), [(["adopt", "blog/db.1", "old"], 2), (["abandon", "blog/db.1"], 1)])
def test_data_that_a_restored_backup_does_not_know_is_not_replaced_by_an_empty_folder(cluster, tmp_path, choice, count):
    queen, drone = cluster.queens[0], cluster.drones[0]
    do(cluster, "snapshot", "save", str(tmp_path / "backup"))
    do(cluster, "apply", application(cluster, "blog"))
    do(cluster, "restart", "shop/db")
    folder = await_starts(cluster, ["blog"], "blog/db.1")
    await_starts(cluster, ["shop"] * 2, "shop/db.1")
    drone.terminate()
    queen.terminate()
    queen.arguments += ["--data-dir", str(tmp_path / "restored"), "--restore", str(tmp_path / "backup")]
    queen.start()
    drone.start()
    cluster.await_drones()
    do(cluster, "tasks", "release", "--all")
    await_starts(cluster, ["shop"] * 3)  # a copy that is newer than the backup is fine
    do(cluster, "apply", application(cluster, "blog"))
    assert f"'hive data {' '.join(choice)}'" in await_waiting(cluster, "no record of its data")
    do(cluster, "data", *choice)
    await_starts(cluster, ["blog"] * count, "blog/db.1")
    assert starts(folder) == ["blog"] * count


def test_each_application_has_its_own_data(cluster):
    do(cluster, "down", application(cluster, "shop"))
    do(cluster, "apply", application(cluster, "blog"))
    await_starts(cluster, ["blog"], "blog/db.1")
    folder = await_starts(cluster, ["shop"], "shop/db.1")
    first = cluster.request("GET", "/data?limit=1").json()
    rest = cluster.request("GET", f"/data?after={first['next']}").json()
    assert [each["application"] for each in first["directories"] + rest["directories"]] == ["blog", "shop"]
    assert "APPLICATION/db.1" in do(cluster, "data", "delete", "db.1", status=6)
    do(cluster, "data", "delete", "shop/db.1")
    await_starts(cluster, ["blog"])
    assert not folder.exists()


def test_two_applications_run_services_of_one_name(cluster):
    def discovered(query=""):
        return [each["name"] for each in cluster.request("GET", f"/services{query}").json()["services"]]

    assert discovered() == discovered("?name=shop/db") == ["db"]
    blog = application(cluster, "blog")
    do(cluster, "apply", blog)
    await_starts(cluster, ["blog"], "blog/db.1")
    assert discovered() == ["shop/db", "blog/db"] and "blog/db" in do(cluster, "tasks")
    assert b'service="blog/db"' in cluster.request("GET", "/metrics").body
    assert "write shop/db or blog/db" in do(cluster, "stop", "db", status=2)
    do(cluster, "run", "--name=db", "--replicas=1", "true", status=6)
    do(cluster, "restart", "blog/db")
    await_starts(cluster, ["blog"] * 2, "blog/db.1")
    assert do(cluster, "apply", blog) == "db: unchanged\n"
    do(cluster, "down", blog)
    assert discovered() == ["db"] and starts(folder_of(cluster, "shop/db.1")) == ["shop"]
    assert json.loads(do(cluster, "tasks", "db", "--json"))["application"] == "shop"


def test_a_renamed_application_adopts_its_data(cluster):
    folder = folder_of(cluster)
    adopt = ["data", "adopt", "store/db.1", "old", f"service-data/{folder.name}/files"]
    assert "another service uses" in do(cluster, *adopt, status=6)
    do(cluster, "down", application(cluster, "shop"))
    for wrong in (["db.1", "nowhere"], ["db.1", "old", "nothing"], ["db", "old", folder.name], ["store/db.1", "old"]):
        do(cluster, "data", "adopt", *wrong, status=5)
    do(cluster, *adopt)
    do(cluster, "apply", application(cluster, "store"))
    assert await_starts(cluster, ["shop", "store"]) == folder


def test_the_size_is_that_on_disk(cluster):
    with (folder_of(cluster) / "files/sparse").open("wb") as file:
        file.write(random.randbytes(2**20))
        file.truncate(2**30)
    await_(lambda: 2**20 <= (listing(cluster)["directories"][0]["bytes"] or 0) < 2**21, "it is measured")


def test_jobs_run_again_if_their_data_is_new(cluster):
    def actions(*options):
        return [line for line in do(cluster, "apply", shop, *options).splitlines() if line.startswith(("migrate", "seed"))]

    shop = application(cluster, "shop", MIGRATION)
    actions(*WAIT)
    do(cluster, "down", shop)
    assert actions("--dry-run") == ["migrate: unchanged", "seed: unchanged"]
    do(cluster, "data", "delete", "db.1")
    assert actions(*WAIT) == ["migrate: replaced", "seed: replaced"]
    assert actions() == ["migrate: unchanged", "seed: unchanged"]
    do(cluster, "data", "abandon", "db.1")
    await_starts(cluster, ["shop"])
    assert actions("--dry-run") == ["migrate: would be replaced", "seed: would be replaced"]


@pytest.mark.parametrize("keys", [{}, {"schedule": "0 3 29 2 *"}], ids=["once", "scheduled"])
def test_an_application_is_not_ready_if_a_job_has_lost_its_data(cluster, tmp_path, keys):
    def await_condition(wanted):
        await_(lambda: ("dump.1", wanted) in [(data["name"], data["condition"]) for data in listing(cluster)["directories"]], wanted)

    file = tmp_path / "dumps.yaml"
    file.write_text(json.dumps({"name": "dumps", "jobs": {"dump": {"command": "touch $HIVE_DATA/a", "data": True, **keys}}}))
    do(cluster, "apply", file, *WAIT)
    cluster.await_task(json.loads(do(cluster, "restart", "dump", "--json"))["id"])
    await_condition("current")
    assert "is ready" in do(cluster, "apply", file, *WAIT)
    cluster.drones[0].terminate()
    await_condition("unknown")
    assert "the data of the job dump" in do(cluster, "apply", file, "--wait", "--timeout=2s", status=9)
    cluster.drones[0].start()
    assert "is ready" in do(cluster, "apply", file, *WAIT)
    folder_of(cluster, "dump.1").rename(tmp_path / "gone")
    await_condition("missing")
    result = verb(cluster, "apply", file, *WAIT)
    assert result.returncode == 8 and b"job dump is away (missing" in result.stderr and b"ready" not in result.stdout
    do(cluster, "data", "abandon", "dump.1")
    assert "is ready" in do(cluster, "apply", file, *WAIT)


def test_the_runs_of_a_job_share_its_data(cluster):
    cluster.await_drones(start_drone(cluster))
    job = ["--name=dump", "--data", "--", "sh", "-c", 'echo run >> "$HIVE_DATA/starts"']
    once = {"exec": {"argv": job[3:], "data": True}}
    assert cluster.request("POST", "/submit_task", once).status == 400
    cluster.await_task(cluster.request("POST", "/submit_task", {**once, "name": "dump"}).json()["id"])
    do(cluster, "run", "--schedule", "0 3 29 2 *", *job)
    for _ in range(3):
        cluster.await_task(json.loads(do(cluster, "restart", "dump", "--json"))["id"])
    assert starts(folder_of(cluster, "dump.1")) == ["run"] * 4
