/* GET /data and GET /data/NAME: where the data of services is, and in which condition. See state/data.c for
 * the terms. */
#include "api/data.h"

#include "api/routes.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "scheduler/controller.h"
#include "scheduler/data_advice.h"
#include "scheduler/data_holders.h"
#include "state/bytes.h"
#include "supervisor/terms.h"

static void add_text_or_null(cJSON *json, const char *name, const char *text)
{
    cJSON_AddItemToObject(json, name, *text ? cJSON_CreateString(text) : cJSON_CreateNull());
}

/* Returns a new JSON object with the fields that current data and other copies have in common, such as name,
 * directory, drone and size. `drone` may be NULL. */
static cJSON *describe_folder(const struct fsm *fsm, const struct fsm_data *data,
                              const struct live_drone *drone, enum data_condition condition)
{
    char label[FSM_FULL_NAME_BYTES];
    const struct data_copy *copy = drone ? data_copies_find(&drone->copies.list, data->directory) : NULL;
    cJSON *json = cJSON_CreateObject();
    fsm_data_label(fsm, &data->owner, label);
    cJSON_AddStringToObject(json, "name", data->issued ? label : data->owner.name);
    add_text_or_null(json, "application", data->owner.application);
    cJSON_AddStringToObject(json, "directory", data->directory);
    cJSON_AddStringToObject(json, "drone", drone ? drone->address : data->drone);
    cJSON_AddStringToObject(json, "drone_name", drone ? drone->name : data->drone_name);
    cJSON_AddStringToObject(json, "drone_hostname",
                            fsm_drone_hostname(fsm, drone ? drone->address : data->drone));
    cJSON_AddNumberToObject(json, "generation", (double)data->issued);
    if (copy)
        cJSON_AddNumberToObject(json, "copy_generation", (double)copy->generation);
    cJSON_AddStringToObject(json, "condition", data_condition_name(condition));
    cJSON_AddItemToObject(json, "bytes",
                          copy && copy->has_bytes ? cJSON_CreateNumber((double)copy->bytes)
                                                  : cJSON_CreateNull());
    if (copy && copy->used_at_ms)
        cJSON_AddNumberToObject(json, "used_at_ms", (double)copy->used_at_ms);
    return json;
}

/* Returns true if the data was adopted on a drone that stopped answering before it marked the copy, and the
 * data is not busy. A new leader doubts all drones, so it gives each as much time to answer as if the drone
 * had fallen silent. */
static bool is_stranded(const struct scheduler *scheduler, const struct data_place *place)
{
    const struct live_drone *home = drone_health_find(scheduler->health, place->data->drone);
    bool may_answer = home && !home->was_seen &&
                      hive_clock_monotonic_ms() - home->last_seen_ms < scheduler->health->suspect_ms;
    return !place->drone && !may_answer && place->data->phase == FSM_DATA_IS_ADOPTED &&
           !fsm_data_is_busy(scheduler->fsm, place->data);
}

/* Adds whether the data is on hold and, on the leader, who holds it. */
static void add_hold(cJSON *json, const struct node *node, const struct fsm_data *data)
{
    const struct answer_clock clock = answer_clock(node);
    int64_t time_ms = clock.now_ms - clock.ahead_ms, idle_ms;
    raft_term term;
    bool is_held = fsm_data_is_held(data, time_ms);
    cJSON_AddBoolToObject(json, "on_hold", is_held);
    if (!is_held || !queen_is_leader(node->queen, &term))
        return;
    const char *holder = data_holders_find(controller_data_holders(node->controller), term, data,
                                           data->held_until_ms - time_ms, &idle_ms);
    if (holder) {
        cJSON_AddStringToObject(json, "holder", holder);
        cJSON_AddNumberToObject(json, "idle_ms", (double)idle_ms);
    }
}

static cJSON *describe(const struct node *node, const struct fsm *fsm, const struct fsm_data *data)
{
    const struct scheduler *scheduler = controller_scheduler(node->controller);
    struct data_place place = {.condition = DATA_UNKNOWN};
    struct fsm_task task;
    char id[HIVE_ID_BYTES] = "";
    if (scheduler)
        place = data_place_find(scheduler, &data->owner);
    if (fsm_task_get(fsm, data->task, &task) && !fsm_task_is_finished(task.state))
        fsm_task_id(data->task, id);
    cJSON *json = describe_folder(fsm, data, place.drone, place.condition);
    add_text_or_null(json, "task", id);
    cJSON_AddBoolToObject(json, "deleting", data->is_deleting);
    cJSON_AddBoolToObject(json, "busy", fsm_data_is_busy(fsm, data));
    add_hold(json, node, data);
    if (place.data && is_stranded(scheduler, &place))
        cJSON_AddTrueToObject(json, "stranded");
    cJSON_AddNumberToObject(json, "created_index", (double)data->created_index);
    const struct fsm_data *heir = fsm_data_heir(fsm, data);
    if (heir) {
        char key[FSM_FULL_NAME_BYTES];
        fsm_data_key(fsm, &heir->owner, key);
        cJSON_AddStringToObject(json, "copied_for", key);
    }
    return json;
}

/* Adds a JSON object to `entries` for each copy on the drone that is not the current copy of some data. */
static void add_other_copies(const struct scheduler *scheduler, const struct live_drone *drone,
                             cJSON *entries)
{
    for (size_t i = 0; i < drone->copies.list.count; i++) {
        const struct data_copy *copy = &drone->copies.list.items[i];
        const struct fsm_data *there = fsm_data_at(scheduler->fsm, drone->offer.store, copy->directory);
        if (there && data_place_drone(scheduler, there) == drone)
            continue;
        struct fsm_data folder = {.owner = data_owner_of_copy(copy), .issued = copy->generation};
        memcpy(folder.directory, copy->directory, sizeof copy->directory);
        cJSON *json =
            describe_folder(scheduler->fsm, &folder, drone, data_condition_of_copy(scheduler->fsm, copy));
        char advice[HIVE_ERROR_BYTES];
        if (data_copy_is_replaced(scheduler->fsm, copy))
            cJSON_AddTrueToObject(json, "replaced");
        if (data_copy_is_dismissed(scheduler->fsm, copy))
            cJSON_AddTrueToObject(json, "dismissed");
        if (data_advise_stray(scheduler, drone, copy, advice))
            cJSON_AddStringToObject(json, "advice", advice);
        cJSON_AddItemToArray(entries, json);
    }
}

/* Returns the first data after the one that `word` names, for the next page of a listing, or NULL. A word
 * without an application skips all data of that name, whatever its application is. */
static const struct fsm_data *first_after(const struct fsm *fsm, const char *word)
{
    const struct fsm_data_owner last = fsm_data_owner_parse(fsm_bytes_of(word));
    const struct fsm_data *data = fsm_data_after(fsm, &last);
    while (data && strcmp(data->owner.name, word) == 0)
        data = fsm_data_after(fsm, &data->owner);
    return data;
}

/* Returns true if a service of the same name in `application` would start on a copy of `data` without a
 * question. */
static bool is_inherited(const struct fsm *fsm, const struct fsm_data *data, const char *application)
{
    struct fsm_data_owner heir = data->owner;
    snprintf(heir.application, sizeof heir.application, "%s", application);
    const struct fsm_inheritance inheritance = fsm_data_inheritance(fsm, &heir);
    return inheritance.data == data && !inheritance.is_ambiguous;
}

static void on_list(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    const struct node *node = hive_request_context(request);
    char last[FSM_FULL_NAME_BYTES] = "";
    int64_t left;
    if (answer_unless_done(request, answer) || !answer_limit(request, &left))
        return;
    const char *after = hive_request_query(request, "after"), *heir = hive_request_query(request, "heir");
    const struct fsm_data *data = first_after(answer->fsm, after ? after : "");
    cJSON *page = cJSON_CreateObject(), *entries = cJSON_AddArrayToObject(page, "directories");
    for (; data && left-- > 0; data = fsm_data_after(answer->fsm, &data->owner)) {
        cJSON *entry = describe(node, answer->fsm, data);
        if (heir)
            cJSON_AddBoolToObject(entry, "inherited", is_inherited(answer->fsm, data, heir));
        cJSON_AddItemToArray(entries, entry);
        if (data->inherited_index) /* The name alone would skip the data that this was copied from. */
            fsm_data_key(answer->fsm, &data->owner, last);
        else
            fsm_data_label(answer->fsm, &data->owner, last);
    }
    const struct scheduler *scheduler = controller_scheduler(node->controller);
    entries = data ? NULL : cJSON_AddArrayToObject(page, "copies");
    const struct live_drone *drone = NULL;
    while (entries && scheduler &&
           (drone = drone_health_after(scheduler->health, drone ? drone->address : "")))
        if (!drone->is_suspect)
            add_other_copies(scheduler, drone, entries);
    add_text_or_null(page, "next", data ? last : "");
    answer_document(request, page);
}

void handle_list_data(struct hive_request *request, void *context)
{
    answer_from_state(request, context, on_list);
}

void data_answer_unresolved(struct hive_request *request, unsigned owners)
{
    const char *word = hive_request_segment(request, 0, NULL);
    if (owners > 1)
        hive_request_reply_problem(
            request, 409, "conflict",
            "several applications have %s: write APPLICATION/%s, as 'hive data' lists it", word, word);
    else
        hive_request_reply_problem(request, 404, "not-found",
                                   "no such data: 'hive data' lists the names, such as redis.1");
}

bool data_read_name(struct hive_request *request, struct fsm_bytes *name)
{
    *name = fsm_bytes_of(hive_request_segment(request, 0, NULL));
    const struct fsm_data_owner owner = fsm_data_owner_parse(*name);
    bool has_application = *owner.application && strcmp(owner.application, FSM_UNKNOWN_APPLICATION) != 0;
    if (fsm_name_matches(name->data, owner.application, owner.name) && task_terms_is_data_name(owner.name) &&
        (!has_application || hive_is_name(owner.application)))
        return true;
    data_answer_unresolved(request, 0);
    return false;
}

void data_answer_document(struct hive_request *request, const struct fsm *fsm)
{
    struct fsm_data_owner owner;
    struct fsm_bytes name;
    if (!data_read_name(request, &name))
        return;
    unsigned owners = fsm_data_resolve(fsm, name, &owner);
    const struct fsm_data *data = owners == 1 ? fsm_data_find(fsm, &owner) : NULL;
    if (data)
        answer_document(request, describe(hive_request_context(request), fsm, data));
    else
        data_answer_unresolved(request, owners);
}

static void on_get(const struct queen_answer *answer, void *request)
{
    if (!answer_unless_done(request, answer))
        data_answer_document(request, answer->fsm);
}

void handle_get_data(struct hive_request *request, void *context)
{
    answer_from_state(request, context, on_get);
}
