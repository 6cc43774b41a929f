/* The terminal of a launcher that prints events. The launcher shares it with the shell, and with the hivetop
 * that Enter opens. Use it on the main thread only. */
#ifndef PROCESS_CONSOLE_H
#define PROCESS_CONSOLE_H

#include <stdbool.h>
#include <sys/signalfd.h>
#include <termios.h>

#include "hive/error.h"
#include "hive/process.h"

struct console {
    /* The name of the cluster, which is not owned. */
    const char *cluster;
    /* The hivetop process; zeroed if none runs. */
    struct hive_process hivetop;
    /* The settings of the terminal before hivetop ran. */
    struct termios settings;
    bool has_settings;
    /* The line that offers Enter was printed, and no other program has used the terminal since. */
    bool has_offered;
};

/* Returns true if standard input and output are a terminal on which this process is the foreground job
 * itself. Within a script, the keys may be meant for another program. */
bool console_has_keyboard(void);

/* Returns true if hivetop or another job has the terminal. `context` is the console. */
bool console_is_taken(const void *context);

/* Prints that Enter opens hivetop, if the terminal has become free. Returns the descriptor to poll for that
 * key, or -1 if the keyboard is not available. */
int console_offer(struct console *console);

/* Starts hivetop if Enter was pressed. */
void console_take_key(struct console *console);

/* Starts hivetop for the console's cluster, with `option` unless that is NULL. Returns 0, or a negative errno
 * and a message. */
int console_start_hivetop(struct console *console, const char *option, struct hive_error *error);

/* Returns true if the signal `taken` comes from Ctrl-C while hivetop runs, which handles that key itself. */
bool console_is_key(const struct console *console, const struct signalfd_siginfo *taken);

/* Records that hivetop has ended with `status`, a status of waitpid. Restores the terminal if a signal has
 * killed hivetop. */
void console_take_end(struct console *console, int status);

/* Ends hivetop if it runs, and waits for its end. */
void console_close_hivetop(struct console *console);

#define CONSOLE_GRACE_MS 5000 /* between SIGTERM and SIGKILL for hivetop */

#endif
