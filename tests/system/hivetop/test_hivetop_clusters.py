"""The dashboard on real clusters, with nodes that die, freeze and send invalid answers."""

import re
import shutil
import signal
import socket
import time

from cluster import SLOWNESS, await_
from strangers import Stranger, stranger
from terminal import REFRESH_S


def test_kill_the_leader_and_watch_the_election(start_local, open_terminal):
    cluster = start_local(queens=5, drones=3)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(5)
    await_(lambda: all("idle" in terminal.row(f"d{i}") for i in (1, 2, 3)), "three drones are there")
    leader, term = terminal.leader()
    pid = cluster.nodes()[leader]["pid"]

    terminal.select(leader)
    terminal.press("K")
    terminal.await_text(rf"Kill {leader} \(pid {pid}\)\?")
    terminal.press("Enter")  # Enter means no
    terminal.await_text(f"canceled: {leader} was not changed")
    assert cluster.nodes()[leader]["pid"] == pid

    terminal.press("K")
    terminal.await_text(r"\[ No \(n\) \]")
    terminal.press("y")
    terminal.await_text(rf"x {leader} DOWN", 5 * SLOWNESS)
    new_leader, new_term = terminal.await_lasting_leader_after(term)
    assert new_leader != leader and new_term > term
    terminal.resize(80, 90)  # after split votes, the election leaves the events no room on a small screen
    terminal.await_text(rf"{leader} was killed")
    terminal.press("e")  # every step
    terminal.await_text(rf"q\d is a candidate in term {new_term}")
    terminal.await_text(rf"{new_leader} became leader of term {new_term}")
    terminal.press("e")
    await_(lambda: "LEADER" in terminal.row(new_leader), "the nodes show again, with the new leader")
    terminal.await_text(r"\A.*queens 4/5.*\n.*survives 1 more failure")  # once the others have reported the new leader

    terminal.press("R")  # needs no question
    terminal.await_text(rf"{leader} is up again \(pid \d+\)")
    await_(lambda: re.search(r"follower( +\d+){3} +\d+% ", terminal.row(leader)), "it follows and has caught up")
    terminal.press("q")
    terminal.await_prompt()


def test_a_paused_and_a_dead_node_never_hold_the_dashboard_up(start_local, open_terminal):
    cluster = start_local(queens=5, drones=2)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(5)
    leader = terminal.leader()[0]
    paused, dead = [name for name in ("q1", "q2", "q3", "q4", "q5") if name != leader][:2]
    cluster.signal(paused, signal.SIGSTOP)
    cluster.signal("d1", signal.SIGSTOP)
    cluster.signal(dead, signal.SIGKILL)
    await_(lambda: "PAUSED" in terminal.row(paused), f"{paused} is paused")
    await_(lambda: "PAUSED" in terminal.row("d1"), "d1 is paused")
    await_(lambda: re.search(rf"x {dead} DOWN", terminal.row(dead)), f"{dead} is dead")
    assert "~" in terminal.row(paused) and "~" in terminal.row(dead)

    delays = []
    terminal.select("q1")
    for key in "jjjjkkkk" * 3:
        before, start = terminal.selected(), time.monotonic()
        terminal.press(key)
        await_(lambda: terminal.selected() != before, "the selection moves")
        delays.append(time.monotonic() - start)
    assert sorted(delays)[len(delays) // 2] < 2 * REFRESH_S * SLOWNESS, delays
    terminal.select(paused)
    terminal.press("P")
    terminal.await_text(f"{paused} was resumed by you")
    cluster.signal("d1", signal.SIGCONT)
    await_(lambda: "follower" in terminal.row(paused), f"{paused} goes on")


def test_pause_resume_and_submit(start_local, open_terminal):
    cluster = start_local(queens=3, drones=2)
    terminal = open_terminal(cluster.environment, rows=90)  # with room for the events, also after split votes
    terminal.start()
    terminal.await_queens(3)
    leader, term = terminal.leader()
    terminal.select(leader)
    terminal.press("P")
    terminal.await_text(rf"Pause {leader} \(pid \d+\)")
    terminal.press("Right", "Enter")
    await_(lambda: "PAUSED" in terminal.row(leader), "the old leader is paused")
    terminal.await_leader_after(term)
    terminal.press("P")
    await_(lambda: "follower" in terminal.row(leader), "the old leader follows")
    terminal.await_text(f"{leader} was resumed by you")

    terminal.await_lasting_leader_after(term)
    terminal.press("S")
    terminal.await_text("^run on a drone:")
    terminal.type("echo hello from the dashboard")
    terminal.await_text("^run on a drone: echo hello from the dashboard$")
    terminal.press("Enter")
    terminal.await_text(r"task-\d+ submitted by you")
    terminal.select("d1")  # idle drones may share a line until then
    await_(lambda: any(re.search(r" 1 +0\b", terminal.row(name)) for name in ("d1", "d2")), "a drone has done it")


def test_confirming_an_outdated_dialog_does_nothing(start_local, open_terminal):
    cluster = start_local(queens=3, drones=1)
    terminal = open_terminal(cluster.environment, rows=90)  # so that the dialog does not cover the events
    terminal.start()
    terminal.await_queens(3)
    terminal.select("d1")
    old = cluster.nodes()["d1"]["pid"]
    terminal.press("K")
    terminal.await_text(rf"Kill d1 \(pid {old}\)")
    cluster.launcher("restart", "d1")
    new = cluster.nodes()["d1"]["pid"]
    assert new != old
    terminal.await_text(rf"d1 is up again \(pid {new}\)")  # and the dialog still names the old one
    terminal.await_text(rf"Kill d1 \(pid {old}\)")
    terminal.press("y")
    terminal.await_text("the process of d1 has ended meanwhile; nothing was done")
    assert cluster.nodes()["d1"]["pid"] == new
    assert cluster.nodes()["d1"]["state"] == "running"


def test_the_end_of_the_launcher_is_shown(start_local, open_terminal):
    cluster = start_local(queens=3, drones=1)
    terminal = open_terminal(cluster.environment)
    terminal.start()
    terminal.await_queens(3)
    cluster.process.kill()
    terminal.await_text("LAUNCHER GONE")
    terminal.await_text("queens 0/3")
    terminal.press("K")
    terminal.await_text("the launcher has ended")


def test_a_queen_that_ends_with_an_error_shows_the_reason(start_local, open_terminal):
    cluster = start_local(queens=3, drones=0)
    terminal = open_terminal(cluster.environment, columns=120, rows=50)  # the events of split votes come after it
    terminal.start()
    terminal.await_queens(3)
    shutil.rmtree(cluster.nodes()["q3"]["data_directory"])
    terminal.await_text(r"q3 is down \(.+ (p select|l log of) q3")  # a leader's reason is longer, and cut off
    terminal.await_text(r"q3 went down: (?!exit)")


# ---- clusters without a launcher ----


def test_slow_motion_is_no_fault_if_the_queens_are_given_by_address(start_local, open_terminal):
    cluster = start_local(queens=3, drones=0)
    terminal = open_terminal(cluster.environment)
    terminal.start("--connect", cluster.nodes()["q1"]["address"])
    terminal.await_queens(3)
    cluster.launcher("slow", "5")
    terminal.await_text(r"SLOW x5.*\n WELL")
    cluster.launcher("slow", "1")
    terminal.await_text(r"^ hivetop +queens.*\n WELL")


def test_one_address_shows_the_whole_cluster_without_actions(start_cluster, open_terminal):
    cluster = start_cluster(queens=3, drones=1)
    terminal = open_terminal()
    terminal.start("--connect", cluster.queens[1].address)
    terminal.await_queens(3)
    port = ":" + cluster.drones[0].address.split(":")[1]
    await_(lambda: "idle" in terminal.row(port), "the drone shows")
    for key in "KPR":
        terminal.press(key)
        terminal.await_text("only for a cluster of 'launcher'")
        terminal.press("j")

    follower = cluster.followers()[0]
    port = ":" + follower.address.split(":")[1]
    follower.pause()
    await_(lambda: "SILENT" in terminal.row(port), "the paused queen is silent")
    terminal.await_text(f"{port} does not answer: timed out after")
    follower.resume()
    await_(lambda: "follower" in terminal.row(port), "it answers again")
    follower.kill()
    await_(lambda: "DOWN" in terminal.row(port), "the killed queen is down")
    terminal.press("q")
    terminal.await_prompt()


def test_other_programs_on_the_ports_are_harmless(open_terminal):
    with stranger() as address, socket.socket() as mute:
        mute.bind(("127.0.0.1", 0))
        mute.listen(1)
        port, silent = ":" + address.split(":")[1], f":{mute.getsockname()[1]}"
        terminal = open_terminal(columns=120)
        terminal.start("--connect", address, "--connect", f"127.0.0.1{silent}", "-d", "0.1")
        await_(lambda: re.search(r"SILENT .* not a Hive", terminal.row(port)), "the stranger is known as one")
        await_(lambda: re.search(r"SILENT .* timed out", terminal.row(silent)), "the mute one is silent")
        seen = Stranger.number
        await_(lambda: Stranger.number > seen + 2 * len(Stranger.ANSWERS), "it was asked in every way")
        assert terminal.lines()[0].startswith(" hivetop   queens 0/?")
        terminal.press("q")
        terminal.await_prompt()
