/* What the verbs have in common: parse the options, find the cluster, call it, print the answer. */
#include "cli/cli.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/json.h"
#include "base/text.h"
#include "cli/progress.h"
#include "cli/tasks/slow_stops.h"
#include "client/joined.h"
#include "client/known_queens.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/process.h"
#include "hive/terminal.h"

/* The message was about the command line. */
static bool is_usage_error;

/* What --json prints at the end: the last error, unless a document followed it. */
static cJSON *problem;

static void set_problem(enum hive_exit exit_status, const char *type, const char *detail)
{
    cJSON_Delete(problem);
    problem = hive_options_problem(exit_status, type, detail);
}

cJSON *cli_swap_problem(cJSON *other)
{
    cJSON *last = problem;
    problem = other;
    return last;
}

void cli_set_problem_type(const char *type)
{
    char *uri = hive_format(HIVE_PROBLEM_URI "%s", type);
    cJSON_ReplaceItemInObject(problem, "type", cJSON_CreateString(uri));
    free(uri);
}

/* The cluster is that of HIVE_CONNECT. */
static bool is_from_environment;
/* The last call has found no leader. */
static bool lacks_leader;

/* HIVE_CONNECT may be left over from another cluster. */
static void mention_local_cluster(void)
{
    struct hive_cluster_file cluster_file;
    if (!is_from_environment || hive_cluster_file_find_running(NULL, &cluster_file, NULL))
        return;
    fprintf(stderr, "hive: to use the cluster '%s' on this machine, unset HIVE_CONNECT\n", cluster_file.name);
    hive_cluster_file_finish(&cluster_file);
}

/* Prints "hive: MESSAGE" on standard error. The message of a queen may quote untrusted input, so it is
 * escaped. Returns the message as it was printed, which the caller frees. */
__attribute__((format(printf, 1, 0))) static char *print_message(const char *format, va_list arguments)
{
    struct hive_buffer message = {0}, line = {0};
    hive_buffer_vformat(&message, format, arguments);
    hive_terminal_escape(&line, message.data, message.size);
    hive_buffer_finish(&message);
    cli_progress_clear();
    fflush(stdout);
    fprintf(stderr, "hive: %s\n", line.data);
    return hive_buffer_take(&line);
}

void cli_notice(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    free(print_message(format, arguments));
    va_end(arguments);
}

enum hive_exit cli_fail(enum hive_exit exit_status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *line = print_message(format, arguments);
    va_end(arguments);
    if (exit_status != HIVE_EXIT_OK)
        set_problem(exit_status, NULL, line);
    if (exit_status == HIVE_EXIT_UNAVAILABLE)
        mention_local_cluster();
    is_usage_error = exit_status == HIVE_EXIT_USAGE;
    free(line);
    return exit_status;
}

/* A change was made, so a later error must not look as if it had failed. */
static bool has_changed;

/* The signal that has ended the verb; 0: none. */
static int ended_by;

int cli_ended_by(int signal_number)
{
    ended_by = signal_number;
    return 128 + signal_number;
}

int cli_end_by_signal(int descriptor, int exit_status)
{
    struct signalfd_siginfo signal;
    bool is_ended = read(descriptor, &signal, sizeof signal) == sizeof signal;
    return is_ended ? cli_ended_by((int)signal.ssi_signo) : exit_status;
}

void cli_nothing_changed(void)
{
    has_changed = false;
}

int cli_run_verb(const struct hive_command *verb, int argc, char **argv)
{
    int exit_status = verb->run(verb, argc, argv);
    cli_progress_clear();
    if (is_usage_error && exit_status == HIVE_EXIT_USAGE) /* as the parser of the options does */
        fprintf(stderr, "Try 'hive %s --help'.\n", verb->name);
    if (hive_options_want_json() && problem && exit_status) {
        cJSON_ReplaceItemInObject(problem, "exit_status", cJSON_CreateNumber(exit_status));
        cli_print_json(problem);
    }
    int checked = hive_options_check_output(verb, exit_status);
    if (ended_by == SIGINT && checked == exit_status)
        hive_process_end_by_interrupt();
    if (checked == exit_status || !has_changed)
        return checked;
    return cli_fail(HIVE_EXIT_INCOMPLETE, "the change was made nevertheless: do not repeat it");
}

static bool is_idempotency_key(const char *key)
{
    size_t bytes = 0;
    while (key[bytes] >= ' ' && key[bytes] <= '~')
        bytes++;
    /* HTTP drops spaces at the ends of a header. */
    return bytes > 0 && bytes <= HIVE_IDEMPOTENCY_KEY_BYTES && key[bytes] == '\0' && key[0] != ' ' &&
           key[bytes - 1] != ' ';
}

bool cli_parse(struct cli *cli, const struct hive_command *command, int argc, char **argv, int *exit_status)
{
    struct hive_error error = {{0}};
    int64_t default_ms = cli->timeout_ms;
    cli->timeout_ms = 0;
    int result = hive_options_parse(command, argc, argv, cli, &cli->arguments, &error);
    cli->has_usual_timeout = !cli->timeout_ms && default_ms == CLI_TIMEOUT_MS;
    if (!cli->timeout_ms)
        cli->timeout_ms = default_ms;
    if (result) {
        *exit_status = result < 0 ? hive_options_usage_error(command, &error) : HIVE_EXIT_OK;
        return false;
    }
    if (cli->quiet)
        stdout = fopen("/dev/null", "w"); /* programs that the verb runs keep their output */
    if (cli->key && !is_idempotency_key(cli->key)) {
        *exit_status = cli_fail(
            HIVE_EXIT_USAGE,
            "--idempotency-key must have 1 to %d printable ASCII characters, and no space at its ends",
            HIVE_IDEMPOTENCY_KEY_BYTES);
        cli_end(cli);
        return false;
    }
    return true;
}

/* Two attempts through a follower: to the leader, to the others, and both ways back. */
#define SLOW_MESSAGES 8

/* Sets `is_ambiguous`, and reports the choice, if the target is the launcher's cluster of `file` only because
 * that comes before the joined one. A verb that looks its cluster up again and again reports it once. */
static void report_choice(struct cli *cli, const struct hive_cluster_file *file)
{
    const char *first = cli->target.addresses[0];
    bool is_taken = hive_cluster_file_name_of(file, first) != first; /* it may have started just now */
    if (!is_taken || cli->is_ambiguous)
        return;
    char *choice = joined_describe_choice(cli->cluster, file->name);
    if (choice)
        cli_notice("%s", choice);
    cli->is_ambiguous = choice != NULL;
    free(choice);
}

/* Allows for the slow motion of a launcher's cluster, and refuses one of another system. */
static int adapt_to_cluster(struct cli *cli, struct hive_error *error)
{
    struct hive_cluster_file file;
    int result = 0;
    if (hive_cluster_file_find_running(cli->cluster, &file, NULL))
        return 0;
    report_choice(cli, &file);
    if (cli->has_usual_timeout && file.slow > 1)
        cli->timeout_ms = CLI_TIMEOUT_MS + (int64_t)file.slow * SLOW_MESSAGES * HIVE_SLOW_MESSAGE_MS;
    /* Nodes with a port for their peers do not serve Hive's API. Their 404 would look like a missing key. */
    for (size_t i = 0; i < file.node_count; i++)
        if (file.nodes[i].peer_port && strcmp(file.nodes[i].address, cli->target.addresses[0]) == 0)
            result = hive_error_set(error, -EINVAL,
                                    "cluster %s does not run Hive: use its own client, with 'launcher env'",
                                    file.name);
    if (result)
        hive_target_finish(&cli->target);
    hive_cluster_file_finish(&file);
    return result;
}

enum hive_exit cli_look_up(struct cli *cli, struct hive_error *error)
{
    int result = hive_target_find(&cli->connect, cli->cluster, &cli->target, error);
    const char *environment = getenv("HIVE_CONNECT");
    is_from_environment = !cli->connect.count && !cli->cluster && environment && *environment;
    if (!result && !cli->connect.count && !is_from_environment)
        result = adapt_to_cluster(cli, error);
    /* An ambiguous choice is an error of the command line, a cluster that does not run is not. */
    return !result                                  ? HIVE_EXIT_OK
           : result == -EINVAL || result == -EEXIST ? HIVE_EXIT_USAGE
                                                    : HIVE_EXIT_UNAVAILABLE;
}

bool cli_find(struct cli *cli, int *exit_status)
{
    struct hive_error error = {{0}};
    enum hive_exit result = cli_look_up(cli, &error);
    if (result == HIVE_EXIT_OK)
        return true;
    *exit_status = cli_fail(result, "%s", error.message);
    cli_end(cli);
    return false;
}

bool cli_begin(struct cli *cli, const struct hive_command *command, int argc, char **argv, int *exit_status)
{
    return cli_parse(cli, command, argc, argv, exit_status) && cli_find(cli, exit_status);
}

void cli_end(struct cli *cli)
{
    if (!lacks_leader) /* another request would only prolong the verb beyond its --timeout */
        cli_slow_stops_warn(cli);
    if (is_from_environment)
        known_queens_update(&cli->target);
    hive_strings_finish(&cli->connect);
    hive_strings_finish(&cli->arguments);
    hive_target_finish(&cli->target);
}

/* Prints the error, and keeps the problem document of the queen for --json. A condition that did not hold is
 * reported with the index to compare with next time. */
static enum hive_exit fail_call(const struct cli *cli, enum hive_exit exit_status,
                                const struct hive_answer *answer, const char *message)
{
    uint64_t index = cli_etag_index(answer);
    if (answer->status == 409 && exit_status == HIVE_EXIT_FAILED) /* not possible in the present state */
        exit_status = HIVE_EXIT_CONFLICT;
    if (answer->status == 400 && exit_status == HIVE_EXIT_FAILED) /* a mistake that only the queen has seen */
        exit_status = HIVE_EXIT_USAGE;
    /* These are answers, not errors of a queen: which one has sent them does not matter. */
    bool is_usual = exit_status == HIVE_EXIT_NOT_FOUND || exit_status == HIVE_EXIT_CONFLICT;
    if (cli->wanted_key && strcmp(answer->problem.type, "not-found") == 0)
        cli_fail(exit_status, "no such key: %s", cli->wanted_key);
    else
        cli_fail(exit_status, "%s", is_usual && *answer->problem.type ? answer->problem.detail : message);
    if (*answer->problem.type)
        set_problem(exit_status, answer->problem.type, answer->problem.detail);
    if (answer->status == 401)
        mention_local_cluster();
    if (answer->status)
        cJSON_AddNumberToObject(problem, "status", answer->status);
    if (answer->status == 412)
        cJSON_AddItemToObject(problem, "index",
                              index ? cJSON_CreateNumber((double)index) : cJSON_CreateNull());
    return exit_status;
}

#define LAST_REQUEST_MS 500 /* at least, so that a healthy cluster can answer the last request of a wait */

static int64_t request_ms(const struct cli *cli)
{
    if (!cli->deadline_ms)
        return cli->timeout_ms;
    int64_t left_ms = cli->deadline_ms - hive_clock_monotonic_ms();
    return left_ms > LAST_REQUEST_MS ? left_ms : LAST_REQUEST_MS;
}

static struct hive_call complete_call(const struct cli *cli, struct hive_call call)
{
    call.key = cli->key;
    call.timeout_ms = request_ms(cli);
    return call;
}

/* Reports the result of a call, or repeats it. */
static enum hive_exit conclude(const struct cli *cli, struct hive_call call, enum hive_exit exit_status,
                               struct hive_answer *answer, struct hive_error error)
{
    for (bool is_told = false; exit_status == HIVE_EXIT_UNAVAILABLE && cli->is_patient; is_told = true) {
        if (!is_told)
            cli_fail(HIVE_EXIT_OK, "%s; waiting until there is one",
                     has_changed ? "the request was accepted, but no leader answers now" : error.message);
        hive_answer_finish(answer);
        cli_pause(cli_longer_pause(0));
        exit_status = hive_call(&cli->target, &call, answer, &error);
    }
    lacks_leader = exit_status == HIVE_EXIT_UNAVAILABLE;
    if (exit_status == HIVE_EXIT_OK && !call.is_idempotent)
        has_changed = true;
    if (cli->harmless_problem && strcmp(answer->problem.type, cli->harmless_problem) == 0)
        return HIVE_EXIT_OK;
    if (cli->has_fallback && (answer->status == 405 || strcmp(answer->problem.type, "too-old") == 0))
        return HIVE_EXIT_OK;
    if (exit_status == HIVE_EXIT_UNAVAILABLE && cli->reports_outage)
        return exit_status;
    if (exit_status == HIVE_EXIT_UNKNOWN && cli->key)
        return cli_fail(exit_status, "%s; you can safely repeat it with the same --idempotency-key",
                        error.message);
    if (exit_status == HIVE_EXIT_UNKNOWN && cli->check_with)
        return cli_fail(exit_status, "%s; check with '%s' before you repeat it", error.message,
                        cli->check_with);
    if (exit_status != HIVE_EXIT_OK)
        return fail_call(cli, exit_status, answer, error.message);
    return exit_status;
}

enum hive_exit cli_call(const struct cli *cli, struct hive_call call, struct hive_answer *answer)
{
    struct hive_error error = {{0}};
    call = complete_call(cli, call);
    enum hive_exit exit_status = hive_call(&cli->target, &call, answer, &error);
    return conclude(cli, call, exit_status, answer, error);
}

/* The JSON object of an answer, or NULL with a message. */
static cJSON *parse_answer(const struct hive_answer *answer)
{
    struct hive_error error = {{0}};
    const char *body = answer->body.data ? answer->body.data : "";
    cJSON *json = hive_json_parse_object(body, answer->body.size, &error);
    if (!json)
        cli_fail(HIVE_EXIT_FAILED, "%s did not answer with valid Hive JSON: %s", answer->from, error.message);
    return json;
}

cJSON *cli_call_json(const struct cli *cli, struct hive_call call, int *http_status,
                     enum hive_exit *exit_status)
{
    struct hive_answer answer;
    cJSON *json = NULL;
    *exit_status = cli_call(cli, call, &answer);
    if (*exit_status == HIVE_EXIT_OK && !(json = parse_answer(&answer)))
        *exit_status = call.is_idempotent ? HIVE_EXIT_FAILED : HIVE_EXIT_UNKNOWN;
    if (http_status)
        *http_status = answer.status;
    hive_answer_finish(&answer);
    return json;
}

cJSON *cli_get_json(const struct cli *cli, const char *path, enum hive_exit *exit_status)
{
    return cli_call_json(cli, (struct hive_call){.method = "GET", .path = path, .is_idempotent = true}, NULL,
                         exit_status);
}

cJSON *cli_ask_queen(const struct cli *cli, const char *address, const char *path, int64_t timeout_ms)
{
    char addresses[1][HIVE_ADDRESS_BYTES];
    snprintf(addresses[0], sizeof addresses[0], "%s", address);
    struct hive_target target = {.addresses = addresses, .count = 1};
    memcpy(target.token, cli->target.token, sizeof target.token);
    struct hive_call call = {.method = "GET", .path = path, .timeout_ms = timeout_ms, .is_idempotent = true};
    struct hive_answer answer;
    cJSON *json = NULL;
    if (hive_call(&target, &call, &answer, NULL) == HIVE_EXIT_OK)
        json = hive_json_parse_object(answer.body.data, answer.body.size, NULL);
    hive_answer_finish(&answer);
    return json;
}

int cli_read_input(const char *path, size_t max_bytes, struct hive_buffer *content, struct hive_error *error)
{
    if (strcmp(path, "-") == 0 && isatty(STDIN_FILENO))
        fputs("hive: reading from the terminal: Ctrl-D ends the input\n", stderr);
    return hive_file_read_input(path, max_bytes, content, error);
}

cJSON *cli_read_json_file(const char *path)
{
    const char *name = strcmp(path, "-") == 0 ? "standard input" : path;
    struct hive_buffer text = {0};
    struct hive_error error;
    cJSON *json = NULL;
    if (cli_read_input(path, HIVE_BODY_BYTES, &text, &error) || hive_text_decode(name, &text, &error))
        cli_fail(HIVE_EXIT_USAGE, "--file: %s", error.message);
    else if (!(json = hive_json_parse_object(text.data, text.size, &error)))
        cli_fail(HIVE_EXIT_USAGE, "%s: %s", name, error.message);
    hive_buffer_finish(&text);
    return json;
}

char *cli_path(const char *start, const char *name, const char *end)
{
    struct hive_buffer path = {0};
    hive_buffer_append_text(&path, start);
    char *copy = hive_strdup(name), *rest = copy;
    bool keeps_slashes = strcmp(start, "/kv/") == 0 || strchr(start, '?'); /* else it is one segment */
    while (rest) {
        hive_path_append(&path, strsep(&rest, "/"));
        if (rest)
            hive_buffer_append_text(&path, keeps_slashes ? "/" : "%2F");
    }
    free(copy);
    hive_buffer_append_text(&path, end);
    return hive_buffer_take(&path);
}

int cli_longer_pause(int pause_ms)
{
    return pause_ms == 0 ? 20 : pause_ms < 250 ? 2 * pause_ms : 500;
}

void cli_pause(int pause_ms)
{
    /* There is none any more: POLLERR for a pipe, and POLLHUP for a socket, which Node.js uses instead. */
    struct pollfd reader = {.fd = STDOUT_FILENO};
    if (poll(&reader, 1, pause_ms) > 0) {
        raise(SIGPIPE);
        signal(SIGPIPE, SIG_DFL); /* services of systemd ignore it */
        raise(SIGPIPE);
    }
}

void cli_add_drone_note(struct cli_table *table, const cJSON *drone)
{
    struct hive_buffer note = {0};
    int64_t seen_ms = 1;
    const cJSON *warning, *warnings = cJSON_GetObjectItemCaseSensitive(drone, "warnings");
    hive_json_int(drone, "last_seen_ms", 0, INT64_MAX, &seen_ms, NULL);
    if (!seen_ms && strcmp(json_text(drone, "state"), "suspect") == 0 && !cJSON_GetArraySize(warnings))
        hive_buffer_append_text(&note, "it has not answered this leader yet");
    cJSON_ArrayForEach(warning, warnings) {
        const char *detail = json_text(warning, "detail");
        hive_buffer_format(&note, "%s%s: %s", note.size ? "; " : "", json_text(warning, "type"), detail);
    }
    cli_table_add_bytes(table, note.data, note.size);
    hive_buffer_finish(&note);
}

int64_t cli_number(const cJSON *object, const char *name)
{
    int64_t number = 0;
    hive_json_int(object, name, 0, INT64_MAX, &number, NULL);
    return number;
}

int64_t cli_now_ms(const cJSON *json)
{
    return cli_number(json, "now_ms");
}

void cli_print_json(cJSON *json)
{
    if (json != problem) /* this document says what has happened */
        cJSON_Delete(problem);
    problem = NULL;
    char *text = hive_json_print_and_delete(json);
    struct hive_buffer line = {0};
    hive_terminal_escape_json(&line, text);
    puts(line.data);
    hive_buffer_finish(&line);
    free(text);
}

void cli_print_json_if(bool is_printed, cJSON *json)
{
    if (is_printed && json)
        cli_print_json(json);
    else
        cJSON_Delete(json);
}

void cli_add_bytes(cJSON *object, const char *name, const void *data, size_t bytes)
{
    struct hive_buffer text = {0};
    if (hive_is_utf8(data, bytes) && !memchr(data, '\0', bytes)) {
        hive_buffer_append(&text, data, bytes);
        cJSON_AddStringToObject(object, name, text.data);
    } else {
        char *encoding = hive_format("%s_encoding", name);
        hive_base64_append(&text, data, bytes);
        cJSON_AddStringToObject(object, name, text.data);
        cJSON_AddStringToObject(object, encoding, "base64");
        free(encoding);
    }
    hive_buffer_finish(&text);
}

/* ---- lists ---- */

void cli_get_health(const char *address, int64_t timeout_ms, struct hive_health *health)
{
    struct hive_http_response reply;
    *health = (struct hive_health){0};
    char *url = hive_format("http://%s/healthz?drones=0", address);
    struct hive_http_request request = {.method = "GET", .url = url, .timeout_ms = timeout_ms};
    if (hive_http_call(&request, &reply, NULL) == 0)
        hive_health_parse(reply.body.data ? reply.body.data : "", reply.body.size, health, NULL);
    hive_http_response_finish(&reply);
    free(url);
}

/* The request for a page. It shares nothing with the verb, so another thread can make it. */
struct fetch {
    struct hive_http_client *client;
    struct hive_target target;
    struct hive_call call;
    struct hive_buffer path;
    enum hive_exit exit_status;
    struct hive_answer answer;
    struct hive_error error;
};

static void *fetch_page(void *context)
{
    static const atomic_bool is_stopping = false;
    struct fetch *fetch = context;
    fetch->exit_status = hive_call_on(fetch->client, &is_stopping, &fetch->target, &fetch->call,
                                      &fetch->answer, &fetch->error);
    if (fetch->exit_status == HIVE_EXIT_OK)
        hive_target_prefer(&fetch->target, fetch->answer.from);
    return NULL;
}

/* Prepares the request for the page after this one; false if there is none. */
static bool turn_page(struct fetch *fetch, const char *first, const cJSON *page)
{
    const char *next;
    if (hive_json_string(page, "next", &next, NULL))
        return false;
    hive_buffer_clear(&fetch->path);
    hive_buffer_format(&fetch->path, "%s&after=", first);
    hive_path_append(&fetch->path, next);
    fetch->call.path = fetch->path.data;
    fetch->call.is_for_leader = !strstr(first, "consistency=stale"); /* a follower would forward each page */
    return true;
}

/* Requests the next page of a listing while this one is parsed and printed, if "next" follows its entries. */
static bool read_ahead(struct fetch *fetch, const char *first, const char *body, pthread_t *thread)
{
    const char *rest = fetch->call.is_idempotent && body ? strstr(body, "],\"next\":\"") : NULL;
    if (!rest)
        return false;
    char *text = hive_format("{%s", rest + strlen("],"));
    cJSON *end = hive_json_parse_object(text, strlen(text), NULL);
    bool has_next = turn_page(fetch, first, end);
    cJSON_Delete(end);
    free(text);
    return has_next && pthread_create(thread, NULL, fetch_page, fetch) == 0;
}

enum hive_exit cli_call_pages(const struct cli *cli, struct hive_call call, cli_take_page *take,
                              void *context)
{
    struct fetch fetch = {.client = hive_http_client_create(),
                          .target = cli_copy_target(cli),
                          .call = complete_call(cli, call)};
    enum hive_exit exit_status = HIVE_EXIT_OK;
    fetch_page(&fetch);
    for (bool has_next = true; has_next && exit_status == HIVE_EXIT_OK;) {
        exit_status = conclude(cli, fetch.call, fetch.exit_status, &fetch.answer, fetch.error);
        if (exit_status != HIVE_EXIT_OK)
            break;
        pthread_t thread;
        struct hive_answer answer = fetch.answer;
        fetch.answer = (struct hive_answer){0};
        fetch.call = complete_call(cli, fetch.call);
        bool is_ahead = read_ahead(&fetch, call.path, answer.body.data, &thread);
        cJSON *page = parse_answer(&answer);
        has_next = is_ahead || turn_page(&fetch, call.path, page);
        exit_status = page ? take(page, context) : call.is_idempotent ? HIVE_EXIT_FAILED : HIVE_EXIT_UNKNOWN;
        cJSON_Delete(page);
        hive_answer_finish(&answer);
        if (is_ahead)
            pthread_join(thread, NULL);
        else if (has_next && exit_status == HIVE_EXIT_OK)
            fetch_page(&fetch);
    }
    cli_progress_clear();
    hive_answer_finish(&fetch.answer);
    hive_http_client_destroy(fetch.client);
    hive_target_finish(&fetch.target);
    hive_buffer_finish(&fetch.path);
    return exit_status;
}

enum hive_exit cli_each_page(const struct cli *cli, const char *first, cli_take_page *take, void *context)
{
    return cli_call_pages(cli, (struct hive_call){.method = "GET", .path = first, .is_idempotent = true},
                          take, context);
}

struct list {
    cJSON *json, *entries;
    const char *array;
    const struct cli *cli;
    int pages;
};

static enum hive_exit add_page(cJSON *page, void *context)
{
    struct list *list = context;
    if (++list->pages > 1)
        cli_progress(list->cli, "%d pages read", list->pages);
    cJSON *entries = cJSON_GetObjectItemCaseSensitive(page, list->array),
          *now_ms = cJSON_DetachItemFromObjectCaseSensitive(page, "now_ms");
    while (entries && entries->child)
        cJSON_AddItemToArray(list->entries, cJSON_DetachItemViaPointer(entries, entries->child));
    cJSON_DeleteItemFromObjectCaseSensitive(list->json, "now_ms");
    if (now_ms)
        cJSON_AddItemToObject(list->json, "now_ms", now_ms);
    return HIVE_EXIT_OK;
}

cJSON *cli_get_pages(const struct cli *cli, const char *first, const char *array, enum hive_exit *exit_status)
{
    cJSON *json = cJSON_CreateObject();
    struct list list = {
        .json = json, .entries = cJSON_AddArrayToObject(json, array), .array = array, .cli = cli};
    *exit_status = cli_each_page(cli, first, add_page, &list);
    if (*exit_status == HIVE_EXIT_OK)
        return json;
    cJSON_Delete(json);
    return NULL;
}

enum hive_exit cli_print_more(const char *what, struct cli_table *table, const cJSON *json,
                              const cJSON *entries, cli_add_row *add_row)
{
    struct hive_error error = {{0}};
    const cJSON *entry = entries ? entries->child : NULL;
    while (entry && add_row(table, json, entry, &error) == 0)
        entry = entry->next;
    if (entry)
        return cli_fail(HIVE_EXIT_FAILED, "the answer is not a valid list of %s: %s", what, error.message);
    cli_table_print(table, stdout);
    return HIVE_EXIT_OK;
}

enum hive_exit cli_print_rows(const char *what, struct cli_table table, const cJSON *json,
                              const cJSON *entries, cli_add_row *add_row)
{
    enum hive_exit exit_status = cli_print_more(what, &table, json, entries, add_row);
    cli_table_finish(&table);
    return exit_status;
}

enum hive_exit cli_print(const struct cli *cli, cJSON *json, enum hive_exit (*print)(const cJSON *json))
{
    if (cli->json) {
        cli_print_json(json);
        return HIVE_EXIT_OK;
    }
    enum hive_exit exit_status = print(json);
    cJSON_Delete(json);
    return exit_status;
}
