/* The whole answer of GET /healthz. The installed struct hive_health is frozen, so a new field is a member
 * here and a row in reports/health.c. The installed functions leave these members out. Pure. */
#ifndef CLIENT_HEALTH_H
#define CLIENT_HEALTH_H

#include "hive/api.h"
#include "reports/drone_features.h"
#include "reports/fact.h"

#define HEALTH_TERMS_BYTES 96

/* Further details for a system whose health is put together from several answers, each of which may be
 * missing. A node of Hive sends all in one answer, so a zeroed fact counts as observed. */
struct health_parts {
    /* Whether the list of peers and the alarms (warnings that stop all writes) were observed. */
    struct fact members, alarms;
    /* Advice on how to end the alarms. */
    char remedy[96];
    /* The size of the database, the part that is in use, and its limit. Each is 0 if unknown. */
    int64_t size_bytes, used_bytes, quota_bytes;
};

/* Only `health` owns memory: release a report with hive_health_finish(&report.health). */
struct health_report {
    struct hive_health health;
    struct drone_features features;
    /* Of a queen: the number of drones that it no longer lists because they were lost lately. */
    int lost_drone_count;
    /* Of a queen: the number of unlisted drones that were stopped without a drain, and the last one's
     * label. */
    int stopped_drone_count;
    char last_stopped_drone[HIVE_ADDRESS_BYTES];
    /* Of a queen: how many of the drones that it lists have no warning; 0 if it does not report that. */
    int well_drone_count;
    /* Of a queen: the worst way in which tasks are not as wanted (scheduler/shortfall.h); empty: none. */
    char shortfall[16], shortfall_detail[HIVE_REASON_BYTES];
    /* Of a queen: the last terms in its log, the newest first, each with the first index that the log has of
     * it: "3:85 1:1". */
    char log_terms[HEALTH_TERMS_BYTES];
    /* Of a queen: the index of its last decision (story/decisions.h), or 0 if it reports none. */
    uint64_t last_decision;
    /* Of a queen that was created with --restore: the log index of the backup. Otherwise 0. */
    uint64_t backup_index;
    /* Of a queen: its shortest election timeout at normal speed, or 0 if it does not report that. */
    int election_timeout_min_ms;
    /* Of a drone: how many of its tasks, the last ones in the list, are not ready yet. */
    int starting;
    /* Of a drone: the host name that the cluster lists it under; empty: none. */
    char hostname[HIVE_NAME_BYTES];
    bool has_parts;
    struct health_parts parts;
};

/* Parses an answer of GET /healthz into `report`, as hive_health_parse does, but with all members. */
int health_report_parse(const char *json, size_t bytes, struct health_report *report,
                        struct hive_error *error);
/* Makes `copy` a deep copy of `report`, as hive_health_copy does, but with all members. */
void health_report_copy(const struct health_report *report, struct health_report *copy);
/* Appends a JSON object with the required fields and those that have changed; see hive_health_changes. */
void health_report_changes(const struct health_report *before, const struct health_report *now,
                           struct hive_buffer *json);
/* Applies the output of health_report_changes to `report`; see hive_health_merge. */
int health_report_merge(const cJSON *changes, struct health_report *report, struct hive_error *error);

#endif
