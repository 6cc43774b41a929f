/* Unit tests with cmocka. A program of tests is a file with TEST(name) { … } for each test, in the order in
 * which they run; main is in unit.c. */
#ifndef LIB_UNIT_H
#define LIB_UNIT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define TEST(name)                                                                                           \
    static void name(void);                                                                                  \
    __attribute__((constructor)) static void name##_add(void)                                                \
    {                                                                                                        \
        unit_add(#name, name);                                                                               \
    }                                                                                                        \
    static void name(void)

/* AFTER_EACH { … }, at most once in a program: runs after each test, also if it has failed. */
#define AFTER_EACH                                                                                           \
    static void after_each(void);                                                                            \
    __attribute__((constructor)) static void after_each_add(void)                                            \
    {                                                                                                        \
        unit_after_each(after_each);                                                                         \
    }                                                                                                        \
    static void after_each(void)

/* The number of elements of an array, for tables of cases. */
#define COUNT(array) (sizeof(array) / sizeof *(array))

void unit_add(const char *name, void (*test)(void));
void unit_after_each(void (*function)(void));

#endif
