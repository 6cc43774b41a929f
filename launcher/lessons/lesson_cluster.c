/* The values of words are looked up again for each condition, because the cluster changes all the time. */
#include "lessons/lesson_cluster.h"

#include <ctype.h>
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/reason.h"
#include "client/survey.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/events.h"
#include "hive/file.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/process.h"
#include "lessons/record.h"
#include "systems/system.h"

#define POLL_MS       400  /* healthy nodes answer within a few milliseconds */
#define WRITE_MS      1500 /* to one node only, which may be disconnected and never answer */
#define CALL_MS       10000
#define VALUE_COLUMNS 40
#define EMPTY         ""
#define DIFFERENT     "different"

/* ---- the state of the cluster ---- */

static void discard(struct lesson_cluster *cluster)
{
    for (size_t i = 0; i < cluster->file.node_count && cluster->healths; i++)
        cJSON_Delete(cluster->healths[i]);
    free(cluster->healths);
    cluster->healths = NULL;
    cluster->leader[0] = '\0';
    hive_cluster_file_finish(&cluster->file);
}

static int load(struct lesson_cluster *cluster, struct hive_error *error)
{
    discard(cluster);
    int result = hive_cluster_file_load(cluster->name, &cluster->file, error);
    if (!result && !hive_cluster_file_is_running(&cluster->file))
        result = hive_error_set(error, -ENOENT, "cluster %s has ended", cluster->name);
    if (!result &&
        !hive_system_has(hive_system_of(&cluster->file), SYSTEM_EVENTS | SYSTEM_SLOW_MOTION | SYSTEM_TASKS))
        result =
            hive_error_set(error, -ENOTSUP, "lessons need Hive, but cluster %s runs %s: leave out --cluster",
                           cluster->name, hive_system_of(&cluster->file)->title);
    cluster->healths = hive_calloc(cluster->file.node_count + 1, sizeof *cluster->healths);
    return result;
}

int lesson_cluster_open(struct lesson_cluster *cluster, const char *name, struct hive_error *error)
{
    *cluster = (struct lesson_cluster){.opened_us = hive_clock_monotonic_us()};
    snprintf(cluster->name, sizeof cluster->name, "%s", name);
    int result = load(cluster, error);
    if (result)
        return result;
    cluster->record = record_path(&cluster->file);
    lesson_cluster_set(cluster, RECORD_VARIABLE, cluster->record);
    return hive_cluster_file_trust(&cluster->file, error);
}

void lesson_cluster_close(struct lesson_cluster *cluster)
{
    discard(cluster);
    if (cluster->record)
        unlink(cluster->record);
    free(cluster->record);
    for (size_t i = 0; i < cluster->variable_count; i++) {
        free(cluster->variables[i].name);
        free(cluster->variables[i].value);
    }
    free(cluster->variables);
    *cluster = (struct lesson_cluster){0};
}

bool lesson_cluster_refresh(struct lesson_cluster *cluster)
{
    if (load(cluster, NULL))
        return false;
    struct survey survey = {.timeout_ms = POLL_MS, .with_drones = true};
    for (size_t i = 0; i < cluster->file.node_count; i++) {
        const struct hive_cluster_file_node *node = &cluster->file.nodes[i];
        if (node->process.pid > 0 && !hive_process_is_stopped(node->process))
            survey_add(&survey, node->address);
    }
    survey_wait(&survey);
    for (size_t i = 0; i < cluster->file.node_count; i++) {
        const struct survey_node *node = survey_find(&survey, cluster->file.nodes[i].address);
        if (!node || !node->is_answered)
            continue;
        cluster->healths[i] = hive_json_parse_object(node->json, strlen(node->json), NULL);
        if (node == survey_leader(&survey))
            memcpy(cluster->leader, cluster->file.nodes[i].name, sizeof cluster->leader);
    }
    survey_finish(&survey);
    return true;
}

/* ---- variables ---- */

void lesson_cluster_set(struct lesson_cluster *cluster, const char *name, const char *value)
{
    size_t i = 0;
    while (i < cluster->variable_count && strcmp(cluster->variables[i].name, name) != 0)
        i++;
    if (i == cluster->variable_count) {
        cluster->variables =
            hive_realloc(cluster->variables, ++cluster->variable_count, sizeof *cluster->variables);
        cluster->variables[i].name = hive_strdup(name);
    } else {
        free(cluster->variables[i].value);
    }
    cluster->variables[i].value = hive_strdup(value);
}

static const char *variable(const struct lesson_cluster *cluster, const char *name, size_t bytes)
{
    for (size_t i = 0; i < cluster->variable_count; i++)
        if (strlen(cluster->variables[i].name) == bytes &&
            strncmp(cluster->variables[i].name, name, bytes) == 0)
            return cluster->variables[i].value;
    return EMPTY;
}

void lesson_cluster_expand(const struct lesson_cluster *cluster, const char *text, struct hive_buffer *out)
{
    while (*text) {
        size_t plain = strcspn(text, "$");
        hive_buffer_append(out, text, plain);
        text += plain;
        size_t name = *text ? lesson_name_bytes(text + 1) : 0;
        const char *value = name ? variable(cluster, text + 1, name) : "";
        for (; *value; value++) /* it can come from the store, and must not control the terminal */
            hive_buffer_append(out, iscntrl((unsigned char)*value) ? "?" : value, 1);
        if (*text && !name)
            hive_buffer_append_text(out, "$");
        text += !*text ? 0 : text[1] == '$' ? 2 : 1 + name;
    }
}

void lesson_cluster_highlight(const struct lesson_cluster *cluster, const char *text)
{
    char *path = hive_cluster_file_path(&cluster->file, HIVE_CLUSTER_HIGHLIGHT);
    if (text)
        hive_file_write(path, text, strlen(text), 0600, NULL);
    else
        unlink(path);
    free(path);
}

/* ---- values ---- */

static bool is_queen(const struct lesson_cluster *cluster, size_t i)
{
    return cluster->file.nodes[i].role == HIVE_ROLE_QUEEN && cluster->healths[i];
}

/* Appends a field of /healthz. `path` may have several names: "log.commit". Addresses are replaced by the
 * names of nodes. */
static void append_field(const struct lesson_cluster *cluster, const cJSON *health, const char *path,
                         struct hive_buffer *value)
{
    while (health && *path) {
        size_t bytes = strcspn(path, ".");
        char *name = hive_format("%.*s", (int)bytes, path);
        health = cJSON_GetObjectItemCaseSensitive(health, name);
        free(name);
        path += bytes + (path[bytes] == '.');
    }
    if (!health || cJSON_IsNull(health))
        return;
    if (cJSON_IsString(health)) {
        hive_buffer_append_text(value, hive_cluster_file_name_of(&cluster->file, health->valuestring));
        return;
    }
    char *text = cJSON_PrintUnformatted(health);
    hive_buffer_append_text(value, text);
    free(text);
}

static double number_of(const struct lesson_cluster *cluster, size_t i, const char *path)
{
    struct hive_buffer value = {0};
    append_field(cluster, cluster->healths[i], path, &value);
    double number = value.size ? strtod(value.data, NULL) : -1;
    hive_buffer_finish(&value);
    return number;
}

static bool has_value(const struct lesson_cluster *cluster, size_t i, const char *path, const char *wanted)
{
    struct hive_buffer value = {0};
    append_field(cluster, cluster->healths[i], path, &value);
    bool is_said = value.size && strcmp(value.data, wanted) == 0;
    hive_buffer_finish(&value);
    return is_said;
}

static size_t count_queens(const struct lesson_cluster *cluster, const char *path, const char *wanted)
{
    size_t count = 0;
    for (size_t i = 0; i < cluster->file.node_count; i++)
        count += is_queen(cluster, i) && (!path || has_value(cluster, i, path, wanted));
    return count;
}

/* Appends the name of the N-th queen that answers and is not leader. */
static void append_follower(const struct lesson_cluster *cluster, long number, struct hive_buffer *value)
{
    for (size_t i = 0; i < cluster->file.node_count; i++)
        if (is_queen(cluster, i) && strcmp(cluster->file.nodes[i].name, cluster->leader) != 0 &&
            --number == 0)
            hive_buffer_append_text(value, cluster->file.nodes[i].name);
}

/* Appends the smallest (`sign` is -1) or largest (1) number among the queens. */
static void append_extreme(const struct lesson_cluster *cluster, const char *path, int sign,
                           struct hive_buffer *value)
{
    double extreme = -1;
    for (size_t i = 0; i < cluster->file.node_count; i++) {
        double number = is_queen(cluster, i) ? number_of(cluster, i, path) : -1;
        if (number >= 0 && (extreme < 0 || number * sign > extreme * sign))
            extreme = number;
    }
    if (extreme >= 0)
        hive_buffer_format(value, "%.0f", extreme);
}

/* Appends the value that all queens have, or "different". */
static void append_common(const struct lesson_cluster *cluster, const char *path, struct hive_buffer *value)
{
    bool is_first = true;
    for (size_t i = 0; i < cluster->file.node_count; i++) {
        struct hive_buffer own = {0};
        if (!is_queen(cluster, i))
            continue;
        append_field(cluster, cluster->healths[i], path, &own);
        if (is_first)
            hive_buffer_append(value, own.data, own.size);
        bool is_same =
            own.size == value->size && (own.size == 0 || memcmp(own.data, value->data, own.size) == 0);
        hive_buffer_finish(&own);
        is_first = false;
        if (!is_same) {
            hive_buffer_clear(value);
            hive_buffer_append_text(value, DIFFERENT);
            return;
        }
    }
}

/* Sends the call for the key to the lesson's cluster, and sets its path and timeout. The caller finishes
 * `answer`. */
static enum hive_exit call_for_key(struct lesson_cluster *cluster, const char *key, struct hive_call call,
                                   struct hive_answer *answer)
{
    struct hive_target target = {0};
    struct hive_buffer path = {0};
    hive_target_find(&(struct hive_strings){0}, cluster->name, &target, NULL);
    hive_buffer_append_text(&path, "/kv/");
    hive_path_append(&path, key);
    call.path = path.data;
    call.timeout_ms = CALL_MS;
    enum hive_exit status = hive_call(&target, &call, answer, NULL);
    hive_buffer_finish(&path);
    hive_target_finish(&target);
    return status;
}

static void append_from_cluster(struct lesson_cluster *cluster, const char *key, struct hive_buffer *value)
{
    struct hive_answer answer = {0};
    const struct hive_call call = {.method = "GET", .is_idempotent = true};
    if (call_for_key(cluster, key, call, &answer) == HIVE_EXIT_OK)
        hive_buffer_append(value, answer.body.data, answer.body.size);
    hive_answer_finish(&answer);
}

/* Sends the request for `route`, `key` and `query` to the node, and sets its URL and token. Returns the HTTP
 * status, or 0 without an answer. The caller finishes `reply`. */
static int call_at(const struct lesson_cluster *cluster, const struct hive_cluster_file_node *node,
                   struct hive_http_request request, const char *route, const char *key, const char *query,
                   struct hive_http_response *reply)
{
    struct hive_buffer url = {0};
    hive_buffer_format(&url, "http://%s%s", node->address, route);
    hive_path_append(&url, key);
    hive_buffer_append_text(&url, query);
    char token[HIVE_TOKEN_BYTES] = "", secret[HIVE_TOKEN_BYTES];
    hive_cluster_file_token(&cluster->file, token, NULL);
    hive_cluster_file_node_key(node, token, secret);
    request.url = url.data;
    request.token = secret;
    int status = hive_http_call(&request, reply, NULL) == 0 ? reply->status : 0;
    hive_buffer_finish(&url);
    return status;
}

static const struct hive_http_request get_request = {.method = "GET", .timeout_ms = POLL_MS};

static void append_from_node(const struct lesson_cluster *cluster, const struct hive_cluster_file_node *node,
                             const char *key, const char *query, struct hive_buffer *value)
{
    struct hive_http_response reply = {0};
    if (call_at(cluster, node, get_request, "/kv/", key, query, &reply) == 200)
        hive_buffer_append(value, reply.body.data, reply.body.size);
    hive_http_response_finish(&reply);
}

/* Appends the candidate that the queen last refused for its older log, or the first of the entries that it
 * last dropped. */
static void append_event(const struct lesson_cluster *cluster, const struct hive_cluster_file_node *node,
                         enum hive_event_kind kind, struct hive_buffer *value)
{
    struct hive_http_response reply = {0};
    struct hive_event_list list = {0};
    if (call_at(cluster, node, get_request, "/events", "", "", &reply) == 200)
        hive_event_list_parse(reply.body.data, reply.body.size, &list, NULL);
    int64_t since_us =
        cluster->opened_us - hive_event_offset_us(list.clock, list.now_us, reply.round_trip_us);
    for (size_t i = list.count; i-- > 0 && list.items[i].time_us >= since_us && !value->size;) {
        const struct hive_event *event = &list.items[i];
        if (event->kind == kind && kind == HIVE_EVENT_DROPPED)
            hive_buffer_format(value, "%llu", (unsigned long long)event->from);
        else if (event->kind == kind && hive_reason_of(event) == HIVE_REASON_OLDER_LOG)
            hive_buffer_append_text(value, hive_cluster_file_name_of(&cluster->file, event->peer));
    }
    hive_event_list_finish(&list);
    hive_http_response_finish(&reply);
}

/* Appends the drones to which the queen, as the leader, has assigned the instances of the service. */
static void append_assigned(const struct lesson_cluster *cluster, const struct hive_cluster_file_node *node,
                            const char *service, struct hive_buffer *value)
{
    struct hive_http_response reply = {0};
    struct hive_http_request request = {.method = "GET", .timeout_ms = CALL_MS};
    cJSON *list = NULL;
    const cJSON *task;
    if (call_at(cluster, node, request, "/tasks?forward=0&unfinished=1&name=", service, "", &reply) == 200)
        list = hive_json_parse_object(reply.body.data, reply.body.size, NULL);
    cJSON_ArrayForEach(task, cJSON_GetObjectItemCaseSensitive(list, "tasks")) {
        const char *drone = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(task, "drone"));
        if (drone)
            hive_buffer_format(value, "%s%s", value->size ? " " : "",
                               hive_cluster_file_name_of(&cluster->file, drone));
    }
    cJSON_Delete(list);
    hive_http_response_finish(&reply);
}

/* Appends the value of NODE.FIELD. False: there is no such node. */
static bool append_of_node(struct lesson_cluster *cluster, const char *word, struct hive_buffer *value)
{
    size_t bytes = strcspn(word, ".");
    const char *name = strncmp(word, "leader.", 7) == 0 ? cluster->leader : word, *field = word + bytes;
    size_t name_bytes = name == word ? bytes : strlen(name);
    if (*field++ != '.')
        return false;
    for (size_t i = 0; i < cluster->file.node_count; i++) {
        const struct hive_cluster_file_node *node = &cluster->file.nodes[i];
        if (strlen(node->name) != name_bytes || strncmp(node->name, name, name_bytes) != 0)
            continue;
        if (strcmp(field, "up") == 0)
            hive_buffer_append_text(value, cluster->healths[i] ? "yes" : "no");
        else if (strcmp(field, "refused") == 0)
            append_event(cluster, node, HIVE_EVENT_REFUSED, value);
        else if (strcmp(field, "dropped") == 0)
            append_event(cluster, node, HIVE_EVENT_DROPPED, value);
        else if (strncmp(field, "kv.", 3) == 0)
            append_from_node(cluster, node, field + 3, "?consistency=stale", value);
        else if (strncmp(field, "read.", 5) == 0)
            append_from_node(cluster, node, field + 5, "?forward=0", value);
        else if (strncmp(field, "assigned.", 9) == 0)
            append_assigned(cluster, node, field + 9, value);
        else
            append_field(cluster, cluster->healths[i], field, value);
        return true;
    }
    return name != word; /* "leader", and there is none */
}

void lesson_cluster_value(struct lesson_cluster *cluster, const char *word, struct hive_buffer *value)
{
    hive_buffer_clear(value);
    hive_buffer_append_text(value, EMPTY);
    if (word[0] == '$') {
        size_t bytes = strcspn(word + 1, ".");
        const char *meant = variable(cluster, word + 1, bytes), *rest = word + 1 + bytes;
        char *whole = hive_format("%s%s", meant, rest);
        if (!*rest || !append_of_node(cluster, whole, value))
            hive_buffer_append_text(value, whole);
        free(whole);
    } else if (strcmp(word, "leader") == 0) {
        hive_buffer_append_text(value, cluster->leader);
    } else if (strncmp(word, "follower.", 9) == 0) {
        append_follower(cluster, strtol(word + 9, NULL, 10), value);
    } else if (strcmp(word, "leaders") == 0) {
        hive_buffer_format(value, "%zu", count_queens(cluster, "raft_state", "LEADER"));
    } else if (strcmp(word, "up") == 0) {
        hive_buffer_format(value, "%zu", count_queens(cluster, NULL, NULL));
    } else if (strcmp(word, "term") == 0) {
        append_extreme(cluster, "term", 1, value);
    } else if (strncmp(word, "min.", 4) == 0 || strncmp(word, "max.", 4) == 0) {
        append_extreme(cluster, word + 4, word[1] == 'a' ? 1 : -1, value);
    } else if (strncmp(word, "all.", 4) == 0) {
        append_common(cluster, word + 4, value);
    } else if (strncmp(word, "kv.", 3) == 0) {
        append_from_cluster(cluster, word + 3, value);
    } else if (record_is_word(word)) {
        record_append_value(&cluster->file, word, value);
    } else if (!append_of_node(cluster, word, value)) {
        hive_buffer_append_text(value, word);
    }
}

/* ---- conditions ---- */

static bool compare(const char *left, enum lesson_operator comparison, const char *right)
{
    char *left_end, *right_end;
    double left_number = strtod(left, &left_end), right_number = strtod(right, &right_end);
    bool are_numbers = *left && *right && !*left_end && !*right_end;
    switch (comparison) {
    case LESSON_IS:
        return strcmp(left, right) == 0;
    case LESSON_IS_NOT:
        return strcmp(left, right) != 0;
    case LESSON_HAS:
        return strstr(left, right) != NULL;
    case LESSON_LESS:
        return are_numbers && left_number < right_number;
    case LESSON_LESS_OR_EQUAL:
        return are_numbers && left_number <= right_number;
    case LESSON_MORE:
        return are_numbers && left_number > right_number;
    default:
        return are_numbers && left_number >= right_number;
    }
}

/* Appends a word and its value: "q3.term: 4". Words that stand for themselves and JSON would explain
 * nothing. */
static void append_explanation(struct lesson_cluster *cluster, const char *word,
                               const struct hive_buffer *value, struct hive_buffer *explanation)
{
    const char *path = word[0] == '$' ? word + strcspn(word, ".") : EMPTY;
    char *named = *path ? hive_format("%s%s", variable(cluster, word + 1, (size_t)(path - word) - 1), path)
                        : hive_strdup(word[0] == '$' ? word + 1 : word);
    const char *separator = explanation->size ? ", " : "";
    bool is_json = value->size && (value->data[0] == '[' || value->data[0] == '{');
    if (value->size == 0 && strcmp(named, "leader") == 0)
        hive_buffer_format(explanation, "%sthere is no leader", separator);
    else if (value->size == 0)
        hive_buffer_format(explanation, "%s%s: none", separator, named);
    else if (!is_json && strcmp(word, "$answer") != 0 && strcmp(word, value->data) != 0)
        hive_buffer_format(explanation, "%s%s: %.*s%s", separator, named, VALUE_COLUMNS, value->data,
                           value->size > VALUE_COLUMNS ? "…" : "");
    free(named);
}

bool lesson_cluster_check(struct lesson_cluster *cluster, const struct lesson_step *step,
                          struct hive_buffer *explanation)
{
    struct hive_buffer left = {0}, right = {0};
    const struct hive_strings *words = &step->words;
    bool holds;
    lesson_cluster_value(cluster, words->items[0], &left);
    hive_buffer_clear(explanation);
    if (step->comparison == LESSON_NO_OPERATOR) {
        holds = left.size && strcmp(left.data, "0") != 0 && strcmp(left.data, "no") != 0;
        append_explanation(cluster, words->items[0], &left, explanation);
    } else {
        lesson_cluster_value(cluster, words->items[2], &right);
        holds = compare(left.data, step->comparison, right.data);
        bool is_about_leader = strcmp(words->items[0], "leader") == 0 ||
                               strncmp(words->items[0], "all.", 4) == 0 ||
                               strncmp(words->items[0], "leader.assigned.", 16) == 0;
        if (step->comparison == LESSON_IS_NOT && !left.size && is_about_leader)
            holds = false; /* "leader is-not q1" requires another leader */

        append_explanation(cluster, words->items[0], &left, explanation);
        if (strcmp(left.data, right.data) != 0)
            append_explanation(cluster, words->items[2], &right, explanation);
    }
    hive_buffer_finish(&left);
    hive_buffer_finish(&right);
    return holds;
}

/* ---- writing ---- */

static int put_at(struct lesson_cluster *cluster, const struct hive_cluster_file_node *node, const char *key,
                  const char *value)
{
    struct hive_http_response reply = {0};
    const struct hive_http_request request = {
        .method = "PUT", .body = value, .body_bytes = strlen(value), .timeout_ms = WRITE_MS};
    int status = call_at(cluster, node, request, "/kv/", key, "?forward=0", &reply);
    hive_http_response_finish(&reply);
    return status;
}

static int put_through_cluster(struct lesson_cluster *cluster, const char *key, const char *value)
{
    struct hive_answer answer = {0};
    const struct hive_call call = {
        .method = "PUT", .body = value, .body_bytes = strlen(value), .is_keyed = true};
    call_for_key(cluster, key, call, &answer);
    int status = answer.status;
    hive_answer_finish(&answer);
    return status;
}

void lesson_cluster_put(struct lesson_cluster *cluster, const char *key, const char *value, const char *node)
{
    char text[16] = LESSON_NO_ANSWER;
    lesson_cluster_refresh(cluster);
    const struct hive_cluster_file_node *found = node ? hive_cluster_file_node(&cluster->file, node) : NULL;
    int status = found  ? put_at(cluster, found, key, value)
                 : node ? 0
                        : put_through_cluster(cluster, key, value);
    if (status)
        snprintf(text, sizeof text, "%d", status == 201 || status == 204 ? 200 : status);
    lesson_cluster_set(cluster, "answer", text);
}
