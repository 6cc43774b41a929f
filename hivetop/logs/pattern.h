/* Patterns for searching and filtering lines. Pure. */
#ifndef LOGS_PATTERN_H
#define LOGS_PATTERN_H

#include <regex.h>
#include <stdbool.h>
#include <stddef.h>

#define PATTERN_BYTES 128

/* A pattern matches text regardless of case. A leading "~" starts a regular expression; "!" inverts the
 * match. */
struct pattern {
    /* The pattern as it was typed. An empty pattern matches everything. */
    char source[PATTERN_BYTES];
    /* The part of `source` after the prefixes. */
    const char *text;
    bool is_inverted, is_expression;
    /* Why the pattern is invalid and matches nothing, or NULL if it is valid. */
    const char *problem;
    bool is_compiled;
    regex_t compiled;
    /* The expression after "^.*", which rules out a long line in one pass instead of one for each byte. */
    regex_t anchored;
    bool has_anchored;
};

/* Prepares the pattern for matching, or sets its `problem`. Call this after each change of `source`. */
void pattern_compile(struct pattern *pattern);
void pattern_finish(struct pattern *pattern);

bool pattern_matches(const struct pattern *pattern, const char *text);

/* Finds the first match in `text` from the offset `from` on, and sets `start` and `end` to its byte offsets.
 * Inversion is ignored. Returns false if there is no match. */
bool pattern_find(const struct pattern *pattern, const char *text, size_t from, size_t *start, size_t *end);

#endif
