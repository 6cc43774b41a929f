/* The output only adds to an error that was printed already, so it is read with a short timeout, and a
 * failure to read it is ignored. */
#include "cli/tasks/failure.h"

#include <sys/param.h>

#include "cli/tasks/reader.h"
#include "hive/terminal.h"

#define LINES      20
#define LINE_BYTES 500
#define READ_MS    3000

static struct cli impatient(const struct cli *cli)
{
    struct cli brief = *cli;
    brief.timeout_ms = READ_MS;
    brief.deadline_ms = 0;
    brief.is_patient = brief.json = false;
    return brief;
}

static int last_ended_attempt(const cJSON *json)
{
    int attempt = 0;
    const cJSON *entry, *entries = hive_json_find(json, "events");
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task_event event;
        hive_task_event_read(entry, &event, NULL);
        if (strcmp(event.state, "failed") == 0 || strcmp(event.state, "succeeded") == 0)
            attempt = event.attempt;
    }
    return attempt;
}

static void print_lines(const struct hive_buffer *output)
{
    for (size_t at = 0, bytes; at < output->size; at += bytes + 1) {
        const char *start = output->data + at, *end = memchr(start, '\n', output->size - at);
        struct hive_buffer line = {0};
        bytes = end ? (size_t)(end - start) : output->size - at;
        hive_buffer_append_text(&line, "  | ");
        hive_terminal_escape_lines(&line, start, MIN(bytes, LINE_BYTES));
        fprintf(stderr, "%s%s\n", line.data, bytes > LINE_BYTES ? "..." : "");
        hive_buffer_finish(&line);
    }
}

void cli_failure_print_output(const struct cli *cli, const char *id)
{
    struct cli brief = impatient(cli);
    struct hive_buffer output = {0};
    struct hive_task task;
    cJSON *json, *problem = cli_swap_problem(NULL);
    cli_task_get(&brief, id, &task, &json);
    struct reader reader = {
        .attempt = last_ended_attempt(json), .is_once = true, .lines = LINES, .copy = &output};
    reader_take_cluster(&reader, json);
    reader_find_attempt(json, &reader);
    if (*reader.drone_name && reader_print_attempt(&brief, &task, &reader) > 0) {
        cli_notice("the output of %s on %s ends with:", cli_task_name(&task), reader.drone_label);
        print_lines(&output);
    }
    cJSON_Delete(cli_swap_problem(problem));
    cJSON_Delete(json);
    hive_buffer_finish(&output);
}

void cli_failure_print_instance(const struct cli *cli, const struct hive_task *service, int revision)
{
    struct cli brief = impatient(cli);
    struct hive_task worst = hive_task_of(NULL);
    enum hive_exit ignored;
    cJSON *problem = cli_swap_problem(NULL), *all = cli_task_named(&brief, service->name, &ignored);
    const cJSON *entry, *entries = hive_json_find(all, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        if (strcmp(task.service, service->id) == 0 && task.revision == revision &&
            task.restarts >= worst.restarts)
            worst = task;
    }
    cJSON_Delete(cli_swap_problem(problem));
    if (*worst.id)
        cli_failure_print_output(cli, worst.id);
    cJSON_Delete(all);
}
