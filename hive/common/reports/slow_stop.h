/* The warning about a task with data that was killed at the end of its grace period, or has used more than
 * half of that period. Both hive and the launcher print it. Pure. */
#ifndef REPORTS_SLOW_STOP_H
#define REPORTS_SLOW_STOP_H

#include "base/released_texts.h"

/* Returns the warning about `stop`, whose text must be set, without the word "warning". `name` and `id` are
 * those of the task. `service` is the name under which 'hive update' finds the task's service, or empty if
 * the task is not known to have a service. The caller frees the text. */
char *slow_stop_warning(struct slow_stop stop, const char *name, const char *id, const char *service);

#endif
