/* The leader's requests to drones about data; see state/data.c for the terms. They list a drone's copies,
 * mark a copy with a new generation, clone a copy for an heir, compare a copy with the heir's, or delete a
 * copy. Each drone has only one such request at a time, so an older list never replaces the result of a
 * change. */
#include <assert.h>
#include <inttypes.h>

#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "scheduler/control.h"
#include "scheduler/data_places.h"

/* How long a start waits before it checks again whether the drone is free for its request. */
#define TURN_PAUSE_MS 10

static void send_to(struct live_drone *drone, struct pending_request *request, const char *method,
                    const char *path, const struct hive_buffer *body, hive_http_done *done)
{
    assert(!drone->copies.request);
    drone->copies.request = request;
    control_send_request(request, drone->name, method, path, body, done);
}

/* Records that a drone has answered `request`, so that it can get its next request about data, and returns
 * the drone. Returns NULL if the drone was removed, or this queen has begun to lead again since the
 * request. */
static struct live_drone *end_turn(const struct pending_request *request)
{
    struct live_drone *drone = drone_health_find(&request->controller->drone_health, request->address);
    if (!drone || drone->copies.request != request)
        return NULL;
    drone->copies.request = NULL;
    return drone;
}

/* ---- lists ---- */

static void request_page(struct controller *controller, struct live_drone *drone);
static void tend(struct controller *controller, struct live_drone *drone);

/* Replaces the known list of a drone's copies by the one that has just arrived, and wakes the controller. */
static void take_list(struct controller *controller, struct drone_copies *copies)
{
    free(copies->list.items);
    copies->list = copies->incoming;
    copies->incoming = (struct data_copies){0};
    copies->is_known = true;
    controller->drone_health.news++;
    control_run_by(controller, hive_clock_monotonic_ms());
}

/* Appends a page of a drone's copies to `list`. Returns false if the page does not continue the list in
 * order, or makes the list too long. */
static bool add_page(struct data_copies *list, const struct data_copies *page)
{
    /* If the list changes before its last page, the digest in the next heartbeat differs from this one. */
    if (!list->count)
        memcpy(list->digest, page->digest, sizeof list->digest);
    for (size_t i = 0; i < page->count; i++) {
        if (list->count && strcmp(page->items[i].directory, list->items[list->count - 1].directory) <= 0)
            return false;
        data_copies_put(list, &page->items[i]);
    }
    return list->count <= (size_t)2 * FSM_DATA_MOST && (page->count || !page->has_more);
}

static void on_page(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = end_turn(request);
    struct data_copies page = {0};
    control_finish_request(request);
    if (!drone)
        return;
    drone->copies.has_failed =
        response->status != 200 ||
        hive_json_parse(response->body.data, response->body.size, data_copies_fields, &page, NULL) ||
        !add_page(&drone->copies.incoming, &page);
    if (drone->copies.has_failed)
        drone->copies.incoming.count = 0; /* the next heartbeat begins again */
    else if (page.has_more)
        request_page(controller, drone);
    else
        take_list(controller, &drone->copies);
    hive_json_finish(data_copies_fields, &page);
    tend(controller, drone);
}

static void request_page(struct controller *controller, struct live_drone *drone)
{
    const struct data_copies *list = &drone->copies.incoming;
    char *path = hive_format("/copies?after=%s", list->count ? list->items[list->count - 1].directory : "");
    send_to(drone, control_new_request(controller, drone->address), "GET", path, NULL, on_page);
    free(path);
}

void control_refresh_copies(struct controller *controller, struct live_drone *drone)
{
    drone->copies.is_known = false;
    if (drone->copies.is_supported && !drone->copies.request)
        request_page(controller, drone);
}

/* ---- marks ---- */

static void on_marked(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct live_drone *drone = end_turn(request);
    if (drone && response->status == 200) {
        data_copies_put(&drone->copies.list, &request->copy);
        drone->copies.list.digest[0] = '\0';
        control_propose(request, &(struct fsm_command){.type = FSM_DATA_MARKED,
                                                       .key = fsm_bytes_of(request->data),
                                                       .generation = request->copy.generation});
        return;
    }
    if (drone && response->status)
        control_refresh_copies(request->controller, drone);
    if (drone && response->status == 500 && request->task) {
        struct hive_problem problem;
        hive_problem_read(response, &problem);
        control_take_refusal(request, response->status, problem.detail);
    } else {
        control_repeat_after(request, RETRY_MS);
    }
}

/* Returns true if the drone's copy may be marked with the issued generation: the generation is meant for this
 * drone, and the copy is usable and has no higher generation. */
static bool can_mark(const struct fsm_data *data, const struct live_drone *drone)
{
    const struct data_copy *copy = data_copies_find(&drone->copies.list, data->directory);
    return strcmp(data->drone, drone->address) == 0 && data_is_usable_on(data, drone) &&
           (!copy || copy->generation <= data->issued);
}

/* Sends `mark`, a request to mark, clone or compare a copy, to the drone. `done` gets the answer. */
static void post_mark(struct pending_request *request, struct live_drone *drone, struct data_mark *mark,
                      hive_http_done *done)
{
    const struct controller *controller = request->controller;
    struct hive_buffer body = {0};
    snprintf(mark->store, sizeof mark->store, "%s", drone->offer.store);
    request->copy = mark->copy;
    hive_buffer_format(&body, "{\"cluster\":\"%016" PRIx64 "\",\"term\":%" PRIu64, controller->cluster,
                       controller->term);
    hive_json_append_fields(&body, data_mark_fields, NULL, mark);
    hive_buffer_append_text(&body, "}");
    send_to(drone, request, "POST", "/copies", &body, done);
    hive_buffer_finish(&body);
}

/* Requests that the drone marks its copy of the data with the owner and the issued generation. */
static void send_mark(struct pending_request *request, const struct fsm_data *data, struct live_drone *drone)
{
    struct controller *controller = request->controller;
    const struct scheduler_item *item = scheduler_find(&controller->scheduler, request->task);
    const struct data_copy *seen = data_copies_find(&drone->copies.list, data->directory);
    struct data_mark mark = {.is_new = data->phase == FSM_DATA_IS_NEW,
                             .is_starting = item != NULL,
                             .is_for_container = item && item->policy.needs.container};
    if (seen)
        mark.copy = mark.seen = *seen;
    memcpy(mark.copy.directory, data->directory, sizeof mark.copy.directory - 1);
    memcpy(mark.copy.application, data->owner.application, sizeof mark.copy.application);
    memcpy(mark.copy.name, data->owner.name, sizeof mark.copy.name);
    mark.copy.generation = data->issued;
    mark.copy.flaw = DATA_FLAW_NONE;
    mark.copy.is_dismissed = false;
    fsm_data_key(controller->scheduler.fsm, &data->owner, request->data);
    post_mark(request, drone, &mark, on_marked);
}

/* Returns true if the order that starts the task must itself create the data's directory. That is the case
 * for new data that was assigned to a drone that could not mark data then. It holds even if the drone has
 * been upgraded since; the mark then follows later. */
static bool is_created_by_order(const struct fsm_data *data, const struct fsm_task *task,
                                const struct live_drone *drone)
{
    bool is_first_start = data->created_index && data->issued == data->created_index;
    return is_first_start && task->state == FSM_TASK_ASSIGNED && data->phase == FSM_DATA_IS_UNMARKED &&
           data_condition_on(data, drone) == DATA_MISSING;
}

bool control_prepare_data(struct pending_request *request, const struct fsm_task *task,
                          struct live_drone *drone)
{
    struct controller *controller = request->controller;
    const struct fsm_data *data = fsm_data_of(controller->scheduler.fsm, task);
    if (!data || controller->format < 5 || is_created_by_order(data, task, drone))
        return false;
    const struct drone_copies *copies = &drone->copies;
    if (drone->was_seen &&
        (copies->is_supported ? data->generation == data->issued : data_is_usable_on(data, drone)))
        return false;
    scheduler_set_unsent(&controller->scheduler, task->number, request->is_first_order);
    if (!drone->was_seen || copies->request || (copies->is_supported && !copies->is_known))
        control_repeat_after(request, TURN_PAUSE_MS);
    else if (can_mark(data, drone))
        send_mark(request, data, drone);
    else
        control_give_back(request);
    return true;
}

static void on_dismissed(struct hive_http_response *response, void *context)
{
    (void)response; /* the next heartbeat shows the result, or repeats the request */
    end_turn(context);
    control_finish_request(context);
}

/* Sends the drone the next mark for which no start waits. Such marks give data of format 4 and adopted data
 * their identity. They also mark a copy as dismissed if a user has knowingly replaced it, since the state
 * knows that only until the next restore. */
static void mark_next(struct controller *controller, const struct fsm *fsm, struct live_drone *drone)
{
    for (size_t i = 0; i < drone->copies.list.count && !drone->copies.request; i++) {
        const struct fsm_data *data =
            fsm_data_at(fsm, drone->offer.store, drone->copies.list.items[i].directory);
        if (data && (data->phase == FSM_DATA_IS_UNMARKED || data->phase == FSM_DATA_IS_ADOPTED) &&
            !data->is_deleting && strcmp(data->owner.application, FSM_UNKNOWN_APPLICATION) != 0 &&
            can_mark(data, drone))
            send_mark(control_new_request(controller, drone->address), data, drone);
    }
    for (size_t i = 0; i < drone->copies.list.count && !drone->copies.request; i++) {
        struct data_mark mark = {.copy = drone->copies.list.items[i], .seen = drone->copies.list.items[i]};
        mark.copy.is_dismissed = true;
        if (drone->offer.protocol >= DRONE_PROTOCOL_1_5 && !mark.seen.is_dismissed &&
            !fsm_data_at(fsm, drone->offer.store, mark.seen.directory) &&
            data_copy_is_dismissed(fsm, &mark.seen))
            post_mark(control_new_request(controller, drone->address), drone, &mark, on_dismissed);
    }
}

/* ---- heirs ---- */

/* Writes the name of the directory for the heir's copy of `source` to `directory`. Every leader computes the
 * same name, and the name changes once the source has been used again. */
static void name_clone(const struct fsm_data *source, const char *heir,
                       char directory[DATA_COPY_DIRECTORY_BYTES])
{
    uint64_t hash = bytes_hash(source->issued, source->directory, strlen(source->directory));
    snprintf(directory, DATA_COPY_DIRECTORY_BYTES, "%s-h%010" PRIx64, source->owner.name,
             bytes_hash(hash, heir, strlen(heir)) >> 24);
}

/* Proposes that the clone which the drone has finished becomes the heir's data. If the original has changed
 * since the request, the step is repeated instead. */
static void propose_inheritance(struct pending_request *request, const struct live_drone *drone)
{
    char directory[DATA_COPY_DIRECTORY_BYTES] = "";
    const struct fsm_data_owner heir = fsm_data_owner_parse(fsm_bytes_of(request->data));
    const struct data_place place = data_place_find(&request->controller->scheduler, &heir);
    if (place.orphan_drone == drone)
        name_clone(place.orphan, request->data, directory);
    if (strcmp(directory, request->copy.directory) != 0) {
        control_repeat_after(request, RETRY_MS);
        return;
    }
    hive_log_info("data of the same name was copied", LOG_S("for", request->data),
                  LOG_S("from", place.orphan->directory));
    control_propose(request, &(struct fsm_command){.type = FSM_DATA_INHERIT,
                                                   .key = fsm_bytes_of(request->data),
                                                   .name = fsm_bytes_of(place.orphan->owner.application),
                                                   .condition = FSM_IF_INDEX,
                                                   .condition_index = place.orphan->issued,
                                                   .drone = fsm_bytes_of(drone->address),
                                                   .store = fsm_bytes_of(place.orphan->store),
                                                   .value = fsm_bytes_of(directory),
                                                   .generation = place.generation});
}

/* Proposes to delete the copy that an heir has not changed, unless the heir has started again since the
 * comparison. The original has the same files, and its owner can then start without a question. */
static void propose_deletion(struct pending_request *request)
{
    char key[FSM_FULL_NAME_BYTES];
    const struct scheduler *scheduler = &request->controller->scheduler;
    const struct fsm_data_owner owner = fsm_data_owner_parse(fsm_bytes_of(request->data));
    const struct data_place place = data_place_find(scheduler, &owner);
    if (!place.can_compare || place.heir->issued != request->copy.generation) {
        control_repeat_after(request, RETRY_MS);
        return;
    }
    fsm_data_key(scheduler->fsm, &place.heir->owner, key);
    hive_log_info("a copy that was not changed is deleted", LOG_S("name", request->copy.directory));
    control_propose(request, &(struct fsm_command){.type = FSM_DATA_DELETE, .key = fsm_bytes_of(key)});
}

/* Handles a drone's answer to a request to clone or compare a copy. The drone answers 503 while it works. */
static void on_cloned(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct scheduler_item *item = scheduler_find(&request->controller->scheduler, request->task);
    struct live_drone *drone = end_turn(request);
    if (drone && item && response->status == 200) {
        if (request->is_comparison)
            propose_deletion(request);
        else
            propose_inheritance(request, drone);
        return;
    }
    if (item && (response->status == 500 || (request->is_comparison && response->status == 409))) {
        struct hive_problem problem;
        hive_problem_read(response, &problem);
        free(item->copy_failure);
        item->copy_failure = hive_strdup(problem.detail);
    }
    control_repeat_after(request, RETRY_MS);
}

void control_inherit(struct controller *controller, const struct fsm_task *task)
{
    const struct fsm_data_owner owner = fsm_data_owner_of(task);
    const struct data_place place = data_place_find(&controller->scheduler, &owner);
    const struct live_drone *keeper = place.can_compare ? place.drone : place.orphan_drone;
    const struct fsm_data *original = place.can_compare ? place.data : place.orphan;
    struct live_drone *drone = drone_health_find(&controller->drone_health, keeper->address);
    struct pending_request *request = control_new_request(controller, drone->address);
    request->task = task->number;
    request->is_comparison = place.can_compare;
    if (drone->copies.request) {
        control_repeat_after(request, TURN_PAUSE_MS);
        return;
    }
    struct data_mark mark = {.is_clone = true, .is_comparison = place.can_compare};
    mark.copy = mark.seen = *data_copies_find(&drone->copies.list, original->directory);
    fsm_data_key(controller->scheduler.fsm, &owner, request->data);
    if (place.can_compare) {
        mark.copy = *data_copies_find(&drone->copies.list, place.heir->directory);
        mark.copy.generation = place.heir->issued;
    } else {
        name_clone(original, request->data, mark.copy.directory);
    }
    post_mark(request, drone, &mark, on_cloned);
}

/* ---- deletions ---- */

static void record_deletion(struct pending_request *request)
{
    control_propose(request,
                    &(struct fsm_command){.type = FSM_DATA_DELETED, .key = fsm_bytes_of(request->data)});
}

static void on_deleted(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct live_drone *drone = end_turn(request);
    if (drone)
        control_refresh_copies(request->controller, drone);
    if (response->status == 200)
        record_deletion(request);
    else
        control_finish_request(request); /* the next heartbeat repeats it */
}

/* Requests that the drone deletes the next data that is to be deleted and that the drone had last. Only the
 * current copy is deleted. If anything else is in its place, that stays, and the deletion is only
 * recorded. */
static void delete_next(struct controller *controller, const struct fsm *fsm, struct live_drone *drone)
{
    const struct fsm_data *data = fsm_data_next_deleting(fsm, NULL);
    while (data && !fsm_data_is_home(data, drone->offer.store, drone->address, drone->name))
        data = fsm_data_next_deleting(fsm, data);
    if (!data)
        return;
    struct pending_request *request = control_new_request(controller, drone->address);
    const struct data_copy *copy = data_copies_find(&drone->copies.list, data->directory);
    fsm_data_key(fsm, &data->owner, request->data);
    if (!data_is_usable_on(data, drone)) {
        record_deletion(request);
        return;
    }
    struct hive_buffer path = {0};
    hive_buffer_format(&path, "/data/%s?cluster=%016" PRIx64 "&term=%" PRIu64, data->directory,
                       controller->cluster, controller->term);
    if (drone->copies.is_supported)
        hive_buffer_format(&path, "&generation=%" PRIu64, copy ? copy->generation : 0);
    send_to(drone, request, "DELETE", path.data, NULL, on_deleted);
    hive_buffer_finish(&path);
}

/* Sends the drone the next deletion or mark for which no task waits. At most one such request follows each
 * heartbeat, as it may fail again. */
static void tend(struct controller *controller, struct live_drone *drone)
{
    const struct fsm *fsm = queen_state(controller->config.queen);
    if (!drone->copies.is_due || drone->copies.request ||
        (drone->copies.is_supported && !drone->copies.is_known) || queen_is_behind(controller->config.queen))
        return;
    drone->copies.is_due = false;
    delete_next(controller, fsm, drone);
    if (fsm_format(fsm) >= 5)
        mark_next(controller, fsm, drone);
}

void control_take_copies(struct controller *controller, struct live_drone *drone, const char *digest)
{
    struct drone_copies *copies = &drone->copies;
    if (!*digest && copies->is_supported)
        drone_copies_clear(copies);
    if (!copies->is_supported && strcmp(digest, DATA_COPIES_NONE) == 0) { /* most drones need no request */
        memcpy(copies->incoming.digest, DATA_COPIES_NONE, sizeof DATA_COPIES_NONE);
        take_list(controller, copies);
    }
    copies->is_supported = *digest;
    copies->is_due = true;
    if (copies->is_supported && !copies->request &&
        (!copies->is_known || strcmp(digest, copies->list.digest) != 0))
        request_page(controller, drone);
    else
        tend(controller, drone);
}
