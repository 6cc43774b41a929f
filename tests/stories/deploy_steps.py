"""Steps in which the user deploys."""

from record import BROKEN_S
from shell import Wrong
from step import in_application, step


@step(in_application)
def edit(user):
    user.deploy(user.new_version())


@step(in_application)
def edit_on_one_drone(user):
    """Both services are updated while they share a drone. Their drone gets both orders at once only in some updates, so there are two."""
    user.choose_drones()
    user.locate(user.known.owner, "queue.1")
    user.shell.run("[ $drone = $here ] || hive data move $data $here")
    edit(user)
    edit(user)


@step()
def restart(user):
    user.shell.run(f"hive restart --wait {user.service()}")


@step(in_application)
def roll_back(user):
    previous = user.known.running_version
    edit(user)
    user.shell.run(f"hive rollback --wait {user.service()} && hive rollback --wait {user.known.owner}/queue")
    user.known.running_version = previous


@step(in_application)
def undo_bad_deploy(user):
    """A deploy fails its health check, and the good file is applied while the first command still waits."""
    good = user.known.version
    command = user.new_version()
    user.set_delay(f"db={user.known.version}", BROKEN_S)
    bad = user.shell.start("bad", command)
    user.shell.repeat(f"[ -e started-{user.known.version} ]")
    user.known.version = good
    user.deploy(user.write_file())
    user.shell.finish(bad)


@step(in_application)
def interrupt_apply(user):
    """Ctrl-C ends an apply after its first change, and the user repeats the command."""
    command = user.new_version()
    job = user.shell.start("apply", command)
    user.shell.repeat("[ -s apply.out ]")
    user.shell.interrupt(job)
    user.deploy(command)


@step(in_application)
def apply_twice(user):
    """A second apply begins after the first change of another one. Both succeed, and the later file runs."""
    earlier, later = user.new_version(), user.new_version()
    job = user.shell.start("earlier", earlier)
    user.shell.repeat("[ -s earlier.out ]")
    user.deploy(later)
    user.shell.finish(job).require_success()


@step(in_application)
def race_applies(user):
    """Two applies begin at the same moment. Both succeed, and all services run one of the two files."""
    commands = {user.known.version: command for command in (user.new_version() for _ in range(2))}
    for job in [user.shell.start(f"apply{version}", command) for version, command in commands.items()]:
        user.shell.finish(job).require_success()
    version, _ = user.read(user.service())
    user.known.running_version = version if version in commands else user.known.version


@step(in_application)
def watch_keys(user):
    """A watch of the prefix hive/ sees only the user's own writes during an apply."""
    user.shell.run("hive put hive/deploy before")
    watch = user.shell.start("watch", "hive watch hive/ --list")
    user.shell.repeat("grep -q before watch.out")
    edit(user)
    user.shell.run("hive put hive/deploy after")
    user.shell.repeat("grep -q after watch.out")
    others = [line for line in user.shell.interrupt(watch).said.splitlines() if "\t" in line and "\thive/deploy\t" not in line]
    if others:
        raise Wrong("keys", f"the watch saw {len(others)} changes that the user has not made, such as: {others[0]}")


# Migrations: a job that runs after db is up, and before queue is changed.


def new_migration(user):
    """Writes a version with a new migration, and returns the command that applies it."""
    user.known.schema = user.new_number()
    return user.new_version()


def begin_slow_migration(user):
    """Starts an apply whose migration runs until its file slow-SCHEMA is removed. Returns the apply and the schema."""
    command = new_migration(user)
    user.shell.run(f"touch slow-{user.known.schema}")
    job = user.shell.start("earlier", command)
    user.shell.repeat(f"[ -e begun-{user.known.schema} ]")
    return job, user.known.schema


def begin_waiting_apply(user):
    """Starts an apply that would replace the running migration, and waits until it names a command or has gone on."""
    job = user.shell.start("later", new_migration(user))
    user.shell.repeat(f"grep -q \"'hive stop \" later.out || [ -e begun-{user.known.schema} ]")
    user.known.running_version = user.known.version
    return job


def require_migrated(user, schema):
    if user.shell.attempt(f"ls migrated-{schema}").status:
        raise Wrong("job", f"the migration {schema} has not run to its end")


@step(in_application)
def migrate(user):
    user.deploy(new_migration(user))
    require_migrated(user, user.known.schema)


@step(in_application)
def apply_during_migration(user):
    """A later apply lets a running migration finish, and then runs its own."""
    earlier, schema = begin_slow_migration(user)
    later = begin_waiting_apply(user)
    user.shell.run(f"rm slow-{schema}")
    user.shell.finish(later).require_success()
    require_migrated(user, schema)
    require_migrated(user, user.known.schema)
    user.shell.finish(earlier).require_success()


@step(in_application)
def end_hung_migration(user):
    """A later apply waits for a migration that hangs, and the user pastes the command that ends the wait."""
    earlier, _ = begin_slow_migration(user)
    later = begin_waiting_apply(user)
    waiting = user.shell.attempt("cat later.out")
    if not waiting.quoted():
        raise Wrong("job", f"the apply has ended a running migration:\n{waiting.said}")
    user.shell.paste(waiting, waiting.quoted()[-1]).require_success()
    user.shell.finish(later).require_success()
    require_migrated(user, user.known.schema)
    user.shell.finish(earlier)


@step(in_application)
def wake_old_apply(user):
    """An apply is suspended before its last change, and continues after a later one has finished. The later file still runs."""
    earlier, schema = begin_slow_migration(user)
    user.shell.signal(earlier, "STOP")
    user.shell.run(f"rm slow-{schema}")
    edit(user)
    user.shell.signal(earlier, "CONT")
    user.shell.finish(earlier)
