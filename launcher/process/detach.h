/* `launcher --detach`: a launcher that continues in the background. */
#ifndef DETACH_H
#define DETACH_H

#include <stdbool.h>

#include "hive/cluster_file.h"
#include "hive/limits.h"
#include "process/report.h"

struct detach {
    /* Set before detach_begin: the cluster ends with the process in the foreground until that calls
     * detach_release. */
    bool is_held;
    /* Set before, too: what the launcher prints during the start is shown only if that fails. */
    bool is_quiet;
    /* Socket between the two processes; -1: closed. */
    int line;
    /* In the background, set after detach_begin. */
    const struct hive_cluster_file *cluster_file;
    struct report *report;
};

/* Forks. True in the background, where the caller then runs the cluster. False in the foreground, once the
 * cluster is ready (`*status` is HIVE_EXIT_OK, `name` the cluster's name) or has failed (`*status` is its
 * exit status). */
bool detach_begin(struct detach *detach, int *status, char name[HIVE_NAME_BYTES]);

/* In the foreground: the cluster continues without this process. */
void detach_release(struct detach *detach);

/* In the foreground: prints that the cluster runs in the background, and how to end and to watch it. */
void detach_print(const char *cluster);

/* In the background: the cluster is ready. From here on, reports go to logs/launcher.log. */
void detach_report_ready(struct detach *detach);

/* In the background: opens the log again, for log rotation. */
void detach_reopen_log(struct detach *detach);

/* In the background: from here on, nothing is printed. Call it before the log is deleted: network file
 * systems keep it as long as it is open. */
void detach_close_log(void);

/* In the background, if `line` is readable: the process in the foreground has ended without releasing the
 * cluster. */
bool detach_is_abandoned(struct detach *detach);

#endif
