/* Each client has one request at a time. It sends most of them to the leader, but some to a random queen,
 * because a leader that has been replaced and does not know it must be tested, too. If the system allows
 * it, half of the writers repeat a write of unknown outcome until they know.
 *
 * A leader that is cut off steps down about 100 ms after the others have replaced it, and until then, these
 * writers all wait for its answers. So a further client, the prober, goes to the other queens at once, and
 * then asks the old leader for what it has written there. */
#include "chaos/clients.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "hive/api.h"
#include "hive/clock.h"
#include "hive/history.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "hive/splitmix.h"
#include "systems/client_op.h"

#define WRITERS    4
#define READERS    4
#define PROBER     (WRITERS + READERS) /* its number */
#define CLIENTS    (PROBER + 1)
#define KEYS       5     /* at a time; few, so that clients use the same ones */
#define KEYS_MS    20000 /* then new ones, because long histories take too long to check */
#define OP_MS      3000
#define ATTEMPT_MS 1000
#define RETRY_MS   50
#define HOUR_MS    3600000

#define PROBE_ROUNDS 2
#define PROBE_MS     10 /* the prober's pauses */

struct client {
    struct chaos_clients *all;
    pthread_t thread;
    unsigned number;
    bool has_stale_reads;
    uint64_t random;
    /* The queens that it uses. */
    const struct hive_target *target;
    /* The queen that answered last; or empty. */
    char address[HIVE_ADDRESS_BYTES];
    /* The last index that it has seen, by key modulo KEYS; 0: none. */
    uint64_t known_index[KEYS];
};

/* A leader that is being isolated, and the queens that can replace it. */
struct probe {
    struct hive_target isolated, others;
};

struct chaos_clients {
    const struct hive_system *sys;
    const struct hive_target *target;
    /* Part of the names of the keys: they must not exist at the beginning. */
    char run[17];
    int64_t began_us;
    int hours; /* of the run, at least one */
    struct client clients[CLIENTS];
    _Atomic(struct probe *) next_probe; /* owned; or NULL */
    atomic_bool is_stopping;
    atomic_size_t acknowledged;
    atomic_uint keys; /* that were used so far */
    pthread_mutex_t lock;
    struct hive_history history; /* under the lock */
    int64_t newest_write_us;     /* under the lock: the latest beginning of an acknowledged write */
};

static uint64_t draw(struct client *client, uint64_t below)
{
    return hive_mix_next(&client->random) % below;
}

static int64_t now_us(const struct chaos_clients *all)
{
    return chaos_clients_time_us(all, hive_clock_monotonic_us());
}

/* Returns the first of the keys that are in use now. */
static unsigned first_key(struct chaos_clients *all)
{
    unsigned first = (unsigned)(now_us(all) / 1000 / KEYS_MS / all->hours) * KEYS;
    unsigned keys = atomic_load(&all->keys);
    while (first >= keys && !atomic_compare_exchange_weak(&all->keys, &keys, first + KEYS)) {
    }
    return first;
}

/* All queens, beginning with the one that answered last, or sometimes with a random one. */
static void choose_order(struct client *client, struct hive_target *order)
{
    const struct hive_target *target = client->target;
    size_t first = draw(client, target->count);
    if (!client->has_stale_reads && draw(client, 16))
        for (size_t i = 0; i < target->count; i++)
            if (strcmp(target->addresses[i], client->address) == 0)
                first = i;
    *order = *target;
    order->addresses = hive_calloc(target->count, sizeof *order->addresses);
    for (size_t i = 0; i < target->count; i++)
        memcpy(order->addresses[i], target->addresses[(first + i) % target->count], HIVE_ADDRESS_BYTES);
}

/* Sends the prober's operation to the queens of its target alone. A follower must not forward it, since it
 * would then wait for the isolated leader. A refused write is repeated at short intervals, so that it arrives
 * soon after the election. */
static void send_directly(const struct hive_system *sys, struct client_op *wanted)
{
    int64_t until_ms = hive_clock_monotonic_ms() + wanted->timeout_ms;
    struct client_op first = *wanted;
    first.names_leader = first.is_confined = true;
    first.timeout_ms = 0;
    for (;;) {
        *wanted = first;
        client_op_wait(sys, wanted);
        if (first.request.type != HIVE_HISTORY_PUT || wanted->answer.outcome != HIVE_HISTORY_REFUSED ||
            hive_clock_monotonic_ms() >= until_ms)
            return;
        poll(NULL, 0, PROBE_MS);
    }
}

static void send_op(struct client *client, const struct hive_history_op *op, bool is_keyed,
                    struct hive_history_op *answer)
{
    const struct chaos_clients *all = client->all;
    struct hive_session session = {.client = hive_http_client_create()};
    struct hive_target order;
    struct client_op sent = {
        .session = &session, .target = &order, .request = *op, .timeout_ms = OP_MS, .attempt_ms = ATTEMPT_MS};
    snprintf(sent.key, sizeof sent.key, "chaos/%s/%u", all->run, op->key);
    if (is_keyed)
        snprintf(sent.idempotency_key, sizeof sent.idempotency_key, "chaos-%s-%" PRIu64, all->run,
                 op->number);
    if (client->has_stale_reads)
        sent.request.type = HIVE_HISTORY_STALE_READ;
    choose_order(client, &order);
    if (client->number == PROBER)
        send_directly(all->sys, &sent);
    else
        client_op_wait(all->sys, &sent);
    *answer = sent.answer;
    memcpy(client->address, sent.from, sizeof client->address);
    hive_session_finish(&session);
    hive_http_client_destroy(session.client);
    hive_target_finish(&order);
}

/* ---- one operation ---- */

static uint64_t record_begin(struct chaos_clients *all, const struct hive_history_op *op)
{
    pthread_mutex_lock(&all->lock);
    uint64_t number = hive_history_invoke(&all->history, op, now_us(all));
    pthread_mutex_unlock(&all->lock);
    return number;
}

static void record_end(struct chaos_clients *all, const struct hive_history_op *op,
                       const struct hive_history_op *answer)
{
    bool is_acknowledged_write = op->type != HIVE_HISTORY_READ && answer->outcome == HIVE_HISTORY_DONE &&
                                 answer->status == HIVE_HISTORY_OK;
    pthread_mutex_lock(&all->lock);
    hive_history_return(&all->history, op->number, answer, now_us(all));
    int64_t invoked_us = all->history.ops[op->number].invoked_us;
    if (is_acknowledged_write && invoked_us > all->newest_write_us)
        all->newest_write_us = invoked_us;
    pthread_mutex_unlock(&all->lock);
    if (is_acknowledged_write)
        atomic_fetch_add(&all->acknowledged, 1);
}

static enum hive_history_outcome carry_out(struct client *client, struct hive_history_op *op, bool is_keyed,
                                           struct hive_history_op *answer)
{
    op->number = record_begin(client->all, op);
    send_op(client, op, is_keyed, answer);
    record_end(client->all, op, answer);
    return answer->outcome;
}

static void draw_write(struct client *client, struct hive_history_op *op)
{
    uint64_t known = client->known_index[op->key % KEYS], form = draw(client, 100);
    op->type = draw(client, 100) < 85 ? HIVE_HISTORY_PUT : HIVE_HISTORY_DELETE;
    if (form < 30 && known) {
        op->condition = HIVE_HISTORY_IF_INDEX;
        op->condition_index = known;
    } else if (form < 40) {
        op->condition =
            op->type == HIVE_HISTORY_PUT && form < 35 ? HIVE_HISTORY_IF_ABSENT : HIVE_HISTORY_IF_EXISTS;
    }
}

static void *work(void *context)
{
    struct client *client = context;
    struct chaos_clients *all = client->all;
    unsigned base = 0;
    while (!atomic_load(&all->is_stopping)) {
        unsigned now_base = first_key(all);
        if (now_base != base)
            memset(client->known_index, 0, sizeof client->known_index);
        base = now_base;
        struct hive_history_op op = {.client = client->number, .key = base + (unsigned)draw(client, KEYS)},
                               answer;
        if (client->number < WRITERS)
            draw_write(client, &op);
        carry_out(client, &op, client->number % 2 == 0, &answer);
        if (answer.outcome == HIVE_HISTORY_DONE)
            client->known_index[op.key % KEYS] = op.type == HIVE_HISTORY_DELETE ? 0 : answer.index;
        poll(NULL, 0, (5 + (int)draw(client, 20)) * all->hours);
    }
    return NULL;
}

/* ---- the prober ---- */

/* Returns a copy of `all` that has these addresses instead. The caller finishes it. */
static struct hive_target target_with(const struct hive_target *all, const struct hive_strings *addresses)
{
    struct hive_target target = *all;
    target.count = addresses->count;
    target.addresses = hive_calloc(target.count, sizeof *target.addresses);
    for (size_t i = 0; i < target.count; i++)
        snprintf(target.addresses[i], sizeof target.addresses[i], "%s", addresses->items[i]);
    return target;
}

static void probe_destroy(struct probe *probe)
{
    if (!probe)
        return;
    hive_target_finish(&probe->isolated);
    hive_target_finish(&probe->others);
    free(probe);
}

/* Writes a key at the other queens, and reads it at the isolated one. It does so twice: in a system whose
 * followers always forward, the first write can still pass through the old leader. */
static void run_probe(struct client *client, const struct probe *probe)
{
    struct chaos_clients *all = client->all;
    for (int i = 0; i < PROBE_ROUNDS && !atomic_load(&all->is_stopping); i++) {
        unsigned key = first_key(all) + (unsigned)draw(client, KEYS);
        struct hive_history_op write = {.client = client->number, .key = key, .type = HIVE_HISTORY_PUT},
                               read = {.client = client->number, .key = key}, answer;
        client->target = &probe->others;
        if (carry_out(client, &write, true, &answer) != HIVE_HISTORY_DONE)
            continue;
        client->target = &probe->isolated;
        carry_out(client, &read, true, &answer);
    }
    client->target = all->target;
}

static void *await_probes(void *context)
{
    struct client *client = context;
    while (!atomic_load(&client->all->is_stopping)) {
        struct probe *probe = atomic_exchange(&client->all->next_probe, NULL);
        if (probe)
            run_probe(client, probe);
        else
            poll(NULL, 0, PROBE_MS);
        probe_destroy(probe);
    }
    return NULL;
}

void chaos_clients_probe(struct chaos_clients *all, const char *address, const struct hive_strings *others)
{
    struct probe *probe = hive_calloc(1, sizeof *probe);
    probe->isolated = target_with(all->target, &(struct hive_strings){.items = &address, .count = 1});
    probe->others = target_with(all->target, others);
    probe_destroy(atomic_exchange(&all->next_probe, probe));
}

/* ---- all of them ---- */

struct chaos_clients *chaos_clients_start(const struct hive_system *sys, const struct hive_target *target,
                                          uint64_t seed, int64_t for_ms, bool has_stale_reads)
{
    struct chaos_clients *all = hive_calloc(1, sizeof *all);
    all->sys = sys;
    all->target = target;
    all->hours = (int)(1 + (for_ms - 1) / HOUR_MS);
    all->began_us = hive_clock_monotonic_us();
    hive_random_hex(all->run, sizeof all->run - 1);
    pthread_mutex_init(&all->lock, NULL);
    for (unsigned i = 0; i < CLIENTS; i++) {
        all->clients[i] = (struct client){.all = all,
                                          .number = i,
                                          .has_stale_reads = has_stale_reads && i >= WRITERS && i != PROBER,
                                          .target = target,
                                          .random = hive_mix_number(seed, i)};
        if (pthread_create(&all->clients[i].thread, NULL, i == PROBER ? await_probes : work,
                           &all->clients[i]))
            abort(); /* out of memory */
    }
    return all;
}

size_t chaos_clients_acknowledged(struct chaos_clients *all)
{
    return atomic_load(&all->acknowledged);
}

bool chaos_clients_have_written_since(struct chaos_clients *all, int64_t monotonic_us)
{
    pthread_mutex_lock(&all->lock);
    bool has_written = all->newest_write_us >= chaos_clients_time_us(all, monotonic_us);
    pthread_mutex_unlock(&all->lock);
    return has_written;
}

int64_t chaos_clients_time_us(const struct chaos_clients *all, int64_t monotonic_us)
{
    return monotonic_us - all->began_us;
}

void chaos_clients_stop(struct chaos_clients *all)
{
    atomic_store(&all->is_stopping, true);
    for (unsigned i = 0; i < CLIENTS; i++)
        pthread_join(all->clients[i].thread, NULL);
}

/* Repeats the operation until it is answered. */
static bool retry_until(struct client *client, const struct hive_history_op *wanted, int64_t until_ms)
{
    while (hive_clock_monotonic_ms() < until_ms) {
        struct hive_history_op op = *wanted, answer;
        if (carry_out(client, &op, true, &answer) == HIVE_HISTORY_DONE)
            return true;
        poll(NULL, 0, RETRY_MS);
    }
    return false;
}

bool chaos_clients_read_all(struct chaos_clients *all, int64_t until_ms)
{
    struct client *client = &all->clients[0];
    unsigned keys = atomic_fetch_add(&all->keys, 1);
    bool is_answered =
        retry_until(client, &(struct hive_history_op){.key = keys, .type = HIVE_HISTORY_PUT}, until_ms);
    for (unsigned key = 0; key <= keys; key++)
        is_answered = retry_until(client, &(struct hive_history_op){.key = key}, until_ms) && is_answered;
    return is_answered;
}

const struct hive_history *chaos_clients_history(const struct chaos_clients *all)
{
    return &all->history;
}

unsigned chaos_clients_keys(const struct chaos_clients *all)
{
    return atomic_load(&all->keys);
}

void chaos_clients_delete_keys(struct chaos_clients *all)
{
    for (unsigned key = 0; key < chaos_clients_keys(all); key++) {
        struct hive_history_op op = {.type = HIVE_HISTORY_DELETE,
                                     .key = key,
                                     .number = all->history.count + 1 + key},
                               answer;
        send_op(&all->clients[0], &op, true, &answer);
        if (answer.outcome != HIVE_HISTORY_DONE)
            break;
    }
}

void chaos_clients_finish(struct chaos_clients *all)
{
    probe_destroy(atomic_load(&all->next_probe));
    pthread_mutex_destroy(&all->lock);
    hive_history_finish(&all->history);
    free(all);
}
