/* COMMAND gets SIGTERM when a third of the lease is left, and SIGKILL when a sixth is left. */
#include "cli/keys/lock_rules.h"

#include <signal.h>
#include <sys/wait.h>

#define OVERLAP_MS 2000 /* from SIGTERM to SIGKILL at most, if the next holder may have begun */

enum lock_stage lock_stage_of(struct lock_situation situation)
{
    int64_t margin_ms = situation.ttl_ms / 6;
    if (!situation.is_lost && situation.left_ms > 0 && situation.has_command_ended)
        return LOCK_DONE;
    if (!situation.is_lost && situation.left_ms > 2 * margin_ms)
        return LOCK_HELD;
    return situation.left_ms > margin_ms ? LOCK_TERMINATING : LOCK_KILLING;
}

int64_t lock_left_after_loss_ms(int64_t ttl_ms)
{
    return OVERLAP_MS + ttl_ms / 6;
}

void lock_signals_add(struct lock_signals *signals, int number, bool has_group_got_it)
{
    signals->is_any |= number != SIGCHLD;
    signals->is_interrupted |= number == SIGINT || number == SIGHUP || number == SIGQUIT;
    signals->is_cancelled |= number == SIGINT || number == SIGQUIT; /* SIGHUP often means "reload" */
    signals->is_terminated |= number == SIGTERM;
    signals->have_all_sigterm |= number == SIGTERM && has_group_got_it;
}

enum lock_rest lock_rest_of(const struct lock_signals *signals, bool is_lost, int status)
{
    if (is_lost)
        return LOCK_REST_KILLED;
    /* A trap may have called exit. After SIGUSR1 and the like, COMMAND can still succeed. */
    bool was_interrupted = signals->is_interrupted || (signals->is_any && status != 0);
    if (!signals->is_terminated && !was_interrupted && !WIFSIGNALED(status))
        return LOCK_REST_STAYS;
    return signals->have_all_sigterm ? LOCK_REST_AWAITED : LOCK_REST_TERMINATED;
}
