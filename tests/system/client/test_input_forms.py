"""Files and values as people write them give the same result as the clean ones, or file, line and cause."""

import json
import os
import subprocess

import pytest
from cluster import BUILD, HIVE, PATIENCE_S, hive

USAGE = 2
HIVETOP = os.path.join(BUILD, "bin", "hivetop")


def save(path, text, encoding="utf-8-sig"):
    """Writes the file as on Windows."""
    path.parent.mkdir(exist_ok=True)
    path.write_bytes(text.replace("\n", "\r\n").encode(encoding))
    return str(path)


@pytest.fixture
def run(shared):
    def run_verb(verb, *arguments, status=0):
        urls = ", ".join(f"http://{queen.address}/" for queen in shared.queens)
        result = hive(verb, f"--connect={urls}", *arguments, environment=shared.environment)
        assert result.returncode == status, result.stderr
        return (result.stderr if status else result.stdout).decode()

    return run_verb


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_transaction_from_windows(run, tmp_path, encoding):
    text = f'{{"success": [\n{{"op": "put", "key": "{encoding}", "value": "Grüße"}}\n]}}\n'
    run("txn", "--file", save(tmp_path / "txn.json", text, encoding))
    assert run("get", encoding).strip() == "Grüße"


@pytest.mark.parametrize("verb", ["run", "txn"])
def test_a_trailing_comma_has_a_place(run, tmp_path, verb):
    path = save(tmp_path / "a.json", '{\n  "exec": {},\n}\n')
    assert f"{path}: not JSON: line 2, column 13: a trailing comma" in run(verb, "--file", path, status=USAGE)


def test_several_addresses_after_connect(shared):
    shared.await_leader()
    addresses = [queen.address for queen in shared.queens] * 2
    for program, word in ((HIVE, "status"), (HIVETOP, "--once")):
        result = subprocess.run([program, word, "--connect", *addresses], env={**os.environ, **shared.environment},
                                capture_output=True, timeout=PATIENCE_S, check=False)
        assert result.returncode == 0 and b"lead" in result.stdout.lower(), result


def test_https_never_means_less_than_tls(shared):
    result = hive("put", "a", "1", "--connect", f"https://{shared.queens[0].address}", environment=shared.environment)
    assert result.returncode == USAGE and b"HIVE_TLS_CA" in result.stderr


@pytest.mark.parametrize("encoding, line_end, cause", [("utf-16", "\n", b"is UTF-16"), ("utf-8", "\r", b"CR alone")])
def test_an_unusable_certificate_file_has_a_cause(shared, tmp_path, encoding, line_end, cause):
    path = save(tmp_path / "ca.pem", f"-----BEGIN CERTIFICATE-----{line_end}", encoding)
    environment = {**shared.environment, "HIVE_TLS_CA": path}
    assert cause in hive("status", "--connect", shared.queens[0].address, environment=environment).stderr


@pytest.mark.parametrize("name, text, message", [
    ("My Lab/hosts.txt", "# lab\n\na b c\n", "My Lab/hosts.txt:3: 'a b c' is more than"),
    ("My Lab/hosts", None, "My Lab/hosts: No such file"),
])
def test_ssh_gets_nothing_of_a_wrong_hosts_file(state, tmp_path, name, text, message):
    if text:
        save(tmp_path / name, text)
    assert message in state.refused("--hosts", str(tmp_path / name), "--ssh", "false")


def test_a_lesson_from_windows(state, tmp_path):
    path = save(tmp_path / "a.lesson", "Title A\nQueens 1\nsay Grüße\nawait leader within 1 min\n", "utf-16")
    assert "Grüße" in state.order("lesson", "--auto", path)


def test_a_session_as_people_type_it(state, tmp_path):
    def output(*arguments):
        result = state.run(*arguments, program=HIVE)
        assert result.returncode == 0, result
        return result.stdout

    state.cluster(1, 1, "--election-timeout", "150-300", "--heartbeat", "50", "--drone-args", "--memory 1Gi")
    state.order("delay", "Q1, D1", "ALL", "1")
    assert {link["delay_ms"] for link in json.loads(state.order("links", "--json"))["links"]} == {1}

    path = save(tmp_path / "a.env", '# secrets\nexport A="x y" # first\nB = 1\n')
    assert output("run", "-w", "--name", "job", "--memory", "0.5G", "--cpus", "250m", "--en", "B=2",
                  "--env-file", path, "sh", "-c", 'echo "$A$B"') == "x y2\n"
    program = json.loads(output("tasks", "job", "--json"))["exec"]
    assert (program["memory_mb"], program["cpus"]) == (512, 0.25)

    output("drain", "D1")
    state.order("kill", "Q1")
    assert state.node("q1")["pid"] == 0
    assert state.order("logs", "Q1") == state.order("logs", "q1") != ""
