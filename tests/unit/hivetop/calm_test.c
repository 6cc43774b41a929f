/* The main screen shows a figure only if it says something, and never a part of a name. */
#include <ctype.h>

#include "unit/hivetop/fixture.h"

/* Cuts all links between queen `number` and the other queens. */
static void cut_off(struct model *model, int number)
{
    for (int other = 1; other <= (int)model->queen_count; other++) {
        if (other == number)
            continue;
        fixture_cut_link(model->nodes[number - 1], other);
        fixture_cut_link(model->nodes[other - 1], number);
    }
}

/* Counts how often the text is on the screen of 120x35. */
static int count_shown(struct scene *scene, const char *text)
{
    int count = 0;
    for (const char *at = screen_text(scene, 120, 35, false); (at = strstr(at, text)); at++)
        count++;
    return count;
}

/* Replaces the model by a cluster that has never had a task. */
static struct model *unused_model(struct scene *scene)
{
    struct model *model = calm_model(scene, 5, 3);
    for (int drone = 1; drone <= 3; drone++)
        fixture_answer_drone(model, drone, 0, 0, 0);
    model->nodes[0]->health.tasks = (struct hive_task_counts){0};
    return model;
}

TEST(a_cluster_at_rest_has_no_figures_that_say_nothing_except_for_scripts)
{
    static const char *const figures[] = {"APPLIED", "NOTE", "tasks 0 running", "SLOTS", "ENDED"};
    unused_model(scene);
    assert_shows_at(scene, 120, 35, "3 idle, waiting for programs: d1 d2 d3");
    for (size_t i = 0; i < LENGTH(figures); i++)
        assert_int_equal(count_shown(scene, figures[i]), 0);
    scene->ui.is_print_out = true;
    for (size_t i = 0; i < LENGTH(figures); i++)
        assert_int_equal(count_shown(scene, figures[i]), 1);
}

TEST(a_figure_appears_once_it_says_something)
{
    struct model *model = unused_model(scene);
    model->nodes[2]->health.log_applied--;
    assert_shows_at(scene, 120, 35, "APPLIED");
    model->nodes[0]->health.tasks.running = 2;
    assert_shows_at(scene, 120, 35, "tasks 2 running  ");
    fixture_answer_drone(model, 2, 0, 7, 0);
    assert_shows_at(scene, 120, 35, "ENDED");
    assert_shows_at(scene, 120, 35, "2 idle, waiting for programs: d1 d3");
}

TEST(the_logs_stay_when_the_screen_grows)
{
    struct model *model = unused_model(scene);
    snprintf(model->nodes[0]->report.log_terms, sizeof model->nodes[0]->report.log_terms, "3:1");
    for (model->load.rate = 0; model->load.rate <= LOAD_LIGHT; model->load.rate += LOAD_LIGHT)
        for (int rows = 35; rows <= 60; rows++)
            assert_shows_at(scene, 120, rows, "RAFT LOG");
}

TEST(only_the_queen_that_is_cut_off_has_a_note_about_its_links)
{
    cut_off(unused_model(scene), 3);
    assert_shows_at(scene, 120, 35, "q3 is cut off from the leader");
    assert_shows_at(scene, 120, 35, "cut off from 4 queens");
    assert_int_equal(count_shown(scene, "cut off from"), 2);
    scene->ui.is_print_out = true;
    assert_shows_at(scene, 240, 35, "no link to q1,q2,q4,q5");
}

TEST(the_note_of_a_partition_is_one_phrase_that_fits)
{
    cut_off(calm_model(scene, 5, 0), 3);
    assert_shows_at(scene, 120, 35, "cut off from all  ");
    for (int queens = 5; queens <= 15; queens += 10) {
        struct model *model = calm_model(scene, queens, 0);
        for (int far = 3; far < queens; far++) {
            snprintf(model->nodes[far]->health.reason, sizeof model->nodes[far]->health.reason,
                     "no contact with a quorum");
            for (int near = 1; near <= 3; near++)
                fixture_cut_link(model->nodes[far], near);
        }
        assert_shows_at(scene, 120, 35, "cut off from q1, q2, q3 ");
        for (int columns = UI_PANELS_COLUMNS_MIN; columns <= 200; columns++) {
            const char *screen = screen_text(scene, columns, 35, false), *row = strstr(screen, "! q5 ");
            assert_non_null(row);
            size_t length = strcspn(row, "\n");
            if (memchr(row, '>', length) || (strstr(screen, "NOTE") && !memmem(row, length, "cut off", 7)))
                fail_msg("the note is not whole at %d columns:\n%s", columns, screen);
        }
    }
}

/* With twelve queens, "q1" is also the beginning of three other names. */
TEST(no_text_ends_in_the_middle_of_a_name_at_any_width)
{
    struct model *model = calm_model(scene, 12, 2);
    int cut_texts = 0;
    cut_off(model, 2);
    fixture_answer_drone(model, 1, 8, 0, 0);
    model_take_event(model, EVENT_INFO, "the links to q10, q11, q12, d1 and d2 of %s were cut by somebody",
                     "queen-1.example.org:8080, queen-2.example.org:8080 and queen-3.example.org:8080");
    for (int columns = UI_PANELS_COLUMNS_MIN; columns <= 260; columns++) {
        for (int rows = 12; rows <= 60; rows += 12) {
            const char *screen = screen_text(scene, columns, rows, false);
            for (const char *sign = screen; (sign = strchr(sign + 1, '>'));) {
                cut_texts += sign[-1] == ' ';
                if (isalnum((unsigned char)sign[-1]))
                    fail_msg("a word is cut at %dx%d:\n%s", columns, rows, screen);
            }
        }
    }
    assert_true(cut_texts > 100);
}

TEST(a_text_field_shows_the_word_that_is_being_typed)
{
    press(scene, "Sone two-two-two-two-two-two-two-two-two-two-two-two-two-two-two-two-two-two-two");
    press_key(scene, KEYS_HOME);
    assert_shows(scene, "one two-two-two");
}
