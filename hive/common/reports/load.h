/* The launcher's own writes, and what they show of a cluster. */
#ifndef INTERNAL_LOAD_H
#define INTERNAL_LOAD_H

#include "hive/json.h"

/* Writes per second. */
#define LOAD_LIGHT 20
#define LOAD_HEAVY 1000
#define LOAD_MAX   10000

/* A key beside the keys of the load. Queens report each step of a put of this key as an event. */
#define LOAD_FOLLOWED_KEY "launcher-load/x"

/* The file with the figures of the load. It is in the directory of a running cluster while there is load. */
#define LOAD_FILE "load.json"

struct load_figures {
    /* The wanted writes per second. If it is 0, the load is off, and all other members are 0. */
    int64_t rate;
    /* The number of writes that were acknowledged in the last second, and their mean latency. */
    int64_t writes_per_s, latency_us;
    /* Counts since the load was switched on. */
    int64_t acknowledged, refused, unknown, failovers;
    /* The time from the last acknowledged write of the former leader to the first of the present one, and how
     * long writes have now been waiting for any acknowledgement. */
    int64_t gap_ms, waiting_ms;
};
extern const struct hive_json_field load_fields[];

/* Returns the figures in the LOAD_FILE at this path. If the file is missing or invalid, the load is off. */
struct load_figures load_read(const char *path);

/* Returns the figures as a JSON object, or a JSON null if the load is off. The caller owns the result. */
cJSON *load_json(const struct load_figures *figures);

/* Returns true if writes have been waiting for any acknowledgement for a second or longer. */
bool load_is_stalled(const struct load_figures *figures);

/* Appends the figures for people, as in "20 writes/s, 1.2 ms, 0 refused, 3 maybe written, failover gap 212
 * ms". */
void load_describe(const struct load_figures *figures, struct hive_buffer *text);

#endif
