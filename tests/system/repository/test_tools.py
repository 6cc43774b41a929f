"""share/tools: the packages that are named on each distribution, and the files that are linted."""

import hashlib
import os
import pathlib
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


def test_a_failing_source_does_not_keep_a_compiler_from_a_user_with_sudo(tmp_path):
    sudo = 'case "$*" in *update*) exit 100; esac; echo "$*" >&2'
    result = install(tmp_path, "apt-get", "true", cc=None, sudo=sudo)
    assert result.returncode == 0 and re.search("apt-get install .* gcc", result.stderr), result


@pytest.mark.parametrize("compiler, status", [("", 0), (None, 1)], ids=["compiler", "no-compiler"])
def test_a_user_who_declines_sudo_is_asked_once(tmp_path, compiler, status):
    result = install(tmp_path, "apt-get", LACKS_TWO, cc=compiler, unpack="", sudo="echo password >&2; exit 1",
                     id='[ "$1" = -u ] && echo 1000 || echo users sudo')
    assert (result.returncode, result.stderr.count("password")) == (status, 1), result


def test_every_script_handles_a_failed_update_of_the_package_lists():
    scripts = [pathlib.Path(ROOT, "Dockerfile"), *filter(pathlib.Path.is_file, pathlib.Path(TOOLS).iterdir())]
    updates = [line for path in scripts for line in re.findall(r"apt-get\b.* update\b.*", path.read_text())]
    assert updates and [line for line in updates if not re.search(r" update( -qq)? \|\| ", line)] == []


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


FOREIGN = "i386"


class Machine:
    """An imitated machine with the real apt. Its mirror is a folder with libfoo1, also for a foreign architecture, and
    libuv1-dev, which needs the same version of it."""

    def __init__(self, folder):
        self.folder, self.mirror, self.clone = folder, folder / "mirror", folder / "my clone"
        self.unpacked = self.clone / "build/packages"
        self.native = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
        shutil.copytree(TOOLS, self.clone / "share/tools")
        for name in ("mirror", "etc/apt.conf.d", "etc/preferences.d", "dpkg", "commands"):
            (folder / name).mkdir(parents=True)
        (folder / "etc/sources.list").write_text(f"deb [trusted=yes] file:{self.mirror} ./\n")
        (folder / "apt.conf").write_text(f'Dir::Etc "{folder}/etc"; Dir::State "{folder}/dpkg"; Dir::Log "{folder}";\n'
                                         f'Dir::State::Status "{folder}/dpkg/status"; Dir::Cache "{folder}";\n'
                                         f'APT::Architectures {{ "{self.native}"; "{FOREIGN}"; }};\n')
        has_libuv = f'[ -e "{self.unpacked}/usr/lib/{self.native}/libuv1-dev" ] || grep -q libuv1-dev {folder}/dpkg/status'
        for name, text in {"id": "echo 1000", "sudo": "exit 1", "pkg-config": f"[ $2 != libuv ] || {has_libuv}"}.items():
            script(folder / "commands" / name, text)
        self.publish("2")
        self.install()

    def control(self, name, version, architecture=None):
        depends = f"Depends: libfoo1 (= {version})\n" if name == "libuv1-dev" else ""
        return (f"Package: {name}\nVersion: {version}\nArchitecture: {architecture or self.native}\nMulti-Arch: same\n"
                f"{depends}Maintainer: none\nDescription: none\n")

    def publish(self, version):
        """Each package has one file, which holds the version."""
        index = []
        for name, architecture in (("libfoo1", self.native), ("libfoo1", FOREIGN), ("libuv1-dev", self.native)):
            tree, control = self.folder / f"{name}_{version}_{architecture}", self.control(name, version, architecture)
            (tree / "DEBIAN").mkdir(parents=True)
            (tree / "DEBIAN").chmod(0o755)
            (tree / "DEBIAN/control").write_text(control)
            (tree / "usr/lib" / architecture).mkdir(parents=True)
            (tree / "usr/lib" / architecture / name).write_text(version)
            package = self.mirror / f"{tree.name}.deb"
            subprocess.run(["dpkg-deb", "--build", tree, package], check=True, capture_output=True)
            content = package.read_bytes()
            index.append(f"{control}Filename: ./{package.name}\nSize: {len(content)}\n"
                         f"SHA256: {hashlib.sha256(content).hexdigest()}\n")
        (self.mirror / "Packages").write_text("\n".join(index))

    def install(self, *packages):
        """As root would: these are all that the machine has from now on."""
        entries = [self.control(*package) + "Status: install ok installed\n" for package in packages]
        (self.folder / "dpkg/status").write_text("\n".join(entries))

    def run(self, tool, *arguments, status=0):
        environment = {"PATH": f"{self.folder}/commands:{os.environ['PATH']}", "APT_CONFIG": f"{self.folder}/apt.conf",
                       "DPKG_ADMINDIR": f"{self.folder}/dpkg"}
        result = subprocess.run([self.clone / "share/tools" / tool, *arguments], env=environment, text=True,
                                capture_output=True, check=False)
        assert result.returncode == status, result
        return result.stdout + result.stderr

    def make(self):
        return self.run("install-dependencies", "build")

    def versions(self):
        files = list(self.unpacked.glob("usr/lib/*/*"))
        assert all(file.parent.name == self.native for file in files), files
        return {file.name: file.read_text() for file in files}


@pytest.fixture
def machine(tmp_path):
    if not shutil.which("apt-get"):
        pytest.skip("needs Debian or Ubuntu")
    return Machine(tmp_path)


def test_the_packages_of_a_file_mirror_are_unpacked_once(machine):
    assert "make renew-packages" in machine.make()
    assert machine.versions() == {"libfoo1": "2", "libuv1-dev": "2"}
    assert machine.make() == ""


def add_failing_source(machine, fault):
    source, options = machine.folder / "abandoned", "" if fault == "unsigned" else "[trusted=yes]"
    if fault != "gone":
        source.mkdir()
        (source / "Packages").touch()
        expiry = "Valid-Until: Thu, 02 Jan 2020 00:00:00 UTC\n" if fault == "expired" else ""
        (source / "Release").write_text(f"Date: Wed, 01 Jan 2020 00:00:00 UTC\n{expiry}"
                                        f"SHA256:\n {hashlib.sha256().hexdigest()} 0 Packages\n")
    with open(machine.folder / "etc/sources.list", "a", encoding="utf-8") as sources:
        sources.write(f"deb {options} file:{source} ./\n")


@pytest.mark.parametrize("fault", ["gone", "unsigned", "expired"])
@pytest.mark.parametrize("uid", [0, 1000], ids=["root", "sudo"])
@pytest.mark.parametrize("is_available", [True, False], ids=["available", "unavailable"])
def test_the_installation_decides_if_a_package_source_fails(machine, fault, uid, is_available):
    """The real apt reads the sources, but only writes down what it would install."""
    add_failing_source(machine, fault)
    if not is_available:
        (machine.mirror / "Packages").write_text("")
    commands, plan, apt = machine.folder / "commands", machine.folder / "plan", shutil.which("apt-get")
    script(commands / "id", f'[ "$1" = -u ] && echo {uid} || echo users sudo')
    script(commands / "sudo", '[ "$1" != -p ] || shift 2; exec "$@"')
    script(commands / "apt-get", f'[ "$1" != install ] || exec {apt} --simulate "$@" >{plan}; exec {apt} "$@"')
    printed = machine.run("install-dependencies", "build", status=0 if is_available else 1)
    assert re.search("^E: .*abandoned", printed, re.MULTILINE), printed
    assert ("Inst libuv1-dev" in plan.read_text()) == is_available
    assert machine.versions() == {}


def test_the_pending_update_of_another_architecture_is_left_out(machine):
    machine.install(("libfoo1", "1"), ("libfoo1", "1", FOREIGN))
    machine.make()
    assert machine.versions() == {"libfoo1": "2", "libuv1-dev": "2"}


def test_a_library_of_the_system_is_used_as_soon_as_it_is_new_enough(machine):
    machine.make()
    machine.install(("libfoo1", "1"))
    assert machine.make() == ""
    machine.install(("libfoo1", "2", FOREIGN))
    assert machine.make() == ""
    machine.install(("libfoo1", "2"))
    assert "the system now has: libfoo1" in machine.make()
    assert machine.versions() == {"libuv1-dev": "2"}
    machine.install(("libfoo1", "2"), ("libuv1-dev", "2"))
    machine.make()
    assert machine.versions() == {} and machine.make() == ""


def test_renewing_fetches_the_newest_or_keeps_the_old(machine):
    machine.make()
    machine.publish("3")
    machine.run("renew-packages")
    assert machine.versions() == {"libfoo1": "3", "libuv1-dev": "3"}
    shutil.rmtree(machine.mirror)
    machine.install(("libfoo1", "3"))
    assert "stays as it is" in machine.run("renew-packages", status=1)
    assert "stays as it is" in machine.make()
    assert machine.versions() == {"libfoo1": "3", "libuv1-dev": "3"}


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
