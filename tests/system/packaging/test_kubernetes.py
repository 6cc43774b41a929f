"""share/kubernetes: a real API server accepts the files, and the pods that they describe form a cluster.

The API server and etcd come from conda-forge; share/tools/install-dependencies kubernetes puts them into build/kubernetes.
"""

import contextlib
import http.client
import json
import os
import re
import shutil
import ssl
import subprocess

import pytest
from cluster import HIVE, PATIENCE_S, ROOT, TOKEN, Node, await_
from hosts import Network, needs_hosts
from needs import path_of
from processes import free_ports

FOLDER = os.path.join(ROOT, "share", "kubernetes")
TOOLS = {name: path_of(name, "kubernetes") for name in ("kubectl", "kube-apiserver", "etcd", "openssl")}

pytestmark = [
    pytest.mark.needs("kubectl", "kube-apiserver", "etcd"),
    pytest.mark.xdist_group("kubernetes"),
]


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory):
    """kubectl(*arguments, stdin=None) runs it with an API server for these tests."""
    directory, port = tmp_path_factory.mktemp("kubernetes"), free_ports(3)
    etcd, peers = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
    key, tokens = directory / "key", directory / "tokens"
    subprocess.run([TOOLS["openssl"], "genrsa", "-out", key, "2048"], check=True, capture_output=True)
    tokens.write_text("secret,admin,admin,system:masters\n")
    servers = [
        [TOOLS["etcd"], "--data-dir", directory / "etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
         "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", f"default={peers}"],
        [TOOLS["kube-apiserver"], "--etcd-servers", etcd, "--bind-address", "127.0.0.1", "--secure-port", str(port + 2),
         "--cert-dir", directory, "--service-account-issuer", "https://hive.invalid", "--service-account-key-file", key,
         "--service-account-signing-key-file", key, "--token-auth-file", tokens, "--service-cluster-ip-range", "10.0.0.0/24",
         "--authorization-mode", "AlwaysAllow", "--disable-admission-plugins", "ServiceAccount"],
    ]  # fmt: skip
    command = [TOOLS["kubectl"], f"--server=https://127.0.0.1:{port + 2}", "--insecure-skip-tls-verify", "--token=secret",
               f"--cache-dir={directory / 'cache'}"]  # fmt: skip

    def run(*arguments, stdin=None):
        return subprocess.run([*command, *arguments], input=stdin, capture_output=True, text=True, check=False,
                              timeout=PATIENCE_S, env={**os.environ, "KUBECONFIG": "/dev/null"})  # fmt: skip

    with contextlib.ExitStack() as stack, open(directory / "log", "w", encoding="utf-8") as log:
        for server in servers:
            process = stack.enter_context(subprocess.Popen(server, stdout=log, stderr=log, cwd=directory))
            stack.callback(process.kill)
        await_(lambda: run("get", "--raw", "/readyz").stdout == "ok", "the API server is ready", 2 * PATIENCE_S)
        yield run


def apply(kubectl, *arguments, **options):
    return kubectl("apply", "--dry-run=server", "--validate=strict", *arguments, **options)


def test_the_api_server_accepts_the_files_and_no_others(kubectl):
    accepted = apply(kubectl, "-f", FOLDER)
    assert accepted.returncode == 0, accepted
    assert len(accepted.stdout.splitlines()) == 4
    with open(os.path.join(FOLDER, "queens.yaml"), encoding="utf-8") as file:
        wrong = file.read().replace("readinessProbe", "readyProbe")
    assert "unknown field" in apply(kubectl, "-f", "-", stdin=wrong).stderr


def authority_command():
    """The one in the documentation."""
    with open(os.path.join(ROOT, "docs", "kubernetes.md"), encoding="utf-8") as file:
        return re.search(r"^openssl req (?:.*\\\n)*.*$", file.read(), re.MULTILINE).group().replace("\\\n", "").split()


class Pod(Node):
    """Runs the containers of a template on a host of the network, where the names of all pods are known. `secrets` is a directory
    with a directory for each secret."""

    def __init__(self, name, template, host, directory, names, secrets):
        [container] = template["spec"]["containers"]
        assert container["imagePullPolicy"] == "IfNotPresent", "a restart must not need the registry"
        fields = {"metadata.name": name, "status.podIP": host.ip}
        variables = {"XDG_STATE_HOME": f"{directory}/{name}/state"}
        self.volume = f"{directory}/{name}/data"
        for variable in container["env"]:
            source = variable.get("valueFrom", {})
            field, secret = source.get("fieldRef", {}).get("fieldPath"), source.get("secretKeyRef")
            value = re.sub("^/data", self.volume, variable.get("value", "")) or fields.get(field)
            variables[variable["name"]] = value or (secrets / secret["name"] / secret["key"]).read_text()
        self.init = [[word.replace("/data", self.volume).replace("/authority", str(secrets / "hive")) for word in init["command"]]
                     for init in template["spec"].get("initContainers", [])]  # fmt: skip
        arguments = [argument.replace("=/data", f"={self.volume}") for argument in container["args"]]
        for variable, value in variables.items():
            arguments = [argument.replace(f"$({variable})", value) for argument in arguments]
        assert container["command"] == ["hive"] and "$(" not in "".join(arguments)
        port = container["ports"][0]["containerPort"]
        super().__init__(name, "pod", f"{host.ip}:{port}", arguments, directory, {**os.environ, **variables})
        self.probes = {probe: container[probe]["httpGet"] for probe in container if probe.endswith("Probe")}
        assert {get["scheme"] for get in self.probes.values()} == {"HTTPS"}
        self.host = host
        self.wrapper = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', names]

    def start(self):
        for command in self.init:
            subprocess.run(command, check=True)
        super().start()

    def passes(self, probe):
        """Like Kubernetes, does not look at the certificate."""
        connection = http.client.HTTPSConnection(self.address, context=ssl._create_unverified_context(), timeout=5)
        connection.request("GET", self.probes[probe]["path"])
        status = connection.getresponse().status
        connection.close()
        return status == 200


@needs_hosts
def test_the_pods_form_a_cluster_that_can_grow(kubectl, tmp_path):
    templates = {}
    for item in json.loads(apply(kubectl, "-f", FOLDER, "-o", "json").stdout)["items"]:
        if "template" in item["spec"]:
            templates[item["metadata"]["name"]] = item["spec"]["template"]
    network, pods = Network(5), []
    try:
        names = tmp_path / "names"
        names.write_text("".join(f"{host.ip} hive-queen-{n}.hive-queens\n" for n, host in enumerate(network.hosts[:4])))

        secrets = tmp_path / "secrets"
        for secret in ("hive", "hive-drone"):
            (secrets / secret).mkdir(parents=True)
        (secrets / "hive" / "token").write_text(TOKEN)
        subprocess.run(authority_command(), check=True, capture_output=True, cwd=secrets / "hive")

        def start(name, kind, host):
            pods.append(Pod(name, templates[kind], host, str(tmp_path), str(names), secrets))
            pods[-1].start()
            return pods[-1]

        def run(pod, *words):  # like kubectl exec
            command = [*pod.host.enter, *pod.wrapper, HIVE, *words]
            return subprocess.run(command, env=pod.environment, check=True, capture_output=True, text=True).stdout

        def await_ready(pod):
            await_(lambda: all(pod.passes(probe) for probe in pod.probes), f"{pod} is ready")

        queens = [start(f"hive-queen-{n}", "hive-queen", network.hosts[n]) for n in range(3)]
        run(queens[0], "members", "init", "--timeout", f"{PATIENCE_S}s")
        for queen in queens:
            await_ready(queen)
        (secrets / "hive-drone" / "token").write_text(json.loads(run(queens[0], "token", "--json"))["drone"])
        await_ready(start("hive-drone-x", "hive-drone", network.hosts[4]))
        assert run(queens[0], "run", "-w", "--", "echo", "hello") == "hello\n"
        for queen in queens:
            queen.terminate()
            queen.start()
            await_ready(queen)
        await_ready(start("hive-queen-3", "hive-queen", network.hosts[3]))
        await_(lambda: run(queens[0], "members").count("voter") == 4, "another replica has joined")
        queens[1].kill()
        shutil.rmtree(queens[1].volume)
        queens[1].start()
        await_ready(queens[1])
        await_(lambda: run(queens[0], "members").count("voter") == 4, "a queen with a new disk votes again")
    finally:
        for pod in pods:
            if pod.is_running():
                pod.terminate()
        network.close()
