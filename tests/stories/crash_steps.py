"""A step in which services crash while a deploy runs its migration, and then recover or go on crashing.

The deploy is that of a second application, site, with two or three services. Its programs record what they do, and the status of
`hive apply --wait` is judged by that record alone:

- After status 0 with "is ready", no service has crashed three times in a row without having run for a minute since.
- If only unchanged services have crashed, only while the migration ran, and no changed service depends on them, the status is 0.
"""

import collections
import dataclasses
import json
import os

from shell import Wrong
from step import step

CRASH_LOOP = 3
STABLE_S = 60
# On a busy machine, the leader's time of a start or a crash differs by this much from the program's own.
REPORT_S = 2
LONGEST_DEPLOY_S = 400

# `pause` waits without starting a process, since many stories run at once. The trap keeps a stop from counting as a crash.
PRELUDE = """ready=$PWD/ready; cd "$FOLDER"; exec 3<>never; trap 'note stopped; exit' TERM
note() { echo "$EPOCHREALTIME $1 $0 $VERSION" >>record; }
pause() { read -rt "$1" -u 3; }"""
# The file NAME.plan has the times of a Service. The file `locked` exists while the migration runs, and NAME.broken once the service breaks.
SERVER = ["bash", "-c", PRELUDE + """
crash() { note crashed; exit 3; }
is_locked_out() { [ -e locked ] && [ "$locked_life_s" != None ]; }
is_broken() { [ -e "$0.broken" ]; }
rm -f "$ready"; . "./$0.plan"; life_s=
if is_locked_out; then life_s=$locked_life_s; elif is_broken; then life_s=$broken_life_s; fi
[ "$life_s" != 0 ] || crash
pause "$start_s"; touch "$ready"; note ready
[ -z "$life_s" ] || pause "$life_s"
until is_locked_out || is_broken; do pause 0.1; done
crash"""]
# The migration runs until the service $VICTIM has crashed $CRASHES times, and then for $REST_S.
MIGRATION = ["bash", "-c", PRELUDE + """
[ "$VERSION" != 0 ] || exit 0
note begun; touch locked
until [ "$(grep -c " crashed $VICTIM " record)" -ge "$CRASHES" ]; do pause 0.5; done
pause "$REST_S"
for name in $BROKEN; do touch "$name.broken"; done
rm locked; note succeeded"""]

Line = collections.namedtuple("Line", "time_s event name version")


@dataclasses.dataclass
class Service:
    name: str
    is_changed: bool
    has_check: bool
    start_s: int  # until it is ready
    depends_on: list = dataclasses.field(default_factory=list)
    # How long an attempt lives once it is ready, while the migration runs and once the service is broken.
    # With 0, it crashes before it is ready. With None, the migration does it no harm, or it never breaks.
    locked_life_s: float = None
    broken_life_s: float = None
    breaks_after_s: int = 0  # from the end of the migration

    def describe(self):
        defaults = {"name": self.name, "is_changed": False, "has_check": False, "start_s": 0, "depends_on": [], "breaks_after_s": 0}
        return self.name + str({key: value for key, value in vars(self).items() if value != defaults.get(key)}).replace("'", "")


def draw_services(dice):
    """Returns the services in the order of the file, and the one whose crashes the migration awaits."""
    services = []
    for name in ["worker", "web", "api"][:dice.choice([2, 3])]:
        has_check = dice.random() < 0.5
        is_changed = dice.random() < (0.15 if name == "worker" else 0.5)
        services.append(Service(name, is_changed, has_check, dice.choice([0, 0, 8]) if has_check else 0))
    victim, *others = services
    victim.locked_life_s = dice.choice([0, 0, 5.5])
    victim.broken_life_s = dice.choice([0, 5.5, 6, 25]) if dice.random() < 0.35 else None
    for service in others:
        service.locked_life_s = dice.choice([None, None, None, 0])
        if victim.broken_life_s is None and dice.random() < 0.15:
            service.broken_life_s, service.breaks_after_s = dice.choice([0, 5.5]), dice.choice([2, 5, 20])
    dice.shuffle(services)
    return services, victim


def draw_dependencies(dice, services):
    """Lets services depend on the migration and on each other, without a cycle. Returns what the migration depends on."""
    order = dice.sample(services, len(services))
    before_migration = order[:dice.randint(0, len(order))]
    for number, service in enumerate(order):
        service.depends_on = [earlier.name for earlier in order[:number] if dice.random() < 0.2]
        if service not in before_migration and dice.random() < 0.5:
            service.depends_on.append("migrate")
    return [service.name for service in before_migration if dice.random() < 0.3]


def write_file(shell, folder, version, services, migration):
    """Writes this version of the application, and returns the name of its file."""
    def environment(own_version):
        return {"FOLDER": None, "VERSION": str(own_version), "HIVE_STORY": None, "LC_ALL": "C"}

    entries = {}
    for service in services:
        entries[service.name] = {"command": [*SERVER, service.name], "depends_on": service.depends_on,
                                 "environment": environment(version if service.is_changed else 0)}
        if service.has_check:
            entries[service.name]["check"] = {"command": "test -e ready"}
    job = {**migration, "command": [*MIGRATION, "migrate"], "environment": {**migration["environment"], **environment(version)}}
    path = f"{folder}/{version}.yaml"
    shell.run(f"cat >{path} <<'END'\n{json.dumps({'name': 'site', 'services': entries, 'jobs': {'migrate': job}})}\nEND")
    return path


def read_record(shell, folder):
    with open(os.path.join(shell.home, folder, "record"), encoding="utf-8") as file:
        fields = [line.split() for line in file if line.endswith("\n")]
    return [Line(float(time_s), event, name, int(version)) for time_s, event, name, version in fields]


def is_in_crash_loop(lines, now_s):
    """Returns true if the program of these lines has crashed several times in a row, and has not run for a minute since."""
    crashes, ready_s = 0, None
    for line in lines:
        if line.event == "ready":
            ready_s = line.time_s
        elif line.event == "crashed" and line.time_s < now_s - REPORT_S:
            has_run_well = ready_s and line.time_s - ready_s >= STABLE_S - REPORT_S
            crashes, ready_s = 1 if has_run_well else crashes + 1, None
    has_recovered = ready_s and now_s - ready_s >= STABLE_S - REPORT_S
    return crashes >= CRASH_LOOP and not has_recovered


def find_crash_loops(services, lines, exit_s):
    """Lists the services whose wanted version is in a crash loop when the command exits."""
    def lines_of(service):
        return [line for line in lines if (line.name, line.version) == (service.name, int(service.is_changed))]

    return [service.name for service in services if is_in_crash_loop(lines_of(service), exit_s)]


def must_succeed(services, lines):
    """Returns true if only unchanged services have crashed, only during the migration, and no changed service depends on them."""
    if any(service.broken_life_s is not None for service in services):
        return False  # the command may have ended before the record could show the later crashes
    times = {line.event: line.time_s for line in lines if line.name == "migrate"}
    needed = {name for service in services if service.is_changed for name in service.depends_on}
    harmless = {service.name for service in services if not service.is_changed} - needed
    end_s = times.get("succeeded", float("inf"))
    return all(line.name in harmless and line.time_s < end_s for line in lines if line.event == "crashed")


def judge(services, lines, result):
    exit_s = next(line.time_s for line in lines if line.event == "exit")
    lines = [line for line in lines if line.time_s <= exit_s]
    plan = " ".join(service.describe() for service in services)
    looping = find_crash_loops(services, lines, exit_s)
    if result.status == 0 and "site is ready" in result.said and looping:
        raise Wrong("status", f"{plan}: the apply reports ready, although the crash loop of {' and '.join(looping)} is not over:\n{result.said}")
    if result.status not in (0, 1) or (result.status and must_succeed(services, lines)):
        raise Wrong("failed", f"{plan}: the apply exits with {result.status}:\n{result.said}")


@step(throws_dice=True)
def crash_during_deploy(user, dice):
    shell, folder = user.shell, f"site{user.new_number()}"
    services, victim = draw_services(dice)
    broken_at_once = [service.name for service in services if service.broken_life_s is not None and not service.breaks_after_s]
    variables = {"VICTIM": victim.name, "CRASHES": dice.choice([0, 1, 2, 3, 3, 3, 4, 4, 4]), "REST_S": dice.choice([0.5, 0.5, 2, 6]),
                 "BROKEN": " ".join(broken_at_once)}
    migration = {"depends_on": draw_dependencies(dice, services), "environment": {key: str(value) for key, value in variables.items()}}
    shell.define("FOLDER", f"{shell.home}/{folder}", f"echo $PWD/{folder}")
    shell.run(f"mkdir {folder} && mkfifo {folder}/never")
    for service in services:
        plan = f"start_s={service.start_s} locked_life_s={service.locked_life_s} broken_life_s={service.broken_life_s}"
        shell.run(f"echo {plan} >{folder}/{service.name}.plan")
    files = [write_file(shell, folder, version, services, migration) for version in (0, 1)]
    shell.finish(shell.start("first", f"hive apply {files[0]} --wait"), LONGEST_DEPLOY_S).require_success()

    breakers = [shell.start(f"break_{service.name}", f"until grep -q succeeded {folder}/record; do sleep 0.5; done && "
                            f"sleep {service.breaks_after_s} && touch {folder}/{service.name}.broken")
                for service in services if service.breaks_after_s]
    command = f'(hive apply {files[1]} --wait; status=$?; echo "$(date +%s.%N) exit apply 1" >>{folder}/record; exit $status)'
    result = shell.finish(shell.start("deploy", command), LONGEST_DEPLOY_S)
    judge(services, read_record(shell, folder), result)
    for breaker in breakers:
        shell.interrupt(breaker)
    shell.run(f"hive down {files[1]}")
