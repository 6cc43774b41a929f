/* Comes before the system's <cmocka.h> in the include path, and makes its versions 1 and 2 look the same. */
#ifndef TESTS_CMOCKA_H
#define TESTS_CMOCKA_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include_next <cmocka.h>

/* Version 2 has a macro `stop`, and warns of assert_in_range, whose successor version 1 lacks. */
#undef stop
#ifdef assert_uint_in_range
#undef assert_in_range
#define assert_in_range(value, minimum, maximum) assert_uint_in_range(value, minimum, maximum)
#endif

/* Skips the test. tests/run reports the reason. */
#define SKIP(reason)                                                                                         \
    do {                                                                                                     \
        puts("# skipped: " reason);                                                                          \
        skip();                                                                                              \
    } while (0)

#endif
