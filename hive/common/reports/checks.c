/* What the checks assume: the answers of one queen arrive in order, and everything in one answer belongs
 * to one moment. The answers of two queens belong to different moments, so only their reports on the same
 * index or term are compared. */
#include "reports/checks.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hive/clock.h"
#include "hive/limits.h"

const char *const checks_kind_names[] = {
    "two-leaders",       "logs-disagree",         "term-went-back", "commit-went-back",
    "applied-went-back", "applied-beyond-commit", "wrong-answer",   NULL};

/* ---- findings ---- */

static bool is_known(const struct checks *checks, enum checks_kind kind, const char *a, const char *b,
                     uint64_t number)
{
    for (size_t i = 0; i < checks->finding_count; i++) {
        const struct checks_finding *finding = &checks->findings[i];
        bool is_pair = strcmp(finding->ids[0], a) == 0 && strcmp(finding->ids[1], b) == 0;
        bool is_turned = strcmp(finding->ids[0], b) == 0 && strcmp(finding->ids[1], a) == 0;
        if (finding->kind == kind && finding->number == number && (is_pair || is_turned))
            return true;
    }
    return false;
}

static void find(struct checks *checks, int64_t unix_ms, enum checks_kind kind, const struct checks_member *a,
                 const struct checks_member *b, uint64_t number, const char *format, ...)
    __attribute__((format(printf, 7, 8)));

static void find(struct checks *checks, int64_t unix_ms, enum checks_kind kind, const struct checks_member *a,
                 const struct checks_member *b, uint64_t number, const char *format, ...)
{
    if (is_known(checks, kind, a->id, b->id, number))
        return;
    if (checks->finding_count == CHECKS_FINDINGS) {
        checks->more++;
        return;
    }
    struct checks_finding *finding = &checks->findings[checks->finding_count++];
    *finding = (struct checks_finding){.time_ms = unix_ms, .kind = kind, .number = number};
    memcpy(finding->ids[0], a->id, sizeof finding->ids[0]);
    memcpy(finding->ids[1], b->id, sizeof finding->ids[1]);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(finding->text, sizeof finding->text, format, arguments);
    va_end(arguments);
}

/* ---- members ---- */

/* Drops all reports of a member, whose number is about to be reused. */
static void forget(struct checks *checks, int member)
{
    for (size_t i = 0; i < CHECKS_LEVELS * CHECKS_POINTS; i++) {
        struct checks_point *point = &checks->points[i / CHECKS_POINTS][i % CHECKS_POINTS];
        point->members &= ~(UINT64_C(1) << member);
        if (point->first == member)
            point->index = 0;
    }
    for (size_t i = 0; i < CHECKS_LEADERS; i++) {
        if (checks->leading[i].member == member)
            checks->leading[i].term = 0;
    }
    checks->members[member] = (struct checks_member){0};
}

/* The number of the queen with that id. A new queen replaces the one that answered the longest time ago. */
static int member_of(struct checks *checks, const char *id)
{
    int oldest = 0;
    for (int i = 0; i < CHECKS_MEMBERS; i++) {
        if (strcmp(checks->members[i].id, id) == 0)
            return i;
        if (checks->members[i].answer < checks->members[oldest].answer)
            oldest = i;
    }
    forget(checks, oldest);
    snprintf(checks->members[oldest].id, sizeof checks->members[oldest].id, "%s", id);
    return oldest;
}

/* ---- one queen ---- */

/* Without a start time, the pid could belong to another process. */
static bool is_same_process(const struct checks_member *before, const struct hive_health *now)
{
    return before->started_at != 0 && before->pid == now->pid && before->started_at == now->started_at;
}

/* A crash leaves only what was on disk: the durable term (an unfinished write of a newer one bound nobody)
 * and, of the applied entries, the snapshot. */
static void check_monotony(struct checks *checks, int64_t unix_ms, const struct checks_member *before,
                           const struct hive_health *now)
{
    bool is_same = is_same_process(before, now);
    const char *since = is_same ? "" : " after a restart";
    uint64_t term = is_same ? before->term : before->durable_term;
    uint64_t commit = is_same ? before->commit : before->snapshot;
    uint64_t applied = is_same ? before->applied : before->snapshot;
    if (now->term < term)
        find(checks, unix_ms, CHECKS_TERM_BACK, before, before, now->term,
             "%s went back from term %" PRIu64 " to term %" PRIu64 "%s", before->name, term, now->term,
             since);
    if (now->log_commit < commit)
        find(checks, unix_ms, CHECKS_COMMIT_BACK, before, before, now->log_commit,
             "%s went back from commit %" PRIu64 " to commit %" PRIu64 "%s", before->name, commit,
             now->log_commit, since);
    if (now->log_applied < applied && (now->log_applied || !checks->lacks_hashes))
        find(checks, unix_ms, CHECKS_APPLIED_BACK, before, before, now->log_applied,
             "%s went back from applied %" PRIu64 " to applied %" PRIu64 "%s", before->name, applied,
             now->log_applied, since);
}

static void check_applied(struct checks *checks, int64_t unix_ms, const struct checks_member *member,
                          const struct hive_health *now)
{
    if (now->log_applied > now->log_commit && (now->log_commit || !checks->lacks_hashes))
        find(checks, unix_ms, CHECKS_APPLIED_TOO_MUCH, member, member, now->log_applied,
             "%s has applied %" PRIu64 ", which is beyond its commit index %" PRIu64, member->name,
             now->log_applied, now->log_commit);
}

static void remember(struct checks_member *member, const struct hive_health *now)
{
    member->pid = now->pid;
    member->started_at = now->started_at;
    member->term = now->term;
    member->durable_term = now->durable_term;
    member->commit = now->log_commit;
    member->applied = now->log_applied;
    member->snapshot = now->log_snapshot;
}

/* ---- leaders ---- */

static void take_leader(struct checks *checks, int64_t unix_ms, uint64_t cluster, uint64_t term, int member)
{
    for (size_t i = 0; i < CHECKS_LEADERS; i++) {
        const struct checks_leader *leader = &checks->leading[i];
        if (leader->term != term || leader->cluster != cluster)
            continue;
        const struct checks_member *a = &checks->members[leader->member], *b = &checks->members[member];
        if (a != b)
            find(checks, unix_ms, CHECKS_TWO_LEADERS, a, b, term, "%s and %s have both led term %" PRIu64,
                 a->name, b->name, term);
        return;
    }
    checks->leading[checks->next_leader] = (struct checks_leader){cluster, term, member};
    checks->next_leader = (checks->next_leader + 1) % CHECKS_LEADERS;
    checks->leaders++;
}

/* Transitions include leaders between two polls. A leader has had its own vote, and so the term, on disk. */
static void check_leaders(struct checks *checks, int64_t unix_ms, uint64_t cluster, int member,
                          const struct hive_health *now)
{
    uint64_t *durable_term = &checks->members[member].durable_term;
    for (size_t i = 0; i <= now->transition_count; i++) {
        bool is_now = i == now->transition_count;
        enum hive_raft_state state = is_now ? now->raft_state : now->transitions[i].state;
        uint64_t term = is_now ? now->term : now->transitions[i].term;
        if (state != HIVE_RAFT_LEADER || term == 0)
            continue;
        take_leader(checks, unix_ms, cluster, term, member);
        if (term > *durable_term && term <= now->term)
            *durable_term = term;
    }
}

/* ---- logs ---- */

static size_t level_of(uint64_t index)
{
    size_t level = 0;
    for (; level < CHECKS_LEVELS - 1 && index % 16 == 0; index /= 16)
        level++;
    return level;
}

static void compare(struct checks *checks, int64_t unix_ms, const struct checks_point *reported,
                    struct checks_point *point)
{
    const struct checks_member *a = &checks->members[point->first], *b = &checks->members[reported->first];
    bool is_first = !(point->members & reported->members);
    point->members |= reported->members;
    /* Committed entries have one term per index, and the log before them has one hash. */
    if (point->term == reported->term && point->hash == reported->hash) {
        checks->compared += is_first;
        return;
    }
    find(checks, unix_ms, CHECKS_LOGS_DISAGREE, a, b, 0,
         "%s and %s disagree at index %" PRIu64 ": term %" PRIu64 " %016" PRIx64 " / term %" PRIu64
         " %016" PRIx64,
         a->name, a == b ? "itself" : b->name, reported->index, point->term, point->hash, reported->term,
         reported->hash);
}

static void take_point(struct checks *checks, int64_t unix_ms, const struct checks_point *reported)
{
    size_t level = level_of(reported->index);
    struct checks_point *points = checks->points[level];
    for (size_t i = 0; i < CHECKS_POINTS; i++) {
        if (points[i].index == reported->index && points[i].cluster == reported->cluster) {
            compare(checks, unix_ms, reported, &points[i]);
            return;
        }
    }
    points[checks->next_point[level]] = *reported;
    checks->next_point[level] = (checks->next_point[level] + 1) % CHECKS_POINTS;
}

/* False if the text is not 16 hexadecimal digits. */
static bool read_hash(const char *text, uint64_t *hash)
{
    char *end;
    *hash = strtoull(text, &end, 16);
    return strspn(text, "0123456789abcdef") == 16 && *end == '\0';
}

static void check_logs(struct checks *checks, int64_t unix_ms, uint64_t cluster, int member,
                       const struct hive_health *now)
{
    checks->has_seen_hashes |= now->digest_count > 0;
    checks->has_missed_hashes |= now->digest_count == 0 && now->log_applied > 0;
    for (size_t i = 0; i < now->digest_count; i++) {
        struct checks_point reported = {.index = now->digests[i].index,
                                        .term = now->digests[i].term,
                                        .cluster = cluster,
                                        .members = UINT64_C(1) << member,
                                        .first = member};
        if (reported.index > 0 && read_hash(now->digests[i].hash, &reported.hash))
            take_point(checks, unix_ms, &reported);
    }
}

/* ---- interface ---- */

void checks_take(struct checks *checks, int64_t unix_ms, const char *name, const struct hive_health *now)
{
    uint64_t cluster;
    if (now->mode != HIVE_MODE_QUEEN || !now->id[0])
        return;
    int place = member_of(checks, now->id);
    struct checks_member *member = &checks->members[place];
    bool is_first = member->answer == 0;
    member->answer = ++checks->answers;
    snprintf(member->name, sizeof member->name, "%.*s", HIVE_NAME_BYTES - 1, name);
    if (!is_first && (!checks->is_guessed || is_same_process(member, now)))
        check_monotony(checks, unix_ms, member, now);
    check_applied(checks, unix_ms, member, now);
    remember(member, now);
    /* A queen without a cluster cannot be compared with others. */
    if (!read_hash(now->log_group, &cluster))
        return;
    check_leaders(checks, unix_ms, cluster, place, now);
    check_logs(checks, unix_ms, cluster, place, now);
}

void checks_take_wrong_answer(struct checks *checks, int64_t unix_ms, const char *text)
{
    struct checks_finding *first = checks->findings;
    if (checks->finding_count == CHECKS_FINDINGS)
        checks->more++;
    else
        checks->finding_count++;
    memmove(first + 1, first, (checks->finding_count - 1) * sizeof *first);
    *first = (struct checks_finding){.time_ms = unix_ms, .kind = CHECKS_WRONG_ANSWER};
    snprintf(first->text, sizeof first->text, "%s", text);
}

bool checks_is_broken(const struct checks *checks)
{
    return checks->finding_count > 0 &&
           (!checks->is_guessed || checks->findings[0].kind == CHECKS_WRONG_ANSWER);
}

bool checks_holds(const struct checks *checks)
{
    return (checks->lacks_hashes ? checks->leaders : checks->compared) > 0 && !checks_is_broken(checks) &&
           !checks->is_guessed;
}

void checks_line(const struct checks *checks, char *text, size_t bytes)
{
    uint64_t others = checks->finding_count - 1 + checks->more;
    char time[HIVE_CLOCK_TEXT_BYTES], more[40] = "";
    if (!checks_is_broken(checks)) {
        if (checks_holds(checks))
            snprintf(text, bytes, "safety checks passed (%" PRIu64 ")",
                     checks->lacks_hashes ? checks->answers : checks->compared);
        else if (checks->is_guessed)
            snprintf(text, bytes, "%s",
                     checks->finding_count ? "hints of a bug: c shows them" : "roles and terms look right");
        else if (checks->has_missed_hashes && !checks->has_seen_hashes && !checks->lacks_hashes)
            snprintf(text, bytes, "logs not compared: no valid token");
        else
            snprintf(text, bytes, "no safety checks yet");
        return;
    }
    hive_clock_format_local(checks->findings[0].time_ms, time);
    if (others > 0)
        snprintf(more, sizeof more, " (and %" PRIu64 " more)", others);
    snprintf(text, bytes, "%.8s%s %s", time, more, checks->findings[0].text);
}
