/* The rows of the table of systems. */
#ifndef SYSTEMS_H
#define SYSTEMS_H

#include "systems/system.h"

#define SYSTEM(name) extern const struct hive_system system_##name;
#include "client/system_list.def"
#undef SYSTEM

#endif
