/* The revisions of a service: the descriptions that it has had, kept for rollbacks.
 *
 * They are encoded in one block of memory in the service's row, the oldest first. Each has these fields, with
 * their sizes in bytes: number 4, state 1, changed_index 8, created_at_ms 8 (signed), and the strings kind,
 * spec and detail. The present revision has an empty spec, since the row has that description. A service that
 * has had only one revision may have an empty block. */
#include <assert.h>

#include "state/task_rows.h"

static bool get_revision(struct bytes_reader *reader, struct fsm_revision *revision)
{
    revision->number = (uint32_t)bytes_get_number(reader, 4);
    revision->state = (enum fsm_revision_state)bytes_get_number(reader, 1);
    revision->changed_index = bytes_get_number(reader, 8);
    revision->created_at_ms = (int64_t)bytes_get_number(reader, 8);
    return bytes_get_text(reader, 1, HIVE_TASK_KIND_BYTES - 1, &revision->kind) &&
           bytes_get_string(reader, 0, HIVE_TASK_TEXT_BYTES, &revision->spec) &&
           bytes_get_text(reader, 0, HIVE_ERROR_BYTES - 1, &revision->detail) &&
           revision->state <= FSM_REVISION_UNDONE;
}

static struct fsm_revision *find(struct fsm_revisions *revisions, uint32_t number)
{
    for (size_t i = 0; i < revisions->count; i++)
        if (revisions->items[i].number == number)
            return &revisions->items[i];
    return NULL;
}

/* Decodes the stored revisions of a service into `revisions`. Returns false if the bytes are not valid. */
static bool decode(const struct fsm_task *service, struct fsm_revisions *revisions)
{
    struct bytes_reader reader = {.data = (const unsigned char *)service->revisions.data,
                                  .left = service->revisions.size};
    uint32_t last = 0;
    for (revisions->count = 0; reader.left && revisions->count < FSM_REVISIONS; revisions->count++) {
        struct fsm_revision *revision = &revisions->items[revisions->count];
        if (!get_revision(&reader, revision) || revision->number <= last)
            return false;
        last = revision->number;
        if (revision->number == service->revision)
            revision->spec = service->spec;
    }
    return !reader.left && last < INT32_MAX;
}

bool revisions_are_valid(const struct fsm_task *task)
{
    struct fsm_revisions revisions;
    if (!task->revisions.size)
        return task->revision > 0 && task->revision < INT32_MAX && !task->good_revision;
    return decode(task, &revisions) && find(&revisions, task->revision) &&
           (!task->good_revision || find(&revisions, task->good_revision));
}

void fsm_revisions_of(const struct fsm_task *service, struct fsm_revisions *revisions)
{
    decode(service, revisions);
    if (!revisions->count)
        revisions->items[revisions->count++] =
            (struct fsm_revision){.number = service->revision,
                                  .changed_index = service->changed_index,
                                  .created_at_ms = service->submitted_at_ms,
                                  .kind = fsm_bytes_of(service->kind),
                                  .spec = service->spec,
                                  .detail = fsm_bytes_of("")};
}

/* Encodes `revisions` into the service, and makes `present`, which is one of them, its current revision and
 * description. The texts of the revisions may point into the service. */
static void store(struct fsm_task *service, const struct fsm_revisions *revisions,
                  const struct fsm_revision *present)
{
    struct hive_buffer bytes = {0};
    const struct fsm_task old = *service;
    for (size_t i = 0; i < revisions->count; i++) {
        const struct fsm_revision *revision = &revisions->items[i];
        bytes_put_number(&bytes, revision->number, 4);
        bytes_put_number(&bytes, revision->state, 1);
        bytes_put_number(&bytes, revision->changed_index, 8);
        bytes_put_number(&bytes, (uint64_t)revision->created_at_ms, 8);
        bytes_put_string(&bytes, revision->kind);
        bytes_put_string(&bytes, revision == present ? fsm_bytes_of("") : revision->spec);
        bytes_put_string(&bytes, revision->detail);
    }
    service->revision = present->number;
    service->changed_index = present->changed_index;
    service->kind = service->spec.data = NULL;
    fsm_text_replace(&service->kind, present->kind);
    fsm_bytes_replace(&service->spec, present->spec);
    fsm_bytes_replace(&service->revisions, (struct fsm_bytes){bytes.data, bytes.size});
    free((void *)old.kind);
    free((void *)old.spec.data);
    hive_buffer_finish(&bytes);
}

/* Returns true if two revisions have the same kind and description. */
static bool are_alike(const struct fsm_revision *a, const struct fsm_revision *b)
{
    return fsm_bytes_compare(a->kind, b->kind) == 0 && fsm_bytes_compare(a->spec, b->spec) == 0;
}

bool fsm_service_is_restarted(const struct fsm_task *service)
{
    struct fsm_revisions revisions;
    fsm_revisions_of(service, &revisions);
    for (size_t i = revisions.count - 1; !service->rolled_back_from && i-- > 0;) {
        const struct fsm_revision *older = &revisions.items[i];
        if (older->state == FSM_REVISION_GOOD || older->state == FSM_REVISION_NEW)
            return are_alike(older, &revisions.items[revisions.count - 1]);
    }
    return false;
}

/* Drops one revision from a full list, but never the one with the number `good`. It prefers a revision that a
 * restart has repeated, so that restarts push out no other descriptions. Otherwise it drops the oldest. */
static void make_room(struct fsm_revisions *revisions, uint32_t good)
{
    struct fsm_revision *items = revisions->items;
    size_t dropped = items[0].number == good ? 1 : 0;
    for (size_t i = revisions->count - 1; i-- > 0;)
        if (items[i].number != good && items[i].state == items[i + 1].state &&
            are_alike(&items[i], &items[i + 1]))
            dropped = i;
    revisions->count--;
    memmove(&items[dropped], &items[dropped + 1], (revisions->count - dropped) * sizeof *items);
}

void revisions_add(struct fsm_task *service, uint64_t index, const struct fsm_command *command)
{
    struct fsm_revisions revisions;
    fsm_revisions_of(service, &revisions);
    const struct fsm_revision added = {
        .number = revisions.items[revisions.count - 1].number + 1,
        .changed_index = index,
        .created_at_ms = command->time_ms,
        .kind = command->spec.size ? command->kind : fsm_bytes_of(service->kind),
        .spec = command->spec.size ? command->spec : service->spec,
    };
    if (revisions.count == FSM_REVISIONS)
        make_room(&revisions, service->good_revision);
    revisions.items[revisions.count++] = added;
    store(service, &revisions, &revisions.items[revisions.count - 1]);
}

void revisions_judge(struct fsm_task *service, enum fsm_revision_state state, const char *detail,
                     uint32_t next)
{
    struct fsm_revisions revisions;
    fsm_revisions_of(service, &revisions);
    struct fsm_revision *judged = find(&revisions, service->revision), *present = find(&revisions, next);
    assert(judged && present);
    present->state = present->state == FSM_REVISION_GOOD || next == service->good_revision ? FSM_REVISION_GOOD
                                                                                           : FSM_REVISION_NEW;
    present->detail = fsm_bytes_of("");
    judged->state = state;
    judged->detail = fsm_bytes_of(detail);
    if (state == FSM_REVISION_GOOD)
        service->good_revision = service->revision;
    store(service, &revisions, present);
}

uint32_t revisions_choose(const struct fsm_task *service, uint32_t wanted)
{
    struct fsm_revisions revisions;
    uint32_t good = 0, untried = 0;
    fsm_revisions_of(service, &revisions);
    if (wanted)
        return find(&revisions, wanted) ? wanted : 0;
    if (service->good_revision && service->good_revision < service->revision)
        return service->good_revision;
    const struct fsm_revision *present = find(&revisions, service->revision);
    assert(present);
    for (const struct fsm_revision *older = revisions.items; older < present; older++) {
        if (older->state == FSM_REVISION_GOOD && !are_alike(older, present))
            good = older->number;
        if (older->state == FSM_REVISION_NEW && !are_alike(older, present))
            untried = older->number;
    }
    return good ? good : untried;
}

/* ---- from format 4 to 6 ---- */

/* Applies description_upgrade to every revision of the service. */
static void upgrade_service(struct fsm_task *service)
{
    struct fsm_revisions revisions;
    struct hive_buffer specs[FSM_REVISIONS] = {0};
    fsm_revisions_of(service, &revisions);
    for (size_t i = 0; i < revisions.count; i++)
        if (description_upgrade(revisions.items[i].spec, &specs[i]))
            revisions.items[i].spec = (struct fsm_bytes){specs[i].data, specs[i].size};
    store(service, &revisions, find(&revisions, service->revision));
    for (size_t i = 0; i < revisions.count; i++)
        hive_buffer_finish(&specs[i]);
}

void revisions_upgrade(struct fsm *fsm)
{
    struct task_row *row;
    RB_FOREACH(row, task_tree, &fsm->tasks->rows) {
        struct hive_buffer spec = {0};
        uint64_t *bytes = row->end ? &fsm->tasks->programs.bytes : &fsm->tasks->unfinished_bytes;
        uint64_t before = task_row_bytes(row);
        task_row_save(fsm, row);
        if (row->task.revisions.size)
            upgrade_service(&row->task);
        else if (description_upgrade(row->task.spec, &spec))
            fsm_bytes_replace(&row->task.spec, (struct fsm_bytes){spec.data, spec.size});
        *bytes += task_row_bytes(row) - before;
        hive_buffer_finish(&spec);
    }
}
