/* Scenarios run one at a time, because copies of a program may share files or ports. */
#include "check/check.h"

#include <errno.h>
#include <inttypes.h>
#include <langinfo.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/user_locale.h"
#include "chaos/schedule.h"
#include "check/clients.h"
#include "check/report.h"
#include "check/slips.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "options/words.h"
#include "run/artifacts.h"
#include "run/recorder.h"

#define TIMEOUT_DEFAULT_MS 20000
#define ATTEMPTS           3 /* of a scenario whose situation does not arise */
#define REPEAT_MAX         1000
#define PROGRESS_COLUMNS   79

struct check {
    struct trial_settings settings;
    int protocol;
    struct hive_strings only;
    const char *junit, *artifacts;
    int64_t first_id, repeat;
    bool is_json;

    struct hive_buffer command;
    /* Has a directory for each scenario that runs or has failed. */
    char *directory;
    struct check_report report;
    const struct scenario *current;
    /* Of the current scenario, from 0. */
    int64_t repetition;
    size_t total;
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
    {"strict", 0, HIVE_OPTION_FLAG, AT(report.is_strict), .help = "Exit with 8 if a scenario was not tested"},
    {"keeps-state", 0, HIVE_OPTION_FLAG, AT(settings.keeps_state),
     .help = "The program stores its term, vote and log, so also restart it"},
    {"timeout", 0, HIVE_OPTION_MS, AT(settings.timeout_ms), .argument = "TIME", .min = 100, .max = 600000,
     .help = "How long a replica may take to start, and a majority to answer; default 20s. A busy machine "
             "gets more"},
    {"json", 'j', HIVE_OPTION_FLAG, AT(is_json),
     .help = "Print the report as one JSON object, and the progress to standard error"},
    {"junit", 0, HIVE_OPTION_STRING, AT(junit), .argument = "FILE", .completion = "file",
     .help = "Also write the report as JUnit XML"},
    {"artifacts", 0, HIVE_OPTION_STRING, AT(artifacts), .argument = "DIR", .completion = "directory",
     .help = "Keep the logs and recordings of failures here; default: $XDG_STATE_HOME/hive-runs"},
    {0},
};

static volatile sig_atomic_t interrupted_by;

static void on_interrupt(int number)
{
    interrupted_by = number;
}

/* Without a text, it clears the line. */
static void show_progress(void *context, const char *text)
{
    const struct check *check = context;
    if (!isatty(STDERR_FILENO))
        return;
    char *line = text ? hive_format("%-16s %zu of %zu: %s", check->current->name, check->report.count + 1,
                                    check->total, text)
                      : NULL;
    fprintf(stderr, "%-*.*s\r", PROGRESS_COLUMNS, PROGRESS_COLUMNS, line ? line : "");
    free(line);
}

static void print(FILE *out, struct hive_buffer *text)
{
    if ((fputs(text->data, out) < 0 || fflush(out)) && errno == EPIPE)
        interrupted_by = SIGPIPE;
    hive_buffer_finish(text);
}

static bool is_chosen(const struct check *check, const struct scenario *scenario)
{
    for (size_t i = 0; i < check->only.count; i++)
        if (strcmp(check->only.items[i], scenario->name) == 0)
            return true;
    return !check->only.count;
}

static int check_name(const struct check *check, const char *name, struct hive_error *error)
{
    struct hive_buffer names = {0};
    const struct scenario *scenario = scenarios;
    int result = 0;
    for (; scenario->name && strcmp(scenario->name, name) != 0; scenario++)
        hive_buffer_format(&names, "%s%s", names.size ? ", " : "", scenario->name);
    if (!scenario->name)
        result = hive_error_set(error, -EINVAL, "no scenario '%s'; there are: %s", name, names.data);
    else if (scenario->needs_state && !check->settings.keeps_state)
        result = hive_error_set(error, -EINVAL, "the scenario '%s' needs --keeps-state", name);
    else if (scenario->needs_cas && !protocol_find(protocols[check->protocol])->has_cas)
        result = hive_error_set(error, -EINVAL, "the scenario '%s' needs --protocol maelstrom", name);
    hive_buffer_finish(&names);
    return result;
}

static int64_t current_seed(const struct check *check)
{
    return (check->settings.seed + check->repetition) % ((int64_t)CHAOS_SEED_MAX + 1);
}

static char *repeat_command(const struct check *check)
{
    struct hive_buffer line = {0};
    hive_buffer_format(&line, "launcher check --only %s --seed %" PRId64, check->current->name,
                       current_seed(check));
    if (check->protocol)
        hive_buffer_format(&line, " --protocol %s", protocols[check->protocol]);
    if (!check->first_id)
        hive_buffer_append_text(&line, " --first-id 0");
    if (check->settings.keeps_state)
        hive_buffer_append_text(&line, " --keeps-state");
    if (check->settings.timeout_ms != TIMEOUT_DEFAULT_MS)
        hive_buffer_format(&line, " --timeout %gs", (double)check->settings.timeout_ms / 1000);
    words_append_quoted(&line, check->settings.command);
    return hive_buffer_take(&line);
}

static void keep_evidence(const struct check *check, struct trial *trial, struct verdict *verdict)
{
    struct hive_error error;
    struct hive_buffer watch = {0};
    char *recording = hive_format("%s/" RECORDING_NAME, trial->config.directory);
    verdict->repeat = repeat_command(check);
    verdict->logs = hive_format("%s/logs", trial->config.directory);
    int64_t at_ms = network_note_at(trial->network, verdict->at_us / 1000 + 1, verdict->reason,
                                    verdict->kind == VERDICT_BROKEN);
    if (network_save_recording(trial->network, recording, &error)) {
        hive_options_print_error(&error);
        free(recording);
        return;
    }
    hive_buffer_format(&watch, "hivetop --frozen --at %" PRId64 "ms --replay", at_ms);
    words_append_quoted(&watch, recording);
    verdict->recording = recording;
    verdict->watch = hive_buffer_take(&watch);
}

/* Returns 1 if the attempt may have missed a bug, 0 if its verdict is final, or a negative errno. */
static int attempt(const struct check *check, struct verdict *verdict, struct hive_error *error)
{
    struct trial trial;
    struct trial_settings settings = check->settings;
    settings.seed = current_seed(check);
    char *directory = check->repetition ? hive_format("%s/%s-%" PRId64, check->directory,
                                                      check->current->name, check->repetition + 1)
                                        : hive_format("%s/%s", check->directory, check->current->name);
    char *data = hive_format("%s/data", directory);
    verdict_finish(verdict);
    int result = trial_init(&trial, &settings, directory, clients_on_reply, error);
    if (!result) {
        scenario_run(check->current, &trial);
        verdict_init(verdict, check->current, &trial);
        if (verdict_is_failure(verdict))
            keep_evidence(check, &trial, verdict);
        else
            result = verdict->kind == VERDICT_NOT_TESTED && !trial.is_miss_final;
        trial_finish(&trial);
    }
    hive_file_remove_tree(verdict_is_failure(verdict) ? data : directory, NULL);
    if (verdict_is_failure(verdict) && !verdict->acknowledged && !check->report.count)
        slips_try_options(verdict, &settings, data);
    free(data);
    free(directory);
    return result;
}

static const char *reason_to_skip(const struct check *check)
{
    if (interrupted_by)
        return "interrupted";
    if (check->current->needs_state && !check->settings.keeps_state)
        return "needs --keeps-state";
    if (check->current->needs_cas && !check->settings.protocol->has_cas)
        return "needs --protocol maelstrom";
    const struct verdict *first = check->report.verdicts;
    return check->report.count && verdict_is_failure(first) && !first->acknowledged
               ? "the program served no request"
               : NULL;
}

static int run_scenario(struct check *check, struct hive_error *error)
{
    struct verdict *verdict = &check->report.verdicts[check->report.count];
    struct hive_buffer line = {0};
    int result = 1;
    for (int i = 0; i < ATTEMPTS && result > 0 && !reason_to_skip(check); i++)
        result = attempt(check, verdict, error);
    show_progress(check, NULL);
    if (result < 0)
        return result;
    if (!verdict_is_failure(verdict) && reason_to_skip(check)) {
        verdict_finish(verdict);
        *verdict = (struct verdict){check->current, VERDICT_SKIPPED, current_seed(check),
                                    .reason = hive_strdup(reason_to_skip(check))};
    }
    check->report.count++;
    check_report_line(verdict, &line);
    print(check->is_json ? stderr : stdout, &line);
    return 0;
}

/* A scenario that is skipped is listed once. */
static int repeat_scenario(struct check *check, struct hive_error *error)
{
    for (check->repetition = 0; check->repetition < check->repeat; check->repetition++) {
        int result = run_scenario(check, error);
        if (result || check->report.verdicts[check->report.count - 1].kind == VERDICT_SKIPPED)
            return result;
    }
    return 0;
}

static int write_junit(const struct check *check, struct hive_error *error)
{
    struct hive_buffer xml = {0};
    check_report_junit(&check->report, &xml);
    int result = check->junit ? hive_file_write(check->junit, xml.data, xml.size, 0666, error) : 0;
    hive_buffer_finish(&xml);
    return result;
}

static int run(struct check *check)
{
    struct hive_error error;
    struct hive_buffer text = {0};
    char *state = hive_file_state_directory(&error), *name = hive_format("check-%d", (int)getpid());
    check->directory = state ? artifacts_directory(state, name, check->artifacts) : NULL;
    free(state);
    free(name);
    /* An empty report finds a wrong path now, and replaces the results of the last run. */
    if (!check->directory || write_junit(check, &error) ||
        hive_file_make_directories(check->directory, 0700, &error))
        return hive_options_fail(HIVE_EXIT_FAILED, &error);
    const struct sigaction action = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND};
    sigaction(SIGINT, &action, NULL);
    signal(SIGTERM, on_interrupt); /* timeout(1) sends it twice */
    hive_buffer_format(&text, "checking %d copies of %s, seed %" PRId64 "\n", REPLICAS,
                       check->settings.command, check->settings.seed);
    print(check->is_json ? stderr : stdout, &text);
    int result = 0;
    for (check->current = scenarios; check->current->name && !result; check->current++)
        result = is_chosen(check, check->current) ? repeat_scenario(check, &error) : 0;
    rmdir(check->directory);
    if (result)
        return hive_options_fail(check->report.count ? HIVE_EXIT_FAILED : HIVE_EXIT_USAGE, &error);
    (check->is_json ? check_report_json : check_report_text)(&check->report, &text);
    print(stdout, &text);
    int status = (int)check_report_status(&check->report);
    if (write_junit(check, &error)) {
        hive_options_print_error(&error);
        return status ? status : HIVE_EXIT_FAILED;
    }
    return !status && interrupted_by ? 128 + interrupted_by : status;
}

/* One argument is a command line; several are its words. */
static void prepare(struct check *check, const struct hive_strings *arguments)
{
    for (size_t i = 0; i < arguments->count; i++)
        words_append_quoted(&check->command, arguments->items[i]);
    bool is_line = arguments->count == 1 && access(arguments->items[0], F_OK) != 0;
    check->settings.command = is_line ? arguments->items[0] : check->command.data;
    check->settings.protocol = protocol_find(check->first_id ? protocols[check->protocol] : PROTOCOL_FROM_N0);
    for (const struct scenario *scenario = scenarios; scenario->name; scenario++)
        check->total += is_chosen(check, scenario) * (size_t)check->repeat;
    check->report.settings = &check->settings;
    check->report.verdicts = hive_calloc(check->total, sizeof(struct verdict));
    check->report.is_repeated = check->repeat > 1;
    hive_use_user_locale();
    check->report.has_unicode = strcmp(nl_langinfo(CODESET), "UTF-8") == 0;
}

int check_run(const struct hive_command *command, int argc, char **argv)
{
    struct check check = {.settings = {.seed = (int64_t)hive_random_below(1000000),
                                       .timeout_ms = TIMEOUT_DEFAULT_MS,
                                       .interrupted_by = &interrupted_by,
                                       .progress = show_progress,
                                       .context = &check},
                          .first_id = 1,
                          .repeat = 1};
    struct hive_strings arguments = {0};
    struct hive_error error = {0};
    int result = hive_options_parse(command, argc, argv, &check, &arguments, &error);
    if (result < 0)
        slips_advise_quotes(argc, argv, check_options, &error);
    if (!result && !check.first_id && !check.protocol)
        result = hive_error_set(&error, -EINVAL, "--first-id needs --protocol maelstrom");
    for (size_t i = 0; i < check.only.count && !result; i++)
        result = check_name(&check, check.only.items[i], &error);
    int status = result < 0 ? hive_options_usage_error(command, &error) : HIVE_EXIT_OK;
    if (!result) {
        prepare(&check, &arguments);
        status = run(&check);
    }
    for (size_t i = 0; i < check.report.count; i++)
        verdict_finish(&check.report.verdicts[i]);
    free(check.report.verdicts);
    free(check.directory);
    hive_buffer_finish(&check.command);
    hive_strings_finish(&check.only);
    hive_strings_finish(&arguments);
    return status;
}
