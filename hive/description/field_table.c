/* One row for each field of a task. ARCHITECTURE.md says how to add one. */
#include "description/exec_spec.h"
#include "description/fields.h"
#include "hive/limits.h"

#define YEAR_MS (INT64_C(366) * 24 * 3600 * 1000)

#define ROW(json_name, option_name, yaml_key, kind, release)                                                 \
    .name = json_name, .option = option_name, .key = yaml_key, .type = FIELD_##kind,                         \
    .since = RELEASE_##release

/* Yields `offset` if the member has a type that fields_read can write. A member of another type, such as int,
 * would be overrun, so it does not compile. */
#define CHECKED(member, offset)                                                                              \
    _Generic(member, bool : (offset), int64_t : (offset), const char * : (offset), const cJSON * : (offset))
#define AT(name) .member = CHECKED((struct exec_spec){0}.name, offsetof(struct exec_spec, name))

static const char *const restarts[] = {"never", "on-failure", "always", NULL};
static const char *const placements[] = {[EXEC_SPREAD] = "spread", [EXEC_BINPACK] = "binpack", NULL};
static const char *const processes[] = {[EXEC_STOP_ALL] = "all", [EXEC_STOP_MAIN] = "main", NULL};
static const char *const orders[] = {
    [EXEC_START_FIRST] = "start-first", [EXEC_STOP_FIRST] = "stop-first", NULL};

/* clang-format off */
const struct field field_table[] = {
    {ROW("name", "name", NULL, TEXT, 1_0), .traits = FIELD_OF_REQUEST | FIELD_OF_RUN | FIELD_FIXED,
     .letter = 'n', .argument = "NAME",
     .help = "A name for the task, which 'hive logs', 'hive stop' and 'hive tasks' take, too"},
    {ROW("image", "image", "image", TEXT, 1_0), .traits = FIELD_OF_CONTAINERS | FIELD_IS_ROOT,
     .group = "Container", .argument = "IMAGE", /* with the letter i, docker's -it would be the image "t" */
     .help = "Run a container of this image. PROGRAM and its arguments are then optional"},
    {ROW("rootfs", "rootfs", "rootfs", TEXT, 1_0), .traits = FIELD_OF_CONTAINERS | FIELD_IS_ROOT,
     .group = "Container", .argument = "DIR",
     .help = "Run a container whose files are in this directory of the drone. Only podman can do that"},
    {ROW("argv", NULL, "command", LIST, 1_0), .traits = FIELD_FOR_ENGINE | FIELD_FOR_SHELL,
     .help = "The program and its arguments"},
    {ROW("env_file_expand", "env-file-expand", "env_file_expand", FLAG, 1_2), .traits = FIELD_OF_CLIENT,
     .help = "Replace $NAME and ${NAME} in env files, as Docker Compose does"},
    {ROW("env_file", "env-file", "env_file", LIST, 1_1), .traits = FIELD_OF_CLIENT,
     .argument = "FILE", .completion = "file",
     .help = "Set a variable for each NAME=VALUE line in FILE; --env takes precedence"},
    {ROW("env", "env", "environment", MAP, 1_0), AT(env), .traits = FIELD_FOR_ENGINE | FIELD_GROWS,
     .letter = 'e', .argument = "NAME=VALUE",
     .help = "Set an environment variable; can be repeated",
     .update_help = "Add or change an environment variable; can be repeated"},
    {ROW("env_without_ports", "env-without-ports", "env_without_ports", SET, 1_3), AT(env_without_ports),
     .traits = FIELD_GROWS | FIELD_HAS_WORDS, .argument = "NAME",
     .help = "Leave $PORT_... as it is in the value of this variable; can be repeated"},
    {ROW("ports", "port", "ports", SET, 1_0), AT(ports), .traits = FIELD_GROWS | FIELD_HAS_WORDS,
     .group = "Drone", .argument = "NAME",
     .help = "Choose a free port on the drone, and pass it in $PORT_NAME, which is also replaced in "
             "arguments and variables; can be repeated. Not needed if an argument has $PORT_NAME",
     .update_help = "Add a free port of the drone, and pass it in $PORT_NAME; can be repeated"},
    {ROW("publish", "publish", "publish", MAP, 1_1), AT(publish),
     .traits = FIELD_OF_SERVICES | FIELD_HAS_WORDS, .group = "Availability", .argument = "NAME=[IP:]PORT",
     .help = "On the machine of every drone, forward this TCP port to $PORT_NAME of the ready instances. "
             "Without an IP address, it is on 127.0.0.1; can be repeated"},

    {ROW("check", "check", "check.command", TEXT, 1_0), AT(check.command),
     .traits = FIELD_IS_CHECK | FIELD_FOR_SHELL, .group = "Health", .argument = "COMMAND",
     .help = "A shell command that succeeds while the program is healthy. The task is 'running' after the "
             "first success. While the check fails or hangs, published ports prefer other instances"},
    {ROW("check_http", "check-http", "check.http", TEXT, 1_1), AT(check.path), .traits = FIELD_IS_CHECK,
     .group = "Health", .argument = "PATH",
     .help = "Instead of a command: a GET of this path must have a status below 400"},
    {ROW("check_tcp", "check-tcp", "check.tcp", FLAG, 1_1), AT(check.is_tcp), .traits = FIELD_IS_CHECK,
     .group = "Health",
     .help = "Instead of a command: the program must accept connections"},
    {ROW("check_port", "check-port", "check.port", PORT, 1_1), .min = 1, .max = UINT16_MAX,
     .traits = FIELD_NEEDS_CHECK, .group = "Health", .argument = "PORT",
     .help = "For these two: the name of a --port, or a number (default: the only one, or 'http')"},
    {ROW("check_timeout_s", "check-timeout", "check.timeout", TIME, 1_1), AT(check.timeout_ms),
     .min = 1, .max = YEAR_MS, .preset = HIVE_CHECK_MS, .traits = FIELD_NEEDS_CHECK, .group = "Health",
     .help = "A check that takes longer has failed (10s)"},
    {ROW("check_interval_s", "check-interval", "check.interval", TIME, 1_2), AT(check.interval_ms),
     .min = 10, .max = YEAR_MS, .preset = HIVE_CHECK_EVERY_MS, .traits = FIELD_NEEDS_CHECK, .group = "Health",
     .help = "The pause between two checks (1s)"},
    {ROW("check_retries", "check-retries", "check.retries", COUNT, 1_2), AT(check.retries),
     .min = 1, .max = INT32_MAX, .preset = HIVE_CHECK_FAILURES, .traits = FIELD_NEEDS_CHECK,
     .group = "Health", .argument = "N",
     .help = "The program is stopped, and fails, after so many failed checks in a row (3)"},
    {ROW("start_timeout_s", "start-timeout", "check.start_timeout", TIME, 1_1), AT(check.start_timeout_ms),
     .min = 1, .max = YEAR_MS, .preset = HIVE_CHECK_START_MS, .traits = FIELD_NEEDS_CHECK, .group = "Health",
     .help = "The program fails if no check has succeeded by then (1m)"},

    {ROW("cwd", "cwd", "working_dir", TEXT, 1_0), AT(cwd), .traits = FIELD_FOR_ENGINE, .argument = "DIR",
     .help = "Working directory on the drone, or in the container (default: an empty one, which is removed "
             "at the end, or the image's)"},
    {ROW("files", "copy", "files", FILES, 1_1), AT(files), .traits = FIELD_GROWS,
     .argument = "FILE[:PATH]", .completion = "file",
     .help = "Copy a local file or directory into the working directory, without .git and what "
             ".hiveignore names; can be repeated, up to 256 MiB",
     .update_help = "Add or replace a file in the working directory, or those of a directory; can be "
                    "repeated"},
    {ROW("project", NULL, NULL, TEXT, 1_2), AT(project),
     .help = "Instead of files: the id of a project that was uploaded to /projects"},
    {ROW("user", "user", "user", TEXT, 1_0), AT(user), .traits = FIELD_FOR_ENGINE,
     .letter = 'u', .argument = "USER",
     .help = "User on the drone, which must run as root for that, or in the container (default: the "
             "drone's, or the image's)"},
    {ROW("tty", "tty", "tty", FLAG, 1_1), AT(has_tty),
     .help = "Give the program a terminal for its output, so that it prints each line at once"},
    {ROW("pipe", NULL, NULL, FLAG, 1_1), AT(is_piped),
     .help = "A client sends the standard input, and standard error is kept apart"},
    {ROW("mounts", "volume", "volumes", LIST, 1_0), AT(mounts), .traits = FIELD_OF_CONTAINERS,
     .group = "Container", .argument = "DIR:DIR[:ro]",
     .help = "Mount a directory of the drone, given by its full path, or a named volume of the engine, in "
             "the container; can be repeated",
     .update_help = "Mount this directory of the drone, or named volume, instead of the old ones; can be "
                    "repeated"},
    {ROW("network", "network", "network_mode", TEXT, 1_0), .traits = FIELD_OF_CONTAINERS,
     .group = "Container", .argument = "NAME",
     .help = "Network of the container, as the engine calls it. Ports are published only in 'host' "
             "(the default)"},

    {ROW("cpus", "cpus", "cpus", CPUS, 1_0), AT(cpus_milli), .max = 1000000000,
     .group = "Drone", .argument = "N",
     .help = "Reserve CPUs, also parts such as 0.5, and limit the program to them; 'hive tasks ID' says if "
             "that is impossible"},
    {ROW("memory_mb", "memory", "mem_limit", MEGABYTES, 1_0), AT(memory_mb), .max = INT32_MAX,
     .group = "Drone", .argument = "SIZE",
     .help = "The same for memory: 512M, 2G, or a number of megabytes. A program that needs more is killed"},
    {ROW("labels", "label", "drone_labels", SET, 1_0), AT(labels), .traits = FIELD_HAS_WORDS,
     .group = "Drone", .letter = 'l', .argument = "NAME=VALUE",
     .help = "Use only drones that were started with this --label; can be repeated",
     .update_help = "Use only drones with this --label, instead of the old ones; can be repeated"},
    {ROW("placement", "placement", "placement", CHOICE, 1_0), AT(placement), .choices = placements,
     .group = "Drone",
     .help = "Use the drone with the fewest tasks, or with 'binpack', fill one drone after the other "
             "(spread)"},

    {ROW("grace_s", "grace", "stop_grace_period", TIME, 1_0), AT(grace_ms), .max = YEAR_MS, .preset = 10000,
     .help = "When the program is stopped, the time from its stop signal to SIGKILL (10s)"},
    {ROW("stop_signal", "stop-signal", "stop_signal", TEXT, 1_2), AT(stop_signal_name), .argument = "SIGNAL",
     .help = "The signal that stops the program, such as SIGINT (default: SIGTERM, or the image's)"},
    {ROW("stop_processes", "stop-processes", "stop_processes", CHOICE, 1_2), AT(stop_processes),
     .choices = processes,
     .help = "Which processes get the stop signal. With 'main', the others get SIGTERM after its end "
             "(default: all; in a container always main)"},
    {ROW("lost_after_s", "lost-after", "lost_after", TIME, 1_1), AT(lost_after_ms),
     .max = YEAR_MS, .preset = -1, .group = "Availability",
     .help = "How long to wait for a lost drone before its program is given up (default: 5m, or until it "
             "can be restarted elsewhere)"},
    {ROW("restart", "restart", "restart", CHOICE, 1_0), .choices = restarts,
     .traits = FIELD_OF_REQUEST,
     .help = "When to run the program again, after a pause that grows from 1s to 5m; after the loss of its "
             "drone, at once on another one (never)",
     .update_help = "Of a schedule: with 'on-failure', a run is repeated until it succeeds"},
    {ROW("replicas", "replicas", "replicas", COUNT, 1_0), .max = HIVE_REPLICAS,
     .traits = FIELD_OF_REQUEST | FIELD_OF_SERVICES | FIELD_OF_RUN | FIELD_FIXED, .argument = "N",
     .help = "Run a service: N instances of the program, each of which is replaced when it ends. 'hive "
             "scale' changes N"},
    {ROW("data", "data", "data", FLAG, 1_1), AT(has_data), .group = "Availability",
     .help = "Give each instance of a service, or the runs of a schedule, a lasting directory, $HIVE_DATA, "
             "and keep it on that drone. It needs a name"},
    {ROW("order", "order", "order", CHOICE, 1_1), AT(order), .choices = orders, .preset = EXEC_ANY_ORDER,
     .traits = FIELD_OF_SERVICES, .group = "Availability",
     .help = "Whether the replacement of an instance starts before that is stopped (default: start-first "
             "for a service with a --port and without --data or --volume)"},
    {ROW("timeout_s", "timeout", "timeout", TIME, 1_0), AT(timeout_ms), .min = 1, .max = YEAR_MS,
     .traits = FIELD_OF_JOBS, .update_option = "run-timeout", /* --timeout limits the wait there */
     .help = "Stop the program if it runs longer (default: no limit); not for services",
     .update_help = "Of a schedule: stop a run that takes longer, as with 'hive run --timeout'"},
    {ROW("schedule", "schedule", "schedule", TEXT, 1_1),
     .traits = FIELD_OF_REQUEST | FIELD_OF_JOBS | FIELD_FIXED, .group = "Schedule", .argument = "CRON",
     .help = "Run the program at these times: minute, hour, day, month and weekday, as in '0 3 * * *'"},
    {ROW("timezone", "timezone", "timezone", TEXT, 1_1), .traits = FIELD_OF_REQUEST | FIELD_OF_JOBS,
     .group = "Schedule", .argument = "ZONE",
     .help = "The time zone of the schedule, such as Europe/Berlin (UTC)"},
    {0},
};
/* clang-format on */

_Static_assert(sizeof field_table / sizeof *field_table <= FIELDS_MAX, "each field has a place in a client");
