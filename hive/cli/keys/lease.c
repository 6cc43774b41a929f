/* hive lease: grant, renew, revoke and list leases. */
#include <inttypes.h>

#include "cli/cli.h"
#include "hive/json.h"
#include "hive/memory.h"

const struct hive_option cli_lease_options[] = {CLI_KEY_OPTION, CLI_OPTIONS};

static const struct cli_table_column columns[] = {
    {"LEASE", false}, {"KEYS", true}, {"LEFT", true}, {"TTL", true}};

static int add_row(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    (void)json;
    int64_t id = 0, keys = 0;
    int result = hive_json_int(entry, "lease", 1, INT64_MAX, &id, error);
    if (!result)
        result = hive_json_int(entry, "keys", 0, INT64_MAX, &keys, error);
    cli_table_add(table, "%" PRId64, id);
    cli_table_add(table, "%" PRId64, keys);
    cli_table_add(table, "%.1fs", cJSON_GetNumberValue(cJSON_GetObjectItemCaseSensitive(entry, "left_s")));
    cli_table_add(table, "%.12gs", cJSON_GetNumberValue(cJSON_GetObjectItemCaseSensitive(entry, "ttl_s")));
    return result;
}

static enum hive_exit print_leases(const cJSON *json)
{
    return cli_print_rows("leases", CLI_TABLE(columns), json,
                          cJSON_GetObjectItemCaseSensitive(json, "leases"), add_row);
}

static enum hive_exit list(const struct cli *cli)
{
    enum hive_exit exit_status;
    cJSON *json = cli_get_pages(cli, "/leases?" CLI_PAGE, "leases", &exit_status);
    return json ? cli_print(cli, json, print_leases) : exit_status;
}

/* Sends a change, and prints the id of the lease. */
static enum hive_exit change(const struct cli *cli, struct hive_call call)
{
    enum hive_exit exit_status;
    call.is_keyed = true;
    cJSON *json = cli_call_json(cli, call, NULL, &exit_status);
    if (json && cli->json) {
        cli_print_json(json);
    } else if (json) {
        printf("%" PRId64 "\n", cli_number(json, "lease"));
        cJSON_Delete(json);
    }
    return exit_status;
}

static enum hive_exit grant(const struct cli *cli, const char *time)
{
    int64_t ttl_ms;
    if (hive_parse_duration(time, &ttl_ms))
        return cli_fail(HIVE_EXIT_USAGE, "'%s' is not a duration such as 10s, 500ms or 2m", time);
    char *body = hive_format("{\"ttl_s\":%.3f}", (double)ttl_ms / 1000);
    enum hive_exit exit_status = change(cli, cli_post("/leases", body));
    free(body);
    return exit_status;
}

static enum hive_exit run_lease(struct cli *cli)
{
    const char *verb = cli->arguments.count > 0 ? cli->arguments.items[0] : "",
               *word = cli->arguments.count > 1 ? cli->arguments.items[1] : NULL;
    if (!*verb)
        return list(cli);
    if (strcmp(verb, "grant") == 0 && word)
        return grant(cli, word);
    bool is_renewal = strcmp(verb, "renew") == 0;
    if (!word || (!is_renewal && strcmp(verb, "revoke") != 0))
        return cli_fail(HIVE_EXIT_USAGE,
                        "write 'hive lease' for a list, 'hive lease grant TIME', 'hive lease renew ID' "
                        "or 'hive lease revoke ID'");
    char *path = cli_path("/leases/", word, is_renewal ? "/renew" : "");
    struct hive_call call = {.method = is_renewal ? "POST" : "DELETE", .path = path};
    enum hive_exit exit_status = change(cli, call);
    free(path);
    return exit_status;
}

CLI_DEFINE(lease, struct cli, run_lease, .timeout_ms = CLI_TIMEOUT_MS);
