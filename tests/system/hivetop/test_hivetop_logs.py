"""Messages and tasks on the dashboard, while nodes write, die and restart."""

import concurrent.futures
import http.client
import os
import re
import signal

import pytest
from cluster import PATIENCE_S, SLOWNESS, await_


def log_path(cluster, name):
    return cluster.nodes()[name]["log_path"]


def shown_times(terminal):
    """The time stamps on the screen, from the top."""
    return [match[1] for line in terminal.lines() if (match := re.match(r"[qd]\d +(\d\d:\d\d:\d\d\.\d{3}) ", line))]


def test_logs_are_merged_followed_filtered_searched_and_saved(start_local, open_terminal, tmp_path):
    cluster = start_local(queens=3, drones=2)
    terminal = open_terminal(cluster.environment, columns=120, rows=40)
    terminal.start()
    terminal.await_queens(3)
    leader = await_(terminal.leader, "a leader shows")[0]
    terminal.select(leader)
    terminal.press("l")
    terminal.await_text(f"LOGS {leader} .* following")
    terminal.await_text("I started mode=QUEEN")
    terminal.await_text("state=LEADER")
    terminal.press("a")
    terminal.await_text("LOGS of all 5 nodes")
    terminal.await_text(r"^d1 .* registered")
    times = shown_times(terminal)
    assert times == sorted(times) and len(times) > 5

    cluster.signal(leader, signal.SIGKILL)  # the others elect one, while the screen follows
    terminal.await_text(rf"^(?!{leader})q\d .* state=LEADER")
    cluster.launcher("restart", leader)
    pid = cluster.nodes()[leader]["pid"]
    terminal.await_text(rf"^{leader} .* started mode=QUEEN .*pid={pid}")

    terminal.press("f")
    terminal.type("state=leader")
    terminal.await_text(r"^filter .*state=leader")
    await_(lambda: all("LEADER" in line for line in terminal.lines()[3:-1] if line), "only leaders show")
    terminal.press("Enter")
    terminal.press("s", "C-u")
    saved = tmp_path / "saved.log"
    terminal.type(str(saved))
    terminal.press("Enter")
    terminal.await_text(r"\d+ lines saved to")
    lines = saved.read_text().splitlines()
    assert len(lines) >= 2
    assert all(re.fullmatch(r"q\d \d{4}-\d\d-\d\dT[\d:.]+Z info raft state changed state=LEADER .*", line)
               for line in lines)  # fmt: skip
    terminal.press("Escape", "/")
    terminal.type("group formed")
    terminal.press("Enter", "n")
    terminal.await_text(r"not following|\d+ newer")
    terminal.press("G")
    terminal.await_text(r"(?<!not )following")
    terminal.press("Escape", "Escape")
    terminal.await_text("WHAT HAPPENED")
    await_(lambda: not any(link.endswith(".log") for link in open_files(terminal.program())), "the logs are closed")
    terminal.press("q")
    terminal.await_prompt()


def open_files(pid):
    directory = f"/proc/{pid}/fd"
    return [os.readlink(os.path.join(directory, name)) for name in os.listdir(directory)]


def test_a_log_of_gigabytes_opens_at_once_and_one_that_is_cut_replaced_and_removed_is_followed(
        start_local, open_terminal):  # fmt: skip
    cluster = start_local(queens=3, drones=1)
    path = log_path(cluster, "q2")
    os.truncate(path, 5 << 30)  # sparse
    with open(path, "a", encoding="utf-8") as log:
        log.write("\n" + "".join(f"2026-01-01T00:00:00.000Z info line {i} of many\n" for i in range(50000)))
    terminal = open_terminal(cluster.environment, columns=100)
    terminal.start()
    terminal.await_queens(3)
    terminal.select("q2")
    terminal.press("l")
    terminal.await_text("line 49999 of many")
    with open(f"/proc/{terminal.program()}/io", encoding="ascii") as file:
        assert int(re.search(r"rchar: (\d+)", file.read())[1]) < 200 << 20
    with open(f"/proc/{terminal.program()}/statm", encoding="ascii") as file:
        assert int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE") < 200 << 20
    terminal.press("g")  # reads all lines, and a part of the hole before them
    terminal.await_text(r" (499\d\d|5\d{4}) newer ")
    terminal.press("G", "/")
    terminal.type("line 0 of many")
    terminal.press("Enter")
    terminal.await_text("line 1 of many")
    terminal.press("G")
    terminal.await_text("line 49999 of many")

    os.truncate(path, 0)
    terminal.await_text("--- the log file was truncated ---")
    os.rename(path, path + ".1")
    with open(path, "w", encoding="utf-8") as log:
        log.write("2026-01-01T00:00:00.000Z warning of the new log\n")
    terminal.await_text("--- a new log file ---")
    terminal.await_text("W of the new log")
    os.unlink(path)
    with open(path, "wb") as log:
        log.write(b"\x1b[2J\x00garbage\xff without an end")
    terminal.await_text("garbage. without an end")
    terminal.press("q", "q")  # the screen, the dashboard
    terminal.await_prompt()


def test_a_large_screen_has_the_end_of_the_selected_nodes_log(start_local, open_terminal):
    cluster = start_local(queens=3, drones=1)
    terminal = open_terminal(cluster.environment, columns=170, rows=50)
    terminal.start()
    terminal.await_queens(3)
    terminal.select("q1")
    terminal.await_text("LOGS q1 ")
    terminal.select("d1")
    terminal.await_text("LOGS d1 ")
    terminal.await_text(r"I registered queen=")
    terminal.press("S")
    terminal.await_text("^run on a drone:")  # an earlier Enter would not count
    terminal.type("echo a new task")
    terminal.await_text("echo a new task$")
    terminal.press("Enter")
    terminal.await_text(r"TASKS 1 done(.*\n)+.* \d+s +d1 +echo")
    terminal.resize(120, 40)
    await_(lambda: "LOGS d1" not in terminal.text(), "the panel is gone")


def test_a_large_screen_has_the_newest_tasks_even_if_they_are_old(start_local, open_terminal):
    cluster = start_local(queens=1, drones=1)
    submit(cluster, 1)
    connection = http.client.HTTPConnection(cluster.nodes()["q1"]["address"], timeout=PATIENCE_S)
    for number in range(600):
        connection.request("PUT", f"/kv/{number}", b"")
        connection.getresponse().read()
    connection.close()
    terminal = open_terminal(cluster.environment, columns=120, rows=40)
    terminal.start()
    terminal.await_text(r"TASKS 1 done(.*\n)+.* \d+s +d1 +text 0")


def test_without_a_launcher_the_screen_explains_why_there_are_no_messages(shared, open_terminal):
    terminal = open_terminal()
    terminal.start("--connect", shared.queens[0].address)
    terminal.await_queens(3)
    terminal.press("l")
    terminal.await_text("There are no logs here")
    terminal.press("l")
    terminal.await_text("WHAT HAPPENED")


@pytest.mark.slow
def test_thousands_of_tasks_are_listed_and_a_lost_leader_is_reported(start_local, open_terminal):
    cluster = start_local(queens=3, drones=2)
    terminal = open_terminal(cluster.environment, columns=100)
    terminal.start()
    terminal.await_queens(3)
    terminal.press("t")
    terminal.await_text("There are no tasks")
    count = 1200  # more than two pages
    submit(cluster, count)
    terminal.await_text(rf"TASKS {count}\b")
    terminal.press("g")
    terminal.await_text(rf"TASKS {count} ")
    await_(lambda: len(re.findall("succeeded", terminal.text())) > 10, "they are done")
    assert f"text {count - 1}." in terminal.lines()[4]
    terminal.press("/")
    terminal.type("text 7.")
    terminal.press("Enter")
    terminal.await_text(r"^>task-\d+ +succeeded .*text 7\.")
    terminal.press("Enter")
    terminal.await_text(r"TASK task-\d+ ")
    terminal.await_text("^ text +text 7\\.")
    terminal.press("Escape", "Escape", "f")
    terminal.await_text(rf"TASKS waiting: \d+ of {count}")
    terminal.press("Escape")

    for name in ("q1", "q2"):
        cluster.signal(name, signal.SIGKILL)
    terminal.await_text("NO LEADER, list is from", 15 * SLOWNESS)
    assert "succeeded" in terminal.text()
    terminal.press("q", "q")  # the screen, the dashboard
    terminal.await_prompt()


def submit(cluster, count):
    def send(number):
        cluster.request("POST", "/submit_task", {"text": f"text {number}."})

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(send, range(count - 1)))
    send(count - 1)
