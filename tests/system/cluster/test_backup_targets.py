"""Backups to a target that hangs, or that has no file modes. Preloaded libraries imitate both."""

import io
import json
import os
import subprocess
import tarfile

import pytest
from cluster import HIVE, PATIENCE_S, TOKEN, await_
from data_apps import do
from moves import Moves
from preload import build_library
from programs import start_drone

# Like a NAS that is gone: the call never returns, whatever signal comes. From then on, a second of sleep() is short.
HANGING = r"""
#define _GNU_SOURCE
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static _Atomic int hangs;

static void hang_in(const char *call, int file)
{
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (strcmp(call, getenv("CALL")) == 0 && readlink(link, path, sizeof path - 1) > 0 && fnmatch(getenv("FILES"), path, 0) == 0)
        for (hangs = 1;;)
            pause();
}

ssize_t write(int file, const void *data, size_t bytes) { hang_in("write", file); return syscall(SYS_write, file, data, bytes); }
int fsync(int file) { hang_in("fsync", file); return syscall(SYS_fsync, file); }
int flock(int file, int how) { hang_in("flock", file); return syscall(SYS_flock, file, how); }
unsigned sleep(unsigned seconds) { usleep(seconds * (hangs ? 10000 : 1000000)); return 0; }
"""

# A wait of a minute for a descriptor ends after 200 ms.
SHORT_MINUTE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>

int poll(void *files, unsigned long count, int wait_ms)
{
    return ((int (*)(void *, unsigned long, int))dlsym(RTLD_NEXT, "poll"))(files, count, wait_ms == 60000 ? 200 : wait_ms);
}
"""

# Like exFAT or NTFS as they are usually mounted: below $DISK, everything has mode 777, which cannot be changed.
MODELESS = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_on_disk(int file)
{
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    return readlink(link, path, sizeof path - 1) > 0 && strncmp(path, getenv("DISK"), strlen(getenv("DISK"))) == 0;
}

static int open_up(int file)
{
    if (file >= 0 && is_on_disk(file))
        syscall(SYS_fchmod, file, 0777);
    return file;
}

int open64(const char *path, int flags, ...) { return open_up(syscall(SYS_openat, AT_FDCWD, path, flags | O_LARGEFILE, 0600)); }
int open(const char *path, int flags, ...) { return open64(path, flags); }
int mkostemp64(char *path, int flags) { return open_up(((int (*)(char *, int))dlsym(RTLD_NEXT, "mkostemp64"))(path, flags)); }
int mkostemp(char *path, int flags) { return mkostemp64(path, flags); }
int fchmod(int file, mode_t mode) { return is_on_disk(file) ? (errno = EPERM, -1) : syscall(SYS_fchmod, file, mode); }

int mkdir(const char *path, mode_t mode)
{
    int result = syscall(SYS_mkdirat, AT_FDCWD, path, mode);
    if (result == 0)
        close(open64(path, O_RDONLY));
    return result;
}
"""


@pytest.fixture
def moves(start_cluster):
    return Moves(start_cluster(queens=1))


def run_with(moves, source, variables, *words):
    environment = {**os.environ, "HIVE_CONNECT": moves.cluster.queens[0].address, "HIVE_TOKEN": TOKEN, **variables,
                   "LD_PRELOAD": build_library(moves.root, "target", source), "ASAN_OPTIONS": "verify_asan_link_order=0"}  # fmt: skip
    command = [HIVE, *map(str, words), f"--timeout={PATIENCE_S}s"]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False)


@pytest.mark.parametrize("call, files", [("write", "db.1.tar*"), ("fsync", "db.1.tar*"), ("write", "snapshot*"), ("flock", ".backup-lock")])
def test_a_backup_to_a_target_that_hangs_fails_and_the_instance_runs(moves, tmp_path, call, files):
    folder = tmp_path / "nas"
    failed = run_with(moves, HANGING, {"CALL": call, "FILES": f"{folder}*/{files}"}, "backup", "--json", folder)
    assert failed.returncode == 1 and "no progress for" in json.loads(failed.stdout)["detail"], failed
    assert not moves.data()["on_hold"] and not list(folder.glob("0*"))
    moves.await_running("old")
    do(moves.cluster, "backup", str(folder), f"--timeout={PATIENCE_S}s")
    assert not (folder / ".incomplete-backup").exists()


@pytest.mark.parametrize("megabytes, status", [(1, 0), (80, 1)])
def test_the_instance_starts_again_while_the_reader_of_a_pipe_pauses(moves, monkeypatch, megabytes, status):
    """An archive that fits into the buffers of the connection is saved, however long the pause. A larger one fails."""
    table = os.urandom(1_000_000) * megabytes
    (moves.files() / "table").write_bytes(table)
    monkeypatch.setenv("LD_PRELOAD", build_library(moves.root, "minute", SHORT_MINUTE))
    monkeypatch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0")
    with moves.begin("save", "db.1", "-", f"--timeout={PATIENCE_S}s") as client:
        try:
            await_(lambda: moves.log() == ["start", "end", "start"], "the instance runs again")
            archive, errors = client.communicate(timeout=PATIENCE_S)
        finally:
            client.kill()
    assert client.returncode == status, errors
    if status:
        assert b"cannot write to standard output: no progress for 60 s" in errors
    else:
        with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
            assert [tar.extractfile(each).read() for each in tar if each.name.endswith("/table")] == [table]
    moves.await_running("old")


def test_a_disk_without_file_modes_gets_a_backup_and_a_warning(moves, start_cluster, tmp_path):
    disk = tmp_path / "disk"
    disk.mkdir()
    disk.chmod(0o777)
    assert "every user can put files" in do(moves.cluster, "backup", str(disk), status=1), "here, modes could protect it"
    for words in 2 * [["backup", "--keep=1", disk / "backups"], ["data", "save", "--force", "db.1", disk / "db.tar"],
                      ["snapshot", "save", "--force", disk / "state"]]:  # fmt: skip
        saved = run_with(moves, MODELESS, {"DISK": str(disk)}, *words)
        assert saved.returncode == 0 and saved.stderr.count("other users can read") == 1, saved
    moves.cluster.stop()
    new = start_cluster(queens=1, queen_options=[f"--restore={disk}/backups"])
    start_drone(new)
    new.await_drones()
    assert "restored db.1" in do(new, "restore", str(disk / "backups"), f"--timeout={PATIENCE_S}s")
