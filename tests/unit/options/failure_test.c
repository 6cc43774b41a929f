/* The problem documents of programs that fail. */
#include "hive/json.h"
#include "hive/options.h"
#include "lib/unit.h"

TEST(a_status_without_a_type_of_its_own_is_a_failure)
{
    for (int status = 100; status <= 255; status++) {
        const char *type = "";
        cJSON *problem = hive_options_problem(status, NULL, "no result");
        hive_json_string(problem, "type", &type, NULL);
        assert_string_equal(type, HIVE_PROBLEM_URI "failed");
        cJSON_Delete(problem);
    }
}
