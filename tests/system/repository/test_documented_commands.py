"""Every command in README.md and docs/ works as written.

Commands are in blocks marked `sh`, one on each line; further lines of a command are indented. In blocks marked `console`, each
has a prompt, `$ ` or `10.0.0.1$ `, and the lines without one are its output. Comments such as "prints 3" are checked, too.

Each page has a network of its own, where its ports and addresses are free, and a directory for each of its machines.
"""

import contextlib
import glob
import os
import pty
import re
import shutil
import signal
import subprocess
import tempfile
import threading

import pytest
from cluster import BUILD, PATIENCE_S, ROOT, SLOWNESS, await_
from hosts import Network, needs_hosts
from needs import need
from processes import kill_processes_with

PAGES = ["README.md", *sorted(os.path.relpath(path, ROOT) for path in glob.glob(f"{ROOT}/docs/**/*.md", recursive=True))]
TUTORIAL = "docs/tutorial.md"
NO_COMMANDS = {"dockerfile", "ini", "json", "text", "yaml"}  # other blocks

# Commands that are not run here, and the tests that cover them.
ELSEWHERE = {
    r"make run\b": "test_launcher_top.py",
    r"make test\b": "all tests",
    r"(docker|podman|podman-compose) ": "test_compose.py",
    r"(apt|editor|systemctl) ": "test_packages.py, test_systemd.py",
    r"(mv|install|cp|chown) .*/var/lib/hive": "test_systemd.py",
    r"kubectl ": "test_kubernetes.py",
    r"launcher --hosts ": "test_launcher_hosts.py",
    r"launcher run .*patroni": "test_launcher_etcd.py",
    r"launcher check (?!.*--only)": "test_check.py",
    r"launcher split-vote": "test_launcher_why.py",
    r"launcher --drone-args='--allow container'|hive run .*--image ": "test_containers.py",
    r"systemd-run ": "test_drone_resources.py",
    r"hive --queen .*--tls-cert ": "test_tls.py",
    r"hive … ": "test_token_change.py",
    r"(exec )?hive replica ": "test_datagrams.py",
    r"npx ": "none: it needs the internet",
}

# Commands that keep running, and what they print once they are ready. Nodes run until the end of the page,
# others end at once.
LASTING = {
    r"hive --queen-host ": "registered queen=|playing drones",
    r"hive --queen ": "state=(LEADER|FOLLOWER)",
    r"launcher .*--(top|tmux)\b|hivetop (?!.*--export)": r"(?s)\x1b\[\?1049h.*leader ",  # on the alternate screen
    r"launcher +(#|--(?!.*detach))": "ready in",
    r"launcher attach": "Ctrl-C here",
    r"launcher logs -f": "q1",
    r"hive logs -f": "hello",
    r"hive watch": "greeting",
    r"curl -N": "event: ",
}

# What the pages leave to their readers.
REPLACED = {
    r"hive-(queen|drone)-…": r"$(HOME=$PWD/../10.0.0.1 hive token | grep -o 'hive-\1-.*')",
    r"HIVE_TOKEN=…": "HIVE_TOKEN=$(cat ../10.0.0.1/.local/state/hive/nodes/10.0.0.1_8080/tls/token)",
    r"make sim SEED=(\d+) SIM_OPTIONS='(.*)'": r"simulator --seed \1 --trace - \2",
    r"/var/lib/": "",
    r"/srv/project": "$PWD",
    r"--for 60s": "--for 2s --every 500ms",
    r"why 15": "why $(launcher events | sed -n 's/.*became leader of term //p' | tail -1)",
    r"--if-match 12": "--if-match $(hive get greeting --json | grep -Eo '[0-9]+')",
    r"hive watch": "while hive put -q greeting hi && hive put -q web.conf greeting; do sleep 0.1; done & hive watch",
}

# What a page assumes before the command that begins like this.
ASSUMED = {
    "docs/your-raft.md": {"launcher check ./my-raft --only": f"$ ln -s {ROOT}/tests/lib/raft_replica.py my-raft"},
    "docs/keys.md": {
        "hive put greeting": "$ launcher --detach",
        "hive watch --key": r"$ printf '#!/bin/sh\ncat\n' >reload && chmod +x reload",
    },
    "docs/tutorial.md": {
        "hive put greeting": "$ launcher --detach",  # test_hivetop_tutorial.py presses the keys of the first part
        "launcher stop": "$ until [ $(hive tasks nap | grep -c 'running .*d[23]') = 3 ]; do sleep 0.2; done",
    },
    "docs/applications.md": {
        "launcher --name": "$ cp share/examples/shop/*.* .",
    },
    "docs/api.md": {
        "curl -X PUT": "$ launcher --detach",
        "curl -H": "$ cp ~/.local/state/hive/hive-a/token .",
        "curl http://127.0.0.1:8080/data": "$ until hive data | grep current; do sleep 0.1; done",
    },
    "docs/launcher.md": {
        "launcher --detach": "$ launcher stop",  # the one in tmux
        "launcher kill": "$ launcher --detach",  # after 'attach'
    },
    "docs/machines.md": {
        "export HIVE_TLS_CA": "$ cp ../10.0.0.1/.local/state/hive/nodes/10.0.0.1_8080/tls/ca.pem .",
    },
    "docs/hivetop.md": {
        "hivetop --record": "$ launcher --detach",
    },
    "docs/majority-lost.md": {
        "cp -a /var/lib/hive/queen": """\
$ for port in 8080 8081 8082; do
      hive --queen --port $port --data-dir $port --queen-list 127.0.0.1:8080 127.0.0.1:8081 127.0.0.1:8082 &
  done
  hive wait --queens 3 --connect 127.0.0.1:8080
  kill $(jobs -p); wait
  mkdir /var/lib/hive && mv 8080 /var/lib/hive/queen""",
    },
    "docs/operations.md": {
        "hive --queen --port 8080": """\
$ hive --queen --port 8081 --queen-list 127.0.0.1:8080 127.0.0.1:8081 127.0.0.1:8082
$ hive --queen --port 8082 --queen-list 127.0.0.1:8080 127.0.0.1:8081 127.0.0.1:8082""",
    },
    "docs/state-machine.md": {
        "hive append PUT": "$ launcher stop\n$ launcher --detach --drones 0",
    },
    "docs/services.md": {
        "hive update web --": """$ echo '{"exec": {"argv": ["true"]}}' > task.json""",
    },
    "docs/tasks.md": {
        "hive --queen-host": "10.0.0.1$ hive --queen --listen 10.0.0.1:8080",
        "hive run -w -- uname": "$ export HIVE_TOKEN=…",
        "hive run --name build": "$ printf 'all:\\n\\t@echo hello; sleep 1000\\n' > Makefile",
        "hive run --file": """$ echo '{"exec": {"argv": ["true"]}}' > task.json""",
    },
}


def blocks(page):
    """(language, text) of each."""
    with open(os.path.join(ROOT, page), encoding="utf-8") as file:
        for indent, language, text in re.findall(r"^( *)```(.*)\n((?:.*\n)*?) *```$", file.read(), re.MULTILINE):
            yield language, re.sub(f"^{indent}", "", text, flags=re.MULTILINE)


def commands(language, text):
    """(machine, command, pattern of its output) of each."""
    if language == "sh":
        for command in re.findall(r"^\S.*\n(?: .*\n)*", text, re.MULTILINE):
            printed = re.search(r"# prints ([\w!]+)", command)
            yield "", command, rf"(?m)^{printed[1]}\s" if printed else ""
    if language == "console":
        for machine, command, output in re.findall(r"^(\S*)\$ (.*\n(?: .*\n)*)((?:(?!\S*\$ ).+\n)*)", text, re.MULTILINE):
            yield machine, command, re.sub(r"\d+", r"\\d+", re.escape(output.strip()))  # numbers vary


def commands_of(page):
    return [command for block in blocks(page) for command in commands(*block)]


def find(table, command):
    return next((value for pattern, value in table.items() if re.match(pattern, command, re.DOTALL)), None)


class Job:
    """A command in a terminal of its own."""

    def __init__(self, command, ready, enter, **options):
        self.command, self.ready, self.text = command, ready, ""
        self.terminal, other_end = pty.openpty()
        shell = ["setsid", "--ctty", "bash", "-c", f"stty cols 130 rows 40; {command}"]
        self.process = subprocess.Popen([*enter, *shell], stdin=other_end, stdout=other_end, stderr=other_end, **options)
        os.close(other_end)
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        with contextlib.suppress(OSError):  # all processes in the terminal have ended
            while data := os.read(self.terminal, 65536):
                self.text += data.decode(errors="replace")
        self.process.wait()  # a closed terminal could kill the shell before it has returned its status
        os.close(self.terminal)

    def _await(self, condition):
        """Returns once the condition holds, the command has ended, or it takes too long."""
        with contextlib.suppress(AssertionError):
            await_(lambda: condition() or self.process.poll() is not None, self.command)

    def await_ready(self):
        self._await(lambda: re.search(self.ready, self.text))
        assert re.search(self.ready, self.text), self

    def await_success(self):
        self._await(lambda: False)
        self.reader.join(1)  # clusters in the background can keep the terminal open
        assert self.process.returncode == 0, self

    def end(self):
        assert self.process.poll() is None, f"it has ended by itself: {self}"
        os.killpg(self.process.pid, signal.SIGTERM)
        self.reader.join(PATIENCE_S)
        assert not self.reader.is_alive(), f"SIGTERM does not end {self}"

    def __repr__(self):
        return f"{self.command}{self.text}"


class Reader:
    """Types the commands of a page."""

    def __init__(self, hosts, directory):
        self.hosts, self.directory = hosts, directory
        self.exports = ""
        self.nodes = []

    def home(self, machine):
        path = os.path.join(self.directory, machine or "home")
        if not os.path.exists(path):
            os.mkdir(path)
            os.symlink(os.path.join(ROOT, "share"), os.path.join(path, "share"))
            with open(os.path.join(path, ".curlrc"), "w", encoding="ascii") as file:
                file.write("fail-with-body\nretry=5\nsilent\nshow-error\n")
        return path

    def start(self, machine, command, ready):
        home = self.home(machine)
        enter = next((host.enter for host in self.hosts if host.ip == machine), [])
        environment = {"HIVE_TEST": os.environ["HIVE_TEST"], "HOME": home, "TMUX_TMPDIR": home, "LANG": "C.UTF-8",
                       "TERM": "xterm-256color", "PATH": f"{BUILD}/bin:{BUILD}/sim:{os.environ['PATH']}"}  # fmt: skip
        return Job(self.exports + command, ready, enter, cwd=home, env=environment)

    def run(self, machine, command, output):
        ready = find(LASTING, command)
        for pattern, text in REPLACED.items():
            command, output = re.sub(pattern, text, command), re.sub(pattern, text, output)
        if "--queen-list" not in command:  # queens with a list wait for each other
            self.await_nodes()
        if command.startswith(("export ", "eval ")):
            self.exports += command
        job = self.start(machine, command, ready)
        if command.startswith("hive --queen"):
            self.nodes.append(job)
        elif ready:
            job.await_ready()
            job.end()
        else:
            job.await_success()
            shown = re.sub(r"(?m)^.*\r +\r", "", job.text)  # without lines of progress that were erased
            assert re.search(output, re.sub(r"\r|\x1b\[[\d;]*m", "", shown)), job

    def await_nodes(self):
        for node in self.nodes:
            node.await_ready()

    def end_nodes(self):
        self.await_nodes()
        for node in self.nodes:
            node.end()


@pytest.fixture
def reader():
    try:
        network = Network(4)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"there can be no network namespaces here: {error}")
    directory = tempfile.mkdtemp(prefix="hive-")  # short, as it contains Unix sockets
    yield Reader(network.hosts, directory)
    kill_processes_with("HIVE_TEST", os.environ["HIVE_TEST"])  # clusters in the background
    network.close()
    shutil.rmtree(directory)


@pytest.mark.skipif(SLOWNESS > 1, reason="the commands use the default timers")
def test_the_tutorial_works(state):
    """It names no address, so it needs no network of its own."""
    follow(TUTORIAL, Reader([], state.home))


@needs_hosts
@pytest.mark.skipif(SLOWNESS > 1, reason="the commands use the default timers")
@pytest.mark.parametrize("page", [page for page in PAGES if commands_of(page) and page != TUTORIAL])
def test_commands_work(page, reader):
    if page == "docs/etcd.md":
        need("etcd", "etcdctl")
    follow(page, reader)


def follow(page, reader):
    assumed = dict(ASSUMED.get(page, {}))
    for machine, command, output in commands_of(page):
        for beginning in filter(command.startswith, list(assumed)):
            for before in commands("console", assumed.pop(beginning) + "\n"):
                reader.run(*before)
        if not find(ELSEWHERE, command):
            reader.run(machine, command, output)
    reader.end_nodes()
    assert not assumed, "the page has no such commands"


def test_every_block_says_whether_it_has_commands():
    wrong = [f"{page}: ```{language}" for page in PAGES for language, _ in blocks(page)
             if language not in {"sh", "console"} | NO_COMMANDS]
    assert not wrong, wrong


def test_commands_that_are_not_run_have_another_test():
    documented = [command for page in PAGES for _, command, _ in commands_of(page)]
    for pattern, tests in ELSEWHERE.items():
        assert any(re.match(pattern, command, re.DOTALL) for command in documented), f"no page has {pattern}"
        for name in re.findall(r"test_\w+\.py", tests):
            assert glob.glob(os.path.join(ROOT, "tests", "system", "*", name)), name
