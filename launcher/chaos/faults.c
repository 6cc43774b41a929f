/* The plan does not know which queen will be leader, or how long a queen needs to come back. So each fault
 * is checked again at its time. Each has a thread, because the launcher answers some requests late. */
#include "chaos/faults.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/control.h"
#include "control/transfer.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "hive/process.h"
#include "systems/system.h"

#define POLL_MS         50
#define WIPE_TIMEOUT_MS 60000 /* for a wiped queen to become a voter again */
#define TRANSFER_MS     3000
#define RETRY_MS        500

struct injection {
    struct injector *injector;
    /* With the leader as its victim, if it is for the leader. */
    struct chaos_fault fault;
};

struct injector {
    struct injector_config config;
    atomic_bool is_stopping;
    pthread_mutex_t cuts_lock;          /* held while links are cut or healed */
    int cuts[HIVE_QUEENS][HIVE_QUEENS]; /* the faults that cut each direction */
    pthread_mutex_t lock;               /* for the rest */
    pthread_cond_t has_run;             /* a fault has taken effect, or a thread has ended */
    size_t running;                     /* threads */
    size_t pending;                     /* lasting faults that are being injected */
    int64_t first_effect_us;
    struct majority majority;
    uint64_t away;
    bool is_one_wiped;
    int by_kind[CHAOS_KINDS], failed;
};

struct injector *injector_create(const struct injector_config *config)
{
    struct injector *injector = hive_calloc(1, sizeof *injector);
    injector->config = *config;
    injector->away = config->down;
    majority_init(&injector->majority, config->queens, config->down, config->began_ms);
    pthread_mutex_init(&injector->cuts_lock, NULL);
    pthread_mutex_init(&injector->lock, NULL);
    pthread_cond_init(&injector->has_run, NULL);
    return injector;
}

static void report(struct injector *injector, const char *event, const struct chaos_fault *fault,
                   const char *reason)
{
    struct hive_buffer text = {0};
    hive_buffer_append_text(&text, event);
    chaos_fault_command(fault, injector->config.names, injector->config.queens, &text);
    char *command = hive_system_reword(hive_system_of(injector->config.cluster_file), text.data);
    hive_buffer_clear(&text);
    hive_buffer_append_text(&text, command);
    free(command);
    if (fault->is_leader)
        hive_buffer_append_text(&text, " (leader)");
    if (reason)
        hive_buffer_format(&text, ": %s", reason);
    pthread_mutex_lock(&injector->lock);
    injector->config.report(injector->config.context, text.data);
    pthread_mutex_unlock(&injector->lock);
    hive_buffer_finish(&text);
}

/* ---- requests ---- */

static bool send_to_victims(struct injector *injector, const struct chaos_fault *fault,
                            enum control_verb verb, struct hive_error *error)
{
    bool is_done = true;
    for (size_t i = 0; i < injector->config.queens; i++)
        if (fault->victims >> i & 1)
            is_done &= control_send_to_node(injector->config.cluster_file, verb, injector->config.names[i],
                                            error) == HIVE_EXIT_OK;
    return is_done;
}

static bool send_for_link(const struct injector *injector, struct control_request *request, const char *from,
                          const char *to, struct hive_error *error)
{
    snprintf(request->from, sizeof request->from, "%s", from);
    snprintf(request->to, sizeof request->to, "%s", to);
    return control_send(injector->config.cluster_file, request, NULL, error) == HIVE_EXIT_OK;
}

/* Whether the fault is a cut that stops messages in this direction. */
static bool is_cut_by(const struct chaos_fault *fault, size_t from, size_t to)
{
    return fault->kind == CHAOS_CUT && chaos_fault_blocks(fault, from, to);
}

/* Adds `change` to the number of cuts on each link of this one. */
static void count_cut(struct injector *injector, const struct chaos_fault *fault, int change)
{
    pthread_mutex_lock(&injector->cuts_lock);
    for (size_t from = 0; from < injector->config.queens; from++)
        for (size_t to = 0; to < injector->config.queens; to++)
            injector->cuts[from][to] += is_cut_by(fault, from, to) ? change : 0;
    pthread_mutex_unlock(&injector->cuts_lock);
}

/* Cuts all links of the fault with one request, so that all queens lose contact at about the same time. */
static bool cut(struct injector *injector, const struct chaos_fault *fault, struct hive_error *error)
{
    const struct injector_config *config = &injector->config;
    struct control_request request = {.verb = CONTROL_LINK, .change = {.kind = LINK_CUT}};
    struct hive_buffer from = {0}, to = {0};
    request.is_one_way = fault->way == CHAOS_OUTWARD || fault->way == CHAOS_INWARD;
    chaos_cut_sides(fault, config->names, config->queens, &from, &to);
    pthread_mutex_lock(&injector->cuts_lock);
    bool is_done = send_for_link(injector, &request, from.data, to.data, error);
    pthread_mutex_unlock(&injector->cuts_lock);
    hive_buffer_finish(&from);
    hive_buffer_finish(&to);
    return is_done;
}

/* Heals the links of the fault that no other cut has. */
static bool heal(struct injector *injector, const struct chaos_fault *fault, struct hive_error *error)
{
    char(*names)[HIVE_NAME_BYTES] = injector->config.names;
    struct control_request request = {.verb = CONTROL_HEAL, .change = {.kind = LINK_CUT}};
    bool is_done = true;
    pthread_mutex_lock(&injector->cuts_lock);
    for (size_t victim = 0; victim < injector->config.queens; victim++) {
        for (size_t other = 0; other < injector->config.queens && fault->victims >> victim & 1; other++) {
            bool out = is_cut_by(fault, victim, other) && !injector->cuts[victim][other],
                 in = is_cut_by(fault, other, victim) && !injector->cuts[other][victim];
            request.is_one_way = out != in;
            if (out || in)
                is_done &= send_for_link(injector, &request, names[out ? victim : other],
                                         names[out ? other : victim], error);
        }
    }
    pthread_mutex_unlock(&injector->cuts_lock);
    return is_done;
}

/* Changes the links between all queens. */
static bool change_all_links(const struct injector *injector, struct link_change change,
                             struct hive_error *error)
{
    struct control_request request = {.verb = CONTROL_LINK, .change = change};
    return send_for_link(injector, &request, "queens", "queens", error);
}

static bool transfer(struct injector *injector, struct hive_error *error)
{
    const struct injector_config *config = &injector->config;
    int leader = observer_leader(config->observer);
    if (leader < 0) {
        hive_error_set(error, -EAGAIN, "there is no leader");
        return false;
    }
    /* The next queen that is not away. The leader decides whether it is suitable. */
    size_t next = ((size_t)leader + 1) % config->queens;
    pthread_mutex_lock(&injector->lock);
    uint64_t away = injector->away;
    pthread_mutex_unlock(&injector->lock);
    for (size_t i = 0; i < config->queens && away >> next & 1; i++)
        next = (next + 1) % config->queens;
    const struct hive_cluster_file_node *nodes = config->cluster_file->nodes;
    return transfer_leadership(config->cluster_file, nodes[leader].address, &nodes[next], TRANSFER_MS,
                               error) == HIVE_EXIT_OK;
}

/* ---- the life of a fault ---- */

static bool inject(struct injector *injector, const struct chaos_fault *fault, struct hive_error *error)
{
    switch (fault->kind) {
    case CHAOS_KILL:
        return send_to_victims(injector, fault, CONTROL_KILL, error);
    case CHAOS_PAUSE:
        return send_to_victims(injector, fault, CONTROL_PAUSE, error);
    case CHAOS_STOP:
        return send_to_victims(injector, fault, CONTROL_STOP, error);
    case CHAOS_WIPE:
        return send_to_victims(injector, fault, CONTROL_WIPE, error);
    case CHAOS_CUT:
        return cut(injector, fault, error);
    case CHAOS_DELAY:
        return change_all_links(injector,
                                (struct link_change){.kind = LINK_DELAY,
                                                     .delay_ms = fault->delay_ms,
                                                     .jitter_ms = fault->jitter_ms},
                                error);
    case CHAOS_LOSE:
        return change_all_links(
            injector, (struct link_change){.kind = LINK_LOSE, .loss_percent = fault->percent}, error);
    case CHAOS_TRANSFER:
        return transfer(injector, error);
    }
    return false;
}

static bool await_votes(struct injector *injector, const struct chaos_fault *fault, struct hive_error *error)
{
    const struct injector_config *config = &injector->config;
    int64_t since_ms = hive_clock_monotonic_ms(), until_ms = since_ms + WIPE_TIMEOUT_MS;
    for (size_t i = 0; i < config->queens; i++) {
        while (fault->victims >> i & 1 && !observer_has_vote(config->observer, i, since_ms)) {
            if (!hive_process_is_alive(config->cluster_file->launcher)) {
                hive_error_set(error, -ESRCH, "the launcher has died, and with it this queen");
                return false;
            }
            if (hive_clock_monotonic_ms() > until_ms) {
                hive_error_set(error, -ETIMEDOUT, "it has no vote after %d s", WIPE_TIMEOUT_MS / 1000);
                return false;
            }
            poll(NULL, 0, POLL_MS);
        }
    }
    return true;
}

static bool undo(struct injector *injector, const struct chaos_fault *fault, struct hive_error *error)
{
    switch (fault->kind) {
    case CHAOS_KILL:
    case CHAOS_STOP:
        return send_to_victims(injector, fault, CONTROL_RESTART, error);
    case CHAOS_PAUSE:
        return send_to_victims(injector, fault, CONTROL_RESUME, error);
    case CHAOS_WIPE:
        return await_votes(injector, fault, error);
    case CHAOS_CUT:
        return heal(injector, fault, error);
    case CHAOS_DELAY:
        return change_all_links(injector, (struct link_change){.kind = LINK_DELAY}, error);
    case CHAOS_LOSE:
        return change_all_links(injector, (struct link_change){.kind = LINK_LOSE}, error);
    case CHAOS_TRANSFER:
        break;
    }
    return true;
}

/* Injects the fault, and records from when on it is in effect. */
static bool begin(struct injector *injector, const struct chaos_fault *fault, struct hive_error *error)
{
    int64_t effect_us = hive_clock_monotonic_us();
    bool is_injected = inject(injector, fault, error), lasts = chaos_fault_lasts(fault);
    pthread_mutex_lock(&injector->lock);
    if (lasts)
        effect_us = hive_clock_monotonic_us();
    if (is_injected && lasts)
        majority_add_fault(&injector->majority, fault, effect_us / 1000);
    if (is_injected && (!injector->first_effect_us || effect_us < injector->first_effect_us))
        injector->first_effect_us = effect_us;
    injector->pending -= lasts;
    pthread_cond_signal(&injector->has_run);
    pthread_mutex_unlock(&injector->lock);
    return is_injected;
}

/* Reports it if the fault cuts off or pauses `leader`, which is -1 if there is none. */
static void report_isolation(struct injector *injector, const struct chaos_fault *fault, int leader)
{
    const struct injector_config *config = &injector->config;
    const struct hive_cluster_file_node *queens = config->cluster_file->nodes;
    bool keeps_process = fault->kind == CHAOS_CUT || fault->kind == CHAOS_PAUSE;
    if (!config->on_leader_isolated || !keeps_process || leader < 0 || !(fault->victims >> leader & 1))
        return;
    const char *addresses[HIVE_QUEENS];
    struct hive_strings others = {.items = addresses};
    pthread_mutex_lock(&injector->lock);
    for (size_t i = 0; i < config->queens; i++)
        if (!(injector->away >> i & 1))
            addresses[others.count++] = queens[i].address;
    pthread_mutex_unlock(&injector->lock);
    if (others.count > config->queens / 2) /* or they elect no successor */
        config->on_leader_isolated(config->context, queens[leader].address, &others);
}

/* Returns true if the fault stays in effect beyond the end of the plan. */
static bool is_held(struct injector *injector, const struct chaos_fault *fault)
{
    const struct injector_config *config = &injector->config;
    if (!config->for_ms || fault->until_ms < config->for_ms)
        return false;
    pthread_mutex_lock(&injector->lock);
    size_t left = config->queens - (size_t)__builtin_popcountll(injector->away);
    pthread_mutex_unlock(&injector->lock);
    return left > config->queens / 2;
}

static void *run(void *context)
{
    struct injection *injection = context;
    struct injector *injector = injection->injector;
    const struct chaos_fault *fault = &injection->fault;
    uint64_t lost = chaos_fault_cost(fault) ? fault->victims : 0;
    int64_t until_ms = injector->config.began_ms + fault->until_ms;
    struct hive_error error = {0};
    report(injector, "", fault, NULL);
    int leader = observer_leader(injector->config.observer);
    observer_lose(injector->config.observer, lost);
    count_cut(injector, fault, 1);
    /* On a busy machine, the election can be over before the launcher has confirmed the fault. */
    report_isolation(injector, fault, leader);
    bool is_injected = begin(injector, fault, &error);
    if (!is_injected)
        report(injector, "failed: ", fault, error.message);
    if (fault->takes_majority) /* it lasts its whole time, however long the injection has taken */
        until_ms = hive_clock_monotonic_ms() + fault->until_ms - fault->at_ms;
    while (chaos_fault_lasts(fault) && !atomic_load(&injector->is_stopping)) {
        bool is_over = hive_clock_monotonic_ms() >= until_ms;
        if (is_over && !(is_injected && is_held(injector, fault)))
            break;
        poll(NULL, 0, POLL_MS);
    }
    pthread_mutex_lock(&injector->lock);
    if (is_injected && chaos_fault_lasts(fault))
        majority_remove_fault(&injector->majority, fault, hive_clock_monotonic_ms());
    pthread_mutex_unlock(&injector->lock);
    count_cut(injector, fault, -1);
    /* This can fail, for example because another program has taken the port of a queen that is down. */
    bool is_undone = undo(injector, fault, &error);
    while (!is_undone && !atomic_load(&injector->is_stopping)) {
        poll(NULL, 0, RETRY_MS);
        is_undone = undo(injector, fault, &error);
    }
    bool is_done = is_injected && is_undone;
    observer_return(injector->config.observer, lost);
    if (fault->kind != CHAOS_TRANSFER)
        report(injector, is_done ? "ended: " : "ended with an error: ", fault,
               is_done ? NULL : error.message);
    pthread_mutex_lock(&injector->lock);
    injector->by_kind[fault->kind] += is_injected;
    injector->failed += !is_injected;
    injector->away &= ~lost;
    if (fault->kind == CHAOS_WIPE)
        injector->is_one_wiped = false;
    injector->running--;
    free(injection);
    pthread_cond_signal(&injector->has_run);
    pthread_mutex_unlock(&injector->lock);
    return NULL;
}

/* Call with the lock held. */
static bool is_possible(const struct injector *injector, const struct chaos_fault *fault)
{
    if (!chaos_fault_cost(fault))
        return true;
    if (fault->kind == CHAOS_WIPE && injector->is_one_wiped)
        return false;
    return !(injector->away & fault->victims) &&
           (size_t)__builtin_popcountll(injector->away | fault->victims) <= injector->config.spare;
}

bool injector_start(struct injector *injector, const struct chaos_fault *fault)
{
    struct chaos_fault started = *fault;
    if (fault->is_leader) {
        int leader = observer_leader(injector->config.observer);
        if (leader < 0)
            return false;
        started.victims = UINT64_C(1) << leader;
    }
    pthread_mutex_lock(&injector->lock);
    bool can_start = is_possible(injector, &started);
    if (can_start && chaos_fault_cost(fault))
        injector->away |= started.victims;
    injector->is_one_wiped |= can_start && fault->kind == CHAOS_WIPE;
    injector->running += can_start;
    injector->pending += can_start && chaos_fault_lasts(fault);
    pthread_mutex_unlock(&injector->lock);
    if (!can_start)
        return false;
    struct injection *injection = hive_calloc(1, sizeof *injection);
    *injection = (struct injection){.injector = injector, .fault = started};
    pthread_t thread;
    if (pthread_create(&thread, NULL, run, injection))
        abort();            /* out of memory */
    pthread_detach(thread); /* or its stack would be kept until the end of the run */
    return true;
}

void injector_await_effect(struct injector *injector)
{
    pthread_mutex_lock(&injector->lock);
    while (injector->pending > 0)
        pthread_cond_wait(&injector->has_run, &injector->lock);
    pthread_mutex_unlock(&injector->lock);
}

bool injector_is_idle(struct injector *injector)
{
    pthread_mutex_lock(&injector->lock);
    bool is_idle = injector->running == 0;
    pthread_mutex_unlock(&injector->lock);
    return is_idle;
}

int64_t injector_first_effect_us(struct injector *injector)
{
    pthread_mutex_lock(&injector->lock);
    int64_t effect_us = injector->first_effect_us;
    pthread_mutex_unlock(&injector->lock);
    return effect_us;
}

struct majority_losses injector_majority_losses(struct injector *injector)
{
    pthread_mutex_lock(&injector->lock);
    struct majority_losses losses = majority_losses_until(&injector->majority, hive_clock_monotonic_ms());
    pthread_mutex_unlock(&injector->lock);
    return losses;
}

void injector_stop(struct injector *injector)
{
    atomic_store(&injector->is_stopping, true);
    pthread_mutex_lock(&injector->lock);
    while (injector->running > 0)
        pthread_cond_wait(&injector->has_run, &injector->lock);
    pthread_mutex_unlock(&injector->lock);
}

int injector_count(const struct injector *injector, enum chaos_kind kind)
{
    return injector->by_kind[kind];
}

int injector_failed(const struct injector *injector)
{
    return injector->failed;
}

void injector_destroy(struct injector *injector)
{
    pthread_cond_destroy(&injector->has_run);
    pthread_mutex_destroy(&injector->lock);
    pthread_mutex_destroy(&injector->cuts_lock);
    free(injector);
}
