/* The short help of hivetop. */
#include "overviews.h"

static const struct overview_row commands[] = {
    {"hivetop", "Watch the cluster on this machine"},
    {"launcher --top", "Start a cluster, and watch it"},
    {"hivetop 10.0.0.7:8080", "Watch a cluster on other machines"},
    {"hivetop 127.0.0.1:2379", "Watch etcd"},
    {0},
};

static const struct overview_row options[] = {
    {"cluster", "Watch this cluster, if several run on this machine"},
    {"interval", "Poll the nodes at this interval (500ms)"},
    {"readonly", "Disable all keys that change the cluster"},
    {"once", "Print one frame as plain text, and exit"},
    {"json", "The same as JSON"},
    {"record", "Record everything to a new FILE"},
    {"replay", "Play a recording"},
    {0},
};

const struct overview hivetop_overviews[] = {
    {.command = "hivetop",
     .description = "Shows how the cluster is, what each node does, and what happened: elections, crashes "
                    "and restarts.\n\n"
                    "The arrow keys select a node. K kills it, P pauses it, and R restarts it. v shows the "
                    "last election, l the logs, and t the tasks. ? lists all keys, and q quits.",
     .commands = commands,
     .options = options},
    {0},
};
