/* An embedded queen is a node on the caller's loop. Its requests take the same way as those of any client, so
 * they reach the leader wherever it is, and a repeated write is applied once. */
#include "hive/queen.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#include "api/answer.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "node/node.h"
#include "node/options.h"
#include "options/words.h"
#include "queen/queen.h"
#include "queen/watch.h"

/* For a request, with all attempts. */
#define REQUEST_MS 10000

/* Each request has a connection to this queen, which could not answer thousands of them in time. So the
 * others wait until one of these has ended. */
#define REQUESTS_AT_ONCE 64

struct request {
    TAILQ_ENTRY(request) link;
    struct hive_queen *queen;
    struct hive_pending_call *call; /* NULL: it waits */
    char *path;                     /* owned, like the value */
    void *value;                    /* NULL: of hive_queen_get */
    size_t value_bytes;
    uint64_t if_index;
    int64_t since_ms; /* monotonic */
    hive_queen_done *done;
    void *context;
};

TAILQ_HEAD(requests, request);

struct watch {
    LIST_ENTRY(watch) link;
    struct hive_queen *queen;
    struct watcher *watcher;
    char *prefix;
    uint64_t after; /* all changes up to this index were reported */
    hive_queen_changed *changed;
    void *context;
};

struct hive_queen {
    char **arguments;     /* owned */
    char *data_directory; /* owned: a full path, since the program may change its working directory */
    struct cli_node options;
    struct node node;
    struct hive_http_client *client;
    uv_idle_t deliver;    /* active: there are changes to report */
    uint64_t start_index; /* of the state that it has read from its snapshot */
    bool is_stopping, is_closed;
    struct requests sent, waiting;
    size_t sent_count;
    LIST_HEAD(, watch) watches;
};

static const struct hive_command command = {.name = "hive", .options = cli_node_options};

/* ---- requests ---- */

static void free_request(struct request *request)
{
    hive_call_finish(request->call); /* the answer ends with it */
    free(request->path);
    free(request->value);
    free(request);
}

static void answer_first(struct requests *requests, const struct hive_queen_answer *result)
{
    struct request *request = TAILQ_FIRST(requests);
    TAILQ_REMOVE(requests, request, link);
    request->done(result, request->context);
    free_request(request);
}

/* On connections of their own, requests can overtake each other. So one that writes a key waits for those
 * before it, and those after it wait for it. */
static bool follows_sent(const struct hive_queen *queen, const struct request *request)
{
    const struct request *sent;
    TAILQ_FOREACH(sent, &queen->sent, link) {
        if ((sent->value || request->value) && strcmp(sent->path, request->path) == 0)
            return true;
    }
    return false;
}

/* After one request has found no leader: those that have waited for long would find none either, and much
 * later. They fail in their order, so that a program that repeats them writes its newest value last. */
static void take_hopeless(struct hive_queen *queen, struct requests *hopeless)
{
    int64_t since_ms = hive_clock_monotonic_ms() - REQUEST_MS / 2;
    struct request *request;
    while ((request = TAILQ_FIRST(&queen->waiting)) && request->since_ms <= since_ms &&
           !follows_sent(queen, request)) {
        TAILQ_REMOVE(&queen->waiting, request, link);
        TAILQ_INSERT_TAIL(hopeless, request, link);
    }
}

static void send_waiting(struct hive_queen *queen);

static void on_answer(enum hive_exit exit_status, struct hive_answer *http, const struct hive_error *error,
                      void *context)
{
    struct request *request = context;
    struct hive_queen *queen = request->queen;
    const char *etag = http->etag + (*http->etag == '"');
    bool has_value = !request->value && exit_status == HIVE_EXIT_OK;
    hive_buffer_append_text(&http->body, ""); /* an empty value is not NULL */
    struct hive_queen_answer result = {
        .status = exit_status,
        .value = has_value ? http->body.data : NULL,
        .value_bytes = has_value ? http->body.size : 0,
        .index = strtoull(etag, NULL, 10),
        .message = exit_status == HIVE_EXIT_OK ? "" : error->message,
    };
    TAILQ_REMOVE(&queen->sent, request, link);
    queen->sent_count--;
    struct requests hopeless = TAILQ_HEAD_INITIALIZER(hopeless);
    if (exit_status == HIVE_EXIT_UNAVAILABLE)
        take_hopeless(queen, &hopeless); /* before a callback can send them */
    request->done(&result, request->context);
    while (!TAILQ_EMPTY(&hopeless))
        answer_first(&hopeless, &result);
    free_request(request);
    send_waiting(queen);
}

static void send_request(struct request *request)
{
    struct hive_queen *queen = request->queen;
    const char *token = queen->options.config.token;
    struct hive_target target = {.addresses = hive_calloc(1, sizeof *target.addresses), .count = 1};
    struct hive_call call = {
        .method = "GET", .path = request->path, .timeout_ms = REQUEST_MS, .is_idempotent = true};
    char condition[64];
    const char *headers[] = {condition, NULL};
    snprintf(condition, sizeof condition, "If-Match: \"%" PRIu64 "\"", request->if_index);
    if (request->if_index == HIVE_NO_INDEX)
        snprintf(condition, sizeof condition, "If-None-Match: *");
    if (request->value)
        call = (struct hive_call){
            .method = "PUT",
            .path = request->path,
            .content_type = "application/octet-stream",
            .headers = request->if_index == HIVE_ANY_INDEX ? NULL : headers,
            .body = request->value,
            .body_bytes = request->value_bytes,
            .timeout_ms = REQUEST_MS,
            .is_keyed = true,
        };
    snprintf(target.addresses[0], sizeof target.addresses[0], "%s", queen->node.address);
    snprintf(target.token, sizeof target.token, "%s", token ? token : "");
    request->call = hive_call_start(queen->client, &target, &call, on_answer, request);
    hive_target_finish(&target);
}

static void send_waiting(struct hive_queen *queen)
{
    struct request *request;
    while ((request = TAILQ_FIRST(&queen->waiting)) && queen->sent_count < REQUESTS_AT_ONCE &&
           !follows_sent(queen, request)) {
        TAILQ_REMOVE(&queen->waiting, request, link);
        TAILQ_INSERT_TAIL(&queen->sent, request, link);
        queen->sent_count++;
        send_request(request);
    }
}

/* Takes ownership of the value. */
static void add_request(struct hive_queen *queen, const char *key, const struct request *request)
{
    /* A program that repeats every request that fails must not keep it from stopping. */
    if (queen->is_stopping) {
        free(request->value);
        return;
    }
    struct hive_buffer path = {0};
    struct request *copy = hive_malloc(sizeof *copy);
    hive_buffer_append_text(&path, "/kv/");
    hive_path_append(&path, key);
    *copy = *request;
    copy->queen = queen;
    copy->since_ms = hive_clock_monotonic_ms();
    copy->path = hive_buffer_take(&path);
    TAILQ_INSERT_TAIL(&queen->waiting, copy, link);
    send_waiting(queen);
}

void hive_queen_put(struct hive_queen *queen, const char *key, const void *value, size_t bytes,
                    uint64_t if_index, hive_queen_done *done, void *context)
{
    add_request(queen, key,
                &(struct request){.value = hive_memdup(value, bytes),
                                  .value_bytes = bytes,
                                  .if_index = if_index,
                                  .done = done,
                                  .context = context});
}

void hive_queen_get(struct hive_queen *queen, const char *key, hive_queen_done *done, void *context)
{
    add_request(queen, key, &(struct request){.done = done, .context = context});
}

/* ---- changes ---- */

static void report(struct watch *watch, struct fsm_bytes key, const struct fsm_bytes *value)
{
    if (answer_is_own_key(key.data, key.size))
        return;
    char *key_text = hive_memdup(key.data, key.size);
    char *value_text = value ? hive_memdup(value->data, value->size) : NULL; /* with a NUL at its end */
    watch->changed(key_text, value_text, value ? value->size : 0, watch->context);
    free(key_text);
    free(value_text);
}

static bool report_event(const struct watch_event *event, void *context)
{
    report(context, event->key, event->type == WATCH_PUT ? &event->value : NULL);
    return true;
}

static bool report_entry(const struct fsm_kv *entry, void *context)
{
    report(context, entry->key, &entry->value);
    return true;
}

static void report_all(const struct queen_answer *state, void *context)
{
    struct watch *watch = context;
    if (state->outcome != QUEEN_DONE)
        return;
    fsm_kv_each(state->fsm, (struct fsm_bytes){.data = watch->prefix, .size = strlen(watch->prefix)},
                (struct fsm_bytes){.data = ""}, report_entry, watch);
    watch->after = state->index;
}

/* Reports what there is for one watch, or a part of it. True: there may be more. */
static bool report_some(struct hive_queen *queen, struct watch *watch)
{
    uint64_t seen, before = watch->after;
    int code = watch_hub_read(queen_watch_hub(queen->node.queen), watch->watcher, before, report_event, watch,
                              &seen);
    if (code == -ESTALE)
        queen_read(queen->node.queen, true, report_all, watch);
    else if (code == 0)
        watch->after = seen;
    return watch->after != before;
}

static void deliver(uv_idle_t *idle)
{
    struct hive_queen *queen = idle->data;
    struct watch *watch;
    bool has_more = false;
    LIST_FOREACH(watch, &queen->watches, link) {
        has_more = report_some(queen, watch) || has_more;
    }
    if (!has_more)
        uv_idle_stop(idle);
}

static void wake(void *context)
{
    struct watch *watch = context;
    uv_idle_start(&watch->queen->deliver, deliver);
}

int hive_queen_watch(struct hive_queen *queen, const char *prefix, hive_queen_changed *changed, void *context,
                     struct hive_error *error)
{
    struct watch_hub *hub = queen_watch_hub(queen->node.queen);
    struct watch *watch = hive_calloc(1, sizeof *watch);
    uint64_t index = watch_hub_index(hub);
    /* The entries that a restarted queen applies again are of no use without the snapshot before them. */
    *watch = (struct watch){.queen = queen,
                            .prefix = hive_strdup(prefix),
                            .after = index == queen->start_index ? 0 : index,
                            .changed = changed,
                            .context = context};
    watch->watcher =
        watch_hub_join(hub, (struct fsm_bytes){.data = watch->prefix, .size = strlen(prefix)}, wake, watch);
    if (!watch->watcher) {
        free(watch->prefix);
        free(watch);
        return hive_error_set(error, -EBUSY, "this queen has %d watches, which is the limit", HIVE_WATCHERS);
    }
    LIST_INSERT_HEAD(&queen->watches, watch, link);
    wake(watch);
    return 0;
}

/* ---- its life ---- */

/* Reads the options as the program hive does. */
static int configure(struct hive_queen *queen, const char *const *options, struct hive_error *error)
{
    struct words arguments = {0};
    words_copy(&arguments, "hive", "--queen");
    words_copy_all(&arguments, options);
    queen->options = CLI_NODE_DEFAULTS;
    int code =
        hive_options_parse(&command, (int)arguments.count, arguments.items, &queen->options, NULL, error);
    if (code > 0)
        code = hive_error_set(error, -EINVAL, "an embedded queen takes no --help and no --version");
    if (!code)
        code = cli_node_configure(&queen->options, error);
    const char *directory = queen->options.config.data_directory;
    char *present = code || *directory == '/' ? NULL : getcwd(NULL, 0);
    if (present)
        queen->options.config.data_directory = queen->data_directory =
            hive_format("%s/%s", present, directory);
    free(present);
    queen->arguments = arguments.items; /* the options point into them */
    return code;
}

static void free_queen(struct hive_queen *queen)
{
    words_free(queen->arguments);
    free(queen->data_directory);
    cli_node_finish(&queen->options);
    free(queen);
}

int hive_queen_start(uv_loop_t *loop, const char *const *options, struct hive_queen **started,
                     struct hive_error *error)
{
    struct hive_queen *queen = hive_calloc(1, sizeof *queen);
    TAILQ_INIT(&queen->sent);
    TAILQ_INIT(&queen->waiting);
    int code = configure(queen, options, error);
    if (!code)
        code = node_prepare(&queen->options.config, error);
    if (!code)
        code = node_start(&queen->node, &queen->options.config, loop, error);
    if (code) {
        free_queen(queen);
        return code;
    }
    queen->start_index = watch_hub_index(queen_watch_hub(queen->node.queen));
    queen->client = hive_http_client_attach(loop);
    uv_idle_init(loop, &queen->deliver);
    queen->deliver.data = queen;
    *started = queen;
    return 0;
}

void hive_queen_on_failure(struct hive_queen *queen, hive_queen_failed *failed, void *context)
{
    queen_on_failure(queen->node.queen, failed, context);
}

const char *hive_queen_address(const struct hive_queen *queen)
{
    return queen->node.address;
}

static void on_closed(uv_handle_t *idle)
{
    struct hive_queen *queen = idle->data;
    queen->is_closed = true;
}

void hive_queen_stop(struct hive_queen *queen)
{
    struct request *request;
    struct watch *watch;
    if (!queen)
        return;
    queen->is_stopping = true;
    struct hive_queen_answer unavailable = {.status = HIVE_EXIT_UNAVAILABLE,
                                            .message = "this queen is stopping"},
                             unknown = unavailable;
    unknown.status = HIVE_EXIT_UNKNOWN;
    while ((request = TAILQ_FIRST(&queen->sent)))
        answer_first(&queen->sent, request->value ? &unknown : &unavailable);
    while (!TAILQ_EMPTY(&queen->waiting))
        answer_first(&queen->waiting, &unavailable);
    while ((watch = LIST_FIRST(&queen->watches))) {
        watch_hub_leave(queen_watch_hub(queen->node.queen), watch->watcher);
        LIST_REMOVE(watch, link);
        free(watch->prefix);
        free(watch);
    }
    hive_http_client_destroy(queen->client);
    uv_loop_t *loop = queen->node.loop;
    node_stop(&queen->node);
    uv_close((uv_handle_t *)&queen->deliver, on_closed); /* together with the last handles of the node */
    while (!queen->is_closed)
        uv_run(loop, UV_RUN_ONCE);
    free_queen(queen);
}
