/* The health of several nodes at one moment. All are asked at once, so one that hangs delays the result by
 * no more than the timeout. One thread at a time for each HTTP client. */
#ifndef INTERNAL_SURVEY_H
#define INTERNAL_SURVEY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/health.h"
#include "client/session.h"
#include "hive/api.h"
#include "hive/http_client.h"

struct survey_node {
    char address[HIVE_ADDRESS_BYTES];
    /* The caller may set these two after survey_add. With a pid, answers of other processes are failures. */
    char name[HIVE_NAME_BYTES];
    pid_t pid;
    bool is_pending, is_answered;
    bool is_drone; /* a drone answered at this address */
    union {
        struct health_report report; /* zeroed unless it answered */
        struct hive_health health;   /* short for report.health */
    };
    char *json;        /* owned: the same as text */
    char failure[160]; /* if it did not */
};

/* Set the first four members, and zero the rest. */
struct survey {
    int64_t timeout_ms;
    /* The answers include the list of drones. */
    bool with_drones;
    /* Must outlive the survey. NULL: it makes one of its own. */
    struct hive_http_client *client;
    /* NULL: GET /healthz. */
    hive_health_getter *get_health;

    struct hive_session *session; /* owned; for `get_health` */
    bool owns_client;
    struct survey_node **nodes; /* owned; in the order in which they were added */
    size_t count;
};

/* Sends the request to this address, unless the survey has it already. */
struct survey_node *survey_add(struct survey *survey, const char *address);

/* Not all nodes have answered or failed yet. For callers that run the client themselves. */
bool survey_is_pending(const struct survey *survey);

/* Runs the client until they have. */
void survey_wait(struct survey *survey);

/* Surveys the queens of the target, and those that they know, with drones. Returns when that is complete. */
void survey_discover(const struct hive_target *target, int64_t timeout_ms, struct survey *survey);

/* Keeps one entry for each queen of a complete survey. The user may know one by another address than the
 * cluster does: localhost, or a name that stands for all queens. If both answer, the cluster's is kept. */
void survey_merge(struct survey *survey);

/* Abandons what is pending, and zeroes the survey. */
void survey_finish(struct survey *survey);

/* The leader with the highest term, or NULL. */
const struct survey_node *survey_leader(const struct survey *survey);

/* The node that was asked at this address, or NULL. */
struct survey_node *survey_find(const struct survey *survey, const char *address);

/* The queen reports this as its own address. */
bool survey_is_known_as(const struct survey_node *queen, const char *address);

bool survey_is_voter(const struct survey_node *queen);

/* The number of voters that a queen knows, including itself. */
size_t survey_voters(const struct survey_node *queen);

#endif
