/* The command line of hivetop. */
#include <errno.h>
#include <unistd.h>

#include "app.h"
#include "base/parse.h"
#include "base/user_locale.h"
#include "export/export.h"
#include "hive/cluster_file.h"
#include "hive/memory.h"
#include "hive/options.h"
#include "hive/process.h"
#include "model/format.h"
#include "options/programs.h"
#include "overviews.h"
#include "screens/screens.h"

#define AT(field) .offset = offsetof(struct app_options, field)
#define SIZE_MIN  8 /* columns and rows of an exported frame */

static const struct hive_option options[] = {
    {"connect", 0, HIVE_OPTION_WORDS, AT(connect), .argument = "HOST:PORT",
     .help = "Watch the cluster of these nodes, separated by commas, instead of the one on this machine",
     .completion = "address"},
    {"cluster", 'c', HIVE_OPTION_STRING, AT(cluster), .argument = "NAME",
     .help = "Watch this cluster, if several run on this machine (default: hivetop asks)",
     .completion = "cluster"},
    {"interval", 'd', HIVE_OPTION_STRING, AT(interval), .argument = "TIME",
     .help = "Poll the nodes at this interval, 0.1 to 60 seconds (default 500ms)"},
    {"count", 'n', HIVE_OPTION_INT, AT(count), .argument = "COUNT", .help = "Exit after COUNT frames",
     .min = 1, .max = INT32_MAX},
    {"once", 0, HIVE_OPTION_FLAG, AT(is_once),
     .help = "Print one frame as plain text as soon as there is a leader, then exit"},
    {"json", 0, HIVE_OPTION_FLAG, AT(is_json), .help = "Like --once, but print each frame as a JSON object"},
    {"require-well", 0, HIVE_OPTION_FLAG, AT(requires_well),
     .help = "Like --once, but wait until WELL; after --timeout, exit with 6 unless STARTING or CHANGING"},
    {"record", 0, HIVE_OPTION_STRING, AT(record), .argument = "FILE",
     .help = "Record everything to a new FILE, as JSON lines", .completion = "file"},
    {"replay", 0, HIVE_OPTION_STRING, AT(replay), .argument = "FILE",
     .help = "Play a recording made by --record or by the simulator", .completion = "file"},
    {"export", 0, HIVE_OPTION_STRING, AT(export), .argument = "FILE",
     .help = "With --replay: write the recording to FILE, to watch it without hivetop: a terminal recording "
             "(.cast), an animated picture (.svg) or a page for browsers (.html). Periods without events are "
             "shortened",
     .completion = "file"},
    {"size", 0, HIVE_OPTION_STRING, AT(size), .argument = "COLUMNSxROWS",
     .help = "With --export: the size of the screen (default 100x30)"},
    {"speed", 0, HIVE_OPTION_STRING, AT(speed), .argument = "FACTOR",
     .help = "Play FACTOR times as fast, 0.0625 to 64 (default 1)"},
    {"at", 0, HIVE_OPTION_MS, AT(at_ms), .argument = "TIME",
     .help = "Start at this time of the recording, such as 90s; with --once and --json, show this moment "
             "(default: the end)",
     .min = 0, .max = INT64_C(100000000000)},
    {"frozen", 0, HIVE_OPTION_FLAG, AT(is_frozen),
     .help = "Open the recording without playing it; Space plays it"},
    {"config", 0, HIVE_OPTION_STRING, AT(config), .argument = "FILE",
     .help = "Save theme, interval and sort order in FILE (default $XDG_CONFIG_HOME/hive/hivetop.conf). "
             "--once and --json apply only a FILE that is given here",
     .completion = "file"},
    {"no-config", 0, HIVE_OPTION_FLAG, AT(has_no_config),
     .help = "Do not read or write a configuration file"},
    {"readonly", 0, HIVE_OPTION_FLAG, AT(is_readonly), .help = "Disable all keys that change the cluster"},
    {"no-mouse", 'M', HIVE_OPTION_FLAG, AT(has_no_mouse),
     .help = "Do not use the mouse, so that the terminal can select text"},
    {"ascii", 0, HIVE_OPTION_FLAG, AT(is_ascii),
     .help = "Draw only with ASCII, for fonts without Braille patterns; in the configuration: ascii = on"},
    {"ends-cluster", 0, HIVE_OPTION_FLAG, AT(ends_cluster),
     .help = "Used by launcher --top: ask whether to stop the cluster, too. Exit status 0: yes; 10: no"},
    {"timeout", 0, HIVE_OPTION_MS, AT(timeout_ms), .argument = "TIME",
     .help = "With --once and --json, wait at most TIME for a leader (default 5s)", .min = 0, .max = 3600000},
    {"endpoints", 0, HIVE_OPTION_WORDS, AT(connect), .argument = "HOST:PORT", .help = "The same as --connect",
     .group = "For etcd", .completion = "address"},
    {"allow-changes", 0, HIVE_OPTION_FLAG, AT(allows_changes),
     .help = "Enable the keys that change a cluster that is not the launcher's", .group = "For etcd"},
    {"cacert", 0, HIVE_OPTION_STRING, AT(access.cacert), .argument = "FILE",
     .help = "Use TLS, and verify the members with this certificate authority", .group = "For etcd",
     .completion = "file"},
    {"cert", 0, HIVE_OPTION_STRING, AT(access.cert), .argument = "FILE",
     .help = "Show this client certificate", .group = "For etcd", .completion = "file"},
    {"key", 0, HIVE_OPTION_STRING, AT(access.key), .argument = "FILE",
     .help = "The key of the client certificate", .group = "For etcd", .completion = "file"},
    {"insecure-skip-tls-verify", 0, HIVE_OPTION_FLAG, AT(access.skips_verification),
     .help = "Use TLS, and accept any certificate", .group = "For etcd"},
    {"user", 0, HIVE_OPTION_STRING, AT(access.user), .argument = "NAME[:PASSWORD]",
     .help = "Log in as this user if that is required; without a password, hivetop asks for it",
     .group = "For etcd"},
    {"password", 0, HIVE_OPTION_STRING, AT(access.password), .argument = "PASSWORD",
     .help = "The password of the user", .group = "For etcd"},
    {0},
};

static const char description[] =
    "Shows in one sentence how the cluster is, and below it the role, term and log of every queen, the "
    "slots and the tasks of every drone, and what happened: elections, crashes and restarts. Without "
    "options it shows the cluster that a launcher runs on this machine.\n\n"
    "No lowercase key changes the cluster. Dangerous actions ask first, and name the process. If an "
    "action would cost the cluster its majority, you must type the name of the node. Actions on nodes "
    "need the launcher, and do not work with --connect. With the mouse you can select, scroll, and sort "
    "by a column.\n\n"
    "hivetop keeps the last hour in memory: [ and ] go back and forward in time, { and } go to the "
    "previous and next election, z freezes the picture, and 0 returns to now. --record saves everything "
    "to a file, and --replay plays it: there, z and the space bar stop and continue, and + and - change "
    "the speed.\n\n"
    "hivetop also checks that the queens agree with each other. A safety violation stays on the screen, "
    "key c shows the evidence, and --once and --json exit with status 7. They exit with status 3 if no "
    "node answers, and with 0 if there is no leader after --timeout.\n\n"
    "If standard output is not a terminal, hivetop prints one frame, as with --once. NO_COLOR turns "
    "colours off.\n\n"
    "These are the keys (? shows them, too):";

static struct hive_command command = {
    .name = "hivetop",
    .summary = "Watch a Hive cluster, and kill, pause or restart its nodes",
    .synopsis = "[HOST:PORT...]",
    .options = options,
    .arguments_max = -1, /* the same as --connect */
    .completion = "address",
    .examples = "hivetop\n    Watch the cluster of this machine.\n"
                "hivetop 10.0.0.7:8080\n    Watch a cluster on other machines, as with --connect.\n"
                "hivetop 127.0.0.1:2379\n    Watch etcd.\n"
                "hivetop --once\n    Print one frame, for a script or an email.\n"
                "hivetop --record lesson.jsonl\n    Watch, and record it.\n"
                "hivetop --replay lesson.jsonl --speed 4\n    Play the recording, four times as fast.\n"
                "hivetop --replay lesson.jsonl --export lesson.html\n    Make a page of it, for others.\n"
                "hivetop --json -n 10 -d 1\n    Print ten JSON objects, one per second.\n",
    .see_also = "hive(1), launcher(1)",
    .offer = hive_cluster_file_offer,
    .environment = HIVE_CLUSTER_ENVIRONMENT
    "XDG_CONFIG_HOME\n    Where the configuration is; default: "
    "~/.config\n"
    "ETCDCTL_ENDPOINTS\n    The members of etcd to watch, if no other cluster is found\n"
    "ETCDCTL_CACERT, ETCDCTL_USER, ...\n    Defaults of the options for etcd, as in etcdctl\n",
    .files = "$XDG_CONFIG_HOME/hive/hivetop.conf\n    Theme, interval and sort order, unless --config is "
             "given\n" HIVE_CLUSTER_FILES,
};

/* COLUMNSxROWS */
static bool parse_size(struct app_options *given)
{
    char *first = hive_strdup(given->size), *second = first;
    int64_t columns = 0, rows = 0;
    strsep(&second, "xX");
    bool is_valid = second && !hive_parse_int(first, SIZE_MIN, 999, &columns) &&
                    !hive_parse_int(second, SIZE_MIN, 999, &rows);
    free(first);
    given->columns = (int)columns;
    given->rows = (int)rows;
    return is_valid;
}

static int check_export(struct app_options *given, struct hive_error *error)
{
    if (!given->export)
        return given->size ? hive_error_set(error, -EINVAL, "--size needs --export") : 0;
    if (!given->replay)
        return hive_error_set(error, -EINVAL, "--export needs --replay; --record makes a recording");
    if (given->is_once || given->is_json)
        return hive_error_set(error, -EINVAL, "--export cannot be combined with --once or --json");
    given->columns = 100;
    given->rows = 30;
    if (given->size && !parse_size(given))
        return hive_error_set(error, -EINVAL, "--size takes a size such as 100x30, not \"%s\"", given->size);
    return export_check_path(given->export, error);
}

/* Checks options that cannot be combined, and the speed. */
static int check(struct app_options *given, struct hive_error *error)
{
    const char *other = given->record          ? "--record"
                        : given->cluster       ? "--cluster"
                        : given->connect.count ? "--connect"
                                               : NULL;
    if (given->replay && other)
        return hive_error_set(error, -EINVAL, "--replay cannot be combined with %s", other);
    if (!given->replay && (given->speed || given->at_ms >= 0))
        return hive_error_set(error, -EINVAL, "%s needs --replay", given->speed ? "--speed" : "--at");
    if (!given->replay && given->is_frozen)
        return hive_error_set(error, -EINVAL, "--frozen needs --replay");
    bool has_screen = !given->replay && !given->connect.count && !given->is_once && !given->is_json;
    if (given->ends_cluster && !has_screen)
        return hive_error_set(error, -EINVAL,
                              "--ends-cluster cannot be combined with --once, --json, --connect or --replay");
    if (given->config && given->has_no_config)
        return hive_error_set(error, -EINVAL, "--config and --no-config cannot be combined");
    if (given->is_readonly && given->allows_changes)
        return hive_error_set(error, -EINVAL, "--readonly and --allow-changes cannot be combined");
    if (check_export(given, error))
        return -EINVAL;
    if (!given->speed)
        return 0;
    if (hive_parse_factor(given->speed, &given->speed_factor) || given->speed_factor < PLAYBACK_SPEED_MIN ||
        given->speed_factor > PLAYBACK_SPEED_MAX)
        return hive_error_set(error, -EINVAL, "--speed takes a factor from 0.0625 to 64, not \"%s\"",
                              given->speed);
    return 0;
}

static int add_addresses(struct hive_strings *addresses, const char *list, struct hive_error *error)
{
    size_t before = addresses->count;
    const char *rest = list;
    for (char *item; (item = hive_parse_item(&rest)); free(item))
        hive_strings_append(addresses, item, strlen(item));
    return addresses->count > before ? 0 : hive_error_set(error, -EINVAL, "'%s' is not HOST:PORT", list);
}

static int run(const struct app_options *app_options, int64_t interval_ms, struct hive_error *error)
{
    bool is_printing = app_options->is_once || app_options->is_json;
    struct app app;
    int result = app_open(&app, app_options, interval_ms, error);
    /* An ambiguous cluster is a usage error; a cluster that does not run is not. */
    if (result && (app_options->replay || result == -EIO)) /* a file could not be read or written */
        return hive_options_fail(HIVE_EXIT_FAILED, error);
    if (result)
        return hive_options_fail(
            result == -EINVAL || result == -EEXIST ? HIVE_EXIT_USAGE : HIVE_EXIT_UNAVAILABLE, error);
    if (!is_printing && !app_options->export && (!isatty(STDOUT_FILENO) || !isatty(STDIN_FILENO))) {
        fprintf(stderr, "hivetop: not a terminal: printing one frame, as with --once\n");
        is_printing = true;
    }
    app_report_choice(&app, app_options, !is_printing);
    int status = app_options->export ? app_run_export(&app, app_options, error)
                 : is_printing       ? app_run_print(&app, app_options, error)
                                     : app_run_live(&app, app_options, error);
    if (is_printing && app_options->ends_cluster && status == HIVE_EXIT_OK)
        status = APP_EXIT_LEFT; /* without a screen, the user cannot choose */
    bool is_good = status == HIVE_EXIT_OK || status == APP_EXIT_LEFT;
    int ending = app_close(&app, is_good ? error : NULL);
    if (is_good && ending && app_options->ends_cluster) /* the exit status is the answer about the cluster */
        hive_options_print_error(error);
    else if (is_good && ending)
        status = HIVE_EXIT_FAILED;
    if (status != HIVE_EXIT_OK && status != APP_EXIT_LEFT) /* with --json, the frame has the details */
        hive_options_print_error(error);
    return status;
}

int main(int argc, char **argv)
{
    hive_process_begin();
    options_overviews = hivetop_overviews;
    hive_process_fork_if_init();
    hive_use_user_locale();
    struct app_options app_options = {
        .timeout_ms = 5000, .recognition_ms = 500, .speed_factor = 1, .at_ms = -1};
    struct hive_strings arguments = {0};
    struct hive_error error = {0};
    int64_t interval_ms = INTERVAL_DEFAULT_MS;
    int status = HIVE_EXIT_OK;
    struct hive_buffer manual = {0};
    hive_buffer_append_text(&manual, description);
    help_append_manual(&manual);
    command.description = manual.data;

    int result = hive_options_parse(&command, argc, argv, &app_options, &arguments, &error);
    access_hide_password(&app_options.access);
    /* Also after an error, which an option of that verb may have caused. */
    if (result <= 0 && argc > 1 && options_refuse_verb(argv[1], &error))
        result = -EINVAL;
    for (size_t i = 0; result == 0 && i < arguments.count; i++)
        result = add_addresses(&app_options.connect, arguments.items[i], &error);
    app_options.is_once |= app_options.requires_well;
    if (result == 0 && app_options.interval)
        result = interval_parse(app_options.interval, &interval_ms, &error);
    if (result == 0)
        result = check(&app_options, &error);
    if (result < 0) {
        status = hive_options_usage_error(&command, &error);
    } else if (result == 0) {
        status = run(&app_options, interval_ms, &error);
    } else {
        status = hive_options_check_output(&command, HIVE_EXIT_OK);
    }

    hive_strings_finish(&app_options.connect);
    access_options_finish(&app_options.access);
    hive_strings_finish(&arguments);
    hive_buffer_finish(&manual);
    return status;
}
