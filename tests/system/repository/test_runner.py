"""tests/run itself: its verdict, and that nothing is left of tests that fail, hang or start daemons."""

import os
import subprocess
import sys

import quick
from processes import processes_with

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))


def run_unit_programs(folder, **scripts):
    """The exit status and the lines that tests/run prints for unit programs that are these shell scripts."""
    (folder / "unit").mkdir()
    for name, text in scripts.items():
        (folder / "unit" / name).write_text("#!/bin/sh\n" + text)
        (folder / "unit" / name).chmod(0o755)
    run = subprocess.run([sys.executable, os.path.join(ROOT, "tests/run"), "--build", folder, "--only", "*_probe"],
                         capture_output=True, text=True, check=False)
    return run.returncode, run.stdout.splitlines()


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


def test_every_file_has_a_line_in_the_list_of_quick_tests():
    assert set(quick.chosen()) == set(quick.SYSTEM.glob("*/test_*.py")), "see tests/system/quick.txt"


def test_the_quick_tests_exist():
    missing = [f"{path.name}: {beginning}" for path, beginnings in quick.chosen().items() for beginning in beginnings
               if "\ndef " + beginning.partition("[")[0] not in path.read_text()]
    assert not missing, "see tests/system/quick.txt"
