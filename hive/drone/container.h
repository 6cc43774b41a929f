/* Tasks of the kind "container": a program in a container, run by podman or docker as a command line. As
 * JSON:
 *
 *     {"image": "NAME", "argv": ["ARGUMENT"…], "env": {…}, "cwd": "/…", "user": "NAME",
 *      "mounts": ["/HOST/DIR:/DIR:ro"…], "network": "NAME"}
 *
 * and the other fields of description/field_table.c. Only the
 * image is required. "rootfs": "/DIR" with the container's files can replace it. The network is the drone's
 * own by default. The engine enforces cpus and memory_mb. Thread-safe. */
#ifndef DRONE_CONTAINER_H
#define DRONE_CONTAINER_H

#include <cjson/cJSON.h>

#include "hive/buffer.h"
#include "hive/error.h"

/* 0, or -EINVAL and a message that names the field. */
int container_check(const cJSON *spec, struct hive_error *error);

/* Appends image and arguments, for people. */
void container_command_line(const char *json, size_t bytes, struct hive_buffer *text);

/* Writes what the supervisor of the container needs to `directory`: how to start, stop and remove it, and
 * its environment. `engine` and `run_arguments` are words separated by blanks. `data` is its lasting
 * directory, or NULL. 0 or a negative errno. */
int container_write(const cJSON *spec, const char *engine, const char *run_arguments, const char *data,
                    const char *directory);

/* Finds podman or docker, whichever is installed and works; `engine` is the user's choice, or NULL. Returns a
 * word or several that the caller owns, or NULL and an error. Can take seconds, but gives up when the
 * descriptor `end` is readable. */
char *container_find_engine(const char *engine, int end, struct hive_error *error);

#endif
