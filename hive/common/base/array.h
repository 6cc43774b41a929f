/* Arrays that double their capacity when they are full, and comparisons for sorting arrays. */
#ifndef INTERNAL_ARRAY_H
#define INTERNAL_ARRAY_H

#include <string.h>

#include "hive/memory.h"

/* Makes room for one more element after the `count` that `items` has. `items` and `capacity`, a size_t, are
 * assigned to, and start as NULL and 0. Pointers into the array become invalid. */
#define ARRAY_RESERVE(items, count, capacity)                                                                \
    ((items) = array_grow(items, count, &(capacity), sizeof *(items)))

static inline void *array_grow(void *items, size_t count, size_t *capacity, size_t item_bytes)
{
    if (count < *capacity)
        return items;
    *capacity = count < 4 ? 8 : 2 * count;
    return hive_realloc(items, *capacity, item_bytes);
}

/* Compares two elements for qsort or bsearch. Each element is an array of characters. */
static inline int array_compare_texts(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Compares two elements for qsort or bsearch. Each element is a pointer to a text. */
static inline int array_compare_text_pointers(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

#endif
