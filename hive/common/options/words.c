/* A list of words always ends with NULL, so that it can be passed to exec as it is. */
#include "options/words.h"

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "hive/buffer.h"
#include "hive/memory.h"

void words_add(struct words *words, char *word)
{
    words->items = hive_realloc(words->items, words->count + 2, sizeof *words->items);
    words->items[words->count++] = word;
    words->items[words->count] = NULL;
}

void words_copy_all(struct words *words, const char *const *texts)
{
    for (; *texts; texts++)
        words_add(words, hive_strdup(*texts));
}

void words_free(char **items)
{
    for (char **word = items; word && *word; word++)
        free(*word);
    free(items);
}

/* Takes one word from `*at`. False: a quote is not closed. */
static bool take_word(const char **at, struct hive_buffer *word)
{
    char quote = '\0';
    for (; **at && (quote || !isspace((unsigned char)**at)); ++*at) {
        char c = **at;
        bool is_escape = c == '\\' && quote != '\'' && (*at)[1];
        if (is_escape) {
            hive_buffer_append(word, ++*at, 1);
        } else if (quote ? c == quote : c == '\'' || c == '"') {
            quote = quote ? '\0' : c;
        } else {
            hive_buffer_append(word, &c, 1);
        }
    }
    return !quote;
}

int words_split(const char *text, struct hive_strings *words, struct hive_error *error)
{
    struct hive_buffer word = {0};
    int result = 0;
    for (const char *at = text; !result;) {
        while (isspace((unsigned char)*at))
            at++;
        if (!*at)
            break;
        hive_buffer_clear(&word);
        hive_buffer_append_text(&word, "");
        if (take_word(&at, &word))
            hive_strings_append(words, word.data, word.size);
        else
            result = hive_error_set(error, -EINVAL, "missing closing quote in: %s", text);
    }
    hive_buffer_finish(&word);
    return result;
}

void words_append_quoted(struct hive_buffer *line, const char *word)
{
    bool is_plain = *word;
    for (const char *at = word; *at; at++)
        is_plain &= isalnum((unsigned char)*at) || strchr("+,-./:=@_", *at);
    hive_buffer_format(line, "%s%s", line->size ? " " : "", is_plain ? "" : "'");
    for (const char *at = word; *at; at++)
        if (*at == '\'')
            hive_buffer_append_text(line, "'\\''");
        else
            hive_buffer_append(line, at, 1);
    hive_buffer_append_text(line, is_plain ? "" : "'");
}
