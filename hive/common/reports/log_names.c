/* Only whole words are compared, so that port 808 is not found in port 8080. */
#include "reports/log_names.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "hive/memory.h"

#define SEPARATORS " \t=\"',;()"

struct log_name {
    char *address, *name; /* owned */
};

void log_names_add(struct log_names *names, const char *address, const char *name)
{
    ARRAY_RESERVE(names->items, names->count, names->capacity);
    names->items[names->count++] = (struct log_name){hive_strdup(address), hive_strdup(name)};
}

void log_names_finish(struct log_names *names)
{
    for (size_t i = 0; i < names->count; i++) {
        free(names->items[i].address);
        free(names->items[i].name);
    }
    free(names->items);
    *names = (struct log_names){0};
}

static const char *name_of(const struct log_names *names, const char *word, size_t bytes)
{
    if (!memchr(word, ':', bytes))
        return NULL;
    for (size_t i = 0; i < names->count; i++) {
        const char *address = names->items[i].address;
        if (strncmp(address, word, bytes) == 0 && !address[bytes])
            return names->items[i].name;
    }
    return NULL;
}

void log_names_apply(const struct log_names *names, const char *writer, struct hive_buffer *line)
{
    struct hive_buffer named = {0};
    size_t copied = 0;
    for (size_t at = 0, bytes; at < line->size; at += bytes + 1) {
        bytes = strcspn(line->data + at, SEPARATORS);
        if (bytes > 0 && line->data[at + bytes - 1] == ':') /* a colon that introduces a reason */
            bytes--;
        const char *name = name_of(names, line->data + at, bytes);
        if (!name || strcmp(name, writer) == 0)
            continue;
        hive_buffer_append(&named, line->data + copied, at - copied);
        hive_buffer_append_text(&named, name);
        copied = at + bytes;
    }
    if (copied == 0)
        return;
    hive_buffer_append(&named, line->data + copied, line->size - copied);
    hive_buffer_finish(line);
    *line = named;
}
