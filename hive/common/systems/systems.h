/* The rows of the table of systems. */
#ifndef SYSTEMS_H
#define SYSTEMS_H

#include "systems/system.h"

extern const struct hive_system system_hive, system_etcd, system_replica;

#endif
