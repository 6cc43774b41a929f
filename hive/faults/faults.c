/* The table of rules, which is replaced as a whole and searched for each message. */
#include "faults/faults.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <strings.h>

#include "hive/address.h"
#include "hive/api.h"
#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"

/* Reads {"rules":[…]}, in byte order of the addresses; the caller frees them. 0 or -EINVAL. */
static int rules_parse(const char *json, size_t bytes, struct hive_fault **rules, size_t *count,
                       struct faults_pace *pace, struct hive_error *error);

static void rules_append(const struct hive_fault *rules, size_t count, struct hive_buffer *json);

/* Probabilities are in millionths. */
#define WHOLE       1000000
#define ONE_PERCENT (WHOLE / 100.0)

#define RESENT_AFTER_MS 200 /* Linux's minimum retransmission timeout */
#define RESENT_MAX_MS   60000

struct faults {
    char header[sizeof FAULTS_NODE_HEADER ": " + HIVE_ADDRESS_BYTES];
    bool is_enabled;
    atomic_bool has_rules;
    atomic_int slowness;
    /* Protects the fields below. */
    pthread_mutex_t mutex;
    /* In byte order of the addresses. */
    struct hive_fault *rules;
    size_t count;
};

struct faults *faults_create(const char *address, bool is_enabled)
{
    struct faults *faults = hive_calloc(1, sizeof *faults);
    snprintf(faults->header, sizeof faults->header, FAULTS_NODE_HEADER ": %s", address);
    faults->is_enabled = is_enabled;
    faults->slowness = 1;
    pthread_mutex_init(&faults->mutex, NULL);
    return faults;
}

void faults_destroy(struct faults *faults)
{
    if (!faults)
        return;
    pthread_mutex_destroy(&faults->mutex);
    free(faults->rules);
    free(faults);
}

bool faults_is_enabled(const struct faults *faults)
{
    return faults && faults->is_enabled;
}

bool faults_has_rules(const struct faults *faults)
{
    return faults && faults->has_rules;
}

int faults_slowness(const struct faults *faults)
{
    return faults ? faults->slowness : 1;
}

int faults_set(struct faults *faults, const char *json, size_t bytes, struct faults_pace *pace,
               struct hive_error *error)
{
    struct hive_fault *rules = NULL;
    size_t count = 0;
    if (!faults_is_enabled(faults))
        return hive_error_set(error, -EINVAL, "faults are not enabled here");
    int code = rules_parse(json, bytes, &rules, &count, pace, error);
    if (code)
        return code;
    pthread_mutex_lock(&faults->mutex);
    struct hive_fault *old = faults->rules;
    bool is_new = count != faults->count || (count > 0 && memcmp(old, rules, count * sizeof *rules) != 0);
    faults->rules = rules;
    faults->count = count;
    faults->has_rules = count > 0;
    faults->slowness = (int)pace->slow;
    pthread_mutex_unlock(&faults->mutex);
    free(old);
    if (is_new) /* the launcher sends the same rules repeatedly */
        hive_log_info("faults changed", LOG_N("rules", count));
    return 0;
}

void faults_append(struct faults *faults, struct hive_buffer *json)
{
    if (!faults) {
        hive_buffer_append_text(json, "[]");
        return;
    }
    pthread_mutex_lock(&faults->mutex);
    rules_append(faults->rules, faults->count, json);
    pthread_mutex_unlock(&faults->mutex);
}

static int compare_address(const void *key, const void *element)
{
    return strcmp(key, ((const struct hive_fault *)element)->to);
}

/* A copy of the rule for `to`, or an empty one. */
static struct hive_fault find(struct faults *faults, const char *to)
{
    struct hive_fault found = {0};
    pthread_mutex_lock(&faults->mutex);
    const struct hive_fault *rule =
        faults->count ? bsearch(to, faults->rules, faults->count, sizeof *faults->rules, compare_address)
                      : NULL;
    if (rule)
        found = *rule;
    pthread_mutex_unlock(&faults->mutex);
    return found;
}

/* TCP sends lost packets again, after a timeout that doubles each time (RFC 6298, section 5.5). So packet
 * loss delays messages. After RESENT_MAX_MS the sender has given up. */
static int64_t retransmission_ms(double loss_percent)
{
    int64_t late_ms = 0, wait_ms = RESENT_AFTER_MS;
    while (loss_percent > 0 && (double)hive_random_below(WHOLE) < loss_percent * ONE_PERCENT) {
        late_ms += wait_ms;
        wait_ms *= 2;
        if (late_ms > RESENT_MAX_MS)
            return FAULTS_LOST;
    }
    return late_ms;
}

int64_t faults_delay(struct faults *faults, const char *to)
{
    if (!faults_has_rules(faults))
        return 0;
    struct hive_fault rule = find(faults, to);
    if (rule.cut)
        return FAULTS_LOST;
    int64_t late_ms = retransmission_ms(rule.loss_percent);
    if (late_ms == FAULTS_LOST)
        return FAULTS_LOST;
    int64_t delay_ms = rule.delay_ms + late_ms;
    if (rule.jitter_ms > 0)
        delay_ms += (int64_t)hive_random_below((uint64_t)rule.jitter_ms * 2 + 1) - rule.jitter_ms;
    return delay_ms > 0 ? delay_ms : 0;
}

int64_t faults_longest_delay(struct faults *faults, const char *to)
{
    if (!faults_has_rules(faults))
        return 0;
    struct hive_fault rule = find(faults, to);
    return rule.cut ? FAULTS_LOST
                    : rule.delay_ms + rule.jitter_ms + (rule.loss_percent > 0 ? RESENT_MAX_MS : 0);
}

int64_t faults_packet_delay(struct faults *faults, const char *to)
{
    if (!faults_has_rules(faults))
        return 0;
    struct hive_fault rule = find(faults, to);
    return rule.cut ? 0 : rule.delay_ms + rule.jitter_ms;
}

static int64_t delay_ms(void *context, const char *address)
{
    return faults_delay(context, address);
}

void faults_attach(struct faults *faults, struct hive_http_client *client)
{
    if (faults)
        hive_http_client_set_network(client, &(struct hive_http_network){faults->header, delay_ms, faults});
}

/* ---- rules ---- */

/* Unknown fields are errors: a rule with a misspelt name would do less than intended. */

static int check_names(const cJSON *object, const char *const *names, struct hive_error *error)
{
    const cJSON *item;
    cJSON_ArrayForEach(item, object) {
        const char *const *name = names;
        while (*name && strcmp(*name, item->string) != 0)
            name++;
        if (!*name)
            return hive_error_set(error, -EINVAL, "unknown field \"%.60s\"", item->string);
    }
    return 0;
}

/* Addresses are normalized, so that they match those of nodes. */
static int read_address(const cJSON *item, struct hive_fault *rule, struct hive_error *error)
{
    const char *text;
    struct hive_address address;
    if (hive_json_string(item, "to", &text, error))
        return -EINVAL;
    if (hive_address_parse(text, &address, error))
        return hive_error_prefix(error, -EINVAL, "\"to\"");
    if (address.port == 0)
        return hive_error_set(error, -EINVAL, "\"to\" must have the port that the node listens on, not 0");
    if (strcasecmp(address.host, "localhost") == 0)
        snprintf(address.host, sizeof address.host, "127.0.0.1");
    hive_address_format(&address, rule->to);
    return 0;
}

static int read_percent(const cJSON *item, struct hive_fault *rule, struct hive_error *error)
{
    const cJSON *percent = cJSON_GetObjectItemCaseSensitive(item, "loss_percent");
    if (!percent)
        return 0;
    /* Not "below 0 or above 100", which would accept NaN. */
    if (!cJSON_IsNumber(percent) || !(percent->valuedouble >= 0 && percent->valuedouble <= 100))
        return hive_error_set(error, -EINVAL, "\"loss_percent\" must be a number from 0 to 100");
    rule->loss_percent = percent->valuedouble;
    return 0;
}

/* `rule` must be zeroed, padding included, so that rules can be compared as bytes. */
static int read_rule(const cJSON *item, struct hive_fault *rule, struct hive_error *error)
{
    static const char *const names[] = {"to", "cut", "delay_ms", "jitter_ms", "loss_percent", NULL};
    if (!cJSON_IsObject(item))
        return hive_error_set(error, -EINVAL, "each must be an object");
    if (check_names(item, names, error) || read_address(item, rule, error) ||
        hive_json_bool(item, "cut", &rule->cut, error) == -EINVAL ||
        hive_json_int(item, "delay_ms", 0, HIVE_FAULT_DELAY_MS, &rule->delay_ms, error) == -EINVAL ||
        hive_json_int(item, "jitter_ms", 0, HIVE_FAULT_DELAY_MS, &rule->jitter_ms, error) == -EINVAL ||
        read_percent(item, rule, error))
        return -EINVAL;
    return 0;
}

static int compare(const void *a, const void *b)
{
    return strcmp(((const struct hive_fault *)a)->to, ((const struct hive_fault *)b)->to);
}

static int read_rules(const cJSON *list, struct hive_fault *rules, size_t *count, struct hive_error *error)
{
    const cJSON *item;
    size_t read = 0;
    cJSON_ArrayForEach(item, list) {
        if (read_rule(item, &rules[read], error))
            return hive_error_prefix(error, -EINVAL, "rule %zu", read + 1);
        read++;
    }
    qsort(rules, read, sizeof *rules, compare);
    for (size_t i = 1; i < read; i++)
        if (strcmp(rules[i - 1].to, rules[i].to) == 0)
            return hive_error_set(error, -EINVAL, "there are two rules for %.200s: combine them",
                                  rules[i].to);
    *count = read;
    return 0;
}

static int read_document(const cJSON *document, struct hive_fault **rules, size_t *count,
                         struct faults_pace *pace, struct hive_error *error)
{
    static const char *const names[] = {"rules", "slow", "tie", NULL};
    const cJSON *list;
    *pace = (struct faults_pace){.slow = 1};
    if (check_names(document, names, error) || hive_json_array(document, "rules", &list, error) ||
        hive_json_int(document, "slow", 1, HIVE_SLOWEST, &pace->slow, error) == -EINVAL ||
        hive_json_bool(document, "tie", &pace->is_tied, error) == -EINVAL)
        return -EINVAL;
    size_t size = (size_t)cJSON_GetArraySize(list);
    if (size > HIVE_FAULTS)
        return hive_error_set(error, -EINVAL, "there can be at most %d rules, not %zu", HIVE_FAULTS, size);
    struct hive_fault *read = hive_calloc(size, sizeof *read);
    int code = read_rules(list, read, count, error);
    if (code)
        free(read);
    else
        *rules = read;
    return code;
}

static int rules_parse(const char *json, size_t bytes, struct hive_fault **rules, size_t *count,
                       struct faults_pace *pace, struct hive_error *error)
{
    cJSON *document = hive_json_parse_body(json ? json : "", bytes, error);
    int code = document ? read_document(document, rules, count, pace, error) : -EINVAL;
    cJSON_Delete(document);
    return code;
}

static void rules_append(const struct hive_fault *rules, size_t count, struct hive_buffer *json)
{
    cJSON *list = cJSON_CreateArray();
    for (size_t i = 0; i < count; i++) {
        cJSON *item = cJSON_CreateObject();
        cJSON_AddStringToObject(item, "to", rules[i].to);
        cJSON_AddBoolToObject(item, "cut", rules[i].cut);
        cJSON_AddNumberToObject(item, "delay_ms", (double)rules[i].delay_ms);
        cJSON_AddNumberToObject(item, "jitter_ms", (double)rules[i].jitter_ms);
        cJSON_AddNumberToObject(item, "loss_percent", rules[i].loss_percent);
        cJSON_AddItemToArray(list, item);
    }
    char *text = hive_json_print_and_delete(list);
    hive_buffer_append_text(json, text);
    free(text);
}
