/* A state machine for each test, and short names for commands. The fixture destroys all state machines that
 * it has created. */
#ifndef UNIT_STATE_FIXTURE_H
#define UNIT_STATE_FIXTURE_H

#include <errno.h>
#include <inttypes.h>

#include "hive/memory.h"
#include "lib/unit.h"
#include "state/keys.h"
#include "state/tasks.h"

static struct fsm *fsm; /* of the running test; begin() replaces it */
static struct fsm *created[8];
static size_t created_count;

static inline struct fsm *own(struct fsm *machine)
{
    assert_true(created_count < COUNT(created));
    return created[created_count++] = machine;
}

static inline void end(void)
{
    while (created_count > 0)
        fsm_destroy(created[--created_count]);
    fsm = NULL;
}

AFTER_EACH
{
    end();
}

static inline void begin(void)
{
    end();
    fsm = own(fsm_create());
}

/* ---- commands ---- */

static inline struct fsm_bytes bytes_of(const char *text)
{
    return (struct fsm_bytes){text, strlen(text)};
}

/* Applies the command as the next log entry. */
static inline struct fsm_result apply_to(struct fsm *machine, struct fsm_command command)
{
    struct hive_buffer buffer = {0};
    struct fsm_result result;
    fsm_command_encode(&command, &buffer);
    fsm_apply(machine, fsm_applied_index(machine) + 1, buffer.data, buffer.size, &result);
    hive_buffer_finish(&buffer);
    return result;
}

static inline struct fsm_result apply(struct fsm_command command)
{
    return apply_to(fsm, command);
}

static inline struct fsm_result put(const char *key, const char *value)
{
    return apply((struct fsm_command){.type = FSM_KV_PUT, .key = bytes_of(key), .value = bytes_of(value)});
}

static inline struct fsm_result register_drone(const char *address)
{
    return apply((struct fsm_command){.type = FSM_DRONE_REGISTER,
                                      .time_ms = 1000,
                                      .drone = bytes_of(address),
                                      .name = bytes_of("a drone"),
                                      .capacity = 4});
}

static inline struct fsm_result remove_drone(const char *address)
{
    return apply((struct fsm_command){.type = FSM_DRONE_REMOVE, .time_ms = 9000, .drone = bytes_of(address)});
}

static inline struct fsm_result submit(const char *text)
{
    return apply((struct fsm_command){.type = FSM_TASK_SUBMIT, .time_ms = 2000, .text = bytes_of(text)});
}

static inline struct fsm_result assign(uint64_t task, const char *address)
{
    return apply((struct fsm_command){
        .type = FSM_TASK_ASSIGN, .time_ms = 3000, .task = task, .drone = bytes_of(address)});
}

static inline struct fsm_result update(uint64_t task, const char *address, uint32_t attempt,
                                       enum fsm_task_state state)
{
    return apply((struct fsm_command){.type = FSM_TASK_UPDATE,
                                      .time_ms = 4000,
                                      .task = task,
                                      .drone = bytes_of(address),
                                      .attempt = attempt,
                                      .state = state,
                                      .detail = bytes_of("why")});
}

/* ---- state ---- */

static inline struct fsm_task task_of(uint64_t number)
{
    struct fsm_task task;
    assert_true(fsm_task_get(fsm, number, &task));
    return task;
}

static inline struct fsm_drone drone_of(const char *address)
{
    struct fsm_drone drone;
    assert_true(fsm_drone_get(fsm, address, &drone));
    return drone;
}

/* ---- dumps ---- */

/* Appends the rest of the dump that was begun. */
static inline void dump_rest(struct fsm *machine, struct hive_buffer *dump)
{
    while (fsm_dump_next(machine, dump, 1 << 20))
        ;
}

/* NULL if the bytes are no dump; then `error` has the reason. The caller destroys the state machine. */
static inline struct fsm *load_bytes(const void *data, size_t bytes, struct hive_error *error)
{
    struct fsm_loader *loader = fsm_load_begin(UINT64_MAX);
    struct fsm *loaded;
    *error = (struct hive_error){0};
    int fed = fsm_load_feed(loader, data, bytes, error);
    int ended = fsm_load_end(loader, &loaded, error);
    assert_true(ended == 0 || ended == -EBADMSG);
    assert_true(fed == 0 || (fed == -EBADMSG && ended == fed));
    assert_int_equal(ended == 0, loaded != NULL);
    assert_int_equal(ended == 0, error->message[0] == '\0');
    return loaded;
}

/* Loads a dump, and frees it. */
static inline struct fsm *load(struct hive_buffer *dump)
{
    struct hive_error error;
    struct fsm *loaded = load_bytes(dump->data, dump->size, &error);
    if (!loaded)
        fail_msg("%s", error.message);
    hive_buffer_finish(dump);
    return own(loaded);
}

static inline struct fsm *copy_of(struct fsm *machine)
{
    struct hive_buffer dump = {0};
    fsm_dump_begin(machine);
    dump_rest(machine, &dump);
    return load(&dump);
}

#endif
