/* Prints the lines of a cluster's logs. Logs may contain the output of tasks, so only printable text reaches
 * the terminal. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/terminal.h"
#include "process/logs.h"
#include "reports/log_names.h"

#define RESET "\033[0m"
#define DIM   "\033[2m"

#define RECENT_MS (12 * 3600 * 1000)

static const char *const name_colours[] = {"\033[36m", "\033[32m", "\033[35m", "\033[34m",
                                           "\033[96m", "\033[92m", "\033[95m", "\033[94m"};
static const char *const level_colours[] = {[HIVE_LOG_DEBUG] = DIM,
                                            [HIVE_LOG_INFO] = "",
                                            [HIVE_LOG_WARNING] = "\033[33m",
                                            [HIVE_LOG_ERROR] = "\033[31m"};

void log_print_init(struct log_print *print, bool has_names, int64_t since_ms)
{
    *print = (struct log_print){
        .has_colour = hive_terminal_has_colour(stdout),
        .has_names = has_names,
        .since_ms = since_ms,
        .now_ms = isatty(STDOUT_FILENO) ? hive_clock_unix_ms() : 0,
    };
}

/* Returns the escape sequence for the colour of a node's name. It depends on the name alone, so that a node
 * always has the same colour. */
static const char *colour_of(const char *name)
{
    const size_t count = sizeof name_colours / sizeof *name_colours;
    size_t number = (strtoul(name + 1, NULL, 10) + count - 1) % count;
    return name_colours[name[0] == 'd' ? count - 1 - number : number];
}

/* Writes the time of a log line to `when`. On a terminal, lines of the last 12 hours get only the local time
 * of day. Other lines keep their time as it is in `text`. */
static void format_time(const struct log_print *print, const struct hive_log_head *line, const char *text,
                        char when[HIVE_CLOCK_TEXT_BYTES])
{
    if (!line->time_bytes || print->now_ms - line->time_ms > RECENT_MS || !print->now_ms)
        snprintf(when, HIVE_CLOCK_TEXT_BYTES, "%.*s", (int)line->time_bytes, text);
    else
        hive_clock_format_local(line->time_ms, when);
}

/* Appends a node's JSON log line to `plain` in the text format of logs. Returns false if `text` is not such a
 * line. */
static bool convert(const struct hive_log_head *line, const char *text, struct hive_buffer *plain)
{
    char when[HIVE_CLOCK_TEXT_BYTES];
    if (!line->is_json || line->level < 0)
        return false;
    hive_clock_format(line->time_ms, when);
    hive_buffer_format(plain, "%s %s ", when, hive_log_level_names[line->level]);
    return hive_log_json_to_text(text, strlen(text), plain);
}

static void print_line(const struct log_print *print, const struct log_names *names, struct log_file *file)
{
    struct hive_log_head line = file->line;
    const char *text = log_file_take(file);
    struct hive_buffer safe = {0}, plain = {0};
    if (print->now_ms && convert(&line, text, &plain)) { /* on a terminal */
        text = plain.data;
        line = hive_log_head_parse(text, plain.size);
    }
    hive_buffer_append_text(&safe, "");
    hive_terminal_escape_lines(&safe, text + line.time_bytes, strlen(text + line.time_bytes));
    /* The launcher's lines already have both name and address. */
    if (line.level >= 0 && strcmp(file->name, "launcher") != 0)
        log_names_apply(names, file->name, &safe);
    if (print->has_names && print->has_colour)
        printf("%s%-*s" RESET " ", colour_of(file->name), print->width, file->name);
    else if (print->has_names)
        printf("%-*s ", print->width, file->name);
    char when[HIVE_CLOCK_TEXT_BYTES];
    format_time(print, &line, text, when);
    if (print->has_colour)
        printf(DIM "%s" RESET "%s%s" RESET "\n", when, line.level < 0 ? "" : level_colours[line.level],
               safe.data);
    else
        printf("%s%s\n", when, safe.data);
    hive_buffer_finish(&safe);
    hive_buffer_finish(&plain);
}

/* Returns the width of the column with the nodes' names. */
static size_t name_width(const struct log_set *set)
{
    size_t width = 0;
    for (size_t i = 0; i < set->count; i++)
        if (strlen(set->files[i].name) > width)
            width = strlen(set->files[i].name);
    return width;
}

static void load_names(const struct log_set *set, struct log_names *names)
{
    struct hive_cluster_file file;
    if (hive_cluster_file_load(set->cluster, &file, NULL))
        return;
    for (size_t i = 0; i < file.node_count; i++)
        log_names_add(names, file.nodes[i].address, file.nodes[i].name);
    hive_cluster_file_finish(&file);
}

void log_print_all(struct log_print *print, struct log_set *set, bool is_final)
{
    struct log_names names = {0};
    if (print->now_ms && log_set_next(set, is_final)) /* scripts get the addresses */
        load_names(set, &names);
    print->width = (int)name_width(set);
    for (struct log_file *file; (file = log_set_next(set, is_final));) {
        if (file->line.time_ms >= print->since_ms)
            print_line(print, &names, file);
        else
            log_file_take(file);
    }
    log_names_finish(&names);
    fflush(stdout);
}
