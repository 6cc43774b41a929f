"""Projects: files that do not fit into a description, from the client through the queens to the drones."""

import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import signature
from cluster import PATIENCE_S, SLOWNESS, TOKEN, Cluster, await_, hive
from containers import ENGINE_ARGS, import_image, needs_podman, open_engine
from programs import start_drone, verb
from projects import Project, entry, packed, stored_bytes

MB = 1 << 20
DESCRIBE = "{ find . -mindepth 1 -printf '%y %m %p %l\\n'; find . -type f -exec cksum {} +; } | LC_ALL=C sort"
SERVICE = "name: shop\nservices:\n  web: {command: [sh, -c, 'cat version; exec sleep 600'], files: [.]}\n"


def write(path, content=b"", mode=0o644):
    path = pathlib.Path(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    path.chmod(mode)


def noise(count, seed=1):
    return random.Random(seed).randbytes(count)


def succeed(cluster, *arguments):
    result = verb(cluster, *arguments)
    assert result.returncode == 0, result
    return result.stdout


def shell(cluster, script, *options):
    return succeed(cluster, "run", "-w", *options, "--", "sh", "-c", script)


def await_output(cluster, wanted):
    await_(lambda: verb(cluster, "logs", "web").stdout == wanted, f"web prints {wanted}")


def fetched(drone):
    return [int(count) for count in re.findall(r"fetched_pieces\D+(\d+)", drone.log_text())]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")


@pytest.fixture
def start(start_cluster):
    def start_with(*options, queens=1):
        made = start_cluster(queens=queens, queen_options=options)
        start_drone(made)
        made.await_drones()
        return made

    return start_with


def test_a_tree_arrives_with_modes_links_and_empty_folders(start):
    write("large", noise(MB))
    write("zeros", bytes(MB))
    for number, name in enumerate(["a/b/c", "a.b", "a b:c\n", "ä", os.fsdecode(b"\xff"), "x" * 255 + "/y", "closed/file"]):
        write(name, noise(number), (0o600, 0o755, 0o444, 0o664)[number % 4])
    os.makedirs("empty/too", 0o750)
    os.chmod("closed", 0o555)
    for name, target in {"a/up": "../large", "folder": "a", "absolute": "/bin/sh", "dangling": "no", "loop": "."}.items():
        os.symlink(target, name)
    assert shell(start(), DESCRIBE, "--copy=.") == subprocess.check_output(["sh", "-c", DESCRIBE])


def test_ignored_files_and_git_stay_at_home(start):
    cluster = start()
    for name in "a.log keep.log .git/config src/.git src/b.log src/c src/tmp/d src/e src/build build/f tmp/g".split():
        write(name)
    os.mkfifo("pipe.log")
    write(".hiveignore", "\ufeff*.log\r\n# comment\r\n!keep.log \r\nbuild/\r\n/src/tmp\r\n.hiveignore")
    write("src/.hiveignore", "/e\ng\n")

    def sent(*options):
        return sorted(shell(cluster, "find . -type f -printf '%P '", *options).decode().split())

    assert sent("--copy=.") == ["keep.log", "src/build", "src/c", "tmp/g"]
    assert sent("--copy=./src/:x/y", "--copy=a.log") == ["a.log", "x/y/build", "x/y/c"]


@pytest.mark.needs("git")
def test_patterns_mean_what_they_mean_to_git(start):
    chance, names = random.Random(1), ["a", "b", "ab", ".c"]
    for case in range(400):
        for _ in range(8):
            write("/".join([str(case), *chance.choices(names, k=chance.randrange(4)), chance.choice(names) + ".x"]))
        parts = [*names, "*", "**", "**", "?", "[ab]*", "*.x", "a.x", "[!a]", "\\a",
                 "***", "[^/]*", "[b-a]", "[[:lower:]]", "[a", "", " a", "a ", "a\t", "a\r\r", "a\\ ", "."]
        rules = [chance.choice(["", "", "/", "!"]) + "/".join(chance.choices(parts, k=chance.randint(1, 3))) + chance.choice(["", "", "/"])
                 for _ in range(3)]
        rules = [rule for rule in rules if not re.search(r"^ |^!?\./|\t$", rule)]  # see the next test
        write(f"{case}/.hiveignore", chance.choice(["\n", "\r\n"]).join([*rules, ""]))
    subprocess.run(["git", "init", "-q"], check=True)
    wanted = subprocess.check_output(["git", "ls-files", "--others", "--exclude-per-directory=.hiveignore"]).split()
    assert 2000 < len(wanted) < 3200
    assert set(shell(start(), "find . -type f -printf '%P '", "--copy=.").split()) == set(wanted)


def test_a_line_that_git_overlooks_still_counts_and_is_reported(start):
    cluster = start()
    write("secret")
    for rules, is_sent, is_reported in (
        (" secret\n", False, True), ("./secret\n", False, True), ("secret \t\n", False, True),
        ("s*\n  !secret\n", True, False), ("s*\n!./secret\n", True, False), ("secret\n ./secret\n", False, False),
        ("secret\r\n".encode("utf-16"), False, False), ("a\rsecret\r", False, False),
    ):
        write(".hiveignore", rules)
        result = verb(cluster, "run", "-w", "--copy=.", "ls")
        assert result.returncode == 0
        assert (b"secret" in result.stdout, b"./secret is left out" in result.stderr) == (is_sent, is_reported), rules


def test_an_edit_sends_little_and_a_rollback_needs_no_client(start):
    cluster = start()
    content = noise(4 * MB)
    write("hive.yaml", SERVICE)
    write("library", content)
    write("version", "1")
    assert b"+ file library" in succeed(cluster, "apply", "--dry-run") and stored_bytes(cluster.queens[0]) == 0
    succeed(cluster, "apply")
    await_output(cluster, b"1")
    os.utime("library", (1, 1))
    assert succeed(cluster, "apply") == b"web: unchanged\n"
    write("version", "2")
    write("library", content[:MB] + b"a new line" + content[MB:])
    assert succeed(cluster, "apply") == b"web: updated\n  ~ file library\n  ~ file version\n"
    await_output(cluster, b"2")
    assert 4 * MB < stored_bytes(cluster.queens[0]) < 4.6 * MB
    os.remove("version")
    succeed(cluster, "rollback", "web", "--to=1")
    await_output(cluster, b"1")
    first, *later = fetched(cluster.drones[0])
    assert first > 20 and later == [3, 0]


def test_an_update_keeps_the_files_that_it_does_not_name(start):
    cluster = start()
    for name, content in {"a": "a", "d/b": "b", "c": "c", "large": noise(MB)}.items():
        write(name, content)
    succeed(cluster, "run", "-n", "web", "--replicas=1", "--copy=a", "--copy=d", "--", "sh", "-c",
            "cat a d/b c 2>&-; cksum <large; exec sleep 600")
    checksum = subprocess.check_output(["cksum"], input=noise(MB))
    succeed(cluster, "update", "web", "--copy=large")
    await_output(cluster, b"ab" + checksum)
    os.remove("large")
    write("a", "A")
    succeed(cluster, "update", "web", "--unset=copy=d", "--copy=a", "--copy=c")
    await_output(cluster, b"Ac" + checksum)
    succeed(cluster, "update", "web", "--unset=copy")
    assert "project" not in json.loads(succeed(cluster, "tasks", "web", "--json"))["exec"]


def test_a_small_folder_arrives_as_it_is(start):
    cluster = start()
    for name in ("mode", "link", "empty"):
        write(f"{name}/a/file")
    os.chmod("mode/a/file", 0o600)
    os.symlink("../a/./file", "link/a/other")
    os.mkdir("empty/logs")
    for name in ("mode", "link", "empty"):
        assert shell(cluster, DESCRIBE, f"--copy={name}:.") == subprocess.check_output(["sh", "-c", DESCRIBE], cwd=name)


def test_a_service_gets_a_new_mode_link_or_empty_folder_and_a_job_runs_again_as_git_would_say(start):
    cluster = start()
    for name, change, difference, runs_again in (
        ("executable", "chmod +x a", "~ mode a", True), ("private", "chmod 600 a", "~ mode a", False),
        ("link", "ln -sf a b", "~ link b", True), ("empty", "mkdir logs", "+ folder logs", False),
    ):
        write(f"{name}/a")
        write(f"{name}/b")
        entry = {"command": ["sleep", "600"], "files": [f"{name}:."]}
        write("hive.yaml", json.dumps({"name": name, "services": {name: entry}, "jobs": {"job": {**entry, "command": ["true"]}}}))
        succeed(cluster, "apply", "--wait")
        subprocess.run(change.split(), cwd=name, check=True)
        service, job = json.loads(succeed(cluster, "apply", "--wait", "--json"))["tasks"]
        assert service["differences"] == [difference] and job["action"] == ("replace" if runs_again else "keep")
        subprocess.run(["chmod", "go+w", f"{name}/a"], check=True)
        assert succeed(cluster, "apply").count(b"unchanged") == 2
        succeed(cluster, "down")


@pytest.mark.parametrize("key_mode, change", [(0o600, "chmod g+w a/b a/b/large"), (0o644, "chmod -R go= a")])
def test_another_umask_does_not_run_a_job_again_whose_files_were_freed(start, key_mode, change):
    cluster = start(f"--keep-files={3 * SLOWNESS}s")  # also the time from an upload to its task
    write("hive.yaml", "name: shop\njobs:\n  migrate: {command: ['true'], files: [a/b]}\n")
    write("a/b/large", noise(MB))
    write("a/b/key", mode=key_mode)
    os.chmod("a/b", 0o755)
    succeed(cluster, "apply", "--wait")
    await_(lambda: stored_bytes(cluster.queens[0]) == 0, "the project is freed")
    subprocess.run(change.split(), check=True)
    assert succeed(cluster, "apply") == b"migrate: unchanged\n"
    os.chmod("a/b/large", 0o700)
    assert succeed(cluster, "apply") == b"migrate: replaced\n  ~ files\n"


@pytest.mark.parametrize("size", [0, 50_000])
def test_a_relative_link_that_leads_outside_is_sent_as_a_copy_at_every_size(start, size):
    write("app/large", bytes(size))
    write("app/key", mode=0o600)
    os.mkdir("app/logs")
    for name in ("lib/a", "unsent/b", "unsent/deep/c", "../outer"):
        write(name, name)
    links = {"app/outer": "../../outer", "app/a": "../lib/a", "app/folder": "../unsent/deep", "unsent/deep/b": "../b", "unsent/deep/d": "c"}
    for name, target in links.items():
        os.symlink(target, name)
    script = "cd app; stat -c '%a %F' key; test -d logs && find . -type l | sort; cat outer a folder/b folder/d"
    result = verb(start(), "run", "-w", "--copy=app", "--copy=lib", "--", "sh", "-c", script)
    assert result.stdout == b"600 regular empty file\n./a\n./folder/d\n../outerlib/aunsent/bunsent/deep/c"
    assert b"the link app/folder leads out" in result.stderr


def test_what_is_left_out_is_not_sent_through_a_link(start):
    for name in ".env", "lib/shared/code", "lib/shared/token", "lib/shared/key", "app/code":
        write(name)
    write(".hiveignore", "/.env\n/lib/shared/token\n")
    write("lib/.hiveignore", "key\n")
    os.symlink("../.env", "app/env")
    os.symlink("../lib/shared", "app/shared")
    assert shell(start(), "find app -type f | sort", "--copy=app") == b"app/code\napp/shared/code\n"


def test_links_that_cannot_be_copied_stay_links(start):
    write("../outer", "text")
    for name, target in {"up": "..", "dangling": "../nothing", "absolute": os.path.abspath("../outer")}.items():
        os.symlink(target, name)
    assert shell(start(), DESCRIBE, "--copy=.") == subprocess.check_output(["sh", "-c", DESCRIBE])


def test_small_files_still_get_a_copy_for_an_absolute_link(start):
    write("../outer", "text")
    os.symlink(os.path.abspath("../outer"), "link")
    result = verb(start(), "run", "-w", "--copy=.", "--", "find", "link", "-type", "f")
    assert result.stdout == b"link\n" and b"make it relative" in result.stderr


@pytest.mark.parametrize("head", ["#!{}\n", "#!/bin/sh\n'''exec' \"{}\" \"$0\" \"$@\"\n"])
def test_a_first_line_that_points_into_the_folder_is_reported(head):
    write(".venv/bin/gunicorn", head.format(os.path.realpath(".venv/bin/python")), 0o755)
    for command, is_reported in (("[.venv/bin/gunicorn]", True), ("[.venv/bin/python, -m, gunicorn]", False)):
        write("hive.yaml", f"name: shop\nservices:\n  web: {{files: [.], command: {command}}}\n")
        result = hive("apply", "--check")
        assert result.returncode == 0 and (b"'.venv/bin/python -m gunicorn'" in result.stderr) == is_reported


def test_a_missing_interpreter_is_named(start):
    cluster = start()
    write("bin/script", "#! /nowhere/python -u\n", 0o755)
    for words in (["bin/script"], ["--env=PATH=/usr:bin", "script"]):
        result = verb(cluster, "run", "-w", "--copy=bin", *words)
        assert result.returncode == 127 and b"the interpreter /nowhere/python in" in result.stderr and b"CR" not in result.stderr


def test_too_much_is_refused_before_it_is_sent(start):
    cluster = start("--max-store-bytes", str(3 * MB))
    for name, size in {"app/videos/a": 150, "app/videos/b": 50, "app/models/c": 56, "app/src/d": 1}.items():
        write(name)
        os.truncate(name, size * MB)
    result = verb(cluster, "run", "--copy=app", "true")
    assert result.returncode == 2 and b"app/videos (200.0 MiB in 2 files), app/models (56.0 MiB in 1 file)" in result.stderr
    assert stored_bytes(cluster.queens[0]) == 0
    write("large", noise(4 * MB))
    result = verb(cluster, "run", "--copy=large", "true")
    assert result.returncode == 1 and b"--max-store-bytes" in result.stderr and stored_bytes(cluster.queens[0]) < MB / 10
    os.truncate("large", 5 * MB // 2)
    shell(cluster, "true", "--copy=large", "--copy=app/src")
    assert cluster.put("key", bytes(MB)).problem == "full" and cluster.entries() == []


def test_what_nothing_needs_is_freed(start):
    cluster = start(f"--keep-files={3 * SLOWNESS}s")
    queen, interrupted = cluster.queens[0], Project()
    write("large", noise(MB))
    succeed(cluster, "run", "-n", "web", "--replicas=1", "--copy=large", "sleep", "600")
    needed = stored_bytes(queen)
    assert queen.call("PUT", interrupted.path, interrupted.index).json()["missing"] == [0, 1]
    assert queen.call("PUT", f"{interrupted.path}/pieces/1", packed(b"text")).status == 200
    assert interrupted.submit(cluster, "true").problem == "no-project"
    await_(lambda: stored_bytes(queen) == needed, "the upload is freed")
    succeed(cluster, "stop", "web", "--wait")
    await_(lambda: stored_bytes(queen) == 0, "the service's project is freed")
    assert b"does not have the files" in verb(cluster, "restart", "web").stderr


@pytest.mark.slow
def test_the_oldest_ended_task_makes_room_for_an_upload_and_for_keys(start):
    cluster = start("--max-store-bytes", str(10 * MB))
    for seed, (name, size) in enumerate({"older": 3, "newer": 1, "large": 7}.items()):
        write(name, noise(size * MB, seed))
    for name in ("older", "newer"):
        shell(cluster, "true", f"--name={name}", f"--copy={name}")
    succeed(cluster, "run", "--name=live", "--copy=newer", "sleep", "600")

    def fits():
        result = verb(cluster, "run", "-w", "--copy=large", "true")
        assert result.returncode == 0 or b"--max-store-bytes" in result.stderr, result
        time.sleep(1)  # each attempt compresses the file
        return result.returncode == 0

    await_(fits, "the upload displaces a project", 30 + PATIENCE_S)
    assert b"does not have the files" in verb(cluster, "restart", "older").stderr
    succeed(cluster, "stop", "live", "--wait")
    await_(lambda: stored_bytes(cluster.queens[0]) < 2 * MB, "half of the store is free", 40 + PATIENCE_S)
    succeed(cluster, "restart", "-w", "newer")


def test_old_revisions_make_room_for_a_new_one_but_never_the_last_good_one(start):
    cluster = start("--max-store-bytes", str(4 * MB))
    write("hive.yaml", SERVICE)

    def deploy(version, size, *options):
        write("version", str(version))
        write("build", noise(size, version))
        return verb(cluster, "apply", *options)

    assert deploy(1, MB, "--wait").returncode == 0
    write("hive.yaml", SERVICE.replace("files:", "check: {command: 'false'}, files:"))
    for version in range(2, 8):
        assert deploy(version, MB).returncode == 0
        await_output(cluster, str(version).encode())
    assert b"--max-store-bytes" in deploy(8, 3 * MB).stderr
    assert b"does not have the files" in verb(cluster, "rollback", "web", "--to=2").stderr
    succeed(cluster, "rollback", "web", "--to=6")
    succeed(cluster, "rollback", "web", "--to=1")
    await_output(cluster, b"1")


@pytest.mark.slow
def test_old_revisions_do_not_keep_the_store_nearly_full(start):
    cluster = start("--max-store-bytes", str(5 * MB), f"--keep-files={4 * SLOWNESS}s")
    write("hive.yaml", SERVICE)
    for version in range(1, 5):
        write("version", str(version))
        write("build", noise(MB, version))
        succeed(cluster, "apply", "--wait")
    await_(lambda: 3 * MB < stored_bytes(cluster.queens[0]) < 4 * MB, "one revision has given up its files")
    succeed(cluster, "rollback", "web", "--to=3")


def test_only_the_token_and_the_drone_of_the_task_read_a_project(start):
    cluster, project, other = start(), Project(), Project(entry("f", "b", content=b"more"), b"more")
    queen = cluster.queens[0]
    project.upload(cluster)
    other.upload(cluster)
    task = project.submit(cluster, "sleep", "600").json()["id"]
    cluster.await_task(task, "running")
    [own] = [drone["name"] for drone in queen.call("GET", "/drones").json()["drones"]]

    def status_for(name, path):
        time = "0" * 16 + " " + "0" * 16
        for _ in range(2):
            header = signature.sign(signature.drone_key(TOKEN, name), time, "GET", queen.address, path)
            answer = queen.call("GET", path, headers={"Authorization": header}, token=None)
            time = answer.headers.get("hive-time")
        return answer.status

    for part, content in (("", project.index), ("/pieces/1", packed(b"text"))):
        assert queen.call("GET", project.path + part).body == content
        assert queen.call("GET", project.path + part, token=None).status == 401
        assert queen.call("PUT", project.path + part, content, token=None).status == 401
        assert status_for(own, f"{project.path}{part}?task={task}") == 200
        assert status_for("another", f"{project.path}{part}?task={task}") == 403
        assert status_for(own, f"{other.path}{part}?task={task}") == status_for(own, project.path + part) == 403
    succeed(cluster, "stop", task, "--wait")
    assert status_for(own, f"{project.path}?task={task}") == 403


def test_wrong_bytes_and_paths_are_refused(start, tmp_path):
    cluster, project = start(), Project()
    assert cluster.request("PUT", project.path, project.index[:-1]).status == 400
    assert cluster.request("PUT", project.path, project.index).status == 200
    for body in (b"", b"text", packed(b"test"), packed(b"texts")):
        assert cluster.request("PUT", f"{project.path}/pieces/1", body).status == 400
    assert cluster.request("PUT", f"{project.path}/pieces/2", packed(b"text")).status == 404
    for before, path in ((b"", "../outside"), (b"", f"{tmp_path}/outside"), (entry("l", "a", content=bytes(tmp_path)), "a/outside"),
                         (entry("l", "a", content=bytes(tmp_path / "outside")), "a")):
        project = Project(before + entry("f", path, content=b"text"))
        project.upload(cluster)
        assert "listing is not valid" in cluster.await_task(project.submit(cluster, "true").json()["id"], "failed")["detail"]
    assert not [*tmp_path.rglob("outside"), *pathlib.Path(cluster.directory).rglob("outside")]


def test_a_damaged_cache_is_fetched_again(start):
    cluster = start()
    write("large", noise(MB))
    checksum = shell(cluster, "cksum large", "--copy=.")
    index, *_, piece = sorted(pathlib.Path(cluster.directory, "data1/tasks/pieces").iterdir(),
                              key=lambda path: (not path.suffix, path.stat().st_size))
    for path in index, piece:
        path.write_bytes(path.read_bytes()[:-4] + b"oops")
    assert shell(cluster, "cksum large", "--copy=.") == checksum and fetched(cluster.drones[0])[1] == 1


def test_a_drone_restarts_a_program_from_its_cache_without_queens(start, tmp_path):
    cluster = start()
    write(".hiveignore")
    write("version", "1")
    script = f"cat version >>{tmp_path}/runs; rm version; until rm {tmp_path}/end; do sleep 0.1; done"
    cluster.await_task(succeed(cluster, "run", "--restart=always", "--copy=.", "sh", "-c", script).decode().strip(), "running")
    cluster.queens[0].kill()
    (tmp_path / "end").touch()
    await_(lambda: (tmp_path / "runs").read_text() == "11", "it has run again")


def test_a_slow_fetch_shows_progress_blocks_nothing_and_can_be_stopped(start_cluster):
    cluster = start_cluster(queens=1)
    drone = start_drone(cluster, "--enable-faults")
    cluster.await_drones()
    assert drone.call("PUT", "/faults", {"rules": [{"to": cluster.queens[0].address, "delay_ms": 300}]}).status == 200
    write("large", noise(40 * MB))
    stopped = succeed(cluster, "run", "--replicas=1", "--copy=large", "true").decode().strip()
    await_(lambda: re.search("fetched [1-9]0 %", cluster.task(stopped)["waiting_for"] or ""), "there is progress")
    left = succeed(cluster, "run", "--copy=large", "true").decode().strip()
    Project().upload(cluster)
    cluster.await_task(Project().submit(cluster, "cat", "a").json()["id"])
    succeed(cluster, "stop", stopped, "--wait")
    assert cluster.task(stopped)["state"] == "stopped" and drone.terminate() == 0
    drone.start()
    cluster.await_task(left)


def test_a_project_survives_a_failover_in_its_upload_and_a_restore(start, tmp_path):
    cluster = start(*Cluster.calm_timers(), "--enable-faults", queens=3)
    leader = cluster.await_leader()
    leader.call("PUT", "/faults", {"rules": [{"to": queen.address, "delay_ms": 100} for queen in cluster.followers()]})
    write("hive.yaml", SERVICE)
    write("large", noise(12 * MB))
    write("version", "1")
    with ThreadPoolExecutor() as pool:
        applying = pool.submit(succeed, cluster, "apply")
        await_(lambda: stored_bytes(leader) > MB, "the upload has begun")
        leader.kill()
        applying.result()
    await_output(cluster, b"1")
    succeed(cluster, "snapshot", "save", tmp_path / "backup")
    assert cluster.stop()
    os.chdir(tmp_path)
    shutil.rmtree("project")
    restored = start("--restore", str(tmp_path / "backup"))
    succeed(restored, "tasks", "release", "--all")
    await_(lambda: fetched(restored.drones[0]), "the new drone has the files")
    await_output(restored, b"1")


@pytest.mark.needs("root")
def test_another_user_owns_the_project_but_not_the_cache(start_cluster, tmp_path):
    cluster = start_cluster(queens=1)
    write("a/large", noise(MB), 0o600)
    write(tmp_path / "other")
    os.symlink(tmp_path / "other", "link")
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        drone = cluster.add_drone("--allow=exec", "--data-dir", directory)
        script = "touch $PWD/a/large && test ! -r ../../pieces && find . ! -user nobody"
        assert shell(cluster, script, "--user=nobody", "--copy=.") == b""
        drone.terminate()
    assert (tmp_path / "other").stat().st_uid == 0


@needs_podman
def test_a_container_has_the_project_in_its_working_directory(start_cluster):
    cluster = start_cluster(queens=1)
    write(".hiveignore")
    write("a/b", "text", 0o600)
    with open_engine() as engine:
        import_image(engine, "box", ("sh", "cat"))
        cluster.add_drone("--allow=container", f"--data-dir={cluster.directory}/data", "--engine", engine, f"--engine-args={ENGINE_ARGS}")
        for option in ("--user=1234", "--cwd=/bin"):
            assert shell(cluster, "cat a/b", "--image=box", option, "--copy=.") == b"text"
        for options in ([], ["--cwd=/app"]):
            assert shell(cluster, "echo new >a/c && cat a/c", "--image=box", "--user=1234", *options, "--copy=.") == b"new\n"
        write("../small/file")
        shell(cluster, ": >small/new", "--image=box", "--user=1234", "--copy=../small")
        assert shell(cluster, "cat bin/file", "--image=box", "--cwd=/", "--copy=../small:bin") == b""
        os.symlink("a/b", "link")
        assert shell(cluster, "cat link", "--image=box", "--cwd=/app", "--copy=.") == b"text"


@pytest.mark.parametrize("rules", [b"*.log\n" + "secret\r\n".encode("utf-16-le"), "*.log\r\n".encode("utf-16") + b"secrets\n"])
def test_rules_in_two_encodings_are_refused(rules):
    write(".hiveignore", rules)
    write("hive.yaml", SERVICE)
    result = hive("apply", "--check")
    assert result.returncode == 2 and b".hiveignore" in result.stderr and b"UTF-8" in result.stderr


def test_a_service_with_data_runs_until_its_drone_has_the_new_files(start):
    cluster = start()
    write("hive.yaml", SERVICE.replace("files:", "data: true, files:"))
    for version in 1, 2:
        write("library", noise(2 * MB, version))
        write("version", str(version))
        succeed(cluster, "apply")
        await_output(cluster, b"%d" % version)
    first, second = fetched(cluster.drones[0])
    assert first > 0 and second == 0
