/* Each client has one request at a time. It chooses a request, sends it to the node that it believes to be
 * the leader, and follows redirects. Without an answer it repeats the request with the same idempotency key,
 * or, if it uses no keys, records an unknown outcome. */
#include "sim/clients.h"

#include <assert.h>
#include <inttypes.h>

#include "hive/linearizable.h"
#include "hive/memory.h"
#include "sim/world.h"

#define MAX_CLIENTS 16
#define MAX_KEYS    16
#define GIVE_UP_US  (20000 * MS) /* a client repeats a request this long */
/* Longest pause before a request is repeated for the first time. It doubles up to MAX_DOUBLINGS times. */
#define MAX_RETRY_US  (60 * MS)
#define MAX_DOUBLINGS 2

/* A submitted task. */
struct submission {
    enum hive_history_outcome outcome;
    /* If the outcome is DONE. */
    uint64_t task;
    unsigned found;
};

struct client {
    struct clients *clients;
    unsigned number;
    /* The node that it believes to be the leader. */
    unsigned target;
    bool is_busy;

    /* ---- the current request ---- */

    /* `is_keyed`: has an idempotency key. `is_final`: is repeated until it succeeds. */
    bool is_submission, is_keyed, is_final;
    /* The write is sent as a transaction, with its condition as a comparison. */
    bool is_txn;
    /* The key is deleted as a prefix. No other key begins with it. */
    bool is_prefix;
    /* An earlier try had no answer. */
    bool may_have_happened;
    unsigned retries;
    /* For a submission, `number` is its index in `submissions`. */
    struct hive_history_op op;
    int64_t until_us;
    /* By key, the modification index that it saw last. */
    uint64_t known_indexes[MAX_KEYS];
};

struct clients {
    struct world *world;
    struct hive_history history;
    struct client clients[MAX_CLIENTS];
    unsigned client_count, key_count;
    char key_names[MAX_KEYS][8];
    unsigned keyed_per_mille, write_per_mille;
    bool is_stopped;
    /* clients_read_all has to read the keys below this number. */
    unsigned keys_to_read;

    struct submission *submissions;
    size_t submission_count, submission_capacity;
};

static void begin(struct world *world, void *context);
static void send_request(struct world *world, void *context);

static_assert((int)HIVE_HISTORY_ALWAYS == FSM_ALWAYS && (int)HIVE_HISTORY_IF_INDEX == FSM_IF_INDEX &&
                  (int)HIVE_HISTORY_IF_ABSENT == FSM_IF_ABSENT &&
                  (int)HIVE_HISTORY_IF_EXISTS == FSM_IF_EXISTS,
              "conditions of a history are those of the log");

/* ---- requests ---- */

static void choose_write(struct client *client, struct hive_history_op *op)
{
    struct sim_random *random = &client->clients->world->client_random;
    uint64_t draw = sim_random_below(random, 100);

    op->type = draw < 80 ? HIVE_HISTORY_PUT : HIVE_HISTORY_DELETE;
    draw = sim_random_below(random, 100);
    client->is_prefix = op->type == HIVE_HISTORY_DELETE && !client->is_txn && draw < 20;
    if (draw < 50)
        return;
    op->condition = draw < 85   ? HIVE_HISTORY_IF_INDEX
                    : draw < 95 ? HIVE_HISTORY_IF_ABSENT
                                : HIVE_HISTORY_IF_EXISTS;
    op->condition_index = op->condition == HIVE_HISTORY_IF_INDEX ? client->known_indexes[op->key] : 0;
    if (op->condition == HIVE_HISTORY_IF_INDEX && !op->condition_index)
        op->condition = HIVE_HISTORY_IF_ABSENT;
}

static void draw(struct client *client)
{
    struct clients *clients = client->clients;
    struct sim_random *random = &clients->world->client_random;

    client->is_submission = sim_random_chance(random, 40);
    client->is_keyed = sim_random_chance(random, clients->keyed_per_mille);
    client->is_txn = sim_random_chance(random, 200);
    client->op = (struct hive_history_op){.client = client->number,
                                          .key = (unsigned)sim_random_below(random, clients->key_count)};
    if (client->is_submission)
        return;
    if (sim_random_chance(random, clients->write_per_mille))
        choose_write(client, &client->op);
    else if (sim_random_chance(random, 200)) {
        client->op.type = HIVE_HISTORY_STALE_READ;
        client->target = 1 + (unsigned)sim_random_below(random, SIM_NODES);
    }
}

static void record_start(struct client *client)
{
    struct clients *clients = client->clients;

    client->is_busy = true;
    client->may_have_happened = false;
    client->retries = 0;
    client->until_us = clients->world->now_us + GIVE_UP_US;
    if (!client->is_submission) {
        client->op.number = hive_history_invoke(&clients->history, &client->op, clients->world->now_us);
        return;
    }
    if (clients->submission_count == clients->submission_capacity) {
        clients->submission_capacity = clients->submission_capacity ? 2 * clients->submission_capacity : 64;
        clients->submissions =
            hive_realloc(clients->submissions, clients->submission_capacity, sizeof *clients->submissions);
    }
    client->op.number = clients->submission_count++;
    clients->submissions[client->op.number] = (struct submission){.outcome = HIVE_HISTORY_UNKNOWN};
}

static void begin(struct world *world, void *context)
{
    struct client *client = context;
    if (client->clients->is_stopped || client->is_busy)
        return;
    draw(client);
    record_start(client);
    send_request(world, client);
}

/* ---- answers ---- */

static void continue_later(struct client *client)
{
    struct world *world = client->clients->world;
    client->is_busy = false;
    if (!client->clients->is_stopped)
        world_after(world, sim_random_between(&world->client_random, 0, world->config.think_ms * MS), begin,
                    client);
}

static void read_next(struct client *client)
{
    if (!client->clients->keys_to_read)
        return;
    client->is_final = true;
    client->is_submission = false;
    client->op = (struct hive_history_op){.client = client->number, .key = --client->clients->keys_to_read};
    record_start(client);
    send_request(client->clients->world, client);
}

static void record_end(struct client *client, const struct hive_history_op *answer, uint64_t task)
{
    struct clients *clients = client->clients;

    if (client->is_submission) {
        clients->submissions[client->op.number].outcome = answer->outcome;
        clients->submissions[client->op.number].task = task;
    } else {
        hive_history_return(&clients->history, client->op.number, answer, clients->world->now_us);
        if (answer->outcome == HIVE_HISTORY_DONE)
            client->known_indexes[client->op.key] = answer->index;
    }
    clients->world->coverage.counts[COVER_UNKNOWN] += answer->outcome == HIVE_HISTORY_UNKNOWN;
    continue_later(client);
    read_next(client);
}

static bool is_read(const struct client *client)
{
    return !client->is_submission &&
           (client->op.type == HIVE_HISTORY_READ || client->op.type == HIVE_HISTORY_STALE_READ);
}

/* There is no answer, or the request was refused. */
static void retry_or_give_up(struct client *client, const struct sim_answer *answer)
{
    struct world *world = client->clients->world;
    struct sim_random *random = &world->client_random;
    bool is_unknown = answer->outcome == SIM_UNKNOWN;

    if (!is_read(client))
        client->may_have_happened |= is_unknown;
    bool may_repeat =
        is_read(client) ? client->op.type == HIVE_HISTORY_READ : client->is_keyed || !is_unknown;
    bool is_over = client->clients->is_stopped && !client->may_have_happened;
    bool is_late = (is_over || world->now_us >= client->until_us) && !client->is_final;
    if (answer->hint)
        client->target = answer->hint;
    else if (!is_unknown || sim_random_chance(random, 500))
        client->target = 1 + (unsigned)sim_random_below(random, SIM_NODES);
    client->is_txn &= client->may_have_happened; /* members of an older version know no transactions */
    if (may_repeat && !is_late) {
        unsigned doublings = client->retries < MAX_DOUBLINGS ? client->retries++ : MAX_DOUBLINGS;
        world_after(world, sim_random_between(random, 0, MAX_RETRY_US << doublings), send_request, client);
        return;
    }
    bool happened_not = !is_read(client) && !client->may_have_happened;
    record_end(
        client,
        &(struct hive_history_op){.outcome = happened_not ? HIVE_HISTORY_REFUSED : HIVE_HISTORY_UNKNOWN}, 0);
}

static uint64_t number_in(struct world *world, const char *text, size_t bytes)
{
    uint64_t number = 0;
    for (size_t i = 0; i < bytes; i++) {
        if (text[i] < '0' || text[i] > '9')
            world_fail(world, "no client wrote the value '%.*s'", (int)bytes, text);
        number = 10 * number + (uint64_t)(text[i] - '0');
    }
    return number;
}

static enum hive_history_status status_of(enum fsm_status status)
{
    switch (status) {
    case FSM_OK:
        return HIVE_HISTORY_OK;
    case FSM_NOT_FOUND:
        return HIVE_HISTORY_NOT_FOUND;
    case FSM_CONFLICT:
        return HIVE_HISTORY_CONFLICT;
    default:
        return HIVE_HISTORY_REJECTED;
    }
}

static void on_read(struct client *client, const struct sim_answer *answer)
{
    struct world *world = client->clients->world;
    struct hive_history_op seen = {
        .outcome = HIVE_HISTORY_DONE, .status = HIVE_HISTORY_NOT_FOUND, .age_ms = answer->age_ms};

    if (answer->is_found) {
        seen.status = HIVE_HISTORY_OK;
        seen.index = answer->modified_index;
        seen.seen = number_in(world, answer->value, answer->value_bytes);
    }
    world->coverage.counts[COVER_READS]++;
    record_end(client, &seen, 0);
}

static void on_write(struct client *client, const struct sim_answer *answer)
{
    struct world *world = client->clients->world;
    const struct fsm_result *result = &answer->result;
    struct hive_history_op done = {.outcome = HIVE_HISTORY_DONE,
                                   .status = status_of(result->status),
                                   .created = result->created,
                                   .index = result->index};

    if (result->status == FSM_KEY_REUSED || result->status == FSM_INVALID)
        world_fail(world, "client %u's request was %s", client->number,
                   result->status == FSM_INVALID
                       ? "invalid"
                       : "taken for a different request with the same idempotency key");
    if (result->replayed && !client->may_have_happened)
        world_fail(world, "the first try of client %u was taken for a repetition", client->number);
    world->coverage.counts[COVER_WRITES]++;
    world->coverage.counts[COVER_PREFIXES] += result->type == FSM_KV_DELETE_PREFIX && result->deleted;
    world->coverage.counts[COVER_REPLAYS] += result->replayed;
    record_end(client, &done, result->task);
}

static void on_answer(struct world *world, const struct sim_answer *answer, void *context)
{
    struct client *client = context;

    (void)world;
    bool is_full = answer->outcome == SIM_DONE && !is_read(client) && answer->result.status == FSM_FULL;
    if (answer->outcome != SIM_DONE || is_full)
        retry_or_give_up(client, answer);
    else if (is_read(client))
        on_read(client, answer);
    else
        on_write(client, answer);
}

static void send_txn(struct client *client, const struct fsm_command *write)
{
    struct hive_buffer compare = {0}, success = {0};
    struct fsm_command step = *write, txn = {.type = FSM_TXN, .idempotency_key = write->idempotency_key};
    step.idempotency_key = (struct fsm_bytes){0};
    step.type = FSM_KV_COMPARE;
    fsm_list_add(&compare, &step);
    step.type = write->type;
    step.condition = FSM_ALWAYS;
    fsm_list_add(&success, &step);
    txn.compare = (struct fsm_bytes){compare.data, compare.size};
    txn.success = (struct fsm_bytes){success.data, success.size};
    world_write(client->clients->world, client->target, &txn, on_answer, client);
    hive_buffer_finish(&compare);
    hive_buffer_finish(&success);
}

static void send_request(struct world *world, void *context)
{
    struct client *client = context;
    char value[32], name[48];
    const char *key_name = client->clients->key_names[client->op.key];
    struct fsm_bytes key = {key_name, strlen(key_name)};

    if (is_read(client)) {
        world_read(world, client->target, key, client->op.type == HIVE_HISTORY_STALE_READ, on_answer, client);
        return;
    }
    struct fsm_bytes number = {value, (size_t)snprintf(value, sizeof value, "%" PRIu64, client->op.number)};
    struct fsm_command command = {
        .type = client->op.type == HIVE_HISTORY_DELETE ? FSM_KV_DELETE : FSM_KV_PUT,
        .key = key,
        .value = number,
        .condition = (enum fsm_condition)client->op.condition,
        .condition_index = client->op.condition_index,
        .text = number,
    };
    if (client->is_submission)
        command.type = FSM_TASK_SUBMIT;
    else if (client->is_prefix)
        command = (struct fsm_command){.type = FSM_KV_DELETE_PREFIX, .key = key};
    if (client->is_keyed) {
        int size = snprintf(name, sizeof name, "%s-%" PRIu64, client->is_submission ? "task" : "write",
                            client->op.number);
        command.idempotency_key = (struct fsm_bytes){name, (size_t)size};
    }
    if (client->is_txn && !client->is_submission)
        send_txn(client, &command);
    else
        world_write(world, client->target, &command, on_answer, client);
}

/* ---- interface ---- */

struct clients *clients_create(struct world *world)
{
    static const unsigned keyed[] = {0, 500, 1000, 1000}, writes[] = {200, 500, 800};
    struct sim_random *random = &world->client_random;
    struct clients *clients = hive_calloc(1, sizeof *clients);

    clients->world = world;
    clients->client_count =
        world->config.client_count < MAX_CLIENTS ? world->config.client_count : MAX_CLIENTS;
    clients->key_count = world->config.key_count < MAX_KEYS ? world->config.key_count : MAX_KEYS;
    clients->keyed_per_mille = keyed[sim_random_below(random, 4)];
    clients->write_per_mille = writes[sim_random_below(random, 3)];
    for (unsigned i = 0; i < clients->key_count; i++)
        snprintf(clients->key_names[i], sizeof *clients->key_names, "key-%x", i % MAX_KEYS);
    for (unsigned i = 0; i < clients->client_count; i++) {
        struct client *client = &clients->clients[i];
        client->clients = clients;
        client->number = i;
        client->target = 1 + (unsigned)sim_random_below(random, SIM_NODES);
        continue_later(client);
    }
    return clients;
}

void clients_destroy(struct clients *clients)
{
    if (!clients)
        return;
    hive_history_finish(&clients->history);
    free(clients->submissions);
    free(clients);
}

void clients_stop(struct clients *clients)
{
    clients->is_stopped = true;
}

void clients_resume(struct clients *clients)
{
    if (!clients->is_stopped)
        return;
    clients->is_stopped = false;
    for (unsigned i = 0; i < clients->client_count; i++)
        if (!clients->clients[i].is_busy)
            continue_later(&clients->clients[i]);
}

bool clients_are_idle(const struct clients *clients)
{
    for (unsigned i = 0; i < clients->client_count; i++)
        if (clients->clients[i].is_busy)
            return false;
    return true;
}

void clients_read_all(struct clients *clients)
{
    clients->is_stopped = true;
    clients->keys_to_read = clients->key_count;
    read_next(&clients->clients[0]);
}

/* ---- checks ---- */

static bool count_task(const struct fsm_task *task, void *context)
{
    struct clients *clients = context;
    uint64_t number = number_in(clients->world, task->text.data, task->text.size);

    if (number >= clients->submission_count)
        world_fail(clients->world, "task-%" PRIu64 " was not submitted by any client", task->number);
    struct submission *submission = &clients->submissions[number];
    if (submission->outcome == HIVE_HISTORY_REFUSED)
        world_fail(clients->world, "task-%" PRIu64 " exists, but its submission was refused", task->number);
    if (submission->outcome == HIVE_HISTORY_DONE && submission->task != task->number)
        world_fail(clients->world, "task-%" PRIu64 " exists, but its client got the answer task-%" PRIu64,
                   task->number, submission->task);
    if (submission->found++)
        world_fail(clients->world, "submission %" PRIu64 " had two effects: the second is task-%" PRIu64,
                   number, task->number);
    return true;
}

static void check_tasks(struct clients *clients)
{
    const struct node *leader = world_leader(clients->world);

    if (!leader)
        world_fail(clients->world, "there is no leader to list the tasks");
    fsm_task_each(replica_machine(leader->replica), 0, count_task, clients);
    for (size_t i = 0; i < clients->submission_count; i++)
        if (clients->submissions[i].outcome == HIVE_HISTORY_DONE && !clients->submissions[i].found)
            world_fail(clients->world, "task-%" PRIu64 " was lost", clients->submissions[i].task);
}

void clients_check(struct clients *clients)
{
    struct hive_buffer why = {0};

    for (unsigned key = 0; key < clients->key_count; key++) {
        enum hive_linearizable_verdict verdict = hive_linearizable_check(&clients->history, key, &why);
        bool is_fresh = hive_linearizable_check_stale(&clients->history, key,
                                                      clients->world->config.drift_per_mille, &why);
        if (verdict == HIVE_LINEARIZABLE_YES && is_fresh)
            continue;
        fprintf(stderr, "%s", why.data);
        world_fail(clients->world, "key-%u: %s", key,
                   verdict == HIVE_LINEARIZABLE_NO          ? "not linearizable"
                   : verdict == HIVE_LINEARIZABLE_UNDECIDED ? "linearizable or not: undecided"
                                                            : "a stale read was older than promised");
    }
    hive_buffer_finish(&why);
    check_tasks(clients);
}
