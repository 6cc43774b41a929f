"""A step in which two or three runs of apply overlap, at random moments and perhaps with an election.

record.py judges each status of 0. This step also requires that no run fails without a reason, that no migration is cut short,
and that the file that was applied last stays.
"""

import dataclasses

import record
from cluster import PATIENCE_S
from shell import Wrong
from step import in_application, step

GAPS_S = [0, 0, 1, 1, 2, 3, 5, 12]
SLOW_STARTS_S = [2, 4, 13]
MIGRATIONS_S = [0, 0, 3, 13]
SERVICES = [["db", "queue"], ["db", "queue"], ["db"], ["queue"]]
# Hive allows 10 s without progress. A server is up only 3 s after it is ready, and the record has whole seconds.
STANDSTILL_S = 6
OVERTAKEN = 6


@dataclasses.dataclass
class Deploy:
    command: str
    version: int
    schema: int
    is_broken: bool = False


def write_release(user, dice, base, kind):
    """Writes a new version that differs from `base` in one service or in all, and perhaps in its migration."""
    known, changed = user.known, dice.choice(SERVICES)
    known.version, known.schema = base.version, base.schema
    if dice.random() < 0.5:
        known.schema = user.new_number()
        user.set_delay(f"migrate={known.schema}", dice.choice(MIGRATIONS_S))
    command = user.new_version(changed)
    if kind != "healthy":
        delay_s = record.BROKEN_S if kind == "broken" else dice.choice(SLOW_STARTS_S)
        user.set_delay(f"{dice.choice(changed)}={known.version}", delay_s)
    return Deploy(command, known.version, known.schema, kind == "broken")


def draw_deploys(user, dice):
    """Returns the deploys in their order. The last one is not broken."""
    last_good = base = Deploy(user.write_file(), user.known.version, user.known.schema)
    deploys, count = [], dice.choice([2, 3])
    while len(deploys) < count or deploys[-1].is_broken:
        del deploys[count - 1:]
        kind = dice.choice(["healthy", "healthy", "slow", "broken"] + (["same", "last good"] if deploys else []))
        if kind == "same":
            deploys.append(deploys[-1])
        elif kind == "last good":
            deploys.append(last_good)
        else:
            deploys.append(write_release(user, dice, base, kind))
        if not deploys[-1].is_broken:
            base = deploys[-1]
    return deploys


def start_all(user, dice, deploys):
    """Starts each deploy after the previous one has reached the leader, and returns their jobs."""
    jobs, election_after = [], dice.choice([None, None, *range(len(deploys))])
    for number, deploy in enumerate(deploys):
        jobs.append(user.shell.start(f"run{number}", deploy.command))
        user.shell.repeat(f"grep -qE '^(db|queue|migrate):|^hive: waiting' run{number}.out")
        if number == election_after:
            user.shell.run(f"sleep {dice.choice(GAPS_S[:-1])}; launcher kill q1 && launcher restart q1")
        if number < len(deploys) - 1:
            user.shell.run(f"sleep {dice.choice(GAPS_S)}")
    return jobs


def judge_failure(deploy, later_deploys, result, lines):
    """A run may fail only for another file that came later, and only if it was broken or had stood still."""
    has_rival = any(later != deploy for later in later_deploys)
    has_reason = deploy.is_broken or record.longest_standstill_s(lines) >= STANDSTILL_S
    if result.status != OVERTAKEN or not has_rival or not has_reason:
        result.require_success()


def judge_migrations(lines):
    finished = {line.pid for line in lines if line.event == "succeeded"}
    for line in lines:
        if line.event == "begun" and line.pid not in finished:
            raise Wrong("job", f"{line.words[0]} has begun, but has not run to its end")


@step(in_application, weight=2, throws_dice=True)
def overlap(user, dice):
    first_line = len(record.read(user.shell))
    deploys = draw_deploys(user, dice)
    jobs = start_all(user, dice, deploys)
    results = [user.shell.finish(job, 2 * PATIENCE_S) for job in jobs]
    record.check_statuses(user.shell)
    lines = record.read(user.shell)[first_line:]
    for number, result in enumerate(results):
        if result.status:
            judge_failure(deploys[number], deploys[number + 1:], result, lines)
    judge_migrations(lines)
    user.known.running_version = user.known.version = deploys[-1].version
    user.known.schema = deploys[-1].schema
