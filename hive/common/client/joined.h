/* The cluster on several machines that this machine has joined with a queen or a drone. Clients find it
 * through the link HIVE_JOINED, but only if nothing names a cluster and no launcher runs one. A launcher's
 * cluster comes first, because scripts start one and then use it. Since such a cluster can also be a
 * forgotten experiment, the programs report that choice with the texts of this module. Thread-safe. */
#ifndef CLIENT_JOINED_H
#define CLIENT_JOINED_H

#include "hive/api.h"
#include "hive/error.h"

/* The home of the user of hive-queen.service. Only root can read it. */
#define JOINED_SERVICE_HOME "/var/lib/hive"

/* Returns the path of the file `name` of the joined cluster, or NULL if this machine has joined none. The
 * caller frees the path. If this user may not read the file, the path is returned anyway, so that the caller
 * reports this error. */
char *joined_path(const char *name);

/* Fills the empty `target` with the addresses of the joined cluster's queens. Returns 0, or a negative errno
 * and a message. If this machine has joined no cluster, returns -ENOENT and leaves `error` unchanged. */
int joined_take_addresses(struct hive_target *target, struct hive_error *error);

/* Returns the value for --connect that chooses the joined cluster, or NULL if this machine has joined none.
 * The caller frees the result. */
char *joined_format_queens(void);

/* The next two functions also count the cluster of a queen's service as joined if this user may not read the
 * service's files. */

/* Returns a text that says that a program uses the launcher's cluster `taken` instead of the joined one, and
 * how to choose either. `named` is the value of --cluster, or NULL. Returns NULL if this machine has joined
 * no cluster, or if that option or the environment has named a cluster. The caller frees the result. */
char *joined_describe_choice(const char *named, const char *taken);

/* Returns the warning for the start of the launcher's cluster `started`, or NULL if this machine has joined
 * no cluster. The caller frees the result. */
char *joined_describe_start(const char *started);

#endif
