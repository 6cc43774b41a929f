/* Each failed run gets a directory TIME-CLUSTER. The token and the data are not among its files. */
#include "run/artifacts.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "options/words.h"
#include "run/recorder.h"

#define RUNS_KEPT   100 /* in the default directory */
#define CHUNK_BYTES 65536

struct artifact {
    char *name; /* owned */
    int descriptor;
};

static void hold(struct artifacts *artifacts, const char *directory, const char *name)
{
    for (size_t i = 0; i < artifacts->count; i++)
        if (strcmp(artifacts->files[i].name, name) == 0)
            return;
    char *path = hive_format("%s/%s", directory, name);
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    free(path);
    if (descriptor < 0)
        return;
    artifacts->files = hive_realloc(artifacts->files, artifacts->count + 1, sizeof *artifacts->files);
    artifacts->files[artifacts->count++] = (struct artifact){hive_strdup(name), descriptor};
}

void artifacts_hold(struct artifacts *artifacts, const struct hive_cluster_file *cluster_file)
{
    char *logs = hive_cluster_file_path(cluster_file, "logs");
    DIR *directory = opendir(logs);
    hold(artifacts, cluster_file->directory, RECORDING_NAME);
    for (struct dirent *entry; directory && (entry = readdir(directory));)
        if (entry->d_name[0] != '.')
            hold(artifacts, logs, entry->d_name);
    if (directory)
        closedir(directory);
    free(logs);
}

void artifacts_finish(struct artifacts *artifacts)
{
    for (size_t i = 0; i < artifacts->count; i++) {
        close(artifacts->files[i].descriptor);
        free(artifacts->files[i].name);
    }
    free(artifacts->files);
}

static int copy(const struct artifact *file, const char *directory, struct hive_error *error)
{
    char chunk[CHUNK_BYTES], *path = hive_format("%s/%s", directory, file->name);
    int output = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int result = output < 0 ? -errno : 0;
    for (ssize_t bytes; !result && (bytes = read(file->descriptor, chunk, sizeof chunk)) != 0;)
        result = bytes < 0 ? -errno : hive_file_write_all(output, chunk, (size_t)bytes);
    if (output >= 0)
        close(output);
    if (result)
        hive_error_set(error, result, "cannot write %s: %s", path, strerror(-result));
    free(path);
    return result;
}

static int write_seed(int64_t seed, const char *directory, struct hive_error *error)
{
    char *path = hive_format("%s/seed", directory), *text = hive_format("%" PRId64 "\n", seed);
    int result = hive_file_write(path, text, strlen(text), 0600, error);
    free(text);
    free(path);
    return result;
}

/* Removes the oldest runs with this prefix in `parent`, so that at most RUNS_KEPT remain once another one is
 * added. */
static void remove_old_runs(const char *parent, const char *prefix)
{
    struct dirent **runs = NULL;
    char *pattern = hive_format("%s[0-9]*-*-*T??????Z-*", prefix);
    for (int i = scandir(parent, &runs, NULL, alphasort), count = 0; i-- > 0;) {
        char *path = hive_format("%s/%s", parent, runs[i]->d_name);
        if (fnmatch(pattern, runs[i]->d_name, 0) == 0 && ++count >= RUNS_KEPT)
            hive_file_remove_tree(path, NULL);
        free(path);
        free(runs[i]);
    }
    free(pattern);
    free(runs);
}

/* The time in the name has no colons, because some CI services refuse them. */
int artifacts_create_directory(const char *state, const char *prefix, const char *name, const char *parent,
                               char **directory, struct hive_error *error)
{
    char when[32];
    struct tm utc;
    const time_t now = hive_clock_unix_ms() / 1000;
    strftime(when, sizeof when, "%FT%H%M%SZ", gmtime_r(&now, &utc));
    char *runs = parent ? hive_strdup(parent) : hive_format("%s-runs", state);
    if (!parent)
        remove_old_runs(runs, prefix);
    /* The result is ignored, since this call also refuses a shared folder such as /tmp. The call for
     * `*directory` below reports any real error. */
    hive_file_make_directories(runs, 0700, NULL);
    /* Runs can have the same name in the same second: a named cluster, or checks in containers, whose pids
     * are equal. Only one of them succeeds in creating a directory. */
    *directory = hive_format("%s/%s%s-%s", runs, prefix, when, name);
    for (int number = 2; mkdir(*directory, 0700) < 0 && errno == EEXIST; number++) {
        free(*directory);
        *directory = hive_format("%s/%s%s-%s.%d", runs, prefix, when, name, number);
    }
    free(runs);
    /* This checks the owners along the path, and reports why the directory could not be created. */
    int result = hive_file_make_directories(*directory, 0700, error);
    if (result)
        rmdir(*directory);
    return result;
}

static void print_place(const char *directory, int64_t seed)
{
    struct hive_buffer quoted = {0};
    char *recording = hive_format("%s/" RECORDING_NAME, directory);
    words_append_quoted(&quoted, recording);
    fprintf(stderr, "launcher: the logs are kept in %s\n", directory);
    if (seed >= 0)
        fprintf(stderr, "launcher: chaos.log there lists the faults, with their times in UTC\n");
    if (access(recording, F_OK) == 0)
        fprintf(stderr, "launcher: to watch the run: hivetop --replay %s\n", quoted.data);
    if (seed >= 0)
        fprintf(stderr, "launcher: to repeat the faults: the same command with --seed %" PRId64 "\n", seed);
    hive_buffer_finish(&quoted);
    free(recording);
}

void artifacts_keep(struct artifacts *artifacts, const struct hive_cluster_file *cluster_file,
                    const char *parent, int64_t seed)
{
    struct hive_error error;
    char *state = hive_memdup(cluster_file->directory,
                              (size_t)(strrchr(cluster_file->directory, '/') - cluster_file->directory));
    char *directory;
    int result = artifacts_create_directory(state, "", cluster_file->name, parent, &directory, &error);
    free(state);
    artifacts_hold(artifacts, cluster_file);
    if (!result && seed >= 0)
        result = write_seed(seed, directory, &error);
    for (size_t i = 0; i < artifacts->count && !result; i++)
        result = copy(&artifacts->files[i], directory, &error);
    if (result) {
        hive_error_prefix(&error, result, "cannot keep the logs");
        hive_options_print_error(&error);
    } else {
        print_place(directory, seed);
    }
    free(directory);
}
