/* The command line, and starting a cluster. Help, man page and completions are generated from the tables. */
#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "chaos/chaos.h"
#include "cluster/cluster.h"
#include "daemon/event_loop.h"
#include "daemon/node_command.h"
#include "hive/clock.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/options.h"
#include "hive/process.h"
#include "hosts/remote.h"
#include "lessons/lesson.h"
#include "process/children.h"
#include "process/detach.h"
#include "process/logs.h"
#include "process/words.h"
#include "session/foreground.h"
#include "session/tmux.h"
#include "verbs/client.h"
#include "verbs/verbs.h"

/* ---- options ---- */

#define NOT_GIVEN (-1)

struct start {
    /* NOT_GIVEN: the default, or what the cluster has. */
    int64_t queens, drones;
    const char *name;
    bool has_top, is_detached, has_tmux;
    /* 0: not given. */
    int64_t queen_port, drone_port;
    struct hive_range_ms election_timeout;
    int64_t heartbeat_ms;
    int log_level;
    const char *hive;
    struct hive_strings programs, environment, queen_arguments, drone_arguments, hosts;
    const char *ssh;
    bool is_insecure;
    bool has_no_faults;
    int64_t slow;
};

#define AT(field) .offset = offsetof(struct start, field)
#define NODES     "Nodes"
#define HOSTS     "Other hosts"

static const struct hive_option start_options[] = {
    {"queens", 'q', HIVE_OPTION_INT, AT(queens), .argument = "N", .min = 1, .max = HIVE_QUEENS,
     .help = "Number of queens (the Raft servers); default 5"},
    {"drones", 'd', HIVE_OPTION_INT, AT(drones), .argument = "M", .min = 0, .max = HIVE_NODES - HIVE_QUEENS,
     .help = "Number of drones (workers); default 3"},
    {"name", 'n', HIVE_OPTION_STRING, AT(name), .argument = "NAME", .completion = "cluster",
     .help = "Give the cluster a name and keep its data; if it exists, continue with its nodes and data, but "
             "only with the options that are given now. Default: hive-a, hive-b, …, deleted at the end"},
    {"top", 't', HIVE_OPTION_FLAG, AT(has_top),
     .help = "Open hivetop in this terminal. When you quit it, you can end the cluster or leave it running "
             "in the background. Without a terminal, print one frame once there is a leader"},
    {"detach", 'b', HIVE_OPTION_FLAG, AT(is_detached),
     .help = "Return when the cluster is ready, and run it in the background until 'launcher stop'"},
    {"tmux", 0, HIVE_OPTION_FLAG, AT(has_tmux),
     .help = "Show hivetop and each node's log in tmux panes; the cluster ends with the tmux session"},
    {"port-queens", 0, HIVE_OPTION_INT, AT(queen_port), .argument = "PORT", .min = 1, .max = UINT16_MAX,
     .help = "Port of the first queen; the others use the following ones. Default: the first free ports from "
             "8080"},
    {"port-drones", 0, HIVE_OPTION_INT, AT(drone_port), .argument = "PORT", .min = 1, .max = UINT16_MAX,
     .help = "Port of the first drone; the others use the following ones. Default: the first free ports from "
             "5001"},
    {"election-timeout", 0, HIVE_OPTION_RANGE_MS, AT(election_timeout), .argument = "MIN-MAX", .min = 1,
     .max = 60000, .group = NODES,
     .help = "How long a queen waits for the leader before it starts an election; default 150-300 ms. With "
             "16 or more queens, that times an eighth of their number"},
    {"heartbeat", 0, HIVE_OPTION_MS, AT(heartbeat_ms), .argument = "TIME", .min = 1, .max = 60000,
     .group = NODES,
     .help = "How often the leader sends heartbeats; default 50 ms, longer with 16 or more queens"},
    {"log-level", 0, HIVE_OPTION_CHOICE, AT(log_level), .choices = hive_log_level_names, .group = NODES,
     .help = "Lowest level that the nodes log; default info"},
    {"hive", 0, HIVE_OPTION_STRING, AT(hive), .argument = "PATH", .completion = "file", .group = NODES,
     .help =
         "The hive program to run; default: the one next to the launcher. Another one may be older, so its "
         "drones run programs only with --drone-args '--allow exec'"},
    {"bin", 0, HIVE_OPTION_TEXTS, AT(programs), .argument = "NODE=PATH", .group = NODES,
     .help = "Run this node with another hive program, as with --hive, to mix versions; can be repeated"},
    {"env", 0, HIVE_OPTION_TEXTS, AT(environment), .argument = "NAME=VALUE", .group = NODES,
     .help = "Set an environment variable for the nodes; can be repeated"},
    {"queen-args", 0, HIVE_OPTION_TEXTS, AT(queen_arguments), .argument = "WORDS", .group = NODES,
     .help = "Extra arguments for queens, for example \"--read-lease --snapshot-entries 100\". Split at "
             "spaces; '', \"\" and \\ quote. Can be repeated"},
    {"drone-args", 0, HIVE_OPTION_TEXTS, AT(drone_arguments), .argument = "WORDS", .group = NODES,
     .help = "Extra arguments for drones; can be repeated"},
    {"slow", 's', HIVE_OPTION_INT, AT(slow), .argument = "[FACTOR]", .min = 1, .max = HIVE_SLOWEST,
     .implied = SLOW_DEFAULT,
     .help = "Slow motion once the cluster is ready: elections take seconds, and heartbeats can be counted; "
             "default 20 times as slow. See also 'launcher slow'"},
    {"no-faults", 0, HIVE_OPTION_FLAG, AT(has_no_faults), .group = NODES,
     .help = "Start the nodes without --enable-faults: their links then cannot be cut. Needed for old "
             "versions that lack that option"},
    {"hosts", 0, HIVE_OPTION_LIST, AT(hosts), .argument = "HOST", .completion = "file", .group = HOSTS,
     .help =
         "Run the nodes on these hosts, separated by commas, which ssh must reach without a question; or a "
         "file that names one in each line. Default: a drone on each, and 3 queens, or 5 on 5 or more hosts"},
    {"ssh", 0, HIVE_OPTION_STRING, AT(ssh), .argument = "WORDS", .group = HOSTS,
     .help = "How to call ssh, for example \"ssh -p 2222\""},
    {"insecure", 0, HIVE_OPTION_FLAG, AT(is_insecure), .group = HOSTS,
     .help = "Do not encrypt the traffic between the hosts"},
    {0},
};

/* ---- starting a cluster ---- */

static void print_cluster(const struct cluster *cluster, bool is_insecure, FILE *out, bool has_view,
                          const char *own_name)
{
    const struct hive_cluster_file *cluster_file = &cluster->cluster_file;
    fprintf(out, "cluster %s%s in %s\n", cluster_file->name, cluster->is_resumed ? ", restarted," : "",
            cluster_file->directory);
    for (size_t i = 0; i < cluster_file->node_count; i++)
        fprintf(out, "  %-4s %-5s  %s://%s\n", cluster_file->nodes[i].name,
                hive_role_names[cluster_file->nodes[i].role],
                cluster_file->nodes[i].host && !is_insecure ? "https" : "http",
                cluster_file->nodes[i].address);
    const char *slash = strrchr(own_name, '/');
    int directory_bytes = slash ? (int)(slash - own_name + 1) : 0;
    if (!has_view)
        fprintf(out, "watch it in another terminal: %.*shivetop --cluster %s\n", directory_bytes, own_name,
                cluster_file->name);
    fflush(out);
}

static int fail(const struct hive_error *error)
{
    hive_options_print_error(error);
    return HIVE_EXIT_FAILED;
}

static void allow_time(const struct hive_cluster_file *cluster_file, struct node_command_options *command,
                       struct report *report)
{
    size_t queens = layout_count(cluster_file, HIVE_ROLE_QUEEN);
    if (node_command_allow_time(command, queens))
        report_event(report, REPORT_PLAIN, "cluster",
                     "%zu queens: election timeout %lld-%lld ms, heartbeat %lld ms", queens,
                     (long long)command->election_timeout.min_ms, (long long)command->election_timeout.max_ms,
                     (long long)command->heartbeat_ms);
}

/* Runs the cluster until it ends. `detach` is set in the background; or NULL. */
static int run_cluster(const struct start *start, const struct host_list *hosts,
                       struct node_command_options *command, const char *own_name, struct detach *detach)
{
    const struct cluster_options options = {
        .name = start->name,
        .can_fault = !start->has_no_faults,
        .layout = {.queens = start->queens,
                   .drones = start->drones,
                   .queen_port = (uint16_t)start->queen_port,
                   .drone_port = (uint16_t)start->drone_port,
                   .programs = &start->programs,
                   .hosts = *hosts},
    };
    struct hive_error error = {0};
    struct report report;
    struct cluster cluster;
    /* If standard output is a pipe, it gets only the frame that hivetop prints. */
    report_open(&report, start->has_top && !isatty(STDOUT_FILENO) ? stderr : stdout);
    int64_t started_ms = hive_clock_monotonic_ms();
    hive_process_raise_descriptor_limit(); /* a port and a connection for each node */
    int opened = cluster_open(&cluster, &options, &report, &error);
    if (opened)
        return hive_options_fail(opened == -EALREADY ? HIVE_EXIT_CONFLICT : HIVE_EXIT_FAILED, &error);
    print_cluster(&cluster, start->is_insecure, report.out, start->has_top || start->has_tmux, own_name);
    allow_time(&cluster.cluster_file, command, &report);
    if (detach) {
        /* The caller does not use these after this function has returned. */
        detach->cluster_file = &cluster.cluster_file; /* cppcheck-suppress autoVariables */
        detach->report = &report;                     /* cppcheck-suppress autoVariables */
    }

    const struct event_loop_config config = {
        .cluster = &cluster,
        .command = command,
        .report = &report,
        .started_ms = started_ms,
        .detach = detach,
        .slow = start->slow,
    };
    int status = event_loop_run(&config, &error);
    if (status != HIVE_EXIT_OK)
        fail(&error);
    if (status == HIVE_EXIT_OK)
        report_event(&report, REPORT_PLAIN, "cluster", "%s has ended%s", cluster.cluster_file.name,
                     cluster.cluster_file.keep ? "; its data is kept" : "");
    if (report.is_log && !cluster.cluster_file.keep)
        detach_close_log();
    if (cluster_close(&cluster, &error))
        status = fail(&error);
    return status;
}

/* Runs the cluster in the background, and returns when it is ready, or when its hivetop or tmux session was
 * closed. */
static int run_detached(const struct start *start, const struct host_list *hosts,
                        struct node_command_options *command, const char *hivetop, const char *own_name)
{
    struct detach detach = {.is_held = start->has_top};
    char name[HIVE_NAME_BYTES];
    int status;
    if (detach_begin(&detach, &status, name))
        return run_cluster(start, hosts, command, own_name, &detach);
    if (status == HIVE_EXIT_OK && start->has_top)
        return top_run(name, hivetop, &detach);
    if (status == HIVE_EXIT_OK && start->has_tmux)
        return tmux_run(name);
    if (status == HIVE_EXIT_OK)
        detach_print(name);
    return status;
}

static int split_all(const struct hive_strings *texts, struct hive_strings *words, struct hive_error *error)
{
    int result = 0;
    for (size_t i = 0; i < texts->count && !result; i++)
        result = words_split(texts->items[i], words, error);
    return result;
}

/* Checks the options, and fills those for the nodes. */
static int prepare(const struct start *start, struct node_command_options *node, struct hive_error *error)
{
    *node = (struct node_command_options){
        .election_timeout = start->election_timeout,
        .heartbeat_ms = start->heartbeat_ms,
        .log_level = hive_log_level_names[start->log_level],
        .environment = start->environment,
        .is_insecure = start->is_insecure,
    };
    if (start->has_top && (start->is_detached || start->has_tmux))
        return hive_error_set(
            error, -EINVAL,
            start->has_tmux
                ? "--tmux already shows hivetop: leave out --top"
                : "--top needs this terminal, but --detach gives it back: run 'hivetop' afterwards");
    for (size_t i = 0; i < start->environment.count; i++)
        if (!strchr(start->environment.items[i], '=') || start->environment.items[i][0] == '=')
            return hive_error_set(error, -EINVAL, "--env must be NAME=VALUE, not '%s'",
                                  start->environment.items[i]);
    for (size_t i = 0; i < start->programs.count; i++)
        if (!strchr(start->programs.items[i], '='))
            return hive_error_set(error, -EINVAL, "--bin must be NODE=PATH, not '%s'",
                                  start->programs.items[i]);
    if (start->slow > 1 && start->has_no_faults)
        return hive_error_set(error, -EINVAL,
                              "--slow works by injecting faults: leave it out, or --no-faults");
    if (start->hosts.count && start->programs.count)
        return hive_error_set(error, -EINVAL, "--bin works only on this machine: leave it out, or --hosts");
    int result = split_all(&start->queen_arguments, &node->queen_arguments, error);
    if (!result)
        result = split_all(&start->drone_arguments, &node->drone_arguments, error);
    return result ? result : words_split(start->ssh ? start->ssh : "ssh", &node->ssh, error);
}

static int start_cluster(const struct start *start, struct node_command_options *node, const char *own_name)
{
    struct hive_error error = {0};
    char *hive = start->hive ? hive_strdup(start->hive) : spawn_path_beside("hive");
    char *hivetop = spawn_path_beside("hivetop");
    node->hive = hive;
    node->is_foreign = start->hive != NULL;
    struct host_list hosts = {0};
    int result = spawn_check(hive, "--hive", &error);
    if (!result && start->hosts.count)
        result = host_list_read(&start->hosts, &node->ssh, &hosts, &error);
    if (!result && (start->has_top || start->has_tmux))
        result = spawn_check(hivetop, NULL, &error);
    if (!result && start->has_tmux)
        result = tmux_check(&error);
    int status = result ? fail(&error)
                 : start->is_detached || start->has_tmux || start->has_top
                     ? run_detached(start, &hosts, node, hivetop, own_name)
                     : run_cluster(start, &hosts, node, own_name, NULL);
    host_list_finish(&hosts);
    free(hive);
    free(hivetop);
    return status;
}

/* Backups are restored by hive, but users look for that here first. */
static int usage_error(const struct hive_command *command, int argc, char **argv, struct hive_error *error)
{
    bool wants_restore = argc > 1 && strcmp(argv[1], "restore") == 0;
    for (int i = 1; i < argc; i++)
        wants_restore |= strcmp(argv[i], "--restore") == 0 || strstr(argv[i], "--restore=") == argv[i];
    if (wants_restore)
        hive_error_set(error, -EINVAL,
                       "cannot restore a backup into its clusters: 'hive --queen --port 9000 --data-dir new "
                       "--restore FILE' starts a new cluster from one (see docs/operations.md)");
    return hive_options_usage_error(command, error);
}

static int start_run(const struct hive_command *command, int argc, char **argv)
{
    struct start start = {.queens = NOT_GIVEN, .drones = NOT_GIVEN, .log_level = HIVE_LOG_INFO};
    struct node_command_options node;
    struct hive_error error = {0};
    int result = hive_options_parse(command, argc, argv, &start, NULL, &error);
    if (result)
        return result < 0 ? usage_error(command, argc, argv, &error)
                          : hive_options_check_output(command, HIVE_EXIT_OK);
    int status = prepare(&start, &node, &error) ? hive_options_usage_error(command, &error)
                                                : start_cluster(&start, &node, argv[0]);
    hive_strings_finish(&node.queen_arguments);
    hive_strings_finish(&node.drone_arguments);
    hive_strings_finish(&node.ssh);
    hive_strings_finish(&start.hosts);
    hive_strings_finish(&start.programs);
    hive_strings_finish(&start.environment);
    hive_strings_finish(&start.queen_arguments);
    hive_strings_finish(&start.drone_arguments);
    return status;
}

/* ---- verbs ---- */

#define NODE_VERB(verb)                                                                                      \
    .name = verb, .synopsis = "NODE...", .options = verb_options, .arguments_min = 1, .arguments_max = -1,   \
    .run = node_run, .completion = "target"

#define LINK_VERB(verb, words, count)                                                                        \
    .name = verb, .synopsis = words, .options = link_options, .arguments_min = count,                        \
    .arguments_max = count, .run = link_run, .completion = "target"

#define TARGETS                                                                                              \
    "NODE is a node's name, or one of: leader, follower (any healthy voting follower), random (any node "    \
    "that this works on)."
#define MANY_TARGETS TARGETS " queens, drones and all mean several nodes."

#define LINKS                                                                                                \
    "A and B are node names, or one of: leader, follower, random, queens, drones, others, all; commas "      \
    "separate several. " FAULTS

#define FAULTS                                                                                               \
    "The nodes apply the fault themselves, so no root is needed. It lasts until 'launcher heal' or the end " \
    "of the cluster, also across restarts of a node. It does not apply to nodes that are added later."

static const struct hive_command verbs[] = {
    {.name = "add",
     .summary = "Add queens or drones to a running cluster",
     .synopsis = "queen|drone [N]",
     .completion = "queen|drone -",
     .description = "Returns once each new queen has joined the cluster, received its state and become a "
                    "voter. If that takes more than 15 seconds, it reports what the queen is waiting for.",
     .options = verb_options,
     .arguments_min = 1,
     .arguments_max = 2,
     .examples = "launcher add queen 2\n    Grow from 5 to 7 queens, so that three may fail\n",
     .run = add_run},
    {.name = "attach",
     .summary = "Follow a node's log, or bring a background cluster into this terminal",
     .synopsis = "[NODE]",
     .description = "With NODE: follows the node's log and reports when the node stops or starts; Ctrl-C "
                    "does not affect the node. Without NODE: shows the launcher's output as if it had been "
                    "started here; Ctrl-C or closing the terminal ends the cluster.",
     .options = attach_options,
     .arguments_max = 1,
     .run = attach_run,
     .completion = "node"},
    {.name = "chaos",
     .summary = "Inject random faults under load, and check that no promise was broken",
     .synopsis = "",
     .description =
         "Kills, pauses, stops, wipes and disconnects nodes, makes links slow and lossy, and "
         "transfers leadership. Each fault ends after a while, and at most a minority of the "
         "queens is down at a time. Meanwhile clients write and read, and record every response. "
         "At the end all faults are removed and every key is read once more. Then the checks run: "
         "is the history linearizable, are all acknowledged writes there, are the logs equal? "
         "Ctrl-C ends the run early; the checks still run.\n\nExit status 0: all checks passed. "
         "7: one failed. 1: a queen crashed, or the cluster did not recover. 8: the checks "
         "could not decide, for example because no fault was injected. 130: none failed after Ctrl-C.",
     .options = chaos_options,
     .examples =
         "launcher chaos --for 60s --every 3s\n    Inject faults for one minute\nlauncher chaos --kinds "
         "kill,cut --seed 42 --json\n    Two kinds of faults, with the same schedule each time\n",
     .run = chaos_run},
    {.name = "client",
     .summary = "Write again and again, and show what became of each write",
     .synopsis = "",
     .description =
         "Writes a number to the key 'client' twice a second. Each line shows an outcome: acknowledged (it "
         "is on a majority of the queens), refused (nothing was changed), or unknown (the answer was lost, "
         "so the write may or may not have been made). No write is repeated. With --at, it is sent to that "
         "queen, and from there to the leader that this queen knows.",
     .options = client_options,
     .examples =
         "launcher client --at q4\n    Watch both sides of a partition, each from a queen of its own\n",
     .run = client_run},
    {LINK_VERB("cut", "A B", 2), .summary = "Cut the link between two nodes",
     .description =
         "Packets are dropped silently: the sender gets a timeout, not \"connection refused\". " LINKS,
     .examples =
         "launcher cut leader queens\n    Watch the others elect a new leader, and the old one step "
         "down\nlauncher cut q1 q2 --one-way\n    q1 still receives from q2, but q2 gets nothing from q1\n"},
    {LINK_VERB("delay", "A B TIME", 3), .summary = "Delay the packets between two nodes",
     .description =
         "TIME is 50ms, or 50ms±10 for 40 to 60 milliseconds (also written 50ms+-10 or 50ms~10). It applies "
         "in each direction, so a round trip takes twice as long. 0 removes the delay. If a round trip "
         "between queens takes longer than the election timeout, there is no leader: start the cluster with "
         "a longer --election-timeout. " LINKS,
     .examples = "launcher delay queens queens 50ms±10\n    Simulate queens on three continents\n"},
    {.name = "events",
     .summary =
         "Show what happened, merged from all queens: votes, elections, and what was done to nodes and links",
     .synopsis = "",
     .description = "Queens remember some hundred events, but only until they are restarted.",
     .options = show_options,
     .run = events_run},
    {.name = "heal",
     .summary = "Remove faults from links",
     .synopsis = "[A [B]]",
     .description = "Without A and B: from all links. With A only: from all links of A.",
     .options = verb_options,
     .arguments_max = 2,
     .run = heal_run,
     .completion = "target"},
    {NODE_VERB("kill"), .summary = "Kill nodes (SIGKILL)",
     .description = "The node cannot shut down cleanly, and stays down until it is restarted. " MANY_TARGETS,
     .examples = "launcher kill leader\n    Watch the others elect a new one\n"},
    {.name = "lesson",
     .summary = "Learn about Raft in guided exercises on a live cluster",
     .synopsis = "[NAME]",
     .description = "Without NAME, lists the lessons. A lesson explains each step, runs it on a live "
                    "cluster, checks the result, and waits for Enter. It starts a cluster of its own and "
                    "ends it afterwards, unless --cluster is given.\n\nLessons are text files: NAME.lesson "
                    "in $XDG_DATA_HOME/hive/lessons (or ~/.local/share/hive/lessons), or installed with the "
                    "program. A NAME with a slash is a path. To write your own, see share/lessons/README.",
     .options = lesson_options,
     .completion = "lesson -",
     .arguments_max = 1,
     .examples = "launcher lesson leader-crash\n    Kill a leader, and see why nothing is lost\nlauncher "
                 "lesson ./mine.lesson --auto\n    Run your own lesson without pauses\n",
     .run = lesson_run},
    {.name = "links",
     .summary = "Show the faults on links between nodes",
     .synopsis = "",
     .options = show_options,
     .run = links_run},
    {.name = "logs",
     .summary = "Show the logs of all nodes, merged by time",
     .synopsis = "[NODE...]",
     .description = "Each line starts with the name of its node; 'launcher' is the launcher of a background "
                    "cluster. Also works on a cluster that has ended but was kept.",
     .options = logs_options,
     .arguments_max = -1,
     .examples = "launcher logs -f\n    Follow all logs\nlauncher logs q1 q2 --since 1m\n    The last minute "
                 "of two queens\n",
     .run = logs_run,
     .completion = "node"},
    {LINK_VERB("lose", "A B PERCENT", 3), .summary = "Drop a percentage of the packets between two nodes",
     .description = "Each packet is lost with this probability, and sent again as TCP would: after 200 ms, "
                    "then after twice as long each time. 0% removes the fault. " LINKS,
     .examples = "launcher lose follower queens 10%\n    Simulate a bad cable\n"},
    {.name = "partition",
     .summary = "Separate some nodes from all others",
     .synopsis = "NODE[,NODE]...",
     .description = "Cuts every link between the named nodes and the rest of the cluster, in one step. Links "
                    "within each side stay as they are, so a second partition splits a side again. NODE is a "
                    "node's name, or one of: leader, follower, random, queens, drones. " FAULTS,
     .options = verb_options,
     .arguments_min = 1,
     .arguments_max = 1,
     .examples = "launcher partition q1,q2\n    Of five queens, the other three elect a leader\nlauncher "
                 "partition leader,d1\n    A deposed leader, and a drone that follows it\n",
     .run = link_run,
     .completion = "target"},
    {NODE_VERB("pause"), .summary = "Pause nodes (SIGSTOP)",
     .description = "To the other nodes, a paused node looks unreachable: its connections stay open, but it "
                    "sends nothing. It can be resumed, stopped or killed. " MANY_TARGETS},
    {.name = "prune",
     .summary = "Remove the files of clusters that are not running",
     .synopsis = "[CLUSTER...]",
     .description = "Without CLUSTER and --all, removes only unnamed clusters whose launcher died. Clusters "
                    "kept under a name are removed, with their data, only if they are named here or --all is "
                    "given, and after a confirmation. A running cluster is never touched. Data on other "
                    "hosts (--hosts) is not removed: its directories are printed.",
     .options = prune_options,
     .arguments_max = -1,
     .run = prune_run,
     .completion = "cluster"},
    {.name = "ps",
     .known_as = "list",
     .summary = "List all clusters: running, ended, or with a dead launcher",
     .synopsis = "",
     .options = ps_options,
     .run = ps_run},
    {.name = "remove",
     .known_as = "delete",
     .summary = "Permanently remove a node from a running cluster",
     .synopsis = "NODE",
     .description =
         "A queen is first removed from the cluster's members, which needs a majority. This is refused if it "
         "would cost the majority. Then the node is stopped, and its data and log are deleted; on another "
         "host (--hosts), its data remains. " TARGETS,
     .options = force_options,
     .arguments_min = 1,
     .arguments_max = 1,
     .run = remove_run,
     .completion = "target"},
    {NODE_VERB("restart"), .summary = "Restart nodes, or start those that are down",
     .description = "A node keeps its address and data. " MANY_TARGETS},
    {NODE_VERB("resume"), .known_as = "continue unpause", .summary = "Resume paused nodes (SIGCONT)",
     .description =
         "NODE is a name, random, queens, drones or all. (A paused queen is neither leader nor follower.)"},
    {.name = "slow",
     .summary = "Slow motion: elections in seconds, and heartbeats that one can count",
     .synopsis = "[FACTOR|off]",
     .completion = "off",
     .description =
         "All timeouts, the interval of the heartbeats, and the time of messages between queens are "
         "FACTOR times as long; default 20. The cluster works as before, only slower. 'off' returns to "
         "normal speed.",
     .options = verb_options,
     .arguments_max = 1,
     .examples =
         "launcher slow && launcher pause leader\n    Watch an election in hivetop\nlauncher slow off\n    "
         "Return to normal speed\n",
     .run = slow_run},
    {.name = "split-vote",
     .summary = "Make an election fail on purpose: all queens ask for votes at the same moment",
     .synopsis = "",
     .description =
         "Pauses the leader after all others got the same election timeout. So each of them votes for "
         "itself, and nobody wins. After that, timeouts are random again, and somebody does. Then the old "
         "leader is resumed. Runs in slow motion, so that it can be watched in hivetop.",
     .options = verb_options,
     .run = split_vote_run},
    {.name = "status",
     .summary = "Show a cluster, its nodes, and the faults on links",
     .synopsis = "",
     .description = "Also works on a cluster that has ended or whose launcher died: it then shows the last "
                    "known state of each node, and exits with status 3.",
     .options = status_options,
     .run = status_run},
    {.name = "stop",
     .summary = "Stop a node or the whole cluster",
     .synopsis = "[NODE]",
     .description =
         "Sends SIGTERM, and SIGKILL if the node is still running after 5 seconds. The node stays down until "
         "it is restarted. Without NODE, the whole cluster ends, drones first, and its data is deleted "
         "unless it has a --name. " MANY_TARGETS,
     .options = verb_options,
     .arguments_max = 1,
     .examples =
         "launcher stop d1\n    Stop one drone\nlauncher stop --cluster lab\n    End the cluster named lab\n",
     .completion = "target",
     .run = stop_run},
    {.name = "wipe",
     .summary = "Stop a node, delete its data, and start it again",
     .synopsis = "NODE",
     .description = "A queen that lost its data rejoins as a new member: it replaces its old entry, and the "
                    "leader sends it the state. This is refused if it would cost the majority. " TARGETS,
     .options = force_options,
     .arguments_min = 1,
     .arguments_max = 1,
     .run = node_run,
     .completion = "target"},
    {.name = "why",
     .summary = "Explain the last election: what led to it, and who voted for whom",
     .synopsis = "[TERM]",
     .description =
         "Shows the chain of causes in the order of time, from the events of all queens. With TERM, "
         "explains the election of that term; otherwise the one of the present leader, or, without a "
         "leader, the last attempt.",
     .options = show_options,
     .arguments_max = 1,
     .examples = "launcher kill leader && launcher why\n    Why there is a new leader\n",
     .run = why_run},
    {0},
};

static const struct hive_command launcher = {
    .name = "launcher",
    .summary = "Run a cluster of queens and drones, on this machine or on others",
    .synopsis = "",
    .description =
        "Starts the nodes, monitors them, and stops them all when it ends: in order on Ctrl-C, at once on a "
        "second Ctrl-C or if the launcher is killed. A node that dies is reported and stays down until "
        "'launcher restart'.\n\nThe files of a cluster are in $XDG_STATE_HOME/hive/NAME (or "
        "~/.local/state/hive/NAME): its description cluster.json, control socket, token, logs and data. They "
        "are deleted when the cluster ends, unless it was started with --name.",
    .options = start_options,
    .verbs = verbs,
    .examples =
        "launcher\n    Run 5 queens and 3 drones until Ctrl-C\nlauncher --queens 3 --drones 10 --top\n    "
        "Fewer queens, more drones, shown in hivetop\nlauncher --tmux\n    hivetop, and each node's log in a "
        "tmux pane\nlauncher --detach && launcher logs -f\n    Run in the background; 'launcher stop' ends "
        "it\nlauncher --name lab\n    Keep the cluster's data, and continue with it next time\n",
    .see_also = "hive(1), hivetop(1)",
    .environment = "HIVE_CLUSTER\n    The cluster that verbs use, as with --cluster\n" HIVE_COMMON_ENVIRONMENT
                   "XDG_DATA_HOME\n    Where your own lessons are; default: ~/.local/share\n",
    .files = HIVE_CLUSTER_FILES "$XDG_DATA_HOME/hive/lessons/NAME.lesson\n    Your own lessons\n",
    .offer = lesson_offer,
    .run = start_run,
};

int main(int argc, char **argv)
{
    struct hive_error error = {0};
    int status;
    hive_process_begin();
    if (remote_main(argc, argv, &status))
        return status;
    hive_options_accept_help(argc, argv);
    if (argc < 2 || argv[1][0] == '-')
        return start_run(&launcher, argc, argv);
    const struct hive_command *verb = hive_options_find_verb(&launcher, argv[1], &error);
    if (!verb)
        return usage_error(&launcher, argc, argv, &error);
    status = hive_options_check_output(verb, verb->run(verb, argc - 1, argv + 1));
    if (status == 128 + SIGINT)
        hive_process_end_by_interrupt();
    return status;
}
