/* Decides what the holder of a lock does with its COMMAND, from the time that is left of the lease and the
 * signals that have arrived. The functions do no I/O. */
#ifndef CLI_LOCK_RULES_H
#define CLI_LOCK_RULES_H

#include <stdbool.h>
#include <stdint.h>

/* The stages of holding a lock. A lock that is lost stays lost, so the stage never goes back. */
enum lock_stage {
    LOCK_HELD,
    LOCK_DONE,        /* COMMAND has ended in time, even if a renewal got no answer */
    LOCK_TERMINATING, /* the lock is lost or about to be: COMMAND gets SIGTERM */
    LOCK_KILLING,     /* the next holder may begin in a moment: COMMAND gets SIGKILL */
};

struct lock_situation {
    int64_t ttl_ms, left_ms;
    bool is_lost, has_command_ended;
};

enum lock_stage lock_stage_of(struct lock_situation situation);

/* Returns the most time that a holder may count as left of its lease, once the cluster has answered that the
 * lock is lost. This bounds the time until COMMAND is killed. */
int64_t lock_left_after_loss_ms(int64_t ttl_ms);

/* The signals that have arrived while COMMAND ran. */
struct lock_signals {
    bool is_any, is_interrupted, is_cancelled, is_terminated;
    bool have_all_sigterm; /* the whole process group has got SIGTERM, which must not be repeated */
};

/* Records that signal `number` has arrived. `has_group_got_it` is true if the processes of COMMAND have
 * received the signal, too. */
void lock_signals_add(struct lock_signals *signals, int number, bool has_group_got_it);

/* What becomes of the processes that COMMAND leaves behind. The next holder must not begin while those of an
 * interrupted COMMAND still run, and a shell can end without ending its programs. */
enum lock_rest { LOCK_REST_STAYS, LOCK_REST_TERMINATED, LOCK_REST_AWAITED, LOCK_REST_KILLED };

/* Decides what to do with the processes that are left after COMMAND has ended. `status` is the status of
 * COMMAND from waitpid(). */
enum lock_rest lock_rest_of(const struct lock_signals *signals, bool is_lost, int status);

#endif
