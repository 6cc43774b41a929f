/* What a run of hive apply reports with POST /applies, and what it reads in the reports of other runs. runs.c
 * has the overview. Thread: main. */
#ifndef CLI_APPLICATIONS_RUN_REPORT_H
#define CLI_APPLICATIONS_RUN_REPORT_H

#include "cli/applications/application.h"
#include "hive/signature.h"
#include "reports/task.h"

enum run_phase {
    RUN_WAITING,  /* the run reads, uploads or waits, and reports again before it changes anything */
    RUN_CHANGING, /* the run has checked for later runs, and is sending a change */
    RUN_DONE,
    RUN_FAILED,
};

struct run_report {
    /* The run's place in the order of runs; 0 until a leader has given it one. */
    int64_t number;
    enum run_phase phase;
    /* The names in the file, those of the jobs for whose end the run waits, and those on which these jobs
     * depend. The run's own report owns the arrays. In the report of another run, they belong to the leader's
     * answer. */
    cJSON *names, *jobs, *needs;
    bool prunes;
    /* The run still waits for its turn, and so has taken nothing over. */
    bool is_queued;
    /* The run has not asked for its turn yet, and its file may still be refused. */
    bool is_tentative;
    bool has_changed, has_changes_left;
    /* The run has made no progress for a while. */
    bool is_stuck;
    /* The service or job that the run is changing or awaiting, or "". */
    const char *entry;
    /* Equal for runs whose files describe the same. Empty for a client of 1.5.0, which reports neither its
     * progress nor the changes that it has left. */
    char file_digest[HIVE_DIGEST_BYTES];
    /* The process and machine of another run, or 0 and "". */
    int64_t pid;
    const char *host;
};

/* Fills in the first report of a run that applies this file. */
void run_report_init(struct run_report *report, const struct cli *cli, const struct application *application,
                     bool prunes);
void run_report_finish(struct run_report *report);

/* Returns the body of POST /applies for the run of this process. The caller frees it. */
char *run_report_print(const struct run_report *report, const char *application);
/* Returns the report of another run in the leader's answer, to which the result refers. A run that has fallen
 * silent or was killed before its end counts as failed. */
struct run_report run_report_read(const cJSON *json);

/* Returns true if the run could change or stop a service or job with one of these names. */
bool run_report_may_change(const struct run_report *report, const cJSON *names);
/* Returns true if one of the two runs could change a service or job of the other. */
bool run_reports_overlap(const struct run_report *one, const struct run_report *other);

#endif
