/* Signing of outgoing requests.
 *
 * A signature holds the time of the server's own clock. The process remembers how far each server's clock is
 * from its own, from the header Hive-Time of earlier answers, so that only the first request to a server is
 * refused and has to be repeated. */
#include "http/signing.h"

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <strings.h>

#include "hive/clock.h"
#include "hive/limits.h"
#include "hive/memory.h"

/* The clocks of servers, in lists by the hash of the address. In a full list the last one makes room, which
 * costs a repetition. */
#define LISTS       256
#define LIST_LENGTH 16

struct server_clock {
    struct server_clock *next;
    char address[HIVE_ADDRESS_BYTES];
    char instance[HIVE_INSTANCE_BYTES];
    int64_t offset_ms; /* the server's clock minus ours */
};

static struct {
    pthread_mutex_t lock;
    struct server_clock *lists[LISTS];
} clocks = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* The clock of the server at `address`, moved to the front of its list. With `add`, never NULL. Call with the
 * lock held. */
static struct server_clock *find_clock(const char *address, bool add)
{
    uint32_t hash = 5381;
    for (const char *at = address; *at; at++)
        hash = hash * 33 + (unsigned char)*at;
    struct server_clock **list = &clocks.lists[hash % LISTS], **place = list;
    size_t length = 1;
    for (; *place && strcmp((*place)->address, address) != 0; length++) {
        if (length == LIST_LENGTH && add)
            break;
        place = &(*place)->next;
    }
    struct server_clock *found = *place;
    if (!found && !add)
        return NULL;
    if (found)
        *place = found->next;
    else
        found = hive_calloc(1, sizeof *found);
    found->next = *list;
    *list = found;
    if (strcmp(found->address, address) != 0) {
        snprintf(found->address, sizeof found->address, "%s", address);
        found->instance[0] = '\0';
    }
    return found;
}

const char *url_split(const char *url, char address[HIVE_ADDRESS_BYTES])
{
    const char *start = strstr(url, "://");
    start = start ? start + 3 : url;
    size_t bytes = strcspn(start, "/?#");
    snprintf(address, HIVE_ADDRESS_BYTES, "%.*s", (int)bytes, start);
    return start + bytes;
}

/* The same, with the address as in the header Host: without the default port. */
static const char *parse_url(const char *url, char address[HIVE_ADDRESS_BYTES])
{
    const char *rest = url_split(url, address);
    const char *standard = strncmp(url, "https:", 6) == 0 ? ":443" : ":80";
    size_t length = strlen(address), cut = strlen(standard);
    if (length > cut && strcmp(address + length - cut, standard) == 0)
        address[length - cut] = '\0';
    return rest;
}

static void set_clock(const char *address, const struct hive_signature_time *time)
{
    pthread_mutex_lock(&clocks.lock);
    struct server_clock *clock = find_clock(address, true);
    memcpy(clock->instance, time->instance, sizeof clock->instance);
    clock->offset_ms = time->ms - hive_clock_monotonic_ms();
    pthread_mutex_unlock(&clocks.lock);
}

static void read_clock(const char *address, struct hive_signature_time *time)
{
    *time = (struct hive_signature_time){HIVE_INSTANCE_UNKNOWN, 0};
    pthread_mutex_lock(&clocks.lock);
    const struct server_clock *clock = find_clock(address, false);
    if (clock) {
        memcpy(time->instance, clock->instance, sizeof time->instance);
        time->ms = hive_clock_monotonic_ms() + clock->offset_ms;
    }
    pthread_mutex_unlock(&clocks.lock);
    if (time->ms < 0) /* the server refuses it anyway */
        time->ms = 0;
}

/* The value of the header `name` in the lines "Name: value"; NULL if it is not there. */
static const char *find_header(const char *const *lines, const char *name)
{
    size_t bytes = strlen(name);
    for (; lines && *lines; lines++)
        if (strncasecmp(*lines, name, bytes) == 0 && (*lines)[bytes] == ':')
            return *lines + bytes + 1 + strspn(*lines + bytes + 1, " ");
    return NULL;
}

struct signing *signing_create(const struct hive_http_request *request)
{
    struct signing *signing = hive_calloc(1, sizeof *signing);
    snprintf(signing->key, sizeof signing->key, "%s", request->token);
    snprintf(signing->method, sizeof signing->method, "%s", request->method);
    const char *target = parse_url(request->url, signing->address);
    signing->target = hive_strdup(*target == '/' ? target : "/");
    for (size_t i = 0; i < HIVE_SIGNED_HEADERS; i++)
        signing->headers[i] = hive_strdup(find_header(request->headers, hive_signed_headers[i]));
    hive_digest(request->body, request->body ? request->body_bytes : 0, signing->signature.body);
    return signing;
}

void signing_destroy(struct signing *signing)
{
    if (!signing)
        return;
    free(signing->target);
    for (size_t i = 0; i < HIVE_SIGNED_HEADERS; i++)
        free(signing->headers[i]);
    explicit_bzero(signing->key, sizeof signing->key);
    free(signing);
}

void signing_sign(struct signing *signing, char text[HIVE_SIGNATURE_TEXT_BYTES])
{
    struct hive_signed_request request = {
        .method = signing->method, .address = signing->address, .target = signing->target};
    for (size_t i = 0; i < HIVE_SIGNED_HEADERS; i++)
        request.headers[i] = signing->headers[i];
    read_clock(signing->address, &signing->signature.time);
    hive_signature_make(signing->key, &request, &signing->signature);
    hive_signature_format(&signing->signature, text);
}

bool signing_must_repeat(struct signing *signing, int status, const char *header)
{
    struct hive_signature_time time;
    if (status != 401 || !hive_signature_time_parse(signing->key, signing->signature.mac, header, &time))
        return false;
    set_clock(signing->address, &time);
    bool is_first = !signing->was_repeated;
    signing->was_repeated = true;
    return is_first;
}

bool signing_check(const struct signing *signing, const struct hive_signed_answer *answer, const char *proof)
{
    char mac[HIVE_DIGEST_BYTES];
    if (strlen(proof) != sizeof mac - 1)
        return false;
    hive_answer_sign(signing->key, signing->signature.mac, answer, mac);
    return hive_digest_equal(mac, proof);
}
