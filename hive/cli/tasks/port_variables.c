/* Values are stored as they are written. "env_without_ports" lists those that the drone must leave alone. */
#include "cli/tasks/port_variables.h"

#include "base/json.h"
#include "cli/cli.h"
#include "description/exec_spec.h"
#include "hive/memory.h"

bool port_variable_mentions_port(const cJSON *variable)
{
    return cJSON_IsString(variable) && strstr(variable->valuestring, "$PORT_");
}

bool port_variable_refers_to(const char *text, const cJSON *port)
{
    char *name = hive_format("PORT_%s", port->valuestring), *expanded = exec_spec_expand(text, name, "");
    bool is_found = strcmp(text, expanded) != 0;
    free(expanded);
    free(name);
    return is_found;
}

const char *port_variable_find_port(const cJSON *program, const char *text, const char *except)
{
    const cJSON *port, *ports = hive_json_find(program, "ports");
    cJSON_ArrayForEach(port, ports) {
        if (port_variable_refers_to(text, port) && !port_variable_refers_to(except, port))
            return port->valuestring;
    }
    return NULL;
}

bool port_variable_takes_ports(const cJSON *program, const cJSON *variable)
{
    return exec_spec_takes_ports(hive_json_find(program, PORT_VARIABLES_WITHOUT), variable->string);
}

bool port_variable_is_in(const cJSON *program, const cJSON *variable)
{
    return cJSON_Compare(variable, hive_json_find(hive_json_find(program, "env"), variable->string), true);
}

/* Returns true if the meaning of $PORT_ in the variable is still to be decided: the variable is not listed in
 * "env_without_ports", and does not keep a meaning that it has in `old`. */
static bool is_open(const struct draft *draft, const cJSON *old, const cJSON *variable)
{
    bool is_kept = port_variable_is_in(old, variable) && port_variable_takes_ports(old, variable);
    return port_variable_mentions_port(variable) && port_variable_takes_ports(draft->program, variable) &&
           !is_kept;
}

/* Lists the variable in "env_without_ports" unless it refers to a port, and warns if the intent is unclear.
 * The drone replaces ports in the whole value or not at all. The warnings show no part of a password. */
static void settle_variable(struct draft *draft, const cJSON *variable)
{
    struct env_ports ports = env_file_ports(draft->references, variable);
    const char *name = variable->string,
               *unplain = port_variable_find_port(draft->program, variable->valuestring, ports.plain);
    bool is_replaced =
        strstr(ports.plain, "$PORT_") || port_variable_find_port(draft->program, ports.quoted, "");
    if (is_replaced && unplain)
        cli_notice(
            "warning: the $PORT_%s in %s is quoted or from the shell, but names a port of the program: if "
            "that is meant, write it without quotes; to keep the text, list %s in 'env_without_ports'",
            unplain, name, name);
    if (!is_replaced && *ports.quoted && !hive_json_has(draft->program, "ports"))
        cli_notice(
            "warning: the $PORT_ in %s stays as it is, since the program has no port: to get one, write "
            "it without quotes; if the text is meant, list %s in 'env_without_ports'",
            name, name);
    if (!is_replaced)
        draft_set(draft, field_find(PORT_VARIABLES_WITHOUT), name, NULL);
}

void port_variables_settle(struct draft *draft, const cJSON *old)
{
    const struct field *field = field_find(PORT_VARIABLES_WITHOUT);
    const cJSON *variable;
    bool has_no_port = cJSON_GetArraySize(hive_json_find(draft->program, "ports")) == 0;
    bool was_all = json_list_has(hive_json_find(old, PORT_VARIABLES_WITHOUT), "*") &&
                   draft_clear_item(draft, field, "*");
    cJSON_ArrayForEach(variable, draft->env) {
        if (was_all && port_variable_mentions_port(variable) && port_variable_is_in(old, variable))
            draft_set(draft, field, variable->string, NULL);
        if (is_open(draft, old, variable))
            draft_add_used_ports(draft, env_file_ports(draft->references, variable).plain, has_no_port);
    }
    cJSON_ArrayForEach(variable, draft->env) { /* now all ports are known */
        if (is_open(draft, old, variable))
            settle_variable(draft, variable);
    }
}
