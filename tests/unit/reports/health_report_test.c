/* Fields of /healthz that the installed struct lacks. */
#include <string.h>

#include "lib/unit.h"
#include "reports/health.h"

TEST(a_field_beyond_the_installed_struct_survives_a_copy_and_a_recording)
{
    static const char json[] =
        "{\"status\":\"READY\",\"mode\":\"DRONE\",\"allow\":{\"cpus\":4,\"protocol\":7}}";
    struct health_report parsed, copy, replayed = {0};
    struct hive_buffer line = {0};
    assert_int_equal(health_report_parse(json, strlen(json), &parsed, NULL), 0);
    health_report_copy(&parsed, &copy);
    health_report_changes(&replayed, &copy, &line);
    cJSON *changes = hive_json_parse_object(line.data, line.size, NULL);
    assert_int_equal(health_report_merge(changes, &replayed, NULL), 0);
    assert_int_equal(replayed.health.cpus, 4);
    assert_int_equal(replayed.features.protocol, 7);
    cJSON_Delete(changes);
    hive_buffer_finish(&line);
    hive_health_finish(&parsed.health);
    hive_health_finish(&copy.health);
    hive_health_finish(&replayed.health);
}
