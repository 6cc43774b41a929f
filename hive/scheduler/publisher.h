/* The leader's table of published ports, and which drones have it. Pure.
 *
 * The table follows from the state: each port with the addresses of its ready programs. Drones report the
 * digest of theirs in heartbeats. A program is stopped once no drone forwards to it any more. */
#ifndef SCHEDULER_PUBLISHER_H
#define SCHEDULER_PUBLISHER_H

#include "hive/buffer.h"
#include "scheduler/drone_health.h"

/* The time between two requests to one drone, and between two checks of a program that waits for its stop. */
#define PUBLISHER_POLL_MS 50

struct publisher;

struct publisher *publisher_create(struct drone_health *health);
void publisher_destroy(struct publisher *publisher);
/* Makes the publisher forget all tasks and all answers of drones, for the start of a new term. */
void publisher_clear(struct publisher *publisher);

/* Returns a JSON object with the addresses that a task's description publishes, by the name of the port, or
 * NULL if it publishes none. The caller deletes the object. */
cJSON *publisher_read_ports(struct fsm_bytes spec);

/* What a drone reports about a published port: it cannot open the port, or cannot connect to an instance. */
enum publisher_fault { PUBLISHER_UNOPENED, PUBLISHER_UNREACHED };

/* Returns a drone that reports `fault` for a port that the description publishes, or NULL if no drone does.
 * Writes the port's address to `port`, unless that is NULL. */
const struct live_drone *publisher_find_fault(const struct drone_health *health, struct fsm_bytes spec,
                                              enum publisher_fault fault, char port[HIVE_ADDRESS_BYTES]);

/* Updates the publisher's record of the task `number`, which is new or has changed. `task` is NULL if the
 * task does not exist any more. */
void publisher_take(struct publisher *publisher, uint64_t number, const struct fsm_task *task);

/* Records whether a running task fails its health check. Returns true if that changes the table. */
bool publisher_set_unhealthy(struct publisher *publisher, uint64_t number, bool is_unhealthy);

/* Returns the next drone to which the caller must send the table of published ports, or NULL if none is due.
 * All changed tasks must have been passed to publisher_take before. */
struct live_drone *publisher_next(struct publisher *publisher, const struct fsm *fsm, int64_t now_ms);
/* Returns the time at which to call publisher_next again, or INT64_MAX if nothing is due until a change. */
int64_t publisher_due_ms(const struct publisher *publisher);
/* Appends the table of published ports to `json` as fields of an object, each after a comma. */
void publisher_append(const struct publisher *publisher, struct hive_buffer *json);
/* Records a drone's answer to the table that it was sent. `body` is NULL if the request has failed; the
 * request is then repeated after the next heartbeat. */
void publisher_answered(struct publisher *publisher, struct live_drone *drone,
                        const struct hive_buffer *body);
/* Records the digest of the table that a drone has reported in a heartbeat, so that the drone gets the table
 * again if its own differs. */
void publisher_seen(struct publisher *publisher, struct live_drone *drone, const char *digest);

/* Returns true if the stop of this task must wait, because drones may still forward clients to it. The wait
 * has a time limit. */
bool publisher_delays_stop(struct publisher *publisher, const struct fsm_task *task, int64_t now_ms);

/* Checks that the ports of a description can be published. Returns 0, or -EADDRINUSE and a message if a task
 * other than `owner` publishes one of them, or if there would be too many ports. */
int publisher_check(struct publisher *publisher, const struct fsm *fsm, struct fsm_bytes spec, uint64_t owner,
                    struct hive_error *error);

#endif
