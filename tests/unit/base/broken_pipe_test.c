/* Which broken connections end a process. */
#include "base/broken_pipe.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/unit.h"

/* The wait status of a child that writes to `descriptor`, whose other end is closed. It is 0 after EPIPE. */
static int write_unread(int descriptor, bool is_socket, void (*disposition)(int))
{
    int status, ends[2];
    pid_t child = fork();
    if (child == 0) {
        signal(SIGPIPE, disposition);
        broken_pipe_spare_sockets();
        if (is_socket ? socketpair(AF_UNIX, SOCK_STREAM, 0, ends) : pipe(ends))
            _exit(2);
        close(ends[0]);
        dup2(ends[1], descriptor);
        _exit(write(descriptor, "", 1) < 0 && errno == EPIPE ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return status;
}

TEST(a_write_to_a_closed_socket_only_fails)
{
    assert_int_equal(write_unread(100, true, SIG_DFL), 0);
}

TEST(output_without_a_reader_ends_the_process)
{
    assert_int_equal(write_unread(STDOUT_FILENO, false, SIG_DFL), SIGPIPE);
    assert_int_equal(write_unread(STDERR_FILENO, true, SIG_DFL), SIGPIPE);
}

TEST(an_ignored_signal_stays_ignored)
{
    assert_int_equal(write_unread(STDOUT_FILENO, false, SIG_IGN), 0);
}
