/* A replicated log for the users' own state machines: POST /entries appends an entry, and is answered with
 * the result once it is applied; GET /entries reads them back. Without a program (--state-machine), entries
 * are statements for the key-value table. */
#include <errno.h>
#include <inttypes.h>

#include "api/answer.h"
#include "api/routes.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "queen/state_program.h"

/* Maximum size of a page, not counting its last entry. A page is made in one turn of the loop. */
#define PAGE_BYTES HIVE_BODY_BYTES

/* ---- POST /entries ---- */

/* A request whose entry is being replicated, or whose result is awaited. */
struct append {
    struct hive_request *request;
    struct node *node;
    uint64_t index, term;
};

/* `result` has the field "result" or "error". */
static void reply_result(const struct append *append, const char *result)
{
    answer_json(append->request, 200, "{\"index\":%" PRIu64 ",\"term\":%" PRIu64 ",%s}", append->index,
                append->term, result);
}

static void on_program_answer(const char *answer, bool is_late, void *context)
{
    struct append *append = context;
    if (answer)
        reply_result(append, answer);
    else if (is_late)
        hive_request_reply_problem(append->request, 504, "unknown-result",
                                   "the entry is committed, but the state machine program has not answered "
                                   "it in time (entry %" PRIu64 "): repeat the request with the same "
                                   "Idempotency-Key, or read the state machine",
                                   append->index);
    else
        hive_request_reply_problem(
            append->request, 504, "unknown-result",
            "the entry was applied, but its result is no longer known, or could not be read (entry %" PRIu64
            "): read the state machine",
            append->index);
    free(append);
}

/* Called when the statement has just been applied, so the table still has its result. */
static void describe_statement(const struct append *append, const struct fsm_result *applied,
                               struct hive_buffer *text, bool *is_error)
{
    struct fsm_bytes entry;
    entry.data = hive_request_body(append->request, &entry.size);
    struct fsm_bytes key, value;
    struct fsm_kv row;
    enum fsm_verb verb = fsm_statement(entry, &key, &value);
    bool is_found = applied->status == FSM_OK;
    if (verb == FSM_VERB_GET)
        is_found = fsm_kv_get(queen_state(append->node->queen), key, &row);
    *is_error = !is_found || verb == FSM_VERB_NONE;
    if (verb == FSM_VERB_NONE) {
        hive_buffer_append_text(text,
                                "this is no statement: use PUT KEY VALUE, GET KEY or DELETE KEY, or run "
                                "the queens with --state-machine");
    } else if (!is_found) {
        hive_buffer_format(text, "No such key: \"%.*s\"", (int)key.size, key.data);
    } else if (verb == FSM_VERB_GET) {
        hive_buffer_append(text, row.value.data, row.value.size);
    } else if (verb == FSM_VERB_PUT) {
        hive_buffer_format(text, "Success! Set \"%.*s\" to: ", (int)key.size, key.data);
        hive_buffer_append(text, value.data, value.size);
    } else {
        hive_buffer_format(text, "Success! Deleted \"%.*s\"", (int)key.size, key.data);
    }
}

static void reply_statement(const struct append *append, const struct queen_answer *answer)
{
    struct hive_buffer text = {0}, result = {0};
    bool is_error;
    describe_statement(append, answer->result, &text, &is_error);
    answer_append_bytes(&result, is_error ? "error" : "result", (struct fsm_bytes){text.data, text.size});
    reply_result(append, result.data);
    hive_buffer_finish(&result);
    hive_buffer_finish(&text);
}

static bool take_term(const struct fsm_log_entry *entry, void *context)
{
    struct append *append = context;
    if (entry->index == append->index)
        append->term = entry->term;
    return false;
}

static void on_appended(const struct queen_answer *answer, void *context)
{
    struct append *append = context;
    if (answer_unless_applied(append->request, answer)) {
        free(append);
        return;
    }
    if (answer->result->status == FSM_FULL) {
        answer_full(append->request, 0, NULL);
        free(append);
        return;
    }
    append->index = answer->result->index;
    fsm_entries_each(queen_state(append->node->queen), append->index, take_term, append);
    if (append->node->state_program) {
        state_program_await(append->node->state_program, append->index, on_program_answer, append);
        return;
    }
    reply_statement(append, answer);
    free(append);
}

/* Entries for a program stay until it has saved its state. Another queen's program can be far behind without
 * an effect on the leader. */
static bool answer_if_full(struct hive_request *request, const struct node *node)
{
    raft_term term;
    if (!queen_is_leader(node->queen, &term) || queen_is_behind(node->queen) ||
        fsm_entries_bytes(queen_state(node->queen)) <= HIVE_ENTRIES_BYTES)
        return false;
    state_program_let_others_lead(node->state_program);
    hive_request_set_header(request, "Retry-After", "1");
    hive_request_reply_problem(request, 429, "full", "%s; nothing was appended",
                               node->state_program
                                   ? "the state machine program is too far behind, or does not save its state"
                                   : "entries for a state machine program are still kept: start the queens "
                                     "with --state-machine again");
    return true;
}

void handle_append_entry(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct fsm_command command = {.type = FSM_ENTRY};
    if (answer_if_drone(request, node) || !answer_idempotency_key(request, &command.idempotency_key))
        return;
    command.external = node->state_program != NULL;
    if (command.external && !hive_request_has_token(request)) {
        answer_needs_token(request, "use its state machine program");
        return;
    }
    command.text.data = hive_request_body(request, &command.text.size);
    if (answer_if_own_key(request, command) || answer_if_full(request, node))
        return;
    struct append *append = hive_calloc(1, sizeof *append);
    append->request = request;
    append->node = node;
    struct fsm_command statement = command;
    bool is_echoed =
        !command.external && command.text.size > HIVE_SMALL_BODY_BYTES; /* in the answer to a PUT */
    bool is_get = fsm_changed_key(&statement) == FSM_VERB_GET;
    if (is_get) /* its value is not remembered, so a repetition reads again, at an index of its own */
        command.idempotency_key = (struct fsm_bytes){0};
    if (is_echoed || is_get)
        answer_propose_reading(request, node, &command, on_appended, append);
    else
        queen_propose(node->queen, &command, on_appended, append);
}

/* ---- GET /entries ---- */

/* A page of entries. */
struct page {
    struct hive_buffer json;
    int64_t left;
    uint64_t to, next;
};

static bool add_entry(const struct fsm_log_entry *entry, void *context)
{
    struct page *page = context;
    if (entry->index > page->to)
        return false;
    if (page->left == 0 || page->json.size > PAGE_BYTES) {
        page->next = entry->index;
        return false;
    }
    page->left--;
    hive_buffer_format(&page->json, "%s{\"index\":%" PRIu64 ",\"term\":%" PRIu64 ",",
                       page->json.data[page->json.size - 1] == '[' ? "" : ",", entry->index, entry->term);
    answer_append_bytes(&page->json, "entry", entry->text);
    hive_buffer_append_text(&page->json, "}");
    return true;
}

/* Answers 400 and returns false if the parameter is not a number. */
static bool read_index(struct hive_request *request, const char *name, uint64_t *index)
{
    const char *text = hive_request_query(request, name);
    if (!text)
        return true;
    char *end;
    errno = 0;
    *index = strtoull(text, &end, 10);
    if (!errno && *text >= '0' && *text <= '9' && !*end)
        return true;
    hive_request_reply_problem(request, 400, "bad-request", "%s must be the index of an entry", name);
    return false;
}

static void on_list(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    struct page page = {.to = UINT64_MAX};
    uint64_t from = 0;
    if (answer_unless_done(request, answer) || !answer_limit(request, &page.left) ||
        !read_index(request, "from", &from) || !read_index(request, "to", &page.to))
        return;
    uint64_t removed = fsm_entries_removed(answer->fsm);
    if (from > 0 && from <= removed) {
        hive_request_reply_problem(request, 410, "too-old",
                                   "entries up to %" PRIu64 " are no longer kept: read from the next one",
                                   removed);
        return;
    }
    hive_buffer_append_text(&page.json, "{\"entries\":[");
    fsm_entries_each(answer->fsm, from, add_entry, &page);
    hive_buffer_append_text(&page.json, "],\"next\":");
    if (page.next > 0)
        hive_buffer_format(&page.json, "%" PRIu64 "}", page.next);
    else
        hive_buffer_append_text(&page.json, "null}");
    hive_request_reply_json(request, 200, &page.json);
}

void handle_list_entries(struct hive_request *request, void *context)
{
    answer_from_state(request, context, on_list);
}
