"""The last release, built from the history of this repository: the one that clusters are upgraded from.

A clone without the history fetches this one commit. When work on the next version begins, the version
and commit of the one that was just released belong here.
"""

import os
import shutil
import subprocess
import tempfile

from cluster import ROOT

VERSION, COMMIT = "0.3.0", "8fa3e1756c58d92e08d8940fc366e3a3a1332e10"


class Missing(Exception):
    """The source of the release cannot be had here, and why."""


def _git(*arguments, **options):
    return subprocess.run(["git", "-C", ROOT, *arguments], capture_output=True, check=False, **options)


def last_release():
    """The path of its hive."""
    program = os.path.join(ROOT, "build", "releases", f"hive-{VERSION}")
    if os.path.exists(program):
        return program
    if not shutil.which("git"):
        raise Missing("git is missing")
    if _git("cat-file", "-e", COMMIT).returncode:
        fetched = _git("fetch", "--quiet", "--no-tags", "--depth=1", "origin", COMMIT, timeout=60)
        if fetched.returncode:
            raise Missing(f"no source of version {VERSION}: {fetched.stderr.decode().strip()}")
    os.makedirs(os.path.dirname(program), exist_ok=True)
    with tempfile.TemporaryDirectory(dir=os.path.dirname(program)) as directory:
        source = _git("archive", COMMIT, "Makefile", "include", "hive")
        subprocess.run(["tar", "-x", "-C", directory], input=source.stdout, check=True)
        environment = {name: os.environ[name] for name in ("PATH", "HOME", "CCACHE_DIR") if name in os.environ}
        environment["OPTIMIZE"] = "-O0"  # it only has to build fast
        built = subprocess.run(["make", "-C", directory, f"-j{os.cpu_count()}", "build/bin/hive"], env=environment,
                               capture_output=True, text=True, check=False)  # fmt: skip
        assert built.returncode == 0, f"version {VERSION} cannot be built: {built.stderr[-2000:]}"
        os.replace(os.path.join(directory, "build", "bin", "hive"), program)
    return program
