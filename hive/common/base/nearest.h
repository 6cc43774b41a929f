/* Suggestions for mistyped names: "did you mean". Pure, thread-safe. */
#ifndef INTERNAL_NEAREST_H
#define INTERNAL_NEAREST_H

#include <stddef.h>

/* The known name that is nearest to the mistyped one, or NULL if none is near. Starts with {.typed = …}. */
struct hive_nearest {
    const char *typed, *name;
    size_t distance;
};

/* Call it for each known name. `name` is not copied. */
void hive_nearest_consider(struct hive_nearest *nearest, const char *name);

#endif
