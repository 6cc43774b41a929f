/* The document of GET /events, and the clock of its times. */
#include "hive/events.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/reason.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "reports/replication_events.h"

/* clang-format off */
#define INSTALLED_NAMES                     \
    [HIVE_EVENT_STARTED]    = "started",    \
    [HIVE_EVENT_PRE_VOTE]   = "pre-vote",   \
    [HIVE_EVENT_CANDIDATE]  = "candidate",  \
    [HIVE_EVENT_WOULD_VOTE] = "would-vote", \
    [HIVE_EVENT_VOTED]      = "voted",      \
    [HIVE_EVENT_REFUSED]    = "refused",    \
    [HIVE_EVENT_GOT_VOTE]   = "got-vote",   \
    [HIVE_EVENT_LEADER]     = "leader",     \
    [HIVE_EVENT_FOLLOWER]   = "follower",   \
    [HIVE_EVENT_FOLLOWS]    = "follows",    \
    [HIVE_EVENT_DROPPED]    = "dropped",    \
    [HIVE_EVENT_KILLED]     = "killed",     \
    [HIVE_EVENT_TERMINATED] = "terminated", \
    [HIVE_EVENT_DIED]       = "died",       \
    [HIVE_EVENT_PAUSED]     = "paused",     \
    [HIVE_EVENT_RESUMED]    = "resumed",    \
    [HIVE_EVENT_RUN]        = "run",        \
    [HIVE_EVENT_CUT]        = "cut",        \
    [HIVE_EVENT_DELAYED]    = "delayed",    \
    [HIVE_EVENT_LOSSY]      = "lossy",      \
    [HIVE_EVENT_HEALED]     = "healed",     \
    [HIVE_EVENT_SLOWED]     = "slowed",     \
    [HIVE_EVENT_CLIENT]     = "client",     \
    [HIVE_EVENT_NOBODY_WON] = "nobody-won"

const char *const hive_event_names[] = {INSTALLED_NAMES, NULL};

static const char *const all_names[] = {
    INSTALLED_NAMES,
    [HIVE_EVENT_BEHIND]     = "behind",
    [HIVE_EVENT_MISMATCH]   = "mismatch",
    [HIVE_EVENT_CAUGHT_UP]  = "caught-up",
    [HIVE_EVENT_APPENDED]   = "appended",
    [HIVE_EVENT_SENT]       = "sent",
    [HIVE_EVENT_STORED]     = "stored",
    [HIVE_EVENT_COMMITTED]  = "committed",

    [HIVE_EVENT_WRITE_SENT]       = "write-sent",
    [HIVE_EVENT_WRITE_REDIRECTED] = "write-redirected",
    [HIVE_EVENT_WRITE_DONE]       = "write-done",
    [HIVE_EVENT_WRITE_REFUSED]    = "write-refused",
    [HIVE_EVENT_WRITE_UNKNOWN]    = "write-unknown",
    [HIVE_EVENT_VOTERS]           = "voters",
    [EVENT_ALL_KINDS]             = NULL,
};

#define EVENT(member) HIVE_JSON_AT(struct hive_event, member)

#define EVENT_FIELDS(kinds)                                                               \
    {"number",  HIVE_JSON_NUMBER, EVENT(number),  .is_required = true},                   \
    {"time_us", HIVE_JSON_NUMBER, EVENT(time_us), .is_required = true},                   \
    {"event",   HIVE_JSON_CHOICE, EVENT(kind),    .is_required = true, .names = (kinds)}, \
    {"node",    HIVE_JSON_TEXT,   EVENT(node)},                                           \
    {"peer",    HIVE_JSON_TEXT,   EVENT(peer)},                                           \
    {"term",    HIVE_JSON_NUMBER, EVENT(term)},                                           \
    {"from",    HIVE_JSON_NUMBER, EVENT(from)},                                           \
    {"to",      HIVE_JSON_NUMBER, EVENT(to)},                                             \
    {"voters",  HIVE_JSON_INT,    EVENT(voters)},                                         \
    {"reason",  HIVE_JSON_TEXT,   EVENT(reason)},                                         \
    {"reason_code", HIVE_JSON_CHOICE, EVENT(reason_code), .names = hive_reason_names},    \
    {0}

const struct hive_json_field hive_event_fields[] = {EVENT_FIELDS(hive_event_names)};
const struct hive_json_field event_all_fields[] = {EVENT_FIELDS(all_names)};

static const struct hive_json_field list_fields[] = {
    {"address", HIVE_JSON_TEXT,   HIVE_JSON_AT(struct hive_event_list, address), .is_required = true},
    {"clock",   HIVE_JSON_TEXT,   HIVE_JSON_AT(struct hive_event_list, clock)},
    {"now_us",  HIVE_JSON_NUMBER, HIVE_JSON_AT(struct hive_event_list, now_us), .is_required = true},
    {0},
};
/* clang-format on */

static int parse_list(const char *json, size_t bytes, const struct hive_json_field *fields,
                      struct hive_event_list *list, struct hive_error *error)
{
    *list = (struct hive_event_list){0};
    const cJSON *items = NULL, *item;
    cJSON *document = hive_json_parse_object(json, bytes, error);
    int result = document ? hive_json_read(document, list_fields, list, error) : -EINVAL;
    if (!result)
        result = hive_json_array(document, "events", &items, error) ? -EINVAL : 0;
    list->items = hive_calloc((size_t)cJSON_GetArraySize(items) + 1, sizeof *list->items);
    cJSON_ArrayForEach(item, items) {
        struct hive_event *event = &list->items[list->count];
        *event = (struct hive_event){0};
        if (hive_json_read(item, fields, event, NULL))
            continue; /* of a newer version */
        snprintf(event->node, sizeof event->node, "%.*s", (int)sizeof event->node - 1, list->address);
        list->count++;
    }
    cJSON_Delete(document);
    return result;
}

int hive_event_list_parse(const char *json, size_t bytes, struct hive_event_list *list,
                          struct hive_error *error)
{
    return parse_list(json, bytes, hive_event_fields, list, error);
}

int event_list_parse_all(const char *json, size_t bytes, struct hive_event_list *list,
                         struct hive_error *error)
{
    return parse_list(json, bytes, event_all_fields, list, error);
}

void hive_event_list_finish(struct hive_event_list *list)
{
    free(list->items);
    *list = (struct hive_event_list){0};
}

void hive_event_clock(char clock[HIVE_EVENT_CLOCK_BYTES])
{
    struct hive_buffer id = {0};
    hive_file_read("/proc/sys/kernel/random/boot_id", 100, &id, NULL);
    snprintf(clock, HIVE_EVENT_CLOCK_BYTES, "%.*s", id.data ? (int)strcspn(id.data, "\n") : 0,
             id.data ? id.data : "");
    hive_buffer_finish(&id);
}

int64_t hive_event_offset_us(const char *clock, int64_t now_us, int64_t round_trip_us)
{
    char own[HIVE_EVENT_CLOCK_BYTES];
    hive_event_clock(own);
    return *own && strcmp(clock, own) == 0 ? 0 : hive_clock_monotonic_us() - round_trip_us / 2 - now_us;
}
