/* What the Go lab requires beyond right answers. Its adapter reports what each peer does at the lab's
 * interface, so this is observed, unlike the meaning of messages. */
#ifndef CHECK_CONTRACT_H
#define CHECK_CONTRACT_H

#include "check/rules.h"
#include "replicas/network.h"

struct trial;

struct applied_entry {
    /* The first replica that applied it, as a set; and the id of its request, or 0. */
    unsigned replica;
    int64_t id;
};

/* Zeroed: nothing was reported. It owns its pointers, except `breached`. */
struct contract {
    /* Some peer has led, saved something, or ignored calls of Snapshot. */
    bool has_led, has_saved, ignores_snapshots;
    /* Of the latest request for which Start has returned true. */
    int64_t accepted_id;
    /* By index. */
    struct applied_entry *entries;
    size_t entry_count;
    /* Names the fields of RPCs that are in lower case; or NULL. */
    char *fields;

    /* The clause that has ended the trial, or NULL; and it requires progress, not safety. */
    const struct rule *breached;
    bool is_stall;
    int64_t breached_us;
    /* The operations that show it, and where the goroutines wait. */
    uint64_t ops[2];
    size_t op_count;
    char *waits;
};

extern const struct rule clause_of_leaders, clause_of_agreement;

/* For network_config; the context is the trial. */
void contract_on_status(void *context, int from, const cJSON *status);
void contract_finish(struct contract *contract);

/* Sends an order to the adapters of these replicas, if the program is a lab:
 * - "fail-calls": all open calls return false now.
 * - "await-late": the call that the message `reply` answers keeps waiting. If that call fails all the same,
 *   the situation of the scenario has not arisen. For the other orders, `reply` is NULL.
 * - "no-snapshots": the adapter does not call Snapshot, until the replica restarts. */
void contract_order(struct trial *trial, unsigned replicas, const char *order, const char *reply);

/* The replicas that are alive, and have not applied `index`. */
unsigned contract_lagging(const struct trial *trial, uint64_t index);
/* Waits until Start has returned for a request, or the adapter reports that it does not. */
void contract_await_start(struct trial *trial, uint64_t number);
/* In a whole network, commits a put. All peers have to apply it, and to keep their leader for `quiet_ms`.
 * Does nothing for other programs. */
void contract_require_agreement(struct trial *trial, int64_t quiet_ms);

/* For a lab that has applied nothing: what works, and the part of the lab that comes next. */
const char *contract_describe_stage(const struct trial *trial, const char **next);

#endif
