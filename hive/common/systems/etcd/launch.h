/* The entries of etcd's row that start and change a cluster; see systems/system.h. */
#ifndef SYSTEMS_ETCD_LAUNCH_H
#define SYSTEMS_ETCD_LAUNCH_H

#include "systems/system.h"

/* The format of a member's URL for its peers. It takes the port. */
#define ETCD_PEER_URL "http://127.0.0.1:%d"

void etcd_command(const struct hive_launch *launch, struct words *command);
bool etcd_withholds(const char *variable);
void etcd_variables(const struct hive_cluster_file *cluster, const char *addresses, const char *token,
                    struct words *variables);
void etcd_change(struct hive_session *session, struct hive_change *change);

#endif
