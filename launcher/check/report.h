/* The results of `launcher check` as text, JSON and JUnit XML. What programs have written is escaped. */
#ifndef CHECK_REPORT_H
#define CHECK_REPORT_H

#include "check/verdict.h"

struct check_report {
    const struct trial_settings *settings;
    /* As it was typed. */
    const char *program;
    /* Owned, like the first warning of each kind. */
    struct verdict *verdicts;
    size_t count;
    char *warnings[WARNING_KINDS];
    /* All scenarios have run to their end. */
    bool is_finished;
    /* Why the remaining scenarios are skipped if the check does not finish. */
    const char *ending;
    /* "Not tested" changes the exit status; each scenario runs several times; the terminal has UTF-8. */
    bool is_strict, is_repeated, has_unicode;
    /* Of the terminal; 0: the output goes elsewhere. */
    size_t columns;
};

/* Keeps a copy of `text`, unless it is NULL or there is a warning of that kind. */
void check_report_warn(struct check_report *report, enum warning_kind kind, const char *text);
void check_report_finish(struct check_report *report);

/* The line of a scenario. */
void check_report_line(const struct verdict *verdict, struct hive_buffer *text);
/* What follows those lines: the rules, each kind of failure with the first one last, and the totals. */
void check_report_text(const struct check_report *report, struct hive_buffer *text);
void check_report_json(const struct check_report *report, struct hive_buffer *json);
void check_report_junit(const struct check_report *report, struct hive_buffer *xml);

enum hive_exit check_report_status(const struct check_report *report);

#endif
