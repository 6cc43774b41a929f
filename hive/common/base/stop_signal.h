/* Tells the user's second request to stop from a signal that Hive sends by itself.
 *
 * The user's second SIGTERM ends the wait for programs that are saving their data. But a process can also get
 * SIGTERM from other processes of Hive. At a shutdown, for example, a drone gets one from the system and one
 * from its launcher, in any order. So Hive sends its own with sigqueue(), and the receiver counts only the
 * others. A receiver that does not know this rule, such as an older release, sees an ordinary SIGTERM. */
#ifndef BASE_STOP_SIGNAL_H
#define BASE_STOP_SIGNAL_H

#include <signal.h>

#include "hive/process.h"

/* Sends SIGTERM as a request of Hive itself. Returns 0 or a negative errno. */
int stop_signal_send(struct hive_process process);

/* Records a request to stop that this process has received, and returns true if the user has repeated an
 * earlier request with it. `code` is the signal's si_code. Async-signal-safe. */
bool stop_signal_record(int code);

#endif
