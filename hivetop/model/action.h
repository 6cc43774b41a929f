/* The actions on the cluster: their names, texts and requests. Pure. */
#ifndef MODEL_ACTION_H
#define MODEL_ACTION_H

#include "client/control.h"
#include "hive/buffer.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/process.h"

enum action_kind {
    ACTION_NONE,
    ACTION_KILL, /* on a process, up to ACTION_STOP */
    ACTION_PAUSE,
    ACTION_RESUME,
    ACTION_RESTART,
    ACTION_STOP,
    ACTION_CUT, /* the link between `node` and `other` */
    ACTION_HEAL,
    ACTION_TRANSFER, /* of the leadership to `node` */
    ACTION_ADD_QUEEN,
    ACTION_ADD_DRONE,
    ACTION_STOP_TASK, /* `node` is the id of the task, and `other` its name */
    ACTION_RESTART_TASK,
    ACTION_PARTITION, /* `node` has the names of one side, separated by commas */
    ACTION_SLOW_DOWN, /* slow motion for the queens, and back to normal speed */
    ACTION_SPEED_UP,
    ACTION_SCALE, /* of a service, named like a task */
    ACTION_ROLL_BACK,
    ACTION_DRAIN,
    ACTION_UNDRAIN,
    ACTION_PUT_KEY, /* `other` is the key, as it is shown */
    ACTION_DELETE_KEY,
    ACTION_LOAD_OFF,
    ACTION_LOAD_LIGHT,
    ACTION_LOAD_HEAVY,
    ACTION_WRITE, /* of the followed key, at the queen with the address `member` */
    ACTION_DELAY, /* of every link of each node in `node` */
    ACTION_LOSE,
    ACTION_TIME_OUT, /* of all queens in `node` at the same moment */
    ACTION_COUNT
};

/* An action on a node, with the process that it had when the dialog was opened: a later process of the
 * node is not affected. */
struct action {
    enum action_kind kind;
    /* Empty for a new node, and to heal all links. */
    char node[HIVE_NAME_BYTES];
    /* The other end of a link. */
    char other[HIVE_NAME_BYTES];
    /* For a transfer: the id of the queen. For a drain: the address of the drone. */
    char member[HIVE_ADDRESS_BYTES];
    /* The instances that a service has, and those that it is scaled to. */
    int old_replicas, replicas;
    /* The fault that links get. Zeroed, it cuts them. */
    struct link_change change;
    /* pid 0: the node was not running. */
    struct hive_process process;
    /* The task is a service, with instances, or a schedule. */
    bool is_service, is_schedule;
    /* It stands for one action on each of the nodes in `node`, which are separated by commas. */
    bool is_on_several;
    /* Of a partition: ACTION_WRITE follows as soon as the links are cut, while the leader still leads. */
    bool is_before_write;
};

/* For texts and requests. */
struct action_words {
    /* "Kill". */
    const char *verb;
    /* What happens then. */
    const char *effect;
    /* "killing", "killed". */
    const char *doing;
    const char *done;
};
extern const struct action_words action_words[ACTION_COUNT];

/* "kill", "pause" ...: in recordings. Ends with NULL. */
extern const char *const action_names[];

/* The action is done to the process of a node. */
bool action_is_on_process(const struct action *action);

/* Returns true if the action changes the links between the nodes in `node` and all other nodes. */
bool action_is_on_side(const struct action *action);

/* `node` is this name, or a list with it. */
bool action_names_node(const struct action *action, const char *name);

bool action_is_on_key(const struct action *action);
bool action_is_on_task(const struct action *action);
bool action_is_drain(const struct action *action);

/* The object of the action: "q1", "the link q1 - q2", "a queen". */
void action_object(const struct action *action, char *text, size_t bytes);

/* "q1 was not killed: REASON" or, if the outcome is unknown, "q1 may or may not have been killed: REASON". */
void action_failure(const struct action *action, bool is_unknown, const char *reason, char *text,
                    size_t bytes);

/* The request of an action for the launcher. It names the process, so that the launcher checks it. */
struct control_request action_control(const struct action *action);

/* Appends the path for an action of the queens: a transfer, a drain, or one on a task. */
void action_path(const struct action *action, struct hive_buffer *path);

/* The question of the dialog: "Kill q3 (pid 4711)?" */
void action_question(const struct action *action, char *text, size_t bytes);

#endif
