/* Leader election with pre-vote (§3.4, §9.6) and leader stickiness (§4.2.3). */
#ifndef RAFT_ELECTION_H
#define RAFT_ELECTION_H

#include "raft/state.h"

/* The election timeout has passed: requests pre-votes, or votes if pre-vote is off. */
void raft_election_timeout(struct raft *raft);

/* Handles RAFT_EVENT_TIME_OUT, and sets the status of the update. */
void raft_election_on_user_time_out(struct raft *raft);

/* If this cluster is new, there is no leader to wait for. */
void raft_election_first(struct raft *raft);

/* The process of that leader has ended. */
void raft_election_leader_gone(struct raft *raft, raft_id leader);

/* Writes after `durable_before` have become durable. A candidate's vote for itself may be among them; then it
 * counts. */
void raft_election_on_durable(struct raft *raft, uint64_t durable_before);

/* True if the message's term is more than RAFT_TERM_STEP ahead: then the message is not to be processed.
 * Elections do not get there, so the term is forged, or this server is far behind. A server without a leader,
 * or one that receives this as a reply to its own request, raises its term by one step and so catches up; one
 * that follows a leader ignores the term. */
bool raft_election_refuses_term(struct raft *raft, const struct raft_message *message);

void raft_election_on_request(struct raft *raft, const struct raft_message *message);
void raft_election_on_reply(struct raft *raft, const struct raft_message *message);

/* TimeoutNow (§3.10): the leader transfers its leadership to this server; and the reply to it. */
void raft_election_on_timeout_now(struct raft *raft, const struct raft_message *message);
void raft_election_on_timeout_now_reply(struct raft *raft, const struct raft_message *message);

#endif
