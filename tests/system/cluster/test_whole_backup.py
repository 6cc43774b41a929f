"""`hive backup` saves a whole cluster into a folder, and `hive restore` puts it back."""

import json
import os
import pathlib
import shutil
import signal
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, SLOWNESS, await_, hive
from data_apps import WAIT, advice, application, await_waiting, do
from hosts import needs_hosts, open_network
from programs import start_drone, verb

# Its data has a line for each start. It fails if the data says so.
DATABASE = ["sh", "-c", 'test -e "$HIVE_DATA/broken" && exit 3; echo start >> "$HIVE_DATA/starts"; exec sleep 600']


class Shop:
    """One queen and two drones. db.1 must run on the second one."""

    def __init__(self, start_cluster, backup=None):
        self.cluster = start_cluster(queens=1, queen_options=[f"--restore={backup}"] if backup else [])
        self.root = pathlib.Path(self.cluster.directory)
        self.plain, self.fast = start_drone(self.cluster), start_drone(self.cluster, "--label=disk=fast")
        self.cluster.await_drones()
        if not backup:
            self.do("put", "colour", "blue")
            do(self.cluster, "run", "--name=db", "--data", "--replicas=1", "--label=disk=fast", "--", *DATABASE)
            self.await_starts(1)

    def do(self, verb, *words, status=0):
        return do(self.cluster, verb, f"--timeout={PATIENCE_S}s", *map(str, words), status=status)

    def files(self):
        return self.root / "data2" / "service-data" / self.cluster.request("GET", "/data/db.1").json()["directory"] / "files"

    def await_starts(self, count):
        await_(lambda: [path.read_text().count("start") for path in self.root.glob("data2/*/*/files/starts")] == [count],
               f"the database has started {count} times")


@pytest.fixture
def shop(start_cluster):
    return Shop(start_cluster)


def backups(folder):
    return sorted(path for path in folder.iterdir() if path.is_dir())


def test_a_cluster_returns_from_one_folder(shop, start_cluster, tmp_path):
    folder = tmp_path / "backups"
    (shop.files() / "table").write_text("rows")
    assert "the backup is complete" in shop.do("backup", folder)
    assert folder.stat().st_mode & 0o077 == 0
    assert "this is the cluster that was saved" in shop.do("restore", folder, status=6)
    shop.cluster.stop()
    new = Shop(start_cluster, folder)
    assert f"hive restore {backups(folder)[0]}" in new.cluster.queens[0].log_text()
    report = json.loads(new.do("restore", "--json", folder))
    assert report == {"backup": str(backups(folder)[0]), "restored": ["/db.1"], "kept": [], "released": 2}
    new.await_starts(2)
    assert (new.files() / "table").read_text() == "rows" and new.do("get", "colour").strip() == "blue"
    (new.files() / "table").write_text("more rows")
    assert "kept db.1" in new.do("restore", folder) and (new.files() / "table").read_text() == "more rows"
    do(new.cluster, "run", "--name=cache", "--data", "--job", "--wait", "--", "true")


def test_the_advice_after_a_restore_names_the_command_and_the_drone(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    drone = start_drone(cluster)
    shop = application(cluster, "shop")
    do(cluster, "apply", shop, *WAIT)
    do(cluster, "backup", str(tmp_path / "backups"), f"--timeout={PATIENCE_S}s")
    cluster.stop()
    cluster = start_cluster(queens=1, queen_options=[f"--restore={tmp_path}/backups"])
    assert "'hive restore FOLDER'" in do(cluster, "apply", shop, status=6)
    assert f"such as {drone.address};" in do(cluster, "tasks", "release", "--all")


def test_a_queen_restarts_with_its_command_after_further_backups(start_cluster, tmp_path):
    old = start_cluster(queens=1)
    do(old, "backup", str(tmp_path / "backups"))
    new = start_cluster(queens=1, queen_options=[f"--restore={tmp_path}/backups"])
    do(new, "backup", str(tmp_path / "backups"))
    do(new, "put", "later", "yes")
    new.queens[0].restart()
    assert do(new, "get", "later").strip() == "yes"
    assert new.queens[0].log_text().count("remove --restore") == 2, "each start advises against the option"


def test_a_drone_that_has_survived_keeps_its_newer_data(shop, start_cluster, tmp_path):
    shop.do("backup", tmp_path / "backups")
    files = shop.files()
    (files / "table").write_text("after the backup")
    shop.cluster.stop()
    new = start_cluster(queens=1, queen_options=[f"--restore={tmp_path}/backups"])
    assert "no drone" in do(new, "restore", str(tmp_path / "backups"), status=6)
    new.add_drone("--allow=exec", "--label=disk=fast", f"--data-dir={shop.root}/data2")
    new.await_drones()
    said = do(new, "restore", str(tmp_path / "backups"))
    assert "kept db.1" in said and "a copy of" not in said
    shop.await_starts(3)
    assert (files / "table").exists()


def test_a_drone_from_an_older_disk_image_gets_the_data_of_the_backup(shop, start_cluster, tmp_path):
    files = shop.files()
    shutil.copytree(files.parent, tmp_path / "image")
    (files / "table").write_text("after the image")
    shop.do("backup", tmp_path / "backups")
    shop.cluster.stop()
    (files / "table").unlink()
    shutil.copytree(tmp_path / "image", files.parent, dirs_exist_ok=True)  # like an image, this keeps the folder's inode
    new = start_cluster(queens=1, queen_options=[f"--restore={tmp_path}/backups"])
    new.add_drone("--allow=exec", "--label=disk=fast", f"--data-dir={shop.root}/data2")
    new.await_drones()
    said = do(new, "restore", str(tmp_path / "backups"))
    assert "restored db.1" in said and "a copy of" not in said
    assert (files.parents[1] / new.request("GET", "/data/db.1").json()["directory"] / "files/table").exists()


@pytest.mark.parametrize("choice", ["restore", "adopt"])
def test_the_data_of_a_backup_that_was_restored_by_mistake_is_not_taken_for_newer(shop, start_cluster, tmp_path, choice):
    folder = tmp_path / "backups"
    for day in ("Monday", "Friday"):
        (shop.files() / "table").write_text(day)
        shop.do("backup", folder)
    monday, friday = backups(folder)
    shop.cluster.stop()
    mistaken = Shop(start_cluster, monday)
    mistaken.do("restore", monday)
    assert advice(mistaken.do("restore", friday), "restore")[3] == str(friday / "db.1.tar")
    mistaken.cluster.stop()

    new = start_cluster(queens=1, queen_options=[f"--restore={friday}"])
    new.add_drone("--allow=exec", "--label=disk=fast", f"--data-dir={mistaken.root}/data2")
    new.await_drones()
    await_(lambda: new.request("GET", "/data").json()["copies"], "the drone has reported its copy")
    question = do(new, "restore", str(friday), status=6)
    assert "newer" not in question
    do(new, *advice(question, choice))
    do(new, "restore", str(friday))
    mistaken.cluster = new
    assert (mistaken.files() / "table").read_text() == {"restore": "Friday", "adopt": "Monday"}[choice]
    assert "a copy of" not in do(new, "status")


def test_a_restore_names_the_data_that_only_another_cluster_has_saved(shop, start_cluster, tmp_path):
    folder = tmp_path / "backups"
    shop.do("backup", folder)
    do(start_cluster(queens=1), "backup", str(folder))
    real, _ = backups(folder)
    sentence = f"this backup has no data db.1, but {real} of another cluster has"
    new = start_cluster(queens=1, queen_options=[f"--restore={folder}"])
    assert sentence in new.queens[0].log_text() and sentence in do(new, "restore", str(folder))
    assert "another cluster" not in Shop(start_cluster, real).do("restore", real)


def test_a_backup_that_fails_adds_nothing_and_deletes_nothing(shop, tmp_path):
    folder = tmp_path / "backups"
    shop.do("backup", folder)
    good = backups(folder)
    shop.fast.kill()
    assert "no backup was added" in do(shop.cluster, "backup", "--keep=1", "--timeout=1s", str(folder), status=3)
    assert backups(folder) == good


def test_data_whose_drone_is_away_can_be_left_out(shop, start_cluster, tmp_path):
    folder = tmp_path / "backups"
    do(shop.cluster, "run", "--name=dump", "--data", "--job", "--wait", "--label=disk=fast", "--", "sh", "-c", 'touch "$HIVE_DATA/a"')
    for _ in range(2):
        shop.do("backup", folder)
    _, whole = backups(folder)
    assert list(json.loads((whole / "contents.json").read_text())) == ["has_authority", "cluster", "data"], "as in 1.3.0"
    shop.fast.kill()
    await_(lambda: shop.cluster.await_leader().health()["lost_drones"], "the drone is lost")
    assert "without a drone: db.1,dump.1" in shop.do("drones", "--forget", shop.fast.address)
    failed = do(shop.cluster, "backup", f"--timeout={3 * SLOWNESS}s", str(folder), status=3)
    assert "Start that drone" in failed and "'hive data restore'" in failed
    advice = failed.partition("to save everything else, add ")[2].splitlines()[0].split()
    for _ in range(2):
        assert f"left out db.1, which was last saved in {whole.name}" in shop.do("backup", "--keep=1", *advice, folder)
    assert [path.name[:6] for path in backups(folder)] == ["000002", "000004"], "--keep spares the only copy"
    shop.cluster.stop()
    verified = hive("snapshot", "verify", str(folder))
    assert verified.returncode == 8 and not verified.stdout, verified
    assert f"/db.1 was left out; it was last saved in {whole.name}" in verified.stderr.decode()

    new = Shop(start_cluster, folder)
    restored = verb(new.cluster, "restore", "--json", str(folder))
    assert restored.returncode == 0
    assert f"left out /db.1, so it needs its old drone, or 'hive data restore /db.1 FILE' with its file in {whole.name}" in restored.stderr.decode()
    assert [entry["name"] for entry in json.loads(restored.stdout)["left_out"]] == ["/db.1", "/dump.1"]
    await_waiting(new.cluster, "its data is on")
    new.do("data", "restore", "db.1", whole / "db.1.tar", new.fast.address)
    new.await_starts(2 + 1)


def test_a_name_that_two_owners_have_leaves_out_neither(start_cluster, tmp_path):
    cluster, folder = start_cluster(queens=1), tmp_path / "backups"
    start_drone(cluster)
    for name in ("shop", "blog"):
        do(cluster, "apply", application(cluster, name), *WAIT)
    assert "--exclude db.1 has no effect" in do(cluster, "backup", "--exclude=db.1", str(folder), WAIT[1], WAIT[2])
    assert "no backup in this folder has" in do(cluster, "backup", "--exclude=blog/db.1", str(tmp_path / "other"), WAIT[1], WAIT[2])
    assert sorted(path.name for path in folder.glob("*/*.tar")) == ["blog+db.1.tar", "shop+db.1.tar"]
    assert [path.name for path in tmp_path.glob("other/*/*.tar")] == ["shop+db.1.tar"]


def test_a_service_has_its_start_timeout_to_pass_its_check(start_cluster, tmp_path):
    """It takes longer than --timeout."""
    cluster, delay = start_cluster(queens=1), tmp_path / "delay"
    start_drone(cluster)
    delay.write_text("0")
    program = f"""cd "$HIVE_DATA"; rm -f up; sleep $(cat {delay}); sleep 600 & trap 'rm -f up; exit' TERM; : > up; wait"""
    do(cluster, "run", "--name=db", "--data", "--replicas=1", "--check", 'test -e "$HIVE_DATA/up"', "--check-interval=100ms",
       "--wait", "--", "sh", "-c", program)
    delay.write_text(str(5 * SLOWNESS))
    for words in (["data", "save", "db.1", tmp_path / "db.tar"], ["backup", tmp_path / "backups", "--keep", "7", "--quiet"]):
        do(cluster, *map(str, words), f"--timeout={3 * SLOWNESS}s")
        assert json.loads(do(cluster, "tasks", "db", "--json"))["running"] == 1
    delay.write_text("0")
    do(cluster, "update", "db", f"--start-timeout={4 * SLOWNESS}s", *WAIT)
    delay.write_text("600")
    assert "--start-timeout" in do(cluster, "backup", str(tmp_path / "backups"), status=8)


def test_only_old_backups_of_the_same_cluster_are_deleted(start_cluster, tmp_path):
    real, mistaken, folder = start_cluster(queens=1), start_cluster(queens=1), tmp_path / "backups"
    (folder / "notes").mkdir(parents=True)
    for cluster in (real, real, real, mistaken, mistaken, mistaken):
        do(cluster, "backup", "--keep=2", str(folder))
    assert [path.name[:6] for path in backups(folder)] == ["000002", "000003", "000005", "000006", "notes"]


def test_a_wrong_cluster_or_a_partial_copy_changes_nothing(shop, start_cluster, tmp_path):
    shop.do("backup", tmp_path / "backups")
    other = start_cluster(queens=1)
    start_drone(other)
    other.await_drones()
    assert "no record of db.1" in do(other, "restore", str(tmp_path / "backups"), status=6)
    os.truncate(backups(tmp_path / "backups")[0] / "db.1.tar", 512)
    assert "db.1.tar is missing or incomplete" in do(other, "restore", str(tmp_path / "backups"), status=1)
    assert "no complete backup" in do(other, "restore", str(tmp_path), status=1)


def test_an_instance_that_does_not_start_again_is_reported(shop, tmp_path):
    (shop.files() / "broken").touch()
    printed = shop.do("data", "save", "db.1", tmp_path / "db.tar", status=8)
    assert "db.1 is saved, but its instance has not started again" in printed and (tmp_path / "db.tar").exists()
    (shop.files() / "broken").unlink()
    shop.do("restart", "--wait", "db")
    (shop.files() / "broken").touch()
    assert "the backup is complete" in shop.do("backup", tmp_path / "backups", status=8)


@needs_hosts
def test_the_authority_and_the_token_return(tmp_path):
    with open_network(2) as network:
        first, second = network.hosts
        clean = {name: value for name, value in os.environ.items() if name == "HIVE_TEST" or not name.startswith("HIVE_")}

        def start(host, *words):
            return subprocess.Popen([*host.enter, HIVE, "--queen", f"--listen={host.ip}:8080", *words],
                                    env={**clean, "XDG_STATE_HOME": str(tmp_path / host.name)})

        def client(host, *words):
            """On a third machine, with what it was given by the first cluster."""
            variables = {"HIVE_TLS_CA": str(tmp_path / "ca.pem"), "HIVE_TOKEN": token, "HIVE_CONNECT": f"{host.ip}:8080"}
            return subprocess.run([HIVE, *words], env={**clean, **variables}, capture_output=True, text=True, check=True).stdout

        queen, files = start(first), tmp_path / first.name / "hive" / ".joined"
        token = await_(lambda: (files / "token").read_text(), "the cluster exists")
        shutil.copy(files / "ca.pem", tmp_path)
        client(first, "put", "colour", "blue")
        client(first, "backup", str(tmp_path / "backups"))
        assert_all_damage_is_found(tmp_path / "backups", {"tls/ca.pem", "tls/ca-key.pem", "tls/token"})
        queen.send_signal(signal.SIGKILL)
        queen.wait()
        start(second, f"--restore={tmp_path}/backups")
        assert client(second, "get", "colour").strip() == "blue"
        assert "--join" in client(second, "token")


def flip_a_bit(path):
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.write_bytes(content)


DAMAGES = {
    "flipped": flip_a_bit,
    "cut": lambda path: os.truncate(path, path.stat().st_size // 2),
    "emptied": lambda path: os.truncate(path, 0),
    "deleted": pathlib.Path.unlink,
}


def assert_all_damage_is_found(folder, names):
    """Damages each file of the newest backup in each way. The backup must have at least the files with these names."""
    newest = backups(folder)[-1]
    files = [path for path in newest.rglob("*") if path.is_file()]
    assert {str(path.relative_to(newest)) for path in files} >= names
    for path in files:
        whole = path.read_bytes()
        for name, damage in DAMAGES.items():
            damage(path)
            for given in folder, newest:
                result = hive("snapshot", "verify", str(given))
                has_no_sums = (path.name, name) == ("SHA256SUMS", "deleted")
                assert result.returncode == (8 if has_no_sums else 1) and not result.stdout, (path, name, result)
                assert path.name == "contents.json" or path.name.encode() in result.stderr, (path, name, result)
            path.write_bytes(whole)
    assert hive("snapshot", "verify", str(folder)).stdout.startswith(f"good: {newest}: index".encode())


def test_verify_finds_any_damage_of_a_backup_without_a_cluster(shop, tmp_path):
    folder = tmp_path / "backups"
    for _ in range(2):
        shop.do("backup", folder)
    shop.cluster.stop()
    assert_all_damage_is_found(folder, {"contents.json", "snapshot", "db.1.tar", "SHA256SUMS"})
    subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=backups(folder)[-1], check=True)


def test_a_restore_refuses_the_archive_of_another_night(shop, start_cluster, tmp_path):
    folder = tmp_path / "backups"
    for rows in "old rows", "new rows":
        (shop.files() / "table").write_text(rows)
        shop.do("backup", folder)
    shop.cluster.stop()
    older, newer = (backup / "db.1.tar" for backup in backups(folder))
    assert older.stat().st_size == newer.stat().st_size
    shutil.copy(older, newer)
    new = Shop(start_cluster, folder)
    refusal = new.do("restore", folder, status=1)
    assert f"{newer} does not match its checksum" in refusal and "move SHA256SUMS" in refusal
    assert not list(new.root.glob("data*/*/*/files/table"))
    newer.with_name("SHA256SUMS").rename(tmp_path / "sums")
    new.do("restore", folder)
    assert (new.files() / "table").read_text() == "old rows"


def test_verify_names_a_later_backup_with_a_lower_number_and_what_is_no_backup(shop, tmp_path):
    folder = tmp_path / "backups"
    folder.mkdir()
    assert b"no backup" in hive("snapshot", "verify", str(folder)).stderr
    for _ in range(2):
        shop.do("backup", folder)
    first, second = backups(folder)
    assert not hive("snapshot", "verify", str(folder)).stderr
    later = first.rename(folder / "000001_2999-01-01_0300")  # as from a folder on a new disk
    assert f"{later} has a later date" in hive("snapshot", "verify", str(folder)).stderr.decode()
    assert not hive("snapshot", "verify", str(second)).stderr
    assert b"verify its folder" in hive("snapshot", "verify", str(second / "db.1.tar")).stderr
