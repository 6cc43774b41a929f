/* The keys in the last row, and the notices above them. The approved screens leave the keys out, so a changed
 * key changes only this file. */
#include "unit/hivetop/fixture.h"

#define KEYS_AT_80 "\nK kill  R restart  P pause  v election  l logs  t tasks  b keys   ? help  q quit\n"

TEST(kill_restart_help_and_quit_are_there_at_every_width)
{
    calm_model(scene, 3, 1);
    assert_shows(scene, KEYS_AT_80);
    for (int columns = UI_PANELS_COLUMNS_MIN; columns <= 200; columns++) {
        assert_shows_at(scene, columns, 10, "\nK kill  R restart ");
        assert_shows_at(scene, columns, 10, " ? help  q quit\n");
    }
    press(scene, "e");
    assert_shows(scene, " ? help  q back\n");
    assert_shows(scene, "\nK kill  R restart  Enter why");
    press(scene, "e");
    scene->ui.moment.is_frozen = true;
    assert_shows(scene, "\nK kill  R restart  0 now  [ ] step  { } election  z go on");
}

TEST(a_notice_is_whole_and_leaves_the_keys)
{
    calm_model(scene, 3, 1);
    ui_set_status(&scene->ui, &scene->model, EVENT_INFO, "%070d and then the advice", 1);
    assert_shows(scene, "01 and then\n the advice" KEYS_AT_80);
}

TEST(a_failure_stays_until_a_key_is_pressed)
{
    calm_model(scene, 3, 1);
    ui_set_status(&scene->ui, &scene->model, EVENT_BAD, "q1 was not killed");
    scene->model.now_ms += UI_STATUS_SHOW_MS + 1;
    assert_shows(scene, "q1 was not killed");
    press(scene, "j");
    assert_false(ui_has_status(&scene->ui, &scene->model));
}

TEST(the_first_page_of_the_help_has_quit)
{
    calm_model(scene, 3, 1);
    press(scene, "?");
    assert_shows(scene, "then quit");
}
