/* What the second line of the screen says, in each situation that a user should recognize at a glance. */
#include "base/reason.h"
#include "hivetop/model/diagnosis.h"
#include "hivetop/model/format.h"
#include "unit/hivetop/fixture.h"

static void fail_nodes(struct model *model, const char *names)
{
    char name[3] = "";
    for (; *names; names += 2) {
        memcpy(name, names, 2);
        fixture_fail(model, name, -ECONNREFUSED);
    }
}

static void stop_nodes(struct model *model, const char *names)
{
    char name[3] = "";
    for (; *names; names += 2) {
        memcpy(name, names, 2);
        model_take_stopped(model, fixture_node(model, name), true);
    }
}

/* The queen reports cut links to these others. */
static void cut_links(struct model *model, const char *name, const char *others)
{
    struct node *node = fixture_node(model, name);
    node->health.faults = hive_calloc(strlen(others), sizeof *node->health.faults);
    for (; *others; others++) {
        struct hive_fault *fault = &node->health.faults[node->health.fault_count++];
        fault->cut = true;
        fixture_address('q', *others - '0', fault->to);
    }
}

static void delay_links(struct model *model, int64_t delay_ms)
{
    for (size_t i = 0; i < model->queen_count; i++) {
        struct hive_health *health = &model->nodes[i]->health;
        health->faults = hive_calloc(1, sizeof *health->faults);
        health->faults[0].delay_ms = delay_ms;
        health->fault_count = 1;
    }
}

TEST(each_situation_has_a_sentence_and_a_remedy)
{
    static const struct {
        int queens, drones;
        const char *down, *paused, *cut;
        bool has_no_launcher;
        const char *label, *text, *node;
        enum action_kind remedy;
    } cases[] = {
        {5, 3, "", "", "", false, "WELL",
         "all queens and drones are up; the cluster survives 2 more failures", "", 0},
        {1, 1, "", "", "", false, "WELL", "all queens and drones are up, but one failure stops all writes",
         "", 0},
        {3, 0, "", "", "", false, "NO DRONES", "12 tasks wait, and none can run", "", 0},
        {5, 3, "q2", "", "", false, "DEGRADED", "the cluster survives 1 more failure: q2 is down", "q2",
         ACTION_RESTART},
        {5, 3, "q2", "q5", "", false, "AT RISK",
         "one more failure stops all writes: q2 is down, q5 is paused", "q2", ACTION_RESTART},
        {5, 3, "q1", "", "", false, "NO LEADER", "the queens are electing one: q1 is down", "q1",
         ACTION_RESTART},
        {5, 3, "q2q3q4", "", "", false, "NO WRITES",
         "2 of 5 queens are up, but 3 are needed: q2, q3 and q4 are down", "q2", ACTION_RESTART},
        {5, 3, "", "d1d2d3", "", false, "NO DRONES",
         "12 tasks wait, and none can run: d1, d2 and d3 are paused", "d1", ACTION_RESUME},
        {3, 1, "q2d1", "", "", false, "NO DRONES", "12 tasks wait, and none can run: d1 is down, q2 is down",
         "d1", ACTION_RESTART},
        {5, 3, "d2", "", "", false, "DEGRADED", "2 of 3 drones are up: d2 is down", "d2", ACTION_RESTART},
        {9, 100, "d1d2d3d4", "", "", false, "DEGRADED", "96 of 100 drones are up: 4 drones are down", "d1",
         ACTION_RESTART},
        {5, 3, "", "", "2", false, "DEGRADED", "the cluster survives 1 more failure: the link q1 - q2 is cut",
         "q2", ACTION_HEAL},
        {5, 3, "", "", "", true, "LAUNCHER GONE",
         "nodes can no longer be killed, paused or restarted from here", "", 0},
    };
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct model *model = calm_model(scene, cases[i].queens, cases[i].drones);
        struct summary summary;
        struct diagnosis diagnosis;
        fail_nodes(model, cases[i].down);
        stop_nodes(model, cases[i].paused);
        if (cases[i].cut[0])
            cut_links(model, "q1", cases[i].cut);
        model->has_launcher = !cases[i].has_no_launcher;
        summary_of(model, &summary);
        diagnosis_make(model, &summary, &diagnosis);
        assert_string_equal(diagnosis.label, cases[i].label);
        assert_string_equal(diagnosis.text, cases[i].text);
        const struct node *node = model_node(model, diagnosis.node);
        assert_string_equal(node ? node->name : "", cases[i].node);
        assert_int_equal(diagnosis.remedy, cases[i].remedy);
    }
}

/* As through a tunnel to one of the queens. */
TEST(a_leader_that_only_hivetop_cannot_reach_is_no_missing_one)
{
    struct model *model = calm_model(scene, 3, 0);
    struct summary summary;
    struct diagnosis diagnosis;
    fixture_address('q', 1, fixture_node(model, "q2")->health.leader);
    fail_nodes(model, "q1q3");
    for (int i = 0; i < 2; i++) { /* first, there may be an election */
        model_set_time(model, FIXTURE_NOW_MS + 4000 * i, FIXTURE_UNIX_MS + 4000 * i);
        summary_of(model, &summary);
        diagnosis_make(model, &summary, &diagnosis);
        assert_string_equal(diagnosis.label, i ? "LEADER UNSEEN" : "NO WRITES");
    }
    assert_string_equal(diagnosis.text, "other queens follow it, but it does not answer this machine");
    fixture_node(model, "q1")->is_supervised = true; /* the others only have a long election timeout */
    fixture_node(model, "q1")->state = HIVE_NODE_STOPPED;
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.label, "NO WRITES");
}

TEST(queens_that_do_not_answer_may_be_up)
{
    struct model *model = calm_model(scene, 3, 0);
    struct summary summary;
    struct diagnosis diagnosis;
    fixture_fail(model, "q1", -ETIMEDOUT);
    fixture_fail(model, "q3", -ETIMEDOUT);
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.text,
                        "cannot tell from this machine whether writes work: q1 and q3 do not answer");
}

TEST(a_queen_with_a_foreign_certificate_is_not_only_silent)
{
    struct model *model = calm_model(scene, 3, 0);
    struct summary summary;
    struct diagnosis diagnosis;
    for (int i = 0; i < MODEL_SILENT_AFTER; i++)
        model_take_failure(model, fixture_node(model, "q2"), -EIO, "signed by another CA");
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.text + diagnosis.causes_at, "q2 does not answer (signed by another CA)");
}

TEST(a_new_cluster_needs_more_than_a_majority)
{
    struct model *model = calm_model(scene, 3, 0);
    struct summary summary;
    struct diagnosis diagnosis;
    for (size_t i = 0; i < model->queen_count; i++) {
        struct hive_health *health = &model->nodes[i]->health;
        health->ready = false;
        health->raft_state = HIVE_RAFT_LEARNER;
        snprintf(health->standing, sizeof health->standing, "none");
    }
    fail_nodes(model, "q3");
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.label, "NO WRITES");
    assert_string_equal(diagnosis.text, "a new cluster starts once all its queens are up: q3 is down");
}

TEST(links_that_were_healed_while_a_node_is_down_are_not_cut)
{
    struct model *model = calm_model(scene, 5, 3);
    struct summary summary;
    struct diagnosis diagnosis;
    cut_links(model, "q2", "1"); /* its last answer; q1 says that the link is whole */
    fail_nodes(model, "q2");
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.text, "the cluster survives 1 more failure: q2 is down");
}

/* Without q1, no queen would reach three of five. */
TEST(no_failure_is_promised_to_be_survived_if_links_between_followers_are_cut)
{
    struct model *model = calm_model(scene, 5, 3);
    struct summary summary;
    struct diagnosis diagnosis;
    fail_nodes(model, "q5");
    cut_links(model, "q2", "34");
    cut_links(model, "q3", "24");
    cut_links(model, "q4", "23");
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.label, "DEGRADED");
    assert_string_equal(diagnosis.text, "not all is well: q5 is down, 3 links are cut");
}

/* Returns `quorum.spare` of the JSON, and checks that the header promises no other number. */
static int spare_in_json(const struct model *model)
{
    struct hive_buffer text = {0};
    summary_json(model, &text);
    cJSON *json = cJSON_Parse(text.data);
    int spare = cJSON_GetObjectItem(cJSON_GetObjectItem(json, "quorum"), "spare")->valueint;
    const char *promise = strstr(text.data, "survives ");
    if (promise)
        assert_int_equal(strtol(promise + strlen("survives "), NULL, 10), spare);
    assert_true(spare > 0 || !promise);
    cJSON_Delete(json);
    hive_buffer_finish(&text);
    return spare;
}

TEST(no_failure_is_promised_to_be_survived_while_links_between_the_remaining_queens_have_faults)
{
    static const struct {
        const char *down, *from;
        char role;
        int to;
        struct hive_fault fault;
        int spare;
    } cases[] = {
        {"q5", "q2", 'q', 1, {.delay_ms = 300}, 0},
        {"q5", "q1", 'q', 2, {.jitter_ms = 300}, 0},
        {"q5", "q2", 'q', 3, {.loss_percent = 50}, 0},
        {"q5", "q2", 'q', 3, {.cut = true}, 0},
        {"", "q2", 'q', 3, {.cut = true}, 0},
        {"", "q2", 'q', 1, {.delay_ms = 300}, 0},
        {"q3q4q5", "q2", 'q', 1, {.delay_ms = 300}, -1},
        /* These links are not needed. */
        {"q5", "q2", 'q', 5, {.delay_ms = 300}, 1},
        {"q5", "q5", 'q', 2, {.delay_ms = 300}, 1},
        {"q5", "q1", 'd', 1, {.delay_ms = 300}, 1},
        {"", "q1", 'q', 2, {.cut = true}, 1},
    };
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct model *model = calm_model(scene, 5, 3);
        struct hive_health *health = &fixture_node(model, cases[i].from)->health;
        health->faults = hive_calloc(1, sizeof *health->faults);
        health->faults[health->fault_count++] = cases[i].fault;
        fixture_address(cases[i].role, cases[i].to, health->faults[0].to);
        fail_nodes(model, cases[i].down);
        assert_int_equal(spare_in_json(model), cases[i].spare);
        assert_null(strstr(screen_text(scene, 120, 35, false), "AT RISK"));
    }
}

TEST(a_delay_that_elections_can_bear_takes_no_failure_away)
{
    static const struct {
        int timeout_ms, timeout_of_q5_ms, slow, delay_ms, jitter_ms, spare;
    } cases[] = {
        {0, 0, 0, 50, 0, 2},        {0, 0, 0, 51, 0, 0},        {150, 150, 0, 40, 10, 2},
        {150, 150, 0, 40, 11, 0},   {150, 150, 10, 500, 0, 2},  {150, 150, 10, 501, 0, 0},
        {1000, 1000, 0, 300, 0, 2}, {1000, 60, 0, 30, 0, 0},    {9000, 9000, 0, 3000, 0, 0},
        {150, 150, 50, 1500, 0, 2}, {150, 150, 50, 1900, 0, 0}, {150, 150, 100, 2500, 0, 0},
    };
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct model *model = calm_model(scene, 5, 3);
        model->slow = cases[i].slow;
        for (size_t j = 0; j < model->queen_count; j++) {
            model->nodes[j]->health.slow = cases[i].slow;
            model->nodes[j]->report.election_timeout_min_ms = cases[i].timeout_ms;
        }
        fixture_node(model, "q5")->report.election_timeout_min_ms = cases[i].timeout_of_q5_ms;
        struct hive_health *health = &fixture_node(model, "q2")->health;
        health->faults = hive_calloc(1, sizeof *health->faults);
        health->faults[health->fault_count++] =
            (struct hive_fault){.delay_ms = cases[i].delay_ms, .jitter_ms = cases[i].jitter_ms};
        fixture_address('q', 1, health->faults[0].to);
        assert_int_equal(spare_in_json(model), cases[i].spare);
    }
}

TEST(no_failure_is_spare_without_a_leader)
{
    struct model *model = calm_model(scene, 5, 3);
    assert_int_equal(spare_in_json(model), 2);
    fail_nodes(model, "q1");
    assert_int_equal(spare_in_json(model), 0);
}

TEST(without_drones_the_tasks_that_wait_are_counted)
{
    static const char *const texts[] = {"no task can run", "a task waits, and none can run",
                                        "2 tasks wait, and none can run"};
    struct model *model = calm_model(scene, 3, 1);
    struct hive_task_counts *tasks = &fixture_node(model, "q1")->health.tasks;
    fail_nodes(model, "d1");
    for (int i = 0; i < 3; i++) {
        tasks->pending = i;
        tasks->assigned = 0;
        struct summary summary;
        struct diagnosis diagnosis;
        summary_of(model, &summary);
        diagnosis_make(model, &summary, &diagnosis);
        assert_memory_equal(diagnosis.text, texts[i], strlen(texts[i]));
    }
}

TEST(a_cluster_without_drones_is_well_until_a_task_waits)
{
    struct model *model = calm_model(scene, 3, 0);
    struct hive_task_counts *tasks = &fixture_node(model, "q1")->health.tasks;
    for (int i = 0; i < 2; i++) {
        struct summary summary;
        struct diagnosis diagnosis;
        tasks->pending = i;
        tasks->assigned = 0;
        summary_of(model, &summary);
        diagnosis_make(model, &summary, &diagnosis);
        assert_string_equal(diagnosis.text, i ? "a task waits, and none can run"
                                              : "all queens are up; the cluster survives 1 more failure");
    }
}

/* docs/operations.md: clients need drones only for the output of tasks, so a firewall may be between them. */
TEST(drones_that_only_the_leader_reaches_can_run_tasks)
{
    struct model *model = empty_model(scene);
    struct fixture_queen leader = follower;
    struct summary summary;
    struct diagnosis diagnosis;
    leader.state = HIVE_RAFT_LEADER;
    model_add(model, HIVE_ROLE_QUEEN, "127.0.0.1:8080");
    fixture_answer_queen(model, 1, 1, 2, &leader);
    fixture_fail(model, ":5001", -ETIMEDOUT);
    fixture_fail(model, ":5002", -ETIMEDOUT);
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.text, "not all is well: a drone may have a warning (see 'hive status')");
    fixture_node(model, ":8080")->report.well_drone_count = 2;
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.label, "WELL");
    /* One that has answered here before needs a later answer to the leader. */
    struct node *drone = fixture_node(model, ":5001"), *queen = fixture_node(model, ":8080");
    drone->has_health = true;
    drone->failing_ms = model->now_ms - 5000;
    queen->health.drones[0].last_seen_ms = queen->health.now_ms - 6000;
    assert_false(summary_is_up_elsewhere(model, &summary, drone));
    queen->health.drones[0].last_seen_ms = queen->health.now_ms - 1000;
    assert_true(summary_is_up_elsewhere(model, &summary, drone));
    for (int i = 0; i < 2; i++)
        fixture_node(model, ":8080")->health.drones[i].state = HIVE_DRONE_LOST;
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.label, "NO DRONES");
}

TEST(drones_that_are_cut_off_from_the_leader_do_not_count)
{
    struct model *model = calm_model(scene, 3, 1);
    struct summary summary;
    struct diagnosis diagnosis;
    cut_links(model, "d1", "1");
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.label, "NO DRONES");
    assert_string_equal(diagnosis.text, "12 tasks wait, and none can run: d1 is cut off from the leader");
}

TEST(slow_links_are_the_cause_if_no_leader_is_elected)
{
    struct model *model = calm_model(scene, 3, 0);
    struct summary summary;
    struct diagnosis diagnosis;
    delay_links(model, 200);
    fixture_node(model, "q1")->health.raft_state = HIVE_RAFT_FOLLOWER;
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.text, "the queens are electing one: links are slow");
    assert_int_equal(diagnosis.remedy, ACTION_HEAL);
}

TEST(slow_motion_is_shown_on_a_narrow_screen)
{
    struct model *model = calm_model(scene, 5, 3);
    snprintf(model->cluster, sizeof model->cluster, "a-cluster-with-a-long-name");
    model->slow = 20;
    assert_shows(scene, "SLOW x20");
}

TEST(nodes_that_answer_can_be_unwell)
{
    struct model *model = calm_model(scene, 5, 3);
    struct summary summary;
    struct diagnosis diagnosis;
    snprintf(fixture_node(model, "q3")->health.reason, 64, "no space left on device");
    fixture_node(model, "q1")->health.drones[1].state = HIVE_DRONE_LOST;
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.text, "2 of 3 drones are up: q3: no space left on device, "
                                        "d2: leader unreachable");
    assert_int_equal(diagnosis.remedy, ACTION_NONE);
}

TEST(a_process_that_ended_with_an_error_has_its_last_message)
{
    struct model *model = calm_model(scene, 5, 3);
    struct hive_cluster_file_node nodes[8];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 5, 3);
    struct summary summary;
    struct diagnosis diagnosis;
    nodes[2].state = HIVE_NODE_DEAD;
    nodes[2].process.pid = 0;
    nodes[2].exit_status = 1 << 8;
    model_take_failure(model, fixture_node(model, "q3"), MODEL_ENDED, "No space left on device");
    model_take_cluster_file(model, &file);
    assert_int_equal(count_events(model, "q3 went down: No space left on device"), 1);
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.text + diagnosis.causes_at, "q3 is down (No space left on device)");
    assert_int_equal(diagnosis.remedy, ACTION_NONE); /* a restart would fail again */
}

/* With the disk full, none of them can write more, and the launcher cannot update its file. */
TEST(queens_that_ended_for_one_reason_share_it)
{
    struct model *model = calm_model(scene, 5, 3);
    struct summary summary;
    struct diagnosis diagnosis;
    for (int i = 0; i < 3; i++) {
        struct node *node = fixture_node(model, (const char *[]){"q2", "q3", "q4"}[i]);
        fixture_fail(model, node->name, -ECONNREFUSED); /* seen first */
        model_take_failure(model, node, MODEL_ENDED, "the disk is full");
        assert_int_equal(node->condition, CONDITION_DOWN);
    }
    assert_int_equal(count_events(model, "went down: the disk is full"), 3);
    assert_int_equal(model->events.count, 3);
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.text + diagnosis.causes_at, "q2, q3 and q4 are down (the disk is full)");
    assert_int_equal(diagnosis.remedy, ACTION_NONE);
}

/* Data of an unnamed cluster is removed by the next launcher, so nothing may promise to continue it. */
TEST(a_dead_launcher_is_replaced_by_the_right_command)
{
    struct model *model = calm_model(scene, 3, 0);
    struct summary summary;
    struct diagnosis diagnosis;
    fail_nodes(model, "q1q2q3");
    model_take_launcher(model, false);
    assert_int_equal(count_events(model, "the launcher has ended"), 1);
    summary_of(model, &summary);
    for (int is_kept = 0; is_kept < 2; is_kept++) {
        model->is_kept = is_kept;
        diagnosis_make(model, &summary, &diagnosis);
        assert_string_equal(diagnosis.label, "LAUNCHER GONE");
        assert_string_equal(diagnosis.text + diagnosis.causes_at,
                            is_kept ? "'launcher --top --name hive-a' starts them again"
                                    : "'launcher --top' starts a new, empty cluster");
    }
}

TEST(an_election_that_cannot_succeed_has_its_cause)
{
    struct model *model = calm_model(scene, 3, 1);
    struct summary summary;
    struct diagnosis diagnosis;
    for (int i = 1; i <= 3; i++) {
        struct hive_health *health = &fixture_node(model, (const char *[]){"q1", "q2", "q3"}[i - 1])->health;
        health->ready = false;
        health->raft_state = i == 1 ? HIVE_RAFT_CANDIDATE : HIVE_RAFT_FOLLOWER;
        snprintf(health->reason, sizeof health->reason, "%s",
                 i == 1 ? "no contact with a quorum" : "stopped at entry 45");
    }
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.label, "NO LEADER");
    assert_string_equal(diagnosis.text,
                        "no election succeeds: q2: stopped at entry 45, q3: stopped at entry 45");
}

TEST(elections_do_not_fail_while_some_are_won)
{
    struct model *model = calm_model(scene, 3, 1);
    struct fixture_queen former = follower;
    former.term = 4;
    former.transitions[0] = (struct fixture_transition){900, 4, HIVE_RAFT_LEADER};
    former.transitions[1] = (struct fixture_transition){300, 4, HIVE_RAFT_FOLLOWER};
    fixture_answer_queen(model, 1, 3, 1, &former);
    snprintf(fixture_node(model, "q2")->health.reason, HIVE_REASON_BYTES, "no contact with a quorum");
    assert_shows(scene, "NO LEADER  leaders do not last");
    model_set_time(model, FIXTURE_NOW_MS + 3000, FIXTURE_UNIX_MS + 3000);
    assert_shows(scene, "NO LEADER  no election succeeds");
}

/* Of five queens, q4, q3, q2 and q1 have won one after another, a second apart; q1 leads. */
static struct model *model_with_four_leaders(struct scene *scene)
{
    struct model *model = calm_model(scene, 5, 1);
    for (int i = 4; i >= 1; i--) {
        struct fixture_queen queen = follower;
        uint64_t term = 8 - (uint64_t)i;
        queen.term = 7;
        queen.state = i == 1 ? HIVE_RAFT_LEADER : HIVE_RAFT_FOLLOWER;
        queen.transitions[0] = (struct fixture_transition){1000 * i - 900, term, HIVE_RAFT_LEADER};
        if (i > 1)
            queen.transitions[1] = (struct fixture_transition){1000 * i - 1500, term, HIVE_RAFT_FOLLOWER};
        fixture_answer_queen(model, i, 5, 1, &queen);
    }
    return model;
}

TEST(writes_do_not_work_while_leaders_keep_changing)
{
    struct model *model = model_with_four_leaders(scene);
    assert_shows(scene, "UNSTABLE  leaders do not last");
    model_set_time(model, FIXTURE_NOW_MS + 3000, FIXTURE_UNIX_MS + 3000);
    assert_shows(scene, "WELL");
    delay_links(model, 200);
    assert_shows(scene, "UNSTABLE  leaders do not last");
    model_set_time(model, FIXTURE_NOW_MS + 20000, FIXTURE_UNIX_MS + 20000);
    assert_shows(scene, "DEGRADED  not all is well");
}

TEST(a_win_after_a_lost_time_out_is_no_sign_that_leaders_do_not_last)
{
    struct model *model = model_with_four_leaders(scene);
    struct fixture_queen loser = follower;
    loser.term = 7;
    loser.is_timed_out = true;
    loser.transitions[0] = (struct fixture_transition){3500, 3, HIVE_RAFT_CANDIDATE};
    loser.transitions[1] = (struct fixture_transition){3400, 3, HIVE_RAFT_FOLLOWER};
    fixture_answer_queen(model, 5, 5, 1, &loser);
    assert_shows(scene, "WELL");
}

TEST(leaders_that_were_killed_are_no_sign_that_the_next_will_not_last)
{
    struct model *model = model_with_four_leaders(scene);
    fail_nodes(model, "q2");
    assert_shows(scene, "DEGRADED  the cluster survives");
}

TEST(queens_that_the_leader_does_not_reach_are_still_up)
{
    cut_links(calm_model(scene, 5, 1), "q1", "234");
    assert_shows_at(scene, 160, 40, "NO WRITES  2 of 5 queens are in contact, but 3 are needed");
}

TEST(a_frozen_picture_names_the_leader_of_now)
{
    struct model *model = calm_model(scene, 3, 0);
    scene->ui.moment.is_frozen = true;
    scene->ui.moment.live =
        (struct diagnosis){.severity = SEVERITY_WARNING, .label = "AT RISK", .leader = "q2"};
    snprintf(scene->ui.moment.live.text, sizeof scene->ui.moment.live.text, "q1 is down");
    assert_shows(scene, "now:  ! AT RISK  q1 is down; q2 leads now");
    assert_string_equal(model->nodes[0]->name, "q1");
}

TEST(the_second_line_offers_only_keys_that_help)
{
    fail_nodes(&scene->model, "q2");
    assert_shows(scene, "p select q2");
    assert_shows_at(scene, 120, 40, "p select q2, then R restart");
    press(scene, "?"); /* where R goes back */
    assert_null(strstr(screen_text(scene, 80, 24, false), "p select q2"));
    assert_shows(scene, "DEGRADED");
    press(scene, "\033c");
    assert_null(strstr(screen_text(scene, 80, 24, false), "p select q2"));
    assert_shows(scene, "DEGRADED");
    press(scene, "\033");
    scene->ui.rights.is_readonly = true;
    assert_shows_at(scene, 120, 40, "p select q2, then l log");
    snprintf(scene->ui.moment.replay, sizeof scene->ui.moment.replay,
             "0:01/0:02"); /* which has no messages */
    assert_shows(scene, "p select q2");
    assert_null(strstr(screen_text(scene, 120, 40, false), ", then"));
}

/* Queens that are up lack a leader then, but only a restart of the others helps. */
TEST(without_a_majority_the_keys_lead_to_a_queen_that_is_down)
{
    struct model *model = calm_model(scene, 5, 0);
    for (int i = 0; i < 5; i++) {
        struct hive_health *health = &model->nodes[i]->health;
        health->ready = false;
        health->raft_state = HIVE_RAFT_CANDIDATE;
        snprintf(health->reason, sizeof health->reason, "no contact with a quorum");
        health->warnings = hive_calloc(1, sizeof *health->warnings);
        health->warnings[health->warning_count++] =
            (struct hive_warning){"tasks-failing", "web does not stay up"};
    }
    fail_nodes(model, "q1q2q3");
    press(scene, "jj");
    assert_shows(scene, " R restart q3");
    assert_null(strstr(screen_text(scene, 80, 24, false), "p select"));
    press(scene, "j");
    assert_shows(scene, "p select q1");
    expect_selected(scene, "p", "q1");
    expect_selected(scene, "jjp", "q1");
    delay_links(model, 400);
    model->slow = 20;
    expect_selected(scene, "jjjp", "q1");
}

TEST(p_selects_the_node_of_the_hint_also_from_another_problem)
{
    struct model *model = calm_model(scene, 5, 0);
    stop_nodes(model, "q2q3");
    fail_nodes(model, "q5");
    expect_selected(scene, "j", "q2");
    assert_shows(scene, "p select q5");
    expect_selected(scene, "p", "q5");
    expect_selected(scene, "p", "q2");
    assert_null(strstr(screen_text(scene, 80, 24, false), "p select"));
    expect_selected(scene, "p", "q3");
    assert_shows(scene, "p select q5");
    expect_selected(scene, "p", "q5");
    expect_selected(scene, "pkj", "q2"); /* selected by hand: p starts again */
    expect_selected(scene, "p", "q5");
    expect_selected(scene, "p", "q2");
    fail_nodes(model, "q4"); /* so it does if the second line is about another node */
    assert_shows(scene, "p select q4");
    expect_selected(scene, "p", "q4");
}

/* The queens' own warnings, which 'hive status' shows, too. */
TEST(p_leaves_the_events_to_show_the_node_that_it_selects)
{
    calm_model(scene, 3, 1);
    model_take_stopped(&scene->model, fixture_node(&scene->model, "q2"), true);
    press(scene, "e");
    assert_true(ui_shows(&scene->ui, SHOWS_ALL_EVENTS));
    press(scene, "p");
    assert_string_equal(ui_selected(&scene->ui, &scene->model)->name, "q2");
    assert_false(ui_shows(&scene->ui, SHOWS_ALL_EVENTS));
}

TEST(warnings_of_queens_are_problems)
{
    struct model *model = calm_model(scene, 3, 2);
    struct hive_warning waiting = {"tasks-waiting", "a task has been waiting for a drone for 75 s"};
    for (size_t i = 0; i < 3; i++) { /* all report that, and it is about none of them */
        struct hive_health *health = &model->nodes[i]->health;
        health->warnings = hive_calloc(2, sizeof *health->warnings);
        health->warnings[health->warning_count++] = waiting;
    }
    assert_shows_at(scene, 120, 40,
                    "! DEGRADED  not all is well: a task has been waiting for a drone for 75 s");
    assert_shows(scene, "t tasks");
    assert_null(strstr(screen_text(scene, 120, 40, false), "! q1"));
    for (size_t i = 0; i < 3; i++)
        model->nodes[i]->health.warnings[0] = (struct hive_warning){"tasks-failing", "web does not stay up"};
    assert_shows_at(scene, 120, 40, "! DEGRADED  not all is well: web does not stay up");
    assert_null(strstr(screen_text(scene, 120, 40, false), "! q1"));
    expect_status(scene, "p", "no node has a problem, but a task has: press t");
    struct hive_health *health = &fixture_node(model, "q2")->health;
    health->warnings[health->warning_count++] =
        (struct hive_warning){"slow-disk", "a write to the log takes 300 ms"};
    assert_shows_at(scene, 103, 40, "q2: slow-disk (a write to the log takes 300 ms) ...");
    expect_selected(scene, "p", "q2");
}

TEST(old_queens_beside_a_restored_cluster_are_a_problem)
{
    struct model *model = calm_model(scene, 3, 0);
    for (size_t i = 0; i < model->queen_count; i++)
        snprintf(model->nodes[i]->health.log_group, sizeof model->nodes[i]->health.log_group, "%s",
                 i == 1 ? "1" : "2");
    assert_shows_at(scene, 120, 40, "q2: belongs to another cluster than q1");
}

/* Otherwise, a restored cluster would be well while none of its services runs. */
TEST(tasks_held_after_a_restore_are_a_problem)
{
    struct model *model = calm_model(scene, 1, 1);
    fixture_node(model, "q1")->health.tasks.held = 3;
    assert_shows_at(scene, 120, 40,
                    "! DEGRADED  not all is well: tasks from a backup wait for "
                    "'hive tasks release --all'");
    assert_shows(scene, "t tasks");
}

TEST(warnings_of_drones_are_problems)
{
    struct hive_health *health = &fixture_node(calm_model(scene, 3, 2), "d1")->health;
    health->warnings = hive_calloc(1, sizeof *health->warnings);
    health->warnings[health->warning_count++] = (struct hive_warning){"low-space", "3 MB are free"};
    assert_shows_at(scene, 120, 40, "d1: low-space (3 MB are free)");
    expect_selected(scene, "p", "d1");
}

TEST(a_drained_drone_is_not_idle)
{
    calm_model(scene, 3, 3);
    assert_shows(scene, "d2 idle");
    fixture_node(&scene->model, "q1")->health.drones[1].is_draining = true;
    assert_shows(scene, "d2 draining");
    assert_shows(scene, " WELL ");
}

/* After an election, each drone registers again: "not registered yet" would be wrong. */
TEST(a_drone_registers_with_a_new_leader)
{
    calm_model(scene, 3, 3);
    fixture_node(&scene->model, "d2")->health.ready = false;
    assert_shows_at(scene, 120, 40, "d2: registering with the leader");
}

TEST(a_drone_that_the_leader_knows_is_not_joining)
{
    calm_model(scene, 3, 3);
    fixture_node(&scene->model, "d2")->health.ready = false;
    assert_shows(scene, "d2 idle");
    fixture_node(&scene->model, "q1")->health.drone_count = 1; /* only d1 */
    assert_shows(scene, "d2 joining");
}

TEST(a_short_line_has_the_effect_and_the_first_cause)
{
    calm_model(scene, 5, 3);
    fail_nodes(&scene->model, "q2q4d1");
    assert_shows_at(scene, 86, 24, "one more failure stops all writes: q2 and q4 are down ...");
    assert_shows_at(scene, 60, 15, "! AT RISK  q2 and q4 are down, d1 is down");
}

TEST(many_causes_of_one_kind_are_summed_up)
{
    struct model *model = calm_model(scene, 5, 0);
    struct summary summary;
    struct diagnosis diagnosis;
    for (int i = 2; i <= 5; i++)
        fixture_node(model, (const char *[]){"q2", "q3", "q4", "q5"}[i - 2])->health.ready = false;
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.text + diagnosis.causes_at, "4 queens have problems");

    model = calm_model(scene, 5, 0);
    cut_links(model, "q4", "123");
    cut_links(model, "q5", "123");
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    assert_string_equal(diagnosis.text + diagnosis.causes_at, "q4 and q5 are cut off from the leader");
    assert_int_equal(diagnosis.remedy, ACTION_HEAL);
}

/* All queens have a fault then, but only the drone has a problem, also after the leader has given it up. */
TEST(a_drone_that_is_cut_off_is_named_and_not_the_queens)
{
    static const char *const queens[] = {"q1", "q2", "q3", "q4", "q5"};
    struct model *model = calm_model(scene, 5, 3);
    for (size_t i = 0; i < LENGTH(queens); i++) {
        cut_links(model, queens[i], "3");
        fixture_address('d', 3, fixture_node(model, queens[i])->health.faults[0].to);
    }
    assert_shows_at(scene, 120, 40, "2 of 3 drones are up: d3 is cut off from the leader ");
    assert_shows_at(scene, 120, 40, "X heal the links");
    assert_shows_at(scene, 120, 40, " ! d3 ");
    assert_shows_at(scene, 120, 40, ">* q1 ");
    expect_selected(scene, "p", "d3");
    fail_nodes(model, "q5");
    assert_shows_at(scene, 120, 40, "q5 is down, d3 is cut off from the leader ");
}

TEST(a_cause_is_not_cut_within_its_names)
{
    struct model *model = calm_model(scene, 3, 3);
    cut_links(model, "q1", "123");
    for (int i = 0; i < 3; i++)
        fixture_address('d', i + 1, fixture_node(model, "q1")->health.faults[i].to);
    assert_shows_at(scene, 80, 24, "NO DRONES  d1, d2 and d3 are cut off from the leader ");
    assert_shows_at(scene, 100, 24, "NO DRONES  d1, d2 and d3 are cut off from the leader ");
    assert_shows_at(scene, 120, 24, "none can run: d1, d2 and d3 are cut off from the leader ");
}

TEST(a_cause_is_not_cut_at_a_comma_of_its_own)
{
    struct hive_health *health = &fixture_node(calm_model(scene, 3, 1), "q1")->health;
    health->warnings = hive_calloc(1, sizeof *health->warnings);
    health->warnings[health->warning_count++] =
        (struct hive_warning){"tasks-failing", "2 programs do not stay up, such as crashing-web"};
    assert_shows_at(scene, 73, 24, "DEGRADED  2 programs do not stay up, such as crashing-web");
}

TEST(only_the_separated_end_of_a_link_has_a_problem)
{
    cut_links(calm_model(scene, 3, 0), "q1", "2");
    assert_shows(scene, ">* q1 ");
    assert_shows(scene, " ! q2 ");
    expect_selected(scene, "p", "q2");
    expect_selected(scene, "jp", "q2");
}

TEST(the_problem_key_goes_to_the_node_in_the_sentence_first)
{
    calm_model(scene, 5, 3);
    expect_status(scene, "p", "no node has a problem");
    fail_nodes(&scene->model, "q2q4d1");
    expect_selected(scene, "jjp", "q2");
    expect_selected(scene, "p", "q4");
    expect_selected(scene, "p", "d1");
    expect_selected(scene, "p", "q2");
    press(scene, "f");
    assert_null(strstr(screen_text(scene, 80, 24, false), "q3 follower"));
    assert_shows(scene, "q4 DOWN");
    assert_shows(scene, "3 more are well; f shows them");
    press(scene, "f");
    assert_shows(scene, "q3 follower");
}

/* A follower that keeps up is never shown as being behind. */
TEST(entries_on_their_way_do_not_count_as_missing)
{
    struct model *model = calm_model(scene, 3, 0);
    struct fixture_queen leader = follower;
    leader.state = HIVE_RAFT_LEADER;
    struct summary summary;
    for (int i = 1; i <= 10; i++) {
        model_set_time(model, FIXTURE_NOW_MS + 500 * i, FIXTURE_UNIX_MS + 500 * i);
        leader.last = leader.commit = leader.applied = 20 + 10 * (uint64_t)i;
        fixture_answer_queen(model, 1, 3, 0, &leader);
    }
    struct hive_peer_health *peers = fixture_node(model, "q1")->health.peers;
    peers[0].match = 119; /* of 120 */
    peers[1].match = 60;
    summary_of(model, &summary);
    assert_int_equal(summary_behind(model, &summary, fixture_node(model, "q2")), 0);
    assert_int_equal(summary_behind(model, &summary, fixture_node(model, "q3")), 60);
}

/* q1 and q2 are separated from the others, which have just elected q3. */
TEST(queens_beyond_a_partition_do_not_count)
{
    static const struct fixture_queen old = {.state = HIVE_RAFT_LEADER, .term = 3, .last = 20, .commit = 20};
    struct fixture_queen leader = {.state = HIVE_RAFT_LEADER, .term = 4, .last = 21, .commit = 21};
    leader.transitions[0] = (struct fixture_transition){400, 4, HIVE_RAFT_LEADER};
    struct summary summary;
    fixture_answer_queen(&scene->model, 1, 5, 0, &old);
    fixture_answer_queen(&scene->model, 3, 5, 0, &leader);
    for (int i = 1; i <= 2; i++)
        fixture_address('q', 1, scene->model.nodes[i - 1]->health.leader);
    summary_of(&scene->model, &summary);
    assert_string_equal(summary.leader->name, "q3");
    assert_int_equal(summary.queens_up, 3);
}

TEST(the_count_of_queens_does_not_rise_if_one_dies_during_a_partition)
{
    struct model *model = calm_model(scene, 5, 1);
    cut_links(model, "q4", "123");
    cut_links(model, "q5", "123");
    assert_shows(scene, "queens 3/5");
    fail_nodes(model, "q1");
    assert_shows(scene, "queens 2/5");
    assert_shows_at(scene, 120, 40, "NO WRITES  no queen can reach a majority: q1 is down");
}

TEST(an_election_has_the_time_without_a_leader)
{
    struct events *events = &scene->model.events;
    int64_t now_ms = scene->model.unix_ms;
    events_add(events, now_ms - 20000, EVENT_GOOD, EVENT_ELECTED, "q3", "q3 became leader of term 3");
    events_add(events, now_ms - 9000, EVENT_BAD, EVENT_LOST, "q3", "q3 stepped down");
    events_add(events, now_ms - 5000, EVENT_GOOD, EVENT_ELECTED, "q3", "q3 became leader of term 4");
    assert_shows(scene, "q3 became leader of term 4, after 4s without a leader");
    events_add(events, now_ms - 3000, EVENT_WARNING, EVENT_LOST, "q3", "q3 was killed");
    events_add(events, now_ms - 2950, EVENT_GOOD, EVENT_ELECTED, "q2", "q2 became leader of term 5");
    assert_shows(scene, "q2 became leader of term 5, 50 ms after q3 was lost");
}

/* Only a queen itself reports that it was elected, and this is lost when it is killed. */
TEST(an_election_is_not_explained_by_the_loss_of_an_earlier_leader)
{
    struct events *events = &scene->model.events;
    int64_t now_ms = scene->model.unix_ms;
    events_add(events, now_ms - 20000, EVENT_GOOD, EVENT_ELECTED, "q3", "q3 became leader of term 2");
    events->items[events->count - 1].term = 2;
    events_add(events, now_ms - 12000, EVENT_WARNING, EVENT_LOST, "q3", "q3 was paused");
    events_add(events, now_ms - 1000, EVENT_WARNING, EVENT_LOST, "q1", "q1 was killed");
    events_add(events, now_ms - 950, EVENT_GOOD, EVENT_ELECTED, "q2", "q2 became leader of term 4");
    struct event *elected = &events->items[events->count - 1];
    elected->term = 4;
    assert_null(events_cause(events, elected));
    elected->term = 3; /* then q1 has not led */
    assert_string_equal(events_cause(events, elected)->node, "q3");
}

TEST(a_pre_vote_has_the_same_name_in_the_details)
{
    ui_open(&scene->ui, &details_screen);
    struct hive_health *health = &fixture_node(calm_model(scene, 3, 0), "q2")->health;
    free(health->transitions);
    health->transitions = hive_calloc(2, sizeof *health->transitions);
    health->transitions[0] = (struct hive_transition){.term = 3, .state = HIVE_RAFT_FOLLOWER};
    health->transitions[1] = (struct hive_transition){.term = 3, .state = HIVE_RAFT_CANDIDATE};
    health->transition_count = 2;
    health->raft_state = HIVE_RAFT_CANDIDATE;
    expect_selected(scene, "j", "q2");
    assert_shows_at(scene, 160, 50, "role      pre-vote");
    assert_shows_at(scene, 160, 50, "PRE-VOTE t3");
    assert_null(strstr(screen_text(scene, 160, 50, false), "CANDIDATE"));
}

TEST(links_that_lose_packets_are_no_problem_of_their_queens)
{
    struct model *model = calm_model(scene, 5, 1);
    delay_links(model, 0);
    for (size_t i = 0; i < model->queen_count; i++)
        model->nodes[i]->health.faults[0].loss_percent = 10;
    assert_shows_at(scene, 120, 40, "not all is well: links lose packets  ");
    assert_shows_at(scene, 120, 40, "X heal the links");
    struct hive_health *health = &fixture_node(model, "q2")->health;
    health->warnings = hive_calloc(1, sizeof *health->warnings);
    health->warnings[health->warning_count++] = (struct hive_warning){"slow-disk", "90 ms"};
    assert_shows_at(scene, 160, 40, "links lose packets, q2: ");
}

static void add_fault(struct node *from, const struct node *to, struct hive_fault fault)
{
    struct hive_health *health = &from->health;
    memcpy(fault.to, to->address, sizeof fault.to);
    health->faults = hive_realloc(health->faults, health->fault_count + 1, sizeof *health->faults);
    health->faults[health->fault_count++] = fault;
}

/* q1 leads. */
TEST(slow_and_lossy_links_are_named_and_marked_like_cut_ones)
{
    static const struct {
        const char *links;
        struct hive_fault fault;
        const char *cause, *marked;
    } cases[] = {
        {"q1q2 q2q1", {.loss_percent = 5}, "the link q1 - q2 loses packets", "q2"},
        {"q2q1", {.delay_ms = 20}, "the link q2 - q1 is slow", "q2"},
        {"q2q3 q3q2",
         {.delay_ms = 20, .loss_percent = 5},
         "the link q2 - q3 is slow and loses packets",
         "q2q3"},
        {"q2d1 d1q2", {.delay_ms = 20}, "the link q2 - d1 is slow", "d1"},
        {"q1q2 q2q1 q2q3 q3q2 q2d1 d1q2", {.loss_percent = 40}, "links of q2 lose packets", "q2"},
        {"q1d1 q2d1 q3d1", {.loss_percent = 99}, "links of d1 lose packets", "d1"},
        {"q1d1 q2d1 q3d1", {.loss_percent = 100}, "d1 is cut off from the leader", "d1"},
        {"q1q2 q2q1 q1q3 q3q1", {.delay_ms = 20}, "links of q1 are slow", "q1"},
        {"q2q3 q3q2 q4q5 q5q4", {.delay_ms = 20}, "links are slow", "q2q3q4q5"},
        {"q1d1 d1q1 q2d1 d1q2 q1d2 d2q1 q2d2 d2q2", {.loss_percent = 30}, "links lose packets", "d1d2"},
    };
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct model *model = calm_model(scene, 5, 2);
        struct summary summary;
        struct diagnosis diagnosis;
        char marked[32] = "";
        for (size_t at = 0; at < strlen(cases[i].links); at += 5) {
            const char *link = cases[i].links + at;
            add_fault(fixture_node(model, (char[]){link[0], link[1], 0}),
                      fixture_node(model, (char[]){link[2], link[3], 0}), cases[i].fault);
        }
        summary_of(model, &summary);
        diagnosis_make(model, &summary, &diagnosis);
        assert_string_equal(diagnosis.text + diagnosis.causes_at, cases[i].cause);
        assert_int_equal(diagnosis.remedy, ACTION_HEAL);
        for (size_t j = 0; j < model->node_count; j++) {
            if (diagnosis_is_unwell(model, &summary, model->nodes[j]))
                format_append(marked, sizeof marked, "%s", model->nodes[j]->name);
        }
        assert_string_equal(marked, cases[i].marked);
        assert_memory_equal(model_name(model, diagnosis.node), marked, 2);
    }
}

TEST(a_drone_that_cannot_register_across_a_delay_is_not_counted)
{
    struct model *model = calm_model(scene, 3, 3);
    struct node *drone = fixture_node(model, "d1");
    add_fault(drone, fixture_node(model, "q1"), (struct hive_fault){.delay_ms = 1000});
    assert_shows(scene, "DRONES 3/3");
    drone->health.ready = false;
    drone->health.queen[0] = '\0';
    assert_shows(scene, "DRONES 2/3");
}

TEST(a_note_begins_with_the_link_that_matters_most)
{
    static const char *const others[] = {"d1", "q3", "q1"};
    struct model *model = calm_model(scene, 3, 1);
    for (size_t i = 0; i < LENGTH(others); i++)
        add_fault(fixture_node(model, "q2"), fixture_node(model, others[i]),
                  (struct hive_fault){.loss_percent = 5});
    assert_shows_at(scene, 300, 24, "lose q1 5% lose q3 5% lose d1 5%");
}

TEST(causes_that_do_not_fit_without_the_effect_either_are_left_out)
{
    struct hive_health *health = &fixture_node(calm_model(scene, 3, 1), "q1")->health;
    health->warnings = hive_calloc(2, sizeof *health->warnings);
    health->warnings[0] =
        (struct hive_warning){"tasks-waiting", "a task has been waiting for a drone for 75 s"};
    health->warnings[1] = (struct hive_warning){"tasks-failing", "crashing-web does not stay up"};
    health->warning_count = 2;
    assert_shows(scene, "! DEGRADED  a task has been waiting for a drone for 75 s ...");
    assert_shows(scene, "75 s, crashing-web does not stay up\n");
    press(scene, " ");
    assert_shows(scene, "crashing-web does not stay up.");
    assert_shows(scene, "the marked nodes: q1");
}

TEST(steps_of_an_election_are_no_problems)
{
    struct hive_health *health = &fixture_node(calm_model(scene, 3, 1), "q2")->health;
    health->ready = false;
    health->leader[0] = '\0';
    snprintf(health->reason, sizeof health->reason, "higher term seen"); /* an older queen sends no code */
    assert_shows(scene, "WELL  all queens");
    snprintf(health->reason, sizeof health->reason, "other words");
    health->reason_code = HIVE_REASON_ELECTION_TIMEOUT;
    assert_shows(scene, "WELL  all queens");
    health->reason_code = HIVE_REASON_NO_QUORUM;
    assert_shows(scene, "q2: other words");
}
