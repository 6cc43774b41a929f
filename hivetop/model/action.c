/* The texts of the actions, for dialogs, status line and events, and their requests. */
#include "model/action.h"

#include <inttypes.h>

#include "hive/api.h"
#include "hive/buffer.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/json.h"
#include "hive/process.h"

#define SLOW_FACTOR 20 /* elections take 3 to 6 seconds then */

const char *const action_names[] = {"none",      "kill",      "pause",        "resume",    "restart",
                                    "stop",      "cut",       "heal",         "transfer",  "add-queen",
                                    "add-drone", "stop-task", "restart-task", "partition", "slow-down",
                                    "speed-up",  NULL};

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
    [ACTION_PARTITION] = {"Separate", "no messages to or from all other nodes; X heals the links",
                          "separating", "separated"},
    [ACTION_SLOW_DOWN] = {"Slow down", "elections take seconds", "slowing down", "slowed down"},
    [ACTION_SPEED_UP] = {"Speed up", "elections take milliseconds", "speeding up", "at normal speed again"},
};

bool action_is_on_task(const struct action *action)
{
    return action->kind == ACTION_STOP_TASK || action->kind == ACTION_RESTART_TASK;
}

bool action_is_on_process(const struct action *action)
{
    return action->kind >= ACTION_KILL && action->kind <= ACTION_STOP;
}

void action_object(const struct action *action, char *text, size_t bytes)
{
    if (action->kind == ACTION_HEAL && !action->node[0])
        snprintf(text, bytes, "all links");
    else if (action->kind == ACTION_SLOW_DOWN || action->kind == ACTION_SPEED_UP)
        snprintf(text, bytes, "the queens");
    else if (action->kind == ACTION_CUT || action->kind == ACTION_HEAL)
        snprintf(text, bytes, "the link %s - %s", action->node, action->other);
    else if (action->kind == ACTION_ADD_QUEEN || action->kind == ACTION_ADD_DRONE)
        snprintf(text, bytes, "%s",
                 action->node[0]                    ? action->node
                 : action->kind == ACTION_ADD_QUEEN ? "a queen"
                                                    : "a drone");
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
    snprintf(text, bytes, "%s %s %s: %s", object, is_unknown ? "may or may not have been" : "was not",
             action_words[action->kind].done, reason);
}

static void append_process(const struct action *action, struct hive_buffer *body)
{
    if (action->process.pid > 0)
        hive_buffer_format(body, "{\"pid\":%ld,\"started_at\":%" PRIu64 "}", (long)action->process.pid,
                           action->process.started_at);
}

static void append_field(struct hive_buffer *body, const char *name, const char *text)
{
    hive_buffer_format(body, "\"%s\":", name);
    hive_json_append_string(body, text, strlen(text));
}

const char *action_request(const struct action *action, struct hive_buffer *path, struct hive_buffer *body)
{
    switch (action->kind) {
    case ACTION_CUT:
        hive_buffer_append_text(path, "/links");
        hive_buffer_append_text(body, "{\"kind\":\"cut\",");
        append_field(body, "from", action->node);
        hive_buffer_append_text(body, ",");
        append_field(body, "to", action->other);
        hive_buffer_append_text(body, "}");
        return "POST";
    case ACTION_PARTITION:
        hive_buffer_append_text(path, "/links");
        hive_buffer_append_text(body, "{\"kind\":\"cut\",");
        append_field(body, "from", action->node);
        hive_buffer_append_text(body, ",\"to\":\"others\"}");
        return "POST";
    case ACTION_HEAL:
        hive_buffer_append_text(path, "/links");
        if (!action->node[0])
            return "DELETE";
        hive_buffer_append_text(path, "?from=");
        hive_path_append(path, action->node);
        hive_buffer_append_text(path, "&to=");
        hive_path_append(path, action->other);
        return "DELETE";
    case ACTION_SLOW_DOWN:
    case ACTION_SPEED_UP:
        hive_buffer_append_text(path, "/slow");
        hive_buffer_format(body, "{\"factor\":%d}", action->kind == ACTION_SLOW_DOWN ? SLOW_FACTOR : 0);
        return "POST";
    case ACTION_TRANSFER:
        hive_buffer_append_text(path, "/members/");
        hive_path_append(path, action->member);
        hive_buffer_append_text(path, "/transfer");
        return "POST";
    case ACTION_ADD_QUEEN:
    case ACTION_ADD_DRONE:
        hive_buffer_append_text(path, "/nodes");
        hive_buffer_format(body, "{\"role\":\"%s\",\"count\":1}",
                           action->kind == ACTION_ADD_QUEEN ? "queen" : "drone");
        return "POST";
    case ACTION_STOP_TASK:
    case ACTION_RESTART_TASK:
        hive_buffer_format(path, "/tasks/%s/%s", action->node,
                           action->kind == ACTION_STOP_TASK ? "stop" : "restart");
        return "POST";
    default:
        hive_buffer_append_text(path, "/nodes/");
        hive_path_append(path, action->node);
        hive_buffer_format(path, "/%s", action_names[action->kind]);
        append_process(action, body);
        return "POST";
    }
}

void action_question(const struct action *action, char *text, size_t bytes)
{
    const char *verb = action_words[action->kind].verb;
    char object[3 * HIVE_NAME_BYTES];
    action_object(action, object, sizeof object);
    if (action_is_on_process(action))
        snprintf(text, bytes, "%s %s (pid %ld)?", verb, object, (long)action->process.pid);
    else
        snprintf(text, bytes, "%s %s?", verb, object);
}
