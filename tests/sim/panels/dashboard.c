/* Feeds hivetop's model as its poller does, and hands each text that hivetop makes of it to the claims. */
#include "sim/panels/dashboard.h"

#include "model/last_election.h"
#include "screens/screens.h"
#include "sim/panels/claims.h"
#include "sim/panels/cluster.h"
#include "story/story.h"
#include "ui/input.h"
#include "views/layout.h"

#define FEW_ROWS 8 /* of a panel on a small screen */
#define STORY_POLLS                                                                                          \
    4 /* on average, the sentences of `launcher events` are judged after one of this many polls */

static struct model model;
static struct ui ui;
static struct hive_event events[CLUSTER_EVENTS];

static void set_time(void)
{
    model_set_time(&model, (truth.now_us - TRUTH_EPOCH_US) / 1000, truth.now_us / 1000);
}

/* The node of the queen in the model, or NULL if the queen is not listed there. */
static struct node *node_of(int queen)
{
    char name[HIVE_NAME_BYTES];
    snprintf(name, sizeof name, "q%d", queen);
    return model_node_named(&model, name);
}

void dashboard_begin(void)
{
    model = (struct model){.has_launcher = true};
    set_time();
    model_take_cluster_file(&model, cluster_file());
}

void dashboard_add_event(int queen, enum hive_event_kind kind, uint64_t value, uint64_t to)
{
    struct hive_event event = {.time_us = truth.now_us, .kind = kind, .from = value, .to = to};
    snprintf(event.node, sizeof event.node, "q%d", queen);
    set_time();
    model_take_cluster_file(&model, cluster_file());
    model_take_write_event(&model, &event);
}

static void poll_queens(void)
{
    set_time();
    model_take_cluster_file(&model, cluster_file());
    EACH_QUEEN(queen, truth.listed) {
        const struct truth_state *state = truth_at(queen, truth.now_us);
        if (state->is_paused != node_of(queen)->is_stopped)
            model_take_stopped(&model, node_of(queen), state->is_paused);
    }
    EACH_QUEEN(queen, truth_running()) {
        struct health_report report = {0};
        cluster_health(queen, &report.health);
        model_take_health(&model, node_of(queen), &report, 100);
    }
    EACH_QUEEN(queen, truth_running()) {
        struct node *node = node_of(queen);
        if (node->events_process != hive_health_process(&node->health))
            node->events_taken = 0;
        node->events_process = hive_health_process(&node->health);
        model_take_story(&model, node, events, cluster_events(queen, node->events_taken, events));
        truth.queens[queen].polled_us = truth.now_us;
    }
}

/* ---- diagrams ---- */

/* Makes the diagram of the term as `launcher why` does, from the events that the queens still have. */
static void check_launcher_why(const struct election *shown)
{
    struct hive_story story = {0};
    struct election election = {0};
    for (size_t i = 0; i < cluster_file()->event_count; i++)
        hive_story_add(&story, &cluster_file()->events[i]);
    EACH_QUEEN(queen, truth_running()) {
        size_t count = cluster_events(queen, 0, events);
        for (size_t i = 0; i < count; i++)
            story_add_of_queen(&story, cluster_file(), &events[i]);
    }
    while (hive_story_add_lost_leader(&story, true) || hive_story_settle(&story))
        continue;
    int64_t settled_us = election_settled_us(truth.now_us, cluster_file()->slow);
    if (model.now_ms % STORY_POLLS == 0)
        claims_check_story(&story, settled_us);
    const struct hive_event *outcome = hive_story_election(&story, shown->term);
    EACH_QUEEN(queen, truth.listed)
        lanes_lane(&election.lanes, node_of(queen)->name);
    if (outcome)
        election_find(&election, &story, outcome, settled_us);
    if (election.count > 1) {
        election_condense(&election, INT32_MAX);
        election_draw(&election);
        claims_check_election(&election, true, true);
        claims_compare_durations(shown, &election);
    }
    election_finish(&election);
    hive_story_finish(&story);
}

static void check_panel(int rows)
{
    struct last_election last;
    last_election_init(&last, &model);
    if (last.write.count) {
        write_condense(&last.write, rows);
        write_draw(&last.write);
        claims_check_write(&last.write);
    } else if (last.election.count) {
        election_condense(&last.election, rows);
        election_draw(&last.election);
        claims_check_election(&last.election, false, rows > FEW_ROWS);
        if (rows > FEW_ROWS)
            check_launcher_why(&last.election);
    }
    last_election_finish(&last);
}

/* ---- screens ---- */

/* Checks the main screen after this key was pressed on the queen, or without a key (0). */
static void check_screen(int key, int queen)
{
    struct hive_buffer text = {0};
    struct cells cells;
    ui_init(&ui, all_screens, 500);
    /* The tips depend on what the user has tried. */
    ui.has_tried[ACTION_KILL] = ui.has_tried[ACTION_PARTITION] = model.now_ms % 2;
    for (int presses = 0; presses <= 2 * TRUTH_QUEENS; presses++) {
        render(&model, &ui, 160, 45, false, &cells);
        cells_finish(&cells);
        const struct node *selected = ui_selected(&ui, &model);
        if (!key || selected == node_of(queen))
            break;
        input_key(&ui, &model,
                  selected && strcmp(selected->name, node_of(queen)->name) > 0 ? KEYS_UP : KEYS_DOWN);
    }
    if (key)
        input_key(&ui, &model, key);
    render(&model, &ui, 160, 45, false, &cells);
    cells_print(&cells, &text);
    claims_check_screen(text.data, key, queen);
    cells_finish(&cells);
    hive_buffer_finish(&text);
    ui_finish(&ui);
}

void dashboard_poll(bool is_settled)
{
    poll_queens();
    check_panel(INT32_MAX);
    check_panel(FEW_ROWS);
    if (!is_settled)
        return;
    int queen = 1 + (int)(model.now_ms % TRUTH_QUEENS);
    check_screen(0, 0);
    if (truth_running() & TRUTH_BIT(queen))
        check_screen(model.now_ms / 10 % 2 ? 'K' : '|', queen);
}

/* ---- the past ---- */

static void check_events(void)
{
    for (const struct event *event = model.events.items; event < model.events.items + model.events.count;
         event++) {
        char text[2 * EVENT_TEXT_BYTES];
        view_event_text(&model.events, event, text, sizeof text);
        if (event->has_causes)
            claims_check_event(text, event->order_us);
    }
}

static void check_election_stops(void)
{
    int64_t later_ms = 0;
    for (int64_t stop_ms = model.unix_ms; (stop_ms = timeline_election_before(&model.timeline, stop_ms));) {
        if (later_ms)
            claims_compare_stops(stop_ms, later_ms);
        later_ms = stop_ms;
    }
}

void dashboard_finish(void)
{
    check_events();
    check_election_stops();
    model_finish(&model);
}
