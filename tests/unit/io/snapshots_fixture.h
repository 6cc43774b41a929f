/* Snapshots over a real store, as a queen has them. */
#ifndef TESTS_QUEEN_SNAPSHOTS_FIXTURE_H
#define TESTS_QUEEN_SNAPSHOTS_FIXTURE_H

#include <string.h>

#include "hive/memory.h"
#include "io/snapshots.h"
#include "unit/queen/store_fixture.h"

enum { SELF = 1 };

struct snapshot_side {
    struct test_store disk;
    struct snapshots *snapshots;
    /* What the snapshots have reported. */
    int written, written_code, lost;
    /* A leader's snapshot that waits for finish_received. */
    bool has_received;
    struct raft_snapshot snapshot;
    struct snapshot_piece last;
    struct fsm *fsm;
    snapshot_piece_done *done;
    void *done_context;
};

static inline void on_written(void *context, int code)
{
    struct snapshot_side *side = context;
    side->written++;
    side->written_code = code;
}

static inline void on_lost(void *context)
{
    ((struct snapshot_side *)context)->lost++;
}

static inline void on_received_snapshot(void *context, const struct snapshot_piece *last,
                                        const struct raft_snapshot *snapshot, struct fsm *fsm,
                                        snapshot_piece_done *done, void *done_context)
{
    struct snapshot_side *side = context;
    assert_false(side->has_received);
    side->has_received = true;
    side->last = *last;
    side->snapshot = *snapshot;
    side->fsm = fsm;
    side->done = done;
    side->done_context = done_context;
}

/* Answers the leader, as the queen does when the snapshot is installed. Other outcomes than DONE: it was
 * not. */
static inline void finish_received(struct snapshot_side *side, enum queen_outcome outcome)
{
    struct snapshot_piece_reply reply = {
        .term = side->last.term, .next_offset = side->last.file_bytes, .match_index = side->snapshot.index};
    assert_true(side->has_received);
    side->has_received = false;
    fsm_destroy(side->fsm);
    side->done(outcome, outcome == QUEEN_DONE ? &reply : NULL, side->done_context);
}

static const struct snapshots_owner side_owner = {
    .written = on_written, .lost = on_lost, .received = on_received_snapshot};

static inline void create_side(struct snapshot_side *side)
{
    *side = (struct snapshot_side){0};
    create_store(&side->disk);
    side->snapshots = snapshots_open(&test_loop, side->disk.store, &side_owner, side);
}

static inline void close_snapshots(struct snapshot_side *side)
{
    snapshots_close(side->snapshots);
    side->snapshots = NULL;
    if (side->has_received) /* meanwhile */
        finish_received(side, QUEEN_STOPPING);
}

static inline void restart_side(struct snapshot_side *side)
{
    close_snapshots(side);
    store_close(side->disk.store);
    open_store(&side->disk, NULL);
    side->snapshots = snapshots_open(&test_loop, side->disk.store, &side_owner, side);
}

static inline void remove_side(struct snapshot_side *side)
{
    close_snapshots(side);
    remove_store(&side->disk);
}

static inline struct fsm *fsm_with(size_t keys, size_t value_bytes)
{
    struct fsm *fsm = fsm_create();
    char *value = hive_calloc(1, value_bytes + 1), key[32];
    for (size_t i = 0; i < keys; i++) {
        snprintf(key, sizeof key, "key%zu", i);
        struct fsm_command put = {.type = FSM_KV_PUT,
                                  .time_ms = 1,
                                  .key = {.data = key, .size = strlen(key)},
                                  .value = {.data = value, .size = value_bytes}};
        struct hive_buffer command = {0};
        struct fsm_result result;
        fsm_command_encode(&put, &command);
        fsm_apply(fsm, i + 1, command.data, command.size, &result);
        hive_buffer_finish(&command);
    }
    free(value);
    return fsm;
}

static inline void begin_dump(struct snapshot_side *side, raft_index index)
{
    struct raft_snapshot snapshot = {.index = index, .term = 3};
    snapshot.configuration.count = 1;
    snapshot.configuration.members[0] =
        (struct raft_member){.id = SELF, .kind = RAFT_MEMBER_VOTER, .address = "127.0.0.1:1"};
    snapshots_begin(side->snapshots, &snapshot);
}

/* Writes a dump of the state machine. Returns what was reported. */
static inline int write_dump(struct snapshot_side *side, raft_index index, struct fsm *fsm)
{
    struct hive_buffer piece = {0};
    int written = side->written;
    bool has_more = true;
    begin_dump(side, index);
    fsm_dump_begin(fsm);
    while (has_more) {
        LOOP_UNTIL(snapshots_have_room(side->snapshots));
        hive_buffer_clear(&piece);
        has_more = fsm_dump_next(fsm, &piece, 300000);
        snapshots_append(side->snapshots, piece.data, piece.size);
    }
    hive_buffer_finish(&piece);
    snapshots_end(side->snapshots);
    LOOP_UNTIL(side->written > written);
    return side->written_code;
}

#endif
