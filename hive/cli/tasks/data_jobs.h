/* The jobs of an application whose work a restore of its data may have undone. Thread: main. */
#ifndef CLI_TASKS_DATA_JOBS_H
#define CLI_TASKS_DATA_JOBS_H

#include "cli/tasks/data_hold.h"

/* Prints a notice for each such job, with the command that runs it again. `data` is the leader's record of
 * the restored data. Prints nothing for data without an application. */
void data_jobs_advise(const struct cli *cli, const struct data_record *data);

#endif
