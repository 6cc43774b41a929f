/* Finds the process at the other end of a TCP connection on this machine, without privileges. */
#ifndef RELAY_SOCKET_OWNER_H
#define RELAY_SOCKET_OWNER_H

#include <stdbool.h>
#include <sys/types.h>

/* Returns the inode of the socket at the other end of the IPv4 `connection`, or 0 if that socket is
 * closed. */
unsigned long socket_peer_inode(int connection);

/* Returns true if the process `pid`, or one of its descendants, has the socket with this inode open.
 * Descendants count because the process may be a script. */
bool socket_is_owned_by(unsigned long inode, pid_t pid);

#endif
