/* Bans functions that can overflow a buffer, report no parse errors, or use hidden static state. The Makefile
 * includes this before every source file (-include), so their use does not compile. Use instead: snprintf,
 * memcpy, strtok_r, strtol, fgets, localtime_r, gmtime_r. */
#ifndef HIVE_BANNED_H
#define HIVE_BANNED_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#undef sprintf /* with clang, a macro that checks the size */
#pragma GCC poison strcpy strcat strncpy strncat sprintf vsprintf strtok atoi atol atoll atof gets
#pragma GCC poison localtime gmtime ctime asctime system tmpnam mktemp

/* Assertions stay in every build: a node that has broken an invariant must stop before it spreads damage. */
#undef NDEBUG

#endif
