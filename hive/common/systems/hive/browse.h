/* The entry of the table of systems for browsing keys. */
#ifndef SYSTEMS_HIVE_BROWSE_H
#define SYSTEMS_HIVE_BROWSE_H

#include "systems/key_call.h"

extern const struct key_store hive_key_store;

#endif
