/* Changes of role, term and log: what several parts of the core do to the state. */
#ifndef RAFT_ROLE_H
#define RAFT_ROLE_H

#include "raft/state.h"

/* Sets term and vote; they are durable before any message of this step or a later one is sent. */
void raft_set_hard_state(struct raft *raft, raft_term term, raft_id voted_for);

/* `reason` is shown to people: a short phrase, static. */
void raft_set_role(struct raft *raft, enum raft_role role, enum hive_reason reason);

/* Becomes a follower in `term`, which is not lower than the current one. `leader`: 0 if unknown. The vote is
 * kept if the term stays. */
void raft_become_follower(struct raft *raft, raft_term term, raft_id leader, enum hive_reason reason);

/* Follows the sender of `message`, which leads in a term that is not lower than the current one. */
void raft_follow(struct raft *raft, const struct raft_message *message);

/* Draws a new election timeout (§3.4: anew for every election) that starts now. */
void raft_restart_election_timer(struct raft *raft);

/* Appends to the log. A configuration is in force from here on (§4.1). */
void raft_append(struct raft *raft, raft_term term, enum raft_entry_type type, const void *data,
                 size_t bytes);
void raft_append_configuration(struct raft *raft, const struct raft_configuration *configuration);

/* Removes `from` and all later entries, none of which is committed. */
void raft_truncate(struct raft *raft, raft_index from);

/* The write number that this step's changes to the disk will get. */
uint64_t raft_this_write(const struct raft *raft);

/* True if the disk has completed no sync for disk_stall_ms, although a write waits. */
bool raft_disk_is_stalled(const struct raft *raft);

#endif
