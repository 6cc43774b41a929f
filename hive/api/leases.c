/* Leases: keys that go with a lease (PUT /kv/KEY?lease=ID or ?ttl_s=N) are deleted once it has ended. */
#include <errno.h>
#include <inttypes.h>
#include <math.h>

#include "api/answer.h"
#include "api/routes.h"
#include "hive/json.h"
#include "hive/limits.h"

/* The clock of leases only moves with commands, which can be many seconds apart. */
static int64_t since_last_command_ms(struct hive_request *request, const struct fsm *fsm)
{
    const struct node *node = hive_request_context(request);
    return fsm_time_after(fsm, queen_clock_ms(node->queen)) - fsm_time_ms(fsm);
}

static void append_lease(struct hive_buffer *json, const struct fsm_lease *lease, int64_t passed_ms)
{
    int64_t left_ms = lease->left_ms > passed_ms ? lease->left_ms - passed_ms : 0;
    hive_buffer_format(json, "{\"lease\":%" PRIu64 ",\"ttl_s\":%.12g,\"left_s\":%.12g,\"keys\":%zu}",
                       lease->id, (double)lease->ttl_ms / 1000, (double)left_ms / 1000, lease->key_count);
}

int answer_read_ttl(double ttl_s, uint32_t *ttl_ms, struct hive_error *error)
{
    if (!(ttl_s >= 0.1 && ttl_s <= HIVE_LEASE_MAX_S))
        return hive_error_set(error, -EINVAL, "\"ttl_s\" must be a number from 0.1 to %d", HIVE_LEASE_MAX_S);
    *ttl_ms = (uint32_t)(ttl_s * 1000 + 0.5);
    return 0;
}

bool answer_if_too_many_leases(struct hive_request *request)
{
    const struct node *node = hive_request_context(request);
    const struct fsm *fsm = queen_state(node->queen);
    if (hive_request_has_token(request) || fsm_lease_count(fsm) < HIVE_LEASES_PUBLIC)
        return false;
    const char *key = hive_request_header(request, "Idempotency-Key");
    if (key && fsm_has_session(fsm, (struct fsm_bytes){key, strlen(key)}))
        return false; /* a repeated write gets its first answer */
    answer_full(request, HIVE_LEASES_PUBLIC,
                "leases exist, which is the limit for clients without the cluster's token");
    return true;
}

bool answer_ttl(struct hive_request *request, double ttl_s, uint32_t *ttl_ms)
{
    struct hive_error error;
    if (answer_read_ttl(ttl_s, ttl_ms, &error) == 0)
        return !answer_if_too_many_leases(request);
    hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    return false;
}

static bool parse_id(const char *text, uint64_t *id)
{
    char *end;
    errno = 0;
    *id = strtoull(text, &end, 10);
    return *text >= '1' && *text <= '9' && !*end && !errno;
}

bool answer_lease_id(struct hive_request *request, const char *text, bool is_in_path, uint64_t *id)
{
    if (parse_id(text, id))
        return true;
    hive_request_reply_problem(request, is_in_path ? 404 : 400, is_in_path ? "not-found" : "bad-request",
                               "\"%.40s\" is not the id of a lease", text);
    return false;
}

void answer_no_lease(struct hive_request *request)
{
    hive_request_reply_problem(request, 404, "not-found", "there is no such lease, or it has ended");
}

/* ---- changes ---- */

static void answer_changed(struct hive_request *request, int status, uint64_t id)
{
    answer_json(request, status, "{\"lease\":%" PRIu64 "}", id);
}

static void on_changed(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    if (answer_unless_applied(request, answer))
        return;
    if (answer->result->status == FSM_FULL)
        answer_full(
            request, HIVE_LEASES / 2,
            "leases exist, which is the limit for new ones without a key: revoke some, or let them end");
    else if (answer->result->status != FSM_OK)
        answer_no_lease(request);
    else
        answer_changed(request, answer->result->type == FSM_LEASE_GRANT ? 201 : 200, answer->result->index);
}

/* The lease has ended, and the leader deletes its keys one by one. The client shall not find them after the
 * answer, so this looks again whenever entries are applied. If this queen stops leading, the next leader
 * deletes them. */
static void on_ended(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    const struct node *node = hive_request_context(request);
    struct fsm_lease lease;
    uint64_t id;
    if (!answer_lease_id(request, hive_request_segment(request, 0, NULL), true, &id))
        return;
    if (!fsm_lease_get(queen_state(node->queen), id, &lease) || lease.key_count == 0)
        answer_changed(request, 200, id);
    else if (answer->outcome == QUEEN_DONE)
        queen_read_after(node->queen, answer->index + 1, on_ended, request);
    else
        hive_request_reply_problem(request, 504, "unknown-outcome",
                                   "the lease has ended, but its keys may not all be deleted yet: repeat "
                                   "this request to wait for that");
}

static void on_revoked(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    if (answer_unless_applied(request, answer))
        return;
    if (answer->result->status == FSM_OK)
        on_ended(answer, context);
    else
        answer_no_lease(request);
}

void handle_grant_lease(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct fsm_command command = {.type = FSM_LEASE_GRANT};
    struct hive_error error;
    if (answer_if_drone(request, node))
        return;
    cJSON *json = answer_parse_public_body(request, &error);
    const cJSON *ttl = cJSON_GetObjectItemCaseSensitive(json, "ttl_s");
    if (!json)
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else if (answer_ttl(request, cJSON_IsNumber(ttl) ? ttl->valuedouble : 0, &command.ttl_ms) &&
             answer_idempotency_key(request, &command.idempotency_key))
        queen_propose(node->queen, &command, on_changed, request);
    cJSON_Delete(json);
}

static void change(struct hive_request *request, const struct node *node, enum fsm_command_type type,
                   queen_done *done)
{
    struct fsm_command command = {.type = type};
    if (!answer_if_drone(request, node) &&
        answer_lease_id(request, hive_request_segment(request, 0, NULL), true, &command.lease) &&
        answer_idempotency_key(request, &command.idempotency_key))
        queen_propose(node->queen, &command, done, request);
}

void handle_renew_lease(struct hive_request *request, void *context)
{
    change(request, context, FSM_LEASE_RENEW, on_changed);
}

void handle_revoke_lease(struct hive_request *request, void *context)
{
    change(request, context, FSM_LEASE_REVOKE, on_revoked);
}

/* ---- reading ---- */

static void on_get(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    struct hive_buffer json = {0};
    struct fsm_lease lease;
    uint64_t id;
    if (answer_unless_done(request, answer) ||
        !answer_lease_id(request, hive_request_segment(request, 0, NULL), true, &id))
        return;
    if (!fsm_lease_get(answer->fsm, id, &lease)) {
        answer_no_lease(request);
        return;
    }
    append_lease(&json, &lease, since_last_command_ms(request, answer->fsm));
    hive_request_reply_json(request, 200, &json);
}

void handle_get_lease(struct hive_request *request, void *context)
{
    answer_from_state(request, context, on_get);
}

struct page {
    struct hive_buffer json;
    uint64_t last;
    int64_t left, passed_ms;
    bool has_more;
};

static bool add_lease(const struct fsm_lease *lease, void *context)
{
    struct page *page = context;
    if (page->left-- == 0) {
        page->has_more = true;
        return false;
    }
    hive_buffer_append_text(&page->json, page->last ? "," : "");
    append_lease(&page->json, lease, page->passed_ms);
    page->last = lease->id;
    return true;
}

static void on_list(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    struct page page = {0};
    const char *after = hive_request_query(request, "after");
    uint64_t from = 0;
    if (answer_unless_done(request, answer) || !answer_limit(request, &page.left))
        return;
    if (after && *after && (!parse_id(after, &from) || from == UINT64_MAX)) {
        hive_request_reply_problem(request, 400, "bad-request",
                                   "after must be the id of a lease, such as 12");
        return;
    }
    page.passed_ms = since_last_command_ms(request, answer->fsm);
    hive_buffer_append_text(&page.json, "{\"leases\":[");
    fsm_lease_each(answer->fsm, from, add_lease, &page);
    if (page.has_more)
        hive_buffer_format(&page.json, "],\"next\":\"%" PRIu64 "\"}", page.last);
    else
        hive_buffer_append_text(&page.json, "],\"next\":null}");
    hive_request_reply_json(request, 200, &page.json);
}

void handle_list_leases(struct hive_request *request, void *context)
{
    answer_from_state(request, context, on_list);
}
