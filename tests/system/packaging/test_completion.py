"""Completion in real shells, with the installed scripts and programs: the tests press Tab."""

import json
import os

import pytest

from cluster import BUILD
from needs import need
from terminal import Terminal

SHARE = os.path.join(BUILD, "share")
SETUP = {
    "bash": "PS1='ready$ '; bind 'set bell-style none'\n"
            f"for program in hive launcher; do . {SHARE}/bash-completion/completions/$program; done\n",
    "zsh": f"PS1='ready$ '; fpath=({SHARE}/zsh/site-functions $fpath); autoload -U compinit; compinit -u -D\n",
    "fish": f"set fish_complete_path {SHARE}/fish/vendor_completions.d; function fish_prompt; echo 'ready$ '; end\n",
}  # fmt: skip


def start_shell(name, directory):
    """The shell reads its configuration from this directory, and nothing from the user's home."""
    for file in (".bashrc", ".zshrc", "config.fish"):
        (directory / file).write_text(SETUP[name])
    arguments = {"bash": ["--rcfile", directory / ".bashrc"], "zsh": ["-d"],
                 "fish": ["--no-config", "-C", f"source {directory}/config.fish"]}  # fmt: skip
    environment = {**os.environ, "HOME": str(directory), "ZDOTDIR": str(directory), "XDG_STATE_HOME": str(directory),
                   "PATH": f"{BUILD}/bin:{os.environ['PATH']}"}  # fmt: skip
    return Terminal(environment, columns=200, shell=(name, *map(str, arguments[name]), "-i"))


@pytest.mark.parametrize("name", SETUP)
def test_tab_completes_verbs_and_options(tmp_path, name):
    if name != "bash":
        need(name)
    (tmp_path / "hive" / "lab").mkdir(parents=True)
    none = {"pid": 0, "started_at": 0}
    nodes = [{"name": "q1", "role": "queen", "state": "stopped", "address": "127.0.0.1:8080", **none},
             {"name": "d1", "role": "drone", "state": "stopped", "address": "127.0.0.1:5001", **none}]  # fmt: skip
    file = {"version": 1, "name": "lab", "launcher": none, "nodes": nodes}
    (tmp_path / "hive" / "lab" / "cluster.json").write_text(json.dumps(file))
    (tmp_path / "my.snapshot").touch()
    shell = start_shell(name, tmp_path)
    try:
        for typed, completed in (
            ("hive sta", "hive status "),
            ("hive --log-l", "hive --log-level "),
            ("hive put --if-m", "hive put --if-match "),
            ("hive --log-format j", "hive --log-format json "),
            ("hive --log-format=j", "hive --log-format=json "),
            ("launcher kill d", "launcher kill d1 "),
            ("hive --queen-host 1", "hive --queen-host 127.0.0.1:8080 "),
            ("hive --queen-host 127.0.0.1:8", "hive --queen-host 127.0.0.1:8080 "),
            ("hive wait --connect 127.0.0.1:8080 --dr", "hive wait --connect 127.0.0.1:8080 --drones "),
            ("launcher client --at ", "launcher client --at q1 "),
            ("launcher stop --cluster l", "launcher stop --cluster lab "),
            ("hive --data-dir ~/hi", "hive --data-dir ~/hive/"),
            (f"hive --data-dir={tmp_path}/hi", f"hive --data-dir={tmp_path}/hive/"),
            ("hive snapshot verify ~/my", "hive snapshot verify ~/my.snapshot "),
            ("hive lock deploy -- mkfif", "hive lock deploy -- mkfifo "),
        ):
            shell.press("C-u")
            shell.type(typed)
            shell.press("Tab")
            shell.type("END")  # behind what was inserted, and not what fish only suggests
            shell.await_text(rf"\$ {completed}END".replace("~", "[~]"))
    finally:
        shell.close()
