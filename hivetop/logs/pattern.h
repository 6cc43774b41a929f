/* Patterns for searching and filtering lines. Pure. */
#ifndef LOGS_PATTERN_H
#define LOGS_PATTERN_H

#include <regex.h>
#include <stdbool.h>
#include <stddef.h>

#define PATTERN_BYTES 128

/* Text in any case; "~" starts a regular expression, "!" inverts the match. */
struct pattern {
    /* As typed; empty: everything matches. */
    char source[PATTERN_BYTES];
    /* Without the prefixes. */
    const char *text;
    bool is_inverted, is_expression;
    /* Why nothing can match; NULL: the pattern is valid. */
    const char *problem;
    bool is_compiled;
    regex_t compiled;
    /* The expression after "^.*", which rules out a long line in one pass instead of one for each byte. */
    regex_t anchored;
    bool has_anchored;
};

/* Call after each change of `source`. */
void pattern_compile(struct pattern *pattern);
void pattern_finish(struct pattern *pattern);

bool pattern_matches(const struct pattern *pattern, const char *text);

/* The first match from `from` on, as byte offsets; inversion is ignored. False: there is none. */
bool pattern_find(const struct pattern *pattern, const char *text, size_t from, size_t *start, size_t *end);

#endif
