"""A state directory that several machines share, without locks between them."""

import json
import pathlib

import pytest
from cluster import SLOWNESS, await_, free_port, hive
from preload import build_library
from processes import is_alive


def start_as(state, cluster, *options, **machine):
    """What a cluster looks like on another machine: no process, and no lock."""
    launcher = state.cluster(1, 0, *options)
    [queen] = state.pids(cluster)
    launcher.process.kill()
    launcher.await_end()
    await_(lambda: not is_alive(queen), "the queen has ended")
    record = pathlib.Path(state.path(cluster, "machine.json"))
    record.write_text(json.dumps({**json.loads(record.read_text()), **machine}))
    return record


ELSEWHERE = {"name": "far-away", "boot_id": "another"}


def test_a_cluster_of_another_machine_is_not_removed(state):
    start_as(state, "hive-a", **ELSEWHERE)
    assert state.cluster(1).end() == 0
    assert "nothing to remove" in state.order("prune", "--all", "--yes")
    assert "machine far-away" in state.order("prune", "hive-a", status=6)
    assert "machine far-away" in state.order("status", status=3)
    assert [row["state"] for row in json.loads(state.order("ps", "--json"))] == ["remote"]


def test_a_named_one_is_not_started_twice(state):
    record = start_as(state, "lab", "--name", "lab", **ELSEWHERE)
    assert f"delete {record}" in state.refused("--name", "lab", status=6)
    record.unlink()
    assert state.start("--name", "lab").await_ready().end() == 0
    assert not record.exists(), "any machine may start it now"


@pytest.mark.parametrize("changed", ELSEWHERE)
def test_a_reboot_or_a_new_name_does_not_make_another_machine(state, changed):
    start_as(state, "hive-a", **{changed: ELSEWHERE[changed]})
    assert "removed hive-a" in state.order("prune")


NO_SOCKETS = """#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>
int bind(int socket, const struct sockaddr *address, socklen_t bytes)
{
    if (address->sa_family == AF_UNIX && ((const struct sockaddr_un *)address)->sun_path[0])
        return errno = EPERM, -1;
    return syscall(SYS_bind, socket, address, bytes);
}"""
UNSUITABLE = {
    "no-sockets": NO_SOCKETS,
    "no-locks": "#include <errno.h>\nint flock(int file, int how) { errno = ENOLCK; return -1; }",
    "no-quota": "#include <errno.h>\nint fsync(int file) { errno = EDQUOT; return -1; }",
}


@pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer wants to be the first library")
@pytest.mark.parametrize("fault", UNSUITABLE)
def test_an_unsuitable_folder_is_reported_with_the_way_out(state, tmp_path, fault):
    pathlib.Path(state.directory).mkdir()
    state.environment["LD_PRELOAD"] = build_library(tmp_path, fault, UNSUITABLE[fault])
    assert state.refused("--queens", "1").count("with XDG_STATE_HOME") == 1
    if fault != "no-sockets":
        node = hive("--queen", "--port", str(free_port()), environment=state.environment)
        assert node.returncode != 0 and b"choose one with --data-dir" in node.stderr, node


def test_check_names_the_way_out_of_an_unsuitable_folder(state, tmp_path):
    (tmp_path / "hive-runs").touch()
    state.environment["XDG_STATE_HOME"] = str(tmp_path)
    assert state.refused("check", "true").count("with XDG_STATE_HOME") == 1
