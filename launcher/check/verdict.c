/* Finds the first broken rule of a trial, and collects what explains it. */
#include "check/verdict.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "check/clients.h"
#include "hive/memory.h"

#define OUTPUT_LINES 12

static bool lacked_majority(const struct trial *trial, uint64_t number)
{
    return __builtin_popcount(trial->requests[number].reach) < MAJORITY;
}

/* Takes `reason`. The earliest failure is kept, since later ones may follow from it. */
static void accuse(struct verdict *verdict, const struct trial *trial, const uint64_t *numbers, size_t count,
                   const struct rule *rule, char *reason, int64_t at_us)
{
    if (verdict->kind == VERDICT_BROKEN && verdict->at_us <= at_us) {
        free(reason);
        return;
    }
    free(verdict->reason);
    verdict->kind = VERDICT_BROKEN;
    verdict->reason = reason;
    verdict->rule = rule;
    verdict->at_us = at_us;
    verdict->op_count = count;
    for (size_t i = 0; i < count; i++) {
        size_t place = 0;
        for (size_t j = 0; j < count; j++)
            place += numbers[j] < numbers[i];
        verdict->ops[place] =
            (struct verdict_op){trial->history.ops[numbers[i]], trial->requests[numbers[i]]};
    }
}

static void check_puts(struct verdict *verdict, struct trial *trial)
{
    for (uint64_t number = 1; number <= trial->history.count; number++) {
        struct hive_history_op *op = &trial->history.ops[number];
        const struct trial_request *request = &trial->requests[number];
        /* Of a forwarded put that arrived twice, one copy may be refused and the other applied. */
        if (request->is_refused && !trial->has_duplicated)
            op->outcome = HIVE_HISTORY_REFUSED;
        if (op->type == PUT && op->outcome == HIVE_HISTORY_DONE && lacked_majority(trial, number))
            accuse(verdict, trial, &number, 1, &rule_of_commits,
                   hive_format("r%d acknowledged a put without a majority: only %s can have stored it",
                               request->from + 1, trial_names(request->reach).text),
                   op->returned_us);
    }
}

static void check_key(struct verdict *verdict, const struct trial *trial, unsigned key)
{
    struct contradiction found = contradiction_find(&trial->history, key);
    if (!found.kind)
        return;
    const struct hive_history_op *read = &trial->history.ops[found.read];
    const struct rule *rule = lacked_majority(trial, found.read) ? &rule_of_reads : verdict->scenario->rule;
    const char *what = read->seen ? "a value that had been overwritten" : "no value for a key that had one";
    if (found.kind == CONTRADICTION_UNWRITTEN) {
        rule = &rule_of_outcomes;
        what = "a value that was not written to this key";
    }
    accuse(verdict, trial, found.ops, found.count, rule,
           hive_format("not linearizable: r%d returned %s", trial->requests[found.read].from + 1, what),
           read->returned_us);
}

/* Takes `text`. */
static void add_hint(struct verdict *verdict, char *text)
{
    hive_strings_append(&verdict->hints, text, strlen(text));
    free(text);
}

static void add_hints(struct verdict *verdict, const struct trial *trial)
{
    int leaders[2];
    int64_t invalid = 0, overflowed = 0;
    const char *problem = "";
    bool is_any_ready = false;
    for (int i = 0; i < REPLICAS; i++) {
        struct network_replica replica = network_replica(trial->network, i);
        invalid += replica.invalid;
        overflowed += replica.overflowed;
        is_any_ready |= replica.is_ready;
        problem = replica.invalid ? replica.problem : problem;
    }
    uint64_t term = network_two_leaders(trial->network, leaders);
    if (term)
        add_hint(verdict, hive_format("r%d and r%d both seemed to lead in term %" PRIu64, leaders[0] + 1,
                                      leaders[1] + 1, term));
    if (invalid)
        add_hint(verdict, hive_format("invalid messages were dropped (%" PRId64 "): %s", invalid, problem));
    if (overflowed)
        add_hint(verdict,
                 hive_format("messages were dropped because there were too many (%" PRId64 ")", overflowed));
    if (!is_any_ready && !trial->history.count)
        add_hint(verdict, hive_format("no replica sent \"%s\"; they were started for --protocol %s",
                                      trial->settings->protocol->hello, trial->settings->protocol->name));
    if (verdict->kind == VERDICT_BROKEN && *trial->trouble)
        add_hint(verdict, hive_format("later, %s", trial->trouble));
}

static char *last_lines(const char *text)
{
    const char *start = text + strlen(text);
    for (int lines = 0; start > text && (start[-1] != '\n' || lines++ < OUTPUT_LINES);)
        start--;
    return *start ? hive_strdup(start) : NULL;
}

void verdict_init(struct verdict *verdict, const struct scenario *scenario, struct trial *trial)
{
    *verdict = (struct verdict){
        .scenario = scenario, .acknowledged = trial->acknowledged, .at_us = trial_now_us(trial)};
    verdict->duration_ms = verdict->at_us / 1000;
    if (*trial->trouble) {
        verdict->kind = trial->has_crashed ? VERDICT_CRASHED : VERDICT_NO_PROGRESS;
        verdict->reason = hive_strdup(trial->trouble);
        if (trial->culprit == REPLICA_NONE)
            verdict->rule = trial->liveness_rule ? trial->liveness_rule : &rule_of_elections;
        else
            verdict->output = last_lines(network_replica(trial->network, trial->culprit).output);
    }
    check_puts(verdict, trial);
    for (unsigned key = 1; key <= KEYS; key++)
        check_key(verdict, trial, key);
    if (!verdict_is_failure(verdict))
        return;
    for (size_t i = 1; i < trial->step_count && trial->steps[i].at_us <= verdict->at_us;
         i++) /* 0 is the start */
        verdict->steps[verdict->step_count++] = trial->steps[i];
    add_hints(verdict, trial);
}

bool verdict_is_failure(const struct verdict *verdict)
{
    return verdict->kind != VERDICT_PASSED && verdict->kind != VERDICT_SKIPPED;
}

void verdict_finish(struct verdict *verdict)
{
    hive_strings_finish(&verdict->hints);
    free(verdict->reason);
    free(verdict->output);
    free(verdict->repeat);
    free(verdict->watch);
    free(verdict->recording);
    free(verdict->logs);
    *verdict = (struct verdict){0};
}
