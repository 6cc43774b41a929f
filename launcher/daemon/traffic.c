/* The figures of the load have their own file, because they change all the time and need not survive a
 * crash. */
#include "daemon/traffic.h"

#include <fcntl.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "load/writer.h"

#define PUBLISH_MS 500

/* Replaces the file at `path` atomically by the figures as JSON, and returns true on success. The file is not
 * synced, because that would delay the cluster's writes. */
static bool write_figures(const char *path, struct load_figures figures)
{
    char *text = hive_json_print_and_delete(load_json(&figures)), *draft = hive_format("%s.new", path);
    int file = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool is_written = file >= 0 && !hive_file_write_all(file, text, strlen(text)) && !rename(draft, path);
    if (file >= 0)
        close(file);
    if (!is_written)
        unlink(draft);
    free(text);
    free(draft);
    return is_written;
}

int64_t traffic_turn(struct traffic *traffic, struct nodes *nodes, int64_t now_ms)
{
    int64_t rate = nodes->is_ending ? 0 : nodes->load_rate;
    if (!rate) {
        writer_destroy(traffic->writer);
        traffic->writer = NULL;
    } else if (!traffic->writer) {
        traffic->writer = writer_create(&(struct writer_config){
            nodes->sys, &nodes->session, nodes->cluster_file, nodes->token, hive_clock_monotonic_us});
    }
    int64_t due_ms = rate && nodes->is_ready ? writer_turn(traffic->writer, rate) : INT64_MAX;
    if (rate != traffic->rate || now_ms >= traffic->publish_ms) {
        char *path = hive_cluster_file_path(nodes->cluster_file, LOAD_FILE);
        struct load_figures figures = rate ? writer_measure(traffic->writer) : (struct load_figures){0};
        figures.rate = traffic->rate = rate;
        if (cluster_is_there(nodes->cluster) && (!rate || !write_figures(path, figures)))
            unlink(path);
        free(path);
        traffic->publish_ms = rate ? now_ms + PUBLISH_MS : INT64_MAX;
    }
    return due_ms < traffic->publish_ms ? due_ms : traffic->publish_ms;
}
