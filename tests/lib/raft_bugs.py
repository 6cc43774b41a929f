"""Which scenario of `launcher check` convicts each bug of raft_replica.py."""

import collections
import os
import shlex
import sys

# `rule` has words of the rule that is broken or under test; a stall names none. Without the style in `style`, clients cannot observe the bug.
Finding = collections.namedtuple("Finding", "scenario rule result style", defaults=("broken", ""))
FINDINGS = {
    "follower-reads": Finding("no-faults", "Only the leader"),
    "missing-is-zero": Finding("answers", "last put"),
    "cas-always": Finding("cas", "compares"),
    "cas-never": Finding("cas", "compares"),
    "cas-on-arrival": Finding("cas", "compares"),
    "wait-for-all": Finding("leader-killed", "", "no_progress"),
    "local-reads": Finding("deposed-read", "still leads"),
    "old-appends": Finding("deposed-append", "earlier term"),
    "stay-leader": Finding("deposed-append", "becomes a follower"),
    "early-ok": Finding("isolated-write", "only after a majority"),
    "small-majority": Finding("isolated-write", "only after a majority"),
    "ok-by-index": Finding("isolated-write", "overwrites"),
    "any-log": Finding("stale-follower", "up to date"),
    "term-alone": Finding("stale-follower", "by the length"),
    "length-alone": Finding("longer-log", "even if it is shorter"),
    "term-and-length": Finding("longer-log", "", "no_progress"),
    "reject-in-place": Finding("divergent-log", "", "no_progress"),
    "no-prev-term": Finding("divergent-log", "prevLogTerm"),
    "commit-beyond": Finding("divergent-log", "confirmed", style="probe"),
    "apply-early": Finding("divergent-log", "applies only"),
    "apply-on-append": Finding("misled-follower", "neither applied"),
    "keep-conflicts": Finding("repaired-voter", "deletes it"),
    "keep-tail": Finding("repaired-voter", "that follow it"),
    "commit-old-terms": Finding("figure-8", "current term", style="single"),
    "early-reads": Finding("killed-after-ok", "its own term"),
    "count-replies": Finding("duplicates", "counts once"),
    "append-again": Finding("late-message", "that it lacks"),
    "always-truncate": Finding("late-message", "only if they conflict"),
    "truncate-on-entries": Finding("late-message", "only if they conflict"),
    "match-own-log": Finding("slow-replies", "was answered"),
    "old-replies": Finding("late-replies", "earlier terms"),
    "keep-match": Finding("late-replies", "matchIndex"),
    "keep-votes": Finding("late-votes", "current term"),
    "old-votes": Finding("late-votes", "current term"),
    "count-votes": Finding("duplicate-votes", "each voter once"),
    "few-votes": Finding("duplicate-votes", "each voter once"),
    "append-frees-vote": Finding("two-candidates", "one candidate", style="no-noop"),
    "win-frees-vote": Finding("two-candidates", "one candidate", style="no-noop"),
    "vote-twice": Finding("two-candidates", "one candidate"),
    "no-own-vote": Finding("own-vote", "one candidate"),
    "no-retry": Finding("backlog", "", "no_progress"),
    "forget-log": Finding("restart", "stored"),
    "follower-forgets": Finding("restart", "stored"),
    "leader-forgets": Finding("restart", "stored"),
    "apply-at-start": Finding("restarted-log", "After a restart"),
    "forget-vote": Finding("restarted-voters", "the vote are stored"),
    "forget-term": Finding("restarted-voters", "the vote are stored"),
}


def replica(bug="", style=""):
    """The command line of a replica that keeps its state."""
    if bug in FINDINGS and not (bug == "commit-old-terms" and "no-noop" in style):
        style += "," + FINDINGS[bug].style
    path = os.path.join(os.path.dirname(os.path.abspath(__file__)), "raft_replica.py")
    return shlex.join([sys.executable, "-SB", path, "--keep", f"--bug={bug}", f"--style={style.strip(',')}"])
