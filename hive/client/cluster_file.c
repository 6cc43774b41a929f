/* The cluster state file: one JSON file per local cluster, by which the programs find it. Here is its
 * content, and how it is read and written. */
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <strings.h>
#include <unistd.h>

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

/* -ENOENT: there is no cluster NAME; the message lists those there are. */
static int hive_clusters_unknown(const char *name, struct hive_error *error);

#define FILE_NAME    "cluster.json"
#define FILE_VERSION 1

const char *const hive_role_names[] = {"queen", "drone", NULL};
const char *const hive_node_state_names[] = {"starting", "running", "paused", "stopped", "dead", NULL};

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
        hive_clusters_unknown(name, error);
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
    hive_buffer_append_text(&json, "{");
    hive_json_append_fields(&json, node_fields, NULL, node);
    hive_buffer_append_text(&json, "}");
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
        if (strcmp(cluster_file->nodes[i].name, name) == 0)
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

/* ---- clusters ---- */

/* Lists the local clusters, and chooses one if none was named, so that `hivetop` and `hive status` need no
 * arguments if only one cluster runs. */

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void free_names(char **names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(names[i]);
    free(names);
}

static void join(struct hive_buffer *list, const char *name)
{
    hive_buffer_format(list, "%s%s", list->size ? ", " : "", name);
}

int hive_cluster_file_names(char ***names, size_t *count, struct hive_error *error)
{
    *names = NULL;
    *count = 0;
    char *state = hive_file_state_directory(error);
    if (!state)
        return -ENOENT;

    int result = 0;
    DIR *directory = opendir(state);
    if (!directory) {
        if (errno != ENOENT) /* no cluster was ever started here */
            result = hive_error_set(error, -errno, "cannot list %s: %s", state, strerror(errno));
        goto out;
    }
    for (struct dirent *entry; (entry = readdir(directory));) {
        if (!hive_is_name(entry->d_name))
            continue;
        char *path = hive_format("%s/%s/cluster.json", state, entry->d_name);
        if (access(path, F_OK) == 0) {
            *names = hive_realloc(*names, *count + 1, sizeof **names);
            (*names)[(*count)++] = hive_strdup(entry->d_name);
        }
        free(path);
    }
    closedir(directory);
    if (*count)
        qsort(*names, *count, sizeof **names, compare_names);

out:
    free(state);
    return result;
}

static int hive_clusters_unknown(const char *name, struct hive_error *error)
{
    char **names;
    size_t count;
    if (hive_cluster_file_names(&names, &count, error))
        return -ENOENT;
    struct hive_buffer list = {0};
    for (size_t i = 0; i < count; i++)
        join(&list, names[i]);
    if (count)
        hive_error_set(error, -ENOENT, "there is no cluster named '%.80s'; there are: %s", name, list.data);
    else
        hive_error_set(error, -ENOENT,
                       "there is no cluster named '%.80s': start one with 'launcher --name NAME'", name);
    hive_buffer_finish(&list);
    free_names(names, count);
    return -ENOENT;
}

bool hive_cluster_file_offer(const char *kind, const char *prefix)
{
    static const struct {
        const char *kind;
        bool is_address, has_drones;
    } kinds[] = {{"node", false, true},
                 {"queen-name", false, false},
                 {"address", true, true},
                 {"queen-address", true, false}};
    char **names;
    size_t count, i = 0, known = sizeof kinds / sizeof *kinds;
    bool is_cluster = strcmp(kind, "cluster") == 0;
    while (i < known && strcmp(kinds[i].kind, kind) != 0)
        i++;
    if (i == known && !is_cluster)
        return false;
    hive_cluster_file_names(&names, &count, NULL);
    for (size_t j = 0; j < count; j++) {
        struct hive_cluster_file file = {0};
        if (is_cluster)
            printf("%s%s\t\n", prefix, names[j]);
        else
            hive_cluster_file_load(names[j], &file, NULL);
        for (size_t k = 0; k < file.node_count; k++) {
            const struct hive_cluster_file_node *node = &file.nodes[k];
            if (kinds[i].has_drones || node->role == HIVE_ROLE_QUEEN)
                printf("%s%s\t\n", prefix, kinds[i].is_address ? node->address : node->name);
        }
        hive_cluster_file_finish(&file);
    }
    free_names(names, count);
    return true;
}

static int load_running(const char *cluster, struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    int result = hive_cluster_file_load(cluster, cluster_file, error);
    if (result || hive_cluster_file_is_running(cluster_file))
        return result;
    bool is_kept = cluster_file->keep;
    hive_cluster_file_finish(cluster_file);
    return is_kept ? hive_error_set(error, -ENOENT,
                                    "cluster %s is not running: start it with 'launcher --name %s'", cluster,
                                    cluster)
                   : hive_error_set(error, -ENOENT,
                                    "cluster %s has ended with its launcher: 'launcher' starts a new one",
                                    cluster);
}

int hive_cluster_file_find_running(const char *name, struct hive_cluster_file *cluster_file,
                                   struct hive_error *error)
{
    *cluster_file = (struct hive_cluster_file){0};
    if (name && !*name)
        return hive_error_set(error, -EINVAL, "--cluster is empty, perhaps a variable that is not set");
    const char *chosen = name ? name : getenv("HIVE_CLUSTER");
    if (chosen && *chosen) {
        int result = load_running(chosen, cluster_file, error);
        return result && !name ? hive_error_prefix(error, result, "$HIVE_CLUSTER") : result;
    }
    char **names;
    size_t count, running = 0;
    int result = hive_cluster_file_names(&names, &count, error);
    if (result)
        return result;

    struct hive_buffer list = {0}, kept = {0};
    struct hive_error damage = {{0}};
    for (size_t i = 0; i < count; i++) {
        struct hive_cluster_file candidate;
        struct hive_error failure = {{0}};
        int loaded = hive_cluster_file_load(names[i], &candidate, &failure);
        if (loaded == -ENOENT) /* removed since it was listed */
            continue;
        if (loaded) {
            damage = failure;
            continue;
        }
        if (hive_cluster_file_is_running(&candidate)) {
            join(&list, candidate.name);
            if (running++ == 0) {
                *cluster_file = candidate;
                continue;
            }
        } else if (candidate.keep) {
            join(&kept, candidate.name);
        }
        hive_cluster_file_finish(&candidate);
    }

    if (running == 0 && kept.size)
        result = hive_error_set(
            error, -ENOENT,
            "no cluster of 'launcher' is running for this user: 'launcher --name NAME' starts one of these "
            "again: %s; or give the address of a queen with --connect HOST:PORT%s%s",
            kept.data, damage.message[0] ? "; and " : "", damage.message);
    else if (running == 0)
        result = hive_error_set(
            error, -ENOENT,
            "no cluster of 'launcher' is running for this user: start one with 'launcher --queens 5 --drones "
            "3', or give the address of a queen with --connect HOST:PORT%s%s",
            damage.message[0] ? "; and " : "", damage.message);
    else if (running > 1) {
        hive_cluster_file_finish(cluster_file);
        result = hive_error_set(error, -EEXIST,
                                "several clusters are running: choose one with --cluster NAME, or for all "
                                "commands with HIVE_CLUSTER: %s",
                                list.data);
    }
    hive_buffer_finish(&kept);
    hive_buffer_finish(&list);
    free_names(names, count);
    return result;
}

static bool has_task_started_cluster(void)
{
    const char *supervisor = getenv("HIVE_SUPERVISOR");
    char **names;
    size_t count;
    bool is_found = false;
    if (!supervisor || hive_cluster_file_names(&names, &count, NULL))
        return false;
    for (size_t i = 0; i < count && !is_found; i++) {
        struct hive_cluster_file file;
        is_found = !hive_cluster_file_load(names[i], &file, NULL) && file.supervisor &&
                   strcmp(file.supervisor, supervisor) == 0 && hive_cluster_file_is_running(&file);
        hive_cluster_file_finish(&file);
    }
    free_names(names, count);
    return is_found;
}

const char *hive_cluster_file_of_task(void)
{
    const char *directory = getenv("HIVE_TASK_CLUSTER"), *chosen = getenv("HIVE_CLUSTER");
    const char *slash = directory ? strrchr(directory, '/') : NULL;
    if (!slash || (chosen && *chosen))
        return NULL;
    char *state = hive_file_state_directory(NULL), *expected = hive_format("%s%s", state ? state : "", slash);
    bool is_in_state = state && strcmp(directory, expected) == 0;
    free(expected);
    free(state);
    return is_in_state && !has_task_started_cluster() ? slash + 1 : NULL;
}

/* ---- target ---- */

/* Finds the cluster by the command line, the environment, or the local cluster that is running: in this
 * order. */

#define JOINED_BYTES      ((size_t)64 * 1024)
#define TARGET_SEPARATORS ", \t\n"

static int add_address(struct hive_target *target, const char *source, const char *text,
                       struct hive_error *error)
{
    struct hive_address address;
    int result = hive_address_parse(text, &address, error);
    if (!result && !address.port)
        result = hive_error_set(error, -EINVAL, "'%.200s' has no port to connect to", text);
    if (result)
        return hive_error_prefix(error, result, "%s", source);
    /* As nodes do. Some versions of curl try ::1 first, where another user can listen, and pass on requests
     * that were signed for "localhost". */
    if (strcasecmp(address.host, "localhost") == 0)
        snprintf(address.host, sizeof address.host, "127.0.0.1");
    target->addresses = hive_realloc(target->addresses, target->count + 1, sizeof *target->addresses);
    hive_address_format(&address, target->addresses[target->count++]);
    return 0;
}

static int take_list(struct hive_target *target, const struct hive_strings *list, struct hive_error *error)
{
    int result = 0;
    for (size_t i = 0; i < list->count && !result; i++)
        result = add_address(target, "--connect", list->items[i], error);
    return result;
}

static int take_environment(struct hive_target *target, const char *list, struct hive_error *error)
{
    int result = 0;
    char *copy = hive_strdup(list), *rest;
    for (char *text = strtok_r(copy, TARGET_SEPARATORS, &rest); text && !result;
         text = strtok_r(NULL, TARGET_SEPARATORS, &rest))
        result = add_address(target, "$HIVE_CONNECT", text, error);
    free(copy);
    if (!result && !target->count)
        result =
            hive_error_set(error, -EINVAL, "$HIVE_CONNECT contains no address: write HOST:PORT, or unset it");
    return result;
}

/* The queens of a local cluster. Running ones come first, since the others cost time. */
static int take_queens(struct hive_target *target, const struct hive_cluster_file *cluster_file,
                       struct hive_error *error)
{
    int result = 0;
    for (int running = 1; running >= 0; running--)
        for (size_t i = 0; i < cluster_file->node_count && !result; i++) {
            const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
            if (node->role == HIVE_ROLE_QUEEN && (node->state == HIVE_NODE_RUNNING) == running)
                result = add_address(target, cluster_file->name, node->address, error);
        }
    if (!result && !target->count)
        result = hive_error_set(error, -ENOENT, "the cluster '%s' has no queens", cluster_file->name);
    return result;
}

/* Addresses (unless there are some already) and token of a local cluster. */
static int take_cluster_file(struct hive_target *target, const char *cluster, struct hive_error *error)
{
    struct hive_cluster_file cluster_file;
    int result = hive_cluster_file_find_running(cluster, &cluster_file, error);
    if (result)
        return result;
    if (!target->count)
        result = take_queens(target, &cluster_file, error);
    if (!result) {
        result = hive_cluster_file_token(&cluster_file, target->token, error);
        if (result == -ENOENT) /* a cluster without a token is a cluster too */
            result = 0;
    }
    if (!result)
        result = hive_cluster_file_trust(&cluster_file, error);
    hive_cluster_file_finish(&cluster_file);
    return result;
}

/* The same for hive-queen.service, whose user has its home there. Only root can read it. */
#define SERVICE_HOME   "/var/lib/hive"
#define SERVICE_JOINED SERVICE_HOME "/.local/state/hive/" HIVE_JOINED

/* The path of a file of the cluster that this machine has joined, or NULL if it has joined none. The caller
 * owns it. If this user may not read the file, the path is returned anyway, so that the caller reports this
 * error. */
static char *joined_path(const char *name)
{
    char *state = hive_file_state_directory(NULL), *own = hive_format("%s/" HIVE_JOINED, state ? state : "");
    bool is_service = access(own, F_OK) && !access(SERVICE_JOINED, R_OK);
    char *path = hive_format("%s/%s", is_service ? SERVICE_JOINED : own, name);
    if (access(path, R_OK) && errno != EACCES) {
        free(path);
        path = NULL;
    }
    free(own);
    free(state);
    return path;
}

/* True if all addresses are on loopback. The name of a machine is not, although it can be an alias of a
 * loopback address there: other machines use it, too. */
static bool is_on_loopback(const struct hive_target *target)
{
    bool is_loopback = true;
    for (size_t i = 0; i < target->count && is_loopback; i++) {
        struct hive_address address;
        struct sockaddr_storage resolved;
        struct in6_addr ignored;
        socklen_t bytes;
        is_loopback = !hive_address_parse(target->addresses[i], &address, NULL) &&
                      (inet_pton(AF_INET, address.host, &ignored) == 1 ||
                       inet_pton(AF_INET6, address.host, &ignored) == 1) &&
                      !hive_address_resolve(&address, &resolved, &bytes, NULL) &&
                      hive_address_is_loopback(&resolved);
    }
    return is_loopback;
}

/* For a cluster that is not local: the token and the authority. Both come from the environment, or from the
 * files of the cluster that this machine has joined. Clients need no certificate of their own: they sign
 * their requests. */
static int take_credentials(struct hive_target *target, bool is_joined, struct hive_error *error)
{
    const char *given = getenv("HIVE_TLS_CA");
    char *authority =
        given || (!is_joined && is_on_loopback(target)) ? hive_strdup(given) : joined_path("ca.pem");
    char *token = !given && authority ? joined_path("token") : NULL;
    int result = hive_token_of_environment(target->token, error);
    if (hive_join_token_begins(target->token)) /* for a node that is started in the same shell */
        target->token[0] = '\0';
    if (!result && authority && *authority)
        result = hive_tls_use(&(struct hive_tls_files){.ca = authority}, error);
    if (result && given && *given)
        hive_error_prefix(error, result, "$HIVE_TLS_CA");
    if (!result && token && !*target->token)
        result = hive_token_read(token, target->token, error);
    free(authority);
    free(token);
    return result;
}

/* If no local cluster runs, takes the queens of the cluster that this machine has joined. -ENOENT: it has
 * joined none, and `error` is unchanged. */
static int take_joined_addresses(struct hive_target *target, struct hive_error *error)
{
    struct hive_buffer list = {0};
    char *path = joined_path("connect");
    int result = path ? hive_file_read(path, JOINED_BYTES, &list, error) : -ENOENT;
    if (!result)
        result = take_environment(target, list.data, error);
    hive_buffer_finish(&list);
    free(path);
    return result;
}

int hive_target_find(const struct hive_strings *connect, const char *cluster, struct hive_target *target,
                     struct hive_error *error)
{
    *target = (struct hive_target){0};
    const char *environment = getenv("HIVE_CONNECT");
    bool is_named = cluster, is_joined = false;
    int result = 0;
    if (connect && connect->count)
        result = take_list(target, connect, error);
    else if (!is_named && environment && *environment)
        result = take_environment(target, environment, error);

    bool is_local = is_named || !target->count;
    if (is_local && !is_named)
        cluster = hive_cluster_file_of_task();
    if (!result && is_local)
        result = take_cluster_file(target, cluster, error);
    if (result == -ENOENT && !cluster && !getenv("HIVE_CLUSTER")) {
        result = take_joined_addresses(target, error);
        is_local = result;
        is_joined = !result;
        struct hive_error other = error ? *error : (struct hive_error){0};
        if (result == -ENOENT && error && !access(SERVICE_HOME, F_OK))
            hive_error_set(error, result,
                           "%s. For the queen that is a service here, use --connect 127.0.0.1:8080, or 'sudo "
                           "hive' if its cluster has several machines",
                           other.message);
    }
    if (!is_local && !result)
        result = take_credentials(target, is_joined, error);
    if (result)
        hive_target_finish(target);
    return result;
}

void hive_target_prefer(struct hive_target *target, const char *address)
{
    size_t place = 0;
    while (place < target->count && strcmp(target->addresses[place], address) != 0)
        place++;
    if (place == target->count)
        target->addresses = hive_realloc(target->addresses, ++target->count, sizeof *target->addresses);
    memmove(target->addresses + 1, target->addresses, place * sizeof *target->addresses);
    snprintf(target->addresses[0], sizeof *target->addresses, "%s", address);
}

void hive_target_finish(struct hive_target *target)
{
    free(target->addresses);
    *target = (struct hive_target){0};
}
