"""PostgreSQL, started as in docs/data.md, keeps every acknowledged row through moves, a restart and a restore."""

import concurrent.futures
import itertools
import json
import os
import pathlib
import re
import subprocess
import threading

import pytest
from cluster import HIVE, PATIENCE_S, ROOT, await_, free_port
from needs import path_of

PASSWORD = "for-a-test"


class Database:
    def __init__(self):
        self.programs = os.path.dirname(os.path.realpath(path_of("initdb")))
        self.port = free_port()
        self.acknowledged = set()
        self.is_ending = threading.Event()

    def application(self):
        page = pathlib.Path(ROOT, "docs/data.md").read_text(encoding="utf-8")
        text = re.search(r"(?s)## Run PostgreSQL.*?```yaml\n(.*?)```", page)[1]
        text = text.replace("5432", str(self.port)).replace("initdb", "initdb --no-sync")
        if os.geteuid() == 0:
            text += "    user: postgres\n    working_dir: /\n"
        return text

    def query(self, text):
        """The words of the answer, or None."""
        command = [f"{self.programs}/psql", "-XAt", f"postgresql://postgres:{PASSWORD}@127.0.0.1:{self.port}", "-c", text]
        result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        return None if result.returncode else result.stdout.split()

    def write(self):
        for number in itertools.count():
            if self.query(f"insert into orders values ({number})"):
                self.acknowledged.add(str(number))
            if self.is_ending.wait(0.01):
                return

    def await_writes(self):
        wanted = len(self.acknowledged) + 20
        await_(lambda: len(self.acknowledged) >= wanted, "more rows are acknowledged")

    def missing(self):
        return self.acknowledged - set(await_(lambda: self.query("select * from orders"), "it answers"))


@pytest.mark.needs("initdb")
def test_no_acknowledged_row_is_lost(state, tmp_path):
    def hive(*arguments):
        result = state.run(*arguments, f"--timeout={PATIENCE_S}s", program=HIVE)
        assert result.returncode == 0, result
        return result.stdout

    os.chmod(state.home, 0o711)  # for a root that may not mount
    state.environment.update(PGPASSWORD=PASSWORD, LC_ALL="C")
    database, launcher = Database(), state.cluster(3, 2, "--name", "shop")
    (tmp_path / "hive.yaml").write_text(database.application())
    hive("apply", tmp_path / "hive.yaml")
    await_(lambda: database.query("create table if not exists orders (number int)"), "it runs", 3 * PATIENCE_S)
    first = json.loads(hive("data", "--json"))["directories"][0]["drone_name"]
    second = "d2" if first == "d1" else "d1"
    assert "hive data move" in state.order("remove", first, status=6)
    with concurrent.futures.ThreadPoolExecutor() as threads:
        writer = threads.submit(database.write)
        try:
            for drone in (second, first, second):
                database.await_writes()
                hive("data", "move", "shop/db.1", drone)
            state.order("remove", first)
            database.await_writes()
            state.order("stop")
            assert launcher.await_end() == 0
            launcher = state.start("--name", "shop").await_ready()
            database.await_writes()
        finally:
            database.is_ending.set()
        writer.result()
    assert not database.missing()

    hive("snapshot", "save", tmp_path / "state")
    hive("data", "save", "db.1", tmp_path / "db.tar")
    assert launcher.end() == 0
    launcher = state.cluster(1, 1, "--name", "copy", "--restore", str(tmp_path / "state"))
    hive("data", "restore", "db.1", tmp_path / "db.tar", "d1")
    hive("tasks", "release", "--all")
    assert len(database.acknowledged) >= 100 and not database.missing()
    assert launcher.end() == 0
