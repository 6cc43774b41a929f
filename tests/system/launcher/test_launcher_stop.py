"""How clusters end: on request, by signals, and with their launcher. They leave nothing behind."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess

import pytest
from cluster import SLOWNESS, await_, hive
from launched import STUBBORN
from preload import build_library
from processes import free_ports, is_alive, pause_between_requests


def kill(launcher):
    launcher.signal(signal.SIGKILL)
    launcher.process.wait()


def await_no_process(state):
    await_(lambda: not state.processes(), "all processes have ended")


@pytest.mark.elections  # the leader waits some election timeouts for a successor
def test_ctrl_c_ends_drones_then_queens(state):
    launcher = state.cluster(3, 2)
    assert launcher.end() == 0
    stopped = re.findall(r"  (\w\d) +stopped", launcher.text)
    assert sorted(stopped[:2]) == ["d1", "d2"] and sorted(stopped[2:]) == ["q1", "q2", "q3"], launcher.text
    assert "stopping d1, d2, q1, q2, q3" in launcher.text
    assert not state.processes() and state.clusters() == []


@pytest.mark.parametrize(
    "options, said",
    [
        ([], "hive-a has ended; its data was deleted (a cluster started with --name keeps its data)"),
        (["--name", "lab"], "lab has ended; its data is kept"),
    ],
)
def test_stop_reports_what_has_become_of_the_data(state, options, said):
    launcher = state.cluster(1, 0, *options)
    assert said in state.order("stop")
    assert launcher.await_end() == 0 and state.clusters() == options[1:]


def test_an_empty_name_is_not_the_only_cluster(state):
    """launcher stop --cluster "$lab" ended another cluster, and deleted its data, if $lab was not set."""
    launcher = state.cluster(1)
    for order in (["stop"], ["kill", "q1"], ["logs"], ["client", "--count", "1"], ["chaos", "--for", "1s"]):
        assert "--cluster is empty" in state.order(*order, "--cluster", "", status=2)
    assert state.node("q1")["state"] == "running" and launcher.end() == 0


def test_nodes_that_do_not_end_are_named_and_killed_after_five_seconds(state):
    launcher = state.start("--queens", "2", "--drones", "0", "--hive", state.script(STUBBORN))
    state.await_stubborn("q1", "q2")
    os.kill(state.pids()[0], signal.SIGSTOP)
    launcher.await_text("q1 +paused by another program")
    said = state.order("stop")
    assert launcher.await_end() == 0 and "hive-a has ended" in said
    for text in launcher.text, said:  # a program that gets no processor leaves out a second
        assert len(set(re.findall(r"waiting for q1, q2 \(([1-4]) s\)", text))) >= 2, text
    for node in ("q1", "q2"):
        assert re.search(rf"{node} +did not end within 5 s: killing it(.|\n)*{node} +killed", launcher.text)


def test_a_second_ctrl_c_kills_at_once(state):
    launcher = state.start("--queens", "2", "--drones", "1", "--hive", state.script(STUBBORN))
    state.await_stubborn("q1", "q2", "d1")
    launcher.signal(signal.SIGINT)
    launcher.await_text("stopping d1, q1, q2")
    pause_between_requests()
    assert launcher.end() == 0
    assert "killing d1, q1, q2" in launcher.text and "did not end" not in launcher.text
    assert state.clusters() == []


def test_a_killed_launcher_takes_its_nodes_along_and_the_next_one_cleans_up(state):
    launcher = state.cluster(3, 2)
    state.order("pause", "q1")
    state.order("pause", "d1")
    pids = state.pids()
    kill(launcher)
    await_(lambda: not any(is_alive(pid) for pid in pids), "all nodes have ended")

    ledger = state.ledger()
    assert not ledger["running"] and {node["state"] for node in ledger["nodes"]} == {"dead"}
    assert {node["name"]: node["was"] for node in ledger["nodes"]} == {
        "q1": "paused", "q2": "running", "q3": "running", "d1": "paused", "d2": "running"}  # fmt: skip
    said = state.order("status", status=3)
    assert "is dead" in said and re.search("q1 +queen +paused", said) and re.search("q2 +queen +running", said)
    assert "has ended with its launcher" in state.order("stop", "--cluster", "hive-a", status=3)

    # A node that still runs would use the same data and port.
    with subprocess.Popen(["sleep", "600"]) as survivor, open(f"/proc/{survivor.pid}/stat", encoding="utf-8") as file:
        path = state.path("hive-a", "cluster.json")
        with open(path, encoding="utf-8") as content:
            ledger = json.load(content)
        ledger["nodes"][0].update(pid=survivor.pid, started_at=int(file.read().rsplit(")", 1)[1].split()[19]))
        with open(path, "w", encoding="utf-8") as content:
            json.dump(ledger, content)
        assert f"kill -9 {survivor.pid}" in state.refused()
        survivor.kill()

    again = state.cluster(1)
    assert f"removed what was left of hive-a, whose launcher (process {launcher.process.pid}) died" in again.text
    assert state.clusters() == ["hive-a"] and len(state.ledger()["nodes"]) == 1


# ---- nothing is left ----


def sockets_of(state):
    with open("/proc/net/unix", encoding="utf-8") as file:
        return [line for line in file if state.home in line]


def temporary_files():
    """Files of Hive that are not in a state directory."""
    shared = {name for name in os.listdir("/dev/shm") if "hive" in name}
    return shared | {name for name in os.listdir("/tmp") if re.match(r"(hive|launcher)[-.]", name) and os.path.isfile(f"/tmp/{name}")}


def can_listen(address):
    host, port = address.rsplit(":", 1)
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        return not probe.bind((host, int(port)))


def end_twice(launcher):
    launcher.signal(signal.SIGTERM)
    launcher.signal(signal.SIGTERM)
    assert launcher.await_end() == 0


def test_clusters_leave_no_processes_files_sockets_or_ports(state):
    before, addresses = temporary_files(), set()
    ports = "--port-queens", str(free_ports(3)), "--port-drones", str(free_ports(1))  # no other test uses them
    for number, end in enumerate((lambda _: state.order("stop"), lambda launcher: launcher.end(), kill, end_twice) * 2):
        launcher = state.cluster(1 + number % 3, number % 2, *ports)
        assert state.clusters() == ["hive-a"]  # the previous one was removed
        addresses |= {node["address"] for node in state.ledger()["nodes"]}
        end(launcher)
        await_no_process(state)
        assert not sockets_of(state) or end is kill
    state.order("prune")
    assert os.listdir(state.home) == ["hive"] and os.listdir(state.directory) == [".lock"]
    assert not state.processes() and not sockets_of(state)
    await_(lambda: temporary_files() <= before, "no temporary file is left")  # unit tests have such files for a moment
    assert all(can_listen(address) for address in addresses)


def test_a_launcher_that_is_killed_while_it_starts_or_ends_leaves_no_process(state):
    launcher = state.start("--queens", "3", "--drones", "2")
    await_(lambda: os.path.exists(state.path("hive-a", "cluster.json")), "it starts")
    kill(launcher)
    await_no_process(state)
    launcher = state.cluster(3, 2)
    launcher.signal(signal.SIGINT)
    launcher.await_text("stopping")
    kill(launcher)
    await_no_process(state)
    state.order("prune")  # it had removed the cluster if its nodes ended before the signal arrived
    assert state.clusters() == []


def test_incomplete_directories_are_removed_but_not_those_of_nodes(state):
    launcher = state.cluster(1)
    os.rename(state.path("hive-a", "cluster.json"), state.path("hive-a", "elsewhere"))
    assert "nothing to remove" in state.order("prune")  # its lock is held
    os.rename(state.path("hive-a", "elsewhere"), state.path("hive-a", "cluster.json"))
    kill(launcher)
    await_no_process(state)
    os.unlink(state.path("hive-a", "cluster.json"))
    shutil.copytree(state.path("hive-a", "data", "q1"), state.path("hive-b"))  # of a queen that was started by hand
    files = sorted(os.listdir(state.path("hive-b")))
    shutil.rmtree(state.path("hive-a", "data"))  # as if it had been killed while it removed the directory
    os.mkdir(state.path("nodes"))
    assert "nothing" not in state.order("prune")
    assert state.clusters() == ["hive-b", "nodes"]
    state.cluster(1)
    state.cluster(1)
    assert state.clusters() == ["hive-a", "hive-b", "hive-c", "nodes"]
    assert "contains something else than a cluster" in state.refused("--name", "hive-b")
    assert sorted(os.listdir(state.path("hive-b"))) == files


def test_data_without_a_cluster_file_is_kept_and_can_be_saved(state, tmp_path):
    launcher = state.cluster(1, 0, "--name", "lab")
    assert hive("put", "precious", "1", environment=state.environment).returncode == 0
    assert launcher.end() == 0
    os.unlink(state.path("lab", "cluster.json"))
    advice = f"{state.path('lab')} has data but no cluster.json"
    assert advice in state.refused("prune")
    assert advice in state.refused("--name", "lab")
    assert advice in state.cluster(1).text
    saved = hive("snapshot", "save", str(tmp_path / "backup"), "--data-dir", state.path("lab", "data", "q1"), environment=state.environment)
    assert saved.returncode == 0, saved.stderr
    assert b"precious" in (tmp_path / "backup").read_bytes()


def test_a_copy_of_a_cluster_without_a_name_is_kept_like_one_with_a_name(state):
    kill(state.cluster(1))
    await_no_process(state)
    shutil.copytree(state.path("hive-a"), state.path("backup"), ignore=shutil.ignore_patterns("*.sock"))
    state.order("prune")
    assert state.clusters() == ["backup"]
    assert state.start("--name", "backup").await_ready().end() == 0
    assert state.clusters() == ["backup"]


# As on a network file system: a deleted file stays in its directory, under another name, until it is closed.
NETWORK_DISK = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int rmdir(const char *path)
{
    for (int number = 0; number < 1024; number++) {
        char name[32], file[PATH_MAX + 1] = "";
        snprintf(name, sizeof name, "/proc/self/fd/%d", number);
        if (readlink(name, file, PATH_MAX) > 0 && strncmp(file, path, strlen(path)) == 0 && strstr(file, " (deleted)")) {
            errno = ENOTEMPTY;
            return -1;
        }
    }
    return ((int (*)(const char *))dlsym(RTLD_NEXT, "rmdir"))(path);
}
"""


@pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer wants to be the first library")
def test_clusters_on_a_network_file_system_are_removed(state, tmp_path):
    state.environment["LD_PRELOAD"] = build_library(tmp_path, "network_disk", NETWORK_DISK)
    launcher = state.cluster(1)
    assert launcher.end() == 0, launcher.text
    assert state.clusters() == []
    kill(state.cluster(1))
    await_no_process(state)
    assert "removed hive-a" in state.order("prune")
    assert state.clusters() == []
    try:
        state.order("--detach", "--queens", "1", "--drones", "0")
        state.order("stop")
        assert state.clusters() == []
    finally:
        state.end_background()
