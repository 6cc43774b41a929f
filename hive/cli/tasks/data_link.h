/* A link is the client's end of a transfer of data to or from a drone. All bytes pass through the client,
 * since one drone has no key for another. Functions return 0, or a negative errno and a message. They return
 * -EINTR after a signal. Thread: main. */
#ifndef CLI_TASKS_DATA_LINK_H
#define CLI_TASKS_DATA_LINK_H

#include <stdatomic.h>

#include "cli/cli.h"
#include "hive/http_client.h"
#include "reports/transfer.h"

/* The place of a copy of data: a drone, and a directory in its store. */
struct data_site {
    char drone[HIVE_ADDRESS_BYTES], drone_name[HIVE_NAME_BYTES], drone_hostname[HIVE_NAME_BYTES];
    char directory[TRANSFER_NAME_BYTES];
};

struct data_link {
    /* The caller sets the members of this group, and zeroes all others. */
    const struct cli *cli;
    int signals; /* the descriptor from cli_open_signals() */
    struct data_site site;
    /* The other link of a move, which is kept alive while this one waits, or NULL. */
    struct data_link *partner;
    /* An optional flag that another thread sets once the drone counts as lost. */
    const atomic_bool *is_lost;
    /* An optional flag that the link sets whenever more bytes were copied or checked. */
    atomic_bool *progress;

    struct transfer_status status;
    int64_t requested_ms; /* the monotonic time of the last request */
    int64_t shown_bytes;
    /* The clients take turns, so that one request is prepared while the drone works on the one before. */
    struct hive_http_client *clients[2];
    size_t turn;
    /* The number of bytes of the archive that were transferred, and the bytes that wait to be passed on. */
    uint64_t offset;
    struct hive_buffer buffer;
    /* The first failure. */
    int result;
    struct hive_error error;
};

/* Begins a transfer, and waits until the drone is ready to copy. The drone receives the data if `is_incoming`
 * is set, and otherwise sends it. `name` is empty, or the full name of the data. In that case, the drone
 * cancels an earlier transfer with this name and direction, whose files may take up the room. */
int data_link_open(struct data_link *link, const char *name, bool is_incoming, struct hive_error *error);
/* Frees the link, and cancels its transfer on the drone unless the transfer has ended. */
void data_link_finish(struct data_link *link);

/* Sends a request if one is due, so that the drone does not give up on an idle transfer. */
int data_link_keep(struct data_link *link, struct hive_error *error);

/* Consumes the next bytes of an archive. An error ends the transfer. */
typedef int data_sink(void *context, const void *data, size_t bytes, struct hive_error *error);
/* Passes the whole archive from the drone to `sink`, and waits until the drone confirms the transfer. */
int data_link_read(struct data_link *link, data_sink *sink, void *context, struct hive_error *error);

/* Sends the next bytes of an archive to the drone. This is a data_sink whose `context` is an incoming
 * link. */
int data_link_write(void *context, const void *data, size_t bytes, struct hive_error *error);
/* Sends the rest of an incoming archive, and waits until the drone has verified and synced the files. */
int data_link_commit(struct data_link *link, struct hive_error *error);

/* Has the drone delete the directory of the link's site, if the copy there has this generation or
 * `generation` is NULL. The link need not be open. */
int data_link_delete(struct data_link *link, const uint64_t *generation, struct hive_error *error);

/* Sleeps for `pause_ms` and returns 0. Returns -EINTR as soon as the descriptor `signals` has a signal. */
int data_pause(int signals, int pause_ms, struct hive_error *error);

const char *data_site_label(const struct data_site *site);

#endif
