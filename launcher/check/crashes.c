/* The message of a crash has indexes, values and addresses, and its paths name the directory of the replica.
 * All of these differ from run to run, so crashes are compared by the name of the file and the line. Many
 * different failures pass through one line of a helper such as `assert`, so its caller counts, too. */
#include "check/crashes.h"

#include <assert.h>
#include <ctype.h>
#include <regex.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "hive/buffer.h"
#include "hive/memory.h"

#define OUTPUT_LINES 12
#define PANIC_LINES  8
#define GO_PANIC     "^(panic|fatal error): "
/* The name of a function that ends the program for its callers. */
#define HELPER_NAME                                                                                          \
    "[Aa]ssert|[Ii]nvariant|[Pp]anic|[Ff]atal|"                                                              \
    "^_*([Aa]bort|[Bb]ug|[Cc]heck|[Dd]ie|[Ee]nsure|[Ee]xpect|[Ff]ail|[Mm]ust|[Rr]equire|[Vv]erify)f?([^a-z]" \
    "|$)"

/* The form of a language's stack traces. The members are extended regular expressions. */
struct trace_form {
    /* The beginning of a trace. */
    const char *start;
    /* A frame, with the name of its file as the first group, and its line as the second. */
    const char *frame;
    /* A frame that belongs to the language's own library. */
    const char *library;
    /* The function of a frame, with its name as the first group; or NULL if frames name none. */
    const char *function;
    /* The function has a line of its own, above that of its frame. */
    bool is_function_above;
    bool is_innermost_last;
};

static const struct trace_form forms[] = {
    /* Go */
    {.start = GO_PANIC,
     .frame = "([^/\t]+\\.go):([0-9]+)( \\+0x|$)",
     .library =
         "(\t|/src/"
         ")(bufio|bytes|container|encoding|fmt|internal|io|log|maps|math|net|os|reflect|runtime|slices|"
         "sort|strconv|strings|sync|time)/",
     .function = "([A-Za-z0-9_]+)(\\[[.]+])?\\([^()]*\\)$",
     .is_function_above = true},
    /* Python */
    {.start = "^Traceback ",
     .frame = "([^/\"]+)\", line ([0-9]+), in ",
     .library = "/lib/python[0-9]|\"<",
     .function = ", in (.*)",
     .is_innermost_last = true},
    /* Rust */
    {.start = "^thread .* panicked at ",
     .frame = "panicked at .*/([^/]+\\.rs):([0-9]+)",
     .library = "/rustc/"},
    /* Java, Kotlin and JavaScript */
    {.start = "^[^ \t].*\n[ \t]+at ",
     .frame = "^[ \t]+at .*[(/]([^(/:]+):([0-9]+)",
     .library = "at (java|jdk|sun|kotlin)\\.|[ (]node:",
     .function = "([A-Za-z0-9_]+) ?\\("},
};

enum { WHOLE, FILE_NAME, LINE_NUMBER, GROUPS, FUNCTION_NAME = 1 };

/* Returns true if `pattern` matches a part of `text`, and then writes the places of the match to `groups`. */
static bool find(const char *pattern, const char *text, regmatch_t groups[GROUPS])
{
    regex_t regex;
    int result = regcomp(&regex, pattern, REG_EXTENDED | REG_NEWLINE);
    assert(result == 0);
    result = regexec(&regex, text, GROUPS, groups, 0);
    regfree(&regex);
    return result == 0;
}

static const char *next_line(const char *text)
{
    const char *end = strchrnul(text, '\n');
    return *end ? end + 1 : end;
}

/* Returns the last line of `text` at which `pattern` matches, or NULL if there is none. */
static const char *find_last(const char *pattern, const char *text)
{
    const char *last = NULL;
    for (regmatch_t groups[GROUPS]; find(pattern, text, groups); text = next_line(last))
        last = text + groups[WHOLE].rm_so;
    return last;
}

/* Returns "file:line" if `line` is a frame of the program's own code, and otherwise NULL. */
static char *read_frame(const struct trace_form *form, const char *line)
{
    regmatch_t groups[GROUPS];
    if (find(form->library, line, groups) || !find(form->frame, line, groups))
        return NULL;
    regmatch_t file = groups[FILE_NAME], number = groups[LINE_NUMBER];
    return hive_format("%.*s:%.*s", (int)(file.rm_eo - file.rm_so), line + file.rm_so,
                       (int)(number.rm_eo - number.rm_so), line + number.rm_so);
}

/* Returns true if `line` names the function of a frame, and that name is usual for a helper that fails. */
static bool names_helper(const struct trace_form *form, const char *line)
{
    regmatch_t groups[GROUPS];
    if (!form->function || !find(form->function, line, groups))
        return false;
    regmatch_t place = groups[FUNCTION_NAME];
    char *name = hive_memdup(line + place.rm_so, (size_t)(place.rm_eo - place.rm_so));
    bool is_helper = find(HELPER_NAME, name, groups);
    free(name);
    return is_helper;
}

/* Returns the frames of the program's own code that tell its crashes apart, in the order of the last trace of
 * this form: the innermost one, and the caller of each helper among them. Returns NULL if there is none. */
static char *find_place(const struct trace_form *form, const char *output)
{
    struct hive_buffer place = {0};
    char *above = hive_strdup("");
    bool is_complete = false;
    for (const char *rest = find_last(form->start, output); rest && *rest && !is_complete;
         rest = next_line(rest)) {
        char *line = hive_memdup(rest, strcspn(rest, "\n"));
        char *frame = read_frame(form, line);
        if (frame) {
            bool is_helper = names_helper(form, form->is_function_above ? above : line);
            if (form->is_innermost_last && !is_helper)
                hive_buffer_clear(&place);
            hive_buffer_format(&place, "%s%s", place.size ? " " : "", frame);
            is_complete = !form->is_innermost_last && !is_helper;
        }
        free(frame);
        free(above);
        above = line;
    }
    free(above);
    return place.size ? hive_buffer_take(&place) : NULL;
}

/* Returns the beginning of the last `count` lines of `text`, which ends with a newline. */
static const char *last_lines(const char *text, int count)
{
    const char *start = text + strlen(text);
    for (int lines = 0; start > text && (start[-1] != '\n' || lines++ < count);)
        start--;
    return start;
}

/* Returns a copy of `text` without its numbers. Addresses and times of day count as numbers, but the number
 * of a line after the name of a file, as in "raft.go:12", does not. */
static char *remove_numbers(const char *text)
{
    struct hive_buffer rest = {0};
    for (const char *at = text; *at;) {
        if (!isdigit((unsigned char)*at)) {
            hive_buffer_append(&rest, at++, 1);
            continue;
        }
        size_t bytes = strspn(at, "0123456789abcdefx");
        if (at >= text + 2 && at[-1] == ':' && isalpha((unsigned char)at[-2]))
            hive_buffer_append(&rest, at, bytes);
        at += bytes;
    }
    return hive_buffer_take(&rest);
}

char *crash_excerpt(const char *output)
{
    const char *panic = find_last(GO_PANIC, output);
    if (!panic)
        return *output ? hive_strdup(last_lines(output, OUTPUT_LINES)) : NULL;
    const char *end = panic;
    for (int i = 0; i < PANIC_LINES; i++)
        end = next_line(end);
    return hive_memdup(panic, (size_t)(end - panic));
}

char *crash_signature(const char *output)
{
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        char *place = find_place(&forms[i], output);
        if (place)
            return place;
    }
    return *output ? remove_numbers(last_lines(output, 1)) : NULL;
}
