/* A line on standard error that shows the progress of a slow verb, if that is a terminal. Thread: main. */
#ifndef CLI_PROGRESS_H
#define CLI_PROGRESS_H

#include "cli/cli.h"

/* Shows this text as the progress line, in place of the previous one. Nothing is shown with --quiet, in the
 * background, or within 500 ms of the first call. */
void cli_progress(const struct cli *cli, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Erases the progress line. Call this before any other output; cli_fail() does so itself. */
void cli_progress_clear(void);

#endif
