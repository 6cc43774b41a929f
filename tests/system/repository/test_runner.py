"""tests/run itself: its verdict, and that nothing is left of tests that fail, hang or start daemons."""

import os
import re
import shutil
import subprocess
import sys

import changed
import pytest
import quick
from processes import processes_with

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
PASSING = "echo 1..1; echo ok 1 - a\n"


def run(folder, *options):
    """The exit status and the lines of the copy of tests/run in this folder. It gets its own temporary files, as pytest
    would take the time to delete those of earlier runs."""
    temporary = folder / "build/tmp"
    temporary.mkdir(exist_ok=True)
    result = subprocess.run([sys.executable, folder / "tests/run", "--build", folder / "build", *options],
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                            env={**os.environ, "PYTHONPATH": os.path.join(ROOT, "tests/lib"), "TMPDIR": str(temporary)})
    return result.returncode, result.stdout.splitlines()


def run_unit_programs(folder, **scripts):
    """Makes a project whose unit programs are these shell scripts, and runs them."""
    (folder / "build/unit").mkdir(parents=True)
    (folder / "tests/unit").mkdir(parents=True)
    shutil.copy(os.path.join(ROOT, "tests/run"), folder / "tests")
    for name, text in scripts.items():
        (folder / f"tests/unit/{name}.c").touch()
        (folder / "build/unit" / name).write_text("#!/bin/sh\n" + text)
        (folder / "build/unit" / name).chmod(0o755)
    return run(folder)


def test_results_are_counted_and_daemons_of_a_test_are_killed(tmp_path):
    daemon = f"HIVE_LEFT={os.getpid()} setsid sleep 1000 </dev/null >/dev/null 2>&1 &\n"
    status, lines = run_unit_programs(
        tmp_path,
        good_probe=daemon + "echo 1..2; echo ok 1 - a; echo ok 2 - b\n",
        bad_probe=daemon + "echo 1..1; echo 'not ok 1 - the reason'; exit 1\n",
        dying_probe=daemon + "echo 1..1; kill -9 $$\n",
    )
    assert (status, lines[-1]) == (1, "2 passed, 2 failed")
    assert "not ok 1 - the reason" in lines
    assert not processes_with("HIVE_LEFT", os.getpid())


def test_it_ends_with_a_line_for_each_reason_for_skipping(tmp_path):
    def skipping(reason):
        return f"echo 1..2; echo ok 1 - a; echo '# skipped: {reason}'; echo 'ok 2 # SKIP b'\n"

    status, lines = run_unit_programs(tmp_path, a_probe=skipping("no IPv6"), b_probe=skipping("needs root"), c_probe=skipping("needs root"))
    assert (status, lines[-3:]) == (0, ["   2 skipped: needs root", "   1 skipped: no IPv6", "3 passed, 0 failed, 3 skipped"])


def test_the_sources_decide_which_unit_programs_run(tmp_path):
    run_unit_programs(tmp_path, kept=PASSING, old=PASSING)
    (tmp_path / "tests/unit/old.c").rename(tmp_path / "tests/unit/new.c")
    status, lines = run(tmp_path)
    assert (status, lines[-1]) == (1, "1 passed, 1 failed")


def test_each_pattern_must_match(tmp_path):
    run_unit_programs(tmp_path, raft=PASSING, keys=PASSING)
    status, lines = run(tmp_path, "--only=raft", "--only=kyes")
    assert status == 2 and "'kyes'" in lines[-1]


def test_unit_programs_do_not_hide_that_no_system_test_ran(tmp_path):
    run_unit_programs(tmp_path, a=PASSING)
    (tmp_path / "tests/test_empty.py").touch()
    status, lines = run(tmp_path, "--jobs=1")
    assert (status, lines[-1]) == (1, "1 passed, 1 failed")


def test_only_what_passed_in_the_last_run_of_the_same_sources_is_left_out(tmp_path):
    def remaining():
        _, lines = run(tmp_path, "--list", "--except-passed", tmp_path / "build/timings.txt")
        return [os.path.basename(line) for line in lines if "build/unit/" in line]

    run_unit_programs(tmp_path, a=PASSING, b=PASSING, failing="exit 1", skipping=PASSING + "echo 'ok 2 # SKIP b'")
    assert remaining() == ["failing", "skipping"]
    with open(tmp_path / "build/timings.txt", "a", encoding="utf-8") as file:
        file.write("damaged\n")
    assert run(tmp_path, "--only=b")[0] == 0
    assert remaining() == ["a", "failing", "skipping"]
    (tmp_path / "tests/unit/b.c").write_text("changed")
    assert remaining() == ["a", "b", "failing", "skipping"]


def test_a_failed_test_is_repeated_alone_and_still_counts(tmp_path):
    run_unit_programs(tmp_path, broken="exit 1", once=f"mkdir {tmp_path}/unit && exit 1; {PASSING}")
    (tmp_path / "unit").rmdir()
    (tmp_path / "tests/test_some.py").write_text(
        f"import os, pytest\ndef test_good(): pass\ndef test_broken(): assert False\n@pytest.mark.parametrize('word', ['a b'])\n"
        f"def test_once(word): assert os.path.exists('{tmp_path}/system') or os.mkdir('{tmp_path}/system')\n")
    status, lines = run(tmp_path, "--jobs=1")
    assert (status, lines[-1]) == (1, "1 passed, 4 failed")
    assert sorted(os.path.basename(line) for line in lines if " alone" in line and line.startswith("FAIL  ")) == [
        "broken: fails again alone", "once: passes alone, but still counts as failed",
        "test_some.py::test_broken: fails again alone", "test_some.py::test_once[a b]: passes alone, but still counts as failed"]


def test_a_failure_in_one_round_of_many_counts(tmp_path):
    run_unit_programs(tmp_path, second=f"echo >> {tmp_path}/runs; test $(wc -l < {tmp_path}/runs) = 3 && exit 1; {PASSING}")
    status, lines = run(tmp_path, "--times=3")
    assert (status, lines[-1]) == (1, "2 passed, 1 failed")
    assert " failed " in (tmp_path / "build/timings.txt").read_text()


@pytest.mark.needs("git")
def test_changed_tests_are_those_whose_own_code_or_helpers_differ(tmp_path):
    text = "N = 1\ndef helper(): return N\ndef test_same(): pass\ndef test_user(helper): pass\ndef test_edited(): assert 1\n"
    run_unit_programs(tmp_path, same=PASSING, edited=PASSING)
    (tmp_path / "tests/test_old.py").write_text(text)
    for words in ["init"], ["add", "tests"], ["-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "base"]:
        subprocess.run(["git", "-C", tmp_path, *words], check=True, capture_output=True)
    assert run(tmp_path, "--changed=HEAD") == (0, ["no test has changed since HEAD"])
    assert run(tmp_path, "--changed=unknown")[0] == 2
    (tmp_path / "tests/test_old.py").write_text("# moves all lines\n" + text.replace("1", "2"))
    (tmp_path / "tests/test_new.py").write_text("def test_new(): pass\n")
    (tmp_path / "tests/unit/edited.c").write_text("changed")
    listed = [os.path.basename(line) for line in run(tmp_path, "--changed=HEAD", "--list")[1]]
    assert listed == ["edited", "test_new.py::test_new", "test_old.py::test_user", "test_old.py::test_edited"]
    (tmp_path / "tests/unit/fixture.h").touch()
    assert run(tmp_path, "--changed=HEAD", "--only=same") == (
        0, ["not selected: the tests that use tests/unit/fixture.h", "no chosen test has changed since HEAD"])


@pytest.mark.parametrize("text, selected", [
    ("N = [0]\nN += [1]", ["test_user"]),
    ("N = [1]\nN[0] += 5\nN[0] = 0", ["test_user"]),
    ("with open('1') as file:\n    N = file.read()", ["test_user"]),
    ("from lib import v1 as N", ["test_user"]),
    ("@pytest.fixture(autouse=True)\ndef each(): return 1", ["test_user", "test_other"]),
    ("class TestGroup:\n    def test_one(self): assert 1", ["TestGroup"]),
], ids=["extended", "assigned-again", "in-a-block", "imported", "autouse", "class"])
def test_a_change_is_followed_through_any_statement(text, selected):
    text += "\ndef test_user(): assert N\ndef test_other(): pass\n"
    assert changed.changed_functions(text, text.replace("1", "2")) == selected


def test_no_test_is_hidden_by_a_later_one_with_its_name():
    for path in quick.chosen():
        names = re.findall(r"^def (test_\w+)", path.read_text(), re.MULTILINE)
        assert len(names) == len(set(names)), path


def test_a_variable_of_the_user_does_not_turn_comparisons_off(tmp_path, monkeypatch):
    monkeypatch.setenv("HIVE_REWRITE", "1")
    assert run_unit_programs(tmp_path, trace=f'test -n "$HIVE_REWRITE" || exit 1; {PASSING}')[0] == 1


def test_the_names_of_files_are_unique():
    """Results are recorded without the folder."""
    assert len({path.name for path in quick.chosen()}) == len(quick.chosen())


def test_every_file_has_a_line_in_the_list_of_quick_tests():
    assert set(quick.chosen()) == set(quick.SYSTEM.parent.rglob("test_*.py")), "see tests/system/quick.txt"


def test_the_quick_tests_exist():
    missing = [f"{path.name}: {beginning}" for path, beginnings in quick.chosen().items() for beginning in beginnings
               if "\ndef " + beginning.partition("[")[0] not in path.read_text()]
    assert not missing, "see tests/system/quick.txt"
