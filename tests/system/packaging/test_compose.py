"""The container image: a lesson with the dashboard, and a group of queens that grows and shrinks with the number of its
containers (share/compose)."""

import json
import os
import subprocess

import pytest
from cluster import TOKEN, await_, call, free_port, hive
from containers import ENGINE_ARGS, build_image, needs_podman, open_engine

pytestmark = [needs_podman, pytest.mark.slow, pytest.mark.xdist_group("image")]  # one worker: the image is built once


@pytest.fixture(scope="module")
def engine():
    with open_engine() as command:
        build_image(command, "hive")
        yield command


def start(engine, name, address, *options, queen_options=()):
    """With the network of this machine: a sandbox may have no other."""
    subprocess.run([*engine.split(), "run", "--detach", "--name", name, "--network", "host", *ENGINE_ARGS.split(),
                    "--env", f"HIVE_TOKEN={TOKEN}", "--env", f"HIVE_ADDRESS={address}", "--env", "HIVE_DATA=/data", *options,
                    "hive", "queen", *queen_options], check=True, capture_output=True)  # fmt: skip


def run(first, verb, *arguments):
    result = hive(verb, f"--connect={first}", *arguments, environment={**os.environ, "HIVE_TOKEN": TOKEN})
    assert result.returncode == 0, result
    return result.stdout


def voters(first):
    members = json.loads(run(first, "members", "--json"))
    return {m["address"] for m in members["configuration"]["members"] if m["kind"] == "voter"}


def test_a_group_grows_and_shrinks_with_its_containers(engine):
    first, *workers = [f"127.0.0.1:{free_port()}" for _ in range(4)]
    start(engine, "first", first)
    run(first, "put", "size", "1")
    for worker in workers:
        start(engine, f"worker-{worker[-5:]}".replace(":", ""), worker, "--env", f"HIVE_JOIN={first}")
    await_(lambda: voters(first) == {first, *workers}, "all workers vote")
    run(first, "put", "size", "4")
    for worker in workers:
        name = f"worker-{worker[-5:]}".replace(":", "")
        subprocess.run([*engine.split(), "stop", "--time", "20", name], check=True, capture_output=True)
        assert worker not in voters(first)
    assert voters(first) == {first}
    answer = call(first, "GET", "/kv/size", token=TOKEN)
    assert answer.body == b"4"


def test_the_first_queen_continues_after_all_were_stopped_at_once(engine):
    """As with `down`, which then removes the workers' data."""
    first, *workers = [f"127.0.0.1:{free_port()}" for _ in range(5)]
    names = [f"down-{number}" for number in range(5)]
    start(engine, names[0], first)
    run(first, "put", "kept", "yes")
    for name, worker in zip(names[1:], workers, strict=True):
        start(engine, name, worker, "--env", f"HIVE_JOIN={first}")
    await_(lambda: voters(first) == {first, *workers}, "all vote")
    for verb in (["kill", "--signal", "TERM"], ["wait"]):
        subprocess.run([*engine.split(), *verb, *names], check=True, capture_output=True)
    subprocess.run([*engine.split(), "start", names[0]], check=True, capture_output=True)
    assert run(first, "get", "kept") == b"yes"
    assert voters(first) == {first}


def test_all_containers_continue_after_a_power_failure(engine):
    first, *workers = [f"127.0.0.1:{free_port()}" for _ in range(3)]
    names = ["again", "again-2", "again-3"]
    start(engine, names[0], first)
    run(first, "put", "kept", "yes")
    for name, worker in zip(names[1:], workers, strict=True):
        start(engine, name, worker, "--env", f"HIVE_JOIN={first}")
    await_(lambda: voters(first) == {first, *workers}, "all vote")
    for verb in ("kill", "start"):
        subprocess.run([*engine.split(), verb, *names], check=True, capture_output=True)
    assert run(first, "get", "kept") == b"yes"
    assert voters(first) == {first, *workers}


def test_a_worker_whose_removal_took_effect_after_it_was_stopped_joins_again(engine):
    """As after an orderly restart of the machine, when all containers are stopped at once. The leader must not notice the end
    of the worker before it removes it."""
    calm = ["--election-timeout", "5s-6s"]
    first, worker = [f"127.0.0.1:{free_port()}" for _ in range(2)]
    start(engine, "late", first, queen_options=calm)
    run(first, "put", "size", "2")
    start(engine, "late-2", worker, "--env", f"HIVE_JOIN={first}", queen_options=calm)
    await_(lambda: voters(first) == {first, worker}, "both vote")
    subprocess.run([*engine.split(), "stop", "--time", "0", "late-2"], check=True, capture_output=True)
    run(first, "members", "remove", worker)
    subprocess.run([*engine.split(), "start", "late-2"], check=True, capture_output=True)
    await_(lambda: voters(first) == {first, worker}, "the worker votes again")
    subprocess.run([*engine.split(), "stop", "--time", "20", "late-2"], check=True, capture_output=True)
    assert voters(first) == {first}


def test_without_a_command_it_opens_a_lesson_with_the_dashboard(engine, open_terminal):
    terminal = open_terminal(dict(os.environ), columns=100, rows=40)
    terminal.type(f"{engine} run -it --rm --network host {ENGINE_ARGS} hive")
    terminal.press("Enter")
    terminal.await_text("QUEENS 3/3")
    terminal.await_text("Enter")
    terminal.press("C-c")
    terminal.await_prompt()


def test_a_cluster_that_is_kept_keeps_its_container(engine, open_terminal):
    terminal = open_terminal(dict(os.environ), columns=100, rows=40)
    terminal.type(f"{engine} run -it --rm --network host {ENGINE_ARGS} hive launcher --queens 3 --drones 0 --top")
    terminal.press("Enter")
    terminal.await_text("QUEENS 3/3")
    terminal.press("q")
    terminal.await_text("keep it running")
    terminal.press("d")
    terminal.await_text("Ctrl-C here ends it")
    terminal.press("C-c")
    terminal.await_text("has ended")
