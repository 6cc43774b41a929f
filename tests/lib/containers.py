"""Container engines whose images are made from the machine's own files, so that no registry is needed."""

import contextlib
import os
import shutil
import subprocess
import tarfile
import tempfile

import pytest

from cluster import BUILD
from needs import path_of

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUSYBOX = path_of("busybox")
needs_podman = pytest.mark.needs("podman", "runc", "busybox")
# What a sandbox that is itself a container allows.
ENGINE_ARGS = "--ulimit nofile=1024:1024 --ulimit nproc=1000:1000"


@contextlib.contextmanager
def open_engine():
    """The command of an engine with a storage of its own. All containers are removed at the end."""
    directory = tempfile.mkdtemp(prefix="hive-")  # short, as it has sockets
    command = (
        f"podman --root {directory}/store --runroot {directory}/run --storage-driver vfs --cgroup-manager cgroupfs "
        "--events-backend file --runtime runc"
    )
    try:
        yield command
    finally:
        subprocess.run([*command.split(), "rm", "--all", "--force"], capture_output=True, check=False)
        shutil.rmtree(directory, ignore_errors=True)


def pack_programs(directory):
    """Runs `make static`, but not in the build directory, which other tests use. Returns the folder with the programs."""
    for name in ("bin", "share"):
        os.symlink(os.path.join(BUILD, name), os.path.join(directory, name))
    subprocess.run([os.path.join(ROOT, "share", "packaging", "static", "pack"), directory], check=True, stdout=subprocess.DEVNULL)
    return os.path.join(directory, "static", "hive")


def build_image(engine, name):
    """Builds the last stage of the Dockerfile from busybox and from programs that were built here."""
    import_image(engine, "busybox", ("sh", "env", "rm", "kill", "hostname", "sleep"))
    with tempfile.TemporaryDirectory() as directory, open(os.path.join(ROOT, "Dockerfile"), encoding="utf-8") as file:
        last = file.read().split("FROM $BUSYBOX\n")[1].replace("--from=build /build/static/hive", "hive")
        last = last.replace("--from=build /usr/share/zoneinfo", "zoneinfo")
        os.makedirs(os.path.join(directory, "context", "zoneinfo"))
        shutil.move(pack_programs(directory), os.path.join(directory, "context", "hive"))
        shutil.copytree(os.path.join(ROOT, "share"), os.path.join(directory, "context", "share"))
        with open(os.path.join(directory, "context", "Dockerfile"), "w", encoding="utf-8") as dockerfile:
            dockerfile.write("FROM localhost/busybox\n" + last)
        subprocess.run([*engine.split(), "build", "--tag", name, os.path.join(directory, "context")], check=True,
                       capture_output=True)  # fmt: skip


def import_image(engine, name, commands, files=(), options=()):
    """Makes an image of busybox with these commands, and of `files`: paths in the image and on this machine. Skips the test if
    the engine does not work here."""
    with tempfile.NamedTemporaryFile(suffix=".tar") as archive:
        with tarfile.open(archive.name, "w") as tar:
            tar.add(BUSYBOX, "bin/busybox")
            folder = tarfile.TarInfo("tmp")
            folder.type, folder.mode = tarfile.DIRTYPE, 0o1777
            tar.addfile(folder)
            for command in commands:
                link = tarfile.TarInfo(f"bin/{command}")
                link.type, link.linkname = tarfile.SYMTYPE, "busybox"
                tar.addfile(link)
            for path, source in files:
                tar.add(os.path.realpath(source), path.lstrip("/"))
        made = subprocess.run([*engine.split(), "import", *options, archive.name, name], capture_output=True, check=False)
    if made.returncode:
        pytest.skip(f"podman does not work here: {made.stderr.decode()}")
