"""hivetop on terminals: in tmux, as a person uses it, and on one that is read only when the test does so."""

import contextlib
import fcntl
import itertools
import json
import os
import pty
import re
import select
import shutil
import signal
import struct
import subprocess
import tempfile
import termios
import time

from cluster import BUILD, HIVE, PATIENCE_S, await_

HIVETOP = os.path.join(BUILD, "bin", "hivetop")
NOWHERE = "/nonexistent"  # instead of the user's own configuration
REFRESH_S = 0.5  # hivetop's default interval

_numbers = itertools.count()


def _leader_in(text):
    match = re.match(r".*leader (?!unknown)(\S+), term (\d+)", text)
    return (match[1], int(match[2])) if match else None


class Terminal:
    """A shell in its own tmux. (bash would restore the terminal after a program, and hide what the program left behind.)"""

    def __init__(self, environment, columns=80, rows=24, shell=("sh",)):
        self.name = f"hivetop-{os.getpid()}-{next(_numbers)}"
        settings = {name: value for name, value in environment.items() if name not in ("TMUX", "TERM")}
        self.environment = environment
        self.config = tempfile.mkdtemp(prefix="hivetop-config-")  # tests must not share settings
        settings.setdefault("XDG_CONFIG_HOME", self.config)
        self.socket = os.path.join(self.config, "tmux")  # removed with the directory
        subprocess.run(
            ["tmux", "-S", self.socket, "-f", "/dev/null", "new-session", "-d", "-x", str(columns), "-y", str(rows),
             "env", "PS1=ready$ ", *shell],
            env=settings | {"LC_ALL": "C.UTF-8"}, check=True, timeout=PATIENCE_S)  # fmt: skip
        await_(lambda: "ready$" in self.text(), "the shell is there")

    def tmux(self, *arguments):
        return subprocess.run(["tmux", "-S", self.socket, *arguments], stdout=subprocess.PIPE, check=True,
                              timeout=PATIENCE_S).stdout.decode()  # fmt: skip

    def close(self):
        subprocess.run(["tmux", "-S", self.socket, "kill-server"], check=False, timeout=PATIENCE_S)
        shutil.rmtree(self.config)

    def text(self, *options):
        return self.tmux("capture-pane", "-p", *options)

    def lines(self):
        return self.text().splitlines()

    def press(self, *keys):
        self.tmux("send-keys", *keys)

    def type(self, text):
        self.tmux("send-keys", "-l", text)

    def send_bytes(self, data):
        self.tmux("send-keys", "-H", *(f"{byte:x}" for byte in data))

    def takes_mouse(self):
        return self.tmux("display-message", "-p", "#{mouse_any_flag}").strip() == "1"

    def point(self, column, row, button=0, times=1):
        """Sends clicks at this place, as a terminal reports them. Buttons 64 and 65 are the mouse wheel. tmux itself times
        them, since the start of another client can take longer than a double click."""
        click = []
        for code in (button, 3) if button == 0 else (button,):  # 3: the button is released
            codes = [0x1B, ord("["), ord("M"), 32 + code, 33 + column, 33 + row]
            click += ["send-keys", "-H", *(f"{code:x}" for code in codes), ";", "run-shell", "-d", "0.03", ";"]
        self.tmux(*click * times)

    def resize(self, columns, rows):
        self.tmux("resize-window", "-x", str(columns), "-y", str(rows))

    def await_text(self, pattern, seconds=None):
        try:
            return await_(lambda: re.search(pattern, self.text(), re.MULTILINE), f"'{pattern}' shows", seconds)
        except AssertionError:
            raise AssertionError(f"waited in vain for '{pattern}'; the screen:\n{self.text()}") from None

    def program(self):
        """The pid of the program in the shell."""
        shell = self.tmux("display-message", "-p", "#{pane_pid}").strip()
        with open(f"/proc/{shell}/task/{shell}/children", encoding="ascii") as file:
            children = file.read().split()
        return int(children[0]) if children else None

    def _enter(self, command):
        """In one line with `clear`, which could otherwise erase the echo of the command, and leave its output behind a prompt."""
        self.type(f"clear; {command}")
        self.press("Enter")

    def run(self, command):
        """Runs a command line, and returns its output when it has ended."""
        mark = next(_numbers)
        self._enter(f"{command}; echo end-{mark}-$?")
        self.await_text(rf"(?s)end-{mark}-\d.*ready\$")
        return self.text()

    def modes(self):
        """The state that a program must restore: terminal settings, alternate screen, cursor, keypad mode, mouse."""
        path = f"/tmp/{self.name}.stty"
        self.run(f"stty -a > {path}")
        with open(path, encoding="ascii") as file:
            settings = file.read()
        os.unlink(path)
        flags = "#{alternate_on} #{cursor_flag} #{keypad_cursor_flag} #{mouse_any_flag}"
        return settings, self.tmux("display-message", "-p", flags)

    def start(self, *arguments, environment="", program=HIVETOP):
        self._enter(f"{environment} {program} {' '.join(arguments)}")

    def await_prompt(self):
        await_(lambda: self.program() is None, "hivetop has ended")

    def await_queens(self, count):
        """Waits until all nodes are up and there is a leader."""
        self.await_text(rf"queens {count}/{count} +leader \S+, term \d+")

    def selected(self):
        """The name in the selected row, after the symbols for its state and marks. Drones can be right of the logs."""
        match = re.search(r"(?:^|  )>.[ +](\S+)", self.text(), re.MULTILINE)
        return match[1] if match else None

    def row(self, name):
        """The row of a node. Idle drones can share one."""
        pattern = rf"([ >].[ +]|.*  [ >].[ +](?=d\d)|.* \d+ idle[^:]*:( \S+)* ){name}( |$)"
        return next((line for line in self.lines() if re.match(pattern, line)), "")

    def leader(self):
        return _leader_in(self.text())

    def await_leader_after(self, term):
        """Waits for the leader of a later term."""
        return await_(lambda: shown if (shown := self.leader()) and shown[1] > term else None, "a new leader shows")

    def await_lasting_leader_after(self, term):
        """On a busy machine, a winner can be deposed before its first heartbeat arrives, but not once it has served a read."""

        def lasting():
            read = subprocess.run([HIVE, "get", "--prefix", ""], env=self.environment, capture_output=True, check=False)
            actual = _leader_in(run_hivetop("--once", environment=self.environment).stdout.decode())
            return read.returncode == 0 and actual == self.await_leader_after(term) and actual

        return await_(lasting, "the leader shows that has served a read")

    def has_one_winner_after(self, term):
        """The panel has only the last election. If that has deposed an earlier winner, it does not show the first cause."""
        command = [os.path.join(BUILD, "bin", "launcher"), "events", "--json"]
        events = json.loads(subprocess.check_output(command, env=self.environment, timeout=PATIENCE_S))["events"]
        return sum(event["event"] == "leader" and event["term"] > term for event in events) == 1

    def rewind_until(self, pattern):
        """Looks at each second of the past."""

        def moment(text):
            return re.findall(r"FROZEN \S+|goes back only", text)

        for step in itertools.count(1):
            screen = self.text()
            if re.search(pattern, screen, re.MULTILINE):
                return
            assert "goes back only" not in screen, f"'{pattern}' is not in the past; the screen:\n{screen}"
            if step % 5 == 0:
                time.sleep(0.8)  # or the key would count as held, and its steps would be dropped, or grow
            self.press("[")
            await_(lambda screen=screen: moment(self.text()) != moment(screen), "an earlier moment shows")

    def select(self, name):
        self.press("g")
        # Until that key has taken effect, another row is selected. A picture has no such rows.
        await_(lambda: not re.search(r"^ .[ +]\S+ .*\n>", self.text(), re.MULTILINE), "the first row is selected")
        for _ in range(100):
            before = await_(self.selected, "a row is selected")
            if before == name:
                return
            self.press("j")
            await_(lambda: self.selected() not in (before, None), f"the selection leaves {before}")
        raise AssertionError(f"{name} is not there:\n{self.text()}")


class RawTerminal:
    """hivetop on a terminal that is read only when the test does so."""

    def __init__(self, *arguments):
        self.pid, self.master = pty.fork()
        if self.pid == 0:
            os.environ["TERM"] = "xterm-256color"
            os.environ["XDG_CONFIG_HOME"] = NOWHERE
            os.execv(HIVETOP, [HIVETOP, *arguments])
        fcntl.ioctl(self.master, termios.TIOCSWINSZ, struct.pack("HHHH", 60, 200, 0, 0))
        self.status = None

    def write(self, text):
        os.write(self.master, text)

    def read(self, seconds=0.1):
        """The output since the last call; waits up to this time for some."""
        with contextlib.suppress(OSError):
            if select.select([self.master], [], [], seconds)[0]:
                return os.read(self.master, 65536)
        return b""

    def await_output(self, text):
        output = bytearray()

        def shows():
            output.extend(self.read())
            return text in output

        await_(shows, f"{text} is written")

    def await_end(self):
        await_(lambda: not self.read() and self.has_ended(), "it has ended")

    def has_ended(self):
        if self.status is None:
            pid, status = os.waitpid(self.pid, os.WNOHANG)
            self.status = status if pid else None
        return self.status is not None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if not self.has_ended():
            os.kill(self.pid, signal.SIGKILL)
            os.waitpid(self.pid, 0)
        os.close(self.master)


def run_hivetop(*arguments, environment=None, stdin=subprocess.DEVNULL):
    return subprocess.run([HIVETOP, *arguments], stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          env={"XDG_CONFIG_HOME": NOWHERE} | dict(environment or os.environ), timeout=PATIENCE_S,
                          check=False)  # fmt: skip
