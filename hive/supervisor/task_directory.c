/* The files of a task. A new status has another name until it is complete, so that readers see the old or the
 * new one. */
#include "supervisor/task_directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "supervisor/supervisor.h"

#define OUTPUT_PREFIX "output-"
#define STATUS_BYTES  (16 * 1024)
#define TEXT_BYTES    (2 * HIVE_TASK_TEXT_BYTES)

char *task_directory_path(const char *parent, const char *id, uint32_t attempt)
{
    return hive_format("%s/%s.%" PRIu32, parent, id, attempt);
}

bool task_directory_parse(const char *name, char id[HIVE_ID_BYTES], uint32_t *attempt)
{
    const char *dot = strrchr(name, '.');
    if (!dot || dot == name || dot - name >= HIVE_ID_BYTES)
        return false;
    snprintf(id, HIVE_ID_BYTES, "%.*s", (int)(dot - name), name);
    *attempt = (uint32_t)strtoul(dot + 1, NULL, 10);
    return *attempt > 0 && fsm_task_number(id) > 0; /* else the user's own, such as "backup.2026" */
}

static int write_all(int file, const char *data, size_t bytes, size_t *written)
{
    for (*written = 0; *written < bytes;) {
        ssize_t more = write(file, data + *written, bytes - *written);
        if (more < 0 && errno != EINTR)
            return -errno;
        *written += more > 0 ? (size_t)more : 0;
    }
    return 0;
}

/* Not atomic, but on most file systems it needs no new block, as the files are small. */
static bool overwrite(const char *path, const void *data, size_t bytes)
{
    int file = open(path, O_WRONLY | O_CLOEXEC);
    if (file < 0)
        return false;
    bool is_done = hive_file_write_all(file, data, bytes) == 0 && ftruncate(file, (off_t)bytes) == 0;
    close(file);
    return is_done;
}

int task_directory_write(const char *directory, const char *name, const void *data, size_t bytes)
{
    char *path = hive_format("%s/%s", directory, name), *new_path = hive_format("%s/%s.new", directory, name);
    int file = open(new_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int result = file < 0 ? -errno : hive_file_write_all(file, data, bytes);
    if (file >= 0)
        close(file);
    if (!result && rename(new_path, path) < 0)
        result = -errno;
    if ((result == -ENOSPC || result == -EDQUOT) && overwrite(path, data, bytes))
        result = 0;
    free(path);
    free(new_path);
    return result;
}

char *task_directory_read(const char *directory, const char *name)
{
    struct hive_buffer text = {0};
    char *path = hive_format("%s/%s", directory, name);
    hive_file_read(path, TEXT_BYTES, &text, NULL);
    free(path);
    return hive_buffer_take(&text);
}

int task_directory_write_json(const char *directory, const char *name, const struct hive_json_field *fields,
                              const void *source)
{
    struct hive_buffer json = {0};
    json_append_struct(&json, fields, source);
    hive_buffer_append_text(&json, "\n");
    int result = task_directory_write(directory, name, json.data, json.size);
    hive_buffer_finish(&json);
    return result;
}

int task_directory_read_json(const char *directory, const char *name, const struct hive_json_field *fields,
                             void *target, struct hive_error *error)
{
    struct hive_buffer json = {0};
    char *path = hive_format("%s/%s", directory, name);
    int result = hive_file_read(path, STATUS_BYTES, &json, error);
    if (!result)
        result = hive_json_parse(json.data, json.size, fields, target, error);
    hive_buffer_finish(&json);
    free(path);
    return result;
}

int64_t task_status_end_ns(const char *directory)
{
    struct task_status status;
    struct stat file;
    char *path = hive_format("%s/status", directory);
    bool has_ended = task_status_read(directory, &status, NULL) == 0 && status.state != FSM_TASK_RUNNING &&
                     stat(path, &file) == 0;
    free(path);
    return has_ended ? file.st_mtim.tv_sec * INT64_C(1000000000) + file.st_mtim.tv_nsec : INT64_MAX;
}

int task_directory_claim(const char *directory)
{
    char *path = hive_format("%s/claimed", directory);
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int result = file < 0 ? -errno : 0;
    if (file >= 0)
        close(file);
    free(path);
    return result;
}

void task_directory_reset(const char *directory)
{
    static const char *const names[] = {SUPERVISOR_CONTAINER_FILE, SUPERVISOR_SESSION_FILE, "status",
                                        "claimed"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char *path = hive_format("%s/%s", directory, names[i]);
        unlink(path);
        free(path);
    }
}

/* ---- status ---- */

/* A status, and those of its members that have another form in the file. */
struct status_file {
    struct task_status status;
    char state[16];
    int64_t pid, started_at, exit_code, signal; /* exit_code -1: none */
};

static const struct hive_json_field status_fields[] = {
    {"state", HIVE_JSON_TEXT, HIVE_JSON_AT(struct status_file, state), .is_required = true},
    {"supervisor", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct status_file, pid), .is_required = true},
    {"started_at", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct status_file, started_at), .is_required = true},
    {"exit_code", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct status_file, exit_code), .is_required = true,
     .min = -1, .max = UINT32_MAX},
    {"signal", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct status_file, signal), .is_required = true},
    {"starting", HIVE_JSON_FLAG, HIVE_JSON_AT(struct status_file, status.is_starting)},
    {"ending", HIVE_JSON_FLAG, HIVE_JSON_AT(struct status_file, status.is_ending)},
    {"killing", HIVE_JSON_FLAG, HIVE_JSON_AT(struct status_file, status.is_killing)},
    {"unhealthy", HIVE_JSON_FLAG, HIVE_JSON_AT(struct status_file, status.is_unhealthy)},
    {"empty_data", HIVE_JSON_FLAG, HIVE_JSON_AT(struct status_file, status.has_empty_data)},
    {"restarts", HIVE_JSON_INT, HIVE_JSON_AT(struct status_file, status.restarts)},
    {"detail", HIVE_JSON_TEXT, HIVE_JSON_AT(struct status_file, status.detail)},
    {"ports", HIVE_JSON_TEXT, HIVE_JSON_AT(struct status_file, status.ports)},
    {0},
};

int task_status_write(const char *directory, const struct task_status *status)
{
    struct status_file file = {
        .status = *status,
        .pid = status->supervisor.pid,
        .started_at = (int64_t)status->supervisor.started_at,
        .exit_code = status->exit_code == FSM_NO_EXIT_CODE ? -1 : (int64_t)status->exit_code,
        .signal = status->signal,
    };
    snprintf(file.state, sizeof file.state, "%s", fsm_task_state_name(status->state));
    return task_directory_write_json(directory, "status", status_fields, &file);
}

int task_status_read(const char *directory, struct task_status *status, struct hive_error *error)
{
    struct status_file file = {0};
    int result = task_directory_read_json(directory, "status", status_fields, &file, error);
    *status = file.status;
    status->state = fsm_task_state_of(file.state);
    status->supervisor =
        (struct hive_process){.pid = (pid_t)file.pid, .started_at = (uint64_t)file.started_at};
    status->exit_code = file.exit_code < 0 ? FSM_NO_EXIT_CODE : (uint32_t)file.exit_code;
    status->signal = (uint32_t)file.signal;
    if (!result && status->state < FSM_TASK_RUNNING)
        result = hive_error_set(error, -EINVAL, "%s has an unknown state", directory);
    return result;
}

/* ---- output ---- */

char *task_errors_directory(const char *directory)
{
    return hive_format("%s/errors", directory);
}

static char *output_path(const char *directory, uint64_t start)
{
    return hive_format("%s/" OUTPUT_PREFIX "%" PRIu64, directory, start);
}

static int next_file(struct task_output *output)
{
    char *path = output_path(output->directory, output->bytes);
    int file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    int result = file < 0 ? -errno : 0;
    free(path);
    if (result)
        return result;
    if (output->file >= 0) {
        close(output->file);
        if (output->previous != output->start) {
            path = output_path(output->directory, output->previous);
            unlink(path);
            free(path);
        }
        output->previous = output->start;
    }
    output->start = output->bytes;
    output->file = file;
    return 0;
}

/* Somebody else has removed or truncated the file. A new one shows readers how much is missing. */
static bool is_cut(const struct task_output *output)
{
    struct stat status;
    return output->file >= 0 && fstat(output->file, &status) == 0 &&
           (status.st_nlink == 0 || (uint64_t)status.st_size < output->bytes - output->start);
}

void task_output_end(struct task_output *output)
{
    if (is_cut(output))
        next_file(output);
}

int task_output_write(struct task_output *output, const void *data, size_t bytes)
{
    size_t written = 0;
    bool is_full = output->bytes > output->start && output->bytes + bytes - output->start > output->most;
    int result = output->file < 0 || is_full || is_cut(output) ? next_file(output) : 0;
    if (!result)
        result = write_all(output->file, data, bytes, &written);
    output->bytes += written;
    return result;
}

/* Visits the files of the output, in any order. The program may have put others there, in its "..". */
static int each_output(const char *directory, void (*visit)(uint64_t start, uint64_t bytes, void *context),
                       void *context)
{
    DIR *files = opendir(directory);
    if (!files)
        return -errno;
    for (struct dirent *entry; (entry = readdir(files));) {
        struct stat status;
        char name[sizeof OUTPUT_PREFIX + 20];
        uint64_t start = strtoull(entry->d_name + strcspn(entry->d_name, "0123456789"), NULL, 10);
        snprintf(name, sizeof name, OUTPUT_PREFIX "%" PRIu64, start);
        if (strcmp(entry->d_name, name) == 0 &&
            fstatat(dirfd(files), name, &status, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(status.st_mode))
            visit(start, (uint64_t)status.st_size, context);
    }
    closedir(files);
    return 0;
}

static void find_ends(uint64_t start, uint64_t bytes, void *context)
{
    struct task_output *output = context;
    if (start < output->previous)
        output->previous = start;
    if (start >= output->start) {
        output->start = start;
        output->bytes = start + bytes;
    }
}

void task_output_resume(struct task_output *output)
{
    output->previous = UINT64_MAX;
    each_output(output->directory, find_ends, output);
    if (output->previous > output->start)
        output->previous = output->start;
    char *path = output_path(output->directory, output->start);
    output->file = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    free(path);
}

/* The file that has the byte at `offset`, or the next one behind it. */
struct search {
    uint64_t offset, start;
    bool is_found;
    /* Of all files. */
    uint64_t end;
};

static void search(uint64_t start, uint64_t bytes, void *context)
{
    struct search *search = context;
    if (start + bytes > search->end)
        search->end = start + bytes;
    if (start + bytes <= search->offset || (search->is_found && start > search->start))
        return;
    search->start = start;
    search->is_found = true;
}

int task_output_read(const char *directory, uint64_t *offset, size_t most, struct hive_buffer *data,
                     uint64_t *end)
{
    struct search found = {.offset = *offset};
    int result = each_output(directory, search, &found);
    *end = found.end;
    if (!result && !found.is_found && found.end > *offset) /* all of it was dropped */
        *offset = found.end;
    if (result || !found.is_found)
        return result;
    if (found.start > *offset)
        *offset = found.start;
    char *path = output_path(directory, found.start);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    free(path);
    if (file < 0 && errno == ENOENT) /* it was removed a moment ago: there is more in a later one */
        return task_output_read(directory, offset, most, data, end);
    if (file < 0)
        return -errno;
    ssize_t bytes = pread(file, hive_buffer_reserve(data, most), most, (off_t)(*offset - found.start));
    result = bytes < 0 ? -errno : 0;
    data->size += bytes > 0 ? (size_t)bytes : 0;
    close(file);
    return result;
}

struct drop {
    const char *directory;
    uint64_t end;
};

/* The last file stays, empty and under the name of the end. So readers can see how much is missing. */
static void drop_file(uint64_t start, uint64_t bytes, void *context)
{
    const struct drop *drop = context;
    char *path = output_path(drop->directory, start), *last = output_path(drop->directory, drop->end);
    if (start + bytes < drop->end)
        unlink(path);
    else if (bytes > 0 && truncate(path, 0) == 0)
        rename(path, last);
    free(last);
    free(path);
}

static void drop_files(const char *directory)
{
    struct search found = {0};
    each_output(directory, search, &found);
    each_output(directory, drop_file, &(struct drop){directory, found.end});
}

void task_output_drop(const char *directory)
{
    char *errors = task_errors_directory(directory);
    drop_files(directory);
    drop_files(errors);
    free(errors);
}

static void add_size(uint64_t start, uint64_t bytes, void *context)
{
    (void)start;
    *(uint64_t *)context += bytes;
}

uint64_t task_output_size(const char *directory)
{
    uint64_t bytes = 0;
    char *errors = task_errors_directory(directory);
    each_output(directory, add_size, &bytes);
    each_output(errors, add_size, &bytes);
    free(errors);
    return bytes;
}
