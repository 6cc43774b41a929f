/* The names are part of the API: add new ones, and change none. */
#include "base/reason.h"

#include <stddef.h>

#include "base/released_texts.h"

const char *const hive_reason_names[] = {
    [HIVE_REASON_NONE] = "",
    [HIVE_REASON_STARTED] = "started",
    [HIVE_REASON_NEW_CLUSTER] = "new-cluster",
    [HIVE_REASON_ELECTION_TIMEOUT] = "election-timeout",
    [HIVE_REASON_TIMED_OUT_BY_USER] = "timed-out-by-user",
    [HIVE_REASON_LEADER_ENDED] = "leader-ended",
    [HIVE_REASON_PRE_VOTE_WON] = "pre-vote-won",
    [HIVE_REASON_PRE_VOTE_LOST] = "pre-vote-lost",
    [HIVE_REASON_ELECTION_WON] = "election-won",
    [HIVE_REASON_ELECTION_LOST] = "election-lost",
    [HIVE_REASON_NO_MAJORITY] = "no-majority",
    [HIVE_REASON_MAJORITY_LOST] = "majority-lost",
    [HIVE_REASON_LEADER_FOUND] = "leader-found",
    [HIVE_REASON_HIGHER_TERM] = "higher-term",
    [HIVE_REASON_MUCH_HIGHER_TERM] = "much-higher-term",
    [HIVE_REASON_TRANSFER] = "transfer",
    [HIVE_REASON_TRANSFERRED] = "transferred",
    [HIVE_REASON_NO_VOTE] = "no-vote",
    [HIVE_REASON_NO_LEADER_YET] = "no-leader-yet",
    [HIVE_REASON_REMOVED] = "removed",
    [HIVE_REASON_DISK_STALLED] = "disk-stalled",
    [HIVE_REASON_NO_QUORUM] = "no-quorum",
    [HIVE_REASON_NOT_A_MEMBER] = "not-a-member",
    [HIVE_REASON_ENTRIES_LOST] = "entries-lost",
    [HIVE_REASON_ENTRIES_REFUSED] = "entries-refused",
    [HIVE_REASON_HALTED] = "halted",
    [HIVE_REASON_SNAPSHOT_FAILED] = "snapshot-failed",
    [HIVE_REASON_ELECTED_EARLIER] = "elected-earlier",
    [HIVE_REASON_HAS_LEADER] = "has-leader",
    [HIVE_REASON_OLD_TERM] = "old-term",
    [HIVE_REASON_ALREADY_VOTED] = "already-voted",
    [HIVE_REASON_OLDER_LOG] = "older-log",
    [HIVE_REASON_WIPED] = "wiped",
    [HIVE_REASONS] = NULL,
};

enum hive_reason hive_reason_find(int code, const char *text)
{
    return code > HIVE_REASON_NONE && code < HIVE_REASONS ? (enum hive_reason)code
                                                          : hive_released_reason(text);
}

bool hive_reason_is_election_step(enum hive_reason reason)
{
    return reason >= HIVE_REASON_STARTED && reason <= HIVE_REASON_NO_LEADER_YET;
}
