/* Keys: recognizing them, the table, selection, search, sort order, panels and text fields. */
#include <ctype.h>

#include "hivetop/terminal/keyboard.h"
#include "hivetop/ui/messages.h"
#include "hivetop/ui/task_poller.h"
#include "unit/hivetop/fixture.h"

/* ---- recognizing keys ---- */

#define KEYS_BYTES 512

static int64_t now_ms;

/* Appends the keys that were recognized: characters as they are, others as <name>. */
static void append_keys(struct keyboard *keyboard, char keys[KEYS_BYTES])
{
    for (int key; (key = keyboard_next(keyboard)) != KEYS_NONE;) {
        char text[] = {'<', 'a', 'l', 't', '>', (char)key, '\0'};
        size_t used = strlen(keys);
        snprintf(keys + used, KEYS_BYTES - used, "%s",
                 key == KEYS_ESCAPE  ? "<esc>"
                 : key == KEYS_UP    ? "<up>"
                 : key == KEYS_PASTE ? "<paste>"
                 : key >= KEYS_ALT   ? text
                                     : text + 5);
    }
}

/* The keys of `text`, which arrives at once. "|" is a moment without input, "~~" more than a second, and
 * \x01 the key Up, which ncurses recognizes. */
static const char *keys_of(struct keyboard *keyboard, const char *text)
{
    static char keys[KEYS_BYTES];
    keys[0] = '\0';
    for (const char *at = text; *at; at++) {
        if (strncmp(at, "~~", 2) == 0) {
            now_ms += 1100;
            at++;
        } else {
            now_ms += *at == '|' ? 30 : 0;
            keyboard_take(keyboard, *at == '|' ? KEYS_NONE : *at == 1 ? KEYS_UP : (unsigned char)*at, now_ms);
        }
        append_keys(keyboard, keys);
    }
    keyboard_take(keyboard, KEYS_NONE, now_ms += 30);
    append_keys(keyboard, keys);
    return keys;
}

TEST(letters_of_unknown_sequences_are_no_keys)
{
    static const char *const sequences[] = {
        "\033[I",
        "\033[O", /* focus */
        "\033[24;80R",
        "\033[?62;4c", /* reports */
        "\033[1;2P",
        "\033[1;5S",
        "\033OP",
        "\033O2R", /* keys of other terminals */
        "\033]11;rgb:KKKK/yyyy/0000\033\\",
        "\033]0;Ky\a",
        "\033P1$rKy\033\\", /* strings */
        "\033[M Ky",
        "\033[[A", /* old mouse, Linux console */
        "\033[|A",
        "\033[1|;2|P", /* in parts */
    };
    for (size_t i = 0; i < LENGTH(sequences); i++) {
        struct keyboard keyboard = {0};
        assert_string_equal(keys_of(&keyboard, sequences[i]), "");
        assert_string_equal(keys_of(&keyboard, "~~K"), "K");
    }
}

TEST(pressed_keys_and_pasted_text_are_recognized)
{
    static const struct {
        const char *text, *keys, *paste;
    } cases[] = {
        {"jK", "jK", ""},
        {"\033", "<esc>", ""},
        {"\033\033", "<esc><esc>", ""},
        {"\033|q", "<esc>q", ""},
        {"\033q", "<alt>q", ""}, /* or both in quick succession */
        {"\033P", "<esc>P", ""},
        {"\033|[A", "<esc>", ""},    /* an arrow key whose first byte arrived alone */
        {"\033|[|A", "<esc>[A", ""}, /* three keys */
        {"\033|~~[A", "<esc>[A", ""},
        {"\033[\001K", "<up>K", ""},
        {"\033\001", "<esc><up>", ""},
        {"\033]0;no end~~K", "K", ""},
        {"\033[200~Kyoto\033[201~", "<paste>", "Kyoto"},
        {"\033[200~\n two\r\nlines\t\n\033[201~j", "<paste>j", "\n two\r\nlines\t\n"},
        {"\033[200~a\x03\x7f\x1b[31mb\001c\033[201~", "<paste>", "a\x03\x7f\033b\033c"},
        {"\033[|200~Ky|oto\033|[201~", "<paste>", "Kyoto"},
        {"\033[200~\033[201~", "<paste>", ""},
        {"\033[200~no end~~q", "<paste>q", "no end"},
    };
    struct keyboard keyboard = {0};
    for (size_t i = 0; i < LENGTH(cases); i++) {
        keyboard = (struct keyboard){0};
        assert_string_equal(keys_of(&keyboard, cases[i].text), cases[i].keys);
        assert_string_equal(keyboard.paste, cases[i].paste);
    }
    keys_of(&keyboard, "\033[200~"); /* a long text is cut between two characters */
    for (int i = 0; i < KEYBOARD_PASTE_BYTES; i++)
        keyboard_take(&keyboard, 0x20ac, now_ms);
    assert_string_equal(keys_of(&keyboard, "\033[201~"), "<paste>");
    assert_int_equal(strlen(keyboard.paste), (KEYBOARD_PASTE_BYTES - 1) / 3 * 3);
}

TEST(only_clicks_and_the_wheel_are_taken_from_mouse_reports)
{
    static const struct {
        const char *text;
        struct keyboard_mouse mouse;
    } cases[] = {
        {"\033[<0;300;250M", {true, 299, 249, 0}},
        {"\033[<64;1;1M", {true, 0, 0, -1}},
        {"\033[<8|1;2|;3M", {true, 1, 2, 1}}, /* with Ctrl, and in parts */
        {"\033[<0;3;4m", {0}},
        {"\033[<2;3;4M", {0}},
        {"\033[<32;3;4M", {0}},
        {"\033[<0;0;-4M", {0}},
        {"\033[<0;3M", {0}},
        {"\033[<0;3;44444444444444444444444444444444444444444M", {0}},
    };
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct keyboard keyboard = {0};
        assert_int_equal(strlen(keys_of(&keyboard, cases[i].text)), cases[i].mouse.is_reported);
        assert_int_equal(keyboard.mouse.is_reported, cases[i].mouse.is_reported);
        assert_int_equal(keyboard.mouse.column, cases[i].mouse.column);
        assert_int_equal(keyboard.mouse.row, cases[i].mouse.row);
        assert_int_equal(keyboard.mouse.wheel, cases[i].mouse.wheel);
    }
    assert_string_equal(keys_of(&(struct keyboard){0}, "\033[200~\033[<0;3;4M\033[201~"), "<paste>");
}

TEST(the_terminal_reports_its_background)
{
    static const struct {
        const char *text;
        bool is_light;
    } cases[] = {{"\033]11;rgb:1010/1010/1010\033\\", false},
                 {"\033]11;rgb:fdfd/f6f6/e3e3\a", true},
                 {"\033]11;rgb:0/0/f\a", false},
                 {"\033]11;rgb:ff/ff/ff\a", true}};
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct keyboard keyboard = {0};
        for (const char *at = cases[i].text; *at; at++)
            keyboard_take(&keyboard, (unsigned char)*at, now_ms);
        assert_int_equal(keyboard_next(&keyboard), KEYS_BACKGROUND);
        assert_int_equal(keyboard.is_light, cases[i].is_light);
    }
}

/* ---- the table of keys ---- */

TEST(every_key_has_one_row_which_help_and_manual_show)
{
    struct help_line lines[HELP_LINES];
    struct hive_buffer manual = {0};
    int count = help_lines(&scene->ui, &scene->model, "", lines);
    help_append_manual(&manual);
    for (const struct screen *const *screen = all_screens; *screen; screen++) {
        for (const struct key *key = (*screen)->keys; key->act; key++) {
            if (!key->help)
                continue;
            assert_in_range(strlen(key->name), 1, 9); /* the width of the column */
            assert_non_null(strstr(manual.data, key->help));
            if ((key->applies && !key->applies(&scene->ui)) || !hive_system_has(hive_systems[0], key->needs))
                continue;
            for (size_t i = 0; i < 4 && key->codes[i]; i++)
                assert_ptr_equal(keys_find(&scene->ui, *screen, key->codes[i]), key);
            int at = 0;
            while (at < count && lines[at].key != key)
                at++;
            assert_true(at < count);
        }
    }
    assert_null(keys_find(&scene->ui, &overview_screen, KEYS_OTHER));
    assert_null(keys_find(&scene->ui, &overview_screen, 0));
    hive_buffer_finish(&manual);
}

/* The help has two columns from 120 columns on. */
TEST(no_line_of_the_help_is_cut_off)
{
    struct help_line lines[HELP_LINES];
    for (int i = help_lines(&scene->ui, &scene->model, "", lines); i-- > 0;) {
        if (strlen(lines[i].text) > (lines[i].key ? 49 : 59))
            fail_msg("%s", lines[i].text);
    }
}

TEST(no_lower_case_letter_changes_the_cluster)
{
    for (int key = 'a'; key <= 'z'; key++) {
        unsigned reactions = press_key(scene, key);
        for (const struct screen *const *screen = all_screens; *screen; screen++) {
            const struct key *row = keys_find(&scene->ui, *screen, key);
            assert_false(row && row->changes);
        }
        assert_int_equal(reactions & (REACTION_ACT | REACTION_SUBMIT | REACTION_CLUSTER), REACTION_NONE);
        assert_true(mode_of(scene) != IN_QUESTION && mode_of(scene) != IN_MENU);
        assert_int_equal(press(scene, mode_of(scene) == IN_PROMPT ? "a\r" : "") & REACTION_SUBMIT, 0);
        show_screen(scene, &overview_screen);
    }
}

/* The first row below the two lines at the top. */
static void expect_help_from(struct scene *scene, const char *keys, const struct help_line *line)
{
    char row[128];
    press(scene, keys);
    const char *text = strchr(strchr(screen_text(scene, 80, 7, false), '\n') + 1, '\n') + 1;
    snprintf(row, sizeof row, "%.*s", (int)strcspn(text, "\n"), text);
    assert_non_null(strstr(row, line->text));
}

TEST(the_help_scrolls_within_its_lines)
{
    struct help_line lines[HELP_LINES];
    int count = help_lines(&scene->ui, &scene->model, "", lines);
    expect_help_from(scene, "?kkk", &lines[0]);
    expect_help_from(scene, "j", &lines[1]);
    expect_help_from(scene, "Gjjjk", &lines[count - 5]);
    expect_help_from(scene, "g ", &lines[4]);
    input_mouse(&scene->ui, &scene->model, 0, -1);
    expect_help_from(scene, "", &lines[1]);
    expect_mode(scene, "x", NO_OVERLAY);
}

TEST(the_help_begins_with_the_open_screen_and_is_searched)
{
    struct help_line lines[HELP_LINES];
    for (const struct screen *const *screen = all_screens; *screen; screen++) {
        show_screen(scene, *screen);
        help_lines(&scene->ui, &scene->model, "", lines);
        assert_non_null(
            strstr(lines[0].text, *screen == &overview_screen ? "First steps" : (*screen)->title));
    }
    show_screen(scene, &overview_screen);
    press(scene, "?/sigkill");
    assert_shows(scene, "failures\n K         kill the node, as in a crash (SIGKILL)\n\n");
    expect_mode(scene, "\033", IN_HELP); /* ends the search */
    assert_shows(scene, "First steps");
}

TEST(the_help_of_tasks_and_messages_has_only_keys_that_work_there)
{
    struct help_line lines[HELP_LINES];
    for (const struct screen *const *screen = all_screens + 1; *screen; screen++) {
        int listed[HELP_LINES], count = 0;
        show_screen(scene, *screen);
        for (int i = help_lines(&scene->ui, &scene->model, "", lines); i-- > 0;) {
            const struct key *key = lines[i].key;
            assert_true(strlen(lines[i].text) <= 59);
            if (!key)
                continue;
            assert_true(key->is_everywhere || key->group == KEYS_OWN);
            for (int j = 0; j < count; j++)
                assert_int_not_equal(listed[j], key->codes[0]);
            listed[count++] = key->codes[0];
        }
        assert_true(count > 20);
    }
}

/* Those of other dashboards work, or say something. */
TEST(keys_that_fingers_try_are_answered)
{
    press_key(scene, KEYS_RIGHT);
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_DRONES);
    press_key(scene, KEYS_LEFT);
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_QUEENS);
    press_key(scene, KEYS_CONTROL_D);
    expect_selected(scene, "", "q5");
    press_key(scene, KEYS_CONTROL_U);
    expect_selected(scene, "", "q1");
    for (int key = KEYS_F1 + 6; key <= KEYS_F1 + 7; key++) {
        scene->ui.status.text[0] = '\0';
        press_key(scene, key);
        expect_status(scene, "", "no meaning here");
    }
    scene->ui.moment.is_frozen = true;
    scene->ui.moment.shown_ms = FIXTURE_UNIX_MS;
    assert_int_equal(press(scene, "\033"), REACTION_SEEK);
    assert_int_equal(scene->ui.request.seek, SEEK_LIVE);
}

/* ---- quitting ---- */

TEST(q_closes_one_thing_at_a_time_then_quits)
{
    static const char *const opens[] = {"l", "t", "e", "c", "?", "K", "\r"};
    struct tasks tasks;
    struct messages messages;
    expect_status(scene, "l", "there are no logs here");
    expect_status(scene, "t", "there are no tasks here");
    tasks_init(&tasks, NULL, NULL, &scene->model);
    messages_init(&messages, false);
    scene->ui.tasks = &tasks;
    scene->ui.messages = &messages;
    for (size_t i = 0; i < LENGTH(opens); i++) {
        press(scene, opens[i]);
        assert_int_equal(press(scene, "q"), REACTION_NONE);
        assert_ptr_equal(ui_screen(&scene->ui), &overview_screen);
        assert_int_equal(mode_of(scene), NO_OVERLAY);
        assert_false(ui_shows(&scene->ui, SHOWS_ALL_EVENTS) || ui_shows(&scene->ui, SHOWS_DETAILS));
    }
    assert_int_equal(press(scene, "q"), REACTION_QUIT);
    assert_int_equal(press(scene, "Sq"), REACTION_NONE);
    assert_string_equal(scene->ui.top->text, "q");
    tasks_finish(&tasks);
    messages_finish(&messages);
}

TEST(quitting_asks_about_a_cluster_that_belongs_to_the_dashboard)
{
    static const struct {
        int key;
        unsigned reaction;
        bool ends;
    } answers[] = {
        {'y', REACTION_QUIT, true},          {'d', REACTION_QUIT, false},
        {KEYS_ESCAPE, REACTION_NONE, false}, {KEYS_ENTER, REACTION_NONE, false},
        {'n', REACTION_NONE, false},         {KEYS_CONTROL_C, REACTION_QUIT, true},
    };
    static const char *const opens[] = {"Sa task", "/q2", ":kill", "K", "?"};
    snprintf(scene->ui.rights.own_cluster, sizeof scene->ui.rights.own_cluster, "hive-a");
    for (size_t i = 0; i < LENGTH(answers); i++) {
        scene->ui.request.is_cluster_ended = false;
        assert_int_equal(press_key(scene, i % 2 ? KEYS_CONTROL_C : 'q'), REACTION_NONE);
        assert_shows(scene, "Stop the cluster hive-a, too?");
        assert_int_equal(press_key(scene, answers[i].key), answers[i].reaction);
        assert_int_equal(scene->ui.request.is_cluster_ended, answers[i].ends);
        assert_int_equal(mode_of(scene), NO_OVERLAY);
    }
    for (size_t i = 0; i < LENGTH(opens); i++) { /* a second Ctrl-C must not end the cluster */
        press(scene, opens[i]);
        assert_int_equal(press(scene, "\x03"), REACTION_NONE);
        assert_int_equal(mode_of(scene), NO_OVERLAY);
    }
    press(scene, "q");
    assert_int_equal(press(scene, "\x03"), REACTION_NONE); /* the first one only cancels the prompt */
    assert_int_equal(mode_of(scene), NO_OVERLAY);
    press(scene, "\x03");
    assert_shows(scene, "Stop the cluster hive-a, too?");
    assert_shows(scene, "y    stop it and delete its data");
    scene->ui.rights.keeps_own_data = true;
    press(scene, "\033q");
    assert_shows(scene, "y    stop it and keep its data");
}

TEST(escape_clears_one_thing_at_a_time)
{
    press(scene, " /d\r\r\033");
    assert_false(ui_shows(&scene->ui, SHOWS_DETAILS));
    assert_string_equal(scene->ui.lists.find, "d");
    press(scene, "\033");
    assert_string_equal(scene->ui.lists.find, "");
    assert_true(ui_is_marked(&scene->ui, fixture_node(&scene->model, "q1")));
    press(scene, "\033");
    assert_false(ui_is_marked(&scene->ui, fixture_node(&scene->model, "q1")));
}

/* ---- selection ---- */

TEST(the_selection_moves_over_queens_and_drones)
{
    static const char *const steps[][2] = {{"", "q1"},   {"jj", "q3"}, {"k", "q2"},
                                           {"Gj", "d3"}, {"gk", "q1"}, {"jjjjj", "d1"}};
    for (size_t i = 0; i < LENGTH(steps); i++)
        expect_selected(scene, steps[i][0], steps[i][1]);
    press_key(scene, KEYS_PAGE_UP);
    expect_selected(scene, "", "q2");
    press_key(scene, KEYS_PAGE_DOWN);
    expect_selected(scene, "", "d1");
}

TEST(page_keys_skip_no_row)
{
    char name[8];
    calm_model(scene, 3, 40);
    expect_selected(scene, "\t", "d1");
    assert_shows(scene, "more: ");
    press_key(scene, KEYS_PAGE_DOWN);
    assert_in_range(scene->ui.lists.room[UI_PANEL_DRONES], 4, 12);
    snprintf(name, sizeof name, "d%d", scene->ui.lists.room[UI_PANEL_DRONES]);
    expect_selected(scene, "", name);
}

TEST(a_node_that_fails_appears_above_the_selected_one)
{
    calm_model(scene, 3, 30);
    expect_selected(scene, "\tj", "d2");
    assert_shows_at(scene, 80, 24, " more: ");
    fixture_fail(&scene->model, "d12", -ECONNREFUSED);
    assert_null(strstr(screen_text(scene, 80, 24, false), "1 DOWN"));
    expect_selected(scene, "", "d2");
    press(scene, "G");
    assert_shows_at(scene, 80, 24, " above): 1 DOWN");
}

TEST(the_selection_stays_on_its_node)
{
    struct hive_cluster_file_node nodes[6];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 1);
    expect_selected(scene, "jjj", "q4");
    nodes[0] = fixture_listed_node('q', 4); /* without q1, in another order */
    nodes[3] = fixture_listed_node('q', 9);
    model_take_cluster_file(&scene->model, &file);
    expect_selected(scene, "", "q4");
    file.node_count = 0;
    model_take_cluster_file(&scene->model, &file);
    assert_null(ui_selected(&scene->ui, &scene->model));
    assert_int_equal(press(scene, "jkGgKPRK"), REACTION_NONE);
}

TEST(the_selected_node_can_be_removed_while_a_filter_hides_the_others)
{
    struct hive_cluster_file_node nodes[8];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 3);
    expect_selected(scene, "Gf", "d3");
    file.node_count--;
    model_take_cluster_file(&scene->model, &file);
    expect_selected(scene, "", "q1");
    expect_selected(scene, "j", "q1"); /* the only row */
    expect_selected(scene, "fj", "q2");
}

static void expect_marked(struct scene *scene, const char *keys, const char *names)
{
    char marked[64] = "";
    press(scene, keys);
    for (size_t i = 0; i < scene->model.node_count; i++) {
        if (ui_is_marked(&scene->ui, scene->model.nodes[i]))
            snprintf(marked + strlen(marked), sizeof marked - strlen(marked), "%.8s",
                     scene->model.nodes[i]->name);
    }
    assert_string_equal(marked, names);
}

TEST(nodes_are_marked_and_unmarked)
{
    expect_marked(scene, "  ", "q1q2"); /* the selection moves down, as in htop */
    expect_marked(scene, " k", "q1q2q3");
    assert_shows(scene, "> +q3 ");
    expect_marked(scene, "k ", "q1q3");
    expect_selected(scene, "G ", "d3");
    expect_marked(scene, "\033", "");
}

/* ---- search ---- */

TEST(nodes_are_found_as_one_types)
{
    expect_selected(scene, "jjj/d", "d1");
    expect_selected(scene, "2", "d2");
    assert_shows(scene, "find: d2");
    assert_shows_at(scene, 20, 5, "find: d2");
    expect_selected(scene, "\x7f", "d1"); /* from the original selection */
    expect_selected(scene, "xy", "q4");
    assert_shows(scene, "not found");
    expect_selected(scene, "\033", "q4");
    assert_string_equal(scene->ui.lists.find, "");
    expect_status(scene, "n", "press /");
    expect_selected(scene, "/:500\r", "d1");
    expect_selected(scene, "nn", "d3");
    expect_selected(scene, "n", "d1");
    expect_selected(scene, "N", "d3");
    expect_status(scene, "/yyy\r", "\"yyy\": not found");
    expect_status(scene, "/zzz\rn", "\"zzz\": not found");
    model_take_stopped(&scene->model, fixture_node(&scene->model, "q3"), true);
    expect_selected(scene, "/leader\r", "q1"); /* by anything in the row */
    expect_selected(scene, "/127.0.0.1:8083\r", "q4");
    expect_selected(scene, "/task-30\r", "d3");
    expect_selected(scene, "/paused\r", "q3");
    expect_selected(scene, "/idle\r", "d2");
    fixture_node(&scene->model, "q1")->health.drones[2].is_draining = true;
    expect_selected(scene, "/draining\r", "d3");
}

/* Whatever the panel in which the search begins. */
TEST(nodes_and_events_are_found_from_each_other)
{
    struct action cut = {.kind = ACTION_CUT, .node = "q1", .other = "q2"};
    model_take_action(&scene->model, &cut);
    model_take_action_done(&scene->model, &cut);
    press(scene, "/by you");
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_EVENTS);
    expect_selected(scene, "\033", "q1");
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_QUEENS);
    press(scene, "/by you\r");
    expect_selected(scene, "/q4\r", "q4");
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_QUEENS);
}

/* Otherwise, K would ask about the node that was selected before. */
TEST(the_name_of_a_node_finds_the_node_and_not_its_events)
{
    events_add(&scene->model.events, FIXTURE_UNIX_MS, EVENT_INFO, EVENT_OTHER, NULL,
               "q4 and d2 are up again");
    press(scene, "/again\r");
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_EVENTS);
    expect_selected(scene, "/q4\r", "q4");
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_QUEENS);
    expect_selected(scene, "f/d2\r", "d2"); /* which the filter has hidden */
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_DRONES);
    press(scene, "e/q4\r");
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_EVENTS);
}

/* ---- order ---- */

static void expect_order(struct scene *scene, enum ui_panel panel, const char *wanted)
{
    const struct node *rows[16];
    char names[128] = "";
    size_t count = ui_rows(&scene->ui, &scene->model, panel, rows);
    for (size_t i = 0; i < count; i++)
        snprintf(names + strlen(names), sizeof names - strlen(names), "%s%.8s", i ? " " : "", rows[i]->name);
    assert_string_equal(names, wanted);
}

TEST(details_that_are_cut_off_can_be_scrolled)
{
    press(scene, "\r");
    assert_shows_at(scene, 80, 12, "more lines: PgDn");
    for (int i = 0; i < 10; i++)
        press_key(scene, KEYS_PAGE_DOWN);
    assert_shows_at(scene, 80, 12, "more above: PgUp");
    assert_shows_at(scene, 80, 12, "DETAILS q1");
    press(scene, "j");
    assert_shows_at(scene, 80, 12, "more lines: PgDn");
    assert_shows_at(scene, 80, 12, " state ");
}

TEST(the_wheel_scrolls_the_details_under_the_pointer)
{
    struct cells cells;
    press(scene, "\r");
    render(&scene->model, &scene->ui, 80, 16, false, &cells);
    input_mouse(&scene->ui, &scene->model, cells_at(&cells, 5, 14)->tag, 1);
    cells_finish(&cells);
    assert_null(strstr(screen_text(scene, 80, 16, false), " state "));
    expect_selected(scene, "", "q1");
}

TEST(a_search_uncovers_the_event_that_it_finds)
{
    events_add(&scene->model.events, FIXTURE_UNIX_MS, EVENT_INFO, EVENT_OTHER, NULL,
               "a needle in the events");
    press(scene, "\r");
    assert_shows_at(scene, 80, 24, "DETAILS q1");
    press(scene, "/needle\r");
    assert_shows_at(scene, 80, 24, "a needle in the events");
}

TEST(the_order_by_state_has_an_arrow)
{
    press_key(scene, KEYS_F1 + 5);
    assert_shows_at(scene, 80, 24, "QUEENS 5/5 = ^");
}

TEST(the_help_of_a_replay_has_the_keys_of_the_player)
{
    snprintf(scene->ui.moment.replay, sizeof scene->ui.moment.replay, "REPLAY 0:01/0:14");
    press(scene, "?/play the\r");
    assert_shows_at(scene, 80, 24, "play the recording at a higher speed");
    assert_shows_at(scene, 80, 24, "play the recording, or stop");
    press(scene, "\033\033\033:poll the");
    assert_null(strstr(screen_text(scene, 80, 24, false), "less often"));
}

TEST(f3_goes_to_the_next_match_while_a_search_is_typed)
{
    expect_selected(scene, "/127.0.0.1", "q1");
    press_key(scene, KEYS_F1 + 2);
    expect_selected(scene, "\r", "q2");
}

TEST(tab_skips_the_events_while_the_details_cover_them)
{
    press(scene, "\r");
    assert_shows_at(scene, 80, 24, "DETAILS q1");
    expect_selected(scene, "\t\t", "q1");
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_QUEENS);
}

TEST(drones_in_the_same_state_are_sorted_together)
{
    for (size_t i = 0; i < 3; i++)
        fixture_node(&scene->model, (const char *[]){"d1", "d2", "d3"}[i])->health.running = i != 1;
    scene->ui.lists.sort = SORT_STATE;
    expect_order(scene, UI_PANEL_DRONES, "d1 d3 d2");
}

TEST(rows_are_sorted_by_the_chosen_column)
{
    fixture_node(&scene->model, "q2")->health.log_commit = 12;
    fixture_node(&scene->model, "q4")->health.log_commit = 7;
    expect_order(scene, UI_PANEL_QUEENS, "q1 q2 q3 q4 q5");
    assert_int_equal(press(scene, ">>>>"), REACTION_CONFIG);
    assert_string_equal(scene->ui.status.text, "sorted by commit");
    expect_order(scene, UI_PANEL_QUEENS, "q4 q2 q1 q3 q5"); /* equal ones by name */
    expect_order(scene, UI_PANEL_DRONES, "d1 d2 d3");       /* which have no such column */
    expect_selected(scene, "", "q4");
    expect_selected(scene, "j", "q2"); /* in the order of the screen */
    press(scene, "I");
    expect_order(scene, UI_PANEL_QUEENS, "q5 q3 q1 q2 q4");
    expect_order(scene, UI_PANEL_DRONES, "d1 d2 d3");
    press(scene, "I<<<<<");
    assert_int_equal(scene->ui.lists.sort, SORT_RTT); /* past the first column */
    expect_selected(scene, "\t", "d1");
    while (scene->ui.lists.sort != SORT_DONE)
        press(scene, ">");
    fixture_node(&scene->model, "d1")->health.done = 99;
    expect_order(scene, UI_PANEL_DRONES, "d1 d3 d2"); /* the highest first */
    assert_shows(scene, "ENDEDv");
    press(scene, "\t\t>"); /* queens have no such column */
    assert_int_equal(scene->ui.lists.sort, SORT_NAME);
}

/* The panel with the selection gets more rows, and its nodes are in another order if all of them fit. */
TEST(g_selects_the_top_row_after_the_panels_have_changed_their_size)
{
    fixture_fail(calm_model(scene, 5, 20), "q5", -ECONNREFUSED);
    for (int rows = 15; rows <= 24; rows++) {
        press(scene, "G");
        screen_text(scene, 80, rows, false);
        press(scene, "g");
        assert_shows_at(scene, 80, rows, ">* q1 ");
    }
    expect_selected(scene, "gj", "q2");
    assert_shows_at(scene, 80, 24, ">  q2 ");
}

/* ---- panels and events ---- */

TEST(tab_goes_through_the_panels)
{
    expect_selected(scene, "j\t", "d1");
    expect_selected(scene, "j\t", "d2");
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_EVENTS);
    expect_selected(scene, "\t", "q2"); /* the last selection there */
    press_key(scene, KEYS_BACK_TAB);
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_EVENTS);
    struct hive_cluster_file_node nodes[5];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 0);
    model_take_cluster_file(&scene->model, &file);
    press_key(scene, KEYS_BACK_TAB); /* without drones, their panel is left out */
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_QUEENS);
}

TEST(the_mark_of_a_node_goes_with_the_node)
{
    struct hive_cluster_file_node nodes[5];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 0);
    ui_mark(&scene->ui, fixture_node(&scene->model, "d1"));
    ui_mark(&scene->ui, fixture_node(&scene->model, "q2"));
    model_take_cluster_file(&scene->model, &file);
    assert_shows_at(scene, 80, 24, "+q2");
    assert_string_equal(scene->ui.selection.marked[1], "");
}

/* Otherwise, K would ask about the node that was selected before. */
TEST(escape_leads_from_the_events_back_to_the_nodes)
{
    expect_selected(scene, "\t k\t\033j", "d2");
    assert_true(ui_is_marked(&scene->ui, fixture_node(&scene->model, "d1"))); /* the next Esc removes marks */
}

TEST(the_queens_have_the_focus_after_the_events_if_nothing_was_selected)
{
    expect_selected(scene, "ee\t", "d1");
}

static void add_events(struct scene *scene, int count)
{
    for (int i = 1; i <= count; i++)
        events_add(&scene->model.events, FIXTURE_UNIX_MS + i, EVENT_INFO, EVENT_OTHER, NULL,
                   "happening %d of many", i);
}

static void expect_event(struct scene *scene, const char *keys, const char *text)
{
    const struct event *list[EVENT_CAPACITY];
    press(scene, keys);
    size_t count = ui_events(&scene->ui, &scene->model, list);
    assert_string_equal(list[ui_selected_event(&scene->ui, list, count)]->text, text);
}

TEST(a_new_event_does_not_take_the_cursor)
{
    events_finish(&scene->model.events);
    add_events(scene, 3);
    press(scene, "e");
    assert_shows(scene, "happening 3 of many");
    add_events(scene, 40);
    assert_shows(scene, " newer");
    expect_event(scene, "", "happening 3 of many");
    press(scene, "e");
    assert_null(strstr(screen_text(scene, 80, 24, false), " newer"));
}

TEST(events_scroll_and_are_searched_from_the_newest_on)
{
    events_finish(&scene->model.events);
    add_events(scene, 40);
    scene->ui.lists.room[UI_PANEL_EVENTS] = 6;
    expect_event(scene, "\t\tjjj", "happening 37 of many");
    add_events(scene, 2); /* inserted before */
    expect_event(scene, "", "happening 37 of many");
    press_key(scene, KEYS_PAGE_DOWN);
    expect_event(scene, "", "happening 32 of many");
    expect_event(scene, "\x06", "happening 27 of many"); /* Ctrl-F and Ctrl-B, as in less and vim */
    expect_event(scene, "\x02", "happening 32 of many");
    expect_event(scene, "G", "happening 1 of many");
    expect_event(scene, "g/ing 1", "happening 19 of many");
    expect_event(scene, "\rn", "happening 18 of many");
    expect_event(scene, "NN", "happening 1 of many"); /* past the end */
    press(scene, "\033\033");
    assert_int_equal(scene->ui.selection.event_serial, 0); /* the newest, and later ones */
    press(scene, "e");
    assert_true(ui_shows(&scene->ui, SHOWS_ALL_EVENTS));
    assert_shows(scene, "Enter why");
    press(scene, "e");
    assert_false(ui_shows(&scene->ui, SHOWS_ALL_EVENTS));
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_DRONES); /* that of the selected node */
}

/* ---- text fields ---- */

TEST(a_task_is_typed_corrected_and_submitted)
{
    press(scene, "Sone two  three\x17");
    assert_string_equal(scene->ui.top->text, "one two  ");
    press(scene, "\x17");
    static const int keys[] = {0xe9, 0x20ac, 0x1f41d, KEYS_UP};
    for (size_t i = 0; i < LENGTH(keys); i++)
        press_key(scene, keys[i]);
    assert_string_equal(scene->ui.top->text, "one \xc3\xa9\xe2\x82\xac\xf0\x9f\x90\x9d");
    press(scene, "\x7f\x7f");
    assert_string_equal(scene->ui.top->text, "one \xc3\xa9");
    assert_int_equal(press(scene, "\r"), REACTION_SUBMIT);
    assert_int_equal(press(scene, "Sabc\x15\r"), REACTION_SUBMIT); /* the example */
    assert_string_equal(scene->ui.request.text, "");
    assert_int_equal(press(scene, "m\r"), REACTION_NONE);
    assert_int_equal(press(scene, "Sabc\033"), REACTION_NONE);
    assert_int_equal(mode_of(scene), NO_OVERLAY);
    press(scene, "S");
    for (int i = 0; i < 3 * UI_INPUT_BYTES; i++)
        press_key(scene, 0x20ac);
    assert_int_equal(strlen(scene->ui.top->text), (UI_INPUT_BYTES - 1) / 3 * 3); /* whole characters */
}

/* The text with a "|" where the cursor is. */
static void expect_input(struct scene *scene, const char *wanted)
{
    char text[128];
    size_t at = strlen(scene->ui.top->text) - scene->ui.top->behind;
    snprintf(text, sizeof text, "%.*s|%s", (int)at, scene->ui.top->text, scene->ui.top->text + at);
    assert_string_equal(text, wanted);
}

TEST(text_fields_are_edited_as_in_a_shell)
{
    static const struct {
        int keys[4]; /* do the same; the last one is 0 */
        const char *text;
    } steps[] = {
        {{KEYS_LEFT, KEYS_CONTROL_B}, "ab \xc3\xa9|\xe2\x82\xac"},
        {{KEYS_BACKSPACE}, "ab |\xe2\x82\xac"},
        {{KEYS_LEFT, KEYS_CONTROL_B}, "ab| \xe2\x82\xac"},
        {{KEYS_HOME, KEYS_CONTROL_A}, "|ab \xe2\x82\xac"},
        {{KEYS_LEFT, KEYS_BACKSPACE, KEYS_CONTROL_W}, "|ab \xe2\x82\xac"},
        {{'x'}, "x|ab \xe2\x82\xac"},
        {{KEYS_RIGHT, KEYS_CONTROL_F}, "xa|b \xe2\x82\xac"},
        {{KEYS_DELETE, KEYS_CONTROL_D}, "xa| \xe2\x82\xac"},
        {{KEYS_CONTROL_U}, "| \xe2\x82\xac"},
        {{KEYS_END, KEYS_CONTROL_E}, " \xe2\x82\xac|"},
        {{KEYS_RIGHT, KEYS_DELETE, KEYS_CONTROL_K}, " \xe2\x82\xac|"},
        {{'c'},
         " \xe2\x82\xac"
         "c|"},
        {{KEYS_LEFT}, " \xe2\x82\xac|c"},
        {{KEYS_WORD_LEFT, KEYS_ALT + 'b'},
         " |\xe2\x82\xac"
         "c"},
        {{KEYS_WORD_RIGHT, KEYS_ALT + 'f'},
         " \xe2\x82\xac"
         "c|"},
        {{KEYS_LEFT}, " \xe2\x82\xac|c"},
        {{KEYS_CONTROL_W, KEYS_ALT + KEYS_BACKSPACE}, " |c"},
        {{KEYS_CONTROL_K}, " |"},
    };
    press(scene, "Sab ");
    press_key(scene, 0xe9);
    press_key(scene, 0x20ac);
    for (size_t i = 0; i < LENGTH(steps); i++) {
        struct layer before = *scene->ui.top;
        for (const int *key = steps[i].keys; *key; key++) {
            *scene->ui.top = before;
            press_key(scene, *key);
            expect_input(scene, steps[i].text);
        }
    }
}

TEST(escape_and_a_quick_key_are_two_keys)
{
    press(scene, "?");
    press_key(scene, KEYS_ALT + 'j');
    assert_int_equal(mode_of(scene), NO_OVERLAY);
    expect_selected(scene, "", "q2");
}

TEST(the_cursor_moves_in_every_text_field)
{
    static const char *const openers[] = {"/", ":", "?/", "S", "m", "l/", "lf", "ls\x15", "t/"};
    struct tasks tasks;
    struct messages messages;
    tasks_init(&tasks, NULL, NULL, &scene->model);
    messages_init(&messages, false);
    scene->ui.tasks = &tasks;
    scene->ui.messages = &messages;
    for (size_t i = 0; i < LENGTH(openers); i++) {
        press(scene, openers[i]);
        press(scene, "ac");
        press_key(scene, KEYS_LEFT);
        input_paste(&scene->ui, &scene->model, "bb");
        assert_shows(scene, "abbc");
        struct cells cells;
        render(&scene->model, &scene->ui, 80, 24, false, &cells);
        assert_int_equal(cells_at(&cells, cells.cursor_column, cells.cursor_row)->rune, 'c');
        cells_finish(&cells);
        press(scene, "\033\033\033\033");
        assert_ptr_equal(ui_screen(&scene->ui), &overview_screen);
    }
    press(scene, "s"); /* a text that is there already begins with the cursor at its end */
    expect_input(scene, "hive-a.jsonl|");
    press_key(scene, KEYS_HOME);
    press(scene, "\033s");
    expect_input(scene, "hive-a.jsonl|");
    tasks_finish(&tasks);
    messages_finish(&messages);
}

TEST(a_long_text_is_shown_around_the_cursor)
{
    press(scene, "S");
    for (int i = 0; i < 40; i++)
        press(scene, "0123456789");
    press(scene, "the end");
    assert_shows(scene, "789the end");
    press_key(scene, KEYS_HOME);
    assert_shows(scene, "run on a drone: 0123456789");
    for (int i = 0; i < 200; i++)
        press_key(scene, KEYS_RIGHT);
    struct cells cells;
    render(&scene->model, &scene->ui, 80, 24, false, &cells);
    assert_int_equal(cells_at(&cells, cells.cursor_column, cells.cursor_row)->rune, '0');
    assert_int_equal(cells_at(&cells, cells.cursor_column + 5, cells.cursor_row)->rune, '5');
    cells_finish(&cells);
}

/* ---- other keys ---- */

TEST(keys_return_what_must_be_done)
{
    static const struct {
        const char *key;
        enum seek_kind seek;
    } seeks[] = {{"z", SEEK_FREEZE},        {"[", SEEK_BACK},
                 {"]", SEEK_FORWARD},       {"{", SEEK_PREVIOUS_ELECTION},
                 {"}", SEEK_NEXT_ELECTION}, {"0", SEEK_LIVE}};
    for (size_t i = 0; i < LENGTH(seeks); i++) {
        assert_int_equal(press(scene, seeks[i].key), REACTION_SEEK);
        assert_int_equal(scene->ui.request.seek, seeks[i].seek);
    }
    assert_int_equal(press(scene, "+"), REACTION_INTERVAL | REACTION_CONFIG);
    assert_int_equal(scene->ui.interval_ms, 1000);
    press(scene, "--------");
    assert_int_equal(scene->ui.interval_ms, 100);
    press(scene, "++++++++++++");
    assert_int_equal(scene->ui.interval_ms, 60000);
    assert_int_equal(press(scene, "jy"), REACTION_COPY);
    assert_string_equal(scene->ui.request.text, "127.0.0.1:8081");
    press(scene, "\ry");
    assert_non_null(
        strstr(scene->ui.request.text, "name: q2\naddress: 127.0.0.1:8081\nstate: up\npid: 4712\n"));
    assert_non_null(strstr(scene->ui.request.text, "\nterm: 3\n"));
    press(scene, "Gy");
    assert_non_null(strstr(scene->ui.request.text, "\nrunning: task-300\n"));
}

TEST(a_status_ends_with_the_next_key_or_with_time)
{
    press(scene, "Kn");
    press_key(scene, KEYS_RESIZE);
    assert_true(ui_has_status(&scene->ui, &scene->model));
    press(scene, "j");
    assert_false(ui_has_status(&scene->ui, &scene->model));
    press(scene, "Kn");
    model_set_time(&scene->model, FIXTURE_NOW_MS + UI_STATUS_SHOW_MS, FIXTURE_UNIX_MS);
    assert_false(ui_has_status(&scene->ui, &scene->model));
}
