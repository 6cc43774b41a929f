"""Each option that a message or a help text names exists in the program that it is meant for. The texts are read from the
built programs, so a text of a shared module is checked for each program that contains it."""

import functools
import pathlib
import re
import subprocess

import pytest
from cluster import BUILD, PATIENCE_S

PROGRAMS = ("hive", "hivetop", "launcher")
OPTION = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*[a-z0-9](?![\w%-])")

# A text that has these words may also name these options.
EXCEPTIONS = {
    # They belong to a container engine, to curl, or to a script.
    "--engine-args=": {"--security-opt"},
    "container inspect": {"--signal"},
    "rm --force --volumes": {"--volumes"},
    "tls-required": {"--cacert"},
    "builds the Raft package": {"--fits"},
    # The scripts for shells use an option that is not offered to people.
    "%1$s": {"--complete"},
    # They describe how a node was started.
    "Extra arguments for queens": {"--read-lease", "--snapshot-entries"},
    "--drone-args": {"--allow"},
    "without --enable-faults": {"--enable-faults"},
    "Queens with --read-lease refuse": {"--read-lease"},
    "its drone had": {"--on-exit"},
    "of a queen's data directory": {"--token-file"},
    # The launcher prints hive's warning about a slow stop, which names the options of a task.
    "its stop_grace_period": {"--grace"},
    "its stop_signal": {"--stop-signal"},
    # The launcher contains the search for a cluster, but prints a message of its own if that fails.
    "no cluster of 'launcher' is running": {"--connect"},
    "the queen that is a service here": {"--connect"},
    "--connect A,B": {"--connect"},
    # They say how hive and hivetop reach that cluster.
    "this machine has joined": {"--connect"},
}


def completed(program, *words):
    """Returns the words that the program offers to a shell after these words."""
    result = subprocess.run([f"{BUILD}/bin/{program}", "--complete", *words], capture_output=True, text=True, check=True,
                            timeout=PATIENCE_S)
    return {line.partition("\t")[0] for line in result.stdout.splitlines()}


@functools.cache
def options_of(program):
    """Returns the options of the program and of all its verbs."""
    verbs = () if program == "hivetop" else completed(program, "")
    return completed(program, "--").union(*(completed(program, verb, "--") for verb in verbs))


def texts_of(program, directory):
    """Returns the constant texts of the program that have several words."""
    constants = pathlib.Path(directory, "constants")
    subprocess.run(["objcopy", "-O", "binary", "-j", ".rodata", f"{BUILD}/bin/{program}", constants], check=True)
    return [text for text in constants.read_bytes().decode(errors="replace").split("\0") if " " in text]


def unknown_options(program, text):
    """Returns the options in the text that belong neither to the program nor to a command that the text names."""
    named = [name for name in PROGRAMS if re.search(rf"(?m)(^ *|['`(]){name} [a-z]|\b{name} --", text)]
    excepted = [options for words, options in EXCEPTIONS.items() if words in text]
    known = options_of(program).union(*map(options_of, named), *excepted)
    return set(OPTION.findall(text)) - known


@pytest.mark.parametrize("program", PROGRAMS)
def test_each_option_that_a_text_names_exists(program, tmp_path):
    texts = [text for text in texts_of(program, tmp_path) if OPTION.search(text)]
    assert len(texts) > 20
    wrong = [f"{sorted(unknown)} in {text[:200]!r}" for text in texts if (unknown := unknown_options(program, text))]
    assert not wrong, "\n".join(wrong)
