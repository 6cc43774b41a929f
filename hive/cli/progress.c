/* The progress line stays narrower than the terminal, since only the last row can be overwritten. */
#include "cli/progress.h"

#include <stdarg.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "hive/clock.h"

#define FIRST_MS 500
#define AGAIN_MS 100

static int64_t due_ms;
static int shown_columns;

void cli_progress_clear(void)
{
    if (shown_columns > 0)
        fprintf(stderr, "\r%*s\r", shown_columns, "");
    shown_columns = 0;
}

void cli_progress(const struct cli *cli, const char *format, ...)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    struct winsize size;
    if (!due_ms)
        due_ms = now_ms + FIRST_MS;
    if (cli->quiet || now_ms < due_ms || ioctl(STDERR_FILENO, TIOCGWINSZ, &size) < 0)
        return;
    pid_t foreground = tcgetpgrp(STDERR_FILENO);
    if (foreground > 0 && foreground != getpgrp())
        return;
    due_ms = now_ms + AGAIN_MS;

    char line[160];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, size.ws_col && size.ws_col < sizeof line ? size.ws_col : sizeof line, format, arguments);
    va_end(arguments);
    for (char *at = line; *at; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
    shown_columns = fprintf(stderr, "\r%-*s", shown_columns, line) - 1;
}
