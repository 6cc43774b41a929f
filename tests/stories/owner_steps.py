"""Steps in which the database is stopped, or another owner has data of its name."""

import json

from shell import Wrong
from step import in_application, step
from user import ALONE, BLOG, READ_ROWS, owner_of

MOST_ADVICE = 20  # more commands than a story has copies


def has_no_blog(known):
    """A service of no application cannot run beside an application's service of the same name."""
    return known.blog_rows is None


@step()
def stop_and_start(user):
    user.stop()
    user.start(user.known.owner)


@step(has_no_blog, weight=5)
def change_owner(user):
    """The database moves into the application, or out of it."""
    user.stop()
    user.start(ALONE if user.known.owner else user.known.application)


@step(has_no_blog)
def change_owner_and_return(user):
    """The user returns to the first owner without having written a row."""
    change_owner(user)
    user.check_services()
    user.known.changes += 1  # Hive keeps the copy of a service, and so it may ask
    change_owner(user)


@step(lambda known: not known.owner and has_no_blog(known) and known.application not in known.left_at)
def try_out_on_original(user):
    """The database moves into the application, and writes nothing. The user then tries a service outside, and deletes its data."""
    change_owner(user)
    user.stop()
    user.shell.run("hive run --name db --data -- sleep 9999")
    user.shell.repeat("hive tasks db | grep -qE \"'hive data adopt|1 of 1 up\"")
    user.shell.run("hive stop --wait db && hive data delete /db.1")
    user.start(user.known.owner)


def hand_over_data(user, old, new):
    for name in ("db.1", "queue.1"):
        user.locate(old, name)
        user.shell.run(f"hive data adopt {new}/{name} $drone $directory")


@step(in_application, weight=2)
def rename(user):
    """The application gets a new name, as the manual describes."""
    new = f"shop{user.new_number()}"
    user.stop()
    hand_over_data(user, user.known.owner, new)
    user.start(new)


@step(in_application)
def rename_and_forget_data(user):
    """The application gets a new name without its data. The apply names that data, so the user hands it over afterwards."""
    old, new = user.known.owner, f"shop{user.new_number()}"
    user.stop()
    result = user.start(new)
    if f"{old}/db.1" not in result.said:
        raise Wrong("silent", f"the apply does not mention {old}/db.1:\n{result.said}")
    user.stop()
    hand_over_data(user, old, new)
    user.start(new)


@step()
def look(user):
    """A job reads the rows while the database is stopped."""
    user.stop()
    rows = user.run_on_data(ALONE, f"hive run -w --job --name db --data -- sh -c '{READ_ROWS}'").values("row")
    if rows != user.known.rows:
        raise Wrong("rows", f"the job reads the rows {rows} instead of {user.known.rows}")
    user.start(user.known.owner)


@step()
def look_twice(user):
    look(user)
    user.write_row()
    look(user)


@step(in_application)
def write_with_job(user):
    """A job that names the application adds a row to its real data while the database is stopped."""
    owner, row = user.known.owner, str(user.new_number())
    user.stop()
    user.run_on_data(owner, f"hive run -w --job --name db --data --env HIVE_APPLICATION={owner} -- sh -c 'echo {row} >>$HIVE_DATA/rows'")
    user.known.rows = [*user.known.rows, row]
    user.start(owner)


@step(lambda known: known.owner and has_no_blog(known) and ALONE not in known.left_at)
def try_out(user):
    """While the application is down, the user tries a service of the same name, writes to it, and deletes its data."""
    application = user.known.owner
    user.stop()
    user.start(ALONE)
    user.append_row(ALONE)
    user.shell.run(f"hive stop --wait {user.service()} && hive data delete /db.1")
    user.start(application)


@step(lambda known: known.owner and has_no_blog(known))
def add_application(user):
    """A second application starts a db of its own, which begins empty."""
    content = {"name": BLOG, "services": {"db": {"command": "sleep 9999", "data": True, "environment": ["HIVE_STORY"]}}}
    user.shell.run(f"echo '{json.dumps(content)}' >blog.yaml")
    user.known.blog_rows = []
    user.run_on_data(BLOG, "hive apply blog.yaml --wait")
    user.check_services()
    user.known.blog_rows.append(user.append_row(BLOG))


@step(lambda known: not has_no_blog(known), weight=3)
def remove_application(user):
    user.shell.run(f"hive down blog.yaml && hive data delete {BLOG}/db.1")
    user.known.blog_rows = None


@step(lambda known: set(known.left_at) - {known.owner}, weight=2)
def delete_originals(user):
    """The user deletes the data of former owners by its full name."""
    for entry in user.shell.peek_json("hive data")["directories"]:
        owner, name = owner_of(entry), entry["name"].split("/")[-1]
        if (owner, name) not in user.wanted_data():
            user.shell.run(f"hive data delete {owner}/{name}")


@step()
def discard_old_copies(user):
    """The user discards each old copy, with --force if Hive asks for that."""
    for entry in user.shell.peek_json("hive data")["copies"]:
        user.select(entry, ".copies[0]")
        user.remove("hive data discard $data $drone $directory")


@step()
def follow_advice(user):
    """The user pastes each command for removing a copy that 'hive data' prints, until it has no more advice."""
    for _ in range(MOST_ADVICE):
        listing = user.shell.attempt("hive data").require_success()
        removals = listing.offers("discard", "delete")
        if not removals:
            break
        result = user.shell.paste(listing, removals[0])
        if result.status and result.offers("discard", "delete"):
            user.questions += 1
            result = user.shell.paste(result, result.offers("discard", "delete")[0])
        result.require_success()
    if listing.offers(r"\w+"):
        raise Wrong("advice", f"the advice has no end:\n{listing.said}")
