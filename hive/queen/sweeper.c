/* A sweep is a command that frees one unneeded project. The sweeper proposes one at a time, and only if it
 * would free something, so an idle cluster writes nothing. */
#include "queen/sweeper.h"

#include <sys/param.h>

#include "hive/memory.h"
#include "state/projects.h"

#define LOOK_MS 10000U
/* How long unused projects are kept if room is short. It is longer than a client waits for one piece, so that
 * no upload displaces another one. */
#define SHORT_KEEP_MS 30000U

struct sweeper {
    uv_timer_t timer;
    struct queen *queen;
    uint32_t keep_ms;
    uint64_t max_store_bytes, wanted_bytes;
    bool has_limit, is_proposing, is_stopping;
};

static bool sweep(struct sweeper *sweeper, bool is_full);

static void on_swept(const struct queen_answer *answer, void *context)
{
    struct sweeper *sweeper = context;
    sweeper->is_proposing = false;
    if (answer->outcome == QUEEN_DONE && answer->result->status == FSM_OK)
        sweep(sweeper, false);
}

/* Returns true if the store is more than half full, or lacks the room that an upload wants. Projects that are
 * only kept for restarts must then give way to keys and uploads. */
static bool needs_room(const struct sweeper *sweeper)
{
    uint64_t room = MAX(sweeper->wanted_bytes, sweeper->max_store_bytes / 2);
    return fsm_store_bytes(queen_state(sweeper->queen)) + room > sweeper->max_store_bytes;
}

/* Returns true if the projects of old revisions should be freed, because they alone cause the warning "quota"
 * or because the store has almost no room left for keys. */
static bool revisions_crowd(const struct sweeper *sweeper)
{
    const struct fsm *fsm = queen_state(sweeper->queen);
    uint64_t bytes = fsm_store_bytes(fsm), most = sweeper->max_store_bytes, warned = most - most / 5;
    if (!sweeper->has_limit || bytes <= warned)
        return false;
    uint64_t spare_bytes = fsm_projects_spare_bytes(fsm, queen_clock_ms(sweeper->queen), false);
    return spare_bytes && (bytes - spare_bytes <= warned || bytes > most - most / 20);
}

/* Proposes a sweep if this queen leads and a project can be freed. Returns true if a sweep is under way.
 * `is_full` means that the store has refused a part of an upload, so any spare revision may lose its
 * project. */
static bool sweep(struct sweeper *sweeper, bool is_full)
{
    raft_term term;
    if (sweeper->is_proposing)
        return true;
    uint32_t keep_ms = needs_room(sweeper) ? MIN(sweeper->keep_ms, SHORT_KEEP_MS) : sweeper->keep_ms;
    bool may_propose = !sweeper->is_stopping && queen_is_leader(sweeper->queen, &term);
    if (!may_propose ||
        !fsm_projects_have_garbage(queen_state(sweeper->queen), queen_clock_ms(sweeper->queen), keep_ms)) {
        sweeper->wanted_bytes = 0;
        if (!may_propose || !(is_full ? sweeper_spare_bytes(sweeper) > 0 : revisions_crowd(sweeper)))
            return false;
        keep_ms = PROJECT_SWEEP_REVISION;
    }
    sweeper->is_proposing = true;
    queen_propose(sweeper->queen, &(struct fsm_command){.type = FSM_PROJECTS_SWEEP, .ttl_ms = keep_ms},
                  on_swept, sweeper);
    return true;
}

static void on_timer(uv_timer_t *timer)
{
    sweep(timer->data, false);
}

struct sweeper *sweeper_start(uv_loop_t *loop, struct queen *queen, uint32_t keep_ms,
                              uint64_t max_store_bytes)
{
    struct sweeper *sweeper = hive_calloc(1, sizeof *sweeper);
    uint64_t look_ms = MIN(keep_ms / 4, LOOK_MS);
    sweeper->queen = queen;
    sweeper->keep_ms = keep_ms;
    sweeper->has_limit = max_store_bytes > 0;
    sweeper->max_store_bytes = max_store_bytes ? max_store_bytes : HIVE_STORE_BYTES;
    uv_timer_init(loop, &sweeper->timer);
    sweeper->timer.data = sweeper;
    uv_timer_start(&sweeper->timer, on_timer, look_ms, look_ms);
    return sweeper;
}

bool sweeper_make_room(struct sweeper *sweeper, uint64_t bytes)
{
    sweeper->wanted_bytes = MAX(sweeper->wanted_bytes, bytes);
    return sweep(sweeper, false);
}

uint64_t sweeper_spare_bytes(const struct sweeper *sweeper)
{
    return fsm_projects_spare_bytes(queen_state(sweeper->queen), queen_clock_ms(sweeper->queen), true);
}

bool sweeper_free_one(struct sweeper *sweeper)
{
    return sweep(sweeper, true);
}

void sweeper_stop(struct sweeper *sweeper)
{
    if (!sweeper)
        return;
    sweeper->is_stopping = true;
    uv_close((uv_handle_t *)&sweeper->timer, NULL);
}

void sweeper_destroy(struct sweeper *sweeper)
{
    free(sweeper);
}
