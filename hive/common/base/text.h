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

/* Reads the file with hive_file_read, and converts its content with hive_text_decode. Returns 0 or a negative
 * errno. */
int hive_text_read(const char *path, size_t max_bytes, struct hive_buffer *text, struct hive_error *error);

/* Returns the length in bytes of the blanks at the start of `text`. These include line ends, and the no-break
 * and zero-width spaces of text that was copied from a web page. */
size_t hive_text_blanks(const char *text);

/* Returns the length in bytes of `text` up to its first blank, or the first of the characters in `ends`. */
size_t hive_text_word(const char *text, const char *ends);

/* Advances `*at` if it points to the character `wanted`, and returns true if it did. */
static inline bool text_skip(const char **at, char wanted)
{
    bool is_there = **at == wanted;
    *at += is_there;
    return is_there;
}

/* Cuts off the blanks at the end of `text`, and returns a pointer to what follows the blanks at its start. */
char *hive_text_trim(char *text);

/* Returns true if `text` looks like the name of a file rather than of a host, even if no such file exists. */
bool hive_text_is_path(const char *text);

/* A reader of the lines of a decoded text. Initialize it with {.name = …, .rest = …}; it owns neither
 * text. */
struct hive_lines {
    const char *name;  /* the name of the file, for messages */
    const char *start; /* the start of the current line in the text, after its indentation */
    const char *rest;  /* the text after the current line */
    int number;        /* the number of the current line, from 1 */
    struct hive_buffer line;
};

/* Returns the next line that is not empty and does not begin with '#', trimmed, or NULL at the end. The
 * caller may change the line, which is valid until the next call. */
char *hive_lines_next(struct hive_lines *lines);

/* Puts "FILE:LINE: " before the message, and returns `code`. */
int hive_lines_locate(const struct hive_lines *lines, int code, struct hive_error *error);

void hive_lines_finish(struct hive_lines *lines);

#endif
