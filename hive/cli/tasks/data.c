/* hive data: list, delete and abandon the lasting directories of services. */
#include "cli/cli.h"
#include "client/drone_features.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"

const struct hive_option cli_data_options[] = {CLI_KEY_OPTION, CLI_OPTIONS};

static const struct cli_table_column columns[] = {
    {"DATA", false}, {"USED BY", false}, {"DRONE", false}, {"DIRECTORY", false}};

static const char *text_of(const cJSON *entry, const char *name)
{
    const char *text = "-";
    hive_json_string(entry, name, &text, NULL);
    return text;
}

static int add_row(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    (void)json;
    bool is_deleting = false;
    int result = hive_json_bool(entry, "deleting", &is_deleting, error);
    cli_table_add(table, "%s", text_of(entry, "name"));
    cli_table_add(table, "%s", is_deleting ? "(deleting)" : text_of(entry, "task"));
    cli_table_add(table, "%s", hive_drone_label(text_of(entry, "drone_name"), text_of(entry, "drone")));
    cli_table_add(table, DRONE_STORE_FOLDER "/%s/files", text_of(entry, "directory"));
    return result;
}

static enum hive_exit print_data(const cJSON *json)
{
    return cli_print_rows("data", CLI_TABLE_WITH_REASONS(columns), json,
                          cJSON_GetObjectItemCaseSensitive(json, "directories"), add_row);
}

static enum hive_exit list(const struct cli *cli)
{
    enum hive_exit exit_status;
    char *path = hive_format("/data?limit=%d", HIVE_LIST_ENTRIES);
    cJSON *json = cli_get_pages(cli, path, "directories", &exit_status);
    free(path);
    return json ? cli_print(cli, json, print_data) : exit_status;
}

static enum hive_exit give_up(const struct cli *cli, const char *name, bool abandon)
{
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

int cli_data(const struct hive_command *command, int argc, char **argv)
{
    struct cli cli = {.timeout_ms = CLI_TIMEOUT_MS, .check_with = "hive data"};
    int exit_status;
    if (!cli_begin(&cli, command, argc, argv, &exit_status))
        return exit_status;
    const char *action = cli.arguments.count == 2 ? cli.arguments.items[0] : "";
    bool abandon = strcmp(action, "abandon") == 0;
    if (cli.arguments.count == 0)
        exit_status = list(&cli);
    else if (abandon || strcmp(action, "delete") == 0)
        exit_status = give_up(&cli, cli.arguments.items[1], abandon);
    else
        exit_status =
            cli_fail(HIVE_EXIT_USAGE,
                     "write 'hive data' for a list, 'hive data delete NAME' or 'hive data abandon NAME'");
    cli_end(&cli);
    return exit_status;
}
