/* The history in memory and recordings in files: any moment looks as it did, and jumps are quick. Damaged
 * and incomplete files, full disks, and traces of the simulator. */
#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "hivetop/recording/recorder.h"
#include "hivetop/ui/playback.h"
#include "unit/hivetop/fixture.h"

#define QUEENS  5
#define DRONES  3
#define STEP_MS 500
#define STEPS   300 /* two and a half minutes: three segments, and snapshots in a replay */

/* ---- a cluster over time ---- */

/* Polled twice a second, with deaths, pauses, elections and a clock that is set. */
struct past {
    struct model model;
    struct hive_cluster_file_node nodes[QUEENS + DRONES];
    struct hive_cluster_file file;
    uint64_t last, term;
    int leader, step;
    struct history history;
    struct history_cursor cursor;
    struct recorder *recorder;
    char path[64];
    char *pictures[STEPS];
};

/* Everything that can be seen of the model; the caller frees it. */
static char *picture_of(const struct model *model)
{
    struct ui ui;
    struct hive_buffer picture = {0};
    for (int i = 0; i < 2; i++) {
        struct cells cells;
        ui_init(&ui, all_screens, STEP_MS);
        if (i == 1)
            ui_open(&ui, &details_screen);
        render(model, &ui, i ? 170 : 80, i ? 60 : 24, true, &cells);
        ui_finish(&ui);
        cells_print(&cells, &picture);
        cells_finish(&cells);
    }
    summary_json(model, &picture);
    return hive_buffer_take(&picture);
}

static void record_update(void *context, const struct model *model, const struct update *update)
{
    struct past *past = context;
    history_take(&past->history, model, update);
    if (past->recorder)
        recorder_take(past->recorder, model, update);
}

static struct past *start_past(bool has_cluster_file, size_t history_bytes)
{
    struct past *past = hive_calloc(1, sizeof *past);
    struct model *model = &past->model;
    *past = (struct past){.last = 100, .term = 3, .leader = 1, .path = "/tmp/hivetop-test-XXXXXX"};
    past->file = fixture_cluster_file(past->nodes, QUEENS, DRONES);
    model_set_time(model, FIXTURE_NOW_MS, FIXTURE_UNIX_MS);
    if (has_cluster_file)
        model_take_cluster_file(model, &past->file);
    else
        model_add(model, HIVE_ROLE_QUEEN, "127.0.0.1:8080");
    model_take_launcher(model, has_cluster_file);
    history_init(&past->history, history_bytes);
    history_start(&past->history, model);
    int descriptor = mkstemp(past->path);
    assert_true(descriptor >= 0);
    close(descriptor);
    past->recorder = recorder_open(past->path, model, NULL);
    assert_non_null(past->recorder);
    model->listener = record_update;
    model->listener_context = past;
    return past;
}

static void stop_recording(struct past *past)
{
    assert_int_equal(recorder_close(past->recorder, NULL), 0);
    past->recorder = NULL;
}

static void finish_past(struct past *past)
{
    recorder_close(past->recorder, NULL);
    unlink(past->path);
    history_cursor_finish(&past->cursor);
    history_finish(&past->history);
    past->model.listener = NULL;
    model_finish(&past->model);
    for (int i = 0; i < STEPS; i++)
        free(past->pictures[i]);
    free(past);
}

static void change_something(struct past *past)
{
    struct model *model = &past->model;
    struct action action = {.kind = ACTION_PAUSE, .node = "q5", .process = past->nodes[4].process};
    switch (past->step % 60) {
    case 7:
        past->leader = past->leader % 3 + 1;
        past->term++;
        break;
    case 20:
        model_take_action(model, &action);
        break;
    case 21:
        model_take_action_done(model, &action);
        past->nodes[4].state = HIVE_NODE_PAUSED;
        break;
    case 23:
        model_take_event(model, EVENT_INFO, "task-%d submitted by you", past->step);
        break;
    case 30:
        past->nodes[4].state = HIVE_NODE_RUNNING;
        break;
    case 40:
        past->nodes[7].state = HIVE_NODE_DEAD;
        past->nodes[7].exit_status = SIGKILL;
        break;
    case 45:
        past->nodes[7] = fixture_listed_node('d', 3);
        past->nodes[7].process.pid += past->step;
        break;
    case 50:
        action = (struct action){.kind = ACTION_CUT, .node = "q1", .other = "q2"};
        model_take_action_failed(model, &action, false, "no launcher");
        model_take_action_failed(model, &action, true, "no answer");
        break;
    default:
        return;
    }
    if (model->cluster[0])
        model_take_cluster_file(model, &past->file);
}

static void answer(struct past *past, int number)
{
    bool is_leader = number == past->leader;
    struct fixture_queen queen = {.state = is_leader ? HIVE_RAFT_LEADER : HIVE_RAFT_FOLLOWER,
                                  .term = past->term,
                                  .last = past->last,
                                  .commit = past->last - !is_leader,
                                  .applied = past->last - 1};
    if (past->step >= 7) { /* the last election */
        int64_t at_ms = ((past->step - 7) / 60 * 60 + 7) * STEP_MS - 120;
        queen.transitions[0] = (struct fixture_transition){-at_ms, past->term, HIVE_RAFT_CANDIDATE};
        queen.transitions[1] = (struct fixture_transition){-at_ms - 40, past->term, queen.state};
    }
    fixture_answer_queen(&past->model, number, QUEENS, is_leader ? DRONES : 0, &queen);
}

/* One round of polls. */
static void step(struct past *past)
{
    struct model *model = &past->model;
    int64_t jump_ms = past->step == 100 ? 5000 : 0; /* of the wall clock */
    int at = past->step % 60;
    char address[HIVE_ADDRESS_BYTES];
    model_set_time(model, model->now_ms + STEP_MS, model->unix_ms + STEP_MS + jump_ms);
    past->last += (uint64_t)past->step % 5;
    change_something(past);
    for (int i = 1; i <= QUEENS; i++) {
        struct node *node = model_node(model, fixture_address('q', i, address));
        bool is_paused = i == 5 && at > 21 && at < 30;
        if (node && is_paused && at > 23)
            model_take_failure(model, node, -ETIMEDOUT, "timed out after 375 ms");
        if (node)
            model_take_stopped(model, node, is_paused);
        if (node && !is_paused)
            answer(past, i);
    }
    for (int i = 1; i <= DRONES; i++) {
        struct node *node = model_node(model, fixture_address('d', i, address));
        if (node && i == 3 && at >= 40 && at < 45)
            model_take_failure(model, node, -ECONNREFUSED, "connection refused");
        else if (node)
            fixture_answer_drone(model, i, (past->step + i) % 3, past->step, past->step / 60);
    }
    past->step++;
}

static void run(struct past *past, int steps)
{
    for (int i = 0; i < steps; i++)
        step(past);
}

static const struct model *look_back(struct past *past, int64_t at_ms)
{
    return history_seek(&past->history, &past->cursor, at_ms);
}

static struct replay *open_replay(const struct past *past)
{
    struct hive_error error;
    struct replay *replay = replay_open(past->path, &error);
    if (!replay)
        fail_msg("%s", error.message);
    return replay;
}

static void assert_picture(const struct past *past, int step, const struct model *model)
{
    char *picture = picture_of(model);
    assert_string_equal(picture, past->pictures[step]);
    free(picture);
}

/* ---- the same screens ---- */

TEST(every_moment_looks_as_it_did)
{
    for (int has_cluster_file = 0; has_cluster_file < 2; has_cluster_file++) {
        struct past *past = start_past(has_cluster_file, HISTORY_BYTES);
        for (int i = 0; i < STEPS; i++) {
            step(past);
            past->pictures[i] = picture_of(&past->model);
        }
        stop_recording(past);
        assert_true(past->history.count >= 3);
        struct replay *replay = open_replay(past);
        assert_int_equal(replay_last_ms(replay), RECORDING_START_MS + STEPS * STEP_MS);
        for (int i = 0; i < STEPS; i++) {
            int at = i < STEPS / 2 ? i : i * 7919 % STEPS; /* forward, then here and there */
            if (i == STEPS / 2) {
                while (replay_scan(replay, 1))
                    continue;
            }
            assert_picture(past, at, look_back(past, FIXTURE_NOW_MS + (at + 1) * STEP_MS));
            assert_picture(past, at, replay_seek(replay, RECORDING_START_MS + (at + 1) * STEP_MS));
        }
        assert_null(replay_damage(replay));
        assert_true(timeline_election_after(&replay_known(replay)->timeline, 1) > 0);
        replay_close(replay);
        finish_past(past);
    }
}

TEST(a_saved_history_is_a_recording_of_it)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    struct hive_buffer text = {0};
    for (int i = 0; i < STEPS; i++) {
        step(past);
        past->pictures[i] = picture_of(&past->model);
    }
    stop_recording(past);
    assert_true(past->history.count > 2);
    history_write(&past->history, &text);
    assert_int_equal(hive_file_write(past->path, text.data, text.size, 0600, NULL), 0);
    hive_buffer_finish(&text);
    struct replay *replay = open_replay(past);
    for (int i = 0; i < STEPS; i++)
        assert_picture(past, i, replay_seek(replay, RECORDING_START_MS + (i + 1) * STEP_MS));
    assert_null(replay_damage(replay));
    replay_close(replay);
    finish_past(past);
}

TEST(a_history_without_its_beginning_can_be_saved)
{
    struct past *past = start_past(true, 300000);
    struct hive_buffer text = {0};
    stop_recording(past);
    run(past, 2000);
    assert_true(past->history.dropped > 0);
    history_write(&past->history, &text);
    assert_int_equal(hive_file_write(past->path, text.data, text.size, 0600, NULL), 0);
    hive_buffer_finish(&text);
    struct replay *replay = open_replay(past);
    const struct model *model = replay_seek(replay, replay_last_ms(replay));
    assert_int_equal(model->unix_ms, past->model.unix_ms);
    assert_int_equal(model->node_count, QUEENS + DRONES);
    for (size_t i = 0; i < model->node_count; i++) {
        assert_int_equal(model->nodes[i]->condition, past->model.nodes[i]->condition);
        assert_int_equal(model->nodes[i]->health.term, past->model.nodes[i]->health.term);
        assert_string_equal(model->nodes[i]->health.version, past->model.nodes[i]->health.version);
    }
    assert_null(replay_damage(replay));
    replay_close(replay);
    finish_past(past);
}

/* It may begin hours after the dashboard, with nodes that were paused or lost before, and with one (d5) that
 * the launcher has not started. */
TEST(a_saved_history_begins_with_all_nodes_as_they_were)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    const struct model *model = troubled_model(scene);
    struct fixture_queen leader = {.state = HIVE_RAFT_LEADER, .term = 14, .last = 90214, .commit = 90210};
    struct recording_writer writer = {0};
    fixture_answer_queen(&scene->model, 3, 5, 5, &leader);
    fixture_answer_drone(&scene->model, 5, 1, 7, 0);
    assert_int_equal(model->node_count, 10);
    recording_start_file(&writer, model);
    assert_int_equal(hive_file_write(past->path, writer.lines.data, writer.lines.size, 0600, NULL), 0);
    hive_buffer_finish(&writer.lines);
    struct replay *replay = open_replay(past);
    const struct model *shown = replay_seek(replay, RECORDING_START_MS);
    assert_int_equal(shown->node_count, model->node_count);
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i], *copy = model_node(shown, node->address);
        assert_non_null(copy);
        assert_string_equal(condition_names[copy->condition], condition_names[node->condition]);
        assert_int_equal(copy->is_supervised, node->is_supervised);
    }
    replay_close(replay);
    finish_past(past);
}

/* The file has every type of line. hivetop 0.4 showed the same screen. */
TEST(recordings_of_version_0_4_can_be_played)
{
    struct hive_error error;
    struct replay *replay = replay_open("tests/recordings/hivetop-1.0.jsonl", &error);
    assert_non_null(replay);
    struct scene shown = {.model = *replay_seek(replay, RECORDING_START_MS + 13400), .ui = scene->ui};
    shown.ui.is_print_out = true;
    compare_screen(&shown, "recording-1.0", 80, 24, false);
    assert_null(replay_damage(replay));
    replay_close(replay);
}

TEST(another_cluster_can_follow_in_a_recording)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    struct model *other = calm_model(scene, 3, 1);
    step(past);
    snprintf(other->cluster, sizeof other->cluster, "hive-b");
    other->now_ms = past->model.now_ms + 1000;
    recorder_restart(past->recorder, other);
    stop_recording(past);
    struct replay *replay = open_replay(past);
    assert_int_equal(replay_seek(replay, RECORDING_START_MS + 1000)->node_count, 8);
    assert_int_equal(replay_seek(replay, RECORDING_START_MS + 2000)->node_count, 4);
    assert_string_equal(replay_seek(replay, RECORDING_START_MS + 2000)->cluster, "hive-b");
    replay_close(replay);
    finish_past(past);
}

/* ---- limits ---- */

static double cpu_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1000 + (double)now.tv_nsec / 1e6;
}

TEST(an_hour_fits_and_jumps_are_quick)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    double longest_ms = 0;
    stop_recording(past);
    run(past, 3600000 / STEP_MS + 300);
    assert_in_range(past->model.now_ms - history_first_ms(&past->history), HISTORY_MS,
                    HISTORY_MS + 2 * HISTORY_SEGMENT_MS);
    for (int i = 0; i < 50; i++) {
        double before_ms = cpu_ms();
        look_back(past, past->model.now_ms - (i * 48271 % 3600) * INT64_C(1000));
        double took_ms = cpu_ms() - before_ms;
        longest_ms = took_ms > longest_ms ? took_ms : longest_ms;
    }
    print_message("an hour of 5 + 3 nodes: %.1f MB, longest jump %.1f ms\n",
                  (double)history_bytes(&past->history) / 1e6, longest_ms);
    assert_true(history_bytes(&past->history) < HISTORY_BYTES / 2);
#if !defined __SANITIZE_ADDRESS__ && !defined __SANITIZE_THREAD__
    assert_true(longest_ms < 50);
#endif
    finish_past(past);
}

TEST(the_history_is_limited_in_bytes)
{
    struct past *past = start_past(true, 1000000);
    const struct model *model = look_back(past, past->model.now_ms + 123);
    assert_int_equal(model->now_ms, past->model.now_ms + 123); /* time goes on between two answers */
    assert_int_equal(model->unix_ms, past->model.unix_ms + 123);
    run(past, 2400);
    assert_true(past->history.dropped > 0);
    assert_true(history_bytes(&past->history) < 2000000); /* with the segment that is being written */
    assert_int_equal(look_back(past, FIXTURE_NOW_MS + 1)->now_ms, history_first_ms(&past->history));
    history_start(&past->history, &past->model); /* another cluster */
    assert_int_equal(look_back(past, past->model.now_ms - 1000)->now_ms, past->model.now_ms);
    finish_past(past);
}

/* Polls q2 once a period for a minute, in which it makes the transitions of `script`. */
static void watch_roles(struct model *model, const struct fixture_queen *script, int64_t period_ms)
{
    struct fixture_queen queen = follower;
    for (int64_t at_ms = period_ms; at_ms <= 60000; at_ms += period_ms) {
        model_set_time(model, FIXTURE_NOW_MS + at_ms, FIXTURE_UNIX_MS + at_ms);
        for (size_t i = 0; i < LENGTH(script->transitions); i++) {
            const struct fixture_transition *transition = &script->transitions[i];
            if (!transition->term || -transition->before_ms > at_ms)
                break;
            queen.transitions[i] = *transition;
            queen.state = transition->state;
            queen.term = transition->term;
        }
        fixture_answer_queen(model, 2, QUEENS, 0, &queen);
    }
}

/* Although the two clocks of the model are not read at the same moment. */
TEST(each_election_is_shown_once)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    struct playback playback;
    struct ui ui;
    int wait_ms = 0;
    ui_init(&ui, all_screens, STEP_MS);
    playback_init(&playback, &past->model, NULL);
    playback_start(&playback, &ui);
    past->model.listener = history_take;
    past->model.listener_context = &playback.history;
    playback.has_answers = true;
    struct fixture_queen queen = {0};
    for (int i = 0; i < 4; i++) {
        int64_t at_ms = 10000 * (i + 1);
        queen.transitions[2 * i] = (struct fixture_transition){-at_ms, 4 + i, HIVE_RAFT_CANDIDATE};
        queen.transitions[2 * i + 1] = (struct fixture_transition){-at_ms - 40, 4 + i, HIVE_RAFT_LEADER};
    }
    watch_roles(&past->model, &queen, 100);
    static const int stops[] = {4, 3, 2, 1, 1, 2, 3, 4, 4}; /* at both ends, nothing moves */
    for (size_t i = 0; i < LENGTH(stops); i++) {
        model_set_time(&past->model, past->model.now_ms + 299, past->model.unix_ms + 1);
        playback_seek(&playback, &ui, i < 5 ? SEEK_PREVIOUS_ELECTION : SEEK_NEXT_ELECTION,
                      past->model.now_ms);
        int64_t at_ms = playback_model(&playback)->unix_ms - FIXTURE_UNIX_MS - PLAYBACK_ELECTION_MS;
        assert_in_range(at_ms, 10000 * stops[i], 10000 * stops[i] + 400);
    }
    for (int stop = 3; stop > 0; stop--) { /* also if time goes on between two keys */
        playback_seek(&playback, &ui, SEEK_FREEZE, past->model.now_ms);
        assert_true(playback_turn(&playback, &ui, past->model.now_ms + 900, &wait_ms));
        playback_seek(&playback, &ui, SEEK_PREVIOUS_ELECTION, past->model.now_ms);
        int64_t at_ms = playback_model(&playback)->unix_ms - FIXTURE_UNIX_MS - PLAYBACK_ELECTION_MS;
        assert_in_range(at_ms, 10000 * stop, 10000 * stop + 400);
    }
    playback_finish(&playback);
    finish_past(past);
    ui_finish(&ui);
}

/* The queen needs two slow rounds to win term 5, and two more for term 7. */
static const struct fixture_queen slow_winner = {.transitions = {{-10000, 4, HIVE_RAFT_CANDIDATE},
                                                                 {-15000, 5, HIVE_RAFT_CANDIDATE},
                                                                 {-17100, 5, HIVE_RAFT_LEADER},
                                                                 {-30000, 6, HIVE_RAFT_CANDIDATE},
                                                                 {-35000, 7, HIVE_RAFT_CANDIDATE},
                                                                 {-37100, 7, HIVE_RAFT_LEADER}}};

TEST(the_keys_for_elections_land_on_the_wins_however_slow_the_queens_and_the_polls_are)
{
    static const uint64_t terms[] = {7, 5, 5, 7, 7}; /* at both ends, nothing moves */
    for (int run = 0; run < 4; run++) {
        struct past *past = start_past(true, HISTORY_BYTES);
        struct playback playback;
        watch_roles(&past->model, &slow_winner, run % 2 ? 5000 : STEP_MS);
        stop_recording(past);
        struct replay *replay = run < 2 ? NULL : replay_open(past->path, NULL);
        while (replay && replay_scan(replay, 100))
            continue;
        playback_init(&playback, &past->model, replay);
        struct history unused = playback.history;
        playback.history = past->history;
        past->history = unused;
        playback_seek(&playback, &scene->ui, SEEK_LIVE, 0);
        for (size_t i = 0; i < LENGTH(terms); i++) {
            playback_seek(&playback, &scene->ui, i < 3 ? SEEK_PREVIOUS_ELECTION : SEEK_NEXT_ELECTION, 0);
            const struct model *shown = playback_model(&playback);
            assert_int_equal(fixture_node(shown, "q2")->health.raft_state, HIVE_RAFT_LEADER);
            assert_int_equal(fixture_node(shown, "q2")->health.term, terms[i]);
            assert_true(shown->unix_ms < FIXTURE_UNIX_MS + (terms[i] == 5 ? 22000 : 42000));
        }
        playback_finish(&playback);
        finish_past(past);
    }
}

TEST(a_held_key_goes_back_at_a_pace_that_does_not_depend_on_the_keyboard)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    struct playback playback;
    playback_init(&playback, &past->model, NULL);
    playback_start(&playback, &scene->ui);
    past->model.listener = history_take;
    past->model.listener_context = &playback.history;
    run(past, 400);
    for (int repeat_ms = 1; repeat_ms <= 40; repeat_ms += 13) {
        int64_t now_ms = past->model.now_ms, held_ms = now_ms + 10000 * repeat_ms;
        playback_seek(&playback, &scene->ui, SEEK_LIVE, now_ms);
        for (int ms = 0; ms < 1000; ms += repeat_ms)
            playback_seek(&playback, &scene->ui, SEEK_BACK, held_ms + ms);
        assert_in_range(now_ms - playback.at_ms, 8000, 15000);
    }
    playback_finish(&playback);
    finish_past(past);
}

TEST(the_steps_of_a_held_key_double_after_thirteen_presses_and_then_after_every_eight)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    struct playback playback;
    playback_init(&playback, &past->model, NULL);
    playback_start(&playback, &scene->ui);
    past->model.listener = history_take;
    past->model.listener_context = &playback.history;
    run(past, 400);
    int64_t now_ms = past->model.now_ms;
    for (int press = 0; press < 24; press++)
        playback_seek(&playback, &scene->ui, SEEK_BACK, now_ms + 200 * press);
    assert_int_equal(now_ms - playback.at_ms, 13 * 1000 + 8 * 2000 + 3 * 4000);
    playback_finish(&playback);
    finish_past(past);
}

/* A timeline begins long before hivetop was started. */
TEST(a_click_on_a_time_before_the_history_shows_its_first_answers)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    struct playback playback;
    struct summary summary;
    struct ui ui;
    int wait_ms = 0;
    ui_init(&ui, all_screens, STEP_MS);
    playback_init(&playback, &past->model, NULL);
    playback_start(&playback, &ui);
    past->model.listener = history_take;
    past->model.listener_context = &playback.history;
    for (int i = 0; i < 9; i++) {
        playback_turn(&playback, &ui, past->model.now_ms, &wait_ms);
        step(past);
    }
    ui.request.time_ms = 20000;
    playback_seek(&playback, &ui, SEEK_BY, past->model.now_ms);
    assert_string_equal(ui.status.text, "the history goes back only 4s");
    summary_of(playback_model(&playback), &summary);
    assert_non_null(summary.leader);
    assert_int_equal(summary.queens_up, QUEENS);
    playback_finish(&playback);
    finish_past(past);
    ui_finish(&ui);
}

/* ---- damaged files ---- */

static void write_recording(const struct past *past, const char *text)
{
    assert_int_equal(hive_file_write(past->path, text, strlen(text), 0600, NULL), 0);
}

#define HEADER "{\"type\":\"header\",\"format\":\"hive-trace\",\"version\":1}\n"
#define QUEEN(time, term, rest)                                                                              \
    "{\"type\":\"health\",\"time_ms\":" time                                                                 \
    ",\"node\":\"queen-1:1\",\"up\":true,\"health\":{\"raft_state\":"                                        \
    "\"FOLLOWER\",\"term\":" term rest "}}\n"

TEST(damaged_lines_are_reported_and_skipped)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    write_recording(
        past, HEADER QUEEN("10", "1", "") "{\"type\":\"hea\n" QUEEN("20", "\"x\"", "") "[]\n" QUEEN(
                  "30", "2",
                  ",\"later\":[1]") "{\"type\":\"new\",\"time_ms\":31}\n"
                                    "{\"type\":\"health\",\"time_ms\":3"); /* the recording was interrupted */
    struct replay *replay = open_replay(past);
    assert_int_equal(replay_seek(replay, RECORDING_START_MS + 25)->nodes[0]->health.term, 1);
    assert_non_null(strstr(replay_damage(replay), "line 3 is damaged"));
    assert_non_null(strstr(replay_damage(replay), past->path));
    assert_int_equal(replay_last_ms(replay), RECORDING_START_MS + 31);
    assert_int_equal(replay_seek(replay, RECORDING_START_MS + 31)->nodes[0]->health.term, 2);
    replay_close(replay);
    finish_past(past);
}

TEST(blank_lines_are_no_damage)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    write_recording(past, HEADER QUEEN("10", "1", "") " \r\n" QUEEN("20", "2", "") "\n");
    struct replay *replay = open_replay(past);
    assert_int_equal(replay_last_ms(replay), RECORDING_START_MS + 20);
    assert_int_equal(replay_seek(replay, RECORDING_START_MS + 20)->nodes[0]->health.term, 2);
    assert_null(replay_damage(replay));
    replay_close(replay);
    finish_past(past);
}

TEST(other_files_are_refused)
{
    static const char *const cases[][2] = {
        {"", "not a recording"},
        {"just text\n", "not a recording"},
        {"{\"type\":\"header\",\"format\":\"other\",\"version\":1}\n", "not a recording"},
        {"{\"type\":\"header\",\"format\":\"hive-trace\",\"version\":2}\n", "version 2"},
        {NULL, "No such file"},
    };
    struct past *past = start_past(true, HISTORY_BYTES);
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct hive_error error = {0};
        if (cases[i][0])
            write_recording(past, cases[i][0]);
        else
            unlink(past->path);
        assert_null(replay_open(past->path, &error));
        assert_non_null(strstr(error.message, cases[i][1]));
        assert_non_null(strstr(error.message, past->path));
    }
    finish_past(past);
}

TEST(random_bytes_do_no_harm)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    struct hive_buffer good = {0}, bad = {0};
    run(past, 30);
    stop_recording(past);
    assert_int_equal(hive_file_read(past->path, 1 << 24, &good, NULL), 0);
    size_t header = (size_t)(strchr(good.data, '\n') - good.data) + 1;
    unsigned seed = 7;
    for (int round = 0; round < 60; round++) {
        hive_buffer_clear(&bad);
        hive_buffer_append(&bad, good.data, good.size);
        for (int i = 0; i < 40; i++) {
            seed = seed * 1103515245 + 12345;
            bad.data[header + (seed >> 4) % (good.size - header)] = "0\"{}[],:-9\n\0aeu"[seed >> 8 & 15];
        }
        assert_int_equal(hive_file_write(past->path, bad.data, bad.size, 0600, NULL), 0);
        struct replay *replay = open_replay(past);
        while (replay_scan(replay, 100))
            continue;
        free(picture_of(replay_seek(replay, RECORDING_START_MS + 7000)));
        assert_non_null(replay_damage(replay));
        replay_close(replay);
    }
    hive_buffer_finish(&good);
    hive_buffer_finish(&bad);
    finish_past(past);
}

TEST(a_recording_is_not_replaced)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    struct hive_error error = {0};
    stop_recording(past);
    assert_null(recorder_open(past->path, &past->model, &error));
    assert_non_null(strstr(error.message, "File exists"));
    finish_past(past);
}

TEST(a_full_disk_ends_the_recording_only)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    struct hive_error error = {0};
    assert_null(recorder_open("/dev/full", &past->model, &error));
    assert_non_null(strstr(error.message, "No space left"));
    assert_null(recorder_open("/nowhere/file", &past->model, &error));
    assert_non_null(strstr(error.message, "/nowhere/file"));

    int full = open("/dev/full", O_WRONLY | O_CLOEXEC), descriptor = -1;
    for (int i = 3; i < 64 && descriptor < 0; i++) { /* replaces the recorder's descriptor */
        char name[32], target[64] = "";
        snprintf(name, sizeof name, "/proc/self/fd/%d", i);
        if (readlink(name, target, sizeof target - 1) > 0 && strcmp(target, past->path) == 0)
            descriptor = i;
    }
    assert_true(descriptor >= 0 && dup2(full, descriptor) == descriptor);
    step(past);
    assert_int_equal(recorder_flush(past->recorder, &error), -ENOSPC);
    assert_non_null(strstr(error.message, "recording stopped"));
    step(past);
    assert_int_equal(recorder_flush(past->recorder, &error), 0); /* reported once */
    close(full);
    finish_past(past);
}

/* ---- traces of the simulator ---- */

TEST(a_trace_has_transitions_faults_and_members)
{
    struct past *past = start_past(true, HISTORY_BYTES);
    write_recording(
        past, HEADER
        "{\"type\":\"transition\",\"time_ms\":5.250,\"node\":\"queen-1:1\",\"term\":4,\"state\":"
        "\"CANDIDATE\"}\n"
        "{\"type\":\"transition\",\"time_ms\":6,\"node\":\"queen-1:1\",\"term\":4,"
        "\"state\":\"LEADER\"}\n" QUEEN("7.5", "4", ",\"leader\":null,\"log\":{\"last\":9}")
            QUEEN("8", "5", ",\"leader\":\"queen-2:1\"") QUEEN(
                "9", "5", ",\"leader\":null") "{\"type\":\"fault\",\"time_ms\":10,\"fault\":1,\"text\":"
                                              "\"power_loss queen-1:1\"}\n"
                                              "{\"type\":\"health\",\"time_ms\":11,\"node\":\"queen-1:1\","
                                              "\"up\":false}\n"
                                              "{\"type\":\"members\",\"time_ms\":12,\"node\":\"queen-1:1\","
                                              "\"index\":1,\"members\":"
                                              "[{\"address\":\"queen-1:1\"},{\"address\":\"queen-2:1\"}]}\n");
    struct replay *replay = open_replay(past);
    const struct model *model = replay_seek(replay, RECORDING_START_MS + 6);
    assert_int_equal(model->nodes[0]->health.raft_state, HIVE_RAFT_LEADER);
    assert_int_equal(count_events(model, " became leader of term 4"), 1);
    model = replay_seek(replay, RECORDING_START_MS + 8);
    assert_string_equal(model->nodes[0]->health.leader, "queen-2:1");
    assert_int_equal(model->nodes[0]->health.log_last, 9);
    model = replay_seek(replay, RECORDING_START_MS + 10);
    assert_string_equal(model->nodes[0]->health.leader, "");
    assert_int_equal(model->nodes[0]->answered_ms, RECORDING_START_MS + 10); /* without a new line */
    model = replay_seek(replay, RECORDING_START_MS + 500);
    assert_int_equal(model->nodes[0]->condition, CONDITION_DOWN);
    assert_int_equal(count_events(model, "fault 1: power_loss queen-1:1"), 1);
    assert_int_equal(count_events(model, "members queen-1:1, queen-2:1"), 1);
    enum timeline_state cell;
    timeline_cells(&model->timeline, "queen-1:1", model->unix_ms, 1000, &cell, 1);
    assert_int_equal(cell, TIMELINE_CANDIDATE);
    replay_close(replay);
    finish_past(past);
}
