/* A write is lost if the last read of its key shows an older state. Whether the answers are possible at all
 * is decided by the check for linearizability, key by key. */
#include "chaos/report.h"

#include <inttypes.h>
#include <stdlib.h>

#include "hive/json.h"
#include "hive/linearizable.h"
#include "hive/memory.h"

#define FINDINGS_BYTES 8192 /* there is no need for more */

/* ---- checks ---- */

static bool is_write(const struct hive_history_op *op)
{
    return op->type == HIVE_HISTORY_PUT || op->type == HIVE_HISTORY_DELETE;
}

static bool is_acknowledged(const struct hive_history_op *op)
{
    return is_write(op) && op->outcome == HIVE_HISTORY_DONE && op->status == HIVE_HISTORY_OK;
}

static void count_outcomes(struct chaos_report *report)
{
    for (uint64_t number = 1; number <= report->history->count; number++) {
        const struct hive_history_op *op = &report->history->ops[number];
        int *count = op->outcome == HIVE_HISTORY_UNKNOWN   ? &report->unknown
                     : op->outcome == HIVE_HISTORY_REFUSED ? &report->refused
                     : op->status == HIVE_HISTORY_OK       ? &report->acknowledged
                                                           : &report->without_effect;
        if (!is_write(op))
            count = op->outcome == HIVE_HISTORY_DONE ? &report->reads : &report->reads_failed;
        ++*count;
        report->acknowledged_during_faults += is_acknowledged(op) &&
                                              op->invoked_us >= report->faults_from_us &&
                                              op->returned_us <= report->faults_until_us;
    }
}

static int compare_times(const void *a, const void *b)
{
    int64_t one = *(const int64_t *)a, other = *(const int64_t *)b;
    return (one > other) - (one < other);
}

/* A gap can also begin with the run, at time 0, or end with the last write that was tried. */
static int64_t find_longest_gap_ms(const struct hive_history *history)
{
    int64_t *times_us = hive_calloc(history->count + 2, sizeof *times_us), longest_us = 0, end_us = 0;
    size_t count = 1;
    for (uint64_t number = 1; number <= history->count; number++) {
        const struct hive_history_op *op = &history->ops[number];
        if (is_acknowledged(op))
            times_us[count++] = op->returned_us;
        if (is_write(op) && op->invoked_us > end_us)
            end_us = op->invoked_us;
    }
    times_us[count++] = end_us;
    qsort(times_us, count, sizeof *times_us, compare_times);
    for (size_t i = 1; i < count; i++)
        if (times_us[i] - times_us[i - 1] > longest_us)
            longest_us = times_us[i] - times_us[i - 1];
    free(times_us);
    return longest_us / 1000;
}

/* The last read of the key that was answered, or NULL. */
static const struct hive_history_op *last_read(const struct hive_history *history, unsigned key)
{
    for (uint64_t number = history->count; number > 0; number--) {
        const struct hive_history_op *op = &history->ops[number];
        if (op->key == key && op->type == HIVE_HISTORY_READ && op->outcome == HIVE_HISTORY_DONE)
            return op;
    }
    return NULL;
}

/* Acknowledged writes of the key that are newer than what its last read returned. */
static int count_lost(const struct hive_history *history, unsigned key)
{
    const struct hive_history_op *read = last_read(history, key);
    uint64_t seen = 0;
    int lost = 0;
    if (!read)
        return 0;
    bool is_gone = read->status == HIVE_HISTORY_NOT_FOUND;
    for (uint64_t number = 1; number <= history->count && is_gone; number++) {
        const struct hive_history_op *op = &history->ops[number];
        if (op->key != key || op->type != HIVE_HISTORY_DELETE)
            continue;
        if (op->outcome == HIVE_HISTORY_UNKNOWN)
            return 0; /* it may have deleted the key; the check for linearizability decides */
        if (is_acknowledged(op) && op->index > seen)
            seen = op->index;
    }
    if (!is_gone)
        seen = read->index;
    for (uint64_t number = 1; number <= history->count; number++) {
        const struct hive_history_op *op = &history->ops[number];
        lost += op->key == key && is_acknowledged(op) && op->index > seen && op->returned < read->invoked;
    }
    return lost;
}

/* A history for each key, which the caller releases. With a single one, the check of each key would look at
 * the operations of all others, too. */
static struct hive_history *divide(const struct hive_history *history, size_t keys)
{
    struct hive_history *by_key = hive_calloc(keys + 1, sizeof *by_key);
    for (uint64_t number = 1; number <= history->count; number++)
        if (history->ops[number].key < keys)
            by_key[history->ops[number].key].capacity++;
    for (size_t key = 0; key < keys; key++)
        by_key[key].ops = hive_calloc(by_key[key].capacity + 1, sizeof *by_key[key].ops);
    for (uint64_t number = 1; number <= history->count; number++) {
        unsigned key = history->ops[number].key;
        if (key < keys)
            by_key[key].ops[++by_key[key].count] = history->ops[number];
    }
    return by_key;
}

static void check_key(struct chaos_report *report, const struct hive_history *history, unsigned key)
{
    struct hive_buffer why = {0};
    int lost = count_lost(history, key);
    enum hive_linearizable_verdict verdict = hive_linearizable_check(history, key, &why);
    report->lost += lost;
    report->keys_wrong += verdict == HIVE_LINEARIZABLE_NO;
    report->keys_undecided += verdict == HIVE_LINEARIZABLE_UNDECIDED;
    if (report->findings.size < FINDINGS_BYTES) {
        if (lost)
            hive_buffer_format(&report->findings, "key %u: %d acknowledged write%s missing\n", key, lost,
                               lost == 1 ? " is" : "s are");
        if (verdict != HIVE_LINEARIZABLE_YES)
            hive_buffer_append(&report->findings, why.data, why.size);
    }
    hive_buffer_finish(&why);
}

static int count_faults(const struct chaos_report *report)
{
    int all = 0;
    for (int kind = 0; kind < CHAOS_KINDS; kind++)
        all += report->faults[kind];
    return all;
}

void chaos_report_check(struct chaos_report *report)
{
    const struct hive_buffer *violations = &report->observation.violations;
    count_outcomes(report);
    report->longest_gap_ms = find_longest_gap_ms(report->history);
    hive_buffer_append_text(&report->findings, "");
    struct hive_history *by_key = divide(report->history, (size_t)report->keys);
    for (int key = 0; key < report->keys; key++) {
        check_key(report, &by_key[key], (unsigned)key);
        hive_history_finish(&by_key[key]);
    }
    free(by_key);
    hive_buffer_append(&report->findings, violations->data, violations->size);
    if (report->crashes)
        hive_buffer_append_text(&report->findings, report->crashes);
    if (!report->has_recovered)
        hive_buffer_format(&report->findings, "the cluster did not recover: %s\n", report->trouble);
    bool has_faults = count_faults(report) > 0;
    report->is_untested = !report->findings.size && (!has_faults || !report->acknowledged_during_faults);
    if (report->is_untested)
        hive_buffer_append_text(
            &report->findings,
            has_faults ? "no write was acknowledged during the faults, so there was nothing to check\n"
                       : "no fault was injected: try a longer --for, or a shorter --every\n");
    bool is_broken = report->keys_wrong || report->lost || violations->size;
    report->status = is_broken                                   ? HIVE_EXIT_BROKEN
                     : !report->has_recovered || report->crashes ? HIVE_EXIT_FAILED
                     : report->findings.size                     ? HIVE_EXIT_INCOMPLETE
                                                                 : HIVE_EXIT_OK;
    report->is_ok = report->status == HIVE_EXIT_OK;
}

void chaos_report_finish(struct chaos_report *report)
{
    hive_buffer_finish(&report->findings);
    hive_buffer_finish(&report->observation.violations);
}

/* ---- for people ---- */

static void describe_faults(const struct chaos_report *report, struct hive_buffer *text)
{
    const char *separator = ": ";
    hive_buffer_format(text, "  faults      %d", count_faults(report));
    for (int kind = 0; kind < CHAOS_KINDS; kind++) {
        if (!report->faults[kind])
            continue;
        hive_buffer_format(text, "%s%s %d", separator, chaos_kind_names[kind], report->faults[kind]);
        separator = ", ";
    }
    if (report->skipped)
        hive_buffer_format(text, " (%d skipped: not possible at that moment)", report->skipped);
    if (report->is_harsh || report->majority_losses.count) {
        hive_buffer_append_text(text, "\n  majority    ");
        majority_losses_describe(&report->majority_losses, text);
    }
}

void chaos_report_describe(const struct chaos_report *report, struct hive_buffer *text)
{
    const struct observation *seen = &report->observation;
    const char *crash = report->is_foreign ? "A NODE CRASHED" : "A QUEEN CRASHED";
    hive_buffer_format(text, "\n%s\n",
                       report->is_ok                            ? "all checks passed"
                       : report->status == HIVE_EXIT_INCOMPLETE ? "the checks could not decide"
                       : report->status == HIVE_EXIT_BROKEN     ? "A CHECK FAILED"
                       : report->has_recovered                  ? crash
                                                                : "THE CLUSTER DID NOT RECOVER");
    describe_faults(report, text);
    hive_buffer_format(text, "\n  elections   %d, terms %" PRIu64 " to %" PRIu64 "\n", seen->elections,
                       seen->first_term, seen->last_term);
    hive_buffer_format(
        text, "  leaderless  %d time%s: p50 %" PRId64 " ms, longest %" PRId64 " ms, total %.1f of %.1f s\n",
        seen->leaderless.count, seen->leaderless.count == 1 ? "" : "s", seen->leaderless.p50_ms,
        seen->leaderless.max_ms, (double)seen->leaderless.total_ms / 1000, (double)report->ran_ms / 1000);
    hive_buffer_format(text, "  writes      %d acknowledged, %d unknown, %d refused, %d without effect",
                       report->acknowledged, report->unknown, report->refused, report->without_effect);
    if (report->lost || !report->keys_wrong) /* later writes can hide a loss from the last read */
        hive_buffer_format(text, "; %d lost", report->lost);
    hive_buffer_format(text, "\n              %d were acknowledged after the first fault",
                       report->acknowledged_during_faults);
    hive_buffer_format(text, "\n  longest gap %.1f s without an acknowledged write\n",
                       (double)report->longest_gap_ms / 1000);
    hive_buffer_format(text, "  reads       %d, and %d without an answer\n", report->reads,
                       report->reads_failed);
    hive_buffer_format(text, "  history     %s (%d keys)\n",
                       report->keys_wrong       ? "NOT LINEARIZABLE"
                       : report->keys_undecided ? "too large to decide"
                                                : "linearizable",
                       report->keys);
    if (seen->hashes_compared)
        hive_buffer_format(text, "  logs        %s (%d hashes compared)\n",
                           seen->has_different_logs ? "DIFFERENT" : "equal", seen->hashes_compared);
    if (report->has_recovered)
        hive_buffer_format(
            text, "  recovery    %.1f s until all %squeens were voters in agreement and every key was read\n",
            (double)report->recovered_ms / 1000, report->down ? "running " : "");
    for (uint64_t rest = report->down; rest; rest &= rest - 1)
        hive_buffer_format(text, "  not checked %s, which was down from the start\n",
                           report->names[__builtin_ctzll(rest)]);
    hive_buffer_append(text, report->findings.data, report->findings.size);
}

/* ---- JSON ---- */

#define AT(member) HIVE_JSON_AT(struct chaos_report, member)

/* The inner objects have no structs of their own: their fields are relative to the report, too. */
#define GROUP(table) HIVE_JSON_OBJECT, .fields = table

static const struct hive_json_field fault_fields[] = {
    {"kill", HIVE_JSON_INT, AT(faults[CHAOS_KILL])},
    {"pause", HIVE_JSON_INT, AT(faults[CHAOS_PAUSE])},
    {"stop", HIVE_JSON_INT, AT(faults[CHAOS_STOP])},
    {"wipe", HIVE_JSON_INT, AT(faults[CHAOS_WIPE])},
    {"cut", HIVE_JSON_INT, AT(faults[CHAOS_CUT])},
    {"delay", HIVE_JSON_INT, AT(faults[CHAOS_DELAY])},
    {"lose", HIVE_JSON_INT, AT(faults[CHAOS_LOSE])},
    {"transfer", HIVE_JSON_INT, AT(faults[CHAOS_TRANSFER])},
    {0},
};

static const struct hive_json_field term_fields[] = {
    {"first", HIVE_JSON_NUMBER, AT(observation.first_term)},
    {"last", HIVE_JSON_NUMBER, AT(observation.last_term)},
    {0},
};

static const struct hive_json_field leaderless_fields[] = {
    {"count", HIVE_JSON_INT, AT(observation.leaderless.count)},
    {"p50_ms", HIVE_JSON_NUMBER, AT(observation.leaderless.p50_ms)},
    {"max_ms", HIVE_JSON_NUMBER, AT(observation.leaderless.max_ms)},
    {"total_ms", HIVE_JSON_NUMBER, AT(observation.leaderless.total_ms)},
    {0},
};

static const struct hive_json_field majority_fields[] = {
    {"count", HIVE_JSON_INT, AT(majority_losses.count)},
    {"max_ms", HIVE_JSON_NUMBER, AT(majority_losses.max_ms)},
    {"total_ms", HIVE_JSON_NUMBER, AT(majority_losses.total_ms)},
    {0},
};

static const struct hive_json_field write_fields[] = {
    {"acknowledged", HIVE_JSON_INT, AT(acknowledged)},
    {"acknowledged_during_faults", HIVE_JSON_INT, AT(acknowledged_during_faults)},
    {"unknown", HIVE_JSON_INT, AT(unknown)},
    {"refused", HIVE_JSON_INT, AT(refused)},
    {"without_effect", HIVE_JSON_INT, AT(without_effect)},
    {"longest_silence_ms", HIVE_JSON_NUMBER, AT(longest_gap_ms)},
    {"lost", HIVE_JSON_INT, AT(lost)},
    {0},
};

static const struct hive_json_field read_fields[] = {
    {"answered", HIVE_JSON_INT, AT(reads)},
    {"failed", HIVE_JSON_INT, AT(reads_failed)},
    {0},
};

static const struct hive_json_field report_fields[] = {
    {"cluster", HIVE_JSON_STRING, AT(cluster)},
    {"seed", HIVE_JSON_NUMBER, AT(seed)},
    {"ran_ms", HIVE_JSON_NUMBER, AT(ran_ms)},
    {"faults", GROUP(fault_fields)},
    {"left_out", HIVE_JSON_INT, AT(skipped)},
    {"elections", HIVE_JSON_INT, AT(observation.elections)},
    {"terms", GROUP(term_fields)},
    {"leaderless", GROUP(leaderless_fields)},
    {"majority_lost", GROUP(majority_fields)},
    {"writes", GROUP(write_fields)},
    {"reads", GROUP(read_fields)},
    {"keys", HIVE_JSON_INT, AT(keys)},
    {"recovered", HIVE_JSON_FLAG, AT(has_recovered)},
    {"recovered_ms", HIVE_JSON_NUMBER, AT(recovered_ms)},
    {"ok", HIVE_JSON_FLAG, AT(is_ok)},
    {"findings", HIVE_JSON_STRING, AT(findings.data)},
    {0},
};

static void append_answer(struct hive_buffer *json, const char *name, bool is_known, bool is_true)
{
    hive_buffer_format(json, ",\"%s\":%s", name, !is_known ? "null" : is_true ? "true" : "false");
}

void chaos_report_json(const struct chaos_report *report, struct hive_buffer *json)
{
    const struct observation *seen = &report->observation;
    hive_buffer_append_text(json, "{");
    hive_json_append_fields(json, report_fields, NULL, report);
    append_answer(json, "linearizable", report->keys_wrong || !report->keys_undecided, !report->keys_wrong);
    append_answer(json, "logs_equal", seen->hashes_compared, !seen->has_different_logs);
    hive_buffer_append_text(json, ",\"not_checked\":[");
    for (uint64_t rest = report->down; rest; rest &= rest - 1)
        hive_buffer_format(json, "%s\"%s\"", rest == report->down ? "" : ",",
                           report->names[__builtin_ctzll(rest)]);
    hive_buffer_append_text(json, "],\"plan\":[");
    for (size_t i = 0; i < report->plan->count; i++) {
        const struct chaos_fault *fault = &report->plan->faults[i];
        struct hive_buffer text = {0};
        chaos_fault_describe(fault, report->names, &text);
        hive_buffer_format(json, "%s{\"at_ms\":%" PRId64 ",\"until_ms\":%" PRId64 ",\"fault\":\"%s\"}",
                           i ? "," : "", fault->at_ms, fault->until_ms, text.data);
        hive_buffer_finish(&text);
    }
    hive_buffer_append_text(json, "]}");
}
