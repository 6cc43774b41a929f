/* Reading a file of the cache sets its modification time, so that trimming can find the oldest files. */
#include "project/cache.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/array.h"
#include "hive/file.h"
#include "hive/memory.h"

#define INDEX_SUFFIX ".index"

char *cache_beside(const char *task_directory)
{
    return hive_format("%s/../" CACHE_FOLDER, task_directory);
}

static int read_file(const char *cache, const char *name, const char *suffix, struct hive_buffer *content,
                     struct hive_error *error)
{
    _Static_assert(PROJECT_PACKED_BYTES <= PROJECT_INDEX_BYTES, "the larger limit is for both");
    char *path = hive_format("%s/%s%s", cache, name, suffix);
    hive_buffer_clear(content);
    int result = hive_file_read(path, PROJECT_INDEX_BYTES, content, error);
    utimensat(AT_FDCWD, path, NULL, 0);
    free(path);
    return result;
}

static int write_file(const char *cache, const char *name, const char *suffix, struct fsm_bytes content,
                      struct hive_error *error)
{
    char *path = hive_format("%s/%s%s", cache, name, suffix),
         *temporary = hive_format("%s/new-XXXXXX", cache);
    int file = mkdir(cache, 0700) == 0 || errno == EEXIST ? mkostemp(temporary, O_CLOEXEC) : -1;
    int result = file < 0 ? -errno : hive_file_write_all(file, content.data, content.size);
    if (file >= 0 && close(file) < 0 && !result)
        result = -errno;
    if (!result && rename(temporary, path) < 0)
        result = -errno;
    if (result && file >= 0)
        unlink(temporary);
    free(temporary);
    free(path);
    return result ? hive_error_set(error, result, "cannot write to %s: %s", cache, strerror(-result)) : 0;
}

int cache_read_index(const char *cache, const char *id, struct hive_buffer *index, struct hive_error *error)
{
    int result = read_file(cache, id, INDEX_SUFFIX, index, error);
    return result ? result : pieces_check_index(pieces_view(index), id, error);
}

int cache_write_index(const char *cache, const char *id, struct fsm_bytes index, struct hive_error *error)
{
    int result = pieces_check_index(index, id, error);
    return result ? result : write_file(cache, id, INDEX_SUFFIX, index, error);
}

int cache_read_piece(const char *cache, struct fsm_bytes index, size_t number, void *data,
                     struct hive_error *error)
{
    char name[HIVE_DIGEST_BYTES];
    struct hive_buffer packed = {0};
    pieces_name(index, number, name);
    int result = read_file(cache, name, "", &packed, error);
    if (!result)
        result = pieces_expand(index, number, pieces_view(&packed), data, error);
    hive_buffer_finish(&packed);
    return result;
}

int cache_write_piece(const char *cache, struct fsm_bytes index, size_t number, struct fsm_bytes packed,
                      struct hive_error *error)
{
    char name[HIVE_DIGEST_BYTES];
    pieces_name(index, number, name);
    int result = pieces_expand(index, number, packed, NULL, error);
    return result ? result : write_file(cache, name, "", packed, error);
}

/* ---- trimming ---- */

struct cached {
    char name[HIVE_DIGEST_BYTES + sizeof INDEX_SUFFIX]; /* first, so that a name serves as a key */
    int64_t used_ms;
    uint64_t bytes;
    bool is_kept;
};

static int compare_newest_first(const void *first, const void *second)
{
    const struct cached *a = first, *b = second;
    return (a->used_ms < b->used_ms) - (a->used_ms > b->used_ms);
}

static struct cached *list_files(DIR *folder, size_t *count)
{
    struct hive_buffer files = {0};
    struct stat status;
    for (const struct dirent *found; (found = readdir(folder));) {
        struct cached file = {0};
        size_t length = strlen(found->d_name);
        if (length >= sizeof file.name || fstatat(dirfd(folder), found->d_name, &status, 0) < 0 ||
            !S_ISREG(status.st_mode))
            continue;
        memcpy(file.name, found->d_name, length);
        file.used_ms = status.st_mtim.tv_sec * INT64_C(1000) + status.st_mtim.tv_nsec / 1000000;
        file.bytes = (uint64_t)status.st_size + (uint64_t)status.st_blksize / 2;
        hive_buffer_append(&files, &file, sizeof file);
    }
    *count = files.size / sizeof(struct cached);
    return (void *)hive_buffer_take(&files);
}

static void keep(struct cached *files, size_t count, const char *name)
{
    struct cached *file = bsearch(name, files, count, sizeof *files, array_compare_texts);
    if (file)
        file->is_kept = true;
}

/* Marks the index and all pieces of a project in `files` as kept. Returns the result of reading the index. */
static int keep_project(const char *cache, const char *id, struct cached *files, size_t count)
{
    struct hive_buffer index = {0};
    char name[sizeof files->name];
    int result = cache_read_index(cache, id, &index, NULL);
    snprintf(name, sizeof name, "%.64s" INDEX_SUFFIX, id);
    keep(files, count, name);
    for (size_t i = 0; !result && i < fsm_index_count(pieces_view(&index)); i++) {
        pieces_name(pieces_view(&index), i, name);
        keep(files, count, name);
    }
    hive_buffer_finish(&index);
    return result;
}

void cache_trim(const char *cache, const struct hive_strings *ids, uint64_t spare_bytes)
{
    DIR *folder = opendir(cache);
    size_t count;
    uint64_t bytes = 0;
    bool is_certain = true;
    if (!folder)
        return;
    struct cached *files = list_files(folder, &count);
    qsort(files, count, sizeof *files, array_compare_texts);
    for (size_t i = 0; i < ids->count && is_certain; i++)
        is_certain = !hive_error_is_shortage(keep_project(cache, ids->items[i], files, count));
    qsort(files, count, sizeof *files, compare_newest_first);
    for (size_t i = 0; i < count && is_certain; i++) {
        if (files[i].is_kept)
            continue;
        bytes += files[i].bytes;
        if (bytes > spare_bytes)
            unlinkat(dirfd(folder), files[i].name, 0);
    }
    free(files);
    closedir(folder);
}
