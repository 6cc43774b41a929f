/* The terminal of a launcher that prints events. It shares it with the shell, and with the hivetop that Enter
 * opens. Main thread only. */
#ifndef PROCESS_CONSOLE_H
#define PROCESS_CONSOLE_H

#include <stdbool.h>
#include <sys/signalfd.h>
#include <termios.h>

#include "hive/error.h"
#include "hive/process.h"

struct console {
    /* Not owned. */
    const char *cluster;
    /* Zeroed: it does not run. */
    struct hive_process hivetop;
    /* Of the terminal, before hivetop ran. */
    struct termios settings;
    bool has_settings;
    /* Nothing else has used the terminal since Enter was offered. */
    bool has_offered;
};

/* Standard input and output are a terminal on which this process is a job of its own. Within a script, the
 * keys may be meant for another program. */
bool console_has_keyboard(void);

/* hivetop or another job has the terminal. `context` is the console. */
bool console_is_taken(const void *context);

/* Offers Enter if the terminal has become free. Returns the descriptor to poll for it, or -1. */
int console_offer(struct console *console);

/* Starts hivetop if Enter was pressed. */
void console_take_key(struct console *console);

/* Starts hivetop, with an option or NULL. 0, or a negative errno and a message. */
int console_start_hivetop(struct console *console, const char *option, struct hive_error *error);

/* The signal is Ctrl-C in hivetop, which handles that itself. */
bool console_is_key(const struct console *console, const struct signalfd_siginfo *taken);

/* hivetop has ended with this status of waitpid. */
void console_take_end(struct console *console, int status);

/* Ends hivetop if it runs, and waits for that. */
void console_close_hivetop(struct console *console);

#define CONSOLE_GRACE_MS 5000 /* between SIGTERM and SIGKILL for hivetop */

#endif
