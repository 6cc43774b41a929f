/* Only the scripts that a command names are reported: a virtual environment has many that are never run. */
#include "cli/tasks/first_lines.h"

#include <sys/stat.h>

#include "cli/cli.h"
#include "hive/memory.h"

/* How pip and uv begin a script if the path of the interpreter is long or has a blank. */
#define INDIRECTION "#!/bin/sh\n'''exec' "

/* Maps the path of each script to the path of its interpreter. Both are paths in the project. */
static cJSON *scripts;

/* Returns the path of the interpreter that the beginning of a script names, or "" if it names none. The path
 * is cut out of `head` in place. */
static const char *find_interpreter(char *head)
{
    if (strncmp(head, "#!", 2) != 0)
        return "";
    char *path = head + (strncmp(head, INDIRECTION, strlen(INDIRECTION)) == 0 ? strlen(INDIRECTION) : 2);
    path += strspn(path, " \t");
    bool is_quoted = *path == '"' || *path == '\'';
    path += is_quoted;
    path[strcspn(path, is_quoted ? "\"'" : " \t\r\n")] = '\0';
    return path;
}

void first_lines_read(const struct scan_source *source, const struct listing *listing, size_t first)
{
    char *root = realpath(source->root, NULL);
    if (!scripts)
        scripts = cJSON_CreateObject();
    for (size_t i = first; root && i < listing->count; i++) {
        const struct project_entry *entry = &listing->entries[i];
        FILE *file = entry->source && entry->mode & S_IXUSR ? fopen(entry->source, "re") : NULL;
        if (!file)
            continue;
        char head[1024];
        head[fread(head, 1, sizeof head - 1, file)] = '\0';
        fclose(file);
        const char *interpreter = find_interpreter(head);
        if (!listing_is_below(interpreter, root, strlen(root)) || hive_json_has(scripts, entry->path))
            continue;
        char *path = hive_format("%s%s", source->path, interpreter + strlen(root) + !*source->path);
        cJSON_AddStringToObject(scripts, entry->path, path);
        free(path);
    }
    free(root);
}

void first_lines_warn(const cJSON *program)
{
    const cJSON *word, *words = hive_json_find(program, "argv");
    for (cJSON *script = scripts ? scripts->child : NULL; script; script = script->next) {
        const char *slash = strrchr(script->string, '/'), *name = slash ? slash + 1 : script->string;
        bool is_named = false, is_python = strstr(script->valuestring, "python") && slash;
        cJSON_ArrayForEach(word, words) {
            bool is_from_path = word == words->child && strcmp(word->valuestring, name) == 0;
            is_named |= is_from_path || strstr(word->valuestring, script->string);
        }
        if (!is_named || !*script->valuestring || strstr(words->child->valuestring, script->valuestring))
            continue;
        cli_notice(
            "warning: the first line of %s points into your folder, so it does not run from the files that "
            "are sent: use '%s %s%s' as the command",
            script->string, script->valuestring, is_python ? "-m " : "", is_python ? name : script->string);
        *script->valuestring = '\0';
    }
}
