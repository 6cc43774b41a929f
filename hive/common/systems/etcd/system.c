/* etcd's row of the table of systems. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "systems/etcd/browse.h"
#include "systems/etcd/client.h"
#include "systems/etcd/launch.h"
#include "systems/etcd/operate.h"

/* Returns true if a result of etcd_health comes from etcd. That includes a refusal, which is -EPERM. */
static bool recognize(const struct hive_http_response *response)
{
    return response->status == 200 || response->error_number == -EPERM;
}

static const char *credentials(const char *setting)
{
    char name[64];
    snprintf(name, sizeof name, "ETCDCTL_%s", setting);
    return getenv(name);
}

const struct hive_system system_etcd = {
    .name = "etcd",
    .title = "etcd",
    .member = "member",
    .letter = 'e',
    .features = SYSTEM_EXACT_ROLES | SYSTEM_KEYS | SYSTEM_MEMBERSHIP | SYSTEM_DURABILITY | SYSTEM_TUNING |
                SYSTEM_QUOTA,
    .unit = "etcd",
    .members_command = "etcdctl member list",
    .keys = &etcd_key_store,
    .operate = etcd_operate,
    .compact = etcd_compact,
    .health = etcd_health,
    .recognize = recognize,
    .credentials = credentials,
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
