/* The lasting directories of services, in the folder "service-data" of the drone's directory:
 *
 *     .id           identifies this store. The leader ties data to it, and not to the drone's name or address
 *     NAME/files/   what the program gets as $HIVE_DATA. NAME/ keeps other users out of it
 *     .deleted-*    being removed
 *     .incoming-*   being received (transfers.h); removed at the next start
 *
 * Thread-safe, as long as each name has one user at a time. */
#ifndef DRONE_DATA_H
#define DRONE_DATA_H

#include "client/drone_features.h"
#include "hive/error.h"

#define DATA_STORE_INCOMING ".incoming-"
/* The mode of a NAME/files that is to get the mode of a new one, once its user is known. */
#define DATA_STORE_UNDECIDED 01700

struct data_store {
    char *directory;            /* absolute; NULL: it is not open */
    char id[DRONE_STORE_BYTES]; /* or empty */
};

/* Creates it if necessary, and continues removals. 0 or a negative errno. */
int data_store_open(struct data_store *store, const char *drone_directory, struct hive_error *error);
void data_store_finish(struct data_store *store);

/* Who uses a directory. */
enum data_user { DATA_FOR_DRONE_USER, DATA_FOR_OTHER_USER, DATA_FOR_CONTAINER };

/* Creates the directory, durably, unless it exists. Returns 0 and its path, which the caller owns, or a
 * negative errno. */
int data_store_provide(const struct data_store *store, const char *name, enum data_user user, char **path);

/* The name is free at once, and a thread removes the files. 0, also if it is missing, or a negative errno. */
int data_store_delete(const struct data_store *store, const char *name, struct hive_error *error);

#endif
