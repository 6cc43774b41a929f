/* Hive's row of the table of systems. */
#include "systems/hive/browse.h"
#include "systems/hive/launch.h"
#include "systems/hive/operate.h"

static bool recognize(const struct hive_http_response *response)
{
    struct hive_health health;
    int result =
        hive_health_parse(response->body.data ? response->body.data : "", response->body.size, &health, NULL);
    hive_health_finish(&health);
    return result == 0;
}

const struct hive_system system_hive = {
    .name = "hive",
    .title = "Hive",
    .member = "queen",
    .letter = 'q',
    .keys = &hive_key_store,
    .features = SYSTEM_TASKS | SYSTEM_EVENTS | SYSTEM_LOG_VIEW | SYSTEM_LOG_HASHES | SYSTEM_ALL_INDEXES |
                SYSTEM_EXACT_ROLES | SYSTEM_MOTION | SYSTEM_SLOW_MOTION | SYSTEM_KEYS | SYSTEM_MEMBERSHIP |
                SYSTEM_DURABILITY | SYSTEM_TOKEN | SYSTEM_HOSTS | SYSTEM_BACKUPS | SYSTEM_TUNING |
                SYSTEM_LAST_INDEX | SYSTEM_TIME_OUT,
    .unit = "hive-queen",
    .members_command = "hive members",
    .recognize = recognize,
    .program = SYSTEM_PROGRAM_BUNDLED,
    .command = hive_launch_command,
    .variables = hive_launch_variables,
    .has_short_timeouts = true,
    .takes_listener = true,
    .operate = hive_operate,
};
