/* A placeholder reserves a TCP port of 127.0.0.1 while nothing listens on it: connections are refused, and no
 * other program can bind it. All descriptors are close-on-exec. */
#ifndef BASE_PLACEHOLDER_H
#define BASE_PLACEHOLDER_H

#include <stdbool.h>
#include <stdint.h>

/* Reserves the port. Returns 0 or a negative errno, which is -EADDRINUSE if another process has the port.
 * Sets `*placeholder` to a descriptor that the caller closes, or to -1 if the port is free but this kernel
 * cannot reserve it. The other functions accept both values. */
int placeholder_open(uint16_t port, int *placeholder);

/* Opens a socket that listens on the reserved port. Returns its descriptor, or a negative errno. */
int placeholder_listen(int placeholder, uint16_t port);

/* Allows every process to bind the reserved port if `is_lent`, and otherwise reserves the port again. */
void placeholder_lend(int placeholder, bool is_lent);

#endif
