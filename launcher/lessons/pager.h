/* Standard output of a lesson. What would scroll out of the terminal before the reader was asked for anything
 * is held back until the next prompt. Writing never waits, since the steps of a lesson depend on time. */
#ifndef LESSONS_PAGER_H
#define LESSONS_PAGER_H

#include <stdbool.h>
#include <stddef.h>

#include "hive/error.h"

/* Before this, and without a terminal, everything is printed at once. */
void pager_begin(void);

/* The width of the terminal, or `most` if that is less or there is none. */
size_t pager_columns(size_t most);

void pager_print(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Runs a program that prints through the pager. Returns as spawn_run does. */
int pager_run(char *const *argv, struct hive_error *error);

/* Shows what was held back, a page for each Enter. */
void pager_flush(void);

/* The same, and then reads a line. False at the end of the input. */
bool pager_read(char *line, size_t bytes);

#endif
