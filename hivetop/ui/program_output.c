/* A task has one stream. A service has one for each instance, which the list of tasks names. */
#include "ui/program_output.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "hive/memory.h"
#include "model/summary.h"
#include "model/task_order.h"
#include "ui/output_stream.h"

#define PAUSE_MS   300        /* between two looks at a task … */
#define STREAM_MS  20         /* … or this for each stream, if there are many */
#define AT_ONCE    32         /* looks */
#define KEPT_BYTES (32 << 20) /* of the file: more than the screen keeps */

void output_init(struct output *output, struct hive_http_client *client, const struct source *source,
                 const struct model *model)
{
    *output = (struct output){.client = client, .source = source, .model = model, .fd = -1};
}

static void remove_stream(struct output *output, struct output_stream **link)
{
    struct output_stream *stream = *link;
    *link = stream->next;
    hive_http_client_forget(output->client, stream);
    free(stream);
}

static void close_file(struct output *output)
{
    while (output->streams)
        remove_stream(output, &output->streams);
    if (output->fd >= 0)
        close(output->fd);
    output->fd = -1;
    output->path[0] = output->opened[0] = output->state[0] = output->problem[0] = '\0';
    output->size = 0;
    output->newest = 0;
    output->is_complete = output->is_ready = false;
    output->is_line_open = output->is_drone_silent = false;
}

void output_finish(struct output *output)
{
    close_file(output);
    output->task[0] = '\0';
}

void output_open(struct output *output, const char *task, const char *name)
{
    snprintf(output->task, sizeof output->task, "%s", task);
    snprintf(output->name, sizeof output->name, "%s", name);
    output->instances = NULL;
}

/* ---- the file ---- */

static void open_file(struct output *output)
{
    close_file(output);
    memcpy(output->opened, output->task, sizeof output->opened);
    output->fd = memfd_create("hivetop-output", MFD_CLOEXEC);
    if (output->fd < 0)
        snprintf(output->problem, sizeof output->problem, "there is no memory for the output: %s",
                 strerror(errno));
    else
        snprintf(output->path, sizeof output->path, "/proc/self/fd/%d", output->fd);
}

/* Appends to the file, and gives the memory of its beginning back: that was read long ago. */
static void append(struct output *output, const char *data, size_t bytes)
{
    ssize_t written;
    while (bytes > 0 && (written = write(output->fd, data, bytes)) > 0) {
        output->is_line_open = data[written - 1] != '\n';
        data += written;
        bytes -= (size_t)written;
        output->size += written;
    }
    if (output->size > KEPT_BYTES)
        fallocate(output->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, output->size - KEPT_BYTES);
}

void output_append(struct output *output, const void *writer, const struct hive_buffer *text)
{
    if (!text->size)
        return;
    if (output->is_line_open && (!writer || writer != output->writer))
        append(output, "\n", 1);
    output->writer = writer;
    append(output, text->data, text->size);
    output->is_ready |= output->size > KEPT_BYTES / 4;
}

/* ---- the streams ---- */

static void add_stream(struct output *output, const char id[HIVE_ID_BYTES])
{
    struct output_stream *stream = hive_calloc(1, sizeof *stream);
    *stream = (struct output_stream){
        .output = output, .next = output->streams, .is_labelled = output->instances != NULL};
    memcpy(stream->task, id, sizeof stream->task);
    output->streams = stream;
}

static void follow_task(struct output *output)
{
    if (!output->streams)
        add_stream(output, output->opened);
    const struct output_stream *stream = output->streams;
    memcpy(output->state, stream->state, sizeof output->state);
    memcpy(output->problem, stream->problem, sizeof output->problem);
    output->is_ready |= stream->is_ready;
    output->is_complete = stream->is_complete;
    output->is_drone_silent = stream->is_drone_silent;
}

/* At first those that the list has under the service, and then each new one. */
static void add_instances(struct output *output, uint64_t service)
{
    const struct task_list *list = output->instances;
    uint64_t known = output->newest;
    int ended = 0;
    for (size_t i = list->count; i-- > 0 && list->items[i]->number > known;) {
        const struct task *task = list->items[i];
        output->newest = task->number > output->newest ? task->number : output->newest;
        if (task->service == service &&
            (known || !task_is_finished(task->state) || ended++ < TASK_ORDER_ENDED))
            add_stream(output, task->id);
    }
}

static void follow_service(struct output *output)
{
    const struct task *service = task_list_find(output->instances, task_number(output->opened));
    bool has_seen_all = true;
    add_instances(output, task_number(output->opened));
    output->is_drone_silent = false;
    output->problem[0] = '\0';
    for (struct output_stream **link = &output->streams, *stream; (stream = *link);) {
        bool has_ended = task_is_finished(task_state_of(stream->state)) ||
                         !task_list_find(output->instances, task_number(stream->task));
        if (stream->is_complete || (has_ended && stream->problem[0] && !stream->is_under_way)) {
            remove_stream(output, link);
            continue;
        }
        has_seen_all &= stream->looked_ms != 0;
        output->is_drone_silent |= stream->is_drone_silent;
        if (stream->problem[0] && !output->size)
            memcpy(output->problem, stream->problem, sizeof output->problem);
        link = &stream->next;
    }
    output->is_ready |= has_seen_all;
    output->is_complete = !output->streams && (!service || task_is_finished(service->state));
    snprintf(output->state, sizeof output->state, "all instances");
}

static int look_at_streams(struct output *output, const char *leader)
{
    int64_t under_way = 0, pause_ms = 0, wait_ms = -1;
    for (const struct output_stream *stream = output->streams; stream; stream = stream->next) {
        under_way += stream->is_under_way;
        pause_ms += STREAM_MS;
    }
    pause_ms = pause_ms < PAUSE_MS ? PAUSE_MS : pause_ms;
    for (struct output_stream *stream = output->streams; stream; stream = stream->next) {
        int64_t left_ms = stream->looked_ms + pause_ms - output->model->now_ms;
        if (left_ms > 0)
            wait_ms = wait_ms < 0 || left_ms < wait_ms ? left_ms : wait_ms;
        else if (!stream->is_under_way && under_way++ < AT_ONCE)
            output_stream_look(stream, leader);
    }
    return (int)wait_ms;
}

int output_turn(struct output *output, bool is_shown)
{
    if (!is_shown || !output->client)
        output->task[0] = '\0';
    if (strcmp(output->task, output->opened) != 0) {
        if (output->task[0])
            open_file(output);
        else
            close_file(output);
    }
    if (output->fd < 0)
        return -1;
    if (output->instances)
        follow_service(output);
    else
        follow_task(output);
    if (output->is_complete)
        return -1;
    const struct node *leader = summary_leader(output->model);
    if (leader)
        return look_at_streams(output, leader->address);
    output->state[0] = '\0';
    output->is_drone_silent = false;
    snprintf(output->problem, sizeof output->problem,
             "There is no leader, and only the leader knows which drone runs this task.");
    return PAUSE_MS;
}
