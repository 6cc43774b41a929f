/* Writes verdicts for people, for scripts, and for CI services. */
#include "check/report.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "check/drawing.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"

#define RULE_COLUMNS 68
#define SCREEN_ROWS  22 /* of 24 rows, without the totals and the prompt */
#define UNFINISHED   "the check did not finish"

static const struct {
    const char *text, *json, *junit;
} kinds[] = {
    [VERDICT_PASSED] = {"passed", "passed", NULL},
    [VERDICT_BROKEN] = {"BROKEN", "broken", "failure"},
    [VERDICT_CRASHED] = {"CRASHED", "crashed", "error"},
    [VERDICT_NO_PROGRESS] = {"NO PROGRESS", "no_progress", "error"},
    [VERDICT_NOT_TESTED] = {"not tested", "not_tested", "skipped"},
    [VERDICT_SKIPPED] = {"skipped", "skipped", "skipped"},
};

static const char *const outcomes[] = {
    [HIVE_HISTORY_UNKNOWN] = "unknown",
    [HIVE_HISTORY_DONE] = "ok",
    [HIVE_HISTORY_REFUSED] = "refused",
};

void check_report_warn(struct check_report *report, enum warning_kind kind, const char *text)
{
    if (text && !report->warnings[kind])
        report->warnings[kind] = hive_strdup(text);
}

void check_report_finish(struct check_report *report)
{
    for (size_t i = 0; i < report->count; i++)
        verdict_finish(&report->verdicts[i]);
    free(report->verdicts);
    for (enum warning_kind kind = 0; kind < WARNING_KINDS; kind++)
        free(report->warnings[kind]);
}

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

/* Returns the verdict that explains the report's warning of this kind, or NULL if that is no minor breach. */
static const struct verdict *breach_of(const struct check_report *report, enum warning_kind kind)
{
    bool is_breach = kind >= WARNING_BREACH && kind < WARNING_BREACH + MINOR_BREACHES;
    for (size_t i = 0; i < report->count && is_breach; i++)
        if (report->verdicts[i].breaches[kind - WARNING_BREACH])
            return report->verdicts[i].breaches[kind - WARNING_BREACH];
    return NULL;
}

/* Returns the minor breach that fails the check, or NULL if there is none. */
static const struct verdict *fatal_warning(const struct check_report *report)
{
    for (enum warning_kind kind = 0; kind < WARNING_KINDS && report->is_strict; kind++)
        if (breach_of(report, kind))
            return breach_of(report, kind);
    return NULL;
}

enum hive_exit check_report_status(const struct check_report *report)
{
    if (count_of(report, VERDICT_BROKEN))
        return HIVE_EXIT_BROKEN;
    if (count_errors(report))
        return HIVE_EXIT_FAILED;
    if (fatal_warning(report) || (report->is_strict && count_of(report, VERDICT_NOT_TESTED)))
        return HIVE_EXIT_INCOMPLETE;
    return HIVE_EXIT_OK;
}

/* ---- causes and rules ---- */

/* Returns the first verdict in the report that seems to have the same cause as `failure`. */
static const struct verdict *cause_of(const struct check_report *report, const struct verdict *failure)
{
    const struct verdict *first = report->verdicts;
    while (!verdict_is_like(first, failure))
        first++;
    return first;
}

/* What the check has shown about a rule. A rule is suspected if a failure may have to do with it. The text
 * report leaves such a rule out, because nothing that was seen speaks for or against it. */
enum coverage { RULE_NO_FAULT, RULE_CONTRADICTED, RULE_NOT_TESTED, RULE_SUSPECTED, COVERAGES };
static const char *const coverage_texts[] = {"no fault seen", "contradicted", "not tested"};
static const char *const coverage_codes[] = {"exercised", "suspected", "not_tested", "suspected"};

/* Returns what the verdicts show about the rule. The result is RULE_NO_FAULT only if each scenario for the
 * rule has passed, and none of their runs has failed for any reason. */
static enum coverage coverage_of(const struct check_report *report, const struct rule *rule)
{
    for (size_t i = 0; i < report->count; i++)
        if (report->verdicts[i].rule == rule)
            return RULE_CONTRADICTED;
    for (int kind = 0; kind < MINOR_BREACHES; kind++)
        if (report->warnings[WARNING_BREACH + kind] && minor_clauses[kind].rule == rule)
            return RULE_SUSPECTED;
    for (size_t i = 0; i < report->count; i++) {
        const struct verdict *verdict = &report->verdicts[i];
        const struct scenario *scenario = verdict->scenario;
        const struct rule *rule_of_rivals = scenario->needs_state ? &rule_of_stored_votes : &rule_of_votes;
        bool has_stalled = verdict->seen && !verdict->rule && verdict->acknowledged;
        if (verdict->tested_rule == rule || (has_stalled && rule == &rule_of_elections) ||
            (verdict->warnings[WARNING_LEADERS] && rule == rule_of_rivals))
            return RULE_SUSPECTED;
    }
    for (const struct scenario *scenario = scenarios; scenario->name; scenario++) {
        bool has_passed = false, has_failed = false;
        if (scenario->rule != rule && scenario->other_rule != rule)
            continue;
        for (const struct verdict *run = report->verdicts; run < report->verdicts + report->count; run++) {
            has_passed |= run->scenario == scenario && run->kind == VERDICT_PASSED;
            has_failed |= run->scenario == scenario && verdict_is_failure(run);
        }
        if (!has_passed || has_failed)
            return RULE_NOT_TESTED;
    }
    return RULE_NO_FAULT;
}

/* ---- text ---- */

void check_report_line(const struct verdict *verdict, struct hive_buffer *text)
{
    hive_buffer_format(text, "%-16s %-11s ", verdict->scenario->name, kinds[verdict->kind].text);
    const char *summary = verdict->ending_text ? verdict->scenario->ending_name : verdict->scenario->summary;
    if (verdict->kind == VERDICT_SKIPPED)
        hive_buffer_format(text, "%7s%s\n", "", verdict->reason);
    else
        hive_buffer_format(text, "%4.1fs  %s\n", (double)verdict->duration_ms / 1000,
                           verdict->kind == VERDICT_NOT_TESTED ? verdict->reason : summary);
    for (int kind = 0; kind < MINOR_BREACHES; kind++)
        if (verdict->breaches[kind])
            hive_buffer_format(text, "%17swith a warning: a %s\n", "",
                               verdict->breaches[kind]->clause->subject);
}

/* Appends `lines`, escaped and indented, with `label` before the first line. A long line is broken at the
 * last space within `columns`. Appends nothing if `lines` is NULL. */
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

static void describe_rule(struct hive_buffer *text, const struct rule *rule)
{
    if (rule && rule->section) {
        char *lines = hive_format("Section %s of the Raft paper: %s", rule->section, rule->text);
        describe_part(text, "rule", lines, RULE_COLUMNS);
        hive_buffer_format(text, "  %-10slauncher lesson %s\n", "lesson", rule->lesson);
        free(lines);
    } else if (rule) {
        describe_part(text, "contract", rule->text, RULE_COLUMNS);
    }
}

/* Appends `lines` under `label`, without up to `*omitted` of the last lines, but always with the first line.
 * Subtracts the number of dropped lines from `*omitted`. */
static void describe_start(struct hive_buffer *text, const char *label, const char *lines, int *omitted)
{
    size_t start = text->size;
    describe_part(text, label, lines, SIZE_MAX);
    for (char *end; *omitted > 0 && text->size > start; --*omitted) {
        if (!(end = memrchr(text->data + start, '\n', text->size - start - 1)))
            break;
        end[1] = '\0';
        text->size = (size_t)(end + 1 - text->data);
    }
}

/* Appends the explanation of a failure to `text`, shortened by at least `omitted` lines. Returns false if the
 * explanation has fewer lines that can be left out. */
static bool explain(const struct check_report *report, const struct verdict *verdict, int omitted,
                    struct hive_buffer *text)
{
    const char *heading = verdict->heading ? verdict->heading : verdict->reason;
    if (verdict->clause) {
        describe_part(text, "warning", verdict->reason, RULE_COLUMNS);
    } else {
        hive_buffer_format(text, "%s: ", verdict->scenario->name);
        hive_terminal_escape(text, heading, strlen(heading));
        hive_buffer_append_text(text, "\n");
    }
    if (!verdict->is_slip)
        omitted -= drawing_append(verdict, report->settings, report->has_unicode, omitted, text);
    describe_part(text, "result", verdict->heading ? verdict->reason : NULL, RULE_COLUMNS);
    describe_part(text, "part 2", omitted ? NULL : verdict->ending_text, RULE_COLUMNS);
    omitted -= omitted && verdict->ending_text; /* the plan goes as a whole; the scenario's line sums it up */
    describe_part(text, "snapshots", verdict->snapshots, RULE_COLUMNS);
    describe_part(text, "message", verdict->quote, SIZE_MAX);
    describe_part(text, "seen", verdict->seen, SIZE_MAX);
    describe_start(text, "waiting", verdict->waits, &omitted);
    describe_rule(text, verdict->rule);
    describe_part(text, "next", verdict->next, RULE_COLUMNS);
    for (size_t i = 0; i < verdict->hints.count; i++)
        if (strcmp(verdict->hints.items[i], heading) != 0)
            describe_part(text, "hint", verdict->hints.items[i], RULE_COLUMNS);
    const char *output = verdict->output;
    for (; output && omitted > 0 && strchr(output, '\n')[1]; omitted--)
        output = strchr(output, '\n') + 1;
    describe_part(text, "output", output, SIZE_MAX);
    describe_part(text, "repeat", verdict->repeat, SIZE_MAX);
    describe_part(text, "watch", verdict->watch, SIZE_MAX);
    describe_part(text, "logs", verdict->logs, SIZE_MAX);
    return omitted == 0;
}

/* Returns the number of rows that the non-empty lines of `text` fill on a terminal of this width. */
static size_t count_rows(const char *text, size_t columns)
{
    size_t rows = 0, width = 0;
    for (; *text; text++) {
        if (*text == '\n')
            width = 0;
        else if ((*text & 0xc0) != 0x80) /* the first byte of a character */
            rows += width++ % columns == 0;
    }
    return rows;
}

/* Appends the explanation of a failure to `text`. On a terminal, it is shortened to fit one screen if
 * possible. */
static void explain_briefly(const struct check_report *report, const struct verdict *verdict,
                            struct hive_buffer *text)
{
    struct hive_buffer brief = {0};
    for (int omitted = 0; explain(report, verdict, omitted, &brief); omitted++) {
        if (!report->columns || count_rows(brief.data, report->columns) < SCREEN_ROWS)
            break;
        hive_buffer_clear(&brief);
    }
    hive_buffer_append_text(text, brief.data);
    hive_buffer_finish(&brief);
}

/* Appends the names of the scenarios that have failed in the same way as `cause`. Appends nothing if there is
 * only one such failure and the scenarios were not repeated. */
static void describe_group(const struct check_report *report, const struct verdict *cause,
                           struct hive_buffer *text)
{
    struct hive_buffer names = {0};
    int total = 0;
    for (const struct scenario *scenario = scenarios; scenario->name; scenario++) {
        int runs = 0, failures = 0;
        for (size_t i = 0; i < report->count; i++) {
            runs += report->verdicts[i].scenario == scenario;
            failures +=
                report->verdicts[i].scenario == scenario && verdict_is_like(&report->verdicts[i], cause);
        }
        total += failures;
        if (failures)
            hive_buffer_format(&names, "%s%s", names.size ? ", " : "", scenario->name);
        if (failures && report->is_repeated)
            hive_buffer_format(&names, " (%d of %d)", failures, runs);
    }
    if (total > 1 || report->is_repeated)
        describe_part(text, "alike", names.data, RULE_COLUMNS);
    hive_buffer_finish(&names);
}

/* Appends the list of the rules of Raft, grouped by what the check has shown about them. If most rules were
 * not tested, as with --only, those are only counted. */
static void describe_rules(const struct check_report *report, struct hive_buffer *text)
{
    int counts[COVERAGES] = {0};
    for (const struct rule *const *rule = rules; *rule; rule++)
        counts[coverage_of(report, *rule)]++;
    int tested = counts[RULE_NO_FAULT] + counts[RULE_CONTRADICTED];
    if (!tested)
        return;
    hive_buffer_append_text(text, "\nrules, with their sections of the Raft paper\n");
    for (enum coverage coverage = 0; coverage <= RULE_NOT_TESTED; coverage++) {
        const char *label = coverage_texts[coverage];
        if (coverage == RULE_NOT_TESTED && counts[coverage] > tested) {
            hive_buffer_format(text, "  %-14s %d rules\n", label, counts[coverage]);
            break;
        }
        for (const struct rule *const *rule = rules; *rule; rule++) {
            if (coverage_of(report, *rule) == coverage) {
                hive_buffer_format(text, "  %-14s %s (%s)\n", label, (*rule)->name, (*rule)->section);
                label = "";
            }
        }
    }
}

static void describe_warnings(const struct check_report *report, struct hive_buffer *text)
{
    for (enum warning_kind kind = 0; kind < WARNING_KINDS; kind++) {
        if (report->warnings[kind])
            hive_buffer_append_text(text, "\n");
        if (breach_of(report, kind))
            explain_briefly(report, breach_of(report, kind), text);
        else
            describe_part(text, "warning", report->warnings[kind], RULE_COLUMNS);
    }
}

void check_report_text(const struct check_report *report, struct hive_buffer *text)
{
    if (!report->is_finished)
        hive_buffer_format(text, "%-16s %-11s %7s%s\n", "the rest", "skipped", "", report->ending);
    describe_rules(report, text);
    describe_warnings(report, text);
    for (size_t i = report->count; i-- > 0;) {
        const struct verdict *verdict = &report->verdicts[i];
        if (verdict_is_failure(verdict) && cause_of(report, verdict) == verdict) {
            hive_buffer_append_text(text, "\n");
            describe_group(report, verdict, text);
            explain_briefly(report, verdict, text);
        }
    }
    for (enum verdict_kind kind = 0; kind < VERDICT_KINDS; kind++)
        if (!kind || count_of(report, kind))
            hive_buffer_format(text, "%s%d %s", kind ? ", " : "\n", count_of(report, kind), kinds[kind].text);
    if (fatal_warning(report))
        hive_buffer_format(text, "; --strict allows no %s", fatal_warning(report)->clause->subject);
    hive_buffer_append_text(text, report->is_finished ? "\n" : "; " UNFINISHED "\n");
}

/* ---- JSON ---- */

static void add_string(struct hive_buffer *json, const char *name, const char *value)
{
    hive_buffer_format(json, ",\"%s\":%s", name, value ? "" : "null");
    if (value)
        hive_json_append_string(json, value, strlen(value));
}

static void add_op(struct hive_buffer *json, const struct verdict_op *shown)
{
    const struct hive_history_op *op = &shown->op;
    const struct trial_request *request = &shown->request;
    hive_buffer_format(json, "{\"key\":\"%u\",\"replica\":\"r%d\",\"sent_ms\":%.3f", op->key, request->to + 1,
                       (double)op->invoked_us / 1000);
    if (op->outcome == HIVE_HISTORY_DONE)
        hive_buffer_format(json, ",\"answered_ms\":%.3f", (double)op->returned_us / 1000);
    add_string(json, "type", op->type == HIVE_HISTORY_PUT ? "put" : "get");
    if (request->expected)
        hive_buffer_format(json, ",\"expected\":\"%" PRIu64 "\"", shown->expected_value);
    if (op->type == HIVE_HISTORY_PUT)
        hive_buffer_format(json, ",\"value\":\"%" PRIu64 "\"", shown->value);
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
        add_op(json, &verdict->ops[i]);
    }
    hive_buffer_append_text(json, "],\"faults\":[");
    for (size_t i = 0, count = 0; i < verdict->step_count; i++) {
        enum step_kind kind = verdict->steps[i].kind;
        if (kind == STEP_LEADER || kind == STEP_WRONG || kind == STEP_ENDING || kind == STEP_SNAPSHOTS)
            continue;
        hive_buffer_format(json, "%s{\"at_ms\":%.3f", count++ ? "," : "",
                           (double)verdict->steps[i].at_us / 1000);
        add_string(json, "text", verdict->steps[i].text);
        hive_buffer_append_text(json, "}");
    }
    hive_buffer_append_text(json, "],\"hints\":[");
    for (size_t i = 0; i < verdict->hints.count; i++) {
        hive_buffer_append_text(json, i ? "," : "");
        hive_json_append_string(json, verdict->hints.items[i], strlen(verdict->hints.items[i]));
    }
    hive_buffer_append_text(json, "]");
    /* Grading scripts give marks by the rule under test. They expect strings in these fields, except after a
     * crash, a slip or a silent replica. */
    const struct rule *subject = verdict->tested_rule ? verdict->tested_rule : verdict->rule;
    const struct rule rule = subject ? *subject : (struct rule){0};
    const char *none =
        !verdict->is_slip && (rule.text || verdict->seen || verdict->kind == VERDICT_BROKEN) ? "" : NULL;
    add_string(json, "rule", rule.text ? rule.text : none);
    add_string(json, "section", rule.section ? rule.section : none);
    add_string(json, "lesson", rule.lesson ? rule.lesson : none);
    add_string(json, "contradicted", verdict->rule ? verdict->rule->text : NULL);
    add_string(json, "second_part", verdict->ending_text);
    add_string(json, "snapshots", verdict->snapshots);
    add_string(json, "waiting", verdict->waits);
    add_string(json, "message", verdict->quote);
    add_string(json, "seen", verdict->seen);
    add_string(json, "output", verdict->output);
    add_string(json, "repeat", verdict->repeat);
    add_string(json, "recording", verdict->recording);
    add_string(json, "logs", verdict->logs);
}

void check_report_json(const struct check_report *report, struct hive_buffer *json)
{
    bool is_ok = check_report_status(report) == HIVE_EXIT_OK && report->is_finished;
    hive_buffer_format(json, "{\"ok\":%s,\"seed\":%" PRId64, is_ok ? "true" : "false",
                       report->settings->seed);
    add_string(json, "program", report->program);
    add_string(json, "protocol", report->settings->protocol->name);
    hive_buffer_format(json, ",\"finished\":%s,\"warnings\":[", report->is_finished ? "true" : "false");
    for (int kind = 0, count = 0; kind < WARNING_KINDS; kind++) {
        if (report->warnings[kind]) {
            hive_buffer_append_text(json, count++ ? "," : "");
            hive_json_append_string(json, report->warnings[kind], strlen(report->warnings[kind]));
        }
    }
    hive_buffer_append_text(json, "],\"breaches\":[");
    for (unsigned kind = 0, count = 0; kind < WARNING_KINDS; kind++) {
        const struct verdict *breach = breach_of(report, kind);
        if (breach) {
            hive_buffer_format(json, "%s{\"name\":\"%s\"", count++ ? "," : "", breach->scenario->name);
            add_string(json, "reason", breach->reason);
            add_failure(json, breach);
            hive_buffer_append_text(json, "}");
        }
    }
    hive_buffer_append_text(json, "],\"scenarios\":[");
    for (size_t i = 0; i < report->count; i++) {
        const struct verdict *verdict = &report->verdicts[i];
        hive_buffer_format(json,
                           "%s{\"name\":\"%s\",\"result\":\"%s\",\"duration_ms\":%" PRId64
                           ",\"acknowledged\":%" PRId64,
                           i ? "," : "", verdict->scenario->name, kinds[verdict->kind].json,
                           verdict->duration_ms, verdict->acknowledged);
        add_string(json, "reason", verdict->reason);
        hive_buffer_format(json, ",\"seed\":%" PRId64, verdict->seed);
        if (verdict_is_failure(verdict)) {
            hive_buffer_format(json, ",\"cause\":%td", cause_of(report, verdict) - report->verdicts);
            add_failure(json, verdict);
        }
        hive_buffer_append_text(json, "}");
    }
    hive_buffer_append_text(json, "],\"rules\":[");
    for (const struct rule *const *rule = rules; *rule; rule++)
        hive_buffer_format(json, "%s{\"name\":\"%s\",\"section\":\"%s\",\"result\":\"%s\"}",
                           rule == rules ? "" : ",", (*rule)->name, (*rule)->section,
                           coverage_codes[coverage_of(report, *rule)]);
    hive_buffer_append_text(json, "]}\n");
}

/* ---- JUnit ---- */

/* Appends `text` to `xml` with XML's escapes. `text` is NULL, or UTF-8 without control characters. U+FFFE and
 * U+FFFF are dropped, because XML does not allow them. */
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

static void add_case(struct hive_buffer *xml, const struct check_report *report,
                     const struct verdict *verdict)
{
    bool is_error = verdict->kind == VERDICT_NOT_TESTED && report->is_strict;
    const char *element = is_error ? "error" : kinds[verdict->kind].junit;
    struct hive_buffer text = {0};
    hive_buffer_format(xml, "<testcase classname=\"raft\" name=\"%s", verdict->scenario->name);
    if (report->is_repeated)
        hive_buffer_format(xml, " (seed %" PRId64 ")", verdict->seed);
    hive_buffer_format(xml, "\" time=\"%.3f\">", (double)verdict->duration_ms / 1000);
    if (verdict_is_failure(verdict))
        explain(report, verdict, 0, &text);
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
    int untested = count_of(report, VERDICT_NOT_TESTED), strict_errors = report->is_strict ? untested : 0;
    /* An error that belongs to no scenario gets a test case of its own. */
    const char *own_error = fatal_warning(report) ? fatal_warning(report)->reason : NULL;
    if (!report->is_finished && check_report_status(report) == HIVE_EXIT_OK)
        own_error = UNFINISHED;
    int own_errors = own_error != NULL;
    struct hive_buffer warnings = {0};
    hive_buffer_format(
        xml,
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n"
        "<testsuite name=\"launcher check\" tests=\"%zu\" failures=\"%d\" errors=\"%d\" skipped=\"%d\">\n",
        report->count + (size_t)own_errors, count_of(report, VERDICT_BROKEN),
        count_errors(report) + strict_errors + own_errors,
        count_of(report, VERDICT_SKIPPED) + untested - strict_errors);
    for (size_t i = 0; i < report->count; i++)
        add_case(xml, report, &report->verdicts[i]);
    if (own_error) {
        hive_buffer_append_text(xml, "<testcase classname=\"raft\" name=\"check\"><error message=\"");
        add_xml(xml, own_error);
        hive_buffer_append_text(xml, "\"></error></testcase>\n");
    }
    describe_warnings(report, &warnings);
    if (warnings.size) {
        hive_buffer_append_text(xml, "<system-err>");
        add_xml(xml, warnings.data);
        hive_buffer_append_text(xml, "</system-err>\n");
    }
    hive_buffer_finish(&warnings);
    hive_buffer_append_text(xml, "</testsuite>\n</testsuites>\n");
}
