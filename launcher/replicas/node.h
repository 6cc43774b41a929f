/* The process that stands for a user's replica in a cluster. It runs the program, exchanges its messages with
 * the other nodes, and answers a few routes of docs/api.md for it, as a queen does. It exits with the status
 * of the program. SIGQUIT kills both processes, and SIGTSTP pauses both. The overview is in network.c. */
#ifndef REPLICAS_NODE_H
#define REPLICAS_NODE_H

/* Runs this process as a replica's node, or as a guard (replicas/program.h), if the arguments ask for that,
 * and then does not return. Returns at once for any other arguments. */
void replica_node_main(int argc, char **argv);

#endif
