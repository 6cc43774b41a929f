"""Steps in which the user makes a backup, or restores one."""

import pathlib

import record
from deploy_steps import migrate
from owner_steps import discard_old_copies
from shell import Wrong
from step import in_application, step
from user import BLOG


@step(weight=2)
def back_up(user):
    user.back_up()


@step()
def interrupt_backup(user):
    """Ctrl-C ends a backup after its first part. The user does not rely on that backup, and removes it if it was completed."""
    job = user.shell.start("backup", "hive backup interrupted")
    user.shell.repeat("[ -s backup.out ]")
    user.shell.interrupt(job)
    user.shell.run("rm -rf interrupted")


@step(weight=2)
def restore(user):
    """The user puts the rows of the last backup back, on purpose. The database may have had another owner then."""
    user.restore_database(user.older_backup())


@step(in_application)
def restore_before_migration(user):
    """The user restores a backup that lacks the last migration, and pastes the command that runs the migration again."""
    backup = user.back_up()
    migrate(user)
    result = user.restore_database(backup)
    commands = [command for command in result.quoted() if command.endswith("/migrate")]
    if not commands:
        raise Wrong("silent", f"the restore does not name the migration:\n{result.said}")
    first_line = len(record.read(user.shell))
    user.shell.paste(result, commands[0]).require_success()
    if not any(line.event == "succeeded" for line in record.read(user.shell)[first_line:]):
        raise Wrong("advice", f"'{commands[0]}' has ended, but the migration has not run again")


@step()
def undo_restore(user):
    """The user regrets a restore, and pastes the command that it has printed for that."""
    backup = user.older_backup()
    rows = user.known.rows
    result = user.restore_database(backup)
    if not result.offers("adopt"):
        raise Wrong("silent", f"the restore names no way back:\n{result.said}")
    user.shell.paste(result, result.offers("adopt")[0]).require_success()
    user.shell.run(f"hive restart --wait {user.service()}")  # the command returns before the instance has changed over
    user.expect_rows(rows)


@step(lambda known: known.blog_rows is not None, weight=2)
def restore_into_other_application(user):
    """The blog gets the rows that the database had in the last backup."""
    backup = user.older_backup()
    user.locate(BLOG)
    user.restore_data(backup, [f"{backup.known.owner}+db.1.tar", "db.1.tar"])
    user.known.blog_rows = list(backup.known.rows)


def restore_cluster(user, backup, path):
    user.shell.run(user.launch_command(restore=path))
    user.shell.run(f"hive restore {path}")
    user.return_to(backup)


@step()
def lose_all_machines(user):
    backup = user.older_backup()
    user.shell.run("launcher stop")
    restore_cluster(user, backup, "backups")


@step()
def restore_foreign_backup(user):
    """The newest backup in the folder is of another, empty cluster. Hive mentions the user's own, which the user then restores."""
    backup = user.older_backup()
    user.shell.run("launcher stop")
    user.shell.run(f"{user.launch_command()} && hive backup backups && launcher stop")
    foreign = user.newest_backup()
    result = user.shell.attempt(f"({user.launch_command(restore='backups')} && hive restore backups)")
    if "db.1" not in result.said and backup.directory.removeprefix("backups/").rstrip("*") not in result.said:
        raise Wrong("silent", f"the restore mentions neither the database nor its backup:\n{result.said}")
    user.shell.run(f"launcher stop; rm -r {foreign}")
    restore_cluster(user, backup, backup.directory)


def restore_with_surviving_drones(user, backup):
    """Starts a cluster from a backup, with the disks of the present drones, and returns the result of 'hive restore'."""
    user.shell.define("old", user.shell.environment["HIVE_CLUSTER"])
    user.shell.run("launcher stop")
    user.shell.run(user.launch_command(restore=backup.directory))
    user.shell.run("launcher stop && cd state/hive && for drone in d1 d2; do "
                   "rm -rf $HIVE_CLUSTER/data/$drone && mv $old/data/$drone $HIVE_CLUSTER/data || exit; done && cd ../..")
    user.shell.run("launcher --detach --name $HIVE_CLUSTER")
    return user.shell.attempt(f"hive restore {backup.directory}")


@step(lambda known: known.has_first_drones)
def lose_queen(user):
    """The queen is lost, and the cluster is restored. The drones have survived, and keep the row that the backup lacks."""
    backup = user.back_up()
    user.write_row()
    restore_with_surviving_drones(user, backup).require_success()


def archives_in(user, backup):
    return {path.name for path in pathlib.Path(user.shell.home).glob(f"{backup.directory}/*.tar")}


@step()
def restore_wrong_day_first(user):
    """Monday's backup is restored by mistake, and then Friday's, on the same drones. Hive may offer both, and the user takes Friday's."""
    monday = user.older_backup()
    friday = user.back_up()
    user.shell.run("launcher stop")
    restore_cluster(user, monday, monday.directory)
    user.check_services()
    result = restore_with_surviving_drones(user, friday)
    pasted = []
    while offers := [command for command in result.offers("restore") if command not in pasted]:
        user.questions += 1
        pasted.append(offers[0])
        user.shell.paste(result, offers[0]).require_success()
        result = user.shell.attempt(f"hive restore {friday.directory}")
    result.require_success()
    user.return_to(friday)
    # The mistake may have brought back data that was deleted before Friday. Hive rightly warns of those files until they are removed.
    if archives_in(user, monday) - archives_in(user, friday):
        discard_old_copies(user)
