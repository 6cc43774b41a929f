"""Queens inside other programs: the example is compiled with an installed Hive, as users do it, and runs."""

import glob
import os
import re
import resource
import subprocess

import pytest
from cluster import BUILD, PATIENCE_S, ROOT, Node, await_, call, free_ports
from hosts import Network
from projects import Project, packed
from security.test_joining import Machine, commands, needs_hosts

# The static library needs the same libraries as the programs.
LINKS = {"shared": ["hive"], "static": ["hive", "libmicrohttpd", "libcurl", "libcjson", "gnutls"]}


@pytest.fixture(scope="module")
def prefix(tmp_path_factory):
    path = str(tmp_path_factory.mktemp("installed"))
    variant = os.path.relpath(BUILD, os.path.join(ROOT, "build"))
    subprocess.run(["make", "-s", "-C", ROOT, "install", f"PREFIX={path}", f"VARIANT={'' if variant == '.' else variant}"],
                   check=True, stdout=subprocess.DEVNULL)  # fmt: skip
    return path


def compile_program(prefix, link, source, program):
    environment = {**os.environ, "PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig:{os.environ.get('PKG_CONFIG_PATH', '')}"}
    flags = subprocess.run(["pkg-config", "--cflags", "--libs", *LINKS[link]], env=environment, check=True, capture_output=True,
                           text=True).stdout.split()  # fmt: skip
    if link == "static":
        flags = ["-l:libhive.a" if flag == "-lhive" else flag for flag in flags]
        assert "-lzstd" not in flags, "the link line of 1.1.0 is enough"
    sanitizers = {"asan": ["-fsanitize=address,undefined"], "tsan": ["-fsanitize=thread"]}.get(os.path.basename(BUILD), [])
    subprocess.run(["cc", "-Wall", "-Wextra", "-Werror", *sanitizers, os.path.join(ROOT, source), "-o", program, *flags],
                   check=True)  # fmt: skip


def takes_a_piece(address):
    project = Project()
    call(address, "PUT", project.path, project.index, token=None)
    return call(address, "PUT", f"{project.path}/pieces/1", packed(b"text"), token=None).status == 200


@pytest.mark.parametrize("link", LINKS)
def test_three_programs_count_together(prefix, tmp_path, link):
    program = str(tmp_path / "embedded")
    compile_program(prefix, link, "share/examples/embedded.c", program)
    first = free_ports(3)
    ports = [str(first + i) for i in range(3)]
    outputs, processes = [tmp_path / f"output{i}" for i in range(3)], []
    try:
        for i, port in enumerate(ports):
            others = [other for other in ports if other != port]
            with open(outputs[i], "wb") as output:
                processes.append(subprocess.Popen([program, port, *others], stdin=subprocess.PIPE, stdout=output,
                                                  env={**os.environ, "XDG_STATE_HOME": str(tmp_path / port)}))  # fmt: skip
        for process in processes:
            for _ in range(5):
                process.stdin.write(b"\n")
            process.stdin.flush()
        await_(lambda: all(output.read_text().endswith("counter: 15\n") for output in outputs), "all have counted to 15")
        await_(lambda: any(takes_a_piece(f"127.0.0.1:{port}") for port in ports), "the leader has verified a piece")
        processes[0].kill()
        processes[1].stdin.write(b"\n")
        processes[1].stdin.flush()
        await_(lambda: all(output.read_text().endswith("counter: 16\n") for output in outputs[1:]), "two of them go on")
        subprocess.run([os.path.join(BUILD, "bin/hive"), "put", "--connect", f"127.0.0.1:{ports[1]}", "counter", ""], check=True)
        processes[1].stdin.write(b"\n")
        processes[1].stdin.flush()
        await_(lambda: outputs[1].read_text().endswith("counter: \ncounter: 1\n"), "an empty value counts as 0")
        processes[1].stdin.close()
        assert processes[1].wait(30) == 0
    finally:
        for process in processes:
            process.kill()
            process.wait()


def test_programs_without_input_help_the_others(prefix, tmp_path):
    program = str(tmp_path / "embedded")
    compile_program(prefix, "shared", "share/examples/embedded.c", program)
    first = free_ports(3)
    ports = [str(first + i) for i in range(3)]
    inputs = [subprocess.PIPE, subprocess.DEVNULL, subprocess.DEVNULL]
    with open(tmp_path / "output", "wb") as output:
        processes = [subprocess.Popen([program, *ports[i:], *ports[:i]], stdin=inputs[i], stdout=output,
                                      env={**os.environ, "XDG_STATE_HOME": str(tmp_path / ports[i])}) for i in range(3)]  # fmt: skip
    try:
        processes[0].stdin.write(b"\n")
        processes[0].stdin.flush()
        await_(lambda: (tmp_path / "output").read_text() == 3 * "counter: 1\n", "all know that one has counted")
    finally:
        for process in processes:
            process.kill()
            process.wait()


def test_a_program_that_repeats_failed_requests_can_stop_its_queen(prefix, tmp_path, dead_address):
    program = str(tmp_path / "program")
    compile_program(prefix, "shared", "tests/system/embedding/repeated_requests.c", program)
    environment = {**os.environ, "XDG_STATE_HOME": str(tmp_path)}
    result = subprocess.run([program, str(free_ports(1)), dead_address], env=environment, timeout=30, check=True,
                            capture_output=True, text=True)
    assert result.stdout == 2 * "this queen is stopping\n"


def test_thousands_of_requests_at_once_succeed_and_keep_their_order(prefix, tmp_path):
    program = str(tmp_path / "program")
    compile_program(prefix, "shared", "tests/system/embedding/many_requests.c", program)
    environment = {**os.environ, "XDG_STATE_HOME": str(tmp_path)}
    result = subprocess.run([program, str(free_ports(1))], env=environment, cwd=tmp_path, timeout=90, check=True, capture_output=True,
                            text=True)  # fmt: skip
    assert result.stderr == "" and result.stdout == "3100 100\n"


def test_requests_for_a_key_fail_in_their_order(prefix, tmp_path):
    """So a program that repeats them writes its newest value last."""
    program = str(tmp_path / "program")
    compile_program(prefix, "shared", "tests/system/embedding/failed_requests.c", program)
    environment = {**os.environ, "XDG_STATE_HOME": str(tmp_path)}
    result = subprocess.run([program, str(free_ports(1))], env=environment, timeout=90, check=True, capture_output=True, text=True)
    for key in "ab":
        assert [word for word in result.stdout.split() if word[0] == key] == [f"{key}1", f"{key}2", f"{key}3"]


def test_a_watch_reports_the_keys_of_the_snapshot_after_a_restart(prefix, tmp_path):
    program, port = str(tmp_path / "program"), str(free_ports(1))
    compile_program(prefix, "shared", "tests/system/embedding/embedded_queen.c", program)
    words = [program, "--port", port, "--data-dir", str(tmp_path / "data"), "--snapshot-entries", "10"]
    environment = {**os.environ, "XDG_STATE_HOME": str(tmp_path)}

    def put(key):
        command = [os.path.join(BUILD, "bin/hive"), "put", "--connect", f"127.0.0.1:{port}", key, "value"]
        return subprocess.run(command, env=environment, capture_output=True, check=False).returncode == 0

    def run(keys):
        """Writes the keys, and returns those that were reported."""
        output = tmp_path / "output"
        with open(output, "wb") as file, subprocess.Popen(words, env=environment, stdout=file) as process:
            try:
                for key in keys:
                    await_(lambda key=key: put(key), "it is written")
                await_(lambda: f"changed: {keys[-1]}\n" in output.read_text(), "the last one is reported")
                await_(lambda: any((tmp_path / "data").rglob("snapshot-*")), "there is a snapshot")
            finally:
                process.terminate()
        return [line.split()[1] for line in output.read_text().splitlines() if line.startswith("changed: ")]

    keys = [f"key{number:02}" for number in range(25)]
    assert run(keys) == keys
    assert run(["last"]) == [*keys, "last"]


def start_embedded(prefix, directory, *options, **environment):
    program, address = str(directory / "program"), f"127.0.0.1:{free_ports(1)}"
    compile_program(prefix, "shared", "tests/system/embedding/embedded_queen.c", program)
    arguments = ["--listen", address, "--data-dir", str(directory / "data"), *options]
    queen = Node("q1", "queen", address, arguments, directory, {**os.environ, **environment}, program)
    queen.start()
    await_(lambda: queen.call("PUT", "/kv/a", b"1", token=None).status < 300, "it accepts writes")
    return queen


def test_the_locale_of_the_program_does_not_matter(prefix, tmp_path):
    """Turkish has a decimal comma, and its lower case of I is not i."""
    subprocess.run(["localedef", "-i", "tr_TR", "-f", "ISO-8859-9", tmp_path / "tr_TR"], check=True)
    (tmp_path / "leaks").write_text("leak:argz_add_sep\n")  # glibc does not free its copy of LOCPATH
    queen = start_embedded(prefix, tmp_path, LOCPATH=str(tmp_path), LC_ALL="tr_TR", LSAN_OPTIONS=f"suppressions={tmp_path}/leaks")
    assert queen.call("PUT", "/kv/a", b"2", headers={"if-match": '"999"'}, token=None).status == 412
    assert queen.call("PUT", "/kv/b?ttl_s=60.5", b"2", token=None).status == 201
    lease = queen.call("POST", "/leases", {"ttl_s": 60.5}, token=None).json()["lease"]
    assert queen.call("GET", f"/leases/{lease}", token=None).json()["ttl_s"] == 60.5
    assert b'le="0.001"' in queen.call("GET", "/metrics", token=None).body
    queen.terminate()
    assert queen.printed()[-1] == "a half in its own locale: 0,5"


def test_a_program_survives_the_failure_of_its_disk(prefix, tmp_path):
    queen = start_embedded(prefix, tmp_path, "--request-timeout", "1s")
    resource.prlimit(queen.process.pid, resource.RLIMIT_FSIZE, (50_000, 50_000))
    assert queen.call("PUT", "/kv/large", 100_000 * b"x", token=None).status in (503, 504)
    await_(lambda: "File too large" in "".join(queen.printed()[-1:]), "the program has the reason")
    assert queen.call("PUT", "/kv/small", b"x", token=None).status in (503, 504)
    assert queen.terminate() == 0
    assert sum(line.startswith("failed: ") for line in queen.printed()) == 1
    queen.start()
    await_(lambda: queen.call("GET", "/kv/a", token=None).body == b"1", "what was acknowledged is there")


def test_nothing_internal_is_installed_or_exported(prefix):
    def output_of(*command):
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    flags = output_of("pkg-config", "--cflags", *LINKS["static"][1:]).split()
    output_of("cc", "-D_GNU_SOURCE", "-M", f"-I{prefix}/include", *flags, *glob.glob(f"{prefix}/include/hive/*.h"))
    assert os.listdir(f"{prefix}/include") == ["hive"]
    for library in ("libhive.a", "libhive.so"):
        kinds = {name: kind for kind, name in re.findall(r" (\w) (\w+)\n", output_of("nm", f"{prefix}/lib/{library}"))}
        assert (kinds["hive_queen_start"], kinds["hive_c_locale"], kinds["raft_step"]) == ("T", "t", "t")


@needs_hosts
def test_an_embedded_queen_joins_other_machines_with_a_token(prefix, tmp_path):
    program, log = str(tmp_path / "program"), tmp_path / "log"
    compile_program(prefix, "shared", "tests/system/embedding/embedded_queen.c", program)
    try:
        network = Network(2)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"there can be no network namespaces here: {error}")
    first, second = [Machine(host, tmp_path / host.name) for host in network.hosts]
    processes = []
    try:
        processes.append(first.start("--queen", "--listen", f"{first.host.ip}:8080")[0])
        words = [*second.host.enter, program, *commands(first)[0][1:], "--log-file", str(log)]
        processes.append(subprocess.Popen(words, env=second.environment))
        await_(lambda: first.hive("status").stdout.count(":8080") == 2, "it has joined the other queen")
        assert first.hive("put", "greeting", "hello").returncode == 0
        await_(lambda: "changed: greeting" in log.read_text(), "it reports the change")
        await_(lambda: "joined the group" in log.read_text(), "it has the answer to its request")
        processes[1].terminate()
        assert processes[1].wait(PATIENCE_S) == 0
        assert "join-tokens" not in log.read_text(), "this key belongs to the cluster"
    finally:
        for process in processes:
            process.kill()
            process.wait()
        network.close()
