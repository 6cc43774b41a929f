"""Benchmark of projects: the first `hive apply`, an unchanged one, and one after a line was added."""

import pathlib
import random
import re
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import cluster as harness
from projects import stored_bytes

SIZES = ((10_000_000, 2000), (50_000_000, 10_000), (250_000_000, 49_990))
APPLICATION = "name: bench\njobs:\n  start: {command: [sleep, '600'], files: [.]}\n"
COLUMNS = ("MB", "files", "running s", "unchanged s", "edit kB", "client MB", "queen MB", "drone MB", "worst put ms",
           "failed puts", "elections")


def create(folder, size, count):
    """Random bytes, so that compression saves nothing."""
    chance = random.Random(1)
    for number in range(count):
        path = folder / f"packages/{number // 20}/module{number}.js"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(chance.randbytes(size // count))
    (folder / "hive.yaml").write_text(APPLICATION)


def peak_mb(process):
    found = re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())
    return int(found[1]) // 1000 if found else 0


def apply(hive, folder):
    """Returns the seconds and the memory that the client took."""
    command = [harness.HIVE, "apply", "--connect", hive.await_leader().address]
    start, memory = time.monotonic(), 0
    with subprocess.Popen(command, cwd=folder, env=hive.environment, stdout=subprocess.DEVNULL) as client:
        while client.poll() is None:
            memory = max(memory, peak_mb(client))
            time.sleep(0.005)
    assert client.returncode == 0
    return time.monotonic() - start, memory


def write_meanwhile(hive, end):
    """Returns the milliseconds of the slowest put, and how many have failed."""
    worst = failed = 0
    while not end.wait(0.02):
        start = time.monotonic()
        try:
            failed += hive.put("probe", b"1").status >= 300
        except harness.Unknown:
            failed += 1
        worst = max(worst, time.monotonic() - start)
    return round(worst * 1000), failed


def measure(hive, folder, count):
    term, end, start = hive.await_leader().health()["term"], threading.Event(), time.monotonic()
    with ThreadPoolExecutor() as pool:
        puts = pool.submit(write_meanwhile, hive, end)
        try:
            _, client = apply(hive, folder)
            harness.await_(lambda: hive.request("GET", "/tasks?state=running").json()["tasks"], "it runs", 300)
            running = time.monotonic() - start
        finally:
            end.set()
    unchanged, _ = apply(hive, folder)
    before = stored_bytes(hive.await_leader())
    with open(folder / f"packages/{count // 2 // 20}/module{count // 2}.js", "a", encoding="utf-8") as file:
        file.write("one more line\n")
    apply(hive, folder)
    edit = stored_bytes(hive.await_leader()) - before
    return (f"{running:.1f}", f"{unchanged:.2f}", round(edit / 1000), client, max(peak_mb(queen.process) for queen in hive.queens),
            peak_mb(hive.drones[0].process), *puts.result(), hive.await_leader().health()["term"] - term)


def files(_options, directory):
    print("\nfiles: three queens and a drone")
    print(*(f"{name:>12}" for name in COLUMNS))
    for size, count in SIZES:
        folder = pathlib.Path(directory, f"files{count}")
        create(folder / "project", size, count)
        with harness.Cluster(folder) as hive:
            hive.add_drone("--allow", "exec", "--data-dir", folder / "drone")
            hive.await_drones()
            row = (size // 1_000_000, count, *measure(hive, folder / "project", count))
            print(*(f"{value:>12}" for value in row), flush=True)
