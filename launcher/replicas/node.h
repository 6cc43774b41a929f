/* The process that stands for a user's replica in a cluster. It runs the program, exchanges its messages with
 * the other nodes, and answers a few routes of docs/api.md for it, as a queen does. It ends like the program.
 * SIGQUIT kills both, and SIGTSTP pauses both. */
#ifndef REPLICAS_NODE_H
#define REPLICAS_NODE_H

/* Does not return if the arguments are those of such a node, or of a guard (replicas/program.h). */
void replica_node_main(int argc, char **argv);

#endif
