/* An operation begins before its request is sent, and ends after its first "ok" was read. So delays of the
 * machine only make it longer, which never creates a contradiction. */
#include "check/clients.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "check/values.h"
#include "hive/memory.h"
#include "hive/splitmix.h"

#define PAUSE_MS        40  /* the pause between a reply and the client's next request */
#define REPLY_MS        500 /* the wait for a reply before a client tries another replica */
#define NUDGE_MS        200
#define NUDGE_EXTRA_MS  2000
#define MIX_CLIENTS     4
#define FLOOD_CLIENTS   8
#define FLOOD_MS        15000
#define FLOOD_REPLY_MS  3000 /* early retries would bury a slow program */
#define REPAIR_TIMEOUTS 2    /* the time for a repair that cannot be observed */
#define LONG_HISTORY    40   /* after so many answers, any follower may need a long repair */

struct client {
    /* The number of the client's last operation, or 0. */
    uint64_t number;
    int64_t sent_ms;
};

bool clients_is_done(const struct trial *trial, uint64_t number)
{
    return number && trial->history.ops[number].outcome == HIVE_HISTORY_DONE;
}

/* ---- replies ---- */

/* Records a faulty reply in `slip`, unless that already has one. Frees `text`, which describes the fault. */
static void take_slip(struct trial_slip *slip, uint64_t number, const struct replica_reply *reply, char *text)
{
    if (!slip->number) {
        slip->number = number;
        snprintf(slip->text, sizeof slip->text, "%s", text);
        snprintf(slip->quote, sizeof slip->quote, "%.*s", (int)reply->bytes, reply->data);
    }
    free(text);
}

static void on_value(void *has_value, uint64_t number)
{
    (void)number;
    *(bool *)has_value = true;
}

/* Records a slip if a successful reply has the wrong type, or its value in the wrong field or form. */
static void check_form(struct trial *trial, uint64_t number, const struct replica_reply *reply)
{
    const struct protocol *protocol = trial->settings->protocol;
    bool is_get = trial->history.ops[number].type == GET, has_value = false;
    const char *type = is_get ? protocol->get_ok : protocol->put_ok;
    if (trial->requests[number].expected)
        type = protocol->cas_ok;
    if (strcmp(reply->type, type) != 0)
        take_slip(&trial->mistyped, number, reply,
                  hive_format("a reply has the type \"%s\" instead of \"%s\"", reply->type, type));
    if (is_get)
        values_find(trial->value_base, reply->data, reply->bytes, on_value, &has_value);
    if (has_value && !reply->value)
        take_slip(&trial->misnamed, number, reply,
                  hive_strdup("the reply to a get has its value in another field than \"value\""));
    else if (has_value && *reply->value && value_parse(trial->value_base, reply->value) == UINT64_MAX)
        take_slip(&trial->misnamed, number, reply,
                  hive_strdup("the field \"value\" has more than the value that was written"));
    else if (has_value && !reply->is_value_typed)
        take_slip(&trial->mistyped, number, reply,
                  hive_format("a value that was written as a %s comes back as another type",
                              protocol->is_piped ? "number" : "string"));
}

/* Updates the trial's leader after the put `number` was acknowledged. Kills that leader if `fatal_put` asks
 * for it. */
static void take_commit(struct trial *trial, uint64_t number)
{
    int leader = traffic_take_commit(trial, number);
    trial->last_put = number;
    if (leader == REPLICA_NONE) {
        trial->leader = trial->requests[number].from;
        trial->is_leader_known = false;
    } else {
        trial_take_leader(trial, leader);
    }
    if (trial->fatal_put && number >= trial->fatal_put && trial->history.ops[number].key) {
        trial->fatal_put = 0;
        trial_expect(trial, trial->is_leader_known, "the messages did not show a leader");
        trial_kill(trial, ONLY(trial->leader));
    }
}

static bool is_refusal(const struct trial_request *request)
{
    return request->outcome == REPLICA_REFUSED || request->outcome == REPLICA_MISMATCH ||
           request->outcome == REPLICA_UNSUPPORTED ||
           (request->outcome == REPLICA_MISSING && request->expected);
}

static bool is_addressed(const struct trial_request *request, const struct replica_reply *reply)
{
    return reply->client_of == request->to && reply->client == request->client;
}

/* Returns the number of the operation that a reply answers, or 0 if there is none. Sets `has_old_id` if the
 * reply has the id of an earlier trial. */
static uint64_t find_operation(struct trial *trial, const struct replica_reply *reply)
{
    int64_t number = reply->id - trial->id_base;
    if (number <= 0 || number > (int64_t)trial->history.count) {
        trial->has_old_id |= reply->id > ID_MIN && number < 0;
        return 0;
    }
    uint64_t twin = trial->requests[number].twin;
    return twin && is_addressed(&trial->requests[twin], reply) ? twin : (uint64_t)number;
}

void clients_on_reply(void *context, int from, const struct replica_reply *reply)
{
    struct trial *trial = context;
    uint64_t number = find_operation(trial, reply);
    if (!number || clients_is_done(trial, number))
        return;
    const struct hive_history_op *op = &trial->history.ops[number];
    struct trial_request *request = &trial->requests[number];
    uint32_t *open = &trial->open_requests[request->to][request->client];
    if (!is_addressed(request, reply))
        take_slip(&trial->mistyped, number, reply,
                  hive_format("a reply went to another client: \"%s\" must be the \"src\" of its request",
                              trial->settings->protocol->destination));
    trial->traffic.tally.replies += !request->has_reply;
    request->outcome = reply->outcome;
    request->is_refused = is_refusal(request) && !request->has_reply;
    request->has_reply = true;
    request->replied_us = trial_now_us(trial);
    request->from = from;
    request->leader = reply->leader;
    if (*open == number && reply->outcome != REPLICA_FAILED) /* a failed request may still take effect */
        *open = 0;
    if (reply->outcome == REPLICA_OK)
        check_form(trial, number, reply);
    else if (reply->outcome != REPLICA_MISSING || op->type != GET)
        return;
    if (op->type == GET && reply->value)
        snprintf(request->value, sizeof request->value, "%s", reply->value);
    if (!trial->old_read && value_is_foreign(trial->value_base, request->value))
        trial->old_read = number;
    const struct hive_history_op answer = {.outcome = HIVE_HISTORY_DONE,
                                           .seen = value_parse(trial->value_base, request->value)};
    hive_history_return(&trial->history, number, &answer, request->replied_us);
    trial->acknowledged++;
    if (op->type == PUT)
        take_commit(trial, number);
}

/* ---- requests ---- */

/* Returns a client of the replica, from `first` on, that has no open request. If all have one, returns the
 * client that has waited longest, which then gives up its request. */
static int choose_client(const struct trial *trial, int replica, int first)
{
    const uint32_t *open = trial->open_requests[replica];
    int chosen = first % (REPLICA_CLIENTS / REPLICAS);
    for (int i = chosen + 1; i < REPLICA_CLIENTS / REPLICAS && open[chosen]; i++)
        if (open[i] < open[chosen])
            chosen = i;
    return chosen;
}

/* Adds an operation to the history, sends its request to the replica, and returns its number. If `expected`
 * is not 0, the request is a cas. If `original` is not 0, the request has the id of that operation. */
static uint64_t invoke(struct trial *trial, enum hive_history_type type, unsigned key, uint64_t expected,
                       int replica, uint64_t original)
{
    char key_text[24], value[24], expected_value[24];
    int client = choose_client(trial, replica, original ? trial->requests[original].client + 1 : 0);
    uint64_t number = hive_history_invoke(
        &trial->history, &(struct hive_history_op){.type = type, .key = key}, trial_now_us(trial));
    trial->requests = hive_realloc(trial->requests, trial->history.capacity, sizeof *trial->requests);
    trial->requests[number] = (struct trial_request){.to = replica,
                                                     .from = replica,
                                                     .reach = trial_reach(trial, ONLY(replica)),
                                                     .leader = REPLICA_NONE,
                                                     .client = client,
                                                     .expected = expected,
                                                     .trace = {.spreader = REPLICA_NONE}};
    trial->open_requests[replica][client] = (uint32_t)number;
    trial->traffic.tally.requests++;
    snprintf(key_text, sizeof key_text, "%u", key);
    snprintf(value, sizeof value, "%" PRIu64, trial->value_base + number);
    snprintf(expected_value, sizeof expected_value, "%" PRIu64, trial->value_base + expected);
    if (original)
        trial->requests[original].twin = number;
    int64_t id = trial->id_base + (int64_t)(original ? original : number);
    const struct replica_request request = {id, key_text, type == PUT ? value : NULL,
                                            expected ? expected_value : NULL, client};
    if (!trial_is_over(trial))
        network_request(trial->network, replica, &request);
    return number;
}

static struct client send_request(struct trial *trial, enum hive_history_type type, unsigned key, int replica)
{
    return (struct client){invoke(trial, type, key, 0, replica, 0), trial->clock_ms};
}

uint64_t clients_cas(struct trial *trial, unsigned key, uint64_t expected, int replica)
{
    return invoke(trial, PUT, key, expected, replica, 0);
}

uint64_t clients_put_twin(struct trial *trial, unsigned key, uint64_t original)
{
    return invoke(trial, PUT, key, 0, trial->requests[original].to, original);
}

struct nudges {
    int64_t last_ms, extra_ms;
    /* The count of appends at the last nudge. */
    int64_t appends;
};

static int64_t count_appends(const struct trial *trial, unsigned side)
{
    int64_t count = 0;
    for (; side; side &= side - 1) {
        const struct sender *sender = &trial->traffic.senders[FIRST_OF(side)];
        count += trial->traffic.has_names ? sender->appends : sender->broadcasts;
    }
    return count;
}

/* Sends each replica of `side` a request for key 0 (a nudge), if one is due. Some programs check their timers
 * only when a message arrives, or send a put only with later ones. While a leader sends appends, nudges
 * become rare, because each one adds to a log that the leader may have to repair entry by entry. */
static void nudge(struct trial *trial, enum hive_history_type type, unsigned side, struct nudges *nudges)
{
    if (trial->clock_ms < nudges->last_ms + NUDGE_MS + nudges->extra_ms)
        return;
    int64_t appends = count_appends(trial, side);
    if (appends == nudges->appends)
        nudges->extra_ms /= 2;
    else if (nudges->extra_ms < NUDGE_EXTRA_MS)
        nudges->extra_ms += NUDGE_MS;
    nudges->appends = appends;
    nudges->last_ms = trial->clock_ms;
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

/* Returns `replica` if it is alive and in `side`, and otherwise the next replica that is. */
static int within(const struct trial *trial, unsigned side, int replica)
{
    for (int i = 0; i < REPLICAS && !(side & trial->alive & ONLY(replica % REPLICAS)); i++)
        replica++;
    return replica % REPLICAS;
}

/* Returns the replica of `side` for the client's next request: the presumed leader at first and after a
 * success, the replica that a redirect has named, or else the next one in turn. */
static int next_target(const struct trial *trial, struct client client, unsigned side)
{
    if (!client.number || clients_is_done(trial, client.number))
        return within(trial, side, trial->leader);
    const struct trial_request *last = &trial->requests[client.number];
    bool is_redirected =
        last->leader != REPLICA_NONE && last->leader != last->to && side & trial->alive & ONLY(last->leader);
    return is_redirected ? last->leader : within(trial, side, last->to + 1);
}

uint64_t clients_send(struct trial *trial, enum hive_history_type type, unsigned key, int replica, int64_t ms)
{
    uint64_t number = invoke(trial, type, key, 0, replica, 0);
    TRIAL_AWAIT(trial, trial->requests[number].has_reply, ms);
    return number;
}

void clients_await_answer(struct trial *trial, uint64_t number)
{
    int replica = trial->requests[number].to;
    TRIAL_AWAIT(trial, trial->requests[number].has_reply, SETTLE_MS);
    int64_t before = network_replica(trial->network, replica).sent;
    TRIAL_AWAIT(trial, trial->requests[number].has_reply, CHANCE_MS - SETTLE_MS);
    if (!trial->requests[number].has_reply && network_replica(trial->network, replica).sent == before) {
        trial_expect(trial, clients_await_broadcast(trial, ONLY(replica), CAPTURE_LAST),
                     "the replica under test sent nothing");
        TRIAL_AWAIT(trial, trial->requests[number].has_reply, SETTLE_MS); /* its timers may have gone first */
    }
}

struct wait clients_begin_wait(struct trial *trial, int64_t ms)
{
    struct traffic *traffic = &trial->traffic;
    traffic->tally = (struct tally){0};
    traffic->repair = (struct repair){.last_old_put = trial->history.count,
                                      .last_old_index = traffic->last_index,
                                      .first_new_index = trial->contract.entry_count};
    return (struct wait){.ms = ms, .until_ms = trial->clock_ms + ms};
}

bool clients_go_on(struct trial *trial, struct wait *wait)
{
    if (trial->traffic.repair.steps > wait->steps) {
        int64_t renewed_ms = wait->until_ms - wait->ms;
        trial->repair_ms += trial->clock_ms - renewed_ms;
        trial->repair_steps += trial->traffic.repair.steps - wait->steps;
        wait->steps = trial->traffic.repair.steps;
        wait->until_ms = trial->clock_ms + wait->ms;
    }
    return trial_turn(trial, wait->until_ms);
}

/* Sends requests for `key` to `side` until one gets an "ok". Returns false if the wait ends first. */
static bool keep_trying(struct trial *trial, enum hive_history_type type, unsigned key, unsigned side,
                        struct wait wait)
{
    struct client client = {0};
    const uint64_t first = trial->history.count + 1;
    int64_t began_ms = trial->clock_ms;
    struct nudges nudges = {began_ms, .appends = count_appends(trial, side)};
    do {
        for (uint64_t number = first; number <= trial->history.count; number++)
            if (trial->history.ops[number].key == key && clients_is_done(trial, number))
                return true;
        if (is_due(trial, client, REPLY_MS))
            client = send_request(trial, type, key, next_target(trial, client, side));
        /* A put would hide the stale state of a new leader, but a correct leader may be waiting for a put. */
        bool is_late = trial->clock_ms - began_ms > trial->settings->timeout_ms / 2;
        nudge(trial, is_late ? PUT : type, side, &nudges);
    } while (clients_go_on(trial, &wait));
    return false;
}

bool clients_try(struct trial *trial, enum hive_history_type type, unsigned key, unsigned side, int64_t ms)
{
    return keep_trying(trial, type, key, side,
                       (struct wait){.until_ms = trial->clock_ms + ms, .steps = INT64_MAX});
}

/* Requires an "ok" as clients_require does. If the messages show no indexes, the steps of a repair may not be
 * visible, so the wait is longer by `repair_ms`. */
static void require(struct trial *trial, enum hive_history_type type, unsigned key, unsigned side,
                    int64_t repair_ms)
{
    if (trial_is_over(trial))
        return;
    trial->required = type;
    int64_t began_us = trial_now_us(trial), ms = trial_patience_ms(trial->settings->timeout_ms);
    if (!trial->traffic.last_index)
        ms += repair_ms;
    if (keep_trying(trial, type, key, side, clients_begin_wait(trial, ms)) || trial_is_over(trial))
        return;
    trial_give_up(trial, REPLICA_NONE, "no %s succeeded in %.1f s, although %s were connected",
                  type == PUT ? "put" : "get", (double)(trial_now_us(trial) - began_us) / 1e6,
                  trial_peers(trial, side & trial->alive).text);
}

void clients_require(struct trial *trial, enum hive_history_type type, unsigned key, unsigned side)
{
    bool may_lag = trial->acknowledged > LONG_HISTORY && trial->traffic.messages;
    require(trial, type, key, side, may_lag ? REPAIR_TIMEOUTS * trial->settings->timeout_ms : 0);
}

void clients_require_repair(struct trial *trial, unsigned key, unsigned side)
{
    require(trial, PUT, key, side, REPAIR_TIMEOUTS * trial->settings->timeout_ms);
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
            if (clients_is_done(trial, clients[i].number) || is_due(trial, clients[i], FLOOD_REPLY_MS))
                clients[i] = send_request(trial, PUT, 1, next_target(trial, clients[i], side));
    clients_require(trial, PUT, 1, side);
    trial_step(trial, "%" PRId64 " puts were acknowledged", trial->acknowledged - before);
}

bool clients_await_broadcast(struct trial *trial, unsigned replicas, enum capture capture)
{
    /* Nudges begin late, because a candidate may put their requests into its log once it leads. */
    struct nudges nudges = {.last_ms = trial->clock_ms + 2 * trial->election_ms};
    traffic_capture(trial, replicas, capture);
    int64_t until_ms = trial->clock_ms + trial_patience_ms(trial_timer_ms(trial) + trial->election_ms);
    while (!traffic_has_captured(trial, replicas, ALL) && trial_turn(trial, until_ms))
        nudge(trial, GET, replicas, &nudges);
    bool is_complete = traffic_has_captured(trial, replicas, ALL);
    traffic_keep(trial, replicas);
    return is_complete;
}

static int count_receivers(const struct trial *trial, int replica, uint64_t put)
{
    return COUNT_OF(trial->requests[put].trace.sent[replica]);
}

bool clients_await_spread(struct trial *trial, int replica, uint64_t put)
{
    if (trial_is_over(trial))
        return false;
    const int64_t *broadcasts = &trial->traffic.senders[replica].broadcasts, enough = *broadcasts + 2;
    int64_t earliest_ms = trial->clock_ms + trial_patience_ms(SETTLE_MS);
    TRIAL_AWAIT(trial,
                count_receivers(trial, replica, put) == REPLICAS - 1 ||
                    (*broadcasts >= enough && trial->clock_ms >= earliest_ms),
                CHANCE_MS + trial->election_ms);
    return !trial->traffic.has_values || count_receivers(trial, replica, put) >= MAJORITY - 1;
}
