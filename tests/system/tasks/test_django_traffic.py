"""A Django project with all its packages, and PostgreSQL, on three hosts that share no folder. It is deployed, edited,
broken and rolled back, and answers every request."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest
from certificates import Authority
from cluster import PATIENCE_S, Cluster, call, hive
from hosts import needs_hosts, open_network
from needs import path_of
from traffic import Traffic

pytestmark = [pytest.mark.slow, needs_hosts, pytest.mark.needs("django-admin", "gunicorn", "initdb")]

PYTHON = "/usr/bin/python3"
PACKAGES = ["django", "asgiref", "sqlparse", "psycopg2", "gunicorn", "pytz", "packaging", "pkg_resources"]
FIND = "import importlib.util as u, sys; print(*(s.origin for s in map(u.find_spec, sys.argv[1:]) if s))"

SOURCES = {
    ".hiveignore": "__pycache__/\nhive.yaml\n",
    "guests/__init__.py": "",
    "guests/settings.py": """
SECRET_KEY = "for a test"
ALLOWED_HOSTS = ["*"]
ROOT_URLCONF = "guests.urls"
INSTALLED_APPS = ["guests"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "NAME": "postgres", "USER": "nobody",
                         "CONN_MAX_AGE": None}}
""",
    "guests/models.py": """
from django.db import models

class Visit(models.Model):
    pass
""",
    "guests/urls.py": """
import django
from django.http import HttpResponse
from django.urls import path
from guests.models import Visit

urlpatterns = [
    path("", lambda request: HttpResponse(f"visit {Visit.objects.create().id}")),
    path("health", lambda request: HttpResponse(f"first {django.__file__}")),
]
""",
}

DATABASE = """set -e; export PGDATA=$HIVE_DATA/db
test -d $PGDATA || { initdb --no-sync -E UTF8 -A trust; echo 'host all all samenet trust' >>$PGDATA/pg_hba.conf; }
exec postgres -h 0.0.0.0 -p $PORT_db -k '' """


def application():
    """With -S, Python does not see the packages of its host."""
    code = {"files": ["."], "environment": {"PYTHONPATH": "vendor", "DJANGO_SETTINGS_MODULE": "guests.settings"}}
    database = {"command": ["sh", "-c", DATABASE], "user": "nobody", "data": True, "publish": {"db": 5432},
                "environment": {"PATH": f"{os.path.dirname(path_of('initdb'))}:/usr/bin:/bin", "LC_ALL": "C"},
                "check": {"command": "pg_isready -h 127.0.0.1 -p $PORT_db"}, "stop_grace_period": "1s"}
    web = {"command": [PYTHON, "-S", "-m", "gunicorn", "--bind=0.0.0.0:$PORT_http", "django.core.wsgi:get_wsgi_application()"],
           "replicas": 3, "publish": {"http": "0.0.0.0:8000"}, "check": {"http": "/health"}, "depends_on": ["migrate"], **code}
    migrate = {"command": [PYTHON, "-S", "-m", "django", "migrate", "--run-syncdb"], "depends_on": ["db"], **code}
    return {"name": "guests", "services": {"db": database, "web": web}, "jobs": {"migrate": migrate}}


def create_project(folder):
    for origin in subprocess.check_output([PYTHON, "-c", FIND, *PACKAGES], text=True).split():
        package = pathlib.Path(origin).parent
        shutil.copytree(package, folder / "vendor" / package.name, symlinks=True)
    (folder / "guests").mkdir()
    for name, text in {**SOURCES, "hive.yaml": json.dumps(application())}.items():
        (folder / name).write_text(text)


@pytest.fixture
def home():
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        yield pathlib.Path(directory)


@pytest.fixture
def machines(home, tmp_path):
    """Each node has an empty file system of its own at `home`, where the client has the project."""

    class Machines(Cluster):
        def _node(self, *arguments):
            node = super()._node(*arguments)
            node.arguments += ["--data-dir", str(home / "data")]
            node.wrapper = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o mode=755 none "$0" && exec "$@"', home]
            return node

    with open_network(3) as network:
        authority = Authority(tmp_path)
        tls = authority.options(hosts=[host.ip for host in network.hosts])
        with Machines(tmp_path / "nodes", drones=3, hosts=network.hosts, queen_options=[*tls, *Cluster.calm_timers()],
                      drone_options=[*tls, "--allow=exec"], authority=authority.path) as cluster:
            cluster.await_drones()
            yield cluster


def test_deploy_edit_break_and_roll_back_without_a_failed_request(machines, home):
    project, addresses = home / "project", [f"{host.ip}:8000" for host in machines.hosts]
    environment = {**machines.environment, "HIVE_TLS_CA": machines.authority,
                   "HIVE_CONNECT": ",".join(queen.address for queen in machines.queens)}

    def verb(*arguments, status=0):
        result = hive(*arguments, environment=environment, timeout=6 * PATIENCE_S)
        assert result.returncode == status, result
        return result.stdout.decode()

    def edit_and_apply(name, old, new, status=0):
        (project / name).write_text((project / name).read_text().replace(old, new))
        return verb("apply", project / "hive.yaml", "--wait", status=status)

    def check_version(wanted):
        for address in addresses * 3:
            version, origin = call(address, "GET", "/health", token=None).body.decode().split()
            assert version == wanted and origin.startswith(f"{home}/data/tasks/") and not os.path.exists(origin)

    create_project(project)
    verb("apply", project / "hive.yaml", "--wait")
    check_version("first")
    with contextlib.closing(Traffic(addresses, pause_s=0.05)) as traffic:
        assert verb("apply", project / "hive.yaml").count("unchanged") == 3
        assert "web: updated\n  ~ file guests/urls.py\n" in edit_and_apply("guests/urls.py", "first", "second")
        traffic.goes_on("an edit")
        check_version("second")
        assert "web: updated" in edit_and_apply("vendor/gunicorn/__main__.py", "run(", "broken(", status=1)
        traffic.goes_on("a broken package")
        check_version("second")
        shutil.rmtree(project)
        machines.await_leader().kill()
        verb("rollback", "web", "--to=1", "--wait")
        traffic.goes_on("a rollback without the sources and the leader")
        check_version("first")
    for client in traffic.clients:
        client.result()
    assert sorted(traffic.visits) == list(range(1, len(traffic.visits) + 1)), "PostgreSQL has counted each request once"
    print(len(traffic.visits), "requests")
