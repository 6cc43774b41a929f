/* The syntax is what .env files, systemd's environment files and INI files have in common. */
#include "base/assignments.h"

#include <errno.h>
#include <string.h>

/* Returns the position after the blanks at `at`, but does not pass the end of the line. */
static const char *skip_blanks(const char *at)
{
    size_t bytes = hive_text_blanks(at);
    const char *newline = memchr(at, '\n', bytes);
    return newline ? newline : at + bytes;
}

static bool is_line_end(const char *at)
{
    return !*at || *at == '\n';
}

/* Returns the end of a value without quotes, before any trailing blanks and comment. `at` follows the '='. */
static const char *find_plain_end(const char *at)
{
    for (const char *word; !is_line_end(word = skip_blanks(at)) && (*word != '#' || word == at);)
        at = word + hive_text_word(word, "");
    return at;
}

char hive_assignment_escape(char letter)
{
    static const char escapes[] = "nrt\"$\\", meanings[] = "\n\r\t\"$\\";
    return meanings[strchrnul(escapes, letter) - escapes];
}

/* Appends the quoted value at `at` to `value`, without its quotes and with escapes replaced. Returns the
 * position after the closing quote, or NULL if there is none. */
static const char *take_quoted(const char *at, struct hive_buffer *value)
{
    char quote = *at++;
    while (*at && *at != quote) {
        char escape = quote == '"' && *at == '\\' ? hive_assignment_escape(at[1]) : '\0';
        hive_buffer_append(value, escape ? &escape : at, 1);
        at += escape ? 2 : 1;
    }
    return *at ? at + 1 : NULL;
}

/* Parses the value that begins at `at`, and appends it to the line's buffer. Returns 0 or -EINVAL. Messages
 * do not quote the value, since it may be a secret. */
static int take_value(struct hive_lines *lines, const char *at, struct hive_assignment *assignment,
                      struct hive_error *error)
{
    const char *start = skip_blanks(at);
    if (*start != '"' && *start != '\'') {
        assignment->end = find_plain_end(at);
        assignment->start = assignment->end == at ? at : start;
        hive_buffer_append(&lines->line, assignment->start, (size_t)(assignment->end - assignment->start));
        return 0;
    }
    assignment->start = start;
    assignment->end = take_quoted(start, &lines->line);
    if (!assignment->end)
        return hive_error_set(error, -EINVAL, "the value has no closing quote");
    const char *rest = skip_blanks(assignment->end);
    if (!is_line_end(rest) && *rest != '#')
        return hive_error_set(error, -EINVAL, "the quotes must enclose the whole value");
    for (at = start; at < rest; at++)
        lines->number += *at == '\n';
    rest += strcspn(rest, "\n");
    lines->rest = rest + (*rest == '\n');
    return 0;
}

int hive_assignments_next(struct hive_lines *lines, struct hive_assignment *assignment,
                          struct hive_error *error)
{
    const char *line = hive_lines_next(lines);
    assignment->semicolon_line = 0;
    for (; line && *line == ';'; line = hive_lines_next(lines))
        assignment->semicolon_line = lines->number;
    if (!line)
        return 0;
    const char *name = lines->start, *second = skip_blanks(name + hive_text_word(name, ""));
    if (strncmp(name, "export", 6) == 0 && hive_text_blanks(name + 6) && hive_text_word(second, "=:"))
        name = second;
    size_t name_bytes = strcspn(name, "=:\n");
    if (!name_bytes || is_line_end(name + name_bytes))
        return hive_lines_locate(lines, hive_error_set(error, -EINVAL, "write NAME=VALUE"), error);

    hive_buffer_clear(&lines->line);
    hive_buffer_append(&lines->line, name, name_bytes);
    hive_buffer_append(&lines->line, "", 1);
    if (take_value(lines, name + name_bytes + 1, assignment, error))
        return hive_lines_locate(lines, -EINVAL, error);
    assignment->name = hive_text_trim(lines->line.data);
    assignment->value = lines->line.data + name_bytes + 1;
    return 1;
}
