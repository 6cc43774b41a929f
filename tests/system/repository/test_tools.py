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


def run_with(folder, commands, *command):
    """On a machine that has only these commands."""
    for name, text in commands.items():
        script(folder / name, text)
    return subprocess.run(command, env={"PATH": str(folder)}, capture_output=True, text=True, check=False)


def install(folder, manager, pkg_config, unpack="exit 1", **commands):
    """As a user without sudo, unless the commands say otherwise. A command that is None is missing."""
    shutil.copy(f"{TOOLS}/install-dependencies", folder)
    commands = {manager: "echo called", "pkg-config": pkg_config, "cc": "", "id": "echo 1000", "unpack-packages": unpack} | commands
    return run_with(folder, {name: text for name, text in commands.items() if text is not None},
                    folder / "install-dependencies", "build")


LACKS_TWO = "case $2 in libuv | libbsd) exit 1; esac"


@pytest.mark.parametrize("manager, advice", [
    ("apt-get", "apt-get install libuv1-dev libbsd-dev\n"),
    ("dnf", "dnf install libuv-devel libbsd-devel\n"),
    ("pacman", "pacman -S --needed libuv libbsd\n"),
    ("apk", "(names as on Debian): libuv1-dev libbsd-dev\n"),
])
def test_missing_packages_have_the_names_of_the_distribution(tmp_path, manager, advice):
    result = install(tmp_path, manager, LACKS_TWO)
    assert result.returncode == 1 and "called" not in result.stdout and advice in result.stderr, result


def test_a_user_needs_no_sudo_if_all_is_there(tmp_path):
    result = install(tmp_path, "apt-get", "true")
    assert (result.returncode, result.stdout, result.stderr) == (0, "", "")


@pytest.mark.parametrize("commands, done", [
    ({}, "unpacked"),
    ({"sudo": '[ "$1" = -n ] || echo asked; exit 1'}, "unpacked"),
    ({"sudo": '[ "$1" = -n ] || echo asked', "id": '[ "$1" = -u ] && echo 1000 || echo users sudo'}, "asked"),
])
def test_packages_are_unpacked_for_a_user_who_may_not_use_sudo(tmp_path, commands, done):
    result = install(tmp_path, "apt-get", LACKS_TWO, unpack="echo unpacked", **commands)
    assert result.returncode == 0 and re.findall("^(?:unpacked|asked)$", result.stdout, re.MULTILINE) == [done], result


def test_sudo_names_the_way_without_a_password_and_lets_no_package_ask(tmp_path):
    """sudo drops the environment, and a question of tzdata would wait unseen."""
    admin = {"id": '[ "$1" = -u ] && echo 1000 || echo users sudo', "unpack": "echo unpacked"}
    result = install(tmp_path, "apt-get", LACKS_TWO, sudo='echo "$*" >&2', **admin)
    assert re.search("Ctrl-D.* DEBIAN_FRONTEND=noninteractive apt-get install", result.stderr), result
    result = install(tmp_path, "apt-get", LACKS_TWO, sudo="exit 1", **admin)
    assert result.returncode == 0 and "unpacked" in result.stdout, result


def test_an_interrupted_unpacking_is_repeated(tmp_path):
    """The first package satisfies pkg-config, but only the second has the library."""
    clone, commands = tmp_path / "my clone", tmp_path / "commands"
    shutil.copytree(TOOLS, clone / "share/tools")
    commands.mkdir()
    for package in ("a", "b"):
        (tmp_path / package / "usr").mkdir(parents=True)
        (tmp_path / package / "usr" / package).touch()
    for name, text in {
        "id": "echo 1000",
        "sudo": "exit 1",
        "pkg-config": f'[ $2 != libuv ] || [ -e "{clone}/build/packages/usr/a" ]',
        "apt-get": 'cd "${2%/*}/archives" && touch a.deb b.deb',
        "dpkg-deb": f'name=$(basename "$2" .deb); [ $name != "$STOP_AT" ] || kill $PPID; tar -C {tmp_path}/$name -c .',
    }.items():
        script(commands / name, text)

    def run(stop_at):
        return subprocess.run([clone / "share/tools/install-dependencies", "build"], capture_output=True, check=False,
                              env={"PATH": f"{commands}:{os.environ['PATH']}", "STOP_AT": stop_at}).returncode

    assert run("b") != 0 and os.listdir(clone / "build") == ["packages"]
    (clone / "build/packages/usr/b").unlink(missing_ok=True)
    assert run("") == 0 and (clone / "build/packages/usr/b").exists()


def test_an_installation_keeps_no_library_of_an_earlier_one(tmp_path):
    """It would hide the system's newer one."""
    folder = tmp_path / "lib/hive-packages"
    folder.mkdir(parents=True)
    (folder / "libssl.so.3").touch()
    (tmp_path / "my packages").mkdir()
    (tmp_path / "my packages/libuv.so.1").touch()
    script(tmp_path / "ldd", 'echo "libuv.so.1 => $HIVE_PACKAGES/libuv.so.1 (0x1)"')
    subprocess.run([f"{ROOT}/share/packaging/install-unpacked", tmp_path, "program"], check=True,
                   env={"PATH": f"{tmp_path}:{os.environ['PATH']}", "HIVE_PACKAGES": str(tmp_path / "my packages")})
    assert os.listdir(folder) == ["libuv.so.1"]


def test_a_missing_compiler_is_one_sentence(tmp_path):
    result = install(tmp_path, "apt-get", "true", cc=None)
    assert (result.returncode, result.stdout) == (1, "")
    assert re.fullmatch(r"Hive needs a C compiler, but found none: .* static pack .*\.\n", result.stderr)


@pytest.mark.parametrize("step, commands, sentence", [
    ("system", {"uname": "echo Darwin"}, "Linux, but found Darwin: use the container image"),
    ("system", {"getconf": "echo 32"}, "a 64-bit system, but found a 32-bit one: install"),
    ("system", {"getconf": '[ $1 = LONG_BIT ] && echo 64'}, "glibc, but found another C library: use the static pack"),
    ("system", {"getconf": '[ $1 = LONG_BIT ] && echo 64 || echo glibc 2.4'}, "glibc 2.34 or newer, but found 2.4: use"),
    ("libraries", {"pkg-config": "echo 7.76.1"}, "libcurl 7.81 or newer, but found 7.76.1: use the static pack"),
])
def test_an_unsuitable_platform_is_one_sentence(tmp_path, step, commands, sentence):
    real = {name: f'exec {shutil.which(name)} "$@"' for name in ("uname", "getconf", "sort", "head")}
    result = run_with(tmp_path, real | commands, f"{TOOLS}/check-platform", step)
    assert result.returncode == 1 and result.stderr.startswith(f"Hive needs {sentence}") and result.stderr.count("\n") == 1


def test_a_terminal_gets_one_line_of_progress_with_the_errors_and_the_status(tmp_path, open_terminal):
    (tmp_path / "Makefile").write_text("all: a b\n\t@echo broken >&2; exit 1\na b:\n\t@printf '  %-4s %s\\n' CC $@.c;\n"
                                       "\t@while ! test -e go; do sleep 0.05; done\n")
    terminal = open_terminal()
    terminal.type(f"cd {tmp_path}; {TOOLS}/with-progress make; echo status-$?")
    terminal.press("Enter")
    terminal.await_text(r"^building:  50% \(1 of 2\)")
    (tmp_path / "go").touch()
    terminal.await_text("^broken\n.*\nstatus-2")
    assert "building" not in terminal.text() and "a.c" not in terminal.text()
    terminal.type(f"clear; {TOOLS}/with-progress make 2>errors; echo logged-$?")
    terminal.press("Enter")
    terminal.await_text("^logged-2")
    assert "broken" in (tmp_path / "errors").read_text()
    log = subprocess.run([f"{TOOLS}/with-progress", "make", "b"], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert "  CC   b.c\n" in log.stdout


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
