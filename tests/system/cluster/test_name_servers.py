"""Nodes with host names, while the name server fails. A preloaded library plays it for the domain .test."""

import os

import pytest
from cluster import SLOWNESS, Cluster, await_, free_port, hive
from members import new_queen
from preload import build_library

pytestmark = pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer wants to be the first library")

SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **found)
{
    __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
    char answer[64] = "";
    if (!name || !strstr(name, ".test") || (hints && hints->ai_flags & AI_NUMERICHOST))
        return real(name, port, hints, found);
    if (readlink(getenv("NAME_SERVER"), answer, sizeof answer - 1) < 0 || !strcmp(answer, "refusing"))
        return EAI_AGAIN;
    while (!strcmp(answer, "silent"))
        pause();
    if (!port)
        printf("kept %s\n", name), fflush(stdout);
    return real(answer, port, hints, found);
}
"""


class NameServer:
    def __init__(self, directory):
        library = build_library(directory, "name_server", SOURCE)
        self.link = directory / "name_server"
        self.environment = {"LD_PRELOAD": library, "NAME_SERVER": str(self.link)}
        self.set("127.0.0.1")

    def set(self, answer):
        """The IP address of all names, or how it fails."""
        new = self.link.with_suffix(".new")
        new.symlink_to(answer)
        new.replace(self.link)


@pytest.fixture
def name_server(tmp_path):
    return NameServer(tmp_path)


def named(node):
    return node.address.replace("127.0.0.1", f"{node.name}.test")


@pytest.fixture
def cluster(start_cluster, name_server):
    """Two queens and a drone with names, which both queens have looked up."""
    cluster = start_cluster(queens=0, queen_options=Cluster.calm_timers())
    cluster.environment.update(name_server.environment)
    first = new_queen(cluster)
    second = new_queen(cluster, "--join", first.address)
    drone = cluster.add_drone()
    drone.kill()
    for node in first, second, drone:
        node.arguments += ["--advertise", named(node)]
        node.start()
    await_(lambda: second.health()["standing"] == "voter", "the second queen has joined")
    for queen in first, second:
        await_(lambda queen=queen: all(f"kept {node.name}.test" in queen.printed() for node in cluster.nodes), "it has all names")
    yield cluster
    for node in cluster.nodes:
        node.kill()


def await_task(queen):
    task = await_(lambda: queen.call("POST", "/submit_task", {"text": "a"}).json().get("id"), "a task is accepted")
    await_(lambda: queen.call("GET", f"/tasks/{task}").json().get("state") == "succeeded", "the drone has done it")


def replace_leader(cluster):
    """Returns the former one."""
    old = await_(lambda: next((queen for queen in cluster.queens if queen.health()["raft_state"] == "LEADER"), None), "one leads")
    [new] = [queen for queen in cluster.queens if queen is not old]

    def has_moved():
        if old.health()["leader"] == named(new):
            return True
        old.call("POST", f"/members/{new.health()['id']}/transfer")
        return False

    await_(has_moved, "the other queen leads")
    return old


@pytest.mark.parametrize("failure", ["refusing", "silent"])
def test_a_new_leader_gets_forwarded_writes_and_reaches_the_drones(cluster, name_server, failure):
    name_server.set(failure)
    await_task(replace_leader(cluster))


def test_a_command_does_not_wait_for_a_silent_name_server(name_server):
    name_server.set("silent")
    environment = {**os.environ, **name_server.environment}
    ended = hive("get", "a", "--timeout", "200ms", "--connect", f"q.test:{free_port()}", environment=environment)
    assert b"no answer within" in ended.stderr
