/* Leases: they end by the replicated clock, and take their keys with them. */
#include "unit/state/fixture.h"

enum { TTL_MS = 5000 };

static void begin_with_leases(void)
{
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
}

static struct fsm_result at(int64_t time_ms, struct fsm_command command)
{
    command.time_ms = time_ms;
    return apply(command);
}

static uint64_t grant(int64_t time_ms)
{
    struct fsm_result result = at(time_ms, (struct fsm_command){.type = FSM_LEASE_GRANT, .ttl_ms = TTL_MS});
    assert_int_equal(result.status, FSM_OK);
    return result.index;
}

static enum fsm_status change(int64_t time_ms, enum fsm_command_type type, uint64_t lease)
{
    return at(time_ms, (struct fsm_command){.type = type, .lease = lease}).status;
}

static struct fsm_result put_leased(int64_t time_ms, const char *key, uint64_t lease)
{
    return at(time_ms, (struct fsm_command){.type = FSM_KV_PUT_LEASED,
                                            .key = bytes_of(key),
                                            .value = bytes_of("v"),
                                            .lease = lease,
                                            .ttl_ms = TTL_MS});
}

static enum fsm_status expire(int64_t time_ms, const char *key, uint64_t lease)
{
    return at(time_ms, (struct fsm_command){.type = FSM_KV_EXPIRE, .key = bytes_of(key), .lease = lease})
        .status;
}

static bool has_key(const char *key)
{
    struct fsm_kv entry;
    return fsm_kv_get(fsm, bytes_of(key), &entry);
}

static bool append_ended(uint64_t lease, const struct fsm_bytes *key, void *context)
{
    char *text = context;
    snprintf(text + strlen(text), 100 - strlen(text), "%d%.*s ", (int)lease, key ? (int)key->size : 1,
             key ? key->data : "-");
    return true;
}

/* What has ended at that time, as "LEASE KEY LEASE- …". */
static const char *ended_at(int64_t time_ms)
{
    static char text[100];
    text[0] = '\0';
    fsm_lease_each_ended(fsm, time_ms, 0, append_ended, text);
    return text;
}

TEST(a_lease_that_is_renewed_keeps_its_keys)
{
    begin_with_leases();
    uint64_t lease = grant(1000);
    assert_int_equal(put_leased(1000, "a", lease).status, FSM_OK);
    assert_int_equal(expire(5999, "a", lease), FSM_CONFLICT);
    assert_string_equal(ended_at(5999), "");
    assert_int_equal(change(5999, FSM_LEASE_RENEW, lease), FSM_OK);
    assert_string_equal(ended_at(6000), "");
    assert_int_equal(expire(10998, "a", lease), FSM_CONFLICT);
    assert_string_equal(ended_at(10999), "1a ");
    assert_int_equal(change(10999, FSM_LEASE_RENEW, lease), FSM_NOT_FOUND);
    assert_int_equal(put_leased(10999, "b", lease).status, FSM_NOT_FOUND);
    assert_true(has_key("a"));
    assert_int_equal(expire(10999, "a", lease), FSM_OK);
    assert_false(has_key("a") || has_key("b"));
    assert_string_equal(ended_at(10999), "1- ");
    assert_int_equal(change(10999, FSM_LEASE_REVOKE, lease), FSM_OK);
    assert_string_equal(ended_at(10999), "");
    assert_int_equal(change(10999, FSM_LEASE_REVOKE, lease), FSM_NOT_FOUND);
}

struct ended_leases {
    uint64_t leases[4];
    size_t count;
};

static bool add_ended(uint64_t lease, const struct fsm_bytes *key, void *context)
{
    struct ended_leases *ended = context;
    if (!key)
        ended->leases[ended->count++] = lease;
    return true;
}

/* The leader proposes what has ended while the renewal is in its log, but not applied yet. */
TEST(a_lease_without_keys_is_not_revoked_if_it_was_renewed_in_time)
{
    struct ended_leases ended = {0};
    struct fsm_lease found;
    begin_with_leases();
    uint64_t lease = grant(1000);
    fsm_lease_each_ended(fsm, 6000, 0, add_ended, &ended);
    assert_int_equal(change(5999, FSM_LEASE_RENEW, lease), FSM_OK);
    for (size_t i = 0; i < ended.count; i++)
        change(6000, FSM_LEASE_REVOKE, ended.leases[i]);
    assert_true(fsm_lease_get(fsm, lease, &found));
}

static bool find_first(uint64_t lease, const struct fsm_bytes *key, void *context)
{
    (void)key;
    *(uint64_t *)context = lease;
    return false;
}

TEST(a_lease_with_many_keys_does_not_delay_the_end_of_a_later_one)
{
    uint64_t first = 0;
    begin_with_leases();
    uint64_t large = grant(1000);
    for (int i = 0; i < 200; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%d", i);
        assert_int_equal(put_leased(1000, key, large).status, FSM_OK);
    }
    uint64_t lock = put_leased(2000, "lock", 0).index;
    fsm_lease_each_ended(fsm, 6500, 0, find_first, &first);
    assert_int_equal(first, large);
    fsm_lease_each_ended(fsm, 7000, 0, find_first, &first);
    assert_int_equal(first, lock);
}

TEST(a_key_can_get_a_lease_of_its_own_and_lose_it)
{
    struct fsm_lease lease;
    begin_with_leases();
    struct fsm_result first = put_leased(1000, "a", 0);
    assert_true(fsm_lease_get(fsm, first.index, &lease) && lease.key_count == 1 && lease.left_ms == TTL_MS);
    put("a", "stays"); /* without a lease */
    assert_false(fsm_lease_get(fsm, first.index, &lease));
    assert_int_equal(expire(9000, "a", first.index), FSM_NOT_FOUND);
    assert_true(has_key("a"));
}

static bool count_lease(const struct fsm_lease *lease, void *context)
{
    (void)lease;
    ++*(size_t *)context;
    return true;
}

static size_t lease_count(void)
{
    size_t count = 0;
    fsm_lease_each(fsm, 0, count_lease, &count);
    return count;
}

TEST(a_key_that_is_written_again_and_again_has_one_lease)
{
    begin_with_leases();
    for (int i = 0; i < 10; i++)
        put_leased(1000, "a", 0);
    assert_int_equal(lease_count(), 1);
    uint64_t shared = put_leased(1000, "b", 0).index;
    put_leased(1000, "c", shared);
    put("b", "stays"); /* c still has the lease */
    assert_int_equal(lease_count(), 2);
    at(1000, (struct fsm_command){.type = FSM_KV_DELETE, .key = bytes_of("a")});
    assert_int_equal(lease_count(), 1);
    put_leased(1000, "d", grant(1000));
    put("d", "stays"); /* its lease was granted for any keys */
    assert_int_equal(lease_count(), 2);
}

TEST(a_revoked_lease_ends_at_once)
{
    begin_with_leases();
    uint64_t lease = grant(1000);
    put_leased(1000, "a", lease);
    put_leased(1000, "b", lease);
    assert_int_equal(change(1001, FSM_LEASE_REVOKE, lease), FSM_OK);
    assert_string_equal(ended_at(1001), "1b 1a ");
    assert_int_equal(expire(1001, "a", lease), FSM_OK);
}

/* Its clock may differ, and nobody could renew a lease meanwhile. */
TEST(the_time_between_two_leaders_does_not_count)
{
    begin_with_leases();
    uint64_t lease = grant(1000);
    put_leased(1000, "a", lease);
    assert_int_equal(fsm_lease_due_ms(fsm, 2000, 0), TTL_MS - 1000);
    for (uint64_t index = 1; index <= 3; index++)
        fsm_log_hash_take(fsm, &(struct fsm_entry){.index = index, .term = 7});
    assert_int_equal(fsm_lease_due_ms(fsm, 21000, 7), 0); /* the new leader moves the clock */
    assert_string_equal(ended_at(21000), "1a ");
    assert_int_equal(change(21000, FSM_LEASE_REVOKE, 0), FSM_NOT_FOUND);
    assert_int_equal(fsm_lease_due_ms(fsm, 21000, 7), TTL_MS);
    assert_int_equal(expire(21000 + TTL_MS - 1, "a", lease), FSM_CONFLICT);
    assert_int_equal(expire(21000 + TTL_MS, "a", lease), FSM_OK);
}

TEST(the_clock_is_moved_although_there_are_no_commands)
{
    begin_with_leases();
    at(1000, (struct fsm_command){.type = FSM_LEASE_GRANT, .ttl_ms = 600000});
    assert_int_equal(fsm_lease_due_ms(fsm, 1000, 0), HIVE_SESSION_STEP_MS / 2);
    for (int64_t time_ms = 1000; time_ms < 601000; time_ms += HIVE_SESSION_STEP_MS / 2)
        assert_int_equal(change(time_ms, FSM_LEASE_REVOKE, 0), FSM_NOT_FOUND);
    assert_string_equal(ended_at(600999), "");
    assert_string_equal(ended_at(601000), "");
    assert_int_equal(change(601000, FSM_LEASE_REVOKE, 0), FSM_NOT_FOUND);
    assert_string_equal(ended_at(601000), "1- ");
}

TEST(leases_are_part_of_snapshots)
{
    begin_with_leases();
    uint64_t lease = grant(1000);
    put_leased(1000, "a", lease);
    fsm = copy_of(fsm);
    assert_int_equal(expire(5999, "a", lease), FSM_CONFLICT);
    assert_int_equal(expire(6000, "a", lease), FSM_OK);
}

/* A snapshot with the result of a command that its reader does not know is refused. */
TEST(results_of_all_commands_are_part_of_snapshots)
{
    begin_with_leases();
    for (enum fsm_command_type type = FSM_KV_PUT; type < FSM_COMMAND_TYPES; type++) {
        char key[8];
        snprintf(key, sizeof key, "%d", (int)type);
        apply((struct fsm_command){.type = type,
                                   .key = bytes_of("k"),
                                   .drone = bytes_of("h:1"),
                                   .name = bytes_of("n"),
                                   .kind = bytes_of("exec"),
                                   .spec = bytes_of("{}"),
                                   .cron = bytes_of("@daily"),
                                   .state = FSM_TASK_RUNNING,
                                   .ttl_ms = 1,
                                   .idempotency_key = bytes_of(key)});
    }
    assert_true(fsm_session_count(fsm) > 15);
    uint64_t digest = fsm_digest(fsm);
    fsm = copy_of(fsm);
    assert_true(fsm_digest(fsm) == digest);
}
