/* There is one entry for each hold that this leader has granted or renewed, also if the hold has no holder.
 * So a hold without an entry was granted by an earlier leader. */
#include "scheduler/data_holders.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hive/clock.h"
#include "hive/memory.h"
#include "reports/data_copy.h"

/* A holder that has fallen silent loses its turn this long before its hold ends. The next command then takes
 * the hold over, so that the instance does not start only to be stopped. */
#define TAKEOVER_MS 1000

struct data_holder {
    LIST_ENTRY(data_holder) link;
    struct fsm_data_owner owner;
    /* The entry is valid only for this generation of the data, and in this term. */
    uint64_t issued, term;
    char name[HIVE_NAME_BYTES];
    /* Monotonic times: the holder's last progress, its last request, and the end of its turn. */
    int64_t advanced_ms, renewed_ms, until_ms;
    /* The monotonic end of the time that the holder itself has requested. Others can extend the hold. */
    int64_t requested_until_ms;
};

static struct data_holder *find(const struct data_holders *holders, uint64_t term,
                                const struct fsm_data *data)
{
    struct data_holder *holder;
    LIST_FOREACH(holder, holders, link)
        if (holder->term == term && holder->issued == data->issued &&
            strcmp(holder->owner.name, data->owner.name) == 0 &&
            strcmp(holder->owner.application, data->owner.application) == 0)
            return holder;
    return NULL;
}

static void forget_outdated(struct data_holders *holders, const struct fsm *fsm, uint64_t term)
{
    for (struct data_holder *holder = LIST_FIRST(holders), *next; holder; holder = next) {
        const struct fsm_data *data = fsm_data_find(fsm, &holder->owner);
        next = LIST_NEXT(holder, link);
        if (holder->term != term || !data || data->issued != holder->issued) {
            LIST_REMOVE(holder, link);
            free(holder);
        }
    }
}

void data_holders_note(struct data_holders *holders, const struct fsm *fsm, uint64_t term,
                       const struct fsm_data *data, const struct data_holder_request *request)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    forget_outdated(holders, fsm, term);
    struct data_holder *holder = find(holders, term, data);
    if (!holder) {
        holder = hive_calloc(1, sizeof *holder);
        *holder = (struct data_holder){.owner = data->owner, .issued = data->issued, .term = term};
        LIST_INSERT_HEAD(holders, holder, link);
    }
    if (!request->ttl_ms)
        holder->until_ms = 0;
    bool is_free = now_ms >= holder->until_ms;
    if (!*request->name || (!is_free && strcmp(holder->name, request->name) != 0))
        return;
    snprintf(holder->name, sizeof holder->name, "%s", request->name);
    if (is_free || request->has_advanced)
        holder->advanced_ms = now_ms;
    if (is_free || holder->requested_until_ms < now_ms + request->ttl_ms)
        holder->requested_until_ms = now_ms + request->ttl_ms;
    holder->renewed_ms = now_ms;
    holder->until_ms = now_ms + request->ttl_ms - TAKEOVER_MS;
}

const char *data_holders_find(const struct data_holders *holders, uint64_t term, const struct fsm_data *data,
                              int64_t left_ms, int64_t *idle_ms)
{
    const struct data_holder *holder = find(holders, term, data);
    *idle_ms = holder ? holder->renewed_ms - holder->advanced_ms : 0;
    if (holder)
        return hive_clock_monotonic_ms() < holder->until_ms ? holder->name : NULL;
    /* The next renewal or the end of the hold settles the doubt. No command requests a longer hold. */
    return left_ms > TAKEOVER_MS && left_ms <= DATA_COMMAND_HOLD_MS ? DATA_HOLDER_UNKNOWN : NULL;
}

static bool is_command(const char *name)
{
    size_t prefix = strlen(DATA_COMMAND_HOLDER);
    return strncmp(name, DATA_COMMAND_HOLDER, prefix) == 0 &&
           strspn(name + prefix, "0123456789abcdef") == DATA_COMMAND_HOLDER_DIGITS;
}

int64_t data_holders_admit(struct data_holders *holders, uint64_t term, const struct fsm_data *data,
                           const struct data_holder_request *request)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    struct data_holder *holder = find(holders, term, data);
    if (!holder || now_ms >= holder->until_ms)
        return 0;
    bool is_own = *request->name ? strcmp(holder->name, request->name) == 0 : !is_command(holder->name);
    if (!is_own)
        return MAX(holder->requested_until_ms - now_ms, 0);
    /* This time counts before it is committed, since another client's release may follow it in the log. */
    holder->requested_until_ms = now_ms + request->ttl_ms;
    return 0;
}

void data_holders_clear(struct data_holders *holders)
{
    for (struct data_holder *holder; (holder = LIST_FIRST(holders)); free(holder))
        LIST_REMOVE(holder, link);
}
