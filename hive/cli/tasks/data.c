/* hive data: dispatches the actions, and implements the simple ones: list, delete, abandon, adopt and
 * confirm. state/data.c explains the data of services. */
#include <errno.h>

#include "base/drone_label.h"
#include "base/json.h"
#include "base/usage.h"
#include "cli/cli.h"
#include "cli/tasks/data_transfers.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "reports/data_copy.h"
#include "reports/drone_features.h"

struct data_verb {
    struct cli cli;
    bool force;
};

const struct hive_option cli_data_options[] = {
    {"force", 0, HIVE_OPTION_FLAG, CLI_AT(data_verb, force),
     .help =
         "With save: replace FILE if it exists. With discard: also delete a copy that may be the best one"},
    CLI_KEY_OPTION,
    CLI_OPTIONS,
};

static const struct cli_table_column columns[] = {{"DATA", false},  {"USED BY", false},
                                                  {"DRONE", false}, {"DIRECTORY", false},
                                                  {"SIZE", true},   {"CONDITION", false}};

static const char *text_of(const cJSON *entry, const char *name)
{
    const char *text = "-";
    hive_json_string(entry, name, &text, NULL);
    return text;
}

static const char *drone_of(const cJSON *json)
{
    return drone_label(text_of(json, "drone_name"), text_of(json, "drone_hostname"), text_of(json, "drone"));
}

/* Returns the words for the condition of a copy, with the time of its last use unless a task uses it now. */
static struct data_words describe_condition(const cJSON *entry)
{
    int64_t used_at_ms = 0;
    bool is_replaced = cJSON_IsTrue(hive_json_find(entry, "replaced"));
    if (!cJSON_IsTrue(hive_json_find(entry, "busy")))
        hive_json_int(entry, "used_at_ms", 0, INT64_MAX, &used_at_ms, NULL);
    return data_condition_words(is_replaced ? "replaced" : text_of(entry, "condition"), used_at_ms);
}

static int add_row(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    (void)json;
    bool is_deleting = false;
    int64_t bytes;
    char size[HIVE_USAGE_TEXT_BYTES] = "-";
    if (hive_json_int(entry, "bytes", 0, INT64_MAX, &bytes, NULL) == 0)
        hive_usage_format_bytes(bytes, size);
    int result = hive_json_bool(entry, "deleting", &is_deleting, error);
    cli_table_add(table, "%s", text_of(entry, "name"));
    cli_table_add(table, "%s", is_deleting ? "(deleting)" : text_of(entry, "task"));
    cli_table_add(table, "%s", drone_of(entry));
    cli_table_add(table, DRONE_STORE_FOLDER "/%s/files", text_of(entry, "directory"));
    cli_table_add(table, "%s", size);
    const char *heir = json_text(entry, "copied_for");
    cli_table_add(table, "%s%s%s%s", describe_condition(entry).text,
                  cJSON_IsTrue(hive_json_find(entry, "on_hold")) ? ", on hold" : "",
                  *heir ? ", copied for " : "", heir);
    return result == -ENOENT ? 0 : result; /* only current copies have "deleting" */
}

static void append_all(cJSON *to, const cJSON *from)
{
    const cJSON *entry;
    cJSON_ArrayForEach(entry, from) {
        cJSON_AddItemToArray(to, cJSON_Duplicate(entry, true));
    }
}

void cli_data_warn_of_copies(const cJSON *list)
{
    const cJSON *copy;
    cJSON_ArrayForEach(copy, hive_json_find(list, "copies")) {
        if (hive_json_has(copy, "advice") && !hive_json_has(copy, "dismissed"))
            cli_notice("%s", text_of(copy, "advice"));
    }
}

static enum hive_exit print_data(const cJSON *json)
{
    cJSON *rows = cJSON_CreateArray();
    for (const cJSON *entries = json->child; entries; entries = entries->next)
        append_all(rows, entries);
    enum hive_exit result = cli_print_rows("data", CLI_TABLE_WITH_REASONS(columns), json, rows, add_row);
    cli_data_warn_of_copies(json);
    cJSON_Delete(rows);
    return result;
}

static enum hive_exit add_page(cJSON *page, void *context)
{
    const cJSON *json = context;
    for (cJSON *entries = json->child; entries; entries = entries->next)
        append_all(entries, hive_json_find(page, entries->string));
    return HIVE_EXIT_OK;
}

static enum hive_exit list(const struct cli *cli)
{
    cJSON *json = cJSON_CreateObject();
    cJSON_AddArrayToObject(json, "directories");
    cJSON_AddArrayToObject(json, "copies");
    enum hive_exit exit_status = cli_each_page(cli, "/data?" CLI_PAGE, add_page, json);
    if (!exit_status)
        return cli_print(cli, json, print_data);
    cJSON_Delete(json);
    return exit_status;
}

static enum hive_exit print_adopted(const cJSON *json)
{
    struct hive_buffer shown = {0};
    char *line = hive_format("%s is now " DRONE_STORE_FOLDER "/%s/files on %s", text_of(json, "name"),
                             text_of(json, "directory"), drone_of(json));
    hive_terminal_escape(&shown, line, strlen(line));
    puts(shown.data);
    hive_buffer_finish(&shown);
    free(line);
    return HIVE_EXIT_OK;
}

/* Returns the name of the data directory in `word`, which is that name or a path as 'hive data' shows it. The
 * caller frees the name. */
static char *directory_in(const char *word)
{
    static const char folder[] = DRONE_STORE_FOLDER "/";
    const char *start = strstr(word, folder);
    if (!start)
        return hive_strdup(word);
    start += strlen(folder);
    return hive_memdup(start, strcspn(start, "/"));
}

static int adopt(const struct cli *cli)
{
    enum hive_exit exit_status;
    char *directory = directory_in(cli->arguments.count > 3 ? cli->arguments.items[3] : "");
    cJSON *request = cJSON_CreateObject();
    cJSON_AddStringToObject(request, "drone", cli->arguments.items[2]);
    cJSON_AddStringToObject(request, "directory", directory);
    char *body = hive_json_print_and_delete(request),
         *path = cli_path("/data/", cli->arguments.items[1], "/adopt");
    cJSON *json = cli_call_json(cli, cli_post_without_key(path, body, false), NULL, &exit_status);
    free(path);
    free(body);
    free(directory);
    return json ? cli_print(cli, json, print_adopted) : exit_status;
}

/* Runs 'hive data delete' or 'hive data abandon'. */
static int give_up(const struct cli *cli)
{
    const char *name = cli->arguments.items[1];
    bool abandon = strcmp(cli->arguments.items[0], "abandon") == 0;
    enum hive_exit exit_status;
    char *path = cli_path("/data/", name, abandon ? "?abandon=1" : "");
    cJSON *json = cli_call_json(cli, (struct hive_call){.method = "DELETE", .path = path, .is_keyed = true},
                                NULL, &exit_status);
    free(path);
    if (json && cli->json) {
        cli_print_json(json);
    } else if (json) {
        printf("%s %s\n", name, abandon ? "is abandoned; its files stay on the drone" : "is being deleted");
        cJSON_Delete(json);
    }
    return exit_status;
}

static int save(const struct cli *cli)
{
    return cli_data_save(cli, ((const struct data_verb *)cli)->force);
}

static int discard(const struct cli *cli)
{
    char *directory = directory_in(cli->arguments.count > 3 ? cli->arguments.items[3] : "");
    int exit_status = cli_data_discard(cli, directory, ((const struct data_verb *)cli)->force);
    free(directory);
    return exit_status;
}

static enum hive_exit print_confirmed(const cJSON *json)
{
    (void)json;
    puts("new services start empty, unless a connected drone has data for them");
    return HIVE_EXIT_OK;
}

static int confirm(const struct cli *cli)
{
    enum hive_exit exit_status;
    const struct hive_call call = {.method = "POST", .path = "/data/confirm", .is_idempotent = true};
    cJSON *json = cli_call_json(cli, call, NULL, &exit_status);
    return json ? cli_print(cli, json, print_confirmed) : exit_status;
}

static const struct action {
    const char *name, *synopsis;
    size_t least, most; /* the number of arguments after the action's name */
    int (*run)(const struct cli *cli);
} actions[] = {
    {"move", "NAME DRONE", 2, 2, cli_data_move},
    {"save", "NAME FILE", 2, 2, save},
    {"restore", "NAME FILE [DRONE]", 2, 3, cli_data_restore},
    {"adopt", "NAME DRONE [DIRECTORY]", 2, 3, adopt},
    {"delete", "NAME", 1, 1, give_up},
    {"abandon", "NAME", 1, 1, give_up},
    {"discard", "NAME DRONE [DIRECTORY]", 2, 3, discard},
    {"confirm", "", 0, 0, confirm},
    {0},
};

static int run_data(const struct data_verb *verb)
{
    const struct hive_strings *words = &verb->cli.arguments;
    if (!words->count)
        return (int)list(&verb->cli);
    const struct action *action = actions;
    while (action->name && strcmp(action->name, words->items[0]) != 0)
        action++;
    if (!action->name)
        return cli_fail(HIVE_EXIT_USAGE, "write 'hive data' for a list, or add move, save, restore, adopt, "
                                         "delete, abandon, discard or confirm");
    if (words->count - 1 < action->least || words->count - 1 > action->most)
        return cli_fail(HIVE_EXIT_USAGE, "write 'hive data %s%s%s'", action->name, action->most ? " " : "",
                        action->synopsis);
    if (verb->force && action->run != save && action->run != discard)
        return cli_fail(HIVE_EXIT_USAGE, "--force is only for save and discard");
    if (verb->cli.key && action->run != give_up)
        return cli_fail(HIVE_EXIT_USAGE, "--idempotency-key is only for delete and abandon");
    return action->run(&verb->cli);
}

CLI_DEFINE(data, struct data_verb, run_data,
           .cli = {.timeout_ms = CLI_TIMEOUT_MS, .check_with = "hive data"});
