/* Which signals are a second request to stop, in virtual time. */
#include "base/stop_signal.h"

#include "lib/unit.h"

#define START_MS 1000

TEST(a_signal_counts_again_only_after_the_window)
{
    for (int gap_ms = 0; gap_ms <= 300; gap_ms++) {
        struct stop_requests requests = {0};
        assert_false(stop_requests_add(&requests, SIGTERM, SI_USER, false, START_MS));
        assert_int_equal(stop_requests_add(&requests, SIGTERM, SI_USER, true, START_MS + gap_ms),
                         gap_ms >= 150);
    }
}

TEST(two_presses_of_the_key_count_at_any_pace)
{
    for (int gap_ms = 0; gap_ms <= 300; gap_ms++) {
        struct stop_requests requests = {0};
        assert_false(stop_requests_add(&requests, SIGINT, SI_KERNEL, false, START_MS));
        assert_true(stop_requests_add(&requests, SIGINT, SI_KERNEL, true, START_MS + gap_ms));
    }
}

TEST(one_press_and_its_copies_are_one_request_in_any_order)
{
    enum { SIGNALS = 4 };
    for (int key = 0; key < SIGNALS; key++) {
        struct stop_requests requests = {0};
        for (int i = 0; i < SIGNALS; i++) {
            int code = i == key ? SI_KERNEL : SI_USER;
            assert_false(stop_requests_add(&requests, SIGINT, code, i > 0, START_MS + 30 * i));
        }
        assert_true(stop_requests_add(&requests, SIGINT, SI_KERNEL, true, START_MS + 30 * SIGNALS));
    }
}

TEST(a_stream_of_signals_does_not_extend_the_window)
{
    struct stop_requests requests = {0};
    assert_false(stop_requests_add(&requests, SIGTERM, SI_USER, false, START_MS));
    assert_false(stop_requests_add(&requests, SIGTERM, SI_USER, true, START_MS + 100));
    assert_true(stop_requests_add(&requests, SIGTERM, SI_USER, true, START_MS + 200));
}

TEST(a_sigterm_from_hive_itself_never_counts)
{
    struct stop_requests requests = {0};
    assert_false(stop_requests_add(&requests, SIGTERM, SI_QUEUE, false, START_MS));
    assert_false(stop_requests_add(&requests, SIGTERM, SI_USER, true, START_MS + 1000));
    assert_false(stop_requests_add(&requests, SIGTERM, SI_QUEUE, true, START_MS + 2000));
    assert_true(stop_requests_add(&requests, SIGTERM, SI_USER, true, START_MS + 3000));
}

TEST(sigint_counts_during_a_stop_unless_it_was_sent_to_every_process)
{
    for (int gap_ms = 0; gap_ms <= 300; gap_ms++) {
        struct stop_requests requests = {0};
        assert_false(stop_requests_add(&requests, SIGTERM, SI_QUEUE, false, START_MS));
        struct stop_requests copy = requests;
        assert_int_equal(stop_requests_add(&requests, SIGINT, SI_USER, true, START_MS + gap_ms),
                         gap_ms >= 150);
        assert_true(stop_requests_add(&copy, SIGINT, SI_KERNEL, true, START_MS + gap_ms));
    }
}

TEST(a_second_request_that_hive_passes_on_counts_within_the_window)
{
    struct stop_requests requests = {0};
    assert_false(stop_requests_add(&requests, SIGINT, SI_USER, false, START_MS));
    assert_true(stop_requests_add(&requests, SIGINT, SI_QUEUE, true, START_MS + 1));
}
