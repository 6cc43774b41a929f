/* /healthz as a struct: old and new nodes are understood, and errors name the wrong field. */

#include <errno.h>

#include "hive/api.h"
#include "hive/health_changes.h"
#include "lib/unit.h"

static const char queen_document[] =
    "{\"status\":\"READY\",\"version\":\"0.1.0\",\"mode\":\"QUEEN\",\"id\":\"123456789\",\"address\":\"127.0."
    "0.1:8080\","
    "\"pid\":4711,\"started_at\":77,\"uptime_ms\":1234,\"now_ms\":1700000000123,\"raft_state\":\"LEADER\","
    "\"term\":3,\"durable_term\":"
    "2,\"leader\":\"127.0.0.1:8080\","
    "\"voted_for\":\"127.0.0.1:8081\",\"last_heartbeat\":1790000000000,"
    "\"log\":{\"first\":1,\"last\":12,\"commit\":11,\"applied\":10,\"snapshot\":9,\"group\":"
    "\"00000000000000aa\","
    "\"digests\":[{\"index\":10,\"term\":3,\"hash\":\"0123456789abcdef\"},{\"index\":2,\"term\":1,\"hash\":"
    "\"00\"}]},"
    "\"peers\":[{\"address\":\"127.0.0.1:8081\",\"match\":10,\"next\":11,\"state\":\"replicate\","
    "\"last_ack_ms\":1790000000001},{\"address\":\"127.0.0.1:8082\"}],"
    "\"drones\":{\"127.0.0.1:5001\":{\"name\":\"drone-x\",\"state\":\"suspect\",\"last_seen_ms\":"
    "1790000000002,"
    "\"running\":2,\"draining\":true},\"127.0.0.1:5002\":{\"state\":\"healthy\"}},"
    "\"tasks\":{\"pending\":0,\"running\":1},\"later\":{\"addition\":true},"
    "\"transitions\":[{\"time_ms\":1789999999998,\"term\":2,\"state\":\"FOLLOWER\"},"
    "{\"time_ms\":1789999999999,\"term\":3,\"state\":\"CANDIDATE\"}]}";

static const char drone_document[] =
    "{\"status\":\"NOT_READY\",\"version\":\"0.1.0\",\"mode\":\"DRONE\",\"id\":\"drone-x\",\"address\":\"127."
    "0.0.1:5001\","
    "\"pid\":4712,\"uptime_ms\":99,\"queen\":\"127.0.0.1:8080\",\"capacity\":4,\"running\":2,\"done\":12,"
    "\"failed\":1,"
    "\"tasks\":[{\"id\":\"task-12\",\"state\":\"running\"},{\"id\":\"task-13\",\"state\":\"running\"}]}";

static void parse(const char *json, struct hive_health *health)
{
    struct hive_error error;
    if (hive_health_parse(json, strlen(json), health, &error))
        fail_msg("%s", error.message);
}

/* Compares all fields, written as JSON. */
static void check_parsed(const char *json, const struct hive_health *expected)
{
    const struct hive_health empty = {0};
    struct hive_health parsed;
    struct hive_buffer parsed_json = {0}, expected_json = {0};
    parse(json, &parsed);
    hive_health_changes(&empty, &parsed, &parsed_json);
    hive_health_changes(&empty, expected, &expected_json);
    assert_string_equal(parsed_json.data, expected_json.data);
    hive_buffer_finish(&parsed_json);
    hive_buffer_finish(&expected_json);
    hive_health_finish(&parsed);
    assert_null(parsed.transitions);
}

TEST(every_field_has_its_member)
{
    check_parsed(queen_document,
                 &(struct hive_health){
                     .ready = true,
                     .version = "0.1.0",
                     .mode = HIVE_MODE_QUEEN,
                     .id = "123456789",
                     .address = "127.0.0.1:8080",
                     .pid = 4711,
                     .started_at = 77,
                     .uptime_ms = 1234,
                     .now_ms = 1700000000123,
                     .raft_state = HIVE_RAFT_LEADER,
                     .term = 3,
                     .durable_term = 2,
                     .leader = "127.0.0.1:8080",
                     .voted_for = "127.0.0.1:8081",
                     .last_heartbeat_ms = 1790000000000,
                     .log_first = 1,
                     .log_last = 12,
                     .log_commit = 11,
                     .log_applied = 10,
                     .log_snapshot = 9,
                     .log_group = "00000000000000aa",
                     .digests = (struct hive_digest[]){{10, 3, "0123456789abcdef"}, {2, 1, "00"}},
                     .digest_count = 2,
                     .tasks = {.running = 1},
                     .peers = (struct hive_peer_health[]){{.address = "127.0.0.1:8081",
                                                           .has_progress = true,
                                                           .match = 10,
                                                           .next = 11,
                                                           .state = "replicate",
                                                           .last_ack_ms = 1790000000001},
                                                          {.address = "127.0.0.1:8082"}},
                     .peer_count = 2,
                     .drones = (struct hive_drone_health[]){{.address = "127.0.0.1:5001",
                                                             .name = "drone-x",
                                                             .state = HIVE_DRONE_SUSPECT,
                                                             .last_seen_ms = 1790000000002,
                                                             .running = 2,
                                                             .is_draining = true},
                                                            {.address = "127.0.0.1:5002"}},
                     .drone_count = 2,
                     .transitions =
                         (struct hive_transition[]){
                             {.time_ms = 1789999999998, .term = 2, .state = HIVE_RAFT_FOLLOWER},
                             {.time_ms = 1789999999999, .term = 3, .state = HIVE_RAFT_CANDIDATE}},
                     .transition_count = 2,
                 });
    check_parsed(drone_document,
                 &(struct hive_health){.version = "0.1.0",
                                       .mode = HIVE_MODE_DRONE,
                                       .id = "drone-x",
                                       .address = "127.0.0.1:5001",
                                       .pid = 4712,
                                       .uptime_ms = 99,
                                       .queen = "127.0.0.1:8080",
                                       .capacity = 4,
                                       .running = 2,
                                       .done = 12,
                                       .failed = 1,
                                       .running_tasks = (char[2][HIVE_ID_BYTES]){"task-12", "task-13"},
                                       .running_task_count = 2});
}

TEST(missing_optional_fields_and_nulls_are_zero)
{
    struct hive_health health;
    parse("{\"status\":\"READY\",\"mode\":\"QUEEN\",\"raft_state\":\"FOLLOWER\",\"term\":0,\"leader\":null,"
          "\"voted_for\":null,\"log\":null,\"peers\":null}",
          &health);
    assert_int_equal(health.raft_state, HIVE_RAFT_FOLLOWER);
    assert_string_equal(health.leader, "");
    assert_string_equal(health.voted_for, "");
    assert_string_equal(health.address, "");
    assert_int_equal(health.log_last, 0);
    assert_int_equal(health.peer_count + health.drone_count + health.transition_count, 0);
    hive_health_finish(&health);

    parse("{\"status\":\"READY\",\"mode\":\"DRONE\",\"queen\":null}", &health);
    assert_string_equal(health.queen, "");
    assert_int_equal(health.running_task_count, 0);
    hive_health_finish(&health);
}

TEST(wrong_documents_are_refused_with_the_name_of_the_field)
{
#define QUEEN "{\"status\":\"READY\",\"mode\":\"QUEEN\",\"raft_state\":\"LEADER\",\"term\":1,"
#define DRONE "{\"status\":\"READY\",\"mode\":\"DRONE\","
    static const struct {
        const char *json, *field;
    } cases[] = {
        {"", "JSON"},
        {"<html>", "JSON"},
        {"{}", "status"},
        {"{\"status\":\"READY\"}", "mode"},
        {"{\"status\":1,\"mode\":\"QUEEN\"}", "status"},
        {"{\"status\":\"READY\",\"mode\":\"KING\"}", "mode"},
        {"{\"status\":\"READY\",\"mode\":\"QUEEN\"}", "raft_state"},
        {"{\"status\":\"READY\",\"mode\":\"QUEEN\",\"raft_state\":\"LEADER\"}", "term"},
        {"{\"status\":\"READY\",\"mode\":\"QUEEN\",\"raft_state\":\"LEADER\",\"term\":-1}", "term"},
        {"{\"status\":\"READY\",\"mode\":\"QUEEN\",\"raft_state\":\"LEADER\",\"term\":1.5}", "term"},
        {"{\"status\":\"READY\",\"mode\":\"QUEEN\",\"raft_state\":\"LEADER\",\"term\":\"1\"}", "term"},
        {QUEEN "\"pid\":\"4711\"}", "pid"},
        {QUEEN "\"leader\":{}}", "leader"},
        {QUEEN "\"log\":[]}", "log"},
        {QUEEN "\"log\":{\"commit\":\"many\"}}", "commit"},
        {QUEEN "\"peers\":{}}", "peers"},
        {QUEEN "\"peers\":[{\"match\":1}]}", "address"},
        {QUEEN "\"peers\":[{\"address\":\"a:1\",\"match\":true}]}", "match"},
        {QUEEN "\"peers\":[\"a:1\"]}", "peers"},
        {QUEEN "\"drones\":[]}", "drones"},
        {QUEEN "\"drones\":{\"a:1\":{\"state\":\"dancing\"}}}", "state"},
        {QUEEN "\"drones\":{\"a:1\":7}}", "drones"},
        {QUEEN "\"transitions\":[{\"time_ms\":1,\"term\":1}]}", "transitions"},
        {QUEEN "\"transitions\":7}", "transitions"},
        {DRONE "\"capacity\":3000000000}", "capacity"},
        {DRONE "\"queen\":5}", "queen"},
        {DRONE "\"tasks\":{}}", "tasks"},
        {DRONE "\"tasks\":[{\"state\":\"running\"}]}", "tasks"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct hive_health health;
        struct hive_error error = {{0}};
        if (hive_health_parse(cases[i].json, strlen(cases[i].json), &health, &error) != -EINVAL ||
            !strstr(error.message, cases[i].field))
            fail_msg("%s: \"%s\"", cases[i].json, error.message);
        assert_null(health.transitions);
        assert_null(health.peers);
        assert_null(health.drones);
    }
}

TEST(long_texts_and_incomplete_documents_are_refused)
{
    char json[1024], bytes[32];
    struct hive_health health;
    struct hive_error error;
    snprintf(json, sizeof json, QUEEN "\"leader\":\"%0300d\"}", 1);
    snprintf(bytes, sizeof bytes, "%d bytes", HIVE_ADDRESS_BYTES);
    assert_int_equal(hive_health_parse(json, strlen(json), &health, &error), -EINVAL);
    assert_non_null(strstr(error.message, bytes));
    snprintf(json, sizeof json, QUEEN "\"drones\":{\"%0300d\":{\"state\":\"healthy\"}}}", 1);
    assert_int_equal(hive_health_parse(json, strlen(json), &health, &error), -EINVAL);
    for (size_t size = 0; size < sizeof queen_document - 1; size++)
        assert_int_equal(hive_health_parse(queen_document, size, &health, NULL), -EINVAL);
}
