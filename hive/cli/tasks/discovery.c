/* hive services: the addresses of the ready instances. */
#include <errno.h>

#include "cli/tasks/task.h"

static const char *const formats[] = {"traefik", "prometheus", NULL};

struct services {
    struct cli cli;
    const char *port;
    int format; /* an index of `formats`, or -1 for Hive's own format */
};

const struct hive_option cli_services_options[] = {
    {"port", 0, HIVE_OPTION_STRING, CLI_AT(services, port), .argument = "NAME",
     .help = "List only the addresses of ports with this name"},
    {"format", 0, HIVE_OPTION_CHOICE, CLI_AT(services, format), .choices = formats,
     .help = "Print JSON for this program"},
    CLI_OPTIONS,
};

static const struct cli_table_column columns[] = {
    {"SERVICE", false}, {"READY", true}, {"PORT", false}, {"PUBLISHED", false}, {"ADDRESSES", false}};

static const char *text_of(const cJSON *object, const char *name)
{
    return cli_or_dash(cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(object, name)));
}

/* Adds the cells with a port's name, published address and endpoints to the current row of a service. `port`
 * is NULL if the service has no port. */
static void add_port(struct cli_table *table, const cJSON *service, const cJSON *port)
{
    struct hive_buffer addresses = {0};
    const char *name = port ? port->string : NULL;
    const cJSON *endpoint,
        *published =
            cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(service, "publish"), name);
    cJSON_ArrayForEach(endpoint, port) {
        hive_buffer_format(&addresses, "%s%s", addresses.size ? " " : "", text_of(endpoint, "address"));
    }
    cli_table_add(table, "%s", cli_or_dash(name));
    cli_table_add(table, "%s", cli_or_dash(cJSON_GetStringValue(published)));
    cli_table_add(table, "%s", cli_or_dash(addresses.data));
    hive_buffer_finish(&addresses);
}

static int add_rows(struct cli_table *table, const cJSON *json, const cJSON *service,
                    struct hive_error *error)
{
    (void)json;
    int64_t running, replicas;
    const cJSON *ports;
    if (hive_json_int(service, "running", 0, INT32_MAX, &running, error) ||
        hive_json_int(service, "replicas", 0, INT32_MAX, &replicas, error) ||
        hive_json_object(service, "endpoints", &ports, error))
        return -EINVAL;
    const cJSON *port = ports->child;
    do {
        cli_table_add(table, "%s", text_of(service, "name"));
        cli_table_add(table, "%d/%d", (int)running, (int)replicas);
        add_port(table, service, port);
        port = port ? port->next : NULL;
    } while (port);
    return 0;
}

static enum hive_exit print_services(const cJSON *json)
{
    return cli_print_rows("services", CLI_TABLE_WITH_REASONS(columns), json,
                          cJSON_GetObjectItemCaseSensitive(json, "services"), add_rows);
}

static enum hive_exit list(const struct cli *cli, const char *path, const char *name)
{
    enum hive_exit exit_status;
    cJSON *json = cli_get_json(cli, path, &exit_status);
    if (json && name && !cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(json, "services"))) {
        cJSON_Delete(json);
        return cli_fail(HIVE_EXIT_NOT_FOUND, "no service has the id or name '%s': 'hive services' lists them",
                        name);
    }
    const cJSON *found = cJSON_GetObjectItemCaseSensitive(json, "services");
    if (name && cJSON_GetArraySize(found) > 1 && strchr(text_of(found->child, "name"), '/')) {
        exit_status = cli_fail(HIVE_EXIT_USAGE, "several applications have '%s': write %s or %s", name,
                               text_of(found->child, "name"), text_of(found->child->next, "name"));
        cJSON_Delete(json);
        return exit_status;
    }
    return json ? cli_print(cli, json, print_services) : exit_status;
}

static enum hive_exit print_unchanged(const struct cli *cli, const char *path)
{
    struct hive_answer answer;
    enum hive_exit exit_status = cli_call(cli, (struct hive_call){.method = "GET", .path = path}, &answer);
    if (exit_status == HIVE_EXIT_OK)
        cli_print_text(answer.body.data, answer.body.size);
    hive_answer_finish(&answer);
    return exit_status;
}

static void add_parameter(struct hive_buffer *path, const char *start, const char *value)
{
    if (!value)
        return;
    char *parameter = cli_path(start, value, "");
    hive_buffer_format(path, "%c%s", strchr(path->data, '?') ? '&' : '?', parameter);
    free(parameter);
}

static int run_services(struct services *services)
{
    struct cli *cli = &services->cli;
    struct hive_buffer path = {0};
    const char *name = cli->arguments.count ? cli->arguments.items[0] : NULL;
    hive_buffer_append_text(&path, "/services");
    if (services->format >= 0)
        hive_buffer_format(&path, "/%s", formats[services->format]);
    add_parameter(&path, "name=", name);
    add_parameter(&path, "port=", services->port);
    int exit_status = services->format < 0 ? list(cli, path.data, name) : print_unchanged(cli, path.data);
    hive_buffer_finish(&path);
    return exit_status;
}

CLI_DEFINE(services, struct services, run_services, .cli.timeout_ms = CLI_TIMEOUT_MS, .format = -1);
