/* The ends of the queens' Raft logs, and the messages between the queens, which are polled while a picture of
 * them is open. Never blocks; one thread. */
#ifndef UI_RAFT_LOG_H
#define UI_RAFT_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/api.h"
#include "hive/http_client.h"
#include "source/source.h"
#include "ui/election_player.h"
#include "ui/ui.h"

#define RAFT_LOG_POLL_MS 200
/* The messages in flight, and how often their picture is drawn. */
#define MOTION_POLL_MS  150
#define MOTION_FRAME_MS PLAYER_FRAME_MS
/* The picture is late by this time, so that all messages are known. */
#define MOTION_LATE_MS 250
/* Longer before or after the last picture, timers and messages are unknown. */
#define MOTION_KNOWN_MS 800

/* How long a replaced entry is marked. */
#define RAFT_LOG_REPLACED_MS 15000

struct raft_log_queen {
    struct raft_log *owner;
    /* Empty address: no answer yet. Owned. */
    struct hive_log log;
    /* The entries that were replaced last: the term that the first one had before, and when that was seen
     * (monotonic). */
    uint64_t replaced_from, replaced_to, replaced_term;
    int64_t replaced_ms;
    /* The newest entry that it was seen to share with the most up-to-date log. */
    uint64_t shared_index;
    bool is_under_way;
    /* The messages that it has sent lately, in which times are of our monotonic clock; and when its timer
     * ends. */
    struct hive_motion motion;
    int64_t timer_end_ms;
};

struct raft_log {
    /* Not owned. */
    struct hive_http_client *client;
    const struct source *source;
    const struct model *model;
    struct raft_log_queen queens[HIVE_QUEENS];
    int64_t next_ms, drawn_ms;
    /* Where logs may diverge: entries are requested from just before this index, and not from the ends; or 0.
     * And when there was a reason for it last (monotonic). */
    uint64_t focus;
    int64_t focus_ms;
    /* The last frame had a picture with timers and messages. */
    bool wants_motion;
    /* Something has changed; cleared when it was drawn. */
    bool has_news;
};

void raft_log_init(struct raft_log *log, struct hive_http_client *client, const struct source *source,
                   const struct model *model);

/* Call after the client was destroyed. */
void raft_log_finish(struct raft_log *log);

/* Sends the requests that are due. Returns when to call again, in milliseconds; -1: the picture is closed, or
 * the messages are frozen. */
int raft_log_turn(struct raft_log *log, const struct ui *ui);

/* Sets `focus` from the model and the last answers. Pure. */
void raft_log_focus(struct raft_log *log);

/* Takes an answer. Pure. */
void raft_log_take(struct raft_log_queen *queen, struct hive_log *answer, int64_t now_ms);

/* The last log of the queen at that address, or NULL. */
const struct raft_log_queen *raft_log_find(const struct raft_log *log, const char *address);

#endif
