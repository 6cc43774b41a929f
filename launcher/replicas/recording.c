/* Writes what a hivetop would have recorded of the network: see story/recording_lines.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "replicas/network_private.h"
#include "story/recording_lines.h"

#define RECORDING_BYTES ((size_t)32 * 1024 * 1024) /* without the logs; the recording ends there */
#define PIECE_BYTES     ((size_t)32 * 1024)

static bool is_recorded(const struct network *network)
{
    return network->config.is_recorded && network->recording.size < RECORDING_BYTES;
}

static int64_t elapsed_ms(const struct network *network)
{
    return hive_clock_monotonic_ms() - network->created_ms;
}

static void record(struct network *network, enum recording_type type, const struct recording_line *line)
{
    if (is_recorded(network))
        recording_append(&network->recording, type, elapsed_ms(network), line);
}

static int64_t time_of_day_ms(void)
{
    struct tm local;
    int64_t now_ms = hive_clock_unix_ms();
    localtime_r(&(time_t){now_ms / 1000}, &local);
    return (local.tm_hour * 3600 + local.tm_min * 60 + local.tm_sec) * INT64_C(1000) + now_ms % 1000;
}

void record_header(struct network *network)
{
    if (!is_recorded(network))
        return;
    network->shift_ms = -time_of_day_ms();
    recording_append_header(&network->recording, "launcher", network_unix_ms(network));
    record(network, RECORDING_SYSTEM, &(struct recording_line){.text = "replica"});
    record(network, RECORDING_LAUNCHER, &(struct recording_line){.flag = true});
    record_processes(network);
}

void record_processes(struct network *network)
{
    size_t count = (size_t)network->config.count;
    struct hive_cluster_file_node *nodes = hive_calloc(count, sizeof *nodes);
    for (size_t i = 0; i < count; i++) {
        const struct copy *copy = &network->copies[i];
        nodes[i] = (struct hive_cluster_file_node){.role = HIVE_ROLE_QUEEN,
                                                   .state = copy->state,
                                                   .exit_status = copy->exit_status,
                                                   .changed_at_ms = copy->changed_ms};
        if (copy->is_running)
            nodes[i].process = copy->guard;
        snprintf(nodes[i].name, sizeof nodes[i].name, "%s", copy->name);
        snprintf(nodes[i].address, sizeof nodes[i].address, "%s", copy_address(copy));
    }
    record(network, RECORDING_CLUSTER_FILE,
           &(struct recording_line){.cluster_file = {.name = "check", .nodes = nodes, .node_count = count}});
    free(nodes);
}

void record_health(struct copy *copy)
{
    struct hive_health health;
    if (!is_recorded(copy->network))
        return;
    struct recording_line line = {.flag = copy->state == HIVE_NODE_RUNNING,
                                  .last_health = &(struct health_report){.health = copy->recorded}};
    snprintf(line.node, sizeof line.node, "%s", copy_address(copy));
    if (!line.flag) {
        line.error_number = copy->is_running ? -ETIMEDOUT : -ECONNREFUSED;
        record(copy->network, RECORDING_HEALTH, &line);
        return;
    }
    network_health(copy->network, copy->number, &health);
    line.health = &(struct health_report){.health = health};
    record(copy->network, RECORDING_HEALTH, &line);
    hive_health_finish(&copy->recorded);
    copy->recorded = health;
}

void network_note(struct network *network, const char *text)
{
    record(network, RECORDING_EVENT, &(struct recording_line){.text = text});
}

int64_t network_note_at(struct network *network, int64_t time_ms, const char *text, bool is_violation)
{
    int64_t now_ms = elapsed_ms(network);
    time_ms = time_ms < now_ms ? time_ms : now_ms;
    const struct recording_line line = {
        .unix_ms = network_unix_ms(network) - (now_ms - time_ms), .text = text, .flag = is_violation};
    recording_insert(&network->recording, RECORDING_NOTE, time_ms, &line);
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
        recording_append_log(&network->recording, elapsed_ms(network), strrchr(journal->path, '/') + 1,
                             lines.data + from, to - from);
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
