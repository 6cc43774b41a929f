/* Actions on the cluster: questions and what counts as yes, what is refused, menus and the mouse. */
#include <errno.h>

#include "hivetop/ui/messages.h"
#include "hivetop/ui/task_poller.h"
#include "ui/store.h"
#include "unit/hivetop/fixture.h"

/* q1 changes as the launcher reports it. */
static void change_q1(struct scene *scene, enum hive_node_state state, pid_t pid, uint64_t started_at)
{
    struct hive_cluster_file_node nodes[8];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 3);
    nodes[0].state = state;
    nodes[0].process = (struct hive_process){pid, started_at};
    model_take_cluster_file(&scene->model, &file);
}

/* ---- dialogs ---- */

TEST(a_dialog_names_the_process_and_only_yes_confirms)
{
    expect_mode(scene, "jK", IN_QUESTION);
    assert_int_equal(scene->ui.request.action.kind, ACTION_KILL);
    assert_string_equal(scene->ui.request.action.node, "q2");
    assert_int_equal(scene->ui.request.action.process.pid, 4712);
    assert_int_equal(scene->ui.request.action.process.started_at, 1000);
    expect_status(scene, "\r", "canceled: q2 was not changed");
    for (int key = 1; key < 256; key++) {
        if (key == KEYS_CONTROL_L || key == KEYS_TAB)
            continue; /* the dialog stays */
        press(scene, "K");
        assert_int_equal(press_key(scene, key), key == 'y' || key == 'Y' ? REACTION_ACT : REACTION_NONE);
        bool closes = key < ' ' || strchr("yYnNq\x7f", key);
        assert_int_equal(mode_of(scene), closes ? NO_OVERLAY : IN_QUESTION);
        press_key(scene, KEYS_ESCAPE);
    }
    assert_int_equal(press(scene, "R\t\r"), REACTION_ACT);
    assert_int_equal(press(scene, "R\t\t\r"), REACTION_NONE);
}

TEST(a_process_that_was_replaced_meanwhile_is_not_affected)
{
    press(scene, "K");
    change_q1(scene, HIVE_NODE_RUNNING, 9999, 1000);
    expect_status(scene, "y", "the process of q1 has ended meanwhile; nothing was done");
    press(scene, "K");
    change_q1(scene, HIVE_NODE_RUNNING, 9999, 1001); /* with the same pid */
    assert_int_equal(press(scene, "y"), REACTION_NONE);
    change_q1(scene, HIVE_NODE_DEAD, 0, 0);
    assert_int_equal(press(scene, "R"), REACTION_ACT); /* nobody is hurt, so there is no question */
}

TEST(an_answer_without_a_question_does_nothing)
{
    change_q1(scene, HIVE_NODE_DEAD, 0, 0);
    assert_int_equal(press(scene, "R"), REACTION_ACT);
    assert_int_equal(press(scene, "yYy"), REACTION_NONE);
    expect_status(scene, "", "restarting q1");
    expect_status(scene, "Ky", "q1 is not running");
    assert_int_equal(press(scene, "jy"), REACTION_COPY);
    assert_int_equal(press(scene, "Kyy"), REACTION_ACT);
    scene->model.now_ms += 60000;
    assert_int_equal(press(scene, "y"), REACTION_COPY);
}

TEST(nothing_is_sent_to_a_launcher_that_was_suspended_during_the_question)
{
    press(scene, "K");
    scene->ui.rights.no_actions = "the launcher is suspended";
    assert_int_equal(press(scene, "y"), REACTION_NONE);
    expect_status(scene, "", "nothing was done: the launcher is suspended");
}

TEST(impossible_actions_are_refused_with_a_reason)
{
    change_q1(scene, HIVE_NODE_STOPPED, 0, 0);
    expect_status(scene, "K", "q1 is not running; press R to start it");
    expect_status(scene, "P", "q1 is not running");
    scene->ui.rights.no_actions = "no launcher";
    static const char *const keys[] = {"K", "P", "R", "A", "X"};
    for (size_t i = 0; i < LENGTH(keys); i++) {
        expect_status(scene, keys[i], "no launcher");
        assert_int_equal(mode_of(scene), NO_OVERLAY);
    }
    press_key(scene, KEYS_ESCAPE);
    assert_shows_at(scene, 120, 35, "\nv picture  [ rewind  r raft log  l logs  t tasks ");
    assert_null(strstr(screen_text(scene, 80, 24, false), "K kill"));
}

TEST(p_resumes_a_paused_node)
{
    press(scene, "jP");
    assert_int_equal(scene->ui.request.action.kind, ACTION_PAUSE);
    press(scene, "n");
    model_take_stopped(&scene->model, fixture_node(&scene->model, "q2"), true);
    assert_int_equal(press(scene, "P"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_RESUME);
}

static void expect_refusals(struct scene *scene, const char *reason)
{
    static struct store store;
    static struct messages messages;
    static struct tasks tasks;
    size_t count = 0;
    scene->ui.store = &store;
    scene->ui.messages = &messages;
    scene->ui.tasks = &tasks;
    ui_mark(&scene->ui, scene->model.nodes[0]);
    ui_mark(&scene->ui, scene->model.nodes[1]);
    for (const struct screen *const *screen = all_screens; *screen; screen++) {
        for (const struct key *key = (*screen)->keys; key->act; key++) {
            if (!key->changes)
                continue;
            count++;
            show_screen(scene, *screen);
            assert_int_equal(press_key(scene, key->codes[0]), REACTION_NONE);
            assert_ptr_equal(scene->ui.top->screen, *screen);
            assert_non_null(strstr(scene->ui.status.text, reason));
        }
    }
    show_screen(scene, &overview_screen);
    assert_int_equal(count, strlen("ESPRKTX|LAWODBFV") + 1 + strlen("KRTR#UPD")); /* F9; the other screens */
}

TEST(neither_the_past_nor_a_read_only_dashboard_can_change_anything)
{
    scene->ui.rights.is_readonly = true;
    expect_refusals(scene, "read-only");
    scene->ui.rights.is_readonly = false;
    scene->ui.moment.shown_ms = FIXTURE_UNIX_MS - 60000;
    expect_refusals(scene, "this is the past; press 0 to return to now");
    assert_int_equal(press(scene, ":kill node\r"), REACTION_NONE);
    assert_int_equal(mode_of(scene), NO_OVERLAY);
    scene->ui.moment.shown_ms = 0;
    scene->ui.moment.is_frozen = true;
    expect_mode(scene, "K", NO_OVERLAY);
    scene->ui.moment.is_frozen = false;
    expect_mode(scene, "K", IN_QUESTION);
}

/* ---- the majority ---- */

TEST(an_action_that_costs_the_majority_needs_the_name)
{
    static const char *const keys[] = {"K", "P", "T"};
    fixture_fail(&scene->model, "q4", -ECONNREFUSED);
    for (size_t i = 0; i < LENGTH(keys); i++) {
        press(scene, keys[i]); /* 3 of 5 are left */
        assert_false(needs_name(scene));
        press(scene, "n");
    }
    fixture_fail(&scene->model, "q5", -ECONNREFUSED);
    for (size_t i = 0; i < LENGTH(keys); i++) {
        static const char *const wrong[] = {"y\r\r", "q2\r\033", "\r", "q1\033"};
        for (size_t j = 0; j < LENGTH(wrong); j++) {
            press(scene, keys[i]);
            assert_true(needs_name(scene));
            assert_int_equal(press(scene, wrong[j]), REACTION_NONE);
            assert_int_equal(mode_of(scene), NO_OVERLAY);
        }
        press(scene, keys[i]);
        expect_status(scene, "qq1\r", "\"qq1\" is not q1; Esc cancels");
        assert_int_equal(mode_of(scene), IN_QUESTION);
        assert_int_equal(press(scene, "q2\x7f"
                                      "1\r"),
                         REACTION_ACT);
    }
    press(scene, "GK"); /* a drone */
    assert_false(needs_name(scene));
    press(scene, "n");
    fixture_fail(&scene->model, "q3", -ECONNREFUSED); /* the majority is lost already */
    press(scene, "gK");
    assert_false(needs_name(scene));
}

TEST(yes_is_not_enough_if_the_majority_came_to_depend_on_the_node_meanwhile)
{
    static const char *const answers[] = {"y", "\t\r"};
    fixture_fail(&scene->model, "q4", -ECONNREFUSED);
    for (size_t i = 0; i < LENGTH(answers); i++) {
        fixture_answer_queen(&scene->model, 5, 5, 3, &follower);
        press(scene, "\033K");
        assert_false(needs_name(scene));
        fixture_fail(&scene->model, "q5", -ECONNREFUSED);
        assert_int_equal(press(scene, answers[i]), REACTION_NONE);
        assert_int_equal(mode_of(scene), IN_QUESTION);
        assert_true(needs_name(scene));
    }
    assert_int_equal(press(scene, "q1\r"), REACTION_ACT);
}

TEST(learners_do_not_count_for_the_majority)
{
    fixture_fail(&scene->model, "q4", -ECONNREFUSED);
    fixture_node(&scene->model, "q5")->health.raft_state = HIVE_RAFT_LEARNER;
    press(scene, "K");
    assert_true(needs_name(scene));
    press(scene, "\033jjjjK");
    assert_string_equal(scene->ui.request.action.node, "q5");
    assert_false(needs_name(scene));
}

/* ---- links and leadership ---- */

static void cut(struct scene *scene, const char *from, const char *to)
{
    struct hive_health *health = &fixture_node(&scene->model, from)->health;
    health->faults = hive_realloc(health->faults, health->fault_count + 1, sizeof *health->faults);
    struct hive_fault *fault = &health->faults[health->fault_count++];
    *fault = (struct hive_fault){.cut = true};
    snprintf(fault->to, sizeof fault->to, "%s", fixture_node(&scene->model, to)->address);
}

TEST(the_link_between_marked_nodes_is_cut_and_healed)
{
    expect_status(scene, "X", "mark both with the space bar (0 marked)");
    expect_status(scene, " X", "(1 marked)");
    expect_status(scene, "j X", "--enable-faults");
    for (size_t i = 0; i < scene->model.node_count; i++)
        scene->model.nodes[i]->health.can_fault = true;
    expect_mode(scene, "X", IN_QUESTION);
    assert_false(needs_name(scene));
    assert_shows(scene, "Cut the link q1 - q3?");
    expect_status(scene, "\r", "canceled: the link q1 - q3 was not changed");
    assert_int_equal(press(scene, "Xy"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_CUT);
    assert_string_equal(scene->ui.request.action.node, "q1");
    assert_string_equal(scene->ui.request.action.other, "q3");
    cut(scene, "q3", "q1"); /* one direction is enough */
    assert_int_equal(press(scene, "X"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_HEAL);
}

TEST(marked_nodes_are_separated_from_all_others)
{
    for (size_t i = 0; i < scene->model.node_count; i++)
        scene->model.nodes[i]->health.can_fault = true;
    press(scene, "|");
    assert_shows(scene, "Cut off q1?");
    press(scene, "\033  |");
    assert_shows(scene, "Cut off q1,q2?");
    assert_false(needs_name(scene)); /* three others are left */
    assert_int_equal(press(scene, "y"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_PARTITION);
    fixture_fail(&scene->model, "q5", -ECONNREFUSED);
    press(scene, "k kk |");
    assert_true(needs_name(scene));
    assert_shows(scene, "no queen reaches 3 of 5");
}

TEST(after_the_repair_of_a_former_leader_the_present_one_is_selected)
{
    static const char *const cases[][2] = {{"R", "q3"}, {"\rR", "q1"}, {"jkR", "q1"}};
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct fixture_queen leader = {.state = HIVE_RAFT_LEADER, .term = 4};
        calm_model(scene, 5, 3);
        reset_ui(scene, 500);
        screen_text(scene, 80, 24, false);
        change_q1(scene, HIVE_NODE_STOPPED, 0, 0);
        fixture_answer_queen(&scene->model, 3, 5, 3, &leader);
        assert_int_equal(press(scene, cases[i][0]), REACTION_ACT);
        screen_text(scene, 80, 24, false);
        expect_selected(scene, "", cases[i][1]);
    }
}

TEST(a_partition_leaves_the_queens_of_the_picture_their_roles_and_terms)
{
    for (int side = 1; side < 16; side++) {
        calm_model(scene, 5, 3)->load.rate = LOAD_LIGHT;
        struct fixture_queen queen = follower;
        queen.transitions[0] = (struct fixture_transition){900, 3, HIVE_RAFT_CANDIDATE};
        queen.transitions[1] = (struct fixture_transition){800, 3, queen.state = HIVE_RAFT_LEADER};
        fixture_answer_queen(&scene->model, 1, 5, 3, &queen);
        for (int link = 0; link < 25; link++) {
            if (side >> link / 5 & ~side >> link % 5 & 1)
                cut(scene, scene->model.nodes[link / 5]->name, scene->model.nodes[link % 5]->name);
        }
        assert_shows_at(scene, 120, 35, "no majority");
        assert_shows_at(scene, 120, 35, "+ q5 t3 ---+");
    }
}

/* After a kill, the dead queen is still selected. */
TEST(cutting_off_a_dead_queen_names_the_leader)
{
    fixture_node(&scene->model, "q2")->health.can_fault = true;
    fixture_fail(&scene->model, "q2", -ECONNREFUSED);
    press(scene, "j|");
    assert_shows(scene, "It is down; the leader is q1");
}

/* The second line offers X only if it heals, and not while it would cut the link between marked nodes. */
TEST(slow_motion_is_nothing_to_heal)
{
    struct hive_health *health = &fixture_node(&scene->model, "q1")->health;
    health->faults = hive_calloc(1, sizeof *health->faults);
    health->faults[health->fault_count++].delay_ms = 400;
    assert_int_equal(press(scene, "X"), REACTION_ACT);
    scene->model.slow = 20;
    expect_status(scene, "X", "mark both with the space bar");
}

TEST(after_a_partition_x_heals_the_links)
{
    for (size_t i = 0; i < scene->model.node_count; i++)
        scene->model.nodes[i]->health.can_fault = true;
    assert_int_equal(press(scene, "  |y"), REACTION_ACT);
    cut(scene, "q1", "q3");
    cut(scene, "q2", "q3");
    assert_shows(scene, "X heal the links");
    assert_int_equal(press(scene, "X"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_HEAL);
    assert_int_equal(press(scene, "y"), REACTION_NONE); /* out of habit */
    press(scene, "k kk ");
    assert_null(strstr(screen_text(scene, 80, 24, false), "heal the links"));
    press(scene, "X");
    assert_shows(scene, "Cut the link q2 - q1?");
}

TEST(cutting_the_last_link_to_a_majority_needs_the_name)
{
    for (size_t i = 0; i < scene->model.node_count; i++)
        scene->model.nodes[i]->health.can_fault = true;
    fixture_fail(&scene->model, "q4", -ECONNREFUSED);
    fixture_fail(&scene->model, "q5", -ECONNREFUSED);
    cut(scene, "q1", "q2"); /* only q3 reaches both others */
    expect_mode(scene, "jj  X", IN_QUESTION);
    assert_false(needs_name(scene)); /* q4 is down */
    press(scene, "\033\033g j X");
    assert_true(needs_name(scene));
    assert_shows(scene, "no queen reaches 3 of 5");
    assert_int_equal(press(scene, "q1\r"), REACTION_ACT);
}

TEST(a_question_blames_cut_links_if_enough_queens_will_still_run)
{
    fixture_fail(&scene->model, "q5", -ECONNREFUSED);
    cut(scene, "q2", "q3");
    cut(scene, "q2", "q4");
    press(scene, "K");
    assert_shows(scene, "No majority will be left: no queen reaches 3 of 5");
    press(scene, "\033R");
    assert_shows(scene, "No majority until it is back: no queen reaches 3 of 5");
}

TEST(a_question_counts_a_running_queen_that_is_cut_off_from_the_leader)
{
    fixture_fail(&scene->model, "q5", -ECONNREFUSED);
    cut(scene, "q1", "q4");
    cut(scene, "q2", "q4");
    cut(scene, "q3", "q4");
    press(scene, "jK"); /* q1, q3 and q4 will run */
    assert_shows(scene, "No majority will be left: no queen reaches 3 of 5");
}

TEST(a_question_names_the_leader_but_promises_no_election_over_links_with_faults)
{
    cut(scene, "q2", "q3");
    press(scene, "K");
    assert_false(needs_name(scene));
    assert_shows(scene, "It is the leader, and links between queens have faults");
}

TEST(a_question_counts_queens_that_only_the_leader_reaches)
{
    struct model *model = calm_model(scene, 5, 3);
    fixture_fail(model, "q4", -ETIMEDOUT);
    fixture_fail(model, "q5", -ETIMEDOUT);
    fixture_node(model, "q4")->failing_ms = fixture_node(model, "q5")->failing_ms = model->now_ms - 10000;
    press(scene, "K");
    assert_shows(scene, "queens 5/5");
    assert_false(needs_name(scene));
    assert_shows(scene, "It is the leader: the others will elect a new one");
}

TEST(the_leadership_is_transferred_to_the_selected_queen)
{
    for (size_t i = 0; i < scene->model.queen_count; i++)
        snprintf(scene->model.nodes[i]->health.id, HIVE_NAME_BYTES, "%zu77", i + 1);
    scene->ui.rights.no_actions = "the launcher is not needed for this";
    expect_status(scene, "L", "q1 is already the leader");
    press(scene, "jL");
    assert_shows(scene, "Hand the leadership to q2?");
    assert_int_equal(press(scene, "y"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_TRANSFER);
    assert_string_equal(scene->ui.request.action.member, "277");
    expect_status(scene, "GL", "only a running queen");
    fixture_fail(&scene->model, "q2", -ECONNREFUSED);
    expect_status(scene, "gjL", "only a running queen");
    fixture_fail(&scene->model, "q1", -ECONNREFUSED);
    expect_status(scene, "gjjL", "there is no leader");
}

/* ---- menus ---- */

TEST(fuzzy_matching_prefers_words_and_letters_in_a_row)
{
    static const struct {
        const char *pattern, *text;
        int least, most;
    } cases[] = {{"", "anything", 0, 0},
                 {"  ", "anything", 0, 0},
                 {"kln", "Kill the node", 1, 99},
                 {"ki no", "Kill the node", 1, 99},
                 {"nk", "Kill the node", -1, -1},
                 {"kk", "Kill", -1, -1},
                 {"x", "", -1, -1}};
    static const char *const better[][3] = {{"kill", "Kill: a node", "k i l l"},
                                            {"node", "the node", "another dune"},
                                            {"q1", "q1", "q21"},
                                            {"cl", "xcx cl", "xcx l"}};
    for (size_t i = 0; i < LENGTH(cases); i++) {
        int score = fuzzy_score(cases[i].pattern, cases[i].text);
        assert_true(score >= cases[i].least && score <= cases[i].most);
    }
    for (size_t i = 0; i < LENGTH(better); i++)
        assert_true(fuzzy_score(better[i][0], better[i][1]) > fuzzy_score(better[i][0], better[i][2]));
}

TEST(the_palette_finds_commands_themes_and_nodes)
{
    press(scene, "j:kill");
    assert_shows(scene, ":kill");
    assert_int_equal(press(scene, "\r"), REACTION_NONE);
    assert_int_equal(mode_of(scene), IN_QUESTION);
    assert_string_equal(scene->ui.request.action.node, "q2");
    assert_int_equal(press(scene, "\033:quit\r"), REACTION_QUIT);
    expect_selected(scene, ":d3\r", "d3");
    expect_selected(scene, ":8082\r", "q3");
    assert_int_equal(press(scene, ":theme lig\r"), REACTION_THEME | REACTION_CONFIG);
    assert_string_equal(scene->ui.theme, "light");
    assert_int_equal(press(scene, ":light\r"), REACTION_THEME | REACTION_CONFIG); /* not the light load */
    press(scene, ":q");
    for (int i = 0; i < 1000; i++)
        press_key(scene, KEYS_DOWN);
    assert_shows(scene, "127.0.0.1:8084"); /* the last line */
    expect_selected(scene, "5\r", "q5");   /* the first one of another list */
    press(scene, ":zzzz");
    assert_shows(scene, "not found");
    assert_int_equal(press(scene, "\r"), REACTION_NONE);
    for (int i = 0; i < 1000; i++) {
        char address[HIVE_ADDRESS_BYTES];
        snprintf(address, sizeof address, "10.0.0.1:%d", 1000 + i);
        model_add(&scene->model, HIVE_ROLE_DRONE, address);
    }
    press(scene, ":");
    expect_selected(scene, "10.0.0.1:1777\r", "10.0.0.1:1777");
}

TEST(a_node_that_has_ended_meanwhile_is_started)
{
    press(scene, "R");
    change_q1(scene, HIVE_NODE_DEAD, 0, 0);
    assert_int_equal(press(scene, "y"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.process.pid, 0);
}

/* A poll can fail before the launcher has reported the end of the process, and would then refuse its pid. */
TEST(a_node_that_is_shown_as_down_is_started_without_a_question)
{
    model_take_failure(&scene->model, model_node_named(&scene->model, "q1"), -ECONNREFUSED, "refused");
    assert_shows(scene, "q1 DOWN");
    assert_int_equal(press(scene, "R"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_RESTART);
    assert_int_equal(scene->ui.request.action.process.pid, 0);
}

TEST(a_signal_is_for_the_node_that_was_selected)
{
    static const enum action_kind kinds[] = {ACTION_STOP, ACTION_KILL, ACTION_PAUSE, ACTION_RESUME};
    for (int i = 0; i < 4; i++) {
        press_key(scene, KEYS_F1 + 8);
        assert_shows(scene, "Send to q1");
        for (int j = 0; j < i; j++)
            press(scene, "j");
        expect_mode(scene, "\r", IN_QUESTION);
        assert_int_equal(scene->ui.request.action.kind, kinds[i]);
        assert_string_equal(scene->ui.request.action.node, "q1");
        press(scene, "n");
    }
    press_key(scene, KEYS_F1 + 8);
    change_q1(scene, HIVE_NODE_RUNNING, 9999, 1000);
    expect_status(scene, "\r", "the process of q1 has ended meanwhile; nothing was done");
}

TEST(nodes_are_added_and_clusters_chosen_from_menus)
{
    char names[3][HIVE_NAME_BYTES] = {"alpha", "hive-a", "zeta"};
    press(scene, "A");
    assert_shows(scene, "Add a node");
    assert_int_equal(press(scene, "\r"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_ADD_DRONE);
    assert_int_equal(press(scene, "Aj\r"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_ADD_QUEEN);
    assert_int_equal(press(scene, "A\033"), REACTION_NONE);
    assert_int_equal(press(scene, "C"), REACTION_CLUSTERS);
    menu_offer_clusters(&scene->ui, &scene->model, names, 3);
    assert_shows(scene, "current"); /* which is selected */
    assert_int_equal(press(scene, "j\r"), REACTION_CLUSTER);
    assert_string_equal(scene->ui.request.text, "zeta");
    menu_offer_clusters(&scene->ui, &scene->model, names, 0);
    expect_status(scene, "", "no cluster is running on this machine");
}

TEST(the_selected_line_of_a_menu_is_visible_on_every_screen)
{
    static const char *const menus[][2] = {{"Aj", "a queen"}, {":kill", "Kill: kill"}};
    for (size_t i = 0; i < LENGTH(menus); i++) {
        press(scene, menus[i][0]);
        for (int columns = 20; columns <= 200; columns += 3) {
            for (int rows = 5; rows <= 60; rows += 2)
                assert_shows_at(scene, columns, rows, menus[i][1]);
        }
        press(scene, "\033");
    }
}

/* ---- the mouse ---- */

/* Clicks on a cell with this tag (`wheel` 0) or turns the wheel on it. */
static unsigned point(struct scene *scene, uint32_t tag, int wheel)
{
    struct cells cells;
    bool is_there = false;
    render(&scene->model, &scene->ui, 80, 24, false, &cells);
    for (int i = 0; i < 80 * 24; i++)
        is_there = is_there || cells.grid[i].tag == tag;
    cells_finish(&cells);
    assert_true(is_there);
    return input_mouse(&scene->ui, &scene->model, tag, wheel);
}

TEST(clicks_select_and_sort_and_the_wheel_scrolls)
{
    point(scene, TAG(TAG_NODE, 2), 0);
    expect_selected(scene, "", "q3");
    point(scene, TAG(TAG_NODE, 6), 0);
    input_mouse(&scene->ui, &scene->model, TAG(TAG_NODE, 4000), 0); /* removed since the frame */
    expect_selected(scene, "", "d2");
    point(scene, TAG(TAG_EVENT, 0), 0);
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_EVENTS);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(point(scene, TAG(TAG_TITLE, i < 2 ? SORT_LAG : SORT_TERM), 0), REACTION_CONFIG);
        assert_int_equal(scene->ui.lists.is_sort_reversed, i == 1);
    }
    point(scene, TAG(TAG_TITLE, SORT_NAME), 0);
    assert_shows(scene, "sorted by name");
    for (int i = 0; i < 30; i++)
        events_add(&scene->model.events, FIXTURE_UNIX_MS + i, EVENT_INFO, EVENT_OTHER, NULL, "event %d", i);
    point(scene, TAG(TAG_NODE, 0), 0);
    point(scene, TAG(TAG_NODE, 0), 1);
    point(scene, TAG(TAG_EVENT, 1), 1);
    expect_selected(scene, "", "q4");
    assert_int_not_equal(scene->ui.selection.event_serial, 0);
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_QUEENS);
    point(scene, TAG(TAG_EVENT, 2), 0);
    assert_int_equal(scene->ui.selection.event_serial,
                     scene->model.events.items[scene->model.events.count - 2].serial);
    point(scene, TAG(TAG_EVENT, 2), 0); /* the same as Enter */
    expect_status(scene, "", "what led to this event is not known");
}

TEST(the_palette_goes_to_a_node_from_everywhere)
{
    struct tasks tasks;
    tasks_init(&tasks, NULL, NULL, &scene->model);
    scene->ui.tasks = &tasks;
    static const char *const screens[] = {"t", "e", "\t\t"};
    for (size_t i = 0; i < LENGTH(screens); i++) {
        press(scene, screens[i]);
        press(scene, ":q3\r");
        assert_shows(scene, ">  q3 ");
        press(scene, "g");
    }
    tasks_finish(&tasks);
}

TEST(keys_dialogs_and_menus_take_clicks)
{
    point(scene, TAG(TAG_KEY, '?'), 0);
    assert_int_equal(mode_of(scene), IN_HELP);
    input_mouse(&scene->ui, &scene->model, 0, 0);
    assert_int_equal(mode_of(scene), NO_OVERLAY);
    point(scene, TAG(TAG_KEY, 'K'), 0);
    assert_int_equal(input_mouse(&scene->ui, &scene->model, TAG(TAG_NODE, 1), 0), REACTION_NONE);
    assert_int_equal(mode_of(scene), IN_QUESTION); /* the click was beside it */
    assert_int_equal(point(scene, TAG(TAG_ANSWER, 0), 0), REACTION_NONE);
    assert_int_equal(mode_of(scene), NO_OVERLAY);
    press(scene, "K");
    assert_int_equal(point(scene, TAG(TAG_ANSWER, 1), 0), REACTION_ACT);
    press(scene, "A");
    assert_int_equal(point(scene, TAG(TAG_CHOICE, 1), 0), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_ADD_QUEEN);
    press(scene, "A");
    assert_int_equal(input_mouse(&scene->ui, &scene->model, TAG(TAG_NODE, 1), 0), REACTION_NONE);
    assert_int_equal(mode_of(scene), NO_OVERLAY);
}
