/* etcd's row of the table of systems. */
#include "systems/systems.h"

const struct hive_system system_etcd = {
    .name = "etcd",
    .title = "etcd",
    .member = "member",
    .letter = 'e',
    .has_peer_ports = true,
};
