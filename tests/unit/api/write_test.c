/* Writes and stale reads over HTTP: the handlers, on a simulated queen that gives the answers of the test. */

#include "api/answer.h"
#include "api/routes.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "lib/serve.h"
#include "lib/unit.h"
#include "lib/wire.h"
#include "scheduler/controller.h"

/* The queen: its answer, and the command that it received. There is one request at a time. */
static struct queen_answer says;
static struct fsm_result result;
static struct fsm *fsm;
static struct {
    int count;
    enum fsm_command_type type;
    char key[128]; /* idempotency key; empty: none */
} proposed;

void queen_propose(struct queen *queen, const struct fsm_command *command, queen_done *done, void *context)
{
    (void)queen;
    proposed.count++;
    proposed.type = command->type;
    snprintf(proposed.key, sizeof proposed.key, "%.*s", (int)command->idempotency_key.size,
             command->idempotency_key.size ? command->idempotency_key.data : "");
    static const char zeros[64]; /* a transaction has found none of its keys */
    struct fsm_bytes operations = command->success;
    struct fsm_command step;
    result.details = (struct fsm_bytes){zeros, 0};
    while (command->type == FSM_TXN && fsm_list_next(&operations, &step))
        result.details.size += step.type == FSM_KV_GET ? 12 : 8;
    done(&says, context);
}

int64_t queen_clock_offset_ms(struct queen *queen)
{
    (void)queen;
    return HIVE_SESSION_STEP_MS; /* so that there was a pause since commands without a time stamp */
}

void queen_read(struct queen *queen, bool stale, queen_done *done, void *context)
{
    (void)queen;
    (void)stale;
    struct queen_answer answer = says;
    answer.outcome = QUEEN_DONE;
    answer.fsm = fsm;
    done(&answer, context);
}

void queen_read_after(struct queen *queen, uint64_t index, queen_done *done, void *context)
{
    (void)index;
    queen_read(queen, false, done, context);
}

void queen_read_last(struct queen *queen, queen_done *done, void *context)
{
    queen_read(queen, false, done, context);
}

struct fsm *queen_state(const struct queen *queen)
{
    (void)queen;
    return fsm;
}

void queen_status(struct queen *queen, struct queen_status *status)
{
    (void)queen;
    *status = (struct queen_status){0};
}

uint64_t queen_leader_changes(const struct queen *queen)
{
    (void)queen;
    return 0;
}

void queen_members(struct queen *queen, struct raft_configuration *members,
                   struct raft_configuration *bootstrap)
{
    (void)queen, (void)bootstrap;
    members->count = 0;
}

bool queen_was_removed(const struct queen *queen)
{
    (void)queen;
    return false;
}

bool queen_is_leader(const struct queen *queen, raft_term *term)
{
    (void)queen;
    *term = 1;
    return true;
}

bool controller_is_up(struct controller *controller, uint64_t task)
{
    (void)controller;
    (void)task;
    return false;
}

bool controller_service_progress(struct controller *controller, const struct fsm_task *service,
                                 struct service_progress *progress)
{
    (void)controller, (void)service, (void)progress;
    return false;
}

bool controller_drain_progress(struct controller *controller, const char *address,
                               struct drain_progress *progress)
{
    (void)controller, (void)address, (void)progress;
    return false;
}

void controller_task_changed(struct controller *controller, const char *address, uint64_t task)
{
    (void)controller, (void)address, (void)task;
}

void queen_ignore_answer(const struct queen_answer *answer, void *context)
{
    (void)answer, (void)context;
}

bool queen_is_behind(const struct queen *queen)
{
    (void)queen;
    return false;
}

const char *controller_explain_pending(struct controller *controller, const struct fsm_task *task)
{
    (void)controller;
    (void)task;
    return NULL;
}

void controller_drone_renewed(struct controller *controller, const char *address)
{
    (void)controller, (void)address;
}

int controller_check_publish(struct controller *controller, const struct fsm_command *command,
                             struct hive_error *error)
{
    (void)controller, (void)command, (void)error;
    return 0;
}

int64_t controller_lost_ms(struct controller *controller)
{
    (void)controller;
    return 0;
}

const struct scheduler *controller_scheduler(const struct controller *controller)
{
    (void)controller;
    return NULL;
}

bool controller_find_drone(struct controller *controller, const char *address, struct drone_status *drone)
{
    (void)controller;
    (void)address;
    (void)drone;
    return false;
}

void controller_each_drone(struct controller *controller, const char *after,
                           bool (*visit)(const struct drone_status *drone, void *context), void *context)
{
    (void)controller, (void)after, (void)visit, (void)context;
}

/* Answers with whatever `says` is. */
static void handle_outcome(struct hive_request *request, void *context)
{
    (void)context;
    if (!answer_unless_done(request, &says))
        hive_request_reply(request, 200, "text/plain", "done", 4);
}

static const struct hive_route routes[] = {
    {"PUT", "/kv/...", handle_put_key, HIVE_ACCESS_PUBLIC, HIVE_BODY_BYTES, ""},
    {"GET", "/kv/...", handle_get_key, HIVE_ACCESS_PUBLIC, 0, ""},
    {"GET", "/kv", handle_list_keys, HIVE_ACCESS_PUBLIC, 0, ""},
    {"DELETE", "/kv/...", handle_delete_key, HIVE_ACCESS_PUBLIC, 0, ""},
    {"POST", "/txn", handle_txn, HIVE_ACCESS_PUBLIC, HIVE_BODY_BYTES, ""},
    {"POST", "/submit_task", handle_submit_task, HIVE_ACCESS_PUBLIC, HIVE_BODY_BYTES, ""},
    {"POST", "/register", handle_register, HIVE_ACCESS_PUBLIC, HIVE_BODY_BYTES, ""},
    {"GET", "/outcome", handle_outcome, HIVE_ACCESS_PUBLIC, 0, ""},
    {0},
};

static struct node_config config;
static struct node node = {.config = &config, .address = "127.0.0.1:4001"};
static struct hive_server *server;
static struct wire_message answer;

#define SUBMISSION   "{\"text\":\"hello\"}"
#define REGISTRATION "{\"address\":\"127.0.0.1:5001\",\"name\":\"d1\"}"

static const struct {
    const char *line, *body;
    enum fsm_command_type type;
} writes[] = {
    {"PUT /kv/a", "x", FSM_KV_PUT},
    {"DELETE /kv/a", "", FSM_KV_DELETE},
    {"POST /submit_task", SUBMISSION, FSM_TASK_SUBMIT},
    {"POST /register", REGISTRATION, FSM_DRONE_REGISTER},
    {"POST /txn", "{\"failure\":[{\"op\":\"delete\",\"key\":\"a\"}]}", FSM_TXN},
};
#define WRITES (sizeof writes / sizeof *writes)

BEFORE_ALL
{
    node.queen = (struct queen *)&node; /* not NULL; never read */
    fsm = fsm_create();
    server = serve_start(routes, &node, NULL, false);
}

AFTER_ALL
{
    wire_message_finish(&answer);
    hive_server_destroy(server);
    fsm_destroy(fsm);
}

static void say(enum fsm_status status)
{
    memset(&proposed, 0, sizeof proposed);
    result = (struct fsm_result){.status = status, .index = 12, .task = 12};
    says = (struct queen_answer){.outcome = QUEEN_DONE, .result = &result};
}

/* Sends a request with one further header ("" : none), and keeps the answer. */
static int ask(const char *line, const char *header, const char *body)
{
    struct wire wire;
    wire_message_finish(&answer);
    wire_connect(&wire, hive_server_port(server));
    wire_send_text(&wire, "%s HTTP/1.1\r\nHost: localhost\r\n%s%sContent-Length: %zu\r\n\r\n%s", line, header,
                   *header ? "\r\n" : "", strlen(body), body);
    assert_true(wire_receive(&wire, &answer));
    wire_close(&wire);
    return answer.status;
}

static bool answer_says(const char *text)
{
    return strstr(answer.body.data, text) != NULL;
}

TEST(a_write_carries_its_key)
{
    for (size_t i = 0; i < WRITES; i++) {
        say(FSM_OK);
        assert_int_equal(ask(writes[i].line, "Idempotency-Key: k 1~", writes[i].body), 200);
        assert_int_equal(proposed.count, 1);
        assert_int_equal(proposed.type, writes[i].type);
        assert_string_equal(proposed.key, "k 1~");
        assert_false(wire_has_header_named(&answer, "Idempotency-Replayed"));

        assert_int_equal(ask(writes[i].line, "", writes[i].body), 200);
        assert_string_equal(proposed.key, "");
    }
}

TEST(the_result_of_a_transaction_that_only_reads_is_not_kept)
{
    static const char read[] = "{\"compare\":[{\"key\":\"a\",\"exists\":true}],"
                               "\"success\":[{\"op\":\"get\",\"key\":\"a\"}]}";
    say(FSM_OK);
    assert_int_equal(ask("POST /txn", "Idempotency-Key: k", read), 200);
    assert_int_equal(proposed.count, 1);
    assert_string_equal(proposed.key, "");
}

TEST(invalid_keys_are_refused)
{
    static const char longest[] = "Idempotency-Key: "
                                  "0123456789012345678901234567890123456789012345678901234567890123";
    char headers[4][128] = {"Idempotency-Key:", "Idempotency-Key: a\tb", "Idempotency-Key: caf\xc3\xa9"};
    snprintf(headers[3], sizeof headers[3], "%sx", longest);
    for (size_t i = 0; i < WRITES; i++) {
        say(FSM_OK);
        for (size_t k = 0; k < sizeof headers / sizeof *headers; k++) {
            assert_int_equal(ask(writes[i].line, headers[k], writes[i].body), 400);
            assert_true(answer_says("problems/bad-request"));
            assert_true(answer_says("Idempotency-Key must have 1 to 64 printable"));
        }
        assert_int_equal(proposed.count, 0);
        assert_int_equal(ask(writes[i].line, longest, writes[i].body), 200);
        assert_int_equal(strlen(proposed.key), HIVE_IDEMPOTENCY_KEY_BYTES);
    }
}

TEST(a_replayed_result_is_marked)
{
    for (size_t i = 0; i < WRITES; i++) {
        say(FSM_OK);
        result.replayed = true;
        assert_int_equal(ask(writes[i].line, "Idempotency-Key: k", writes[i].body), 200);
        assert_true(wire_has_header(&answer, "Idempotency-Replayed", "true"));
    }
    /* Whatever the result was. */
    say(FSM_CONFLICT);
    result.replayed = true;
    assert_int_equal(ask("PUT /kv/a", "Idempotency-Key: k", "x"), 412);
    assert_true(wire_has_header(&answer, "Idempotency-Replayed", "true"));
    assert_true(wire_has_header(&answer, "ETag", "\"12\""));
}

TEST(a_key_of_another_write_is_a_mistake)
{
    for (size_t i = 0; i < WRITES; i++) {
        say(FSM_KEY_REUSED);
        assert_int_equal(ask(writes[i].line, "Idempotency-Key: k", writes[i].body), 422);
        assert_true(answer_says("problems/key-reused"));
        assert_false(wire_has_header_named(&answer, "Idempotency-Replayed"));
    }
}

TEST(the_exceeded_limit_is_named)
{
    static const char *const caps[WRITES] = {NULL, NULL, "256 MiB", "10000 drones", "1052672 bytes"};
    for (size_t i = 0; i < WRITES; i++) {
        say(FSM_FULL);
        assert_int_equal(ask(writes[i].line, "Idempotency-Key: k", writes[i].body), 429);
        assert_true(answer_says("problems/full"));
        /* There are no keys in this state, so they are only named if nothing else can be the cause. */
        assert_int_equal(answer_says("too many writes with an Idempotency-Key were made within 60 s"),
                         !caps[i]);
        assert_int_equal(wire_has_header_named(&answer, "Retry-After"), !caps[i]);
        if (!caps[i])
            continue;
        assert_true(answer_says(caps[i]));
        assert_int_equal(ask(writes[i].line, "", writes[i].body), 429);
        assert_true(answer_says(caps[i]));
        assert_false(answer_says("Idempotency-Key"));
    }
}

TEST(a_drone_that_is_registered_uses_no_key_up)
{
    struct hive_buffer bytes = {0};
    struct fsm_result applied;
    struct fsm_command command = {
        .type = FSM_DRONE_REGISTER, .drone = {"127.0.0.1:5001", 14}, .name = {"d1", 2}, .capacity = 1};
    fsm_command_encode(&command, &bytes);
    fsm_apply(fsm, fsm_applied_index(fsm) + 1, bytes.data, bytes.size, &applied);
    hive_buffer_finish(&bytes);
    assert_int_equal(applied.status, FSM_OK);

    say(FSM_OK);
    assert_int_equal(ask("POST /register", "Idempotency-Key: k", REGISTRATION), 200);
    assert_int_equal(proposed.count, 0);
    assert_int_equal(
        ask("POST /register", "Idempotency-Key: k", "{\"address\":\"127.0.0.1:5001\",\"name\":\"other\"}"),
        200);
    assert_int_equal(proposed.count, 1);
}

/* 'hive lock' and 'hive elect' need a lease. */
TEST(most_leases_are_for_clients_with_the_token)
{
    static const char txn[] = "{\"success\":[{\"op\":\"put\",\"key\":\"a\",\"value\":\"1\",\"ttl_s\":9}]}";
    struct hive_server *open = server;
    struct hive_buffer bytes = {0};
    struct fsm_result applied;
    server = serve_start(routes, &node, "token", false);
    fsm_command_encode(&(struct fsm_command){.type = FSM_LEASE_GRANT, .ttl_ms = 9000}, &bytes);
    for (int i = 0; i < HIVE_LEASES_PUBLIC; i++) {
        if (i == HIVE_LEASES_PUBLIC - 1) {
            say(FSM_OK);
            assert_int_equal(ask("PUT /kv/a?ttl_s=9", "", "x"), 200);
        }
        fsm_apply(fsm, fsm_applied_index(fsm) + 1, bytes.data, bytes.size, &applied);
    }
    say(FSM_OK);
    assert_int_equal(ask("PUT /kv/a?ttl_s=9", "", "x"), 429);
    assert_true(answer_says("25000 leases exist"));
    assert_int_equal(ask("POST /txn", "", txn), 429);
    assert_int_equal(proposed.count, 0);
    assert_int_equal(ask("PUT /kv/a", "", "x"), 200);
    assert_int_equal(ask("PUT /kv/a?ttl_s=9", "Authorization: Bearer token", "x"), 200);
    assert_int_equal(ask("POST /txn", "Authorization: Bearer token", txn), 200);

    fsm_apply(fsm, fsm_applied_index(fsm) + 1, bytes.data, bytes.size, &applied);
    assert_int_equal(applied.status, FSM_OK); /* a lease without a key, as for 'hive lease grant' */

    /* A repeated write needs no other lease, and must get its first answer. */
    assert_int_equal(ask("PUT /kv/a?ttl_s=9", "Idempotency-Key: first", "x"), 429);
    hive_buffer_clear(&bytes);
    fsm_command_encode(
        &(struct fsm_command){.type = FSM_KV_PUT, .key = {"a", 1}, .idempotency_key = {"first", 5}}, &bytes);
    fsm_apply(fsm, fsm_applied_index(fsm) + 1, bytes.data, bytes.size, &applied);
    assert_int_equal(ask("PUT /kv/a?ttl_s=9", "Idempotency-Key: first", "x"), 200);
    hive_buffer_finish(&bytes);
    hive_server_destroy(server);
    server = open;
}

TEST(only_one_command_without_the_token_is_accepted_after_a_pause)
{
    struct hive_server *open = server;
    struct hive_buffer bytes = {0};
    struct fsm_result applied;
    char key[16];
    server = serve_start(routes, &node, "token", false);
    for (int i = 0; i < HIVE_SESSIONS / 2; i++) {
        struct fsm_command command = {.type = FSM_KV_PUT, .key = {"a", 1}};
        command.idempotency_key = (struct fsm_bytes){key, (size_t)snprintf(key, sizeof key, "%d", i)};
        hive_buffer_clear(&bytes);
        fsm_command_encode(&command, &bytes);
        fsm_apply(fsm, fsm_applied_index(fsm) + 1, bytes.data, bytes.size, &applied);
    }
    say(FSM_OK);
    assert_int_equal(ask("PUT /kv/a", "Idempotency-Key: new", "x"), 200);
    node.proposed_readings = 1;
    assert_int_equal(ask("PUT /kv/a", "Idempotency-Key: new", "x"), 429);
    node.proposed_readings = 0;
    hive_buffer_finish(&bytes);
    hive_server_destroy(server);
    server = open;
}

TEST(a_stale_read_has_a_maximum_age)
{
    static const char *const paths[] = {"GET /kv/none?consistency=stale", "GET /kv?consistency=stale"};
    for (size_t i = 0; i < 2; i++) {
        say(FSM_OK);
        says.age_ms = 1234;
        ask(paths[i], "", "");
        assert_true(wire_has_header(&answer, "Hive-Data-Age-Ms", "1234"));
        says.age_ms = 0;
        ask(paths[i], "", "");
        assert_true(wire_has_header(&answer, "Hive-Data-Age-Ms", "0"));
        says.age_ms = -1;
        ask(paths[i], "", "");
        assert_true(wire_has_header(&answer, "Hive-Data-Age-Ms", "unknown"));
    }
    ask("GET /kv?consistency=linearizable", "", "");
    assert_int_equal(answer.status, 200);
    assert_false(wire_has_header_named(&answer, "Hive-Data-Age-Ms"));
}

TEST(a_refused_change_is_reported_with_advice)
{
    static const struct {
        enum raft_status status;
        int http;
        const char *type, *advice;
        bool passes; /* by itself */
    } cases[] = {
        {RAFT_CHANGE_PENDING, 409, "change-pending", "try again", true},
        {RAFT_TOO_EARLY, 409, "too-early", "try again", true},
        {RAFT_UNKNOWN_MEMBER, 409, "unknown-member", "/members", false},
        {RAFT_ALREADY_MEMBER, 409, "already-member", "/members", false},
        {RAFT_NOT_CAUGHT_UP, 409, "not-caught-up", "wait", false},
        {RAFT_LAST_VOTER, 409, "last-voter", "add", false},
        {RAFT_NO_MAJORITY, 409, "no-majority", "remove them", false},
        {RAFT_GROUP_FULL, 409, "group-full", "remove one", false},
        {RAFT_NOT_VOTER, 409, "not-voter", "promote", false},
        {RAFT_TRANSFERRING, 503, "no-leader", "try again", true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        say(FSM_OK);
        says.outcome = QUEEN_REFUSED;
        says.refusal = cases[i].status;
        assert_int_equal(ask("GET /outcome", "", ""), cases[i].http);
        char type[64];
        snprintf(type, sizeof type, "problems/%s\"", cases[i].type);
        assert_true(answer_says(type));
        assert_true(answer_says(cases[i].advice));
        assert_int_equal(wire_has_header_named(&answer, "Retry-After"), cases[i].passes);
    }
}
