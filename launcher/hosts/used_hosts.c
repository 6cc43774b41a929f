/* The file in the cluster's directory has a destination of ssh in each line. Clusters of older releases lack
 * it until their next start. */
#include "hosts/used_hosts.h"

#include <stdlib.h>
#include <string.h>

#include "hive/buffer.h"
#include "hive/file.h"

#define FILE_NAME  "hosts"
#define FILE_BYTES ((size_t)1024 * 1024)

static void add_once(struct hive_strings *destinations, const char *destination)
{
    for (size_t i = 0; i < destinations->count; i++)
        if (strcmp(destinations->items[i], destination) == 0)
            return;
    hive_strings_append(destinations, destination, strlen(destination));
}

void used_hosts_load(const struct hive_cluster_file *cluster_file, struct hive_strings *destinations)
{
    struct hive_buffer text = {0};
    char *path = hive_cluster_file_path(cluster_file, FILE_NAME);
    *destinations = (struct hive_strings){0};
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (cluster_file->nodes[i].host)
            add_once(destinations, cluster_file->nodes[i].host);
    char *rest = hive_file_read(path, FILE_BYTES, &text, NULL) ? NULL : text.data;
    for (const char *line; (line = strsep(&rest, "\n"));)
        if (*line)
            add_once(destinations, line);
    hive_buffer_finish(&text);
    free(path);
}

int used_hosts_save(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    struct hive_strings destinations;
    struct hive_buffer text = {0};
    char *path = hive_cluster_file_path(cluster_file, FILE_NAME);
    used_hosts_load(cluster_file, &destinations);
    for (size_t i = 0; i < destinations.count; i++)
        hive_buffer_format(&text, "%s\n", destinations.items[i]);
    int result = hive_file_write(path, text.data, text.size, 0600, error);
    hive_buffer_finish(&text);
    hive_strings_finish(&destinations);
    free(path);
    return result;
}
