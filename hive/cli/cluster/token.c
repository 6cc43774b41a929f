/* hive token: how other machines join the cluster. */
#include "api/join_commands.h"
#include "base/json.h"
#include "cli/cli.h"
#include "hive/json.h"

const struct hive_option cli_token_options[] = {CLI_OPTIONS};

static int run_token(struct cli *cli)
{
    enum hive_exit exit_status;
    const char *verb = cli->arguments.count ? cli->arguments.items[0] : "";
    bool is_rotation = strcmp(verb, "rotate") == 0;
    if (*verb && !is_rotation)
        return cli_fail(HIVE_EXIT_USAGE, "write 'hive token' or 'hive token rotate'");
    const char *body = is_rotation ? "{\"replace\":true}" : "{}";
    struct hive_call call = cli_post_without_key("/join_tokens", body, !is_rotation);
    cJSON *json = cli_call_json(cli, call, NULL, &exit_status);
    if (json && cli->json) {
        cli_print_json(json);
    } else if (json) {
        struct hive_buffer queens = {0};
        const cJSON *address;
        cJSON_ArrayForEach(address, cJSON_GetObjectItemCaseSensitive(json, "queens")) {
            hive_buffer_format(&queens, "%s%s", queens.size ? " " : "", cJSON_GetStringValue(address));
        }
        join_commands_print(stdout, queens.data, json_text(json, "queen"), json_text(json, "drone"));
        hive_buffer_finish(&queens);
        cJSON_Delete(json);
    }
    return exit_status;
}

CLI_DEFINE(token, struct cli, run_token, .timeout_ms = CLI_TIMEOUT_MS, .check_with = "hive token");
