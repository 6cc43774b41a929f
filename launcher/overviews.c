/* The short help of the launcher, and of its long verbs. */
#include "overviews.h"

static const struct overview_row commands[] = {
    {"launcher --top", "Start a cluster, and watch it in hivetop"},
    {"launcher --detach", "Start one in the background"},
    {"launcher kill leader", "Make the others elect a new leader"},
    {"launcher why", "Explain that election"},
    {"launcher restart q1", "Start the queen q1 again"},
    {"launcher lesson", "List the guided exercises on Raft"},
    {"launcher stop", "End the cluster"},
    {0},
};

static const struct overview_row options_of_start[] = {
    {"queens", "Number of queens, the Raft servers (5)"},
    {"drones", "Number of drones, which run programs (3)"},
    {"name", "Keep the cluster's data, and continue with it later"},
    {"top", "Open hivetop in this terminal"},
    {"detach", "Run in the background until 'launcher stop'"},
    {"slow", "Slow motion: elections take seconds"},
    {"apply", "Start the application in FILE"},
    {"system", "What to run: hive (the default) or etcd"},
    {"replica", "Run your own Raft program instead of queens"},
    {"hosts", "Run the nodes on these hosts, through ssh"},
    {0},
};

static const struct overview_row options_of_run[] = {
    {"queens", "Number of queens (5)"},
    {"drones", "Number of drones (3)"},
    {"system", "What to run: hive (the default) or etcd"},
    {"chaos", "Inject random faults while the command runs"},
    {"seed", "Repeat the faults of an earlier run"},
    {"artifacts", "Where the files of a failed run are kept"},
    {0},
};

const struct overview launcher_overviews[] = {
    {.command = "launcher",
     .description = "Without a verb, starts a cluster and runs it until Ctrl-C. Its data is deleted at the "
                    "end, unless it has a --name. 'hive' stores keys and runs programs in it.",
     .commands = commands,
     .options = options_of_start},
    {.command = "launcher run", .options = options_of_run},
    {.command = "launcher start", .options = options_of_start},
    {0},
};
