/* Each queen has a place of its own, which keeps its last answer: so replaced entries are noticed. */
#include "ui/raft_log.h"

#include <stdio.h>
#include <string.h>

#include "hive/clock.h"
#include "hive/json.h"

#define TIMEOUT_MS   1000
#define ANSWER_BYTES 65536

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

bool raft_log_wants_motion(const struct ui *ui, const struct model *model)
{
    if (!hive_system_has(model_system(model), SYSTEM_MOTION) || ui->screen != UI_SCREEN_MAIN)
        return false;
    if (ui->picture)
        return ui->picture == UI_PICTURE_MESSAGES && ui->player.state == PLAYER_OFF;
    return ui->has_cluster_panel && model->slow;
}

int raft_log_turn(struct raft_log *log, const struct ui *ui)
{
    int64_t now_ms = log->model->now_ms;
    bool is_motion = raft_log_wants_motion(ui, log->model);
    bool is_log = ui->picture == UI_PICTURE_LOG && hive_system_has(model_system(log->model), SYSTEM_LOG_VIEW);
    if (!is_log && (!is_motion || ui->shown_ms))
        return -1;
    if (is_motion && now_ms >= log->drawn_ms + MOTION_FRAME_MS) {
        log->drawn_ms = now_ms;
        log->has_news = true;
    }
    if (now_ms < log->next_ms)
        return is_motion ? MOTION_FRAME_MS : (int)(log->next_ms - now_ms);
    log->next_ms = now_ms + (is_motion ? MOTION_POLL_MS : RAFT_LOG_POLL_MS);
    for (size_t i = 0; i < log->model->queen_count; i++) {
        const struct node *node = log->model->nodes[i];
        struct raft_log_queen *queen = place_of(log, node->address);
        char url[HIVE_ADDRESS_BYTES + 16];
        if (!queen || queen->is_under_way || node->condition != CONDITION_UP)
            continue;
        snprintf(queen->log.address, sizeof queen->log.address, "%s", node->address);
        snprintf(url, sizeof url, "http://%s/%s", node->address, is_motion ? "motion" : "log");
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
