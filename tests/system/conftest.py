"""Fixtures of the system tests: clusters that are stopped after each test, whatever its result. Their logs are shown if the
test fails.

The tests run in several processes (pytest-xdist, see tests/run). Tests that share a cluster run in the same process.
"""

import faulthandler
import itertools
import os
import socket
import subprocess
import sys
import tempfile
import threading

import pytest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "lib"))

import http2  # noqa: E402
import releases  # noqa: E402
import strict_json  # noqa: E402
import timings  # noqa: E402
from cluster import HIVE, SLOWNESS, Cluster  # noqa: E402
from launched import CALM_ELECTION, ELECTION, Local, State  # noqa: E402
from needs import need  # noqa: E402
from processes import kill_processes_with, releasing_ports  # noqa: E402
from programs import start_with_drone  # noqa: E402
from quick import beginnings_in  # noqa: E402
from terminal import Terminal  # noqa: E402

TEST_LIMIT_S = 360 * SLOWNESS + 3 * float(os.environ.get("HIVE_TURMOIL_SECONDS", 0))  # only a test that hangs takes so long

# The tests of the API in these files run again over HTTP/2, except for slow ones. With HIVE_TEST_HTTP2=1, all tests do.
BOTH_PROTOCOLS = {"test_kv", "test_txn", "test_idempotency", "test_watch", "test_forwarding", "test_signatures", "test_openapi",
                  "test_faults"}

_open_clusters = []
_numbers = itertools.count(1)


def pytest_configure(config):
    strict_json.install()
    if os.environ.pop("HIVE_BUILD_RELEASES", None):  # see tests/run
        releases.build_all()  # beside other tests, that can take longer than one test may
    os.environ.setdefault("HIVE_TLS_CA", "")  # whatever cluster this machine has joined
    os.environ["PODMAN_IGNORE_CGROUPSV1_WARNING"] = "1"  # Podman 5 would put that warning before the output of each container
    state = tempfile.TemporaryDirectory(prefix="hive-state-")  # noqa: SIM115 (lives as long as this process)
    config.add_cleanup(state.cleanup)
    os.environ["XDG_STATE_HOME"] = state.name  # not the user's own clusters and tasks
    config.addinivalue_line("markers", "cluster: the options of the nodes of the fixture")
    config.addinivalue_line("markers", "elections: its clusters have the usual, short timers")
    config.addinivalue_line("markers", "needs: root, or optional programs; see tests/lib/needs.py")
    config.addinivalue_line("markers", "quick: listed in quick.txt")
    config.addinivalue_line("markers", "slow: takes several seconds, and is started before the others")
    config.addinivalue_line("markers", "xdist_group: tests of the same group run in the same process")


def pytest_sessionstart(session):
    if not os.access(HIVE, os.X_OK):
        pytest.exit(f"{HIVE} is missing: run make first, or set HIVE_BUILD", returncode=2)


def pytest_generate_tests(metafunc):
    is_chosen = metafunc.module.__name__ in BOTH_PROTOCOLS and not metafunc.definition.get_closest_marker("slow")
    if is_chosen or os.environ.get("HIVE_TEST_HTTP2"):
        metafunc.parametrize("protocol", ["http1", pytest.param("http2", marks=pytest.mark.needs("h2"))], indirect=True, scope="module")


@pytest.fixture(autouse=True, scope="module")
def protocol(request):
    with pytest.MonkeyPatch.context() as patch:
        if getattr(request, "param", None) == "http2":
            patch.setattr("cluster.connect", http2.Connection)
        yield


@pytest.hookimpl(tryfirst=True)  # must run before xdist reads the groups
def pytest_collection_modifyitems(items):
    """Runs long tests first, so that the processes finish at about the same time."""
    if results := os.environ.pop("HIVE_EXCEPT_PASSED", None):  # see tests/run
        passed = timings.passed(results)
        items[:] = [item for item in items if f"{item.path.stem}::{item.name}" not in passed]
    for item in items:
        if item.name.startswith(beginnings_in(item.path)) and "[http2" not in item.name:
            item.add_marker(pytest.mark.quick)
        if "shared" in item.fixturenames:
            item.add_marker(pytest.mark.xdist_group(item.module.__name__))
    items.sort(key=lambda item: item.get_closest_marker("slow") is None)


@pytest.hookimpl(tryfirst=True)  # before any fixture
def pytest_runtest_setup(item):
    for marker in item.iter_markers("needs"):
        need(*marker.args)


@pytest.fixture(autouse=True)
def ends_in_time_and_with_its_processes():
    """Whatever the test has started and not ended is killed: daemons, too, and also if the test fails. If it takes too long, its
    processes are killed first, which ends most tests; one that hangs all the same ends with this process, and pytest-xdist
    starts another. No signals: pytest-xdist does not always run tests on the main thread."""
    name = f"{os.getpid()}-{next(_numbers)}"
    limit = threading.Timer(TEST_LIMIT_S, kill_processes_with, ("HIVE_TEST", name))
    limit.daemon = True
    limit.start()
    faulthandler.dump_traceback_later(2 * TEST_LIMIT_S, exit=True)
    os.environ["HIVE_TEST"] = name
    with releasing_ports():
        yield
        faulthandler.cancel_dump_traceback_later()
        is_late = not limit.is_alive()
        limit.cancel()
        del os.environ["HIVE_TEST"]
        kill_processes_with("HIVE_TEST", name)
    assert not is_late, f"the test took longer than {TEST_LIMIT_S} s"


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    if report.failed:
        for cluster in _open_clusters:
            for node in cluster.nodes:
                if os.path.exists(node.log_path):
                    report.sections.append((f"log of {node.name} {node.address}", node.log_tail()))


def _opened(directory, options):
    cluster = Cluster(directory, **options)
    _open_clusters.append(cluster)
    return cluster


def _close(cluster):
    try:
        with cluster:
            pass
    finally:
        _open_clusters.remove(cluster)


@pytest.fixture
def start_cluster(tmp_path, mount_disk, request):
    """start_cluster(queens=3, drones=0, …): a cluster for one test, which may break it. It is ready, unless wait=False, and has
    calm timers, unless the test is marked `elections`. It depends on mount_disk so that its nodes are stopped before their disks
    are unmounted."""
    clusters = []

    def start(queen_options=(), wait=True, **options):
        is_brisk = request.node.get_closest_marker("elections") or options.get("queens") == 1  # which would only restart later
        timers = [] if is_brisk else Cluster.calm_timers()
        clusters.append(_opened(tmp_path / f"cluster-{len(clusters) + 1}", {"queen_options": [*timers, *queen_options], **options}))
        return clusters[-1].await_ready() if wait else clusters[-1]

    yield start
    errors = []
    for cluster in clusters:
        try:
            _close(cluster)
        except AssertionError as error:
            errors.append(str(error))
    assert not errors, errors


@pytest.fixture
def cluster(start_cluster, request):
    """One queen, and one drone that runs programs. pytest.mark.cluster(queen=[…], drone=[…]) gives them options."""
    marker = request.node.get_closest_marker("cluster")
    return start_with_drone(start_cluster, **(marker.kwargs if marker else {}))


@pytest.fixture(scope="module")
def shared(tmp_path_factory, protocol):
    """Three queens and two drones for all tests of a file and protocol. They must leave all nodes running, and so can
    rely on their leader."""
    options = {"queens": 3, "drones": 2, "queen_options": [*Cluster.calm_timers(), "--election-timeout", "3s-4s"]}
    cluster = _opened(tmp_path_factory.mktemp("shared"), options)
    yield cluster.await_ready()
    _close(cluster)


@pytest.fixture(autouse=True)
def own_configuration(tmp_path, monkeypatch):
    """Dashboards must not use the settings of the developer or of other tests."""
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))


@pytest.fixture
def mount_disk():
    """mount_disk(path, "size=1m"): a new directory with a small disk of its own. Skips the test if mounting is not allowed."""
    disks = []

    def mount(path, options):
        os.mkdir(path)
        if subprocess.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", path], check=False, capture_output=True).returncode:
            pytest.skip("cannot mount a disk here")
        disks.append(path)
        return path

    yield mount
    for path in disks:
        subprocess.run(["umount", "--lazy", path], check=True)


@pytest.fixture
def start_local(tmp_path, request):
    """start_local(queens=3, drones=2): a cluster of the launcher, in which q1 has won the first election."""
    clusters = []

    def start(**options):
        clusters.append(Local(tmp_path, election=ELECTION if request.node.get_closest_marker("elections") else CALM_ELECTION, **options))
        return clusters[-1]

    yield start
    for cluster in clusters:
        cluster.stop(at_once=True)


@pytest.fixture
def dead_address():
    """An address that refuses connections: its port is bound, so nothing else can listen there."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reserved.getsockname()[1]}"


@pytest.fixture
def open_terminal():
    """open_terminal(environment, columns=80, rows=24, …): a shell on a terminal."""
    terminals = []

    def open_it(environment=os.environ, **options):
        terminals.append(Terminal(dict(environment), **options))
        return terminals[-1]

    yield open_it
    for terminal in terminals:
        terminal.close()


@pytest.fixture
def state(request):
    """A state directory for the launchers of one test."""
    state = State(ELECTION if request.node.get_closest_marker("elections") else CALM_ELECTION)
    yield state
    state.close()
