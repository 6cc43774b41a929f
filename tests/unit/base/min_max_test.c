/* The MIN and MAX that hive/banned.h gives to every source file. */
#include <stdint.h>
#include <sys/param.h>

#include "lib/unit.h"

static int count_call(int *calls, int result)
{
    (*calls)++;
    return result;
}

TEST(each_argument_is_evaluated_once_also_in_nested_calls)
{
    int calls = 0;
    int result = MIN(MAX(count_call(&calls, 7), count_call(&calls, 3)), count_call(&calls, 9));
    assert_int_equal(result, 7);
    assert_int_equal(calls, 3);
}

TEST(the_result_has_the_wider_of_both_types)
{
    assert_true(MAX(0, INT64_MAX) == INT64_MAX);
    assert_true(MIN(1, 0.5) == 0.5);
}
