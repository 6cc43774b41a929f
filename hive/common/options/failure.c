/* How a program reports that it has failed: a message, and with --json a problem document. */
#include <errno.h>

#include "hive/buffer.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "options/command.h"

bool options_wants_json;

static const char *const problem_types[] = {
    [HIVE_EXIT_OK] = "",
    [HIVE_EXIT_FAILED] = "failed",
    [HIVE_EXIT_USAGE] = "bad-request",
    [HIVE_EXIT_UNAVAILABLE] = "no-leader",
    [HIVE_EXIT_UNKNOWN] = "unknown-outcome",
    [HIVE_EXIT_NOT_FOUND] = "not-found",
    [HIVE_EXIT_CONFLICT] = "conflict",
    [HIVE_EXIT_BROKEN] = "broken",
    [HIVE_EXIT_INCOMPLETE] = "incomplete",
    [HIVE_EXIT_PENDING] = "pending",
};

/* Returns the type of problem document for an exit status. An unlisted status counts as "failed": verbs that
 * pass on the status of a program have further ones, such as 125. */
static const char *problem_type(int exit_status)
{
    bool is_listed = (size_t)exit_status < sizeof problem_types / sizeof *problem_types;
    return problem_types[is_listed ? exit_status : HIVE_EXIT_FAILED];
}

cJSON *hive_options_problem(int exit_status, const char *type, const char *detail)
{
    char *uri = hive_format(HIVE_PROBLEM_URI "%s", type ? type : problem_type(exit_status));
    cJSON *problem = cJSON_CreateObject();
    cJSON_AddStringToObject(problem, "type", uri);
    cJSON_AddStringToObject(problem, "detail", detail);
    cJSON_AddNumberToObject(problem, "exit_status", exit_status);
    free(uri);
    return problem;
}

bool hive_options_want_json(void)
{
    return options_wants_json;
}

static void print_problem(int status, const char *detail)
{
    if (!options_wants_json)
        return;
    char *text = hive_json_print_and_delete(hive_options_problem(status, NULL, detail));
    puts(text);
    free(text);
}

void hive_options_print_error(const struct hive_error *error)
{
    struct hive_buffer text = {0};
    hive_terminal_escape_lines(&text, error->message, strlen(error->message));
    hive_buffer_append(&text, "", 0); /* the NUL */
    fflush(stdout);
    fprintf(stderr, "%s: %s\n", options_program ? options_program->name : "hive", text.data);
    hive_buffer_finish(&text);
}

int hive_options_fail(int status, const struct hive_error *error)
{
    hive_options_print_error(error);
    print_problem(status, error->message);
    return status;
}

int hive_options_usage_error(const struct hive_command *command, const struct hive_error *error)
{
    const char *name = options_full_name(command);
    fprintf(stderr, "%s: %s\nTry '%s --help'.\n", name, error->message, name);
    print_problem(HIVE_EXIT_USAGE, error->message);
    return HIVE_EXIT_USAGE;
}

int hive_options_check_output(const struct hive_command *command, int status)
{
    errno = 0; /* stays 0 if the write that failed was an earlier one */
    if ((fflush(stdout) == 0 && !ferror(stdout)) || status != HIVE_EXIT_OK)
        return status;
    fprintf(stderr, "%s: cannot write to standard output%s%s\n", options_full_name(command),
            errno ? ": " : "", errno ? strerror(errno) : "");
    return HIVE_EXIT_FAILED;
}
