/* One part of the input is under way at a time, and is repeated until the drone accepts it. */
#include "cli/tasks/attachment.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "hive/encoding.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "hive/signature.h"

#define RENEW_MS   3000
#define PART_BYTES ((size_t)256 * 1024)

struct destination {
    int attempt; /* 0 until the task has an attempt */
    char url[2 * HIVE_ADDRESS_BYTES + HIVE_ID_BYTES + HIVE_CLUSTER_ID_BYTES], key[HIVE_TOKEN_BYTES];
};

struct cli_attachment {
    const struct cli *cli;
    const char *id;
    pthread_t thread;
    int wake;
    atomic_bool is_ending;
    pthread_mutex_t lock; /* protects `destination` */
    struct destination destination;

    /* The rest belongs to the thread. */
    struct hive_http_client *client;
    bool is_reading, has_ended, has_part; /* an empty part signals the end of the input */
    struct hive_buffer part;
    uint64_t from;
    int attempt; /* the attempt that has accepted input, or 0 */
    bool is_accepted;
};

static _Noreturn void give_up(const struct cli_attachment *attachment, const char *reason)
{
    fprintf(stderr, "hive: cannot send the input to %s: %s\n", attachment->id, reason);
    _exit(CLI_NO_RESULT);
}

/* Reads the standard input that is available now into the next part to send, without waiting for more. */
static void read_part(struct cli_attachment *attachment)
{
    struct hive_buffer *part = &attachment->part;
    while (!attachment->has_ended && part->size < PART_BYTES &&
           poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 0) > 0) {
        size_t room = PART_BYTES - part->size;
        ssize_t bytes = read(STDIN_FILENO, hive_buffer_reserve(part, room), room);
        if (bytes > 0)
            part->size += (size_t)bytes;
        else if (bytes == 0 || errno == EBADF) /* as under nohup */
            attachment->has_ended = true;
        else if (errno != EINTR && errno != EAGAIN)
            give_up(attachment, strerror(errno));
    }
    attachment->has_part = part->size || attachment->has_ended;
}

/* Returns the JSON body of the next request, with the pending part of the input if there is one. Input can
 * contain secrets, so it is encrypted with `key` unless that is empty. The caller frees the body. */
static char *build_body(const struct cli_attachment *attachment, const char *key)
{
    struct hive_buffer body = {0}, sealed = {0};
    if (!attachment->has_part)
        return hive_strdup("{}");
    hive_buffer_format(&body, "{\"from\":%" PRIu64 ",\"input_encoding\":\"base64\",\"input\":\"",
                       attachment->from);
    hive_base64_append(&body, attachment->part.data, attachment->part.size);
    hive_buffer_append_text(&body, "\"}");
    if (*key) {
        hive_seal(key, body.data, body.size, &sealed);
        hive_buffer_clear(&body);
        hive_buffer_format(&body, "{\"sealed\":\"%s\"}", sealed.data);
        hive_buffer_finish(&sealed);
    }
    return hive_buffer_take(&body);
}

static void take_answer(struct hive_http_response *response, void *context)
{
    struct cli_attachment *attachment = context;
    struct hive_problem problem;
    attachment->is_accepted = response->status == 200;
    if (attachment->has_part && response->status == 500 && hive_problem_read(response, &problem))
        give_up(attachment, problem.detail);
}

static void send_request(struct cli_attachment *attachment, const struct destination *destination)
{
    char *body = build_body(attachment, destination->key);
    struct hive_http_request request = {.method = "POST",
                                        .url = destination->url,
                                        .token = destination->key,
                                        .content_type = "application/json",
                                        .body = body,
                                        .body_bytes = strlen(body),
                                        .timeout_ms = 2 * CLI_TIMEOUT_MS};
    hive_http_client_start(attachment->client, &request, take_answer, attachment);
    free(body);
    while (hive_http_client_pending(attachment->client) && !attachment->is_ending) {
        hive_http_client_wait(attachment->client, &(struct pollfd){.fd = attachment->wake, .events = POLLIN},
                              1, RENEW_MS);
        eventfd_read(attachment->wake, &(eventfd_t){0});
    }
}

/* Records that this attempt has accepted the pending part of the input, and prepares for the next part. */
static void advance(struct cli_attachment *attachment, int attempt)
{
    attachment->attempt = attempt;
    attachment->from += attachment->part.size;
    attachment->is_reading = attachment->part.size > 0;
    attachment->has_part = false;
    hive_buffer_clear(&attachment->part);
}

static void *run(void *context)
{
    struct cli_attachment *attachment = context;
    attachment->client = hive_http_client_create();
    for (int pause_ms = 0; !attachment->is_ending;) {
        bool wants_part = attachment->is_reading && !attachment->has_part;
        struct pollfd events[] = {{.fd = attachment->wake, .events = POLLIN},
                                  {.fd = wants_part ? STDIN_FILENO : -1, .events = POLLIN}};
        pause_ms = attachment->has_part ? cli_longer_pause(pause_ms) : 0;
        poll(events, 2, attachment->has_part || (wants_part && attachment->has_ended) ? pause_ms : RENEW_MS);
        eventfd_read(attachment->wake, &(eventfd_t){0});
        if (wants_part)
            read_part(attachment);
        pthread_mutex_lock(&attachment->lock);
        struct destination destination = attachment->destination;
        pthread_mutex_unlock(&attachment->lock);
        if (!destination.attempt || attachment->is_ending)
            continue;
        if (attachment->attempt && attachment->attempt != destination.attempt)
            give_up(attachment, "it was started again, and the input cannot be repeated");
        send_request(attachment, &destination);
        if (attachment->has_part && attachment->is_accepted)
            advance(attachment, destination.attempt);
    }
    hive_http_client_destroy(attachment->client);
    return NULL;
}

struct cli_attachment *cli_attachment_create(const struct cli *cli, const char *id, bool with_input)
{
    struct cli_attachment *attachment = hive_calloc(1, sizeof *attachment);
    attachment->cli = cli;
    attachment->id = id;
    attachment->is_reading = with_input;
    pthread_mutex_init(&attachment->lock, NULL);
    attachment->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int code = attachment->wake < 0 ? errno : pthread_create(&attachment->thread, NULL, run, attachment);
    if (code)
        _exit((int)cli_fail(CLI_NO_RESULT, "cannot wait for %s: %s", id, strerror(code)));
    return attachment;
}

void cli_attachment_follow(struct cli_attachment *attachment, const struct reader *reader)
{
    struct destination destination = {.attempt = reader->attempt};
    if (destination.attempt == attachment->destination.attempt)
        return;
    snprintf(destination.url, sizeof destination.url, "http://%s/tasks/%s/input?attempt=%d&cluster=%s",
             reader->drone, attachment->id, reader->attempt, reader->cluster);
    if (*attachment->cli->target.token)
        hive_drone_key(attachment->cli->target.token, reader->drone_name, destination.key);
    pthread_mutex_lock(&attachment->lock);
    attachment->destination = destination;
    pthread_mutex_unlock(&attachment->lock);
    eventfd_write(attachment->wake, 1);
}

void cli_attachment_destroy(struct cli_attachment *attachment)
{
    attachment->is_ending = true;
    eventfd_write(attachment->wake, 1);
    pthread_join(attachment->thread, NULL);
    pthread_mutex_destroy(&attachment->lock);
    close(attachment->wake);
    hive_buffer_finish(&attachment->part);
    free(attachment);
}
