/* Text files that users write. Every reader of such a file starts here, so that it makes no difference which
 * editor or system has saved it. Thread-safe. */
#ifndef INTERNAL_TEXT_H
#define INTERNAL_TEXT_H

#include <stdbool.h>
#include <stddef.h>

#include "hive/buffer.h"
#include "hive/error.h"

/* Converts the content of the file `name`, in place, to a C string without a byte order mark, whose lines end
 * with '\n'. UTF-16 becomes UTF-8. Other encodings stay as they are, since they do no harm in a comment.
 * Returns 0, or -EINVAL if it is no text. */
int hive_text_decode(const char *name, struct hive_buffer *text, struct hive_error *error);

/* hive_file_read, and then hive_text_decode. */
int hive_text_read(const char *path, size_t max_bytes, struct hive_buffer *text, struct hive_error *error);

/* The length in bytes of the blanks at the start. These include line ends, and the no-break and zero-width
 * spaces of text that was copied from a web page. */
size_t hive_text_blanks(const char *text);

/* The length in bytes up to the first blank, or the first of the characters in `ends`. */
size_t hive_text_word(const char *text, const char *ends);

/* Cuts off the blanks at the end, and returns what follows those at the start. */
char *hive_text_trim(char *text);

/* True if this is a file's name rather than a host's, even if no such file exists. */
bool hive_text_is_path(const char *text);

/* The lines of a decoded text. Starts with {.name = …, .rest = …}, which it does not own. */
struct hive_lines {
    const char *name;  /* of the file, for messages */
    const char *start; /* of the present line in the text, after its indentation */
    const char *rest;  /* the text after the present line */
    int number;        /* of the present line, from 1 */
    struct hive_buffer line;
};

/* The next line that is neither empty nor begins with '#', trimmed; or NULL at the end. The caller may change
 * it. It is valid until the next call. */
char *hive_lines_next(struct hive_lines *lines);

/* Puts "FILE:LINE: " before the message, and returns `code`. */
int hive_lines_locate(const struct hive_lines *lines, int code, struct hive_error *error);

void hive_lines_finish(struct hive_lines *lines);

#endif
