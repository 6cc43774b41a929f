/* A placeholder reserves a TCP port of 127.0.0.1 while nothing listens on it: connections are refused, and no
 * other program can bind it. All descriptors are close-on-exec. */
#ifndef BASE_PLACEHOLDER_H
#define BASE_PLACEHOLDER_H

#include <stdbool.h>
#include <stdint.h>

/* 0 or a negative errno: -EADDRINUSE if another process has the port. `*placeholder` is a descriptor to
 * close, or -1 if the port is free but this kernel cannot reserve it. The other functions accept both. */
int placeholder_open(uint16_t port, int *placeholder);

/* A socket that listens on the port, or a negative errno. */
int placeholder_listen(int placeholder, uint16_t port);

/* Allows every process to bind the port; or reserves it again. */
void placeholder_lend(int placeholder, bool is_lent);

#endif
