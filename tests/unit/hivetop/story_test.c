/* Events of queens and of the launcher: one list in the order of time, whose causes can be shown. */
#include "base/reason.h"
#include "hivetop/recording/history.h"
#include "reports/replication_events.h"
#include "unit/hivetop/fixture.h"

#define AT_US(ms) ((FIXTURE_UNIX_MS + (ms)) * 1000)

static void take(struct scene *scene, const char *name, const struct hive_event *events, size_t count)
{
    model_take_story(&scene->model, fixture_node(&scene->model, name), events, count);
}

#define TAKE(name, ...)                                                                                      \
    take(scene, name, (struct hive_event[]){__VA_ARGS__}, LENGTH(((struct hive_event[]){__VA_ARGS__})))

#define Q1 "127.0.0.1:8080"
#define Q2 "127.0.0.1:8081"
#define Q3 "127.0.0.1:8082"

#define Q2_ABOUT(queen) .node = Q2, .peer = queen, .term = 4

/* The launcher kills q1, and q2 is elected. The answer of q3 arrives last. */
static void elect(struct scene *scene)
{
    struct hive_cluster_file_node nodes[8];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 3);
    struct hive_event killed = {.number = 1, .kind = HIVE_EVENT_KILLED, .time_us = AT_US(-100), .node = "q1"};
    file.has_events = true;
    file.events = &killed;
    file.event_count = 1;
    nodes[0].state = HIVE_NODE_STOPPED;
    nodes[0].exit_status = SIGKILL;
    model_take_cluster_file(&scene->model, &file);
    TAKE("q2",
         {.number = 1, .kind = HIVE_EVENT_PRE_VOTE, .time_us = AT_US(-90), .node = Q2, .peer = Q1, .term = 4},
         {.number = 2,
          .kind = HIVE_EVENT_CANDIDATE,
          .time_us = AT_US(-80),
          .node = Q2,
          .term = 4,
          .voters = 3},
         {.number = 3, .kind = HIVE_EVENT_GOT_VOTE, .time_us = AT_US(-70), .node = Q2, .peer = Q3, .term = 4},
         {.number = 4, .kind = HIVE_EVENT_LEADER, .time_us = AT_US(-70) + 1, .node = Q2, .term = 4});
    TAKE("q3", {.number = 1,
                .kind = HIVE_EVENT_VOTED,
                .time_us = AT_US(-70) - 1,
                .node = Q3,
                .peer = Q2,
                .term = 4});
}

TEST(events_of_all_nodes_are_in_the_order_of_time)
{
    static const char *const texts[] = {"q1 was killed",
                                        "q2 starts a pre-vote for term 4: no heartbeat from its leader q1",
                                        "q2 is a candidate in term 4, and votes for itself",
                                        "q3 votes for q2 in term 4",
                                        "q2 has 2 of 2 needed votes",
                                        "q2 became leader of term 4"};
    elect(scene);
    const struct events *events = &scene->model.events;
    assert_true(events->count >= LENGTH(texts));
    for (size_t i = 0; i < LENGTH(texts); i++)
        assert_string_equal(events->items[events->count - LENGTH(texts) + i].text, texts[i]);
    assert_int_equal(count_events(&scene->model, "went down"), 0); /* the launcher's event is enough */
    assert_shows(scene, "* q2 became leader of term 4");
}

TEST(a_restarted_queen_is_seen_to_catch_up)
{
    elect(scene);
    TAKE("q2", {.number = 5, .kind = HIVE_EVENT_RUN, .time_us = AT_US(-50), .node = "q1"},
         {.number = 6, .kind = HIVE_EVENT_BEHIND, .time_us = AT_US(-40), Q2_ABOUT(Q1), .from = 7},
         {.number = 7, .kind = HIVE_EVENT_BEHIND, .time_us = AT_US(-30), Q2_ABOUT(Q3), .from = 8},
         {.number = 8, .kind = HIVE_EVENT_CAUGHT_UP, .time_us = AT_US(-20), Q2_ABOUT(Q1), .to = 9},
         {.number = 9, .kind = HIVE_EVENT_CAUGHT_UP, .time_us = AT_US(-10), Q2_ABOUT(Q3), .to = 9});
    assert_shows(scene, "q1 has caught up with q2 to match index 9");
    const struct events *events = &scene->model.events;
    assert_int_equal(events->items[events->count - 1].kind, EVENT_STEP); /* q3 was only late */
}

TEST(events_of_the_launcher_are_taken_once_whatever_the_clock_says)
{
    struct hive_cluster_file_node nodes[5];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 0);
    struct hive_event cut = {.kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2"};
    /* The clock jumps forward and back. A new launcher has no events, and counts from 1 again. */
    static const struct {
        uint64_t number;
        int64_t hour;
        int count;
    } steps[] = {{1, 0, 1}, {1, 1, 1}, {2, -1, 2}, {2, 0, 2}, {0, 0, 2}, {1, 0, 3}, {1, 2, 3}};
    file.has_events = true;
    file.events = &cut;
    for (size_t i = 0; i < LENGTH(steps); i++) {
        cut.number = steps[i].number;
        cut.time_us = AT_US(steps[i].hour * 3600000 + (int64_t)i);
        file.event_count = cut.number > 0;
        model_take_cluster_file(&scene->model, &file);
        if (count_events(&scene->model, "cut") != steps[i].count)
            fail_msg("step %zu: %d events", i, count_events(&scene->model, "cut"));
    }
}

#define LOST "lost contact with the majority"

/* An event and its age in milliseconds. */
static void happen(struct scene *scene, int ago_ms, enum hive_event_kind kind, const char *node,
                   uint64_t term)
{
    struct hive_event event = {.kind = kind, .time_us = AT_US(-ago_ms), .term = term};
    snprintf(event.node, sizeof event.node, "%s", node);
    snprintf(event.reason, sizeof event.reason, "%s", kind == HIVE_EVENT_FOLLOWER ? LOST : "");
    take(scene, "q1", &event, 1);
}

TEST(an_outage_begins_with_the_pause_of_a_leader_that_steps_down_when_it_is_resumed)
{
    happen(scene, 20000, HIVE_EVENT_LEADER, "q1", 3);
    happen(scene, 15000, HIVE_EVENT_PAUSED, "q1", 0); /* it still leads after this one */
    happen(scene, 14950, HIVE_EVENT_RESUMED, "q1", 0);
    happen(scene, 6000, HIVE_EVENT_PAUSED, "q1", 0);
    happen(scene, 5999, HIVE_EVENT_PAUSED, "q2", 0);
    happen(scene, 1000, HIVE_EVENT_RESUMED, "q1", 0);
    happen(scene, 998, HIVE_EVENT_FOLLOWER, "q1", 3);
    happen(scene, 751, HIVE_EVENT_NOBODY_WON, "", 4);
    happen(scene, 750, HIVE_EVENT_LEADER, "q3", 5);
    assert_shows(scene, "q3 became leader of term 5, 5s after q1 was paused");
}

TEST(a_leader_that_is_stopped_is_not_lost)
{
    happen(scene, 20000, HIVE_EVENT_LEADER, "q1", 3);
    happen(scene, 1000, HIVE_EVENT_TERMINATED, "q1", 0);
    happen(scene, 990, HIVE_EVENT_LEADER, "q3", 4);
    assert_shows(scene, "q3 became leader of term 4, 10 ms after q1 was stopped");
}

TEST(a_leader_that_hands_over_is_not_lost_without_a_launcher_either)
{
    struct model *model = &scene->model;
    const struct hive_event candidacy = {.time_us = (model->unix_ms - 995) * 1000,
                                         .kind = HIVE_EVENT_CANDIDATE,
                                         .node = "q3",
                                         .term = 4,
                                         .reason_code = HIVE_REASON_TRANSFER};
    happen(scene, 20000, HIVE_EVENT_LEADER, "q1", 3);
    happen(scene, 990, HIVE_EVENT_LEADER, "q3", 4);
    events_add(&model->events, model->unix_ms - 980, EVENT_BAD, EVENT_LOST, "q1", "q1 went down");
    assert_shows(scene, "right after q1 was lost");
    model_take_story(model, model_node_named(model, "q3"), &candidacy, 1);
    assert_shows(scene, "right after q1 handed over");
}

/* q1 has won term 4 after its restart, and the events of that process were lost. */
TEST(the_loss_of_an_earlier_leader_does_not_explain_a_handover)
{
    struct model *model = &scene->model;
    const struct hive_event candidacy = {.time_us = (model->unix_ms - 995) * 1000,
                                         .kind = HIVE_EVENT_CANDIDATE,
                                         .node = "q3",
                                         .term = 5,
                                         .reason_code = HIVE_REASON_TRANSFER};
    happen(scene, 20000, HIVE_EVENT_LEADER, "q1", 3);
    happen(scene, 1300, HIVE_EVENT_KILLED, "q1", 0);
    model_take_story(model, model_node_named(model, "q3"), &candidacy, 1);
    happen(scene, 990, HIVE_EVENT_LEADER, "q3", 5);
    assert_shows(scene, "q3 became leader of term 5");
    assert_null(events_cause(&model->events, &model->events.items[model->events.count - 1]));
}

TEST(an_outage_begins_with_the_first_of_several_losses)
{
    happen(scene, 20000, HIVE_EVENT_LEADER, "q1", 3);
    happen(scene, 8000, HIVE_EVENT_FOLLOWER, "q1", 3);
    happen(scene, 1000, HIVE_EVENT_KILLED, "q1", 0);
    happen(scene, 750, HIVE_EVENT_LEADER, "q3", 4);
    assert_shows(scene, "q3 became leader of term 4, 7s after q1 stepped down");
}

TEST(a_loss_after_which_the_leader_went_on_explains_no_election)
{
    const struct events *events = &scene->model.events;
    happen(scene, 20000, HIVE_EVENT_LEADER, "q1", 3);
    fixture_fail(&scene->model, "q1", -ETIMEDOUT);
    fixture_fail(&scene->model, "q1", -ETIMEDOUT);
    fixture_answer_queen(&scene->model, 1, 5, 3,
                         &(struct fixture_queen){.state = HIVE_RAFT_LEADER, .term = 3});
    assert_int_equal(count_events(&scene->model, "q1 answers again"), 1);
    happen(scene, -9000, HIVE_EVENT_LEADER, "q3", 4);
    assert_null(events_cause(events, &events->items[events->count - 1]));
}

/* q1 leads term 3. */
TEST(a_leader_that_returns_too_late_is_no_loss)
{
    const struct events *events = &scene->model.events;
    TAKE("q2", {.number = 1, .kind = HIVE_EVENT_LEADER, .time_us = AT_US(-90), .node = Q2, .term = 2},
         {.number = 2,
          .kind = HIVE_EVENT_FOLLOWER,
          .time_us = AT_US(-80),
          .node = Q2,
          .term = 2,
          .reason = LOST});
    assert_string_equal(events->items[events->count - 1].text, "q2 lost the majority and stepped down");
    assert_int_equal(events->items[events->count - 1].level, EVENT_INFO);
    TAKE("q3", {.number = 1, .kind = HIVE_EVENT_LEADER, .time_us = AT_US(-70), .node = Q3, .term = 4},
         {.number = 2,
          .kind = HIVE_EVENT_FOLLOWER,
          .time_us = AT_US(-60),
          .node = Q3,
          .term = 4,
          .reason = LOST});
    assert_string_equal(events->items[events->count - 1].text, "q3 lost the majority and stepped down");
    assert_int_equal(events->items[events->count - 1].level, EVENT_BAD);
}

TEST(enter_shows_what_led_to_an_event)
{
    elect(scene);
    press(scene, "\t\t\r");
    assert_int_equal(mode_of(scene), IN_WHY);
    assert_shows(scene, "why? q2 became leader of term 4");
    assert_shows(scene, "    0.0 ms  q1 was killed");
    assert_shows(scene, "   30.0 ms  q3 votes for q2 in term 4");
    assert_shows_at(scene, 60, 11,
                    "   30.0 ms  q2 became leader of term 4"); /* causes wrap, and the end stays */
    for (int i = 0; i < 24; i++) {
        struct cells cells;
        show_screen(scene, i % 2 ? &checks_screen : &why_screen);
        render(&scene->model, &scene->ui, 80, 1 + i / 2, false, &cells);
        check_cells(&cells, 80, 1 + i / 2);
        cells_finish(&cells);
    }
    show_screen(scene, &why_screen);
    events_add(&scene->model.events, FIXTURE_UNIX_MS, EVENT_INFO, EVENT_OTHER, NULL, "something else");
    assert_shows(scene, "why? q2 became leader of term 4");
    press(scene, " ");
    assert_int_equal(mode_of(scene), NO_OVERLAY);
    press(scene, "g\r");
    assert_int_equal(mode_of(scene), NO_OVERLAY);
}

TEST(what_the_user_did_here_is_marked)
{
    struct action kill = {.kind = ACTION_KILL, .node = "q1", .process = {.pid = 4711}};
    scene->model.has_launcher_events = true;
    model_take_action(&scene->model, &kill);
    model_take_action_done(&scene->model, &kill);
    elect(scene);
    assert_int_equal(count_events(&scene->model, "q1 was killed by you"), 1);
    assert_int_equal(count_events(&scene->model, "killed"), 1);
}

/* The user restarts q1, and then it is stopped. Returns how often that is said to be the user's doing. */
static int count_own_stops(struct scene *scene, enum condition before)
{
    struct hive_cluster_file_node nodes[8];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 3);
    struct hive_event stopped = {
        .number = 1, .kind = HIVE_EVENT_TERMINATED, .time_us = AT_US(0), .node = "q1"};
    scene->model.has_launcher_events = file.has_events = true;
    file.events = &stopped;
    file.event_count = 1;
    fixture_node(&scene->model, "q1")->condition = before;
    model_take_action(&scene->model, &(struct action){.kind = ACTION_RESTART, .node = "q1"});
    model_take_cluster_file(&scene->model, &file);
    elect(scene);
    assert_int_equal(count_events(&scene->model, "q1 was stopped"), 1);
    return count_events(&scene->model, "q1 was stopped by you");
}

TEST(a_restart_stops_a_node_that_runs)
{
    assert_int_equal(count_own_stops(scene, CONDITION_UP), 1);
}

TEST(a_restart_does_not_stop_a_node_that_is_down)
{
    assert_int_equal(count_own_stops(scene, CONDITION_DOWN), 0);
}

/* The queen answers after its events 1 to `last`. */
static void answer(struct scene *scene, const char *name, uint64_t last)
{
    struct fixture_queen queen = follower;
    fixture_answer_queen(&scene->model, name[1] - '0', 5, 0, &queen);
    fixture_node(&scene->model, name)->health.last_event = last;
}

TEST(a_split_vote_is_reported_once_all_queens_have_answered)
{
    struct hive_event two[] = {
        {.number = 1,
         .kind = HIVE_EVENT_CANDIDATE,
         .time_us = AT_US(-80),
         .node = Q2,
         .term = 15,
         .voters = 5},
        {.number = 2, .kind = HIVE_EVENT_FOLLOWER, .time_us = AT_US(-70), .node = Q2, .term = 15}};
    struct hive_event three[] = {two[0], two[1]};
    snprintf(three[0].node, sizeof three[0].node, Q3);
    snprintf(three[1].node, sizeof three[1].node, Q3);
    answer(scene, "q2", 2);
    answer(scene, "q3", 2);
    take(scene, "q2", two, 2);
    assert_int_equal(count_events(&scene->model, "nobody won"), 0);
    take(scene, "q3", three, 2);
    answer(scene, "q3", 2);
    assert_int_equal(count_events(&scene->model, "term 15: split vote, nobody won"), 1);
    assert_int_equal(count_events(&scene->model, "nobody won"), 1);
}

TEST(the_history_has_the_causes_too)
{
    struct history history;
    struct history_cursor cursor = {0};
    history_init(&history, 1 << 20);
    history_start(&history, &scene->model);
    scene->model.listener = history_take;
    scene->model.listener_context = &history;
    elect(scene);
    const struct model *past = history_seek(&history, &cursor, scene->model.now_ms);
    assert_int_equal(past->story.count, scene->model.story.count);
    assert_memory_equal(past->story.items, scene->model.story.items,
                        past->story.count * sizeof *past->story.items);
    assert_int_equal(past->events.count, scene->model.events.count);
    history_cursor_finish(&cursor);
    history_start(&history, &scene->model); /* as a snapshot */
    past = history_seek(&history, &cursor, scene->model.now_ms);
    assert_int_equal(past->story.count, scene->model.story.count);
    history_cursor_finish(&cursor);
    history_finish(&history);
}

/* The launcher's file has these events, numbered from 1. */
static void take_file(struct model *model, struct hive_event *events, size_t count)
{
    struct hive_cluster_file_node nodes[5];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 0);
    for (size_t i = 0; i < count; i++)
        events[i].number = i + 1;
    file.has_events = true;
    file.events = events;
    file.event_count = count;
    model_take_cluster_file(model, &file);
}

TEST(only_the_change_of_links_that_was_requested_here_is_marked)
{
    static const struct {
        struct action action;
        struct hive_event other, own;
        const char *text;
    } cases[] = {
        {{.kind = ACTION_CUT, .node = "q1", .other = "q2"},
         {.kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q3"},
         {.kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2"},
         "the link q1 - q2 was cut by you"},
        {{.kind = ACTION_HEAL, .node = "q1", .other = "q2"},
         {.kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2"},
         {.kind = HIVE_EVENT_HEALED, .node = "q1", .peer = "q2"},
         "the link q1 - q2 was healed by you"},
        {{.kind = ACTION_HEAL},
         {.kind = HIVE_EVENT_HEALED, .reason = "no longer lossy"},
         {.kind = HIVE_EVENT_HEALED},
         "all links were healed by you"},
        {{.kind = ACTION_PARTITION, .node = "q2,q1"},
         {.kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2, q3, q4, q5"},
         {.kind = HIVE_EVENT_CUT, .node = "q1, q2", .peer = "q3, q4, q5"},
         "q1, q2 were cut off from q3, q4, q5 by you"},
        {{.kind = ACTION_PARTITION, .node = "q1"},
         {.kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2"},
         {.kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2, q3, q4, q5"},
         "q1 was cut off from q2, q3, q4, q5 by you"},
        {{.kind = ACTION_DELAY, .node = "q1"},
         {.kind = HIVE_EVENT_LOSSY, .node = "q1", .peer = "q2, q3, q4, q5", .reason = "loses 5 %"},
         {.kind = HIVE_EVENT_DELAYED, .node = "q1", .peer = "q2, q3, q4, q5", .reason = "300 ms"},
         "links were delayed between q1 and q2, q3, q4, q5 by you"},
        {{.kind = ACTION_LOSE, .node = "q1"},
         {.kind = HIVE_EVENT_LOSSY, .node = "q1", .peer = "q2", .reason = "loses 5 %"},
         {.kind = HIVE_EVENT_LOSSY, .node = "q1", .peer = "q2, q3, q4, q5", .reason = "loses 5 %"},
         "links were made lossy between q1 and q2, q3, q4, q5 by you"},
    };
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct model *model = calm_model(scene, 5, 0);
        /* Other programs do the same before and afterwards. */
        struct hive_event events[] = {cases[i].own, cases[i].other, cases[i].own, cases[i].own};
        for (size_t j = 0; j < LENGTH(events); j++)
            events[j].time_us = (model->unix_ms + (j ? (int64_t)j : -1000)) * 1000;
        model_take_action(model, &cases[i].action);
        take_file(model, events, 2);
        assert_int_equal(count_events(model, "by you"), 0);
        take_file(model, events, LENGTH(events));
        assert_int_equal(count_events(model, cases[i].text), 1);
    }
}

TEST(a_change_of_links_that_has_failed_explains_no_event)
{
    struct action cut = {.kind = ACTION_CUT, .node = "q1", .other = "q2"};
    struct hive_event event = {.kind = HIVE_EVENT_CUT, .time_us = AT_US(1), .node = "q1", .peer = "q2"};
    model_take_action(&scene->model, &cut);
    model_take_action_failed(&scene->model, &cut, false, "refused");
    take_file(&scene->model, &event, 1);
    assert_int_equal(count_events(&scene->model, "by you"), 0);
}

TEST(nodes_that_returned_before_the_start_are_listed)
{
    struct hive_event events[] = {
        {.kind = HIVE_EVENT_KILLED, .time_us = AT_US(-900), .node = "q2"},
        {.kind = HIVE_EVENT_RUN, .time_us = AT_US(-800), .node = "q2"},
        {.kind = HIVE_EVENT_DIED, .time_us = AT_US(-700), .node = "q3", .reason = "signal 11"},
        {.kind = HIVE_EVENT_RUN, .time_us = AT_US(-600), .node = "q3"},
        {.kind = HIVE_EVENT_DIED, .time_us = AT_US(-500), .node = "q4", .reason = "signal 11"},
        {.kind = HIVE_EVENT_RUN, .time_us = AT_US(0), .node = "q4"}};
    take_file(&scene->model, events, LENGTH(events) - 1);
    take_file(&scene->model, events, LENGTH(events));
    assert_shows_at(scene, 80, 40, "q2 was started");
    assert_shows_at(scene, 80, 40, "q3 died: signal 11");
    assert_shows_at(scene, 80, 40, "q3 was started");
    /* The changes of its condition are events already. */
    assert_null(strstr(screen_text(scene, 80, 40, false), "q4 died"));
    assert_null(strstr(screen_text(scene, 80, 40, false), "q4 was started"));
}

TEST(a_leader_that_ends_before_the_next_poll_is_listed)
{
    struct hive_cluster_file_node nodes[8];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 3);
    struct hive_event killed = {.number = 1, .kind = HIVE_EVENT_KILLED, .time_us = AT_US(-50), .node = "q2"};
    file.has_events = true;
    file.events = &killed;
    file.event_count = 1;
    model_take_cluster_file(&scene->model, &file);
    TAKE("q3",
         {.number = 1, .kind = HIVE_EVENT_VOTED, .time_us = AT_US(-70), .node = Q3, .peer = Q2, .term = 4},
         {.number = 2, .kind = HIVE_EVENT_FOLLOWS, .time_us = AT_US(-60), .node = Q3, .peer = Q2, .term = 4});
    int count = 0;
    for (size_t i = 0; i < scene->model.events.count; i++)
        count += strcmp(scene->model.events.items[i].text, "q2 became leader of term 4") == 0;
    assert_int_equal(count, 1);
}
