"""The shell in which the user of a story types. It limits the time of each command, and writes a script that repeats them all."""

import contextlib
import dataclasses
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import time

from cluster import PATIENCE_S
from processes import kill_processes_with

# The script of a story runs between these lines. `printed N` is the Nth command that the file `said` has in quotes.
PRELUDE = """(
set -m; cd "$(mktemp -d)" || exit
export PATH={programs}:$PATH HIVE_STORY=$PWD XDG_STATE_HOME=$PWD/state XDG_CONFIG_HOME=$PWD/config
trap 'launcher stop' EXIT
pause() {{ [ $SECONDS -lt {limit} ] || exit; sleep 0.2; }}
printed() {{ grep -o "'hive [^']*'" said | tr -d "'" | sed -n "$1p"; }}"""
POSTLUDE = ")"


class Wrong(Exception):
    """A wrong ending. Its kind is one of: rows, version, status, late, failed, question, unwell, silent, advice, keys, job."""

    def __init__(self, kind, text):
        super().__init__(text)
        self.kind = kind


@dataclasses.dataclass
class Result:
    command: str
    status: int
    said: str

    def require_success(self):
        if self.status:
            raise Wrong("failed", f"'{self.command}' exits with {self.status}:\n{self.said}")
        return self

    def values(self, label):
        """Lists the values of all lines LABEL:VALUE, which the user's own programs print."""
        return re.findall(rf"^{label}:(.*)", self.said, re.MULTILINE)

    def quoted(self):
        """Lists all commands of Hive that the output has in quotes."""
        return re.findall(r"'(hive [^'\n]*)'", self.said)

    def offers(self, *actions):
        """Lists the quoted commands 'hive data ACTION …' that can be pasted as they are, without a placeholder such as DRONE."""
        commands = [command for command in dict.fromkeys(self.quoted()) if not re.search(r"\b[A-Z]{3,}\b", command)]
        return [command for command in commands if re.match(rf"hive data ({'|'.join(actions)}) \S", command)]


class Job:
    """A command that runs in a process group of its own, and writes to the file NAME.out."""

    def __init__(self, shell, name, command):
        self.name, self.command = name, command
        self.path = os.path.join(shell.home, f"{name}.out")
        with open(self.path, "wb") as output:
            self.process = subprocess.Popen(["bash", "-c", command], cwd=shell.home, env=shell.environment, start_new_session=True,
                                            stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def result(self):
        with open(self.path, encoding="utf-8", errors="replace") as output:
            return Result(self.command, self.process.poll(), output.read().rstrip())

    def ends_within(self, seconds):
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(seconds)
        return self.process.returncode is not None

    def await_end(self, seconds=PATIENCE_S):
        if not self.ends_within(seconds):
            raise Wrong("late", f"'{self.command}' does not end within {PATIENCE_S} s:\n{self.result().said}")
        return self.result()


class Shell:
    def __init__(self, programs):
        signal.signal(signal.SIGINT, signal.default_int_handler)  # in a background job, commands would inherit that it is ignored
        self.programs = programs
        self.home = tempfile.mkdtemp(prefix="story-")
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("HIVE_") or name == "HIVE_TEST"}
        self.environment = dict(inherited, PATH=f"{programs}:{os.environ['PATH']}", HIVE_STORY=self.home, HIVE_TLS_CA="",
                                XDG_STATE_HOME=f"{self.home}/state", XDG_CONFIG_HOME=f"{self.home}/config")
        self.lines = [PRELUDE.format(programs=shlex.quote(programs), limit=PATIENCE_S)]

    def close(self):
        kill_processes_with("HIVE_STORY", self.home)
        shutil.rmtree(self.home, ignore_errors=True)

    def script(self):
        return "\n".join([*self.lines, POSTLUDE])

    def comment(self, text):
        self.lines += [f"# {line}".rstrip() for line in text.splitlines()]

    def define(self, name, value, expression=None):
        """Sets a variable for later commands. If its value differs between runs, the script computes it with the expression."""
        self.environment[name] = value
        self.lines.append(f"export {name}=" + (f"$({expression})" if expression else shlex.quote(value)))

    # Commands in the foreground.

    def peek(self, command):
        """Runs a command that changes nothing, and leaves it out of the script."""
        return Job(self, "command", command).await_end()

    def peek_json(self, command):
        return json.loads(self.peek(f"{command} --json").require_success().said)

    def run(self, command):
        """Runs a command that must succeed."""
        self.lines.append(command)
        return self.peek(command).require_success()

    def attempt(self, command):
        """Runs a command that may fail, or from whose output the user may paste."""
        self.lines.append(f"{command} 2>&1 | tee said")
        return self.peek(command)

    def paste(self, result, command):
        """Attempts a command that the last attempt has printed. The script pastes it anew, since names of directories are random."""
        self.lines.append(f'advice=$(printed {result.quoted().index(command) + 1}); eval "$advice" 2>&1 | tee said  # {command}')
        return self.peek(command)

    def repeat(self, command):
        """Repeats a command until it succeeds."""
        self.lines.append(f"SECONDS=0; until {command}; do pause; done")
        deadline, pause = time.monotonic() + PATIENCE_S, 0.1
        while (result := self.peek(command)).status:
            if time.monotonic() > deadline:
                raise Wrong("late", f"'{command}' still fails after {PATIENCE_S} s:\n{result.said}")
            time.sleep(pause)
            pause = min(1.5 * pause, 1)
        return result

    # Commands in the background.

    def start(self, name, command):
        self.lines.append(f"{command} >{name}.out 2>&1 & {name}=$!")
        return Job(self, name, command)

    def signal(self, job, name):
        """Sends a signal as the terminal does: INT for Ctrl-C, STOP for Ctrl-Z, and CONT for fg."""
        self.lines.append(f"kill -{name} ${job.name}")
        if job.process.poll() is None:
            os.killpg(job.process.pid, signal.Signals[f"SIG{name}"])

    def finish(self, job, seconds=PATIENCE_S):
        """Waits for the end of a job. If nothing else was typed since its start, the script runs it in the foreground."""
        command, is_last, _ = self.lines[-1].partition(f" >{job.name}.out 2>&1 & ")
        if is_last:
            self.lines[-1] = command
        else:
            self.lines.append(f"wait ${job.name}; cat {job.name}.out")
        return job.await_end(seconds)

    def interrupt(self, job):
        self.signal(job, "INT")
        return self.finish(job)
