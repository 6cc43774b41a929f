/* The frame of hivetop's unit tests. TEST(name) { ... } defines a test and registers it; each one gets a
 * new `scene`: a calm cluster and a dashboard without a terminal. The model gets every answer and failure
 * as from the poller. */
#ifndef TESTS_HIVETOP_TEST_H
#define TESTS_HIVETOP_TEST_H

#include <errno.h>
#include <locale.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "hive/file.h"
#include "hive/memory.h"
#include "hivetop/model/model.h"
#include "hivetop/model/summary.h"
#include "hivetop/screens/screens.h"
#include "hivetop/ui/input.h"
#include "hivetop/ui/keys.h"
#include "hivetop/views/layout.h"

#define LENGTH(array) (sizeof(array) / sizeof *(array))

/* ---- tests ---- */

struct scene {
    struct model model;
    struct ui ui;
};

static struct CMUnitTest all_tests[64];
static size_t test_count;

static int open_scene(void **state);
static int close_scene(void **state);

#define TEST(name)                                                                                           \
    static void name(struct scene *scene);                                                                   \
    static void run_##name(void **state)                                                                     \
    {                                                                                                        \
        name(*state);                                                                                        \
    }                                                                                                        \
    __attribute__((constructor)) static void add_##name(void)                                                \
    {                                                                                                        \
        if (test_count == LENGTH(all_tests))                                                                 \
            abort();                                                                                         \
        all_tests[test_count++] = (struct CMUnitTest){#name, run_##name, open_scene, close_scene, NULL};     \
    }                                                                                                        \
    static void name(struct scene *scene __attribute__((unused)))

int main(void)
{
    setenv("TZ", "UTC", 1);
    return _cmocka_run_group_tests("hivetop", all_tests, test_count, NULL, NULL);
}

/* ---- a cluster ---- */

#define FIXTURE_NOW_MS  INT64_C(100000)
#define FIXTURE_UNIX_MS INT64_C(1790000000000) /* 2026-09-21 14:13:20 UTC */
#define FIXTURE_UP_MS   INT64_C(950000)        /* uptime of the queens */

struct fixture_transition {
    int64_t before_ms; /* FIXTURE_UNIX_MS */
    uint64_t term;
    enum hive_raft_state state;
};

/* An answer of a queen. */
struct fixture_queen {
    enum hive_raft_state state;
    uint64_t term, last, commit, applied;
    const char *voted_for;
    long pid; /* 0: that of the cluster file */
    struct fixture_transition transitions[8];
    /* The user has caused the first of these transitions. */
    bool is_timed_out;
    uint64_t started_at;
};

static const struct fixture_queen follower = {
    .state = HIVE_RAFT_FOLLOWER, .term = 3, .last = 20, .commit = 20, .applied = 20};

/* The wall clocks of q1, q3 and q5 are ahead by this, and those of q2 and q4 are behind. */
static int64_t fixture_clock_ms;

static inline char *fixture_address(char role, int number, char text[HIVE_ADDRESS_BYTES])
{
    snprintf(text, HIVE_ADDRESS_BYTES, "127.0.0.1:%d", (role == 'q' ? 8079 : 5000) + number);
    return text;
}

static inline struct hive_cluster_file_node fixture_listed_node(char role, int number)
{
    struct hive_cluster_file_node node = {
        .role = role == 'q' ? HIVE_ROLE_QUEEN : HIVE_ROLE_DRONE,
        .state = HIVE_NODE_RUNNING,
        .process = {.pid = (role == 'q' ? 4710 : 4800) + number, .started_at = 1000}};
    snprintf(node.name, sizeof node.name, "%c%d", role, number);
    fixture_address(role, number, node.address);
    return node;
}

/* The state file of a cluster whose nodes all run; `nodes` has room for them. */
static inline struct hive_cluster_file fixture_cluster_file(struct hive_cluster_file_node *nodes, int queens,
                                                            int drones)
{
    struct hive_cluster_file file = {
        .name = "hive-a", .nodes = nodes, .node_count = (size_t)(queens + drones)};
    for (int i = 0; i < queens + drones; i++)
        nodes[i] = i < queens ? fixture_listed_node('q', i + 1) : fixture_listed_node('d', i - queens + 1);
    return file;
}

static inline struct node *fixture_node(const struct model *model, const char *name)
{
    struct node *node = model_node_named(model, name);
    assert_non_null(node);
    return node;
}

/* Takes the memory of `health`. */
static inline void fixture_answer(struct model *model, struct node *node, struct hive_health *health,
                                  int64_t round_trip_us)
{
    model_take_health(model, node, &(struct health_report){.health = *health}, round_trip_us);
    *health = (struct hive_health){0};
}

/* Queen NUMBER of `queens` answers; a leader reports `drones` healthy drones. */
static inline void fixture_answer_queen(struct model *model, int number, int queens, int drones,
                                        const struct fixture_queen *queen)
{
    int64_t clock_ms = number % 2 ? fixture_clock_ms : -fixture_clock_ms;
    struct hive_health health = {
        .ready = true,
        .now_ms = model->unix_ms + clock_ms,
        .mode = HIVE_MODE_QUEEN,
        .version = "0.1.0",
        .pid = queen->pid ? queen->pid : 4710 + number,
        .started_at = queen->started_at,
        .uptime_ms = model->unix_ms - FIXTURE_UNIX_MS + FIXTURE_UP_MS,
        .standing = "voter",
        .tasks = {.pending = 9, .assigned = 3, .running = 2, .succeeded = 4410, .failed = 3},
        .raft_state = queen->state,
        .term = queen->term,
        .log_first = 1,
        .log_last = queen->last,
        .log_commit = queen->commit,
        .log_applied = queen->applied,
        .transitions = hive_calloc(LENGTH(queen->transitions) + 1, sizeof *health.transitions),
        .peers = hive_calloc((size_t)queens, sizeof *health.peers),
        .drones = hive_calloc((size_t)drones + 1, sizeof *health.drones)};
    fixture_address('q', number, health.address);
    snprintf(health.voted_for, sizeof health.voted_for, "%s", queen->voted_for ? queen->voted_for : "");
    health.transitions[health.transition_count++] = (struct hive_transition){
        .time_ms = FIXTURE_UNIX_MS - FIXTURE_UP_MS + clock_ms,
        .term = (queen->transitions[0].term ? queen->transitions[0].term : queen->term) - 1};
    for (size_t i = 0; i < LENGTH(queen->transitions) && queen->transitions[i].term; i++)
        health.transitions[health.transition_count++] =
            (struct hive_transition){.time_ms = FIXTURE_UNIX_MS - queen->transitions[i].before_ms + clock_ms,
                                     .term = queen->transitions[i].term,
                                     .state = queen->transitions[i].state};
    if (queen->is_timed_out)
        health.transitions[1].reason_code = HIVE_REASON_TIMED_OUT_BY_USER;
    for (int i = 1; i <= queens; i++) {
        if (i == number)
            continue;
        struct hive_peer_health *peer = &health.peers[health.peer_count++];
        *peer = (struct hive_peer_health){.kind = "voter", .state = "replicate", .match = queen->last};
        fixture_address('q', i, peer->address);
        peer->has_progress = queen->state == HIVE_RAFT_LEADER;
        peer->last_ack_ms = peer->has_progress ? health.now_ms - 40 : 0;
    }
    for (int i = 1; i <= drones; i++) {
        struct hive_drone_health *drone = &health.drones[health.drone_count++];
        fixture_address('d', i, drone->address);
        drone->last_seen_ms = health.now_ms - 400;
    }
    fixture_answer(model, model_node(model, health.address), &health, 800);
}

static inline void fixture_answer_drone(struct model *model, int number, int running, int64_t done,
                                        int64_t failed)
{
    struct hive_health health = {.ready = true,
                                 .mode = HIVE_MODE_DRONE,
                                 .pid = 4800 + number,
                                 .capacity = 4,
                                 .running = running,
                                 .done = done,
                                 .failed = failed};
    fixture_address('d', number, health.address);
    health.running_tasks = hive_calloc((size_t)running + 1, sizeof *health.running_tasks);
    for (int i = 0; i < running; i++)
        snprintf(health.running_tasks[health.running_task_count++], HIVE_ID_BYTES, "task-%d",
                 100 * number + i);
    fixture_answer(model, model_node(model, health.address), &health, 12300);
}

/* The node fails as many polls as it takes to be silent or, with -ECONNREFUSED, down. */
static inline void fixture_fail(struct model *model, const char *name, int error_number)
{
    for (int i = 0; i < (error_number == -ECONNREFUSED ? 1 : MODEL_SILENT_AFTER); i++)
        model_take_failure(model, fixture_node(model, name), error_number,
                           error_number == -ECONNREFUSED ? "connection refused" : "timed out after 375 ms");
}

/* Makes the node report that its link to queen `to` is cut. */
static inline void fixture_cut_link(struct node *from, int to)
{
    struct hive_health *health = &from->health;
    health->faults = hive_realloc(health->faults, health->fault_count + 1, sizeof *health->faults);
    health->faults[health->fault_count] = (struct hive_fault){.cut = true};
    fixture_address('q', to, health->faults[health->fault_count++].to);
}

/* ---- models of the scene, which replace the one before ---- */

static inline struct model *empty_model(struct scene *scene)
{
    model_finish(&scene->model);
    model_set_time(&scene->model, FIXTURE_NOW_MS, FIXTURE_UNIX_MS);
    return &scene->model;
}

/* q1 leads term 3. */
static inline struct model *calm_model(struct scene *scene, int queens, int drones)
{
    struct model *model = empty_model(scene);
    struct hive_cluster_file_node *nodes = hive_calloc((size_t)(queens + drones), sizeof *nodes);
    struct hive_cluster_file file = fixture_cluster_file(nodes, queens, drones);
    model->has_launcher = true;
    model_take_cluster_file(model, &file);
    for (int i = 1; i <= queens; i++) {
        struct fixture_queen queen = follower;
        queen.state = i == 1 ? HIVE_RAFT_LEADER : HIVE_RAFT_FOLLOWER;
        queen.voted_for = "127.0.0.1:8080";
        fixture_answer_queen(model, i, queens, drones, &queen);
    }
    for (int i = 1; i <= drones; i++)
        fixture_answer_drone(model, i, i % 2, 10 * i, 0);
    free(nodes);
    return model;
}

/* 5 queens and 4 drones in every state: q3 leads term 14, the user has paused q4 and killed q5, d3 does
 * not answer, and d4 was killed by somebody else and is lost to the leader. */
static inline struct model *troubled_model(struct scene *scene)
{
    struct model *model = empty_model(scene);
    model->has_launcher = true;
    model_set_time(model, FIXTURE_NOW_MS - 41000, FIXTURE_UNIX_MS - 41000);
    struct hive_cluster_file_node nodes[9];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 4);
    model_take_cluster_file(model, &file);

    struct fixture_queen old = {.term = 13, .last = 90102, .commit = 90098, .applied = 90098}, leader = old;
    leader.state = HIVE_RAFT_LEADER;
    leader.transitions[0] = (struct fixture_transition){900000, 13, HIVE_RAFT_LEADER};
    fixture_answer_queen(model, 5, 5, 4, &leader);
    for (int i = 1; i <= 4; i++) {
        fixture_answer_queen(model, i, 5, 4, &old);
        fixture_answer_drone(model, i, 0, 600 + i, 0);
    }

    struct action kill = {.kind = ACTION_KILL, .node = "q5", .process = nodes[4].process};
    model_set_time(model, FIXTURE_NOW_MS - 40700, FIXTURE_UNIX_MS - 40700);
    model_take_action(model, &kill);
    model_take_action_done(model, &kill);
    nodes[4].state = HIVE_NODE_DEAD;
    nodes[4].process = (struct hive_process){0};
    nodes[4].exit_status = SIGKILL;
    model_take_cluster_file(model, &file);

    old = (struct fixture_queen){
        .term = 14, .last = 90190, .commit = 90188, .applied = 90188, .voted_for = "127.0.0.1:8082"};
    model_set_time(model, FIXTURE_NOW_MS - 9500, FIXTURE_UNIX_MS - 9500);
    fixture_answer_queen(model, 4, 5, 4, &old);
    struct action pause = {.kind = ACTION_PAUSE, .node = "q4", .process = nodes[3].process};
    model_take_action(model, &pause);
    model_take_action_done(model, &pause);
    nodes[3].state = HIVE_NODE_PAUSED;
    model_take_cluster_file(model, &file);
    model_take_stopped(model, fixture_node(model, "q4"), true);
    nodes[8].state = HIVE_NODE_DEAD;
    nodes[8].process = (struct hive_process){0};
    nodes[8].exit_status = SIGSEGV;
    model_take_cluster_file(model, &file);

    leader = (struct fixture_queen){
        .state = HIVE_RAFT_LEADER,
        .term = 14,
        .last = 90210,
        .commit = 90092,
        .applied = 90092,
        .voted_for = "127.0.0.1:8082",
        .transitions = {{40450, 14, HIVE_RAFT_CANDIDATE}, {40390, 14, HIVE_RAFT_LEADER}}};
    model_set_time(model, FIXTURE_NOW_MS - 1000, FIXTURE_UNIX_MS - 1000);
    fixture_answer_queen(model, 3, 5, 4, &leader);
    model_set_time(model, FIXTURE_NOW_MS, FIXTURE_UNIX_MS);
    leader.last = 90214;
    leader.commit = leader.applied = 90210;
    fixture_answer_queen(model, 3, 5, 4, &leader);
    struct hive_health *health = &fixture_node(model, "q3")->health;
    health->peers[2].match = 90192; /* q4 */
    health->peers[2].last_ack_ms = health->now_ms - 9500;
    health->peers[3].match = 0; /* q5: no acknowledgement in this term */
    health->peers[3].last_ack_ms = 0;
    snprintf(health->peers[2].state, sizeof health->peers[2].state, "probe");
    snprintf(health->peers[3].state, sizeof health->peers[3].state, "probe");
    health->drones[3].state = HIVE_DRONE_LOST;
    health->drones[3].last_seen_ms = health->now_ms - 9600;
    health->drones[2].state = HIVE_DRONE_SUSPECT;
    health->drones[2].last_seen_ms = health->now_ms - 2600;
    leader.state = HIVE_RAFT_FOLLOWER;
    memset(leader.transitions, 0, sizeof leader.transitions);
    fixture_answer_queen(model, 1, 5, 0, &leader);
    leader.transitions[0] = (struct fixture_transition){40460, 14, HIVE_RAFT_CANDIDATE};
    leader.transitions[1] = (struct fixture_transition){40400, 14, HIVE_RAFT_FOLLOWER};
    fixture_answer_queen(model, 2, 5, 0, &leader);
    fixture_answer_drone(model, 1, 2, 812, 0);
    fixture_answer_drone(model, 2, 0, 790, 3);
    fixture_fail(model, "d3", -ETIMEDOUT);
    return model;
}

static int open_scene(void **state)
{
    struct scene *scene = *state = hive_calloc(1, sizeof *scene);
    calm_model(scene, 5, 3);
    ui_init(&scene->ui, all_screens, 500);
    for (int panel = 0; panel < UI_PANELS; panel++)
        scene->ui.lists.room[panel] = 5;
    return 0;
}

static int close_scene(void **state)
{
    struct scene *scene = *state;
    ui_finish(&scene->ui);
    model_finish(&scene->model);
    free(scene);
    return 0;
}

/* ---- what the model reports ---- */

static inline int count_events(const struct model *model, const char *text)
{
    int count = 0;
    for (size_t i = 0; i < model->events.count; i++)
        count += strstr(model->events.items[i].text, text) != NULL;
    return count;
}

static inline void assert_reason(const struct node *node, const char *wanted)
{
    char reason[256];
    node_reason(node, reason, sizeof reason);
    assert_string_equal(reason, wanted);
}

/* ---- keys ---- */

static inline unsigned press_key(struct scene *scene, int key)
{
    return input_key(&scene->ui, &scene->model, key);
}

static inline unsigned press(struct scene *scene, const char *keys)
{
    unsigned reactions = REACTION_NONE;
    for (; *keys; keys++)
        reactions |= press_key(scene, (unsigned char)*keys);
    return reactions;
}

static inline void reset_ui(struct scene *scene, int64_t interval_ms)
{
    ui_finish(&scene->ui);
    ui_init(&scene->ui, all_screens, interval_ms);
}

/* Closes everything above the main screen, and opens that one. */
static inline void show_screen(struct scene *scene, const struct screen *screen)
{
    while (scene->ui.top->below)
        ui_close(&scene->ui, scene->ui.top->screen);
    if (screen != &overview_screen)
        ui_open(&scene->ui, screen);
}

/* What is on top of the stack. */
enum mode { NO_OVERLAY, IN_PROMPT, IN_HELP, IN_CHECKS, IN_WHY, IN_QUESTION, IN_MENU };

static inline enum mode mode_of(const struct scene *scene)
{
    const struct screen *top = scene->ui.top->screen;
    if (top->kind != SCREEN_OVERLAY)
        return top->kind == SCREEN_PROMPT ? IN_PROMPT : NO_OVERLAY;
    if (top->title)
        return strcmp(top->title, "menu") == 0 ? IN_MENU : IN_QUESTION;
    return top == &help_screen ? IN_HELP : top == &why_screen ? IN_WHY : IN_CHECKS;
}

static inline bool needs_name(const struct scene *scene)
{
    return mode_of(scene) == IN_QUESTION && scene->ui.top->screen->text_bytes > 0;
}

/* Presses the keys, and checks which node is selected then, what is open, or the status line. */
static inline void expect_selected(struct scene *scene, const char *keys, const char *name)
{
    press(scene, keys);
    assert_string_equal(ui_selected(&scene->ui, &scene->model)->name, name);
}

static inline void expect_mode(struct scene *scene, const char *keys, enum mode mode)
{
    press(scene, keys);
    assert_int_equal(mode_of(scene), mode);
}

static inline void expect_status(struct scene *scene, const char *keys, const char *text)
{
    press(scene, keys);
    if (!strstr(scene->ui.status.text, text))
        fail_msg("the status is \"%s\", not \"%s\"", scene->ui.status.text, text);
}

/* ---- the screen ---- */

/* Nothing is drawn twice, no character is a control character, and no wide character is cut. */
static inline void check_cells(const struct cells *cells, int columns, int rows)
{
    assert_int_equal(cells->columns, columns);
    assert_int_equal(cells->rows, rows);
    for (int i = 0; i < columns * rows; i++) {
        const struct cell *cell = &cells->grid[i];
        bool is_right_half = cell->rune == 0 && i % columns > 0 && wcwidth(cell[-1].rune) == 2;
        bool is_cut = wcwidth(cell->rune) == 2 && (i % columns == columns - 1 || cell[1].rune != 0);
        if (cell->writes > 1 || is_cut || (cell->rune < L' ' && !is_right_half) || cell->rune == 0x7f)
            fail_msg("at %dx%d, column %d of row %d was drawn %d times, with character %d", columns, rows,
                     i % columns, i / columns, cell->writes, (int)cell->rune);
    }
}

/* The screen as text, until the next call. */
static inline const char *screen_text(struct scene *scene, int columns, int rows, bool is_unicode)
{
    static struct hive_buffer text;
    struct cells cells;
    hive_buffer_clear(&text);
    render(&scene->model, &scene->ui, columns, rows, is_unicode, &cells);
    cells_print(&cells, &text);
    cells_finish(&cells);
    return text.data;
}

static inline void assert_shows_at(struct scene *scene, int columns, int rows, const char *text)
{
    const char *screen = screen_text(scene, columns, rows, false);
    if (!strstr(screen, text))
        fail_msg("\"%s\" is not on the screen:\n%s", text, screen);
}

static inline void assert_shows(struct scene *scene, const char *text)
{
    assert_shows_at(scene, 80, 24, text);
}

/* The screen as text, with "(keys)" for a last row that lists keys: footer_test.c compares those. */
static inline void print_without_keys(struct scene *scene, int columns, int rows, bool is_unicode,
                                      struct hive_buffer *text)
{
    struct cells cells;
    render(&scene->model, &scene->ui, columns, rows, is_unicode, &cells);
    bool has_keys = TAG_KIND_OF(cells.grid[rows * columns - 1].tag) == TAG_KEY;
    if (has_keys) {
        for (int column = 0; column < columns; column++)
            cells.grid[(rows - 1) * columns + column].rune = L' ';
        cells_put(&cells, 0, rows - 1, columns, STYLE_NORMAL, "(keys)");
    }
    cells_print(&cells, text);
    cells_finish(&cells);
}

/* Compares the screen with tests/screen/NAME-COLUMNSxROWS.txt, or writes it there (HIVE_WRITE_SCREENS). */
static inline void compare_screen(struct scene *scene, const char *name, int columns, int rows,
                                  bool is_unicode)
{
    struct hive_buffer wanted = {0}, shown = {0};
    struct hive_error error = {0};
    print_without_keys(scene, columns, rows, is_unicode, &shown);
    const char *text = shown.data;
    char *path = hive_format("tests/screen/%s-%dx%d.txt", name, columns, rows);
    if (getenv("HIVE_WRITE_SCREENS"))
        assert_int_equal(hive_file_write(path, text, strlen(text), 0644, &error), 0);
    else if (hive_file_read(path, 1 << 20, &wanted, &error))
        fail_msg("%s", error.message);
    else if (strcmp(text, wanted.data) != 0)
        fail_msg("%s differs; the screen is now:\n%s", path, text);
    free(path);
    hive_buffer_finish(&shown);
    hive_buffer_finish(&wanted);
}

static const struct {
    int columns, rows;
} screen_sizes[] = {{160, 50}, {80, 24}, {60, 15}, {40, 10}, {20, 5}};

static inline void compare_screens(struct scene *scene, const char *name)
{
    for (size_t i = 0; i < LENGTH(screen_sizes); i++)
        compare_screen(scene, name, screen_sizes[i].columns, screen_sizes[i].rows, false);
}

#endif
