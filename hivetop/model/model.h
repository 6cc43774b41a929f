/* What is known of the cluster: its nodes, their last answers, and what happened. The poller feeds it; the
 * views read nothing else, so that they can show the model of a past moment as well. Pure; one thread. */
#ifndef MODEL_MODEL_H
#define MODEL_MODEL_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/api.h"
#include "hive/cluster_file.h"
#include "hive/events.h"
#include "model/action.h"
#include "model/events.h"
#include "model/pace.h"
#include "model/timeline.h"
#include "model/usage.h"
#include "reports/checks.h"
#include "reports/health.h"
#include "reports/load.h"
#include "systems/system.h"

/* Failed polls in a row until a node counts as silent: a single one may be a hiccup. */
#define MODEL_SILENT_AFTER    2
#define MODEL_HIGHLIGHT_BYTES 48
#define MODEL_RATE_SAMPLES    8
/* As `error_number`: the process has ended with an error, and `failure` is its last message. */
#define MODEL_ENDED (-ECHILD)

/* The state of a node's process, judged from the launcher, the kernel and the polls together. */
enum condition {
    CONDITION_NEW,      /* not polled yet */
    CONDITION_STARTING, /* being started by the launcher */
    CONDITION_UP,       /* answers */
    CONDITION_SILENT,   /* should run, but does not answer */
    CONDITION_PAUSED,   /* SIGSTOP */
    CONDITION_DOWN,     /* no such process, or connection refused */
};
extern const char *const condition_names[]; /* "new", "starting", "up", "silent", "paused", "down" */

struct node {
    /* From the cluster state file ("q1"), else the node's own name, else its host name, else its address
     * without the first `host_bytes`. */
    char name[HIVE_ADDRESS_BYTES];
    size_t host_bytes;
    enum hive_role role;
    char address[HIVE_ADDRESS_BYTES];
    /* The name is from model_take_name. */
    bool is_named;

    /* From the launcher, if there is one. */
    bool is_supervised;
    /* It runs on another host, so `process` only stands for it. */
    bool is_remote;
    int peer_port; /* or 0 */
    /* Its links have a delay that slow motion covers, so its own rules do not show it. */
    bool has_covered_delay;
    enum hive_node_state state;
    struct hive_process process;
    int exit_status;
    /* The last change of `state` (unix); 0: unknown. */
    int64_t changed_ms;

    /* From the kernel: the process is stopped by a signal. */
    bool is_stopped;

    /* The last answer; owned. */
    bool has_health;
    union {
        struct health_report report;
        struct hive_health health; /* short for report.health */
    };
    /* Monotonic. */
    int64_t answered_ms;
    int64_t round_trip_us;
    /* A moving average. */
    int64_t usual_trip_us;
    /* How far the node's wall clock is ahead of ours; 0 if the difference is too small to measure. */
    int64_t clock_ms;
    /* If it reports no changes of its role: when it was seen to become leader (monotonic); or 0. */
    int64_t elected_ms;
    /* The first of the answers in a row that name no leader, and of the failed polls (monotonic); or 0. */
    int64_t leaderless_ms, failing_ms;
    struct pace pace;

    struct usage usage;

    /* Polls in a row without an answer, and the reason of the last one. */
    int failures;
    int error_number;
    char failure[160];

    /* The user's last action on it, which explains what the node does next; done once the launcher has
     * replied. */
    enum action_kind action;
    bool action_is_done;
    /* When it was requested (unix), and its kind, also after it was forgotten: its event can arrive later. */
    int64_t action_ms;
    enum action_kind last_action;

    enum condition condition;
    /* Since when it has that condition (unix), as exactly as the launcher or the kernel know it. */
    int64_t since_ms;
    /* The process that was up last, as of hive_health_process; 0 if none was yet. */
    int64_t up_process;
    /* Only used while a cluster state file is applied. */
    bool is_listed;

    /* For the poller: to be polled in this round; waiting for an answer. */
    bool is_due, is_polled;
    /* The number of the last event that was taken from this process, and how far our unix time is ahead of
     * the queen's clock for events: see poller_take_offset. */
    uint64_t events_taken;
    int64_t events_process, events_offset_us, events_trip_us;
    /* The poller's rounds in which they, and the queen's decisions, were requested last. */
    int64_t events_round, decisions_round;
    /* Of a drone that may have old copies of programs: the log index of its loss; otherwise 0. */
    uint64_t lost_index;
};

struct model;
struct task_list;

/* Everything that changes a model, so that it can be recorded and repeated. recording.c has the table of
 * all kinds. */
enum update_kind {
    UPDATE_HEALTH,         /* node, health, round_trip_us */
    UPDATE_FAILURE,        /* node, error_number, text */
    UPDATE_STOPPED,        /* node, flag */
    UPDATE_CLUSTER_FILE,   /* cluster_file */
    UPDATE_LAUNCHER,       /* flag: the launcher exists; is_suspended */
    UPDATE_NODE,           /* role, text: the address */
    UPDATE_ACTION,         /* action */
    UPDATE_ACTION_DONE,    /* action */
    UPDATE_ACTION_FAILED,  /* action, text: the reason */
    UPDATE_ACTION_UNKNOWN, /* the same */
    UPDATE_EVENT,          /* level, text */
    UPDATE_NOTE,           /* unix_ms, text */
    UPDATE_STORY,          /* node, events */
    UPDATE_USAGE,          /* node, usage */
    UPDATE_SYSTEM,         /* text: its name */
    UPDATE_NAME,           /* node, text */
    UPDATE_LOAD,           /* load */
    UPDATE_DECISIONS,      /* node, decisions, count */
    UPDATE_TASK_NAMES,     /* task_names, count */
    UPDATE_COVERED,        /* node, flag: slow motion covers its delay */
    UPDATE_KINDS
};

struct update {
    enum update_kind kind;
    const struct node *node;
    const struct health_report *health;
    const struct hive_usage *usage;
    const struct load_figures *load;
    int64_t round_trip_us;
    int error_number;
    bool flag, is_suspended;
    enum hive_role role;
    enum event_level level;
    const char *text;
    int64_t unix_ms;
    const struct hive_cluster_file *cluster_file;
    const struct action *action;
    /* Their times are unix times. */
    const struct hive_event *events;
    size_t event_count;
    const struct decision *decisions;
    const struct task_name *task_names;
    size_t count;
};

/* Called before the update is applied. */
typedef void update_listener(void *context, const struct model *model, const struct update *update);

#define MODEL_REMOVED 16

struct model {
    /* NULL: not known yet. See model_system. */
    const struct hive_system *sys;
    /* Empty if the nodes were given by address. */
    char cluster[HIVE_NAME_BYTES];
    bool has_launcher;
    /* As by Ctrl-Z. The nodes continue, but it takes no requests. */
    bool is_launcher_suspended;
    /* A lesson runs, and the text that it points at; empty: none. */
    bool has_lesson;
    char highlight[MODEL_HIGHLIGHT_BYTES];
    /* The cluster was started with --name: a new launcher continues with its data. */
    bool is_kept;
    /* The factor of slow motion; 0: normal speed. */
    int slow;
    struct load_figures load;
    /* A node reports a cut link; and when the user last cut or healed one (unix). */
    bool has_cut_links;
    int64_t link_action_ms;
    /* What the user requested then, until the launcher has reported it. */
    struct action link_action;
    /* Monotonic. */
    int64_t now_ms;
    int64_t unix_ms;
    /* Owned; queens first, then by name. */
    struct node **nodes;
    size_t node_count, queen_count;
    /* The nodes that the launcher has removed last, as long as the leader still names them; a ring. */
    struct {
        char address[HIVE_ADDRESS_BYTES];
        /* Monotonic. */
        int64_t at_ms;
    } removed[MODEL_REMOVED];
    unsigned removed_at;
    struct events events;
    /* What the queens and the launcher have reported of elections and their causes, with unix times. */
    struct hive_story story;
    /* What the queens have decided about drones and programs, with unix times, and the `log_group` of those
     * queens. */
    struct decisions decisions;
    char decisions_group[HIVE_CLUSTER_ID_BYTES];
    /* Owned; by number. */
    struct task_name *task_names;
    size_t task_name_count;
    /* The launcher reports what it does, so nothing of that is guessed here; and the number of its last
     * event. */
    bool has_launcher_events;
    uint64_t launcher_events_taken;
    /* There are new events, which may show that an election ended without a winner. */
    bool has_open_story;
    struct timeline timeline;
    struct checks checks;
    /* Samples of the leader's commit index, oldest first. */
    struct {
        int64_t at_ms;
        uint64_t commit;
    } rate[MODEL_RATE_SAMPLES];
    size_t rate_count;
    /* NULL: none. */
    update_listener *listener;
    void *listener_context;
};

void model_finish(struct model *model);

/* The system of the cluster; until it is known, the default. */
const struct hive_system *model_system(const struct model *model);

/* Returns true if the cluster's system has all of these SYSTEM_ features. */
bool model_supports(const struct model *model, unsigned features);

void model_take_system(struct model *model, const struct hive_system *sys);

/* A term or an index of a node is known: other systems than Hive leave out what they do not report. */
bool model_is_known(const struct model *model, uint64_t figure);

/* The name that the cluster has for the node. Ignored if the launcher names it, or the name is taken. */
void model_take_name(struct model *model, struct node *node, const char *name);

/* Sets the time of the updates that follow. */
void model_set_time(struct model *model, int64_t monotonic_ms, int64_t unix_ms);

/* The node with that address or name, or NULL. */
struct node *model_node(const struct model *model, const char *address);
struct node *model_node_named(const struct model *model, const char *name);

/* The name of the node with that address, or the address. */
const char *model_name(const struct model *model, const char *address);

/* Adds a node, unless it is known or there are HIVE_NODES already. */
void model_add(struct model *model, enum hive_role role, const char *address);

/* The number of the last event in the file that the model has already; 0: it has none. */
uint64_t model_launcher_events_taken(const struct model *model, const struct hive_cluster_file *cluster_file);

/* Adds, changes and removes nodes as the cluster state file has them. Its events have unix times. */
void model_take_cluster_file(struct model *model, const struct hive_cluster_file *cluster_file);

/* The result of a poll. Takes the health's memory. The node may be gone afterwards: if it was given under
 * another name of its address ("localhost"), it is merged with the node that has the address. */
void model_take_health(struct model *model, struct node *node, struct health_report *report,
                       int64_t round_trip_us);
void model_take_failure(struct model *model, struct node *node, int error_number, const char *failure);

/* Takes the memory of `usage`. */
void model_take_usage(struct model *model, struct node *node, struct hive_usage *usage);

void model_take_launcher(struct model *model, bool is_running);
void model_take_suspension(struct model *model, bool is_suspended);
void model_take_load(struct model *model, const struct load_figures *load);
void model_take_covered_delay(struct model *model, struct node *node, bool is_covered);

/* The node's process was stopped (SIGSTOP) or continued. */
void model_take_stopped(struct model *model, struct node *node, bool is_stopped);

/* An action was requested, was carried out, or failed. If the outcome is unknown, it may still happen. */
void model_take_action(struct model *model, const struct action *action);
void model_take_action_done(struct model *model, const struct action *action);
void model_take_action_failed(struct model *model, const struct action *action, bool is_unknown,
                              const char *reason);

/* Events of a queen, with unix times, in order. */
void model_take_story(struct model *model, struct node *node, const struct hive_event *events, size_t count);

/* Takes an event of the dashboard's own write. Its queen may have been removed since the request. */
void model_take_write_event(struct model *model, const struct hive_event *event);

/* Returns the queen to ask for decisions: the leader or, if that reports none, the queen with the newest
 * one. Returns NULL if no queen reports any. */
const struct node *model_decision_source(const struct model *model);

/* Returns the index of the last decision that the model has of this queen's cluster, or 0. */
uint64_t model_decisions_taken(const struct model *model, const struct node *queen);

/* Takes decisions that this queen has reported, with unix times, in order. Their lines become events. */
void model_take_decisions(struct model *model, const struct node *queen, const struct decision *decisions,
                          size_t count);

/* Takes the names of tasks that the model does not know yet. model_name_running_tasks finds them in a list,
 * for the tasks that the drones report. */
void model_take_task_names(struct model *model, const struct task_name *names, size_t count);
void model_name_running_tasks(struct model *model, const struct task_list *list);

/* Returns the name of a task that a drone runs, or NULL if it is not known. */
const char *model_task_name(const struct model *model, uint64_t number);

/* Any other event, at the present time. */
void model_take_event(struct model *model, enum event_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* A note of the user about this moment (unix). */
void model_take_note(struct model *model, int64_t unix_ms, const char *text);
/* A wrong answer to a client, which `launcher check` has recorded. */
void model_take_violation(struct model *model, int64_t unix_ms, const char *text);

/* The age of a time in the node's last answer, independent of the node's clock; -1 if the time is 0
 * ("never"). */
int64_t model_age_ms(const struct model *model, const struct node *node, int64_t time_ms);

/* Commits per second over the last seconds; negative if unknown or old. */
double model_rate(const struct model *model);

/* What it uses now, with its programs; negative: not known. */
double node_usage(const struct node *node, enum usage_figure figure);

/* It is shown as down, or has no process. A poll can show that before the launcher reports it. */
bool node_needs_start(const struct node *node);

/* It runs, but refuses to report its health. */
bool node_refuses(const struct node *node);

/* How its health is known. */
struct fact node_fact(const struct model *model, const struct node *node);

/* Its name in at most `width` columns, with ~ for what is left out, and unlike that of any other node. */
void node_short_name(const struct model *model, const struct node *node, int width,
                     char text[HIVE_ADDRESS_BYTES]);

/* True if the launcher reports that its process has ended. */
bool node_has_ended(const struct node *node);

/* The reason of the node's condition in a few words: "killed by you", "signal 9", "timed out"; empty if
 * all is well. */
void node_reason(const struct node *node, char *text, size_t bytes);

#endif
