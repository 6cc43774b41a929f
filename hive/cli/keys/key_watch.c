/* Follows GET /watch for one key, at the next queen whenever the stream ends. */
#include "cli/keys/key_watch.h"

#include <inttypes.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "http/event_stream.h"

#define SILENCE_MS     10000 /* queens send a keep-alive every 5 s */
#define PAUSE_STEP_MS  50
#define PAUSE_LIMIT_MS 2000

struct key_watch {
    const struct hive_target *target;
    int signals;
    char *key;
    uint64_t after;
    struct hive_http_client *client;
    struct event_stream stream;
    size_t turn;      /* selects the queen */
    int64_t pause_ms; /* before the next connection */
    bool has_changed;
};

static bool take_event(const struct event_stream_event *event, void *context)
{
    struct key_watch *watch = context;
    struct hive_buffer key = {0};
    cJSON *json = hive_json_parse_object(event->data, event->bytes, NULL);
    /* Events without a key report that changes were missed. */
    watch->has_changed |=
        !json || hive_json_bytes(json, "key", &key, NULL) || strcmp(key.data, watch->key) == 0;
    hive_buffer_finish(&key);
    cJSON_Delete(json);
    return true;
}

static bool take_piece(const void *data, size_t bytes, void *context)
{
    struct key_watch *watch = context;
    watch->pause_ms = 0;
    return event_stream_feed(&watch->stream, data, bytes, take_event, watch);
}

static void open_stream(struct key_watch *watch);

static void on_end(struct hive_http_response *response, void *context)
{
    struct key_watch *watch = context;
    (void)response;
    if (*event_stream_last_id(&watch->stream))
        watch->after = strtoull(event_stream_last_id(&watch->stream), NULL, 10);
    if (watch->pause_ms < PAUSE_LIMIT_MS)
        watch->pause_ms += PAUSE_STEP_MS;
    watch->turn++;
    open_stream(watch);
}

static void open_stream(struct key_watch *watch)
{
    struct hive_buffer url = {0};
    hive_buffer_format(&url, "http://%s/watch?after=%" PRIu64 "&prefix=",
                       watch->target->addresses[watch->turn % watch->target->count], watch->after);
    hive_path_append(&url, watch->key);
    const struct hive_http_request request = {.method = "GET",
                                              .url = url.data,
                                              .token = watch->target->token,
                                              .delay_ms = watch->pause_ms,
                                              .idle_timeout_ms = SILENCE_MS,
                                              .piece = take_piece};
    event_stream_finish(&watch->stream);
    hive_http_client_start(watch->client, &request, on_end, watch);
    hive_buffer_finish(&url);
}

struct key_watch *key_watch_create(const struct hive_target *target, const sigset_t *signals)
{
    struct key_watch *watch = hive_malloc(sizeof *watch);
    *watch = (struct key_watch){.target = target,
                                .signals = signalfd(-1, signals, SFD_CLOEXEC),
                                .key = hive_strdup(""),
                                .client = hive_http_client_create()};
    return watch;
}

void key_watch_destroy(struct key_watch *watch)
{
    hive_http_client_destroy(watch->client);
    event_stream_finish(&watch->stream);
    if (watch->signals >= 0)
        close(watch->signals);
    free(watch->key);
    free(watch);
}

void key_watch_choose(struct key_watch *watch, const char *key, uint64_t after)
{
    if (strcmp(watch->key, key) == 0)
        return;
    hive_http_client_destroy(watch->client); /* closes the stream */
    free(watch->key);
    watch->client = hive_http_client_create();
    watch->key = hive_strdup(key);
    watch->after = after;
    if (*key)
        open_stream(watch);
}

bool key_watch_wait(struct key_watch *watch, int64_t wait_ms)
{
    struct pollfd signals = {.fd = watch->signals, .events = POLLIN};
    int64_t until_ms = hive_clock_boot_ms() + wait_ms;
    watch->has_changed = false;
    for (; wait_ms > 0 && !watch->has_changed && !signals.revents; wait_ms = until_ms - hive_clock_boot_ms())
        hive_http_client_wait(watch->client, &signals, 1, (int)wait_ms);
    return watch->has_changed;
}
