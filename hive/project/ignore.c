/* Matches patterns part by part with fnmatch(3), which lacks only the part "**". */
#include "project/ignore.h"

#include <assert.h>
#include <fnmatch.h>

#include "hive/memory.h"

struct ignore_rule {
    char *pattern;
    size_t folder_bytes;
    /* An anchored pattern is for the whole path, another one for its last part. */
    bool is_exception, is_for_folders, is_anchored;
};

static void add_rule(struct ignore *ignore, const char *line, size_t bytes, size_t folder_bytes)
{
    struct ignore_rule rule = {.folder_bytes = folder_bytes, .is_exception = *line == '!'};
    const char *end = line + bytes;
    line += rule.is_exception;
    while (end > line && (end[-1] == ' ' || end[-1] == '\t') && (end - line < 2 || end[-2] != '\\'))
        end--;
    rule.is_for_folders = end > line && end[-1] == '/';
    end -= rule.is_for_folders;
    rule.is_anchored = memchr(line, '/', (size_t)(end - line)) != NULL;
    if (rule.is_anchored && strncmp(line, "./", 2) == 0) /* as in .dockerignore; git matches nothing */
        line++;
    line += rule.is_anchored && *line == '/';
    if (line == end)
        return;
    rule.pattern = hive_memdup(line, (size_t)(end - line));
    ignore->rules = hive_realloc(ignore->rules, ignore->count + 1, sizeof rule);
    ignore->rules[ignore->count++] = rule;
}

void ignore_add(struct ignore *ignore, const char *text, size_t folder_bytes)
{
    while (*(text += strspn(text, " \t\n"))) {
        size_t bytes = strcspn(text, "\n");
        if (*text != '#')
            add_rule(ignore, text, bytes, folder_bytes);
        text += bytes;
    }
}

void ignore_truncate(struct ignore *ignore, size_t count)
{
    while (ignore->count > count)
        free(ignore->rules[--ignore->count].pattern);
    if (!count) {
        free(ignore->rules);
        ignore->rules = NULL;
    }
}

static const char *next_part(const char *path)
{
    const char *end = strchrnul(path, '/');
    return *end ? end + 1 : end;
}

static bool first_parts_match(const char *pattern, const char *path)
{
    char *wanted = hive_memdup(pattern, strcspn(pattern, "/")), *name = hive_memdup(path, strcspn(path, "/"));
    bool is_match = fnmatch(wanted, name, 0) == 0;
    free(wanted);
    free(name);
    return is_match;
}

/* After a mismatch only the last "**" takes one more part, so the time is at most quadratic. */
static bool path_matches(const char *pattern, const char *path)
{
    const char *after_stars = NULL, *untaken = NULL;
    while (*path) {
        if (strcmp(pattern, "**") == 0)
            return true;
        if (strncmp(pattern, "**/", 3) == 0) {
            pattern = after_stars = next_part(pattern);
            untaken = path;
        } else if (first_parts_match(pattern, path)) {
            pattern = next_part(pattern);
            path = next_part(path);
        } else if (after_stars) {
            pattern = after_stars;
            path = untaken = next_part(untaken);
        } else {
            return false;
        }
    }
    return !*pattern;
}

bool ignore_matches(const struct ignore *ignore, const char *path, bool is_folder)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    for (size_t i = ignore->count; i-- > 0;) {
        const struct ignore_rule *rule = &ignore->rules[i];
        assert(path + rule->folder_bytes <= name);
        if (rule->is_for_folders && !is_folder)
            continue;
        if (rule->is_anchored ? path_matches(rule->pattern, path + rule->folder_bytes)
                              : fnmatch(rule->pattern, name, 0) == 0)
            return !rule->is_exception;
    }
    return false;
}
