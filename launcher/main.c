/* The command line. Help, man page and completions are generated from the tables. */
#include <errno.h>
#include <signal.h>
#include <string.h>

#include "chaos/chaos.h"
#include "check/check.h"
#include "hive/process.h"
#include "hosts/remote.h"
#include "lessons/lesson.h"
#include "overviews.h"
#include "replicas/node.h"
#include "run/run.h"
#include "start/options.h"
#include "start/start.h"
#include "start/top_verb.h"
#include "verbs/client.h"
#include "verbs/verbs.h"

#define NODE_VERB(verb)                                                                                      \
    .name = verb, .synopsis = "NODE...", .options = verb_options, .arguments_min = 1, .arguments_max = -1,   \
    .run = verb_run, .completion = "target"

#define LINK_VERB(verb, words, count)                                                                        \
    .name = verb, .synopsis = words, .options = link_options, .arguments_min = count,                        \
    .arguments_max = count, .run = verb_run, .completion = "target"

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

/* A verb that runs with verb_run also needs a row in `actions` of verbs/verbs.c. */
static const struct hive_command verbs[] = {
    {.name = "add",
     .summary = "Add queens or drones to a running cluster",
     .synopsis = "queen|drone [N]",
     .completion = "queen|drone -",
     .description = "Returns once each new queen has joined the cluster, received its state and become a "
                    "voter. If that takes more than 15 seconds, it reports what the queen is waiting for. "
                    "For etcd, write 'member'.",
     .options = verb_options,
     .arguments_min = 1,
     .arguments_max = 2,
     .examples = "launcher add queen 2\n    Grow from 5 to 7 queens, to survive three failures\n",
     .run = verb_run},
    {.name = "attach",
     .summary = "Follow a node's log, or bring a background cluster into this terminal",
     .synopsis = "[NODE]",
     .description = "With NODE: follows the node's log and reports when the node stops or starts; Ctrl-C "
                    "does not affect the node. Without NODE: shows the launcher's output as if it had been "
                    "started here; Ctrl-C or closing the terminal ends the cluster.",
     .options = attach_options,
     .arguments_max = 1,
     .run = verb_run,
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
         "could not decide, for example because no fault was injected, or no write was acknowledged "
         "after the first one. 130: none failed after Ctrl-C.",
     .options = chaos_options,
     .examples =
         "launcher chaos --for 60s --every 3s\n    Inject faults for one minute\nlauncher chaos --kinds "
         "kill,cut --seed 42 --json\n    Two kinds of faults, with the same schedule each time\n",
     .run = chaos_run},
    {.name = "check",
     .summary = "Test your own Raft replica with faults, and explain what it does wrong",
     .synopsis = "PROGRAM...",
     .description =
         "Runs five copies of the program through scenarios, such as a killed leader or repeated votes, and "
         "checks what clients saw. PROGRAM is a file, a command line in quotes, or its words after '--'; or "
         "the folder of the Go lab of MIT's 6.5840 or 6.824. The "
         "page your-raft.md of the manual lists the scenarios.\n\nExit status 0: none failed. 7: a rule was "
         "broken. 1: a replica crashed, or there was no progress. 8, only with --strict: a scenario was not "
         "tested, or a lab got any warning of a breach: about terms, timers, commits or an old snapshot.",
     .options = check_options,
     .arguments_min = 1,
     .arguments_max = -1,
     .completion = "file",
     .examples =
         "launcher check ./my-raft\n    Run all scenarios\nlauncher check --protocol maelstrom --only "
         "deposed-read 'ruby raft.rb'\n    One scenario, with messages on standard input and output\n"
         "launcher check src/raft1 --keeps-state\n    A solution of the Go lab, also with restarts\n",
     .run = check_run},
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
         "a longer --election-timeout. That option also raises the limit of 1s for a --one-way delay, above "
         "which the other queen cannot connect. A drone cannot register behind a delay of 500ms or more, and "
         "a snapshot fails behind one of 15s; no option raises these limits. " LINKS,
     .examples = "launcher delay queens queens 50ms±10\n    Simulate queens on three continents\n"},
    {.name = "env",
     .summary = "Print the variables by which programs find the cluster",
     .synopsis = "",
     .description = "They are those of 'launcher run', as commands for the shell.",
     .options = show_options,
     .examples = "eval \"$(launcher env)\"\n    Use the cluster from this shell\n",
     .run = verb_run},
    {.name = "events",
     .summary = "Show what happened: votes, elections, faults, and the starts and moves of services",
     .synopsis = "",
     .description = "Queens remember some hundred events, but only until they are restarted.",
     .options = show_options,
     .run = verb_run},
    {.name = "heal",
     .summary = "Remove faults from links",
     .synopsis = "[A [B]]",
     .description = "Without A and B: from all links. With A only: from all links of A.",
     .options = verb_options,
     .arguments_max = 2,
     .run = verb_run,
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
     .run = verb_run},
    {.name = "load",
     .summary = "Write to the cluster at a steady rate, and measure what a client sees",
     .synopsis = "[off|light|heavy|RATE]",
     .completion = "off|light|heavy",
     .description = "The launcher writes 100 keys under launcher-load/ in turn, RATE times a second. Light, "
                    "the default, is 20, and heavy is 1000. hivetop and 'launcher status' show writes per "
                    "second, latency, refused and unknown writes, and the gap at the last failover.",
     .options = verb_options,
     .arguments_max = 1,
     .examples = "launcher load heavy && launcher pause follower\n    Watch it fall behind in hivetop\n",
     .run = verb_run},
    {.name = "logs",
     .summary = "Show the logs of all nodes, merged by time",
     .synopsis = "[NODE...]",
     .description = "Each line starts with the name of its node; 'launcher' is the launcher of a background "
                    "cluster. Also works on a cluster that has ended but was kept.",
     .options = logs_options,
     .arguments_max = -1,
     .examples = "launcher logs -f\n    Follow all logs\nlauncher logs q1 q2 --since 1m\n    The last minute "
                 "of two queens\n",
     .run = verb_run,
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
     .run = verb_run,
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
     .run = verb_run,
     .completion = "cluster"},
    {.name = "ps",
     .known_as = "list",
     .summary = "List all clusters: running, ended, or with a dead launcher",
     .synopsis = "",
     .options = ps_options,
     .run = verb_run},
    {.name = "remove",
     .summary = "Permanently remove a node from a running cluster",
     .synopsis = "NODE",
     .description =
         "A queen is first removed from the cluster's members, which needs a majority. This is refused if it "
         "would cost the majority. Then the node is stopped, and its data and log are deleted; on another "
         "host (--hosts), its data remains. A local drone with data of services needs --force. " TARGETS,
     .options = force_options,
     .arguments_min = 1,
     .arguments_max = 1,
     .run = verb_run,
     .completion = "target"},
    {NODE_VERB("restart"), .summary = "Restart nodes, or start those that are down",
     .description = "A node keeps its address and data. " MANY_TARGETS},
    {NODE_VERB("resume"), .known_as = "continue unpause", .summary = "Resume paused nodes (SIGCONT)",
     .description =
         "NODE is a name, random, queens, drones or all. (A paused queen is neither leader nor follower.)"},
    {.name = "run",
     .known_as = "exec test",
     .summary = "Run a command with a cluster of its own, for example a test suite",
     .synopsis = "-- COMMAND [ARGUMENT...]",
     .description =
         "Starts a cluster on free ports, runs the command, and then stops the cluster and all processes "
         "that the command has left. hive and launcher in the command use that cluster. For other programs, "
         "HIVE_CONNECT has the addresses of the queens, HIVE_URL the URL of the first one, HIVE_TOKEN the "
         "token, and HIVE_CLUSTER the name. With --system etcd, ETCDCTL_ENDPOINTS has the addresses.\n\n"
         "The exit status is that of the command; 128 + N after signal "
         "N, 127 if it was not found, 126 if it cannot be run. Unless it is 0, the logs, the seed and a "
         "recording for hivetop are kept, and their place is printed.",
     .options = run_options,
     .arguments_min = 1,
     .arguments_max = -1,
     .program_argument = 1,
     .completion = "command file",
     .examples = "launcher run -- make test\n    Test against a new cluster\nlauncher run --chaos --seed 7 "
                 "-- pytest\n    The same while queens and links fail\n",
     .run = run_main},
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
     .run = verb_run},
    {.name = "split-vote",
     .summary = "Make an election fail on purpose: all queens ask for votes at the same moment",
     .synopsis = "",
     .description =
         "Pauses the leader after all others got the same election timeout. So each of them votes for "
         "itself, and nobody wins. After that, timeouts are random again, and somebody does. Then the old "
         "leader is resumed. Runs in slow motion, so that it can be watched in hivetop.",
     .options = verb_options,
     .run = verb_run},
    {.name = "start",
     .known_as = "up create",
     .summary = "Start a cluster, as without a verb",
     .synopsis = "",
     .description = "'launcher restart NODE' starts a node that is down.",
     .options = start_options,
     .run = start_run},
    {.name = "status",
     .summary = "Show a cluster, its nodes, and the faults on links",
     .synopsis = "",
     .description = "Also works on a cluster that has ended or whose launcher died: it then shows the last "
                    "known state of each node, and exits with status 3.",
     .options = status_options,
     .run = verb_run},
    {.name = "stop",
     .summary = "Stop a node or the whole cluster",
     .synopsis = "[NODE]",
     .description =
         "Sends SIGTERM, and SIGKILL if the node is still running after 5 seconds. A drone of a named "
         "cluster gets more time, so that its programs have their whole grace period. The node stays down "
         "until it is restarted. Without NODE, the whole cluster ends, drones first, and its data is deleted "
         "unless it has a --name. The programs of a drone that was killed are then stopped, too. Warns if a "
         "program with data was killed, or if it is unknown whether a program has ended. " MANY_TARGETS,
     .options = verb_options,
     .arguments_max = 1,
     .examples =
         "launcher stop d1\n    Stop one drone\nlauncher stop --cluster lab\n    End the cluster named lab\n",
     .completion = "target",
     .run = verb_run},
    {.name = "time-out",
     .summary = "Make queens start an election at once",
     .synopsis = "QUEEN...",
     .description =
         "Each queen starts the next term, votes for itself, and requests votes. It skips the pre-vote, and "
         "the others judge it only by term, vote and log, even while they have a leader. Unlike 'launcher "
         "transfer', this needs no leader, and the queen can lose. The command does not wait for the result: "
         "'launcher why' shows it.\n\nQUEEN is a name, follower or random. The word queens means all queens "
         "that run and have a vote, except the leader. Several queens time out at the same moment. Queens "
         "with --read-lease refuse, because leases rely on the timeouts.\n\nExit status 8: only some of the "
         "queens were timed out.",
     .options = verb_options,
     .arguments_min = 1,
     .arguments_max = -1,
     .examples = "launcher time-out follower && launcher why\n    A follower takes the leadership\nlauncher "
                 "slow && launcher time-out queens\n    Four followers split the votes\n",
     .run = verb_run,
     .completion = "target"},
    {.name = "top",
     .known_as = "dashboard watch",
     .summary = "Show the cluster in hivetop; if none is running, start one",
     .synopsis = "",
     .description = "To choose the size of a new cluster, write 'launcher --top --queens 3'.",
     .options = top_verb_options,
     .run = top_verb_run},
    {.name = "transfer",
     .summary = "Hand the leadership to another node",
     .synopsis = "[NODE]",
     .description = "Without NODE: to any follower.",
     .options = verb_options,
     .arguments_max = 1,
     .run = verb_run,
     .completion = "target"},
    {.name = "wipe",
     .summary = "Stop a node, delete its data, and start it again",
     .synopsis = "NODE",
     .description = "A queen that lost its data rejoins as a new member: it replaces its old entry, and the "
                    "leader sends it the state. This is refused if it would cost the majority. " TARGETS,
     .options = force_options,
     .arguments_min = 1,
     .arguments_max = 1,
     .run = verb_run,
     .completion = "target"},
    {.name = "why",
     .summary = "Explain the last election: what led to it, and who voted for whom",
     .synopsis = "[TERM]",
     .description =
         "Shows the chain of causes in the order of time, from the events of all queens. With TERM, "
         "explains the election of that term; otherwise the one of the present leader, or, without a "
         "leader, the last attempt.",
     .options = why_options,
     .arguments_max = 1,
     .examples = "launcher kill leader && launcher why\n    Why there is a new leader\n",
     .run = verb_run},
    {0},
};

static const struct hive_command launcher = {
    .name = "launcher",
    .summary = "Run a cluster of queens and drones, on this machine or on others",
    .synopsis = "",
    .description =
        "Starts the nodes, monitors them, and stops them all when it ends: in order on Ctrl-C, at once on a "
        "second Ctrl-C or if the launcher is killed. A node that dies is reported and stays down until "
        "'launcher restart'. On a terminal, Enter opens hivetop.\n\nThe files of a cluster are in "
        "$XDG_STATE_HOME/hive/NAME (or "
        "~/.local/state/hive/NAME): its description cluster.json, control socket, token, logs and data. They "
        "are deleted when the cluster ends, unless it was started with --name.",
    .options = start_options,
    .verbs = verbs,
    .examples =
        "launcher\n    Run 5 queens and 3 drones until Ctrl-C\nlauncher --queens 3 --drones 10 --top\n    "
        "Fewer queens, more drones, shown in hivetop\nlauncher --tmux\n    hivetop, and each node's log in a "
        "tmux pane\nlauncher --detach && launcher logs -f\n    Run in the background; 'launcher stop' ends "
        "it\nlauncher --name lab\n    Keep the cluster's data, and continue with it next time\n"
        "launcher --system etcd --top\n    Five members of etcd instead\n",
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
    options_overviews = launcher_overviews;
    if (remote_main(argc, argv, &status))
        return status;
    replica_node_main(argc, argv);
    run_options_init();
    hive_options_accept_help(argc, argv);
    if (argc < 2 || argv[1][0] == '-')
        return start_run(&launcher, argc, argv);
    const struct hive_command *verb = hive_options_find_verb(&launcher, argv[1], &error);
    if (!verb && strcmp(argv[1], "restore") == 0)
        hive_error_set(&error, -EINVAL,
                       "a cluster starts from a backup with 'launcher --restore FILE'. If it has, did you "
                       "mean 'hive restore'?");
    if (!verb)
        return hive_options_usage_error(&launcher, &error);
    if (verb->run == start_run) {
        argv[1] = argv[0]; /* messages repeat the name of the program */
        return start_run(verb, argc - 1, argv + 1);
    }
    hive_process_fork_if_init();
    status = hive_options_check_output(verb, verb->run(verb, argc - 1, argv + 1));
    if (status == 128 + SIGINT)
        hive_process_end_by_interrupt();
    return status;
}
