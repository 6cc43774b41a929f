/* Nodes on other hosts. Each has a RELAY on this machine: a process that the launcher supervises like a node.
 * It passes on the launcher's signals, and then stops, continues or ends in the same way as the node. On the
 * host, an AGENT runs the node. The two are connected by ssh, whose standard error is the node's log.
 *
 * For each host, there is one more ssh process, whose connection the others share. It copies the programs,
 * and runs a KEEPER there. When the connection ends, however that happens, the agents end their nodes, and
 * then the keeper removes the files. So nothing stays behind if the launcher is killed, or if the host cannot
 * be reached any more.
 *
 * All three are processes of the program `launcher`. Paths on the host are relative to the cluster's
 * directory there: `run` has the programs and secrets, and `data` the nodes' data. */
#ifndef REMOTE_H
#define REMOTE_H

#include <stdbool.h>

/* The first argument of the launcher for each of the three, and the arguments that follow:
 *
 * relay    pid and start time of the ssh process that keeps the connection, the file with its output, the
 *          keeper's file, a file with the order for the agent, and the command line of ssh
 * agent    the keeper's file, which exists while the keeper runs
 * keeper   its file, whose name it prints once the programs can be used; "keep" if data must not be removed,
 *          or "end"; and after how many milliseconds without a byte from the launcher it gives up */
#define REMOTE_RELAY  "remote-relay"
#define REMOTE_AGENT  "remote-agent"
#define REMOTE_KEEPER "remote-keeper"

/* An order consists of texts that end with a NUL: the node's name, and "wipe" if its data must be removed
 * before it starts, or "keep". Then three lists, with an empty text after each: secret files (path, content,
 * path …), its environment ("NAME=VALUE"), and its command line, in which the agent makes texts that begin
 * with "./" absolute. */
#define REMOTE_ORDER_BYTES ((size_t)1024 * 1024)
#define REMOTE_SECRET      "./run/%s.secret"
#define REMOTE_AUTHORITY   "./run/ca.pem"
#define REMOTE_CERTIFICATE "./run/%s.pem"
#define REMOTE_KEY         "./run/%s-key.pem"
#define REMOTE_DATA        "./data/%s"
#define REMOTE_HIVE        "./run/bin/hive"

/* If the arguments are those of a relay, agent or keeper, runs as one, sets the exit status and returns true.
 * Otherwise returns false. */
bool remote_main(int argc, char **argv, int *status);

#endif
