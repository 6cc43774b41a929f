/* The whole answer of GET /healthz. The installed struct hive_health is frozen, so a new field is a member
 * here and a row in client/health.c. The installed functions leave these members out. Pure. */
#ifndef CLIENT_HEALTH_H
#define CLIENT_HEALTH_H

#include "client/drone_features.h"
#include "hive/api.h"

/* Only `health` owns memory: release a report with hive_health_finish(&report.health). */
struct health_report {
    struct hive_health health;
    struct drone_features features;
};

/* As hive_health_parse, hive_health_copy, hive_health_changes and hive_health_merge. */
int health_report_parse(const char *json, size_t bytes, struct health_report *report,
                        struct hive_error *error);
void health_report_copy(const struct health_report *report, struct health_report *copy);
void health_report_changes(const struct health_report *before, const struct health_report *now,
                           struct hive_buffer *json);
int health_report_merge(const cJSON *changes, struct health_report *report, struct hive_error *error);

#endif
