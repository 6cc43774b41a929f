/* A handler serves better than ignoring the signal: programs that this one starts do not inherit it. */
#include "base/broken_pipe.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

static void end_if_unread(int number)
{
    int saved = errno;
    struct pollfd outputs[] = {{.fd = STDOUT_FILENO}, {.fd = STDERR_FILENO}};
    if (poll(outputs, 2, 0) > 0 && (outputs[0].revents | outputs[1].revents) & (POLLERR | POLLHUP)) {
        signal(number, SIG_DFL);
        raise(number);
    }
    errno = saved;
}

void broken_pipe_spare_sockets(void)
{
    struct sigaction action;
    if (sigaction(SIGPIPE, NULL, &action) == 0 && action.sa_handler == SIG_DFL)
        sigaction(SIGPIPE, &(struct sigaction){.sa_handler = end_if_unread, .sa_flags = SA_RESTART}, NULL);
}
