"""--help fits on a screen, --help-all has everything, and each program points to the verbs of the other."""

import re
import subprocess

import pytest
from cluster import BUILD, PATIENCE_S

USAGE, NOT_FOUND = 2, 5


def run(program, *words, status=0, environment=None):
    result = subprocess.run([f"{BUILD}/bin/{program}", *words], capture_output=True, text=True, check=False, timeout=PATIENCE_S,
                            env=environment)
    assert result.returncode == status, result
    return result.stderr if status else result.stdout


def completed(program, *words):
    return [line.partition("\t")[0] for line in run(program, "--complete", *words).splitlines()]


def verbs_of(program):
    return [] if program == "hivetop" else completed(program, "")


@pytest.mark.parametrize("program", ["hive", "hivetop", "launcher"])
def test_help_fits_on_a_screen(program):
    commands = [program, *(f"{program} {verb}" for verb in verbs_of(program))]
    pages = {command: run(*command.split(), "--help").splitlines() for command in commands}
    assert not {command: len(lines) for command, lines in pages.items() if len(lines) > 50}, "these need a row in overviews.c"
    assert not [line for line in pages[program] if len(line) >= 80]
    for command, lines in pages.items():
        assert f"'{command} --help-all'" in lines[-1]


@pytest.mark.parametrize("command", ["hive", "hive run", "hivetop", "launcher", "launcher run"])
def test_the_whole_help_has_every_option_and_status(command):
    text = run(*command.split(), "--help-all")
    assert set(re.findall(r"(?m)^  (?:-\w, |    )(--[\w-]+)", text)) == set(completed(*command.split(), "--"))
    assert "\nExit status:\n" in text


@pytest.mark.parametrize("program", ["hive", "launcher"])
def test_each_verb_is_in_one_group(program):
    groups = re.search(r"(?m)^Verbs \(.*\n((?:  .*\n)+)", run(program, "--help"))[1]
    assert sorted(word for word in groups.split() if word.islower()) == sorted(verbs_of(program)), "see options/programs.c"


@pytest.mark.parametrize(("program", "other"), [("hive", "launcher"), ("launcher", "hive")])
def test_a_verb_of_the_other_program_gets_a_pointer(program, other):
    foreign = set(verbs_of(other)) - set(verbs_of(program))
    assert foreign
    for verb in foreign:
        assert f"did you mean '{other} {verb}'" in run(program, verb, status=USAGE)


@pytest.mark.parametrize("program", ["hive", "launcher"])
def test_hivetop_points_to_the_program_that_has_a_verb(program):
    for verb in verbs_of(program):
        assert f"'{program} {verb}'" in run("hivetop", verb, status=USAGE)
    assert f"'{program} logs'" in run("hivetop", "logs", "--follow", status=USAGE)


def test_a_verb_of_both_programs_points_to_the_other_for_an_unknown_name(state):
    state.cluster(1, 0)
    for verb in "logs", "restart", "stop":
        assert f"'launcher {verb}'" in run("hive", verb, "q1", status=NOT_FOUND, environment=state.environment)
        assert f"'hive {verb}'" in state.order(verb, "web", status=NOT_FOUND)
    assert "launcher" not in run("hive", "rollback", "q1", status=NOT_FOUND, environment=state.environment)
    assert "'hive " not in state.order("kill", "web", status=NOT_FOUND)
