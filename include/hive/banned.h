/* Bans functions that can overflow a buffer, report no parse errors, or use hidden static state. The Makefile
 * includes this before every source file (-include), so their use does not compile. Use instead: snprintf,
 * memcpy, strtok_r, strtol, fgets, localtime_r, gmtime_r. */
#ifndef HIVE_BANNED_H
#define HIVE_BANNED_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#undef sprintf /* with clang, a macro that checks the size */
#pragma GCC poison strcpy strcat strncpy strncat sprintf vsprintf strtok atoi atol atoll atof gets
#pragma GCC poison localtime gmtime ctime asctime system tmpnam mktemp

/* The MIN and MAX of the C library evaluate one argument twice, which goes wrong with `steps++` or a clock.
 * These replacements evaluate each argument once, and have the same result type. __COUNTER__ gives the
 * variables of nested calls different names. */
#undef MIN
#undef MAX
#define MIN(a, b) HIVE_CHOOSE(a, <, b, __COUNTER__)
#define MAX(a, b) HIVE_CHOOSE(a, >, b, __COUNTER__)

#define HIVE_CHOOSE(a, relation, b, counter) HIVE_CHOOSE_NUMBERED(a, relation, b, counter)
#define HIVE_CHOOSE_NUMBERED(a, relation, b, number)                                                         \
    ({                                                                                                       \
        __typeof__(1 ? (a) : (b)) first_##number = (a), second_##number = (b);                               \
        first_##number relation second_##number ? first_##number : second_##number;                          \
    })

/* Assertions stay in every build: a node that has broken an invariant must stop before it spreads damage. */
#undef NDEBUG

#endif
