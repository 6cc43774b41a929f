/* The screen: compared with the approved ones in tests/screen/, searched for overlaps in every size, and
 * its parts. After a wanted change, HIVE_WRITE_SCREENS=1 build/unit/hivetop/screen_test writes the
 * approved screens again, from the project's root. */
#include "hivetop/model/format.h"
#include "hivetop/views/view.h"
#include "unit/hivetop/fixture.h"

/* ---- approved screens ---- */

TEST(a_troubled_cluster_shows_every_state)
{
    troubled_model(scene);
    press(scene, "jj");
    compare_screens(scene, "troubled");
    press(scene, "K");
    compare_screens(scene, "dialog");
    press(scene, "\033\r");
    compare_screen(scene, "details", 160, 45, false);
    compare_screen(scene, "details", 80, 24, false);
    compare_screen(scene, "details", 40, 10, false);
    press(scene, "G");
    compare_screen(scene, "details-drone", 80, 24, false);
    press(scene, "\r");
    compare_screens(scene, "last-drone");
}

TEST(the_time_and_output_without_a_terminal_show)
{
    troubled_model(scene);
    scene->ui.is_print_out = true;
    compare_screen(scene, "print-out", 80, 24, false);
    scene->ui.is_print_out = false;
    scene->ui.moment.is_frozen = true;
    scene->ui.moment.shown_ms = FIXTURE_UNIX_MS - 30000;
    scene->ui.moment.live_ms = FIXTURE_UNIX_MS;
    model_set_time(&scene->model, FIXTURE_NOW_MS, scene->ui.moment.shown_ms);
    compare_screen(scene, "past", 80, 24, false);
}

TEST(a_safety_violation_has_a_line_of_its_own)
{
    struct checks *checks = &troubled_model(scene)->checks;
    checks->finding_count = 1;
    checks->findings[0].time_ms = FIXTURE_UNIX_MS - 3000;
    snprintf(checks->findings[0].text, CHECKS_TEXT_BYTES, "two leaders in term 14: q3 and q4");
    compare_screens(scene, "broken");
}

TEST(rows_are_sorted_found_and_marked)
{
    troubled_model(scene);
    scene->ui.lists.sort = SORT_COMMIT;
    scene->ui.lists.is_sort_reversed = true;
    press(scene, "j  k");
    snprintf(scene->ui.lists.find, sizeof scene->ui.lists.find, "q5");
    compare_screen(scene, "sorted", 80, 24, false);
}

TEST(help_text_fields_and_menus_look_as_approved)
{
    press(scene, "?");
    compare_screens(scene, "help");
    press(scene, "\033Sprint this and that, and then some more of it");
    compare_screen(scene, "input", 80, 24, false);
    compare_screen(scene, "input", 40, 10, false);
    compare_screen(scene, "input", 20, 5, false);
    press(scene, "\033");
    scene->ui.status.text[0] = '\0';
    snprintf(scene->ui.rights.own_cluster, sizeof scene->ui.rights.own_cluster, "hive-a");
    press(scene, "q");
    compare_screen(scene, "leave", 80, 24, false);
    compare_screen(scene, "leave", 40, 10, false);
    compare_screen(scene, "leave", 20, 5, false);
}

TEST(many_nodes_scroll_and_unknown_ones_show)
{
    calm_model(scene, 30, 60);
    press(scene, "jjjjjjjjjjjjjjjjjjjj");
    compare_screen(scene, "many", 80, 24, false);
    compare_screen(scene, "many", 60, 15, false);
    struct model *model = empty_model(scene);
    reset_ui(scene, 500);
    model_add(model, HIVE_ROLE_QUEEN, "10.1.2.3:8080");
    model_add(model, HIVE_ROLE_QUEEN, "queen.example.org:8080");
    model_take_failure(model, model->nodes[0], -ECONNREFUSED, "connection refused");
    compare_screen(scene, "nobody", 80, 24, false);
    compare_screen(scene, "nobody", 40, 10, false);
}

/* Ages, the order of events, elections and the majority are the same as with correct clocks. */
TEST(wrong_clocks_of_nodes_change_nothing)
{
    static const int64_t clocks_ms[] = {2000, -2000, 60000, -3600000};
    for (size_t i = 0; i < LENGTH(clocks_ms); i++) {
        fixture_clock_ms = clocks_ms[i];
        troubled_model(scene);
        reset_ui(scene, 500);
        press(scene, "jj");
        compare_screen(scene, "troubled", 160, 50, false);
        press(scene, "\r");
        compare_screen(scene, "details", 160, 45, false);
    }
    fixture_clock_ms = 0;
}

TEST(unicode_is_used_if_the_locale_has_it)
{
    if (!setlocale(LC_CTYPE, "C.UTF-8"))
        SKIP("needs the locale C.UTF-8");
    troubled_model(scene);
    compare_screen(scene, "unicode", 80, 24, true);
    compare_screen(scene, "unicode", 160, 45, true);
    setlocale(LC_CTYPE, "C");
}

/* ---- what the screen says ---- */

TEST(the_header_shows_the_time_and_old_values)
{
    calm_model(scene, 3, 1);
    assert_shows(scene, "LIVE 500ms");
    scene->ui.moment.shown_ms = FIXTURE_UNIX_MS;
    assert_shows(scene, "PAST 14:13:20");
    scene->ui.moment.is_frozen = true;
    assert_shows(scene, "FROZEN 14:13:20");
    assert_shows(scene, "t3 14:13:20\n"); /* instead of "now" */
    reset_ui(scene, 1000);
    for (int i = 0; i < 3; i++)
        fixture_fail(&scene->model, scene->model.nodes[i]->name, -ECONNREFUSED);
    assert_shows(scene, "no leader, term ~3   commit ~20");
    assert_shows_at(scene, 39, 24, "NO WRITES   0/3   ~t3");
}

static void set_faults(struct node *node, const struct hive_fault *faults, size_t count)
{
    node->health.faults = hive_calloc(count, sizeof *faults);
    node->health.fault_count = count;
    memcpy(node->health.faults, faults, count * sizeof *faults);
}

TEST(notes_show_anything_unusual)
{
    struct node **nodes = calm_model(scene, 5, 1)->nodes;
    static const struct hive_fault faults[] = {{.to = "127.0.0.1:8081", .cut = true},
                                               {.to = "127.0.0.1:8082", .delay_ms = 50, .loss_percent = 10},
                                               {.to = "127.0.0.1:8083", .cut = true}};
    set_faults(nodes[0], faults, LENGTH(faults));
    snprintf(nodes[0]->health.peers[2].kind, sizeof nodes[0]->health.peers[2].kind, "joining");
    snprintf(nodes[1]->health.reason, sizeof nodes[1]->health.reason, "disk stalled");
    snprintf(nodes[2]->health.standing, sizeof nodes[2]->health.standing, "removed");
    nodes[4]->health.ready = false;
    static const char *const notes[] = {"disk stalled", "removed", "joining", "not ready"};
    for (size_t i = 0; i < LENGTH(notes); i++)
        assert_shows_at(scene, 360, 24, notes[i]);
    set_faults(nodes[1], faults + 2, 1);
    assert_shows_at(scene, 240, 24, " cut off from q1, q4; disk stalled"); /* the cause first */
    scene->ui.is_print_out = true;
    assert_shows_at(scene, 360, 24, "no link to q2,q4 delay q3 50ms lose q3 10%");
}

TEST(the_usual_notes_are_never_cut)
{
    troubled_model(scene);
    for (int columns = 80; columns <= 120; columns++) {
        if (strstr(screen_text(scene, columns, 30, false), "NOTE"))
            assert_shows_at(scene, columns, 30, "paused by you  ");
    }
}

TEST(a_removed_queen_is_no_learner)
{
    struct node *node = calm_model(scene, 5, 1)->nodes[2];
    node->health.raft_state = HIVE_RAFT_LEARNER;
    assert_string_equal(summary_role(node), "learner");
    snprintf(node->health.standing, sizeof node->health.standing, "removed");
    assert_string_equal(summary_role(node), "removed");
    assert_string_equal(hive_health_role(&node->health), "REMOVED");
}

TEST(focus_order_and_marks_show_without_colour)
{
    calm_model(scene, 5, 2);
    assert_shows(scene, "\n= QUEENS ");
    assert_shows(scene, "\n- DRONES ");
    scene->ui.selection.panel = UI_PANEL_DRONES;
    assert_shows(scene, "\n- QUEENS ");
    assert_shows(scene, "\n= DRONES ");
    scene->ui.selection.panel = UI_PANEL_EVENTS;
    assert_shows(scene, "\n= WHAT HAPPENED =");
    scene->ui.lists.sort = SORT_COMMIT;
    assert_shows(scene, " COMMIT^BEHIND");
    scene->ui.lists.sort = SORT_DONE;
    assert_shows(scene, "ENDEDvFAILED");
    snprintf(scene->ui.selection.marked[0], HIVE_ADDRESS_BYTES, "%s", scene->model.nodes[1]->address);
    assert_shows(scene, " +q2 ");
}

/* ---- every size ---- */

/* Draws every height and every width, and one of `step` combinations. */
static void sweep(struct scene *scene, int step, bool is_unicode)
{
    for (int rows = 5; rows <= 60; rows++) {
        for (int columns = 20 + rows % step; columns <= 200; columns += step) {
            struct cells cells;
            int selected = 0;
            render(&scene->model, &scene->ui, columns, rows, is_unicode, &cells);
            check_cells(&cells, columns, rows);
            while (selected < rows && !cells_at(&cells, 0, selected)->is_marked)
                selected++;
            bool has_panels = columns >= UI_PANELS_COLUMNS_MIN && rows >= UI_PANELS_ROWS_MIN;
            if (mode_of(scene) == NO_OVERLAY && !ui_shows(&scene->ui, SHOWS_ALL_EVENTS) &&
                has_panels != (selected < rows))
                fail_msg("at %dx%d, the selected node is %s", columns, rows, has_panels ? "hidden" : "shown");
            cells_finish(&cells);
        }
    }
}

TEST(nothing_overlaps_whatever_is_open)
{
    static const char *const scripts[] = {"",  "G",  "?", "?jjjjjjjjjjjj",        "jjK", "jjjP",
                                          "R", "\r", "e", "Ssome text to submit", "+",   "c"};
    for (size_t i = 0; i < LENGTH(scripts); i++) {
        troubled_model(scene);
        reset_ui(scene, 500);
        press(scene, scripts[i]);
        sweep(scene, i < 2 ? 7 : 47, false);
        scene->model.checks.finding_count = CHECKS_FINDINGS;
        for (size_t k = 0; k < CHECKS_FINDINGS; k++)
            memset(scene->model.checks.findings[k].text, k % 2 ? 'x' : ' ', CHECKS_TEXT_BYTES - 1);
        sweep(scene, 47, false);
    }
}

TEST(nothing_overlaps_with_many_nodes_long_names_and_large_numbers)
{
    struct model *model = calm_model(scene, 40, 1000);
    press(scene, "jjjjjjjj");
    sweep(scene, 53, false);
    ui_select(&scene->ui, model->nodes[777]);
    ui_open(&scene->ui, &details_screen);
    snprintf(scene->ui.lists.find, sizeof scene->ui.lists.find, "d77");
    sweep(scene, 53, false);

    model = empty_model(scene);
    reset_ui(scene, 500);
    model_add(model, HIVE_ROLE_QUEEN, "a-very-long-name-of-a-machine-indeed.of.some.example.org:65535");
    model_add(model, HIVE_ROLE_QUEEN, "[2001:db8:1234:5678:9abc:def0:1234:5678]:65535");
    model_add(model, HIVE_ROLE_DRONE, "short:1");
    model_take_failure(model, model->nodes[0], -EIO, "a reason with more words than any column could hold");
    sweep(scene, 11, false);

    model = calm_model(scene, 3, 2);
    for (size_t i = 0; i < model->node_count; i++) {
        struct node *node = model->nodes[i];
        node->health.term = node->health.log_last = node->health.log_commit = UINT64_MAX;
        node->health.log_applied = UINT64_MAX;
        node->health.done = node->health.failed = INT64_MAX;
        node->health.capacity = node->health.running = INT32_MAX;
        node->round_trip_us = INT64_MAX;
        node->answered_ms = 0;
    }
    model_set_time(model, INT64_MAX / 2, FIXTURE_UNIX_MS);
    sweep(scene, 11, false);
    model_take_failure(model, model->nodes[1], -ETIMEDOUT, "timed out");
    sweep(scene, 11, false);
}

TEST(wide_characters_are_never_cut)
{
    static const char *const names[] = {"\u8702", "\u8702\u306e\u5de3",
                                        "q\u8702\u306e\u5de3\u306e\u5973\u738b", "e\u0301clair", "\xff\xfe"};
    struct model *model = calm_model(scene, 5, 5);
    if (!setlocale(LC_CTYPE, "C.UTF-8"))
        SKIP("needs the locale C.UTF-8");
    press(scene, "j kk\r");
    snprintf(scene->ui.lists.find, sizeof scene->ui.lists.find, "\u8702");
    for (size_t i = 0; i < model->node_count; i++)
        snprintf(model->nodes[i]->name, sizeof model->nodes[i]->name, "%s", names[i % 5]);
    snprintf(model->nodes[0]->health.reason, sizeof model->nodes[0]->health.reason,
             "\u3042\u3044\u3046 \u3048\u304a\u3042\u3044\u3046\u3048\u304a\u3042\u3044\u3046\u3048\u304a");
    sweep(scene, 3, true);
    setlocale(LC_CTYPE, "C");
}

TEST(an_empty_model_can_be_shown)
{
    empty_model(scene);
    press(scene, "jkgGKPR");
    for (int rows = 0; rows <= 30; rows++) {
        for (int columns = 0; columns <= 100; columns++) {
            struct cells cells;
            render(&scene->model, &scene->ui, columns, rows, false, &cells);
            check_cells(&cells, columns, rows);
            cells_finish(&cells);
        }
    }
}

/* ---- the places of panels ---- */

static void occupy(char *grid, int columns, int rows, const struct area *area, char panel)
{
    assert_true(area->rows <= 0 || area->columns <= 0 ||
                (area->row >= 0 && area->row + area->rows <= rows && area->column >= 0 &&
                 area->column + area->columns <= columns));
    for (int row = area->row; row < area->row + area->rows; row++) {
        for (int column = area->column; column < area->column + area->columns; column++) {
            char *cell = &grid[row * columns + column];
            if (*cell)
                fail_msg("panels %c and %c overlap at %dx%d", *cell, panel, columns, rows);
            *cell = panel;
        }
    }
}

TEST(panels_never_overlap)
{
    static const int widths[] = {39, 40, 119, 120, 200}, counts[] = {0, 5, 60};
    static char grid[200 * 60];
    for (int i = 0; i < 56 * 5 * 9 * 64; i++) {
        int rows = 5 + i % 56, columns = widths[i / 56 % 5];
        unsigned flags = (unsigned)i / 2520;
        struct panels_content content = {.queens = counts[i / 280 % 3],
                                         .drones = counts[i / 840 % 3],
                                         .drones_first = flags & 1,
                                         .has_footer = flags & 2,
                                         .has_details = flags & 4,
                                         .has_all_events = flags & 8,
                                         .has_messages = flags & 16,
                                         .has_tasks = flags & 32,
                                         .has_commits = i % 11 < 6,
                                         .has_cluster = true,
                                         .idle_drones = counts[i / 840 % 3] * (i % 13) / 12,
                                         .election_rows = i % 17 * 2,
                                         .election_rows_min = i % 17,
                                         .is_election_new = i % 19 < 9};
        struct panels panels;
        panels_make(columns, rows, &content, &panels);
        const struct area *areas[] = {&panels.header,   &panels.alert,   &panels.queens,   &panels.drones,
                                      &panels.events,   &panels.details, &panels.commits,  &panels.footer,
                                      &panels.messages, &panels.tasks,   &panels.election, &panels.cluster};
        memset(grid, 0, (size_t)(columns * rows));
        for (int k = 0; k < (int)LENGTH(areas); k++)
            occupy(grid, columns, rows, areas[k], (char)('a' + k));
        assert_int_equal(panels.header.rows, 1);
        assert_true(panels.is_line || panels.footer.rows == content.has_footer);
        assert_true(panels.is_line || panels.alert.rows == 1);
    }
}

TEST(small_screens_lose_the_least_important_panels)
{
    static const struct {
        int columns, rows;
        bool drones_first, has_details;
        const char *panels; /* queens, drones, events, commits, Details */
    } cases[] = {
        {80, 24, false, false, "qde"},   {80, 15, false, false, "qde"}, {80, 12, false, false, "qd"},
        {80, 10, false, false, "q"},     {80, 7, false, false, ""},     {39, 24, false, false, ""},
        {80, 9, true, false, "qd"},      {80, 24, true, true, "qdD"},   {80, 20, false, true, "qD"},
        {120, 24, false, false, "qdec"}, {160, 12, false, false, "qd"}, {120, 40, false, true, "qdecD"}};
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct panels_content content = {.queens = 5,
                                         .drones = 3,
                                         .has_footer = true,
                                         .has_commits = true,
                                         .drones_first = cases[i].drones_first,
                                         .has_details = cases[i].has_details};
        struct panels panels;
        char text[8];
        panels_make(cases[i].columns, cases[i].rows, &content, &panels);
        snprintf(text, sizeof text, "%s%s%s%s%s", panels.queens.rows ? "q" : "",
                 panels.drones.rows ? "d" : "", panels.events.rows ? "e" : "", panels.commits.rows ? "c" : "",
                 panels.details.rows ? "D" : "");
        assert_string_equal(text, cases[i].panels);
    }
    struct panels_content crowd = {.queens = 60, .drones = 4000, .has_footer = true};
    for (int rows = 24; rows <= 60; rows++) { /* every panel keeps some rows */
        struct panels panels;
        panels_make(rows % 2 ? 80 : 160, rows, &crowd, &panels);
        assert_in_range(panels.queens.rows, 5, rows);
        assert_in_range(panels.drones.rows, 5, rows);
        assert_in_range(panels.events.rows, 4, rows);
    }
    struct panels panels;
    struct panels_content full = {.queens = 5, .drones = 45, .has_footer = true, .has_tasks = true};
    panels_make(120, 40, &full, &panels); /* a heading and some rows each */
    assert_in_range(panels.events.rows, 6, 16);
    assert_in_range(panels.tasks.rows, 6, 16);
}

TEST(round_trips_get_a_column_only_if_they_are_usually_long)
{
    struct node *node = fixture_node(&scene->model, "q2");
    node->round_trip_us = 99000;
    assert_null(strstr(screen_text(scene, 120, 40, false), "RTT"));
    node->usual_trip_us = 80000;
    assert_shows_at(scene, 120, 40, "80ms");
}

/* Whatever happens to the nodes, panels and rows stay where they are. */
TEST(nothing_moves)
{
    static const int sizes[][2] = {{80, 24}, {120, 40}, {200, 60}};
    for (size_t i = 0; i < LENGTH(sizes); i++) {
        struct model *model = calm_model(scene, 5, 4);
        char *places[2][60] = {{0}};
        for (int k = 0; k < 2; k++) {
            struct cells cells;
            render(&scene->model, &scene->ui, sizes[i][0], sizes[i][1], false, &cells);
            for (int row = 0; row < sizes[i][1]; row++) {
                char name[3] = {(char)cells_at(&cells, 3, row)->rune, (char)cells_at(&cells, 4, row)->rune,
                                0};
                places[k][row] = hive_strdup(cells_at(&cells, 2, row)->rune == L' ' ? name : "");
            }
            cells_finish(&cells);
            for (size_t at = 0; k == 0 && at < model->node_count; at += 2)
                model_take_failure(model, model->nodes[at], -ECONNREFUSED, "connection refused");
        }
        for (int row = 0; row < sizes[i][1]; row++) {
            char first = places[0][row][0];
            if (row >= 2 && (first == 'q' || first == 'd') && places[0][row][1] < 'a')
                assert_string_equal(places[0][row], places[1][row]);
            free(places[0][row]);
            free(places[1][row]);
        }
    }
}

TEST(tables_drop_columns)
{
    static const struct column columns[] = {{"A", 5, 9, 0, false, SORT_COUNT, NULL},
                                            {"B", 4, 4, 2, true, SORT_COUNT, NULL},
                                            {"C", 6, 100, 1, false, SORT_COUNT, NULL},
                                            {0}};
    struct place places[TABLE_COLUMNS];
    for (int width = 0; width <= 150; width++) {
        table_fit(columns, width, places);
        for (int i = 0, end = -1; i < 3; i++) {
            assert_true(!places[i].width ||
                        (places[i].start > end && places[i].start + places[i].width <= width));
            end = places[i].width ? places[i].start + places[i].width : end;
        }
        assert_int_equal(places[0].width > 0, width > 0);
        assert_int_equal(places[1].width > 0, width >= 5 + 1 + 4 + 1 + 6);
        assert_int_equal(places[2].width > 0, width >= 5 + 1 + 6);
    }
    assert_int_equal(places[0].width, 9);
    assert_int_equal(places[2].width, 100);
}

TEST(lists_scroll_no_further_than_necessary)
{
    static const struct {
        uint64_t selected;
        int at, count, height, first;
    } steps[] = {
        {0, 0, 9, 4, 0},  {5, 3, 9, 4, 0}, {6, 4, 9, 4, 1},  {7, 2, 9, 4, 1},
        {8, 0, 9, 4, 0},  {9, 5, 9, 4, 2}, {9, 6, 10, 4, 3}, /* another item was inserted above */
        {9, 6, 10, 2, 5},                                    /* the screen has become smaller, and larger */
        {9, 6, 10, 8, 2}, {9, 1, 4, 8, 0}, {0, 0, 0, 8, 0},
    };
    struct scroll scroll = {0};
    for (size_t i = 0; i < LENGTH(steps); i++) {
        ui_scroll(&scroll, steps[i].selected, steps[i].at, steps[i].count, steps[i].height);
        assert_int_equal(scroll.first, steps[i].first);
    }
}

/* ---- cells and numbers ---- */

static void assert_line(struct cells *cells, const char *wanted)
{
    struct hive_buffer text = {0};
    cells_print(cells, &text);
    assert_string_equal(text.data, wanted);
    hive_buffer_finish(&text);
    cells_finish(cells);
}

TEST(text_stays_in_its_field_without_control_characters)
{
    struct cells cells;
    cells_init(&cells, 20, 1, false);
    assert_int_equal(cells_put(&cells, 0, 0, 5, STYLE_NORMAL, "12345"), 5);
    assert_int_equal(cells_put(&cells, 6, 0, 5, STYLE_NORMAL, "123456"), 5);
    assert_int_equal(cells_put_right(&cells, 12, 0, 5, STYLE_NORMAL, "12"), 5);
    assert_int_equal(cells_put(&cells, 18, 0, 5, STYLE_NORMAL, "abcde"), 5); /* beyond the grid */
    assert_int_equal(cells_put(&cells, 0, 0, 0, STYLE_NORMAL, "x"), 0);
    assert_int_equal(cells_put(&cells, 0, 7, 5, STYLE_NORMAL, "x"), 1);
    assert_line(&cells, "12345 1234>    12 ab\n");
    cells_init(&cells, 40, 1, false);
    cells_put(&cells, 0, 0, 40, STYLE_NORMAL,
              "a\033[2Jb\r\nc\td\x7f"
              "e\xff\xc3g");
    assert_line(&cells, "a?[2Jb? c d?e??g\n");
    if (!setlocale(LC_CTYPE, "C.UTF-8"))
        SKIP("needs the locale C.UTF-8");
    cells_init(&cells, 10, 1, true);
    assert_int_equal(cells_width("\xe8\x9c\x82x"), 3);
    assert_int_equal(cells_put(&cells, 0, 0, 4, STYLE_NORMAL, "\xe8\x9c\x82\xe8\x9c\x82\xe8\x9c\x82"), 3);
    cells_wipe(&cells, (struct area){1, 0, 1, 1}, STYLE_DIALOG); /* with the other half */
    assert_line(&cells, "  >\n");
    setlocale(LC_CTYPE, "C");
}

TEST(numbers_fit_into_their_columns)
{
    static const struct {
        int64_t ms;
        const char *text;
    } ages[] = {{-1, "-"},          {0, "0s"},         {999, "0s"},        {1000, "1s"},
                {59999, "59s"},     {60000, "1m"},     {3599999, "59m"},   {3600000, "1h"},
                {172799999, "47h"}, {172800000, "2d"}, {8553600000, "99d"}},
      trips[] = {{0, "0.0ms"},      {840, "0.8ms"},    {9949, "9.9ms"},  {9950, "10ms"},
                 {374600, "375ms"}, {999499, "999ms"}, {999500, "1.0s"}, {1500000, "1.5s"}};
    static const struct {
        uint64_t count;
        const char *prefix;
        int width;
        const char *text;
    } counts[] = {{123456, "", 6, "123456"},     {123456, "~", 6, "~123k"},  {1234567, "", 6, "1234k"},
                  {UINT64_MAX, "", 6, "18446P"}, {UINT64_MAX, "", 3, "18E"}, {0, "~", 2, "~0"}};
    char text[FORMAT_BYTES];
    for (size_t i = 0; i < LENGTH(ages); i++) {
        format_age(ages[i].ms, text);
        assert_string_equal(text, ages[i].text);
    }
    for (size_t i = 0; i < LENGTH(trips); i++) {
        format_round_trip(trips[i].ms, text);
        assert_string_equal(text, trips[i].text);
    }
    for (size_t i = 0; i < LENGTH(counts); i++) {
        format_count(counts[i].count, counts[i].prefix, counts[i].width, text);
        assert_string_equal(text, counts[i].text);
    }
}

TEST(intervals_are_in_seconds_unless_they_have_a_unit)
{
    static const struct {
        const char *text;
        int64_t ms; /* 0: refused */
    } cases[] = {{"2", 2000},   {"0.5", 500}, {"500ms", 500}, {"1.5s", 1500}, {"1m", 60000}, {"0.1", 100},
                 {"60", 60000}, {"61", 0},    {"99ms", 0},    {"0", 0},       {"-1", 0},     {"", 0},
                 {"ms", 0},     {"1h", 0},    {"nan", 0},     {"inf", 0},     {"1 s", 1000}, {"2m", 0}};
    for (size_t i = 0; i < LENGTH(cases); i++) {
        int64_t ms = 0;
        struct hive_error error = {0};
        assert_int_equal(interval_parse(cases[i].text, &ms, &error) == 0, cases[i].ms != 0);
        assert_int_equal(ms, cases[i].ms);
        assert_int_equal(error.message[0] == '\0', cases[i].ms != 0);
    }
}
