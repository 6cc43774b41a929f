/* The programs beside the launcher, and the signals of a launcher that waits for them. */
#include "process/children.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/kernel.h"
#include "base/stop_signal.h"
#include "hive/memory.h"

char *spawn_path_beside(const char *name)
{
    char self[PATH_MAX];
    ssize_t bytes = readlink("/proc/self/exe", self, sizeof self - 1);
    if (bytes <= 0)
        return hive_strdup(name);
    self[bytes] = '\0';
    char packed[PATH_MAX];
    if (hive_process_is_packed(packed))
        memcpy(self, packed, sizeof self);
    return hive_format("%s/%s", dirname(self), name);
}

int spawn_check(const char *path, const char *option, struct hive_error *error)
{
    if (access(path, X_OK) == 0)
        return 0;
    int code = -errno;
    const char *advice = option ? "build it with make, or name another with " : "build it with make";
    return hive_error_set(error, code, "cannot run %s: %s; %s%s", path, strerror(-code), advice,
                          option ? option : "");
}

/* ---- waiting ---- */

bool await_end(struct hive_process process, int timeout_ms)
{
    struct pollfd end = {.fd = kernel_watch_process(process.pid), .events = POLLIN};
    if (end.fd < 0)
        return !hive_process_is_alive(process);
    if (hive_process_is_alive(process)) /* another process may have got its pid before the watch began */
        poll(&end, 1, timeout_ms);
    close(end.fd);
    return !hive_process_is_alive(process);
}

int await_signals(sigset_t *before)
{
    sigset_t wanted;
    sigemptyset(&wanted);
    sigaddset(&wanted, SIGCHLD);
    sigaddset(&wanted, SIGINT);
    sigaddset(&wanted, SIGTERM);
    /* A blocked signal is queued even if it is ignored, and would be read from the signalfd. */
    if (hive_process_hangup() != HIVE_HANGUP_IGNORED)
        sigaddset(&wanted, SIGHUP);
    sigprocmask(SIG_BLOCK, &wanted, before);
    signal(SIGPIPE, SIG_IGN);
    int descriptor = signalfd(-1, &wanted, SFD_CLOEXEC | SFD_NONBLOCK);
    return descriptor < 0 ? -errno : descriptor;
}

bool record_end_signal(const struct queued_signal *taken, bool is_ending)
{
    if (taken->info.ssi_signo != SIGINT && taken->info.ssi_signo != SIGTERM)
        return false;
    return stop_signal_record_at((int)taken->info.ssi_signo, taken->info.ssi_code, is_ending,
                                 taken->arrived_ms);
}

bool forward_signals(struct signal_queue *signals, struct hive_process launcher, bool *is_ending)
{
    struct queued_signal taken;
    bool was_closed = false;
    while (signal_queue_take(signals, &taken)) {
        if (taken.info.ssi_signo == SIGCHLD)
            continue;
        was_closed |= taken.info.ssi_signo == SIGHUP;
        if (record_end_signal(&taken, *is_ending))
            stop_signal_send_second(launcher);
        else if (taken.info.ssi_signo == SIGINT &&
                 !*is_ending) /* only the launcher knows if it is stopping */
            hive_process_signal(launcher, SIGINT);
        else
            stop_signal_send(launcher);
        *is_ending = true;
    }
    return was_closed;
}
