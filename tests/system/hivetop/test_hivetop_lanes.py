"""The timeline of elections on real clusters: it shows what happened, even if hivetop was started later."""

import re
import signal

from cluster import await_
from terminal import run_hivetop


def lane(text, name):
    """The queen's roles in the last seconds."""
    lines = text.splitlines()
    start = next((line.index("CPU  MEM ") + 9 for line in lines if "CPU  MEM " in line), 0)
    return next((line[start:] for line in lines if re.match(rf"[ >]..{name} ", line)), "")


def test_an_election_shows_as_it_happened(start_local, open_terminal):
    cluster = start_local(queens=3, drones=1)
    terminal = open_terminal(cluster.environment | {"LC_ALL": "C"})
    terminal.start(environment="LC_ALL=C")
    terminal.await_queens(3)
    leader, term = terminal.leader()
    await_(lambda: re.search(r"##$", lane(terminal.text(), leader)), f"{leader} leads for some cells")
    assert re.match(r" *[-pC]*#+$", lane(terminal.text(), leader)), terminal.text()
    cluster.signal(leader, signal.SIGKILL)
    new, new_term = terminal.await_lasting_leader_after(term)
    await_(lambda: re.search(r"C#+$", lane(terminal.text(), new)), "the election shows in the new leader's lane")
    await_(lambda: re.search(r"#x+$", lane(terminal.text(), leader)), "the old one is down")
    heading = terminal.await_text(rf"^= QUEENS .*(t{term})?\|t{new_term}")
    election = lane(heading.string, new).rindex("C")  # it may have been a candidate before
    bar = heading[0].index(f"|t{new_term}") - heading[0].index("CPU  MEM ") - 9
    assert -1 <= bar - election <= 1, heading.string  # the candidacy may reach into the next cell
    terminal.press("q")
    terminal.await_prompt()

    # A hivetop that is started later shows the same, because the queens report it.
    text = run_hivetop("--once", environment=cluster.environment | {"LC_ALL": "C"}).stdout.decode()
    assert re.search(r"-*C#+$", lane(text, new)), text
