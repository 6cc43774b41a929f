/* A link stays failed after its first failure, and then sends nothing but its cancellation. */
#include "cli/tasks/data_link.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "base/drone_label.h"
#include "base/json.h"
#include "base/usage.h"
#include "cli/progress.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "security/drone_pass.h"

#define POLL_MS   20
#define KEEP_MS   1000
#define CANCEL_MS 1000

const char *data_site_label(const struct data_site *site)
{
    return drone_label(site->drone_name, site->drone_hostname, site->drone);
}

int data_pause(int signals, int pause_ms, struct hive_error *error)
{
    struct pollfd signal = {.fd = signals, .events = POLLIN};
    return poll(&signal, 1, pause_ms) > 0 ? hive_error_set(error, -EINTR, "interrupted") : 0;
}

static void fail(struct data_link *link, int code, const char *reason)
{
    if (!link->result)
        link->result = hive_error_set(&link->error, code, "%s: %s", data_site_label(&link->site), reason);
}

static int outcome(const struct data_link *link, struct hive_error *error)
{
    return link->result ? hive_error_set(error, link->result, "%s", link->error.message) : 0;
}

static void show(struct data_link *link, const char *action, int64_t bytes)
{
    char done[HIVE_USAGE_TEXT_BYTES], total[HIVE_USAGE_TEXT_BYTES];
    if (link->progress && bytes != link->shown_bytes)
        *link->progress = true;
    link->shown_bytes = bytes;
    hive_usage_format_bytes(bytes, done);
    hive_usage_format_bytes(link->status.total_bytes, total);
    bool has_total = link->status.total_bytes > bytes;
    cli_progress(link->cli, "%s %s: %s%s%s", action, data_site_label(&link->site), done,
                 has_total ? " of " : "", has_total ? total : "");
}

/* ---- requests ---- */

static void take_answer(struct hive_http_response *response, void *context)
{
    struct data_link *link = context;
    struct hive_problem problem;
    if (response->status == 200)
        return;
    hive_problem_read(response, &problem);
    if (response->status == 404 && !*link->status.id)
        fail(link, -ENOTSUP, "this drone is too old to transfer data: upgrade it");
    else
        fail(link, response->status ? -EIO : -EHOSTUNREACH, problem.detail);
}

static void take_status(struct hive_http_response *response, void *context)
{
    struct data_link *link = context;
    struct hive_error error;
    take_answer(response, link);
    if (response->status != 200)
        return;
    if (hive_json_parse(response->body.data, response->body.size, transfer_status_fields, &link->status,
                        &error))
        fail(link, -EPROTO, error.message);
    else if (link->status.state == TRANSFER_FAILED)
        fail(link, -EIO, link->status.detail);
}

static void find_key(const struct data_link *link, char key[HIVE_TOKEN_BYTES])
{
    *key = '\0';
    if (*link->cli->target.token)
        hive_drone_key(link->cli->target.token, link->site.drone_name, key);
}

/* Lets the client's request make progress for up to `timeout_ms`. Returns false if the client has no request
 * or the link has failed, so that there is nothing more to wait for. */
static bool advance(struct data_link *link, struct hive_http_client *client, int timeout_ms)
{
    struct pollfd signal = {.fd = link->signals, .events = POLLIN};
    if (link->is_lost && *link->is_lost)
        fail(link, -EHOSTUNREACH, "this drone is lost");
    if (link->result || !client || !hive_http_client_pending(client))
        return false;
    hive_http_client_wait(client, &signal, 1, timeout_ms);
    if (signal.revents)
        link->result = data_pause(link->signals, 0, &link->error);
    return !link->result;
}

/* Prepares a request to the drone on the idle client, waits for the answer to the previous request, and
 * returns that client. The request is sent when the caller advances the client. Frees `path`. */
static struct hive_http_client *start(struct data_link *link, struct hive_http_request request, char *path,
                                      hive_http_done *done)
{
    char key[HIVE_TOKEN_BYTES], *url = hive_format("http://%s%s", link->site.drone, path);
    struct hive_http_client *previous = link->clients[link->turn];
    link->turn = 1 - link->turn;
    if (!link->clients[link->turn])
        link->clients[link->turn] = hive_http_client_create();
    find_key(link, key);
    char line[DRONE_PASS_LINE_BYTES];
    const char *const headers[] = {drone_pass_line(link->cli->target.token, link->site.drone, line), NULL};
    request.headers = headers;
    request.url = url;
    request.token = key;
    if (!request.timeout_ms) /* a busy disk can delay an answer */
        request.idle_timeout_ms = MAX(link->cli->timeout_ms, TRANSFER_IDLE_MS);
    link->requested_ms = hive_clock_monotonic_ms();
    hive_http_client_start(link->clients[link->turn], &request, done, link);
    free(url);
    free(path);
    while (advance(link, previous, KEEP_MS))
        continue;
    return link->clients[link->turn];
}

static void call(struct data_link *link, struct hive_http_request request, char *path, hive_http_done *done)
{
    struct hive_http_client *client = start(link, request, path, done);
    while (advance(link, client, KEEP_MS))
        continue;
}

static void refresh(struct data_link *link)
{
    call(link, (struct hive_http_request){.method = "GET"}, cli_path("/transfers/", link->status.id, ""),
         take_status);
}

int data_link_keep(struct data_link *link, struct hive_error *error)
{
    bool is_open = *link->status.id && link->status.state < TRANSFER_DONE;
    if (is_open && hive_clock_monotonic_ms() - link->requested_ms >= KEEP_MS)
        refresh(link);
    return outcome(link, error);
}

static void keep_partner(struct data_link *link)
{
    if (!link->result && link->partner)
        link->result = data_link_keep(link->partner, &link->error);
}

static int await_state(struct data_link *link, enum transfer_state state, struct hive_error *error)
{
    for (int pause_ms = 0; !link->result && link->status.state < state; pause_ms = POLL_MS) {
        link->result = data_pause(link->signals, pause_ms, &link->error);
        refresh(link);
        keep_partner(link);
        show(link, state == TRANSFER_DONE ? "verifying on" : "reading on", link->status.checked_bytes);
    }
    return outcome(link, error);
}

/* ---- the transfer ---- */

int data_link_open(struct data_link *link, const char *name, bool is_incoming, struct hive_error *error)
{
    struct transfer_order order = {.is_incoming = is_incoming};
    struct hive_buffer json = {0};
    memcpy(order.directory, link->site.directory, sizeof order.directory);
    snprintf(order.name, sizeof order.name, "%s", name);
    json_append_struct(&json, transfer_order_fields, &order);
    const struct hive_http_request request = {.method = "POST",
                                              .content_type = "application/json",
                                              .body = json.data,
                                              .body_bytes = json.size,
                                              .timeout_ms = link->cli->timeout_ms};
    call(link, request, hive_strdup("/transfers"), take_status);
    hive_buffer_finish(&json);
    return await_state(link, TRANSFER_COPYING, error);
}

static void disconnect(struct data_link *link)
{
    hive_http_client_destroy(link->clients[0]);
    hive_http_client_destroy(link->clients[1]);
    link->clients[0] = link->clients[1] = NULL;
}

void data_link_finish(struct data_link *link)
{
    disconnect(link);
    link->result = 0;
    link->signals = -1;
    if (*link->status.id && link->status.state < TRANSFER_DONE)
        call(link, (struct hive_http_request){.method = "DELETE", .timeout_ms = CANCEL_MS},
             cli_path("/transfers/", link->status.id, ""), take_answer);
    disconnect(link);
    hive_buffer_finish(&link->buffer);
}

int data_link_delete(struct data_link *link, const uint64_t *generation, struct hive_error *error)
{
    char *query = generation ? hive_format("?generation=%" PRIu64, *generation) : hive_strdup("");
    call(link, (struct hive_http_request){.method = "DELETE", .timeout_ms = link->cli->timeout_ms},
         cli_path("/copies/", link->site.directory, query), take_answer);
    free(query);
    return outcome(link, error);
}

static bool take_piece(const void *data, size_t bytes, void *context)
{
    struct data_link *link = context;
    hive_buffer_append(&link->buffer, data, bytes);
    return true;
}

int data_link_read(struct data_link *link, data_sink *sink, void *context, struct hive_error *error)
{
    const struct hive_http_request request = {.method = "GET", .piece = take_piece};
    struct hive_http_client *client =
        start(link, request, cli_path("/transfers/", link->status.id, "/archive"), take_answer);
    while (advance(link, client, KEEP_MS)) {
        link->result = sink(context, link->buffer.data, link->buffer.size, &link->error);
        link->offset += link->buffer.size;
        if (link->progress && link->buffer.size) /* a move may take long to fill its next part */
            *link->progress = true;
        hive_buffer_clear(&link->buffer);
        keep_partner(link);
        if (!link->partner)
            show(link, "copying from", (int64_t)link->offset);
    }
    return await_state(link, TRANSFER_DONE, error);
}

static void send_part(struct data_link *link)
{
    char key[HIVE_TOKEN_BYTES], *transfer = cli_path("/transfers/", link->status.id, "");
    char *path = hive_format("%s/archive?from=%" PRIu64, transfer, link->offset);
    struct hive_buffer encrypted = {0};
    find_key(link, key);
    if (*key) {
        struct hive_cipher *cipher = transfer_cipher_create(key, path);
        hive_buffer_reserve(&encrypted, link->buffer.size + HIVE_CIPHER_RECORD_BYTES / 2);
        hive_cipher_encrypt(cipher, link->buffer.data, link->buffer.size, &encrypted);
        hive_cipher_end(cipher, &encrypted);
        hive_cipher_destroy(cipher);
    }
    const struct hive_buffer *body = *key ? &encrypted : &link->buffer;
    const struct hive_http_request request = {.method = "PUT",
                                              .content_type = "application/octet-stream",
                                              .body = body->data,
                                              .body_bytes = body->size};
    struct hive_http_client *client = start(link, request, path, take_status);
    /* Each turn sends a piece, as far as the socket has room. */
    for (size_t sent = 0; sent <= body->size; sent += HIVE_CIPHER_RECORD_BYTES)
        advance(link, client, 0);
    link->offset += link->buffer.size;
    hive_buffer_clear(&link->buffer);
    hive_buffer_finish(&encrypted);
    free(transfer);
    show(link, "copying to", (int64_t)link->offset);
}

int data_link_write(void *context, const void *data, size_t bytes, struct hive_error *error)
{
    struct data_link *link = context;
    for (size_t at = 0, count; at < bytes && !link->result; at += count) {
        count = MIN(bytes - at, TRANSFER_PART_BYTES - link->buffer.size);
        hive_buffer_append(&link->buffer, (const char *)data + at, count);
        if (link->buffer.size == TRANSFER_PART_BYTES)
            send_part(link);
    }
    return outcome(link, error);
}

int data_link_commit(struct data_link *link, struct hive_error *error)
{
    if (link->buffer.size)
        send_part(link);
    send_part(link); /* an empty part ends the archive */
    return await_state(link, TRANSFER_DONE, error);
}
