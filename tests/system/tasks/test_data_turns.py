"""Commands that copy the same data take turns.

Each service writes a numbered row when it starts and when it ends, both into its data and into a journal outside. An archive is right
if its rows are the beginning of the journal, up to the end of a run that had not ended when the command began.
"""

import concurrent.futures
import functools
import itertools
import os
import pathlib
import random
import shlex
import shutil
import signal
import subprocess
import sys
import tarfile
import time

import pytest
from cluster import HIVE, PATIENCE_S, SLOWNESS, TOKEN, await_
from data_apps import do
from programs import start_drone
from releases import V1_8_3
from stoppable import stoppable

KINDS = ["backup", "save", "move"]
PAIRS = list(itertools.product(KINDS, KINDS))
HOLD_S = 15
WAITING = "waiting for another command that saves or moves db.1"
ROW = 'touch "$0"; echo "{} $(wc -l < "$0")" | tee -a "$0" >> "$HIVE_DATA/rows"'

# Passes on 50 kB a second for as long as the file in its argument exists.
THROTTLE = """
import os, sys, time
while part := sys.stdin.buffer.read1(5000):
    sys.stdout.buffer.write(part)
    sys.stdout.buffer.flush()
    time.sleep(0.1 * os.path.exists(sys.argv[1]))
"""


class Command:
    """A running backup of all data, or a save or move of db.1. Commands share no files, as on different machines."""

    def __init__(self, shop, kind, *options, drone="new", program=HIVE, folder=None, has_timeout=True):
        self.shop, self.kind, self.drone = shop, kind, drone
        home = shop.root / f"home-{next(shop.numbers)}"
        home.mkdir()
        self.output = folder or home / "output"
        self.rows_before = {name: len(shop.journal(name)) for name in shop.tables}
        words = {"backup": ["backup", self.output], "save": ["data", "save", "db.1", self.output], "move": ["data", "move", "db.1", drone]}
        environment = {**os.environ, "HIVE_CONNECT": ",".join(queen.address for queen in shop.cluster.queens), "HIVE_TOKEN": TOKEN,
                       "XDG_STATE_HOME": str(home), "XDG_RUNTIME_DIR": str(home)}  # fmt: skip
        timeout = [f"--timeout={PATIENCE_S}s"] if has_timeout else []
        self.printed = home / "printed"
        with self.printed.open("w") as printed:
            self.process = subprocess.Popen([program, *words[kind], *timeout, *options], env=environment, cwd=home,
                                            stdout=printed, stderr=printed)  # fmt: skip
        self.environment = environment
        shop.commands.append(self)

    def await_waiting(self):
        await_(lambda: WAITING in self.printed.read_text() or self.process.poll() is not None, "the command waits")
        assert self.process.poll() is None, self.printed.read_text()

    def status(self):
        return self.process.wait(HOLD_S + 2 * PATIENCE_S)

    def check(self):
        assert self.status() == 0, self.printed.read_text()
        if self.kind == "save":
            self.check_archive("db", self.output)
        elif self.kind == "backup":
            for name in self.shop.tables:
                (archive,) = self.output.glob(f"0*/{name}.1.tar")
                self.check_archive(name, archive)

    def check_archive(self, name, path):
        with tarfile.open(path) as archive:
            rows, table = archive.extractfile("./rows").read().decode().splitlines(), archive.extractfile("./table").read()
        assert rows == self.shop.journal(name)[: len(rows)] and rows[-1].startswith("end") and len(rows) >= self.rows_before[name]
        assert table == self.shop.tables[name]


class Shop:
    """The services db and store begin with their data on the drone "old". The other drones are "new" and "third"."""

    def __init__(self, cluster):
        self.cluster, self.root = cluster, pathlib.Path(cluster.directory)
        self.numbers, self.commands, self.tables = itertools.count(), [], {}
        self.slow, self.stuck, self.packing = self.root / "slow", self.root / "stuck", self.root / "packing"
        tar, real = self.root / "bin" / "tar", shutil.which("tar")
        tar.parent.mkdir()
        (self.root / "throttle.py").write_text(THROTTLE)
        libraries = shlex.quote(os.environ.get("LD_LIBRARY_PATH", ""))  # an unpacked Python needs them, and a drone does not pass them to tar
        tar.write_text(f"""#!/bin/sh
            case $* in *--create*) ;; *) exec {real} "$@" ;; esac
            touch {self.packing}
            while [ -e {self.stuck} ]; do sleep 0.05; done
            {real} "$@" | LD_LIBRARY_PATH={libraries} {sys.executable} -IS {self.root}/throttle.py {self.slow}""")
        tar.chmod(0o755)
        cluster.environment = {**cluster.environment, "PATH": f"{tar.parent}:{os.environ['PATH']}"}
        start_drone(cluster, "--name=old")
        for name in ("db", "store"):
            service = stoppable(ROW.format("start"), ROW.format("end"))
            do(cluster, "run", f"--name={name}", "--data", "--replicas=1", "--grace=10m", "--", *service, str(self.root / name))
        for name in ("db", "store"):
            await_(lambda name=name: self.journal(name), "the service runs")
            self.tables[name] = os.urandom(8_000_000)
            (self.files(name) / "table").write_bytes(self.tables[name])
        start_drone(cluster, "--name=new")
        start_drone(cluster, "--name=third")

    def journal(self, name):
        path = self.root / name
        return path.read_text().splitlines() if path.exists() else []

    def data(self, name="db"):
        return self.cluster.await_leader().call("GET", f"/data/{name}.1").json()

    def files(self, name):
        (folder,) = self.root.glob(f"data?/service-data/{self.data(name)['directory']}")
        return folder / "files"

    def begin_copying(self, pace, kind, *options, **details):
        """Returns a command that is copying db.1, and goes on at this pace until the test deletes the file `pace`."""
        pace.touch()
        self.packing.unlink(missing_ok=True)
        command = Command(self, kind, *options, **details)
        await_(self.packing.exists, "the copy has begun")
        return command

    def check(self, *commands):
        """The commands succeed, and each service then runs on its only copy, with all rows."""
        for command in commands:
            command.check()
        targets = [command.drone for command in commands if command.kind == "move"]
        assert not targets or self.data()["drone_name"] in targets
        for name, table in self.tables.items():
            await_(lambda name=name: self.journal(name)[-1].startswith("start"), "the service runs")
            await_(lambda name=name: (self.files(name) / "rows").read_text().splitlines() == self.journal(name), "no row is lost")
            assert (self.files(name) / "table").read_bytes() == table
            assert len(list(self.root.glob(f"data?/service-data/{name}.1*"))) == 1


@pytest.fixture
def open_shop(start_cluster):
    shops = []
    yield lambda queens=1, **options: shops.append(Shop(start_cluster(queens=queens, **options))) or shops[-1]
    for shop in shops:
        shop.stuck.unlink(missing_ok=True)
        for command in shop.commands:
            command.process.kill()
            command.process.wait()


@pytest.fixture
def shop(open_shop):
    return open_shop()


def test_two_backups_at_once_both_succeed(shop):
    commands = [Command(shop, "backup", "--quiet") for _ in range(2)]
    shop.check(*commands)
    assert not any(WAITING in command.printed.read_text() for command in commands)


@pytest.mark.slow
@pytest.mark.parametrize("kinds", [*PAIRS, ("save",) * 4, ("backup",) * 3, ("move", "backup", "move", "save")], ids="-".join)
def test_commands_that_begin_together_all_succeed(shop, kinds):
    dice = random.Random("".join(kinds))
    for longest_gap_s in (0, 0.3):
        others, commands = sorted({"old", "new", "third"} - {shop.data()["drone_name"]}), []
        for kind in kinds:
            commands.append(Command(shop, kind, drone=dice.choice(others)))
            time.sleep(dice.uniform(0, longest_gap_s))
        shop.check(*commands)


@pytest.mark.slow
@pytest.mark.parametrize("first, second", PAIRS)
def test_the_wait_for_a_copy_that_advances_does_not_count_towards_the_timeout(shop, first, second):
    timeout_s = 4 * SLOWNESS
    earlier = shop.begin_copying(shop.slow, first)
    later = Command(shop, second, f"--timeout={timeout_s}s", drone="third")
    later.await_waiting()
    with pytest.raises(subprocess.TimeoutExpired):
        later.process.wait(2 * timeout_s + 2)
    shop.slow.unlink()
    shop.check(earlier, later)


@pytest.mark.slow
def test_a_command_that_awaits_the_restart_outlasts_the_next_copy(shop):
    timeout_s = 4 * SLOWNESS
    earlier = Command(shop, "save", f"--timeout={timeout_s}s")
    await_(earlier.output.exists, "the archive is saved")
    earlier.process.send_signal(signal.SIGSTOP)
    later = shop.begin_copying(shop.slow, "save")
    earlier.process.send_signal(signal.SIGCONT)
    with pytest.raises(subprocess.TimeoutExpired):
        later.process.wait(timeout_s + 2)
    shop.slow.unlink()
    shop.check(earlier, later)


@pytest.mark.parametrize("kind", KINDS)
def test_the_wait_for_a_copy_that_is_stuck_ends_and_does_it_no_harm(shop, kind):
    earlier = shop.begin_copying(shop.stuck, "move")
    later = Command(shop, kind, f"--timeout={2 * SLOWNESS}s")
    assert later.status() == 6 and "no progress" in later.printed.read_text() and "--exclude" not in later.printed.read_text()
    interrupted = Command(shop, kind)
    interrupted.await_waiting()
    interrupted.process.terminate()
    assert interrupted.status() == 128 + signal.SIGTERM and shop.data()["on_hold"]
    shop.stuck.unlink()
    shop.check(earlier)


@pytest.mark.slow
@pytest.mark.parametrize("first, second", [("backup", "save"), ("save", "move"), ("move", "backup"), ("move", "move")])
def test_a_killed_command_holds_up_the_next_for_no_longer_than_its_hold(shop, first, second):
    killed = shop.begin_copying(shop.slow, first)
    killed.process.kill()
    shop.packing.unlink()
    shop.slow.unlink()
    later = Command(shop, second, f"--timeout={4 * SLOWNESS}s")
    await_(shop.packing.exists, "the next copy has begun", HOLD_S + 4 * SLOWNESS)
    shop.check(later)


@pytest.mark.slow
def test_commands_without_a_timeout_outlast_a_save_whose_reader_pauses(shop):
    first = Command(shop, "save")
    shop.check(first)
    with subprocess.Popen([HIVE, "data", "save", "db.1", "-"], env=first.environment, stdout=subprocess.PIPE) as piped:
        beginning = piped.stdout.read(1)
        patient = Command(shop, "backup", has_timeout=False)
        patient.await_waiting()
        assert Command(shop, "backup", "--timeout=10s").status() == 6
        with pytest.raises(subprocess.TimeoutExpired):
            patient.process.wait(3)
        first.output.write_bytes(beginning + piped.stdout.read())
    assert piped.returncode == 0
    shop.check(first, patient)


@pytest.mark.slow
@pytest.mark.parametrize("kind, fate", list(itertools.product(["save", "move"], ["terminated", "resumed"])))
def test_a_command_that_has_lost_its_turn_leaves_the_next_hold_alone(shop, kind, fate):
    earlier = shop.begin_copying(shop.slow, kind)
    earlier.process.send_signal(signal.SIGSTOP)
    later = Command(shop, "save")
    later.await_waiting()
    shop.stuck.touch()
    shop.packing.unlink()
    await_(shop.packing.exists, "the next copy has begun", HOLD_S + PATIENCE_S)
    holder, rows = shop.data()["holder"], shop.journal("db")
    if fate == "terminated":
        earlier.process.terminate()
    earlier.process.send_signal(signal.SIGCONT)
    time.sleep(2)  # for the earlier command's next renewal
    shop.slow.unlink()
    await_(lambda: earlier.output.exists() or earlier.process.poll() is not None, "the earlier copy is over")
    assert shop.data().get("holder") == holder and shop.journal("db") == rows
    shop.stuck.unlink()
    later.check()
    await_(lambda: shop.journal("db")[-1].startswith("start"), "the service runs")


@pytest.mark.slow
def test_the_turns_outlast_a_change_of_the_leader(open_shop):
    shop = open_shop(queens=3)
    earlier, later = shop.begin_copying(shop.slow, "save"), Command(shop, "move")
    later.await_waiting()
    leader = shop.cluster.await_leader()
    leader.restart()
    shop.cluster.await_leader()
    assert later.process.poll() is None
    shop.slow.unlink()
    shop.check(earlier, later)


def test_a_second_backup_into_the_same_folder_is_refused(shop):
    earlier = shop.begin_copying(shop.slow, "backup")
    assert Command(shop, "backup", folder=earlier.output).status() == 6
    shop.slow.unlink()
    shop.check(earlier)


def release_of(is_old):
    return V1_8_3.program() if is_old else HIVE


@pytest.mark.parametrize("old", ["none", *(pytest.param(old, marks=pytest.mark.slow) for old in ("client", "cluster", "client+cluster"))])
@pytest.mark.parametrize("ttl_ms", [10_000, 600_000])
def test_a_script_copies_data_under_a_hold_that_it_renews(open_shop, old, ttl_ms):
    shop = open_shop(program=release_of("cluster" in old))

    def hold(ttl_ms):
        assert shop.cluster.request("POST", "/data/db.1/hold", {"ttl_ms": ttl_ms}).status == 200

    for kind in ("save", "backup"):
        await_(lambda: shop.journal("db")[-1].startswith("start"), "the service runs")
        await_(lambda: hold(ttl_ms) or not shop.data()["busy"], "the instance has ended")
        command = Command(shop, kind, program=release_of("client" in old))
        await_(lambda command=command: hold(ttl_ms) or command.process.poll() is not None, "the command ends", 2 * PATIENCE_S)
        hold(0)
        command.check()
        assert WAITING not in command.printed.read_text()
    shop.check()


def test_the_first_holder_stays_until_the_hold_is_released(shop):
    def hold(query, ttl_ms=600_000):
        return shop.cluster.request("POST", f"/data/db.1/hold{query}", {"ttl_ms": ttl_ms})

    holders = [hold(query).json().get("holder") for query in ("", "?holder=a", "?holder=b", "", "?holder=a")]
    assert holders == [None, "a", "a", "a", "a"]
    assert "holder" not in hold("", 0).json() and hold("?holder=b").json()["holder"] == "b"
    assert hold("?holder=").status == 400


def request_hold(shop, name, ttl_ms, **fields):
    return shop.cluster.request("POST", f"/data/db.1/hold{name and '?holder='}{name}", {"ttl_ms": ttl_ms, **fields})


def test_only_the_holder_ends_or_shortens_its_hold(shop):
    hold = functools.partial(request_hold, shop)
    command = "hive-0123456789abcdef"
    names = ["", "hive-backup", command]
    for holder, sender, ttl_ms in itertools.product(names, names, [0, 1]):
        assert hold(holder, 600_000).status == 200
        assert hold(sender, ttl_ms, generation=10**9).status == 409 and hold(sender, ttl_ms).status == 200
        if holder in ("", sender) or (holder, sender) == ("hive-backup", ""):  # a script need not repeat its name
            await_(lambda: not shop.data()["on_hold"], "the hold has ended")
        else:
            time.sleep(0.05)
            assert shop.data().get("holder") == holder, (sender, ttl_ms)
        assert not hold(holder, 0).json()["on_hold"]


@pytest.mark.parametrize("last_ms", [0, 1])
@pytest.mark.parametrize(("holder", "sender"), [("one", "two"), ("hive-0123456789abcdef", "two"), ("hive-0123456789abcdef", "")])
def test_a_script_takes_back_the_time_that_it_has_added_to_a_hold(shop, holder, sender, last_ms):
    began = time.monotonic()
    for name, ttl_ms in (holder, 5000), (sender, 600_000), (sender, last_ms):
        answer = request_hold(shop, name, ttl_ms).json()
    if time.monotonic() - began > 3.5:
        pytest.skip("the machine is too busy to send three requests during the holder's turn")
    assert answer["holder"] == holder
    await_(lambda: not shop.data()["on_hold"], "the hold has ended")
    assert time.monotonic() - began > 4.9


@pytest.mark.parametrize("name", ["one", ""])
def test_a_release_at_the_same_time_does_not_undo_the_renewal_of_the_holder(shop, name):
    began = time.monotonic()
    request_hold(shop, "one", 4000)
    with concurrent.futures.ThreadPoolExecutor(9) as pool:
        requests = [("two", 0)] * 4 + [(name, 600_000)] + [("two", 0)] * 4
        assert set(pool.map(lambda request: request_hold(shop, *request).status, requests)) == {200}
    request_hold(shop, "two", 0)
    if time.monotonic() - began > 2.5:
        pytest.skip("the machine is too busy to send the requests during the holder's turn")
    time.sleep(4.5)  # the first request runs out
    assert shop.data()["on_hold"]


@pytest.mark.slow
def test_a_new_leader_lets_no_command_pass_before_the_holder_has_renewed(open_shop):
    shop = open_shop(queens=3)
    earlier = shop.begin_copying(shop.slow, "save")
    earlier.process.send_signal(signal.SIGSTOP)
    shop.cluster.await_leader().restart()
    later = Command(shop, "save")
    later.await_waiting()
    earlier.process.send_signal(signal.SIGCONT)
    shop.slow.unlink()
    shop.check(earlier, later)


@pytest.mark.slow
def test_progress_with_other_data_on_the_drone_does_not_prolong_the_wait(shop):
    earlier = shop.begin_copying(shop.stuck, "save")
    later = Command(shop, "save", f"--timeout={2 * SLOWNESS}s")

    def report_progress():
        assert shop.cluster.request("POST", "/data/store.1/hold?progress=1", {"ttl_ms": 0}).status == 200

    await_(lambda: report_progress() or later.process.poll() is not None, "the wait ends")
    assert later.status() == 6
    shop.stuck.unlink()
    shop.check(earlier)


@pytest.mark.slow
def test_a_restore_fails_the_backup_that_copies_but_not_the_one_that_waits(shop):
    saved = Command(shop, "save")
    shop.check(saved)
    copying, waiting = shop.begin_copying(shop.slow, "backup"), Command(shop, "backup")
    waiting.await_waiting()
    with tarfile.open(saved.output) as archive:
        restored = archive.extractfile("./rows").read().decode().splitlines()
    runs = len(shop.journal("db"))
    do(shop.cluster, "data", "restore", "db.1", str(saved.output))
    shop.slow.unlink()
    assert copying.status() == 6 and not list(copying.output.glob("0*/contents.json")), copying.printed.read_text()
    assert waiting.status() == 0, waiting.printed.read_text()
    with tarfile.open(next(waiting.output.glob("0*/db.1.tar"))) as archive:
        assert archive.extractfile("./rows").read().decode().splitlines() == restored + shop.journal("db")[runs:][:2]


@pytest.mark.slow
@pytest.mark.parametrize("old", ["earlier", "later", "cluster"])
def test_copies_that_cannot_take_turns_spoil_no_archive(open_shop, old):
    """With 1.8.3, both commands copy at the same time. The one that ends first lets the instance start, so the other one may fail."""
    shop = open_shop(program=release_of(old == "cluster"))
    earlier = shop.begin_copying(shop.slow, "save", program=release_of(old == "earlier"))
    later = shop.begin_copying(shop.slow, "save", program=release_of(old == "later"))
    shop.slow.unlink()
    succeeded = [command for command in (earlier, later) if command.status() == 0]
    assert succeeded and all(command.output.exists() == (command in succeeded) for command in (earlier, later))
    shop.check(*succeeded)
