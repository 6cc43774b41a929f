/* Recognizes the keys of locks and elections, and the tickets of their waiters, by their names. The state
 * machine uses these functions, so a change needs a new format. */
#ifndef INTERNAL_LOCK_KEYS_H
#define INTERNAL_LOCK_KEYS_H

#include <stdbool.h>
#include <string.h>

#define LOCK_TICKETS "hive/waiters/"

static inline bool lock_is_key(const char *key)
{
    return strncmp(key, "lock/", strlen("lock/")) == 0 || strncmp(key, "elect/", strlen("elect/")) == 0;
}

static inline bool lock_is_ticket(const char *key)
{
    return strncmp(key, LOCK_TICKETS, strlen(LOCK_TICKETS)) == 0;
}

#endif
