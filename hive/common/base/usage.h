/* Measured use of resources: the object "usage" in /healthz and in the document of a task. Pure. */
#ifndef INTERNAL_USAGE_H
#define INTERNAL_USAGE_H

#include "hive/json.h"
#include "hive/limits.h"

#define HIVE_USAGE_MS         2000 /* the time between two measurements */
#define HIVE_USAGE_TEXT_BYTES 32

/* The usage of one program with all its processes. */
struct hive_program_usage {
    char id[HIVE_ID_BYTES];
    double cpu_percent;
    int64_t memory_bytes;
};

struct hive_usage {
    /* The processor use, where 100 is one core. */
    double cpu_percent;
    int64_t memory_bytes, data_bytes, sync_us;
    bool has_cpu, has_memory, has_data, has_sync;
    /* The programs of a drone, whose own figures do not include them. The struct owns the array. */
    struct hive_program_usage *programs;
    size_t program_count;
};

extern const struct hive_json_field hive_usage_fields[];

void hive_usage_finish(struct hive_usage *usage);

/* Appends a comma and the field "usage" with the figures of `usage`. */
void hive_usage_append(struct hive_buffer *json, const struct hive_usage *usage);

/* Returns `usage` as a JSON object, which the caller deletes. */
cJSON *hive_usage_json(const struct hive_usage *usage);

/* Reads the JSON object into `usage`. If the object is NULL or invalid, returns false and zeroes `usage`. */
bool hive_usage_read(const cJSON *object, struct hive_usage *usage);

/* Reads the field "usage" of a valid answer to /healthz, without parsing the rest of the answer again. If the
 * field is missing or invalid, returns false and zeroes `usage`. */
bool hive_usage_of_health(const struct hive_buffer *health, struct hive_usage *usage);

/* Returns the figures of the program `id`, or NULL. `usage` must come from hive_usage_read, which sorts the
 * programs. */
const struct hive_program_usage *hive_usage_find(const struct hive_usage *usage, const char *id);

void hive_usage_add(struct hive_usage *sum, const struct hive_program_usage *program);

/* Formats a processor use for people, such as "0.4%" or "12%". */
void hive_usage_format_cpu(double percent, char text[HIVE_USAGE_TEXT_BYTES]);
/* Formats a size for people, such as "512B", "3.1M" or "120M". */
void hive_usage_format_bytes(int64_t bytes, char text[HIVE_USAGE_TEXT_BYTES]);

/* How much one counter grows for each unit of another, such as processor time for each second. */
struct hive_meter {
    double amount, units, rate;
    bool has_reading, has_rate;
};

/* Records a new reading of both counters, and sets the rate from their growth since the last reading, rounded
 * to tenths. The rate stays as it is if there are no new units, or if a counter has fallen. */
void hive_meter_take(struct hive_meter *meter, double amount, double units);

#endif
