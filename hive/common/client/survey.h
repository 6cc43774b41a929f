/* The health of several nodes at one moment. All are asked at once, so one that hangs delays the result by
 * no more than the timeout. One thread at a time for each HTTP client. */
#ifndef INTERNAL_SURVEY_H
#define INTERNAL_SURVEY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/session.h"
#include "hive/api.h"
#include "hive/http_client.h"
#include "reports/health.h"

struct survey_node {
    char address[HIVE_ADDRESS_BYTES];
    /* The caller may set `name` and `pid` after survey_add. With a pid, an answer of another process is a
     * failure. */
    char name[HIVE_NAME_BYTES];
    pid_t pid;
    bool is_pending, is_answered;
    bool is_drone; /* a drone answered at this address */
    union {
        struct health_report report; /* zeroed unless the node has answered */
        struct hive_health health;   /* short for report.health */
    };
    char *json;        /* owned; the answer as text */
    char failure[160]; /* why the node has not answered */
};

/* The caller sets the first four members, and zeroes the rest. */
struct survey {
    int64_t timeout_ms;
    /* The answers include the list of drones. */
    bool with_drones;
    /* The HTTP client, which must outlive the survey. If it is NULL, the survey creates its own. */
    struct hive_http_client *client;
    /* The function that requests a node's health, or NULL for GET /healthz. */
    hive_health_getter *get_health;

    struct hive_session *session; /* owned; for `get_health` */
    bool owns_client;
    struct survey_node **nodes; /* owned; in the order in which they were added */
    size_t count;
};

/* Requests the health of the node at this address, unless the survey has that node already. Returns its
 * entry. */
struct survey_node *survey_add(struct survey *survey, const char *address);

/* Returns true if some node has neither answered nor failed yet. This is for callers that run the HTTP client
 * themselves. */
bool survey_is_pending(const struct survey *survey);

/* Runs the HTTP client until all nodes of the survey have answered or failed. */
void survey_wait(struct survey *survey);

/* Initializes `survey`, and surveys the queens of the target and all queens that these know, with their lists
 * of drones. Blocks until the survey is complete. */
void survey_discover(const struct hive_target *target, int64_t timeout_ms, struct survey *survey);

/* Removes duplicates from a complete survey, so that each queen has one entry. The user may know a queen by
 * another address than the cluster does: localhost, or a name that stands for all queens. If both addresses
 * answer, the cluster's is kept. */
void survey_merge(struct survey *survey);

/* Abandons the pending requests, frees the survey's memory, and zeroes the survey. */
void survey_finish(struct survey *survey);

/* Returns the node that reports to be the leader, or NULL. Of several, the one with the highest term
 * counts. */
const struct survey_node *survey_leader(const struct survey *survey);

/* Returns the entry of the node that was asked at this address, or NULL. */
struct survey_node *survey_find(const struct survey *survey, const char *address);

/* Returns true if the queen has answered and reports `address` as its own. */
bool survey_is_known_as(const struct survey_node *queen, const char *address);

bool survey_is_voter(const struct survey_node *queen);

/* Returns the number of voters that a queen knows, including itself if it is a voter. */
size_t survey_voters(const struct survey_node *queen);

#endif
