/* Recovers a queen's state from its data directory, and creates the replica that continues with it. */
#ifndef QUEEN_RECOVER_H
#define QUEEN_RECOVER_H

#include "hive/error.h"
#include "queen/queen.h"
#include "replica/replica.h"
#include "store/store.h"

struct recovered {
    raft_id id;
    /* Index of the entry that added this queen to its group; 0: unknown. */
    raft_index joined;
    /* The first members of the group; count 0: unknown. */
    struct raft_configuration bootstrap;
    /* Both are owned by the caller. */
    struct store *store;
    struct replica *replica;
};

/* Opens the log of `config` and loads the newest snapshot. `io` and `context` are for the replica. Blocks. */
int queen_recover(const struct queen_config *config, const struct replica_io *io, void *context,
                  struct recovered *recovered, struct hive_error *error);

/* Keeps the result of raft_lost_entry for the next queen_recover. Blocks. 0 or a negative errno. */
int queen_save_lost_entry(const char *directory, struct raft_position lost, struct hive_error *error);
/* Index 0 if there is no such record. -EBADMSG: it is damaged. */
int queen_read_lost_entry(const char *directory, struct raft_position *lost, struct hive_error *error);

/* Loads the newest snapshot. The caller owns the state machine. */
int queen_load_machine(struct store *store, struct fsm **fsm, struct hive_error *error);

/* Checks that a queen can start from this backup, and returns its index, term and members. It loads the
 * state, and so needs as much memory as a queen. -EBADMSG: it is damaged. */
int queen_verify_backup(const char *path, struct raft_snapshot *snapshot, struct hive_error *error);

#endif
