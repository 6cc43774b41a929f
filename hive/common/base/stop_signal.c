/* The si_code of a signal is SI_KERNEL from a terminal, SI_QUEUE from Hive, and SI_USER from kill(). */
#include "base/stop_signal.h"

#include <signal.h>
#include <stdatomic.h>

#include "base/process.h"
#include "hive/clock.h"

int stop_signal_send(struct hive_process process)
{
    return process_queue_signal(process, SIGTERM, 0);
}

int stop_signal_send_second(struct hive_process process)
{
    return process_queue_signal(process, SIGINT, 0);
}

bool stop_requests_add(struct stop_requests *requests, int number, int code, bool is_stopping, int64_t now_ms)
{
    if (code == SI_QUEUE) {
        requests->own_until_ms = now_ms + STOP_SIGNAL_WINDOW_MS;
        return number == SIGINT;
    }
    bool is_key = number == SIGINT && code == SI_KERNEL;
    if (now_ms < requests->user_until_ms && !(is_key && requests->has_key)) {
        requests->has_key |= is_key; /* a wrapper's copy can overtake the key */
        return false;
    }
    bool was_requested = requests->user_until_ms != 0;
    bool is_with_own = !is_key && now_ms < requests->own_until_ms; /* as after SIGINT to every process */
    requests->user_until_ms = now_ms + STOP_SIGNAL_WINDOW_MS;
    requests->has_key = is_key;
    return was_requested || (is_stopping && number == SIGINT && !is_with_own);
}

bool stop_signal_record_at(int number, int code, bool is_stopping, int64_t arrived_ms)
{
    static struct stop_requests requests;
    static atomic_flag is_busy = ATOMIC_FLAG_INIT;
    if (atomic_flag_test_and_set(&is_busy))
        return false; /* another handler is recording a signal, so both belong to one request */
    bool is_second = stop_requests_add(&requests, number, code, is_stopping, arrived_ms);
    atomic_flag_clear(&is_busy);
    return is_second;
}

bool stop_signal_record(int number, int code, bool is_stopping)
{
    return stop_signal_record_at(number, code, is_stopping, hive_clock_monotonic_ms());
}

static void (*request_handler)(int number);

static void take_signal(int number, siginfo_t *info, void *context)
{
    (void)context;
    request_handler(number);
    if (stop_signal_record(number, info->si_code, false)) {
        signal(number, SIG_DFL);
        raise(number);
    }
}

void stop_signal_catch(int number, void (*handler)(int number))
{
    request_handler = handler;
    sigaction(number, &(struct sigaction){.sa_sigaction = take_signal, .sa_flags = SA_SIGINFO}, NULL);
}
