/* Names are compared by their edit distance. */
#include "base/nearest.h"

#include <stdint.h>
#include <string.h>
#include <sys/param.h>

enum { NAME_BYTES_MAX = 63 }; /* longer names are not compared; no option or verb comes near */

/* Returns the number of letters to insert, remove, replace or swap with their neighbour to get from `a` to
 * `b`. Returns SIZE_MAX if a name is too long. */
static size_t edit_distance(const char *a, const char *b)
{
    /* distances between the first i letters of `a` and the first j of `b` */
    size_t table[NAME_BYTES_MAX + 1][NAME_BYTES_MAX + 1];
    size_t a_bytes = strlen(a), b_bytes = strlen(b);
    if (a_bytes > NAME_BYTES_MAX || b_bytes > NAME_BYTES_MAX)
        return SIZE_MAX;
    for (size_t i = 0; i <= a_bytes; i++) {
        for (size_t j = 0; j <= b_bytes; j++) {
            size_t least = i + j;
            if (i > 0 && j > 0)
                least = MIN(MIN(table[i - 1][j], table[i][j - 1]) + 1,
                            table[i - 1][j - 1] + (a[i - 1] != b[j - 1]));
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                least = MIN(least, table[i - 2][j - 2] + 1);
            table[i][j] = least;
        }
    }
    return table[a_bytes][b_bytes];
}

/* Keeps `name` as the suggestion if it is the nearest so far. If the first letter differs, only one mistake
 * is allowed, since two make a different word: 'help' is not 'del'. */
void hive_nearest_consider(struct hive_nearest *nearest, const char *name)
{
    size_t distance = edit_distance(nearest->typed, name);
    if ((distance <= 1 || *name == *nearest->typed) &&
        distance < (nearest->name ? nearest->distance : strlen(nearest->typed) / 3 + 2)) {
        nearest->name = name;
        nearest->distance = distance;
    }
}
