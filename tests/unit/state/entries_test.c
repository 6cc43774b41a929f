/* The entries that clients append: statements for the key-value table, and what is kept for programs. */
#include "hive/clock.h"
#include "unit/state/fixture.h"

static struct fsm_result append(const char *text, bool is_external)
{
    return apply((struct fsm_command){.type = FSM_ENTRY, .text = bytes_of(text), .external = is_external});
}

static const char *value_of(const char *key)
{
    static char text[100];
    struct fsm_kv entry;
    if (!fsm_kv_get(fsm, bytes_of(key), &entry))
        return NULL;
    snprintf(text, sizeof text, "%.*s", (int)entry.value.size, entry.value.data);
    return text;
}

TEST(statements_change_the_key_value_table)
{
    begin();
    assert_int_equal(append("PUT pizza pepperoni cheddar", false).index, 1);
    assert_string_equal(value_of("pizza"), "pepperoni cheddar");
    assert_int_equal(append("PUT empty", false).status, FSM_OK);
    assert_string_equal(value_of("empty"), "");
    assert_int_equal(append("GET pizza", false).index, 3);
    assert_int_equal(append("DELETE pizza", false).status, FSM_OK);
    assert_null(value_of("pizza"));
    assert_int_equal(append("DELETE pizza", false).status, FSM_NOT_FOUND);
}

TEST(only_complete_statements_have_a_meaning)
{
    static const struct {
        const char *text;
        enum fsm_verb verb;
        const char *key, *value;
    } cases[] = {
        {"PUT a b", FSM_VERB_PUT, "a", "b"},  {"PUT a  b ", FSM_VERB_PUT, "a", " b "},
        {"GET a", FSM_VERB_GET, "a", ""},     {"DELETE a", FSM_VERB_DELETE, "a", ""},
        {"", FSM_VERB_NONE, "", ""},          {"PUT", FSM_VERB_NONE, "", ""},
        {"PUT  b", FSM_VERB_NONE, "", "b"},   {"GET a b", FSM_VERB_NONE, "a", "b"},
        {"put a b", FSM_VERB_NONE, "a", "b"}, {"anything else", FSM_VERB_NONE, "else", ""},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct fsm_bytes key, value;
        if (fsm_statement(bytes_of(cases[i].text), &key, &value) != cases[i].verb)
            fail_msg("'%s' is understood as another statement", cases[i].text);
        assert_int_equal(key.size, strlen(cases[i].key));
        assert_memory_equal(key.data ? key.data : "", cases[i].key, key.size);
        assert_int_equal(value.size, strlen(cases[i].value));
        assert_memory_equal(value.data ? value.data : "", cases[i].value, value.size);
    }
}

TEST(entries_for_a_program_do_not_change_the_table)
{
    begin();
    append("PUT a b", true);
    assert_null(value_of("a"));
}

static bool add_index(const struct fsm_log_entry *entry, void *context)
{
    hive_buffer_format(context, " %" PRIu64 ":%.*s", entry->index, (int)entry->text.size, entry->text.data);
    return true;
}

static void assert_entries(const struct fsm *machine, uint64_t from, const char *expected)
{
    struct hive_buffer text = {0};
    hive_buffer_append_text(&text, "");
    fsm_entries_each(machine, from, add_index, &text);
    assert_string_equal(text.data, expected);
    hive_buffer_finish(&text);
}

TEST(entries_are_read_from_any_index)
{
    begin();
    assert_entries(fsm, 0, "");
    append("one", true);
    put("between", "");
    append("two", true);
    assert_entries(fsm, 0, " 1:one 3:two");
    assert_entries(fsm, 1, " 1:one 3:two");
    assert_entries(fsm, 2, " 3:two");
    assert_entries(fsm, 4, "");
}

/* So many that the oldest ones exceed the limit. */
static void append_many(bool is_external)
{
    char *text = hive_malloc(HIVE_VALUE_BYTES + 1);
    memset(text, 'x', HIVE_VALUE_BYTES);
    text[HIVE_VALUE_BYTES] = '\0';
    for (int i = 0; i < 20; i++)
        append(text, is_external);
    free(text);
}

static bool is_wanted(const struct fsm_log_entry *entry, void *context)
{
    assert_int_equal(entry->index, *(uint64_t *)context);
    return false;
}

/* The queen looks up the next one for its program in every turn of its loop, however far that is behind. */
TEST(an_entry_is_found_at_once_among_many)
{
    enum { MANY = 100000, LOOKUPS = 5000 };
    begin();
    for (int i = 0; i < MANY; i++)
        append("x", true);
    int64_t start_ms = hive_clock_monotonic_ms();
    for (uint64_t index = 1; index <= LOOKUPS; index++)
        fsm_entries_each(fsm, index, is_wanted, &index);
    /* Visiting the others takes 5 ms each time. */
    assert_true(hive_clock_monotonic_ms() - start_ms < LOOKUPS / 5);
}

TEST(old_entries_are_removed_once_the_program_has_saved_its_state)
{
    begin();
    append_many(false);
    uint64_t removed = fsm_entries_removed(fsm);
    assert_in_range(removed, 4, 6);
    append_many(true);
    assert_int_equal(fsm_entries_removed(fsm), 20);
    struct hive_buffer state = {0};
    hive_buffer_append_text(&state, "the state");
    fsm_set_program_state(fsm, 38, &state);
    assert_in_range(fsm_entries_removed(fsm), 24, 26);
    assert_int_equal(fsm_entries_last(fsm), 40);
}

TEST(a_reader_of_the_saved_state_needs_no_copy)
{
    struct hive_buffer state = {0};
    begin();
    hive_buffer_append_text(&state, "old");
    const char *text = state.data;
    fsm_set_program_state(fsm, 1, &state);
    struct fsm_saved_state *shared = fsm_share_program_state(fsm);
    hive_buffer_append_text(&state, "new");
    fsm_set_program_state(fsm, 2, &state);
    end();
    assert_ptr_equal(shared->bytes.data, text);
    assert_string_equal(text, "old");
    fsm_release_program_state(shared);
}

static struct fsm *load_dump_of(struct fsm *machine, bool (*change)(void))
{
    struct hive_buffer dump = {0};
    struct hive_error error = {{0}};
    struct fsm *loaded = NULL;
    fsm_dump_begin(machine);
    while (fsm_dump_next(machine, &dump, 1000))
        if (change && !change())
            change = NULL;
    struct fsm_loader *loader = fsm_load_begin(UINT64_MAX);
    fsm_load_feed(loader, dump.data, dump.size, &error);
    if (fsm_load_end(loader, &loaded, &error))
        fail_msg("%s", error.message);
    hive_buffer_finish(&dump);
    return own(loaded);
}

static bool append_one_more(void)
{
    append("later", true);
    return fsm_entries_last(fsm) < 10;
}

TEST(a_dump_has_the_entries_and_the_state_of_the_program)
{
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    append("one", true);
    append("two", true);
    struct hive_buffer state = {0};
    for (int i = 0; i < 300000; i++) /* more than one part */
        hive_buffer_format(&state, "%06d", i);
    char *copy = hive_memdup(state.data, state.size);
    size_t size = state.size;
    fsm_set_program_state(fsm, 1, &state);
    struct fsm *loaded = load_dump_of(fsm, append_one_more);
    struct fsm_bytes saved;
    assert_int_equal(fsm_program_state(loaded, &saved), 1);
    assert_int_equal(saved.size, size);
    assert_memory_equal(saved.data, copy, size);
    free(copy);
    assert_entries(loaded, 0, " 1:one 2:two");
}

TEST(a_dump_has_entries_that_are_removed_meanwhile)
{
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    append("first", false);
    struct hive_buffer dump = {0};
    fsm_dump_begin(fsm);
    append_many(false);
    assert_true(fsm_entries_removed(fsm) > 1);
    while (fsm_dump_next(fsm, &dump, 1000))
        ;
    struct fsm *loaded = NULL;
    struct hive_error error = {{0}};
    struct fsm_loader *loader = fsm_load_begin(UINT64_MAX);
    fsm_load_feed(loader, dump.data, dump.size, &error);
    assert_int_equal(fsm_load_end(loader, &loaded, &error), 0);
    hive_buffer_finish(&dump);
    assert_entries(own(loaded), 0, " 1:first");
}
