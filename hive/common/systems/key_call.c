/* Keys as strings of bytes, and sorted lists of them. */
#include "systems/key_call.h"

#include <stdlib.h>
#include <string.h>

#include "hive/memory.h"

void key_call_finish(struct key_call *call)
{
    hive_buffer_finish(&call->key);
    hive_buffer_finish(&call->end);
    hive_buffer_finish(&call->value);
    key_list_cut(&call->found, 0);
    *call = (struct key_call){0};
}

struct key_entry *key_list_add(struct key_list *list)
{
    list->items = hive_realloc(list->items, list->count + 1, sizeof *list->items);
    list->items[list->count] = (struct key_entry){.size = -1};
    return &list->items[list->count++];
}

void key_list_cut(struct key_list *list, size_t count)
{
    for (; list->count > count; list->count--) {
        hive_buffer_finish(&list->items[list->count - 1].key);
        hive_buffer_finish(&list->items[list->count - 1].value);
    }
    if (count == 0) {
        free(list->items);
        list->items = NULL;
    }
}

size_t key_list_seek(const struct key_list *list, const struct hive_buffer *key)
{
    size_t low = 0, high = list->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (key_compare(&list->items[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct key_entry *key_list_find(const struct key_list *list, const struct hive_buffer *key)
{
    size_t at = key_list_seek(list, key);
    return at < list->count && key_compare(&list->items[at].key, key) == 0 ? &list->items[at] : NULL;
}

int key_compare(const struct hive_buffer *a, const struct hive_buffer *b)
{
    size_t bytes = a->size < b->size ? a->size : b->size;
    int order = bytes ? memcmp(a->data, b->data, bytes) : 0;
    return order ? order : (a->size > b->size) - (a->size < b->size);
}

bool key_is_before(const struct hive_buffer *key, const struct hive_buffer *end)
{
    return end->size == 0 || key_compare(key, end) < 0;
}

void key_copy(struct hive_buffer *to, const struct hive_buffer *from)
{
    hive_buffer_clear(to);
    hive_buffer_append(to, from->size ? from->data : "", from->size);
}

void key_after(struct hive_buffer *end, const struct hive_buffer *key)
{
    key_copy(end, key);
    hive_buffer_append(end, "", 1);
}

void key_after_prefix(struct hive_buffer *end, const char *prefix, size_t bytes)
{
    while (bytes > 0 && prefix[bytes - 1] == '\xff')
        bytes--;
    hive_buffer_clear(end);
    hive_buffer_append(end, bytes ? prefix : "", bytes);
    if (bytes > 0)
        ((unsigned char *)end->data)[bytes - 1]++;
}
