/* The texts of the actions, for dialogs, status line and events, and their requests. */
#include "model/action.h"

#include <assert.h>

#include "hive/api.h"
#include "hive/buffer.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/process.h"
#include "reports/load.h"

const char *const action_names[] = {"none",      "kill",       "pause",        "resume",     "restart",
                                    "stop",      "cut",        "heal",         "transfer",   "add-queen",
                                    "add-drone", "stop-task",  "restart-task", "partition",  "slow-down",
                                    "speed-up",  "scale",      "roll-back",    "drain",      "undrain",
                                    "put-key",   "delete-key", "load-off",     "load-light", "load-heavy",
                                    "write",     "delay",      "lose",         "time-out",   NULL};

const struct action_words action_words[ACTION_COUNT] = {
    [ACTION_NONE] = {"", "", "", ""},
    [ACTION_KILL] = {"Kill", "SIGKILL: like a crash, without any cleanup", "killing", "killed"},
    [ACTION_PAUSE] = {"Pause", "SIGSTOP: it is frozen until you resume it", "pausing", "paused"},
    [ACTION_RESUME] = {"Resume", "SIGCONT: it continues where it was", "resuming", "resumed"},
    [ACTION_RESTART] = {"Restart", "same address, same data", "restarting", "restarted"},
    [ACTION_STOP] = {"Terminate", "SIGTERM: it shuts down; a leader hands over first", "terminating",
                     "terminated"},
    [ACTION_CUT] = {"Cut", "no messages in either direction; X heals the link", "cutting", "cut"},
    [ACTION_HEAL] = {"Heal", "messages get through again", "healing", "healed"},
    [ACTION_TRANSFER] = {"Hand the leadership to", "it is elected as soon as it has the whole log",
                         "handing the leadership to", "made leader"},
    [ACTION_ADD_QUEEN] = {"Add", "it joins the cluster, and can vote once it has caught up", "adding",
                          "added"},
    [ACTION_ADD_DRONE] = {"Add", "it gets tasks as soon as it has registered", "adding", "added"},
    [ACTION_STOP_TASK] = {"Stop", "SIGTERM, then SIGKILL; instances of services are replaced", "stopping",
                          "told to stop"}, /* it may need time */
    [ACTION_RESTART_TASK] = {"Restart",
                             "it begins again, perhaps on another drone; if it runs, it is stopped",
                             "restarting", "restarted"},
    [ACTION_PARTITION] = {"Cut off", "no messages to or from all other nodes; X heals the links",
                          "cutting off", "cut off"},
    [ACTION_SLOW_DOWN] = {"Slow down", "elections take seconds", "slowing down", "slowed down"},
    [ACTION_SPEED_UP] = {"Speed up", "elections take milliseconds", "speeding up", "at normal speed again"},
    [ACTION_LOAD_OFF] = {"Switch off", "the launcher stops writing", "switching off", "switched off"},
    [ACTION_LOAD_LIGHT] = {"Switch on", "the launcher writes some keys", "switching on", "set to light"},
    [ACTION_LOAD_HEAVY] = {"Raise", "the launcher writes more often", "raising", "set to heavy"},
    [ACTION_WRITE] = {"Write to", "one entry is appended", "writing to", "written to"},
    [ACTION_PUT_KEY] = {"Put", "if it has a value, that is replaced", "writing", "written"},
    [ACTION_DELETE_KEY] = {"Delete", "this cannot be undone", "deleting", "deleted"},
    [ACTION_SCALE] = {"Scale", "instances are started or stopped", "scaling", "scaled"},
    [ACTION_ROLL_BACK] = {"Roll back", "its instances return to the previous revision, one after the other",
                          "rolling back", "told to roll back"},
    [ACTION_DRAIN] = {"Drain", "its services move to other drones, and it gets no new tasks", "draining",
                      "told to drain"},
    [ACTION_UNDRAIN] = {"Stop draining", "it gets tasks again", "ending the drain of", "put back to work"},
    [ACTION_DELAY] = {"Delay", "on every link, in each direction; X heals the links", "delaying", "delayed"},
    [ACTION_LOSE] = {"Lose", "lost packets are sent again, as in TCP; X heals the links", "spoiling",
                     "made lossy"},
    [ACTION_TIME_OUT] = {"Time out", "an election for the next term starts at once, without a pre-vote",
                         "timing out", "timed out"},
};

bool action_is_on_key(const struct action *action)
{
    return action->kind == ACTION_PUT_KEY || action->kind == ACTION_DELETE_KEY;
}

bool action_is_on_task(const struct action *action)
{
    return action->kind == ACTION_STOP_TASK || action->kind == ACTION_RESTART_TASK ||
           action->kind == ACTION_SCALE || action->kind == ACTION_ROLL_BACK;
}

bool action_is_drain(const struct action *action)
{
    return action->kind == ACTION_DRAIN || action->kind == ACTION_UNDRAIN;
}

bool action_is_on_process(const struct action *action)
{
    return action->kind >= ACTION_KILL && action->kind <= ACTION_STOP;
}

bool action_is_on_side(const struct action *action)
{
    return action->kind == ACTION_PARTITION || action->kind == ACTION_DELAY || action->kind == ACTION_LOSE;
}

bool action_names_node(const struct action *action, const char *name)
{
    for (const char *listed = action->node; *listed; listed += strspn(listed, ",")) {
        size_t bytes = strcspn(listed, ",");
        if (bytes == strlen(name) && memcmp(listed, name, bytes) == 0)
            return true;
        listed += bytes;
    }
    return false;
}

void action_object(const struct action *action, char *text, size_t bytes)
{
    if (action->kind == ACTION_HEAL && !action->node[0])
        snprintf(text, bytes, "all links");
    else if (action->kind == ACTION_SLOW_DOWN || action->kind == ACTION_SPEED_UP)
        snprintf(text, bytes, "the queens");
    else if (action->kind >= ACTION_LOAD_OFF && action->kind <= ACTION_LOAD_HEAVY)
        snprintf(text, bytes, "the load");
    else if (action->kind == ACTION_CUT || action->kind == ACTION_HEAL)
        snprintf(text, bytes, "the link %s - %s", action->node, action->other);
    else if (action->kind == ACTION_DELAY || action->kind == ACTION_LOSE)
        snprintf(text, bytes, "the traffic of %s", action->node);
    else if (action->kind == ACTION_ADD_QUEEN || action->kind == ACTION_ADD_DRONE)
        snprintf(text, bytes, "%s", action->node[0] ? action->node : "a node");
    else if (action_is_on_key(action))
        snprintf(text, bytes, "the key %s", action->other);
    else if (action_is_on_task(action) && action->other[0] && strcmp(action->other, action->node) != 0)
        snprintf(text, bytes, "%s (%s)", action->node, action->other);
    else
        snprintf(text, bytes, "%s", action->node);
}

void action_failure(const struct action *action, bool is_unknown, const char *reason, char *text,
                    size_t bytes)
{
    char object[3 * HIVE_NAME_BYTES];
    action_object(action, object, sizeof object);
    if (action->kind == ACTION_TIME_OUT && !is_unknown) {
        /* The launcher's sentence names each queen, since some of them may have been timed out. */
        snprintf(text, bytes, "%s", reason);
        return;
    }
    snprintf(text, bytes, "%s %s %s: %s", object, is_unknown ? "may or may not have been" : "was not",
             action_words[action->kind].done, reason);
}

struct control_request action_control(const struct action *action)
{
    static const struct control_request requests[ACTION_COUNT] = {
        [ACTION_KILL] = {.verb = CONTROL_KILL},
        [ACTION_PAUSE] = {.verb = CONTROL_PAUSE},
        [ACTION_RESUME] = {.verb = CONTROL_RESUME},
        [ACTION_RESTART] = {.verb = CONTROL_RESTART},
        [ACTION_STOP] = {.verb = CONTROL_STOP},
        [ACTION_TIME_OUT] = {.verb = CONTROL_TIME_OUT},
        [ACTION_CUT] = {.verb = CONTROL_LINK},
        [ACTION_PARTITION] = {.verb = CONTROL_LINK, .to = "others"},
        [ACTION_DELAY] = {.verb = CONTROL_LINK, .to = "others"},
        [ACTION_LOSE] = {.verb = CONTROL_LINK, .to = "others"},
        [ACTION_HEAL] = {.verb = CONTROL_HEAL},
        [ACTION_ADD_QUEEN] = {.verb = CONTROL_ADD, .role = HIVE_ROLE_QUEEN, .count = 1},
        [ACTION_ADD_DRONE] = {.verb = CONTROL_ADD, .role = HIVE_ROLE_DRONE, .count = 1},
        [ACTION_SLOW_DOWN] = {.verb = CONTROL_SLOW, .slow = SLOW_DEFAULT},
        [ACTION_SPEED_UP] = {.verb = CONTROL_SLOW},
        [ACTION_LOAD_OFF] = {.verb = CONTROL_LOAD},
        [ACTION_LOAD_LIGHT] = {.verb = CONTROL_LOAD, .number = LOAD_LIGHT},
        [ACTION_LOAD_HEAVY] = {.verb = CONTROL_LOAD, .number = LOAD_HEAVY},
    };
    struct control_request request = requests[action->kind];
    assert(request.verb != CONTROL_SHOW); /* the kind has a row */
    request.process = action->process;
    request.change = action->change;
    bool is_on_links = request.verb == CONTROL_LINK || request.verb == CONTROL_HEAL;
    memcpy(is_on_links ? request.from : request.node, action->node, sizeof action->node);
    bool spoils_links = action->kind == ACTION_DELAY || action->kind == ACTION_LOSE;
    if (spoils_links && strchr(action->node, ',')) /* the links among those nodes, too */
        snprintf(request.to, sizeof request.to, "all");
    if (!*request.to)
        memcpy(request.to, action->other, sizeof action->other);
    return request;
}

void action_path(const struct action *action, struct hive_buffer *path)
{
    if (action->kind == ACTION_TRANSFER) {
        hive_buffer_append_text(path, "/members/");
        hive_path_append(path, action->member);
        hive_buffer_append_text(path, "/transfer");
    } else if (action_is_drain(action)) {
        hive_buffer_append_text(path, "/drones/");
        hive_path_append(path, action->member);
        hive_buffer_append_text(path, "/drain");
    } else {
        static const char *const verbs[ACTION_COUNT] = {[ACTION_STOP_TASK] = "stop",
                                                        [ACTION_RESTART_TASK] = "restart",
                                                        [ACTION_SCALE] = "scale",
                                                        [ACTION_ROLL_BACK] = "rollback"};
        assert(action_is_on_task(action));
        hive_buffer_format(path, "/tasks/%s/%s", action->node, verbs[action->kind]);
    }
}

static void ask_about_delay(const struct action *action, char *text, size_t bytes)
{
    char jitter[32] = "";
    if (action->change.jitter_ms)
        snprintf(jitter, sizeof jitter, " +- %lld", (long long)action->change.jitter_ms);
    snprintf(text, bytes, "Delay the packets of %s by %lld%s ms?", action->node,
             (long long)action->change.delay_ms, jitter);
}

void action_question(const struct action *action, char *text, size_t bytes)
{
    const char *verb = action_words[action->kind].verb;
    char object[3 * HIVE_NAME_BYTES];
    action_object(action, object, sizeof object);
    if (action_is_on_process(action) && !action->is_on_several)
        snprintf(text, bytes, "%s %s (pid %ld)?", verb, object, (long)action->process.pid);
    else if (action->kind == ACTION_DELAY)
        ask_about_delay(action, text, bytes);
    else if (action->kind == ACTION_LOSE)
        snprintf(text, bytes, "%s %g%% of the packets of %s?", verb, action->change.loss_percent,
                 action->node);
    else if (action->kind == ACTION_SCALE)
        snprintf(text, bytes, "%s %s from %d to %d?", verb, object, action->old_replicas, action->replicas);
    else
        snprintf(text, bytes, "%s %s?", verb, object);
}
