/* One run of a scenario: five new replicas, the faults between them, and what clients saw. Functions that
 * wait run the event loop. Once the trial is over, they return at once, so a scenario needs no error
 * handling. Sets of replicas are bit masks. Main thread only. */
#ifndef CHECK_TRIAL_H
#define CHECK_TRIAL_H

#include <signal.h>

#include "hive/history.h"
#include "replicas/network.h"

#define REPLICAS      5
#define MAJORITY      3
#define ALL           ((1U << REPLICAS) - 1)
#define ONLY(replica) (1U << (replica))
#define TRIAL_STEPS   64
#define TRIAL_TEXT    160

struct trial_settings {
    const struct protocol *protocol;
    const char *command;
    int64_t seed, timeout_ms;
    bool keeps_state;
    /* Not 0: the trial ends. */
    const volatile sig_atomic_t *interrupted_by;
    /* Gets the text of each step. */
    void (*progress)(void *context, const char *text);
    void *context;
};

/* What the history does not have of an operation. */
struct trial_request {
    /* The replica that got it, and the one that answered. */
    int to, from;
    /* All replicas that a chain of messages can have informed of it before its "ok". */
    unsigned reach;
    bool has_reply, is_refused;
    /* The leader that the last reply named; or REPLICA_NONE. */
    int leader;
    /* The start of the value that was read. */
    char value[40];
};

struct trial_step {
    int64_t at_us;
    char text[TRIAL_TEXT];
};

struct trial {
    const struct trial_settings *settings;
    uv_loop_t loop;
    uv_timer_t tick;
    struct network_config config;
    struct network *network;
    uint64_t random;

    /* Waits are measured by `clock_ms`, which leaves out the delays of a busy machine. */
    int64_t began_us, turned_ms, clock_ms;
    /* There may have been an election that the scenario did not plan, as after a long delay. */
    bool was_disturbed;

    /* The replicas that were not killed, and those that each can send to. */
    unsigned alive, links[REPLICAS];
    struct network_link quality;
    /* Messages of the replicas in `capturing` are copied: the last one of each link. */
    unsigned capturing;
    struct hive_buffer captured[REPLICAS][REPLICAS];
    /* Messages of these replicas arrive several times. */
    unsigned duplicating;
    bool has_duplicated;
    int copies_left[REPLICAS][REPLICAS];

    struct hive_history history;
    /* Owned; by the number of the operation. */
    struct trial_request *requests;
    int64_t acknowledged;
    /* Who seemed to lead at the last "ok". It directs requests and faults, and no verdict depends on it. */
    int leader;
    /* Not 0: the leader is killed at the first "ok" for this operation, or a later put. */
    uint64_t fatal_put;

    struct trial_step steps[TRIAL_STEPS];
    size_t step_count;
    /* Why the trial ended early, or empty; and the replica that caused it, or REPLICA_NONE. */
    char trouble[TRIAL_TEXT];
    int culprit;
    bool has_crashed;
    /* What a stall would suggest now; or NULL. */
    const struct rule *liveness_rule;
};

/* Creates the network, with its files in `directory`. After 0, call trial_finish. */
int trial_init(struct trial *trial, const struct trial_settings *settings, const char *directory,
               void (*replied)(void *trial, int from, const struct replica_reply *reply),
               struct hive_error *error);
void trial_finish(struct trial *trial);

/* Real time since trial_init. */
int64_t trial_now_us(const struct trial *trial);
/* `ms`, or more if the replicas have to compete for the processors. */
int64_t trial_patience_ms(int64_t ms);
bool trial_is_over(const struct trial *trial);
/* Ends the trial, unless it is over. */
void trial_give_up(struct trial *trial, int culprit, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Records what the scenario does. */
void trial_step(struct trial *trial, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Runs the loop once. False instead if the trial is over, or `clock_ms` has reached `until_ms`. */
bool trial_turn(struct trial *trial, int64_t until_ms);
void trial_wait(struct trial *trial, int64_t ms);

/* Starts those that are down, and waits for their first message. */
void trial_start(struct trial *trial, unsigned replicas);
/* Their messages that are under way are lost. */
void trial_kill(struct trial *trial, unsigned replicas);

/* Connects the replicas within each group, and cuts all other links. Groups may overlap. */
void trial_connect_groups(struct trial *trial, const unsigned *groups);
#define trial_connect(trial, ...) trial_connect_groups(trial, (const unsigned[]){__VA_ARGS__, 0})
/* Sets the delay and the loss of all links. */
void trial_degrade(struct trial *trial, struct network_link quality);
/* `replicas`, and all that they can reach now, directly or not. */
unsigned trial_reach(const struct trial *trial, unsigned replicas);

/* Forgets the captured messages of these replicas, and captures new ones. 0 ends the capture. */
void trial_capture(struct trial *trial, unsigned replicas);
/* True if each replica of the capture has sent a message to all others. */
bool trial_has_captured(const struct trial *trial);
/* Delivers the captured messages from `from` to `receivers`, whatever the links are. */
void trial_deliver(struct trial *trial, int from, unsigned receivers);

/* "r1 r3" */
struct trial_names {
    char text[3 * REPLICAS + 1];
};
struct trial_names trial_names(unsigned replicas);

#endif
