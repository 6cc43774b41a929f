/* The words of command lines: a list that grows, and splitting a text as a shell does. */
#ifndef WORDS_H
#define WORDS_H

#include <stddef.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/options.h"

/* Zeroed: empty. */
struct words {
    /* Owned, with the texts. Ends with NULL, and is NULL if there are none. */
    char **items;
    size_t count;
};

/* Takes ownership of `word`. */
void words_add(struct words *words, char *word);

/* Appends copies of these words, up to NULL. */
void words_copy_all(struct words *words, const char *const *texts);
#define words_copy(words, ...) words_copy_all(words, (const char *[]){__VA_ARGS__, NULL})

/* Releases `items` of a list, whose other members are then invalid. NULL is allowed. */
void words_free(char **items);

/* Appends the words of `text` to `words`. They are separated by spaces; '…', "…" and \ quote as in a shell,
 * but nothing is expanded. 0, or -EINVAL if a quote is not closed. */
int words_split(const char *text, struct hive_strings *words, struct hive_error *error);

/* Appends a space, unless `line` is empty, and the word, quoted so that words_split and shells read it. */
void words_append_quoted(struct hive_buffer *line, const char *word);

#endif
