/* The cluster state file: one JSON file per local cluster, by which the programs find it. Here is its
 * content, and how it is read and written. */
#include <errno.h>
#include <strings.h>
#include <unistd.h>

#include "base/json.h"
#include "client/clusters.h"
#include "hive/address.h"
#include "hive/api.h"
#include "hive/cluster_file.h"
#include "hive/encoding.h"
#include "hive/error.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "hive/tls.h"
#include "security/token.h"

#define FILE_NAME    "cluster.json"
#define FILE_VERSION 1

const char *const hive_role_names[] = {"queen", "drone", NULL};
const char *const hive_node_state_names[] = {"starting", "running", "paused", "stopped", "dead", NULL};
static const char *const system_names[] = {
#define SYSTEM(name) #name,
#include "client/system_list.def"
#undef SYSTEM
    NULL};

#define CLUSTER(member) HIVE_JSON_AT(struct hive_cluster_file, member)
#define NODE(member)    HIVE_JSON_AT(struct hive_cluster_file_node, member)
#define PROCESS(member) HIVE_JSON_AT(struct hive_process, member)

/* clang-format off */
static const struct hive_json_field node_fields[] = {
    {"name",                 HIVE_JSON_TEXT,   NODE(name),    .is_required = true},
    {"role",                 HIVE_JSON_CHOICE, NODE(role),    .is_required = true, .names = hive_role_names},
    {"state",                HIVE_JSON_CHOICE, NODE(state),   .is_required = true,
                                               .names = hive_node_state_names},
    {"address",              HIVE_JSON_TEXT,   NODE(address), .is_required = true},
    {"pid",                  HIVE_JSON_INT,    NODE(process.pid),        .is_required = true},
    {"started_at",           HIVE_JSON_NUMBER, NODE(process.started_at), .is_required = true},
    {"exit_status",          HIVE_JSON_INT,    NODE(exit_status)},
    {"starts",               HIVE_JSON_INT,    NODE(starts)},
    {"changed_at_ms",        HIVE_JSON_NUMBER, NODE(changed_at_ms)},
    {"changed_monotonic_ms", HIVE_JSON_NUMBER, NODE(changed_monotonic_ms)},
    {"wiping",               HIVE_JSON_FLAG,   NODE(is_wiping)},
    {"peer_port",            HIVE_JSON_INT,    NODE(peer_port), .max = UINT16_MAX - 1},
    {"data_directory",       HIVE_JSON_STRING, NODE(data_directory)},
    {"log_path",             HIVE_JSON_STRING, NODE(log_path)},
    {"program",              HIVE_JSON_STRING, NODE(program)},
    {"host",                 HIVE_JSON_STRING, NODE(host)},
    {0},
};

static const struct hive_json_field process_fields[] = {
    {"pid",        HIVE_JSON_INT,    PROCESS(pid),        .is_required = true},
    {"started_at", HIVE_JSON_NUMBER, PROCESS(started_at), .is_required = true},
    {0},
};

static const struct hive_json_field cluster_fields[] = {
    {"name",          HIVE_JSON_TEXT,   CLUSTER(name), .is_required = true},
    {"system",        HIVE_JSON_CHOICE, CLUSTER(system_index), .names = system_names},
    {"keep",          HIVE_JSON_FLAG,   CLUSTER(keep)},
    {"created_at_ms", HIVE_JSON_NUMBER, CLUSTER(created_at_ms)},
    {"founded",       HIVE_JSON_FLAG,   CLUSTER(founded)},
    {"can_fault",     HIVE_JSON_FLAG,   CLUSTER(can_fault)},
    {"slow",          HIVE_JSON_INT,    CLUSTER(slow)},
    {"launcher",      HIVE_JSON_OBJECT, CLUSTER(launcher), .is_required = true, .fields = process_fields},
    {"supervisor",    HIVE_JSON_STRING, CLUSTER(supervisor)},
    {"nodes",         HIVE_JSON_LIST,   HIVE_JSON_LIST_AT(struct hive_cluster_file, nodes, node_count),
                                        .is_required = true, .fields = node_fields},
    {"events",        HIVE_JSON_LIST,   HIVE_JSON_LIST_AT(struct hive_cluster_file, events, event_count),
                                        .fields = hive_event_fields,
                                        .present = offsetof(struct hive_cluster_file, has_events)},
    {0},
};
/* clang-format on */

void hive_cluster_file_node_finish(struct hive_cluster_file_node *node)
{
    hive_json_finish(node_fields, node);
    *node = (struct hive_cluster_file_node){0};
}

void hive_cluster_file_finish(struct hive_cluster_file *cluster_file)
{
    hive_json_finish(cluster_fields, cluster_file);
    free(cluster_file->directory);
    *cluster_file = (struct hive_cluster_file){0};
}

void hive_cluster_file_place(const struct hive_cluster_file *cluster_file,
                             struct hive_cluster_file_node *node)
{
    free(node->data_directory);
    free(node->log_path);
    node->data_directory = hive_format("%s/data/%s", cluster_file->directory, node->name);
    node->log_path = hive_format("%s/logs/%s.log", cluster_file->directory, node->name);
}

/* Names and addresses are printed, and become parts of paths and URLs. */
static int check_nodes(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    struct hive_address address;
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
        if (!hive_is_name(node->name))
            return hive_error_set(error, -EINVAL, "'%s' is not the name of a node", node->name);
        if (hive_address_parse(node->address, &address, error))
            return -EINVAL;
    }
    return 0;
}

/* Reads the content of the file into `cluster_file`, whose directory is set already. */
static int read_cluster_file(const struct hive_buffer *content, struct hive_cluster_file *cluster_file,
                             struct hive_error *error)
{
    int64_t version;
    cJSON *json = hive_json_parse_object(content->data, content->size, error);
    int result = json ? hive_json_int(json, "version", FILE_VERSION, INT64_MAX, &version, error) : -EINVAL;
    bool is_newer = !result && version > FILE_VERSION;
    if (!result && !is_newer)
        result = hive_json_read(json, cluster_fields, cluster_file, error);
    if (!result)
        result = check_nodes(cluster_file, error);
    cJSON_Delete(json);
    return is_newer ? -ENOTSUP : result ? -EINVAL : 0;
}

int hive_cluster_file_load(const char *name, struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    *cluster_file = (struct hive_cluster_file){0};
    char *state = hive_file_state_directory(error);
    if (!state)
        return -ENOENT;

    struct hive_buffer content = {0};
    cluster_file->directory = hive_format("%s/%s", state, name);
    char *path = hive_cluster_file_path(cluster_file, FILE_NAME);
    int result =
        hive_is_name(name) ? hive_file_read(path, HIVE_CLUSTER_FILE_BYTES, &content, error) : -ENOENT;
    if (result == -ENOENT) {
        clusters_unknown(name, error);
        goto out;
    }
    if (!result)
        result = read_cluster_file(&content, cluster_file, error);
    if (result == -EINVAL)
        hive_error_prefix(error, result,
                          "the cluster file %s is damaged (repair it, or delete its directory with the data)",
                          path);
    else if (result == -ENOTSUP)
        hive_error_set(error, result, "a newer version of Hive has written %s: use that version", path);
    if (result)
        goto out;

    /* The directory may be a copy, or have been moved: then the name and paths in the file are others. The
     * user has named it then, so it is kept. */
    cluster_file->keep |= strcmp(cluster_file->name, name) != 0;
    snprintf(cluster_file->name, sizeof cluster_file->name, "%s", name);
    for (size_t i = 0; i < cluster_file->node_count; i++)
        hive_cluster_file_place(cluster_file, &cluster_file->nodes[i]);

out:
    if (result)
        hive_cluster_file_finish(cluster_file);
    hive_buffer_finish(&content);
    free(path);
    free(state);
    return result;
}

char *hive_cluster_file_node_json(const struct hive_cluster_file_node *node)
{
    struct hive_buffer json = {0};
    json_append_struct(&json, node_fields, node);
    return hive_buffer_take(&json);
}

char *hive_cluster_file_json(const struct hive_cluster_file *cluster_file)
{
    struct hive_buffer json = {0};
    hive_buffer_format(&json, "{\"version\":%d", FILE_VERSION);
    hive_json_append_fields(&json, cluster_fields, NULL, cluster_file);
    hive_buffer_append_text(&json, "}");
    return hive_buffer_take(&json);
}

int hive_cluster_file_save(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    char *path = hive_cluster_file_path(cluster_file, FILE_NAME);
    char *json = hive_cluster_file_json(cluster_file);
    int result = hive_file_write(path, json, strlen(json), 0600, error);
    free(json);
    free(path);
    return result;
}

bool hive_cluster_file_is_running(const struct hive_cluster_file *cluster_file)
{
    return hive_process_is_alive(cluster_file->launcher);
}

struct hive_cluster_file_node *hive_cluster_file_node(const struct hive_cluster_file *cluster_file,
                                                      const char *name)
{
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (strcasecmp(cluster_file->nodes[i].name, name) == 0)
            return &cluster_file->nodes[i];
    return NULL;
}

const char *hive_cluster_file_name_of(const struct hive_cluster_file *cluster_file, const char *address)
{
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (strcmp(cluster_file->nodes[i].address, address) == 0)
            return cluster_file->nodes[i].name;
    return address;
}

char *hive_cluster_file_path(const struct hive_cluster_file *cluster_file, const char *part)
{
    return hive_format("%s/%s", cluster_file->directory, part);
}

int hive_cluster_file_token(const struct hive_cluster_file *cluster_file, char token[HIVE_TOKEN_BYTES],
                            struct hive_error *error)
{
    char *path = hive_cluster_file_path(cluster_file, "token");
    int result = hive_token_read(path, token, error);
    free(path);
    return result;
}

int hive_cluster_file_trust(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    char *path = hive_cluster_file_path(cluster_file, HIVE_CLUSTER_AUTHORITY);
    int result = hive_tls_trust(access(path, F_OK) == 0 ? path : NULL, error);
    free(path);
    return result;
}

void hive_cluster_file_node_key(const struct hive_cluster_file_node *node, const char *token,
                                char key[HIVE_TOKEN_BYTES])
{
    if (*token && node->role == HIVE_ROLE_DRONE)
        hive_drone_key(token, node->name, key);
    else
        snprintf(key, HIVE_TOKEN_BYTES, "%s", token);
}
