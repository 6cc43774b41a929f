/* The token of a joining machine has the digest of the authority's certificate. So the machine can get this
 * certificate over an untrusted connection and check it. From then on, it trusts only this authority. */
#include "node/identity.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/join_commands.h"
#include "api/node.h"
#include "drone/drone.h"
#include "hive/api.h"
#include "hive/certificate.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "queen/queen.h"
#include "store/directory.h"

#define PEM_BYTES    ((size_t)64 * 1024)
#define TOKEN_DIGITS 32
/* Timeouts for all attempts to join together, and for one of them. */
#define JOIN_MS    15000
#define ATTEMPT_MS 3000
#define PAUSE_MS   200
/* The interval between attempts to renew a certificate, and between checks whether it has to be renewed. */
#define RETRY_MS 10000
#define CHECK_S  60

/* ---- files ---- */

/* The caller owns the text, which is never NULL. */
static int load(const char *path, char **text, struct hive_error *error)
{
    struct hive_buffer content = {0};
    int result = hive_file_read(path, PEM_BYTES, &content, error);
    *text = hive_buffer_take(&content);
    return result;
}

/* Without a change nothing is written, so that a node can start again on a full disk. */
static int save(const char *path, const char *text, struct hive_error *error)
{
    char *old;
    bool is_same = load(path, &old, NULL) == 0 && strcmp(old, text) == 0;
    free(old);
    return is_same ? 0 : hive_file_write(path, text, strlen(text), 0600, error);
}

/* With this link, `hive` finds the cluster that this machine belongs to. An error is ignored. A drone does
 * not replace the link of a queen, which has more rights. */
static void link_for_clients(const struct identity *identity, bool is_queen)
{
    char *state = hive_file_state_directory(NULL);
    char *directory = realpath(identity->directory, NULL);
    if (state && directory && !hive_file_make_directories(state, 0700, NULL)) {
        char *path = hive_format("%s/" HIVE_JOINED, state), *new = hive_format("%s.%d", path, getpid());
        char *queens_key = hive_format("%s/ca-key.pem", path);
        if ((is_queen || access(queens_key, F_OK)) && (symlink(directory, new) || rename(new, path)))
            unlink(new);
        free(queens_key);
        free(path);
        free(new);
    }
    free(state);
    free(directory);
}

static int save_addresses(const struct identity *identity, const struct node_config *config,
                          struct hive_error *error)
{
    struct hive_buffer text = {0};
    const struct hive_strings *lists[] = {&config->queens, &config->join};
    hive_buffer_append_text(&text, ""); /* an empty buffer may have none */
    if (config->mode == HIVE_MODE_QUEEN)
        hive_buffer_format(&text, "%s\n", config->address);
    for (size_t i = 0; i < 2; i++)
        for (size_t j = 0; j < lists[i]->count; j++)
            hive_buffer_format(&text, "%s\n", lists[i]->items[j]);
    int result = save(identity->connect, text.data, error);
    hive_buffer_finish(&text);
    return result;
}

/* With the others, `hive` on this machine also works while this queen is down. An error is ignored. */
static void save_members(const struct identity *identity, const struct node *node)
{
    struct raft_configuration members;
    struct hive_buffer text = {0};
    queen_members(node->queen, &members, NULL);
    if (!members.count)
        return;
    hive_buffer_format(&text, "%s\n", node->address);
    for (size_t i = 0; i < members.count; i++)
        if (strcmp(members.members[i].address, node->address) != 0)
            hive_buffer_format(&text, "%s\n", members.members[i].address);
    save(identity->connect, text.data, NULL);
    hive_buffer_finish(&text);
}

/* ---- certificates ---- */

int identity_issue(const struct identity *identity, const char *request, const char *const *hosts,
                   bool is_drone, struct hive_buffer *certificate, struct hive_error *error)
{
    char *authority, *key = NULL;
    int result = load(identity->authority, &authority, error);
    if (!result)
        result = load(identity->authority_key, &key, error);
    struct hive_certificate_order order = {.authority = authority,
                                           .authority_key = key,
                                           .request = request,
                                           .hosts = hosts,
                                           .is_drone = is_drone,
                                           .lifetime_s = identity->lifetime_s};
    if (!result)
        result = hive_certificate_issue(&order, certificate, error);
    if (key)
        explicit_bzero(key, strlen(key));
    free(key);
    free(authority);
    return result;
}

static void own_host(const struct node_config *config, char host[HIVE_ADDRESS_BYTES])
{
    struct hive_address address = config->listen;
    if (config->address[0])
        hive_address_parse(config->address, &address, NULL);
    snprintf(host, HIVE_ADDRESS_BYTES, "%s", address.host);
}

/* A queen signs its own certificate. */
static int issue_own(const struct identity *identity, const struct node_config *config,
                     struct hive_error *error)
{
    struct hive_buffer request = {0}, certificate = {0};
    char host[HIVE_ADDRESS_BYTES], *key;
    own_host(config, host);
    int result = load(identity->key, &key, error);
    if (!result)
        result = hive_certificate_request(key, &request, error);
    if (!result)
        result = identity_issue(identity, request.data, (const char *const[]){IDENTITY_QUEEN_HOSTS(host)},
                                false, &certificate, error);
    if (!result)
        result = save(identity->certificate, certificate.data, error);
    hive_buffer_finish(&request);
    hive_buffer_finish(&certificate);
    free(key);
    return result;
}

static int create_key(const char *path, struct hive_error *error)
{
    struct hive_buffer key = {0};
    hive_key_create(&key);
    int result = save(path, key.data, error);
    hive_buffer_finish(&key);
    return result;
}

/* ---- a new cluster ---- */

static int create_cluster(struct identity *identity, const struct node_config *config,
                          struct hive_error *error)
{
    struct hive_buffer authority = {0};
    char *key = NULL;
    unlink(identity->joined); /* of an attempt that was refused */
    int result = create_key(identity->authority_key, error);
    if (!result)
        result = load(identity->authority_key, &key, error);
    if (!result) {
        hive_authority_create(key, &authority);
        result = save(identity->authority, authority.data, error);
    }
    if (!*config->token)
        hive_random_hex(config->token, TOKEN_DIGITS);
    if (!result)
        result = save(identity->token, config->token, error);
    if (!result)
        result = create_key(identity->key, error);
    if (!result)
        result = issue_own(identity, config, error);
    identity->is_first = !result;
    hive_buffer_finish(&authority);
    free(key);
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

/* ---- joining ---- */

/* Gets the authority's certificate from one of the queens. Only the certificate whose digest was compared is
 * saved: this node will trust all that are in the file. -EACCES: it belongs to another cluster. */
static int fetch_authority(const struct identity *identity, const char *address, struct hive_error *error)
{
    struct hive_http_response response;
    struct hive_problem problem;
    struct hive_buffer authority = {0};
    char digest[HIVE_DIGEST_BYTES], *url = hive_format("https://%s/ca", address);
    struct hive_http_request request = {.method = "GET",
                                        .url = url,
                                        .is_unverified = true,
                                        .timeout_ms = ATTEMPT_MS,
                                        .response_bytes = PEM_BYTES};
    int result = hive_http_call(&request, &response, error);
    free(url);
    if (!result && response.status != 200) {
        hive_problem_read(&response, &problem);
        result = hive_error_set(error, -EPROTO, "%s: %s", address, problem.detail);
    }
    if (!result)
        result = hive_certificate_first(response.body.data ? response.body.data : "", &authority, error);
    if (!result)
        result = hive_certificate_digest(authority.data, digest, error);
    if (!result && strcmp(digest, identity->joining->authority) != 0)
        result = hive_error_set(error, -EACCES, "the token is for another cluster than that of %s", address);
    if (!result)
        result = save(identity->authority, authority.data, error);
    hive_buffer_finish(&authority);
    hive_http_response_finish(&response);
    return result;
}

static const struct hive_strings *queens_of(const struct node_config *config)
{
    return config->mode == HIVE_MODE_QUEEN ? &config->join : &config->queens;
}

/* The queens may be starting, too. */
static int find_authority(const struct identity *identity, const struct node_config *config,
                          struct hive_error *error)
{
    const struct hive_strings *queens = queens_of(config);
    int64_t end_ms = hive_clock_monotonic_ms() + JOIN_MS;
    int result = -ENOENT;
    while (result && result != -EACCES && hive_clock_monotonic_ms() < end_ms) {
        struct hive_error foreign = {{0}};
        result = -ENOENT;
        for (size_t i = 0; i < queens->count && result; i++)
            if ((result = fetch_authority(identity, queens->items[i], error)) == -EACCES)
                foreign = *error;
        if (result && *foreign.message)
            result = hive_error_set(error, -EACCES, "%s", foreign.message);
        else if (result)
            usleep(PAUSE_MS * 1000);
    }
    return result;
}

/* Saves a string of the answer in a file. */
static int save_field(const cJSON *json, const char *name, const char *path, struct hive_error *error)
{
    const char *text;
    int result = hive_json_string(json, name, &text, error);
    return result ? result : save(path, text, error);
}

/* The body of POST /certificates, which the caller owns; NULL if the node's key cannot be read. */
static char *compose_request(const struct identity *identity, const struct node_config *config,
                             struct hive_error *error)
{
    struct hive_buffer request = {0};
    char host[HIVE_ADDRESS_BYTES], name[HIVE_NAME_BYTES], *key;
    int result = load(identity->key, &key, error);
    if (!result)
        result = hive_certificate_request(key, &request, error);
    free(key);
    if (result)
        return NULL;
    own_host(config, host);
    char random[HIVE_NAME_BYTES];
    hive_random_hex(random, 32); /* with --port 0, there is no address yet */
    hive_drone_name(*config->address ? config->address : random, name);
    cJSON *json = cJSON_CreateObject();
    cJSON_AddStringToObject(json, "request", request.data);
    cJSON_AddStringToObject(json, "host", host);
    cJSON_AddStringToObject(json, "name", config->name ? config->name : name);
    hive_buffer_finish(&request);
    return hive_json_print_and_delete(json);
}

/* While the cluster's token is being changed, clients may have either of two, and a drone a key of each. */
static int save_second_key(const struct identity *identity, const cJSON *json, struct hive_error *error)
{
    if (hive_json_has(json, "second_token"))
        return save_field(json, "second_token", identity->second_token, error);
    unlink(identity->second_token);
    return 0;
}

/* The certificate is written last: if it is missing, the node joins again. */
static int save_answer(const struct identity *identity, bool is_queen, const struct hive_answer *answer,
                       struct hive_error *error)
{
    cJSON *json = hive_json_parse_object(answer->body.data, answer->body.size, error);
    int result = json ? 0 : -EPROTO;
    if (!result && is_queen)
        result = save_field(json, "authority_key", identity->authority_key, error);
    if (!result)
        result = save_field(json, "token", identity->token, error);
    if (!result)
        result = save_second_key(identity, json, error);
    if (!result)
        result = save_field(json, "certificate", identity->certificate, error);
    cJSON_Delete(json);
    return result;
}

/* Requests a certificate from the leader. `key` signs the request, and determines which certificate this node
 * may get. */
static int ask_for_certificate(const struct identity *identity, const struct node_config *config,
                               const char *key, struct hive_error *error)
{
    const struct hive_strings *queens = queens_of(config);
    char *body = compose_request(identity, config, error);
    if (!body)
        return -EINVAL;
    struct hive_target target = {.addresses = hive_calloc(queens->count + 1, sizeof *target.addresses)};
    if (*identity->queen)
        memcpy(target.addresses[target.count++], identity->queen, sizeof identity->queen);
    for (size_t i = 0; i < queens->count; i++)
        snprintf(target.addresses[target.count++], sizeof *target.addresses, "%s", queens->items[i]);
    snprintf(target.token, sizeof target.token, "%s", key);
    struct hive_call call = {.method = "POST",
                             .path = "/certificates",
                             .content_type = "application/json",
                             .body = body,
                             .body_bytes = strlen(body),
                             .timeout_ms = JOIN_MS,
                             .option = config->mode == HIVE_MODE_QUEEN ? "--join A B" : "--queen-host A B",
                             .is_anonymous = true}; /* the old certificate may have expired */
    struct hive_answer answer;
    struct hive_http_client *client = hive_http_client_create();
    int result = hive_call_on(client, &identity->is_stopping, &target, &call, &answer, error) == HIVE_EXIT_OK
                     ? save_answer(identity, config->mode == HIVE_MODE_QUEEN, &answer, error)
                     : -EIO;
    hive_http_client_destroy(client);
    hive_answer_finish(&answer);
    hive_target_finish(&target);
    free(body);
    return result;
}

static int join_cluster(struct identity *identity, const struct node_config *config, struct hive_error *error)
{
    hive_log_info("joining", LOG_S("queen", queens_of(config)->items[0]));
    int result = find_authority(identity, config, error);
    if (!result && config->mode == HIVE_MODE_QUEEN)
        result = save(identity->joined, "", error);
    if (!result)
        result = create_key(identity->key, error);
    if (!result)
        result = hive_tls_use(&(struct hive_tls_files){.ca = identity->authority}, error);
    if (!result)
        result = ask_for_certificate(identity, config, identity->joining->key, error);
    identity->has_asked = !result;
    return result ? hive_error_prefix(error, result, "cannot join the cluster") : 0;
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
    own_host(config, host);
    int result = load(identity->certificate, &certificate, error);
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
                     : ask_for_certificate(identity, config, config->token, error);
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

/* An expired certificate would be rejected, so the node requests a new one without showing it. A drone always
 * does, because the cluster's token may be changing: then it gets a new key, too. */
static int renew_at_start(struct identity *identity, const struct node_config *config,
                          struct hive_error *error)
{
    char *certificate;
    bool must_ask = config->mode != HIVE_MODE_QUEEN && !identity->has_asked;
    int result = hive_tls_use(&(struct hive_tls_files){.ca = identity->authority}, error);
    int64_t fresh_s = result ? result : renew(identity, config, must_ask, error);
    if (must_ask && fresh_s >= 0) {
        identity->has_asked = true;
        return hive_token_read(identity->token, config->token, error);
    }
    if (fresh_s >= 0 || load(identity->certificate, &certificate, NULL))
        return fresh_s < 0 ? (int)fresh_s : 0;
    bool has_expired = hive_certificate_has_expired(certificate);
    free(certificate);
    if (has_expired)
        return hive_error_prefix(error, (int)fresh_s, "the certificate has expired, and cannot be renewed");
    log_failure(identity, error);
    return 0;
}

/* The node was started with a token, but has certificates already. */
static int check_cluster(const struct identity *identity, const struct node_config *config,
                         struct hive_error *error)
{
    char *authority, digest[HIVE_DIGEST_BYTES];
    int result = load(identity->authority, &authority, error);
    if (!result)
        result = hive_certificate_digest(authority, digest, error);
    free(authority);
    if (!result && identity->joining && strcmp(digest, identity->joining->authority) != 0)
        return hive_error_set(error, -EEXIST,
                              "%s belongs to another cluster than the token: use another --data-dir, or move "
                              "that one away",
                              config->data_directory);
    return result;
}

static bool has_run(const struct node_config *config)
{
    char *path = hive_format("%s/" DIRECTORY_IDENTITY_NAME, config->data_directory);
    bool exists = access(path, F_OK) == 0;
    free(path);
    return exists;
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
    int result = load(path, &key, NULL);
    bool is_damaged = result ? result == -ENOENT : hive_certificate_request(key, &request, NULL) != 0;
    explicit_bzero(key, strlen(key));
    hive_buffer_finish(&request);
    free(key);
    return is_damaged;
}

static bool is_damaged_certificate(const char *path)
{
    char *certificate, digest[HIVE_DIGEST_BYTES];
    int result = load(path, &certificate, NULL);
    bool is_damaged = result ? result == -ENOENT : hive_certificate_digest(certificate, digest, NULL) != 0;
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
    int result = load(identity->authority, &authority, NULL),
        key_result = load(identity->authority_key, &key, NULL);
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
        result = create_key(identity->key, error);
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
    if (access(identity->certificate, F_OK) == 0) {
        identity->is_first = is_alone && !has_run(config); /* it could not listen when it was started first */
        int result =
            is_queen ? check_queen_files(identity, config, error) : check_drone_files(identity, error);
        return result ? result : check_cluster(identity, config, error);
    }
    /* A member does not join again: without it, the others may have no majority. */
    if (has_authority(identity, config) && (!identity->joining || has_run(config)))
        return certify_itself(identity, config, error);
    if (identity->joining && is_queen && identity->joining->is_drone)
        return hive_error_set(
            error, -EINVAL,
            "this token is for drones, and does not make a queen: 'hive token' prints the one for "
            "queens");
    if (identity->joining && !is_queen && !identity->joining->is_drone)
        return hive_error_set(
            error, -EINVAL, "this token is for queens: a drone needs the other one that 'hive token' prints");
    if (identity->joining && !queens_of(config)->count)
        return hive_error_set(error, -EINVAL, "--token needs the address of a queen: --join HOST:PORT");
    if (identity->joining)
        return join_cluster(identity, config, error);
    if (is_queen && has_any_key(identity) && has_run(config)) /* it names what is missing */
        return certify_itself(identity, config, error);
    if (is_alone && has_run(config))
        hive_log_warning("this queen has data but no certificates, and makes a new authority",
                         LOG_S("advice", "nodes and clients of an earlier authority will not accept it: see "
                                         "'Damaged files' in docs/majority-lost.md"));
    if (is_alone)
        return create_cluster(identity, config, error);
    return hive_error_set(
        error, -EINVAL,
        "to join a cluster on other machines, this node needs a token: run 'hive token' on one of "
        "them. (The first queen starts alone; certificates of your own are given with --tls-cert; "
        "--insecure does without)");
}

/* $HIVE_TOKEN may be set for the clients of another cluster, and must not replace the token of this one. */
static int check_token(const struct identity *identity, const struct node_config *config,
                       struct hive_error *error)
{
    char stored[HIVE_TOKEN_BYTES];
    if (config->mode != HIVE_MODE_QUEEN || !identity->is_token_of_environment ||
        hive_token_read(identity->token, stored, NULL) || strcmp(stored, config->token) == 0 ||
        (config->second_token && strcmp(stored, config->second_token) == 0))
        return 0;
    return hive_error_set(error, -EINVAL,
                          "$HIVE_TOKEN differs from the cluster's token in %s: unset it. To change the "
                          "token, use --token-file: see docs/operations.md",
                          identity->token);
}

int identity_open(struct identity *identity, const struct node_config *config, struct hive_error *error)
{
    char *directory = identity->directory = hive_format("%s/tls", config->data_directory);
    identity->authority = hive_format("%s/ca.pem", directory);
    identity->authority_key = hive_format("%s/ca-key.pem", directory);
    identity->certificate = hive_format("%s/node.pem", directory);
    identity->key = hive_format("%s/node-key.pem", directory);
    identity->token = hive_format("%s/token", directory);
    identity->second_token = hive_format("%s/second-token", directory);
    identity->connect = hive_format("%s/connect", directory);
    identity->joined = hive_format("%s/joined", directory);
    identity->lock = -1;
    int result = hive_file_make_directories(directory, 0700, error);
    if (!result)
        result = check_kind(identity, config, error);
    if (!result)
        result = lock_directory(identity, error);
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
        result = save_addresses(identity, config, error);
    if (result)
        return result;
    const struct hive_tls_files files = files_of(identity);
    return hive_tls_use(&files, error);
}

void identity_finish(struct identity *identity)
{
    if (identity->directory && identity->lock >= 0)
        close(identity->lock);
    char *const texts[] = {identity->directory,    identity->authority, identity->authority_key,
                           identity->certificate,  identity->key,       identity->token,
                           identity->second_token, identity->connect,   identity->joined};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        free(texts[i]);
    *identity = (struct identity){0};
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
    uv_timer_start(&identity->timer, on_timer, wait_s > 0 ? (uint64_t)wait_s * 1000 : RETRY_MS, 0);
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
    if (node->queen)
        save_members(identity, node);
    if (node->drone) /* here, as the drone may be gone before a thread begins */
        drone_queen(node->drone, identity->queen);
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
        result = save(identity->token, node->config->token, error); /* it may have changed */
    if (result)
        return result;
    link_for_clients(identity, is_queen);
    uv_timer_init(node->loop, &identity->timer);
    identity->timer.data = node;
    uv_timer_start(&identity->timer, on_timer, 0, 0);
    return 0;
}

void identity_stop(struct identity *identity)
{
    identity->is_stopping = true;
    const struct node *node = identity->timer.data; /* NULL: it has not started */
    if (node && node->queen)
        save_members(identity, node);
    if (node)
        uv_close((uv_handle_t *)&identity->timer, NULL);
}
