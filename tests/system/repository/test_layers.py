"""The structure of the sources: modules include only modules of the layers below them, the consensus core and the state machine
are pure, headers compile alone, and each source file starts with its purpose."""

import os
import re
import subprocess

import pytest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
BUILD = os.path.abspath(os.environ.get("HIVE_BUILD", os.path.join(ROOT, "build")))
CC = os.environ.get("CC", "cc").split()

# What each module may include besides itself. Headers in include/ belong to the module that implements them.
BASE = {"base"}
COMMON = BASE | {"options", "security", "http", "reports", "client", "story", "backup", "httpd", "history", "relay", "diagram"}
CORE = {"raft", "state", "store"}
BELOW = {
    "base": set(),
    "options": BASE,
    "security": BASE,
    "backup": BASE | {"options"},
    "http": BASE | {"security"},
    "reports": BASE | {"options", "security", "http"},
    "client": BASE | {"options", "security", "http", "reports"},
    "story": BASE | {"reports", "client"},
    "httpd": BASE | {"security"},
    "history": BASE,
    "diagram": BASE | {"reports", "story"},
    "relay": BASE,
    "raft": BASE,
    "state": BASE,
    "store": BASE | {"raft"},
    "replica": BASE | {"raft", "state"},
    "systems": COMMON,
    "faults": COMMON,
    "project": COMMON | {"state"},
    "description": COMMON | {"project"},
    "io": COMMON | CORE | {"faults", "replica"},
    "supervisor": COMMON | {"project", "description", "state"},
    "tarball": COMMON | {"store"},
    "drone": COMMON | {"tarball", "project", "description", "state", "faults", "supervisor"},
    "queen": COMMON | CORE | {"faults", "replica", "io"},
    "scheduler": COMMON | {"description", "state", "faults", "queen"},
    "datagram": COMMON | CORE | {"replica", "io"},
    "api": COMMON | CORE | {"project", "description", "faults", "io", "queen", "scheduler", "supervisor", "drone"},
    "node": COMMON | CORE | {"faults", "queen", "scheduler", "supervisor", "drone", "api"},
    "cli": COMMON | CORE | {"project", "description", "queen", "datagram", "drone", "api"},
    "main": COMMON | {"description", "supervisor", "node", "cli"},
}
# The folders of the other programs. Each may also include COMMON and systems; the files beside the folders may include all.
FOLDERS_BELOW = {
    "hivetop": {
        "terminal": set(),
        "logs": set(),
        "model": set(),
        "recording": {"model"},
        "source": {"model"},
        "store": {"terminal", "model"},
        "ui": {"terminal", "store", "logs", "model", "recording", "source"},
        "views": {"terminal", "model", "ui"},
        "screens": {"terminal", "model", "ui", "views"},
        "export": {"terminal", "model", "recording", "ui", "views"},
    },
    "launcher": {
        "process": set(),
        "control": set(),
        "hosts": {"process"},
        "session": {"process"},
        "replicas": {"process"},
        "cluster": {"process", "hosts"},
        "load": set(),
        "relay": {"control"},
        "daemon": {"load", "relay", "process", "control", "hosts", "cluster"},
        "chaos": {"control", "session"},
        "lessons": {"process", "control", "session", "cluster"},
        "start": {"process", "replicas", "session", "cluster", "daemon"},
        "run": {"process", "cluster", "start", "chaos"},
        "check": {"replicas", "chaos", "run"},
        "verbs": {"process", "control", "hosts", "session", "cluster"},
    },
}
for _program, _folders in FOLDERS_BELOW.items():
    BELOW[_program] = COMMON | {"systems"} | {f"{_program}/{folder}" for folder in _folders}
    for _folder, _below in _folders.items():
        BELOW[f"{_program}/{_folder}"] = COMMON | {"systems"} | {f"{_program}/{folder}" for folder in _below}
# Headers in include/ whose source has another name, or is not in COMMON.
PUBLIC = {
    "node": {"queen.h"},
    "reports": {"api.h", "health_changes.h"},  # api.h also declares calls of client/, which lies above
}

# Modules whose results depend on their input alone: no files, sockets, clocks, threads or random numbers.
PURE_MODULES = ("raft", "state", "replica", "history")
PURE_PUBLIC_HEADERS = {"buffer.h", "bytes.h", "error.h", "limits.h", "memory.h", "splitmix.h", "history.h", "linearizable.h",
                       "array.h", "blocks.h", "lock_keys.h", "contradiction.h", "reason.h"}
PURE_SYSTEM_HEADERS = {
    "assert.h", "errno.h", "inttypes.h", "limits.h", "stdarg.h", "stdbool.h", "stddef.h", "stdint.h", "stdio.h",
    "stdlib.h", "string.h",
    "bsd/sys/queue.h", "bsd/sys/tree.h", "sys/queue.h", "endian.h",  # macros only
    "stdatomic.h",  # counts the users of memory that other threads read
}
PURE_SYMBOLS = re.compile(
    r"""hive_(malloc|calloc|realloc|memdup|strdup|format)
      | hive_buffer_\w+ | hive_error_\w+
      | free | abort | qsort(_r)? | __assert_fail
      | (__)?(memcpy|memmove|memset|memcmp|memchr|strlen|strcmp|strncmp|strchr|strstr|snprintf|vsnprintf)(_chk)?
      | (__isoc23_)?strtou?ll?
      | __stack_chk_fail | _GLOBAL_OFFSET_TABLE_
      | __(asan|ubsan|tsan|sanitizer)_\w+ | __gcov_\w+ | __llvm_\w+""",
    re.VERBOSE,
)

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]', re.MULTILINE)


def sources(*folders, suffixes=(".c", ".h")):
    found = []
    for folder in folders:
        for where, _, names in os.walk(os.path.join(ROOT, folder)):
            found += [os.path.join(where, name) for name in names if name.endswith(suffixes)]
    assert found, f"no sources in {folders}"
    return sorted(found)


def shown(path):
    return os.path.relpath(path, ROOT)


def text_of(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def includes_of(path):
    return [(mark == "<", name) for mark, name in INCLUDE.findall(text_of(path))]


def module_of(path):
    parts = shown(path).split(os.sep)
    if parts[:2] == ["hive", "common"]:
        return parts[2]
    if parts[0] == "hive":
        return parts[1] if len(parts) > 2 else "main"
    if parts[0] == "include":
        name = parts[-1]
        owners = [module for module, names in PUBLIC.items() if name in names]
        owners += [module for module in sorted(COMMON) if os.path.exists(f"{ROOT}/hive/common/{module}/{name[:-1]}c")]
        return owners[0] if owners else "base"
    return "/".join(parts[:-1][:2])


def folder_of(module):
    return f"hive/common/{module}" if module in COMMON else f"hive/{module}"


def included_file(path, name):
    """The file of this repository that `#include "name"` in `path` means, or None."""
    program = shown(path).split(os.sep)[0]
    for folder in ("include", "hive/common", program, "hive"):
        candidate = os.path.normpath(os.path.join(ROOT, folder, name))
        if os.path.isfile(candidate):
            return candidate
    return None


def test_modules_include_only_lower_layers():
    wrong = []
    for path in sources("hive", "hivetop", "launcher", "include"):
        module = module_of(path)
        assert module in BELOW, f"{shown(path)} is in a module without a layer"
        for is_system, name in includes_of(path):
            if is_system:
                continue
            target = included_file(path, name)
            if not target:
                wrong.append(f'{shown(path)}: "{name}" does not exist')
            elif module_of(target) != module and module_of(target) not in BELOW[module]:
                wrong.append(f'{shown(path)}: {module} may not include "{name}"')
    assert not wrong, "\n".join(wrong)


WITHOUT_TASKS = ("raft", "store", "io", "replica", "queen")
TASK_HEADERS = {"state/tasks.h", "state/services.h", "state/projects.h", "reports/task.h"}
TASK_NAMES = re.compile(r"\b(fsm|FSM|hive|HIVE)_(?i:task|drone|service|schedule|data|project)\w*|(->|\.)(task|drone)\b")
# Projects share --max-store-bytes with the keys, and the sweeper frees them for either. It knows no task.
MAY_KNOW_PROJECTS = {"hive/queen/sweeper.c"}


def names_reached_from(path):
    """The headers that it includes, also through other headers."""
    names, files = set(), [path]
    while files:
        file = files.pop()
        new = {name for is_system, name in includes_of(file) if not is_system} - names
        names |= new
        files += filter(None, (included_file(file, name) for name in new))
    return names


def test_the_core_knows_neither_tasks_nor_data():
    """The scheduler follows them through struct queen_observer."""
    wrong = {}
    for path in sources(*map(folder_of, WITHOUT_TASKS)):
        found = names_reached_from(path) & TASK_HEADERS
        found |= {match[0] for match in TASK_NAMES.finditer(text_of(path))}
        if shown(path) in MAY_KNOW_PROJECTS:
            found = {name for name in found if "project" not in name.lower()}
        if found:
            wrong[shown(path)] = sorted(found)
    assert not wrong


def test_headers_do_not_include_each_other():
    included = {path: [included_file(path, name) for is_system, name in includes_of(path) if not is_system]
                for path in sources("hive", "hivetop", "launcher", "include", "tests", suffixes=(".h",))}  # fmt: skip

    def check(path, way):
        assert path not in way, " -> ".join(map(shown, [*way, path]))
        if path not in done:
            for target in included.get(path, ()):
                check(target, [*way, path])
            done.add(path)

    done = set()
    for path in included:
        check(path, [])


def test_hivetop_and_launcher_see_no_header_of_the_daemon():
    wrong = []
    for path in sources("hivetop", "launcher"):
        for is_system, name in includes_of(path):
            target = None if is_system else included_file(path, name)
            if target and re.match("hive/(?!common/)", shown(target)):
                wrong.append(f'{shown(path)}: "{name}"')
    assert not wrong, "\n".join(wrong)


def test_pure_modules_include_pure_headers_only():
    wrong = []
    for path in sources(*map(folder_of, PURE_MODULES)):
        for is_system, name in includes_of(path):
            if is_system:
                is_pure = name in PURE_SYSTEM_HEADERS
            else:
                is_pure = not name.startswith(("hive/", "base/")) or os.path.basename(name) in PURE_PUBLIC_HEADERS
            if not is_pure:
                wrong.append(f"{shown(path)}: {name}")
    assert not wrong, "\n".join(wrong)


def symbols(objects, *options):
    output = subprocess.run(["nm", "-P", *options, *objects], check=True, capture_output=True, text=True).stdout
    return {line.split()[0] for line in output.splitlines() if len(line.split()) > 1}


@pytest.mark.parametrize("module", PURE_MODULES)
def test_pure_modules_call_pure_functions_only(module):
    objects = [
        os.path.join(BUILD, "obj", os.path.splitext(shown(path))[0] + ".o")
        for path in sources(*map(folder_of, {module} | BELOW[module] - BASE), suffixes=(".c",))
    ]
    needed = symbols(objects, "-u") - symbols(objects, "--defined-only")
    impure = sorted(name for name in needed if not PURE_SYMBOLS.fullmatch(name.split("@")[0]))
    assert not impure, f"hive/{module} calls {', '.join(impure)}"


def test_one_file_reads_the_clocks():
    """Times of one kind then are on one scale, and a test can replace them all."""
    clocks = re.compile(r"\b(clock_gettime|gettimeofday|time|timespec_get)\((?!\))")
    wrong = [shown(path) for path in sources("hive", "hivetop", "launcher", suffixes=(".c",))
             if shown(path) != "hive/common/base/clock.c" and clocks.search(re.sub(r"/\*.*?\*/", "", text_of(path), flags=re.DOTALL))]
    assert not wrong, "these read a clock: " + ", ".join(wrong)


STARTERS = {
    "hive/common/base/spawn.c",
    # The supervisor: its start, and what it runs with other users, sessions and control groups.
    "hive/drone/programs.c", "hive/supervisor/launch.c", "hive/supervisor/check.c", "hive/supervisor/engine.c",
    "hive/supervisor/commands.c", "hive/supervisor/command_process.c",
    # These continue in a copy of themselves, and run no program.
    "hive/common/base/process.c", "launcher/process/detach.c", "launcher/hosts/keeper.c",
    # libuv starts and reaps this one on the queen's event loop.
    "hive/queen/state_program.c",
}  # fmt: skip


def files_with(pattern):
    return {shown(path) for path in sources("hive", "hivetop", "launcher", suffixes=(".c",))
            if re.search(pattern, re.sub(r"/\*.*?\*/", "", text_of(path), flags=re.DOTALL))}  # fmt: skip


def test_one_module_starts_processes():
    """Others use base/spawn.h, or base/child.h for a command with its descendants."""
    assert files_with(r"\b(v?fork|forkpty|clone3?|daemon|popen|posix_spawnp?|uv_spawn)\(") == STARTERS
    assert files_with("PR_SET_CHILD_SUBREAPER") == {"hive/common/base/child.c", "hive/supervisor/supervisor.c",
                                                    "hive/supervisor/command_server.c"}


def headers_that_a_source_includes_first():
    """Building that source has shown that the header compiles alone."""
    found = set()
    for path in sources("hive", "hivetop", "launcher", suffixes=(".c",)):
        is_system, name = next(iter(includes_of(path)), (True, ""))
        found.add(None if is_system else included_file(path, name))
    return found


def test_each_header_compiles_alone():
    proven, wrong = headers_that_a_source_includes_first(), []
    for path in sources("include", "hive", "hivetop", "launcher", suffixes=(".h",)):
        if not re.search(r"^#ifndef (\w+)\n#define \1$", text_of(path), re.MULTILINE):
            wrong.append(f"{shown(path)} has no include guard")
        if path in proven:
            continue
        run = subprocess.run(
            [*CC, "-std=c17", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Werror", "-fsyntax-only", "-x", "c",
             "-I", os.path.join(ROOT, "include"), "-I", os.path.join(ROOT, "hive", "common"),
             "-I", os.path.join(ROOT, shown(path).split(os.sep)[0]), "-"],
            input=f'#include "{path}"\nint main(void);\n', capture_output=True, text=True, check=False)  # fmt: skip
        if run.returncode:
            wrong.append(f"{shown(path)}:\n{run.stderr}")
    assert not wrong, "\n".join(wrong)


def test_each_source_starts_with_its_purpose():
    wrong = [shown(path) for path in sources("hive", "hivetop", "launcher", suffixes=(".c",))
             if not text_of(path).startswith("/* ")]
    assert not wrong, "no opening comment: " + ", ".join(wrong)


def test_the_list_of_modules_is_complete():
    modules = {module_of(path) for path in sources("hive")} - {"main"}
    assert modules == {module for module in BELOW if module.split("/")[0] not in ("main", *FOLDERS_BELOW)}


def test_the_folders_of_hivetop_need_all_that_they_may_include():
    for folder, below in FOLDERS_BELOW["hivetop"].items():
        included = {name.split("/")[0] for path in sources(f"hivetop/{folder}") for _, name in includes_of(path)}
        assert below <= included, folder
