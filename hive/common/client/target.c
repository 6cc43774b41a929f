/* Finds the cluster by the command line, the environment, or the local cluster that is running: in this
 * order. */
#include <arpa/inet.h>
#include <errno.h>
#include <unistd.h>

#include "client/address_list.h"
#include "client/joined.h"
#include "client/known_queens.h"
#include "hive/address.h"
#include "hive/api.h"
#include "hive/cluster_file.h"
#include "hive/memory.h"
#include "hive/tls.h"
#include "security/token.h"

static int take_list(struct hive_target *target, const struct hive_strings *list, struct hive_error *error)
{
    int result = 0;
    for (size_t i = 0; i < list->count && !result; i++)
        result = address_list_parse_one(target, "--connect", list->items[i], error);
    return result;
}

/* Adds the addresses of a local cluster's queens to the target. Running queens come first, since trying the
 * others costs time. */
static int take_queens(struct hive_target *target, const struct hive_cluster_file *cluster_file,
                       struct hive_error *error)
{
    int result = 0;
    for (int running = 1; running >= 0; running--)
        for (size_t i = 0; i < cluster_file->node_count && !result; i++) {
            const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
            if (node->role == HIVE_ROLE_QUEEN && (node->state == HIVE_NODE_RUNNING) == running)
                result = address_list_parse_one(target, cluster_file->name, node->address, error);
        }
    if (!result && !target->count)
        result = hive_error_set(error, -ENOENT, "the cluster '%s' has no queens", cluster_file->name);
    return result;
}

/* Gives the target the token of a running local cluster, and its addresses unless the target has some
 * already. Also trusts the cluster's certificate authority. */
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

/* Returns true if all addresses of the target are numeric loopback addresses. A host name does not count,
 * although it can be an alias of a loopback address on that machine: other machines use the name, too. */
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

/* Loads the token and the certificate authority for a cluster that is not local. Both come from the
 * environment, or from the files of the cluster that this machine has joined. Clients need no certificate of
 * their own: they sign their requests. */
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

/* Returns -EINVAL if the user has written an address with https://, but TLS is not in use. TLS depends on the
 * cluster's authority and not on the scheme, but a user who writes https:// must not get plain HTTP. */
static int check_encryption(const struct hive_strings *connect, const char *environment,
                            struct hive_error *error)
{
    size_t count = connect ? connect->count : 0;
    bool wants_tls = !count && environment && strcasestr(environment, "https://");
    for (size_t i = 0; i < count; i++)
        wants_tls |= strcasestr(connect->items[i], "https://") != NULL;
    if (!wants_tls || hive_tls_files())
        return 0;
    return hive_error_set(error, -EINVAL,
                          "https:// needs the cluster's certificate authority: set HIVE_TLS_CA "
                          "to its ca.pem, or name the launcher's cluster with --cluster");
}

/* Adds the joined cluster, if there is one, to a message that lists the clusters to choose from. */
static void mention_joined(struct hive_error *error)
{
    char *queens = error ? joined_format_queens() : NULL;
    if (queens) {
        struct hive_error choices = *error;
        hive_error_set(error, -EEXIST, "%s. For the cluster that this machine has joined, give --connect %s",
                       choices.message, queens);
    }
    free(queens);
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
        result = address_list_parse(target, "$HIVE_CONNECT", environment, error);

    bool is_local = is_named || !target->count;
    if (is_local && !is_named)
        cluster = hive_cluster_file_of_task();
    if (!result && is_local)
        result = take_cluster_file(target, cluster, error);
    if (result == -ENOENT && !cluster && !getenv("HIVE_CLUSTER")) {
        result = joined_take_addresses(target, error);
        is_local = result;
        is_joined = !result;
        struct hive_error other = error ? *error : (struct hive_error){0};
        if (result == -ENOENT && error && !access(JOINED_SERVICE_HOME, F_OK))
            hive_error_set(error, result,
                           "%s. For the queen that is a service here, use --connect 127.0.0.1:8080, or 'sudo "
                           "hive' if its cluster has several machines",
                           other.message);
    }
    if (result == -EEXIST)
        mention_joined(error);
    if (!is_local && !result)
        result = take_credentials(target, is_joined, error);
    if (!result && !is_local && !is_joined && !(connect && connect->count))
        known_queens_add(target);
    if (!result)
        result = check_encryption(connect, is_named ? NULL : environment, error);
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
