/* See name_list.h. */
#include "client/name_list.h"

#include <stdio.h>
#include <string.h>

void name_list_add(struct name_list *names, const char *name)
{
    int at = 0;
    while (at < names->count && strverscmp(names->items[at], name) < 0)
        at++;
    if (at > NAME_LIST_MOST || (at < names->count && strcmp(names->items[at], name) == 0))
        return;
    if (names->count <= NAME_LIST_MOST)
        names->count++;
    for (int i = names->count - 1; i > at; i--)
        memcpy(names->items[i], names->items[i - 1], sizeof *names->items);
    snprintf(names->items[at], sizeof *names->items, "%s", name);
}

void name_list_append(struct hive_buffer *text, const struct name_list *names, const char *others)
{
    bool has_more = names->count > NAME_LIST_MOST;
    int count = has_more ? NAME_LIST_MOST : names->count;
    for (int i = 0; i < count; i++) {
        bool is_last = i == count - 1;
        if (i > 0)
            hive_buffer_append_text(text, is_last ? " and " : ", ");
        hive_buffer_append_text(text, is_last && has_more ? others : names->items[i]);
    }
}
