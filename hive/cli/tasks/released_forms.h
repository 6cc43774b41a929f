/* Recognizes the descriptions that earlier releases have made of an application file. An upgrade of Hive must
 * neither restart a service nor run a job again, so these descriptions count as equal to today's. The
 * functions do no I/O. */
#ifndef CLI_RELEASED_FORMS_H
#define CLI_RELEASED_FORMS_H

#include "cli/tasks/port_variables.h"
#include "project/listing.h"

/* Returns true if two arrays "files" have the same files, apart from marks (see released_files_mark()) and
 * from files of .git in `stored`. Returns false if either is NULL. */
bool released_files_are_equal(const cJSON *stored, const cJSON *wanted);

/* Returns true if the release that wrote the array `stored` may have dropped modes, links or empty folders of
 * `listing`, which has the same files. If it returns false, any such difference is a change that the user has
 * made since. */
bool released_files_may_be_lossy(const cJSON *stored, const struct listing *listing);

/* Marks an array "files", which may be NULL, as written by a release that drops no modes, links or empty
 * folders. A mark is a redundant member "executable": false. */
void released_files_mark(cJSON *files);

enum released_ports {
    RELEASED_PORTS_AS_WANTED,
    RELEASED_PORTS_AS_STORED, /* the stored "ports" and "env_without_ports" are kept */
};

/* Decides whether $PORT_NAME in the variables of `program` gets today's meaning, or keeps the meaning that an
 * earlier release gave it in the program `stored`. `stored` may be NULL. */
enum released_ports released_ports_of(const cJSON *stored, const cJSON *program,
                                      const struct port_origins *origins);

/* Returns true if a quoted $PORT_NAME in the variable, which would now get a port, has to stay literal text
 * as it is in the program `stored`. A password may depend on that. */
bool released_variable_is_text(const cJSON *stored, const cJSON *variable,
                               const struct port_origins *origins);

#endif
