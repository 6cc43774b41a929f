/* Builds the table of published ports and sends it to the drones; see publisher.h. The drones are visited in
 * rounds, and only after a change, so nothing is sent while no port is published. */
#include "scheduler/publisher.h"

#include <errno.h>
#include <inttypes.h>

#include "base/json.h"
#include "description/exec_spec.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "relay/relay.h"
#include "reports/drone_features.h"
#include "scheduler/policy.h"

/* The longest time that a stop waits for open connections, since some connections never end. */
#define DRAIN_MS 5000
/* The limit for the addresses in a table, which keeps it below HIVE_BODY_BYTES and HIVE_BODY_VALUES. */
#define TARGETS_BYTES ((size_t)256 * 1024)

/* An unfinished task or service with published ports. */
struct entry {
    RB_ENTRY(entry) by_task;
    uint64_t task, changed_index;
    /* The address to listen at, by the name of the port. */
    cJSON *publish;
    /* The first version of the table without this task, or 0 if the table may still have it. */
    uint64_t removed_version;
    /* The time at which the task's stop was first delayed, or 0 if it has not been. */
    int64_t delayed_ms;
    bool is_unhealthy;
};

struct publisher {
    struct drone_health *health;
    RB_HEAD(entries, entry) entries;
    /* The table as JSON fields, its digest, its log index, and a number that grows with each change. */
    char *fields;
    char digest[DRONE_PUBLISHED_BYTES];
    uint64_t index, version;
    /* Whether the table must be built again, whether a stop is delayed, and whether another round is
     * needed. */
    bool is_stale, is_delaying, needs_round;
    /* Whether a round is under way, and whether it repeats requests to drones that still have connections to
     * removed programs. `cursor` is the last drone that it has visited. */
    bool is_in_round, is_polling;
    char cursor[HIVE_ADDRESS_BYTES];
    int64_t next_round_ms;
};

static int compare_task(const struct entry *a, const struct entry *b)
{
    return (a->task > b->task) - (a->task < b->task);
}

RB_GENERATE_INTERNAL(entries, entry, by_task, compare_task, __attribute__((unused)) static)

static struct entry *find(struct publisher *publisher, uint64_t task)
{
    return RB_FIND(entries, &publisher->entries, &(struct entry){.task = task});
}

static void drop(struct publisher *publisher, struct entry *entry)
{
    RB_REMOVE(entries, &publisher->entries, entry);
    cJSON_Delete(entry->publish);
    free(entry);
}

struct publisher *publisher_create(struct drone_health *health)
{
    struct publisher *publisher = hive_calloc(1, sizeof *publisher);
    publisher->health = health;
    return publisher;
}

void publisher_clear(struct publisher *publisher)
{
    struct entry *entry;
    while ((entry = RB_ROOT(&publisher->entries)))
        drop(publisher, entry);
    for (size_t i = 0; i < publisher->health->count; i++) {
        struct drone_table *table = &publisher->health->drones[i]->table;
        free(table->draining);
        *table = (struct drone_table){0};
    }
    free(publisher->fields);
    *publisher = (struct publisher){.health = publisher->health, .is_stale = true};
}

void publisher_destroy(struct publisher *publisher)
{
    publisher_clear(publisher);
    free(publisher);
}

/* ---- tasks ---- */

cJSON *publisher_read_ports(struct fsm_bytes spec)
{
    static const char key[] = "\"publish\"";
    if (!spec.size || !memmem(spec.data, spec.size, key, sizeof key - 1))
        return NULL;
    cJSON *json = hive_json_parse_object(spec.data, spec.size, NULL), *publish = NULL;
    const cJSON *port, *ports = cJSON_GetObjectItemCaseSensitive(json, "publish");
    cJSON_ArrayForEach(port, ports) {
        char listen[HIVE_ADDRESS_BYTES];
        if (relay_read_listen(port, listen))
            continue;
        publish = publish ? publish : cJSON_CreateObject();
        cJSON_AddStringToObject(publish, port->string, listen);
    }
    cJSON_Delete(json);
    return publish;
}

static bool has_word(const char *words, const char *word)
{
    size_t bytes = strlen(word);
    for (const char *at = words; (at = strstr(at, word)); at++)
        if ((at == words || at[-1] == ' ') && (!at[bytes] || at[bytes] == ' '))
            return true;
    return false;
}

const struct live_drone *publisher_find_fault(const struct drone_health *health, struct fsm_bytes spec,
                                              enum publisher_fault fault, char port[HIVE_ADDRESS_BYTES])
{
    cJSON *publish = publisher_read_ports(spec);
    const struct live_drone *found = NULL;
    for (const cJSON *item = publish ? publish->child : NULL; item; item = item->next) {
        for (size_t i = 0; i < health->count && !found; i++) {
            const struct live_drone *drone = health->drones[i];
            const char *ports = fault == PUBLISHER_UNOPENED ? drone->table.unopened : drone->table.unreached;
            if (drone->is_suspect || !has_word(ports, item->valuestring))
                continue;
            found = drone;
            if (port)
                snprintf(port, HIVE_ADDRESS_BYTES, "%s", item->valuestring);
        }
    }
    cJSON_Delete(publish);
    return found;
}

static bool is_leaving(const struct fsm_task *task)
{
    return task->is_stopping || task->is_moving;
}

void publisher_take(struct publisher *publisher, uint64_t number, const struct fsm_task *task)
{
    struct entry *entry = find(publisher, number);
    bool is_active = task && (task->state == FSM_TASK_SERVICE || task->state == FSM_TASK_PENDING ||
                              fsm_task_is_on_drone(task));
    publisher->is_stale |= entry != NULL;
    if (entry && is_active && entry->changed_index == task->changed_index) {
        entry->is_unhealthy &= task->state == FSM_TASK_RUNNING;
        if (!is_leaving(task))
            entry->delayed_ms = 0;
        return;
    }
    if (entry)
        drop(publisher, entry);
    cJSON *publish = is_active ? publisher_read_ports(task->spec) : NULL;
    if (!publish)
        return;
    entry = hive_malloc(sizeof *entry);
    *entry = (struct entry){.task = number, .changed_index = task->changed_index, .publish = publish};
    RB_INSERT(entries, &publisher->entries, entry);
    publisher->is_stale = true;
}

bool publisher_set_unhealthy(struct publisher *publisher, uint64_t number, bool is_unhealthy)
{
    struct entry *entry = find(publisher, number);
    if (!entry || entry->is_unhealthy == is_unhealthy)
        return false;
    entry->is_unhealthy = is_unhealthy;
    publisher->is_stale = true;
    return true;
}

/* Writes the address at which the task's program listens for the port called `name` to `target`. Returns
 * false if the task has no such port, or no drone. */
static bool find_target(const struct fsm_task *task, const char *name, char target[HIVE_ADDRESS_BYTES])
{
    struct hive_address address;
    char ports[HIVE_TASK_PORTS_BYTES + 1], key[HIVE_TASK_PORTS_BYTES];
    snprintf(ports, sizeof ports, " %s", task->ports);
    snprintf(key, sizeof key, " %s=", name);
    const char *found = strstr(ports, key);
    if (!found || hive_address_parse(task->drone, &address, NULL))
        return false;
    address.port = (uint16_t)strtol(found + strlen(key), NULL, 10);
    hive_address_format(&address, target);
    return true;
}

/* Returns the number of the task's service, or the task's own number if it is no instance. */
static uint64_t owner_of(const struct fsm_task *task)
{
    return task->service ? task->service : task->number;
}

/* Returns the task's name, or if it has none, the id of its service or of itself, which is written to
 * `id`. */
static const char *name_of(const struct fsm_task *task, char id[HIVE_ID_BYTES])
{
    fsm_task_id(owner_of(task), id);
    return *task->name ? task->name : id;
}

int publisher_check(struct publisher *publisher, const struct fsm *fsm, struct fsm_bytes spec, uint64_t owner,
                    struct hive_error *error)
{
    cJSON *publish = publisher_read_ports(spec);
    struct fsm_task task;
    char id[HIVE_ID_BYTES];
    int result = 0, total = 0, added = cJSON_GetArraySize(publish);
    for (struct entry *entry = RB_MIN(entries, &publisher->entries); entry && publish && !result;
         entry = RB_NEXT(entries, , entry)) {
        if (!fsm_task_get(fsm, entry->task, &task) || task.is_stopping || task.service)
            continue;
        total += cJSON_GetArraySize(entry->publish);
        if ((task.scheduled_by ? task.scheduled_by : task.number) == owner) {
            added -= cJSON_GetArraySize(entry->publish);
            continue;
        }
        for (const cJSON *port = publish->child; port && !result; port = port->next)
            if (json_list_has(entry->publish, port->valuestring))
                result = hive_error_set(error, -EADDRINUSE,
                                        "%s is already published by %s: stop that, or choose another port",
                                        port->valuestring, name_of(&task, id));
    }
    if (!result && added > 0 && total + added > PUBLISHED_PORTS)
        result = hive_error_set(error, -EADDRINUSE,
                                "%d ports are published, and the limit is %d: stop a task "
                                "that has some",
                                total, PUBLISHED_PORTS);
    cJSON_Delete(publish);
    return result;
}

/* ---- the table ---- */

struct listener {
    const char *address;
    uint64_t owner;
    cJSON *targets, *backups;
};

struct table {
    cJSON *rows;
    struct listener listeners[PUBLISHED_PORTS];
    size_t count, targets_bytes;
    struct hive_error problem;
};

/* Returns the table's listener at this address, and adds one for the task if there is none. Returns NULL if
 * the table is full. */
static struct listener *find_or_add(struct table *table, const struct fsm_task *task, const char *address)
{
    char id[HIVE_ID_BYTES];
    for (size_t i = 0; i < table->count; i++)
        if (strcmp(table->listeners[i].address, address) == 0)
            return &table->listeners[i];
    if (table->count == PUBLISHED_PORTS)
        return NULL;
    struct listener *listener = &table->listeners[table->count++];
    cJSON *row = cJSON_CreateObject();
    cJSON_AddItemToArray(table->rows, row);
    cJSON_AddStringToObject(row, "address", address);
    cJSON_AddStringToObject(row, "name", name_of(task, id));
    *listener = (struct listener){.address = address, .owner = owner_of(task)};
    listener->targets = cJSON_AddArrayToObject(row, "targets");
    listener->backups = cJSON_AddArrayToObject(row, "backups");
    return listener;
}

/* Adds one published port of a task to the table, or records in the table why that is impossible. A program
 * whose drone is lost, or whose check fails, may still work, so it stays as a backup. */
static void add_port(struct table *table, const struct fsm_task *task, bool is_unhealthy, const cJSON *port)
{
    char target[HIVE_ADDRESS_BYTES], id[HIVE_ID_BYTES];
    const struct listener *listener = find_or_add(table, task, port->valuestring);
    bool is_full = !listener || table->targets_bytes > TARGETS_BYTES;
    if (is_full || listener->owner != owner_of(task)) {
        hive_error_set(&table->problem, 0, "cannot publish %s at %s: %s", name_of(task, id),
                       port->valuestring,
                       is_full ? "too many ports or instances are published" : "an older task publishes it");
    } else if (task->state == FSM_TASK_RUNNING && !is_leaving(task) &&
               find_target(task, port->string, target)) {
        cJSON_AddItemToArray(task->is_unreachable || is_unhealthy ? listener->backups : listener->targets,
                             cJSON_CreateString(target));
        table->targets_bytes += strlen(target) + sizeof "\"\"";
    }
}

/* Makes `table` the publisher's current table, with a new version if it has changed. Frees the table's
 * rows. */
static void set_table(struct publisher *publisher, struct table *table, const struct fsm *fsm)
{
    struct hive_buffer fields = {0};
    char digest[HIVE_DIGEST_BYTES] = "", *rows = hive_json_print_and_delete(table->rows);
    hive_buffer_format(&fields, ",\"cluster\":\"%016" PRIx64 "\",\"listeners\":%s,\"detail\":",
                       fsm_log_hash(fsm).group, rows);
    hive_json_append_string(&fields, table->problem.message, strlen(table->problem.message));
    free(rows);
    if (table->count)
        hive_digest(fields.data, fields.size, digest);
    if (!publisher->fields || strcmp(publisher->fields, fields.data) != 0) {
        publisher->version++;
        publisher->index = fsm_applied_index(fsm);
        snprintf(publisher->digest, sizeof publisher->digest, "%.*s", DRONE_PUBLISHED_BYTES - 1, digest);
    }
    free(publisher->fields);
    publisher->fields = hive_buffer_take(&fields);
}

/* Builds the table of published ports from the state, and records in which version each leaving task is
 * gone. */
static void build(struct publisher *publisher, const struct fsm *fsm)
{
    struct table table = {.rows = cJSON_CreateArray()};
    struct fsm_task task;
    for (struct entry *entry = RB_MIN(entries, &publisher->entries); entry; entry = RB_NEXT(entries, , entry))
        if (fsm_task_get(fsm, entry->task, &task) && !task.is_stopping && !fsm_task_is_finished(task.state))
            for (const cJSON *port = entry->publish->child; port; port = port->next)
                add_port(&table, &task, entry->is_unhealthy, port);
    set_table(publisher, &table, fsm);
    for (struct entry *entry = RB_MIN(entries, &publisher->entries); entry;
         entry = RB_NEXT(entries, , entry)) {
        if (!fsm_task_get(fsm, entry->task, &task) || !is_leaving(&task))
            entry->removed_version = 0;
        else if (!entry->removed_version)
            entry->removed_version = publisher->version;
    }
}

void publisher_append(const struct publisher *publisher, struct hive_buffer *json)
{
    hive_buffer_format(json, ",\"index\":%" PRIu64 ",\"digest\":\"%s\"%s", publisher->index,
                       publisher->digest, publisher->fields);
}

/* ---- drones ---- */

/* Returns true if the drone may be forwarding published ports. Any drone may that is not suspect and has not
 * answered this leader yet. */
static bool may_forward(const struct live_drone *drone)
{
    return !drone->is_suspect && (!drone->was_seen || drone->offer.protocol >= POLICY_PROTOCOL);
}

static bool needs_table(const struct publisher *publisher, const struct live_drone *drone)
{
    const struct drone_table *table = &drone->table;
    if (!table->is_reachable || table->sent_version || !may_forward(drone))
        return false;
    if (table->version == publisher->version)
        return publisher->is_polling && table->draining;
    return table->has_ports || !RB_EMPTY(&publisher->entries);
}

int64_t publisher_due_ms(const struct publisher *publisher)
{
    if (publisher->is_in_round)
        return 0;
    return publisher->is_stale || publisher->is_delaying || publisher->needs_round ? publisher->next_round_ms
                                                                                   : INT64_MAX;
}

struct live_drone *publisher_next(struct publisher *publisher, const struct fsm *fsm, int64_t now_ms)
{
    if (now_ms < publisher_due_ms(publisher))
        return NULL;
    if (!publisher->is_in_round) {
        if (publisher->is_stale)
            build(publisher, fsm);
        publisher->is_polling = publisher->is_delaying;
        publisher->is_stale = publisher->is_delaying = publisher->needs_round = false;
    }
    struct live_drone *drone = drone_health_after(publisher->health, publisher->cursor);
    while (drone && !needs_table(publisher, drone))
        drone = drone_health_after(publisher->health, drone->address);
    snprintf(publisher->cursor, sizeof publisher->cursor, "%s", drone ? drone->address : "");
    publisher->is_in_round = drone != NULL;
    publisher->next_round_ms = now_ms + PUBLISHER_POLL_MS;
    if (drone) {
        drone->table.sent_version = publisher->version;
        drone->table.has_ports |= *publisher->digest != '\0';
    }
    return drone;
}

void publisher_answered(struct publisher *publisher, struct live_drone *drone, const struct hive_buffer *body)
{
    struct drone_table *table = &drone->table;
    cJSON *answer = body ? hive_json_parse_object(body->data, body->size, NULL) : NULL;
    const cJSON *draining = cJSON_GetObjectItemCaseSensitive(answer, "targets");
    if (answer) {
        free(table->draining);
        table->draining = cJSON_GetArraySize(draining) ? cJSON_PrintUnformatted(draining) : NULL;
        table->version = table->sent_version;
    }
    table->is_reachable = answer != NULL;
    table->sent_version = 0;
    publisher->needs_round |= needs_table(publisher, drone);
    cJSON_Delete(answer);
}

void publisher_seen(struct publisher *publisher, struct live_drone *drone, const char *digest)
{
    struct drone_table *table = &drone->table;
    table->is_reachable = true;
    table->has_ports = *digest != '\0';
    if (table->version == publisher->version && strcmp(digest, publisher->digest) != 0)
        table->version = 0;
    publisher->needs_round |= needs_table(publisher, drone);
}

/* Returns true if a drone may still forward connections to `target`, the address of a leaving task's
 * program. */
static bool is_in_use(const struct publisher *publisher, const struct entry *entry, const char *target)
{
    char quoted[HIVE_ADDRESS_BYTES + 2];
    snprintf(quoted, sizeof quoted, "\"%s\"", target);
    for (size_t i = 0; i < publisher->health->count; i++) {
        const struct live_drone *drone = publisher->health->drones[i];
        if (may_forward(drone) && (drone->table.version < entry->removed_version ||
                                   (drone->table.draining && strstr(drone->table.draining, quoted))))
            return true;
    }
    return !entry->removed_version;
}

bool publisher_delays_stop(struct publisher *publisher, const struct fsm_task *task, int64_t now_ms)
{
    struct entry *entry = is_leaving(task) ? find(publisher, task->number) : NULL;
    char target[HIVE_ADDRESS_BYTES];
    if (!entry)
        return false;
    if (!entry->delayed_ms)
        entry->delayed_ms = now_ms;
    publisher->is_stale |= !entry->removed_version;
    for (const cJSON *port = entry->publish->child; port && now_ms - entry->delayed_ms < DRAIN_MS;
         port = port->next)
        if (find_target(task, port->string, target) && is_in_use(publisher, entry, target)) {
            publisher->is_delaying = true;
            return true;
        }
    return false;
}
