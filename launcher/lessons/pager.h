/* Pages the standard output of a lesson. Text that would scroll unread lines out of the terminal is held back
 * until the next prompt. Writing never waits, since the steps of a lesson depend on time. */
#ifndef LESSONS_PAGER_H
#define LESSONS_PAGER_H

#include <stdbool.h>
#include <stddef.h>

#include "hive/error.h"

/* Turns paging on if standard input and output are a terminal. Otherwise, and before this call, all text is
 * printed at once. */
void pager_begin(void);

/* Returns the width of the terminal, or `most` if that is less or there is no terminal. */
size_t pager_columns(size_t most);

void pager_print(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Runs a program whose output goes through the pager, and waits for its end. Returns what spawn_run
 * returns. */
int pager_run(char *const *argv, struct hive_error *error);

/* Prints the text that was held back, and waits for Enter before each further page. */
void pager_flush(void);

/* Prints the text that was held back, as pager_flush does, and then reads a line from standard input into
 * `line`. Returns false at the end of the input. */
bool pager_read(char *line, size_t bytes);

#endif
