/* Files of environment variables. Their syntax is that of base/assignments.h. What Docker Compose would read
 * differently gets a warning. Thread-safe. */
#ifndef DESCRIPTION_ENV_FILE_H
#define DESCRIPTION_ENV_FILE_H

#include "hive/json.h"

/* What becomes of $NAME and ${NAME} outside single quotes. */
enum env_expansion { ENV_LITERAL_WITH_WARNING, ENV_LITERAL, ENV_EXPANDED };

struct env_file {
    const char *path;
    enum env_expansion expansion;
    /* An object that gets the variables, as strings. A later value replaces an earlier one. */
    cJSON *variables;
    /* Gets file, line and cause, but no value. */
    void (*warn)(const char *message);
    /* An object that gets, for each variable, those $PORT_NAME of its value that no quotes or escapes
     * protect. */
    cJSON *references;
};

/* Both return 0, or a negative errno with file, line and cause. The second decodes `content` in place. */
int env_file_read(const struct env_file *file, struct hive_error *error);
int env_file_parse(const struct env_file *file, struct hive_buffer *content, struct hive_error *error);

/* The entry of the variable in `references`; without one, its whole value. */
const char *env_file_port_references(const cJSON *references, const cJSON *variable);

/* The references of a value in single quotes or from the shell. They count only if each is a word of its own,
 * as in an address or an option, and unlike in a password. Returns a part of `value`, or "". */
const char *env_file_evident_ports(const char *value);

#endif
