"""The orders of a leader, and the answers of a drone. The tests send them themselves, after the only queen has ended."""

import os
import pathlib
import shutil
import signal

import pytest
from cluster import await_
from processes import is_alive
from programs import start_with_drone


class Leader:
    def __init__(self, cluster):
        [self.drone], [queen] = cluster.drones, cluster.queens
        self.directory = pathlib.Path(cluster.directory, "data1")
        self.cluster = await_(lambda: self.drone.health().get("cluster"), "the drone knows its cluster")
        self.leadership = {"cluster": self.cluster, "term": 100, "queen": queen.address, "attempt": 1}
        queen.kill()

    def order(self, number, script, spec=None, **terms):
        program = {"argv": ["sh", "-c", script], **(spec or {})}
        body = {**self.leadership, "id": f"task-{number}", "exec": program, "protocol": 2, **terms}
        return self.drone.call("POST", "/do_task", body)

    def stop(self, number):
        self.drone.call("POST", f"/tasks/task-{number}/stop", self.leadership)
        await_(lambda: self.peek(number)["state"] == "stopped", "it has stopped")

    def peek(self, number):
        """Without the token, so that the result does not count as delivered."""
        return self.drone.call("GET", f"/tasks/task-{number}", token=None).json()

    def await_words(self, number, count):
        def read():
            words = self.drone.call("GET", f"/tasks/task-{number}/output").json()["output"].split()
            return len(words) >= count and words

        return await_(read, f"it has printed {count} words")

    def delete(self, name, term=100):
        return self.drone.call("DELETE", f"/data/{name}?cluster={self.cluster}&term={term}").status


@pytest.fixture
def leader(start_cluster):
    return Leader(start_with_drone(start_cluster))


def test_started_and_ready_are_reported_separately_also_by_the_next_drone(leader, tmp_path):
    answer = leader.order(1, "exec sleep 600", {"check": f"test -e {tmp_path}/go", "ports": ["a"]}).json()
    assert (answer["state"], answer["ready"], list(answer["ports"])) == ("running", False, ["a"])
    leader.drone.restart()
    await_(lambda: leader.peek(1) == answer, "it is adopted")
    (tmp_path / "go").touch()
    del answer["ready"]
    await_(lambda: leader.peek(1) == answer, "it is ready")


def test_an_older_leader_gets_no_answer_before_the_program_is_ready(leader, tmp_path):
    second_time = f"test -e {tmp_path}/checked || ! touch {tmp_path}/checked"
    answer = leader.order(1, "exec sleep 600", {"check": second_time}, protocol=0).json()
    assert answer["state"] == "running" and "ready" not in answer


def test_a_program_outlives_its_drone_for_as_long_as_the_order_says(leader):
    pids = []
    for number, keep_ms in enumerate([0, 600_000, 1500], 1):
        leader.order(number, "echo $$; exec sleep 600", keep_ms=keep_ms)
        pids.append(int(leader.await_words(number, 1)[0]))
    leader.drone.kill()
    await_(lambda: not is_alive(pids[2]), "the last one has ended")
    assert is_alive(pids[0]) and is_alive(pids[1])


def test_a_drone_without_a_leader_restarts_a_program_with_its_ports_and_output(leader):
    ports = leader.order(1, "echo $$ $PORT_a; exec sleep 600", {"ports": ["a"]}, restart="always").json()["ports"]
    os.kill(int(leader.await_words(1, 2)[0]), signal.SIGKILL)
    second = leader.await_words(1, 4)[2]
    leader.drone.restart()
    await_(lambda: leader.peek(1).get("restarts") == 1, "it is adopted")
    os.kill(int(second), signal.SIGKILL)
    assert leader.await_words(1, 6)[1::2] == [str(ports["a"])] * 3
    await_(lambda: leader.peek(1).get("restarts") == 2, "the restart is counted")
    answer = leader.peek(1)
    assert (answer["state"], answer["ports"]) == ("running", ports) and "SIGKILL" in answer["detail"]


def test_a_drone_restarts_only_what_the_policy_allows(leader, tmp_path):
    wait = f"echo run; until test -e {tmp_path}/go; do sleep 0.05; done"
    for number, (policy, code) in enumerate([("never", 1), ("on-failure", 0), ("on-failure", 1), ("always", 0)], 1):
        leader.order(number, f"{wait}; exit {code}", restart=policy)
    (tmp_path / "go").touch()
    leader.await_words(3, 3)
    leader.await_words(4, 3)
    assert leader.await_words(1, 1) == leader.await_words(2, 1) == ["run"]


def test_data_has_one_user_at_a_time_and_stays_until_it_is_deleted(leader):
    script = 'echo x >> "$FILE"; wc -l < "${HIVE_DATA}/runs"; exec sleep 600'
    spec = {"env": {"FILE": "$HIVE_DATA/runs"}}
    for number in (1, 2):
        leader.order(number, script, spec, data="db.1")
        assert leader.await_words(number, 1) == [str(number)]
        assert leader.order(3, script, spec, data="db.1").status == leader.delete("db.1") == 503
        leader.stop(number)
    assert leader.delete("db.1", term=99) == 409
    assert leader.delete("db.1") == leader.delete("db.1") == 200
    await_(lambda: os.listdir(leader.directory / "service-data") == [".id"], "the files are removed")
    leader.order(3, script, spec, data="db.1")
    assert leader.await_words(3, 1) == ["1"]


def test_the_name_of_data_is_no_path(leader):
    for name in ("../tasks", "a/b", ".id", "x" * 96):
        assert leader.order(1, "true", data=name).status == leader.delete(name.replace("/", "%2F")) == 400


def test_the_id_of_the_store_lasts_as_long_as_the_data(leader):
    def store_after_restart():
        leader.drone.restart()
        return await_(lambda: leader.drone.health()["allow"].get("store"), "it has a store")

    assert leader.order(1, "true", data="db.1", store="0" * 16).status == 500
    first = leader.drone.health()["allow"]["store"]
    assert store_after_restart() == first
    shutil.rmtree(leader.directory / "service-data")
    assert store_after_restart() != first
