"""Scripts around the launcher's faults that work in 1.6.0 or 1.7.0. Each runs on its release and on the present programs."""

import json
import pathlib

import pytest
from cluster import HIVE, PATIENCE_S, await_
from launched import LAUNCHER
from releases import V1_6, V1_7


@pytest.fixture(params=["1.6.0", "present"])
def programs(request):
    """The directory of the programs."""
    return pathlib.Path(LAUNCHER if request.param == "present" else V1_6.program()).parent


@pytest.mark.parametrize("harsh", [[], ["--harsh"]], ids=["mild", "harsh"])
def test_a_set_up_without_retries_reaches_every_queen(state, programs, harsh):
    script = 'for queen in $(echo "$HIVE_CONNECT" | tr , " "); do curl -fsS "http://$queen/healthz"; done'
    options = ["--queens=3", "--drones=0", "--chaos", "--kinds=kill", "--every=1h", "--seed=1", *harsh]
    result = state.run("run", *options, "--", "sh", "-ec", script, program=programs / "launcher")
    assert result.returncode == 0 and "0 faults were injected" in result.stderr, result


def test_a_suite_of_1_7_still_passes_and_can_have_its_former_timing(state):
    def paused_at_start(launcher, *timing):
        options = ["--queens=3", "--drones=0", "--chaos", "--kinds=pause", "--every=1h", "--seed=1", *timing]
        script = f'cat "$XDG_STATE_HOME/hive/$HIVE_CLUSTER/cluster.json"; {HIVE} put a 1 --timeout={PATIENCE_S}s >&2'
        result = state.run("run", *options, "--", "sh", "-ec", script, program=launcher)
        assert result.returncode == 0, result
        return [node["name"] for node in json.loads(result.stdout)["nodes"] if node["state"] == "paused"]

    assert paused_at_start(LAUNCHER) == []
    assert paused_at_start(LAUNCHER, "--first-fault=0") == paused_at_start(V1_7.program("launcher")) != []


@pytest.mark.parametrize("release", [V1_7, None], ids=["1.7.0", "present"])
def test_with_the_timing_of_1_7_a_patient_set_up_hides_the_outage_from_the_tests(state, release):
    """The summary reports an outage, although no fault is left when the tests begin. That is why the default differs."""
    launcher, timing = (release.program("launcher"), []) if release else (LAUNCHER, ["--first-fault=0"])
    options = ["--queens=3", "--drones=0", "--chaos", "--harsh", "--kinds=kill", "--every=1h", *timing]
    script = f"until {HIVE} put set-up 1; do :; done; {HIVE} put test 1 --timeout=5s"
    result = state.run("run", *options, "--", "sh", "-ec", script, program=launcher)
    assert result.returncode == 0 and "the majority was lost" in result.stderr, result


def test_a_cluster_with_a_small_delay_has_a_spare_queen_and_survives_its_loss(state, programs):
    """The delay is small only for the election timeout of this cluster, which hivetop has to learn from the queens."""
    state.cluster(3, 0, "--election-timeout=1s-2s")
    state.order("delay", "queens", "queens", "100ms")
    await_(lambda: json.loads(state.run("--json", program=programs / "hivetop").stdout)["quorum"]["spare"] == 1, "one queen is spare")
    state.order("kill", "q1")
    result = state.run("put", "a", "1", f"--timeout={PATIENCE_S}s", program=programs / "hive")
    assert result.returncode == 0, result
