"""What is released: the archive of the sources, and the package for Debian."""

import glob
import os
import re
import subprocess

import pytest
from cluster import BUILD, ROOT
from needs import need
from test_build import VARIANT, check_links, make


def output_of(*command):
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout


def test_the_archive_has_every_file_that_the_build_reads(tmp_path):
    """According to the compiler's lists. A whole build would take minutes, so only one file is compiled."""
    need("git")
    if subprocess.call(["git", "-C", ROOT, "rev-parse", "-q", "HEAD"], stdout=subprocess.DEVNULL):
        pytest.skip("needs a repository")
    make("dist", f"BUILD={tmp_path}")
    (archive,) = tmp_path.glob("hive-*.tar.gz")
    subprocess.run(["tar", "-xzf", archive, "-C", tmp_path], check=True)
    unpacked = archive.with_name(archive.name.removesuffix(".tar.gz"))

    lists = glob.glob(os.path.join(BUILD, "obj", "hive*", "**", "*.d"), recursive=True)
    lists += glob.glob(os.path.join(BUILD, "obj", "launcher", "**", "*.d"), recursive=True)
    read = set()
    for name in lists:
        with open(name, encoding="utf-8") as file:
            words = {word.rstrip(":") for word in file.read().split()}
        read |= {word for word in words if word.endswith((".c", ".h")) and word[0] != "/"}
    assert len(read) > 100
    committed = output_of("git", "ls-tree", "-r", "--name-only", "HEAD").splitlines()
    uncommitted = set(output_of("git", "ls-files", "--others", "--cached", "--exclude-standard").splitlines()) - set(committed)
    removed = {name for name in read if not os.path.exists(os.path.join(ROOT, name))}
    assert {name for name in read - uncommitted - removed if not (unpacked / name).exists()} == set()

    environment = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "MAKELEVEL", "MFLAGS", "VARIANT")}
    subprocess.run(["make", "build/obj/hive/common/base/buffer.o"], cwd=unpacked, env=environment, capture_output=True, check=True)


@pytest.mark.slow
def test_lintian_accepts_the_package(tmp_path):
    need("dh", "dpkg-buildpackage", "lintian")
    if VARIANT:
        pytest.skip("only normal builds are packed")
    make("deb", DEB_BUILD_OPTIONS="noautodbgsym")
    (package,) = glob.glob(os.path.join(BUILD, "deb", "hive_*.deb"))
    files = output_of("dpkg-deb", "--contents", package)
    for name in ("bin/hive", "man1/launcher.1.gz", "hive-queen.service", "etc/hive/hive.conf", "sysusers.d/hive.conf",
                 "zsh/vendor-completions/_hive"):  # fmt: skip
        assert name in files
    assert "deb-systemd-invoke" not in output_of("dpkg-deb", "--info", package, "postinst"), "it starts no node"
    assert "stop hive-drone.service hive-queen.service" in output_of("dpkg-deb", "--info", package, "prerm")
    assert "procps" in output_of("dpkg-deb", "--field", package, "Depends"), "the units reload with its kill"
    output_of("dpkg-deb", "--extract", package, tmp_path)
    check_links(tmp_path / "usr/share/doc/hive")
    (changes,) = glob.glob(os.path.join(BUILD, "deb", "*.changes"))
    command = ["lintian", "--allow-root", "--fail-on", "error,warning", changes]
    lintian = subprocess.run(command, capture_output=True, text=True, check=False)
    assert lintian.returncode == 0, lintian.stdout + lintian.stderr


def run_script(name, root, *words):
    """Runs a script of the package as dpkg does for the system in `root`."""
    environment = {**os.environ, "DPKG_ROOT": str(root)}
    subprocess.run(["sh", f"share/packaging/debian/hive.{name}", *words], cwd=ROOT, env=environment, check=True)


def test_purging_the_package_deletes_its_secrets_and_leaves_files_of_others(tmp_path):
    """Apache Hive also uses /var/lib/hive and /etc/hive."""
    def left():
        return sorted(str(path.relative_to(tmp_path)) for path in tmp_path.glob("**/hive*/*"))

    with open(os.path.join(ROOT, "docs", "majority-lost.md"), encoding="utf-8") as file:
        (rescue_copy,) = re.findall(r"cp -a \S+ /(\S+)", file.read())
    others = sorted(["etc/hive/conf", "var/lib/hive/metastore", rescue_copy])
    queens = [f"var/lib/hive/queen{suffix}" for suffix in ("", ".old", ".new", ".new.hive-work.tmp")]
    for name in (*queens, "var/lib/hive/.local/state", "var/lib/hive-drone/tasks", *others):
        (tmp_path / name).mkdir(parents=True)
    with open(os.path.join(ROOT, "share", "systemd", "hive.conf"), encoding="utf-8") as file:
        tokens = re.findall(r"--token-file /(\S+)", file.read())
    assert len(tokens) == 2
    for name in tokens:
        (tmp_path / name).touch()
    before = left()
    run_script("postrm", tmp_path, "remove")
    assert left() == before
    run_script("postrm", tmp_path, "purge")
    assert left() == others
    for name in others:
        (tmp_path / name).rmdir()
    run_script("postrm", tmp_path, "purge")
    assert not list(tmp_path.glob("**/hive*"))


@pytest.mark.parametrize(("earlier", "options", "mode"), [
    ("", "", 0o640),
    ("1.5.0", "--join 10.0.0.1:8080 --token-file /etc/hive/queen-token", 0o644),
    ("1.5.0", "--join 10.0.0.1:8080 --token hive-queen-4-00-00", 0o640),
])  # fmt: skip
def test_only_root_reads_settings_that_are_new_or_have_a_token(tmp_path, earlier, options, mode):
    settings = tmp_path / "etc" / "hive" / "hive.conf"
    settings.parent.mkdir(parents=True)
    with open(os.path.join(ROOT, "share", "systemd", "hive.conf"), encoding="utf-8") as file:
        settings.write_text(f"{file.read()}HIVE_QUEEN_OPTIONS={options}\n")
    settings.chmod(0o644)
    run_script("postinst", tmp_path, "configure", earlier)
    assert settings.stat().st_mode & 0o777 == mode
