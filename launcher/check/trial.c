/* The replicas, the clock and the faults of a trial. */
#include "check/trial.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "check/values.h"
#include "hive/clock.h"
#include "hive/random.h"

#define TICK_MS        25
#define BUSY_LOAD      3 /* each such load per processor adds the length of a wait once more */
#define PATIENCE_MAX   4
#define LIMIT_TIMEOUTS 30
#define LIMIT_MIN_MS   60000
#define SUSPENDED_MS   1000 /* a turn takes longer only if the check was suspended */

struct trial_names trial_names(unsigned replicas)
{
    struct trial_names names = {0};
    char *end = names.text;
    for (int i = 0; i < REPLICAS; i++) {
        if (replicas & ONLY(i)) {
            end = stpcpy(end, end == names.text ? "r" : " r");
            *end++ = (char)('1' + i);
        }
    }
    return names;
}

int trial_peer(const struct trial_settings *settings, int replica)
{
    return (replica + 1 - settings->protocol->first_id) % REPLICAS;
}

struct trial_names trial_peers(const struct trial *trial, unsigned replicas)
{
    struct trial_names names = trial_names(replicas);
    if (!trial->settings->is_lab)
        return names;
    char *end = stpcpy(strchr(names.text, '\0'), COUNT_OF(replicas) > 1 ? " (peers" : " (peer");
    for (; replicas; replicas &= replicas - 1) {
        *end++ = ' ';
        *end++ = (char)('0' + trial_peer(trial->settings, FIRST_OF(replicas)));
    }
    *end = ')';
    return names;
}

bool trial_may_restart(const struct trial *trial)
{
    return trial->settings->keeps_state || trial->contract.has_saved;
}

uint64_t trial_highest_term(const struct trial *trial, unsigned replicas)
{
    uint64_t highest = 0;
    for (; replicas; replicas &= replicas - 1) {
        uint64_t term = network_replica(trial->network, FIRST_OF(replicas)).term;
        highest = term > highest ? term : highest;
    }
    return highest;
}

/* ---- time ---- */

int64_t trial_limit_ms(const struct trial_settings *settings)
{
    int64_t ms = LIMIT_TIMEOUTS * settings->timeout_ms;
    return ms > LIMIT_MIN_MS ? ms : LIMIT_MIN_MS;
}

int64_t trial_now_us(const struct trial *trial)
{
    return hive_clock_monotonic_us() - trial->began_us;
}

int64_t trial_patience_ms(int64_t ms)
{
    double loads[3];
    uv_loadavg(loads);
    int64_t factor = 1 + (int64_t)loads[0] / (BUSY_LOAD * sysconf(_SC_NPROCESSORS_ONLN));
    return ms * (factor < PATIENCE_MAX ? factor : PATIENCE_MAX);
}

bool trial_is_over(const struct trial *trial)
{
    return *trial->trouble || *trial->settings->stop;
}

void trial_give_up(struct trial *trial, int culprit, const char *format, ...)
{
    if (trial_is_over(trial))
        return;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(trial->trouble, sizeof trial->trouble, format, arguments);
    va_end(arguments);
    trial->culprit = culprit;
}

void trial_draw(struct trial *trial, enum step_kind kind, unsigned replicas, unsigned receivers,
                const char *format, ...)
{
    /* A program whose leaders keep changing must leave room for the faults. */
    size_t room = kind == STEP_LEADER ? TRIAL_STEPS / 2 : TRIAL_STEPS;
    if (trial_is_over(trial) || trial->step_count >= room)
        return;
    struct trial_step *step = &trial->steps[trial->step_count++];
    *step =
        (struct trial_step){trial_now_us(trial), .kind = kind, .replicas = replicas, .receivers = receivers};
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(step->text, sizeof step->text, format, arguments);
    va_end(arguments);
    if (kind != STEP_LEADER)
        network_note(trial->network, step->text);
    trial->settings->progress(trial->settings->context, step->text);
}

bool trial_expect(struct trial *trial, bool is_seen, const char *otherwise)
{
    if (!is_seen && !trial->missed)
        trial->missed = otherwise;
    return is_seen;
}

bool trial_expect_in_time(struct trial *trial, bool is_seen, const char *otherwise)
{
    trial->is_mistimed |= !is_seen && !trial->missed;
    return trial_expect(trial, is_seen, otherwise);
}

void trial_take_leader(struct trial *trial, int leader)
{
    if (leader != trial->leader || !trial->is_leader_known)
        trial_draw(trial, STEP_LEADER, ONLY(leader), 0, "r%d leads", leader + 1);
    for (unsigned rest = (trial->links[leader] & trial->alive) | ONLY(leader); rest; rest &= rest - 1)
        network_take_leader(trial->network, FIRST_OF(rest), leader);
    trial->leader = leader;
    trial->is_leader_known = true;
}

int64_t trial_timer_ms(const struct trial *trial)
{
    return trial->settings->timeout_ms / 4 + trial->election_ms;
}

static void on_tick(uv_timer_t *timer)
{
    traffic_tick(&((struct trial *)timer->data)->traffic);
}

/* Ends a trial whose time is up. If repairs that advanced have taken more than a timeout, the scenario counts
 * as not tested. Appends far beyond the entries that the requests can have made are no such repair. */
static void end_at_limit(struct trial *trial)
{
    if (trial_is_over(trial))
        return;
    trial_give_up(trial, REPLICA_NONE, "the scenario did not end within its limit of %g s",
                  (double)trial_limit_ms(trial->settings) / 1000);
    uint64_t most_entries = 2 * (trial->history.count + trial_highest_term(trial, ALL));
    if (trial->repair_ms <= trial->settings->timeout_ms || trial->traffic.last_index > most_entries)
        return;
    trial->is_out_of_time = trial->is_miss_final = true;
    trial->missed = "the repair of a log advanced, but too slowly";
    snprintf(trial->slowness, sizeof trial->slowness,
             "the repair of logs made only %.1f steps a second, so %s. A longer --timeout raises the limit",
             1000.0 * (double)trial->repair_steps / (double)trial->repair_ms, trial->trouble);
}

bool trial_turn(struct trial *trial, int64_t until_ms)
{
    if (trial_is_over(trial) || trial->clock_ms >= until_ms)
        return false;
    uv_run(&trial->loop, UV_RUN_ONCE);
    int64_t passed_ms = trial_now_us(trial) / 1000 - trial->turned_ms;
    trial->turned_ms += passed_ms;
    trial->clock_ms += passed_ms < TICK_MS ? passed_ms : TICK_MS;
    trial->left_ms -= passed_ms < SUSPENDED_MS ? passed_ms : SUSPENDED_MS;
    if (trial->left_ms <= 0)
        end_at_limit(trial);
    return true;
}

void trial_wait(struct trial *trial, int64_t ms)
{
    for (int64_t until_ms = trial->clock_ms + ms; trial_turn(trial, until_ms);)
        continue;
}

/* ---- links ---- */

unsigned trial_reach(const struct trial *trial, unsigned replicas)
{
    for (int hop = 1; hop < REPLICAS; hop++)
        for (int from = 0; from < REPLICAS; from++)
            if (replicas & ONLY(from))
                replicas |= trial->links[from] & trial->alive;
    return replicas;
}

void trial_extend_reach(struct trial *trial, unsigned senders, unsigned receivers)
{
    for (size_t number = 1; number <= trial->history.count; number++) {
        unsigned *reach = &trial->requests[number].reach;
        if (trial->history.ops[number].outcome == HIVE_HISTORY_UNKNOWN)
            *reach = trial_reach(trial, *reach | (*reach & senders ? receivers : 0));
    }
}

static void apply_links(struct trial *trial)
{
    for (int from = 0; from < REPLICAS && !trial_is_over(trial); from++) {
        for (int to = 0; to < REPLICAS; to++) {
            struct network_link link = trial->quality;
            link.is_cut = !(trial->links[from] & ONLY(to)) || !(trial->alive & ONLY(from));
            link.has_only_pre_votes = trial->muted & ONLY(from);
            if (from != to)
                network_set_link(trial->network, from, to, &link);
        }
    }
    network_record(trial->network);
    trial_extend_reach(trial, 0, 0);
}

void trial_connect_groups(struct trial *trial, const unsigned *groups)
{
    struct hive_buffer text = {0};
    unsigned cut_off = ALL;
    memset(trial->links, 0, sizeof trial->links);
    for (const unsigned *group = groups; *group; group++) {
        hive_buffer_format(&text, " [%s]", trial_names(*group).text);
        if (COUNT_OF(*group) >= MAJORITY)
            cut_off &= ~*group;
        for (int from = 0; from < REPLICAS; from++)
            trial->links[from] |= *group & ONLY(from) ? *group : 0;
    }
    if (*groups == ALL)
        trial_draw(trial, STEP_LINKS, cut_off, 0, "the network heals");
    else
        trial_draw(trial, STEP_LINKS, cut_off, 0, "the network splits into%s", text.data);
    hive_buffer_finish(&text);
    apply_links(trial);
}

void trial_degrade(struct trial *trial, struct network_link quality)
{
    trial->quality = quality;
    apply_links(trial);
}

void trial_set_links(struct trial *trial, unsigned senders, unsigned receivers)
{
    for (; senders; senders &= senders - 1)
        trial->links[FIRST_OF(senders)] = receivers;
    apply_links(trial);
}

void trial_star(struct trial *trial, unsigned hubs, unsigned others)
{
    for (int from = 0; from < REPLICAS; from++)
        trial->links[from] = others & ONLY(from) ? hubs : 0;
    trial_set_links(trial, hubs, others);
}

/* ---- processes ---- */

static void on_exited(void *context, int replica, int status)
{
    struct trial *trial = context;
    if (trial_is_over(trial))
        return;
    trial->has_crashed = true;
    struct trial_names name = trial_peers(trial, ONLY(replica));
    bool was_killed = WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
    trial->may_lack_resources = was_killed || network_replica(trial->network, replica).sent == 0;
    if (WIFSIGNALED(status))
        trial_give_up(trial, replica, "%s ended by signal %d (%s)", name.text, WTERMSIG(status),
                      strsignal(WTERMSIG(status)));
    else
        trial_give_up(trial, replica, "%s exited with status %d", name.text, WEXITSTATUS(status));
}

void trial_start(struct trial *trial, unsigned replicas)
{
    const struct protocol *protocol = trial->settings->protocol;
    struct hive_error error;
    replicas &= ~trial->alive;
    trial_draw(trial, STEP_STARTED, replicas, 0, "started: %s", trial_names(replicas).text);
    trial->alive |= replicas;
    apply_links(trial);
    for (int i = 0; i < REPLICAS && !trial_is_over(trial); i++)
        if (replicas & ONLY(i) && network_start(trial->network, i, &error))
            trial_give_up(trial, i, "%s", error.message);
    int64_t began_us = trial_now_us(trial);
    trial->turned_ms = began_us / 1000;
    int64_t until_ms = trial->clock_ms + trial_patience_ms(trial->settings->timeout_ms);
    for (int i = 0; i < REPLICAS; i++)
        while (replicas & ONLY(i) && !trial_is_over(trial) && !network_replica(trial->network, i).is_ready)
            if (!trial_turn(trial, until_ms))
                trial_give_up(trial, i, "r%d sent no \"%s\" in %.1f s", i + 1, protocol->hello,
                              (double)(trial_now_us(trial) - began_us) / 1e6);
}

void trial_kill(struct trial *trial, unsigned replicas)
{
    replicas &= trial->alive;
    trial_draw(trial, STEP_KILLED, replicas, 0, "killed: %s%s", trial_names(replicas).text,
               replicas == ONLY(trial->leader) ? ", the leader" : "");
    for (int i = 0; i < REPLICAS && !trial_is_over(trial); i++) {
        if (replicas & ONLY(i)) {
            network_kill(trial->network, i);
            trial->alive &= ~ONLY(i);
            trial->contract.restarting |= ONLY(i);
        }
    }
    apply_links(trial);
}

void trial_pause(struct trial *trial, unsigned replicas)
{
    for (int i = 0; i < REPLICAS; i++)
        if ((replicas ^ trial->paused) & ONLY(i))
            network_signal(trial->network, i, replicas & ONLY(i) ? SIGSTOP : SIGCONT);
    trial->paused = replicas;
}

/* ---- beginning and end ---- */

/* The ids and the series of values that the trials of this process have used. Ids follow the clock, so they
 * also rise from one check to the next: a program may remember the highest id of each client. */
static struct {
    pthread_mutex_t lock;
    int64_t last_id;
    uint64_t series;
} used = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* Chooses the bases of the trial's request ids and values, so that they differ from those of earlier
 * trials. */
static void choose_numbers(struct trial *trial)
{
    int64_t by_clock = ID_MIN + hive_clock_unix_ms() % ID_MIN;
    pthread_mutex_lock(&used.lock);
    used.series = used.series ? used.series + 1 : 1 + hive_random_below(VALUE_SERIES);
    trial->value_base = value_base(used.series);
    trial->id_base = by_clock > used.last_id ? by_clock : used.last_id;
    pthread_mutex_unlock(&used.lock);
}

static void retire_ids(const struct trial *trial)
{
    int64_t last_id = trial->id_base + (int64_t)trial->history.count;
    pthread_mutex_lock(&used.lock);
    if (last_id > used.last_id)
        used.last_id = last_id;
    pthread_mutex_unlock(&used.lock);
}

int trial_init(struct trial *trial, const struct trial_settings *settings, const char *directory,
               void (*replied)(void *trial, int from, const struct replica_reply *reply),
               struct hive_error *error)
{
    *trial = (struct trial){.settings = settings,
                            .random = (uint64_t)settings->seed,
                            .culprit = REPLICA_NONE,
                            .left_ms = settings->left_ms};
    choose_numbers(trial);
    trial->config = (struct network_config){.protocol = settings->protocol,
                                            .command = settings->command,
                                            .origin = settings->origin,
                                            .count = REPLICAS,
                                            .directory = directory,
                                            .seed = trial->random,
                                            .is_recorded = true,
                                            .context = trial,
                                            .replied = replied,
                                            .sent = traffic_on_sent,
                                            .delivered = traffic_on_delivered,
                                            .reported = contract_on_status,
                                            .exited = on_exited};
    for (int i = 0; i < REPLICAS; i++)
        trial->links[i] = ALL;
    int result = uv_loop_init(&trial->loop);
    if (result)
        return hive_error_set(error, result, "cannot create an event loop: %s", uv_strerror(result));
    uv_timer_init(&trial->loop, &trial->tick);
    trial->tick.data = trial;
    uv_timer_start(&trial->tick, on_tick, 0, TICK_MS);
    result = network_create(&trial->loop, &trial->config, &trial->network, error);
    if (result)
        trial_finish(trial);
    else
        trial->began_us = 1000 * network_created_ms(trial->network); /* pictures and logs share one clock */
    return result;
}

void trial_finish(struct trial *trial)
{
    retire_ids(trial);
    if (trial->network)
        network_destroy(trial->network);
    uv_close((uv_handle_t *)&trial->tick, NULL);
    uv_run(&trial->loop, UV_RUN_DEFAULT);
    uv_loop_close(&trial->loop);
    traffic_finish(&trial->traffic);
    contract_finish(&trial->contract);
    hive_history_finish(&trial->history);
    free(trial->requests);
}
