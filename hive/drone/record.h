/* What a drone remembers of its last registration, in the file `registration` of its data directory. With it,
 * the drone registers while the queens of its options are down, and stays the same drone at a new address. */
#ifndef DRONE_RECORD_H
#define DRONE_RECORD_H

#include "hive/error.h"
#include "hive/limits.h"
#include "hive/options.h"

#define DRONE_RECORD_FILE "registration"

/* The content of that file. All members except `given` are empty if the drone has not registered yet. */
struct drone_record {
    char name[HIVE_NAME_BYTES];
    char address[HIVE_ADDRESS_BYTES];
    char cluster[HIVE_CLUSTER_ID_BYTES];
    /* The members of that cluster, from a signed answer of its leader. */
    struct hive_strings members;
    /* The addresses of --queen-host. */
    struct hive_strings given;
};

/* Loads the record from `directory`, which may be NULL. A file that cannot be read counts as missing. If the
 * record has none of the queens in `given`, the user has chosen another cluster, and only name and address
 * are kept. */
void drone_record_load(const char *directory, const struct hive_strings *given, struct drone_record *record);

/* Saves the record in `directory`, unless the file already has this content. Returns 0, or a negative errno
 * and a message. */
int drone_record_save(const char *directory, const struct drone_record *record, struct hive_error *error);

/* Appends the addresses of the cluster's members to `queens`, and then the other addresses of
 * --queen-host. */
void drone_record_list_queens(const struct drone_record *record, struct hive_strings *queens);

void drone_record_finish(struct drone_record *record);

#endif
