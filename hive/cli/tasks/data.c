/* hive data: list, delete, abandon and adopt the lasting directories of services. */
#include "base/usage.h"
#include "cli/cli.h"
#include "client/drone_features.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"

const struct hive_option cli_data_options[] = {CLI_KEY_OPTION, CLI_OPTIONS};

static const struct cli_table_column columns[] = {{"DATA", false},  {"USED BY", false},
                                                  {"DRONE", false}, {"DIRECTORY", false},
                                                  {"SIZE", true},   {"CONDITION", false}};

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
    int64_t bytes;
    char size[HIVE_USAGE_TEXT_BYTES] = "-";
    if (hive_json_int(entry, "bytes", 0, INT64_MAX, &bytes, NULL) == 0)
        hive_usage_format_bytes(bytes, size);
    int result = hive_json_bool(entry, "deleting", &is_deleting, error);
    cli_table_add(table, "%s", text_of(entry, "name"));
    cli_table_add(table, "%s", is_deleting ? "(deleting)" : text_of(entry, "task"));
    cli_table_add(table, "%s", hive_drone_label(text_of(entry, "drone_name"), text_of(entry, "drone")));
    cli_table_add(table, DRONE_STORE_FOLDER "/%s/files", text_of(entry, "directory"));
    cli_table_add(table, "%s", size);
    cli_table_add(table, "%s%s", text_of(entry, "condition"),
                  cJSON_IsTrue(hive_json_find(entry, "held")) ? ", held" : "");
    return result;
}

static void append_all(cJSON *to, const cJSON *from)
{
    const cJSON *entry;
    cJSON_ArrayForEach(entry, from) {
        cJSON_AddItemToArray(to, cJSON_Duplicate(entry, true));
    }
}

static enum hive_exit print_data(const cJSON *json)
{
    cJSON *rows = cJSON_CreateArray();
    for (const cJSON *entries = json->child; entries; entries = entries->next)
        append_all(rows, entries);
    enum hive_exit result = cli_print_rows("data", CLI_TABLE_WITH_REASONS(columns), json, rows, add_row);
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
    char *path = hive_format("/data?limit=%d", HIVE_LIST_ENTRIES);
    cJSON *json = cJSON_CreateObject();
    cJSON_AddArrayToObject(json, "directories");
    cJSON_AddArrayToObject(json, "copies");
    enum hive_exit exit_status = cli_each_page(cli, path, add_page, json);
    free(path);
    if (!exit_status)
        return cli_print(cli, json, print_data);
    cJSON_Delete(json);
    return exit_status;
}

static enum hive_exit print_adopted(const cJSON *json)
{
    printf("%s is now " DRONE_STORE_FOLDER "/%s/files on %s\n", text_of(json, "name"),
           text_of(json, "directory"), hive_drone_label(text_of(json, "drone_name"), text_of(json, "drone")));
    return HIVE_EXIT_OK;
}

/* The name of a directory, also from a path as the list shows it. The caller frees it. */
static char *directory_in(const char *word)
{
    static const char folder[] = DRONE_STORE_FOLDER "/";
    const char *start = strstr(word, folder);
    if (!start)
        return hive_strdup(word);
    start += strlen(folder);
    return hive_memdup(start, strcspn(start, "/"));
}

static enum hive_exit adopt(const struct cli *cli)
{
    enum hive_exit exit_status;
    char *directory = directory_in(cli->arguments.count > 3 ? cli->arguments.items[3] : "");
    cJSON *request = cJSON_CreateObject();
    cJSON_AddStringToObject(request, "drone", cli->arguments.items[2]);
    cJSON_AddStringToObject(request, "directory", directory);
    char *body = hive_json_print_and_delete(request),
         *path = cli_path("/data/", cli->arguments.items[1], "/adopt");
    struct hive_call call = {.method = "POST",
                             .path = path,
                             .content_type = "application/json",
                             .body = body,
                             .body_bytes = strlen(body)};
    cJSON *json = cli_call_json(cli, call, NULL, &exit_status);
    free(path);
    free(body);
    free(directory);
    return json ? cli_print(cli, json, print_adopted) : exit_status;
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
    else if (cli.arguments.count > 2 && strcmp(cli.arguments.items[0], "adopt") == 0)
        exit_status = adopt(&cli);
    else if (abandon || strcmp(action, "delete") == 0)
        exit_status = give_up(&cli, cli.arguments.items[1], abandon);
    else
        exit_status = cli_fail(HIVE_EXIT_USAGE, "write 'hive data' for a list, 'hive data adopt NAME DRONE', "
                                                "'hive data delete NAME' or 'hive data abandon NAME'");
    cli_end(&cli);
    return exit_status;
}
