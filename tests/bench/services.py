"""Benchmarks of what a large service costs the queens."""

import os
import statistics
import subprocess
import time

import cluster as harness
import drones

INSTANCES = 4096
STEP = 512
DRONES = 512


def processor_ms(node):
    """The time that the main thread has run. It applies the entries."""
    with open(f"/proc/{node.process.pid}/schedstat", encoding="ascii") as file:
        return int(file.read().split()[0]) / 1e6


def grow(hive):
    """Scales a service up in steps. Returns a follower's processor time for each step, in milliseconds."""
    follower, service, steps_ms = hive.followers()[0], None, []
    for replicas in range(STEP, INSTANCES + 1, STEP):
        before_ms = processor_ms(follower)
        if service:
            answer = hive.request("POST", f"/tasks/{service}/scale", {"replicas": replicas})
        else:
            answer = hive.request("POST", "/submit_task", {"exec": {"argv": ["server"]}, "replicas": replicas})
            service = answer.json()["id"]
        assert answer.status == 200, answer
        harness.await_(lambda: hive.task(service)["running"] == replicas, f"{replicas} instances run", 300)
        hive.await_caught_up(follower)
        steps_ms.append(processor_ms(follower) - before_ms)
    return steps_ms


def is_written(hive):
    try:
        return hive.request("PUT", "/kv/key", "value").status < 300
    except harness.Unknown:
        return False


def restart(hive):
    """Kills and starts all queens, which then apply their whole logs. Returns the seconds until the first write, and the
    milliseconds of processor time that the busiest queen has needed."""
    for queen in hive.queens:
        queen.kill()
        # The restart has the default timers, since a long election would hide the time for the log.
        queen.arguments = [word for word in queen.arguments if word not in harness.Cluster.calm_timers()]
    started = time.monotonic()
    for queen in hive.queens:
        queen.start()
    harness.await_(lambda: is_written(hive), "a write is acknowledged", 300)
    return time.monotonic() - started, max(processor_ms(queen) for queen in hive.queens)


def measure(program, directory):
    hive = harness.Cluster(directory, queens=3, queen_options=harness.Cluster.calm_timers(), program=program)
    try:
        hive.await_leader()
        hive.add_hollow(DRONES, "--capacity", str(2 * INSTANCES // DRONES))
        harness.await_(lambda: drones.are_healthy(hive, DRONES), "all drones are healthy", 300)
        steps_ms = grow(hive)
        return (steps_ms[0], steps_ms[-1], steps_ms[-1] / steps_ms[0], *restart(hive))
    finally:
        hive.stop()


def service(options, directory):
    programs = [harness.HIVE, *([options.baseline] if options.baseline else [])]
    rounds = {program: [] for program in programs}
    for number in range(options.rounds):
        for place, program in enumerate(programs):
            rounds[program].append(measure(program, os.path.join(directory, f"service-{number}-{place}")))
    print(f"service: {INSTANCES} instances on {DRONES} drones, medians of {options.rounds} rounds")
    for program in programs:
        first_ms, last_ms, ratio, restart_s, restart_ms = map(statistics.median, zip(*rounds[program]))
        print(f"  {program}")
        print(f"    a follower's processor time for {STEP} instances: first {first_ms:.0f} ms, last {last_ms:.0f} ms, ratio {ratio:.1f}")
        print(f"    from a restart of all queens to the first write: {restart_s:.2f} s, {restart_ms:.0f} ms of a queen's processor time")


def entries(options, directory):
    print("entries: ", end="", flush=True)
    subprocess.run([os.path.join(options.build, "bench", "entry_cost")], check=True)
