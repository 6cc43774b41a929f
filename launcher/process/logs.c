/* Cuts the logs of a cluster into lines, and merges them by time. */
#include "process/logs.h"

#include <dirent.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "hive/encoding.h"
#include "hive/memory.h"
#include "hive/process.h"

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
    start_over(file);
    hive_log_reader_open(&file->reader);
}

static void log_file_open(struct log_file *file, const char *name, const char *path)
{
    *file = (struct log_file){0};
    hive_log_reader_init(&file->reader, path);
    snprintf(file->name, sizeof file->name, "%s", name);
    reopen(file);
}

static void log_file_finish(struct log_file *file)
{
    hive_log_reader_finish(&file->reader);
    hive_buffer_finish(&file->bytes);
    hive_buffer_finish(&file->taken);
}

/* Continues with the last `lines` lines. Returns how many there are. */
static size_t log_file_seek_end(struct log_file *file, size_t lines)
{
    start_over(file);
    hive_log_reader_check(&file->reader);
    return hive_log_reader_find_last(&file->reader, lines, &file->offset);
}

/* False: there is nothing more at the moment. */
static bool read_more(struct log_file *file)
{
    size_t bytes = hive_log_reader_read(&file->reader, file->offset, file->offset + READ_BYTES, &file->bytes);
    file->offset += (int64_t)bytes;
    return bytes > 0;
}

static void take_line(struct log_file *file, size_t bytes, bool has_end)
{
    file->line_bytes = bytes;
    char *line = file->bytes.data, *end = line + bytes - has_end;
    for (char *at = line; at < end; at++)
        if (*at == '\0')
            *at = '?';
    file->line = hive_log_head_parse(line, bytes - has_end);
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
    enum hive_log_path path = hive_log_reader_check(&file->reader);
    file->is_finished = false;
    if (path == HIVE_LOG_PATH_OTHER && !log_file_peek(file, false))
        reopen(file);
    else if (path == HIVE_LOG_PATH_SAME && file->reader.size < file->offset)
        start_over(file);
    return path != HIVE_LOG_PATH_MISSING;
}

char *log_file_take(struct log_file *file)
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
    memcpy(set->cluster, cluster_file->name, sizeof set->cluster);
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

struct log_file *log_set_next(struct log_set *set, bool is_final)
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
