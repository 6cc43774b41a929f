"""What a test needs beyond an ordinary account and the packages that `make test` installs.

    @pytest.mark.needs("etcd", "etcdctl")    on a test, on a parameter, or in `pytestmark`
    need("root", "ip")                       in a fixture or a helper

Either skips the test, and names what is missing and how to install it.
"""

import contextlib
import glob
import importlib.util
import os
import resource
import shutil

import pytest
from cluster import ROOT

# The optional programs, by their group in share/tools/install-dependencies.
GROUPS = {
    "compose": "docker-compose",
    "containers": "podman runc busybox",
    "django": "django-admin gunicorn",
    "etcd": "etcd etcdctl",
    "http2": "h2",
    "go": "go",
    "kubernetes": "kubectl kube-apiserver",
    "lint": "git clang-format clang-tidy flake8 mypy shellcheck",
    "monitoring": "promtool",
    "networks": "ip ss tc nft ssh ssh-keygen sshd",
    "openapi": "openapi-spec-validator",
    "packages": "dh dpkg-buildpackage lintian",
    "patroni": "patroni",
    "players": "asciinema chromium",
    "postgresql": "initdb",
    "shells": "zsh fish",
    "systemd": "systemd-analyze",
}
GROUP_OF = {name: group for group, names in GROUPS.items() for name in names.split()}
MODULES = {"h2"}
OUTSIDE_PATH = {"sshd": "/usr/sbin", "initdb": "/usr/lib/postgresql/*/bin"}


def path_of(name, group=None):
    """The path of an optional program, or None. Some groups are installed into build/GROUP."""
    folders = [os.path.join(ROOT, "build", group or GROUP_OF[name], "bin"), os.environ["PATH"]]
    if name in OUTSIDE_PATH:
        folders += glob.glob(OUTSIDE_PATH[name])
    return shutil.which(name, path=os.pathsep.join(folders))


def is_installed(name):
    return importlib.util.find_spec(name) if name in MODULES else path_of(name)


def need(*names):
    """Each name is a program or module of GROUPS, or "root"."""
    missing = [name for name in names if name != "root" and not is_installed(name)]
    if "root" in names and os.geteuid() != 0:
        pytest.skip("needs root")
    if missing:
        groups = " ".join(sorted({GROUP_OF[name] for name in missing}))
        pytest.skip(f"needs {', '.join(missing)} (share/tools/install-dependencies {groups})")


@contextlib.contextmanager
def open_files(count):
    """Lets this process open so many files, or skips the test."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard < count:
        pytest.skip(f"needs {count} open files (ulimit -Hn)")
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, count), hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
