/* A stream of random commands. Most of them fit the state, some are damaged, and some are repeated with their
 * idempotency key. The stream depends only on its seed. */
#ifndef UNIT_STATE_RANDOM_H
#define UNIT_STATE_RANDOM_H

#include "unit/state/fixture.h"

enum { STREAM_TASKS = 32, STREAM_KEYED = 16 };

struct stream {
    uint64_t random;
    int64_t time_ms;
    bool is_newest; /* also creates the commands of the newest format, which the state machine must have */
    uint64_t tasks[STREAM_TASKS];           /* some of those that were submitted */
    uint64_t lease;                         /* the last one */
    struct hive_buffer keyed[STREAM_KEYED]; /* some commands with an idempotency key */
    struct hive_buffer command;             /* the last one */
    struct hive_buffer lists[3];            /* of the last transaction */
};

static inline void stream_start(struct stream *stream, uint64_t seed)
{
    *stream = (struct stream){.random = seed * 0x9E3779B97F4A7C15 + 1, .time_ms = 1000000};
}

static inline void stream_finish(struct stream *stream)
{
    for (size_t i = 0; i < STREAM_KEYED; i++)
        hive_buffer_finish(&stream->keyed[i]);
    hive_buffer_finish(&stream->command);
    for (size_t i = 0; i < 3; i++)
        hive_buffer_finish(&stream->lists[i]);
}

/* xorshift64* */
static inline uint64_t stream_below(struct stream *stream, uint64_t below)
{
    stream->random ^= stream->random >> 12;
    stream->random ^= stream->random << 25;
    stream->random ^= stream->random >> 27;
    return (stream->random * 0x2545F4914F6CDD1DULL >> 11) % below;
}

/* Repeats a command with an idempotency key, with a new time stamp. */
static inline bool stream_repeat(struct stream *stream)
{
    const struct hive_buffer *old = &stream->keyed[stream_below(stream, STREAM_KEYED)];
    if (!old->size)
        return false;
    hive_buffer_append(&stream->command, old->data, old->size);
    for (size_t i = 0; i < 8; i++)
        stream->command.data[2 + i] = (char)(stream->time_ms >> 8 * i);
    return true;
}

/* Creates a list for a transaction. `step` has random fields. */
static inline struct fsm_bytes stream_list(struct stream *stream, size_t number, struct fsm_command step)
{
    static const enum fsm_command_type types[] = {FSM_KV_PUT, FSM_KV_PUT_LEASED, FSM_KV_DELETE, FSM_KV_GET};
    struct hive_buffer *list = &stream->lists[number];
    char key[16];
    uint64_t first = stream_below(stream, 40), count = stream_below(stream, number ? 4 : 2);
    hive_buffer_clear(list);
    step.time_ms = 0;
    for (uint64_t i = 0; i < count; i++) {
        step.type = number ? types[stream_below(stream, 4)] : FSM_KV_COMPARE;
        step.condition = number ? FSM_ALWAYS : (enum fsm_condition)stream_below(stream, 5);
        snprintf(key, sizeof key, "key-%u", (unsigned)(first + i) % 40);
        step.key = bytes_of(key);
        fsm_list_add(list, &step);
    }
    return (struct fsm_bytes){list->data, list->size};
}

/* Creates the next command, for log entry `index`. */
static inline void stream_next(struct stream *stream, uint64_t index)
{
    char key[16], address[16], detail[16], name[16], project[65], pieces[81];
    hive_buffer_clear(&stream->command);
    stream->time_ms += (int64_t)stream_below(stream, 500) - 100; /* the clocks of leaders differ */
    if (stream_below(stream, 12) == 0 && stream_repeat(stream))
        return;
    snprintf(key, sizeof key, "key-%u", (unsigned)stream_below(stream, 40));
    snprintf(address, sizeof address, "h:%u", (unsigned)stream_below(stream, 3));
    snprintf(detail, sizeof detail, "%.*s", (int)stream_below(stream, 4), "abc");
    snprintf(name, sizeof name, "name-%u", (unsigned)stream_below(stream, 400));
    struct fsm_command command = {
        .type =
            1 + (enum fsm_command_type)stream_below(stream, stream->is_newest ? FSM_COMMAND_TYPES - 1 : 7),
        .time_ms = stream->time_ms,
        .key = bytes_of(key),
        .value = bytes_of(address),
        .condition = (enum fsm_condition)stream_below(stream, 4),
        .condition_index = index - stream_below(stream, index < 20 ? index : 20),
        .drone = bytes_of(address),
        .name = bytes_of(key),
        .capacity = (uint32_t)stream_below(stream, 400),
        .text = bytes_of(key),
        .detail = bytes_of(detail),
        .kind = bytes_of("exec"),
        .spec = bytes_of(address),
        .restart = stream->tasks[0] % 3,
        .replicas = (uint32_t)stream_below(stream, stream->is_newest ? 3 : 1),
        .drain = stream->tasks[1] % 2,
        .ports = bytes_of(detail),
        .exit_code = FSM_NO_EXIT_CODE,
        .signal = 9,
        .task = stream->tasks[stream_below(stream, STREAM_TASKS)],
        .lease = stream->lease * stream_below(stream, 2),
        .ttl_ms = (uint32_t)stream_below(stream, 20000),
        .attempt = 1 + (uint32_t)stream_below(stream, 2),
        .state = FSM_TASK_RUNNING + (enum fsm_task_state)stream_below(stream, 5),
    };
    if (stream_below(stream, 16) == 0)
        command.state = FSM_TASK_PENDING;
    if (command.type == FSM_DRONE_REMOVE && stream_below(stream, 64)) /* few, so that tasks can run */
        command.type = FSM_TASK_UPDATE;
    if (command.type >= FSM_SERVICE_STEP && fsm_is_for_scheduler(command.type)) {
        command.step = stream_below(stream, 2) ? FSM_STEP_START : (uint32_t)stream_below(stream, 8);
        command.instance = stream->tasks[stream_below(stream, STREAM_TASKS)];
        command.revision = command.type == FSM_SERVICE_STEP;
        command.slot = command.restarts = (uint32_t)stream_below(stream, 2);
        command.store = command.drone;
        command.cron = bytes_of("@daily");
        snprintf(key + command.key.size, sizeof key - command.key.size, ".1");
        command.key = bytes_of(key);
    }
    if (command.type == FSM_PROJECT_OPEN || command.type == FSM_PROJECT_PIECE) {
        unsigned number = (unsigned)stream_below(stream, 4); /* neighbours share a piece */
        snprintf(project, sizeof project, "%064u", number);
        snprintf(pieces, sizeof pieces, "the head%032usize%032usize", number, number + 1);
        command.key = bytes_of(project);
        command.value = bytes_of(pieces);
        command.slot = (uint32_t)stream_below(stream, 3);
    }
    if (command.type == FSM_TXN) {
        command.compare = stream_list(stream, 0, command);
        command.success = stream_list(stream, 1, command);
        command.failure = stream_list(stream, 2, command);
    }
    if (stream_below(stream, 8) == 0)
        command.idempotency_key = bytes_of(name);
    struct hive_buffer *buffer = &stream->command;
    fsm_command_encode(&command, buffer);
    if (command.idempotency_key.size) {
        struct hive_buffer *keyed = &stream->keyed[stream_below(stream, STREAM_KEYED)];
        hive_buffer_clear(keyed);
        hive_buffer_append(keyed, buffer->data, buffer->size);
    }
    /* Damages no time stamp: one in the far future would end the expiry of keys. */
    if (stream_below(stream, 50) == 0)
        buffer->data[buffer->size - 1 - stream_below(stream, buffer->size - 10)] ^=
            (char)(1 + stream_below(stream, 255));
}

/* Applies the last command to a state machine. */
static inline struct fsm_result stream_apply(struct stream *stream, struct fsm *machine, uint64_t index)
{
    struct fsm_result result;
    fsm_apply(machine, index, stream->command.data, stream->command.size, &result);
    if (result.status == FSM_OK && (result.type == FSM_LEASE_GRANT || result.type == FSM_KV_PUT_LEASED))
        stream->lease = result.index;
    if (result.task)
        stream->tasks[stream_below(stream, STREAM_TASKS)] = result.task;
    return result;
}

#endif
