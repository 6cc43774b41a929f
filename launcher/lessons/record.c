/* Only lines that arrive while the record is watched count, since an older one may be from a program that has
 * ended. A program runs on the drone whose data directory contains its working directory. */
#include "lessons/record.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/array.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "hive/options.h"

#define WATCH_MS   1000
#define SILENCE_MS 3000 /* before an empty result, because a busy machine can delay all programs */
#define POLL_MS    100

char *record_path(const struct hive_cluster_file *cluster_file)
{
    return hive_cluster_file_path(cluster_file, "lesson-record");
}

static off_t size_of(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 ? status.st_size : 0;
}

/* Returns the name of the node in whose data directory `directory` is, or "?". */
static const char *node_of(const struct hive_cluster_file *cluster_file, const char *directory)
{
    const char *name = "?";
    char *real = realpath(directory, NULL);
    const char *path = real ? real : directory; /* a program that has just ended has lost its directory */
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        char *data = realpath(cluster_file->nodes[i].data_directory, NULL);
        if (data && strncmp(path, data, strlen(data)) == 0 && path[strlen(data)] == '/')
            name = cluster_file->nodes[i].name;
        free(data);
    }
    free(real);
    return name;
}

/* Adds the writer of `line` to `programs` as "DRONE:PID", unless it is there or the line is incomplete. */
static void add_program(const struct hive_cluster_file *cluster_file, char *line,
                        struct hive_strings *programs)
{
    char *directory, *end = strchr(line, '\n');
    long pid = strtol(line, &directory, 10);
    if (!end || pid <= 0 || *directory != ' ')
        return;
    *end = '\0';
    char *program = hive_format("%s:%ld", node_of(cluster_file, directory + 1), pid);
    bool is_new = true;
    for (size_t i = 0; i < programs->count; i++)
        is_new &= strcmp(programs->items[i], program) != 0;
    if (is_new)
        hive_strings_append(programs, program, strlen(program));
    free(program);
}

/* Fills `programs` with those that write to the record from now on, in sorted order. */
static void watch(const struct hive_cluster_file *cluster_file, struct hive_strings *programs)
{
    char *path = record_path(cluster_file), *line = NULL;
    size_t capacity = 0;
    off_t before = size_of(path);
    int64_t until_ms = hive_clock_monotonic_ms() + SILENCE_MS;
    poll(NULL, 0, WATCH_MS);
    while (size_of(path) == before && hive_clock_monotonic_ms() < until_ms)
        poll(NULL, 0, POLL_MS);
    FILE *file = fopen(path, "re");
    if (file && fseeko(file, before, SEEK_SET) == 0)
        while (getline(&line, &capacity, file) > 0)
            add_program(cluster_file, line, programs);
    if (file)
        fclose(file);
    if (programs->count)
        qsort(programs->items, programs->count, sizeof *programs->items, array_compare_text_pointers);
    free(line);
    free(path);
}

bool record_is_word(const char *word)
{
    return strcmp(word, "record.count") == 0 || strcmp(word, "record.drones") == 0 ||
           strcmp(word, "record.programs") == 0;
}

void record_append_value(const struct hive_cluster_file *cluster_file, const char *word,
                         struct hive_buffer *value)
{
    struct hive_strings programs = {0};
    bool is_count = strcmp(word, "record.count") == 0, is_drones = strcmp(word, "record.drones") == 0;
    watch(cluster_file, &programs);
    if (is_count)
        hive_buffer_format(value, "%zu", programs.count);
    for (size_t i = 0; i < programs.count && !is_count; i++) {
        const char *program = programs.items[i];
        hive_buffer_append_text(value, i ? " " : "");
        hive_buffer_append(value, program, is_drones ? strcspn(program, ":") : strlen(program));
    }
    hive_strings_finish(&programs);
}
