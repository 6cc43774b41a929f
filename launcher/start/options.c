/* The table of the options, and the checks that concern several of them. */
#include "start/options.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "client/control.h"
#include "hive/log.h"
#include "options/words.h"
#include "replicas/protocol.h"
#include "reports/load.h"
#include "start/kept_options.h"
#include "start/system_options.h"

#define AT(field) .offset = offsetof(struct start, field)
#define NODES     "Nodes"
#define SYSTEMS   "Other systems"
#define HOSTS     "Other hosts"

static const char *const load_levels[] = {"off=0", "light=20", "heavy=1000", NULL};
_Static_assert(LOAD_LIGHT == 20 && LOAD_HEAVY == 1000, "the levels and the help have these numbers");

const struct hive_option start_options[] = {
    {"queens", 'q', HIVE_OPTION_INT, AT(queens), .argument = "N", .min = 1, .max = HIVE_QUEENS,
     .help = "Number of queens (the Raft servers); default 5"},
    {"drones", 'd', HIVE_OPTION_INT, AT(drones), .argument = "M", .min = 0, .max = HIVE_NODES - HIVE_QUEENS,
     .help = "Number of drones (workers); default 3"},
    {"name", 'n', HIVE_OPTION_STRING, AT(name), .argument = "NAME", .completion = "cluster",
     .help = "Give the cluster a name, and keep its data and the options for its nodes; if it exists, "
             "continue with them. Options given now win. Default: hive-a, hive-b, …, deleted at the end"},
    {"forget", 0, HIVE_OPTION_LIST, AT(forgotten), .argument = "OPTION", .completion = "all",
     .help = "With --name: drop these kept options, such as env,hive; or all"},
    {"restore", 0, HIVE_OPTION_STRING, AT(backup), .argument = "BACKUP", .completion = "file",
     .help = "Start a new cluster from a folder of 'hive backup', or a file of 'hive snapshot save'"},
    {"apply", 0, HIVE_OPTION_STRING, AT(application), .argument = "FILE", .completion = "file",
     .help = "Start the application in FILE, as 'hive apply' does. If it fails, the cluster stays in the "
             "background, with the logs"},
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
     .implied = SLOW_DEFAULT, .unit = "times",
     .help = "Slow motion once the cluster is ready: elections take seconds, and heartbeats can be counted; "
             "default 20 times as slow. See also 'launcher slow'"},
    {"load", 0, HIVE_OPTION_INT, AT(load_rate), .argument = "[RATE]", .min = 0, .max = LOAD_MAX,
     .implied = LOAD_LIGHT, .choices = load_levels,
     .help = "Write to the cluster, RATE times a second, or light (20, the default) or heavy (1000). See "
             "also 'launcher load'"},
    {"no-faults", 0, HIVE_OPTION_FLAG, AT(has_no_faults), .group = NODES,
     .help = "Start the nodes without --enable-faults: their links then cannot be cut. Needed for old "
             "versions that lack that option"},
    {"system", 0, HIVE_OPTION_STRING, AT(system_name), .argument = "NAME", .completion = "hive|etcd",
     .group = SYSTEMS,
     .help = "What to run: hive (the default) or etcd. The options for queens then apply to etcd's members, "
             "with etcd's own timeouts and ports from 2379"},
    {"etcd", 0, HIVE_OPTION_STRING, AT(etcd), .argument = "PATH", .completion = "file", .group = SYSTEMS,
     .help = "Run this etcd program, version 3.4 or later; default: the one on PATH"},
    {"replica", 0, HIVE_OPTION_STRING, AT(replica), .argument = "COMMAND", .completion = "file",
     .group = SYSTEMS,
     .help = "Run copies of your own Raft program instead of queens, and relay their messages: ./my-raft, "
             "'python3 raft.py', or the folder of the Go lab of 6.5840"},
    {"protocol", 0, HIVE_OPTION_STRING, AT(protocol), .argument = "NAME", .completion = "udp|maelstrom",
     .group = SYSTEMS,
     .help = "What the replica speaks: udp (JSON in datagrams; the default) or maelstrom (lin-kv)"},
    {"first-id", 0, HIVE_OPTION_STRING, AT(first_id), .argument = "N", .completion = "0|1", .group = SYSTEMS,
     .help = "With --protocol maelstrom: 0 numbers the replicas from n0; default 1"},
    {"replica-dir", 0, HIVE_OPTION_STRING, AT(replica_directory), .argument = "DIR", .completion = "file",
     .group = SYSTEMS, .help = "Where the replica's relative paths begin; default: the current directory"},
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

static int split_all(const struct hive_strings *texts, struct hive_strings *words, struct hive_error *error)
{
    int result = 0;
    for (size_t i = 0; i < texts->count && !result; i++)
        result = words_split(texts->items[i], words, error);
    return result;
}

static const char *protocol_of(const struct start *start)
{
    if (start->first_id && strcmp(start->first_id, "0") == 0)
        return PROTOCOL_FROM_N0;
    return start->protocol ? start->protocol : "udp";
}

int start_prepare(struct start *start, struct hive_error *error)
{
    struct node_command_options *node = &start->node;
    if (start->replica && !start->replica_directory)
        start->replica_directory = "."; /* kept with the command */
    if (kept_options_load(start, error) || system_options_choose(start, error))
        return -EINVAL;
    *node = (struct node_command_options){
        .election_timeout = start->election_timeout,
        .heartbeat_ms = start->heartbeat_ms,
        .log_level = hive_log_level_names[start->log_level == NOT_GIVEN ? HIVE_LOG_INFO : start->log_level],
        .environment = start->environment,
        .withholds = start->sys->withholds,
        .protocol = protocol_of(start),
        .origin = start->replica_directory ? start->replica_directory : ".",
        .backup = start->backup,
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

void start_finish(struct start *start)
{
    hive_strings_finish(&start->node.queen_arguments);
    hive_strings_finish(&start->node.drone_arguments);
    hive_strings_finish(&start->node.ssh);
    hive_strings_finish(&start->hosts);
    hive_strings_finish(&start->programs);
    hive_strings_finish(&start->environment);
    hive_strings_finish(&start->queen_arguments);
    hive_strings_finish(&start->drone_arguments);
    hive_strings_finish(&start->forgotten);
    words_free(start->kept.items);
}
