/* The requests that change data on a queen: they delete, abandon, hold and adopt it. See state/data.c for the
 * terms. */
#include <errno.h>
#include <sys/param.h>

#include "api/data.h"
#include "api/drone_tasks.h"
#include "api/routes.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "scheduler/controller.h"
#include "scheduler/data_holders.h"
#include "scheduler/data_places.h"
#include "state/bytes.h"
#include "supervisor/terms.h"

static const char *explain_conflict(enum fsm_command_type type)
{
    if (type == FSM_DATA_HOLD)
        return "this data is being deleted, or was used or replaced since that generation";
    if (type == FSM_DATA_ADOPT || type == FSM_DATA_REPLACE)
        return "this data is being deleted or was used since that generation, or another service uses the "
               "directory";
    return "this data is in use: first stop its service, or scale it down, with --wait";
}

static void on_changed(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    const struct node *node = hive_request_context(request);
    if (answer_unless_applied(request, answer))
        return;
    const struct fsm_result *result = answer->result;
    if (result->status == FSM_NOT_FOUND)
        data_answer_unresolved(request, result->owners);
    else if (result->status == FSM_FULL)
        answer_full(request, FSM_DATA_MOST, "directories have data, which is the limit: delete some");
    else if (result->status != FSM_OK)
        hive_request_reply_problem(request, 409, "conflict", "%s", explain_conflict(result->type));
    else if (result->type != FSM_DATA_DELETE && result->type != FSM_DATA_ABANDON)
        data_answer_document(request, queen_state(node->queen));
    else
        answer_json(request, 200, "{\"result\":\"OK\"}");
}

void handle_delete_data(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct fsm_command command = {0};
    bool abandon = false;
    if (node->drone) {
        drone_tasks_delete_data(request, node);
        return;
    }
    if (!data_read_name(request, &command.key) || !answer_flag(request, "abandon", &abandon) ||
        !answer_idempotency_key(request, &command.idempotency_key))
        return;
    command.type = abandon ? FSM_DATA_ABANDON : FSM_DATA_DELETE;
    if (command.key.size >= FSM_DATA_NAME_BYTES && fsm_format(queen_state(node->queen)) < 5)
        data_answer_unresolved(request, 0); /* older queens could not decode it */
    else
        queen_propose(node->queen, &command, on_changed, request);
}

void handle_confirm_data(struct hive_request *request, void *context)
{
    const struct node *node = context;
    struct fsm_command command = {.type = FSM_DATA_ABANDON, .key = fsm_bytes_of(FSM_UNRECORDED_DATA)};
    if (!answer_if_drone(request, node))
        queen_propose(node->queen, &command, on_changed, request);
}

/* The body of a hold or an adoption. */
struct change {
    int ttl_ms;
    bool has_generation;
    uint64_t generation;
    char drone[HIVE_ADDRESS_BYTES], directory[DATA_COPY_DIRECTORY_BYTES];
};

#define AT(member) HIVE_JSON_AT(struct change, member)
#define GENERATION                                                                                           \
    "generation", HIVE_JSON_NUMBER, AT(generation), .present = offsetof(struct change, has_generation)

static const struct hive_json_field hold_fields[] = {
    {"ttl_ms", HIVE_JSON_INT, AT(ttl_ms), .is_required = true, .max = FSM_HOLD_MOST_MS},
    {GENERATION},
    {0},
};

static const struct hive_json_field adoption_fields[] = {
    {"drone", HIVE_JSON_TEXT, AT(drone), .is_required = true},
    {"directory", HIVE_JSON_TEXT, AT(directory)},
    {GENERATION},
    {0},
};

/* Parses the body of a hold or an adoption into `change`, and sets the key, the condition and the time to
 * live of `command`. Answers and returns false if the request is not valid. */
static bool read_change(struct hive_request *request, const struct hive_json_field *fields,
                        struct change *change, struct fsm_command *command)
{
    struct hive_error error;
    size_t bytes;
    const char *body = hive_request_body(request, &bytes);
    int result = hive_json_read_body(body, bytes, fields, change, &error);
    if (!result && *change->directory && !task_terms_is_data_name(change->directory))
        result =
            hive_error_set(&error, -EINVAL, "\"directory\" must be a name in the folder " DRONE_STORE_FOLDER);
    if (result) {
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
        return false;
    }
    command->condition = change->has_generation ? FSM_IF_INDEX : FSM_ALWAYS;
    command->condition_index = change->generation;
    command->ttl_ms = (uint32_t)change->ttl_ms;
    return data_read_name(request, &command->key);
}

/* A request for a hold that has been proposed. */
struct proposed_hold {
    struct hive_request *request;
    struct fsm_data_owner owner;
    struct data_holder_request holder;
};

/* Holders are recorded in the order of the log, which thus decides between two requests at once. */
static void on_held(const struct queen_answer *answer, void *context)
{
    struct proposed_hold *hold = context;
    const struct node *node = hive_request_context(hold->request);
    raft_term term;
    if (answer->outcome == QUEEN_DONE && answer->result->status == FSM_OK &&
        queen_is_leader(node->queen, &term)) {
        const struct fsm *fsm = queen_state(node->queen);
        const struct fsm_data *data = fsm_data_find(fsm, &hold->owner);
        if (data)
            data_holders_note(controller_data_holders(node->controller), fsm, term, data, &hold->holder);
    }
    on_changed(answer, hold->request);
    free(hold);
}

/* Returns the time that is left of another client's hold, which this request must not shorten, or 0. */
static uint32_t protected_ms(const struct node *node, const struct proposed_hold *hold,
                             const struct change *change)
{
    const struct fsm_data *data = fsm_data_find(queen_state(node->queen), &hold->owner);
    raft_term term;
    if (!data || !queen_is_leader(node->queen, &term))
        return 0;
    bool will_be_refused = change->has_generation && change->generation != data->issued;
    if (will_be_refused)
        return 0;
    return (uint32_t)data_holders_admit(controller_data_holders(node->controller), term, data, &hold->holder);
}

void handle_hold_data(struct hive_request *request, void *context)
{
    const struct node *node = context;
    struct fsm_command command = {.type = FSM_DATA_HOLD};
    struct change change = {0};
    bool has_advanced = false;
    if (answer_if_drone(request, node) || !read_change(request, hold_fields, &change, &command) ||
        !answer_flag(request, "progress", &has_advanced))
        return;
    const struct scheduler *scheduler = controller_scheduler(node->controller);
    const char *target = hive_request_query(request, "to");
    const char *holder = hive_request_query(request, "holder");
    char key[FSM_FULL_NAME_BYTES];
    uint32_t least_ms = 0;
    if (holder && !hive_is_name(holder)) {
        hive_request_reply_problem(request, 400, "bad-request", "holder must be a name, such as backup-1");
        return;
    }
    if (scheduler && target && !drone_health_find(scheduler->health, target)) {
        hive_request_reply_problem(request, 404, "not-found", "the target of the move is lost");
        return;
    }
    struct proposed_hold *hold = hive_calloc(1, sizeof *hold);
    hold->request = request;
    hold->holder = (struct data_holder_request){.ttl_ms = command.ttl_ms, .has_advanced = has_advanced};
    snprintf(hold->holder.name, sizeof hold->holder.name, "%s", holder ? holder : "");
    const struct fsm *fsm = queen_state(node->queen);
    if (fsm_data_resolve(fsm, command.key, &hold->owner) == 1 && scheduler) {
        controller_data_held(node->controller, fsm_data_find(fsm, &hold->owner), target, has_advanced);
        fsm_data_key(fsm, &hold->owner, key); /* The log does not resolve the name of a renamed heir. */
        command.key = fsm_bytes_of(key);
        least_ms = protected_ms(node, hold, &change);
    }
    bool is_foreign_release = least_ms && !command.ttl_ms;
    command.ttl_ms = MAX(command.ttl_ms, least_ms);
    if (is_foreign_release) { /* it only takes back an extension, so the holder stays */
        queen_propose(node->queen, &command, on_changed, request);
        free(hold);
        return;
    }
    queen_propose(node->queen, &command, on_held, hold);
}

/* ---- adoption ---- */

/* Returns the drone that has `word` as its name, address or host name. Answers with an error and returns NULL
 * if there is no such single drone, or if its copies are not known. `is_vouched` means that the client has
 * just made the copy there, so a drone that seems to keep no data was upgraded after its last heartbeat. */
static const struct live_drone *find_drone(struct hive_request *request, const struct scheduler *scheduler,
                                           const char *word, bool is_vouched)
{
    const struct drone_health *health = scheduler->health;
    const struct live_drone *drone = NULL;
    size_t count = 0;
    for (size_t i = 0; i < health->count; i++) {
        if (strcmp(health->drones[i]->address, word) == 0 || strcmp(health->drones[i]->name, word) == 0) {
            drone = health->drones[i];
            count++;
        }
    }
    for (size_t i = 0; i < health->count && !drone; i++)
        if (*word && strcasecmp(fsm_drone_hostname(scheduler->fsm, health->drones[i]->address), word) == 0)
            drone = health->drones[i];
    if (!drone)
        hive_request_reply_problem(request, 404, "not-found",
                                   "there is no such drone: 'hive drones' lists them");
    else if (count > 1)
        hive_request_reply_problem(request, 409, "conflict",
                                   "several drones have this name: give the address");
    else if (drone->was_seen && !drone->copies.is_supported && !is_vouched)
        hive_request_reply_problem(request, 409, "conflict", "%s keeps no data, or must be upgraded first",
                                   drone->label);
    else if (!drone->copies.is_known)
        answer_unless_done(request, &(struct queen_answer){.outcome = QUEEN_NOT_READY});
    else
        return drone;
    return NULL;
}

/* Returns the drone's copy in `directory`. If `directory` is empty, returns the drone's only copy that can
 * belong to the owner `word`. Answers with an error and returns NULL unless there is exactly one such
 * copy. */
static const struct data_copy *find_copy(struct hive_request *request, const struct live_drone *drone,
                                         const char *directory, const char *word)
{
    const struct fsm_data_owner owner = fsm_data_owner_parse(fsm_bytes_of(word));
    const struct data_copy *found = NULL;
    size_t count = 0;
    for (size_t i = 0; i < drone->copies.list.count; i++) {
        const struct data_copy *copy = &drone->copies.list.items[i];
        bool is_named =
            fsm_name_matches(word, copy->generation ? copy->application : owner.application, copy->name);
        if (copy->flaw != DATA_FLAW_NO_FILES &&
            (*directory ? strcmp(copy->directory, directory) == 0 : is_named)) {
            found = copy;
            count++;
        }
    }
    if (!count)
        hive_request_reply_problem(request, 404, "not-found",
                                   "%s has no such copy: give a drone and a directory that 'hive data' lists",
                                   drone->label);
    else if (count > 1)
        hive_request_reply_problem(
            request, 409, "conflict",
            "%s has %zu such copies: add one of the directories that 'hive data' lists", drone->label, count);
    return count == 1 ? found : NULL;
}

/* Returns true if the name of data ends with a slot, as in "db.1". No task could use data of any other
 * name. */
static bool has_slot(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot && dot[1] > '0' && !dot[1 + strspn(dot + 1, "0123456789")];
}

/* Handles a request to adopt a copy on the leader: finds the owner, drone and copy, and proposes the
 * command. */
static void adopt(struct hive_request *request, const struct node *node, const struct scheduler *scheduler)
{
    struct fsm_command command = {0};
    struct change change = {0};
    struct fsm_data_owner owner;
    char key[FSM_FULL_NAME_BYTES];
    if (!read_change(request, adoption_fields, &change, &command))
        return;
    unsigned owners = fsm_data_resolve(scheduler->fsm, command.key, &owner);
    if (owners > 1 || !has_slot(owner.name)) {
        data_answer_unresolved(request, owners);
        return;
    }
    /* A client that has just made the directory knows more than the drone's last list. */
    bool is_vouched = change.has_generation && *change.directory;
    const struct live_drone *drone = find_drone(request, scheduler, change.drone, is_vouched);
    if (!drone)
        return;
    fsm_data_key(scheduler->fsm, &owner, key);
    const struct data_copy *copy =
        is_vouched ? NULL : find_copy(request, drone, change.directory, owners ? key : command.key.data);
    if (!copy && !is_vouched)
        return;
    if (copy && !owners && strcmp(command.key.data, copy->name) == 0)
        owner = data_owner_of_copy(copy);
    fsm_data_key(scheduler->fsm, &owner, key);
    command.key = fsm_bytes_of(key);
    command.drone = fsm_bytes_of(drone->address);
    command.store = fsm_bytes_of(drone->offer.store);
    command.value = fsm_bytes_of(copy ? copy->directory : change.directory);
    command.generation = copy ? copy->generation : 0;
    bool is_move = is_vouched && change.generation;
    command.type = is_move ? FSM_DATA_ADOPT : FSM_DATA_REPLACE;
    data_place_complete_adoption(scheduler, &command);
    /* Otherwise the adoption would wait for that drone. */
    if (data_place_find(scheduler, &owner).is_deletion_stuck)
        queen_propose(node->queen, &(struct fsm_command){.type = FSM_DATA_DELETED, .key = command.key},
                      queen_ignore_answer, NULL);
    queen_propose(node->queen, &command, on_changed, request);
}

static void on_leadership(const struct queen_answer *answer, void *request)
{
    const struct node *node = hive_request_context(request);
    if (answer_unless_done(request, answer))
        return;
    const struct scheduler *scheduler = controller_scheduler(node->controller);
    if (scheduler)
        adopt(request, node, scheduler);
    else
        answer_unless_done(request, &(struct queen_answer){.outcome = QUEEN_NOT_READY});
}

void handle_adopt_data(struct hive_request *request, void *context)
{
    if (!answer_if_drone(request, context))
        answer_read(request, context, false, on_leadership, request);
}
