/* Drones as the leader sees them: an HTTP client whose requests reach models of drones, or time out. A
 * program needs some time to become ready and to stop. One whose description has "broken" ends soon. */
#include <errno.h>
#include <inttypes.h>

#include "hive/api.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "reports/drone_features.h"
#include "sim/services/replace.h"
#include "sim/services/world.h"
#include "state/bytes.h"

struct exchange {
    struct drone *drone;
    /* The URL and the body of the request; then the body of the answer. */
    char text[2048];
    int status;
    hive_http_done *done;
    void *context;
};

/* Answers to closed connections have an older number. */
static uint64_t connections;

bool attempt_is_alive(const struct attempt *attempt)
{
    return world->now_ms < attempt->end_ms;
}

bool attempt_is_expected(const struct attempt *attempt, struct fsm_task *task)
{
    return fsm_task_get(world->fsm, attempt->task, task) && fsm_task_is_on_drone(task) &&
           task->attempt == attempt->number;
}

static struct attempt *find(struct drone *drone, uint64_t task, uint32_t number)
{
    for (size_t i = 0; i < drone->count; i++)
        if (drone->attempts[i].task == task && drone->attempts[i].number == number)
            return &drone->attempts[i];
    return NULL;
}

static struct attempt *add(struct drone *drone, uint64_t task, uint32_t number)
{
    if (drone->count == ATTEMPTS)
        world_fail("convergence: %s starts programs without end", drone->address);
    drone->attempts[drone->count] = (struct attempt){.task = task, .number = number, .end = FSM_TASK_STOPPED};
    return &drone->attempts[drone->count++];
}

/* Stops the attempts up to this one. Returns true if one is still alive. */
static bool stop(struct drone *drone, uint64_t task, uint32_t number)
{
    bool is_alive = false;
    for (struct attempt *attempt = drone->attempts; attempt < drone->attempts + drone->count; attempt++) {
        struct fsm_task known;
        if (attempt->task != task || attempt->number > number || !attempt_is_alive(attempt))
            continue;
        if (attempt_is_expected(attempt, &known) && !known.is_stopping && !known.is_moving)
            world_fail("availability: task-%" PRIu64 " is stopped without a step", task);
        if (attempt->end != FSM_TASK_STOPPED)
            attempt->end_ms = world->now_ms + sim_random_skewed(&world->random, 1, 5000);
        attempt->end = FSM_TASK_STOPPED;
        is_alive = true;
    }
    return is_alive;
}

/* NULL: the drone is busy, or does not have that data. */
static struct attempt *start(struct drone *drone, uint64_t id, uint32_t number, const char *order)
{
    struct fsm_task task;
    char directory[DATA_COPY_DIRECTORY_BYTES];
    directory_after(order, "\"data\":\"", directory);
    struct folder *folder = folder_find(drone, directory);
    if (!fsm_task_get(world->fsm, id, &task) || stop(drone, id, number - 1))
        return NULL;
    if (task.slot && (!data_copy_admits(folder ? &folder->copy : NULL, number_after(order, "generation")) ||
                      folder_user(drone, directory)))
        return NULL;
    struct attempt *attempt = add(drone, id, number);
    if (folder)
        folder->is_reserved = false;
    if (folder && drone->lacks_image && !world->is_healed) {
        attempt->ready_ms = INT64_MAX;
        attempt->end = FSM_TASK_FAILED;
        attempt->has_left_no_data = !folder->content;
        return attempt;
    }
    if (folder) {
        memcpy(attempt->directory, directory, sizeof directory);
        check_data(attempt, folder);
    }
    attempt->ready_ms = world->now_ms + world_between(0, 1) * world_between(0, 4000);
    attempt->end_ms = strstr(task.spec.data, "broken") ? world->now_ms + world_between(0, 2900) : INT64_MAX;
    attempt->end = FSM_TASK_FAILED;
    return attempt;
}

bool directory_after(const char *text, const char *word, char directory[DATA_COPY_DIRECTORY_BYTES])
{
    const char *at = strstr(text, word), *name = at ? at + strlen(word) : "";
    snprintf(directory, DATA_COPY_DIRECTORY_BYTES, "%.*s", (int)strcspn(name, "\"? "), name);
    return at;
}

uint64_t number_after(const char *text, const char *word)
{
    const char *at = strstr(text, word);
    return at ? strtoull(at + strcspn(at, "0123456789"), NULL, 10) : 0;
}

static int answer_task(struct drone *drone, const char *request, struct hive_buffer *body)
{
    uint64_t task = number_after(request, "task-");
    uint32_t number = (uint32_t)number_after(request, "attempt");
    struct attempt *attempt = find(drone, task, number);
    bool is_order = strstr(request, "/do_task");
    if (strstr(request, "/stop")) {
        stop(drone, task, number);
        attempt = attempt ? attempt : add(drone, task, number);
    } else if (is_order && !attempt) {
        attempt = start(drone, task, number, request);
    }
    if (!attempt)
        return is_order ? 503 : 404;
    hive_buffer_format(body, "{\"state\":\"%s\",\"ready\":%s,\"empty_data\":%s}",
                       attempt_is_alive(attempt) ? "running" : fsm_task_state_name(attempt->end),
                       world->now_ms >= attempt->ready_ms ? "true" : "false",
                       attempt->has_left_no_data ? "true" : "false");
    return 200;
}

static int answer_heartbeat(const struct drone *drone, struct hive_buffer *body)
{
    int running = 0;
    struct data_copies list = folders_list(drone);
    free(list.items);
    hive_buffer_format(body,
                       "{\"status\":\"READY\",\"mode\":\"%s\",\"allow\":{\"exec\":true,\"protocol\":%d,"
                       "\"store\":\"%s\",\"store_digest\":\"%s\"},\"tasks\":[",
                       hive_mode_names[HIVE_MODE_DRONE], DRONE_PROTOCOL, drone->store, list.digest);
    for (size_t i = 0; i < drone->count; i++)
        if (attempt_is_alive(&drone->attempts[i]))
            hive_buffer_format(body, "%s{\"id\":\"task-%" PRIu64 "\"}", running++ ? "," : "",
                               drone->attempts[i].task);
    hive_buffer_format(body, "],\"running\":%d}", running);
    return 200;
}

static int answer(struct drone *drone, const char *request, struct hive_buffer *body)
{
    if (strstr(request, "/healthz"))
        return answer_heartbeat(drone, body);
    if (strstr(request, "/copies") || strstr(request, "/data/"))
        return folders_answer(drone, request, body);
    return answer_task(drone, request, body);
}

/* ---- the network ---- */

EVENT(on_answer)
{
    struct exchange *exchange = argument;
    struct hive_http_response response = {
        .status = exchange->status, .error_number = exchange->status ? 0 : -ETIMEDOUT, .was_sent = true};
    hive_buffer_append_text(&response.body, exchange->status ? exchange->text : "");
    if (number == connections)
        exchange->done(&response, exchange->context);
    hive_buffer_finish(&response.body);
    free(exchange);
}

EVENT(on_request)
{
    struct exchange *exchange = argument;
    struct drone *drone = exchange->drone;
    struct hive_buffer body = {0};
    if (world->now_ms >= drone->cut_until_ms &&
        number_after(exchange->text + strlen("http://"), ":") == number_after(drone->address, ":"))
        exchange->status = answer(drone, exchange->text, &body);
    if (!world->is_healed && drone != world->drones && !world_between(0, 50))
        exchange->status = 0; /* only the answer is lost */
    snprintf(exchange->text, sizeof exchange->text, "%s", body.data ? body.data : "");
    hive_buffer_finish(&body);
    world_after(exchange->status ? world_between(1, 30) : 1000, on_answer, number, exchange);
}

REPLACE(void, hive_http_client_start, MAYBE_UNUSED struct hive_http_client *client,
        const struct hive_http_request *request, hive_http_done *done, void *context)
{
    struct exchange *exchange = hive_malloc(sizeof *exchange);
    *exchange = (struct exchange){
        .drone = &world->drones[number_after(request->url, "drone-")], .done = done, .context = context};
    snprintf(exchange->text, sizeof exchange->text, "%s %.*s", request->url, (int)request->body_bytes,
             request->body ? (const char *)request->body : "");
    world_after(world_between(1, 30), on_request, connections, exchange);
}

REPLACE(struct hive_http_client *, hive_http_client_attach, MAYBE_UNUSED uv_loop_t *loop)
{
    return NULL;
}

REPLACE(void, hive_http_client_destroy, MAYBE_UNUSED struct hive_http_client *client)
{
    connections++;
}

/* Sealing is random, and these drones read the program from the state. */
REPLACE(void, hive_seal, MAYBE_UNUSED const char *key, MAYBE_UNUSED const void *data,
        MAYBE_UNUSED size_t bytes, struct hive_buffer *text)
{
    hive_buffer_append_text(text, "-");
}

EVENT(renew)
{
    struct drone *drone = &world->drones[number];
    struct fsm_drone known;
    world_after(2000, renew, number, NULL);
    if (!world->controller || world->now_ms < drone->cut_until_ms)
        return;
    bool is_registered = fsm_drone_get(world->fsm, drone->address, &known);
    if (is_registered)
        memcpy(drone->former, drone->address, sizeof drone->former);
    if (is_registered && known.capacity == drone->capacity)
        controller_drone_renewed(world->controller, drone->address);
    else
        leader_write(&(struct fsm_command){.type = FSM_DRONE_ARRIVE,
                                           .drone = fsm_bytes_of(drone->address),
                                           .former = fsm_bytes_of(drone->former),
                                           .name = fsm_bytes_of(drone->name),
                                           .capacity = drone->capacity});
}

void drones_start(void)
{
    for (unsigned i = 0; i < DRONES; i++) {
        struct drone *drone = &world->drones[i];
        snprintf(drone->address, sizeof drone->address, "drone-%u:1", i);
        snprintf(drone->name, sizeof drone->name, "drone-%u", i);
        drone->lacks_image = i == DRONES - 1 && world->seed % 5 < 2;
        snprintf(drone->store, sizeof drone->store, "%016x", i + 1);
        drone->capacity = world->is_roomy && i == 0 ? ROOMY_CAPACITY : (uint32_t)world_between(1, 3);
        world_after(i ? world_between(0, 1) * 1500 : 0, renew, i, NULL);
    }
}
