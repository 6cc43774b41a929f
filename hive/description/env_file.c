/* Reads files of environment variables. Expansion follows Docker Compose, and
 * tests/system/tasks/test_env_files.py compares the two. */
#include "description/env_file.h"

#include <ctype.h>
#include <errno.h>

#include "base/assignments.h"
#include "description/exec_spec.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/memory.h"

/* The limit for the size of a file, and for all its values after expansion. */
#define FILE_BYTES      ((size_t)1024 * 1024)
#define DEPTH           16
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
#define REFUSE(...)     hive_error_set(parser->error, -EINVAL, __VA_ARGS__)

struct parser {
    const struct env_file *file;
    struct hive_lines lines;
    struct hive_assignment line;
    bool has_carriage_returns;
    struct hive_buffer value;         /* the present value after expansion */
    struct hive_buffer plain, quoted; /* see struct env_ports */
    size_t earlier_bytes;
    struct hive_error *error;
};

static void warn(const struct parser *parser, const char *cause)
{
    char *message =
        hive_format("%s:%d: %.80s %s", parser->lines.name, parser->lines.number, parser->line.name, cause);
    parser->file->warn(message);
    free(message);
}

/* Returns the length of the variable name at the beginning of `text`, or 0 if no name begins there. */
static size_t name_bytes(const char *text)
{
    return isdigit((unsigned char)*text) ? 0 : strspn(text, NAME_CHARACTERS);
}

/* Returns the value of the variable whose name begins `text`, or NULL if it is not set. As in Compose, the
 * environment of this process takes precedence over the variables read so far. */
static const char *look_up(const struct parser *parser, const char *text)
{
    char *name = hive_memdup(text, name_bytes(text));
    const char *value = getenv(name);
    if (!value)
        value = cJSON_GetStringValue(hive_json_find(parser->file->variables, name));
    free(name);
    return value;
}

/* Returns true if `text` begins with the name of a variable that only the drone can replace: HIVE_DATA, or a
 * PORT_ variable that is not set here. */
static bool is_for_drone(const struct parser *parser, const char *text)
{
    size_t bytes = name_bytes(text);
    if (bytes == strlen(EXEC_SPEC_DATA) && strncmp(text, EXEC_SPEC_DATA, bytes) == 0)
        return true;
    return strncmp(text, "PORT_", strlen("PORT_")) == 0 && !look_up(parser, text);
}

static bool is_escape(const struct parser *parser, const char *at)
{
    return *parser->line.start == '"' && *at == '\\' && hive_assignment_escape(at[1]);
}

/* Returns true if `at` points to a '$' that expansion would replace: "$$", "${" or the start of "$NAME". */
static bool is_reference(const struct parser *parser, const char *at)
{
    return *at == '$' && (at[1] == '$' || at[1] == '{' || name_bytes(at + 1)) &&
           !is_for_drone(parser, at + 1);
}

/* ---- ports ---- */

/* If the text at `at` begins with a reference of the form $PORT_NAME, appends that reference to
 * `parser->plain`. That buffer collects the references which can give the program a port, instead of only
 * referring to one that it has. */
static void note_port(struct parser *parser, const char *at)
{
    if (strncmp(at, "$PORT_", strlen("$PORT_")) == 0)
        hive_buffer_append(&parser->plain, at, 1 + name_bytes(at + 1));
}

static void note_ports(struct parser *parser, struct env_ports ports)
{
    hive_buffer_append_text(&parser->plain, ports.plain);
    hive_buffer_append_text(&parser->quoted, ports.quoted);
}

struct env_ports env_file_ports(const cJSON *references, const cJSON *variable)
{
    const cJSON *entry = hive_json_find(references, variable->string);
    if (!entry)
        return (struct env_ports){.plain = variable->valuestring, .quoted = ""};
    return (struct env_ports){entry->child->valuestring, entry->child->next->valuestring};
}

void env_file_set_ports(cJSON *references, const char *name, struct env_ports ports)
{
    cJSON_DeleteItemFromObjectCaseSensitive(references, name);
    cJSON_AddItemToObject(references, name,
                          cJSON_CreateStringArray((const char *[]){ports.plain, ports.quoted}, 2));
}

struct env_ports env_file_ports_in_quotes(const char *value)
{
    static const char separators[] = ":=/?,; \t\n\"'()[]{}";
    const char *at = strstr(value, "$PORT_");
    for (const char *next = at; next; next = strstr(next + 1, "$PORT_")) {
        bool begins_word = next == value || strchr(separators, next[-1]);
        if (!begins_word || !strchr(separators, next[1 + name_bytes(next + 1)]))
            return (struct env_ports){.plain = "", .quoted = at};
    }
    return (struct env_ports){.plain = at ? at : "", .quoted = ""};
}

/* ---- expansion ---- */

static int expand(struct parser *parser, const char *at, const char *end, int depth);

static void append_variable(struct parser *parser, const char *name)
{
    const char *value = look_up(parser, name);
    struct env_ports ports = env_file_ports_in_quotes(value ? value : "");
    const cJSON *earlier;
    cJSON_ArrayForEach(earlier, parser->file->variables) {
        if (value && earlier->valuestring == value)
            ports = env_file_ports(parser->file->references, earlier);
    }
    note_ports(parser, ports);
    if (value)
        hive_buffer_append_text(&parser->value, value);
    else
        warn(parser, "refers to a variable that is not set, which counts as empty");
}

static const char *find_closing_brace(const char *at, const char *end)
{
    for (int open = 0; at < end; at++) {
        open += (*at == '{') - (*at == '}');
        if (open == 0)
            return at;
    }
    return NULL;
}

/* Expands the text between the braces of ${...}, from `name` to `end`, and appends the result to the parser's
 * value. The text is NAME, or NAME followed by an optional ':', one of "-+?", and another text. Returns 0, or
 * -EINVAL and a message. */
static int expand_braces(struct parser *parser, const char *name, const char *end, int depth)
{
    int bytes = (int)name_bytes(name);
    bool has_colon = name[bytes] == ':';
    const char *sign = name + bytes + has_colon, *value = look_up(parser, name);
    bool is_plain = name + bytes == end, is_set = value && (*value || !has_colon);
    if (!bytes || (!is_plain && !strchr("-+?", *sign)))
        return REFUSE("write ${NAME} or ${NAME:-DEFAULT}, or $$ for a dollar sign");
    if (is_plain && is_for_drone(parser, name))
        return REFUSE("only the drone knows this variable: write $%.*s, without braces", bytes, name);
    if (*sign == '+')
        return is_set ? expand(parser, sign + 1, end, depth + 1) : 0;
    if (*sign == '-' && !is_set)
        return expand(parser, sign + 1, end, depth + 1);
    if (*sign == '?' && !is_set)
        return REFUSE("%.*s needs a value: %.*s", bytes, name, (int)(end - sign - 1), sign + 1);
    append_variable(parser, name);
    return 0;
}

/* Appends the text from `at` to `end` to the parser's value, with escapes and variables replaced. Returns 0,
 * or -EINVAL and a message. */
static int expand(struct parser *parser, const char *at, const char *end, int depth)
{
    if (depth > DEPTH)
        return REFUSE("${...} can have at most %d levels", DEPTH);
    for (; at < end; at++) {
        if (is_escape(parser, at)) {
            hive_buffer_format(&parser->value, "%c", hive_assignment_escape(*++at));
        } else if (!is_reference(parser, at)) {
            note_port(parser, at);
            hive_buffer_append(&parser->value, at, 1);
        } else if (at[1] == '$') {
            hive_buffer_append(&parser->value, ++at, 1);
        } else if (at[1] != '{') {
            append_variable(parser, at + 1);
            at += name_bytes(at + 1);
        } else {
            const char *brace = find_closing_brace(at + 1, end);
            if (!brace)
                return REFUSE("${ has no closing brace");
            if (expand_braces(parser, at + 2, brace, depth))
                return -EINVAL;
            at = brace;
        }
        if (parser->earlier_bytes + parser->value.size > FILE_BYTES)
            return REFUSE("the expanded values have more than 1 MiB");
    }
    return 0;
}

/* ---- differences from Compose ---- */

/* Warns of everything in the present value that Docker Compose would read differently. */
static void compare_value(const struct parser *parser)
{
    const struct hive_assignment *line = &parser->line;
    bool has_reference = false, has_other_escape = false;
    for (const char *at = line->start; at < line->end && *line->start != '\''; at++) {
        has_reference |= is_reference(parser, at);
        has_other_escape |= *line->start == '"' && *at == '\\' && strchr("abfv0", at[1]);
        at += is_escape(parser, at);
    }
    if (has_reference && parser->file->expansion == ENV_LITERAL_WITH_WARNING)
        warn(parser, "has a '$' that is passed as it is: to expand it, set 'env_file_expand: true' or "
                     "--env-file-expand; to keep it, use single quotes");
    if (*line->start == '\'' && *env_file_ports_in_quotes(line->value).plain)
        warn(parser, "has $PORT_NAME as a word of its own, so it is a port despite the quotes, unless "
                     "'env_without_ports' lists it; if the port is meant, remove the quotes");
    if (has_other_escape)
        warn(parser, "has \\a, \\b, \\f, \\v or \\0, which are no escapes, unlike in Compose: write the "
                     "character itself, or \\\\ for a backslash");
    if (*line->start == '\'' && line->end[-2] == '\\')
        warn(parser, "ends at \\', which is no escape, unlike in Compose: use double quotes");
    if (parser->has_carriage_returns && memchr(line->start, '\n', (size_t)(line->end - line->start)))
        warn(parser, "has lines that end with LF alone, unlike in Compose: write \\r to keep a CR");
}

/* Returns true if the value begins or ends with a Unicode space that Compose drops and base/text.h keeps. */
static bool has_rare_blank_at_an_end(const char *value)
{
    static const char *const blanks[] = {"\xc2\x85", "\u1680", "\u2000", "\u2001", "\u2002",
                                         "\u2003",   "\u2004", "\u2005", "\u2006", "\u2007",
                                         "\u2008",   "\u200a", "\u2028", "\u2029", "\u205f"};
    size_t size = strlen(value);
    for (size_t i = 0; i < sizeof blanks / sizeof *blanks; i++) {
        size_t bytes = strlen(blanks[i]);
        if (size >= bytes &&
            (!memcmp(value, blanks[i], bytes) || !memcmp(value + size - bytes, blanks[i], bytes)))
            return true;
    }
    return false;
}

/* Warns if Compose would read the blanks or the comment around an unquoted value differently. */
static void compare_margins(const struct parser *parser)
{
    const struct hive_assignment *line = &parser->line;
    const char *next = line->end + strcspn(line->end, "#\n");
    if (*next == '#' && (next[-1] != ' ' || line->start == line->end))
        warn(parser, "has a comment that Compose takes as a part of the value: put the value in quotes");
    else if (line->end + strspn(line->end, " \t") != next || !strchr("=: \t", line->start[-1]) ||
             has_rare_blank_at_an_end(line->value))
        warn(parser, "has unusual blanks around its value: remove them, or put the value in quotes");
}

/* Returns true if the content has a carriage return that is no part of a CRLF. One that is followed by a NUL
 * does not count, since that is normal in UTF-16. */
static bool has_lone_carriage_return(const struct hive_buffer *content)
{
    for (size_t i = 1; i < content->size; i++)
        if (content->data[i - 1] == '\r' && content->data[i] && !strchr("\r\n", content->data[i]))
            return true;
    return false;
}

/* ---- the file ---- */

/* Reads the next assignment into the parser, and warns of a comment that begins with ';'. Returns a positive
 * number if there was an assignment, 0 at the end of the file, or a negative errno. */
static int read_line(struct parser *parser)
{
    int result = hive_assignments_next(&parser->lines, &parser->line, parser->error);
    if (parser->line.semicolon_line) {
        char *message = hive_format("%s:%d: ';' begins a comment, unlike in Compose: write '#'",
                                    parser->lines.name, parser->line.semicolon_line);
        parser->file->warn(message);
        free(message);
    }
    return result;
}

static int add_variable(struct parser *parser)
{
    const struct hive_assignment *line = &parser->line;
    const char *value = line->value;
    bool has_quotes = *line->start == '"' || *line->start == '\'';
    if (line->name[strspn(line->name, NAME_CHARACTERS ".-")])
        return REFUSE("the name of a variable can have only letters, digits and _ . -");
    compare_value(parser);
    if (!has_quotes)
        compare_margins(parser);
    hive_buffer_clear(&parser->plain);
    hive_buffer_clear(&parser->quoted);
    if (parser->file->expansion == ENV_EXPANDED && *line->start != '\'') {
        parser->earlier_bytes += parser->value.size;
        hive_buffer_clear(&parser->value);
        if (expand(parser, line->start + has_quotes, line->end - has_quotes, 0))
            return -EINVAL;
        value = parser->value.size ? parser->value.data : "";
    } else if (*line->start != '\'') {
        for (const char *at = line->start; at < line->end; at += 1 + is_escape(parser, at))
            note_port(parser, at);
    } else {
        note_ports(parser, env_file_ports_in_quotes(value));
    }
    if (!hive_is_utf8(value, strlen(value)))
        return REFUSE("the value of %.80s is not UTF-8: save the file as UTF-8", line->name);
    cJSON_DeleteItemFromObjectCaseSensitive(parser->file->variables, line->name);
    cJSON_AddStringToObject(parser->file->variables, line->name, value);
    env_file_set_ports(parser->file->references, line->name,
                       (struct env_ports){.plain = parser->plain.size ? parser->plain.data : "",
                                          .quoted = parser->quoted.size ? parser->quoted.data : ""});
    return 0;
}

int env_file_parse(const struct env_file *file, struct hive_buffer *content, struct hive_error *error)
{
    struct parser parser = {.file = file,
                            .has_carriage_returns =
                                content->size && memchr(content->data, '\r', content->size),
                            .error = error};
    if (has_lone_carriage_return(content)) {
        char *message = hive_format("%s: a CR alone ends a line, unlike in Compose", file->path);
        file->warn(message);
        free(message);
    }
    int result = hive_text_decode(file->path, content, error);
    parser.lines = (struct hive_lines){.name = file->path, .rest = content->data};
    while (!result && (result = read_line(&parser)) > 0)
        result = add_variable(&parser) ? hive_lines_locate(&parser.lines, -EINVAL, error) : 0;
    hive_lines_finish(&parser.lines);
    hive_buffer_finish(&parser.value);
    hive_buffer_finish(&parser.plain);
    hive_buffer_finish(&parser.quoted);
    return result;
}

int env_file_read(const struct env_file *file, struct hive_error *error)
{
    struct hive_buffer content = {0};
    int result = hive_file_read(file->path, FILE_BYTES, &content, error);
    if (!result)
        result = env_file_parse(file, &content, error);
    hive_buffer_finish(&content);
    return result;
}
