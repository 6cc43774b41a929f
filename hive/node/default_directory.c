/* Chooses the data directory of a node that has no --data-dir. A default directory is named after the node's
 * first address, nodes/HOST_PORT. If the machine has a new address, the node continues in the directory that
 * it has left behind. That directory is not renamed, since programs may be running in it. */
#include "node/default_directory.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/file.h"
#include "hive/certificate.h"
#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "reports/drone_features.h"
#include "security/authority.h"
#include "store/directory.h"

static bool is_locked(const char *directory, const char *name)
{
    char *path = hive_format("%s/%s", directory, name);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    bool result = file >= 0 && flock(file, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK;
    if (file >= 0)
        close(file);
    free(path);
    return result;
}

static bool has_data_of(const char *directory, enum hive_mode mode)
{
    if (mode == HIVE_MODE_QUEEN)
        return file_exists_in(directory, DIRECTORY_IDENTITY_NAME);
    return file_exists_in(directory, DRONE_STORE_FOLDER) ||
           (file_exists_in(directory, "tls/node.pem") && !file_exists_in(directory, "tls/ca-key.pem"));
}

/* Returns true if the certificate authority saved in the directory is the one that the join token names. */
static bool is_of_cluster(const char *directory, const struct hive_join_token *token)
{
    char *authority, digest[HIVE_DIGEST_BYTES], *path = hive_format("%s/tls/ca.pem", directory);
    bool is_same = !identity_load(path, &authority, NULL) &&
                   !hive_certificate_digest(authority, digest, NULL) && !strcmp(digest, token->authority);
    free(authority);
    free(path);
    return is_same;
}

/* Returns true if a node that joins with `token` may continue in the directory. After a leak, the operator
 * deletes a drone's certificates, and the drone needs the rest of its directory. */
static bool fits_token(const struct node_config *config, const char *directory,
                       const struct hive_join_token *token)
{
    if (is_of_cluster(directory, token))
        return true;
    if (config->mode == HIVE_MODE_QUEEN)
        return false;
    if (!file_exists_in(directory, "tls/ca.pem"))
        return true;
    hive_log_warning("not using the data of an earlier address, which has another CA than the token",
                     LOG_S("directory", directory),
                     LOG_S("advice",
                           "if the cluster's secrets were replaced, stop this drone, delete only tls "
                           "in that directory, and give the directory as --data-dir"));
    return false;
}

/* Returns true if the directory has the data of a stopped node that the same command could have started. */
static bool fits(const struct node_config *config, const char *directory)
{
    const struct identity *identity = config->identity;
    if (!has_data_of(directory, config->mode))
        return false;
    if (identity && identity->joining && !fits_token(config, directory, identity->joining))
        return false;
    if (config->restore && !file_exists_in(directory, "restored-from"))
        return false;
    return !is_locked(directory, "tls/lock") && !is_locked(directory, DIRECTORY_LOCK_NAME) &&
           !is_locked(directory, "tasks/lock");
}

/* Parses `text` into `address`, and returns true if it is an address that can change with the network: a
 * numeric one that is not loopback. Host names and loopback addresses do not change. */
static bool can_change(const char *text, struct hive_address *address)
{
    struct in6_addr number;
    return !hive_address_parse(text, address, NULL) && !hive_address_text_is_loopback(text) &&
           (inet_pton(AF_INET, address->host, &number) == 1 ||
            inet_pton(AF_INET6, address->host, &number) == 1);
}

/* Returns true if a node that has the address `own` now can have had the address in the directory name
 * `name`. If an option chose the address, other present addresses of this machine do not count, since users
 * can run a node on each of them. */
static bool is_former_address(const char *name, const struct hive_address *own, bool is_address_chosen)
{
    char text[HIVE_ADDRESS_BYTES], source[HIVE_ADDRESS_BYTES];
    struct hive_address former;
    const char *port = strrchr(name, '_');
    if (!port)
        return false;
    snprintf(text, sizeof text, "%.*s:%s", (int)(port - name), name, port + 1);
    if (!can_change(text, &former) || former.port != own->port)
        return false;
    bool is_still_here = !hive_address_toward(&former, source, NULL) && strcmp(source, former.host) == 0;
    return !is_still_here || !is_address_chosen;
}

/* Appends to `found` the directories below `nodes` that this node can have used under an earlier address. */
static void find_former(const struct node_config *config, const char *nodes, bool is_address_chosen,
                        struct hive_strings *found)
{
    struct hive_address own;
    struct dirent **entries;
    int count = can_change(config->address, &own) ? scandir(nodes, &entries, NULL, alphasort) : -1;
    for (int i = 0; i < count; i++) {
        char *path = hive_format("%s/%s", nodes, entries[i]->d_name);
        if (is_former_address(entries[i]->d_name, &own, is_address_chosen) && fits(config, path))
            hive_strings_append(found, path, strlen(path));
        free(path);
        free(entries[i]);
    }
    if (count >= 0)
        free(entries);
}

static int refuse_choice(const struct hive_strings *found, const char *nodes, struct hive_error *error)
{
    struct hive_buffer names = {0};
    for (size_t i = 0; i < found->count; i++)
        hive_buffer_format(&names, "%s%s", i ? ", " : "", strrchr(found->items[i], '/') + 1);
    hive_error_set(error, -EINVAL,
                   "this node has a new address, and several directories in %s could be its own: %s. Choose "
                   "one, or an empty one, with --data-dir",
                   nodes, names.data);
    hive_buffer_finish(&names);
    return -EINVAL;
}

static int choose(const struct node_config *config, const char *nodes, bool is_address_chosen,
                  char **directory, struct hive_error *error)
{
    struct hive_strings found = {0};
    const char *port = strrchr(config->address, ':');
    *directory = hive_format("%s/%.*s_%s", nodes, (int)(port - config->address), config->address, port + 1);
    if (!has_data_of(*directory, config->mode))
        find_former(config, nodes, is_address_chosen, &found);
    int result = found.count > 1 ? refuse_choice(&found, nodes, error) : 0;
    if (found.count == 1) {
        free(*directory);
        *directory = hive_strdup(found.items[0]);
        hive_log_info("continuing with the data of an earlier address", LOG_S("directory", *directory));
    }
    hive_strings_finish(&found);
    return result;
}

/* Checks that files in the directory `nodes` can be locked, which network file systems may not support.
 * Returns a negative errno and a message if they cannot, and otherwise 0. Any other error is left to the
 * node's own lock. */
static int check_locks(const char *nodes, struct hive_error *error)
{
    struct hive_error failure;
    char *path = hive_format("%s/.trial-%d", nodes, (int)getpid());
    int lock = hive_file_lock(path, &failure);
    if (lock >= 0)
        close(lock);
    unlink(path);
    free(path);
    if (lock != -ENOLCK && lock != -ENOSYS && lock != -EOPNOTSUPP)
        return 0;
    return hive_error_set(error, lock, "files in %s cannot be locked: %s", nodes, strerror(-lock));
}

int default_directory_find(const struct node_config *config, bool is_address_chosen, char **directory,
                           struct hive_error *error)
{
    char *state = hive_file_state_directory(error);
    if (!state)
        return hive_error_prefix(error, -ENOENT, "no directory for the log (choose one with --data-dir)");
    char *nodes = hive_format("%s/nodes", state);
    int result = hive_file_make_directories(nodes, 0700, error);
    if (!result)
        result = check_locks(nodes, error);
    if (result)
        hive_error_prefix(error, result, "no directory for this node (choose one with --data-dir)");
    else
        result = choose(config, nodes, is_address_chosen, directory, error);
    free(nodes);
    free(state);
    return result;
}
