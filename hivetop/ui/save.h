/* Files whose names the user types. */
#ifndef SAVE_H
#define SAVE_H

#include "hive/buffer.h"
#include "hive/error.h"

/* Writes the text to a new file; "~/x" is in the home directory, as in a shell. 0, or a negative errno and a
 * message, also if the file exists. */
int save_text(const char *path, const struct hive_buffer *text, struct hive_error *error);

#endif
