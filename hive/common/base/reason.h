/* Why a queen has changed its role, or is not ready: "reason_code" in /healthz and GET /events. Programs
 * decide by it; the "reason" beside it is for people. Only the names are sent and stored. Pure. */
#ifndef INTERNAL_REASON_H
#define INTERNAL_REASON_H

#include <stdbool.h>

enum hive_reason {
    HIVE_REASON_NONE, /* or one that this version does not know */

    /* The normal steps of an election. */
    HIVE_REASON_STARTED,
    HIVE_REASON_NEW_CLUSTER,
    HIVE_REASON_ELECTION_TIMEOUT,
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
    HIVE_REASON_TRANSFER,    /* of the next leader */
    HIVE_REASON_TRANSFERRED, /* of the last one */
    HIVE_REASON_NO_VOTE,
    HIVE_REASON_NO_LEADER_YET,

    /* All others. */
    HIVE_REASON_REMOVED,
    HIVE_REASON_DISK_STALLED,
    HIVE_REASON_NO_QUORUM, /* its elections have failed for a while */
    HIVE_REASON_NOT_A_MEMBER,
    HIVE_REASON_ENTRIES_LOST,    /* its log lacks entries that it has acknowledged */
    HIVE_REASON_ENTRIES_REFUSED, /* it cannot read them, or its state machine program is behind */
    HIVE_REASON_HALTED,          /* at a committed entry that it cannot read */
    HIVE_REASON_SNAPSHOT_FAILED,
    HIVE_REASON_ELECTED_EARLIER, /* only in a story: nobody remembers the election */

    /* Why a vote was refused. */
    HIVE_REASON_HAS_LEADER,
    HIVE_REASON_OLD_TERM,
    HIVE_REASON_ALREADY_VOTED,
    HIVE_REASON_OLDER_LOG,
    HIVE_REASONS
};

/* In the order of the enum; the first is empty. Ends with NULL. */
extern const char *const hive_reason_names[];

/* The code; if there is none, the one that stands for this text of an older node or recording. */
enum hive_reason hive_reason_find(int code, const char *text);

/* Of a struct hive_health, hive_transition or hive_event. */
#define hive_reason_of(owner) hive_reason_find((owner)->reason_code, (owner)->reason)

bool hive_reason_is_election_step(enum hive_reason reason);

#endif
