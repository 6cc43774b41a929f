/* What the client verbs (`hive put`, `hive status` …) have in common. Thread: main. */
#ifndef CLI_CLI_H
#define CLI_CLI_H

#include <cjson/cJSON.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>

#include "cli/output.h"
#include "hive/api.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "hive/options.h"

/* The verbs, in alphabetical order, ending with a zeroed element. */
extern const struct hive_command cli_verbs[];

/* The first member of the struct that a verb's options are parsed into. */
struct cli {
    struct hive_strings connect;
    const char *cluster;
    bool json, quiet;
    int64_t timeout_ms;
    /* The command line has no --timeout, and the verb has the usual default. */
    bool has_usual_timeout;
    const char *key; /* --idempotency-key, or NULL */
    struct hive_strings arguments;
    struct hive_target target; /* the queens, found by cli_begin */
    /* The target is a launcher's cluster that nothing has named, and this machine has joined another one. */
    bool is_ambiguous;
    /* the command that shows whether a change was made if its answer was lost, or NULL */
    const char *check_with;
    /* The one key that the verb reads or deletes, for the message that it is missing; or NULL. */
    const char *wanted_key;
    /* The type of a problem that is no error for this verb, or NULL. */
    const char *harmless_problem;
    /* It is no error either if the queens are too old for the request. */
    bool has_fallback;
    /* It waits for a task that does not need the queens, so requests are repeated until there is a leader. */
    bool is_patient;
    /* The run of hive apply that waits and uploads keep alive (applications/runs.h), or NULL. */
    struct apply_run *run;
    /* The verb reports HIVE_EXIT_UNAVAILABLE itself: the usual message can say that nothing was changed. */
    bool reports_outage;
    /* When a wait ends (monotonic): requests get the time until then instead of `timeout_ms`. 0: none. */
    int64_t deadline_ms;
};

#define CLI_TIMEOUT_MS 10000

/* The place of an option in the struct of its verb. */
#define CLI_AT(type, member) .offset = offsetof(struct type, member)

/* clang-format off */

/* For verbs whose change the user can repeat safely. */
#define CLI_KEY_OPTION \
    {"idempotency-key", 0, HIVE_OPTION_STRING, CLI_AT(cli, key), .argument = "KEY", \
     .help = "Repeating the command with the same KEY within ten minutes has no further effect " \
             "(default: a new key each time)"}

/* The options of every verb. A verb with a --timeout of its own uses the parts. */
#define CLI_TARGET_OPTIONS \
    {"connect", 0, HIVE_OPTION_LIST, CLI_AT(cli, connect), .argument = "HOST:PORT", .completion = "address", \
     .help = "Queens to try in turn, separated by commas (default: $HIVE_CONNECT, or the cluster on this " \
             "machine)", .group = "Cluster"}, \
    {"cluster", 0, HIVE_OPTION_STRING, CLI_AT(cli, cluster), .argument = "NAME", .completion = "cluster", \
     .help = "A cluster that a launcher runs on this machine (default: $HIVE_CLUSTER)", .group = "Cluster"}
#define CLI_TIMEOUT_OPTION \
    {"timeout", 0, HIVE_OPTION_MS, CLI_AT(cli, timeout_ms), .argument = "TIME", .group = "Cluster", \
     .help = "How long to keep trying without a leader or an answer (10s; status: 2s; wait: 30s; logs " \
             "-f: no limit). With lock and --wait, it also limits the wait", \
     .min = 1, .max = 24 * 3600 * 1000}
#define CLI_JSON_OPTION \
    {"json", 'j', HIVE_OPTION_FLAG, CLI_AT(cli, json), .help = "Print JSON instead of text", \
     .group = "Cluster"}
#define CLI_QUIET_OPTION \
    {"quiet", 'q', HIVE_OPTION_FLAG, CLI_AT(cli, quiet), .help = "Print only errors", .group = "Cluster"}

/* All of them, and the end of the table. */
#define CLI_OPTIONS CLI_TARGET_OPTIONS, CLI_TIMEOUT_OPTION, CLI_JSON_OPTION, CLI_QUIET_OPTION, {0}

/* clang-format on */

/* Offers keys and tasks of the running cluster to a shell; see struct hive_command. */
bool cli_offer(const char *kind, const char *prefix);

/* Runs a verb and checks its output. Returns the exit status. */
int cli_run_verb(const struct hive_command *verb, int argc, char **argv);

/* Parses the command line into the struct that begins with `cli`, and finds the cluster. Returns false with
 * `*exit_status` if the verb ends here; otherwise the caller releases with cli_end(). */
bool cli_begin(struct cli *cli, const struct hive_command *command, int argc, char **argv, int *exit_status);

/* Defines the entry point of a verb, which calls `run` with a `type *` between cli_begin and cli_end. The
 * other arguments initialize that struct. */
#define CLI_DEFINE(verb, type, run, ...)                                                                     \
    int cli_##verb(const struct hive_command *command, int argc, char **argv)                                \
    {                                                                                                        \
        type state = {__VA_ARGS__};                                                                          \
        int exit_status;                                                                                     \
        if (!cli_begin((struct cli *)&state, command, argc, argv, &exit_status))                             \
            return exit_status;                                                                              \
        exit_status = (int)run(&state);                                                                      \
        cli_end((struct cli *)&state);                                                                       \
        return exit_status;                                                                                  \
    }                                                                                                        \
    struct cli /* takes the semicolon */

/* The two steps of cli_begin(), for verbs that do not always need a cluster. */
bool cli_parse(struct cli *cli, const struct hive_command *command, int argc, char **argv, int *exit_status);
bool cli_find(struct cli *cli, int *exit_status);
/* As cli_find(), but prints no error, and the cluster may start later (HIVE_EXIT_UNAVAILABLE). */
enum hive_exit cli_look_up(struct cli *cli, struct hive_error *error);
void cli_end(struct cli *cli);

/* ---- calls ---- */

/* A copy of the target, in which calls can change the order. The caller finishes it. */
static inline struct hive_target cli_copy_target(const struct cli *cli)
{
    struct hive_target target = cli->target;
    target.addresses = (void *)hive_memdup(target.addresses, target.count * sizeof *target.addresses);
    return target;
}

/* Call this after a request that could have changed something, but did not. Then lost output is an ordinary
 * error. */
void cli_nothing_changed(void);

/* A change that is made only once, even if it has to be repeated. `body` is JSON, or NULL. */
static inline struct hive_call cli_post(const char *path, const char *body)
{
    return (struct hive_call){.method = "POST",
                              .path = path,
                              .content_type = "application/json",
                              .body = body,
                              .body_bytes = body ? strlen(body) : 0,
                              .is_keyed = true};
}

/* Returns a POST with a JSON body, but without an Idempotency-Key. */
static inline struct hive_call cli_post_without_key(const char *path, const char *body, bool is_idempotent)
{
    struct hive_call call = cli_post(path, body);
    call.is_keyed = false;
    call.is_idempotent = is_idempotent;
    return call;
}

/* hive_call() to the cluster; errors are printed. The caller releases the answer in every case. */
enum hive_exit cli_call(const struct cli *cli, struct hive_call call, struct hive_answer *answer);

/* The same for calls that are answered with a JSON object, which the caller deletes. Returns NULL if the call
 * failed. `http_status` may be NULL. */
cJSON *cli_call_json(const struct cli *cli, struct hive_call call, int *http_status,
                     enum hive_exit *exit_status);
cJSON *cli_get_json(const struct cli *cli, const char *path, enum hive_exit *exit_status);

/* Requests a JSON object from the queen at `address`, and prints no error. Returns the object, which the
 * caller deletes, or NULL. */
cJSON *cli_ask_queen(const struct cli *cli, const char *address, const char *path, int64_t timeout_ms);

/* Requests the health of one node, without its drones. Without an answer, everything in it is 0. The caller
 * finishes `health`. */
void cli_get_health(const char *address, int64_t timeout_ms, struct hive_health *health);

/* The parameter of a query that requests the largest page of a list. */
#define CLI_PAGE "limit=1000"
_Static_assert(HIVE_LIST_ENTRIES == 1000, "CLI_PAGE requests the largest page");

/* Gets the pages of a list, and passes each to `take`, which may change it and does not delete it, until one
 * returns an error. `first` is the path of the first page, with a query ("/tasks?limit=9"). */
typedef enum hive_exit cli_take_page(cJSON *page, void *context);
enum hive_exit cli_each_page(const struct cli *cli, const char *first, cli_take_page *take, void *context);
/* The same with any call, whose path is that of the first page. */
enum hive_exit cli_call_pages(const struct cli *cli, struct hive_call call, cli_take_page *take,
                              void *context);

/* The whole list, as {ARRAY: […]}. */
cJSON *cli_get_pages(const struct cli *cli, const char *first, const char *array,
                     enum hive_exit *exit_status);

/* hive_file_read_input(), with a hint if it waits for a person. */
int cli_read_input(const char *path, size_t max_bytes, struct hive_buffer *content, struct hive_error *error);

/* The JSON object in the file of --file, which the caller deletes; or NULL, after printing the file, line
 * and cause. */
cJSON *cli_read_json_file(const char *path);

/* START, then NAME encoded for a URL, then END: "/tasks/" "task-1" "/release". The caller owns it. */
char *cli_path(const char *start, const char *name, const char *end);

/* Adds the signals that would end this program and can be blocked, except SIGPIPE. */
void cli_add_ending_signals(sigset_t *signals);

/* The arguments from number `first` on, as for execvp; the caller frees the array alone. */
char **cli_program(const struct cli *cli, size_t first);

/* The next pause while waiting for something: 20 ms after 0, then twice as long each time, up to 500 ms. */
int cli_longer_pause(int pause_ms);
/* Sleeps for this time. If the program that reads standard output has ended (`hive logs -f x | head`), this
 * program ends, too, as if it had written something. */
void cli_pause(int pause_ms);

/* ---- output ---- */

/* Prints "hive: MESSAGE" on standard error. This is for progress, warnings and advice, which do not make the
 * verb fail. */
void cli_notice(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints "hive: MESSAGE" on standard error and returns `exit_status`. With --json, the last error is also
 * printed as JSON at the end, unless a document follows it. */
enum hive_exit cli_fail(enum hive_exit exit_status, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Gives the last error of cli_fail another type in JSON than that of its exit status. */
void cli_set_problem_type(const char *type);
/* Replaces the error that --json prints at the end, and takes ownership. Returns the previous one, which the
 * caller owns. Both may be NULL. */
cJSON *cli_swap_problem(cJSON *other);

/* Prints the document as JSON if --json was given, and with `print` otherwise. Deletes it. */
enum hive_exit cli_print(const struct cli *cli, cJSON *json, enum hive_exit (*print)(const cJSON *json));

/* The exit status of a verb that a signal has ended: 128 + its number. After Ctrl-C, the program ends by
 * SIGINT itself, since shells continue a loop if a program only exits with 130. */
int cli_ended_by(int signal_number);

/* The same for a signal that has arrived at the descriptor of cli_open_signals; without one, returns
 * `exit_status`. */
int cli_end_by_signal(int descriptor, int exit_status);

/* Prints the document on one line and deletes it. */
void cli_print_json(cJSON *json);

/* Prints the document on one line if `is_printed` is set and `json` is not NULL. Deletes the document in
 * any case. */
void cli_print_json_if(bool is_printed, cJSON *json);

/* Prints a table with a row for each of the `entries`, which are part of `json`. `what` names them in
 * errors. */
typedef int cli_add_row(struct cli_table *table, const cJSON *json, const cJSON *entry,
                        struct hive_error *error);
enum hive_exit cli_print_rows(const char *what, struct cli_table table, const cJSON *json,
                              const cJSON *entries, cli_add_row *add_row);
/* The same for one of several parts of a table, which the caller finishes. */
enum hive_exit cli_print_more(const char *what, struct cli_table *table, const cJSON *json,
                              const cJSON *entries, cli_add_row *add_row);

/* Appends a cell with the "warnings" of a drone, or why it is not in use although it has registered. */
void cli_add_drone_note(struct cli_table *table, const cJSON *drone);

/* The state of a drone for lists: "draining" instead of "healthy" if it gets no more tasks. */
const char *cli_drone_state(const char *state, bool is_draining);

/* Returns the field `name` of the object if it is a whole number that is not negative, or else 0. */
int64_t cli_number(const cJSON *object, const char *name);

/* Returns the log index in the ETag of an answer, or 0 if the answer has none. */
static inline uint64_t cli_etag_index(const struct hive_answer *answer)
{
    return strtoull(answer->etag + (*answer->etag == '"'), NULL, 10);
}

/* The sender's time in a document with timestamps, for their ages; 0 if an older node does not send it. */
int64_t cli_now_ms(const cJSON *json);

/* Adds the bytes as text in field NAME, or, if they are not text, in base64 with a field NAME_encoding: the
 * reverse of hive_json_bytes. */
void cli_add_bytes(cJSON *object, const char *name, const void *data, size_t bytes);

/* Options and entry point of each verb. */
#define CLI_VERB(verb)                                                                                       \
    extern const struct hive_option cli_##verb##_options[];                                                  \
    int cli_##verb(const struct hive_command *command, int argc, char **argv)

CLI_VERB(append);
CLI_VERB(apply);
CLI_VERB(apps);
CLI_VERB(backup);
CLI_VERB(data);
CLI_VERB(del);
CLI_VERB(down);
CLI_VERB(drain);
CLI_VERB(drones);
CLI_VERB(get);
CLI_VERB(elect);
CLI_VERB(exec);
CLI_VERB(lease);
CLI_VERB(lock);
CLI_VERB(logs);
CLI_VERB(members);
CLI_VERB(put);
CLI_VERB(replica);
CLI_VERB(rollback);
CLI_VERB(scale);
CLI_VERB(services);
CLI_VERB(snapshot);
CLI_VERB(status);
CLI_VERB(stop);
CLI_VERB(restart);
CLI_VERB(restore);
CLI_VERB(submit);
CLI_VERB(tasks);
CLI_VERB(token);
CLI_VERB(trace);
CLI_VERB(txn);
CLI_VERB(wait);
CLI_VERB(watch);

/* The options of these are made from description/fields.h. */
extern struct hive_option cli_run_options[], cli_update_options[];
int cli_run(const struct hive_command *command, int argc, char **argv);
int cli_update(const struct hive_command *command, int argc, char **argv);

#endif
