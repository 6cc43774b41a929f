/* The leader's table of published ports, and which drones have it. Pure.
 *
 * The table follows from the state: each port with the addresses of its ready programs. Drones report the
 * digest of theirs in heartbeats. A program is stopped once no drone forwards to it any more. */
#ifndef SCHEDULER_PUBLISHER_H
#define SCHEDULER_PUBLISHER_H

#include "hive/buffer.h"
#include "scheduler/drone_health.h"

/* Between two requests to one drone, and two checks of a program that waits for its stop. */
#define PUBLISHER_POLL_MS 50

struct publisher;

struct publisher *publisher_create(struct drone_health *health);
void publisher_destroy(struct publisher *publisher);
/* Forgets all tasks and answers: a new term begins. */
void publisher_clear(struct publisher *publisher);

/* The addresses that a specification publishes, by name; NULL: none. The caller deletes them. */
cJSON *publisher_read_ports(struct fsm_bytes spec);

enum publisher_fault { PUBLISHER_UNOPENED, PUBLISHER_UNREACHED };

/* A drone that reports this of a port that the specification publishes, or NULL. `port` may be NULL. */
const struct live_drone *publisher_find_fault(const struct drone_health *health, struct fsm_bytes spec,
                                              enum publisher_fault fault, char port[HIVE_ADDRESS_BYTES]);

/* The task `number` is new or has changed; NULL: it does not exist any more. */
void publisher_take(struct publisher *publisher, uint64_t number, const struct fsm_task *task);

/* Takes the report about the health check of a running task. Returns true if the table changes. */
bool publisher_set_unhealthy(struct publisher *publisher, uint64_t number, bool is_unhealthy);

/* Call it when all tasks were taken. Returns the next drone to which the caller must send the table, or
 * NULL. */
struct live_drone *publisher_next(struct publisher *publisher, const struct fsm *fsm, int64_t now_ms);
/* When to call that again; INT64_MAX: after a change. */
int64_t publisher_due_ms(const struct publisher *publisher);
/* Appends the fields of the table, each after a comma. */
void publisher_append(const struct publisher *publisher, struct hive_buffer *json);
/* `body` is NULL if the request has failed: it is repeated after the next heartbeat. */
void publisher_answered(struct publisher *publisher, struct live_drone *drone,
                        const struct hive_buffer *body);
/* A heartbeat has reported this digest. */
void publisher_seen(struct publisher *publisher, struct live_drone *drone, const char *digest);

/* True if the task is to be stopped, but clients may still use it. */
bool publisher_delays_stop(struct publisher *publisher, const struct fsm_task *task, int64_t now_ms);

/* Returns -EADDRINUSE and a message if a task other than `owner` publishes a port of this specification, or
 * if there would be too many. */
int publisher_check(struct publisher *publisher, const struct fsm *fsm, struct fsm_bytes spec, uint64_t owner,
                    struct hive_error *error);

#endif
