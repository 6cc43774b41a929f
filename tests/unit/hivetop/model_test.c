/* The model: conditions of nodes, events, and the summary of the cluster. */
#include "unit/hivetop/fixture.h"

/* ---- conditions ---- */

TEST(a_refused_connection_means_down)
{
    struct model *model = calm_model(scene, 3, 0);
    struct node *node = fixture_node(model, "q2");
    struct fixture_queen again = follower;
    fixture_fail(model, "q2", -ECONNREFUSED);
    assert_int_equal(node->condition, CONDITION_DOWN);
    assert_reason(node, "refused");
    fixture_fail(model, "q2", -ECONNREFUSED);
    again.pid = 5000;
    fixture_answer_queen(model, 2, 3, 0, &again);
    assert_int_equal(node->condition, CONDITION_UP);
    assert_int_equal(count_events(model, "q2 went down: connection refused"), 1);
    assert_int_equal(count_events(model, "q2 is up again (pid 5000)"), 1);
    assert_int_equal(model->events.count, 2);
}

TEST(a_restart_is_noticed_although_the_pid_is_the_same)
{
    struct model *model = calm_model(scene, 3, 0);
    struct fixture_queen again = follower;
    again.started_at = 7000; /* as in a container */
    fixture_answer_queen(model, 2, 3, 0, &again);
    assert_int_equal(count_events(model, "q2 is up again"), 1);
}

/* The next answer of q1 reports a cut link to q2, or none. */
static void answer_with_link(struct model *model, bool is_cut)
{
    struct hive_health health = {.ready = true, .mode = HIVE_MODE_QUEEN, .pid = 4711};
    if (is_cut) {
        health.faults = hive_calloc(1, sizeof *health.faults);
        health.faults[0].cut = true;
        snprintf(health.faults[0].to, sizeof health.faults[0].to, "%s", fixture_node(model, "q2")->address);
        health.fault_count = 1;
    }
    fixture_answer(model, fixture_node(model, "q1"), &health, 1000);
}

TEST(links_that_others_cut_are_one_event)
{
    struct model *model = calm_model(scene, 3, 0);
    struct action cut = {.kind = ACTION_CUT, .node = "q1", .other = "q2"};
    answer_with_link(model, true);
    answer_with_link(model, true);
    answer_with_link(model, false);
    assert_int_equal(count_events(model, "links were cut"), 1);
    assert_int_equal(count_events(model, "all links work again"), 1);
    model_take_action(model, &cut);
    answer_with_link(model, true);
    assert_int_equal(count_events(model, "links were cut"), 1);
}

TEST(a_leader_without_majority_is_an_event)
{
    struct model *model = calm_model(scene, 3, 0);
    struct hive_health health = {.ready = false, .mode = HIVE_MODE_QUEEN, .pid = 4711, .transition_count = 2};
    health.transitions = hive_calloc(2, sizeof *health.transitions);
    health.transitions[0] = (struct hive_transition){FIXTURE_UNIX_MS - 900, 9, HIVE_RAFT_LEADER, "won", 0};
    health.transitions[1] =
        (struct hive_transition){FIXTURE_UNIX_MS, 9, HIVE_RAFT_FOLLOWER, "lost contact with the majority", 0};
    fixture_answer(model, fixture_node(model, "q1"), &health, 1000);
    assert_int_equal(count_events(model, "q1 lost the majority and stepped down"), 1);
}

TEST(the_launcher_corrects_what_a_poll_saw_first)
{
    struct model *model = calm_model(scene, 3, 0);
    struct hive_cluster_file_node nodes[3];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 3, 0);
    fixture_fail(model, "q2", -ECONNREFUSED);
    nodes[1].state = HIVE_NODE_STOPPED;
    nodes[1].process.pid = 0;
    nodes[1].exit_status = SIGKILL;
    nodes[1].changed_at_ms = FIXTURE_UNIX_MS - 200;
    model_take_cluster_file(model, &file);
    assert_int_equal(model->events.count, 1);
    assert_string_equal(model->events.items[0].text, "q2 went down: killed");
    assert_int_equal(model->events.items[0].time_ms, FIXTURE_UNIX_MS - 200);
}

TEST(a_node_is_silent_after_two_missing_answers)
{
    struct model *model = calm_model(scene, 3, 0);
    struct node *node = fixture_node(model, "q2");
    model_take_failure(model, node, -ETIMEDOUT, "timed out after 375 ms");
    assert_int_equal(node->condition, CONDITION_UP);
    assert_reason(node, "timed out");
    assert_int_equal(model->events.count, 0);
    model_take_failure(model, node, -ETIMEDOUT, "timed out after 375 ms");
    assert_int_equal(node->condition, CONDITION_SILENT);
    assert_int_equal(count_events(model, "q2 does not answer: timed out after 375 ms"), 1);
    fixture_answer_queen(model, 2, 3, 0, &follower);
    assert_int_equal(count_events(model, "q2 answers again"), 1);
}

TEST(the_cluster_file_says_how_a_node_ended)
{
    static const struct {
        enum hive_node_state state;
        int exit_status;
        const char *reason;
    } ends[] = {{HIVE_NODE_DEAD, SIGKILL, "signal 9"},
                {HIVE_NODE_DEAD, 1 << 8, "exit 1"},
                {HIVE_NODE_STOPPED, 0, "stopped"},
                {HIVE_NODE_STOPPED, SIGKILL, "killed"}};
    for (size_t i = 0; i < LENGTH(ends); i++) {
        struct model *model = calm_model(scene, 3, 0);
        struct hive_cluster_file_node nodes[3];
        struct hive_cluster_file file = fixture_cluster_file(nodes, 3, 0);
        nodes[1].state = ends[i].state;
        nodes[1].exit_status = ends[i].exit_status;
        nodes[1].process = (struct hive_process){0};
        model_take_cluster_file(model, &file);
        assert_int_equal(fixture_node(model, "q2")->condition, CONDITION_DOWN); /* before any poll fails */
        assert_reason(fixture_node(model, "q2"), ends[i].reason);
        assert_int_equal(model->events.count, 1);
    }
}

TEST(the_answer_of_the_old_process_does_not_count_for_the_new_one)
{
    struct model *model = calm_model(scene, 3, 0);
    struct hive_cluster_file_node nodes[3];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 3, 0);
    struct summary summary;
    nodes[0].state = HIVE_NODE_DEAD;
    nodes[0].process = (struct hive_process){0};
    model_take_cluster_file(model, &file);
    nodes[0] = fixture_listed_node('q', 1);
    nodes[0].process.pid = 5000;
    model_take_cluster_file(model, &file);
    assert_int_equal(fixture_node(model, "q1")->condition, CONDITION_DOWN);
    summary_of(model, &summary);
    assert_null(summary.leader);
}

TEST(a_starting_node_is_not_down)
{
    struct model *model = empty_model(scene);
    struct hive_cluster_file_node nodes[1];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 1, 0);
    nodes[0].state = HIVE_NODE_STARTING;
    model_take_cluster_file(model, &file);
    fixture_fail(model, "q1", -ECONNREFUSED);
    assert_int_equal(fixture_node(model, "q1")->condition, CONDITION_STARTING);
    assert_int_equal(model->events.count, 0);
    fixture_answer_queen(model, 1, 1, 0, &follower);
    assert_int_equal(fixture_node(model, "q1")->condition, CONDITION_UP);
    assert_int_equal(count_events(model, "q1 is up"), 1);
}

TEST(a_paused_node_is_paused_until_it_answers)
{
    struct model *model = calm_model(scene, 3, 0);
    struct node *node = fixture_node(model, "q1");
    model_take_stopped(model, node, true);
    assert_int_equal(node->condition, CONDITION_PAUSED);
    assert_reason(node, "SIGSTOP");
    fixture_fail(model, "q1", -ETIMEDOUT); /* polls that it could not answer */
    model_take_stopped(model, node, false);
    assert_int_equal(node->condition, CONDITION_PAUSED);
    model_take_failure(model, node, -ETIMEDOUT, "timed out");
    fixture_answer_queen(model, 1, 3, 0, &follower);
    assert_int_equal(node->condition, CONDITION_UP);
    assert_int_equal(count_events(model, "q1 was paused"), 1);
    assert_int_equal(count_events(model, "q1 answers again"), 1);
}

/* ---- nodes ---- */

TEST(queens_come_first_and_numbers_are_sorted_as_numbers)
{
    struct model *model = calm_model(scene, 12, 11);
    assert_int_equal(model->queen_count, 12);
    for (int i = 0; i < 23; i++)
        assert_int_equal(strtol(model->nodes[i]->name + 1, NULL, 10), i < 12 ? i + 1 : i - 11);
}

TEST(one_address_is_enough_to_find_the_cluster)
{
    struct model *model = empty_model(scene);
    model_add(model, HIVE_ROLE_QUEEN, "127.0.0.1:8080");
    fixture_answer_queen(model, 1, 3, 2, &(struct fixture_queen){.state = HIVE_RAFT_LEADER, .term = 3});
    assert_int_equal(model->node_count, 5);
    assert_int_equal(model->queen_count, 3);
    assert_non_null(model_node_named(model, ":8082")); /* on one host, ports are enough */
    assert_non_null(model_node_named(model, ":5002"));
    model_add(model, HIVE_ROLE_QUEEN, "10.0.0.1:8080");
    assert_non_null(model_node_named(model, "127.0.0.1:8082"));
}

TEST(two_names_of_one_address_are_one_node)
{
    struct model *model = empty_model(scene);
    for (int i = 0; i < 2; i++) {
        struct hive_health health = {.ready = true, .mode = HIVE_MODE_QUEEN, .address = "127.0.0.1:8080"};
        model_add(model, HIVE_ROLE_QUEEN, "localhost:8080");
        assert_int_equal(model->node_count, i + 1);
        fixture_answer(model, model_node(model, "localhost:8080"), &health, 100);
        assert_int_equal(model->node_count, 1);
        assert_string_equal(model->nodes[0]->address, "127.0.0.1:8080");
    }
}

TEST(a_node_that_was_given_by_a_name_gets_that_of_its_address)
{
    static const char *const given[] = {"db1:8080", "a-machine-with-a-long-name.example:8080"};
    for (int i = 0; i < 2; i++) {
        struct model *model = empty_model(scene);
        struct hive_health health = {.ready = true, .mode = HIVE_MODE_QUEEN, .address = "10.0.0.15:8080"};
        model_add(model, HIVE_ROLE_QUEEN, given[i]);
        fixture_answer(model, model->nodes[0], &health, 100);
        assert_string_equal(model->nodes[0]->name, "10.0.0.15:8080");
    }
}

TEST(a_given_address_can_be_that_of_a_drone)
{
    struct model *model = empty_model(scene);
    model_add(model, HIVE_ROLE_QUEEN, "127.0.0.1:5001");
    struct hive_health health = {.ready = true,
                                 .mode = HIVE_MODE_DRONE,
                                 .id = "worker",
                                 .address = "127.0.0.1:5001",
                                 .queen = "127.0.0.1:8080"};
    fixture_answer(model, model->nodes[0], &health, 100);
    assert_int_equal(model->node_count, 2);
    assert_int_equal(model->queen_count, 1);
    assert_string_equal(model->nodes[0]->address, "127.0.0.1:8080");
    assert_string_equal(model->nodes[1]->name, "worker");
}

TEST(a_drone_gets_its_place_when_its_name_is_known)
{
    static const char *const names[] = {"d10", "d2", ":5003", "d1"}, *const sorted[] = {":5003", "d1", "d2",
                                                                                        "d10"};
    struct model *model = empty_model(scene);
    char address[HIVE_ADDRESS_BYTES];
    model_add(model, HIVE_ROLE_QUEEN, "127.0.0.1:8080");
    for (int i = 1; i <= 4; i++) {
        fixture_address('d', i, address);
        model_add(model, HIVE_ROLE_DRONE, address);
    }
    for (int i = 1; i <= 4; i++) {
        struct hive_health health = {.ready = true, .mode = HIVE_MODE_DRONE};
        if (*names[i - 1] == ':')
            continue; /* does not answer */
        fixture_address('d', i, health.address);
        snprintf(health.id, sizeof health.id, "%s", names[i - 1]);
        fixture_answer(model, model_node(model, health.address), &health, 100);
    }
    assert_int_equal(model->queen_count, 1);
    for (int i = 0; i < 4; i++)
        assert_string_equal(model->nodes[1 + i]->name, sorted[i]);
}

TEST(the_number_of_nodes_is_limited)
{
    struct model *model = empty_model(scene);
    model->nodes = hive_calloc(HIVE_NODES, sizeof *model->nodes);
    for (; model->node_count < HIVE_NODES; model->node_count++)
        model->nodes[model->node_count] = hive_calloc(1, sizeof **model->nodes);
    model_add(model, HIVE_ROLE_DRONE, "10.0.0.2:1");
    assert_int_equal(model->node_count, HIVE_NODES);
}

/* ---- events ---- */

TEST(each_role_change_is_one_event)
{
    struct model *model = calm_model(scene, 3, 0);
    struct fixture_queen queen = {.term = 3, .transitions = {{5000, 3, HIVE_RAFT_FOLLOWER}}};
    fixture_answer_queen(model, 2, 3, 0, &queen);
    assert_int_equal(model->events.count, 0); /* the first state is none */
    queen.transitions[1] = (struct fixture_transition){300, 4, HIVE_RAFT_CANDIDATE};
    for (int polls = 0; polls < 3; polls++)
        fixture_answer_queen(model, 2, 3, 0, &queen);
    assert_int_equal(count_events(model, "q2 is a candidate in term 4"), 1);
    assert_int_equal(model->events.count, 1);
}

TEST(elections_between_two_polls_are_reported_in_order)
{
    struct model *model = calm_model(scene, 3, 0);
    struct fixture_queen second = {.term = 6,
                                   .transitions = {{900, 4, HIVE_RAFT_CANDIDATE},
                                                   {800, 4, HIVE_RAFT_LEADER},
                                                   {500, 5, HIVE_RAFT_FOLLOWER}}};
    struct fixture_queen third = {.state = HIVE_RAFT_LEADER,
                                  .term = 6,
                                  .transitions = {{850, 4, HIVE_RAFT_FOLLOWER},
                                                  {600, 5, HIVE_RAFT_CANDIDATE},
                                                  {550, 5, HIVE_RAFT_FOLLOWER},
                                                  {200, 6, HIVE_RAFT_CANDIDATE},
                                                  {150, 6, HIVE_RAFT_LEADER}}};
    fixture_answer_queen(model, 3, 3, 0, &third);
    fixture_answer_queen(model, 2, 3, 0, &second);
    static const char *const wanted[] = {
        "q2 is a candidate in term 4", "q2 became leader of term 4", "q3 is a candidate in term 5",
        "q3 is a follower in term 5",  "q2 stepped down in term 5",  "q3 is a candidate in term 6",
        "q3 became leader of term 6",
    };
    assert_int_equal(model->events.count, LENGTH(wanted));
    for (size_t i = 0; i < model->events.count; i++)
        assert_string_equal(model->events.items[i].text, wanted[i]);
}

TEST(repeated_pre_votes_of_a_term_are_one_event)
{
    struct model *model = calm_model(scene, 3, 0);
    struct fixture_queen queen = {.state = HIVE_RAFT_CANDIDATE, .term = 3};
    for (int i = 0; i < 6; i += 2) {
        queen.transitions[i] = (struct fixture_transition){900 - 100 * i, 3, HIVE_RAFT_FOLLOWER};
        queen.transitions[i + 1] = (struct fixture_transition){850 - 100 * i, 3, HIVE_RAFT_CANDIDATE};
        fixture_answer_queen(model, 2, 3, 0, &queen);
    }
    assert_int_equal(model->events.count, 1);
    assert_string_equal(model->events.items[0].text, "q2 starts a pre-vote for term 4");
    queen.transitions[6] = (struct fixture_transition){100, 4, HIVE_RAFT_CANDIDATE};
    fixture_answer_queen(model, 2, 3, 0, &queen);
    assert_int_equal(model->events.count, 2);
    assert_string_equal(model->events.items[1].text, "q2 is a candidate in term 4");
}

static void restart_in_cluster_file(struct model *model)
{
    struct hive_cluster_file_node nodes[3];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 3, 0);
    nodes[1].process.pid = 5000;
    model_take_cluster_file(model, &file);
}

static void die_in_cluster_file(struct model *model)
{
    struct hive_cluster_file_node nodes[3];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 3, 0);
    nodes[1].state = HIVE_NODE_DEAD;
    nodes[1].process = (struct hive_process){0};
    model_take_cluster_file(model, &file);
}

static void time_out(struct model *model)
{
    fixture_fail(model, "q2", -ETIMEDOUT);
}

/* The poller does not accept the new process before it is in the cluster file. */
static void answer_as_unknown(struct model *model)
{
    fixture_fail(model, "q2", -EPROTO);
}

static void stop_by_signal(struct model *model)
{
    model_take_stopped(model, fixture_node(model, "q2"), true);
}

static void answer_as_new_process(struct model *model)
{
    struct fixture_queen queen = follower;
    queen.pid = 5000;
    fixture_answer_queen(model, 2, 3, 0, &queen);
}

/* In whichever order the poller sees it. */
TEST(a_restart_is_one_event)
{
    typedef void (*step)(struct model *);
    static const step orders[][6] = {
        {answer_as_new_process},
        {die_in_cluster_file, restart_in_cluster_file, answer_as_new_process},
        {die_in_cluster_file, restart_in_cluster_file, time_out, answer_as_new_process},
        {die_in_cluster_file, answer_as_unknown, restart_in_cluster_file, answer_as_new_process},
        {die_in_cluster_file, answer_as_new_process, restart_in_cluster_file, time_out,
         answer_as_new_process},
        {time_out, answer_as_new_process},
        {restart_in_cluster_file, answer_as_new_process},
        {answer_as_new_process, restart_in_cluster_file, answer_as_new_process},
        {stop_by_signal, restart_in_cluster_file, answer_as_new_process},
    };
    for (size_t i = 0; i < LENGTH(orders); i++) {
        struct model *model = calm_model(scene, 3, 0);
        for (size_t at = 0; at < 6 && orders[i][at]; at++)
            orders[i][at](model);
        answer_as_new_process(model);
        if (count_events(model, "q2 is up again (pid 5000)") != 1 || count_events(model, "answers again"))
            fail_msg("order %zu", i);
    }
}

TEST(the_newest_events_are_kept)
{
    struct events events = {0};
    for (int i = 0; i < EVENT_CAPACITY + 10; i++)
        events_add(&events, 10 * i, EVENT_INFO, EVENT_OTHER, NULL, "%d", i);
    assert_int_equal(events.count, EVENT_CAPACITY);
    assert_string_equal(events.items[0].text, "10");
    events_add(&events, 5, EVENT_INFO, EVENT_OTHER, NULL, "too old");
    assert_string_equal(events.items[0].text, "10");
    events_add(&events, 155, EVENT_INFO, EVENT_OTHER, NULL, "between");
    assert_int_equal(events.count, EVENT_CAPACITY);
    for (size_t i = 1; i < events.count; i++)
        assert_true(events.items[i - 1].time_ms <= events.items[i].time_ms);
    assert_string_equal(events.items[5].text, "between");
    events_finish(&events);
}

TEST(actions_of_the_user_are_named_as_such)
{
    struct model *model = calm_model(scene, 3, 0);
    struct hive_cluster_file_node nodes[3];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 3, 0);
    struct node *node = fixture_node(model, "q2");
    struct action kill = {.kind = ACTION_KILL, .node = "q2", .process = nodes[1].process};
    model_take_action(model, &kill);
    assert_reason(node, "killing");
    fixture_fail(model, "q2", -ECONNREFUSED); /* before the launcher answers */
    model_take_action_done(model, &kill);
    nodes[1].state = HIVE_NODE_DEAD;
    nodes[1].process = (struct hive_process){0};
    nodes[1].exit_status = SIGKILL;
    model_take_cluster_file(model, &file);
    assert_reason(node, "killed by you");
    assert_int_equal(model->events.count, 1);
    assert_string_equal(model->events.items[0].text, "q2 killed by you (pid 4712)");

    struct action restart = {.kind = ACTION_RESTART, .node = "q2"};
    model_take_action(model, &restart);
    restart_in_cluster_file(model);
    answer_as_new_process(model);
    model_take_action_done(model, &restart);
    assert_int_equal(count_events(model, "q2 restarted by you"), 1);
    assert_int_equal(count_events(model, "q2 is up again (pid 5000)"), 1);
    assert_reason(node, "");
    fixture_fail(model, "q2", -ECONNREFUSED); /* not by the user */
    assert_int_equal(count_events(model, "q2 went down"), 1);
}

TEST(a_failed_action_changes_only_the_events)
{
    struct model *model = calm_model(scene, 3, 0);
    struct action pause = {.kind = ACTION_PAUSE, .node = "q2", .process = {.pid = 4712, .started_at = 1000}};
    model_take_action(model, &pause);
    model_take_action_failed(model, &pause, false, "it is another process");
    assert_reason(fixture_node(model, "q2"), "");
    assert_int_equal(count_events(model, "q2 was not paused: it is another process"), 1);
}

TEST(an_action_without_a_clear_answer_may_have_been_done)
{
    struct model *model = calm_model(scene, 3, 0);
    struct action add = {.kind = ACTION_ADD_QUEEN};
    model_take_action(model, &add);
    model_take_action_failed(model, &add, true, "started, but not ready after 15 s");
    assert_int_equal(
        count_events(model, "a node may or may not have been added: started, but not ready after 15 s"), 1);
}

/* ---- summary ---- */

static struct summary summarize(const struct model *model)
{
    struct summary summary;
    summary_of(model, &summary);
    return summary;
}

static void assert_quorum(const struct model *model, int up, int queens, int spare)
{
    struct summary summary = summarize(model);
    if (summary.queens_up != up || summary.queens != queens || summary.spare != spare)
        fail_msg("%d of %d queens are up, %d can fail", summary.queens_up, summary.queens, summary.spare);
}

TEST(the_leader_is_the_one_of_the_newest_term_that_answers)
{
    struct model *model = calm_model(scene, 5, 0);
    struct fixture_queen leader = {.state = HIVE_RAFT_LEADER, .term = 4, .last = 30, .commit = 25};
    fixture_answer_queen(model, 2, 5, 0, &leader);
    struct summary summary = summarize(model);
    assert_string_equal(summary.leader->name, "q2");
    assert_int_equal(summary.term, 4);
    assert_int_equal(summary.commit, 25);
    fixture_fail(model, "q2", -ECONNREFUSED);
    fixture_fail(model, "q1", -ECONNREFUSED);
    assert_null(summarize(model).leader);
    assert_quorum(model, 3, 5, 0);
}

static void set_kind(struct model *model, size_t peer, const char *kind)
{
    snprintf(model->nodes[0]->health.peers[peer].kind, sizeof model->nodes[0]->health.peers[peer].kind, "%s",
             kind);
}

TEST(the_quorum_counts_the_voters_that_the_leader_reports)
{
    struct model *model = calm_model(scene, 5, 0); /* the peers of q1 are q2 to q5 */
    assert_quorum(model, 5, 5, 2);
    set_kind(model, 2, "learner");
    set_kind(model, 3, "joining");
    assert_quorum(model, 3, 3, 1);
    fixture_fail(model, "q4", -ECONNREFUSED); /* a learner */
    assert_quorum(model, 3, 3, 1);
    model = calm_model(scene, 3, 0);
    fixture_answer_queen(model, 1, 7, 0, &(struct fixture_queen){.state = HIVE_RAFT_LEADER, .term = 3});
    assert_int_equal(summarize(model).queens, 7); /* four of them are on other machines */
    assert_int_equal(summarize(model).needed, 4);
    assert_int_equal(summarize(model).spare, -1);
}

static void set_ack(struct model *model, size_t peer, int64_t ms_ago)
{
    struct hive_health *health = &model->nodes[0]->health;
    health->peers[peer].last_ack_ms = ms_ago < 0 ? 0 : health->now_ms - ms_ago;
}

/* Whatever the leader's clock says. */
TEST(queens_that_the_leader_does_not_hear_from_do_not_count_as_up)
{
    static const int64_t clocks_ms[] = {0, -2000, 60000};
    for (size_t i = 0; i < LENGTH(clocks_ms); i++) {
        fixture_clock_ms = clocks_ms[i];
        struct model *model = calm_model(scene, 5, 0);
        assert_quorum(model, 5, 5, 2);
        set_ack(model, 1, 2000);
        set_ack(model, 2, 1999);
        assert_quorum(model, 4, 5, 1);
        /* Without any acknowledgement, the time since the election counts. */
        struct hive_health *leader = &model->nodes[0]->health;
        leader->transition_count = 1;
        leader->transitions[0] =
            (struct hive_transition){.time_ms = leader->now_ms - 100, .term = 3, .state = HIVE_RAFT_LEADER};
        set_ack(model, 3, -1);
        assert_quorum(model, 4, 5, 1);
        leader->transitions[0].time_ms = leader->now_ms - 2000;
        assert_quorum(model, 3, 5, 0);
        model_set_time(model, model->now_ms + 5000,
                       model->unix_ms + 5000); /* an old answer stays as it was */
        assert_quorum(model, 3, 5, 0);
    }
    fixture_clock_ms = 0;
}

TEST(queens_that_store_no_entries_do_not_count_as_up)
{
    struct model *model = calm_model(scene, 3, 0);
    struct hive_health *health = &fixture_node(model, "q2")->health;
    struct action kill = {.kind = ACTION_KILL, .node = "q3"};
    snprintf(health->leader, sizeof health->leader, "%s", fixture_node(model, "q1")->address);
    assert_quorum(model, 3, 3, 1);
    assert_false(quorum_is_lost_by(model, &kill));
    snprintf(health->reason, sizeof health->reason, "disk stalled");
    assert_quorum(model, 2, 3, 0);
    assert_true(quorum_is_lost_by(model, &kill));
    snprintf(health->reason, sizeof health->reason, "cannot write a snapshot: no space left on device");
    assert_quorum(model, 3, 3, 1);
}

TEST(without_a_leader_queens_count_that_do_not_report_otherwise)
{
    struct model *model = calm_model(scene, 5, 0);
    fixture_fail(model, "q1", -ECONNREFUSED);
    snprintf(model->nodes[4]->health.standing, sizeof model->nodes[4]->health.standing, "learner");
    snprintf(model->nodes[3]->health.standing, sizeof model->nodes[3]->health.standing, "removed");
    assert_null(summarize(model).leader);
    assert_quorum(model, 2, 5, -1); /* the others still wait for their votes */
    for (size_t i = 0; i < model->queen_count; i++)
        model->nodes[i]->health.peer_count = 0;
    assert_quorum(model, 2, 3, 0);
    fixture_fail(model, "q2", -ECONNREFUSED);
    fixture_fail(model, "q3", -ECONNREFUSED);
    assert_false(summarize(model).is_old);
    fixture_fail(model, "q4", -ECONNREFUSED);
    fixture_fail(model, "q5", -ECONNREFUSED);
    assert_true(summarize(model).is_old);
    assert_int_equal(summarize(model).term, 3);
    assert_int_equal(summarize(model).commit, 20);
}

/* A learner can become the leader if no voter can win; see raft/election.c. */
TEST(a_leader_without_a_vote_is_not_counted)
{
    struct model *model = calm_model(scene, 5, 0);
    assert_ptr_equal(summarize(model).leader, model->nodes[0]);
    snprintf(model->nodes[0]->health.standing, sizeof model->nodes[0]->health.standing, "learner");
    assert_quorum(model, 4, 4, 1);
}

TEST(the_lag_is_what_the_leader_reports_else_from_the_last_answer)
{
    struct model *model = troubled_model(scene);
    struct summary summary = summarize(model);
    bool is_stale;
    assert_int_equal(summary_lag(&summary, fixture_node(model, "q3"), &is_stale), 0);
    assert_int_equal(summary_lag(&summary, fixture_node(model, "q4"), &is_stale), 22);
    assert_false(is_stale);
    assert_int_equal(summary_lag(&summary, fixture_node(model, "q5"), &is_stale), 112);
    assert_true(is_stale);
    summary.leader = NULL;
    assert_int_equal(summary_lag(&summary, fixture_node(model, "q1"), &is_stale), -1);
}

TEST(the_commit_rate_is_that_of_the_last_seconds)
{
    struct model *model = calm_model(scene, 3, 0);
    struct fixture_queen leader = {.state = HIVE_RAFT_LEADER, .term = 3, .commit = 20};
    assert_true(model_rate(model) < 0);
    for (int i = 1; i <= 60; i++) {
        model_set_time(model, FIXTURE_NOW_MS + 500 * i, FIXTURE_UNIX_MS + 500 * i);
        leader.commit += i <= 40 ? 50 : 0;
        fixture_answer_queen(model, 1, 3, 0, &leader);
        if (i == 40)
            assert_int_equal((int)(model_rate(model) + 0.5), 100);
    }
    assert_int_equal((int)model_rate(model), 0);
    leader.commit = 3; /* another cluster */
    fixture_answer_queen(model, 1, 3, 0, &leader);
    assert_true(model_rate(model) < 1);
}

TEST(the_commit_rate_is_known_with_a_long_interval)
{
    struct model *model = calm_model(scene, 3, 0);
    struct fixture_queen leader = {.state = HIVE_RAFT_LEADER, .term = 3, .commit = 20};
    for (int i = 1; i <= 3; i++) {
        model_set_time(model, FIXTURE_NOW_MS + 10000 * i, FIXTURE_UNIX_MS + 10000 * i);
        leader.commit += 80;
        fixture_answer_queen(model, 1, 3, 0, &leader);
    }
    model_set_time(model, FIXTURE_NOW_MS + 39000, FIXTURE_UNIX_MS + 39000);
    assert_int_equal((int)(model_rate(model) + 0.5), 8);
    model_set_time(model, FIXTURE_NOW_MS + 45000, FIXTURE_UNIX_MS + 45000); /* an answer is missing */
    assert_true(model_rate(model) < 0);
}

TEST(json_has_what_the_screen_shows)
{
    struct model *model = troubled_model(scene);
    struct hive_buffer text = {0};
    summary_json(model, &text);
    assert_null(strchr(text.data, '\n'));
    static const char *const parts[] = {
        "\"leader\":\"127.0.0.1:8082\",\"leader_name\":\"q3\",\"term\":14,",
        "\"spare\":0}",
        "\"name\":\"q4\",\"address\":\"127.0.0.1:8083\",\"state\":\"paused\",",
        "\"age_ms\":9500,",
        "\"lag\":22}",
        "\"note\":\"signal 11\",",
        "\"leader_says\":\"lost\",",
        "\"level\":\"warning\",\"text\":\"q5 killed by you (pid 4715)\"}",
    };
    for (size_t i = 0; i < LENGTH(parts); i++) {
        if (!strstr(text.data, parts[i]))
            fail_msg("%s is not in %s", parts[i], text.data);
    }
    hive_buffer_finish(&text);
}

/* The list is not new to the queen that is elected while hivetop runs. */
TEST(nodes_that_others_have_started_appear_with_the_next_leader)
{
    struct model *model = calm_model(scene, 3, 2);
    struct fixture_queen queen = follower;
    fixture_answer_queen(model, 2, 3, 3, &queen);
    assert_int_equal(model->node_count, 5);
    queen.state = HIVE_RAFT_LEADER;
    queen.term++;
    fixture_answer_queen(model, 2, 3, 3, &queen);
    assert_int_equal(model->node_count, 6);
    queen = follower;
    fixture_answer_queen(model, 3, 3, 0, &queen); /* followers are not asked for their drones */
    queen.state = HIVE_RAFT_LEADER;
    queen.term += 2;
    fixture_answer_queen(model, 3, 3, 0, &queen);
    assert_int_equal(model->node_count, 6);
}

/* With --connect: such as drones in containers, which get a new address each time. */
TEST(nodes_that_the_leader_no_longer_names_are_forgotten)
{
    struct model *model = empty_model(scene);
    struct fixture_queen leader = follower;
    model_add(model, HIVE_ROLE_QUEEN, "127.0.0.1:8081");
    fixture_answer_queen(model, 2, 3, 3, &follower);
    assert_int_equal(model->node_count, 6);
    fixture_fail(model, ":5003", -ECONNREFUSED);
    fixture_answer_queen(model, 2, 3, 2, &follower); /* which may be behind */
    assert_int_equal(model->node_count, 6);
    leader.state = HIVE_RAFT_LEADER;
    fixture_answer_queen(model, 1, 3, 0, &leader); /* followers are not asked for their drones */
    assert_int_equal(model->node_count, 6);
    fixture_answer_queen(model, 1, 3, 2, &leader);
    assert_int_equal(model->node_count, 5);
    assert_null(model_node(model, "127.0.0.1:5003"));
    fixture_answer_queen(model, 1, 2, 2, &leader);
    assert_int_equal(model->node_count, 4);
}

/* With --connect, and without any drone. */
TEST(a_leader_that_was_removed_is_forgotten_when_the_next_one_answers)
{
    struct model *model = empty_model(scene);
    struct fixture_queen leader = follower;
    model_add(model, HIVE_ROLE_QUEEN, "127.0.0.1:8080");
    leader.state = HIVE_RAFT_LEADER;
    fixture_answer_queen(model, 1, 3, 0, &follower);
    fixture_answer_queen(model, 3, 3, 0, &leader);
    assert_int_equal(model->node_count, 3);
    fixture_answer_queen(model, 1, 2, 0, &follower);
    fixture_fail(model, ":8082", -ECONNREFUSED);
    leader.term++;
    fixture_answer_queen(model, 1, 2, 0, &leader);
    assert_int_equal(model->node_count, 2);
}

/* Such as a drone on another machine that joins the cluster of a launcher. */
TEST(nodes_that_others_have_started_are_there_while_the_leader_names_them)
{
    struct model *model = calm_model(scene, 3, 2);
    struct fixture_queen leader = follower, other = follower;
    struct hive_cluster_file_node nodes[5];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 3, 2);
    leader.state = HIVE_RAFT_LEADER;
    fixture_answer_queen(model, 2, 3, 3, &other); /* which does not lead */
    assert_int_equal(model->node_count, 5);
    fixture_answer_queen(model, 1, 3, 3, &leader);
    assert_int_equal(model->node_count, 6);
    assert_shows(scene, "DRONES 2/3");
    model_take_cluster_file(model, &file);
    assert_int_equal(model->node_count, 6);
    expect_status(scene, "gjjjK", "was not started by the launcher");
    fixture_fail(model, ":5003", -ECONNREFUSED);
    assert_null(strstr(screen_text(scene, 120, 40, false), "then R restart"));
    fixture_answer_queen(model, 1, 3, 2, &leader);
    assert_int_equal(model->node_count, 5);
    file.node_count--; /* the launcher has removed d2, and the leader does not know it yet */
    model_take_cluster_file(model, &file);
    assert_int_equal(count_events(model, "d2 was removed from the cluster"), 1);
    fixture_answer_queen(model, 1, 3, 3, &leader);
    assert_null(model_node(model, "127.0.0.1:5002"));
    assert_int_equal(model->node_count, 5);
    fixture_answer_queen(model, 1, 3, 1, &leader);
    fixture_answer_queen(model, 1, 3, 3, &leader); /* it was started again, by somebody else */
    assert_non_null(model_node(model, "127.0.0.1:5002"));
    file.node_count++;
    snprintf(file.name, sizeof file.name, "hive-b");
    model_take_cluster_file(model, &file);
    assert_int_equal(model->node_count, 5);
}

TEST(a_drone_can_join_at_the_address_of_a_removed_one)
{
    struct fixture_queen leader = follower;
    struct hive_cluster_file_node nodes[5];
    struct hive_cluster_file file = fixture_cluster_file(nodes, 3, 1);
    leader.state = HIVE_RAFT_LEADER;
    /* The leader drops d2 before the launcher removes it, or never. */
    for (int drones = 1; drones <= 2; drones++) {
        struct model *model = calm_model(scene, 3, 2);
        fixture_answer_queen(model, 1, 3, drones, &leader);
        model_take_cluster_file(model, &file);
        fixture_answer_queen(model, 1, 3, drones, &leader);
        assert_null(model_node(model, "127.0.0.1:5002"));
        if (drones == 2) /* only a later heartbeat shows that it is another drone */
            model_set_time(model, FIXTURE_NOW_MS + 2000, FIXTURE_UNIX_MS + 2000);
        fixture_answer_queen(model, 1, 3, 2, &leader);
        assert_non_null(model_node(model, "127.0.0.1:5002"));
    }
}

TEST(a_kill_does_not_explain_the_end_of_a_later_process)
{
    for (int is_start_seen = 0; is_start_seen <= 1; is_start_seen++) {
        struct model *model = calm_model(scene, 3, 0);
        struct hive_cluster_file_node nodes[3];
        struct hive_cluster_file file = fixture_cluster_file(nodes, 3, 0);
        struct action kill = {.kind = ACTION_KILL, .node = "q2", .process = nodes[1].process};
        model_take_action(model, &kill);
        model_take_action_done(model, &kill);
        nodes[1].state = HIVE_NODE_STOPPED;
        nodes[1].process = (struct hive_process){0};
        nodes[1].changed_at_ms = FIXTURE_UNIX_MS - 20;
        model_take_cluster_file(model, &file);
        assert_reason(fixture_node(model, "q2"), "killed by you");
        nodes[1].state = HIVE_NODE_STARTING;
        nodes[1].process.pid = 5000;
        if (is_start_seen)
            model_take_cluster_file(model, &file);
        nodes[1].state = HIVE_NODE_DEAD;
        nodes[1].process.pid = 0;
        nodes[1].exit_status = 1 << 8;
        nodes[1].changed_at_ms = FIXTURE_UNIX_MS - 10;
        model_take_cluster_file(model, &file);
        model_take_cluster_file(model, &file);
        assert_reason(fixture_node(model, "q2"), "exit 1");
        assert_int_equal(count_events(model, "q2 went down: exit 1"), 1);
    }
}

/* q1 leads term 3, and its drones from `first` on have not answered it, with 2 tasks each. */
static struct model *model_with_suspects(struct scene *scene, int first)
{
    struct model *model = calm_model(scene, 3, 3);
    for (int i = first; i <= 3; i++) {
        fixture_node(model, "q1")->health.drones[i - 1].state = HIVE_DRONE_SUSPECT;
        fixture_node(model, "q1")->health.drones[i - 1].running = 2;
    }
    return model;
}

TEST(drones_that_are_given_up_with_their_tasks_are_an_event)
{
    struct fixture_queen leader = {.state = HIVE_RAFT_LEADER, .term = 3, .last = 21, .commit = 21};
    struct model *model = model_with_suspects(scene, 3);
    fixture_answer_queen(model, 1, 3, 2, &leader);
    fixture_answer_queen(model, 1, 3, 2, &leader);
    assert_int_equal(count_events(model, "lost with"), 1);
    assert_shows(scene, "d3 was lost with 2 tasks");
    fixture_answer_queen(model_with_suspects(scene, 1), 1, 3, 0, &leader);
    assert_int_equal(count_events(model, "lost with"), 1);
    assert_shows(scene, "3 drones were lost with 6 tasks");
}

TEST(other_changes_of_the_list_of_drones_are_no_event)
{
    enum { ANSWERS_AGAIN, IDLE, STOPPED, REMOVED, STEPPED_DOWN, NEW_TERM, CASES };
    for (int i = 0; i < CASES; i++) {
        struct fixture_queen queen = {.term = 3 + (i == NEW_TERM), .last = 21, .commit = 21};
        struct hive_cluster_file_node nodes[6];
        struct hive_cluster_file file = fixture_cluster_file(nodes, 3, 3);
        struct model *model = model_with_suspects(scene, 3);
        queen.state = i == STEPPED_DOWN ? HIVE_RAFT_FOLLOWER : HIVE_RAFT_LEADER;
        fixture_node(model, "q1")->health.drones[2].running = i == IDLE ? 0 : 2;
        nodes[5].state = i == STOPPED ? HIVE_NODE_STOPPED : HIVE_NODE_RUNNING;
        file.node_count -= i == REMOVED;
        model_take_cluster_file(model, &file);
        fixture_answer_queen(model, 1, 3, i == ANSWERS_AGAIN ? 3 : 2, &queen);
        assert_int_equal(count_events(model, "lost with"), 0);
    }
}
