/* Registers the drone with the queens' leader, and renews the registration.
 *
 * Threads: created, started, stopped and destroyed by the drone's owner; registration_queen by any. */
#ifndef DRONE_REGISTRATION_H
#define DRONE_REGISTRATION_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "hive/options.h"

struct faults;
struct registration;

struct registration_config {
    /* Of the drone. */
    const char *address, *name;
    int capacity;
    /* HOST:PORT of the queens; at least one. */
    const struct hive_strings *queens;
    /* Has the drone's record (record.h); or NULL. */
    const char *directory;
    /* Signs the requests (hive/signature.h); or NULL. */
    const char *key;
    /* From one registration to its renewal. */
    int64_t register_ms;
    /* Or NULL. Must outlive the registration. */
    struct faults *faults;
    /* Called after each round once the queens have refused the drone for `lost_ms`, so that its tasks may
     * have been given to others. By the thread that registers it. */
    void (*refused)(void *context, int64_t refused_ms, int64_t lost_ms);
    /* Called by the same thread after the first registration with a cluster. May be NULL. */
    void (*joined)(void *context, const char *cluster);
    /* Called by the same thread: true if a change of the cluster would stop programs. May be NULL. */
    bool (*has_programs)(void *context);
    void *context;
};

/* Copies what it needs of `config`. */
struct registration *registration_create(const struct registration_config *config);
/* 0 or a negative errno. */
int registration_start(struct registration *registration, struct hive_error *error);
/* The same for several drones that share one thread: when one of them is stopped, no other is renewed any
 * more. */
int registrations_start(struct registration *const *registrations, size_t count, struct hive_error *error);
/* Returns within milliseconds, also while a queen does not answer. */
void registration_stop(struct registration *registration);
/* Stops it, and tells the leader, if one answers soon, that the drone is not lost. `has_ended`: none of its
 * programs is left. */
void registration_leave(struct registration *registration, bool has_ended);
/* Stops it if necessary. NULL is allowed. */
void registration_destroy(struct registration *registration);

/* Copies the address of the queen that the drone is registered with; false and an empty text if there is
 * none. */
bool registration_queen(struct registration *registration, char queen[HIVE_ADDRESS_BYTES]);

/* How often a leader has accepted the registration. */
uint64_t registration_renewals(struct registration *registration);

/* Renews the registration at once, and names this task in it until a leader has answered. The leader then
 * requests its state. Not for drones that share a thread. */
void registration_report_change(struct registration *registration, const char *id);

/* Copies why no queen registers the drone. Empty: one does, or an election may be under way. Returns the
 * type of the warning. */
const char *registration_failure(struct registration *registration, char failure[HIVE_ERROR_BYTES]);

/* Checks an order of the leader of `cluster` in `term` (see the answer to POST /register). -EPERM: there is a
 * newer leader, or the drone belongs to another cluster; -EAGAIN: the drone does not know, as it was never
 * registered. */
int registration_check_order(struct registration *registration, const char *cluster, uint64_t term);
/* See security/drone_pass.h. -EPERM: it is wrong; -EAGAIN: the leader has sent no digest. */
int registration_check_pass(struct registration *registration, const char *pass);
/* Appends "cluster" and "hostname" of the last registration unless they are empty, each after a comma. */
void registration_append(struct registration *registration, struct hive_buffer *json);
/* False also if one of the two is not known. */
bool registration_is_other_cluster(struct registration *registration, const char *cluster);

#endif
