/* Safety checks: can the reports of all queens be true together? Findings stay, with their evidence. Whatever
 * has a harmless explanation (another cluster at the same addresses, a commit index lost in a restart) is no
 * finding: a single false alarm would make all findings worthless.
 *
 * Queens are told apart by their ids, which belong to their data directories, and clusters by the beginning
 * of their logs, since names and addresses can be reused. Bounded, and without pointers, so that it can be
 * copied. Pure; one thread. */
#ifndef CLIENT_CHECKS_H
#define CLIENT_CHECKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/api.h"
#include "hive/limits.h"

#define CHECKS_MEMBERS    64  /* queens, with those whose disks are gone; one bit each */
#define CHECKS_LEVELS     5   /* of points: the rounder their index, the longer they are kept */
#define CHECKS_POINTS     128 /* per level */
#define CHECKS_LEADERS    128
#define CHECKS_FINDINGS   16 /* only the first ones: the others usually follow from them */
#define CHECKS_TEXT_BYTES 256

enum checks_kind {
    CHECKS_TWO_LEADERS,      /* in one term (election safety) */
    CHECKS_LOGS_DISAGREE,    /* different hashes of committed entries at one index (state machine safety) */
    CHECKS_TERM_BACK,        /* below a term that was on disk, or below any term within one process */
    CHECKS_COMMIT_BACK,      /* within one process, or below the snapshot: the index itself is not durable */
    CHECKS_APPLIED_BACK,     /* likewise */
    CHECKS_APPLIED_TOO_MUCH, /* beyond the commit index */
    CHECKS_WRONG_ANSWER,     /* to a client */
};
extern const char *const checks_kind_names[]; /* "two-leaders" ... */

struct checks_finding {
    /* Unix. */
    int64_t time_ms;
    enum checks_kind kind;
    /* The evidence. */
    char text[CHECKS_TEXT_BYTES];
    /* The two queens; equal if it is about one. */
    char ids[2][HIVE_NAME_BYTES];
    /* The term, or the value that went back. The same finding is reported once. */
    uint64_t number;
};

/* A queen's last answer. */
struct checks_member {
    /* Empty: unused. */
    char id[HIVE_NAME_BYTES];
    char name[HIVE_NAME_BYTES];
    int64_t pid;
    uint64_t started_at;
    uint64_t term, durable_term, commit, applied, snapshot;
    /* The number of the answer, among those of all queens. */
    uint64_t answer;
};

/* The hash of a log up to an index. */
struct checks_point {
    /* Index 0: unused. */
    uint64_t index, term, hash, cluster;
    /* The members that reported it, one bit each, and the first of them. */
    uint64_t members;
    int first;
};

struct checks_leader {
    /* Term 0: unused. */
    uint64_t cluster, term;
    int member;
};

struct checks {
    /* Oldest first. */
    struct checks_finding findings[CHECKS_FINDINGS];
    size_t finding_count;
    /* Findings that were not stored. */
    uint64_t more;
    uint64_t answers;
    /* An answer had hashes; an answer had applied entries but no hashes, which need the token. */
    bool has_seen_hashes, has_missed_hashes;
    /* The system has none, so the other checks are all that can pass. */
    bool lacks_hashes;
    /* Roles and terms may be guesses, so findings are only hints. */
    bool is_guessed;
    /* Hashes that a further queen reported as well, and that were equal. */
    uint64_t compared;
    /* Terms with a leader. */
    uint64_t leaders;
    struct checks_member members[CHECKS_MEMBERS];
    struct checks_point points[CHECKS_LEVELS][CHECKS_POINTS];
    size_t next_point[CHECKS_LEVELS];
    struct checks_leader leading[CHECKS_LEADERS];
    size_t next_leader;
};

/* Checks an answer of the node with that name. */
void checks_take(struct checks *checks, int64_t unix_ms, const char *name, const struct hive_health *health);

/* What a client saw is certain even if roles are guessed, so it becomes the first finding. */
void checks_take_wrong_answer(struct checks *checks, int64_t unix_ms, const char *text);

bool checks_is_broken(const struct checks *checks);
/* Something was compared, and there is no finding. */
bool checks_holds(const struct checks *checks);

/* One line: the first finding with its time, the number of checks that passed, or why none did. */
void checks_line(const struct checks *checks, char *text, size_t bytes);

#endif
