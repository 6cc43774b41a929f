/* Writes verdicts for people, for scripts, and for CI services. */
#include "check/report.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"

#define RULE_COLUMNS 68

static const struct {
    const char *text, *json, *junit;
} kinds[] = {
    [VERDICT_PASSED] = {"passed", "passed", NULL},
    [VERDICT_BROKEN] = {"BROKEN", "broken", "failure"},
    [VERDICT_CRASHED] = {"CRASHED", "crashed", "error"},
    [VERDICT_NO_PROGRESS] = {"NO PROGRESS", "no_progress", "error"},
    [VERDICT_SKIPPED] = {"skipped", "skipped", "skipped"},
};

static const char *const outcomes[] = {
    [HIVE_HISTORY_UNKNOWN] = "unknown",
    [HIVE_HISTORY_DONE] = "ok",
    [HIVE_HISTORY_REFUSED] = "refused",
};

static int count_of(const struct check_report *report, enum verdict_kind kind)
{
    int count = 0;
    for (size_t i = 0; i < report->count; i++)
        count += report->verdicts[i].kind == kind;
    return count;
}

static int count_errors(const struct check_report *report)
{
    return count_of(report, VERDICT_CRASHED) + count_of(report, VERDICT_NO_PROGRESS);
}

enum hive_exit check_report_status(const struct check_report *report)
{
    if (count_of(report, VERDICT_BROKEN))
        return HIVE_EXIT_BROKEN;
    return count_errors(report) ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
}

/* ---- text ---- */

void check_report_line(const struct verdict *verdict, struct hive_buffer *text)
{
    hive_buffer_format(text, "%-16s %-11s ", verdict->scenario->name, kinds[verdict->kind].text);
    if (verdict->kind == VERDICT_SKIPPED)
        hive_buffer_format(text, "%7s%s\n", "", verdict->reason);
    else
        hive_buffer_format(text, "%4.1fs  %s\n", (double)verdict->duration_ms / 1000,
                           verdict->scenario->summary);
}

/* Breaks lines at the last space within `columns`. */
static void describe_part(struct hive_buffer *text, const char *label, const char *lines, size_t columns)
{
    for (; lines && *lines; label = "") {
        size_t bytes = strcspn(lines, "\n");
        const char *space = bytes > columns ? memrchr(lines, ' ', columns) : NULL;
        bytes = space ? (size_t)(space - lines) : bytes;
        hive_buffer_format(text, "  %-10s", label);
        hive_terminal_escape_lines(text, lines, bytes);
        hive_buffer_append_text(text, "\n");
        lines += bytes + (lines[bytes] != '\0');
    }
}

static void describe_op(const struct hive_history_op *op, const struct trial_request *request,
                        struct hive_buffer *text)
{
    hive_buffer_format(text, "  %7.3fs  ", (double)op->invoked_us / 1e6);
    if (op->type == HIVE_HISTORY_PUT) {
        hive_buffer_format(text, "put key %u = %" PRIu64 " at r%d: %s", op->key, op->number, request->to + 1,
                           outcomes[op->outcome]);
    } else {
        hive_buffer_format(text, "get key %u at r%d: %s", op->key, request->to + 1,
                           op->seen ? "" : "no value");
        hive_terminal_escape(text, request->value, strlen(request->value));
    }
    if (op->outcome == HIVE_HISTORY_DONE)
        hive_buffer_format(text, " (answered at %.3fs)", (double)op->returned_us / 1e6);
    hive_buffer_append_text(text, "\n");
}

static void explain(const struct verdict *verdict, struct hive_buffer *text)
{
    const struct verdict_op *op = verdict->ops, *ops_end = op + verdict->op_count;
    const struct trial_step *step = verdict->steps, *steps_end = step + verdict->step_count;
    hive_buffer_format(text, "%s: %s\n", verdict->scenario->name, verdict->reason);
    while (op < ops_end || step < steps_end) {
        if (step == steps_end || (op < ops_end && op->op.invoked_us < step->at_us)) {
            describe_op(&op->op, &op->request, text);
            op++;
        } else {
            hive_buffer_format(text, "  %7.3fs  -- %s\n", (double)step->at_us / 1e6, step->text);
            step++;
        }
    }
    if (verdict->rule) {
        char *rule = hive_format("Likely section %s of the Raft paper: %s", verdict->rule->section,
                                 verdict->rule->text);
        describe_part(text, "rule", rule, RULE_COLUMNS);
        hive_buffer_format(text, "  %-10slauncher lesson %s\n", "lesson", verdict->rule->lesson);
        free(rule);
    }
    for (size_t i = 0; i < verdict->hints.count; i++)
        describe_part(text, "hint", verdict->hints.items[i], RULE_COLUMNS);
    describe_part(text, "output", verdict->output, SIZE_MAX);
    describe_part(text, "repeat", verdict->repeat, SIZE_MAX);
    describe_part(text, "watch", verdict->watch, SIZE_MAX);
    describe_part(text, "logs", verdict->logs, SIZE_MAX);
}

void check_report_text(const struct check_report *report, struct hive_buffer *text)
{
    for (size_t i = 0; i < report->count; i++) {
        if (verdict_is_failure(&report->verdicts[i])) {
            hive_buffer_append_text(text, "\n");
            explain(&report->verdicts[i], text);
        }
    }
    for (enum verdict_kind kind = 0; kind < VERDICT_KINDS; kind++)
        if (!kind || count_of(report, kind))
            hive_buffer_format(text, "%s%d %s", kind ? ", " : "\n", count_of(report, kind), kinds[kind].text);
    hive_buffer_append_text(text, "\n");
}

/* ---- JSON ---- */

static void add_string(struct hive_buffer *json, const char *name, const char *value)
{
    hive_buffer_format(json, ",\"%s\":%s", name, value ? "" : "null");
    if (value)
        hive_json_append_string(json, value, strlen(value));
}

static void add_op(struct hive_buffer *json, const struct hive_history_op *op,
                   const struct trial_request *request)
{
    hive_buffer_format(json, "{\"key\":\"%u\",\"replica\":\"r%d\",\"sent_ms\":%.3f", op->key, request->to + 1,
                       (double)op->invoked_us / 1000);
    if (op->outcome == HIVE_HISTORY_DONE)
        hive_buffer_format(json, ",\"answered_ms\":%.3f", (double)op->returned_us / 1000);
    add_string(json, "type", op->type == HIVE_HISTORY_PUT ? "put" : "get");
    if (op->type == HIVE_HISTORY_PUT)
        hive_buffer_format(json, ",\"value\":\"%" PRIu64 "\"", op->number);
    else
        add_string(json, "value", op->seen ? request->value : NULL);
    add_string(json, "outcome", outcomes[op->outcome]);
    hive_buffer_append_text(json, "}");
}

static void add_failure(struct hive_buffer *json, const struct verdict *verdict)
{
    hive_buffer_format(json, ",\"at_ms\":%.3f,\"operations\":[", (double)verdict->at_us / 1000);
    for (size_t i = 0; i < verdict->op_count; i++) {
        hive_buffer_append_text(json, i ? "," : "");
        add_op(json, &verdict->ops[i].op, &verdict->ops[i].request);
    }
    hive_buffer_append_text(json, "],\"faults\":[");
    for (size_t i = 0; i < verdict->step_count; i++) {
        hive_buffer_format(json, "%s{\"at_ms\":%.3f", i ? "," : "", (double)verdict->steps[i].at_us / 1000);
        add_string(json, "text", verdict->steps[i].text);
        hive_buffer_append_text(json, "}");
    }
    hive_buffer_append_text(json, "],\"hints\":[");
    for (size_t i = 0; i < verdict->hints.count; i++) {
        hive_buffer_append_text(json, i ? "," : "");
        hive_json_append_string(json, verdict->hints.items[i], strlen(verdict->hints.items[i]));
    }
    hive_buffer_append_text(json, "]");
    const struct rule rule = verdict->rule ? *verdict->rule : (struct rule){0};
    add_string(json, "rule", rule.text);
    add_string(json, "section", rule.section);
    add_string(json, "lesson", rule.lesson);
    add_string(json, "output", verdict->output);
    add_string(json, "repeat", verdict->repeat);
    add_string(json, "recording", verdict->recording);
    add_string(json, "logs", verdict->logs);
}

void check_report_json(const struct check_report *report, struct hive_buffer *json)
{
    bool is_ok = check_report_status(report) == HIVE_EXIT_OK && !*report->settings->interrupted_by;
    hive_buffer_format(json, "{\"ok\":%s,\"seed\":%" PRId64, is_ok ? "true" : "false",
                       report->settings->seed);
    add_string(json, "program", report->settings->command);
    add_string(json, "protocol", report->settings->protocol->name);
    hive_buffer_append_text(json, ",\"scenarios\":[");
    for (size_t i = 0; i < report->count; i++) {
        const struct verdict *verdict = &report->verdicts[i];
        hive_buffer_format(json,
                           "%s{\"name\":\"%s\",\"result\":\"%s\",\"duration_ms\":%" PRId64
                           ",\"acknowledged\":%" PRId64,
                           i ? "," : "", verdict->scenario->name, kinds[verdict->kind].json,
                           verdict->duration_ms, verdict->acknowledged);
        add_string(json, "reason", verdict->reason);
        if (verdict_is_failure(verdict))
            add_failure(json, verdict);
        hive_buffer_append_text(json, "}");
    }
    hive_buffer_append_text(json, "]}\n");
}

/* ---- JUnit ---- */

/* `text` is UTF-8 without control characters. XML does not allow U+FFFE and U+FFFF either. */
static void add_xml(struct hive_buffer *xml, const char *text)
{
    for (; text && *text; text++) {
        if (strncmp(text, "\xef\xbf\xbe", 3) == 0 || strncmp(text, "\xef\xbf\xbf", 3) == 0)
            text += 2;
        else if (strchr("<>&\"", *text))
            hive_buffer_format(xml, "&#%d;", *text);
        else
            hive_buffer_append(xml, text, 1);
    }
}

static void add_case(struct hive_buffer *xml, const struct verdict *verdict)
{
    const char *element = kinds[verdict->kind].junit;
    struct hive_buffer text = {0};
    hive_buffer_format(xml, "<testcase classname=\"raft\" name=\"%s\" time=\"%.3f\">",
                       verdict->scenario->name, (double)verdict->duration_ms / 1000);
    if (verdict_is_failure(verdict))
        explain(verdict, &text);
    if (element) {
        hive_buffer_format(xml, "<%s message=\"", element);
        add_xml(xml, verdict->reason);
        hive_buffer_append_text(xml, "\">");
        add_xml(xml, text.data);
        hive_buffer_format(xml, "</%s>", element);
    }
    hive_buffer_append_text(xml, "</testcase>\n");
    hive_buffer_finish(&text);
}

void check_report_junit(const struct check_report *report, struct hive_buffer *xml)
{
    hive_buffer_format(
        xml,
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n"
        "<testsuite name=\"launcher check\" tests=\"%zu\" failures=\"%d\" errors=\"%d\" skipped=\"%d\">\n",
        report->count, count_of(report, VERDICT_BROKEN), count_errors(report),
        count_of(report, VERDICT_SKIPPED));
    for (size_t i = 0; i < report->count; i++)
        add_case(xml, &report->verdicts[i]);
    hive_buffer_append_text(xml, "</testsuite>\n</testsuites>\n");
}
