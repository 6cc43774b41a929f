/* The hosts that a user has named in --hosts, before ssh sees any of them. Thread-safe. */
#ifndef LAUNCHER_HOST_NAMES_H
#define LAUNCHER_HOST_NAMES_H

#include "hive/options.h"

/* Three lists of the same length. Starts zeroed. */
struct host_names {
    struct hive_strings destinations; /* for ssh */
    struct hive_strings addresses;    /* for the nodes to listen on; "" if none is given */
    struct hive_strings sources;      /* for messages: "FILE:LINE" or "--hosts" */
};

/* Adds the values of --hosts: destinations and files. 0, or a negative errno with file, line and cause. */
int host_names_read(struct host_names *names, const struct hive_strings *values, struct hive_error *error);

/* The same for the decoded text of one file. */
int host_names_parse(struct host_names *names, const char *path, const char *text, struct hive_error *error);

void host_names_finish(struct host_names *names);

#endif
