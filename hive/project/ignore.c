/* Patterns are matched here because fnmatch(3) lacks "**", and treats brackets differently from git. */
#include "project/ignore.h"

#include <assert.h>
#include <wctype.h>

#include "hive/memory.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

struct ignore_rule {
    char *pattern;
    size_t folder_bytes;
    /* An anchored pattern is matched against the whole path, and any other against its last component. */
    bool is_exception, is_for_folders, is_anchored;
    bool is_unlike_git;
};

static void add_rule(struct ignore *ignore, const char *line, const char *end, size_t folder_bytes,
                     bool is_unlike_git)
{
    struct ignore_rule rule = {.folder_bytes = folder_bytes, .is_unlike_git = is_unlike_git};
    if (*line == '#')
        return;
    rule.is_exception = *line == '!';
    line += rule.is_exception;
    line += is_unlike_git && strncmp(line, "./", 2) == 0;
    rule.is_for_folders = end > line && end[-1] == '/';
    end -= rule.is_for_folders;
    if (line >= end)
        return;
    rule.is_anchored = memchr(line, '/', (size_t)(end - line)) != NULL;
    line += *line == '/';
    rule.pattern = hive_memdup(line, (size_t)(end - line));
    ignore->rules = hive_realloc(ignore->rules, ignore->count + 1, sizeof rule);
    ignore->rules[ignore->count++] = rule;
}

/* Adds the rule on a line as git reads it. If the line has stray blanks or a leading "./", a second rule is
 * added without them. */
static void add_line(struct ignore *ignore, const char *line, size_t folder_bytes)
{
    const char *end = line; /* excludes trailing spaces that are not escaped */
    for (const char *at = line; *at; at++) {
        if (*at == ' ')
            continue;
        at += *at == '\\' && at[1];
        end = at + 1;
    }
    add_rule(ignore, line, end, folder_bytes, false);
    const char *meant = line + strspn(line, " \t"), *meant_end = end;
    while (meant_end > meant + 1 && strchr(" \t", meant_end[-1]) && meant_end[-2] != '\\')
        meant_end--;
    if (meant != line || meant_end != end || strncmp(line + (*line == '!'), "./", 2) == 0)
        add_rule(ignore, meant, meant_end, folder_bytes, true);
}

void ignore_add(struct ignore *ignore, const char *text, size_t bytes, size_t folder_bytes)
{
    char *copy = hive_memdup(text, bytes), *line = copy;
    if (strncmp(line, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
        line += strlen(BYTE_ORDER_MARK);
    for (char *end = line; end <= copy + bytes; end++) {
        if (*end != '\n' && end < copy + bytes)
            continue;
        *(end > line && end[-1] == '\r' ? end - 1 : end) = '\0';
        add_line(ignore, line, folder_bytes);
        line = end + 1;
    }
    free(copy);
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

/* Consumes and returns the next byte of a pattern, skipping a backslash before it. Returns 0 at the end. */
static unsigned char take_byte(const char **pattern)
{
    *pattern += **pattern == '\\';
    return **pattern ? (unsigned char)*(*pattern)++ : 0;
}

/* Consumes a bracket expression, from after its "[" through its "]", and returns true if the expression
 * matches `byte`. A malformed expression matches nothing. */
static bool take_brackets(const char **pattern, unsigned char byte)
{
    bool is_negated = **pattern == '!' || **pattern == '^', is_listed = false;
    const char *at = *pattern + is_negated;
    do {
        const char *end = strchr(at, ']');
        if (!end)
            return false;
        if (strncmp(at, "[:", 2) == 0 && end > at + 2 && end[-1] == ':') {
            char *name = hive_memdup(at + 2, (size_t)(end - at - 3));
            wctype_t class = wctype(name);
            free(name);
            if (!class)
                return false;
            is_listed |= byte <= 0x7f && iswctype(byte, class);
            at = end + 1;
            continue;
        }
        unsigned char first = take_byte(&at), last = first;
        if (at[0] == '-' && at[1] != ']') {
            at++;
            last = take_byte(&at);
        }
        is_listed |= byte == first || (byte > first && byte <= last);
    } while (*at != ']');
    *pattern = at + 1;
    return is_listed != is_negated && byte != '/';
}

/* Consumes one literal byte, "?" or bracket expression of a pattern. Returns true if it matches `byte`. */
static bool take_match(const char **pattern, unsigned char byte)
{
    if (**pattern != '?' && **pattern != '[')
        return take_byte(pattern) == byte;
    return *(*pattern)++ == '?' ? byte != '/' : take_brackets(pattern, byte);
}

/* Returns true if the whole path matches the gitignore pattern. After a mismatch, the search backtracks: the
 * last "*" takes one more byte, or else the last "**" takes one more folder. */
static bool path_matches(const char *pattern, const char *path)
{
    struct resumption {
        const char *pattern, *path;
    } star = {0}, folders = {0};
    const char *at = pattern;
    while (*path) {
        size_t stars = strspn(at, "*");
        bool begins_part = stars > 1 && (at == pattern || at[-1] == '/');
        at += stars;
        if (begins_part && !*at)
            return true;
        if (begins_part && *at == '/') {
            folders = (struct resumption){++at, path};
            star.pattern = NULL;
        } else if (stars) {
            star = (struct resumption){at, path};
        } else if (take_match(&at, (unsigned char)*path)) {
            path++;
        } else if (star.pattern && *star.path != '/') {
            at = star.pattern;
            path = ++star.path;
        } else if (folders.pattern && strchr(folders.path, '/')) {
            at = folders.pattern;
            path = folders.path = strchr(folders.path, '/') + 1;
            star.pattern = NULL;
        } else {
            return false;
        }
    }
    return !at[strspn(at, "*")];
}

bool ignore_matches(const struct ignore *ignore, const char *path, bool is_folder, bool as_git)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    for (size_t i = ignore->count; i-- > 0;) {
        const struct ignore_rule *rule = &ignore->rules[i];
        assert(path + rule->folder_bytes <= name);
        if ((rule->is_for_folders && !is_folder) || (rule->is_unlike_git && as_git))
            continue;
        if (path_matches(rule->pattern, rule->is_anchored ? path + rule->folder_bytes : name))
            return !rule->is_exception;
    }
    return false;
}
