/* Requests of clients to nodes. Request and response are delayed or lost like other packets. "Refused" is
 * only returned if the request certainly had no effect. */
#include "hive/memory.h"
#include "sim/checks.h"
#include "sim/network.h"

#define TIMEOUT_US (4000 * MS) /* a client waits this long for an answer */

struct call {
    LIST_ENTRY(call) link;
    /* While its client waits. */
    TAILQ_ENTRY(call) waiting;
    int64_t until_us;
    struct world *world;
    unsigned node;
    /* Number of events and queens that refer to it, and 1 for the client that waits. */
    unsigned users;
    bool is_read, is_stale, is_answered;
    /* The command of a write, or the key of a read. */
    struct hive_buffer bytes;
    sim_answered *answered;
    void *context;
    struct sim_answer answer;
    struct hive_buffer value;
};

static void release(struct call *call)
{
    if (--call->users > 0)
        return;
    LIST_REMOVE(call, link);
    hive_buffer_finish(&call->bytes);
    hive_buffer_finish(&call->value);
    free(call);
}

void calls_destroy(struct world *world)
{
    struct call *call;
    while ((call = LIST_FIRST(&world->calls))) {
        call->users = 1;
        release(call);
    }
}

static void add_event(struct call *call, int64_t after_us, unsigned node, sim_run *run)
{
    struct sim_event event = {
        .at_us = call->world->now_us + after_us, .run = run, .argument = call, .node = node};
    call->users++;
    sim_events_add(&call->world->events, &event);
}

static void end_waiting(struct call *call)
{
    TAILQ_REMOVE(&call->world->waiting_calls, call, waiting);
    call->is_answered = true;
    call->answer.value = call->value.data;
    call->answer.value_bytes = call->value.size;
    call->answered(call->world, &call->answer, call->context);
    release(call);
}

static void deliver_answer(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    (void)world;
    (void)number;
    (void)unused;
    struct call *call = argument;
    if (!call->is_answered)
        end_waiting(call);
    release(call);
}

/* All clients wait equally long, so one event is enough: for the one that has waited longest. */
static void time_out(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    (void)number;
    (void)unused;
    (void)argument;
    struct call *call;
    while ((call = TAILQ_FIRST(&world->waiting_calls)) && call->until_us <= world->now_us) {
        call->answer = (struct sim_answer){.outcome = SIM_UNKNOWN};
        end_waiting(call);
    }
    struct sim_event event = {.at_us = call ? call->until_us : world->now_us + TIMEOUT_US, .run = time_out};
    sim_events_add(&world->events, &event);
}

void calls_end_lost(struct world *world)
{
    struct call *call, *next;
    for (call = TAILQ_FIRST(&world->waiting_calls); call; call = next) {
        next = TAILQ_NEXT(call, waiting);
        if (call->users > 1) /* the request or the answer is under way, or a queen has it */
            continue;
        call->answer = (struct sim_answer){.outcome = SIM_UNKNOWN};
        end_waiting(call);
    }
}

void calls_start(struct world *world)
{
    LIST_INIT(&world->calls);
    TAILQ_INIT(&world->waiting_calls);
    time_out(world, 0, 0, NULL);
}

/* Sends the answer, which can be lost. */
static void send_answer(struct call *call)
{
    struct world *world = call->world;
    if (!sim_random_chance(&world->network_random, world->drop_per_mille))
        add_event(call, network_delay_us(world), 0, deliver_answer);
}

static unsigned number_of(const char *address)
{
    return address ? (unsigned)strtoul(strchr(address, '-') + 1, NULL, 10) : 0;
}

static enum sim_outcome outcome_of(const struct queen_answer *answer, const struct call *call)
{
    if (call->world->nodes[call->node].is_crashing) /* its client sees that the connection closes */
        return call->is_read ? SIM_REFUSED : SIM_UNKNOWN;
    switch (answer->outcome) {
    case QUEEN_DONE:
        return SIM_DONE;
    case QUEEN_UNKNOWN:
        return SIM_UNKNOWN;
    case QUEEN_STOPPING:
    case QUEEN_NOT_LEADER:
    case QUEEN_DISCARDED:
    case QUEEN_UNCONFIRMED:
    case QUEEN_NO_DATA:
    case QUEEN_BUSY:
    case QUEEN_REFUSED:
    case QUEEN_NOT_READY:
    case QUEEN_TOO_OLD:
    case QUEEN_FULL:
    case QUEEN_DISK_FULL:
        break;
    }
    return SIM_REFUSED;
}

/* Converts the result of a transaction with one write into the result of a plain write. */
static void take_step(const struct fsm_txn_step *step, void *context)
{
    struct fsm_result *result = context;
    bool is_comparison = step->command.type == FSM_KV_COMPARE,
         is_deletion = step->command.type == FSM_KV_DELETE;
    result->status = is_comparison ? FSM_CONFLICT : is_deletion && !step->index ? FSM_NOT_FOUND : FSM_OK;
    result->created = step->command.type == FSM_KV_PUT && !step->index;
    if (result->status != FSM_OK)
        result->index = step->index;
}

static void take_result(struct call *call, const struct fsm_result *result)
{
    struct fsm_command command;
    call->answer.result = *result;
    call->answer.result.details = call->answer.result.deleted_keys = (struct fsm_bytes){0};
    if (result->type == FSM_KV_DELETE_PREFIX && result->status == FSM_OK && !result->deleted) {
        call->answer.result.status = FSM_NOT_FOUND;
        call->answer.result.index = 0;
    }
    if (result->type == FSM_TXN && result->status == FSM_OK &&
        fsm_command_decode(call->bytes.data, call->bytes.size, &command, NULL) == 0)
        fsm_txn_each(&command, result, take_step, &call->answer.result);
}

static void on_done(const struct queen_answer *answer, void *context)
{
    struct call *call = context;
    struct world *world = call->world;
    call->answer.outcome = outcome_of(answer, call);
    call->answer.hint = number_of(answer->leader);
    call->answer.index = answer->index;
    call->answer.age_ms = answer->age_ms;
    if (call->answer.outcome == SIM_DONE && !call->is_read) {
        take_result(call, answer->result);
        checks_acknowledged(&world->nodes[call->node], answer->index);
    } else if (call->answer.outcome == SIM_DONE) {
        struct fsm_kv entry;
        struct fsm_bytes key = {.data = call->bytes.data, .size = call->bytes.size};
        call->answer.is_found = fsm_kv_get(answer->fsm, key, &entry);
        if (call->answer.is_found) {
            call->answer.modified_index = entry.modified_index;
            hive_buffer_append(&call->value, entry.value.data, entry.value.size);
        }
    }
    send_answer(call);
    release(call);
}

/* ---- the node ---- */

static void propose(struct node *node, struct call *call)
{
    struct fsm_command command;
    if (fsm_command_decode(call->bytes.data, call->bytes.size, &command, NULL) < 0)
        world_fail(node->world, "a client sent a command that cannot be decoded");
    queen_propose(node->queen, &command, on_done, call);
}

static void arrive(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    (void)unused;
    struct call *call = argument;
    struct node *node = &world->nodes[number];
    if (node->state != NODE_UP) {
        call->answer = (struct sim_answer){.outcome = SIM_REFUSED};
        send_answer(call);
        release(call);
        return;
    }
    /* The queen now holds the reference that the event had. */
    if (call->is_read)
        queen_read(node->queen, call->is_stale, on_done, call);
    else
        propose(node, call);
    loop_continue(node);
}

static void begin(struct world *world, struct call *call)
{
    LIST_INSERT_HEAD(&world->calls, call, link);
    TAILQ_INSERT_TAIL(&world->waiting_calls, call, waiting);
    call->users = 1;
    call->until_us = world->now_us + TIMEOUT_US;
    if (!sim_random_chance(&world->network_random, world->drop_per_mille))
        add_event(call, network_delay_us(world), call->node, arrive);
}

void world_write(struct world *world, unsigned node, const struct fsm_command *command,
                 sim_answered *answered, void *context)
{
    struct call *call = hive_malloc(sizeof *call);
    *call = (struct call){.world = world, .node = node, .answered = answered, .context = context};
    fsm_command_encode(command, &call->bytes);
    begin(world, call);
}

void world_read(struct world *world, unsigned node, struct fsm_bytes key, bool is_stale,
                sim_answered *answered, void *context)
{
    struct call *call = hive_malloc(sizeof *call);
    *call = (struct call){.world = world,
                          .node = node,
                          .is_read = true,
                          .is_stale = is_stale,
                          .answered = answered,
                          .context = context};
    hive_buffer_append(&call->bytes, key.data, key.size);
    begin(world, call);
}

struct timer {
    void (*call)(struct world *world, void *context);
    void *context;
};

static void ring(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    (void)number;
    (void)unused;
    struct timer timer = *(struct timer *)argument;
    free(argument);
    timer.call(world, timer.context);
}

void world_after(struct world *world, int64_t delay_us, void (*call)(struct world *world, void *context),
                 void *context)
{
    struct timer *timer = hive_malloc(sizeof *timer);
    *timer = (struct timer){.call = call, .context = context};
    struct sim_event event = {
        .at_us = world->now_us + delay_us, .run = ring, .argument = timer, .owns_argument = true};
    sim_events_add(&world->events, &event);
}
