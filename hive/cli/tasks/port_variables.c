/* Values are stored as they are written. "env_without_ports" lists those that the drone must leave alone. */
#include "cli/tasks/port_variables.h"

#include "cli/cli.h"
#include "description/exec_spec.h"
#include "hive/memory.h"

#define WITHOUT_PORTS "env_without_ports"

static bool mentions_port(const cJSON *variable)
{
    return cJSON_IsString(variable) && strstr(variable->valuestring, "$PORT_");
}

static bool refers_to(const char *text, const cJSON *port)
{
    char *name = hive_format("PORT_%s", port->valuestring), *expanded = exec_spec_expand(text, name, "");
    bool is_found = strcmp(text, expanded) != 0;
    free(expanded);
    free(name);
    return is_found;
}

/* The drone replaces a port in the whole value, or not at all. */
static void warn_of_mixture(const struct draft *draft, const cJSON *variable, const char *references)
{
    const cJSON *port, *ports = hive_json_find(draft->program, "ports");
    cJSON_ArrayForEach(port, ports) {
        if (refers_to(variable->valuestring, port) && !refers_to(references, port))
            cli_fail(HIVE_EXIT_OK, "warning: %s has another port, so its $PORT_%s is replaced, too",
                     variable->string, port->valuestring);
    }
}

void port_variables_settle(struct draft *draft, const cJSON *old)
{
    const struct field *field = field_find(WITHOUT_PORTS);
    bool has_no_port = cJSON_GetArraySize(hive_json_find(draft->program, "ports")) == 0;
    bool was_all =
        exec_spec_has_word(hive_json_find(old, WITHOUT_PORTS), "*") && draft_clear_item(draft, field, "*");
    for (const cJSON *variable = draft->env->child; variable; variable = variable->next) {
        const char *name = variable->string;
        if (!mentions_port(variable))
            continue;
        const char *references = env_file_port_references(draft->references, variable);
        bool is_old = cJSON_Compare(variable, hive_json_find(hive_json_find(old, "env"), name), true);
        bool was_protected = !exec_spec_takes_ports(hive_json_find(old, WITHOUT_PORTS), name);
        if (is_old ? was_all : !strstr(references, "$PORT_"))
            draft_set(draft, field, name, NULL);
        if (exec_spec_takes_ports(hive_json_find(draft->program, WITHOUT_PORTS), name) &&
            (!is_old || was_protected)) {
            draft_add_used_ports(draft, references, has_no_port);
            warn_of_mixture(draft, variable, references);
        }
    }
}

/* ---- descriptions of earlier releases ---- */

static bool has_port_variables_of(const cJSON *env, const cJSON *other)
{
    for (const cJSON *variable = other ? other->child : NULL; variable; variable = variable->next)
        if (mentions_port(variable) && !cJSON_Compare(variable, hive_json_find(env, variable->string), true))
            return false;
    return true;
}

/* 1.2.0 also replaced ports in single quotes. That was wanted in an address, but not in a password. */
static bool is_wanted(const cJSON *port, const cJSON *stored, const cJSON *program, bool is_declared)
{
    const cJSON *variable, *env = hive_json_find(program, "env");
    cJSON_ArrayForEach(variable, env) {
        if (!refers_to(variable->valuestring, port))
            continue;
        if (exec_spec_takes_ports(hive_json_find(stored, WITHOUT_PORTS), variable->string) &&
            !exec_spec_takes_ports(hive_json_find(program, WITHOUT_PORTS), variable->string) &&
            !*env_file_evident_ports(variable->valuestring))
            return false;
        is_declared = true;
    }
    return is_declared;
}

static void copy_field(const cJSON *from, cJSON *to, const char *name)
{
    cJSON_DeleteItemFromObjectCaseSensitive(to, name);
    if (hive_json_has(from, name))
        cJSON_AddItemToObject(to, name, cJSON_Duplicate(hive_json_find(from, name), true));
}

void port_variables_keep_meaning(const cJSON *stored, cJSON *program, bool has_other_ports)
{
    const cJSON *port, *ports = hive_json_find(stored, "ports"),
                       *marks = hive_json_find(stored, WITHOUT_PORTS);
    const cJSON *before = hive_json_find(stored, "env"), *after = hive_json_find(program, "env");
    bool is_earlier = stored && (!marks || exec_spec_has_word(marks, "*"));
    if (!is_earlier || !has_port_variables_of(before, after) || !has_port_variables_of(after, before) ||
        (has_other_ports && !cJSON_Compare(ports, hive_json_find(program, "ports"), true)))
        return;
    cJSON_ArrayForEach(port, ports) {
        if (!is_wanted(port, stored, program, has_other_ports))
            return;
    }
    copy_field(stored, program, "ports");
    copy_field(stored, program, WITHOUT_PORTS);
}
