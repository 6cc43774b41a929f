/* Reads the files that a node of this machine keeps for clients (see node/identity.c). */
#include "client/joined.h"

#include <errno.h>
#include <unistd.h>

#include "base/text.h"
#include "client/address_list.h"
#include "hive/cluster_file.h"
#include "hive/file.h"
#include "hive/memory.h"

#define JOINED_BYTES   ((size_t)64 * 1024)
#define SERVICE_JOINED JOINED_SERVICE_HOME "/.local/state/hive/" HIVE_JOINED

char *joined_path(const char *name)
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

int joined_take_addresses(struct hive_target *target, struct hive_error *error)
{
    struct hive_buffer list = {0};
    char *path = joined_path("connect");
    int result = path ? hive_text_read(path, JOINED_BYTES, &list, error) : -ENOENT;
    struct hive_lines lines = {.name = path, .rest = list.data};
    for (char *line; !result && (line = hive_lines_next(&lines));)
        if (address_list_parse(target, "the list of queens", line, error))
            result = hive_lines_locate(&lines, -EINVAL, error);
    if (!result && !target->count)
        result = hive_error_set(error, -EINVAL, "%s contains no address: write HOST:PORT", path);
    hive_lines_finish(&lines);
    hive_buffer_finish(&list);
    free(path);
    return result;
}

char *joined_format_queens(void)
{
    struct hive_target target = {0};
    struct hive_buffer queens = {0};
    int result = joined_take_addresses(&target, NULL);
    for (size_t i = 0; i < target.count; i++)
        hive_buffer_format(&queens, "%s%s", i ? "," : "", target.addresses[i]);
    if (!target.count && result != -ENOENT) /* the cluster exists, but its list of queens cannot be read */
        hive_buffer_append_text(&queens, "HOST:PORT");
    hive_target_finish(&target);
    return queens.data;
}

static bool is_set(const char *variable)
{
    const char *value = getenv(variable);
    return value && *value;
}

/* Returns true if a queen's service has run on this machine, and this user may not read its files. The
 * service's cluster is then found only with sudo, and a user who forgets sudo gets a launcher's cluster. */
static bool has_closed_service(void)
{
    return access(SERVICE_JOINED, R_OK) < 0 && errno == EACCES;
}

char *joined_describe_choice(const char *named, const char *taken)
{
    if (named || is_set("HIVE_CONNECT") || is_set("HIVE_CLUSTER") || hive_cluster_file_of_task())
        return NULL;
    char *queens = joined_format_queens();
    if (!queens && has_closed_service())
        return hive_format("using the launcher's cluster %s, not that of the service hive-queen. Choose the "
                           "service's with sudo, or the launcher's with --cluster %s",
                           taken, taken);
    if (!queens)
        return NULL;
    char *text = hive_format("using the launcher's cluster %s, not the one that this machine has joined. "
                             "Choose the joined one with --connect %s, or the launcher's with --cluster %s",
                             taken, queens, taken);
    free(queens);
    return text;
}

char *joined_describe_start(const char *started)
{
    char *queens = joined_format_queens();
    if (!queens && has_closed_service())
        return hive_format("without sudo, hive and hivetop now use %s, not the cluster of the service "
                           "hive-queen",
                           started);
    if (!queens)
        return NULL;
    char *text =
        hive_format("%s takes the place of the cluster that this machine has joined. Until 'launcher "
                    "stop --cluster %s', hive and hivetop reach the joined one only with --connect %s, also "
                    "from cron",
                    started, started, queens);
    free(queens);
    return text;
}
