/* The cluster has its launcher in the background, so Ctrl-C reaches only the command, which can still use
 * the cluster while it ends. Standard output belongs to the command. */
#include "run/run.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/stop_signal.h"
#include "hive/api.h"
#include "process/ending.h"
#include "process/warnings.h"
#include "run/artifacts.h"
#include "run/command.h"
#include "run/faults.h"
#include "run/recorder.h"
#include "start/start.h"

#define EVERY_DEFAULT_MS   1000
#define FIRST_FAULT_MAX_MS 86400000 /* a day */
#define OPTIONS_MAX        64

struct run {
    struct start start;
    bool has_chaos;
    struct chaos_choice chaos;
    const char *artifacts;
    struct hive_strings words;
};
static_assert(offsetof(struct run, start) == 0, "start_options are also options of a run");

/* ---- options ---- */

#define AT(field) .offset = offsetof(struct run, field)
#define FAULTS    "Faults"

/* These replace the options of the same name in start_options. */
static const struct hive_option own_options[] = {
    {"name", 'n', HIVE_OPTION_STRING, AT(start.name), .argument = "NAME", .completion = "cluster",
     .help = "Start the cluster of this name, and keep its data; default: a new one, deleted at the end"},
    {"port-queens", 0, HIVE_OPTION_INT, AT(start.queen_port), .argument = "PORT", .min = 1, .max = UINT16_MAX,
     .help = "Port of the first queen; default: any free one"},
    {"port-drones", 0, HIVE_OPTION_INT, AT(start.drone_port), .argument = "PORT", .min = 1, .max = UINT16_MAX,
     .help = "Port of the first drone; default: any free one"},
    {"artifacts", 0, HIVE_OPTION_STRING, AT(artifacts), .argument = "DIR", .completion = "directory",
     .help =
         "Where the files of a failed run are kept; default: $XDG_STATE_HOME/hive-runs, for the last 100"},
    {"chaos", 0, HIVE_OPTION_FLAG, AT(has_chaos), .group = FAULTS,
     .help = "Inject random faults while the command runs, as 'launcher chaos' does, but write no keys"},
    {"seed", 0, HIVE_OPTION_INT, AT(chaos.seed), .argument = "N", .max = CHAOS_SEED_MAX, .group = FAULTS,
     .help = "The same seed repeats the same faults. Default: random; it is printed"},
    {"every", 0, HIVE_OPTION_MS, AT(chaos.every_ms), .argument = "TIME", .min = 200, .max = 3600000,
     .group = FAULTS, .help = "Average time between faults; default 1s"},
    {"first-fault", 0, HIVE_OPTION_MS, AT(chaos.first_fault_ms), .argument = "TIME",
     .max = FIRST_FAULT_MAX_MS, .group = FAULTS,
     .help = "Begin the faults after this time, so that the command can set up its data; 0: just before the "
             "command starts. Default: about one --every"},
    {"kinds", 'k', HIVE_OPTION_LIST, AT(chaos.kinds), .argument = "KIND", .group = FAULTS,
     .help = "Only these faults: kill, pause, stop, wipe, cut, delay, lose, transfer"},
    {"harsh", 0, HIVE_OPTION_FLAG, AT(chaos.is_harsh), .group = FAULTS,
     .help = "Take down a majority of the queens for 6 s, and let other faults do that, too. That outage "
             "begins 3 s after the first fault, or at the time of --first-fault"},
    {0},
};

struct hive_option run_options[OPTIONS_MAX];

static bool is_inherited(const char *name)
{
    for (const struct hive_option *own = own_options; own->name; own++)
        if (strcmp(own->name, name) == 0)
            return false;
    return strcmp(name, "top") != 0 && strcmp(name, "tmux") != 0 && strcmp(name, "detach") != 0 &&
           strcmp(name, "apply") != 0;
}

void run_options_init(void)
{
    size_t count = sizeof own_options / sizeof *own_options - 1;
    memcpy(run_options, own_options, sizeof own_options);
    for (const struct hive_option *option = start_options; option->name; option++) {
        assert(count + 1 < OPTIONS_MAX);
        if (is_inherited(option->name))
            run_options[count++] = *option;
    }
}

static int prepare(struct run *run, struct hive_error *error)
{
    struct chaos_choice *chaos = &run->chaos;
    unsigned kinds;
    if (!run->has_chaos && (chaos->seed >= 0 || chaos->every_ms || chaos->kinds.count || chaos->is_harsh))
        return hive_error_set(error, -EINVAL, "--seed, --every, --kinds and --harsh need --chaos");
    if (!run->has_chaos && chaos->first_fault_ms >= 0)
        return hive_error_set(error, -EINVAL, "--first-fault needs --chaos");
    if (run->has_chaos && run->start.queens == 1 && !chaos->is_harsh)
        return hive_error_set(error, -EINVAL, "one queen survives no fault: use --queens 3, or --harsh");
    if (run->artifacts && !*run->artifacts)
        return hive_error_set(error, -EINVAL, "--artifacts is empty, perhaps a variable that is not set");
    if (!chaos->every_ms)
        chaos->every_ms = EVERY_DEFAULT_MS;
    int result = chaos_kinds_parse(&chaos->kinds, &kinds, error);
    return result ? result : start_prepare(&run->start, error);
}

/* ---- the run ---- */

static void await_command(struct command *command, struct recorder *recorder, struct run_faults *faults)
{
    while (!command->child.has_ended) {
        struct pollfd polled[] = {{.fd = command->signals, .events = POLLIN},
                                  {.fd = recorder->frames, .events = POLLIN}};
        poll(polled, 2, run_faults_inject(faults));
        if (polled[1].revents)
            recorder_read(recorder);
        command_take_signals(command);
    }
}

static int run_command(const struct run *run, const struct hive_cluster_file *cluster_file,
                       const struct hive_target *target, struct command *command)
{
    struct hive_error error = {0};
    struct run_faults faults = {0};
    struct artifacts artifacts = {0};
    struct recorder recorder;
    if (run->has_chaos && run_faults_init(&faults, cluster_file, run->chaos, &error)) {
        run_faults_finish(&faults);
        return hive_options_fail(HIVE_EXIT_CONFLICT, &error);
    }
    int64_t seed = run->has_chaos ? (int64_t)faults.schedule.settings.seed : -1;
    recorder_start(&recorder, cluster_file);
    artifacts_hold(&artifacts, cluster_file);
    command_set_environment(cluster_file, target);
    int result = command_init(command, &error);
    if (!result && run->has_chaos)
        run_faults_start(&faults);
    if (!result) {
        command_start(command, &run->words);
        await_command(command, &recorder, &faults);
    }
    run_faults_end(&faults);
    int status = spawn_shell_status(command->child.status);
    recorder_stop(&recorder, status != 0);
    run_faults_finish(&faults);
    if (status) {
        fprintf(stderr, "launcher: the command failed with status %d\n", status);
        artifacts_keep(&artifacts, cluster_file, run->artifacts, seed);
    }
    artifacts_finish(&artifacts);
    return result ? hive_options_fail(HIVE_EXIT_FAILED, &error) : status;
}

/* Runs the user's command in the cluster that was started, and then stops the cluster. Returns the command's
 * exit status. */
static int use_cluster(const struct start *start, const char *cluster)
{
    struct hive_error error = {0};
    struct hive_cluster_file cluster_file;
    struct hive_target target;
    struct command command = {0};
    if (hive_cluster_file_load(cluster, &cluster_file, &error))
        return hive_options_fail(HIVE_EXIT_FAILED, &error);
    int status = hive_target_find(NULL, cluster, &target, &error)
                     ? hive_options_fail(HIVE_EXIT_FAILED, &error)
                     : run_command((const struct run *)start, &cluster_file, &target, &command);
    int warnings = warnings_open(cluster_file.launcher);
    if (!stop_signal_send(cluster_file.launcher))
        ending_await(&cluster_file, ENDING_PRINTS_GRACE);
    warnings_print(warnings);
    command_finish(&command);
    hive_target_finish(&target);
    hive_cluster_file_finish(&cluster_file);
    return status;
}

int run_main(const struct hive_command *command, int argc, char **argv)
{
    struct run run = {.start = START_DEFAULTS, .chaos.seed = -1, .chaos.first_fault_ms = -1};
    struct hive_error error = {0};
    int result = hive_options_parse(command, argc, argv, &run, &run.words, &error);
    if (result)
        return result < 0 ? hive_options_usage_error(command, &error) : HIVE_EXIT_OK;
    run.start.argv = argv;
    run.start.argc = argc - (int)run.words.count;
    run.start.use = use_cluster;
    int status = prepare(&run, &error) ? hive_options_usage_error(command, &error)
                                       : start_cluster(&run.start, argv[0]);
    start_finish(&run.start);
    hive_strings_finish(&run.chaos.kinds);
    hive_strings_finish(&run.words);
    return status;
}
