/* `launcher check` finds bugs in a user's implementation of Raft, without knowing its messages or timeouts
 * (see docs/your-raft.md). It runs five replicas of the program, relays their messages (replicas/network.c),
 * injects faults, and acts as their clients. This file has the command line, and prints the results.
 *
 * The parts, from the outside in:
 *   - A scenario (scenarios.c) provokes one situation in which a typical bug shows. Its script
 *     (scripts.h) is built from moves (moves.h) and steered elections (campaign.h). For the lab, some
 *     scenarios have a second part (endings.h).
 *   - A run (run.h) is a scenario with one seed. runs.c schedules the runs side by side.
 *   - A trial (trial.h) is one attempt of a run, with new replicas. Its clients (clients.h) record a
 *     history of operations, and traffic.h observes and copies the messages between the replicas.
 *   - A verdict (verdict.h) judges a trial, and report.h prints the verdicts.
 *
 * Two things must stay true. First, a program fails only for what was observed: its replies, its end, a stall
 * of a connected majority, or a breach of the lab's contract. Guesses about its messages only steer and
 * explain. Second, a scenario passes only with evidence that its situation arose (trial_expect). Otherwise,
 * it is "not tested".
 *
 * Other words in this folder:
 *   - The lab is the Go lab of MIT's 6.5840, which runs with an adapter (replicas/lab.h). Its contract
 *     (contract.h) is what the lab requires of its interface.
 *   - A slip (slips.h) is a mistake in the use of the protocol, and not in Raft.
 *   - A side is a set of replicas that are connected to each other. Sets of replicas are bit masks.
 *   - An append is an AppendEntries request, with or without entries.
 *   - To capture a message is to copy it as it is sent. To keep it is to store that copy for late
 *     delivery. */
#include "check/check.h"

#include <errno.h>
#include <inttypes.h>
#include <langinfo.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/state_place.h"
#include "base/stop_signal.h"
#include "base/user_locale.h"
#include "chaos/schedule.h"
#include "check/runs.h"
#include "check/slips.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "options/words.h"
#include "replicas/command.h"
#include "replicas/lab.h"
#include "run/artifacts.h"

#define TIMEOUT_DEFAULT_MS 20000
#define ATTEMPTS           3 /* trials of a scenario whose situation does not arise */
#define STRICT_ATTEMPTS    6
#define JOBS_MAX           24 /* so many scenarios stay within 1,024 open files */
#define REPEAT_MAX         1000
#define PROGRESS_COLUMNS   79

struct check {
    struct trial_settings settings;
    int protocol;
    struct hive_strings only;
    const char *junit, *artifacts;
    int64_t first_id, repeat, jobs;
    bool is_json, has_no_snapshots;

    struct hive_buffer command;
    /* The directory of the check. It has a subdirectory for each scenario that runs or has failed. Trials
     * with only warnings are kept in a hidden directory beside it, so that they displace no failure, and
     * scripts do not take them for one. */
    char *directory, *warnings_directory;
    struct check_report report;
    char progress[PROGRESS_COLUMNS + 1];
};

static const char *const protocols[] = {"udp", "maelstrom", NULL};

#define AT(field) offsetof(struct check, field)
const struct hive_option check_options[] = {
    {"protocol", 0, HIVE_OPTION_CHOICE, AT(protocol), .argument = "NAME", .choices = protocols,
     .help = "udp (default): JSON in datagrams; maelstrom: lin-kv on standard input and output"},
    {"first-id", 0, HIVE_OPTION_INT, AT(first_id), .argument = "N", .min = 0, .max = 1,
     .help = "With --protocol maelstrom: 0 calls the replicas n0 to n4; default 1"},
    {"only", 0, HIVE_OPTION_LIST, AT(only), .argument = "SCENARIO",
     .help = "Run only these scenarios, separated by commas"},
    {"seed", 's', HIVE_OPTION_INT, AT(settings.seed), .argument = "N", .min = 0, .max = CHAOS_SEED_MAX,
     .help = "Seed of the random faults; default: random. It is printed"},
    {"repeat", 0, HIVE_OPTION_INT, AT(repeat), .argument = "N", .min = 1, .max = REPEAT_MAX,
     .help = "Run each scenario N times, with consecutive seeds; default 1"},
    {"jobs", 0, HIVE_OPTION_INT, AT(jobs), .argument = "N", .min = 1, .max = JOBS_MAX,
     .help = "Run N scenarios at once; default: as many as the machine has room for"},
    {"strict", 0, HIVE_OPTION_FLAG, AT(report.is_strict),
     .help = "Exit with 8 if a scenario was not tested, or a lab was warned of a breach of its contract"},
    {"keeps-state", 0, HIVE_OPTION_FLAG, AT(settings.keeps_state),
     .help = "The program stores its term, vote and log, so also restart it. The Go lab needs no option"},
    {"no-snapshots", 0, HIVE_OPTION_FLAG, AT(has_no_snapshots),
     .help = "For the Go lab of 6.5840: never call Snapshot"},
    {"timeout", 0, HIVE_OPTION_MS, AT(settings.timeout_ms), .argument = "TIME", .min = 100, .max = 600000,
     .help = "How long a replica may take to start, and a majority to answer; default 20s. A busy machine "
             "gets more"},
    {"json", 'j', HIVE_OPTION_FLAG, AT(is_json),
     .help = "Print the report as one JSON object, and the progress to standard error"},
    {"junit", 0, HIVE_OPTION_STRING, AT(junit), .argument = "FILE", .completion = "file",
     .help = "Also write the report as JUnit XML"},
    {"artifacts", 0, HIVE_OPTION_STRING, AT(artifacts), .argument = "DIR", .completion = "directory",
     .help =
         "Keep the logs and recordings of failures and breaches here; default: $XDG_STATE_HOME/hive-runs"},
    {0},
};

/* All trials end once this is not 0. A positive value is the number of the signal that ended the check. */
static atomic_int stop;

static void on_interrupt(int number)
{
    stop = number;
}

static void show_progress(void *context, const char *text)
{
    struct check *check = context;
    if (!isatty(STDERR_FILENO) || strncmp(text, check->progress, PROGRESS_COLUMNS) == 0)
        return;
    snprintf(check->progress, sizeof check->progress, "%s", text);
    fprintf(stderr, "%-*s\r", PROGRESS_COLUMNS, check->progress);
}

/* Writes `text` to `out`, and frees it. Stops the check if the reader has closed the pipe. */
static void print(FILE *out, struct hive_buffer *text)
{
    if ((fputs(text->data, out) < 0 || fflush(out)) && errno == EPIPE)
        stop = SIGPIPE;
    hive_buffer_finish(text);
}

static void show_verdict(void *context, const struct verdict *verdict)
{
    struct check *check = context;
    struct hive_buffer line = {0};
    if (stop && verdict->kind == VERDICT_SKIPPED) /* the report has one line for all of these */
        return;
    show_progress(check, "");
    check_report_line(verdict, &line);
    print(check->is_json ? stderr : stdout, &line);
}

/* Returns a text that names the option without which the scenario cannot run, or NULL if none is missing. A
 * lab does not need --keeps-state, since it shows in each scenario whether it saves anything. */
static const char *missing_option(const struct check *check, const struct scenario *scenario)
{
    if (scenario->needs_state && !check->settings.keeps_state && !check->settings.is_lab)
        return "needs --keeps-state";
    return scenario->needs_cas && !check->settings.protocol->has_cas ? "needs --protocol maelstrom" : NULL;
}

static bool is_chosen(const struct check *check, const struct scenario *scenario)
{
    for (size_t i = 0; i < check->only.count; i++)
        if (strcmp(check->only.items[i], scenario->name) == 0)
            return true;
    return !check->only.count;
}

/* Checks a name that was given with --only. Returns 0, or -EINVAL and a message if there is no such scenario,
 * or if the scenario needs an option that was not given. */
static int check_name(const struct check *check, const char *name, struct hive_error *error)
{
    struct hive_buffer names = {0};
    const struct scenario *scenario = scenarios;
    int result = 0;
    for (; scenario->name && strcmp(scenario->name, name) != 0; scenario++)
        hive_buffer_format(&names, "%s%s", names.size ? ", " : "", scenario->name);
    if (!scenario->name)
        result = hive_error_set(error, -EINVAL, "no scenario '%s'; there are: %s", name, names.data);
    else if (missing_option(check, scenario))
        result =
            hive_error_set(error, -EINVAL, "the scenario '%s' %s", name, missing_option(check, scenario));
    hive_buffer_finish(&names);
    return result;
}

/* Returns the command line that repeats `run` alone. The caller frees it. */
static char *repeat_command(const struct check *check, const struct run *run)
{
    struct hive_buffer line = {0};
    hive_buffer_format(&line, "launcher check --only %s --seed %" PRId64, run->scenario->name,
                       run->settings.seed);
    if (check->protocol)
        hive_buffer_format(&line, " --protocol %s", protocols[check->protocol]);
    if (!check->first_id)
        hive_buffer_append_text(&line, " --first-id 0");
    if (check->settings.keeps_state)
        hive_buffer_append_text(&line, " --keeps-state");
    if (check->has_no_snapshots)
        hive_buffer_append_text(&line, " " LAB_NO_SNAPSHOTS);
    if (check->settings.timeout_ms != TIMEOUT_DEFAULT_MS)
        hive_buffer_format(&line, " --timeout %gs", (double)check->settings.timeout_ms / 1000);
    words_append_quoted(&line, check->report.program);
    return hive_buffer_take(&line);
}

/* Initializes `run` for one repetition of the scenario. A scenario that does not apply is skipped at once. */
static void plan_run(const struct check *check, const struct scenario *scenario, int64_t repetition,
                     struct run *run)
{
    *run = (struct run){scenario, check->settings, .is_strict = check->report.is_strict,
                        .attempts = check->report.is_strict ? STRICT_ATTEMPTS : ATTEMPTS};
    run->settings.seed = (check->settings.seed + repetition) % ((int64_t)CHAOS_SEED_MAX + 1);
    run->settings.left_ms = trial_limit_ms(&check->settings);
    run->directory = repetition
                         ? hive_format("%s/%s-%" PRId64, check->directory, scenario->name, repetition + 1)
                         : hive_format("%s/%s", check->directory, scenario->name);
    run->aside = hive_format("%s%s", check->warnings_directory, strrchr(run->directory, '/'));
    run->repeat = repeat_command(check, run);
    if (missing_option(check, scenario))
        verdict_skip(&run->verdict, scenario, run->settings.seed, missing_option(check, scenario));
    else if (scenario->lab == LAB_SKIPS && check->settings.is_lab)
        verdict_skip(&run->verdict, scenario, run->settings.seed, "a lab does not answer clients itself");
}

static int run_scenarios(struct check *check, struct hive_error *error)
{
    bool is_graded = check->is_json || check->junit;
    struct runs runs = {.jobs = check->jobs,
                        .is_graded = is_graded,
                        .is_watched = !is_graded && isatty(STDOUT_FILENO),
                        .stop = &stop,
                        .report = &check->report,
                        .reported = show_verdict,
                        .progress = show_progress,
                        .context = check};
    for (const struct scenario *scenario = scenarios; scenario->name; scenario++) {
        if (!is_chosen(check, scenario))
            continue;
        runs.items = hive_realloc(runs.items, runs.count + (size_t)check->repeat, sizeof *runs.items);
        for (int64_t repetition = 0; repetition < check->repeat; repetition++)
            plan_run(check, scenario, repetition, &runs.items[runs.count++]);
    }
    check->report.verdicts = hive_calloc(runs.count, sizeof(struct verdict));
    int result = runs_perform(&runs, error);
    show_progress(check, "");
    for (size_t i = 0; i < runs.count; i++) {
        verdict_finish(&runs.items[i].verdict);
        free(runs.items[i].directory);
        free(runs.items[i].aside);
        free(runs.items[i].repeat);
    }
    free(runs.items);
    return result;
}

/* Builds the lab, runs the scenarios with it, and removes the build. The lab is built only once, so that all
 * scenarios run the same program. Returns 0, or a negative errno and a message. */
static int run_lab(struct check *check, struct hive_error *error)
{
    struct hive_buffer line = {0};
    char *directory = hive_format("%s/lab", check->directory);
    show_progress(check, "building the lab");
    int result = lab_build(check->report.program, ".", directory, &line, error);
    show_progress(check, "");
    if (!result) {
        if (check->has_no_snapshots)
            words_append_quoted(&line, LAB_NO_SNAPSHOTS);
        char *origin = realpath(directory, NULL);
        check->settings.command = line.data;
        check->settings.origin = origin;
        result = run_scenarios(check, error);
        free(origin);
    }
    hive_file_remove_tree(directory, NULL);
    free(directory);
    hive_buffer_finish(&line);
    return result;
}

static int write_junit(const struct check *check, struct hive_error *error)
{
    struct hive_buffer xml = {0};
    check_report_junit(&check->report, &xml);
    int result = check->junit ? hive_file_write(check->junit, xml.data, xml.size, 0666, error) : 0;
    hive_buffer_finish(&xml);
    return result;
}

/* Creates the directories for failures and for warnings, or neither. Both are created before any scenario
 * runs, because the check deletes what is in them, and so must not share them with another check. Returns 0,
 * or a negative errno and a message. */
static int create_directories(struct check *check, const char *state, struct hive_error *error)
{
    char *name = hive_format("check-%d", (int)getpid());
    const char *parent = check->artifacts;
    int result = artifacts_create_directory(state, "", name, parent, &check->directory, error);
    if (!result)
        result = artifacts_create_directory(state, ".", name, parent, &check->warnings_directory, error);
    if (result)
        rmdir(check->directory);
    free(name);
    return state_place_advise(error, result, parent ? "--artifacts" : STATE_PLACE_VARIABLE);
}

/* Runs the prepared check, prints its report, and returns the exit status. */
static int run(struct check *check)
{
    struct hive_error error;
    struct hive_buffer text = {0};
    char *state = hive_file_state_directory(&error);
    /* Writing the unfinished report now detects a wrong path early, and replaces older results. */
    bool is_ready = state && !write_junit(check, &error) && !create_directories(check, state, &error);
    free(state);
    if (!is_ready)
        return hive_options_fail(HIVE_EXIT_FAILED, &error);
    stop_signal_catch(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt); /* the report is written after any number of these */
    hive_buffer_format(&text, "checking %d copies of %s, seed %" PRId64 "\n", REPLICAS, check->report.program,
                       check->settings.seed);
    print(check->is_json ? stderr : stdout, &text);
    int result = check->settings.is_lab ? run_lab(check, &error) : run_scenarios(check, &error);
    rmdir(check->directory);
    rmdir(check->warnings_directory);
    if (result && stop > 0)
        return 128 + stop;
    if (result)
        return hive_options_fail(check->report.count ? HIVE_EXIT_FAILED : HIVE_EXIT_USAGE, &error);
    check->report.is_finished &= stop <= 0;
    (check->is_json ? check_report_json : check_report_text)(&check->report, &text);
    print(stdout, &text);
    int status = (int)check_report_status(&check->report);
    if (write_junit(check, &error)) {
        hive_options_print_error(&error);
        return status ? status : HIVE_EXIT_FAILED;
    }
    return !status && stop > 0 ? 128 + stop : status;
}

/* Derives the program's command, the protocol and the settings of the report from the arguments and the
 * terminal. A single argument that names no file is a command line; otherwise the arguments are its words. */
static void prepare(struct check *check, const struct hive_strings *arguments)
{
    for (size_t i = 0; i < arguments->count; i++)
        words_append_quoted(&check->command, arguments->items[i]);
    bool is_line = arguments->count == 1 && access(arguments->items[0], F_OK) != 0;
    check->settings.command = is_line ? arguments->items[0] : check->command.data;
    check->settings.is_lab = replica_command_is_folder(check->settings.command, ".");
    const char *protocol = check->settings.is_lab ? LAB_PROTOCOL : protocols[check->protocol];
    check->settings.protocol = protocol_find(check->first_id ? protocol : PROTOCOL_FROM_N0);
    check->report.program = check->settings.command;
    check->report.settings = &check->settings;
    check->report.is_repeated = check->repeat > 1;
    struct winsize size;
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0)
        check->report.columns = size.ws_col ? size.ws_col : PROGRESS_COLUMNS + 1;
    hive_use_user_locale();
    check->report.has_unicode = strcmp(nl_langinfo(CODESET), "UTF-8") == 0;
}

int check_run(const struct hive_command *command, int argc, char **argv)
{
    struct check check = {.settings = {.seed = (int64_t)hive_random_below(1000000),
                                       .timeout_ms = TIMEOUT_DEFAULT_MS,
                                       .stop = &stop},
                          .report = {.ending = "interrupted"},
                          .first_id = 1,
                          .repeat = 1};
    struct hive_strings arguments = {0};
    struct hive_error error = {0};
    int result = hive_options_parse(command, argc, argv, &check, &arguments, &error);
    if (result < 0)
        slips_advise_quotes(argc, argv, check_options, &error);
    if (!result)
        prepare(&check, &arguments);
    if (!result && check.has_no_snapshots && !check.settings.is_lab)
        result =
            hive_error_set(&error, -EINVAL, LAB_NO_SNAPSHOTS " needs the folder of a lab as the program");
    if (!result && !check.first_id && !check.protocol)
        result = hive_error_set(&error, -EINVAL, "--first-id needs --protocol maelstrom");
    for (size_t i = 0; i < check.only.count && !result; i++)
        result = check_name(&check, check.only.items[i], &error);
    int status = result < 0 ? hive_options_usage_error(command, &error) : HIVE_EXIT_OK;
    if (!result)
        status = run(&check);
    check_report_finish(&check.report);
    free(check.directory);
    free(check.warnings_directory);
    hive_buffer_finish(&check.command);
    hive_strings_finish(&check.only);
    hive_strings_finish(&arguments);
    return status;
}
