/* Translates the outcomes of a queen into HTTP answers, and sets the headers that
 * all reads or writes share. */
#include "api/answer.h"

#include <errno.h>
#include <inttypes.h>

#include "api/node.h"
#include "base/parse.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/server.h"
#include "hive/tls.h"
#include "queen/queen.h"

bool answer_redirect(struct hive_request *request, const struct queen_answer *answer)
{
    if (answer->outcome != QUEEN_NOT_LEADER || !answer->leader)
        return false;
    char *location =
        hive_format("%s://%s%s", hive_tls_scheme(), answer->leader, hive_request_target(request));
    hive_request_set_header(request, "Location", location);
    hive_request_reply_problem(request, 307, "not-leader",
                               "the leader is %s: repeat the request there (curl -L does)", answer->leader);
    free(location);
    return true;
}

bool answer_is_own_key(const char *key, size_t bytes)
{
    return bytes == strlen(FSM_JOIN_TOKENS_KEY) && memcmp(key, FSM_JOIN_TOKENS_KEY, bytes) == 0;
}

bool answer_if_own_key(struct hive_request *request, struct fsm_command command)
{
    enum fsm_verb verb = fsm_changed_key(&command);
    if ((verb != FSM_VERB_PUT && verb != FSM_VERB_DELETE) ||
        !answer_is_own_key(command.key.data, command.key.size))
        return false;
    hive_request_reply_problem(request, 403, "forbidden",
                               "this key belongs to the cluster: 'hive token rotate' changes it");
    return true;
}

void answer_set_etag(struct hive_request *request, uint64_t index)
{
    char etag[32];
    snprintf(etag, sizeof etag, "\"%" PRIu64 "\"", index);
    hive_request_set_header(request, "ETag", etag);
}

bool answer_read_etag(const char *text, uint64_t *index)
{
    bool is_quoted = *text == '"';
    char *end;
    errno = 0;
    if (text[is_quoted] < '0' || text[is_quoted] > '9')
        return false;
    *index = strtoull(text + is_quoted, &end, 10);
    return !errno && !strcmp(end, is_quoted ? "\"" : "");
}

void answer_unavailable(struct hive_request *request, const char *type, const char *format, ...)
{
    struct hive_buffer detail = {0};
    va_list arguments;
    va_start(arguments, format);
    hive_buffer_vformat(&detail, format, arguments);
    va_end(arguments);
    hive_request_set_header(request, "Retry-After", "1");
    hive_request_reply_problem(request, 503, type, "%s", detail.data);
    hive_buffer_finish(&detail);
}

void answer_refusal(struct hive_request *request, enum raft_status status)
{
    const char *type = "refused", *detail = "the leader refused this";
    bool passes = false;
    switch (status) {
    case RAFT_OK:
    case RAFT_NOT_LEADER:
    case RAFT_TRANSFERRING:
        answer_unavailable(request, "no-leader",
                           "leadership is being transferred, so nothing was changed: try again in a second");
        return;
    case RAFT_CHANGE_PENDING:
        type = "change-pending";
        detail = "another membership change is not committed yet, and only one is made at a time: try again "
                 "in a second, or see /members";
        passes = true;
        break;
    case RAFT_TOO_EARLY:
        type = "too-early";
        detail = "the leader does not know yet whether the other queens work: try again in a second";
        passes = true;
        break;
    case RAFT_UNKNOWN_MEMBER:
        type = "unknown-member";
        detail = "no member has this id or address: 'hive members' (GET /members) lists them";
        break;
    case RAFT_ALREADY_MEMBER:
        type = "already-member";
        detail = "this queen is already a member, or already has a vote: 'hive members' (GET /members) shows "
                 "which";
        break;
    case RAFT_NOT_CAUGHT_UP:
        type = "not-caught-up";
        detail =
            "this needs another queen that answers, has caught up with the leader, and can write snapshots: "
            "see 'hive status' (GET /healthz), and wait before you try again";
        break;
    case RAFT_LAST_VOTER:
        type = "last-voter";
        detail = "this is the last voter, so the group would have no leader without it: add and promote "
                 "another queen first";
        break;
    case RAFT_NO_MAJORITY:
        type = "no-majority";
        detail = "too few of the other voters answer and store entries, so the group would have no majority "
                 "after this change: first start or repair those that fail ('hive status'), or remove them";
        break;
    case RAFT_GROUP_FULL:
        type = "group-full";
        detail = "the group has reached its maximum number of members: remove one first";
        break;
    case RAFT_NOT_VOTER:
        type = "not-voter";
        detail = "this member has no vote: promote it first, or choose another one";
        break;
    case RAFT_ALREADY_LEADER:
        type = "already-leader";
        detail = "this queen is the leader, which has no election timeout: choose a follower";
        break;
    case RAFT_READ_LEASE:
        type = "read-lease";
        detail = "queens with --read-lease rely on their timeouts: after an early election, the old leader "
                 "could answer reads with old data";
        break;
    case RAFT_DISK_STALLED:
        type = "disk-stalled";
        detail = "this queen may not be a candidate, because its disk has stalled and cannot store a vote";
        break;
    case RAFT_ENTRIES_LOST:
        type = "entries-lost";
        detail = "this queen may not be a candidate, because its log lacks entries that it has acknowledged";
        break;
    case RAFT_STOPPED:
        type = "stopped";
        detail = "this queen may not be a candidate, because it is stopping or has halted: see its log";
        break;
    }
    if (passes)
        hive_request_set_header(request, "Retry-After", "1");
    hive_request_reply_problem(request, 409, type, "%s", detail);
}

static bool is_stale_read(const struct hive_request *request)
{
    const char *consistency = hive_request_query(request, "consistency");
    return consistency && !strcmp(consistency, "stale");
}

/* Sets the maximum age of the data of a stale read. */
static void set_age(struct hive_request *request, const struct queen_answer *answer)
{
    char age[24] = "unknown";
    if (!answer->fsm || !is_stale_read(request))
        return;
    if (answer->age_ms >= 0)
        snprintf(age, sizeof age, "%" PRId64, answer->age_ms);
    hive_request_set_header(request, "Hive-Data-Age-Ms", age);
}

bool answer_if_removed(struct hive_request *request)
{
    const struct node *node = hive_request_context(request);
    if (!queen_was_removed(node->queen))
        return false;
    answer_unavailable(request, "no-leader",
                       "this queen was removed from the cluster, and nothing was changed: use another one");
    return true;
}

bool answer_unless_done(struct hive_request *request, const struct queen_answer *answer)
{
    switch (answer->outcome) {
    case QUEEN_DONE:
        set_age(request, answer);
        return false;
    case QUEEN_REFUSED:
        answer_refusal(request, answer->refusal);
        return true;
    case QUEEN_NOT_LEADER:
        if (answer->leader)
            forward_to_leader(request, answer->leader);
        else if (!answer_if_removed(request))
            answer_unavailable(
                request, "no-leader",
                "there is no leader now, so nothing was changed: an election needs a majority of the queens");
        return true;
    case QUEEN_DISCARDED: /* only for peers */
    case QUEEN_UNKNOWN:
        hive_request_reply_problem(
            request, 504, "unknown-outcome",
            "no majority confirmed this in time: it may or may not be applied, now or later. Repeat a write "
            "only with the same Idempotency-Key; without one, read the current state first");
        return true;
    case QUEEN_UNCONFIRMED:
        answer_unavailable(
            request, "no-quorum",
            "no majority confirmed in time that this queen is still the leader: try again, or use "
            "?consistency=stale to accept data that may be out of date");
        return true;
    case QUEEN_NO_DATA:
        answer_unavailable(
            request, "no-data",
            "this queen has no data yet: it belongs to no group, or has not found a leader since it "
            "started; see /healthz, and docs/majority-lost.md if the majority is lost");
        return true;
    case QUEEN_FULL:
        hive_request_reply_problem(request, 429, "full",
                                   "all keys, values and projects together count as %" PRIu64
                                   " bytes, and %" PRIu64
                                   " is the limit (--max-store-bytes of the leader): delete keys, stop tasks "
                                   "that have large files, or raise the limit; nothing was changed",
                                   answer->store_bytes, answer->store_bytes_max);
        return true;
    case QUEEN_DISK_FULL:
        hive_request_reply_problem(
            request, 429, "full",
            "the leader's disk is nearly full, so nothing was changed: free some space "
            "there. Reads and deletes still work. A transaction above 4 kB works only if it is made of "
            "deletes of existing keys in \"success\"");
        return true;
    case QUEEN_BUSY:
        answer_unavailable(request, "busy",
                           "too many requests are waiting, and this one was rejected: try again in a second");
        return true;
    case QUEEN_NOT_READY:
        answer_unavailable(
            request, "no-leader",
            "the leader was elected a moment ago, and nothing was changed: try again in a second");
        return true;
    case QUEEN_TOO_OLD:
        hive_request_reply_problem(request, 409, "too-old",
                                   "a queen of this group runs a version without this command, and nothing "
                                   "was changed: upgrade all queens first");
        return true;
    case QUEEN_STOPPING:
        answer_unavailable(request, "stopping",
                           "this queen is stopping, and nothing was changed: use another queen");
        return true;
    }
    return false;
}

void answer_key_reused(struct hive_request *request)
{
    hive_request_reply_problem(
        request, 422, "key-reused",
        "this Idempotency-Key was already used for another write, and nothing was changed: use a new key "
        "for each write, and the same key only to repeat it");
}

bool answer_unless_applied(struct hive_request *request, const struct queen_answer *answer)
{
    if (answer_unless_done(request, answer))
        return true;
    if (answer->result->status == FSM_KEY_REUSED) {
        answer_key_reused(request);
        return true;
    }
    if (answer->result->status == FSM_NO_PROJECT) {
        hive_request_reply_problem(
            request, 409, "no-project",
            "the cluster does not have the files of this task or revision, as it frees those of ended tasks "
            "(--keep-files), and of old revisions if its store fills up: send them with 'hive apply' or "
            "--copy");
        return true;
    }
    if (answer->result->replayed)
        hive_request_set_header(request, "Idempotency-Replayed", "true");
    return false;
}

static bool is_crowded(const struct node *node, const struct fsm_command *command)
{
    /* One command is accepted after a pause. One that is only proposed has ended the pause, too. */
    int64_t stamp_ms = node->proposed_readings ? 0 : queen_clock_ms(node->queen);
    return command->idempotency_key.size > 0 &&
           fsm_sessions_are_crowded(queen_state(node->queen), command, stamp_ms);
}

bool answer_if_crowded(struct hive_request *request, enum fsm_command_type type, struct fsm_bytes key)
{
    const struct node *node = hive_request_context(request);
    struct fsm_command command = {.type = type, .idempotency_key = key};
    if (!node->queen || hive_request_has_token(request) || hive_request_drone(request) ||
        !is_crowded(node, &command))
        return false;
    hive_request_set_header(request, "Retry-After", "1");
    hive_request_reply_problem(
        request, 429, "full",
        "clients without the cluster's token have made too many writes with an "
        "Idempotency-Key within %d s%s: try again later, or without a key",
        HIVE_SESSION_FLOOR_MS / 1000,
        type == FSM_TXN ? ", or transactions with a key have read too much within ten minutes" : "");
    return true;
}

bool answer_idempotency_key(struct hive_request *request, struct fsm_bytes *key)
{
    const char *text = hive_request_header(request, "Idempotency-Key");
    if (!text)
        return true;
    size_t bytes = strlen(text), printable = 0;
    while (text[printable] >= ' ' && text[printable] <= '~')
        printable++;
    if (bytes == 0 || bytes > HIVE_IDEMPOTENCY_KEY_BYTES || printable < bytes) {
        hive_request_reply_problem(request, 400, "bad-request",
                                   "Idempotency-Key must have 1 to %d printable ASCII characters",
                                   HIVE_IDEMPOTENCY_KEY_BYTES);
        return false;
    }
    *key = (struct fsm_bytes){.data = text, .size = bytes};
    return !answer_if_crowded(request, FSM_KV_PUT, *key);
}

void answer_full(struct hive_request *request, int cap, const char *what)
{
    const struct node *node = hive_request_context(request);
    const char *key = hive_request_header(request, "Idempotency-Key");
    const struct fsm_command largest = {.type = FSM_TXN}; /* its results have one more limit */
    struct hive_buffer detail = {0};
    hive_buffer_append_text(&detail, "");
    if (what)
        hive_buffer_format(&detail, "%d %s", cap, what);
    if (key && (!what || fsm_sessions_are_crowded(queen_state(node->queen), &largest, 0))) {
        hive_request_set_header(request, "Retry-After", "1");
        hive_buffer_format(&detail,
                           "%stoo many writes with an Idempotency-Key were made within %d s: try again "
                           "later, or without a key",
                           what ? "; or " : "", HIVE_SESSION_FLOOR_MS / 1000);
    }
    hive_request_reply_problem(request, 429, "full", "%s", detail.data);
    hive_buffer_finish(&detail);
}

void answer_json(struct hive_request *request, unsigned status, const char *format, ...)
{
    struct hive_buffer json = {0};
    va_list arguments;
    va_start(arguments, format);
    hive_buffer_vformat(&json, format, arguments);
    va_end(arguments);
    hive_request_reply_json(request, status, &json);
}

void answer_document(struct hive_request *request, cJSON *json)
{
    char *text = hive_json_print_and_delete(json);
    hive_request_reply(request, 200, "application/json", text, strlen(text));
    free(text);
}

cJSON *answer_parse_body(const struct hive_request *request, struct hive_error *error)
{
    size_t bytes;
    const char *body = hive_request_body(request, &bytes);
    return hive_json_parse_body(body, bytes, error);
}

cJSON *answer_parse_public_body(struct hive_request *request, struct hive_error *error)
{
    size_t bytes;
    const char *body = hive_request_body(request, &bytes);
    if (!hive_request_has_token(request) &&
        hive_json_check_values(body, bytes, HIVE_PUBLIC_BODY_VALUES, error)) {
        hive_error_prefix(error, -EINVAL, "without the cluster's token");
        return NULL;
    }
    return hive_json_parse_body(body, bytes, error);
}

void answer_needs_token(struct hive_request *request, const char *action)
{
    hive_request_set_header(request, "WWW-Authenticate", "Bearer");
    hive_request_reply_problem(request, 401, "unauthorized",
                               "only users who have the cluster's token can %s: set HIVE_TOKEN, or add the "
                               "header 'Authorization: Bearer TOKEN' to requests of curl",
                               action);
}

bool answer_if_drone(struct hive_request *request, const struct node *node)
{
    if (node->queen)
        return false;
    hive_request_reply_problem(request, 400, "wrong-mode", "this node is a drone: send this to a queen");
    return true;
}

bool answer_reads_stale(struct hive_request *request, bool *stale)
{
    const char *consistency = hive_request_query(request, "consistency");
    *stale = is_stale_read(request);
    if (!consistency || *stale || !strcmp(consistency, "linearizable"))
        return true;
    hive_request_reply_problem(request, 400, "bad-request",
                               "consistency must be \"linearizable\" (default) or \"stale\"");
    return false;
}

void answer_read(const struct hive_request *request, const struct node *node, bool stale, queen_done *done,
                 void *context)
{
    if (stale || hive_request_has_token(request))
        queen_read(node->queen, stale, done, context);
    else
        queen_read_last(node->queen, done, context);
}

void answer_from_state(struct hive_request *request, const struct node *node, queen_done *done)
{
    bool stale;
    if (!answer_if_drone(request, node) && answer_reads_stale(request, &stale))
        answer_read(request, node, stale, done, request);
}

#define READINGS_AT_ONCE 16
/* One that has waited longer is refused, so that it is answered about as soon as any write. */
#define READING_WAIT_MS 1000

struct reading {
    struct reading *next;
    struct node *node;
    struct fsm_command command;
    int64_t since_ms; /* monotonic */
    queen_done *done;
    void *context;
};

static void propose_readings(struct node *node);

static void on_reading_done(const struct queen_answer *answer, void *context)
{
    struct reading *reading = context;
    struct node *node = reading->node;
    reading->done(answer, reading->context);
    free(reading);
    node->proposed_readings--;
    propose_readings(node);
}

static void propose_readings(struct node *node)
{
    struct reading *reading;
    while ((reading = node->first_reading) && node->proposed_readings < READINGS_AT_ONCE) {
        node->first_reading = reading->next;
        /* There was room for its result when it arrived, but those before it may have used that up. */
        if (hive_clock_monotonic_ms() - reading->since_ms > READING_WAIT_MS ||
            is_crowded(node, &reading->command)) {
            reading->done(&(struct queen_answer){.outcome = QUEEN_BUSY}, reading->context);
            free(reading);
        } else {
            node->proposed_readings++;
            queen_propose(node->queen, &reading->command, on_reading_done, reading);
        }
    }
}

void answer_propose_reading(const struct hive_request *request, struct node *node,
                            const struct fsm_command *command, queen_done *done, void *context)
{
    if (hive_request_has_token(request)) {
        queen_propose(node->queen, command, done, context);
        return;
    }
    struct reading *reading = hive_malloc(sizeof *reading);
    *reading = (struct reading){.node = node,
                                .command = *command,
                                .since_ms = hive_clock_monotonic_ms(),
                                .done = done,
                                .context = context};
    *(node->first_reading ? &node->last_reading->next : &node->first_reading) = reading;
    node->last_reading = reading;
    propose_readings(node);
}

bool answer_limit(struct hive_request *request, int64_t *limit)
{
    const char *text = hive_request_query(request, "limit");
    *limit = HIVE_LIST_ENTRIES;
    if (!text)
        return true;
    char *end;
    errno = 0;
    long long number = strtoll(text, &end, 10);
    if (errno || end == text || *end || number < 1 || number > HIVE_LIST_ENTRIES) {
        hive_request_reply_problem(request, 400, "bad-request", "limit must be a number from 1 to %d",
                                   HIVE_LIST_ENTRIES);
        return false;
    }
    *limit = number;
    return true;
}

bool answer_flag(struct hive_request *request, const char *name, bool *flag)
{
    const char *text = hive_request_query(request, name);
    if (!text)
        return true;
    if (hive_parse_bool(*text ? text : "1", flag) == 0)
        return true;
    hive_request_reply_problem(request, 400, "bad-request", "%s must be 0 or 1, or false or true", name);
    return false;
}

/* NUL is valid UTF-8, but most JSON parsers end a string there. */
static bool is_text(struct fsm_bytes bytes)
{
    return hive_is_utf8(bytes.data, bytes.size) && !(bytes.size && memchr(bytes.data, '\0', bytes.size));
}

void answer_append_bytes(struct hive_buffer *json, const char *name, struct fsm_bytes bytes)
{
    hive_buffer_append(json, "\"", 1);
    hive_buffer_append_text(json, name);
    hive_buffer_append(json, "\":", 2);
    if (is_text(bytes)) {
        hive_json_append_string(json, bytes.data, bytes.size);
        return;
    }
    hive_buffer_append_text(json, "\"");
    hive_base64_append(json, bytes.data, bytes.size);
    hive_buffer_format(json, "\",\"%s_encoding\":\"base64\"", name);
}

static void append_base64_field(struct hive_buffer *json, const char *name, struct fsm_bytes bytes)
{
    if (is_text(bytes))
        return;
    hive_buffer_format(json, ",\"%s_base64\":\"", name);
    hive_base64_append(json, bytes.data, bytes.size);
    hive_buffer_append_text(json, "\"");
}

void answer_append_stored(struct hive_buffer *json, const char *name, struct fsm_bytes bytes)
{
    answer_append_bytes(json, name, bytes);
    append_base64_field(json, name, bytes);
}

/* ---- the cursor of a listing of keys ---- */

#define BASE64_MARK "base64:"

static bool has_mark(const char *text, size_t bytes)
{
    return bytes >= strlen(BASE64_MARK) && memcmp(text, BASE64_MARK, strlen(BASE64_MARK)) == 0;
}

void answer_append_next(struct hive_buffer *json, struct fsm_bytes last)
{
    hive_buffer_append_text(json, "\"next\":");
    if (is_text(last) && !has_mark(last.data, last.size)) {
        hive_json_append_string(json, last.data, last.size);
        return;
    }
    hive_buffer_append_text(json, "\"" BASE64_MARK);
    hive_base64_append(json, last.data, last.size);
    hive_buffer_append_text(json, "\"");
    append_base64_field(json, "next", last);
}

bool answer_after(struct hive_request *request, struct hive_buffer *key)
{
    const char *after = hive_request_query(request, "after");
    hive_buffer_clear(key);
    if (!after)
        return true;
    if (!has_mark(after, strlen(after))) {
        hive_buffer_append_text(key, after);
        return true;
    }
    const char *base64 = after + strlen(BASE64_MARK);
    if (hive_base64_decode(key, base64, strlen(base64)) == 0)
        return true;
    hive_request_reply_problem(request, 400, "bad-request",
                               "after must be the \"next\" of a page, or a key; after \"" BASE64_MARK
                               "\" it must be base64");
    return false;
}

struct answer_clock answer_clock(const struct node *node)
{
    int64_t offset_ms = hive_clock_offset_ms();
    return (struct answer_clock){.now_ms = hive_clock_monotonic_ms() + offset_ms,
                                 .ahead_ms = offset_ms - queen_clock_offset_ms(node->queen)};
}

int64_t answer_time(const struct answer_clock *clock, int64_t state_ms)
{
    int64_t time_ms = state_ms + clock->ahead_ms;
    return state_ms == 0 ? 0 : time_ms < clock->now_ms ? time_ms : clock->now_ms;
}
