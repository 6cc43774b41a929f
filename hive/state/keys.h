/* Reading keys, leases, transactions and entries. All pointers are valid until the next fsm_apply. */
#ifndef STATE_KEYS_H
#define STATE_KEYS_H

#include <stdatomic.h>

#include "state/state_machine.h"

struct fsm_kv {
    struct fsm_bytes key, value;
    uint64_t created_index, modified_index;
    /* The id of the lease with which the key expires, or 0 if it has none. */
    uint64_t lease;
    /* The number of writes since the key was created, counted from 1. */
    uint64_t version;
};

bool fsm_kv_get(const struct fsm *fsm, struct fsm_bytes key, struct fsm_kv *entry);

/* Visits the keys that start with `prefix` and are greater than `after`, in byte order, until `visit` returns
 * false. An empty `after` starts at the first key. */
void fsm_kv_each(const struct fsm *fsm, struct fsm_bytes prefix, struct fsm_bytes after,
                 bool (*visit)(const struct fsm_kv *entry, void *context), void *context);
size_t fsm_kv_count(const struct fsm *fsm);
/* Returns the bytes that a key with this value counts toward the size of the store: their size, but at least
 * HIVE_KEY_LEAST_BYTES. */
uint64_t fsm_kv_size(struct fsm_bytes key, struct fsm_bytes value);
/* Returns the sum of fsm_kv_size over all stored keys. */
uint64_t fsm_kv_bytes(const struct fsm *fsm);

/* Takes the first key off `keys`, an encoded list in the result of a command, and points `key` to it. Returns
 * false at the end of the list. */
bool fsm_keys_next(struct fsm_bytes *keys, struct fsm_bytes *key);

/* A step of an applied transaction, with its result. `index` is the key's modification index before the
 * transaction, or 0 if the key did not exist. `value` is the value that a KV_GET has read. */
struct fsm_txn_step {
    struct fsm_command command;
    uint64_t index;
    struct fsm_bytes value;
};
/* Visits the steps of an applied transaction: the comparison that did not hold, if there is one, and then all
 * operations that were applied, in order. Returns false if the result does not fit the transaction. That can
 * happen to a replayed result, as anybody can make two transactions with the same fingerprint. */
bool fsm_txn_each(const struct fsm_command *txn, const struct fsm_result *result,
                  void (*visit)(const struct fsm_txn_step *step, void *context), void *context);

struct fsm_lease {
    uint64_t id;
    /* The time to live and the time that is left, which is 0 if the lease has ended but still has its
     * keys. */
    int64_t ttl_ms, left_ms;
    size_t key_count;
};
bool fsm_lease_get(const struct fsm *fsm, uint64_t id, struct fsm_lease *lease);
size_t fsm_lease_count(const struct fsm *fsm);
/* Visits the leases with ids greater than `after` in ascending order, until `visit` returns false. */
void fsm_lease_each(const struct fsm *fsm, uint64_t after,
                    bool (*visit)(const struct fsm_lease *lease, void *context), void *context);
/* Returns the milliseconds from now until the leader must propose a command for leases, either because a
 * lease has ended or to advance the clock of leases. `term` is the leader's term, and `stamp_ms` is the time
 * on its clock. Returns INT64_MAX if there are no leases. */
int64_t fsm_lease_due_ms(const struct fsm *fsm, int64_t stamp_ms, uint64_t term);
/* Visits the keys of all leases that have ended at `stamp_ms` on the clock of the leader of `term`, so that
 * the leader can propose their deletion. Such a key is deleted only if its lease has still ended when the
 * command is applied. Revoking a lease has no such condition, so a lease without keys is visited, with a
 * `key` of NULL, only if no command that was proposed earlier can renew it. */
void fsm_lease_each_ended(const struct fsm *fsm, int64_t stamp_ms, uint64_t term,
                          bool (*visit)(uint64_t lease, const struct fsm_bytes *key, void *context),
                          void *context);

/* An entry that a client has appended with FSM_ENTRY. */
struct fsm_log_entry {
    uint64_t index, term;
    /* True if the entry is for the program of --state-machine. */
    bool is_external;
    struct fsm_bytes text;
};
/* Visits the entries from index `from` on, oldest first, until `visit` returns false. */
void fsm_entries_each(const struct fsm *fsm, uint64_t from,
                      bool (*visit)(const struct fsm_log_entry *entry, void *context), void *context);
/* Returns the index of the newest client entry that is no longer kept, or 0 if all entries are kept. */
uint64_t fsm_entries_removed(const struct fsm *fsm);
/* Returns the index of the newest client entry, or 0 if there has been none. */
uint64_t fsm_entries_last(const struct fsm *fsm);
/* The memory that a kept entry counts besides its text. */
#define FSM_ENTRY_BYTES 64
/* Returns the memory of all client entries that are kept: their texts, and FSM_ENTRY_BYTES for each. */
size_t fsm_entries_bytes(const struct fsm *fsm);

/* What an entry that is not external does with a key. */
enum fsm_verb { FSM_VERB_NONE, FSM_VERB_PUT, FSM_VERB_GET, FSM_VERB_DELETE };
/* Parses the text of an entry as a put, get or delete of a key, and returns the verb, or FSM_VERB_NONE for
 * other text. `key` and `value` point into `text`. */
enum fsm_verb fsm_statement(struct fsm_bytes text, struct fsm_bytes *key, struct fsm_bytes *value);

/* Returns what the command does with the key-value table. If the command is an entry, also sets its `key` and
 * `value` from the entry's text. */
enum fsm_verb fsm_changed_key(struct fsm_command *command);

/* Stores the state that this queen's --state-machine program has saved after entry `index`. The state becomes
 * part of dumps, and older entries can be removed. Takes over the content of `state`. It must not be called
 * during a dump. */
void fsm_set_program_state(struct fsm *fsm, uint64_t index, struct hive_buffer *state);
/* Points `state` to the saved state of the --state-machine program, and returns the index of the entry after
 * which it was saved, or 0 if there is none. */
uint64_t fsm_program_state(const struct fsm *fsm, struct fsm_bytes *state);

/* A reference-counted saved state of the --state-machine program, which other threads can read without
 * copying it. It never changes, and is freed with its last user. Any thread may release it. */
struct fsm_saved_state {
    struct hive_buffer bytes;
    atomic_uint users;
};
struct fsm_saved_state *fsm_share_program_state(const struct fsm *fsm);
void fsm_release_program_state(struct fsm_saved_state *state);

#endif
