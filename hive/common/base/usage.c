/* Figures are only shown, so wrong ones count as unknown, and never make a node look unhealthy. */
#include "base/usage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/json.h"

#define MOST_PERCENT 1e7

#define USAGE(member, flag)                                                                                  \
    HIVE_JSON_AT(struct hive_usage, member), .present = offsetof(struct hive_usage, flag)
#define PROGRAM(member) HIVE_JSON_AT(struct hive_program_usage, member), .is_required = true

static const struct hive_json_field program_fields[] = {
    {"id", HIVE_JSON_TEXT, PROGRAM(id)},
    {"cpu_percent", HIVE_JSON_REAL, PROGRAM(cpu_percent)},
    {"memory_bytes", HIVE_JSON_NUMBER, PROGRAM(memory_bytes)},
    {0},
};

const struct hive_json_field hive_usage_fields[] = {
    {"programs", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct hive_usage, programs, program_count),
     .fields = program_fields},
    {"cpu_percent", HIVE_JSON_REAL, USAGE(cpu_percent, has_cpu)},
    {"memory_bytes", HIVE_JSON_NUMBER, USAGE(memory_bytes, has_memory)},
    {"data_bytes", HIVE_JSON_NUMBER, USAGE(data_bytes, has_data)},
    {"sync_us", HIVE_JSON_NUMBER, USAGE(sync_us, has_sync)},
    {0},
};

void hive_usage_finish(struct hive_usage *usage)
{
    free(usage->programs);
    *usage = (struct hive_usage){0};
}

static void append_object(struct hive_buffer *json, const struct hive_usage *usage)
{
    json_append_struct(json, usage->program_count ? hive_usage_fields : hive_usage_fields + 1, usage);
}

void hive_usage_append(struct hive_buffer *json, const struct hive_usage *usage)
{
    hive_buffer_append_text(json, ",\"usage\":");
    append_object(json, usage);
}

cJSON *hive_usage_json(const struct hive_usage *usage)
{
    struct hive_buffer text = {0};
    append_object(&text, usage);
    cJSON *object = hive_json_parse_object(text.data, text.size, NULL);
    hive_buffer_finish(&text);
    return object;
}

_Static_assert(offsetof(struct hive_program_usage, id) == 0, "a program begins with its id");

static bool is_percent(double number)
{
    return number >= 0 && number <= MOST_PERCENT;
}

bool hive_usage_read(const cJSON *object, struct hive_usage *usage)
{
    *usage = (struct hive_usage){0};
    bool is_valid = cJSON_IsObject(object) && !hive_json_read(object, hive_usage_fields, usage, NULL) &&
                    is_percent(usage->cpu_percent);
    for (size_t i = 0; is_valid && i < usage->program_count; i++)
        is_valid = is_percent(usage->programs[i].cpu_percent);
    if (!is_valid)
        hive_usage_finish(usage);
    if (usage->program_count)
        qsort(usage->programs, usage->program_count, sizeof *usage->programs, array_compare_texts);
    return is_valid;
}

bool hive_usage_of_health(const struct hive_buffer *health, struct hive_usage *usage)
{
    static const char name[] = "\"usage\":"; /* no text can contain this: its quotes are escaped */
    const char *at = health->size ? memmem(health->data, health->size, name, sizeof name - 1) : NULL;
    size_t start = at ? (size_t)(at - health->data) + sizeof name - 1 : 0;
    cJSON *object = at ? cJSON_ParseWithLength(health->data + start, health->size - start) : NULL;
    bool is_valid = hive_usage_read(object, usage);
    cJSON_Delete(object);
    return is_valid;
}

const struct hive_program_usage *hive_usage_find(const struct hive_usage *usage, const char *id)
{
    if (!usage->program_count)
        return NULL;
    return bsearch(id, usage->programs, usage->program_count, sizeof *usage->programs, array_compare_texts);
}

static double to_tenths(double number)
{
    return (double)(int64_t)(number * 10 + 0.5) / 10;
}

void hive_usage_add(struct hive_usage *sum, const struct hive_program_usage *program)
{
    sum->cpu_percent = to_tenths(sum->cpu_percent + program->cpu_percent);
    if (__builtin_add_overflow(sum->memory_bytes, program->memory_bytes, &sum->memory_bytes))
        sum->memory_bytes = INT64_MAX;
    sum->has_cpu = sum->has_memory = true;
}

/* Writes a rounded number and its unit. With `has_tenths`, a number below 10 has one decimal, after a point
 * in every locale. */
static void format_short(double number, bool has_tenths, char unit, char text[HIVE_USAGE_TEXT_BYTES])
{
    int64_t tenths = (int64_t)(number * 10 + 0.5);
    if (has_tenths && tenths < 100)
        snprintf(text, HIVE_USAGE_TEXT_BYTES, "%d.%d%c", (int)tenths / 10, (int)tenths % 10, unit);
    else
        snprintf(text, HIVE_USAGE_TEXT_BYTES, "%" PRId64 "%c", (int64_t)(number + 0.5), unit);
}

void hive_usage_format_cpu(double percent, char text[HIVE_USAGE_TEXT_BYTES])
{
    format_short(percent, true, '%', text);
}

void hive_usage_format_bytes(int64_t bytes, char text[HIVE_USAGE_TEXT_BYTES])
{
    const char *unit = "BKMGTPE";
    double number = (double)bytes;
    for (; number >= 999.5 && unit[1]; unit++)
        number /= 1024;
    format_short(number, *unit != 'B', *unit, text);
}

void hive_meter_take(struct hive_meter *meter, double amount, double units)
{
    if (meter->has_reading && units > meter->units && amount >= meter->amount) {
        meter->rate = to_tenths((amount - meter->amount) / (units - meter->units));
        meter->has_rate = true;
    }
    meter->amount = amount;
    meter->units = units;
    meter->has_reading = true;
}
