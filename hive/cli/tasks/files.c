/* The same files always give the same JSON, so that only a change of them is an update. */
#include "cli/tasks/files.h"

#include <errno.h>
#include <fts.h>

#include "base/task_files.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/memory.h"

/* Adds "content" to the JSON of a file. The content is stored as text if it is UTF-8 without NUL bytes, and
 * no longer than in base64. Otherwise it is stored as base64, and "content_encoding" says so. */
static void add_content(cJSON *file, const struct hive_buffer *content)
{
    struct hive_buffer text = {0}, base64 = {0};
    const char *data = content->size ? content->data : "";
    hive_json_append_string(&text, data, content->size);
    hive_base64_append(&base64, data, content->size);
    bool is_text = strlen(data) == content->size && hive_is_utf8(data, content->size) &&
                   text.size <= base64.size + strlen("\"\"");
    cJSON_AddStringToObject(file, "content", is_text ? data : base64.data);
    if (!is_text)
        cJSON_AddStringToObject(file, "content_encoding", "base64");
    hive_buffer_finish(&text);
    hive_buffer_finish(&base64);
}

/* Inserts `file` into an array that is sorted by path, in place of any file with the same path. */
static void insert_sorted(cJSON *files, cJSON *file)
{
    const char *path = hive_task_file_path(file);
    for (int left = cJSON_GetArraySize(files); left > 0; left--) {
        cJSON *old = cJSON_DetachItemFromArray(files, 0);
        int order = strcmp(hive_task_file_path(old), path);
        if (order >= 0 && file) {
            cJSON_AddItemToArray(files, file);
            file = NULL;
        }
        if (order)
            cJSON_AddItemToArray(files, old);
        else
            cJSON_Delete(old);
    }
    if (file)
        cJSON_AddItemToArray(files, file);
}

char *cli_files_normalize(const char *path)
{
    struct hive_buffer clean = {0};
    hive_buffer_append_text(&clean, *path == '/' ? "/" : "");
    for (const char *separator = ""; *path; path += strspn(path, "/")) {
        size_t bytes = strcspn(path, "/");
        if (bytes > 1 || (bytes && *path != '.')) {
            hive_buffer_format(&clean, "%s%.*s", separator, (int)bytes, path);
            separator = "/";
        }
        path += bytes;
    }
    return hive_buffer_take(&clean);
}

static int add_file(cJSON *files, const FTSENT *source, const char *path, struct hive_error *error)
{
    struct hive_buffer content = {0};
    if (source->fts_info != FTS_F)
        return hive_error_set(error, -EINVAL, "cannot read %s: %s", source->fts_path,
                              source->fts_errno ? strerror(source->fts_errno) : "it is not a regular file");
    if (source->fts_statp->st_size > HIVE_TASK_FILES_BYTES)
        return hive_error_set(error, -EFBIG,
                              "%s is too large: the files of a task can have at most %d KiB in all",
                              source->fts_path, HIVE_TASK_FILES_BYTES / 1024);
    int result = hive_file_read(source->fts_path, HIVE_TASK_FILES_BYTES, &content, error);
    if (!result) {
        cJSON *file = cJSON_CreateObject();
        char *clean = cli_files_normalize(path);
        cJSON_AddStringToObject(file, "path", clean);
        free(clean);
        add_content(file, &content);
        if (source->fts_statp->st_mode & S_IXUSR)
            cJSON_AddTrueToObject(file, "executable");
        insert_sorted(files, file);
    }
    hive_buffer_finish(&content);
    return result ? result : hive_task_files_check(files, error);
}

static int add_tree(cJSON *files, char *root, const char *path, struct hive_error *error)
{
    FTS *tree = fts_open((char *[]){root, NULL}, FTS_LOGICAL | FTS_NOCHDIR, NULL);
    int result = 0;
    if (!tree)
        return hive_error_set(error, -errno, "cannot read %s: %s", root, strerror(errno));
    for (FTSENT *source; !result && (source = fts_read(tree));) {
        if (source->fts_level && strcmp(source->fts_name, ".git") == 0) {
            fts_set(tree, source, FTS_SKIP);
            continue;
        }
        if (source->fts_info == FTS_D || source->fts_info == FTS_DP)
            continue;
        char *target = hive_format("%s/%s", *path ? path : ".",
                                   source->fts_level ? source->fts_path + strlen(root) : "");
        result = add_file(files, source, target, error);
        free(target);
    }
    fts_close(tree);
    return result;
}

int cli_files_parse(const char *base, const char *entry, struct scan_source *source, struct hive_error *error)
{
    size_t bytes = strcspn(entry, ":");
    *source = (struct scan_source){0};
    if (!bytes) {
        hive_error_set(error, -EINVAL, "the name of a file is empty");
        return -EINVAL;
    }
    char *written = hive_memdup(entry, bytes), *clean = cli_files_normalize(written);
    bool is_outside = *clean == '/' || strstr(clean, "../");
    const char *own_path = is_outside ? strrchr(clean, '/') + 1 : clean;
    if (!*clean)
        source->root = hive_strdup(base ? base : ".");
    else
        source->root = base && *clean != '/' ? hive_format("%s/%s", base, clean) : hive_strdup(clean);
    source->base_bytes = strlen(source->root) - (listing_is_path(clean) ? strlen(clean) : 0);
    source->path = cli_files_normalize(entry[bytes] ? entry + bytes + 1 : own_path);
    free(clean);
    free(written);
    return 0;
}

int cli_files_add(cJSON *spec, const char *base, const char *entry, struct hive_error *error)
{
    struct scan_source source;
    cJSON *files = cJSON_GetObjectItemCaseSensitive(spec, "files");
    int result = cli_files_parse(base, entry, &source, error);
    if (!result)
        result =
            add_tree(files ? files : cJSON_AddArrayToObject(spec, "files"), source.root, source.path, error);
    scan_source_finish(&source);
    return result;
}
