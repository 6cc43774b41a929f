/* hive token: how other machines join the cluster, and new secrets for it. */
#include <errno.h>
#include <sys/stat.h>

#include "api/join_commands.h"
#include "base/json.h"
#include "cli/cli.h"
#include "hive/file.h"
#include "hive/json.h"
#include "security/authority.h"

const struct hive_option cli_token_options[] = {CLI_OPTIONS};

/* Fills the new `directory` with what a queen needs in its directory `tls`. Returns 0, or a negative errno
 * and a message. */
static int write_secrets(const char *directory, struct hive_error *error)
{
    struct identity identity = {0};
    char token[HIVE_TOKEN_BYTES] = "";
    identity_name_files(&identity, directory);
    int result = identity_save(identity.replaced, "", error);
    if (!result)
        result = identity_create_secrets(&identity, token, error);
    identity_finish(&identity);
    return result;
}

/* Contacts no cluster, since its secrets may have leaked or expired. */
static int make_secrets(const struct cli *cli, const char *directory)
{
    struct hive_error error;
    if (mkdir(directory, 0700) < 0) {
        int code = errno;
        const char *advice = code == EEXIST ? ". New secrets need a new directory" : "";
        return cli_fail(HIVE_EXIT_FAILED, "cannot create %s: %s%s", directory, strerror(code), advice);
    }
    if (write_secrets(directory, &error)) {
        hive_file_remove_tree(directory, NULL);
        return cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    }
    if (cli->json) {
        cJSON *json = cJSON_CreateObject();
        cJSON_AddStringToObject(json, "directory", directory);
        cli_print_json(json);
    } else {
        printf("made a new token and authority in %s\n"
               "The old ones are valid until all nodes have the new ones: see " REPLACE_SECRETS_PAGE "\n",
               directory);
    }
    return HIVE_EXIT_OK;
}

static int print_join_commands(struct cli *cli, bool is_rotation)
{
    enum hive_exit exit_status;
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

int cli_token(const struct hive_command *command, int argc, char **argv)
{
    struct cli cli = {.timeout_ms = CLI_TIMEOUT_MS, .check_with = "hive token"};
    int exit_status;
    if (!cli_parse(&cli, command, argc, argv, &exit_status))
        return exit_status;
    size_t count = cli.arguments.count;
    const char *action = count ? cli.arguments.items[0] : "";
    bool is_rotation = strcmp(action, "rotate") == 0;
    if (count == 2 && strcmp(action, "new") == 0)
        exit_status = make_secrets(&cli, cli.arguments.items[1]);
    else if (count == 2 || (*action && !is_rotation))
        exit_status =
            cli_fail(HIVE_EXIT_USAGE, "write 'hive token', 'hive token rotate' or 'hive token new DIR'");
    else if (cli_find(&cli, &exit_status))
        exit_status = print_join_commands(&cli, is_rotation);
    else
        return exit_status;
    cli_end(&cli);
    return exit_status;
}
