/* Measured use of resources: the object "usage" in /healthz and in the document of a task. Pure. */
#ifndef INTERNAL_USAGE_H
#define INTERNAL_USAGE_H

#include "hive/json.h"
#include "hive/limits.h"

#define HIVE_USAGE_MS         2000 /* between two measurements */
#define HIVE_USAGE_TEXT_BYTES 32

/* A program with all its processes. */
struct hive_program_usage {
    char id[HIVE_ID_BYTES];
    double cpu_percent;
    int64_t memory_bytes;
};

struct hive_usage {
    /* 100 is one core. */
    double cpu_percent;
    int64_t memory_bytes, data_bytes, sync_us;
    bool has_cpu, has_memory, has_data, has_sync;
    /* Of a drone, whose own figures do not include them. Owned. */
    struct hive_program_usage *programs;
    size_t program_count;
};

extern const struct hive_json_field hive_usage_fields[];

void hive_usage_finish(struct hive_usage *usage);

/* Appends `,"usage":{…}`. */
void hive_usage_append(struct hive_buffer *json, const struct hive_usage *usage);

/* The object; the caller deletes it. */
cJSON *hive_usage_json(const struct hive_usage *usage);

/* Reads the object. If it is NULL or wrong, returns false and zeroes `usage`. */
bool hive_usage_read(const cJSON *object, struct hive_usage *usage);

/* The same from a valid answer to /healthz, without parsing the rest of it again. */
bool hive_usage_of_health(const struct hive_buffer *health, struct hive_usage *usage);

/* In a `usage` that was read; or NULL. */
const struct hive_program_usage *hive_usage_find(const struct hive_usage *usage, const char *id);

void hive_usage_add(struct hive_usage *sum, const struct hive_program_usage *program);

/* "0.4%", "12%"; "512B", "3.1M", "120M". */
void hive_usage_format_cpu(double percent, char text[HIVE_USAGE_TEXT_BYTES]);
void hive_usage_format_bytes(int64_t bytes, char text[HIVE_USAGE_TEXT_BYTES]);

/* How much one counter grows for each unit of another, such as processor time for each second. */
struct hive_meter {
    double amount, units, rate;
    bool has_reading, has_rate;
};

/* The rate is rounded to tenths. It stays as it is if there are no new units, or if a counter has fallen. */
void hive_meter_take(struct hive_meter *meter, double amount, double units);

#endif
