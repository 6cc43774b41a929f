/* A drone's store: the directories in which services keep data across restarts (lasting directories).
 * hive/state/data.c has the overview. The store is the folder "service-data" of the drone's directory:
 *
 *     .id           identifies this store. The leader ties data to it, and not to the drone's name or address
 *     NAME/files/   what the program gets as $HIVE_DATA. NAME/ keeps other users out of it
 *     .deleted-*    being removed
 *     .incoming-*   being received (transfers.h); removed at the next start
 *
 * Thread-safe, as long as each name has one user at a time. */
#ifndef DRONE_DATA_H
#define DRONE_DATA_H

#include "hive/error.h"
#include "reports/drone_features.h"

#define DATA_STORE_INCOMING ".incoming-"
/* A NAME/files with this mode gets the mode of a new directory as soon as its user is known. */
#define DATA_STORE_UNDECIDED 01700

struct data_store {
    char *directory;            /* the absolute path, or NULL if the store is not open */
    char id[DRONE_STORE_BYTES]; /* empty if the store is not open */
};

/* Opens the store in `drone_directory`, and creates it if necessary. Resumes the removals that an earlier
 * drone has not finished. Returns 0 or a negative errno. */
int data_store_open(struct data_store *store, const char *drone_directory, struct hive_error *error);
void data_store_finish(struct data_store *store);

/* Who uses a directory. */
enum data_user { DATA_FOR_DRONE_USER, DATA_FOR_OTHER_USER, DATA_FOR_CONTAINER };

/* Creates the lasting directory `name` durably, unless it exists, and sets `*path` to its folder of files.
 * The caller frees the path. Returns 0 or a negative errno. */
int data_store_provide(const struct data_store *store, const char *name, enum data_user user, char **path);

/* Deletes the lasting directory `name`. The name is free at once, and a thread removes the files. Returns 0,
 * also if the directory is missing, or a negative errno. */
int data_store_delete(const struct data_store *store, const char *name, struct hive_error *error);

#endif
