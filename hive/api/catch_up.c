/* Linearizable reads on a follower; see catch_up.h. The request for the leader's index is signed with the
 * client's own key, like all forwarded requests (forward.c). */
#include "api/catch_up.h"

#include "api/answer.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"

struct catching_up {
    struct hive_request *request;
    void (*done)(struct hive_request *request, const struct catch_up_result *result);
    struct catch_up_result result;
    char leader[HIVE_ADDRESS_BYTES];
    int64_t timeout_ms;
    struct hive_problem refusal;
};

/* Sends a request to the leader, signed with `key` unless that is NULL. `done` gets the response and
 * `state`. */
static void ask(struct catching_up *state, const char *method, const char *target, const char *key,
                hive_http_done *done)
{
    const struct node *node = hive_request_context(state->request);
    char *url = hive_format("http://%s%s", state->leader, target);
    struct hive_http_request question = {.method = method,
                                         .url = url,
                                         .token = key,
                                         .timeout_ms = forward_timeout_ms(node, state->timeout_ms)};
    hive_http_client_start(node->client, &question, done, state);
    free(url);
}

static void finish(struct catching_up *state, enum catch_up_outcome outcome)
{
    state->result.outcome = outcome;
    state->done(state->request, &state->result);
    free(state);
}

static void on_applied(const struct queen_answer *answer, void *context)
{
    struct catching_up *state = context;
    if (answer->outcome == QUEEN_STOPPING) {
        answer_unless_done(state->request, answer);
        free(state);
        return;
    }
    state->result.applied = answer->index;
    finish(state, answer->outcome == QUEEN_DONE ? CATCH_UP_DONE : CATCH_UP_BEHIND);
}

/* Handles the leader's answer to /healthz, which was requested because the leader refused the client's key.
 * Version 0.3.0 refuses all signatures, so it is reported as an old leader. If a later version refuses, the
 * two queens accept different tokens, and the client gets a 503. */
static void on_health(struct hive_http_response *response, void *context)
{
    struct catching_up *state = context;
    const char *version = "";
    cJSON *json =
        response->status == 200 ? hive_json_parse_body(response->body.data, response->body.size, NULL) : NULL;
    bool is_old = json && !hive_json_string(json, "version", &version, NULL) && strcmp(version, "0.3.0") == 0;
    cJSON_Delete(json);
    if (is_old) {
        finish(state, CATCH_UP_OLD_LEADER);
        return;
    }
    answer_unavailable(state->request, "no-quorum",
                       "the leader, %s, does not accept the credentials that this queen accepts (%s): "
                       "compare their tokens, or use the leader",
                       state->leader, state->refusal.detail);
    free(state);
}

static void on_index(struct hive_http_response *response, void *context)
{
    struct catching_up *state = context;
    const struct node *node = hive_request_context(state->request);
    if (response->status == 200 && answer_read_etag(response->etag, &state->result.leader_index)) {
        queen_read_after(node->queen, state->result.leader_index, on_applied, state);
    } else if (response->status == 401) {
        hive_problem_read(response, &state->refusal);
        ask(state, "GET", "/healthz", NULL, on_health);
    } else {
        finish(state, response->status == 200 ? CATCH_UP_OLD_LEADER : CATCH_UP_NO_INDEX);
    }
}

void catch_up(struct hive_request *request, const char *leader, const struct catch_up_query *query)
{
    struct catching_up *state = hive_malloc(sizeof *state);
    *state = (struct catching_up){.request = request, .done = query->done, .timeout_ms = query->timeout_ms};
    snprintf(state->leader, sizeof state->leader, "%s", leader);
    ask(state, query->method, query->target, hive_request_key(request), on_index);
}
