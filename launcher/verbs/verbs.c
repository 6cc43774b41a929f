/* What verbs have in common, and those that change a running cluster: they send a request to its launcher. */
#include "verbs/verbs.h"

#include <assert.h>
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/parse.h"
#include "cluster/layout.h"
#include "control/experiment.h"
#include "control/network_faults.h"
#include "control/targets.h"
#include "hive/cluster_file.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "options/programs.h"
#include "process/ending.h"
#include "process/warnings.h"
#include "systems/system.h"
#include "verbs/load_verb.h"

/* ---- command lines ---- */

#define AT(member) offsetof(struct verb, member)
#define JSON                                                                                                 \
    {                                                                                                        \
        "json", 'j', HIVE_OPTION_FLAG, AT(is_json), .help = "Print one JSON object"                          \
    }
#define QUIET                                                                                                \
    {                                                                                                        \
        "quiet", 'q', HIVE_OPTION_FLAG, AT(is_quiet), .help = "Print only errors and warnings"               \
    }
#define CLUSTER(defaults)                                                                                    \
    {                                                                                                        \
        "cluster", 'c', HIVE_OPTION_STRING, AT(cluster),                                                     \
            .argument = "NAME", .completion = "cluster",                                                     \
            .help = "The cluster to use; default: the only running one" defaults                             \
    }

const struct hive_option verb_options[] = {CLUSTER(""), QUIET, {0}};

const struct hive_option force_options[] = {
    {"force", 'f', HIVE_OPTION_FLAG, AT(is_forced),
     .help = "Do it even if the queens lose or lack their majority, or services lose data"},
    CLUSTER(""),
    QUIET,
    {0},
};

const struct hive_option link_options[] = {
    {"one-way", '1', HIVE_OPTION_FLAG, AT(is_one_way),
     .help = "Only the direction from A to B: A's requests, and its answers to B"},
    CLUSTER(""),
    QUIET,
    {0},
};

const struct hive_option show_options[] = {JSON, CLUSTER(""), {0}};

const struct hive_option why_options[] = {
    {"brief", 'b', HIVE_OPTION_FLAG, AT(is_brief), .help = "Only the drawing, without the list of events"},
    JSON,
    CLUSTER(""),
    {0},
};

const struct hive_option status_options[] = {CLUSTER(", or the only one there is"), JSON, {0}};

const struct hive_option ps_options[] = {
    {"json", 'j', HIVE_OPTION_FLAG, AT(is_json), .help = "Print one JSON array"},
    {0},
};

const struct hive_option prune_options[] = {
    {"all", 'a', HIVE_OPTION_FLAG, AT(has_all),
     .help = "Also remove named clusters that are not running, with their data"},
    {"yes", 'y', HIVE_OPTION_FLAG, AT(is_sure), .help = "Do not ask for confirmation"},
    {0},
};

const struct hive_option logs_options[] = {
    {"follow", 'f', HIVE_OPTION_FLAG, AT(does_follow),
     .help = "Follow new lines, also from nodes added later, until the cluster ends"},
    {"lines", 'n', HIVE_OPTION_INT, AT(lines), .argument = "N", .min = 0, .max = INT32_MAX,
     .help = "Only the last N lines in total; default: all, or 20 with --follow"},
    {"since", 's', HIVE_OPTION_MS, AT(since_ms), .argument = "TIME", .min = 1, .max = INT64_MAX / 2,
     .help = "Only lines from this last period: 30s, 5m"},
    CLUSTER(", or the only one there is"),
    {0},
};

const struct hive_option attach_options[] = {
    {"lines", 'n', HIVE_OPTION_INT, AT(lines), .argument = "N", .min = 0, .max = INT32_MAX,
     .help = "Number of earlier lines to show first; default 20, or all without NODE"},
    CLUSTER(""),
    {0},
};

/* The only cluster, running or not. -ENOENT: there is none, or more than one. */
static int find_only(struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    char **names = NULL;
    size_t count = 0;
    int result = hive_cluster_file_names(&names, &count, NULL);
    if (!result)
        result = count == 1 ? hive_cluster_file_load(names[0], cluster_file, error) : -ENOENT;
    for (size_t i = 0; i < count; i++)
        free(names[i]);
    free(names);
    return result;
}

/* The cluster that the verb is for; one that has ended only if `allows_ended`. */
static int find_cluster(struct verb *verb, bool allows_ended, struct hive_error *error)
{
    struct hive_cluster_file *cluster_file = &verb->cluster_file;
    const char *chosen = verb->cluster ? verb->cluster : getenv("HIVE_CLUSTER");
    bool is_chosen = chosen && *chosen;
    int result = is_chosen && allows_ended
                     ? hive_cluster_file_load(chosen, cluster_file, error)
                     : hive_cluster_file_find_running(verb->cluster, cluster_file, error);
    if (result && is_chosen && allows_ended && !verb->cluster)
        return hive_error_prefix(error, result, "$HIVE_CLUSTER");
    if (result == -ENOENT && !is_chosen && allows_ended)
        result = find_only(cluster_file, error);
    if (result == -ENOENT && !is_chosen)
        return hive_error_set(error, result, VERB_NO_CLUSTER);
    return result ? result : hive_cluster_file_trust(cluster_file, error);
}

/* The function that carries out each verb, and the kind of cluster that the function needs. */
static const struct action {
    const char *name;
    int (*run)(struct verb *verb);
    enum { NEEDS_NO_CLUSTER, NEEDS_CLUSTER, NEEDS_RUNNING_CLUSTER } need;
} actions[] = {
    {"add", add_run, NEEDS_RUNNING_CLUSTER},
    {"attach", attach_run, NEEDS_CLUSTER},
    {"cut", link_run, NEEDS_RUNNING_CLUSTER},
    {"delay", link_run, NEEDS_RUNNING_CLUSTER},
    {"env", env_run, NEEDS_RUNNING_CLUSTER},
    {"events", events_run, NEEDS_RUNNING_CLUSTER},
    {"heal", heal_run, NEEDS_RUNNING_CLUSTER},
    {"kill", node_run, NEEDS_RUNNING_CLUSTER},
    {"links", links_run, NEEDS_RUNNING_CLUSTER},
    {"load", load_run, NEEDS_RUNNING_CLUSTER},
    {"logs", logs_run, NEEDS_CLUSTER},
    {"lose", link_run, NEEDS_RUNNING_CLUSTER},
    {"partition", link_run, NEEDS_RUNNING_CLUSTER},
    {"pause", node_run, NEEDS_RUNNING_CLUSTER},
    {"prune", prune_run, NEEDS_NO_CLUSTER},
    {"ps", ps_run, NEEDS_NO_CLUSTER},
    {"remove", node_run, NEEDS_RUNNING_CLUSTER},
    {"restart", node_run, NEEDS_RUNNING_CLUSTER},
    {"resume", node_run, NEEDS_RUNNING_CLUSTER},
    {"slow", slow_run, NEEDS_RUNNING_CLUSTER},
    {"split-vote", split_vote_run, NEEDS_RUNNING_CLUSTER},
    {"status", status_run, NEEDS_CLUSTER},
    {"stop", stop_run, NEEDS_RUNNING_CLUSTER},
    {"time-out", time_out_run, NEEDS_RUNNING_CLUSTER},
    {"transfer", transfer_run, NEEDS_RUNNING_CLUSTER},
    {"why", why_run, NEEDS_RUNNING_CLUSTER},
    {"wipe", node_run, NEEDS_RUNNING_CLUSTER},
    {0},
};

/* Carries out a verb whose command line has been parsed, and returns its exit status. */
static int carry_out(struct verb *verb)
{
    const struct action *action = actions;
    while (action->name && strcmp(action->name, verb->command->name) != 0)
        action++;
    assert(action->name);

    struct hive_error error = {0};
    int result = 0;
    if (verb->is_quiet && !freopen("/dev/null", "w", stdout))
        result = hive_error_set(&error, -errno, "cannot open /dev/null: %s", strerror(errno));
    else if (action->need != NEEDS_NO_CLUSTER)
        result = find_cluster(verb, action->need == NEEDS_CLUSTER, &error);
    if (result)
        return hive_options_fail(
            result == -EEXIST || result == -EINVAL ? HIVE_EXIT_USAGE : HIVE_EXIT_UNAVAILABLE, &error);
    return action->run(verb);
}

int verb_run(const struct hive_command *command, int argc, char **argv)
{
    struct verb verb = {.command = command, .lines = VERB_ALL_LINES};
    struct hive_error error = {0};
    int status = HIVE_EXIT_OK;
    int result =
        hive_options_parse(command, argc, argv, &verb, command->arguments_max ? &verb.words : NULL, &error);
    if (result < 0)
        status = hive_options_usage_error(command, &error);
    else if (result == 0)
        status = carry_out(&verb);
    hive_strings_finish(&verb.words);
    hive_cluster_file_finish(&verb.cluster_file);
    return status;
}

static enum hive_exit send_request(const struct verb *verb, const struct control_request *request,
                                   struct hive_buffer *answer)
{
    struct hive_error error = {0};
    enum hive_exit status = control_send(&verb->cluster_file, request, answer, &error);
    if (status == HIVE_EXIT_NOT_FOUND && !target_is_word(request->node)) {
        const struct hive_error reason = error;
        hive_error_set(&error, -ENOENT, "%s%s", reason.message, options_other_verb_hint());
    }
    return status == HIVE_EXIT_OK ? status : (enum hive_exit)hive_options_fail((int)status, &error);
}

/* ---- one node ---- */

struct node_answer {
    char name[HIVE_NAME_BYTES], address[HIVE_ADDRESS_BYTES];
    enum hive_role role;
    enum hive_node_state state;
    int pid, exit_status;
};

static const struct hive_json_field node_fields[] = {
    {"name", HIVE_JSON_TEXT, HIVE_JSON_AT(struct node_answer, name)},
    {"address", HIVE_JSON_TEXT, HIVE_JSON_AT(struct node_answer, address)},
    {"role", HIVE_JSON_CHOICE, HIVE_JSON_AT(struct node_answer, role), .names = hive_role_names},
    {"state", HIVE_JSON_CHOICE, HIVE_JSON_AT(struct node_answer, state), .names = hive_node_state_names},
    {"pid", HIVE_JSON_INT, HIVE_JSON_AT(struct node_answer, pid)},
    {"exit_status", HIVE_JSON_INT, HIVE_JSON_AT(struct node_answer, exit_status)},
    {0},
};

struct answer {
    /* The word that led to the node; or empty. */
    char target[HIVE_NAME_BYTES];
    char *note; /* or NULL */
    struct node_answer node;
    struct node_answer *nodes; /* instead of `node` */
    size_t node_count;
};

static const struct hive_json_field answer_fields[] = {
    {"target", HIVE_JSON_TEXT, HIVE_JSON_AT(struct answer, target)},
    {"note", HIVE_JSON_STRING, HIVE_JSON_AT(struct answer, note)},
    {"node", HIVE_JSON_OBJECT, HIVE_JSON_AT(struct answer, node), .fields = node_fields},
    {"nodes", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct answer, nodes, node_count), .fields = node_fields},
    {0},
};

static void print_node(const struct node_answer *node, const char *target, enum control_verb change)
{
    const struct hive_cluster_file_node state = {.state = node->state, .exit_status = node->exit_status};
    if (change == CONTROL_ADD) {
        printf("%s (%s) has joined%s\n", node->name, node->address,
               node->role == HIVE_ROLE_QUEEN ? ", and is a voter" : "");
        return;
    }
    printf("%s", node->name);
    if (*target)
        printf(" (chosen as '%s')", target); /* a leader that was stopped is one no longer */
    printf(" is %s", change == CONTROL_REMOVE ? "removed" : node_state_word(&state));
    if (node->pid && change != CONTROL_REMOVE)
        printf(" (pid %d)", node->pid);
    puts("");
}

static enum hive_exit print_answer(const struct hive_buffer *text, enum control_verb change)
{
    struct hive_error error;
    struct answer answer = {0};
    int result = hive_json_parse(text->data, text->size, answer_fields, &answer, &error);
    for (size_t i = 0; !result && i < answer.node_count; i++)
        print_node(&answer.nodes[i], "", change);
    if (!result && !answer.node_count)
        print_node(&answer.node, answer.target, change);
    if (!result && !answer.node_count && answer.note)
        fprintf(stderr, "launcher: %s\n", answer.note);
    hive_json_finish(answer_fields, &answer);
    return result ? (enum hive_exit)hive_options_fail(HIVE_EXIT_FAILED, &error) : HIVE_EXIT_OK;
}

static enum hive_exit send_and_print(const struct verb *verb, const struct control_request *request)
{
    struct hive_buffer text = {0};
    enum hive_exit status = send_request(verb, request, &text);
    if (status == HIVE_EXIT_OK)
        status = print_answer(&text, request->verb);
    hive_buffer_finish(&text);
    return status;
}

/* The result of a verb for several nodes. */
struct outcome {
    bool has_changed;
    /* The first one; or HIVE_EXIT_OK. */
    enum hive_exit failure;
};

static void add_failure(struct outcome *outcome, int status)
{
    if (outcome->failure == HIVE_EXIT_OK)
        outcome->failure = (enum hive_exit)status;
}

static void change_node(const struct verb *verb, enum control_verb change, const char *node,
                        struct outcome *outcome)
{
    struct control_request request = {.verb = change, .is_forced = verb->is_forced};
    snprintf(request.node, sizeof request.node, "%s", node);
    enum hive_exit status = send_and_print(verb, &request);
    outcome->has_changed |= status == HIVE_EXIT_OK;
    add_failure(outcome, status);
}

/* Of several nodes, those that are already in the requested state are left out. */
static bool is_due(enum control_verb change, const struct hive_cluster_file_node *node)
{
    bool is_paused = node->state == HIVE_NODE_PAUSED, is_up = node->process.pid != 0;
    return change == CONTROL_RESUME  ? is_paused
           : change == CONTROL_PAUSE ? is_up && !is_paused
                                     : is_up || change == CONTROL_RESTART;
}

/* Changes all nodes that a word means. What depends on the state of the queens, such as `leader`, is looked
 * up by the launcher. */
static void change_group(const struct verb *verb, enum control_verb change, const char *word,
                         struct outcome *outcome)
{
    struct hive_cluster_file file; /* loaded again, since an earlier word may have changed these nodes */
    struct hive_error error;
    if (hive_cluster_file_load(verb->cluster_file.name, &file, &error)) {
        add_failure(outcome, hive_options_fail(HIVE_EXIT_UNAVAILABLE, &error));
        return;
    }
    struct target_query query = {.cluster_file = &file, .allows_many = true};
    size_t *nodes = hive_calloc(file.node_count, sizeof *nodes), count;
    if (target_find(&query, word, nodes, &count, &error)) {
        add_failure(outcome, hive_options_fail(HIVE_EXIT_NOT_FOUND, &error));
        count = 0;
    }
    size_t due = 0;
    for (size_t i = 0; i < count; i++) {
        if (!is_due(change, &file.nodes[nodes[i]]))
            continue;
        due++;
        change_node(verb, change, file.nodes[nodes[i]].name, outcome);
    }
    if (count && !due)
        printf("%s: nothing to do; 'launcher status' shows the nodes\n", word);
    free(nodes);
    hive_cluster_file_finish(&file);
}

/* Joins the words into one target. False: one of them is an error, or depends on those before it. */
static bool join_words(const struct verb *verb, enum control_verb change, char target[TARGET_BYTES])
{
    size_t used = 0;
    for (size_t i = 0; i < verb->words.count && used < TARGET_BYTES; i++) {
        const char *word = verb->words.items[i];
        const struct hive_cluster_file_node *node = hive_cluster_file_node(&verb->cluster_file, word);
        if (node ? !is_due(change, node) : !target_means_many(word))
            return false;
        used += (size_t)snprintf(target + used, TARGET_BYTES - used, "%s%s", i ? "," : "", word);
    }
    return used < TARGET_BYTES && target_means_many(target);
}

/* One by one, the queens that are left could elect a leader in between. False: nothing was done, also because
 * the launcher is older than this request. */
static bool change_at_once(const struct verb *verb, enum control_verb change, enum hive_exit *status)
{
    struct control_request request = {.verb = change};
    struct hive_buffer text = {0};
    struct hive_error error;
    if ((change != CONTROL_KILL && change != CONTROL_PAUSE) || !join_words(verb, change, request.node))
        return false;
    *status = control_send(&verb->cluster_file, &request, &text, &error);
    bool is_refused = *status == HIVE_EXIT_NOT_FOUND || *status == HIVE_EXIT_USAGE;
    if (*status == HIVE_EXIT_OK)
        *status = print_answer(&text, change);
    else if (!is_refused)
        hive_options_fail((int)*status, &error);
    hive_buffer_finish(&text);
    return !is_refused;
}

/* Changes all nodes that were named, even if one of them fails. If none was changed, returns the first
 * error. */
static enum hive_exit change_nodes(const struct verb *verb, enum control_verb change)
{
    bool allows_many = change != CONTROL_WIPE && change != CONTROL_REMOVE; /* these delete data */
    struct outcome outcome = {.failure = HIVE_EXIT_OK};
    enum hive_exit status;
    if (change_at_once(verb, change, &status))
        return status;
    for (size_t i = 0; i < verb->words.count; i++) {
        const char *word = verb->words.items[i];
        if (allows_many && target_means_many(word))
            change_group(verb, change, word, &outcome);
        else
            change_node(verb, change, word, &outcome);
    }
    return outcome.has_changed && outcome.failure != HIVE_EXIT_OK ? HIVE_EXIT_INCOMPLETE : outcome.failure;
}

int node_run(struct verb *verb)
{
    static const struct {
        const char *name;
        enum control_verb verb;
    } changes[] = {{"kill", CONTROL_KILL},       {"pause", CONTROL_PAUSE},   {"remove", CONTROL_REMOVE},
                   {"restart", CONTROL_RESTART}, {"resume", CONTROL_RESUME}, {"wipe", CONTROL_WIPE}};
    size_t i = 0;
    while (strcmp(changes[i].name, verb->command->name) != 0)
        i++;
    int warnings = warnings_open(verb->cluster_file.launcher);
    int status = (int)change_nodes(verb, changes[i].verb);
    warnings_print(warnings);
    if (changes[i].verb == CONTROL_RESTART)
        warnings_report_unread(warnings, &verb->cluster_file);
    return status;
}

int add_run(struct verb *verb)
{
    struct hive_error error;
    const char *role = verb->words.items[0], *number = verb->words.count > 1 ? verb->words.items[1] : "1";
    static const char *const roles[] = {"queen",    "queens", "member", "members", "replica",
                                        "replicas", "drone",  "drones", NULL};
    int index = hive_parse_choice(role, roles);
    struct control_request request = {.verb = CONTROL_ADD,
                                      .role = index < 6 ? HIVE_ROLE_QUEEN : HIVE_ROLE_DRONE};
    if (index < 0) {
        hive_error_set(&error, -EINVAL, "'%.40s' is %s", role,
                       hive_system_has(hive_system_of(&verb->cluster_file), SYSTEM_TASKS)
                           ? "neither 'queen' nor 'drone'"
                           : "not 'member'");
        return hive_options_usage_error(verb->command, &error);
    }
    if (hive_parse_int(number, 1, HIVE_NODES, &request.count)) {
        hive_error_set(&error, -EINVAL, "'%.40s' is not a valid number of nodes", number);
        return hive_options_usage_error(verb->command, &error);
    }
    int status = (int)send_and_print(verb, &request);
    if (status == HIVE_EXIT_OK && control_check_links(&verb->cluster_file, NULL))
        fputs("launcher: the faults in 'launcher links' do not apply to new nodes\n", stderr);
    return status;
}

/* ---- time-out ---- */

static void print_timed_out(const struct hive_buffer *answer)
{
    cJSON *json = hive_json_parse_object(answer->data, answer->size, NULL);
    const cJSON *queen;
    cJSON_ArrayForEach(queen, cJSON_GetObjectItemCaseSensitive(json, "nodes")) {
        const char *name = "";
        hive_json_string(queen, "name", &name, NULL);
        printf("%s was timed out, and is a candidate in term %.0f\n", name,
               cJSON_GetNumberValue(cJSON_GetObjectItemCaseSensitive(queen, "term")));
    }
    cJSON_Delete(json);
}

/* All queens go into one request, so that they time out at the same moment. */
int time_out_run(struct verb *verb)
{
    struct control_request request = {.verb = CONTROL_TIME_OUT};
    size_t used = 0;
    for (size_t i = 0; i < verb->words.count && used < TARGET_BYTES; i++)
        used += (size_t)snprintf(request.node + used, TARGET_BYTES - used, "%s%s", i ? "," : "",
                                 verb->words.items[i]);
    if (used == 0 || used >= TARGET_BYTES) {
        struct hive_error error;
        hive_error_set(&error, -EINVAL, "the names of the queens must have 1 to %d bytes in all",
                       TARGET_BYTES - 1);
        return hive_options_usage_error(verb->command, &error);
    }
    struct hive_buffer answer = {0};
    enum hive_exit status = send_request(verb, &request, &answer);
    if (status == HIVE_EXIT_OK)
        print_timed_out(&answer);
    hive_buffer_finish(&answer);
    return (int)status;
}

/* ---- stop ---- */

/* After the end of the launcher, which may have failed to delete the data. */
static void report_end(const struct hive_cluster_file *cluster_file)
{
    bool is_there = access(cluster_file->directory, F_OK) == 0;
    printf("%s has ended", cluster_file->name);
    if (cluster_file->keep)
        puts(is_there ? "; its data is kept" : "");
    else if (is_there)
        printf("; %s could not be deleted completely\n", cluster_file->directory);
    else
        puts("; its data was deleted (a cluster started with --name keeps its data)");
}

static enum hive_exit stop_cluster(const struct verb *verb)
{
    const struct hive_cluster_file *cluster_file = &verb->cluster_file;
    enum hive_exit status = send_request(verb, &(struct control_request){.verb = CONTROL_END}, NULL);
    if (status != HIVE_EXIT_OK)
        return status;
    if (ending_await(cluster_file, verb->is_quiet ? ENDING_PRINTS_NEVER : ENDING_PRINTS_ALWAYS)) {
        report_end(cluster_file);
        return HIVE_EXIT_OK;
    }
    fprintf(stderr, "launcher: %s has not ended in time: its launcher is process %d\n", cluster_file->name,
            (int)cluster_file->launcher.pid);
    return HIVE_EXIT_UNKNOWN;
}

int stop_run(struct verb *verb)
{
    int warnings = warnings_open(verb->cluster_file.launcher);
    int status = (int)(verb->words.count ? change_nodes(verb, CONTROL_STOP) : stop_cluster(verb));
    warnings_print(warnings);
    warnings_report_unread(warnings, &verb->cluster_file);
    if (status == HIVE_EXIT_OK && verb->words.count && strcasecmp(verb->words.items[0], "all") == 0)
        puts("the cluster goes on without nodes: 'launcher restart all' starts them, 'launcher stop' "
             "ends it");
    return status;
}

/* ---- links ---- */

#define LINE_BYTES 192

/* "<->", if the faults are the same in both directions, or " ->"; a tab; the faults. Empty: the line of the
 * opposite direction covers this one. */
static void describe_direction(const struct links *links, size_t i, char text[LINE_BYTES])
{
    const struct link *link = &links->items[i], *opposite = links_find(links, link->to, link->from);
    char faults[LINE_BYTES / 2], opposite_faults[LINE_BYTES / 2] = "";
    link_describe(link, faults, sizeof faults);
    if (opposite)
        link_describe(opposite, opposite_faults, sizeof opposite_faults);
    bool is_same =
        opposite && strcmp(faults, opposite_faults) == 0 && opposite->is_in_force == link->is_in_force;
    text[0] = '\0';
    if (!is_same || opposite > link)
        snprintf(text, LINE_BYTES, "%s\t%s%s", is_same ? "<->" : " ->", faults,
                 link->is_in_force ? "" : "  (not in force yet)");
}

/* A line for each node and kind of fault, with all nodes at the other ends. */
static void print_links(const struct links *links)
{
    char(*texts)[LINE_BYTES] = hive_calloc(links->count + 1, sizeof *texts);
    for (size_t i = 0; i < links->count; i++)
        describe_direction(links, i, texts[i]);
    for (size_t i = 0; i < links->count; i++) {
        struct hive_buffer others = {0};
        char line[LINE_BYTES];
        memcpy(line, texts[i], sizeof line);
        for (size_t j = i; j < links->count && *line; j++)
            if (strcmp(links->items[j].from, links->items[i].from) == 0 && strcmp(texts[j], line) == 0) {
                hive_buffer_format(&others, "%s%s", others.size ? ", " : "", links->items[j].to);
                texts[j][0] = '\0';
            }
        if (others.size)
            printf("%-6s %.3s %-6s  %s\n", links->items[i].from, line, others.data, line + 4);
        hive_buffer_finish(&others);
    }
    free(texts);
    if (links->count == 0)
        puts("no faults on any link");
}

void print_link_faults(const struct hive_cluster_file *cluster_file)
{
    struct hive_buffer answer = {0};
    struct hive_error error;
    struct links links = {0};
    const struct control_request request = {.verb = CONTROL_SHOW_LINKS};
    if (control_send(cluster_file, &request, &answer, &error) != HIVE_EXIT_OK ||
        hive_json_parse(answer.data, answer.size, links_fields, &links, &error)) {
        printf("\nfaults on links are unknown: %s\n", error.message);
    } else if (links.count) {
        puts("\nfaults on links ('launcher heal' removes them):");
        print_links(&links);
    }
    hive_json_finish(links_fields, &links);
    hive_buffer_finish(&answer);
}

static void print_pending(const struct hive_buffer *answer)
{
    cJSON *json = hive_json_parse_object(answer->data, answer->size, NULL);
    const cJSON *name;
    cJSON_ArrayForEach(name, cJSON_GetObjectItemCaseSensitive(json, "pending")) {
        if (cJSON_IsString(name))
            printf("%s is down or paused: the change applies when it is back\n", name->valuestring);
    }
    cJSON_Delete(json);
}

static void print_healed(const struct hive_buffer *answer)
{
    cJSON *json = hive_json_parse_object(answer->data, answer->size, NULL);
    puts(cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(json, "changed")) ? "healed"
                                                                               : "nothing to heal");
    cJSON_Delete(json);
}

static enum hive_exit send_for_links(const struct verb *verb, const struct control_request *request)
{
    struct hive_buffer answer = {0};
    struct hive_error error;
    struct links links = {0};
    enum hive_exit status = send_request(verb, request, &answer);
    if (status == HIVE_EXIT_OK && verb->is_json) {
        puts(answer.data);
    } else if (status == HIVE_EXIT_OK &&
               hive_json_parse(answer.data, answer.size, links_fields, &links, &error)) {
        status = hive_options_fail(HIVE_EXIT_FAILED, &error);
    } else if (status == HIVE_EXIT_OK) {
        if (request->verb == CONTROL_HEAL)
            print_healed(&answer);
        print_links(&links);
        print_pending(&answer);
    }
    hive_json_finish(links_fields, &links);
    hive_buffer_finish(&answer);
    return status;
}

static void set_ends(struct control_request *request, const struct hive_strings *words)
{
    if (words->count > 0)
        snprintf(request->from, sizeof request->from, "%s", words->items[0]);
    if (words->count > 1)
        snprintf(request->to, sizeof request->to, "%s", words->items[1]);
}

int link_run(struct verb *verb)
{
    struct hive_error error;
    struct control_request request = {
        .verb = CONTROL_LINK, .is_one_way = verb->is_one_way, .change = {.kind = LINK_CUT}};
    int result = 0;
    if (strcmp(verb->command->name, "delay") == 0)
        result = link_parse_delay(verb->words.items[2], &request.change, &error);
    else if (strcmp(verb->command->name, "lose") == 0)
        result = link_parse_loss(verb->words.items[2], &request.change, &error);
    set_ends(&request, &verb->words);
    if (strcmp(verb->command->name, "partition") == 0)
        snprintf(request.to, sizeof request.to, "others");
    return result ? hive_options_usage_error(verb->command, &error) : (int)send_for_links(verb, &request);
}

int heal_run(struct verb *verb)
{
    struct control_request request = {.verb = CONTROL_HEAL};
    set_ends(&request, &verb->words);
    return (int)send_for_links(verb, &request);
}

/* The factor; 0 for "off"; or -1. */
static int64_t parse_slow(const char *word)
{
    double factor;
    bool is_on;
    if (hive_parse_factor(word, &factor) == 0)
        return factor >= 1 && factor <= HIVE_SLOWEST && factor == (int)factor ? (int)factor : -1;
    return hive_parse_bool(word, &is_on) ? -1 : is_on ? SLOW_DEFAULT : 0;
}

int slow_run(struct verb *verb)
{
    struct hive_error error;
    const char *word = verb->words.count ? verb->words.items[0] : "";
    struct control_request request = {.verb = CONTROL_SLOW, .slow = parse_slow(*word ? word : "on")};
    struct hive_buffer answer = {0};
    if (request.slow < 0) {
        hive_error_set(&error, -EINVAL, "'%.40s' is neither 'off' nor a factor from 1 to %d", word,
                       HIVE_SLOWEST);
        return hive_options_usage_error(verb->command, &error);
    }
    int status = (int)send_request(verb, &request, &answer);
    if (status == HIVE_EXIT_OK && request.slow > 1)
        printf("elections and heartbeats take %lld times as long\n", (long long)request.slow);
    else if (status == HIVE_EXIT_OK)
        puts("elections and heartbeats have their normal speed");
    if (status == HIVE_EXIT_OK)
        print_pending(&answer);
    hive_buffer_finish(&answer);
    return status;
}

int links_run(struct verb *verb)
{
    return (int)send_for_links(verb, &(struct control_request){.verb = CONTROL_SHOW_LINKS});
}
