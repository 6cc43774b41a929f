/* Finds the first broken rule of a trial, and collects what explains it. */
#include "check/verdict.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "check/clients.h"
#include "check/crashes.h"
#include "check/slips.h"
#include "hive/memory.h"

static bool lacked_majority(const struct trial *trial, uint64_t number)
{
    return COUNT_OF(trial->requests[number].reach) < MAJORITY;
}

/* Sets the verdict to "broken" at `at_us`, with the rule, the reason and the operations `numbers` that show
 * it. Returns false instead if the verdict has an earlier violation, from which this one may follow. Takes
 * ownership of `reason`. */
static bool accuse(struct verdict *verdict, const struct trial *trial, const uint64_t *numbers, size_t count,
                   const struct rule *rule, char *reason, int64_t at_us)
{
    if (verdict->kind == VERDICT_BROKEN && verdict->at_us <= at_us) {
        free(reason);
        return false;
    }
    free(verdict->reason);
    verdict->kind = VERDICT_BROKEN;
    verdict->reason = reason;
    verdict->rule = rule;
    verdict->tested_rule = NULL;
    verdict->at_us = at_us;
    verdict->op_count = count;
    for (size_t i = 0; i < count; i++) {
        size_t place = 0;
        for (size_t j = 0; j < count; j++)
            place += numbers[j] < numbers[i];
        const struct trial_request *request = &trial->requests[numbers[i]];
        verdict->ops[place] =
            (struct verdict_op){trial->history.ops[numbers[i]], *request, trial->value_base + numbers[i],
                                trial->value_base + request->expected};
    }
    return true;
}

/* Sets the outcome of a get to unknown if it read a put that the relay may have duplicated. Such a put can
 * take effect twice, so reads of its value prove nothing. */
static void excuse_repeats(struct trial *trial)
{
    for (uint64_t number = 1; number <= trial->history.count; number++) {
        struct hive_history_op *op = &trial->history.ops[number];
        if (op->seen && op->seen <= trial->history.count && trial->history.ops[op->seen].key == op->key &&
            traffic_may_have_repeated(&trial->requests[op->seen].trace))
            op->outcome = HIVE_HISTORY_UNKNOWN;
    }
}

/* Sets the verdict to "broken" if the result of the cas `number` contradicts the history. Values are unique,
 * so only one cas can replace a value, and a value that is read after a failed cas was there during it. */
static void check_cas(struct verdict *verdict, const struct trial *trial, uint64_t number)
{
    const struct trial_request *request = &trial->requests[number];
    const struct hive_history_op *ops = trial->history.ops;
    bool is_done = clients_is_done(trial, number), is_of_key = ops[request->expected].key == ops[number].key;
    bool has_failed = request->outcome == REPLICA_MISMATCH || request->outcome == REPLICA_MISSING;
    if (is_done && !is_of_key)
        accuse(verdict, trial, &number, 1, &rule_of_cas,
               hive_strdup("a cas succeeded, although the key never had the expected value"),
               request->replied_us);
    for (uint64_t other = 1; other <= trial->history.count && is_of_key; other++) {
        const uint64_t numbers[] = {request->expected, number, other};
        if (!clients_is_done(trial, other) || ops[other].returned < ops[number].invoked || other == number)
            continue;
        if (is_done && trial->requests[other].expected == request->expected &&
            ops[other].returned > ops[number].returned)
            accuse(verdict, trial, numbers, 3, &rule_of_cas, hive_strdup("two cas replaced the same value"),
                   ops[other].returned_us);
        if (has_failed && ops[other].seen == request->expected &&
            ops[other].invoked_us >= request->replied_us)
            accuse(verdict, trial, numbers, 3, &rule_of_cas,
                   hive_strdup("a cas failed, although the key had the expected value"),
                   ops[other].returned_us);
    }
}

/* Sets the verdict to "broken" if a put was acknowledged without a majority, or a cas had a wrong result.
 * Also marks the refused operations in the history. */
static void check_puts(struct verdict *verdict, struct trial *trial)
{
    for (uint64_t number = 1; number <= trial->history.count; number++) {
        struct hive_history_op *op = &trial->history.ops[number];
        const struct trial_request *request = &trial->requests[number];
        if (request->expected)
            check_cas(verdict, trial, number);
        /* Of a forwarded put that arrived twice, one copy may be refused and the other applied. */
        if (request->is_refused && !trial->traffic.has_duplicated)
            op->outcome = HIVE_HISTORY_REFUSED;
        if (op->type != PUT || op->outcome != HIVE_HISTORY_DONE || !lacked_majority(trial, number))
            continue;
        char *reason =
            hive_format("%s acknowledged a put without a majority: only %s can have stored it",
                        trial_peers(trial, ONLY(request->from)).text, trial_names(request->reach).text);
        if (accuse(verdict, trial, &number, 1, &rule_of_commits, reason, op->returned_us))
            verdict->tested_rule = request->rule;
    }
}

/* Returns the rule that the scenario was made to test. Returns NULL instead if that is the rule for reads and
 * the program is a lab, which has no code for reads. */
static const struct rule *rule_under_test(const struct verdict *verdict, const struct trial *trial)
{
    const struct rule *rule = verdict->scenario->rule;
    return trial->settings->is_lab && rule == &rule_of_reads ? NULL : rule;
}

/* Sets the verdict to "broken" if the history of `key` is not linearizable. */
static void check_key(struct verdict *verdict, const struct trial *trial, unsigned key)
{
    struct contradiction found = contradiction_find(&trial->history, key);
    if (!found.kind)
        return;
    const struct hive_history_op *read = &trial->history.ops[found.read];
    const struct rule *rule = NULL;
    if (lacked_majority(trial, found.read)) /* a lab's gets are entries of the log */
        rule = trial->settings->is_lab ? &rule_of_commits : &rule_of_reads;
    const char *what = read->seen ? "a value that had been overwritten" : "no value for a key that had one";
    if (found.kind == CONTRADICTION_UNWRITTEN) {
        rule = &rule_of_outcomes;
        what = "a value that was not written to this key";
    }
    char *reason = hive_format("not linearizable: %s returned %s",
                               trial_peers(trial, ONLY(trial->requests[found.read].from)).text, what);
    if (accuse(verdict, trial, found.ops, found.count, rule, reason, read->returned_us) && !rule)
        verdict->tested_rule = rule_under_test(verdict, trial);
}

static void check_contract(struct verdict *verdict, const struct trial *trial)
{
    const struct contract *contract = &trial->contract;
    if (!contract->breached)
        return;
    accuse(verdict, trial, contract->ops, contract->op_count, contract->breached, hive_strdup(trial->trouble),
           contract->breached_us);
    if (contract->is_stall)
        verdict->kind = VERDICT_NO_PROGRESS;
    if (contract->breached == &clause_of_leaders || contract->breached == &clause_of_agreement ||
        contract->breached == &clause_of_completeness)
        verdict->tested_rule = rule_under_test(verdict, trial);
    verdict->waits = contract->waits ? hive_strdup(contract->waits) : NULL;
}

void verdict_add_hint(struct verdict *verdict, char *text)
{
    hive_strings_append(&verdict->hints, text, strlen(text));
    free(text);
}

/* Returns a text that names two replicas whose messages show them as leaders of one term, or NULL if there
 * are none. The caller frees it. For a lab, it returns NULL, because two leaders are a breach of the
 * contract. */
static char *describe_rivals(const struct trial *trial)
{
    int leaders[2];
    uint64_t term = network_two_leaders(trial->network, leaders);
    if (!term || !trial->traffic.has_terms || trial->settings->is_lab)
        return NULL;
    return hive_format("two leaders in term %" PRIu64 ", by their messages: %s", term,
                       trial_names(ONLY(leaders[0]) | ONLY(leaders[1])).text);
}

/* Gives the verdict the steps up to its time, and what they show about the second part and about
 * snapshots. The snapshots of all peers share one step. */
static void add_steps(struct verdict *verdict, const struct trial *trial)
{
    struct hive_buffer snapshots = {0};
    struct trial_step *shared = NULL;
    /* Step 0 is the start. */
    for (size_t i = 1; i < trial->step_count && trial->steps[i].at_us <= verdict->at_us; i++) {
        const struct trial_step *step = &trial->steps[i];
        if (step->kind != STEP_SNAPSHOTS || !shared)
            verdict->steps[verdict->step_count++] = *step;
        if (step->kind == STEP_ENDING)
            verdict->ending_text = verdict->scenario->ending_text;
        if (step->kind != STEP_SNAPSHOTS)
            continue;
        shared = shared ? shared : &verdict->steps[verdict->step_count - 1];
        shared->replicas |= step->replicas;
        snprintf(shared->text, sizeof shared->text, "%s: a snapshot after every entry",
                 trial_names(shared->replicas).text);
        if (verdict_is_failure(verdict))
            hive_buffer_format(
                &snapshots, "%s %" PRId64 " at %s", snapshots.size ? "," : "after every entry, up to index",
                trial->contract.snapshot_indexes[FIRST_OF(step->replicas)], trial_names(step->replicas).text);
    }
    verdict->snapshots = snapshots.data;
}

/* Adds the warning for the trial's minor breach of this kind, and the verdict that explains the breach. */
static void add_breach(struct verdict *verdict, const struct trial *trial, int kind)
{
    const struct minor_finding *finding = &trial->contract.minor_breaches[kind];
    struct verdict *breach = hive_calloc(1, sizeof *breach);
    *breach = (struct verdict){verdict->scenario, .clause = finding->clause, .at_us = finding->at_us};
    breach->reason =
        hive_format("in %s, %s. %s", verdict->scenario->name, finding->text, finding->clause->text);
    add_steps(breach, trial);
    verdict->breaches[kind] = breach;
    verdict->warnings[WARNING_BREACH + kind] = hive_strdup(breach->reason);
}

static void add_warnings(struct verdict *verdict, const struct trial *trial)
{
    char **warnings = verdict->warnings;
    for (int i = 0; i < REPLICAS && trial->settings->protocol->is_piped && !warnings[WARNING_OUTPUT]; i++) {
        const char *stray = network_replica(trial->network, i).stray;
        if (*stray)
            warnings[WARNING_OUTPUT] = hive_format(
                "Maelstrom would not accept this text on standard output, so print it to standard error: %s",
                stray);
    }
    if (trial->has_old_id)
        warnings[WARNING_FILES] = hive_strdup("a reply had the id of an earlier scenario: " OUTSIDE_FILES);
    char *rivals = describe_rivals(trial);
    if (rivals)
        warnings[WARNING_LEADERS] = hive_format("in %s, %s", verdict->scenario->name, rivals);
    free(rivals);
    if (trial->contract.fields)
        warnings[WARNING_FIELDS] = hive_strdup(trial->contract.fields);
    if (trial->contract.ignores_snapshots)
        warnings[WARNING_SNAPSHOTS] =
            hive_strdup("Snapshot was called, but saved no snapshot, so part D of the lab was not tested");
    for (int kind = 0; kind < MINOR_BREACHES; kind++)
        if (trial->contract.minor_breaches[kind].clause)
            add_breach(verdict, trial, kind);
    if (*trial->slowness)
        warnings[WARNING_PACE] = hive_format("in %s, %s", verdict->scenario->name, trial->slowness);
}

static void add_hints(struct verdict *verdict, const struct trial *trial)
{
    int64_t invalid = 0, overflowed = 0;
    const char *problem = "";
    for (int i = 0; i < REPLICAS; i++) {
        struct network_replica replica = network_replica(trial->network, i);
        invalid += replica.invalid;
        overflowed += replica.overflowed;
        problem = replica.invalid ? replica.problem : problem;
    }
    char *rivals = describe_rivals(trial);
    if (rivals && verdict->kind == VERDICT_BROKEN && !verdict->is_slip)
        verdict->heading = hive_strdup(rivals);
    if (rivals)
        verdict_add_hint(verdict, rivals);
    if (invalid && !verdict->is_slip)
        verdict_add_hint(verdict,
                         hive_format("invalid messages were dropped (%" PRId64 "): %s", invalid, problem));
    if (overflowed)
        verdict_add_hint(
            verdict,
            hive_format("messages were dropped because there were too many (%" PRId64 ")", overflowed));
    if (verdict->kind == VERDICT_BROKEN && *trial->trouble && strcmp(trial->trouble, verdict->reason) != 0)
        verdict_add_hint(verdict, hive_format("later, %s", trial->trouble));
}

static void describe_exchange(struct hive_buffer *text, int64_t requests, const char *what, int64_t yes,
                              int64_t no)
{
    if (requests && !yes && !no)
        hive_buffer_format(text, "%" PRId64 " %s, no reply\n", requests, what);
    else if (requests && !no) /* a refusal in a field with an unusual name counts as a yes */
        hive_buffer_format(text, "%" PRId64 " %s, %" PRId64 " replies\n", requests, what, yes);
    else if (requests)
        hive_buffer_format(text, "%" PRId64 " %s, %" PRId64 " replies, %" PRId64 " of them negative\n",
                           requests, what, yes + no, no);
}

static char *describe_tally(const struct tally *tally)
{
    struct hive_buffer text = {0};
    describe_exchange(&text, tally->vote_requests, "requests for votes", tally->votes, tally->refused_votes);
    describe_exchange(&text, tally->appends, "appends", tally->accepted, tally->rejected);
    if (*tally->rejection)
        hive_buffer_format(&text, "the last rejection, and the append before it:\n%s\n", tally->rejection);
    int64_t others = tally->others + (tally->appends ? 0 : tally->accepted + tally->rejected);
    if (others)
        hive_buffer_format(&text, "%" PRId64 " messages of unknown kinds\n", others);
    if (!text.size)
        hive_buffer_append_text(&text, "no requests for votes, and no appends\n");
    hive_buffer_format(&text, "%" PRId64 " requests of clients, %" PRId64 " replies", tally->requests,
                       tally->replies);
    return hive_buffer_take(&text);
}

void verdict_blame_slip(struct verdict *verdict, const char *reason, const char *quote)
{
    if (verdict->kind == VERDICT_BROKEN || verdict->is_slip)
        free(verdict->reason);
    else
        verdict_add_hint(verdict, verdict->reason);
    free(verdict->quote);
    verdict->reason = hive_strdup(reason);
    verdict->quote = quote ? hive_strdup(quote) : NULL;
    verdict->is_slip = true;
    verdict->rule = verdict->tested_rule = NULL;
    verdict->op_count = 0;
}

/* Adds what is special to a lab to a failure: how far the lab got if it has applied nothing, and the fields
 * of its RPCs that are in lower case. */
static void explain_lab(struct verdict *verdict, const struct trial *trial)
{
    const struct contract *contract = &trial->contract;
    if (verdict->seen && !contract->entry_count) {
        free(verdict->reason);
        verdict->reason = hive_strdup(contract_describe_stage(trial, &verdict->next));
    }
    if (contract->fields && !trial->acknowledged && verdict->kind != VERDICT_BROKEN) {
        verdict->next = NULL;
        verdict_blame_slip(verdict, contract->fields, NULL);
    } else if (contract->fields) {
        verdict_add_hint(verdict, hive_strdup(contract->fields));
    }
}

void verdict_init(struct verdict *verdict, const struct scenario *scenario, struct trial *trial)
{
    *verdict = (struct verdict){.scenario = scenario,
                                .seed = trial->settings->seed,
                                .acknowledged = trial->acknowledged,
                                .was_stopped = *trial->settings->stop != 0,
                                .may_lack_resources = trial->may_lack_resources,
                                .at_us = trial_now_us(trial)};
    add_warnings(verdict, trial);
    verdict->duration_ms = verdict->at_us / 1000;
    if (*trial->trouble && !trial->is_out_of_time) {
        verdict->kind = trial->has_crashed ? VERDICT_CRASHED : VERDICT_NO_PROGRESS;
        verdict->reason = hive_strdup(trial->trouble);
        if (trial->culprit != REPLICA_NONE && !trial->contract.breached) {
            const char *output = network_replica(trial->network, trial->culprit).output;
            verdict->output = crash_excerpt(output);
            verdict->signature = crash_signature(output);
        }
    }
    check_contract(verdict, trial);
    excuse_repeats(trial);
    check_puts(verdict, trial);
    for (unsigned key = 1; key <= MISSING_KEY; key++)
        check_key(verdict, trial, key);
    if (!trial->settings->is_lab) /* a lab's adapter makes no slips */
        slips_find(verdict, trial);
    if (!verdict_is_failure(verdict) && trial->missed) {
        verdict->kind = trial->is_inapplicable ? VERDICT_SKIPPED : VERDICT_NOT_TESTED;
        verdict->reason = hive_strdup(trial->missed);
    }
    if (!verdict_is_failure(verdict))
        return;
    if (verdict->kind == VERDICT_NO_PROGRESS && trial->culprit == REPLICA_NONE)
        verdict->seen = describe_tally(&trial->traffic.tally);
    add_steps(verdict, trial);
    add_hints(verdict, trial);
    if (trial->settings->is_lab)
        explain_lab(verdict, trial);
}

void verdict_skip(struct verdict *verdict, const struct scenario *scenario, int64_t seed, const char *reason)
{
    *verdict = (struct verdict){scenario, VERDICT_SKIPPED, seed, .reason = hive_strdup(reason)};
}

bool verdict_is_failure(const struct verdict *verdict)
{
    return verdict->kind == VERDICT_BROKEN || verdict->kind == VERDICT_CRASHED ||
           verdict->kind == VERDICT_NO_PROGRESS;
}

/* Returns a text by which crashes are compared: the signature of the replica's output, or else the verdict's
 * reason without the name of the replica. */
static const char *crash_of(const struct verdict *verdict)
{
    if (verdict->signature)
        return verdict->signature;
    const char *peer = strstr(verdict->reason, "(peer ");
    if (verdict->kind == VERDICT_CRASHED && peer)
        return strchr(peer, ')');
    return verdict->reason + strcspn(verdict->reason, " ");
}

bool verdict_is_like(const struct verdict *one, const struct verdict *other)
{
    if (one->kind != other->kind || one->rule != other->rule || one->is_slip != other->is_slip)
        return false;
    if (one->is_slip)
        return strcmp(one->reason, other->reason) == 0;
    if (one->kind == VERDICT_BROKEN)
        return one->tested_rule == other->tested_rule || (one->rule && !one->rule->section);
    return one->rule || (one->seen && other->seen) || strcmp(crash_of(one), crash_of(other)) == 0;
}

void verdict_finish(struct verdict *verdict)
{
    hive_strings_finish(&verdict->hints);
    for (enum warning_kind kind = 0; kind < WARNING_KINDS; kind++)
        free(verdict->warnings[kind]);
    for (int kind = 0; kind < MINOR_BREACHES; kind++) {
        if (verdict->breaches[kind])
            verdict_finish(verdict->breaches[kind]);
        free(verdict->breaches[kind]);
    }
    free(verdict->snapshots);
    free(verdict->reason);
    free(verdict->quote);
    free(verdict->seen);
    free(verdict->waits);
    free(verdict->heading);
    free(verdict->output);
    free(verdict->signature);
    free(verdict->repeat);
    free(verdict->watch);
    free(verdict->recording);
    free(verdict->logs);
    *verdict = (struct verdict){0};
}
