/* Writes the results of `launcher check` as text, JSON and JUnit XML. Text from the program is escaped. */
#ifndef CHECK_REPORT_H
#define CHECK_REPORT_H

#include "check/verdict.h"

struct check_report {
    const struct trial_settings *settings;
    /* The command of the program, as the user typed it. */
    const char *program;
    /* The verdicts so far. The report owns them, and the first warning of each kind. */
    struct verdict *verdicts;
    size_t count;
    char *warnings[WARNING_KINDS];
    /* All scenarios have run to their end. */
    bool is_finished;
    /* Why the remaining scenarios are skipped if the check does not finish. */
    const char *ending;
    /* Whether "not tested" changes the exit status, whether each scenario runs several times, and whether the
     * terminal shows UTF-8. */
    bool is_strict, is_repeated, has_unicode;
    /* The width of the terminal, or 0 if the output goes elsewhere. */
    size_t columns;
};

/* Adds a copy of `text` to the report as a warning. Does nothing if `text` is NULL, or if the report already
 * has a warning of that kind. */
void check_report_warn(struct check_report *report, enum warning_kind kind, const char *text);
void check_report_finish(struct check_report *report);

/* Appends one line to `text` with the name of the verdict's scenario, its result and its duration. Each minor
 * breach of the run gets a further line. */
void check_report_line(const struct verdict *verdict, struct hive_buffer *text);
/* Appends the summary that follows the lines of the scenarios: the rules that were tested, the warnings, an
 * explanation of each kind of failure with the first failure last, and the totals. */
void check_report_text(const struct check_report *report, struct hive_buffer *text);
void check_report_json(const struct check_report *report, struct hive_buffer *json);
void check_report_junit(const struct check_report *report, struct hive_buffer *xml);

enum hive_exit check_report_status(const struct check_report *report);

#endif
