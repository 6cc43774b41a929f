/* The request for the index is signed with the client's own key, like all forwarded requests (forward.c). */
#include "api/catch_up.h"

#include "api/answer.h"
#include "hive/http_client.h"
#include "hive/memory.h"

struct catching_up {
    struct hive_request *request;
    void (*done)(struct hive_request *request, const struct catch_up_result *result);
    struct catch_up_result result;
};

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

static void on_index(struct hive_http_response *response, void *context)
{
    struct catching_up *state = context;
    const struct node *node = hive_request_context(state->request);
    if (response->status == 200 && answer_read_etag(response->etag, &state->result.leader_index))
        queen_read_after(node->queen, state->result.leader_index, on_applied, state);
    else if (response->status == 200 || response->status == 401)
        finish(state, CATCH_UP_OLD_LEADER);
    else
        finish(state, CATCH_UP_NO_INDEX);
}

void catch_up(struct hive_request *request, const char *leader, const struct catch_up_query *query)
{
    const struct node *node = hive_request_context(request);
    struct catching_up *state = hive_malloc(sizeof *state);
    *state = (struct catching_up){.request = request, .done = query->done};
    char *url = hive_format("http://%s%s", leader, query->target);
    struct hive_http_request question = {.method = query->method,
                                         .url = url,
                                         .token = hive_request_key(request),
                                         .timeout_ms = forward_timeout_ms(node, query->timeout_ms)};
    hive_http_client_start(node->client, &question, on_index, state);
    free(url);
}
