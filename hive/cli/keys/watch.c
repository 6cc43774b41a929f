/* hive watch: changes of keys as they happen.
 *
 * Any queen can serve the stream. If it ends, breaks or is silent for twice the interval of keep-alives, it
 * is continued at another queen after the last id, since indexes are the same everywhere. An interrupted
 * listing has no such id: it starts again, which is reported. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "base/kernel.h"
#include "base/stop_signal.h"
#include "cli/cli.h"
#include "cli/seek.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "http/event_stream.h"

#define SILENCE_MS      10000 /* queens send a keep-alive every 5 s */
#define COMMAND_LOOK_MS 50    /* for the end of other processes than the first */

struct watch {
    struct cli cli;
    int64_t after;   /* -1: start with the next change */
    int64_t count;   /* lines to print; 0: no limit */
    const char *key; /* the only one to watch, or NULL: all that start with `prefix` */
    const char *prefix;
    char **command;    /* to run at each change, as in execvp; owned. NULL: print a line instead */
    bool list;         /* a listing is requested or not complete */
    bool is_in_middle; /* part of it is printed */
    /* Events by name. The changes of a transaction wait here for the last one: they have the same index, so
     * a client that continues after it must have received all of them. */
    cJSON *events;
    struct cli_seek seek;
    struct event_stream stream;
    struct pollfd ends[2]; /* signals, and standard output */
    uint64_t group;        /* the cluster whose ids `stream` has; 0: not known */
    int64_t printed;
    bool is_over; /* enough is printed, or it cannot continue */
    int exit_status;
    /* the connection */
    char address[HIVE_ADDRESS_BYTES];
    bool is_answered, is_ended;
};

const struct hive_option cli_watch_options[] = {
    {"key", 'k', HIVE_OPTION_STRING, CLI_AT(watch, key), .is_selector = true, .argument = "KEY",
     .completion = "key", .help = "Only this key, instead of all that start with PREFIX"},
    {"after", 0, HIVE_OPTION_INT, CLI_AT(watch, after), .argument = "N",
     .help = "Start after index N (default: with the next change)", .max = (int64_t)1 << 53},
    {"list", 0, HIVE_OPTION_FLAG, CLI_AT(watch, list), .help = "Start with a list of all existing keys"},
    {"count", 'n', HIVE_OPTION_INT, CLI_AT(watch, count), .argument = "COUNT",
     .help = "Stop after this many lines, or with the last line of their transaction", .min = 1,
     .max = (int64_t)1 << 53},
    CLI_OPTIONS,
};

static void fail(struct watch *watch, int exit_status)
{
    watch->is_over = true;
    watch->exit_status = exit_status;
}

static bool is_change(const char *name)
{
    return !strcmp(name, "put") || !strcmp(name, "delete");
}

/* INDEX, TYPE, KEY and VALUE, separated by tabs. */
static void print_line(const char *type, const cJSON *json)
{
    struct hive_buffer key = {0}, value = {0}, line = {0};
    hive_json_bytes(json, "key", &key, NULL);
    hive_buffer_format(&line, "%lld\t%s\t", (long long)cli_number(json, "index"), type);
    hive_terminal_escape(&line, key.data, key.size);
    if (hive_json_bytes(json, "value", &value, NULL) == 0) {
        hive_buffer_append(&line, "\t", 1);
        hive_terminal_escape(&line, value.data, value.size);
    }
    puts(line.data);
    hive_buffer_finish(&key);
    hive_buffer_finish(&value);
    hive_buffer_finish(&line);
}

/* True after a signal, or if the reader of the pipe has gone: "hive watch | head -1" ends with its first
 * line, not with the next change. */
static bool is_interrupted(struct watch *watch, int wait_ms)
{
    struct pollfd ends[] = {watch->ends[0], watch->ends[1]};
    return poll(ends, 2, wait_ms) > 0;
}

/* Waits for the end of the command. A signal ends both, and a second one kills it, with all its processes.
 * Returns its status as of waitpid. */
static int wait_for_command(struct watch *watch, struct child *child)
{
    int sent = 0, ended = kernel_watch_process(child->process.pid);
    struct pollfd either[2] = {{.fd = ended, .events = POLLIN}, {.fd = watch->ends[0].fd, .events = POLLIN}};
    bool is_signalled = false;
    do {
        struct signalfd_siginfo signal;
        poll(either, 2, COMMAND_LOOK_MS);
        if (child_has_ended(child))
            either[0].fd = -1;
        int due = sent;
        if (read(watch->ends[0].fd, &signal, sizeof signal) == sizeof signal) {
            int number = (int)signal.ssi_signo;
            bool is_second = stop_signal_record(number, signal.ssi_code, is_signalled);
            bool has_received =
                is_signalled || child_has_received(child, number, signal.ssi_code, (pid_t)signal.ssi_pid);
            if (is_second && number != SIGHUP) /* a shell repeats that one */
                due = SIGKILL;
            else if (!sent && (number == SIGHUP || !has_received))
                due = SIGTERM;
            watch->exit_status = cli_ended_by(number);
            watch->is_over = is_signalled = true;
            if (!due) /* the command has received it, too */
                child_wake(child);
        }
        if (is_signalled && child->has_ended &&
            !due) /* a shell ends without its programs in the background */
            due = SIGTERM;
        if (due != sent)
            child_signal(child, sent = due);
    } while (!child->has_ended || (sent && child_is_left(child, sent == SIGKILL)));
    if (ended >= 0)
        close(ended);
    watch->is_over |= is_interrupted(watch, 0); /* the signal may have come with the end of the command */
    return child->status;
}

/* Runs the command with the key in its environment, and the value as its standard input. Only after the last
 * change of a transaction may another watch continue with the next index, and only if all keys are listed. */
static void run_command(struct watch *watch, const char *type, const cJSON *json)
{
    struct hive_buffer key = {0}, value = {0};
    int64_t index = cli_number(json, "index");
    hive_json_bytes(json, "key", &key, NULL);
    hive_json_bytes(json, "value", &value, NULL);
    char *number = hive_format("%lld", (long long)index),
         *after = hive_format("%lld", (long long)index - (json->next != NULL));
    setenv("HIVE_EVENT", type, 1);
    setenv("HIVE_KEY", key.data, 1);
    setenv("HIVE_INDEX", number, 1);
    setenv("HIVE_AFTER", watch->list ? "" : after, 1);
    int input = memfd_create("value", MFD_CLOEXEC); /* /tmp may be full, or read-only */
    if (input < 0 || hive_file_write_all(input, value.data, value.size) || lseek(input, 0, SEEK_SET)) {
        fail(watch, cli_fail(HIVE_EXIT_FAILED, "cannot pass on the value: %s", strerror(errno)));
    } else {
        signal(SIGCHLD, SIG_DFL);
        struct child child;
        const struct spawn spawn = {.argv = watch->command, .death_signal = SIGKILL, .streams = {input}};
        child_start(&child, &spawn, "hive: ");
        int status = wait_for_command(watch, &child);
        /* Daemons of the command are children of this program now. They must not stay zombies. */
        signal(SIGCHLD, SIG_IGN);
        child_reap_orphans();
        if (WIFEXITED(status) &&
            (WEXITSTATUS(status) == SPAWN_CANNOT_RUN || WEXITSTATUS(status) == SPAWN_NOT_FOUND)) {
            cli_fail(HIVE_EXIT_FAILED,
                     "the watch ends, since exit status %d means that a program could not be run",
                     WEXITSTATUS(status));
            fail(watch, WEXITSTATUS(status));
        }
    }
    if (input >= 0)
        close(input);
    free(number);
    free(after);
    hive_buffer_finish(&key);
    hive_buffer_finish(&value);
}

/* True if the event is about the key of --key, or there is none. */
static bool is_wanted(const struct watch *watch, const cJSON *json)
{
    struct hive_buffer key = {0};
    bool is_same = !watch->key || hive_json_bytes(json, "key", &key, NULL) || !strcmp(key.data, watch->key);
    hive_buffer_finish(&key);
    return is_same;
}

/* The event's object, with its name as the first field. */
static void print_object(const char *type, cJSON *json)
{
    cJSON *object = cJSON_CreateObject();
    cJSON_AddStringToObject(object, "event", type);
    while (json->child) {
        cJSON *item = cJSON_DetachItemViaPointer(json, json->child);
        cJSON_AddItemToObject(object, item->string, item);
    }
    cli_print_json(object);
}

/* Returns false if the output cannot be written, for example because the pipe was closed. */
static bool flush(struct watch *watch)
{
    if (fflush(stdout) == 0 && !ferror(stdout))
        return true;
    fail(watch, cli_fail(HIVE_EXIT_FAILED, "cannot write: %s", strerror(errno)));
    return false;
}

/* A listing counts only once it is complete, so until then the stream cannot continue after an id. */
static void keep_place(struct watch *watch, const char *name, bool is_line)
{
    if (!strcmp(name, "listed"))
        watch->list = false;
    if (!strcmp(name, "too-old"))
        watch->list = true;
    watch->is_in_middle = watch->list && is_line;
}

/* If the stream ended in the middle of a listing, reports that it starts again. */
static void discard_listing(struct watch *watch)
{
    if (!watch->is_in_middle || watch->is_over)
        return;
    watch->is_in_middle = false;
    cli_notice("the listing from %s was interrupted: it starts again, with all keys", watch->address);
    if (watch->cli.json) {
        cJSON *object = cJSON_CreateObject();
        cJSON_AddStringToObject(object, "event", "again");
        cli_print_json(object);
    }
    flush(watch);
}

static bool is_line(const char *name)
{
    return is_change(name) || !strcmp(name, "entry");
}

/* Prints the event, or runs the command for it. */
static void process(struct watch *watch, const char *name, cJSON *json)
{
    if (!strcmp(name, "too-old"))
        cli_notice(
            "%s does not have all changes that were requested: all current keys follow, then new changes",
            watch->address);
    if (watch->command && is_line(name))
        run_command(watch, name, json);
    else if (watch->cli.json && !watch->command)
        print_object(name, json);
    else if (is_line(name) && !watch->command)
        print_line(name, json);
    watch->printed += is_line(name);
}

static bool take_event(const struct event_stream_event *event, void *context)
{
    struct watch *watch = context;
    struct hive_error error = {{0}};
    cJSON *json = hive_json_parse_object(event->data, event->bytes, &error);
    if (!json) {
        fail(watch, cli_fail(HIVE_EXIT_FAILED, "%s sent something that is not a Hive event: %s",
                             watch->address, error.message));
        return false;
    }
    keep_place(watch, event->name, is_line(event->name));
    int64_t index = cli_number(json, "index");
    if (is_wanted(watch, json))
        cJSON_AddItemToObject(watch->events, event->name, json);
    else
        cJSON_Delete(json);
    /* Only the last change of a transaction has an id, and none within a listing. */
    if (is_change(event->name) && !watch->list && strtoll(event->id, NULL, 10) < index)
        return true;
    while (!watch->is_over && (json = watch->events->child)) {
        process(watch, json->string, json);
        cJSON_Delete(cJSON_DetachItemViaPointer(watch->events, json));
    }
    watch->is_over = watch->is_over || (watch->count && watch->printed >= watch->count);
    return flush(watch) && !watch->is_over;
}

static bool take_piece(const void *data, size_t bytes, void *context)
{
    struct watch *watch = context;
    watch->is_answered = true;
    if (event_stream_feed(&watch->stream, data, bytes, take_event, watch))
        return true;
    if (watch->stream.is_too_long)
        fail(watch,
             cli_fail(HIVE_EXIT_FAILED, "%s sent a line that is too long for an event", watch->address));
    return false;
}

/* Keeps the reason of a refusal. */
static void take_refusal(struct watch *watch, const struct hive_http_response *response)
{
    struct hive_problem problem;
    hive_problem_read(response, &problem);
    snprintf(watch->seek.reason, sizeof watch->seek.reason, "%.60s: %.400s (HTTP %d)", watch->address,
             problem.detail, response->status);
}

static void end_connection(struct hive_http_response *response, void *context)
{
    struct watch *watch = context;
    watch->is_ended = true;
    if (watch->is_over)
        return;
    if (response->status >= 300)
        take_refusal(watch, response);
    else if (!response->status)
        snprintf(watch->seek.reason, sizeof watch->seek.reason, "%.100s: %.100s", watch->address,
                 response->failure);
    if (cli_seek_is_refused(&watch->seek, response->status))
        fail(watch, cli_fail(HIVE_EXIT_FAILED, "%s", watch->seek.reason));
}

static char *make_url(const struct watch *watch)
{
    struct hive_buffer url = {0};
    hive_buffer_format(&url, "http://%s/watch?prefix=", watch->address);
    hive_path_append(&url, watch->key ? watch->key : watch->prefix);
    if (watch->list)
        hive_buffer_append_text(&url, "&list=1");
    else if (watch->after >= 0)
        hive_buffer_format(&url, "&after=%lld", (long long)watch->after);
    return hive_buffer_take(&url);
}

/* A cluster that was made anew has the same indexes for other changes, and cannot know that an id is not its
 * own. */
static void check_cluster(struct watch *watch)
{
    bool is_other = watch->group && watch->seek.group && watch->group != watch->seek.group;
    if (!is_other || watch->list)
        return;
    cJSON *json = cJSON_CreateObject();
    cJSON_AddNumberToObject(json, "oldest", 0);
    watch->list = true;
    process(watch, "too-old", json);
    cJSON_Delete(json);
    flush(watch);
}

/* Follows the queen at `address` until the stream ends. */
static void follow(struct watch *watch)
{
    check_cluster(watch);
    char *url = make_url(watch);
    char *id = hive_format("Last-Event-ID: %s", event_stream_last_id(&watch->stream));
    bool has_place = *event_stream_last_id(&watch->stream) && !watch->list;
    const char *headers[] = {has_place ? id : NULL, NULL};
    struct hive_http_request request = {.method = "GET",
                                        .url = url,
                                        .token = watch->seek.token,
                                        .headers = headers,
                                        .idle_timeout_ms = SILENCE_MS,
                                        .piece = take_piece};
    struct hive_http_client *client = hive_http_client_create();
    watch->is_answered = watch->is_ended = false;
    watch->events = cJSON_CreateObject();
    hive_http_client_start(client, &request, end_connection, watch);
    while (!watch->is_ended && !watch->is_over) {
        hive_http_client_wait(client, watch->ends, 2, SILENCE_MS);
        if (is_interrupted(watch, 0))
            watch->is_over = true;
    }
    hive_http_client_destroy(client);
    if (watch->is_answered && watch->seek.group)
        watch->group = watch->seek.group;
    cJSON_Delete(watch->events); /* an incomplete transaction is sent again */
    event_stream_restart(&watch->stream);
    discard_listing(watch);
    free(url);
    free(id);
}

/* Follows one queen after the other, until none has served a stream for --timeout. */
static int follow_all(struct watch *watch)
{
    int64_t until_ms = hive_clock_monotonic_ms() + watch->cli.timeout_ms;
    int pause_ms = 0;
    while (!watch->is_over && !is_interrupted(watch, pause_ms)) {
        bool is_found = cli_seek_round(&watch->seek, CLI_WANTED_LED, until_ms, watch->address);
        if (is_found) {
            follow(watch);
            is_found = watch->is_answered;
        }
        if (is_found) {
            until_ms = hive_clock_monotonic_ms() + watch->cli.timeout_ms;
            pause_ms = 0;
            continue;
        }
        if (!watch->is_over && hive_clock_monotonic_ms() >= until_ms)
            return cli_fail(HIVE_EXIT_UNAVAILABLE, "no queen to watch within %g s: %s",
                            (double)watch->cli.timeout_ms / 1000, watch->seek.reason);
        pause_ms = cli_longer_pause(pause_ms);
    }
    return watch->exit_status;
}

int cli_watch(const struct hive_command *command, int argc, char **argv)
{
    struct watch watch = {.cli.timeout_ms = CLI_TIMEOUT_MS, .after = -1, .exit_status = HIVE_EXIT_OK};
    int exit_status;
    if (!cli_begin(&watch.cli, command, argc, argv, &exit_status))
        return exit_status;
    const struct hive_strings *words = &watch.cli.arguments;
    size_t own = words->count, most = watch.key ? 0 : 1; /* words before "--", and how many there may be */
    for (int i = 1; i < argc && own == words->count; i++)
        if (strcmp(argv[i], "--") == 0)
            own -= (size_t)(argc - i - 1);
    watch.prefix = own ? words->items[0] : "";
    if (words->count > own)
        watch.command = cli_program(&watch.cli, own);
    if (watch.key && !*watch.key) { /* no such key can exist, so it would wait for ever */
        exit_status = cli_fail(HIVE_EXIT_USAGE, "--key is empty, perhaps a variable that is not set");
    } else if (!watch.command && strcmp(argv[argc - 1], "--") == 0) {
        exit_status = cli_fail(HIVE_EXIT_USAGE, "the program after '--' is missing");
    } else if (watch.key && own == 1) {
        exit_status = cli_fail(
            HIVE_EXIT_USAGE,
            "--key cannot be combined with a PREFIX. If '%s' is a program to run, write '--' before it",
            words->items[0]);
    } else if (own > most) { /* rather a mistake than a program */
        exit_status =
            cli_fail(HIVE_EXIT_USAGE, "write '--' before the program to run: hive watch PREFIX -- %s",
                     words->items[most]);
    } else if (watch.list && watch.after >= 0) {
        exit_status = cli_fail(HIVE_EXIT_USAGE, "--list and --after cannot be combined");
    } else {
        watch.ends[0] = (struct pollfd){.fd = watch.command ? cli_open_signals() : -1, .events = POLLIN};
        watch.ends[1] = (struct pollfd){.fd = STDOUT_FILENO}; /* POLLERR: the reader has gone */
        cli_seek_begin(&watch.seek, &watch.cli);
        exit_status = follow_all(&watch);
        if (exit_status == HIVE_EXIT_OK)
            exit_status = cli_end_by_signal(watch.ends[0].fd, exit_status);
        cli_seek_finish(&watch.seek);
        event_stream_finish(&watch.stream);
        if (watch.command)
            close(watch.ends[0].fd);
    }
    free(watch.command);
    cli_end(&watch.cli);
    return exit_status;
}
