/* Lets machines join: GET /ca, POST /join_tokens and POST /certificates.
 *
 * The number of a join token is the modification index of a key. So one write to this key replaces the tokens
 * on all queens at once. While there is no such key, no machine can join. */
#include <errno.h>
#include <unistd.h>

#include "api/answer.h"
#include "api/join_commands.h"
#include "api/routes.h"
#include "hive/address.h"
#include "hive/certificate.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "security/authority.h"

#define KEY_VALUE "The tokens of 'hive token' are good while this key has its index"
#define CA_BYTES  ((size_t)1024 * 1024)

static const struct fsm_bytes number_key = {.data = FSM_JOIN_TOKENS_KEY,
                                            .size = sizeof FSM_JOIN_TOKENS_KEY - 1};

/* The file may be the user's own, and can also have a private key. */
void handle_get_authority(struct hive_request *request, void *context)
{
    const struct hive_tls_files *files = hive_tls_files();
    struct hive_buffer text = {0}, certificate = {0};
    (void)context;
    if (files && !hive_file_read(files->ca, CA_BYTES, &text, NULL) &&
        !hive_certificate_first(text.data, &certificate, NULL))
        hive_request_reply(request, 200, "application/x-pem-file", certificate.data, certificate.size);
    else
        hive_request_reply_problem(request, 404, "not-found", "this cluster does not use TLS");
    hive_buffer_finish(&text);
    hive_buffer_finish(&certificate);
}

/* Answers and returns true if this queen cannot make certificates. */
static bool answer_if_powerless(struct hive_request *request, const struct node *node)
{
    if (answer_if_drone(request, node))
        return true;
    if (!node->config->identity)
        hive_request_reply_problem(
            request, 409, "no-authority",
            "other machines cannot join this cluster with a token: it runs on loopback, with --insecure, or "
            "with certificates of your own. 'hive --queen --listen HOST:PORT', with an address of this "
            "machine, starts one that they can join (docs/machines.md)");
    return !node->config->identity;
}

/* ---- tokens ---- */

static void make_tokens(const struct node *node, uint64_t number, char queen[HIVE_TOKEN_BYTES],
                        char drone[HIVE_TOKEN_BYTES])
{
    char digest[HIVE_DIGEST_BYTES] = "";
    struct hive_buffer authority = {0};
    if (!hive_file_read(node->config->identity->authority, CA_BYTES, &authority, NULL))
        hive_certificate_digest(authority.data, digest, NULL);
    hive_buffer_finish(&authority);
    hive_join_token_format(node->config->token, false, number, digest, queen);
    hive_join_token_format(node->config->token, true, number, digest, drone);
}

static void on_numbered(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    const struct node *node = hive_request_context(request);
    struct raft_configuration members;
    char queen[HIVE_TOKEN_BYTES], drone[HIVE_TOKEN_BYTES];
    struct hive_buffer json = {0};
    if (answer_unless_applied(request, answer))
        return;
    make_tokens(node, answer->result->index, queen, drone);
    queen_members(node->queen, &members, NULL);
    hive_buffer_format(&json, "{\"queen\":\"%s\",\"drone\":\"%s\",\"queens\":[", queen, drone);
    for (size_t i = 0; i < members.count; i++)
        hive_buffer_format(&json, "%s\"%s\"", i ? "," : "", members.members[i].address);
    hive_buffer_append_text(&json, "]}");
    hive_request_reply_json(request, 200, &json);
}

/* Writes the key: always, or only if it is missing. In both cases the result has its index. */
static void number_tokens(struct queen *queen, bool is_new, queen_done *done, void *context)
{
    struct fsm_command command = {.type = FSM_KV_PUT,
                                  .key = number_key,
                                  .value = {.data = KEY_VALUE, .size = sizeof KEY_VALUE - 1},
                                  .condition = is_new ? FSM_ALWAYS : FSM_IF_ABSENT};
    queen_propose(queen, &command, done, context);
}

void join_commands_print(FILE *out, const char *queens, const char *queen, const char *drone)
{
    fprintf(
        out,
        "To add a queen, run this on its machine:\n\n  hive --queen --join %s --token %s\n\n"
        "To add a drone (with --allow exec, it also runs programs):\n\n  hive --queen-host %s --token %s\n\n",
        queens, queen, queens, drone);
    fflush(out);
}

static void on_announced(const struct queen_answer *answer, void *context)
{
    const struct node *node = context;
    char queen[HIVE_TOKEN_BYTES], drone[HIVE_TOKEN_BYTES];
    if (answer->outcome != QUEEN_DONE)
        return;
    make_tokens(node, answer->result->index, queen, drone);
    join_commands_print(stdout, node->address, queen, drone);
}

void join_commands_announce(struct node *node)
{
    if (isatty(STDOUT_FILENO))
        number_tokens(node->queen, false, on_announced, node);
    else /* secrets must not be logged */
        hive_log_info("new cluster", LOG_S("advice", "'hive token' prints how other machines join it"));
}

void handle_make_join_tokens(struct hive_request *request, void *context)
{
    const struct node *node = context;
    struct hive_error error;
    if (answer_if_powerless(request, node))
        return;
    cJSON *json = answer_parse_body(request, &error);
    if (json)
        number_tokens(node->queen, cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(json, "replace")),
                      on_numbered, request);
    else
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    cJSON_Delete(json);
}

/* ---- certificates ---- */

/* The kind of certificate that the request may get, according to the key that signed it. */
enum applicant { APPLICANT_QUEEN, APPLICANT_NEW_DRONE, APPLICANT_DRONE, APPLICANT_REFUSED };

static enum applicant identify(const struct hive_request *request, const struct fsm *fsm)
{
    const char *signer = hive_request_drone(request);
    struct fsm_kv entry;
    uint64_t number;
    bool is_drone;
    if (!signer) /* a drone whose user has the cluster's token in HIVE_TOKEN */
        return APPLICANT_NEW_DRONE;
    if (!hive_join_name_parse(signer, &is_drone, &number))
        return APPLICANT_DRONE;
    if (!fsm_kv_get(fsm, number_key, &entry) || entry.modified_index != number)
        return APPLICANT_REFUSED;
    return is_drone ? APPLICANT_NEW_DRONE : APPLICANT_QUEEN;
}

/* A drone gets a certificate for the address from which it connects, so that it cannot pass for a queen. */
static bool is_own_host(struct hive_request *request, const char *host)
{
    char client[HIVE_ADDRESS_BYTES];
    hive_request_client(request, client);
    if (strcmp(client, host) == 0)
        return true;
    hive_request_reply_problem(
        request, 403, "forbidden",
        "a drone gets a certificate only for the address from which it connects, %s, and not "
        "for %.200s: start it with --listen or --advertise and that address",
        client, host);
    return false;
}

struct namesake {
    const char *name, *host;
    char address[HIVE_ADDRESS_BYTES]; /* of a drone with this name on another host; empty: there is none */
};

static bool find_namesake(const struct fsm_drone *drone, void *context)
{
    struct namesake *namesake = context;
    struct hive_address address;
    if (strcmp(drone->name, namesake->name) == 0 &&
        (hive_address_parse(drone->address, &address, NULL) || strcmp(address.host, namesake->host) != 0))
        snprintf(namesake->address, sizeof namesake->address, "%s", drone->address);
    return !*namesake->address;
}

/* With the key of another drone, one could read the output of its programs. A drone that returns at another
 * address has its old key, and needs no token. */
static bool is_own_name(struct hive_request *request, const struct fsm *fsm, const char *name,
                        const char *host)
{
    struct namesake namesake = {.name = name, .host = host};
    fsm_drone_each(fsm, "", find_namesake, &namesake);
    if (!*namesake.address)
        return true;
    hive_request_reply_problem(
        request, 409, "name-taken",
        "a drone named %.200s is registered at %s: choose another --name. If it is gone, "
        "try again in a moment, when the cluster has removed it",
        name, namesake.address);
    return false;
}

static void certify(struct hive_request *request, enum applicant applicant, const struct fsm *fsm,
                    const cJSON *json)
{
    const struct node *node = hive_request_context(request);
    const struct identity *identity = node->config->identity;
    const char *text, *host, *name, *queen_hosts[] = {IDENTITY_QUEEN_HOSTS(NULL)},
                                    *drone_hosts[] = {NULL, NULL};
    struct hive_buffer certificate = {0}, key = {0};
    struct hive_error error;
    if (hive_json_string(json, "request", &text, &error) || hive_json_string(json, "host", &host, &error) ||
        hive_json_string(json, "name", &name, &error)) {
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
        return;
    }
    bool is_queen = applicant == APPLICANT_QUEEN;
    if (!is_queen && !is_own_host(request, host))
        return;
    if (applicant == APPLICANT_NEW_DRONE && !hive_is_name(name)) {
        hive_request_reply_problem(request, 400, "bad-request", "the drone's name is not valid");
        return;
    }
    if (applicant == APPLICANT_NEW_DRONE && !is_own_name(request, fsm, name, host))
        return;
    queen_hosts[0] = drone_hosts[0] = host;
    if (identity_issue(identity, text, is_queen ? queen_hosts : drone_hosts, !is_queen, &certificate,
                       &error) ||
        (is_queen && hive_file_read(identity->authority_key, CA_BYTES, &key, &error))) {
        hive_request_reply_problem(request, 400, "bad-request", "no certificate: %s", error.message);
        hive_buffer_finish(&certificate);
        return;
    }
    cJSON *answer = cJSON_CreateObject();
    cJSON_AddStringToObject(answer, "certificate", certificate.data);
    if (is_queen) {
        cJSON_AddStringToObject(answer, "token", node->config->token);
        cJSON_AddStringToObject(answer, "authority_key", key.data);
    } else {
        char drone_key[HIVE_TOKEN_BYTES];
        const char *drone = applicant == APPLICANT_DRONE ? hive_request_drone(request) : name;
        hive_drone_key(node->config->token, drone, drone_key);
        cJSON_AddStringToObject(answer, "token", drone_key);
        if (node->config->second_token) {
            hive_drone_key(node->config->second_token, drone, drone_key);
            cJSON_AddStringToObject(answer, "second_token", drone_key);
        }
    }
    hive_buffer_finish(&key);
    hive_buffer_finish(&certificate);
    hive_log_info("certificate issued", LOG_S("for", is_queen ? "queen" : "drone"), LOG_S("host", host));
    answer_document(request, answer);
}

static void on_current(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    /* Not forwarded: the leader must see the client's own address. */
    if (answer_redirect(request, answer) || answer_unless_done(request, answer))
        return;
    enum applicant applicant = identify(request, answer->fsm);
    if (applicant == APPLICANT_REFUSED) {
        hive_request_reply_problem(request, 403, "forbidden",
                                   "this token to join was replaced: 'hive token' prints the new one");
        return;
    }
    struct hive_error error;
    cJSON *json = answer_parse_body(request, &error);
    if (json)
        certify(request, applicant, answer->fsm, json);
    else
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    cJSON_Delete(json);
}

void handle_issue_certificate(struct hive_request *request, void *context)
{
    const struct node *node = context;
    if (!answer_if_powerless(request, node))
        queen_read(node->queen, false, on_current, request);
}
