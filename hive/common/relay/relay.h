/* Forwards the TCP connections of one listening socket to a set of targets, in turn. If a target does not
 * accept a connection, the next one is tried. The process must ignore SIGPIPE. Call all functions on the
 * loop's thread, except relay_parse_listen and relay_read_listen. */
#ifndef INTERNAL_RELAY_H
#define INTERNAL_RELAY_H

#include <cjson/cJSON.h>
#include <uv.h>

#include "hive/address.h"

struct relay;

struct relay_config {
    uv_loop_t *loop;
    /* How long one target may take to accept, and how long a client waits for any target. Both must be above
     * 0. */
    uint64_t connect_ms, wait_ms;
    /* A target is probed again if nothing has connected to it for this time. */
    uint64_t idle_ms;
    /* How many more connections may be open; others are reset. Relays of one loop can share the counter,
     * which must outlive the loop. */
    size_t *room;
};

struct relay_target {
    /* HOST:PORT. A name is resolved in the background, and again after a failure. */
    const char *address;
    /* True if the target is used only when the others fail. */
    bool is_backup;
};

struct relay *relay_create(const struct relay_config *config);
/* Stops listening, and resets all connections. The relay's memory is released when the loop runs. */
void relay_destroy(struct relay *relay);

/* Begins to accept connections on a duplicate of the bound socket `descriptor`, unless the relay listens
 * already. Returns 0 or a negative errno. */
int relay_listen(struct relay *relay, int descriptor);
/* Stops accepting connections. Open connections continue. */
void relay_stop_listening(struct relay *relay);

/* Replaces the relay's targets with a copy of `targets`. Connections to former targets and to backups
 * continue while their machine acknowledges packets. */
void relay_set_targets(struct relay *relay, const struct relay_target *targets, size_t count);
/* Calls `visit` with the address of each former target that still has connections. */
void relay_each_draining(const struct relay *relay, void (*visit)(const char *address, void *context),
                         void *context);
bool relay_has_connections(const struct relay *relay);
/* Returns the address of a target that has failed, if a client has waited in vain and no target has accepted
 * since. Otherwise returns NULL. Sets `*code` to the negative errno of the target's last attempt. */
const char *relay_failing_target(const struct relay *relay, int *code);

/* Starts the next probe that is due, and returns false while a target that is no backup is unreachable. A
 * probe is a trial connection. Each such target is probed until it has accepted one, and again after a
 * failure or `idle_ms`. Call it several times a second. */
bool relay_probe(struct relay *relay);

/* Parses a listening address, "IP:PORT" or "PORT" for loopback, and writes its canonical spelling to
 * `listen`. Returns 0 or -EINVAL. */
int relay_parse_listen(const char *text, char listen[HIVE_ADDRESS_BYTES]);
/* Parses a listening address from a JSON string or number, as relay_parse_listen does. Returns 0 or
 * -EINVAL. */
int relay_read_listen(const cJSON *value, char listen[HIVE_ADDRESS_BYTES]);

#endif
