/* Checks the certificates of a node at its start, creates those of a new cluster, and renews them. */
#include "node/identity.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/join_commands.h"
#include "api/node.h"
#include "base/file.h"
#include "client/address_list.h"
#include "drone/drone.h"
#include "drone/record.h"
#include "hive/api.h"
#include "hive/certificate.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "node/join.h"
#include "queen/queen.h"
#include "store/directory.h"

/* The interval between checks whether the first queen leads. */
#define PAUSE_MS 200
/* The interval between attempts to renew a certificate, and between checks whether it has to be renewed. */
#define RETRY_MS 10000
#define CHECK_S  60
/* The interval between checks whether the queens have changed. */
#define CONNECT_MS 1000

/* ---- files ---- */

/* With this link, `hive` finds the cluster that this machine belongs to. An error is ignored. A drone does
 * not replace the link of a queen, which has more rights. */
static void link_for_clients(const struct identity *identity, bool is_queen)
{
    char *state = hive_file_state_directory(NULL);
    char *directory = realpath(identity->directory, NULL);
    if (state && directory && !hive_file_make_directories(state, 0700, NULL)) {
        char *path = hive_format("%s/" HIVE_JOINED, state), *new = hive_format("%s.%d", path, getpid());
        char *queens_key = hive_format("%s/ca-key.pem", path);
        int lock = open(state, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        flock(lock, LOCK_EX); /* a queen and a drone may start at the same time */
        if ((is_queen || access(queens_key, F_OK)) && (symlink(directory, new) || rename(new, path)))
            unlink(new);
        if (lock >= 0)
            close(lock);
        free(queens_key);
        free(path);
        free(new);
    }
    free(state);
    free(directory);
}

/* With all queens, `hive` on this machine works while some are down. `queen`: this node's, if it runs. */
static int save_addresses(const struct identity *identity, const struct node_config *config,
                          struct queen *queen, struct hive_error *error)
{
    struct raft_configuration members = {0};
    struct drone_record record;
    struct hive_strings queens = {0};
    struct hive_buffer text = {0};
    if (queen)
        queen_members(queen, &members, NULL);
    if (config->mode == HIVE_MODE_QUEEN)
        address_list_add(&queens, config->address);
    for (size_t i = 0; i < members.count; i++)
        address_list_add(&queens, members.members[i].address);
    drone_record_load(queen ? NULL : config->data_directory, &config->queens, &record);
    address_list_merge(&queens, &record.members);
    if (!members.count && !record.members.count) /* otherwise these may have left the cluster */
        join_list_known_queens(config, &queens);
    drone_record_finish(&record);
    for (size_t i = 0; i < queens.count; i++)
        hive_buffer_format(&text, "%s\n", queens.items[i]);
    int result = identity_save(identity->connect, text.data ? text.data : "", error);
    hive_strings_finish(&queens);
    hive_buffer_finish(&text);
    return result;
}

/* After an error, the next round tries again. */
static void update_addresses(uv_timer_t *timer)
{
    const struct node *node = timer->data;
    save_addresses(node->config->identity, node->config, node->queen, NULL);
}

/* ---- certificates ---- */

/* A queen signs its own certificate. */
static int issue_own(const struct identity *identity, const struct node_config *config,
                     struct hive_error *error)
{
    struct hive_buffer request = {0}, certificate = {0};
    char host[HIVE_ADDRESS_BYTES], *key;
    join_own_host(config, host);
    int result = identity_load(identity->key, &key, error);
    if (!result)
        result = hive_certificate_request(key, &request, error);
    if (!result)
        result = identity_issue(identity, request.data, (const char *const[]){IDENTITY_QUEEN_HOSTS(host)},
                                false, &certificate, error);
    if (!result)
        result = identity_save(identity->certificate, certificate.data, error);
    hive_buffer_finish(&request);
    hive_buffer_finish(&certificate);
    free(key);
    return result;
}

/* ---- a new cluster ---- */

static int create_cluster(struct identity *identity, const struct node_config *config,
                          struct hive_error *error)
{
    unlink(identity->joined); /* of an attempt that was refused */
    int result = identity_create_secrets(identity, config->token, error);
    if (!result)
        result = identity_create_key(identity->key, error);
    if (!result)
        result = issue_own(identity, config, error);
    identity->is_first = !result;
    return result;
}

/* If the authority and its key are already in the directory of each queen, the first queens can be started
 * together without tokens, as on Kubernetes. The same is true if a queen has lost only its certificate: with
 * a new authority, it would no longer belong to its cluster. */
static bool has_authority(const struct identity *identity, const struct node_config *config)
{
    return config->mode == HIVE_MODE_QUEEN && (*config->token || access(identity->token, R_OK) == 0) &&
           access(identity->authority, R_OK) == 0 && access(identity->authority_key, R_OK) == 0;
}

/* ---- the start ---- */

static struct hive_tls_files files_of(const struct identity *identity)
{
    return (struct hive_tls_files){
        .ca = identity->authority, .certificate = identity->certificate, .key = identity->key};
}

static int64_t fresh_s_of(const struct identity *identity, const struct node_config *config,
                          struct hive_error *error)
{
    char *certificate, host[HIVE_ADDRESS_BYTES];
    join_own_host(config, host);
    int result = identity_load(identity->certificate, &certificate, error);
    int64_t fresh_s = result ? result : hive_certificate_fresh_s(certificate, host);
    free(certificate);
    return fresh_s;
}

/* Returns for how many seconds the certificate need not be renewed, or an error. 0: the new one must be
 * renewed, too, since a clock is wrong. `is_forced`: it is renewed in any case. */
static int64_t renew(const struct identity *identity, const struct node_config *config, bool is_forced,
                     struct hive_error *error)
{
    int64_t fresh_s = fresh_s_of(identity, config, error);
    if (fresh_s && !is_forced)
        return fresh_s;
    int result = config->mode == HIVE_MODE_QUEEN
                     ? issue_own(identity, config, error)
                     : join_ask_for_certificate(identity, config, config->token, error);
    const struct hive_tls_files files = files_of(identity);
    if (!result)
        result = hive_tls_use(&files, error);
    if (result)
        return result;
    fresh_s = fresh_s_of(identity, config, error);
    if (fresh_s)
        hive_log_info("certificate renewed");
    else
        hive_error_set(error, 0, "the new one is not valid by the clock of this machine: compare the clocks");
    return fresh_s;
}

/* Logs each reason once, as the node tries again and again. */
static void log_failure(struct identity *identity, const struct hive_error *error)
{
    if (strcmp(identity->logged, error->message) == 0)
        return;
    hive_log_warning("certificate not renewed yet", LOG_S("reason", error->message));
    snprintf(identity->logged, sizeof identity->logged, "%s", error->message);
}

/* Returns true if the certificate in the file has expired, or cannot be read. */
static bool has_expired(const char *path)
{
    char *certificate;
    bool is_over = identity_load(path, &certificate, NULL) || hive_certificate_has_expired(certificate);
    free(certificate);
    return is_over;
}

/* An expired certificate would be rejected, so the node requests a new one without showing it. A drone always
 * does, because the cluster's token may be changing: then it gets a new key, too. */
static int renew_at_start(struct identity *identity, const struct node_config *config,
                          struct hive_error *error)
{
    bool must_ask = config->mode != HIVE_MODE_QUEEN && !identity->has_asked;
    int result = hive_tls_use(&(struct hive_tls_files){.ca = identity->authority}, error);
    int64_t fresh_s = result ? result : renew(identity, config, must_ask, error);
    if (must_ask && fresh_s >= 0) {
        identity->has_asked = true;
        return hive_token_read(identity->token, config->token, error);
    }
    if (fresh_s >= 0)
        return 0;
    if (has_expired(identity->authority))
        return 0; /* the caller's hive_tls_use reports this cause */
    if (has_expired(identity->certificate))
        return hive_error_prefix(error, (int)fresh_s, "the certificate has expired, and cannot be renewed");
    log_failure(identity, error);
    return 0;
}

/* The node was started with a token, but has certificates already. */
static int check_cluster(const struct identity *identity, const struct node_config *config,
                         struct hive_error *error)
{
    char *authority, digest[HIVE_DIGEST_BYTES];
    int result = identity_load(identity->authority, &authority, error);
    if (!result)
        result = hive_certificate_digest(authority, digest, error);
    free(authority);
    if (result || !identity->joining || strcmp(digest, identity->joining->authority) == 0)
        return result;
    if (config->mode == HIVE_MODE_QUEEN)
        return hive_error_set(error, -EEXIST,
                              "%s belongs to another cluster than the token, or one of them is from before "
                              "the secrets were replaced: see " REPLACE_SECRETS_PAGE
                              ". A member needs no token. To join another cluster, use another --data-dir",
                              config->data_directory);
    return hive_error_set(error, -EEXIST,
                          "%s belongs to another cluster than the token, or the secrets were replaced. If "
                          "they were, delete only %s, and use the new token: see " REPLACE_SECRETS_PAGE
                          ". To join another cluster, use another --data-dir",
                          config->data_directory, identity->directory);
}

static bool has_run(const struct node_config *config)
{
    return file_exists_in(config->data_directory, DIRECTORY_IDENTITY_NAME);
}

/* Only queens have the authority's key, and they get it before their certificate. */
static int check_kind(const struct identity *identity, const struct node_config *config,
                      struct hive_error *error)
{
    bool is_queen = config->mode == HIVE_MODE_QUEEN, has_key = access(identity->authority_key, F_OK) == 0;
    if (!is_queen && has_key)
        return hive_error_set(error, -EEXIST,
                              "%s is the data directory of a queen: give this drone another --data-dir",
                              config->data_directory);
    if (is_queen && !has_key && !has_run(config) && access(identity->certificate, F_OK) == 0)
        return hive_error_set(error, -EEXIST,
                              "%s is the data directory of a drone: give this queen another --data-dir",
                              config->data_directory);
    return 0;
}

/* Otherwise a second start with another address would replace the certificate of the running node. */
static int lock_directory(struct identity *identity, struct hive_error *error)
{
    char *path = hive_format("%s/lock", identity->directory);
    identity->lock = hive_file_lock(path, error);
    free(path);
    return identity->lock < 0 ? identity->lock : 0;
}

/* What is left of a damaged key would be the drone's password. Other errors are reported when it is used. */
static bool is_damaged_key(const char *path)
{
    char key[HIVE_TOKEN_BYTES], name[HIVE_NAME_BYTES];
    int result = hive_token_read(path, key, NULL);
    return result ? result == -EINVAL : !hive_drone_key_name(key, name);
}

static bool is_damaged_private_key(const char *path)
{
    char *key;
    struct hive_buffer request = {0};
    int result = identity_load(path, &key, NULL);
    bool is_damaged = result ? result == -ENOENT : hive_certificate_request(key, &request, NULL) != 0;
    explicit_bzero(key, strlen(key));
    hive_buffer_finish(&request);
    free(key);
    return is_damaged;
}

static bool is_damaged_certificate(const char *path)
{
    char *certificate;
    int result = identity_load(path, &certificate, NULL);
    bool is_damaged = result ? result == -ENOENT : authority_is_damaged(certificate);
    free(certificate);
    return is_damaged;
}

static const char *kind_of_damage(const char *path)
{
    return access(path, F_OK) == 0 ? "damaged" : "missing";
}

/* A drone that has joined can get all its files again. */
static int check_drone_files(const struct identity *identity, struct hive_error *error)
{
    const char *damaged = is_damaged_key(identity->token)               ? identity->token
                          : is_damaged_key(identity->second_token)      ? identity->second_token
                          : is_damaged_certificate(identity->authority) ? identity->authority
                          : is_damaged_private_key(identity->key)       ? identity->key
                                                                        : NULL;
    if (!damaged)
        return 0;
    return hive_error_set(error, -EBADMSG,
                          "%s is %s: delete %s, and start this drone with a token from 'hive token'", damaged,
                          kind_of_damage(damaged), identity->directory);
}

static bool has_wrong_authority_key(const struct identity *identity)
{
    char *authority, *key;
    int result = identity_load(identity->authority, &authority, NULL),
        key_result = identity_load(identity->authority_key, &key, NULL);
    bool is_wrong = !result && !key_result && !hive_certificate_has_key(authority, key);
    explicit_bzero(key, strlen(key));
    free(key);
    free(authority);
    return is_wrong;
}

#define IF_LAST "If there is none, see 'Damaged files' in docs/majority-lost.md"

/* These files are the same on all queens. */
static int check_shared_files(const struct identity *identity, const struct node_config *config,
                              struct hive_error *error)
{
    char token[HIVE_TOKEN_BYTES];
    int result = *config->token ? 0 : hive_token_read(identity->token, token, NULL);
    const char *damaged = result == -EINVAL || result == -ENOENT            ? identity->token
                          : is_damaged_certificate(identity->authority)     ? identity->authority
                          : is_damaged_private_key(identity->authority_key) ? identity->authority_key
                                                                            : NULL;
    if (damaged)
        return hive_error_set(error, -EBADMSG, "%s is %s: copy it from another queen. " IF_LAST, damaged,
                              kind_of_damage(damaged));
    if (has_wrong_authority_key(identity))
        return hive_error_set(error, -EBADMSG,
                              "%s is not the key of ca.pem: copy both from another queen. " IF_LAST,
                              identity->authority_key);
    if (!*config->token && !result && strlen(token) < HIVE_TOKEN_SAFE_BYTES)
        hive_log_warning("the token is short", LOG_S("file", identity->token),
                         LOG_S("advice", "others can guess it: if the file is damaged, copy it from another "
                                         "queen; otherwise see 'Change the token' in docs/operations.md"));
    return 0;
}

static int check_queen_files(const struct identity *identity, const struct node_config *config,
                             struct hive_error *error)
{
    int result = check_shared_files(identity, config, error);
    if (result || !is_damaged_private_key(identity->key))
        return result;
    return hive_error_set(error, -EBADMSG, "%s is %s: delete %s, so that this queen makes a new one",
                          identity->key, kind_of_damage(identity->key), identity->certificate);
}

static int certify_itself(const struct identity *identity, const struct node_config *config,
                          struct hive_error *error)
{
    int result = check_shared_files(identity, config, error);
    if (!result)
        result = check_cluster(identity, config, error);
    if (!result)
        result = identity_create_key(identity->key, error);
    return result ? result : issue_own(identity, config, error);
}

static bool has_any_key(const struct identity *identity)
{
    return access(identity->authority, F_OK) == 0 || access(identity->authority_key, F_OK) == 0 ||
           access(identity->token, F_OK) == 0 || access(identity->key, F_OK) == 0;
}

static int find_origin(struct identity *identity, const struct node_config *config, struct hive_error *error)
{
    bool is_queen = config->mode == HIVE_MODE_QUEEN;
    bool is_alone = is_queen && !config->queens.count && !config->join.count && !config->standby;
    /* Also with certificates: they are from a backup, or it could not listen when it was started first. */
    identity->is_first = is_alone && !has_run(config);
    if (access(identity->certificate, F_OK) == 0) {
        int result =
            is_queen ? check_queen_files(identity, config, error) : check_drone_files(identity, error);
        return result ? result : check_cluster(identity, config, error);
    }
    /* A member does not join again: without it, the others may have no majority. */
    if (has_authority(identity, config) && (!identity->joining || has_run(config))) {
        identity->is_first = config->restore && !has_run(config);
        return certify_itself(identity, config, error);
    }
    if (identity->joining && is_queen && identity->joining->is_drone)
        return hive_error_set(
            error, -EINVAL,
            "this token is for drones, and does not make a queen: 'hive token' prints the one for "
            "queens");
    if (identity->joining && !is_queen && !identity->joining->is_drone)
        return hive_error_set(
            error, -EINVAL, "this token is for queens: a drone needs the other one that 'hive token' prints");
    if (identity->joining && !join_queens(config)->count)
        return hive_error_set(error, -EINVAL, "--token needs the address of a queen: --join HOST:PORT");
    if (identity->joining)
        return join_cluster(identity, config, error);
    if (is_queen && has_any_key(identity) && has_run(config)) /* it names what is missing */
        return certify_itself(identity, config, error);
    if (is_alone && has_run(config))
        hive_log_warning(
            "this queen has data but no certificates, and makes a new authority",
            LOG_S("advice",
                  "nodes and clients of an earlier authority will not accept it: see " REPLACE_SECRETS_PAGE));
    if (is_alone && has_run(config) && *config->token)
        hive_log_warning("the token that this queen was started with stays valid",
                         LOG_S("advice", "to replace the token, too, see " REPLACE_SECRETS_PAGE));
    if (is_alone)
        return create_cluster(identity, config, error);
    return hive_error_set(
        error, -EINVAL,
        "to join a cluster on other machines, this node needs a token: run 'hive token' on one of "
        "them. (The first queen starts alone; certificates of your own are given with --tls-cert; "
        "--insecure does without)");
}

/* Returns true if the options give a token that takes the place of `stored`. During a change of the token,
 * `stored` is one of the two tokens in the options. */
static bool displaces_token(const struct node_config *config, const char *stored)
{
    if (config->second_token && strcmp(config->second_token, stored) == 0)
        return false;
    return *config->token && strcmp(config->token, stored) != 0;
}

/* $HIVE_TOKEN may be set for the clients of another cluster, and must not replace the token of this one. */
static int check_token(const struct identity *identity, const struct node_config *config,
                       struct hive_error *error)
{
    char stored[HIVE_TOKEN_BYTES];
    if (config->mode != HIVE_MODE_QUEEN || !identity->is_token_of_environment ||
        hive_token_read(identity->token, stored, NULL) || !displaces_token(config, stored))
        return 0;
    return hive_error_set(error, -EINVAL,
                          "$HIVE_TOKEN differs from the cluster's token in %s: unset it. To change the "
                          "token, use --token-file: see docs/operations.md",
                          identity->token);
}

/* Returns true if the options give a token that is not `stored`. */
static bool has_other_token(const struct node_config *config, const char *stored)
{
    if (config->second_token && strcmp(config->second_token, stored) != 0)
        return true;
    return *config->token && strcmp(config->token, stored) != 0;
}

/* Refuses a token that was left in the options when the secrets were replaced. The queen would accept it, and
 * so the leaked token would be valid again. A forgotten command may run only at the next boot, so every start
 * is checked. After the first start, a second token is allowed, since a change of the token needs one. */
static int check_replaced_token(const struct identity *identity, const struct node_config *config,
                                struct hive_error *error)
{
    char stored[HIVE_TOKEN_BYTES];
    if (access(identity->replaced, F_OK) != 0)
        return 0;
    if (hive_token_read(identity->token, stored, NULL))
        stored[0] = '\0'; /* a given token must not take the place of a missing one */
    bool is_first_start = access(identity->certificate, F_OK) != 0;
    bool is_refused = is_first_start ? has_other_token(config, stored) : displaces_token(config, stored);
    if (!is_refused)
        return 0;
    return hive_error_set(error, -EINVAL,
                          "the secrets in %s have replaced earlier ones, but this queen was started with "
                          "another token: remove --token-file, --second-token-file and $HIVE_TOKEN "
                          "(see " REPLACE_SECRETS_PAGE "). To change the token, see docs/operations.md",
                          identity->directory);
}

int identity_open(struct identity *identity, const struct node_config *config, struct hive_error *error)
{
    char *directory = hive_format("%s/tls", config->data_directory);
    identity_name_files(identity, directory);
    free(directory);
    int result = hive_file_make_directories(identity->directory, 0700, error);
    if (!result)
        result = check_kind(identity, config, error);
    if (!result)
        result = lock_directory(identity, error);
    if (!result)
        result = check_replaced_token(identity, config, error);
    if (!result)
        result = check_token(identity, config, error);
    if (!result)
        result = find_origin(identity, config, error);
    identity->has_joined = access(identity->joined, F_OK) == 0;
    if (!result && !*config->token)
        result = hive_token_read(identity->token, config->token, error);
    if (!result)
        result = renew_at_start(identity, config, error);
    if (!result && access(identity->second_token, F_OK) == 0)
        result = hive_token_read(identity->second_token, identity->second_key, error);
    bool has_members = config->mode == HIVE_MODE_QUEEN && access(identity->connect, F_OK) == 0;
    if (!result && !has_members)
        result = save_addresses(identity, config, NULL, error);
    if (result)
        return result;
    const struct hive_tls_files files = files_of(identity);
    return hive_tls_use(&files, error);
}

/* ---- while the node runs ---- */

static void renew_now(uv_work_t *work)
{
    struct identity *identity = work->data;
    const struct node *node = identity->timer.data;
    identity->fresh_s =
        renew(identity, node->config, !node->queen && !identity->has_asked, &identity->failure);
}

static void on_timer(uv_timer_t *timer);

static void on_renewed(uv_work_t *work, int status)
{
    struct identity *identity = work->data;
    (void)status;
    if (uv_is_closing((uv_handle_t *)&identity->timer))
        return;
    if (identity->fresh_s <= 0)
        log_failure(identity, &identity->failure);
    else
        identity->logged[0] = '\0';
    identity->has_asked |= identity->fresh_s >= 0;
    int64_t wait_s = identity->fresh_s < CHECK_S ? identity->fresh_s : CHECK_S;
    /* The time for which it has waited for a leader counts: at a new address, it cannot register before. */
    int64_t retry_ms = MAX(identity->attempt_ms + RETRY_MS - hive_clock_monotonic_ms(), 0);
    uv_timer_start(&identity->timer, on_timer, (uint64_t)(wait_s > 0 ? wait_s * 1000 : retry_ms), 0);
}

/* A queen signs its own certificate, which is fast. A drone has to request one from the queens. */
static void on_timer(uv_timer_t *timer)
{
    struct node *node = timer->data;
    struct identity *identity = node->config->identity;
    if (identity->is_first) {
        identity->is_first = !queen_is_leader(node->queen, &(raft_term){0});
        if (!identity->is_first)
            join_commands_announce(node);
        uv_timer_start(timer, on_timer, PAUSE_MS, 0);
        return;
    }
    if (node->drone) /* here, as the drone may be gone before a thread begins */
        drone_queen(node->drone, identity->queen);
    identity->attempt_ms = hive_clock_monotonic_ms();
    identity->work.data = identity;
    if (!node->queen && uv_queue_work(node->loop, &identity->work, renew_now, on_renewed) == 0)
        return;
    renew_now(&identity->work);
    on_renewed(&identity->work, 0);
}

int identity_start(struct identity *identity, struct node *node, struct hive_error *error)
{
    bool is_queen = node->config->mode == HIVE_MODE_QUEEN;
    int result = 0;
    if (node->config->force_new_cluster) { /* the directory may have been replaced by a copy */
        close(identity->lock);
        result = lock_directory(identity, error);
    }
    if (!result && is_queen)
        result = identity_save(identity->token, node->config->token, error); /* it may have changed */
    if (result)
        return result;
    link_for_clients(identity, is_queen);
    uv_timer_init(node->loop, &identity->timer);
    identity->timer.data = node;
    uv_timer_start(&identity->timer, on_timer, 0, 0);
    uv_timer_init(node->loop, &identity->connect_timer);
    identity->connect_timer.data = node;
    uv_timer_start(&identity->connect_timer, update_addresses, 0, CONNECT_MS);
    return 0;
}

void identity_stop(struct identity *identity)
{
    identity->is_stopping = true;
    if (!identity->timer.data) /* it has not started */
        return;
    update_addresses(&identity->connect_timer);
    uv_close((uv_handle_t *)&identity->timer, NULL);
    uv_close((uv_handle_t *)&identity->connect_timer, NULL);
}
