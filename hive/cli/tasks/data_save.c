/* hive data save: writes the data of an instance to a tar file. The file gets its final name only when it is
 * complete, and the data is known not to have been used meanwhile. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/usage.h"
#include "cli/progress.h"
#include "cli/tasks/data_hold.h"
#include "cli/tasks/data_transfers.h"
#include "cli/tasks/failure.h"
#include "cli/tasks/save_target.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/random.h"

#define POLL_MS     100
#define WRITE_BYTES ((size_t)256 * 1024)
#define REST_BYTES  ((size_t)64 * 1024 * 1024) /* more than a connection buffers */

struct output {
    /* The name of the file, or the words "to standard output", for messages. */
    const char *path;
    bool may_replace;
    /* The final and the temporary path of the file. Both are owned, and NULL for standard output. */
    char *target, *temporary;
    struct stat old;
    int file;
    struct data_hold *hold;
    /* The bytes that arrived after the reader of a pipe had stalled. They are written once the hold ends. */
    struct hive_buffer rest;
};

static int fail_to_write(const struct output *output, int code, struct hive_error *error)
{
    return hive_error_set(error, code, "cannot write %s: %s", output->path, strerror(-code));
}

static enum hive_exit open_file(struct output *output, struct hive_error *error)
{
    if (hive_file_target(output->path, &output->target, &output->old, error))
        return HIVE_EXIT_FAILED;
    if (output->old.st_mode && !output->may_replace) {
        hive_error_set(error, -EEXIST, "%s exists: choose another name, or replace it with --force",
                       output->path);
        return HIVE_EXIT_CONFLICT;
    }
    output->temporary = hive_format("%s.%" PRIu64 ".part", output->target, hive_random_below(UINT32_MAX));
    output->file = open(output->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return output->file < 0 ? data_hold_status(fail_to_write(output, -errno, error)) : HIVE_EXIT_OK;
}

/* Writes bytes to the output. If the output has no room for `wait_ms` (-1 for no limit), the remaining bytes
 * are appended to `output->rest`. A pipe gets no more at once than it has room for, so that a signal can end
 * the wait for its reader. */
static int write_or_keep(struct output *output, const char *data, size_t bytes, int wait_ms,
                         struct hive_error *error)
{
    struct pollfd events[] = {{.fd = output->file, .events = POLLOUT},
                              {.fd = output->hold->signals, .events = POLLIN}};
    size_t most = output->target ? WRITE_BYTES : PIPE_BUF;
    for (size_t at = 0; at < bytes; at += most) {
        if (poll(events, 2, wait_ms) == 0) {
            hive_buffer_append(&output->rest, data + at, bytes - at);
            return 0;
        }
        if (events[1].revents)
            return data_pause(output->hold->signals, 0, error);
        save_target_watch(output->path, output->hold, 0);
        int result = hive_file_write_all(output->file, data + at, MIN(most, bytes - at));
        save_target_unwatch();
        if (result)
            return fail_to_write(output, result, error);
        output->hold->has_advanced = true;
    }
    return 0;
}

static int write_output(void *context, const void *data, size_t bytes, struct hive_error *error)
{
    struct output *output = context;
    if (!output->rest.size)
        return write_or_keep(output, data, bytes, SAVE_TARGET_STALL_S * 1000, error);
    hive_buffer_append(&output->rest, data, bytes);
    return output->rest.size > REST_BYTES ? fail_to_write(output, -ENOBUFS, error) : 0;
}

/* Syncs the temporary file, gives it the owner and mode of the file that it replaces, and renames it. */
static int keep_file(struct output *output, const struct data_archive *archive, struct hive_error *error)
{
    if (save_target_is_open(output->hold->cli, output->file, archive->is_silent ? NULL : output->path))
        output->old = (struct stat){0}; /* it has no owner and mode to keep */
    if (output->old.st_mode & S_IRWXO)  /* such a mode was not chosen for secrets */
        output->old.st_mode &= ~(mode_t)(S_IRWXG | S_IRWXO);
    int result = fsync(output->file) < 0 ? -errno : hive_file_keep_owner(output->file, &output->old);
    if (!result && output->may_replace)
        result = rename(output->temporary, output->target) < 0 ? -errno : 0;
    else if (!result)
        result = hive_file_rename_new(output->temporary, output->target);
    return result ? fail_to_write(output, result, error) : hive_file_sync_parent(output->target, error);
}

/* Fetches the task that uses the data, and returns its JSON, which the caller deletes, or NULL if that fails
 * or there is none. `task` is filled in and points into the JSON. */
static cJSON *get_user(const struct data_hold *hold, struct hive_task *task)
{
    struct cli cli = *hold->cli;
    cJSON *json = NULL;
    cli.reports_outage = true;
    *task = hive_task_of(NULL);
    if (*hold->record.task)
        cli_task_get(&cli, hold->record.task, task, &json);
    return json;
}

/* Returns true if a service instance runs on the data and does not keep failing. After the save, such an
 * instance is expected to start again. */
static bool is_working(const struct data_hold *hold)
{
    struct hive_task task;
    cJSON *json = get_user(hold, &task);
    bool works = task.is_instance && hive_task_is(&task, "running") && (task.is_up || !task.restarts);
    cJSON_Delete(json);
    return works;
}

static int64_t start_timeout_ms(const cJSON *task)
{
    const cJSON *program = hive_json_find(task, hive_json_has(task, "container") ? "container" : "exec");
    const cJSON *seconds = hive_json_find(program, "start_timeout_s");
    return cJSON_IsNumber(seconds) ? (int64_t)(seconds->valuedouble * 1000) : HIVE_CHECK_START_MS;
}

/* Waits until the instance runs again after a save, and returns HIVE_EXIT_INCOMPLETE if it does not. An
 * instance that is assigned to its drone gets its start timeout in addition to --timeout. */
static enum hive_exit await_restart(struct data_hold *hold)
{
    int64_t end_ms = hive_clock_monotonic_ms() + hold->cli->timeout_ms, start_ms = 0;
    for (;;) {
        struct hive_task task = hive_task_of(NULL);
        bool is_known = !data_hold_look_up(hold);
        if (is_known && data_hold_await_other(hold, &end_ms))
            end_ms = start_ms = 0;
        cJSON *json = is_known ? get_user(hold, &task) : NULL;
        bool is_unwanted = is_known && !*hold->record.task, runs = hive_task_is(&task, "running");
        bool has_failed = hive_task_is(&task, "pending") && task.restart_at_ms;
        if (hive_task_is(&task, "assigned"))
            start_ms = start_timeout_ms(json);
        bool is_late = hive_clock_monotonic_ms() >= end_ms + start_ms || data_pause(hold->signals, 0, NULL);
        bool is_over = is_unwanted || task.is_up || has_failed || is_late;
        bool is_down = is_over && !is_unwanted && !runs;
        const char *reason = has_failed ? cli_task_failure(&task) : task.waiting_for;
        if (is_down)
            hive_error_set(&hold->error, -EIO,
                           "%s is saved, but its instance has not started again: %s%ssee 'hive tasks %s'",
                           hold->record.name, reason, *reason ? "; " : "", hold->record.task);
        else if (is_over && runs && !task.is_up)
            cli_notice("%s runs again, but is not ready yet", task.id);
        if (has_failed)
            cli_failure_print_output(hold->cli, task.id);
        cJSON_Delete(json);
        if (is_over)
            return is_down ? HIVE_EXIT_INCOMPLETE : HIVE_EXIT_OK;
        cli_progress(hold->cli, "starting %s", hold->record.task);
        data_pause(hold->signals, POLL_MS, NULL);
    }
}

static enum hive_exit save(struct data_hold *hold, struct output *output, struct data_archive *archive,
                           bool was_working)
{
    char size[HIVE_USAGE_TEXT_BYTES];
    struct data_link source = {.cli = hold->cli,
                               .signals = hold->signals,
                               .site = hold->record.site,
                               .progress = &hold->has_advanced};
    int result = data_link_open(&source, "", false, &hold->error);
    if (!result)
        result = data_link_read(&source, write_output, output, &hold->error);
    if (result && output->rest.size) /* the drone, too, gives up on a transfer that has stalled */
        result = hive_error_set(&hold->error, -ETIMEDOUT, "cannot write %s: no progress for %d s",
                                output->path, SAVE_TARGET_STALL_S);
    enum hive_exit status = result ? data_hold_status(result) : data_hold_release(hold);
    if (!status)
        status =
            data_hold_status(write_or_keep(output, output->rest.data, output->rest.size, -1, &hold->error));
    hive_buffer_finish(&output->rest);
    save_target_watch(output->path, hold, SAVE_TARGET_SYNC_S(source.offset));
    if (!status && output->target)
        status = data_hold_status(keep_file(output, archive, &hold->error));
    save_target_unwatch();
    hive_usage_format_bytes((int64_t)source.offset, size);
    if (status)
        hive_error_prefix(&hold->error, -EIO, "%s is not saved", hold->name);
    else if (was_working)
        status = await_restart(hold);
    archive->site = source.site;
    archive->bytes = source.offset;
    if (!status && output->target && !archive->is_silent)
        data_hold_report(hold, &source, hive_format("saved %s to %s (%s)", hold->name, output->path, size));
    data_link_finish(&source);
    return status;
}

int data_archive_save(const struct cli *cli, struct data_archive *archive, bool may_replace)
{
    struct data_hold hold;
    bool is_file = strcmp(archive->path, "-") != 0;
    struct output output = {.path = is_file ? archive->path : "to standard output",
                            .may_replace = may_replace,
                            .file = STDOUT_FILENO,
                            .hold = &hold};
    if (!is_file && (isatty(STDOUT_FILENO) || cli->json || cli->quiet))
        return cli_fail(
            HIVE_EXIT_USAGE,
            "with -, the archive goes to standard output: redirect that, and use neither --json nor --quiet");
    data_hold_init(&hold, cli, archive->name);
    save_target_watch(output.path, NULL, 0);
    enum hive_exit status = is_file ? open_file(&output, &hold.error) : HIVE_EXIT_OK;
    save_target_unwatch();
    bool was_working = false;
    while (!status && !hold.is_held) {
        status = data_hold_await_turn(&hold);
        archive->site = hold.record.site;
        archive->is_absent = status && *hold.record.name && !data_record_is(&hold.record, "current");
        was_working = !status && is_working(&hold);
        bool was_busy = hold.record.is_busy; /* then an older copy can have the same generation */
        if (!status)
            status = data_hold_take(&hold);
        archive->least_generation = hold.record.generation + was_busy;
    }
    if (!status)
        status = save(&hold, &output, archive, was_working);
    int exit_status = data_hold_finish(&hold, status);
    if (output.temporary && output.file >= 0) {
        save_target_watch(output.path, NULL, SAVE_TARGET_SYNC_S(archive->bytes));
        close(output.file);
        unlink(output.temporary);
        save_target_unwatch();
    }
    free(output.temporary);
    free(output.target);
    return exit_status;
}

int cli_data_save(const struct cli *cli, bool may_replace)
{
    struct data_archive archive = {.name = cli->arguments.items[1], .path = cli->arguments.items[2]};
    return data_archive_save(cli, &archive, may_replace);
}
