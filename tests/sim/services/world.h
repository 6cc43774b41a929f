/* The simulator of services: all of hive/scheduler and hive/state in virtual time, under a user who updates,
 * scales and drains at random, while drones and leaders fail. The log is a model (leader.c), since the other
 * simulator tests consensus; so are the drones (drones.c). A run depends only on its seed. */
#ifndef SIM_SERVICES_WORLD_H
#define SIM_SERVICES_WORLD_H

#include "reports/data_copy.h"
#include "scheduler/controller.h"
#include "sim/events.h"
#include "sim/random.h"
#include "state/services.h"

enum {
    DRONES = 4,
    ATTEMPTS = 1024,
    ROOMY_CAPACITY = 64,
    REPLICAS_MOST = 4,
    FOLDERS = 128,
    WRITES = 8192,
    OWNERS = 128
};
/* Of a folder that was copied while a program had it. */
#define TORN_CONTENT UINT64_MAX
/* Start-first, stop-first, and two with data, which differ only in their application. */
enum service_kind { WEB, WORKER, DATABASE, NAMESAKE, SERVICES };

/* A program on a drone. */
struct attempt {
    uint64_t task;
    uint32_t number;
    /* INT64_MAX: never. */
    int64_t ready_ms, end_ms;
    enum fsm_task_state end;
    /* It could not start, and its folder is empty. */
    bool has_left_no_data;
    /* Empty: it has no data. */
    char directory[DATA_COPY_DIRECTORY_BYTES];
};

struct folder {
    /* All that Hive knows of it. */
    struct data_copy copy;
    /* It was marked for a start that has not come yet. */
    bool is_reserved;
    /* Stands for the files. Each start writes a number that no other one does; 0: it is empty. */
    uint64_t content;
};

/* What a start has added to the content `base`. */
struct write {
    struct fsm_data_owner owner;
    uint64_t base;
    /* The user has given it up. */
    bool is_released;
    /* For writes.c. */
    uint64_t found_by;
};

/* What the next start of an owner must find. */
struct expected {
    struct fsm_data_owner owner;
    uint64_t content;
    /* A user has adopted a copy, whatever it has. */
    bool is_chosen;
};

struct drone {
    /* Its port changes with each new address. `former`: the one that it has last registered. */
    char name[16], address[24], former[24], store[17];
    uint32_t capacity;
    /* In between, no packet passes. */
    int64_t cut_since_ms, cut_until_ms;
    /* Until the faults end, it cannot start programs with data. */
    bool lacks_image;
    struct attempt attempts[ATTEMPTS];
    size_t count;
    struct folder folders[FOLDERS], backups[FOLDERS];
    size_t folder_count, backup_count;
};

/* What has happened in all runs. */
struct counts {
    uint64_t steps[FSM_STEP_FAIL + 1], commands[FSM_COMMAND_TYPES], refused_steps;
    uint64_t copied_stores, outdated_folders, missing_folders, foreign_folders, moves, interrupted_moves;
    uint64_t power_cuts, new_addresses, well_moments, followed_advice, discards;
};

struct world {
    uint64_t seed;
    int scenario; /* 0: random faults */
    struct sim_random random;
    struct sim_events events;
    int64_t now_ms, elected_ms;
    bool is_traced, is_healed;
    /* The first drone has room for everything, never fails, and is never drained. */
    bool is_roomy;
    struct fsm *fsm;
    /* NULL during an election. */
    struct controller *controller;
    struct drone drones[DRONES];
    uint64_t services[SERVICES];
    /* The user copies and removes folders. Otherwise, no data may ever need a repair. */
    bool is_careless;
    /* A further service with data, which comes and goes, in any application or in none. */
    uint64_t guest;
    struct expected expected[OWNERS];
    /* By content, from 1. */
    struct write writes[WRITES];
    uint64_t write_count, last_directory;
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
/* Both read what follows `word` in a request: 0 or false if it is missing. */
uint64_t number_after(const char *text, const char *word);
bool directory_after(const char *text, const char *word, char directory[DATA_COPY_DIRECTORY_BYTES]);
bool attempt_is_alive(const struct attempt *attempt);
/* True if the state has this attempt on a drone. */
bool attempt_is_expected(const struct attempt *attempt, struct fsm_task *task);

/* ---- folders.c ---- */

/* NULL: there is none. */
struct folder *folder_find(struct drone *drone, const char *directory);
/* Adds it, or replaces the one with its directory. */
void folder_put(struct drone *drone, struct folder folder);
void folder_remove(struct drone *drone, struct folder *folder);
/* The program that runs in it, or NULL. */
struct attempt *folder_user(struct drone *drone, const char *directory);
/* The caller frees the items. */
struct data_copies folders_list(const struct drone *drone);
/* Answers a request for /copies or /data, and returns its status. */
int folders_answer(struct drone *drone, const char *request, struct hive_buffer *body);

/* ---- data_faults.c ---- */

void data_disturb(void);
void data_begin_move(const struct fsm_data *data);
/* Restores an old backup of some data to some drone. */
void data_restore_any(void);
/* Adopts the folder, unless it is NULL. */
void data_choose(const struct fsm_data_owner *owner, const struct drone *drone, const struct folder *folder);
/* Abandons data that has no usable copy. */
void data_repair(void);

/* ---- advice.c ---- */

/* Runs one of the commands that the leader suggests now. */
void advice_follow(void);

/* ---- writes.c ---- */

void writes_add(struct folder *folder, struct fsm_data_owner owner);
/* After a folder was changed or removed. */
void writes_check(const char *cause);
/* A command has named the folder. It gives up the writes of this owner in it, or else those of others. */
void writes_release(const struct folder *folder, struct fsm_data_owner owner, bool are_its_own);
/* Before the user destroys the folder by hand. */
void writes_give_up(const struct folder *folder);

/* ---- invariants.c ---- */

/* After a command, before which this many instances of WEB were ready. */
void check_availability(const struct fsm_command *command, uint32_t ready_before);
/* At any time. */
void check_health(void);
/* Before the attempt starts in the folder, which it then changes. */
void check_data(const struct attempt *attempt, struct folder *folder);
/* Before the leader deletes the folder. */
void check_deletion(const struct folder *folder);
/* After a command has succeeded. */
void expect_choice(const struct fsm_command *command);
/* What has not converged, or NULL. Without `has_room`, instances may be missing. */
const char *find_divergence(bool has_room);

#endif
