/* With ?forward=0, a follower redirects the client instead of passing the request on, as in the Raft
 * paper. */
#include "write_client.h"

#include <inttypes.h>
#include <stdlib.h>

#include "hive/clock.h"
#include "reports/replication_events.h"

#define TIMEOUT_MS 10000 /* well above the queens' own limit for a write */

/* Adds an event of the write to the model's story. `response` is NULL for the event of the request. */
static void add_event(const struct pending_write *write, enum hive_event_kind kind,
                      const struct hive_http_response *response, const char *reason)
{
    struct poller *poller = write->client->poller;
    struct hive_event event = {.time_us = hive_clock_monotonic_us() + hive_clock_offset_ms() * 1000,
                               .kind = kind};
    EVENT_VALUE(&event) = write->value;
    if (kind == HIVE_EVENT_WRITE_DONE)
        EVENT_ENTRY_INDEX(&event) = strtoull(response->etag + (*response->etag == '"'), NULL, 10);
    else if (response)
        EVENT_HTTP_STATUS(&event) = (uint64_t)response->status;
    snprintf(event.node, sizeof event.node, "%.*s", (int)sizeof event.node - 1, write->address);
    snprintf(event.reason, sizeof event.reason, "%.*s", (int)sizeof event.reason - 1, reason);
    model_set_time(poller->model, hive_clock_monotonic_ms(), hive_clock_unix_ms());
    model_take_write_event(poller->model, &event);
    poller->has_news = true;
    poller_speed_up(poller, poller->model->now_ms);
}

/* Returns the known queen that the Location header of a redirect names, or NULL. */
static const struct node *find_target(const struct model *model, const char *location)
{
    char address[HIVE_ADDRESS_BYTES];
    const char *host = strstr(location, "://");
    if (!host)
        return NULL;
    host += strlen("://");
    snprintf(address, sizeof address, "%.*s", (int)strcspn(host, "/"), host);
    return model_node(model, address);
}

static void send_request(struct pending_write *write);

static void take_answer(struct hive_http_response *response, void *context)
{
    struct pending_write *write = context;
    uint64_t status = (uint64_t)response->status;
    const struct node *leader = find_target(write->client->poller->model, response->location);
    struct hive_problem problem;
    if (status == 307 && leader && !write->is_redirected) {
        add_event(write, HIVE_EVENT_WRITE_REDIRECTED, response, "");
        write->is_redirected = true;
        memcpy(write->address, leader->address, sizeof write->address);
        send_request(write);
        return;
    }
    hive_problem_read(response, &problem);
    bool lacks_leader = status == 307 || strcmp(problem.type, "no-leader") == 0;
    bool is_unknown = status ? status >= 500 && status != 503 : response->was_sent;
    if (status == 200 || status == 201)
        add_event(write, HIVE_EVENT_WRITE_DONE, response, "");
    else if (is_unknown)
        add_event(write, HIVE_EVENT_WRITE_UNKNOWN, response, "");
    else
        add_event(write, HIVE_EVENT_WRITE_REFUSED, response,
                  lacks_leader ? "it knows no leader" : problem.detail);
    write->client = NULL;
}

static void send_request(struct pending_write *write)
{
    const struct poller *poller = write->client->poller;
    char url[HIVE_ADDRESS_BYTES + 64], value[24];
    snprintf(url, sizeof url, "http://%s/kv/%s?forward=0", write->address, LOAD_FOLLOWED_KEY);
    snprintf(value, sizeof value, "%" PRIu64, write->value);
    const struct hive_http_request request = {.method = "PUT",
                                              .url = url,
                                              .token = poller->source->token,
                                              .body = value,
                                              .body_bytes = strlen(value),
                                              .timeout_ms = TIMEOUT_MS};
    add_event(write, HIVE_EVENT_WRITE_SENT, NULL, "");
    hive_http_client_start(poller->client, &request, take_answer, write);
}

/* Returns the value for the next write: one more than the highest in the story. The queens also report the
 * writes of other dashboards, so a number is not used twice. */
static uint64_t next_value(const struct hive_story *story)
{
    uint64_t value = 0;
    for (size_t i = 0; i < story->count; i++) {
        const struct hive_event *event = &story->items[i];
        if ((event->kind == HIVE_EVENT_WRITE_SENT || event->kind == HIVE_EVENT_APPENDED) &&
            EVENT_VALUE(event) > value)
            value = EVENT_VALUE(event);
    }
    return value + 1;
}

bool write_client_send(struct write_client *client, const char *address)
{
    for (struct pending_write *write = client->writes; write < client->writes + WRITE_CLIENT_WRITES;
         write++) {
        if (write->client)
            continue;
        *write = (struct pending_write){.client = client, .value = next_value(&client->poller->model->story)};
        snprintf(write->address, sizeof write->address, "%s", address);
        send_request(write);
        return true;
    }
    return false;
}

void write_client_finish(struct write_client *client)
{
    for (size_t i = 0; i < WRITE_CLIENT_WRITES; i++)
        if (client->writes[i].client)
            hive_http_client_forget(client->poller->client, &client->writes[i]);
}
