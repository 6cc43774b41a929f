/* Queens report their role changes, also those between two polls and before hivetop started. Whether a
 * process answers is only seen from here. Both are stored as they come, and combined when they are read. */
#include "model/timeline.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "base/array.h"
#include "base/reason.h"
#include "hive/api.h"
#include "hive/memory.h"

#define COMMIT_GAP_MS      250   /* between samples */
#define COMMIT_PATIENCE_MS 10000 /* longer gaps are not interpolated */

static void spans_cut(struct spans *spans, int64_t from_ms)
{
    assert(spans->items || spans->count == 0);
    while (spans->count > 0 && spans->items[spans->count - 1].from_ms >= from_ms)
        spans->count--;
}

/* Drops spans that ended before `kept_from_ms`, and the oldest if there are too many. */
static void spans_trim(struct spans *spans, int64_t kept_from_ms)
{
    size_t old = 0;
    while (old + 1 < spans->count &&
           (spans->items[old + 1].from_ms <= kept_from_ms || spans->count - old > TIMELINE_SPANS))
        old++;
    if (old == 0)
        return;
    spans->count -= old;
    memmove(spans->items, spans->items + old, spans->count * sizeof *spans->items);
}

static void spans_add(struct spans *spans, int64_t from_ms, enum timeline_state state, uint64_t term)
{
    assert(spans->items || spans->count == 0);
    const struct span *last = spans->count ? &spans->items[spans->count - 1] : NULL;
    if (last && last->state == state && last->term == term)
        return;
    if (last && last->from_ms > from_ms)
        from_ms = last->from_ms; /* the clock was set back */
    ARRAY_RESERVE(spans->items, spans->count, spans->capacity);
    spans->items[spans->count++] = (struct span){.from_ms = from_ms, .term = term, .state = state};
}

static const struct span *spans_at(const struct spans *spans, int64_t unix_ms)
{
    size_t low = 0, high = spans->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (spans->items[middle].from_ms <= unix_ms)
            low = middle + 1;
        else
            high = middle;
    }
    return low ? &spans->items[low - 1] : NULL;
}

static void row_finish(struct timeline_row *row)
{
    free(row->roles.items);
    free(row->presence.items);
}

void timeline_finish(struct timeline *timeline)
{
    for (size_t i = 0; i < timeline->count; i++)
        row_finish(&timeline->rows[i]);
    free(timeline->rows);
    free(timeline->commits);
    *timeline = (struct timeline){0};
}

static struct timeline_row *find(const struct timeline *timeline, const char *address)
{
    for (size_t i = 0; i < timeline->count; i++) {
        if (strcmp(timeline->rows[i].address, address) == 0)
            return &timeline->rows[i];
    }
    return NULL;
}

static int64_t last_change_ms(const struct timeline_row *row)
{
    return row->presence.count ? row->presence.items[row->presence.count - 1].from_ms : 0;
}

static struct timeline_row *find_or_add(struct timeline *timeline, const char *address)
{
    struct timeline_row *row = find(timeline, address);
    if (row)
        return row;
    if (timeline->count < TIMELINE_ROWS) {
        timeline->rows = hive_realloc(timeline->rows, timeline->count + 1, sizeof *timeline->rows);
        row = &timeline->rows[timeline->count++];
    } else { /* replaces the queen without changes for the longest time */
        row = &timeline->rows[0];
        for (size_t i = 1; i < timeline->count; i++) {
            if (last_change_ms(&timeline->rows[i]) < last_change_ms(row))
                row = &timeline->rows[i];
        }
        row_finish(row);
    }
    *row = (struct timeline_row){0};
    snprintf(row->address, sizeof row->address, "%s", address);
    return row;
}

static enum timeline_state state_of(enum hive_raft_state state)
{
    return state == HIVE_RAFT_LEADER      ? TIMELINE_LEADER
           : state == HIVE_RAFT_CANDIDATE ? TIMELINE_CANDIDATE
                                          : TIMELINE_FOLLOWER;
}

static void take_roles(struct timeline_row *row, const struct hive_health *health, int64_t clock_ms,
                       int64_t unix_ms)
{
    if (health->transition_count == 0) { /* as of the simulator and of other systems */
        enum timeline_state state =
            hive_health_is_pre_voting(health) ? TIMELINE_PRE_VOTE : state_of(health->raft_state);
        spans_add(&row->roles, unix_ms, strcmp(health->standing, "unknown") != 0 ? state : TIMELINE_UNKNOWN,
                  health->term);
        return;
    }
    const struct hive_transition *newest = &health->transitions[health->transition_count - 1];
    const struct span *last = row->roles.count ? &row->roles.items[row->roles.count - 1] : NULL;
    bool is_pre_vote = hive_health_is_pre_vote(health, health->transition_count - 1);
    if (last && last->from_ms == newest->time_ms - clock_ms && last->term == newest->term &&
        last->state == (is_pre_vote ? TIMELINE_PRE_VOTE : state_of(newest->state)))
        return;
    spans_cut(&row->roles, health->transitions[0].time_ms - clock_ms);
    for (size_t i = 0; i < health->transition_count; i++) {
        const struct hive_transition *transition = &health->transitions[i];
        enum timeline_state state =
            hive_health_is_pre_vote(health, i) ? TIMELINE_PRE_VOTE : state_of(transition->state);
        spans_add(&row->roles, transition->time_ms - clock_ms, state, transition->term);
        struct span *role = &row->roles.items[row->roles.count - 1];
        role->is_timed_out_by_user |= hive_reason_of(transition) == HIVE_REASON_TIMED_OUT_BY_USER;
        if (state == TIMELINE_LEADER && i > 0 && hive_reason_of(&transition[-1]) == HIVE_REASON_TRANSFER)
            role->is_handed_over = transition[-1].state == HIVE_RAFT_CANDIDATE;
    }
}

/* The queen answered. A new process reports its uptime. One that had been silent was running all the time,
 * but if it was the leader, it need not have led. */
static void take_presence(struct timeline_row *row, const struct hive_health *health, int64_t unix_ms)
{
    struct spans *presence = &row->presence;
    const struct span *last = presence->count ? &presence->items[presence->count - 1] : NULL;
    int64_t process = hive_health_process(health);
    bool is_unknown = !health->pid && (!process || !row->process); /* so no restart can be seen */
    if ((row->process == process || is_unknown) && last) {
        row->process = process ? process : row->process;
        const struct span *role = spans_at(&row->roles, last->from_ms);
        if (last->state == TIMELINE_SILENT && !(role && role->state == TIMELINE_LEADER))
            spans_cut(presence, last->from_ms);
        spans_add(presence, unix_ms, TIMELINE_FOLLOWER, 0);
        return;
    }
    int64_t start_ms = unix_ms - (health->uptime_ms > 0 ? health->uptime_ms : 0);
    spans_cut(presence, start_ms);
    last = presence->count ? &presence->items[presence->count - 1] : NULL;
    if (last && last->state == TIMELINE_FOLLOWER) /* no poll saw the old process end */
        spans_add(presence, start_ms - 1, TIMELINE_DOWN, 0);
    spans_add(presence, start_ms, TIMELINE_FOLLOWER, 0);
    if (row->roles.count) /* it reports its first role only after reading its log */
        spans_add(&row->roles, start_ms, TIMELINE_FOLLOWER, row->roles.items[row->roles.count - 1].term);
    row->process = hive_health_process(health);
}

/* The highest commit index of any queen: it does not grow without a leader. */
static void take_commit(struct timeline *timeline, const struct hive_health *health, int64_t unix_ms)
{
    if (!timeline->commits)
        timeline->commits = hive_calloc(TIMELINE_COMMITS, sizeof *timeline->commits);
    assert(timeline->commits);
    struct commit_sample *last =
        timeline->commit_count ? &timeline->commits[timeline->commit_count - 1] : NULL;
    bool leads = health->raft_state == HIVE_RAFT_LEADER;
    if (last && leads && health->log_commit < last->commit &&
        strcmp(health->log_group, timeline->log_group) != 0) {
        timeline->commit_count = 0; /* another cluster uses the address now */
        last = NULL;
    }
    if (leads)
        memcpy(timeline->log_group, health->log_group, sizeof timeline->log_group);
    uint64_t commit = last && last->commit > health->log_commit ? last->commit : health->log_commit;
    if (last && unix_ms < last->at_ms + COMMIT_GAP_MS)
        return;
    size_t old = 0;
    while (old < timeline->commit_count && (timeline->commits[old].at_ms < unix_ms - TIMELINE_KEPT_MS ||
                                            timeline->commit_count - old == TIMELINE_COMMITS))
        old += 1 + timeline->commit_count / 64; /* several at a time, since the rest is moved */
    if (old > timeline->commit_count)
        old = timeline->commit_count;
    timeline->commit_count -= old;
    memmove(timeline->commits, timeline->commits + old, timeline->commit_count * sizeof *timeline->commits);
    timeline->commits[timeline->commit_count++] = (struct commit_sample){unix_ms, commit};
}

void timeline_take_health(struct timeline *timeline, const char *address, const struct hive_health *health,
                          int64_t clock_ms, int64_t unix_ms)
{
    struct timeline_row *row = find_or_add(timeline, address);
    take_presence(row, health, unix_ms);
    take_roles(row, health, clock_ms, unix_ms);
    take_commit(timeline, health, unix_ms);
    spans_trim(&row->roles, unix_ms - TIMELINE_KEPT_MS);
    spans_trim(&row->presence, unix_ms - TIMELINE_KEPT_MS);
}

void timeline_take_presence(struct timeline *timeline, const char *address, enum timeline_state state,
                            int64_t unix_ms)
{
    struct timeline_row *row = find_or_add(timeline, address);
    spans_add(&row->presence, unix_ms, state, 0);
    spans_trim(&row->presence, unix_ms - TIMELINE_KEPT_MS);
}

void timeline_take_pause(struct timeline *timeline, const char *address, int64_t from_ms, int64_t until_ms)
{
    struct timeline_row *row = find_or_add(timeline, address);
    if (last_change_ms(row) > from_ms)
        return;
    spans_add(&row->presence, from_ms, TIMELINE_PAUSED, 0);
    spans_add(&row->presence, until_ms, TIMELINE_FOLLOWER, 0);
}

/* ---- reading ---- */

/* The first sample after that moment. */
static size_t sample_after(const struct timeline *timeline, int64_t unix_ms)
{
    size_t low = 0, high = timeline->commit_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (timeline->commits[middle].at_ms <= unix_ms)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

double timeline_commit(const struct timeline *timeline, int64_t unix_ms)
{
    size_t after = sample_after(timeline, unix_ms);
    if (after == 0)
        return -1;
    const struct commit_sample *left = &timeline->commits[after - 1], *right = left + 1;
    if (after == timeline->commit_count)
        return unix_ms == left->at_ms ? (double)left->commit : -1;
    if (right->at_ms - left->at_ms > COMMIT_PATIENCE_MS)
        return -1; /* not polled in between */
    double part = (double)(unix_ms - left->at_ms) / (double)(right->at_ms - left->at_ms);
    return (double)left->commit + part * (double)(right->commit - left->commit);
}

void timeline_rates(const struct timeline *timeline, int64_t until_ms, int64_t cell_ms, double *rates,
                    int count)
{
    int64_t from_ms = timeline_cell_start(until_ms, cell_ms) - (int64_t)(count - 1) * cell_ms;
    for (int i = 0; i < count; i++, from_ms += cell_ms) {
        int64_t end_ms = from_ms + cell_ms < until_ms ? from_ms + cell_ms : until_ms;
        double first = timeline_commit(timeline, from_ms), last = timeline_commit(timeline, end_ms);
        rates[i] = first < 0 || last < 0 || end_ms <= from_ms
                       ? -1
                       : (last - first) * 1000 / (double)(end_ms - from_ms);
    }
}

int64_t timeline_cell_start(int64_t unix_ms, int64_t cell_ms)
{
    return unix_ms - ((unix_ms % cell_ms) + cell_ms) % cell_ms;
}

/* The queen's state at that time. */
static enum timeline_state state_at(const struct timeline_row *row, int64_t unix_ms)
{
    const struct span *presence = spans_at(&row->presence, unix_ms);
    if (!presence || presence->state != TIMELINE_FOLLOWER)
        return presence ? presence->state : TIMELINE_UNKNOWN;
    const struct span *role = spans_at(&row->roles, unix_ms);
    return role ? role->state : TIMELINE_UNKNOWN;
}

/* The state at the end of the cell, unless a more important one occurred within. */
static enum timeline_state cell_state(const struct timeline_row *row, int64_t from_ms, int64_t end_ms)
{
    enum timeline_state state = state_at(row, end_ms);
    const struct span *span = spans_at(&row->presence, end_ms);
    for (; span && span >= row->presence.items && span->from_ms >= from_ms; span--)
        state = span->state > state && span->state > TIMELINE_LEADER ? span->state : state;
    span = spans_at(&row->roles, end_ms);
    for (; span && span >= row->roles.items && span->from_ms >= from_ms; span--) {
        const struct span *presence = spans_at(&row->presence, span->from_ms);
        if (span->state >= TIMELINE_PRE_VOTE && span->state > state && presence &&
            presence->state == TIMELINE_FOLLOWER)
            state = span->state;
    }
    return state;
}

void timeline_cells(const struct timeline *timeline, const char *address, int64_t until_ms, int64_t cell_ms,
                    enum timeline_state *cells, int count)
{
    const struct timeline_row *row = find(timeline, address);
    int64_t from_ms = timeline_cell_start(until_ms, cell_ms) - (int64_t)(count - 1) * cell_ms;
    for (int i = 0; i < count; i++, from_ms += cell_ms) {
        int64_t end_ms = from_ms + cell_ms - 1;
        cells[i] = row ? cell_state(row, from_ms, end_ms < until_ms ? end_ms : until_ms) : TIMELINE_UNKNOWN;
    }
}

size_t timeline_terms(const struct timeline *timeline, int64_t until_ms, struct term_start *terms,
                      size_t capacity)
{
    size_t count = 0;
    for (size_t i = 0; i < timeline->count; i++) {
        const struct spans *roles = &timeline->rows[i].roles;
        for (size_t j = 0; j < roles->count && roles->items[j].from_ms <= until_ms; j++) {
            struct term_start start = {roles->items[j].from_ms, roles->items[j].term};
            size_t at = count;
            while (at > 0 && terms[at - 1].term > start.term)
                at--;
            if (at > 0 && terms[at - 1].term == start.term) {
                if (start.from_ms < terms[at - 1].from_ms)
                    terms[at - 1].from_ms = start.from_ms;
            } else if (count < capacity) {
                memmove(terms + at + 1, terms + at, (count - at) * sizeof *terms);
                terms[at] = start;
                count++;
            } else if (at > 0) {
                memmove(terms, terms + 1, (at - 1) * sizeof *terms);
                terms[at - 1] = start;
            }
        }
    }
    return count;
}

/* True if the span is the first candidacy in its term. Pre-votes and later candidates can follow the win, as
 * those of a leader that was cut off do, so they begin no election. */
static bool begins_term(const struct timeline *timeline, const struct span *span)
{
    for (size_t i = 0; span->state == TIMELINE_CANDIDATE && i < timeline->count; i++) {
        const struct spans *roles = &timeline->rows[i].roles;
        for (size_t j = 0; j < roles->count && roles->items[j].from_ms < span->from_ms; j++)
            if (roles->items[j].state == TIMELINE_CANDIDATE && roles->items[j].term >= span->term)
                return false;
    }
    return span->state == TIMELINE_CANDIDATE;
}

static int64_t nearest_election(const struct timeline *timeline, int64_t unix_ms, bool is_before)
{
    int64_t nearest_ms = 0;
    for (size_t i = 0; i < timeline->count; i++) {
        const struct spans *roles = &timeline->rows[i].roles;
        for (size_t j = 0; j < roles->count; j++) {
            int64_t from_ms = roles->items[j].from_ms;
            if (is_before ? from_ms >= unix_ms : from_ms <= unix_ms)
                continue;
            bool is_nearer = nearest_ms == 0 || (is_before ? from_ms > nearest_ms : from_ms < nearest_ms);
            if (is_nearer && begins_term(timeline, &roles->items[j]))
                nearest_ms = from_ms;
        }
    }
    return nearest_ms;
}

int64_t timeline_first_win(const struct timeline *timeline, int64_t from_ms)
{
    int64_t first_ms = 0;
    for (size_t i = 0; i < timeline->count; i++) {
        const struct spans *roles = &timeline->rows[i].roles;
        for (size_t j = 0; j < roles->count && (!first_ms || roles->items[j].from_ms < first_ms); j++) {
            if (roles->items[j].state == TIMELINE_LEADER && roles->items[j].from_ms >= from_ms)
                first_ms = roles->items[j].from_ms;
        }
    }
    return first_ms;
}

bool timeline_has_win(const struct timeline *timeline, int64_t from_ms, int64_t before_ms)
{
    int64_t win_ms = timeline_first_win(timeline, from_ms);
    return win_ms && win_ms < before_ms;
}

/* Returns true if `win` has ended an election that the user has begun, also in a later round. */
static bool follows_time_out(const struct timeline *timeline, const struct span *win)
{
    for (size_t i = 0; i < timeline->count; i++) {
        const struct spans *roles = &timeline->rows[i].roles;
        for (size_t j = 0; j < roles->count && roles->items[j].from_ms <= win->from_ms; j++) {
            const struct span *role = &roles->items[j];
            if (role->is_timed_out_by_user &&
                (role->term == win->term || !timeline_has_win(timeline, role->from_ms, win->from_ms)))
                return true;
        }
    }
    return false;
}

int timeline_count_wins(const struct timeline *timeline, int64_t from_ms, int64_t until_ms)
{
    int count = 0;
    for (size_t i = 0; i < timeline->count; i++) {
        const struct spans *roles = &timeline->rows[i].roles;
        const struct span *presence = spans_at(&timeline->rows[i].presence, until_ms);
        if (!presence || presence->state != TIMELINE_FOLLOWER)
            continue;
        for (size_t j = 0; j < roles->count && roles->items[j].from_ms <= until_ms; j++) {
            const struct span *role = &roles->items[j];
            count += role->state == TIMELINE_LEADER && !role->is_handed_over && role->from_ms >= from_ms &&
                     role->from_ms >= presence->from_ms && !follows_time_out(timeline, role);
        }
    }
    return count;
}

/* The times are those of two consecutive candidacies. */
static bool is_one_election(const struct timeline *timeline, int64_t earlier_ms, int64_t later_ms)
{
    return !timeline_has_win(timeline, earlier_ms, later_ms);
}

int64_t timeline_election_before(const struct timeline *timeline, int64_t unix_ms)
{
    int64_t start_ms = nearest_election(timeline, unix_ms, true);
    for (int64_t earlier_ms = start_ms; earlier_ms && is_one_election(timeline, earlier_ms, start_ms);
         earlier_ms = nearest_election(timeline, start_ms, true))
        start_ms = earlier_ms;
    return start_ms;
}

int64_t timeline_election_after(const struct timeline *timeline, int64_t unix_ms)
{
    for (;;) {
        int64_t start_ms = nearest_election(timeline, unix_ms, false);
        int64_t before_ms = start_ms ? nearest_election(timeline, start_ms, true) : 0;
        if (before_ms == 0 || !is_one_election(timeline, before_ms, start_ms))
            return start_ms;
        unix_ms = start_ms; /* a later candidate of the same election */
    }
}
