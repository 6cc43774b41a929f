/* The contract of the Go lab: what the lab requires of its interface beyond right answers. The adapter
 * reports what each peer does at that interface, so these facts are observed, whereas the meaning of messages
 * is guessed. A clause is one rule of the contract, and a breach is a violation of a clause. */
#ifndef CHECK_CONTRACT_H
#define CHECK_CONTRACT_H

#include "check/rules.h"
#include "check/traffic.h"

/* The breaches that need not cause a wrong answer or a stall. They are warnings, and fail only a check with
 * --strict. */
enum minor_breach {
    MINOR_OLD_SNAPSHOT,
    MINOR_LOST_TERM,
    MINOR_OLD_LEADER,
    MINOR_RESET_TIMER,
    MINOR_NO_TIMEOUT,
    MINOR_LAST_ENTRY,
    MINOR_BREACHES
};

struct minor_clause {
    /* The sentence that ends the warning, and the name of the breach in a summary. */
    const char *text, *subject;
    /* The rule of Raft that the breach makes suspect, or NULL. */
    const struct rule *rule;
};

/* A minor breach that was observed. `text` describes it, and is owned. Without a `clause`, it is not
 * reported. */
struct minor_finding {
    char *text;
    const struct minor_clause *clause;
    int64_t at_us;
};

extern const struct minor_clause minor_clauses[MINOR_BREACHES];

struct applied_entry {
    /* The first replica that applied the entry, as a set; and the id of the entry's request, or 0. */
    unsigned replica;
    int64_t id;
};

/* What the peers have reported during a trial. It starts zeroed, and owns its pointers, except `breached`. */
struct contract {
    /* Some peer has led, saved something, or ignored calls of Snapshot. */
    bool has_led, has_saved, ignores_snapshots;
    /* The id of the latest request for which Start has returned true. */
    int64_t accepted_id;
    /* By peer: the index that Start has returned last, and the highest term that GetState has reported. */
    int64_t started_indexes[REPLICAS], highest_terms[REPLICAS];
    /* By peer: the last term in which it has led. `resigned` has the peers that stepped down within that
     * term. */
    uint64_t led_terms[REPLICAS];
    unsigned resigned;
    /* The peers that were killed, and have not reported their highest term again. */
    unsigned restarting;
    /* By peer: the index of the last call of Snapshot under the order "all-snapshots", or 0. */
    int64_t snapshot_indexes[REPLICAS];
    /* The applied entries, by their index in the log. */
    struct applied_entry *entries;
    size_t entry_count;
    /* A message that names the fields of RPCs that are in lower case, or NULL. */
    char *fields;
    /* The first minor breach of each kind; zeroed if there was none. */
    struct minor_finding minor_breaches[MINOR_BREACHES];

    /* The clause whose breach has ended the trial, or NULL. `is_stall` says that the clause requires
     * progress, and not safety. */
    const struct rule *breached;
    bool is_stall;
    int64_t breached_us;
    /* The operations that show the breach. `waits` says where the goroutines wait. */
    uint64_t ops[2];
    size_t op_count;
    char *waits;
};

extern const struct rule clause_of_leaders, clause_of_agreement, clause_of_completeness;

/* Takes a status message from the adapter of the peer `from`, and ends the trial if it shows a breach of the
 * contract. This is the `reported` callback of network_config, and `context` is the trial. */
void contract_on_status(void *context, int from, const cJSON *status);
void contract_finish(struct contract *contract);
/* Records a minor breach by `replicas`, unless the trial already has one of this kind. Frees `text`, which
 * says what was observed. */
void contract_warn(struct trial *trial, enum minor_breach kind, unsigned replicas, char *text);

/* Sends an order to the adapters of these replicas, if the program is a lab:
 * - "fail-calls": all open calls return false now.
 * - "await-late": the call that the message `reply` answers keeps waiting. If that call fails all the same,
 *   the situation of the scenario has not arisen. For the other orders, `reply` is NULL.
 * - "no-snapshots": the adapter does not call Snapshot, until the replica restarts.
 * - "all-snapshots": the adapter calls Snapshot after every entry, unless the user has forbidden that. */
void contract_order(struct trial *trial, unsigned replicas, const char *order, const char *reply);

/* Returns the set of replicas that are alive and have not applied `index`. */
unsigned contract_lagging(const struct trial *trial, uint64_t index);
/* If the program is a lab, waits until Start has accepted the operation `number`, or the adapter has replied
 * to it. */
void contract_await_start(struct trial *trial, uint64_t number);
/* Sends a put to a peer that was elected after `index` had been applied. Ends the trial with a breach if
 * Start shows that the peer's log ends before that index. */
void contract_require_entry(struct trial *trial, int leader, uint64_t index);
/* Commits a put, and requires that all peers of a lab apply it and keep their leader for `quiet_ms`.
 * Otherwise, the trial ends with a breach. No link may be cut. Does nothing if the program is not a lab. */
void contract_require_agreement(struct trial *trial, int64_t quiet_ms);

/* Returns a sentence that says how far a lab got that has applied nothing. Sets `*next` to the part of the
 * lab that is to be written next. Both texts are static. */
const char *contract_describe_stage(const struct trial *trial, const char **next);

#endif
