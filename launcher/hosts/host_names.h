/* Parses and checks the hosts that a user has named in --hosts, before any is passed to ssh. Thread-safe. */
#ifndef LAUNCHER_HOST_NAMES_H
#define LAUNCHER_HOST_NAMES_H

#include "hive/options.h"

/* The hosts, as three lists of the same length. Initialize it with zeros. */
struct host_names {
    struct hive_strings destinations; /* the destinations for ssh */
    struct hive_strings addresses;    /* the addresses on which the nodes listen; "" if none is given */
    struct hive_strings sources;      /* where each host was named: "FILE:LINE" or "--hosts" */
};

/* Adds the hosts in `values` to `names`. Each value of --hosts is a destination, or a file of hosts. Returns
 * 0, or a negative errno and a message with the file, the line and the cause. */
int host_names_read(struct host_names *names, const struct hive_strings *values, struct hive_error *error);

/* Adds the hosts in `text`, the decoded content of the hosts file at `path`, to `names`. Returns 0, or
 * -EINVAL and a message if the text is invalid or names no host. */
int host_names_parse(struct host_names *names, const char *path, const char *text, struct hive_error *error);

void host_names_finish(struct host_names *names);

#endif
