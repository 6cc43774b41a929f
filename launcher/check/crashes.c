/* The message of a crash has indexes, values and addresses, and its paths name the directory of the replica.
 * All of these differ from run to run, so crashes are compared by the name of the file and the line. */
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

/* The form of a language's stack traces. The members are extended regular expressions. */
struct trace_form {
    /* The beginning of a trace. */
    const char *start;
    /* A frame, with the name of its file as the first group, and its line as the second. */
    const char *frame;
    /* A frame that belongs to the language's own library. */
    const char *library;
    bool is_innermost_last;
};

static const struct trace_form forms[] = {
    /* Go */
    {.start = GO_PANIC,
     .frame = "([^/\t]+\\.go):([0-9]+)( \\+0x|$)",
     .library =
         "(\t|/src/"
         ")(bufio|bytes|container|encoding|fmt|internal|io|log|maps|math|net|os|reflect|runtime|slices|"
         "sort|strconv|strings|sync|time)/"},
    /* Python */
    {.start = "^Traceback ",
     .frame = "([^/\"]+)\", line ([0-9]+), in ",
     .library = "/lib/python[0-9]|\"<",
     .is_innermost_last = true},
    /* Rust */
    {.start = "^thread .* panicked at ",
     .frame = "panicked at .*/([^/]+\\.rs):([0-9]+)",
     .library = "/rustc/"},
    /* Java, Kotlin and JavaScript */
    {.start = "^[^ \t].*\n[ \t]+at ",
     .frame = "^[ \t]+at .*[(/]([^(/:]+):([0-9]+)",
     .library = "at (java|jdk|sun|kotlin)\\.|[ (]node:"},
};

enum { WHOLE, FILE_NAME, LINE_NUMBER, GROUPS };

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

/* Returns the innermost frame of the program's own code in the last trace of this form, or NULL. */
static char *find_place(const struct trace_form *form, const char *output)
{
    char *place = NULL;
    for (const char *rest = find_last(form->start, output); rest && *rest; rest = next_line(rest)) {
        char *line = hive_memdup(rest, strcspn(rest, "\n"));
        char *frame = read_frame(form, line);
        free(line);
        if (!frame)
            continue;
        free(place);
        place = frame;
        if (!form->is_innermost_last)
            break;
    }
    return place;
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
