/* Each round lists the instances, and reads what is new of each. Output has no times, so the lines of
 * different instances are in the order in which they were read. */
#include "cli/tasks/merged_logs.h"

#include <errno.h>

#include "cli/tasks/reader.h"
#include "hive/clock.h"
#include "hive/memory.h"

#define RETRY_MS 2000 /* the pause for a drone that has failed, while the others are read */

struct source {
    struct source *next;
    struct reader reader;
    struct reader_label label;
    int64_t retry_ms; /* the monotonic time before which this source is not read again */
    bool is_done, is_listed;
};

struct merge {
    const struct cli *cli;
    const char *id;
    const char *last_run; /* a schedule's last run, which is shown even if it has ended */
    bool follow, has_failed;
    int64_t lines;
    bool skips_ended;            /* set in the first round, to skip instances that were replaced earlier */
    bool is_active, has_printed; /* what this round has found and done */
    struct source *sources;
};

static struct source *find_source(struct merge *merge, const struct hive_task *task)
{
    struct source **link = &merge->sources;
    for (; *link; link = &(*link)->next)
        if (strcmp((*link)->label.id, task->id) == 0)
            return *link;
    struct source *source = *link = hive_calloc(1, sizeof *source);
    snprintf(source->label.id, sizeof source->label.id, "%s", task->id);
    source->reader =
        (struct reader){.is_once = !merge->follow, .lines = merge->lines, .label = &source->label};
    source->is_done =
        merge->skips_ended && strcmp(task->id, merge->last_run) != 0 && hive_task_is_finished(task);
    return source;
}

static void drop_unlisted(struct merge *merge)
{
    for (struct source **link = &merge->sources, *source; (source = *link);) {
        if (source->is_listed) {
            source->is_listed = false;
            link = &source->next;
            continue;
        }
        *link = source->next;
        reader_end_line(&source->label);
        hive_buffer_finish(&source->reader.held);
        free(source);
    }
}

/* Prints the new output of one instance, and returns what reader_print() returns. `task` comes from a list,
 * which lacks the cluster's id and earlier attempts. So the id is taken from `service`, and the whole task is
 * fetched after a restart. */
static int print_source(const struct merge *merge, struct source *source, struct hive_task task,
                        const cJSON *service)
{
    cJSON *details = NULL;
    bool is_restarted = source->reader.attempt && source->reader.attempt != task.attempt;
    int printed = is_restarted && cli_task_get(merge->cli, source->label.id, &task, &details) != HIVE_EXIT_OK
                      ? -EIO
                      : reader_print(merge->cli, &task, details ? details : service, &source->reader);
    cJSON_Delete(details);
    return printed;
}

static void read_instance(struct merge *merge, const struct hive_task *task, const cJSON *service)
{
    struct source *source = find_source(merge, task);
    bool is_last = !merge->follow || hive_task_is_finished(task);
    source->is_listed = true;
    merge->is_active |= !is_last;
    if (source->is_done || (!is_last && hive_clock_monotonic_ms() < source->retry_ms))
        return;
    int printed = print_source(merge, source, *task, service);
    if (printed < 0)
        source->retry_ms = hive_clock_monotonic_ms() + RETRY_MS;
    else
        source->reader.lines = -1;
    merge->has_printed |= printed > 0;
    merge->has_failed |= is_last && printed < 0;
    source->is_done = is_last;
    if (is_last)
        reader_end_line(&source->label);
    fflush(stdout);
}

static enum hive_exit read_round(struct merge *merge, const char *name, const cJSON *service)
{
    enum hive_exit exit_status;
    const cJSON *entry;
    cJSON *json = cli_task_named(merge->cli, name, &exit_status);
    merge->is_active = merge->has_printed = false;
    cJSON_ArrayForEach(entry, cJSON_GetObjectItemCaseSensitive(json, "tasks")) {
        struct hive_task task = hive_task_of(entry);
        const char *parent = task.is_run ? task.scheduled_by : task.service;
        if (ferror(stdout) || (strcmp(task.id, merge->id) != 0 && strcmp(parent, merge->id) != 0))
            continue;
        if (task.is_service || task.is_schedule)
            merge->is_active |= merge->follow && !hive_task_is_finished(&task);
        else
            read_instance(merge, &task, service);
    }
    cJSON_Delete(json);
    drop_unlisted(merge);
    merge->skips_ended = false;
    merge->lines = -1;
    return ferror(stdout) ? HIVE_EXIT_FAILED : exit_status;
}

enum hive_exit cli_merge_logs(const struct cli *cli, const char *id, bool follow, int64_t lines)
{
    struct hive_task service;
    cJSON *json;
    enum hive_exit exit_status = cli_task_get(cli, id, &service, &json);
    struct merge merge = {.cli = cli,
                          .id = id,
                          .last_run = service.last_run,
                          .follow = follow,
                          .lines = lines,
                          .skips_ended = !hive_task_is_finished(&service)};
    for (int pause_ms = 0; exit_status == HIVE_EXIT_OK;) {
        exit_status = read_round(&merge, hive_task_label(&service), json);
        if (!merge.is_active)
            break;
        pause_ms = cli_longer_pause(merge.has_printed ? 0 : pause_ms);
        cli_pause(pause_ms);
    }
    drop_unlisted(&merge);
    cJSON_Delete(json);
    return exit_status == HIVE_EXIT_OK && merge.has_failed ? HIVE_EXIT_FAILED : exit_status;
}
