/* Suggestions for mistyped names: "did you mean". Pure, thread-safe. */
#ifndef INTERNAL_NEAREST_H
#define INTERNAL_NEAREST_H

#include <stddef.h>

/* The search for the known name that is nearest to a mistyped one. Initialize it with {.typed = …}. `name` is
 * the best match so far, or NULL if none is near. */
struct hive_nearest {
    const char *typed, *name;
    size_t distance;
};

/* Makes `name` the suggestion if it is near the mistyped name, and nearer than the names before. Call it for
 * each known name. `name` is not copied. */
void hive_nearest_consider(struct hive_nearest *nearest, const char *name);

#endif
