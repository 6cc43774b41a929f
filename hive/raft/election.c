/* Leader election. A server without a leader starts a pre-vote, which changes no terms, so that a server that
 * was cut off cannot disturb a working cluster. If it wins, it becomes a candidate in the next term. */
#include "raft/election.h"

#include "raft/messages.h"
#include "raft/peers.h"
#include "raft/replication.h"
#include "raft/role.h"

/* After the leader's process has ended, and in a new cluster, the voters become candidates one after the
 * other within this time. They repeat it a few times, in case the others do not know of it yet. */
enum { STAGGER_MS = 16, FAST_ELECTIONS = 4 };

/* The longest additional time for votes. Slower disks have stalled. */
enum { VOTE_WAIT_MS = 2000 };

static void count_votes(struct raft *raft);

/* ---- the candidate ---- */

/* Sends a request to each voter that has not replied. */
static void request_votes(struct raft *raft, raft_term term, bool transfer)
{
    for (size_t i = 0; i < raft->peer_count; i++) {
        struct raft_peer *peer = &raft->peers[i];
        if (peer->kind != RAFT_MEMBER_VOTER || peer->ballot != RAFT_BALLOT_OUTSTANDING)
            continue;
        struct raft_message *message = raft_message_out(raft, RAFT_REQUEST_VOTE, peer->id);
        message->term = term;
        message->request_vote = (struct raft_request_vote){
            .last_log_index = raft_log_last(&raft->log),
            .last_log_term = raft_log_last_term(&raft->log),
            .pre_vote = raft->pre_voting,
            .transfer = transfer,
            .configuration_index = raft_configuration(raft)->index,
        };
    }
}

static void begin_election(struct raft *raft, raft_term term, bool transfer)
{
    for (size_t i = 0; i < raft->peer_count; i++)
        raft->peers[i].ballot = RAFT_BALLOT_OUTSTANDING;
    request_votes(raft, term, transfer);
}

/* Fig. 2, "on conversion to candidate": increment the term, vote for self, reset the timer, request votes. */
static void become_candidate(struct raft *raft, enum hive_reason reason, bool transfer)
{
    raft->pre_voting = raft->is_next_timeout_equal = false;
    raft_set_hard_state(raft, raft->term + 1, raft->config.id);
    raft->leader = 0;
    raft->candidate_since_ms = raft->now_ms;
    raft->is_timed_out_by_user = reason == HIVE_REASON_TIMED_OUT_BY_USER;
    raft_set_role(raft, RAFT_CANDIDATE, reason);
    raft_restart_election_timer(raft);
    begin_election(raft, raft->term, transfer);
    count_votes(raft);
}

/* §4.2.2: a server without a vote can be needed. If the last leader has reached only a learner before it was
 * lost, no voter gets the votes of those that count this learner as a voter: their log is older. After this
 * many timeouts without a leader, the learner becomes a candidate itself. As the leader, it sends the others
 * its entries, and then transfers the leadership to a voter. */
enum { IDLE_TIMEOUTS = 10 };

static bool is_needed_without_vote(const struct raft *raft)
{
    return raft->idle_timeouts >= IDLE_TIMEOUTS && raft_membership_status(raft) == RAFT_STATUS_LEARNER;
}

/* Only voters, and only with a disk that can store the vote and has not lost acknowledged entries. */
static bool may_become_candidate(const struct raft *raft)
{
    return (raft_membership_status(raft) == RAFT_STATUS_VOTER || is_needed_without_vote(raft)) &&
           !raft_disk_is_stalled(raft) && !raft_lacks_acknowledged(raft);
}

/* Each voter has its own part of the stagger, in the order of ids, so that two seldom become candidates at
 * once and split the votes. `gone` (0: none) is no candidate. */
static int64_t stagger_ms(const struct raft *raft, raft_id gone)
{
    const struct raft_configuration *configuration = raft_configuration(raft);
    uint64_t voters = 0, before = 0;
    for (size_t i = 0; i < configuration->count; i++) {
        const struct raft_member *member = &configuration->members[i];
        bool counts = member->kind == RAFT_MEMBER_VOTER && member->id != gone;
        voters += counts;
        before += counts && member->id < raft->config.id;
    }
    uint64_t part = voters < STAGGER_MS ? STAGGER_MS / (voters ? voters : 1) : 1;
    return 1 + (int64_t)(before * part % STAGGER_MS); /* at first, the others have to notice it, too */
}

/* Brings the next election forward, if it need not wait for a timeout. */
static void fast_election(struct raft *raft, int64_t wait_ms, raft_id gone)
{
    int64_t due_ms = raft->now_ms + wait_ms + stagger_ms(raft, gone);
    if (raft->fast_election == 0 || due_ms >= raft->election_deadline_ms)
        return;
    raft->fast_election--;
    raft->election_deadline_ms = due_ms;
}

void raft_election_first(struct raft *raft)
{
    if (raft->term > 0 || raft->leader != 0 || raft_membership_status(raft) != RAFT_STATUS_VOTER)
        return;
    raft->fast_election = FAST_ELECTIONS;
    raft->fast_reason = HIVE_REASON_NEW_CLUSTER;
    fast_election(raft, 0, 0);
}

void raft_election_leader_gone(struct raft *raft, raft_id leader)
{
    /* Reads under a lease rely on no election within a timeout (§6.4.1). */
    if (raft->config.read_lease || raft->role != RAFT_FOLLOWER || leader == 0 || raft->leader != leader)
        return;
    raft->leader = 0; /* so that other candidates get this server's vote */
    raft->fast_election = FAST_ELECTIONS;
    raft->fast_reason = HIVE_REASON_LEADER_ENDED;
    fast_election(raft, 0, leader);
}

void raft_election_timeout(struct raft *raft)
{
    raft_restart_election_timer(raft);
    if (!may_become_candidate(raft)) {
        raft->leader = 0;
        raft->idle_timeouts++;
        if (raft->role == RAFT_CANDIDATE)
            raft_become_follower(raft, raft->term, 0, HIVE_REASON_NO_MAJORITY);
        return;
    }
    raft->idle_timeouts = 0;
    /* A candidate's requests wait for its own disk. A new election would start that wait over. */
    if (raft->role == RAFT_CANDIDATE && !raft->pre_voting && raft->hard_state_write > raft->durable_write)
        return;
    if (!raft->config.pre_vote || raft->is_next_timeout_equal) { /* a pre-vote could end at different times */
        become_candidate(raft, HIVE_REASON_ELECTION_TIMEOUT, false);
        return;
    }
    if (raft->role == RAFT_CANDIDATE && !raft->pre_voting && raft->now_ms < raft->votes_until_ms) {
        request_votes(raft, raft->term, raft->is_timed_out_by_user); /* in case they were lost */
        if (raft->election_deadline_ms > raft->votes_until_ms)
            raft->election_deadline_ms = raft->votes_until_ms;
        return;
    }
    if (raft->role == RAFT_CANDIDATE && !raft->pre_voting) { /* so the next votes get more time */
        int64_t waited_ms = raft->now_ms - raft->candidate_since_ms;
        raft->vote_wait_ms = waited_ms < VOTE_WAIT_MS ? waited_ms : VOTE_WAIT_MS;
    }
    bool is_repeated = raft->role == RAFT_CANDIDATE && raft->pre_voting;
    raft->pre_voting = true;
    raft->leader = 0;
    if (!is_repeated)
        raft_set_role(raft, RAFT_CANDIDATE,
                      raft->fast_election ? raft->fast_reason : HIVE_REASON_ELECTION_TIMEOUT);
    begin_election(raft, raft->term + 1, false);
    fast_election(raft, STAGGER_MS, 0);
    count_votes(raft);
}

static void count_votes(struct raft *raft)
{
    if (raft->role != RAFT_CANDIDATE)
        return;
    /* The own vote is a vote like the others: it counts once it is durable (§3.8). The requests wait for
     * it, too. */
    if (!raft->pre_voting && raft->hard_state_write > raft->durable_write)
        return;
    size_t voters = raft_is_voter(raft), granted = voters, refused = 0;
    for (size_t i = 0; i < raft->peer_count; i++) {
        if (raft->peers[i].kind != RAFT_MEMBER_VOTER)
            continue;
        voters++;
        granted += raft->peers[i].ballot == RAFT_BALLOT_GRANTED;
        refused += raft->peers[i].ballot == RAFT_BALLOT_REFUSED;
    }
    if (granted >= raft_quorum(voters)) {
        if (raft->pre_voting)
            become_candidate(raft, HIVE_REASON_PRE_VOTE_WON, false);
        else
            raft_replication_become_leader(raft);
    } else if (voters - refused < raft_quorum(voters)) {
        raft_become_follower(raft, raft->term, 0,
                             raft->pre_voting ? HIVE_REASON_PRE_VOTE_LOST : HIVE_REASON_ELECTION_LOST);
        fast_election(raft, STAGGER_MS, 0);
    }
}

void raft_election_on_durable(struct raft *raft, uint64_t durable_before)
{
    /* Now the requests of a candidate are sent, so the time for the replies begins now. The voters' disks may
     * need as long as its own. If two candidates have split the votes after the end of a leader's process,
     * the next election need not wait for a timeout either. */
    if (raft->role == RAFT_CANDIDATE && !raft->pre_voting && raft->hard_state_write > durable_before &&
        raft->hard_state_write <= raft->durable_write) {
        raft_restart_election_timer(raft);
        int64_t sync_ms = raft->now_ms - raft->candidate_since_ms;
        raft->election_deadline_ms += sync_ms > raft->vote_wait_ms ? sync_ms : raft->vote_wait_ms;
        fast_election(raft, 2 * STAGGER_MS + sync_ms, 0);
        raft->votes_until_ms = raft->election_deadline_ms;
        if (raft->election_deadline_ms > raft->now_ms + raft->config.election_timeout_max_ms)
            raft->election_deadline_ms = raft->now_ms + raft->config.election_timeout_max_ms;
    }
    count_votes(raft);
}

void raft_election_on_reply(struct raft *raft, const struct raft_message *message)
{
    const struct raft_request_vote_reply *reply = &message->request_vote_reply;
    struct raft_peer *peer = raft_peers_find(raft, message->from);
    bool is_grant_of_pre_vote = reply->pre_vote && reply->vote_granted;
    if (!peer)
        return;
    if (reply->removed && raft->role == RAFT_CANDIDATE) {
        raft->removal_hint = true;
        raft_become_follower(raft, raft->term, 0, HIVE_REASON_REMOVED);
        return;
    }
    if (message->term > raft->term && !is_grant_of_pre_vote) {
        raft_become_follower(raft, message->term, 0, HIVE_REASON_HIGHER_TERM);
        return;
    }
    raft_term requested = raft->pre_voting ? raft->term + 1 : raft->term;
    raft_term expected = is_grant_of_pre_vote || !reply->pre_vote ? requested : raft->term;
    if (raft->role != RAFT_CANDIDATE || reply->pre_vote != raft->pre_voting || message->term != expected)
        return; /* of an earlier election */
    /* One vote per voter and term, even if the reply arrives twice. */
    if (peer->ballot == RAFT_BALLOT_OUTSTANDING)
        peer->ballot = reply->vote_granted ? RAFT_BALLOT_GRANTED : RAFT_BALLOT_REFUSED;
    count_votes(raft);
}

/* ---- a server that the user times out ---- */

static enum raft_status check_time_out(const struct raft *raft)
{
    /* §6.4.1: the leader would go on answering reads under its lease while another one is elected. */
    if (raft->config.read_lease)
        return RAFT_READ_LEASE;
    if (raft->role == RAFT_LEADER)
        return RAFT_ALREADY_LEADER;
    if (raft_membership_status(raft) != RAFT_STATUS_VOTER)
        return RAFT_NOT_VOTER;
    if (raft_disk_is_stalled(raft))
        return RAFT_DISK_STALLED;
    if (raft_lacks_acknowledged(raft))
        return RAFT_ENTRIES_LOST;
    return RAFT_OK;
}

/* This is the election of Fig. 2, without the two extensions that protect a working leader: the pre-vote
 * (§9.6), and the voters' refusal while they have a leader (§4.2.3). Safety depends on neither. */
void raft_election_on_user_time_out(struct raft *raft)
{
    raft->update->status = check_time_out(raft);
    if (raft->update->status == RAFT_OK)
        become_candidate(raft, HIVE_REASON_TIMED_OUT_BY_USER, true);
}

/* ---- the target of a leadership transfer ---- */

void raft_election_on_timeout_now(struct raft *raft, const struct raft_message *message)
{
    if (message->term >= raft->term) {
        raft_follow(raft, message);
        /* No pre-vote, and voters do not treat this election as a disturbance. */
        if (may_become_candidate(raft))
            become_candidate(raft, HIVE_REASON_TRANSFER, true);
    }
    raft_reply_out(raft, RAFT_TIMEOUT_NOW_REPLY, message);
}

void raft_election_on_timeout_now_reply(struct raft *raft, const struct raft_message *message)
{
    if (message->term > raft->term && raft_peers_find(raft, message->from))
        raft_become_follower(raft, message->term, 0, HIVE_REASON_TRANSFERRED);
}

/* ---- the voter ---- */

bool raft_lacks_acknowledged(const struct raft *raft)
{
    raft_term last = raft_log_last_term(&raft->log);
    return raft->acknowledged_term > last ||
           (raft->acknowledged_term == last && raft->acknowledged_index > raft_log_last(&raft->log));
}

struct raft_position raft_lost_entry(const struct raft *raft)
{
    if (!raft_lacks_acknowledged(raft))
        return (struct raft_position){0};
    return (struct raft_position){.index = raft->acknowledged_index, .term = raft->acknowledged_term};
}

/* §3.6.1: the voter refuses if its own log is more up-to-date: a later last term, or the same one and a
 * longer log. */
static bool is_up_to_date(const struct raft *raft, const struct raft_request_vote *request)
{
    /* If the disk has lost the end of the log, what was acknowledged counts. */
    bool has_lost = raft_lacks_acknowledged(raft);
    raft_term own = has_lost ? raft->acknowledged_term : raft_log_last_term(&raft->log);
    raft_index last = has_lost ? raft->acknowledged_index : raft_log_last(&raft->log);
    return request->last_log_term > own || (request->last_log_term == own && request->last_log_index >= last);
}

/* §4.2.3: a server that had contact with a current leader within the minimum election timeout neither
 * votes nor changes its term. For a leader this always holds: it steps down by its own check. With leases,
 * it also holds after a reply with a higher term: the leader may not know that term yet, and answer reads
 * (§6.4.1). */
static bool has_leader(const struct raft *raft)
{
    if (!raft->config.check_quorum)
        return false;
    if (raft->role == RAFT_LEADER || raft->now_ms < raft->no_vote_until_ms)
        return true;
    return (raft->leader != 0 || raft->config.read_lease) && raft->leader_contact_ms >= 0 &&
           raft->now_ms - raft->leader_contact_ms < raft->config.election_timeout_min_ms;
}

bool raft_election_refuses_term(struct raft *raft, const struct raft_message *message)
{
    if (message->term <= raft->term + RAFT_TERM_STEP)
        return false;
    if (raft_message_is_reply(message) || !has_leader(raft))
        raft_become_follower(raft, raft->term + RAFT_TERM_STEP, 0, HIVE_REASON_MUCH_HIGHER_TERM);
    return true;
}

/* True if the removal of the candidate is committed here, and no later change is known. A server that is
 * still needed for a commit never gets this reply. */
static bool is_removed(const struct raft *raft, const struct raft_message *message)
{
    const struct raft_configuration *committed = raft_committed_configuration(raft);
    return committed->index > 0 && committed->index >= message->request_vote.configuration_index &&
           !raft_configuration_find(committed, message->from);
}

/* Only for people: the votes are decided below. */
static enum raft_refusal refusal_of(const struct raft *raft, const struct raft_message *message, bool granted,
                                    bool removed)
{
    const struct raft_request_vote *request = &message->request_vote;
    return granted                                          ? RAFT_NOT_REFUSED
           : removed                                        ? RAFT_REFUSED_REMOVED
           : has_leader(raft) && !request->transfer         ? RAFT_REFUSED_LEADER
           : message->term < raft->term + request->pre_vote ? RAFT_REFUSED_OLD_TERM
           : !is_up_to_date(raft, request)                  ? RAFT_REFUSED_OLDER_LOG
                                                            : RAFT_REFUSED_VOTED;
}

static void reply_to_pre_vote(struct raft *raft, const struct raft_message *message)
{
    bool removed = is_removed(raft, message);
    bool granted = message->term > raft->term && !removed && !has_leader(raft) &&
                   is_up_to_date(raft, &message->request_vote);
    struct raft_message *reply = raft_reply_out(raft, RAFT_REQUEST_VOTE_REPLY, message);
    /* Granted: the requested term. Refused: the own term, so that a candidate of a lower term catches up. */
    reply->term = granted ? message->term : raft->term;
    reply->request_vote_reply =
        (struct raft_request_vote_reply){.vote_granted = granted,
                                         .pre_vote = true,
                                         .removed = removed,
                                         .refusal = refusal_of(raft, message, granted, removed)};
}

void raft_election_on_request(struct raft *raft, const struct raft_message *message)
{
    if (message->request_vote.pre_vote) {
        reply_to_pre_vote(raft, message);
        return;
    }
    bool granted = false, removed = is_removed(raft, message);
    bool disturbs = removed || (has_leader(raft) && !message->request_vote.transfer);
    if (message->term > raft->term && !disturbs)
        raft_become_follower(raft, message->term, 0, HIVE_REASON_HIGHER_TERM);
    bool is_repeated = raft->voted_for == message->from;
    if (message->term == raft->term && !removed && (!disturbs || is_repeated)) {
        /* Fig. 2: votedFor is null or candidateId, and the candidate's log is at least as up-to-date:
         * grant. */
        granted = (raft->voted_for == 0 || raft->voted_for == message->from) &&
                  is_up_to_date(raft, &message->request_vote);
        if (granted && raft->voted_for == 0)
            raft_set_hard_state(raft, raft->term, message->from);
        if (granted)
            raft_restart_election_timer(raft);
    }
    struct raft_message *reply = raft_reply_out(raft, RAFT_REQUEST_VOTE_REPLY, message);
    reply->request_vote_reply = (struct raft_request_vote_reply){
        .vote_granted = granted, .removed = removed, .refusal = refusal_of(raft, message, granted, removed)};
}
