/* Checking histories for linearizability: short ones whose verdict is obvious. */
#include "hive/linearizable.h"

#include "lib/unit.h"

static struct hive_history history;

static uint64_t begin(enum hive_history_type type)
{
    return hive_history_invoke(&history, &(struct hive_history_op){.type = type},
                               (int64_t)history.order * 1000);
}

static uint64_t begin_if(enum hive_history_type type, enum hive_history_condition condition, uint64_t index)
{
    return hive_history_invoke(
        &history, &(struct hive_history_op){.type = type, .condition = condition, .condition_index = index},
        (int64_t)history.order * 1000);
}

static void end(uint64_t number, struct hive_history_op answer)
{
    hive_history_return(&history, number, &answer, (int64_t)history.order * 1000);
}

static void written(uint64_t number, uint64_t index, bool created)
{
    end(number, (struct hive_history_op){.outcome = HIVE_HISTORY_DONE, .index = index, .created = created});
}

static void failed(uint64_t number, enum hive_history_status status, uint64_t index)
{
    end(number, (struct hive_history_op){.outcome = HIVE_HISTORY_DONE, .status = status, .index = index});
}

static void returned(uint64_t number, uint64_t value, uint64_t index)
{
    end(number, (struct hive_history_op){.outcome = HIVE_HISTORY_DONE,
                                         .status = value ? HIVE_HISTORY_OK : HIVE_HISTORY_NOT_FOUND,
                                         .seen = value,
                                         .index = index});
}

static void lost(uint64_t number)
{
    end(number, (struct hive_history_op){.outcome = HIVE_HISTORY_UNKNOWN});
}

static uint64_t put(uint64_t index, bool created)
{
    uint64_t number = begin(HIVE_HISTORY_PUT);
    written(number, index, created);
    return number;
}

static void read_returns(uint64_t value, uint64_t index)
{
    returned(begin(HIVE_HISTORY_READ), value, index);
}

/* Checks the history, and begins a new one. */
static enum hive_linearizable_verdict check(void)
{
    struct hive_buffer why = {0};
    enum hive_linearizable_verdict verdict = hive_linearizable_check(&history, 0, &why);
    assert_int_equal(verdict == HIVE_LINEARIZABLE_YES, why.size == 0);
    hive_buffer_finish(&why);
    hive_history_finish(&history);
    return verdict;
}

TEST(sequential_operations)
{
    assert_int_equal(check(), HIVE_LINEARIZABLE_YES);
    read_returns(0, 0);
    uint64_t a = put(5, true), b = put(7, false);
    read_returns(b, 7);
    written(begin(HIVE_HISTORY_DELETE), 9, false);
    read_returns(0, 0);
    failed(begin(HIVE_HISTORY_DELETE), HIVE_HISTORY_NOT_FOUND, 0);
    assert_int_equal(check(), HIVE_LINEARIZABLE_YES);

    a = put(5, true);
    b = put(7, false);
    read_returns(a, 5); /* stale */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    a = put(5, true);
    read_returns(0, 0); /* the value is lost */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    put(5, true);
    put(4, false); /* indexes rise */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    put(5, true);
    put(7, true); /* the key exists */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    put(5, false); /* it does not */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    put(5, true);
    failed(begin(HIVE_HISTORY_DELETE), HIVE_HISTORY_NOT_FOUND, 0);
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    read_returns(1, 5); /* a value that was never written */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    put(0, true); /* a write without an index */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    a = put(5, true);
    read_returns(a, 6);
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    (void)b;
}

TEST(concurrent_operations_can_have_any_order)
{
    for (int case_number = 0; case_number < 4; case_number++) {
        uint64_t a = put(5, true), b = begin(HIVE_HISTORY_PUT), r = begin(HIVE_HISTORY_READ), s = 0;
        returned(r, case_number & 1 ? b : a, case_number & 1 ? 8 : 5);
        s = begin(HIVE_HISTORY_READ);
        returned(s, case_number & 2 ? b : a, case_number & 2 ? 8 : 5);
        written(b, 8, false);
        /* The second read began after the first one, so it cannot return an older value. */
        assert_int_equal(check(), case_number == 1 ? HIVE_LINEARIZABLE_NO : HIVE_LINEARIZABLE_YES);
    }
}

TEST(an_operation_with_an_unknown_outcome_is_applied_at_most_once_and_at_any_time)
{
    uint64_t a = put(5, true), b = begin(HIVE_HISTORY_PUT);
    lost(b);
    read_returns(a, 5);
    assert_int_equal(check(), HIVE_LINEARIZABLE_YES); /* never applied */

    a = put(5, true);
    b = begin(HIVE_HISTORY_PUT);
    lost(b);
    read_returns(a, 5);
    read_returns(b, 9);
    read_returns(b, 9);
    assert_int_equal(check(), HIVE_LINEARIZABLE_YES); /* applied late */

    a = put(5, true);
    b = begin(HIVE_HISTORY_PUT);
    lost(b);
    read_returns(b, 9);
    uint64_t c = put(11, false);
    read_returns(b, 9); /* applied twice */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);

    a = put(5, true);
    b = begin(HIVE_HISTORY_PUT);
    lost(b);
    read_returns(b, 9);
    c = put(11, false);
    read_returns(c, 11);
    read_returns(b, 12); /* the same, with another index */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);

    b = begin(HIVE_HISTORY_PUT);
    lost(b);
    read_returns(b, 9);
    read_returns(0, 0); /* nothing has deleted it */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);

    b = begin(HIVE_HISTORY_PUT);
    lost(b);
    read_returns(b, 9);
    lost(begin(HIVE_HISTORY_DELETE));
    read_returns(0, 0);
    put(12, true);
    assert_int_equal(check(), HIVE_LINEARIZABLE_YES);
    (void)a, (void)c;
}

/* A command that is repeated with its idempotency key is one operation. */
TEST(a_retry_that_was_applied_twice_is_detected)
{
    uint64_t a = put(5, true), b = begin(HIVE_HISTORY_PUT), c = put(9, false);
    written(b, 7, false);
    read_returns(b, 12); /* both attempts were applied, at 7 and at 12 */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);

    a = put(5, true);
    b = begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_INDEX, 5);
    failed(b, HIVE_HISTORY_CONFLICT, 7); /* a conflict with itself */
    read_returns(b, 7);
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    (void)a, (void)c;
}

TEST(a_refused_operation_has_no_effect)
{
    uint64_t a = put(5, true), b = begin(HIVE_HISTORY_PUT);
    end(b, (struct hive_history_op){.outcome = HIVE_HISTORY_REFUSED});
    read_returns(a, 5);
    assert_int_equal(check(), HIVE_LINEARIZABLE_YES);
    a = put(5, true);
    b = begin(HIVE_HISTORY_PUT);
    end(b, (struct hive_history_op){.outcome = HIVE_HISTORY_REFUSED});
    read_returns(b, 7);
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    b = begin(HIVE_HISTORY_PUT);
    failed(b, HIVE_HISTORY_REJECTED, 0);
    read_returns(b, 7);
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
}

TEST(conditions)
{
    written(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_ABSENT, 0), 5, true);
    failed(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_ABSENT, 0), HIVE_HISTORY_CONFLICT, 5);
    written(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_INDEX, 5), 6, false);
    failed(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_INDEX, 5), HIVE_HISTORY_CONFLICT, 6);
    written(begin_if(HIVE_HISTORY_DELETE, HIVE_HISTORY_IF_EXISTS, 0), 7, false);
    failed(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_EXISTS, 0), HIVE_HISTORY_CONFLICT, 0);
    assert_int_equal(check(), HIVE_LINEARIZABLE_YES);

    put(5, true);
    written(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_ABSENT, 0), 6, true);
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    put(5, true);
    put(6, false);
    written(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_INDEX, 5), 7, false); /* a lost update */
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    put(5, true);
    failed(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_INDEX, 5), HIVE_HISTORY_CONFLICT, 5);
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
    put(5, true);
    failed(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_INDEX, 4), HIVE_HISTORY_CONFLICT, 6);
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);

    /* Conflicts may return the index of a write with an unknown outcome. */
    put(5, true);
    lost(begin(HIVE_HISTORY_PUT));
    failed(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_INDEX, 5), HIVE_HISTORY_CONFLICT, 8);
    failed(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_INDEX, 5), HIVE_HISTORY_CONFLICT, 8);
    assert_int_equal(check(), HIVE_LINEARIZABLE_YES);
    put(5, true);
    lost(begin(HIVE_HISTORY_PUT));
    failed(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_INDEX, 5), HIVE_HISTORY_CONFLICT, 8);
    failed(begin_if(HIVE_HISTORY_PUT, HIVE_HISTORY_IF_INDEX, 5), HIVE_HISTORY_CONFLICT, 9);
    assert_int_equal(check(), HIVE_LINEARIZABLE_NO);
}

TEST(each_key_is_checked_separately)
{
    struct hive_buffer why = {0};
    uint64_t a =
        hive_history_invoke(&history, &(struct hive_history_op){.key = 3, .type = HIVE_HISTORY_PUT}, 0);
    written(a, 5, true);
    returned(hive_history_invoke(&history, &(struct hive_history_op){.key = 3, .type = HIVE_HISTORY_READ}, 0),
             0, 0);
    read_returns(0, 0);
    assert_int_equal(hive_linearizable_check(&history, 0, &why), HIVE_LINEARIZABLE_YES);
    assert_int_equal(hive_linearizable_check(&history, 3, &why), HIVE_LINEARIZABLE_NO);
    assert_non_null(strstr(why.data, "read -> not found"));
    hive_buffer_finish(&why);
    hive_history_finish(&history);
}

static void stale(uint64_t number, uint64_t value, uint64_t index, int64_t age_ms, int64_t now_us)
{
    struct hive_history_op answer = {.outcome = HIVE_HISTORY_DONE,
                                     .status = value ? HIVE_HISTORY_OK : HIVE_HISTORY_NOT_FOUND,
                                     .seen = value,
                                     .index = index,
                                     .age_ms = age_ms};
    hive_history_return(&history, number, &answer, now_us);
}

/* There is a put at 0 to 1 s and a `second` write at 2 to 3 s. A stale read at 10 s returns this. */
static bool check_stale(uint64_t value, uint64_t index, int64_t age_ms, enum hive_history_type second)
{
    struct hive_buffer why = {0};
    struct hive_history_op write = {.type = HIVE_HISTORY_PUT},
                           done = {.outcome = HIVE_HISTORY_DONE, .index = 5};
    hive_history_return(&history, hive_history_invoke(&history, &write, 0), &done, 1000000);
    write.type = second;
    done.index = 7;
    hive_history_return(&history, hive_history_invoke(&history, &write, 2000000), &done, 3000000);
    uint64_t read =
        hive_history_invoke(&history, &(struct hive_history_op){.type = HIVE_HISTORY_STALE_READ}, 10000000);
    stale(read, value, index, age_ms, 10001000);
    write.type = HIVE_HISTORY_PUT;
    done.index = 11;
    hive_history_return(&history, hive_history_invoke(&history, &write, 11000000), &done, 12000000);
    bool verdict = hive_linearizable_check_stale(&history, 0, 10, &why);
    assert_int_equal(verdict, why.size == 0);
    assert_int_equal(hive_linearizable_check(&history, 0, &why),
                     HIVE_LINEARIZABLE_NO); /* no put has created the key */
    hive_buffer_finish(&why);
    hive_history_finish(&history);
    return verdict;
}

TEST(stale_reads_are_not_older_than_reported)
{
    assert_true(check_stale(2, 7, 0, HIVE_HISTORY_PUT));
    assert_true(check_stale(1, 5, -1, HIVE_HISTORY_PUT)); /* unknown */
    assert_true(check_stale(1, 5, 8000, HIVE_HISTORY_PUT));
    assert_true(check_stale(1, 5, 6940, HIVE_HISTORY_PUT)); /* the clock may be slow */
    assert_false(check_stale(1, 5, 6900, HIVE_HISTORY_PUT));
    assert_false(check_stale(0, 0, 8000, HIVE_HISTORY_PUT)); /* the first value existed at 2 s */
    assert_true(check_stale(0, 0, 10000, HIVE_HISTORY_PUT));
    assert_true(check_stale(0, 0, 100, HIVE_HISTORY_DELETE));
    assert_true(check_stale(0, 0, 8000, HIVE_HISTORY_DELETE));
    assert_false(check_stale(4, 11, 100, HIVE_HISTORY_PUT)); /* a later value */
    assert_false(check_stale(2, 8, 100, HIVE_HISTORY_PUT));
    assert_false(check_stale(3, 8, 100, HIVE_HISTORY_PUT)); /* the number of a read */
    assert_false(check_stale(9, 8, 100, HIVE_HISTORY_PUT));
}
