/* Plain text, or POSIX extended regular expressions. */
#include "logs/pattern.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LONG_BYTES 4096

/* Returns why a regular expression is refused, or NULL if it is accepted. Expressions are compiled while they
 * are typed, so those that could take very long are refused: back references, and repetition counts that
 * multiply. */
static const char *find_danger(const char *text)
{
    int counts = 0, doublings = 0;
    for (const char *at = text; *at; at++) {
        if (*at == '\\' && at[1]) {
            if (*++at >= '1' && *at <= '9')
                return "back references are not supported";
        } else if (*at == '+' && at > text && strchr(")+*?}", at[-1])) { /* x+ is compiled as xx* */
            if (++doublings > 3)
                return "too many + after groups or repetitions";
        } else if (*at == '{') {
            size_t digits = strspn(at + 1, "0123456789,");
            if (++counts > 1 || digits > 5)
                return "only one short {count} is supported";
        }
    }
    return NULL;
}

void pattern_finish(struct pattern *pattern)
{
    if (pattern->is_compiled)
        regfree(&pattern->compiled);
    if (pattern->has_anchored)
        regfree(&pattern->anchored);
    pattern->is_compiled = pattern->has_anchored = false;
}

void pattern_compile(struct pattern *pattern)
{
    pattern_finish(pattern);
    const char *text = pattern->source;
    pattern->is_inverted = *text == '!';
    text += pattern->is_inverted;
    pattern->is_expression = *text == '~';
    text += pattern->is_expression;
    pattern->text = text;
    pattern->problem = NULL;
    if (!pattern->is_expression || !*text)
        return;
    pattern->problem = find_danger(text);
    if (!pattern->problem) {
        pattern->is_compiled = regcomp(&pattern->compiled, text, REG_EXTENDED | REG_ICASE) == 0;
        pattern->problem = pattern->is_compiled ? NULL : "not a complete expression";
    }
    char anchored[PATTERN_BYTES + 8];
    snprintf(anchored, sizeof anchored, "^.*(%s)", text);
    pattern->has_anchored = pattern->is_compiled &&
                            regcomp(&pattern->anchored, anchored, REG_EXTENDED | REG_ICASE | REG_NOSUB) == 0;
}

/* Returns true if `text` is long, and one pass of the anchored expression shows that it has no match. The
 * text must be validly encoded for that, since a dot matches only valid characters. */
static bool is_ruled_out(const struct pattern *pattern, const char *text)
{
    return pattern->has_anchored && strnlen(text, LONG_BYTES) == LONG_BYTES &&
           mbstowcs(NULL, text, 0) != (size_t)-1 && regexec(&pattern->anchored, text, 0, NULL, 0) != 0;
}

bool pattern_find(const struct pattern *pattern, const char *text, size_t from, size_t *start, size_t *end)
{
    if (!pattern->source[0] || !pattern->text[0] || pattern->problem)
        return false;
    if (!pattern->is_expression) {
        const char *at = strcasestr(text + from, pattern->text);
        if (!at)
            return false;
        *start = (size_t)(at - text);
        *end = *start + strlen(pattern->text);
        return true;
    }
    regmatch_t match;
    if (is_ruled_out(pattern, text + from) ||
        regexec(&pattern->compiled, text + from, 1, &match, from > 0 ? REG_NOTBOL : 0))
        return false;
    *start = from + (size_t)match.rm_so;
    *end = from + (size_t)match.rm_eo;
    return true;
}

bool pattern_matches(const struct pattern *pattern, const char *text)
{
    size_t start, end;
    if (!pattern->source[0] || !pattern->text[0])
        return true;
    if (pattern->problem)
        return false;
    return pattern_find(pattern, text, 0, &start, &end) != pattern->is_inverted;
}
