"""Benchmark of `hive data move`, `save` and `restore` with 1 GB, beside `tar | tar` and `sync` on the same disk."""

import os
import pathlib
import re
import shutil
import statistics
import subprocess
import time

import cluster as harness

FILES = {"large": (9, 100_000_000), "small": (1000, 100_000)}  # count and size


def seconds(command, **options):
    os.sync()
    began = time.monotonic()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL, **options)
    return time.monotonic() - began


def fill(folder):
    folder.mkdir()
    for name, (count, size) in FILES.items():
        content = os.urandom(size)
        for number in range(count):
            (folder / f"{name}{number}").write_bytes(content)


def peak_mb(node):
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]) / 1024


def measure(hive, folder, rounds):
    environment = {**os.environ, "HIVE_CONNECT": hive.queens[0].address, "HIVE_TOKEN": harness.TOKEN}

    def verb(*words):
        return seconds([harness.HIVE, *words], env=environment, cwd=folder)

    seconds(["tar", "-cf", "db.tar", "-C", "files", "."], cwd=folder)
    verb("data", "restore", "db.1", "db.tar", "a")
    verb("run", "--wait", "--name=db", "--data", "--replicas=1", "--", "sleep", "infinity")
    for number in range(rounds):
        yield {
            "tar | tar, sync": seconds(["sh", "-ec", "mkdir copy; tar -cC files . | tar -xC copy; sync -f copy"], cwd=folder),
            "move": verb("data", "move", "db.1", "ba"[number % 2]),
            "save": verb("data", "save", "--force", "db.1", "db.tar"),
            "restore": verb("data", "restore", "db.1", "db.tar"),
        }
        shutil.rmtree(folder / "copy")


def data(options, directory):
    folder = pathlib.Path(directory, "data")
    with harness.Cluster(folder, queens=1) as hive:
        drones = [hive.add_drone("--allow=exec", f"--name={name}", "--data-dir", folder / name) for name in "ab"]
        hive.await_drones()
        fill(folder / "files")
        rounds = list(measure(hive, folder, options.rounds))
        print("\ndata: 1 GB, with the stop and start of the instance")
        for name in rounds[0]:
            ratio = statistics.median(times[name] / times["tar | tar, sync"] for times in rounds)
            print(f"{name:<16} {statistics.median(times[name] for times in rounds):6.2f} s {ratio:5.1f} x")
        print(f"most memory of a drone: {max(map(peak_mb, drones)):.0f} MB")
    shutil.rmtree(folder)
