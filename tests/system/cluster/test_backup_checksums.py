"""The checksums of a backup: which forms of SHA256SUMS are read, and which restores they refuse."""

import os
import shutil
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, free_port, hive
from data_apps import do


@pytest.fixture
def nights(start_cluster, tmp_path):
    """Two backups in the folder `backups`, in which the key `night` is 1 and 2."""
    cluster = start_cluster(queens=1)
    for night in "12":
        do(cluster, "put", "night", night)
        do(cluster, "backup", str(tmp_path / "backups"))
    cluster.stop()
    return sorted((tmp_path / "backups").glob("0*"))


def refusal_of_queen(backup, directory):
    command = [HIVE, "--queen", f"--port={free_port()}", f"--data-dir={directory}", f"--restore={backup}"]
    result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert result.returncode == 1 and not list(directory.glob("*")), result
    return result.stderr


def test_every_restore_of_a_folder_refuses_the_snapshot_of_another_night(nights, start_cluster, state, tmp_path):
    older, newer = nights
    started_before = start_cluster(queens=1, queen_options=[f"--restore={newer}"])
    shutil.copy(older / "snapshot", newer)
    for given in newer.parent, newer:
        for refusal in (refusal_of_queen(given, tmp_path / "queen"), state.refused("--restore", str(given)),
                        do(started_before, "restore", str(given), status=1)):  # fmt: skip
            assert f"{newer}/snapshot does not match its checksum" in refusal and f"move SHA256SUMS out of {newer}" in refusal
    (tmp_path / "link").symlink_to(newer / "snapshot")
    for given in newer / "snapshot", tmp_path / "link":
        for refusal in refusal_of_queen(given, tmp_path / "queen"), state.refused("--restore", str(given)):
            assert f"{newer}/snapshot does not match its checksum" in refusal
    assert not os.path.exists(state.directory)
    started_before.queens[0].restart()
    assert do(started_before, "get", "night").strip() == "2", "a queen that has its data does not need the backup"

    (newer / "snapshot").rename(tmp_path / "snapshot")
    do(started_before, "restore", str(newer))
    (tmp_path / "snapshot").rename(newer / "snapshot")
    (newer / "SHA256SUMS").rename(tmp_path / "sums")
    assert do(start_cluster(queens=1, queen_options=[f"--restore={newer}"]), "get", "night").strip() == "1"


FORMS = {
    "Windows line ends": lambda text: text.replace("\n", "\r\n").encode(),
    "no last line end": lambda text: text.rstrip().encode(),
    "both": lambda text: text.rstrip().replace("\n", "\r\n").encode(),
    "UTF-16": lambda text: text.encode("utf-16"),
    "binary mode": lambda text: text.replace("  ", " *").encode(),
    "other lines": lambda text: f"checked on Monday\n\n{text}".encode(),
}


def test_checksums_are_read_in_the_forms_of_other_systems(nights, start_cluster):
    older, newer = nights
    sums, snapshot = newer / "SHA256SUMS", (newer / "snapshot").read_bytes()
    text = sums.read_text()
    for name, convert in FORMS.items():
        sums.write_bytes(convert(text))
        shutil.copy(older / "snapshot", newer)
        assert b"snapshot does not match" in hive("snapshot", "verify", str(newer)).stderr, name
        (newer / "snapshot").write_bytes(snapshot)
        assert hive("snapshot", "verify", str(newer)).returncode == 0, name
    sums.write_bytes(FORMS["both"](text))
    do(start_cluster(queens=1, queen_options=[f"--restore={newer}"]), "restore", str(newer))


def with_wrong_digit(line):
    return f"{int(line[0], 16) ^ 1:x}{line[1:]}"


def test_damaged_checksums_are_blamed_and_prevent_no_restore(nights, start_cluster):
    sums = nights[1] / "SHA256SUMS"
    contents, snapshot = sums.read_text().splitlines(keepends=True)
    for text, fault in [("", "is damaged"), ("<html>", "is damaged"), (f"{contents}\0{snapshot[1:]}", "line 2"),
                        (contents + snapshot[1:], "line 2"), (contents, "no checksum for snapshot"),
                        (contents + with_wrong_digit(snapshot), "wrong digits")]:  # fmt: skip
        sums.write_text(text)
        verified = hive("snapshot", "verify", str(nights[1]))
        assert verified.returncode == 1
        cluster = start_cluster(queens=1, queen_options=[f"--restore={nights[1]}"])
        for message in verified.stderr.decode(), cluster.queens[0].log_text(), do(cluster, "restore", str(nights[1])):
            assert str(sums) in message and fault in message and "does not match" not in message
        assert do(cluster, "get", "night").strip() == "2"
        cluster.stop()


def test_the_launcher_restores_a_backup_whose_checksums_cannot_be_read(nights, state):
    sums = nights[1] / "SHA256SUMS"
    sums.unlink()
    sums.mkdir()
    result = state.run("run", "--queens=1", "--drones=0", f"--restore={nights[1]}", "--", HIVE, "get", "night")
    assert (result.returncode, result.stdout.strip()) == (0, "2") and str(sums) in result.stderr, result


def test_damage_in_one_line_leaves_the_other_checksums_in_force(nights, tmp_path):
    older, newer = nights
    sums = newer / "SHA256SUMS"
    sums.write_bytes(bytes(8) + sums.read_bytes()[8:])
    shutil.copy(older / "snapshot", newer)
    assert "snapshot does not match" in refusal_of_queen(newer, tmp_path / "queen")
