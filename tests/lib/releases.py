"""The releases of Hive, built from the history of this repository.

After a release, add it to RELEASES, and run tests/system/compatibility/interface.py to record its interface.
Releases are built once, in build/releases or $HIVE_RELEASES. A clone without the history fetches their commits.
"""

import contextlib
import dataclasses
import fcntl
import os
import pathlib
import subprocess

import pytest
from cluster import ROOT
from needs import need

DIRECTORY = pathlib.Path(os.environ.get("HIVE_RELEASES", os.path.join(ROOT, "build", "releases"))).absolute()


def _git(*arguments, **options):
    return subprocess.run(["git", "-C", ROOT, *arguments], capture_output=True, check=False, **options)


@contextlib.contextmanager
def _locked(name):
    """Excludes the other processes of pytest-xdist."""
    DIRECTORY.mkdir(parents=True, exist_ok=True)
    with open(DIRECTORY / f"{name}.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@dataclasses.dataclass(frozen=True, order=True)
class Release:
    version: tuple
    commit: str

    def __str__(self):
        return ".".join(map(str, self.version))

    def source(self):
        """The root of its sources. Skips the test if they are not available."""
        root = DIRECTORY / str(self)
        with _locked("sources"):
            if not root.exists():
                partial = DIRECTORY / f"{self}.partial"
                partial.mkdir(exist_ok=True)
                subprocess.run(["tar", "-x", "-C", partial], input=self._archive(), check=True)
                partial.rename(root)
        return root

    def _archive(self):
        need("git")
        if _git("cat-file", "-e", self.commit).returncode:
            _git("fetch", "--quiet", "--no-tags", "--depth=1", "origin", self.commit, timeout=60)
        archive = _git("archive", self.commit, "Makefile", "hive", "hivetop", "include", "launcher", "share")
        if archive.returncode:
            pytest.skip("earlier releases need the history of the repository")
        return archive.stdout

    def build(self, target="programs"):
        """Its build directory, with this target of its Makefile."""
        root = self.source()
        with _locked(self):
            stamp = root / f"{target}.built"
            if not stamp.exists():
                environment = {name: os.environ[name] for name in ("PATH", "HOME", "CCACHE_DIR") if name in os.environ}
                command = ["make", "-C", root, f"-j{os.cpu_count()}", "OPTIMIZE=-O0", "FORTIFY=", "WARNINGS=-w", target]
                built = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
                assert built.returncode == 0, f"version {self} cannot be built: {built.stderr[-2000:]}"
                stamp.touch()
        return root / "build"

    def program(self, name="hive"):
        return str(self.build() / "bin" / name)


V0_3 = Release((0, 3, 0), "8fa3e1756c58d92e08d8940fc366e3a3a1332e10")
V1_0 = Release((1, 0, 0), "21ca29a0a7ce7d806825bfa966e9291a048eb592")
V1_1 = Release((1, 1, 0), "6899ac2d7ba08d4824f2d75f14245adb4b3421b3")
V1_2 = Release((1, 2, 0), "a1da8d2dd609815caa7daa9f1f07e4e68a1ee74f")
V1_3 = Release((1, 3, 0), "8e18b9cfb80ae4b705b9ff0ee52082c7a65fe0ad")
V1_4 = Release((1, 4, 0), "042ccce07ade7810124abfbd50215e3f4b5c9519")
V1_5 = Release((1, 5, 0), "50259ceead25f3b2951b80835aa03498106047bd")
V1_6 = Release((1, 6, 0), "d2444a87f7b2f40cce47fc57355ee50098d30911")
V1_7 = Release((1, 7, 0), "3d3c6004574c3a636e5a3a8d61418be44e239247")
V1_8 = Release((1, 8, 0), "01fdd50f896ca723c9bab9342c25ec36836e549c")
V1_8_1 = Release((1, 8, 1), "738f3885cf497b51aefa6f60eb3efebc57fd9db5")
V1_8_2 = Release((1, 8, 2), "f7c11959b90fe20fce7486fa583a6ba5763b2aeb")
V1_8_3 = Release((1, 8, 3), "384fe7b398cbe8913e9b919f3bd2fe7fbadb6bf7")
V1_9 = Release((1, 9, 0), "2dfce689b0d77264cc4fdd51a7cb9ee0f8d3ed64")
V1_9_1 = Release((1, 9, 1), "a8816dfc408dcddaab2330fae2869ce4632627fe")
V1_9_2 = Release((1, 9, 2), "e123fb3a83d07e68481401b6e26924c1ed811af9")
RELEASES = [V0_3, V1_0, V1_1, V1_2, V1_3, V1_4, V1_5, V1_6, V1_7, V1_8, V1_8_1, V1_8_2, V1_8_3, V1_9, V1_9_1, V1_9_2]


def previous_release() -> Release:
    """Returns the newest release before the version of this source tree."""
    header = pathlib.Path(ROOT, "include", "hive", "version.h").read_text()
    return max(release for release in RELEASES if f'HIVE_VERSION "{release}"' not in header)


def build_all():
    for release in RELEASES:
        with contextlib.suppress(pytest.skip.Exception, AssertionError):  # the tests that need it report that
            release.build()


def each_release(since=V0_3):
    """Runs a test for each `release`."""
    return pytest.mark.parametrize("release", [release for release in RELEASES if release >= since], ids=str)
