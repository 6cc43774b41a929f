/* Chooses the system from the options and the named cluster, and finds its program. */
#include "start/system_options.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/memory.h"
#include "process/children.h"
#include "replicas/command.h"
#include "replicas/lab.h"
#include "replicas/protocol.h"

/* Returns the option that has the system's name, such as --etcd, or NULL. Its value is the program to run. */
static const struct hive_option *program_option(const struct hive_system *sys)
{
    for (const struct hive_option *option = start_options; option->name; option++)
        if (strcmp(option->name, sys->name) == 0)
            return option;
    return NULL;
}

static const char *given_program(const struct start *start, const struct hive_system *sys)
{
    const struct hive_option *option = program_option(sys);
    return option ? *(const char *const *)((const char *)start + option->offset) : NULL;
}

/* Sets `start->sys` from --system or from a system's own option, or to NULL if neither is given. Returns 0,
 * or -EINVAL and a message. */
static int choose_by_options(struct start *start, struct hive_error *error)
{
    struct hive_buffer names = {0};
    int result = 0;
    start->sys = start->system_name ? hive_system_find(start->system_name) : NULL;
    bool is_unknown = start->system_name && !start->sys;
    for (const struct hive_system *const *sys = hive_systems; *sys; sys++) {
        hive_buffer_format(&names, "%s%s", !names.size ? "" : sys[1] ? ", " : " or ", (*sys)->name);
        if (!given_program(start, *sys))
            continue;
        if (start->sys && start->sys != *sys)
            result = hive_error_set(error, -EINVAL, "--%s does not apply to %s: a cluster runs one system",
                                    (*sys)->name, start->sys->title);
        start->sys = *sys;
    }
    if (is_unknown)
        result =
            hive_error_set(error, -EINVAL, "--system must be %s, not '%s'", names.data, start->system_name);
    hive_buffer_finish(&names);
    return result;
}

/* Sets `start->sys` to the system of the named cluster, if that exists. Returns -EINVAL and a message if the
 * options have chosen another system. */
static int choose_by_cluster(struct start *start, struct hive_error *error)
{
    struct hive_cluster_file file;
    if (!start->name || hive_cluster_file_load(start->name, &file, NULL))
        return 0; /* it is new, or cluster_open reports the reason */
    const struct hive_system *kept = hive_system_of(&file);
    hive_cluster_file_finish(&file);
    if (start->sys && start->sys != kept)
        return hive_error_set(error, -EINVAL, "cluster %s runs %s, not %s: choose another --name",
                              start->name, kept->title, start->sys->title);
    start->sys = kept;
    return 0;
}

/* Returns -EINVAL and a message if a given option needs a feature that the chosen system lacks, and otherwise
 * 0. */
static int check_features(const struct start *start, struct hive_error *error)
{
    const struct {
        const char *name;
        bool is_given;
        unsigned needs;
    } options[] = {
        {"drones", start->drones > 0, SYSTEM_TASKS},
        {"port-drones", start->drone_port > 0, SYSTEM_TASKS},
        {"drone-args", start->drone_arguments.count > 0, SYSTEM_TASKS},
        {"apply", start->application != NULL, SYSTEM_TASKS},
        {"restore", start->backup != NULL, SYSTEM_BACKUPS},
        {"slow", start->slow > 1, SYSTEM_SLOW_MOTION},
        {"hosts", start->hosts.count > 0, SYSTEM_HOSTS},
        {"ssh", start->ssh != NULL, SYSTEM_HOSTS},
        {"insecure", start->is_insecure, SYSTEM_HOSTS},
        {"election-timeout", start->election_timeout.max_ms > 0, SYSTEM_TUNING},
        {"heartbeat", start->heartbeat_ms > 0, SYSTEM_TUNING},
        {"log-level", start->log_level != NOT_GIVEN, SYSTEM_TUNING},
        {"queen-args", start->queen_arguments.count > 0, SYSTEM_TUNING},
    };
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        const char *lack = hive_system_lack(start->sys, options[i].needs);
        if (options[i].is_given && lack)
            return hive_error_set(error, -EINVAL, "--%s does not apply to %s: %s", options[i].name,
                                  start->sys->title, lack);
    }
    return 0;
}

int system_options_choose(struct start *start, struct hive_error *error)
{
    if (choose_by_options(start, error) || choose_by_cluster(start, error))
        return -EINVAL;
    if (!start->sys)
        start->sys = hive_systems[0];
    if (!start->replica &&
        (start->sys->program == SYSTEM_PROGRAM_WRAPPED || start->protocol || start->replica_directory))
        return hive_error_set(error, -EINVAL, "name your program with --replica COMMAND");
    if (start->protocol && !protocol_find(start->protocol))
        return hive_error_set(error, -EINVAL, "--protocol must be udp or maelstrom, not '%s'",
                              start->protocol);
    if (start->first_id && (!start->protocol || !protocol_find(start->protocol)->is_piped))
        return hive_error_set(error, -EINVAL, "--first-id needs --protocol maelstrom");
    if (start->first_id && strcmp(start->first_id, "0") != 0 && strcmp(start->first_id, "1") != 0)
        return hive_error_set(error, -EINVAL, "--first-id must be 0 or 1, not '%s'", start->first_id);
    return check_features(start, error);
}

/* Returns the path of the program `name` on $PATH, or NULL if it is not there. The caller frees the path. */
static char *search(const char *name)
{
    for (const char *at = getenv("PATH"); at && *at; at += strspn(at, ":")) {
        struct stat status;
        size_t bytes = strcspn(at, ":");
        char *path = hive_format("%.*s/%s", (int)bytes, at, name);
        if (bytes && stat(path, &status) == 0 && S_ISREG(status.st_mode) && access(path, X_OK) == 0)
            return path;
        free(path);
        at += bytes;
    }
    return NULL;
}

int system_options_find_program(const struct start *start, char **program, struct hive_error *error)
{
    const struct hive_system *sys = start->sys;
    const char *given = given_program(start, sys);
    if (sys->program == SYSTEM_PROGRAM_BUNDLED) {
        *program = given ? hive_strdup(given) : spawn_path_beside(sys->name);
        return spawn_check(*program, "--hive", error);
    }
    *program = given ? hive_strdup(given) : search(sys->name);
    if (sys->program == SYSTEM_PROGRAM_WRAPPED) {
        if (replica_command_is_folder(given, start->node.origin))
            return lab_check(given, start->node.origin, error);
        struct words words = {0};
        int result = replica_command_parse(given, start->node.origin, &words, error);
        words_free(words.items);
        return result;
    }
    if (!*program && !program_option(sys))
        return hive_error_set(error, -ENOENT, "%s is not on PATH: install the package %s", sys->name,
                              sys->package);
    if (!*program)
        return hive_error_set(error, -ENOENT,
                              "%s is not on PATH: install the package %s, or name the program with --%s PATH",
                              sys->name, sys->package, sys->name);
    if (access(*program, X_OK))
        return hive_error_set(error, -errno, "--%s: cannot run %s: %s", sys->name, *program, strerror(errno));
    return 0;
}
