/* Keeps a restored cluster away from the published ports of another cluster. Thread: main. */
#ifndef CLI_CLUSTER_RESTORE_PORTS_H
#define CLI_CLUSTER_RESTORE_PORTS_H

#include "cli/cli.h"

/* Checks the ports that the held tasks of the restored cluster `group` publish. Returns HIVE_EXIT_CONFLICT if
 * one is in use on this machine while a node of another cluster runs here. Without such a node, a port in use
 * causes only a warning. Prints errors, and can block for several seconds. */
enum hive_exit restore_ports_check(const struct cli *cli, uint64_t group);

#endif
