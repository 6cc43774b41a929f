/* The results of `launcher check` as text, JSON and JUnit XML. What programs have written is escaped. */
#ifndef CHECK_REPORT_H
#define CHECK_REPORT_H

#include "check/verdict.h"

struct check_report {
    const struct trial_settings *settings;
    struct verdict *verdicts;
    size_t count;
};

/* The line of a scenario. */
void check_report_line(const struct verdict *verdict, struct hive_buffer *text);
/* What follows those lines: each failure explained, and the totals. */
void check_report_text(const struct check_report *report, struct hive_buffer *text);
void check_report_json(const struct check_report *report, struct hive_buffer *json);
void check_report_junit(const struct check_report *report, struct hive_buffer *xml);

enum hive_exit check_report_status(const struct check_report *report);

#endif
