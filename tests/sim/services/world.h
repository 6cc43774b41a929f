/* The simulator of services: all of hive/scheduler and hive/state in virtual time, under a user who updates,
 * scales and drains at random, while drones and leaders fail. The log is a model (leader.c), since the other
 * simulator tests consensus; so are the drones (drones.c). A run depends only on its seed. */
#ifndef SIM_SERVICES_WORLD_H
#define SIM_SERVICES_WORLD_H

#include "scheduler/controller.h"
#include "sim/events.h"
#include "sim/random.h"
#include "state/services.h"

enum { DRONES = 4, ATTEMPTS = 1024, ROOMY_CAPACITY = 64, REPLICAS_MOST = 4 };
/* Start-first, stop-first, and with data. */
enum service_kind { WEB, WORKER, DATABASE, SERVICES };

/* A program on a drone. */
struct attempt {
    uint64_t task;
    uint32_t number;
    /* INT64_MAX: never. */
    int64_t ready_ms, end_ms;
    enum fsm_task_state end;
};

struct drone {
    char address[16], store[17];
    uint32_t capacity;
    /* Until then, no packet passes. */
    int64_t cut_until_ms;
    struct attempt attempts[ATTEMPTS];
    size_t count;
};

/* What has happened in all runs. */
struct counts {
    uint64_t steps[FSM_STEP_FAIL + 1], commands[FSM_COMMAND_TYPES], refused_steps;
};

struct world {
    uint64_t seed;
    struct sim_random random;
    struct sim_events events;
    int64_t now_ms;
    bool is_traced, is_healed;
    /* The first drone has room for everything, never fails, and is never drained. */
    bool is_roomy;
    struct fsm *fsm;
    /* NULL during an election. */
    struct controller *controller;
    struct drone drones[DRONES];
    uint64_t services[SERVICES];
    /* By slot: the drone that has first run an instance with that data. */
    const struct drone *homes[REPLICAS_MOST + 1];
    struct counts *counts;
};

/* The present run. The functions that replace those of the system have no other way to find it. */
extern struct world *world;

/* ---- main.c ---- */

/* `argument` is NULL, or memory that `run` frees. */
void world_after(int64_t delay_ms, sim_run *run, uint64_t number, void *argument);
int64_t world_between(int64_t least, int64_t most);
void world_trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
void world_fail(const char *format, ...) __attribute__((format(printf, 1, 2), noreturn));

/* ---- leader.c ---- */

void leader_start(void);
/* Its proposals may still be committed. If `is_last`, they are not, and there is no next leader. */
void leader_fail(bool is_last);
/* The write of a client. It is lost during an election. */
void leader_write(const struct fsm_command *command);
/* Applies the command at once. Returns the task of its result. */
uint64_t leader_apply(const struct fsm_command *command);

/* ---- drones.c ---- */

void drones_start(void);
bool attempt_is_alive(const struct attempt *attempt);
/* True if the state has this attempt on a drone. */
bool attempt_is_expected(const struct attempt *attempt, struct fsm_task *task);

/* ---- invariants.c ---- */

/* After a command, before which this many instances of WEB were ready. */
void check_availability(const struct fsm_command *command, uint32_t ready_before);
/* Before the drone starts an instance with data. False: it must refuse for now. */
bool check_data(const struct drone *drone, const struct fsm_task *instance);
/* What has not converged, or NULL. Without `has_room`, instances may be missing. */
const char *find_divergence(bool has_room);

#endif
