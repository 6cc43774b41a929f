/* Relays a message: lists it in its sender's log, applies the faults of its link, and writes it to its
 * receiver. Messages are passed on byte for byte. The sender of a message is the process that has sent it,
 * whatever its "src" is. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/splitmix.h"
#include "replicas/network_private.h"

#define DELAYED_BYTES     ((size_t)16 * 1024 * 1024)
#define LOGGED_PER_SECOND 1000 /* per replica, so that a storm does not push its cause out of the log */

struct delivery {
    LIST_ENTRY(delivery) link;
    struct network *network;
    uv_timer_t timer;
    struct transit transit;
    char data[];
};

/* ---- the log of messages ---- */

/* Counts a message of the copy, and returns true if the log still has room for it in this second. */
static bool may_log(struct copy *copy)
{
    static const char storm[] = "too many messages: the others of this second are not listed";
    uint64_t second = uv_now(copy->network->loop) / 1000;
    copy->in_second = second == copy->second ? copy->in_second + 1 : 0;
    copy->second = second;
    if (copy->in_second == LOGGED_PER_SECOND)
        journal_add(&copy->message_log, HIVE_LOG_WARNING, storm, sizeof storm - 1);
    return copy->in_second < LOGGED_PER_SECOND;
}

static void log_packet(struct copy *copy, enum hive_log_level level, const char *from, const char *to,
                       const char *fate, const struct packet *packet)
{
    struct hive_buffer line = {0};
    hive_buffer_format(&line, "%s>%s %s", from, to, fate);
    packet_describe(packet, &line);
    journal_add(&copy->message_log, (int)level, line.data, line.size);
    hive_buffer_finish(&line);
}

/* Returns the log level for a message. Heartbeats and their acknowledgements get the debug level, so that
 * they can be hidden. */
static enum hive_log_level level_of(const struct clue *clue, bool is_lost)
{
    if (clue->kind == HIVE_MESSAGE_HEARTBEAT || (clue->kind == HIVE_MESSAGE_YES && !clue->is_election))
        return HIVE_LOG_DEBUG;
    return is_lost ? HIVE_LOG_WARNING : HIVE_LOG_INFO;
}

/* Counts an invalid message of the copy, keeps its beginning and the error, and logs both. */
static void reject(struct copy *copy, const struct hive_error *error, const char *data, size_t bytes)
{
    char *quoted = hive_memdup(data, bytes < NETWORK_QUOTE_BYTES ? bytes : NETWORK_QUOTE_BYTES);
    char *line = hive_format("invalid message: %s: %s", error->message, quoted);
    copy->invalid++;
    if (*quoted == '{' || *copy->quote != '{') {
        copy->problem = *error;
        snprintf(copy->quote, sizeof copy->quote, "%s", quoted);
    }
    if (may_log(copy)) {
        journal_add(&copy->message_log, HIVE_LOG_ERROR, line, strlen(line));
        journal_add(&copy->output_log, HIVE_LOG_ERROR, line, strlen(line));
    }
    free(quoted);
    free(line);
}

/* ---- delivery ---- */

static bool write_to(struct copy *copy, const char *data, size_t bytes)
{
    struct channel *channel = copy->network->config.protocol->is_piped ? copy->input : copy->messages;
    if (!channel)
        return false;
    bool is_written = copy->is_ready && channel_write(channel, data, bytes);
    copy->overflowed += copy->is_ready && !is_written;
    return is_written;
}

/* Passes a message to the `forward` callback if the replica `to` and its clients are in another process.
 * Returns true if it did. */
static bool forward(const struct network *network, int to, const char *data, size_t bytes)
{
    bool is_elsewhere = network->config.forward && !network->copies[to].was_started;
    if (is_elsewhere)
        network->config.forward(network->config.context, to, data, bytes);
    return is_elsewhere;
}

static void deliver(struct network *network, const struct transit *transit)
{
    struct copy *to = &network->copies[transit->to];
    if (forward(network, transit->to, transit->data, transit->bytes) ||
        !write_to(to, transit->data, transit->bytes))
        return;
    if (to->state != HIVE_NODE_PAUSED) {
        hints_received(&to->hints, transit->from, &transit->clue);
        hints_exchanged(&to->hints, transit->from, false, network->config.count, hive_clock_monotonic_ms());
    }
    if (clue_is_append(&transit->clue) && (to->hints.leader == transit->from || to->hints.leader < 0))
        to->heartbeat_ms = network_unix_ms(network);
    observe_role(to);
    if (network->config.delivered)
        network->config.delivered(network->config.context, transit);
}

static void free_delivery(uv_handle_t *timer)
{
    free(timer->data);
}

/* Removes a delayed message from the network. Its memory stays valid until the event loop continues. */
static void remove_delivery(struct delivery *delivery)
{
    LIST_REMOVE(delivery, link);
    delivery->network->delayed_bytes -= sizeof *delivery + delivery->transit.bytes;
    uv_close((uv_handle_t *)&delivery->timer, free_delivery);
}

static void on_due(uv_timer_t *timer)
{
    struct delivery *delivery = timer->data;
    remove_delivery(delivery);
    deliver(delivery->network, &delivery->transit);
}

static void deliver_after(struct network *network, const struct transit *transit, int64_t delay_ms)
{
    size_t bytes = sizeof(struct delivery) + transit->bytes;
    if (delay_ms <= 0) {
        deliver(network, transit);
    } else if (network->delayed_bytes + bytes > DELAYED_BYTES) {
        network->copies[transit->from].overflowed++;
    } else {
        struct delivery *delivery = hive_malloc(bytes);
        *delivery = (struct delivery){.network = network, .transit = *transit};
        delivery->transit.data = memcpy(delivery->data, transit->data, transit->bytes);
        LIST_INSERT_HEAD(&network->delayed, delivery, link);
        network->delayed_bytes += bytes;
        uv_timer_init(network->loop, &delivery->timer);
        delivery->timer.data = delivery;
        uv_timer_start(&delivery->timer, on_due, (uint64_t)delay_ms, 0);
    }
}

void routing_finish(struct network *network)
{
    while (!LIST_EMPTY(&network->delayed))
        remove_delivery(LIST_FIRST(&network->delayed));
}

/* ---- faults ---- */

void network_set_link(struct network *network, int from, int to, const struct network_link *link)
{
    if (from == to)
        return;
    network->copies[from].links[to] = *link;
    for (struct delivery *next = LIST_FIRST(&network->delayed); link->is_cut && next;) {
        struct delivery *delivery = next;
        next = LIST_NEXT(delivery, link);
        if (delivery->transit.from == from && delivery->transit.to == to)
            remove_delivery(delivery);
    }
}

/* Returns a number from 0 to `most`, inclusive, from the network's seeded random generator. */
static int64_t draw(struct network *network, int64_t most)
{
    return (int64_t)(hive_mix_next(&network->random) % (uint64_t)(most + 1));
}

static bool happens(struct network *network, double percent)
{
    return (double)draw(network, 999999) < percent * 10000;
}

static void send_to_peer(struct copy *copy, const struct transit *transit, const struct packet *packet)
{
    struct network *network = copy->network;
    const struct network_link *link = &copy->links[transit->to];
    bool is_filtered = link->has_only_pre_votes && transit->clue.kind != HIVE_MESSAGE_PRE_VOTE;
    bool is_lost = link->is_cut || is_filtered || happens(network, link->loss_percent);
    int64_t delay_ms = link->delay_ms - link->jitter_ms + draw(network, 2 * link->jitter_ms);
    char fate[64] = "";
    if (is_lost)
        snprintf(fate, sizeof fate, "(%s) ", link->is_cut ? "cut" : "lost");
    else if (delay_ms > 0)
        snprintf(fate, sizeof fate, "(%" PRId64 " ms) ", delay_ms);
    observe_sent(copy, transit->to, &transit->clue);
    if (may_log(copy))
        log_packet(copy, level_of(&transit->clue, is_lost), copy->name, network->copies[transit->to].name,
                   fate, packet);
    if (!is_lost)
        deliver_after(network, transit, delay_ms);
    if (network->config.sent)
        network->config.sent(network->config.context, transit, is_lost);
}

/* ---- what replicas and clients send ---- */

static void send_to_peers(struct copy *copy, const struct packet *packet, const char *data, size_t bytes)
{
    struct transit transit = {copy->number, 0, clue_of(packet, copy->number), data, bytes};
    hints_sent(&copy->hints, &transit.clue);
    for (; transit.to < copy->network->config.count; transit.to++)
        if (packet->kind == PACKET_BROADCAST ? transit.to != copy->number : transit.to == packet->to)
            send_to_peer(copy, &transit, packet);
}

void routing_take(void *context, const char *data, size_t bytes)
{
    struct copy *copy = context;
    const struct network_config *config = &copy->network->config;
    struct packet packet;
    struct hive_error error;
    if (!copy->is_running || bytes == 0)
        return;
    if (!data) {
        hive_error_set(&error, -EPERM, "not from the socket that sent \"hello\"");
        reject(copy, &error, "ignored", strlen("ignored"));
        return;
    }
    if (packet_parse(config->protocol, config->count, data, bytes, &packet, &error) ||
        (packet.kind == PACKET_STATUS && hints_take_status(&copy->hints, &packet, &error))) {
        reject(copy, &error, data, bytes);
        if (!packet.document && !*copy->stray)
            snprintf(copy->stray, sizeof copy->stray, "%.*s", (int)bytes, data);
    } else if (packet.kind == PACKET_HELLO) {
        copy->is_ready = copy->was_ready = true;
    } else if (packet.kind == PACKET_REPLY) {
        log_packet(copy, HIVE_LOG_INFO, copy->name, "client", "", &packet);
        if (!forward(copy->network, packet.to, data, bytes) && config->replied)
            config->replied(config->context, copy->number, &packet.reply);
    } else if (packet.kind != PACKET_STATUS) {
        send_to_peers(copy, &packet, data, bytes);
    } else if (config->reported) {
        observe_role(copy);
        config->reported(config->context, copy->number, packet.body);
    }
    observe_role(copy);
    packet_finish(&packet);
}

void network_take(struct network *network, int from, int to, const char *data, size_t bytes)
{
    const struct network_config *config = &network->config;
    struct packet packet;
    bool is_valid = !packet_parse(config->protocol, config->count, data, bytes, &packet, NULL);
    if (is_valid && packet.kind != PACKET_REPLY)
        deliver(network, &(struct transit){from, to, clue_of(&packet, from), data, bytes});
    else if (is_valid && config->replied)
        config->replied(config->context, from, &packet.reply);
    packet_finish(&packet);
}

void network_inject(struct network *network, int from, int to, const char *data, size_t bytes)
{
    struct copy *copy = &network->copies[from];
    struct packet packet;
    if (!packet_parse(network->config.protocol, network->config.count, data, bytes, &packet, NULL)) {
        if (may_log(copy))
            log_packet(copy, HIVE_LOG_WARNING, copy->name, network->copies[to].name, "(copy) ", &packet);
        deliver(network, &(struct transit){from, to, clue_of(&packet, from), data, bytes});
    }
    packet_finish(&packet);
}

bool network_request(struct network *network, int replica, const struct replica_request *request)
{
    const struct network_config *config = &network->config;
    struct copy *copy = &network->copies[replica];
    struct hive_buffer json = {0};
    struct packet packet = {0};
    config->protocol->write_request(config->protocol, replica, config->count, request, &json);
    bool is_sent = write_to(copy, json.data, json.size);
    if (is_sent && !packet_parse(config->protocol, config->count, json.data, json.size, &packet, NULL))
        log_packet(copy, HIVE_LOG_INFO, "client", copy->name, "", &packet);
    packet_finish(&packet);
    hive_buffer_finish(&json);
    return is_sent;
}
