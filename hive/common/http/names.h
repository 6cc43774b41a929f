/* A cache of the last known IP addresses of other nodes' host names, for the time when no name server
 * answers. A name that the name server denies has no addresses.
 *
 * There is one table for the process. `address` is HOST:PORT. Lookups run on other threads, so no function
 * blocks. Thread-safe. */
#ifndef CLIENT_NAMES_H
#define CLIENT_NAMES_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>

#define NAME_HOSTS 8

struct name_hosts {
    size_t count;
    /* The IP addresses as text, without brackets. */
    char items[NAME_HOSTS][INET6_ADDRSTRLEN];
};

/* Returns true if the host of `address` is a name, and false if it is an IP address. */
bool names_is_name(const char *address);

/* Adds the host name to the cache, and starts a lookup if there was none recently. Call this every few
 * seconds while the name is in use; otherwise names_expire removes it. IP addresses are ignored. */
void names_keep(const char *address);
/* Removes the names from the cache that were not kept for a minute. */
void names_expire(void);

/* Starts a new lookup of a cached host name and returns true. Does nothing and returns false if none of the
 * name's IP addresses is known. */
bool names_refresh(const char *address);

/* Adds the host name to the cache, and starts a lookup at once. */
void names_look_up(const char *address);

/* Returns true if a lookup of the host name is under way, and no IP address is known for it yet. */
bool names_is_pending(const char *address);

/* Returns true if a lookup of the host name is under way, and has taken no longer than a working name server
 * needs. */
bool names_is_answer_expected(const char *address);

/* Copies the cached IP addresses of the host name to `hosts`. Returns false if none is known. */
bool names_find(const char *address, struct name_hosts *hosts);

#endif
