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
    /* The JSON object that receives the variables, as strings. A later value replaces an earlier one. */
    cJSON *variables;
    /* The callback for warnings. A message has the file, the line and the cause, but never a value. */
    void (*warn)(const char *message);
    /* The JSON object that receives the struct env_ports of each variable. */
    cJSON *references;
};

/* Reads the env file at `file->path`, and adds its variables to `file->variables`. Returns 0, or a negative
 * errno and a message with the file, the line and the cause. */
int env_file_read(const struct env_file *file, struct hive_error *error);
/* Parses `content` as an env file, decoding it in place, and adds its variables to `file->variables`. Returns
 * 0, or a negative errno and a message with the file, the line and the cause. */
int env_file_parse(const struct env_file *file, struct hive_buffer *content, struct hive_error *error);

/* Two texts that contain the unescaped $PORT_NAME references of a value. A reference in `plain` can give the
 * program that port. A reference in `quoted` stood in single quotes or came from the shell. It may be a part
 * of a password, so it only refers to a port that already exists. */
struct env_ports {
    const char *plain, *quoted;
};

/* Returns the $PORT_NAME references of a value that stood in single quotes or came from the shell. They count
 * as plain if each is a word of its own, as in an address or an option, since released versions have added
 * such ports. Otherwise they count as quoted. The result points into `value`. */
struct env_ports env_file_ports_in_quotes(const char *value);

/* Returns the port references that `references` records for the variable. If it records none, the variable's
 * whole value counts as plain. */
struct env_ports env_file_ports(const cJSON *references, const cJSON *variable);
void env_file_set_ports(cJSON *references, const char *name, struct env_ports ports);

#endif
