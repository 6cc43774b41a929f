/* Tells the user's second request to stop from other signals. Every process of Hive decides that here.
 *
 * A second request ends the wait for programs that are saving their data, so one request must count once. But
 * one request often arrives as several signals:
 *   - Wrappers such as timeout, sudo and process 1 pass on a signal that their child has also received. So
 *     signals within STOP_SIGNAL_WINDOW_MS of the first one are one request. The exception is a second press
 *     of Ctrl-C, which the kernel sends, and which no wrapper can imitate.
 *   - Processes of Hive stop each other. At a shutdown, a drone gets one SIGTERM from the system and one from
 *     its launcher, in any order and at any interval. So Hive sends its own SIGTERM with sigqueue(), and the
 *     receiver does not count that signal.
 *
 * A process that passes on a second request sends SIGINT with sigqueue(), which always counts. A receiver
 * that does not know these rules, such as an older release, sees ordinary signals. */
#ifndef BASE_STOP_SIGNAL_H
#define BASE_STOP_SIGNAL_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "hive/process.h"

#define STOP_SIGNAL_WINDOW_MS 150

/* Sends SIGTERM as a request of Hive itself. Returns 0 or a negative errno. */
int stop_signal_send(struct hive_process process);

/* Passes on the user's second request. Returns 0 or a negative errno. */
int stop_signal_send_second(struct hive_process process);

/* The requests that a process has received. All fields are 0 at first. */
struct stop_requests {
    int64_t user_until_ms; /* the end of the window of the user's last request; 0: there was none */
    int64_t own_until_ms;  /* the end of the window of Hive's own last SIGTERM */
    bool has_key;          /* the user's last request includes a press of Ctrl-C */
};

/* Adds a signal with this number and si_code, and returns true if the signal is a second request. If the
 * process `is_stopping` for another reason than a signal from the user, then SIGINT is a second request, but
 * SIGTERM is the first. */
bool stop_requests_add(struct stop_requests *requests, int number, int code, bool is_stopping,
                       int64_t now_ms);

/* Calls stop_requests_add for the requests of this process and the present time, so call it as soon as the
 * signal has arrived. Async-signal-safe and thread-safe. */
bool stop_signal_record(int number, int code, bool is_stopping);
/* The same for a signal that has arrived at the monotonic time `arrived_ms`. */
bool stop_signal_record_at(int number, int code, bool is_stopping, int64_t arrived_ms);

/* Makes the signal `number` call `handler`. A second request then ends the process, by that signal. A
 * process has one such handler for all signals. */
void stop_signal_catch(int number, void (*handler)(int number));

#endif
