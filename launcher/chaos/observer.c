/* Queens report their role changes to the millisecond, also those between two polls. A queen that was
 * killed, paused or disconnected cannot do that, so the fault injector reports it here. */
#include "chaos/observer.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "control/cluster_status.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "reports/checks.h"
#include "systems/system.h"

/* ---- leaders over time ---- */

void leadership_finish(struct leadership *leadership)
{
    free(leadership->intervals);
    *leadership = (struct leadership){0};
}

/* The last interval of this queen in this term, or NULL. */
static struct interval *find_interval(const struct leadership *leadership, size_t queen, uint64_t term)
{
    for (size_t i = leadership->count; i-- > 0;)
        if (leadership->intervals[i].queen == queen && leadership->intervals[i].term == term)
            return &leadership->intervals[i];
    return NULL;
}

static struct interval *add_interval(struct leadership *leadership, size_t queen, uint64_t term,
                                     int64_t from_ms)
{
    ARRAY_RESERVE(leadership->intervals, leadership->count, leadership->capacity);
    struct interval *interval = &leadership->intervals[leadership->count++];
    *interval = (struct interval){.queen = queen, .term = term, .from_ms = from_ms};
    return interval;
}

static void end_interval(struct interval *interval, int64_t at_ms)
{
    at_ms = at_ms < interval->from_ms ? interval->from_ms : at_ms;
    if (!interval->until_ms || at_ms < interval->until_ms)
        interval->until_ms = at_ms;
}

void leadership_take(struct leadership *leadership, size_t queen, const struct hive_health *health,
                     int64_t now_ms)
{
    for (size_t i = 0; i < health->transition_count; i++) {
        const struct hive_transition *change = &health->transitions[i], *next = change + 1;
        if (change->state != HIVE_RAFT_LEADER)
            continue;
        struct interval *interval = find_interval(leadership, queen, change->term);
        if (!interval)
            interval = add_interval(leadership, queen, change->term,
                                    now_ms - hive_health_age_ms(health, change->time_ms));
        if (i + 1 < health->transition_count)
            end_interval(interval, now_ms - hive_health_age_ms(health, next->time_ms));
    }
    /* It was away so briefly that no other queen was elected. */
    const struct interval *interval = find_interval(leadership, queen, health->term);
    bool is_away = leadership->away >> queen & 1;
    if (health->raft_state == HIVE_RAFT_LEADER && !is_away && (!interval || interval->until_ms))
        add_interval(leadership, queen, health->term, now_ms);
}

void leadership_lose(struct leadership *leadership, size_t queen, int64_t at_ms)
{
    leadership->away |= UINT64_C(1) << queen;
    for (size_t i = 0; i < leadership->count; i++)
        if (leadership->intervals[i].queen == queen && !leadership->intervals[i].until_ms)
            end_interval(&leadership->intervals[i], at_ms);
}

void leadership_return(struct leadership *leadership, size_t queen)
{
    leadership->away &= ~(UINT64_C(1) << queen);
}

int leadership_leader(const struct leadership *leadership)
{
    const struct interval *newest = NULL;
    for (size_t i = 0; i < leadership->count; i++)
        if (!newest || leadership->intervals[i].term >= newest->term)
            newest = &leadership->intervals[i];
    return newest && !newest->until_ms ? (int)newest->queen : -1;
}

/* An interval that continues after an interruption is no second election. */
static bool is_election(const struct leadership *leadership, size_t number)
{
    for (size_t i = 0; i < number; i++)
        if (leadership->intervals[i].term == leadership->intervals[number].term)
            return false;
    return true;
}

int leadership_elections(const struct leadership *leadership, int64_t from_ms, int64_t until_ms)
{
    int count = 0;
    for (size_t i = 0; i < leadership->count; i++)
        count += leadership->intervals[i].from_ms >= from_ms &&
                 leadership->intervals[i].from_ms <= until_ms && is_election(leadership, i);
    return count;
}

/* If the end of an interval was not reported, it ends when one in a newer term begins. */
static int64_t end_of(const struct leadership *leadership, const struct interval *interval, int64_t until_ms)
{
    int64_t end_ms = interval->until_ms ? interval->until_ms : until_ms;
    for (size_t i = 0; i < leadership->count; i++)
        if (leadership->intervals[i].term > interval->term && leadership->intervals[i].from_ms < end_ms)
            end_ms = leadership->intervals[i].from_ms;
    return end_ms;
}

static int compare_from(const void *a, const void *b)
{
    int64_t one = ((const struct interval *)a)->from_ms, other = ((const struct interval *)b)->from_ms;
    return (one > other) - (one < other);
}

static int compare_numbers(const void *a, const void *b)
{
    int64_t one = *(const int64_t *)a, other = *(const int64_t *)b;
    return (one > other) - (one < other);
}

struct leaderless leadership_gaps(const struct leadership *leadership, int64_t from_ms, int64_t until_ms)
{
    struct leaderless gaps = {0};
    size_t count = leadership->count;
    struct interval *sorted = hive_calloc(count + 1, sizeof *sorted);
    int64_t *lengths_ms = hive_calloc(count + 1, sizeof *lengths_ms), covered_ms = from_ms;
    for (size_t i = 0; i < count; i++)
        sorted[i] = leadership->intervals[i];
    qsort(sorted, count, sizeof *sorted, compare_from);
    sorted[count] = (struct interval){.from_ms = until_ms, .until_ms = until_ms};
    for (size_t i = 0; i <= count; i++) {
        int64_t begin_ms = sorted[i].from_ms < until_ms ? sorted[i].from_ms : until_ms;
        int64_t end_ms = end_of(leadership, &sorted[i], until_ms);
        if (begin_ms > covered_ms)
            lengths_ms[gaps.count++] = begin_ms - covered_ms;
        if (end_ms > covered_ms)
            covered_ms = end_ms;
    }
    qsort(lengths_ms, (size_t)gaps.count, sizeof *lengths_ms, compare_numbers);
    for (int i = 0; i < gaps.count; i++)
        gaps.total_ms += lengths_ms[i];
    if (gaps.count) {
        gaps.p50_ms = lengths_ms[(gaps.count - 1) / 2];
        gaps.max_ms = lengths_ms[gaps.count - 1];
    }
    free(lengths_ms);
    free(sorted);
    return gaps;
}

/* ---- the observer ---- */

#define POLL_EVERY_MS   100
#define POLL_TIMEOUT_MS 400

struct observed_queen {
    char name[HIVE_NAME_BYTES], address[HIVE_ADDRESS_BYTES];
    /* When the last poll that it answered began; monotonic; 0: none yet. */
    int64_t answered_ms;
    /* It did not run at the beginning, and so is not started at the end. */
    bool was_down;
    bool is_voter, is_leader;
    /* A node of another cluster answers at its address: while a node is down, its port may be reused. */
    bool is_foreign;
    uint64_t term, applied;
};

struct observer {
    const struct hive_system *sys;
    pthread_t thread;
    char token[HIVE_TOKEN_BYTES];
    pthread_mutex_t lock; /* for the rest */
    bool is_ending;
    struct observed_queen *queens; /* owned */
    size_t count;
    struct leadership leadership;
    /* Names the cluster; empty: not known yet. */
    char log_group[20];
    uint64_t first_term, last_term;
    struct checks checks;
};

/* One request. */
struct query {
    struct observer *observer;
    size_t queen;
    int64_t began_ms;
};

static void take_health(struct observer *observer, const struct query *query,
                        const struct hive_health *health)
{
    struct observed_queen *queen = &observer->queens[query->queen];
    if (!observer->log_group[0])
        memcpy(observer->log_group, health->log_group, sizeof observer->log_group);
    queen->is_foreign = health->log_group[0] && strcmp(health->log_group, observer->log_group) != 0;
    if (queen->is_foreign)
        return;
    queen->answered_ms = query->began_ms;
    queen->is_voter = strcmp(health->standing, "voter") == 0;
    queen->is_leader = health->raft_state == HIVE_RAFT_LEADER;
    queen->term = health->term;
    queen->applied = health->log_applied;
    if (!observer->first_term)
        observer->first_term = health->term;
    if (health->term > observer->last_term)
        observer->last_term = health->term;
    /* If it does not report when it was elected, the leader of the first term was always there. */
    bool is_first =
        !health->transition_count && !observer->leadership.count && health->term == observer->first_term;
    leadership_take(&observer->leadership, query->queen, health, is_first ? 1 : hive_clock_monotonic_ms());
    observer->checks.lacks_hashes = !observer->checks.has_seen_hashes;
    checks_take(&observer->checks, hive_clock_unix_ms(), queen->name, health);
}

static void take_answer(struct hive_http_response *response, void *context)
{
    const struct query *query = context;
    struct observer *observer = query->observer;
    struct hive_health health = {0};
    bool is_valid = response->status == 200 && response->body.data &&
                    hive_health_parse(response->body.data, response->body.size, &health, NULL) == 0;
    pthread_mutex_lock(&observer->lock);
    if (is_valid) {
        take_health(observer, query, &health);
    } else if (response->error_number == -ECONNREFUSED && !(observer->leadership.away >> query->queen & 1)) {
        leadership_lose(&observer->leadership, query->queen, query->began_ms); /* it died without a fault */
        leadership_return(&observer->leadership, query->queen);
    }
    pthread_mutex_unlock(&observer->lock);
    hive_health_finish(&health);
}

static bool is_ending(struct observer *observer)
{
    pthread_mutex_lock(&observer->lock);
    bool ending = observer->is_ending;
    pthread_mutex_unlock(&observer->lock);
    return ending;
}

static void *observe(void *context)
{
    struct observer *observer = context;
    struct hive_http_client *client = hive_http_client_create();
    struct hive_session session = {.client = client};
    struct query *queries = hive_calloc(observer->count, sizeof *queries);
    while (!is_ending(observer)) {
        int64_t began_ms = hive_clock_monotonic_ms();
        for (size_t i = 0; i < observer->count; i++) {
            queries[i] = (struct query){observer, i, hive_clock_monotonic_ms()};
            if (observer->sys->health)
                observer->sys->health(&session, observer->queens[i].address, POLL_TIMEOUT_MS, take_answer,
                                      &queries[i]);
            else
                cluster_status_get_health(client, observer->queens[i].address, observer->token,
                                          POLL_TIMEOUT_MS, take_answer, &queries[i]);
        }
        while (hive_http_client_pending(client))
            hive_http_client_wait(client, NULL, 0, POLL_TIMEOUT_MS);
        int64_t left_ms = began_ms + POLL_EVERY_MS - hive_clock_monotonic_ms();
        poll(NULL, 0, left_ms > 0 ? (int)left_ms : 0);
    }
    hive_session_finish(&session);
    hive_http_client_destroy(client);
    free(queries);
    return NULL;
}

struct observer *observer_create(const struct hive_cluster_file *cluster_file)
{
    struct observer *observer = hive_calloc(1, sizeof *observer);
    observer->sys = hive_system_of(cluster_file);
    observer->queens = hive_calloc(cluster_file->node_count, sizeof *observer->queens);
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
        if (node->role != HIVE_ROLE_QUEEN)
            continue;
        struct observed_queen *queen = &observer->queens[observer->count++];
        memcpy(queen->name, node->name, sizeof queen->name);
        memcpy(queen->address, node->address, sizeof queen->address);
        queen->was_down = node->state != HIVE_NODE_RUNNING;
    }
    hive_cluster_file_token(cluster_file, observer->token, NULL); /* without it, no hashes are compared */
    pthread_mutex_init(&observer->lock, NULL);
    if (pthread_create(&observer->thread, NULL, observe, observer))
        abort(); /* out of memory */
    return observer;
}

void observer_destroy(struct observer *observer)
{
    pthread_mutex_lock(&observer->lock);
    observer->is_ending = true;
    pthread_mutex_unlock(&observer->lock);
    pthread_join(observer->thread, NULL);
    pthread_mutex_destroy(&observer->lock);
    leadership_finish(&observer->leadership);
    free(observer->queens);
    free(observer);
}

int observer_leader(struct observer *observer)
{
    pthread_mutex_lock(&observer->lock);
    int leader = leadership_leader(&observer->leadership);
    pthread_mutex_unlock(&observer->lock);
    return leader;
}

void observer_lose(struct observer *observer, uint64_t queens)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    pthread_mutex_lock(&observer->lock);
    for (size_t i = 0; i < observer->count; i++)
        if (queens >> i & 1)
            leadership_lose(&observer->leadership, i, now_ms);
    pthread_mutex_unlock(&observer->lock);
}

void observer_return(struct observer *observer, uint64_t queens)
{
    pthread_mutex_lock(&observer->lock);
    for (size_t i = 0; i < observer->count; i++)
        if (queens >> i & 1)
            leadership_return(&observer->leadership, i);
    pthread_mutex_unlock(&observer->lock);
}

bool observer_has_vote(struct observer *observer, size_t queen, int64_t since_ms)
{
    pthread_mutex_lock(&observer->lock);
    bool has_vote = observer->queens[queen].answered_ms > since_ms && observer->queens[queen].is_voter;
    pthread_mutex_unlock(&observer->lock);
    return has_vote;
}

bool observer_is_recovered(struct observer *observer, int64_t since_ms, struct hive_buffer *why)
{
    size_t leaders = 0;
    bool is_equal = true;
    const struct observed_queen *first = NULL;
    hive_buffer_clear(why);
    pthread_mutex_lock(&observer->lock);
    for (size_t i = 0; i < observer->count; i++) {
        const struct observed_queen *queen = &observer->queens[i];
        const char *separator = why->size ? ", " : "";
        /* One that was down may have been started since, and be the leader. */
        leaders += queen->is_leader && (!queen->was_down || queen->answered_ms > since_ms);
        if (queen->was_down)
            continue;
        first = first ? first : queen;
        is_equal = is_equal && queen->term == first->term && queen->applied == first->applied;
        if (queen->is_foreign)
            hive_buffer_format(why, "%sa node of another cluster answers at the address of %s", separator,
                               queen->name);
        else if (queen->answered_ms <= since_ms)
            hive_buffer_format(why, "%s%s does not answer", separator, queen->name);
        else if (!queen->is_voter)
            hive_buffer_format(why, "%s%s has no vote", separator, queen->name);
    }
    pthread_mutex_unlock(&observer->lock);
    if (!leaders)
        hive_buffer_format(why, "%sthere is no leader", why->size ? ", " : "");
    else if (leaders > 1)
        hive_buffer_format(why, "%s%zu queens are leader", why->size ? ", " : "", leaders);
    if (!why->size && !is_equal)
        hive_buffer_append_text(why, "the queens did not reach the same index");
    return why->size == 0;
}

void observer_sum_up(struct observer *observer, int64_t from_ms, int64_t until_ms,
                     struct observation *observation)
{
    pthread_mutex_lock(&observer->lock);
    *observation = (struct observation){
        .first_term = observer->first_term,
        .last_term = observer->last_term,
        .elections = leadership_elections(&observer->leadership, from_ms, until_ms),
        .leaderless = leadership_gaps(&observer->leadership, from_ms, until_ms),
        .hashes_compared = (int)observer->checks.compared,
    };
    for (size_t i = 0; i < observer->checks.finding_count; i++) {
        const struct checks_finding *finding = &observer->checks.findings[i];
        hive_buffer_format(&observation->violations, "%s\n", finding->text);
        observation->has_different_logs |= finding->kind == CHECKS_LOGS_DISAGREE;
        observation->hashes_compared += finding->kind == CHECKS_LOGS_DISAGREE;
    }
    pthread_mutex_unlock(&observer->lock);
}
