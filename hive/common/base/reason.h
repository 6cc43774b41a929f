/* Why a queen has changed its role, or is not ready: "reason_code" in /healthz and GET /events. Programs
 * decide by it; the "reason" beside it is for people. Only the names are sent and stored. Pure. */
#ifndef INTERNAL_REASON_H
#define INTERNAL_REASON_H

#include <stdbool.h>

enum hive_reason {
    HIVE_REASON_NONE, /* no reason, or one that this version does not know */

    /* The normal steps of an election. */
    HIVE_REASON_STARTED,
    HIVE_REASON_NEW_CLUSTER,
    HIVE_REASON_ELECTION_TIMEOUT,
    HIVE_REASON_TIMED_OUT_BY_USER,
    HIVE_REASON_LEADER_ENDED,
    HIVE_REASON_PRE_VOTE_WON,
    HIVE_REASON_PRE_VOTE_LOST,
    HIVE_REASON_ELECTION_WON,
    HIVE_REASON_ELECTION_LOST,
    HIVE_REASON_NO_MAJORITY, /* an election has timed out */
    HIVE_REASON_MAJORITY_LOST,
    HIVE_REASON_LEADER_FOUND,
    HIVE_REASON_HIGHER_TERM,
    HIVE_REASON_MUCH_HIGHER_TERM,
    HIVE_REASON_TRANSFER,    /* given by the next leader */
    HIVE_REASON_TRANSFERRED, /* given by the previous leader */
    HIVE_REASON_NO_VOTE,
    HIVE_REASON_NO_LEADER_YET,

    /* The reasons that are no normal steps of an election. */
    HIVE_REASON_REMOVED,
    HIVE_REASON_DISK_STALLED,
    HIVE_REASON_NO_QUORUM, /* the queen's elections have failed for a while */
    HIVE_REASON_NOT_A_MEMBER,
    HIVE_REASON_ENTRIES_LOST, /* the queen's log lacks entries that it has acknowledged */
    /* The queen cannot read the entries, or its state machine program is behind. */
    HIVE_REASON_ENTRIES_REFUSED,
    HIVE_REASON_HALTED, /* the queen has stopped at a committed entry that it cannot read */
    HIVE_REASON_SNAPSHOT_FAILED,
    HIVE_REASON_ELECTED_EARLIER, /* only in a story: no node has a record of the election */

    /* Why a vote was refused. */
    HIVE_REASON_HAS_LEADER,
    HIVE_REASON_OLD_TERM,
    HIVE_REASON_ALREADY_VOTED,
    HIVE_REASON_OLDER_LOG,

    HIVE_REASON_WIPED, /* the launcher has deleted the node's data before this start */
    HIVE_REASONS
};

/* The names of the reasons, in the order of the enum. The first is empty, and the array ends with NULL. */
extern const char *const hive_reason_names[];

/* Returns `code` if it is a known reason. Otherwise returns the reason for which `text` stands in an older
 * node or recording, or HIVE_REASON_NONE. */
enum hive_reason hive_reason_find(int code, const char *text);

/* Returns the reason of a struct hive_health, hive_transition or hive_event. */
#define hive_reason_of(owner) hive_reason_find((owner)->reason_code, (owner)->reason)

bool hive_reason_is_election_step(enum hive_reason reason);

#endif
