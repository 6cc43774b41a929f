/* The short help of hive, and of its long verbs. */
#include "cli/overviews.h"

static const struct overview_row hive_commands[] = {
    {"hive status", "Show queens and drones"},
    {"hive put colour blue", "Write a key"},
    {"hive get colour", "Read it"},
    {"hive run -w -- uptime", "Run a program on a drone, and print its output"},
    {"hive apply app.yaml", "Start or update an application"},
    {"hive tasks", "List what runs"},
    {"hive logs -f web", "Follow the output of the service web"},
    {0},
};

static const struct overview_row hive_options[] = {
    {"queen", "Run a queen"},
    {"queen-list", "The queens that form a new cluster"},
    {"queen-host", "Run a drone, and register it with this queen"},
    {"allow", "Let the drone run programs or containers"},
    {"port", "Listen on this port (queen: 8080, drone: 5001)"},
    {"data-dir", "Where the node keeps its data"},
    {"token", "Join other machines; 'hive token' prints it"},
    {0},
};

static const struct overview_row run_options[] = {
    {"wait", "Print the output, and exit with its exit code"},
    {"name", "A name for 'hive logs' and 'hive stop'"},
    {"env", "Set an environment variable"},
    {"copy", "Send a local file or directory along"},
    {"image", "Run a container of this image"},
    {"replicas", "Run a service of N instances"},
    {"restart", "When to run the program again (never)"},
    {"port", "Choose a free port, and pass it in $PORT_NAME"},
    {"publish", "Forward this port to the ready instances"},
    {"check-http", "The program is healthy while this path answers"},
    {"data", "Give it a lasting directory, $HIVE_DATA"},
    {"memory", "Reserve and limit memory: 512M, 2G"},
    {"schedule", "Run it at these times, as in '0 3 * * *'"},
    {0},
};

static const struct overview_row update_options[] = {
    {"wait", "Wait until all instances are replaced"},
    {"env", "Add or change an environment variable"},
    {"copy", "Add or replace a file or directory"},
    {"image", "Run a container of this image"},
    {"memory", "Reserve and limit memory: 512M, 2G"},
    {"unset", "Remove an option, as in '--unset memory'"},
    {"file", "Take the whole description from FILE, as JSON"},
    {0},
};

static const struct overview_row data_commands[] = {
    {"hive data", "List every copy, with size and condition"},
    {"hive data move NAME DRONE", "Move an instance with its data"},
    {"hive data save NAME FILE", "Back up; the instance is down meanwhile"},
    {"hive data restore NAME FILE", "Restart the instance on a backup"},
    {"hive data adopt NAME DRONE", "Make another copy the current one"},
    {"hive data discard NAME DRONE", "Delete a copy that is not the current one"},
    {"hive data delete NAME", "Delete data that no instance uses"},
    {"hive data confirm", "Let a restored cluster create new data"},
    {0},
};

const struct overview cli_overviews[] = {
    {.command = "hive",
     .description = "Queens replicate keys and tasks, and drones run the tasks. 'launcher --top' starts "
                    "a whole cluster, and shows it. Verbs use the cluster on this machine, or the one at "
                    "--connect HOST:PORT; with --json they print JSON.",
     .commands = hive_commands,
     .options = hive_options},
    {.command = "hive data",
     .description = "Each instance of a service with --data has a directory on its drone, with a NAME such "
                    "as redis.1. It stays when the service is stopped, and the next service with that name "
                    "and application gets it. See docs/data.md.",
     .commands = data_commands},
    {.command = "hive lock",
     .description = "Waits until nobody else holds the lock, runs COMMAND, releases the lock, and exits with "
                    "the status of COMMAND. If this machine fails, the lock is released after --ttl. If the "
                    "lock may be lost, COMMAND is stopped, and the exit status is 125.\n\n"
                    "COMMAND finds a number in $HIVE_FENCE, which is higher for each holder. Storage that "
                    "refuses lower numbers is safe from a holder that was frozen."},
    {.command = "hive members",
     .description = "Without arguments, lists the members. 'add' adds a queen that was started with "
                    "--standby, and 'promote' gives a learner a vote. 'remove' removes a member, running or "
                    "not. 'transfer' makes another queen the leader. 'init' forms a new cluster of queens "
                    "that were all started with --join.\n\n"
                    "A member is given by its id or address, or in a local cluster its name, such as q2."},
    {.command = "hive run",
     .description = "Runs PROGRAM without a shell, in an empty directory on a drone, and prints the task's "
                    "id. Options after PROGRAM are passed to it. The drone needs --allow exec, as those of "
                    "the launcher have, or --allow container.",
     .options = run_options},
    {.command = "hive update",
     .description = "Changes the program of a service or schedule, the options of 'hive run' that describe "
                    "it, or both. What is not given stays as it is. If a new instance fails three times, the "
                    "service returns to its last good revision.",
     .options = update_options},
    {.command = "hive watch",
     .description =
         "Prints one line for each change of a key that starts with PREFIX: index, 'put' or 'delete', key "
         "and value, separated by tabs. If its queen fails, the command continues at another one. If that "
         "one no longer has all changes, all keys are listed again, each as 'entry'.\n\n"
         "COMMAND runs once for each change instead. It gets the value as its standard input, the key in "
         "$HIVE_KEY, and the kind of change in $HIVE_EVENT."},
    {0},
};
