"""Descriptions of tasks between releases: the same file means the same, and new fields reach no old node."""

import json
import subprocess

import pytest
from cluster import HIVE
from releases import V1_1, each_release
from task_fields import OF_CLIENT, example, table

pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("releases")]


def application_with_every_key(release):
    application = {"name": "shop", "services": {}, "jobs": {}}
    for field in table():
        if not field["key"] or field["since"] > release.version[1] or field["name"] in OF_CLIENT:
            continue
        entry = {"command": "serve $PORT_a", "env_file": "a.env", "check": {"tcp": field["needs_check"]}}
        if field["of_containers"] and field["name"] != "rootfs":
            entry["image"] = "box"
        is_job = field["of_jobs"] or field["name"] == "restart"
        if is_job:
            entry["schedule"] = "0 3 29 2 *"
        outer, _, key = field["key"].rpartition(".")
        (entry[outer] if outer else entry)[key] = example(field)[1]
        application["jobs" if is_job else "services"][field["name"]] = entry
    application["services"]["bare"] = {"image": "box", "tty": False, "ports": [], "publish": {}, "files": []}
    application["jobs"]["once"] = {"image": "box", "command": []}
    return application


@each_release(since=V1_1)
def test_an_application_of_a_release_is_unchanged(start_cluster, tmp_path, release):
    cluster = start_cluster(queens=1, program=release.program())
    queen = cluster.await_leader()
    (tmp_path / "page").write_text("text")
    (tmp_path / "a.env").write_text('U=me\nURL=pg://${U}@db # comment\nQUOTED="a\\tb\\a$$"\n')
    (tmp_path / "hive.yaml").write_text(json.dumps(application_with_every_key(release)))

    def actions(program):
        command = [program, "apply", "--json", "--connect", queen.address]
        report = json.loads(subprocess.check_output(command, cwd=tmp_path, env=cluster.environment))
        return {task["name"]: task["action"] for task in report["tasks"]}

    created = actions(release.program())
    assert len(created) > 30 and set(created.values()) == {"create"}
    assert actions(HIVE) == dict.fromkeys(created, "keep")
    queen.terminate()
    queen.program = HIVE
    queen.start()
    assert actions(HIVE) == dict.fromkeys(created, "keep")
