/* A description does not name the release that has written it, so the tables say how each can be recognized.
 * They are closed: a later difference gets a field of its own in description/field_table.c. */
#include "cli/tasks/released_forms.h"

#include "base/json.h"
#include "base/task_files.h"
#include "description/exec_spec.h"
#include "hive/memory.h"

/* ---- files ---- */

/* When a release has put files into the description although that loses modes, links or empty folders. */
enum loss { LOSES_ALWAYS, LOSES_BESIDE_A_COPIED_LINK, LOSES_NEVER };

/* What a release has lost, indexed by the number of marks that it writes. A mark is a redundant member
 * "executable": false. Executable files cannot have one, so a description can look older than it is. */
static const enum loss losses[] = {
    [0] = LOSES_ALWAYS,               /* 1.1.0, which has also sent .git */
    [1] = LOSES_BESIDE_A_COPIED_LINK, /* 1.2.0 */
    [2] = LOSES_NEVER,                /* 1.3.0 and all later ones */
};

#define MARKS (sizeof losses / sizeof *losses - 1)

static bool has_mark(const cJSON *file)
{
    return cJSON_IsFalse(hive_json_find(file, "executable"));
}

static bool is_of_git(const cJSON *file)
{
    char *path = hive_format("/%s/", hive_task_file_path(file));
    bool is_found = strstr(path, "/.git/") != NULL;
    free(path);
    return is_found;
}

static bool is_same_file(const cJSON *stored, const cJSON *wanted)
{
    cJSON *plain = cJSON_Duplicate(stored, true);
    if (has_mark(plain))
        cJSON_DeleteItemFromObjectCaseSensitive(plain, "executable");
    bool is_same = cJSON_Compare(plain, wanted, true);
    cJSON_Delete(plain);
    return is_same;
}

bool released_files_are_equal(const cJSON *stored, const cJSON *wanted)
{
    if (!stored || !wanted)
        return false;
    const cJSON *next = wanted->child;
    for (const cJSON *file = stored->child; file; file = file->next) {
        if (next && is_same_file(file, next))
            next = next->next;
        else if (!is_of_git(file))
            return false;
    }
    return !next;
}

bool released_files_may_be_lossy(const cJSON *stored, const struct listing *listing)
{
    size_t marks = 0;
    bool has_copied_link = false;
    for (const cJSON *file = stored->child; file && marks < MARKS; file = file->next)
        marks += has_mark(file);
    for (size_t i = 0; i < listing->count; i++)
        has_copied_link |= listing->entries[i].target && listing->entries[i].type != ENTRY_LINK;
    return losses[marks] == LOSES_ALWAYS || (losses[marks] == LOSES_BESIDE_A_COPIED_LINK && has_copied_link);
}

void released_files_mark(cJSON *files)
{
    size_t marks = 0;
    for (cJSON *file = files ? files->child : NULL; file && marks < MARKS; file = file->next) {
        if (!hive_json_has(file, "executable"))
            cJSON_AddFalseToObject(file, "executable");
        marks += has_mark(file);
    }
}

/* ---- $PORT_NAME in variables ----
 *
 *     release   "env_without_ports"       replaced
 *     1.1.0     "*", set by the queens    never
 *     1.2.0     absent                    always; also in quotes, it adds a port to a program that has none
 *     1.3.0     the protected variables   in quotes only as a word of its own, even for a port that exists
 */

static bool lists_protected_variables(const cJSON *stored)
{
    const cJSON *list = hive_json_find(stored, PORT_VARIABLES_WITHOUT);
    return list && !json_list_has(list, "*");
}

static bool has_port_variables_of(const cJSON *program, const cJSON *other)
{
    const cJSON *variable, *env = hive_json_find(other, "env");
    cJSON_ArrayForEach(variable, env) {
        if (port_variable_mentions_port(variable) && !port_variable_is_in(program, variable))
            return false;
    }
    return true;
}

/* Returns true if a port of the program `stored` is still wanted in `program`: it `is_declared`, or a
 * variable refers to it. Version 1.2.0 also added ports for quoted text, which was wanted in an address but
 * not in a password. */
static bool is_wanted(const cJSON *port, const cJSON *stored, const cJSON *program, bool is_declared)
{
    const cJSON *variable, *env = hive_json_find(program, "env");
    cJSON_ArrayForEach(variable, env) {
        if (!port_variable_refers_to(variable->valuestring, port))
            continue;
        bool is_protected_now =
            port_variable_takes_ports(stored, variable) && !port_variable_takes_ports(program, variable);
        if (is_protected_now && !*env_file_ports_in_quotes(variable->valuestring).plain)
            return false;
        is_declared = true;
    }
    return is_declared;
}

enum released_ports released_ports_of(const cJSON *stored, const cJSON *program,
                                      const struct port_origins *origins)
{
    const cJSON *port, *ports = hive_json_find(stored, "ports");
    if (!stored || lists_protected_variables(stored) || origins->has_list)
        return RELEASED_PORTS_AS_WANTED;
    bool has_same_variables =
        has_port_variables_of(stored, program) && has_port_variables_of(program, stored);
    bool declares_others =
        origins->has_other_ports && !cJSON_Compare(ports, hive_json_find(program, "ports"), true);
    if (!has_same_variables || declares_others)
        return RELEASED_PORTS_AS_WANTED;
    cJSON_ArrayForEach(port, ports) {
        if (!is_wanted(port, stored, program, origins->has_other_ports))
            return RELEASED_PORTS_AS_WANTED;
    }
    return RELEASED_PORTS_AS_STORED;
}

bool released_variable_is_text(const cJSON *stored, const cJSON *variable, const struct port_origins *origins)
{
    struct env_ports ports = env_file_ports(origins->references, variable);
    bool is_only_quoted = !strstr(ports.plain, "$PORT_") && port_variable_find_port(stored, ports.quoted, "");
    return is_only_quoted && lists_protected_variables(stored) && port_variable_is_in(stored, variable) &&
           !port_variable_takes_ports(stored, variable);
}
