"""What etcd refuses or withholds is never reported as good news, nor as an outage."""

import json
import re

import pytest

from cluster import await_
from mock_etcd import MockEtcd
from terminal import run_hivetop

ROOT = "--user=root:pw"
USERS = {"has_users": True}


@pytest.fixture
def etcd():
    with MockEtcd() as cluster:
        yield cluster


CASES = {
    "well": (USERS, [ROOT], "members 3/3.*WELL"),
    "no majority": (USERS | {"leader": 0, "frozen": {1, 3}}, [ROOT], r"members 1/\?.*NO MAJORITY"),
    "alarm": (USERS | {"alarms": ["memberID:1 alarm:NOSPACE "]}, [ROOT], "NO WRITES.*NOSPACE on m1.*defrag.*disarm"),
    "no user": (USERS, [], r"members 1/\? +leader unknown.*UNKNOWN.*a login is needed.*--user"),
    "no user, at the leader": (USERS | {"leader": 2}, [], r"members 1/\?.*UNKNOWN.*a login is needed"),
    "wrong password": (USERS, ["--user=root:no"], "UNKNOWN.*the login has failed"),
    "login times out": (USERS | {"fails_logins": True, "has_vars": False}, [ROOT], "UNKNOWN.*the login has failed.*DENIED"),
    "frozen": ({"frozen": {3}}, [], "members 2/3.*AT RISK.*m3 does not answer"),
    "replies are lost": ({"matches": {1: 9, 2: 9, 3: 7}}, [], "members 2/3.*AT RISK.*m3: does not keep up"),
    "tunnel": ({"leader": 2, "frozen": {1, 3}}, [], "members 1/3.*UNKNOWN"),
    "learner": ({"learners": {2}}, [], "UNKNOWN +cannot list the members: a learner.*name a voter"),
    "quota": ({"size": 900000}, [], "DEGRADED.*nearly full.*defrag"),
}


@pytest.mark.parametrize("case", CASES)
def test_the_report_of_one_member(etcd, open_terminal, case):
    attributes, options, report = CASES[case]
    vars(etcd).update(attributes)
    terminal = open_terminal()
    terminal.start(etcd.addresses[2], *options)
    terminal.await_text("(?s)" + report.replace(" +", " ").replace(" ", r"\s+"))
    assert etcd.leader or not etcd.logins


def frame_of(*arguments):
    """The first frame that is well."""
    result = await_(lambda: (run := run_hivetop("--json", "--require-well", *arguments)).returncode == 0 and run, "it is well")
    return json.loads(result.stdout)


def test_scripts_get_the_databases_and_can_require_health(etcd):
    etcd.has_users = True
    both = f"{etcd.addresses[1]},{etcd.addresses[2]}"
    for arguments in [both], ["--endpoints", both]:
        frame = frame_of(ROOT, *arguments)
        assert frame["health"]["well"] and frame["health"]["alarms"]["state"] == "observed"
        assert [member["id"] for member in frame["queens"]] == ["1", "2", "3"]
    for member in frame["queens"]:
        assert member["database"] == {"size_bytes": 32768, "used_bytes": 16384, "quota_bytes": 1048576}
        assert (member["version"], member["usage"]["sync_us"]) == ("3.7.1", 2000)
    assert re.search(r"m3 +3 +3.7.1 +32K +16K +1.0M +3% +2.0ms", run_hivetop("--require-well", ROOT, both).stdout.decode())

    refused = run_hivetop("--json", both)
    assert refused.returncode == 0 and json.loads(refused.stdout)["health"]["members"]["state"] == "refused"
    frame = json.loads(refused.stdout)
    assert frame["alarms"] == [] and frame["health"]["alarms"]["state"] == "refused"
    assert (frame["quorum"]["queens"], frame["quorum"]["needed"]) == (2, 2)
    await_(lambda: run_hivetop("--require-well", "--timeout=0.5", both).returncode == 6, "it fails")


def test_a_learner_does_not_keep_the_others_from_logging_in(etcd):
    etcd.has_users, etcd.learners = True, {3}
    assert frame_of(ROOT, etcd.addresses[3], etcd.addresses[2])["quorum"]["queens"] == 2


def test_members_that_advertise_one_address_are_all_counted(etcd, open_terminal):
    etcd.advertised = dict.fromkeys(etcd.addresses, etcd.addresses[1])
    terminal = open_terminal()
    terminal.start(etcd.addresses[1])
    terminal.await_text(r"(?s)members 1/3.*UNKNOWN.*advertise")
    assert frame_of(*etcd.addresses.values())["quorum"]["up"] == 3


def test_leases_that_listings_omit_are_shown_and_kept(etcd, open_terminal):
    holder, waiter = 0x694D77AA9E38260F, 0x194D77AA9E38260F
    etcd.keys = {b"a": (b"old", 0xBEEF), b"lock/%x" % holder: (b"", holder), b"lock/%x" % waiter: (b"", waiter)}
    terminal = open_terminal(columns=120)
    terminal.start(etcd.addresses[1], "--allow-changes")
    terminal.await_text("WELL")
    terminal.press("b")
    terminal.await_text("beef .*old.*\n.*lock/194.*wait.*\n.*lock/694.*h[eo]ld")
    terminal.press("P", "Enter", "2", "Enter")
    terminal.await_text(r"\[ No \(n\) \]")
    terminal.press("y")
    await_(lambda: etcd.keys[b"a"][0] != b"old", "the key is written")
    assert etcd.keys[b"a"] == (b"old2", 0xBEEF)
