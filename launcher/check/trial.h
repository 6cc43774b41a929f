/* One run of a scenario: five new replicas, the faults between them, and what clients saw. Functions that
 * wait run the event loop. Once the trial is over, they return at once, so a scenario needs no error
 * handling. Sets of replicas are bit masks. A trial stays on one thread. */
#ifndef CHECK_TRIAL_H
#define CHECK_TRIAL_H

#include <signal.h>
#include <stdatomic.h>

#include "check/contract.h"
#include "check/traffic.h"
#include "hive/history.h"

#define TRIAL_STEPS 96
#define TRIAL_TEXT  160
#define CHANCE_MS   700 /* for an answer that a correct replica does not give */
#define SETTLE_MS   200
#define ID_MIN      INT64_C(1000000000) /* ids are longer than values, and below 2^31 */

struct trial_settings {
    const struct protocol *protocol;
    /* As in network_config. */
    const char *command, *origin;
    int64_t seed, timeout_ms;
    /* What remains of trial_limit_ms. */
    int64_t left_ms;
    bool keeps_state, is_lab;
    /* How often the situation has not arisen before. A scenario may then try another way. */
    int attempt;
    /* Not 0: the trial ends. */
    const atomic_int *stop;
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
    /* Of the last reply. */
    enum replica_outcome outcome;
    int64_t replied_us;
    /* Among those of its replica. */
    int client;
    /* Not 0: this later operation of another client has the same id. */
    uint64_t twin;
    /* Not 0: it is a cas that expects the value of this operation. */
    uint64_t expected;
    struct trace trace;
    /* The rule that it tests, if it is meant to get no majority; or NULL. */
    const struct rule *rule;
    /* The leader that the last reply named; or REPLICA_NONE. */
    int leader;
    /* The start of the value that was read. */
    char value[40];
};

enum step_kind {
    STEP_OTHER,
    STEP_LINKS,
    STEP_KILLED,
    STEP_STARTED,
    STEP_CANDIDATE,
    STEP_LEADER,
    STEP_LATE,
    STEP_WRONG
};

struct trial_step {
    int64_t at_us;
    char text[TRIAL_TEXT];
    /* For the diagram: whom it is about, and who gets their messages. STEP_LINKS: those that are cut off. */
    enum step_kind kind;
    unsigned replicas, receivers;
};

/* A reply that breaks the protocol. */
struct trial_slip {
    /* Of its operation; 0: there was none. */
    uint64_t number;
    char text[TRIAL_TEXT], quote[NETWORK_QUOTE_BYTES];
};

struct trial {
    const struct trial_settings *settings;
    uv_loop_t loop;
    uv_timer_t tick;
    struct network_config config;
    struct network *network;
    uint64_t random;

    /* Waits are measured by `clock_ms`, which leaves out the delays of a busy machine. */
    int64_t began_us, turned_ms, clock_ms, left_ms;
    /* How long the first election took. */
    int64_t election_ms;

    /* The replicas that were not killed, those that are paused, and those that each can send to. */
    unsigned alive, paused, links[REPLICAS];
    /* Of these, only requests for pre-votes get through. Set it before the links. */
    unsigned muted;
    struct network_link quality;
    struct traffic traffic;
    struct contract contract;

    /* An operation has these plus its number as its id and value. Files of earlier trials have others. */
    int64_t id_base;
    uint64_t value_base;
    /* A reply had the id of another trial; and the first get that returned such a value, or 0. */
    bool has_old_id;
    uint64_t old_read;

    struct hive_history history;
    /* Owned; by the number of the operation. */
    struct trial_request *requests;
    int64_t acknowledged;
    /* Who seemed to lead at the last "ok". It directs requests and faults, and no verdict depends on it. */
    int leader;
    bool is_leader_known;
    /* The last put that was acknowledged. */
    uint64_t last_put;
    /* The open request of each client of each replica; or 0. */
    uint32_t open_requests[REPLICAS][REPLICA_CLIENTS / REPLICAS];
    /* The first value in a wrong field, and the first other slip in a reply, such as a wrong type. */
    struct trial_slip misnamed, mistyped;
    /* Not 0: the leader is killed at the first "ok" for this operation, or a later put. */
    uint64_t fatal_put;

    struct trial_step steps[TRIAL_STEPS];
    size_t step_count;
    /* Why the trial ended early, or empty; and the replica that caused it, or REPLICA_NONE. */
    char trouble[TRIAL_TEXT];
    int culprit;
    /* It has ended by itself; and that was by SIGKILL, as for a lack of memory, or before its first message
     * to another replica, as if its port is in use. */
    bool has_crashed, may_lack_resources;
    /* The last kind of request that had to succeed. */
    enum hive_history_type required;
    /* Why the situation of the scenario did not arise, or NULL; and another attempt would not help. */
    const char *missed;
    bool is_miss_final;
    /* The program does not have what the scenario tests, which `missed` names. */
    bool is_inapplicable;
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
/* The real time after which a run of a scenario ends, with all its attempts, whatever the program does. */
int64_t trial_limit_ms(const struct trial_settings *settings);
/* Replicas may be started again: by the option, or since a lab has saved something. */
bool trial_may_restart(const struct trial *trial);
uint64_t trial_highest_term(const struct trial *trial, unsigned replicas);
bool trial_is_over(const struct trial *trial);
/* Ends the trial, unless it is over. */
void trial_give_up(struct trial *trial, int culprit, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Records what the scenario does. */
void trial_draw(struct trial *trial, enum step_kind kind, unsigned replicas, unsigned receivers,
                const char *format, ...) __attribute__((format(printf, 5, 6)));
/* Records a step that the diagram shows as text only. */
#define trial_step(trial, ...) trial_draw(trial, STEP_OTHER, 0, 0, __VA_ARGS__)
/* Evidence that the situation arose. Without it, the scenario cannot pass. Returns `is_seen`. */
bool trial_expect(struct trial *trial, bool is_seen, const char *otherwise);
/* The replica was seen to lead. */
void trial_take_leader(struct trial *trial, int leader);

/* Runs the loop once. False instead if the trial is over, or `clock_ms` has reached `until_ms`. */
bool trial_turn(struct trial *trial, int64_t until_ms);
void trial_wait(struct trial *trial, int64_t ms);
/* Runs the loop until the condition holds, or `ms` have passed, with patience. */
#define TRIAL_AWAIT(trial, condition, ms)                                                                    \
    for (int64_t end_ms = (trial)->clock_ms + trial_patience_ms(ms);                                         \
         !(condition) && trial_turn(trial, end_ms);)                                                         \
    continue
/* How long a scenario waits for a message that one of the program's timers causes. */
int64_t trial_timer_ms(const struct trial *trial);

/* Starts those that are down, and waits for their first message. */
void trial_start(struct trial *trial, unsigned replicas);
/* Their messages that are under way are lost. */
void trial_kill(struct trial *trial, unsigned replicas);
/* Pauses these replicas, and resumes all others. */
void trial_pause(struct trial *trial, unsigned replicas);

/* Connects the replicas within each group, and cuts all other links. Groups may overlap. */
void trial_connect_groups(struct trial *trial, const unsigned *groups);
#define trial_connect(trial, ...) trial_connect_groups(trial, (const unsigned[]){__VA_ARGS__, 0})
/* From now on, `senders` can send to `receivers` only. Neither this nor the next one is a step. */
void trial_set_links(struct trial *trial, unsigned senders, unsigned receivers);
/* Cuts all links but those between `hubs` and `others`. */
void trial_star(struct trial *trial, unsigned hubs, unsigned others);
/* Sets the delay and the loss of all links. */
void trial_degrade(struct trial *trial, struct network_link quality);
/* `replicas`, and all that they can reach now, directly or not. */
unsigned trial_reach(const struct trial *trial, unsigned replicas);
/* Call it when messages get a new way: by the links, or from `senders` to `receivers`. The reach of a request
 * never shrinks, so it covers what was under way at a cut. */
void trial_extend_reach(struct trial *trial, unsigned senders, unsigned receivers);

/* "r1 r3" */
struct trial_names {
    char text[sizeof "r1 r2 r3 r4 r5 (peers 0 1 2 3 4)"];
};
struct trial_names trial_names(unsigned replicas);
/* For a lab, "r1 r3 (peers 0 2)". */
struct trial_names trial_peers(const struct trial *trial, unsigned replicas);
/* The lab's `me` of a replica. */
int trial_peer(const struct trial_settings *settings, int replica);

#endif
