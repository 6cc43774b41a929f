/* The task document: what is written is read again, and older queens are understood. */

#include <errno.h>
#include <string.h>

#include "hive/limits.h"
#include "hive/memory.h"
#include "hive/splitmix.h"
#include "lib/unit.h"
#include "reports/task.h"

static char *print(const struct hive_task *task)
{
    struct hive_buffer json = {0};
    hive_buffer_append_text(&json, "{");
    hive_task_append(&json, task);
    hive_buffer_append_text(&json, "}");
    return hive_buffer_take(&json);
}

static void fill(struct hive_task *task, uint64_t seed, const cJSON *object)
{
    static const char *const texts[] = {"running", "a \"b\"\n", "Grüße"};
    for (const struct json_view_field *row = hive_task_fields; row->field.name; row++) {
        const struct hive_json_field *field = &row->field;
        void *member = (char *)task + field->offset;
        uint64_t random = hive_mix_next(&seed);
        if (field->present)
            ((bool *)task)[field->present] = random >> 63;
        if (field->type == HIVE_JSON_STRING)
            *(const char **)member = texts[random % 3];
        else if (field->type == HIVE_JSON_FLAG)
            *(bool *)member = random % 2;
        else if (field->type == HIVE_JSON_INT)
            *(int *)member = (int)(random % 3) + (row->is_nullable ? row->none : 0);
        else if (field->type == HIVE_JSON_NUMBER)
            *(int64_t *)member = (int64_t)(random >> 20);
        else
            *(const cJSON **)member = object;
    }
}

TEST(what_is_written_is_read_again)
{
    cJSON *object = cJSON_Parse("{\"http\":80}");
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct hive_task task = {0}, copy;
        fill(&task, seed, object);
        char *text = print(&task);
        cJSON *json = cJSON_Parse(text);
        assert_int_equal(hive_task_read(json, &copy, NULL), 0);
        assert_int_equal(copy.is_service, task.is_service);
        char *again = print(&copy);
        assert_string_equal(again, text);
        cJSON_Delete(json);
        free(again);
        free(text);
    }
    cJSON_Delete(object);
}

TEST(the_first_wrong_field_is_named_and_the_rest_is_read)
{
    struct hive_task task;
    struct hive_error error;
    cJSON *json = cJSON_Parse("{\"id\":\"task-1\",\"state\":\"failed\",\"attempt\":-1,\"signal\":9}");
    assert_int_equal(hive_task_read(json, &task, &error), -EINVAL);
    assert_non_null(strstr(error.message, "attempt"));
    assert_int_equal(task.signal, 9);
    assert_int_equal(task.exit_code, -1);
    assert_string_equal(hive_task_of(NULL).detail, "");
    cJSON_Delete(json);
}

TEST(the_detail_counts_only_if_the_codes_are_missing)
{
    static const struct {
        const char *detail, *outcome;
        bool has_lost_output;
    } cases[] = {
        {"", "succeeded", false},
        {"exit code 0, but what it left in the background was stopped", "succeeded", false},
        {"a part of its output is lost: No space left on device", "succeeded", true},
        {"stopped because its health check failed: exit code 1", "failed", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        cJSON *json = cJSON_Parse("{\"state\":\"pending\",\"exit_code\":0,\"restart_at_ms\":5}");
        cJSON_AddStringToObject(json, "detail", cases[i].detail);
        assert_string_equal(hive_task_of(json).last_outcome, cases[i].outcome);
        assert_int_equal(hive_task_of(json).has_lost_output, cases[i].has_lost_output);
        cJSON_AddStringToObject(json, "last_outcome", "lost");
        cJSON_AddFalseToObject(json, "output_lost");
        assert_string_equal(hive_task_of(json).last_outcome, "lost");
        assert_false(hive_task_of(json).has_lost_output);
        cJSON_Delete(json);
    }
}

TEST(a_program_keeps_failing_until_it_has_run_for_long)
{
    struct hive_task task = {.state = "pending", .attempt = 9, .restarts = 2};
    assert_false(hive_task_keeps_failing(&task, 0));
    task.restarts = 3;
    assert_true(hive_task_keeps_failing(&task, HIVE_RESTART_STABLE_MS));
    task.state = "held";
    assert_false(hive_task_keeps_failing(&task, 0));
    task.state = "running";
    assert_true(hive_task_keeps_failing(&task, HIVE_RESTART_STABLE_MS - 1));
    assert_false(hive_task_keeps_failing(&task, HIVE_RESTART_STABLE_MS));
    task.is_stopping = true;
    assert_false(hive_task_keeps_failing(&task, 0));
}
