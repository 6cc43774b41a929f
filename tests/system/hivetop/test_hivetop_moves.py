"""What hivetop and `launcher events` say about programs, compared with the programs' own record. Each run of a program writes
its drone, its start and its end to a file. The test kills, pauses, cuts, stops, drains and restarts drones, kills leaders and
updates the service at random, and judges every line and the picture by that file. Whenever the cluster has settled, the
last line about the service must also agree with `hive tasks`, and no warning of an old copy may be left standing.

HIVE_TURMOIL_SECONDS=120 makes the random test longer, and HIVE_TURMOIL_SEED repeats the steps that a failed test has printed."""

import collections
import dataclasses
import json
import os
import random
import re
import subprocess
import time

import pytest
from cluster import SLOWNESS, await_, call, hive
from last_lines import await_agreement
from programs import IMPATIENT
from stoppable import stoppable
from terminal import HIVETOP, NOWHERE, run_hivetop

SECONDS = float(os.environ.get("HIVE_TURMOIL_SECONDS", 15 * SLOWNESS))
SEED = int(os.environ.get("HIVE_TURMOIL_SEED", random.randrange(1 << 32)))
DRONES = ("d1", "d2", "d3")
CLOCKS_S = 0.1  # a line's time has passed through several clocks, and its duration is rounded

NAMES = r"(d\d(?:(?:, | and )d\d)*)"
STARTED = re.compile(rf"nap has started on {NAMES}$")
DECIDED = re.compile(rf"(?:leader (q\d)|the leader of term \d+) decided: nap goes to {NAMES} \(log entr(?:y|ies) (\d+).*")
MOVED = re.compile(rf"nap has moved (?:in part )?from {NAMES} to {NAMES}(?:, ([\d.]+) s after (d\d) (.*))?$")
OLD_COPY = re.compile(r"the old cop(?:y|ies) on (d\d) ha(?:s|ve) ended$")
FATES = {"kill": "was killed", "pause": "was paused", "partition": "was cut off", "stop": "was stopped", "drain": "began to drain"}


@dataclasses.dataclass
class Run:
    drone: str
    release: str
    pid: int
    start: float
    end: float = None

    def is_alive(self):
        return self.end is None and os.path.exists(f"/proc/{self.pid}")


@dataclasses.dataclass
class Fault:
    verb: str
    drone: str
    earliest: float  # the command ran between these times
    latest: float
    repaired: float = None


class World:
    """A cluster with the service nap, a hivetop that prints JSON, and one that shows the picture and records."""

    def __init__(self, state, open_terminal, folder, order, replicas=3):
        self.state, self.folder, self.faults, self.release = state, folder, [], 1
        self.sightings = {}
        state.cluster(3, 3, "--queen-args", " ".join(IMPATIENT))
        with open(folder / "frames", "wb") as frames:
            self.printer = subprocess.Popen([HIVETOP, "--json", "--count", "100000", "--interval", "200ms"], stdout=frames,
                                            env=state.environment | {"XDG_CONFIG_HOME": NOWHERE})  # fmt: skip
        self.terminal = open_terminal(state.environment, columns=100, rows=30)
        self.terminal.start("--record", str(folder / "recording"))
        self.terminal.await_queens(3)
        self.terminal.press("v")
        self.hive("run", "--name", "nap", "--replicas", str(replicas), "--order", order, "--wait", "--", *self.program())

    def hive(self, *arguments):
        result = hive(*arguments, environment=self.state.environment)
        assert result.returncode == 0, result

    def program(self):
        """The drone's name is in the path of the working directory. START runs in a child some time after the program has
        begun, so it records the start that the kernel has noted. STOP runs in the program itself."""
        record = self.folder / "record"
        start = f'echo start $PPID $(cut -d" " -f22 /proc/$PPID/stat) {self.release} "$PWD" >>{record}'
        return stoppable(start, f"echo end $$ $(date +%s.%N) >>{record}")

    def runs(self):
        runs = {}
        for line in (self.folder / "record").read_text().splitlines() if (self.folder / "record").exists() else ():
            word, pid, moment, *rest = line.split()
            if word == "start":
                start = time.time() - time.clock_gettime(time.CLOCK_BOOTTIME) + int(moment) / os.sysconf("SC_CLK_TCK")
                runs[pid] = Run(re.search(r"/data/(d\d)/", rest[1])[1], rest[0], int(pid), start)
            else:
                runs[pid].end = float(moment)
        return list(runs.values())

    def alive(self):
        return collections.Counter(run.drone for run in self.runs() if run.is_alive())

    def inject(self, verb, drone):
        earliest = time.time()
        if verb == "drain":
            self.hive("drain", drone)
        else:
            self.state.order(verb, drone)
        self.faults.append(Fault(verb, drone, earliest, time.time()))
        return self.faults[-1]

    def repair(self, fault):
        if fault.verb == "drain":
            self.hive("drain", "--undo", fault.drone)
        elif fault.verb == "partition":
            self.state.order("heal")
        else:
            self.state.order("resume" if fault.verb == "pause" else "restart", fault.drone)
        fault.repaired = time.time()

    def frames(self):
        return [json.loads(line) for line in (self.folder / "frames").read_text().split("\n")[:-1]]

    def lines(self):
        """The lines about nap that hivetop shows now, as (time, text)."""
        return lines_of(self.last_frame())

    def last_frame(self):
        last = (self.folder / "frames").read_text().split("\n")[-2:-1]
        return json.loads(last[0]) if last else {"events": []}

    def texts(self):
        return [event["text"] for event in self.last_frame()["events"]]

    def launcher_events(self):
        return json.loads(self.state.run("events", "--json").stdout)["events"]

    def picture(self):
        """The text in the box of each drone. Keeps how many programs it calls running there, for the judge."""
        rows = self.terminal.lines()
        at = next((at for at, row in enumerate(rows) if re.search(r"╭.d1 .*╭.d2 .*╭.d3 ", row)), None)
        boxes = re.findall(r"[│╎] (.*?) *[│╎]", rows[at + 1]) if at else []
        shown = dict(zip(DRONES, boxes))
        for drone, text in shown.items():
            if found := re.match(r"(?:(\d+) x )?nap(,|$)", text):
                self.sightings.setdefault((drone, int(found[1] or 1)), time.time())
        return shown

    def await_true_picture(self, silent=None):
        def is_true():
            alive, shown = self.alive(), self.picture()
            true = {drone: {0: "no program", 1: "nap"}.get(alive[drone], f"{alive[drone]} x nap") for drone in DRONES}
            return shown and all(text.startswith("unknown") if drone == silent else text == true[drone]
                                 for drone, text in shown.items())  # fmt: skip

        try:
            await_(is_true, "the picture is true")
        except AssertionError as error:
            raise AssertionError(f"{error}; alive: {self.alive()}\n{self.terminal.text()}") from None

    def close(self):
        self.printer.kill()
        self.printer.wait()


def lines_of(frame):
    return [(event["time_ms"] / 1000, event["text"]) for event in frame["events"] if re.search(r"\bnap (has|goes)|old cop", event["text"])]


def names(text):
    return re.findall(r"d\d", text)


def judge_move(world, moment, formers, drones, seconds, cause, fate):
    """Each former drone had a run that has ended or is out of reach, and each new one has started the same release since."""
    runs = [run for run in world.runs() if run.start <= moment + CLOCKS_S]

    def is_gone(run):
        was_silent = any(fault.drone == run.drone and run.start < (fault.repaired or moment) and fault.earliest < moment
                         for fault in world.faults if fault.verb in ("kill", "pause", "partition"))  # fmt: skip
        return was_silent or fate == "was declared lost" or (run.end is not None and run.end <= moment + CLOCKS_S)

    moves = {(old.drone, new.drone) for old in runs for new in runs
             if old.drone != new.drone and old.release == new.release and old.start < new.start and is_gone(old)}  # fmt: skip
    assert all(any((former, drone) in moves for drone in names(drones)) for former in names(formers))
    assert all(any((former, drone) in moves for former in names(formers)) for drone in names(drones))
    if seconds and fate != "was declared lost":
        began = moment - float(seconds)
        faults = [fault for fault in world.faults if fault.drone == cause and FATES[fault.verb] == fate]
        assert any(fault.earliest - CLOCKS_S <= began <= fault.latest + CLOCKS_S for fault in faults)


def judge_decision(world, leader, drones, index):
    """The entry is in the log of a majority, in a term that this queen has won."""
    queens = [node for node in world.state.ledger()["nodes"] if node["role"] == "queen"]
    # A queen that has just restarted knows the names of tasks and drones only once it has applied its log.
    await_(lambda: all(call(queen["address"], "GET", "/healthz", token=None).json()["log"]["applied"] >= int(index)
                       for queen in queens), "each queen has applied the entry")  # fmt: skip
    logs = [call(queen["address"], "GET", f"/log?after={int(index) - 1}", token=None).json() for queen in queens]
    entries = [entry for log in logs for entry in log["entries"] if entry["index"] == int(index)]
    assert len(entries) >= 2 and all(entry["text"] in [f"nap goes to {drone}" for drone in names(drones)] for entry in entries)
    assert leader in (None, world.leaders.get(entries[0]["term"], leader))


def judge_old_copy(world, moment, drone):
    """A run on that drone has ended."""
    assert any(run.drone == drone and run.end and run.end <= moment + CLOCKS_S for run in world.runs())


def judge_all_lines(world):
    frames = world.frames()
    world.leaders = {node["term"]: node["name"] for frame in frames for node in frame["queens"]
                     if node.get("raft_state") == "LEADER"}  # fmt: skip
    assert world.leaders and world.sightings
    for (drone, count), moment in world.sightings.items():
        assert count <= sum(run.drone == drone and run.start <= moment for run in world.runs())
    for moment, text in {line for frame in frames for line in lines_of(frame)}:
        print("judging", moment, text)
        if found := STARTED.match(text):
            assert set(names(found[1])) <= {run.drone for run in world.runs() if run.start <= moment + CLOCKS_S}
        elif found := DECIDED.match(text):
            judge_decision(world, *found.groups())
        elif found := OLD_COPY.match(text):
            judge_old_copy(world, moment, found[1])
        else:
            judge_move(world, moment, *MOVED.match(text).groups())


def await_move(world, fault):
    def has_moved():
        return any(moment > fault.earliest and (found := MOVED.match(text)) and fault.drone in names(found[1])
                   for moment, text in world.lines() if "in part" not in text)  # fmt: skip

    await_(has_moved, f"a line says that nap has left {fault.drone}")


def break_drone(world, verb, drone, kills_leader):
    fault = world.inject(verb, drone)
    if kills_leader:
        leader = re.match(r"q\d", world.state.order("kill", "leader"))[0]
    await_move(world, fault)
    world.await_true_picture(silent=drone if verb in ("kill", "pause", "stop") else None)
    if kills_leader:
        world.state.order("restart", leader)
    world.repair(fault)


def await_rest(world, replicas=3):
    await_(lambda: sum(world.alive().values()) == replicas, "the old copies have ended")
    world.await_true_picture()
    await_agreement(world.state, shown_lines=lambda _: world.texts())

    def is_in_doubt(drone):
        texts = [text for text in world.texts() if drone in names(text) and re.search("may still run|old cop|reachable again", text)]
        return texts and "may still run" in texts[-1]

    await_(lambda: not any(map(is_in_doubt, DRONES)), "a line says what has become of the programs of each lost drone")


@pytest.fixture
def open_world(state, open_terminal, tmp_path):
    worlds = []
    yield lambda *arguments, **options: worlds.append(World(state, open_terminal, tmp_path, *arguments, **options)) or worlds[-1]
    for world in worlds:
        world.close()


@pytest.mark.parametrize("order", ["stop-first", "start-first"])
def test_every_line_and_the_picture_agree_with_the_programs_own_record(open_world, order):
    print(f"HIVE_TURMOIL_SEED={SEED}")
    dice, world = random.Random(f"{SEED} {order}"), open_world(order)
    await_(lambda: "nap has started on d1, d2 and d3" in [text for _, text in world.lines()], "one line has the start")
    await_rest(world)
    end = time.monotonic() + SECONDS
    while time.monotonic() < end or not world.faults:
        step, kills_leader = dice.choice([*FATES, "update", "restart"]), dice.random() < 0.3
        drone = dice.choice(sorted(+world.alive()))
        print(time.time(), step, drone, "and the leader" * kills_leader)
        if step == "update":
            world.release += 1
            world.hive("update", "nap", "--wait", "--timeout", "90s", "--", *world.program())
        elif step == "restart":
            world.repair(world.inject("kill", drone))
        else:
            break_drone(world, step, drone, kills_leader)
        await_rest(world)
    judge_all_lines(world)


def test_a_move_is_two_lines_in_hivetop_the_launcher_and_a_recording(open_world):
    world = open_world("stop-first", replicas=6)
    for command in (["true"], ["sh", "-c", "exit 3"]):
        hive("run", "--name", "job", "--wait", "--", *command, environment=world.state.environment)
    world.hive("submit", "--wait", "sleep 60")
    fault = world.inject("kill", "d1")
    await_(lambda: world.alive()["d2"] + world.alive()["d3"] == 6, "both instances have moved")
    await_(lambda: any("moved from d1 to d2 and d3" in text for _, text in world.lines()), "one line has both")
    world.await_true_picture(silent="d1")

    def shapes(texts):
        return [re.sub(r"[\d.]+ s\b", "N s", text) for text in texts if re.search(r"\b(nap|job|task-\d+)\b", text)]

    shown = shapes(event["text"] for event in world.frames()[-1]["events"])
    assert len(shown) == 4, shown
    assert shown[0] == "nap has started on d1, d2 and d3"
    assert re.fullmatch(r"job has failed on d\d with exit code 3", shown[1])
    assert DECIDED.match(shown[2])
    assert shown[3] == "nap has moved from d1 to d2 and d3, N s after d1 was killed"
    events = world.launcher_events()
    assert shapes(event["text"] for event in events) == shown
    assert all({"number", "time_us", "event"} <= set(event) for event in events)
    assert shapes(line.split("  ", 1)[1] for line in world.state.order("events").splitlines()) == shown

    world.terminal.press("q", "q")
    world.terminal.await_prompt()
    recording = str(world.folder / "recording")
    assert shapes(event["text"] for event in json.loads(run_hivetop("--replay", recording, "--json").stdout)["events"]) == shown
    world.terminal.start("--replay", recording, "--at", "1h")
    world.terminal.await_text("d2 busy .* 3 x nap")
    world.terminal.press("r")
    world.terminal.await_text(r"(?s)d1 is lost +committed.*nap goes to d\d +committed.*nap runs on d\d +committed")
    world.terminal.press("v")
    world.await_true_picture(silent="d1")
    world.repair(fault)
    await_(lambda: "the old copies on d1 have ended" in world.texts(), "a line has the end of the old copies")
    assert not world.alive()["d1"]
    judge_all_lines(world)


def test_the_key_s_runs_what_is_typed_and_a_text_task_says_that_it_was_not_run(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment, columns=100)
    terminal.start()
    terminal.await_queens(1)
    terminal.press("S")
    terminal.await_text("^run on a drone: .* Enter alone for an example")
    terminal.type(f"echo 'a \"b\"' >{tmp_path}/ran; exit 7")
    terminal.await_text("exit 7$")
    terminal.press("Enter")
    terminal.await_text("sh has failed on d1 with exit code 7")
    assert (tmp_path / "ran").read_text() == 'a "b"\n'
    assert hive("submit", "--wait", "sleep 60", environment=cluster.environment).returncode == 0
    terminal.press("t")
    terminal.await_text(r"succeeded .* only logged, not run \| sleep 60")
    terminal.await_text(r"failed .* sh: sh -c")


def test_the_line_end_of_a_paste_runs_nothing(start_local, open_terminal):
    """Without its option -p, tmux pastes like a terminal that does not mark pasted text."""
    cluster = start_local(queens=1, drones=1)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(1)
    terminal.press("S")
    terminal.await_text("^run on a drone:")
    terminal.tmux("set-buffer", "echo pasted\n")
    terminal.tmux("paste-buffer")
    assert terminal.await_text("too many keys|submitt")[0] == "too many keys"
    terminal.await_text("^run on a drone: echo pasted$")


def test_a_wipe_is_named(start_local, open_terminal):
    cluster = start_local(queens=3, drones=0)
    terminal = open_terminal(cluster.environment, rows=40)
    terminal.start()
    terminal.await_queens(3)
    cluster.launcher("wipe", "q3")
    sentence = "q3 was wiped, and started without its data"
    assert sentence in subprocess.check_output([os.path.join(os.path.dirname(HIVETOP), "launcher"), "events"],
                                               env=cluster.environment, text=True)  # fmt: skip
    assert sentence in run_hivetop("--once", environment=cluster.environment).stdout.decode()
    terminal.await_text("q3 is up again after a wipe")
