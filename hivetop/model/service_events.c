/* A change can begin and end between two listings, so revisions are compared, and not only phases. */
#include "model/service_events.h"

#include "hive/memory.h"

struct seen_service {
    uint64_t number;
    int revision, rolled_back_from, replicas;
    bool is_changing, is_halted;
};

void service_events_finish(struct service_events *seen)
{
    free(seen->items);
    *seen = (struct service_events){0};
}

static void report(const struct seen_service *before, const struct task *service, struct model *model)
{
    const char *name = service->name[0] ? service->name : service->id;
    char change[64] = "update";
    bool is_changing = task_is_changing(service), is_rollback = service->rolled_back_from > 0;
    bool has_begun = service->revision != before->revision ||
                     service->rolled_back_from != before->rolled_back_from ||
                     (is_changing && !before->is_changing);
    if (service->is_restarted)
        snprintf(change, sizeof change, "restart");
    else if (service->revision)
        snprintf(change, sizeof change, "%s to revision %d", is_rollback ? "rollback" : "update",
                 service->revision);
    if (service->replicas != before->replicas)
        model_take_event(model, EVENT_INFO, "%s: scaled from %d to %d", name, before->replicas,
                         service->replicas);
    if (has_begun && is_rollback)
        model_take_event(model, EVENT_WARNING, "%s: %s began%s%s", name, change, *service->detail ? ": " : "",
                         service->detail);
    else if (has_begun)
        model_take_event(model, EVENT_INFO, "%s: %s began", name, change);
    if (is_changing && service->is_halted && (has_begun || !before->is_halted))
        model_take_event(model, EVENT_WARNING, "%s: %s waits: %s", name, change, service->progress);
    if (!is_changing && (has_begun || before->is_changing))
        model_take_event(model, EVENT_GOOD, "%s: %s is complete", name, change);
}

void service_events_take(struct service_events *seen, const struct task_list *list, struct model *model)
{
    struct service_events now = {0};
    size_t at = 0;
    for (size_t i = 0; i < list->count; i++) {
        const struct task *task = list->items[i];
        if (task->state != TASK_SERVICE || task->pass != list->pass)
            continue;
        struct seen_service service = {task->number,   task->revision,         task->rolled_back_from,
                                       task->replicas, task_is_changing(task), task->is_halted};
        while (at < seen->count && seen->items[at].number < task->number)
            at++;
        if (at < seen->count && seen->items[at].number == task->number)
            report(&seen->items[at], task, model);
        now.items = hive_realloc(now.items, now.count + 1, sizeof *now.items);
        now.items[now.count++] = service;
    }
    service_events_finish(seen);
    *seen = now;
}
