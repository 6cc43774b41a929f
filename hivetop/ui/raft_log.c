/* Each queen has a place of its own, which keeps its last answer. It gets one request at a time. */
#include "ui/raft_log.h"

#include <inttypes.h>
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

static void finish_repair(struct raft_log_repair *repair)
{
    hive_json_finish(hive_log_fields, &repair->dropped);
    hive_json_finish(hive_log_fields, &repair->replacing);
}

void raft_log_finish(struct raft_log *log)
{
    for (size_t i = 0; i < RAFT_LOG_REPAIRS; i++)
        finish_repair(&log->repairs[i]);
    for (size_t i = 0; i < HIVE_QUEENS; i++) {
        hive_json_finish(hive_log_fields, &log->queens[i].log);
        hive_json_finish(hive_motion_fields, &log->queens[i].motion);
    }
}

/* ---- requests ---- */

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

/* A queen that refuses is not asked about the same repair again. */
static void take_entries(struct hive_http_response *response, void *context)
{
    struct raft_log_queen *queen = context;
    struct hive_log log = {0};
    queen->is_under_way = false;
    queen->owner->has_news = true;
    if (response->status == 200 &&
        hive_json_parse(response->body.data, response->body.size, hive_log_fields, &log, NULL) == 0) {
        hive_json_finish(hive_log_fields, queen->target);
        *queen->target = log;
        queen->retry_ms = 0;
        return;
    }
    hive_json_finish(hive_log_fields, &log);
    if (response->status)
        queen->repair = NULL;
}

/* The place of the queen, or a free one. NULL: it cannot be asked now. */
static struct raft_log_queen *place_of(struct raft_log *log, const struct node *node)
{
    struct raft_log_queen *queen = (struct raft_log_queen *)raft_log_find(log, node->address);
    if (!queen)
        queen = (struct raft_log_queen *)raft_log_find(log, "");
    if (!queen || queen->is_under_way || node->condition != CONDITION_UP)
        return NULL;
    memcpy(queen->log.address, node->address, sizeof queen->log.address);
    return queen;
}

/* For entries or, without a target, for the messages. */
static void request(struct raft_log_queen *queen, const char *path, struct hive_log *target)
{
    const struct raft_log *log = queen->owner;
    char url[HIVE_ADDRESS_BYTES + 64];
    snprintf(url, sizeof url, "http://%s/%s", queen->log.address, path);
    struct hive_http_request http_request = {.method = "GET",
                                             .url = url,
                                             .token = log->source->token[0] ? log->source->token : NULL,
                                             .timeout_ms = TIMEOUT_MS,
                                             .response_bytes = ANSWER_BYTES};
    queen->is_under_way = true;
    queen->target = target;
    hive_http_client_start(log->client, &http_request, target ? take_entries : take_motion, queen);
}

static void request_entries(struct raft_log_queen *queen, uint64_t first, struct hive_log *target)
{
    char path[48];
    snprintf(path, sizeof path, "log?after=%" PRIu64, first - (first > 0));
    request(queen, path, target);
}

/* The queen keeps only what it has dropped last, and a snapshot will replace the entries that followed. One
 * that reports no terms keeps nothing. */
static void fetch_repair(struct raft_log *log, const struct node *node)
{
    struct raft_log_queen *queen = node->report.log_terms[0] ? place_of(log, node) : NULL;
    if (!queen)
        return;
    if (queen->events_taken != node->events_taken) {
        const struct hive_event *drop = raft_log_drop(log->model, node, 1);
        queen->events_taken = node->events_taken;
        if (drop && !raft_log_repair(log, drop)) {
            queen->repair = &log->repairs[log->repair_count++ % RAFT_LOG_REPAIRS];
            finish_repair(queen->repair);
            *queen->repair = (struct raft_log_repair){.time_us = drop->time_us, .from = drop->from};
        }
    }
    if (!queen->repair || log->model->now_ms < queen->retry_ms)
        return;
    queen->retry_ms = log->model->now_ms + TIMEOUT_MS;
    if (!queen->repair->dropped.address[0])
        request(queen, "log?dropped=1", &queen->repair->dropped);
    else if (!queen->repair->replacing.address[0])
        request_entries(queen, queen->repair->from, &queen->repair->replacing);
    else
        queen->repair = NULL;
}

void raft_log_want(struct raft_log *log, uint64_t first)
{
    if (first != log->first)
        log->next_ms = 0;
    log->first = first;
}

int raft_log_turn(struct raft_log *log, const struct ui *ui)
{
    int64_t now_ms = log->model->now_ms;
    bool is_motion = log->wants_motion;
    bool is_log = ui_shows(ui, SHOWS_RAFT_LOG) && model_supports(log->model, SYSTEM_LOG_VIEW);
    for (size_t i = 0; i < log->model->queen_count; i++)
        fetch_repair(log, log->model->nodes[i]);
    if (!is_log && (!is_motion || ui->moment.shown_ms))
        return -1;
    if (is_motion && now_ms >= log->drawn_ms + MOTION_FRAME_MS) {
        log->drawn_ms = now_ms;
        log->has_news = true;
    }
    if (now_ms < log->next_ms)
        return is_motion ? MOTION_FRAME_MS : (int)(log->next_ms - now_ms);
    log->next_ms = now_ms + (is_motion ? MOTION_POLL_MS : RAFT_LOG_POLL_MS);
    for (size_t i = 0; i < log->model->queen_count; i++) {
        struct raft_log_queen *queen = place_of(log, log->model->nodes[i]);
        if (queen && is_motion)
            request(queen, "motion", NULL);
        else if (queen)
            request_entries(queen, log->first, &queen->log);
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
