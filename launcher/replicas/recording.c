/* Writes what a hivetop would have recorded of the network: see hivetop/recording/recording.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "hive/clock.h"
#include "hive/file.h"
#include "hive/health_changes.h"
#include "hive/memory.h"
#include "hive/version.h"
#include "replicas/network_private.h"

#define RECORDING_BYTES ((size_t)32 * 1024 * 1024) /* without the logs; then it ends */
#define PIECE_BYTES     ((size_t)32 * 1024)

static bool is_recorded(const struct network *network)
{
    return network->config.is_recorded && network->recording.size < RECORDING_BYTES;
}

static struct hive_buffer *begin_line(struct network *network, const char *type)
{
    hive_buffer_format(&network->recording, "{\"type\":\"%s\",\"time_ms\":%" PRId64 ",", type,
                       hive_clock_monotonic_ms() - network->created_ms);
    return &network->recording;
}

static void end_with_text(struct hive_buffer *line, const char *text, size_t bytes)
{
    hive_buffer_append_text(line, "\"text\":");
    hive_json_append_string(line, text, bytes);
    hive_buffer_append_text(line, "}\n");
}

void record_header(struct network *network)
{
    if (!is_recorded(network))
        return;
    hive_buffer_format(&network->recording,
                       "{\"type\":\"header\",\"format\":\"hive-trace\",\"version\":1,\"by\":\"launcher %s\","
                       "\"system\":\"replica\",\"start_unix_ms\":%" PRId64 ",\"every_answer\":true}\n",
                       HIVE_VERSION, hive_clock_unix_ms());
    hive_buffer_append_text(begin_line(network, "launcher"), "\"up\":true}\n");
    record_processes(network);
}

void record_processes(struct network *network)
{
    if (!is_recorded(network))
        return;
    struct hive_buffer *line = begin_line(network, "ledger");
    hive_buffer_append_text(line, "\"cluster\":\"check\",\"nodes\":[");
    for (int i = 0; i < network->config.count; i++) {
        const struct copy *copy = &network->copies[i];
        struct hive_process process = copy->is_running ? copy->guard : (struct hive_process){0};
        hive_buffer_format(line,
                           "%s{\"name\":\"%s\",\"role\":\"queen\",\"state\":\"%s\",\"address\":\"%s\","
                           "\"pid\":%d,\"started_at\":%" PRIu64 ",\"exit_status\":%d,"
                           "\"changed_at_ms\":%" PRId64 "}",
                           i ? "," : "", copy->name, hive_node_state_names[copy->state], copy_address(copy),
                           (int)process.pid, process.started_at, copy->exit_status, copy->changed_ms);
    }
    hive_buffer_append_text(line, "]}\n");
}

void record_health(struct copy *copy)
{
    struct hive_health health;
    if (!is_recorded(copy->network))
        return;
    struct hive_buffer *line = begin_line(copy->network, "health");
    hive_buffer_format(line, "\"node\":\"%s\",", copy_address(copy));
    if (copy->state != HIVE_NODE_RUNNING) {
        hive_buffer_format(line, "\"error\":%d}\n", copy->is_running ? -ETIMEDOUT : -ECONNREFUSED);
        return;
    }
    network_health(copy->network, copy->number, &health);
    hive_buffer_append_text(line, "\"up\":true,\"health\":");
    hive_health_changes(&copy->recorded, &health, line);
    hive_buffer_append_text(line, "}\n");
    hive_health_finish(&copy->recorded);
    copy->recorded = health;
}

void network_note(struct network *network, const char *text)
{
    if (is_recorded(network))
        end_with_text(begin_line(network, "event"), text, strlen(text));
}

int64_t network_note_at(struct network *network, int64_t time_ms, const char *text)
{
    static const char field[] = "\"time_ms\":";
    struct hive_buffer *lines = &network->recording;
    int64_t now_ms = hive_clock_monotonic_ms() - network->created_ms;
    time_ms = time_ms < now_ms ? time_ms : now_ms;
    const char *line = strchr(lines->data, '\n') + 1; /* the header has no time */
    while (*line && strtoll(strchr(line, ',') + 1 + strlen(field), NULL, 10) <= time_ms)
        line = strchr(line, '\n') + 1;
    char *later = hive_strdup(line);
    lines->size = (size_t)(line - lines->data);
    hive_buffer_format(lines, "{\"type\":\"note\",%s%" PRId64 ",\"unix_ms\":%" PRId64 ",", field, time_ms,
                       hive_clock_unix_ms() - (now_ms - time_ms));
    end_with_text(lines, text, strlen(text));
    hive_buffer_append_text(lines, later);
    free(later);
    return time_ms;
}

void network_record(struct network *network)
{
    for (int i = 0; i < network->config.count; i++)
        if (network->copies[i].state == HIVE_NODE_RUNNING && network->copies[i].is_running)
            record_health(&network->copies[i]);
}

static void record_log(struct network *network, struct journal *journal)
{
    struct hive_buffer lines = {0};
    journal_read(journal, &lines);
    for (size_t from = 0, to = 0; from < lines.size; from = to) {
        while (to < lines.size && (to - from < PIECE_BYTES || lines.data[to - 1] != '\n'))
            to++;
        hive_buffer_format(begin_line(network, "log"), "\"file\":\"%s\",", strrchr(journal->path, '/') + 1);
        end_with_text(&network->recording, lines.data + from, to - from);
    }
    hive_buffer_finish(&lines);
}

int network_save_recording(struct network *network, const char *path, struct hive_error *error)
{
    for (int i = 0; i < network->config.count; i++)
        record_health(&network->copies[i]);
    size_t bytes = network->recording.size;
    for (int i = 0; i < network->config.count; i++) {
        record_log(network, &network->copies[i].output_log);
        record_log(network, &network->copies[i].message_log);
    }
    int result = hive_file_write(path, network->recording.data, network->recording.size, 0600, error);
    network->recording.size = bytes;
    return result;
}
