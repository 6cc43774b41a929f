/* Commands with an idempotency key (rule 15): a repeated one is applied once and has the first result, until
 * the key expires, which is at the same index on all queens. */
#include "state/command.h"
#include "unit/state/fixture.h"

#define NOW 1000000

static struct fsm_command put_command(const char *key, const char *value, const char *name, int64_t time_ms)
{
    return (struct fsm_command){.type = FSM_KV_PUT,
                                .time_ms = time_ms,
                                .key = bytes_of(key),
                                .value = bytes_of(value),
                                .idempotency_key = bytes_of(name)};
}

/* Writes key "a" with idempotency key `name` (empty: none). */
static struct fsm_result put_once(const char *name, int64_t time_ms)
{
    return apply(put_command("a", "1", name, time_ms));
}

/* Lets the replicated clock advance: it follows the time stamps of commands, in steps of limited length. */
static void pass(int64_t from_ms, int64_t to_ms)
{
    while ((from_ms += HIVE_SESSION_STEP_MS) < to_ms)
        apply(put_command("time", "", "", from_ms));
}

static uint64_t version_of(const char *key)
{
    struct fsm_kv entry;
    return fsm_kv_get(fsm, bytes_of(key), &entry) ? entry.version : 0;
}

static void assert_repeated(struct fsm_result first, struct fsm_result second)
{
    assert_false(first.replayed);
    assert_true(second.replayed);
    assert_int_equal(second.status, first.status);
    assert_int_equal(second.type, first.type);
    assert_int_equal(second.created, first.created);
    assert_int_equal(second.index, first.index);
    assert_int_equal(second.task, first.task);
    assert_int_equal(second.attempt, first.attempt);
}

/* ---- rule 15: applied once ---- */

TEST(rule_15_a_repeated_command_is_applied_once)
{
    struct fsm_command commands[] = {
        {.type = FSM_KV_PUT, .key = bytes_of("a"), .value = bytes_of("1")},
        {.type = FSM_KV_DELETE, .key = bytes_of("a")},
        {.type = FSM_KV_DELETE, .key = bytes_of("a")},                          /* not found */
        {.type = FSM_KV_PUT, .key = bytes_of("a"), .condition = FSM_IF_EXISTS}, /* a conflict */
        {.type = FSM_DRONE_REGISTER, .drone = bytes_of("h:1"), .name = bytes_of("n"), .capacity = 2},
        {.type = FSM_TASK_SUBMIT, .text = bytes_of("text")},
        {.type = FSM_TASK_ASSIGN, .drone = bytes_of("h:1")},
        {.type = FSM_TASK_UPDATE, .attempt = 1, .drone = bytes_of("h:1"), .state = FSM_TASK_RUNNING},
        {.type = FSM_DRONE_REMOVE, .drone = bytes_of("h:1")},
    };
    char names[COUNT(commands)][8];
    uint64_t task = 0;
    begin();
    for (size_t i = 0; i < COUNT(commands); i++) {
        snprintf(names[i], sizeof names[i], "k%zu", i);
        commands[i].time_ms = NOW;
        commands[i].idempotency_key = bytes_of(names[i]);
        commands[i].task = task;
        struct fsm_result first = apply(commands[i]);
        assert_int_equal(first.status, i == 2 ? FSM_NOT_FOUND : i == 3 ? FSM_CONFLICT : FSM_OK);
        task = first.task ? first.task : task;
        commands[i].time_ms = i % 2 ? NOW + 9 : NOW - 9; /* of another leader's clock */
        assert_repeated(first, apply(commands[i]));
    }
    assert_int_equal(fsm_kv_count(fsm), 0);
    assert_int_equal(fsm_task_counts(fsm).lost, 1);
    assert_int_equal(fsm_session_count(fsm), COUNT(commands));
    /* The results do not depend on later changes. */
    put("a", "2");
    assert_int_equal(apply(commands[2]).status, FSM_NOT_FOUND);
    assert_int_equal(apply(commands[3]).status, FSM_CONFLICT);
    assert_int_equal(version_of("a"), 1);
}

TEST(another_command_with_the_same_key_is_refused)
{
    struct fsm_command others[] = {
        put_command("a", "2", "k", NOW),
        put_command("b", "1", "k", NOW),
        put_command("a1", "", "k", NOW),
        put_command("a", "1", "k", NOW),
        {.type = FSM_KV_DELETE, .time_ms = NOW, .key = bytes_of("a"), .idempotency_key = bytes_of("k")},
    };
    others[3].condition = FSM_IF_EXISTS;
    begin();
    struct fsm_result first = put_once("k", NOW);
    for (size_t i = 0; i < COUNT(others); i++) {
        struct fsm_result result = apply(others[i]);
        assert_int_equal(result.status, FSM_KEY_REUSED);
        assert_int_equal(result.type, others[i].type);
        assert_false(result.replayed || result.created);
        assert_int_equal(result.index, 0);
    }
    assert_int_equal(version_of("a"), 1);
    assert_repeated(first, put_once("k", NOW));
    assert_false(put_once("k2", NOW).replayed);
    assert_false(put_once("K", NOW).replayed);
}

/* Every user of the machine can submit texts, and the hash of a command is no secret. */
TEST(a_text_with_the_hash_of_a_program_does_not_take_its_place)
{
    struct fsm_command text = {
        .type = FSM_TASK_SUBMIT, .text = bytes_of("yzpwhqvy*W9US:=M"), .idempotency_key = bytes_of("k")};
    struct fsm_command program = {.type = FSM_TASK_CREATE,
                                  .kind = bytes_of("exec"),
                                  .spec = bytes_of("{}"),
                                  .idempotency_key = bytes_of("k")};
    struct hive_buffer encoded[2] = {{0}};
    fsm_command_encode(&text, &encoded[0]);
    fsm_command_encode(&program, &encoded[1]);
    assert_true(fsm_command_fingerprint(encoded[0].data, encoded[0].size) ==
                fsm_command_fingerprint(encoded[1].data, encoded[1].size));
    hive_buffer_finish(&encoded[0]);
    hive_buffer_finish(&encoded[1]);
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    assert_int_equal(apply(text).status, FSM_OK);
    assert_int_equal(apply(program).status, FSM_KEY_REUSED);
}

TEST(commands_that_were_refused_by_a_limit_or_are_invalid_can_be_repeated)
{
    struct fsm_command command = {.type = FSM_DRONE_REGISTER,
                                  .drone = bytes_of("new:1"),
                                  .name = bytes_of("n"),
                                  .idempotency_key = bytes_of("k")};
    struct hive_buffer bytes = {0};
    struct fsm_result result;
    char address[16];
    begin();
    for (int i = 0; i < HIVE_DRONES; i++) {
        snprintf(address, sizeof address, "h:%d", i);
        register_drone(address);
    }
    assert_int_equal(apply(command).status, FSM_FULL);
    remove_drone("h:7");
    result = apply(command);
    assert_true(result.created && !result.replayed);

    begin();
    command = put_command("a", "1", "k", NOW);
    fsm_command_encode(&command, &bytes);
    fsm_apply(fsm, 1, bytes.data, bytes.size - 1, &result);
    assert_int_equal(result.status, FSM_INVALID);
    assert_int_equal(fsm_time_ms(fsm), 0); /* the time stamp does not count, either */
    fsm_apply(fsm, 2, bytes.data, bytes.size, &result);
    assert_true(result.created && !result.replayed);
    hive_buffer_finish(&bytes);
}

/* ---- the replicated clock ---- */

TEST(the_clock_follows_the_latest_time_stamp)
{
    begin();
    put_once("", -5);
    put_once("", INT64_MIN);
    assert_int_equal(fsm_time_ms(fsm), 0);
    put_once("", NOW);
    assert_int_equal(fsm_time_ms(fsm), HIVE_SESSION_STEP_MS);
    for (int i = 0; i < 1000; i++) { /* small differences between clocks do not add up */
        put_once("", NOW + 7);
        put_once("", NOW + 7 - (i % 2 ? 5 : HIVE_SESSION_STEP_MS));
    }
    assert_int_equal(fsm_time_ms(fsm), HIVE_SESSION_STEP_MS + 7);
}

/* The clock of one leader is a minute, a year or more ahead. */
TEST(rule_15_a_wrong_clock_does_not_expire_the_keys)
{
    static const int64_t jumps_ms[] = {60 * 1000, (int64_t)365 * 24 * 3600 * 1000, INT64_MAX - 2 * NOW};
    for (size_t i = 0; i < COUNT(jumps_ms); i++) {
        begin();
        put_once("", NOW);
        struct fsm_result first = put_once("k", NOW);
        assert_repeated(first, put_once("k", NOW + jumps_ms[i]));
        assert_int_equal(fsm_time_ms(fsm), 2 * HIVE_SESSION_STEP_MS);
        put_once("", NOW + jumps_ms[i] + 1000);
        assert_int_equal(fsm_time_ms(fsm), 2 * HIVE_SESSION_STEP_MS + 1000);
        fsm = copy_of(fsm);
        put_once("", NOW + 1000); /* of a right clock again */
        assert_int_equal(fsm_time_ms(fsm), 2 * HIVE_SESSION_STEP_MS + 1000);
        put_once("", NOW + 3000);
        assert_int_equal(fsm_time_ms(fsm), 2 * HIVE_SESSION_STEP_MS + 3000);
        int64_t end_ms = NOW + HIVE_SESSION_MS - HIVE_SESSION_STEP_MS;
        pass(NOW + 3000, end_ms - 1);
        assert_true(put_once("k", end_ms - 1).replayed);
        assert_false(put_once("k", end_ms).replayed);
    }
}

/* ---- expiry ---- */

TEST(a_key_expires_after_its_time_also_if_it_was_used_again)
{
    begin();
    put_once("", NOW);
    put_once("k", NOW - 400); /* counts from the replicated clock */
    pass(NOW, NOW + HIVE_SESSION_MS - 1);
    assert_true(put_once("k", NOW + HIVE_SESSION_MS - 1).replayed);
    assert_false(put_once("k", NOW + HIVE_SESSION_MS).replayed);
    assert_int_equal(fsm_session_count(fsm), 1);
}

/* One command per day: keys live longer, but not for ever. */
TEST(keys_expire_although_there_are_few_commands)
{
    const int64_t day_ms = (int64_t)24 * 3600 * 1000;
    begin();
    put_once("k", NOW);
    for (int days = 1; days < HIVE_SESSION_MS / HIVE_SESSION_STEP_MS; days++)
        put_once("", NOW + days * day_ms);
    assert_int_equal(fsm_session_count(fsm), 1);
    put_once("", NOW + 1000 * day_ms);
    assert_int_equal(fsm_session_count(fsm), 0);
}

TEST(expired_keys_are_removed_a_few_at_a_time)
{
    enum { KEYS = 1000 };
    const int64_t end_ms = NOW + HIVE_SESSION_MS;
    char name[16];
    begin();
    for (int i = 0; i < KEYS; i++) {
        snprintf(name, sizeof name, "k%d", i);
        put_once(name, NOW + i / 100);
    }
    pass(NOW + 9, end_ms);
    assert_true(put_once("k999", end_ms + 8).replayed);
    assert_false(put_once("k998", end_ms + 9).replayed); /* expired, if not removed yet */
    put_once("", end_ms + 100);
    assert_false(put_once("k500", end_ms + 100).replayed);
    assert_true(put_once("k500", end_ms + 100).replayed);
    assert_int_equal(apply(put_command("a", "other", "k501", end_ms + 100)).status, FSM_OK);
    for (int i = 0; i < KEYS; i++) {
        size_t before = fsm_session_count(fsm);
        put_once("", end_ms + 100);
        assert_true(before - fsm_session_count(fsm) <= 16);
    }
    assert_int_equal(fsm_session_count(fsm), 3);
}

TEST(a_full_table_removes_the_oldest_keys_after_their_minimum_time)
{
    char name[16];
    begin();
    while (fsm_session_count(fsm) < HIVE_SESSIONS) {
        snprintf(name, sizeof name, "f%zu", fsm_session_count(fsm));
        assert_int_equal(put_once(name, NOW).status, FSM_OK);
    }
    uint64_t version = version_of("a");
    pass(NOW, NOW + HIVE_SESSION_FLOOR_MS - 1);
    assert_int_equal(put_once("new", NOW + HIVE_SESSION_FLOOR_MS - 1).status, FSM_FULL);
    assert_int_equal(version_of("a"), version);
    assert_true(put_once("f0", NOW).replayed);
    assert_int_equal(put_once("", NOW).status, FSM_OK);

    assert_int_equal(put_once("new", NOW + HIVE_SESSION_FLOOR_MS).status, FSM_OK);
    assert_true(put_once("f1", NOW).replayed);
    assert_true(put_once("new", NOW).replayed);
    assert_false(put_once("f0", NOW).replayed); /* removes the next one */
    assert_false(put_once("f1", NOW).replayed);
    fsm = copy_of(fsm);
    assert_true(put_once("f4", NOW).replayed);
    assert_int_equal(put_once("newer", NOW).status, FSM_OK);
    assert_int_equal(fsm_session_count(fsm), HIVE_SESSIONS);
}

/* The results of more writes than HIVE_SESSIONS take much memory, so they are removed as early as allowed. */
TEST(more_keys_than_are_usual_are_kept_for_their_minimum_time_only)
{
    enum { SURPLUS = 1000 };
    char name[16];
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    while (fsm_session_count(fsm) < HIVE_SESSIONS + SURPLUS) {
        snprintf(name, sizeof name, "f%zu", fsm_session_count(fsm));
        assert_int_equal(put_once(name, NOW).status, FSM_OK);
    }
    pass(NOW, NOW + HIVE_SESSION_FLOOR_MS - 1);
    assert_true(put_once("f0", NOW + HIVE_SESSION_FLOOR_MS - 1).replayed);
    for (int i = 0; i < SURPLUS; i++)
        put_once("", NOW + HIVE_SESSION_FLOOR_MS);
    assert_int_equal(fsm_session_count(fsm), HIVE_SESSIONS);
    assert_false(put_once("f0", NOW + HIVE_SESSION_FLOOR_MS).replayed);
    assert_true(put_once("f2000", NOW + HIVE_SESSION_FLOOR_MS).replayed);
}

/* Otherwise a client without the token could keep all others from writing. */
TEST(half_of_the_places_are_for_clients_with_the_token)
{
    struct fsm_command known = {.type = FSM_KV_PUT, .idempotency_key = {"f0", 2}}, new = known;
    char name[16];
    new.idempotency_key = (struct fsm_bytes){"new", 3};
    begin();
    while (fsm_session_count(fsm) < HIVE_SESSIONS / 2) {
        assert_false(fsm_sessions_are_crowded(fsm, &new, NOW));
        snprintf(name, sizeof name, "f%zu", fsm_session_count(fsm));
        assert_int_equal(put_once(name, NOW).status, FSM_OK);
    }
    assert_true(fsm_sessions_are_crowded(fsm, &new, NOW));
    assert_false(fsm_sessions_are_crowded(fsm, &known, NOW));
    assert_false(fsm_sessions_are_crowded(fsm, &new, NOW + HIVE_SESSION_FLOOR_MS)); /* after a pause */
    pass(NOW, NOW + HIVE_SESSION_FLOOR_MS);
    assert_false(fsm_sessions_are_crowded(fsm, &new, NOW + HIVE_SESSION_FLOOR_MS));

    /* A key that has expired needs a new place, even if its old one is not free yet. */
    struct fsm_bytes last = {name, strlen(name)};
    assert_true(fsm_has_session(fsm, last));
    pass(NOW + HIVE_SESSION_STEP_MS, NOW + HIVE_SESSION_MS + 1);
    assert_true(fsm_session_count(fsm) > HIVE_SESSIONS / 4);
    assert_false(fsm_has_session(fsm, last));
}

/* ---- snapshots ---- */

TEST(rule_15_keys_are_part_of_snapshots)
{
    begin();
    struct fsm_result first = put_once("k", NOW);
    put_once("l", NOW + 1000);
    fsm = copy_of(fsm);
    assert_repeated(first, put_once("k", NOW));
    assert_int_equal(apply(put_command("a", "3", "l", NOW)).status, FSM_KEY_REUSED);
    pass(NOW + 1000, NOW + HIVE_SESSION_MS);
    assert_false(put_once("k", NOW + HIVE_SESSION_MS).replayed);
    assert_true(put_once("l", NOW + HIVE_SESSION_MS + 999).replayed);
    assert_false(put_once("l", NOW + HIVE_SESSION_MS + 1000).replayed);
}

/* Keys that are removed during a dump come first in it, before older ones. */
TEST(the_order_in_a_dump_does_not_matter)
{
    enum { KEYS = 40 };
    const int64_t time_ms = NOW + HIVE_SESSION_MS + 30;
    struct hive_buffer dump = {0};
    char name[16];
    begin();
    for (int i = 0; i < KEYS; i++) {
        snprintf(name, sizeof name, "k%d", i);
        put_once(name, NOW + i);
    }
    pass(NOW + KEYS - 1, NOW + HIVE_SESSION_MS);
    uint64_t before = fsm_digest(fsm);
    fsm_dump_begin(fsm);
    assert_false(put_once("k30", time_ms).replayed);
    dump_rest(fsm, &dump);
    put_once("", time_ms);
    size_t count = fsm_session_count(fsm);
    fsm = load(&dump);
    assert_true(fsm_digest(fsm) == before);
    put_once("k30", time_ms);
    put_once("", time_ms);
    assert_int_equal(fsm_session_count(fsm), count); /* the oldest were removed first */
    assert_true(put_once("k39", time_ms).replayed);
}
