/* Opens the cluster, and runs its event loop in this process or in the background. */
#include "start/start.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "backup/backup_folder.h"
#include "backup/checksums.h"
#include "client/clusters.h"
#include "client/joined.h"
#include "cluster/cluster.h"
#include "daemon/event_loop.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/terminal.h"
#include "process/children.h"
#include "process/console.h"
#include "process/detach.h"
#include "session/foreground.h"
#include "session/tmux.h"
#include "start/kept_options.h"
#include "start/options.h"
#include "start/system_options.h"

static void print_cluster(const struct cluster *cluster, bool is_insecure, FILE *out, bool has_view,
                          const char *own_name)
{
    const struct hive_cluster_file *cluster_file = &cluster->cluster_file;
    fprintf(out, "cluster %s%s in %s\n", cluster_file->name, cluster->is_resumed ? ", restarted," : "",
            cluster_file->directory);
    for (size_t i = 0; i < cluster_file->node_count; i++)
        fprintf(out, "  %-4s %-5s  %s://%s\n", cluster_file->nodes[i].name,
                layout_role_word(cluster_file, cluster_file->nodes[i].role),
                cluster_file->nodes[i].host && !is_insecure ? "https" : "http",
                cluster_file->nodes[i].address);
    const char *slash = strrchr(own_name, '/');
    int directory_bytes = slash ? (int)(slash - own_name + 1) : 0;
    if (!has_view && !console_has_keyboard()) /* otherwise, Enter is offered */
        fprintf(out, "watch it%s: %.*shivetop --cluster %s\n",
                isatty(fileno(out)) ? "" : " in another terminal", directory_bytes, own_name,
                cluster_file->name);
    fflush(out);
}

/* Prints the options that a named cluster keeps or, for a cluster without a name, that its data will be
 * deleted. */
static void print_options(const struct start *start, FILE *out)
{
    struct hive_buffer line = {0}, text = {0};
    kept_options_format(start, &line);
    if (start->name && line.size) {
        hive_terminal_escape(&text, line.data, line.size);
        fprintf(out, "kept options ('--forget all' drops them): %s\n", text.data);
    }
    if (!start->name)
        fprintf(out, "its data is deleted when it ends; --name NAME would keep it\n");
    fflush(out);
    hive_buffer_finish(&line);
    hive_buffer_finish(&text);
}

/* Warns if the cluster takes the place of one that this machine has joined. */
static void warn_of_joined_cluster(const char *cluster)
{
    char *warning = joined_describe_start(cluster);
    if (warning)
        fprintf(stderr, "launcher: warning: %s\n", warning);
    free(warning);
}

/* Saves the options of a cluster that keeps its data. This is called once the cluster is ready, so only
 * options that work are kept. */
static void keep_options(const struct event_loop_config *config)
{
    struct hive_error error;
    const struct hive_cluster_file *cluster_file = &config->cluster->cluster_file;
    if (cluster_file->keep && kept_options_save(config->context, cluster_file, &error))
        report_event(config->report, REPORT_BAD, "cluster", "its options are not kept: %s", error.message);
}

static int fail(const struct hive_error *error)
{
    hive_options_print_error(error);
    return HIVE_EXIT_FAILED;
}

/* Lengthens the default election timeout and heartbeat if the cluster has many queens, and reports the new
 * values. */
static void allow_time(const struct hive_cluster_file *cluster_file, struct node_command_options *command,
                       struct report *report)
{
    size_t queens = layout_count(cluster_file, HIVE_ROLE_QUEEN);
    if (hive_system_of(cluster_file)->has_short_timeouts && node_command_allow_time(command, queens))
        report_event(report, REPORT_PLAIN, "cluster",
                     "%zu queens: election timeout %lld-%lld ms, heartbeat %lld ms", queens,
                     (long long)command->election_timeout.min_ms, (long long)command->election_timeout.max_ms,
                     (long long)command->heartbeat_ms);
}

/* Opens the cluster, runs it in this process until it ends, and returns the exit status. `detach` is NULL
 * unless this process is in the background. */
static int run_cluster(const struct start *start, const struct host_list *hosts,
                       struct node_command_options *command, const char *own_name, struct detach *detach)
{
    const struct cluster_options options = {
        .name = start->name,
        .is_restored = start->backup != NULL,
        .sys = start->sys,
        .can_fault = !start->has_no_faults,
        .layout = {.queens = start->queens,
                   .drones = hive_system_has(start->sys, SYSTEM_TASKS) ? start->drones : 0,
                   .queen_port = (uint16_t)start->queen_port,
                   .drone_port = (uint16_t)start->drone_port,
                   .is_private = start->use != NULL,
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
    signal(SIGPIPE, SIG_IGN);              /* the signal would leave the directory behind */
    int opened = cluster_open(&cluster, &options, &report, &error);
    if (opened)
        return hive_options_fail(opened == -EALREADY ? HIVE_EXIT_CONFLICT : HIVE_EXIT_FAILED, &error);
    print_cluster(&cluster, start->is_insecure, report.out, start->has_top || start->has_tmux || start->use,
                  own_name);
    char others[CLUSTERS_TEXT_BYTES];
    if (clusters_describe_others(cluster.cluster_file.name, others))
        fprintf(report.out, "%s\n", others);
    print_options(start, report.out);
    warn_of_joined_cluster(cluster.cluster_file.name);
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
        .load_rate = start->load_rate,
        .on_ready = keep_options,
        .context = start,
    };
    int status = event_loop_run(&config, &error);
    if (status != HIVE_EXIT_OK)
        fail(&error);
    if (status == HIVE_EXIT_OK)
        report_event(&report, REPORT_PLAIN, "cluster", "%s has ended%s", cluster.cluster_file.name,
                     cluster.is_restoring ? " before the backup was restored"
                     : cluster.cluster_file.keep
                         ? "; its data is kept"
                         : "; its data is deleted (a cluster started with --name keeps its data)");
    if (report.is_log && !cluster.cluster_file.keep)
        detach_close_log();
    if (cluster_close(&cluster, &error))
        status = fail(&error);
    return status;
}

/* Follows the background cluster `name` from this terminal, and returns the exit status. */
static int follow_cluster(const char *name)
{
    struct hive_cluster_file cluster_file;
    struct hive_error error;
    if (hive_cluster_file_load(name, &cluster_file, &error))
        return fail(&error);
    int status = foreground_run(&cluster_file, 0);
    hive_cluster_file_finish(&cluster_file);
    return status;
}

/* Runs 'hive apply' with `options` on the file of --apply, and returns its exit status. The program is the
 * one next to the launcher, whichever version the nodes run. It prints its own errors. */
static int run_apply(const struct start *start, const char *const *options)
{
    struct words words = {0};
    struct hive_error error;
    words_add(&words, spawn_path_beside("hive"));
    words_copy(&words, "apply");
    words_copy_all(&words, options);
    words_copy(&words, "--", start->application);
    /* With --top, standard output gets nothing but the dashboard. */
    const struct spawn spawn = {
        .argv = words.items, .death_signal = SIGTERM, .streams = {0, start->has_top ? STDERR_FILENO : 0}};
    int status = spawn_run(&spawn, NULL, &error);
    words_free(words.items);
    if (status < 0)
        return hive_options_fail(HIVE_EXIT_FAILED, &error);
    return WIFEXITED(status) ? WEXITSTATUS(status) : HIVE_EXIT_FAILED;
}

/* Applies the file of --apply to `cluster`, and returns an exit status. Waits until the application is ready,
 * unless a dashboard will show its start. */
static int application_start(const struct start *start, const char *cluster)
{
    bool has_view = start->has_top || start->has_tmux;
    return run_apply(start, (const char *[]){"--cluster", cluster, has_view ? NULL : "--wait", NULL});
}

/* Runs the cluster in a background process, and returns an exit status in both processes. The foreground
 * process returns when the cluster is ready, or when what the options run on it has ended, such as hivetop or
 * tmux. */
static int run_detached(const struct start *start, const struct host_list *hosts,
                        struct node_command_options *command, const char *own_name)
{
    struct detach detach = {.is_held = start->has_top || start->use || start->application,
                            .is_quiet = start->use != NULL};
    char name[HIVE_NAME_BYTES];
    int status;
    if (detach_begin(&detach, &status, name))
        return run_cluster(start, hosts, command, own_name, &detach);
    if (status == HIVE_EXIT_OK && start->use) {
        if (start->name)
            print_options(start, stderr);
        warn_of_joined_cluster(name); /* the output of the background process is not shown */
        return start->use(start, name);
    }
    if (status == HIVE_EXIT_OK && start->application) {
        status = application_start(start, name);
        if (status != HIVE_EXIT_OK || start->is_detached || start->has_tmux)
            detach_release(&detach);
        else if (!start->has_top)
            return follow_cluster(name);
        if (status != HIVE_EXIT_OK)
            detach_print(name);
    }
    if (status == HIVE_EXIT_OK && start->has_top)
        return top_run(name, &detach);
    if (status == HIVE_EXIT_OK && start->has_tmux)
        return tmux_run(name);
    if (status == HIVE_EXIT_OK)
        detach_print(name);
    return status;
}

/* Finds the snapshot file of `backup`, and checks that it can be read, matches the checksum in its folder,
 * and has a trusted owner. The first queen gets only the file, and checks its content. The caller frees
 * `*snapshot`. Returns 0, or a negative errno and a message. */
static int check_backup(const char *backup, char **snapshot, struct hive_error *error)
{
    struct stat status;
    const char *path = *snapshot = backup_folder_snapshot(backup, error);
    if (!path)
        return -ENOENT;
    if (access(path, R_OK) < 0 || stat(path, &status) < 0)
        return hive_error_set(error, -errno, "cannot read the backup '%s': %s", path, strerror(errno));
    if (!S_ISREG(status.st_mode))
        return hive_error_set(error, -EINVAL, "the backup %s is not a regular file", path);
    char *warning;
    int result = checksums_check_snapshot(backup, &warning, error);
    if (result)
        return hive_error_prefix(error, result, "cannot restore");
    if (warning)
        fprintf(stderr, "launcher: warning: %s\n", warning);
    free(warning);
    char *other = backup_folder_describe_other_choice(backup);
    if (other)
        fprintf(stderr, "launcher: warning: %s\n", other);
    free(other);
    return hive_file_check_owner(path, error); /* other hosts see only a copy */
}

int start_cluster(struct start *start, const char *own_name)
{
    int checked = start->application ? run_apply(start, (const char *[]){"--check", NULL}) : HIVE_EXIT_OK;
    if (checked != HIVE_EXIT_OK)
        return checked;
    struct node_command_options *node = &start->node;
    struct hive_error error = {0};
    char *program, *snapshot = NULL;
    int result = system_options_find_program(start, &program, &error);
    char *hivetop = spawn_path_beside("hivetop");
    node->hive = program;
    node->is_foreign = start->hive || start->sys->program != SYSTEM_PROGRAM_BUNDLED;
    struct host_list hosts = {0};
    if (!result && start->backup)
        result = check_backup(start->backup, &snapshot, &error);
    node->backup = snapshot;
    if (!result && start->hosts.count)
        result = host_list_read(&start->hosts, &node->ssh, &hosts, &error);
    if (!result && (start->has_top || start->has_tmux))
        result = spawn_check(hivetop, NULL, &error);
    if (!result && start->has_tmux)
        result = tmux_check(&error);
    if (result && start->kept.count > 1)
        print_options(start, stderr); /* one of them may be the reason */
    int status = result ? fail(&error)
                 : start->use || start->is_detached || start->has_tmux || start->has_top || start->application
                     ? run_detached(start, &hosts, node, own_name)
                     : run_cluster(start, &hosts, node, own_name, NULL);
    host_list_finish(&hosts);
    free(snapshot);
    free(program);
    free(hivetop);
    return status;
}

int start_run(const struct hive_command *command, int argc, char **argv)
{
    struct start start = START_DEFAULTS;
    start.argv = argv;
    start.argc = argc;
    struct hive_error error = {0};
    int result = hive_options_parse(command, argc, argv, &start, NULL, &error);
    if (result)
        return result < 0 ? hive_options_usage_error(command, &error)
                          : hive_options_check_output(command, HIVE_EXIT_OK);
    int status = start_prepare(&start, &error) ? hive_options_usage_error(command, &error)
                                               : start_cluster(&start, argv[0]);
    start_finish(&start);
    return status;
}
