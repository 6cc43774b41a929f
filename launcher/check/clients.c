/* An operation begins before its request is sent, and ends after its first "ok" was read. So delays of the
 * machine only make it longer, which never creates a contradiction. */
#include "check/clients.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "hive/memory.h"
#include "hive/splitmix.h"

#define PAUSE_MS       40  /* between the requests of a client */
#define REPLY_MS       500 /* before it tries another replica */
#define NUDGE_MS       200
#define MIX_CLIENTS    4
#define FLOOD_CLIENTS  8
#define FLOOD_MS       15000
#define FLOOD_REPLY_MS 3000 /* early retries would bury a slow program */

struct client {
    /* Its last operation; or 0. */
    uint64_t number;
    int64_t sent_ms;
};

static bool is_done(const struct trial *trial, uint64_t number)
{
    return number && trial->history.ops[number].outcome == HIVE_HISTORY_DONE;
}

/* The replica that answered may only have forwarded the request. */
static int guess_leader(const struct trial *trial, const struct trial_request *request)
{
    int leader = request->leader == REPLICA_NONE ? request->from : request->leader;
    struct network_replica best = network_replica(trial->network, leader);
    for (int i = 0; i < REPLICAS && request->leader == REPLICA_NONE; i++) {
        struct network_replica replica = network_replica(trial->network, i);
        if (trial_reach(trial, ONLY(request->from)) & ONLY(i) && replica.role == HIVE_RAFT_LEADER &&
            replica.term >= best.term + (best.role == HIVE_RAFT_LEADER)) {
            leader = i;
            best = replica;
        }
    }
    return trial->alive & ONLY(leader) ? leader : request->from;
}

static uint64_t parse_value(const char *value)
{
    char *end;
    uint64_t number = strtoull(value, &end, 10);
    return *end || *value == '0' ? UINT64_MAX : number;
}

void clients_on_reply(void *context, int from, const struct replica_reply *reply)
{
    struct trial *trial = context;
    uint64_t number = (uint64_t)reply->id;
    if (!number || number > trial->history.count || is_done(trial, number))
        return;
    const struct hive_history_op *op = &trial->history.ops[number];
    struct trial_request *request = &trial->requests[number];
    request->is_refused = reply->outcome == REPLICA_REFUSED && !request->has_reply;
    request->has_reply = true;
    request->from = from;
    request->leader = reply->leader;
    if (reply->outcome != REPLICA_OK && (reply->outcome != REPLICA_MISSING || op->type != GET))
        return;
    if (op->type == GET && reply->value)
        snprintf(request->value, sizeof request->value, "%s", reply->value);
    const struct hive_history_op answer = {.outcome = HIVE_HISTORY_DONE, .seen = parse_value(request->value)};
    hive_history_return(&trial->history, number, &answer, trial_now_us(trial));
    trial->acknowledged++;
    if (op->type != PUT || !op->key)
        return;
    trial->leader = guess_leader(trial, request);
    if (trial->fatal_put && number >= trial->fatal_put) {
        trial->fatal_put = 0;
        trial_kill(trial, ONLY(trial->leader));
    }
}

static struct client send_request(struct trial *trial, enum hive_history_type type, unsigned key, int replica)
{
    char key_text[24], value[24];
    uint64_t number = hive_history_invoke(
        &trial->history, &(struct hive_history_op){.type = type, .key = key}, trial_now_us(trial));
    trial->requests = hive_realloc(trial->requests, trial->history.capacity, sizeof *trial->requests);
    trial->requests[number] = (struct trial_request){
        .to = replica, .from = replica, .reach = trial_reach(trial, ONLY(replica)), .leader = REPLICA_NONE};
    snprintf(key_text, sizeof key_text, "%u", key);
    snprintf(value, sizeof value, "%" PRIu64, number);
    network_request(trial->network, replica,
                    &(struct replica_request){(int64_t)number, key_text, type == PUT ? value : NULL});
    return (struct client){number, trial->clock_ms};
}

/* Some programs check their timers only when a message arrives, or send a put only with later ones. */
static void nudge(struct trial *trial, enum hive_history_type type, unsigned side, int64_t *last_ms)
{
    if (trial->clock_ms < *last_ms + NUDGE_MS)
        return;
    *last_ms = trial->clock_ms;
    for (int i = 0; i < REPLICAS; i++)
        if (side & trial->alive & ONLY(i))
            send_request(trial, type, 0, i);
}

static bool is_due(const struct trial *trial, struct client client, int64_t reply_ms)
{
    return !trial_is_over(trial) &&
           (!client.number ||
            trial->clock_ms >=
                client.sent_ms + (trial->requests[client.number].has_reply ? PAUSE_MS : reply_ms));
}

/* `replica`, or the next one on that side. */
static int within(const struct trial *trial, unsigned side, int replica)
{
    for (int i = 0; i < REPLICAS && !(side & trial->alive & ONLY(replica % REPLICAS)); i++)
        replica++;
    return replica % REPLICAS;
}

static int next_target(const struct trial *trial, struct client client, unsigned side)
{
    if (!client.number || is_done(trial, client.number))
        return within(trial, side, trial->leader);
    const struct trial_request *last = &trial->requests[client.number];
    bool is_redirected =
        last->leader != REPLICA_NONE && last->leader != last->to && side & trial->alive & ONLY(last->leader);
    return is_redirected ? last->leader : within(trial, side, last->to + 1);
}

void clients_send(struct trial *trial, enum hive_history_type type, unsigned key, int replica, int64_t ms)
{
    if (trial_is_over(trial))
        return;
    struct client client = send_request(trial, type, key, replica);
    while (!trial->requests[client.number].has_reply && trial_turn(trial, client.sent_ms + ms))
        continue;
}

bool clients_try(struct trial *trial, enum hive_history_type type, unsigned key, unsigned side, int64_t ms)
{
    struct client client = {0};
    const uint64_t first = trial->history.count + 1;
    int64_t began_ms = trial->clock_ms, nudged_ms = began_ms;
    do {
        for (uint64_t number = first; number <= trial->history.count; number++)
            if (trial->history.ops[number].key == key && is_done(trial, number))
                return true;
        if (is_due(trial, client, REPLY_MS))
            client = send_request(trial, type, key, next_target(trial, client, side));
        /* A put would hide the stale state of a new leader, but a correct one may be waiting for it. */
        bool is_late = trial->clock_ms - began_ms > trial->settings->timeout_ms / 2;
        nudge(trial, is_late ? PUT : type, side, &nudged_ms);
    } while (trial_turn(trial, began_ms + ms));
    return false;
}

void clients_require(struct trial *trial, enum hive_history_type type, unsigned key, unsigned side)
{
    if (!clients_try(trial, type, key, side, trial_patience_ms(trial->settings->timeout_ms)))
        trial_give_up(trial, REPLICA_NONE, "no %s succeeded in %g s, although %s were connected",
                      type == PUT ? "put" : "get", (double)trial->settings->timeout_ms / 1000,
                      trial_names(side & trial->alive).text);
}

void clients_require_all(struct trial *trial, enum hive_history_type type, unsigned side)
{
    for (unsigned key = 1; key <= KEYS; key++)
        clients_require(trial, type, key, side);
}

void clients_mix(struct trial *trial, unsigned side, int64_t ms)
{
    struct client clients[MIX_CLIENTS] = {0};
    for (int64_t until_ms = trial->clock_ms + ms; trial_turn(trial, until_ms);) {
        for (int i = 0; i < MIX_CLIENTS; i++) {
            if (!is_due(trial, clients[i], REPLY_MS))
                continue;
            unsigned key = 1 + (unsigned)(hive_mix_next(&trial->random) % KEYS);
            int any = within(trial, side, (int)(hive_mix_next(&trial->random) % REPLICAS));
            clients[i] =
                send_request(trial, i % 2 ? PUT : GET, key, i ? next_target(trial, clients[i], side) : any);
        }
    }
}

void clients_flood(struct trial *trial, unsigned side, int count)
{
    struct client clients[FLOOD_CLIENTS] = {0};
    int64_t before = trial->acknowledged, until_ms = trial->turned_ms + FLOOD_MS;
    while (trial->acknowledged < before + count && trial->turned_ms < until_ms &&
           trial_turn(trial, INT64_MAX))
        for (int i = 0; i < FLOOD_CLIENTS; i++)
            if (is_done(trial, clients[i].number) || is_due(trial, clients[i], FLOOD_REPLY_MS))
                clients[i] = send_request(trial, PUT, 1, next_target(trial, clients[i], side));
    clients_require(trial, PUT, 1, side);
    trial_step(trial, "%" PRId64 " puts were acknowledged", trial->acknowledged - before);
}

void clients_await_broadcast(struct trial *trial, unsigned replicas)
{
    int64_t nudged_ms = trial->clock_ms, until_ms = trial->clock_ms + trial->settings->timeout_ms;
    trial_capture(trial, replicas);
    while (!trial_has_captured(trial) && trial_turn(trial, until_ms))
        nudge(trial, GET, replicas, &nudged_ms);
    trial_capture(trial, 0);
}
