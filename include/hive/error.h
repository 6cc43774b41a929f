/* Errors that a person can act on. A function that can fail returns 0 or a negative errno value, and takes a
 * `struct hive_error *` as its last argument, or NULL. It sets one sentence: what failed, on what, and what
 * to do next. Programs print it once, at the top. */
#ifndef HIVE_ERROR_H
#define HIVE_ERROR_H

#include <stdbool.h>

#define HIVE_ERROR_BYTES 512

/* The types of problem documents (RFC 9457) begin with this. */
#define HIVE_PROBLEM_URI "https://hive.invalid/problems/"

struct hive_error {
    char message[HIVE_ERROR_BYTES]; /* one line, no full stop, no newline; empty without an error */
};

/* Sets the message and returns `code`, so that a caller can write `return hive_error_set(error, -EINVAL,
 * …)`. */
int hive_error_set(struct hive_error *error, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Puts the formatted text and ": " before the message, and returns `code`. */
int hive_error_prefix(struct hive_error *error, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* True if this negative errno means that descriptors or memory are used up, so the same call can succeed
 * later. */
bool hive_error_is_shortage(int code);

#endif
