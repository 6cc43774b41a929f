/* Deleting by prefix, compared with deleting each key by itself. */
#include "hive/splitmix.h"
#include "unit/state/fixture.h"

enum { KEYS = 9000 };

static const char *const folders[] = {"a/", "a/b/", "ab", "b", "lock/", "elect/", "hive/waiters/"};
enum { FIRST_LOCK = 4, TICKETS = 6 };

static struct model {
    char key[32];
    size_t folder;
    bool has_lease;
} keys[KEYS];

static void fill(uint64_t seed)
{
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    put(FSM_JOIN_TOKENS_KEY, "");
    for (size_t i = 0; i < KEYS; i++) {
        keys[i].folder = hive_mix_next(&seed) % COUNT(folders);
        keys[i].has_lease = hive_mix_next(&seed) % 4 == 0;
        snprintf(keys[i].key, sizeof keys[i].key, "%s%zu", folders[keys[i].folder], i);
        apply((struct fsm_command){.type = keys[i].has_lease ? FSM_KV_PUT_LEASED : FSM_KV_PUT,
                                   .key = bytes_of(keys[i].key),
                                   .ttl_ms = 1000});
    }
}

static bool exists(struct fsm_bytes key)
{
    return fsm_kv_get(fsm, key, &(struct fsm_kv){0});
}

struct totals {
    size_t deleted, spared;
};

/* Deletes a page, repeats that command, and moves `after` to the next page. */
static void delete_page(const char *prefix, struct hive_buffer *after, struct totals *totals)
{
    char name[24];
    snprintf(name, sizeof name, "%" PRIu64, fsm_applied_index(fsm));
    struct fsm_command command = {.type = FSM_KV_DELETE_PREFIX,
                                  .key = bytes_of(prefix),
                                  .value = {after->data, after->size},
                                  .idempotency_key = bytes_of(name)};
    size_t before = fsm_kv_count(fsm), reported = 0;
    struct fsm_result result = apply(command);
    struct fsm_bytes key;
    for (; fsm_keys_next(&result.deleted_keys, &key); reported++)
        assert_false(exists(key));
    assert_in_range(reported, 0, 2048);
    result = apply(command);
    assert_true(result.replayed);
    assert_int_equal(result.deleted, reported);
    assert_int_equal(fsm_kv_count(fsm), before - reported);
    totals->deleted += reported;
    for (; fsm_keys_next(&result.details, &key) && result.details.size; totals->spared++)
        assert_true(exists(key));
    hive_buffer_clear(after);
    hive_buffer_append(after, key.data, key.size);
}

static void expect_rest(const char *prefix, struct totals totals)
{
    size_t leases = 0;
    for (const struct model *key = keys; key < keys + KEYS; key++) {
        bool matches = strncmp(key->key, prefix, strlen(prefix)) == 0;
        bool stays = !matches || (key->has_lease && key->folder >= FIRST_LOCK);
        assert_int_equal(exists(bytes_of(key->key)), stays);
        totals.deleted -= !stays;
        totals.spared -= matches && stays && key->folder != TICKETS;
        leases += stays && key->has_lease;
    }
    assert_int_equal(totals.deleted, 0);
    assert_int_equal(totals.spared, 0);
    assert_int_equal(fsm_lease_count(fsm), leases);
    assert_true(exists(bytes_of(FSM_JOIN_TOKENS_KEY)));
}

TEST(pages_delete_all_but_locks_once_and_leave_a_running_dump_whole)
{
    static const char *const prefixes[] = {"", "a", "a/", "a/b/1", "l", "hive/", "none"};
    for (size_t round = 0; round < COUNT(prefixes); round++) {
        struct hive_buffer after = {0}, dump = {0};
        struct totals totals = {0};
        fill(round);
        uint64_t digest = fsm_digest(fsm);
        fsm_dump_begin(fsm);
        do {
            assert_true(fsm_dump_next(fsm, &dump, 5000));
            delete_page(prefixes[round], &after, &totals);
        } while (after.size);
        hive_buffer_finish(&after);
        expect_rest(prefixes[round], totals);
        dump_rest(fsm, &dump);
        assert_int_equal(fsm_digest(load(&dump)), digest);
        assert_int_equal(fsm_digest(copy_of(fsm)), fsm_digest(fsm));
    }
}

TEST(large_values_make_a_page_short)
{
    static const char value[HIVE_VALUE_BYTES];
    begin();
    for (const char *key = "abcdef"; *key; key++)
        apply((struct fsm_command){.type = FSM_KV_PUT, .key = {key, 1}, .value = {value, sizeof value}});
    assert_int_equal(apply((struct fsm_command){.type = FSM_KV_DELETE_PREFIX}).deleted, 4);
}
