"""The Makefile: hardened programs, the caller's flags, quiet output, and an installation that only copies."""

import os
import random
import re
import shutil
import subprocess

import pytest
from cluster import BUILD, ROOT, VARIANT

PROGRAMS = ("hive", "hivetop", "launcher")


def make(*arguments, **environment):
    """Runs make as from a shell, not as a child of the make that runs this test."""
    clean = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "MAKELEVEL", "MFLAGS", "V")}
    run = subprocess.run(["make", f"VARIANT={VARIANT}", *arguments], cwd=ROOT, env={**clean, **environment},
                         stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert run.returncode == 0, run.stderr
    return run.stdout


@pytest.mark.parametrize("program", PROGRAMS)
def test_programs_are_hardened(program):
    shown = subprocess.run(["readelf", "--wide", "--file-header", "--program-headers", "--dynamic", "--symbols",
                            os.path.join(BUILD, "bin", program)], capture_output=True, text=True, check=True).stdout
    assert "DYN (Position-Independent Executable file)" in shown or "DYN (Shared object file)" in shown
    assert "GNU_RELRO" in shown and "BIND_NOW" in shown
    if not VARIANT:  # sanitizers have their own checks
        assert "__stack_chk_fail" in shown
        assert "_chk@GLIBC" in shown.replace("__stack_chk_fail", ""), "no checked string functions"


def test_flags_of_the_caller_are_added():
    source, target = "hive/common/base/buffer.c", os.path.relpath(os.path.join(BUILD, "obj/hive/common/base/buffer.o"), ROOT)
    command = make("-n", "-W", source, "V=1", "CPPFLAGS=-DEXTRA", "CFLAGS=-O1", target)
    assert "-Iinclude" in command and "-std=c17" in command, "the project's own flags are still there"
    assert "-DEXTRA" in command and command.index("-O2") < command.rindex("-O1")


def test_new_flags_compile_again_and_nothing_else_does(tmp_path, monkeypatch):
    for name in ("CPPFLAGS", "CFLAGS", "LDFLAGS", "LDLIBS"):
        monkeypatch.delenv(name, raising=False)
    library = tmp_path / "lib/common.a"
    first, second = sources = ["hive/common/base/buffer.c", "hive/common/base/error.c"]

    def compiled(*arguments, **environment):
        shown = make(f"BUILD={tmp_path}", f"COMMON_SOURCES={first} {second}", str(library), *arguments, **environment)
        return sorted(re.findall(r"CC +(\S+\.c)\b", shown))

    def has_variables():
        shown = subprocess.run(["readelf", "--debug-dump=info", library], capture_output=True, text=True, check=True)
        return "DW_TAG_formal_parameter" in shown.stdout

    assert compiled() == sources and not has_variables()
    assert compiled() == []
    assert compiled("CFLAGS=-g") == sources and has_variables()
    assert compiled("CFLAGS=-g") == compiled(CFLAGS="-g") == compiled() == []
    assert compiled("CFLAGS=-O1", "install-path") == [] and has_variables()

    assert compiled("-W", first) == [first]
    assert first in compiled("CFLAGS=-g"), "a file has kept the flags of the plain make"

    quoted = """CPPFLAGS=-DEXTRA='"a  b"'"""
    assert compiled(quoted) == sources and not has_variables()
    assert compiled(quoted) == []


@pytest.fixture
def compile_probe(tmp_path, monkeypatch):
    """Compiles a text as a file of the launcher, in a tree that has only the Makefile and the headers."""
    for name in ("CI", "VARIANT", "CPPFLAGS", "CFLAGS", "MAKEFLAGS", "MAKELEVEL", "MFLAGS"):
        monkeypatch.delenv(name, raising=False)
    for name in ("Makefile", "include", "hive", "share", "build/packages"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).symlink_to(os.path.join(ROOT, name))
    (tmp_path / "launcher").mkdir()

    def compile_text(text, *arguments):
        (tmp_path / "launcher/probe.c").write_text(f"int probe(char *text);\nint probe(char *text) {{ {text} }}\n")
        return subprocess.run(["make", "-W", "launcher/probe.c", "build/obj/launcher/probe.o", *arguments], cwd=tmp_path,
                              env={**os.environ, "CCACHE_DISABLE": "1"}, capture_output=True, text=True, check=False)

    return compile_text


def test_the_precompiled_header_hides_no_missing_include_from_ci_and_no_banned_function(compile_probe):
    lacks_errno_h = "return *text + EINVAL;"
    if "clang" not in subprocess.getoutput(os.environ.get("CC", "cc") + " --version"):
        assert compile_probe(lacks_errno_h).returncode == 0, "the precompiled header is not used"
    for setting in ("CI=true", "CFLAGS=-O2", "OPTIMIZE=-O1"):
        assert "EINVAL" in compile_probe(lacks_errno_h, setting).stderr
    assert "poisoned" in compile_probe("return atoi(text);").stderr


@pytest.mark.parametrize("source, arguments, level", [
    ("hive/raft/step", [], "-O2"), ("hive/api/kv", [], "-O2"), ("hivetop/terminal/cells", [], "-O2"),
    ("hive/cli/cli", [], "-Og"), ("hive/cli/cli", ["CFLAGS=-O2"], "-O2"), ("hive/cli/cli", ["OPTIMIZE=-O0"], "-O0")])
def test_only_hot_code_is_fully_optimized_unless_the_caller_decides(source, arguments, level, monkeypatch):
    monkeypatch.delenv("CFLAGS", raising=False)
    target = os.path.relpath(os.path.join(BUILD, f"obj/{source}.o"), ROOT)
    command = make("-n", "-W", f"{source}.c", "V=1", target, *arguments).splitlines()[-1]
    assert re.findall(r" (-O\w)", command)[-1] == level


def test_a_file_is_one_short_line():
    source, target = "hive/common/base/buffer.c", os.path.relpath(os.path.join(BUILD, "obj/hive/common/base/buffer.o"), ROOT)
    assert "-Iinclude" in make("-n", "-W", source, "V=1", target)
    assert "CC" in make("-n", "-W", source, target).split("mkdir", 1)[1].split(";")[0]


def test_the_build_is_parallel_and_runs_pkg_config_once(tmp_path):
    """Version 0.3.0 ran it for each of 530 files."""
    real = shutil.which("pkg-config")
    (tmp_path / "pkg-config").write_text(f'#!/bin/sh\necho "$*" >> {tmp_path}/called\nexec {real} "$@"\n')
    (tmp_path / "pkg-config").chmod(0o755)
    shown = make("-n", "-p", "-B", "programs", PATH=f"{tmp_path}:{os.environ['PATH']}")
    called = (tmp_path / "called").read_text().splitlines()
    assert len(called) == len(set(called))
    assert re.search(r"^MAKEFLAGS .*-j", shown, re.MULTILINE)


def test_install_says_what_to_do_without_the_right_to_write():
    run = subprocess.run(["make", "install", "PREFIX=/dev/null/hive"], cwd=ROOT, capture_output=True, text=True, check=False)
    assert run.returncode != 0 and "run 'sudo make install', or 'make install PREFIX=$HOME/.local'" in run.stderr


def test_packages_can_be_made_from_a_fresh_clone():
    assert "install-dependencies build\n" in make("-n", "static")
    shown = make("-n", "deb")
    assert re.search("install-dependencies build\n(.*\n)*.*install-dependencies debian\n", shown)
    assert "--no-check-builddeps" in shown  # it would ask for build-essential, which is not needed


def test_a_compiler_of_several_words_is_not_missing():
    run = subprocess.run(["share/tools/install-dependencies", "build"], cwd=ROOT, env={**os.environ, "CC": "env cc"},
                         capture_output=True, text=True, check=False)  # fmt: skip
    assert (run.returncode, run.stdout, run.stderr) == (0, "", "")


def test_install_copies_and_does_nothing_else(tmp_path):
    """Otherwise root would own files that the user's next build has to replace."""
    assert "libraries" in make("-n", "all")
    commands = tmp_path / "commands"
    commands.mkdir()
    for name in ("cc", "pkg-config", "apt-get", "sudo"):
        (commands / name).write_text(f"#!/bin/sh\necho {name} >> {tmp_path}/called\nexit 1\n")
        (commands / name).chmod(0o755)
    make("install", f"DESTDIR={tmp_path}/root", "PREFIX=/opt/hive", "CC=cc", PATH=f"{commands}:{os.environ['PATH']}")
    assert not (tmp_path / "called").exists(), (tmp_path / "called").read_text()
    installed = tmp_path / "root/opt/hive"
    for program in PROGRAMS:
        assert os.access(installed / "bin" / program, os.X_OK)
        assert (installed / f"share/man/man1/{program}.1").stat().st_size > 0
    assert list((installed / "share/hive/lessons").iterdir())
    assert (installed / "share/hive/task.schema.json").exists()
    assert (installed / "share/hive/openapi.json").exists()


def test_the_documents_that_messages_name_are_installed(tmp_path):
    make("install-programs", f"PREFIX={tmp_path}")
    named = {name for program in (tmp_path / "bin").iterdir() for name in re.findall(rb"docs/[\w/-]+\.md", program.read_bytes())}
    assert named and [name for name in named if not (tmp_path / "share/doc/hive" / name.decode()).exists()] == []


def check_links(documents):
    links = [(page, link) for page in documents.rglob("*.md") for link in re.findall(r"\]\((?!http)([^)#]+)", page.read_text())]
    assert len(links) > 50 and (documents / "CHANGELOG.md").exists()
    assert [f"{page.name}: {link}" for page, link in links if not (page.parent / link).exists()] == []


def test_links_work_in_the_installed_documents(tmp_path):
    make("install-programs", f"PREFIX={tmp_path}")
    check_links(tmp_path / "share/doc/hive")


def test_an_installation_removes_the_pages_that_have_moved(tmp_path):
    documents = tmp_path / "share/doc/hive/docs"
    documents.mkdir(parents=True)
    (documents / "design.md").write_text("outdated")
    make("install-manual", f"PREFIX={tmp_path}")
    assert list(documents.rglob("design.md")) == [documents / "internals/design.md"]


def test_uninstall_removes_what_was_installed_and_nothing_else(tmp_path):
    make("install", f"PREFIX={tmp_path}")
    own = tmp_path / "share/hive/lessons/mine.lesson"
    own.touch()
    make("uninstall", f"PREFIX={tmp_path}")
    assert [path for path in tmp_path.rglob("*") if not path.is_dir()] == [own]


# With -D, this imitation creates the missing folders under the caller's umask, as the install of uutils does.
INSTALL_UNDER_UMASK = """#!/bin/sh
for word; do
    [ "$last" != -t ] || folder=$word
    last=$word
done
[ "$1" != -D ] || mkdir -p "${folder:-${last%/*}}"
PATH=${PATH#*:} exec install "$@"
"""


@pytest.fixture(params=["system", "imitated-uutils"])
def install_under(request, tmp_path, monkeypatch):
    """A function that installs Hive under a umask, with the headers of an unpacked libuv."""
    if request.param == "imitated-uutils":
        (tmp_path / "install").write_text(INSTALL_UNDER_UMASK)
        (tmp_path / "install").chmod(0o755)
        monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    (tmp_path / "usr/include/uv").mkdir(parents=True)
    for header in "uv.h", "uv/unix.h":
        (tmp_path / "usr/include" / header).touch()

    def install(umask, prefix):
        before = os.umask(umask)
        try:
            make("install", f"PREFIX={prefix}")
            subprocess.run([f"{ROOT}/share/packaging/install-unpacked", prefix, "--headers"], check=True,
                           env={**os.environ, "HIVE_PACKAGES": str(tmp_path)})
        finally:
            os.umask(before)

    return install


def modes_in(prefix):
    return {path: path.stat().st_mode & 0o7777 for path in [prefix, *prefix.rglob("*")]}


@pytest.mark.parametrize("umask", [0o000, 0o027, 0o077], ids=oct)
def test_what_is_installed_can_be_read_by_all_users(install_under, tmp_path, umask):
    install_under(umask, tmp_path / "new")
    modes = modes_in(tmp_path / "new")
    assert modes == {path: 0o755 if path.is_dir() or path.parent.name == "bin" else 0o644 for path in modes}


def test_folders_that_existed_keep_their_modes(install_under, tmp_path):
    prefix, chance = tmp_path / "prefix", random.Random(1)
    install_under(0o022, prefix)
    shutil.rmtree(prefix / "lib/hive-packages")  # an installation may replace this folder
    wanted = {path: chance.choice([0o700, 0o750, 0o775, 0o1777]) for path in sorted(modes_in(prefix)) if path.is_dir()}
    for folder, mode in wanted.items():
        folder.chmod(mode)
    install_under(0o027, prefix)
    assert {path: mode for path, mode in modes_in(prefix).items() if path in wanted} == wanted


@pytest.mark.parametrize("target", ["install", "uninstall"])
def test_a_prefix_with_a_blank_is_refused(tmp_path, target):
    (tmp_path / "my").touch()
    with pytest.raises(AssertionError, match="cannot contain blanks"):
        make(target, f"PREFIX={tmp_path}/my {tmp_path}/programs")
    assert os.listdir(tmp_path) == ["my"]
