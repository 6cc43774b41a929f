/* The options of hive run and hive update, and the request that they describe. */
#include "cli/tasks/program.h"

#include <ctype.h>

#include "base/assignments.h"
#include "base/parse.h"
#include "cli/tasks/files.h"
#include "cli/tasks/schedule.h"
#include "cli/tasks/wait.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "relay/relay.h"

#define TIMEOUT_MAX_MS ((int64_t)366 * 24 * 3600 * 1000)
#define GRACE_MAX_MS   (24 * 3600 * 1000)

static const char *const restart_names[] = {"never", "on-failure", "always", NULL};
static const char *const placement_names[] = {"spread", "binpack", NULL};
static const char *const order_names[] = {"start-first", "stop-first", NULL};

/* clang-format off */
#define SCHEDULE_OPTIONS                                                                                     \
    {OPTION("schedule", STRING, schedule, "CRON"), .group = "Schedule",                                      \
     .help = "Run the program at these times: minute, hour, day, month and weekday, as in '0 3 * * *'"},     \
    {OPTION("timezone", STRING, zone, "ZONE"), .group = "Schedule",                                          \
     .help = "The time zone of the schedule, such as Europe/Berlin (UTC)"}

#define AVAILABILITY_OPTIONS                                                                                 \
    {OPTION("publish", LIST, publish, "NAME=[IP:]PORT"), .group = "Availability",                            \
     .help = "On the machine of every drone, forward this TCP port to $PORT_NAME of the ready "              \
             "instances. Without an IP address, it is on 127.0.0.1; can be repeated"},                       \
    {OPTION("order", CHOICE, order, NULL), .choices = order_names, .group = "Availability",                  \
     .help = "Whether the replacement of an instance starts before that is stopped (default: "               \
             "start-first for a service with a --port and without --data or --volume)"},                     \
    {OPTION("data", FLAG, data, NULL), .group = "Availability",                                              \
     .help = "Give each instance of a service a lasting directory, $HIVE_DATA, and keep it on that "         \
             "drone. It needs a name"},                                                                      \
    {OPTION("lost-after", MS, lost_after_ms, "TIME"), .group = "Availability", .max = TIMEOUT_MAX_MS,        \
     .help = "How long to wait for a lost drone before its program is given up (default: 5m, or "            \
             "until it can be restarted elsewhere)"}
/* clang-format on */

const struct hive_option cli_run_options[] = {
    {.name = "wait",
     .letter = 'w',
     .type = HIVE_OPTION_FLAG,
     .offset = offsetof(struct run, wait),
     .help =
         "Wait until the program has ended, print its output, and exit with its exit code. Of a service: "
         "wait until all instances have run for 3 seconds, or one does not stay up. With --json, the task "
         "is printed instead of the output, which 'hive logs' has. If the reader of a pipe has ended, this "
         "waits for 3 more seconds at most"},
    {OPTION("pipe", FLAG, pipe, NULL),
     .help = "Like --wait, but also pass standard input on, and keep standard error apart"},
    {.name = "name",
     .letter = 'n',
     .type = HIVE_OPTION_STRING,
     .offset = offsetof(struct run, name),
     .argument = "NAME",
     .help = "A name for the task, which 'hive logs', 'hive stop' and 'hive tasks' take, too"},
    {.name = "file",
     .letter = 'f',
     .type = HIVE_OPTION_STRING,
     .offset = offsetof(struct run, file),
     .argument = "FILE",
     .help = "Run the task that is described in FILE, as JSON (see docs/tasks.md); '-' is standard input",
     .completion = "file"},
    {.name = "timeout",
     .type = HIVE_OPTION_MS,
     .offset = offsetof(struct run, timeout_ms),
     .argument = "TIME",
     .help = "Stop the program if it runs longer (default: no limit); not for services",
     .min = 1,
     .max = TIMEOUT_MAX_MS},
    {.name = "restart",
     .type = HIVE_OPTION_CHOICE,
     .offset = offsetof(struct run, restart),
     .choices = restart_names,
     .help = "When to run the program again, after a pause that grows from 1s to 5m; after the loss of its "
             "drone, at once on another one (never)"},
    {.name = "env",
     .letter = 'e',
     .type = HIVE_OPTION_TEXTS,
     .offset = offsetof(struct run, env),
     .argument = "NAME=VALUE",
     .help = "Set an environment variable; can be repeated"},
    {.name = "env-file",
     .type = HIVE_OPTION_TEXTS,
     .offset = offsetof(struct run, env_files),
     .argument = "FILE",
     .completion = "file",
     .help = "The same for each NAME=VALUE line in FILE; --env takes precedence"},
    {OPTION("copy", TEXTS, copies, "FILE[:PATH]"), .completion = "file",
     .help = "Copy a local file or directory into the working directory; can be repeated, up to 40 KiB"},
    {.name = "cwd",
     .type = HIVE_OPTION_STRING,
     .offset = offsetof(struct run, cwd),
     .argument = "DIR",
     .help =
         "Working directory on the drone, or in the container (default: an empty one, which is removed at "
         "the end, or the image's)"},
    {.name = "user",
     .letter = 'u',
     .type = HIVE_OPTION_STRING,
     .offset = offsetof(struct run, user),
     .argument = "USER",
     .help = "User on the drone, which must run as root for that, or in the container (default: the drone's, "
             "or the image's)"},
    {.name = "grace",
     .type = HIVE_OPTION_MS,
     .offset = offsetof(struct run, grace_ms),
     .argument = "TIME",
     .help = "When the program is stopped, the time from SIGTERM to SIGKILL (10s)",
     .max = GRACE_MAX_MS},
    {OPTION("tty", FLAG, tty, NULL),
     .help = "Give the program a terminal for its output, so that it prints each line at once"},
    CHECK_OPTIONS,
    AVAILABILITY_OPTIONS,
    SCHEDULE_OPTIONS,
    {.name = "image", /* no letter: with -i for --image, the -it of docker would be an image called "t" */
     .type = HIVE_OPTION_STRING,
     .offset = offsetof(struct run, image),
     .argument = "IMAGE",
     .help = "Run a container of this image. PROGRAM and its arguments are then optional",
     .group = "Container"},
    {.name = "rootfs",
     .type = HIVE_OPTION_STRING,
     .offset = offsetof(struct run, rootfs),
     .argument = "DIR",
     .help = "Run a container whose files are in this directory of the drone. Only podman can do that",
     .group = "Container"},
    {.name = "volume",
     .type = HIVE_OPTION_TEXTS,
     .offset = offsetof(struct run, volumes),
     .argument = "DIR:DIR[:ro]",
     .help =
         "Mount a directory of the drone, given by its full path, or a named volume of the engine, in the "
         "container; can be repeated",
     .group = "Container"},
    {.name = "network",
     .type = HIVE_OPTION_STRING,
     .offset = offsetof(struct run, network),
     .argument = "NAME",
     .help = "Network of the container, as the engine calls it (host). Ports are not published in others",
     .group = "Container"},
    {.name = "replicas",
     .type = HIVE_OPTION_INT,
     .offset = offsetof(struct run, replicas),
     .argument = "N",
     .help = "Run a service: N instances of the program, each of which is replaced when it ends. 'hive "
             "scale' changes N",
     .min = 1,
     .max = HIVE_REPLICAS},
    {.name = "port",
     .type = HIVE_OPTION_LIST,
     .offset = offsetof(struct run, ports),
     .argument = "NAME",
     .help = "Choose a free port on the drone, and pass it in $PORT_NAME, which is also replaced in "
             "arguments; can be repeated. Not needed if an argument has $PORT_NAME",
     .group = "Drone"},
    {.name = "cpus",
     .type = HIVE_OPTION_STRING,
     .offset = offsetof(struct run, cpus),
     .argument = "N",
     .help = "Reserve CPUs, also parts such as 0.5, and limit the program to them; 'hive tasks ID' says if "
             "that is impossible",
     .group = "Drone"},
    {.name = "memory",
     .type = HIVE_OPTION_INT,
     .offset = offsetof(struct run, memory_mb),
     .argument = "SIZE",
     .unit = "megabytes",
     .help = "The same for memory: 512M, 2G, or a number of megabytes. A program that needs more is killed",
     .group = "Drone",
     .min = 1,
     .max = INT32_MAX},
    {.name = "label",
     .letter = 'l',
     .type = HIVE_OPTION_LIST,
     .offset = offsetof(struct run, labels),
     .argument = "NAME=VALUE",
     .help = "Use only drones that were started with this --label; can be repeated",
     .group = "Drone"},
    {.name = "placement",
     .type = HIVE_OPTION_CHOICE,
     .offset = offsetof(struct run, placement),
     .choices = placement_names,
     .help =
         "Use the drone with the fewest tasks, or with 'binpack', fill one drone after the other (spread)",
     .group = "Drone"},
    CLI_KEY_OPTION,
    CLI_TARGET_OPTIONS,
    CLI_JSON_OPTION,
    CLI_QUIET_OPTION,
    {0},
};

/* clang-format off */
const struct hive_option cli_update_options[] = {
    {OPTION("wait", FLAG, wait, NULL), .letter = 'w',
     .help = "Wait until all instances are replaced and have run for 3 seconds. If one does not stay up, "
             "the service returns to its last good revision, and the exit status is 1. "
             CLI_WAIT_LIMIT_HELP},
    {OPTION("file", STRING, file, "FILE"), .letter = 'f', .completion = "file",
     .help = "Take the whole description from FILE, as JSON (see docs/tasks.md); '-' is standard input"},
    {OPTION("env", TEXTS, env, "NAME=VALUE"), .letter = 'e',
     .help = "Add or change an environment variable; can be repeated"},
    {OPTION("env-file", TEXTS, env_files, "FILE"), .completion = "file",
     .help = "The same for each NAME=VALUE line in FILE; --env takes precedence"},
    {OPTION("copy", TEXTS, copies, "FILE[:PATH]"), .completion = "file",
     .help = "Add or replace a file in the working directory, or those of a directory; can be repeated"},
    {OPTION("cwd", STRING, cwd, "DIR"),
     .help = "Working directory on the drone, or in the container"},
    {OPTION("user", STRING, user, "USER"), .letter = 'u',
     .help = "User on the drone, which must run as root for that, or in the container"},
    {OPTION("grace", MS, grace_ms, "TIME"), .max = GRACE_MAX_MS,
     .help = "When a new instance is stopped, the time from SIGTERM to SIGKILL"},
    {OPTION("tty", FLAG, tty, NULL),
     .help = "Give the program a terminal for its output, so that it prints each line at once"},
    CHECK_OPTIONS,
    AVAILABILITY_OPTIONS,
    SCHEDULE_OPTIONS,
    {OPTION("image", STRING, image, "IMAGE"), .group = "Container",
     .help = "Run containers of this image"},
    {OPTION("rootfs", STRING, rootfs, "DIR"), .group = "Container",
     .help = "Run containers whose files are in this directory of the drone. Only podman can do that"},
    {OPTION("volume", TEXTS, volumes, "DIR:DIR[:ro]"), .group = "Container",
     .help = "Mount this directory of the drone, or named volume, instead of the old ones; can be repeated"},
    {OPTION("network", STRING, network, "NAME"), .group = "Container",
     .help = "Network of the containers, as the engine calls it. Ports are published only in 'host'"},
    {OPTION("port", LIST, ports, "NAME"), .group = "Drone",
     .help = "Add a free port of the drone, and pass it in $PORT_NAME; can be repeated"},
    {OPTION("cpus", STRING, cpus, "N"), .group = "Drone",
     .help = "Reserve CPUs for each instance, also parts such as 0.5, and limit it to them"},
    {OPTION("memory", INT, memory_mb, "SIZE"), .group = "Drone", .min = 1, .max = INT32_MAX,
     .unit = "megabytes", .help = "The same for memory: 512M, 2G, or a number of megabytes. An instance that needs more is killed"},
    {OPTION("label", LIST, labels, "NAME=VALUE"), .letter = 'l', .group = "Drone",
     .help = "Use only drones with this --label, instead of the old ones; can be repeated"},
    {OPTION("placement", CHOICE, placement, NULL), .choices = placement_names, .group = "Drone",
     .help = "Use the drone with the fewest tasks, or with 'binpack', fill one drone after the other"},
    CLI_KEY_OPTION,
    CLI_OPTIONS,
};
/* clang-format on */

static void add_words(cJSON *object, const char *name, const struct hive_strings *words)
{
    cJSON *array = words->count ? cJSON_AddArrayToObject(object, name) : NULL;
    for (size_t i = 0; i < words->count; i++)
        cJSON_AddItemToArray(array, cJSON_CreateString(words->items[i]));
}

static int compare_words(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* For a set: with the same idempotency key, another order would be another write. */
static void add_sorted_words(cJSON *object, const char *name, const struct hive_strings *words)
{
    struct hive_strings sorted = {.items = hive_calloc(words->count + 1, sizeof *words->items),
                                  .count = words->count};
    for (size_t i = 0; i < words->count; i++)
        sorted.items[i] = words->items[i];
    qsort(sorted.items, sorted.count, sizeof *sorted.items, compare_words);
    add_words(object, name, &sorted);
    free(sorted.items);
}

static bool is_set(const struct hive_strings *env, const char *variable)
{
    size_t bytes = strlen(variable);
    for (size_t i = 0; i < env->count; i++)
        if (strncmp(env->items[i], variable, bytes) == 0 && env->items[i][bytes] == '=')
            return true;
    return false;
}

/* Adds the variables of --env-file that --env does not set. False: an error was printed. */
static bool read_env_files(struct run *run)
{
    struct hive_error error;
    cJSON *variables = cJSON_CreateObject();
    int result = 0;
    for (size_t i = 0; i < run->env_files.count && !result; i++)
        result = hive_env_file_read(run->env_files.items[i], variables, &error);
    for (const cJSON *variable = variables->child; variable; variable = variable->next) {
        char *text = hive_format("%s=%s", variable->string, variable->valuestring);
        if (!is_set(&run->env, variable->string))
            hive_strings_append(&run->env, text, strlen(text));
        free(text);
    }
    cJSON_Delete(variables);
    if (result)
        cli_fail(HIVE_EXIT_USAGE, "--env-file: %s", error.message);
    return !result;
}

static void add_port(struct run *run, const char *name, size_t bytes)
{
    for (size_t i = 0; i < run->ports.count; i++)
        if (strlen(run->ports.items[i]) == bytes && !memcmp(run->ports.items[i], name, bytes))
            return;
    hive_strings_append(&run->ports, name, bytes);
}

/* Also asks for the ports. Returns what is wrong, or NULL. */
static const char *add_publish(struct run *run, cJSON *exec)
{
    cJSON *publish = run->publish.count ? cJSON_AddObjectToObject(exec, "publish") : NULL;
    for (size_t i = 0; i < run->publish.count; i++) {
        const char *text = run->publish.items[i];
        size_t bytes = strcspn(text, "=");
        char listen[HIVE_ADDRESS_BYTES];
        if (!bytes || !text[bytes] || relay_parse_listen(text + bytes + 1, listen))
            return "--publish must be NAME=PORT or NAME=IP:PORT, such as http=8000 for a program that "
                   "listens on $PORT_http";
        char *name = hive_memdup(text, bytes);
        cJSON_AddStringToObject(publish, name, text + bytes + 1);
        add_port(run, name, bytes);
        free(name);
    }
    return NULL;
}

/* Asks for each port that the arguments use as $PORT_NAME, unless --port or --env has it already, or
 * `kept_env`, the variables of a service that is updated. */
static void add_used_ports(struct run *run, size_t first, const cJSON *kept_env)
{
    static const char start[] = "$PORT_";
    for (size_t i = first; i < run->cli.arguments.count; i++)
        for (const char *at = run->cli.arguments.items[i]; (at = strstr(at, start));) {
            const char *name = at + sizeof start - 1;
            size_t bytes = 0;
            while (name[bytes] == '_' || isalnum((unsigned char)name[bytes]))
                bytes++;
            char *variable = hive_memdup(at + 1, sizeof start - 2 + bytes);
            bool is_known =
                !bytes || is_set(&run->env, variable) || cJSON_GetObjectItemCaseSensitive(kept_env, variable);
            free(variable);
            if (!is_known)
                add_port(run, name, bytes);
            at = name + bytes;
        }
}

/* PORT_NAME is either a port or a variable. The one that an update gives replaces the one that it has
 * kept. */
static void drop_replaced_ports(const struct run *run, cJSON *exec)
{
    cJSON *ports = cJSON_GetObjectItemCaseSensitive(exec, "ports");
    for (int i = cJSON_GetArraySize(ports); i-- > 0;) {
        const char *name = cJSON_GetStringValue(cJSON_GetArrayItem(ports, i));
        char *variable = hive_format("PORT_%s", name ? name : "");
        if (i < (int)run->ports.count)
            cJSON_DeleteItemFromObjectCaseSensitive(cJSON_GetObjectItemCaseSensitive(exec, "env"), variable);
        else if (is_set(&run->env, variable))
            cJSON_DeleteItemFromArray(ports, i);
        free(variable);
    }
}

static void add_check(const struct run *run, cJSON *exec)
{
    const char *port = run->check_port;
    if (run->check)
        cJSON_AddStringToObject(exec, "check", run->check);
    if (run->check_http)
        cJSON_AddStringToObject(exec, "check_http", run->check_http);
    if (run->check_tcp)
        cJSON_AddTrueToObject(exec, "check_tcp");
    if (port && port[strspn(port, "0123456789")])
        cJSON_AddStringToObject(exec, "check_port", port);
    else if (port)
        cJSON_AddNumberToObject(exec, "check_port", (double)strtol(port, NULL, 10));
    if (run->check_timeout_ms)
        cJSON_AddNumberToObject(exec, "check_timeout_s", (double)run->check_timeout_ms / 1000);
    if (run->start_timeout_ms)
        cJSON_AddNumberToObject(exec, "start_timeout_s", (double)run->start_timeout_ms / 1000);
}

/* A program has one kind of health check. The one that an update gives replaces the one that it has kept. */
static void drop_replaced_check(const struct run *run, cJSON *exec)
{
    if (!run->check && !run->check_http && !run->check_tcp)
        return;
    if (!run->check)
        cJSON_DeleteItemFromObjectCaseSensitive(exec, "check");
    if (!run->check_http)
        cJSON_DeleteItemFromObjectCaseSensitive(exec, "check_http");
    if (!run->check_tcp)
        cJSON_DeleteItemFromObjectCaseSensitive(exec, "check_tcp");
    if (run->check && !run->check_port)
        cJSON_DeleteItemFromObjectCaseSensitive(exec, "check_port");
}

/* Adds what the program of a service has, and an update does not mention. Single variables and ports are
 * added to those that it has; all other options are replaced as a whole. */
static void keep_options(cJSON *exec, const cJSON *old)
{
    const cJSON *option, *part, *port;
    if (!old)
        return;
    bool has_program = cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(exec, "argv")) > 0,
         has_files = hive_json_has(exec, "image") || hive_json_has(exec, "rootfs");
    if (!has_program)
        cJSON_DeleteItemFromObjectCaseSensitive(exec, "argv");
    cJSON_ArrayForEach(option, old) {
        cJSON *given = cJSON_GetObjectItemCaseSensitive(exec, option->string);
        bool is_files = strcmp(option->string, "image") == 0 || strcmp(option->string, "rootfs") == 0;
        if (!given && !(is_files && has_files))
            cJSON_AddItemToObject(exec, option->string, cJSON_Duplicate(option, true));
        if (given && strcmp(option->string, "env") == 0)
            cJSON_ArrayForEach(part, option) {
                if (!cJSON_GetObjectItemCaseSensitive(given, part->string))
                    cJSON_AddItemToObject(given, part->string, cJSON_Duplicate(part, true));
            }
        if (given && strcmp(option->string, "ports") == 0)
            cJSON_ArrayForEach(part, option) {
                bool is_given = false;
                cJSON_ArrayForEach(port, given) {
                    is_given |= cJSON_Compare(port, part, true);
                }
                if (!is_given)
                    cJSON_AddItemToArray(given, cJSON_Duplicate(part, true));
            }
    }
}

/* Returns what is wrong, or NULL. */
static const char *add_availability(struct run *run, cJSON *exec, bool is_update)
{
    if (run->order >= 0)
        cJSON_AddStringToObject(exec, "order", order_names[run->order]);
    if (run->data)
        cJSON_AddTrueToObject(exec, "data");
    if (run->lost_after_ms >= 0)
        cJSON_AddNumberToObject(exec, "lost_after_s", (double)run->lost_after_ms / 1000);
    if (run->data && run->order == 0)
        return "--data cannot be combined with --order start-first: two programs would use one directory";
    if (is_update)
        return NULL;
    if (run->data && !run->replicas)
        run->replicas = 1;
    if (run->data && !run->name)
        return "--data needs a --name, by which the service finds its data again";
    return run->order >= 0 && !run->replicas ? "--order is for services: add --replicas" : NULL;
}

/* "A=1 make" is for shells, but "./a=1" is a program. */
static bool is_variable(const char *word)
{
    return word[strcspn(word, "/=")] == '=';
}

/* The option of which the program, the argument number `first`, is probably another value; or NULL. An
 * update needs no program, so any word can be such a value. Otherwise, it must look like one. */
static const char *find_unrepeated_option(const struct run *run, size_t first, bool is_update)
{
    const struct hive_option *option = hive_options_list_before_program();
    const struct hive_strings *words = &run->cli.arguments;
    if (!option || option->offset == offsetof(struct run, cli.connect)) /* the parser checks addresses */
        return NULL;
    const char *word = words->items[first];
    bool is_value =
        option->offset == offsetof(struct run, volumes) ? strchr(word, ':') != NULL : is_variable(word);
    bool has_option_next = first + 1 < words->count && *words->items[first + 1] == '-';
    /* "--port http admin -- x", "--port http admin --name a -- x" */
    if (option->offset == offsetof(struct run, ports) && !strpbrk(word, "/.") && has_option_next)
        for (size_t i = first + 1; i < words->count; i++)
            is_value |= strcmp(words->items[i], "--") == 0;
    return is_update || is_value ? option->name : NULL;
}

char *cli_program_build_body(struct run *run, size_t first, const cJSON *service)
{
    const char *option = find_unrepeated_option(run, first, service != NULL);
    if (option) {
        cli_fail(HIVE_EXIT_USAGE,
                 "--%s takes one value: repeat --%s for each, and write '--' before a program", option,
                 option);
        return NULL;
    }
    if ((run->image || run->rootfs) && hive_json_has(service, "exec")) {
        cli_fail(HIVE_EXIT_USAGE, "this service runs no container, so its options cannot be kept: give the "
                                  "whole description with --file");
        return NULL;
    }
    if (!read_env_files(run))
        return NULL;
    cJSON *json = cJSON_CreateObject();
    bool is_container = run->image || run->rootfs || hive_json_has(service, "container");
    cJSON *exec = cJSON_AddObjectToObject(json, is_container ? "container" : "exec");
    cJSON *argv = cJSON_AddArrayToObject(exec, "argv"), *env = cJSON_AddObjectToObject(exec, "env");
    const cJSON *old = cJSON_GetObjectItemCaseSensitive(service, exec->string);
    const char *wrong = add_publish(run, exec);
    for (size_t i = 0; i < run->ports.count; i++) {
        char *variable = hive_format("PORT_%s", run->ports.items[i]);
        if (is_set(&run->env, variable))
            wrong = "--port NAME chooses the value of PORT_NAME, so --env cannot set it, too";
        free(variable);
    }
    add_used_ports(run, first, cJSON_GetObjectItemCaseSensitive(old, "env"));
    for (size_t i = first; i < run->cli.arguments.count; i++) {
        cJSON_AddItemToArray(argv, cJSON_CreateString(run->cli.arguments.items[i]));
        if (!hive_is_utf8(run->cli.arguments.items[i], strlen(run->cli.arguments.items[i])))
            wrong = "the program and its arguments must be UTF-8";
    }
    for (size_t i = 0; i < run->env.count; i++) {
        const char *equals = strchr(run->env.items[i], '=');
        if (!equals || equals == run->env.items[i] ||
            !hive_is_utf8(run->env.items[i], strlen(run->env.items[i]))) {
            wrong = "--env must be NAME=VALUE, in UTF-8";
            continue;
        }
        char *name = hive_memdup(run->env.items[i], (size_t)(equals - run->env.items[i]));
        cJSON_DeleteItemFromObjectCaseSensitive(env, name);
        cJSON_AddStringToObject(env, name, equals + 1);
        free(name);
    }
    if (run->cwd)
        cJSON_AddStringToObject(exec, "cwd", run->cwd);
    if (run->user)
        cJSON_AddStringToObject(exec, "user", run->user);
    if (run->tty)
        cJSON_AddTrueToObject(exec, "tty");
    add_check(run, exec);
    if (run->timeout_ms)
        cJSON_AddNumberToObject(exec, "timeout_s", (double)run->timeout_ms / 1000);
    if (run->grace_ms >= 0)
        cJSON_AddNumberToObject(exec, "grace_s", (double)run->grace_ms / 1000);
    if (run->image)
        cJSON_AddStringToObject(exec, "image", run->image);
    if (run->rootfs)
        cJSON_AddStringToObject(exec, "rootfs", run->rootfs);
    if (!run->image && run->cli.arguments.count <= first && !service)
        wrong = "give the program to run, or an --image";
    else if (!is_container && run->cli.arguments.count > first &&
             is_variable(run->cli.arguments.items[first]))
        wrong = "the program must come first: to set a variable for it, use --env NAME=VALUE";
    else if (!is_container && (run->network || run->volumes.count))
        wrong = "--network and --volume are for containers: add --image";
    if (run->network)
        cJSON_AddStringToObject(exec, "network", run->network);
    add_words(exec, "mounts", &run->volumes);
    if (run->cpus) {
        double cpus = 0;
        if (hive_parse_cpus(run->cpus, &cpus) || cpus > 1e6)
            wrong = "--cpus must be a number, such as 2, 0.5 or 500m";
        cJSON_AddNumberToObject(exec, "cpus", cpus);
    }
    if (run->memory_mb)
        cJSON_AddNumberToObject(exec, "memory_mb", (double)run->memory_mb);
    for (size_t i = 0; i < run->ports.count; i++) {
        const char *name = run->ports.items[i];
        if (!name[strspn(name, "0123456789:")])
            wrong = "--port takes a name, such as 'http': the drone chooses the number, and passes it in "
                    "$PORT_http";
    }
    add_sorted_words(exec, "ports", &run->ports);
    add_sorted_words(exec, "labels", &run->labels);
    if (run->placement >= 0)
        cJSON_AddStringToObject(exec, "placement", placement_names[run->placement]);
    const char *unfit = add_availability(run, exec, service != NULL);
    wrong = unfit ? unfit : wrong;
    keep_options(exec, old);
    drop_replaced_ports(run, exec);
    drop_replaced_check(run, exec);
    struct hive_error error;
    for (size_t i = 0; i < run->copies.count && !wrong; i++)
        if (cli_files_add(exec, NULL, run->copies.items[i], &error))
            wrong = error.message;
    if (run->replicas)
        cJSON_AddNumberToObject(json, "replicas", (double)run->replicas);
    bool is_restarted_always = run->restart == 0 || strcmp(restart_names[run->restart], "always") == 0;
    if (run->replicas && !is_restarted_always)
        wrong = "--replicas cannot be combined with --restart on-failure: a service always runs";
    /* Elsewhere, --timeout limits how long a command waits. A service would stop its instances repeatedly. */
    if (run->timeout_ms && run->replicas)
        wrong = "--timeout is how long a program may run, and a service has no end: to wait no longer than "
                "that, use timeout(1), as in 'timeout 60 hive ...'";
    if (run->check && !*run->check)
        wrong = "--check is empty, perhaps a variable that is not set";
    if (run->name && !*run->name)
        wrong = "--name is empty, perhaps a variable that is not set";
    if (run->name)
        cJSON_AddStringToObject(json, "name", run->name);
    cJSON_AddStringToObject(json, "restart", restart_names[run->restart]);
    wrong = wrong ? wrong : cli_schedule_add(run, service, json, &error);
    char *body = hive_json_print_and_delete(json);
    if (!wrong)
        return body;
    cli_fail(HIVE_EXIT_USAGE, "%s", wrong);
    free(body);
    return NULL;
}

bool cli_program_has_description(const struct run *run, size_t first)
{
    return run->cli.arguments.count > first || run->env.count || run->env_files.count || run->volumes.count ||
           run->ports.count || run->publish.count || run->labels.count || run->name || run->cwd ||
           run->user || run->check || run->check_http || run->check_tcp || run->check_port ||
           run->check_timeout_ms || run->start_timeout_ms || run->image || run->rootfs || run->network ||
           run->cpus || run->timeout_ms || run->grace_ms >= 0 || run->memory_mb || run->replicas ||
           run->restart || run->placement >= 0 || run->order >= 0 || run->data || run->tty ||
           run->lost_after_ms >= 0 || run->schedule || run->zone || run->copies.count;
}

char *cli_program_read_body(const struct run *run, size_t first)
{
    if (cli_program_has_description(run, first)) {
        cli_fail(HIVE_EXIT_USAGE,
                 "--file has the whole task: give no program, and no option that describes it");
        return NULL;
    }
    cJSON *json = cli_read_json_file(run->file);
    return json ? hive_json_print_and_delete(json) : NULL;
}

char *cli_program_seal(const struct cli *cli, char *body)
{
    cJSON *json = *cli->target.token ? hive_json_parse_object(body, strlen(body), NULL) : NULL;
    cJSON *program = cJSON_CreateObject();
    for (cJSON *part = json ? json->child : NULL, *next; part; part = next) {
        next = part->next;
        if (strcmp(part->string, "exec") == 0 || strcmp(part->string, "container") == 0)
            cJSON_AddItemToObject(program, part->string, cJSON_DetachItemViaPointer(json, part));
    }
    bool is_program = program->child;
    char *text = hive_json_print_and_delete(program);
    if (is_program) {
        struct hive_buffer sealed = {0};
        hive_seal(cli->target.token, text, strlen(text), &sealed);
        cJSON_AddStringToObject(json, "sealed", sealed.data);
        free(body);
        body = cJSON_PrintUnformatted(json);
        hive_buffer_finish(&sealed);
    }
    cJSON_Delete(json);
    free(text);
    return body;
}

void cli_program_finish(struct run *run)
{
    hive_strings_finish(&run->env);
    hive_strings_finish(&run->env_files);
    hive_strings_finish(&run->ports);
    hive_strings_finish(&run->publish);
    hive_strings_finish(&run->labels);
    hive_strings_finish(&run->volumes);
    hive_strings_finish(&run->copies);
}
