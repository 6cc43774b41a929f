/* Hive's row of the table of systems. */
#include "systems/systems.h"

const struct hive_system system_hive = {
    .name = "hive",
    .title = "Hive",
    .member = "queen",
    .letter = 'q',
    .is_native = true,
    .takes_listener = true,
};
