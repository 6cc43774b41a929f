/* Checks the files of a description, and writes them to a directory. */
#include "base/task_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <unistd.h>

#include "base/json.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/memory.h"

const char *hive_task_file_path(const cJSON *file)
{
    return json_text(file, "path");
}

/* Returns true if `path` is a short relative path in UTF-8, without empty parts, ".", "..", control
 * characters or colons. A colon separates the parts of a container's mount. */
static bool is_safe(const char *path)
{
    if (strlen(path) > NAME_MAX || !hive_is_utf8(path, strlen(path)))
        return false;
    for (const char *at = path; *at; at++)
        if ((unsigned char)*at < ' ' || *at == ':')
            return false;
    for (;;) {
        size_t bytes = strcspn(path, "/");
        if (bytes <= 2 && strspn(path, ".") == bytes)
            return false;
        if (!path[bytes])
            return true;
        path += bytes + 1;
    }
}

static bool is_within(const char *path, const char *outer)
{
    size_t bytes = strlen(outer);
    return strncmp(path, outer, bytes) == 0 && (!path[bytes] || path[bytes] == '/');
}

static int check_file(const cJSON *file, struct hive_buffer *contents, struct hive_error *error)
{
    static const char *const known[] = {"path", "content", "content_encoding", "executable", NULL};
    const char *path;
    bool is_executable;
    if (!cJSON_IsObject(file))
        return hive_error_set(error, -EINVAL, "\"files\" must have objects with \"path\" and \"content\"");
    if (hive_json_check_names(file, "an entry of \"files\"", known, error) ||
        hive_json_string(file, "path", &path, error) || hive_json_bytes(file, "content", contents, error) ||
        hive_json_bool(file, "executable", &is_executable, error) == -EINVAL)
        return -EINVAL;
    if (!is_safe(path))
        return hive_error_set(error, -EINVAL,
                              "\"files\" must have relative paths such as conf/app.ini, of at most %d bytes, "
                              "without '.', '..', ':' and control characters: \"%.80s\"",
                              NAME_MAX, path);
    for (const cJSON *later = file->next; later; later = later->next) {
        const char *other = hive_task_file_path(later);
        if (is_within(path, other) || is_within(other, path))
            return hive_error_set(error, -EINVAL, "\"files\" cannot have both \"%.80s\" and \"%.80s\"", path,
                                  other);
    }
    return 0;
}

int hive_task_files_check(const cJSON *files, struct hive_error *error)
{
    struct hive_buffer contents = {0};
    int result = 0;
    if (cJSON_GetArraySize(files) > HIVE_TASK_FILES)
        return hive_error_set(error, -EINVAL, "a task can have at most %d files", HIVE_TASK_FILES);
    for (const cJSON *file = files ? files->child : NULL; file && !result; file = file->next)
        result = check_file(file, &contents, error);
    if (!result && contents.size > HIVE_TASK_FILES_BYTES)
        result = hive_error_set(error, -EINVAL, "the files of a task can have at most %d KiB in all",
                                HIVE_TASK_FILES_BYTES / 1024);
    hive_buffer_finish(&contents);
    return result;
}

static int make_parents(const char *path, unsigned mode)
{
    int result = 0;
    for (const char *slash = strchr(path, '/'); slash && !result; slash = strchr(slash + 1, '/')) {
        char *parent = hive_memdup(path, (size_t)(slash - path));
        if (mkdir(parent, 0700) < 0 ? errno != EEXIST : chmod(parent, mode) < 0)
            result = -errno;
        free(parent);
    }
    return result;
}

static int write_file(const cJSON *file, unsigned folder_mode)
{
    const char *path = hive_task_file_path(file);
    struct hive_buffer content = {0};
    int result = make_parents(path, folder_mode);
    if (result)
        return result;
    int descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (descriptor < 0)
        return -errno;
    hive_json_bytes(file, "content", &content, NULL);
    result = hive_file_write_all(descriptor, content.data, content.size);
    if (!result && fchmod(descriptor, cJSON_IsTrue(hive_json_find(file, "executable")) ? 0755 : 0644) < 0)
        result = -errno;
    if (close(descriptor) < 0 && !result)
        result = -errno;
    hive_buffer_finish(&content);
    return result;
}

int hive_task_files_write(const cJSON *files, unsigned folder_mode)
{
    int result = 0;
    for (const cJSON *file = files ? files->child : NULL; file && !result; file = file->next)
        result = write_file(file, folder_mode);
    return result;
}
