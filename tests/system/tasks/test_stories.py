"""A few stories of a user with a database. `make stories` plays hundreds; see tests/stories/run."""

import os
import subprocess
import sys

import pytest
from cluster import ROOT
from releases import V1_3


def tell(*options):
    command = [sys.executable, os.path.join(ROOT, "tests", "stories", "run"), "--jobs", "1", *options]
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


def assert_ends_right(*options):
    told = tell("--no-shorten", *options)
    assert told.returncode == 0 and "of 1 stories, 1 end right" in told.stdout, told.stdout


def test_a_short_story_ends_right():
    assert_ends_right("--play", "alone,change_owner")


@pytest.mark.slow
@pytest.mark.parametrize("seed", [2, 5, 12])
def test_a_seeded_story_ends_right(seed):
    assert_ends_right("--seed", str(seed), "--count", "1", "--without", "crash_during_deploy")  # that step waits for minutes


@pytest.mark.slow
@pytest.mark.parametrize("words", ["shop,overlap:908939", "shop,restore_before_migration", "alone,try_out_on_original"])
def test_a_story_that_ended_wrong_in_1_5_ends_right(words):
    assert_ends_right("--play", words)


@pytest.mark.slow
def test_a_story_that_begins_on_1_4_ends_right():
    """The database returns to its first owner, and then gets the rows of a backup in which db.1.tar is only the original."""
    upgrade = "back_up_before_upgrade,upgrade_queen,upgrade_queen,upgrade_queen,upgrade_drone,upgrade_drone,upgrade_clients"
    restores = "delete_originals,change_owner,back_up,lose_all_machines,restore_rows_from_before_upgrade,restore_cluster_from_before_upgrade"
    assert_ends_right("--upgrade=1.4.0", "--play", f"alone,restore,change_owner,{upgrade},{restores}")


@pytest.mark.slow
def test_a_wrong_story_is_shortened_to_a_script_that_shows_its_fault(tmp_path, state):
    """In version 1.3.0, a service that is tried out takes the application's data, which the user then deletes."""
    told = tell("--programs", V1_3.build() / "bin", "--play", "shop,follow_advice,try_out", "--scripts", tmp_path)
    assert told.returncode == 1 and "# rows: --play shop,try_out is in" in told.stdout, told.stdout
    pasted = subprocess.run(["bash", tmp_path / "rows-try_out.sh"], env={**os.environ, "TMPDIR": state.home},
                            stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    before, _, after = pasted.stdout.partition("db.1 is being deleted")
    assert "WELL" in before and "version:" in after and "row:" not in after, pasted
