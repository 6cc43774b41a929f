/* The last known IP addresses of other nodes' names, for the time when no name server answers. A name that
 * the name server denies has none.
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
    /* Without brackets. */
    char items[NAME_HOSTS][INET6_ADDRSTRLEN];
};

/* False if the host is an IP address. */
bool names_is_name(const char *address);

/* Adds the name, and looks it up if that was not done recently. Call it every few seconds while the name is
 * in use: otherwise names_expire removes it. IP addresses are ignored. */
void names_keep(const char *address);
void names_expire(void);

/* Looks the name up now. Does nothing and returns false if none of its IP addresses is known. */
bool names_refresh(const char *address);

/* Adds the name, and looks it up now. */
void names_look_up(const char *address);

/* True if a lookup is under way, and no IP address is known yet. */
bool names_is_pending(const char *address);

/* True if a lookup is under way, and has taken no longer than a working name server needs. */
bool names_is_answer_expected(const char *address);

/* False if none is known. */
bool names_find(const char *address, struct name_hosts *hosts);

#endif
