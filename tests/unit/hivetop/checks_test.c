/* The safety checks: every violation is found, reported once, and stays; whatever has a harmless
 * explanation is none. */
#include "unit/hivetop/fixture.h"

#define CLUSTER "00000000000000aa"
#define ANOTHER "00000000000000bb"
#define SAME    "1a2b3c4d5e6f7081"
#define OTHER   "3c4d00000000ffff"

/* An answer of queen `number`. Zeros: a follower in term 3 of CLUSTER, with applied index 100. */
struct answer {
    int number;
    const char *id; /* NULL: from the number */
    int process;    /* another number is another process */
    enum hive_raft_state state;
    uint64_t term, durable_term, commit, applied, snapshot;
    const char *cluster;
    bool has_no_process, has_no_id;
    struct {
        uint64_t index, term;
        const char *hash;
    } digests[4];
    struct hive_transition transitions[4];
};

static void take_answer(struct model *model, struct answer answer)
{
    struct hive_health health = {.ready = true,
                                 .mode = HIVE_MODE_QUEEN,
                                 .raft_state = answer.state,
                                 .term = answer.term ? answer.term : 3,
                                 .log_commit = answer.commit    ? answer.commit
                                               : answer.applied ? answer.applied
                                                                : 100,
                                 .log_snapshot = answer.snapshot,
                                 .digests = hive_calloc(4, sizeof *health.digests),
                                 .transitions = hive_calloc(4, sizeof *health.transitions)};
    model_set_time(model, model->now_ms + 500, model->unix_ms + 500);
    fixture_address('q', answer.number, health.address);
    model_add(model, HIVE_ROLE_QUEEN, health.address);
    struct node *node = model_node(model, health.address);
    node->is_supervised = true; /* so that it keeps its name */
    snprintf(node->name, sizeof node->name, "q%d", answer.number);
    snprintf(health.id, sizeof health.id, "%.*s", HIVE_NAME_BYTES - 1,
             answer.has_no_id ? ""
             : answer.id      ? answer.id
                              : node->name);
    snprintf(health.log_group, sizeof health.log_group, "%s", answer.cluster ? answer.cluster : CLUSTER);
    if (!answer.has_no_process) {
        health.pid = 4710 + answer.number;
        health.started_at = 1000 + (uint64_t)answer.process;
    }
    health.durable_term = answer.durable_term ? answer.durable_term : health.term;
    health.log_applied = answer.applied ? answer.applied : health.log_commit;
    for (size_t i = 0; i < 4; i++) {
        if (answer.digests[i].index) {
            struct hive_digest *digest = &health.digests[health.digest_count++];
            *digest = (struct hive_digest){.index = answer.digests[i].index, .term = answer.digests[i].term};
            snprintf(digest->hash, sizeof digest->hash, "%s", answer.digests[i].hash);
        }
        if (answer.transitions[i].term)
            health.transitions[health.transition_count++] = answer.transitions[i];
    }
    fixture_answer(model, node, &health, 800);
}

#define ANSWER(...) take_answer(&scene->model, (struct answer){__VA_ARGS__})

static void assert_found(struct scene *scene, enum checks_kind kind, const char *evidence)
{
    const struct checks *checks = &scene->model.checks;
    assert_int_equal(checks->finding_count, 1);
    assert_int_equal(checks->findings[0].kind, kind);
    assert_string_equal(checks->findings[0].text, evidence);
    assert_true(checks_is_broken(checks) && !checks_holds(checks));
    empty_model(scene);
}

static void assert_nothing_found(struct scene *scene)
{
    if (scene->model.checks.finding_count > 0)
        fail_msg("false alarm: %s", scene->model.checks.findings[0].text);
}

static void assert_line(const struct checks *checks, const char *wanted)
{
    char line[256];
    checks_line(checks, line, sizeof line);
    assert_string_equal(line, wanted);
}

/* ---- violations ---- */

TEST(checks_pass_only_after_a_comparison)
{
    const struct checks *checks = &empty_model(scene)->checks;
    assert_line(checks, "no safety checks yet");
    ANSWER(.number = 1, .digests = {{100, 3, SAME}});
    ANSWER(.number = 1, .digests = {{100, 3, SAME}}); /* with itself */
    assert_false(checks_holds(checks) || checks_is_broken(checks));
    for (int i = 0; i < 2; i++) /* the second time is nothing new */
        ANSWER(.number = 2, .digests = {{100, 3, SAME}, {96, 3, SAME}});
    ANSWER(.number = 3, .digests = {{100, 3, SAME}, {96, 3, SAME}});
    assert_true(checks_holds(checks));
    assert_line(checks, "safety checks passed (3)");
}

TEST(answers_without_hashes_are_explained_until_one_has_them)
{
    const struct checks *checks = &empty_model(scene)->checks;
    ANSWER(.number = 1);
    assert_line(checks, "logs not compared: no valid token");
    ANSWER(.number = 2, .digests = {{100, 3, SAME}});
    ANSWER(.number = 1);
    assert_line(checks, "no safety checks yet");
}

TEST(different_logs_are_found)
{
    empty_model(scene);
    ANSWER(.number = 2, .digests = {{90210, 14, SAME}});
    ANSWER(.number = 4, .digests = {{90210, 14, OTHER}});
    assert_found(scene, CHECKS_LOGS_DISAGREE,
                 "q2 and q4 disagree at index 90210: term 14 " SAME " / term 14 " OTHER);
    ANSWER(.number = 1, .digests = {{100, 3, SAME}});
    ANSWER(.number = 2, .digests = {{100, 4, SAME}}); /* another term, although the hash is equal */
    assert_found(scene, CHECKS_LOGS_DISAGREE,
                 "q1 and q2 disagree at index 100: term 3 " SAME " / term 4 " SAME);
    ANSWER(.number = 1, .digests = {{96, 3, SAME}});
    ANSWER(.number = 1, .digests = {{96, 3, OTHER}}); /* a log that has changed */
    assert_found(scene, CHECKS_LOGS_DISAGREE,
                 "q1 and itself disagree at index 96: term 3 " SAME " / term 3 " OTHER);
}

TEST(logs_are_compared_with_old_answers)
{
    empty_model(scene);
    ANSWER(.number = 1, .applied = 65536, .digests = {{65536, 3, SAME}, {65520, 3, SAME}});
    for (uint64_t i = 1; i <= 2000; i++)
        ANSWER(.number = 1, .applied = 65536 + 17 * i, .digests = {{65536 + 17 * i, 3, SAME}});
    ANSWER(.number = 2, .applied = 70000, .digests = {{70000, 3, SAME}, {65536, 3, OTHER}});
    assert_found(scene, CHECKS_LOGS_DISAGREE,
                 "q1 and q2 disagree at index 65536: term 3 " SAME " / term 3 " OTHER);
}

TEST(two_leaders_of_a_term_are_found)
{
    empty_model(scene);
    for (int i = 0; i < 2; i++) { /* the second time is the same finding */
        ANSWER(.number = 1, .state = HIVE_RAFT_LEADER, .term = 15);
        ANSWER(.number = 3, .state = HIVE_RAFT_LEADER, .term = 15);
    }
    assert_found(scene, CHECKS_TWO_LEADERS, "q1 and q3 have both led term 15");
    ANSWER(.number = 1, .term = 9, /* both between two polls */
           .transitions = {{5, 7, HIVE_RAFT_LEADER, .reason = ""}, {6, 9, HIVE_RAFT_FOLLOWER, .reason = ""}});
    ANSWER(.number = 2, .term = 9,
           .transitions = {{5, 7, HIVE_RAFT_LEADER, .reason = ""}, {6, 8, HIVE_RAFT_FOLLOWER, .reason = ""}});
    assert_found(scene, CHECKS_TWO_LEADERS, "q1 and q2 have both led term 7");
}

TEST(numbers_that_go_back_are_found)
{
    static const struct {
        struct answer before, now;
        enum checks_kind kind;
        const char *evidence;
    } cases[] = {
        {{.term = 15}, {.term = 14}, CHECKS_TERM_BACK, "q2 went back from term 15 to term 14"},
        {{.commit = 90210, .applied = 90000},
         {.commit = 90209, .applied = 90000},
         CHECKS_COMMIT_BACK,
         "q2 went back from commit 90210 to commit 90209"},
        {{.commit = 90210, .applied = 90000},
         {.commit = 90210, .applied = 89999},
         CHECKS_APPLIED_BACK,
         "q2 went back from applied 90000 to applied 89999"},
        {{.term = 15},
         {.term = 14, .process = 1},
         CHECKS_TERM_BACK,
         "q2 went back from term 15 to term 14 after a restart"},
        {{.term = 15, .durable_term = 1, .state = HIVE_RAFT_LEADER}, /* its own vote was on disk */
         {.term = 14, .process = 1},
         CHECKS_TERM_BACK,
         "q2 went back from term 15 to term 14 after a restart"},
        {{.commit = 100},
         {.commit = 100, .applied = 101},
         CHECKS_APPLIED_TOO_MUCH,
         "q2 has applied 101, which is beyond its commit index 100"},
    };
    empty_model(scene);
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct answer before = cases[i].before, now = cases[i].now;
        before.number = now.number = 2;
        take_answer(&scene->model, before);
        take_answer(&scene->model, now);
        assert_found(scene, cases[i].kind, cases[i].evidence);
    }
    ANSWER(.number = 2, .commit = 90210, .snapshot = 90000);
    ANSWER(.number = 2, .commit = 89000, .snapshot = 89000, .process = 1); /* below the snapshot */
    assert_int_equal(scene->model.checks.finding_count, 2);
    assert_string_equal(scene->model.checks.findings[0].text,
                        "q2 went back from commit 90000 to commit 89000 after a restart");
    assert_int_equal(scene->model.checks.findings[1].kind, CHECKS_APPLIED_BACK);
}

TEST(a_finding_stays_and_is_shown_everywhere)
{
    struct hive_buffer json = {0};
    empty_model(scene);
    for (int i = 0; i < 1000; i++)
        ANSWER(.number = 1 + i % 2, .digests = {{100, 3, i % 2 ? OTHER : SAME}});
    assert_int_equal(scene->model.checks.finding_count, 1);
    for (int i = 0; i < 2; i++) { /* on the main screen, and with the evidence */
        assert_shows_at(scene, 160, 40, "SAFETY VIOLATION");
        assert_shows_at(scene, 160, 40, "q1 and q2 disagree at index 100: term 3 " SAME " / term 3 " OTHER);
        expect_mode(scene, "c", i ? NO_OVERLAY : IN_CHECKS);
    }
    summary_json(&scene->model, &json);
    assert_non_null(strstr(json.data, "\"holds\":false"));
    assert_non_null(strstr(json.data, "\"kind\":\"logs-disagree\""));
    hive_buffer_finish(&json);
}

/* ---- harmless ---- */

TEST(a_restart_can_lose_what_was_not_on_disk)
{
    empty_model(scene);
    ANSWER(.number = 2, .commit = 90210, .snapshot = 90000);
    ANSWER(.number = 2, .commit = 90000, .snapshot = 90000, .process = 1);
    ANSWER(.number = 2, .commit = 90001, .snapshot = 90000, .process = 1);
    ANSWER(.number = 2, .commit = 90000, .snapshot = 90000, .process = 2);
    /* No vote and no acknowledgement was sent in term 15. */
    ANSWER(.number = 3, .term = 15, .durable_term = 14, .state = HIVE_RAFT_CANDIDATE);
    ANSWER(.number = 3, .term = 14, .process = 1);
    /* A simulated queen reports no process, so each answer can be that of a new one. */
    ANSWER(.number = 4, .has_no_process = true, .commit = 500);
    ANSWER(.number = 4, .has_no_process = true, .commit = 400);
    assert_nothing_found(scene);
}

TEST(an_emptied_directory_is_a_new_queen)
{
    empty_model(scene);
    ANSWER(.number = 2, .term = 15, .commit = 90210, .snapshot = 90000);
    ANSWER(.number = 2, .id = "new", .term = 1, .commit = 1, .cluster = "");
    ANSWER(.number = 2, .id = "new", .term = 15, .commit = 90211);
    assert_nothing_found(scene);
}

/* The same addresses, indexes and terms are used again. */
TEST(another_cluster_is_not_compared)
{
    empty_model(scene);
    ANSWER(.number = 1, .state = HIVE_RAFT_LEADER, .term = 1, .digests = {{16, 1, SAME}, {2, 1, SAME}});
    ANSWER(.number = 2, .term = 1, .digests = {{16, 1, SAME}, {2, 1, SAME}});
    ANSWER(.number = 2, .id = "new-2", .cluster = ANOTHER, .state = HIVE_RAFT_LEADER, .term = 1,
           .digests = {{16, 1, OTHER}, {2, 1, OTHER}});
    ANSWER(.number = 1, .state = HIVE_RAFT_LEADER, .term = 1, .digests = {{16, 1, SAME}, {2, 1, SAME}});
    ANSWER(.number = 1, .id = "new-1", .cluster = ANOTHER, .term = 1, .digests = {{16, 1, OTHER}});
    assert_nothing_found(scene);
    assert_int_equal(scene->model.checks.compared, 3);
    assert_int_equal(scene->model.checks.leaders, 2);
    ANSWER(.number = 3, .cluster = "", .state = HIVE_RAFT_LEADER, .term = 1, .digests = {{16, 1, OTHER}});
    ANSWER(.number = 4, .cluster = "no hash", .state = HIVE_RAFT_LEADER, .digests = {{16, 1, OTHER}});
    ANSWER(.number = 5, .digests = {{16, 1, "no hash"}});
    ANSWER(.number = 6, .has_no_id = true, .state = HIVE_RAFT_LEADER, .term = 1, .digests = {{16, 1, OTHER}});
    assert_nothing_found(scene);
}

TEST(queens_can_differ_as_long_as_their_logs_agree)
{
    empty_model(scene);
    ANSWER(.number = 1, .state = HIVE_RAFT_LEADER, .term = 4);
    ANSWER(.number = 2, .state = HIVE_RAFT_LEADER, .term = 5); /* q1 was paused meanwhile */
    ANSWER(.number = 1, .state = HIVE_RAFT_LEADER, .term = 4);
    ANSWER(.number = 1, .state = HIVE_RAFT_LEADER, .term = 6,
           .transitions = {{1, 4, HIVE_RAFT_LEADER, .reason = ""},
                           {2, 5, HIVE_RAFT_FOLLOWER, .reason = ""},
                           {3, 6, HIVE_RAFT_LEADER, .reason = ""}});
    assert_int_equal(scene->model.checks.leaders, 3);
    ANSWER(.number = 3, .applied = 90000, .digests = {{90000, 3, SAME}});
    ANSWER(.number = 4, .applied = 10, .digests = {{10, 2, OTHER}});
    ANSWER(.number = 4, .applied = 90000, .digests = {{90000, 3, SAME}}); /* by a snapshot */
    assert_nothing_found(scene);
    assert_true(checks_holds(&scene->model.checks));
}

/* The number of a queen that is gone is reused without its reports. */
TEST(queens_that_are_long_gone_are_forgotten)
{
    empty_model(scene);
    for (uint64_t i = 0; i < 3 * CHECKS_MEMBERS; i++) {
        char id[16];
        snprintf(id, sizeof id, "%d", (int)(1000 + i));
        ANSWER(.number = 1, .digests = {{100, 3, SAME}});
        ANSWER(.number = 2, .id = id, .term = 300 - i, .applied = 1000 - i, .state = HIVE_RAFT_LEADER,
               .digests = {{1000 - i, 3, SAME}});
    }
    ANSWER(.number = 3, .digests = {{100, 3, SAME}});
    assert_int_equal(scene->model.checks.compared, 1);
    uint64_t gone = 3 * CHECKS_MEMBERS - 100;
    ANSWER(.number = 3, .state = HIVE_RAFT_LEADER, .term = 300 - gone, .process = 1, .durable_term = 3);
    ANSWER(.number = 4, .applied = 1000 - gone, .digests = {{1000 - gone, 3, OTHER}});
    assert_nothing_found(scene);
}
