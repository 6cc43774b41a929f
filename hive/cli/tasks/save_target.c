/* A call to a network file system that hangs cannot be interrupted, and neither can the calls that would
 * clean up. Only the end of the process ends it. */
#include "cli/tasks/save_target.h"

#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct watch {
    const char *path; /* NULL while nothing is watched */
    struct data_hold *hold;
    int64_t waited_s, limit_s;
} watched;

/* Releases the watched hold, reports the stall and exits. The caller holds the lock, which keeps the main
 * thread from continuing. The release comes first, as printing the message may hang, too. */
static void give_up(void)
{
    if (watched.hold)
        data_hold_finish(watched.hold, HIVE_EXIT_OK);
    cli_fail(HIVE_EXIT_FAILED, "cannot write %s: no progress for %" PRId64 " s", watched.path,
             watched.waited_s);
    if (hive_options_want_json())
        cli_print_json(cli_swap_problem(NULL));
    fflush(stdout);
    _exit(HIVE_EXIT_FAILED);
}

/* Runs the watchdog thread, which ends the program when a watched operation exceeds its limit. It counts its
 * own sleeps of a second, so time in which the process was suspended does not count. */
static void *keep_watch(void *unused)
{
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    while (sleep(1) == 0) {
        pthread_mutex_lock(&lock);
        if (watched.path && ++watched.waited_s >= watched.limit_s)
            give_up();
        pthread_mutex_unlock(&lock);
    }
    return unused;
}

void save_target_watch(const char *path, struct data_hold *hold, int64_t more_s)
{
    static bool has_thread;
    pthread_t thread;
    if (!has_thread)
        has_thread = pthread_create(&thread, NULL, keep_watch, NULL) == 0 && pthread_detach(thread) == 0;
    pthread_mutex_lock(&lock);
    watched = (struct watch){.path = path, .hold = hold, .limit_s = SAVE_TARGET_STALL_S + more_s};
    pthread_mutex_unlock(&lock);
}

void save_target_unwatch(void)
{
    save_target_watch(NULL, NULL, 0);
}

bool save_target_is_open(const struct cli *cli, int file, const char *path)
{
    struct stat status;
    bool is_open = fstat(file, &status) == 0 && status.st_mode & (S_IRWXG | S_IRWXO);
    if (is_open && path && !cli->quiet)
        cli_notice("warning: other users can read %s, since its file system ignores file modes", path);
    return is_open;
}
