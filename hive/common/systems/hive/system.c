/* Hive's row of the table of systems. */
#include "systems/hive/browse.h"
#include "systems/hive/operate.h"
#include "systems/systems.h"

const struct hive_system system_hive = {
    .name = "hive",
    .title = "Hive",
    .member = "queen",
    .letter = 'q',
    .keys = &hive_key_store,
    .is_native = true,
    .takes_listener = true,
    .operate = hive_operate,
};
