/* Paths that begin with "../" do not work in a replica's directory, so they are made absolute. So is the path
 * of an interpreter's script, which may import modules by such paths. */
#include "replicas/command.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/memory.h"

static char *absolute(const char *origin, const char *path)
{
    return *path == '/' ? hive_strdup(path) : hive_format("%s/%s", origin, path);
}

/* Returns 0 if the file `name`, relative to `directory`, can be executed. Otherwise returns a positive
 * errno. */
static int check_file(const char *directory, const char *name)
{
    struct stat facts;
    char *path = absolute(directory, name);
    int code = stat(path, &facts) < 0 || access(path, X_OK) < 0 ? errno : S_ISDIR(facts.st_mode) ? EISDIR : 0;
    free(path);
    return code;
}

static bool is_file(const char *directory, const char *name)
{
    int code = check_file(directory, name);
    return code == 0 || code == EACCES;
}

static bool is_in_path(const char *name)
{
    char *list = hive_strdup(getenv("PATH") ? getenv("PATH") : "/usr/bin:/bin"), *rest = list;
    bool is_found = false;
    while (rest && !is_found)
        is_found = check_file(strsep(&rest, ":"), name) == 0;
    free(list);
    return is_found;
}

/* Returns true if `word` is a script file in `origin` for the interpreter `program`, which is found in PATH.
 * A word without a dot does not count, because it may be a verb, as in "make run". */
static bool is_script(const char *program, const char *word, const char *origin)
{
    return !strchr(program, '/') && is_in_path(program) && strchr(word, '.') && is_file(origin, word);
}

static int add_program(const char *name, const char *origin, struct words *words, struct hive_error *error)
{
    bool is_searched = !strchr(name, '/') && is_in_path(name);
    int code = is_searched ? 0 : check_file(origin, name);
    if (code == EACCES)
        return hive_error_set(error, -code,
                              "%s is not executable: run 'chmod +x' on it, or name its interpreter, as in "
                              "'python3 raft.py'",
                              name);
    if (code)
        return hive_error_set(error, -code, "cannot run %s: %s", name, strerror(code));
    words_add(words, is_searched ? hive_strdup(name) : absolute(origin, name));
    return 0;
}

int replica_command_parse(const char *line, const char *origin, struct words *words, struct hive_error *error)
{
    struct hive_strings typed = {0};
    if (is_file(origin, line)) /* the program's path may have spaces */
        return add_program(line, origin, words, error);
    int result = words_split(line, &typed, error);
    if (!result && typed.count == 0)
        result = hive_error_set(error, -EINVAL, "the command of the replica is empty");
    for (size_t i = 0; !result && i < typed.count; i++) {
        const char *word = typed.items[i];
        if (i == 0)
            result = add_program(word, origin, words, error);
        else if (strncmp(word, "../", 3) == 0 || (i == 1 && is_script(typed.items[0], word, origin)))
            words_add(words, absolute(origin, word));
        else
            words_copy(words, word);
    }
    hive_strings_finish(&typed);
    return result;
}

static bool is_folder(const char *origin, const char *name)
{
    return *name && (strchr(name, '/') || !is_in_path(name)) && check_file(origin, name) == EISDIR;
}

int replica_command_split_folder(const char *line, const char *origin, struct words *words,
                                 struct hive_error *error)
{
    struct hive_strings typed = {0};
    int result = 0;
    if (is_folder(origin, line)) /* the folder's path may have spaces */
        hive_strings_append(&typed, line, strlen(line));
    else if (is_file(origin, line) || words_split(line, &typed, NULL) || !typed.count ||
             !is_folder(origin, typed.items[0]))
        result = hive_error_set(error, -EINVAL, "%s is no folder", line);
    for (size_t i = 0; !result && i < typed.count; i++)
        words_add(words, i ? hive_strdup(typed.items[i]) : absolute(origin, typed.items[i]));
    hive_strings_finish(&typed);
    return result;
}

bool replica_command_is_folder(const char *line, const char *origin)
{
    struct words words = {0};
    bool is_split = !replica_command_split_folder(line, origin, &words, NULL);
    words_free(words.items);
    return is_split;
}
