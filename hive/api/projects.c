/* /projects: clients upload the files of tasks, and drones fetch them. */
#include "api/projects.h"

#include <inttypes.h>

#include "api/answer.h"
#include "api/routes.h"
#include "base/parse.h"
#include "drone/drone.h"
#include "drone/fetcher.h"
#include "hive/memory.h"
#include "project/pieces.h"
#include "queen/sweeper.h"
#include "scheduler/controller.h"
#include "security/seal.h"
#include "state/bytes.h"

#define BYTES_TYPE "application/octet-stream"

/* The number of requests from which a fetch counts as long. It is more than an edit of the files needs. */
#define LONG_FETCH_REQUESTS 16

char *projects_print_spec(const cJSON *spec)
{
    const char *id;
    if (hive_json_string(spec, "project", &id, NULL))
        return hive_json_print_sorted(spec);
    cJSON *rest = cJSON_Duplicate(spec, true);
    cJSON_DeleteItemFromObjectCaseSensitive(rest, "project");
    char *sorted = hive_json_print_sorted(rest),
         *text = hive_format(FSM_PROJECT_PREFIX "%s\",%s", id, sorted + 1);
    free(sorted);
    cJSON_Delete(rest);
    return text;
}

static struct fsm_bytes id_of(const struct hive_request *request)
{
    return fsm_bytes_of(hive_request_segment(request, 0, NULL));
}

static void answer_unknown(struct hive_request *request)
{
    hive_request_reply_problem(
        request, 404, "not-found",
        "no such project or piece: it was not uploaded, or was freed as no task needed it");
}

/* Reads the number of a piece from the request's path. Answers 404 and returns false if the project's index
 * has no such piece. */
static bool read_number(struct hive_request *request, struct fsm_bytes index, size_t *number)
{
    int64_t parsed = 0;
    if (hive_parse_int(hive_request_segment(request, 1, NULL), 0, PROJECT_PIECES, &parsed) ||
        (size_t)parsed >= fsm_index_count(index)) {
        answer_unknown(request);
        return false;
    }
    *number = (size_t)parsed;
    return true;
}

/* ---- uploads ---- */

/* Appends the request's body to `content`, decrypted if the query has "sealed". Answers with an error and
 * returns false if that flag is not valid, or the body was encrypted with another key. */
static bool read_body(struct hive_request *request, struct hive_buffer *content)
{
    size_t bytes;
    bool is_sealed = false;
    const char *body = hive_request_body(request, &bytes), *key = hive_request_key(request);
    if (!answer_flag(request, "sealed", &is_sealed))
        return false;
    if (!is_sealed) {
        hive_buffer_append(content, body, bytes);
    } else if (seal_open(key ? key : "", body, bytes, content)) {
        hive_request_reply_problem(request, 400, "bad-request", "the body was sealed with another key");
        return false;
    }
    return true;
}

/* Starts to free unused projects so that the store gets room for `bytes`. If any is being freed, answers that
 * the queen is busy, so that the client repeats its request, and returns true. */
static bool answer_if_making_room(struct hive_request *request, int64_t bytes)
{
    const struct node *node = hive_request_context(request);
    return sweeper_make_room(node->sweeper, (uint64_t)bytes) &&
           answer_unless_done(request, &(struct queen_answer){.outcome = QUEEN_BUSY});
}

/* Answers with an error and returns true unless the proposed part of an upload was applied. If the store was
 * full and a project can be freed, frees it and answers that the queen is busy, so that the client retries.
 * Old revisions give up their files only at this point, since the size of compressed pieces is not known
 * before. */
static bool answer_unless_stored(struct hive_request *request, const struct queen_answer *answer)
{
    const struct node *node = hive_request_context(request);
    if (answer->outcome == QUEEN_FULL && sweeper_free_one(node->sweeper))
        return answer_unless_done(request, &(struct queen_answer){.outcome = QUEEN_BUSY});
    return answer_unless_done(request, answer);
}

static bool look_for_old_drone(const struct drone_status *drone, void *is_found)
{
    *(bool *)is_found = drone->lacks_projects;
    return !drone->lacks_projects;
}

static bool has_old_drones(const struct node *node)
{
    bool is_found = false;
    controller_each_drone(node->controller, "", look_for_old_drone, &is_found);
    return is_found;
}

static void on_opened(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    const struct node *node = hive_request_context(request);
    if (answer_unless_stored(request, answer))
        return;
    const struct fsm *fsm = queen_state(node->queen);
    struct fsm_bytes index = fsm_project_index(fsm, id_of(request));
    struct hive_buffer json = {0};
    int64_t limit = node->config->max_store_bytes, room = limit - (int64_t)fsm_store_bytes(fsm), missing = 0;
    hive_buffer_format(&json, "{\"has_old_drones\":%s,\"missing\":[",
                       has_old_drones(node) ? "true" : "false");
    for (size_t i = 0; i < fsm_index_count(index); i++)
        if (!fsm_project_piece(fsm, fsm_index_hash(index, i)).size) {
            hive_buffer_format(&json, "%s%zu", missing ? "," : "", i);
            missing += (int64_t)pieces_size(index, i);
        }
    int64_t free_bytes =
        room + (limit && missing > room / 2 ? (int64_t)sweeper_spare_bytes(node->sweeper) : 0);
    if (limit)
        hive_buffer_format(&json, "],\"free_bytes\":%" PRId64 "}", free_bytes > 0 ? free_bytes : 0);
    else
        hive_buffer_append_text(&json, "],\"free_bytes\":null}");
    if (limit && missing > room && answer_if_making_room(request, missing))
        hive_buffer_finish(&json);
    else
        hive_request_reply_json(request, 200, &json);
}

void handle_put_project(struct hive_request *request, void *context)
{
    const struct node *node = context;
    struct hive_buffer index = {0};
    struct hive_error error;
    if (!answer_if_drone(request, node) && read_body(request, &index)) {
        struct fsm_command command = {
            .type = FSM_PROJECT_OPEN, .key = id_of(request), .value = pieces_view(&index)};
        if (pieces_check_index(command.value, command.key.data, &error))
            hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
        else
            queen_propose(node->queen, &command, on_opened, request);
    }
    hive_buffer_finish(&index);
}

static void on_stored(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    if (answer_unless_stored(request, answer))
        return;
    if (answer->result->status != FSM_OK) {
        answer_unknown(request);
        return;
    }
    answer_json(request, 200, "{\"result\":\"OK\"}");
}

/* Checks an uploaded piece against its project's index, and proposes to store it. A wrong piece would spoil
 * every later project that has its hash. */
static void store_piece(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    const struct node *node = hive_request_context(request);
    struct hive_buffer packed = {0};
    struct hive_error error;
    size_t number;
    if (answer_unless_done(request, answer))
        return;
    struct fsm_bytes index = fsm_project_index(answer->fsm, id_of(request));
    if (read_number(request, index, &number) && read_body(request, &packed)) {
        struct fsm_command command = {.type = FSM_PROJECT_PIECE,
                                      .key = id_of(request),
                                      .slot = (uint32_t)number,
                                      .value = pieces_view(&packed)};
        if (pieces_expand(index, number, command.value, NULL, &error))
            hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
        else
            queen_propose(node->queen, &command, on_stored, request);
    }
    hive_buffer_finish(&packed);
}

void handle_put_piece(struct hive_request *request, void *context)
{
    const struct node *node = context;
    if (answer_if_drone(request, node))
        return;
    /* An index never changes, so only its absence has to be confirmed by a majority. */
    const struct fsm *fsm = queen_state(node->queen);
    if (fsm_project_index(fsm, id_of(request)).size)
        store_piece(&(struct queen_answer){.outcome = QUEEN_DONE, .fsm = fsm}, request);
    else
        queen_read(node->queen, false, store_piece, request);
}

/* ---- downloads ---- */

/* Returns the slot of `fetches` for this task number. The slot may still hold the record of another task. */
static struct project_fetch *fetch_of(struct project_fetches *fetches, uint64_t task)
{
    return &fetches->recent[task % (sizeof fetches->recent / sizeof *fetches->recent)];
}

static void record_fetch(struct project_fetches *fetches, const struct fsm_task *task, size_t percent)
{
    struct project_fetch *fetch = fetch_of(fetches, task->number);
    if (fetch->task != task->number || fetch->attempt != task->attempt)
        *fetch = (struct project_fetch){.task = task->number, .attempt = task->attempt};
    fetch->requests++;
    if (percent > fetch->percent)
        fetch->percent = (uint32_t)percent;
}

static bool awaits_files(const struct fsm_task *task)
{
    return task->state == FSM_TASK_ASSIGNED && !task->is_unready && fsm_project_of(task->spec).size;
}

/* If a long fetch of files is under way for the task, writes its progress to the explanation in `context` and
 * returns false to end the visit. Otherwise returns true. */
static bool look_for_fetch(const struct fsm_task *task, void *context)
{
    struct project_fetches *fetches = context;
    const struct project_fetch *fetch = fetch_of(fetches, task->number);
    if (!awaits_files(task) || fetch->task != task->number || fetch->attempt != task->attempt ||
        fetch->requests < LONG_FETCH_REQUESTS || fetch->percent == 100)
        return true;
    /* The percentage is rounded to steps, as clients print each new text. */
    snprintf(fetches->explanation, sizeof fetches->explanation,
             "a drone has fetched %" PRIu32 " %% of its files", fetch->percent / 10 * 10);
    return false;
}

const char *projects_explain_wait(struct project_fetches *fetches, const struct fsm *fsm,
                                  const struct fsm_task *task)
{
    fetches->explanation[0] = '\0';
    if (task->state == FSM_TASK_SERVICE && fsm_project_of(task->spec).size)
        fsm_task_each_instance(fsm, task->number, look_for_fetch, fetches);
    else
        look_for_fetch(task, fetches);
    if (*fetches->explanation)
        return fetches->explanation;
    return awaits_files(task) ? "its drone is preparing its files" : NULL;
}

static bool has_project(const struct fsm_task *task, struct fsm_bytes wanted)
{
    struct fsm_bytes own = fsm_project_of(task->spec);
    return own.size == wanted.size && memcmp(own.data, wanted.data, own.size) == 0;
}

/* Returns true if the task named in the query is on the drone that has signed the request, and uses the
 * requested project. For an instance with data, the project of its service counts, too. Fills in `task`. */
static bool find_own_task(const struct hive_request *request, const struct fsm *fsm, struct fsm_task *task)
{
    const char *id = hive_request_query(request, "task"), *name = hive_request_drone(request);
    struct fsm_drone drone;
    struct fsm_task service;
    if (!id || !name || !fsm_task_get(fsm, fsm_task_number(id), task) || !fsm_task_is_on_drone(task) ||
        !fsm_drone_get(fsm, task->drone, &drone) || strcmp(drone.name, name) != 0)
        return false;
    if (task->slot && fsm_task_get(fsm, task->service, &service) && has_project(&service, id_of(request)))
        return true;
    return has_project(task, id_of(request));
}

/* Answers a download with a project's index, or with one of its pieces if `is_piece` is true. */
static void answer_with(struct hive_request *request, const struct queen_answer *answer, bool is_piece)
{
    const struct node *node = hive_request_context(request);
    struct fsm_task task = {0};
    size_t number = 0;
    if (answer_unless_done(request, answer))
        return;
    bool is_own = find_own_task(request, answer->fsm, &task);
    if (!is_own && !hive_request_has_token(request)) {
        hive_request_reply_problem(request, 403, "forbidden",
                                   "a drone can only read the projects of its own tasks");
        return;
    }
    struct fsm_bytes index = fsm_project_index(answer->fsm, id_of(request));
    if (is_piece && !read_number(request, index, &number))
        return;
    if (is_piece && is_own)
        record_fetch(node->fetches, &task, 100 * (number + 1) / fsm_index_count(index));
    struct fsm_bytes content =
        is_piece ? fsm_project_piece(answer->fsm, fsm_index_hash(index, number)) : index;
    if (content.size)
        hive_request_reply(request, 200, BYTES_TYPE, content.data, content.size);
    else
        answer_unknown(request);
}

static void on_index_read(const struct queen_answer *answer, void *context)
{
    answer_with(context, answer, false);
}

static void on_piece_read(const struct queen_answer *answer, void *context)
{
    answer_with(context, answer, true);
}

void handle_get_project(struct hive_request *request, void *context)
{
    if (!answer_if_drone(request, context))
        answer_read(request, context, false, on_index_read, request);
}

void handle_get_piece(struct hive_request *request, void *context)
{
    if (!answer_if_drone(request, context))
        answer_read(request, context, false, on_piece_read, request);
}

/* Answers the request of the leader once the fetch has ended. */
static void on_prefetched(void *request)
{
    answer_json(request, 200, "{\"fetching\":false}");
}

void handle_prefetch_project(struct hive_request *request, void *context)
{
    const struct node *node = context;
    const char *project = hive_request_segment(request, 0, NULL), *task = hive_request_query(request, "task");
    if (!node->drone || !pieces_is_id(project) || !task || !fsm_task_number(task))
        hive_request_reply_problem(request, 400, "bad-request", "this needs a drone, a project and a task");
    else if (drone_fetcher(node->drone))
        fetcher_prefetch(drone_fetcher(node->drone), task, project, on_prefetched, request);
    else
        on_prefetched(request);
}
