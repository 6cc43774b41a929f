/* The use of resources: reading it, its history, its columns, and the past. */
#include "hivetop/recording/history.h"
#include "unit/hivetop/fixture.h"

static bool parse(const char *fields, struct hive_usage *usage)
{
    struct hive_buffer health = {0};
    hive_buffer_format(&health, "{'reason':'\\'usage\\':','usage':{%s},'slow':2}", fields);
    for (char *at = health.data; (at = strchr(at, '\''));)
        *at = '"';
    bool is_valid = hive_usage_of_health(&health, usage);
    hive_buffer_finish(&health);
    return is_valid;
}

static void report(struct model *model, const char *name, int64_t after_ms, const char *fields)
{
    struct hive_usage usage;
    assert_true(parse(fields, &usage));
    model_set_time(model, model->now_ms + after_ms, model->unix_ms + after_ms);
    model_take_usage(model, fixture_node(model, name), &usage);
}

TEST(wrong_figures_are_unknown)
{
    static const char *const wrong[] = {"'cpu_percent':-1", "'cpu_percent':1e999", "'memory_bytes':'1'",
                                        "'programs':[{'id':'task-1'}]",
                                        "'programs':[{'id':'task-1','cpu_percent':-2,'memory_bytes':1}]"};
    for (size_t i = 0; i < LENGTH(wrong); i++) {
        struct hive_usage usage;
        assert_false(parse(wrong[i], &usage));
        assert_false(usage.has_cpu || usage.programs);
    }
}

TEST(a_size_has_four_columns_at_most)
{
    char text[HIVE_USAGE_TEXT_BYTES];
    for (int64_t bytes = 0; bytes < INT64_MAX / 2; bytes += 1 + bytes / 3000) {
        hive_usage_format_bytes(bytes, text);
        assert_in_range(strlen(text), 2, 4);
    }
    hive_usage_format_bytes(1536, text);
    assert_string_equal(text, "1.5K");
}

TEST(a_rate_survives_a_counter_that_falls_or_stands_still)
{
    static const int steps[][3] = {{500, 1, 0}, {600, 3, 50}, {600, 3, 50}, {10, 4, 50}, {30, 5, 20}};
    struct hive_meter meter = {0};
    for (size_t i = 0; i < LENGTH(steps); i++) {
        hive_meter_take(&meter, steps[i][0], steps[i][1]);
        assert_int_equal(meter.has_rate, i > 0);
        assert_int_equal((int)meter.rate, steps[i][2]);
    }
}

TEST(nodes_are_sorted_by_a_figure_which_then_has_a_column)
{
    struct model *model = calm_model(scene, 3, 1);
    assert_null(strstr(screen_text(scene, 80, 24, false), "CPU"));
    report(model, "q2", 0, "'cpu_percent':41.6,'memory_bytes':2048,'sync_us':400");
    report(model, "q3", 0, "'cpu_percent':0.2,'memory_bytes':1024,'sync_us':9000");
    assert_shows(scene, " 42% 2.0K ");
    assert_null(strstr(screen_text(scene, 80, 24, false), "SYNC"));
    scene->ui.lists.sort = SORT_CPU;
    expect_selected(scene, "g", "q2");
    expect_selected(scene, ">>>g", "q3");
    assert_shows(scene, "9.0ms");
    expect_selected(scene, "jj", "q1");
}

TEST(the_details_have_a_history_with_its_gaps)
{
    ui_open(&scene->ui, &details_screen);
    struct model *model = calm_model(scene, 3, 1);
    report(model, "q1", 0, "'cpu_percent':0");
    report(model, "q1", 2000, "'cpu_percent':80");
    report(model, "q1", 6000, "'cpu_percent':32");
    assert_shows_at(scene, 160, 50, " _#  - peak 80%");
    for (int i = 0; i < USAGE_SAMPLES - 1; i++)
        report(model, "q1", 2000, "'cpu_percent':0");
    assert_shows_at(scene, 160, 50, "0.0%   #_____________________________ peak 32%");
}

TEST(the_past_has_the_figures_of_drones_and_programs)
{
    struct model *model = calm_model(scene, 3, 1);
    struct history history;
    struct history_cursor cursor = {0};
    report(model, "d1", 0, "'cpu_percent':1,'programs':[{'id':'task-9','cpu_percent':20,'memory_bytes':5}]");
    history_init(&history, SIZE_MAX);
    history_start(&history, model);
    model->listener = history_take;
    model->listener_context = &history;
    report(model, "d1", 2000,
           "'cpu_percent':1,'programs':[{'id':'task-9','cpu_percent':30,'memory_bytes':5},"
           "{'id':'task-10','cpu_percent':7,'memory_bytes':5}]");
    report(model, "d1", 2000, "'cpu_percent':2");
    const struct node *past = fixture_node(history_seek(&history, &cursor, model->now_ms - 1000), "d1");
    assert_int_equal((int)node_usage(past, USAGE_CPU), 38);
    assert_int_equal((int)usage_at(usage_of_program(&past->usage, "task-9"), USAGE_CPU, 1), 20);
    assert_true(usage_at(usage_of_program(&past->usage, "task-10"), USAGE_CPU, 1) < 0);
    model->listener = NULL;
    history_cursor_finish(&cursor);
    history_finish(&history);
}
