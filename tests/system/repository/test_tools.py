"""share/tools: the packages that are named on each distribution, and the files that are linted."""

import os
import re
import shutil
import subprocess

import pytest
from cluster import ROOT

TOOLS = os.path.join(ROOT, "share", "tools")


def script(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


def install(folder, manager, pkg_config):
    """As a user without sudo, on a machine that has only these commands."""
    for name, text in {manager: "echo called", "pkg-config": pkg_config, "cc": "", "id": "echo 1000"}.items():
        script(folder / name, text)
    return subprocess.run([f"{TOOLS}/install-dependencies", "build"], env={"PATH": str(folder)},
                          capture_output=True, text=True, check=False)


@pytest.mark.parametrize("manager, advice", [
    ("apt-get", "apt-get install libuv1-dev libbsd-dev\n"),
    ("dnf", "dnf install libuv-devel libbsd-devel\n"),
    ("pacman", "pacman -S --needed libuv libbsd\n"),
    ("apk", "(names as on Debian): libuv1-dev libbsd-dev\n"),
])
def test_missing_packages_have_the_names_of_the_distribution(tmp_path, manager, advice):
    result = install(tmp_path, manager, "case $2 in libuv | libbsd) exit 1; esac")
    assert (result.returncode, result.stdout) == (1, "") and advice in result.stderr, result


def test_a_user_needs_no_sudo_if_all_is_there(tmp_path):
    result = install(tmp_path, "apt-get", "true")
    assert (result.returncode, result.stdout, result.stderr) == (0, "", "")


@pytest.mark.needs("git", "clang-format", "clang-tidy", "flake8", "mypy", "shellcheck")
def test_new_files_are_linted_and_moved_ones_are_not(tmp_path):
    def git(*words):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@hive.example", *words],
                              cwd=tmp_path, capture_output=True, text=True, check=True).stdout.strip()

    def commit():
        git("add", ".")
        git("commit", "--no-gpg-sign", "-m", "step")

    def lint():
        return subprocess.run([tmp_path / "share/tools/lint"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)

    for name in ("share/tools/lint", "include/hive/banned.h", ".clang-format", ".clang-tidy"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(os.path.join(ROOT, name), tmp_path / name)
    script(tmp_path / "share/tools/install-dependencies", "")
    (tmp_path / "old.py").write_text("import os\n")
    git("init")
    commit()
    copy = tmp_path / "share/tools/lint"
    copy.write_text(re.sub(r"BASE=\w+", "BASE=" + git("rev-parse", "HEAD"), copy.read_text()))
    git("mv", "old.py", "moved.py")
    commit()
    (tmp_path / "moved.py").write_text("rewritten( )\n")
    commit()
    assert lint().returncode == 0

    (tmp_path / "new.py").write_text("def untyped( x):\n    return x\n")
    (tmp_path / "new.c").write_text("int f(void) { int *p = 0; return *p; }\n")
    commit()
    script(tmp_path / "untracked", "rm $1")
    result = lint()
    assert result.returncode == 1 and "moved.py" not in result.stdout
    for finding in ("E201", "no-untyped-def", "clang-format-violations", "NullDereference", "SC2086"):
        assert finding in result.stdout
    assert result.stdout.count("has findings") == 5
