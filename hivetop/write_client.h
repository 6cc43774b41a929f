/* The client of the followed write, a put whose steps the queens report so that they can be drawn. It asks
 * one queen, follows its redirect, and adds each request and answer to the story. It never repeats a write.
 * Never blocks; one thread. */
#ifndef HIVETOP_WRITE_CLIENT_H
#define HIVETOP_WRITE_CLIENT_H

#include "source/poller.h"

#define WRITE_CLIENT_WRITES 8 /* the most writes at the same time */

struct write_client {
    /* Not owned. */
    struct poller *poller;
    struct pending_write {
        struct write_client *client; /* NULL if this slot is unused */
        uint64_t value;
        char address[HIVE_ADDRESS_BYTES];
        bool is_redirected;
    } writes[WRITE_CLIENT_WRITES];
};

/* Starts a put of the next number into LOAD_FOLLOWED_KEY, at the queen with this address. Returns false if
 * too many writes wait for their answers. */
bool write_client_send(struct write_client *client, const char *address);

/* Cancels the callbacks of the pending writes. Call this before the HTTP client is destroyed. */
void write_client_finish(struct write_client *client);

#endif
