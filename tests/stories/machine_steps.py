"""Steps in which data changes its machine, or a machine fails."""

from shell import Wrong
from step import step
from user import BLOG


@step()
def move(user):
    user.choose_drones()
    user.shell.run("hive data move $data $there")


@step()
def interrupt_move(user):
    """Ctrl-C ends a move, and the user repeats the command."""
    user.choose_drones()
    job = user.shell.start("move", "hive data move $data $there")
    user.shell.run("sleep 0.3")
    user.shell.interrupt(job)
    user.shell.run("hive data move $data $there")


def add_successor(user):
    """Adds the drone that will replace that of the database, and returns the name of the old one."""
    user.shell.run("launcher add drone")
    user.known.has_first_drones = False
    return user.choose_drones()


@step(weight=2)
def retire_machine(user):
    """The drone of the database is replaced as the manual says. Data that the user does not want stays on it. Backups go on."""
    here = add_successor(user)
    for owner, name in user.wanted_data():
        user.locate(owner, name)
        user.shell.run("[ $drone != $here ] || hive data move $data $there")
    drain = user.shell.run("hive drain $here --wait")
    staying = [entry for entry in user.listed_data() if entry["drone_name"] == here]
    if staying:
        user.remove("launcher remove $here")
    else:
        user.shell.run("launcher remove $here")
    user.back_up()
    for entry in staying:
        if "task" in entry and entry["name"].split("/")[-1] not in drain.said:  # only the data of an owner has that field
            raise Wrong("silent", f"the drain does not mention that {entry['name']} stays:\n{drain.said}")


@step()
def lose_machine(user):
    """The drone of the database is lost for good, and the user restores its data on another one, as the manual says."""
    backup = user.older_backup(lambda backup: user.wanted_data(backup.known) == user.wanted_data())
    here = add_successor(user)
    user.shell.run("launcher kill $here")
    user.restore_database(backup, "$there")
    for owner, name in user.wanted_data()[1:]:
        if user.locate(owner, name)["drone_name"] == here:
            user.restore_data(backup, [f"{owner}+{name}.tar", f"{name}.tar"], "$there")
            if owner == BLOG:
                user.known.blog_rows = list(backup.known.blog_rows)
    user.shell.run("launcher remove $here --force")


@step()
def crash_drone(user):
    user.choose_drones()
    user.shell.run("launcher kill $here && launcher restart $here && hive wait --drones 2")


@step()
def crash_queen(user):
    user.shell.run("launcher kill q1 && launcher restart q1 && hive wait --drones 2")


@step()
def reboot(user):
    user.shell.run("launcher stop && launcher --detach --name $HIVE_CLUSTER")
