/* What happens inside of this queen, for people who want to see Raft: the steps of one entry, the events of
 * elections, the decisions about drones and programs, and the end of the log. */
#include <inttypes.h>
#include <sys/param.h>

#include "api/answer.h"
#include "api/routes.h"
#include "base/json.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/events.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "queen/queen.h"
#include "queen/trace.h"
#include "raft/configuration.h"
#include "reports/replication_events.h"
#include "scheduler/command_texts.h"
#include "scheduler/controller.h"

/* Appends whose clock the times are of, and its time. */
static void begin_answer(struct hive_buffer *json, const struct node *node)
{
    char clock[HIVE_EVENT_CLOCK_BYTES];
    hive_event_clock(clock);
    hive_buffer_format(json, "{\"address\":\"%s\",\"clock\":\"%s\",\"now_us\":%" PRId64, node->address, clock,
                       hive_clock_monotonic_us());
}

/* ---- GET /entries/INDEX/trace ---- */

struct trace_list {
    struct hive_buffer json;
    const struct raft_configuration *members;
};

static void add_step(const struct trace_record *record, void *context)
{
    struct trace_list *list = context;
    const struct raft_member *peer = raft_configuration_find(list->members, record->peer);
    hive_buffer_format(&list->json, "%s{\"step\":\"%s\",\"time_us\":%" PRId64,
                       list->json.data[list->json.size - 1] == '[' ? "" : ",", trace_step_names[record->step],
                       record->time_us);
    if (peer)
        hive_buffer_format(&list->json, ",\"peer\":\"%s\"", peer->address);
    hive_buffer_append_text(&list->json, "}");
}

void handle_trace_entry(struct hive_request *request, void *context)
{
    struct node *node = context;
    size_t length;
    const char *segment = hive_request_segment(request, 0, &length);
    uint64_t index = strtoull(segment, NULL, 10);
    if (answer_if_drone(request, node))
        return;
    if (index == 0 || length != strspn(segment, "0123456789")) {
        hive_request_reply_problem(request, 400, "bad-request",
                                   "use /entries/INDEX/trace, with the index of an entry");
        return;
    }
    struct raft_configuration members;
    struct trace_list list = {.members = &members};
    queen_members(node->queen, &members, NULL);
    begin_answer(&list.json, node);
    hive_buffer_append_text(&list.json, ",\"steps\":[");
    trace_visit(queen_trace(node->queen), index, add_step, &list);
    hive_buffer_append_text(&list.json, "]}");
    hive_request_reply_json(request, 200, &list.json);
}

/* ---- GET /events ---- */

static void append_event(struct hive_buffer *json, const struct trace *trace, const struct trace_event *event,
                         uint64_t number)
{
    static const struct hive_event empty;
    struct hive_event item;
    trace_export_event(trace, event, number, &item);
    hive_buffer_append_text(json, json->data[json->size - 1] == '[' ? "{" : ",{");
    hive_json_append_fields(json, event_all_fields, &empty, &item);
    hive_buffer_append_text(json, "}");
}

/* Leaves `number` as it is without ?after=N. False: the request was refused. */
static bool read_after(struct hive_request *request, const char *meaning, uint64_t *number)
{
    const char *after = hive_request_query(request, "after");
    if (!after || !*after)
        return true;
    if (after[strspn(after, "0123456789")]) {
        hive_request_reply_problem(request, 400, "bad-request", "after must be %s", meaning);
        return false;
    }
    *number = strtoull(after, NULL, 10);
    return true;
}

void handle_list_events(struct hive_request *request, void *context)
{
    struct node *node = context;
    uint64_t number = 0;
    if (answer_if_drone(request, node) || !read_after(request, "the number of an event", &number))
        return;
    const struct trace *trace = queen_trace(node->queen);
    struct hive_buffer json = {0};
    begin_answer(&json, node);
    hive_buffer_append_text(&json, ",\"events\":[");
    const struct trace_event *event;
    while ((event = trace_next_event(trace, number, &number)))
        append_event(&json, trace, event, number);
    hive_buffer_append_text(&json, "]}");
    hive_request_reply_json(request, 200, &json);
}

/* ---- GET /decisions ---- */

void handle_list_decisions(struct hive_request *request, void *context)
{
    static const struct decision empty;
    struct node *node = context;
    uint64_t after = 0;
    if (answer_if_drone(request, node) || !read_after(request, "the index of an entry", &after))
        return;
    const struct decisions *decisions = controller_decisions(node->controller);
    int64_t offset_us = queen_clock_offset_ms(node->queen) * 1000;
    struct hive_buffer json = {0};
    begin_answer(&json, node);
    hive_buffer_append_text(&json, ",\"decisions\":[");
    for (size_t i = 0; i < decisions->count; i++) {
        if (decisions->items[i].index <= after)
            continue;
        struct decision decision = decisions->items[i];
        decision.time_us = MIN(decision.time_us - offset_us, hive_clock_monotonic_us());
        hive_buffer_append_text(&json, json.data[json.size - 1] == '[' ? "{" : ",{");
        hive_json_append_fields(&json, decision_fields, &empty, &decision);
        hive_buffer_append_text(&json, "}");
    }
    hive_buffer_append_text(&json, "]}");
    hive_request_reply_json(request, 200, &json);
}

/* ---- GET /log ---- */

/* What a command does, in a word, unless command_text describes it. Its key or number follows. */
static const char *const command_words[FSM_COMMAND_TYPES] = {
    [FSM_KV_DELETE] = "delete ",
    [FSM_TASK_RELEASE] = "release all",
    [FSM_ENTRY] = "",
    [FSM_LEASE_GRANT] = "new lease",
    [FSM_LEASE_RENEW] = "renew lease ",
    [FSM_LEASE_REVOKE] = "end lease ",
    [FSM_KV_EXPIRE] = "expire ",
    [FSM_TXN] = "transaction",
    [FSM_DATA_DELETE] = "delete data ",
    [FSM_DATA_DELETED] = "no data ",
    [FSM_DATA_UNUSED] = "unused data of task ",
    [FSM_DATA_INHERIT] = "inherit data ",
    [FSM_DATA_REPLACE] = "replace data ",
    [FSM_DATA_ABANDON] = "abandon ",
    [FSM_KV_DELETE_PREFIX] = "delete all ",
    [FSM_PROJECT_OPEN] = "upload project",
    [FSM_PROJECT_PIECE] = "project piece ",
    [FSM_PROJECTS_SWEEP] = "free projects",
};

/* Never more than a few words: programs can have secrets. */
static void describe_entry(const struct fsm *fsm, const struct raft_entry *entry, char *text, size_t bytes)
{
    struct fsm_command command;
    snprintf(text, bytes, "%s", entry->type == RAFT_ENTRY_NOOP ? "no-op" : "members");
    if (entry->type != RAFT_ENTRY_COMMAND)
        return;
    if (fsm_command_decode(entry->data, entry->bytes, &command, NULL)) {
        snprintf(text, bytes, "?");
        return;
    }
    if (command_text(fsm, &command, text, bytes))
        return;
    const char *word = command_words[command.type];
    struct fsm_bytes object = command.key.size            ? command.key
                              : command.type == FSM_ENTRY ? command.text
                                                          : command.name;
    if (command.type == FSM_KV_PUT || command.type == FSM_KV_PUT_LEASED)
        snprintf(text, bytes, "%.*s=%.*s", (int)(object.size < bytes ? object.size : bytes), object.data,
                 (int)(command.value.size < bytes ? command.value.size : bytes), command.value.data);
    else if (command.type == FSM_LEASE_RENEW || command.type == FSM_LEASE_REVOKE)
        snprintf(text, bytes, "%s%" PRIu64, word, command.lease);
    else if (command.type == FSM_PROJECT_OPEN)
        snprintf(text, bytes, "%s", word);
    else if (command.type == FSM_PROJECT_PIECE)
        snprintf(text, bytes, "%s%" PRIu32, word, command.slot);
    else if (command.task)
        snprintf(text, bytes, "%s%" PRIu64, word ? word : "task ", command.task);
    else
        snprintf(text, bytes, "%s%.*s", word ? word : "command ",
                 (int)(object.size < bytes ? object.size : bytes), object.size ? object.data : "");
}

/* Values can be anything. So each byte is one character, also in JSON and on terminals. */
static void make_printable(char *text)
{
    for (; *text; text++)
        if (*text < ' ' || *text > '~')
            *text = '.';
}

void handle_get_log(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct hive_log_entry entries[HIVE_LOG_ENTRIES] = {0};
    struct hive_log log = {.entries = entries};
    struct queen_status status;
    uint64_t after = UINT64_MAX;
    if (answer_if_drone(request, node) || !read_after(request, "the index of an entry", &after))
        return;
    queen_status(node->queen, &status);
    log.commit = status.commit;
    snprintf(log.address, sizeof log.address, "%s", node->address);
    raft_index first = status.last > HIVE_LOG_ENTRIES ? status.last - HIVE_LOG_ENTRIES + 1 : 1;
    if (after < first)
        first = after + 1;
    const char *dropped = hive_request_query(request, "dropped");
    bool is_dropped = dropped && strcmp(dropped, "1") == 0;
    for (size_t i = 0; i < HIVE_LOG_ENTRIES; i++) {
        const struct raft_entry *entry =
            is_dropped ? queen_dropped_entry(node->queen, i) : queen_entry(node->queen, first + i);
        if (!entry)
            continue; /* only the snapshot has it, or the list has ended */
        entries[log.count].index = entry->index;
        entries[log.count].term = entry->term;
        describe_entry(queen_state(node->queen), entry, entries[log.count].text, sizeof entries->text);
        make_printable(entries[log.count].text);
        log.count++;
    }
    struct hive_buffer json = {0};
    json_append_struct(&json, hive_log_fields, &log);
    hive_request_reply_json(request, 200, &json);
}

/* ---- GET /motion ---- */

void handle_get_motion(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct raft_configuration members;
    if (answer_if_drone(request, node))
        return;
    const struct trace *trace = queen_trace(node->queen);
    struct hive_sent_message *messages = hive_calloc(HIVE_MOTION_MESSAGES, sizeof *messages);
    struct hive_motion motion = {
        .now_us = hive_clock_monotonic_us(), .timer_ms = queen_timer_ms(node->queen), .messages = messages};
    queen_members(node->queen, &members, NULL);
    snprintf(motion.address, sizeof motion.address, "%s", node->address);
    uint64_t first =
        trace->message_count > HIVE_MOTION_MESSAGES ? trace->message_count - HIVE_MOTION_MESSAGES : 0;
    for (uint64_t i = first; i < trace->message_count; i++) {
        const struct trace_message *message = &trace->messages[i % HIVE_MOTION_MESSAGES];
        const struct raft_member *to = raft_configuration_find(&members, message->to);
        if (!to)
            continue;
        struct hive_sent_message *sent = &messages[motion.count++];
        sent->time_us = message->time_us;
        sent->kind = message->kind;
        snprintf(sent->to, sizeof sent->to, "%s", to->address);
    }
    struct hive_buffer json = {0};
    json_append_struct(&json, hive_motion_fields, &motion);
    hive_request_reply_json(request, 200, &json);
    free(messages);
}
