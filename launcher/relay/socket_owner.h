/* Finds the process at the other end of a TCP connection on this machine, without privileges. */
#ifndef RELAY_SOCKET_OWNER_H
#define RELAY_SOCKET_OWNER_H

#include <stdbool.h>
#include <sys/types.h>

/* The inode of the socket that is connected to this one by IPv4; 0 if it is closed. */
unsigned long socket_peer_inode(int connection);

/* The process has that socket open; or a child of it has, as of a script. */
bool socket_is_owned_by(unsigned long inode, pid_t pid);

#endif
