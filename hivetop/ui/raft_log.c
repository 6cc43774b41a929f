/* Each queen has a place of its own, which keeps its last answer: so replaced entries are noticed. */
#include "ui/raft_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "hive/clock.h"
#include "hive/json.h"

#define TIMEOUT_MS   1000
#define ANSWER_BYTES 65536
/* Common entries that are requested before the focus. */
#define COMMON_ENTRIES 2

void raft_log_init(struct raft_log *log, struct hive_http_client *client, const struct source *source,
                   const struct model *model)
{
    *log = (struct raft_log){.client = client, .source = source, .model = model};
    for (size_t i = 0; i < HIVE_QUEENS; i++)
        log->queens[i].owner = log;
}

void raft_log_finish(struct raft_log *log)
{
    for (size_t i = 0; i < HIVE_QUEENS; i++) {
        hive_json_finish(hive_log_fields, &log->queens[i].log);
        hive_json_finish(hive_motion_fields, &log->queens[i].motion);
    }
}

static const struct hive_log_entry *entry_at(const struct hive_log *log, uint64_t index)
{
    for (size_t i = 0; i < log->count; i++)
        if (log->entries[i].index == index)
            return &log->entries[i];
    return NULL;
}

void raft_log_take(struct raft_log_queen *queen, struct hive_log *answer, int64_t now_ms)
{
    uint64_t focus = queen->owner->focus;
    if (!answer->count && entry_at(&queen->log, focus) && focus <= queen->log.commit)
        return; /* a snapshot has replaced them, but committed entries do not change */
    for (size_t i = answer->count; i-- > 0;) {
        const struct hive_log_entry *before = entry_at(&queen->log, answer->entries[i].index);
        if (!before || before->term == answer->entries[i].term)
            continue;
        if (queen->replaced_ms != now_ms)
            queen->replaced_to = before->index;
        queen->replaced_from = before->index;
        queen->replaced_term = before->term;
        queen->replaced_ms = now_ms;
    }
    hive_json_finish(hive_log_fields, &queen->log);
    queen->log = *answer;
    *answer = (struct hive_log){0};
}

/* The queen's clock is compared with ours in the middle of the request: on one machine they are the same. */
static void take_motion(struct hive_http_response *response, void *context)
{
    struct raft_log_queen *queen = context;
    struct hive_motion motion = {0};
    int64_t now_us = hive_clock_monotonic_us() - response->round_trip_us / 2;
    queen->is_under_way = false;
    if (response->status == 200 &&
        hive_json_parse(response->body.data, response->body.size, hive_motion_fields, &motion, NULL) == 0) {
        for (size_t i = 0; i < motion.count; i++)
            motion.messages[i].time_us += now_us - motion.now_us;
        hive_json_finish(hive_motion_fields, &queen->motion);
        queen->motion = motion;
        queen->timer_end_ms = now_us / 1000 + motion.timer_ms;
        return;
    }
    hive_json_finish(hive_motion_fields, &motion);
}

static void take_answer(struct hive_http_response *response, void *context)
{
    struct raft_log_queen *queen = context;
    struct hive_log log = {0};
    queen->is_under_way = false;
    queen->owner->has_news = true;
    if (response->status == 200 &&
        hive_json_parse(response->body.data, response->body.size, hive_log_fields, &log, NULL) == 0)
        raft_log_take(queen, &log, hive_clock_monotonic_ms());
    hive_json_finish(hive_log_fields, &log);
}

/* The place of the queen at that address, or a free one. */
static struct raft_log_queen *place_of(struct raft_log *log, const char *address)
{
    struct raft_log_queen *queen = (struct raft_log_queen *)raft_log_find(log, address);
    for (size_t i = 0; i < HIVE_QUEENS && !queen; i++)
        if (!log->queens[i].log.address[0] && !log->queens[i].is_under_way)
            queen = &log->queens[i];
    return queen;
}

/* The queen that is up and has the entry of the highest term; or NULL. */
static const struct node *find_most_current(const struct model *model)
{
    const struct node *best = NULL;
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->condition == CONDITION_UP &&
            (!best || node->health.log_last_term > best->health.log_last_term))
            best = node;
    }
    return best;
}

/* The first entry of `node` that is not known to be in the log of `current`; or 0. Two logs are equal up to
 * an entry that has the same term in both, so each answer moves this on until they differ. */
static uint64_t find_doubtful(struct raft_log *log, const struct node *node, const struct node *current)
{
    struct raft_log_queen *queen = (struct raft_log_queen *)raft_log_find(log, node->address);
    const struct raft_log_queen *other = raft_log_find(log, current->address);
    if (!queen || !other)
        return 0;
    if (node->condition != CONDITION_UP || node->health.log_last_term == current->health.log_last_term) {
        queen->shared_index = 0;
        return 0;
    }
    for (size_t i = 0; i < queen->log.count; i++) {
        const struct hive_log_entry *own = &queen->log.entries[i], *same = entry_at(&other->log, own->index);
        if (same && same->term == own->term)
            queen->shared_index = MAX(queen->shared_index, own->index);
    }
    uint64_t shared = MAX(queen->shared_index, node->health.log_commit);
    return shared < node->health.log_last ? shared + 1 : 0;
}

void raft_log_focus(struct raft_log *log)
{
    const struct model *model = log->model;
    const struct node *current = find_most_current(model);
    uint64_t first = UINT64_MAX;
    for (size_t i = 0; current && i < model->queen_count; i++) {
        uint64_t doubtful = find_doubtful(log, model->nodes[i], current);
        if (doubtful)
            first = MIN(first, doubtful);
    }
    if (first != UINT64_MAX) {
        log->focus = first;
        log->focus_ms = model->now_ms;
    }
    /* It stays until the repair of the log was received and shown. */
    int64_t until_ms = log->focus_ms + TIMEOUT_MS;
    for (size_t i = 0; i < HIVE_QUEENS; i++)
        if (log->queens[i].replaced_from)
            until_ms = MAX(until_ms, log->queens[i].replaced_ms + RAFT_LOG_REPLACED_MS);
    if (model->now_ms >= until_ms)
        log->focus = 0;
}

int raft_log_turn(struct raft_log *log, const struct ui *ui)
{
    int64_t now_ms = log->model->now_ms;
    bool is_motion = log->wants_motion;
    bool is_log = ui_shows(ui, SHOWS_RAFT_LOG) && hive_system_has(model_system(log->model), SYSTEM_LOG_VIEW);
    if (!is_log && (!is_motion || ui->moment.shown_ms))
        return -1;
    if (is_motion && now_ms >= log->drawn_ms + MOTION_FRAME_MS) {
        log->drawn_ms = now_ms;
        log->has_news = true;
    }
    if (now_ms < log->next_ms)
        return is_motion ? MOTION_FRAME_MS : (int)(log->next_ms - now_ms);
    log->next_ms = now_ms + (is_motion ? MOTION_POLL_MS : RAFT_LOG_POLL_MS);
    char path[32] = "log";
    raft_log_focus(log);
    if (log->focus)
        snprintf(path, sizeof path, "log?after=%" PRIu64, log->focus - MIN(log->focus, COMMON_ENTRIES + 1));
    for (size_t i = 0; i < log->model->queen_count; i++) {
        const struct node *node = log->model->nodes[i];
        struct raft_log_queen *queen = place_of(log, node->address);
        char url[HIVE_ADDRESS_BYTES + 16 + sizeof path];
        if (!queen || queen->is_under_way || node->condition != CONDITION_UP)
            continue;
        snprintf(queen->log.address, sizeof queen->log.address, "%s", node->address);
        snprintf(url, sizeof url, "http://%s/%s", node->address, is_motion ? "motion" : path);
        queen->is_under_way = true;
        hive_http_client_start(
            log->client,
            &(struct hive_http_request){.method = "GET",
                                        .url = url,
                                        .token = log->source->token[0] ? log->source->token : NULL,
                                        .timeout_ms = TIMEOUT_MS,
                                        .response_bytes = ANSWER_BYTES},
            is_motion ? take_motion : take_answer, queen);
    }
    return is_motion ? MOTION_FRAME_MS : RAFT_LOG_POLL_MS;
}

const struct raft_log_queen *raft_log_find(const struct raft_log *log, const char *address)
{
    for (size_t i = 0; i < HIVE_QUEENS; i++)
        if (strcmp(log->queens[i].log.address, address) == 0)
            return &log->queens[i];
    return NULL;
}
