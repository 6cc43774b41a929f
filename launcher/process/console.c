/* hivetop shares the terminal and process group of this process, so that it can read the keyboard, and
 * Ctrl-Z and fg work for both. */
#include "process/console.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hive/options.h"
#include "process/children.h"

/* The sequences that hivetop could not send if it was killed: mouse and bracketed paste off, normal screen,
 * visible cursor. */
#define RESTORE_SCREEN "\033[?1000l\033[?1002l\033[?1006l\033[?2004l\033[?1049l\033[?25h\033[m"

bool console_has_keyboard(void)
{
    return tcgetpgrp(STDIN_FILENO) == getpid() && tcgetpgrp(STDOUT_FILENO) == getpid();
}

bool console_is_taken(const void *context)
{
    const struct console *console = context;
    pid_t foreground = tcgetpgrp(STDOUT_FILENO);
    return console->hivetop.pid || (foreground > 0 && foreground != getpgrp());
}

int console_offer(struct console *console)
{
    struct pollfd output = {.fd = STDOUT_FILENO, .events = POLLOUT};
    if (console->hivetop.pid || !console_has_keyboard()) {
        console->has_offered = false;
        return -1;
    }
    if (!console->has_offered && poll(&output, 1, 0) > 0) { /* after Ctrl-S, printing would block */
        puts("Enter opens hivetop, and q there returns here; Ctrl-C ends the cluster");
        fflush(stdout);
        console->has_offered = true;
    }
    return STDIN_FILENO;
}

void console_take_key(struct console *console)
{
    struct hive_error error;
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    int bytes = 0;
    if (!console_has_keyboard()) /* after Ctrl-Z and bg, the line is for the shell */
        return;
    if (poll(&input, 1, 0) <= 0)
        return;
    ioctl(STDIN_FILENO, FIONREAD, &bytes); /* 0 for Ctrl-D */
    tcflush(STDIN_FILENO, TCIFLUSH);       /* unlike read, it cannot block */
    if (bytes > 0 && console_start_hivetop(console, NULL, &error))
        hive_options_print_error(&error);
}

int console_start_hivetop(struct console *console, const char *option, struct hive_error *error)
{
    char *program = spawn_path_beside("hivetop");
    char *const argv[] = {program, (char *)"--cluster", (char *)console->cluster, (char *)option, NULL};
    console->has_settings = isatty(STDOUT_FILENO) && tcgetattr(STDIN_FILENO, &console->settings) == 0;
    /* SIGTERM lets hivetop restore the terminal. */
    int result =
        spawn_start(&(struct spawn){.argv = argv, .death_signal = SIGTERM}, &console->hivetop, error);
    free(program);
    return result;
}

bool console_is_key(const struct console *console, const struct signalfd_siginfo *taken)
{
    return console->hivetop.pid && console->has_settings && taken->ssi_signo == SIGINT &&
           taken->ssi_code == SI_KERNEL;
}

void console_take_end(struct console *console, int status)
{
    console->hivetop = (struct hive_process){0};
    console->has_offered = false;
    if (!console->has_settings || !WIFSIGNALED(status) || console_is_taken(console))
        return;
    tcsetattr(STDIN_FILENO, TCSANOW, &console->settings);
    fputs(RESTORE_SCREEN, stdout);
    fflush(stdout);
}

void console_close_hivetop(struct console *console)
{
    if (!console->hivetop.pid)
        return;
    hive_process_signal(console->hivetop, SIGTERM);
    console_take_end(console, spawn_wait_at_most(console->hivetop.pid, CONSOLE_GRACE_MS, -1));
}
