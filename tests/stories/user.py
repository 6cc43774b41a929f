"""The user of a story, who has read the manual, and knows nothing about the inside of Hive.

The user has a database: the service db, whose rows are the lines of a file in its data. Its owner is either an application, which
also has the service queue, or no application (ALONE). A second application, blog, may run a db of its own.
"""

import copy
import dataclasses
import json
import os
import pathlib
import time

import record
from cluster import PATIENCE_S
from shell import Wrong

ALONE = ""
BLOG = "blog"
SERVICES = ("db", "queue")
MOST_QUEENS = 3
READ_ROWS = "[ ! -e $HIVE_DATA/rows ] || sed s/^/row:/ $HIVE_DATA/rows"


def owner_of(entry):
    return entry["application"] or ALONE


@dataclasses.dataclass
class Knowledge:
    """What the user knows of the cluster. A backup saves it, and a restore of the whole cluster brings it back."""

    owner: str = ALONE
    application: str = "shop"  # the name in the user's file, also while the database runs alone
    version: int = 0  # of that file
    running_version: int = 0
    schema: int = 0  # the version of the file's migration; 0 if it has none
    rows: list = dataclasses.field(default_factory=list)
    blog_rows: list = None  # None while there is no blog
    has_first_drones: bool = True  # d1 and d2, as in a new cluster
    changes: int = 0  # how often the rows have changed
    left_at: dict = dataclasses.field(default_factory=dict)  # for each former owner, `changes` when its service was stopped

    def file(self):
        return f"v{self.version}/{self.application}.yaml"


@dataclasses.dataclass
class Backup:
    directory: str  # a pattern for the shell, since the name has the time
    known: Knowledge


class User:
    def __init__(self, shell, port):
        self.shell, self.port = shell, port
        self.known = Knowledge()
        self.last_backup = None
        self.backup_before_upgrade = None
        self.not_upgraded = set()  # the nodes, and "clients", that still run an earlier release
        self.questions = 0
        self.last_number = 0
        self.service_versions = {0: {"db": 0}}  # for each version of the file, the version of each of its services
        shell.run(f"cat >deploy <<'END' && chmod +x deploy\n{record.DEPLOY}\nEND")

    def new_number(self):
        """Returns a number that no row, version or cluster of the story has yet."""
        self.last_number += 1
        return self.last_number

    # The cluster.

    def launch_command(self, restore=None, queens=1):
        """Chooses a new cluster for all later commands, and returns the command that starts it."""
        self.shell.define("HIVE_CLUSTER", f"c{self.new_number()}")
        command = f"launcher --detach --name $HIVE_CLUSTER -q {queens} -d 2 --port-queens {self.port} --port-drones {self.port + MOST_QUEENS}"
        return f"{command} --restore {restore}" if restore else command

    def listed_data(self):
        listing = self.shell.peek_json("hive data")
        return listing["directories"] + listing["copies"]

    def select(self, entry, selection):
        """Sets $data, $drone and $directory to an entry of 'hive data'. The script finds that entry with a filter for jq."""
        fields = '"\\(.name) \\(.drone_name) \\(.directory)"'
        self.shell.lines.append(f"read -r data drone directory < <(hive data --json | jq -r '{selection} | {fields}')")
        self.shell.environment.update(data=entry["name"], drone=entry["drone_name"], directory=entry["directory"])

    def locate(self, owner, name="db.1"):
        """Selects the data of an owner, and returns its entry."""
        for entry in self.shell.peek_json("hive data")["directories"]:
            if owner_of(entry) == owner and entry["name"].endswith(name):
                self.select(entry, f'.directories[] | select(.application == {json.dumps(owner or None)} and (.name | endswith("{name}")))')
                return entry
        raise Wrong("rows", f"'hive data' does not list {owner}/{name}")

    def remove(self, command):
        """Runs a command that removes files, and repeats it with --force if Hive asks for that."""
        result = self.shell.attempt(command)
        if result.status and "--force" in result.said:
            self.questions += 1
            result = self.shell.attempt(f"{command} --force")
        result.require_success()

    def choose_drones(self):
        """Sets $here to the drone of the database, and $there to another one. Returns the name of the first."""
        here = self.locate(self.known.owner)["drone_name"]
        there = max(drone["name"] for drone in self.shell.peek_json("hive drones")["drones"] if drone["name"] != here)
        self.shell.define("here", here, "echo $drone")
        self.shell.define("there", there, "hive drones --json | jq -r '[.drones[].name] - [env.here] | max'")
        return here

    def wanted_data(self, known=None):
        """Lists the owner and the name of all data that the user wants to keep."""
        known = known or self.known
        wanted = [(known.owner, "db.1")]
        if known.version:
            wanted.append((known.application, "queue.1"))
        if known.blog_rows is not None:
            wanted.append((BLOG, "db.1"))
        return wanted

    def service(self, owner=None):
        """Returns the name of an owner's database for commands: the short one, unless the blog has a db, too."""
        owner = self.known.owner if owner is None else owner
        return "db" if self.known.blog_rows is None else f"{owner}/db"

    # The application's file.

    def new_version(self, changed=SERVICES):
        """Gives each changed service 300 kB of new files of its own. Returns the command that applies this version."""
        known, version = self.known, self.new_number()
        self.service_versions[version] = {**self.service_versions[known.version], **dict.fromkeys(changed, version)}
        self.shell.run(f"mkdir v{version} && for name in {' '.join(changed)}; do head -c 300000 /dev/urandom >v{version}/$name.bin; done")
        for name in set(SERVICES) - set(changed):
            self.shell.run(f"cp -p v{known.version}/{name}.bin v{version}")
        known.version = version
        return self.write_file()

    def set_delay(self, part, seconds):
        self.shell.run(f"echo {seconds} >delay-{part}")

    def write_file(self):
        """Writes the file of the present version, and returns the command that applies it."""
        known, services = self.known, {}
        parts = dict(self.service_versions[known.version])
        for name in SERVICES:
            services[name] = {"command": [*record.SERVER, name], "data": True, "files": [f"{name}.bin"], "check": record.IS_READY,
                              "environment": ["HIVE_STORY", f"VERSION={parts[name]}"]}
        content = {"name": known.application, "services": services}
        if known.schema:
            parts["migrate"] = known.schema
            migration = {"command": record.MIGRATION, "environment": ["HIVE_STORY", f"SCHEMA={known.schema}"], "depends_on": ["db"]}
            content["jobs"] = {"migrate": migration}
            services["queue"]["depends_on"] = ["migrate"]
        self.shell.run(f"cat >{known.file()} <<'END'\n{json.dumps(content)}\nEND")
        return f"./deploy {known.file()} " + " ".join(f"{name}={version}" for name, version in parts.items())

    def deploy(self, command):
        self.shell.run(command)
        self.known.running_version = self.known.version

    # Stopping and starting the database.

    def stop(self):
        known = self.known
        self.shell.run(f"hive down {known.file()}" if known.owner else f"hive stop --wait {self.service()}")
        known.left_at[known.owner] = known.changes

    def start(self, owner):
        """Starts the stopped database under an owner, and returns the result of that command."""
        known = self.known
        if owner == ALONE:
            command = "hive run -w --name db --data --env HIVE_STORY=$HIVE_STORY -- sleep 9999"
        else:
            known.application = owner
            command = self.write_file() if known.version else self.new_version()
            known.running_version = known.version
        result = self.run_on_data(owner, command)
        known.owner = owner
        return result

    def run_on_data(self, owner, command):
        """Runs a command that starts a program on the data of an owner, and answers the question that Hive may have."""
        known = self.known
        may_ask = known.left_at.get(owner, known.changes) != known.changes
        job = self.shell.start("starting", command)
        deadline = time.monotonic() + PATIENCE_S
        while not job.ends_within(1 if may_ask else 6) and time.monotonic() < deadline:
            question = self.shell.peek(f"hive tasks {self.service(owner)}")
            if not question.offers("adopt", "abandon"):
                continue
            if not may_ask:
                self.shell.lines.append(f"sleep 6; hive tasks {self.service(owner)}")
                raise Wrong("question", f"Hive asks, although no heir has changed the rows of this owner:\n{question.said}")
            self.shell.repeat(f"hive tasks {self.service(owner)} | grep -q \"'hive data \"")
            self.answer(self.shell.attempt(f"hive tasks {self.service(owner)}"))
            return self.shell.finish(job).require_success()
        return self.shell.finish(job, 0).require_success()

    def answer(self, question):
        """Pastes the command for the copy that was used last. If Hive shows no times, that is the copy of the last owner."""
        listed = self.listed_data()
        choices = {command: entry for command in question.offers("adopt") for entry in listed if entry["directory"] in command}
        if all("used_at_ms" in entry for entry in choices.values()) and len(choices) > 1:
            wanted = [max(choices, key=lambda command: choices[command]["used_at_ms"])]
        else:
            wanted = [command for command, entry in choices.items() if owner_of(entry) == self.known.owner]
        if not wanted:
            raise Wrong("advice", f"no command that Hive offers leads to the latest rows:\n{question.said}")
        self.questions += 1
        self.shell.paste(question, wanted[0]).require_success()

    # Backups.

    def back_up(self):
        self.shell.run("hive backup backups --keep 3")
        self.last_backup = Backup(self.newest_backup(), copy.deepcopy(self.known))
        return self.last_backup

    def return_to(self, backup):
        """Notes that a new cluster was restored from this backup."""
        self.known = dataclasses.replace(copy.deepcopy(backup.known), has_first_drones=True)

    def files(self, pattern):
        return list(pathlib.Path(self.shell.home).glob(pattern))

    def newest_backup(self):
        name = max(self.files("backups/[0-9]*")).name
        return f"backups/{name.partition('_')[0]}_*"

    def older_backup(self, is_suitable=lambda backup: True):
        """Returns the last backup. If there is no suitable one, the user makes it now, and then writes a row that it lacks."""
        if not self.last_backup or not is_suitable(self.last_backup):
            self.back_up()
            self.write_row()
        return self.last_backup

    def restore_data(self, backup, file_names, drone=""):
        """Restores $data from the first of these files that the backup has. A refusal must name the right file."""
        paths = [f"{backup.directory}/{name}" for name in file_names]
        path = next((path for path in paths if self.files(path)), paths[0])
        result = self.shell.attempt(f"hive data restore $data {path} {drone}".rstrip())
        if result.status and result.offers("restore"):
            result = self.shell.paste(result, result.offers("restore")[0])
        elif result.status and paths[-1] != path and os.path.basename(paths[-1]) in result.said:
            result = self.shell.attempt(f"hive data restore $data {paths[-1]} {drone}".rstrip())
        return result.require_success()

    def restore_database(self, backup, drone=""):
        """Puts the rows of a backup back. As in the manual, the short name db.1 goes with db.1.tar, and a full name with its own file."""
        file_names = [f"{backup.known.owner}+db.1.tar", "db.1.tar"]
        if self.locate(self.known.owner)["name"] == "db.1":
            file_names.reverse()
        result = self.restore_data(backup, file_names, drone)
        self.expect_rows(backup.known.rows)
        return result

    # The rows, and the judgment after each step.

    def expect_rows(self, rows):
        self.known.rows = list(rows)
        self.known.changes += 1

    def append_row(self, owner):
        row = str(self.new_number())
        self.shell.run(f"hive exec {self.service(owner)} -- sh -c 'echo {row} >>$HIVE_DATA/rows'")
        return row

    def write_row(self):
        self.expect_rows([*self.known.rows, self.append_row(self.known.owner)])

    def read(self, service):
        """Waits until a service runs, and returns its version and its rows."""
        result = self.shell.repeat(f"hive exec {service} -- sh -c 'echo version:${{VERSION:-0}}; {READ_ROWS}'")
        return int(result.values("version")[0]), result.values("row")

    def check_service(self, service, version, rows):
        seen_version, seen_rows = self.read(service)
        if seen_rows != rows:
            raise Wrong("rows", f"{service} has the rows {seen_rows} instead of {rows}")
        if seen_version != version:
            raise Wrong("version", f"{service} runs version {seen_version} instead of {version}")

    def check_services(self):
        known = self.known
        versions = self.service_versions[known.running_version if known.owner else 0]
        self.check_service(self.service(), versions["db"], known.rows)
        if known.owner:
            self.check_service(f"{known.owner}/queue", versions["queue"], [])
        if known.blog_rows is not None:
            self.check_service(self.service(BLOG), 0, known.blog_rows)

    def check_health(self):
        command = f"hivetop --once --require-well --timeout {PATIENCE_S // 2}s"
        self.shell.lines.append(f"{command} | sed -n 2p")
        health = json.loads(self.shell.peek(f"{command} --json 2>/dev/null").said.splitlines()[0]).get("health", {})
        if not health.get("well"):
            raise Wrong("unwell", f"the cluster is {health.get('state')}: {health.get('text')}")
