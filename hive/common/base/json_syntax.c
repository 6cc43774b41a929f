/* Explains why a text is not JSON. cJSON reports no cause, and a place that can be a token too late. This
 * runs only after cJSON has refused the text, so it does not decide what is accepted. */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "base/json.h"

struct scanner {
    const char *at, *end;
    const char *cause;
    int depth;
};

/* What people write because other languages allow it, or because an editor has replaced a character. */
static const struct {
    const char *start, *cause;
} mistakes[] = {
    {"//", "comments are not allowed"},
    {"/*", "comments are not allowed"},
    {"#", "comments are not allowed"},
    {"'", "single quotes are not allowed: use double quotes"},
    {"“", "a typographic quote: use straight double quotes"},
    {"”", "a typographic quote: use straight double quotes"},
    {"„", "a typographic quote: use straight double quotes"},
    {"\u00a0", "a no-break space: use a normal one"},
};

static bool begins_with(const struct scanner *scanner, const char *word)
{
    return (size_t)(scanner->end - scanner->at) >= strlen(word) &&
           memcmp(scanner->at, word, strlen(word)) == 0;
}

/* Skips white space, and then `word` if it follows. Returns true if the word was there. */
static bool take(struct scanner *scanner, const char *word)
{
    while (scanner->at < scanner->end && strchr(" \t\r\n", *scanner->at))
        scanner->at++;
    bool is_there = begins_with(scanner, word);
    scanner->at += is_there ? strlen(word) : 0;
    return is_there;
}

/* Records a mistake at `at`, and returns false. A known mistake of the table replaces `cause`. */
static bool fail(struct scanner *scanner, const char *at, const char *cause)
{
    scanner->at = at;
    scanner->cause = at == scanner->end ? "the text ends too early" : cause;
    for (size_t i = 0; i < sizeof mistakes / sizeof *mistakes; i++)
        if (begins_with(scanner, mistakes[i].start))
            scanner->cause = mistakes[i].cause;
    return false;
}

/* Scans the rest of a string whose opening quote has been read. Returns false if it has a mistake. */
static bool scan_string(struct scanner *scanner)
{
    for (const char *at = scanner->at; at < scanner->end && *at != '\n'; at++) {
        if (*at == '"') {
            scanner->at = at + 1;
            return true;
        }
        if (*at == '\\' && (++at == scanner->end || !strchr("\"\\/bfnrtu", *at)))
            return fail(scanner, at - 1, "unknown escape: a backslash is written as \\\\");
    }
    return fail(scanner, scanner->at - 1, "this string has no closing quote in its line");
}

static bool scan_number(struct scanner *scanner)
{
    const char *start = scanner->at;
    while (scanner->at < scanner->end && strchr("0123456789+-.eE", *scanner->at))
        scanner->at++;
    bool has_unit = scanner->at < scanner->end && isalpha((unsigned char)*scanner->at);
    return !has_unit || fail(scanner, start, "a number cannot have a unit");
}

static bool scan_name(struct scanner *scanner)
{
    if (!take(scanner, "\""))
        return fail(scanner, scanner->at, "a name in double quotes is expected");
    return scan_string(scanner) && (take(scanner, ":") || fail(scanner, scanner->at, "':' is missing"));
}

static bool scan_value(struct scanner *scanner);

/* Scans the rest of an object or array whose opening bracket has been read. Returns false if it has a
 * mistake. */
static bool scan_items(struct scanner *scanner, bool is_object)
{
    const char *start = scanner->at - 1, *closing = is_object ? "}" : "]", *comma = NULL;
    if (++scanner->depth > CJSON_NESTING_LIMIT)
        return fail(scanner, start, "it is nested too deeply");
    for (bool is_first = true; !take(scanner, closing); is_first = false) {
        if (scanner->at == scanner->end)
            return fail(scanner, start, "this bracket is not closed");
        if (!is_first && !comma)
            return fail(scanner, scanner->at, is_object ? "',' or '}' is missing" : "',' or ']' is missing");
        if ((is_object && !scan_name(scanner)) || !scan_value(scanner))
            return false;
        comma = take(scanner, ",") ? scanner->at - 1 : NULL;
    }
    scanner->depth--;
    return !comma || fail(scanner, comma, "a trailing comma: remove it");
}

static bool scan_value(struct scanner *scanner)
{
    if (take(scanner, "{") || take(scanner, "["))
        return scan_items(scanner, scanner->at[-1] == '{');
    if (take(scanner, "\""))
        return scan_string(scanner);
    if (scanner->at < scanner->end && strchr("-0123456789", *scanner->at))
        return scan_number(scanner);
    return take(scanner, "true") || take(scanner, "false") || take(scanner, "null") ||
           fail(scanner, scanner->at, "a value is expected, such as \"text\", 0.5, true or null");
}

int json_refuse_at(const char *data, const char *place, const char *cause, struct hive_error *error)
{
    size_t line = 1, column = 1;
    for (const char *at = data; at < place; at++) {
        line += *at == '\n';
        column = *at == '\n' ? 1 : column + ((*at & 0xc0) != 0x80);
    }
    return hive_error_set(error, -EINVAL, "not JSON: line %zu, column %zu: %s", line, column, cause);
}

int json_refuse_syntax(const char *data, size_t bytes, const char *stop, struct hive_error *error)
{
    struct scanner scanner = {.at = data, .end = data + bytes};
    take(&scanner, "\ufeff"); /* cJSON also skips a byte order mark */
    if (scan_value(&scanner) && take(&scanner, "") && scanner.at < scanner.end)
        fail(&scanner, scanner.at, "unexpected text after the end");
    if (!scanner.cause)
        fail(&scanner, stop, "an invalid number or escape");
    return json_refuse_at(data, scanner.at, scanner.cause, error);
}
