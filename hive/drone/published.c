/* The relays run on a loop of their own, so that neither traffic nor the drone's disk delays the other. */
#include "drone/published.h"

#include <errno.h>
#include <pthread.h>
#include <sys/param.h>
#include <sys/resource.h>

#include "base/json.h"
#include "drone/shared_port.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/mailbox.h"
#include "hive/memory.h"
#include "relay/relay.h"
#include "reports/drone_features.h"
#include "supervisor/task_directory.h"

#define TABLE_FILE "published"
#define STEP_MS    100
/* Another drone may have bound a port and not offer it yet, so only a lasting failure is reported. */
#define QUIET_STEPS 5
#define CONNECT_MS  1500 /* includes one retransmission */
#define WAIT_MS     10000
#define IDLE_MS     30000
#define STOP_MS     1000
#define CONNECTIONS 16384
/* A connection has two descriptors, and all connections together get a quarter of the limit. */
#define DESCRIPTOR_SHARE 8

struct port {
    struct port *next;
    char cluster[HIVE_CLUSTER_ID_BYTES], listen[HIVE_ADDRESS_BYTES], name[HIVE_NAME_BYTES];
    struct shared_port shared;
    struct relay *relay;
    /* True if the table lists the port. A port that is not listed is kept until its connections have
     * ended. */
    bool is_listed;
    bool is_unreached; /* see relay_probe */
    int64_t failed_steps;
};

/* What identifies a table. */
struct version {
    char cluster[HIVE_CLUSTER_ID_BYTES], digest[DRONE_PUBLISHED_BYTES];
    int64_t term, index;
};

struct published {
    char *directory;
    struct version version;
    struct hive_mailbox *mailbox; /* NULL until the relays' thread is started */
    struct hive_mail stop;
    pthread_t thread;
    pthread_mutex_t lock; /* guards the next three members */
    struct hive_error problem;
    struct hive_buffer unopened, unreached;

    /* ---- used only by the relays' thread ---- */

    uv_loop_t loop;
    uv_timer_t timer;
    struct port *ports;
    size_t room;
    struct hive_error table_problem;
    uint64_t stop_ms; /* the time at which stopping closes the last connections, or 0 */
};

struct change {
    struct hive_mail mail;
    struct published *published;
    cJSON *table; /* the new table, or NULL if the table stays */
    published_reply *reply;
    void *context;
};

/* ---- the relays' thread ---- */

/* Keeps a listed port listening, and probes its targets. Sets `problem` if the targets accept no connections,
 * or if binding has failed for some time. */
static void open_port(struct port *port, struct hive_error *problem)
{
    int code;
    const char *target = relay_failing_target(port->relay, &code);
    if (target)
        hive_error_set(problem, 0, "no instance of %s accepts connections: %s: %s", port->name, target,
                       uv_strerror(code));
    port->is_unreached = !relay_probe(port->relay);
    int result = shared_port_step(&port->shared);
    if (!result)
        result = relay_listen(port->relay, port->shared.listener);
    port->failed_steps = result && result != -EINPROGRESS ? port->failed_steps + 1 : 0;
    if (port->failed_steps > QUIET_STEPS)
        hive_error_set(problem, result, "cannot publish %s at %s: %s", port->name, port->listen,
                       strerror(-result));
}

static void add_word(struct hive_buffer *words, const char *word)
{
    if (words->size + 1 + strlen(word) < DRONE_UNOPENED_BYTES)
        hive_buffer_format(words, "%s%s", words->size ? " " : "", word);
}

static void set_problem(struct published *published, const struct hive_error *problem)
{
    if (*problem->message && strcmp(problem->message, published->problem.message) != 0)
        hive_log_warning("a published port is not served", LOG_S("reason", problem->message));
    pthread_mutex_lock(&published->lock);
    published->problem = *problem;
    published->unopened.size = published->unreached.size = 0;
    for (const struct port *port = published->ports; port; port = port->next) {
        if (port->is_listed && port->failed_steps > QUIET_STEPS)
            add_word(&published->unopened, port->listen);
        if (port->is_listed && port->is_unreached)
            add_word(&published->unreached, port->listen);
    }
    pthread_mutex_unlock(&published->lock);
}

static void close_unlisted(struct published *published)
{
    bool is_overdue = published->stop_ms && uv_now(&published->loop) >= published->stop_ms;
    for (struct port **link = &published->ports, *port; (port = *link);) {
        if (!port->is_listed) {
            relay_stop_listening(port->relay);
            relay_set_targets(port->relay, NULL, 0);
            shared_port_close(&port->shared);
        }
        if (port->is_listed || (relay_has_connections(port->relay) && !is_overdue)) {
            link = &port->next;
            continue;
        }
        *link = port->next;
        relay_destroy(port->relay);
        free(port);
    }
}

/* Closes the ports that the table no longer lists, opens the listed ones, and records their problems. Repeats
 * every STEP_MS while there are ports. */
static void step(uv_timer_t *timer)
{
    struct published *published = timer->data;
    struct hive_error problem = published->table_problem;
    close_unlisted(published);
    if (!published->room)
        hive_error_set(&problem, 0, "the published ports have reached their limit of connections");
    for (struct port *port = published->ports; port; port = port->next)
        if (port->is_listed)
            open_port(port, &problem);
    set_problem(published, &problem);
    if (published->ports)
        uv_timer_start(timer, step, STEP_MS, 0);
    else if (published->stop_ms)
        uv_stop(&published->loop);
}

static struct port *find_or_add(struct published *published, const char *cluster, const char *listen)
{
    struct port *port;
    for (port = published->ports; port; port = port->next)
        if (strcmp(port->listen, listen) == 0 && strcmp(port->cluster, cluster) == 0)
            return port;
    port = hive_calloc(1, sizeof *port);
    snprintf(port->cluster, sizeof port->cluster, "%s", cluster);
    snprintf(port->listen, sizeof port->listen, "%s", listen);
    shared_port_init(&port->shared, cluster, listen);
    port->relay = relay_create(&(struct relay_config){.loop = &published->loop,
                                                      .connect_ms = CONNECT_MS,
                                                      .wait_ms = WAIT_MS,
                                                      .idle_ms = IDLE_MS,
                                                      .room = &published->room});
    port->next = published->ports;
    published->ports = port;
    return port;
}

static void set_targets(struct port *port, const cJSON *row)
{
    const cJSON *ready = hive_json_find(row, "targets"), *backups = hive_json_find(row, "backups"), *address;
    size_t count = 0, most = (size_t)cJSON_GetArraySize(ready) + (size_t)cJSON_GetArraySize(backups);
    struct relay_target *targets = hive_calloc(most + 1, sizeof *targets);
    cJSON_ArrayForEach(address, ready) {
        targets[count++] = (struct relay_target){.address = address->valuestring};
    }
    cJSON_ArrayForEach(address, backups) {
        targets[count++] = (struct relay_target){.address = address->valuestring, .is_backup = true};
    }
    relay_set_targets(port->relay, targets, count);
    free(targets);
}

/* Makes the ports and their targets match `table`. NULL is a table without ports. */
static void take_table(struct published *published, const cJSON *table)
{
    const cJSON *row, *rows = cJSON_GetObjectItemCaseSensitive(table, "listeners");
    for (struct port *port = published->ports; port; port = port->next)
        port->is_listed = false;
    cJSON_ArrayForEach(row, rows) {
        struct port *port = find_or_add(published, json_text(table, "cluster"), json_text(row, "address"));
        snprintf(port->name, sizeof port->name, "%s", json_text(row, "name"));
        port->is_listed = true;
        set_targets(port, row);
    }
    hive_error_set(&published->table_problem, 0, "%s", json_text(table, "detail"));
    step(&published->timer);
}

static void add_address(const char *address, void *context)
{
    cJSON_AddItemToArray(context, cJSON_CreateString(address));
}

static void on_change(void *context)
{
    struct change *change = context;
    cJSON *draining = cJSON_CreateArray();
    if (change->table)
        take_table(change->published, change->table);
    for (const struct port *port = change->published->ports; port; port = port->next)
        relay_each_draining(port->relay, add_address, draining);
    char *text = hive_json_print_and_delete(draining);
    if (change->reply)
        change->reply(text, change->context);
    free(text);
    cJSON_Delete(change->table);
    free(change);
}

static void on_stop(void *context)
{
    struct published *published = context;
    published->stop_ms = uv_now(&published->loop) + STOP_MS;
    take_table(published, NULL);
}

static void *run(void *loop)
{
    uv_run(loop, UV_RUN_DEFAULT);
    return NULL;
}

/* ---- the node's thread ---- */

static void close_loop(struct published *published)
{
    hive_mailbox_close(published->mailbox);
    published->mailbox = NULL;
    uv_close((uv_handle_t *)&published->timer, NULL);
    uv_run(&published->loop, UV_RUN_DEFAULT);
    uv_loop_close(&published->loop);
}

static int start_thread(struct published *published)
{
    struct rlimit limit;
    int result = getrlimit(RLIMIT_NOFILE, &limit) ? -EINVAL : uv_loop_init(&published->loop);
    if (result)
        return result;
    published->room = MIN(limit.rlim_cur / DESCRIPTOR_SHARE, CONNECTIONS);
    published->mailbox = hive_mailbox_open(&published->loop);
    uv_timer_init(&published->loop, &published->timer);
    published->timer.data = published;
    result = -pthread_create(&published->thread, NULL, run, &published->loop);
    if (result)
        close_loop(published);
    return result;
}

static bool are_addresses(const cJSON *list)
{
    const cJSON *item;
    struct hive_address address;
    cJSON_ArrayForEach(item, list) {
        if (!cJSON_IsString(item) || hive_address_parse(item->valuestring, &address, NULL))
            return false;
    }
    return cJSON_IsArray(list);
}

static int check_table(const cJSON *table, struct version *version, struct hive_error *error)
{
    const cJSON *rows, *row;
    char listen[HIVE_ADDRESS_BYTES];
    if (hive_json_int(table, "term", 0, INT64_MAX, &version->term, error) ||
        hive_json_int(table, "index", 0, INT64_MAX, &version->index, error) ||
        hive_json_array(table, "listeners", &rows, error))
        return -EINVAL;
    snprintf(version->cluster, sizeof version->cluster, "%s", json_text(table, "cluster"));
    snprintf(version->digest, sizeof version->digest, "%s", json_text(table, "digest"));
    if (version->digest[strspn(version->digest, "0123456789abcdef")])
        return hive_error_set(error, -EINVAL, "\"digest\" must have hexadecimal digits");
    cJSON_ArrayForEach(row, rows) {
        const char *address = json_text(row, "address");
        if (relay_parse_listen(address, listen) || strcmp(address, listen) != 0 ||
            !are_addresses(hive_json_find(row, "targets")) || !are_addresses(hive_json_find(row, "backups")))
            return hive_error_set(error, -EINVAL,
                                  "each of \"listeners\" needs an \"address\", \"targets\" and \"backups\"");
    }
    return 0;
}

/* Saves the table of published ports. The file is not synced, because the leader sends the table again after
 * a crash of the machine. */
static void save(const struct published *published, const cJSON *table)
{
    char *text = cJSON_PrintUnformatted(table);
    int result = task_directory_write(published->directory, TABLE_FILE, text, strlen(text));
    if (result)
        hive_log_warning("cannot save the published ports", LOG_S("reason", strerror(-result)));
    free(text);
}

int published_set(struct published *published, const cJSON *table, published_reply *reply, void *context,
                  struct hive_error *error)
{
    struct version version, *last = &published->version;
    if (check_table(table, &version, error))
        return -EINVAL;
    int result = published->directory && !published->mailbox ? start_thread(published) : 0;
    if (result)
        return hive_error_set(error, -EIO, "cannot start the relay: %s", strerror(-result));
    bool is_new = strcmp(version.cluster, last->cluster) != 0 || version.term != last->term ||
                  version.index > last->index ||
                  (version.index == last->index && strcmp(version.digest, last->digest) != 0);
    if (is_new)
        *last = version;
    struct change *change = hive_malloc(sizeof *change);
    *change = (struct change){.mail = {.deliver = on_change, .context = change},
                              .published = published,
                              .reply = reply,
                              .context = context};
    if (is_new && published->directory) {
        change->table = cJSON_Duplicate(table, true);
        save(published, table);
    }
    if (published->mailbox)
        hive_mailbox_post(published->mailbox, &change->mail);
    else
        on_change(change);
    return 0;
}

static void load(struct published *published)
{
    struct hive_buffer text = {0};
    struct hive_error error;
    char *path = hive_format("%s/" TABLE_FILE, published->directory);
    int result = hive_file_read(path, (size_t)HIVE_BODY_BYTES, &text, &error);
    cJSON *table = result ? NULL : hive_json_parse_object(text.data, text.size, &error);
    if (result != -ENOENT && (!table || published_set(published, table, NULL, NULL, &error)))
        hive_log_warning("the published ports wait for a leader", LOG_S("file", path),
                         LOG_S("reason", error.message));
    cJSON_Delete(table);
    hive_buffer_finish(&text);
    free(path);
}

struct published *published_create(const char *directory)
{
    struct published *published = hive_calloc(1, sizeof *published);
    pthread_mutex_init(&published->lock, NULL);
    published->directory = hive_strdup(directory);
    if (directory)
        load(published);
    return published;
}

void published_destroy(struct published *published)
{
    if (!published)
        return;
    if (published->mailbox) {
        published->stop = (struct hive_mail){.deliver = on_stop, .context = published};
        hive_mailbox_post(published->mailbox, &published->stop);
        pthread_join(published->thread, NULL);
        close_loop(published);
    }
    pthread_mutex_destroy(&published->lock);
    hive_buffer_finish(&published->unopened);
    hive_buffer_finish(&published->unreached);
    free(published->directory);
    free(published);
}

static void append_words(struct hive_buffer *json, const char *name, const struct hive_buffer *words)
{
    if (words->size)
        json_append_text(json, name, words->data);
}

void published_append(struct published *published, struct hive_buffer *json)
{
    if (*published->version.digest)
        hive_buffer_format(json, ",\"published\":\"%s\"", published->version.digest);
    pthread_mutex_lock(&published->lock);
    append_words(json, "unopened", &published->unopened);
    append_words(json, "unreached", &published->unreached);
    pthread_mutex_unlock(&published->lock);
}

void published_problem(struct published *published, struct hive_error *problem)
{
    pthread_mutex_lock(&published->lock);
    *problem = published->problem;
    pthread_mutex_unlock(&published->lock);
}
