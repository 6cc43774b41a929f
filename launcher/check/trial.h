/* A trial is one attempt at a scenario: five new replicas, the faults between them, and what the clients saw.
 * Functions that wait run the event loop. Once the trial is over, they return at once, so a scenario needs no
 * error handling. Sets of replicas are bit masks. A trial stays on one thread. The overview of the check is
 * in check.c. */
#ifndef CHECK_TRIAL_H
#define CHECK_TRIAL_H

#include <signal.h>
#include <stdatomic.h>

#include "check/contract.h"
#include "check/traffic.h"
#include "hive/history.h"

#define TRIAL_STEPS 96
#define TRIAL_TEXT  160
#define CHANCE_MS   700 /* the wait for an answer that a correct replica does not give */
#define SETTLE_MS   200
#define ID_MIN      INT64_C(1000000000) /* ids are longer than values, and below 2^31 */

struct trial_settings {
    const struct protocol *protocol;
    /* The program's command line, and the directory in which it was typed, as in network_config. */
    const char *command, *origin;
    int64_t seed, timeout_ms;
    /* The time that remains of trial_limit_ms. */
    int64_t left_ms;
    bool keeps_state, is_lab;
    /* The number of earlier trials in which the situation did not arise. A script may then try another
     * way. */
    int attempt;
    /* The trial ends once this flag is not 0. */
    const atomic_int *stop;
    /* Is called with the text of each step. */
    void (*progress)(void *context, const char *text);
    void *context;
};

/* The facts about an operation that the history does not store. */
struct trial_request {
    /* The replica that got the request, and the one that answered. */
    int to, from;
    /* All replicas that a chain of messages can have informed of the request before its "ok". */
    unsigned reach;
    bool has_reply, is_refused;
    /* The outcome and the time of the last reply. */
    enum replica_outcome outcome;
    int64_t replied_us;
    /* The number of the client among the clients of its replica. */
    int client;
    /* A later operation of another client that has the same id, or 0. */
    uint64_t twin;
    /* For a cas, the operation whose value it expects; otherwise 0. */
    uint64_t expected;
    struct trace trace;
    /* The rule that the request tests, if it is meant to get no majority; or NULL. */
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
    STEP_WRONG,
    STEP_ENDING,   /* the second part of the scenario begins */
    STEP_SNAPSHOTS /* a peer begins to get a call of Snapshot after every entry */
};

struct trial_step {
    int64_t at_us;
    char text[TRIAL_TEXT];
    /* For the diagram: the kind of the step, the replicas that it is about, and the receivers of their
     * messages. For STEP_LINKS, `replicas` are those that are cut off. */
    enum step_kind kind;
    unsigned replicas, receivers;
};

/* A reply that breaks the protocol. */
struct trial_slip {
    /* The number of the operation that the reply answers, or 0 if there was no such reply. */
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
    /* How many steps the repairs of logs have made during all waits, and how long these steps took. */
    int64_t repair_steps, repair_ms;

    /* The replicas that were not killed, those that are paused, and for each replica those to which it can
     * send. */
    unsigned alive, paused, links[REPLICAS];
    /* The replicas of which only requests for pre-votes get through. It takes effect when links are next
     * set. */
    unsigned muted;
    struct network_link quality;
    struct traffic traffic;
    struct contract contract;

    /* The id and the value of an operation are these bases plus its number. Earlier trials used other bases,
     * so their files can be recognized. */
    int64_t id_base;
    uint64_t value_base;
    /* Whether a reply had the id of another trial; and the first get that returned the value of another
     * trial, or 0. */
    bool has_old_id;
    uint64_t old_read;

    struct hive_history history;
    /* The requests, by the number of their operation. The array is owned. */
    struct trial_request *requests;
    int64_t acknowledged;
    /* The replica that seemed to lead at the last "ok". It directs requests and faults, but no failure
     * depends on it. */
    int leader;
    bool is_leader_known;
    /* The last put that was acknowledged. */
    uint64_t last_put;
    /* The open request of each client of each replica; or 0. */
    uint32_t open_requests[REPLICAS][REPLICA_CLIENTS / REPLICAS];
    /* The first reply with its value in a wrong field, and the first with another slip, such as a wrong
     * type. */
    struct trial_slip misnamed, mistyped;
    /* If not 0, the leader is killed at the first "ok" for this operation or for a later put. */
    uint64_t fatal_put;

    struct trial_step steps[TRIAL_STEPS];
    size_t step_count;
    /* Why the trial ended early, or empty; and the replica that caused it, or REPLICA_NONE. */
    char trouble[TRIAL_TEXT];
    int culprit;
    /* Whether a replica has ended by itself; and whether a lack of resources may be the cause. That is so if
     * it got SIGKILL, as for a lack of memory, or had sent nothing to another replica, as if its port is in
     * use. */
    bool has_crashed, may_lack_resources;
    /* The trial has reached its time limit because repairs were slow, which is no failure. */
    bool is_out_of_time;
    /* A text that names the pace of a repair that was too slow for the whole scenario; or empty. */
    char slowness[2 * TRIAL_TEXT];
    /* The last kind of request that had to succeed. */
    enum hive_history_type required;
    /* Why the situation of the scenario did not arise, or NULL. With `is_miss_final`, another attempt would
     * not help. */
    const char *missed;
    bool is_miss_final;
    /* The reason in `missed` is one of timing, so further attempts are likely to help. */
    bool is_mistimed;
    /* The program does not have what the scenario tests, which `missed` names. */
    bool is_inapplicable;
};

/* Initializes a trial and its network, with the files in `directory`, but starts no replica. `replied` gets
 * each reply to a client. Returns 0, after which the caller calls trial_finish, or a negative errno. */
int trial_init(struct trial *trial, const struct trial_settings *settings, const char *directory,
               void (*replied)(void *trial, int from, const struct replica_reply *reply),
               struct hive_error *error);
void trial_finish(struct trial *trial);

/* Returns the real time since trial_init. */
int64_t trial_now_us(const struct trial *trial);
/* Returns `ms`, or a multiple of it if the load of the machine is high. */
int64_t trial_patience_ms(int64_t ms);
/* Returns the real time after which a run of a scenario ends, with all its attempts, whatever the program
 * does. */
int64_t trial_limit_ms(const struct trial_settings *settings);
/* Returns true if killed replicas may be started again: with --keeps-state, or if a lab has saved
 * something. */
bool trial_may_restart(const struct trial *trial);
uint64_t trial_highest_term(const struct trial *trial, unsigned replicas);
bool trial_is_over(const struct trial *trial);
/* Ends the trial early, and records the formatted reason and the replica that caused it, or REPLICA_NONE.
 * Does nothing if the trial is already over. */
void trial_give_up(struct trial *trial, int culprit, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Records a step of the scenario, with a formatted text, for the diagram, the recording and the progress
 * line. */
void trial_draw(struct trial *trial, enum step_kind kind, unsigned replicas, unsigned receivers,
                const char *format, ...) __attribute__((format(printf, 5, 6)));
/* Records a step that the diagram shows as text only. */
#define trial_step(trial, ...) trial_draw(trial, STEP_OTHER, 0, 0, __VA_ARGS__)
/* Marks the scenario as not tested, with the reason `otherwise`, unless `is_seen` is true. Scripts call this
 * with the evidence that their situation arose. The first reason is kept, and not copied. Returns
 * `is_seen`. */
bool trial_expect(struct trial *trial, bool is_seen, const char *otherwise);
/* Does the same as trial_expect, for evidence that any program gives unless a replica runs late. The scenario
 * gets more attempts after such a miss. */
bool trial_expect_in_time(struct trial *trial, bool is_seen, const char *otherwise);
/* Records that the replica `leader` was seen to lead, and that the replicas that it reaches follow it. */
void trial_take_leader(struct trial *trial, int leader);

/* Runs the event loop once, and returns true. Returns false instead if the trial is over, or if `clock_ms`
 * has reached `until_ms`. */
bool trial_turn(struct trial *trial, int64_t until_ms);
void trial_wait(struct trial *trial, int64_t ms);
/* Runs the event loop until the condition holds, or `ms` have passed. A busy machine gets more time. */
#define TRIAL_AWAIT(trial, condition, ms)                                                                    \
    for (int64_t end_ms = (trial)->clock_ms + trial_patience_ms(ms);                                         \
         !(condition) && trial_turn(trial, end_ms);)                                                         \
    continue
/* Returns how long a scenario waits for a message that one of the program's timers causes. */
int64_t trial_timer_ms(const struct trial *trial);

/* Starts those of `replicas` that are down, and waits for their hello. Ends the trial if one does not send
 * it. */
void trial_start(struct trial *trial, unsigned replicas);
/* Kills the replicas. Their messages that are under way are lost. */
void trial_kill(struct trial *trial, unsigned replicas);
/* Pauses these replicas, and resumes all others. */
void trial_pause(struct trial *trial, unsigned replicas);

/* Connects the replicas within each group, and cuts all other links. Groups may overlap. */
void trial_connect_groups(struct trial *trial, const unsigned *groups);
#define trial_connect(trial, ...) trial_connect_groups(trial, (const unsigned[]){__VA_ARGS__, 0})
/* Lets `senders` send to `receivers` only, from now on. Records no step. */
void trial_set_links(struct trial *trial, unsigned senders, unsigned receivers);
/* Cuts all links except those between `hubs` and `others`. Records no step. */
void trial_star(struct trial *trial, unsigned hubs, unsigned others);
/* Sets the delay and the loss of all links. */
void trial_degrade(struct trial *trial, struct network_link quality);
/* Returns the set of `replicas` and all replicas that they can reach now, directly or through others. */
unsigned trial_reach(const struct trial *trial, unsigned replicas);
/* Extends the `reach` of each open request along the current links, and from `senders` to `receivers`. Call
 * it whenever messages get a new way. The reach of a request never shrinks, so it covers the messages that
 * were under way at a cut. */
void trial_extend_reach(struct trial *trial, unsigned senders, unsigned receivers);

/* The names of a set of replicas, such as "r1 r3". */
struct trial_names {
    char text[sizeof "r1 r2 r3 r4 r5 (peers 0 1 2 3 4)"];
};
struct trial_names trial_names(unsigned replicas);
/* Returns the names of the replicas, and for a lab also their peer numbers, as in "r1 r3 (peers 0 2)". */
struct trial_names trial_peers(const struct trial *trial, unsigned replicas);
/* Returns the number by which a lab knows the replica, which is its `me`. */
int trial_peer(const struct trial_settings *settings, int replica);

#endif
