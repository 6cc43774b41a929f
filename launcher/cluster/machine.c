/* A machine is the same if it has the same name (after a reboot), or the same boot id (a container, or after
 * a change of the name). */
#include "cluster/machine.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "hive/buffer.h"
#include "hive/file.h"
#include "hive/json.h"

#define FILE_NAME  "machine.json"
#define FILE_BYTES 4096
#define TEXT_BYTES 256

struct machine {
    char name[TEXT_BYTES], boot_id[TEXT_BYTES];
};

static const struct hive_json_field fields[] = {
    {"name", HIVE_JSON_TEXT, HIVE_JSON_AT(struct machine, name), .is_required = true},
    {"boot_id", HIVE_JSON_TEXT, HIVE_JSON_AT(struct machine, boot_id)},
    {0},
};

static struct machine this_machine(void)
{
    struct machine machine = {0};
    struct hive_buffer id = {0};
    gethostname(machine.name, sizeof machine.name - 1);
    if (!hive_file_read("/proc/sys/kernel/random/boot_id", FILE_BYTES, &id, NULL) && id.size)
        snprintf(machine.boot_id, sizeof machine.boot_id, "%.*s", (int)strcspn(id.data, "\n"), id.data);
    hive_buffer_finish(&id);
    return machine;
}

int machine_claim(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    const struct machine own = this_machine();
    struct hive_buffer json = {0};
    char *path = hive_cluster_file_path(cluster_file, FILE_NAME);
    json_append_struct(&json, fields, &own);
    hive_buffer_append_text(&json, "\n");
    int result = hive_file_write(path, json.data, json.size, 0600, error);
    hive_buffer_finish(&json);
    free(path);
    return result;
}

void machine_release(const struct hive_cluster_file *cluster_file)
{
    char *path = hive_cluster_file_path(cluster_file, FILE_NAME);
    unlink(path);
    free(path);
}

int machine_check(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    struct machine own = this_machine(), other = {0};
    struct hive_buffer json = {0};
    char *path = hive_cluster_file_path(cluster_file, FILE_NAME);
    bool is_claimed = !hive_file_read(path, FILE_BYTES, &json, NULL) &&
                      !hive_json_parse(json.data, json.size, fields, &other, NULL);
    bool is_same = !strcmp(own.name, other.name) || (*own.boot_id && !strcmp(own.boot_id, other.boot_id));
    int result = 0;
    if (is_claimed && !is_same)
        result = hive_error_set(
            error, -EREMOTE,
            "cluster %s was started on the machine %s: use it there. If it no longer runs, delete %s",
            cluster_file->name, other.name, path);
    hive_buffer_finish(&json);
    free(path);
    return result;
}
