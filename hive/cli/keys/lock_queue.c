/* A ticket is a key hive/waiters/DIGEST/RANDOM. Tickets are ordered by the ids of their leases, which are log
 * indexes. DIGEST is a hash of the lock's key, since that key may contain slashes and may already have the
 * greatest allowed length. */
#include "cli/keys/lock_queue.h"

#include <inttypes.h>
#include <unistd.h>

#include "base/lock_keys.h"
#include "hive/clock.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "hive/signature.h"

#define DIGITS        20
#define TICKET_TTL_MS 10000

_Static_assert(sizeof LOCK_TICKETS + DIGITS + 1 + DIGITS <= LOCK_TICKET_BYTES, "a ticket fits");

void lock_queue_init(struct lock_queue *queue, struct hive_target *target, const char *key, int64_t ttl_ms)
{
    char digest[HIVE_DIGEST_BYTES], host[HIVE_NAME_BYTES] = "";
    hive_digest(key, strlen(key), digest);
    *queue = (struct lock_queue){
        .target = target, .key = key, .ttl_ms = ttl_ms < TICKET_TTL_MS ? ttl_ms : TICKET_TTL_MS};
    gethostname(host, sizeof host - 1);
    snprintf(queue->process, sizeof queue->process, "%s (pid %d)", *host ? host : "unknown", (int)getpid());
    queue->prefix_bytes = snprintf(queue->ticket, sizeof queue->ticket, LOCK_TICKETS "%.*s/", DIGITS, digest);
    hive_random_hex(queue->ticket + queue->prefix_bytes, DIGITS);
}

struct ticket {
    char key[LOCK_TICKET_BYTES];
    uint64_t lease;
};

struct listing {
    struct ticket *tickets;
    size_t count;
    uint64_t index; /* the log index of the first page */
    char *next;     /* where the next page begins, or NULL after the last page */
};

static void add_page(struct listing *listing, const struct hive_answer *answer)
{
    cJSON *page = hive_json_parse_object(answer->body.data ? answer->body.data : "", answer->body.size, NULL);
    const cJSON *entry;
    cJSON_ArrayForEach(entry, cJSON_GetObjectItemCaseSensitive(page, "entries")) {
        const char *key;
        int64_t lease;
        /* A key without a lease is skipped, since it would block the queue for ever. */
        if (hive_json_string(entry, "key", &key, NULL) ||
            hive_json_int(entry, "lease", 1, INT64_MAX, &lease, NULL))
            continue;
        listing->tickets = hive_realloc(listing->tickets, listing->count + 1, sizeof *listing->tickets);
        struct ticket *ticket = &listing->tickets[listing->count++];
        snprintf(ticket->key, sizeof ticket->key, "%s", key);
        ticket->lease = (uint64_t)lease;
    }
    free(listing->next);
    listing->next = hive_strdup(cJSON_GetStringValue(hive_json_find(page, "next")));
    if (!listing->index)
        listing->index = strtoull(answer->etag + (*answer->etag == '"'), NULL, 10);
    cJSON_Delete(page);
}

static void find_place(struct lock_queue *queue, const struct listing *listing)
{
    uint64_t newest = 0;
    queue->index = listing->index;
    queue->lease = 0;
    for (size_t i = 0; i < listing->count; i++)
        if (strcmp(listing->tickets[i].key, queue->ticket) == 0)
            queue->lease = listing->tickets[i].lease;
    queue->ahead = 0;
    for (size_t i = 0; i < listing->count; i++) {
        const struct ticket *ticket = &listing->tickets[i];
        if (queue->lease && ticket->lease >= queue->lease)
            continue;
        queue->ahead++;
        if (ticket->lease > newest) {
            newest = ticket->lease;
            memcpy(queue->predecessor, ticket->key, sizeof queue->predecessor);
        }
    }
}

enum hive_exit lock_queue_read(struct lock_queue *queue, int64_t timeout_ms, struct hive_error *error)
{
    struct listing listing = {.next = hive_strdup("")};
    enum hive_exit exit_status = HIVE_EXIT_OK;
    while (listing.next && exit_status == HIVE_EXIT_OK) {
        struct hive_buffer path = {0};
        struct hive_answer answer;
        hive_buffer_format(&path, "/kv?values=0&limit=%d&prefix=%.*s&after=", HIVE_LIST_ENTRIES,
                           queue->prefix_bytes, queue->ticket);
        hive_path_append(&path, listing.next);
        const struct hive_call call = {.method = "GET",
                                       .path = path.data,
                                       .timeout_ms = timeout_ms,
                                       .is_idempotent = true,
                                       .is_for_leader = true};
        exit_status = hive_call(queue->target, &call, &answer, error);
        if (exit_status == HIVE_EXIT_OK) {
            hive_target_prefer(queue->target, answer.from);
            add_page(&listing, &answer);
        }
        hive_answer_finish(&answer);
        hive_buffer_finish(&path);
    }
    if (exit_status == HIVE_EXIT_OK)
        find_place(queue, &listing);
    free(listing.tickets);
    free(listing.next);
    return exit_status;
}

/* Sends a request that writes, renews or deletes a ticket, and returns true if it succeeds. Frees `path`. All
 * these requests are safe to repeat. */
static bool change(const struct lock_queue *queue, struct hive_call call, char *path)
{
    struct hive_answer answer;
    call.path = path;
    call.is_idempotent = true;
    enum hive_exit exit_status = hive_call(queue->target, &call, &answer, NULL);
    hive_answer_finish(&answer);
    free(path);
    return exit_status == HIVE_EXIT_OK;
}

void lock_queue_stay(struct lock_queue *queue, int64_t timeout_ms)
{
    char *waiter = hive_format("%s waits for %s", queue->process, queue->key);
    const char *if_absent[] = {"If-None-Match: *", NULL};
    const struct hive_call renew = {.method = "POST", .timeout_ms = timeout_ms};
    const struct hive_call join = {.method = "PUT",
                                   .headers = if_absent,
                                   .body = waiter,
                                   .body_bytes = strlen(waiter),
                                   .timeout_ms = timeout_ms};
    int64_t now_ms = hive_clock_boot_ms();
    bool is_fresh = false;
    queue->has_joined = true;
    if (!queue->lease)
        is_fresh = change(queue, join,
                          hive_format("/kv/%s?ttl_s=%d.%03d", queue->ticket, (int)(queue->ttl_ms / 1000),
                                      (int)(queue->ttl_ms % 1000)));
    else if (now_ms >= queue->renew_at_ms)
        is_fresh = change(queue, renew, hive_format("/leases/%" PRIu64 "/renew", queue->lease));
    if (is_fresh)
        queue->renew_at_ms = now_ms + queue->ttl_ms / 3;
    free(waiter);
}

void lock_queue_leave(struct lock_queue *queue, int64_t timeout_ms)
{
    if (queue->has_joined) /* deleting the ticket also ends its lease */
        change(queue, (struct hive_call){.method = "DELETE", .timeout_ms = timeout_ms},
               hive_format("/kv/%s", queue->ticket));
    queue->has_joined = false;
}
