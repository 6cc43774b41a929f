/* Reading keys, leases, transactions and entries. All pointers are valid until the next fsm_apply. */
#ifndef STATE_KEYS_H
#define STATE_KEYS_H

#include <stdatomic.h>

#include "state/state_machine.h"

struct fsm_kv {
    struct fsm_bytes key, value;
    uint64_t created_index, modified_index;
    /* The lease that it goes with; 0: none. */
    uint64_t lease;
    /* Writes since it was created, from 1. */
    uint64_t version;
};

bool fsm_kv_get(const struct fsm *fsm, struct fsm_bytes key, struct fsm_kv *entry);

/* Visits keys that start with `prefix` and are greater than `after` (empty: from the first), in byte order,
 * until `visit` returns false. */
void fsm_kv_each(const struct fsm *fsm, struct fsm_bytes prefix, struct fsm_bytes after,
                 bool (*visit)(const struct fsm_kv *entry, void *context), void *context);
size_t fsm_kv_count(const struct fsm *fsm);
/* What a key with this value counts: its size, or HIVE_KEY_LEAST_BYTES if that is more. */
uint64_t fsm_kv_size(struct fsm_bytes key, struct fsm_bytes value);
/* The sum for all keys. */
uint64_t fsm_kv_bytes(const struct fsm *fsm);

/* Removes the first key from a list in a result. Returns false at its end. */
bool fsm_keys_next(struct fsm_bytes *keys, struct fsm_bytes *key);

/* A step of an applied transaction, with its result: the key's modification index before the transaction (0:
 * there was no such key), and for KV_GET its value. */
struct fsm_txn_step {
    struct fsm_command command;
    uint64_t index;
    struct fsm_bytes value;
};
/* Visits the comparison that did not hold, if there is one, and then all operations that were applied, in
 * order. Returns false if the result does not fit the transaction. That can happen to a replayed one, as
 * anybody can make two transactions with the same fingerprint. */
bool fsm_txn_each(const struct fsm_command *txn, const struct fsm_result *result,
                  void (*visit)(const struct fsm_txn_step *step, void *context), void *context);

struct fsm_lease {
    uint64_t id;
    /* `left_ms` is 0 if it has ended, and its keys are not deleted yet. */
    int64_t ttl_ms, left_ms;
    size_t key_count;
};
bool fsm_lease_get(const struct fsm *fsm, uint64_t id, struct fsm_lease *lease);
size_t fsm_lease_count(const struct fsm *fsm);
/* Leases with ids greater than `after`, rising. */
void fsm_lease_each(const struct fsm *fsm, uint64_t after,
                    bool (*visit)(const struct fsm_lease *lease, void *context), void *context);
/* For the leader of `term`, by whose clock it is `stamp_ms`: when it must propose the next command because
 * of leases, in milliseconds from now: since one has ended, or to move their clock. INT64_MAX: there are
 * none. */
int64_t fsm_lease_due_ms(const struct fsm *fsm, int64_t stamp_ms, uint64_t term);
/* Visits the keys of all leases that have ended by then: they are deleted only if it is still so when that
 * command is applied. Revoking a lease has no such condition, so leases without keys (`key` is NULL) are
 * visited only if no command that was proposed before can renew them. */
void fsm_lease_each_ended(const struct fsm *fsm, int64_t stamp_ms, uint64_t term,
                          bool (*visit)(uint64_t lease, const struct fsm_bytes *key, void *context),
                          void *context);

/* The entries that clients append (FSM_ENTRY). */
struct fsm_log_entry {
    uint64_t index, term;
    /* It is for the program of --state-machine. */
    bool is_external;
    struct fsm_bytes text;
};
/* Visits the entries from index `from` on, oldest first, until `visit` returns false. */
void fsm_entries_each(const struct fsm *fsm, uint64_t from,
                      bool (*visit)(const struct fsm_log_entry *entry, void *context), void *context);
/* The index of the last entry that is no longer kept; 0: all are. */
uint64_t fsm_entries_removed(const struct fsm *fsm);
/* The index of the newest entry; 0: there was none. */
uint64_t fsm_entries_last(const struct fsm *fsm);
/* Memory of all entries that are kept: for each its text, and this much besides. */
#define FSM_ENTRY_BYTES 64
size_t fsm_entries_bytes(const struct fsm *fsm);

/* The meaning of an entry that is not external. `key` and `value` point into `text`. */
enum fsm_verb { FSM_VERB_NONE, FSM_VERB_PUT, FSM_VERB_GET, FSM_VERB_DELETE };
enum fsm_verb fsm_statement(struct fsm_bytes text, struct fsm_bytes *key, struct fsm_bytes *value);

/* What the command does with the key-value table. Sets `key` and `value` if it is an entry. */
enum fsm_verb fsm_changed_key(struct fsm_command *command);

/* The program of this queen has saved its state after entry `index`: it becomes part of dumps, and older
 * entries can be removed. Takes the content of `state`. Not allowed during a dump. */
void fsm_set_program_state(struct fsm *fsm, uint64_t index, struct hive_buffer *state);
/* Returns the index of the saved state; 0: there is none. */
uint64_t fsm_program_state(const struct fsm *fsm, struct fsm_bytes *state);

/* The saved state for another thread, as copying a large one takes long. It never changes, and is freed with
 * its last user. Any thread may release it. */
struct fsm_saved_state {
    struct hive_buffer bytes;
    atomic_uint users;
};
struct fsm_saved_state *fsm_share_program_state(const struct fsm *fsm);
void fsm_release_program_state(struct fsm_saved_state *state);

#endif
