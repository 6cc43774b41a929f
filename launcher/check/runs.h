/* Runs the scenarios of a check side by side, as far as the machine and the program allow. */
#ifndef CHECK_RUNS_H
#define CHECK_RUNS_H

#include "check/report.h"
#include "check/run.h"

struct runs {
    /* The runs, in the order of the report. A run whose verdict is already "skipped" is only listed. */
    struct run *items;
    size_t count;
    /* How many runs are active at once, or 0 for as many as the machine has room for. */
    int64_t jobs;
    /* A grade may depend on each result, so stalls do not end the check early. */
    bool is_graded;
    /* A person waits for the result, so a failure of the scenario without faults ends the check. */
    bool is_watched;
    /* The flag that stops all trials. runs_perform also sets it if the remaining runs would show nothing
     * new. */
    atomic_int *stop;
    /* The report that gets the verdicts and the warnings. Its array must have room for `count` verdicts. */
    struct check_report *report;
    /* Is called with each verdict that was added to the report. */
    void (*reported)(void *context, const struct verdict *verdict);
    /* Is called with a line of text about the progress of the check. */
    void (*progress)(void *context, const char *text);
    void *context;
};

/* Performs all runs, and adds their verdicts to the report in order. Returns 0, or a negative errno and a
 * message if a trial could not be set up. */
int runs_perform(const struct runs *runs, struct hive_error *error);

#endif
