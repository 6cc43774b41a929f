/* share/lab/contract.go checks each peer by itself. This file compares the peers. */
#include "check/contract.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "check/clients.h"
#include "hive/json.h"
#include "hive/memory.h"

#define INDEX_MAX (1 << 20) /* far more than a trial writes */

const struct rule clause_of_leaders = {.text = "GetState reports at most one leader in each term."};
const struct rule clause_of_agreement = {.text = "All peers deliver the same command with each index."};
const struct rule clause_of_completeness = {
    .text = "A new leader has every command that applyCh has delivered, so Start returns a later index."};
static const struct rule clause_of_applying = {
    .text = "Every peer, also a follower, sends each committed command on its applyCh."};
static const struct rule clause_of_terms = {
    .text = "Without faults, a leader keeps its term, and GetState reports that term at all peers."};

/* The clauses that the adapter checks. Each name is the event with which the adapter reports a breach. */
static const struct rule clauses[] = {
    {"order", .text = "applyCh delivers each index once and in order, from 1 or from the last snapshot."},
    {"commands", .text = "The first command that Start accepts has index 1. The lab allows no no-op there."},
    {"start", .text = "Start returns the index that the command will have, the term, and whether it leads."},
    {"snapshots", .text = "Raft keeps the data and index of a snapshot at each save, send and restart."},
    {"trimming", .text = "After Snapshot, the saved Raft state has neither older entries nor the snapshot."},
    {"stuck", .text = "Raft's methods return promptly, also if the reader of applyCh calls them."},
};

const struct minor_clause minor_clauses[] = {
    [MINOR_OLD_SNAPSHOT] = {"The lab forbids a snapshot that moves the service backwards",
                            "snapshot that moves the service backwards", NULL},
    [MINOR_LOST_TERM] = {"The paper requires that a peer saves its term before any message, and restores it",
                         "term that a restart loses", &rule_of_stored_votes},
    [MINOR_OLD_LEADER] = {"The paper requires that a reply has its sender's term, and that a later term in a "
                          "reply deposes a leader",
                          "leader that outlasts its term", &rule_of_terms},
    [MINOR_RESET_TIMER] = {"The paper requires that only a granted vote or an append of the current leader "
                           "resets a follower's timer: not an old append, a refusal or a new term",
                           "follower that does not time out", &rule_of_elections},
    [MINOR_NO_TIMEOUT] = {"The paper requires that a candidate resets its timer, and waits a whole timeout",
                          "candidate that does not wait for its timeout", &rule_of_elections},
    [MINOR_LAST_ENTRY] = {"The paper requires that an entry is committed and applied once a majority has it",
                          "command that waits for the next one", &rule_of_commits},
};

/* This clause takes the place of MINOR_LOST_TERM's if no restart explains the lower term. */
static const struct minor_clause clause_of_rising_terms = {"The paper requires that a term never falls",
                                                           "term that falls", &rule_of_stored_votes};

static void warn_of_clause(struct trial *trial, enum minor_breach kind, const struct minor_clause *clause,
                           unsigned replicas, char *text)
{
    struct minor_finding *finding = &trial->contract.minor_breaches[kind];
    if (!finding->text && !trial_is_over(trial)) {
        trial_draw(trial, STEP_WRONG, replicas, 0, "%s: WARNING: %s", trial_names(replicas).text,
                   clause->subject);
        *finding = (struct minor_finding){hive_format("%s, at %s", text, trial_peers(trial, replicas).text),
                                          clause, trial_now_us(trial)};
    }
    free(text);
}

void contract_warn(struct trial *trial, enum minor_breach kind, unsigned replicas, char *text)
{
    warn_of_clause(trial, kind, &minor_clauses[kind], replicas, text);
}

/* Records that `replicas` have breached the clause. Call it before trial_give_up, after which no step is
 * drawn. */
static void breach(struct trial *trial, const struct rule *clause, bool is_stall, unsigned replicas)
{
    if (!is_stall)
        trial_draw(trial, STEP_WRONG, replicas, 0, "%s: WRONG", trial_names(replicas).text);
    trial->contract.breached = clause;
    trial->contract.breached_us = trial_now_us(trial);
    trial->contract.is_stall = is_stall;
}

/* ---- reports of the adapter ---- */

/* Adds the operation with the request id `id`, if there is one, to those that show the breach. */
static void show_op(struct trial *trial, int64_t id)
{
    int64_t number = id - trial->id_base;
    if (number > 0 && number <= (int64_t)trial->history.count)
        trial->contract.ops[trial->contract.op_count++] = (uint64_t)number;
}

/* Records the entry that the peer `from` has applied. Ends the trial with a breach if a peer has applied
 * another command with the same index. */
static void compare_entry(struct trial *trial, int from, const cJSON *status)
{
    struct contract *contract = &trial->contract;
    int64_t index, id;
    if (hive_json_int(status, "applied", 1, INDEX_MAX, &index, NULL) ||
        hive_json_int(status, "id", 0, INT32_MAX, &id, NULL))
        return; /* a snapshot has no id */
    while (contract->entry_count <= (size_t)index) {
        contract->entries =
            hive_realloc(contract->entries, contract->entry_count + 1, sizeof *contract->entries);
        contract->entries[contract->entry_count++] = (struct applied_entry){0};
    }
    struct applied_entry *first = &contract->entries[index];
    traffic_count_applied(&trial->traffic, from, (uint64_t)index);
    if (!first->replica)
        *first = (struct applied_entry){ONLY(from), id};
    if (first->id == id)
        return;
    show_op(trial, first->id);
    show_op(trial, id);
    breach(trial, &clause_of_agreement, false, first->replica | ONLY(from));
    trial_give_up(trial, from, "two commands with index %" PRId64 ", at %s", index,
                  trial_peers(trial, first->replica | ONLY(from)).text);
}

static void record_role(struct trial *trial, int from)
{
    struct contract *contract = &trial->contract;
    struct network_replica peer = network_replica(trial->network, from);
    if (peer.role == HIVE_RAFT_LEADER) {
        contract->has_led = true;
        contract->led_terms[from] = peer.term;
        contract->resigned &= ~ONLY(from);
    } else if (peer.term && peer.term == contract->led_terms[from]) {
        contract->resigned |= ONLY(from);
    }
}

/* Ends the trial with a breach if two peers have reported that they lead in the same term. */
static void compare_leaders(struct trial *trial, int from)
{
    int leaders[2];
    uint64_t term = network_two_leaders(trial->network, leaders);
    if (!term)
        return;
    unsigned both = ONLY(leaders[0]) | ONLY(leaders[1]);
    breach(trial, &clause_of_leaders, false, both);
    trial_give_up(trial, from, "two leaders in term %" PRIu64 ": %s", term, trial_peers(trial, both).text);
}

/* Warns if GetState reports a lower term than the peer had before, as after a restart. A peer need not save a
 * term that it has not used yet, so the earlier term counts only if a message of the peer has shown it,
 * too. */
static void compare_terms(struct trial *trial, int from)
{
    int64_t term = (int64_t)network_replica(trial->network, from).term;
    int64_t sent = (int64_t)trial->traffic.senders[from].highest_term;
    int64_t *reported = &trial->contract.highest_terms[from];
    const struct minor_clause *clause =
        trial->contract.restarting & ONLY(from) ? &minor_clauses[MINOR_LOST_TERM] : &clause_of_rising_terms;
    bool was_candidate = traffic_candidates(&trial->traffic, (uint64_t)sent) & ONLY(from);
    if (term < sent && term < *reported)
        warn_of_clause(trial, MINOR_LOST_TERM, clause, ONLY(from),
                       hive_format("GetState reported term %" PRId64 " after a message of term %" PRId64
                                   " had been sent%s",
                                   term, sent, was_candidate ? " as a candidate" : ""));
    if (term >= *reported) {
        *reported = term;
        trial->contract.restarting &= ~ONLY(from);
    }
}

void contract_on_status(void *context, int from, const cJSON *status)
{
    struct trial *trial = context;
    struct contract *contract = &trial->contract;
    const char *event = "", *text = "", *waits = "";
    if (!trial->settings->is_lab || trial_is_over(trial))
        return;
    hive_json_string(status, "event", &event, NULL);
    hive_json_string(status, "text", &text, NULL);
    hive_json_string(status, "waits", &waits, NULL);
    if (strcmp(event, "accepted") == 0) {
        hive_json_int(status, "id", contract->accepted_id, INT32_MAX, &contract->accepted_id, NULL);
        hive_json_int(status, "index", 1, INDEX_MAX, &contract->started_indexes[from], NULL);
    }
    if (strcmp(event, "snapshot-each") == 0) {
        if (!contract->snapshot_indexes[from])
            trial_draw(trial, STEP_SNAPSHOTS, ONLY(from), 0, "r%d: a snapshot after every entry", from + 1);
        hive_json_int(status, "index", 1, INDEX_MAX, &contract->snapshot_indexes[from], NULL);
    }
    contract->has_saved |= strcmp(event, "saved") == 0;
    contract->ignores_snapshots |= strcmp(event, "no-snapshot") == 0;
    trial_expect(trial, strcmp(event, "expired") != 0, "a call failed before its late reply arrived");
    if (hive_json_has(status, "role")) {
        record_role(trial, from);
        compare_terms(trial, from);
        compare_leaders(trial, from);
    }
    if (strcmp(event, "applied") == 0)
        compare_entry(trial, from, status);
    if (strcmp(event, "fields") == 0 && (!contract->fields || strlen(text) > strlen(contract->fields))) {
        free(contract->fields);
        contract->fields = hive_strdup(text);
    }
    if (strcmp(event, "old-snapshot") == 0)
        contract_warn(trial, MINOR_OLD_SNAPSHOT, ONLY(from), hive_strdup(text));
    for (size_t i = 0; i < sizeof clauses / sizeof *clauses; i++) {
        if (strcmp(event, clauses[i].name) != 0)
            continue;
        contract->waits = *waits ? hive_strdup(waits) : NULL;
        breach(trial, &clauses[i], strcmp(event, "stuck") == 0, ONLY(from));
        trial_give_up(trial, from, "%s, at %s", text, trial_peers(trial, ONLY(from)).text);
    }
}

void contract_finish(struct contract *contract)
{
    free(contract->entries);
    free(contract->fields);
    for (enum minor_breach kind = 0; kind < MINOR_BREACHES; kind++)
        free(contract->minor_breaches[kind].text);
    free(contract->waits);
}

/* ---- orders for the adapter ---- */

void contract_order(struct trial *trial, unsigned replicas, const char *order, const char *reply)
{
    char *json = hive_format("{\"body\":{\"type\":\"hive_status\",\"order\":\"%s\"},\"late\":%s}", order,
                             reply ? reply : "null");
    for (; replicas && trial->settings->is_lab; replicas &= replicas - 1)
        network_inject(trial->network, FIRST_OF(replicas), FIRST_OF(replicas), json, strlen(json));
    free(json);
}

/* ---- progress ---- */

unsigned contract_lagging(const struct trial *trial, uint64_t index)
{
    unsigned replicas = 0;
    for (int i = 0; i < REPLICAS; i++)
        if (network_replica(trial->network, i).applied < index)
            replicas |= ONLY(i);
    return replicas & trial->alive;
}

void contract_await_start(struct trial *trial, uint64_t number)
{
    if (trial->settings->is_lab)
        TRIAL_AWAIT(trial,
                    trial->contract.accepted_id >= trial->id_base + (int64_t)number ||
                        trial->requests[number].has_reply,
                    trial->settings->timeout_ms);
}

void contract_require_entry(struct trial *trial, int leader, uint64_t index)
{
    int64_t *started = &trial->contract.started_indexes[leader];
    *started = 0;
    contract_await_start(trial, clients_send(trial, PUT, 0, leader, 0));
    if (!*started || (uint64_t)*started > index || trial_is_over(trial))
        return;
    breach(trial, &clause_of_completeness, false, ONLY(leader));
    trial_give_up(trial, leader, "%s was elected without the committed entry %" PRIu64,
                  trial_peers(trial, ONLY(leader)).text, index);
}

/* Returns true if all peers that are alive report `term`, and one of them leads. The last reply does not show
 * which one, since a former leader may acknowledge an old put late. */
static bool all_follow(const struct trial *trial, uint64_t term)
{
    bool has_leader = false;
    for (unsigned rest = trial->alive; rest; rest &= rest - 1) {
        struct network_replica replica = network_replica(trial->network, FIRST_OF(rest));
        if (replica.term != term)
            return false;
        has_leader |= replica.role == HIVE_RAFT_LEADER;
    }
    return has_leader;
}

/* Returns the highest index that the replica that acknowledged the last put has applied. This is the index of
 * that put, or a later one. */
static uint64_t last_index(const struct trial *trial)
{
    return network_replica(trial->network, trial->requests[trial->last_put].from).applied;
}

/* Commits a put, and waits until all peers have applied it and follow one leader. Followers see a commit only
 * if their leader has committed an entry in its own term, so each new term gets another put. */
void contract_require_agreement(struct trial *trial, int64_t quiet_ms)
{
    if (!trial->settings->is_lab)
        return;
    uint64_t term = trial_highest_term(trial, trial->alive), first_term = term;
    clients_require(trial, PUT, 0, ALL);
    if (trial_is_over(trial))
        return;
    uint64_t index = last_index(trial), first_index = index;
    int64_t began_us = trial_now_us(trial), put_ms = trial->clock_ms;
    struct wait wait = clients_begin_wait(trial, trial_patience_ms(trial->settings->timeout_ms + quiet_ms));
    while (contract_lagging(trial, first_index) ? clients_go_on(trial, &wait)
                                                : trial_turn(trial, wait.until_ms)) {
        if (trial_highest_term(trial, trial->alive) != term) {
            term = trial_highest_term(trial, trial->alive);
            clients_try(trial, PUT, 0, ALL, wait.until_ms - trial->clock_ms);
            index = last_index(trial);
            put_ms = trial->clock_ms;
        }
        bool has_agreed = !contract_lagging(trial, index) && all_follow(trial, term);
        if (has_agreed && trial->clock_ms >= put_ms + quiet_ms)
            return;
    }
    if (trial_is_over(trial))
        return;
    double seconds = (double)(trial_now_us(trial) - began_us) / 1e6;
    unsigned behind = contract_lagging(trial, first_index);
    breach(trial, behind ? &clause_of_applying : &clause_of_terms, true, behind);
    if (behind)
        trial_give_up(trial, REPLICA_NONE,
                      "%s did not apply index %" PRIu64 " in %.1f s, although the leader did",
                      trial_peers(trial, behind).text, first_index, seconds);
    else
        trial_give_up(trial, REPLICA_NONE,
                      "the peers did not settle on a leader and its last entry in %.1f s, from term %" PRIu64
                      " to %" PRIu64,
                      seconds, first_term, term);
}

const char *contract_describe_stage(const struct trial *trial, const char **next)
{
    const struct contract *contract = &trial->contract;
    *next = contract->has_led ? "log replication, part B of the lab" : "leader election, part A of the lab";
    if (!contract->has_led && !trial->traffic.messages)
        return "Make returned, but no peer called another one, and GetState reported no leader";
    if (!contract->has_led)
        return "the peers called each other, but GetState reported no leader";
    if (!contract->accepted_id)
        return "a leader was elected, but Start accepted no command";
    return "a leader was elected, and Start accepted commands, but applyCh delivered none";
}
