/* What the controller uses of its queen, of libuv and of the clocks. Commands are committed in their order,
 * after a random time. Each new leader has a new controller, and a state that it has loaded from a dump. */
#include <inttypes.h>

#include "faults/faults.h"
#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "sim/services/replace.h"
#include "sim/services/world.h"

#define OFFSET_MS INT64_C(1700000000000)

struct proposal {
    STAILQ_ENTRY(proposal) link;
    struct hive_buffer bytes;
    /* NULL: nobody waits. */
    queen_done *done;
    void *context;
};

static STAILQ_HEAD(, proposal) proposals = STAILQ_HEAD_INITIALIZER(proposals);
static const struct queen_observer *observing;
static void *observing_context;
static raft_term present_term;
/* Events of the timer and the idle handle count only if they have the present number. */
static uint64_t timer_number, idle_number;
static uv_timer_t *active_timer;
static uv_idle_t *active_idle;

/* ---- the log ---- */

static struct fsm_result apply(const struct hive_buffer *bytes)
{
    struct fsm_command command;
    struct fsm_result result;
    uint32_t ready = fsm_ready_instances(world->fsm, world->services[WEB]);
    if (fsm_command_decode(bytes->data, bytes->size, &command, NULL))
        world_fail("a command cannot be decoded");
    fsm_apply(world->fsm, fsm_applied_index(world->fsm) + 1, bytes->data, bytes->size, &result);
    world_trace("%" PRIu64 ": type %d task %" PRIu64 " step %u instance %" PRIu64
                " state %d replicas %u drain %u drone '%.*s': status %d",
                fsm_applied_index(world->fsm), command.type, command.task, command.step, command.instance,
                command.state, command.replicas, command.drain, (int)command.drone.size,
                command.drone.size ? command.drone.data : "", result.status);
    world->counts->commands[command.type] += result.status == FSM_OK;
    world->counts->steps[command.step] += result.status == FSM_OK;
    world->counts->refused_steps += command.step && result.status != FSM_OK;
    check_availability(&command, ready);
    if (result.status == FSM_OK)
        expect_choice(&command);
    if (observing)
        observing->applied(observing_context, world->fsm, &command, &result);
    return result;
}

static void encode(struct fsm_command command, struct hive_buffer *bytes)
{
    command.time_ms = world->now_ms + OFFSET_MS;
    fsm_command_encode(&command, bytes);
}

uint64_t leader_apply(const struct fsm_command *command)
{
    struct hive_buffer bytes = {0};
    encode(*command, &bytes);
    uint64_t task = apply(&bytes).task;
    hive_buffer_finish(&bytes);
    return task;
}

static void end_first(bool is_committed)
{
    struct proposal *first = STAILQ_FIRST(&proposals);
    STAILQ_REMOVE_HEAD(&proposals, link);
    struct fsm_result result = is_committed ? apply(&first->bytes) : (struct fsm_result){0};
    if (first->done && world->controller)
        first->done(&(struct queen_answer){.outcome = QUEEN_DONE, .result = &result}, first->context);
    hive_buffer_finish(&first->bytes);
    free(first);
}

/* Now and then, the proposer stops waiting for a command that is committed later. */
EVENT(commit)
{
    struct proposal *first = STAILQ_FIRST(&proposals);
    if (number != present_term || !first)
        return;
    if (world->is_healed || !first->done || world_between(0, 30)) {
        end_first(true);
        return;
    }
    queen_done *done = first->done;
    first->done = NULL;
    done(&(struct queen_answer){.outcome = QUEEN_UNKNOWN}, first->context);
    world_after(world_between(100, 600), commit, present_term, NULL);
}

void queen_propose(struct queen *queen, const struct fsm_command *command, queen_done *done, void *context)
{
    struct proposal *proposal = hive_calloc(1, sizeof *proposal);
    (void)queen;
    *proposal = (struct proposal){.done = done, .context = context};
    encode(*command, &proposal->bytes);
    STAILQ_INSERT_TAIL(&proposals, proposal, link);
    world_after(sim_random_skewed(&world->random, 1, 300), commit, present_term, NULL);
}

void leader_write(const struct fsm_command *command)
{
    if (world->controller)
        queen_propose(NULL, command, NULL, NULL);
}

/* ---- leaders ---- */

static void reload_state(void)
{
    struct hive_buffer dump = {0};
    struct hive_error error;
    struct fsm *loaded;
    struct fsm_loader *loader = fsm_load_begin(fsm_applied_index(world->fsm));
    fsm_dump_begin(world->fsm);
    while (fsm_dump_next(world->fsm, &dump, 4096))
        continue;
    fsm_load_feed(loader, dump.data, dump.size, NULL);
    if (fsm_load_end(loader, &loaded, &error))
        world_fail("%s", error.message);
    if (fsm_digest(loaded) != fsm_digest(world->fsm))
        world_fail("a dump has changed the state");
    hive_buffer_finish(&dump);
    fsm_destroy(world->fsm);
    world->fsm = loaded;
}

void leader_start(void)
{
    world_trace("a leader is elected");
    world->elected_ms = world->now_ms;
    reload_state();
    world->controller = controller_start(&(struct controller_config){
        .address = "queen:1", .heartbeat_ms = 1000, .suspect_ms = 2000, .lost_ms = 5000});
    observing->replaced(observing_context, world->fsm);
}

EVENT(elect)
{
    leader_start();
}

void leader_fail(bool is_last)
{
    if (!world->controller)
        return;
    world_trace("the leader fails");
    controller_stop(world->controller);
    controller_destroy(world->controller);
    world->controller = NULL;
    present_term++;
    for (int64_t survivors = is_last ? 0 : world_between(0, 3); !STAILQ_EMPTY(&proposals); survivors--)
        end_first(survivors > 0);
    if (!is_last)
        world_after(sim_random_skewed(&world->random, 100, 10000), elect, 0, NULL);
}

void queen_read(struct queen *queen, bool stale, queen_done *done, void *context)
{
    (void)stale;
    done(&(struct queen_answer){.outcome = QUEEN_DONE, .fsm = queen_state(queen)}, context);
}

struct fsm *queen_state(const struct queen *queen)
{
    (void)queen;
    return world->fsm;
}

const struct raft_entry *queen_entry(const struct queen *queen, raft_index index)
{
    static struct raft_entry entry;
    (void)queen;
    entry = (struct raft_entry){.index = index, .term = present_term};
    return &entry;
}

bool queen_is_leader(const struct queen *queen, raft_term *term)
{
    (void)queen;
    *term = present_term;
    return true;
}

bool queen_is_behind(const struct queen *queen)
{
    (void)queen;
    return false;
}

int64_t queen_clock_offset_ms(struct queen *queen)
{
    (void)queen;
    return OFFSET_MS;
}

void queen_observe(struct queen *queen, const struct queen_observer *observer, void *context)
{
    (void)queen;
    observing = observer;
    observing_context = context;
}

/* ---- the loop ---- */

EVENT(on_timer)
{
    if (number == timer_number)
        active_timer->timer_cb(active_timer);
}

EVENT(on_idle)
{
    if (number == idle_number)
        active_idle->idle_cb(active_idle);
}

int uv_timer_init(uv_loop_t *loop, uv_timer_t *handle)
{
    handle->loop = loop;
    active_timer = handle;
    return 0;
}

int uv_timer_start(uv_timer_t *handle, uv_timer_cb cb, uint64_t timeout, uint64_t repeat)
{
    handle->repeat = repeat;
    handle->timer_cb = cb;
    world_after((int64_t)timeout, on_timer, ++timer_number, NULL);
    return 0;
}

int uv_timer_stop(uv_timer_t *handle)
{
    (void)handle;
    timer_number++;
    return 0;
}

int uv_idle_init(uv_loop_t *loop, uv_idle_t *idle)
{
    idle->loop = loop;
    active_idle = idle;
    return 0;
}

int uv_idle_start(uv_idle_t *idle, uv_idle_cb cb)
{
    idle->idle_cb = cb;
    world_after(0, on_idle, ++idle_number, NULL);
    return 0;
}

int uv_idle_stop(uv_idle_t *idle)
{
    (void)idle;
    idle_number++;
    return 0;
}

void uv_close(uv_handle_t *handle, uv_close_cb close_cb)
{
    handle->close_cb = close_cb;
    timer_number++;
    idle_number++;
}

/* Work takes time, so that turns end in the middle of it. */
uint64_t uv_hrtime(void)
{
    static uint64_t time_ns;
    return time_ns += 40000;
}

REPLACE(int64_t, hive_clock_monotonic_ms, void)
{
    return world->now_ms;
}

REPLACE(uint64_t, hive_random_below, uint64_t below)
{
    return sim_random_below(&world->random, below);
}

REPLACE(void, hive_log_write, enum hive_log_level level, const char *event,
        const struct hive_log_field *fields, int count)
{
    if (level >= HIVE_LOG_INFO)
        world_trace("%s: %s", event, count && fields[0].text ? fields[0].text : "");
}

void faults_attach(struct faults *faults, struct hive_http_client *client)
{
    (void)faults;
    (void)client;
}
