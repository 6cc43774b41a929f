/* The token of a joining machine has the digest of the authority's certificate. So the machine can get this
 * certificate over an untrusted connection and check it. From then on, it trusts only this authority. */
#include "node/join.h"

#include <errno.h>
#include <unistd.h>

#include "client/address_list.h"
#include "drone/record.h"
#include "hive/api.h"
#include "hive/certificate.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"

/* Timeouts for all attempts to join together, and for one of them. */
#define JOIN_MS    15000
#define ATTEMPT_MS 3000
#define PAUSE_MS   200

void join_own_host(const struct node_config *config, char host[HIVE_ADDRESS_BYTES])
{
    struct hive_address address = config->listen;
    if (config->address[0])
        hive_address_parse(config->address, &address, NULL);
    snprintf(host, HIVE_ADDRESS_BYTES, "%s", address.host);
}

/* Fetches the certificate of the cluster's authority from the queen at `address`, checks it against the join
 * token, and saves it. Only the certificate whose digest was compared is saved, since this node will trust
 * all that are in the file. Returns -EACCES if the certificate belongs to another cluster. */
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
                                        .response_bytes = IDENTITY_FILE_BYTES};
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
        result = hive_error_set(error, -EACCES,
                                "the token is for another cluster than that of %s, or from before its "
                                "secrets were replaced: 'hive token' prints the present one",
                                address);
    if (!result)
        result = identity_save(identity->authority, authority.data, error);
    hive_buffer_finish(&authority);
    hive_http_response_finish(&response);
    return result;
}

const struct hive_strings *join_queens(const struct node_config *config)
{
    return config->mode == HIVE_MODE_QUEEN ? &config->join : &config->queens;
}

void join_list_known_queens(const struct node_config *config, struct hive_strings *queens)
{
    struct drone_record record;
    drone_record_load(config->mode == HIVE_MODE_DRONE ? config->data_directory : NULL, &config->queens,
                      &record);
    drone_record_list_queens(&record, queens);
    address_list_merge(queens, &config->join);
    drone_record_finish(&record);
}

/* Fetches and saves the authority's certificate from any of the queens that this node knows, and records that
 * queen in `identity`. A drone also asks those that it remembers, since the queen in its options may be gone.
 * It retries for JOIN_MS, since the queens may be starting, too. Returns 0, or a negative errno and a
 * message. */
static int find_authority(struct identity *identity, const struct node_config *config,
                          struct hive_error *error)
{
    struct hive_strings queens = {0};
    struct hive_error foreign = {{0}};
    address_list_merge(&queens, join_queens(config));
    size_t given = queens.count;
    join_list_known_queens(config, &queens);
    int64_t end_ms = hive_clock_monotonic_ms() + JOIN_MS;
    /* Only a queen of the options ends the retries: a remembered one may be of an earlier cluster. */
    bool is_refused = false;
    int result = -ENOENT;
    while (result && !is_refused && hive_clock_monotonic_ms() < end_ms) {
        for (size_t i = 0; i < queens.count && result; i++) {
            struct hive_error failure = {{0}};
            result = fetch_authority(identity, queens.items[i], &failure);
            if (!result)
                snprintf(identity->queen, sizeof identity->queen, "%s", queens.items[i]);
            else if (i < given)
                hive_error_set(error, result, "%s", failure.message);
            if (result == -EACCES && !is_refused) {
                foreign = failure;
                is_refused = i < given;
            }
        }
        if (result && !is_refused)
            usleep(PAUSE_MS * 1000);
    }
    hive_strings_finish(&queens);
    if (result && *foreign.message)
        return hive_error_set(error, -EACCES, "%s", foreign.message);
    return result;
}

/* Saves the string member `name` of `json` in the file at `path`. Returns 0, or a negative errno and a
 * message. */
static int save_field(const cJSON *json, const char *name, const char *path, struct hive_error *error)
{
    const char *text;
    int result = hive_json_string(json, name, &text, error);
    return result ? result : identity_save(path, text, error);
}

/* Returns the JSON body of this node's request for a certificate (POST /certificates), which the caller
 * frees. Returns NULL and sets `error` if the node's key cannot be read. */
static char *compose_request(const struct identity *identity, const struct node_config *config,
                             struct hive_error *error)
{
    struct hive_buffer request = {0};
    char host[HIVE_ADDRESS_BYTES], name[HIVE_NAME_BYTES], *key;
    int result = identity_load(identity->key, &key, error);
    if (!result)
        result = hive_certificate_request(key, &request, error);
    free(key);
    if (result)
        return NULL;
    join_own_host(config, host);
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

/* Saves the "second_token" of the queen's answer, or removes its file if the answer has none. While the
 * cluster's token is being changed, clients may have either of two tokens, and a drone has a key of each. */
static int save_second_key(const struct identity *identity, const cJSON *json, struct hive_error *error)
{
    if (hive_json_has(json, "second_token"))
        return save_field(json, "second_token", identity->second_token, error);
    unlink(identity->second_token);
    return 0;
}

/* Saves the token and the certificate from the answer to POST /certificates, and for a queen also the
 * authority's key. The certificate is written last, because a node without one joins again. */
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

int join_ask_for_certificate(const struct identity *identity, const struct node_config *config,
                             const char *key, struct hive_error *error)
{
    char *body = compose_request(identity, config, error);
    if (!body)
        return -EINVAL;
    struct hive_strings queens = {0};
    struct hive_target target = {0};
    address_list_add(&queens, identity->queen);
    join_list_known_queens(config, &queens);
    address_list_extend_target(&queens, &target);
    hive_strings_finish(&queens);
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

int join_cluster(struct identity *identity, const struct node_config *config, struct hive_error *error)
{
    hive_log_info("joining", LOG_S("queen", join_queens(config)->items[0]));
    int result = find_authority(identity, config, error);
    if (!result && config->mode == HIVE_MODE_QUEEN)
        result = identity_save(identity->joined, "", error);
    if (!result)
        result = identity_create_key(identity->key, error);
    if (!result)
        result = hive_tls_use(&(struct hive_tls_files){.ca = identity->authority}, error);
    if (!result)
        result = join_ask_for_certificate(identity, config, identity->joining->key, error);
    identity->has_asked = !result;
    return result ? hive_error_prefix(error, result, "cannot join the cluster") : 0;
}
