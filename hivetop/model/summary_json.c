/* The frame of `hivetop --json`. */
#include <stdlib.h>

#include "hive/json.h"
#include "model/diagnosis.h"
#include "model/summary.h"

static void add_text_or_null(cJSON *object, const char *name, const char *text)
{
    if (text && text[0])
        cJSON_AddStringToObject(object, name, text);
    else
        cJSON_AddNullToObject(object, name);
}

static void add_figure(const struct model *model, cJSON *object, const char *name, uint64_t figure)
{
    if (model_is_known(model, figure))
        cJSON_AddNumberToObject(object, name, (double)figure);
}

static void add_fact(cJSON *object, const char *name, const struct fact *fact)
{
    cJSON *json = cJSON_AddObjectToObject(object, name);
    cJSON_AddStringToObject(json, "state", fact_state_names[fact->state]);
    if (fact->state == FACT_OBSERVED)
        cJSON_AddNumberToObject(json, "age_ms", (double)fact->age_ms);
    else
        cJSON_AddNullToObject(json, "age_ms");
    add_text_or_null(json, "reason", fact->reason);
}

static void add_database(const struct model *model, cJSON *object, const struct health_parts *parts)
{
    cJSON *json = cJSON_AddObjectToObject(object, "database");
    add_figure(model, json, "size_bytes", (uint64_t)parts->size_bytes);
    add_figure(model, json, "used_bytes", (uint64_t)parts->used_bytes);
    add_figure(model, json, "quota_bytes", (uint64_t)parts->quota_bytes);
}

static void add_health(const struct summary *summary, const struct diagnosis *diagnosis, cJSON *object)
{
    cJSON *json = cJSON_AddObjectToObject(object, "health");
    cJSON_AddBoolToObject(json, "well", diagnosis->severity == SEVERITY_WELL);
    cJSON_AddStringToObject(json, "state", diagnosis->state);
    cJSON_AddStringToObject(json, "text", diagnosis->text);
    add_fact(json, "members", &summary->members);
    add_fact(json, "alarms", &summary->alarms);
}

static cJSON *node_json(const struct model *model, const struct node *node)
{
    cJSON *json = cJSON_CreateObject();
    const struct hive_health *health = &node->health;
    char reason[256];
    node_reason(node, reason, sizeof reason);
    /* "name" keeps the meaning that it had before drones had host names. */
    bool is_host_name = !node->is_supervised && strcmp(node->name, node->report.hostname) == 0 &&
                        strcmp(node->name, health->id) != 0;
    cJSON_AddStringToObject(json, "name", is_host_name ? node->address + node->host_bytes : node->name);
    cJSON_AddStringToObject(json, "address", node->address);
    cJSON_AddStringToObject(json, "state", condition_names[node->condition]);
    cJSON_AddStringToObject(json, "note", reason);
    add_figure(model, json, "pid", (uint64_t)(node->process.pid > 0 ? node->process.pid : health->pid));
    cJSON_AddBoolToObject(json, "answered", node->has_health);
    if (node->has_health) {
        cJSON_AddNumberToObject(json, "age_ms", (double)(model->now_ms - node->answered_ms));
        cJSON_AddNumberToObject(json, "round_trip_us", (double)node->round_trip_us);
        cJSON_AddBoolToObject(json, "ready", health->ready);
        cJSON_AddStringToObject(json, "version", health->version);
        cJSON_AddStringToObject(json, "id", health->id);
    }
    if (node->usage.history.count)
        cJSON_AddItemToObject(json, "usage", hive_usage_json(&node->usage.last));
    return json;
}

static cJSON *queen_json(const struct model *model, const struct summary *summary, const struct node *node)
{
    cJSON *json = node_json(model, node);
    const struct hive_health *health = &node->health;
    if (!node->has_health)
        return json;
    if (model_supports(model, SYSTEM_QUOTA))
        add_database(model, json, &node->report.parts);
    bool is_stale;
    int64_t lag = summary_lag(summary, node, &is_stale);
    if (summary_role(node)[0])
        cJSON_AddStringToObject(json, "raft_state", hive_raft_state_names[health->raft_state]);
    add_figure(model, json, "term", health->term);
    add_text_or_null(json, "leader", health->leader);
    add_text_or_null(json, "voted_for", health->voted_for);
    add_figure(model, json, "last", health->log_last);
    add_figure(model, json, "commit", health->log_commit);
    add_figure(model, json, "applied", health->log_applied);
    if (lag >= 0 && model_is_known(model, health->log_last + health->log_commit))
        cJSON_AddNumberToObject(json, "lag", (double)lag);
    else
        cJSON_AddNullToObject(json, "lag");
    return json;
}

static cJSON *drone_json(const struct model *model, const struct summary *summary, const struct node *node)
{
    cJSON *json = node_json(model, node);
    const struct hive_health *health = &node->health;
    const struct hive_drone_health *drone = summary_drone(summary, node->address);
    add_text_or_null(json, "leader_says", drone ? hive_drone_state_names[drone->state] : NULL);
    if (drone && drone->last_seen_ms) /* of our clock, as "time_ms" */
        cJSON_AddNumberToObject(
            json, "last_seen_ms",
            (double)(model->unix_ms - model_age_ms(model, summary->leader, drone->last_seen_ms)));
    if (!node->has_health)
        return json;
    add_text_or_null(json, "queen", health->queen);
    cJSON_AddNumberToObject(json, "capacity", health->capacity);
    cJSON_AddNumberToObject(json, "running", health->running);
    cJSON_AddNumberToObject(json, "done", (double)health->done);
    cJSON_AddNumberToObject(json, "failed", (double)health->failed);
    cJSON *tasks = cJSON_AddArrayToObject(json, "tasks");
    for (size_t i = 0; i < health->running_task_count; i++)
        cJSON_AddItemToArray(tasks, cJSON_CreateString(health->running_tasks[i]));
    return json;
}

static void add_consensus(cJSON *json, const struct checks *checks)
{
    cJSON *consensus = cJSON_AddObjectToObject(json, "consensus");
    if (checks_is_broken(checks) || checks_holds(checks))
        cJSON_AddBoolToObject(consensus, "holds", checks_holds(checks));
    else
        cJSON_AddNullToObject(consensus, "holds");
    cJSON_AddNumberToObject(consensus, "compared", (double)checks->compared);
    cJSON_AddNumberToObject(consensus, "leaders", (double)checks->leaders);
    cJSON *findings = cJSON_AddArrayToObject(consensus, "findings");
    for (size_t i = 0; i < checks->finding_count; i++) {
        const struct checks_finding *finding = &checks->findings[i];
        cJSON *item = cJSON_CreateObject();
        cJSON_AddNumberToObject(item, "time_ms", (double)finding->time_ms);
        cJSON_AddStringToObject(item, "kind", checks_kind_names[finding->kind]);
        cJSON_AddStringToObject(item, "text", finding->text);
        cJSON_AddItemToArray(findings, item);
    }
}

static void add_alarms(const struct summary *summary, cJSON *json)
{
    cJSON *alarms = cJSON_AddArrayToObject(json, "alarms");
    for (size_t i = 0; summary->alarmer && i < summary->alarmer->health.warning_count; i++) {
        const struct hive_warning *warning = &summary->alarmer->health.warnings[i];
        if (summary_is_alarm(warning))
            cJSON_AddItemToArray(alarms, cJSON_CreateString(warning->detail));
    }
}

void summary_json(const struct model *model, struct hive_buffer *out)
{
    struct summary summary;
    struct diagnosis diagnosis;
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    if (diagnosis.harmless_at > 0 && diagnosis.harmless_at < sizeof diagnosis.text)
        diagnosis.text[diagnosis.harmless_at] = '\0';
    cJSON *json = cJSON_CreateObject();
    add_text_or_null(json, "cluster", model->cluster);
    cJSON_AddNumberToObject(json, "time_ms", (double)model->unix_ms);
    add_health(&summary, &diagnosis, json);
    /* Scripts rely on the types of "quorum" and "alarms". "health" shows whether they were observed. */
    cJSON *quorum = cJSON_AddObjectToObject(json, "quorum");
    cJSON_AddNumberToObject(quorum, "queens", summary.queens);
    cJSON_AddNumberToObject(quorum, "up", summary.queens_up);
    cJSON_AddNumberToObject(quorum, "unseen", summary.queens_unseen);
    cJSON_AddNumberToObject(quorum, "needed", summary.needed);
    cJSON_AddNumberToObject(quorum, "spare", diagnosis.spare);
    add_text_or_null(json, "leader", summary.leader ? summary.leader->address : NULL);
    add_text_or_null(json, "leader_name", summary.leader ? summary.leader->name : NULL);
    add_figure(model, json, "term", summary.term);
    add_figure(model, json, "commit", summary.commit);
    cJSON_AddStringToObject(json, "system", model_system(model)->name);
    add_alarms(&summary, json);
    cJSON_AddItemToObject(json, "load", load_json(&model->load));
    add_consensus(json, &model->checks);
    cJSON *queens = cJSON_AddArrayToObject(json, "queens");
    cJSON *drones = cJSON_AddArrayToObject(json, "drones");
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->role == HIVE_ROLE_QUEEN)
            cJSON_AddItemToArray(queens, queen_json(model, &summary, node));
        else
            cJSON_AddItemToArray(drones, drone_json(model, &summary, node));
    }
    cJSON *events = cJSON_AddArrayToObject(json, "events");
    for (size_t i = 0; i < model->events.count; i++) {
        const struct event *event = &model->events.items[i];
        cJSON *item = cJSON_CreateObject();
        cJSON_AddNumberToObject(item, "time_ms", (double)event->time_ms);
        cJSON_AddStringToObject(item, "level", event_level_names[event->level]);
        cJSON_AddStringToObject(item, "text", event->text);
        cJSON_AddItemToArray(events, item);
    }
    char *text = hive_json_print_and_delete(json);
    hive_buffer_append_text(out, text);
    free(text);
}
