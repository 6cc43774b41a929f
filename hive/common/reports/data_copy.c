/* The documents about copies of data, and the checks that a drone makes before it changes or uses one. */
#include "reports/data_copy.h"

#include "base/json.h"
#include "hive/clock.h"
#include "hive/memory.h"

/* The highest generation in JSON. cJSON rounds numbers with more digits. */
#define GENERATION_MOST INT64_C(999999999999999)

static const char *const flaw_names[] = {"none", "torn", "damaged", "no-files", "emptied", NULL};

#define COPY(member) HIVE_JSON_AT(struct data_copy, member)
#define MARK(member) HIVE_JSON_AT(struct data_mark, member)

const struct hive_json_field data_identity_fields[] = {
    {"application", HIVE_JSON_TEXT, COPY(application)},
    {"name", HIVE_JSON_TEXT, COPY(name), .is_required = true},
    {"generation", HIVE_JSON_NUMBER, COPY(generation), .is_required = true, .max = GENERATION_MOST},
    {0},
};

static const struct hive_json_field copy_fields[] = {
    {"directory", HIVE_JSON_TEXT, COPY(directory), .is_required = true},
    {"identity", HIVE_JSON_OBJECT, .fields = data_identity_fields, .is_required = true},
    {"flaw", HIVE_JSON_CHOICE, COPY(flaw), .names = flaw_names},
    {"bytes", HIVE_JSON_NUMBER, COPY(bytes), .present = offsetof(struct data_copy, has_bytes)},
    {"dismissed", HIVE_JSON_FLAG, COPY(is_dismissed)},
    {"used_at_ms", HIVE_JSON_NUMBER, COPY(used_at_ms)},
    {0},
};

const struct hive_json_field data_copies_fields[] = {
    {"digest", HIVE_JSON_TEXT, HIVE_JSON_AT(struct data_copies, digest), .is_required = true},
    {"copies", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct data_copies, items, count), .fields = copy_fields},
    {"more", HIVE_JSON_FLAG, HIVE_JSON_AT(struct data_copies, has_more)},
    {0},
};

const struct hive_json_field data_mark_fields[] = {
    {"copy", HIVE_JSON_OBJECT, MARK(copy), .fields = copy_fields, .is_required = true},
    {"seen", HIVE_JSON_OBJECT, MARK(seen), .fields = copy_fields},
    {"new", HIVE_JSON_FLAG, MARK(is_new)},
    {"starting", HIVE_JSON_FLAG, MARK(is_starting)},
    {"for_container", HIVE_JSON_FLAG, MARK(is_for_container)},
    {"clone", HIVE_JSON_FLAG, MARK(is_clone)},
    {"only_compare", HIVE_JSON_FLAG, MARK(is_comparison)},
    {"store", HIVE_JSON_TEXT, MARK(store)},
    {0},
};

static const struct {
    const char *name, *words;
} conditions[] = {
    [DATA_CURRENT] = {"current", "current"},
    [DATA_UNMARKED] = {"unmarked", "current"},
    [DATA_UNKNOWN] = {"unknown", "away (its drone has not reported it)"},
    [DATA_MISSING] = {"missing", "away (missing on its drone)"},
    [DATA_EMPTIED] = {"emptied", "away (its folder was emptied)"},
    [DATA_OUTDATED] = {"outdated", "old (another copy was used since)"},
    [DATA_TORN] = {"torn", "old (copied while a program had it)"},
    [DATA_DAMAGED] = {"damaged", "old (its owner cannot be read)"},
    [DATA_FOREIGN] = {"foreign", "old (it belongs to another owner)"},
    [DATA_DUPLICATE] = {"duplicate", "old (a duplicate of the current copy)"},
    [DATA_NEWER] = {"newer", "old (another cluster has used it)"},
    [DATA_ABANDONED] = {"abandoned", "old (its data was abandoned or deleted)"},
    [DATA_UNCLAIMED] = {"unclaimed", "old (the cluster has no record of it)"},
    [DATA_REPLACED] = {"replaced", "old (replaced by a restore or an adoption)"},
};

const char *data_condition_name(enum data_condition condition)
{
    return conditions[condition].name;
}

struct data_words data_condition_words(const char *condition, int64_t used_at_ms)
{
    struct data_words words;
    char time[HIVE_CLOCK_TEXT_BYTES];
    const char *text = condition;
    for (size_t i = 0; i < sizeof conditions / sizeof *conditions; i++)
        if (strcmp(conditions[i].name, condition) == 0)
            text = conditions[i].words;
    hive_clock_format(used_at_ms, time);
    if (used_at_ms)
        snprintf(words.text, sizeof words.text, "%s, last used %.10s %.5s UTC", text, time,
                 strchr(time, 'T') + 1);
    else
        snprintf(words.text, sizeof words.text, "%s", text);
    return words;
}

static int compare_directory(const void *directory, const void *copy)
{
    return strcmp(directory, ((const struct data_copy *)copy)->directory);
}

struct data_copy *data_copies_find(const struct data_copies *copies, const char *directory)
{
    if (!copies->count)
        return NULL;
    return bsearch(directory, copies->items, copies->count, sizeof *copies->items, compare_directory);
}

void data_copies_put(struct data_copies *copies, const struct data_copy *copy)
{
    struct data_copy *place = data_copies_find(copies, copy->directory);
    if (!place) {
        copies->items = hive_realloc(copies->items, copies->count + 1, sizeof *copies->items);
        place = &copies->items[copies->count++];
        for (; place > copies->items && compare_directory(copy->directory, place - 1) < 0; place--)
            place[0] = place[-1];
    }
    *place = *copy;
}

void data_copies_append_page(const struct data_copies *copies, const char *after, size_t most,
                             struct hive_buffer *json)
{
    struct data_copies page = *copies;
    for (; page.count && strcmp(page.items->directory, after) <= 0; page.count--)
        page.items++;
    page.has_more = page.count > most;
    if (page.has_more)
        page.count = most;
    json_append_struct(json, data_copies_fields, &page);
}

bool data_copy_admits(const struct data_copy *found, uint64_t generation)
{
    return found && !found->flaw && found->generation == generation;
}

bool data_copy_is_alike(const struct data_copy *a, const struct data_copy *b)
{
    return a->generation == b->generation && a->flaw == b->flaw && strcmp(a->name, b->name) == 0 &&
           strcmp(a->application, b->application) == 0;
}

bool data_mark_fits(const struct data_mark *mark, const struct data_copy *found)
{
    if (!found)
        return mark->is_new;
    return data_copy_is_alike(found, &mark->seen) || data_copy_is_alike(found, &mark->copy);
}
