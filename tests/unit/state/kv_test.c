/* The key-value table: conditions, listings, and a comparison with a simple model. */
#include "unit/state/fixture.h"

TEST(a_write_whose_condition_does_not_hold_changes_nothing)
{
    static const struct {
        enum fsm_command_type type;
        bool exists; /* the key "a", with modification index 1 */
        enum fsm_condition condition;
        uint64_t condition_index;
        enum fsm_status status;
        uint64_t index; /* in the result; the command is entry 2 */
    } cases[] = {
        {FSM_KV_PUT, true, FSM_ALWAYS, 0, FSM_OK, 2},
        {FSM_KV_PUT, true, FSM_IF_INDEX, 1, FSM_OK, 2},
        {FSM_KV_PUT, true, FSM_IF_INDEX, 2, FSM_CONFLICT, 1},
        {FSM_KV_PUT, true, FSM_IF_ABSENT, 0, FSM_CONFLICT, 1},
        {FSM_KV_PUT, true, FSM_IF_EXISTS, 0, FSM_OK, 2},
        {FSM_KV_PUT, false, FSM_ALWAYS, 0, FSM_OK, 2},
        {FSM_KV_PUT, false, FSM_IF_INDEX, 1, FSM_CONFLICT, 0},
        {FSM_KV_PUT, false, FSM_IF_INDEX, 0, FSM_CONFLICT, 0},
        {FSM_KV_PUT, false, FSM_IF_ABSENT, 0, FSM_OK, 2},
        {FSM_KV_PUT, false, FSM_IF_EXISTS, 0, FSM_CONFLICT, 0},
        {FSM_KV_DELETE, true, FSM_ALWAYS, 0, FSM_OK, 2},
        {FSM_KV_DELETE, true, FSM_IF_INDEX, 1, FSM_OK, 2},
        {FSM_KV_DELETE, true, FSM_IF_INDEX, 2, FSM_CONFLICT, 1},
        {FSM_KV_DELETE, true, FSM_IF_ABSENT, 0, FSM_CONFLICT, 1},
        {FSM_KV_DELETE, true, FSM_IF_EXISTS, 0, FSM_OK, 2},
        {FSM_KV_DELETE, false, FSM_ALWAYS, 0, FSM_NOT_FOUND, 0},
        {FSM_KV_DELETE, false, FSM_IF_INDEX, 1, FSM_CONFLICT, 0},
        {FSM_KV_DELETE, false, FSM_IF_ABSENT, 0, FSM_NOT_FOUND, 0},
        {FSM_KV_DELETE, false, FSM_IF_EXISTS, 0, FSM_CONFLICT, 0},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct fsm_kv entry;
        begin();
        put(cases[i].exists ? "a" : "other", "old");
        struct fsm_result result = apply((struct fsm_command){.type = cases[i].type,
                                                              .key = bytes_of("a"),
                                                              .value = bytes_of("new"),
                                                              .condition = cases[i].condition,
                                                              .condition_index = cases[i].condition_index});
        bool is_put = cases[i].status == FSM_OK && cases[i].type == FSM_KV_PUT;
        if (result.status != cases[i].status || result.index != cases[i].index ||
            result.created != (is_put && !cases[i].exists))
            fail_msg("case %zu: status %d, index %" PRIu64, i, (int)result.status, result.index);
        bool exists = cases[i].status == FSM_OK ? is_put : cases[i].exists;
        assert_int_equal(fsm_kv_get(fsm, bytes_of("a"), &entry), exists);
        if (exists)
            assert_memory_equal(entry.value.data, is_put ? "new" : "old", 3);
    }
}

struct listing {
    struct hive_buffer text;
    int left;
};

static bool list_entry(const struct fsm_kv *entry, void *context)
{
    struct listing *listing = context;
    hive_buffer_append(&listing->text, entry->key.data, entry->key.size);
    hive_buffer_append_text(&listing->text, " ");
    return --listing->left > 0;
}

TEST(listings_are_in_byte_order_by_prefix_and_in_pages)
{
    static const char *const keys[] = {"b", "ab", "a", "abc", "a\xff", "aa", "ac"};
    static const struct {
        const char *prefix, *after;
        int limit;
        const char *expected;
    } cases[] = {
        {"", "", 100, "a aa ab abc ac a\xff b "},
        {"a", "", 100, "a aa ab abc ac a\xff "},
        {"ab", "", 100, "ab abc "},
        {"a", "ab", 100, "abc ac a\xff "},
        {"a", "abb", 100, "abc ac a\xff "},
        {"ab", "a", 100, "ab abc "},
        {"a", "b", 100, ""},
        {"zz", "", 100, ""},
        {"", "", 2, "a aa "},
        {"", "aa", 2, "ab abc "},
        {"", "b", 2, ""},
    };
    begin();
    for (size_t i = 0; i < COUNT(keys); i++)
        put(keys[i], "");
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct listing listing = {.left = cases[i].limit};
        hive_buffer_append_text(&listing.text, "");
        fsm_kv_each(fsm, bytes_of(cases[i].prefix), bytes_of(cases[i].after), list_entry, &listing);
        assert_string_equal(listing.text.data, cases[i].expected);
        hive_buffer_finish(&listing.text);
    }
}

TEST(keys_and_values_are_any_bytes)
{
    const struct fsm_bytes key = {"a\0b", 3}, longer = {"a\0b\0", 4}, value = {"\0\1", 2};
    struct fsm_kv entry;
    begin();
    apply((struct fsm_command){.type = FSM_KV_PUT, .key = key, .value = value});
    assert_true(fsm_kv_get(fsm, key, &entry));
    assert_int_equal(entry.value.size, 2);
    assert_memory_equal(entry.value.data, value.data, 2);
    assert_false(fsm_kv_get(fsm, longer, &entry));
    assert_false(fsm_kv_get(fsm, bytes_of("a"), &entry));
}

/* The table with 26 keys, "a" to "z". */
struct model {
    bool exists;
    uint64_t created, modified, version;
    size_t bytes;
};

static void model_apply(struct model *key, uint64_t index, const struct fsm_command *command)
{
    if (command->condition == FSM_IF_INDEX && (!key->exists || key->modified != command->condition_index))
        return;
    if (!key->exists)
        *key = (struct model){.created = index};
    key->exists = command->type == FSM_KV_PUT;
    key->modified = index;
    key->version++;
    key->bytes = 1 + command->value.size;
    if (key->bytes < HIVE_KEY_LEAST_BYTES)
        key->bytes = HIVE_KEY_LEAST_BYTES;
}

TEST(random_writes_agree_with_a_simple_model)
{
    static const char value[270];
    struct model keys[26] = {0};
    uint32_t random = 12345;
    begin();
    for (uint64_t index = 1; index <= 10000; index++) {
        random = random * 1664525 + 1013904223;
        char name[2] = {(char)('a' + (random >> 24) % 26), 0};
        struct fsm_command command = {
            .type = (random >> 16) % 3 == 0 ? FSM_KV_DELETE : FSM_KV_PUT,
            .key = bytes_of(name),
            .value = {value, (random >> 4) % 10 * 30},
            .condition = (random >> 8) % 4 == 0 ? FSM_IF_INDEX : FSM_ALWAYS,
            .condition_index = index - 1 - (random >> 10) % 20,
        };
        apply(command);
        model_apply(&keys[name[0] - 'a'], index, &command);
        size_t count = 0, bytes = 0;
        for (int i = 0; i < 26; i++) {
            struct fsm_kv entry;
            name[0] = (char)('a' + i);
            assert_int_equal(fsm_kv_get(fsm, bytes_of(name), &entry), keys[i].exists);
            if (!keys[i].exists)
                continue;
            count++;
            bytes += keys[i].bytes;
            assert_int_equal(entry.created_index, keys[i].created);
            assert_int_equal(entry.modified_index, keys[i].modified);
            assert_int_equal(entry.version, keys[i].version);
        }
        assert_int_equal(fsm_kv_count(fsm), count);
        assert_int_equal(fsm_kv_bytes(fsm), bytes);
    }
    assert_int_equal(fsm_kv_bytes(copy_of(fsm)), fsm_kv_bytes(fsm));
}
