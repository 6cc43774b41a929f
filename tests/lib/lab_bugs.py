"""Which scenario of `launcher check` convicts each bug of lab_raft.go."""

TWO_COMMANDS, TWO_LEADERS, NO_MAJORITY = "two commands with index", "two leaders in term", "without a majority"

# By scenario: the switches of tests/lib/lab_raft.go, and what the check must have seen.
BUGS = {
    "deposed-append": ("old-appends", TWO_COMMANDS),
    "isolated-write": ("small-majority", NO_MAJORITY),
    "stale-follower": ("any-log", TWO_COMMANDS),
    "longer-log": ("length-alone", TWO_COMMANDS),
    "divergent-log": ("no-prev-term", TWO_COMMANDS),
    "misled-follower": ("apply-on-append", TWO_COMMANDS),
    "repaired-voter": ("keep-tail", TWO_COMMANDS),
    "figure-8": ("commit-old-terms", TWO_COMMANDS),
    "duplicates": ("count-replies", NO_MAJORITY),
    "late-message": ("always-truncate", TWO_COMMANDS),
    "slow-replies": ("match-own-log", NO_MAJORITY),
    "late-replies": ("old-replies", NO_MAJORITY),
    "late-votes": ("old-votes", TWO_COMMANDS),
    "duplicate-votes": ("count-votes", TWO_COMMANDS),
    "two-candidates": ("vote-twice", TWO_LEADERS),
    "own-vote": ("no-own-vote", TWO_LEADERS),
    "restart": ("follower-forgets", TWO_COMMANDS),
    "restarted-log": ("apply-at-start", TWO_COMMANDS),
    "restarted-voters": ("forget-vote", TWO_LEADERS),
}
OTHER_BUGS = {
    "deposed-append": ("go-on-as-follower", TWO_COMMANDS),
    "stale-follower": ("empty-log-term", "elected without the committed entry"),
    "repaired-voter": ("only-earlier-conflicts", TWO_COMMANDS),
    "divergent-log": ("probe,commit-beyond", TWO_COMMANDS),
    "isolated-write": ("retry-when-deposed", TWO_COMMANDS),
    "own-vote": ("keep-old-vote", TWO_LEADERS),
    "late-replies": ("keep-match", NO_MAJORITY),
    "two-candidates": ("append-frees-vote", TWO_LEADERS),
}
# A leader that has one open call for each follower needs the scenario to decide when that call returns.
BUGS_WITH_ONE_CALL = {
    "deposed-append": ("one-call,repeat-as-follower", TWO_COMMANDS),
    "slow-replies": ("one-call,match-own-log", NO_MAJORITY),
    "late-replies": ("one-call,old-replies", NO_MAJORITY),
}
STALLS = {
    "no-faults": ("timer-runs-on", "did not settle on a leader"),
    "leader-killed": ("wait-for-all", "no put succeeded"),
    "longer-log": ("term-and-length", "no put succeeded"),
    "backlog": ("no-install", "no put succeeded"),
}
# These bugs pass, with a warning.
MINOR_BUGS = {
    "no-faults": ("commit-lags", "the last command was not applied"),
    "leader-killed": ("hasty-candidate", "elections in the time of one election timeout.*waits a whole timeout"),
    "stale-follower": ("refusal-resets", "while vote requests for an old log kept arriving"),
    "two-candidates": ("ignore-reply-term", r"still reported a leader of term \d+ after replies from a peer in term (\d+) \(the check read term \1 "),
    "own-vote": ("old-append-resets", "while requests of earlier terms kept arriving"),
    "restart": ("saves-old-snapshots", "was replaced by that of index"),
    "restarted-log": ("candidate-forgets", "GetState reported term.*sent as a candidate.*restores it"),
}


def switches_for(bugs):
    """Returns the value of LAB_FAULT that gives each scenario its own bug."""
    return ",".join(f"{name}:{switch}" for name, (switches, _) in bugs.items() for switch in switches.split(","))
