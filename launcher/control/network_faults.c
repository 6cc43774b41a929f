/* The launcher keeps the rules by node names, because nodes forget theirs when they restart, and because
 * their addresses and processes change. */
#include "control/network_faults.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/file.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/memory.h"

/* What a node has to know of a rule, besides the address that it is for. */
#define EFFECTS                                                                                              \
    {"cut", HIVE_JSON_FLAG, HIVE_JSON_AT(struct link, is_cut)},                                              \
        {"delay_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct link, delay_ms)},                                 \
        {"jitter_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct link, jitter_ms)},                               \
    {                                                                                                        \
        "loss_percent", HIVE_JSON_REAL, HIVE_JSON_AT(struct link, loss_percent)                              \
    }

static const struct hive_json_field effect_fields[] = {EFFECTS, {0}};

static const struct hive_json_field link_fields[] = {
    {"from", HIVE_JSON_TEXT, HIVE_JSON_AT(struct link, from), .is_required = true},
    {"to", HIVE_JSON_TEXT, HIVE_JSON_AT(struct link, to), .is_required = true},
    EFFECTS,
    {"in_force", HIVE_JSON_FLAG, HIVE_JSON_AT(struct link, is_in_force)},
    {0},
};

const struct hive_json_field links_fields[] = {
    {"links", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct links, items, count), .fields = link_fields},
    {"slow", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct links, slow)},
    {0},
};

void links_finish(struct links *links)
{
    free(links->items);
    *links = (struct links){0};
}

static bool is_between(const struct link *link, const char *from, const char *to)
{
    return (!from || strcmp(link->from, from) == 0) && (!to || strcmp(link->to, to) == 0);
}

const struct link *links_find(const struct links *links, const char *from, const char *to)
{
    for (size_t i = 0; i < links->count; i++)
        if (is_between(&links->items[i], from, to))
            return &links->items[i];
    return NULL;
}

bool links_heal(struct links *links, const char *from, const char *to)
{
    size_t kept = 0;
    for (size_t i = 0; i < links->count; i++)
        if (!is_between(&links->items[i], from, to))
            links->items[kept++] = links->items[i];
    bool was_there = kept < links->count;
    links->count = kept;
    return was_there;
}

bool links_change(struct links *links, const char *from, const char *to, const struct link_change *change)
{
    struct link *link = (struct link *)links_find(links, from, to);
    if (!link) {
        if (links->count == LINKS_MAX)
            return false;
        links->items = hive_realloc(links->items, links->count + 1, sizeof *links->items);
        link = &links->items[links->count++];
        *link = (struct link){0};
        snprintf(link->from, sizeof link->from, "%s", from);
        snprintf(link->to, sizeof link->to, "%s", to);
    }
    if (change->kind == LINK_CUT) {
        link->is_cut = true;
    } else if (change->kind == LINK_DELAY) {
        link->delay_ms = change->delay_ms;
        link->jitter_ms = change->jitter_ms;
    } else {
        link->loss_percent = change->loss_percent;
    }
    if (!link->is_cut && !link->delay_ms && !link->jitter_ms && link->loss_percent <= 0)
        links_heal(links, from, to);
    return true;
}

bool links_concern(const struct links *links, const struct hive_cluster_file_node *node)
{
    return links_find(links, node->name, NULL) || links->slow > 0;
}

static bool is_covered(const struct links *links, const struct link *link)
{
    return link && link->delay_ms > 0 && link->delay_ms <= HIVE_SLOW_MESSAGE_MS * links->slow;
}

int links_save_covered(const struct links *links, const struct hive_cluster_file *cluster_file,
                       struct hive_error *error)
{
    const struct hive_cluster_file_node *nodes = cluster_file->nodes;
    int counts[HIVE_QUEENS] = {0}, most = 0;
    size_t queens = 0;
    while (queens < MIN(cluster_file->node_count, HIVE_QUEENS) && nodes[queens].role == HIVE_ROLE_QUEEN)
        queens++;
    for (size_t a = 0; a < queens; a++) {
        for (size_t b = 0; b < queens && links->slow > 0; b++)
            counts[a] += is_covered(links, links_find(links, nodes[a].name, nodes[b].name));
        most = MAX(most, counts[a]);
    }
    struct hive_buffer names = {0};
    for (size_t a = 0; a < queens && most > 0; a++)
        if (counts[a] == most)
            hive_buffer_format(&names, "%s%s", names.size ? "," : "", nodes[a].name);
    char *path = hive_cluster_file_path(cluster_file, CONTROL_COVERED_FILE);
    int result = 0;
    if (names.size)
        result = hive_file_write(path, names.data, names.size, 0600, error);
    else
        unlink(path);
    free(path);
    hive_buffer_finish(&names);
    return result;
}

static void append_rule(struct hive_buffer *json, const struct hive_cluster_file_node *to,
                        const struct link *link)
{
    hive_buffer_format(json, "%s{\"to\":\"%s\"", json->data[json->size - 1] == '[' ? "" : ",", to->address);
    hive_json_append_fields(json, effect_fields, NULL, link);
    hive_buffer_append_text(json, "}");
}

char *links_node_json(const struct links *links, const struct hive_cluster_file *cluster_file,
                      const char *from)
{
    struct hive_buffer json = {0};
    const struct hive_cluster_file_node *node = hive_cluster_file_node(cluster_file, from);
    bool is_queen = node && node->role == HIVE_ROLE_QUEEN, is_slow = links->slow > 0 && is_queen;
    hive_buffer_append_text(&json, "{\"rules\":[");
    for (size_t i = 0; i < links->count; i++) {
        const struct hive_cluster_file_node *to = hive_cluster_file_node(cluster_file, links->items[i].to);
        if (strcmp(links->items[i].from, from) == 0 && to && !(is_slow && to->role == HIVE_ROLE_QUEEN))
            append_rule(&json, to, &links->items[i]);
    }
    for (size_t i = 0; is_slow && i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *to = &cluster_file->nodes[i];
        if (to == node || to->role != HIVE_ROLE_QUEEN)
            continue;
        const struct link *known = links_find(links, from, to->name);
        struct link link = known ? *known : (struct link){0};
        if (link.delay_ms < HIVE_SLOW_MESSAGE_MS * links->slow)
            link.delay_ms = HIVE_SLOW_MESSAGE_MS * links->slow;
        append_rule(&json, to, &link);
    }
    hive_buffer_append_text(&json, "]");
    if (links->slow > 0) /* drones wait longer for the queens then */
        hive_buffer_format(&json, ",\"slow\":%lld%s", (long long)links->slow,
                           links->is_tied && is_queen ? ",\"tie\":true" : "");
    hive_buffer_append_text(&json, "}");
    return hive_buffer_take(&json);
}

/* ---- how people write faults ---- */

void link_describe(const struct link *link, char *text, size_t bytes)
{
    size_t used = 0;
    text[0] = '\0';
    if (link->is_cut) {
        snprintf(text, bytes, "cut");
        return;
    }
    if (link->delay_ms || link->jitter_ms)
        used = (size_t)snprintf(text, bytes, "%lld ms", (long long)link->delay_ms);
    if (link->jitter_ms && used < bytes)
        used += (size_t)snprintf(text + used, bytes - used, " ± %lld ms", (long long)link->jitter_ms);
    if (link->loss_percent > 0 && used < bytes)
        snprintf(text + used, bytes - used, "%sloses %g %%", used ? ", " : "", link->loss_percent);
}

/* ---- sending the rules to a node ---- */

/* This never gives up while the node runs: people must not look for effects of faults that no node
 * applies. */

#define SEND_TIMEOUT_MS  2000
#define RETRY_MS         50
#define RETRY_REFUSED_MS 1000
#define ANSWER_BYTES     (1024L * 1024)

void fault_sync_change(struct fault_sync *sync)
{
    sync->is_pending = true;
    sync->is_outdated = sync->is_sending;
    sync->is_refused = false;
    sync->send_at_ms = 0;
    sync->failure[0] = '\0';
}

void fault_sync_restart(struct fault_sync *sync, struct hive_http_client *client, bool has_rules)
{
    hive_http_client_forget(client, sync); /* it was for the previous process */
    *sync = (struct fault_sync){.is_pending = has_rules};
}

static void record_failure(struct fault_sync *sync, const struct hive_http_response *response)
{
    struct hive_problem problem;
    bool is_unsupported = response->status == 404 || response->status == 405;
    hive_problem_read(response, &problem);
    sync->is_refused = response->status >= 400 && response->status < 500;
    sync->send_at_ms = hive_clock_monotonic_ms() + (sync->is_refused ? RETRY_REFUSED_MS : RETRY_MS);
    snprintf(sync->failure, sizeof sync->failure, "%.150s",
             is_unsupported ? "its version does not support faults" : problem.detail);
}

static void take_answer(struct hive_http_response *response, void *context)
{
    struct fault_sync *sync = context;
    sync->is_sending = false;
    if (sync->is_outdated)
        sync->is_outdated = false;
    else if (response->status == 200)
        sync->is_pending = false;
    else
        record_failure(sync, response);
}

int64_t fault_sync_poll(struct fault_sync *sync, struct hive_http_client *client, const struct links *links,
                        const struct hive_cluster_file *cluster_file,
                        const struct hive_cluster_file_node *node, const char *token, int64_t now_ms)
{
    if (!sync->is_pending || sync->is_sending)
        return INT64_MAX;
    if (now_ms < sync->send_at_ms)
        return sync->send_at_ms;
    char url[HIVE_ADDRESS_BYTES + 32], key[HIVE_TOKEN_BYTES];
    char *body = links_node_json(links, cluster_file, node->name);
    hive_cluster_file_node_key(node, token, key);
    snprintf(url, sizeof url, "http://%s/faults", node->address);
    const struct hive_http_request request = {
        .method = "PUT",
        .url = url,
        .token = key,
        .content_type = "application/json",
        .body = body,
        .body_bytes = strlen(body),
        .timeout_ms = SEND_TIMEOUT_MS,
        .response_bytes = ANSWER_BYTES,
    };
    sync->is_sending = true;
    hive_http_client_start(client, &request, take_answer, sync);
    free(body);
    return INT64_MAX;
}
