/* Logs are files that other processes append to, truncate, replace or remove while they are read. They may
 * contain the output of tasks, so only printable text reaches the terminal. */
#include "process/logs.h"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/inotify.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "hive/process.h"
#include "hive/terminal.h"

/* ---- what the launcher reports ---- */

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

/* The loop must not stop because nobody reads its output: a pipe can be full, and Ctrl-S stops a terminal.
 * Lines are left out until the reader continues. */
static void write_line(struct report *report, const char *line)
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

/* ---- one line ---- */

struct log_line log_line_parse(const char *line)
{
    static const char json_time[] = "{\"time\":\"", json_level[] = "\",\"level\":\"";
    struct log_line parsed = {.level = HIVE_LOG_INFO};
    bool is_json = strncmp(line, json_time, sizeof json_time - 1) == 0;
    const char *time = is_json ? line + sizeof json_time - 1 : line, *separator = is_json ? json_level : " ";
    int64_t time_ms = hive_clock_parse(time, strlen(time));
    const char *level = time_ms ? time + HIVE_CLOCK_TEXT_LENGTH : "";
    bool has_level = strncmp(level, separator, strlen(separator)) == 0;
    if (!time_ms || (!has_level && !is_json))
        return parsed;
    level += has_level ? strlen(separator) : 0;
    int known = hive_log_level_parse(level, strlen(level));
    parsed.time_ms = time_ms;
    parsed.time_bytes = is_json ? 0 : HIVE_CLOCK_TEXT_LENGTH;
    parsed.level = known < 0 ? HIVE_LOG_INFO : (enum hive_log_level)known;
    return parsed;
}

/* ---- one file ---- */

#define READ_BYTES (16 * 1024)
#define LINE_BYTES                                                                                           \
    (256 * 1024) /* longer lines are split. A task's text may have 64 KiB, and more if escaped */

static void start_over(struct log_file *file)
{
    hive_buffer_clear(&file->bytes);
    file->offset = 0;
    file->searched = file->line_bytes = 0;
}

static void reopen(struct log_file *file)
{
    struct stat status;
    start_over(file);
    file->descriptor = open(file->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (file->descriptor >= 0 && (fstat(file->descriptor, &status) < 0 || !S_ISREG(status.st_mode))) {
        close(file->descriptor);
        file->descriptor = -1;
    }
    if (file->descriptor >= 0)
        file->inode = status.st_ino;
}

static void log_file_open(struct log_file *file, const char *name, const char *path)
{
    *file = (struct log_file){.path = hive_strdup(path)};
    snprintf(file->name, sizeof file->name, "%s", name);
    reopen(file);
}

static void log_file_finish(struct log_file *file)
{
    if (file->descriptor >= 0)
        close(file->descriptor);
    hive_buffer_finish(&file->bytes);
    hive_buffer_finish(&file->taken);
    free(file->path);
}

/* Continues with the last `lines` lines. Returns how many there are. */
static size_t log_file_seek_end(struct log_file *file, size_t lines)
{
    char piece[READ_BYTES];
    struct stat status;
    size_t found = 0;
    if (file->descriptor < 0 || fstat(file->descriptor, &status) < 0)
        return 0;
    start_over(file);
    int64_t end = status.st_size, at = end;
    if (lines == 0) {
        file->offset = end;
        return 0;
    }
    while (at > 0) {
        int64_t from = at > READ_BYTES ? at - READ_BYTES : 0;
        ssize_t bytes = pread(file->descriptor, piece, (size_t)(at - from), from);
        if (bytes <= 0)
            break;
        for (ssize_t i = bytes; i > 0; i--) {
            if (piece[i - 1] != '\n' || from + i == end)
                continue; /* no line follows the last byte */
            if (++found == lines) {
                file->offset = from + i;
                return found;
            }
        }
        at = from;
    }
    return found + (end > 0);
}

/* False: there is nothing more at the moment. */
static bool read_more(struct log_file *file)
{
    if (file->descriptor < 0)
        return false;
    char *space = hive_buffer_reserve(&file->bytes, READ_BYTES);
    ssize_t bytes = pread(file->descriptor, space, READ_BYTES, file->offset);
    if (bytes <= 0)
        return false;
    file->bytes.size += (size_t)bytes;
    file->offset += bytes;
    return true;
}

static void take_line(struct log_file *file, size_t bytes, bool has_end)
{
    file->line_bytes = bytes;
    char *line = file->bytes.data, *end = line + bytes - has_end, saved = *end;
    for (char *at = line; at < end; at++)
        if (*at == '\0')
            *at = '?';
    *end = '\0';
    file->line = log_line_parse(line);
    *end = saved;
    if (file->line.time_ms)
        file->time_ms = file->line.time_ms;
    else
        file->line.time_ms = file->time_ms;
}

/* A line is complete, and described by file->line. `is_final`: nothing will be appended, so the last line
 * needs no end. */
static bool log_file_peek(struct log_file *file, bool is_final)
{
    while (!file->line_bytes) {
        size_t size = file->bytes.size;
        char *end = size > file->searched
                        ? memchr(file->bytes.data + file->searched, '\n', size - file->searched)
                        : NULL;
        if (end) {
            take_line(file, (size_t)(end - file->bytes.data) + 1, true);
        } else if (size >= LINE_BYTES) {
            take_line(file, size, false);
        } else {
            file->searched = size;
            if (read_more(file))
                continue;
            if (!is_final || size == 0)
                return false;
            take_line(file, size, false);
        }
    }
    return true;
}

/* Starts again if the file was truncated, or replaced and all of the old one was taken. False: it was
 * removed. */
static bool log_file_refresh(struct log_file *file)
{
    struct stat status;
    file->is_finished = false;
    bool is_there = stat(file->path, &status) == 0;
    bool is_other = is_there && (file->descriptor < 0 || status.st_ino != file->inode);
    if (is_other && log_file_peek(file, false))
        return true;
    if (is_other) {
        if (file->descriptor >= 0)
            close(file->descriptor);
        reopen(file);
    } else if (is_there && status.st_size < file->offset) {
        start_over(file);
    }
    return is_there;
}

/* Removes the line that log_file_peek has found, and returns its text, which is valid until the next call. */
static char *log_file_take(struct log_file *file)
{
    struct hive_buffer *taken = &file->taken;
    hive_buffer_clear(taken);
    hive_buffer_append(taken, file->bytes.data, file->line_bytes);
    if (taken->size > 0 && taken->data[taken->size - 1] == '\n')
        taken->data[--taken->size] = '\0';
    hive_buffer_consume(&file->bytes, file->line_bytes);
    file->searched = file->line_bytes = 0;
    return taken->data;
}

/* ---- all files of a cluster ---- */

#define SUFFIX ".log"

void log_set_init(struct log_set *set, const struct hive_cluster_file *cluster_file,
                  const struct hive_strings *wanted)
{
    hive_process_raise_descriptor_limit(); /* a descriptor for each log */
    *set = (struct log_set){.directory = hive_cluster_file_path(cluster_file, "logs"), .wanted = wanted};
    log_set_refresh(set);
}

void log_set_finish(struct log_set *set)
{
    for (size_t i = 0; i < set->count; i++)
        log_file_finish(&set->files[i]);
    free(set->files);
    free(set->directory);
    *set = (struct log_set){0};
}

static bool is_wanted(const struct log_set *set, const char *name)
{
    bool is_named = false;
    for (size_t i = 0; i < set->wanted->count; i++)
        is_named |= strcasecmp(set->wanted->items[i], name) == 0;
    return is_named || set->wanted->count == 0;
}

static bool is_open(const struct log_set *set, const char *name)
{
    for (size_t i = 0; i < set->count; i++)
        if (strcmp(set->files[i].name, name) == 0)
            return true;
    return false;
}

/* The order of lines with the same time: queens, drones, launcher; and q2 before q10. */
static int compare(const void *a, const void *b)
{
    static const char order[] = "qdl";
    const struct log_file *left = a, *right = b;
    const char *l = strchr(order, left->name[0]), *r = strchr(order, right->name[0]);
    ptrdiff_t difference = (l ? l - order : 3) - (r ? r - order : 3);
    return difference ? (int)difference : strverscmp(left->name, right->name);
}

/* Opens DIRECTORY/FILE if it is a log that is wanted. True if it did. */
static bool open_log(struct log_set *set, const char *file)
{
    char name[HIVE_NAME_BYTES];
    size_t bytes = strlen(file);
    if (bytes <= sizeof SUFFIX - 1 || strcmp(file + bytes - (sizeof SUFFIX - 1), SUFFIX) != 0)
        return false;
    snprintf(name, sizeof name, "%.*s", (int)(bytes - (sizeof SUFFIX - 1)), file);
    if (!hive_is_name(name) || !is_wanted(set, name) || is_open(set, name))
        return false;
    char *path = hive_format("%s/%s", set->directory, file);
    set->files = hive_realloc(set->files, set->count + 1, sizeof *set->files);
    log_file_open(&set->files[set->count++], name, path);
    free(path);
    return true;
}

void log_set_refresh(struct log_set *set)
{
    for (size_t i = 0; i < set->count;) {
        struct log_file *file = &set->files[i];
        if (log_file_refresh(file) || log_file_peek(file, true)) {
            i++;
            continue;
        }
        log_file_finish(file);
        set->count--;
        memmove(file, file + 1, (set->count - i) * sizeof *file);
    }
    bool has_new = false;
    DIR *directory = opendir(set->directory);
    for (struct dirent *entry; directory && (entry = readdir(directory));)
        has_new |= open_log(set, entry->d_name);
    if (directory)
        closedir(directory);
    if (has_new)
        qsort(set->files, set->count, sizeof *set->files, compare);
}

/* The file with the oldest line; NULL: there is no complete line now. */
static struct log_file *log_set_next(struct log_set *set, bool is_final)
{
    struct log_file *next = NULL;
    for (size_t i = 0; i < set->count; i++) {
        struct log_file *file = &set->files[i];
        if (file->is_finished)
            continue;
        if (!log_file_peek(file, is_final))
            file->is_finished = is_final;
        else if (!next || file->line.time_ms < next->line.time_ms)
            next = file;
    }
    return next;
}

void log_set_seek_end(struct log_set *set, size_t lines)
{
    size_t found = 0;
    for (size_t i = 0; i < set->count; i++)
        found += log_file_seek_end(&set->files[i], lines);
    for (; found > lines; found--) {
        struct log_file *file = log_set_next(set, true);
        if (!file)
            return;
        log_file_take(file);
    }
}

/* Width of the column with the nodes' names. */
static size_t name_width(const struct log_set *set)
{
    size_t width = 0;
    for (size_t i = 0; i < set->count; i++)
        if (strlen(set->files[i].name) > width)
            width = strlen(set->files[i].name);
    return width;
}

/* ---- waiting for changes ---- */

/* The kernel reports changes of the cluster's directories (inotify) and the end of its launcher (pidfd).
 * Both may be unavailable, so this also checks regularly. */
#define POLL_MS       1000
#define POLL_OFTEN_MS 100 /* without inotify */
#define CHANGES       (IN_CREATE | IN_MODIFY | IN_DELETE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE_SELF)

void log_follow_begin(struct log_follow *follow, const struct hive_cluster_file *cluster_file)
{
    *follow = (struct log_follow){.launcher = cluster_file->launcher,
                                  .cluster_file = hive_cluster_file_path(cluster_file, "cluster.json"),
                                  .end = -1};
    char *logs = hive_cluster_file_path(cluster_file, "logs");
    follow->changes = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    if (follow->changes >= 0 && (inotify_add_watch(follow->changes, logs, CHANGES) < 0 ||
                                 inotify_add_watch(follow->changes, cluster_file->directory, CHANGES) < 0)) {
        close(follow->changes);
        follow->changes = -1;
    }
    if (cluster_file->launcher.pid)
        follow->end = pidfd_open(cluster_file->launcher.pid, 0);
    free(logs);
}

void log_follow_end(struct log_follow *follow)
{
    if (follow->changes >= 0)
        close(follow->changes);
    if (follow->end >= 0)
        close(follow->end);
    free(follow->cluster_file);
}

bool log_follow_has_new_cluster_file(struct log_follow *follow)
{
    struct stat status;
    if (stat(follow->cluster_file, &status) < 0 ||
        (status.st_ino == follow->cluster_file_inode &&
         status.st_mtim.tv_sec == follow->cluster_file_time.tv_sec &&
         status.st_mtim.tv_nsec == follow->cluster_file_time.tv_nsec))
        return false;
    follow->cluster_file_inode = status.st_ino;
    follow->cluster_file_time = status.st_mtim;
    return true;
}

bool log_follow_wait(struct log_follow *follow, int descriptor)
{
    char events[4096];
    struct pollfd polled[] = {
        {.fd = follow->changes, .events = POLLIN},
        {.fd = follow->end, .events = POLLIN},
        {.fd = STDOUT_FILENO}, /* POLLERR: the reader of the pipe has closed it */
        {.fd = descriptor, .events = POLLIN},
    };
    if (!hive_process_is_alive(follow->launcher))
        return false;
    poll(polled, sizeof polled / sizeof *polled, follow->changes < 0 ? POLL_OFTEN_MS : POLL_MS);
    while (follow->changes >= 0 && read(follow->changes, events, sizeof events) > 0)
        continue; /* the caller checks what has changed */
    return !(polled[2].revents & (POLLERR | POLLHUP)) && hive_process_is_alive(follow->launcher);
}

/* ---- printing ---- */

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

/* The colour depends on the node alone, so that it is always the same. */
static const char *colour_of(const char *name)
{
    const size_t count = sizeof name_colours / sizeof *name_colours;
    size_t number = (strtoul(name + 1, NULL, 10) + count - 1) % count;
    return name_colours[name[0] == 'd' ? count - 1 - number : number];
}

/* On a terminal, lines of the last hours have only the time of day. */
static void format_time(const struct log_print *print, const struct log_line *line, const char *text,
                        char when[HIVE_CLOCK_TEXT_BYTES])
{
    if (!line->time_bytes || print->now_ms - line->time_ms > RECENT_MS || !print->now_ms)
        snprintf(when, HIVE_CLOCK_TEXT_BYTES, "%.*s", (int)line->time_bytes, text);
    else
        hive_clock_format_local(line->time_ms, when);
}

static void print_line(const struct log_print *print, struct log_file *file)
{
    const struct log_line line = file->line;
    const char *text = log_file_take(file);
    struct hive_buffer safe = {0};
    hive_buffer_append_text(&safe, "");
    hive_terminal_escape_lines(&safe, text + line.time_bytes, strlen(text + line.time_bytes));
    if (print->has_names && print->has_colour)
        printf("%s%-*s" RESET " ", colour_of(file->name), print->width, file->name);
    else if (print->has_names)
        printf("%-*s ", print->width, file->name);
    char when[HIVE_CLOCK_TEXT_BYTES];
    format_time(print, &line, text, when);
    if (print->has_colour)
        printf(DIM "%s" RESET "%s%s" RESET "\n", when, level_colours[line.level], safe.data);
    else
        printf("%s%s\n", when, safe.data);
    hive_buffer_finish(&safe);
}

void log_print_all(struct log_print *print, struct log_set *set, bool is_final)
{
    print->width = (int)name_width(set);
    for (struct log_file *file; (file = log_set_next(set, is_final));) {
        if (file->line.time_ms >= print->since_ms)
            print_line(print, file);
        else
            log_file_take(file);
    }
    fflush(stdout);
}

/* ---- the end of a log ---- */

#define TAIL_BYTES 4096
#define TAIL_LINES 5

void log_tail_report(const char *path, int64_t offset, struct report *report)
{
    char text[TAIL_BYTES + 1];
    struct stat status;
    ssize_t bytes = 0;
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file >= 0 && fstat(file, &status) == 0) {
        int64_t from = status.st_size - TAIL_BYTES;
        bytes = pread(file, text, TAIL_BYTES, from > offset ? from : offset);
    }
    if (file >= 0)
        close(file);
    while (bytes > 0 && text[bytes - 1] == '\n')
        bytes--;
    if (bytes <= 0) {
        report_detail(report, "(it wrote nothing)");
        return;
    }
    text[bytes] = '\0';
    char *line = text + bytes;
    for (int lines = 0; line > text; line--)
        if (line[-1] == '\n' && ++lines == TAIL_LINES)
            break;
    while (line) {
        char *end = strchr(line, '\n');
        if (end)
            *end = '\0';
        report_detail(report, line);
        line = end ? end + 1 : NULL;
    }
}
