"""`launcher --apply`: a cluster with an application."""

import pytest
from cluster import await_, hive


@pytest.fixture
def options(tmp_path):
    (tmp_path / "hive.yaml").write_text(f"name: shop\njobs: {{setup: {{command: [mkdir, '{tmp_path}/ran']}}}}")
    return "--queens", "1", "--drones", "1", "--apply", str(tmp_path / "hive.yaml")


def test_the_application_starts_with_the_cluster(state, options, tmp_path):
    launcher = state.start(*options)
    await_(lambda: "Ctrl-C here" in launcher.text, "it follows the cluster")
    assert "shop is ready" in launcher.text and (tmp_path / "ran").exists()
    assert launcher.end() == 0


def test_the_logs_of_an_application_that_fails_can_be_read(state, options, tmp_path):
    (tmp_path / "ran").mkdir()
    assert "has not succeeded" in state.refused(*options, status=1)
    assert b"mkdir" in hive("logs", "setup", environment=state.environment).stdout
    state.order("stop")


def test_a_wrong_file_starts_no_cluster(state, options, tmp_path):
    (tmp_path / "hive.yaml").write_text("networks: {}")
    assert "hive.yaml:1: networks" in state.refused(*options, status=2)
    assert hive("status", environment=state.environment).returncode == 3
