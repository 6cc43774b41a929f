/* A report goes to a terminal, a pipe or a log, and never blocks the event loop. */
#include "process/report.h"

#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/log.h"
#include "hive/terminal.h"
#include "reports/log_reader.h"

#define RESET "\033[0m"
#define DIM   "\033[2m"
static const char *const colours[] = {
    [REPORT_PLAIN] = "", [REPORT_GOOD] = "\033[32m", [REPORT_WAIT] = "\033[33m", [REPORT_BAD] = "\033[31m"};

void report_open(struct report *report, FILE *out)
{
    *report = (struct report){.out = out, .has_colour = hive_terminal_has_colour(out)};
}

/* The log levels of the tones. */
static const enum hive_log_level levels[] = {[REPORT_PLAIN] = HIVE_LOG_INFO,
                                             [REPORT_GOOD] = HIVE_LOG_INFO,
                                             [REPORT_WAIT] = HIVE_LOG_WARNING,
                                             [REPORT_BAD] = HIVE_LOG_ERROR};

/* How long a line waits for a reader that is only slow. */
#define READER_MS 10

/* The limit for held lines. A terminal takes this much without blocking. */
#define HELD_BYTES 2048

/* Writes `line` to the output, or counts it as left out if the output is not ready. The event loop must not
 * stop because its output is not read: a pipe can be full, and Ctrl-S stops a terminal. */
static void write_now(struct report *report, const char *line)
{
    struct pollfd output = {.fd = fileno(report->out), .events = POLLOUT};
    if (output.fd >= 0 && poll(&output, 1, report->unread ? 0 : READER_MS) == 0) {
        report->unread++;
        return;
    }
    if (report->unread)
        fprintf(report->out, "%u lines left out: nobody read the output\n", report->unread);
    report->unread = 0;
    fputs(line, report->out);
    fflush(report->out);
}

void report_release(struct report *report)
{
    if (!report->held.size || (report->must_hold && report->must_hold(report->context)))
        return;
    write_now(report, report->held.data);
    hive_buffer_finish(&report->held);
}

void report_stop_holding(struct report *report)
{
    hive_buffer_finish(&report->held);
    report->must_hold = NULL;
}

/* Prints `line`, or holds it back while another program has the terminal. If too many lines are held, the
 * oldest are dropped. */
static void write_line(struct report *report, const char *line)
{
    struct hive_buffer *held = &report->held;
    if (!report->must_hold || !report->must_hold(report->context)) {
        report_release(report);
        write_now(report, line);
        return;
    }
    hive_buffer_append_text(held, line);
    for (; held->size > HELD_BYTES; report->unread++)
        hive_buffer_consume(held, strcspn(held->data, "\n") + 1);
}

void report_event(struct report *report, enum report_tone tone, const char *who, const char *format, ...)
{
    char text[1024], when[HIVE_CLOCK_TEXT_BYTES] = "";
    struct hive_buffer line = {0};
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);

    (report->is_log ? hive_clock_format : hive_clock_format_local)(hive_clock_unix_ms(), when);
    if (report->is_log)
        hive_buffer_format(&line, "%s %s %s: %s\n", when, hive_log_level_names[levels[tone]], who, text);
    else if (report->has_colour)
        hive_buffer_format(&line, DIM "%s" RESET "  %-7s  %s%s" RESET "\n", when, who, colours[tone], text);
    else
        hive_buffer_format(&line, "%s  %-7s  %s\n", when, who, text);
    write_line(report, line.data);
    hive_buffer_finish(&line);
}

static void report_detail(struct report *report, const char *text)
{
    struct hive_buffer line = {0};
    hive_buffer_append_text(&line, report->has_colour ? "    " DIM : "    ");
    hive_terminal_escape_lines(&line, text, strlen(text));
    hive_buffer_append_text(&line, report->has_colour ? RESET "\n" : "\n");
    write_line(report, line.data);
    hive_buffer_finish(&line);
}

/* ---- the end of a log ---- */

#define TAIL_BYTES  4096
#define TAIL_LINES  5
#define USAGE_LINES 40

/* Returns the last lines of the log at `path` after `offset`. If the program has printed its usage, returns
 * the lines before the usage, because they give the reason. The caller frees the text. */
static char *read_tail(const char *path, int64_t offset)
{
    char *tail = hive_log_read_tail(path, offset, USAGE_LINES, TAIL_BYTES),
         *usage = strstr(tail, "\nUsage:\n");
    if (usage) {
        *usage = '\0';
        return tail;
    }
    free(tail);
    return hive_log_read_tail(path, offset, TAIL_LINES, TAIL_BYTES);
}

void log_tail_report(const char *path, int64_t offset, struct report *report)
{
    char *tail = read_tail(path, offset), *rest = *tail ? tail : NULL;
    if (!rest)
        report_detail(report, "(it wrote nothing)");
    while (rest)
        report_detail(report, strsep(&rest, "\n"));
    free(tail);
}
