/* hive lock and hive elect: run a program while holding a key that only one can have.
 *
 * The key goes with a lease, which this program renews. If it cannot, because it is cut off from the cluster,
 * it ends COMMAND before the lease is over by its own clock, which started before the lease did. The index of
 * the key is the fencing number: each later holder has a higher one. Waiters ask for the key in the
 * order of lock_queue.h. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "base/lock_keys.h"
#include "cli/cli.h"
#include "cli/keys/key_watch.h"
#include "cli/keys/lock_queue.h"
#include "cli/keys/lock_rules.h"
#include "hive/clock.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/random.h"

/* The exit status if COMMAND was ended because the lock was lost. */
#define EXIT_LOST 125

#define TTL_MS           10000
#define POLL_MAX_MS      500  /* until a released lock is noticed without a watch */
#define WATCHING_WAITERS 16   /* a queen has few places for watches, so those further back only poll */
#define QUEUE_CALL_MS    5000 /* enough for a read in the slowest motion */
#define REST_POLL_MS     20
#define UNKILLABLE_MS    (25 * REST_POLL_MS)
#define FIRST_CALL_MS    2000 /* see call_ms */

static int64_t at_most(int64_t ms, int64_t most_ms)
{
    return ms < most_ms ? ms : most_ms;
}

struct lock {
    struct cli cli;
    int64_t ttl_ms;
    bool is_election;
    bool is_try, is_limited; /* it waits for the lock for no longer than --timeout */
    char *key, *path;        /* the same, as the user writes it and in a URL */
    /* The idempotency key of the request for it, until that is answered; and when that was sent first. */
    char request[HIVE_IDEMPOTENCY_KEY_BYTES];
    int64_t asked_ms;
    /* That request may have been applied. */
    bool is_in_doubt;
    /* The limit of a call, which must not delay COMMAND or the end of this program for long. It grows if the
     * cluster may only be slow. */
    int64_t call_ms;
    uint64_t fence;
    /* The lease lasts at least until then, and goes on while the machine sleeps: see hive_clock_boot_ms. */
    int64_t ends_at_ms;
    /* Renewals go to the leader instead of the first queen that answers. This changes after each failure:
     * that queen may not reach the leader, or this program may not. */
    bool renews_at_leader;
    struct lock_queue queue;
    sigset_t signals;
    /* COMMAND was asked to end, so it is not started again. */
    bool is_terminated;
};

/* clang-format off */
#define LOCK_OPTIONS \
    {"ttl", 't', HIVE_OPTION_MS, CLI_AT(lock, ttl_ms), .argument = "TIME", \
     .help = "How long it stays taken if this machine fails (10s)", \
     .min = 500, .max = HIVE_LEASE_MAX_S * INT64_C(1000)}, \
    {"try", 'n', HIVE_OPTION_FLAG, CLI_AT(lock, is_try), \
     .help = "Do not wait: exit with status 6 if somebody else has it"}
/* clang-format on */

const struct hive_option cli_lock_options[] = {LOCK_OPTIONS, CLI_OPTIONS};
const struct hive_option cli_elect_options[] = {LOCK_OPTIONS, CLI_OPTIONS};

/* ---- the key ---- */

static void allow_longer_calls(struct lock *lock)
{
    lock->call_ms = at_most(2 * lock->call_ms, CLI_TIMEOUT_MS);
}

/* Like hive_call. The queen that answers is tried first the next time: the search for it counts against the
 * lease, and takes long if others are down. */
static enum hive_exit call_cluster(struct lock *lock, const struct hive_call *call,
                                   struct hive_answer *answer, struct hive_error *error)
{
    enum hive_exit exit_status = hive_call(&lock->cli.target, call, answer, error);
    if (exit_status == HIVE_EXIT_OK || exit_status == HIVE_EXIT_CONFLICT ||
        exit_status == HIVE_EXIT_NOT_FOUND)
        hive_target_prefer(&lock->cli.target, answer->from);
    if (exit_status == HIVE_EXIT_UNKNOWN)
        allow_longer_calls(lock);
    return exit_status;
}

/* CONFLICT: somebody else has it. */
static enum hive_exit take(struct lock *lock, struct hive_error *error)
{
    const char *holder = lock->queue.process;
    char *path = hive_format("%s?ttl_s=%.3f", lock->path, (double)lock->ttl_ms / 1000);
    const char *headers[] = {"If-None-Match: *", NULL};
    struct hive_answer answer = {0};
    if (!lock->is_in_doubt) {
        snprintf(lock->request, sizeof lock->request, "lock-%016" PRIx64 "%016" PRIx64, hive_random(),
                 hive_random());
        lock->asked_ms = hive_clock_boot_ms();
    }
    const struct hive_call call = {
        .method = "PUT",
        .path = path,
        .headers = headers,
        .body = holder,
        .body_bytes = strlen(holder),
        .timeout_ms = at_most(lock->cli.timeout_ms, lock->call_ms),
        .is_keyed = true,
        .key = lock->request,
    };
    enum hive_exit exit_status = call_cluster(lock, &call, &answer, error);
    if (exit_status == HIVE_EXIT_OK) {
        lock->fence = cli_etag_index(&answer);
        lock->ends_at_ms = lock->asked_ms + lock->ttl_ms;
    }
    if (exit_status != HIVE_EXIT_UNAVAILABLE && exit_status != HIVE_EXIT_UNKNOWN)
        lock->request[0] = '\0';
    lock->is_in_doubt = *lock->request && (lock->is_in_doubt || exit_status == HIVE_EXIT_UNKNOWN);
    hive_answer_finish(&answer);
    free(path);
    return exit_status;
}

static bool is_taken(struct lock *lock)
{
    struct hive_answer answer = {0};
    const struct hive_call call = {
        .method = "GET", .path = lock->path, .timeout_ms = lock->call_ms, .is_idempotent = true};
    enum hive_exit exit_status = call_cluster(lock, &call, &answer, NULL);
    hive_answer_finish(&answer);
    return exit_status == HIVE_EXIT_OK;
}

/* Takes the key unless others have waited for longer; with CONFLICT, this program has a place behind them.
 * `last` is the result of the attempt before. `is_final`: it will not wait, so only the key counts. */
static enum hive_exit attempt(struct lock *lock, enum hive_exit last, bool is_final, struct hive_error *error)
{
    struct lock_queue *queue = &lock->queue;
    int64_t call_ms = at_most(lock->cli.timeout_ms, QUEUE_CALL_MS);
    if (lock->is_in_doubt)
        return take(lock, error);
    if (is_final) /* with a fence, it has had the key and lost it, probably to a rival */
        return lock->fence && is_taken(lock) ? HIVE_EXIT_CONFLICT : take(lock, error);
    enum hive_exit exit_status = lock_queue_read(queue, call_ms, error);
    if (exit_status != HIVE_EXIT_OK)
        return exit_status;
    /* A refused write costs an entry of the log, and a read does not. */
    bool must_wait = queue->ahead || (last == HIVE_EXIT_CONFLICT && is_taken(lock));
    exit_status = must_wait ? HIVE_EXIT_CONFLICT : take(lock, error);
    if (exit_status == HIVE_EXIT_CONFLICT)
        lock_queue_stay(queue, call_ms);
    return exit_status;
}

/* Waits until the next attempt may succeed, or the ticket needs a renewal. */
static void await_turn(const struct lock *lock, struct key_watch *watch, int64_t wait_ms)
{
    const struct lock_queue *queue = &lock->queue;
    const char *key = queue->ahead ? queue->predecessor : lock->key;
    key_watch_choose(watch, queue->has_joined && queue->ahead < WATCHING_WAITERS ? key : "", queue->index);
    key_watch_wait(watch, at_most(wait_ms, queue->ttl_ms / 6));
}

/* Waits for a signal to end, and returns it, or a negative number. */
static int await_signal(const struct lock *lock, int64_t wait_ms)
{
    const struct timespec wait = {.tv_sec = wait_ms / 1000, .tv_nsec = wait_ms % 1000 * 1000000};
    sigset_t ends = lock->signals;
    sigdelset(&ends, SIGCHLD);
    child_reap_orphans(); /* what an earlier COMMAND, or the caller's shell, has left behind */
    return sigtimedwait(&ends, NULL, &wait);
}

static bool release(const struct lock *lock);

/* It has been taken, and lasts long enough to begin. An answer can come so late that the lease is over. */
static bool is_held(const struct lock *lock, enum hive_exit exit_status)
{
    return exit_status == HIVE_EXIT_OK && hive_clock_boot_ms() < lock->ends_at_ms - lock->ttl_ms / 2;
}

/* The cluster cannot be reached. `error` is that of the last attempt. */
static int give_up(const struct lock *lock, int64_t waited_ms, const struct hive_error *error)
{
    double waited_s = (double)waited_ms / 1000;
    if (!lock->is_in_doubt)
        return (int)cli_fail(HIVE_EXIT_UNAVAILABLE, "gave up after %.1f s; the last attempt: %s", waited_s,
                             error->message);
    return (int)cli_fail(HIVE_EXIT_UNKNOWN,
                         "gave up after %.1f s without running the command. No queen confirmed the request, "
                         "so %s may stay taken for --ttl once the cluster is back; see 'hive status'",
                         waited_s, lock->key);
}

/* After this many, a wait without a limit reports that answers come too late. */
#define LATE_ANSWERS 3

/* Waits until the key is free, and takes it. Elections and programs that wait already go on for as long as
 * the cluster cannot be reached; others only for --timeout, and so do all whose user gave one. */
static int acquire(struct lock *lock, struct key_watch *watch, bool is_patient)
{
    struct hive_error error = {{0}};
    int64_t begun_ms = hive_clock_boot_ms(), give_up_ms = begun_ms + lock->cli.timeout_ms;
    int late_answers = 0;
    bool is_final = lock->is_try;
    enum hive_exit exit_status = attempt(lock, HIVE_EXIT_OK, is_final, &error);
    for (int pause_ms = 0; !is_held(lock, exit_status); pause_ms = cli_longer_pause(pause_ms)) {
        bool is_away = exit_status == HIVE_EXIT_UNAVAILABLE || exit_status == HIVE_EXIT_UNKNOWN;
        if (exit_status == HIVE_EXIT_CONFLICT && is_final)
            return (int)cli_fail(exit_status, "somebody else has it: 'hive get %s' shows who", lock->key);
        if (exit_status == HIVE_EXIT_OK) {
            release(lock);
            if (!is_patient && hive_clock_boot_ms() >= give_up_ms)
                return (int)cli_fail(
                    HIVE_EXIT_UNAVAILABLE,
                    "the cluster takes more than half of --ttl to answer: choose a longer one");
            if (is_patient && ++late_answers == LATE_ANSWERS)
                cli_notice("the cluster takes more than half of --ttl to answer; trying again");
        } else if (is_away && !is_patient && hive_clock_boot_ms() >= give_up_ms)
            return give_up(lock, hive_clock_boot_ms() - begun_ms, &error);
        else if (!is_away && exit_status != HIVE_EXIT_CONFLICT)
            return (int)cli_fail(exit_status, "%s", error.message);
        else if (is_away && is_patient && !pause_ms)
            cli_notice("trying again until there is an answer: %s", error.message);
        is_patient |= exit_status == HIVE_EXIT_CONFLICT && !lock->is_limited;
        await_turn(lock, watch,
                   at_most(pause_ms, lock->is_limited ? give_up_ms - hive_clock_boot_ms() : POLL_MAX_MS));
        int signal_number = await_signal(lock, 0);
        if (signal_number > 0)
            return cli_ended_by(signal_number);
        is_final |= lock->is_limited && hive_clock_boot_ms() >= give_up_ms;
        exit_status = attempt(lock, exit_status, is_final, &error);
    }
    int signal_number = await_signal(lock, 0); /* it has arrived during the last request */
    if (signal_number <= 0)
        return HIVE_EXIT_OK;
    release(lock);
    return cli_ended_by(signal_number);
}

/* False: the lease has ended. If there is no answer, it is renewed later. */
static bool renew(struct lock *lock)
{
    char *path = hive_format("/leases/%" PRIu64 "/renew", lock->fence);
    struct hive_answer answer = {0};
    int64_t began_ms = hive_clock_boot_ms();
    const struct hive_call call = {.method = "POST",
                                   .path = path,
                                   .timeout_ms = at_most(lock->ttl_ms / 6, lock->call_ms),
                                   .is_idempotent = true,
                                   .is_for_leader = lock->renews_at_leader};
    enum hive_exit exit_status = call_cluster(lock, &call, &answer, NULL);
    if (exit_status == HIVE_EXIT_OK)
        lock->ends_at_ms = began_ms + lock->ttl_ms;
    else
        lock->renews_at_leader = !lock->renews_at_leader;
    if (exit_status == HIVE_EXIT_UNAVAILABLE)
        allow_longer_calls(lock);
    hive_answer_finish(&answer);
    free(path);
    return exit_status != HIVE_EXIT_NOT_FOUND;
}

/* False: the key was deleted or replaced. Its lease outlives that if COMMAND has given it to other keys. */
static bool has_key(struct lock *lock)
{
    char *path = cli_path("/kv?values=0&limit=1&prefix=", lock->key, "");
    const struct hive_call call = {.method = "GET",
                                   .path = path,
                                   .timeout_ms = at_most(lock->ttl_ms / 6, lock->call_ms),
                                   .is_idempotent = true};
    struct hive_answer answer = {0};
    struct hive_buffer key = {0};
    int64_t lease = 0;
    cJSON *page = call_cluster(lock, &call, &answer, NULL) == HIVE_EXIT_OK && answer.body.data
                      ? hive_json_parse_object(answer.body.data, answer.body.size, NULL)
                      : NULL;
    const cJSON *entries = cJSON_GetObjectItemCaseSensitive(page, "entries"),
                *first = cJSON_GetArrayItem(entries, 0);
    if (first && hive_json_bytes(first, "key", &key, NULL) == 0 && strcmp(key.data, lock->key) == 0)
        hive_json_int(first, "lease", 0, INT64_MAX, &lease, NULL);
    bool is_kept = !entries || (uint64_t)lease == lock->fence; /* without an answer, the lease decides */
    cJSON_Delete(page);
    hive_buffer_finish(&key);
    hive_answer_finish(&answer);
    free(path);
    return is_kept;
}

/* Renews the lease when that is due. False: the cluster has answered that the lock is lost. */
static bool keep(struct lock *lock, bool has_changed)
{
    int64_t ends_at_ms = lock->ends_at_ms;
    if (hive_clock_boot_ms() >= ends_at_ms - lock->ttl_ms * 2 / 3 && !renew(lock))
        return false;
    bool is_renewed = lock->ends_at_ms != ends_at_ms; /* the watch may not work, so check then, too */
    return !(has_changed || is_renewed) || has_key(lock);
}

/* Returns false if the key may still be taken. Then the lease ends by itself. */
static bool release(const struct lock *lock)
{
    bool is_released = false;
    char *lease = hive_format("/leases/%" PRIu64, lock->fence), condition[48];
    const char *headers[] = {condition, NULL};
    snprintf(condition, sizeof condition, "If-Match: \"%" PRIu64 "\"", lock->fence);
    struct hive_call calls[] = {{.method = "DELETE", .path = lock->path, .headers = headers},
                                {.method = "DELETE", .path = lease}};
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        struct hive_answer answer = {0};
        calls[i].timeout_ms = at_most(lock->ttl_ms / 2, lock->call_ms);
        calls[i].is_keyed = true;
        enum hive_exit exit_status = hive_call(&lock->cli.target, &calls[i], &answer, NULL);
        is_released |= exit_status == HIVE_EXIT_OK || exit_status == HIVE_EXIT_NOT_FOUND ||
                       exit_status == HIVE_EXIT_CONFLICT;
        hive_answer_finish(&answer);
    }
    free(lease);
    return is_released;
}

/* ---- the command ---- */

/* The processes that COMMAND has left get `first_signal`, unless it is 0, and later SIGKILL. */
static void end_rest(struct lock *lock, struct child *child, int first_signal)
{
    if (!child_is_left(child, false))
        return;
    child_signal(child, first_signal);
    renew(lock);
    int64_t kill_ms = lock->ends_at_ms - lock->ttl_ms / 3;
    while (child_is_left(child, hive_clock_boot_ms() >= kill_ms)) {
        /* What sudo has started cannot be killed, and keeps the lock. */
        if (hive_clock_boot_ms() >= lock->ends_at_ms - lock->ttl_ms / 3)
            renew(lock);
        poll(NULL, 0, REST_POLL_MS);
    }
}

/* After the loss of the lock: kills all processes of COMMAND. If that is not allowed, it waits, so that it
 * neither reports an end nor starts a second copy. */
static void kill_rest(struct lock *lock, struct child *child)
{
    for (int waited_ms = 0; child_is_left(child, true); waited_ms += REST_POLL_MS) {
        if (waited_ms == UNKILLABLE_MS)
            cli_fail(
                HIVE_EXIT_FAILED,
                "lost %s, but a process cannot be killed, and may run beside the next holder: if it needs "
                "sudo, put that before 'hive'",
                lock->key);
        if (await_signal(lock, waited_ms < UNKILLABLE_MS ? REST_POLL_MS : POLL_MAX_MS) > 0) {
            lock->is_terminated = true;
            return;
        }
    }
}

/* Renews the lease if that is due, and returns the stage that follows `last`. */
static enum lock_stage check_lease(struct lock *lock, enum lock_stage last, bool has_changed,
                                   struct child *running)
{
    struct lock_situation situation = {.ttl_ms = lock->ttl_ms, .is_lost = last != LOCK_HELD};
    if (!situation.is_lost && !keep(lock, has_changed)) {
        situation.is_lost = true;
        lock->ends_at_ms =
            at_most(lock->ends_at_ms, hive_clock_boot_ms() + lock_left_after_loss_ms(lock->ttl_ms));
    }
    situation.left_ms = lock->ends_at_ms - hive_clock_boot_ms();
    situation.has_command_ended = !situation.is_lost && running && child_has_ended(running);
    return lock_stage_of(situation);
}

/* Passes on one of the `blocked` signals if any is pending. True: it has suspended COMMAND and this program,
 * and only this program has been continued. The lease was not renewed meanwhile. */
static bool pass_signal(struct child *child, const sigset_t *blocked, struct lock_signals *arrived)
{
    siginfo_t signal;
    int number = sigtimedwait(blocked, &signal, &(struct timespec){0});
    if (number <= 0 || number == SIGCHLD)
        return false;
    if (number == SIGTSTP || number == SIGTTIN || number == SIGTTOU) {
        child_suspend(child, number);
        return true;
    }
    bool has_received = child_has_received(child, number, signal.si_code, signal.si_pid);
    lock_signals_add(arrived, number, has_received);
    if (!has_received && !child->has_ended)
        kill(child->process.pid, number);
    if (number == SIGTERM || number == SIGINT || number == SIGHUP || number == SIGQUIT)
        child_wake(child);
    return false;
}

/* Keeps the lock until COMMAND has ended. False: the lock was lost. */
static bool watch_command(struct lock *lock, struct child *child, struct lock_signals *arrived)
{
    enum lock_stage stage = LOCK_HELD;
    bool was_suspended = false, has_changed = false;
    sigset_t signals = lock->signals, before;
    sigaddset(&signals, SIGTSTP);
    sigaddset(&signals, SIGTTIN);
    sigaddset(&signals, SIGTTOU);
    sigprocmask(SIG_BLOCK, &signals, &before);
    struct key_watch *watch = key_watch_create(&lock->cli.target, &signals);
    key_watch_choose(watch, lock->key, lock->fence);
    /* After Ctrl-Z, the other processes of COMMAND must continue even if the first one has ended. */
    while (stage != LOCK_KILLING && (was_suspended || !child_has_ended(child))) {
        enum lock_stage last = stage;
        stage = check_lease(lock, last, has_changed, was_suspended ? NULL : child);
        if (stage == LOCK_DONE)
            break;
        if (stage != last) /* only once, as a second SIGTERM often means "at once" */
            child_signal(child, stage == LOCK_KILLING ? SIGKILL : SIGTERM);
        if (was_suspended) /* only now, since the lock may be lost */
            child_resume(child);
        has_changed = key_watch_wait(watch, at_most(lock->ttl_ms / 24, 100));
        was_suspended = pass_signal(child, &signals, arrived);
    }
    key_watch_destroy(watch);
    /* The signal that has ended COMMAND may have come here, too, and not have been read yet. */
    for (siginfo_t late; sigtimedwait(&lock->signals, &late, &(struct timespec){0}) > 0;)
        lock_signals_add(arrived, late.si_signo,
                         child_has_received(child, late.si_signo, late.si_code, late.si_pid));
    sigprocmask(SIG_SETMASK, &before, NULL);
    return stage == LOCK_HELD || stage == LOCK_DONE;
}

static int run_command(struct lock *lock, bool *is_lost)
{
    char **argv = cli_program(&lock->cli, 1), *fence = hive_format("%" PRIu64, lock->fence);
    setenv("HIVE_FENCE", fence, 1);
    free(fence);
    struct child child;
    child_start(&child, &(struct spawn){.argv = argv, .death_signal = SIGKILL}, "hive: ");
    struct lock_signals arrived = {0};
    *is_lost = !watch_command(lock, &child, &arrived);
    int status = child.status;
    lock->is_terminated = arrived.is_terminated || (*is_lost && arrived.is_cancelled);
    enum lock_rest rest = lock_rest_of(&arrived, *is_lost, status);
    if (rest == LOCK_REST_KILLED)
        kill_rest(lock, &child);
    else if (rest != LOCK_REST_STAYS)
        end_rest(lock, &child, rest == LOCK_REST_TERMINATED ? SIGTERM : 0);
    if (*is_lost)
        cli_fail(HIVE_EXIT_FAILED, "lost %s: %s was ended", lock->key, argv[0]);
    else if (!release(lock))
        cli_notice("no queen has confirmed the release of %s, so it may stay taken for --ttl", lock->key);
    free(argv);
    return *is_lost ? EXIT_LOST : WIFEXITED(status) ? WEXITSTATUS(status) : cli_ended_by(WTERMSIG(status));
}

static int run(struct lock *lock)
{
    int exit_status;
    bool is_lost;
    lock->is_limited = lock->cli.timeout_ms && !lock->is_election;
    /* When all machines start at once, the cluster may need longer than this program. */
    bool is_patient = lock->is_election && !lock->cli.timeout_ms && !lock->is_try;
    if (!lock->cli.timeout_ms)
        lock->cli.timeout_ms = CLI_TIMEOUT_MS;
    lock->call_ms = FIRST_CALL_MS;
    sigemptyset(&lock->signals);
    cli_add_ending_signals(&lock->signals);
    const sigset_t ends = lock->signals;
    sigaddset(&lock->signals, SIGCHLD);
    sigprocmask(SIG_BLOCK, &lock->signals, NULL);
    lock->key = hive_format("%s/%s", lock->is_election ? "elect" : "lock", lock->cli.arguments.items[0]);
    lock->path = cli_path("/kv/", lock->key, "");
    do {
        struct key_watch *watch = key_watch_create(&lock->cli.target, &ends);
        lock_queue_init(&lock->queue, &lock->cli.target, lock->key, lock->ttl_ms);
        exit_status = acquire(lock, watch, is_patient);
        key_watch_destroy(watch);
        is_lost = false;
        is_patient = true;
        if (exit_status == HIVE_EXIT_OK)
            exit_status = run_command(lock, &is_lost);
        /* Only now, so that COMMAND is not delayed, and the next waiter wakes to a free lock. */
        lock_queue_leave(&lock->queue, at_most(lock->ttl_ms / 2, FIRST_CALL_MS));
    } while (lock->is_election && is_lost && !lock->is_terminated);
    free(lock->key);
    free(lock->path);
    return exit_status;
}

CLI_DEFINE(lock, struct lock, run, .ttl_ms = TTL_MS);
CLI_DEFINE(elect, struct lock, run, .ttl_ms = TTL_MS, .is_election = true);
