/* Nodes on other hosts. Each has a RELAY on this machine: a process that the launcher supervises like a node.
 * It passes on the launcher's signals, and then stops, continues or ends in the same way as the node. On the
 * host, an AGENT runs the node. The two are connected by ssh, whose standard error is the node's log.
 *
 * For each host, there is one more ssh process, whose connection the others share. It connects a FEEDER here
 * to a KEEPER there (keeper.h). When the connection ends, however that happens, the agents end their nodes,
 * and then the keeper removes the files.
 *
 * All four are processes of the program `launcher`. Paths on the host are relative to the cluster's
 * directory there: `run` has the programs and secrets, and `data` the nodes' data. */
#ifndef REMOTE_H
#define REMOTE_H

#include <stdbool.h>

/* The first argument of the launcher for each of them, and the arguments that follow:
 *
 * relay    pid and start time of the ssh process that keeps the connection, the file with its output, the
 *          keeper's file, a file with the order for the agent, and the command line of ssh
 * agent    the keeper's file, which exists while the keeper runs
 * keeper   as for keeper_main, with "keep" or "end" for the data
 * feeder   as for feeder_main */
#define REMOTE_RELAY  "remote-relay"
#define REMOTE_AGENT  "remote-agent"
#define REMOTE_KEEPER "remote-keeper"
#define REMOTE_FEEDER "remote-feeder"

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
#define REMOTE_BACKUP      "./run/share/backup"
#define REMOTE_HIVE        "./run/bin/hive"
#define REMOTE_LAUNCHER    "./run/bin/launcher"

/* If the arguments are those of one of these processes or of a stopper (process/orphans.h), runs as that,
 * sets the exit status and returns true. Otherwise returns false. */
bool remote_main(int argc, char **argv, int *status);

#endif
