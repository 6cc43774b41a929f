/* Transactions: all operations of one list are applied, or nothing is. */
#include "unit/state/fixture.h"

enum { TTL_MS = 5000 };

/* Lists for the next transaction: its comparisons, and the operations if they hold or not. */
static struct hive_buffer compare, success, failure;

static int64_t now_ms;

static void begin_with_txn(void)
{
    begin();
    now_ms = 1000;
    fsm_set_format(fsm, FSM_FORMAT);
    hive_buffer_clear(&compare);
    hive_buffer_clear(&success);
    hive_buffer_clear(&failure);
}

static void add(struct hive_buffer *list, enum fsm_command_type type, const char *key, const char *value)
{
    fsm_list_add(list, &(struct fsm_command){.type = type, .key = bytes_of(key), .value = bytes_of(value)});
}

static void require(const char *key, enum fsm_condition condition, uint64_t index, const char *value)
{
    fsm_list_add(&compare, &(struct fsm_command){.type = FSM_KV_COMPARE,
                                                 .key = bytes_of(key),
                                                 .value = bytes_of(value),
                                                 .condition = condition,
                                                 .condition_index = index});
}

static void append_step(const struct fsm_txn_step *step, void *context)
{
    struct hive_buffer *text = context;
    hive_buffer_format(text, "%.*s@%d", (int)step->command.key.size, step->command.key.data,
                       (int)step->index);
    if (step->command.type == FSM_KV_GET)
        hive_buffer_format(text, "=%.*s", (int)step->value.size, step->value.data ? step->value.data : "");
    hive_buffer_append_text(text, " ");
}

/* Applies the transaction with this idempotency key ("": none), clears the lists, and checks what its steps
 * have found, as "KEY@INDEX KEY@INDEX=VALUE …". */
static struct fsm_result commit(const char *name, const char *expected)
{
    struct hive_buffer text = {0};
    struct fsm_command txn = {.type = FSM_TXN,
                              .time_ms = now_ms,
                              .compare = {compare.data, compare.size},
                              .success = {success.data, success.size},
                              .failure = {failure.data, failure.size},
                              .idempotency_key = bytes_of(name)};
    struct fsm_result result = apply(txn);
    hive_buffer_append_text(&text, "");
    assert_true(fsm_txn_each(&txn, &result, append_step, &text) || result.status != FSM_OK);
    assert_string_equal(text.data, expected);
    hive_buffer_finish(&text);
    hive_buffer_clear(&compare);
    hive_buffer_clear(&success);
    hive_buffer_clear(&failure);
    return result;
}

static struct fsm_kv entry_of(const char *key)
{
    struct fsm_kv entry = {0};
    fsm_kv_get(fsm, bytes_of(key), &entry);
    return entry;
}

TEST(operations_are_applied_at_one_index_and_read_what_was_before)
{
    begin_with_txn();
    put("a", "1");
    put("b", "2");
    add(&success, FSM_KV_PUT, "a", "3");
    add(&success, FSM_KV_GET, "a", "");
    add(&success, FSM_KV_DELETE, "b", "");
    add(&success, FSM_KV_DELETE, "none", "");
    add(&success, FSM_KV_PUT, "c", "4");
    add(&failure, FSM_KV_PUT, "d", "5");
    struct fsm_result result = commit("", "a@1 a@1=1 b@2 none@0 c@0 ");
    assert_int_equal(result.status, FSM_OK);
    assert_int_equal(result.unmet, 0);
    assert_int_equal(result.index, 3);
    assert_memory_equal(entry_of("a").value.data, "3", 1);
    assert_int_equal(entry_of("a").modified_index, 3);
    assert_int_equal(entry_of("c").created_index, 3);
    assert_int_equal(fsm_kv_count(fsm), 2);
}

TEST(the_other_operations_are_applied_unless_all_comparisons_hold)
{
    static const struct {
        const char *key;
        enum fsm_condition condition;
        uint64_t index;
        const char *value;
        bool holds;
    } cases[] = {
        {"a", FSM_IF_VALUE, 0, "1", true},   {"a", FSM_IF_VALUE, 0, "12", false},
        {"no", FSM_IF_VALUE, 0, "", false},  {"a", FSM_IF_INDEX, 1, "", true},
        {"a", FSM_IF_INDEX, 2, "", false},   {"a", FSM_IF_EXISTS, 0, "", true},
        {"no", FSM_IF_EXISTS, 0, "", false}, {"no", FSM_IF_ABSENT, 0, "", true},
        {"a", FSM_IF_ABSENT, 0, "", false},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        char expected[32] = "yes@0 ";
        begin_with_txn();
        put("a", "1");
        require("a", FSM_IF_EXISTS, 0, "");
        require(cases[i].key, cases[i].condition, cases[i].index, cases[i].value);
        add(&success, FSM_KV_PUT, "yes", "");
        add(&failure, FSM_KV_PUT, "else", "");
        if (!cases[i].holds)
            snprintf(expected, sizeof expected, "%s@%d else@0 ", cases[i].key, *cases[i].key == 'a');
        assert_int_equal(commit("", expected).unmet, cases[i].holds ? 0 : 2);
        assert_int_equal(entry_of("yes").modified_index, cases[i].holds ? 2 : 0);
        assert_int_equal(entry_of("else").modified_index, cases[i].holds ? 0 : 2);
    }
}

static void add_leased(const char *key, uint64_t lease)
{
    fsm_list_add(&success,
                 &(struct fsm_command){
                     .type = FSM_KV_PUT_LEASED, .key = bytes_of(key), .lease = lease, .ttl_ms = TTL_MS});
}

TEST(nothing_is_changed_if_one_operation_is_impossible)
{
    struct fsm_lease lease;
    begin_with_txn();
    add(&success, FSM_KV_PUT, "a", "1");
    add_leased("b", 0);
    add_leased("c", 99);
    assert_int_equal(commit("", "").status, FSM_NOT_FOUND);
    assert_int_equal(fsm_kv_count(fsm), 0);
    assert_false(fsm_lease_get(fsm, 1, &lease));
}

TEST(the_values_that_a_transaction_reads_are_limited)
{
    begin_with_txn();
    char *zeros = hive_calloc(1, HIVE_VALUE_BYTES);
    struct fsm_command large = {.type = FSM_KV_PUT, .key = bytes_of("a"), .value = {zeros, HIVE_VALUE_BYTES}};
    apply(large);
    large.key = bytes_of("b");
    apply(large);
    free(zeros);
    for (int count = 1; count <= 2; count++) {
        add(&success, FSM_KV_PUT, count == 1 ? "c" : "d", "1");
        add(&success, FSM_KV_GET, "a", "");
        if (count == 2)
            add(&success, FSM_KV_GET, "b", "");
        struct fsm_result result = commit("", count == 1 ? "c@0 a@1= " : "");
        assert_int_equal(result.status, count == 1 ? FSM_OK : FSM_FULL);
        assert_true(result.read_bytes > HIVE_VALUE_BYTES); /* both have cost that */
        assert_int_equal(result.steps, count + 1);
    }
    assert_int_equal(entry_of("d").modified_index, 0);
}

TEST(new_keys_share_a_lease)
{
    struct fsm_lease lease;
    begin_with_txn();
    add_leased("a", 0);
    add_leased("b", 0);
    assert_int_equal(commit("", "a@0 b@0 ").status, FSM_OK);
    assert_true(fsm_lease_get(fsm, 1, &lease));
    assert_int_equal(lease.key_count, 2);
    assert_int_equal(entry_of("b").lease, 1);
    fsm = copy_of(fsm); /* a dump has it, too */
    assert_true(fsm_lease_get(fsm, 1, &lease) && lease.key_count == 2);
}

TEST(rule_15_a_repeated_transaction_has_the_first_answer_also_after_a_snapshot)
{
    begin_with_txn();
    put("a", "1");
    for (int i = 0; i < 3; i++) {
        add(&success, FSM_KV_GET, "a", "");
        add(&success, FSM_KV_PUT, "a", "2");
        assert_int_equal(commit("once", "a@1=1 a@1 ").replayed, i > 0);
        assert_int_equal(entry_of("a").modified_index, 2);
        fsm = copy_of(fsm);
    }
}

TEST(rule_15_a_transaction_that_has_changed_nothing_is_not_applied_later)
{
    begin_with_txn();
    for (int i = 0; i < 2; i++) {
        require("a", FSM_IF_EXISTS, 0, "");
        add(&success, FSM_KV_PUT, "b", "1");
        struct fsm_result result = commit("once", "a@0 ");
        assert_int_equal(result.unmet, 1);
        assert_int_equal(result.replayed, i > 0);
        put("a", "1"); /* now the comparison holds */
    }
    assert_int_equal(entry_of("b").modified_index, 0);
}

/* Each result has a value of 1 MiB. */
static enum fsm_status read_large(int number)
{
    char name[16];
    snprintf(name, sizeof name, "read-%d", number);
    add(&success, FSM_KV_GET, "large", "");
    struct fsm_result result = apply((struct fsm_command){.type = FSM_TXN,
                                                          .time_ms = now_ms,
                                                          .success = {success.data, success.size},
                                                          .idempotency_key = bytes_of(name)});
    hive_buffer_clear(&success);
    return result.status;
}

TEST(results_with_large_values_are_kept_for_a_minute_at_least)
{
    begin_with_txn();
    char *zeros = hive_calloc(1, HIVE_VALUE_BYTES);
    apply((struct fsm_command){
        .type = FSM_KV_PUT, .time_ms = now_ms, .key = bytes_of("large"), .value = {zeros, HIVE_VALUE_BYTES}});
    free(zeros);
    for (int i = 0; i < 1000; i++) { /* they are removed before the large ones */
        char key[16];
        snprintf(key, sizeof key, "small-%d", i);
        apply((struct fsm_command){.type = FSM_KV_PUT,
                                   .time_ms = now_ms,
                                   .key = bytes_of("small"),
                                   .idempotency_key = bytes_of(key)});
    }
    int count = 0;
    while (read_large(count) == FSM_OK)
        count++;
    assert_in_range(count, HIVE_SESSIONS_BYTES / HIVE_VALUE_BYTES - 1,
                    HIVE_SESSIONS_BYTES / HIVE_VALUE_BYTES + 1);
    assert_int_equal(apply((struct fsm_command){.type = FSM_KV_PUT,
                                                .time_ms = now_ms,
                                                .key = bytes_of("other"),
                                                .idempotency_key = bytes_of("other")})
                         .status,
                     FSM_OK);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(read_large(count), FSM_FULL);
        now_ms += HIVE_SESSION_STEP_MS;
    }
    assert_int_equal(read_large(count), FSM_OK);
}

static bool is_valid(const struct hive_buffer *list, bool is_comparison)
{
    return fsm_list_is_valid((struct fsm_bytes){list->data, list->size}, is_comparison);
}

TEST(lists_are_checked)
{
    struct hive_buffer list = {0};
    for (int i = 0; i < HIVE_TXN_STEPS; i++)
        add(&list, FSM_KV_GET, "a", "");
    assert_true(is_valid(&list, false));
    assert_false(is_valid(&list, true));
    add(&list, FSM_KV_GET, "a", "");
    assert_false(is_valid(&list, false)); /* too many */

    hive_buffer_clear(&list);
    add(&list, FSM_KV_PUT, "a", "");
    add(&list, FSM_KV_GET, "a", "");
    assert_true(is_valid(&list, false));
    add(&list, FSM_KV_DELETE, "a", "");
    assert_false(is_valid(&list, false)); /* twice */

    hive_buffer_clear(&list);
    fsm_list_add(&list, &(struct fsm_command){.type = FSM_TXN});
    assert_false(is_valid(&list, false));
    hive_buffer_clear(&list);
    fsm_list_add(&list,
                 &(struct fsm_command){.type = FSM_KV_PUT, .key = bytes_of("a"), .condition = FSM_IF_EXISTS});
    assert_false(is_valid(&list, false));
    hive_buffer_finish(&list);
}
