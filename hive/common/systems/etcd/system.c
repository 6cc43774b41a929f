/* etcd's row of the table of systems. */
#include "systems/etcd/browse.h"
#include "systems/etcd/client.h"
#include "systems/etcd/launch.h"
#include "systems/etcd/operate.h"
#include "systems/systems.h"

const struct hive_system system_etcd = {
    .name = "etcd",
    .title = "etcd",
    .member = "member",
    .letter = 'e',
    .keys = &etcd_key_store,
    .operate = etcd_operate,
    .compact = etcd_compact,
    .health = etcd_health,
    .variable_prefix = "ETCDCTL_",
    .change = etcd_change,
    .variables = etcd_variables,
    .withholds = etcd_withholds,
    .package = "etcd-server (Debian, Ubuntu) or etcd (others)",
    .port = 2379,
    .starts_silent = true,
    .lingers = true,
    .command = etcd_command,
    .has_peer_ports = true,
};
