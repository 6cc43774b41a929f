"""The packed programs (`make static`) need nothing but a kernel: they run where no other file is."""

import os
import re
import shlex
import shutil
import subprocess

import pytest

from cluster import BUILD, PATIENCE_S
from containers import pack_programs
from test_build import VARIANT

UNSHARE = ["unshare", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"])]
CHROOT = shutil.which("chroot") or "/usr/sbin/chroot"  # not in the PATH of all users
MOUNT = "mount --rbind /proc proc && mount --rbind /dev dev"


@pytest.fixture(scope="module")
def packed(tmp_path_factory):
    """The command that runs one of the programs. Its root directory has proc, dev, tmp and the programs."""
    if VARIANT:
        pytest.skip("only normal builds are packed")
    root = tmp_path_factory.mktemp("root")
    for name in ("proc", "dev", "tmp"):
        (root / name).mkdir()
    if subprocess.run([*UNSHARE, "sh", "-c", MOUNT], cwd=root, capture_output=True, check=False).returncode:
        pytest.skip("file systems cannot be mounted here")
    # Without root, libraries are below the sources, whose path may have a blank.
    unpacked = tmp_path_factory.mktemp("packages") / "my clone"
    unpacked.mkdir()
    shutil.copy(re.search(r"=> (.*/libuv\S*)", subprocess.check_output(["ldd", f"{BUILD}/bin/hive"], text=True))[1], unpacked)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_LIBRARY_PATH", str(unpacked), prepend=":")
        archive = pack_programs(tmp_path_factory.mktemp("build")) + ".tar.gz"
    subprocess.run(["tar", "-xzf", archive], cwd=root, check=True)
    assert os.listdir(root / "hive" / "lib") == ["hive"], "in /usr/local, its libraries must not replace the system's"

    def command(program, *arguments):
        script = f'cd {root} && {MOUNT} && HOME=/tmp LC_ALL=C.UTF-8 XDG_STATE_HOME=/tmp exec "$0" . "$@"'
        return [*UNSHARE, "sh", "-c", script, CHROOT, f"/hive/bin/{program}", *arguments]

    return command


def test_a_cluster_runs_without_any_other_file(packed, open_terminal):
    def run(*command):
        result = subprocess.run(packed(*command), capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        assert result.returncode == 0, result.stderr
        return result.stdout

    run("launcher", "--queens", "3", "--drones", "1", "--detach", "--name", "alone")
    try:
        version = run("hive", "--version")
        assert run("hive", "run", "-w", "--", "/hive/bin/hive", "--version") == version
        run("hive", "run", "-w", "--name=db", "--data", "--", "/hive/bin/hive", "watch", "--key", "a")
        run("hive", "data", "save", "db.1", "/tmp/db.tar")
        assert "(verified)" in run("hive", "data", "restore", "db.1", "/tmp/db.tar")
        run("launcher", "lesson", "first-election", "--auto")
        terminal = open_terminal(dict(os.environ))
        terminal.type(shlex.join(packed("hivetop", "--cluster", "alone")))
        terminal.press("Enter")
        terminal.await_text("═ QUEENS 3/3")
        terminal.press("q")
    finally:
        run("launcher", "stop", "--cluster", "alone")
