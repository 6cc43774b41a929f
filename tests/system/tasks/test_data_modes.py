"""What `hive data save` accepts, `restore` and `move` accept, also on a drone that is not root."""

import contextlib
import itertools
import os
import pathlib
import shutil
import stat
import struct
import subprocess
import tempfile

import pytest
from cluster import HIVE
from containers import ENGINE_ARGS, import_image, needs_podman, open_engine
from programs import start_drone, verb

NOBODY = 65534


def do(cluster, *arguments):
    result = verb(cluster, *map(str, arguments))
    assert result.returncode == 0, result
    return result.stdout.decode()


@pytest.fixture
def home():
    """Tests name it before start_cluster, so that it is removed only after the drones have stopped."""
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        os.chmod(directory, 0o777)
        yield pathlib.Path(directory)


def add_drone(cluster, home, name, as_root=False):
    as_nobody = {}
    if os.geteuid() == 0 and not as_root:
        as_nobody = {"wrapper": ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"],
                     "program": shutil.copy(HIVE, home / f"hive-{name}")}
    cluster.add_drone("--allow=exec", f"--name={name}", "--register-interval=200ms", f"--data-dir={home / name}", **as_nobody)
    cluster.await_drones()


def files(cluster, home):
    data = cluster.request("GET", "/data/db.1").json()
    return home / data["drone_name"] / "service-data" / data["directory"] / "files"


def start(start_cluster, home, as_root=False):
    """db.1 is on the drone "old". The drone "new" is not root."""
    cluster = start_cluster(queens=1)
    add_drone(cluster, home, "old", as_root)
    do(cluster, "run", "--wait", "--job", "--name=db", "--data", "--", "sh", "-c", 'touch "$HIVE_DATA/file"')
    add_drone(cluster, home, "new")
    return cluster


def describe(root):
    found = {}
    for path in [root, *root.rglob("*")]:
        attributes = {name: os.getxattr(path, name, follow_symlinks=False) for name in os.listxattr(path, follow_symlinks=False)}
        status = path.lstat()
        found[path.relative_to(root)] = (stat.filemode(status.st_mode), status.st_mtime_ns, attributes,
                                         path.read_bytes() if stat.S_ISREG(status.st_mode) else None)
    return found


def decorate(path, kinds, mode):
    no_id = 2**32 - 1
    entries = (1, 7, no_id), (2, 7, 54321), (4, 5, no_id), (16, 7, no_id), (32, 0, no_id)
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)
    if "attributes" in kinds:
        os.setxattr(path, "user.a=b%3D", b"1\0\n=")
        os.setxattr(path, "user.empty", b"")
    if "acl" in kinds:
        for name in ["access", "default"][:1 + path.is_dir()]:
            os.setxattr(path, f"system.posix_acl_{name}", acl)
    if os.geteuid() == 0:
        os.chown(path, NOBODY, NOBODY)
    path.chmod(mode)


def test_modes_acls_and_attributes_are_kept(home, start_cluster):
    try:
        decorate(pathlib.Path(tempfile.mkdtemp(dir=home)), "acl attributes", 0o700)
    except OSError:
        pytest.skip("needs a /tmp with ACLs and attributes")
    cluster = start(start_cluster, home)
    root, kinds = files(cluster, home), ["plain", "acl", "attributes", "acl attributes"]
    for kind, folder_mode in itertools.product(kinds, (0o555, 0o2770)):
        folder = root / f"{kind} {folder_mode:o}"
        folder.mkdir()
        for inner, mode, holes in itertools.product(kinds, (0o644, 0o400, 0o6555), (0, 100_000)):
            path = folder / f"{inner} {mode:o} {holes} {'é' * 60 * (mode == 0o400)}"
            path.write_text("text")
            os.truncate(path, 4 + holes)
            decorate(path, inner, mode)
        os.link(path, root / f"link to {folder.name}")
        decorate(folder, kind, folder_mode)
    decorate(root, "attributes", 0o750)
    before = describe(root)
    do(cluster, "data", "save", "db.1", home / "db.tar")
    assert "verified" in do(cluster, "data", "move", "db.1", "new")
    assert describe(files(cluster, home)) == before
    assert "(verified)" in do(cluster, "data", "restore", "db.1", home / "db.tar", "old")
    assert describe(files(cluster, home)) == before
    subprocess.run(["chmod", "-R", "u+w", home], check=True)


@pytest.mark.needs("root")
def test_files_that_only_root_can_read_are_verified(home, start_cluster):
    cluster = start(start_cluster, home, as_root=True)
    subprocess.run("mkdir -p a/b; echo text > a/b/c; ln -s / a/link; chmod 200 file; chmod 0 a/b/c a/b; chmod 300 a",
                   shell=True, check=True, cwd=files(cluster, home))
    before = describe(files(cluster, home))
    assert "verified" in do(cluster, "data", "move", "db.1", "new")
    assert describe(files(cluster, home)) == before


@pytest.mark.needs("root")
def test_files_of_the_user_of_a_container_stay_writable_for_it(home, start_cluster):
    cluster = start(start_cluster, home)
    subprocess.run("mkdir uploads; touch uploads/a; chmod -R go=rX uploads; chown -R 54321:54321 uploads; chmod 600 file",
                   shell=True, check=True, cwd=files(cluster, home))
    do(cluster, "data", "save", "db.1", home / "db.tar")
    assert "(verified)" in do(cluster, "data", "restore", "db.1", home / "db.tar", "new")
    modes = [(files(cluster, home) / name).stat().st_mode & 0o777 for name in ("uploads", "uploads/a", "file")]
    assert modes == [0o777, 0o666, 0o600]


@pytest.mark.needs("root")
def test_private_files_of_another_user_need_a_drone_that_is_root(home, start_cluster):
    cluster = start(start_cluster, home, as_root=True)
    root = files(cluster, home)
    root.chmod(0o777)
    (root / "file").chmod(0o600)
    os.chown(root / "file", 54321, 54321)
    result = verb(cluster, "data", "move", "db.1", "new")
    assert result.returncode == 1 and b"runs as root" in result.stderr and files(cluster, home) == root


@pytest.mark.parametrize("in_container", [False, pytest.param(True, marks=needs_podman)])
def test_data_from_an_archive_without_its_top_folder_has_the_mode_of_new_data(start_cluster, tmp_path, in_container):
    cluster = start_cluster(queens=1)
    (tmp_path / "file").write_text("text")
    (tmp_path / "file").chmod(0o644)
    subprocess.run(["tar", "-cf", "db.tar", "file"], cwd=tmp_path, check=True)
    with open_engine() if in_container else contextlib.nullcontext() as engine:
        if engine:
            import_image(engine, "box", ("sh", "cat", "stat"), options=["--change=USER 1234"])
        start_drone(cluster, "--name=d", *(["--allow=container", "--engine", engine, f"--engine-args={ENGINE_ARGS}"] if engine else []))
        cluster.await_drones()
        do(cluster, "data", "restore", "db.1", tmp_path / "db.tar", "d")
        printed = do(cluster, "run", "--wait", "--job", "--name=db", "--data", *(["--image=box"] if engine else []), "--",
                     "sh", "-c", 'cd "$HIVE_DATA" && cat file && : >new && stat -c%a .')
    assert printed == ("text777\n" if in_container else "text700\n")
