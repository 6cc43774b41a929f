/* Applies log entries: decodes a command, passes it to the table that it is for, and hashes the log. The
 * tables are in kv.c, drones.c, tasks.c and idempotency.c …; dump.c saves and loads all of them. */
#include "state/state_machine.h"

#include <assert.h>
#include <inttypes.h>

#include "hive/bytes.h"
#include "hive/memory.h"
#include "state/task_rows.h"

static fsm_apply_function *const apply_functions[] = {
    [FSM_KV_PUT] = kv_put,
    [FSM_KV_DELETE] = kv_delete,
    [FSM_DRONE_REGISTER] = drones_register,
    [FSM_DRONE_REMOVE] = drones_remove,
    [FSM_TASK_SUBMIT] = tasks_submit,
    [FSM_TASK_ASSIGN] = tasks_assign,
    [FSM_TASK_UPDATE] = tasks_update,
    [FSM_TASK_RELEASE] = tasks_release,
    [FSM_TASK_CREATE] = tasks_submit,
    [FSM_TASK_REPORT] = tasks_update,
    [FSM_TASK_STOP] = tasks_stop,
    [FSM_TASK_SPAWN] = tasks_spawn,
    [FSM_TASK_SCALE] = tasks_scale,
    [FSM_DRONE_DRAIN] = drones_drain,
    [FSM_TASK_CHANGE] = tasks_change,
    [FSM_TASK_RESTART] = tasks_restart,
    [FSM_ENTRY] = entries_append,
    [FSM_LEASE_GRANT] = leases_grant,
    [FSM_LEASE_RENEW] = leases_renew,
    [FSM_LEASE_REVOKE] = leases_revoke,
    [FSM_KV_PUT_LEASED] = kv_put,
    [FSM_KV_EXPIRE] = kv_expire,
    [FSM_TXN] = txn_apply,
    [FSM_KV_COMPARE] = kv_look,
    [FSM_KV_GET] = kv_look,
    [FSM_SERVICE_STEP] = tasks_step,
    [FSM_SERVICE_ROLLBACK] = tasks_rollback,
    [FSM_TASK_PROGRESS] = tasks_progress,
    [FSM_TASK_MOVE] = tasks_move,
    [FSM_TASK_GIVE_UP] = tasks_give_up,
    [FSM_DATA_ASSIGN] = tasks_assign,
    [FSM_DATA_DELETE] = data_delete,
    [FSM_DATA_DELETED] = data_deleted,
    [FSM_DATA_ABANDON] = data_abandon,
    [FSM_SCHEDULE_CREATE] = tasks_submit,
    [FSM_SCHEDULE_CHANGE] = tasks_change_schedule,
    [FSM_SCHEDULE_STEP] = tasks_step_schedule,
    [FSM_KV_DELETE_PREFIX] = kv_delete_prefix,
    [FSM_PROJECT_OPEN] = projects_open,
    [FSM_PROJECT_PIECE] = projects_put_piece,
    [FSM_PROJECTS_SWEEP] = projects_sweep,
    [FSM_DATA_START] = tasks_assign,
    [FSM_DATA_MARKED] = data_marked,
    [FSM_DATA_HOLD] = data_hold,
    [FSM_DATA_ADOPT] = data_adopt,
    [FSM_DRONE_ARRIVE] = drones_register,
    [FSM_DATA_UNUSED] = data_unused,
    [FSM_DATA_INHERIT] = data_inherit,
    [FSM_DATA_REPLACE] = data_adopt,
};

const struct fsm_table *const fsm_tables[FSM_TABLES] = {
    &kv_table,      &drones_table, &tasks_table, &results_table,
    &entries_table, &leases_table, &data_table,  &projects_table,
};

struct fsm *fsm_create(void)
{
    struct fsm *fsm = hive_calloc(1, sizeof *fsm);
    fsm->kv = kv_create();
    fsm->drones = drones_create();
    fsm->tasks = tasks_create();
    fsm->sessions = results_create();
    fsm->entries = entries_create();
    fsm->leases = leases_create();
    fsm->data = data_create();
    fsm->projects = projects_create();
    dump_init(&fsm->dump);
    return fsm;
}

void fsm_destroy(struct fsm *fsm)
{
    if (!fsm)
        return;
    kv_destroy(fsm->kv);
    drones_destroy(fsm->drones);
    tasks_destroy(fsm->tasks);
    results_destroy(fsm->sessions);
    entries_destroy(fsm->entries);
    leases_destroy(fsm->leases);
    data_destroy(fsm->data);
    projects_destroy(fsm->projects);
    hive_buffer_finish(&fsm->txn_details);
    hive_buffer_finish(&fsm->deleted_keys);
    dump_finish(&fsm->dump);
    free(fsm);
}

/* The replicated clock, by which idempotency keys expire, follows the time stamps of commands. A stamp far
 * ahead means that a leader's clock is wrong, or that there was no command for long: it counts as one step,
 * so that no wrong clock expires everything at once. Then the clock continues with the following stamps, also
 * if they are far behind again. Stamps that are a little behind are normal, and do not move it. */
static void pass_time(struct fsm *fsm, int64_t stamp_ms)
{
    int64_t passed_ms = (stamp_ms > 0 ? stamp_ms : 0) - fsm->stamp_ms;
    int64_t time_ms = fsm_time_after(fsm, stamp_ms);
    if (fsm->format >= 2 && fsm->term == fsm->lease_term) /* older snapshots do not have this clock */
        fsm->lease_time_ms += time_ms - fsm->time_ms;
    if (fsm->format >= 2)
        fsm->lease_term = fsm->term;
    fsm->time_ms = time_ms;
    if (passed_ms > 0 || passed_ms < -HIVE_SESSION_STEP_MS)
        fsm->stamp_ms += passed_ms;
}

/* Applies the command, unless its idempotency key has a result already. */
static void apply_once(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                       uint64_t fingerprint, struct fsm_result *result)
{
    bool is_keyed = command->idempotency_key.size > 0;
    if (is_keyed && results_answer(fsm, command, fingerprint, result))
        return;
    if (!projects_allow(fsm, command)) {
        result->status = FSM_NO_PROJECT;
        return;
    }
    apply_functions[command->type](fsm, index, command, result);
    leases_remove_abandoned(fsm);
    /* A command that was refused because of a limit can be repeated with the same key. */
    if (is_keyed && result->status != FSM_FULL)
        results_keep(fsm, index, command, fingerprint, result);
}

/* Also for refused and repeated commands, as these are decoded and answered, too. */
static void count_work(const struct fsm *fsm, struct fsm_command command, struct fsm_result *result)
{
    struct fsm_bytes lists[] = {command.compare, command.success, command.failure};
    struct fsm_command step;
    struct fsm_kv read = {0};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        while (fsm_list_next(&lists[i], &step))
            result->steps++;
    if (fsm_changed_key(&command) == FSM_VERB_GET) /* the answer will contain the value */
        fsm_kv_get(fsm, command.key, &read);
    result->read_bytes += read.value.size + (result->replayed ? result->details.size : fsm->txn_details.size);
}

void fsm_apply_decoded(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                       struct fsm_bytes encoded, struct fsm_result *result)
{
    assert(index > fsm->applied_index);
    fsm->applied_index = index;
    *result = (struct fsm_result){.status = FSM_OK, .type = command->type};
    pass_time(fsm, command->time_ms);
    results_expire(fsm);
    dump_sweep(&fsm->dump);
    hive_buffer_clear(&fsm->txn_details);
    apply_once(fsm, index, command,
               command->idempotency_key.size > 0 ? fsm_command_fingerprint(encoded.data, encoded.size) : 0,
               result);
    instances_end_changes(fsm->tasks);
    count_work(fsm, *command, result);
}

void fsm_apply(struct fsm *fsm, uint64_t index, const void *command, size_t bytes, struct fsm_result *result)
{
    struct fsm_command decoded;

    if (fsm_command_decode(command, bytes, &decoded, NULL) == 0) {
        fsm_apply_decoded(fsm, index, &decoded, (struct fsm_bytes){command, bytes}, result);
        return;
    }
    assert(index > fsm->applied_index);
    fsm->applied_index = index;
    *result = (struct fsm_result){.status = FSM_INVALID};
}

void fsm_set_format(struct fsm *fsm, unsigned format)
{
    if (fsm->format < 5 && format >= 5) {
        names_upgrade(fsm);
        data_upgrade(fsm);
        tasks_upgrade_schedules(fsm);
        if (format >= 6) /* 1.2.0 left them as they were */
            revisions_upgrade(fsm);
    }
    if (fsm->format < 6 && format >= 6)
        tasks_dismiss_failures(fsm);
    if (fsm->format < 7 && format >= 7)
        data_doubt_copies(fsm, 0);
    instances_end_changes(fsm->tasks);
    fsm->format = format;
}

unsigned fsm_format(const struct fsm *fsm)
{
    return fsm->format;
}

int64_t fsm_time_ms(const struct fsm *fsm)
{
    return fsm->time_ms;
}

int64_t fsm_time_after(const struct fsm *fsm, int64_t stamp_ms)
{
    int64_t passed_ms = (stamp_ms > 0 ? stamp_ms : 0) - fsm->stamp_ms;
    return fsm->time_ms + (passed_ms <= 0                     ? 0
                           : passed_ms < HIVE_SESSION_STEP_MS ? passed_ms
                                                              : HIVE_SESSION_STEP_MS);
}

uint64_t fsm_applied_index(const struct fsm *fsm)
{
    return fsm->applied_index;
}

const char *fsm_task_state_name(enum fsm_task_state state)
{
    static const char *const names[] = {
        [FSM_TASK_PENDING] = "pending",     [FSM_TASK_ASSIGNED] = "assigned", [FSM_TASK_RUNNING] = "running",
        [FSM_TASK_SUCCEEDED] = "succeeded", [FSM_TASK_FAILED] = "failed",     [FSM_TASK_STOPPED] = "stopped",
        [FSM_TASK_LOST] = "lost",           [FSM_TASK_HELD] = "held",         [FSM_TASK_SERVICE] = "service",
        [FSM_TASK_SCHEDULED] = "scheduled",
    };
    assert(state >= FSM_TASK_PENDING && state <= FSM_TASK_SCHEDULED);
    return names[state];
}

enum fsm_task_state fsm_task_state_of(const char *name)
{
    for (enum fsm_task_state state = FSM_TASK_PENDING; state <= FSM_TASK_SCHEDULED; state++)
        if (strcmp(name, fsm_task_state_name(state)) == 0)
            return state;
    return 0;
}

bool fsm_task_is_finished(enum fsm_task_state state)
{
    return state >= FSM_TASK_SUCCEEDED && state <= FSM_TASK_LOST;
}

void fsm_task_id(uint64_t number, char id[HIVE_ID_BYTES])
{
    snprintf(id, HIVE_ID_BYTES, "task-%" PRIu64, number);
}

uint64_t fsm_task_number(const char *id)
{
    char again[HIVE_ID_BYTES];

    if (strncmp(id, "task-", 5) != 0)
        return 0;
    /* strtoull accepts signs, spaces, leading zeros and too large numbers; the comparison does not. */
    uint64_t number = strtoull(id + 5, NULL, 10);
    fsm_task_id(number, again);
    return strcmp(id, again) == 0 ? number : 0;
}

/* ---- log hash ---- */

/* Observers compare the hashes of queens to see whether these have applied the same entries. The hash covers
 * entries and not tables, so that a difference never disappears again. */

/* Like bytes_hash, but in four independent lanes, which the processor computes in parallel: every byte of
 * every command is hashed. Each step is reversible, so data that differ in one word never collide. */
static uint64_t hash_command(uint64_t hash, const void *data, size_t bytes)
{
    enum { STRIDE = 32 };
    uint64_t a = hash, b = hash + 1, c = hash + 2, d = hash + 3;
    const unsigned char *at = data;
    size_t left = bytes;

    for (; left >= STRIDE; at += STRIDE, left -= STRIDE) {
        a = bytes_hash_number(a, get_u64(at));
        b = bytes_hash_number(b, get_u64(at + 8));
        c = bytes_hash_number(c, get_u64(at + 16));
        d = bytes_hash_number(d, get_u64(at + 24));
    }
    if (left < bytes) /* else the lanes hold nothing */
        hash = bytes_hash_number(bytes_hash_number(bytes_hash_number(a, b), c), d);
    return bytes_hash(bytes_hash_number(hash, bytes), at, left);
}

void fsm_log_hash_take(struct fsm *fsm, const struct fsm_entry *entry)
{
    struct fsm_log_hash *log_hash = &fsm->log_hash;

    assert(entry->index == log_hash->index + 1 || log_hash->index == 0);
    fsm->term = entry->term;
    log_hash->index = entry->index;
    log_hash->hash = bytes_hash_number(log_hash->hash, entry->index);
    log_hash->hash = bytes_hash_number(log_hash->hash, entry->term);
    log_hash->hash = bytes_hash_number(log_hash->hash, (uint64_t)entry->type);
    log_hash->hash = hash_command(log_hash->hash, entry->data, entry->bytes);
    if (log_hash->group == 0 && entry->is_configuration)
        log_hash->group = log_hash->hash;
}

void fsm_begin_at(struct fsm *fsm, uint64_t index, unsigned format)
{
    struct fsm_log_hash *log_hash = &fsm->log_hash;

    fsm_set_format(fsm, format);
    if (log_hash->index == index)
        return;
    if (format >= 1) { /* else some members may not know held tasks */
        tasks_hold(fsm);
        data_on_restored(fsm);
        data_doubt_copies(fsm, index);
        drones_clear(fsm);
        kv_delete(fsm, index,
                  &(struct fsm_command){.type = FSM_KV_DELETE, .key = fsm_bytes_of(FSM_JOIN_TOKENS_KEY)},
                  &(struct fsm_result){0});
        instances_end_changes(fsm->tasks);
    }
    log_hash->index = index;
    log_hash->hash = bytes_hash_number(log_hash->hash, index);
    log_hash->group = bytes_hash_number(log_hash->group, index);
}

struct fsm_log_hash fsm_log_hash(const struct fsm *fsm)
{
    return fsm->log_hash;
}
