/* The dashboard and the network: polls that are not delayed by dead nodes, and requests to launcher and
 * leader. */
#include <arpa/inet.h>
#include <pthread.h>
#include <sys/un.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/server.h"
#include "hivetop/app.h"
#include "unit/hivetop/fixture.h"

#define TIMEOUT_MS 20000

/* ---- nodes and a launcher ---- */

struct fake {
    struct hive_server *server;
    char address[HIVE_ADDRESS_BYTES];
    /* For everything below. */
    pthread_mutex_t lock;
    int polls;
    /* The first poll is not answered. */
    bool is_mute;
    struct hive_request *unanswered;
    /* The answer to a POST: its status, and the problem or (307) the new location. */
    int status;
    char details[512];
    /* The last POST. */
    int posts;
    char target[128], body[256], authorization[128];
};

static void answer_health(struct hive_request *request, void *context)
{
    struct fake *fake = context;
    pthread_mutex_lock(&fake->lock);
    fake->polls++;
    bool is_kept = fake->is_mute && !fake->unanswered;
    if (is_kept)
        fake->unanswered = request;
    pthread_mutex_unlock(&fake->lock);
    if (is_kept)
        return;
    struct hive_buffer json = {0};
    hive_buffer_format(
        &json,
        "{\"status\":\"READY\",\"version\":\"0.1.0\",\"mode\":\"QUEEN\",\"id\":\"1\",\"address\":\"%s\","
        "\"pid\":%d,\"uptime_ms\":1,\"raft_state\":\"LEADER\",\"term\":1,\"leader\":null,"
        "\"voted_for\":null,\"last_heartbeat\":0,\"log\":{\"first\":1,\"last\":1,\"commit\":1,"
        "\"applied\":1,\"snapshot\":0},\"peers\":[],\"drones\":{},\"transitions\":[]}",
        fake->address, (int)getpid());
    hive_request_reply_json(request, 200, &json);
}

static void copy_text(char *to, size_t bytes, const char *text)
{
    snprintf(to, bytes, "%s", text ? text : "");
}

static void answer_post(struct hive_request *request, void *context)
{
    struct fake *fake = context;
    pthread_mutex_lock(&fake->lock);
    fake->posts++;
    copy_text(fake->target, sizeof fake->target, hive_request_target(request));
    copy_text(fake->body, sizeof fake->body, hive_request_body(request, NULL));
    copy_text(fake->authorization, sizeof fake->authorization, hive_request_header(request, "Authorization"));
    if (fake->status == 307)
        hive_request_set_header(request, "Location", fake->details);
    if (fake->status == 200) {
        struct hive_buffer json = {0};
        hive_buffer_append_text(&json, "{\"result\":\"OK\",\"id\":\"task-7\",\"state\":\"pending\","
                                       "\"nodes\":[{\"name\":\"q6\"}]}");
        hive_request_reply_json(request, 200, &json);
    } else {
        hive_request_reply_problem(request, (unsigned)fake->status, "conflict", "%s", fake->details);
    }
    pthread_mutex_unlock(&fake->lock);
}

#define POST(route)                                                                                          \
    {                                                                                                        \
        .method = "POST", .path = route, .handle = answer_post, .access = HIVE_ACCESS_ANYONE,                \
        .body_bytes = 4096                                                                                   \
    }

static const struct hive_route routes[] = {
    {.method = "GET", .path = "/healthz", .handle = answer_health, .access = HIVE_ACCESS_ANYONE},
    {.method = "DELETE", .path = "/links", .handle = answer_post, .access = HIVE_ACCESS_ANYONE},
    POST("/submit_task"),
    POST("/nodes/..."),
    POST("/nodes"),
    POST("/links"),
    POST("/members/ID/transfer"),
    {0},
};

static void start_fake(struct fake *fake, const char *socket_path)
{
    struct sockaddr_in loopback = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct sockaddr_un local = {.sun_family = AF_UNIX};
    struct hive_server_config config = {.listen_socket = -1,
                                        .routes = routes,
                                        .context = fake,
                                        .address = (const struct sockaddr *)&loopback,
                                        .address_bytes = sizeof loopback,
                                        .token = socket_path ? NULL : "5ecre7"};
    struct hive_error error = {0};
    *fake = (struct fake){.status = 200};
    pthread_mutex_init(&fake->lock, NULL);
    if (socket_path) {
        snprintf(local.sun_path, sizeof local.sun_path, "%s", socket_path);
        config.address = (const struct sockaddr *)&local;
        config.address_bytes = sizeof local;
    }
    if (hive_server_start(&config, &fake->server, &error))
        fail_msg("%s", error.message);
    pthread_mutex_lock(&fake->lock);
    snprintf(fake->address, sizeof fake->address, "127.0.0.1:%d", hive_server_port(fake->server));
    pthread_mutex_unlock(&fake->lock);
}

static void stop_fake(struct fake *fake)
{
    if (!fake->server)
        return;
    if (fake->unanswered)
        hive_request_reply(fake->unanswered, 200, "text/plain", "", 0);
    hive_server_destroy(fake->server);
    pthread_mutex_destroy(&fake->lock);
    fake->server = NULL;
}

static int count_polls(struct fake *fake)
{
    pthread_mutex_lock(&fake->lock);
    int count = fake->polls;
    pthread_mutex_unlock(&fake->lock);
    return count;
}

static void set_answer(struct fake *fake, int status, const char *details)
{
    pthread_mutex_lock(&fake->lock);
    fake->status = status;
    copy_text(fake->details, sizeof fake->details, details);
    pthread_mutex_unlock(&fake->lock);
}

static void assert_post(struct fake *fake, const char *target, const char *body)
{
    pthread_mutex_lock(&fake->lock);
    assert_string_equal(fake->target, target);
    assert_string_equal(fake->body, body);
    pthread_mutex_unlock(&fake->lock);
}

/* ---- a dashboard with them ---- */

static struct app app;
static struct fake nodes[3], launcher;
static char directory[64];

/* Starts the nodes, a launcher, and a dashboard that polls the first `known` nodes. */
static void open_desk(int count, int known, int64_t interval_ms)
{
    const char *addresses[3];
    struct hive_error error = {0};
    snprintf(directory, sizeof directory, "/tmp/hivetop-test-XXXXXX");
    assert_non_null(mkdtemp(directory));
    char *path = hive_format("%s/control.sock", directory);
    start_fake(&launcher, path);
    for (int i = 0; i < count; i++) {
        start_fake(&nodes[i], NULL);
        addresses[i] = nodes[i].address;
    }
    struct app_options options = {.connect = {addresses, (size_t)known}};
    if (app_open(&app, &options, interval_ms, &error))
        fail_msg("%s", error.message);
    app.source.control_socket = path;
    snprintf(app.source.token, sizeof app.source.token, "5ecre7");
}

static void close_desk(void)
{
    app_close(&app, NULL);
    for (size_t i = 0; i < LENGTH(nodes); i++)
        stop_fake(&nodes[i]);
    stop_fake(&launcher);
    assert_int_equal(hive_file_remove_tree(directory, NULL), 0);
}

/* Runs the dashboard until the condition holds. */
#define RUN_UNTIL(condition)                                                                                 \
    do {                                                                                                     \
        int64_t until_ms = hive_clock_monotonic_ms() + TIMEOUT_MS;                                           \
        while (!(condition)) {                                                                               \
            if (hive_clock_monotonic_ms() > until_ms)                                                        \
                fail_msg("timed out; the status is \"%s\"", app.ui.status.text);                             \
            hive_http_client_wait(app.client, NULL, 0, app_turn(&app));                                      \
        }                                                                                                    \
    } while (0)

#define UNTIL_STATUS(part) RUN_UNTIL(strstr(app.ui.status.text, part))
#define UNTIL_UP(fake)     RUN_UNTIL(model_node(&app.model, (fake)->address)->condition == CONDITION_UP)

/* ---- polls ---- */

TEST(a_node_that_does_not_answer_does_not_delay_the_others)
{
    open_desk(2, 2, 100);
    pthread_mutex_lock(&nodes[0].lock);
    nodes[0].is_mute = true;
    pthread_mutex_unlock(&nodes[0].lock);
    RUN_UNTIL(count_polls(&nodes[1]) >= 3); /* within the 250 ms that the first one has */
    assert_int_equal(count_polls(&nodes[0]), 1);
    UNTIL_UP(&nodes[1]);
    UNTIL_UP(&nodes[0]); /* the second poll is answered */
    model_take_stopped(&app.model, model_node(&app.model, nodes[0].address), true);
    int polls = count_polls(&nodes[0]), others = count_polls(&nodes[1]);
    RUN_UNTIL(count_polls(&nodes[1]) >= others + 3);
    assert_int_equal(count_polls(&nodes[0]), polls); /* a stopped process is not polled */
    close_desk();
}

TEST(rounds_are_short_after_an_action)
{
    open_desk(1, 1, 60000);
    UNTIL_UP(&nodes[0]);
    RUN_UNTIL(app_turn(&app) > 30000);
    assert_in_range(count_polls(&nodes[0]), 2, 3); /* unsigned, signed, and one without a known leader */
    poller_speed_up(&app.poller, app.model.now_ms);
    assert_in_range(app_turn(&app), 0, POLLER_QUICK_STEP_MS);
    RUN_UNTIL(count_polls(&nodes[0]) >= 5);
    app.poller.quick_until_ms = 0;
    RUN_UNTIL(app_turn(&app) > 30000);
    close_desk();
}

TEST(rounds_are_short_without_a_leader_but_not_for_ever)
{
    static const struct {
        int64_t at_ms;
        int wait_ms;
    } rounds[] = {{1000, POLLER_QUICK_STEP_MS},
                  {1000 + POLLER_QUICK_MS - 1, POLLER_QUICK_STEP_MS},
                  {1100 + POLLER_QUICK_MS, 60000}};
    open_desk(1, 1, 60000);
    for (size_t i = 0; i < LENGTH(rounds); i++) {
        poller_turn(&app.poller, rounds[i].at_ms);
        assert_int_equal(poller_wait_ms(&app.poller, rounds[i].at_ms), rounds[i].wait_ms);
    }
    close_desk();
}

TEST(many_healthy_drones_take_turns)
{
    static const struct {
        struct node node;
        size_t drones;
        int polls; /* in 12 rounds */
    } cases[] = {
        {{.role = HIVE_ROLE_DRONE, .has_health = true}, POLLER_DRONES, 12},
        {{.role = HIVE_ROLE_DRONE, .has_health = true}, POLLER_DRONES + 1, 6},
        {{.role = HIVE_ROLE_DRONE, .has_health = true}, 2 * POLLER_DRONES + 1, 4},
        {{.role = HIVE_ROLE_QUEEN, .has_health = true}, 2 * POLLER_DRONES, 12},
        {{.role = HIVE_ROLE_DRONE, .has_health = true, .failures = 1}, 2 * POLLER_DRONES, 12},
        {{.role = HIVE_ROLE_DRONE}, 2 * POLLER_DRONES, 12},
        {{.role = HIVE_ROLE_DRONE, .is_stopped = true}, 2 * POLLER_DRONES, 0},
    };
    for (size_t i = 0; i < LENGTH(cases); i++) {
        int polls = 0;
        for (int round = 0; round < 12; round++)
            polls += poller_is_due(&cases[i].node, 7, cases[i].drones, round);
        assert_int_equal(polls, cases[i].polls);
    }
    assert_int_not_equal(poller_is_due(&cases[0].node, 7, 2 * POLLER_DRONES, 0),
                         poller_is_due(&cases[0].node, 8, 2 * POLLER_DRONES, 0));
}

TEST(queens_do_not_wait_for_silent_drones)
{
    open_desk(1, 1, 60000);
    struct node *queen = model_node(&app.model, nodes[0].address);
    app.poller.under_way = 1000;
    poller_turn(&app.poller, 1000);
    assert_true(queen->is_polled);
    app.poller.under_way -= 1000;
    close_desk();
}

TEST(a_node_that_is_far_away_has_time_to_answer)
{
    static const struct {
        struct node node;
        int64_t interval_ms, timeout_ms;
    } cases[] = {
        {{.has_health = false}, 500, 2000}, /* the distance is not known yet */
        {{.has_health = true, .usual_trip_us = 1000}, 500, 375},
        {{.has_health = true, .usual_trip_us = 1000}, 100, 250},
        {{.has_health = true, .usual_trip_us = 1000}, 60000, 2000},
        {{.has_health = true, .usual_trip_us = 300000}, 500, 1200},
        {{.has_health = true, .usual_trip_us = 900000}, 500, 2000},
        {{.has_health = true, .usual_trip_us = 1000, .failures = 1}, 500, 375},
        {{.has_health = true, .usual_trip_us = 1000, .failures = 2},
         500,
         2000}, /* the way may be longer now */
    };
    for (size_t i = 0; i < LENGTH(cases); i++)
        assert_int_equal(poller_timeout_ms(&cases[i].node, cases[i].interval_ms), cases[i].timeout_ms);
}

/* This computer sleeps for an hour, then that of the queen is restarted. */
TEST(the_shortest_round_trip_measures_a_clock_until_it_jumps)
{
    static const struct {
        int64_t offset_us, trip_us, expected_us;
    } steps[] = {
        {5000000, 400, 5000000},         {5000900, 2000, 5000000},       {5000100, 300, 5000100},
        {3605000000, 900, 3605000000},   {3605000500, 1000, 3605000000}, {-70000000, 5000, -70000000},
        {-69000000, 2000000, -70000000},
    };
    struct node node = {0};
    for (size_t i = 0; i < LENGTH(steps); i++) {
        poller_take_offset(&node, steps[i].offset_us, steps[i].trip_us);
        assert_int_equal(node.events_offset_us, steps[i].expected_us);
    }
}

TEST(another_process_at_the_address_is_not_the_node)
{
    open_desk(1, 1, 100);
    struct node *node = model_node(&app.model, nodes[0].address);
    node->is_supervised = true;
    node->state = HIVE_NODE_STOPPED;
    RUN_UNTIL(node->failures >= 2);
    assert_false(node->has_health);
    assert_int_not_equal(node->condition, CONDITION_UP);
    node->process = hive_process_of(getpid()); /* the launcher reports this process */
    node->state = HIVE_NODE_RUNNING;
    UNTIL_UP(&nodes[0]);
    close_desk();
}

/* ---- actions ---- */

TEST(actions_are_sent_to_the_launcher)
{
    static const struct {
        struct action action;
        int status;
        const char *problem, *target, *body, *shown;
    } cases[] = {
        {{.kind = ACTION_KILL, .node = "q1", .process = {4711, 123456}},
         200,
         NULL,
         "/nodes/q1/kill",
         "{\"pid\":4711,\"started_at\":123456}",
         "q1 killed"},
        {{.kind = ACTION_KILL, .node = "q1", .process = {4711, 123456}},
         409,
         "q1 runs as pid 4712 now",
         "/nodes/q1/kill",
         "{\"pid\":4711,\"started_at\":123456}",
         "q1 was not killed: q1 runs as pid 4712 now"},
        {{.kind = ACTION_RESTART, .node = "q1"}, 200, NULL, "/nodes/q1/restart", "", "q1 restarted"},
        {{.kind = ACTION_CUT, .node = "q1", .other = "q2"},
         200,
         NULL,
         "/links",
         "{\"kind\":\"cut\",\"from\":\"q1\",\"to\":\"q2\"}",
         "the link q1 - q2 cut"},
        {{.kind = ACTION_PARTITION, .node = "q1,q2"},
         200,
         NULL,
         "/links",
         "{\"kind\":\"cut\",\"from\":\"q1,q2\",\"to\":\"others\"}",
         "q1,q2 cut off"},
        {{.kind = ACTION_HEAL, .node = "q1", .other = "q2"},
         200,
         NULL,
         "/links?from=q1&to=q2",
         "",
         "the link q1 - q2 healed"},
        {{.kind = ACTION_ADD_QUEEN}, 200, NULL, "/nodes", "{\"role\":\"queen\",\"count\":1}", "q6 added"},
        {{.kind = ACTION_ADD_DRONE},
         409,
         "the cluster is full",
         "/nodes",
         "{\"role\":\"drone\",\"count\":1}",
         "a node was not added: the cluster is full"},
    };
    open_desk(1, 1, 100);
    UNTIL_UP(&nodes[0]);
    for (size_t i = 0; i < LENGTH(cases); i++) {
        set_answer(&launcher, cases[i].status, cases[i].problem);
        app.poller.quick_until_ms = 0;
        action_client_act(&app.action_client, &cases[i].action, 1);
        assert_true(app.poller.quick_until_ms > app.model.now_ms);
        app.ui.status.text[0] = '\0';
        UNTIL_STATUS(cases[i].shown);
        assert_post(&launcher, cases[i].target, cases[i].body);
        assert_int_equal(count_events(&app.model, cases[i].shown), 1);
    }
    stop_fake(&launcher);
    action_client_act(&app.action_client, &cases[0].action, 1);
    UNTIL_STATUS("q1 was not killed: the launcher does not answer: ");
    close_desk();
}

/* Node 0 counts as the leader, and redirects to node `target`. */
static void redirect(int target, const char *path)
{
    char location[HIVE_ADDRESS_BYTES + 64];
    snprintf(location, sizeof location, "http://%s%s", nodes[target].address, path);
    set_answer(&nodes[0], 307, location);
    model_node(&app.model, nodes[0].address)->health.term = 9;
}

static void assert_signed(struct fake *fake)
{
    pthread_mutex_lock(&fake->lock);
    assert_int_equal(strncmp(fake->authorization, "Hive-HMAC ", 10), 0);
    pthread_mutex_unlock(&fake->lock);
}

TEST(tasks_and_transfers_follow_redirects_within_the_cluster)
{
    open_desk(3, 2, 60000); /* so that no poll changes the leader */
    action_client_submit(&app.action_client, "too early");
    assert_non_null(strstr(app.ui.status.text, "there is no leader now"));
    assert_int_equal(hive_http_client_pending(app.client), 0);
    UNTIL_UP(&nodes[0]);
    UNTIL_UP(&nodes[1]);
    redirect(1, "/submit_task");
    action_client_submit(&app.action_client, "say \"h\xc3\xa9llo\"");
    UNTIL_STATUS("say submitted as task-7");
    assert_post(&nodes[1], "/submit_task",
                "{\"name\":\"say\",\"exec\":{\"argv\":[\"sh\",\"-c\",\"say \\\"h\xc3\xa9llo\\\"\"]}}");
    assert_signed(&nodes[1]);

    redirect(1, "/members/7/transfer");
    action_client_act(&app.action_client,
                      &(struct action){.kind = ACTION_TRANSFER, .node = "q2", .member = "7"}, 1);
    UNTIL_STATUS("q2 made leader");
    assert_post(&nodes[1], "/members/7/transfer", "");
    assert_signed(&nodes[1]);

    redirect(2, "/submit_task"); /* not in the cluster */
    set_answer(&nodes[1], 503, "no leader");
    action_client_submit(&app.action_client, "secret");
    UNTIL_STATUS("secret was not submitted: ");
    assert_int_equal(nodes[2].posts, 0);

    for (int i = 0; i < 2; i++)
        set_answer(&nodes[i], 503, "wait for a leader");
    action_client_submit(&app.action_client, "now?");
    UNTIL_STATUS("sh was not submitted: wait for a leader");
    close_desk();
}

TEST(a_late_success_does_not_hide_the_warning_of_a_later_key)
{
    open_desk(1, 1, 100);
    UNTIL_UP(&nodes[0]);
    action_client_act(&app.action_client, &(struct action){.kind = ACTION_ADD_QUEEN}, 1);
    ui_set_status(&app.ui, &app.model, EVENT_WARNING, "mark two nodes");
    app.ui.status.until_ms = INT64_MAX;
    RUN_UNTIL(count_events(&app.model, "q6 added") == 1);
    assert_string_equal(app.ui.status.text, "mark two nodes");
    close_desk();
}

TEST(the_number_of_pending_actions_is_limited)
{
    struct action action = {.kind = ACTION_KILL, .node = "q1", .process = {4711, 1}};
    open_desk(1, 1, 60000);
    for (int i = 0; i < 2 * ACTION_CLIENT_REQUESTS; i++)
        action_client_act(&app.action_client, &action, 1);
    assert_int_equal(hive_http_client_pending(app.client), ACTION_CLIENT_REQUESTS);
    assert_non_null(strstr(app.ui.status.text, "too many requests are pending"));
    close_desk(); /* with all of them */
}
